//! Makes temporary changes permanent, by deleting their saved values. Nothing is sent to the cluster.

use std::path::Path;

use super::route::Planned;
use crate::client::ClusterMetadata;
use crate::engine::LiveStore;
use crate::ops::admin::apply::ApplyResult;
use crate::ops::admin::plan::unreadable_changes;
use crate::ops::{Context, OpError};
use crate::plan::loss::LossAccount;
use crate::plan::{Class, ClusterAction, ClusterRequest};
use crate::present::admin::report::readable_description;

/// The plan covers the older changes too, because restoring one of them would undo the newest.
pub(super) fn plan(
    context: &Context,
    metadata: &ClusterMetadata,
    request: &ClusterRequest,
) -> Result<Planned, OpError> {
    let mut changes = LiveStore::new(&context.state_dir()?.value).active_changes();
    changes.retain(|it| it.plan.cluster_id == metadata.cluster_id && it.plan.keep_request().as_ref() == Some(request));
    let (plans, settings) = changes.into_iter().map(|it| (it.hash, readable_description(&it.plan))).unzip();
    Ok(Planned {
        action: ClusterAction::Keep { plans, settings },
        class: Class::A,
        loss: LossAccount::default(),
        notes: unreadable_changes(context),
    })
}

pub(super) fn apply(state_dir: &Path, plans: &[String]) -> Result<ApplyResult, OpError> {
    for hash in plans {
        LiveStore::new(state_dir).drop_old_values(hash)?;
    }
    let line = "the change is kept, and its old values remain only in the audit log";
    Ok(ApplyResult::new(vec![line.to_owned()], Vec::new()))
}
