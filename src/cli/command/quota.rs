//! `quota`: sets, removes or restores a producer quota on the running cluster.

use std::io::Write;

use clap::Args as ClapArgs;

use crate::cli::admin_run::run_admin_request;
use crate::cli::args::ApplyArgs;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::{Context, Exit, OpError};
use crate::plan::{AdminRequest, QuotaLimit};
use crate::settings::parse_rate;

pub(super) const HELP: &str = "\
== quota
Sets the producer byte rate quota on the running cluster. A higher default for
users would override it, so that changes too. --restore sets the old values.

Examples:
  krescue quota --producer-rate 10MiB/s
  krescue quota --producer-rate 1MiB/s --client-id importer --apply
  krescue quota --restore --apply

{cluster}
";

#[derive(Debug, ClapArgs)]
#[group(skip)]
#[command(group(clap::ArgGroup::new("cap").required(true).args(["producer_rate", "none", "restore", "keep"])))]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct QuotaArgs {
    /// The most that a client may write to each broker, such as 10MiB/s
    #[arg(long, value_name = "RATE", value_parser = parse_rate, visible_alias = "producer-byte-rate")]
    pub producer_rate: Option<u64>,
    /// Remove the quota
    #[arg(long)]
    pub none: bool,
    /// Restore the quota from before krescue changed it
    #[arg(long)]
    pub restore: bool,
    /// Limit only this client [default: all clients without a quota of their own]
    #[arg(long, value_name = "ID")]
    pub client_id: Option<String>,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub answers: ApplyArgs,
    /// Keep krescue's quota for good, and forget the old value
    #[arg(long)]
    pub keep: bool,
}

pub(in crate::cli) fn quota(context: &Context, args: &QuotaArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let cluster = BlockingClient::new(context)?;
    let client_id = args.client_id.clone();
    let request = match args.producer_rate {
        Some(rate) => AdminRequest::Quota { client_id, cap: QuotaLimit::Rate(rate) },
        None if args.keep => AdminRequest::KeepQuota(client_id),
        None if args.restore => AdminRequest::Quota { client_id, cap: QuotaLimit::Restore },
        None => AdminRequest::Quota { client_id, cap: QuotaLimit::None },
    };
    run_admin_request(context, &cluster, &request, &args.answers, args.json, out)
}
