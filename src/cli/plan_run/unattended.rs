//! `recover --before-start`: applies the plans that keep Kafka from deleting records, and the recovery last.

use std::ops::ControlFlow;

use super::{PlanRun, Printer, Shown};
use crate::cli::output::warn;
use crate::cli::planning::ScanProgress;
use crate::engine::PlanStore;
use crate::host::Host;
use crate::ops::next_step::unattended::{count_lost_ranges, losses_for_the_operator};
use crate::ops::next_step::{Advisor, Step};
use crate::ops::offline::prepare::{Planner, Prepared};
use crate::ops::offline::repeated_options;
use crate::ops::offline::request::{Recovery, Request};
use crate::ops::{Exit, OpError};
use crate::terms::CommandLine;

/// Runs the whole command. `base` is the recovery that `run` requests. Without `--apply`, only the first plan is shown.
pub(in crate::cli) fn run_unattended(mut run: PlanRun<'_>, base: &Recovery) -> Result<Exit, OpError> {
    let mut host = match run.open()? {
        ControlFlow::Continue(host) => host,
        ControlFlow::Break(exit) => return Ok(exit),
    };
    let context = run.context;
    let mut progress = ScanProgress(|_| Ok(()));
    if run.answers.apply
        && let Some(stored) = Advisor::new(context, &host, None, &mut progress).job_to_finish()
    {
        let loss = PlanStore::new(&context.state_dir()?.value).loss_of(&stored);
        let shown = Shown { host: &host, plan: &stored.plan, hash: &stored.hash, loss: &loss };
        run.print_plan(shown)?;
        match run.apply(shown, &stored)? {
            Exit::Stopped => return Ok(Exit::Stopped),
            exit => run.unfixed_problems += usize::from(exit != Exit::Ok),
        }
        host = host.refreshed();
    }
    let mut tried = Vec::new();
    loop {
        let mut advisor = Advisor::new(context, &host, None, &mut progress);
        let step = if let Some(fix) = advisor.unattended_fix(&tried) {
            fix
        } else {
            let planned = match prepare(&mut run, &host) {
                Ok(planned) => planned,
                Err(error) => return run.refuse(&host, None, error.into()),
            };
            match advisor.unattended_repair(base, &planned, &tried)? {
                Some(repair) => repair,
                None => return finish(&mut run, &host, &planned),
            }
        };
        let exit = take(&mut run, &host, &step)?;
        if matches!(step.request, Request::Recover(_)) || exit == Exit::Stopped || !run.answers.apply {
            return Ok(exit);
        }
        run.unfixed_problems += usize::from(exit != Exit::Ok);
        tried.push(step.request);
        host = host.refreshed();
    }
}

/// Plans `step`, prints it and applies it.
fn take(outer: &mut PlanRun<'_>, host: &Host, step: &Step) -> Result<Exit, OpError> {
    let mut run = PlanRun::new(&step.context, step.request.clone(), (outer.answers, outer.json), outer.out);
    let planned = match prepare(&mut run, host) {
        Ok(planned) => planned,
        Err(error) => return run.refuse(host, None, error.into()),
    };
    run.unfixed_problems = outer.unfixed_problems;
    finish(&mut run, host, &planned)
}

/// Prints a plan and applies it. A loss gives exit code 3, so that the service manager reports it.
fn finish(run: &mut PlanRun<'_>, host: &Host, planned: &Prepared) -> Result<Exit, OpError> {
    run.unfixed_problems += count_lost_ranges(&planned.loss);
    if matches!(run.request, Request::Recover(_)) {
        for problem in losses_for_the_operator(host) {
            let preflight = CommandLine::preflight().with(&repeated_options(run.context));
            warn(format!("{} To repair that, stop the broker and run: {preflight}", problem.finding.text));
            run.unfixed_problems += 1;
        }
    }
    run.show(host, planned)
}

fn prepare(run: &mut PlanRun<'_>, host: &Host) -> Result<Prepared, OpError> {
    let context = run.context;
    let request = run.request.clone();
    let purpose = run.purpose();
    let mut planner = Planner { context, host, purpose, earlier: None, observer: &mut Printer::new(run, host) };
    planner.prepare(&request)?.ok_or_else(|| OpError::refused("there is nothing to plan"))
}
