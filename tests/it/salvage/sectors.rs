//! Disks that fail to read some bytes, or return wrong ones.

use std::fs;

use krescue::engine::{JobOutcome, PlanStore, StoredPlan, plan_undo};
use krescue::terms::Offset;
use krescue::testing::disk::{DiskAction, RealStorage};
use krescue::testing::engine::plan_here;
use test_support::apply::{apply, contents};
use test_support::faults::{Fault, FaultyStorage};
use test_support::fixture::{BATCH, Tree, segment};
use test_support::preload::FAILING_LIBC;
use test_support::program::{program, run_output};
use test_support::test_host::preload;

use super::{NOW, read, spec};

/// Returns storage in which reads of the second segment have this fault.
fn faulty(tree: &Tree, fault: Fault) -> FaultyStorage {
    let log = tree.t0(1000, "log");
    FaultyStorage::new(
        move |call| {
            if call.action == DiskAction::Read && call.path == log { fault } else { Fault::None }
        },
    )
}

fn plan(tree: &Tree, storage: &FaultyStorage, has_donor: bool) -> StoredPlan {
    let mut spec = spec(&tree.path("d1"), &tree.path("quarantine"), true);
    spec.salvage.from = has_donor.then(|| tree.path("d2/t-0"));
    PlanStore::new(&tree.path("state")).save(plan_here(storage, &spec).unwrap()).unwrap()
}

#[test]
fn a_bad_sector_is_dropped_and_the_undo_puts_the_original_file_back() {
    let tree = Tree::t4();
    let storage = faulty(&tree, Fault::BadPage(8192));
    let plan = plan(&tree, &storage, false);
    let salvage = plan.plan.log_dirs[0].partitions[0].verdict.salvage().unwrap();
    assert_eq!(salvage.lost_offsets(), [[Offset(1070), Offset(1109)]]);
    assert_eq!(apply(&storage, &tree.path("state"), &plan), JobOutcome::Done);
    let old = segment(1000);
    let new = read(&tree, 1000);
    assert!(new[..7 * BATCH] == old[..7 * BATCH] && new[7 * BATCH + 61..] == old[11 * BATCH..]);

    let undo = plan_undo(&tree.path("state"), &plan.hash, NOW).unwrap();
    let undo = PlanStore::new(&tree.path("state")).save(undo).unwrap();
    assert_eq!(apply(&RealStorage, &tree.path("state"), &undo), JobOutcome::Done);
    assert!(read(&tree, 1000) == old);
}

#[test]
fn the_next_step_for_a_bad_sector_is_a_salvage_that_works() {
    let home = tempfile::tempdir().unwrap();
    let broker = krescue::demo::write_crashed(home.path()).unwrap();
    let segment = home.path().join("data2/orders-0/00000000000000000198.log");

    let run = |words: &[&str]| {
        let mut command = program(home.path());
        preload(&mut command, FAILING_LIBC)
            .env("FAIL_BELOW", segment.canonicalize().unwrap())
            .env("FAIL_POSITION", "8192");
        run_output(command.args(words).arg("--json").output().unwrap())
    };
    let config = broker.config.to_str().unwrap();
    let checked = run(&["--config", config, "--kafka-version", "4.4.0", "preflight"]).summary();
    assert_eq!(checked["next_code"], "unreadable");
    let next = checked["next_command"].as_array().unwrap();
    let next: Vec<_> = next.iter().map(|word| word.as_str().unwrap()).collect();
    let applied = run(&[&next, &["--apply", "--yes-to-all"][..]].concat());
    let partitions = applied.kind("partition");
    let salvaged = partitions.iter().find(|partition| partition["verdict"] == "salvage");
    assert_eq!(salvaged.unwrap()["applied"], true);
    let range = &applied.kind("range")[0];
    assert!(range["partition"] == "orders-0" && range["repair"] == "drop");
}

#[test]
fn a_bad_sector_is_copied_from_a_donor() {
    let tree = Tree::t4();
    tree.add_partition("d2", "t-0", 4);
    let storage = faulty(&tree, Fault::BadPage(8192));
    let plan = plan(&tree, &storage, true);
    fs::remove_dir_all(tree.path("d2")).unwrap();
    assert_eq!(apply(&storage, &tree.path("state"), &plan), JobOutcome::Done);
    assert!(read(&tree, 1000) == segment(1000));
}

#[test]
fn an_unreadable_end_above_the_high_watermark_is_not_taken_for_torn() {
    for has_donor in [false, true] {
        let tree = Tree::t4();
        tree.add_partition("d2", "t-0", 4);
        tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 3500\n");
        let log = tree.t0(3000, "log");
        let storage = FaultyStorage::new(move |call| match call.action {
            DiskAction::Read if call.path == log => Fault::BadPage(114_688),
            _ => Fault::None,
        });
        let plan = plan(&tree, &storage, has_donor);
        let log = &plan.plan.log_dirs[0].partitions[0];
        let lost = Vec::from_iter((!has_donor).then_some([Offset(3990); 2]));
        assert_eq!(log.verdict.salvage().unwrap().lost_offsets(), lost);
        let outcome = apply(&storage, &tree.path("state"), &plan);
        assert_eq!(outcome, JobOutcome::Done);
        assert_eq!(read(&tree, 3000) == segment(3000), has_donor);
    }
}

#[test]
fn a_sector_that_can_be_read_again_is_not_dropped() {
    let tree = Tree::t4();
    let before = contents(&tree.path("d1"));
    let plan = plan(&tree, &faulty(&tree, Fault::BadPage(8192)), false);
    let outcome = apply(&RealStorage, &tree.path("state"), &plan);
    assert!(matches!(outcome, JobOutcome::Refused { .. }), "{outcome:?}");
    assert!(contents(&tree.path("d1")) == before);
}

#[test]
fn damage_that_only_one_read_saw_is_not_repaired() {
    let tree = Tree::t4();
    let before = contents(&tree.path("d1"));
    let plan = plan(&tree, &faulty(&tree, Fault::Lies(9000)), false);
    let outcome = apply(&RealStorage, &tree.path("state"), &plan);
    assert!(matches!(&outcome, JobOutcome::Refused { cause } if cause.contains("reads differently")), "{outcome:?}");
    assert!(contents(&tree.path("d1")) == before);
}
