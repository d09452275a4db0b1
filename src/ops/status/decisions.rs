//! Finds the partitions that still need a decision, according to the stored plans.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::engine::PlanStore;
use crate::format::file_name::PartitionFile;
use crate::ops::Context;
use crate::ops::broker::Inspection;
use crate::plan::loss::{Holders, LossAccount, LossEntry};
use crate::plan::{FileStamp, LossDecision, OnLoss, PartitionPlan, RecoveryPlan, Verdict};
use crate::terms::{Order, TopicPartition};

/// How many stored plans are searched for partitions that the newest plan does not cover.
const MAX_PLANS: usize = 16;

/// The partitions that need a decision, each according to the newest plan that covers it.
#[derive(Debug, Default)]
pub(super) struct OpenDecisions {
    /// The partition's name and its loss. Only partitions whose segments are unchanged since the plan are listed.
    pub(super) open: Vec<(String, LossDecision)>,
    /// The same for decisions that were planned but not applied. Startup still deletes records of these logs.
    pub(super) unapplied: Vec<(String, LossDecision)>,
    /// What startup would delete from the partitions in `open`.
    pub(super) loss: Vec<LossEntry>,
    /// Whether a partition needed a decision, but its segments have changed since.
    changed_since: bool,
}

impl OpenDecisions {
    /// Returns `None` if no stored plan covers these log dirs. `now` has the current names and sizes.
    pub(super) fn of(
        context: &Context,
        inspection: &Inspection,
        now: &RecoveryPlan,
    ) -> Option<Self> {
        let dir = context.settings.state_dir.as_ref()?;
        let mut left: BTreeMap<(PathBuf, String), &PartitionPlan> = BTreeMap::new();
        for dir in &now.log_dirs {
            for log in &dir.partitions {
                left.insert((dir.path.clone(), log.dir_name.clone()), log);
            }
        }
        let mut asks: Option<Self> = None;
        let holders = inspection.holders();
        let store = PlanStore::new(&dir.value);
        for plan in store.recoveries(&inspection.log_dirs).take(MAX_PLANS) {
            let asks = asks.get_or_insert_default();
            for dir in plan.log_dirs {
                for log in dir.partitions {
                    asks.take(&mut left, &dir.path, log, &holders);
                }
            }
            if left.is_empty() {
                break;
            }
        }
        asks
    }

    /// Records what a plan says about a partition, unless a newer plan has covered it.
    fn take(
        &mut self,
        left: &mut BTreeMap<(PathBuf, String), &PartitionPlan>,
        dir: &Path,
        log: PartitionPlan,
        holders: &dyn Fn(&TopicPartition) -> Holders,
    ) {
        // A plan for other partitions says nothing about this one.
        if matches!(log.verdict, Verdict::Skipped { .. }) {
            return;
        }
        let Some(now) = left.remove(&(dir.to_owned(), log.dir_name.clone())) else {
            return;
        };
        match &log.verdict {
            // Leaving a log changes no segment, so equal files do not show whether that was applied.
            Verdict::Ask(ask)
                if ask.accepted && ask.decided != OnLoss::Leave && is_same(&log, now) =>
            {
                self.unapplied.push((log.dir_name, ask.clone()));
            }
            Verdict::Ask(ask) if ask.accepted => {}
            Verdict::Ask(ask) if is_same(&log, now) => {
                self.loss.extend(LossAccount::of_log(&log, holders).entries);
                self.open.push((log.dir_name, ask.clone()));
            }
            Verdict::Ask(_) => self.changed_since = true,
            _ => {}
        }
    }

    /// Counts the open decisions. Returns `None` if that is unknown, because the partitions have changed since the last
    /// plan.
    pub(super) fn count(&self) -> Option<u64> {
        let known = !(self.open.is_empty() && self.changed_since);
        known.then_some(self.open.len() as u64)
    }
}

/// Checks whether the `.log` files are unchanged since the plan `then`.
fn is_same(then: &PartitionPlan, now: &PartitionPlan) -> bool {
    let logs = |plan: &PartitionPlan| {
        let mut logs: Vec<FileStamp> = plan
            .stamps
            .iter()
            .filter(|stamp| PartitionFile::parse(&stamp.name).is_log())
            .cloned()
            .collect();
        logs.order_by(|a, b| a.name.cmp(&b.name));
        logs
    };
    logs(then) == logs(now)
}
