//! Plans to set, remove or restore a producer quota, on the level that wins.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::make::lossless_plan;
use crate::client::Client;
use crate::engine::{ActiveChange, LiveStore};
use crate::ops::admin::facts::{producer_quotas, quota_enforcer};
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::loss::LossAccount;
use crate::plan::{
    AdminChange, AdminPlan, CombinedPlan, LiveAction, LivePlan, QuotaChange, QuotaEnforcer, QuotaLevel, QuotaLimit,
};
use crate::present::admin::quotas::{change_note, doubt_text, others_text};
use crate::present::text::sentence;

/// Plans the quota of `client_id`, or of all clients without their own. A default for users that overrides it changes too.
pub(crate) async fn plan_quota(
    context: &Context,
    client: &Client,
    client_id: Option<&str>,
    cap: QuotaLimit,
) -> Result<AdminPlan, OpError> {
    let cluster_id = client.metadata(Some(&[])).await?.cluster_id;
    let mut all = producer_quotas(client).await?;
    let mut saved = saved_changes(context, client_id, cluster_id.as_ref());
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
            let (kept, changed) = saved.pop().ok_or_else(|| {
                super::nothing_to_restore(context, "no previous quota is saved on this host".to_owned())
            })?;
            let Some(LiveAction::ProducerQuota { bytes_per_s, .. }) = kept.plan.inverse() else {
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
    let act = LiveAction::ProducerQuota { client_id: client_id.map(str::to_owned), bytes_per_s, before };
    let mut plan = lossless_plan(cluster_id, act, restores);
    all.apply(&plan.act, &quotas);
    plan.notes.extend(quotas.iter().map(change_note));
    plan.notes.extend(others_text(&all, client_id, bytes_per_s).as_deref().map(sentence));
    if bytes_per_s.is_some() {
        let enforcer = quota_enforcer(client).await;
        if let (QuotaEnforcer::Plugin { .. }, Some(doubt)) = (&enforcer, doubt_text(&enforcer)) {
            plan.notes.push(format!("The quota may have no effect: {doubt}."));
        }
    }
    if plan.restores.is_some() {
        plan.notes.extend(super::unreadable_changes(context));
    }
    if quotas.is_empty() {
        return Ok(plan.into());
    }
    let combined = CombinedPlan { parts: vec![plan], quotas, skipped: Vec::new() };
    Ok(AdminPlan::new(AdminChange::Combined(Arc::new(combined)), LossAccount::default()))
}

/// Like [`plan_quota`], for a single [`LivePlan`], which cannot hold the quota of a user.
pub(super) async fn plan(
    context: &Context,
    client: &Client,
    client_id: Option<&str>,
    cap: QuotaLimit,
) -> Result<LivePlan, OpError> {
    plan_quota(context, client, client_id, cap).await?.live().map(|plan| LivePlan::clone(plan)).ok_or_else(|| {
        OpError::refused("a default quota for users overrides the quota of a client id")
            .code(ErrorCode::RequestRejected)
            .hint("The quota command changes both.")
    })
}

/// Returns the saved changes of this client's quota, oldest first, each with its other levels.
fn saved_changes(
    context: &Context,
    client_id: Option<&str>,
    cluster_id: Option<&String>,
) -> Vec<(ActiveChange, Vec<QuotaChange>)> {
    let Some(dir) = &context.settings.state_dir else {
        return Vec::new();
    };
    let store = LiveStore::new(&dir.value);
    let ours = store.active_changes().into_iter().filter(|kept| {
        let same =
            matches!(&kept.plan.act, LiveAction::ProducerQuota { client_id: of, .. } if of.as_deref() == client_id);
        same && kept.plan.cluster_id.as_ref() == cluster_id
    });
    let with_levels = |kept: ActiveChange| {
        let levels = store.combination(&kept.hash).map(|combination| combination.quotas);
        (kept, levels.unwrap_or_default())
    };
    ours.map(with_levels).collect()
}
