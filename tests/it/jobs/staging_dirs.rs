//! The small new files of many logs are staged in one log's dir. Each must end up as if it had been written in its own
//! dir.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt as _;
use std::sync::{Arc, Mutex};

use krescue::engine::{JobOutcome, PlanSpec, StoredPlan};
use krescue::terms::{KafkaVersion, Timestamp};
use krescue::testing::disk::{DiskAction, RealStorage};
use test_support::apply::{apply, contents, stored};
use test_support::faults::{Fault, FaultyStorage};
use test_support::fixture::{BATCH, Tree, file_name, indexes};
use test_support::namespace::{inside, mount};
use test_support::storage::StoppingStorage;
use test_support::sweep;

const LOGS: [&str; 3] = ["a-0", "b-0", "c-0"];

/// Returns logs whose missing files have the same names but different contents.
pub(crate) fn three_logs() -> Tree {
    let tree = Tree::t4();
    std::fs::remove_dir_all(tree.path("d1/t-0")).unwrap();
    for (name, batches) in LOGS.into_iter().zip([5, 9, 13]) {
        tree.add_partition("d1", name, 1);
        let file = |suffix| tree.path("d1").join(name).join(file_name(0, suffix));
        tree.edit(&file("log"), |bytes| bytes.truncate(batches * BATCH));
        std::fs::remove_file(file("index")).unwrap();
    }
    tree
}

fn plan(tree: &Tree) -> StoredPlan {
    let now = Timestamp(1_700_000_100_000);
    let spec = PlanSpec::new(vec![tree.path("d1")], KafkaVersion::NEWEST_KNOWN, now);
    stored(&tree.path("state"), spec)
}

fn assert_at_home(tree: &Tree) {
    for (name, entries) in LOGS.into_iter().zip(1..) {
        let index = tree.path("d1").join(name).join(file_name(0, "index"));
        assert_eq!(std::fs::read(index).unwrap(), indexes(0).0[..8 * entries]);
    }
    for path in contents(&tree.path("d1")).keys() {
        assert_ne!(path.extension(), Some("tmp".as_ref()), "{}", path.display());
    }
}

/// Recovers the logs and returns those in whose dirs files were written.
fn written_in(tree: &Tree) -> Vec<&'static str> {
    let dirs = Arc::new(Mutex::new(BTreeSet::new()));
    let seen = Arc::clone(&dirs);
    let storage = FaultyStorage::new(move |call| {
        if call.action == DiskAction::Write {
            let dir = call.path.parent().unwrap();
            seen.lock().unwrap().extend(LOGS.into_iter().find(|log| dir.ends_with(log)));
        }
        Fault::None
    });
    assert_eq!(apply(&storage, &tree.path("state"), &plan(tree)), JobOutcome::Done);
    assert_at_home(tree);
    dirs.lock().unwrap().iter().copied().collect()
}

#[test]
fn logs_share_one_staging_dir() {
    assert_eq!(written_in(&three_logs()), ["c-0"]);
}

#[test]
fn a_dir_with_other_permissions_or_attributes_stages_its_own_files() {
    let tree = three_logs();
    let mode = std::fs::Permissions::from_mode(0o2770);
    std::fs::set_permissions(tree.path("d1/a-0"), mode).unwrap();
    let flags = rustix::fs::XattrFlags::empty();
    for (dir, value) in [("d1/a-0", [1; 300]), ("d1/b-0", [2; 300]), ("d1/c-0", [1; 300])] {
        rustix::fs::setxattr(tree.path(dir), "user.tenant", &value, flags).unwrap();
    }
    assert_eq!(written_in(&tree), LOGS);
}

#[test]
fn across_a_bind_mount_the_file_is_written_again() {
    if !inside() {
        return;
    }
    let tree = three_logs();
    let dir = tree.path("d1/a-0");
    mount(&["--bind", dir.to_str().unwrap()], &dir);
    assert_eq!(written_in(&tree), ["a-0", "c-0"]);
}

#[test]
fn staged_files_left_by_a_kill_are_removed_by_the_same_plan_or_a_new_one() {
    let tree = three_logs();
    let whole = StoppingStorage::never();
    assert_eq!(apply(&whole, &tree.path("state"), &plan(&tree)), JobOutcome::Done);
    for changes in sweep::slice(0..whole.changes(), 6) {
        for anew in [false, true] {
            let tree = three_logs();
            let state = tree.path("state");
            let first = plan(&tree);
            assert_ne!(apply(&StoppingStorage::after(changes), &state, &first), JobOutcome::Done);
            let second = if anew { plan(&tree) } else { first };
            assert_eq!(apply(&RealStorage, &state, &second), JobOutcome::Done, "{changes}");
            assert_at_home(&tree);
        }
    }
}

/// The kernel reports a lost write only once, so no sync error may be dropped, including that of a background sync.
#[test]
fn many_logs_use_several_staging_dirs_and_an_early_sync_error_is_reported() {
    let tree = three_logs();
    let batches = std::fs::read(tree.path("d1/a-0").join(file_name(0, "log"))).unwrap();
    for number in 0..300 {
        let dir = tree.path(&format!("d1/many-{number}"));
        std::fs::create_dir(&dir).unwrap();
        std::fs::write(dir.join(file_name(0, "log")), &batches).unwrap();
    }
    let state = tree.path("state");
    let plan = plan(&tree);
    let before = contents(&tree.path("d1"));
    let mut lost = Some(Fault::Fails(nix::libc::EIO));
    let storage =
        FaultyStorage::new(move |call| lost.take_if(|_| call.action == DiskAction::Sync).unwrap_or(Fault::None));
    let outcome = apply(&storage, &state, &plan);
    assert!(matches!(outcome, JobOutcome::Failed { .. }), "{outcome:?}");
    assert!(contents(&tree.path("d1")) == before);
    assert_eq!(apply(&storage, &state, &plan), JobOutcome::Done);
    assert_at_home(&tree);
}
