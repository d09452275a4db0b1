//! The fields of the retention form (`W`), which previews what other limits would delete. Its *scope* is a partition,
//! some topics or all topics. A *proposed* value is prefilled, and typing replaces it.
//!
//! People write a limit as `1d`, `36 hours`, `500MiB` or `unlimited`.

use tui_input::InputRequest;

use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::kit::{NameChoice, TextField, cursor, is_internal_topic};
use crate::dashboard::panes::segments::state::outlook::LimitsImpact;
use crate::plan::cleanup::{BackupChoice, BackupSize, BackupVolume};
use crate::plan::retention::{HostRetention, RetentionLimits, WhatIf, WhatIfScope, parse_retention_bytes};
use crate::plan::{parse_duration_ms, parse_partition};
use crate::present::retention::settings::{size_limit_text, time_limit_text};
use crate::terms::TopicPartition;

/// The name of the widest scope. No topic has a space in its name.
const ALL_TOPICS: &str = "all topics";

/// What separates the names of several topics.
const SEPARATORS: [char; 2] = [',', ' '];

/// Kafka's value for "no limit".
const UNLIMITED: i64 = -1;
/// A smaller number without a unit is refused: `7` is far more likely an unfinished `7d` than 7 milliseconds.
const MIN_BARE_NUMBER: i64 = 1000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RetentionField {
    Scope,
    Time,
    Size,
    /// Whether a cleanup keeps a copy. The row exists only while the broker is stopped.
    Backup,
}

/// What came of the last Enter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RetentionFormStatus {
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
    fn of_partitions(values: impl Iterator<Item = Option<i64>>) -> Self {
        let values: Vec<i64> = values.collect::<Option<_>>().unwrap_or_default();
        // A negative value means "no limit", which is looser than any other.
        let looseness = |value: &&i64| u64::try_from(**value).unwrap_or(u64::MAX);
        match (values.iter().min_by_key(looseness), values.iter().max_by_key(looseness)) {
            (Some(min), Some(max)) if min == max => Self::Same(*min),
            (Some(min), Some(max)) => Self::Between(*min, *max),
            _ => Self::Unknown,
        }
    }

    /// Proposes the current value in `field`, unless something was typed there.
    fn prefill(self, field: &mut TextField, format: fn(i64) -> String) {
        if !field.is_typed() {
            *field = match self {
                Self::Same(value) => TextField::proposed(format(value)),
                _ => TextField::default(),
            };
        }
    }
}

#[derive(Debug, Clone)]
pub(crate) struct RetentionForm {
    pub(crate) focus: RetentionField,
    pub(crate) scope_input: TextField,
    /// The names that match the last one that is being typed.
    pub(crate) matching_names: NameChoice,
    /// The last valid scope.
    pub(crate) scope: WhatIfScope,
    /// The topics that were named after that of `scope`.
    pub(crate) more_topics: Vec<String>,
    pub(crate) scope_error: Option<String>,
    pub(crate) time_input: TextField,
    pub(crate) size_input: TextField,
    pub(crate) current_time: CurrentLimit,
    pub(crate) current_size: CurrentLimit,
    pub(crate) backup_choice: BackupChoice,
    /// Whether the operator has set `backup_choice`.
    is_backup_chosen: bool,
    pub(crate) impact: LimitsImpact,
    pub(crate) status: RetentionFormStatus,
    /// The first paragraph shown, for a terminal that is too low for all of them.
    pub(crate) scroll: usize,
    /// The pane that Esc returns to.
    pub(crate) opened_from: PaneId,
    /// The partition whose topic and name the arrow keys offer as scopes.
    base_partition: Option<TopicPartition>,
}

impl RetentionForm {
    /// Opens the form on `scope`. It never opens on all topics: then [`Self::propose_limits`] chooses one.
    pub(crate) fn new(scope: WhatIfScope, base_partition: Option<TopicPartition>, opened_from: PaneId) -> Self {
        let scope = match scope {
            WhatIfScope::Host => WhatIfScope::Topic(String::new()),
            narrow => narrow,
        };
        Self {
            focus: RetentionField::Time,
            scope_input: TextField::proposed(scope_name(&scope)),
            matching_names: NameChoice::default(),
            scope,
            more_topics: Vec::new(),
            scope_error: None,
            time_input: TextField::default(),
            size_input: TextField::default(),
            current_time: CurrentLimit::Unknown,
            current_size: CurrentLimit::Unknown,
            backup_choice: BackupChoice::Kept,
            is_backup_chosen: false,
            impact: LimitsImpact::default(),
            status: RetentionFormStatus::Editing,
            scroll: 0,
            opened_from,
            base_partition,
        }
    }

    /// Sets the scope to the largest topic. Kafka's own topics, and those that retention does not shorten, come last.
    fn select_largest_topic(&mut self, host: &HostRetention) {
        let mut sizes = std::collections::BTreeMap::<&str, u64>::new();
        for log in &host.logs {
            let size = sizes.entry(&log.facts.topic_partition.topic).or_default();
            *size = log.facts.segments.iter().fold(*size, |sum, segment| sum.saturating_add(segment.bytes));
        }
        let largest = host.logs.iter().rev().max_by_key(|log| {
            let topic = log.facts.topic_partition.topic.as_str();
            (!is_internal_topic(topic), log.limits.deletes(), sizes.get(topic).copied())
        });
        self.base_partition = largest.map(|log| log.facts.topic_partition.clone());
        self.scope_error = largest.is_none().then(|| "This broker has no topic.".to_owned());
        if let Some(base_partition) = &self.base_partition {
            self.scope = WhatIfScope::Topic(base_partition.topic.clone());
            self.scope_input = TextField::proposed(scope_name(&self.scope));
        }
    }

    /// Reads the current limits of the scope and proposes them. A topic without a name is chosen first.
    pub(crate) fn propose_limits(&mut self, host: &HostRetention) {
        if matches!(&self.scope, WhatIfScope::Topic(topic) if topic.is_empty()) {
            self.select_largest_topic(host);
        }
        let in_scope = host.logs.iter().filter(|log| self.covers(&log.facts.topic_partition));
        let mut limits: Vec<&RetentionLimits> = in_scope.map(|log| &log.limits).collect();
        // Partitions that retention does not shorten count only if there are no others.
        if limits.iter().any(|log_limits| log_limits.deletes()) {
            limits.retain(|log_limits| log_limits.deletes());
        }
        // A limit counts as unknown unless the evidence for the topic's settings is good enough to apply it.
        let time = |limits: &&RetentionLimits| limits.evidence.time_applies().then_some(limits.retention_ms);
        let size = |limits: &&RetentionLimits| limits.evidence.size_applies().then_some(limits.retention_bytes);
        self.current_time = CurrentLimit::of_partitions(limits.iter().map(time));
        self.current_size = CurrentLimit::of_partitions(limits.iter().map(size));
        self.current_time.prefill(&mut self.time_input, time_limit_text);
        self.current_size.prefill(&mut self.size_input, size_limit_text);
    }

    /// Compares what the limits delete with the space for its backup.
    pub(crate) fn backup_size(&self, place: Option<&BackupVolume>) -> BackupSize {
        let space = place.map(|place| place.space_for(&self.impact.offline_dirs));
        BackupSize { bytes: self.impact.deletable_offline.disk_bytes, space }
    }

    pub(crate) fn propose_backup(&mut self, place: Option<&BackupVolume>) {
        if !self.is_backup_chosen {
            self.backup_choice = BackupChoice::proposed_for(self.backup_size(place));
        }
    }

    pub(crate) fn time_limit(&self) -> Result<Option<i64>, String> {
        typed_limit(&self.time_input).map(parse_time_limit).transpose()
    }

    pub(crate) fn size_limit(&self) -> Result<Option<i64>, String> {
        typed_limit(&self.size_input).map(parse_size_limit).transpose()
    }

    /// Returns the typed limits. An empty or invalid value keeps the current setting.
    pub(crate) fn typed_limits(&self) -> WhatIf {
        WhatIf {
            retention_ms: self.time_limit().unwrap_or_default(),
            retention_bytes: self.size_limit().unwrap_or_default(),
        }
    }

    pub(crate) fn has_invalid_limit(&self) -> bool {
        self.time_limit().is_err() || self.size_limit().is_err()
    }

    pub(crate) fn covers(&self, partition: &TopicPartition) -> bool {
        self.scope.contains(partition) || self.more_topics.contains(&partition.topic)
    }

    pub(crate) fn scope_names(&self) -> Vec<String> {
        std::iter::once(scope_name(&self.scope)).chain(self.more_topics.iter().cloned()).collect()
    }

    /// Returns the chosen topics with the typed limits. There are none if the scope is a partition or all topics.
    pub(crate) fn topic_limits(&self) -> Vec<(String, WhatIf)> {
        let limits = self.typed_limits();
        let topics = if matches!(self.scope, WhatIfScope::Topic(_)) { self.scope_names() } else { Vec::new() };
        topics.into_iter().map(|topic| (topic, limits)).collect()
    }

    pub(crate) fn is_only_for(&self, partition: &TopicPartition) -> bool {
        matches!(&self.scope, WhatIfScope::Partition(chosen) if chosen == partition)
    }

    /// Moves the focus to another row. Tab wraps around, and the arrows stop at both ends.
    pub(crate) fn move_focus(&mut self, action: &Action, has_backup: bool) {
        let all = [RetentionField::Scope, RetentionField::Time, RetentionField::Size, RetentionField::Backup];
        let len = all.len() - usize::from(!has_backup);
        let next = match *action {
            Action::Tab(step) => cursor::moved_wrapping(self.focus as usize, step, len),
            Action::MoveBy(step) => cursor::moved(self.focus as usize, step, len),
            _ => return,
        };
        self.focus = all.get(next).copied().unwrap_or(RetentionField::Time);
        self.matching_names = NameChoice::default();
        if self.scope_error.is_none() {
            self.scope_input = TextField::proposed(self.scope_names().join(", "));
        }
    }

    /// Widens or narrows the scope: the partition, its topic, all topics. It stops at both ends.
    fn step_scope(&mut self, step: isize, host: &HostRetention) {
        let first = host.logs.first().map(|log| &log.facts.topic_partition);
        let Some(base_partition) = self.base_partition.as_ref().or(first) else { return };
        self.scope = match (&self.scope, step) {
            (WhatIfScope::Partition(_), ..0) | (WhatIfScope::Host, 1..) => return,
            (WhatIfScope::Topic(_), ..0) => WhatIfScope::Partition(base_partition.clone()),
            (WhatIfScope::Topic(_), _) => WhatIfScope::Host,
            _ => WhatIfScope::Topic(base_partition.topic.clone()),
        };
        self.more_topics.clear();
        self.scope_input = TextField::proposed(scope_name(&self.scope));
        self.scope_error = None;
        self.propose_limits(host);
    }

    pub(crate) fn edit(&mut self, request: InputRequest, host: Option<&HostRetention>) {
        let step = match request {
            InputRequest::GoToPrevChar => Some(-1),
            InputRequest::GoToNextChar => Some(1),
            _ => None,
        };
        match self.focus {
            RetentionField::Scope => self.edit_scope(request, step, host),
            RetentionField::Time => self.time_input.edit(request),
            RetentionField::Size => self.size_input.edit(request),
            RetentionField::Backup => {
                if step.is_some() || request == InputRequest::InsertChar(' ') {
                    self.is_backup_chosen = true;
                    self.backup_choice = match self.backup_choice {
                        BackupChoice::Kept => BackupChoice::None,
                        BackupChoice::None => BackupChoice::Kept,
                    };
                }
            }
        }
    }

    /// Applies a key to the scope. `step` is -1 for ← and 1 for →, which narrow or widen a scope that was not typed.
    fn edit_scope(&mut self, request: InputRequest, step: Option<isize>, host: Option<&HostRetention>) {
        if !self.scope_input.is_typed()
            && let Some((step, host)) = step.zip(host)
        {
            return self.step_scope(step, host);
        }
        let old_name = self.scope_input.value().to_owned();
        let completes_name = step == Some(1) && self.scope_error.is_some() && self.shows_name_list();
        if completes_name {
            self.type_chosen_name();
        } else if self.scope_input.is_proposed() && request == InputRequest::InsertChar(',') {
            // A comma adds a topic to the proposed one, which any other letter replaces.
            self.type_scope(&format!("{old_name},"));
        } else {
            self.scope_input.edit(request);
        }
        if self.scope_input.value() != old_name
            && let Some(host) = host
        {
            self.resolve_scope(host);
        }
    }

    pub(crate) fn shows_name_list(&self) -> bool {
        self.focus == RetentionField::Scope && self.matching_names.selected_name().is_some()
    }

    /// Handles a key while names are listed. Returns `false` for one that the list leaves to the form.
    pub(crate) fn on_name_list_action(&mut self, action: &Action, host: &HostRetention) -> bool {
        let (_, typed) = split_last_name(self.scope_input.value());
        let is_complete = self.matching_names.selected_name() == Some(typed);
        match *action {
            Action::Enter if is_complete => return false,
            Action::MoveBy(rows) if self.matching_names.move_by(rows) => {}
            Action::MoveBy(_) | Action::Tab(1) | Action::Enter => {
                self.type_chosen_name();
                self.resolve_scope(host);
                self.move_focus(&Action::MoveBy(1), false);
            }
            _ => return false,
        }
        true
    }

    /// Replaces the last name with the chosen one. It counts as typed, so a second → does not widen the scope.
    fn type_chosen_name(&mut self) {
        let (earlier_names, _) = split_last_name(self.scope_input.value());
        let text = [earlier_names, self.matching_names.selected_name().unwrap_or_default()].concat();
        self.type_scope(&text);
    }

    fn type_scope(&mut self, text: &str) {
        self.scope_input = TextField::default();
        for character in text.chars() {
            self.scope_input.edit(InputRequest::InsertChar(character));
        }
    }

    /// Sets the scope from the typed names. A name such as `orders-1` means a topic if there is one, and else a
    /// partition.
    fn resolve_scope(&mut self, host: &HostRetention) {
        let name = self.scope_input.value().trim();
        let partitions = || host.logs.iter().map(|log| &log.facts.topic_partition);
        let as_partition = parse_partition(name).ok();
        self.scope_error = None;
        self.matching_names = matching_scopes(self.scope_input.value(), host);
        let mut distinct = std::collections::BTreeSet::new();
        let topics: Vec<&str> =
            name.split(SEPARATORS).filter(|topic| !topic.is_empty() && distinct.insert(*topic)).collect();
        let find = |topic: &str| partitions().find(|partition| partition.topic == topic);
        let unknown = topics.iter().copied().find(|topic| find(topic).is_none());
        if unknown.is_none()
            && let Some(first) = topics.first().and_then(|topic| find(topic))
        {
            self.more_topics = topics.iter().skip(1).map(|topic| (*topic).to_owned()).collect();
            self.scope = WhatIfScope::Topic(first.topic.clone());
            self.base_partition = Some(first.clone());
        } else if let Some(partition) = as_partition.filter(|typed| partitions().any(|existing| existing == typed)) {
            self.scope = WhatIfScope::Partition(partition.clone());
            self.base_partition = Some(partition);
            self.more_topics.clear();
        } else if name == ALL_TOPICS || name == "all" {
            self.scope = WhatIfScope::Host;
            self.more_topics.clear();
        } else {
            let part = unknown.unwrap_or_default();
            self.scope_error = Some(if self.matching_names.selected_name().is_some() && name.ends_with(part) {
                "Choose a name from the list.".to_owned()
            } else if topics.len() > 1 {
                format!("This broker has no topic {part}.")
            } else {
                "This broker has no such topic or partition.".to_owned()
            });
        }
        self.propose_limits(host);
    }
}

/// Splits the text of the scope before its last name. The start of "all topics" counts as one name.
fn split_last_name(text: &str) -> (&str, &str) {
    if text.len() > "all".len() && ALL_TOPICS.starts_with(text) {
        return ("", text);
    }
    let text = text.trim_end();
    text.split_at(text.rfind(SEPARATORS).map_or(0, |at| at + 1))
}

/// Lists the scopes that match the last name in `text`. Only topics can follow another name.
fn matching_scopes(text: &str, host: &HostRetention) -> NameChoice {
    let (earlier_names, typed) = split_last_name(text);
    let logs = || host.logs.iter().map(|log| &log.facts);
    let topics = logs().map(|log| log.topic_partition.topic.as_str());
    if !earlier_names.trim().is_empty() {
        return NameChoice::new(typed, topics);
    }
    let all = (typed.len() >= "all".len() && ALL_TOPICS.starts_with(typed)).then_some(ALL_TOPICS);
    let partitions = || logs().map(|log| log.dir_name.as_str());
    let choice = NameChoice::new(typed, topics.chain(all).chain(partitions().filter(|name| *name == typed)));
    // Partitions would drown the topics, so they are listed only if no topic matches.
    if choice.matches.is_empty() { NameChoice::new(typed, partitions()) } else { choice }
}

pub(crate) fn scope_name(scope: &WhatIfScope) -> String {
    match scope {
        WhatIfScope::Partition(partition) => partition.to_string(),
        WhatIfScope::Topic(topic) => topic.clone(),
        WhatIfScope::Host => ALL_TOPICS.to_owned(),
    }
}

/// Returns the text of a limit, if one was typed. A proposed value is only the current setting.
fn typed_limit(field: &TextField) -> Option<&str> {
    let text = field.value().trim();
    (!field.is_proposed() && !text.is_empty()).then_some(text)
}

/// Parses a retention time into milliseconds. Several parts add up, as in `1d 12h`.
fn parse_time_limit(text: &str) -> Result<i64, String> {
    let add_unit = |n| format!("Add a unit, as in {n}d or {n}h.");
    parse_without_unit(&text.to_ascii_lowercase(), add_unit).unwrap_or_else(|| {
        parse_duration_ms(text).map_err(|_| "Not a time. Try 1d, 36h, 90 min or unlimited.".to_owned())
    })
}

fn parse_size_limit(text: &str) -> Result<i64, String> {
    let text = text.to_ascii_lowercase();
    let add_unit = |n| format!("Add a unit, as in {n}MiB or {n}GiB.");
    parse_without_unit(&text, add_unit).unwrap_or_else(|| {
        parse_retention_bytes(&text).map_err(|_| "Not a size. Try 500MiB, 20 GiB or unlimited.".to_owned())
    })
}

/// Parses "unlimited" and plain numbers. Returns `None` for any other text.
fn parse_without_unit(text: &str, add_unit: impl Fn(i64) -> String) -> Option<Result<i64, String>> {
    if ["-1", "unlimited", "no limit", "none", "forever", "infinite"].contains(&text) {
        return Some(Ok(UNLIMITED));
    }
    match text.parse::<i64>().ok()? {
        number @ 1..MIN_BARE_NUMBER => Some(Err(add_unit(number))),
        number => (number >= 0).then_some(Ok(number)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ordinary_spellings_of_a_time_are_understood() {
        for text in ["1d", "24h", "1 day", "1 Day", "1440 min", "86400000", "0.5d 12 hrs"] {
            assert_eq!(parse_time_limit(text), Ok(86_400_000), "{text}");
        }
        assert_eq!(parse_time_limit("5m"), Ok(300_000));
        assert_eq!(parse_time_limit("5ms"), Ok(5));
        assert_eq!(parse_time_limit("2w"), Ok(1_209_600_000));
        assert_eq!(parse_time_limit("unlimited"), Ok(-1));
        for text in ["7", "d", "-2", "-1d", "1 month", "1d 5", "1.2.3h", "日", "99999999999999w"] {
            assert!(parse_time_limit(text).is_err(), "{text}");
        }
    }

    #[test]
    fn ordinary_spellings_of_a_size_are_understood() {
        for text in ["500MiB", "500 mib", "500M", "500Mi", "524288000"] {
            assert_eq!(parse_size_limit(text), Ok(524_288_000), "{text}");
        }
        for text in ["500", "MiB", "-5", "5 days"] {
            assert!(parse_size_limit(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_proposed_limit_parses_to_the_same_value() {
        for value in [-1, 0, 7, 1500, 3_600_000, 734_003_200, 86_400_000_000, i64::MAX] {
            assert_eq!(parse_time_limit(&time_limit_text(value)), Ok(value));
            assert_eq!(parse_size_limit(&size_limit_text(value)), Ok(value));
        }
    }
}
