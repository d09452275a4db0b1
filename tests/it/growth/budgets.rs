//! What a command may list, open and read. On a cold disk, these counts are its cost.
//!
//! A command lists each partition and reads the metadata log once. Beyond about a million files, listings are repeated.
//! `status` reads no records. It reads a few batch headers if a segment seems to be missing, and with `--json` to find
//! each log end offset. To predict retention, a plan reads each partition's time indexes up to the first segment that
//! stays. `segments` reads all of them.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, UNIX_EPOCH};

use serde_json::Value;
use tempfile::TempDir;
use test_support::BINARY;
use test_support::fixture::set_modified;
use test_support::growth::clusters::Shape;
use test_support::growth::node::Node;
use test_support::growth::reads::{Reads, sum};
use test_support::test_host::isolated;
use test_support::tools::can_trace;
use test_support::volumes::fast_tempdir;

const MIB: u64 = 1 << 20;
const TRUNCATE: &str = "truncate t0-0 --to-offset 0";
const FREE: &str = "cleanup --free 1 --on primary/data1 --quarantine none";
const PAST_RETENTION: &str = "cleanup --past-retention --quarantine none";

/// A broker with the partitions `t0-0` to `t7-0`, of 12 segments each.
struct TracedNode {
    folder: TempDir,
    node: Node,
}

impl TracedNode {
    fn new() -> Option<Self> {
        Self::with_segments(12)
    }

    fn with_segments(segments: i32) -> Option<Self> {
        Self::of(&Shape { segments, ..Shape::of("topics", 8) })
    }

    fn of(shape: &Shape) -> Option<Self> {
        if !can_trace() {
            return None;
        }
        let folder = fast_tempdir();
        let node = Node::write(folder.path(), shape);
        // A cleanup would take these stale files first.
        let files = fs::read_dir(node.dir("compacted-0")).unwrap().map(|entry| entry.unwrap().path());
        for path in files.filter(|path| path.extension().is_some_and(|extension| extension == "deleted")) {
            fs::remove_file(path).unwrap();
        }
        Some(Self { folder, node })
    }

    fn run(&self, words: &str) -> (Reads, String) {
        Reads::of(self.tracer(), words)
    }

    fn tracer(&self) -> Command {
        isolated(Reads::tracer(Path::new(BINARY), self.folder.path()))
    }

    fn set_time(&self, partition: &str, segment: i32, ms: i64) {
        let path = self.node.dir(partition).join(format!("{segment:020}.timeindex"));
        fs::write(&path, [&ms.to_be_bytes()[..], &[0; 4]].concat()).unwrap();
        set_modified(&path.with_extension("log"), UNIX_EPOCH + Duration::from_millis(ms.unsigned_abs()));
    }

    #[track_caller]
    fn assert_read_once(&self, what: &str, reads: &Reads) {
        for partition in ["/t0-0", "/t7-0", "/__consumer_offsets-0"] {
            assert_eq!(sum(&reads.listings, "", partition), 1, "{what}: {partition}");
        }
        let log = "__cluster_metadata-0/00000000000000000000.log";
        let len = fs::metadata(self.folder.path().join("primary/data1").join(log)).unwrap().len();
        let read = sum(&reads.bytes, "", log);
        assert!((len..2 * len).contains(&read), "{what}: {read} of {len} bytes");
    }
}

/// Returns the objects at any depth of the JSON lines whose `key` has `value`.
fn objects(output: &str, key: &str, value: &str) -> Vec<Value> {
    let mut open: Vec<Value> = output.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let mut found = Vec::new();
    while let Some(next) = open.pop() {
        match next {
            _ if next[key] == value => found.push(next),
            Value::Array(items) => open.extend(items),
            Value::Object(fields) => open.extend(fields.into_values()),
            _ => {}
        }
    }
    found
}

/// Returns the last offset of each partition's loss by `cause`.
fn losses(output: &str, cause: &str) -> Vec<String> {
    let entries = objects(output, "cause", cause).into_iter();
    let mut all: Vec<_> =
        entries.map(|loss| format!("{} {}", loss["partition"].as_str().unwrap(), loss["last_offset"])).collect();
    all.sort();
    all.dedup();
    all
}

#[test]
#[ignore = "slow"]
fn a_command_lists_each_partition_and_reads_the_metadata_log_once() {
    let Some(host) = TracedNode::new() else { return };
    host.node.add_records("t0-0", &[2 * MIB]);
    host.node.damage("t0-0");
    let inspections = ["preflight", "status", "status --json", "scan", "verify", "segments", "volumes"];
    let plans = ["recover", "salvage t0-0", "truncate t7-0 --to-offset 5", FREE, PAST_RETENTION];
    for words in inspections.into_iter().chain(plans) {
        host.assert_read_once(words, &host.run(words).0);
    }
}

#[test]
fn a_launch_lists_each_partition_and_reads_the_metadata_log_once() {
    let Some(host) = TracedNode::new() else { return };
    // Kafka 4.4 keeps the bootstrap metadata as the first snapshot.
    let first = "00000000000000000000-0000000000.checkpoint";
    for dir in ["primary/data1", "primary/data2"] {
        let bootstrap = host.folder.path().join(dir).join("bootstrap.checkpoint");
        fs::rename(bootstrap, host.node.dir("__cluster_metadata-0").join(first)).unwrap();
    }
    let reads = launch(&host, |_| {});
    host.assert_read_once("the dashboard", &reads);
    assert_eq!(sum(&reads.opens, "", first), 1);
}

fn launch(host: &TracedNode, then: fn(&mut test_support::terminal::Terminal)) -> Reads {
    let command = test_support::test_host::for_terminal(&host.tracer());
    let mut terminal = test_support::terminal::Terminal::open(command, (200, 50));
    terminal.wait_for("verdict", test_support::growth::reads::shows_verdict);
    then(&mut terminal);
    terminal.type_keys("q");
    assert!(terminal.end());
    Reads::collect(host.folder.path())
}

#[test]
#[ignore = "slow"]
fn a_large_broker_has_all_its_time_indexes_opened_only_for_the_segments_pane() {
    let Some(host) = TracedNode::with_segments(260) else {
        return;
    };
    // The first segment is kept, and the active one is scanned.
    assert_eq!(sum(&launch(&host, |_| {}).opens, "/t7-0/", ".timeindex"), 2);
    let reads = launch(&host, |terminal| {
        terminal.type_keys("3");
        terminal.wait_for("the map", |screen| screen.contains("IN 24 H"));
    });
    assert!(sum(&reads.opens, "/t7-0/", ".timeindex") >= 259);
    host.assert_read_once("the pane", &reads);
}

#[test]
#[ignore = "slow"]
fn status_reads_no_batch_unless_a_segment_seems_to_be_missing() {
    let Some(host) = TracedNode::new() else { return };
    host.node.add_records("t0-0", &[2 * MIB]);
    host.node.damage("t0-0");
    assert!(sum(&host.run("preflight").0.bytes, "/t0-0/", ".log") > MIB);
    let assert_no_batch = || {
        let bytes = host.run("status").0.bytes;
        assert_eq!(sum(&bytes, "", ".log"), sum(&bytes, "__cluster_metadata", ".log"), "{bytes:?}");
    };
    assert_no_batch();
    fs::write(host.node.dir("t1-0").join("leader-epoch-checkpoint"), "0\n2\nx\n").unwrap();
    assert_no_batch();
    fs::remove_file(host.node.dir("t2-0").join(format!("{:020}.log", 5))).unwrap();
    assert_eq!(sum(&host.run("status").0.opens, "/t2-0/", "04.log"), 1);
}

#[test]
#[ignore = "slow"]
fn time_indexes_are_opened_up_to_the_first_kept_segment() {
    let Some(host) = TracedNode::new() else { return };
    // Records from before 2005 have expired. Segment 3 is kept, and so shields segment 4.
    host.node.configure("log.retention.ms=700000000000");
    for segment in [0, 1, 2, 4] {
        host.set_time("t6-0", segment, 1_000);
    }
    for words in ["preflight", "recover", TRUNCATE, PAST_RETENTION, FREE] {
        let (reads, output) = host.run(&format!("{words} --json"));
        let opened = |partition| {
            (0..11).filter(|base| sum(&reads.opens, partition, &format!("{base:020}.timeindex")) > 0).count()
        };
        assert_eq!((opened("/t6-0/"), opened("/t7-0/")), (4, 1), "{words}");
        // A modification time that confirms the index spares the batches.
        assert_eq!(sum(&reads.opens, "/t6-0/", "01.log"), 0, "{words}");
        let cause = if words == PAST_RETENTION { "plan" } else { "startup_retention" };
        assert!(losses(&output, cause).contains(&"t6-0 2".to_owned()), "{words}: {output}");
    }
}

#[test]
fn a_cleanup_finds_the_oldest_records_without_reading_every_time_index() {
    let Some(host) = TracedNode::new() else { return };
    for (partition, first_ms) in [("t5-0", 1_000), ("t6-0", 1_015)] {
        for segment in 0..11 {
            host.set_time(partition, segment, first_ms + i64::from(segment) * 10);
        }
    }
    // Without commits, age alone decides.
    for number in 0..4 {
        fs::remove_dir_all(host.node.dir(&format!("__consumer_offsets-{number}"))).unwrap();
    }
    // A first segment takes two blocks, and a later one a third for its snapshot.
    let (reads, output) = host.run(&FREE.replace("--free 1", "--json --free 53248"));
    assert_eq!(losses(&output, "plan"), ["t5-0 2", "t6-0 1"]);
    let opens = ["/t5-0/", "/t6-0/", "/t7-0/"].map(|partition| sum(&reads.opens, partition, ".timeindex"));
    assert_eq!(opens, [4, 3, 1]);
}

#[test]
#[ignore = "slow"]
fn commits_are_read_once_and_only_for_a_plan_that_loses_records() {
    let Some(host) = TracedNode::new() else { return };
    host.node.add_commits(8 * MIB);
    let passes = |words| sum(&host.run(words).0.bytes, "/__consumer_offsets-", ".log") / (8 * MIB);
    assert_eq!(["preflight", "recover", TRUNCATE, FREE].map(passes), [0, 0, 1, 1]);
    // The commits that the keys have shown to be overwritten are skipped.
    let (reads, output) = host.run(&FREE.replace("--free 1", "--json --free 4M"));
    assert!(sum(&reads.bytes, "/__consumer_offsets-", ".log") < 12 * MIB, "{:?}", reads.bytes);
    assert_eq!(objects(&output, "group", "busy")[0]["committed"], 1);
    host.node.configure("log.cleaner.enable=false");
    assert_eq!(passes(FREE), 1);
    host.node.add_records("t1-0", &[2 * MIB]);
    host.node.damage("t1-0");
    assert_eq!(["preflight", "recover", "salvage t1-0"].map(passes), [0, 0, 1]);
    host.node.configure("log.retention.ms=700000000000");
    host.set_time("t6-0", 0, 1_000);
    assert_eq!(passes(PAST_RETENTION), 0);
}

#[test]
fn a_truncation_reads_its_partition_and_the_newest_commits() {
    let Some(host) = TracedNode::new() else { return };
    host.node.add_commits(65 * MIB);
    let (reads, output) = host.run(&format!("{TRUNCATE} --json"));
    assert_eq!(sum(&reads.opens, "/t7-0/", ".log"), 0);
    assert!(sum(&reads.bytes, "", "") < 10 * MIB, "{:?}", reads.bytes);
    assert_eq!(objects(&output, "group", "busy")[0]["committed"], 1);
    assert_eq!(objects(&output, "cause", "plan")[0]["groups_complete"], false);
}

#[test]
#[ignore = "slow"]
fn damage_among_large_batches_costs_two_more_passes() {
    let Some(host) = TracedNode::new() else { return };
    host.node.add_records("t0-0", &[64 * MIB, 64 * MIB]);
    host.node.damage("t0-0");
    let read = sum(&host.run("preflight").0.bytes, "/t0-0/", ".log");
    // The batches around the damage are also searched.
    assert!(read < (3 * 64 + 16) * MIB, "{read}");
}

#[test]
#[ignore = "slow"]
fn a_cleanup_reads_the_ends_of_only_the_partitions_that_it_chooses_or_lists() {
    let Some(host) = TracedNode::of(&Shape::of("partitions", 600)) else { return };
    fs::remove_dir_all(host.node.dir("mm2-offset-syncs.secondary.internal-0")).unwrap();
    // A way with less loss would get a plan of its own.
    host.node.configure("log.cleaner.enable=false");
    let (reads, output) = host.run(&format!("{FREE} --json"));
    let rows = objects(&output, "kind", "freeable");
    let row_of = |name: &str| rows.iter().find(|row| row["dir_name"] == name);
    assert!(rows.len() < 600 && !output.contains(&i64::MAX.to_string()));
    for name in (0..600).map(|number| format!("t0-{number}")) {
        assert_eq!(sum(&reads.opens, &format!("/{name}/"), "01.log") > 0, row_of(&name).is_some(), "{name}");
        // Each segment has one record.
        assert!(row_of(&name).is_none_or(|row| row["log_start_offset"] == row["segments"]), "{name}");
    }
    assert!(rows.iter().any(|row| row["segments"] == 2));
}

#[test]
#[ignore = "slow"]
fn status_finds_an_open_decision_in_the_outline_of_a_large_plan_or_in_the_plan() {
    let Some(host) = TracedNode::of(&Shape::of("partitions", 600)) else { return };
    host.node.add_records("t0-0", &[2 * MIB]);
    host.node.damage("t0-0");
    host.run("recover");
    let folder = fs::read_dir(host.folder.path().join("state/plans")).unwrap().next().unwrap().unwrap().path();
    for name in ["plan.jsonl.lz4", "outline.json"] {
        let path = folder.join(name);
        let bytes = fs::read(folder.join(name)).unwrap();
        fs::write(&path, &bytes[..bytes.len() - 100]).unwrap();
        let output = host.run("status --json").1;
        assert_eq!(objects(&output, "cause", "startup_recovery")[0]["valid_records"], 1, "{name}");
        fs::write(path, bytes).unwrap();
    }
}
