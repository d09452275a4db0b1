//! Builds the *offer* of a volume: the list of what can be deleted to free space, safest first, for the operator to
//! choose from. A deletion is *marked* as far as it is selected. A *leftover* is a stale file, such as `*.deleted`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::list::record_risk;
use crate::log::Finding;
use crate::plan::cleanup::{
    Candidates, CleanupGoal, CleanupPlan, DeletionCost, DeletionPiece, DirDeletion, FreeableLog, GroupCommits, Remedy,
    StaleFiles, StaleProof, VolumeRemedies,
};
use crate::plan::volumes::SpaceFacts;
use crate::terms::{Order, Timestamp, TopicPartition};

/// The maximum number of unmarked deletions in an offer.
const MAX_UNMARKED: usize = 500;

/// Stale files that are not offered for deletion.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeptLeftover {
    pub dir_name: String,
    /// Their allocated bytes.
    pub allocated: u64,
    pub why: String,
}

/// The remedies on a volume.
#[derive(Debug, Clone, PartialEq)]
pub struct FreeOffer {
    /// A log dir on the volume.
    pub dir: PathBuf,
    /// The bytes to free.
    pub target: u64,
    pub space: Option<SpaceFacts>,
    /// Ways to gain space without deleting Kafka data, each with its command.
    pub costless: Vec<Finding>,
    /// What can be deleted, safest first. The deletions that reach the target are marked.
    pub deletions: Vec<DirDeletion>,
    /// The remedies that have commands of their own.
    pub(crate) commands: Vec<Remedy>,
    /// Stale files that are not offered.
    pub kept: Vec<KeptLeftover>,
    /// The free bytes that the next startup needs.
    pub startup_free: u64,
    /// The bytes that the next startup reads.
    pub startup_reads: u64,
    /// The assumed read rate in bytes per second. It is not measured on this host.
    pub startup_rate: u64,
    /// Whether the quarantine is on the same volume, where a backup frees nothing.
    pub copies_here: bool,
    /// Warnings about the offer.
    pub notes: Vec<String>,
    pub at: Timestamp,
}

/// Returns what can be deleted, safest first: stale files, segments past retention, then valid records.
///
/// The selection of `chosen` is marked. `elsewhere` describes the other replicas of a partition.
pub(crate) fn dir_deletions(
    leftovers: &[StaleFiles],
    logs: &[FreeableLog],
    (chosen, groups): (&CleanupPlan, &GroupCommits),
    elsewhere: impl Fn(&TopicPartition) -> Option<String>,
) -> Vec<DirDeletion> {
    let mut free: Vec<DirDeletion> = leftovers
        .iter()
        .enumerate()
        .filter(|(_, of)| of.proof == StaleProof::Proved)
        .filter(|(_, of)| of.kind != crate::log::UsageKind::StrayDirs)
        .map(|(number, of)| DirDeletion {
            log_dir: of.log_dir.clone(),
            dir_name: of.dir_name.clone(),
            cost: DeletionCost::Leftover(of.kind),
            pieces: vec![DeletionPiece { freed: of.allocated, bytes: of.log_bytes, next_offset: None }],
            marked: usize::from(chosen.stale.contains(&number)),
            log_start: None,
            elsewhere: None,
            groups: None,
            groups_unasked: false,
        })
        .collect();
    for (number, log) in logs.iter().enumerate() {
        let past = log.segments.iter().take_while(|of| of.past_retention);
        let past = past.count();
        let count = chosen.segment_count(number);
        let (first, rest) = log.segments.split_at(past);
        let replicas = elsewhere(&log.topic_partition);
        let parts = [
            (chosen.harmless_cost(number), first, count.min(past)),
            (DeletionCost::Records, rest, count.saturating_sub(past)),
        ];
        free.extend(parts.into_iter().filter(|(_, segments, _)| !segments.is_empty()).map(
            |(cost, segments, marked)| {
                DirDeletion {
                    log_dir: log.log_dir.clone(),
                    dir_name: log.dir_name.clone(),
                    cost,
                    pieces: segments
                        .iter()
                        .map(|of| DeletionPiece { freed: of.freed, bytes: of.bytes, next_offset: Some(of.next_offset) })
                        .collect(),
                    marked,
                    log_start: Some(log.log_start_offset),
                    elsewhere: replicas.clone(),
                    groups: segments.last().and_then(|of| groups.below(&log.topic_partition, of.next_offset)),
                    groups_unasked: groups.is_unasked,
                }
            },
        ));
    }
    free.order_by_key(|deletion| {
        (deletion.cost.class(), std::cmp::Reverse(deletion.freed()), std::cmp::Reverse(deletion.whole()))
    });
    let mut unmarked = 0;
    free.retain(|deletion| {
        unmarked += usize::from(deletion.marked == 0);
        deletion.marked > 0 || unmarked <= MAX_UNMARKED
    });
    free
}

/// Works like [`dir_deletions`], and puts the valid records that every group has read first and sole copies last.
pub(crate) fn ranked_deletions(
    all: &Candidates<'_>,
    chosen: &CleanupPlan,
    elsewhere: impl Fn(&TopicPartition) -> Option<String>,
) -> Vec<DirDeletion> {
    let mut deletions = dir_deletions(all.stale, all.logs, (chosen, all.groups), elsewhere);
    deletions.order_by_cached_key(|deletion| record_risk(all, deletion));
    deletions
}

impl FreeOffer {
    /// Returns the seconds that the next startup spends reading, at the assumed rate.
    pub(crate) fn startup_seconds(&self) -> u64 {
        self.startup_reads.div_ceil(self.startup_rate.max(1))
    }
}

/// Everything that can be deleted from a volume, so that a selection for another amount needs no I/O.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct CleanupCandidates {
    /// A log dir on the volume.
    pub dir: PathBuf,
    pub leftovers: Vec<StaleFiles>,
    /// The partitions whose oldest segments can be deleted.
    pub logs: Vec<FreeableLog>,
    /// Those of them whose segments are in tiered storage.
    pub uploaded: BTreeSet<TopicPartition>,
    pub groups: GroupCommits,
    /// A description of the other replicas of each partition.
    pub elsewhere: BTreeMap<TopicPartition, String>,
    /// Where deleted files are kept for an undo; `None` if there is no quarantine.
    pub quarantine: Option<PathBuf>,
    pub(crate) others: VolumeRemedies,
    /// The bytes that the volume lacks for the broker to start and catch up.
    pub(crate) missing: u64,
    /// The part of those without which the start is forbidden.
    pub(crate) blocking: u64,
}

impl CleanupCandidates {
    pub(crate) fn list(&self) -> Candidates<'_> {
        Candidates {
            stale: &self.leftovers,
            logs: &self.logs,
            uploaded: &self.uploaded,
            groups: &self.groups,
            others: &self.others,
        }
    }

    /// Returns the bytes of the stale files, or else of the segments past retention. A proposal never loses valid records.
    pub(crate) fn safe_amount(&self) -> Option<u64> {
        let stale = self.list().select_for(&CleanupGoal::Leftovers);
        let expired = |log: &FreeableLog| -> u64 {
            let segments = log.segments.iter().take_while(|segment| segment.past_retention);
            segments.map(|segment| segment.freed).sum()
        };
        let amounts = [stale.gain, self.logs.iter().map(expired).sum()];
        amounts.into_iter().find(|bytes| *bytes > 0)
    }
}
