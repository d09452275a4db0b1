//! `cordon`: stops a running broker from placing new replicas in a log dir, or allows it again.

use std::io::Write;

use clap::Args as ClapArgs;

use crate::cli::admin_run::run_admin_request;
use crate::cli::args::ApplyArgs;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::{Context, Exit, OpError};
use crate::plan::AdminRequest;

pub(super) const HELP: &str = "\
== cordon
The broker must be running. Replicas that are already in the log dir stay there.

Examples:
  krescue cordon /data1 --apply
  krescue cordon /data1 --uncordon --apply

{cluster}
";

#[derive(Debug, ClapArgs)]
#[group(skip)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct CordonArgs {
    /// The log dir: its path in log.dirs, or on its host a short name such as data1
    #[arg(value_name = "DIR")]
    pub dir: String,
    /// Allow new replicas in the log dir again
    #[arg(long, visible_alias = "uncordon")]
    pub lift: bool,
    /// The broker that has the log dir [default: this host's]
    #[arg(long, value_name = "ID", visible_alias = "broker-id")]
    pub broker: Option<i32>,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub answers: ApplyArgs,
}

pub(in crate::cli) fn cordon(context: &Context, args: &CordonArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let cluster = BlockingClient::new(context)?;
    let broker = cluster.target_broker(args.broker)?;
    let request = AdminRequest::Cordon { broker, dir: args.dir.clone(), on: !args.lift };
    run_admin_request(context, &cluster, &request, &args.answers, args.json, out)
}
