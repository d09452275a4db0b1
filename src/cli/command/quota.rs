//! `quota`: sets, removes or restores a producer quota on the running cluster.

use std::io::Write;

use crate::cli::admin_run::run_request;
use crate::cli::args::QuotaArgs;
use crate::cli::cluster_run::run_cluster_request;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::{Context, Exit, OpError};
use crate::plan::ClusterRequest;
use crate::plan::{AdminRequest, QuotaLimit};

pub(in crate::cli) fn quota(
    context: &Context,
    args: &QuotaArgs,
    keep: bool,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    if keep {
        let request = ClusterRequest::KeepQuota(args.client_id.clone());
        return run_cluster_request(context, &request, (&args.answers, args.json), out);
    }
    let request = AdminRequest::Quota {
        client_id: args.client_id.clone(),
        cap: match (args.producer_rate, args.restore) {
            (Some(rate), _) => QuotaLimit::Rate(rate),
            (None, true) => QuotaLimit::Restore,
            (None, false) => QuotaLimit::None,
        },
    };
    let live = BlockingClient::new(context)?;
    Ok(run_request(context, &live, &request, &args.answers, args.json, out)?.exit)
}
