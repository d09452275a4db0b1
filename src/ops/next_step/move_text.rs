//! Describes how long the moves of partitions between log dirs take, and how full they leave their destination.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::disk::pool_id_of;
use crate::ops::volumes::load::volume_space_facts;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{Remedy, RemedyAction};
use crate::plan::volumes::Heading;
use crate::plan::{RecoveryPlan, Verdict};
use crate::present::volumes::rough_duration;
use crate::route::copy_seconds;

/// Returns the duration and the destination's usage in a few words: `about 4 min, fills to 61%`.
pub(super) fn brief(moves: &[&Remedy], budgets: &[VolumeBudget]) -> String {
    brief_text(moves, fullest_destination(moves, budgets).map(|(_, percent)| percent))
}

/// Works like [`brief`] for moves that follow other steps. `final_usages` holds for each volume after all steps.
pub(super) fn brief_at_end(moves: &[&Remedy], budgets: &[VolumeBudget], final_usages: &[(PathBuf, Heading)]) -> String {
    let final_percent = |dir: &Path| {
        let budget = budgets.iter().find(|budget| budget.has_dir(dir))?;
        final_usages.iter().find(|(other, _)| budget.has_dir(other)).map(|(_, heading)| heading.percent())
    };
    brief_text(moves, bytes_by_destination(moves).into_keys().filter_map(final_percent).max())
}

fn brief_text(moves: &[&Remedy], percent: Option<u64>) -> String {
    move_time_text(moves) + &percent.map_or_default(|percent| format!(", fills to {percent}%"))
}

/// Returns the duration and the destination's usage as text to append to a step's description.
pub(super) fn remark(moves: &[&Remedy], budgets: &[VolumeBudget]) -> String {
    format!(". {}", duration_and_fill_text(&move_time_text(moves), fullest_destination(moves, budgets)))
}

/// Returns the duration and the destination's usage as a sentence, if `plan` copies partitions to another volume.
pub(crate) fn copy_time_sentence(plan: &RecoveryPlan) -> Option<String> {
    if plan.evacuation().is_some() {
        return None;
    }
    // For each destination volume, this has one of its log dirs and the bytes that it gains.
    let mut added = BTreeMap::new();
    for log in plan.partitions() {
        if let Verdict::Move(relocation) = &log.verdict
            && relocation.copied_bytes > 0
        {
            let (_, bytes) = added.entry(pool_id_of(&relocation.to)).or_insert((relocation.to.as_path(), 0));
            *bytes += relocation.copied_bytes;
        }
    }
    let usages = added
        .values()
        .filter_map(|&(dir, bytes)| Some((dir, VolumeBudget::of_space(volume_space_facts(dir)?).percent_with(bytes))));
    let fullest = usages.max_by_key(|(_, percent)| *percent)?;
    Some(duration_and_fill_text(&copy_time_text(added.values().map(|(_, bytes)| bytes).sum()), Some(fullest)) + ".")
}

fn duration_and_fill_text(time: &str, destination: Option<(&Path, u64)>) -> String {
    let usage = destination.map(|(dir, percent)| format!(", and leaves {} {percent}% full", dir.display()));
    format!("The copy takes {time}{}", usage.unwrap_or_default())
}

fn move_time_text(moves: &[&Remedy]) -> String {
    copy_time_text(moves.iter().map(|remedy| remedy.freed).sum())
}

fn copy_time_text(bytes: u64) -> String {
    match copy_seconds(bytes) {
        seconds @ ..10 => rough_duration(seconds),
        seconds => format!("about {}", rough_duration(seconds)),
    }
}

fn bytes_by_destination<'a>(moves: &[&'a Remedy]) -> BTreeMap<&'a Path, u64> {
    let mut added: BTreeMap<&Path, u64> = BTreeMap::new();
    for remedy in moves {
        match &remedy.action {
            RemedyAction::Move { to, .. } => *added.entry(to).or_default() += remedy.gain(),
            RemedyAction::Balance(transfers) => {
                for transfer in transfers {
                    *added.entry(&transfer.to).or_default() += transfer.bytes;
                }
            }
            _ => {}
        }
    }
    added
}

/// Returns the destination that the moves leave the fullest, and its usage in percent.
fn fullest_destination<'a>(moves: &[&'a Remedy], budgets: &[VolumeBudget]) -> Option<(&'a Path, u64)> {
    let usage = |(dir, bytes): (&'a Path, u64)| {
        Some((dir, budgets.iter().find(|budget| budget.has_dir(dir))?.percent_with(bytes)))
    };
    bytes_by_destination(moves).into_iter().filter_map(usage).max_by_key(|(_, percent)| *percent)
}
