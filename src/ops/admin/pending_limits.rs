//! Keeps the *pending limits* in the state dir: retention settings that were chosen while the broker was down.
//!
//! They cannot be sent until a broker answers. The *route*, krescue's list of steps back to a serving broker, sends
//! them then. Each is forgotten once it is in effect, or once a newer change replaces it.

use std::path::Path;

use super::facts::topic_config_entries;
use crate::client::Client;
use crate::engine::RouteStore;
use crate::host::Host;
use crate::host::pod::Pod;
use crate::ops::offline::gate::check_may_change;
use crate::ops::offline::repeated_options;
use crate::ops::{Context, OpError};
use crate::plan::{AdminAction, AdminPlan, PendingLimit};
use crate::present::route::limit_settings_text;
use crate::terms::CommandLine;

fn store(context: &Context) -> Result<RouteStore, OpError> {
    Ok(store_in(&context.state_dir()?.value))
}

pub(crate) fn store_in(state_dir: &Path) -> RouteStore {
    RouteStore::new(Pod::current().map_or(state_dir, |pod| pod.route_dir(state_dir)))
}

/// Returns the limits that wait for a broker of this host's cluster.
pub(crate) fn limits(context: &Context, host: &Host) -> Result<Vec<PendingLimit>, OpError> {
    match store(context) {
        Ok(store) => Ok(store.limits(host.identity.cluster_id.as_deref())?),
        Err(_) => Ok(Vec::new()),
    }
}

/// Keeps `limits` in place of any earlier ones for their topics. `None`: the policy has no rule for this command.
pub(crate) fn keep(context: &Context, host: &Host, limits: &[PendingLimit]) -> Result<(), OpError> {
    check_may_change(context, "a limit for after the start", None)?;
    Ok(store(context)?.save_limits(host.identity.cluster_id.as_deref(), limits)?)
}

/// Forgets the limit of `topic`. Returns whether it had one.
pub(crate) fn forget(context: &Context, host: &Host, topic: &str) -> Result<bool, OpError> {
    check_may_change(context, "dropping a limit for after the start", None)?;
    Ok(store(context)?.drop_limit(host.identity.cluster_id.as_deref(), topic)?)
}

/// Forgets the limits of the topics whose retention `plan` has just set. The newer decision counts.
pub(super) fn forget_replaced(context: &Context, plan: &AdminPlan) -> Result<(), OpError> {
    let store = store(context)?;
    let waiting = store.limits(plan.cluster_id()).unwrap_or_default();
    for part in plan.parts() {
        let AdminAction::TopicConfigs { topic, changes } = &part.act else { continue };
        let shares_key = |limit: &PendingLimit| changes.iter().any(|change| limit.value(&change.key).is_some());
        if waiting.iter().any(|limit| limit.topic == *topic && shares_key(limit)) {
            store.drop_limit(plan.cluster_id(), topic)?;
        }
    }
    Ok(())
}

/// Returns the `limits` that the cluster does not have yet, or `None` if it does not answer.
pub(crate) async fn unmet(client: &Client, limits: &[PendingLimit]) -> Option<Vec<PendingLimit>> {
    let mut unmet = Vec::new();
    for limit in limits {
        let values = topic_config_entries(client, &limit.topic).await.ok()?;
        if !limit.is_met(|key| values.get(key)?.value.as_deref()?.parse().ok()) {
            unmet.push(limit.clone());
        }
    }
    Some(unmet)
}

/// Returns a sentence for each limit that waits, or the reason why they are unknown.
pub(crate) fn reminders(context: &Context, host: &Host) -> Vec<String> {
    let reminder = |limit: &PendingLimit| {
        let drop =
            CommandLine::retention().topic(&limit.topic).restore().after_start().with(&repeated_options(context));
        format!(
            "A limit waits for the broker: {}. The route sends it once the broker answers. To drop it, run: {drop}",
            limit_settings_text(limit)
        )
    };
    match limits(context, host) {
        Ok(limits) => limits.iter().map(reminder).collect(),
        Err(error) => vec![format!("The limits that wait for the broker cannot be read: {}", error.in_one_line())],
    }
}
