//! Applies a plan to the running cluster: checks it, saves the old values, makes the change, reads it back and audits
//! it.

use super::facts::{MoveOutcome, follow_move, own_value, replica_sizes, retention_check_interval};
use super::gate::Gate;
use super::throttle::Balancing;
use super::workflow::krescue_command;
use crate::client::{Alter, Client, ClientError, ConfigChange, ConfigResource, Deleted, Recipient};
use crate::engine::{Confirmed, LiveStore, audit_admin};
use crate::ops::{Context, OpError, clock};
use crate::plan::loss::LossAccount;
use crate::plan::{CORDONED_LOG_DIRS, LiveAction, LivePlan, ReplicaSize};
use crate::present::admin;
use crate::terms::Timestamp;
use std::time::{Duration, Instant};

/// How long a config change may take to reach every broker.
const READ_BACK_TIMEOUT: Duration = Duration::from_secs(15);
/// The time between two attempts to read a change back.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The value of [`LiveApply::words`] for a plan that the dashboard made.
pub(crate) const FROM_DASHBOARD: &str = "(on screen)";

/// Whether an apply waits for a move to another log dir.
pub enum MoveEnd<'a> {
    /// The apply waits. The callback receives the records left to copy, and the estimated seconds if they are known.
    Follow(&'a mut dyn FnMut(i64, Option<u64>)),
    /// The apply returns once the broker has started to copy. A balance starts its moves in turns, so it always waits.
    LeaveRunning,
}

/// A confirmed plan and everything that is needed to apply it.
pub struct LiveApply<'a> {
    /// The settings, with the host's policy and the state dir.
    pub context: &'a Context,
    /// A client of the cluster that the plan was made for.
    pub client: &'a Client,
    /// The full hash of `plan`.
    pub hash: &'a str,
    /// The plan to apply.
    pub plan: &'a LivePlan,
    /// How the operator confirmed the plan, for the policy and the audit log.
    pub confirmed: Confirmed,
    /// The arguments of the krescue command that makes the plan again.
    pub words: &'a str,
    /// The equivalent command for Kafka's own tools, for the audit log.
    pub line: &'a str,
}

/// The result of an applied plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ApplyResult {
    /// What was done, one phrase each.
    pub lines: Vec<String>,
    /// What could not be finished, one phrase each.
    pub left: Vec<String>,
    /// The time at which the apply ended.
    pub at: Timestamp,
    /// The sizes of the affected replicas just before the change. It is empty unless the plan changes a topic's config
    /// or deletes records.
    pub before: Vec<ReplicaSize>,
}

impl ApplyResult {
    fn all(lines: Vec<String>) -> Self {
        Self::new(lines, Vec::new())
    }

    /// Returns a result with the current time.
    pub(crate) fn new(lines: Vec<String>, left: Vec<String>) -> Self {
        Self { lines, left, at: clock::now(), before: Vec::new() }
    }

    pub(crate) fn outcome(&self) -> String {
        let done = self.lines.join("; ");
        if self.left.is_empty() {
            return done;
        }
        format!("{done}; left: {}", self.left.join("; "))
    }
}

impl LiveApply<'_> {
    /// Applies the plan.
    ///
    /// # Errors
    ///
    /// The plan was refused before any change, or the brokers failed. The audit log records failures and refusals by
    /// policy.
    pub async fn run(&self, end: MoveEnd<'_>) -> Result<ApplyResult, OpError> {
        self.gate().pass(self.confirmed).await?;
        let mut before = match &self.plan.act {
            LiveAction::TopicConfigs { topic, .. } => replica_sizes(self.client, topic).await,
            LiveAction::DeleteRecords { partition, .. } => replica_sizes(self.client, &partition.topic).await,
            _ => Vec::new(),
        };
        if let LiveAction::DeleteRecords { partition, .. } = &self.plan.act {
            before.retain(|of| of.partition == partition.partition);
        }
        let who = self.context.who();
        let state_dir = &self.context.state_dir()?.value;
        let (store, plan) = (LiveStore::new(state_dir), (self.hash, self.plan));
        let loss = store.loss_of(self.hash, self.plan);
        let audit = |outcome: &str, loss: Option<&LossAccount>| {
            let (by, plan) = ((&who, clock::now()), (self.hash, self.plan, loss));
            audit_admin(state_dir, by, plan, self.confirmed, (self.line, outcome))
        };
        let balancing = match &self.plan.act {
            LiveAction::Balance(moves) => {
                Some((Balancing::prepare(self.context, self.client, self.plan, moves).await?, moves))
            }
            _ => None,
        };
        // The audit entry and the old values are written first, because the answer may never come or krescue may be
        // killed.
        audit("begun", None)?;
        store.keep_old_values(plan, &before, &who, clock::now())?;
        let sent = match balancing {
            Some((balancing, moves)) => balancing.run(self.client, moves, end).await,
            None => self.send_change(end).await,
        };
        let mut done = match sent {
            Ok(done) => done,
            Err(error) => {
                // A refusal may be the answer to a retry whose first attempt succeeded.
                let is_unchanged = error.is_definite() && self.gate().check_unchanged().await.is_ok();
                let outcome = format!("failed: {}", error.in_one_line());
                // The brokers' error matters more than a failure to audit it.
                let _ = audit(&outcome, (!is_unchanged).then_some(&loss));
                return Err(self.handle_failure(&store, error, is_unchanged));
            }
        };
        // Groups are restored one by one, so their old offsets stay saved until all are restored.
        let is_of_groups = matches!(self.plan.act, LiveAction::GroupPositions(_));
        let noted = if is_of_groups && self.plan.restores.is_some() && !done.left.is_empty() {
            Ok(())
        } else {
            store.mark_applied(plan, &before, &who, clock::now())
        };
        if let Err(error) = audit(&done.outcome(), Some(&loss)).and(noted) {
            let error = OpError::from(error).in_one_line();
            done.left.push(format!("the audit log could not record the result: {error}"));
        }
        Ok(ApplyResult { before, ..done })
    }

    /// Deletes the saved values if it is certain that nothing changed. Otherwise warns that the change may be in
    /// effect.
    fn handle_failure(&self, store: &LiveStore, error: ClientError, is_unchanged: bool) -> OpError {
        if is_unchanged {
            // If this fails, a later restore only sets the current values again.
            let _ = store.drop_old_values(self.hash);
            return error.into();
        }
        let error = OpError::from(error).hint("The brokers may have applied the change anyway.");
        if !self.plan.can_be_restored() {
            return error;
        }
        let restore = format!("{} --apply", admin::restore_arguments(self.plan));
        error.hint(format!("The previous value is saved. Restore it with: {}", krescue_command(self.context, &restore)))
    }

    fn gate(&self) -> Gate<'_> {
        Gate {
            context: self.context,
            client: self.client,
            plan: self.plan,
            words: (self.words != FROM_DASHBOARD).then(|| self.words.to_owned()),
        }
    }

    async fn send_change(&self, end: MoveEnd<'_>) -> Result<ApplyResult, ClientError> {
        let client = self.client;
        if let Some((resource, changes)) = config_changes_of(&self.plan.act) {
            client.alter_configs(&resource, &changes, Alter::Commit).await?;
            let mut lines = read_back(client, &resource, &changes).await;
            if let LiveAction::TopicConfigs { .. } = self.plan.act {
                lines.push(admin::next_check_text(retention_check_interval(client).await));
            }
            return Ok(ApplyResult::all(lines));
        }
        let text = match &self.plan.act {
            LiveAction::DeleteRecords { partition, before, .. } => {
                match client.delete_records(partition, *before).await? {
                    Deleted::Everywhere(low) => {
                        format!("{partition} now starts at offset {low} on every live replica")
                    }
                    Deleted::OnLeader(low) => {
                        let done = format!("{partition} now starts at offset {low} on its leader");
                        let left = "some followers have not confirmed yet; they will on their next fetch";
                        return Ok(ApplyResult::new(vec![done], vec![left.to_owned()]));
                    }
                }
            }
            LiveAction::MoveReplica { partition, broker, from, to } => {
                client.move_replica(*broker, partition, std::path::Path::new(to)).await?;
                match end {
                    _ if from == to => "the move was canceled".to_owned(),
                    MoveEnd::Follow(on_progress) => {
                        match follow_move(client, *broker, partition, to, on_progress).await? {
                            MoveOutcome::Moved(text) => text,
                            MoveOutcome::Abandoned(left) => {
                                return Ok(ApplyResult::new(Vec::new(), vec![left]));
                            }
                        }
                    }
                    MoveEnd::LeaveRunning => format!(
                        "broker {broker} is copying {partition} to {to}; the Replicas pane shows \
                         the progress"
                    ),
                }
            }
            LiveAction::ProducerQuota { client_id, bytes_per_s, .. } => {
                client.set_producer_quota(client_id.as_deref(), *bytes_per_s).await?;
                bytes_per_s.map_or("the quota is removed", |_| "the brokers now enforce the quota").to_owned()
            }
            LiveAction::GroupPositions(positions) => {
                return Ok(super::groups::set_each(client, &positions.changes).await.0);
            }
            LiveAction::AbortTransaction(abort) => return super::abort::send(client, abort).await,
            LiveAction::TopicConfigs { .. } | LiveAction::Cordon { .. } | LiveAction::Balance(_) => String::new(),
        };
        Ok(ApplyResult::all(vec![text]))
    }
}

/// Returns the resource and the config changes of an action, or `None` if it changes no config.
pub(crate) fn config_changes_of(act: &LiveAction) -> Option<(ConfigResource, Vec<ConfigChange>)> {
    match act {
        LiveAction::TopicConfigs { topic, changes } => {
            let change =
                |change: &crate::plan::KeyChange| ConfigChange { key: change.key.clone(), value: change.value.clone() };
            let changes = changes.iter().map(change).collect();
            Some((ConfigResource::Topic(topic.clone()), changes))
        }
        LiveAction::Cordon { broker, value, .. } => {
            let change = ConfigChange { key: CORDONED_LOG_DIRS.to_owned(), value: value.clone() };
            Some((ConfigResource::Broker(*broker), vec![change]))
        }
        _ => None,
    }
}

/// Polls the brokers until each reports the new values or the timeout passes, and describes which of them do.
async fn read_back(client: &Client, resource: &ConfigResource, changes: &[ConfigChange]) -> Vec<String> {
    let mut waiting = match resource {
        ConfigResource::Broker(id) => vec![*id],
        _ => client.brokers(),
    };
    let mut has = Vec::new();
    let begin = Instant::now();
    let keys: Vec<&str> = changes.iter().map(|change| change.key.as_str()).collect();
    loop {
        let mut still = Vec::new();
        for broker in waiting {
            let one = std::slice::from_ref(resource);
            let found = client.configs(Recipient::Broker(broker), one, &keys).await;
            let entries = found.ok().and_then(|mut found| found.remove(resource)?.ok());
            let is_there = entries.is_some_and(|entries| {
                changes
                    .iter()
                    .all(|change| own_value(&entries, &change.key).filter(|value| !value.is_empty()) == change.value)
            });
            if is_there {
                has.push(broker);
            } else {
                still.push(broker);
            }
        }
        waiting = still;
        if waiting.is_empty() || begin.elapsed() >= READ_BACK_TIMEOUT {
            break;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    admin::read_back(&has, &waiting)
}
