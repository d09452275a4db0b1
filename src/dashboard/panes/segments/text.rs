//! The text of the Segments pane, which shows what retention does with each segment.
//!
//! A segment's *fate* is what will happen to it, and a `FateTally` counts segments by fate. A *mark* is a range of
//! offsets that is damaged, or that a startup or a plan would delete. The *map* is the bar that draws the segments.

use super::state::facts::{HostRow, RetentionFacts};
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
use crate::present::retention::{marked_limits_label, reason};
use crate::present::text;
use crate::terms::GlobalOptions;

/// Returns the most important fact about `tally`, and the fate that it is about.
pub(crate) fn headline(tally: &FateTally, is_preview: bool) -> (String, SegmentFate) {
    let size = |fate| text::bytes(tally.get(fate).bytes);
    let has = |fate| tally.get(fate).segments > 0;
    let is_partly_unknown = tally.unknown_partitions > 0;
    let expired = tally.expired();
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

/// Returns the counts of the marked segments, as the legend has them.
pub(crate) fn marks_headline(drawn: &FateTally) -> Option<String> {
    let part = |fate| match (fate, drawn.get(fate).segments) {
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
    let base = |index: usize| log.segments.get(index).map(|segment| segment.base_offset);
    let first = text::offset(index.and_then(base).map_or(mark.first, |base| base.max(mark.first)));
    match mark.end(log).into_iter().chain(index.and_then(|index| base(index + 1))).min() {
        _ if index.is_some_and(|index| mark.covers(log, index)) => "the whole segment".to_owned(),
        Some(end) => format!("offsets {first} to {}", text::offset(end.plus(-1))),
        None => format!("all from offset {first}"),
    }
}

/// Returns the reason of a marked segment for a table cell.
pub(crate) fn mark_reason(mark: &SegmentMark, log: &LogFacts, index: usize) -> String {
    match mark.kind {
        MarkKind::Damage { code, .. } => {
            format!("{} at {}", crate::present::recovery::code(code), text::offset(mark.first))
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
                format!("Damage at offset {}: {}.", text::offset(mark.first), crate::present::recovery::code(*code))
            }
            MarkKind::Plan { .. } => format!("The plan deletes {part}."),
            MarkKind::Diverged => format!("At startup, Kafka would delete {part} to follow the leader."),
            MarkKind::Recovery { is_refetched: true } => {
                format!("At startup, Kafka would delete {part}, and refetch from the leader.")
            }
            MarkKind::Recovery { is_refetched: false } => format!("At startup, Kafka would delete {part}."),
        }
    };
    marks.into_iter().map(explain).collect::<Vec<_>>().join(" ")
}

/// Explains why there is no map, and which key fills it.
pub(crate) fn no_facts(state: &State) -> String {
    let view = &state.view.segments;
    if state.setup.subject == ScreenSource::Recording {
        "A recording holds no segment data. Run krescue on the broker's host to see the segment map.".to_owned()
    } else if state.frozen.is_some() {
        "The screen was paused before the segments were read. Press p to resume.".to_owned()
    } else if view.is_reading {
        "Reading the sizes and timestamps of all segments…".to_owned()
    } else if let Some(cause) = view.error.as_ref().or(state.world.list_error.as_ref()) {
        format!("Cannot read the segments: {}. Press r to try again.", cause.trim_end_matches('.'))
    } else if state.world.broker.is_none() {
        "No broker is open yet.".to_owned()
    } else if waits_for_pane(state) {
        "Press 3 to read the timestamps of all segments.".to_owned()
    } else {
        "Waiting for the list of partitions…".to_owned()
    }
}

/// Checks whether the map is read only on request. It costs a seek for each segment, which would delay the verdict and the
/// repair of a large stopped broker.
pub(crate) fn waits_for_pane(state: &State) -> bool {
    const MAX_UNASKED_SEGMENTS: u64 = 2_000;
    let segments = state.world.logs.rows().filter_map(|row| row.segments);
    state.world.retention.is_none()
        && state.view.pane != PaneId::Segments
        && state.world.is_broker_down()
        && segments.sum::<u64>() > MAX_UNASKED_SEGMENTS
}

/// Returns what makes the map incomplete or outdated, one message each.
pub(crate) fn warnings(state: &State, facts: &RetentionFacts) -> Vec<String> {
    let failed = state.view.segments.error.iter().map(|cause| {
        let age = text::age(facts.at, state.now);
        format!("This map was read {age}. The last refresh failed: {cause}")
    });
    let silence = facts.sources.silence.iter();
    let unasked = silence.map(|cause| format!("Using the files on disk. Could not ask the brokers: {cause}"));
    let notes = (!facts.notes.is_empty()).then(|| {
        let warnings = text::plural(facts.notes.len() as u64, "warning", "warnings");
        format!("Reading the segments gave {warnings}. Press 7 to see the log.")
    });
    failed.chain(unasked).chain(notes).collect()
}

/// Returns the reason that blocks the oldest blocked segment of a partition, or the most bytes of a topic.
pub(crate) fn blocker(outlook: &RetentionOutlook, row: &HostRow) -> Option<&'static str> {
    if outlook.tally(row).get(SegmentFate::Blocked).segments == 0 {
        return None;
    }
    let is_known = |reason: &RetentionReason| *reason != RetentionReason::RetentionUnknown;
    match *row {
        HostRow::Topic(number) => {
            let reasons = &outlook.judged.topics.get(number)?.held_by;
            reasons.iter().map(|blocker| blocker.0).find(is_known).map(reason)
        }
        HostRow::Log(number) => {
            let segments = outlook.judged.logs.get(number)?.segments.iter();
            let held = segments.filter(|segment| segment.verdict == RetentionVerdict::Held);
            held.map(|segment| segment.reason).find(is_known).map(reason)
        }
    }
}

/// Returns the limits of a row, including those that Kafka ignores.
pub(crate) fn limits_of_row(facts: &RetentionFacts, outlook: &RetentionOutlook, row: &HostRow) -> Option<String> {
    let log = facts.host.logs.get(*outlook.logs_of(row).first()?)?;
    Some(marked_limits_label(log, outlook.limits(row)?))
}

/// Returns whether this broker leads the partition or follows another one, or `None` if it does neither or that is unknown.
fn leads(world: &World, facts: &RetentionFacts, log: &RetainedLog) -> Option<bool> {
    // The metadata on the disk is out of date until the broker has started.
    if !facts.host.is_served || world.is_starting().is_some() {
        return None;
    }
    // Leaders change far more often than the segments are read.
    if world.cluster.lost.is_none()
        && let Some(cluster) = world.cluster.facts.as_ref()
        && let Some(node_id) = cluster.node_id
        && let Some(row) = cluster.rows.iter().find(|row| row.partition == log.facts.topic_partition)
    {
        return Some(row.leader? == node_id);
    }
    let is_sole_replica = log.placement.is_some_and(|placement| placement.replicas == 1);
    log.leads.filter(|leads| *leads || !is_sole_replica)
}

/// Returns what the columns of a row do not show: where it is, its limits, and what blocks it.
pub(crate) fn explain_row(state: &State, facts: &RetentionFacts, outlook: &RetentionOutlook, row: &HostRow) -> String {
    let tally = outlook.tally(row);
    let mut sentences = Vec::from_iter(match *row {
        HostRow::Topic(_) => {
            Some(format!("{}.", text::plural(outlook.logs_of(row).len() as u64, "partition", "partitions")))
        }
        HostRow::Log(number) => facts.host.logs.get(number).map(|log| {
            let role = match leads(state.shown(), facts, log) {
                Some(true) => "Leader, on",
                Some(false) => "Follower, on",
                None => "On",
            };
            format!("{role} {}.", state.shown().logs.dir_label(&log.facts.log_dir))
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
    sentences.extend(blocker(outlook, row).map(|cause| format!("{size} is blocked by {cause}.")));
    sentences.join(" ")
}

/// Returns the advice on the open or selected partition, the most important first. It is never empty.
///
/// For a topic, it is about the first partition with an unexpected verdict, or else about the largest.
pub(crate) fn selected(state: &State) -> Option<(String, Vec<RetentionAdvice>)> {
    let view = &state.view.segments;
    let facts = state.shown().retention.as_ref()?;
    if view.is_preview() {
        return None;
    }
    let judged = view.judged();
    let pair = |number: &usize| facts.host.logs.get(*number).zip(judged.logs.get(*number));
    let row = match view.open_log(facts) {
        Some((number, _)) => &HostRow::Log(number),
        None => view.rows.get(view.host_cursor(facts)?)?,
    };
    let logs = view.outlook().logs_of(row).iter().filter_map(pair);
    let surprising = logs.clone().find(|(log, verdicts)| Surprise::of(log, verdicts, facts.host.now).is_some());
    let (log, verdicts) = surprising.or_else(|| logs.max_by_key(|(log, _)| log.facts.bytes()))?;
    let size = view.compacted_size(log, verdicts);
    let mut all = RetentionAdvice::all(&facts.host, &facts.settings, log, verdicts, size.as_ref());
    let first = all.first_mut()?;
    if matches!(row, HostRow::Topic(_)) {
        first.cause = format!("Partition {}: {}", log.facts.dir_name, first.cause);
    }
    Some((log.facts.dir_name.clone(), all))
}

/// Returns the operation that plans `step`, unless krescue does not plan it or no broker would answer.
pub(crate) fn operation_of(state: &State, step: &AdviceStep) -> Option<Operation> {
    let AdviceChange::Plan(request) = &step.change else {
        return None;
    };
    let world = state.shown();
    let is_running = world.retention.as_ref().is_some_and(|facts| facts.host.is_served);
    let operation = Operation::Change(request.clone());
    let is_reachable = is_running || world.cluster.facts.is_some();
    (is_reachable && operation::rules::refusal(state, &operation).is_none()).then_some(operation)
}

/// Returns the causes and their steps with the commands, for a dialog.
pub(crate) fn details(all: Vec<RetentionAdvice>) -> Vec<String> {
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
/// Retention does not count them, because Kafka trims them at startup, but they are part of the size of the `.log` files.
pub(crate) fn torn_bytes(world: &World, log: &RetainedLog) -> u64 {
    let logs = &world.logs;
    let facts = &log.facts;
    if facts.recovered_from.is_none() || !world.is_broker_down() {
        return 0;
    }
    let id = logs.dir_at(&facts.log_dir).and_then(|dir| logs.id(dir, &facts.dir_name));
    let listed = id.and_then(|id| logs.row(id)).and_then(|row| row.bytes);
    listed.map_or(0, |bytes| bytes.saturating_sub(facts.bytes()))
}
