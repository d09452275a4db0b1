//! `evacuate`: copies a log dir off a failing disk, and then salvages the copies that lack bytes.
//!
//! These are two plans, because only the copy shows what is unreadable, and a loss is shown before it is confirmed.

use std::io::Write;
use std::path::PathBuf;

use clap::Args as ClapArgs;

use crate::cli::args::ApplyArgs;
use crate::cli::plan_run::PlanRun;
use crate::host::broker_state::wait_for_job_exit;
use crate::ops::{Context, Exit, OpError};
use crate::present::offline::request::{EvacuationRequest, Request};
use crate::settings::QuarantineSetting;

pub(super) const HELP: &str = "\
== evacuate
Shows a plan that copies every partition of a log dir to other disks. Changes
nothing without --apply. The broker must be stopped. LOG_DIR is only read, so it
may be mounted read-only.

Partitions without another in-sync replica come first, and bad sectors last.
If bytes of a segment stay unreadable, a second plan salvages the copy and shows
what is lost. Run the same command again to resume after a kill or a hang.

Examples:
  krescue evacuate /data1/kafka --to /data2/kafka /data3/kafka
  krescue evacuate /data1/kafka --to /mnt/new/kafka --apply
  krescue evacuate /data1/kafka --bootstrap kafka-2:9092 --apply

Afterwards, change log.dirs as the result says.

";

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
    #[command(flatten)]
    pub(in crate::cli) answers: ApplyArgs,
    /// Back up the copies that are salvaged here, or "none" [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR|none")]
    pub(in crate::cli) quarantine: Option<QuarantineSetting>,
}

pub(in crate::cli) fn evacuate(context: &Context, args: &EvacuateArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    if let Some(from) = args.from.as_ref().filter(|dir| !dir.join("meta.properties").is_file()) {
        let text = format!("--from {}: this is not a log dir", from.display());
        return Err(OpError::usage(text).hint("Name the directory that has the other broker's meta.properties."));
    }
    let request = EvacuationRequest {
        from: args.from.clone(),
        no_other_copy: args.no_other_copy,
        ..EvacuationRequest::new(args.source.clone(), args.to.clone())
    };
    let request = Request::Evacuate(request);
    let mut copy_run = PlanRun::new(context, request.clone(), &args.answers, args.json, out);
    let exit = copy_run.run()?;
    // `pending_salvage` is set if the copies need a salvage. It has the options and the broker for that second plan.
    let Some((context, candidate)) = copy_run.pending_salvage.take() else {
        return Ok(exit);
    };
    // Until the process that copied has released its locks, it would be taken for a running broker.
    wait_for_job_exit(&candidate);
    // `--yes HASH` confirms only the copy, so the salvage plan is then shown and not applied.
    let answers = match args.answers.yes {
        Some(_) => ApplyArgs::default(),
        None => args.answers.clone(),
    };
    let mut salvage_run = PlanRun::new(&context, request, &answers, args.json, out);
    // A problem of the copy keeps the exit code from being 0, even if the salvage succeeds.
    salvage_run.unfixed_problems = usize::from(exit != Exit::Ok);
    salvage_run.run()
}
