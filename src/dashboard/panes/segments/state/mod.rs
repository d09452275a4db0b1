//! The state of the Segments pane: the verdicts on what was read, the selection, the retention form, and the reads of a
//! compacted partition's keys.
//!
//! The *host map* lists topics or partitions. The *facts* are the segments and settings that were read, and an
//! *outlook* is what retention does with them, under the current settings or under the `retention.ms` and
//! `retention.bytes` (the *limits*) that the operator *tries* in the form. *Marks* show damage and planned deletions.

pub(crate) mod facts;
pub(crate) mod map;
pub(crate) mod outlook;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use self::facts::{HostKey, HostRow, Judged, LogKey, MapScale, RetentionFacts, SegmentKey, find, key, segment_keys};
use self::map::SegmentMarks;
use self::outlook::{LimitsImpact, RetentionOutlook};
use crate::dashboard::forms::retention::state::RetentionForm;
use crate::dashboard::kit::{Filter, RowFold};
use crate::plan::cleanup::BackupVolume;
use crate::plan::retention::compacted_size::{CompactedSize, KeyBytes};
use crate::plan::retention::{LogRetention, RetainedLog, WhatIf, WhatIfScope};
use crate::present::retention::fate::SegmentFate;
use crate::terms::{Order, Timestamp, TopicPartition};

/// Records the last read of the facts, which decides when the next one is due.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct LastRead {
    pub(crate) started: Option<Timestamp>,
    pub(crate) ended: Option<Timestamp>,
    /// The end of the newest job at the start of the read.
    pub(crate) after_job: Option<Timestamp>,
    pub(crate) broker_was_stopped: bool,
    pub(crate) broker_was_starting: bool,
    /// Whether the broker answered the dashboard's polls at the start of the read.
    pub(crate) broker_was_serving: bool,
    /// Whether the log dirs have changed since, in a way that no sample covers.
    pub(crate) is_outdated: bool,
}

#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "a running read and stale rows are independent")]
pub struct SegmentsView {
    /// The open partition. `None` shows the host map.
    pub open: Option<LogKey>,
    /// The topic whose partitions are listed. `None` lists the topics.
    pub unfolded: Option<String>,
    pub host_selected: Option<HostKey>,
    pub selected: Option<SegmentKey>,
    pub scale: MapScale,
    pub is_reading: bool,
    /// The reason why the last read failed.
    pub error: Option<String>,
    /// Hides the rows of the host map that do not match.
    pub(crate) filter: Filter,
    pub(crate) form: Option<RetentionForm>,
    /// The form that was closed with Enter. `:shorten` can still use its limits, but the map no longer previews them.
    pub(crate) submitted: Option<RetentionForm>,
    pub(crate) last_read: LastRead,
    pub(crate) keys: KeyReads,
    /// Where the backup of a cleanup goes, once that is known.
    pub(crate) backup_place: Option<BackupVolume>,
    facts: Option<Arc<RetentionFacts>>,
    pub(super) marks: SegmentMarks,
    /// What `marks` was built for: whether it includes what the next startup deletes, and the hash of the open plan.
    pub(crate) marked_for: (bool, Option<String>),
    /// The topics that fill a volume.
    growing: BTreeSet<String>,
    /// The outlook under the current settings, whatever is tried.
    pub(super) actual: RetentionOutlook,
    tried: Option<RetentionOutlook>,
    pub(super) rows: Vec<HostRow>,
    fold: RowFold,
    /// The empty and internal partitions that `rows` leaves out.
    pub(super) folded: u64,
    is_stale: bool,
}

impl SegmentsView {
    /// Makes the next `refresh` rebuild the outlook and the rows.
    pub(crate) fn touch(&mut self) {
        self.is_stale = true;
    }

    /// Opens a partition, unless it is open already.
    pub(crate) fn open(&mut self, log: LogKey) {
        if self.open.as_ref() != Some(&log) {
            self.open = Some(log);
            self.selected = None;
            self.touch();
        }
    }

    /// Lists the partitions of a topic.
    pub(crate) fn open_topic(&mut self, topic: String) {
        self.filter.clear();
        self.open = None;
        self.host_selected = Some(HostKey::Topic(topic.clone()));
        self.unfolded = Some(topic);
        self.touch();
    }

    /// Lists the empty and internal topics, or folds them again.
    pub(crate) fn toggle_fold(&mut self) {
        self.fold.toggle();
        self.touch();
    }

    /// Returns why a compacted partition is large, by its keys if they were read.
    pub(crate) fn compacted_size(&self, log: &RetainedLog, judged: &LogRetention) -> Option<CompactedSize> {
        Some(CompactedSize::of(log, judged)?.with_keys(self.keys.bytes_of(&key(log))))
    }

    /// Forgets the limits of a submitted form, so that no later action offers them.
    pub(crate) fn on_plan_applied(&mut self) {
        if self.submitted.take().is_some() {
            self.touch();
        }
    }

    pub(crate) fn set_marks(&mut self, marks: SegmentMarks) {
        self.is_stale |= marks != self.marks;
        self.marks = marks;
    }

    pub(crate) fn is_growing(&self, topic: &str) -> bool {
        self.growing.contains(topic)
    }

    pub(crate) fn set_growing(&mut self, topics: &BTreeSet<String>) {
        if *topics != self.growing {
            self.growing.clone_from(topics);
            self.touch();
        }
    }

    /// Computes the outlooks and the rows again if they are outdated or `facts` are new. The outlook for tried limits
    /// exists only while the form is open.
    pub fn refresh(&mut self, facts: Option<&Arc<RetentionFacts>>) {
        let are_new = facts.map(Arc::as_ptr) != self.facts.as_ref().map(Arc::as_ptr);
        if !std::mem::take(&mut self.is_stale) && !are_new {
            return;
        }
        self.facts = facts.cloned();
        self.tried = None;
        let Some(facts) = facts else {
            self.actual = RetentionOutlook::default();
            return self.rows.clear();
        };
        if are_new {
            self.actual = RetentionOutlook::new(&facts.host, WhatIf::default(), &|_| true);
            if let Some(form) = &mut self.form {
                form.propose(&facts.host);
            }
        }
        self.actual.mark(&facts.host, &self.marks, &self.growing);
        if let Some(form) = &mut self.form {
            let covers = |partition: &TopicPartition| form.covers(partition);
            let mut tried = RetentionOutlook::new(&facts.host, form.limits(), &covers);
            tried.mark(&facts.host, &self.marks, &self.growing);
            form.impact = LimitsImpact::new(&facts.host, &covers, &self.actual, &tried);
            form.propose_backup(self.backup_place.as_ref());
            self.tried = Some(tried);
        }
        let topics = &self.actual.judged.topics;
        self.unfolded.take_if(|name| topics.iter().all(|topic| topic.topic != *name));
        let mut rows = self.list_rows(facts);
        let is_top_level = self.listed_topic().is_none() && self.form.is_none() && !self.filter.is_active();
        // A row never disappears from under the cursor.
        let selected = self.selected_row(facts);
        self.folded = if is_top_level && self.fold == RowFold::Closed {
            self.outlook().fold(&mut rows, selected.as_ref())
        } else {
            0
        };
        self.rows = rows;
        if self.form.is_none() && self.host_cursor(facts).is_none() {
            // The cursor stays with its topic when the level changes.
            let topic = self.topic(facts);
            let same = self.rows.iter().find(|row| self.outlook().topic(&facts.host, row) == topic.as_deref());
            let row = same.or(self.rows.first());
            self.host_selected = row.and_then(|row| self.key_of(facts, row));
        }
    }

    /// Returns the outlook that the pane shows.
    pub(crate) fn outlook(&self) -> &RetentionOutlook {
        self.tried.as_ref().unwrap_or(&self.actual)
    }

    /// Checks whether the pane shows tried limits instead of the current settings.
    pub(crate) fn is_preview(&self) -> bool {
        self.tried.is_some() && !self.tried_limits().is_empty()
    }

    pub(crate) fn judged(&self) -> &Judged {
        &self.outlook().judged
    }

    fn list_rows(&self, facts: &RetentionFacts) -> Vec<HostRow> {
        let outlook = self.outlook();
        let logs_where = |is_listed: &dyn Fn(&RetainedLog) -> bool| -> Vec<HostRow> {
            let numbers = outlook.ranked_logs.iter().copied();
            let listed = numbers.filter(|&number| facts.host.logs.get(number).is_some_and(is_listed));
            listed.map(HostRow::Log).collect()
        };
        let topic = self.listed_topic();
        let is_of_topic = |log: &RetainedLog| topic.is_none_or(|name| name == log.facts.topic_partition.topic);
        // A form shows everything in its scope, so the filter must not hide any of it.
        if self.form.is_none() && self.filter.is_active() {
            logs_where(&|log| {
                let names = [&log.facts.dir_name, &log.facts.topic_partition.topic];
                is_of_topic(log) && self.filter.lets_pass(names.into_iter().map(String::as_str))
            })
        } else if topic.is_some() {
            logs_where(&is_of_topic)
        } else {
            let mut rows = outlook.by_topic.clone();
            if self.form.is_none() {
                rows.order_by_cached_key(|row| outlook.drawn(row).get(SegmentFate::Damaged).segments == 0);
            }
            rows
        }
    }

    /// Returns the topic whose partitions the pane lists: that of the retention form, or else the open one.
    pub(crate) fn listed_topic(&self) -> Option<&str> {
        match self.form.as_ref().map(|form| &form.scope) {
            Some(WhatIfScope::Host) => None,
            Some(WhatIfScope::Topic(topic)) => self.more_topics().is_empty().then_some(topic.as_str()),
            Some(WhatIfScope::Partition(partition)) => Some(&partition.topic),
            None => self.unfolded.as_deref(),
        }
    }

    /// Puts the cursor on a row, and goes to the level that lists it.
    pub(crate) fn select(&mut self, facts: &RetentionFacts, key: HostKey) {
        self.open = None;
        self.host_selected = Some(key);
        if !self.filter.is_active() {
            let name = self.selected_log(facts).map(|log| &log.facts.topic_partition.topic);
            let mut topics = self.judged().topics.iter();
            let has_level = topics.any(|topic| Some(&topic.topic) == name && topic.logs.len() > 1);
            self.unfolded = if has_level { name.cloned() } else { None };
        }
        self.touch();
    }

    /// Returns the partition that is open or selected. A topic's row selects none.
    pub(crate) fn selected_log<'a>(&self, facts: &'a RetentionFacts) -> Option<&'a RetainedLog> {
        let selected = || match self.host_selected.as_ref()? {
            HostKey::Log(key) => find(facts, key),
            HostKey::Topic(_) => None,
        };
        self.open_log(facts).or_else(selected).map(|(_, log)| log)
    }

    /// Returns the topic that is open or selected.
    pub fn topic(&self, facts: &RetentionFacts) -> Option<String> {
        match (self.selected_log(facts), &self.host_selected) {
            (Some(log), _) => Some(log.facts.topic_partition.topic.clone()),
            (None, Some(HostKey::Topic(topic))) => Some(topic.clone()),
            _ => None,
        }
    }

    fn last_form(&self) -> Option<&RetentionForm> {
        self.form.as_ref().or(self.submitted.as_ref())
    }

    pub(crate) fn tried_limits(&self) -> WhatIf {
        self.last_form().map_or_default(RetentionForm::limits)
    }

    /// Returns the tried limits, if there are any and none is invalid.
    pub(crate) fn valid_limits(&self) -> Option<WhatIf> {
        let limits = self.last_form().filter(|form| !form.has_invalid_limit())?.limits();
        (!limits.is_empty()).then_some(limits)
    }

    /// Returns the partitions that the tried limits apply to.
    pub fn scope(&self, facts: &RetentionFacts) -> WhatIfScope {
        if let Some(form) = self.last_form() {
            return form.scope.clone();
        }
        match self.selected_log(facts) {
            Some(log) => WhatIfScope::Partition(log.facts.topic_partition.clone()),
            None => self.topic(facts).map_or(WhatIfScope::Host, WhatIfScope::Topic),
        }
    }

    /// Returns the topics that the tried limits apply to beside [`Self::scope`].
    pub(crate) fn more_topics(&self) -> &[String] {
        self.last_form().map_or(&[], |form| form.more_topics.as_slice())
    }

    pub(crate) fn open_log<'a>(&self, facts: &'a RetentionFacts) -> Option<(usize, &'a RetainedLog)> {
        find(facts, self.open.as_ref()?)
    }

    pub(crate) fn host_cursor(&self, facts: &RetentionFacts) -> Option<usize> {
        let row = self.selected_row(facts)?;
        self.rows.iter().position(|candidate| *candidate == row)
    }

    fn selected_row(&self, facts: &RetentionFacts) -> Option<HostRow> {
        Some(match self.host_selected.as_ref()? {
            HostKey::Log(key) => HostRow::Log(find(facts, key)?.0),
            HostKey::Topic(name) => {
                let mut topics = self.judged().topics.iter();
                HostRow::Topic(topics.position(|topic| topic.topic == *name)?)
            }
        })
    }

    pub(crate) fn key_of(&self, facts: &RetentionFacts, row: &HostRow) -> Option<HostKey> {
        Some(match *row {
            HostRow::Topic(number) => HostKey::Topic(self.judged().topics.get(number)?.topic.clone()),
            HostRow::Log(number) => HostKey::Log(key(facts.host.logs.get(number)?)),
        })
    }

    /// Returns the index of the selected row of a partition. Without a selection it is the first row.
    pub(crate) fn segment_cursor(&self, log: &RetainedLog) -> Option<usize> {
        let selected = |wanted| segment_keys(log).position(|key| key == wanted);
        let first = || segment_keys(log).next().map(|_| 0);
        self.selected.and_then(selected).or_else(first)
    }
}

/// The read of keys that is running. There is at most one.
#[derive(Debug, Clone)]
pub(crate) struct RunningRead {
    pub(crate) id: u64,
    pub(crate) log: LogKey,
    /// Whether it reads at full speed, because the broker was stopped when it began.
    pub(crate) is_unlimited: bool,
    pub(crate) percent: u64,
}

/// The result of a read of keys, and when it ended.
#[derive(Debug, Clone)]
pub(crate) struct FinishedRead {
    pub(crate) result: Result<KeyBytes, String>,
    pub(crate) at: Timestamp,
}

/// The reads of the keys of compacted partitions.
#[derive(Debug, Clone, Default)]
pub(crate) struct KeyReads {
    pub(crate) last_id: u64,
    pub(crate) running: Option<RunningRead>,
    pub(crate) finished: BTreeMap<LogKey, FinishedRead>,
}

impl KeyReads {
    pub(crate) fn running_for(&self, log: &LogKey) -> Option<&RunningRead> {
        self.running.as_ref().filter(|read| read.log == *log)
    }

    /// Returns what the last read of a partition has counted.
    pub(crate) fn bytes_of(&self, log: &LogKey) -> Option<KeyBytes> {
        self.finished.get(log)?.result.as_ref().ok().copied()
    }
}
