//! Plans to set, reset or restore a topic's configs.

use std::collections::BTreeMap;

use crate::client::{Client, ConfigEntry};
use crate::engine::{ActiveChange, LiveStore};
use crate::ops::admin::account::{LiveDraft, name_offline_replicas};
use crate::ops::admin::facts::{key_change, topic_values};
use crate::ops::admin::groups_below::groups_below;
use crate::ops::admin::inherited::resolve_inherited;
use crate::ops::admin::loss::{Settings, loss_of};
use crate::ops::admin::lower_limit::lower_limit;
use crate::ops::admin::mirrors::mirrors_below;
use crate::ops::admin::rules::broken_rules;
use crate::ops::admin::split_transactions::name_split_transactions;
use crate::ops::{Context, ErrorCode, OpError, clock};
use crate::plan::loss::{LossAccount, Unchecked};
use crate::plan::{KeyChange, LiveAction, LivePlan};
use crate::present::admin::report::inherited_text;

/// Plans to set the configs in `set` and to remove the topic's own values of those in `reset`.
pub(super) async fn set(
    client: &Client,
    topic: &str,
    set: &[(String, String)],
    reset: &[String],
) -> Result<LiveDraft, OpError> {
    let values = topic_values(client, topic).await?;
    let set = set.iter().map(|(key, value)| key_change(&values, key, Some(value.clone())));
    let reset = reset.iter().map(|key| key_change(&values, key, None));
    let changes = set.chain(reset).collect();
    plan(client, topic, values, changes, None).await
}

/// Plans to restore the values from before krescue's last change of the topic.
pub(super) async fn restore(context: &Context, client: &Client, topic: &str) -> Result<LiveDraft, OpError> {
    let kept = saved_topic_changes(context, topic);
    let cluster_id = client.metadata(Some(&[])).await?.cluster_id;
    // The newest change is the one in effect, so it is restored first.
    let last = kept.iter().rfind(|kept| kept.plan.cluster_id == cluster_id);
    let last = last.ok_or_else(|| {
        super::nothing_to_restore(context, format!("no previous settings of topic {topic} are saved on this host"))
    })?;
    let Some(LiveAction::TopicConfigs { changes, .. }) = last.plan.inverse() else {
        return Err(OpError::failed("the saved plan cannot be reversed").code(ErrorCode::CannotUndo));
    };
    let values = topic_values(client, topic).await?;
    let changes = changes.into_iter().map(|change| key_change(&values, &change.key, change.value)).collect();
    let hash = Some(last.hash.clone());
    plan(client, topic, values, changes, hash).await
}

async fn plan(
    client: &Client,
    topic: &str,
    mut values: BTreeMap<String, ConfigEntry>,
    changes: Vec<KeyChange>,
    restores: Option<String>,
) -> Result<LiveDraft, OpError> {
    let metadata = client.metadata(Some(&[topic.to_owned()])).await?;
    reject_duplicates(&changes)?;
    resolve_inherited(client, &mut values, &changes).await;
    let deleted = loss_of(client, &metadata, &values, &changes, clock::now()).await?;
    let settings = Settings { values: &values, changes: &changes };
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
    let mut plan = LivePlan {
        schema: 1,
        topic_id: None,
        made_anew: false,
        cluster_id: metadata.cluster_id.clone(),
        act: LiveAction::TopicConfigs { topic: topic.to_owned(), changes },
        restores,
        deletes_later: false,
        loss: deleted.amount,
        groups: groups.below,
        groups_unasked: groups.unchecked,
        notes,
        mirrors,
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
        loss = LossAccount::of_admin_plan(&plan);
    }
    loss.unchecked.extend(deleted.is_partial.then_some(Unchecked::Config));
    if let Some(limit) = lowered {
        plan.note_lower_limit();
        loss.lower_limits.push(limit);
    }
    name_split_transactions(client, &metadata, &mut loss).await;
    name_offline_replicas(client, &metadata, &mut loss).await;
    Ok(LiveDraft { plan, loss })
}

/// Returns the changes of a topic whose old values are saved, oldest first.
pub(crate) fn saved_topic_changes(context: &Context, topic: &str) -> Vec<ActiveChange> {
    let Some(dir) = &context.settings.state_dir else {
        return Vec::new();
    };
    let mut kept = LiveStore::new(&dir.value).active_changes();
    kept.retain(|kept| matches!(&kept.plan.act, LiveAction::TopicConfigs { topic: of, .. } if of == topic));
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
