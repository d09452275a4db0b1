//! The trend of a lagging MirrorMaker 2 flow, from how fast its partitions grow on the source and on the target.

use std::collections::BTreeMap;

use serde::Serialize;

use super::Lint;
use crate::mirror::deployment::{Deployment, setting_instruction};
use crate::mirror::{Flow, FlowConfigOrigin, MirrorFacts, PartitionLag, flow_status, partition_syncs};
use crate::terms::TopicPartition;

/// A lag is only known to within the default `offset.lag.max`.
const USUAL_LAG_RECORDS: u64 = 100;
/// A healthy flow copies a record within this many seconds.
const USUAL_DELAY_S: u32 = 10;
/// The number of offset syncs, which pair a record's offsets on both clusters, that `in_source_offsets` averages over.
const RECENT_SYNCS: usize = 16;

/// The offsets that partitions gain in a minute.
pub(crate) type GrowthPerMinute = BTreeMap<TopicPartition, u64>;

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
    pub(crate) partition_count: u64,
    pub(crate) lag: u64,
    pub(crate) written_per_min: u64,
    pub(crate) copied_per_min: u64,
}

/// Returns the partitions whose first uncopied record has waited for unusually long.
pub(crate) fn lagging_partitions(facts: &MirrorFacts, flow: &Flow) -> Vec<PartitionLag> {
    let waited_ms = |lag: &PartitionLag| {
        let source = facts.clusters.get(&flow.name.source)?;
        let first_uncopied = source.uncopied.get(&lag.topic)?.get(&lag.partition)?;
        let read_at = source.sources.iter().map(|origin| origin.read_at).max()?;
        Some(read_at.0.saturating_sub(first_uncopied.timestamp.0))
    };
    let mut partitions = flow_status(facts, flow).partitions;
    partitions.retain(|lag| {
        lag.lag_records > Some(USUAL_LAG_RECORDS)
            && waited_ms(lag).is_none_or(|ms| ms > i64::from(USUAL_DELAY_S) * 1000)
    });
    partitions
}

impl FlowRate {
    /// Sums up the lagging partitions that were measured on both clusters. Returns `None` if their lag is not unusual.
    pub(crate) fn from_growth(
        facts: &MirrorFacts,
        flow: &Flow,
        source: &GrowthPerMinute,
        target: &GrowthPerMinute,
    ) -> Option<Self> {
        let mut rate = Self::default();
        for lag in lagging_partitions(facts, flow) {
            let growth_of = |growth: &GrowthPerMinute, topic: &String| {
                growth.get(&TopicPartition::new(topic.clone(), lag.partition)).copied()
            };
            let copied = lag.remote_topic.as_ref().and_then(|topic| growth_of(target, topic));
            if let Some((written, copied)) = growth_of(source, &lag.topic).zip(copied) {
                let copied = in_source_offsets(facts, flow, &lag, copied).unwrap_or(copied);
                rate.partition_count += 1;
                rate.lag = rate.lag.saturating_add(lag.lag_records.unwrap_or(0));
                rate.written_per_min = rate.written_per_min.saturating_add(written);
                rate.copied_per_min = rate.copied_per_min.saturating_add(copied);
            }
        }
        // Old record timestamps can mislead `lagging_partitions`, so compare the lag with the write rate too.
        let usual_lag = rate.written_per_min / 60 * u64::from(USUAL_DELAY_S);
        (rate.lag > usual_lag).then_some(rate)
    }

    /// Rates within 5% of each other count as equal.
    pub(crate) fn trend(&self) -> LagTrend {
        if self.copied_per_min == 0 {
            LagTrend::Stalled
        } else if self.written_per_min.abs_diff(self.copied_per_min) <= self.written_per_min / 20 {
            LagTrend::Steady
        } else if self.written_per_min > self.copied_per_min {
            LagTrend::Growing
        } else {
            LagTrend::Shrinking
        }
    }

    /// Returns the finding with the description `text`.
    pub(crate) fn to_lint(self, flow: &Flow, text: String) -> Lint {
        let tasks = if matches!(flow.config_origin, FlowConfigOrigin::Defaults) {
            None
        } else {
            flow.number_setting("tasks.max", 1)
        };
        // More tasks help only if some lagging partitions share one.
        let too_few_tasks =
            tasks.and_then(|count| u64::try_from(count).ok()).filter(|count| (1..self.partition_count).contains(count));
        let (code, next_step) = match (self.trend(), too_few_tasks) {
            (LagTrend::Shrinking, _) => ("I-LAG-SHRINKS", "Wait.".to_owned()),
            (LagTrend::Stalled, _) => (
                "W-LAG-GROWS",
                format!(
                    "Check that the workers run and reach both clusters, then {}.",
                    Deployment::detect(flow).restart_instruction()
                ),
            ),
            (_, Some(tasks)) => ("W-TASKS", self.advice_to_add_tasks(flow, tasks)),
            (_, None) => ("W-LAG-GROWS", "Check the client quotas, the network and the workers' CPU.".to_owned()),
        };
        Lint { code, flow: Some(flow.name.clone()), place: None, text, next_step }
    }

    /// Proposes enough tasks for twice the source's rate. A partition is copied by one task.
    fn advice_to_add_tasks(&self, flow: &Flow, tasks: u64) -> String {
        let needed = self.written_per_min.div_ceil(self.copied_per_min.max(1)).saturating_mul(2 * tasks);
        let proposed = needed.min(self.partition_count);
        let change = match Deployment::detect(flow) {
            Deployment::Strimzi => format!("tasksMax: {proposed} in sourceConnector"),
            Deployment::Connect => setting_instruction(flow, "tasks.max", proposed),
            other => {
                format!("{}, then {}", setting_instruction(flow, "tasks.max", proposed), other.restart_instruction())
            }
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
