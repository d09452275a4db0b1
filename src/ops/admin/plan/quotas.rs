//! Plans to set, remove or restore a producer quota.

use super::make::lossless_plan;
use crate::client::Client;
use crate::engine::{ActiveChange, LiveStore};
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::{LiveAction, LivePlan, QuotaLimit};

/// Plans the quota of `client_id`, or the default quota of all clients without one.
pub(super) async fn plan(
    context: &Context,
    client: &Client,
    client_id: Option<&str>,
    cap: QuotaLimit,
) -> Result<LivePlan, OpError> {
    let metadata = client.metadata(Some(&[])).await?;
    let before = client.producer_quota(client_id).await?;
    let (bytes_per_s, restores) = match cap {
        QuotaLimit::Rate(rate) => (Some(rate), None),
        QuotaLimit::None => (None, None),
        QuotaLimit::Restore => {
            let kept = newest_saved_change(context, client_id, metadata.cluster_id.as_ref()).ok_or_else(|| {
                super::nothing_to_restore(context, "no previous quota is saved on this host".to_owned())
            })?;
            let Some(LiveAction::ProducerQuota { bytes_per_s, .. }) = kept.plan.inverse() else {
                return Err(OpError::failed("the saved plan cannot be reversed").code(ErrorCode::CannotUndo));
            };
            (bytes_per_s, Some(kept.hash))
        }
    };
    let act = LiveAction::ProducerQuota { client_id: client_id.map(str::to_owned), bytes_per_s, before };
    Ok(lossless_plan(metadata.cluster_id, act, restores))
}

/// Returns the newest saved change of this client's quota.
fn newest_saved_change(
    context: &Context,
    client_id: Option<&str>,
    cluster_id: Option<&String>,
) -> Option<ActiveChange> {
    let dir = context.settings.state_dir.as_ref()?;
    let all = LiveStore::new(&dir.value).active_changes();
    all.into_iter().rfind(|kept| {
        let same =
            matches!(&kept.plan.act, LiveAction::ProducerQuota { client_id: of, .. } if of.as_deref() == client_id);
        same && kept.plan.cluster_id.as_ref() == cluster_id
    })
}
