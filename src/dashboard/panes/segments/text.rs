//! The text of the Segments pane, which shows what retention does with each segment.
//!
//! A segment's *fate* is what will happen to it, and a `FateTally` counts segments by fate. A *mark* is a range of
//! offsets that is damaged, or that a startup or a plan would delete. The *map* is the bar that draws the segments.
//! `StartCut` and `PlanCut` are the fates of what those two delete. A *preview* uses the limits typed in the retention
//! form.

use super::state::facts::{RetentionFacts, RetentionRow};
use super::state::map::{MarkKind, SegmentMark};
use super::state::outlook::RetentionOutlook;
use crate::dashboard::action::{Operation, PaneId};
use crate::dashboard::operation;
use crate::dashboard::state::world::World;
use crate::dashboard::state::{ScreenSource, State};
use crate::plan::retention::surprise::Surprise;
use crate::plan::retention::{LogFacts, RetainedLog, RetentionReason, RetentionVerdict};
use crate::present::retention::advice::{AdviceChange, AdviceStep, RetentionAdvice};
use crate::present::retention::fate::{FateTally, SegmentFate, fate_label};
use crate::present::retention::{limits_with_ignored, reason_text};
use crate::present::text;
use crate::terms::GlobalOptions;

/// Returns the most important fact about `tally`, and the fate that it is about.
pub(crate) fn headline(tally: &FateTally, is_preview: bool) -> (String, SegmentFate) {
    let size = |fate| text::bytes(tally.get(fate).bytes);
    let has = |fate| tally.get(fate).segments > 0;
    let is_partly_unknown = tally.unknown_partitions > 0;
    let expired = tally.expired_bytes();
    if expired > 0 {
        let verb = if is_preview { "would" } else { "will" };
        let bound = if is_partly_unknown { "at least " } else { "" };
        let size = text::bytes(expired);
        (format!("retention {verb} delete {bound}{size}"), SegmentFate::Delete)
    } else if has(SegmentFate::Delete) && !is_partly_unknown {
        (format!("{} holds only deleted records", size(SegmentFate::Delete)), SegmentFate::Delete)
    } else if is_partly_unknown {
        ("retention settings are unknown".to_owned(), SegmentFate::Unknown)
    } else if has(SegmentFate::Blocked) {
        (format!("{} is blocked", size(SegmentFate::Blocked)), SegmentFate::Blocked)
    } else if has(SegmentFate::Soon) {
        (format!("{} expires within 24 h", size(SegmentFate::Soon)), SegmentFate::Soon)
    } else if is_preview {
        ("nothing would expire".to_owned(), SegmentFate::Keep)
    } else {
        ("nothing has expired".to_owned(), SegmentFate::Keep)
    }
}

/// Returns a headline that counts the damaged segments, and those that the plan or else a startup deletes.
pub(crate) fn marks_headline(tally: &FateTally) -> Option<String> {
    let part = |fate| match (fate, tally.get(fate).segments) {
        (_, 0) => None,
        (SegmentFate::Damaged, count) => Some(format!("{} damaged", text::count(count))),
        (_, count) => Some(format!("{} to {}", text::count(count), fate_label(fate))),
    };
    let deleted = part(SegmentFate::PlanCut).or(part(SegmentFate::StartCut));
    let parts: Vec<_> = part(SegmentFate::Damaged).into_iter().chain(deleted).collect();
    (!parts.is_empty()).then(|| parts.join(", "))
}

/// Returns the part of segment `index`, or of the partition, that a mark covers.
fn marked_part(mark: &SegmentMark, log: &LogFacts, index: Option<usize>) -> String {
    if index.is_some_and(|index| mark.covers_segment(log, index)) {
        return "the whole segment".to_owned();
    }
    let base = |index: usize| log.segments.get(index).map(|segment| segment.base_offset);
    let first = text::offset(index.and_then(base).map_or(mark.first_offset, |base| base.max(mark.first_offset)));
    let segment_end = index.and_then(|index| base(index + 1));
    match mark.end_offset(log).into_iter().chain(segment_end).min() {
        Some(end) => format!("offsets {first} to {}", text::offset(end.plus(-1))),
        None => format!("all from offset {first}"),
    }
}

pub(crate) fn mark_reason(mark: &SegmentMark, log: &LogFacts, index: usize) -> String {
    match mark.kind {
        MarkKind::Damage { code, .. } => {
            format!("{} at {}", crate::present::recovery::code_label(code), text::offset(mark.first_offset))
        }
        _ => marked_part(mark, log, Some(index)),
    }
}

/// Explains the first mark of each kind, for segment `index` or for the partition.
pub(crate) fn explain_marks<'a>(
    marks: impl Iterator<Item = &'a SegmentMark>,
    log: &LogFacts,
    index: Option<usize>,
) -> String {
    let mut marks: Vec<_> = marks.collect();
    marks.dedup_by_key(|mark| mark.fate());
    let explain = |mark: &SegmentMark| {
        let part = marked_part(mark, log, index);
        match &mark.kind {
            MarkKind::Damage { code, .. } => {
                format!(
                    "Damage at offset {}: {}.",
                    text::offset(mark.first_offset),
                    crate::present::recovery::code_label(*code)
                )
            }
            MarkKind::Plan { .. } => format!("The plan deletes {part}."),
            MarkKind::Diverged => format!("At startup, Kafka would delete {part} to follow the leader."),
            MarkKind::StartupRecovery { is_refetched: true } => {
                format!("At startup, Kafka would delete {part}, and refetch from the leader.")
            }
            MarkKind::StartupRecovery { is_refetched: false } => format!("At startup, Kafka would delete {part}."),
        }
    };
    marks.into_iter().map(explain).collect::<Vec<_>>().join(" ")
}

/// Explains why there is no map, and which key fills it.
pub(crate) fn no_facts_text(state: &State) -> String {
    let view = &state.view.segments;
    if state.setup.source == ScreenSource::Recording {
        "A recording holds no segment data. Run krescue on the broker's host to see the segment map.".to_owned()
    } else if state.frozen.is_some() {
        "The screen was paused before the segments were read. Press p to resume.".to_owned()
    } else if view.is_reading {
        "Reading the sizes and timestamps of all segments…".to_owned()
    } else if let Some(cause) = view.error.as_ref().or(state.world.list_error.as_ref()) {
        format!("Cannot read the segments: {}. Press r to try again.", cause.trim_end_matches('.'))
    } else if state.world.broker.is_none() {
        "No broker is open yet.".to_owned()
    } else if is_read_deferred(state) {
        "Press 3 to read the timestamps of all segments.".to_owned()
    } else {
        "Waiting for the list of partitions…".to_owned()
    }
}

/// Checks whether the segments are not read until this pane is opened. Each costs a seek, which would delay the verdict
/// and the repair of a large stopped broker.
pub(crate) fn is_read_deferred(state: &State) -> bool {
    const MAX_SEGMENTS_READ_UNASKED: u64 = 2_000;
    let segments = state.world.logs.rows().filter_map(|row| row.segments);
    state.world.retention.is_none()
        && state.view.pane != PaneId::Segments
        && state.world.is_broker_down()
        && segments.sum::<u64>() > MAX_SEGMENTS_READ_UNASKED
}

/// Returns what makes the map incomplete or outdated, one message each.
pub(crate) fn map_warnings(state: &State, facts: &RetentionFacts) -> Vec<String> {
    let failed = state.view.segments.error.iter().map(|cause| {
        let age = text::age(facts.read_at, state.now);
        format!("This map was read {age}. The last refresh failed: {cause}")
    });
    // `silence` is the reason why no broker answered.
    let errors = facts.sources.silence.iter();
    let unanswered = errors.map(|cause| format!("Using the files on disk. Could not ask the brokers: {cause}"));
    let notes = (!facts.warnings.is_empty()).then(|| {
        let warnings = text::plural(facts.warnings.len() as u64, "warning", "warnings");
        format!("Reading the segments gave {warnings}. Press 7 to see the log.")
    });
    failed.chain(unanswered).chain(notes).collect()
}

/// Returns the reason that blocks the oldest blocked segment of a partition, or the most bytes of a topic.
pub(crate) fn blocking_reason(outlook: &RetentionOutlook, row: &RetentionRow) -> Option<&'static str> {
    if outlook.tally(row).get(SegmentFate::Blocked).segments == 0 {
        return None;
    }
    let is_known = |reason: &RetentionReason| *reason != RetentionReason::RetentionUnknown;
    match *row {
        RetentionRow::Topic(index) => {
            let reasons = &outlook.verdicts.topics.get(index)?.held_by;
            reasons.iter().map(|(cause, _)| *cause).find(is_known).map(reason_text)
        }
        RetentionRow::Partition(index) => {
            let segments = outlook.verdicts.logs.get(index)?.segments.iter();
            let blocked = segments.filter(|segment| segment.verdict == RetentionVerdict::Held);
            blocked.map(|segment| segment.reason).find(is_known).map(reason_text)
        }
    }
}

/// Returns the limits of a row, including those that Kafka ignores.
pub(crate) fn limits_of_row(facts: &RetentionFacts, outlook: &RetentionOutlook, row: &RetentionRow) -> Option<String> {
    let log = facts.host.logs.get(*outlook.partition_indexes(row).first()?)?;
    Some(limits_with_ignored(log, outlook.limits_of(row)?))
}

/// Returns `true` if this broker leads the partition, `false` if it follows, and `None` if neither is known.
fn is_leader(world: &World, facts: &RetentionFacts, log: &RetainedLog) -> Option<bool> {
    // The metadata on the disk is out of date until the broker has started.
    if !facts.host.is_served || world.startup_in_progress().is_some() {
        return None;
    }
    // Leaders change far more often than the segments are read.
    if world.cluster.unreachable_since.is_none()
        && let Some(cluster) = world.cluster.facts.as_ref()
        && let Some(node_id) = cluster.node_id
        && let Some(row) = cluster.rows.iter().find(|row| row.partition == log.facts.topic_partition)
    {
        return Some(row.leader? == node_id);
    }
    let is_sole_replica = log.placement.is_some_and(|placement| placement.replicas == 1);
    // The only replica of a partition has no leader to follow.
    log.leads.filter(|leads| *leads || !is_sole_replica)
}

/// Returns what the columns of a row do not show: where it is, its limits, and what blocks it.
pub(crate) fn explain_row(
    state: &State,
    facts: &RetentionFacts,
    outlook: &RetentionOutlook,
    row: &RetentionRow,
) -> String {
    let tally = outlook.tally(row);
    let mut sentences = Vec::from_iter(match *row {
        RetentionRow::Topic(_) => {
            Some(format!("{}.", text::plural(outlook.partition_indexes(row).len() as u64, "partition", "partitions")))
        }
        RetentionRow::Partition(index) => facts.host.logs.get(index).map(|log| {
            let role = match is_leader(state.world_on_screen(), facts, log) {
                Some(true) => "Leader, on",
                Some(false) => "Follower, on",
                None => "On",
            };
            format!("{role} {}.", state.world_on_screen().logs.dir_label(&log.facts.log_dir))
        }),
    });
    let limits = if tally.unknown_partitions == 0 { limits_of_row(facts, outlook, row) } else { None };
    sentences.push(match limits {
        Some(limits) => format!("Retention: {limits}."),
        None => "The retention settings are unknown.".to_owned(),
    });
    if tally.before_log_start > 0 {
        sentences.push(format!("Kafka deletes {} before the log start offset.", text::bytes(tally.before_log_start)));
    }
    let size = text::bytes(tally.get(SegmentFate::Blocked).bytes);
    sentences.extend(blocking_reason(outlook, row).map(|cause| format!("{size} is blocked by {cause}.")));
    sentences.join(" ")
}

/// Returns the name of the open or selected partition, and why retention or compaction does not do there what the
/// settings suggest. The most important advice comes first, and the list is never empty.
///
/// For a topic, it is about the first partition with an unexpected verdict, or else about the largest.
pub(crate) fn advice_for_selection(state: &State) -> Option<(String, Vec<RetentionAdvice>)> {
    let view = &state.view.segments;
    let facts = state.world_on_screen().retention.as_ref()?;
    if view.is_preview() {
        return None;
    }
    let judged = view.verdicts();
    let with_verdicts = |index: &usize| facts.host.logs.get(*index).zip(judged.logs.get(*index));
    let row = match view.find_open_partition(facts) {
        Some((index, _)) => &RetentionRow::Partition(index),
        None => view.rows.get(view.row_cursor(facts)?)?,
    };
    let logs = view.outlook().partition_indexes(row).iter().filter_map(with_verdicts);
    let surprising = logs.clone().find(|(log, verdicts)| Surprise::find(log, verdicts, facts.host.now).is_some());
    let (log, verdicts) = surprising.or_else(|| logs.max_by_key(|(log, _)| log.facts.bytes()))?;
    let size = view.compacted_size(log, verdicts);
    let mut all = RetentionAdvice::all(&facts.host, &facts.settings, log, verdicts, size.as_ref());
    let first = all.first_mut()?;
    if matches!(row, RetentionRow::Topic(_)) {
        first.cause = format!("Partition {}: {}", log.facts.dir_name, first.cause);
    }
    Some((log.facts.dir_name.clone(), all))
}

/// Returns the operation that plans `step`, unless krescue does not plan it or no broker would answer.
pub(crate) fn operation_for_step(state: &State, step: &AdviceStep) -> Option<Operation> {
    let AdviceChange::Plan(request) = &step.change else {
        return None;
    };
    let world = state.world_on_screen();
    let is_running = world.retention.as_ref().is_some_and(|facts| facts.host.is_served);
    let operation = Operation::ChangeCluster(request.clone());
    let is_reachable = is_running || world.cluster.facts.is_some();
    (is_reachable && operation::rules::refusal(state, &operation).is_none()).then_some(operation)
}

/// Returns the lines of the dialog that lists each cause with its steps and their commands.
pub(crate) fn advice_lines(all: Vec<RetentionAdvice>) -> Vec<String> {
    let mut lines = Vec::new();
    for advice in all {
        if !lines.is_empty() {
            lines.push(String::new());
        }
        lines.push(advice.cause);
        for step in advice.steps {
            let command = step.command(&GlobalOptions::default(), "--bootstrap-server HOST:PORT");
            lines.extend([String::new(), format!("# {}", step.text)]);
            lines.extend(command);
        }
    }
    lines
}

/// Returns the bytes after the last whole batch of a crashed broker's partition.
///
/// Retention does not count them, because Kafka trims them at startup, but the `.log` files still hold them.
pub(crate) fn torn_bytes(world: &World, log: &RetainedLog) -> u64 {
    let logs = &world.logs;
    let facts = &log.facts;
    // `recovered_from` is set only after an unclean shutdown.
    if facts.recovered_from.is_none() || !world.is_broker_down() {
        return 0;
    }
    let id = logs.dir_index(&facts.log_dir).and_then(|dir| logs.row_id(dir, &facts.dir_name));
    let listed_bytes = id.and_then(|id| logs.row(id)).and_then(|row| row.bytes);
    listed_bytes.map_or(0, |bytes| bytes.saturating_sub(facts.bytes()))
}
