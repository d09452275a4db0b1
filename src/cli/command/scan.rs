//! `scan`: checks the batches, checksums and indexes of every partition. Nothing is changed.

use std::io::Write;
use std::sync::Arc;

use clap::Args as ClapArgs;

use crate::cli::args::value::{parse_partition, parse_topic_or_partition};
use crate::cli::output::{self, Style};
use crate::cli::planning::{ScanProgress, wait_for_draft_plan};
use crate::cli::report::findings::{
    finding_layout, worst_style, write_findings, write_log_dirs, write_next_command, write_next_step, write_provenance,
    write_repair_options, write_verdict,
};
use crate::cli::report::{JsonLine, JsonReport, PartitionContents, Report, RunLine, RunSummary};
use crate::engine::Reading;
use crate::host::Host;
use crate::ops::next_step::Advisor;
use crate::ops::scan::{ReadBatches, exit, has_problem, prepare, problems};
use crate::ops::{Context, Exit, OpError};
use crate::plan::RecoveryPlan;
use crate::present::findings::{Occasion, scan_limits_text, scan_summary};
use crate::present::offline::repair_options::start_warning;
use crate::present::offline::request::RecoverRequest;
use crate::present::status::StatusLogDir;
use crate::settings::parse_rate;
use crate::terms::{CommandLine, TopicPartition};

pub(super) const HELP: &str = "\
== scan
Changes nothing. While the broker is running, batches are read only with
--read-batches.

{checks}

Examples:
  krescue scan
  krescue scan orders --read-batches --rate 20MiB/s
  krescue scan --log-dirs /data1,/data2 --json

{inspect}
";

#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct ScanArgs {
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Read only names, sizes and checkpoints. Damaged batches are not found
    #[arg(long, conflicts_with = "read_batches", visible_alias = "skip-batches")]
    pub structure: bool,
    /// Read batches even while the broker is running, limited by --rate
    #[arg(long)]
    pub read_batches: bool,
    /// The read limit while the broker is running [default: 50MiB/s]
    #[arg(long, value_name = "RATE", value_parser = parse_rate)]
    pub rate: Option<u64>,
    /// Scan only these partitions, such as orders-7
    #[arg(long, value_name = "PARTITION", num_args = 1.., value_delimiter = ',', value_parser = parse_partition)]
    pub partition: Vec<TopicPartition>,
    /// Only these topics or partitions, such as orders or orders-7
    #[arg(value_name = "TOPIC[-N]", value_delimiter = ',', value_parser = parse_topic_or_partition)]
    pub names: Vec<String>,
}

pub(in crate::cli) fn scan(context: &Context, args: &ScanArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let batches = match (args.structure, args.read_batches) {
        (true, _) => ReadBatches::Never,
        (false, true) => ReadBatches::Always,
        (false, false) => ReadBatches::IfStopped,
    };
    let (host, spec) = prepare(context, batches, &args.partition)?;
    let reading = spec.reading;
    let run = host.run_line(context, "scan", reading);
    if args.json {
        JsonReport::new(out).run(&run)?;
    }
    let draft = wait_for_draft_plan(host.start_plan(spec)?, |line| {
        if args.json {
            JsonReport::new(out).write_line(&JsonLine::Progress(line))?;
        }
        Ok(())
    })?;
    host.check_selected_in_plan(&args.partition, &draft.plan)?;
    if args.json {
        write_json(out, &host, &draft.plan)?;
    } else {
        write_text(out, context, args, &run, &host, &draft.plan, reading)?;
    }
    Ok(exit(&host, &draft.plan))
}

fn write_json(out: &mut dyn Write, host: &Host, plan: &RecoveryPlan) -> Result<(), OpError> {
    let mut report = JsonReport::new(out);
    for (dir, finding) in host.findings() {
        report.finding(dir.as_deref(), None, &finding)?;
    }
    report.write_plan(plan, PartitionContents::Segments)?;
    let summary = RunSummary { exit: exit(host, plan), ..RunSummary::empty() };
    report.end_with_plan(plan, &summary)?;
    if let Some(start_danger) = start_warning(plan, &host.holders_lookup()) {
        output::note(start_danger);
    }
    Ok(())
}

/// Prints the result, and ends with the first that applies: a repair if a start would delete records, a scan of the
/// batches if a running broker kept them from being read, or `preflight`.
fn write_text(
    out: &mut dyn Write,
    context: &Context,
    args: &ScanArgs,
    run: &RunLine,
    host: &Host,
    plan: &RecoveryPlan,
    reading: Reading,
) -> Result<(), OpError> {
    let found = problems(host, plan);
    let skipped_batches = reading == Reading::Structure;
    let start_danger = start_warning(plan, &host.holders_lookup());
    if let Some(start_danger) = &start_danger {
        write_verdict(out, Style::Danger, start_danger)?;
    }
    let summary = scan_summary(plan, &args.partition, has_problem, &found, skipped_batches);
    write_verdict(out, worst_style(&found), &summary)?;
    if let Some(text) = scan_limits_text(&host.broker_state.summary(), skipped_batches) {
        output::paragraph(out, 0, text)?;
    }
    if args.partition.is_empty() {
        let dirs: Vec<StatusLogDir> =
            plan.log_dirs.iter().map(|dir| StatusLogDir::of(dir, plan.kafka_version)).collect();
        write_log_dirs(out, &dirs, &host.broker_state, reading)?;
    }
    write_findings(out, &found, Occasion::Startup, finding_layout())?;
    write_provenance(out, run)?;
    if start_danger.is_some() {
        let request = RecoverRequest { partitions: args.partition.clone(), ..RecoverRequest::default() };
        let mut progress = ScanProgress;
        let scan = Some(Arc::new(plan.clone()));
        let mut advisor = Advisor::new(context, host, scan, &mut progress);
        if let Some(next) = advisor.propose_repair(request) {
            write_repair_options(out, &advisor.repair_options, false)?;
            write_next_step(out, &next.next_step)?;
        }
    } else if skipped_batches && !args.structure {
        let rate = crate::present::text::rate(context.settings.live_read_rate.value);
        let text = format!("Check the batches too, at {rate}:");
        write_next_command(out, context, &text, CommandLine::scan().read_batches())?;
    } else if host.broker_state.is_down() && plan.partitions().any(has_problem) {
        write_next_command(out, context, "Check whether the broker can be started:", CommandLine::preflight())?;
    }
    Ok(())
}
