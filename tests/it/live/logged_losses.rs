//! Losses that only the server log still shows. The lines are worded as in `tests/golden/server-logs`.
//!
//! The broker's `t-0` has the offsets 0 to 3999 in four segments.

use std::fmt::Write as _;
use std::fs;

use serde_json::{Value, json};
use test_support::program::{RunOutput, run};

use super::leaders::{assign, leaderless};
use super::missing::{follower, sole_replica};
use super::scripted::Scripted;

const BEGIN: &str = "INFO Registered kafka:type=kafka.Log4jController MBean";
const UP: &str = "INFO [KafkaRaftServer nodeId=1] Kafka Server started";
const EMPTYING: &str = "WARN LOADER Found invalid offset during recovery. Deleting the corrupt segment and creating an \
                        empty one with starting offset 3000";
const CUT: &str = "WARN LOADER Corruption found in segment 3000, truncating to offset 3000";
const INVALID: &str = "WARN Found invalid messages in log segment DIR/t-0/00000000000000003000.log at byte offset 0.";
const CHECKSUM: &str =
    "org.apache.kafka.common.errors.CorruptRecordException: Record is corrupt (stored crc = 1, computed crc = 2)";
const ZEROS: &str = "org.apache.kafka.common.errors.CorruptRecordException: Found record size 0 smaller than minimum \
                     record overhead (14) in file DIR/t-0/00000000000000003000.log.";
const DELETION: &str = "INFO LOADER Deleting segments as part of log recovery: LogSegment(baseOffset=4000, size=909, \
                        lastModifiedTime=1796026062050, largestRecordTimestamp=-1)";

/// Writes the log of a startup with these lines that failed, and of one that succeeded. A line takes a second.
pub(super) fn write_log(cluster: &Scripted, lines: &[&str]) {
    write_lines(cluster, &[&[BEGIN], lines, &[BEGIN, UP]].concat());
}

fn write_lines(cluster: &Scripted, lines: &[&str]) {
    let tree = &cluster.tree;
    for dir in ["config", "logs"] {
        fs::create_dir_all(tree.path(dir)).unwrap();
    }
    let config = fs::read_to_string(tree.path("server.properties")).unwrap();
    tree.write("config/server.properties", config + "log.retention.ms=-1\n");
    let mut text = String::new();
    for (second, line) in (1_700_000_000..).zip(lines) {
        let line = line.replace("LOADER", "[LogLoader partition=t-0, dir=DIR]");
        let line = line.replace("DIR", tree.path("d1").to_str().unwrap());
        if line.starts_with("org.") || line.starts_with("java.") {
            writeln!(text, "{line}").unwrap();
        } else {
            let at = jiff::Timestamp::from_second(second).unwrap().strftime("%F %T");
            writeln!(text, "[{at},000] {line} (kafka.log.LogManager)").unwrap();
        }
    }
    tree.write("logs/server.log", text);
}

/// Empties the active segment, and lowers the checkpoint as a successful startup does.
fn truncated(cluster: Scripted) -> Scripted {
    for suffix in ["log", "index", "timeindex"] {
        fs::write(cluster.tree.t0(3000, suffix), []).unwrap();
    }
    cluster.tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 3000\n");
    cluster
}

pub(super) fn ask(cluster: &Scripted, command: &str) -> RunOutput {
    let line = format!("--config config/server.properties --kafka-version 4.4.0 {command} --json");
    run(&cluster.tree.path("."), &line.split(' ').collect::<Vec<_>>())
}

/// Returns whether the start is forbidden, and the first offset, the copies and the acceptance of each loss.
fn outcome(cluster: &Scripted) -> Value {
    let summary = ask(cluster, "preflight").summary();
    let entries = summary["loss_account"]["entries"].as_array().unwrap().iter();
    let entries: Vec<_> =
        entries.map(|loss| [&loss["first_offset"], &loss["other_copies"], &loss["accepted"]]).collect();
    json!([summary["verdict"] == "do_not_start", entries])
}

fn accept(cluster: &Scripted) {
    ask(cluster, "accept-loss --apply --yes-to-all").exits(0);
}

#[test]
fn each_loss_of_an_earlier_startup_forbids_the_start_until_it_is_accepted() {
    for lines in [&[EMPTYING, CUT][..], &[INVALID, CHECKSUM, CUT], &[INVALID, ZEROS, CUT, DELETION]] {
        let cluster = truncated(sole_replica());
        write_log(&cluster, lines);
        assert_eq!(outcome(&cluster), json!([true, [[3000, "none", false]]]), "{lines:?}");
        let next = ask(&cluster, "preflight").summary()["next_command"].clone();
        assert_eq!(next.as_array().unwrap().last().unwrap(), "accept-loss");
        assert_eq!(ask(&cluster, "recover").summary()["loss_account"]["entries"][0]["first_offset"], 3000);
        accept(&cluster);
        // The acceptance outlasts a run of the broker, but does not cover the same loss in a later startup.
        let cluster = truncated(cluster);
        assert_eq!(outcome(&cluster), json!([false, [[3000, "none", true]]]));
        write_log(&cluster, &[lines, &[UP, BEGIN], lines].concat());
        assert_eq!(outcome(&cluster)[0], true);
    }
}

#[test]
#[ignore = "slow"]
fn a_long_crash_loop_and_a_rotation_hide_no_loss() {
    let cluster = truncated(sole_replica());
    write_log(&cluster, &[EMPTYING, CUT]);
    fs::rename(cluster.tree.path("logs/server.log"), cluster.tree.path("logs/server.log.2023-11-14-22")).unwrap();
    let long_line = format!("INFO {}", "x".repeat(9000));
    write_log(&cluster, &[BEGIN, &long_line].repeat(1000));
    assert_eq!(outcome(&cluster), json!([true, [[3000, "none", false]]]));
}

#[test]
fn what_a_startup_logs_without_losing_this_partitions_records_is_no_alarm() {
    let empty_deleted = DELETION.replace("size=909", "size=0");
    let other_broker = [EMPTYING, CUT].map(|line| line.replace("LOADER", "[LogLoader partition=t-0, dir=DIR2]"));
    let recreated = "INFO Created log for partition t-0 in DIR/t-0 with properties {}";
    let cluster = truncated(sole_replica());
    for lines in [
        &[CUT][..],
        &[INVALID, ZEROS, CUT],
        &[CUT, &empty_deleted],
        &[EMPTYING, BEGIN, CUT],
        &[&other_broker[0], &other_broker[1]],
        &[EMPTYING, CUT, UP, recreated],
    ] {
        write_log(&cluster, lines);
        assert_eq!(outcome(&cluster), json!([false, []]), "{lines:?}");
    }
}

#[test]
fn a_leader_that_has_the_records_allows_the_start() {
    let cluster = follower();
    write_log(&cluster, &[EMPTYING, CUT]);
    assert_eq!(outcome(&cluster), json!([false, []]));
    assert_eq!(outcome(&truncated(cluster)), json!([false, [[3000, "proved", false]]]));
}

#[test]
fn a_loss_whose_offsets_have_new_records_is_a_warning() {
    let cluster = sole_replica();
    write_log(&cluster, &[EMPTYING, CUT]);
    assert_eq!(outcome(&cluster), json!([false, [[null, "none", false]]]));
    assert_eq!(ask(&cluster, "preflight").finding("end_below_high_watermark")["severity"], "warning");
    accept(&cluster);
    assert_eq!(outcome(&cluster), json!([false, []]));
}

#[test]
fn a_last_leader_waits_for_the_other_replicas_unless_it_has_logged_its_end_on_a_full_volume() {
    const FULL: [&str; 3] = [
        "ERROR Error while appending records to t-0 in dir DIR",
        "java.io.IOException: No space left on device",
        "ERROR Shutdown broker because all log dirs in DIR have failed",
    ];
    let after_silence = [&[UP, BEGIN], &FULL[..]].concat();
    for (lines, waits) in [([&[UP], &FULL[..]].concat(), false), (after_silence, true), (vec![UP], true)] {
        let cluster = leaderless([0, 0]);
        cluster.script().replicas = vec![1, 2, 4];
        assign(&cluster, &[1, 2, 4]);
        write_lines(&cluster, &[&[BEGIN], &lines[..], &[BEGIN]].concat());
        let findings = ask(&cluster, "preflight").kind("finding");
        assert_eq!(findings.iter().any(|finding| finding["rule"] == "first_leader"), waits, "{lines:?}");
    }
}
