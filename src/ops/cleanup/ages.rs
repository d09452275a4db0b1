//! Reads the timestamps of the segments that retention keeps, as far as a cleanup depends on them.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap, HashMap};

use super::CleanupInspection;
use crate::engine::read_segment_time;
use crate::plan::cleanup::{
    Alternative, FreeableLog, MAX_SUGGESTIONS, Remedy, Selection, can_shorten, retention_alternatives,
};
use crate::plan::retention::{RetainedLog, plan_retention};
use crate::terms::{Order, Timestamp};

impl CleanupInspection {
    /// Returns for each candidate log its index in `logs` followed by `unlisted`.
    pub(super) fn sources(&self) -> Vec<Option<usize>> {
        let all = self.logs.iter().chain(&self.unlisted).enumerate();
        let all: HashMap<_, _> = all.map(|(at, log)| ((&log.facts.log_dir, &log.facts.dir_name), at)).collect();
        let candidates = self.files.logs.iter();
        candidates.map(|log| all.get(&(&log.log_dir, &log.dir_name)).copied()).collect()
    }

    /// Reads the timestamp of one segment of a candidate log. Returns `None` after its last segment.
    fn read_age(&mut self, sources: &[Option<usize>], log: usize, index: usize) -> Option<Timestamp> {
        let segment = self.files.logs.get_mut(log)?.segments.get_mut(index)?;
        let source = self.logs.iter_mut().chain(&mut self.unlisted).nth((*sources.get(log)?)?)?;
        let read = read_segment_time(&self.disk, self.live_pace.as_ref(), &mut source.facts, index);
        if let Some(read) = read {
            (segment.largest_timestamp, segment.bytes) = (read.largest_timestamp, read.bytes);
        }
        Some(segment.largest_timestamp)
    }

    /// Reads the timestamps of the `count` oldest segments of each candidate log.
    pub(super) fn read_ages(&mut self, count: impl Fn(usize) -> usize) {
        let sources = self.sources();
        for log in 0..sources.len() {
            (0..count(log)).map_while(|index| self.read_age(&sources, log, index)).for_each(drop);
        }
    }

    /// Reads timestamps in the order in which valid records are deleted, until they cover `missing` bytes beyond `lossless`.
    pub(super) fn read_ages_beyond(
        &mut self,
        lossless: &Selection,
        mut missing: u64,
        may_lose: impl Fn(&FreeableLog) -> bool,
    ) {
        if missing == 0 {
            return;
        }
        let sources = self.sources();
        let taken = lossless.plan.segments();
        let whole = lossless.marked().filter_map(Remedy::partition);
        let whole: BTreeSet<_> = whole.map(|(_, partition)| partition).collect();
        let mut rank = |log: usize, index: usize, before: Timestamp| {
            self.files.logs.get(log).filter(|log| may_lose(log) && index < self.list().closed(log).len())?;
            let newest = before.max(self.read_age(&sources, log, index)?);
            let of_log = self.files.logs.get(log).filter(|log| !whole.contains(&log.topic_partition))?;
            let segment = of_log.segments.get(index)?;
            let rank = self.list().rank(&of_log.topic_partition, segment.next_offset, newest);
            Some(Reverse((rank, newest, log, index, segment.freed)))
        };
        let mut next: BinaryHeap<_> = (0..sources.len()).filter_map(|log| rank(log, 0, Timestamp(i64::MIN))).collect();
        while missing > 0
            && let Some(Reverse((_, newest, log, index, freed))) = next.pop()
        {
            if taken.get(&log).is_none_or(|(count, _)| index >= *count) {
                missing = missing.saturating_sub(freed);
            }
            next.extend(rank(log, index + 1, newest));
        }
    }

    /// Returns the topics whose shorter retention frees the most. A topic is read only while it can be among them.
    pub(super) fn shorter_retention(&self, target: u64) -> Vec<Alternative> {
        let on = &self.spec.on;
        let now = self.spec.now;
        let mut by_topic: BTreeMap<&str, Vec<&RetainedLog>> = BTreeMap::new();
        for log in self.logs.iter().filter(|log| can_shorten(log, on)) {
            by_topic.entry(&log.facts.topic_partition.topic).or_default().push(log);
        }
        let kept_bytes = |log: &&RetainedLog| {
            let expired = plan_retention(&log.facts, &log.limits, now).deleted();
            let closed = log.facts.segments.iter().skip(expired).rev().skip(1);
            closed.map(|segment| segment.freed).sum::<u64>()
        };
        let at_most = |logs: &[&RetainedLog]| target.min(logs.iter().map(kept_bytes).sum());
        let mut topics: Vec<_> =
            by_topic.iter().map(|(topic, logs)| ((Reverse(at_most(logs)), *topic), logs)).collect();
        topics.order_by_key(|(rank, _)| *rank);
        let mut best: BTreeMap<(Reverse<u64>, &str), Alternative> = BTreeMap::new();
        for (rank @ (Reverse(bytes), topic), logs) in topics {
            if bytes == 0 || best.keys().nth(MAX_SUGGESTIONS - 1).is_some_and(|last| *last < rank) {
                break;
            }
            let mut logs: Vec<RetainedLog> = logs.iter().copied().cloned().collect();
            for RetainedLog { facts, .. } in &mut logs {
                // No suggestion counts the active segment.
                for index in 0..facts.segments.len().saturating_sub(1) {
                    read_segment_time(&self.disk, self.live_pace.as_ref(), facts, index);
                }
            }
            for way in retention_alternatives(&logs, on, now, target) {
                best.insert((Reverse(way.freed.min(target)), topic), way);
            }
        }
        best.into_values().take(MAX_SUGGESTIONS).collect()
    }
}
