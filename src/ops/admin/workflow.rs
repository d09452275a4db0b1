//! The steps between making a plan and applying it: storing it, finding it again, and checking that it may be applied.

use crate::client::Client;
use crate::engine::{Confirmed, LiveStore};
use crate::ops::cluster::connection::{bootstrap_list, confirm_cluster};
use crate::ops::offline::repeated_options;
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::LivePlan;
use crate::present::command_line::short_hash;
use crate::terms::shell;

/// Stores a plan so that its hash can apply it, and returns the hash. A read-only session stores nothing.
pub(crate) fn store_live_plan(context: &Context, plan: &LivePlan) -> Result<String, OpError> {
    if context.forbidden().is_some() {
        return Ok(plan.hash());
    }
    Ok(LiveStore::new(&context.state_dir()?.value).keep(plan)?)
}

/// Returns the stored plan whose hash starts with `prefix`, and its full hash.
pub(crate) fn find_live_plan(
    context: &Context,
    prefix: &str,
) -> Result<(String, LivePlan), OpError> {
    Ok(LiveStore::new(&context.state_dir()?.value).find(prefix)?)
}

/// Returns a stored plan like [`find_live_plan`], but fails if it does something other than the command `arguments`.
pub(crate) fn find_matching_plan(
    context: &Context,
    prefix: &str,
    arguments: &str,
    matches_command: impl Fn(&LivePlan) -> bool,
) -> Result<(String, LivePlan), OpError> {
    let (hash, plan) = find_live_plan(context, prefix)?;
    if matches_command(&plan) {
        return Ok((hash, plan));
    }
    let message = format!(
        "plan {} belongs to a different command ({})",
        short_hash(&hash),
        plan.description()
    );
    Err(OpError::usage(message)
        .code(ErrorCode::PlanMismatch)
        .hint(format!(
            "Nothing was changed. Show this command's own plan and hash: {}",
            krescue_command(context, arguments)
        )))
}

/// Returns why the session or the host's policy forbids applying `plan`, if it does.
pub(super) fn policy_refusal(
    context: &Context,
    plan: &LivePlan,
    confirmed: Confirmed,
) -> Option<String> {
    let (policy, class) = (&context.settings.policy, plan.class());
    let yes_to_all = policy.forbids_yes_to_all();
    let rule = policy.no_classes.iter().find(|rule| rule.value == class);
    context
        .forbidden()
        .or(yes_to_all.filter(|_| confirmed == Confirmed::YesToAll))
        .or_else(|| Some(format!("class {class:?} is forbidden ({})", rule?.place)))
}

/// Returns the refusal that applying a new plan by its hash is certain to meet, if any. This sends no request.
pub(crate) fn known_refusal(
    context: &Context,
    client: &Client,
    plan: &LivePlan,
) -> Option<OpError> {
    let cluster_id = plan.cluster_id.as_deref();
    policy_refusal(context, plan, Confirmed::ByHash)
        .map(|why| OpError::refused(why).code(ErrorCode::ReadOnly))
        .or_else(|| confirm_cluster(client, cluster_id, cluster_id).err())
}

/// Returns the command of Kafka's own tools that makes the same change as `plan`.
pub(crate) fn kafka_equivalent(context: &Context, client: &Client, plan: &LivePlan) -> String {
    plan.kafka_command(&client_options(context, client))
}

/// Returns the options with which Kafka's own tools reach the cluster of `client`.
pub(crate) fn client_options(context: &Context, client: &Client) -> String {
    kafka_options(context, &bootstrap_list(client))
}

/// Returns the options with which Kafka's own tools connect to the brokers in `bootstrap`.
pub fn kafka_options(context: &Context, bootstrap: &str) -> String {
    format!(
        "--bootstrap-server {bootstrap}{}",
        command_config_option(context),
        bootstrap = shell::quote(bootstrap)
    )
}

/// Returns a krescue command with the options that select the same broker, cluster and state dir as this run.
pub(crate) fn krescue_command(context: &Context, arguments: &str) -> String {
    let bootstrap = context.bootstrap.as_deref().map(shell::quote);
    let bootstrap = bootstrap.map_or_else(String::new, |list| format!(" --bootstrap {list}"));
    format!(
        "krescue{}{bootstrap}{} {arguments}",
        repeated_options(context),
        command_config_option(context)
    )
}

fn command_config_option(context: &Context) -> String {
    let file = context.command_config.as_ref();
    file.map_or_else(String::new, |file| {
        format!(" --command-config {}", shell::quote(file.as_os_str()))
    })
}
