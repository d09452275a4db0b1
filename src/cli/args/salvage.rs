//! Arguments of `salvage`.

use std::path::PathBuf;

use clap::Args as ClapArgs;

use super::Answers;
use crate::cli::value::parse_partition;
use crate::plan::salvage::TransactionOutcome;
use crate::plan::salvage::choices::parse_transaction;
use crate::settings::Quarantine;
use crate::terms::{Offset, TopicPartition};

/// Arguments of `salvage`.
#[derive(Debug, ClapArgs)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub struct SalvageArgs {
    /// The partition, such as orders-7
    #[arg(value_name = "PARTITION", value_parser = parse_partition)]
    pub partition: TopicPartition,
    /// Copy the damaged batches from this copy of the partition
    #[arg(long, value_name = "PARTITION_DIR")]
    pub from: Option<PathBuf>,
    /// State that no other replica has the damaged records, so that they may be dropped
    #[arg(long)]
    pub no_other_copy: bool,
    /// Decide the transaction that starts at this offset, if its marker is lost and no file shows it. Repeatable
    #[arg(long, value_name = "OFFSET=commit|abort", value_parser = parse_transaction)]
    pub transaction: Vec<(Offset, TransactionOutcome)>,
    /// Correct a flipped bit in a batch above 1 MiB too, although other damage can look like one
    #[arg(long)]
    pub accept_large_correction: bool,
    /// Drop intact batches that may be another log's, or may have other offsets
    #[arg(long)]
    pub drop_ambiguous: bool,
    /// Keep such batches as they are, unless their offsets overlap others
    #[arg(long)]
    pub(crate) keep_ambiguous: bool,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Whether to apply the plan.
    #[command(flatten)]
    pub answers: Answers,
    /// Back up the damaged segments here for undo, or "none" [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR|none")]
    pub quarantine: Option<Quarantine>,
}
