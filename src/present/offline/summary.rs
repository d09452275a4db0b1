//! Sums up an offline plan in one sentence, before and after it is applied.

use std::collections::HashSet;

use super::{has_steps, has_work, is_changed, metadata};
use crate::log::FindingCode;
use crate::plan::{PlanKind, RecoveryPlan, Verdict};
use crate::present::command_line::short_hash;
use crate::present::confirm::PlanSummary;
use crate::present::loss::names_text;
use crate::present::text::{self, bytes, plural, with_period};
use crate::terms::CommandLine;

/// Returns what a plan would do, or why it does nothing.
pub(crate) fn headline(plan: &RecoveryPlan, hash: &str) -> String {
    if !has_work(plan) {
        return nothing_to_do(plan);
    }
    let effect = Effect::of(plan);
    format!("Plan {} will {} {}.", short_hash(hash), effect.verb, effect.object)
}

/// Returns what a plan does, as a command.
pub(super) fn intent(plan: &RecoveryPlan) -> String {
    let effect = Effect::of(plan);
    text::sentence(&format!("{} {}", effect.verb, effect.object))
}

/// Returns what a cleanup has freed, without a final period.
pub(crate) fn freed_text(planned: u64, measured: Option<u64>) -> String {
    /// The file system's own bookkeeping explains a difference of this many bytes.
    const TOLERANCE: u64 = 64 << 10;
    match measured {
        None => format!("Freed about {}", bytes(planned)),
        Some(freed) if planned.saturating_sub(freed) <= TOLERANCE + planned / 10 => {
            // Anything beyond the plan was freed by the file system or by another program.
            format!("Freed {}", bytes(freed.min(planned)))
        }
        Some(freed) => format!(
            "Freed only {} of the planned {}. New writes, a snapshot, a link or an open file took the rest",
            bytes(freed),
            bytes(planned)
        ),
    }
}

/// Returns what an apply did that ran to its end. `freed` is what the job measured.
pub(crate) fn result(plan: &RecoveryPlan, freed: Option<u64>) -> String {
    if plan.act == PlanKind::CleanUp && plan.undoes.is_none() {
        return with_period(&freed_text(PlanSummary::of(plan).freed_bytes, freed));
    }
    let effect = Effect::of(plan);
    format!("{} {}.", effect.past, effect.object)
}

/// The main effect of a plan, as the parts of a sentence.
struct Effect {
    verb: &'static str,
    past: &'static str,
    object: String,
}

impl Effect {
    fn of(plan: &RecoveryPlan) -> Self {
        let effect = |verb, past, object| Self { verb, past, object };
        let changed = plan.partitions().filter(|log| is_changed(log));
        let names: Vec<&str> = changed.map(|log| log.dir_name.as_str()).collect();
        let partitions = names_text(&names);
        if let Some(undone) = &plan.undoes {
            let what = if names.is_empty() { "the log dirs" } else { &partitions };
            let object = format!("{what} to the state before plan {}", short_hash(undone));
            return effect("restore", "Restored", object);
        }
        if !has_steps(plan) {
            let object = "only the checkpoints and shutdown markers".to_owned();
            return effect("update", "Updated", object);
        }
        let target = plan.partitions().find_map(|log| match &log.verdict {
            Verdict::Truncate(cut) => Some(format!(" to {}", cut.asked.label())),
            Verdict::Move(relocation) => Some(format!(" to {}", relocation.to.display())),
            _ => None,
        });
        let target = target.unwrap_or_default();
        match plan.act {
            PlanKind::Recover => effect("recover", "Recovered", partitions),
            PlanKind::Salvage => effect("salvage", "Salvaged", partitions),
            PlanKind::Truncate => effect("truncate", "Truncated", partitions + &target),
            PlanKind::Move if let Some(evacuation) = plan.evacuation() => {
                effect("copy", "Copied", super::evacuation::object(evacuation))
            }
            PlanKind::Move if plan.is_balance() => effect("move", "Moved", partitions),
            PlanKind::Move => effect("move", "Moved", partitions + &target),
            PlanKind::CleanUp => effect("free", "Freed", bytes(PlanSummary::of(plan).freed_bytes)),
            PlanKind::Metadata(method) => {
                let (verb, past, object) = metadata::effect(plan, method);
                effect(verb, past, object)
            }
            PlanKind::Mend if plan.accepts_losses() => {
                let object = "the loss that has already happened".to_owned();
                effect("accept", "Accepted", object)
            }
            PlanKind::Mend => {
                let entries: usize = plan.log_dirs.iter().map(|dir| dir.mends.len()).sum();
                let files = plural(entries as u64, "entry of a log dir", "entries of the log dirs");
                let object = match (names.is_empty(), entries) {
                    (true, _) => files,
                    (false, 0) => partitions,
                    (false, _) => format!("{partitions}, and {files}"),
                };
                effect("repair", "Repaired", object)
            }
        }
    }
}

pub(super) fn nothing_to_do(plan: &RecoveryPlan) -> String {
    let of_dirs = plan.log_dirs.iter().flat_map(|dir| &dir.findings);
    let mut findings = of_dirs.chain(plan.partitions().flat_map(|log| &log.findings));
    if let Some(finding) = findings.find(|finding| finding.code == FindingCode::NoEffect) {
        return finding.text.clone();
    }
    let text = match plan.act {
        _ if plan.undoes.is_some() => "Nothing to undo.",
        PlanKind::Recover if PlanSummary::of(plan).left() > 0 => "The plan changes nothing.",
        PlanKind::Recover => "Nothing to recover.",
        PlanKind::Salvage if super::salvage::loses_records(plan) => {
            "Records are missing, and this salvage cannot bring them back."
        }
        PlanKind::Salvage => &format!(
            "Nothing to salvage: no damaged range was found. A torn tail is left to {}.",
            CommandLine::recover()
        ),
        PlanKind::Truncate => "Nothing to truncate.",
        PlanKind::Move if plan.evacuation().is_some() => "Nothing to copy: every partition has its copy.",
        PlanKind::Move => "Nothing to move: the partition is already in that log dir.",
        PlanKind::CleanUp => "Nothing to delete.",
        PlanKind::Mend => "There is nothing that krescue can repair.",
        PlanKind::Metadata(_) => "The metadata log needs no repair.",
    };
    text.to_owned()
}

/// Returns a sentence for each reason why partitions stay unchanged.
pub(crate) fn unresolved(plan: &RecoveryPlan) -> Vec<String> {
    let names = |matches: fn(&Verdict) -> bool| {
        let logs = plan.partitions().filter(|log| matches(&log.verdict));
        // A partition can be in two log dirs.
        let mut seen = HashSet::new();
        let names: Vec<&str> = logs.map(|log| log.dir_name.as_str()).filter(|name| seen.insert(*name)).collect();
        (!names.is_empty()).then(|| names_text(&names))
    };
    let undecided = names(|verdict| matches!(verdict, Verdict::Ask(ask) if !ask.accepted))
        .map(|names| format!("krescue leaves {names} unchanged until you choose a repair."));
    let refused = names(|verdict| matches!(verdict, Verdict::Refused { .. })).map(|names| match plan.act {
        PlanKind::Recover => format!("Kafka cannot load {names}, and this plan does not fix that."),
        _ if plan.evacuation().is_some() => format!("This plan does not copy {names}."),
        _ => format!("krescue cannot change {names} safely."),
    });
    let unreadable = names(|verdict| matches!(verdict, Verdict::Unreadable { .. }))
        .map(|names| format!("krescue could not read {names}."));
    [undecided, refused, unreadable].into_iter().flatten().collect()
}

/// Returns the log end offset of the partition that `plan` truncates, as a sentence.
pub(crate) fn new_log_end(plan: &RecoveryPlan) -> Option<String> {
    let log = plan.partitions().find(|log| matches!(log.verdict, Verdict::Truncate(_)))?;
    let end = text::offset(log.log_end_offset?);
    Some(with_period(&format!("The log end offset of {} is now {end}", log.dir_name)))
}
