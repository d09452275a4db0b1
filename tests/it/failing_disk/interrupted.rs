//! An evacuation that is killed at each of its changes, or that meets a hang.

use std::fs;

use krescue::engine::{JobOutcome, PlanStore, StoredPlan};
use test_support::apply::{apply, contents};
use test_support::fixture::{file_name, segment};
use test_support::rewind::Rewind;
use test_support::storage::StoppingStorage;
use test_support::sweep;

use super::{APPLY, FailingDisk, segment_path};

fn plan(disk: &FailingDisk, target: &str) -> Option<StoredPlan> {
    let ran = disk.run(&format!("evacuate d1 --to {target}"));
    let lines = ran.kind("partition");
    lines.iter().find(|line| line["verdict"] == "move")?;
    let store = PlanStore::new(&disk.tree.path("state"));
    Some(store.find(ran.summary()["plan"].as_str().unwrap()).unwrap())
}

/// Kills the copy to `target` at every change, and finishes it with the same plan or with a new one.
fn kill_at_every_change(disk: &FailingDisk, target: &str, plans_again: bool) {
    let tree = &disk.tree;
    let state = disk.tree.path("state");
    disk.break_sector(1000, 8192);
    let first = plan(disk, target).unwrap();
    let planned = Rewind::of(&tree.path("."), &["d2", "new", "state"]);
    let counting = StoppingStorage::never();
    let done = JobOutcome::DoneButLeft { left: 1 };
    assert_eq!(apply(&counting, &state, &first), done);
    let end = contents(&tree.path(target));
    let mut expected = segment(1000);
    expected[8192..12_288].fill(0);
    assert!(end[&std::path::Path::new("t-0").join(file_name(1000, "log"))] == expected);
    for changes in sweep::slice(0..counting.changes(), 25) {
        planned.restore();
        let killed = apply(&StoppingStorage::in_the_middle_after(changes), &state, &first);
        assert_ne!(killed, done, "after {changes} changes");
        // Kafka sees a partition whole and with its checkpoint entries, or not at all.
        for name in ["t-0", "u-0"].into_iter().filter(|name| tree.path(target).join(name).exists()) {
            let now = contents(&tree.path(target));
            let mut needed =
                end.iter().filter(|(path, _)| path.starts_with(name) || path.parent() == Some("".as_ref()));
            assert!(needed.all(|(path, bytes)| now.get(path) == Some(bytes)), "{name} after {changes} changes");
        }
        let new_plan = plans_again.then(|| plan(disk, target).unwrap());
        let second = new_plan.as_ref().unwrap_or(&first);
        assert_eq!(apply(&StoppingStorage::never(), &state, second), done, "after {changes} changes");
        let now = contents(&tree.path(target));
        assert!(now == end, "after {changes} changes: {:?}", now.keys());
    }
}

#[test]
fn the_same_plan_resumes_after_a_kill_at_any_change() {
    let Some(disk) = FailingDisk::mount() else {
        return;
    };
    kill_at_every_change(&disk, "d2", false);
}

#[test]
fn a_new_plan_resumes_after_a_kill_at_any_change() {
    let Some(disk) = FailingDisk::mount() else {
        return;
    };
    kill_at_every_change(&disk, "new", true);
}

#[test]
#[ignore = "slow"]
fn a_hang_stops_no_other_partition_and_a_rerun_reads_only_the_rest() {
    let Some(disk) = FailingDisk::mount() else {
        return;
    };
    let hung = format!("/u-0/{}", file_name(0, "log"));
    disk.set(&format!("hang read {hung}"));
    let ran = disk.run_until(&format!("evacuate d1 {APPLY}"), "summary");
    assert!(ran.err.contains(&format!("d1{hung}")), "{}", ran.err);
    ran.exits(1);
    assert!(contents(&disk.tree.path("disk/t-0")) == contents(&disk.tree.path("d2/t-0")));
    assert!(!disk.tree.path("d2/u-0").exists());
    disk.tree.write("reads", "");
    disk.run(&format!("evacuate d1 {APPLY}")).exits(0);
    assert!(contents(&disk.tree.path("disk/u-0")) == contents(&disk.tree.path("d2/u-0")));
    let reads = fs::read_to_string(disk.tree.path("reads")).unwrap();
    assert!(!reads.contains(segment_path(0).trim_start_matches('/')), "{reads}");
    // The plan searches the index, but only a copy reads its start.
    assert!(!reads.contains(&format!("u-0/{} 0\n", file_name(0, "index"))), "{reads}");
}
