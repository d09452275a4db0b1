//! `salvage`: repairs a corrupt partition of a stopped broker.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::PathBuf;

use clap::Args as ClapArgs;

use crate::cli::args::ApplyArgs;
use crate::cli::args::value::parse_partition;
use crate::cli::plan_run::PlanRun;
use crate::ops::{Context, Exit, OpError};
use crate::plan::salvage::{SalvageChoices, TransactionOutcome, parse_transaction};
use crate::present::offline::request::Request;
use crate::settings::QuarantineSetting;
use crate::terms::{Offset, TopicPartition};

pub(super) const HELP: &str = "\
== salvage
Reads the whole partition of a stopped broker, and shows a plan that repairs
each damaged range. Changes nothing without --apply. The repairs, in order:

  1. Copy the batches from another replica (--from or --bootstrap).
  2. Correct a header field or a single flipped bit.
  3. Drop the damaged bytes, and restore the transaction markers among them.

Examples:
  krescue salvage orders-7
  krescue salvage orders-7 --bootstrap kafka-2:9092 --apply
  krescue salvage orders-7 --from /mnt/copy/orders-7

krescue refuses a donor that is not provably the same log, a transaction whose
outcome is unknown, batches that may be another log's, and dropping records
that another replica may have. An apply exits with 0 if no record is lost, and
with 3 if records stay lost.

{plan}
";

#[derive(Debug, ClapArgs)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct SalvageArgs {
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
    #[command(flatten)]
    pub answers: ApplyArgs,
    /// Back up the damaged segments here for undo, or "none" [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR|none")]
    pub quarantine: Option<QuarantineSetting>,
}

pub(in crate::cli) fn salvage(context: &Context, args: &SalvageArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let mut transactions = BTreeMap::new();
    for (first, outcome) in &args.transaction {
        if transactions.insert(*first, *outcome).is_some_and(|earlier| earlier != *outcome) {
            return Err(OpError::usage(format!("--transaction gives both commit and abort for offset {first}")));
        }
    }
    let choices = SalvageChoices {
        from: args.from.clone(),
        no_other_copy: args.no_other_copy,
        accepts_large_correction: args.accept_large_correction,
        keeps_ambiguous: args.keep_ambiguous,
        drops_ambiguous: args.drop_ambiguous,
        transactions,
    };
    let request = Request::Salvage(args.partition.clone(), choices);
    PlanRun::new(context, request, &args.answers, args.json, out).run()
}
