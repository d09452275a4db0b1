//! The records that a failover loses, for each flow and for each consumer group.

use std::collections::HashMap;

use super::MirrorFlow;
use crate::mirror::{FailoverPosition, FlowStatus, PartitionLag, PositionNote};
use crate::terms::Order;

/// The number of partitions that are kept for the first page.
const MAX_WORST: usize = 40;

/// A number of records that exist only on the source.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Loss {
    Exactly(u64),
    /// Some partitions or records could not be counted.
    AtLeast(u64),
    Unknown,
}

impl Loss {
    fn of(counted: u64, is_complete: bool) -> Self {
        match counted {
            _ if is_complete => Self::Exactly(counted),
            0 => Self::Unknown,
            _ => Self::AtLeast(counted),
        }
    }

    /// Returns a key that grows with urgency: no loss, then an unknown one, then the number of records.
    pub(crate) fn rank(self) -> (u64, bool) {
        match self {
            Self::Exactly(records) => (records, false),
            Self::AtLeast(records) => (records, true),
            Self::Unknown => (0, true),
        }
    }

    pub(crate) fn of_flow(status: &FlowStatus) -> Self {
        let (behind, unknown) = status.behind();
        let has_unknown_topic = status.topics.iter().any(|(_, topic)| topic.is_copied().is_none());
        let is_complete = unknown == 0 && !has_unknown_topic && !status.partitions.is_empty();
        Self::of(behind, is_complete)
    }

    pub(crate) fn of_partition(lag: &PartitionLag) -> Self {
        lag.behind.map_or(Self::Unknown, Self::Exactly)
    }

    /// Counts the records that were not copied and that the group has not read on the source either.
    fn of_group(position: &FailoverPosition, lag: Option<&PartitionLag>) -> Self {
        let Some((lag, behind)) = lag.and_then(|lag| Some((lag, lag.behind?))) else {
            return Self::Unknown;
        };
        let unread = position.upstream.zip(lag.source);
        let unread = unread.and_then(|(commit, (_, end))| u64::try_from(end.0.saturating_sub(commit.0)).ok());
        let has_gap = |note: &PositionNote| matches!(note, PositionNote::BeforeStart | PositionNote::TargetReset);
        let was_purged_unread = purged(lag) > 0 && unread.is_none_or(|unread| unread > behind);
        let is_complete = !was_purged_unread && !position.notes.iter().any(has_gap);
        Self::of(behind.min(unread.unwrap_or(behind)), is_complete)
    }
}

/// Returns the number of offsets that retention deleted on the source before they were copied.
pub(crate) fn purged(lag: &PartitionLag) -> u64 {
    lag.headroom.map_or(0, |headroom| headroom.min(0).unsigned_abs())
}

/// The sums of one flow.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FlowFigures {
    pub(crate) loss: Loss,
    /// The offsets that retention deleted before they were copied. `loss` leaves them out.
    pub(crate) purged: u64,
    /// The loss of the worst partition.
    pub(crate) max_behind: u64,
    /// The indexes of the partitions that lose the most, worst first.
    pub(crate) worst: Vec<usize>,
    pub(crate) topics: u64,
    /// The loss of each of the flow's positions, in their order.
    pub(crate) groups: Vec<Loss>,
}

impl FlowFigures {
    pub(crate) fn new(flow: &MirrorFlow) -> Self {
        let status = &flow.status;
        let lags = flow.status.partitions.iter();
        let by_name = lags.clone().map(|lag| ((lag.topic.as_str(), lag.partition), lag));
        let by_name: HashMap<_, _> = by_name.collect();
        let of_group = |position: &FailoverPosition| {
            Loss::of_group(position, by_name.get(&(position.topic.as_str(), position.partition)).copied())
        };
        let mut worst: Vec<_> = lags.clone().map(Loss::of_partition).enumerate().collect();
        worst.order_by_key(|(_, loss)| std::cmp::Reverse(loss.rank()));
        Self {
            worst: worst.iter().take(MAX_WORST).map(|(index, _)| *index).collect(),
            loss: Loss::of_flow(status),
            purged: lags.clone().map(purged).fold(0, u64::saturating_add),
            max_behind: lags.filter_map(|lag| lag.behind).max().unwrap_or(0),
            topics: status.copied_topics() as u64,
            groups: flow.positions.iter().map(of_group).collect(),
        }
    }
}
