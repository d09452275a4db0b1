//! What jobs and old plans take on the volume of the state dir.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use krescue::engine::PlanStore;
use test_support::apply::{contents, copy_tree};
use test_support::fixture::{BATCH, Tree, file_name};
use test_support::namespace::{inside, mount_tmpfs};
use test_support::program::{RunOutput, plan_of, run};
use test_support::volumes::remount_tmpfs;

const INDEX_BYTES: u64 = 10 << 20;
const RECOVER: &str = "recover --like-kafka";

fn krescue(tree: &Tree, line: &str) -> RunOutput {
    let line = format!("--log-dirs d1 --kafka-version 4.4.0 --state-dir volume {line} --json");
    run(&tree.path("."), &line.split(' ').collect::<Vec<_>>())
}

fn applied(tree: &Tree, line: &str) -> String {
    plan_of(&krescue(tree, &format!("{line} --apply --yes-to-all")).exits(0))
}

fn allocated(path: &Path) -> u64 {
    match fs::read_dir(path) {
        Ok(entries) => entries.map(|entry| allocated(&entry.unwrap().path())).sum(),
        Err(_) => fs::metadata(path).unwrap().blocks() * 512,
    }
}

/// Returns partitions that end in a torn batch, whose entry is still in the preallocated indexes.
fn torn(partitions: u32) -> Tree {
    let tree = Tree::t4_unflushed();
    for number in 1..=partitions {
        tree.add_partition("d1", &format!("t-{number}"), 1);
        let log_bytes = 96 * BATCH as u64 + 100;
        for (suffix, len) in [("log", log_bytes), ("index", INDEX_BYTES), ("timeindex", INDEX_BYTES - 4)] {
            let path = tree.path(&format!("d1/t-{number}/{}", file_name(0, suffix)));
            File::options().write(true).open(path).unwrap().set_len(len).unwrap();
        }
    }
    tree
}

#[test]
fn a_backup_and_its_undo_keep_holes() {
    if !inside() {
        return;
    }
    let tree = torn(2);
    let preallocated = tree.path(&format!("d1/t-2/{}", file_name(0, "log")));
    File::options().write(true).open(preallocated).unwrap().set_len(8 << 20).unwrap();
    mount_tmpfs(&tree.path("volume"), "size=2m");
    let before = contents(&tree.path("d1"));
    let size = allocated(&tree.path("d1"));
    let hash = applied(&tree, RECOVER);
    assert!(allocated(&tree.path("volume/quarantine")) < 100 << 10);
    applied(&tree, &format!("undo {hash}"));
    assert!(contents(&tree.path("d1")) == before);
    assert!(allocated(&tree.path("d1")) < size + (100 << 10));
}

#[test]
#[ignore = "slow"]
fn a_job_finishes_in_the_least_space_that_the_gate_accepts() {
    if !inside() {
        return;
    }
    let tree = torn(300);
    let volume = tree.path("volume");
    mount_tmpfs(&volume, "size=8m");
    let hash = plan_of(&krescue(&tree, &format!("{RECOVER} --quarantine kept")));
    let used = allocated(&volume);
    let apply = format!("recover --apply --yes {hash}");
    let least = (5..24).map(|quarters| quarters << 18).find(|free| {
        remount_tmpfs(&volume, &format!("size={}", used + free));
        let ran = krescue(&tree, &apply);
        let is_refused = ran.exit == 4 && !volume.join("jobs").exists();
        assert!(is_refused || ran.exit == 0, "{}", ran.summary());
        !is_refused
    });
    let least = least.unwrap();
    let written = allocated(&volume) - used;
    assert!(least > 5 << 18 && (written + 1..2 * written).contains(&least), "{least} for {written}");
}

/// Adds `count` newer copies of a folder in `dir`.
fn repeat(dir: &Path, name: &str, count: u32) {
    for number in 0..count {
        let copy = dir.join(format!("{number:064}"));
        copy_tree(&dir.join(name), &copy);
        File::open(copy)
            .unwrap()
            .set_modified(fs::metadata(dir).unwrap().modified().unwrap() + std::time::Duration::from_nanos(1))
            .unwrap();
    }
}

fn job_of(tree: &Tree, hash: &str) -> Option<String> {
    let jobs = fs::read_dir(tree.path("volume/jobs")).unwrap();
    let mut names = jobs.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    names.find(|name| name.ends_with(&hash[..8]))
}

#[test]
#[ignore = "slow"]
fn old_plans_and_jobs_are_pruned_unless_something_needs_them() {
    let tree = torn(6);
    let recover = |number: u32, more: &str| format!("{RECOVER} --hand-over none --partition t-{number}{more}");
    let [finished, killed] = [1, 2].map(|number| applied(&tree, &recover(number, " --quarantine none")));
    let [undoable, purged] = [3, 4].map(|number| applied(&tree, &recover(number, "")));
    let last = applied(&tree, &recover(5, " --quarantine none"));
    let [unused, open] = ["", " --quarantine none"].map(|more| plan_of(&krescue(&tree, &recover(6, more))));
    krescue(&tree, &format!("quarantine purge --plan {purged} --yes-to-all")).exits(0);
    let journal = |hash: &str| tree.path(&format!("volume/journals/{hash}.jsonl"));
    tree.edit(&journal(&killed), |bytes| bytes.truncate(bytes.len() - 3));
    let plans = tree.path("volume/plans");
    let jobs = tree.path("volume/jobs");
    fs::remove_file(jobs.join(job_of(&tree, &killed).unwrap()).join("outcome")).unwrap();
    let _open = PlanStore::new(&tree.path("volume")).find(&open).unwrap();
    repeat(&plans, &unused, 110);
    repeat(&jobs, &job_of(&tree, &last).unwrap(), 110);
    let audit = krescue(&tree, "audit").kind("audit");

    krescue(&tree, &format!("--read-only {RECOVER}"));
    assert!(plans.join(&unused).exists());
    krescue(&tree, RECOVER);
    for hash in [&finished, &purged, &unused] {
        assert!(!plans.join(hash).exists() && !journal(hash).exists());
        assert_eq!(job_of(&tree, hash), None);
    }
    assert!(plans.join(&open).exists() && plans.join(&last).exists() && job_of(&tree, &killed).is_some());
    assert_eq!([&plans, &jobs].map(|dir| fs::read_dir(dir).unwrap().count()), [105, 102]);
    assert_eq!(krescue(&tree, "audit").kind("audit"), audit);
    krescue(&tree, &format!("recover --apply --yes {killed}")).exits(0);
    applied(&tree, &format!("undo {undoable}"));
}

#[test]
fn fewer_large_plans_are_kept() {
    let tree = torn(1);
    for number in 0..12 {
        let folder = tree.path(&format!("volume/plans/{number:064}"));
        fs::create_dir_all(&folder).unwrap();
        File::create(folder.join("contents")).unwrap().set_len(100 << 20).unwrap();
    }
    krescue(&tree, RECOVER);
    assert_eq!(fs::read_dir(tree.path("volume/plans")).unwrap().count(), 9);
}
