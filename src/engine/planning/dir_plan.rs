//! Combines partition plans into a log dir's plan, and decides on its checkpoints and clean shutdown marker.
//!
//! After a truncation, Kafka lowers the recovery point at once, the high watermark with the next checkpoint, and the
//! cleaner offset if the active segment is deleted. krescue lowers the recovery points before the first step, so that a
//! startup after any prefix of the steps scans the truncated segment.
//!
//! The *hand-over* is what krescue writes after the steps, so that Kafka does not repeat the recovery: `Verify` writes
//! the recovery points, and `Clean` also writes the marker.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

use super::plan_spec::PlanSpec;
use super::reuse::may_concern_records;
use crate::disk::{CHECK_LOG_DIRS_HINT, not_a_log_dir_text};
use crate::engine::read::dir_facts::DirFacts;
use crate::format::file_name::{CLEAN_SHUTDOWN_MARKER, DirName, PartitionFile};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::format::quantity::{counted, size_text};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::{
    CheckpointEntry, HandOver, LogDirPlan, LoweredCheckpoints, OnLoss, PartitionPlan, StepAction, StopState, Verdict,
};
use crate::terms::{CommandLine, Offset, Order, TopicPartition};

pub(in crate::engine) fn build_dir_plan(
    spec: &PlanSpec,
    facts: DirFacts,
    mut partitions: Vec<PartitionPlan>,
) -> LogDirPlan {
    partitions.order_by(|a, b| a.dir_name.cmp(&b.dir_name));
    // `krescue salvage` (`is_standalone`) recovers nothing, so it must not write a recovery's checkpoints or marker.
    let mut plan = if spec.truncation.is_some() || spec.salvage.is_standalone {
        truncation_dir_plan(spec.hand_over, facts, partitions)
    } else {
        recovery_dir_plan(spec, facts, partitions)
    };
    if plan.removes_marker && plan.stop == StopState::Clean && plan.hand_over != HandOver::Clean {
        let text = "This plan removes the clean-shutdown marker. Kafka then scans the newest segments of this log dir, \
                    and truncates at any damage. This plan has not checked those segments.";
        let next = format!(
            "Run {} afterward, which checks them. To keep the marker, pass --hand-over clean.",
            CommandLine::preflight()
        );
        plan.findings.push(Finding::new(FindingCode::NotLookedAt, Severity::Warning, text).next(next));
    }
    plan
}

/// Builds the log dir plan of a recovery. It weakens the requested hand-over if a partition is left for Kafka to
/// recover, and adjusts the partition plans to the hand-over that results.
fn recovery_dir_plan(spec: &PlanSpec, facts: DirFacts, mut partitions: Vec<PartitionPlan>) -> LogDirPlan {
    let has_steps = partitions.iter().any(PartitionPlan::is_changed);
    let has_marker = facts.listing.has_clean_shutdown_marker();
    let removes_marker = has_marker && has_steps;
    // A clean log dir without steps keeps its marker and checkpoints. An empty one may be an unmounted volume.
    let keeps_top_level_files = has_marker && !has_steps;
    // These steps assume a startup without the marker, so the marker must be removed before any of them is applied.
    let marker_goes_first = removes_marker && facts.stop_state == StopState::Unclean;
    let hand_over = if keeps_top_level_files || facts.listing.is_empty() {
        HandOver::None
    } else if spec.hand_over == HandOver::Clean && partitions.iter().any(needs_kafka_recovery) {
        // The marker would skip the recovery that a partition still needs.
        HandOver::Verify
    } else {
        spec.hand_over
    };
    if hand_over == HandOver::Clean {
        trim_new_segments(&mut partitions);
    } else if spec.hand_over == HandOver::Clean {
        reopen_leave_decisions(&mut partitions);
        if hand_over == HandOver::Verify {
            roll_recovered(&mut partitions, facts.stop_state);
        }
    }
    let recovery_points =
        if hand_over == HandOver::None { None } else { new_recovery_points(&facts.recovery_points, &partitions) };
    LogDirPlan {
        stop: facts.stop_state,
        hand_over,
        recovery_points,
        lowered: marker_goes_first.then(LoweredCheckpoints::default),
        removes_marker,
        findings: facts.findings,
        partitions,
        stamps: facts.stamps,
        ..LogDirPlan::empty(facts.path)
    }
}

pub(in crate::engine) fn unreadable_dir_plan(path: PathBuf, finding: Finding) -> LogDirPlan {
    LogDirPlan { findings: vec![finding], ..LogDirPlan::empty(path) }
}

/// Checks whether Kafka must still recover this partition, because the apply does not bring it to its final state
/// (`reaches_end`). The metadata log does not count.
pub(in crate::engine) fn needs_kafka_recovery(plan: &PartitionPlan) -> bool {
    !plan.verdict.reaches_end() && !DirName::parse(&plan.dir_name).is_cluster_metadata()
}

/// Withdraws each decision to leave damage in place (`OnLoss::Leave`), so that the operator is asked again. Such a
/// decision is valid only with a clean shutdown marker, which this log dir does not get.
fn reopen_leave_decisions(partitions: &mut [PartitionPlan]) {
    for plan in partitions {
        let Verdict::Ask(ask) = &mut plan.verdict else {
            continue;
        };
        if ask.decided != OnLoss::Leave {
            continue;
        }
        ask.decided = OnLoss::Ask;
        ask.accepted = false;
        plan.steps.clear();
        plan.findings.retain(|finding| finding.code != FindingCode::DecisionTaken);
        let text = "The damage cannot be left in place with --hand-over clean: another partition in this log dir is \
            also left unchanged, so the dir gets no clean shutdown marker.";
        let finding = Finding::new(FindingCode::DecisionRefused, Severity::Warning, text);
        plan.findings.push(finding.next("Choose a repair for the other partition, or use --hand-over verify."));
    }
}

/// Plans a roll of each fully recovered partition in a log dir that gets no marker. Without a marker Kafka scans the
/// active segment, and after the roll that segment is empty.
fn roll_recovered(partitions: &mut [PartitionPlan], stop: StopState) {
    for plan in partitions {
        // After a clean shutdown the active segment was not scanned. It is not rolled if a finding suggests damage, so
        // that Kafka still scans it.
        let is_checked = stop == StopState::Unclean || !may_concern_records(&plan.findings);
        if is_checked && plan.verdict.reaches_end() && checkpointed_partition(plan).is_some() {
            plan.add_roll_steps();
        }
    }
}

/// Makes new preallocated segments empty. After a clean shutdown, Kafka would read their zeros as a corrupt batch.
fn trim_new_segments(partitions: &mut [PartitionPlan]) {
    let steps = partitions.iter_mut().flat_map(|plan| &mut plan.steps);
    for step in steps.filter(|step| PartitionFile::parse(&step.file).is_log()) {
        if let StepAction::Allocate { len, .. } = &mut step.action {
            *len = 0;
        }
    }
}

/// Returns the new recovery points: the log end offset of each recovered partition, and all other entries unchanged.
/// Returns `None` if nothing changes.
fn new_recovery_points(existing: &OffsetCheckpoint, partitions: &[PartitionPlan]) -> Option<Vec<CheckpointEntry>> {
    let mut indexes: HashMap<TopicPartition, usize> = HashMap::new();
    let mut entries: Vec<CheckpointEntry> = Vec::with_capacity(existing.entries().len());
    // Adds or replaces an entry, and returns whether that has changed anything.
    let mut set = |partition: &TopicPartition, offset: Offset| {
        let index = *indexes.entry(partition.clone()).or_insert_with(|| entries.len());
        let Some(entry) = entries.get_mut(index) else {
            entries.push(CheckpointEntry { topic_partition: partition.clone(), offset });
            return true;
        };
        std::mem::replace(&mut entry.offset, offset) != offset
    };
    for (partition, offset) in existing.entries() {
        set(partition, *offset);
    }
    let mut changed = false;
    for plan in partitions.iter().filter(|plan| plan.verdict.reaches_end()) {
        if let (Some(partition), Some(offset)) = (checkpointed_partition(plan), plan.log_end_offset) {
            changed |= set(&partition, offset);
        }
    }
    changed.then_some(entries)
}

/// Returns the partition of a current or future log. Kafka does not checkpoint deleted or stray ones.
fn checkpointed_partition(plan: &PartitionPlan) -> Option<TopicPartition> {
    match DirName::parse(&plan.dir_name) {
        DirName::Normal(partition) | DirName::Future(partition) => Some(partition),
        _ => None,
    }
}

pub(in crate::engine) fn ignored_marker_finding() -> Finding {
    let text = ".kafka_cleanshutdown exists but is ignored, as requested. Partitions are scanned as after a crash. If \
        any needs a change, the marker is deleted first.";
    Finding::new(FindingCode::UncleanStop, Severity::Routine, text).file(CLEAN_SHUTDOWN_MARKER)
}

pub(in crate::engine) fn unclean_shutdown_finding(facts: &DirFacts, plans: &[PartitionPlan]) -> Option<Finding> {
    if facts.stop_state == StopState::Clean || facts.listing.has_clean_shutdown_marker() || plans.is_empty() {
        return None;
    }
    let size = size_text(plans.iter().map(|plan| plan.scan_bytes).sum());
    let partitions = counted(plans.len(), "partition");
    let text =
        format!("Unclean shutdown (no .kafka_cleanshutdown). Kafka will scan {size} in {partitions} at startup.");
    Some(Finding::new(FindingCode::UncleanStop, Severity::Routine, text))
}

pub(in crate::engine) fn same_dir_finding(first: &Path) -> Finding {
    let text = format!(
        "The broker will not start: this is the same directory as {}, which is listed earlier.",
        first.display()
    );
    Finding::new(FindingCode::LogDir, Severity::Fatal, text).next("List the directory only once in log.dirs.")
}

pub(in crate::engine) fn foreign_dir_finding(dir: &Path) -> Finding {
    Finding::new(FindingCode::LogDir, Severity::Warning, format!("{}.", not_a_log_dir_text(dir)))
        .next(CHECK_LOG_DIRS_HINT)
}

/// The parts of a truncation that affect checkpoints.
#[derive(Debug, Clone, Copy)]
struct TruncatedLog {
    /// The log end offset afterward. It is below the target if that is inside a batch or in a gap of a compacted log.
    offset: Offset,
    active_base: Offset,
    active_base_before: Offset,
    is_compact: bool,
}

/// Returns the plan of a log dir in which some partitions may be truncated. The others stay unchanged.
fn truncation_dir_plan(requested: HandOver, facts: DirFacts, partitions: Vec<PartitionPlan>) -> LogDirPlan {
    let truncations: Vec<(TopicPartition, TruncatedLog)> = partitions.iter().filter_map(truncation_of).collect();
    let is_clean = facts.stop_state == StopState::Clean;
    // A clean log dir stays clean. An unclean one has other partitions that Kafka must still recover.
    let possible = if requested == HandOver::Clean && !is_clean { HandOver::Verify } else { requested };
    let hand_over = if truncations.is_empty() { HandOver::None } else { possible };
    let points = &facts.recovery_points;
    let lower_to_new_end = |cut: &TruncatedLog, old: Option<Offset>| Some(old?.min(cut.offset));
    let lowered_points = changed_entries(points, &truncations, lower_to_new_end);
    let new_end = |cut: &TruncatedLog, _: Option<Offset>| Some(cut.offset);
    let final_points = if hand_over == HandOver::None { None } else { changed_entries(points, &truncations, new_end) };
    // The hand-over need not write what was already written before the first step.
    let recovery_points = if final_points == lowered_points { None } else { final_points };
    let lowered = LoweredCheckpoints {
        recovery_points: lowered_points,
        high_watermarks: changed_entries(&facts.high_watermarks, &truncations, lower_to_new_end),
        cleaner_offsets: changed_entries(&facts.cleaner_offsets, &truncations, |cut, old| {
            let deletes_active_segment = cut.offset < cut.active_base_before;
            old.map(|old| if cut.is_compact && deletes_active_segment { old.min(cut.active_base) } else { old })
        }),
    };
    LogDirPlan {
        stop: facts.stop_state,
        hand_over,
        recovery_points,
        lowered: (!truncations.is_empty()).then_some(lowered),
        removes_marker: is_clean && !truncations.is_empty(),
        findings: facts.findings,
        partitions,
        stamps: facts.stamps,
        ..LogDirPlan::empty(facts.path)
    }
}

fn truncation_of(plan: &PartitionPlan) -> Option<(TopicPartition, TruncatedLog)> {
    let DirName::Normal(partition) = DirName::parse(&plan.dir_name) else {
        return None;
    };
    let Verdict::Truncate(cut) = &plan.verdict else { return None };
    let log = TruncatedLog {
        offset: plan.log_end_offset.map_or(cut.offset, |end| end.min(cut.offset)),
        active_base: cut.active_base,
        active_base_before: cut.active_base_before,
        is_compact: plan.config.compact,
    };
    Some((partition, log))
}

/// Returns a checkpoint in which each truncated partition has its `new_offset`; `None` if nothing changes.
fn changed_entries(
    existing: &OffsetCheckpoint,
    truncations: &[(TopicPartition, TruncatedLog)],
    new_offset: impl Fn(&TruncatedLog, Option<Offset>) -> Option<Offset>,
) -> Option<Vec<CheckpointEntry>> {
    let mut entries: Vec<CheckpointEntry> = existing
        .entries()
        .iter()
        .map(|(topic_partition, offset)| CheckpointEntry { topic_partition: topic_partition.clone(), offset: *offset })
        .collect();
    let mut is_changed = false;
    for (partition, cut) in truncations {
        let old = existing.get(partition);
        let Some(offset) = new_offset(cut, old).filter(|offset| old != Some(*offset)) else {
            continue;
        };
        is_changed = true;
        entries.retain(|entry| entry.topic_partition != *partition);
        entries.push(CheckpointEntry { topic_partition: partition.clone(), offset });
    }
    is_changed.then_some(entries)
}

#[cfg(test)]
mod tests {
    use super::*;

    const CUT: TruncatedLog =
        TruncatedLog { offset: Offset(50), active_base: Offset(40), active_base_before: Offset(80), is_compact: true };

    #[test]
    fn only_truncated_partitions_are_lowered_and_no_entry_is_added() {
        let checkpoint = OffsetCheckpoint::parse(b"0\n3\na 0 90\nb 0 90\nc 0 10\n").unwrap();
        let truncations = ["a", "c", "d"].map(|topic| (TopicPartition::new(topic, 0), CUT));
        let lowered = changed_entries(&checkpoint, &truncations, |cut, known| Some(known?.min(cut.offset)));
        let mut entries: Vec<String> =
            lowered.unwrap().iter().map(|entry| format!("{} {}", entry.topic_partition, entry.offset)).collect();
        entries.sort();
        assert_eq!(entries, ["a-0 50", "b-0 90", "c-0 10"]);
        let truncations = [(TopicPartition::new("c", 0), CUT)];
        assert_eq!(changed_entries(&checkpoint, &truncations, |cut, known| Some(known?.min(cut.offset))), None);
    }
}
