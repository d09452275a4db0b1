//! The parts of printed shell commands: option values, hashes and quoting.

use std::path::Path;

use crate::plan::{HandOver, PlanKind, RecoveryPlan, TruncationTarget, Verdict};
use crate::terms::shell;

/// Returns the option of `truncate` for `target`.
pub fn truncation_option(target: TruncationTarget) -> String {
    match target {
        TruncationTarget::Offset(offset) => format!("--delete-from {offset}"),
        TruncationTarget::Epoch(epoch) => format!("--to-epoch {epoch}"),
        TruncationTarget::HighWatermark => "--to-high-watermark".to_owned(),
        TruncationTarget::LastStable => "--to-last-stable".to_owned(),
    }
}

/// Returns the value of `--hand-over`.
pub fn hand_over_word(hand_over: HandOver) -> &'static str {
    match hand_over {
        HandOver::None => "none",
        HandOver::Verify => "verify",
        HandOver::Clean => "clean",
    }
}

/// Returns the first eight digits of a hash.
pub fn short_hash(hash: &str) -> &str {
    hash.get(..8).unwrap_or(hash)
}

/// Quotes a word for a shell if necessary.
pub fn quote(word: &str) -> String {
    shell::quote(word)
}

/// Returns the subcommand and the arguments that accept the hash of `plan`.
pub(crate) fn subcommand_of(plan: &RecoveryPlan) -> String {
    if let Some(undone) = &plan.undoes {
        return format!("undo {}", short_hash(undone));
    }
    if let Some(it) = plan.evacuation() {
        return shell::join(crate::plan::evacuation::command_words(&it.source.path, it.targets()));
    }
    if plan.is_balance() {
        return "balance".to_owned();
    }
    let with_arguments = plan.partitions().find_map(|log| match &log.verdict {
        Verdict::Truncate(cut) => {
            let partition = log.topic_partition.as_ref()?;
            Some(format!(
                "truncate {partition} {}",
                truncation_option(cut.asked),
                partition = shell::quote_display(&partition)
            ))
        }
        Verdict::Salvage(_) if plan.act == PlanKind::Salvage => {
            let partition = log.topic_partition.as_ref()?.to_string();
            Some(format!("salvage {}", shell::quote(partition)))
        }
        Verdict::Move(relocation) if plan.act == PlanKind::Move => Some(move_words(&log.dir_name, &relocation.to)),
        _ => None,
    });
    let fixed = match plan.act {
        PlanKind::Mend if plan.accepts_losses() => "accept-loss",
        PlanKind::Mend => "preflight --fix",
        PlanKind::Metadata(method) => method.command(),
        PlanKind::CleanUp if plan.beside_broker => "cleanup --stale-files --while-running",
        PlanKind::CleanUp => "cleanup --stale-files",
        PlanKind::Recover | PlanKind::Truncate | PlanKind::Move | PlanKind::Salvage => "recover",
    };
    with_arguments.unwrap_or_else(|| fixed.to_owned())
}

/// Returns the subcommand that moves a partition.
pub(crate) fn move_words(partition: &str, to: &Path) -> String {
    format!("move {partition} --to {}", shell::quote(to.as_os_str()), partition = shell::quote_display(&partition))
}
