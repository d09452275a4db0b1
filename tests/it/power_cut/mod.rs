//! Simulates a power cut after every change of an apply. Unsynced data is randomly lost, torn or kept.
//!
//! The next startup must reach the planned result, or what a startup makes of that result. The recovery machine
//! simulates the startup; `tests/broker` compares that machine with real Kafka.

mod cleaning;
mod moving;
mod resume;
mod salvaging;
mod truncating;
mod volumes;

use std::collections::BTreeMap;
use std::path::Path;

use krescue::engine::{EngineError, JobOutcome, PlanStore, StoredPlan, plan_undo};
use krescue::plan::{HandOver, OnLoss, Quarantine, StepAction, Verdict};
use krescue::testing::format::checkpoint::CheckpointFailure;
use krescue::testing::format::offset_checkpoint::OffsetCheckpoint;
use krescue::testing::plan::{RecoveryInputs, StopState};
use test_support::apply::{apply, stored};
use test_support::golden_archive::unpack;
use test_support::memory_dir::MemoryDir;
use test_support::power_cut::{CUTS_ONE_IN, Files, RecordingStorage};
use test_support::random::Random;
use test_support::sweep;
use test_support::volumes::fast_tempdir;

use crate::recovery::golden::{PACKED, VERSIONS, applied, case, names};
use crate::recovery::golden_on_disk::{spec, write};

const MARKER: &str = "d1/.kafka_cleanshutdown";
const POINTS: &str = "d1/recovery-point-offset-checkpoint";

/// The files of a log after Kafka's startup, or the reason why Kafka cannot load it.
type Booted = Result<BTreeMap<String, Option<Vec<u8>>>, String>;

/// Simulates Kafka's startup on the only log of `d1`.
fn boot(files: &Files, name: &str, inputs: &RecoveryInputs) -> Booted {
    boot_in("d1", files, name, inputs)
}

fn boot_in(log_dir: &str, files: &Files, name: &str, inputs: &RecoveryInputs) -> Booted {
    let mut inputs = inputs.clone();
    inputs.on_loss = OnLoss::LikeKafka;
    let log_dir = Path::new(log_dir);
    inputs.stop =
        if files.contains_key(&log_dir.join(".kafka_cleanshutdown")) { StopState::Clean } else { StopState::Unclean };
    let points = log_dir.join("recovery-point-offset-checkpoint");
    let points = files.get(&points).map(Vec::as_slice);
    let parsed = OffsetCheckpoint::parse(points.unwrap_or_default());
    inputs.checkpoint_io_error = matches!(&parsed, Err(error) if error.failure() == CheckpointFailure::Io);
    inputs.recovery_point = parsed.unwrap_or_default().get(&inputs.topic_partition);
    let dir = log_in(log_dir, files, name);
    let plan = dir.plan(&inputs);
    match &plan.verdict {
        verdict if verdict.reaches_end() => Ok(applied(&dir, &plan).files),
        verdict => Err(format!("{verdict:?}")),
    }
}

/// Returns the files of the only log of `d1` that Kafka reads at startup.
fn log(files: &Files, name: &str) -> MemoryDir {
    log_in(Path::new("d1"), files, name)
}

fn log_in(log_dir: &Path, files: &Files, name: &str) -> MemoryDir {
    let prefix = log_dir.join(name);
    MemoryDir {
        name: name.to_owned(),
        files: files
            .iter()
            .filter_map(|(path, bytes)| {
                let file = path.strip_prefix(&prefix).ok()?.to_str()?.to_owned();
                (!file.ends_with(".krescue.tmp")).then(|| (file, Some(bytes.clone())))
            })
            .collect(),
    }
}

/// Checks one tree that a power cut left.
struct Judge<'a> {
    name: &'a str,
    inputs: &'a RecoveryInputs,
    plan: &'a StoredPlan,
    before: &'a Files,
    end: &'a Files,
    right: Vec<Booted>,
}

impl Judge<'_> {
    fn wrong(&self, files: &Files) -> Option<String> {
        let booted = boot(files, self.name, self.inputs);
        if !self.right.iter().any(|right| same(&booted, right)) {
            return Some(match &booted {
                Err(cause) => format!("a boot refuses: {cause}"),
                Ok(found) => format!("a third end: {}", differences(found, &self.right)),
            });
        }
        None
    }

    /// Reports a clean-shutdown marker that exists before the log has reached its planned state.
    fn marked(&self, files: &Files) -> Option<String> {
        let marker = Path::new(MARKER);
        let is_new = files.contains_key(marker) && !self.before.contains_key(marker);
        (is_new && in_log_dir(files) != in_log_dir(self.end))
            .then(|| "a marker beside a log that is not at its end".to_owned())
    }

    /// Reports removed bytes that are not in the quarantine.
    fn lost(&self, files: &Files) -> Option<String> {
        let log = &self.plan.plan.log_dirs[0].partitions[0];
        let kept = log.steps.iter().filter(|step| step.quarantine == Quarantine::Keep);
        for step in kept {
            let from = match &step.action {
                StepAction::SetLen { to, .. } => usize::try_from(*to).unwrap(),
                StepAction::Remove { .. }
                | StepAction::Write { .. }
                | StepAction::CopyPart { .. }
                | StepAction::Allocate { .. } => 0,
                StepAction::RemoveDir
                | StepAction::Rename { .. }
                | StepAction::Restore { .. }
                | StepAction::Append { .. }
                | StepAction::CopyOut { .. }
                | StepAction::MoveDir { .. }
                | StepAction::SetOwner { .. } => continue,
                other => panic!("unknown step: {other:?}"),
            };
            let path = Path::new("d1").join(self.name).join(&step.file);
            let Some(old) = self.before.get(&path) else {
                continue;
            };
            let in_quarantine =
                || files.iter().any(|(path, bytes)| path.starts_with("quarantine") && *bytes == old[from..]);
            if files.get(&path) != Some(old) && !in_quarantine() {
                return Some(format!("{} is cut and not kept", step.file));
            }
        }
        None
    }
}

/// Compares the results of two startups. A snapshot without producers may be missing if a newer one exists.
fn same(found: &Booted, right: &Booted) -> bool {
    let (Ok(found), Ok(right)) = (found, right) else {
        return found == right;
    };
    let newest = right.keys().rfind(|name| name.ends_with(".snapshot"));
    let counts = |(name, bytes): &(&String, &Option<Vec<u8>>)| {
        let says_nothing = bytes.as_ref().is_some_and(|bytes| bytes.len() == 10);
        !(name.ends_with(".snapshot") && says_nothing && Some(*name) != newest)
    };
    found.iter().filter(counts).eq(right.iter().filter(counts))
}

fn in_log_dir(files: &Files) -> Files {
    let counts = |path: &&std::path::PathBuf| path.starts_with("d1") && !path.ends_with(".lock");
    files.iter().filter(|(path, _)| counts(path)).map(|(path, bytes)| (path.clone(), bytes.clone())).collect()
}

fn differences(found: &BTreeMap<String, Option<Vec<u8>>>, right: &[Booted]) -> String {
    let Some(Ok(want)) = right.first() else {
        return format!("{right:?} wanted");
    };
    let names: std::collections::BTreeSet<_> = found.keys().chain(want.keys()).collect();
    let len = |files: &BTreeMap<String, Option<Vec<u8>>>, name: &String| {
        files.get(name).map(|bytes| bytes.as_ref().map(Vec::len))
    };
    names
        .into_iter()
        .filter(|name| found.get(*name) != want.get(*name))
        .map(|name| format!("{name}: {:?}, not {:?}", len(found, name), len(want, name)))
        .collect::<Vec<_>>()
        .join("; ")
}

/// An apply during which the power is cut.
struct Cut<'a> {
    what: String,
    root: &'a Path,
    name: &'a str,
    inputs: &'a RecoveryInputs,
    hand_over: HandOver,
    /// Whether the apply is then undone, also with power cuts.
    is_undone: bool,
}

impl Cut<'_> {
    /// Applies a plan, cuts the power at every point and simulates a startup. Returns the number of trees checked.
    fn everywhere(&self, failures: &mut Vec<String>) -> usize {
        let name = self.name;
        let inputs = self.inputs;
        let state = fast_tempdir();
        let mut spec = spec(&self.root.join("d1"), inputs);
        spec.hand_over = self.hand_over;
        spec.decisions.others = inputs.on_loss;
        spec.quarantine = Some(self.root.join("quarantine"));
        let plan = stored(state.path(), spec);
        let storage = RecordingStorage::new(self.root);
        let outcome = apply(&storage, state.path(), &plan);
        assert_eq!(outcome, JobOutcome::Done, "{}", self.what);
        let recording = storage.into_recording();
        let before = recording.before();
        let end = recording.end();
        let right = self.right_ends(&before, &end);
        let judge = Judge { name, inputs, plan: &plan, before: &before, end: &end, right };
        let mut booted = 0;
        recording.cuts(1, |cut, files| {
            booted += 1;
            let wrong = judge.wrong(&files);
            let wrong = wrong.or_else(|| judge.marked(&files));
            let wrong = wrong.or_else(|| judge.lost(&files));
            if let Some(wrong) = wrong {
                failures.push(format!("{}, {cut}: {wrong}", self.what));
            }
        });
        if self.is_undone {
            booted += self.undone_everywhere(state.path(), judge, failures);
        }
        booted
    }

    /// Undoes the apply with a power cut at every point. A startup must give the same result as before or after the
    /// apply.
    fn undone_everywhere(&self, state: &Path, judge: Judge<'_>, failures: &mut Vec<String>) -> usize {
        let undo = match plan_undo(state, &judge.plan.hash, self.inputs.now) {
            Ok(made) => PlanStore::new(state).save(made).unwrap(),
            // Nothing was changed.
            Err(EngineError::CannotUndo { .. }) => return 0,
            Err(error) => panic!("{}: {error}", self.what),
        };
        let storage = RecordingStorage::new(self.root);
        let outcome = apply(&storage, state, &undo);
        assert_eq!(outcome, JobOutcome::Done, "{}, undone", self.what);
        let recording = storage.into_recording();
        let end = recording.end();
        assert!(in_log_dir(&end) == in_log_dir(judge.before), "{}", self.what);
        let judge = Judge { before: judge.end, end: &end, ..judge };
        let mut booted = 0;
        recording.cuts(2, |cut, files| {
            booted += 1;
            if let Some(wrong) = judge.wrong(&files) {
                failures.push(format!("{}, undone, {cut}: {wrong}", self.what));
            }
        });
        booted
    }

    fn right_ends(&self, before: &Files, end: &Files) -> Vec<Booted> {
        let name = self.name;
        let inputs = self.inputs;
        // A second startup may add leader epochs that a stale entry kept out of the first.
        let mut unmarked = end.clone();
        unmarked.remove(Path::new(MARKER));
        let mut unpointed = unmarked.clone();
        match before.get(Path::new(POINTS)) {
            Some(points) => unpointed.insert(POINTS.into(), points.clone()),
            None => unpointed.remove(Path::new(POINTS)),
        };
        vec![
            Ok(log(end, name).files),
            boot(before, name, inputs),
            boot(end, name, inputs),
            boot(&unmarked, name, inputs),
            boot(&unpointed, name, inputs),
        ]
    }
}

#[test]
fn a_power_cut_anywhere_ends_as_planned_or_as_before() {
    let files = unpack(PACKED);
    let mut failures = Vec::new();
    let mut booted = 0;
    for (number, name) in sweep::slice(names(&files).iter().enumerate(), 6) {
        let case = case(&files, name, VERSIONS[1]);
        // `Clean` includes all steps of the other modes, which differ only in where they stop.
        let hand_over = match number % 8 {
            0 => HandOver::Verify,
            1 => HandOver::None,
            _ => HandOver::Clean,
        };
        // Most cases are logs of a killed broker.
        let marked = if number % 3 == 0 || name.contains("snapshot") { [false, true].as_slice() } else { &[false] };
        for marked in marked.iter().copied() {
            let mut inputs = case.inputs.clone();
            if marked {
                inputs.stop = StopState::Clean;
            }
            // Where Kafka would delete valid records, every second case truncates only the damaged segment.
            if number % 2 == 0 {
                inputs.on_loss = OnLoss::CutHere;
            }
            let plan = case.dir.plan(&inputs);
            let nothing_to_do = marked && plan.verdict == Verdict::Nothing;
            if !plan.verdict.reaches_end() || nothing_to_do {
                continue;
            }
            let root = fast_tempdir();
            write(&case.dir, &files, name, &root.path().join("d1"));
            if marked {
                std::fs::write(root.path().join(MARKER), "").unwrap();
            }
            let cut = Cut {
                what: format!("{name}, marked {marked}"),
                root: root.path(),
                name: &case.dir.name,
                inputs: &inputs,
                hand_over,
                is_undone: number % 3 == 0,
            };
            booted += cut.everywhere(&mut failures);
        }
    }
    println!("{booted} trees booted");
    assert!(failures.is_empty(), "{} of {booted}\n{}", failures.len(), failures.join("\n"));
    sweep::assert_enough(booted > sweep::share(1000, CUTS_ONE_IN), format_args!("{booted}"));
}

/// Each log is randomly damaged one to three times.
#[test]
fn a_power_cut_with_random_damage_ends_as_planned_or_as_before() {
    let seeds = sweep::seeds(1..11, 4);
    // The fixed seeds are regression cases for a wrong order of steps.
    let found_once = [1224, 1357, 1469];
    let files = unpack(PACKED);
    let names = names(&files);
    let mut failures = Vec::new();
    let mut booted = 0;
    for seed in seeds.clone().chain(found_once) {
        let mut random = Random::new(seed);
        let name = &names[random.below(names.len())];
        let mut case = case(&files, name, VERSIONS[random.below(2)]);
        let damages: Vec<String> = (0..=random.below(3)).map(|_| damage(&mut case.dir, &mut random)).collect();
        if !case.dir.plan(&case.inputs).verdict.reaches_end() {
            continue;
        }
        let root = fast_tempdir();
        write(&case.dir, &files, name, &root.path().join("d1"));
        let cut = Cut {
            what: format!("seed {seed}, {name} {}, {damages:?}", case.inputs.version),
            root: root.path(),
            name: &case.dir.name,
            inputs: &case.inputs,
            hand_over: HandOver::Clean,
            is_undone: seed % 2 == 0,
        };
        booted += cut.everywhere(&mut failures);
    }
    println!("{booted} trees booted");
    assert!(failures.is_empty(), "{} of {booted}\n{}", failures.len(), failures.join("\n"));
    sweep::assert_enough(booted > sweep::share(20 * seeds.count(), CUTS_ONE_IN), format_args!("{booted}"));
}

/// Damages one file and returns a description of the damage.
fn damage(dir: &mut MemoryDir, random: &mut Random) -> String {
    let plain: Vec<String> =
        dir.files.iter().filter(|(_, bytes)| bytes.is_some()).map(|(name, _)| name.clone()).collect();
    let name = plain[random.below(plain.len())].clone();
    let how = random.below(5);
    let Some(Some(bytes)) = dir.files.get_mut(&name) else {
        return String::new();
    };
    let at = random.below(bytes.len() + 1);
    match how {
        0 => drop(dir.files.remove(&name)),
        1 => bytes.truncate(at),
        2 => bytes.extend(std::iter::repeat_n(0, 1 + random.below(5000))),
        3 => bytes.extend((0..=random.below(40)).map(|n| u8::try_from(n).unwrap())),
        _ => {
            if let Some(byte) = bytes.get_mut(at) {
                *byte ^= 1 << random.below(8);
            }
        }
    }
    format!("{name} {how} at {at}")
}
