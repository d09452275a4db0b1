//! Real nodes confirm the predictions for a damaged metadata log.
//!
//! Each test damages a copy of a 4.4.0 node that is its own only voter, asks `preflight`, and then
//! starts the node.

use std::fs;

use serde_json::Value;
use tempfile::TempDir;
use test_support::metadata_log::{
    EPOCH, Log, MAGIC, PAYLOAD, SNAPSHOT_193, feature, orphan_partition, segment, topic, unpack,
};
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::krescue::Target;

const VERSION: &str = "4.4.0";
const STARTED: &str = "Kafka Server started";
/// Shortly after the node's last write.
const NOW_MS: i64 = 1_798_264_000_000;

struct Node {
    // The broker is dropped, and so killed, before its folder is removed.
    broker: Broker,
    log: Log,
    folder: TempDir,
}

impl Node {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let home = folder.path().join("node");
        fs::create_dir(&home).unwrap();
        unpack("combined-4.4.0", &home);
        Self { broker: Broker::at(Kafka::resolve(VERSION), &home, &[]), log: Log::of(&home), folder }
    }

    /// Returns the findings of `preflight` on the metadata log, and its verdict.
    fn preflight(&self) -> (Vec<Value>, Value) {
        let target = Target { folder: self.broker.folder(), version: VERSION, now: NOW_MS };
        let mut lines = target.run(&["preflight", "--json"]).lines;
        let verdict = lines.pop().unwrap()["verdict"].take();
        lines.retain(|line| line["rule"] == "metadata_log");
        (lines, verdict)
    }

    /// Starts the node, and returns its log once it has started or exited.
    fn start(&mut self) -> String {
        self.broker.launch();
        self.broker.wait_for_failure(&[STARTED]);
        self.broker.output()
    }

    fn stray_dirs(&self) -> Vec<String> {
        let dirs = ["node/data1", "node/data2"].map(|dir| fs::read_dir(self.folder.path().join(dir)).unwrap());
        let names = dirs.into_iter().flatten().map(|entry| entry.unwrap().file_name().into_string().unwrap());
        names.filter(|name| name.ends_with("-stray")).collect()
    }

    /// Checks that `preflight` predicts an exit, and that the node exits with `error`.
    #[track_caller]
    fn assert_exits(mut self, error: &str) {
        let (findings, verdict) = self.preflight();
        assert_eq!(verdict, "do_not_start", "{findings:#?}");
        assert_eq!(findings[0]["at_boot"], "exits", "{findings:#?}");
        let output = self.start();
        assert!(!output.contains(STARTED) && output.contains(error), "{output}");
    }

    /// Checks that `preflight` has `warnings` and allows the startup, and that no topic is lost.
    #[track_caller]
    fn assert_starts(mut self, warnings: usize) {
        let (findings, verdict) = self.preflight();
        assert_ne!(verdict, "do_not_start", "{findings:#?}");
        assert_eq!(findings.len(), warnings, "{findings:#?}");
        let output = self.start();
        assert!(output.contains(STARTED), "{output}");
        assert_eq!(self.stray_dirs(), [""; 0]);
    }
}

#[test]
fn damage_that_no_checksum_covers_is_tolerated_below_the_snapshot() {
    let node = Node::new();
    node.log.flip(&segment(35), MAGIC, 1);
    node.log.flip(&segment(78), 72 + 6, 4);
    node.assert_starts(2);
}

#[test]
fn a_raised_leader_epoch_is_tolerated_by_the_only_voter() {
    let node = Node::new();
    node.log.flip(&segment(323), 72 + EPOCH + 2, 1);
    node.assert_starts(1);
}

#[test]
fn a_lowered_leader_epoch_is_tolerated() {
    let node = Node::new();
    node.log.flip(&segment(323), 72 + EPOCH + 3, 2);
    node.assert_starts(1);
}

#[test]
fn a_flipped_bit_among_the_final_no_ops_loses_no_topic() {
    let node = Node::new();
    node.log.flip(&segment(347), 72 + PAYLOAD, 1);
    node.assert_starts(1);
}

#[test]
fn a_snapshot_with_a_torn_footer_is_loaded() {
    let node = Node::new();
    node.log.truncate(SNAPSHOT_193, 4030);
    node.assert_starts(1);
}

#[test]
fn a_record_of_an_unknown_version_with_a_known_layout_is_loaded() {
    let node = Node::new();
    node.log.append(&topic("new", 9));
    node.assert_starts(1);
}

#[test]
fn the_advised_command_repairs_the_segment_that_holds_the_snapshot_offset() {
    let node = Node::new();
    node.log.flip(&segment(165), 144 + PAYLOAD, 1);
    let (findings, _) = node.preflight();
    let advice = findings[0]["next"].as_str().unwrap();
    let start = advice.find("tail -c").unwrap();
    let command = advice[start..].split(". ").next().unwrap();
    let mut shell = std::process::Command::new("sh");
    assert!(shell.args(["-c", command]).current_dir(&node.log.0).status().unwrap().success());
    node.log.remove_segments(..193);
    node.log.remove_snapshots_below(193);
    node.assert_starts(0);
}

#[test]
fn a_newer_magic_above_the_snapshot_ends_the_startup() {
    let node = Node::new();
    node.log.flip(&segment(315), MAGIC, 1);
    node.assert_exits("Invalid magic");
}

#[test]
fn a_base_offset_outside_its_segment_ends_the_startup() {
    let node = Node::new();
    node.log.flip(&segment(78), 72 + 2, 1);
    node.assert_exits("Split operation is only permitted");
}

#[test]
fn a_gap_that_later_records_depend_on_ends_the_startup() {
    let node = Node::new();
    node.log.edit(&segment(323), |bytes| drop(bytes.drain(72..313)));
    node.assert_exits("fatal fault");
}

#[test]
fn a_record_of_an_unknown_type_ends_the_startup() {
    let node = Node::new();
    node.log.append(&[1, 99, 0, 0]);
    node.assert_exits("Unknown metadata id 99");
}

#[test]
fn a_partition_of_an_unknown_topic_ends_the_startup() {
    let node = Node::new();
    node.log.append(&orphan_partition());
    node.assert_exits("fatal fault");
}

#[test]
fn an_unsupported_feature_level_ends_the_startup() {
    let node = Node::new();
    node.log.append(&feature("group.version", 2));
    node.assert_exits("fatal fault");
}

#[test]
fn a_snapshot_name_without_an_offset_ends_the_startup() {
    let node = Node::new();
    node.log.write("backup.checkpoint", []);
    node.assert_exits("StringIndexOutOfBoundsException");
}
