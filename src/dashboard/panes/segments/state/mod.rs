//! The state of the Segments pane, which shows what retention does with each segment: its rows, cursor and open form.
//!
//! The pane has three levels: the topics, the partitions of one topic, and the segments of one partition. `refresh`
//! turns the segments that were read (the *facts*) into an *outlook*, which says what retention deletes. While the
//! retention form is open, a second outlook previews the `retention.ms` and `retention.bytes` that are typed there.

pub(crate) mod facts;
pub(crate) mod map;
pub(crate) mod outlook;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use self::facts::{
    HostRetentionVerdicts, MapScale, PartitionDirKey, RetentionFacts, RetentionRow, RetentionRowKey, SegmentKey,
    find_by_dir_key, partition_dir_key, segment_keys,
};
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
pub(crate) struct LastFactsRead {
    pub(crate) started_at: Option<Timestamp>,
    pub(crate) ended_at: Option<Timestamp>,
    pub(crate) last_job_ended_at: Option<Timestamp>,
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
    /// The pane lists its segments. Without one, it lists topics or partitions.
    pub open_partition: Option<PartitionDirKey>,
    /// The pane lists its partitions. Without one, it lists the topics.
    pub opened_topic: Option<String>,
    pub selected_row_key: Option<RetentionRowKey>,
    pub selected_segment: Option<SegmentKey>,
    pub scale: MapScale,
    pub is_reading: bool,
    pub error: Option<String>,
    pub(crate) filter: Filter,
    pub(crate) form: Option<RetentionForm>,
    /// The form that was closed with Enter. `:shorten` can still use its limits, but the pane no longer previews them.
    pub(crate) submitted_form: Option<RetentionForm>,
    pub(crate) last_read: LastFactsRead,
    pub(crate) key_reads: KeyReads,
    pub(crate) backup_volume: Option<BackupVolume>,
    facts: Option<Arc<RetentionFacts>>,
    /// The offsets that are drawn as damaged, or as deleted by a startup or a plan.
    pub(super) marks: SegmentMarks,
    /// What `marks` was built for: whether it includes what the next startup deletes, and the hash of the open plan.
    pub(crate) marks_built_for: (bool, Option<String>),
    /// The topics that fill a volume.
    growing_topics: BTreeSet<String>,
    pub(super) actual_outlook: RetentionOutlook,
    preview_outlook: Option<RetentionOutlook>,
    pub(super) rows: Vec<RetentionRow>,
    fold: RowFold,
    /// The empty and internal partitions that `rows` leaves out.
    pub(super) folded_count: u64,
    is_stale: bool,
}

impl SegmentsView {
    pub(crate) fn mark_outdated(&mut self) {
        self.is_stale = true;
    }

    pub(crate) fn show_segments_of(&mut self, log: PartitionDirKey) {
        if self.open_partition.as_ref() != Some(&log) {
            self.open_partition = Some(log);
            self.selected_segment = None;
            self.mark_outdated();
        }
    }

    pub(crate) fn show_partitions_of(&mut self, topic: String) {
        self.filter.clear();
        self.open_partition = None;
        self.selected_row_key = Some(RetentionRowKey::Topic(topic.clone()));
        self.opened_topic = Some(topic);
        self.mark_outdated();
    }

    pub(crate) fn toggle_fold(&mut self) {
        self.fold.toggle();
        self.mark_outdated();
    }

    /// Returns why a compacted partition is large, by its keys if they were read.
    pub(crate) fn compacted_size(&self, log: &RetainedLog, judged: &LogRetention) -> Option<CompactedSize> {
        Some(CompactedSize::explain(log, judged)?.with_keys(self.key_reads.counted_bytes(&partition_dir_key(log))))
    }

    /// Forgets the limits of a submitted form, so that no later action offers them.
    pub(crate) fn on_plan_applied(&mut self) {
        if self.submitted_form.take().is_some() {
            self.mark_outdated();
        }
    }

    pub(crate) fn set_marks(&mut self, marks: SegmentMarks) {
        self.is_stale |= marks != self.marks;
        self.marks = marks;
    }

    pub(crate) fn is_growing(&self, topic: &str) -> bool {
        self.growing_topics.contains(topic)
    }

    pub(crate) fn set_growing_topics(&mut self, topics: &BTreeSet<String>) {
        if *topics != self.growing_topics {
            self.growing_topics.clone_from(topics);
            self.mark_outdated();
        }
    }

    /// Computes the outlooks and the rows again if they are outdated or `facts` are new.
    pub fn refresh(&mut self, facts: Option<&Arc<RetentionFacts>>) {
        let has_new_facts = facts.map(Arc::as_ptr) != self.facts.as_ref().map(Arc::as_ptr);
        if !std::mem::take(&mut self.is_stale) && !has_new_facts {
            return;
        }
        self.facts = facts.cloned();
        self.preview_outlook = None;
        let Some(facts) = facts else {
            self.actual_outlook = RetentionOutlook::default();
            return self.rows.clear();
        };
        if has_new_facts {
            self.actual_outlook = RetentionOutlook::new(&facts.host, WhatIf::default(), &|_| true);
            if let Some(form) = &mut self.form {
                form.propose_limits(&facts.host);
            }
        }
        self.actual_outlook.apply_marks(&facts.host, &self.marks, &self.growing_topics);
        if let Some(form) = &mut self.form {
            let covers = |partition: &TopicPartition| form.covers(partition);
            let mut preview = RetentionOutlook::new(&facts.host, form.typed_limits(), &covers);
            preview.apply_marks(&facts.host, &self.marks, &self.growing_topics);
            form.impact = LimitsImpact::new(&facts.host, &covers, &self.actual_outlook, &preview);
            form.propose_backup(self.backup_volume.as_ref());
            self.preview_outlook = Some(preview);
        }
        self.rebuild_rows(facts);
    }

    /// Lists and folds the rows, and moves the cursor if its row is gone.
    fn rebuild_rows(&mut self, facts: &RetentionFacts) {
        let topics = &self.actual_outlook.verdicts.topics;
        self.opened_topic.take_if(|name| topics.iter().all(|topic| topic.topic != *name));
        let mut rows = self.list_rows(facts);
        let is_top_level = self.listed_topic().is_none() && self.form.is_none() && !self.filter.is_active();
        // A row never disappears from under the cursor.
        let selected = self.selected_row(facts);
        self.folded_count = if is_top_level && self.fold == RowFold::Closed {
            self.outlook().fold_minor_rows(&mut rows, selected.as_ref())
        } else {
            0
        };
        self.rows = rows;
        if self.form.is_none() && self.row_cursor(facts).is_none() {
            // The cursor stays with its topic when the level changes.
            let topic = self.selected_topic(facts);
            let of_same_topic =
                self.rows.iter().find(|row| self.outlook().topic_of(&facts.host, row) == topic.as_deref());
            let row = of_same_topic.or(self.rows.first());
            self.selected_row_key = row.and_then(|row| self.key_of(facts, row));
        }
    }

    /// Returns the outlook on screen: the preview while the form is open, and else that of the current settings.
    pub(crate) fn outlook(&self) -> &RetentionOutlook {
        self.preview_outlook.as_ref().unwrap_or(&self.actual_outlook)
    }

    /// Checks whether the pane shows the form's limits instead of the current settings.
    pub(crate) fn is_preview(&self) -> bool {
        self.preview_outlook.is_some() && !self.tried_limits().is_empty()
    }

    pub(crate) fn verdicts(&self) -> &HostRetentionVerdicts {
        &self.outlook().verdicts
    }

    /// Returns the partitions that match the filter or belong to the listed topic, or else the topics, damaged first.
    fn list_rows(&self, facts: &RetentionFacts) -> Vec<RetentionRow> {
        let outlook = self.outlook();
        let logs_where = |is_listed: &dyn Fn(&RetainedLog) -> bool| -> Vec<RetentionRow> {
            let indexes = outlook.ranked_partitions.iter().copied();
            indexes
                .filter(|&index| facts.host.logs.get(index).is_some_and(is_listed))
                .map(RetentionRow::Partition)
                .collect()
        };
        let topic = self.listed_topic();
        let is_of_topic = |log: &RetainedLog| topic.is_none_or(|name| name == log.facts.topic_partition.topic);
        // A form shows everything in its scope, so the filter must not hide any of it.
        if self.form.is_none() && self.filter.is_active() {
            logs_where(&|log| {
                let names = [&log.facts.dir_name, &log.facts.topic_partition.topic];
                is_of_topic(log) && self.filter.accepts(names.into_iter().map(String::as_str))
            })
        } else if topic.is_some() {
            logs_where(&is_of_topic)
        } else {
            let mut rows = outlook.top_level_rows.clone();
            if self.form.is_none() {
                rows.order_by_cached_key(|row| outlook.tally_with_marks(row).get(SegmentFate::Damaged).segments == 0);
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
            None => self.opened_topic.as_deref(),
        }
    }

    /// Puts the cursor on a row, and goes to the level that lists it.
    pub(crate) fn select(&mut self, facts: &RetentionFacts, key: RetentionRowKey) {
        self.open_partition = None;
        self.selected_row_key = Some(key);
        if !self.filter.is_active() {
            let name = self.selected_partition(facts).map(|log| &log.facts.topic_partition.topic);
            let mut topics = self.verdicts().topics.iter();
            let has_several_partitions = topics.any(|topic| Some(&topic.topic) == name && topic.logs.len() > 1);
            self.opened_topic = if has_several_partitions { name.cloned() } else { None };
        }
        self.mark_outdated();
    }

    /// Returns the partition that is open or selected. A topic's row selects none.
    pub(crate) fn selected_partition<'a>(&self, facts: &'a RetentionFacts) -> Option<&'a RetainedLog> {
        let selected = || match self.selected_row_key.as_ref()? {
            RetentionRowKey::Partition(key) => find_by_dir_key(facts, key),
            RetentionRowKey::Topic(_) => None,
        };
        self.find_open_partition(facts).or_else(selected).map(|(_, log)| log)
    }

    pub fn selected_topic(&self, facts: &RetentionFacts) -> Option<String> {
        match (self.selected_partition(facts), &self.selected_row_key) {
            (Some(log), _) => Some(log.facts.topic_partition.topic.clone()),
            (None, Some(RetentionRowKey::Topic(topic))) => Some(topic.clone()),
            _ => None,
        }
    }

    fn open_or_submitted_form(&self) -> Option<&RetentionForm> {
        self.form.as_ref().or(self.submitted_form.as_ref())
    }

    pub(crate) fn tried_limits(&self) -> WhatIf {
        self.open_or_submitted_form().map_or_default(RetentionForm::typed_limits)
    }

    /// Returns the form's limits, if there are any and none is invalid.
    pub(crate) fn valid_limits(&self) -> Option<WhatIf> {
        let limits = self.open_or_submitted_form().filter(|form| !form.has_invalid_limit())?.typed_limits();
        (!limits.is_empty()).then_some(limits)
    }

    /// Returns the partitions that the form's limits apply to.
    pub fn limits_scope(&self, facts: &RetentionFacts) -> WhatIfScope {
        if let Some(form) = self.open_or_submitted_form() {
            return form.scope.clone();
        }
        match self.selected_partition(facts) {
            Some(log) => WhatIfScope::Partition(log.facts.topic_partition.clone()),
            None => self.selected_topic(facts).map_or(WhatIfScope::Host, WhatIfScope::Topic),
        }
    }

    /// Returns the topics that the form's limits apply to beside [`Self::limits_scope`].
    pub(crate) fn more_topics(&self) -> &[String] {
        self.open_or_submitted_form().map_or(&[], |form| form.more_topics.as_slice())
    }

    pub(crate) fn find_open_partition<'a>(&self, facts: &'a RetentionFacts) -> Option<(usize, &'a RetainedLog)> {
        find_by_dir_key(facts, self.open_partition.as_ref()?)
    }

    pub(crate) fn row_cursor(&self, facts: &RetentionFacts) -> Option<usize> {
        let row = self.selected_row(facts)?;
        self.rows.iter().position(|candidate| *candidate == row)
    }

    fn selected_row(&self, facts: &RetentionFacts) -> Option<RetentionRow> {
        Some(match self.selected_row_key.as_ref()? {
            RetentionRowKey::Partition(key) => RetentionRow::Partition(find_by_dir_key(facts, key)?.0),
            RetentionRowKey::Topic(name) => {
                RetentionRow::Topic(self.verdicts().topics.iter().position(|sums| sums.topic == *name)?)
            }
        })
    }

    pub(crate) fn key_of(&self, facts: &RetentionFacts, row: &RetentionRow) -> Option<RetentionRowKey> {
        Some(match *row {
            RetentionRow::Topic(index) => RetentionRowKey::Topic(self.verdicts().topics.get(index)?.topic.clone()),
            RetentionRow::Partition(index) => {
                RetentionRowKey::Partition(partition_dir_key(facts.host.logs.get(index)?))
            }
        })
    }

    /// Returns the index of the selected row of a partition. Without a selection it is the first row.
    pub(crate) fn segment_cursor(&self, log: &RetainedLog) -> Option<usize> {
        let index = self.selected_segment.and_then(|selected| segment_keys(log).position(|key| key == selected));
        index.or_else(|| segment_keys(log).next().map(|_| 0))
    }
}

/// The running read of a compacted partition's record keys, which counts its live and overwritten bytes.
#[derive(Debug, Clone)]
pub(crate) struct RunningKeyRead {
    pub(crate) id: u64,
    pub(crate) log: PartitionDirKey,
    /// Whether it reads at full speed, because the broker was stopped when it began.
    pub(crate) is_full_speed: bool,
    pub(crate) percent: u64,
}

#[derive(Debug, Clone)]
pub(crate) struct FinishedKeyRead {
    pub(crate) result: Result<KeyBytes, String>,
    pub(crate) at: Timestamp,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct KeyReads {
    pub(crate) last_id: u64,
    pub(crate) running: Option<RunningKeyRead>,
    pub(crate) finished: BTreeMap<PartitionDirKey, FinishedKeyRead>,
}

impl KeyReads {
    pub(crate) fn running_for(&self, log: &PartitionDirKey) -> Option<&RunningKeyRead> {
        self.running.as_ref().filter(|read| read.log == *log)
    }

    pub(crate) fn counted_bytes(&self, log: &PartitionDirKey) -> Option<KeyBytes> {
        self.finished.get(log)?.result.as_ref().ok().copied()
    }
}
