//! The steps between making a plan and applying it: storing it, finding it again, and naming its commands.

use super::account::AdminPlan;
use crate::client::Client;
use crate::engine::LiveStore;
use crate::ops::cluster::connection::bootstrap_list;
use crate::ops::mirror::request::command_config_option;
use crate::ops::offline::repeated_options;
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::LivePlan;
use crate::present::command_line::short_hash;
use crate::terms::shell;

/// Stores a plan with its account so that its hash can apply it, and returns the hash. A read-only session stores
/// nothing.
pub(crate) fn store_live_plan(context: &Context, made: &AdminPlan) -> Result<String, OpError> {
    if context.forbidden().is_some() {
        return Ok(made.plan.hash());
    }
    let store = LiveStore::new(&context.state_dir()?.value);
    let hash = store.keep(&made.plan)?;
    store.save_loss(&hash, &made.loss)?;
    Ok(hash)
}

/// Returns the stored plan whose hash starts with `prefix`, and its full hash.
pub(crate) fn find_live_plan(context: &Context, prefix: &str) -> Result<(String, LivePlan), OpError> {
    Ok(LiveStore::new(&context.state_dir()?.value).find(prefix)?)
}

/// Returns a stored plan with its account, but fails if it does something other than the command `arguments`.
pub(crate) fn find_matching_plan(
    context: &Context,
    prefix: &str,
    arguments: &str,
    matches_command: impl Fn(&LivePlan) -> bool,
) -> Result<(String, AdminPlan), OpError> {
    let (hash, plan) = find_live_plan(context, prefix)?;
    if matches_command(&plan) {
        let loss = LiveStore::new(&context.state_dir()?.value).loss_of(&hash, &plan);
        return Ok((hash, AdminPlan { plan, loss }));
    }
    Err(other_command(context, (&hash, &plan.description()), arguments))
}

/// Returns the error for a stored plan that does `what`, which is not what the command `arguments` does.
pub(crate) fn other_command(context: &Context, (hash, what): (&str, &str), arguments: &str) -> OpError {
    let hash = short_hash(hash);
    OpError::usage(format!("plan {hash} belongs to a different command ({what})")).code(ErrorCode::PlanMismatch).hint(
        format!("Nothing was changed. Show this command's own plan and hash: {}", krescue_command(context, arguments)),
    )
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
    format!("--bootstrap-server {bootstrap}{}", command_config_option(context), bootstrap = shell::quote(bootstrap))
}

/// Returns a krescue command with the options that select the same broker, cluster and state dir as this run.
pub(crate) fn krescue_command(context: &Context, arguments: &str) -> String {
    let bootstrap = context.bootstrap.as_deref().map(shell::quote);
    let bootstrap = bootstrap.map_or_else(String::new, |list| format!(" --bootstrap {list}"));
    format!("krescue{}{bootstrap}{} {arguments}", repeated_options(context), command_config_option(context))
}
