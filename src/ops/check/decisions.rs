//! Finds in the stored plans which partitions still need a decision, and which losses were decided.
//!
//! A *decision* is the operator's choice of repair for a partition that Kafka's startup would truncate
//! (`Verdict::Ask`). A quick check makes only a *listing* of file names and sizes, so it takes the damage from earlier
//! plans, which have read the batches. A plan's result holds as long as the partition's `.log` files are unchanged.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use crate::engine::PlanStore;
use crate::format::file_name::PartitionFile;
use crate::host::Host;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::Context;
use crate::plan::loss::{Count, LossAccount, LossCause, LossEntry, ReplicaHolders, has_lost_tail};
use crate::plan::preflight::{METADATA_LOG_DIR, Problem, StartupEffect};
use crate::plan::{FileStamp, LossDecision, OnLoss, PartitionPlan, RecoveryPlan, Verdict};
use crate::terms::{Order, TopicPartition};

/// How many stored plans are searched for partitions that the newest plan does not cover.
const MAX_PLANS: usize = 16;

/// The partitions that need a decision, each according to the newest plan that covers it.
#[derive(Debug, Default)]
pub(crate) struct OpenDecisions {
    /// The partition's name and its loss. Only partitions whose segments are unchanged since the plan are listed.
    open: Vec<(String, LossDecision)>,
    /// The same for decisions that were planned but not applied. Startup still deletes records of these logs.
    unapplied: Vec<(String, LossDecision)>,
    /// What startup would delete from the partitions in `open`.
    pub(crate) loss: Vec<LossEntry>,
    /// The corrupt tails that a plan would trim from unchanged partitions. They need no decision.
    trims: BTreeMap<String, LossEntry>,
    /// Whether a partition needed a decision, but its segments have changed since.
    has_outdated_decision: bool,
}

impl OpenDecisions {
    /// Reads the stored plans, newest first. Returns `None` if none of them covers these log dirs.
    pub(super) fn load(context: &Context, host: &Host, listing: &RecoveryPlan) -> Option<Self> {
        let store = PlanStore::new(context.state_path()?);
        let mut outlines = store.outlines(&host.log_dirs).take(MAX_PLANS).peekable();
        outlines.peek()?;
        // For each log dir, this has the partitions that no newer plan has covered. No plan covers the metadata log.
        let mut uncovered: Vec<HashMap<&str, &PartitionPlan>> = Vec::new();
        for path in &host.log_dirs {
            let logs = listing.log_dirs.iter().filter(|dir| dir.path == *path).flat_map(|dir| &dir.partitions);
            let logs = logs.filter(|log| log.dir_name != METADATA_LOG_DIR);
            uncovered.push(logs.map(|log| (&*log.dir_name, log)).collect());
        }
        let mut decisions = Self::default();
        let holders = host.holders_lookup();
        for outline in outlines {
            for (dir, uncovered) in outline.into_iter().zip(&mut uncovered) {
                // An outline has only the names of the partitions that lose nothing (`routine`), and the others' plans.
                for name in &dir.routine {
                    uncovered.remove(name.as_str());
                }
                for log in dir.others {
                    if let Some(current) = uncovered.remove(log.dir_name.as_str()) {
                        decisions.add(log, current, &holders);
                    }
                }
            }
            if uncovered.iter().all(HashMap::is_empty) {
                break;
            }
        }
        Some(decisions)
    }

    /// Records what a stored plan says about a partition. `current` is the same partition in the listing.
    fn add(
        &mut self,
        log: PartitionPlan,
        current: &PartitionPlan,
        holders: &dyn Fn(&TopicPartition) -> ReplicaHolders,
    ) {
        match &log.verdict {
            // An `accepted` loss was decided by the operator. Unchanged files show that the decision was not applied,
            // except for `Leave`, which changes no segment anyway.
            Verdict::Ask(ask) if ask.accepted && ask.decided != OnLoss::Leave && has_same_segments(&log, current) => {
                self.unapplied.push((log.dir_name, ask.clone()));
            }
            Verdict::Ask(ask) if ask.accepted => {}
            Verdict::Ask(ask) if has_same_segments(&log, current) => {
                self.loss.extend(LossAccount::of_log(&log, holders).entries);
                self.open.push((log.dir_name, ask.clone()));
            }
            Verdict::Ask(_) => self.has_outdated_decision = true,
            Verdict::Recover => {
                let mut entries = LossAccount::of_log(&log, holders).entries.into_iter();
                if let Some(trim) = entries.find(|entry| entry.cause == LossCause::Plan)
                    && has_same_segments(&log, current)
                {
                    self.trims.insert(log.dir_name, trim);
                }
            }
            _ => {}
        }
    }

    /// Adds the record counts of the stored plans to `loss`, the list of losses that a quick check has found.
    pub(super) fn add_counts_to(&self, loss: &mut LossAccount) {
        let mut listed = std::mem::replace(&mut loss.entries, self.loss.clone());
        // A listing knows where a truncation starts, but not how much it deletes. Drop such an entry if a plan has
        // counted the same truncation, or the merge would keep both.
        let counted: BTreeSet<_> =
            self.loss.iter().map(|entry| (&entry.partition, entry.cause, entry.first_offset)).collect();
        listed.retain(|entry| {
            entry.count != Count::Unknown || !counted.contains(&(&entry.partition, entry.cause, entry.first_offset))
        });
        for cut in &mut listed {
            if let Some(trim) = self.trims.get(&cut.partition)
                && (cut.cause, cut.count) == (LossCause::StartupRecovery, Count::Unknown)
                && cut.first_offset == trim.first_offset
            {
                cut.count = trim.count;
                cut.bytes = trim.bytes;
            }
        }
        loss.merge(listed);
    }

    /// Returns a problem for each partition from which startup still deletes records.
    pub(super) fn problems(&self) -> Vec<Problem> {
        let text = "An earlier plan found that startup deletes records of this partition. Its segments have not changed since.";
        let problems = self.open.iter().chain(&self.unapplied).map(|(name, ask)| {
            // Once the operator has decided, `lost_records` counts what that choice loses, not what startup deletes.
            let finding = Finding::new(FindingCode::SegmentDropped, Severity::Loss, text)
                .loses(0, if ask.accepted { None } else { ask.lost_records });
            Problem { finding, ..Problem::new(FindingCode::SegmentDropped, StartupEffect::Nothing, "").partition(name) }
        });
        problems.collect()
    }

    /// Counts the open decisions. Returns `None` if that is unknown, because the partitions have changed since the last
    /// plan.
    pub(crate) fn count(&self) -> Option<u64> {
        if self.open.is_empty() && self.has_outdated_decision { None } else { Some(self.open.len() as u64) }
    }
}

/// Returns the partitions without another replica that an applied plan has truncated on the operator's decision, and
/// marks those losses as accepted in `loss`. Returns `None` if the `scan` shows no log that has lost its end.
pub(super) fn confirmed_cuts(host: &Host, scan: &RecoveryPlan, loss: &mut LossAccount) -> Option<BTreeSet<String>> {
    let mut findings = scan.partitions().flat_map(|log| &log.findings);
    if !findings.any(|finding| has_lost_tail(finding) && finding.severity == Severity::Loss) {
        return None;
    }
    let store = PlanStore::new(host.context().state_path()?);
    // A partition must still have the offsets that the plan left. If the broker has run since, or the plan was undone,
    // one of them differs.
    let ends_of = |log: &PartitionPlan| (log.dir_name.clone(), log.log_end_offset, log.high_watermark);
    let mut decided = BTreeSet::new();
    let jobs = host.jobs(host.context()).filter(|job| job.spec.undoes.is_none());
    for applied in jobs.take(MAX_PLANS).filter_map(|job| store.read(&job.spec.plan).ok()) {
        let planned = applied.partitions();
        decided.extend(planned.filter(|log| matches!(&log.verdict, Verdict::Ask(ask) if ask.accepted)).map(ends_of));
    }
    let holders = host.holders_lookup();
    let cuts = scan.partitions().filter(|log| {
        matches!(log.verdict, Verdict::Nothing | Verdict::Recover)
            && decided.contains(&ends_of(log))
            && log.topic_partition.as_ref().is_some_and(|partition| holders(partition).is_sole_replica())
    });
    let cuts: BTreeMap<_, _> = cuts.map(|log| (&log.dir_name, log.log_end_offset)).collect();
    for entry in &mut loss.entries {
        entry.accepted |= cuts.get(&entry.partition) == Some(&entry.first_offset);
    }
    Some(cuts.into_keys().cloned().collect())
}

fn has_same_segments(stored: &PartitionPlan, current: &PartitionPlan) -> bool {
    let logs = |plan: &PartitionPlan| {
        let mut logs: Vec<FileStamp> =
            plan.stamps.iter().filter(|stamp| PartitionFile::parse(&stamp.name).is_log()).cloned().collect();
        logs.order_by(|a, b| a.name.cmp(&b.name));
        logs
    };
    logs(stored) == logs(current)
}
