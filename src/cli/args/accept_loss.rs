//! `accept-loss`. It is kept out of [`Command`](super::Command), which is public API and cannot grow.

use clap::{Args as ClapArgs, Subcommand};

use super::Answers;
use crate::settings::Quarantine;

/// The commands that work on a broker and that the released [`Command`](super::Command) does not have.
#[derive(Debug, Subcommand)]
pub(in crate::cli) enum AddedCommand {
    /// Accept the loss of records that are gone, to allow a start
    AcceptLoss(AcceptLossArgs),
    /// Copy the partitions of a failing disk to other disks
    Evacuate(super::EvacuateArgs),
    /// Make the best replica the leader of partitions that have none
    Elect(super::ElectArgs),
    /// Show consumer groups, or reset those that would skip records
    Groups(super::GroupsArgs),
}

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
