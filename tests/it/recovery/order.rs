//! Logs for which the order of the steps matters. A startup after any prefix of the steps must reach the planned
//! result.

use krescue::plan::OnLoss;
use krescue::terms::Offset;
use krescue::testing::format::producer_snapshot;
use krescue::testing::plan::RecoveryInputs;
use test_support::fixture::{BATCH, BatchSpec, aborted_transaction, file_name};
use test_support::memory_dir::MemoryDir;
use test_support::memory_t4::{bytes_of, inputs, log_name, open_transaction, run, t4, wrong_prefixes};

/// An offset too large for any segment of `T4`.
const FAR: i64 = 1 << 32;

fn like_kafka(recovery_point: i64) -> RecoveryInputs {
    RecoveryInputs { on_loss: OnLoss::LikeKafka, ..inputs(recovery_point) }
}

/// Checks that every prefix of the plan leads to the same final state, and returns that state.
#[track_caller]
fn end_of(dir: &MemoryDir, inputs: &RecoveryInputs) -> MemoryDir {
    let plan = dir.plan(inputs);
    assert!(plan.verdict.is_applied(), "{:?}", plan.verdict);
    assert_eq!(wrong_prefixes(dir, inputs, &plan), [""; 0]);
    run(dir, &plan)
}

fn tear(dir: &mut MemoryDir, base: i64) {
    bytes_of(dir, &log_name(base)).truncate(50 * BATCH + 100);
}

fn batches(bases: &[i64]) -> Vec<u8> {
    let batch = |base: &i64| BatchSpec::new(*base).encode();
    bases.iter().flat_map(batch).collect()
}

#[test]
fn the_snapshot_that_startup_needs_is_written_before_later_segments_are_deleted() {
    let mut dir = t4();
    tear(&mut dir, 2000);
    let end = end_of(&dir, &like_kafka(2000));
    assert!(!end.files.contains_key(&file_name(1000, "snapshot")));
}

#[test]
fn a_snapshot_that_a_swap_replaces_is_deleted_before_the_rename() {
    let mut dir = t4();
    let swap = bytes_of(&mut dir, &log_name(3000)).clone();
    dir.files.insert(log_name(3000) + ".swap", Some(swap));
    let snapshot = file_name(3000, "snapshot");
    dir.files.insert(snapshot.clone(), Some(open_transaction(5)));
    let end = end_of(&dir, &like_kafka(3000));
    assert_eq!(end.files[&snapshot], Some(producer_snapshot::encode(&[])));
}

#[test]
fn an_empty_swap_has_its_index_before_the_rename() {
    let mut dir = t4();
    dir.files.insert(log_name(0) + ".swap", Some(Vec::new()));
    end_of(&dir, &like_kafka(3000));
}

#[test]
fn a_swap_after_the_truncation_point_is_deleted_before_the_truncation() {
    let mut dir = t4();
    let swap = bytes_of(&mut dir, &log_name(3000)).clone();
    dir.files.insert(log_name(3000) + ".swap", Some(swap));
    tear(&mut dir, 2000);
    let end = end_of(&dir, &like_kafka(2000));
    assert!(!end.files.contains_key(&log_name(3000)));
}

#[test]
fn deleting_a_whole_log_never_exposes_its_flushed_damage_to_startup() {
    let mut dir = t4();
    bytes_of(&mut dir, &log_name(1000))[..8].copy_from_slice(&5_i64.to_be_bytes());
    let inputs = RecoveryInputs { log_start_offset: Some(Offset(5000)), ..like_kafka(2000) };
    assert!(end_of(&dir, &inputs).files.contains_key(&log_name(5000)));
}

#[test]
fn epochs_known_only_from_a_segment_are_written_before_it_is_emptied() {
    let mut dir = t4();
    dir.files.retain(|name, _| !name.starts_with("0000"));
    dir.files.insert(log_name(0), Some(batches(&[0; 12])));
    for suffix in ["index", "timeindex"] {
        dir.files.insert(file_name(0, suffix), Some(Vec::new()));
    }
    bytes_of(&mut dir, "leader-epoch-checkpoint").clear();
    let end = end_of(&dir, &like_kafka(0));
    assert_eq!(end.files["leader-epoch-checkpoint"], Some(b"0\n0\n".into()));
}

#[test]
fn a_segment_split_for_its_missing_index_gets_the_index_after_the_truncation() {
    let mut dir = t4();
    bytes_of(&mut dir, &log_name(3000)).extend(batches(&[FAR]));
    dir.files.remove(&file_name(3000, "index"));
    end_of(&dir, &like_kafka(FAR));
}

#[test]
fn a_piece_with_the_recovery_point_does_not_hide_its_original_segment() {
    let mut dir = t4();
    bytes_of(&mut dir, &log_name(3000)).extend(batches(&[FAR]));
    end_of(&dir, &like_kafka(FAR));
}

#[test]
fn a_hidden_segment_is_renamed_to_its_first_piece_before_the_others_exist() {
    let mut dir = t4();
    *bytes_of(&mut dir, &log_name(3000)) = batches(&[3500, FAR]);
    let end = end_of(&dir, &like_kafka(FAR));
    assert!(!end.files.contains_key(&log_name(3000)));
    assert_eq!(end.files[&log_name(3500)], Some(batches(&[3500])));
}

#[test]
fn no_swap_restores_the_index_of_a_hidden_segment() {
    let mut dir = t4();
    dir.files.insert(log_name(3000) + ".swap", Some(batches(&[3000, FAR])));
    dir.files.insert(file_name(3000, "index.swap"), Some(Vec::new()));
    let inputs = like_kafka(FAR);
    let plan = dir.plan(&inputs);
    // A startup that recovers the segment because of its missing index takes other snapshots.
    let booted = |dir: &MemoryDir| {
        let mut files = run(dir, &dir.plan(&inputs)).files;
        files.retain(|name, _| !name.ends_with(".snapshot"));
        files
    };
    let end = booted(&dir);
    assert_eq!(end[&log_name(3000)], Some(batches(&[3000])));
    for step in &plan.steps {
        dir.apply(step);
        assert!(booted(&dir) == end, "after {step:?}");
    }
}

#[test]
fn the_piece_that_replaces_the_original_segment_is_copied_last() {
    let mut dir = t4();
    *bytes_of(&mut dir, &log_name(3000)) = batches(&[3010, 3000, FAR]);
    let end = end_of(&dir, &like_kafka(3000));
    for base in [3000, 3010, FAR] {
        assert_eq!(end.files[&log_name(base)], Some(batches(&[base])));
    }
}

#[test]
#[ignore = "slow"]
fn the_snapshot_of_a_split_first_segment_is_deleted_before_the_segment() {
    let mut dir = t4();
    dir.files.retain(|name, _| !name.starts_with("0000"));
    dir.files.insert(log_name(1000), Some(batches(&[FAR])));
    dir.files.insert(file_name(1000, "snapshot"), Some(open_transaction(5)));
    end_of(&dir, &like_kafka(0));
}

#[test]
fn a_swap_that_covers_a_piece_is_completed_while_the_original_exists() {
    let mut dir = t4();
    *bytes_of(&mut dir, &log_name(2000)) = batches(&[FAR]);
    dir.files.insert(log_name(3000) + ".swap", Some(batches(&[3000, 2 * FAR])));
    let inputs = like_kafka(2000);
    for step in &dir.plan(&inputs).steps {
        dir.apply(step);
        let booted = run(&dir, &dir.plan(&inputs));
        assert!(booted.files.contains_key(&log_name(FAR)), "after {step:?}");
    }
}

#[test]
fn a_split_segment_is_deleted_before_a_piece_of_a_swap_takes_its_name() {
    let mut dir = t4();
    *bytes_of(&mut dir, &log_name(3000)) = batches(&[3000, FAR]);
    dir.files.insert(log_name(3001) + ".swap", Some(batches(&[3000, FAR])));
    let end = run(&dir, &dir.plan(&like_kafka(0)));
    assert_eq!(end.files[&log_name(3000)], Some(batches(&[3000])));
}

#[test]
fn pieces_with_decreasing_offsets_are_all_copied() {
    let mut dir = t4();
    *bytes_of(&mut dir, &log_name(3000)) = batches(&[FAR, 2 * FAR, FAR + 10]);
    let end = end_of(&dir, &like_kafka(3000));
    assert_eq!(end.files[&log_name(FAR)], Some(batches(&[FAR])));
}

#[test]
#[ignore = "slow"]
fn a_kept_segment_gets_its_index_before_a_truncation_drops_its_pieces() {
    let mut dir = t4();
    *bytes_of(&mut dir, &log_name(1000)) = batches(&[FAR]);
    dir.files.remove(&file_name(1000, "index"));
    tear(&mut dir, 3000);
    let end = end_of(&dir, &like_kafka(3000));
    assert!(end.files.contains_key(&log_name(1000)) && !end.files.contains_key(&log_name(FAR)));
}

/// Returns a transaction index of this version with the entry for `aborted_transaction(first)`.
fn txn_index(version: i16, first: i64) -> Vec<u8> {
    let numbers = [7, first, first + 1, first + 2].map(i64::to_be_bytes);
    [&version.to_be_bytes()[..], numbers.as_flattened()].concat()
}

#[test]
fn a_missing_index_is_written_before_a_later_corrupt_one_is_repaired() {
    let mut dir = t4();
    dir.files.remove(&file_name(0, "index"));
    dir.files.insert(file_name(2000, "txnindex"), Some(txn_index(0, 5)));
    bytes_of(&mut dir, &log_name(3000)).extend(batches(&[4000]));
    dir.files.insert(log_name(4001), Some(batches(&[4001])));
    dir.files.insert(log_name(4002), Some(batches(&[4002])));
    for base in [4001, 4002] {
        dir.files.insert(file_name(base, "index"), Some(Vec::new()));
    }
    let end = end_of(&dir, &like_kafka(4002));
    assert!(end.files.contains_key(&file_name(2000, "snapshot")));
}

#[test]
#[ignore = "slow"]
fn a_missing_index_is_written_before_a_later_unindexed_segment_becomes_its_piece() {
    let mut dir = t4();
    *bytes_of(&mut dir, &log_name(0)) = batches(&[0, FAR]);
    *bytes_of(&mut dir, &log_name(3000)) = batches(&[2 * FAR]);
    for base in [0, 3000] {
        dir.files.remove(&file_name(base, "index"));
    }
    let end = end_of(&dir, &like_kafka(3000));
    assert!(end.files.contains_key(&log_name(2 * FAR)));
}

#[test]
fn the_original_transaction_index_is_deleted_before_its_swap_is_renamed() {
    let mut dir = t4();
    dir.files.insert(log_name(3000) + ".swap", Some(aborted_transaction(3000)));
    let name = file_name(3000, "txnindex");
    dir.files.insert(name.clone(), Some(txn_index(0x200, 3000)));
    let end = end_of(&dir, &like_kafka(3000));
    assert_eq!(end.files[&name], Some(txn_index(0, 3000)));
}

#[test]
fn deleting_a_whole_log_includes_its_empty_last_segment() {
    let mut dir = t4();
    tear(&mut dir, 2000);
    bytes_of(&mut dir, &log_name(3000)).clear();
    dir.files.insert(file_name(3000, "txnindex"), Some(Vec::new()));
    let inputs = RecoveryInputs { log_start_offset: Some(Offset(3000)), ..like_kafka(2000) };
    let end = end_of(&dir, &inputs);
    assert!(!end.files.contains_key(&file_name(3000, "txnindex")));
}
