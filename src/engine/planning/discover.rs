//! Finds the partition directories of all log dirs, and decides right away on those that need no scan.
//!
//! A directory either becomes a *target*, which `plan_job` then scans, or gets a plan that leaves it unchanged: for
//! example a duplicate, the metadata log, or one that was not selected.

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
use crate::plan::preflight::find_duplicates;
use crate::plan::{OnLoss, PartitionPlan, RecoveryInputs, Verdict};
use crate::terms::TopicPartition;

/// A log dir's top-level files, or the reason why it cannot be planned.
pub(in crate::engine) type DirFactsResult = Result<DirFacts, Box<Finding>>;

/// The partition directories of all log dirs.
#[derive(Debug)]
pub(in crate::engine) struct DiscoveredPartitions {
    pub(in crate::engine) targets: Vec<LogTarget>,
    /// For each log dir, the plans of the partitions that are already known to stay unchanged.
    pub(in crate::engine) unscanned_plans: Vec<Vec<PartitionPlan>>,
}

/// All copies of each duplicate partition dir. A dir is given by the index of its log dir and its name.
type DuplicateDirs = HashMap<(usize, String), Vec<(usize, String)>>;

/// Sorts the partition directories of `dirs` into those that need a scan and those that do not. It lists none of them.
pub(in crate::engine) fn discover_partitions(spec: &PlanSpec, dirs: &[DirFactsResult]) -> DiscoveredPartitions {
    let duplicate_dirs = find_duplicate_dirs(dirs);
    let mut targets = Vec::new();
    let mut unscanned_plans = vec![Vec::new(); dirs.len()];
    for (index, (dir, plans)) in dirs.iter().zip(&mut unscanned_plans).enumerate() {
        let Ok(facts) = dir else { continue };
        for sub_dir in facts.listing.sub_dirs() {
            if matches!(sub_dir.parsed, DirName::Invalid | DirName::RemoteLogIndexCache) {
                continue;
            }
            let target = new_target(spec, index, facts, &sub_dir);
            match plan_without_scan(spec, facts, &target, &sub_dir, &duplicate_dirs) {
                Some(plan) => plans.push(plan),
                None => targets.push(target),
            }
        }
    }
    DiscoveredPartitions { targets, unscanned_plans }
}

pub(in crate::engine) fn readable_dir_facts(dirs: &[DirFactsResult]) -> impl Iterator<Item = (usize, &DirFacts)> {
    dirs.iter().enumerate().filter_map(|(index, dir)| Some((index, dir.as_ref().ok()?)))
}

fn find_duplicate_dirs(dirs: &[DirFactsResult]) -> DuplicateDirs {
    let all = readable_dir_facts(dirs).flat_map(|(index, facts)| {
        facts.listing.sub_dirs().map(move |sub_dir| (sub_dir.parsed, (index, sub_dir.name)))
    });
    let groups = find_duplicates(all).into_iter();
    groups.flat_map(|(_, copies)| copies.clone().into_iter().map(move |copy| (copy, copies.clone()))).collect()
}

/// Collects a partition's settings and checkpoint entries. The fields that need its listing are filled in later.
fn new_target(spec: &PlanSpec, dir_index: usize, facts: &DirFacts, sub_dir: &SubDir) -> LogTarget {
    let topic_partition = sub_dir.parsed.partition().cloned().unwrap_or_else(|| TopicPartition::new("", -1));
    let on_loss = spec.decisions.choice_for(&facts.path, &sub_dir.name, &topic_partition);
    let inputs = RecoveryInputs {
        version: spec.kafka_version,
        now: spec.now,
        producer_id_expiration_ms: spec.producer_id_expiration_ms,
        stop: facts.stop_state,
        recovery_point: facts.recovery_points.get(&topic_partition),
        log_start_offset: facts.log_starts.get(&topic_partition),
        high_watermark: facts.high_watermark_of(&sub_dir.parsed),
        config: (spec.topic_configs)(&topic_partition.topic),
        on_loss,
        hand_over: spec.hand_over,
        checkpoint_io_error: facts.goes_offline_after_load,
        truncation: spec.truncation.as_ref().and_then(|truncation| truncation.target_for(&sub_dir.parsed)),
        replicas: (spec.replicas)(&topic_partition),
        quarantine: spec.quarantine.clone(),
        topic_partition,
    };
    let cleaner_offset = facts.cleaner_offsets.get(&inputs.topic_partition);
    // A log is *gapless* if nothing suggests that it was ever compacted, so that its offsets should be contiguous. In
    // any other log, `dirty_from` is the first offset that this broker's cleaner has not compacted.
    let is_gapless =
        UsageKind::of_dir(&sub_dir.parsed) == UsageKind::Topics && !inputs.config.compact && cleaner_offset.is_none();
    // Kafka checkpoints the log start offset of every tiered partition. So if the topic's setting is unknown, a
    // partition with such an entry may be tiered.
    let is_tiered = (spec.tiered_topics)(&inputs.topic_partition.topic).unwrap_or(inputs.log_start_offset.is_some());
    LogTarget {
        is_gapless,
        dirty_from: (!is_gapless).then(|| cleaner_offset.unwrap_or_default()),
        // A truncation below the high watermark needs a decision, unless the operator has allowed it with `Trim`.
        protects_acknowledged: spec.salvage.on_acknowledged_cut != AcknowledgedCut::Trim,
        // The operator has chosen a repair, or has named another copy to take intact batches from.
        has_named_repair: on_loss != OnLoss::Ask || spec.salvage.from.is_some(),
        leader_proof: spec.salvage.proof_of(&inputs.topic_partition),
        // This is a log end offset below the high watermark that an operator has accepted earlier.
        accepted_end: facts.accepted_end(&sub_dir.name),
        is_tiered: is_tiered && !inputs.config.compact,
        dir_index,
        log_dir: facts.path.clone(),
        dir_name: sub_dir.name.clone(),
        parsed_name: sub_dir.parsed.clone(),
        inputs,
        was_renamed: false,
        listing_error: None,
        entries: Vec::new(),
        non_utf8_files: Vec::new(),
        segments: Vec::new(),
        temp_files: Vec::new(),
        broker_user: facts.broker_user.clone(),
        lacks_permission: false,
        startup_scan_bytes: 0,
        read_size: ReadSize::Small,
        shortcuts: Vec::new(),
        bases_to_verify: spec.bases_to_verify.get(&facts.path.join(&sub_dir.name)).cloned(),
    }
}

/// Returns the plan of a partition that is skipped, refused or unreadable in any case; `None` if it must be scanned.
fn plan_without_scan(
    spec: &PlanSpec,
    facts: &DirFacts,
    target: &LogTarget,
    sub_dir: &SubDir,
    duplicate_dirs: &DuplicateDirs,
) -> Option<PartitionPlan> {
    let skip = |why: &str| Some(target.empty_plan(Verdict::Skipped { why: why.to_owned() }));
    let refuse = |code, cause: String, next: &str| {
        let findings = vec![Finding::new(code, Severity::Fatal, &cause).next(next)];
        Some(PartitionPlan { findings, ..target.empty_plan(Verdict::Refused { cause }) })
    };
    // While a running broker finishes a move between log dirs, the partition can appear in both. So duplicates are
    // reported here only if the broker is stopped.
    if spec.beside == LogDirUse::NoBroker
        && let Some(copies) = duplicate_dirs.get(&(target.dir_index, target.dir_name.clone()))
    {
        let next = "Compare both copies. After a log dir failure, move away the newer, empty one.";
        return refuse(FindingCode::DuplicatePartition, duplicate_text(spec, target, copies), next);
    }
    if target.parsed_name.is_cluster_metadata() {
        return skip("metadata log; Kafka reads it in full at every startup");
    }
    if spec.truncation.is_some() && target.inputs.truncation.is_none() {
        return skip("not truncated");
    }
    if let Some(selection) = &spec.selection
        && !target.parsed_name.partition().is_some_and(|partition| selection.contains(partition))
    {
        return skip("not selected");
    }
    let refuse_name = |cause| refuse(FindingCode::ForeignName, cause, "Move the directory out of the log dir.");
    if !sub_dir.is_utf8 {
        return refuse_name("The directory name is not UTF-8, so it cannot be a topic's.".to_owned());
    }
    let version = spec.kafka_version;
    if target.parsed_name.is_too_new_for(version) {
        return refuse_name(format!("Kafka {version} does not know -stray directories, and exits at startup."));
    }
    let error = facts.checkpoint_read_error.as_ref()?;
    let finding = Finding::of_error(FindingCode::Unreadable, Severity::Fatal, error)
        .next("Run krescue as a user who can read the log dir's checkpoints.");
    let verdict = Verdict::Unreadable { cause: error.to_string() };
    Some(PartitionPlan { findings: vec![finding], ..target.empty_plan(verdict) })
}

fn duplicate_text(spec: &PlanSpec, target: &LogTarget, copies: &[(usize, String)]) -> String {
    let paths: Vec<String> = copies
        .iter()
        .filter(|(index, name)| !(*index == target.dir_index && *name == target.dir_name))
        .filter_map(|(index, name)| Some(spec.log_dirs.get(*index)?.join(name)))
        .map(|path| path.display().to_string())
        .collect();
    format!("{} is also in {}, so the broker will not start", target.inputs.topic_partition, paths.join(" and "))
}

/// Returns each log dir with the first earlier entry that has the same real path, if there is one.
pub(in crate::engine) fn with_earlier_duplicate(
    log_dirs: &[PathBuf],
) -> impl Iterator<Item = (&PathBuf, Option<&PathBuf>)> {
    let mut first_by_path = HashMap::new();
    log_dirs.iter().map(move |dir| {
        let real = std::fs::canonicalize(dir).unwrap_or_else(|_| dir.clone());
        let first = first_by_path.get(&real).copied();
        first_by_path.entry(real).or_insert(dir);
        (dir, first)
    })
}

/// Returns the log dirs without those that have the real path of an earlier one.
pub(in crate::engine) fn distinct_dirs(log_dirs: &[PathBuf]) -> Vec<&PathBuf> {
    with_earlier_duplicate(log_dirs).filter(|(_, first)| first.is_none()).map(|(dir, _)| dir).collect()
}
