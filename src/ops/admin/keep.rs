//! Makes a temporary change of a topic's config or of a quota permanent.
//!
//! krescue saves the old values of such a change in the state dir, and reminds the operator to restore them. To *keep*
//! the change is to delete those saved values. The cluster is only asked whether the new values still hold.

use std::collections::BTreeMap;

use crate::client::ClusterMetadata;
use crate::engine::AdminStore;
use crate::ops::admin::apply::ApplyResult;
use crate::ops::admin::cluster_admin::ClusterAdmin;
use crate::ops::admin::facts::{own_value, producer_quotas, topic_values};
use crate::ops::admin::plan::{is_recreated, unreadable_changes};
use crate::ops::offline::planning_options;
use crate::ops::{ErrorCode, OpError};
use crate::plan::loss::LossAccount;
use crate::plan::{AdminAction, AdminChange, AdminPlan, AdminRequest, AdminTask, AdminTaskAction, Class, QuotaLevel};
use crate::present::admin::{quota_text, readable_description, restoring, value_text};
use crate::terms::{CommandLine, shell};

/// Plans to keep all saved changes of the topics or the quota, because restoring an older one would undo the newest.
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
    let (held, gone): (Vec<_>, Vec<_>) =
        changes.iter().map(|change| &change.plan).partition(|plan| has_its_topic(plan, metadata));
    for request in &requests {
        let own: Vec<_> = held.iter().copied().filter(|plan| plan.keep_request().as_ref() == Some(request)).collect();
        check_still_set(admin, &own).await?;
    }
    let mut notes = unreadable_changes(admin.context);
    notes.extend(gone.first().and_then(|plan| plan.topic()).map(|topic| {
        format!(
            "Topic {topic} was deleted after krescue changed it, so that change is gone. Only its saved values remain."
        )
    }));
    let settings = held.into_iter().map(readable_description).collect();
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
fn has_its_topic(plan: &AdminChange, metadata: &ClusterMetadata) -> bool {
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
    let difference = match &newest.act {
        AdminAction::TopicConfigs { topic, .. } => config_difference(admin, topic, plans).await?,
        AdminAction::ProducerQuota { client_id, bytes_per_s, .. } => {
            let quotas = producer_quotas(admin.client).await?;
            let others = AdminStore::new(&admin.context.state_dir()?.value).combination(&newest.hash());
            let reverted = others
                .into_iter()
                .flat_map(|combination| combination.quotas)
                .find(|quota| quotas.get(&quota.level) != quota.bytes_per_s);
            let (level, planned) = reverted.map_or_else(
                || (QuotaLevel::of_client(client_id.as_deref()), *bytes_per_s),
                |quota| (quota.level, quota.bytes_per_s),
            );
            let now = quotas.get(&level);
            let [set, found] = [planned, now].map(quota_text);
            (now != planned).then(|| (format!("the quota was {set} and is now {found}"), None))
        }
        _ => None,
    };
    let Some((what, set_again)) = difference else {
        return Ok(());
    };
    let command = |line: CommandLine| line.apply().with(&planning_options(admin.context));
    let error = OpError::refused(format!("something has reverted or replaced krescue's change: {what}"))
        .code(ErrorCode::PlanStale)
        .hint(
            "Nothing was changed. If a tool such as Strimzi or Terraform manages this setting, make the change there.",
        );
    let set_again = set_again.map(|line| format!("To set it again: {}", command(line)));
    let go_back = restoring(newest).map(|line| format!("To go back to the saved values: {}", command(line)));
    Err(set_again.into_iter().chain(go_back).fold(error, OpError::hint))
}

/// Describes the keys that no longer have their value, and returns the arguments that set them again.
async fn config_difference(
    admin: ClusterAdmin<'_>,
    topic: &str,
    plans: &[&AdminChange],
) -> Result<Option<(String, Option<CommandLine>)>, OpError> {
    let changes = plans.iter().flat_map(|plan| match &plan.act {
        AdminAction::TopicConfigs { changes, .. } => changes.as_slice(),
        _ => &[],
    });
    let expected: BTreeMap<&str, Option<&String>> =
        changes.map(|change| (change.key.as_str(), change.value.as_ref())).collect();
    let values = topic_values(admin.client, topic).await?;
    let mut texts = Vec::new();
    let mut line = CommandLine::retention().topic(shell::name_argument(topic));
    for (key, set) in expected {
        let now = own_value(&values, key);
        if now.as_deref().map(normalized) == set.map(|value| normalized(value)) {
            continue;
        }
        let text =
            |value: Option<&String>| value.map_or_else(|| "inherited".to_owned(), |value| value_text(key, value));
        texts.push(format!("{key} of topic {topic} was {} and is now {}", text(set), text(now.as_ref())));
        line = match set {
            Some(value) => line.set(format!("{key}={value}")),
            None => line.reset(key),
        };
    }
    Ok((!texts.is_empty()).then(|| (texts.join(", and "), Some(line.build()))))
}

/// A broker reports a value as it has parsed it: a list without spaces, and a number in its plain form.
fn normalized(value: &str) -> Vec<String> {
    let items = value.split(',').map(str::trim);
    items
        .map(|part| part.parse::<f64>().map_or_else(|_| part.to_ascii_lowercase(), |number| number.to_string()))
        .collect()
}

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
