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

/// The maximum number of unmarked deletions in an offer.
const MAX_UNMARKED: usize = 500;

/// The assumed read rate of Kafka's startup, in bytes per second. It is not measured on this host.
pub(crate) const STARTUP_READ_RATE: u64 = 100 << 20;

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
    pub kept: Vec<KeptLeftover>,
    /// The free bytes that the next startup needs.
    pub startup_free: u64,
    /// The bytes that the next startup reads.
    pub startup_reads: u64,
    /// Whether the quarantine is on the same volume, where a backup frees nothing.
    pub copies_here: bool,
    /// Warnings about the offer.
    pub notes: Vec<String>,
    pub at: Timestamp,
}

/// Returns what can be deleted, safest first: stale files, segments past retention, then valid records.
///
/// What `chosen` selects is marked. `elsewhere` describes the other replicas of a partition. A partition gives up to
/// two deletions: its oldest segments that can be deleted without loss (`given_up` counts them), and the later ones.
pub(crate) fn dir_deletions(
    leftovers: &[StaleFiles],
    logs: &[FreeableLog],
    chosen: &CleanupPlan,
    groups: &GroupCommits,
    elsewhere: impl Fn(&TopicPartition) -> Option<String>,
) -> Vec<DirDeletion> {
    let mut free = Vec::new();
    for (number, stale) in leftovers.iter().enumerate().filter(|(_, stale)| stale.is_offered()) {
        free.push(DirDeletion {
            log_dir: stale.log_dir.clone(),
            dir_name: stale.dir_name.clone(),
            cost: DeletionCost::Leftover(stale.kind),
            pieces: vec![DeletionPiece { freed: stale.allocated, bytes: stale.log_bytes, next_offset: None }],
            marked: usize::from(chosen.stale.contains(&number)),
            log_start: None,
            elsewhere: None,
            groups: None,
            groups_unasked: false,
        });
    }
    let piece =
        |of: &FreeableSegment| DeletionPiece { freed: of.freed, bytes: of.bytes, next_offset: Some(of.next_offset) };
    for (number, log) in logs.iter().enumerate() {
        let past = log.given_up();
        let count = chosen.segment_count(number);
        let (first, rest) = log.segments.split_at(past);
        let replicas = elsewhere(&log.topic_partition);
        let parts = [
            (chosen.harmless_cost(number), first, count.min(past)),
            (DeletionCost::Records, rest, count.saturating_sub(past)),
        ];
        for (cost, segments, marked) in parts {
            let Some(last) = segments.last() else { continue };
            free.push(DirDeletion {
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
    free.order_by_key(|deletion| (deletion.cost.class(), Reverse(deletion.freed()), Reverse(deletion.whole())));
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
    let mut deletions = dir_deletions(all.stale, all.logs, chosen, all.groups, elsewhere);
    deletions.order_by_cached_key(|deletion| record_risk(all, deletion));
    deletions
}

impl FreeOffer {
    /// Returns the seconds that the next startup spends reading, at the assumed rate.
    pub(crate) fn startup_seconds(&self) -> u64 {
        self.startup_reads.div_ceil(STARTUP_READ_RATE)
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
    /// A description of the other replicas of each partition.
    pub elsewhere: BTreeMap<TopicPartition, String>,
    /// Where deleted files are kept for an undo; `None` if there is no quarantine.
    pub quarantine: Option<PathBuf>,
    pub(crate) others: VolumeRemedies,
    /// The bytes that the volume lacks for the broker to start and catch up.
    pub(crate) missing: u64,
    /// The part of `missing` that must be freed before krescue allows the start.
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

    /// Returns an amount that can be freed without losing valid records: the stale files, or else the expired segments.
    pub(crate) fn safe_amount(&self) -> Option<u64> {
        let stale = self.list().select_for(&CleanupGoal::Leftovers);
        let expired = self.logs.iter().map(|log| log.freed_by(log.given_up())).sum();
        [stale.gain, expired].into_iter().find(|bytes| *bytes > 0)
    }
}
