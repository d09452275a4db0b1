//! I/O faults during planning, volumes that keep failing, reads that return wrong data, and concurrent changes to
//! files.
//!
//! `each_fault` covers every error at every call of an apply.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use krescue::engine::{DraftPlan, JobOutcome, PlanSpec, PlanStore};
use krescue::plan::{HandOver, OnLoss};
use krescue::terms::{KafkaVersion, Timestamp};
use krescue::testing::disk::{DiskAction, RealStorage};
use krescue::testing::engine::plan_here;
use krescue::testing::plan::retention::{HighWatermark, TimeSource};
use nix::libc::{EACCES, EINTR, EIO, EMFILE, ENOENT, ENOSPC, EROFS};
use test_support::apply::{apply, contents, copy_tree, stored};
use test_support::faults::{Call, Fault, FaultyStorage};
use test_support::fixture::{BATCH, SEGMENT, Tree};
use test_support::sweep;
use test_support::volumes::fast_tempdir;

const MARKER: &str = ".kafka_cleanshutdown";

/// Returns a log with a torn tail, a missing index, a wrong index and a stale file.
pub(super) fn torn() -> Tree {
    let tree = Tree::t4_unflushed();
    for suffix in ["log", "index", "timeindex"] {
        std::fs::remove_file(tree.t0(3000, suffix)).unwrap();
    }
    tree.edit(&tree.t0(2000, "log"), |bytes| bytes.truncate(SEGMENT - 100));
    std::fs::remove_file(tree.t0(1000, "index")).unwrap();
    tree.edit(&tree.t0(2000, "timeindex"), |bytes| bytes[5] ^= 1);
    tree.write("d1/t-0/00000000000000009000.index", "orphan");
    tree
}

/// Returns a log with a flipped bit in the middle.
pub(super) fn flipped() -> Tree {
    let tree = Tree::t4_unflushed();
    tree.edit(&tree.t0(1000, "log"), |bytes| bytes[BATCH * 50 + 300] ^= 1);
    tree
}

/// A working copy of a tree, with its state dir and quarantine.
struct Work {
    tmp: tempfile::TempDir,
}

impl Work {
    fn copy_of(tree: &Tree) -> Self {
        let tmp = fast_tempdir();
        copy_tree(&tree.path("d1"), &tmp.path().join("d1"));
        Self { tmp }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.tmp.path().join(name)
    }

    fn spec(&self) -> PlanSpec {
        let mut spec = PlanSpec::new(vec![self.path("d1")], KafkaVersion::NEWEST_KNOWN, Timestamp(1_700_000_100_000));
        spec.hand_over = HandOver::Clean;
        spec.decisions.others = OnLoss::LikeKafka;
        spec.quarantine = Some(self.path("quarantine"));
        spec
    }

    fn apply(&self, storage: &FaultyStorage) -> JobOutcome {
        let plan = stored(&self.path("state"), self.spec());
        apply(storage, &self.path("state"), &plan)
    }

    /// Applies a plan that was made with faults.
    fn apply_made(&self, made: DraftPlan, storage: &FaultyStorage) -> JobOutcome {
        let state = self.path("state");
        let plan = PlanStore::new(&state).save(made).unwrap();
        apply(storage, &state, &plan)
    }

    fn contents(&self) -> std::collections::BTreeMap<PathBuf, Vec<u8>> {
        contents(&self.path("d1"))
    }
}

pub(super) fn honest() -> FaultyStorage {
    FaultyStorage::new(|_| Fault::None)
}

fn cause(outcome: &JobOutcome) -> String {
    match outcome {
        JobOutcome::Failed { cause } | JobOutcome::Refused { cause } => cause.clone(),
        other => panic!("{other:?}"),
    }
}

const ERRORS: [i32; 5] = [ENOSPC, EIO, EROFS, EMFILE, EINTR];

#[test]
#[ignore = "slow"]
fn a_volume_that_keeps_failing_leaves_complete_files_and_no_marker() {
    let tree = torn();
    let whole = Work::copy_of(&tree);
    let before = whole.contents();
    let storage = honest();
    assert_eq!(whole.apply(&storage), JobOutcome::Done);
    let end = whole.contents();
    // The last call only lists a directory, which works on a full volume.
    let last = storage.calls() - 1;
    let earlier = (0..last).step_by(3).zip(ERRORS.iter().cycle());
    for (step, errno) in earlier.chain([(last, &EIO)]) {
        let work = Work::copy_of(&tree);
        let errno = *errno;
        let outcome = work.apply(&FaultyStorage::new(move |call| match call.action {
            // A full or read-only volume can still be read.
            DiskAction::List | DiskAction::Stat | DiskAction::Open | DiskAction::Read if errno != EIO => Fault::None,
            _ if call.number >= step => Fault::FailsHalfWay(errno),
            _ => Fault::None,
        }));
        let what = format!("from call {step} on, error {errno}: {outcome:?}");
        assert!(cause(&outcome).contains("os error"), "{what}");
        let left = work.contents();
        for (path, bytes) in &left {
            let is_half = path.to_string_lossy().ends_with(".krescue.tmp");
            let known = [before.get(path), end.get(path)].contains(&Some(bytes));
            assert!(is_half || known, "{what}: {}", path.display());
        }
        // The last call syncs the marker. Everything that the marker vouches for is already durable.
        assert!(!left.contains_key(Path::new(MARKER)) || left == end, "{what}");
        assert_eq!(work.apply(&honest()), JobOutcome::Done, "{what}");
        assert!(work.contents() == end, "{what}");
    }
}

#[test]
fn a_fault_during_planning_skips_the_log_or_does_not_affect_the_result() {
    let mut left_alone = 0;
    for (name, tree) in [("torn", torn()), ("flipped", flipped())] {
        let whole = Work::copy_of(&tree);
        let storage = honest();
        let mut spec = whole.spec();
        spec.threads = std::num::NonZeroUsize::new(1);
        let made = plan_here(&storage, &spec).unwrap();
        assert_eq!(whole.apply_made(made, &honest()), JobOutcome::Done);
        let end = whole.contents();
        let calls = storage.calls();
        let work = Work::copy_of(&tree);
        let before = work.contents();
        for number in sweep::slice(0..calls, 5) {
            let errno = [EIO, EMFILE, EACCES, EINTR][number % 4];
            let storage = FaultyStorage::failing_at(number, Fault::Fails(errno));
            let mut spec = work.spec();
            spec.threads = std::num::NonZeroUsize::new(1);
            let what = format!("{name}, call {number}, error {errno}");
            let made = plan_here(&storage, &spec).unwrap();
            let dir = &made.plan.log_dirs[0];
            let planned = dir.partitions.iter().any(|log| log.verdict.is_applied());
            if planned {
                // The fault hit a file that can be rebuilt, such as an index that was to be compared.
                let other = Work::copy_of(&tree);
                let mut spec = other.spec();
                spec.threads = std::num::NonZeroUsize::new(1);
                let storage = FaultyStorage::failing_at(number, Fault::Fails(errno));
                let made = plan_here(&storage, &spec).unwrap();
                assert_eq!(other.apply_made(made, &honest()), JobOutcome::Done, "{what}");
                assert!(other.contents() == end, "{what}: another end");
                continue;
            }
            left_alone += 1;
            let mut findings = dir.findings.iter().chain(dir.partitions.iter().flat_map(|log| &log.findings));
            assert!(findings.any(|finding| finding.text.contains("os error")), "{what}: not told: {:?}", dir.findings);
            assert_ne!(dir.hand_over, HandOver::Clean, "{what}");
        }
        assert!(work.contents() == before, "a plan changed something");
    }
    sweep::assert_enough(left_alone > sweep::share(20, 5), format_args!("{left_alone}"));
}

#[test]
fn short_reads_change_no_plan() {
    for tree in [torn(), flipped()] {
        let work = Work::copy_of(&tree);
        let whole = plan_here(&RealStorage, &work.spec()).unwrap().hash();
        let short = FaultyStorage::new(|call| match call.action {
            DiskAction::Read => Fault::ReadsShort,
            _ => Fault::None,
        });
        assert_eq!(plan_here(&short, &work.spec()).unwrap().hash(), whole);
        assert_eq!(work.apply(&short), JobOutcome::Done);
    }
}

#[test]
fn a_batch_that_is_valid_when_reread_is_not_truncated() {
    // One read during planning returns a wrong byte in a valid batch, so the plan would delete two segments.
    let tree = Tree::t4_unflushed();
    let work = Work::copy_of(&tree);
    let lying = FaultyStorage::new(|call| {
        let is_log = call.path.ends_with("00000000000000001000.log");
        match call.action {
            DiskAction::Read if is_log => Fault::Lies(57_650),
            _ => Fault::None,
        }
    });
    let made = plan_here(&lying, &work.spec()).unwrap();
    let steps = &made.plan.log_dirs[0].partitions[0].steps;
    assert!(steps.iter().any(|step| step.removed_bytes() > 100_000));
    let before = work.contents();
    let outcome = work.apply_made(made, &honest());
    let cause = cause(&outcome);
    assert!(cause.contains("00000000000000001000.log"), "{cause}");
    assert!(cause.contains("at byte 57550 was corrupt"), "{cause}");
    assert!(work.contents() == before);
}

#[test]
fn a_copy_that_differs_from_a_second_read_is_rejected() {
    let tree = torn();
    let work = Work::copy_of(&tree);
    let before = work.contents();
    let lying = FaultyStorage::new(|call| {
        let is_copy = call.path.to_string_lossy().contains('~');
        match call.action {
            DiskAction::Write if is_copy => Fault::Lies(u64::try_from(SEGMENT - BATCH + 7).unwrap()),
            _ => Fault::None,
        }
    });
    let cause = cause(&work.apply(&lying));
    assert!(cause.contains("different bytes on a second read"), "{cause}");
    assert!(cause.contains("00000000000000002000.log"), "{cause}");
    assert!(work.contents() == before);
}

#[test]
fn files_that_appear_or_change_after_planning_are_detected() {
    type Change = fn(&Path);
    let changes: [(&str, Change); 4] = [
        ("was created", |dir| {
            std::fs::write(dir.join("00000000000000000000.log.swap"), b"swap").unwrap();
        }),
        ("was created", |dir| {
            std::fs::write(dir.join("00000000000000002500.snapshot"), b"").unwrap();
        }),
        ("was modified", |dir| {
            let path = dir.join("00000000000000000000.log");
            let bytes = std::fs::read(&path).unwrap();
            std::fs::write(&path, bytes).unwrap();
        }),
        ("was replaced", |dir| {
            let path = dir.join("leader-epoch-checkpoint");
            std::fs::copy(&path, dir.join("../copy")).unwrap();
            std::fs::rename(dir.join("../copy"), &path).unwrap();
        }),
    ];
    let tree = torn();
    for (text, change) in changes {
        let work = Work::copy_of(&tree);
        let dir = work.path("d1/t-0");
        let in_rule = dir.clone();
        let mut done = false;
        // The first sync comes after all checks and staged writes, and before the first step.
        let storage = FaultyStorage::new(move |call| {
            if call.action == DiskAction::Sync && !call.path.ends_with("quarantine") && !done {
                done = call.path.ends_with("d1");
                if done {
                    change(&in_rule);
                }
            }
            Fault::None
        });
        let outcome = work.apply(&storage);
        assert!(cause(&outcome).contains(text), "{outcome:?}");
        let log = std::fs::metadata(dir.join("00000000000000002000.log")).unwrap();
        assert_eq!(log.len(), u64::try_from(SEGMENT - 100).unwrap(), "not cut");
        assert!(dir.join("00000000000000009000.index").exists());
    }
}

/// Returns a storage that fails with EIO on the calls that `is_bad` selects.
fn bad_sectors(is_bad: impl Fn(&Call) -> bool + Send + 'static) -> FaultyStorage {
    FaultyStorage::new(move |call| if is_bad(call) { Fault::Fails(EIO) } else { Fault::None })
}

/// An unreadable dir is reported, and the readable files are still counted.
#[test]
fn an_io_error_in_a_survey_is_reported_for_the_affected_dir() {
    let tree = Tree::t4();
    tree.add_partition("d1", "u-0", 2);
    let dirs = [tree.path("d1")];
    let look = |storage: &FaultyStorage| {
        krescue::testing::engine::survey_all(storage, &dirs, Timestamp(1_700_000_100_000)).remove(0)
    };
    let storage = bad_sectors(|call| call.action == DiskAction::List && call.path.ends_with("t-0"));
    let usage = look(&storage).unwrap();
    let of = |name: &str| usage.logs.iter().find(|log| log.name == name).unwrap();
    assert!(of("t-0").error.as_ref().unwrap().message.contains("Input/output error"));
    assert_eq!((of("t-0").segments, of("u-0").segments), (0, 2));
    assert_eq!(of("u-0").error, None);
    let storage = bad_sectors(|call| call.action == DiskAction::List && call.path.ends_with("d1"));
    let cause = look(&storage).unwrap_err();
    assert!(cause.contains("Input/output error"), "{cause}");
}

/// If an index is unreadable, retention falls back as Kafka does and reports it. A log that cannot be listed is left
/// out.
#[test]
fn an_io_error_in_retention_is_a_finding_and_no_verdict_is_guessed() {
    let tree = Tree::t4();
    tree.add_partition("d1", "u-0", 2);
    // After a clean shutdown only the ends of the indexes are read.
    tree.write("d1/.kafka_cleanshutdown", "");
    let spec = krescue::testing::engine::RetentionSpec {
        log_dirs: vec![tree.path("d1")],
        selection: None,
        beside: krescue::testing::engine::LogDirUse::NoBroker,
        is_sole_in_sync: Arc::new(|_| true),
        is_compacted: Arc::new(|_| false),
        threads: None,
    };
    let read = |storage: &FaultyStorage| krescue::testing::engine::read_retention(storage, &spec, &|| true).unwrap();
    let bad_index = "t-0/00000000000000001000.timeindex";
    let storage = bad_sectors(move |call| call.action == DiskAction::Read && call.path.ends_with(bad_index));
    let reading = read(&storage);
    let log = &reading.logs[0];
    assert_eq!(log.dir_name, "t-0");
    assert_eq!(log.findings.len(), 1, "{:?}", log.findings);
    assert_eq!(log.findings[0].code, krescue::log::FindingCode::Unreadable);
    assert!(log.findings[0].text.contains("Input/output error"));
    let sources: Vec<TimeSource> = log.segments.iter().map(|of| of.time_source).collect();
    let by_index = TimeSource::TimeIndex;
    assert_eq!(sources, [by_index, TimeSource::FileTime, by_index, by_index]);
    // If the end of the log is unreadable, its high watermark is unknown and nothing is deleted.
    let active = "t-0/00000000000000003000.log";
    let storage = bad_sectors(move |call| call.action == DiskAction::Read && call.path.ends_with(active));
    let log = &read(&storage).logs[0];
    assert_eq!((log.log_end_offset, log.high_watermark), (None, HighWatermark::Unknown));
    let storage = bad_sectors(|call| call.action == DiskAction::List && call.path.ends_with("t-0"));
    let reading = read(&storage);
    assert_eq!(reading.logs.len(), 1);
    assert_eq!(reading.findings.len(), 1, "{:?}", reading.findings);
    assert_eq!(reading.findings[0].1.file.as_deref(), Some("t-0"));
    let storage = bad_sectors(|call| call.action == DiskAction::List && call.path.ends_with("d1"));
    let reading = read(&storage);
    assert!(reading.logs.is_empty());
    assert_eq!(reading.findings[0].1.code, krescue::log::FindingCode::LogDir);
}

#[test]
fn files_that_a_running_broker_deletes_during_listing_are_not_findings() {
    let tree = Tree::t4();
    tree.add_partition("d1", "u-0", 2);
    let storage = FaultyStorage::new(|call| {
        let gone = ["u-0", "t-0/00000000000000000000.timeindex", "t-0/00000000000000000000.log"];
        if gone.iter().any(|name| call.path.ends_with(name)) { Fault::Fails(ENOENT) } else { Fault::None }
    });
    let dirs = [tree.path("d1")];
    let usage = krescue::testing::engine::survey_all(&storage, &dirs, Timestamp(0)).remove(0).unwrap();
    assert!(usage.is_whole && usage.logs.iter().all(|log| log.error.is_none()));
    assert_eq!(usage.logs.iter().map(|log| log.segments).sum::<u64>(), 4);
    let unreadable = |beside| {
        let spec = krescue::testing::engine::RetentionSpec {
            log_dirs: dirs.to_vec(),
            selection: None,
            beside,
            is_sole_in_sync: Arc::new(|_| true),
            is_compacted: Arc::new(|_| false),
            threads: None,
        };
        let read = krescue::testing::engine::read_retention(&storage, &spec, &|| true).unwrap();
        assert_eq!(read.logs.len(), 1);
        let of_dir = read.findings.iter().map(|(_, finding)| finding);
        let mut all = of_dir.chain(&read.logs[0].findings);
        all.any(|of| of.code == krescue::log::FindingCode::Unreadable)
    };
    assert!(!unreadable(krescue::testing::engine::LogDirUse::LiveBroker { bytes_per_second: None }));
    assert!(unreadable(krescue::testing::engine::LogDirUse::NoBroker));
}
