//! The text of the plan dialog: a title, the risk, the effect in a few lines, and the details.

mod details;
mod effect;
pub(crate) mod live;

use crate::plan::{Class, LogDirPlan, OnLoss, PartitionPlan, PlanKind, RecoveryPlan};
use crate::present::loss::{Loss, decision};

use super::state::{ShownPlan, State, shortens};
use crate::present::command_line::short_hash;
use crate::present::confirm::class_word;
use crate::present::offline::metadata;
use crate::present::text;

pub(crate) use crate::present::offline::review::title;
pub use crate::present::plan_line::{PlanLine, Tone};
pub(crate) use crate::present::plan_line::{first_few, line};
pub use details::plan_lines;
pub(crate) use effect::{rounding, startup_text};

/// The text that a plan dialog shows before its details are unfolded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PlanText {
    pub(crate) title: String,
    pub(crate) risk: &'static str,
    pub(crate) risk_tone: Tone,
    /// At most five labelled lines.
    pub(crate) effect: Vec<PlanLine>,
    /// Unlabelled remarks below the effect.
    pub(crate) notes: Vec<PlanLine>,
    /// The heading of the folded details.
    pub(crate) fold: String,
}

impl PlanText {
    pub(crate) fn of(state: &State, shown: &ShownPlan) -> Self {
        let plan = &shown.plan;
        let (risk, risk_tone) = risk(shown);
        let steps: usize = applied(plan).iter().map(|(_, log)| log.steps.len()).sum();
        let fixes: usize = plan.log_dirs.iter().map(|dir| dir.mends.len()).sum();
        let hash = short_hash(&shown.hash);
        let undone = plan.undoes.as_ref();
        let undone = undone.and_then(|hash| state.view.dialogs.applied_titles.get(hash));
        Self {
            title: undone.map_or_else(|| title(plan), |title| format!("Undo: {title}")),
            risk,
            risk_tone,
            effect: effect::lines(state, shown),
            notes: effect::notes(state, shown),
            fold: match (steps + fixes) as u64 {
                0 => format!("Details of plan {hash}"),
                count => {
                    let operations = text::plural(count, "file operation", "file operations");
                    format!("{operations} in plan {hash}")
                }
            },
        }
    }
}

fn risk(shown: &ShownPlan) -> (&'static str, Tone) {
    let plan = &shown.plan;
    let class = plan.class();
    let is_left = |log: &PartitionPlan| decision(log) == Some(OnLoss::Leave);
    let losses = Loss::all(plan);
    let is_refetch = !losses.is_empty() && losses.iter().all(Loss::is_refetched);
    match class {
        _ if changes_nothing(shown) => ("No changes", Tone::Good),
        Some(class) if let (PlanKind::Metadata(method), None) = (plan.act, &plan.undoes) => {
            let tone = if class == Class::C {
                Tone::Danger
            } else {
                Tone::Good
            };
            (metadata::risk(method).0, tone)
        }
        Some(Class::C) if plan.act == PlanKind::Move => ("Moves the only copy", Tone::Warn),
        Some(_) if plan.act == PlanKind::Move => (class_word(Some(Class::A)), Tone::Good),
        Some(Class::C) if is_refetch => ("Deletes this replica", Tone::Warn),
        Some(Class::C) => (class_word(class), Tone::Danger),
        _ if plan.undoes.is_some() => ("Restores files", Tone::Warn),
        Some(Class::B) if plan.partitions().any(is_left) => ("Damage remains", Tone::Warn),
        Some(Class::B) => (class_word(class), Tone::Warn),
        None | Some(Class::A) => (class_word(class), Tone::Good),
    }
}

/// Checks whether applying the plan would change no file, in a partition or in a log dir.
pub(crate) fn changes_nothing(shown: &ShownPlan) -> bool {
    let changes_dir = |dir: &LogDirPlan| {
        let restores = dir.undo.as_ref().is_some_and(|undo| {
            !undo.checkpoints.is_empty() || undo.marker.is_some() || !undo.late.is_empty()
        });
        restores || !dir.mends.is_empty()
    };
    shown.changes_nothing() && !shown.plan.log_dirs.iter().any(changes_dir)
}

/// Returns the partitions that the plan changes, with their log dirs. Those that get shorter come first.
fn applied(plan: &RecoveryPlan) -> Vec<(&LogDirPlan, &PartitionPlan)> {
    let dirs = plan.log_dirs.iter();
    let mut logs: Vec<_> = dirs
        .flat_map(|dir| dir.partitions.iter().map(move |log| (dir, log)))
        .filter(|(_, log)| log.verdict.is_applied() && !log.steps.is_empty())
        .collect();
    logs.sort_by_cached_key(|(_, log)| !shortens(log));
    logs
}

fn dir_label(state: &State, dir: &LogDirPlan) -> String {
    let logs = &state.world.logs;
    let row = logs.dir_at(&dir.path).and_then(|at| logs.dirs.get(at));
    row.map_or_else(|| dir.path.display().to_string(), |row| row.label.clone())
}
