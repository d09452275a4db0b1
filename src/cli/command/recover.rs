//! `recover`: recovers the partitions of a stopped broker after a crash.
//!
//! A *decision* (`--decide`) is the operator's choice of a repair for a partition in which Kafka would delete records.

use std::io::Write;
use std::path::PathBuf;

use clap::Args as ClapArgs;

use crate::cli::args::value::{parse_decision, parse_partition, parse_topic_or_partition};
use crate::cli::args::{ApplyArgs, HandOverArg};
use crate::cli::plan_run::{PlanRun, run_unattended};
use crate::cli::report::{JsonReport, RunSummary};
use crate::host::names;
use crate::ops::service::unattended::{await_stopped_broker, without_controllers};
use crate::ops::state_dir::with_spare_dir;
use crate::ops::{Context, Exit, OpError};
use crate::plan::OnLoss;
use crate::present::offline::request::{RecoverRequest, Request, UnnamedPartitions};
use crate::settings::QuarantineSetting;
use crate::terms::TopicPartition;

pub(super) const HELP: &str = "\
== recover
Shows a plan for the log recovery that Kafka would run at startup. Changes
nothing without --apply. A partition where Kafka would delete records that a
repair could keep is left unchanged until you choose with --decide or
--like-kafka. A damaged last batch is salvaged if that keeps every record.

Examples:
  krescue recover
  krescue recover --apply
  krescue recover --decide orders-7=set-aside --apply

Repairs for --decide:
  salvage     Repair the damaged batches, or drop only them (krescue salvage)
  set-aside   Quarantine the replica; the broker refetches it from the leader
  cut-here    Truncate only the damaged segment; leaves a gap in the offsets
  like-kafka  Truncate at the damage and delete all later segments (DATA LOSS)
  leave       Keep the damage, and make Kafka skip it at startup
--decide rest=best gives each other partition the repair that loses the least.

{hand-over}

{plan}
";

#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct RecoverArgs {
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub answers: ApplyArgs,
    /// What to write after recovery: none, verify or clean (see below) [default: clean, or verify for only some partitions]
    #[arg(long, value_enum, value_name = "MODE", visible_alias = "after-recovery", hide_possible_values = true)]
    pub hand_over: Option<HandOverArg>,
    /// Back up truncated data here for undo, or "none" [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR|none")]
    pub quarantine: Option<QuarantineSetting>,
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
    /// For a salvage, copy the damaged batches from this copy of the partition or of the log dir
    #[arg(long, value_name = "DIR")]
    pub from: Option<PathBuf>,
    /// For a service manager: finish interrupted jobs, choose the repairs that lose the least, and succeed if the broker is running
    #[arg(long)]
    pub before_start: bool,
    /// Only these topics or partitions, such as orders or orders-7
    #[arg(value_name = "TOPIC[-N]", value_delimiter = ',', value_parser = parse_topic_or_partition)]
    pub names: Vec<String>,
}

pub(in crate::cli) fn recover(context: &Context, args: &RecoverArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    // `--decide rest=best` is parsed as `OnLoss::Ask`. The other values name a partition and its repair.
    let is_rest_best = args.decide.iter().any(|(_, choice)| *choice == OnLoss::Ask);
    if args.like_kafka && is_rest_best {
        return Err(OpError::usage("--decide rest=best cannot be combined with --like-kafka")
            .hint("Both choose for the remaining partitions. Leave out one of them."));
    }
    // Choose the host's only broker if its other nodes are dedicated controllers, which have no partitions.
    let context = &without_controllers(context);
    if args.before_start && !await_stopped_broker(context)? {
        if args.json {
            JsonReport::new(out).end_without_plan(&RunSummary::empty())?;
        } else {
            writeln!(out, "The broker is running, so there is nothing to recover.")?;
        }
        return Ok(Exit::Ok);
    }
    let mut decisions = Vec::new();
    for (partition, choice) in args.decide.iter().filter(|(_, choice)| *choice != OnLoss::Ask).cloned() {
        // A name may stand for a list of partitions that is saved in the state dir.
        match names::parse_list_name(&partition.topic) {
            Some(hash) => decisions.extend(names::load_list(context, hash)?.into_iter().map(|listed| (listed, choice))),
            None => decisions.push((partition, choice)),
        }
    }
    let recovery = RecoverRequest {
        hand_over: args.hand_over.map(Into::into),
        partitions: args.partition.clone(),
        decisions,
        unnamed: if is_rest_best { UnnamedPartitions::Best } else { UnnamedPartitions::Undecided },
        like_kafka: args.like_kafka,
        distrusts_marker: args.distrust_marker,
        from: args.from.clone(),
    };
    let request = Request::Recover(recovery.clone());
    if !args.before_start {
        return PlanRun::new(context, request, &args.answers, args.json, out).run();
    }
    // A full state dir is replaced by another, because after a refusal Kafka would start and truncate by itself.
    let spare = with_spare_dir(context).map(|(spare, _)| spare);
    let run = PlanRun::new(spare.as_ref().unwrap_or(context), request, &args.answers, args.json, out);
    run_unattended(run, &recovery)
}
