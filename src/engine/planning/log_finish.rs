//! Adds the findings and steps that do not come from the recovery state machine to a partition's plan.

use super::log_routine::{leave_tidying_to_kafka, settle_warnings};
use super::log_target::{LogTarget, remove_temp_step};
use super::plan_spec::{BrokerActivity, PlanSpec};
use crate::disk::Storage;
use crate::format::file_name::{FileKind, PartitionFile, segment_file_name};
use crate::log::{Finding, FindingCode, OffsetGap, Severity};
use crate::plan::loss::has_lost_tail;
use crate::plan::{EntryKind, PartitionPlan, Verdict};
use crate::terms::{FileError, Order};

/// Completes a partition's plan. `error` is the cause of a [`Verdict::Unreadable`].
pub(in crate::engine) fn finish(
    storage: &dyn Storage,
    spec: &PlanSpec,
    target: &LogTarget,
    error: Option<&FileError>,
    plan: &mut PartitionPlan,
) {
    if let Verdict::Unreadable { cause } = &plan.verdict {
        let known = plan.findings.iter().any(|finding| finding.code == FindingCode::Unreadable);
        if !known {
            let next = "Fix the cause before you start the broker: Kafka 4.x would empty the affected segment.";
            let finding = Finding::new(FindingCode::Unreadable, Severity::Fatal, cause).caused_by(error);
            plan.findings.push(finding.next(next));
        }
    }
    if spec.uses_zookeeper {
        // This finding reports a missing file, which only KRaft needs. A malformed one makes the verdict a refusal.
        plan.findings.retain(|finding| finding.code != FindingCode::PartitionMetadata);
    }
    settle_warnings(target, plan);
    note_accepted_end(target, plan);
    note_irregular_files(target, plan);
    note_gaps(storage, spec, target, plan);
    if matches!(spec.beside, BrokerActivity::LiveBroker { .. }) {
        leave_to_the_broker(target, plan);
        return;
    }
    leave_tidying_to_kafka(target, plan);
    note_non_utf8_names(target, plan);
    remove_temp_files(target, plan);
    plan.stamps.order_by(|a, b| a.name.cmp(&b.name));
}

/// Turns the finding of a lost tail into a note, if an operator has accepted that end.
fn note_accepted_end(target: &LogTarget, plan: &mut PartitionPlan) {
    let is_accepted =
        target.accepted_end.is_some() && target.accepted_end == plan.log_end_offset && !plan.verdict.is_unresolved();
    if is_accepted {
        for tail in plan.findings.iter_mut().filter(|finding| has_lost_tail(finding)) {
            *tail = tail.accepted();
        }
    }
}

/// Reports segment names that are not regular files. Kafka ignores them at startup.
fn note_irregular_files(target: &LogTarget, plan: &mut PartitionPlan) {
    let taken = target
        .entries
        .iter()
        .filter(|entry| entry.kind != EntryKind::File && PartitionFile::parse(&entry.stamp.name).is_log());
    plan.findings.extend(taken.map(|entry| {
        let text = "This is not a regular file. Kafka will ignore the segment and delete its indexes.";
        Finding::new(FindingCode::NotAFile, Severity::Warning, text)
            .file(entry.stamp.name.clone())
            .next("Find the missing file before you start the broker.")
    }));
}

/// Reports missing offsets between two segments, if the first one was scanned and is intact.
fn note_gaps(storage: &dyn Storage, spec: &PlanSpec, target: &LogTarget, plan: &mut PartitionPlan) {
    // `verify` compares the segments by itself.
    if spec.verify {
        return;
    }
    let gaps = plan.segments.windows(2).filter_map(|pair| {
        let [before, next] = pair else { return None };
        let is_whole = before.valid_bytes == Some(before.bytes);
        if !is_whole {
            return None;
        }
        let from = before.next_offset?;
        let after = before.base_offset;
        let to = next.base_offset;
        (from < to && !target.may_have_compacted(storage, from)).then_some(OffsetGap { after, from, to })
    });
    plan.findings.extend(gaps.map(OffsetGap::finding));
}

/// Drops all steps while the broker is running, and the findings that its ongoing writes can cause.
fn leave_to_the_broker(target: &LogTarget, plan: &mut PartitionPlan) {
    plan.steps.clear();
    let active = target.segments.last().map(|(base, _)| segment_file_name(*base, FileKind::Log));
    plan.findings.retain(|finding| {
        let of_active = finding.file.is_some() && finding.file == active;
        let tail =
            matches!(finding.code, FindingCode::TornTail | FindingCode::ZeroTail | FindingCode::PreallocatedTail);
        // The high watermark keeps advancing while the partition is read.
        let moving = finding.code == FindingCode::EndBelowHighWatermark || (of_active && tail);
        // A high watermark does not rule this out, because it can be of a topic that was just deleted.
        let is_being_created = finding.code == FindingCode::PartitionMetadata
            && finding.severity == Severity::Warning
            && target.is_unwritten();
        finding.severity > Severity::Routine && !moving && !is_being_created
    });
    if matches!(plan.verdict, Verdict::Nothing | Verdict::Recover) {
        plan.verdict = Verdict::Skipped { why: "inspected only, because the broker is running".to_owned() };
    }
}

/// Adds steps at the front to delete temporary files of an earlier run, unless the partition must stay unchanged.
fn remove_temp_files(target: &LogTarget, plan: &mut PartitionPlan) {
    if target.temp_files.is_empty() {
        return;
    }
    for leftover in &target.temp_files {
        plan.stamps.push(leftover.clone());
        plan.findings.push(
            Finding::new(
                FindingCode::Leftover,
                Severity::Routine,
                "An interrupted krescue run left this file half-written.",
            )
            .file(leftover.name.clone()),
        );
    }
    // They are harmless, and deleting them would cost a clean log dir its marker.
    let may_change = match plan.verdict {
        Verdict::Nothing => !target.inputs.is_clean() && target.inputs.truncation.is_none(),
        _ => plan.verdict.is_applied(),
    };
    if !may_change {
        return;
    }
    let removals = target.temp_files.iter().map(remove_temp_step);
    plan.steps.splice(0..0, removals);
    if plan.verdict == Verdict::Nothing {
        plan.verdict = Verdict::Recover;
    }
}

/// Reports files whose names are not UTF-8. Kafka ignores them, so they stay.
fn note_non_utf8_names(target: &LogTarget, plan: &mut PartitionPlan) {
    for file in &target.not_utf8 {
        plan.stamps.push(file.clone());
        plan.findings.push(
            Finding::new(
                FindingCode::ForeignName,
                Severity::Warning,
                "The file name is not UTF-8. Kafka ignores the file.",
            )
            .file(file.name.clone())
            .next("Move the file out of the partition directory."),
        );
    }
}
