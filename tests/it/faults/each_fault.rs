//! Injects every error at every storage call of every operation.
//!
//! The error must name the file, no partial file may have a final name, no marker may claim unfinished work, and a
//! rerun must reach the planned result.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use krescue::engine::{JobOutcome, PlanSpec, PlanStore, StoredPlan, plan_undo};
use krescue::plan::{HandOver, OnLoss};
use krescue::terms::{KafkaVersion, Offset, Timestamp, TopicPartition};
use krescue::testing::disk::{DiskAction, RealStorage};
use krescue::testing::engine::{CleanupSpec, TruncationSpec, make_cleanup};
use krescue::testing::plan::cleanup::{CleanupGoal, GroupCommits, StaleProof};
use krescue::testing::plan::{EvidenceSource, ReplicaEvidence, TruncationTarget};
use nix::libc::{EINTR, EIO, EMFILE, ENOSPC, EROFS};
use test_support::apply::{apply, contents, copy_tree, sole_replica_evidence, stored};
use test_support::faults::{Call, Fault, FaultyStorage};
use test_support::fixture::Tree;
use test_support::program::run;
use test_support::rewind::Rewind;
use test_support::sweep;
use test_support::volumes::fast_tempdir;

use super::storage::{flipped, honest, torn};

const ERRORS: [i32; 5] = [ENOSPC, EIO, EROFS, EMFILE, EINTR];
const NOW: Timestamp = Timestamp(1_700_000_100_000);
const MARKER: &str = ".kafka_cleanshutdown";

type Files = BTreeMap<PathBuf, Vec<u8>>;

/// A working copy of a tree, with its state dir and quarantine.
struct Work(tempfile::TempDir);

impl Work {
    fn copy_of(tree: &Tree) -> Self {
        let tmp = fast_tempdir();
        copy_tree(&tree.path("d1"), &tmp.path().join("d1"));
        Self(tmp)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn files(&self) -> Files {
        contents(&self.path("d1"))
    }

    fn spec(&self) -> PlanSpec {
        let mut spec = PlanSpec::new(vec![self.path("d1")], KafkaVersion::NEWEST_KNOWN, NOW);
        spec.hand_over = HandOver::Clean;
        spec.decisions.others = OnLoss::LikeKafka;
        spec.quarantine = Some(self.path("quarantine"));
        spec
    }

    fn apply(&self, plan: &StoredPlan, storage: &FaultyStorage) -> JobOutcome {
        apply(storage, &self.path("state"), plan)
    }
}

/// Injects each error at each call of an operation. `plan` creates and stores the plan for a copy of the tree.
fn each_call_meets_each_error(name: &str, tree: &Tree, plan: &dyn Fn(&Work) -> StoredPlan) {
    each_call_meets(&ERRORS, name, tree, plan);
}

fn each_call_meets(errors: &[i32], name: &str, tree: &Tree, plan: &dyn Fn(&Work) -> StoredPlan) {
    let work = Work::copy_of(tree);
    let made = plan(&work);
    let before = work.files();
    let planned = Rewind::of(work.0.path(), &["d1", "state", "quarantine"]);
    let calls = Arc::new(Mutex::new(Vec::new()));
    let log = Arc::clone(&calls);
    let storage = FaultyStorage::new(move |call: &Call| {
        log.lock().unwrap().push(call.clone());
        Fault::None
    });
    assert_eq!(work.apply(&made, &storage), JobOutcome::Done, "{name}");
    let end = work.files();
    assert!(end != before, "{name} does something");
    let calls = calls.lock().unwrap();
    let mut faults = 0;
    let mut told = 0;
    for call in sweep::slice(calls.iter(), 5) {
        for &errno in sweep::slice(errors, errors.len()) {
            planned.restore();
            // With several logs in progress, the order of the calls may differ between runs.
            let hit = Arc::new(Mutex::new(call.clone()));
            let number = call.number;
            let seen = Arc::clone(&hit);
            let outcome = work.apply(
                &made,
                &FaultyStorage::new(move |call| {
                    if call.number != number {
                        return Fault::None;
                    }
                    seen.lock().unwrap().clone_from(call);
                    fault_of(call, errno)
                }),
            );
            let call = &*hit.lock().unwrap();
            let fault = fault_of(call, errno);
            let what = format!("{name}, {call:?}, {fault:?}: {outcome:?}");
            faults += 1;
            told += usize::from(outcome != JobOutcome::Done);
            check_left((&before, &end), &work, call, &outcome, &what);
            if outcome != JobOutcome::Done {
                assert_eq!(work.apply(&made, &honest()), JobOutcome::Done, "{what}");
                assert!(work.files() == end, "{what}: another end after a rerun");
            }
        }
    }
    assert!(told * 2 > faults, "{name}: {told} of {faults} faults are told");
}

fn fault_of(call: &Call, errno: i32) -> Fault {
    match call.action {
        DiskAction::Write => Fault::FailsHalfWay(errno),
        _ => Fault::Fails(errno),
    }
}

/// Checks the files that a fault leaves, and the error that is reported.
fn check_left((before, end): (&Files, &Files), work: &Work, call: &Call, outcome: &JobOutcome, what: &str) {
    let left = work.files();
    for (path, bytes) in &left {
        let is_half = path.to_string_lossy().ends_with(".krescue.tmp");
        let known = [before.get(path), end.get(path)].contains(&Some(bytes));
        // A truncation keeps one torn byte of the next batch until no other file refers to the removed data.
        let is_torn = end.get(path).is_some_and(|end| bytes.len() == end.len() + 1)
            && before.get(path).is_some_and(|before| before.starts_with(bytes));
        // A salvage empties an index before it moves the batches.
        let is_emptied = bytes.is_empty() && path.extension().is_some_and(|extension| extension == "index");
        assert!(
            is_half || known || is_torn || is_emptied && what.starts_with("salvage"),
            "{what}: {} of {}",
            path.display(),
            bytes.len()
        );
    }
    let cause = match outcome {
        JobOutcome::Done => return assert!(left == *end, "{what}"),
        JobOutcome::Failed { cause } | JobOutcome::Refused { cause } => cause,
        other => panic!("{what}: {other:?}"),
    };
    // The suffix of a name in the quarantine differs in each copy.
    let file = call.path.file_name().unwrap().to_string_lossy();
    let file = file.split('~').next().unwrap();
    assert!(cause.contains("os error"), "{what}");
    assert!(cause.contains(file), "{what}: the file is not named");
    let marker = Path::new(MARKER);
    let was_there = before.contains_key(marker) && left == *before;
    assert!(!left.contains_key(marker) || left == *end || was_there, "{what}");
}

#[test]
fn faults_in_a_recovery_that_truncates_and_rebuilds_are_recoverable() {
    let plan = |work: &Work| stored(&work.path("state"), work.spec());
    each_call_meets_each_error("recover, torn", &torn(), &plan);
}

#[test]
fn faults_in_a_recovery_that_deletes_segments_are_recoverable() {
    let plan = |work: &Work| stored(&work.path("state"), work.spec());
    each_call_meets_each_error("recover, flipped", &flipped(), &plan);
}

#[test]
fn faults_in_quarantining_a_replica_are_recoverable() {
    let plan = |work: &Work| {
        let mut spec = work.spec();
        spec.decisions.others = OnLoss::SetAside;
        spec.replicas = Arc::new(|_| {
            Some(ReplicaEvidence {
                broker: Some(1),
                isr: vec![2, 3],
                leader: Some(2),
                as_of: NOW,
                source: EvidenceSource::Cluster,
                ends: Vec::new(),
            })
        });
        stored(&work.path("state"), spec)
    };
    each_call_meets_each_error("set aside", &flipped(), &plan);
}

#[test]
fn faults_in_a_truncation_are_recoverable() {
    let tree = Tree::t4();
    tree.write(MARKER_PATH, "");
    let plan = |work: &Work| {
        let mut spec = work.spec();
        let mut truncation = TruncationSpec::default();
        let target = TruncationTarget::Offset(Offset(1500));
        let log = TopicPartition::new("t", 0);
        truncation.targets.insert(log, target);
        spec.replicas = Arc::new(|_| Some(sole_replica_evidence(NOW)));
        spec.truncation = Some(truncation);
        stored(&work.path("state"), spec)
    };
    each_call_meets_each_error("truncate", &tree, &plan);
}

const MARKER_PATH: &str = "d1/.kafka_cleanshutdown";

#[test]
fn faults_in_a_cleanup_are_recoverable() {
    let tree = Tree::t4();
    for base in [100, 200] {
        let name = format!("d1/t-0/{base:020}.log.deleted");
        tree.write(&name, vec![7; 9000]);
    }
    let gone = "d1/v-9.3f0c1e9ad2b64c1c8a7be6f1a2b3c4d5-delete";
    std::fs::create_dir(tree.path(gone)).unwrap();
    for file in ["00000000000000000000.log", "leader-epoch-checkpoint"] {
        tree.write(&format!("{gone}/{file}"), [7; 5000]);
    }
    let plan = |work: &Work| {
        let spec = CleanupSpec {
            log_dirs: vec![work.path("d1")],
            on: vec![work.path("d1")],
            goal: CleanupGoal::Leftovers,
            logs: Vec::new(),
            kafka_version: KafkaVersion::NEWEST_KNOWN,
            version_source: "a test".to_owned(),
            is_version_guessed: false,
            now: NOW,
            quarantine: Some(work.path("quarantine")),
            beside_broker: false,
            replicas: Arc::new(|_| Some(sole_replica_evidence(NOW))),
            proof: Arc::new(|_, _, _| StaleProof::Proved),
            groups: Arc::new(GroupCommits::default),
        };
        let made = make_cleanup(&RealStorage, &spec).unwrap();
        let state = work.path("state");
        PlanStore::new(&state).save(made.made).unwrap()
    };
    each_call_meets_each_error("cleanup", &tree, &plan);
}

#[test]
fn faults_in_a_repair_are_recoverable() {
    let tree = Tree::t4();
    tree.write("d1/recovery-point-offset-checkpoint", "0\n2\nt 0 3000\naa\n");
    tree.write("d1/t-0/leader-epoch-checkpoint", "0\n9\n0 0\n");
    let plan = |work: &Work| {
        let words = ["--log-dirs", "d1", "--kafka-version", "4.4.0"];
        let words = [&words[..], &["--state-dir", "state", "preflight", "--fix"]].concat();
        let home = work.path(".");
        let ran = run(&home, &[&words[..], &["--json"]].concat());
        let plan = ran.summary()["plan"].as_str().unwrap().to_owned();
        PlanStore::new(&work.path("state")).find(&plan).unwrap()
    };
    each_call_meets_each_error("preflight --fix", &tree, &plan);
}

#[test]
fn faults_in_an_undo_are_recoverable() {
    let plan = |work: &Work| {
        let state = work.path("state");
        let cut = stored(&state, work.spec());
        assert_eq!(work.apply(&cut, &honest()), JobOutcome::Done);
        let made = plan_undo(&state, &cut.hash, Timestamp(NOW.0 + 1000)).unwrap();
        PlanStore::new(&state).save(made).unwrap()
    };
    each_call_meets_each_error("undo", &torn(), &plan);
}

#[test]
fn faults_in_a_salvage_are_recoverable() {
    let plan = |work: &Work| {
        let spec = crate::salvage::spec(&work.path("d1"), &work.path("quarantine"), false);
        stored(&work.path("state"), spec)
    };
    // Planning treats EIO as a bad sector, which the apply must not.
    each_call_meets(&[EIO], "salvage", &crate::salvage::damaged(), &plan);
}
