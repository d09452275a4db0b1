//! Detects how far an interrupted apply got: with each partition's steps, and with each log dir's clean shutdown marker
//! and checkpoints.
//!
//! A kill leaves a prefix of the steps. A power failure leaves a prefix plus any subset of one stage (the steps between
//! two syncs). A [`StepMatcher`] simulates the steps from the planned file stamps onward, and takes the first state
//! that matches the disk. If none matches, the error names a file that differs.
//!
//! A *step* is one file operation. A *stamp* is the name, inode, length and modification time of a planned file. An
//! *undo* is a plan too. Its `Append` and `Restore` steps put back the backups (`kept`) of an earlier plan.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use std::path::{Path, PathBuf};

use super::checks::{check_log_dir_unchanged, find_applied_steps};
use super::dir_files::{top_level_undo_steps, written_checkpoints};
use super::metadata_log::is_krescue_file;
use super::relocation::count_applied_move_steps;
use super::repair::entry_path;
use super::run::is_unlisted_log_dir;
use super::salvage::repaired_mtime;
use super::stamps::{StampError, stale_file_error};
use crate::disk::{FileStat, LogDirListing, RealStorage, Storage};
use crate::engine::backup::journal::JournalContents;
use crate::engine::job::folder::JobDir;
use crate::engine::job::handle::{JobState, list_jobs};
use crate::engine::read::dir_facts::STAMPED_FILES;
use crate::engine::read::file_bytes::{hash_range, have_same_bytes, is_zeros};
use crate::engine::{JobOutcome, PlanStore, StoredPlan};
use crate::format::file_name::CLEAN_SHUTDOWN_MARKER;
use crate::plan::{FileOwner, FileStamp, HandOver, LogDirPlan, PartitionPlan, SavedFile, Step, StepAction, Verdict};

/// How strictly a file must match its stamp.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::engine) enum StampStrictness {
    SameInode,
    /// A copy with the same length and modification time is enough, such as one that an undo restored.
    AllowCopy,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(in crate::engine) struct AppliedSteps {
    pub(in crate::engine) prefix_len: usize,
    /// The indexes of further applied steps. All are in the same stage as the first pending step.
    pub(in crate::engine) after_prefix: BTreeSet<usize>,
}

impl AppliedSteps {
    pub(in crate::engine) fn contains(&self, number: usize) -> bool {
        number < self.prefix_len || self.after_prefix.contains(&number)
    }

    pub(in crate::engine) fn is_empty(&self) -> bool {
        self.prefix_len == 0 && self.after_prefix.is_empty()
    }

    pub(in crate::engine) fn count(&self) -> usize {
        self.prefix_len + self.after_prefix.len()
    }

    pub(in crate::engine) fn pending<'a>(&self, steps: &'a [Step]) -> impl Iterator<Item = &'a Step> {
        steps.iter().enumerate().filter(|(number, _)| !self.contains(*number)).map(|(_, step)| step)
    }
}

impl From<usize> for AppliedSteps {
    fn from(prefix_len: usize) -> Self {
        Self { prefix_len, after_prefix: BTreeSet::new() }
    }
}

/// The current files of a partition directory, with what the plan and the journal say about them.
struct CurrentFiles<'a> {
    stats: BTreeMap<String, FileStat>,
    /// The modification times in the final stamps, by name and length.
    final_times: HashMap<(&'a str, u64), i64>,
    /// The backups that an undo appends and the resulting lengths, by file name and position.
    appends: HashMap<(&'a str, u64), (&'a SavedFile, u64)>,
}

/// The state that each file must be in after some steps, by name.
type ExpectedFiles<'a> = BTreeMap<&'a str, ExpectedFile<'a>>;

/// The result of looking for a prefix of the steps that explains the disk.
enum PrefixMatch {
    /// This many steps are applied.
    Found(usize),
    /// The message describes a file that differs in the closest state.
    NotFound(String),
}

#[derive(Debug, Clone, Copy)]
enum ExpectedFile<'a> {
    /// The file is unchanged since planning.
    Stamp(&'a FileStamp),
    /// The file is truncated to `len`. If it is longer, the extra bytes must match the backup.
    Truncated { len: u64, backup: Option<&'a SavedFile> },
    /// The file was written with known content.
    Bytes { len: u64, sha256: &'a str },
    /// The file is a copy of part of another file, or zeros. Only its length is checked.
    Length { len: u64 },
    /// The file was restored from a backup or salvaged, and has a known modification time.
    Restored { len: u64, mtime_ns: i64 },
}

/// The inputs for comparing a partition directory with its plan.
pub(in crate::engine) struct StepMatcher<'a> {
    pub(in crate::engine) storage: &'a dyn Storage,
    pub(in crate::engine) dir: PathBuf,
    pub(in crate::engine) plan: &'a PartitionPlan,
    /// The backups, by step index.
    pub(in crate::engine) backups: Option<&'a BTreeMap<usize, SavedFile>>,
    /// The file stamps that the journal recorded after the last step, if the apply got that far.
    pub(in crate::engine) final_stamps: Option<&'a [FileStamp]>,
    pub(in crate::engine) strictness: StampStrictness,
}

impl<'a> StepMatcher<'a> {
    /// Returns the matcher for a partition of `log_dir` that only an interrupted run of `plan` may have changed.
    pub(super) fn for_resume(storage: &'a dyn Storage, log_dir: &Path, plan: &'a PartitionPlan) -> Self {
        let dir = log_dir.join(&plan.dir_name);
        Self { storage, dir, plan, backups: None, final_stamps: None, strictness: StampStrictness::SameInode }
    }

    /// Returns the applied steps. The error names a file that matches no state of the plan.
    pub(in crate::engine) fn find_applied(&self) -> Result<AppliedSteps, StampError> {
        if let Verdict::Move(_) = self.plan.verdict {
            return count_applied_move_steps(self.storage, &self.dir, self.plan).map(AppliedSteps::from);
        }
        let last_step_removes_dir = self.plan.steps.last().is_some_and(|step| step.action == StepAction::RemoveDir);
        let listed = match self.storage.list(&self.dir) {
            Err(error) if error.is_not_found() && last_step_removes_dir => return Ok(self.plan.steps.len().into()),
            listed => listed?,
        };
        // The plan `owns` all files of a partition dir. In any other directory, it owns only those that its steps name.
        let stats = listed
            .into_iter()
            .filter(|entry| !is_krescue_file(&entry.name) && self.plan.owns(&entry.name))
            .map(|entry| (entry.name, entry.stat))
            .collect();
        let final_stamps = self.final_stamps.unwrap_or_default().iter();
        let current = CurrentFiles {
            stats,
            final_times: final_stamps.map(|stamp| ((stamp.name.as_str(), stamp.len), stamp.mtime_ns)).collect(),
            appends: self.appends(),
        };
        match self.match_prefix(&current)? {
            PrefixMatch::Found(count) => Ok(count.into()),
            PrefixMatch::NotFound(text) => {
                self.match_prefix_and_subset(&current)?.ok_or(StampError::NoMatchingState(text))
            }
        }
    }

    fn expected_at_start(&self) -> ExpectedFiles<'a> {
        let stamps = self.plan.stamps.iter().filter(|stamp| !is_krescue_file(&stamp.name));
        stamps.map(|stamp| (stamp.name.as_str(), ExpectedFile::Stamp(stamp))).collect()
    }

    /// Simulates the steps one by one until no file differs from the disk.
    fn match_prefix(&self, current: &CurrentFiles<'_>) -> Result<PrefixMatch, StampError> {
        let mut expected = self.expected_at_start();
        let mut diffs: BTreeMap<String, String> = BTreeMap::new();
        let update_diff = |name: &str, expected: Option<&ExpectedFile<'a>>, diffs: &mut BTreeMap<String, String>| {
            match self.difference(name, expected, current)? {
                Some(how) => diffs.insert(name.to_owned(), how),
                None => diffs.remove(name),
            };
            Ok::<(), StampError>(())
        };
        for name in current.stats.keys().map(String::as_str).chain(expected.keys().copied()) {
            update_diff(name, expected.get(name), &mut diffs)?;
        }
        // The fewest differences of any state so far, and the description of one of them.
        let mut closest: Option<(usize, String)> = None;
        for done in 0..=self.plan.steps.len() {
            let Some((name, how)) = diffs.first_key_value() else {
                return match self.check_hashes(&expected) {
                    // An old file of equal length looks like the new one, so only part of a stage may be applied.
                    Err(StampError::NoMatchingState(text)) => Ok(PrefixMatch::NotFound(text)),
                    checked => checked.map(|()| PrefixMatch::Found(done + self.owner_steps_done(done))),
                };
            };
            if closest.as_ref().is_none_or(|(count, _)| diffs.len() < *count) {
                let text = format!("{} {how}", self.dir.join(name).display());
                closest = Some((diffs.len(), text));
            }
            if let Some(step) = self.plan.steps.get(done) {
                for name in self.simulate(done, step, &mut expected) {
                    update_diff(name, expected.get(name), &mut diffs)?;
                }
            }
        }
        Ok(PrefixMatch::NotFound(closest.map_or_default(|(_, text)| text)))
    }

    /// Looks for a match with a prefix of whole stages plus a subset of the next stage.
    fn match_prefix_and_subset(&self, current: &CurrentFiles<'_>) -> Result<Option<AppliedSteps>, StampError> {
        let mut expected = self.expected_at_start();
        let mut stage_start = 0;
        for stage in self.plan.steps.chunk_by(|_, next| !next.after_sync) {
            if stage.len() > 1
                && let Some(progress) = self.match_partial_stage(stage_start, stage, &expected, current)?
            {
                return Ok(Some(progress));
            }
            for (number, step) in (stage_start..).zip(stage) {
                self.simulate(number, step, &mut expected);
            }
            stage_start += stage.len();
        }
        Ok(None)
    }

    /// Returns the applied steps if a subset of `stage` explains all files. `stage_start` is the index of its first
    /// step. Gives up if a step of the stage changes no file stamp.
    fn match_partial_stage(
        &self,
        stage_start: usize,
        stage: &'a [Step],
        before_stage: &ExpectedFiles<'a>,
        current: &CurrentFiles<'_>,
    ) -> Result<Option<AppliedSteps>, StampError> {
        let mut expected = before_stage.clone();
        let mut done = BTreeSet::new();
        let all_match = |names: &[&str], expected: &ExpectedFiles<'_>| {
            for name in names {
                if self.difference(name, expected.get(name), current)?.is_some() {
                    return Ok(false);
                }
            }
            Ok::<bool, StampError>(true)
        };
        for (number, step) in (stage_start..).zip(stage) {
            // Only the names matter here, and they do not depend on the state.
            let touched = self.simulate(number, step, &mut BTreeMap::new());
            if touched.is_empty() {
                return Ok(None);
            }
            // If its files no longer look as they did before the step, the step counts as applied.
            if !all_match(&touched, &expected)? {
                self.simulate(number, step, &mut expected);
                done.insert(number);
            }
        }
        let expected_names = expected.keys().copied();
        let names: Vec<&str> = expected_names.chain(current.stats.keys().map(String::as_str)).collect();
        if !all_match(&names, &expected)? {
            return Ok(None);
        }
        match self.check_hashes(&expected) {
            Err(StampError::NoMatchingState(_)) => return Ok(None),
            checked => checked?,
        }
        let leading = (stage_start..stage_start + stage.len()).take_while(|number| done.contains(number));
        let prefix_len = stage_start + leading.count();
        done.retain(|number| *number >= prefix_len);
        Ok(Some(AppliedSteps { prefix_len, after_prefix: done }))
    }

    /// Counts the consecutive `SetOwner` steps from index `done` whose file already has the new owner.
    fn owner_steps_done(&self, done: usize) -> usize {
        let is_applied = |step: &&Step| {
            let StepAction::SetOwner { to, .. } = &step.action else { return false };
            self.storage.stat(&entry_path(&self.dir, &step.file)).is_ok_and(|stat| has_owner(&stat, to))
        };
        self.plan.steps.iter().skip(done).take_while(is_applied).count()
    }

    /// Simulates one step on `expected` and returns the names that it changed.
    fn simulate(&self, number: usize, step: &'a Step, expected: &mut ExpectedFiles<'a>) -> Vec<&'a str> {
        let file = step.file.as_str();
        let new_state = match &step.action {
            StepAction::Remove { .. } => {
                expected.remove(file);
                return vec![file];
            }
            // These steps change no file stamp.
            StepAction::RemoveDir
            | StepAction::SetOwner { .. }
            | StepAction::CopyOut { .. }
            | StepAction::MoveDir { .. } => return Vec::new(),
            StepAction::Rename { to } => {
                if let Some(state) = expected.remove(file) {
                    expected.insert(to, state);
                }
                return vec![file, to];
            }
            StepAction::SetLen { to, .. } => {
                ExpectedFile::Truncated { len: *to, backup: self.backups.and_then(|backups| backups.get(&number)) }
            }
            StepAction::Write { content, .. } => ExpectedFile::Bytes { len: content.len, sha256: &content.sha256 },
            StepAction::CopyPart { len, .. } if let Some(mtime_ns) = repaired_mtime(self.plan, file) => {
                ExpectedFile::Restored { len: *len, mtime_ns }
            }
            StepAction::CopyPart { len, .. } | StepAction::Allocate { len, .. } => ExpectedFile::Length { len: *len },
            StepAction::Restore { kept, .. } => ExpectedFile::Restored { len: kept.len, mtime_ns: kept.mtime_ns },
            StepAction::Append { to, kept, .. } => ExpectedFile::Restored { len: *to, mtime_ns: kept.mtime_ns },
        };
        expected.insert(file, new_state);
        vec![file]
    }

    /// Describes how a file differs from its expected state; `None` if it matches.
    fn difference(
        &self,
        name: &str,
        expected: Option<&ExpectedFile<'_>>,
        files: &CurrentFiles<'_>,
    ) -> Result<Option<String>, StampError> {
        let (expected, stat) = match (expected, files.stats.get(name)) {
            (None, None) => return Ok(None),
            (None, Some(_)) => return Ok(Some("was created".to_owned())),
            (Some(_), None) => return Ok(Some("was deleted".to_owned())),
            (Some(expected), Some(stat)) => (*expected, stat),
        };
        let (len, mtime_ns) = match expected {
            ExpectedFile::Stamp(stamp) => {
                if self.strictness == StampStrictness::SameInode && stamp.inode != stat.inode {
                    return Ok(Some("was replaced".to_owned()));
                }
                (stamp.len, Some(stamp.mtime_ns))
            }
            ExpectedFile::Truncated { len, backup } => {
                if let Some(backup) = backup
                    && self.is_partly_restored(name, len..len + backup.len, stat.len, backup)?
                {
                    return Ok(None);
                }
                // A file that is truncated twice had a different modification time in between.
                (len, files.final_times.get(&(name, len)).copied())
            }
            ExpectedFile::Bytes { len, .. } | ExpectedFile::Length { len } => (len, None),
            ExpectedFile::Restored { len, mtime_ns } => (len, Some(mtime_ns)),
        };
        if let Some(&(kept, to)) = files.appends.get(&(name, len))
            && self.is_partly_restored(name, len..to, stat.len, kept)?
        {
            return Ok(None);
        }
        if stat.len != len {
            return Ok(Some(format!("changed size from {len} to {} bytes", stat.len)));
        }
        let is_modified = mtime_ns.is_some_and(|mtime_ns| mtime_ns != stat.mtime_ns);
        Ok(is_modified.then(|| "was modified".to_owned()))
    }

    /// Collects the plan's `Append` steps by file name and position. Of two steps at one position, the first counts.
    fn appends(&self) -> HashMap<(&'a str, u64), (&'a SavedFile, u64)> {
        let appends = self.plan.steps.iter().rev().filter_map(|step| match &step.action {
            StepAction::Append { from, to, kept } => Some(((step.file.as_str(), *from), (&**kept, *to))),
            _ => None,
        });
        appends.collect()
    }

    /// Checks whether a file of `len` bytes has part of the `removed` range back, as an interrupted undo leaves it.
    fn is_partly_restored(
        &self,
        name: &str,
        removed: Range<u64>,
        len: u64,
        kept: &SavedFile,
    ) -> Result<bool, StampError> {
        if len <= removed.start || len > removed.end {
            return Ok(false);
        }
        let path = self.dir.join(name);
        let same = match &kept.path {
            None => is_zeros(self.storage, &path, removed.start, len),
            Some(backup_path) => {
                have_same_bytes(self.storage, &path, removed.start, backup_path, 0, len - removed.start)
            }
        };
        Ok(same?)
    }

    /// Verifies the hashes of written files, because a matching length proves little.
    fn check_hashes(&self, expected: &ExpectedFiles<'_>) -> Result<(), StampError> {
        for (name, expected) in expected {
            if let ExpectedFile::Bytes { len, sha256 } = expected {
                let path = self.dir.join(name);
                if hash_range(self.storage, &path, 0, *len)? != *sha256 {
                    return Err(StampError::NoMatchingState(format!("{} was modified", path.display())));
                }
            }
        }
        Ok(())
    }
}

pub(super) fn has_owner(stat: &FileStat, owner: &FileOwner) -> bool {
    stat.uid == owner.uid && stat.gid == owner.gid && stat.mode & 0o7777 == owner.mode & 0o7777
}

/// Checks that each top-level file of a log dir is in its state from either before or after the plan.
pub(super) fn check_resumed_dir(
    storage: &dyn Storage,
    dir: &LogDirPlan,
    listing: &LogDirListing,
) -> Result<(), StampError> {
    let written = written_checkpoints(dir);
    for name in STAMPED_FILES {
        let now = listing.entry(name);
        let planned = dir.stamp(name);
        if matches_stamp(planned, now) {
            continue;
        }
        let is_marker = name == CLEAN_SHUTDOWN_MARKER;
        let is_planned_change = match now {
            None => (is_marker && dir.removes_marker) || top_level_undo_steps(dir).any(|step| removes_file(step, name)),
            Some(now) => {
                let mut is_written = false;
                for (_, content) in written.iter().filter(|(written_name, _)| written_name == name) {
                    is_written |= content.len == now.len
                        && hash_range(storage, &dir.path.join(name), 0, now.len)? == content.sha256;
                }
                // A plan may declare a clean shutdown with an empty marker, or remove the broker epoch from Kafka's.
                let leaves_empty_marker = is_marker && (dir.hand_over == HandOver::Clean || dir.empties_marker());
                is_written
                    || (leaves_empty_marker && now.len == 0)
                    || top_level_undo_steps(dir).any(|step| restores_file(step, name, now))
            }
        };
        if !is_planned_change {
            let how = match now {
                None => "was deleted",
                Some(_) if planned.is_none() => "was created",
                Some(_) => "was modified",
            };
            return Err(stale_file_error(&dir.path, name, how));
        }
    }
    Ok(())
}

/// Checks whether a file still has its planned length and modification time. The inode may differ.
pub(in crate::engine) fn matches_stamp(planned: Option<&FileStamp>, now: Option<&FileStat>) -> bool {
    match (planned, now) {
        (None, None) => true,
        (Some(planned), Some(now)) => planned.len == now.len && planned.mtime_ns == now.mtime_ns,
        _ => false,
    }
}

fn removes_file(step: &Step, name: &str) -> bool {
    step.file == name && matches!(step.action, StepAction::Remove { .. })
}

fn restores_file(step: &Step, name: &str, now: &FileStat) -> bool {
    let StepAction::Restore { kept, .. } = &step.action else { return false };
    step.file == name && kept.len == now.len && kept.mtime_ns == now.mtime_ns
}

impl StoredPlan {
    /// Returns the plan of the last job on these log dirs, if that job was interrupted. A refused job does not count.
    pub(crate) fn find_interrupted(state_dir: &Path, log_dirs: &[PathBuf]) -> Option<Self> {
        let mut jobs = list_jobs(state_dir).ok()?;
        // Reading a large plan is slow, so avoid it when no job was interrupted.
        if !jobs.iter().any(|job| is_interrupted(&job.state)) {
            return None;
        }
        jobs.retain(|job| !matches!(job.state, JobState::Ended(JobOutcome::Refused { .. })));
        let store = PlanStore::new(state_dir);
        let (stored, state) = jobs.into_iter().rev().find_map(|job| {
            let stored = store.find(&job.spec.plan).ok()?;
            let is_here = stored.plan.log_dirs.iter().any(|dir| log_dirs.contains(&dir.path));
            is_here.then_some((stored, job.state))
        })?;
        is_interrupted(&state).then_some(stored)
    }

    /// Returns the last cleanup in these log dirs, if it stopped because deleting freed no space, and can be resumed.
    pub(crate) fn find_stalled_cleanup(state_dir: &Path, log_dirs: &[PathBuf]) -> Option<Self> {
        let stored = Self::find_interrupted(state_dir, log_dirs)?;
        let mut jobs = list_jobs(state_dir).ok()?.into_iter();
        let job = jobs.rfind(|job| job.spec.plan == stored.hash && is_interrupted(&job.state))?;
        let is_stalled = JobDir::open(state_dir, &job.id).ok()?.path_of("stalled").exists();
        (is_stalled && stored.half_applied_partitions(state_dir).is_some()).then_some(stored)
    }

    /// Returns the log dir and the name of each partition that has some of its steps applied, but not all.
    ///
    /// Returns `None` if the apply cannot be resumed, for example because a broker has changed the files since.
    pub(crate) fn half_applied_partitions(&self, state_dir: &Path) -> Option<Vec<(&Path, &str)>> {
        let journal = JournalContents::read(state_dir, &self.hash).ok()?;
        let journal = journal.filter(JournalContents::is_interrupted)?;
        let mut found = Vec::new();
        for dir in self.plan.log_dirs.iter().filter(|dir| !is_unlisted_log_dir(dir)) {
            check_log_dir_unchanged(&RealStorage, &self.plan, dir, Some(&journal)).ok()?;
            for log in &dir.partitions {
                let done = find_applied_steps(&RealStorage, dir, log, Some(&journal)).ok()?;
                if (1..log.steps.len()).contains(&done.count()) {
                    found.push((dir.path.as_path(), log.dir_name.as_str()));
                }
            }
        }
        Some(found)
    }
}

fn is_interrupted(state: &JobState) -> bool {
    matches!(state, JobState::Killed | JobState::Ended(JobOutcome::Stopped | JobOutcome::Failed { .. }))
}
