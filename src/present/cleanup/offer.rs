//! Builds the *offer* of a volume: the list of what can be deleted to free space, safest first, for the operator to
//! choose from. A deletion is *marked* as far as it is selected. A *leftover* is a stale file, such as `*.deleted`.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::list::record_risk;
use crate::log::Finding;
use crate::plan::cleanup::{
    Candidates, CleanupGoal, CleanupPlan, DeletionCost, DeletionPiece, DirDeletion, FreeableLog, FreeableSegment,
    GroupCommits, StaleFiles, VolumeRemedies,
};
use crate::plan::volumes::SpaceFacts;
use crate::terms::{Order, Timestamp, TopicPartition};

const MAX_UNMARKED: usize = 500;

/// The assumed read rate of Kafka's startup, in bytes per second. It is not measured on this host.
pub(crate) const STARTUP_READ_RATE: u64 = 100 << 20;

/// Stale files that are not offered for deletion.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeptLeftover {
    pub dir_name: String,
    pub allocated_bytes: u64,
    pub why: String,
}

/// What can be done to free space on a volume.
#[derive(Debug, Clone, PartialEq)]
pub struct FreeOffer {
    /// A log dir on the volume.
    pub dir: PathBuf,
    pub target_bytes: u64,
    pub space: Option<SpaceFacts>,
    /// Ways to gain space without deleting Kafka data, each with its command.
    pub lossless_advice: Vec<Finding>,
    /// What can be deleted, safest first. The deletions that reach the target are marked.
    pub deletions: Vec<DirDeletion>,
    pub kept: Vec<KeptLeftover>,
    /// The free bytes that the next startup needs.
    pub startup_free: u64,
    pub startup_read_bytes: u64,
    /// Whether the quarantine is on the same volume, where a backup frees nothing.
    pub is_quarantine_here: bool,
    pub warnings: Vec<String>,
    pub at: Timestamp,
}

/// Returns what can be deleted, safest first: stale files, segments past retention, then valid records.
///
/// What `selection` contains is marked. A partition gives up to two deletions: its oldest segments that can be deleted
/// without loss, and the later ones with valid records.
pub(crate) fn dir_deletions(
    leftovers: &[StaleFiles],
    logs: &[FreeableLog],
    selection: &CleanupPlan,
    groups: &GroupCommits,
    other_replicas_text: impl Fn(&TopicPartition) -> Option<String>,
) -> Vec<DirDeletion> {
    let mut deletions = Vec::new();
    for (index, stale) in leftovers.iter().enumerate().filter(|(_, stale)| stale.is_selectable()) {
        deletions.push(DirDeletion {
            log_dir: stale.log_dir.clone(),
            dir_name: stale.dir_name.clone(),
            cost: DeletionCost::Leftover(stale.kind),
            pieces: vec![DeletionPiece { freed: stale.allocated, bytes: stale.log_bytes, next_offset: None }],
            marked: usize::from(selection.stale.contains(&index)),
            log_start: None,
            elsewhere: None,
            groups: None,
            groups_unasked: false,
        });
    }
    let piece = |segment: &FreeableSegment| DeletionPiece {
        freed: segment.freed,
        bytes: segment.bytes,
        next_offset: Some(segment.next_offset),
    };
    for (index, log) in logs.iter().enumerate() {
        let harmless_count = log.lossless_count();
        let marked_count = selection.segment_count(index);
        let (harmless, valid) = log.segments.split_at(harmless_count);
        let replicas = other_replicas_text(&log.topic_partition);
        let parts = [
            (selection.lossless_cost(index), harmless, marked_count.min(harmless_count)),
            (DeletionCost::Records, valid, marked_count.saturating_sub(harmless_count)),
        ];
        for (cost, segments, marked) in parts {
            let Some(last) = segments.last() else { continue };
            deletions.push(DirDeletion {
                log_dir: log.log_dir.clone(),
                dir_name: log.dir_name.clone(),
                cost,
                pieces: segments.iter().map(piece).collect(),
                marked,
                log_start: Some(log.log_start_offset),
                elsewhere: replicas.clone(),
                groups: groups.below(&log.topic_partition, last.next_offset),
                groups_unasked: groups.is_unasked,
            });
        }
    }
    deletions.order_by_key(|deletion| (deletion.cost.class(), Reverse(deletion.freed()), Reverse(deletion.whole())));
    // Shorten a long list, but keep every marked deletion.
    let mut unmarked = 0;
    deletions.retain(|deletion| {
        unmarked += usize::from(deletion.marked == 0);
        deletion.marked > 0 || unmarked <= MAX_UNMARKED
    });
    deletions
}

/// Works like [`dir_deletions`], and puts the valid records that every group has read first and sole copies last.
pub(crate) fn ranked_deletions(
    candidates: &Candidates<'_>,
    selection: &CleanupPlan,
    other_replicas_text: impl Fn(&TopicPartition) -> Option<String>,
) -> Vec<DirDeletion> {
    let mut deletions =
        dir_deletions(candidates.stale, candidates.logs, selection, candidates.groups, other_replicas_text);
    deletions.order_by_cached_key(|deletion| record_risk(candidates, deletion));
    deletions
}

impl FreeOffer {
    /// Returns the seconds that the next startup spends reading, at the assumed rate.
    pub(crate) fn startup_seconds(&self) -> u64 {
        self.startup_read_bytes.div_ceil(STARTUP_READ_RATE)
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
    /// The partitions in `logs` whose segments are in tiered storage.
    pub uploaded: BTreeSet<TopicPartition>,
    pub groups: GroupCommits,
    pub other_replicas: BTreeMap<TopicPartition, String>,
    /// Where deleted files are kept for an undo; `None` if there is no quarantine.
    pub quarantine: Option<PathBuf>,
    /// The other remedies of the volume, and the facts that rank its segments.
    pub(crate) others: VolumeRemedies,
    /// The bytes that the volume lacks for the broker to start and catch up.
    pub(crate) missing_bytes: u64,
    /// The part of `missing_bytes` that must be freed before krescue allows the start.
    pub(crate) blocking_bytes: u64,
}

impl CleanupCandidates {
    pub(crate) fn as_candidates(&self) -> Candidates<'_> {
        Candidates {
            stale: &self.leftovers,
            logs: &self.logs,
            uploaded: &self.uploaded,
            groups: &self.groups,
            volume: &self.others,
        }
    }

    /// Returns an amount that can be freed without losing valid records: the stale files, or else the expired segments.
    pub(crate) fn safe_amount(&self) -> Option<u64> {
        let stale = self.as_candidates().select_for(&CleanupGoal::Leftovers);
        let expired = self.logs.iter().map(|log| log.freed_by(log.lossless_count())).sum();
        [stale.gain, expired].into_iter().find(|bytes| *bytes > 0)
    }
}
