//! Why retention does not do what its settings suggest, and the steps that change it.

use std::fmt::Write as _;

use super::compaction::CompactedLog;
use super::limit_text::time_limit_text;
use super::{day, roll_time, span};
use crate::cluster::SettingsTable;
use crate::plan::cleanup::{CleanerObstacle, DeleteDelay};
use crate::plan::retention::compacted_size::{CompactedSize, advised_compaction_lag};
use crate::plan::retention::surprise::{LateWrite, Surprise};
use crate::plan::retention::{HostRetention, LogRetention, RetainedLog};
use crate::plan::{AdminRequest, RecordsTo};
use crate::present::cleanup::live::cleaner_obstacle_text;
use crate::present::text;
use crate::terms::{CommandLine, GlobalOptions, Offset, Timestamp, shell};

const HOUR_MS: i64 = 3_600_000;
const DAY_MS: i64 = 24 * HOUR_MS;

/// The cause of an unexpected verdict on a partition or of its size, with its steps in the order in which they are taken.
#[derive(Debug, Clone)]
pub(crate) struct Advice {
    /// The name of the cause in JSON.
    pub(crate) name: &'static str,
    /// The bytes that the cause keeps, if it is about the size.
    pub(crate) bytes: Option<u64>,
    /// Whether a healthy partition usually has this cause.
    pub(crate) is_routine: bool,
    pub(crate) cause: String,
    pub(crate) steps: Vec<Step>,
}

/// One step that removes a cause.
#[derive(Debug, Clone)]
pub(crate) struct Step {
    pub(crate) text: String,
    pub(crate) change: Change,
}

/// The means of a step.
#[derive(Debug, Clone)]
pub(crate) enum Change {
    /// krescue plans the change.
    Plan(AdminRequest),
    /// Kafka's own tool sets a config for good. krescue would remind the operator to restore it.
    Setting { topic: String, assignment: String },
    /// Another command of krescue takes the step.
    Command(CommandLine),
    /// The step has no command.
    Manual,
}

impl Step {
    pub(super) fn manual(text: impl Into<String>) -> Self {
        Self { text: text.into(), change: Change::Manual }
    }

    pub(super) fn running(text: &str, line: CommandLine) -> Self {
        Self { text: text.to_owned(), change: Change::Command(line) }
    }

    /// Returns the command. `options` is the program with its global options, and `client` has the options of Kafka's tools.
    pub(crate) fn command(&self, options: &GlobalOptions, client: &str) -> Option<String> {
        match &self.change {
            Change::Plan(request) => Some(request.command_line().with(options).to_string()),
            Change::Setting { topic, assignment } => Some(format!(
                "kafka-configs.sh {client} --alter {} --add-config {}",
                shell::quote_option("--topic", topic),
                shell::quote(assignment)
            )),
            Change::Command(line) => Some(line.clone().with(options).to_string()),
            Change::Manual => None,
        }
    }
}

impl Advice {
    /// Returns the advice on a partition that was judged by its own limits, if its verdicts need one.
    pub(crate) fn of(
        log: &RetainedLog,
        judged: &LogRetention,
        settings: &SettingsTable,
        now: Timestamp,
    ) -> Option<Self> {
        let surprise = Surprise::of(log, judged, now)?;
        let (cause, steps) = match surprise {
            Surprise::OldTimestamps(write) => {
                let (cause, keep) = old_timestamps(log, write, now)?;
                (cause, [Some(keep), broker_time(log, settings)])
            }
            Surprise::FutureTimestamp { segment, delete_before } => {
                let delete = delete_before.map(|offset| delete_obstacle(log, offset));
                let cause = future_timestamp(log, segment)?;
                (cause, [delete, broker_time(log, settings)])
            }
            Surprise::ActiveSegment => {
                let (cause, roll) = active_segment(log, judged, now);
                (cause, [with_room_for_copy(log, Vec::from_iter(roll)).into_iter().next(), None])
            }
        };
        Some(Self {
            name: surprise.name(),
            bytes: None,
            is_routine: false,
            cause,
            steps: steps.into_iter().flatten().collect(),
        })
    }

    /// Works like [`Self::of`], but leaves the active segment to the causes of a compacted partition's size.
    pub(crate) fn of_deletion(
        log: &RetainedLog,
        judged: &LogRetention,
        settings: &SettingsTable,
        now: Timestamp,
    ) -> Option<Self> {
        if Surprise::of(log, judged, now) == Some(Surprise::ActiveSegment) {
            return None;
        }
        Self::of(log, judged, settings, now)
    }

    /// Returns the advice on what retention deletes, and then that on the `size` of a compacted partition.
    pub(crate) fn all(
        host: &HostRetention,
        settings: &SettingsTable,
        log: &RetainedLog,
        judged: &LogRetention,
        size: Option<&CompactedSize>,
    ) -> Vec<Self> {
        let of_size = size.map_or_default(|size| CompactedLog { host, log, judged, size }.causes());
        let of_verdicts = Self::of_deletion(log, judged, settings, host.now);
        of_verdicts.into_iter().chain(of_size).collect()
    }
}

fn old_timestamps(log: &RetainedLog, write: LateWrite, now: Timestamp) -> Option<(String, Step)> {
    let segment = log.facts.segments.get(write.segment)?;
    let cause = format!(
        "New records have old timestamps: segment {} was written {}, but its newest record is dated {}. Kafka counts \
         retention.ms from the producer's timestamp, so they expire early.",
        text::offset(segment.base_offset),
        text::age(write.at, now),
        text::age(segment.largest_timestamp, now),
    );
    let delay = write.at.0.saturating_sub(segment.largest_timestamp.0);
    let needed = delay.saturating_add(log.limits.retention_ms);
    let unit = if needed > DAY_MS { DAY_MS } else { HOUR_MS };
    let limit = needed.saturating_add(unit - 1) / unit * unit;
    let step = Step {
        text: format!("To keep them, raise retention.ms to {}.", span(Some(limit))),
        change: Change::Plan(AdminRequest::Configs {
            topic: log.facts.topic_partition.topic.clone(),
            set: vec![("retention.ms".to_owned(), limit.to_string())],
            reset: Vec::new(),
        }),
    };
    Some((cause, step))
}

fn future_timestamp(log: &RetainedLog, index: usize) -> Option<String> {
    let segment = log.facts.segments.get(index)?;
    let mut cause = format!(
        "Segment {} has a timestamp in the future ({} UTC). Kafka deletes the oldest segments first, so until then \
         retention.ms deletes neither it nor any later segment.",
        text::offset(segment.base_offset),
        day(segment.largest_timestamp),
    );
    if index + 1 == log.facts.segments.len() {
        cause.push_str(" It can be deleted only after it has rolled.");
    }
    Some(cause)
}

fn delete_obstacle(log: &RetainedLog, before: Offset) -> Step {
    Step {
        text: format!("To unblock retention, delete the records before offset {}.", text::offset(before)),
        change: Change::Plan(AdminRequest::DeleteRecords {
            partition: log.facts.topic_partition.clone(),
            to: RecordsTo::Offset(before),
        }),
    }
}

/// Returns the step that makes the broker stamp new records, unless it does so already.
fn broker_time(log: &RetainedLog, settings: &SettingsTable) -> Option<Step> {
    let topic = &log.facts.topic_partition.topic;
    let assignment = "message.timestamp.type=LogAppendTime".to_owned();
    (!settings.uses_broker_time(topic)).then(|| Step {
        text: format!(
            "To prevent it, set {assignment}. New records then get the broker's time, which consumers see too."
        ),
        change: Change::Setting { topic: topic.clone(), assignment },
    })
}

/// Returns how much is in the active segment, and the step that rolls it if its age is known.
pub(super) fn active_segment(log: &RetainedLog, judged: &LogRetention, now: Timestamp) -> (String, Option<Step>) {
    let active = log.facts.segments.last().map_or(0, |segment| segment.bytes);
    let share = match log.facts.bytes() - active {
        0 => "All data".to_owned(),
        closed if closed <= active / 10 => "Almost all data".to_owned(),
        _ => text::bytes(active),
    };
    let mut cause = format!("{share} is in the active segment, which Kafka never compacts.");
    let Some(rolls_at) = judged.active_rolls_at else {
        return (cause, None);
    };
    let append = |when: &str| Some(Step::manual(format!("To roll it, write a record to the partition{when}.")));
    if rolls_at <= now {
        cause.push_str(" The segment is old enough to roll, but that takes a new record.");
        return (cause, append(""));
    }
    let rolls = roll_time(judged, rolls_at, now);
    let _ = write!(cause, " The segment rolls {rolls}, or when it is full.");
    if log.limits.segment_ms <= advised_compaction_lag(&log.limits) {
        return (cause, append(" after that time"));
    }
    (cause, Some(smaller_lag(log, "A new record then rolls a segment that")))
}

/// Returns `steps` that make the cleaner run, after the setting that its copy needs. Without room, it returns a warning.
pub(super) fn with_room_for_copy(log: &RetainedLog, mut steps: Vec<Step>) -> Vec<Step> {
    // A topic that fills its volume has its settings in an advice of its own.
    if log.limits.evidence.cleaner_change.is_some() && log.limits.evidence.missing_without_delay == 0 {
        steps.retain(|step| !matches!(step.change, Change::Setting { .. }));
    }
    if log.limits.evidence.missing_for_copy == 0
        || !steps.iter().any(|step| matches!(step.change, Change::Setting { .. }))
    {
        return steps;
    }
    let topic = log.facts.topic_partition.topic.clone();
    let missing = log.limits.evidence.missing_without_delay;
    if missing > 0 {
        let obstacle = CleanerObstacle::NoRoom { topic, missing, delay: DeleteDelay::Zero };
        return vec![Step::manual(cleaner_obstacle_text(&obstacle))];
    }
    let first = Step {
        text: "First set file.delete.delay.ms=0, or the log cleaner's copy may fill the volume. Keep it until the cleaner \
               has finished."
            .to_owned(),
        change: Change::Setting { topic, assignment: "file.delete.delay.ms=0".to_owned() },
    };
    [first].into_iter().chain(steps).collect()
}

/// Returns the step that lowers `max.compaction.lag.ms`. `effect` begins a sentence that ends with "is older than" and the lag.
pub(super) fn smaller_lag(log: &RetainedLog, effect: &str) -> Step {
    let lag = advised_compaction_lag(&log.limits);
    let assignment = format!("max.compaction.lag.ms={lag}");
    Step {
        text: format!(
            "To compact sooner, set {assignment}. {effect} is older than {}. Each replica needs room for a copy of its \
             live records.",
            time_limit_text(lag)
        ),
        change: Change::Setting { topic: log.facts.topic_partition.topic.clone(), assignment },
    }
}
