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
    /// Returns the losses that `plan` itself states. A config change has only totals, which are listed as `TOPIC-*`.
    pub(crate) fn of_admin_change(plan: &AdminChange) -> Self {
        let mut account = Self::default();
        match &plan.act {
            AdminAction::DeleteRecords { partition, before, log_start, .. } => {
                let range = Some((*log_start, *before));
                let head = DeletedHead { partition: partition.clone(), range, bytes: plan.loss.bytes };
                return Self::of_deleted_heads(plan, &[head]);
            }
            AdminAction::TopicConfigs { .. } if plan.loses_nothing() => {}
            AdminAction::TopicConfigs { topic, .. } => {
                let records = plan.loss.records.filter(|records| *records > 0);
                // The first and the end offset are unknown.
                let entry = LossEntry::of_all_replicas(&format!("{topic}-*"), (None, None), RecordState::Valid);
                account.entries.push(LossEntry {
                    count: records.map_or(Count::Unknown, Count::AtMost),
                    bytes: plan.loss.bytes.unwrap_or(0),
                    ..with_groups(entry, plan, |_| true)
                });
                account.unchecked.extend(records.is_none().then_some(Unchecked::Config));
            }
            AdminAction::AbortTransaction(abort) => {
                let name = abort.partition.to_string();
                let range = (Some(abort.start_offset), None);
                account.entries.push(LossEntry::of_all_replicas(&name, range, RecordState::Uncommitted));
            }
            AdminAction::MoveReplica { .. }
            | AdminAction::ProducerQuota { .. }
            | AdminAction::Cordon { .. }
            | AdminAction::GroupPositions(_)
            | AdminAction::Balance(_) => {}
        }
        account
    }

    pub(crate) fn of_deleted_heads(plan: &AdminChange, heads: &[DeletedHead]) -> Self {
        let mut account = Self::default();
        let deleted = heads.iter().filter(|head| head.range.is_none_or(|(first, end)| first < end));
        account.merge(deleted.map(|head| {
            let name = head.partition.to_string();
            let entry = LossEntry::of_all_replicas(&name, head.range.unzip(), RecordState::Valid);
            let entry = with_groups(entry, plan, |partition| *partition == head.partition);
            LossEntry { bytes: head.bytes.unwrap_or(0), ..entry }
        }));
        if heads.iter().any(|head| head.range.is_none()) {
            account.unchecked.insert(Unchecked::Config);
        }
        account
    }
}

/// Adds the groups that have not read the deleted records. Those in `groups_unasked` could not be checked.
fn with_groups(entry: LossEntry, plan: &AdminChange, is_affected: impl Fn(&TopicPartition) -> bool) -> LossEntry {
    let groups = plan.groups.iter().filter(|commit| is_affected(&commit.partition));
    let groups = groups.map(|commit| AffectedGroup {
        group: commit.group.clone(),
        committed: commit.committed,
        effect: GroupEffect::Unread,
    });
    LossEntry { groups: groups.collect(), groups_complete: plan.groups_unasked.is_empty(), ..entry }
}
