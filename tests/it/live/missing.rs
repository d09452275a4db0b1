//! Records that a stopped broker lacks although Kafka loads its files: removed segments, and an old disk.
//!
//! The broker's `t-0` has the offsets 0 to 3999 in four segments.

use std::fs::{self, File};
use std::time::{Duration, SystemTime};

use serde_json::{Value, json};

use super::leaders::assign;
use super::scripted::{Scripted, int, list, long, metadata_batch};
use crate::support::program::run;

const MARKER: &str = "d1/.kafka_cleanshutdown";
const EPOCHS: &str = "d1/t-0/leader-epoch-checkpoint";
const SET_ASIDE: &str = "recover --decide t-0=set-aside";

fn follower() -> Scripted {
    let cluster = Scripted::start();
    assign(&cluster, &[2, 3]);
    cluster.script().epoch_end = Some(4000);
    cluster.script().first_since = Some(0);
    cluster
}

fn without_head() -> Scripted {
    let cluster = follower();
    for suffix in ["log", "index", "timeindex"] {
        fs::remove_file(cluster.tree.t0(0, suffix)).unwrap();
    }
    cluster
}

fn sole_replica() -> Scripted {
    let cluster = Scripted::start();
    cluster.script().replicas = vec![1];
    cluster.script().isr = vec![1];
    cluster.script().leader = -1;
    assign(&cluster, &[1]);
    cluster
        .tree
        .write(MARKER, r#"{"version":0,"brokerEpoch":3}"#);
    cluster
}

fn append(cluster: &Scripted, file: &str, more: &[u8]) {
    cluster
        .tree
        .edit(&cluster.tree.path(file), |it| it.extend(more));
}

/// Adds a run of broker 1 to its metadata log.
fn register(cluster: &Scripted, epoch: i64, is_fenced: bool) {
    let record = fields![
        [1, 0, 0],
        int(1),
        [7; 16],
        long(epoch),
        list([]),
        list([]),
        [0, u8::from(is_fenced)]
    ];
    append(
        cluster,
        "d1/__cluster_metadata-0/00000000000000000000.log",
        &metadata_batch(5, &record),
    );
}

/// Returns the severity of a finding, or null.
fn severity(cluster: &Scripted, line: &str, code: &str) -> Value {
    let out = cluster.run(&format!("{line} --json")).out;
    let mut lines = out
        .lines()
        .map(|it| serde_json::from_str::<Value>(it).unwrap());
    lines.find(|it| it["code"] == code).unwrap_or_default()["severity"].clone()
}

fn preflight(cluster: &Scripted) -> Value {
    cluster.run("preflight --json").summary()
}

/// Applies the next step, which must be `command`.
fn follow(cluster: &Scripted, command: &str) {
    let summary = preflight(cluster);
    assert_eq!(summary["verdict"], "do_not_start", "{summary}");
    let words: Vec<String> = serde_json::from_value(summary["next_command"].clone()).unwrap();
    let at = words.iter().position(|it| it == command).unwrap();
    cluster
        .run(&format!("{} --apply --yes-to-all", words[at..].join(" ")))
        .exits(0);
    assert_ne!(preflight(cluster)["verdict"], "do_not_start");
}

#[test]
fn a_replica_without_its_oldest_segment_is_set_aside() {
    for is_clean in [false, true] {
        let cluster = without_head();
        if is_clean {
            cluster.tree.write(MARKER, "");
        }
        let entry = &preflight(&cluster)["loss_account"]["entries"][0];
        let lost = ["first_offset", "last_offset", "other_copies"].map(|it| &entry[it]);
        assert_eq!(json!(lost), json!([0, 999, "none"]));
        follow(&cluster, "recover");
        assert!(!cluster.tree.t0(1000, "log").exists());
        assert_eq!(cluster.tree.path(MARKER).exists(), is_clean);
    }
}

#[test]
fn a_recovery_keeps_the_finding_with_and_without_a_leader() {
    for (leader, expected) in [(3, "loss"), (-1, "warning")] {
        let cluster = without_head();
        cluster.script().leader = leader;
        let ran = cluster.run("recover --apply --yes-to-all");
        assert!(!ran.out.contains("Start the broker"), "{}", ran.out);
        assert_eq!(severity(&cluster, "preflight", "segment_missing"), expected);
    }
}

#[test]
fn records_that_are_meant_to_be_deleted_are_not_missing() {
    let causes: [fn(&Scripted); 7] = [
        |it| it.script().log_start = 1000,
        |it| it.script().first_since = Some(1000),
        |it| it.script().first_since = Some(-1),
        |it| append(it, "server.properties", b"log.retention.bytes=300000\n"),
        |it| {
            it.tree
                .write("d1/log-start-offset-checkpoint", "0\n1\nt 0 1000\n");
        },
        |it| it.script().topic_id = "AAAAAAAAAAAAAAAAAAA77A",
        |it| {
            it.tree.write(EPOCHS, "0\n1\n0 1000\n");
            it.script().leader = -1;
        },
    ];
    for (number, cause) in causes.iter().enumerate() {
        let cluster = without_head();
        cause(&cluster);
        assert_eq!(
            severity(&cluster, "preflight", "segment_missing"),
            Value::Null,
            "{number}"
        );
    }
}

#[test]
fn a_later_start_that_retention_does_not_explain_is_a_warning() {
    let cluster = without_head();
    cluster.tree.write(EPOCHS, "0\n1\n0 1000\n");
    assert_eq!(
        severity(&cluster, "preflight", "segment_missing"),
        "warning"
    );
}

#[test]
fn the_client_properties_lead_to_the_cluster_without_a_metadata_log() {
    let cluster = without_head();
    fs::remove_dir_all(cluster.tree.path("d1/__cluster_metadata-0")).unwrap();
    cluster.tree.write(
        "client",
        format!("bootstrap.servers={}\n", cluster.address()),
    );
    assert_eq!(
        severity(
            &cluster,
            "--command-config client preflight",
            "segment_missing"
        ),
        "loss"
    );
}

#[test]
fn an_undamaged_replica_is_set_aside_only_with_a_proof() {
    let cluster = follower();
    let line = format!("{SET_ASIDE} --quarantine none");
    let shown = cluster.run(&format!("{line} --json")).summary();
    let apply = format!("{line} --apply --yes {}", shown["plan"].as_str().unwrap());
    cluster.script().epoch_end = None;
    cluster.run(SET_ASIDE).exits(2);
    cluster.script().epoch_end = Some(3990);
    cluster.run(&line).exits(2);
    cluster.run(&apply);
    assert!(cluster.tree.t0(0, "log").exists());
    cluster.script().epoch_end = Some(4000);
    cluster.run(&apply).exits(0);
    assert!(!cluster.tree.t0(0, "log").exists());
}

#[test]
fn a_commit_beyond_the_end_counts_only_where_no_other_replica_continues_the_log() {
    for (cluster, committed, expected) in [
        (sole_replica(), 4000, Value::Null),
        (sole_replica(), 4001, json!("warning")),
        (follower(), 4001, Value::Null),
    ] {
        cluster.script().commits = vec![("billing", committed)];
        assert_eq!(
            severity(&cluster, "preflight", "end_below_high_watermark"),
            expected
        );
    }
}

#[test]
fn a_disk_is_old_only_if_a_later_run_has_served() {
    for (epoch, is_fenced, is_old) in [(5, false, true), (5, true, false), (3, false, false)] {
        let cluster = sole_replica();
        register(&cluster, epoch, is_fenced);
        let summary = preflight(&cluster);
        assert_eq!(summary["next_code"] == "old_disk", is_old, "{summary}");
    }
}

#[test]
fn a_commit_beyond_the_end_of_an_old_disk_needs_an_acceptance() {
    let cluster = sole_replica();
    register(&cluster, 5, false);
    cluster.script().commits = vec![("billing", 4700)];
    let entry = &preflight(&cluster)["loss_account"]["entries"][0];
    let lost = ["first_offset", "records", "count"].map(|it| &entry[it]);
    assert_eq!(json!(lost), json!([4000, 700, "at_least"]));
    follow(&cluster, "accept-loss");
}

#[test]
fn a_server_log_that_continues_after_the_last_write_shows_an_old_disk() {
    for (days, may_be_offline, is_old) in [(0, false, false), (9, false, true), (9, true, false)] {
        let cluster = sole_replica();
        let (tree, day) = (&cluster.tree, Duration::from_hours(24));
        if may_be_offline {
            tree.add_log_dir("d2", 2);
            let [first, second] = ["d2", "d1"].map(|it| tree.path(it).display().to_string());
            fs::rename(
                tree.path("d1/__cluster_metadata-0"),
                tree.path("d2/__cluster_metadata-0"),
            )
            .unwrap();
            append(
                &cluster,
                "server.properties",
                format!("log.dirs={first},{second}\n").as_bytes(),
            );
        }
        for file in [MARKER, "d1/replication-offset-checkpoint"] {
            File::open(tree.path(file))
                .unwrap()
                .set_modified(SystemTime::from(jiff::Timestamp::now()) - day * days)
                .unwrap();
        }
        let at = (jiff::Timestamp::now() - day)
            .strftime("[%F %T,000] INFO")
            .to_string();
        for dir in ["config", "logs"] {
            fs::create_dir(tree.path(dir)).unwrap();
        }
        fs::rename(
            tree.path("server.properties"),
            tree.path("config/server.properties"),
        )
        .unwrap();
        let dir = tree.path("d1").display().to_string();
        tree.write("logs/server.log", format!(
            "{at} Loading logs from log dirs [{dir}] (kafka.log.LogManager)\n\
             {at} Recovering 1 logs from {dir} since no clean shutdown file was found (kafka.log.LogManager)\n\
             {at} [KafkaRaftServer nodeId=1] Kafka Server started (kafka.server.KafkaRaftServer)\n\
             {at} Terminating process due to signal SIGTERM (org.apache.kafka.common.utils.LoggingSignalHandler)\n"
        ));
        let line = "--config config/server.properties --kafka-version 4.4.0 preflight --json";
        let summary = run(&tree.path("."), &line.split(' ').collect::<Vec<_>>()).summary();
        assert_eq!(summary["next_code"] == "old_disk", is_old, "{summary}");
    }
}
