//! Runs the preflight rules.

use std::path::Path;

use crate::check::{CheckFacts, Evidence, can_accept, judge_rules};
use crate::disk::RealStorage;
use crate::engine::read_metadata_dir;
use crate::format::file_name::{DirName, LEADER_EPOCH_CHECKPOINT};
use crate::host::Presence;
use crate::host::startup::metadata_log_facts;
use crate::host::{Host, WhileRunning};
use crate::log::{FindingCode, Severity};
use crate::observe::is_broker;
use crate::ops::Context;
use crate::ops::cleanup::{offline_problems, space_needs};
use crate::ops::offline::accept::Acceptances;
use crate::ops::offline::repeated_options;
use crate::ops::preflight::cluster_id::cluster_id_traces;
use crate::ops::preflight::config::check_config;
use crate::ops::preflight::zookeeper::zookeeper_problem;
use crate::plan::metadata::{may_be_repaired, retention_reminder};
use crate::plan::preflight::{
    METADATA_LOG_DIR, Problem, ProblemKind, StartupEffect, StartupFacts, advise_evacuated_in, check_startup, evacuated,
};
use crate::terms::CommandLine;

/// Returns the problems of the preflight rules. For a running broker, they apply to its next startup.
pub(crate) fn startup_problems(host: &Host, facts: &StartupFacts) -> Vec<Problem> {
    let found = run_rules(host, facts);
    judge_rules(&found.by_rules, &found.evidence)
}

/// Returns what the preflight rules find, and the evidence that bears on it.
pub(crate) fn run_rules(host: &Host, facts: &StartupFacts) -> CheckFacts {
    let metadata = metadata_log_facts(host, facts, WhileRunning::Skip);
    let mut problems = check_startup(facts, &metadata, &space_needs(host, facts), &cluster_id_traces(host, facts));
    problems.extend(retention_problem(facts));
    problems.extend(zookeeper_problem(host));
    check_config(host, facts, &mut problems);
    super::container::explain_engine_mounts(host, &mut problems);
    advise(host, facts, &mut problems);
    if let Some(how) = running_broker(host) {
        // The broker stops before it starts again.
        problems.retain(|problem| problem.finding.code != FindingCode::LockHeld);
        problems.splice(0..0, [second_broker(how)].into_iter().chain(offline_problems(host, facts)));
    }
    let accepted = problems.iter().any(can_accept).then(|| Acceptances::read(host, facts).evidence(host, facts));
    let has_evacuation = problems.iter().any(|problem| problem.kind == ProblemKind::Evacuation);
    let sources = if has_evacuation { evacuated(facts) } else { Vec::new() };
    let evidence = Evidence {
        denials: host.denials(&problems),
        evacuated: sources.iter().flat_map(|evacuation| &evacuation.copied).map(ToString::to_string).collect(),
        ..accepted.unwrap_or_default()
    };
    CheckFacts { by_rules: problems, evidence, ..CheckFacts::default() }
}

/// Completes the advice and the fixes with what the rules do not know: the host's paths, disks and other replicas.
fn advise(host: &Host, facts: &StartupFacts, problems: &mut [Problem]) {
    advise_evacuated_in(facts, &host.launch.view(), problems);
    super::failing_disk::add_checkpoint_fixes(facts, problems);
    host.withhold_fixes(problems);
    super::container::add_container_advice(host, problems);
    let holders = host.holders();
    for problem in problems.iter_mut().filter(|problem| problem.fixes.is_empty()) {
        let name = problem.partition.as_deref().map(DirName::parse);
        if let Some(DirName::Normal(partition)) = &name {
            (problem.finding).advise_other_replicas(|| holders(partition).others);
        }
    }
    if host.skips_batches() {
        defer_epoch_repairs(host.context(), problems);
    }
}

/// Names the command that can rebuild each unusable leader epoch checkpoint, for a check that reads no batch.
fn defer_epoch_repairs(context: &Context, problems: &mut [Problem]) {
    for finding in problems.iter_mut().map(|problem| &mut problem.finding) {
        if matches!(finding.code, FindingCode::CheckpointMalformed | FindingCode::Unreadable)
            && finding.file.as_deref() == Some(LEADER_EPOCH_CHECKPOINT)
        {
            finding.next = format!(
                "Run {} to rebuild the file from the batches.",
                CommandLine::preflight().fix().with(&repeated_options(context))
            );
        }
    }
}

fn second_broker(how: &str) -> Problem {
    let text = format!("A second broker cannot start on these log dirs: {how}.");
    let next = format!(
        "Run {} to check a shutdown. The other findings apply to the next startup.",
        CommandLine::preflight().stop()
    );
    Problem::new(FindingCode::LockHeld, StartupEffect::Exits, text).severity(Severity::Warning).next(next)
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
    let mut logs = facts.dirs.iter().find(|dir| dir.path == *home)?.partitions.iter();
    logs.find(|log| log.is_metadata_log() && may_be_repaired(log))?;
    let folded = read_metadata_dir(&RealStorage, &home.join(METADATA_LOG_DIR), None);
    retention_reminder(&folded.ok()??.image)
}
