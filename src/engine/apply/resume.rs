//! Detects how far an interrupted apply got: with each partition's steps, and with each log dir's clean shutdown marker
//! and checkpoints.
//!
//! A kill leaves a prefix of the steps. A power failure leaves a prefix plus any subset of one stage (the steps between
//! two syncs). A [`StepMatcher`] simulates the steps from the planned file stamps onward, and takes the first state
//! that matches the disk. If none matches, the error names a file that differs.
//!
//! A *stamp* is the name, inode, length and modification time of a file when the plan was made.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use super::checks::{applied_steps, check_unchanged};
use super::dir_files::{undo_steps, written_checkpoints};
use super::metadata_log::is_own_file;
use super::relocation::moved_steps_done;
use super::repair::entry_path;
use super::run::is_failed_dir;
use super::salvage::repaired_mtime;
use super::stamps::{StampError, changed};
use crate::disk::{FileStat, LogDirListing, RealStorage, Storage};
use crate::engine::backup::journal::JournalContents;
use crate::engine::job::folder::JobDir;
use crate::engine::job::handle::{JobState, list_jobs};
use crate::engine::read::dir_facts::STAMPED;
use crate::engine::read::file_bytes::{hash_range, is_zeros, same_bytes};
use crate::engine::{JobOutcome, PlanStore, StoredPlan};
use crate::format::file_name::CLEAN_SHUTDOWN_MARKER;
use crate::plan::{FileOwner, FileStamp, HandOver, LogDirPlan, PartitionPlan, SavedFile, Step, StepAction, Verdict};

/// How strictly a file must match its stamp.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::engine) enum StampStrictness {
    /// The inode must be the same.
    Same,
    /// A copy with the same length and modification time is enough, such as one that an undo restored.
    OrCopy,
}

/// The set of a partition's steps that are already applied.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(in crate::engine) struct AppliedSteps {
    pub(in crate::engine) prefix_len: usize,
    /// The indexes of further applied steps. All are in the same stage as the first pending step.
    pub(in crate::engine) beyond: BTreeSet<usize>,
}

impl AppliedSteps {
    pub(in crate::engine) fn has(&self, number: usize) -> bool {
        number < self.prefix_len || self.beyond.contains(&number)
    }

    pub(in crate::engine) fn is_none(&self) -> bool {
        self.prefix_len == 0 && self.beyond.is_empty()
    }

    pub(in crate::engine) fn count(&self) -> usize {
        self.prefix_len + self.beyond.len()
    }

    pub(in crate::engine) fn pending<'a>(&self, steps: &'a [Step]) -> impl Iterator<Item = &'a Step> {
        steps.iter().enumerate().filter(|(number, _)| !self.has(*number)).map(|(_, step)| step)
    }
}

impl From<usize> for AppliedSteps {
    fn from(first: usize) -> Self {
        Self { prefix_len: first, beyond: BTreeSet::new() }
    }
}

/// The current files of a partition directory, and the parts of the plan that are looked up for each of them.
struct CurrentFiles<'a> {
    stats: BTreeMap<String, FileStat>,
    /// The modification times in the final stamps, by name and length.
    final_times: HashMap<(&'a str, u64), i64>,
    /// The backups that an undo appends and the resulting lengths, by file name and position.
    appends: HashMap<(&'a str, u64), (&'a SavedFile, u64)>,
}

/// The state that a file must be in after some steps.
#[derive(Debug, Clone, Copy)]
enum ExpectedFile<'a> {
    /// The file is unchanged since planning.
    Stamp(&'a FileStamp),
    /// The file is truncated to `len`. If it is longer, the extra bytes must match the backup.
    Truncated { len: u64, kept: Option<&'a SavedFile> },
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
    pub(in crate::engine) identity: StampStrictness,
}

impl<'a> StepMatcher<'a> {
    /// Returns the matcher for a partition of `log_dir` that only an interrupted run of `plan` may have changed.
    pub(super) fn resuming(storage: &'a dyn Storage, log_dir: &Path, plan: &'a PartitionPlan) -> Self {
        let dir = log_dir.join(&plan.dir_name);
        Self { storage, dir, plan, backups: None, final_stamps: None, identity: StampStrictness::Same }
    }

    /// Returns the applied steps. The error names a file that matches no state of the plan.
    pub(in crate::engine) fn done(&self) -> Result<AppliedSteps, StampError> {
        if let Verdict::Move(_) = self.plan.verdict {
            return moved_steps_done(self.storage, &self.dir, self.plan).map(AppliedSteps::from);
        }
        let listed = match self.storage.list(&self.dir) {
            // The last step removes the dir itself.
            Err(error) if error.is_not_found() && self.removes_dir() => {
                return Ok(self.plan.steps.len().into());
            }
            listed => listed?,
        };
        let stats = listed
            .into_iter()
            .filter(|entry| !is_own_file(&entry.name) && self.plan.owns(&entry.name))
            .map(|entry| (entry.name, entry.stat))
            .collect();
        let final_stamps = self.final_stamps.unwrap_or_default().iter();
        let now = CurrentFiles {
            stats,
            final_times: final_stamps.map(|stamp| ((stamp.name.as_str(), stamp.len), stamp.mtime_ns)).collect(),
            appends: self.appends(),
        };
        match self.prefix(&now)? {
            Ok(done) => Ok(done.into()),
            Err(text) => self.prefix_and_part(&now)?.ok_or(StampError::Changed(text)),
        }
    }

    /// Returns the expected files before the first step.
    fn planned(&self) -> BTreeMap<&'a str, ExpectedFile<'a>> {
        let stamps = self.plan.stamps.iter().filter(|stamp| !is_own_file(&stamp.name));
        stamps.map(|stamp| (stamp.name.as_str(), ExpectedFile::Stamp(stamp))).collect()
    }

    /// Returns the length of the step prefix that matches the disk, or else a description of a file that differs.
    fn prefix(&self, now: &CurrentFiles<'_>) -> Result<Result<usize, String>, StampError> {
        let mut expected = self.planned();
        let mut wrong: BTreeMap<String, String> = BTreeMap::new();
        let compare = |name: &str, expected: Option<&ExpectedFile<'a>>, wrong: &mut BTreeMap<String, String>| {
            match self.mismatch(name, expected, now)? {
                Some(how) => wrong.insert(name.to_owned(), how),
                None => wrong.remove(name),
            };
            Ok::<(), StampError>(())
        };
        for name in now.stats.keys().map(String::as_str).chain(expected.keys().copied()) {
            compare(name, expected.get(name), &mut wrong)?;
        }
        let mut nearest: Option<(usize, String)> = None;
        for done in 0..=self.plan.steps.len() {
            let Some((name, how)) = wrong.first_key_value() else {
                return match self.check_bytes(&expected) {
                    // An old file of equal length looks like the new one, so only part of a stage may be applied.
                    Err(StampError::Changed(text)) => Ok(Err(text)),
                    checked => checked.map(|()| Ok(done + self.owner_steps_done(done))),
                };
            };
            if nearest.as_ref().is_none_or(|(count, _)| wrong.len() < *count) {
                let text = format!("{} {how}", self.dir.join(name).display());
                nearest = Some((wrong.len(), text));
            }
            if let Some(step) = self.plan.steps.get(done) {
                for name in self.advance(done, step, &mut expected) {
                    compare(name, expected.get(name), &mut wrong)?;
                }
            }
        }
        Ok(Err(nearest.map_or_else(String::new, |(_, text)| text)))
    }

    /// Looks for a match with a prefix of whole stages plus a subset of the next stage.
    fn prefix_and_part(&self, now: &CurrentFiles<'_>) -> Result<Option<AppliedSteps>, StampError> {
        let mut expected = self.planned();
        let mut first = 0;
        for stage in self.plan.steps.chunk_by(|_, next| !next.after_sync) {
            if stage.len() > 1
                && let Some(progress) = self.match_partial_stage(first, stage, &expected, now)?
            {
                return Ok(Some(progress));
            }
            for (number, step) in (first..).zip(stage) {
                self.advance(number, step, &mut expected);
            }
            first += stage.len();
        }
        Ok(None)
    }

    /// Returns the progress if a subset of `stage` explains all files. Gives up if a step of the stage changes no file
    /// stamp.
    fn match_partial_stage(
        &self,
        first: usize,
        stage: &'a [Step],
        before: &BTreeMap<&'a str, ExpectedFile<'a>>,
        now: &CurrentFiles<'_>,
    ) -> Result<Option<AppliedSteps>, StampError> {
        let mut expected = before.clone();
        let mut done = BTreeSet::new();
        let fit = |names: &[&str], expected: &BTreeMap<&str, ExpectedFile<'_>>| {
            for name in names {
                if self.mismatch(name, expected.get(name), now)?.is_some() {
                    return Ok(false);
                }
            }
            Ok::<bool, StampError>(true)
        };
        for (number, step) in (first..).zip(stage) {
            // Only the names matter here, and they do not depend on the state.
            let touched = self.advance(number, step, &mut BTreeMap::new());
            if touched.is_empty() {
                return Ok(None);
            }
            if !fit(&touched, &expected)? {
                self.advance(number, step, &mut expected);
                done.insert(number);
            }
        }
        let known = expected.keys().copied();
        let names: Vec<&str> = known.chain(now.stats.keys().map(String::as_str)).collect();
        if !fit(&names, &expected)? {
            return Ok(None);
        }
        match self.check_bytes(&expected) {
            Err(StampError::Changed(_)) => return Ok(None),
            checked => checked?,
        }
        let leading = (first..first + stage.len()).take_while(|number| done.contains(number));
        let first = first + leading.count();
        done.retain(|number| *number >= first);
        Ok(Some(AppliedSteps { prefix_len: first, beyond: done }))
    }

    fn removes_dir(&self) -> bool {
        self.plan.steps.last().is_some_and(|step| step.action == StepAction::RemoveDir)
    }

    /// Counts the consecutive `SetOwner` steps from index `done` whose file already has the new owner.
    fn owner_steps_done(&self, done: usize) -> usize {
        let left = self.plan.steps.get(done..).unwrap_or_default().iter();
        left.take_while(|step| match &step.action {
            StepAction::SetOwner { to, .. } => {
                self.storage.stat(&entry_path(&self.dir, &step.file)).is_ok_and(|now| has_owner(&now, to))
            }
            _ => false,
        })
        .count()
    }

    /// Simulates one step on `expected` and returns the names that it changed.
    fn advance(
        &self,
        number: usize,
        step: &'a Step,
        expected: &mut BTreeMap<&'a str, ExpectedFile<'a>>,
    ) -> Vec<&'a str> {
        let file = step.file.as_str();
        let new = match &step.action {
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
                if let Some(known) = expected.remove(file) {
                    expected.insert(to, known);
                }
                return vec![file, to];
            }
            StepAction::SetLen { to, .. } => {
                ExpectedFile::Truncated { len: *to, kept: self.backups.and_then(|kept| kept.get(&number)) }
            }
            StepAction::Write { content, .. } => ExpectedFile::Bytes { len: content.len, sha256: &content.sha256 },
            StepAction::CopyPart { len, .. } if let Some(mtime_ns) = repaired_mtime(self.plan, file) => {
                ExpectedFile::Restored { len: *len, mtime_ns }
            }
            StepAction::CopyPart { len, .. } | StepAction::Allocate { len, .. } => ExpectedFile::Length { len: *len },
            StepAction::Restore { kept, .. } => ExpectedFile::Restored { len: kept.len, mtime_ns: kept.mtime_ns },
            StepAction::Append { to, kept, .. } => ExpectedFile::Restored { len: *to, mtime_ns: kept.mtime_ns },
        };
        expected.insert(file, new);
        vec![file]
    }

    /// Describes how a file differs from its expected state; `None` if it matches.
    fn mismatch(
        &self,
        name: &str,
        expected: Option<&ExpectedFile<'_>>,
        files: &CurrentFiles<'_>,
    ) -> Result<Option<String>, StampError> {
        let (expected, now) = match (expected, files.stats.get(name)) {
            (None, None) => return Ok(None),
            (None, Some(_)) => return Ok(Some("was created".to_owned())),
            (Some(_), None) => return Ok(Some("was deleted".to_owned())),
            (Some(expected), Some(now)) => (*expected, now),
        };
        let (len, mtime_ns) = match expected {
            ExpectedFile::Stamp(stamp) => {
                if self.identity == StampStrictness::Same && stamp.inode != now.inode {
                    return Ok(Some("was replaced".to_owned()));
                }
                (stamp.len, Some(stamp.mtime_ns))
            }
            ExpectedFile::Truncated { len, kept } => {
                if let Some(kept) = kept
                    && self.is_partly_restored(name, len, len + kept.len, now.len, kept)?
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
            && self.is_partly_restored(name, len, to, now.len, kept)?
        {
            return Ok(None);
        }
        if now.len != len {
            return Ok(Some(format!("changed size from {len} to {} bytes", now.len)));
        }
        let written = mtime_ns.is_some_and(|mtime_ns| mtime_ns != now.mtime_ns);
        Ok(written.then(|| "was modified".to_owned()))
    }

    /// Returns [`CurrentFiles::appends`]. Of two steps at one position, the first counts.
    fn appends(&self) -> HashMap<(&'a str, u64), (&'a SavedFile, u64)> {
        let appends = self.plan.steps.iter().rev().filter_map(|step| match &step.action {
            StepAction::Append { from, to, kept } => Some(((step.file.as_str(), *from), (&**kept, *to))),
            _ => None,
        });
        appends.collect()
    }

    /// Checks whether the bytes after the truncation point are a prefix of the backup, as an interrupted undo leaves
    /// them.
    fn is_partly_restored(
        &self,
        name: &str,
        from: u64,
        to: u64,
        len: u64,
        kept: &SavedFile,
    ) -> Result<bool, StampError> {
        if len <= from || len > to {
            return Ok(false);
        }
        let ours = self.dir.join(name);
        let same = match &kept.path {
            None => is_zeros(self.storage, &ours, from, len),
            Some(path) => same_bytes(self.storage, &ours, from, path, 0, len - from),
        };
        Ok(same?)
    }

    /// Verifies the hashes of written files, because a matching length proves little.
    fn check_bytes(&self, expected: &BTreeMap<&str, ExpectedFile<'_>>) -> Result<(), StampError> {
        for (name, expected) in expected {
            if let ExpectedFile::Bytes { len, sha256 } = expected {
                let path = self.dir.join(name);
                if hash_range(self.storage, &path, 0, *len)? != *sha256 {
                    return Err(StampError::Changed(format!("{} was modified", path.display())));
                }
            }
        }
        Ok(())
    }
}
/// Checks whether a file has this owner, group and mode.
pub(in crate::engine) fn has_owner(now: &FileStat, owner: &FileOwner) -> bool {
    (now.uid, now.gid) == (owner.uid, owner.gid) && now.mode & 0o7777 == owner.mode & 0o7777
}

/// Checks that each top-level file of a log dir is in its state from either before or after the plan.
pub(in crate::engine) fn check_resumed_dir(
    storage: &dyn Storage,
    dir: &LogDirPlan,
    listing: &LogDirListing,
) -> Result<(), StampError> {
    let written = written_checkpoints(dir);
    for name in STAMPED {
        let now = listing.entry(name);
        let planned = dir.stamp(name);
        if is_same(planned, now) {
            continue;
        }
        let is_marker = name == CLEAN_SHUTDOWN_MARKER;
        let ours = match now {
            None => dir.removes_marker && is_marker || undo_steps(dir).any(|step| removes(step, name)),
            Some(now) => {
                let mut is_written = false;
                for (_, content) in written.iter().filter(|(of, _)| of == name) {
                    is_written |= content.len == now.len
                        && hash_range(storage, &dir.path.join(name), 0, now.len)? == content.sha256;
                }
                is_written
                    || is_marker && now.len == 0 && (dir.hand_over == HandOver::Clean || dir.empties_marker())
                    || undo_steps(dir).any(|step| restored(step, name, now))
            }
        };
        if !ours {
            let how = match now {
                None => "was deleted",
                Some(_) if planned.is_none() => "was created",
                Some(_) => "was modified",
            };
            return Err(changed(&dir.path, name, how));
        }
    }
    Ok(())
}

/// Checks whether a file still has its planned length and modification time. The inode may differ.
pub(in crate::engine) fn is_same(planned: Option<&FileStamp>, now: Option<&FileStat>) -> bool {
    match (planned, now) {
        (None, None) => true,
        (Some(planned), Some(now)) => planned.len == now.len && planned.mtime_ns == now.mtime_ns,
        _ => false,
    }
}

fn removes(step: &Step, name: &str) -> bool {
    step.file == name && matches!(step.action, StepAction::Remove { .. })
}

fn restored(step: &Step, name: &str, now: &FileStat) -> bool {
    match &step.action {
        StepAction::Restore { kept, .. } if step.file == name => kept.len == now.len && kept.mtime_ns == now.mtime_ns,
        _ => false,
    }
}

impl StoredPlan {
    /// Returns the plan of the last job on these log dirs, if that job was interrupted. A refused job does not count.
    pub(crate) fn interrupted(state_dir: &Path, log_dirs: &[PathBuf]) -> Option<Self> {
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

    /// Returns the last cleanup in these log dirs, if it stopped because no space came back and can still be resumed.
    pub(crate) fn stalled(state_dir: &Path, log_dirs: &[PathBuf]) -> Option<Self> {
        let stored = Self::interrupted(state_dir, log_dirs)?;
        let mut jobs = list_jobs(state_dir).ok()?.into_iter();
        let job = jobs.rfind(|job| job.spec.plan == stored.hash && is_interrupted(&job.state))?;
        let is_stalled = JobDir::open(state_dir, &job.id).ok()?.file("stalled").exists();
        (is_stalled && stored.half_applied(state_dir).is_some()).then_some(stored)
    }

    /// Returns the log dir and the name of each partition that has some of its steps applied, but not all.
    ///
    /// Returns `None` if the apply cannot be resumed, for example because a broker has changed the files since.
    pub(crate) fn half_applied(&self, state_dir: &Path) -> Option<Vec<(&Path, &str)>> {
        let journal = JournalContents::read(state_dir, &self.hash).ok()?;
        let journal = journal.filter(JournalContents::is_interrupted)?;
        let mut found = Vec::new();
        for dir in self.plan.log_dirs.iter().filter(|dir| !is_failed_dir(dir)) {
            check_unchanged(&RealStorage, &self.plan, dir, Some(&journal)).ok()?;
            for log in &dir.partitions {
                let done = applied_steps(&RealStorage, dir, log, Some(&journal)).ok()?;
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
