//! `accept-loss`: accepts the loss of records that are gone, so that the broker may start.

use std::io::Write;

use clap::Args as ClapArgs;

use crate::cli::args::ApplyArgs;
use crate::cli::plan_run::PlanRun;
use crate::ops::{Context, Exit, OpError};
use crate::present::offline::request::Request;
use crate::settings::QuarantineSetting;

pub(super) const HELP: &str = "\
== accept-loss
Shows the records that this broker has already lost, such as the end of a log
after a power cut, and the consumer groups that notice. With --apply, records
that you accept the loss. The verdict then allows the start.

It deletes nothing. A new loss needs a new acceptance. If another broker may
have the records, start that broker first.

Examples:
  krescue accept-loss
  krescue accept-loss --apply

";

#[derive(Debug, ClapArgs)]
pub(in crate::cli) struct AcceptLossArgs {
    /// Print JSON lines
    #[arg(long)]
    pub(in crate::cli) json: bool,
    #[command(flatten)]
    pub(in crate::cli) answers: ApplyArgs,
    /// Keep the earlier list of accepted losses here for undo, or "none" [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR|none")]
    pub(in crate::cli) quarantine: Option<QuarantineSetting>,
}

pub(in crate::cli) fn accept_loss(
    context: &Context,
    args: &AcceptLossArgs,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    PlanRun::new(context, Request::AcceptLoss, &args.answers, args.json, out).run()
}
