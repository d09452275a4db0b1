//! Runs the *preflight rules* of `crate::plan::preflight`, which check a startup without reading batches.
//!
//! The rules see only `StartupFacts`, so this module adds what needs the rest of the host. If the log dirs have lost
//! the cluster id, it searches the server logs and the container's variables for it. It checks that ZooKeeper answers,
//! has this cluster, and has no session with this broker's id. For a broker in a container, it adds the container's
//! paths to the advice. A checkpoint file with a bad sector gets a fix.
//!
//! It also reports an interrupted job. A recovery or a cleanup counts only if it has left a segment half split, because
//! Kafka may reach another result on that segment.

use std::collections::BTreeSet;
use std::path::Path;

use crate::check::{CheckFacts, MitigatingEvidence, is_loss_to_accept, judge_rule_problems};
use crate::client::zookeeper::{Ensemble, ZooKeeperError};
use crate::disk::RealStorage;
use crate::engine::{PlanStore, StoredPlan, read_around_bad_sectors, read_metadata_dir};
use crate::format::file_name::{DirName, LEADER_EPOCH_CHECKPOINT};
use crate::host::startup::metadata_log_facts;
use crate::host::zookeeper::ZooKeeperOutcome;
use crate::host::{Host, HostBrokerState, MetadataLogAccess};
use crate::log::{FindingCode, Severity};
use crate::observe::is_broker;
use crate::observe::server_log::LoggedClusterId;
use crate::ops::Context;
use crate::ops::cleanup::{offline_problems, space_needs};
use crate::ops::offline::accept::Acceptances;
use crate::ops::offline::{repeated_options, resume_command};
use crate::ops::preflight::config::check_config;
use crate::plan::PlanKind;
use crate::plan::metadata::{may_be_repaired, retention_reminder};
use crate::plan::preflight::{
    ClusterIdTrace, METADATA_LOG_DIR, Problem, ProblemKind, StartupEffect, StartupFacts, check_startup,
    evacuations_in_progress, lacks_cluster_id, not_checked, rewrite_unreadable_checkpoint, use_broker_paths_in_advice,
};
use crate::plan::replicas::advise_other_replicas;
use crate::terms::{CommandLine, IoFailure, limits, shell};

const DEFAULT_SESSION_TIMEOUT_MS: u64 = 18_000;

/// Returns the problems of the preflight rules. For a running broker, they apply to its next startup.
pub(crate) fn startup_problems(host: &Host, facts: &StartupFacts) -> Vec<Problem> {
    let results = run_rules(host, facts);
    judge_rule_problems(&results.rule_problems, &results.evidence)
}

/// Returns what the preflight rules find, and the evidence that makes some of it less severe, such as accepted losses.
pub(crate) fn run_rules(host: &Host, facts: &StartupFacts) -> CheckFacts {
    let metadata = metadata_log_facts(host, facts, MetadataLogAccess::Skip);
    let mut problems = check_startup(facts, &metadata, &space_needs(host, facts), &cluster_id_traces(host, facts));
    problems.extend(retention_problem(facts));
    problems.extend(zookeeper_problem(host));
    check_config(host, facts, &mut problems);
    explain_engine_mounts(host, &mut problems);
    complete_advice(host, facts, &mut problems);
    if let Some(how) = running_broker_evidence(host) {
        // The broker stops before it starts again.
        problems.retain(|problem| problem.finding.code != FindingCode::LockHeld);
        problems.splice(0..0, [lock_held_problem(how)].into_iter().chain(offline_problems(host, facts)));
    }
    let accepted = problems.iter().any(is_loss_to_accept).then(|| Acceptances::read(host, facts).evidence(host, facts));
    let has_evacuation = problems.iter().any(|problem| problem.kind == ProblemKind::Evacuation);
    let sources = if has_evacuation { evacuations_in_progress(facts) } else { Vec::new() };
    let evidence = MitigatingEvidence {
        // These are the files that krescue's user may not read, although the broker's user probably can.
        denials: host.denials(&problems),
        evacuated: sources.iter().flat_map(|evacuation| &evacuation.copied).map(ToString::to_string).collect(),
        ..accepted.unwrap_or_default()
    };
    CheckFacts { rule_problems: problems, evidence, ..CheckFacts::default() }
}

/// Completes the advice and the fixes with what the rules do not know: the host's paths, disks and other replicas.
fn complete_advice(host: &Host, facts: &StartupFacts, problems: &mut [Problem]) {
    use_broker_paths_in_advice(facts, &host.launch.broker_view(), problems);
    add_checkpoint_fixes(facts, problems);
    // A dir that is not provably a log dir gets no automatic fix.
    host.withhold_fixes(problems);
    add_container_advice(host, problems);
    let holders = host.holders_lookup();
    for problem in problems.iter_mut().filter(|problem| problem.fixes.is_empty()) {
        let name = problem.partition.as_deref().map(DirName::parse);
        if let Some(DirName::Normal(partition)) = &name {
            advise_other_replicas(&mut problem.finding, || holders(partition).others);
        }
    }
    if host.skips_batches() {
        advise_epoch_rebuilds(host.context(), problems);
    }
}

/// Names the command that can rebuild each unusable leader epoch checkpoint, for a check that reads no batch.
fn advise_epoch_rebuilds(context: &Context, problems: &mut [Problem]) {
    for finding in problems.iter_mut().map(|problem| &mut problem.finding) {
        if matches!(finding.code, FindingCode::CheckpointMalformed | FindingCode::Unreadable)
            && finding.file.as_deref() == Some(LEADER_EPOCH_CHECKPOINT)
        {
            let fix = CommandLine::preflight().fix().with(&repeated_options(context));
            finding.next = format!("Run {fix} to rebuild the file from the batches.");
        }
    }
}

fn lock_held_problem(how: &str) -> Problem {
    let text = format!("A second broker cannot start on these log dirs: {how}.");
    let command = CommandLine::preflight().stop();
    let next = format!("Run {command} to check a shutdown. The other findings apply to the next startup.");
    Problem::new(FindingCode::LockHeld, StartupEffect::Exits, text).severity(Severity::Warning).next(next)
}

/// Returns the evidence that the broker is running, unless another kind of process holds the lock.
pub(crate) fn running_broker_evidence(host: &Host) -> Option<&str> {
    let HostBrokerState::Running { evidence, pid, locked_dirs } = &host.broker_state else {
        return None;
    };
    (locked_dirs.is_empty() || pid.is_none_or(may_be_broker)).then_some(evidence)
}

/// Checks whether a process is a broker, or its command line is hidden. Any other holder of the lock prevents startup.
fn may_be_broker(pid: u32) -> bool {
    let proc = Path::new("/proc");
    let line = std::fs::read(proc.join(format!("{pid}/cmdline")));
    is_broker(proc, pid) || line.map_or(true, |line| line.is_empty())
}

/// Returns the reminder that a repair of the metadata log has turned retention off. If the metadata is not loaded, this
/// replays the metadata log, but only one that may come from such a repair.
fn retention_problem(facts: &StartupFacts) -> Option<Problem> {
    if let Some(image) = &facts.image {
        return retention_reminder(image);
    }
    let metadata_dir = facts.metadata_log_dir()?;
    if !may_be_repaired(metadata_dir.metadata_log()?) {
        return None;
    }
    let replayed = read_metadata_dir(&RealStorage, &metadata_dir.path.join(METADATA_LOG_DIR), None);
    retention_reminder(&replayed.ok()??.image)
}

/// Returns the cluster ids in the node's logs and its container's variables. It reads nothing if a log dir has the id.
fn cluster_id_traces(host: &Host, facts: &StartupFacts) -> Vec<ClusterIdTrace> {
    let mut traces = Vec::new();
    if !lacks_cluster_id(facts) {
        return traces;
    }
    let mut add = |source: String, logged: Vec<LoggedClusterId>| {
        for LoggedClusterId { node_id, cluster_id, incarnation, .. } in logged {
            if Some(node_id) == facts.config.node_id {
                traces.push(ClusterIdTrace { cluster_id, incarnation, source: source.clone() });
            }
        }
    };
    // Kafka's default logging sends the controller's lines to a file of their own.
    let logs = host.launch.logs_of_last_run(host.candidate.broker.path.as_deref());
    let files = logs.into_iter().flat_map(|file| [file.with_file_name("controller.log"), file]);
    for file in files.collect::<BTreeSet<_>>() {
        add(file.display().to_string(), LoggedClusterId::in_file(&file));
    }
    if let Some(unit) = &host.candidate.unit {
        add(format!("the journal of {unit}"), LoggedClusterId::in_journal(unit));
    }
    traces.extend(host.launch.cluster_id_variables());
    traces
}

/// Returns the problem that the broker's next startup has with ZooKeeper. There is none if ZooKeeper was not read.
fn zookeeper_problem(host: &Host) -> Option<Problem> {
    let reading = host.topics().zookeeper.as_ref()?;
    let why = reading.cluster().err().unwrap_or_default();
    let own_cluster = host.identity.cluster_id.as_deref();
    let exits = |code, text: String| Problem::new(code, StartupEffect::Exits, text);
    let mismatch = |own_cluster: &str| {
        let text = format!("{why}. These log dirs belong to cluster {own_cluster}, so Kafka will exit at startup.");
        exits(FindingCode::ZookeeperClusterId, text).next(
            "Check zookeeper.connect with its chroot, and that ZooKeeper runs on its old dataDir. If its data is \
             lost, restore it from a backup. Do not delete meta.properties: the broker would start without its topics.",
        )
    };
    let shares_broker_network = || {
        Ensemble::parse(&reading.connect_string)
            .is_ok_and(|ensemble| ensemble.servers().iter().all(|server| host.launch.shares_route_to(server)))
    };
    let problem = match &reading.outcome {
        ZooKeeperOutcome::NotRead(_) | ZooKeeperOutcome::Unconfirmed(_) => not_checked(format!("{why}."))
            .next("Check by hand that ZooKeeper answers and has this cluster: zookeeper-shell.sh HOST:PORT get /cluster/id"),
        ZooKeeperOutcome::Failed(ZooKeeperError::Unreachable(_)) if !shares_broker_network() => {
            not_checked(format!("{why}. The broker's container has its own network, in which ZooKeeper may answer."))
                .next("Check that ZooKeeper is running.")
        }
        ZooKeeperOutcome::Failed(ZooKeeperError::Unreachable(_)) => exits(
            FindingCode::ZookeeperAway,
            format!("{why}. Kafka will exit before it loads a partition."),
        )
        .next("Start ZooKeeper first, or correct zookeeper.connect, DNS or the network."),
        ZooKeeperOutcome::Failed(ZooKeeperError::NotServed(_)) => exits(
            FindingCode::ZookeeperAway,
            format!("{why}. If the ensemble has no quorum, Kafka will exit before it loads a partition."),
        )
        .severity(Severity::Warning)
        .next("Check that a majority of the ZooKeeper servers is up. If they demand TLS or a login, only krescue is refused."),
        // Without a stored id the broker joins, or founds, whichever cluster it finds.
        ZooKeeperOutcome::Empty | ZooKeeperOutcome::OtherCluster(_) => match own_cluster {
            Some(own_cluster) => mismatch(own_cluster),
            None => not_checked(format!("{why}. Kafka will create a new cluster without topics."))
                .next("Unless this is a new cluster, check zookeeper.connect with its chroot."),
        },
        ZooKeeperOutcome::Confirmed(cluster) => {
            let id = host.node_id()?;
            if !host.broker_state.is_down() || cluster.image.broker(id).is_none() {
                return None;
            }
            stale_session_problem(host, id)
        }
    };
    Some(problem.kind(ProblemKind::Other("zookeeper")))
}

fn stale_session_problem(host: &Host, id: i32) -> Problem {
    let timeout = host.candidate.broker.setting("zookeeper.session.timeout.ms").and_then(|ms| ms.trim().parse().ok());
    let seconds = timeout.unwrap_or(DEFAULT_SESSION_TIMEOUT_MS).div_ceil(1000);
    let text = format!(
        "ZooKeeper still has a session of broker {id} (/brokers/ids/{id}). If Kafka finishes loading its \
         partitions before that session expires, it exits with NodeExistsException."
    );
    Problem::new(FindingCode::ZookeeperSession, StartupEffect::Exits, text).severity(Severity::Warning).next(format!(
        "Wait {seconds} s (zookeeper.session.timeout.ms), then run {} again. If the \
             session is still there, another broker uses this broker.id.",
        CommandLine::preflight()
    ))
}

/// Adds to each step about the configuration what the container calls the log dir, and where its settings come from.
fn add_container_advice(host: &Host, problems: &mut [Problem]) {
    let launch = &host.launch;
    if !launch.is_in_container() {
        return;
    }
    for problem in problems.iter_mut().filter(|problem| problem.fixes.is_empty() && !problem.finding.next.is_empty()) {
        let inside = problem.dir.as_ref().map(|dir| launch.as_seen_by_broker(dir));
        let advice = match (problem.finding.code, inside) {
            (FindingCode::LogDir | FindingCode::MetaProperties | FindingCode::IdentityMismatch, Some(dir)) => {
                let dir = dir.display();
                format!("In the container, this log dir is {dir}. Kafka's settings and tools need its paths. ")
            }
            (FindingCode::ConfigInvalid, _) if launch.settings_prefix().is_some() => format!(
                "Make the change in the container's KAFKA_ variables, and recreate the {}.{} ",
                if launch.pod.is_some() { "pod" } else { "container" },
                launch.broker_view().recreation_warning(&host.log_dirs),
            ),
            _ => continue,
        };
        // A step can end with a command, which must stay last.
        problem.finding.next.insert_str(0, &advice);
    }
}

/// Leaves one problem for each log dir whose volume Docker or Podman has not mounted. The rules have seen only the
/// empty mount point, and would advise to format it.
fn explain_engine_mounts(host: &Host, problems: &mut Vec<Problem>) {
    for (volume, mount_point) in host.launch.volumes_to_mount() {
        let is_in_volume = |problem: &Problem| problem.dir.as_ref().is_some_and(|dir| dir.starts_with(mount_point));
        let is_unmounted = |problem: &Problem| problem.finding.code == FindingCode::NotMounted && is_in_volume(problem);
        if !problems.iter().any(is_unmounted) {
            continue;
        }
        let Some((engine, command)) = host.launch.mount_command(volume) else {
            continue;
        };
        problems.retain(|problem| is_unmounted(problem) || !is_in_volume(problem));
        for problem in problems.iter_mut().filter(|problem| is_unmounted(problem)) {
            problem.finding.text = format!(
                "{} mounts the volume {volume} only while a container uses it, so krescue cannot check its files.",
                engine.name()
            );
            problem.finding.next = format!(
                "Do not format it. Mount it with `{}`, which only waits. Then check again.",
                shell::join(&command)
            );
        }
    }
}

/// Gives each offset checkpoint with a bad sector the fix that keeps its readable lines.
fn add_checkpoint_fixes(facts: &StartupFacts, problems: &mut [Problem]) {
    for problem in problems {
        let finding = &problem.finding;
        if finding.code != FindingCode::Unreadable
            || problem.partition.is_some()
            || finding.io_failure() != Some(IoFailure::BAD_SECTOR)
        {
            continue;
        }
        let dir = facts.dirs.iter().find(|dir| Some(&dir.path) == problem.dir.as_ref());
        let file = dir.zip(finding.file.as_deref()).and_then(|(dir, name)| Some((dir, dir.entry(name)?)));
        if let Some((dir, file)) = file.filter(|(_, file)| file.len <= limits::OFFSET_CHECKPOINT.bytes()) {
            let bytes = read_around_bad_sectors(&RealStorage, &dir.path.join(&file.name), file.len);
            rewrite_unreadable_checkpoint(dir, &bytes, problem);
        }
    }
}

/// Reports an interrupted job: one problem for each partition in which it was splitting a segment whose offsets
/// overflow, or else one for the job. A recovery or a cleanup without such a split is not reported.
///
/// Returns `None` once the job cannot be resumed, because the scan of the partition then predicts the startup.
pub(crate) fn unfinished_job_problems(context: &Context, host: &Host) -> Option<Vec<Problem>> {
    let state_dir = context.state_path()?;
    let stored = StoredPlan::find_interrupted(state_dir, &host.log_dirs)?;
    // If the job is an undo, the splits are in the findings of the plan that it undoes.
    let undone = stored.plan.undoes.as_ref();
    let undone = undone.and_then(|hash| PlanStore::new(state_dir).find(hash).ok());
    let logs = undone.as_ref().unwrap_or(&stored).plan.partitions();
    let splits = logs.filter(|log| log.findings.iter().any(|finding| finding.code == FindingCode::OffsetOverflow));
    let splits: Vec<&str> = splits.map(|log| log.dir_name.as_str()).collect();
    // The check itself finds what a recovery or a cleanup has left to do.
    let is_replanned = stored.plan.undoes.is_none() && matches!(stored.plan.act, PlanKind::Recover | PlanKind::CleanUp);
    if is_replanned && splits.is_empty() {
        return None;
    }
    let next = format!("Finish the job: {}", resume_command(context, &stored.plan, &stored.hash));
    let mut half_applied = stored.half_applied_partitions(state_dir)?;
    half_applied.retain(|(_, name)| splits.contains(name));
    if half_applied.is_empty() && !is_replanned {
        return Some(vec![not_checked("The last job did not finish.").kind(ProblemKind::UnfinishedJob).next(next)]);
    }
    let problems = half_applied.into_iter().map(|(dir, name)| {
        let text =
            "An interrupted job left a segment half split. Kafka may then index its aborted transactions differently.";
        let problem = Problem::new(FindingCode::OffsetOverflow, StartupEffect::FailsLater, text);
        problem.kind(ProblemKind::HalfSplit).severity(Severity::Fatal).dir(dir).partition(name).next(&next)
    });
    Some(problems.collect())
}
