//! What can be deleted to free space, safest first.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::list::record_risk;
use crate::log::Finding;
use crate::plan::GroupBelow;
use crate::plan::cleanup::{
    Alternative, Candidates, CleanupChoice, CleanupPlan, DeletionCost, FreeableLog, GroupCommits, StaleFiles,
    StaleProof, VolumeRemedies,
};
use crate::plan::volumes::SpaceFacts;
use crate::terms::{Offset, Order, Timestamp, TopicPartition};

/// The maximum number of unmarked lines in an offer.
const MAX_UNMARKED: usize = 500;

/// The smallest part of a line that can be marked: a group of stale files, or a segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FreePiece {
    pub freed: u64,
    pub bytes: u64,
    /// The log start offset after it is deleted; `None` for stale files.
    pub next_offset: Option<Offset>,
}

/// Stale files or segments of one partition dir that can be deleted at the same risk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FreeLine {
    pub log_dir: PathBuf,
    pub dir_name: String,
    /// What deleting it loses.
    pub cost: DeletionCost,
    /// Its pieces, in the order of deletion.
    pub pieces: Vec<FreePiece>,
    /// How many of the first pieces are marked.
    pub marked: usize,
    /// The current log start offset.
    pub log_start: Option<Offset>,
    /// Which other replicas have the records; `None` for stale files, or if that is unknown.
    pub elsewhere: Option<String>,
    /// The consumer groups that have not read past the last piece; `None` if their offsets are unknown.
    pub groups: Option<Vec<GroupBelow>>,
    /// Whether the offsets of the groups were not read, because no segment was selected.
    pub groups_unasked: bool,
}

impl FreeLine {
    /// Returns the bytes that its marked pieces free.
    pub(crate) fn freed(&self) -> u64 {
        self.pieces.iter().take(self.marked).map(|of| of.freed).sum()
    }

    /// Returns the bytes that all of it would free.
    pub fn whole(&self) -> u64 {
        self.pieces.iter().map(|of| of.freed).sum()
    }

    /// Returns the bytes of valid records that deleting its marked pieces loses.
    pub fn lost(&self) -> u64 {
        match self.cost {
            DeletionCost::Records => self.pieces.iter().take(self.marked).map(|of| of.bytes).sum(),
            _ => 0,
        }
    }

    /// Returns the log start offset after the marked pieces are deleted.
    pub(crate) fn next_start(&self) -> Option<Offset> {
        if self.cost == DeletionCost::Uploaded {
            return self.log_start;
        }
        let last = self.marked.checked_sub(1)?;
        self.pieces.get(last)?.next_offset
    }

    /// Returns the groups that have not read all of the marked pieces; `None` if their offsets are unknown.
    pub(crate) fn groups_below(&self) -> Option<Vec<GroupBelow>> {
        let start = self.next_start();
        let below = |of: &&GroupBelow| start.is_some_and(|start| of.committed < start);
        let known = self.groups.as_ref()?;
        Some(known.iter().filter(below).cloned().collect())
    }

    /// Returns the line with all of its pieces marked.
    #[must_use]
    pub(crate) fn whole_line(&self) -> Self {
        Self { marked: self.pieces.len(), ..self.clone() }
    }

    pub(crate) fn is_same_partition(&self, other: &Self) -> bool {
        self.log_dir == other.log_dir && self.dir_name == other.dir_name
    }
}

/// Stale files that are not offered for deletion.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeptLeftover {
    pub dir_name: String,
    /// Their allocated bytes.
    pub allocated: u64,
    pub why: String,
}

/// The ways to free space on a volume.
#[derive(Debug, Clone, PartialEq)]
pub struct FreeOffer {
    /// A log dir on the volume.
    pub dir: PathBuf,
    /// The bytes to free.
    pub target: u64,
    pub space: Option<SpaceFacts>,
    /// Ways to gain space without deleting Kafka data, each with its command.
    pub costless: Vec<Finding>,
    /// What can be deleted, safest first. The lines that reach the target are marked.
    pub lines: Vec<FreeLine>,
    /// Other commands that free space.
    pub ways: Vec<Alternative>,
    /// Stale files that are not offered.
    pub kept: Vec<KeptLeftover>,
    /// The free bytes that the next startup needs.
    pub boot_free: u64,
    /// The bytes that the next startup reads.
    pub boot_reads: u64,
    /// The assumed read rate in bytes per second. It is not measured on this host.
    pub boot_rate: u64,
    /// Whether the quarantine is on the same volume, where a backup frees nothing.
    pub copies_here: bool,
    /// Warnings about the offer.
    pub notes: Vec<String>,
    pub at: Timestamp,
}

/// Returns what can be deleted, safest first: stale files, segments past retention, then valid records.
///
/// The selection of `chosen` is marked. `elsewhere` describes the other replicas of a partition.
pub(crate) fn free_lines(
    leftovers: &[StaleFiles],
    logs: &[FreeableLog],
    (chosen, groups): (&CleanupPlan, &GroupCommits),
    elsewhere: impl Fn(&TopicPartition) -> Option<String>,
) -> Vec<FreeLine> {
    let mut free: Vec<FreeLine> = leftovers
        .iter()
        .enumerate()
        .filter(|(_, of)| of.proof == StaleProof::Proved)
        .filter(|(_, of)| of.kind != crate::log::UsageKind::StrayDirs)
        .map(|(number, of)| FreeLine {
            log_dir: of.log_dir.clone(),
            dir_name: of.dir_name.clone(),
            cost: DeletionCost::Leftover(of.kind),
            pieces: vec![FreePiece { freed: of.allocated, bytes: of.log_bytes, next_offset: None }],
            marked: usize::from(chosen.choices.contains(&CleanupChoice::Leftover(number))),
            log_start: None,
            elsewhere: None,
            groups: None,
            groups_unasked: false,
        })
        .collect();
    let counts = chosen.segments();
    for (number, log) in logs.iter().enumerate() {
        let past = log.segments.iter().take_while(|of| of.past_retention);
        let past = past.count();
        let count = counts.get(&number).map_or(0, |(count, _)| *count);
        let (first, rest) = log.segments.split_at(past);
        let replicas = elsewhere(&log.topic_partition);
        let parts = [
            (chosen.harmless_cost(number), first, count.min(past)),
            (DeletionCost::Records, rest, count.saturating_sub(past)),
        ];
        free.extend(parts.into_iter().filter(|(_, segments, _)| !segments.is_empty()).map(
            |(cost, segments, marked)| {
                FreeLine {
                    log_dir: log.log_dir.clone(),
                    dir_name: log.dir_name.clone(),
                    cost,
                    pieces: segments
                        .iter()
                        .map(|of| FreePiece { freed: of.freed, bytes: of.bytes, next_offset: Some(of.next_offset) })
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
    free.order_by_key(|line| (line.cost.class(), std::cmp::Reverse(line.freed()), std::cmp::Reverse(line.whole())));
    let mut unmarked = 0;
    free.retain(|line| {
        unmarked += usize::from(line.marked == 0);
        line.marked > 0 || unmarked <= MAX_UNMARKED
    });
    free
}

/// Works like [`free_lines`], and puts the valid records that every group has read first and sole copies last.
pub(crate) fn ranked_lines(
    all: &Candidates<'_>,
    chosen: &CleanupPlan,
    elsewhere: impl Fn(&TopicPartition) -> Option<String>,
) -> Vec<FreeLine> {
    let mut lines = free_lines(all.stale, all.logs, (chosen, all.groups), elsewhere);
    lines.order_by_cached_key(|line| record_risk(all, line));
    lines
}

impl FreeOffer {
    /// Returns the seconds that the next startup spends reading, at the assumed rate.
    pub(crate) fn boot_seconds(&self) -> u64 {
        self.boot_reads.div_ceil(self.boot_rate.max(1))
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
        let stale = self.list().select_for(crate::plan::cleanup::CleanupGoal::Leftovers);
        let expired = |log: &FreeableLog| -> u64 {
            let segments = log.segments.iter().take_while(|segment| segment.past_retention);
            segments.map(|segment| segment.freed).sum()
        };
        let amounts = [stale.gain, self.logs.iter().map(expired).sum()];
        amounts.into_iter().find(|bytes| *bytes > 0)
    }
}
