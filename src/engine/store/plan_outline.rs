//! The outline of a stored recovery: which partitions it covers, and the plans of those with a loss or a decision.
//!
//! Each `status` looks for open decisions, and need not parse thousands of routine partitions for that. The file is a cache.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::live_store;
use super::plan_store::{PlanStore, StoredPlan};
use crate::log::Finding;
use crate::plan::{PartitionPlan, RecoveryPlan, Verdict};

const OUTLINE: &str = "outline";
/// A plan with fewer routine partitions is read as quickly as its outline.
const MIN_ROUTINE: usize = 500;

/// The partitions that a plan covers in one log dir.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct DirOutline {
    /// The dir names of those that lose nothing.
    pub(crate) routine: Vec<String>,
    pub(crate) others: Vec<PartitionPlan>,
}

fn outline_of(plan: &RecoveryPlan) -> Vec<DirOutline> {
    let outlines = plan.log_dirs.iter().map(|dir| {
        let mut outline = DirOutline { routine: Vec::new(), others: Vec::new() };
        for log in &dir.partitions {
            match log.verdict {
                Verdict::Skipped { .. } => {}
                Verdict::Nothing | Verdict::Recover if log.findings.iter().all(Finding::is_quiet) => {
                    outline.routine.push(log.dir_name.clone());
                }
                _ => outline.others.push(log.clone()),
            }
        }
        outline
    });
    outlines.collect()
}

impl PlanStore {
    /// Stores the outline of a large recovery, if there is space for it.
    pub(crate) fn save_outline(&self, stored: &StoredPlan) {
        let outline = if stored.plan.is_recovery() { outline_of(&stored.plan) } else { Vec::new() };
        let (routine, others) =
            outline.iter().fold((0, 0), |sum, dir| (sum.0 + dir.routine.len(), sum.1 + dir.others.len()));
        if routine >= MIN_ROUTINE.max(others) {
            let _ = live_store::write(&self.plans.join(&stored.hash), OUTLINE, &outline);
        }
    }

    /// Returns the outlines of [`Self::recoveries`], each in the order of `log_dirs`.
    pub(crate) fn outlines<'a>(&'a self, log_dirs: &'a [PathBuf]) -> impl Iterator<Item = Vec<DirOutline>> + 'a {
        self.recovery_hashes(log_dirs).filter_map(|hash| {
            let bytes = std::fs::read(self.plans.join(&hash).join(format!("{OUTLINE}.json"))).unwrap_or_default();
            serde_json::from_slice(&bytes).ok().or_else(|| Some(outline_of(&self.read(&hash).ok()?)))
        })
    }
}
