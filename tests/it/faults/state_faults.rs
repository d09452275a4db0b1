//! The state dir, which holds plans, journals and the audit log, fills up or cannot be written.
//!
//! The error must name the file, nothing may be lost, a rerun must reach the planned result, and an undo must restore
//! everything.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use krescue::engine::{JobOutcome, PlanSpec, PlanStore, StoredPlan, plan_undo};
use krescue::plan::{HandOver, OnLoss};
use krescue::terms::{KafkaVersion, Timestamp};
use test_support::apply::{apply, contents, copy_tree, stored};
use test_support::faults::{Fault, FaultyStorage};
use test_support::fixture::{SEGMENT, Tree};
use test_support::namespace::{inside, mount_tmpfs};
use test_support::preload::FAILING_LIBC;
use test_support::program::{RunOutput, program, run, run_output};
use test_support::sweep;
use test_support::test_host::preload;
use test_support::volumes::{fast_tempdir, remount_tmpfs};

const NOW: Timestamp = Timestamp(1_700_000_100_000);

/// Enough logs to make the journal and the audit log longer than a page.
const LOGS: u32 = 4;
/// A fault is injected at every `STRIDE`-th call of an operation.
const STRIDE: usize = 6;

type Files = BTreeMap<PathBuf, Vec<u8>>;

/// Returns logs with a torn tail and a missing index, enough for a journal of several pages.
fn torn() -> Tree {
    let tree = Tree::t4_unflushed();
    for number in 1..LOGS {
        tree.add_partition("d1", &format!("t-{number}"), 2);
    }
    for number in 0..LOGS {
        let log = |base: i64, suffix: &str| {
            let name = format!("d1/t-{number}/{base:020}.{suffix}");
            tree.path(&name)
        };
        tree.edit(&log(1000, "log"), |bytes| bytes.truncate(SEGMENT - 100));
        std::fs::remove_file(log(0, "index")).unwrap();
    }
    for suffix in ["log", "index", "timeindex"] {
        for base in [2000, 3000] {
            std::fs::remove_file(tree.t0(base, suffix)).unwrap();
        }
    }
    tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 1990\n");
    tree
}

/// A working copy of a tree, with its state dir on a separate volume.
struct Work {
    tmp: tempfile::TempDir,
    volume: PathBuf,
}

impl Work {
    fn of(tree: &Tree, volume: &Path) -> Self {
        let tmp = fast_tempdir();
        copy_tree(&tree.path("d1"), &tmp.path().join("d1"));
        for entry in std::fs::read_dir(volume).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                std::fs::remove_dir_all(path).unwrap();
            } else {
                std::fs::remove_file(path).unwrap();
            }
        }
        Self { tmp, volume: volume.to_owned() }
    }

    fn state(&self) -> PathBuf {
        self.volume.join("state")
    }

    fn files(&self) -> Files {
        contents(&self.tmp.path().join("d1"))
    }

    fn plan(&self) -> StoredPlan {
        let log_dirs = vec![self.tmp.path().join("d1")];
        let mut spec = PlanSpec::new(log_dirs, KafkaVersion::NEWEST_KNOWN, NOW);
        spec.hand_over = HandOver::Clean;
        spec.decisions.others = OnLoss::LikeKafka;
        spec.quarantine = Some(self.tmp.path().join("quarantine"));
        stored(&self.state(), spec)
    }

    fn undo(&self, plan: &StoredPlan) -> StoredPlan {
        let made = plan_undo(&self.state(), &plan.hash, Timestamp(NOW.0 + 1000)).unwrap();
        PlanStore::new(&self.state()).save(made).unwrap()
    }

    fn apply(&self, plan: &StoredPlan) -> JobOutcome {
        apply(&honest(), &self.state(), plan)
    }

    /// Applies a plan on a volume that fills up before call `at`.
    fn apply_full_at(&self, plan: &StoredPlan, at: usize) -> JobOutcome {
        let volume = self.volume.clone();
        let storage = FaultyStorage::new(move |call| {
            if call.number == at {
                fill(&volume);
            }
            Fault::None
        });
        apply(&storage, &self.state(), plan)
    }

    fn make_room(&self) {
        let _ = std::fs::remove_file(self.volume.join("filler"));
    }
}

fn honest() -> FaultyStorage {
    FaultyStorage::new(|_| Fault::None)
}

fn fill(volume: &Path) {
    let mut file = std::fs::File::create(volume.join("filler")).unwrap();
    while file.write_all(&[1; 4096]).is_ok() {}
}

/// Frees `pages` pages of a full volume.
fn leave(volume: &Path, pages: u64) {
    let path = volume.join("filler");
    let filler = std::fs::File::options().write(true).open(path).unwrap();
    let len = filler.metadata().unwrap().len();
    filler.set_len(len - pages * 4096).unwrap();
}

/// Checks the files and the error after the state dir's volume has filled up.
fn check((before, end): (&Files, &Files), work: &Work, outcome: &JobOutcome, what: &str) -> bool {
    let left = work.files();
    for (path, bytes) in &left {
        let is_half = path.to_string_lossy().ends_with(".krescue.tmp");
        let known = [before.get(path), end.get(path)].contains(&Some(bytes));
        assert!(is_half || known, "{what}: {}", path.display());
    }
    let marker = Path::new(".kafka_cleanshutdown");
    let cause = match outcome {
        JobOutcome::Done => {
            assert!(left == *end, "{what}");
            return false;
        }
        JobOutcome::Failed { cause } | JobOutcome::Refused { cause } => cause,
        other => panic!("{what}: {other:?}"),
    };
    if let JobOutcome::Refused { .. } = outcome {
        assert!(left == *before, "{what}: refused after a change");
        if cause.contains("--state-dir") {
            return true;
        }
    }
    assert!(cause.contains("No space left on device"), "{what}");
    assert!(cause.contains("/state/"), "{what}: the file is not named");
    // The marker is the last change of the hand-over.
    let is_marked = left.contains_key(marker) && !before.contains_key(marker);
    assert!(!is_marked || left == *end, "{what}");
    true
}

#[test]
fn a_state_dir_that_fills_up_at_any_call_loses_nothing() {
    if !inside() {
        return;
    }
    let tree = torn();
    let volume = tree.path("volume");
    mount_tmpfs(&volume, "size=2m");
    let work = Work::of(&tree, &volume);
    let before = work.files();
    let plan = work.plan();
    let storage = honest();
    assert_eq!(apply(&storage, &work.state(), &plan), JobOutcome::Done);
    let calls = storage.calls();
    let end = work.files();
    let undo = work.undo(&plan);
    let storage = honest();
    assert_eq!(apply(&storage, &work.state(), &undo), JobOutcome::Done);
    let undo_calls = storage.calls();
    assert!(work.files() == before && end != before);
    let mut told = 0;
    for at in sweep::slice((0..calls).step_by(STRIDE), 6) {
        let work = Work::of(&tree, &volume);
        let plan = work.plan();
        let outcome = work.apply_full_at(&plan, at);
        let what = format!("full at {at} of {calls}: {outcome:?}");
        told += usize::from(check((&before, &end), &work, &outcome, &what));
        work.make_room();
        if outcome != JobOutcome::Done {
            assert_eq!(work.apply(&plan), JobOutcome::Done, "{what}, again");
        }
        assert!(work.files() == end, "{what}: another end");
        let undo = work.undo(&plan);
        assert_eq!(work.apply(&undo), JobOutcome::Done, "{what}, undone");
        assert!(work.files() == before, "{what}: undone to something else");
    }
    for at in sweep::slice((0..undo_calls).step_by(STRIDE), 6) {
        let work = Work::of(&tree, &volume);
        let plan = work.plan();
        assert_eq!(work.apply(&plan), JobOutcome::Done);
        let undo = work.undo(&plan);
        let outcome = work.apply_full_at(&undo, at);
        let what = format!("undo, full at {at} of {undo_calls}: {outcome:?}");
        if outcome != JobOutcome::Done {
            told += 1;
            work.make_room();
            assert_eq!(work.apply(&undo), JobOutcome::Done, "{what}, again");
        }
        assert!(work.files() == before, "{what}: another end");
    }
    println!("{told} faults are told of, in {calls} and {undo_calls} calls");
    sweep::assert_enough(told > sweep::share(10, 6), format_args!("{told}"));
}

#[test]
#[ignore = "slow"]
fn a_state_dir_with_any_amount_of_free_space_loses_nothing() {
    if !inside() {
        return;
    }
    let tree = torn();
    let volume = tree.path("volume");
    mount_tmpfs(&volume, "size=2m");
    let work = Work::of(&tree, &volume);
    let before = work.files();
    let plan = work.plan();
    assert_eq!(work.apply(&plan), JobOutcome::Done);
    let end = work.files();
    let mut told = 0;
    for pages in 0..32 {
        let work = Work::of(&tree, &volume);
        let plan = work.plan();
        fill(&volume);
        leave(&volume, pages);
        let outcome = work.apply(&plan);
        let what = format!("{pages} pages: {outcome:?}");
        assert!(!matches!(outcome, JobOutcome::Failed { .. }), "{what}");
        told += u64::from(check((&before, &end), &work, &outcome, &what));
        work.make_room();
        if outcome != JobOutcome::Done {
            assert_eq!(work.apply(&plan), JobOutcome::Done, "{what}, again");
        }
        assert!(work.files() == end, "{what}: another end");
        let undo = work.undo(&plan);
        assert_eq!(work.apply(&undo), JobOutcome::Done, "{what}, undone");
        assert!(work.files() == before, "{what}: undone to something else");
    }
    assert!((3..32).contains(&told), "{told}");
}

fn recover(tree: &Tree, more: &[&str]) -> RunOutput {
    let words = ["--log-dirs", "d1", "--kafka-version", "4.4.0"];
    let words = [&words[..], &["--state-dir", "volume/state", "recover"]].concat();
    run(&tree.path("."), &[&words, more].concat())
}

/// Checks that nothing changed, and that the error names the obstacle.
#[track_caller]
fn refused(tree: &Tree, before: &Files, ran: &RunOutput, name: &str) {
    assert!([1, 4].contains(&ran.exit), "{name}: {ran:?}");
    assert!(ran.err.contains(name), "{name} is not named: {}", ran.err);
    assert!(contents(&tree.path("d1")) == *before, "{name}");
}

#[test]
fn an_unwritable_path_in_the_state_dir_is_named_and_nothing_is_changed() {
    let apply = ["--apply", "--yes-to-all"];
    // A file in place of a directory, and a directory in place of a file.
    for (name, in_place) in [("plans", "file"), ("journals", "file"), ("jobs", "file"), ("audit.jsonl", "dir")] {
        let tree = torn();
        let before = contents(&tree.path("d1"));
        let path = tree.path("volume/state").join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        match in_place {
            "file" => std::fs::write(&path, "").unwrap(),
            _ => std::fs::create_dir(&path).unwrap(),
        }
        refused(&tree, &before, &recover(&tree, &apply), name);
        let _ = std::fs::remove_file(&path);
        let _ = std::fs::remove_dir(&path);
        recover(&tree, &apply).exits(0);
    }
}

/// Every write to the audit log fails, which shows only at the first entry. A rerun continues from that step.
#[test]
fn an_unwritable_audit_log_is_named_and_a_rerun_continues() {
    let tree = torn();
    let before = contents(&tree.path("d1"));
    let shown = recover(&tree, &["--json"]).exits(3);
    let hash = shown.summary()["plan"].as_str().unwrap().to_owned();
    let audit = tree.path("volume/state/audit.jsonl");
    symlink("/dev/full", &audit).unwrap();
    let apply = ["--apply", "--yes", &hash];
    let ran = recover(&tree, &apply).exits(1);
    assert!(ran.err.contains("audit.jsonl"), "{}", ran.err);
    std::fs::remove_file(audit).unwrap();
    recover(&tree, &apply).exits(0);
    let ended = contents(&tree.path("d1"));
    assert!(ended != before);
    let words = ["--log-dirs", "d1", "--state-dir", "volume/state", "undo", &hash];
    let words = [&words[..], &["--apply", "--yes-to-all"]].concat();
    run(&tree.path("."), &words).exits(0);
    assert!(contents(&tree.path("d1")) == before);
}

#[test]
fn a_state_dir_on_a_read_only_mount_is_refused_before_any_change() {
    if !inside() {
        return;
    }
    let tree = torn();
    mount_tmpfs(&tree.path("volume"), "size=4m");
    let before = contents(&tree.path("d1"));
    let shown = recover(&tree, &["--json"]).exits(3);
    let hash = shown.summary()["plan"].as_str().unwrap().to_owned();
    remount_tmpfs(&tree.path("volume"), "ro");
    for more in [&["--apply", "--yes", &hash][..], &["--apply", "--yes-to-all"]] {
        let ran = recover(&tree, more).exits(4);
        refused(&tree, &before, &ran, "volume/state");
    }
    // An inspection needs no state dir.
    assert_eq!(recover(&tree, &["--json"]).exits(3).summary()["stored"], false);
    remount_tmpfs(&tree.path("volume"), "rw");
    recover(&tree, &["--apply", "--yes", &hash]).exits(0);
}

/// `each_fault` covers I/O errors in the quarantine. Here the quarantine path is not a directory.
#[test]
fn a_quarantine_that_is_no_dir_is_named_and_nothing_is_changed() {
    let tree = torn();
    let before = contents(&tree.path("d1"));
    tree.write("kept", "a file");
    let words = ["--quarantine", "kept", "--apply", "--yes-to-all"];
    refused(&tree, &before, &recover(&tree, &words), "kept");
    let calls = Arc::new(Mutex::new(0));
    let seen = Arc::clone(&calls);
    let quarantine = tree.path("volume/state/quarantine");
    let state = tree.path("volume/state");
    let mut spec = PlanSpec::new(vec![tree.path("d1")], KafkaVersion::NEWEST_KNOWN, NOW);
    spec.quarantine = Some(quarantine.clone());
    let plan = stored(&state, spec);
    let storage = FaultyStorage::new(move |call| {
        *seen.lock().unwrap() += usize::from(call.path.starts_with(&quarantine));
        Fault::None
    });
    assert_eq!(apply(&storage, &state, &plan), JobOutcome::Done);
    assert!(*calls.lock().unwrap() > 20, "the quarantine's calls are the storage's");
}

#[test]
fn any_state_dir_error_is_named_leaves_no_job_running_and_a_rerun_continues() {
    const WORDS: &str = "--log-dirs d1 --kafka-version 4.4.0 --now 1700000100000 --state-dir state \
                         recover --quarantine kept --apply --yes-to-all";
    let words: Vec<&str> = WORDS.split(' ').collect();
    let tree = Tree::t4_unflushed();
    tree.tear_tail(100);

    let mut end = None;
    let mut told = 0;
    // Calls count from 1: the first run is without a fault.
    for at in std::iter::once(0).chain(sweep::slice(1.., 4)) {
        let tmp = fast_tempdir();
        let home = &tmp.path().canonicalize().unwrap();
        copy_tree(&tree.path("d1"), &home.join("d1"));
        let counter = home.join("calls");
        std::fs::write(&counter, "").unwrap();
        let mut command = program(home);
        preload(&mut command, FAILING_LIBC)
            .env("FAIL_BELOW", home.join("state"))
            .env("FAIL_COUNTER", &counter)
            .env("FAIL_AT", at.to_string());
        let first = run_output(command.args(&words).output().unwrap());
        if first.exit != 0 {
            told += 1;
            let is_named = [1, 4].contains(&first.exit) && first.err.contains("state");
            assert!(is_named, "call {at}: {first:?}");
            // A job that kept running in the background would hold the lock.
            run(home, &words).exits(0);
        }
        let files = contents(&home.join("d1"));
        assert!(*end.get_or_insert_with(|| files.clone()) == files, "call {at}: {first:?}");
        if std::fs::metadata(counter).unwrap().len() < at {
            println!("{at} calls failed in turn; {told} of them ended the command");
            break;
        }
    }
    sweep::assert_enough(told > sweep::share(40, 4), format_args!("{told}"));
}
