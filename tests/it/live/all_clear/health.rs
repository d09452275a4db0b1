//! HEALTHY, and what monitoring sees of a broker that is not.

use std::fs;
use std::io::Write as _;
use std::time::{Duration, Instant, SystemTime};

use serde_json::json;
use test_support::fixture::set_modified;
use test_support::namespace::{inside, list_in_fstab, mount_tmpfs};

use super::host::{Blindness, METADATA_LOG, SERVER_LOG, TestHost, WATERMARKS, file};
use super::{AllClear, Fault};
use crate::live::controller::Controller;
use crate::live::scripted::{int, list, metadata_batch, text};

const OTHER_TOPIC: [u8; 16] = [8; 16];
const COORDINATOR_LOADING: i16 = 14;
const ID_NOT_FOUND: i16 = 105;

/// Makes the host that of the mock broker 2, with all replicas in sync.
pub(super) fn serve_as_broker_2(host: &mut TestHost) {
    host.cluster.script().replicas = vec![2, 3];
    host.configure("node.id=2");
    let identity = fs::read_to_string(host.path("d1/meta.properties")).unwrap();
    host.cluster.tree.write("d1/meta.properties", identity.replace("node.id=1", "node.id=2"));
    host.options = format!("--bootstrap {}", host.cluster.address());
    host.start();
}

fn healthy_host() -> TestHost {
    let mut host = TestHost::stopped();
    serve_as_broker_2(&mut host);
    host
}

/// Appends a record to the metadata log, after those of [`TestHost::stopped`] and `earlier` others.
fn record(host: &TestHost, earlier: i64, value: &[u8]) {
    host.append(METADATA_LOG, &metadata_batch(5 + earlier, value));
    host.keep_metadata_current();
}

fn create_topic(host: &TestHost, name: &str) {
    record(host, 0, &fields![[1, 2, 0], text(name), OTHER_TOPIC]);
}

/// Adds a stray dir with records, whose topic has the id [`OTHER_TOPIC`].
fn add_stray(host: &TestHost) {
    let dir = host.path("d1/old-0.0123456789abcdef0123456789abcdef-stray");
    test_support::growth::clusters::write_partition(&dir, OTHER_TOPIC, 2);
}

/// Opens a transaction in `t-0` that no coordinator knows. `error` is their answer about an unknown id.
fn open_transaction(host: &TestHost, error: i16) {
    create_topic(host, "__transaction_state");
    let controller =
        Controller { open_transaction: Some(4200), coordinator_error: Some(error), ..Controller::default() };
    host.cluster.script().controller = Some(controller);
}

/// Commits a group in `t-0`, which ends at 5000.
fn commit(host: &TestHost, offset: i64) {
    create_topic(host, "__consumer_offsets");
    host.cluster.script().commits = vec![("billing", offset)];
}

/// Returns whether the broker is healthy, and the codes of its diagnoses.
fn health(host: &TestHost) -> (bool, Vec<String>) {
    let status = host.run("status --json").kind("status").remove(0);
    let diagnoses = status["diagnoses"].as_array().into_iter().flatten();
    (status["healthy"] == true, diagnoses.map(|diagnosis| diagnosis["code"].as_str().unwrap().to_owned()).collect())
}

#[test]
fn only_the_strays_of_a_forgotten_topic_are_not_healthy() {
    let creation = fields![[1, 2, 0], text("old"), OTHER_TOPIC];
    let deletion = fields![[1, 9, 0], OTHER_TOPIC];
    let migration = fields![[1, 21, 0], [3]];
    let no_migration = fields![[1, 21, 0], [0]];
    for (records, is_healthy) in [
        (vec![], false),
        (vec![&no_migration], false),
        // The topic was reassigned or deleted, or is an orphan from ZooKeeper mode.
        (vec![&creation], true),
        (vec![&creation, &deletion], true),
        (vec![&migration], true),
    ] {
        let host = healthy_host();
        add_stray(&host);
        (0..).zip(&records).for_each(|(earlier, value)| record(&host, earlier, value));
        let codes = Vec::from_iter((!is_healthy).then(|| "metadata_log".to_owned()));
        assert_eq!(health(&host), (is_healthy, codes), "{records:?}");
    }
}

#[test]
fn an_open_transaction_is_healthy_only_if_a_coordinator_will_end_it() {
    let host = healthy_host();
    open_transaction(&host, ID_NOT_FOUND);
    // This broker only follows the partition.
    assert_eq!(health(&host), (false, vec!["hanging_transaction".to_owned()]));
    host.cluster.script().controller.as_mut().unwrap().coordinator_error = Some(COORDINATOR_LOADING);
    assert_eq!(health(&host), (false, vec![]));
    host.cluster.script().controller.as_mut().unwrap().open_transaction = None;
    assert_eq!(health(&host), (true, vec![]));
}

#[test]
fn a_producer_is_healthy_only_if_its_coordinator_has_its_last_epoch() {
    for (epoch, codes) in [(0, vec![]), (30, vec!["producer_epoch_lost".to_owned()])] {
        let host = healthy_host();
        create_topic(&host, "__transaction_state");
        // This broker has the only replica of the coordinators' partition.
        let only_here = list([int(2)]);
        record(&host, 1, &fields![[1, 3, 0], int(0), OTHER_TOPIC, only_here, only_here, [1, 1], int(2), [0; 8]]);
        host.cluster.script().controller = Some(Controller {
            ended_epoch: Some(epoch),
            transaction_state: Some("CompleteCommit"),
            ..Controller::default()
        });
        assert_eq!(health(&host), (codes.is_empty(), codes));
    }
}

#[test]
fn a_group_is_healthy_up_to_the_log_end() {
    for (offset, codes) in [(5000, vec![]), (5001, vec!["commit_beyond_cut".to_owned()])] {
        let host = healthy_host();
        commit(&host, offset);
        assert_eq!(health(&host), (codes.is_empty(), codes));
    }
}

#[test]
fn a_cleaner_that_is_off_is_healthy_only_without_compacted_topics() {
    for (settings, codes) in [
        ("log.cleaner.enable=false", vec![]),
        ("log.cleanup.policy=compact", vec![]),
        ("log.cleaner.enable=false\nlog.cleanup.policy=compact", vec!["cleaner_off".to_owned()]),
        ("log.cleaner.threads=0\nlog.cleanup.policy=compact,delete", vec!["cleaner_off".to_owned()]),
    ] {
        let mut host = TestHost::stopped();
        host.configure(settings);
        serve_as_broker_2(&mut host);
        assert_eq!(health(&host), (codes.is_empty(), codes), "{settings}");
    }
}

#[test]
fn an_old_index_fails_the_status_until_the_log_has_changed() {
    let failure = include_str!("../../../golden/server-logs/running/old-index.txt");
    let failure = failure.split_once("] ").unwrap().1.trim_end();
    let by_producer = failure.replace("InvalidOffsetException: Attempt to append an offset", "InvalidRecordException:");
    // The ages of the error and of the last write are in minutes.
    for (error, error_age, write_age, is_refused) in
        [(failure, 0, 0, true), (failure, 5, 5, true), (failure, 5, 1, false), (&by_producer, 0, 0, false)]
    {
        let host = healthy_host();
        let now = jiff::ZonedDateTime::now();
        let logged_at = &now - Duration::from_mins(error_age);
        host.append(SERVER_LOG, format!("{} {error}\n", logged_at.strftime("[%Y-%m-%d %H:%M:%S,%3f]")).as_bytes());
        // The time zone of the log is inferred from its last line.
        host.log("INFO Rolled new log segment at offset 9 in 1 ms. (kafka.log.LocalLog)");
        let written_at = SystemTime::try_from(now.timestamp()).unwrap() - Duration::from_mins(write_age);
        for entry in fs::read_dir(host.path("d1/t-0")).unwrap() {
            set_modified(&entry.unwrap().path(), written_at);
        }
        let codes = Vec::from_iter(is_refused.then(|| "writes_refused".to_owned()));
        assert_eq!(health(&host), (!is_refused, codes), "{error_age} {write_age}");
    }
}

const FAULTS: &[Fault] = &[
    Fault { name: "the strays of a forgotten topic", cause: |host| add_stray(host), shown_by: &[file(METADATA_LOG)] },
    Fault {
        name: "a hanging transaction",
        cause: |host| open_transaction(host, ID_NOT_FOUND),
        shown_by: &[Blindness::FrozenBroker(3), Blindness::HiddenTopics, file(METADATA_LOG)],
    },
    Fault {
        name: "a commit beyond the log end",
        cause: |host| commit(host, 6000),
        shown_by: &[Blindness::FrozenBroker(3), Blindness::HiddenTopics, file(METADATA_LOG)],
    },
    Fault {
        name: "an offline log dir",
        cause: |host| host.cluster.script().dir_offline = Some(2),
        shown_by: &[Blindness::FrozenBroker(2), Blindness::HiddenTopics, Blindness::OtherCluster],
    },
    Fault {
        name: "a follower that keeps leaving the ISR",
        cause: |host| {
            let shrink = include_str!("../../../golden/server-logs/running/shrink.txt");
            let shrink = shrink.split_once("] ").unwrap().1.trim_end();
            (0..3).for_each(|_| host.log(shrink));
        },
        shown_by: &[file(SERVER_LOG), file(METADATA_LOG)],
    },
    Fault {
        name: "a coordinator that could not load its partition",
        cause: |host| {
            host.log(
                "ERROR [Transaction State Manager 2]: Error loading transactions from transaction log \
                 __transaction_state-0 (kafka.coordinator.transaction.TransactionStateManager)\n\
                 org.apache.kafka.common.InvalidRecordException: Found invalid record structure",
            );
        },
        shown_by: &[file(SERVER_LOG)],
    },
    Fault {
        name: "a lost quorum",
        cause: |host| {
            let state = r#"{"leaderId":-1,"leaderEpoch":4,"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}"#;
            host.cluster.tree.write("d1/__cluster_metadata-0/quorum-state", state);
            set_modified(
                &host.path(METADATA_LOG),
                SystemTime::try_from(jiff::Timestamp::now()).unwrap() - Duration::from_mins(5),
            );
        },
        shown_by: &[file("d1/__cluster_metadata-0"), file("d1/__cluster_metadata-0/quorum-state")],
    },
];

#[test]
fn a_broker_with_a_fault_is_never_healthy() {
    AllClear { command: "status", label: "HEALTHY", healthy_host }.check(FAULTS);
}

#[test]
#[ignore = "slow"]
fn the_peers_of_a_silent_broker_report_it_as_fenced() {
    let mut host = TestHost::stopped();
    host.start();
    let status = host.run("status --json").exits(3).kind("status").remove(0);
    assert_eq!(status["health"], "degraded", "{status}");
    assert!(status["health_text"].as_str().unwrap().contains("sees this broker as down"), "{status}");
}

#[test]
#[ignore = "slow"]
fn without_a_login_only_a_broker_that_has_stopped_both_of_its_writers_fails_the_status() {
    let mut host = TestHost::stopped();
    host.configure("replica.high.watermark.checkpoint.interval.ms=100\nlistener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT\ninter.broker.listener.name=PLAINTEXT");
    // This provider has the listener's keys.
    host.configure("ssl.provider=Conscrypt");
    host.start();
    assert!(host.run("status").exits(0).out.starts_with("UNKNOWN"));
    let touch = |name| {
        set_modified(&host.path(name), SystemTime::try_from(jiff::Timestamp::now()).unwrap() + Duration::from_secs(2));
    };
    let is_hung = || host.run("status --json").out.contains("broker_hung");
    touch(METADATA_LOG);
    touch(WATERMARKS);
    let begin = Instant::now();
    while !is_hung() {
        assert!(begin.elapsed() < Duration::from_mins(3));
        std::thread::sleep(Duration::from_secs(1));
    }
    assert!(begin.elapsed() >= Duration::from_secs(20));
    host.run("status").exits(3);
    for name in [METADATA_LOG, WATERMARKS] {
        let old = test_support::fixture::modified(&host.path(name));
        touch(name);
        assert!(!is_hung(), "{name}");
        set_modified(&host.path(name), old);
    }
}

#[test]
fn a_broker_that_writes_below_its_missing_mount_fails_the_status() {
    if !inside() {
        return;
    }
    let host = healthy_host();
    host.run("status").exits(0);
    list_in_fstab(&host.path("d1"));
    let status = host.run("status --json").exits(3).kind("status").remove(0);
    assert_eq!(status["health"], "degraded", "{status}");
    assert!(status["health_text"].as_str().unwrap().contains("is not mounted"), "{status}");
}

/// Returns a healthy host whose log dir is a volume of 256 MiB.
fn host_on_small_volume() -> TestHost {
    let mut host = TestHost::stopped();
    fs::rename(host.path("d1"), host.path("source")).unwrap();
    mount_tmpfs(&host.path("d1"), "size=256m");
    test_support::apply::copy_tree(&host.path("source/."), &host.path("d1"));
    serve_as_broker_2(&mut host);
    host
}

#[test]
fn a_file_of_another_program_fails_the_status_while_it_floods_the_volume() {
    if !inside() {
        return;
    }
    let host = host_on_small_volume();
    let mut file = fs::File::create(host.path("d1/audit.out")).unwrap();
    file.write_all(&vec![1; 40 << 20]).unwrap();
    assert_eq!(host.run("status --json").exits(0).kind("status")[0]["healthy"], true);
    std::thread::scope(|scope| {
        let status = scope.spawn(|| host.run("status --json"));
        // At 2.5 MiB/s, the volume stays below 90% for more than a minute.
        while !status.is_finished() {
            file.write_all(&vec![1; 128 << 10]).unwrap();
            std::thread::sleep(Duration::from_millis(50));
        }
        assert_eq!(status.join().unwrap().exits(3).kind("status")[0]["health"], "disk_filling");
    });
}

#[test]
fn a_filling_disk_fails_the_status_and_leads_the_fleet_table() {
    if !inside() {
        return;
    }
    let host = host_on_small_volume();
    let healthy = host.run("status --json").exits(0).kind("status").remove(0);
    host.cluster.tree.write("d1/archive.tar", vec![1; 244 << 20]);
    let filling = host.run("status --json").exits(3).kind("status").remove(0);
    assert_eq!(filling["health"], "disk_filling");

    let mut of_older_release = filling.clone();
    of_older_release["exit"] = json!(0);
    let mut unknown = healthy.clone();
    unknown["healthy"] = json!(false);
    for (other, verdict, exit) in
        [(filling, "DISK FILLING", 3), (of_older_release, "DISK FILLING", 3), (unknown, "UNKNOWN", 0)]
    {
        host.cluster.tree.write("all.jsonl", format!("{healthy}\n{other}\n"));
        let table = host.run("status --merge all.jsonl").exits(exit).out;
        assert!(table.starts_with("1 of 2 hosts"), "{table}");
        assert!(table.find(verdict).unwrap() < table.find("HEALTHY").unwrap(), "{table}");
    }
}

#[test]
fn a_stopped_broker_names_the_partitions_that_refuse_writes() {
    let writes = |host: &TestHost, command: &str| host.run(command).lines().pop().unwrap()["writes"].clone();
    for (min_isr, leader, isr, by_preflight, by_status) in [
        (2, 3, vec![2, 3], json!(null), json!(null)),
        // Only the cluster knows that another replica is out of sync too.
        (2, 3, vec![3], json!("refused"), json!(null)),
        (1, -1, vec![1], json!("refused"), json!(null)),
        (3, 3, vec![2, 3], json!("refused"), json!("refused")),
    ] {
        let host = TestHost::stopped();
        host.configure(&format!("min.insync.replicas={min_isr}"));
        host.cluster.script().leader = leader;
        host.cluster.script().isr = isr;
        assert_eq!((writes(&host, "preflight --json"), writes(&host, "status --json")), (by_preflight, by_status));
    }
}

#[test]
fn the_metrics_tell_an_unknown_broker_from_a_healthy_one() {
    let host = healthy_host();
    for (may_describe_topics, value) in [(true, " 1"), (false, " 0")] {
        host.cluster.script().may_describe_topics = may_describe_topics;
        host.run("status --prometheus krescue.prom");
        let metrics = fs::read_to_string(host.path("krescue.prom")).unwrap();
        assert!(
            metrics.lines().any(|line| line.starts_with("krescue_broker_healthy{") && line.ends_with(value)),
            "{metrics}"
        );
    }
}
