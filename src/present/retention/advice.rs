//! Explains why retention or compaction does not do what its settings suggest, and lists the steps that change it. For
//! a compacted partition, it also says why the partition is large and what shrinks it. A *verdict* is krescue's
//! prediction for one segment, such as delete or keep.
//!
//! The log cleaner writes a *copy* of the segments that it compacts. `evidence.missing_for_copy` is the bytes that the
//! volume lacks for it, and `missing_without_delay` the same with `file.delete.delay.ms=0`. `cleaner_change` has the
//! settings that keep a topic from filling its volume. `advised_compaction_lag` is an hour, or the minimum lag if that
//! is longer. `is_internal` means one of Kafka's own topics, whose records krescue never deletes to free space.

use std::fmt::Write as _;

use super::settings::{size_limit_text, time_limit_text};
use super::{policy_text, roll_time, span_text, utc_minute};
use crate::metadata::SettingsTable;
use crate::plan::cleanup::{CleanerObstacle, DeleteDelay, RowName};
use crate::plan::retention::compacted_size::{
    CauseShare, CompactedSize, IgnoredLimits, KeyBytes, PartBytes, SizeCause, advised_compaction_lag,
};
use crate::plan::retention::host::smaller_segment_bytes;
use crate::plan::retention::surprise::{LateWrite, Surprise};
use crate::plan::retention::{HostRetention, LogRetention, RetainedLog, is_internal};
use crate::plan::{AdminRequest, RecordsTo};
use crate::present::cleanup::list::cleaner_obstacle_text;
use crate::present::text;
use crate::terms::{CommandLine, GlobalOptions, Offset, Timestamp, shell};

const HOUR_MS: i64 = 3_600_000;
const DAY_MS: i64 = 24 * HOUR_MS;

pub(crate) const BAR_GLYPHS: [char; 3] = ['█', '▒', '░'];

const TOMBSTONES: &str = "A tombstone stays for delete.retention.ms, and then until the cleaner's next run.";

/// The cause of an unexpected verdict on a partition or of its size, with the steps to take, in order.
#[derive(Debug, Clone)]
pub(crate) struct RetentionAdvice {
    pub(crate) name: &'static str,
    /// The bytes that the cause keeps, if it is about the size.
    pub(crate) bytes: Option<u64>,
    /// Whether a healthy partition usually has this cause.
    pub(crate) is_routine: bool,
    pub(crate) cause: String,
    pub(crate) steps: Vec<AdviceStep>,
}

impl RetentionAdvice {
    /// Returns the advice for a partition whose segments Kafka treats unexpectedly: timestamps in the past or the
    /// future, or data that stays in the active segment. `verdicts` must be for its real limits, not for a preview.
    pub(crate) fn of_surprise(
        log: &RetainedLog,
        verdicts: &LogRetention,
        settings: &SettingsTable,
        now: Timestamp,
    ) -> Option<Self> {
        let surprise = Surprise::find(log, verdicts, now)?;
        let (cause, steps) = match surprise {
            Surprise::OldTimestamps(write) => {
                let (cause, keep) = old_timestamps_advice(log, write, now)?;
                (cause, [keep].into_iter().chain(broker_time_step(log, settings)).collect())
            }
            Surprise::FutureTimestamp { segment, delete_before } => {
                let delete = delete_before.map(|offset| unblock_step(log, offset));
                (future_time_cause(log, segment)?, delete.into_iter().chain(broker_time_step(log, settings)).collect())
            }
            Surprise::ActiveSegment => {
                let (cause, roll) = active_segment(log, verdicts, now);
                // Keep only the step to take now. If the copy needs a setting first, that comes before the roll.
                (cause, with_space_for_copy(log, Vec::from_iter(roll)).into_iter().take(1).collect())
            }
        };
        Some(Self { name: surprise.name(), bytes: None, is_routine: false, cause, steps })
    }

    /// Works like `of_surprise`, but without the advice on the active segment, which `CompactedLog::causes` gives.
    pub(crate) fn of_deletion(
        log: &RetainedLog,
        verdicts: &LogRetention,
        settings: &SettingsTable,
        now: Timestamp,
    ) -> Option<Self> {
        if Surprise::find(log, verdicts, now) == Some(Surprise::ActiveSegment) {
            return None;
        }
        Self::of_surprise(log, verdicts, settings, now)
    }

    /// Returns the advice on what retention deletes, and then that on the `size` of a compacted partition.
    pub(crate) fn all(
        host: &HostRetention,
        settings: &SettingsTable,
        log: &RetainedLog,
        verdicts: &LogRetention,
        size: Option<&CompactedSize>,
    ) -> Vec<Self> {
        let size_advice = size.map_or_default(|size| CompactedLog { host, log, verdicts, size }.causes());
        Self::of_deletion(log, verdicts, settings, host.now).into_iter().chain(size_advice).collect()
    }
}

/// One step that removes a cause.
#[derive(Debug, Clone)]
pub(crate) struct AdviceStep {
    pub(crate) text: String,
    pub(crate) change: AdviceChange,
}

impl AdviceStep {
    fn manual(text: impl Into<String>) -> Self {
        Self { text: text.into(), change: AdviceChange::Manual }
    }

    /// Returns the step that sets a config on the topic of `log`. `assignment` is `key=value`.
    fn setting(text: impl Into<String>, log: &RetainedLog, assignment: String) -> Self {
        let topic = log.facts.topic_partition.topic.clone();
        Self { text: text.into(), change: AdviceChange::Setting { topic, assignment } }
    }

    fn run(text: &str, line: CommandLine) -> Self {
        Self { text: text.to_owned(), change: AdviceChange::Command(line) }
    }

    /// Returns the command. `client_options` connect Kafka's own tools to the cluster.
    pub(crate) fn command(&self, options: &GlobalOptions, client_options: &str) -> Option<String> {
        match &self.change {
            AdviceChange::Plan(request) => Some(request.command_line().with(options).to_string()),
            AdviceChange::Setting { topic, assignment } => Some(format!(
                "kafka-configs.sh {client_options} --alter {} --add-config {}",
                shell::quote_option("--topic", topic),
                shell::quote(assignment)
            )),
            AdviceChange::Command(line) => Some(line.clone().with(options).to_string()),
            AdviceChange::Manual => None,
        }
    }
}

#[derive(Debug, Clone)]
pub(crate) enum AdviceChange {
    /// krescue plans the change.
    Plan(AdminRequest),
    /// The operator sets a permanent config with `kafka-configs.sh`. krescue would treat its own change as temporary.
    Setting { topic: String, assignment: String },
    /// Another command of krescue takes the step.
    Command(CommandLine),
    /// The step has no command.
    Manual,
}

/// Explains records that expire early, and raises `retention.ms`. `write` names their segment and when it was written.
fn old_timestamps_advice(log: &RetainedLog, write: LateWrite, now: Timestamp) -> Option<(String, AdviceStep)> {
    let segment = log.facts.segments.get(write.segment)?;
    let cause = format!(
        "New records have old timestamps: segment {} was written {}, but its newest record is dated {}. Kafka counts \
         retention.ms from the producer's timestamp, so they expire early.",
        text::offset(segment.base_offset),
        text::age(write.at, now),
        text::age(segment.largest_timestamp, now),
    );
    // Add the records' age at the time of writing to the limit, and round up to whole hours or days.
    let delay = write.at.0.saturating_sub(segment.largest_timestamp.0);
    let needed = delay.saturating_add(log.limits.retention_ms);
    let unit = if needed > DAY_MS { DAY_MS } else { HOUR_MS };
    let limit = needed.saturating_add(unit - 1) / unit * unit;
    let step = AdviceStep {
        text: format!("To keep them, raise retention.ms to {}.", span_text(Some(limit))),
        change: AdviceChange::Plan(AdminRequest::Configs {
            topic: log.facts.topic_partition.topic.clone(),
            set: vec![("retention.ms".to_owned(), limit.to_string())],
            reset: Vec::new(),
        }),
    };
    Some((cause, step))
}

fn future_time_cause(log: &RetainedLog, index: usize) -> Option<String> {
    let segment = log.facts.segments.get(index)?;
    let mut cause = format!(
        "Segment {} has a timestamp in the future ({} UTC). Kafka deletes the oldest segments first, so until then \
         retention.ms deletes neither it nor any later segment.",
        text::offset(segment.base_offset),
        utc_minute(segment.largest_timestamp),
    );
    if index + 1 == log.facts.segments.len() {
        cause.push_str(" It can be deleted only after it has rolled.");
    }
    Some(cause)
}

fn unblock_step(log: &RetainedLog, before: Offset) -> AdviceStep {
    AdviceStep {
        text: format!("To unblock retention, delete the records before offset {}.", text::offset(before)),
        change: AdviceChange::Plan(AdminRequest::DeleteRecords {
            partition: log.facts.topic_partition.clone(),
            to: RecordsTo::Offset(before),
        }),
    }
}

/// Returns the step that makes the broker stamp new records, unless it does so already.
fn broker_time_step(log: &RetainedLog, settings: &SettingsTable) -> Option<AdviceStep> {
    if settings.uses_broker_time(&log.facts.topic_partition.topic) {
        return None;
    }
    let assignment = "message.timestamp.type=LogAppendTime".to_owned();
    let text =
        format!("To prevent it, set {assignment}. New records then get the broker's time, which consumers see too.");
    Some(AdviceStep::setting(text, log, assignment))
}

/// Returns how much is in the active segment, and the step that rolls it if its age is known.
fn active_segment(log: &RetainedLog, verdicts: &LogRetention, now: Timestamp) -> (String, Option<AdviceStep>) {
    let active = log.facts.segments.last().map_or(0, |segment| segment.bytes);
    let share = match log.facts.bytes() - active {
        0 => "All data".to_owned(),
        closed if closed <= active / 10 => "Almost all data".to_owned(),
        _ => text::bytes(active),
    };
    let mut cause = format!("{share} is in the active segment, which Kafka never compacts.");
    let Some(rolls_at) = verdicts.active_rolls_at else {
        return (cause, None);
    };
    let append = |when: &str| Some(AdviceStep::manual(format!("To roll it, write a record to the partition{when}.")));
    if rolls_at <= now {
        cause.push_str(" The segment is old enough to roll, but that takes a new record.");
        return (cause, append(""));
    }
    let rolls = roll_time(verdicts, rolls_at, now);
    let _ = write!(cause, " The segment rolls {rolls}, or when it is full.");
    // Kafka rolls at the lower of `segment.ms` and the maximum lag, so the advised lag would not roll it sooner.
    if log.limits.segment_ms <= advised_compaction_lag(&log.limits) {
        return (cause, append(" after that time"));
    }
    (cause, Some(smaller_lag_step(log, "A new record then rolls a segment that")))
}

/// Guards `steps` that make the log cleaner run, whose copy of the segments needs space. If the copy fits only with
/// `file.delete.delay.ms=0`, that setting goes first. If it does not fit even then, a warning replaces the steps.
fn with_space_for_copy(log: &RetainedLog, mut steps: Vec<AdviceStep>) -> Vec<AdviceStep> {
    let is_setting = |step: &AdviceStep| matches!(step.change, AdviceChange::Setting { .. });
    let evidence = &log.limits.evidence;
    let missing_without_delay = evidence.missing_without_delay;
    // Drop the settings if `fills_volume_advice` gives its own, as it does for a topic that will fill the volume.
    if evidence.cleaner_change.is_some() && missing_without_delay == 0 {
        steps.retain(|step| !is_setting(step));
    }
    if evidence.missing_for_copy == 0 || !steps.iter().any(is_setting) {
        return steps;
    }
    if missing_without_delay > 0 {
        let topic = log.facts.topic_partition.topic.clone();
        let obstacle = CleanerObstacle::NoRoom { topic, missing: missing_without_delay, delay: DeleteDelay::Zero };
        return vec![AdviceStep::manual(cleaner_obstacle_text(&obstacle))];
    }
    let text = "First set file.delete.delay.ms=0, or the log cleaner's copy may fill the volume. Keep it until the \
                cleaner has finished.";
    steps.insert(0, AdviceStep::setting(text, log, "file.delete.delay.ms=0".to_owned()));
    steps
}

/// Returns the step that lowers `max.compaction.lag.ms`. `effect` starts a sentence, and "is older than" follows.
fn smaller_lag_step(log: &RetainedLog, effect: &str) -> AdviceStep {
    let lag = advised_compaction_lag(&log.limits);
    let assignment = format!("max.compaction.lag.ms={lag}");
    let text = format!(
        "To compact sooner, set {assignment}. {effect} is older than {}. Each replica needs room for a copy of its \
         live records.",
        time_limit_text(lag)
    );
    AdviceStep::setting(text, log, assignment)
}

/// One of the three sections of the bar that shows what a compacted partition consists of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct BarSection {
    pub(crate) name: &'static str,
    pub(crate) bytes: u64,
}

impl BarSection {
    pub(crate) fn label(self) -> String {
        format!("{} {}", text::bytes(self.bytes), self.name)
    }
}

pub(crate) fn part_sections(parts: PartBytes) -> [BarSection; 3] {
    [("cleaned", parts.cleaned), ("dirty", parts.dirty), ("active", parts.active)]
        .map(|(name, bytes)| BarSection { name, bytes })
}

pub(crate) fn key_sections(keys: KeyBytes) -> [BarSection; 3] {
    [("live", keys.live), ("overwritten", keys.overwritten), ("deleted", keys.deleted)]
        .map(|(name, bytes)| BarSection { name, bytes })
}

/// Returns how much compaction could free, and how much the three sections leave out if that is 1% or more.
pub(crate) fn keys_summary(keys: KeyBytes) -> String {
    let percent = |bytes| text::percent(bytes, keys.total()).unwrap_or(0);
    let mut summary = match keys.removable() {
        0 => "No overwritten or deleted record was found.".to_owned(),
        bytes => format!("Compaction could free about {} ({}%).", text::bytes(bytes), percent(bytes)),
    };
    if keys.deleted > keys.live + keys.overwritten {
        let _ = write!(summary, " {TOMBSTONES}");
    }
    if percent(keys.other) > 0 {
        let size = text::bytes(keys.other);
        let _ =
            write!(summary, " {size} is not counted, such as transaction markers and all after an open transaction.");
    }
    summary
}

/// A compacted partition with everything that its explanation needs.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CompactedLog<'a> {
    pub(crate) host: &'a HostRetention,
    pub(crate) log: &'a RetainedLog,
    pub(crate) verdicts: &'a LogRetention,
    pub(crate) size: &'a CompactedSize,
}

impl CompactedLog<'_> {
    /// Returns the causes, the most important first. A limit that Kafka ignores comes last.
    pub(crate) fn causes(&self) -> Vec<RetentionAdvice> {
        let causes = self.size.causes.iter().map(|share| self.advice(share));
        fills_volume_advice(self.log).into_iter().chain(causes).chain(ignored_limits_advice(self.log)).collect()
    }

    fn advice(&self, share: &CauseShare) -> RetentionAdvice {
        let size = text::bytes(share.bytes);
        let (mut cause, steps) = match share.cause {
            SizeCause::NewKeys => self.new_keys(&size),
            SizeCause::Cleaned => (
                format!("The log cleaner has already compacted {size}."),
                vec![AdviceStep::manual("That part shrinks only when newer records overwrite or delete its keys.")],
            ),
            SizeCause::ActiveSegment => self.active_segment(share.bytes),
            SizeCause::BelowDirtyRatio => self.below_dirty_ratio(&size),
            SizeCause::Due => (format!("{size} is due for compaction."), vec![self.wait_for_cleaner()]),
            SizeCause::PassedOver => (
                format!("The log cleaner has skipped {size} that is due for compaction."),
                vec![AdviceStep::manual(
                    "Search log-cleaner.log for its error. It tries again after a restart of the broker.",
                )],
            ),
            SizeCause::CompactionLag => {
                let lag = time_limit_text(self.log.limits.min_compaction_lag_ms);
                let cause = format!("{size} is too new to be compacted, because min.compaction.lag.ms is {lag}.");
                let step = "Wait, or lower that setting if no consumer needs every value for so long.";
                (cause, vec![AdviceStep::manual(step)])
            }
            SizeCause::HighWatermark => (
                format!("The log cleaner stops at the high watermark, so it cannot compact {size}."),
                vec![AdviceStep::run("Find the replica that lags.", CommandLine::replicas().build())],
            ),
            SizeCause::OpenTransaction => self.open_transaction(&size),
            SizeCause::CleanerOff => (
                format!("The log cleaner is disabled, so {size} is not compacted."),
                vec![AdviceStep::manual(
                    "Stop the broker, and set log.cleaner.enable=true in server.properties. Before the start, preflight \
                     checks the room for the cleaner's copy.",
                )],
            ),
            SizeCause::CleanerDied => (
                format!("A log cleaner thread has died, so {size} may never be compacted."),
                vec![AdviceStep::run(
                    "Restart the broker when it is safe to stop.",
                    CommandLine::preflight().stop().build(),
                )],
            ),
            SizeCause::CleanerGaveUp => (
                format!("The log cleaner has given up on this partition, so {size} is not compacted."),
                vec![AdviceStep::run(
                    "Stop the broker, repair any corrupt batch, and start it again.",
                    CommandLine::salvage().partition(&self.log.facts.topic_partition).build(),
                )],
            ),
        };
        if share.has_small_records() {
            cause.push_str(" These records are small, so they may be tombstones that free much more.");
        }
        RetentionAdvice {
            name: share.cause.name(),
            bytes: Some(share.bytes),
            is_routine: share.cause.is_routine() && !share.has_small_records(),
            cause,
            steps: with_space_for_copy(self.log, steps),
        }
    }

    fn topic(&self) -> &str {
        &self.log.facts.topic_partition.topic
    }

    fn new_keys(&self, size: &str) -> (String, Vec<AdviceStep>) {
        let mut cause = format!("Most records have a key of their own, so compaction leaves {size}.");
        let kept = self.log.limits.evidence.kept_share.filter(|kept| kept.has_mostly_new_keys());
        if let Some(share) = kept.and_then(|kept| kept.offset_share) {
            let _ = write!(cause, " The cleaned part still holds about {:.0}% of its offsets.", share * 100.0);
        }
        let step = if is_internal(self.topic()) {
            "Nothing shrinks live keys without loss. Enlarge the volume, or move the partition."
        } else if self.log.limits.deletes() {
            "Nothing shrinks live keys without loss. Enlarge the volume, move the partition, or lower its retention."
        } else {
            "Nothing shrinks live keys without loss. Enlarge the volume, move the partition, or let old keys expire with \
             cleanup.policy=compact,delete."
        };
        let tombstones = format!("They may be tombstones, too. {TOMBSTONES}");
        (cause, vec![AdviceStep::manual(step), AdviceStep::manual(tombstones)])
    }

    fn active_segment(&self, bytes: u64) -> (String, Vec<AdviceStep>) {
        let (cause, roll) = active_segment(self.log, self.verdicts, self.host.now);
        // An internal topic gets no advice to roll, only a smaller `segment.bytes` once the segment is large.
        let roll = if is_internal(self.topic()) { None } else { roll };
        let smaller = smaller_segment_bytes(bytes, self.log.config.min_segment_bytes).map(|smaller| {
            let size = size_limit_text(i64::try_from(smaller).unwrap_or(i64::MAX));
            let assignment = format!("segment.bytes={smaller}");
            AdviceStep::setting(format!("To keep at most {size} there, set {assignment}."), self.log, assignment)
        });
        (cause, smaller.into_iter().chain(roll).collect())
    }

    fn below_dirty_ratio(&self, size: &str) -> (String, Vec<AdviceStep>) {
        let limits = &self.log.limits;
        let cause = format!(
            "The log cleaner leaves {size} dirty until the dirty ratio ({:.2}) exceeds min.cleanable.dirty.ratio ({:.2}).",
            self.verdicts.dirty.map_or(0.0, |dirty| dirty.ratio),
            limits.min_cleanable_dirty_ratio,
        );
        if limits.max_compaction_lag_ms <= advised_compaction_lag(limits) {
            let lag = time_limit_text(limits.max_compaction_lag_ms);
            let wait = format!("Wait. The cleaner also runs once a dirty record is {lag} old (max.compaction.lag.ms).");
            return (cause, vec![AdviceStep::manual(wait)]);
        }
        (cause, vec![smaller_lag_step(self.log, "The cleaner then runs once a dirty record")])
    }

    fn wait_for_cleaner(&self) -> AdviceStep {
        // `is_served` means that the broker is running.
        if self.host.is_served {
            return AdviceStep::manual("Wait for the log cleaner. It needs free space for its copy of the segments.");
        }
        let facts = &self.log.facts;
        let row = RowName::Compact(facts.topic_partition.to_string()).to_string();
        AdviceStep::run(
            "Start the broker. If its log cleaner has no room for a copy of the segments, compact them first.",
            CommandLine::cleanup().select(row).on(&facts.log_dir).build(),
        )
    }

    fn open_transaction(&self, size: &str) -> (String, Vec<AdviceStep>) {
        let facts = &self.log.facts;
        let cause = format!("An open transaction keeps the log cleaner from compacting {size}.");
        let abort = facts.open_transaction.map(|open| {
            let line = CommandLine::transactions().abort(&facts.topic_partition).start_offset(open.first_offset.0);
            AdviceStep::run("If it hangs, abort it. krescue checks that with its coordinator first.", line.build())
        });
        (cause, abort.into_iter().collect())
    }
}

/// Returns the advice for a compacted topic that is going to fill its volume: the settings that prevent that.
fn fills_volume_advice(log: &RetainedLog) -> Option<RetentionAdvice> {
    let evidence = log.limits.evidence;
    // The settings make the cleaner run, which is unsafe while its copy cannot fit.
    if evidence.missing_without_delay != 0 {
        return None;
    }
    let assignments = evidence.cleaner_change?.assignments();
    let text = format!("Set {}. Each key keeps its newest value.", assignments.join(", "));
    let step = AdviceStep::setting(text, log, assignments.join(","));
    let cause = "At the current rate, this topic and the log cleaner's copy of it will fill the volume.".to_owned();
    Some(RetentionAdvice { name: "fills_volume", bytes: None, is_routine: false, cause, steps: vec![step] })
}

fn ignored_limits_advice(log: &RetainedLog) -> Option<RetentionAdvice> {
    let names = IgnoredLimits::set_on_topic(log).names();
    if names.is_empty() {
        return None;
    }
    let cause = format!(
        "Kafka ignores this topic's {}, because its cleanup.policy is {}.",
        names.join(" and "),
        policy_text(log.limits.policy)
    );
    let step =
        "Limits apply with cleanup.policy=compact,delete. Kafka then also deletes old keys that have no newer value.";
    let steps = if is_internal(&log.facts.topic_partition.topic) { Vec::new() } else { vec![AdviceStep::manual(step)] };
    Some(RetentionAdvice { name: "ignored_limit", bytes: None, is_routine: false, cause, steps })
}
