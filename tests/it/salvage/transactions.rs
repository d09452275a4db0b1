//! Lost transaction markers and lost sequence numbers.

use std::fs;

use krescue::terms::{Offset, Timestamp};
use krescue::testing::format::producer_snapshot::{self, SnapshotEntry};
use krescue::testing::format::txn_index::{self, AbortedTxn};
use krescue::testing::terms::{ProducerEpoch, ProducerId};
use serde_json::{Value, json};
use test_support::fixture::{Tree, aborted_transaction};
use test_support::program::RunOutput;

use super::{krescue, ranges, read, salvage};

/// Each batch has this size and one offset.
const SIZE: usize = 78;

/// Returns the batch of producer 7 that a letter stands for: `d` for data, `D` for data of the next epoch, `c` and `a`
/// for markers, and `i` for data outside a transaction.
fn batch(offset: i64, letter: char) -> Vec<u8> {
    let mut batch = aborted_transaction(offset)[..SIZE].to_vec();
    // Equal timestamps make a restored marker equal to the lost one.
    batch[27..43].fill(0);
    match letter {
        'c' | 'a' => {
            batch[22] = 0x30;
            batch[53..57].fill(255);
            batch[69] = u8::from(letter == 'c');
        }
        'D' => batch[52] = 1,
        'i' => batch[22] = 0,
        _ => {}
    }
    let crc = crc32c::crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&crc.to_be_bytes());
    batch
}

fn log(letters: &str) -> Vec<u8> {
    (0..).zip(letters.chars()).flat_map(|(offset, letter)| batch(offset, letter)).collect()
}

/// Returns a cleanly stopped log with junk in the batch at offset `lost`. `aborts` are first and last offsets.
fn tree(letters: &str, lost: usize, aborts: &[[i64; 2]]) -> Tree {
    let tree = Tree::t4();
    fs::remove_dir_all(tree.path("d1/t-0")).unwrap();
    tree.add_partition("d1", "t-0", 0);
    let mut bytes = log(letters);
    bytes[lost * SIZE + 17..(lost + 1) * SIZE].fill(0xee);
    fs::write(tree.t0(0, "log"), bytes).unwrap();
    for index in ["index", "timeindex"] {
        fs::write(tree.t0(0, index), "").unwrap();
    }
    let entry = |&[first, last]: &[i64; 2]| AbortedTxn {
        version: 0,
        producer_id: ProducerId(7),
        first_offset: Offset(first),
        last_offset: Offset(last),
        last_stable_offset: Offset(last + 1),
    };
    let entries: Vec<_> = aborts.iter().map(entry).collect();
    if !entries.is_empty() {
        fs::write(tree.t0(0, "txnindex"), txn_index::encode(&entries)).unwrap();
    }
    for file in ["recovery-point", "replication"] {
        tree.write(&format!("d1/{file}-offset-checkpoint"), format!("0\n1\nt 0 {}\n", letters.len()));
    }
    tree.write("d1/.kafka_cleanshutdown", "");
    tree
}

fn snapshot(tree: &Tree, offset: i64, last_offset: i64, open: Option<i64>) {
    let entry = SnapshotEntry {
        producer_id: ProducerId(7),
        producer_epoch: ProducerEpoch(0),
        last_sequence: 41,
        last_offset: Offset(last_offset),
        offset_delta: 0,
        timestamp: Timestamp(0),
        coordinator_epoch: -1,
        current_txn_first_offset: open.map(Offset),
    };
    fs::write(tree.t0(offset, "snapshot"), producer_snapshot::encode(&[entry])).unwrap();
}

fn outcomes(ran: &RunOutput) -> Vec<Value> {
    let markers = ranges(ran, "markers");
    markers[0].as_array().unwrap().iter().map(|marker| marker["outcome"].clone()).collect()
}

#[test]
fn a_lost_abort_comes_back_from_the_transaction_index() {
    let tree = tree("dadc", 1, &[[0, 1]]);
    assert_eq!(outcomes(&salvage(&tree, &[]).exits(0)), ["abort"]);
    assert_eq!(read(&tree, 0), log("dadc"));
}

#[test]
fn a_lost_commit_comes_back_if_the_transaction_provably_ended() {
    let by_snapshot = tree("dc", 1, &[]);
    snapshot(&by_snapshot, 2, 0, None);
    for (tree, letters) in [(tree("dcda", 1, &[[2, 3]]), "dcda"), (tree("dcD", 1, &[]), "dcD"), (by_snapshot, "dc")] {
        assert_eq!(outcomes(&salvage(&tree, &[]).exits(0)), ["commit"], "{letters}");
        assert_eq!(read(&tree, 0), log(letters));
    }
}

#[test]
fn the_offset_that_a_commit_takes_from_a_record_is_reported_as_lost() {
    let tree = tree("ddcD", 1, &[]);
    let mut bytes = read(&tree, 0);
    bytes[SIZE..3 * SIZE].fill(0xee);
    fs::write(tree.t0(0, "log"), bytes).unwrap();
    let ran = salvage(&tree, &["--no-other-copy"]).exits(3);
    assert_eq!(outcomes(&ran), ["commit"]);
    assert_eq!(ranges(&ran, "lost_offsets"), json!([[[1, 2]]]));
}

#[test]
fn a_transaction_that_continues_gets_no_marker() {
    let by_snapshot = tree("ddd", 1, &[]);
    snapshot(&by_snapshot, 3, 2, Some(0));
    for tree in [tree("ddda", 1, &[[0, 3]]), tree("dddc", 1, &[]), by_snapshot] {
        let ran = salvage(&tree, &["--no-other-copy"]).exits(3);
        assert_eq!(ranges(&ran, "markers"), json!([[]]));
        assert!(ran.out.contains("no longer atomic"));
    }
}

#[test]
fn an_index_that_is_unflushed_emptied_deleted_or_lacks_an_abort_proves_no_commit() {
    let emptied = tree("daD", 1, &[]);
    fs::write(emptied.t0(0, "txnindex"), "").unwrap();
    let unflushed = tree("dcD", 1, &[]);
    fs::remove_file(unflushed.path("d1/.kafka_cleanshutdown")).unwrap();
    let without_indexes = tree("daD", 1, &[]);
    for index in ["index", "timeindex"] {
        fs::remove_file(without_indexes.t0(0, index)).unwrap();
    }
    for tree in [emptied, without_indexes, unflushed, tree("daDa", 1, &[]), tree("dcd", 1, &[])] {
        let ran = salvage(&tree, &["--no-other-copy"]).exits(4);
        assert_eq!(ran.finding("decision_refused")["offset"], 0);
        for text in ["producer 7", "0=commit", "0=abort"] {
            assert!(ran.err.contains(text), "{}", ran.err);
        }
    }
}

#[test]
fn the_operator_decides_an_unknown_outcome_and_no_other() {
    let known = tree("dadc", 1, &[[0, 1]]);
    salvage(&known, &["--transaction", "0=commit"]).exits(4);
    for (decision, letters, entries, exit) in [("0=commit", "dcd", 0, 0), ("0=abort", "dad", 1, 3)] {
        let tree = tree(letters, 1, &[]);
        salvage(&tree, &["--transaction", decision]).exits(exit);
        assert_eq!(read(&tree, 0), log(letters));
        let index = fs::read(tree.t0(0, "txnindex")).unwrap_or_default();
        let listed: Vec<_> =
            txn_index::decode(&index).map(|abort| [abort.first_offset.0, abort.last_offset.0]).collect();
        assert_eq!(listed, vec![[0, 1]; entries]);
    }
}

#[test]
fn an_idempotent_producer_keeps_its_last_sequence_number() {
    let unknown = tree("ii", 1, &[]);
    assert!(salvage(&unknown, &["--no-other-copy"]).exits(3).out.contains("OUT_OF_ORDER_SEQUENCE_NUMBER"));
    let tree = tree("ii", 1, &[]);
    snapshot(&tree, 2, 1, None);
    assert!(!salvage(&tree, &["--no-other-copy"]).exits(3).out.contains("OUT_OF_ORDER_SEQUENCE_NUMBER"));
    // Producer id, epoch, sequence number and record count.
    let expected = [&7_i64.to_be_bytes()[..], &[0, 0], &[0, 0, 0, 41], &[0; 4]].concat();
    assert_eq!(read(&tree, 0)[SIZE + 43..], expected);
}

#[test]
fn the_index_before_a_deleted_segment_proves_no_commit() {
    // The ABORT at offset 2 was in a segment of its own.
    let tree = tree("ddaD", 1, &[]);
    fs::write(tree.t0(0, "log"), &read(&tree, 0)[..2 * SIZE]).unwrap();
    fs::write(tree.t0(3, "log"), batch(3, 'D')).unwrap();
    let ran = salvage(&tree, &["--no-other-copy"]).exits(4);
    assert_eq!(ran.finding("decision_refused")["offset"], 0);
}

#[test]
fn an_abort_that_a_truncation_took_comes_back() {
    let tree = tree("dadc", 1, &[[0, 1]]);
    fs::write(tree.t0(0, "log"), log("d")).unwrap();
    fs::write(tree.t0(2, "log"), &log("dadc")[2 * SIZE..]).unwrap();
    let ran = salvage(&tree, &["--no-other-copy"]).exits(0);
    assert_eq!(outcomes(&ran), ["abort"]);
    assert_eq!(read(&tree, 0), log("da"));
}

#[test]
fn an_abort_that_a_donor_refills_is_listed_for_consumers() {
    let tree = tree("dadc", 1, &[]);
    fs::write(tree.t0(0, "log"), log("d")).unwrap();
    fs::write(tree.t0(2, "log"), &log("dadc")[2 * SIZE..]).unwrap();
    tree.add_partition("d2", "t-0", 0);
    tree.write("d2/t-0/00000000000000000000.log", log("dadc"));
    salvage(&tree, &["--from", "d2"]).exits(0);
    assert_eq!(read(&tree, 0), log("da"));
    let index = fs::read(tree.t0(0, "txnindex")).unwrap();
    let listed: Vec<_> = txn_index::decode(&index)
        .map(|abort| [abort.producer_id.0, abort.first_offset.0, abort.last_offset.0])
        .collect();
    assert_eq!(listed, [[7, 0, 1]]);
}

#[test]
fn verify_reports_a_lost_transaction_index_and_the_next_steps_rebuild_it() {
    let tree = tree("dadc", 1, &[]);
    fs::write(tree.t0(0, "log"), log("dadc")).unwrap();
    let finding = krescue(&tree, &["verify"]).exits(3).finding("index_corrupt");
    assert_eq!(finding["file"], "00000000000000000000.txnindex");
    krescue(&tree, &["verify", "--fix", "--apply", "--yes-to-all"]);
    krescue(&tree, &["recover", "--apply", "--yes-to-all"]).exits(0);
    assert_eq!(fs::read(tree.t0(0, "txnindex")).unwrap().len(), txn_index::ENTRY_LEN);
    krescue(&tree, &["verify"]).exits(0);
}

#[test]
fn a_salvage_rewrites_a_lost_transaction_index_of_an_intact_log() {
    let right = fs::read(tree("dadc", 1, &[[0, 1]]).t0(0, "txnindex")).unwrap();
    let tree = tree("dadc", 1, &[]);
    fs::write(tree.t0(0, "log"), log("dadc")).unwrap();
    salvage(&tree, &[]).exits(0);
    // The last field, the last stable offset, may be lower.
    assert_eq!(fs::read(tree.t0(0, "txnindex")).unwrap()[..26], right[..26]);
    assert_eq!(read(&tree, 0), log("dadc"));
    krescue(&tree, &["verify"]).exits(0);
}

#[test]
fn the_next_step_aborts_an_unknown_transaction_rather_than_truncate_valid_records() {
    let tree = tree("dcddd", 1, &[]);
    fs::remove_file(tree.path("d1/.kafka_cleanshutdown")).unwrap();
    tree.write("d1/recovery-point-offset-checkpoint", "0\n1\nt 0 0\n");
    let summary = krescue(&tree, &["preflight"]).exits(3).summary();
    let words = summary["next_command"].as_array().unwrap();
    let step = json!(["salvage", "t-0", "--transaction", "0=abort"]);
    assert!(words.ends_with(step.as_array().unwrap()), "{summary}");
    let ran = salvage(&tree, &["--transaction", "0=abort"]).exits(3);
    // The transaction was committed, so its record is lost for consumers.
    for account in [&summary["route"]["loss_account"], &ran.summary()["loss_account"]] {
        let entry = &account["entries"][0];
        assert_eq!(
            [&entry["first_offset"], &entry["records"], &entry["cause"]],
            [&json!(0), &json!(1), &json!("plan")]
        );
    }
    assert!(ran.out.contains("--transaction 0=commit"), "{}", ran.out);
    assert_eq!(read(&tree, 0), log("daddd"));
}

#[test]
fn the_account_names_the_transaction_whose_marker_kafka_would_cut() {
    for (lost, open) in [(2, json!(0)), (3, Value::Null), (4, json!(3))] {
        let tree = tree("ddcddc", lost, &[]);
        fs::remove_file(tree.path("d1/.kafka_cleanshutdown")).unwrap();
        tree.write("d1/recovery-point-offset-checkpoint", "0\n1\nt 0 0\n");
        let account = &krescue(&tree, &["preflight"]).summary()["loss_account"];
        assert_eq!(account["entries"][0]["first_offset"], lost, "{account}");
        assert_eq!(account["entries"][0]["open_transaction"], open, "{account}");
    }
}

/// Divides the log of a [`tree`] into segments of two batches, as after a crash. `open` has the first offset of the
/// transaction that is open at each roll.
fn roll(tree: &Tree, open: &[Option<i64>]) {
    for (base, bytes) in (0..).step_by(2).zip(read(tree, 0).chunks(2 * SIZE)) {
        for (suffix, bytes) in [("log", bytes), ("index", &[]), ("timeindex", &[])] {
            fs::write(tree.t0(base, suffix), bytes).unwrap();
        }
    }
    for (base, open) in (2..).step_by(2).zip(open) {
        snapshot(tree, base, base - 2 + i64::from(open.is_some()), *open);
    }
    fs::remove_file(tree.path("d1/.kafka_cleanshutdown")).unwrap();
}

const RECOVER: [&str; 5] = ["recover", "--decide", "t-0=salvage", "--apply", "--yes-to-all"];

#[test]
fn a_recovery_restores_the_marker_of_a_transaction_that_began_before_the_snapshot() {
    let tree = tree("dcddad", 4, &[[2, 4]]);
    roll(&tree, &[None, Some(2)]);
    fs::rename(tree.t0(0, "txnindex"), tree.t0(4, "txnindex")).unwrap();
    krescue(&tree, &RECOVER).exits(0);
    assert_eq!(read(&tree, 4), log("dcddad")[4 * SIZE..]);
}

#[test]
fn an_abort_before_the_snapshot_shows_a_recovery_that_the_indexes_were_deleted() {
    for (letters, exit) in [("dadaD", 4), ("dcdcD", 0)] {
        let tree = tree(letters, 3, &[]);
        roll(&tree, &[None, None]);
        krescue(&tree, &["verify"]).exits(3);
        krescue(&tree, &RECOVER).exits(exit);
    }
}
