//! An interrupted repair or undo leaves the old state, the new state, or the guard file, on which Kafka exits.

use std::path::Path;

use krescue::engine::{JobOutcome, PlanStore, StoredPlan, plan_undo};
use krescue::terms::Timestamp;
use krescue::testing::disk::Storage;
use test_support::apply::apply;
use test_support::metadata_damage::damage;
use test_support::power_cut::RecordingStorage;
use test_support::program::plan_of;
use test_support::storage::StoppingStorage;
use test_support::sweep;

use super::node::{Files, Node};

const GUARD: &str = "data1/__cluster_metadata-0/krescue-is-repairing.cleaned";
const NO_RECORDS: &str = "only snapshot truncated, no record after it";

/// Returns a node with this damage and a stray, and the plan of `metadata COMMAND`.
fn planned(name: &str, command: &str) -> (Node, StoredPlan) {
    let node = Node::small();
    damage(name)(node.log.trimmed());
    node.make_stray("data2/orders-1");
    let shown = node.metadata(&[command, "--allow-missing"]).exits(3);
    let plan = PlanStore::new(&node.state()).find(&plan_of(&shown));
    (node, plan.unwrap())
}

fn undo_of(node: &Node, plan: &StoredPlan) -> StoredPlan {
    let made = plan_undo(&node.state(), &plan.hash, Timestamp(1_796_033_700_000));
    PlanStore::new(&node.state()).save(made.unwrap()).unwrap()
}

#[track_caller]
fn finish(storage: &dyn Storage, node: &Node, plan: &StoredPlan) {
    assert_eq!(apply(storage, &node.state(), plan), JobOutcome::Done);
}

/// Returns the files of the log dirs that Kafka reads. It ignores the temporary files of krescue.
fn visible(mut files: Files) -> Files {
    files.retain(|path, _| {
        let name = path.to_str().unwrap();
        name.starts_with("data") && !name.ends_with(".krescue.tmp") && !path.ends_with(".lock")
    });
    files
}

/// Cuts the power after each change of a plan. A kill is the cut that loses nothing.
fn cut_everywhere(node: &Node, plan: &StoredPlan) {
    let storage = RecordingStorage::new(node.root());
    finish(&storage, node, plan);
    let recording = storage.into_recording();
    let ends = [recording.before(), recording.end()].map(visible);
    assert!(ends.iter().all(|files| !files.contains_key(Path::new(GUARD))));
    let mut guarded = 0;
    recording.cuts(1, |what, files| {
        let files = visible(files);
        if files.contains_key(Path::new(GUARD)) {
            guarded += 1;
        } else {
            assert!(ends.contains(&files), "{what}: {:#?}", files.keys());
        }
    });
    assert!(guarded > 0);
}

#[test]
fn no_power_cut_leaves_a_half_changed_log_without_the_guard() {
    for (name, command) in [
        ("directory lost", "rebuild"),
        (NO_RECORDS, "rebuild"),
        ("flipped bit above", "repair"),
        ("quorum-state empty", "repair"),
    ] {
        let (node, plan) = planned(name, command);
        cut_everywhere(&node, &plan);
        cut_everywhere(&node, &undo_of(&node, &plan));
    }
}

#[test]
fn a_repair_that_is_killed_at_any_change_can_be_resumed_or_undone() {
    for resumes in [true, false] {
        for changes in sweep::slice(0.., 8) {
            let (node, plan) = planned(NO_RECORDS, "rebuild");
            let before = node.files();
            let storage = StoppingStorage::in_the_middle_after(changes);
            if apply(&storage, &node.state(), &plan) == JobOutcome::Done {
                break;
            }
            if resumes {
                finish(&StoppingStorage::never(), &node, &plan);
                assert!(!node.path(GUARD).exists() && node.path("data2/orders-1").exists());
                assert_eq!(node.log.snapshots().len(), 1);
            }
            if visible(node.files()) != before {
                finish(&StoppingStorage::never(), &node, &undo_of(&node, &plan));
                assert!(visible(node.files()) == before, "{resumes} {changes}");
            }
        }
    }
}

#[test]
fn an_undo_that_is_killed_at_any_change_can_be_finished() {
    for changes in sweep::slice(0.., 8) {
        let (node, plan) = planned(NO_RECORDS, "rebuild");
        let before = node.files();
        finish(&StoppingStorage::never(), &node, &plan);
        let storage = StoppingStorage::in_the_middle_after(changes);
        if apply(&storage, &node.state(), &undo_of(&node, &plan)) == JobOutcome::Done {
            break;
        }
        if visible(node.files()) != before {
            finish(&StoppingStorage::never(), &node, &undo_of(&node, &plan));
        }
        assert!(visible(node.files()) == before, "{changes}");
    }
}

#[test]
fn an_unfinished_repair_is_reported_and_blocks_another() {
    let (node, plan) = planned(NO_RECORDS, "rebuild");
    for changes in 0.. {
        let outcome = apply(&StoppingStorage::after(changes), &node.state(), &plan);
        assert_ne!(outcome, JobOutcome::Done);
        if node.path(GUARD).exists() {
            break;
        }
    }
    assert_eq!(node.check()["startup"], "exits");
    let preflight = node.run(&["preflight"]).exits(3);
    assert_eq!(preflight.summary()["verdict"], "do_not_start");
    node.refuses(&["rebuild", "--allow-missing"], "precondition");
}
