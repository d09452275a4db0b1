//! Makes a temporary change of a topic's config or of a quota permanent.
//!
//! krescue saves the old values of such a change in the state dir, and reminds the operator to restore them. To *keep*
//! the change is to delete those saved values. The cluster is only asked whether the new values still hold.

use std::collections::BTreeMap;

use crate::client::ClusterMetadata;
use crate::engine::AdminStore;
use crate::ops::admin::apply::ApplyResult;
use crate::ops::admin::cluster_admin::ClusterAdmin;
use crate::ops::admin::facts::{own_value, producer_quotas, topic_config_entries};
use crate::ops::admin::plan::{is_recreated, unreadable_changes};
use crate::ops::offline::planning_options;
use crate::ops::{ErrorCode, OpError};
use crate::plan::loss::LossAccount;
use crate::plan::{AdminAction, AdminChange, AdminPlan, AdminRequest, AdminTask, AdminTaskAction, Class, QuotaLevel};
use crate::present::admin::{quota_text, readable_description, restore_command, value_text};
use crate::terms::{CommandLine, shell};

/// Plans to keep all saved changes of the topics or the quota, because restoring an older one would undo the newest. A
/// change's `keep_request` identifies its topic or client. `Class::A` means no data loss.
pub(crate) async fn plan(admin: ClusterAdmin<'_>, request: &AdminRequest) -> Result<AdminPlan, OpError> {
    let metadata = &admin.client.metadata(None).await?;
    let mut changes = AdminStore::new(&admin.context.state_dir()?.value).active_changes();
    let requests = match request {
        AdminRequest::KeepTopics(topics) => topics.iter().cloned().map(AdminRequest::KeepConfigs).collect(),
        one => vec![one.clone()],
    };
    changes.retain(|change| {
        change.plan.cluster_id == metadata.cluster_id
            && change.plan.keep_request().is_some_and(|keep| requests.contains(&keep))
    });
    let (existing, of_deleted_topics): (Vec<_>, Vec<_>) =
        changes.iter().map(|change| &change.plan).partition(|plan| topic_still_exists(plan, metadata));
    for request in &requests {
        let plans = existing.iter().copied().filter(|plan| plan.keep_request().as_ref() == Some(request));
        let plans: Vec<_> = plans.collect();
        check_still_set(admin, &plans).await?;
    }
    let mut notes = unreadable_changes(admin.context);
    notes.extend(of_deleted_topics.first().and_then(|plan| plan.topic()).map(|topic| {
        format!(
            "Topic {topic} was deleted after krescue changed it, so that change is gone. Only its saved values remain."
        )
    }));
    let settings = existing.into_iter().map(readable_description).collect();
    let task = AdminTask {
        cluster_id: metadata.cluster_id.clone(),
        request: request.clone(),
        action: AdminTaskAction::Keep { plans: changes.into_iter().map(|change| change.hash).collect(), settings },
        class: Class::A,
        notes,
    };
    Ok(AdminPlan::of_task(task, LossAccount::default()))
}

/// Checks that the topic that `plan` has changed was not deleted since. A quota has no topic.
fn topic_still_exists(plan: &AdminChange, metadata: &ClusterMetadata) -> bool {
    plan.topic().is_none_or(|topic| {
        let id = metadata.topic_ids.get(topic).map(ToString::to_string);
        metadata.partitions.keys().any(|partition| partition.topic == topic) && !is_recreated(plan, id.as_ref())
    })
}

/// Refuses if the cluster no longer has a value that `plans` have set. They are of one topic or quota, oldest first.
async fn check_still_set(admin: ClusterAdmin<'_>, plans: &[&AdminChange]) -> Result<(), OpError> {
    let Some(newest) = plans.last() else {
        return Ok(());
    };
    let (difference, set_again) = match &newest.act {
        AdminAction::TopicConfigs { topic, .. } => config_difference(admin, topic, plans).await?.unzip(),
        AdminAction::ProducerQuota { client_id, bytes_per_s, .. } => {
            let quotas = producer_quotas(admin.client).await?;
            // The plan may have changed further quota levels too. One of those that differs is reported first.
            let combination = AdminStore::new(&admin.context.state_dir()?.value).combination(&newest.hash());
            let mut other_levels = combination.into_iter().flat_map(|combination| combination.quotas);
            let (level, planned) = match other_levels.find(|quota| quotas.get(&quota.level) != quota.bytes_per_s) {
                Some(reverted) => (reverted.level, reverted.bytes_per_s),
                None => (QuotaLevel::of_client(client_id.as_deref()), *bytes_per_s),
            };
            let current = quotas.get(&level);
            let text = format!("the quota was {} and is now {}", quota_text(planned), quota_text(current));
            ((current != planned).then_some(text), None)
        }
        _ => (None, None),
    };
    let Some(what) = difference else {
        return Ok(());
    };
    let command = |line: CommandLine| line.apply().with(&planning_options(admin.context));
    let error = OpError::refused(format!("something has reverted or replaced krescue's change: {what}"))
        .code(ErrorCode::PlanStale)
        .hint(
            "Nothing was changed. If a tool such as Strimzi or Terraform manages this setting, make the change there.",
        );
    let set_again = set_again.map(|line| format!("To set it again: {}", command(line)));
    let go_back = restore_command(newest).map(|line| format!("To go back to the saved values: {}", command(line)));
    Err(set_again.into_iter().chain(go_back).fold(error, OpError::hint))
}

/// Describes the keys that no longer have their value, and returns the command that sets them again.
async fn config_difference(
    admin: ClusterAdmin<'_>,
    topic: &str,
    plans: &[&AdminChange],
) -> Result<Option<(String, CommandLine)>, OpError> {
    let changes = plans.iter().flat_map(|plan| match &plan.act {
        AdminAction::TopicConfigs { changes, .. } => changes.as_slice(),
        _ => &[],
    });
    let expected: BTreeMap<&str, Option<&String>> =
        changes.map(|change| (change.key.as_str(), change.value.as_ref())).collect();
    let values = topic_config_entries(admin.client, topic).await?;
    let mut texts = Vec::new();
    let mut line = CommandLine::retention().topic(shell::name_argument(topic));
    for (key, planned) in expected {
        let now = own_value(&values, key);
        if now.as_deref().map(normalized) == planned.map(|value| normalized(value)) {
            continue;
        }
        let text =
            |value: Option<&String>| value.map_or_else(|| "inherited".to_owned(), |value| value_text(key, value));
        texts.push(format!("{key} of topic {topic} was {} and is now {}", text(planned), text(now.as_ref())));
        line = match planned {
            Some(value) => line.set(format!("{key}={value}")),
            None => line.reset(key),
        };
    }
    Ok((!texts.is_empty()).then(|| (texts.join(", and "), line.build())))
}

/// A broker reports a value as it has parsed it: a list without spaces, and a number in its plain form.
fn normalized(value: &str) -> Vec<String> {
    let items = value.split(',').map(str::trim);
    items
        .map(|part| part.parse::<f64>().map_or_else(|_| part.to_ascii_lowercase(), |number| number.to_string()))
        .collect()
}

/// Deletes the saved values of the `plans` with these hashes. `settings` describes the changes that stay in effect.
pub(crate) fn apply(store: &AdminStore, plans: &[String], settings: &[String]) -> Result<ApplyResult, OpError> {
    for hash in plans {
        store.drop_old_values(hash)?;
    }
    let line = match settings {
        [] => "the old values remain only in the audit log",
        _ => "the change is kept, and its old values remain only in the audit log",
    };
    Ok(ApplyResult::complete(vec![line.to_owned()]))
}
