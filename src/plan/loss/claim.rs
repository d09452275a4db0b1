//! Decides whether a plan may be called "No data loss". Every front end takes those words from [`LossEvidence::claim`].
//!
//! The evidence is the plan's loss account (its list of lost records and of checks that could not be made) and its risk
//! class: A loses no data, B deletes what Kafka would delete too, and C deletes valid records.

use std::collections::BTreeSet;

use super::of_plan::has_unread_batches;
use super::{LossAccount, LossEntry, Unchecked};
use crate::plan::cleanup::{Remedy, RemedyAction};
use crate::plan::{AdminPlan, Class, PartitionPlan, PlanKind, RecoveryPlan, Verdict};

/// What may be said about the data that a plan loses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum LossClaim {
    /// All evidence is there, and none shows a loss.
    NoLoss,
    /// The plan deletes no data, but this evidence is missing.
    NotChecked(BTreeSet<Unchecked>),
    /// The plan deletes no data, but records are lost for another cause.
    OtherLoss,
    /// The plan deletes a backup, which may hold the only copy of some records.
    DeletesBackup,
    /// The plan deletes a file that may be another program's data.
    DeletesUnrecognized,
    /// The plan has the risk of this class, which is B or C.
    Risk(Class),
}

/// All that "No data loss" depends on.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct LossEvidence {
    /// The risk of what the plan does to Kafka's records, now or by a lower limit.
    class: Class,
    deletes_unrecognized: bool,
    deletes_backup: bool,
    /// Whether the loss account has lost records, of any cause.
    has_lost_records: bool,
    /// The checks that this kind of plan needs, and that could not be made.
    missing: BTreeSet<Unchecked>,
}

impl LossEvidence {
    /// Returns the most serious statement that applies. `NoLoss` needs every check to have been made.
    pub(crate) fn claim(self) -> LossClaim {
        if self.class == Class::C {
            return LossClaim::Risk(Class::C);
        }
        if self.deletes_unrecognized {
            return LossClaim::DeletesUnrecognized;
        }
        if self.class == Class::B {
            return LossClaim::Risk(Class::B);
        }
        if self.deletes_backup {
            return LossClaim::DeletesBackup;
        }
        if self.has_lost_records {
            return LossClaim::OtherLoss;
        }
        if !self.missing.is_empty() {
            return LossClaim::NotChecked(self.missing);
        }
        LossClaim::NoLoss
    }

    pub(crate) fn of_offline(plan: &RecoveryPlan, account: &LossAccount) -> Self {
        let class = match (plan.act, plan.class()) {
            (PlanKind::CleanUp, _) => plan.partitions().filter_map(class_of_cleanup).max(),
            // Such a repair is confirmed like class B, but it keeps all records and all metadata.
            (PlanKind::Metadata(_), Some(Class::B)) => None,
            (_, class) => class,
        };
        Self {
            class: class.unwrap_or(Class::A),
            deletes_unrecognized: plan.partitions().any(PartitionPlan::deletes_unrecognized),
            // `purged_plan` is the earlier plan whose backup this one deletes.
            deletes_backup: plan.partitions().any(|log| log.purged_plan().is_some()),
            has_lost_records: account.entries.iter().any(LossEntry::is_data_loss),
            missing: missing_checks(plan, account),
        }
    }

    pub(crate) fn of_admin(plan: &AdminPlan) -> Self {
        let evidence = Self::of_account(&plan.loss);
        Self { class: evidence.class.max(plan.class()), ..evidence }
    }

    /// Returns the evidence for "No record is lost". Unlike "No data loss", that needs every check, and also counts
    /// records that are expired or that another replica has.
    pub(crate) fn of_account(account: &LossAccount) -> Self {
        Self {
            class: if account.lower_limits.is_empty() { Class::A } else { Class::B },
            deletes_unrecognized: false,
            deletes_backup: false,
            has_lost_records: !account.entries.is_empty(),
            missing: account.unchecked.clone(),
        }
    }

    /// Returns the evidence for "No data loss" about Kafka's next startup.
    pub(crate) fn of_start(account: &LossAccount) -> Self {
        let mut missing = account.unchecked.clone();
        // These checks do not matter: startup reads no flushed batch, and retention deletes only expired records.
        missing.remove(&Unchecked::FlushedBatches);
        missing.remove(&Unchecked::Retention);
        let has_lost_records = account.entries.iter().any(LossEntry::is_data_loss);
        Self { has_lost_records, missing, ..Self::of_account(account) }
    }

    /// Returns the evidence for the selected rows of a cleanup. `class` is that of the rows with Kafka's own files.
    pub(crate) fn of_selection<'a>(class: Class, mut remedies: impl Iterator<Item = &'a Remedy> + Clone) -> Self {
        Self {
            class: if remedies.clone().any(Remedy::is_compaction) { class.max(Class::B) } else { class },
            deletes_unrecognized: remedies.clone().any(Remedy::is_unrecognized),
            deletes_backup: remedies.any(|remedy| matches!(remedy.action, RemedyAction::Backup { .. })),
            has_lost_records: false,
            missing: BTreeSet::new(),
        }
    }
}

impl LossClaim {
    /// Returns what may be said about several plans together.
    pub(crate) fn worst<'a>(claims: impl Iterator<Item = &'a Self>) -> Self {
        let rank = |claim: &&Self| match claim {
            Self::NoLoss => 0,
            Self::NotChecked(_) => 1,
            Self::OtherLoss => 2,
            Self::DeletesBackup => 3,
            Self::Risk(Class::A | Class::B) => 4,
            Self::DeletesUnrecognized => 5,
            Self::Risk(Class::C) => 6,
        };
        claims.max_by_key(rank).cloned().unwrap_or(Self::NoLoss)
    }

    /// Returns the class whose color it is shown in.
    pub(crate) fn class(&self) -> Class {
        match self {
            Self::NoLoss | Self::NotChecked(_) | Self::OtherLoss => Class::A,
            Self::DeletesBackup => Class::B,
            Self::DeletesUnrecognized => Class::C,
            Self::Risk(class) => *class,
        }
    }
}

/// Returns the risk of a cleanup to the records of one partition. Backups and unrecognized files count separately.
fn class_of_cleanup(log: &PartitionPlan) -> Option<Class> {
    match &log.verdict {
        Verdict::Delete(deletion) => Some(deletion.cost.class()),
        Verdict::Move(relocation) => Some(relocation.class()),
        _ => None,
    }
}

/// Returns the checks that an offline plan needs in order to claim "No data loss", and that could not be made.
///
/// A recovery takes the place of Kafka's own, so it answers for the startup. Any other plan answers only for its own
/// steps, and its planner counts a file that it cannot prove harmless as a loss or leaves it alone.
fn missing_checks(plan: &RecoveryPlan, account: &LossAccount) -> BTreeSet<Unchecked> {
    if plan.act != PlanKind::Recover {
        return BTreeSet::new();
    }
    let mut missing = LossEvidence::of_start(account).missing;
    let is_skipped = |log: &PartitionPlan| matches!(log.verdict, Verdict::Skipped { .. });
    let unread: Vec<_> = plan.partitions().filter(|log| has_unread_batches(log)).collect();
    if unread.is_empty() || !unread.into_iter().all(is_skipped) {
        return missing;
    }
    // Only partitions that the operator left out are unread, and the claim is not about those. So the batches count as
    // checked. The log ends do not, if a selected partition has no high watermark after a crash.
    missing.remove(&Unchecked::Batches);
    let crashed = plan.log_dirs.iter().filter(|dir| !dir.was_closed_by_kafka(plan.kafka_version));
    let mut selected =
        crashed.flat_map(|dir| &dir.partitions).filter(|log| !is_skipped(log) && log.is_served_replica());
    if selected.any(|log| log.high_watermark.is_none()) {
        missing.insert(Unchecked::LogEnds);
    }
    missing
}
