//! Arguments of `accept-loss`.

use clap::Args as ClapArgs;

use super::Answers;
use crate::settings::Quarantine;

/// Arguments of `accept-loss`.
#[derive(Debug, ClapArgs)]
pub(in crate::cli) struct AcceptLossArgs {
    /// Print JSON lines
    #[arg(long)]
    pub(in crate::cli) json: bool,
    /// Whether to apply the plan.
    #[command(flatten)]
    pub(in crate::cli) answers: Answers,
    /// Keep the earlier list of accepted losses here for undo, or "none" [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR|none")]
    pub(in crate::cli) quarantine: Option<Quarantine>,
}
