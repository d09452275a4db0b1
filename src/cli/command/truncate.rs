//! `truncate`: deletes a partition's newest records on a stopped broker.

use std::io::Write;

use clap::Args as ClapArgs;

use crate::cli::args::value::parse_partition;
use crate::cli::args::{ApplyArgs, HandOverArg};
use crate::cli::incomplete::{inspect_stopped_broker, make_trial_plan, with_hint_if_running, write_choice_command};
use crate::cli::output::paragraph;
use crate::cli::plan_run::PlanRun;
use crate::ops::offline::prepare::Unobserved;
use crate::ops::{Context, Exit, OpError};
use crate::plan::{RecoveryPlan, TruncationTarget, Verdict};
use crate::present::offline::request::Request;
use crate::present::text::{bytes, offset, plural};
use crate::settings::QuarantineSetting;
use crate::terms::{CommandLine, LeaderEpoch, Offset, Placeholder, TopicPartition};

pub(super) const HELP: &str = "\
== truncate
Shows a plan to truncate the partition as Kafka does. Without an option,
lists where it can be truncated. Changes nothing without --apply.

Examples:
  krescue truncate orders-7 --delete-from 1500
  krescue truncate orders-7 --to-high-watermark --apply

{hand-over}

{plan}
";

/// Where to truncate. Exactly one field is set.
#[derive(Debug, Clone, ClapArgs)]
#[group(required = true, multiple = false)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
#[expect(clippy::struct_field_names, reason = "the names are those of the options")]
pub(crate) struct TargetArgs {
    /// Delete this offset and all later ones. A batch that contains it is deleted whole
    #[arg(long = "delete-from", value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..), visible_alias = "to-offset")]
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
    pub(crate) fn target(&self) -> TruncationTarget {
        match (self.to_offset, self.to_epoch) {
            (Some(offset), _) => TruncationTarget::Offset(Offset(offset)),
            (None, Some(epoch)) => TruncationTarget::Epoch(LeaderEpoch(epoch)),
            (None, None) if self.to_high_watermark => TruncationTarget::HighWatermark,
            (None, None) => TruncationTarget::LastStable,
        }
    }
}

#[derive(Debug, ClapArgs)]
pub(crate) struct TruncateArgs {
    /// The partition, such as orders-7
    #[arg(value_name = "PARTITION", value_parser = parse_partition)]
    pub partition: TopicPartition,
    /// The point that the partition is truncated to.
    #[command(flatten)]
    pub target: TargetArgs,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub answers: ApplyArgs,
    /// What to write afterwards: none, verify or clean (see below) [default: clean after a clean shutdown, else verify]
    #[arg(long, value_enum, value_name = "MODE", visible_alias = "after-recovery", hide_possible_values = true)]
    pub hand_over: Option<HandOverArg>,
    /// Back up truncated data here for undo, or "none" [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR|none")]
    pub quarantine: Option<QuarantineSetting>,
}

pub(in crate::cli) fn truncate(context: &Context, args: &TruncateArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let request = Request::Truncate {
        partition: args.partition.clone(),
        target: args.target.target(),
        hand_over: args.hand_over.map(Into::into),
    };
    PlanRun::new(context, request, &args.answers, args.json, out).run()
}

/// Lists where `partition` can be truncated and what that deletes, for a `truncate` without a target.
pub(in crate::cli) fn list_truncations(
    context: &Context,
    partition: &TopicPartition,
    err: &mut dyn Write,
) -> Result<(), OpError> {
    let host = inspect_stopped_broker(context).map_err(|error| {
        let hint = format!("To delete the oldest records on a running cluster, use {}.", CommandLine::delete_records());
        with_hint_if_running(error, hint)
    })?;
    let mut log_bounds = None;
    for target in [TruncationTarget::HighWatermark, TruncationTarget::LastStable] {
        let request = Request::Truncate { partition: partition.clone(), target, hand_over: None };
        let plan = make_trial_plan(context, &host, &request, &mut Unobserved)?;
        let mut logs = plan.iter().flat_map(RecoveryPlan::partitions);
        let Some(log) = logs.find(|log| log.topic_partition.as_ref() == Some(partition)) else {
            continue;
        };
        let (effect, log_end) = match &log.verdict {
            Verdict::Truncate(cut) => {
                let lost = cut.lost_records.map(|count| plural(count, "record", "records"));
                let lost = lost.unwrap_or_else(|| bytes(cut.lost_bytes));
                let effect = format!("offset {}, which deletes {lost}", offset(cut.offset));
                (effect, Some(cut.end_before))
            }
            Verdict::Nothing | Verdict::Recover => ("this deletes no record".to_owned(), log.log_end_offset),
            _ => {
                let effect = format!("the partition needs a repair first, which {} names", CommandLine::preflight());
                (effect, None)
            }
        };
        log_bounds = log_bounds.or(log.log_start_offset.zip(log_end));
        paragraph(err, 0, format!("At {}: {effect}.", target.label()))?;
        if matches!(log.verdict, Verdict::Truncate(_)) {
            write_choice_command(err, context, request.subcommand())?;
        }
    }
    let range = log_bounds.map_or_default(|(start, end)| {
        format!(" between the log start offset {} and the log end offset {}", offset(start), offset(end))
    });
    let truncate = || CommandLine::truncate().partition(partition);
    paragraph(err, 0, format!("At an offset{range}:"))?;
    write_choice_command(err, context, truncate().delete_from(Placeholder::Number).build())?;
    paragraph(err, 0, "At the end of a leader epoch:")?;
    write_choice_command(err, context, truncate().to_epoch(Placeholder::Epoch).build())?;
    Ok(paragraph(err, 0, "Each command only shows a plan.")?)
}
