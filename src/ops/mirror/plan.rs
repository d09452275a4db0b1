//! Plans to commit the groups' resume offsets on the target cluster of a MirrorMaker 2 failover, or to restore the
//! previous ones. `super::failover` computes the offsets, and `ops::admin` applies the plan.
//!
//! A *flow* is the replication from one source cluster to one target. An offset *can be set* if it is known and its
//! group has no members on the target.

use super::connection::{NamedCluster, connect};
use super::failover::Failover;
use super::left_out::NotOnTarget;
use super::sources::{read_mm2_file, read_sources};
use crate::engine::AdminStore;
use crate::mirror::{FailoverPosition, Flow, GroupFacts, MirrorClusterFacts};
use crate::ops::admin::plan::{nothing_to_restore, unreadable_changes};
use crate::ops::cluster::LiveClient;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::{AdminAction, AdminChange, GroupPosition, GroupPositions, SavedCommit};
use crate::present::mirror::{FailoverAction, FailoverRequest};
use crate::terms::{TopicPartition, shell};

pub(crate) const NOTHING_TO_SET: &str =
    "nothing to change: every offset that can be set is already committed on the target";

/// Reads the clusters again and plans `request`. It refuses if there is nothing to change.
pub(crate) fn make_failover_plan(context: &Context, request: &FailoverRequest) -> Result<AdminChange, OpError> {
    let sources = &context.mirror;
    let inspection = read_sources(context, sources)?;
    let groups = if let FailoverAction::Set(groups) = &request.action { groups.as_slice() } else { &[] };
    let failover = Failover::inspect(context, sources, &inspection, &request.flow, groups)?;
    let (plan, left_out) = match request.action {
        FailoverAction::Set(_) => (failover.plan_set()?, failover.left_out()),
        FailoverAction::Restore => (failover.plan_restore()?, vec![]),
    };
    plan.ok_or_else(|| {
        let mut reasons = vec![NOTHING_TO_SET.to_owned()];
        reasons.extend(left_out);
        OpError::refused(reasons.join("; "))
    })
}

/// Returns a client for the cluster that `positions` are set on. It need not be this host's cluster.
pub(crate) fn failover_client(context: &Context, positions: &GroupPositions) -> Result<LiveClient, OpError> {
    let (alias, address) = positions.target.split_once('=').ok_or_else(|| {
        OpError::failed("the stored plan has no address for the target cluster")
            .code(ErrorCode::StateDamaged)
            .hint("Make the plan again.")
    })?;
    let file = context.mirror.mm2_config.as_deref().map(read_mm2_file);
    let settings = file.transpose()?.map(|file| file.settings);
    connect(context, NamedCluster { alias, address, cluster_id: None }, settings.as_ref())
}

/// Checks whether a stored plan belongs to this flow and has the requested direction and groups.
///
/// Without a `request`, a plan in either direction matches.
pub(crate) fn plan_matches(
    plan: &AdminChange,
    flow: &Flow,
    request: Option<&FailoverAction>,
    groups: &[String],
) -> bool {
    let AdminAction::GroupPositions(act) = &plan.act else {
        return false;
    };
    let is_requested = if plan.restores.is_some() {
        !matches!(request, Some(FailoverAction::Set(_)))
    } else {
        let mut changed = act.changes.iter().map(|change| &change.group);
        !matches!(request, Some(FailoverAction::Restore))
            && (groups.is_empty() || changed.all(|group| groups.contains(group)))
    };
    act.flow == flow.name.to_string() && is_requested
}

impl Failover<'_> {
    pub(crate) fn connect(&self) -> Result<BlockingClient, OpError> {
        let target = NamedCluster { alias: &self.flow.name.target, address: self.running_target()?, cluster_id: None };
        BlockingClient::with_runtime(connect(self.context, target, self.inspection.settings.as_ref())?)
    }

    /// Plans to commit the resume offsets. Returns `None` if they are already committed.
    pub(crate) fn plan_set(&self) -> Result<Option<AdminChange>, OpError> {
        let address = self.running_target()?;
        let changes = offset_changes(self.target_facts(), &self.positions);
        Ok(self.plan_of(address, changes, None, self.left_out()))
    }

    /// Plans to restore the offsets that the last applied plan replaced. Returns `None` if it replaced none.
    pub(crate) fn plan_restore(&self) -> Result<Option<AdminChange>, OpError> {
        let address = self.running_target()?;
        let facts = self.target_facts();
        let cluster_id = facts.and_then(|facts| facts.cluster_id.as_ref());
        let (act, hash) = inverse_of_last_plan(self.context, self.flow, cluster_id)?;
        let changes = accept_unchanged(facts, act.changes);
        Ok(self.plan_of(address, changes, Some(hash), unreadable_changes(self.context)))
    }

    fn left_out(&self) -> Vec<String> {
        NotOnTarget::from_positions(&self.positions).messages(self.flow)
    }

    /// Returns `None` if there are no `changes`. `restores` is the hash of the plan that they undo, if any.
    fn plan_of(
        &self,
        address: &str,
        changes: Vec<GroupPosition>,
        restores: Option<String>,
        notes: Vec<String>,
    ) -> Option<AdminChange> {
        if changes.is_empty() {
            return None;
        }
        let cluster_id = self.target_facts().and_then(|target| target.cluster_id.clone());
        let target = format!("{}={address}", self.flow.name.target);
        let act = AdminAction::GroupPositions(GroupPositions { flow: self.flow.name.to_string(), target, changes });
        Some(AdminChange { restores, notes, ..AdminChange::lossless(cluster_id, act) })
    }

    /// Returns the address of the target, which must have responded.
    fn running_target(&self) -> Result<&str, OpError> {
        let alias = &self.flow.name.target;
        let option = format!("--cluster {}=HOST:PORT", shell::quote(alias));
        if let Some(cause) = self.inspection.facts.unreached.get(alias) {
            let text = format!("the cluster {alias} does not answer, so its offsets cannot be changed: {cause}");
            let hint = format!("Check the address in {option} and that the cluster is running.");
            return Err(OpError::failed(text).code(ErrorCode::ClusterUnreachable).hint(hint));
        }
        self.target_address().ok_or_else(|| {
            OpError::usage(format!("cannot change offsets on {alias} without the address of a running broker"))
                .code(ErrorCode::MirrorInput)
                .hint(format!("Add {option}."))
        })
    }
}

/// Returns the offsets that can be set and that differ from the groups' commits on the target.
fn offset_changes(target: Option<&MirrorClusterFacts>, positions: &[FailoverPosition]) -> Vec<GroupPosition> {
    let groups = target.and_then(MirrorClusterFacts::groups).unwrap_or_default();
    let mut changes = vec![];
    for row in positions.iter().filter(|row| row.can_be_set()) {
        let partition = TopicPartition::new(row.remote_topic.clone(), row.partition);
        let before = saved_commit(groups.get(row.group.as_str()).copied(), &partition);
        if let Some(offset) = row.resume_offset
            && before.as_ref().is_none_or(|before| before.offset != offset)
        {
            let to = SavedCommit { offset, leader_epoch: None, metadata: String::new() };
            changes.push(GroupPosition { group: row.group.clone(), partition, to, before });
        }
    }
    changes.sort();
    changes
}

fn saved_commit(group: Option<&GroupFacts>, partition: &TopicPartition) -> Option<SavedCommit> {
    let commit = group?.commits.get(&partition.topic)?.get(&partition.partition)?;
    Some(SavedCommit { offset: commit.offset, leader_epoch: commit.leader_epoch, metadata: commit.metadata.clone() })
}

/// Adjusts a `restore` for groups that an interrupted apply did not reach. They are still at their old offset,
/// which must not count as a change by someone else.
fn accept_unchanged(target: Option<&MirrorClusterFacts>, mut restore: Vec<GroupPosition>) -> Vec<GroupPosition> {
    let groups = target.and_then(MirrorClusterFacts::groups).unwrap_or_default();
    for change in &mut restore {
        let now = saved_commit(groups.get(change.group.as_str()).copied(), &change.partition);
        if now.as_ref().is_some_and(|now| now.offset == change.to.offset) {
            change.before = now;
        }
    }
    restore
}

/// Returns the inverse of the last applied plan of this flow, and that plan's hash.
fn inverse_of_last_plan(
    context: &Context,
    flow: &Flow,
    cluster_id: Option<&String>,
) -> Result<(GroupPositions, String), OpError> {
    let active = AdminStore::new(&context.state_dir()?.value).active_changes();
    let flow = flow.name.to_string();
    let of_flow = |act: &AdminAction| matches!(act, AdminAction::GroupPositions(positions) if positions.flow == flow);
    let last = active.iter().rfind(|saved| saved.plan.cluster_id.as_ref() == cluster_id && of_flow(&saved.plan.act));
    let found = last.and_then(|last| match last.plan.inverse()? {
        AdminAction::GroupPositions(act) => Some((act, last.hash.clone())),
        _ => None,
    });
    found.ok_or_else(|| nothing_to_restore(context, format!("no previous offsets are saved for the flow {flow}")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mirror::CommitFact;
    use crate::terms::Offset;

    /// Returns the offset that a restore from 50 to 10 expects, for a group that is at `offset`.
    fn expected(offset: i64) -> Option<i64> {
        let saved = |offset| SavedCommit { offset: Offset(offset), leader_epoch: None, metadata: String::new() };
        let commit = CommitFact {
            offset: Offset(offset),
            leader_epoch: None,
            metadata: String::new(),
            timestamp: None,
            record_offset: Offset::ZERO,
        };
        let group = GroupFacts { commits: [("t".to_owned(), [(0, commit)].into())].into(), ..GroupFacts::default() };
        let target =
            MirrorClusterFacts { live_groups: Some([("g".to_owned(), group)].into()), ..MirrorClusterFacts::default() };
        let restore = GroupPosition {
            group: "g".to_owned(),
            partition: TopicPartition::new("t", 0),
            to: saved(10),
            before: Some(saved(50)),
        };
        Some(accept_unchanged(Some(&target), vec![restore]).pop()?.before?.offset.0)
    }

    #[test]
    fn a_group_that_the_apply_did_not_reach_does_not_block_the_restore() {
        assert_eq!(expected(10), Some(10));
        assert_eq!(expected(50), Some(50));
        assert_eq!(expected(70), Some(50), "a later commit must be noticed");
    }
}
