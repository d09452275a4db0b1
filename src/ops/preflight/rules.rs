//! Runs the preflight rules.

use std::path::Path;

use crate::disk::RealStorage;
use crate::engine::read_metadata_dir;
use crate::format::file_name::DirName;
use crate::host::Presence;
use crate::host::startup::metadata_log_facts;
use crate::host::{Host, WhileRunning};
use crate::log::{FindingCode, Severity};
use crate::observe::is_broker;
use crate::ops::cleanup::{add_catch_up, offline_problems};
use crate::ops::offline::accept::Acceptances;
use crate::ops::preflight::config::check_config;
use crate::ops::preflight::zookeeper::zookeeper_problem;
use crate::plan::metadata::{may_be_repaired, retention_reminder};
use crate::plan::preflight::{
    METADATA_LOG_DIR, Problem, StartupEffect, StartupFacts, advise_evacuated_in, check_startup_with_metadata,
};

/// Runs all preflight rules. For a running broker, the problems apply to its next startup.
pub(crate) fn startup_problems(host: &Host, facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = next_startup_problems(host, facts);
    if let Some(how) = running_broker(host) {
        let text = format!("A second broker cannot start on these log dirs: {how}.");
        let problem = Problem::new(FindingCode::LockHeld, StartupEffect::Exits, text);
        let next = "Run krescue preflight --stop to check a shutdown. The other findings apply to the next startup.";
        problems.insert(0, problem.severity(Severity::Warning).next(next));
    }
    problems
}

/// Works like [`startup_problems`], but a running broker is no problem: it stops before it starts again.
pub(crate) fn next_startup_problems(host: &Host, facts: &StartupFacts) -> Vec<Problem> {
    let metadata = metadata_log_facts(host, facts, WhileRunning::Skip);
    let mut problems = check_startup_with_metadata(facts, &metadata);
    advise_evacuated_in(facts, &host.launch.view(), &mut problems);
    add_catch_up(host, facts, &mut problems);
    problems.extend(retention_problem(facts));
    problems.extend(zookeeper_problem(host));
    check_config(host, facts, &mut problems);
    host.mark_unknown(&mut problems);
    Acceptances::settle(facts, &mut problems);
    super::failing_disk::add_checkpoint_fixes(facts, &mut problems);
    host.withhold_fixes(&mut problems);
    super::failing_disk::summarize(facts, &mut problems);
    super::container::add_container_advice(host, &mut problems);
    let holders = host.holders();
    for problem in problems.iter_mut().filter(|it| it.fixes.is_empty()) {
        let name = problem.partition.as_deref().map(DirName::parse);
        if let Some(DirName::Normal(partition)) = &name {
            (problem.finding).advise_other_replicas(|| holders(partition).others);
        }
    }
    if running_broker(host).is_some() {
        problems.retain(|problem| problem.finding.code != FindingCode::LockHeld);
        problems.splice(0..0, offline_problems(host, facts));
    }
    problems
}

/// Returns the evidence that the broker is running, unless another kind of process holds the lock.
pub(crate) fn running_broker(host: &Host) -> Option<&str> {
    let Presence::Running { how, pid, locked } = &host.presence else {
        return None;
    };
    (locked.is_empty() || pid.is_none_or(may_be_broker)).then_some(how)
}

/// Checks whether a process is a broker, or its command line is hidden. Any other holder of the lock prevents startup.
fn may_be_broker(pid: u32) -> bool {
    let proc = Path::new("/proc");
    let line = std::fs::read(proc.join(format!("{pid}/cmdline")));
    is_broker(proc, pid) || line.map_or(true, |line| line.is_empty())
}

/// Returns the reminder that a repair has turned retention off. The log of a running node is read only after a repair.
fn retention_problem(facts: &StartupFacts) -> Option<Problem> {
    if let Some(image) = &facts.image {
        return retention_reminder(image);
    }
    let home = facts.config.metadata_dir.as_ref()?;
    let mut logs = facts.dirs.iter().find(|it| it.path == *home)?.partitions.iter();
    logs.find(|it| it.is_metadata_log() && may_be_repaired(it))?;
    let folded = read_metadata_dir(&RealStorage, &home.join(METADATA_LOG_DIR), None);
    retention_reminder(&folded.ok()??.image)
}
