//! Plans to set, remove or restore the configs of one or more topics, or a producer quota.
//!
//! A *restore* sets the old values that krescue saved when it made a change. The changes of several topics form one
//! plan. Kafka has quotas on several *levels*, such as a client id or the default for all users, and applies only one.
//! So a plan also lowers a level that would override the requested quota.

use std::collections::BTreeMap;

use super::validated;
use crate::client::Client;
use crate::context::clock;
use crate::engine::{ActiveChange, AdminStore};
use crate::ops::admin::facts::{key_change, producer_quotas, quota_enforcer, topic_values};
use crate::ops::admin::gate::broken_rules;
use crate::ops::admin::loss::{ChangedSettings, loss_of, name_offline_replicas, name_split_transactions};
use crate::ops::admin::topic_limits::{lower_limit, resolve_inherited};
use crate::ops::admin::unread_records::{groups_below, mirrors_below};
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
    let kept = saved_topic_changes(context, topic);
    let cluster_id = client.metadata(Some(&[])).await?.cluster_id;
    // The newest change is the one in effect, so it is restored first.
    let last = kept.iter().rfind(|kept| kept.plan.cluster_id == cluster_id);
    let last = last.ok_or_else(|| {
        nothing_to_restore(context, format!("no previous settings of topic {topic} are saved on this host"))
    })?;
    let Some(AdminAction::TopicConfigs { changes, .. }) = last.plan.inverse() else {
        return Err(OpError::failed("the saved plan cannot be reversed").code(ErrorCode::CannotUndo));
    };
    let new_values = changes.into_iter().map(|change| (change.key, change.value)).collect();
    plan_config_changes(context, client, topic, new_values, Some(last.hash.clone())).await
}

/// Plans to give each key its new value. `None` removes the topic's own value.
async fn plan_config_changes(
    context: &Context,
    client: &Client,
    topic: &str,
    new_values: Vec<(String, Option<String>)>,
    restores: Option<String>,
) -> Result<AdminPlan, OpError> {
    let mut values = topic_values(client, topic).await?;
    let changes: Vec<_> = new_values.into_iter().map(|(key, value)| key_change(&values, &key, value)).collect();
    let metadata = client.metadata(Some(&[topic.to_owned()])).await?;
    reject_duplicates(&changes)?;
    resolve_inherited(client, &mut values, &changes).await;
    let deleted = loss_of(client, &metadata, &values, &changes, clock::now()).await?;
    let settings = ChangedSettings { values: &values, changes: &changes };
    let (lowered, commits) = lower_limit(client, &metadata, topic, &settings, &deleted).await?.unzip();
    let inherited = changes.iter().filter(|change| change.removes_own_value());
    let inherited =
        inherited.filter_map(|change| Some(inherited_text(&change.key, values.get(&change.key)?.weaker.as_ref()?)));
    let notes = inherited.chain(deleted.notes).collect();
    let complete = if deleted.is_partial || deleted.compacts_sooner { None } else { deleted.ranges.as_ref() };
    let mirrors = mirrors_below(client, topic, complete).await?;
    let mut groups = groups_below(client, deleted.ranges.as_ref(), commits).await?;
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
    // The operator may overrule these, but krescue proposes no such plan.
    let broken = broken_rules(client, &plan).await;
    plan.notes.extend(broken);
    let mut loss = LossAccount::of_heads(&plan, &deleted.heads);
    if deleted.is_estimated && !loss.entries.is_empty() {
        loss.unchecked.insert(Unchecked::RecordSizes);
    }
    // The brokers may have listed no partition of the topic.
    if deleted.ranges.is_none() && loss.is_empty() {
        loss = LossAccount::of_admin_change(&plan);
    }
    loss.unchecked.extend(deleted.is_partial.then_some(Unchecked::Config));
    if let Some(limit) = lowered {
        plan.note_lower_limit();
        loss.lower_limits.push(limit);
    }
    name_split_transactions(client, &metadata, &mut loss).await;
    name_offline_replicas(client, &metadata, &mut loss).await;
    Ok(AdminPlan::of_change(validated(context, client, plan).await?, loss))
}

/// Returns the changes of a topic whose old values are saved, oldest first.
pub(crate) fn saved_topic_changes(context: &Context, topic: &str) -> Vec<ActiveChange> {
    let mut kept = context.admin_store().map_or_default(|store| store.active_changes());
    kept.retain(|kept| matches!(&kept.plan.act, AdminAction::TopicConfigs { topic: of, .. } if of == topic));
    kept
}

fn reject_duplicates(changes: &[KeyChange]) -> Result<(), OpError> {
    let mut seen = std::collections::BTreeSet::new();
    match changes.iter().find(|change| !seen.insert(&change.key)) {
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
    let mut all = producer_quotas(client).await?;
    let mut saved = saved_quota_changes(context, client_id, cluster_id.as_ref());
    // These levels get their values from before krescue back, as far as the new quota allows.
    let mut levels: BTreeMap<_, _> =
        saved.iter().rev().flat_map(|change| &change.1).map(|quota| (quota.level.clone(), quota.before)).collect();
    let (bytes_per_s, restores) = match cap {
        QuotaLimit::Rate(rate) => {
            let mut original = all.clone();
            for (level, before) in &levels {
                original.set(level.clone(), *before);
            }
            levels.extend(original.level_to_lower(client_id, rate).map(|level| (level, Some(rate))));
            (Some(rate), None)
        }
        QuotaLimit::None => (None, None),
        QuotaLimit::Restore => {
            let (kept, changed) = saved
                .pop()
                .ok_or_else(|| nothing_to_restore(context, "no previous quota is saved on this host".to_owned()))?;
            let Some(AdminAction::ProducerQuota { bytes_per_s, .. }) = kept.plan.inverse() else {
                return Err(OpError::failed("the saved plan cannot be reversed").code(ErrorCode::CannotUndo));
            };
            levels = changed.into_iter().map(|quota| (quota.level, quota.before)).collect();
            (bytes_per_s, Some(kept.hash))
        }
    };
    let quotas =
        levels.into_iter().map(|(level, bytes_per_s)| QuotaChange { before: all.get(&level), level, bytes_per_s });
    let quotas: Vec<_> = quotas.filter(|quota| quota.before != quota.bytes_per_s).collect();
    let before = all.get(&QuotaLevel::of_client(client_id));
    let act = AdminAction::ProducerQuota { client_id: client_id.map(str::to_owned), bytes_per_s, before };
    let mut plan = AdminChange { restores, ..AdminChange::lossless(cluster_id, act) };
    all.apply(&plan.act, &quotas);
    plan.notes.extend(quotas.iter().map(quota_change_note));
    plan.notes.extend(other_quotas_text(&all, client_id, bytes_per_s).as_deref().map(sentence));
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
    let ours = store.active_changes().into_iter().filter(|kept| {
        let same =
            matches!(&kept.plan.act, AdminAction::ProducerQuota { client_id: of, .. } if of.as_deref() == client_id);
        same && kept.plan.cluster_id.as_ref() == cluster_id
    });
    let with_levels = |kept: ActiveChange| {
        let levels = store.combination(&kept.hash).map(|combination| combination.quotas);
        (kept, levels.unwrap_or_default())
    };
    ours.map(with_levels).collect()
}

pub(super) async fn plan_topics(
    context: &Context,
    client: &Client,
    requests: &[AdminRequest],
) -> Result<AdminPlan, OpError> {
    let skipped = not_to_restore(context, client, requests).await?;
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
async fn not_to_restore(context: &Context, client: &Client, requests: &[AdminRequest]) -> Result<Vec<String>, OpError> {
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
        newest.get(topic).is_none_or(|(since, own)| {
            let mut later = newest.values().filter(|(at, other)| at > since && other != own);
            later.any(|(_, other)| other.as_ref().is_some_and(|combination| combination.topics.contains(topic)))
        })
    });
    Ok(topics)
}

pub(crate) fn unreadable_changes(context: &Context) -> Vec<String> {
    context.admin_store().map_or_default(|store| store.unreadable())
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
