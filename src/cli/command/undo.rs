//! `undo`: restores what an applied plan changed.

use std::io::Write;

use clap::Args as ClapArgs;

use crate::cli::args::ApplyArgs;
use crate::cli::args::value::{HashPrefix, parse_hash};
use crate::cli::plan_run::PlanRun;
use crate::ops::offline::backups::{draft_undo, first_to_undo};
use crate::ops::offline::find_plan;
use crate::ops::offline::gate::check_stopped;
use crate::ops::offline::prepare::UnstoredPlan;
use crate::ops::offline::store::inspect_broker_of;
use crate::ops::{Context, Exit, OpError};
use crate::present::offline::request::Request;

pub(super) const HELP: &str = "\
== undo
Works until the broker writes to the partition again. Changes nothing without
--apply. Without a PLAN, lists the plans that can be undone.

Examples:
  krescue undo 7f3a91c2
  krescue undo 7f3a91c2 --apply

{plan}
";

#[derive(Debug, ClapArgs)]
pub(crate) struct UndoArgs {
    /// The applied plan (8 or more hex digits of its hash)
    #[arg(value_name = "PLAN", value_parser = parse_hash)]
    pub plan: HashPrefix,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub answers: ApplyArgs,
}

pub(in crate::cli) fn undo(context: &Context, args: &UndoArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let applied_hash = &args.plan.0;
    let request = Request::Undo(applied_hash.clone());
    let mut run = PlanRun::new(context, request, &args.answers, args.json, out);
    // `--yes HASH` applies a stored plan, which ends the command.
    if let Some(exit) = run.check_and_apply_stored()? {
        return Ok(exit);
    }
    // The undo is planned before the broker is inspected, because the applied plan names the broker.
    let draft = match draft_undo(context, applied_hash) {
        // A later plan must be undone first. `report_refusal` prints the error with the next step.
        Err(error) if first_to_undo(context, applied_hash).is_some() => {
            let host = inspect_broker_of(context, &find_plan(context, applied_hash)?.plan)?;
            return run.report_refusal(&host, None, error.into());
        }
        draft => draft?,
    };
    let host = inspect_broker_of(context, &draft.plan)?;
    check_stopped(&host)?;
    let prepared = UnstoredPlan::from(draft).store(context, &host)?;
    run.print_run_line(&host, prepared.prepared.plan())?;
    run.show_or_apply(&host, &prepared)
}
