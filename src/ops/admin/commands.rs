//! The commands that reach the same cluster as this run, of krescue and of Kafka's own tools.

use crate::client::Client;
use crate::ops::Context;
use crate::ops::cluster::connection::{bootstrap_list, uses_broker_login};
use crate::ops::offline::planning_options;
use crate::terms::{CommandLine, shell};

/// Returns the options with which Kafka's own tools reach the cluster of `client`.
pub(crate) fn client_options(context: &Context, client: &Client) -> String {
    kafka_options(context, &bootstrap_list(client))
}

/// Returns the options with which Kafka's own tools connect to the brokers in `bootstrap`.
pub(crate) fn kafka_options(context: &Context, bootstrap: &str) -> String {
    // Kafka's tools cannot use the broker's login, so the operator has to name a file.
    let login =
        if uses_broker_login(context) { " --command-config FILE".to_owned() } else { command_config_option(context) };
    format!("--bootstrap-server {}{login}", shell::quote(bootstrap))
}

/// Returns the command for this run's cluster with these quoted `arguments`.
pub(crate) fn krescue_command(context: &Context, arguments: &str) -> String {
    format!("{} {arguments}", CommandLine::dashboard().with(&planning_options(context)))
}

/// Returns the `--command-config` option with a leading space, or nothing if it was not given.
pub(in crate::ops) fn command_config_option(context: &Context) -> String {
    let file = context.command_config.as_ref();
    file.map_or_default(|file| format!(" --command-config {}", shell::quote(file.as_os_str())))
}
