//! Chooses the repair by the node's role, and plans those that write no record.

use std::collections::BTreeSet;

use serde::Serialize;

use super::MetadataMethod;
use super::assignment::Assignment;
use super::draft::{Draft, FileChange};
use super::facts::NodeFacts;
use super::node::LocalNode;
use super::refusal::{Refusal, RefusalKind, listed};
use crate::cluster::inspection::LogEnd;
use crate::format::file_name::QUORUM_STATE;
use crate::format::quorum_state::QuorumState;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::preflight::{LogRemedy, Role};
use crate::terms::{CommandLine, LeaderEpoch, Placeholder};

/// The recommended repair. The JSON names are stable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Advice {
    None,
    RemoveFiles,
    RestoreStrays,
    Refetch,
    Copy,
    Merge,
    Rebuild,
}

/// Returns the repair that fits the damage and the node's role.
pub(crate) fn advise(node: &LocalNode) -> Advice {
    let diagnosis = &node.diagnosis;
    let known = Assignment::local(node);
    // A record that krescue cannot read may hold any partition.
    let is_understood = node.records.unknown_record.is_none();
    let wanted = || node.replicas.iter().filter(|replica| !node.obsolete_strays.contains(&replica.dir_name));
    let lacks_strays = is_understood && wanted().any(|replica| replica.facts.is_stray && known.lacks(&replica.facts));
    let small = if !diagnosis.bad_files.is_empty() {
        Advice::RemoveFiles
    } else if known.restore_among(node, wanted()).is_ok_and(|strays| strays.renames.is_empty()) {
        Advice::None
    } else {
        Advice::RestoreStrays
    };
    if matches!(diagnosis.role, Role::Voter | Role::Observer) {
        // Only the leader can tell whether a stray still belongs here.
        let needs_leader = diagnosis.remedy != LogRemedy::None || lacks_strays && small == Advice::None;
        return if needs_leader { Advice::Refetch } else { small };
    }
    let lacks_partitions = is_understood && !known.lacking(node).is_empty();
    let is_broker = node.log.quorum.as_ref().is_none_or(|config| config.is_broker);
    let has_other_copies = !is_broker || !node.other_brokers().is_empty();
    let is_lossless = node.records.losses.is_empty() && node.records.applied > 0 && !node.may_lack_end();
    match diagnosis.remedy {
        // A startup has truncated the log, and Kafka has not deleted the segments yet.
        _ if node.records.with_truncated.is_some() && !has_other_copies => Advice::Merge,
        LogRemedy::Remove { .. } if !lacks_partitions => Advice::RemoveFiles,
        LogRemedy::None if !lacks_partitions && small == Advice::None && lacks_strays => Advice::Rebuild,
        LogRemedy::None if !lacks_partitions => small,
        _ if is_lossless && !lacks_partitions => Advice::Merge,
        _ if has_other_copies => Advice::Copy,
        LogRemedy::Merge | LogRemedy::Remove { .. } => Advice::Merge,
        LogRemedy::None | LogRemedy::Replace => Advice::Rebuild,
    }
}

/// Plans to remove the damaged files that the log does not need, and to restore the strays that it knows.
pub(crate) fn plan_in_place(node: &LocalNode) -> Result<Draft, Refusal> {
    let mut files: BTreeSet<String> = node.diagnosis.bad_files.iter().cloned().collect();
    let mut keep_from = None;
    if let LogRemedy::Remove { files: damaged, keep_from: place } = &node.diagnosis.remedy {
        files.extend(damaged.iter().cloned());
        keep_from.clone_from(place);
    }
    let strays = Assignment::local(node).restore_strays(node)?;
    if let Some(problem) = &node.diagnosis.other_problem
        && files.is_empty()
        && strays.renames.is_empty()
    {
        let text = format!("no repair of the metadata log helps. {}", problem.finding.text.trim_end_matches('.'));
        return Err(RefusalKind::NotApplicable.because(text).hint(&problem.finding.next));
    }
    Ok(Draft {
        method: if files.is_empty() { MetadataMethod::RestoreStrays } else { MetadataMethod::RemoveFiles },
        change: FileChange::Remove { files, keep_from },
        strays,
        findings: Vec::new(),
    })
}

/// Refuses to keep the only voter's log if it lacks partitions of the `others`, as after a startup without it.
pub(crate) fn check_knows_others(node: &LocalNode, others: &[NodeFacts]) -> Result<(), Refusal> {
    let lacking = Assignment::local(node).lacking_on(others);
    if node.diagnosis.role != Role::OnlyVoter || lacking.is_empty() {
        return Ok(());
    }
    Err(RefusalKind::Incomplete
        .because(format!(
            "the metadata log does not know these partitions, so the brokers would rename them to -stray: {}",
            listed(lacking)
        ))
        .hint(super::notes::prefer_copy())
        .hint(format!("Otherwise run {} with the same --facts.", CommandLine::metadata_rebuild())))
}

/// Refuses a quorum leader that has lost records, because this node's copy may then be the last one. `committed` is
/// the leader's epoch and high watermark, and `known` is what its metadata holds.
pub(crate) fn check_leader(node: &LocalNode, committed: LogEnd, known: &Assignment) -> Result<(), Refusal> {
    let restore = format!(
        "If the controllers lost their log, stop them and keep this copy. Then run on a controller: {}",
        CommandLine::metadata_check()
    );
    let lacking = known.lacking(node);
    if !lacking.is_empty() {
        return Err(RefusalKind::Quorum
            .because(format!(
                "the quorum leader does not know these partitions, so the node would rename them to -stray: {}",
                listed(lacking)
            ))
            .hint(&restore)
            .hint("If their topics were deleted, move the directories out of the log dirs."));
    }
    // A snapshot holds only committed records.
    let snapshot = node.inspection().and_then(|log| log.snapshots.last());
    match snapshot.filter(|snapshot| snapshot.end_offset > committed.offset || snapshot.epoch.0 > committed.epoch) {
        Some(snapshot) => Err(RefusalKind::Quorum
            .because(format!(
                "the quorum leader has lost records: it is at offset {} in epoch {}, but this node has the snapshot {}",
                committed.offset, committed.epoch, snapshot.name
            ))
            .hint(&restore)),
        None => Ok(()),
    }
}

/// What the quorum leader has.
pub(crate) struct LeaderMetadata {
    pub(crate) known: Assignment,
    /// The leader's id and epoch.
    pub(crate) elected: (i32, LeaderEpoch),
    /// Its newest snapshot and the log after it; `None` if only a broker could be asked.
    pub(crate) files: Option<Vec<(String, Vec<u8>)>>,
}

/// Plans to replace the log with the leader's. Unless `is_forced`, an undamaged log stays if the leader knows none of
/// the strays.
///
/// Only a node without records of its own may start on an empty log. Kafka can take the first part that it fetches for the whole log, and then renames
/// the partitions of newer topics to `-stray`.
pub(crate) fn plan_refetch(node: &LocalNode, leader: LeaderMetadata, is_forced: bool) -> Result<Draft, Refusal> {
    let strays = leader.known.restore_strays(node)?;
    let diagnosis = &node.diagnosis;
    let is_damaged = diagnosis.remedy != LogRemedy::None || !diagnosis.bad_files.is_empty();
    let changes_files = diagnosis.has_records || !diagnosis.bad_files.is_empty() || leader.files.is_some();
    let has_work = !strays.renames.is_empty() || (is_forced || is_damaged) && changes_files;
    let starts_empty = leader.files.is_none() && (has_work || !diagnosis.has_records);
    if starts_empty && node.replicas.iter().any(|replica| !replica.facts.is_empty()) {
        return Err(RefusalKind::Quorum
            .because("no controller gave its log to krescue, and this broker must not start without one")
            .hint("While it fetches the log, Kafka can create its newest partitions again, empty. If it then leads them, the other replicas delete their records.")
            .hint("Let krescue reach the controller listener, with --broker-login or --command-config FILE if that needs a login.")
            .hint(format!("Or take the log of a stopped node: {}", CommandLine::metadata_repair().from(Placeholder::Dir))));
    }
    let mut findings = Vec::new();
    if has_work && diagnosis.role == Role::Voter {
        let text = "Keep all other voters up until this node has started and caught up.";
        findings.push(Finding::new(FindingCode::ManualStep, Severity::Warning, text));
    }
    let change = if has_work {
        let mut files = leader.files.unwrap_or_default();
        // A voter that knows the leader of an epoch gives no vote in it.
        if diagnosis.role == Role::Voter && !files.is_empty() {
            let (id, epoch) = leader.elected;
            files.push((QUORUM_STATE.to_owned(), QuorumState::encode_without_vote(epoch, Some(id))));
        }
        FileChange::Replace(files)
    } else {
        FileChange::Remove { files: BTreeSet::new(), keep_from: None }
    };
    Ok(Draft { method: MetadataMethod::Refetch, change, strays, findings })
}
