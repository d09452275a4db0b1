//! Turns a request into a plan for the running cluster. Planning only reads from the brokers.

pub(crate) mod log_dirs;
mod records;
mod settings;

use crate::client::{AlterMode, Client, ClientError};
use crate::ops::admin::apply::config_changes_of;
use crate::ops::admin::cluster_admin::ClusterAdmin;
use crate::ops::admin::{abort, keep};
use crate::ops::leaders::{elect, groups, reassignments};
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::{AdminChange, AdminPlan, AdminRequest, MoveLimits};

pub(crate) use log_dirs::cordon_setting;
pub(crate) use settings::{nothing_to_restore, saved_topic_changes, unreadable_changes};

/// Makes the plan of a request, with the list of records that it deletes. `Several` holds config changes or deletions.
pub(super) async fn plan_request(admin: ClusterAdmin<'_>, request: &AdminRequest) -> Result<AdminPlan, OpError> {
    let ClusterAdmin { context, client, .. } = admin;
    let plan_of = |change| async move { finish_change(context, client, change).await.map(AdminPlan::from) };
    match request {
        AdminRequest::Configs { .. } | AdminRequest::Restore { .. } => {
            settings::plan_topic(context, client, request).await
        }
        AdminRequest::Quota { client_id, cap } => {
            settings::plan_quota(context, client, client_id.as_deref(), *cap).await
        }
        AdminRequest::Several(requests) if requests.first().and_then(AdminRequest::deletion_parts).is_none() => {
            settings::plan_topics(context, client, requests).await
        }
        AdminRequest::DeleteRecords { .. } | AdminRequest::DeleteTopicRecords { .. } | AdminRequest::Several(_) => {
            records::plan_deletions(client, request.parts()).await
        }
        AdminRequest::Move { partition, broker, to } => {
            plan_of(log_dirs::plan_move(client, partition, *broker, to.as_deref()).await?).await
        }
        AdminRequest::Cordon { broker, dir, on } => {
            plan_of(log_dirs::plan_cordon(client, *broker, dir, *on).await?).await
        }
        AdminRequest::AbortTransaction { partition, start_offset } => {
            plan_of(abort::plan(client, partition, *start_offset).await?).await
        }
        AdminRequest::Balance { broker, tolerance } => {
            plan_of(log_dirs::plan_balance(client, *broker, *tolerance, MoveLimits::default()).await?).await
        }
        AdminRequest::Elect(named) | AdminRequest::ElectBroker(_, named) => elect::plan(admin, request, named).await,
        AdminRequest::ResetGroups(named) => groups::plan_reset(admin, request, named, &[]).await,
        AdminRequest::ResetCommits { groups: named, only } => groups::plan_reset(admin, request, named, only).await,
        AdminRequest::CancelReassignments(named) => reassignments::plan(client, request, named).await,
        AdminRequest::KeepConfigs(_) | AdminRequest::KeepTopics(_) | AdminRequest::KeepQuota(_) => {
            keep::plan(admin, request).await
        }
    }
}

/// Adds the topic's id to a change, and lets the brokers validate a config change without applying it. `restores` is
/// the hash of the earlier change that this one undoes, and `made_anew` says that its topic was recreated since.
async fn finish_change(context: &Context, client: &Client, mut plan: AdminChange) -> Result<AdminChange, OpError> {
    if plan.restores.is_some() {
        // The unreadable change may be newer than the one that this plan restores.
        plan.notes.extend(unreadable_changes(context));
    }
    if let Some(topic) = plan.topic().map(str::to_owned) {
        let id = topic_id(client, &topic).await?;
        // If the topic id has changed, the saved values belong to a deleted topic of the same name.
        let saved = saved_topic_changes(context, &topic).into_iter();
        let mut saved = saved.filter(|saved| Some(&saved.hash) == plan.restores.as_ref());
        plan.made_anew = saved.any(|saved| is_recreated(&saved.plan, id.as_ref()));
        plan.topic_id = id;
    }
    if let Some((resource, changes)) = config_changes_of(&plan.act) {
        let checked = client.alter_configs(&resource, &changes, AlterMode::ValidateOnly).await;
        checked.map_err(|error| match error {
            ClientError::Refused { .. } => OpError::refused(error.in_one_line())
                .code(ErrorCode::RequestRejected)
                .hint("The broker rejected this change. Nothing was changed."),
            other => other.into(),
        })?;
    }
    Ok(plan)
}

/// Returns a topic's id, or `None` if the brokers do not report it.
pub(crate) async fn topic_id(client: &Client, topic: &str) -> Result<Option<String>, ClientError> {
    let metadata = client.metadata(Some(&[topic.to_owned()])).await?;
    Ok(metadata.topic_ids.get(topic).map(ToString::to_string))
}

/// Returns whether the plan was made for an earlier topic with the same name and a different id.
pub(crate) fn is_recreated(plan: &AdminChange, id: Option<&String>) -> bool {
    plan.topic_id.as_ref().zip(id).is_some_and(|(then, now)| then != now)
}
