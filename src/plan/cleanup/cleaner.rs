//! Estimates what Kafka's log cleaner would free of a partition, and the space that it needs for that.
//!
//! The cleaner writes a compacted *copy* of the segments before it deletes them, which can fill the volume. The
//! estimate is for a run now, or for the runs that the cleaner makes soon after a stopped broker starts. A *short lag*
//! is the low `max.compaction.lag.ms` that krescue suggests to force a run. Its lowest value, `ROLL_MS`, is 5 minutes,
//! after which Kafka also rolls the active segment.
//!
//! `kept_share` estimates what stays, from earlier runs or a sample of the keys. Of newly written bytes, the share
//! `lasting` stays for good, and the share `at_most` may stay. The next run also keeps `key_set_bytes`, for recurring
//! keys that the cleaner has not seen yet. `offset_share` is the share of cleaned offsets that still have a record.
//! `is_proved_by(history, ahead)` checks that `history` bytes are enough to predict the next `ahead` bytes.

use std::path::PathBuf;

use super::remedy::ROLL_MS;
use crate::format::quantity::size_text;
use crate::log::{FindingCode, Severity};
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect};
use crate::plan::retention::kept_share::KeptShare;
use crate::plan::retention::{CompactionFacts, DirtyPart, RetainedLog, RetentionReason, StaleSegmentKind, is_internal};
use crate::plan::volumes::{CLEANER_BACKOFF_MS, CleanerSettings, float, is_proved_by, whole};
use crate::terms::{Offset, Timestamp};

/// The copy is an estimate, and the producers keep writing. So the cleaner needs this many times its size.
const COPY_MARGIN: f64 = 1.25;
/// A sample misses rare keys, so `key_set_bytes` is multiplied by this for an upper bound.
const KEY_SET_MARGIN: u64 = 2;

/// An active segment with this share of `segment.bytes` rolls at one of the next writes.
const FULL_SHARE: f64 = 0.99;

/// An estimate of the tombstones in some segments.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct TombstoneAmount {
    pub(crate) count: u64,
    pub(crate) bytes: u64,
}

/// The tombstones in each part of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Tombstones {
    /// Those in the cleaned part that are past `delete.retention.ms`. They stay until the cleaner runs again.
    pub(crate) expired: TombstoneAmount,
    pub(crate) dirty: TombstoneAmount,
    pub(crate) active: TombstoneAmount,
}

/// Why no setting makes the cleaner shrink a large compacted topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum CleanerObstacle {
    /// The cleaner has kept most of its records. `deletes` says whether its policy includes `delete`, and
    /// `is_confirmed` whether a sample shows that the keys are still new.
    NewKeys { topic: String, deletes: bool, is_confirmed: bool },
    /// A volume lacks these bytes for the cleaner's copy, with this `delay`.
    NoRoom { topic: String, missing: u64, delay: DeleteDelay },
    /// The cleaner is disabled, has died, or has marked a partition as uncleanable.
    NotRunning { topic: String },
    /// Most of its records are newer than `min.compaction.lag.ms`.
    MinLag { topic: String },
}

/// The bytes that a stopped broker's volume must gain for the startup and for the cleaner's first copies.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CleanerNeed {
    pub(crate) dir: PathBuf,
    /// With less, the log dir goes offline.
    pub(crate) min_bytes: u64,
    pub(crate) bytes_with_margin: u64,
}

impl CleanerNeed {
    /// Returns the warning for the volume once it has `gained` some bytes. `text` describes the copy.
    pub(crate) fn warning(&self, text: String, gained: u64) -> Problem {
        let next = format!(
            "Make {} of room for the log cleaner: enlarge the volume, or free space. Until then, the broker can run \
             with log.cleaner.enable=false.",
            size_text(self.bytes_with_margin.saturating_sub(gained))
        );
        let problem = Problem::new(FindingCode::SpaceStillMissing, StartupEffect::FailsLater, text);
        problem.severity(Severity::Warning).kind(ProblemKind::CleanerCopy).dir(&self.dir).next(next)
    }
}

/// The bytes that the cleaner copies.
///
/// A write that rolls the active segment can make it copy a log again, while the old files of its first run remain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct CleanerCopies {
    /// The copy of the first of two runs. It is 0 if there is only one run.
    pub(crate) before_roll: u64,
    /// The copy of the only run, or of the second.
    pub(crate) last: u64,
}

impl CleanerCopies {
    pub(crate) fn plus(self, other: Self) -> Self {
        Self { before_roll: self.before_roll + other.before_roll, last: self.last + other.last }
    }

    /// Returns how many of these bytes are on the volume twice at the same time. `log` has the settings.
    pub(crate) fn peak(self, log: &RetainedLog, delay: DeleteDelay) -> u64 {
        let largest = log.facts.segments.iter().map(|segment| segment.bytes).max().unwrap_or(0);
        let segment_bytes = segment_bytes(log).max(largest);
        let settings = match delay {
            DeleteDelay::AsSet => CleanerSettings::of(&log.config),
            DeleteDelay::Zero => CleanerSettings { delete_delay_ms: 0, ..CleanerSettings::of(&log.config) },
        };
        whole(settings.second_copy_bytes(float(self.before_roll), float(self.last), segment_bytes))
    }

    pub(crate) fn needed_space(self, log: &RetainedLog, delay: DeleteDelay) -> u64 {
        whole(COPY_MARGIN * float(self.peak(log, delay)))
    }
}

/// The `file.delete.delay.ms` with which the cleaner runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DeleteDelay {
    AsSet,
    Zero,
}

/// What a run of the cleaner would do to one log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct CleanerRun {
    /// The bytes that it frees without a further write, and those that it frees once the active segment has rolled.
    pub(super) freed_now: u64,
    pub(super) freed_after_roll: u64,
    /// The most that it copies. This assumes that no tombstone removes a record, because its key may have no value.
    pub(super) copies: CleanerCopies,
    /// Whether Kafka will run it without any change.
    pub(super) is_due: bool,
}

impl CleanerRun {
    /// Estimates the run that a short `max.compaction.lag.ms` causes. Overwritten records count as freed only if
    /// earlier runs or a sample of the keys show how many there are.
    pub(super) fn estimate(log: &RetainedLog, tombstones: Tombstones, now: Timestamp) -> Self {
        let Some(dirty) = dirty_part(log, now) else { return Self::default() };
        let active_bytes = log.facts.segments.last().map_or(0, |active| active.bytes);
        // A roll helps only if the active segment is what stops the cleaner, and the minimum lag is short enough.
        let reaches_active = dirty.limited_by == RetentionReason::Active && log.limits.min_compaction_lag_ms <= ROLL_MS;
        let closed = UncompactedPart { bytes: dirty.dirty_bytes, tombstones: tombstones.dirty };
        let after_roll = if reaches_active { closed.with(active_bytes, tombstones.active) } else { closed };
        if after_roll.bytes == 0 {
            return Self::default();
        }
        // Each new tombstone is taken to remove one cleaned record of average size.
        let freed_of_cleaned = |part: UncompactedPart| {
            let deleted = whole(float(part.tombstones.count) * cleaned_record_bytes(log, &dirty).unwrap_or(0.0));
            deleted.saturating_add(tombstones.expired.bytes).min(dirty.clean_bytes)
        };
        let freed =
            |part: UncompactedPart| freed_of_cleaned(part) + expected_overwritten(log, part.value_bytes()).unwrap_or(0);
        // `is_passed_over` suggests that the cleaner has marked the log as uncleanable.
        let can_run = is_cleaner_running(log) && !dirty.is_passed_over;
        let share = max_kept_share(log, dirty.clean_bytes, after_roll.bytes);
        let key_set =
            log.limits.evidence.kept_share.map_or(0, |kept| kept.key_set_bytes.saturating_mul(KEY_SET_MARGIN));
        // The copy has the cleaned part, the new tombstones, and the new values that may not be overwritten.
        let copy_bytes = |part: UncompactedPart| {
            let values = whole(share * float(part.value_bytes())).saturating_add(key_set).min(part.value_bytes());
            dirty.clean_bytes + (part.bytes - part.value_bytes()) + values
        };
        let runs_twice = closed.bytes > 0 && active_bytes > 0;
        let before_roll = if runs_twice { copy_bytes(closed) } else { 0 };
        Self {
            freed_now: if can_run && closed.bytes > 0 { freed(closed) } else { 0 },
            freed_after_roll: if can_run { freed(after_roll) } else { 0 },
            copies: CleanerCopies { before_roll, last: copy_bytes(after_roll) },
            is_due: dirty.is_due,
        }
    }
}

/// Segments that the cleaner has not compacted yet.
#[derive(Debug, Clone, Copy)]
struct UncompactedPart {
    bytes: u64,
    tombstones: TombstoneAmount,
}

impl UncompactedPart {
    fn with(self, bytes: u64, more: TombstoneAmount) -> Self {
        let old = self.tombstones;
        let tombstones = TombstoneAmount { count: old.count + more.count, bytes: old.bytes + more.bytes };
        Self { bytes: self.bytes + bytes, tombstones }
    }

    fn value_bytes(self) -> u64 {
        self.bytes.saturating_sub(self.tombstones.bytes)
    }
}

/// Returns how many of `new_bytes` the cleaner is expected to remove. Its earlier runs or the keys show that.
fn expected_overwritten(log: &RetainedLog, new_bytes: u64) -> Option<u64> {
    let kept = log.limits.evidence.kept_share?;
    Some(whole((1.0 - kept.lasting) * float(new_bytes)).saturating_sub(kept.key_set_bytes))
}

/// Returns the bytes that the next run is expected to keep. This is a best guess for warnings, and no upper bound.
pub(crate) fn expected_kept(log: &RetainedLog, part: &DirtyPart) -> Option<u64> {
    Some(part.clean_bytes + part.dirty_bytes.saturating_sub(expected_overwritten(log, part.dirty_bytes)?))
}

/// Returns the highest share of `new_bytes` that the cleaner may keep.
fn max_kept_share(log: &RetainedLog, cleaned_bytes: u64, new_bytes: u64) -> f64 {
    let at_most = log.limits.evidence.kept_share.map(|kept| kept.at_most);
    if !is_internal(&log.facts.topic_partition.topic) {
        return at_most.unwrap_or(1.0);
    }
    // Kafka's internal topics rewrite few keys, so assume that nothing new stays, unless the cleaned part is large
    // enough to show otherwise.
    if is_proved_by(cleaned_bytes, new_bytes) { at_most.unwrap_or(0.0) } else { 0.0 }
}

/// Returns the average size of a record in the cleaned part, which is what a tombstone frees.
pub(crate) fn cleaned_record_bytes(log: &RetainedLog, dirty: &DirtyPart) -> Option<f64> {
    let offsets = dirty.first_dirty.0.abs_diff(log.facts.segments.first()?.base_offset.0);
    let records = log.limits.evidence.kept_share?.offset_share? * float(offsets);
    Some(float(dirty.clean_bytes) / records.max(1.0))
}

pub(super) fn is_cleaner_running(log: &RetainedLog) -> bool {
    log.limits.cleaner_enabled && !log.limits.cleaner_gave_up && !log.limits.evidence.cleaner_died
}

/// Checks whether the cleaner has kept most records of `log`, in a part that is large enough to tell about the rest.
pub(super) fn has_new_keys(log: &RetainedLog) -> bool {
    let active = log.facts.segments.last().map_or(0, |active| active.bytes);
    let is_proved = is_proved_by(log.facts.bytes() - active, active);
    is_proved && log.limits.evidence.kept_share.is_some_and(KeptShare::has_mostly_new_keys)
}

/// Checks whether `min.compaction.lag.ms` keeps the cleaner from most of `log`.
pub(super) fn is_mostly_too_new(log: &RetainedLog, now: Timestamp) -> bool {
    dirty_part(log, now).is_some_and(|part| {
        part.limited_by == RetentionReason::CompactionLag && part.clean_bytes + part.dirty_bytes < log.facts.bytes() / 2
    })
}

/// Returns the `max.compaction.lag.ms` that makes the cleaner act now. Kafka rejects one below the minimum lag.
pub(super) fn short_lag_ms(log: &RetainedLog) -> i64 {
    log.limits.min_compaction_lag_ms.max(ROLL_MS)
}

/// Returns the longest time until the cleaner begins with the closed segments of a log with this
/// `max.compaction.lag.ms`.
pub(crate) fn cleaner_wait_ms(lag_ms: u64) -> u64 {
    lag_ms.saturating_add(CLEANER_BACKOFF_MS)
}

pub(super) fn has_short_lag(log: &RetainedLog) -> bool {
    log.limits.max_compaction_lag_ms <= short_lag_ms(log)
}

fn dirty_part(log: &RetainedLog, now: Timestamp) -> Option<DirtyPart> {
    CompactionFacts { log: &log.facts, limits: &log.limits, now }.dirty_part()
}

fn segment_bytes(log: &RetainedLog) -> u64 {
    u64::try_from(log.config.segment_bytes.value).unwrap_or(0)
}

/// Returns the bytes that a volume with `free` bytes lacks, if the cleaner makes these `runs` on one topic's `logs`.
pub(super) fn missing_for_copy(
    logs: &[&RetainedLog],
    runs: &dyn Fn(&RetainedLog) -> CleanerRun,
    delay: DeleteDelay,
    free: u64,
) -> u64 {
    let copies = logs.iter().map(|log| runs(log).copies).fold(CleanerCopies::default(), CleanerCopies::plus);
    let needed = logs.iter().map(|log| copies.needed_space(log, delay)).max().unwrap_or(0);
    // A run that is under way has written some of its copy: the `.cleaned` and `.swap` files among the `leftovers`.
    let written =
        logs.iter().flat_map(|log| &log.facts.leftovers).filter(|file| file.kind != StaleSegmentKind::Deleted);
    needed.saturating_sub(free).saturating_sub(written.map(|file| file.allocated).sum())
}

/// Works like [`missing_for_copy`] for `logs` whose tombstones are unknown.
pub(crate) fn max_missing_for_copy(logs: &[&RetainedLog], delay: DeleteDelay, free: u64, now: Timestamp) -> u64 {
    missing_for_copy(logs, &|log| CleanerRun::estimate(log, Tombstones::default(), now), delay, free)
}

/// Works like [`missing_for_copy`], but only for logs that are due or being copied. No new setting stops those runs.
pub(crate) fn missing_for_begun_runs(logs: &[&RetainedLog], free: u64, now: Timestamp) -> u64 {
    let may_have_begun = |log: &&RetainedLog| {
        let part = dirty_part(log, now);
        // The cleaner reads all dirty keys before it writes its first file.
        let is_due = part.is_some_and(|part| part.is_due || has_short_lag(log) && part.dirty_bytes > 0);
        let is_copying = log.facts.leftovers.iter().any(|file| file.kind != StaleSegmentKind::Deleted);
        log.limits.policy.compacts() && is_cleaner_running(log) && (is_due || is_copying)
    };
    let begun: Vec<_> = logs.iter().copied().filter(may_have_begun).collect();
    let one_run = |log: &RetainedLog| {
        let run = CleanerRun::estimate(log, Tombstones::default(), now);
        CleanerRun { copies: CleanerCopies { before_roll: 0, ..run.copies }, ..run }
    };
    missing_for_copy(&begun, &one_run, DeleteDelay::AsSet, free)
}

/// The runs that the cleaner of a stopped broker makes on one log: at the start, and after the first write.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FirstRuns<'a> {
    pub(crate) log: &'a RetainedLog,
    at_start: Option<DirtyPart>,
    /// It includes the active segment, which that write rolls.
    after_write: Option<DirtyPart>,
    /// Whether the active segment is older than `max.compaction.lag.ms`.
    is_overdue: bool,
}

impl<'a> FirstRuns<'a> {
    /// Predicts whether the cleaner runs at the start, and whether the first write rolls the active segment and makes
    /// it run again. Returns `None` if it does neither.
    pub(crate) fn predict(log: &'a RetainedLog, now: Timestamp) -> Option<Self> {
        let limits = &log.limits;
        if !limits.cleaner_enabled || !limits.policy.compacts() {
            return None;
        }
        let part = dirty_part(log, now)?;
        let active = log.facts.segments.last()?;
        let age = |since: Timestamp| now.0.saturating_sub(since.0);
        let first_age = age(log.facts.active_since.unwrap_or(active.largest_timestamp));
        let is_full = float(active.bytes) >= FULL_SHARE * float(segment_bytes(log));
        let rolls = active.bytes > 0 && (is_full || first_age > limits.segment_ms - limits.max_jitter_ms());
        let is_cleanable = part.limited_by == RetentionReason::Active
            && log.facts.open_transaction.is_none()
            && age(active.largest_timestamp).max(0) >= limits.min_compaction_lag_ms;
        let with_active =
            DirtyPart { dirty_bytes: part.dirty_bytes + active.bytes, first_uncleanable: Offset(i64::MAX), ..part };
        let runs = Self {
            log,
            at_start: part.is_due.then_some(part),
            after_write: (rolls && is_cleanable).then_some(with_active),
            is_overdue: first_age > limits.max_compaction_lag_ms,
        };
        (part.is_due || runs.due_after_write(0).is_some()).then_some(runs)
    }

    /// Returns the run after the first write, if the run at the start has `kept` these bytes.
    fn due_after_write(&self, kept: u64) -> Option<DirtyPart> {
        let part = self.after_write?;
        let (clean, dirty) = match self.at_start {
            Some(first) => (kept, part.dirty_bytes - first.dirty_bytes),
            None => (part.clean_bytes, part.dirty_bytes),
        };
        let is_dirty = float(dirty) > self.log.limits.min_cleanable_dirty_ratio * float(clean + dirty);
        (self.is_overdue || is_dirty).then_some(part)
    }

    pub(crate) fn max_copied_bytes(&self) -> u64 {
        self.at_start.iter().chain(&self.after_write).map(|part| part.clean_bytes + part.dirty_bytes).sum()
    }

    /// Returns the copies. `kept` returns the bytes that stay of a part.
    pub(crate) fn copies(&self, mut kept: impl FnMut(&DirtyPart) -> u64) -> CleanerCopies {
        let first = self.at_start.as_ref().map_or(0, &mut kept);
        match self.due_after_write(first) {
            Some(part) => CleanerCopies { before_roll: first, last: kept(&part) },
            None => CleanerCopies { before_roll: 0, last: first },
        }
    }
}
