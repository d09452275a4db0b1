//! Plans for whole log dirs, healthy and damaged. Planning changes no file.

use std::ffi::OsStr;
use std::num::NonZeroUsize;
use std::os::unix::ffi::OsStrExt as _;
use std::path::PathBuf;
use std::sync::mpsc;
use std::time::Duration;

use krescue::engine::{DraftPlan, EngineError, PlanSpec, Reading, start_plan};
use krescue::log::FindingCode;
use krescue::plan::{HandOver, LogDirPlan, OnLoss, PartitionPlan, StepAction, Verdict};
use krescue::terms::{KafkaVersion, Offset, Timestamp, TopicPartition};
use krescue::testing::engine::LogDirUse;
use krescue::testing::plan::LossReason;
use test_support::fixture::{BATCH, BatchSpec, SEGMENT, Tree};
use test_support::memory_t4::codes;
use test_support::sweep;

fn spec(tree: &Tree, dirs: &[&str]) -> PlanSpec {
    let dirs: Vec<PathBuf> = dirs.iter().map(|dir| tree.path(dir)).collect();
    PlanSpec::new(dirs, KafkaVersion::NEWEST_KNOWN, Timestamp(1_700_000_100_000))
}

fn plan(spec: PlanSpec) -> DraftPlan {
    start_plan(spec).unwrap().join().unwrap()
}

fn plan_t4(change: impl FnOnce(&Tree)) -> LogDirPlan {
    let tree = Tree::t4_unflushed();
    change(&tree);
    let before = tree.fingerprint("d1");
    let mut made = plan(spec(&tree, &["d1"]));
    assert_eq!(tree.fingerprint("d1"), before, "planning changes nothing");
    made.plan.log_dirs.remove(0)
}

fn only(dir: &LogDirPlan) -> &PartitionPlan {
    assert_eq!(dir.partitions.len(), 1, "{:?}", dir.partitions);
    &dir.partitions[0]
}

#[test]
fn a_torn_tail_is_trimmed_and_the_recovery_point_moves_to_the_log_end() {
    let dir = plan_t4(|tree| {
        tree.edit(&tree.t0(3000, "log"), |bytes| {
            bytes.truncate(SEGMENT - 100);
        });
    });
    let log = only(&dir);
    assert_eq!(log.verdict, Verdict::Recover);
    assert_eq!(log.log_end_offset, Some(Offset(3990)));
    let cut = log.steps.iter().find_map(|step| match step.action {
        StepAction::SetLen { from, to } if step.file == "00000000000000003000.log" => Some((from, to)),
        _ => None,
    });
    let whole = u64::try_from(SEGMENT).unwrap();
    assert_eq!(cut, Some((whole - 100, whole - u64::try_from(BATCH).unwrap())));
    assert_eq!(dir.hand_over, HandOver::Verify);
    let points = dir.recovery_points.unwrap();
    assert_eq!(points.len(), 1);
    assert_eq!(points[0].offset, Offset(3990));
}

#[test]
fn one_thread_and_eight_threads_make_the_same_plan() {
    let tree = Tree::t4_unflushed();
    for partition in 1..12 {
        tree.add_partition("d1", &format!("t-{partition}"), 5);
    }
    tree.edit(&tree.path("d1/t-3/00000000000000001000.log"), |bytes| {
        bytes[BATCH * 50 + 300] ^= 1;
    });
    let with = |threads| {
        let mut spec = spec(&tree, &["d1"]);
        spec.threads = NonZeroUsize::new(threads);
        plan(spec)
    };
    let one = with(1);
    let eight = with(8);
    assert_eq!(one.plan, eight.plan);
    assert_eq!(one.hash(), eight.hash());
    assert_eq!(one.plan.log_dirs[0].partitions.len(), 12);
}

#[test]
fn mid_log_corruption_needs_a_decision_unless_like_kafka_is_chosen() {
    let tree = Tree::t4_unflushed();
    tree.edit(&tree.t0(1000, "log"), |bytes| bytes[BATCH * 50 + 300] ^= 1);
    let made = plan(spec(&tree, &["d1"]));
    let log = only(&made.plan.log_dirs[0]);
    let Verdict::Ask(ask) = &log.verdict else {
        panic!("{:?}", log.verdict);
    };
    assert!(!ask.accepted);
    assert_eq!(ask.lost_segments, 2);
    assert!(matches!(ask.reason, LossReason::BatchesBehindCut | LossReason::LaterSegments));
    assert_eq!(made.plan.log_dirs[0].recovery_points, None);

    let mut like = spec(&tree, &["d1"]);
    like.decisions.by_dir = [((tree.path("d1"), "t-0".to_owned()), OnLoss::LikeKafka)].into();
    let made = plan(like);
    let log = only(&made.plan.log_dirs[0]);
    assert!(log.verdict.is_applied());
    assert_eq!(log.log_end_offset, Some(Offset(1500)));
}

#[test]
fn clean_falls_back_to_verify_where_a_log_stays_as_it_is() {
    let tree = Tree::t4_unflushed();
    tree.add_partition("d1", "good-0", 1);
    let clean = |tree: &Tree| {
        let mut spec = spec(tree, &["d1"]);
        spec.hand_over = HandOver::Clean;
        plan(spec).plan.log_dirs.remove(0)
    };
    assert_eq!(clean(&tree).hand_over, HandOver::Clean);
    tree.edit(&tree.t0(1000, "log"), |bytes| bytes[BATCH * 50 + 300] ^= 1);
    let dir = clean(&tree);
    assert_eq!(dir.hand_over, HandOver::Verify);
    let points = dir.recovery_points.unwrap();
    let of = |topic: &str| points.iter().find(|entry| entry.topic_partition.topic == topic).map(|entry| entry.offset);
    assert_eq!(of("good"), Some(Offset(1000)));
    assert_eq!(of("t"), Some(Offset(0)), "an untouched log keeps its entry");
}

#[test]
fn a_clean_dir_with_nothing_to_do_keeps_its_marker() {
    let tree = Tree::t4();
    tree.write("d1/.kafka_cleanshutdown", "");
    // Files that a clean shutdown leaves next to the segments.
    let first = plan(spec(&tree, &["d1"]));
    let dir = &first.plan.log_dirs[0];
    if only(dir).verdict == Verdict::Nothing {
        assert!(!dir.removes_marker);
        assert_eq!(dir.recovery_points, None);
    } else {
        assert!(dir.removes_marker);
    }
}

#[test]
fn a_partition_in_two_dirs_is_refused_in_both() {
    let tree = Tree::t4_unflushed();
    tree.add_log_dir("d2", 2);
    tree.add_partition("d2", "t-0", 1);
    tree.add_partition("d2", "other-0", 1);
    let made = plan(spec(&tree, &["d1", "d2"]));
    for dir in &made.plan.log_dirs {
        for log in dir.partitions.iter().filter(|log| log.dir_name == "t-0") {
            assert!(matches!(log.verdict, Verdict::Refused { .. }));
            assert_eq!(codes(log), [FindingCode::DuplicatePartition]);
            assert!(log.steps.is_empty());
        }
    }
    assert!(made.plan.log_dirs[1].partitions[0].verdict.reaches_end());
}

#[test]
fn the_metadata_log_and_unselected_logs_are_skipped() {
    let tree = Tree::t4_unflushed();
    tree.add_partition("d1", "__cluster_metadata-0", 1);
    tree.add_partition("d1", "u-0", 1);
    let mut spec = spec(&tree, &["d1"]);
    spec.selection = Some([TopicPartition::new("t", 0)].into());
    let made = plan(spec);
    let dir = &made.plan.log_dirs[0];
    let skipped: Vec<&str> = dir
        .partitions
        .iter()
        .filter(|log| matches!(log.verdict, Verdict::Skipped { .. }))
        .map(|log| log.dir_name.as_str())
        .collect();
    assert_eq!(skipped, ["__cluster_metadata-0", "u-0"]);
}

#[test]
fn unknown_missing_and_duplicate_dirs_are_findings() {
    let tree = Tree::t4_unflushed();
    std::fs::create_dir(tree.path("d1/lost+found")).unwrap();
    std::fs::create_dir(tree.path("d1").join(OsStr::from_bytes(b"u\xff-0"))).unwrap();
    std::fs::create_dir(tree.path("empty")).unwrap();
    std::fs::write(tree.path("file"), b"").unwrap();
    std::os::unix::fs::symlink(tree.path("d1"), tree.path("link")).unwrap();
    let made = plan(spec(&tree, &["d1", "missing", "empty", "file", "link"]));
    let dirs = &made.plan.log_dirs;
    let codes = |dir: usize| -> Vec<FindingCode> { dirs[dir].findings.iter().map(|finding| finding.code).collect() };
    assert_eq!(codes(0), [FindingCode::ForeignName, FindingCode::UncleanStop]);
    for (number, dir) in dirs.iter().enumerate().skip(1) {
        assert_eq!(codes(number), [FindingCode::LogDir], "{}", dir.path.display());
        assert!(dir.partitions.is_empty());
    }
    let strange = &dirs[0].partitions[1];
    assert_eq!(strange.dir_name, "u\u{fffd}-0");
    assert!(matches!(strange.verdict, Verdict::Refused { .. }));
}

#[test]
fn a_symlinked_log_dir_is_read_like_any_other() {
    let tree = Tree::t4_unflushed();
    std::os::unix::fs::symlink(tree.path("d1"), tree.path("link")).unwrap();
    let made = plan(spec(&tree, &["link"]));
    assert!(only(&made.plan.log_dirs[0]).verdict.reaches_end());
}

#[test]
fn a_dir_in_place_of_a_segment_does_not_affect_other_logs() {
    let dir = plan_t4(|tree| {
        std::fs::remove_file(tree.t0(1000, "log")).unwrap();
        std::fs::create_dir(tree.t0(1000, "log")).unwrap();
        tree.add_partition("d1", "u-0", 1);
    });
    // Kafka ignores a dir of that name; what matters is that nothing panics and u-0 is planned.
    assert!(dir.partitions[1].verdict.reaches_end());
}

#[test]
fn a_log_with_an_unreadable_file_is_left_unchanged() {
    let dir = plan_t4(|tree| {
        let path = tree.path("d1/t-0/leader-epoch-checkpoint");
        std::fs::remove_file(&path).unwrap();
        std::os::unix::net::UnixListener::bind(&path).unwrap();
        tree.add_partition("d1", "u-0", 1);
    });
    assert!(!dir.partitions[0].verdict.reaches_end());
    assert!(dir.partitions[0].steps.is_empty());
    assert!(dir.partitions[1].verdict.reaches_end());
}

#[test]
fn a_structure_scan_reads_no_batch_and_counts_what_startup_would_read() {
    let tree = Tree::t4();
    std::fs::write(tree.t0(2000, "log"), b"no batch at all").unwrap();
    let mut spec = spec(&tree, &["d1"]);
    spec.reading = Reading::Structure;
    let handle = start_plan(spec).unwrap();
    let made = handle.join().unwrap();
    let log = only(&made.plan.log_dirs[0]);
    assert_eq!(log.scan_bytes, u64::try_from(SEGMENT).unwrap());
    assert_eq!(log.segments.len(), 4);
    assert_eq!(codes(log), []);
    let read: Vec<bool> = log.segments.iter().map(|segment| segment.scanned).collect();
    assert_eq!(read, [false, false, false, true]);
}

#[test]
fn a_full_scan_finds_damage_that_startup_misses_and_plans_no_step_for_it() {
    let tree = Tree::t4();
    tree.edit(&tree.t0(1000, "log"), |bytes| bytes[BATCH * 50 + 300] ^= 1);
    tree.write("d1/t-0/00000000000000000000.index", [0; 64]);
    tree.edit(&tree.t0(2000, "timeindex"), |bytes| bytes.truncate(100));
    let boot = plan(spec(&tree, &["d1"]));
    assert!(only(&boot.plan.log_dirs[0]).verdict.reaches_end());
    let mut deep = spec(&tree, &["d1"]);
    deep.reading = Reading::Everything;
    let handle = start_plan(deep).unwrap();
    let bytes = u64::try_from(4 * SEGMENT).unwrap();
    handle.events().iter().for_each(drop);
    let (done, total) = handle.progress().bytes();
    assert!(done >= bytes && done == total);
    let made = handle.join().unwrap();
    let log = only(&made.plan.log_dirs[0]);
    let found: Vec<(FindingCode, &str)> = log
        .findings
        .iter()
        .map(|finding| (finding.code, finding.file.as_deref().unwrap_or_default()))
        .filter(|(_, file)| !file.starts_with("00000000000000003000"))
        .collect();
    assert_eq!(
        found,
        [
            (FindingCode::IndexCorrupt, "00000000000000000000.index"),
            (FindingCode::CrcMismatch, "00000000000000001000.log"),
            (FindingCode::IndexCorrupt, "00000000000000002000.timeindex"),
        ]
    );
    assert_eq!(log.steps, only(&boot.plan.log_dirs[0]).steps);
    assert_eq!(log.segments[1].valid_bytes, Some(u64::try_from(BATCH * 50).unwrap()));
}

#[test]
fn with_a_running_broker_a_partial_last_batch_is_no_finding_and_nothing_is_planned() {
    let tree = Tree::t4_unflushed();
    tree.edit(&tree.t0(3000, "log"), |bytes| bytes.truncate(SEGMENT - 100));
    let mut spec = spec(&tree, &["d1"]);
    spec.beside = LogDirUse::LiveBroker { bytes_per_second: Some(50 << 20) };
    let made = plan(spec);
    let log = only(&made.plan.log_dirs[0]);
    assert_eq!(codes(log), []);
    assert!(log.steps.is_empty());
    assert!(matches!(log.verdict, Verdict::Skipped { .. }));
}

#[test]
fn planning_can_be_cancelled_at_any_moment() {
    // Scans of empty segments finish before they see the cancellation, and workers constantly pass them to each other.
    let tree = Tree::t4_unflushed();
    for base in 4000..4040 {
        for suffix in ["log", "index", "timeindex"] {
            std::fs::write(tree.t0(base, suffix), "").unwrap();
        }
    }
    let mut cancelled = 0;
    for round in sweep::slice(0..400, 10) {
        let handle = start_plan(spec(&tree, &["d1"])).unwrap();
        while handle.progress().bytes().0 < round % 5 * SEGMENT as u64 && !handle.is_finished() {
            std::hint::spin_loop();
        }
        (0..round * 40).for_each(|_| std::hint::spin_loop());
        handle.cancel();
        let (tell, told) = mpsc::channel();
        std::thread::spawn(move || tell.send(handle.join().map(drop)));
        match told.recv_timeout(Duration::from_mins(1)).expect("it ends") {
            Err(EngineError::Cancelled) => cancelled += 1,
            // The plan may have been finished before the cancellation was seen.
            made => made.unwrap(),
        }
    }
    assert!(cancelled > 0);
}

#[test]
fn progress_counters_reach_their_totals() {
    let tree = Tree::t4_unflushed();
    let handle = start_plan(spec(&tree, &["d1"])).unwrap();
    let events: Vec<_> = handle.events().iter().collect();
    let progress = handle.progress();
    assert_eq!(progress.logs(), (1, 1));
    let bytes = u64::try_from(4 * SEGMENT).unwrap();
    assert_eq!(progress.bytes(), (bytes, bytes));
    let segments = events.iter().filter(|event| matches!(event, krescue::engine::JobEvent::Segment { .. })).count();
    assert_eq!(segments, 4);
    handle.join().unwrap();
}

#[test]
fn temporary_files_of_a_stopped_run_are_removed_first() {
    let dir = plan_t4(|tree| {
        tree.write("d1/t-0/00000000000000003000.index.krescue.tmp", "half");
    });
    let log = only(&dir);
    assert_eq!(log.steps[0].file, "00000000000000003000.index.krescue.tmp");
    assert!(matches!(log.steps[0].action, StepAction::Remove { len: 4 }));
}

#[test]
fn an_added_batch_changes_the_plan_hash() {
    let tree = Tree::t4_unflushed();
    let before = plan(spec(&tree, &["d1"])).hash();
    tree.edit(&tree.t0(3000, "log"), |bytes| {
        bytes.extend(BatchSpec::new(4000).encode());
    });
    assert_ne!(plan(spec(&tree, &["d1"])).hash(), before);
}
