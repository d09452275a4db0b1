//! `quota`: sets, removes or restores a producer quota on the running cluster.

use std::io::Write;

use crate::cli::admin_run::run_request;
use crate::cli::args::QuotaArgs;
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
    let live = BlockingClient::new(context)?;
    if keep {
        let request = ClusterRequest::KeepQuota(args.client_id.clone());
        return Ok(run_request(context, &live, request, &args.answers, args.json, out)?.exit);
    }
    let request = AdminRequest::Quota {
        client_id: args.client_id.clone(),
        cap: match (args.producer_rate, args.restore) {
            (Some(rate), _) => QuotaLimit::Rate(rate),
            (None, true) => QuotaLimit::Restore,
            (None, false) => QuotaLimit::None,
        },
    };
    Ok(run_request(context, &live, request, &args.answers, args.json, out)?.exit)
}
