//! Alternatives to a cleanup: shorter retention for a topic, or moving a partition to another volume.

use std::path::{Path, PathBuf};

use super::past_retention;
use crate::plan::Class;
use crate::plan::retention::{LogRole, RetainedLog, WhatIf, is_internal, plan_retention};
use crate::terms::{Order, Timestamp, TopicPartition};

/// The maximum number of suggestions of each kind.
pub(crate) const MAX_SUGGESTIONS: usize = 3;
const MINUTE_MS: i64 = 60_000;
const HOUR_MS: i64 = 60 * MINUTE_MS;

/// An alternative way to free space.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Alternative {
    pub class: Class,
    pub freed: u64,
    pub act: AlternativeAction,
}

/// An action that frees space without a cleanup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AlternativeAction {
    /// Apply shorter retention limits to a topic.
    Shorten {
        /// The topic whose retention would be shortened.
        topic: String,
        /// The suggested limits.
        limits: WhatIf,
    },
    /// Move a partition to another log dir.
    Move { partition: TopicPartition, to: PathBuf },
}

/// Returns the topics whose retention could be shortened, those that free the most first.
///
/// For each topic, `retention.ms` is halved until it frees `target` bytes in the log dirs `on`. If no value does, the
/// one that frees the most is suggested.
pub(crate) fn retention_alternatives(
    logs: &[RetainedLog],
    on: &[PathBuf],
    now: Timestamp,
    target: u64,
) -> Vec<Alternative> {
    let mut logs: Vec<&RetainedLog> = logs.iter().filter(|log| can_shorten(log, on)).collect();
    let topic = |log: &RetainedLog| log.facts.topic_partition.topic.clone();
    logs.order_by_key(|log| topic(log));
    let by_topic = logs.chunk_by(|a, b| topic(a) == topic(b));
    let mut ways: Vec<Alternative> = by_topic.filter_map(|logs| shorten(logs, now, target)).collect();
    ways.order_by_key(|way| std::cmp::Reverse(way.freed.min(target)));
    ways.truncate(MAX_SUGGESTIONS);
    ways
}

/// Checks whether a shorter retention of `log` may be suggested to free the log dirs `on`.
pub(crate) fn can_shorten(log: &RetainedLog, on: &[PathBuf]) -> bool {
    let topic = &log.facts.topic_partition.topic;
    on.contains(&log.facts.log_dir)
        && log.facts.role == LogRole::Current
        && !is_internal(topic)
        && !topic.starts_with("__")
        && log.limits.policy.deletes()
        && !log.limits.policy.compacts()
        && !log.limits.may_be_tiered()
}

fn shorten(logs: &[&RetainedLog], now: Timestamp, target: u64) -> Option<Alternative> {
    let freed = |overrides: WhatIf| -> u64 {
        let of_log = |log: &&RetainedLog| {
            let limits = log.limits.what_if(overrides);
            let judged = plan_retention(&log.facts, &limits, now);
            let expired = past_retention(&log.facts, &judged, true);
            expired.map_or(0, |expired| expired.segments.iter().map(|of| of.freed).sum())
        };
        logs.iter().map(of_log).sum()
    };
    let age = |log: &&RetainedLog| {
        let oldest = log.facts.segments.iter().map(|of| of.largest_timestamp.0);
        oldest.min().map(|oldest| now.0.saturating_sub(oldest))
    };
    let oldest = logs.iter().filter_map(age).max()?;
    let current_ms = logs.iter().map(|log| log.config.retention_ms.value);
    let current_ms = current_ms.filter(|ms| *ms > 0).min().unwrap_or(i64::MAX);
    let already = freed(WhatIf::default());
    let mut ms = current_ms.min(oldest);
    let mut best = None;
    while ms > MINUTE_MS {
        ms /= 2;
        let unit = if ms >= 2 * HOUR_MS { HOUR_MS } else { MINUTE_MS };
        let limits = WhatIf { retention_ms: Some((ms / unit).max(1) * unit), retention_bytes: None };
        let more = freed(limits).saturating_sub(already);
        if best.is_none_or(|(known, _)| more > known) {
            best = Some((more, limits));
        }
        if more >= target {
            break;
        }
    }
    let (freed, limits) = best.filter(|(freed, _)| *freed > 0)?;
    let topic = logs.first()?.facts.topic_partition.topic.clone();
    Some(Alternative { class: Class::C, freed, act: AlternativeAction::Shorten { topic, limits } })
}

/// A partition and its disk usage.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionBytes {
    pub partition: TopicPartition,
    /// The disk space that all of its files occupy, in bytes.
    pub allocated: u64,
}

/// A log dir on another volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MoveDestination {
    pub dir: PathBuf,
    /// The number of bytes that may be moved to it.
    pub bytes: u64,
}

/// Returns partitions that could move to the destination with the most free space.
///
/// Those that free `target` bytes alone come first, smallest first. The others that fit follow, largest first. `class`
/// returns the risk class of a move, or `None` if the partition's other replicas are unknown; such a partition is
/// skipped.
pub(crate) fn move_alternatives(
    partitions: &[PartitionBytes],
    destinations: &[MoveDestination],
    target: u64,
    class: impl Fn(&TopicPartition) -> Option<Class>,
) -> Vec<Alternative> {
    let Some(destination) = destinations.iter().max_by_key(|destination| destination.bytes) else {
        return Vec::new();
    };
    let fits = |of: &&PartitionBytes| of.allocated > 0 && of.allocated <= destination.bytes;
    let mut fitting: Vec<&PartitionBytes> = partitions.iter().filter(fits).collect();
    fitting.order_by_key(|of| {
        let enough = of.allocated >= target;
        let rank = if enough { of.allocated } else { u64::MAX - of.allocated };
        (!enough, rank, of.partition.clone())
    });
    let to: &Path = &destination.dir;
    fitting
        .into_iter()
        .filter_map(|of| {
            Some(Alternative {
                class: class(&of.partition)?,
                freed: of.allocated,
                act: AlternativeAction::Move { partition: of.partition.clone(), to: to.to_owned() },
            })
        })
        .take(MAX_SUGGESTIONS)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_smallest_sufficient_partition_that_fits_comes_first() {
        let of = |name: &str, allocated| PartitionBytes { partition: TopicPartition::new(name, 0), allocated };
        let partitions = [of("a", 10), of("b", 90), of("c", 60), of("d", 30), of("e", 500)];
        let destination = |dir: &str, bytes| MoveDestination { dir: dir.into(), bytes };
        let destinations = [destination("/d2", 20), destination("/d3", 100)];
        let names = |ways: Vec<Alternative>| -> Vec<String> {
            let name = |way: Alternative| match way.act {
                AlternativeAction::Move { partition, to } => {
                    format!("{partition} {}", to.display())
                }
                AlternativeAction::Shorten { .. } => panic!("{way:?}"),
            };
            ways.into_iter().map(name).collect()
        };
        let ways = |target| names(move_alternatives(&partitions, &destinations, target, |_| Some(Class::B)));
        assert_eq!(ways(50), ["c-0 /d3", "b-0 /d3", "d-0 /d3"]);
        assert_eq!(ways(95), ["b-0 /d3", "c-0 /d3", "d-0 /d3"]);
        assert!(move_alternatives(&partitions, &[], 1, |_| Some(Class::B)).is_empty());
        assert!(move_alternatives(&partitions, &destinations, 1, |_| None).is_empty());
    }
}
