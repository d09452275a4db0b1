//! Applies a plan to the running cluster: checks it, saves the old values, makes the change, reads it back, audits it.
//!
//! The check is the *gate* of `super::gate`. A plan is one change, a *task* such as an election, or several *parts*,
//! such as one config change for each topic. Its *loss account* lists the records that it deletes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::{Duration, Instant};

use super::apply_balance::{Balancing, follow_move};
use super::cluster_admin::ClusterAdmin;
use super::facts::{producer_quotas, quota_enforcer, retention_check_interval, topic_replica_sizes};
use super::freed::AppliedChange;
use super::gate::Gate;
use super::{abort, keep, pending_limits};
use crate::client::{
    AlterMode, Client, ClientError, CommittedOffset, ConfigChange, ConfigOrigin, ConfigResource, DeletionOutcome,
    Recipient, RecordDeletions,
};
use crate::engine::{
    ActiveChange, AdminStore, AuditAction, Combination, Confirmed, EngineError, Who, audit_cluster_change,
};
use crate::format::quantity::counted;
use crate::ops::leaders::next_step::reports_after;
use crate::ops::leaders::{elect, groups, reassignments};
use crate::ops::offline::planning_options;
use crate::ops::{Context, OpError, clock};
use crate::plan::loss::LossAccount;
use crate::plan::{
    AdminAction, AdminChange, AdminPlan, AdminPlanKind, AdminRequest, AdminTask, AdminTaskAction, CORDONED_LOG_DIRS,
    GroupPosition, KeyChange, QuotaChange, QuotaLevel, ReplicaSize, SavedCommit,
};
use crate::present::admin::{self, ResultLine};
use crate::present::leaders::ClientReport;
use crate::present::text::topic_list;
use crate::terms::{Timestamp, TopicPartition};

/// How long a config change may take to reach every broker.
const READ_BACK_TIMEOUT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The audit log shows this in place of a command's arguments if the dashboard made the plan.
pub(crate) const FROM_DASHBOARD: &str = "(on screen)";

/// Whether an apply waits for a move to another log dir.
pub(crate) enum MoveWait<'a> {
    /// The apply waits. The callback receives the records left to copy, and the estimated seconds if they are known.
    UntilDone(&'a mut dyn FnMut(i64, Option<u64>)),
    /// The apply returns once the broker has started to copy. A balance starts its moves in turns, so it always waits.
    LeaveRunning,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ApplyResult {
    /// What was done, one phrase each.
    pub lines: Vec<ResultLine>,
    /// What could not be finished, one phrase each.
    pub unfinished: Vec<String>,
    pub at: Timestamp,
    /// The sizes of the affected replicas just before the change. It is empty unless the plan changes a topic's config
    /// or deletes records.
    pub sizes_before: Vec<ReplicaSize>,
}

impl ApplyResult {
    pub(super) fn complete(lines: Vec<String>) -> Self {
        Self::new(lines, Vec::new())
    }

    pub(crate) fn new(lines: Vec<String>, unfinished: Vec<String>) -> Self {
        Self {
            lines: lines.into_iter().map(ResultLine::Done).collect(),
            unfinished,
            at: clock::now(),
            sizes_before: Vec::new(),
        }
    }

    /// Returns the result as one line, for the audit log.
    pub(crate) fn outcome(&self) -> String {
        let done = self.lines.iter().map(ResultLine::text).collect::<Vec<_>>().join("; ");
        if self.unfinished.is_empty() {
            return done;
        }
        format!("{done}; left: {}", self.unfinished.join("; "))
    }
}

/// An applied plan, and what follows from it.
pub(crate) struct AppliedPlan {
    pub(crate) result: ApplyResult,
    /// The loss account as it is known afterwards.
    pub(crate) loss: LossAccount,
    /// The change, if it is of a kind whose freed space can be watched.
    pub(crate) change: Option<AppliedChange>,
    /// The reports that show what the change has done to clients, most urgent first.
    pub(crate) reports: Vec<ClientReport>,
}

impl ClusterAdmin<'_> {
    /// Checks, applies and audits a plan. `arguments` are those of its krescue command; `None` in the dashboard.
    pub(crate) async fn apply(
        self,
        plan: &AdminPlan,
        confirmed: Confirmed,
        arguments: Option<&str>,
        move_wait: MoveWait<'_>,
    ) -> Result<AppliedPlan, OpError> {
        let context = self.context;
        let kafka_command = &self.kafka_command(plan);
        let gate = self.gate(plan, arguments);
        gate.check_for_apply(confirmed).await?;
        let state_dir = &context.state_dir()?.value;
        let apply = Apply {
            gate,
            confirmed,
            kafka_command,
            who: context.audit_identity(),
            state_dir,
            store: AdminStore::new(state_dir),
        };
        let mut applied = match &plan.kind {
            AdminPlanKind::Single(change) => apply.apply_single(change, move_wait).await?,
            AdminPlanKind::Quota { .. } | AdminPlanKind::Topics { .. } => apply.apply_parts().await?,
            AdminPlanKind::Deletions { .. } => apply.delete_records().await?,
            AdminPlanKind::Task(task) => apply.run_task(task).await?,
        };
        if let Err(error) = pending_limits::forget_replaced(context, plan) {
            applied.result.unfinished.push(format!("a limit still counts as waiting: {}", error.in_one_line()));
        }
        let audited = apply.audit(applied.result.outcome(), Some(&applied.loss));
        if let Err(error) = audited.and(apply.mark_applied(&applied.result)) {
            let error = OpError::from(error).in_one_line();
            applied.result.unfinished.push(format!("the audit log could not record the result: {error}"));
        }
        Ok(applied)
    }
}

/// A plan that has passed the gate.
struct Apply<'a> {
    gate: Gate<'a>,
    confirmed: Confirmed,
    /// Makes the same change with Kafka's own tools. It is for the audit log.
    kafka_command: &'a str,
    who: Who,
    state_dir: &'a Path,
    store: AdminStore,
}

impl Apply<'_> {
    fn audit(&self, outcome: String, loss: Option<&LossAccount>) -> Result<(), EngineError> {
        let plan = self.gate.plan;
        let what = admin::review::audit_text(plan);
        let undoes = plan.single_change().and_then(|change| change.restores.clone());
        let cluster_id = plan.cluster_id().map(str::to_owned);
        let action = AuditAction::Live { cluster_id, what, line: self.kafka_command.to_owned(), outcome };
        let authority = (self.confirmed, self.gate.client.broker_login());
        audit_cluster_change(self.state_dir, (&self.who, clock::now()), (&plan.hash, undoes, loss), authority, action)
    }

    /// The brokers' error matters more than a failure to audit it, which is therefore ignored.
    fn audit_failure(&self, cause: &str, loss: Option<&LossAccount>) {
        let _ = self.audit(format!("failed: {cause}"), loss);
    }

    /// Keeps the plan from being applied again.
    fn mark_applied(&self, result: &ApplyResult) -> Result<(), EngineError> {
        let plan = self.gate.plan;
        let restores_groups = plan
            .single_change()
            .is_some_and(|change| matches!(change.act, AdminAction::GroupPositions(_)) && change.restores.is_some());
        // Groups are restored one by one, so their old offsets stay saved until all are restored.
        if restores_groups && !result.unfinished.is_empty() {
            return Ok(());
        }
        self.store.mark_applied(plan, &result.sizes_before, &self.who, clock::now())
    }

    /// Applies an election, a group reset, a cancel of reassignments, or the decision to keep a temporary change.
    async fn run_task(&self, task: &AdminTask) -> Result<AppliedPlan, OpError> {
        let client = self.gate.client;
        let mut loss = self.gate.plan.loss.clone();
        // The losses are audited first: if krescue is killed, nothing else shows where the logs were truncated.
        self.audit("begun".to_owned(), Some(&loss).filter(|loss| !loss.proves_no_loss()))?;
        let cluster_id = task.cluster_id.as_deref();
        let sent = match &task.action {
            AdminTaskAction::Elect { elections, orders } => {
                let admin = ClusterAdmin::new(self.gate.context, client);
                elect::apply(admin, &self.store, cluster_id, elections, orders, &mut loss).await
            }
            AdminTaskAction::ResetGroups { changes } => {
                Ok(groups::apply_reset(client, &self.store, cluster_id, changes).await)
            }
            AdminTaskAction::Keep { plans, settings } => keep::apply(&self.store, plans, settings),
            AdminTaskAction::CancelReassignments { reassignments } => {
                reassignments::cancel(client, reassignments).await
            }
        };
        let result = sent.inspect_err(|error| self.audit_failure(&error.in_one_line(), None))?;
        Ok(AppliedPlan { result, reports: reports_after(&loss), loss, change: None })
    }

    /// Saves the old values of a plan with one change, and sends that change.
    async fn apply_single(&self, plan: &AdminChange, move_wait: MoveWait<'_>) -> Result<AppliedPlan, OpError> {
        let Gate { context, client, plan: AdminPlan { loss, .. }, .. } = self.gate;
        let sizes_before = affected_replica_sizes(client, &plan.act).await;
        let balancing = match &plan.act {
            AdminAction::Balance(moves) => Some((Balancing::prepare(context, client, plan, moves).await?, moves)),
            _ => None,
        };
        // The audit entry and the old values come first, because the answer may never come or krescue may be killed.
        self.audit("begun".to_owned(), None)?;
        self.store.keep_old_values(plan, &sizes_before, &self.who, clock::now())?;
        let sent = match balancing {
            Some((balancing, moves)) => balancing.run(client, moves, move_wait).await,
            None => send_change(client, &plan.act, move_wait).await,
        };
        let result = match sent {
            Ok(done) => ApplyResult { sizes_before, ..done },
            Err(error) => return Err(self.handle_failure(plan, error).await),
        };
        let change =
            Some(AppliedChange { plan: plan.clone(), at: result.at, sizes_before: result.sizes_before.clone() });
        Ok(AppliedPlan { result, loss: loss.clone(), change, reports: Vec::new() })
    }

    /// Deletes the records of several partitions. It returns an error only if no partition was confirmed.
    async fn delete_records(&self) -> Result<AppliedPlan, OpError> {
        let plan = self.gate.plan;
        let new_starts = plan.cuts();
        let mut loss = plan.loss.clone();
        // krescue may be killed, and the account is the only record of what each partition has lost.
        self.audit("begun".to_owned(), Some(&loss))?;
        let RecordDeletions { done, error } = self.gate.client.delete_records(&new_starts).await;
        let mut result = deletion_result(&done);
        if let Some(error) = error {
            let failed: Vec<_> =
                new_starts.keys().filter(|partition| !done.contains_key(partition)).map(ToString::to_string).collect();
            if error.had_no_effect() {
                loss.entries.retain(|entry| !failed.contains(&entry.partition));
            }
            if done.is_empty() {
                self.audit_failure(&error.in_one_line(), Some(&loss));
                let doubt = if error.had_no_effect() { "" } else { "The brokers may have applied the change anyway." };
                return Err(OpError::from(error).hint(doubt));
            }
            let names = topic_list(failed.iter().map(String::as_str));
            result.unfinished.push(format!("the deletion in {names} was not confirmed: {}", error.in_one_line()));
        }
        result.unfinished.extend(admin::review::skipped_text(plan));
        Ok(AppliedPlan { result, loss, change: None, reports: Vec::new() })
    }

    /// Applies the plan's parts in order. After a failure, exactly the parts that may have changed have saved values.
    async fn apply_parts(&self) -> Result<AppliedPlan, OpError> {
        let Gate { client, plan, .. } = self.gate;
        let topics = plan.parts().iter().filter_map(AdminChange::topic).map(str::to_owned).collect();
        // This is saved with the old values of each part, so that all parts are restored together.
        let combination = Combination { plan: plan.hash.clone(), topics, quotas: plan.quota_levels().to_vec() };
        self.audit("begun".to_owned(), None)?;
        let mut lines = Vec::new();
        for (parts_done, part) in plan.parts().iter().enumerate() {
            let sent = self.apply_part(part, &combination).await;
            lines.extend(sent.map_err(|error| self.handle_part_failure(parts_done, error))?);
        }
        let mut next_check = None;
        if matches!(plan.kind, AdminPlanKind::Topics { .. }) {
            let configs: Vec<_> = plan.parts().iter().filter_map(|part| config_changes_of(&part.act)).collect();
            lines.extend(read_back(client, &configs).await);
            next_check = Some(next_check_line(client).await);
        }
        let mut result = ApplyResult::complete(lines);
        result.lines.extend(next_check);
        Ok(AppliedPlan { result, loss: plan.loss.clone(), change: None, reports: Vec::new() })
    }

    /// Saves the old values of one part and sends it. Only a quota returns a line: topics are read back together.
    async fn apply_part(&self, part: &AdminChange, combination: &Combination) -> Result<Option<String>, OpError> {
        let client = self.gate.client;
        let store = &self.store;
        if part.can_be_restored() {
            let before = match part.topic() {
                Some(topic) => topic_replica_sizes(client, topic).await,
                None => Vec::new(),
            };
            let since = clock::now().0;
            let who = self.who.user.clone();
            store.keep_old_values_of_part(
                ActiveChange { hash: part.hash(), since, who, plan: part.clone(), before },
                combination,
            )?;
        }
        let sent = match config_changes_of(&part.act) {
            Some((resource, changes)) => {
                client.alter_configs(&resource, &changes, AlterMode::Commit).await.map(|()| None)
            }
            None => send_quota(client, &part.act, &combination.quotas).await,
        };
        // Saved values are dropped once this part has restored them, or if it has certainly changed nothing.
        match (&sent, &part.restores) {
            (Ok(_), Some(restored)) => store.drop_old_values(restored)?,
            // A quota takes several requests, so a refusal does not prove that nothing has changed.
            (Err(error), None)
                if error.had_no_effect() && part.topic().is_some() && self.gate.check_values(part).await.is_ok() =>
            {
                // If this fails, a later restore only sets the current values again.
                let _ = store.drop_old_values(&part.hash());
            }
            _ => {}
        }
        Ok(sent?)
    }

    /// Audits the failure of the part that follows `parts_done` others, and says how to get the old values back.
    fn handle_part_failure(&self, parts_done: usize, error: OpError) -> OpError {
        let plan = self.gate.plan;
        let progress = match plan.kind {
            AdminPlanKind::Quota { .. } => "Some of the quotas may have changed.".to_owned(),
            _ => format!("The brokers have confirmed {parts_done} of {} topics.", plan.parts().len()),
        };
        self.audit_failure(&format!("{}. {progress}", error.in_one_line()), Some(&self.gate.plan.loss));
        let hashes: Vec<_> =
            plan.parts().iter().map(|part| part.restores.clone().unwrap_or_else(|| part.hash())).collect();
        let saved = self.store.active_changes().into_iter();
        let saved: Vec<_> = saved.filter(|change| hashes.contains(&change.hash)).map(|change| change.plan).collect();
        let Some(restore) = AdminRequest::restoring(&saved) else {
            return error;
        };
        let command = restore.command_line().apply().with(&planning_options(self.gate.context));
        error.hint(progress).hint(format!("The previous values are saved. Restore them with: {command}"))
    }

    /// Deletes the saved values if it is certain that nothing changed. Otherwise warns that it may have.
    async fn handle_failure(&self, plan: &AdminChange, error: ClientError) -> OpError {
        let AdminPlan { hash, loss, .. } = self.gate.plan;
        // A refusal may be the answer to a retry whose first attempt succeeded.
        let is_unchanged = error.had_no_effect() && self.gate.check_unchanged().await.is_ok();
        self.audit_failure(&error.in_one_line(), (!is_unchanged).then_some(loss));
        if is_unchanged {
            // If this fails, a later restore only sets the current values again.
            let _ = self.store.drop_old_values(hash);
            return error.into();
        }
        let error = OpError::from(error).hint("The brokers may have applied the change anyway.");
        let Some(restore) = restore_command(self.gate.context, plan) else {
            return error;
        };
        error.hint(format!("The previous value is saved. Restore it with: {restore}"))
    }
}

/// Returns the sizes of the replicas in which `act` may delete segments, so that the freed space can be measured later.
async fn affected_replica_sizes(client: &Client, act: &AdminAction) -> Vec<ReplicaSize> {
    match act {
        AdminAction::TopicConfigs { topic, .. } => topic_replica_sizes(client, topic).await,
        AdminAction::DeleteRecords { partition, .. } => {
            let of_topic = topic_replica_sizes(client, &partition.topic).await;
            of_topic.into_iter().filter(|replica| replica.partition == partition.partition).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns the command that restores the values from before `plan`, if it saves any.
pub(crate) fn restore_command(context: &Context, plan: &AdminChange) -> Option<String> {
    Some(admin::restore_command_if_saved(plan)?.apply().with(&planning_options(context)).to_string())
}

/// Sets the quota of `act` and the `others` levels, and says which quota applies now. It skips any other action.
async fn send_quota(client: &Client, act: &AdminAction, others: &[QuotaChange]) -> Result<Option<String>, ClientError> {
    let AdminAction::ProducerQuota { client_id, bytes_per_s, .. } = act else {
        return Ok(None);
    };
    client.set_producer_quota(&QuotaLevel::of_client(client_id.as_deref()).entity(), *bytes_per_s).await?;
    for change in others {
        client.set_producer_quota(&change.level.entity(), change.bytes_per_s).await?;
    }
    let mut quotas = producer_quotas(client).await.ok();
    if let Some(quotas) = &mut quotas {
        // The broker that answers may not have the changes yet.
        quotas.apply(act, others);
    }
    let enforcer = quota_enforcer(client).await;
    Ok(Some(admin::quota_result_text(quotas.as_ref(), &enforcer, client_id.as_deref(), *bytes_per_s)))
}

async fn next_check_line(client: &Client) -> ResultLine {
    ResultLine::NextCheck(admin::next_check_text(retention_check_interval(client).await))
}

/// Makes the change of `act` in the cluster. A balance is not made here, but by `Balancing::run`.
async fn send_change(client: &Client, act: &AdminAction, move_wait: MoveWait<'_>) -> Result<ApplyResult, ClientError> {
    if let Some((resource, changes)) = config_changes_of(act) {
        client.alter_configs(&resource, &changes, AlterMode::Commit).await?;
        let mut result = ApplyResult::complete(read_back(client, &[(resource, changes)]).await);
        // A short `max.compaction.lag.ms` waits for the log cleaner, and not for the next retention check.
        if matches!(act, AdminAction::TopicConfigs { .. }) && act.cleaner_wait_ms().is_none() {
            result.lines.push(next_check_line(client).await);
        }
        return Ok(result);
    }
    let text = match act {
        AdminAction::DeleteRecords { partition, before, .. } => {
            let RecordDeletions { done, error } = client.delete_records(&[(partition.clone(), *before)].into()).await;
            return error.map_or_else(|| Ok(deletion_result(&done)), Err);
        }
        AdminAction::MoveReplica { partition, broker, from, to } => {
            client.move_replica(*broker, partition, Path::new(to)).await?;
            // A move to the replica's own log dir cancels the move in progress.
            if from == to {
                "the move was canceled".to_owned()
            } else if let MoveWait::UntilDone(on_progress) = move_wait {
                return follow_move(client, *broker, partition, to, on_progress).await;
            } else {
                format!("broker {broker} is copying {partition} to {to}; the Replicas pane shows the progress")
            }
        }
        AdminAction::ProducerQuota { .. } => send_quota(client, act, &[]).await?.unwrap_or_default(),
        AdminAction::GroupPositions(positions) => return Ok(set_group_offsets(client, &positions.changes).await.0),
        AdminAction::AbortTransaction(abort) => return abort::send(client, abort).await,
        AdminAction::TopicConfigs { .. } | AdminAction::Cordon { .. } | AdminAction::Balance(_) => String::new(),
    };
    Ok(ApplyResult::complete(vec![text]))
}

fn deletion_result(done: &BTreeMap<TopicPartition, DeletionOutcome>) -> ApplyResult {
    let mut left = Vec::new();
    let mut replicas = "on every live replica";
    if done.values().any(|deleted| matches!(deleted, DeletionOutcome::OnLeaderOnly(_))) {
        left.push("some followers have not confirmed yet; they will on their next fetch".to_owned());
        replicas = if done.len() == 1 { "on its leader" } else { "on their leaders" };
    }
    let text = match Vec::from_iter(done).as_slice() {
        [] => "no partition had records to delete".to_owned(),
        [(partition, DeletionOutcome::OnAllReplicas(low) | DeletionOutcome::OnLeaderOnly(low))] => {
            format!("{partition} now starts at offset {low} {replicas}")
        }
        all => format!("{} partitions now start at the planned offsets {replicas}", all.len()),
    };
    ApplyResult::new(vec![text], left)
}

pub(crate) fn config_changes_of(act: &AdminAction) -> Option<(ConfigResource, Vec<ConfigChange>)> {
    match act {
        AdminAction::TopicConfigs { topic, changes } => {
            let change = |change: &KeyChange| ConfigChange { key: change.key.clone(), value: change.value.clone() };
            Some((ConfigResource::Topic(topic.clone()), changes.iter().map(change).collect()))
        }
        AdminAction::Cordon { broker, value, .. } => {
            let change = ConfigChange { key: CORDONED_LOG_DIRS.to_owned(), value: value.clone() };
            Some((ConfigResource::Broker(*broker), vec![change]))
        }
        _ => None,
    }
}

/// Polls the brokers until each reports the new values or the timeout passes, and describes which of them do.
async fn read_back(client: &Client, configs: &[(ConfigResource, Vec<ConfigChange>)]) -> Vec<String> {
    let resources: Vec<_> = configs.iter().map(|(resource, _)| resource.clone()).collect();
    let mut waiting = match resources.as_slice() {
        [ConfigResource::Broker(id)] => vec![*id],
        _ => client.broker_ids(),
    };
    let keys: BTreeSet<&str> =
        configs.iter().flat_map(|(_, changes)| changes).map(|change| change.key.as_str()).collect();
    let keys = Vec::from_iter(keys);
    let mut confirmed = Vec::new();
    let begin = Instant::now();
    loop {
        for broker in std::mem::take(&mut waiting) {
            let reported =
                client.describe_configs(Recipient::Broker(broker), &resources, &keys).await.unwrap_or_default();
            let has_new_values = configs.iter().all(|(resource, changes)| {
                let Some(Ok(entries)) = reported.get(resource) else { return false };
                let level =
                    if let ConfigResource::Broker(_) = resource { ConfigOrigin::Broker } else { ConfigOrigin::Topic };
                changes.iter().all(|change| {
                    // A removed key shows as inherited from another level, or as empty.
                    let own = entries.get(&change.key).filter(|entry| entry.origin == level);
                    own.and_then(|entry| entry.value.as_ref()).filter(|value| !value.is_empty())
                        == change.value.as_ref()
                })
            });
            if has_new_values {
                confirmed.push(broker);
            } else {
                waiting.push(broker);
            }
        }
        if waiting.is_empty() || begin.elapsed() >= READ_BACK_TIMEOUT {
            return admin::read_back_texts(&confirmed, &waiting);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Returns the first difference from the plan: a group that has members now, or a committed offset that has changed.
pub(crate) async fn first_group_difference(
    client: &Client,
    positions: &[GroupPosition],
) -> Result<Option<String>, ClientError> {
    let groups = by_group(positions);
    let ids: Vec<&str> = groups.keys().copied().collect();
    let active = client.groups_with_members(&ids).await?;
    for (group, changes) in groups {
        if active.contains(group) {
            return Ok(Some(format!("group {group} (it has members now)")));
        }
        let committed = commits_of_group(client, group, &changes).await?;
        for change in changes {
            if committed.get(&change.partition) != change.before.as_ref() {
                return Ok(Some(format!("group {group} in {}", change.partition)));
            }
        }
    }
    Ok(None)
}

/// Sets each group's offsets and reads them back. A failure for one group does not stop the others.
/// Also returns the changes that were made.
pub(crate) async fn set_group_offsets<'a>(
    client: &Client,
    positions: &'a [GroupPosition],
) -> (ApplyResult, Vec<&'a GroupPosition>) {
    let mut groups_set = 0_usize;
    let mut applied = Vec::new();
    let mut left = Vec::new();
    for (group, changes) in by_group(positions) {
        match set_group(client, group, &changes).await {
            Ok(None) => {
                groups_set += 1;
                applied.extend(changes);
            }
            Ok(Some(mismatch)) => left.push(format!("group {group}: {mismatch}")),
            Err(error) => left.push(format!("group {group}: {}", error.in_one_line())),
        }
    }
    let text = format!("set and verified {} for {}", counted(applied.len(), "offset"), counted(groups_set, "group"));
    (ApplyResult::new(vec![text], left), applied)
}

/// Sets a group's offsets. Returns a description of the mismatch if another offset is read back.
async fn set_group(client: &Client, group: &str, changes: &[&GroupPosition]) -> Result<Option<String>, ClientError> {
    let coordinator = client.group_coordinator(group).await?;
    let commit = |change: &&GroupPosition| CommittedOffset {
        partition: change.partition.clone(),
        offset: change.to.offset,
        leader_epoch: change.to.leader_epoch,
        metadata: change.to.metadata.clone(),
    };
    let commits: Vec<CommittedOffset> = changes.iter().map(commit).collect();
    client.commit_offsets(coordinator, group, &commits).await?;
    let committed = commits_of_group(client, group, changes).await?;
    for change in changes {
        let read = committed.get(&change.partition);
        if read != Some(&change.to) {
            let offset = read.map_or_else(|| "nothing".to_owned(), |commit| commit.offset.to_string());
            return Ok(Some(format!("{} reads back as {offset}, not {}", change.partition, change.to.offset)));
        }
    }
    Ok(None)
}

async fn commits_of_group(
    client: &Client,
    group: &str,
    changes: &[&GroupPosition],
) -> Result<BTreeMap<TopicPartition, SavedCommit>, ClientError> {
    let partitions: Vec<_> = changes.iter().map(|change| change.partition.clone()).collect();
    let coordinator = client.group_coordinator(group).await?;
    let committed = client.committed_offsets(coordinator, group, Some(&partitions)).await?;
    Ok(committed.into_iter().map(saved_commit).collect())
}

/// Returns the partition of a commit, and the rest of it as plans have it.
pub(crate) fn saved_commit(commit: CommittedOffset) -> (TopicPartition, SavedCommit) {
    let CommittedOffset { partition, offset, leader_epoch, metadata } = commit;
    (partition, SavedCommit { offset, leader_epoch, metadata })
}

fn by_group(positions: &[GroupPosition]) -> BTreeMap<&str, Vec<&GroupPosition>> {
    let mut groups: BTreeMap<&str, Vec<&GroupPosition>> = BTreeMap::new();
    for change in positions {
        groups.entry(&change.group).or_default().push(change);
    }
    groups
}
