//! Why retention does not do what its settings suggest, and the steps that change it.

use std::fmt::Write as _;

use super::{day, roll_time, span};
use crate::cluster::SettingsTable;
use crate::plan::retention::surprise::{LateWrite, Surprise};
use crate::plan::retention::{LogRetention, RetainedLog};
use crate::plan::{AdminRequest, RecordsTo};
use crate::present::text;
use crate::terms::{GlobalOptions, Offset, Timestamp, shell};

const HOUR_MS: i64 = 3_600_000;
const DAY_MS: i64 = 24 * HOUR_MS;

/// The cause of an unexpected verdict on a partition, with its steps in the order in which they are taken.
#[derive(Debug, Clone)]
pub(crate) struct Advice {
    pub(crate) surprise: Surprise,
    pub(crate) cause: String,
    pub(crate) steps: Vec<Step>,
}

/// One step on the running cluster.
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
    /// A producer takes the step.
    Append,
}

impl Step {
    /// Returns the command. `options` is the program with its global options, and `client` has the options of Kafka's tools.
    pub(crate) fn command(&self, options: &GlobalOptions, client: &str) -> Option<String> {
        match &self.change {
            Change::Plan(request) => Some(request.command_line().with(options).to_string()),
            Change::Setting { topic, assignment } => Some(format!(
                "kafka-configs.sh {client} --alter {} --add-config {}",
                shell::quote_option("--topic", topic),
                shell::quote(assignment)
            )),
            Change::Append => None,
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
                let (cause, roll) = active_segment(log, judged, now)?;
                (cause, [Some(roll), None])
            }
        };
        Some(Self { surprise, cause, steps: steps.into_iter().flatten().collect() })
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

fn active_segment(log: &RetainedLog, judged: &LogRetention, now: Timestamp) -> Option<(String, Step)> {
    let (facts, rolls_at) = (&log.facts, judged.active_rolls_at?);
    let is_all = facts.segments.last()?.bytes == facts.bytes();
    let share = if is_all { "All" } else { "Almost all" };
    let mut cause = format!("{share} data is in the active segment, which Kafka never compacts.");
    let append = |when: &str| Step {
        text: format!("To roll it, write a record to the partition{when}."),
        change: Change::Append,
    };
    if rolls_at <= now {
        cause.push_str(" The segment is old enough to roll, but that takes a new record.");
        return Some((cause, append("")));
    }
    let rolls = roll_time(judged, rolls_at, now);
    let _ = write!(cause, " The segment rolls {rolls}, or when it is full.");
    // Kafka rejects a maximum lag below the minimum.
    let lag = log.limits.min_compaction_lag_ms.max(HOUR_MS);
    if log.limits.segment_ms <= lag {
        return Some((cause, append(" after that time")));
    }
    let assignment = format!("max.compaction.lag.ms={lag}");
    let step = Step {
        text: format!(
            "To compact sooner, set {assignment}. A new record then rolls a segment that is older than {}.",
            span(Some(lag))
        ),
        change: Change::Setting { topic: facts.topic_partition.topic.clone(), assignment },
    };
    Some((cause, step))
}
