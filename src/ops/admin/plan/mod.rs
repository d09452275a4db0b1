//! Turns a request into a plan for the running cluster. Planning only reads from the brokers.
//!
//! This file has the entry point, and the checks that all plans share.

pub(crate) mod log_dirs;
mod records;
mod settings;

use crate::client::{Alter, Client, ClientError};
use crate::ops::admin::abort;
use crate::ops::admin::apply::config_changes_of;
use crate::ops::admin::loss::LiveDraft;
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::{AdminRequest, LiveAction, LiveLoss, LiveMirrors, LivePlan, MoveLimits};

pub(crate) use log_dirs::cordoned;
pub(crate) use records::plan_deletions;
pub(crate) use settings::{nothing_to_restore, plan_quota, plan_topics, saved_topic_changes, unreadable_changes};

/// Makes the plan of a request, with its loss account. The brokers validate a config change first, without applying it.
///
/// # Errors
///
/// No broker answers, or the request is invalid or cannot be met.
pub(crate) async fn plan_request(
    context: &Context,
    client: &Client,
    request: &AdminRequest,
) -> Result<LiveDraft, OpError> {
    let LiveDraft { mut plan, loss } = match request {
        AdminRequest::Configs { topic, set, reset } => settings::plan_set_configs(client, topic, set, reset).await?,
        AdminRequest::Restore { topic } => settings::plan_restore_configs(context, client, topic).await?,
        AdminRequest::DeleteRecords { .. } | AdminRequest::DeleteTopicRecords { .. } => {
            return Err(OpError::usage("a deletion of records cannot share a plan with another change"));
        }
        AdminRequest::Move { partition, broker, to } => {
            log_dirs::plan_move(client, partition, *broker, to.as_deref()).await?.into()
        }
        AdminRequest::Quota { client_id, cap } => {
            return Ok(settings::plan_client_quota(context, client, client_id.as_deref(), *cap).await?.into());
        }
        AdminRequest::Cordon { broker, dir, on } => log_dirs::plan_cordon(client, *broker, dir, *on).await?.into(),
        AdminRequest::AbortTransaction { partition, start_offset } => {
            abort::plan(client, partition, *start_offset).await?.into()
        }
        AdminRequest::Balance { broker, tolerance } => {
            log_dirs::plan_balance(client, *broker, *tolerance, MoveLimits::default()).await?.into()
        }
    };
    if plan.restores.is_some() {
        // The unreadable change may be newer than the one that this plan restores.
        plan.notes.extend(unreadable_changes(context));
    }
    if let Some(topic) = plan.topic().map(str::to_owned) {
        let id = topic_id(client, &topic).await?;
        // If the topic id has changed, the saved values belong to a deleted topic of the same name.
        let kept = saved_topic_changes(context, &topic).into_iter();
        let mut kept = kept.filter(|kept| Some(&kept.hash) == plan.restores.as_ref());
        plan.made_anew = kept.any(|kept| is_recreated(&kept.plan, id.as_ref()));
        plan.topic_id = id;
    }
    if let Some((resource, changes)) = config_changes_of(&plan.act) {
        let checked = client.alter_configs(&resource, &changes, Alter::Validate).await;
        checked.map_err(|error| match error {
            ClientError::Refused { .. } => OpError::refused(error.in_one_line())
                .code(ErrorCode::RequestRejected)
                .hint("The broker rejected this change. Nothing was changed."),
            other => other.into(),
        })?;
    }
    Ok(LiveDraft { plan, loss })
}

/// Returns a topic's id, or `None` if the brokers do not report it.
pub(crate) async fn topic_id(client: &Client, topic: &str) -> Result<Option<String>, ClientError> {
    let metadata = client.metadata(Some(&[topic.to_owned()])).await?;
    Ok(metadata.topic_ids.get(topic).map(ToString::to_string))
}

/// Returns whether the plan was made for an earlier topic with the same name and a different id.
pub(crate) fn is_recreated(plan: &LivePlan, id: Option<&String>) -> bool {
    plan.topic_id.as_ref().zip(id).is_some_and(|(then, now)| then != now)
}

/// Returns a plan that deletes nothing.
pub(crate) fn lossless_plan(cluster_id: Option<String>, act: LiveAction, restores: Option<String>) -> LivePlan {
    LivePlan {
        schema: 1,
        topic_id: None,
        made_anew: false,
        cluster_id,
        act,
        restores,
        loss: LiveLoss { bytes: Some(0), records: Some(0) },
        groups: Vec::new(),
        groups_unasked: Vec::new(),
        notes: Vec::new(),
        deletes_later: false,
        mirrors: LiveMirrors::default(),
    }
}
