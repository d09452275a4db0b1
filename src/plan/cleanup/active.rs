//! Decides when a cleanup may delete an active segment, which leaves its partition empty.

use std::collections::BTreeMap;

use super::freeable::{freed, is_protected, log_of};
use super::{Candidates, FreeableLog, FreeableSegment, Selection};
use crate::plan::retention::{HighWatermark, RetainedLog};

/// Returns `closed` with the active segment of `log` added, or `None` if that must stay.
pub(crate) fn with_active_segment(
    log: &RetainedLog,
    closed: Option<&FreeableLog>,
    is_expired: bool,
) -> Option<FreeableLog> {
    let facts = &log.facts;
    let (active, older) = facts.segments.split_last()?;
    let end = facts.log_end_offset?;
    let is_settled = match facts.high_watermark {
        HighWatermark::SoleInSync(offset) | HighWatermark::Told(offset) => offset >= end,
        // The checkpoint of a broker that died under load is always behind. An empty log cannot diverge from a leader.
        HighWatermark::Checkpoint(_) => true,
        HighWatermark::Unknown => false,
    };
    let is_next = closed.map_or(0, |log| log.segments.len()) == older.len();
    let has_records = end > active.base_offset && end >= facts.log_start_offset;
    if is_protected(facts, &log.limits) || !(is_settled && is_next && has_records) {
        return None;
    }
    let segment = freed(active, end, is_expired);
    let Some(mut all) = closed.cloned() else {
        return log_of(facts, vec![segment]);
    };
    all.segments.push(segment);
    Some(all)
}

impl<'a> Candidates<'a> {
    /// Returns the active segment of `log`, if it can be deleted.
    pub(crate) fn active<'l>(&self, log: &'l FreeableLog) -> Option<&'l FreeableSegment> {
        log.segments.last().filter(|segment| self.others.active.get(&log.topic_partition) == Some(&segment.base_offset))
    }

    /// Returns the deletable segments of `log` without the active one.
    pub(crate) fn closed<'l>(&self, log: &'l FreeableLog) -> &'l [FreeableSegment] {
        let count = log.segments.len() - usize::from(self.active(log).is_some());
        log.segments.get(..count).unwrap_or_default()
    }

    /// Returns the topic whose unexpired active segments free the most, and how much.
    pub(crate) fn most_active(&self) -> Option<(&'a str, u64)> {
        let mut topics: BTreeMap<&str, u64> = BTreeMap::new();
        for log in self.logs {
            if let Some(active) = self.active(log).filter(|segment| !segment.past_retention) {
                *topics.entry(&log.topic_partition.topic).or_default() += active.freed;
            }
        }
        topics.into_iter().max_by_key(|(_, bytes)| *bytes)
    }

    /// Returns the logs that `selection` leaves without a record.
    pub(crate) fn emptied(&self, selection: &Selection) -> Vec<&'a FreeableLog> {
        let selected = selection.plan.segments().into_iter();
        selected.filter_map(|(at, (count, _))| self.logs.get(at).filter(|log| count > self.closed(log).len())).collect()
    }
}
