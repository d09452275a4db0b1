//! Describes a broker and its log dirs for display, as the view models of [`crate::present::facts`].
//!
//! The input is a *listing*: a recovery plan that has read names, sizes and checkpoints, but no batch.

use crate::engine::{EngineError, JobState, JobSummary};
use crate::host::identity::read_meta;
use crate::host::{Host, VersionBasis};
use crate::log::Severity;
use crate::observe::UnitHoldCommands;
use crate::ops::Context;
use crate::ops::offline::check_version_before_planning;
use crate::plan::{LogDirPlan, PlanKind, RecoveryPlan, StopState};
use crate::present::facts::{BrokerFacts, BrokerRunState, LogDirOverview, PartitionOverview, SupervisorOverview};
use crate::present::metadata;
use crate::settings::SettingSource;
use crate::terms::Timestamp;

/// Reads the names, sizes and checkpoints of the log dirs, but no batch.
pub(crate) fn list_log_dirs(context: &Context, host: &Host) -> Result<Vec<LogDirOverview>, EngineError> {
    let listing = host.start_plan(host.structure_spec(context))?.join()?;
    Ok(log_dir_overviews(&listing.plan, host))
}

/// Returns the facts of each log dir, from a plan that read no batch. Unreadable log dirs are included, so that they
/// are not mistaken for empty ones.
pub(crate) fn log_dir_overviews(plan: &RecoveryPlan, host: &Host) -> Vec<LogDirOverview> {
    let mut facts: Vec<LogDirOverview> = plan.log_dirs.iter().map(dir_overview).collect();
    add_host_findings(&mut facts, host);
    let denials = host.denials_without_paths();
    for dir in &mut facts {
        // What startup reads of a partition is unknown if this user lacks the permission for its files.
        for log in &mut dir.partitions {
            if log.findings.iter().any(|finding| denials.explains(finding)) {
                log.startup_reads = None;
            }
        }
        let of_partitions = dir.partitions.iter_mut().flat_map(|log| &mut log.findings);
        for finding in dir.findings.iter_mut().chain(of_partitions) {
            *finding = denials.soften_if_denied(finding.clone());
        }
    }
    facts
}

fn dir_overview(dir: &LogDirPlan) -> LogDirOverview {
    let has_fatal_finding = dir.findings.iter().any(|finding| finding.severity == Severity::Fatal);
    // A log dir that could not be listed has no partitions, and how the broker stopped is unknown.
    let stop = (!has_fatal_finding || !dir.partitions.is_empty()).then_some(dir.stop);
    let why = match stop {
        Some(StopState::Clean) => ".kafka_cleanshutdown exists",
        Some(StopState::Unclean) => "no .kafka_cleanshutdown",
        None => "",
    };
    let partitions = dir.partitions.iter().map(|log| PartitionOverview {
        dir_name: log.dir_name.clone(),
        segments: log.segments.len() as u64,
        bytes: log.segments.iter().map(|segment| segment.bytes).sum(),
        startup_reads: Some(log.scan_bytes),
        findings: log.findings.clone(),
    });
    LogDirOverview {
        path: dir.path.clone(),
        stop,
        why: why.to_owned(),
        findings: dir.findings.clone(),
        partitions: partitions.collect(),
    }
}

fn add_host_findings(facts: &mut Vec<LogDirOverview>, host: &Host) {
    for (dir, finding) in host.findings() {
        let Some(path) = dir else { continue };
        if let Some(overview) = facts.iter_mut().find(|facts| facts.path == path) {
            overview.findings.push(finding);
        } else {
            let findings = vec![finding];
            facts.push(LogDirOverview { path, stop: None, why: String::new(), findings, partitions: Vec::new() });
        }
    }
}

/// Works like [`broker_facts`], but takes the broker to be stopped while `job` is running and holds the locks.
pub(crate) fn broker_facts_with_job(
    context: &Context,
    host: &Host,
    job: Option<&JobSummary>,
    at: Timestamp,
) -> BrokerFacts {
    let mut facts = broker_facts(context, host, at);
    if job.is_some_and(|job| job.state == JobState::Running) {
        facts.broker_state = BrokerRunState::Down;
    }
    facts
}

/// Returns the facts about the broker, stamped with the time `at`.
pub(crate) fn broker_facts(context: &Context, host: &Host, at: Timestamp) -> BrokerFacts {
    let broker = &host.candidate.broker;
    let identity = host.log_dirs.iter().find_map(|dir| read_meta(dir));
    BrokerFacts {
        node_id: broker.node_id.as_ref().map(|id| id.value).or_else(|| identity.as_ref()?.node_id),
        cluster_id: identity.and_then(|identity| identity.cluster_id),
        version: host.version.version,
        version_source: host.version.source.clone(),
        is_version_guessed: host.version.is_guess(),
        config: broker.path.clone(),
        broker_state: host.broker_state.summary(),
        supervisor: host.candidate.unit.clone().map(|name| {
            let UnitHoldCommands { stop_and_hold: hold, release } = UnitHoldCommands::for_unit(&name);
            SupervisorOverview { name, hold, release }
        }),
        flags: selecting_flags(context, host),
        metadata: metadata_lines(host),
        act_refused: check_version_before_planning(host, PlanKind::Recover).err().map(|refusal| refusal.message),
        at,
    }
}

/// Describes the cluster metadata on disk, a line for each subject.
pub(crate) fn metadata_lines(host: &Host) -> Vec<String> {
    match &host.topics().node {
        Some(node) => metadata::summary_lines(node),
        None if host.topics().is_zookeeper => vec![
            "The broker uses ZooKeeper, so its disk has no cluster metadata. If ZooKeeper cannot be read, give \
             krescue the topic settings with --topic-config FILE or --bootstrap."
                .to_owned(),
        ],
        None => Vec::new(),
    }
}

/// Returns the flags that select this broker, independently of environment variables.
fn selecting_flags(context: &Context, host: &Host) -> Vec<String> {
    let broker = &host.candidate.broker;
    let mut flags = Vec::new();
    if let Some(path) = &broker.path {
        flags.extend(["--config".to_owned(), path.display().to_string()]);
    }
    if !host.candidate.has_configured_log_dirs() || broker.path.is_none() {
        flags.extend(["--log-dirs".to_owned(), host.candidate.log_dirs_text()]);
    }
    if host.version.basis == VersionBasis::Given {
        flags.extend(["--kafka-version".to_owned(), host.version.version.to_string()]);
    }
    if let Some(dir) = &context.settings.state_dir
        && let SettingSource::Flag { .. } = dir.source
    {
        flags.extend(["--state-dir".to_owned(), dir.value.display().to_string()]);
    }
    flags
}
