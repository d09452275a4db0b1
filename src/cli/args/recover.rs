//! Arguments of `recover`.

use std::path::PathBuf;

use clap::Args as ClapArgs;

use super::{Answers, HandOverArg};
use crate::cli::value::{parse_decision, parse_partition};
use crate::plan::OnLoss;
use crate::settings::Quarantine;
use crate::terms::TopicPartition;

// These options are added to `recover` beside `RecoverArgs`, whose fields are public API.
#[derive(Debug, ClapArgs)]
pub(in crate::cli) struct MoreRecoverArgs {
    /// For a salvage, copy the damaged batches from this copy of the partition or of the log dir
    #[arg(long, value_name = "DIR")]
    pub(in crate::cli) from: Option<PathBuf>,

    /// For a service manager: succeed if the broker is running, and wait for its volumes while the host boots
    #[arg(long)]
    pub(in crate::cli) before_start: bool,
}

/// Arguments of `recover`.
#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub struct RecoverArgs {
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Whether to apply the plan.
    #[command(flatten)]
    pub answers: Answers,
    /// What to write after recovery: none, verify or clean (see below) [default: verify]
    #[arg(long, value_enum, value_name = "MODE", visible_alias = "after-recovery", hide_possible_values = true)]
    pub hand_over: Option<HandOverArg>,
    /// Back up truncated data here for undo, or "none" [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR|none")]
    pub quarantine: Option<Quarantine>,
    /// Recover only these partitions, such as orders-7
    #[arg(long, value_name = "PARTITION", num_args = 1.., value_delimiter = ',', value_parser = parse_partition)]
    pub partition: Vec<TopicPartition>,
    /// Do what Kafka would do, even where that deletes valid records
    #[arg(long)]
    pub like_kafka: bool,
    /// Recover as after a crash, despite a clean-shutdown marker. Use it when a power cut left zeros that make startup
    /// fail
    #[arg(long, visible_alias = "ignore-clean-shutdown")]
    pub distrust_marker: bool,
    /// Choose the repair for a partition where Kafka would delete valid records (see below). Repeatable
    #[arg(long, value_name = "PARTITION=HOW", value_parser = parse_decision)]
    pub decide: Vec<(TopicPartition, OnLoss)>,
}
