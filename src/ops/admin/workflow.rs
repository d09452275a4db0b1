//! The commands that reach the same cluster as this run, of krescue and of Kafka's own tools.

use crate::client::Client;
use crate::ops::Context;
use crate::ops::cluster::connection::bootstrap_list;
use crate::ops::mirror::request::command_config_option;
use crate::ops::offline::repeated_options;
use crate::terms::shell;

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
