//! After a clean stop of Kafka 4.x, a sole replica is in the ELR and its ISR is empty.

use std::fs;
use std::ops::Deref;

use serde_json::{Value, json};
use test_support::golden_archive::unpack;
use test_support::host::Host;
use test_support::program::verdicts;

const NODE: &[u8] = include_bytes!("../../../golden/retention/node-4.4.0-clean.tar.zst");

struct StoppedNode {
    host: Host,
    /// What the broker reported just before it stopped.
    live: Value,
}

impl Deref for StoppedNode {
    type Target = Host;

    fn deref(&self) -> &Host {
        &self.host
    }
}

impl StoppedNode {
    fn new() -> Self {
        let host = Host::empty();
        let files = unpack(NODE);
        for (name, bytes) in &files {
            if name.ends_with('/') {
                fs::create_dir_all(host.path(name)).unwrap();
            } else {
                fs::write(host.path(name), bytes).unwrap();
            }
        }
        let live: Value = serde_json::from_slice(&files["live.json"]).unwrap();
        let options = format!("--log-dirs data1,data2,data3 --kafka-version 4.4.0 --now {}", live["at_ms"]);
        Self { host: host.with_options(&options), live }
    }

    fn remove_high_watermark_checkpoints(&self) {
        for dir in ["data1", "data2", "data3"] {
            let dir = self.path(dir);
            fs::remove_file(dir.join("replication-offset-checkpoint")).unwrap();
        }
    }
}

#[test]
fn the_high_watermark_of_a_sole_replica_is_its_log_end() {
    let node = StoppedNode::new();
    node.remove_high_watermark_checkpoints();
    let logs = node.run("segments --json").kind("retention");
    assert_eq!(logs.len(), 21);
    let live = node.live["high_watermarks"].as_object().unwrap();
    for (name, high_watermark) in live {
        let log = logs.iter().find(|log| log["dir_name"] == **name).unwrap();
        assert_eq!(log["high_watermark"], *high_watermark, "{name}");
        assert_eq!(log["high_watermark_source"], "sole_in_sync", "{name}");
    }
}

#[test]
fn a_stale_checkpoint_does_not_hold_expired_segments() {
    let node = StoppedNode::new();
    let checkpoint = node.path("data3/replication-offset-checkpoint");
    fs::write(checkpoint, "0\n1\nplain 0 0\n").unwrap();
    let ran = node.run("segments plain-0 --json --what-if retention.ms=1");
    assert_eq!(verdicts(&ran), ["delete time"; 3]);
}

#[test]
fn truncate_treats_the_eligible_replica_as_the_last_copy() {
    let ran = StoppedNode::new().run("truncate plain-1 --to-offset 100 --json");
    assert_eq!(ran.finding("last_in_sync_copy")["severity"], "loss");
    assert_eq!(ran.summary()["class"], "C");
}

#[test]
fn the_eligible_replica_cannot_be_set_aside() {
    let node = StoppedNode::new();
    let dir = node.path("data2");
    for name in [".kafka_cleanshutdown", "recovery-point-offset-checkpoint"] {
        fs::remove_file(dir.join(name)).unwrap();
    }
    let log = dir.join("plain-1/00000000000000000000.log");
    let mut bytes = fs::read(&log).unwrap();
    bytes[100] ^= 0xff;
    fs::write(&log, bytes).unwrap();
    let ran = node.run("recover --json --decide plain-1=set-aside");
    let text = ran.finding("decision_refused")["text"].to_string();
    assert!(text.contains("last copy"), "{text}");
}

#[test]
fn status_reports_the_eligible_replicas_for_a_cold_start() {
    let status = StoppedNode::new().run("status --json").lines().remove(0);
    let end = &status["ends"][0];
    assert_eq!((&end["isr"], &end["elr"]), (&json!([]), &json!([1])));
}
