//! A partition that has lost every batch.

use std::fs;

use serde_json::{Value, json};
use test_support::apply::contents;
use test_support::fixture::{BATCH, BatchSpec, SEGMENT, Tree, indexes, segment};
use test_support::program::RunOutput;

use super::{APPLY, krescue, ranges, read, salvage};

/// The ways to lose the only segment.
const LOSSES: [fn(&Tree); 3] = [
    |tree| fs::remove_file(tree.t0(0, "log")).unwrap(),
    |tree| ["log", "index", "timeindex"].into_iter().for_each(|suffix| fs::remove_file(tree.t0(0, suffix)).unwrap()),
    |tree| tree.edit(&tree.t0(0, "log"), Vec::clear),
];

/// Returns a log of one segment with the offsets 0 to 999, of which a checkpoint knows 900, and its copy in `d2`.
fn after(loss: fn(&Tree)) -> Tree {
    let tree = Tree::empty_in(tempfile::tempdir().unwrap());
    tree.add_log_dir("d1", 1);
    for dir in ["d1", "d2"] {
        tree.add_partition(dir, "t-0", 1);
    }
    tree.write("d1/recovery-point-offset-checkpoint", "0\n1\nt 0 0\n");
    tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 900\n");
    loss(&tree);
    tree
}

fn lost(ran: &RunOutput) -> Value {
    let summary = ran.summary();
    let entries = summary["loss_account"]["entries"].as_array().unwrap().iter();
    entries.map(|loss| json!([loss["first_offset"], loss["records"], loss["cause"]])).collect()
}

fn undo(tree: &Tree, ran: &RunOutput) {
    krescue(tree, &[&["undo", ran.summary()["plan"].as_str().unwrap()][..], &APPLY[..]].concat()).exits(0);
}

#[test]
fn without_a_donor_the_loss_is_counted() {
    for loss in LOSSES {
        let tree = after(loss);
        let before = contents(&tree.path("d1"));
        let unrepaired = salvage(&tree, &[]).exits(3);
        assert_eq!(lost(&unrepaired), json!([[0, 900, "already_lost"]]));
        assert!(unrepaired.finding("segment_missing")["text"].as_str().unwrap().contains("offsets 0 to 899"));
        assert!(contents(&tree.path("d1")) == before);

        let dropped = salvage(&tree, &["--no-other-copy"]).exits(3);
        assert_eq!(lost(&dropped), json!([[0, 900, "plan"]]));
        assert_eq!(read(&tree, 0)[..12], [&899_i64.to_be_bytes()[..], &[0, 0, 0, 49]].concat());
        undo(&tree, &dropped);
        assert!(contents(&tree.path("d1")) == before);
    }
}

#[test]
fn a_donor_restores_every_byte() {
    let zeroed: fn(&Tree) = |tree| tree.edit(&tree.t0(0, "log"), |bytes| *bytes = vec![0; SEGMENT]);
    for loss in LOSSES.into_iter().chain([zeroed]) {
        for words in [&["salvage", "t-0"][..], &["recover", "--decide", "t-0=salvage"]] {
            let tree = after(loss);
            let before = contents(&tree.path("d1"));
            let ran = krescue(&tree, &[words, &["--from", "d2"], &APPLY[..]].concat()).exits(0);
            assert_eq!((ranges(&ran, "repair"), lost(&ran)), (json!(["copy"]), json!([])));
            assert!(read(&tree, 0) == segment(0));
            assert_eq!(fs::read(tree.t0(0, "index")).unwrap(), indexes(0).0);
            krescue(&tree, &["verify"]).exits(0);
            undo(&tree, &ran);
            assert!(contents(&tree.path("d1")) == before);
        }
    }
}

#[test]
fn a_donor_is_refused_unless_the_leader_epochs_vouch_for_it() {
    for (epochs, why) in [("0\n0\n", "no leader epoch"), ("0\n2\n0 0\n3 500\n", "contradicts leader-epoch-checkpoint")]
    {
        let tree = after(LOSSES[0]);
        tree.write("d1/t-0/leader-epoch-checkpoint", epochs);
        let ran = salvage(&tree, &["--from", "d2"]).exits(4);
        assert!(ran.err.contains(why), "{}", ran.err);
        assert!(!tree.t0(0, "log").exists());
    }
}

#[test]
fn a_partition_that_never_had_a_record_needs_no_salvage() {
    let tree = after(LOSSES[1]);
    tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 0\n");
    for options in [&["--no-other-copy"][..], &["--from", "d2"]] {
        salvage(&tree, options).exits(0);
        assert!(!tree.t0(0, "log").exists());
    }
}

#[test]
fn a_log_start_offset_inside_a_batch_keeps_that_batch_whole() {
    for loss in &LOSSES[..2] {
        let tree = after(*loss);
        tree.write("d1/log-start-offset-checkpoint", "0\n1\nt 0 55\n");
        tree.write("d1/t-0/leader-epoch-checkpoint", "0\n1\n0 55\n");
        salvage(&tree, &["--from", "d2"]).exits(0);
        assert!(read(&tree, 50) == segment(0)[5 * BATCH..]);
        assert_ne!(krescue(&tree, &["preflight"]).summary()["verdict"], "do_not_start");
    }
}

#[test]
fn the_only_replica_is_restored_after_a_recovery_has_emptied_its_leader_epochs() {
    let tree = after(LOSSES[0]);
    krescue(&tree, &[&["recover", "--hand-over", "clean"][..], &APPLY[..]].concat());
    let epochs = || fs::read_to_string(tree.path("d1/t-0/leader-epoch-checkpoint")).unwrap();
    assert_eq!(epochs(), "0\n0\n");
    salvage(&tree, &["--from", "d2", "--no-other-copy"]).exits(0);
    assert!(read(&tree, 0) == segment(0));
    assert_eq!(epochs(), "0\n1\n0 0\n");
}

#[test]
fn a_dropped_log_without_leader_epochs_gets_that_of_its_filling() {
    let tree = after(LOSSES[1]);
    let checkpoint = tree.path("d1/t-0/leader-epoch-checkpoint");
    fs::remove_file(&checkpoint).unwrap();
    salvage(&tree, &["--no-other-copy"]).exits(3);
    assert_eq!(read(&tree, 0)[12..16], [0; 4]);
    assert_eq!(fs::read_to_string(checkpoint).unwrap(), "0\n1\n0 0\n");
}

#[test]
fn a_transaction_log_does_not_end_in_an_empty_batch() {
    let tree = after(LOSSES[2]);
    fs::rename(tree.path("d1/t-0"), tree.path("d1/__transaction_state-0")).unwrap();
    tree.write("d1/recovery-point-offset-checkpoint", "0\n1\n__transaction_state 0 0\n");
    tree.write("d1/replication-offset-checkpoint", "0\n1\n__transaction_state 0 900\n");
    krescue(&tree, &[&["salvage", "__transaction_state-0", "--no-other-copy"][..], &APPLY[..]].concat()).exits(3);
    let log = fs::read(tree.path("d1/__transaction_state-0/00000000000000000000.log")).unwrap();
    // One record of 10 bytes: three zeros, a key with version 0 and an empty id, a null value, and no header.
    assert_eq!(log[57..], [0, 0, 0, 1, 20, 0, 0, 0, 8, 0, 0, 0, 0, 1, 0]);
}

#[test]
fn an_index_with_entries_for_lost_records_is_rebuilt_before_a_clean_start() {
    for kind in ["index", "timeindex"] {
        let tree = after(LOSSES[2]);
        tree.write("d1/.kafka_cleanshutdown", "");
        tree.write("d1/recovery-point-offset-checkpoint", "0\n1\nt 0 1000\n");
        if kind == "timeindex" {
            tree.edit(&tree.t0(0, "index"), Vec::clear);
        }
        let has_old_index = || krescue(&tree, &["preflight"]).out.contains("this index has later entries");
        assert!(has_old_index(), "{kind}");
        krescue(&tree, &[&["verify", "--fix"][..], &APPLY[..]].concat());
        assert_eq!(fs::metadata(tree.t0(0, kind)).unwrap().len(), 0, "{kind}");
        assert!(!has_old_index(), "{kind}");
    }
}

#[test]
fn the_batches_of_failed_writes_get_a_step_that_allows_the_start() {
    // With such an index, Kafka appends each write at the same offset before it fails.
    let tree = after(|tree| {
        let failed_write = |number| {
            let mut spec = BatchSpec::new(1000);
            spec.timestamp += number;
            spec.encode()
        };
        tree.edit(&tree.t0(0, "log"), |bytes| bytes.extend((1..=3).flat_map(failed_write)));
    });
    let check = || krescue(&tree, &["preflight"]).summary();
    krescue(&tree, &[&["recover", "--hand-over", "clean"][..], &APPLY[..]].concat());
    let blocked = check();
    assert_eq!(blocked["verdict"], "do_not_start");
    assert!(blocked["next_text"].as_str().unwrap().contains("salvage with --drop-ambiguous"), "{blocked}");
    salvage(&tree, &["--drop-ambiguous", "--no-other-copy"]);
    assert_eq!(read(&tree, 0).len(), SEGMENT + BATCH);
    assert_ne!(check()["verdict"], "do_not_start");
}
