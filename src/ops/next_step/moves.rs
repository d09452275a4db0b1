//! Says how long moves take, and how full they leave their destination.

use std::collections::BTreeMap;
use std::path::Path;

use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{Remedy, RemedyAction};
use crate::present::pressure::rough_duration;
use crate::route::copy_seconds;

/// Returns both in a few words: `about 4 min, fills to 61%`.
pub(super) fn brief(moves: &[&Remedy], budgets: &[VolumeBudget]) -> String {
    match fullest_destination(moves, budgets) {
        Some((_, percent)) => format!("{}, fills to {percent}%", time(moves)),
        None => time(moves),
    }
}

/// Returns both as the end of an action.
pub(super) fn remark(moves: &[&Remedy], budgets: &[VolumeBudget]) -> String {
    let destination = fullest_destination(moves, budgets);
    let usage = destination.map(|(dir, percent)| format!(", and leaves {} {percent}% full", dir.display()));
    format!(". The copy takes {}{}", time(moves), usage.unwrap_or_default())
}

fn time(moves: &[&Remedy]) -> String {
    match copy_seconds(moves.iter().map(|remedy| remedy.freed).sum()) {
        seconds @ ..10 => rough_duration(seconds),
        seconds => format!("about {}", rough_duration(seconds)),
    }
}

fn fullest_destination<'a>(moves: &[&'a Remedy], budgets: &[VolumeBudget]) -> Option<(&'a Path, u64)> {
    let mut added: BTreeMap<&Path, u64> = BTreeMap::new();
    for remedy in moves {
        match &remedy.action {
            RemedyAction::Move { to, .. } => *added.entry(to).or_default() += remedy.gain(),
            RemedyAction::Balance(all) => all.iter().for_each(|it| *added.entry(&it.to).or_default() += it.bytes),
            _ => {}
        }
    }
    let usage =
        |(dir, bytes): (&'a Path, u64)| Some((dir, budgets.iter().find(|it| it.holds(dir))?.percent_with(bytes)));
    added.into_iter().filter_map(usage).max_by_key(|(_, percent)| *percent)
}
