//! Records that a stopped broker lacks although Kafka loads its files: removed segments, and an old disk.
//!
//! The broker's `t-0` has the offsets 0 to 3999 in four segments.

use std::fs::{self, File};
use std::time::{Duration, SystemTime};

use serde_json::{Value, json};
use test_support::fixture::set_modified;
use test_support::lock::hold_lock_as_broker;
use test_support::program::run;
use test_support::tools::can_trace;
use test_support::{BINARY, test_host};

use super::controller::Controller;
use super::leaders::assign;
use super::scripted::{Scripted, int, list, long, metadata_batch, text};

const MARKER: &str = "d1/.kafka_cleanshutdown";
const EPOCHS: &str = "d1/t-0/leader-epoch-checkpoint";
const SET_ASIDE: &str = "recover --decide t-0=set-aside";

pub(super) fn follower() -> Scripted {
    let cluster = Scripted::start();
    assign(&cluster, &[2, 3]);
    cluster.script().epoch_end = Some(4000);
    cluster.script().first_since = Some(0);
    cluster
}

fn without_head() -> Scripted {
    without(follower(), 0)
}

fn without(cluster: Scripted, base: i64) -> Scripted {
    for suffix in ["log", "index", "timeindex"] {
        fs::remove_file(cluster.tree.path(&format!("d1/t-0/{base:020}.{suffix}"))).unwrap();
    }
    cluster
}

pub(super) fn sole_replica() -> Scripted {
    let cluster = Scripted::start();
    cluster.script().replicas = vec![1];
    cluster.script().isr = vec![1];
    cluster.script().leader = -1;
    assign(&cluster, &[1]);
    cluster.tree.write(MARKER, r#"{"version":0,"brokerEpoch":3}"#);
    cluster
}

fn append(cluster: &Scripted, file: &str, more: &[u8]) {
    cluster.tree.edit(&cluster.tree.path(file), |bytes| bytes.extend(more));
}

/// Adds a run of broker 1 to its metadata log.
fn register(cluster: &Scripted, epoch: i64, is_fenced: bool) {
    let record = fields![[1, 0, 0], int(1), [7; 16], long(epoch), list([]), list([]), [0, u8::from(is_fenced)]];
    append(cluster, "d1/__cluster_metadata-0/00000000000000000000.log", &metadata_batch(5, &record));
}

/// Returns the severity of a finding, or null.
fn severity(cluster: &Scripted, line: &str, code: &str) -> Value {
    let out = cluster.run(&format!("{line} --json")).out;
    let mut lines = out.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    lines.find(|line| line["code"] == code).unwrap_or_default()["severity"].clone()
}

fn preflight(cluster: &Scripted) -> Value {
    cluster.run("preflight --json").summary()
}

/// Applies the next step, which must be `command`.
fn follow(cluster: &Scripted, command: &str) {
    let summary = preflight(cluster);
    assert_eq!(summary["verdict"], "do_not_start", "{summary}");
    let words: Vec<String> = serde_json::from_value(summary["next_command"].clone()).unwrap();
    let at = words.iter().position(|word| word == command).unwrap();
    cluster.run(&format!("{} --apply --yes-to-all", words[at..].join(" "))).exits(0);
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
        let lost = ["first_offset", "last_offset", "other_copies"].map(|field| &entry[field]);
        assert_eq!(json!(lost), json!([0, 999, "none"]));
        follow(&cluster, "recover");
        assert!(!cluster.tree.t0(1000, "log").exists());
        assert_eq!(fs::read(cluster.tree.path(MARKER)).unwrap(), b"");
    }
}

#[test]
fn an_emptied_replica_refetches_only_what_the_leader_still_has() {
    let cluster = without_head();
    follow(&cluster, "recover");
    for (log_start, records) in [(0, json!(4000)), (2500, json!(1500)), (4000, Value::Null)] {
        cluster.script().log_start = log_start;
        let entry = &preflight(&cluster)["loss_account"]["entries"][0];
        assert_eq!(entry["other_copies"], "proved");
        assert_eq!(entry["records"], records);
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
        |cluster| cluster.script().log_start = 1000,
        |cluster| cluster.script().first_since = Some(1000),
        |cluster| {
            cluster.script().first_since = Some(-1);
            cluster.script().timestamp = 1;
        },
        |cluster| append(cluster, "server.properties", b"log.retention.bytes=300000\n"),
        |cluster| {
            cluster.tree.write("d1/log-start-offset-checkpoint", "0\n1\nt 0 1000\n");
        },
        |cluster| cluster.script().topic_id = "AAAAAAAAAAAAAAAAAAA77A",
        |cluster| {
            cluster.tree.write(EPOCHS, "0\n1\n0 1000\n");
            cluster.script().leader = -1;
        },
    ];
    for (number, cause) in causes.iter().enumerate() {
        let cluster = without_head();
        cause(&cluster);
        assert_eq!(severity(&cluster, "preflight", "segment_missing"), Value::Null, "{number}");
    }
}

#[test]
fn a_later_start_that_retention_does_not_explain_is_a_warning() {
    let cluster = without_head();
    cluster.tree.write(EPOCHS, "0\n1\n0 1000\n");
    assert_eq!(severity(&cluster, "preflight", "segment_missing"), "warning");
}

#[test]
fn the_client_properties_lead_to_the_cluster_without_a_metadata_log() {
    let cluster = without_head();
    fs::remove_dir_all(cluster.tree.path("d1/__cluster_metadata-0")).unwrap();
    cluster.tree.write("client", format!("bootstrap.servers={}\n", cluster.address()));
    assert_eq!(severity(&cluster, "--command-config client preflight", "segment_missing"), "loss");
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
    let after = cluster.run("preflight --json").summary();
    let unchecked = after["loss_account"]["unchecked"].as_array().unwrap();
    assert!(!unchecked.contains(&"lost_writes".into()), "{after}");
}

#[test]
fn a_commit_beyond_the_end_counts_only_where_no_other_replica_continues_the_log() {
    for (cluster, committed, expected) in
        [(sole_replica(), 4000, Value::Null), (sole_replica(), 4001, json!("warning")), (follower(), 4001, Value::Null)]
    {
        cluster.script().commits = vec![("billing", committed)];
        assert_eq!(severity(&cluster, "preflight", "end_below_high_watermark"), expected);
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
    let lost = ["first_offset", "records", "count"].map(|field| &entry[field]);
    assert_eq!(json!(lost), json!([4000, 700, "at_least"]));
    assert_eq!(cluster.run("recover --json").summary()["loss_account"]["entries"][0]["records"], 700);
    follow(&cluster, "accept-loss");
}

#[test]
fn a_server_log_that_continues_after_the_last_write_shows_an_old_disk() {
    for (days, may_be_offline, is_old) in [(0, false, false), (9, false, true), (9, true, false)] {
        let cluster = sole_replica();
        let tree = &cluster.tree;
        let day = Duration::from_hours(24);
        if may_be_offline {
            tree.add_log_dir("d2", 2);
            let [first, second] = ["d2", "d1"].map(|dir| tree.path(dir).display().to_string());
            fs::rename(tree.path("d1/__cluster_metadata-0"), tree.path("d2/__cluster_metadata-0")).unwrap();
            append(&cluster, "server.properties", format!("log.dirs={first},{second}\n").as_bytes());
        }
        for file in [MARKER, "d1/replication-offset-checkpoint"] {
            File::open(tree.path(file))
                .unwrap()
                .set_modified(SystemTime::try_from(jiff::Timestamp::now()).unwrap() - day * days)
                .unwrap();
        }
        let at = (jiff::Timestamp::now() - day).strftime("[%F %T,000] INFO").to_string();
        for dir in ["config", "logs"] {
            fs::create_dir(tree.path(dir)).unwrap();
        }
        fs::rename(tree.path("server.properties"), tree.path("config/server.properties")).unwrap();
        let dir = tree.path("d1").display().to_string();
        tree.write(
            "logs/server.log",
            format!(
                "{at} Loading logs from log dirs [{dir}] (kafka.log.LogManager)\n\
             {at} Recovering 1 logs from {dir} since no clean shutdown file was found (kafka.log.LogManager)\n\
             {at} [KafkaRaftServer nodeId=1] Kafka Server started (kafka.server.KafkaRaftServer)\n\
             {at} Terminating process due to signal SIGTERM (org.apache.kafka.common.utils.LoggingSignalHandler)\n"
            ),
        );
        let ask = |command: &str| {
            let line = format!("--config config/server.properties --kafka-version 4.4.0 {command} --json");
            run(&tree.path("."), &line.split(' ').collect::<Vec<_>>())
        };
        for earlier in ["status", "recover --apply --yes-to-all", "recover --hand-over clean --apply --yes-to-all"] {
            ask(earlier);
            let summary = ask("preflight").summary();
            assert_eq!(summary["next_code"] == "old_disk", is_old, "{earlier}: {summary}");
        }
    }
}

#[test]
fn commits_are_asked_once_and_after_a_verdict_that_they_cannot_change() {
    let cluster = sole_replica();
    cluster.script().commits = vec![("billing", 4001)];
    fs::remove_file(cluster.tree.t0(1000, "index")).unwrap();
    if !can_trace() {
        return;
    }
    test_host::command("strace", &cluster.tree.path("."))
        .args("-f -s300 -e trace=write,writev,sendto -o calls".split(' '))
        .arg(BINARY)
        .args("--state-dir state --config server.properties --kafka-version 4.4.0 preflight".split(' '))
        .output()
        .unwrap();
    let calls = fs::read_to_string(cluster.tree.path("calls")).unwrap();
    let (before, after) = calls.split_once("START WITH CARE").expect(&calls);
    let requests = |part: &str| part.lines().filter(|line| line.contains("billing") && !line.contains("(1,")).count();
    assert_eq!([before, after].map(requests), [0, 1], "{calls}");
    assert!(after.contains("[end_below_high_watermark]"), "{calls}");
}

#[test]
#[ignore = "slow"]
fn status_asks_the_leader_only_before_it_would_forbid_the_start() {
    for (epoch_end, verdict) in [(Some(4000), "start_with_care"), (Some(3000), "do_not_start"), (None, "do_not_start")]
    {
        let cluster = follower();
        cluster.script().epoch_end = epoch_end;
        cluster.run("status");
        assert_eq!(cluster.script().reads, 0);
        cluster.tree.edit(&cluster.tree.t0(3000, "log"), |log| log[5000] ^= 1);
        for earlier in ["preflight", "recover", "recover --like-kafka"] {
            cluster.run(earlier);
            for line in ["status --json", "preflight --structure --json", "preflight --json"] {
                let last = cluster.run(line).lines().pop().unwrap();
                assert_eq!(last["verdict"], verdict, "{earlier}, {line}: {last}");
            }
        }
    }
}

#[test]
fn a_gap_forbids_the_start_only_if_the_leader_has_records_in_it() {
    for (next_on_leader, is_cleaned, is_lost) in [(1000, false, true), (2000, false, false), (1000, true, false)] {
        let cluster = without(follower(), 1000);
        cluster.script().controller =
            Some(Controller { batch: Some(metadata_batch(next_on_leader, b"v")), ..Controller::default() });
        if is_cleaned {
            cluster.tree.write("d1/cleaner-offset-checkpoint", "0\n1\nt 0 3000\n");
        }
        let out = cluster.run("preflight").out;
        assert_eq!(out.contains("DO NOT START"), is_lost, "{out}");
        if is_lost {
            assert!(out.contains("The leader of t-0 has"), "{out}");
            assert_eq!(out.matches("[segment_missing]").count(), 1, "{out}");
            follow(&cluster, "recover");
            assert!(!cluster.tree.t0(0, "log").exists());
        }
    }
}

#[test]
fn a_removed_segment_whose_indexes_remain_is_counted_once() {
    let cluster = follower();
    fs::remove_file(cluster.tree.t0(0, "log")).unwrap();
    let out = cluster.run("preflight").out;
    assert!(out.contains("replicas lose up to 1,000 records"), "{out}");
    assert_eq!(out.matches("[segment_missing]").count(), 1, "{out}");
}

#[test]
fn a_sole_replica_and_a_running_follower_warn_unless_kafka_deleted_the_segment() {
    let sole = without(sole_replica(), 0);
    let running = without_head();
    let id = krescue::testing::terms::Uuid::parse(running.script().topic_id).unwrap().0;
    let led_by_3 = [vec![1, 5, 0], int(0), id.to_vec(), vec![1, 1, 4], int(3)].concat();
    append(&running, "d1/__cluster_metadata-0/00000000000000000000.log", &metadata_batch(5, &led_by_3));
    let _lock = hold_lock_as_broker(&running.tree.path("d1"));
    let out = running.run("status").out;
    assert!(out.contains("DEGRADED") && out.contains("Stop the"), "{out}");
    let new_epochs = format!("{EPOCHS}.tmp");
    running.tree.write(&new_epochs, "");
    assert!(severity(&running, "preflight", "segment_missing").is_null());
    fs::remove_file(running.tree.path(&new_epochs)).unwrap();
    for cluster in [&sole, &running] {
        assert_eq!(severity(cluster, "preflight", "segment_missing"), "warning");
        cluster.tree.write(EPOCHS, "0\n1\n0 1000\n");
        assert!(severity(cluster, "preflight", "segment_missing").is_null());
    }
}

#[test]
fn a_follower_with_more_of_this_leaders_records_shows_lost_writes() {
    // A leader that has deleted the whole epoch answers with its log start offset.
    for (log_start, epoch_end, is_short) in [(0, 4000, false), (0, 4500, true), (4500, 4500, false)] {
        let cluster = follower();
        cluster.script().log_start = log_start;
        cluster.script().epoch_end = Some(epoch_end);
        fs::create_dir(cluster.tree.path("d1/solo-0")).unwrap();
        let active = File::open(cluster.tree.t0(3000, "log")).unwrap();
        active.set_modified(SystemTime::UNIX_EPOCH).unwrap();
        let out = cluster.run("preflight --json").out;
        assert_eq!(out.contains("solo-0 can be lost"), is_short, "{out}");
    }
}

#[test]
fn the_metadata_log_shows_that_a_high_watermark_is_from_a_deleted_topic() {
    const WATERMARKS: &str = "d1/replication-offset-checkpoint";
    let cluster = sole_replica();
    let tree = &cluster.tree;
    let old_id = [9; 16];
    tree.write(WATERMARKS, "0\n1\nt 0 5000\n");
    // The times are in seconds after the last record, whose batch has its newest timestamp at byte 35.
    let logged_ms = u64::from_be_bytes(metadata_batch(4, &[0])[35..43].try_into().unwrap());
    set_modified(&tree.path("d1/meta.properties"), SystemTime::UNIX_EPOCH);
    let is_reported = |checkpointed: u64, created: u64| {
        for (file, seconds) in [(WATERMARKS, checkpointed), ("d1/t-0/partition.metadata", created)] {
            let time = SystemTime::UNIX_EPOCH + Duration::from_millis(logged_ms + 1000 * seconds);
            set_modified(&tree.path(file), time);
        }
        ["preflight", "scan", "recover"]
            .map(|command| severity(&cluster, command, "end_below_high_watermark") == "loss")
    };
    assert_eq!(is_reported(1, 2), [true; 3]);
    let id = krescue::testing::terms::Uuid::parse(cluster.script().topic_id).unwrap().0;
    let replicas = list([int(1)]);
    let records = [
        fields![[1, 2, 0], text("t"), old_id],
        fields![[1, 9, 0], old_id],
        fields![[1, 2, 0], text("t"), id],
        fields![[1, 3, 0], int(0), id, replicas, replicas, [1, 1], int(1), [0; 8]],
    ];
    for (offset, record) in (5..).zip(records) {
        let log = "d1/__cluster_metadata-0/00000000000000000000.log";
        append(&cluster, log, &metadata_batch(offset, &record));
    }
    assert_eq!(is_reported(1, 2), [false; 3]);
    assert_eq!(is_reported(3, 2), [true; 3]);
    // These are the times of a later copy.
    assert_eq!(is_reported(601, 602), [true; 3]);
}
