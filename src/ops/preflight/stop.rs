//! Checks the consequences of stopping a broker, and of losing one of its log dirs.

use std::path::Path;

use super::config::other_log_dirs_in_use;
use super::edited_retention;
use super::rules::startup_problems;
use crate::check::verdict::is_unreadable;
use crate::host::Host;
use crate::host::launch::BrokerService;
use crate::host::pod::Pod;
use crate::log::{FindingCode, Severity};
use crate::ops::deleted::removed_before_stop;
use crate::ops::diagnosis::{flapping_before_stop, quorum};
use crate::ops::service::removal;
use crate::ops::startup::probe::starting_process;
use crate::ops::{Context, OpError};
use crate::plan::preflight::{Grace, Problem, StartupEffect, check_failed_in, check_stop, failed_verdict, judge_stop};

/// The result of a check.
#[derive(Debug)]
pub(crate) struct Checked {
    /// A sentence that begins with the verdict.
    pub(crate) headline: String,
    pub(crate) problems: Vec<Problem>,
}

/// Checks a shutdown. `grace_seconds` replaces the timeout of the broker's unit.
pub(crate) fn check_shutdown(context: &Context, host: &Host, grace_seconds: Option<u64>) -> Checked {
    let facts = host.startup();
    let mut stop = host.stop_facts();
    if let Some(seconds) = grace_seconds {
        let source = "--grace".to_owned();
        stop.grace = Grace::Seconds { seconds, source };
    } else if let Some(BrokerService::Supervisord(program)) = &host.launch.service {
        let (seconds, source) = (program.stop_seconds, "stopwaitsecs of supervisord".to_owned());
        stop.grace = Grace::Seconds { seconds, source };
    } else if let Some(seconds) = host.launch.pod.and_then(Pod::grace_seconds) {
        stop.grace = Grace::Seconds { seconds, source: "terminationGracePeriodSeconds of the pod".to_owned() };
    } else if let Some((seconds, unit)) = host.launch.container_stop_seconds() {
        stop.grace = Grace::Seconds { seconds, source: format!("Docker's timeout in {unit}") };
    }
    let mut problems = check_stop(&facts, &stop);
    let (mut is_forbidden, mut headline) = judge_stop(&facts, &problems);
    if let Some(flapping) = flapping_before_stop(context, host, stop.min_isr) {
        let worse = problems.partition_point(|it| it.finding.severity > Severity::Warning);
        if worse == 0 {
            is_forbidden = true;
            headline = format!("DO NOT STOP YET: {}", flapping.finding.statement());
        }
        problems.insert(worse, flapping);
    }
    if let Some(removed) = removed_before_stop(context, host) {
        "DO NOT STOP: a stop destroys segments that exist only as the broker's open files.".clone_into(&mut headline);
        is_forbidden = true;
        problems.insert(0, removed);
    }
    let reasons = without_quorum(host)
        .into_iter()
        .chain(other_log_dirs_in_use(host))
        .chain(edited_retention::problem(host, &facts));
    for problem in reasons.chain(removal::problems(host)) {
        let (reason, severity) = (problem.finding.statement(), problem.finding.severity);
        let worse = problems.partition_point(|it| it.finding.severity > severity);
        if severity > Severity::Routine {
            headline = match (problem.finding.code, severity) {
                (FindingCode::Volume, Severity::Loss) if worse == 0 => format!("DO NOT STOP: {reason}"),
                _ if is_forbidden => format!("{headline} {reason}"),
                _ => format!("DO NOT STOP YET: {reason}"),
            };
            is_forbidden = true;
        }
        problems.insert(worse, problem);
    }
    if !host.unreadable_dirs(&facts).is_empty() {
        // The notes hold times that were computed from the readable files only.
        problems.retain(|problem| problem.finding.severity > Severity::Routine);
        if problems.iter().all(|it| it.finding.severity < Severity::Loss) {
            "UNKNOWN: krescue could not read some files, so it cannot tell whether stopping is safe."
                .clone_into(&mut headline);
        }
        problems.extend(startup_problems(host, &facts).into_iter().filter(is_unreadable));
    }
    Checked { headline, problems }
}

/// Only a controller can move the leaders of a broker that shuts down.
fn without_quorum(host: &Host) -> Option<Problem> {
    let is_serving = host.presence.is_running() && starting_process(host).is_err();
    let lost = is_serving.then(|| quorum::diagnose(host).or_else(|| quorum::before_stop(host)))??;
    let problem = Problem::new(FindingCode::ControllerAway, StartupEffect::Nothing, &lost.reason);
    Some(Problem { rule: "stop", ..problem.severity(Severity::Warning).next(lost.step_text()) })
}

/// Reports what was on the failed log dir `dir`, and what to do about it.
///
/// # Errors
///
/// A usage error if `dir` is not one of the broker's log dirs.
pub(crate) fn check_failed_dir(host: &Host, dir: &Path) -> Result<Checked, OpError> {
    let facts = host.startup();
    let absolute = std::path::absolute(dir).unwrap_or_else(|_| dir.to_owned());
    let mut log_dirs = facts.dirs.iter().map(|log_dir| &log_dir.path);
    let view = host.launch.view();
    let known = log_dirs.clone().find(|path| **path == absolute || path.as_path() == dir);
    let known = known.or_else(|| log_dirs.find(|path| view.path(path) == dir));
    let failed = known.unwrap_or(&absolute);
    let problems = check_failed_in(&facts, failed, &view).map_err(|cause| {
        OpError::usage(format!("--failed: {cause}"))
            .hint("Spell the path as in log.dirs, and name server.properties with --config.")
    })?;
    Ok(Checked { headline: failed_verdict(&facts, failed), problems })
}
