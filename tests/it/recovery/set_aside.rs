//! Moving a whole replica to the quarantine so that it is refetched: when that is allowed, what a startup finds after
//! any step, and resuming or undoing it after a kill.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use krescue::engine::{JobOutcome, PlanSpec, PlanStore, StoredPlan, plan_undo};
use krescue::log::FindingCode;
use krescue::plan::{Class, HandOver, OnLoss, Verdict};
use krescue::terms::{KafkaVersion, Offset, Timestamp, TopicPartition};
use krescue::testing::disk::Storage;
use krescue::testing::plan::{EvidenceSource, LossReason, RecoveryInputs, ReplicaEvidence};
use test_support::apply::{apply, contents, copy_tree, stored};
use test_support::fixture::{BATCH, SEGMENT, Tree, segment};
use test_support::memory_dir::MemoryDir;
use test_support::memory_t4::{bytes_of, codes, inputs, log_name, run, t4};
use test_support::power_cut::{CUTS_ONE_IN, Files, RecordingStorage};
use test_support::storage::StoppingStorage;
use test_support::sweep;
use test_support::volumes::fast_tempdir;

use super::decisions::ask;

fn evidence(isr: &[i32]) -> ReplicaEvidence {
    ReplicaEvidence {
        broker: Some(1),
        isr: isr.to_vec(),
        leader: isr.first().copied(),
        as_of: Timestamp(1_700_000_090_000),
        source: EvidenceSource::Cluster,
        ends: vec![(2, Offset(3_999))],
    }
}

/// Returns inputs that choose the quarantine for a replica that is out of sync while others are in sync.
fn aside() -> RecoveryInputs {
    RecoveryInputs { on_loss: OnLoss::SetAside, replicas: Some(evidence(&[2, 3])), ..inputs(0) }
}

fn flipped() -> MemoryDir {
    let mut dir = t4();
    bytes_of(&mut dir, &log_name(1000))[57_650] ^= 0xff;
    dir
}

#[test]
fn the_whole_log_is_quarantined_and_its_topic_id_is_kept() {
    let mut dir = flipped();
    dir.files.insert("notes.txt".to_owned(), Some(b"mine".to_vec()));
    let plan = dir.plan(&aside());
    let ask = ask(&plan);
    assert!(ask.accepted && ask.decided == OnLoss::SetAside);
    assert_eq!((ask.lost_bytes, ask.lost_segments), (4 * SEGMENT as u64, 4));
    let left: Vec<String> = run(&dir, &plan).files.into_keys().collect();
    assert_eq!(left, ["notes.txt", "partition.metadata"]);
    assert_eq!(plan.log_end_offset, Some(Offset(0)));
    let told = plan.findings.iter().find(|finding| finding.code == FindingCode::DecisionTaken).unwrap();
    let who = "according to the running cluster (10 s ago): brokers 2 (log end offset 3999), 3";
    assert!(told.text.contains(who), "{}", told.text);
    assert!(codes(&plan).contains(&FindingCode::CrcMismatch));
}

#[test]
fn a_replica_is_kept_without_proof_that_others_have_it_and_it_cannot_lead() {
    let with = |replicas: Option<ReplicaEvidence>| RecoveryInputs { replicas, ..aside() };
    let unknown = ReplicaEvidence { broker: None, ..evidence(&[2]) };
    let leaderless = ReplicaEvidence { leader: None, ..evidence(&[2]) };
    let unkept = RecoveryInputs { quarantine: None, ..aside() };
    for (inputs, why) in [
        (with(None), "the ISR is unknown"),
        (with(Some(unknown)), "the id of this broker is unknown"),
        (with(Some(evidence(&[1]))), "this may be the last copy"),
        (with(Some(evidence(&[]))), "this may be the last copy"),
        (with(Some(evidence(&[2, 1]))), "could become leader with an empty log"),
        (with(Some(leaderless)), "the partition has no leader"),
        (unkept, "no backup would remain"),
    ] {
        let plan = flipped().plan(&inputs);
        let ask = ask(&plan);
        assert!(!ask.accepted, "{why}");
        assert_eq!(plan.steps, []);
        let mut findings = plan.findings.iter();
        let refused = findings.find(|finding| finding.code == FindingCode::DecisionRefused);
        assert!(refused.unwrap().text.contains(why), "{refused:?}");
        assert!(ask.no_set_aside.as_ref().unwrap().contains(why));
    }
}

#[test]
fn set_aside_is_offered_while_a_decision_is_pending() {
    let asked = RecoveryInputs { on_loss: OnLoss::Ask, ..aside() };
    let plan = flipped().plan(&asked);
    assert_eq!(ask(&plan).no_set_aside, None);
    assert_eq!(ask(&plan).replicas.as_deref(), Some(&evidence(&[2, 3])));
    assert!(!ask(&plan).accepted);
}

#[test]
fn an_unloadable_log_is_quarantined_and_one_without_data_loss_is_not() {
    let mut dir = t4();
    dir.files.insert("x.log".to_owned(), Some(Vec::new()));
    assert!(matches!(dir.plan(&inputs(0)).verdict, Verdict::Refused { .. }));
    let plan = dir.plan(&aside());
    assert_eq!(ask(&plan).reason, LossReason::NotLoaded);
    let left: Vec<String> = run(&dir, &plan).files.into_keys().collect();
    assert_eq!(left, ["partition.metadata"]);
    let alone = RecoveryInputs { replicas: None, ..aside() };
    let plan = dir.plan(&alone);
    assert!(matches!(plan.verdict, Verdict::Refused { .. }) && plan.steps.is_empty());
    assert!(codes(&plan).contains(&FindingCode::DecisionRefused));

    let mut bad_id = flipped();
    bad_id.files.insert("partition.metadata".to_owned(), Some(Vec::new()));
    let left = run(&bad_id, &bad_id.plan(&aside()));
    assert!(left.files.is_empty(), "a boot makes the dir anew");

    let mut torn = t4();
    bytes_of(&mut torn, &log_name(3000)).truncate(SEGMENT - 1);
    assert_eq!(torn.plan(&aside()).verdict, Verdict::Recover);
}

/// Returns whether the batches found are a prefix of `T4` without gaps.
fn is_beginning(found: &BTreeMap<String, Option<Vec<u8>>>) -> bool {
    let logs = found.iter().filter(|(name, _)| name.strip_suffix(".log").is_some());
    let all: Vec<u8> = logs.flat_map(|(_, bytes)| bytes.clone().unwrap()).collect();
    let whole: Vec<u8> = [0, 1000, 2000, 3000].into_iter().flat_map(segment).collect();
    whole.starts_with(&all) && all.len().is_multiple_of(BATCH)
}

/// Simulates Kafka's startup on a dir.
fn booted(dir: &MemoryDir, inputs: &RecoveryInputs) -> MemoryDir {
    let inputs = RecoveryInputs { on_loss: OnLoss::LikeKafka, ..inputs.clone() };
    let plan = dir.plan(&inputs);
    assert!(plan.verdict.reaches_end(), "{:?}", plan.verdict);
    run(dir, &plan)
}

#[test]
fn startup_after_any_step_finds_a_prefix_of_the_log() {
    let mut swapped = flipped();
    // The `.swap` files of a compaction that was about to replace segments 0 and 1000.
    let both = [segment(0), segment(1000)].concat();
    for (name, bytes) in [("log", both), ("index", Vec::new()), ("timeindex", Vec::new())] {
        let name = format!("00000000000000000000.{name}.swap");
        swapped.files.insert(name, Some(bytes));
    }
    bytes_of(&mut swapped, &log_name(2000))[57_650] ^= 0xff;
    let mut cleaned = flipped();
    let half = "00000000000000002000.log.swap".to_owned();
    cleaned.files.insert(half, Some(vec![1; 100]));
    let mark = "00000000000000002000.timeindex.cleaned".to_owned();
    cleaned.files.insert(mark, Some(Vec::new()));
    for (what, dir) in [("plain", flipped()), ("swap", swapped), ("cleaned", cleaned)] {
        for point in [0, 3000, 4000] {
            let inputs = RecoveryInputs { recovery_point: Some(Offset(point)), ..aside() };
            let plan = dir.plan(&RecoveryInputs { recovery_point: Some(Offset(0)), ..inputs.clone() });
            assert!(ask(&plan).accepted, "{what}");
            let mut half = dir.clone();
            let mut sizes = Vec::new();
            for step in &plan.steps {
                let found = booted(&half, &inputs);
                // Below the recovery point Kafka does not notice the flipped bit.
                assert!(
                    point > 0 || is_beginning(&found.files),
                    "{what}, {point}, before {}: {:?}",
                    step.file,
                    found.files.keys()
                );
                sizes.push(found.files.len());
                half.apply(step);
            }
            assert!(sizes.is_sorted_by(|a, b| a >= b), "{what} {sizes:?}");
        }
    }
}

/// `T4` with a flipped bit and no flushed segment. Its copies are kept in memory.
struct Damaged(Tree);

impl Damaged {
    fn new() -> Self {
        let tree = Tree::t4_unflushed();
        tree.edit(&tree.t0(1000, "log"), |bytes| bytes[57_650] ^= 0xff);
        Self(tree)
    }

    fn copy(&self) -> tempfile::TempDir {
        let work = fast_tempdir();
        copy_tree(&self.0.path("d1"), &work.path().join("d1"));
        work
    }
}

fn spec(work: &Path, hand_over: HandOver) -> PlanSpec {
    let now = Timestamp(1_700_000_100_000);
    let mut spec = PlanSpec::new(vec![work.join("d1")], KafkaVersion::NEWEST_KNOWN, now);
    spec.hand_over = hand_over;
    spec.decisions.others = OnLoss::SetAside;
    spec.replicas = Arc::new(|_| Some(evidence(&[2, 3])));
    spec.quarantine = Some(work.join("quarantine"));
    spec
}

fn undone(state: &Path, plan: &StoredPlan, storage: &dyn Storage) -> JobOutcome {
    let made = plan_undo(state, &plan.hash, Timestamp(1_700_000_200_000)).unwrap();
    let undo = PlanStore::new(state).save(made).unwrap();
    apply(storage, state, &undo)
}

#[test]
fn a_run_killed_at_any_change_can_be_resumed_and_undone() {
    let damaged = Damaged::new();
    let state = Path::new("state");
    let dir = Path::new("d1");
    let whole = damaged.copy();
    let [state_dir, log_dir] = [state, dir].map(|name| whole.path().join(name));
    let before = contents(&log_dir);
    let plan = stored(&state_dir, spec(whole.path(), HandOver::Verify));
    assert_eq!(plan.plan.class(), Some(Class::C));
    let counting = StoppingStorage::never();
    assert_eq!(apply(&counting, &state_dir, &plan), JobOutcome::Done);
    let end = contents(&log_dir);
    let left = end.keys().filter(|name| name.starts_with("t-0"));
    assert_eq!(left.collect::<Vec<_>>(), [Path::new("t-0/partition.metadata")]);
    let points = &end[Path::new("recovery-point-offset-checkpoint")];
    assert_eq!(points, b"0\n1\nt 0 0\n");
    let kept = contents(&whole.path().join("quarantine"));
    assert!(kept.values().any(|bytes| *bytes == segment(2000)));
    let undoing = StoppingStorage::never();
    assert_eq!(undone(&state_dir, &plan, &undoing), JobOutcome::Done);
    assert!(contents(&log_dir) == before);

    for stop in sweep::slice(0..counting.changes(), 8) {
        let work = damaged.copy();
        let [state, log_dir] = [state, dir].map(|name| work.path().join(name));
        let plan = stored(&state, spec(work.path(), HandOver::Verify));
        let killed = apply(&StoppingStorage::after(stop), &state, &plan);
        assert!(!matches!(killed, JobOutcome::Done), "{stop}: {killed:?}");
        if stop % 2 == 0 {
            let outcome = apply(&StoppingStorage::never(), &state, &plan);
            assert_eq!(outcome, JobOutcome::Done, "{stop}");
            assert!(contents(&log_dir) == end, "{stop}");
        }
        if without_halves(&log_dir) != before {
            let outcome = undone(&state, &plan, &StoppingStorage::never());
            assert_eq!(outcome, JobOutcome::Done, "{stop}");
        }
        assert!(without_halves(&log_dir) == before, "{stop}");
    }
    for stop in sweep::slice(0..undoing.changes(), 8) {
        let work = damaged.copy();
        let [state, log_dir] = [state, dir].map(|name| work.path().join(name));
        let plan = stored(&state, spec(work.path(), HandOver::Verify));
        apply(&StoppingStorage::never(), &state, &plan);
        undone(&state, &plan, &StoppingStorage::after(stop));
        if without_halves(&log_dir) != before {
            let outcome = undone(&state, &plan, &StoppingStorage::never());
            assert_eq!(outcome, JobOutcome::Done, "{stop}");
        }
        assert!(without_halves(&log_dir) == before, "{stop}");
    }
}

/// Returns the files of a log dir, without the temporary files of a killed run.
fn without_halves(log_dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = contents(log_dir);
    files.retain(|name, _| !name.to_str().unwrap().ends_with(".krescue.tmp"));
    files
}

#[test]
fn a_power_cut_anywhere_leaves_a_prefix_of_the_log_and_quarantines_the_rest() {
    let root = Damaged::new().copy();
    let state = tempfile::tempdir().unwrap();
    let plan = stored(state.path(), spec(root.path(), HandOver::Verify));
    let storage = RecordingStorage::new(root.path());
    assert_eq!(apply(&storage, state.path(), &plan), JobOutcome::Done);
    let recording = storage.into_recording();
    let before = recording.before();
    let mut cuts = 0;
    recording.cuts(1, |cut, files: Files| {
        cuts += 1;
        let dir = MemoryDir {
            name: "t-0".to_owned(),
            files: files
                .iter()
                .filter_map(|(path, bytes)| {
                    let name = path.strip_prefix("d1/t-0").ok()?.to_str()?.to_owned();
                    Some((name, Some(bytes.clone())))
                })
                .collect(),
        };
        let found = booted(&dir, &inputs(0));
        assert!(is_beginning(&found.files), "{cut}: {:?}", found.files.keys());
        for (path, bytes) in before.iter().filter(|(path, _)| path.starts_with("d1/t-0")) {
            let is_kept = |(kept, known): (&PathBuf, &Vec<u8>)| kept.starts_with("quarantine") && known == bytes;
            let there = files.get(path) == Some(bytes) || files.iter().any(is_kept);
            assert!(there, "{cut}: {} is lost", path.display());
        }
    });
    sweep::assert_enough(cuts > sweep::share(50, CUTS_ONE_IN), format_args!("{cuts}"));
}

const MARKER: &str = "d1/.kafka_cleanshutdown";
const EPOCH: &[u8] = br#"{"version":0,"brokerEpoch":7}"#;

/// Returns a broker that was shut down cleanly, and whose `t-0` and `u-0` Kafka cannot load.
fn trusted() -> tempfile::TempDir {
    let tree = Tree::t4();
    tree.add_partition("d1", "u-0", 1);
    tree.write(MARKER, EPOCH);
    tree.write("d1/t-0/x.log", "");
    tree.write("d1/u-0/x.log", "");
    Damaged(tree).copy()
}

#[test]
fn no_power_cut_in_an_apply_or_its_undo_leaves_a_broker_epoch_beside_a_short_log() {
    let segments = |files: &Files| {
        let here = files.iter().filter(|(path, _)| path.starts_with("d1"));
        let logs = here.filter(|(path, _)| path.extension().is_some_and(|extension| extension == "log"));
        logs.map(|(_, bytes)| bytes.len()).sum::<usize>()
    };
    for hand_over in [HandOver::Verify, HandOver::Clean] {
        let work = trusted();
        let state = fast_tempdir();
        let plan = stored(state.path(), spec(work.path(), hand_over));
        let applying = RecordingStorage::new(work.path());
        assert_eq!(apply(&applying, state.path(), &plan), JobOutcome::Done);
        let applying = applying.into_recording();
        assert_eq!(segments(&applying.end()), 0);
        let undoing = RecordingStorage::new(work.path());
        assert_eq!(undone(state.path(), &plan, &undoing), JobOutcome::Done);
        assert_eq!(std::fs::read(work.path().join(MARKER)).unwrap(), EPOCH);
        for recording in [applying, undoing.into_recording()] {
            recording.cuts(1, |cut, files| {
                let is_trusted = files.get(Path::new(MARKER)).is_some_and(|marker| marker == EPOCH);
                assert!(!is_trusted || segments(&files) == 5 * SEGMENT, "{cut}");
            });
        }
    }
}

#[test]
fn the_broker_epoch_returns_after_a_kill_of_the_apply_and_of_its_undo() {
    for stop in sweep::slice(0.., 8) {
        let work = trusted();
        let state = fast_tempdir();
        let state = state.path();
        let never = StoppingStorage::never();
        let plan = stored(state, spec(work.path(), HandOver::Verify));
        let is_applied = apply(&StoppingStorage::after(stop), state, &plan) == JobOutcome::Done;
        assert!(is_applied || apply(&never, state, &plan) == JobOutcome::Done, "{stop}");
        let is_undone = undone(state, &plan, &StoppingStorage::after(stop)) == JobOutcome::Done;
        let is_trusted = || std::fs::read(work.path().join(MARKER)).is_ok_and(|marker| marker == EPOCH);
        if !is_trusted() {
            assert_eq!(undone(state, &plan, &never), JobOutcome::Done, "{stop}");
        }
        assert!(is_trusted(), "{stop}");
        if is_applied && is_undone {
            break;
        }
    }
}

#[test]
fn an_undo_withholds_the_broker_epoch_while_a_later_plan_keeps_a_replica_short() {
    let work = trusted();
    let state = fast_tempdir();
    let never = StoppingStorage::never();
    let [first, _] = ["t", "u"].map(|topic| {
        let mut spec = spec(work.path(), HandOver::None);
        spec.selection = Some([TopicPartition::new(topic, 0)].into());
        let plan = stored(state.path(), spec);
        assert_eq!(apply(&never, state.path(), &plan), JobOutcome::Done);
        plan
    });
    assert_eq!(undone(state.path(), &first, &never), JobOutcome::Done);
    assert_eq!(std::fs::read(work.path().join(MARKER)).unwrap(), b"");
}
