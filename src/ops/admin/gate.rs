//! The *gate* checks every precondition of a change to the running cluster: the host's policy, the cluster's identity,
//! the values that the plan was made for, Kafka's own rules, and the free space for the log cleaner.
//!
//! The command line and the dashboard ask the gate before they ask for a confirmation, and the apply asks it again. A
//! plan is either a list of *parts*, each of which is one change, or one *task*, such as an election.
//!
//! `broken_rules` finds what Kafka would refuse or ignore, such as a move to a cordoned log dir, or a retention limit
//! on a topic that only compacts. The gate refuses that, except in topic settings, where it is a note in the plan.
//!
//! With `file.delete.delay.ms=0`, the log cleaner frees each segment as soon as it has replaced it. The gate refuses to
//! restore a longer delay while the cleaner needs that space, because the new delay affects a running compaction too.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::abort;
use super::apply::{FROM_DASHBOARD, first_group_difference};
use super::cluster_admin::ClusterAdmin;
use super::commands::krescue_command;
use super::facts::{own_value, producer_quotas, topic_config_entries};
use super::loss::{ChangedSettings, has_policy};
use super::plan::log_dirs::check_balance;
use super::plan::{cordon_setting, is_recreated, topic_id};
use super::unread_records::Readers;
use crate::client::{Client, ConfigResource, topic_names};
use crate::disk::{VolumeSpace, pool_id_of};
use crate::engine::{Confirmed, audit_refusal};
use crate::host::{Host, HostAccess, find_candidates};
use crate::metadata::{ConfigKey, REPLICA_FETCH_MAX_BYTES, min_segment_bytes};
use crate::ops::cluster::connection::confirm_cluster;
use crate::ops::offline::planning_options;
use crate::ops::retention::host_logs::{Extent, read_logs};
use crate::ops::{Context, ErrorCode, OpError, clock};
use crate::plan::cleanup::missing_for_begun_runs;
use crate::plan::retention::RetainedLog;
use crate::plan::{
    AdminAction, AdminChange, AdminPlan, AdminRequest, AdminTask, AdminTaskAction, CORDONED_LOG_DIRS, KeyChange,
    QuotaLevel, RecordsTo, is_cordoned,
};
use crate::present::text::bytes;
use crate::terms::{CommandLine, Offset, TopicPartition};

const FILE_DELETE_DELAY: &str = ConfigKey::FILE_DELETE_DELAY_MS.topic_key;

pub(crate) struct Gate<'a> {
    pub(crate) context: &'a Context,
    pub(crate) client: &'a Client,
    pub(crate) plan: &'a AdminPlan,
    /// The arguments of the krescue command that makes the plan again; `None` in the dashboard.
    pub(crate) command_arguments: Option<&'a str>,
}

impl Gate<'_> {
    /// Returns the refusal that an apply would get now. It records nothing.
    pub(crate) async fn check(&self, confirmed: Confirmed) -> Result<(), OpError> {
        if let Some(why) = self.policy_refusal(confirmed) {
            return Err(OpError::refused(why).code(ErrorCode::ReadOnly));
        }
        self.check_unchanged().await?;
        self.check_still_consumed().await?;
        for part in self.plan.part_of_each_topic() {
            check_cleaner_space(self.context, self.client, part).await?;
            // Kafka accepts useless topic settings, so the operator may apply them too. The plan has a note instead.
            if !matches!(part.act, AdminAction::TopicConfigs { .. })
                && let Some(rule) = broken_rules(self.client, part).await.into_iter().next()
            {
                return Err(OpError::refused(rule).code(ErrorCode::RequestRejected).hint("Nothing was changed."));
            }
        }
        Ok(())
    }

    /// Like [`Self::check`], for an attempt to apply the plan. A refusal by policy is recorded in the audit log.
    pub(crate) async fn check_for_apply(&self, confirmed: Confirmed) -> Result<(), OpError> {
        if let Some(why) = self.policy_refusal(confirmed)
            && let Some(dir) = &self.context.settings.state_dir
        {
            // The refusal applies even if it cannot be audited.
            let who = self.context.audit_identity();
            let what = self.command_arguments.unwrap_or(FROM_DASHBOARD);
            let _ = audit_refusal(&dir.value, (&who, clock::now()), what, &why);
        }
        self.check(confirmed).await
    }

    /// Returns why the session or the host's policy forbids the plan, if it does. `class` grades what the plan loses.
    fn policy_refusal(&self, confirmed: Confirmed) -> Option<String> {
        let policy = &self.context.settings.policy;
        let class = self.plan.class();
        let yes_to_all = if confirmed == Confirmed::YesToAll { policy.forbids_yes_to_all() } else { None };
        self.context.read_only_reason().or(yes_to_all).or_else(|| policy.forbids_class(class))
    }

    fn replan_hint(&self) -> String {
        match self.command_arguments {
            Some(args) => format!("Nothing was changed. Create a new plan: {}", krescue_command(self.context, args)),
            None => "Nothing was changed. Create the plan again.".to_owned(),
        }
    }

    /// Refuses if the cluster, the topic or the values to change differ from those that the plan was made for.
    pub(super) async fn check_unchanged(&self) -> Result<(), OpError> {
        let client = self.client;
        let metadata = client.metadata(Some(&[])).await?;
        confirm_cluster(client, self.plan.cluster_id(), metadata.cluster_id.as_deref())?;
        if let Some(task) = self.plan.task() {
            return self.check_task(task).await;
        }
        for part in self.plan.part_of_each_topic() {
            self.check_values(part).await?;
        }
        for change in self.plan.quota_levels() {
            if producer_quotas(client).await?.get(&change.level) != change.before {
                return Err(self.stale_error("the quota"));
            }
        }
        Ok(())
    }

    /// Refuses to delete the consumed records if a group has since gone back to them, or has begun to read the topic.
    async fn check_still_consumed(&self) -> Result<(), OpError> {
        let deleting = self.plan.parts().iter().filter(|part| !part.changes_nothing());
        let cuts = deleting.filter_map(|part| match &part.act {
            AdminAction::DeleteRecords { partition, before, found_by: Some(RecordsTo::Consumed), .. } => {
                Some((partition, *before))
            }
            _ => None,
        });
        let cuts: Vec<_> = cuts.collect();
        if cuts.is_empty() {
            return Ok(());
        }
        let metadata = self.client.metadata(Some(&topic_names(cuts.iter().map(|(partition, _)| *partition)))).await?;
        let readers = Readers::ask(self.client, &metadata).await?;
        for (partition, new_log_start) in cuts {
            // `i64::MAX` stands in for the high watermark, so that no commit is rejected for being after it.
            if !readers.consumed_until(partition, Offset(i64::MAX)).is_ok_and(|consumed| consumed >= new_log_start) {
                return Err(self.stale_error(&format!("what the groups have read in {partition}")));
            }
        }
        Ok(())
    }

    fn stale_error(&self, what: &str) -> OpError {
        OpError::refused(format!("{what} was changed since the plan was made"))
            .code(ErrorCode::PlanStale)
            .hint(self.replan_hint())
    }

    /// Refuses if the topic of `plan` was recreated, or a value that it replaces has changed since it was made.
    pub(super) async fn check_values(&self, plan: &AdminChange) -> Result<(), OpError> {
        let client = self.client;
        let stale = |what: &str| Err(self.stale_error(what));
        if let Some(topic) = plan.topic() {
            let id = topic_id(client, topic).await?;
            if id.is_none() && plan.topic_id.is_some() {
                return Err(OpError::refused(format!("topic {topic} no longer exists"))
                    .code(ErrorCode::PlanStale)
                    .hint("Nothing was changed."));
            }
            if is_recreated(plan, id.as_ref()) {
                let text = format!("topic {topic} was deleted and recreated since the plan was made");
                return Err(OpError::refused(text).code(ErrorCode::PlanStale).hint(self.replan_hint()));
            }
        }
        match &plan.act {
            AdminAction::TopicConfigs { topic, changes } => {
                let current = topic_config_entries(client, topic).await?;
                for change in changes {
                    if own_value(&current, &change.key) != change.before {
                        return stale(&change.key);
                    }
                }
            }
            AdminAction::ProducerQuota { client_id, before, .. } => {
                if producer_quotas(client).await?.get(&QuotaLevel::of_client(client_id.as_deref())) != *before {
                    return stale("the quota");
                }
            }
            AdminAction::Cordon { broker, before, .. } => {
                if cordon_setting(client, *broker).await? != *before {
                    return stale(CORDONED_LOG_DIRS);
                }
            }
            AdminAction::GroupPositions(positions) => {
                if let Some(what) = first_group_difference(client, &positions.changes).await? {
                    return stale(&what);
                }
            }
            AdminAction::AbortTransaction(abort) => abort::check_still_hanging(client, abort).await?,
            AdminAction::Balance(moves) => check_balance(client, moves).await?,
            AdminAction::DeleteRecords { .. } | AdminAction::MoveReplica { .. } => {}
        }
        Ok(())
    }

    /// Refuses a task, such as an election, that would do something else if it were planned again now.
    async fn check_task(&self, task: &AdminTask) -> Result<(), OpError> {
        let request = match &task.action {
            // The log may grow meanwhile, which changes nothing about a reset.
            AdminTaskAction::ResetGroups { changes } => {
                let difference = first_group_difference(self.client, changes).await?;
                return difference.map_or(Ok(()), |what| Err(self.stale_error(&what)));
            }
            // Plan again for only the plan's own partitions. The original request could yield more, because the plan
            // may have left some out after reading this host's files, which the gate does not have.
            AdminTaskAction::Elect { elections, orders } => {
                let elected = elections.iter().map(|election| &election.partition);
                let all = elected.chain(orders.iter().map(|order| &order.partition));
                AdminRequest::elect(all.cloned().collect(), task.request.chosen_broker())
            }
            AdminTaskAction::CancelReassignments { .. } | AdminTaskAction::Keep { .. } => task.request.clone(),
        };
        let replanned = Box::pin(ClusterAdmin::new(self.context, self.client).draft(&request)).await?;
        if replanned.task().is_some_and(|replanned| replanned.action == task.action) {
            return Ok(());
        }
        Err(self.stale_error(match task.action {
            AdminTaskAction::Keep { .. } => "the list of temporary changes",
            _ => "the state of the replicas",
        }))
    }
}

/// Refuses if `plan` restores the delay of a topic whose cleaner would then fill a volume of this host.
async fn check_cleaner_space(context: &Context, client: &Client, plan: &AdminChange) -> Result<(), OpError> {
    let AdminAction::TopicConfigs { topic, changes } = &plan.act else {
        return Ok(());
    };
    let ends_zero_delay = |change: &KeyChange| change.key == FILE_DELETE_DELAY && change.before.as_deref() == Some("0");
    if plan.restores.is_none() || !changes.iter().any(ends_zero_delay) {
        return Ok(());
    }
    let values = topic_config_entries(client, topic).await?;
    let restored =
        ChangedSettings { values: &values, changes }.new_value(FILE_DELETE_DELAY).and_then(|ms| ms.parse().ok());
    let Some(delay_ms) = restored.filter(|ms| *ms > 0) else {
        return Ok(());
    };
    let metadata = client.metadata(Some(std::slice::from_ref(topic))).await?;
    let partitions = metadata.partitions.into_keys().collect();
    let cluster_id = metadata.cluster_id;
    let own_context = context.clone();
    let read = move || missing_on_this_host(&own_context, cluster_id.as_deref(), &partitions, delay_ms);
    let missing = tokio::task::spawn_blocking(read).await.map_err(|error| OpError::failed(error.to_string()))?;
    if missing == 0 {
        return Ok(());
    }
    let segments = CommandLine::segments().partition(topic).with(&planning_options(context));
    let text = format!(
        "the log cleaner has not finished topic {topic}. With the previous {FILE_DELETE_DELAY}, it may need {} more free space",
        bytes(missing)
    );
    let hint = format!("Nothing was changed. Free that much, or wait until the topic has no dirty part: {segments}");
    Err(OpError::refused(text).code(ErrorCode::NotEnoughSpace).hint(hint))
}

/// Returns the most bytes that the log cleaner would lack on a volume of this host, if `partitions` had `delay_ms` as
/// their `file.delete.delay.ms`. Only running brokers of this cluster whose files are readable count.
fn missing_on_this_host(
    context: &Context,
    cluster_id: Option<&str>,
    partitions: &BTreeSet<TopicPartition>,
    delay_ms: i64,
) -> u64 {
    let candidates = find_candidates(context).into_iter().flat_map(|found| found.candidates);
    let hosts = candidates.filter_map(|candidate| Host::open(context, candidate, HostAccess::METADATA).ok());
    let hosts = hosts.filter(|host| !host.broker_state.is_down() && host.identity.cluster_id.as_deref() == cluster_id);
    // Read `partitions` from the files alone (`None`: no brokers' answers), and never cancel (`|| true`).
    let read = |host: Host| read_logs(context, &host, Some(partitions.clone()), None, Extent::Everything, &|| true);
    let mut volumes: BTreeMap<_, Vec<RetainedLog>> = BTreeMap::new();
    for mut log in hosts.filter_map(|host| read(host).ok()).flat_map(|read| read.host.logs) {
        Arc::make_mut(&mut log.config).file_delete_delay_ms.value = delay_ms;
        volumes.entry(pool_id_of(&log.facts.log_dir)).or_default().push(log);
    }
    let missing = |logs: &Vec<RetainedLog>| {
        let space = VolumeSpace::of(&logs.first()?.facts.log_dir).ok()?;
        Some(missing_for_begun_runs(&logs.iter().collect::<Vec<_>>(), space.free_user, clock::now()))
    };
    volumes.values().filter_map(missing).max().unwrap_or(0)
}

/// Returns a phrase for each rule that `plan` breaks, judged by what the brokers report.
///
/// A restore breaks none, because it sets what the topic had before.
pub(super) async fn broken_rules(client: &Client, plan: &AdminChange) -> Vec<String> {
    match &plan.act {
        AdminAction::TopicConfigs { topic, changes } if plan.restores.is_none() => {
            let values = topic_config_entries(client, topic).await.unwrap_or_default();
            let settings = ChangedSettings { values: &values, changes };
            let mut broken: Vec<_> = useless_for_policy(&settings).into_iter().collect();
            if changes.iter().any(|change| change.key == "segment.bytes") {
                broken.extend(segments_too_small(&settings, largest_fetch_bytes(client).await));
            }
            broken
        }
        AdminAction::DeleteRecords { partition, .. } => {
            let values = topic_config_entries(client, &partition.topic).await.unwrap_or_default();
            let policy = values.get("cleanup.policy").and_then(|setting| setting.value.as_deref());
            if policy.map(str::trim) != Some("compact") {
                return Vec::new();
            }
            vec![format!("Kafka deletes no records of topic {}, whose cleanup.policy is \"compact\"", partition.topic)]
        }
        AdminAction::MoveReplica { broker, from, to, .. } if from != to => cordon_errors(client, *broker, [to]).await,
        AdminAction::Balance(planned) => {
            cordon_errors(client, planned.broker, planned.moves.iter().map(|replica_move| &replica_move.to)).await
        }
        _ => Vec::new(),
    }
}

/// Returns a phrase if the change sets a limit that the topic's `cleanup.policy` makes Kafka ignore.
fn useless_for_policy(settings: &ChangedSettings<'_>) -> Option<String> {
    let policy = settings.new_value("cleanup.policy")?;
    let keys = settings.changes.iter().filter(|change| change.value.is_some()).map(|change| change.key.as_str());
    let sets_limit = keys.clone().any(|key| key.trim_start_matches("local.").starts_with("retention."));
    let sets_lag = keys.clone().any(|key| key.ends_with(".compaction.lag.ms"));
    if sets_limit && !has_policy(policy, "delete") {
        return Some(format!(
            "cleanup.policy is \"{policy}\": retention.* deletes nothing unless the policy includes delete"
        ));
    }
    (sets_lag && !has_policy(policy, "compact")).then(|| {
        format!("cleanup.policy is \"{policy}\": a compaction lag has no effect unless the policy includes compact")
    })
}

fn segments_too_small(settings: &ChangedSettings<'_>, largest_fetch: Option<u64>) -> Option<String> {
    let number = |key: &str| settings.new_value(key)?.trim().parse::<u64>().ok();
    let minimum = min_segment_bytes(number("max.message.bytes"), largest_fetch);
    (number("segment.bytes")? < minimum).then(|| {
        format!(
            "segment.bytes is below {minimum}, the larger of max.message.bytes and {REPLICA_FETCH_MAX_BYTES}: Kafka \
             refuses a producer's batch or a follower's fetch that is larger than a segment"
        )
    })
}

/// Returns the largest `replica.fetch.max.bytes` of the brokers that answer.
pub(crate) async fn largest_fetch_bytes(client: &Client) -> Option<u64> {
    let mut largest = None;
    for broker in client.broker_ids() {
        let entries = client.resource_configs(ConfigResource::Broker(broker), &[REPLICA_FETCH_MAX_BYTES]).await;
        let value = entries.ok().and_then(|mut entries| entries.remove(REPLICA_FETCH_MAX_BYTES)?.value);
        largest = largest.max(value.and_then(|bytes| bytes.parse().ok()));
    }
    largest
}

async fn cordon_errors<'a>(client: &Client, broker: i32, dirs: impl IntoIterator<Item = &'a String>) -> Vec<String> {
    let dirs = Vec::from_iter(dirs);
    // Brokers before 4.3 have no such setting.
    let setting = cordon_setting(client, broker).await.ok().flatten().unwrap_or_default();
    let cordoned_dirs = dirs.into_iter().filter(|dir| is_cordoned(&setting, dir.as_ref()));
    cordoned_dirs.map(|dir| format!("log dir {dir} of broker {broker} is cordoned, so it takes no replica")).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::client::{ConfigEntry, ConfigOrigin};
    use crate::ops::admin::facts::key_change;

    /// Returns what `check` says about setting `set` on a topic with the settings `has`.
    fn breaks(has: &str, set: &str, check: impl Fn(&ChangedSettings<'_>) -> Option<String>) -> bool {
        let pairs = |text: &str| -> Vec<(String, String)> {
            text.split(' ')
                .map(|pair| pair.split_once('=').unwrap())
                .map(|(a, b)| (a.to_owned(), b.to_owned()))
                .collect()
        };
        let entry =
            |value| ConfigEntry { value: Some(value), origin: ConfigOrigin::Topic, value_without_override: None };
        let values: BTreeMap<_, _> = pairs(has).into_iter().map(|(key, value)| (key, entry(value))).collect();
        let changes: Vec<_> =
            pairs(set).into_iter().map(|(key, value)| key_change(&values, &key, Some(value))).collect();
        check(&ChangedSettings { values: &values, changes: &changes }).is_some()
    }

    #[test]
    fn a_limit_needs_the_policy_that_applies_it() {
        for (policy, set, is_broken) in [
            ("compact", "retention.bytes=5", true),
            ("compact", "local.retention.ms=5", true),
            ("", "retention.ms=5", true),
            ("compact,delete", "retention.ms=5", false),
            ("compact", "retention.ms=5 cleanup.policy=delete", false),
            ("compact", "delete.retention.ms=5", false),
            ("delete", "max.compaction.lag.ms=5", true),
            ("compact", "max.compaction.lag.ms=5", false),
        ] {
            assert_eq!(
                breaks(&format!("cleanup.policy={policy}"), set, useless_for_policy),
                is_broken,
                "{policy} {set}"
            );
        }
    }

    #[test]
    fn a_segment_holds_the_largest_batch_and_the_largest_fetch() {
        for (batch, fetch, is_broken) in [(2000, 2000, false), (2001, 10, true), (10, 2001, true)] {
            let check = |settings: &ChangedSettings<'_>| segments_too_small(settings, Some(fetch));
            assert_eq!(breaks(&format!("max.message.bytes={batch}"), "segment.bytes=2000", check), is_broken);
        }
    }
}
