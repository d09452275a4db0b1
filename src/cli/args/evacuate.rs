//! Arguments of `evacuate`.

use std::path::PathBuf;

use clap::Args as ClapArgs;

use super::Answers;
use crate::settings::Quarantine;

/// Arguments of `evacuate`.
#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(in crate::cli) struct EvacuateArgs {
    /// The log dir on the failing disk
    #[arg(value_name = "LOG_DIR")]
    pub(in crate::cli) source: PathBuf,
    /// Other log dirs of the broker, or empty directories [default: its log dirs on other disks]
    #[arg(long, value_name = "DIR", num_args = 1.., value_delimiter = ',')]
    pub(in crate::cli) to: Vec<PathBuf>,
    /// Copy unreadable batches from this copy of another broker's log dir
    #[arg(long, value_name = "LOG_DIR")]
    pub(in crate::cli) from: Option<PathBuf>,
    /// State that no other replica has the unreadable records, so that they may be dropped
    #[arg(long)]
    pub(in crate::cli) no_other_copy: bool,
    /// Print JSON lines
    #[arg(long)]
    pub(in crate::cli) json: bool,
    /// Whether to apply the plan.
    #[command(flatten)]
    pub(in crate::cli) answers: Answers,
    /// Back up the copies that are salvaged here, or "none" [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR|none")]
    pub(in crate::cli) quarantine: Option<Quarantine>,
}
