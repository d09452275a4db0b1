//! Derives the loss account (the list of records that will be lost) of a change to the running cluster, such as a lower
//! retention, a deletion of records or the abort of a transaction.

use super::{AffectedGroup, Count, GroupEffect, LossAccount, LossEntry, RecordState, Unchecked};
use crate::plan::{AdminAction, AdminChange};
use crate::terms::{Offset, TopicPartition};

/// The records that a change deletes from the start of one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DeletedHead {
    pub(crate) partition: TopicPartition,
    /// The current and the new log start offset; `None` if they are unknown.
    pub(crate) range: Option<(Offset, Offset)>,
    /// The most that each replica frees, if that is known.
    pub(crate) bytes: Option<u64>,
}

impl LossAccount {
    /// Returns what `plan` alone shows. A change of a config holds only its totals, which get the partition `TOPIC-*`.
    pub(crate) fn of_admin_change(plan: &AdminChange) -> Self {
        let mut account = Self::default();
        match &plan.act {
            AdminAction::DeleteRecords { partition, before, log_start, .. } => {
                let range = Some((*log_start, *before));
                let head = DeletedHead { partition: partition.clone(), range, bytes: plan.loss.bytes };
                return Self::of_heads(plan, &[head]);
            }
            AdminAction::TopicConfigs { .. } if plan.loses_nothing() => {}
            AdminAction::TopicConfigs { topic, .. } => {
                let records = plan.loss.records.filter(|records| *records > 0);
                let entry = LossEntry::everywhere(&format!("{topic}-*"), (None, None), RecordState::Valid);
                account.entries.push(LossEntry {
                    count: records.map_or(Count::Unknown, Count::AtMost),
                    bytes: plan.loss.bytes.unwrap_or(0),
                    ..with_groups(entry, plan, |_| true)
                });
                account.unchecked.extend(records.is_none().then_some(Unchecked::Config));
            }
            AdminAction::AbortTransaction(abort) => {
                let range = (Some(abort.start_offset), None);
                account.entries.push(LossEntry::everywhere(
                    &abort.partition.to_string(),
                    range,
                    RecordState::Uncommitted,
                ));
            }
            AdminAction::MoveReplica { .. }
            | AdminAction::ProducerQuota { .. }
            | AdminAction::Cordon { .. }
            | AdminAction::GroupPositions(_)
            | AdminAction::Balance(_) => {}
        }
        account
    }

    /// Returns the account of a plan that deletes `heads`.
    pub(crate) fn of_heads(plan: &AdminChange, heads: &[DeletedHead]) -> Self {
        let mut account = Self::default();
        let deleted = heads.iter().filter(|head| head.range.is_none_or(|(first, end)| first < end));
        account.merge(deleted.map(|head| {
            let name = head.partition.to_string();
            let entry = LossEntry::everywhere(&name, head.range.unzip(), RecordState::Valid);
            LossEntry { bytes: head.bytes.unwrap_or(0), ..with_groups(entry, plan, |of| *of == head.partition) }
        }));
        if heads.iter().any(|head| head.range.is_none()) {
            account.unchecked.insert(Unchecked::Config);
        }
        account
    }
}

fn with_groups(entry: LossEntry, plan: &AdminChange, covers: impl Fn(&TopicPartition) -> bool) -> LossEntry {
    let groups = plan.groups.iter().filter(|commit| covers(&commit.partition));
    let groups = groups.map(|commit| AffectedGroup {
        group: commit.group.clone(),
        committed: commit.committed,
        effect: GroupEffect::Unread,
    });
    LossEntry { groups: groups.collect(), groups_complete: plan.groups_unasked.is_empty(), ..entry }
}
