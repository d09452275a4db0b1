//! The fields of the retention form.

use tui_input::{Input, InputRequest};

use super::{Impact, WhatIfEdit, WhatIfExtent, WhatIfField};
use crate::app::kit::cursor;
use crate::app::state::Field;
use crate::app::{Action, PaneId};
use crate::plan::cleanup::{BackupPlace, BackupRoom};
use crate::plan::retention::{HostRetention, RetentionLimits, WhatIfScope};
use crate::present::cleanup::request::Copies;
use crate::present::retention::limit_text::{size_limit_text, time_limit_text};
use crate::terms::TopicPartition;

/// The name of the widest scope. No topic has a space in its name.
const ALL_TOPICS: &str = "all topics";

/// A row of the form.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FormRow {
    Scope,
    Time,
    Size,
    /// Whether a cleanup keeps a copy. The row exists only while the broker is stopped.
    Backup,
}

/// What came of the last Enter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum FormStatus {
    Editing,
    /// Enter could not lead to a plan.
    Refused,
    /// The form is closed and waits for its cleanup plan.
    Planning,
    /// Making the plan failed, for this reason.
    Failed(String),
}

/// The current value of a limit on the partitions in scope.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum CurrentLimit {
    #[default]
    Unknown,
    Same(i64),
    /// The tightest and the loosest limit.
    Between(i64, i64),
}

impl CurrentLimit {
    fn of(values: impl Iterator<Item = Option<i64>>) -> Self {
        let values: Vec<i64> = values.collect::<Option<_>>().unwrap_or_default();
        // A negative value means "no limit", which is looser than any other.
        let looseness = |value: &&i64| u64::try_from(**value).unwrap_or(u64::MAX);
        let (tightest, loosest) = (values.iter(), values.iter());
        match (tightest.min_by_key(looseness), loosest.max_by_key(looseness)) {
            (Some(min), Some(max)) if min == max => Self::Same(*min),
            (Some(min), Some(max)) => Self::Between(*min, *max),
            _ => Self::Unknown,
        }
    }

    /// Proposes the current value in `field`, unless something was typed there.
    fn propose(self, field: &mut Field, format: fn(i64) -> String) {
        if field.is_proposed() || field.value().is_empty() {
            *field = match self {
                Self::Same(value) => Field::proposed(format(value)),
                _ => Field::default(),
            };
        }
    }
}

/// The retention form while it is open.
#[derive(Debug, Clone)]
pub(crate) struct RetentionForm {
    pub(crate) focus: FormRow,
    pub(crate) scope_name: Field,
    /// The last valid scope.
    pub(crate) scope: WhatIfScope,
    pub(crate) scope_error: Option<String>,
    pub(crate) time: Field,
    pub(crate) size: Field,
    pub(crate) current_time: CurrentLimit,
    pub(crate) current_size: CurrentLimit,
    pub(crate) copies: Copies,
    /// Whether the operator has set `copies`.
    is_backup_chosen: bool,
    pub(crate) impact: Impact,
    pub(crate) status: FormStatus,
    /// The first paragraph shown, for a terminal that is too low for all of them.
    pub(crate) scroll: usize,
    /// The pane that Esc returns to.
    pub(crate) opened_from: PaneId,
    /// The partition whose topic and name the arrow keys offer as scopes.
    anchor: Option<TopicPartition>,
}

impl RetentionForm {
    /// Opens the form on `scope`. It never opens on all topics: then [`Self::propose`] chooses one.
    pub(crate) fn new(scope: WhatIfScope, anchor: Option<TopicPartition>, opened_from: PaneId) -> Self {
        let scope = match scope {
            WhatIfScope::Host => WhatIfScope::Topic(String::new()),
            narrow => narrow,
        };
        Self {
            focus: FormRow::Time,
            scope_name: Field::proposed(scope_name(&scope)),
            scope,
            scope_error: None,
            time: Field::default(),
            size: Field::default(),
            current_time: CurrentLimit::Unknown,
            current_size: CurrentLimit::Unknown,
            copies: Copies::Kept,
            is_backup_chosen: false,
            impact: Impact::default(),
            status: FormStatus::Editing,
            scroll: 0,
            opened_from,
            anchor,
        }
    }

    /// Sets the scope to the largest topic. Kafka's own topics, and those that retention does not shorten, come last.
    fn choose_topic(&mut self, host: &HostRetention) {
        let mut sizes = std::collections::BTreeMap::<&str, u64>::new();
        for log in &host.logs {
            let size = sizes.entry(&log.facts.topic_partition.topic).or_default();
            *size = log.facts.segments.iter().fold(*size, |sum, it| sum.saturating_add(it.bytes));
        }
        let largest = host.logs.iter().rev().max_by_key(|log| {
            let topic = log.facts.topic_partition.topic.as_str();
            (!topic.starts_with("__"), log.limits.deletes(), sizes.get(topic).copied())
        });
        self.anchor = largest.map(|log| log.facts.topic_partition.clone());
        self.scope_error = largest.is_none().then(|| "This broker has no topic.".to_owned());
        if let Some(anchor) = &self.anchor {
            self.scope = WhatIfScope::Topic(anchor.topic.clone());
            self.scope_name = Field::proposed(scope_name(&self.scope));
        }
    }

    /// Reads the current limits of the scope and proposes them. A topic without a name is chosen first.
    pub(crate) fn propose(&mut self, host: &HostRetention) {
        if matches!(&self.scope, WhatIfScope::Topic(it) if it.is_empty()) {
            self.choose_topic(host);
        }
        let logs = host.logs.iter();
        let in_scope = logs.filter(|log| self.scope.contains(&log.facts.topic_partition));
        let mut limits: Vec<&RetentionLimits> = in_scope.map(|log| &log.limits).collect();
        if limits.iter().any(|it| it.deletes()) {
            limits.retain(|it| it.deletes());
        }
        let time = |it: &&RetentionLimits| it.evidence.time_applies().then_some(it.retention_ms);
        let size = |it: &&RetentionLimits| it.evidence.size_applies().then_some(it.retention_bytes);
        self.current_time = CurrentLimit::of(limits.iter().map(time));
        self.current_size = CurrentLimit::of(limits.iter().map(size));
        self.current_time.propose(&mut self.time, time_limit_text);
        self.current_size.propose(&mut self.size, size_limit_text);
    }

    /// Compares what the limits delete with the space for its backup.
    pub(crate) fn backup_room(&self, place: Option<&BackupPlace>) -> BackupRoom {
        let space = place.map(|it| it.space_for(&self.impact.offline_dirs));
        BackupRoom { bytes: self.impact.offline.on_disk, space }
    }

    pub(crate) fn propose_backup(&mut self, place: Option<&BackupPlace>) {
        if !self.is_backup_chosen {
            self.copies = Copies::proposed_for(self.backup_room(place));
        }
    }

    /// Returns the typed limits. A proposed value is the current setting, so it is not tried.
    pub(crate) fn typed(&self) -> WhatIfEdit {
        let input = |field: &Field| {
            if field.is_proposed() { Input::default() } else { Input::new(field.value().to_owned()) }
        };
        WhatIfEdit {
            ms: input(&self.time),
            bytes: input(&self.size),
            field: match self.focus {
                FormRow::Size => WhatIfField::Bytes,
                _ => WhatIfField::Ms,
            },
            reach: self.reach(),
        }
    }

    /// Checks whether the scope is `partition` alone.
    pub(crate) fn is_only_for(&self, partition: &TopicPartition) -> bool {
        matches!(&self.scope, WhatIfScope::Partition(it) if it == partition)
    }

    fn reach(&self) -> WhatIfExtent {
        match self.scope {
            WhatIfScope::Partition(_) => WhatIfExtent::Partition,
            WhatIfScope::Topic(_) => WhatIfExtent::Topic,
            WhatIfScope::Host => WhatIfExtent::Host,
        }
    }

    /// Moves the focus to another row. Tab wraps around, and the arrows stop at both ends.
    pub(crate) fn step_focus(&mut self, action: &Action, has_backup: bool) {
        let all = [FormRow::Scope, FormRow::Time, FormRow::Size, FormRow::Backup];
        let len = all.len() - usize::from(!has_backup);
        let next = match *action {
            Action::Complete(step) => cursor::wrapped(self.focus as usize, step, len),
            Action::MoveBy(step) => cursor::moved(self.focus as usize, step, len),
            _ => return,
        };
        self.focus = all.get(next).copied().unwrap_or(FormRow::Time);
        if self.scope_error.is_none() {
            self.scope_name = Field::proposed(scope_name(&self.scope));
        }
    }

    /// Widens or narrows the scope: the partition, its topic, all topics. It stops at both ends.
    fn step_scope(&mut self, step: isize, host: &HostRetention) {
        if let (WhatIfExtent::Partition, ..0) | (WhatIfExtent::Host, 1..) = (self.reach(), step) {
            return;
        }
        let first = host.logs.first().map(|log| &log.facts.topic_partition);
        let Some(anchor) = self.anchor.as_ref().or(first) else {
            return;
        };
        self.scope = match self.reach().beside(step) {
            WhatIfExtent::Partition => WhatIfScope::Partition(anchor.clone()),
            WhatIfExtent::Topic => WhatIfScope::Topic(anchor.topic.clone()),
            WhatIfExtent::Host => WhatIfScope::Host,
        };
        self.scope_name = Field::proposed(scope_name(&self.scope));
        self.scope_error = None;
        self.propose(host);
    }

    /// Applies an editing key to the row that has the focus.
    pub(crate) fn edit(&mut self, request: InputRequest, host: Option<&HostRetention>) {
        let step = match request {
            InputRequest::GoToPrevChar => Some(-1),
            InputRequest::GoToNextChar => Some(1),
            _ => None,
        };
        match self.focus {
            FormRow::Scope
                if !self.scope_name.is_typed()
                    && let Some((step, host)) = step.zip(host) =>
            {
                self.step_scope(step, host);
            }
            FormRow::Time => self.time.edit(request),
            FormRow::Size => self.size.edit(request),
            FormRow::Scope => {
                let before = self.scope_name.value().to_owned();
                let completes = step == Some(1) && self.scope_error.is_some();
                match host.filter(|_| completes).and_then(|it| similar_topic(it, before.trim())) {
                    // The name counts as typed, so a second press does not widen the scope.
                    Some(topic) => {
                        self.scope_name = Field::default();
                        for it in topic.chars() {
                            self.scope_name.edit(InputRequest::InsertChar(it));
                        }
                    }
                    None => self.scope_name.edit(request),
                }
                if let Some(host) = host.filter(|_| self.scope_name.value() != before) {
                    self.resolve_scope(host);
                }
            }
            FormRow::Backup => {
                if step.is_some() || request == InputRequest::InsertChar(' ') {
                    self.is_backup_chosen = true;
                    self.copies = match self.copies {
                        Copies::Kept => Copies::None,
                        Copies::None => Copies::Kept,
                    };
                }
            }
        }
    }

    /// Looks up the typed name. A topic's name may look like a partition's, and counts first.
    fn resolve_scope(&mut self, host: &HostRetention) {
        let name = self.scope_name.value().trim();
        let partitions = || host.logs.iter().map(|log| &log.facts.topic_partition);
        let named = parse_partition(name);
        self.scope_error = None;
        if let Some(first) = partitions().find(|it| it.topic == name) {
            self.scope = WhatIfScope::Topic(first.topic.clone());
            self.anchor = Some(first.clone());
        } else if let Some(partition) = named.filter(|named| partitions().any(|it| it == named)) {
            self.scope = WhatIfScope::Partition(partition.clone());
            self.anchor = Some(partition);
        } else if name == ALL_TOPICS || name == "all" {
            self.scope = WhatIfScope::Host;
        } else {
            self.scope_error = Some(match similar_topic(host, name) {
                Some(topic) => format!("Press → for {topic}."),
                None => "This broker has no such topic or partition.".to_owned(),
            });
        }
        self.propose(host);
    }
}

/// Returns the first topic that starts with `part`, or else the first that contains it.
fn similar_topic<'a>(host: &'a HostRetention, part: &str) -> Option<&'a str> {
    let topics = || host.logs.iter().map(|log| log.facts.topic_partition.topic.as_str());
    topics().find(|it| it.starts_with(part)).or_else(|| topics().find(|it| it.contains(part)))
}

/// Returns the name of the topic or partition, or "all topics".
pub(crate) fn scope_name(scope: &WhatIfScope) -> String {
    match scope {
        WhatIfScope::Partition(partition) => partition.to_string(),
        WhatIfScope::Topic(topic) => topic.clone(),
        WhatIfScope::Host => ALL_TOPICS.to_owned(),
    }
}

/// Parses a name such as `orders-2`.
pub(crate) fn parse_partition(name: &str) -> Option<TopicPartition> {
    crate::plan::parse_partition(name).ok()
}
