//! Chooses the command to suggest next for a partition without a leader, a stuck reassignment, or a truncated log.
//!
//! A *cut* is the offset at which a log was truncated. It can leave a transaction hanging, and a group's commit beyond
//! the log's end. A change is suggested only if its trial plan passes all checks (`ClusterAdmin::propose`).

use std::collections::BTreeSet;
use std::time::Duration;

use super::elect::{changed_orders, running_replicas};
use super::groups::{SavedCuts, report_from_cluster};
use crate::client::ClusterMetadata;
use crate::format::file_name::DirName;
use crate::ops::Context;
use crate::ops::admin::abort::advice_to_export_first;
use crate::ops::admin::cluster_admin::{ClusterAdmin, subcommand_step, trial_plan};
use crate::ops::cluster::transactions::{STATE_TOPIC, transactions_of};
use crate::ops::offline::planning_options;
use crate::plan::AdminRequest;
use crate::plan::loss::{GroupEffect, LossAccount, LossEntry, Unchecked};
use crate::present::groups::GroupReport;
use crate::present::leaders::ClientReport;
use crate::present::replicas::ReplicaReport;
use crate::present::transactions::TransactionState;
use crate::route::next_step::{NextStep, StepKind};
use crate::terms::CommandLine;

/// Reading the commits or the transactions must not hold up a report on replicas for longer than this.
const CLIENTS_TIMEOUT: Duration = Duration::from_secs(5);
const NO_LEADER: &str = "no_leader";
const HANGING: &str = "hanging_transaction";

/// Returns the reports that the operator needs after a plan with this `loss` was applied, most urgent first.
pub(crate) fn reports_after(loss: &LossAccount) -> Vec<ClientReport> {
    let may_hang = |entry: &LossEntry| {
        entry.open_transaction.is_some()
            || loss.unchecked.contains(&Unchecked::Transactions)
            || (DirName::parse(&entry.partition).partition()).is_some_and(|partition| partition.topic == STATE_TOPIC)
    };
    let may_skip = |entry: &LossEntry| {
        let mut effects = entry.groups.iter().map(|group| group.effect);
        !entry.groups_complete || entry.first_offset.is_none() || effects.any(|effect| effect == GroupEffect::BeyondEnd)
    };
    let reports = [
        (loss.entries.iter().any(may_hang)).then_some(ClientReport::Transactions),
        (loss.entries.iter().any(may_skip)).then_some(ClientReport::Groups),
    ];
    reports.into_iter().flatten().collect()
}

pub(crate) fn after_apply(context: &Context, reports: &[ClientReport]) -> NextStep {
    let code = match reports.first() {
        Some(ClientReport::Transactions) => HANGING,
        Some(ClientReport::Groups) => NextStep::BEYOND_CUT,
        None => return NextStep::NOTHING,
    };
    let reasons = reports.iter().map(|report| report.reason()).collect();
    let commands = reports.iter().map(|report| CommandLine::from(report.subcommand()).with(&planning_options(context)));
    NextStep::from(StepKind::CheckClients { reasons, commands: commands.collect() }).with_code(code)
}

/// Returns the most urgent step for a *sample* of the replicas: elect missing leaders, cancel reassignments that wait
/// for a stopped broker, or restore replica orders after an interrupted election. If the sample covers the cluster
/// (`is_whole`) and all brokers answered, it then checks the transactions, and all groups (the empty lists).
pub(crate) async fn after_sample(admin: ClusterAdmin<'_>, report: &ReplicaReport, is_whole: bool) -> Option<NextStep> {
    if let Some(step) = for_leaderless(admin, report, is_whole).await {
        return Some(step);
    }
    let stuck = report.reassignments.iter().filter(|reassignment| !reassignment.down.is_empty());
    let stuck: Vec<_> = stuck.map(|reassignment| reassignment.partition.clone()).collect();
    if !stuck.is_empty() {
        let request = AdminRequest::CancelReassignments(stuck);
        if let Some(step) = admin.propose(&request, "reassignment_stuck").await {
            return Some(step);
        }
    }
    let orders = changed_orders(admin.context, &report.sample.metadata).unwrap_or_default();
    if !orders.is_empty() {
        let request = AdminRequest::Elect(orders.into_iter().map(|order| order.partition).collect());
        return admin.propose(&request, "replica_order").await;
    }
    let mut brokers = report.sample.brokers.values();
    if !is_whole || brokers.any(|broker| broker.failure.is_some()) {
        return None;
    }
    let hanging = for_cut_transaction(admin, &report.sample.metadata);
    if let Ok(Some(step)) = tokio::time::timeout(CLIENTS_TIMEOUT, hanging).await {
        return Some(step);
    }
    let groups = report_from_cluster(admin.context, admin.client, &[]);
    let groups = tokio::time::timeout(CLIENTS_TIMEOUT, groups).await;
    after_groups(admin, &groups.ok()?.ok()?, &AdminRequest::ResetGroups(Vec::new())).await
}

/// Returns the step for a transaction that hangs in a log which a plan of this host has cut.
async fn for_cut_transaction(admin: ClusterAdmin<'_>, metadata: &ClusterMetadata) -> Option<NextStep> {
    let saved = SavedCuts::read(admin.context, metadata.cluster_id.as_deref()).ok()?;
    let all = metadata.partitions.keys();
    // A coordinator that has lost its state can leave a transaction open in any partition.
    let is_state_cut = all.clone().any(|partition| partition.topic == STATE_TOPIC && saved.has_loss_in(partition));
    let cut: Vec<_> = all.filter(|partition| is_state_cut || saved.has_loss_in(partition)).cloned().collect();
    let mut rows = transactions_of(admin.client, metadata, &cut).await.rows.into_iter();
    let row = rows.find(|row| row.state == TransactionState::Hanging)?;
    if let Some(advice) = advice_to_export_first(admin.context, &row) {
        return Some(
            NextStep::from(StepKind::ResolveTransaction { partition: row.partition, advice }).with_code(HANGING),
        );
    }
    let action = format!("abort the hanging transaction in {}", row.partition);
    let request = AdminRequest::AbortTransaction { partition: row.partition, start_offset: row.start_offset };
    trial_plan(admin.context, admin.client, &request).await?;
    Some(subcommand_step(admin.context, &action, &request.arguments(), Some(HANGING)))
}

/// Returns the step for partitions without a leader. It delays the election while a running replica is `silent`. If
/// replicas are `stopped`, it advises bringing them back first, which may lose less than the election.
async fn for_leaderless(admin: ClusterAdmin<'_>, report: &ReplicaReport, is_whole: bool) -> Option<NextStep> {
    let mut partitions = Vec::new();
    let mut stopped = BTreeSet::new();
    let metadata = &report.sample.metadata;
    let mut unanswered = BTreeSet::new();
    for rows in report.rows.chunk_by(|a, b| a.partition == b.partition) {
        let mut answered = rows.iter().filter(|row| row.log_end.is_some());
        let Some(row) = answered.find(|row| row.leader.is_none()) else {
            continue;
        };
        let has_answered = |id: &i32| {
            let sampled = report.sample.replicas.get(&(row.partition.clone(), *id));
            sampled.is_some_and(|replica| replica.log_end.is_some())
        };
        let state = metadata.partitions.get(&row.partition).into_iter();
        let silent: Vec<_> =
            state.flat_map(|state| running_replicas(metadata, state)).filter(|id| !has_answered(id)).collect();
        if !silent.is_empty() {
            unanswered.extend(silent);
            continue;
        }
        stopped.extend(row.replicas.iter().copied().filter(|id| !has_answered(id)));
        partitions.push(row.partition.clone());
    }
    if partitions.is_empty() {
        if unanswered.is_empty() {
            return None;
        }
        let step = StepKind::DelayElection { unanswered: unanswered.into_iter().collect() };
        return Some(NextStep::from(step).with_code(NO_LEADER));
    }
    // Without names, an election leaves out the partitions in which this host's stopped broker is best.
    let needs_names = !is_whole || report.node_id.is_some_and(|id| stopped.contains(&id));
    let request = AdminRequest::Elect(if needs_names { partitions } else { Vec::new() });
    let step = admin.propose(&request, NO_LEADER).await?;
    if stopped.is_empty() {
        return Some(step);
    }
    Some(NextStep::from(StepKind::BringBackReplicas { brokers: stopped, elect: step.command()? }).with_code(NO_LEADER))
}

/// Returns the step for the commits of `report` that are beyond a cut, if there are any.
pub(crate) async fn after_groups(
    admin: ClusterAdmin<'_>,
    report: &GroupReport,
    request: &AdminRequest,
) -> Option<NextStep> {
    let beyond = report.rows.iter().filter(|row| row.cut.is_some());
    beyond.clone().next()?;
    if let Some(step) = admin.propose(request, NextStep::BEYOND_CUT).await {
        return Some(step);
    }
    let busy = beyond.filter(|row| row.has_members == Some(true)).map(|row| row.group.clone()).collect();
    let reset = request.command_line().with(&planning_options(admin.context));
    Some(NextStep::from(StepKind::ResetGroups { busy, reset }).with_code(NextStep::BEYOND_CUT))
}
