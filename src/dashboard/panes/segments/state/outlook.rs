//! Computes what retention does on a whole host under one set of *limits*: `retention.ms` and `retention.bytes`, as
//! they are set or as the operator tries them in the retention form.
//!
//! The Segments pane draws from these sums, which are computed and ranked once. A `FateTally` counts segments by what
//! will happen to them. *Marks* add damage, and what a startup or a plan would delete. A partition is identified by its
//! index in `HostRetention::logs`.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::facts::{HostRetentionVerdicts, RetentionRow};
use super::map::SegmentMarks;
use crate::dashboard::kit::{MIN_FOLDED_ROWS, is_minor_partition};
use crate::dashboard::state::logs::write_rates::WriteRates;
use crate::plan::retention::{
    HostRetention, LogRetention, LogRole, PolicyEvidence, RetainedLog, RetentionLimits, RetentionReason,
    RetentionVerdict, WhatIf, plan_retention,
};
use crate::present::retention::fate::{FateTally, SegmentFate};
use crate::terms::{Order, TopicPartition};

/// The overview lists a host with more partitions than this by topic.
const MAX_PARTITION_ROWS: usize = 100;

#[derive(Debug, Clone, Default)]
pub(crate) struct RetentionOutlook {
    pub(crate) verdicts: HostRetentionVerdicts,
    pub(crate) total: FateTally,
    /// The bytes that wait for the log cleaner.
    pub(crate) compaction_backlog: u64,
    /// The top level of the pane, most to delete first. A topic with one partition here has the row of that partition.
    pub(super) top_level_rows: Vec<RetentionRow>,
    /// The rows of the overview: partitions, or topics on a large host. Damaged and growing ones come first.
    pub(crate) overview_rows: Vec<RetentionRow>,
    /// The indexes of all partitions, most to delete first.
    pub(super) ranked_partitions: Vec<usize>,
    /// The empty and internal partitions that the overview leaves out.
    pub(crate) folded_count: u64,
    /// For each partition, whether it is empty or internal and has no problem.
    is_minor: Vec<bool>,
    /// The limits that each partition was judged by.
    limits: Vec<RetentionLimits>,
    log_tallies: Vec<FateTally>,
    topic_tallies: Vec<FateTally>,
    ranked_topics: Vec<usize>,
    marked_tallies: BTreeMap<usize, FateTally>,
    pub(crate) total_with_marks: FateTally,
}

impl RetentionOutlook {
    /// Judges the partitions in scope by `limits`, and the others by their settings. The former rank first.
    pub(crate) fn new(host: &HostRetention, limits: WhatIf, is_in_scope: &dyn Fn(&TopicPartition) -> bool) -> Self {
        let mut outlook = Self::default();
        for log in &host.logs {
            let applied = if is_in_scope(&log.facts.topic_partition) { log.limits.what_if(limits) } else { log.limits };
            let judged = plan_retention(&log.facts, &applied, host.now);
            let tally = FateTally::of(log, &judged);
            outlook.total += &tally;
            outlook.log_tallies.push(tally);
            outlook.limits.push(applied);
            let dirty = judged.dirty.map_or(0, |dirty| dirty.dirty_bytes);
            outlook.compaction_backlog = outlook.compaction_backlog.saturating_add(dirty);
            outlook.verdicts.logs.push(judged);
        }
        outlook.verdicts.topics = host.topics(&outlook.verdicts.logs);
        for topic in &outlook.verdicts.topics {
            let tallies = topic.logs.iter().filter_map(|&index| outlook.log_tallies.get(index));
            outlook.topic_tallies.push(tallies.copied().sum());
        }
        outlook.rank(host, is_in_scope);
        outlook
    }

    /// Orders the partitions and the topics: those in scope first, then those with the most to delete.
    fn rank(&mut self, host: &HostRetention, is_in_scope: &dyn Fn(&TopicPartition) -> bool) {
        let partition = |index: usize| host.logs.get(index).map(|log| &log.facts.topic_partition);
        let in_scope = |index: usize| partition(index).is_some_and(is_in_scope);
        let mut logs: Vec<usize> = (0..host.logs.len()).collect();
        logs.order_by_cached_key(|&index| {
            let urgency = self.tally(&RetentionRow::Partition(index)).urgency();
            (Reverse((in_scope(index), urgency)), partition(index))
        });
        let mut topics: Vec<_> = self.verdicts.topics.iter().enumerate().collect();
        topics.order_by_cached_key(|(index, topic)| {
            let urgency = self.tally(&RetentionRow::Topic(*index)).urgency();
            Reverse((topic.logs.iter().copied().any(in_scope), urgency))
        });
        self.ranked_topics = topics.iter().map(|(index, _)| *index).collect();
        let rows = topics.iter().map(|(index, topic)| match topic.logs[..] {
            [only] => RetentionRow::Partition(only),
            _ => RetentionRow::Topic(*index),
        });
        self.top_level_rows = rows.collect();
        self.ranked_partitions = logs;
    }

    /// Adds the marks to the sums, and then finds the minor partitions and ranks the rows of the overview.
    pub(super) fn apply_marks(&mut self, host: &HostRetention, marks: &SegmentMarks, growing: &BTreeSet<String>) {
        let logs = host.logs.iter().zip(&self.verdicts.logs).enumerate();
        self.marked_tallies =
            logs.filter_map(|(index, (log, judged))| Some((index, marks.tally(&log.facts, judged)?))).collect();
        self.total_with_marks = self.sum_with_marks(&self.ranked_partitions);
        let is_minor = |(index, (log, tally)): (usize, (&RetainedLog, &FateTally))| {
            let has_problem = self.marked_tallies.contains_key(&index)
                || tally.get(SegmentFate::Blocked).segments > 0
                || growing.contains(&log.facts.topic_partition.topic);
            !has_problem && is_minor_partition(&log.facts.dir_name, Some(tally.total().bytes))
        };
        self.is_minor = host.logs.iter().zip(&self.log_tallies).enumerate().map(is_minor).collect();
        let listed_partitions = self.is_minor.iter().filter(|is_minor| !**is_minor).count();
        let mut rows: Vec<_> = if listed_partitions <= MAX_PARTITION_ROWS {
            self.ranked_partitions.iter().copied().map(RetentionRow::Partition).collect()
        } else {
            self.ranked_topics.iter().copied().map(RetentionRow::Topic).collect()
        };
        self.folded_count = self.fold_minor_rows(&mut rows, None);
        rows.order_by_cached_key(|row| {
            let logs = self.partition_indexes(row).iter().filter_map(|&index| host.logs.get(index));
            let danger = logs.map(|log| marks.danger(&log.facts)).max().unwrap_or_default();
            let is_growing = self.topic_of(host, row).is_some_and(|topic| growing.contains(topic));
            Reverse((danger.is_damaged && danger.loses_records, danger.is_damaged, is_growing, danger.loses_records))
        });
        self.overview_rows = rows;
    }

    /// Removes the rows that have only minor partitions, except for `selected`. Returns how many partitions they had.
    pub(super) fn fold_minor_rows(&self, rows: &mut Vec<RetentionRow>, selected: Option<&RetentionRow>) -> u64 {
        let is_minor = |row: &RetentionRow| {
            self.partition_indexes(row).iter().all(|index| self.is_minor.get(*index) == Some(&true))
        };
        let (minor, others): (Vec<_>, Vec<_>) =
            rows.iter().cloned().partition(|row| is_minor(row) && Some(row) != selected);
        let partitions: usize = minor.iter().map(|row| self.partition_indexes(row).len()).sum();
        let would_empty_short_list = others.is_empty() && minor.len() < MIN_FOLDED_ROWS;
        if partitions < MIN_FOLDED_ROWS || would_empty_short_list {
            return 0;
        }
        *rows = others;
        partitions as u64
    }

    pub(crate) fn partition_indexes<'a>(&'a self, row: &'a RetentionRow) -> &'a [usize] {
        match row {
            RetentionRow::Partition(index) => std::slice::from_ref(index),
            RetentionRow::Topic(index) => self.verdicts.topics.get(*index).map_or(&[], |topic| &topic.logs),
        }
    }

    pub(crate) fn tally_with_marks(&self, row: &RetentionRow) -> FateTally {
        if self.marked_tallies.is_empty() { self.tally(row) } else { self.sum_with_marks(self.partition_indexes(row)) }
    }

    fn sum_with_marks(&self, indexes: &[usize]) -> FateTally {
        let tally = |index: &usize| self.marked_tallies.get(index).or(self.log_tallies.get(*index)).copied();
        indexes.iter().filter_map(tally).sum()
    }

    pub(crate) fn is_overview_by_topic(&self) -> bool {
        matches!(self.overview_rows.first(), Some(RetentionRow::Topic(_)))
    }

    pub(crate) fn topic_of<'a>(&'a self, host: &'a HostRetention, row: &RetentionRow) -> Option<&'a str> {
        Some(match *row {
            RetentionRow::Topic(index) => self.verdicts.topics.get(index)?.topic.as_str(),
            RetentionRow::Partition(index) => host.logs.get(index)?.facts.topic_partition.topic.as_str(),
        })
    }

    /// Returns the limits of a row. The partitions of a topic share them.
    pub(crate) fn limits_of(&self, row: &RetentionRow) -> Option<&RetentionLimits> {
        self.limits.get(*self.partition_indexes(row).first()?)
    }

    pub(crate) fn tally(&self, row: &RetentionRow) -> FateTally {
        let tally = match *row {
            RetentionRow::Topic(index) => self.topic_tallies.get(index),
            RetentionRow::Partition(index) => self.log_tallies.get(index),
        };
        tally.copied().unwrap_or_default()
    }
}

/// A number of segments with the bytes of their `.log` files.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct SegmentSums {
    pub(crate) segments: u64,
    pub(crate) bytes: u64,
    /// The offsets that the segments span. Compaction and transaction markers make the number of records smaller.
    pub(crate) offsets: u64,
    /// The disk space of the segments with their index files.
    pub(crate) disk_bytes: u64,
}

impl SegmentSums {
    fn add(&mut self, log: &RetainedLog, indexes: std::ops::Range<usize>) {
        let facts = &log.facts;
        for (index, segment) in indexes.filter_map(|index| Some((index, facts.segments.get(index)?))) {
            let first = segment.base_offset;
            let next = facts.next_offset(index).unwrap_or(first).max(first);
            self.segments += 1;
            self.disk_bytes = self.disk_bytes.saturating_add(segment.freed);
            self.bytes = self.bytes.saturating_add(segment.bytes);
            self.offsets = self.offsets.saturating_add(next.0.abs_diff(first.0));
        }
    }
}

/// The effect of tried limits on the partitions in their scope.
#[derive(Debug, Clone, Default)]
pub(crate) struct LimitsImpact {
    /// What Kafka would delete under the tried limits.
    pub(crate) deleted: SegmentSums,
    /// The part of `deleted` that has not expired under the current settings.
    pub(crate) newly_expired: SegmentSums,
    /// What has expired under the current settings, but not under the tried limits.
    pub(crate) no_longer_expired: SegmentSums,
    /// The part of `deleted` that a cleanup can remove while the broker is stopped.
    pub(crate) deletable_offline: SegmentSums,
    pub(crate) offline_dirs: BTreeSet<PathBuf>,
    pub(crate) blocked_bytes: u64,
    pub(crate) unknown_bytes: u64,
    pub(crate) partitions: u64,
    /// The partitions whose cleanup policy ignores retention limits.
    pub(crate) exempt_partitions: u64,
}

impl LimitsImpact {
    pub(crate) fn new(
        host: &HostRetention,
        is_in_scope: &dyn Fn(&TopicPartition) -> bool,
        actual: &RetentionOutlook,
        tried: &RetentionOutlook,
    ) -> Self {
        let mut impact = Self::default();
        let verdicts = actual.verdicts.logs.iter().zip(&tried.verdicts.logs);
        for (index, (log, (actual_verdicts, tried_verdicts))) in host.logs.iter().zip(verdicts).enumerate() {
            if !is_in_scope(&log.facts.topic_partition) {
                continue;
            }
            // Retention deletes from the front, so these counts are also the indexes of the first kept segments.
            let deleted_now = actual_verdicts.deleted_count();
            let deleted_if_tried = tried_verdicts.deleted_count();
            impact.deleted.add(log, 0..deleted_if_tried);
            impact.newly_expired.add(log, deleted_now..deleted_if_tried);
            impact.no_longer_expired.add(log, deleted_if_tried..deleted_now);
            if allows_cleanup(log) {
                // A cleanup never takes the active segment.
                let removable = deleted_if_tried.min(log.facts.segments.len().saturating_sub(1));
                impact.deletable_offline.add(log, 0..removable);
                impact.offline_dirs.extend((removable > 0).then(|| log.facts.log_dir.clone()));
            }
            let tally = tried.tally(&RetentionRow::Partition(index));
            impact.blocked_bytes += tally.get(SegmentFate::Blocked).bytes;
            impact.unknown_bytes += tally.get(SegmentFate::Unknown).bytes;
            impact.partitions += 1;
            impact.exempt_partitions += u64::from(!log.limits.deletes());
        }
        impact
    }
}

/// Checks whether krescue's offline cleanup deletes segments of `log` at all.
fn allows_cleanup(log: &RetainedLog) -> bool {
    log.facts.role == LogRole::Current
        && !log.limits.may_be_tiered()
        && log.limits.evidence.policy != PolicyEvidence::Unknown
}

/// The oldest segment of a partition, which has not expired yet.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NextExpiry<'a> {
    pub(crate) log: &'a RetainedLog,
    pub(crate) bytes: u64,
    pub(crate) seconds: u64,
    pub(crate) cause: ExpiryCause,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ExpiryCause {
    /// The segment is closed, and passes the time limit then.
    Time,
    /// The segment is active, so each append moves the time.
    TimeUnlessWritten,
    /// The partition passes its size limit then, at the current write rate.
    Size,
}

pub(crate) fn next_expiry<'a>(
    host: &'a HostRetention,
    judged: &HostRetentionVerdicts,
    writes: Option<&WriteRates>,
) -> Option<NextExpiry<'a>> {
    let rate = |log: &RetainedLog| writes.map_or(0, |writes| writes.partition_rate(&log.facts.topic_partition));
    let logs = host.logs.iter().zip(&judged.logs);
    logs.filter_map(|(log, judged)| expiry_of_oldest(host, log, judged, rate(log))).min_by_key(|expiry| expiry.seconds)
}

/// Returns when the oldest segment of `log` expires, by time or by size. `rate` is the bytes written per second.
fn expiry_of_oldest<'a>(
    host: &HostRetention,
    log: &'a RetainedLog,
    judged: &LogRetention,
    rate: u64,
) -> Option<NextExpiry<'a>> {
    let segment = log.facts.segments.first()?;
    let verdict = judged.segments.first()?;
    let is_kept = matches!(verdict.verdict, RetentionVerdict::Keep | RetentionVerdict::Compact);
    if !is_kept || segment.bytes == 0 || verdict.reason == RetentionReason::RetentionUnknown {
        return None;
    }
    let is_active = log.facts.segments.len() == 1;
    let by_time = verdict.changes_at.map(|at| {
        let cause = if is_active { ExpiryCause::TimeUnlessWritten } else { ExpiryCause::Time };
        (at.0.abs_diff(host.now.0) / 1000, cause)
    });
    // An active segment grows with its partition, so the size limit reaches it only after it has rolled.
    let bytes_to_limit = verdict.over_bytes.filter(|over| *over < 0 && !is_active).map(i64::unsigned_abs);
    let by_size = bytes_to_limit.and_then(|bytes| bytes.checked_div(rate)).map(|seconds| (seconds, ExpiryCause::Size));
    let (seconds, cause) = by_time.into_iter().chain(by_size).min_by_key(|(seconds, _)| *seconds)?;
    Some(NextExpiry { log, bytes: segment.bytes, seconds, cause })
}
