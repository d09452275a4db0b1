//! The ways to free a volume that a running broker serves, and the choice among them.

use std::path::PathBuf;

use super::{Way, WayAction};
use crate::plan::balance::DEFAULT_TOLERANCE;
use crate::plan::retention::{RetainedLog, is_internal};
use crate::plan::volumes::{Change, Fit, Pressure};
use crate::plan::{AdminRequest, ChangeRequest, RecordsTo};
use crate::terms::{Offset, TopicPartition};

/// The `segment.ms` that makes Kafka roll the active segments of a topic.
pub(super) const ROLL_MS: i64 = 300_000;

/// An action that frees space while the broker runs. The variants are in the order of their loss.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum LiveStep {
    /// Deletes closed files that are not Kafka's, or a backup of krescue.
    Files(Way),
    /// Moves several partitions, where no single one frees enough.
    Balance {
        broker: i32,
        moves: u64,
    },
    Move {
        partition: TopicPartition,
        broker: i32,
        to: PathBuf,
    },
    /// Sets `local.retention.bytes` of a tiered topic.
    LocalRetention {
        topic: String,
        bytes: u64,
    },
    /// Closes the active segments, so that compaction and retention reach them.
    Roll {
        topic: String,
        /// A lower `segment.bytes`, if the segments are too large for the volume.
        segment_bytes: Option<u64>,
    },
    /// Shortens `retention.ms` of the large topics by the same share.
    Fit(Fit),
    /// Sets `retention.bytes`.
    Retention {
        topic: String,
        bytes: u64,
        /// The seconds of records that this keeps, if that is known.
        kept_s: Option<u64>,
    },
    DeleteRecords {
        partition: TopicPartition,
        before: Offset,
    },
}

/// One row of the list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LiveWay {
    pub(crate) action: LiveStep,
    /// The bytes that this volume gains beyond what Kafka is already freeing. A roll frees at most this much.
    pub(crate) freed: u64,
    /// The longest delay by Kafka's timers. A move adds the time of its copy. `None` if it depends on the producers.
    pub(crate) within_ms: Option<u64>,
    /// The brokers that gain space. It is empty if they are unknown.
    pub(crate) brokers: Vec<i32>,
}

/// Everything that frees one volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LiveWays {
    pub(crate) dir: PathBuf,
    pub(crate) pressure: Pressure,
    /// The bytes that the rows are sized for.
    pub(crate) target: u64,
    /// The rows, least loss first.
    pub(crate) ways: Vec<LiveWay>,
    /// The row to take now. There is none while waiting is enough, or if only the operator can choose a topic.
    pub(crate) best: Option<usize>,
    /// The bytes that Kafka is already moving or deleting, if they are worth waiting for.
    pub(crate) pending: u64,
    /// The longest delay of those bytes by Kafka's timers.
    pub(crate) pending_ms: u64,
    /// A topic whose large active segments are set to roll with their next records.
    pub(crate) rolling: Option<String>,
    /// Sentences about space that the rows leave out, because a link or a snapshot keeps it in use.
    pub(crate) warnings: Vec<String>,
}

impl LiveWays {
    pub(crate) fn best_way(&self) -> Option<&LiveWay> {
        self.ways.get(self.best?)
    }

    /// Returns the row that a front end may recommend. An unrecognized file is only worth a question.
    pub(crate) fn recommended(&self) -> Option<usize> {
        match &self.best_way()?.action {
            LiveStep::Files(files) if files.is_unrecognized() => None,
            _ => self.best,
        }
    }
}

impl Fit {
    /// Returns the request that sets its limits, if it has any.
    pub(crate) fn request(&self) -> Option<ChangeRequest> {
        let topics = self.shortened().map(|(topic, seconds)| {
            let mut set = vec![("retention.ms".to_owned(), seconds.saturating_mul(1000).to_string())];
            let smaller = self.segment_bytes.filter(|it| *it < topic.segment_bytes);
            set.extend(smaller.map(|it| ("segment.bytes".to_owned(), it.to_string())));
            (topic.name.clone(), set)
        });
        let topics: Vec<_> = topics.collect();
        (!topics.is_empty()).then(|| ChangeRequest::topic_configs(topics))
    }
}

impl LiveWay {
    /// Returns its request to the cluster. Files have none, because a cleanup deletes them.
    pub(crate) fn request(&self) -> Option<ChangeRequest> {
        let set = |topic, key: &str, value| AdminRequest::Configs {
            topic,
            set: vec![(key.to_owned(), value)],
            reset: Vec::new(),
        };
        let request = match self.action.clone() {
            LiveStep::Files(_) => return None,
            LiveStep::Fit(fit) => return fit.request(),
            LiveStep::Balance { broker, .. } => AdminRequest::Balance { broker, tolerance: DEFAULT_TOLERANCE },
            LiveStep::Move { partition, broker, to } => {
                AdminRequest::Move { partition, broker, to: Some(to.display().to_string()) }
            }
            LiveStep::LocalRetention { topic, bytes } => set(topic, "local.retention.bytes", bytes.to_string()),
            LiveStep::Roll { topic, segment_bytes } => {
                let mut set = vec![("segment.ms".to_owned(), ROLL_MS.to_string())];
                set.extend(segment_bytes.map(|it| ("segment.bytes".to_owned(), it.to_string())));
                AdminRequest::Configs { topic, set, reset: Vec::new() }
            }
            LiveStep::Retention { topic, bytes, .. } => set(topic, "retention.bytes", bytes.to_string()),
            LiveStep::DeleteRecords { partition, before } => {
                AdminRequest::DeleteRecords { partition, to: RecordsTo::Offset(before) }
            }
        };
        Some(request.into())
    }

    /// Adds its effect on the volume to `change`.
    pub(crate) fn added_to(&self, mut change: Change) -> Change {
        match &self.action {
            LiveStep::Fit(fit) => change = fit.change(),
            LiveStep::Retention { topic, bytes, .. } | LiveStep::LocalRetention { topic, bytes } => {
                change.limits.entry(topic.clone()).or_default().retention_bytes = i64::try_from(*bytes).ok();
            }
            LiveStep::Roll { .. } | LiveStep::DeleteRecords { .. } => change.records += self.freed,
            LiveStep::Files(_) | LiveStep::Balance { .. } => change.files += self.freed,
            LiveStep::Move { partition, .. } => {
                (change.files, change.moved) = (change.files + self.freed, Some(partition.to_string()));
            }
        }
        change
    }

    /// Checks whether it is a limit that no record has reached yet.
    pub(crate) fn deletes_only_later(&self) -> bool {
        self.fit().is_some() && self.freed == 0
    }

    /// Checks whether it also ends the growth.
    pub(crate) fn is_limit(&self) -> bool {
        matches!(self.action, LiveStep::Fit(_) | LiveStep::Retention { .. } | LiveStep::LocalRetention { .. })
    }

    pub(crate) fn fit(&self) -> Option<&Fit> {
        if let LiveStep::Fit(fit) = &self.action { Some(fit) } else { None }
    }

    pub(crate) fn loses_records(&self) -> bool {
        matches!(self.action, LiveStep::Fit(_) | LiveStep::Retention { .. } | LiveStep::DeleteRecords { .. })
    }

    pub(crate) fn topic(&self) -> Option<&str> {
        match &self.action {
            LiveStep::Files(_) | LiveStep::Balance { .. } | LiveStep::Fit(_) => None,
            LiveStep::Move { partition, .. } | LiveStep::DeleteRecords { partition, .. } => Some(&partition.topic),
            LiveStep::LocalRetention { topic, .. }
            | LiveStep::Roll { topic, .. }
            | LiveStep::Retention { topic, .. } => Some(topic),
        }
    }

    /// Checks whether it deletes a file that another program may need, or a backup that may be the only copy.
    pub(crate) fn may_be_needed(&self) -> bool {
        matches!(&self.action, LiveStep::Files(way) if way.is_unrecognized() || matches!(way.action, WayAction::Backup { .. }))
    }

    /// Checks whether it is known to free space and to lose nothing that is needed.
    pub(crate) fn is_harmless(&self) -> bool {
        match &self.action {
            // Internal topics have few keys. The compaction of another topic may need more space than it frees.
            LiveStep::Roll { topic, .. } => is_internal(topic),
            _ => !self.loses_records() && !self.may_be_needed(),
        }
    }
}

/// Returns the size of an active segment that holds most of its log, if Kafka can shrink it once it is closed.
/// A topic that `floods` the volume gets a limit afterwards.
pub(super) fn freed_by_roll(log: &RetainedLog, floods: bool) -> Option<u64> {
    let (active, limits) = (log.facts.segments.last()?, &log.limits);
    let shrinks = if limits.policy.compacts() {
        limits.cleaner_enabled && !limits.cleaner_gave_up
    } else {
        let is_over_size = u64::try_from(limits.retention_bytes).is_ok_and(|it| it < active.bytes);
        limits.deletes() && (floods || is_over_size || (0..limits.segment_ms).contains(&limits.retention_ms))
    };
    (shrinks && active.bytes > log.facts.bytes() / 2).then_some(active.allocated.min(active.freed))
}
