//! Plans the changes or the restores of several topics as one.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::plan_request;
use crate::client::Client;
use crate::engine::LiveStore;
use crate::ops::{Context, OpError};
use crate::plan::loss::LossAccount;
use crate::plan::{AdminChange, AdminPlan, AdminRequest, CombinedPlan};

pub(crate) async fn plan_topics(
    context: &Context,
    client: &Client,
    requests: &[AdminRequest],
) -> Result<AdminPlan, OpError> {
    let skipped = not_to_restore(context, client, requests).await?;
    let mut parts = Vec::new();
    let mut loss = LossAccount::default();
    for request in requests {
        if !matches!(request, AdminRequest::Restore { topic } if skipped.contains(topic)) {
            let draft = plan_request(context, client, request).await?;
            parts.push(draft.plan);
            loss.merge(draft.loss.entries);
            loss.unchecked.extend(draft.loss.unchecked);
            loss.lower_limits.extend(draft.loss.lower_limits);
        }
    }
    if parts.is_empty() {
        let text = "no previous settings of these topics are saved on this host";
        return Err(super::nothing_to_restore(context, text.to_owned()));
    }
    Ok(AdminPlan::new(AdminChange::Combined(Arc::new(CombinedPlan { parts, quotas: Vec::new(), skipped })), loss))
}

/// Returns the topics of a restore that have no saved change, or only one from before the plan that is being undone.
/// That plan never reached them, or an interrupted restore has.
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
    let store = LiveStore::new(&context.state_dir()?.value);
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
