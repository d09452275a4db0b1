//! Finds the partition directories of all log dirs, and decides right away on those that need no scan.
//!
//! Each directory becomes either a *target*, which `plan_job` then scans, or a *settled* partition, which stays
//! unchanged: for example a duplicate, the metadata log, or one that was not selected.

use std::collections::HashMap;
use std::path::PathBuf;

use super::log_target::LogTarget;
use super::plan_spec::{LogDirUse, PlanSpec};
use crate::disk::SubDir;
use crate::engine::AcknowledgedCut;
use crate::engine::job::worker_pool::ReadSize;
use crate::engine::read::dir_facts::DirFacts;
use crate::format::file_name::DirName;
use crate::log::{Finding, FindingCode, Severity, UsageKind};
use crate::plan::preflight::duplicates;
use crate::plan::{OnLoss, PartitionPlan, RecoveryInputs, Verdict};
use crate::terms::TopicPartition;

/// A log dir's top-level files, or the reason why it cannot be planned.
pub(in crate::engine) type DirReading = Result<DirFacts, Box<Finding>>;

/// The partition directories of all log dirs.
#[derive(Debug)]
pub(in crate::engine) struct Discovered {
    /// The partitions to scan and plan.
    pub(in crate::engine) targets: Vec<LogTarget>,
    /// For each log dir, the plans of the partitions that are already known to stay unchanged.
    pub(in crate::engine) settled: Vec<Vec<PartitionPlan>>,
}

/// The copies of each duplicate partition dir, by its log dir index and name.
type Locations = HashMap<(usize, String), Vec<(usize, String)>>;

/// Sorts the partition directories of `dirs` into targets and settled partitions. It lists none of them.
pub(in crate::engine) fn discover_partitions(spec: &PlanSpec, dirs: &[DirReading]) -> Discovered {
    let places = locations(dirs);
    let mut targets = Vec::new();
    let mut settled = vec![Vec::new(); dirs.len()];
    for (index, (dir, plans)) in dirs.iter().zip(&mut settled).enumerate() {
        let Ok(facts) = dir else { continue };
        for sub_dir in facts.listing.sub_dirs() {
            if matches!(sub_dir.parsed, DirName::Invalid | DirName::RemoteLogIndexCache) {
                continue;
            }
            let target = target(spec, index, facts, &sub_dir);
            match settle(spec, facts, &target, &sub_dir, &places) {
                Some(plan) => plans.push(plan),
                None => targets.push(target),
            }
        }
    }
    Discovered { targets, settled }
}

pub(in crate::engine) fn facts_of(dirs: &[DirReading]) -> impl Iterator<Item = (usize, &DirFacts)> {
    dirs.iter().enumerate().filter_map(|(index, dir)| Some((index, dir.as_ref().ok()?)))
}

fn locations(dirs: &[DirReading]) -> Locations {
    let all = facts_of(dirs).flat_map(|(index, facts)| {
        facts.listing.sub_dirs().map(move |sub_dir| (sub_dir.parsed, (index, sub_dir.name)))
    });
    let groups = duplicates(all).into_iter();
    groups.flat_map(|(_, copies)| copies.clone().into_iter().map(move |copy| (copy, copies.clone()))).collect()
}

/// Collects a partition's settings and checkpoint entries. The fields that need its listing are filled in later.
fn target(spec: &PlanSpec, dir_index: usize, facts: &DirFacts, sub_dir: &SubDir) -> LogTarget {
    let topic_partition = sub_dir.parsed.partition().cloned().unwrap_or_else(|| TopicPartition::new("", -1));
    let on_loss = spec.decisions.of(&facts.path, &sub_dir.name, &topic_partition);
    let inputs = RecoveryInputs {
        version: spec.kafka_version,
        now: spec.now,
        producer_id_expiration_ms: spec.producer_id_expiration_ms,
        stop: facts.stop,
        recovery_point: facts.recovery_points.get(&topic_partition),
        log_start_offset: facts.log_starts.get(&topic_partition),
        high_watermark: facts.high_watermark_of(&sub_dir.parsed),
        config: (spec.topic_configs)(&topic_partition.topic),
        on_loss,
        hand_over: spec.hand_over,
        checkpoint_io_error: facts.checkpoint_io_error,
        truncation: spec.truncation.as_ref().and_then(|truncation| truncation.target(&sub_dir.parsed)),
        replicas: (spec.replicas)(&topic_partition),
        quarantine: spec.quarantine.clone(),
        topic_partition,
    };
    let cleaned = facts.cleaner_offsets.get(&inputs.topic_partition);
    let is_gapless =
        UsageKind::of_dir(&sub_dir.parsed) == UsageKind::Topics && !inputs.config.compact && cleaned.is_none();
    // Kafka checkpoints the log start offset of every tiered partition.
    let is_tiered = (spec.tiered_topics)(&inputs.topic_partition.topic);
    let is_tiered = is_tiered.unwrap_or(inputs.log_start_offset.is_some());
    LogTarget {
        is_gapless,
        dirty_from: (!is_gapless).then(|| cleaned.unwrap_or_default()),
        protects_acknowledged: spec.salvage.acknowledged != AcknowledgedCut::Trim,
        has_named_repair: on_loss != OnLoss::Ask || spec.salvage.from.is_some(),
        proof: spec.salvage.proof_of(&inputs.topic_partition),
        accepted_end: facts.accepted_end(&sub_dir.name),
        is_tiered: is_tiered && !inputs.config.compact,
        dir_index,
        log_dir: facts.path.clone(),
        dir_name: sub_dir.name.clone(),
        parsed: sub_dir.parsed.clone(),
        inputs,
        has_left: false,
        listing_error: None,
        entries: Vec::new(),
        not_utf8: Vec::new(),
        segments: Vec::new(),
        temp_files: Vec::new(),
        broker_user: facts.broker_user.clone(),
        is_denied: false,
        scan_estimate: 0,
        reads: ReadSize::Small,
        shortcuts: Vec::new(),
        verified_bases: spec.verified_bases.get(&facts.path.join(&sub_dir.name)).cloned(),
    }
}

/// Returns the plan of a partition that needs no scan.
fn settle(
    spec: &PlanSpec,
    facts: &DirFacts,
    target: &LogTarget,
    sub_dir: &SubDir,
    places: &Locations,
) -> Option<PartitionPlan> {
    let skip = |why: &str| Some(target.untouched(Verdict::Skipped { why: why.to_owned() }));
    let refuse = |code, cause: String, next: &str| {
        let findings = vec![Finding::new(code, Severity::Fatal, &cause).next(next)];
        Some(PartitionPlan { findings, ..target.untouched(Verdict::Refused { cause }) })
    };
    // While a running broker finishes a move between log dirs, the partition can appear in both. So duplicates are
    // reported here only if the broker is stopped.
    if spec.beside == LogDirUse::NoBroker
        && let Some(others) = places.get(&(target.dir_index, target.dir_name.clone()))
    {
        let next = "Compare both copies. After a log dir failure, move away the newer, empty one.";
        return refuse(FindingCode::DuplicatePartition, duplicate_text(spec, target, others), next);
    }
    if target.parsed.is_cluster_metadata() {
        return skip("metadata log; Kafka reads it in full at every startup");
    }
    if spec.truncation.is_some() && target.inputs.truncation.is_none() {
        return skip("not truncated");
    }
    if let Some(selection) = &spec.selection
        && !target.parsed.partition().is_some_and(|partition| selection.contains(partition))
    {
        return skip("not selected");
    }
    let refuse_name = |cause| refuse(FindingCode::ForeignName, cause, "Move the directory out of the log dir.");
    if !sub_dir.is_utf8 {
        return refuse_name("The directory name is not UTF-8, so it cannot be a topic's.".to_owned());
    }
    let version = spec.kafka_version;
    if target.parsed.is_too_new_for(version) {
        return refuse_name(format!("Kafka {version} does not know -stray directories, and exits at startup."));
    }
    let error = facts.unreadable.as_ref()?;
    let finding = Finding::of_error(FindingCode::Unreadable, Severity::Fatal, error)
        .next("Run krescue as a user who can read the log dir's checkpoints.");
    let verdict = Verdict::Unreadable { cause: error.to_string() };
    Some(PartitionPlan { findings: vec![finding], ..target.untouched(verdict) })
}

fn duplicate_text(spec: &PlanSpec, target: &LogTarget, others: &[(usize, String)]) -> String {
    let paths: Vec<String> = others
        .iter()
        .filter(|(index, name)| !(*index == target.dir_index && *name == target.dir_name))
        .filter_map(|(index, name)| Some(spec.log_dirs.get(*index)?.join(name)))
        .map(|path| path.display().to_string())
        .collect();
    format!("{} is also in {}, so the broker will not start", target.inputs.topic_partition, paths.join(" and "))
}

/// Returns each log dir with the first earlier entry that has the same real path, if there is one.
pub(in crate::engine) fn with_same_dir(log_dirs: &[PathBuf]) -> impl Iterator<Item = (&PathBuf, Option<&PathBuf>)> {
    let mut seen = HashMap::new();
    log_dirs.iter().map(move |dir| {
        let real = std::fs::canonicalize(dir).unwrap_or_else(|_| dir.clone());
        let first = seen.get(&real).copied();
        seen.entry(real).or_insert(dir);
        (dir, first)
    })
}

/// Returns the log dirs without those that have the real path of an earlier one.
pub(in crate::engine) fn distinct_dirs(log_dirs: &[PathBuf]) -> Vec<&PathBuf> {
    with_same_dir(log_dirs).filter(|(_, first)| first.is_none()).map(|(dir, _)| dir).collect()
}
