//! Acknowledged records are cut without a decision only if no repair keeps them, and never without a report.

use std::fs;

use serde_json::{Value, json};
use test_support::fixture::edit;

use super::broker::{Broker, HIGH_WATERMARKS, losses, resize};
use super::logs::Batch;
use super::states::{PLAIN, segment};

/// The last batch of [`PLAIN`], after damage.
struct Damaged {
    broker: Broker,
    batch: Batch,
    /// The bytes of the segment before the damage, and the position of the batch in them.
    original: Vec<u8>,
    position: usize,
}

impl Damaged {
    /// Damages the last batch, which is below the high watermark if it `is_acknowledged`.
    fn new(is_acknowledged: bool, damage: fn(&mut Vec<u8>)) -> Self {
        let broker = Broker::sole();
        let last = segment(&broker, PLAIN, 179);
        let (batch, bytes) = last.batches.last().unwrap().clone();
        let end = if is_acknowledged { batch.last + 1 } else { batch.first };
        set_high_watermark(&broker, end);
        let original = fs::read(&last.path).unwrap();
        edit(&last.path, damage);
        Self { broker, batch, original, position: bytes.start }
    }

    fn bytes(&self) -> Vec<u8> {
        fs::read(self.broker.file(PLAIN, 179, "log")).unwrap()
    }

    fn recover(&self, options: &str, exit: i32) -> Value {
        let command = format!("recover {options} --apply --yes-to-all --json");
        self.broker.run(&command).exits(exit).summary()
    }
}

fn set_high_watermark(broker: &Broker, offset: i64) {
    let file = format!("data1/{HIGH_WATERMARKS}");
    let marks = broker.read(&file);
    broker.write(&file, marks.replace("plain 0 184", &format!("plain 0 {offset}")));
}

fn flip(bytes: &mut Vec<u8>) {
    let last = bytes.pop().unwrap();
    bytes.push(last ^ 8);
}

fn scramble(bytes: &mut Vec<u8>) {
    let end = bytes.split_off(bytes.len() - 9);
    bytes.extend(end.iter().map(|byte| byte ^ 0x5a));
}

fn tear(bytes: &mut Vec<u8>) {
    bytes.truncate(bytes.len() - 9);
}

#[test]
#[ignore = "slow"]
fn a_plain_recovery_corrects_the_last_acknowledged_batch() {
    let damaged = Damaged::new(true, flip);
    assert_eq!(damaged.broker.verdict()["verdict"], "do_not_start");
    let applied = damaged.recover("", 0);
    assert_eq!(applied["loss_account"], json!({"entries": [], "unchecked": ["flushed_batches"]}));
    assert!(damaged.bytes() == damaged.original);
    assert_eq!(damaged.broker.verdict()["verdict"], "safe_to_start");
}

#[test]
#[ignore = "slow"]
fn an_acknowledged_batch_that_cannot_be_corrected_is_cut_and_forbids_the_start() {
    for damage in [scramble, tear] {
        let damaged = Damaged::new(true, damage);
        let applied = damaged.recover("", 0);
        assert!(damaged.bytes() == damaged.original[..damaged.position]);
        let [entry] = losses(&applied) else { panic!("{applied}") };
        assert_eq!(entry["first_offset"], damaged.batch.first);
        assert_eq!(entry["records"], damaged.batch.records, "{entry}");
        assert_eq!(damaged.broker.verdict()["verdict"], "do_not_start");
    }
}

#[test]
#[ignore = "slow"]
fn an_acknowledged_batch_that_cannot_be_corrected_still_takes_a_salvage() {
    for damage in [scramble, tear] {
        let damaged = Damaged::new(true, damage);
        let broker = &damaged.broker;
        assert_eq!(broker.verdict()["verdict"], "do_not_start");
        let decided = damaged.recover("--hand-over clean --decide plain-0=salvage", 3);
        let [entry] = losses(&decided) else { panic!("{decided}") };
        assert_eq!(entry["first_offset"], damaged.batch.first);
        assert_eq!(entry["records"], damaged.batch.records, "{entry}");
        assert_eq!(entry["other_copies"], "none");
        assert!(damaged.bytes().starts_with(&damaged.original[..damaged.position]));
        assert_ne!(broker.verdict()["verdict"], "do_not_start");
    }
}

#[test]
#[ignore = "slow"]
fn like_kafka_cuts_the_batch_as_kafka_does() {
    for damage in [flip, scramble, tear] {
        let damaged = Damaged::new(true, damage);
        let command = "recover --like-kafka --apply --yes-to-all --json";
        let applied = damaged.broker.run(command).summary();
        assert!(damaged.bytes() == damaged.original[..damaged.position]);
        assert_eq!(losses(&applied)[0]["first_offset"], damaged.batch.first);
        assert_eq!(losses(&applied)[0]["records"], damaged.batch.records);
    }
}

#[test]
fn a_torn_batch_above_the_high_watermark_is_trimmed_and_reported() {
    let damaged = Damaged::new(false, tear);
    let applied = damaged.recover("", 0);
    assert!(damaged.bytes() == damaged.original[..damaged.position]);
    assert_eq!(losses(&applied)[0]["first_offset"], damaged.batch.first);
    assert_eq!(losses(&applied)[0]["state"], "incomplete");
}

#[test]
#[ignore = "slow"]
fn zeros_from_inside_a_batch_hide_how_many_records_followed() {
    for is_acknowledged in [false, true] {
        let broker = Broker::sole();
        let last = segment(&broker, PLAIN, 179);
        let (batch, bytes) = &last.batches[1];
        let end = if is_acknowledged { batch.last + 1 } else { batch.first };
        set_high_watermark(&broker, end);
        edit(&last.path, |content| content[bytes.start + 70..].fill(0));
        let verdict = broker.verdict();
        for summary in [&verdict, &broker.follow(&verdict)] {
            let entry = &losses(summary)[0];
            assert_eq!(entry["first_offset"], batch.first);
            assert_eq!(entry["last_offset"], Value::Null);
            assert_eq!(entry["count"], "at_least");
            assert_eq!(entry["records"], batch.records);
        }
    }
}

#[test]
fn zeros_in_place_of_acknowledged_batches_are_reported_as_a_lower_bound() {
    let damaged = Damaged::new(true, |_| {});
    let log = damaged.broker.file(PLAIN, 179, "log");
    resize(&log, damaged.position);
    resize(&log, damaged.original.len());
    let verdict = damaged.broker.verdict();
    assert_eq!(verdict["verdict"], "do_not_start");
    assert_eq!(losses(&verdict)[0]["count"], "at_least");
    assert_eq!(losses(&verdict)[0]["records"], damaged.batch.records);
    assert_eq!(verdict["loss_account"]["unchecked"], json!(["flushed_batches", "lost_writes"]));
}
