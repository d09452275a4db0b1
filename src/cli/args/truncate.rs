//! Arguments of `truncate`.

use clap::Args as ClapArgs;

use super::{Answers, HandOverArg};
use crate::cli::value::parse_partition;
use crate::plan::TruncationTarget;
use crate::present::command_line::truncation_option;
use crate::settings::Quarantine;
use crate::terms::{LeaderEpoch, Offset, TopicPartition};

/// Where to truncate. Exactly one field is set.
#[derive(Debug, Clone, ClapArgs)]
#[group(required = true, multiple = false)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub struct TargetArgs {
    /// Delete this offset and all later ones. A batch that contains it is deleted whole
    #[arg(long = "delete-from", value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..), visible_alias = "to-offset", alias = "offset")]
    pub to_offset: Option<i64>,
    /// Truncate to the checkpointed high watermark, which is up to 5 s old
    #[arg(long)]
    pub to_high_watermark: bool,
    /// Truncate to the first open transaction, or to the high watermark if that is lower
    #[arg(long)]
    pub to_last_stable: bool,
    /// Truncate to the end of this leader epoch, by the partition's own epoch checkpoint
    #[arg(long, value_name = "EPOCH", value_parser = clap::value_parser!(i32).range(0..))]
    pub to_epoch: Option<i32>,
}

impl TargetArgs {
    /// Returns the truncation point that was chosen.
    pub fn target(&self) -> TruncationTarget {
        match (self.to_offset, self.to_epoch) {
            (Some(offset), _) => TruncationTarget::Offset(Offset(offset)),
            (None, Some(epoch)) => TruncationTarget::Epoch(LeaderEpoch(epoch)),
            (None, None) if self.to_high_watermark => TruncationTarget::HighWatermark,
            (None, None) => TruncationTarget::LastStable,
        }
    }

    /// Returns the option that selects the same truncation point.
    pub fn words(&self) -> String {
        truncation_option(self.target())
    }
}

/// Arguments of `truncate`.
#[derive(Debug, ClapArgs)]
pub struct TruncateArgs {
    /// The partition, such as orders-7
    #[arg(value_name = "PARTITION", value_parser = parse_partition)]
    pub partition: TopicPartition,
    /// The point that the partition is truncated to.
    #[command(flatten)]
    pub target: TargetArgs,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Whether to apply the plan.
    #[command(flatten)]
    pub answers: Answers,
    /// What to write afterwards: none, verify or clean (see below) [default: clean after a clean shutdown, else verify]
    #[arg(long, value_enum, value_name = "MODE", visible_alias = "after-recovery", hide_possible_values = true)]
    pub hand_over: Option<HandOverArg>,
    /// Back up truncated data here for undo, or "none" [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR|none")]
    pub quarantine: Option<Quarantine>,
}
