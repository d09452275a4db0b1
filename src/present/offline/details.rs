//! The details of a plan: its whole review, every entry of its loss account, each partition, and every file operation.

use super::changed_partitions;
use super::effect::{dir_label, effect, next_startup, remaining_problem, shortens};
use super::review::{backup, loss_lines, remaining};
use crate::plan::loss::{Cause, LossAccount};
use crate::plan::{BackupFit, HandOver, LogDirPlan, PartitionPlan, RecoveryPlan, Verdict};
use crate::present::command_line::short_hash;
use crate::present::plan_line::{PlanLine, Tone, line};
use crate::present::review::ReviewContext;
use crate::present::{account, recovery, text};

pub(in crate::present) fn lines(
    plan: &RecoveryPlan,
    hash: &str,
    loss: &LossAccount,
    room: &[BackupFit],
    context: &ReviewContext<'_>,
) -> Vec<PlanLine> {
    let remains = remaining(plan);
    let mut entries = account::detail_lines(loss);
    // The only loss of its cause is given once, with its own copies and groups.
    let mut losses = loss_lines(plan, loss);
    for cause in [Cause::Plan, Cause::AlreadyLost] {
        let label = account::label(cause);
        if loss.of_cause(cause).count() == 1
            && let Some(short) = losses.iter_mut().find(|line| line.label == label)
            && let Some(at) = entries.iter().position(|line| line.label == label)
        {
            *short = entries.remove(at);
        }
    }
    let mut lines =
        [losses, effect(plan), remains.clone(), Vec::from_iter(backup(plan, room)), next_startup(plan)].concat();
    lines.push(line("", Tone::Plain, ""));
    lines.extend(entries);
    for (dir, log) in changed_partitions(plan) {
        let place = format!("{} on {}", log.dir_name, dir_label(plan, &dir.path));
        lines.push(line("Partition", Tone::Warn, place));
        lines.extend(outcome(log));
        let steps = log.steps.iter().map(recovery::step);
        lines.extend(steps.map(|text| line("", Tone::Plain, format!("  {text}"))));
    }
    for dir in &plan.log_dirs {
        let operations = dir_operations(dir);
        if !operations.is_empty() {
            lines.push(line("Log dir", Tone::Warn, dir_label(plan, &dir.path)));
        }
        let operations = operations.into_iter();
        lines.extend(operations.map(|text| line("", Tone::Plain, format!("  {text}"))));
    }
    let problems = plan.partitions().filter_map(remaining_problem);
    lines.extend(problems.filter(|problem| !remains.contains(problem)));
    if let Some(supervisor) = context.supervisor {
        lines.push(line("Before", Tone::Plain, &supervisor.hold));
        lines.push(line("After", Tone::Plain, &supervisor.release));
    }
    let node = context.node_id.map_or_else(|| "the broker".to_owned(), |id| format!("broker {id}"));
    let identity = format!(
        "{} for {node} on {}, Kafka {} ({})",
        short_hash(hash),
        context.host,
        plan.kafka_version,
        plan.version_source
    );
    lines.push(line("Plan", Tone::Plain, identity));
    lines
}

/// Describes the new ends of a partition.
fn outcome(log: &PartitionPlan) -> Vec<PlanLine> {
    let mut lines = Vec::new();
    if let Verdict::Delete(deletion) = &log.verdict {
        let freed = text::bytes(deletion.freed);
        let what = if log.is_compaction() { "overwritten records".to_owned() } else { deletion.cost.label() };
        let text = format!("Frees {freed} ({what}).");
        lines.push(line("", Tone::Plain, text));
        if deletion.deleted_segments > 0
            && let Some(start) = log.log_start_offset
        {
            let text = format!("The log start offset becomes {}.", text::offset(start));
            lines.push(line("", Tone::Plain, text));
        }
    } else if let Some(end) = log.log_end_offset
        && shortens(log)
    {
        let text = format!("The log end offset will be {}.", text::offset(end));
        lines.push(line("", Tone::Plain, text));
    }
    lines
}

/// Lists the changes to a log dir's own files.
fn dir_operations(dir: &LogDirPlan) -> Vec<String> {
    let fixes = dir.mends.iter();
    let fixes = fixes.map(|fix| format!("{} ({})", recovery::mend(fix), fix.reason()));
    let mut operations: Vec<_> = fixes.collect();
    if let Some(undo) = &dir.undo {
        let steps = undo.checkpoints.iter().chain(&undo.marker);
        operations.extend(steps.chain(&undo.late).map(recovery::step));
    }
    let lowers = dir.lowered.as_ref().is_some_and(|lowered| {
        lowered.recovery_points.is_some() || lowered.high_watermarks.is_some() || lowered.cleaner_offsets.is_some()
    });
    let others = [
        (dir.empties_marker() && !dir.removes_marker, "empty the clean shutdown marker"),
        (dir.removes_marker, "delete the clean shutdown marker"),
        (lowers, "lower the checkpointed offsets"),
        (dir.log_starts.is_some(), "update the log start offsets"),
        (dir.recovery_points.is_some(), "update the recovery points"),
        (dir.hand_over == HandOver::Clean, "write the clean shutdown marker"),
    ];
    let others = others.into_iter().filter(|(happens, _)| *happens);
    operations.extend(others.map(|(_, text)| text.to_owned()));
    operations
}
