//! krescue acts only on the cluster that the log dirs belong to.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde_json::json;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::{Broker, ClusterMember, STARTUP_TIMEOUT, free_ports};
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::trio::RunOutput;

use crate::reference_loader::work_folder;

const VERSION: &str = "4.4.0";

/// Runs krescue in `folder`.
fn krescue(folder: &Path, line: &str) -> RunOutput {
    let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
    command.args(["--state-dir", "state"]).args(line.split(' ')).current_dir(folder).stdin(Stdio::null());
    RunOutput::of(command.output().unwrap())
}

#[test]
fn records_are_deleted_only_in_the_cluster_of_the_log_dirs() {
    const STOPPED_ID: &str = "q1Sh-9_ISia_zwGINzRvyQ";
    let kafka = Kafka::resolve(VERSION);
    let folder = work_folder("identity-other-cluster");
    let mut running = Broker::create(Arc::clone(&kafka), &folder.join("running"), &[]);
    // A stopped broker of another cluster, whose file names the listener of the running one.
    fs::create_dir(folder.join("stopped")).unwrap();
    let seat = running.seat.clone();
    let stopped = Broker::for_member(Arc::clone(&kafka), &folder.join("stopped"), seat, &[]);
    let mut format = kafka.program("kafka.tools.StorageTool");
    format.args(["format", "-t", STOPPED_ID, "-c"]).arg(stopped.properties());
    format.run("formatting the log dirs");
    running.start();
    let mut admin = Admin::start(&kafka, &running.bootstrap());
    admin.run("create orders 1");
    admin.run("produce orders 0 100 10");
    let delete = |host: &str| {
        let line = "delete-records orders-0 --to-offset 50 --apply --yes-to-all";
        krescue(&folder, &format!("--config {host}/server.properties {line}"))
    };

    let err = delete("stopped").exits(4).err;
    assert!(err.contains(STOPPED_ID) && err.contains("MkU3OEVBNTcwNTJENDM2Qg"), "{err}");
    assert_eq!(admin.run("offset orders 0 earliest"), "0");

    delete("running").exits(0);
    assert_eq!(admin.run("offset orders 0 earliest"), "50");
    running.kill();
    fs::remove_dir_all(folder).unwrap();
}

/// Starts a broker with an authorizer. Its plain listener is for the super user; `guest.properties` logs in without rights.
fn broker_with_acls(kafka: &Arc<Kafka>, folder: &Path) -> (Broker, String) {
    const LOGIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
    let seat = ClusterMember::of_cluster(1).remove(0);
    let (plain, controller) = seat.ports();
    let guest = format!("127.0.0.1:{}", free_ports(1)[0]);
    let listeners = format!("PLAINTEXT://127.0.0.1:{plain},SASL_PLAINTEXT://{guest}");
    let settings = format!(
        "listeners={listeners},CONTROLLER://127.0.0.1:{controller}\nadvertised.listeners={listeners}\n\
         listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT\n\
         sasl.enabled.mechanisms=PLAIN\n\
         listener.name.sasl_plaintext.plain.sasl.jaas.config={LOGIN} user_guest=\"secret\";\n\
         authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
         super.users=User:ANONYMOUS\noffsets.topic.num.partitions=1"
    );
    let client = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n\
         sasl.jaas.config={LOGIN} username=\"guest\" password=\"secret\";\n"
    );
    fs::write(folder.join("guest.properties"), client).unwrap();
    let mut broker = Broker::for_member(Arc::clone(kafka), folder, seat, &[&settings]);
    broker.format(&[]);
    broker.start();
    (broker, guest)
}

#[test]
fn topics_and_groups_that_acls_hide_are_unknown() {
    let kafka = Kafka::resolve(VERSION);
    let folder = work_folder("identity-acls");
    let (mut broker, guest_address) = broker_with_acls(&kafka, &folder);
    let mut admin = Admin::start(&kafka, &broker.bootstrap());
    admin.run("create orders 1");
    admin.run("create payments 1/1");
    admin.run("produce orders 0 100 10");
    admin.run("commit billing orders 0 10");
    let mut allow = kafka.program("org.apache.kafka.tools.AclCommand");
    allow.args(["--bootstrap-server", &broker.bootstrap()]);
    allow.args("--add --allow-principal User:guest --operation All --topic orders".split(' '));
    allow.run("allowing one topic");
    let super_user = |line: &str| krescue(&folder, &format!("--config server.properties {line}"));
    let guest = |line: &str| super_user(&format!("--command-config guest.properties {line}"));
    let deadline = Instant::now() + STARTUP_TIMEOUT;
    while guest("replicas orders").exit != 0 {
        assert!(Instant::now() < deadline, "the ACL does not take effect");
        std::thread::sleep(Duration::from_millis(100));
    }

    let wait = "replicas --wait-in-sync 60s --json";
    let summary = guest(wait).exits(3).lines.pop().unwrap();
    assert_eq!(summary["hidden_topics"], json!(["__consumer_offsets", "payments"]));
    assert_eq!(summary["hidden_partitions"], 3);
    let summary = super_user(wait).exits(0).lines.pop().unwrap();
    assert_eq!(summary["partitions"], 4);

    // `watch` reads the metadata log on disk, which ACLs do not filter.
    let log = broker.log();
    let out = guest(&format!("watch --until-in-sync --log {}", log.display())).exits(0).out;
    assert!(out.contains("all 4 partitions in sync"), "{out}");

    let line = "delete-records orders-0 --to-offset 50 --json";
    let plan = guest(line).exits(3).lines.remove(0);
    assert_eq!(plan["groups"], json!([]), "{plan}");
    assert_ne!(plan["groups_unasked"], json!([]), "{plan}");
    assert_ne!(plan["mirrors_unread"], json!([]), "{plan}");
    let plan = super_user(line).exits(3).lines.remove(0);
    assert_eq!(plan["groups"][0]["group"], "billing", "{plan}");
    assert_eq!(plan["groups_unasked"], json!([]), "{plan}");
    assert_eq!(plan["mirrors_unread"], json!([]), "{plan}");

    // A retention plan needs the sizes of the replicas, and so the permission that also shows all groups.
    let err = guest("retention orders --set retention.ms=1").exits(1).err;
    assert!(err.contains("CLUSTER_AUTHORIZATION_FAILED"), "{err}");

    let facts = guest(&format!("mirror facts --cluster a={guest_address}"));
    let cluster = &facts.lines[0]["facts"]["clusters"]["a"];
    assert_eq!(cluster["live_groups"], json!(null), "{cluster}");
    assert!(facts.out.contains("ACLs may hide consumer groups"), "{cluster}");
    broker.kill();
    fs::remove_dir_all(folder).unwrap();
}

#[test]
fn commits_in_a_topic_that_a_deny_rule_hides_are_unknown() {
    let kafka = Kafka::resolve(VERSION);
    let folder = work_folder("identity-denied-topic");
    let (mut broker, _) = broker_with_acls(&kafka, &folder);
    let mut admin = Admin::start(&kafka, &broker.bootstrap());
    admin.run("create orders 1");
    admin.run("produce orders 0 100 10");
    admin.run("commit billing orders 0 10");
    for (rule, commits, exit) in [
        ("--allow-principal User:guest --cluster --group * --topic *", 1, 0),
        ("--deny-principal User:guest --topic ord --resource-pattern-type prefixed", 0, 3),
    ] {
        let mut add = kafka.program("org.apache.kafka.tools.AclCommand");
        add.args(["--bootstrap-server", &broker.bootstrap(), "--add"]);
        add.args(rule.split(' '));
        add.run("adding an ACL");
        let deadline = Instant::now() + STARTUP_TIMEOUT;
        loop {
            let ran = krescue(&folder, "--config server.properties --command-config guest.properties groups --json");
            let listed = ran.lines.iter().filter(|line| line["kind"] == "commit");
            if (listed.count(), ran.exit) == (commits, exit) {
                break;
            }
            assert!(Instant::now() < deadline, "{}", ran.out);
            std::thread::sleep(Duration::from_millis(100));
        }
    }
    broker.kill();
    fs::remove_dir_all(folder).unwrap();
}
