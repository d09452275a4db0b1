//! The verdicts on a whole host under one set of limits, summed and ranked once so that drawing is cheap.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::facts::{HostRow, Judged};
use super::marks::SegmentMarks;
use crate::dashboard::kit::{MIN_FOLDED, is_minor};
use crate::plan::retention::{HostRetention, RetainedLog, RetentionLimits, WhatIf, plan_retention};
use crate::present::retention::fate::{Fate, Tally};
use crate::terms::{Order, TopicPartition};

/// The overview lists a host with more partitions than this by topic.
const MAX_PARTITION_ROWS: usize = 100;

/// What retention does on a host.
#[derive(Debug, Clone, Default)]
pub(crate) struct Outlook {
    pub(crate) judged: Judged,
    pub(crate) total: Tally,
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
    logs: Vec<Tally>,
    topics: Vec<Tally>,
    ranked_topics: Vec<usize>,
    /// What the map shows of each partition that has marks.
    marked: BTreeMap<usize, Tally>,
    /// What the map shows of the whole host.
    pub(crate) total_drawn: Tally,
}

impl Outlook {
    /// Judges the partitions that `covers` selects by `limits`, and the others by their settings. The former rank first.
    pub(crate) fn new(host: &HostRetention, limits: WhatIf, covers: &dyn Fn(&TopicPartition) -> bool) -> Self {
        let mut logs = Vec::new();
        let mut outlook = Self::default();
        for log in &host.logs {
            let own = if covers(&log.facts.topic_partition) { log.limits.what_if(limits) } else { log.limits };
            let judged = plan_retention(&log.facts, &own, host.now);
            let tally = Tally::of(log, &judged);
            outlook.total += &tally;
            outlook.logs.push(tally);
            outlook.limits.push(own);
            let dirty = judged.dirty.map_or(0, |dirty| dirty.dirty_bytes);
            outlook.compaction_backlog = outlook.compaction_backlog.saturating_add(dirty);
            logs.push(judged);
        }
        let judged = &mut outlook.judged;
        judged.topics = host.topics(&logs);
        judged.logs = logs;
        for topic in &judged.topics {
            judged.totals += topic.totals;
            judged.followed = judged.followed.saturating_add(topic.followed.bytes);
            let mut tally = Tally::default();
            for of_log in topic.logs.iter().filter_map(|&number| outlook.logs.get(number)) {
                tally += of_log;
            }
            outlook.topics.push(tally);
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
        let is_minor = |(number, (log, tally)): (usize, (&RetainedLog, &Tally))| {
            let has_problem = self.marked.contains_key(&number)
                || tally.get(Fate::Blocked).segments > 0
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
    pub(crate) fn drawn(&self, row: &HostRow) -> Tally {
        if self.marked.is_empty() { self.tally(row) } else { self.drawn_logs(self.logs_of(row)) }
    }

    fn drawn_logs(&self, numbers: &[usize]) -> Tally {
        numbers.iter().filter_map(|number| self.marked.get(number).or(self.logs.get(*number)).copied()).sum()
    }

    /// Checks whether the overview lists topics.
    pub(crate) fn is_by_topic(&self) -> bool {
        matches!(self.ranked.first(), Some(HostRow::Topic(_)))
    }

    /// Returns the topic of a row.
    pub(crate) fn topic<'a>(&'a self, host: &'a HostRetention, row: &HostRow) -> Option<&'a str> {
        Some(match *row {
            HostRow::Topic(number) => self.judged.topics.get(number)?.topic.as_str(),
            HostRow::Log(number) => host.logs.get(number)?.facts.topic_partition.topic.as_str(),
        })
    }

    /// Returns the limits of a row. The partitions of a topic share them.
    pub(crate) fn limits(&self, row: &HostRow) -> Option<&RetentionLimits> {
        self.limits.get(match *row {
            HostRow::Topic(number) => *self.judged.topics.get(number)?.logs.first()?,
            HostRow::Log(number) => number,
        })
    }

    pub(crate) fn tally(&self, row: &HostRow) -> Tally {
        let tally = match *row {
            HostRow::Topic(number) => self.topics.get(number),
            HostRow::Log(number) => self.logs.get(number),
        };
        tally.copied().unwrap_or_default()
    }
}
