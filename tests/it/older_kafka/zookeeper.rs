//! What krescue takes from ZooKeeper, and what it does when ZooKeeper cannot be trusted or read.

use std::fs;
use std::net::TcpListener;
use std::ops::Deref;

use serde_json::Value;
use test_support::fake_zookeeper::{FakeZooKeeper, PROTECTED};
use test_support::fixture::Tree;
use test_support::host::Host;
use test_support::program::{RunOutput, run};

const CLUSTER: &str = "MkU3OEVBNTcwNTJENDM2Qg";
const CLEANUP: &str = "--now 2036-01-01T00:00:00Z cleanup --past-retention --quarantine none";

/// A stopped broker 1 with the partition `t-0`, and its ZooKeeper.
struct ZooKeeperBroker {
    host: Host,
    zookeeper: FakeZooKeeper,
}

impl Deref for ZooKeeperBroker {
    type Target = Host;

    fn deref(&self) -> &Host {
        &self.host
    }
}

impl ZooKeeperBroker {
    fn new() -> Self {
        let zookeeper = FakeZooKeeper::start(CLUSTER);
        zookeeper.set("/brokers/topics/t", r#"{"partitions":{"0":[1,2]},"version":2}"#);
        zookeeper.set(
            "/brokers/topics/t/partitions/0/state",
            r#"{"controller_epoch":1,"leader":2,"version":1,"leader_epoch":1,"isr":[2]}"#,
        );
        let tree = Tree::t4();
        tree.write("d1/meta.properties", format!("version=0\nbroker.id=1\ncluster.id={CLUSTER}\n"));
        fs::remove_file(tree.path("d1/t-0/partition.metadata")).unwrap();
        let host = Self { host: Host::of(tree), zookeeper };
        host.configure(&host.zookeeper.address.to_string());
        host
    }

    /// Writes `server.properties` with `connect`, which may be followed by further lines.
    fn configure(&self, connect: &str) {
        let dir = self.path("d1");
        let text = format!(
            "broker.id=1\nlisteners=PLAINTEXT://127.0.0.1:0\nlog.dirs={}\nzookeeper.connect={connect}\n",
            dir.display()
        );
        self.write("server.properties", text);
    }

    fn run(&self, words: &str) -> RunOutput {
        self.host.run(&format!("--config server.properties --kafka-version 2.8.2 {words} --json"))
    }

    fn retention(&self) -> Value {
        self.run("segments").kind("retention").remove(0)
    }

    #[track_caller]
    fn assert_nothing_is_deleted_on_a_guess(&self) {
        assert_eq!(self.retention()["retention_known"], false);
        assert!(self.run(CLEANUP).kind("step").is_empty());
    }
}

#[test]
fn a_healthy_broker_without_topic_ids_is_safe_to_start() {
    let host = ZooKeeperBroker::new();
    host.run("preflight").exits(0);
    host.run("recover --hand-over clean --apply --yes-to-all").exits(0);
    host.run("status").exits(0);
}

#[test]
fn retention_comes_from_the_topic_then_the_broker_then_all_brokers() {
    let host = ZooKeeperBroker::new();
    assert!(!host.run(CLEANUP).kind("step").is_empty());
    let levels = [
        ("/config/brokers/<default>", "log.retention.ms", 1000),
        ("/config/brokers/1", "log.retention.ms", 2000),
        ("/config/topics/t", "retention.ms", -1),
    ];
    for (path, key, limit) in levels {
        host.zookeeper.set(path, &format!(r#"{{"version":1,"config":{{"{key}":"{limit}"}}}}"#));
        let line = host.retention();
        assert_eq!(line["settings_source"], "zookeeper");
        assert_eq!((&line["retention_ms"], &line["retention_known"]), (&limit.into(), &true.into()));
    }
    assert!(host.run(CLEANUP).kind("step").is_empty());
}

#[test]
fn an_empty_list_of_roles_means_zookeeper_mode() {
    let host = ZooKeeperBroker::new();
    host.configure(&format!("{}\nprocess.roles=", host.zookeeper.address));
    host.zookeeper.set("/config/topics/t", r#"{"version":1,"config":{"retention.ms":"-1"}}"#);
    assert_eq!(host.retention()["settings_source"], "zookeeper");
}

#[test]
fn a_protected_or_malformed_znode_leaves_the_retention_unknown() {
    for (path, content) in
        [("/config/topics/t", "{"), ("/config/topics/t", PROTECTED), ("/config/brokers/1", PROTECTED)]
    {
        let host = ZooKeeperBroker::new();
        host.zookeeper.set(path, content);
        host.assert_nothing_is_deleted_on_a_guess();
        assert!(host.run("segments").out.contains(path));
    }
}

#[test]
fn the_isr_comes_from_zookeeper() {
    let ran = ZooKeeperBroker::new().run("truncate t-0 --to-offset 3500");
    let text = ran.finding("other_replicas")["text"].to_string();
    assert!(text.contains("ZooKeeper") && text.contains("broker 2"), "{text}");
}

#[test]
fn a_topic_without_an_id_is_never_given_one() {
    let host = ZooKeeperBroker::new();
    host.write("d1/t-0/partition.metadata", "");
    assert!(host.run("preflight --fix").kind("step").is_empty());
    let assignment = r#"{"partitions":{"0":[1,2]},"topic_id":"WJP-YmuvQ7ieid7KZyv-lA","version":3}"#;
    host.zookeeper.set("/brokers/topics/t", assignment);
    assert_eq!(host.run("preflight --fix").kind("step").len(), 1);
}

#[test]
fn a_stray_dir_is_fatal_for_2_8_and_no_repair_makes_one() {
    let host = ZooKeeperBroker::new();
    let stray = "t-0.66811123c7163f5b063d317da2cf57e8-stray";
    host.add_partition("d1", stray, 1);
    assert_eq!(host.run("preflight").exits(3).finding("foreign_name")["severity"], "fatal");
    fs::remove_dir_all(host.path("d1").join(stray)).unwrap();

    host.add_partition("d2", "t-0", 0);
    fs::copy(host.path("d1/meta.properties"), host.path("d2/meta.properties")).unwrap();
    host.run("--log-dirs d1,d2 preflight --fix --apply --yes-to-all").exits(0);
    let names = fs::read_dir(host.path("d2")).unwrap().map(|entry| entry.unwrap().file_name());
    assert_eq!(names.filter(|name| name.to_string_lossy().ends_with("-delete")).count(), 1);
}

#[test]
fn the_port_of_2_8_may_come_from_its_older_keys() {
    let host = ZooKeeperBroker::new();
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let keys = format!("host.name=127.0.0.1\nport={}", taken.local_addr().unwrap().port());
    let text = fs::read_to_string(host.path("server.properties")).unwrap();
    host.write("server.properties", text.replace("listeners=PLAINTEXT://127.0.0.1:0", &keys));
    host.run("preflight").exits(3).finding("port_in_use");
}

#[test]
fn an_old_session_is_a_warning_with_the_time_to_wait() {
    let host = ZooKeeperBroker::new();
    host.zookeeper.set("/brokers/ids/1", r#"{"endpoints":[],"version":5}"#);
    let finding = host.run("preflight").exits(3).finding("zookeeper_session");
    assert!(finding["next"].to_string().contains("18 s"), "{finding}");
}

#[test]
fn another_cluster_or_an_empty_chroot_is_fatal_and_is_not_used() {
    let host = ZooKeeperBroker::new();
    host.zookeeper.set("/cluster/id", r#"{"version":"1","id":"another"}"#);
    for chroot in ["", "/empty"] {
        host.configure(&format!("{}{chroot}", host.zookeeper.address));
        assert_eq!(host.run("preflight").exits(3).finding("zookeeper_cluster_id")["severity"], "fatal");
        host.assert_nothing_is_deleted_on_a_guess();
    }
}

#[test]
fn a_zookeeper_that_is_down_is_fatal_unless_another_server_answers() {
    let host = ZooKeeperBroker::new();
    // A bound socket that does not listen refuses connections, and keeps its port.
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let down = socket.local_addr().unwrap();
    host.configure(&down.to_string());
    assert_eq!(host.run("preflight").exits(3).finding("zookeeper_away")["severity"], "fatal");
    host.assert_nothing_is_deleted_on_a_guess();
    host.configure(&format!("{down},{}", host.zookeeper.address));
    host.run("preflight").exits(0);
}

#[test]
fn a_server_that_gives_no_session_is_a_warning() {
    let host = ZooKeeperBroker::new();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    host.configure(&listener.local_addr().unwrap().to_string());
    // A server without a quorum closes each connection.
    std::thread::spawn(move || listener.incoming().for_each(drop));
    assert_eq!(host.run("preflight").exits(3).finding("zookeeper_away")["severity"], "warning");
}

#[test]
fn a_zookeeper_with_tls_is_reported_as_not_checked() {
    let host = ZooKeeperBroker::new();
    host.configure(&format!("{}\nzookeeper.ssl.client.enable=true", host.zookeeper.address));
    let ran = host.run("preflight");
    assert!(ran.finding("not_looked_at")["text"].to_string().contains("TLS"));
    host.assert_nothing_is_deleted_on_a_guess();
}

#[test]
fn vendor_versions_are_mapped_to_kafkas() {
    let tree = Tree::t4();
    for version in ["7.9.1-ccs", "2.13-3.9.1"] {
        let ran = run(&tree.path("."), &["--log-dirs", "d1", "--kafka-version", version, "status", "--json"]);
        assert_eq!(ran.lines()[0]["kafka_version"], "3.9.1");
    }
}

#[test]
fn an_empty_meta_properties_beside_a_valid_one_prevents_startup_before_3_7() {
    let host = ZooKeeperBroker::new();
    let d1 = host.path("d1");
    let d2 = host.path("d2");
    host.configure(&format!("{}\nlog.dirs={},{}", host.zookeeper.address, d1.display(), d2.display()));
    fs::create_dir(d2).unwrap();
    host.write("d2/log-start-offset-checkpoint", "0\n0\n");
    let is_fatal = |version: &str| {
        let words = ["--config=server.properties", "--kafka-version", version, "preflight", "--json"];
        run(&host.path("."), &words).summary()["verdict"] == "do_not_start"
    };
    assert!(!is_fatal("3.6.2"), "Kafka writes a missing file");
    host.write("d2/meta.properties", "");
    assert!(is_fatal("3.6.2") && !is_fatal("3.7.0"));
    assert_eq!(host.run("preflight").finding("meta_properties")["fix"], true);
    host.run("preflight --fix --apply --yes-to-all");
    assert!(!is_fatal("3.6.2"));
}
