//! The trend of a lagging MirrorMaker 2 flow, from how fast its partitions grow on the source and on the target.

use std::collections::BTreeMap;

use serde::Serialize;

use super::Lint;
use crate::mirror::deployment::{Deployment, setting};
use crate::mirror::{Flow, FlowConfigOrigin, MirrorFacts, PartitionLag, flow_status, partition_syncs};
use crate::terms::TopicPartition;

/// A lag is only known to within the default `offset.lag.max`.
const USUAL_LAG: u64 = 100;
/// A healthy flow copies a record within this many seconds.
const USUAL_DELAY_S: u32 = 10;
/// The number of offset syncs that show how many source offsets one copied record stands for.
const RECENT_SYNCS: usize = 16;

/// The offsets that partitions gain in a minute.
pub(crate) type Growth = BTreeMap<TopicPartition, u64>;

/// How the lag changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum LagTrend {
    Stalled,
    Growing,
    Steady,
    Shrinking,
}

/// The totals of the lagging partitions of a flow, in source offsets.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct FlowRate {
    pub(crate) partitions: u64,
    pub(crate) lag: u64,
    pub(crate) written_per_min: u64,
    pub(crate) copied_per_min: u64,
}

/// Returns the partitions whose first uncopied record has waited for unusually long.
pub(crate) fn lagging(facts: &MirrorFacts, flow: &Flow) -> Vec<PartitionLag> {
    let waited_ms = |lag: &PartitionLag| {
        let source = facts.clusters.get(&flow.name.source)?;
        let first = source.uncopied.get(&lag.topic)?.get(&lag.partition)?;
        let read_at = source.sources.iter().map(|origin| origin.read_at).max()?;
        Some(read_at.0.saturating_sub(first.timestamp.0))
    };
    let mut all = flow_status(facts, flow).partitions;
    all.retain(|lag| {
        lag.behind > Some(USUAL_LAG) && waited_ms(lag).is_none_or(|ms| ms > i64::from(USUAL_DELAY_S) * 1000)
    });
    all
}

impl FlowRate {
    /// Returns `None` if no lagging partition was measured on both clusters.
    pub(crate) fn of(facts: &MirrorFacts, flow: &Flow, source: &Growth, target: &Growth) -> Option<Self> {
        let mut rate = Self::default();
        for lag in lagging(facts, flow) {
            let of = |growth: &Growth, topic: &String| {
                growth.get(&TopicPartition::new(topic.clone(), lag.partition)).copied()
            };
            let copied = lag.remote_topic.as_ref().and_then(|topic| of(target, topic));
            if let Some((written, copied)) = of(source, &lag.topic).zip(copied) {
                let copied = in_source_offsets(facts, flow, &lag, copied).unwrap_or(copied);
                rate.partitions += 1;
                rate.lag = rate.lag.saturating_add(lag.behind.unwrap_or(0));
                rate.written_per_min = rate.written_per_min.saturating_add(written);
                rate.copied_per_min = rate.copied_per_min.saturating_add(copied);
            }
        }
        // Report only a lag of more than `USUAL_DELAY_S` seconds of writes. Old record timestamps can mislead
        // `lagging`.
        (rate.lag > rate.written_per_min / 60 * u64::from(USUAL_DELAY_S)).then_some(rate)
    }

    /// Rates within 5% of each other count as equal.
    pub(crate) fn trend(&self) -> LagTrend {
        match (self.written_per_min, self.copied_per_min) {
            (_, 0) => LagTrend::Stalled,
            (written, copied) if written.abs_diff(copied) <= written / 20 => LagTrend::Steady,
            (written, copied) if written > copied => LagTrend::Growing,
            _ => LagTrend::Shrinking,
        }
    }

    /// Returns the finding with the description `text`.
    pub(crate) fn lint(&self, flow: &Flow, text: String) -> Lint {
        let tasks = if matches!(flow.origin, FlowConfigOrigin::Defaults) { None } else { flow.number("tasks.max", 1) };
        let tasks =
            tasks.and_then(|count| u64::try_from(count).ok()).filter(|count| (1..self.partitions).contains(count));
        let (code, next) = match (self.trend(), tasks) {
            (LagTrend::Shrinking, _) => ("I-LAG-SHRINKS", "Wait.".to_owned()),
            (LagTrend::Stalled, _) => (
                "W-LAG-GROWS",
                format!("Check that the workers run and reach both clusters, then {}.", Deployment::of(flow).restart()),
            ),
            (_, Some(tasks)) => ("W-TASKS", self.more_tasks(flow, tasks)),
            (_, None) => ("W-LAG-GROWS", "Check the client quotas, the network and the workers' CPU.".to_owned()),
        };
        Lint { code, flow: Some(flow.name.clone()), place: None, text, next }
    }

    /// Proposes enough tasks for twice the source's rate. A partition is copied by one task.
    fn more_tasks(&self, flow: &Flow, tasks: u64) -> String {
        let needed = self.written_per_min.div_ceil(self.copied_per_min.max(1)).saturating_mul(2 * tasks);
        let wanted = needed.min(self.partitions);
        let change = match Deployment::of(flow) {
            Deployment::Strimzi => format!("tasksMax: {wanted} in sourceConnector"),
            Deployment::Connect => setting(flow, "tasks.max", wanted),
            other => format!("{}, then {}", setting(flow, "tasks.max", wanted), other.restart()),
        };
        format!("With tasks.max={tasks}, lagging partitions share a task. Set {change}.")
    }
}

/// Converts `copied` records to source offsets, by the ratio in the recent offset syncs. Transaction markers and
/// compacted records take up offsets on the source, but are not copied.
fn in_source_offsets(facts: &MirrorFacts, flow: &Flow, lag: &PartitionLag, copied: u64) -> Option<u64> {
    let history = &partition_syncs(facts, flow, &lag.topic, lag.partition)??.history;
    let first = history.get(history.len().saturating_sub(RECENT_SYNCS))?;
    let last = history.last()?;
    copied
        .checked_mul(last.upstream.0.abs_diff(first.upstream.0))?
        .checked_div(last.downstream.0.abs_diff(first.downstream.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nearly_equal_rates_are_steady() {
        use LagTrend::{Growing, Shrinking, Stalled, Steady};
        let trend = |copied_per_min| FlowRate { written_per_min: 1000, copied_per_min, ..FlowRate::default() }.trend();
        assert_eq!([0, 949, 950, 1050, 1051].map(trend), [Stalled, Growing, Steady, Steady, Shrinking]);
    }
}
