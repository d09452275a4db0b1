//! What retention does on a whole host under one set of limits.
//!
//! The *limits* are `retention.ms` and `retention.bytes`, either as they are set or as the operator *tries* them in the
//! retention form. The Segments pane draws from these sums, which are computed and ranked once. A `FateTally` counts
//! segments by what will happen to them, and *marks* add damage and what a startup or a plan would delete.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::facts::{HostRow, Judged};
use super::map::SegmentMarks;
use crate::dashboard::kit::{MIN_FOLDED, is_minor};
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
    pub(crate) judged: Judged,
    pub(crate) total: FateTally,
    /// The bytes that wait for the log cleaner.
    pub(crate) compaction_backlog: u64,
    /// The top level of the pane, most to delete first. A topic with one partition on this host has the row of that partition.
    pub(super) by_topic: Vec<HostRow>,
    /// The rows of the overview: partitions, or topics on a large host. Damaged and growing ones come first.
    pub(crate) ranked: Vec<HostRow>,
    /// The numbers of all partitions, most to delete first.
    pub(super) ranked_logs: Vec<usize>,
    /// The empty and internal partitions that [`Self::ranked`] leaves out.
    pub(crate) folded: u64,
    /// For each partition, whether it is empty or internal and has no problem.
    is_minor: Vec<bool>,
    /// The limits that each partition was judged by.
    limits: Vec<RetentionLimits>,
    logs: Vec<FateTally>,
    topics: Vec<FateTally>,
    ranked_topics: Vec<usize>,
    /// What the map shows of each partition that has marks.
    marked: BTreeMap<usize, FateTally>,
    /// What the map shows of the whole host.
    pub(crate) total_drawn: FateTally,
}

impl RetentionOutlook {
    /// Judges the partitions that `covers` selects by `limits`, and the others by their settings. The former rank first.
    pub(crate) fn new(host: &HostRetention, limits: WhatIf, covers: &dyn Fn(&TopicPartition) -> bool) -> Self {
        let mut outlook = Self::default();
        for log in &host.logs {
            let own = if covers(&log.facts.topic_partition) { log.limits.what_if(limits) } else { log.limits };
            let judged = plan_retention(&log.facts, &own, host.now);
            let tally = FateTally::of(log, &judged);
            outlook.total += &tally;
            outlook.logs.push(tally);
            outlook.limits.push(own);
            let dirty = judged.dirty.map_or(0, |dirty| dirty.dirty_bytes);
            outlook.compaction_backlog = outlook.compaction_backlog.saturating_add(dirty);
            outlook.judged.logs.push(judged);
        }
        outlook.judged.topics = host.topics(&outlook.judged.logs);
        for topic in &outlook.judged.topics {
            outlook.topics.push(topic.logs.iter().filter_map(|&number| outlook.logs.get(number)).copied().sum());
        }
        outlook.rank(host, covers);
        outlook
    }

    fn rank(&mut self, host: &HostRetention, covers: &dyn Fn(&TopicPartition) -> bool) {
        let partition = |number: usize| host.logs.get(number).map(|log| &log.facts.topic_partition);
        let in_scope = |number: usize| partition(number).is_some_and(covers);
        let mut logs: Vec<usize> = (0..host.logs.len()).collect();
        logs.order_by_cached_key(|&number| {
            let urgency = self.tally(&HostRow::Log(number)).urgency();
            (Reverse((in_scope(number), urgency)), partition(number))
        });
        let mut topics: Vec<_> = self.judged.topics.iter().enumerate().collect();
        topics.order_by_cached_key(|(number, topic)| {
            let urgency = self.tally(&HostRow::Topic(*number)).urgency();
            Reverse((topic.logs.iter().copied().any(in_scope), urgency))
        });
        self.ranked_topics = topics.iter().map(|topic| topic.0).collect();
        let rows = topics.iter().map(|(number, topic)| match topic.logs[..] {
            [only] => HostRow::Log(only),
            _ => HostRow::Topic(*number),
        });
        self.by_topic = rows.collect();
        self.ranked_logs = logs;
    }

    /// Adds the marks to the sums that are drawn, and ranks the rows of the overview.
    pub(super) fn mark(&mut self, host: &HostRetention, marks: &SegmentMarks, growing: &BTreeSet<String>) {
        let logs = host.logs.iter().zip(&self.judged.logs).enumerate();
        self.marked =
            logs.filter_map(|(number, (log, judged))| Some((number, marks.tally(&log.facts, judged)?))).collect();
        self.total_drawn = self.drawn_logs(&self.ranked_logs);
        let is_minor = |(number, (log, tally)): (usize, (&RetainedLog, &FateTally))| {
            let has_problem = self.marked.contains_key(&number)
                || tally.get(SegmentFate::Blocked).segments > 0
                || growing.contains(&log.facts.topic_partition.topic);
            !has_problem && is_minor(&log.facts.dir_name, Some(tally.all().bytes))
        };
        self.is_minor = host.logs.iter().zip(&self.logs).enumerate().map(is_minor).collect();
        let mut rows: Vec<_> = if self.is_minor.iter().filter(|is_minor| !**is_minor).count() <= MAX_PARTITION_ROWS {
            self.ranked_logs.iter().copied().map(HostRow::Log).collect()
        } else {
            self.ranked_topics.iter().copied().map(HostRow::Topic).collect()
        };
        self.folded = self.fold(&mut rows, None);
        rows.order_by_cached_key(|row| {
            let logs = self.logs_of(row).iter().filter_map(|&number| host.logs.get(number));
            let [is_damaged, is_loss] = logs.map(|log| marks.danger(&log.facts)).max().unwrap_or_default();
            let is_growing = self.topic(host, row).is_some_and(|topic| growing.contains(topic));
            Reverse((is_damaged && is_loss, is_damaged, is_growing, is_loss))
        });
        self.ranked = rows;
    }

    /// Removes the rows that have only minor partitions, except for `kept`, and returns the number of their partitions.
    pub(super) fn fold(&self, rows: &mut Vec<HostRow>, kept: Option<&HostRow>) -> u64 {
        let is_minor = |row: &HostRow| self.logs_of(row).iter().all(|number| self.is_minor.get(*number) == Some(&true));
        let (minor, others): (Vec<_>, Vec<_>) =
            rows.iter().cloned().partition(|row| is_minor(row) && Some(row) != kept);
        let partitions: usize = minor.iter().map(|row| self.logs_of(row).len()).sum();
        if partitions < MIN_FOLDED || others.is_empty() && minor.len() < MIN_FOLDED {
            return 0;
        }
        *rows = others;
        partitions as u64
    }

    /// Returns the numbers of the partitions of a row.
    pub(crate) fn logs_of<'a>(&'a self, row: &'a HostRow) -> &'a [usize] {
        match row {
            HostRow::Log(number) => std::slice::from_ref(number),
            HostRow::Topic(number) => self.judged.topics.get(*number).map_or(&[], |topic| &topic.logs),
        }
    }

    /// Returns the sums of a row as the map shows it, with its marks.
    pub(crate) fn drawn(&self, row: &HostRow) -> FateTally {
        if self.marked.is_empty() { self.tally(row) } else { self.drawn_logs(self.logs_of(row)) }
    }

    fn drawn_logs(&self, numbers: &[usize]) -> FateTally {
        numbers.iter().filter_map(|number| self.marked.get(number).or(self.logs.get(*number)).copied()).sum()
    }

    /// Checks whether the overview lists topics.
    pub(crate) fn is_by_topic(&self) -> bool {
        matches!(self.ranked.first(), Some(HostRow::Topic(_)))
    }

    pub(crate) fn topic<'a>(&'a self, host: &'a HostRetention, row: &HostRow) -> Option<&'a str> {
        Some(match *row {
            HostRow::Topic(number) => self.judged.topics.get(number)?.topic.as_str(),
            HostRow::Log(number) => host.logs.get(number)?.facts.topic_partition.topic.as_str(),
        })
    }

    /// Returns the limits of a row. The partitions of a topic share them.
    pub(crate) fn limits(&self, row: &HostRow) -> Option<&RetentionLimits> {
        self.limits.get(*self.logs_of(row).first()?)
    }

    pub(crate) fn tally(&self, row: &HostRow) -> FateTally {
        let tally = match *row {
            HostRow::Topic(number) => self.topics.get(number),
            HostRow::Log(number) => self.logs.get(number),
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
    pub(crate) on_disk: u64,
}

impl SegmentSums {
    fn add(&mut self, log: &RetainedLog, indexes: std::ops::Range<usize>) {
        let facts = &log.facts;
        for (index, segment) in indexes.filter_map(|index| Some((index, facts.segments.get(index)?))) {
            let first = segment.base_offset;
            let next = facts.next_offset(index).unwrap_or(first).max(first);
            self.segments += 1;
            self.on_disk = self.on_disk.saturating_add(segment.freed);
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
    pub(crate) additional: SegmentSums,
    /// What has expired under the current settings, but not under the tried limits.
    pub(crate) spared: SegmentSums,
    /// The part of `deleted` that a cleanup can remove while the broker is stopped.
    pub(crate) offline: SegmentSums,
    /// The log dirs that hold `offline`.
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
        covers: &dyn Fn(&TopicPartition) -> bool,
        actual: &RetentionOutlook,
        tried: &RetentionOutlook,
    ) -> Self {
        let mut impact = Self::default();
        let verdicts = actual.judged.logs.iter().zip(&tried.judged.logs);
        for (number, (log, (before, after))) in host.logs.iter().zip(verdicts).enumerate() {
            if !covers(&log.facts.topic_partition) {
                continue;
            }
            let before = before.deleted();
            let after = after.deleted();
            impact.deleted.add(log, 0..after);
            impact.additional.add(log, before..after);
            impact.spared.add(log, after..before);
            if allows_cleanup(log) {
                let closed = log.facts.segments.len().saturating_sub(1);
                impact.offline.add(log, 0..after.min(closed));
                impact.offline_dirs.extend((after.min(closed) > 0).then(|| log.facts.log_dir.clone()));
            }
            let tally = tried.tally(&HostRow::Log(number));
            impact.blocked_bytes += tally.get(SegmentFate::Blocked).bytes;
            impact.unknown_bytes += tally.get(SegmentFate::Unknown).bytes;
            impact.partitions += 1;
            impact.exempt_partitions += u64::from(!log.limits.deletes());
        }
        impact
    }
}

/// Checks whether a cleanup plan takes segments from `log` at all.
fn allows_cleanup(log: &RetainedLog) -> bool {
    log.facts.role == LogRole::Current
        && !log.limits.may_be_tiered()
        && log.limits.evidence.policy != PolicyEvidence::Unknown
}

/// The oldest segment of a partition, which has not expired yet.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Expiry<'a> {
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

/// Returns the segment that expires first.
pub(crate) fn next_expiry<'a>(
    host: &'a HostRetention,
    judged: &Judged,
    writes: Option<&WriteRates>,
) -> Option<Expiry<'a>> {
    let rate = |log: &RetainedLog| writes.map_or(0, |writes| writes.of_partition(&log.facts.topic_partition));
    let logs = host.logs.iter().zip(&judged.logs);
    logs.filter_map(|(log, judged)| expiry_of_oldest(host, log, judged, rate(log))).min_by_key(|expiry| expiry.seconds)
}

/// Returns when the oldest segment of `log` expires, by time or by size. `rate` is the bytes written per second.
fn expiry_of_oldest<'a>(
    host: &HostRetention,
    log: &'a RetainedLog,
    judged: &LogRetention,
    rate: u64,
) -> Option<Expiry<'a>> {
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
    let missing = verdict.over_bytes.filter(|over| *over < 0 && !is_active).map(i64::unsigned_abs);
    let by_size = missing.and_then(|bytes| bytes.checked_div(rate)).map(|seconds| (seconds, ExpiryCause::Size));
    let (seconds, cause) = by_time.into_iter().chain(by_size).min_by_key(|(seconds, _)| *seconds)?;
    Some(Expiry { log, bytes: segment.bytes, seconds, cause })
}
