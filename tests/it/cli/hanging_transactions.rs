//! `segments` reports a transaction that is too old, on any topic, and no transaction that has ended.

use std::fs;
use std::time::{Duration, UNIX_EPOCH};

use krescue::terms::Offset;
use krescue::testing::format::producer_snapshot::{SnapshotEntry, encode};
use krescue::testing::format::record_batch::BatchHeader;
use krescue::testing::terms::{ProducerEpoch, ProducerId};
use test_support::fixture::{Tree, aborted_transaction};
use test_support::program::{RunOutput, run};

const HOUR_MS: i64 = 3_600_000;

/// Returns `t-0` with a transaction of producer 7 at offset 4000, and the time of its record.
///
/// The active segment starts after that record. It holds the marker if `has_ended`.
fn with_transaction(has_ended: bool) -> (Tree, i64) {
    let tree = Tree::t4();
    let batches = aborted_transaction(4000);
    let (record, marker) = batches.split_at(batches.len() / 2);
    tree.edit(&tree.t0(3000, "log"), |log| log.extend(record));
    fs::write(tree.t0(4001, "log"), if has_ended { marker } else { &[] }).unwrap();
    let timestamp = BatchHeader::decode(record).unwrap().max_timestamp;
    let entry = SnapshotEntry {
        producer_id: ProducerId(7),
        producer_epoch: ProducerEpoch(0),
        last_sequence: 0,
        last_offset: Offset(4000),
        offset_delta: 0,
        timestamp,
        coordinator_epoch: -1,
        current_txn_first_offset: Some(Offset(4000)),
    };
    fs::write(tree.t0(4001, "snapshot"), encode(&[entry])).unwrap();
    (tree, timestamp.0)
}

/// Runs `segments` at `now`, on a broker that stopped at `stopped`.
fn segments(tree: &Tree, stopped: i64, now: i64, more: &[&str]) -> RunOutput {
    let time = UNIX_EPOCH + Duration::from_millis(stopped.unsigned_abs());
    for dir in ["d1", "d1/t-0"] {
        for entry in fs::read_dir(tree.path(dir)).unwrap() {
            let file = fs::File::open(entry.unwrap().path()).unwrap();
            file.set_modified(time).unwrap();
        }
    }
    let now = now.to_string();
    let words = ["--log-dirs", "d1", "--now", &now, "segments", "--json"];
    run(&tree.path("."), &[&words, more].concat())
}

fn is_reported(ran: &RunOutput) -> bool {
    ran.codes().iter().any(|code| code == "hanging_transaction")
}

#[test]
fn an_old_transaction_is_reported_with_its_age_and_both_commands() {
    let (tree, written) = with_transaction(false);
    let ran = segments(&tree, written + HOUR_MS, written + 72 * HOUR_MS, &[]);
    assert_eq!(ran.kind("retention")[0]["open_transaction"], 4000);
    let finding = ran.finding("hanging_transaction");
    assert_eq!(finding["offset"], 4000);
    let text = format!("{} {}", finding["text"], finding["next"]);
    for part in [
        "producer 7",
        "3 d",
        "transactions --abort t-0 --start-offset 4000",
        "abort --topic t --partition 0 --start-offset 4000",
    ] {
        assert!(text.contains(part), "{part} is not in {text}");
    }
}

#[test]
fn a_transaction_that_ended_after_the_snapshot_is_not_open() {
    let (tree, written) = with_transaction(true);
    let ran = segments(&tree, written + HOUR_MS, written + HOUR_MS, &[]);
    assert!(ran.kind("retention")[0]["open_transaction"].is_null());
    assert!(!is_reported(&ran));
}

#[test]
fn a_transaction_that_the_shutdown_interrupted_does_not_hang() {
    let (tree, written) = with_transaction(false);
    let ran = segments(&tree, written + 1000, written + 72 * HOUR_MS, &[]);
    assert_eq!(ran.kind("retention")[0]["open_transaction"], 4000);
    assert!(!is_reported(&ran));
}

#[test]
fn a_named_partition_is_searched_for_transactions_after_its_snapshot() {
    let (tree, written) = with_transaction(false);
    for suffix in ["log", "snapshot"] {
        fs::remove_file(tree.t0(4001, suffix)).unwrap();
    }
    fs::write(tree.t0(3000, "snapshot"), encode(&[])).unwrap();
    let ran = segments(&tree, written + HOUR_MS, written + HOUR_MS, &["t-0"]);
    assert_eq!(ran.finding("hanging_transaction")["offset"], 4000);
}

#[test]
fn an_abort_needs_its_partition_and_its_offset() {
    let home = tempfile::tempdir().unwrap();
    for words in [&["--abort", "t-0"][..], &["--start-offset", "5"], &["--apply"]] {
        let ran = run(home.path(), &[&["transactions"], words].concat()).exits(2);
        assert!(ran.err.contains("--abort"), "{}", ran.err);
    }
}
