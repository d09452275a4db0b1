//! Transactions, damage, and both together.

use std::fs;

use krescue::testing::format::record::NewRecord;
use krescue::testing::format::record_batch::{Attributes, BatchHeader, encode_batch};
use test_support::schema::assert_described;

use super::{batch, export, offsets, plain, report, segment, skipped, value};

const UNCOMMITTED: [&str; 3] = ["t-0", "--isolation-level", "read_uncommitted"];

pub(super) fn data(offset: i64, producer: i64) -> Vec<u8> {
    batch(offset, Attributes(0).transactional(), producer, &[value(b"inside a transaction")])
}

fn marker(offset: i64, producer: i64, kind: u8) -> Vec<u8> {
    let record = NewRecord { key: Some(&[0, 0, 0, kind]), ..value(&[0; 6]) };
    batch(offset, Attributes(0).transactional().control(), producer, &[record])
}

pub(super) fn abort(offset: i64, producer: i64) -> Vec<u8> {
    marker(offset, producer, 0)
}

pub(super) fn commit(offset: i64, producer: i64) -> Vec<u8> {
    marker(offset, producer, 1)
}

fn corrupt(mut batch: Vec<u8>) -> Vec<u8> {
    *batch.last_mut().unwrap() ^= 0x55;
    batch
}

#[test]
fn only_committed_transactions_are_exported_by_default() {
    let home = tempfile::tempdir().unwrap();
    segment(home.path(), "t-0", 0, &[data(0, 7), data(1, 8), data(2, 9), plain(3)]);
    segment(home.path(), "t-0", 4, &[data(4, 7), abort(5, 7), data(6, 7)]);
    segment(home.path(), "t-0", 7, &[commit(7, 8), commit(8, 7), data(9, 9), plain(10)]);

    let ran = export(home.path(), &["t-0"]).exits(0);
    assert_eq!(offsets(&ran), [1, 3, 6, 10]);
    assert_eq!(skipped(&ran), ["open_transaction 2..10"]);
    let counts = report(&ran, "exported").remove(0);
    assert_eq!((&counts["aborted_records"], &counts["open_records"]), (&2.into(), &2.into()));
    assert_eq!(offsets(&export(home.path(), &UNCOMMITTED)), [0, 1, 2, 3, 4, 6, 9, 10]);
    // The markers are outside the range.
    assert_eq!(offsets(&export(home.path(), &["t-0", "--to-offset", "3"])), [1]);
    assert_eq!(offsets(&export(home.path(), &["t-0", "--from-offset", "4"])), [6, 10]);

    assert_described(&["skipped", "exported", "summary"].map(|kind| report(&ran, kind)).concat());
}

#[test]
fn a_later_commit_does_not_commit_records_whose_marker_may_be_lost() {
    let later = [data(3, 7), commit(4, 7), plain(5)];
    for (middle, reason) in [(vec![plain(1), corrupt(abort(2, 7))], "corrupt"), (vec![plain(1)], "missing")] {
        let home = tempfile::tempdir().unwrap();
        segment(home.path(), "t-0", 0, &[vec![data(0, 7)], middle].concat());
        segment(home.path(), "t-0", 3, &later);
        let ran = export(home.path(), &["t-0"]).exits(3);
        assert_eq!(offsets(&ran), [1, 3, 5], "{reason}");
        assert_eq!(skipped(&ran), ["unknown_transaction 0..1", &format!("{reason} 2..3")]);
        assert_eq!(offsets(&export(home.path(), &UNCOMMITTED)), [0, 1, 3, 5]);
    }
}

#[test]
fn a_marker_between_two_backups_is_not_assumed_to_be_compacted_away() {
    let home = tempfile::tempdir().unwrap();
    for (base, batches) in [(0, [data(0, 7), plain(2)]), (9, [data(9, 7), commit(10, 7)])] {
        let path = segment(home.path(), "t-0", base, &batches);
        fs::rename(&path, path.with_extension("log~12-34")).unwrap();
    }
    let ran = export(home.path(), &["t-0"]).exits(3);
    assert_eq!(offsets(&ran), [2, 9]);
    assert_eq!(skipped(&ran), ["unknown_transaction 0..1"]);
}

#[test]
fn one_corrupt_data_batch_leaves_its_transaction_committed() {
    let home = tempfile::tempdir().unwrap();
    segment(home.path(), "t-0", 0, &[data(0, 7), corrupt(data(1, 7)), data(2, 7), commit(3, 7)]);
    let ran = export(home.path(), &["t-0"]).exits(3);
    assert_eq!(offsets(&ran), [0, 2]);
    assert_eq!(skipped(&ran), ["corrupt 1..2"]);
    let range = report(&ran, "skipped").remove(0);
    assert_eq!(range["position"], data(0, 7).len());
    assert_eq!(range["bytes"], data(1, 7).len());
    assert_eq!(offsets(&export(home.path(), &["t-0", "--from-offset", "2"]).exits(0)), [2]);
}

#[test]
fn a_batch_inside_a_damaged_record_is_not_exported() {
    let home = tempfile::tempdir().unwrap();
    let mut outer = batch(1, Attributes(0), -1, &[value(&plain(1))]);
    outer[..30].fill(0);
    segment(home.path(), "t-0", 0, &[plain(0), outer, plain(2), plain(3)]);
    assert_eq!(offsets(&export(home.path(), &["t-0"]).exits(3)), [0, 2, 3]);
}

#[test]
fn the_end_of_the_log_is_judged_by_its_checkpoints() {
    let home = tempfile::tempdir().unwrap();
    let with_tail = |tail: Vec<u8>, exit| {
        segment(home.path(), "t-0", 0, &[plain(0), tail]);
        let ran = export(home.path(), &["t-0"]).exits(exit);
        assert_eq!(offsets(&ran), [0]);
        skipped(&ran)
    };
    assert_eq!(with_tail(vec![0; 5000], 0), [""; 0]);
    assert_eq!(with_tail(plain(1)[..70].to_vec(), 3), ["torn_tail 1..null"]);
    fs::write(home.path().join("data/recovery-point-offset-checkpoint"), "0\n1\nt 0 2\n").unwrap();
    assert_eq!(with_tail(vec![0; 5000], 3), ["corrupt 1..null"]);
    assert_eq!(with_tail(Vec::new(), 3), ["missing 1..2"]);
}

#[test]
fn malformed_records_and_an_unreadable_segment_do_not_stop_the_export() {
    let home = tempfile::tempdir().unwrap();
    let malformed = encode_batch(&BatchHeader::decode(&plain(1)).unwrap(), &[0x7e, 1, 2]);
    segment(home.path(), "t-0", 0, &[plain(0), malformed]);
    let unreadable = segment(home.path(), "t-0", 2, &[]);
    fs::remove_file(&unreadable).unwrap();
    std::os::unix::fs::symlink("gone", unreadable).unwrap();
    segment(home.path(), "t-0", 5, &[plain(5)]);
    let ran = export(home.path(), &["t-0"]).exits(1);
    assert_eq!(offsets(&ran), [0, 5]);
    assert_eq!(skipped(&ran), ["undecodable 1..2", "unreadable 2..5"]);
}
