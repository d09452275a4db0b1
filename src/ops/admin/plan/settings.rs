//! Plans to set, remove or restore the configs of one or more topics, or a producer quota.
//!
//! A *restore* sets the old values that krescue saved when it made a change. The changes of several topics form one
//! plan. Kafka has quotas on several *levels*, such as a client id or the default for all users, and applies only one.
//! So a plan also lowers a level that would override the requested quota.

use std::collections::BTreeMap;

use super::finish_change;
use crate::client::Client;
use crate::context::clock;
use crate::engine::{ActiveChange, AdminStore};
use crate::ops::admin::facts::{key_change, producer_quotas, quota_enforcer, topic_config_entries};
use crate::ops::admin::gate::broken_rules;
use crate::ops::admin::loss::{ChangedSettings, estimate_config_loss, name_offline_replicas, name_split_transactions};
use crate::ops::admin::topic_limits::{describe_lowered_limit, resolve_inherited};
use crate::ops::admin::unread_records::{groups_behind_cuts, mirrors_behind_cuts};
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::loss::{LossAccount, Unchecked};
use crate::plan::{
    AdminAction, AdminChange, AdminPlan, AdminPlanKind, AdminRequest, KeyChange, QuotaChange, QuotaEnforcer,
    QuotaLevel, QuotaLimit,
};
use crate::present::admin::{inherited_text, other_quotas_text, quota_change_note, quota_doubt_text};
use crate::present::text::sentence;

/// Plans to change or to restore the config of one topic.
pub(super) async fn plan_topic(
    context: &Context,
    client: &Client,
    request: &AdminRequest,
) -> Result<AdminPlan, OpError> {
    match request {
        AdminRequest::Configs { topic, set, reset } => {
            let set = set.iter().map(|(key, value)| (key.clone(), Some(value.clone())));
            let reset = reset.iter().map(|key| (key.clone(), None));
            plan_config_changes(context, client, topic, set.chain(reset).collect(), None).await
        }
        AdminRequest::Restore { topic } => plan_restore_configs(context, client, topic).await,
        _ => Err(OpError::usage("only changes of topic configs can share a plan with each other")),
    }
}

/// Plans to restore the values from before krescue's last change of the topic.
async fn plan_restore_configs(context: &Context, client: &Client, topic: &str) -> Result<AdminPlan, OpError> {
    let saved = saved_topic_changes(context, topic);
    let cluster_id = client.metadata(Some(&[])).await?.cluster_id;
    // The newest change is the one in effect, so it is restored first.
    let last = saved.iter().rfind(|saved| saved.plan.cluster_id == cluster_id);
    let last = last.ok_or_else(|| {
        nothing_to_restore(context, format!("no previous settings of topic {topic} are saved on this host"))
    })?;
    let Some(AdminAction::TopicConfigs { changes, .. }) = last.plan.inverse() else {
        return Err(OpError::failed("the saved plan cannot be reversed").code(ErrorCode::CannotUndo));
    };
    let new_values = changes.into_iter().map(|change| (change.key, change.value)).collect();
    plan_config_changes(context, client, topic, new_values, Some(last.hash.clone())).await
}

/// Plans to give each key its new value. `None` removes the topic's own value. `restores` is the hash of the change
/// that this one undoes. The plan lists what Kafka will delete: each partition's oldest records (`heads`), and the
/// groups and mirrors that have not read up to the new log start offsets (the *cuts*).
async fn plan_config_changes(
    context: &Context,
    client: &Client,
    topic: &str,
    new_values: Vec<(String, Option<String>)>,
    restores: Option<String>,
) -> Result<AdminPlan, OpError> {
    let mut values = topic_config_entries(client, topic).await?;
    let changes: Vec<_> = new_values.into_iter().map(|(key, value)| key_change(&values, &key, value)).collect();
    let metadata = client.metadata(Some(&[topic.to_owned()])).await?;
    reject_duplicates(&changes)?;
    resolve_inherited(client, &mut values, &changes).await;
    let deleted = estimate_config_loss(client, &metadata, &values, &changes, clock::now()).await?;
    let settings = ChangedSettings { values: &values, changes: &changes };
    // If the topic will keep less, `lowered` says when Kafka starts to delete. The groups' `commits` are reused below.
    let (lowered, commits) = describe_lowered_limit(client, &metadata, topic, &settings, &deleted).await?.unzip();
    let inherited = changes.iter().filter(|change| change.removes_own_value());
    let inherited = inherited.filter_map(|change| {
        Some(inherited_text(&change.key, values.get(&change.key)?.value_without_override.as_ref()?))
    });
    let notes = inherited.chain(deleted.notes).collect();
    // Only ranges that cover all deleted records can show that a mirror has copied them. They do not if the change has
    // effects that cannot be predicted (`is_partial`), or makes the log cleaner act sooner.
    let all_deleted_ranges = if deleted.is_partial || deleted.compacts_sooner { None } else { deleted.ranges.as_ref() };
    let mirrors = mirrors_behind_cuts(client, topic, all_deleted_ranges).await?;
    let mut groups = groups_behind_cuts(client, deleted.ranges.as_ref(), commits).await?;
    if deleted.is_partial && deleted.ranges.is_some() {
        let text = "the config can delete further records, which other groups may not have read";
        groups.unchecked.push(text.to_owned());
    }
    let act = AdminAction::TopicConfigs { topic: topic.to_owned(), changes };
    let mut plan = AdminChange {
        restores,
        loss: deleted.amount,
        groups: groups.below,
        groups_unasked: groups.unchecked,
        notes,
        mirrors,
        ..AdminChange::lossless(metadata.cluster_id.clone(), act)
    };
    // A setting that would have no useful effect only gets a note, because Kafka accepts it.
    let broken = broken_rules(client, &plan).await;
    plan.notes.extend(broken);
    let mut loss = LossAccount::of_deleted_heads(&plan, &deleted.heads);
    if deleted.is_estimated && !loss.entries.is_empty() {
        loss.unchecked.insert(Unchecked::RecordSizes);
    }
    // If the ranges are unknown, empty `heads` prove nothing, because the brokers may have listed no partition of the
    // topic. The account then uses the plan's totals.
    if deleted.ranges.is_none() && loss.proves_no_loss() {
        loss = LossAccount::of_admin_change(&plan);
    }
    loss.unchecked.extend(deleted.is_partial.then_some(Unchecked::Config));
    if let Some(limit) = lowered {
        plan.note_lower_limit();
        loss.lower_limits.push(limit);
    }
    name_split_transactions(client, &metadata, &mut loss).await;
    name_offline_replicas(client, &metadata, &mut loss).await;
    Ok(AdminPlan::of_change(finish_change(context, client, plan).await?, loss))
}

/// Returns the changes of a topic whose old values are saved, oldest first.
pub(crate) fn saved_topic_changes(context: &Context, topic: &str) -> Vec<ActiveChange> {
    let mut saved = context.admin_store().map_or_default(|store| store.active_changes());
    saved.retain(|saved| matches!(&saved.plan.act, AdminAction::TopicConfigs { topic: of, .. } if of == topic));
    saved
}

fn reject_duplicates(changes: &[KeyChange]) -> Result<(), OpError> {
    let mut keys = std::collections::BTreeSet::new();
    match changes.iter().find(|change| !keys.insert(&change.key)) {
        Some(change) => Err(OpError::usage(format!("the setting {} is given twice", change.key))
            .hint("Name each config once in --set and --reset.")),
        None => Ok(()),
    }
}

/// Plans the quota of `client_id`, or of all clients without their own. A default for users that overrides it changes too.
pub(super) async fn plan_quota(
    context: &Context,
    client: &Client,
    client_id: Option<&str>,
    cap: QuotaLimit,
) -> Result<AdminPlan, OpError> {
    let cluster_id = client.metadata(Some(&[])).await?.cluster_id;
    let mut current = producer_quotas(client).await?;
    let mut saved = saved_quota_changes(context, client_id, cluster_id.as_ref());
    // `levels` has the new value of each other level. Those that krescue has changed get their original values back,
    // from the oldest saved change. A level that would then override the new rate is set to that rate instead.
    let mut levels: BTreeMap<_, _> =
        saved.iter().rev().flat_map(|(_, others)| others).map(|quota| (quota.level.clone(), quota.before)).collect();
    let (bytes_per_s, restores) = match cap {
        QuotaLimit::Rate(rate) => {
            let mut original = current.clone();
            for (level, before) in &levels {
                original.set(level.clone(), *before);
            }
            levels.extend(original.level_to_lower(client_id, rate).map(|level| (level, Some(rate))));
            (Some(rate), None)
        }
        QuotaLimit::None => (None, None),
        QuotaLimit::Restore => {
            let (change, other_levels) = saved
                .pop()
                .ok_or_else(|| nothing_to_restore(context, "no previous quota is saved on this host".to_owned()))?;
            let Some(AdminAction::ProducerQuota { bytes_per_s, .. }) = change.plan.inverse() else {
                return Err(OpError::failed("the saved plan cannot be reversed").code(ErrorCode::CannotUndo));
            };
            levels = other_levels.into_iter().map(|quota| (quota.level, quota.before)).collect();
            (bytes_per_s, Some(change.hash))
        }
    };
    let quotas =
        levels.into_iter().map(|(level, bytes_per_s)| QuotaChange { before: current.get(&level), level, bytes_per_s });
    let quotas: Vec<_> = quotas.filter(|quota| quota.before != quota.bytes_per_s).collect();
    let before = current.get(&QuotaLevel::of_client(client_id));
    let act = AdminAction::ProducerQuota { client_id: client_id.map(str::to_owned), bytes_per_s, before };
    let mut plan = AdminChange { restores, ..AdminChange::lossless(cluster_id, act) };
    current.apply(&plan.act, &quotas);
    plan.notes.extend(quotas.iter().map(quota_change_note));
    plan.notes.extend(other_quotas_text(&current, client_id, bytes_per_s).as_deref().map(sentence));
    if bytes_per_s.is_some() {
        let enforcer = quota_enforcer(client).await;
        if let (QuotaEnforcer::Plugin { .. }, Some(doubt)) = (&enforcer, quota_doubt_text(&enforcer)) {
            plan.notes.push(format!("The quota may have no effect: {doubt}."));
        }
    }
    if plan.restores.is_some() {
        plan.notes.extend(unreadable_changes(context));
    }
    if quotas.is_empty() {
        return Ok(plan.into());
    }
    Ok(AdminPlan::new(AdminPlanKind::Quota { change: Box::new(plan), levels: quotas }, LossAccount::default()))
}

/// Returns the saved changes of this client's quota, oldest first, each with its other levels.
fn saved_quota_changes(
    context: &Context,
    client_id: Option<&str>,
    cluster_id: Option<&String>,
) -> Vec<(ActiveChange, Vec<QuotaChange>)> {
    let Some(store) = context.admin_store() else {
        return Vec::new();
    };
    let of_client = store.active_changes().into_iter().filter(|change| {
        let is_same_client =
            matches!(&change.plan.act, AdminAction::ProducerQuota { client_id: of, .. } if of.as_deref() == client_id);
        is_same_client && change.plan.cluster_id.as_ref() == cluster_id
    });
    let with_levels = |change: ActiveChange| {
        let levels = store.combination(&change.hash).map(|combination| combination.quotas);
        (change, levels.unwrap_or_default())
    };
    of_client.map(with_levels).collect()
}

/// Joins the config changes or restores of several topics into one plan.
pub(super) async fn plan_topics(
    context: &Context,
    client: &Client,
    requests: &[AdminRequest],
) -> Result<AdminPlan, OpError> {
    let skipped = topics_to_skip(context, client, requests).await?;
    let mut parts = Vec::new();
    let mut loss = LossAccount::default();
    for request in requests {
        if !matches!(request, AdminRequest::Restore { topic } if skipped.contains(topic)) {
            let draft = plan_topic(context, client, request).await?;
            parts.extend_from_slice(draft.parts());
            loss.merge(draft.loss.entries);
            loss.unchecked.extend(draft.loss.unchecked);
            loss.lower_limits.extend(draft.loss.lower_limits);
        }
    }
    if parts.is_empty() {
        let text = "no previous settings of these topics are saved on this host";
        return Err(nothing_to_restore(context, text.to_owned()));
    }
    Ok(AdminPlan::new(AdminPlanKind::Topics { parts, skipped }, loss))
}

/// Returns the topics that a restore of several topics must skip: those with no saved change, or only one that is older
/// than the plan being undone. Either that plan failed before it changed them, or an interrupted restore has already
/// set them back. Restoring them would undo an unrelated change.
async fn topics_to_skip(context: &Context, client: &Client, requests: &[AdminRequest]) -> Result<Vec<String>, OpError> {
    let topics = requests.iter().filter_map(|request| match request {
        AdminRequest::Restore { topic } => Some(topic.clone()),
        _ => None,
    });
    let mut topics: Vec<String> = topics.collect();
    if topics.is_empty() {
        return Ok(topics);
    }
    let cluster_id = client.metadata(Some(&[])).await?.cluster_id;
    let store = AdminStore::new(&context.state_dir()?.value);
    let mut newest = BTreeMap::new();
    for saved in store.active_changes().iter().filter(|change| change.plan.cluster_id == cluster_id) {
        if let Some(topic) = topics.iter().find(|topic| saved.plan.topic() == Some(topic.as_str())) {
            newest.insert(topic.clone(), (saved.since, store.combination(&saved.hash)));
        }
    }
    topics.retain(|topic| {
        let Some((changed_at, own_plan)) = newest.get(topic) else { return true };
        let later = newest.values().filter(|(at, plan)| at > changed_at && plan != own_plan);
        later.filter_map(|(_, plan)| plan.as_ref()).any(|later_plan| later_plan.topics.contains(topic))
    });
    Ok(topics)
}

/// Returns a message for each saved change in the state dir that cannot be read.
pub(crate) fn unreadable_changes(context: &Context) -> Vec<String> {
    context.admin_store().map_or_default(|store| store.unreadable_change_warnings())
}

/// Returns the error of a restore that found no saved value. `text` applies only if all saved changes could be read.
pub(crate) fn nothing_to_restore(context: &Context, text: String) -> OpError {
    match unreadable_changes(context).as_slice() {
        [] => OpError::refused(text).code(ErrorCode::CannotUndo).hint(
            "krescue saves previous values only for its own changes, in the state dir of the host \
             where it ran.",
        ),
        unreadable => OpError::refused(unreadable.join("; ")).code(ErrorCode::StateDamaged),
    }
}
