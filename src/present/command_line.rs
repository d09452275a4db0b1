//! The parts of the krescue commands that are printed for the operator to paste: option values and plan hashes.

use crate::plan::cleanup::RowName;
use crate::plan::evacuation::evacuation_command;
use crate::plan::{HandOver, PlanKind, RecoveryPlan, TruncationTarget, Verdict};
use crate::terms::command_line::Builder;
use crate::terms::command_line::grammar::{Cleanup, Truncate};
use crate::terms::{CommandLine, TopicPartition};

pub(crate) fn hand_over_value(hand_over: HandOver) -> &'static str {
    match hand_over {
        HandOver::None => "none",
        HandOver::Verify => "verify",
        HandOver::Clean => "clean",
    }
}

pub(crate) fn short_hash(hash: &str) -> &str {
    hash.get(..8).unwrap_or(hash)
}

/// Returns the command that makes plans like `plan`. Only that command accepts the plan's hash to apply it.
pub(crate) fn command_of(plan: &RecoveryPlan) -> CommandLine {
    if let Some(undone) = &plan.undoes {
        return CommandLine::undo().plan(short_hash(undone)).build();
    }
    if let Some(evacuation) = plan.evacuation() {
        return evacuation_command(&evacuation.source.path, evacuation.targets()).build();
    }
    if plan.is_balance() {
        return CommandLine::balance().build();
    }
    // These commands need the partition and its target, which only that partition's verdict has.
    let with_arguments = plan.partitions().find_map(|log| match &log.verdict {
        Verdict::Truncate(cut) => Some(truncate_command(log.topic_partition.as_ref()?, cut.asked).build()),
        Verdict::Salvage(_) if plan.act == PlanKind::Salvage => {
            Some(CommandLine::salvage().partition(log.topic_partition.as_ref()?).build())
        }
        Verdict::Move(relocation) if plan.act == PlanKind::Move => {
            Some(CommandLine::move_replica().partition(&log.dir_name).to(&relocation.to).build())
        }
        _ => None,
    });
    with_arguments.unwrap_or_else(|| match plan.act {
        PlanKind::Mend if plan.accepts_losses() => CommandLine::accept_loss().build(),
        PlanKind::Mend => CommandLine::preflight().fix().build(),
        PlanKind::Metadata(method) => method.subcommand().into(),
        PlanKind::CleanUp
            if let Some((dir, log)) = plan.compactions().first()
                && let Some(dir) = plan.log_dirs.get(*dir) =>
        {
            CommandLine::cleanup().select(RowName::Compact(log.dir_name.clone()).to_string()).on(&dir.path).build()
        }
        PlanKind::CleanUp => {
            CommandLine::cleanup().stale_files().when(plan.beside_broker, Builder::<Cleanup>::while_running).build()
        }
        PlanKind::Recover | PlanKind::Truncate | PlanKind::Move | PlanKind::Salvage => CommandLine::recover().build(),
    })
}

pub(crate) fn truncate_command(partition: &TopicPartition, target: TruncationTarget) -> Builder<Truncate> {
    let line = CommandLine::truncate().partition(partition);
    match target {
        TruncationTarget::Offset(offset) => line.delete_from(offset),
        TruncationTarget::Epoch(epoch) => line.to_epoch(epoch),
        TruncationTarget::HighWatermark => line.to_high_watermark(),
        TruncationTarget::LastStable => line.to_last_stable(),
    }
}
