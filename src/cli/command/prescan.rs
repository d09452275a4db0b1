//! `prescan`: prints a line for each pass, and a warning for each new problem.

use std::io::Write;

use crate::cli::args::PrescanArgs;
use crate::cli::output::warn;
use crate::cli::planning::only_candidate_with_notes;
use crate::cli::report::{JsonReport, Line};
use crate::cli::signals::StopSignal;
use crate::host::find_candidates;
use crate::ops::prescan::run_prescan;
use crate::ops::service::unattended::without_controllers;
use crate::ops::{Context, Exit, OpError};
use crate::present::prescan::PassReport;
use crate::settings::state_dir_warning;

pub(in crate::cli) fn prescan(context: &Context, args: &PrescanArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let stop = StopSignal::on_signals();
    let context = &without_controllers(context);
    let candidate = only_candidate_with_notes(find_candidates(context)?)?;
    if let Some(warning) = state_dir_warning(&context.state_dir()?.value) {
        warn(warning);
    }
    let mut reported = Vec::new();
    let mut print = |pass: PassReport| {
        for problem in pass.problems.iter().filter(|it| !reported.contains(*it)) {
            warn(&problem.text);
        }
        let written =
            if args.json { JsonReport::new(out).line(&Line::Pass(&pass)) } else { writeln!(out, "{}", pass.text()) };
        // The scans matter more than their log, whose volume may be full.
        let _ = written.and_then(|()| out.flush());
        reported = pass.problems;
    };
    run_prescan(context, candidate, args.interval, stop.flag(), &mut print)?;
    Ok(Exit::Ok)
}
