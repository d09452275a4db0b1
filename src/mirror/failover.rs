//! Computes where each group resumes on MirrorMaker 2's target cluster after the source is lost, and how much it
//! replays. A *sync* pairs a record's offsets on the source (`upstream`) and on the target (`downstream`). A
//! *checkpoint* is a commit that was translated with a sync. A *flow* copies one source cluster to one target.

use std::collections::{BTreeMap, BTreeSet};

use super::content::{CheckpointFact, CommitFact, GroupFacts};
use super::deployment::MirrorConnector;
use super::facts::{MirrorClusterFacts, MirrorFacts, MirrorLogFacts};
use super::filter::FilterResult;
use super::flow::Flow;
use super::syncs::PartitionSyncs;
use super::translate::{is_consumer_group, known_checkpoint, max_replayed_offsets, partition_syncs};
use crate::terms::{Offset, Timestamp};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum PositionSource {
    /// The group's own commit on the target.
    TargetCommit,
    /// A MirrorMaker 2 checkpoint.
    Checkpoint,
    /// The newest source commit, translated with the syncs that MirrorMaker 2 would use.
    Translation,
    /// The newest source commit, translated with all retained syncs.
    AllSyncs,
}

impl std::fmt::Display for PositionSource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::TargetCommit => "commit on the target",
            Self::Checkpoint => "checkpoint",
            Self::Translation => "latest commit, MM2's syncs",
            Self::AllSyncs => "latest commit, all syncs",
        })
    }
}

/// A caveat about a resume offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum PositionNote {
    /// The group has members on the target, so its offsets are not changed.
    ActiveOnTarget,
    /// The group was rewound on the source, but not on the target.
    Rewound,
    /// The group's commit on the target is past the translated offset, so resuming there would skip records.
    TargetAhead,
    /// The offset was past the target's log end offset, which is used instead.
    BeyondEnd,
    /// The offset was before the target's log start offset, which is used instead. The records in between are gone.
    BeforeStart,
    /// The target was truncated or recreated. Only later syncs are used, and an earlier commit resumes at the first
    /// record.
    TargetReset,
    /// A filter cannot be evaluated, and no checkpoint shows that the flow includes the group and the topic.
    FilterUnknown,
    /// The topic or the partition does not exist on the target, so there is no position.
    NotOnTarget,
}

impl std::fmt::Display for PositionNote {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::ActiveOnTarget => "has active members on the target: not changed",
            Self::Rewound => "was rewound on the source",
            Self::TargetAhead => "its offset on the target is ahead: records would be skipped",
            Self::BeyondEnd => "past the target's log end: the end offset is used",
            Self::BeforeStart => "before the target's log start: the start offset is used",
            Self::TargetReset => "the target was truncated or recreated: its earlier records are gone",
            Self::FilterUnknown => "unknown whether the flow's filters include it",
            Self::NotOnTarget => "does not exist on the target: skipped",
        })
    }
}

/// The offset at which a group resumes in one partition of the target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FailoverPosition {
    pub group: String,
    pub topic: String,
    /// The topic by its name on the target.
    pub remote_topic: String,
    pub partition: i32,
    /// The group's newest commit on the source that is known.
    pub source_commit: Option<Offset>,
    pub committed_at: Option<Timestamp>,
    pub target_commit: Option<Offset>,
    /// The target offset in the checkpoint.
    pub checkpoint_offset: Option<Offset>,
    pub resume_offset: Option<Offset>,
    pub resume_offset_source: Option<PositionSource>,
    /// The maximum number of offsets replayed; `None` if it is unknown.
    pub max_replayed: Option<u64>,
    pub notes: Vec<PositionNote>,
}

impl FailoverPosition {
    /// Returns whether the offset can be committed: it is known, and the group has no members on the target.
    pub fn can_be_set(&self) -> bool {
        self.resume_offset.is_some() && !self.notes.contains(&PositionNote::ActiveOnTarget)
    }
}

/// Returns the resume offsets of all groups that the flow's filters do not exclude, sorted by group, topic and
/// partition.
///
/// Groups with checkpoints are included, so there are results even if the source's disks are lost.
pub fn failover_positions(facts: &MirrorFacts, flow: &Flow) -> Vec<FailoverPosition> {
    let groups =
        ClusterGroups { source: facts.groups_of(&flow.name.source), target: facts.groups_of(&flow.name.target) };
    let target = facts.clusters.get(&flow.name.target);
    // Each key is a group, a source topic and a partition.
    let mut keys: BTreeSet<(String, String, i32)> = BTreeSet::new();
    for (&name, group) in groups.source.iter().flatten() {
        if !is_consumer_group(group) || flow.filter_group(name).is_included() == Some(false) {
            continue;
        }
        for (topic, partitions) in &group.commits {
            if flow.filter_topic(topic).is_included() != Some(false) {
                keys.extend(partitions.keys().map(|partition| (name.to_owned(), topic.clone(), *partition)));
            }
        }
    }
    // The checkpoint connector names topics by its own policy, which may differ from the source connector's.
    let checkpoint_flow = MirrorConnector::Checkpoint.flow_as_configured(facts, flow);
    let checkpoint_flow = checkpoint_flow.filter(|view| view.checkpoints_topic() == flow.checkpoints_topic());
    let checkpoint_flow = checkpoint_flow.as_ref().unwrap_or(flow);
    let checkpoints = target.and_then(|target| target.checkpoints(&flow.checkpoints_topic()));
    for (name, topics) in checkpoints.into_iter().flatten() {
        for (remote, partitions) in topics {
            let upstream = [checkpoint_flow, flow].into_iter().find_map(|view| {
                let is_from_source = view.policy.source_alias(remote) == Some(flow.name.source.as_str());
                if is_from_source { view.policy.upstream_topic(remote) } else { None }
            });
            let Some(topic) = upstream else { continue };
            keys.extend(partitions.keys().map(|partition| (name.clone(), topic.to_owned(), *partition)));
        }
    }
    keys.into_iter()
        .filter_map(|(group, topic, partition)| {
            failover_position(facts, flow, checkpoint_flow, &groups, &group, &topic, partition)
        })
        .map(|position| unset_if_not_on_target(target, position))
        .collect()
}

pub(crate) fn groups_matching(
    positions: &[FailoverPosition],
    predicate: fn(&FailoverPosition) -> bool,
) -> BTreeSet<&str> {
    positions.iter().filter(|position| predicate(position)).map(|position| position.group.as_str()).collect()
}

/// Removes the offset from a position whose partition does not exist on the target. Kafka rejects a whole reset that
/// names such a partition.
fn unset_if_not_on_target(target: Option<&MirrorClusterFacts>, mut failover: FailoverPosition) -> FailoverPosition {
    if target.and_then(|target| target.has_partition(&failover.remote_topic, failover.partition)) == Some(false) {
        failover.resume_offset = None;
        failover.resume_offset_source = None;
        failover.max_replayed = None;
        failover.notes.push(PositionNote::NotOnTarget);
    }
    failover
}

/// The groups on both clusters of a flow; `None` if they are unknown.
struct ClusterGroups<'a> {
    source: Option<BTreeMap<&'a str, &'a GroupFacts>>,
    target: Option<BTreeMap<&'a str, &'a GroupFacts>>,
}

/// Computes where `group` resumes in one partition. Returns `None` if the topic's name on the target is unknown.
fn failover_position(
    facts: &MirrorFacts,
    flow: &Flow,
    checkpoint_flow: &Flow,
    groups: &ClusterGroups<'_>,
    group: &str,
    topic: &str,
    partition: i32,
) -> Option<FailoverPosition> {
    let remote_topic = flow.checkpoint_topic_name(topic)?;
    let source_group = groups.source.as_ref().and_then(|groups| groups.get(group));
    let source_commit = source_group.and_then(|group| group.commits.get(topic)?.get(&partition));
    let target_group = groups.target.as_ref().and_then(|groups| groups.get(group));
    let target_commit = target_group.and_then(|group| group.commits.get(&remote_topic)?.get(&partition));
    let checkpoint = [checkpoint_flow, flow]
        .into_iter()
        .find_map(|view| known_checkpoint(facts, flow, (group, &view.checkpoint_topic_name(topic)?, partition)));
    let syncs = partition_syncs(facts, flow, topic, partition).flatten();
    let evidence =
        ResumeEvidence { source_offset: source_commit.map(|commit| commit.offset), target_commit, checkpoint, syncs };
    let mut notes = vec![];
    if target_group.is_some_and(|group| group.is_active()) {
        notes.push(PositionNote::ActiveOnTarget);
    }
    if checkpoint.is_none() && [flow.filter_group(group), flow.filter_topic(topic)].contains(&FilterResult::Unknown) {
        notes.push(PositionNote::FilterUnknown);
    }
    let chosen = evidence.choose_resume_offset(&mut notes);
    let log = facts.clusters.get(&flow.name.target).and_then(|target| target.log(&remote_topic, partition));
    let resume_offset = chosen.map(|(offset, _)| clamp_to_log(log, offset, &mut notes));
    Some(FailoverPosition {
        group: group.to_owned(),
        topic: topic.to_owned(),
        partition,
        source_commit: evidence.newest_source_offset(),
        committed_at: source_commit.and_then(|commit| commit.timestamp),
        target_commit: target_commit.map(|commit| commit.offset),
        checkpoint_offset: checkpoint.map(|checkpoint| checkpoint.downstream),
        resume_offset,
        resume_offset_source: chosen.map(|(_, source)| source),
        max_replayed: evidence
            .source_offset
            .zip(resume_offset)
            .and_then(|(commit, at)| max_replayed_offsets(syncs, commit, at)),
        notes,
        remote_topic,
    })
}

/// What is known about the progress of one group in one partition.
struct ResumeEvidence<'a> {
    /// The group's committed offset on the source.
    source_offset: Option<Offset>,
    target_commit: Option<&'a CommitFact>,
    checkpoint: Option<&'a CheckpointFact>,
    syncs: Option<&'a PartitionSyncs>,
}

impl ResumeEvidence<'_> {
    fn newest_source_offset(&self) -> Option<Offset> {
        self.source_offset.or(self.checkpoint.map(|checkpoint| checkpoint.upstream))
    }

    /// Checks whether the checkpoint is past the group's last commit, which means that it predates a rewind.
    fn is_checkpoint_stale(&self) -> bool {
        self.checkpoint.zip(self.source_offset).is_some_and(|(checkpoint, commit)| checkpoint.upstream > commit)
    }

    /// Chooses the resume offset, and adds its caveats to `notes`. The group's own commit on the target is kept if the
    /// group is active there, or if nothing shows that the commit would skip records.
    fn choose_resume_offset(&self, notes: &mut Vec<PositionNote>) -> Option<(Offset, PositionSource)> {
        let is_active = notes.contains(&PositionNote::ActiveOnTarget);
        let mut target_commit = self.target_commit;
        let best = if let Some(reset) = self.syncs.and_then(PartitionSyncs::last_target_reset) {
            // The target was truncated or recreated, so use only the syncs since then. MirrorMaker 2 keeps translating
            // with the old syncs, so even a newer checkpoint may skip records.
            notes.push(PositionNote::TargetReset);
            // Trust the target commit only if it is newer than the reset and past the checkpoint's offset.
            let has_read_since_reset = target_commit.is_some_and(|commit| {
                commit.timestamp > Some(reset.timestamp)
                    && self.checkpoint.is_none_or(|checkpoint| commit.offset > checkpoint.downstream)
            });
            if !has_read_since_reset && !is_active {
                target_commit = None;
            }
            let offset = translate_with_all_syncs(self.syncs, self.newest_source_offset()).unwrap_or(Offset::ZERO);
            Some((offset, PositionSource::AllSyncs))
        } else {
            self.best_translation()
        };
        let Some(commit) = target_commit.map(|commit| commit.offset) else { return best };
        let was_rewound = self.is_checkpoint_stale()
            || self.checkpoint.is_some_and(|checkpoint| checkpoint.highest_upstream > checkpoint.upstream);
        // The note says why the target commit would skip records that the group has not read on the source.
        let skip_note = match best {
            Some((translated, _)) if commit <= translated => None,
            Some(_) if was_rewound => Some(PositionNote::Rewound),
            Some(_) => self.source_offset.is_some().then_some(PositionNote::TargetAhead),
            None => self.is_checkpoint_stale().then_some(PositionNote::Rewound),
        };
        let is_behind = best.is_some_and(|(translated, _)| commit < translated);
        if is_active || (skip_note.is_none() && !is_behind) {
            return Some((commit, PositionSource::TargetCommit));
        }
        notes.extend(skip_note);
        best
    }

    /// Returns the highest of the checkpoint and the translations of the source commit, which replays the least.
    fn best_translation(&self) -> Option<(Offset, PositionSource)> {
        let by_mirror_maker = self.source_offset.and_then(|commit| self.syncs?.store.translate(commit).downstream());
        let by_checkpoint = if self.is_checkpoint_stale() { None } else { self.checkpoint };
        // Among equal offsets, `max_by_key` returns the last.
        let candidates = [
            translate_with_all_syncs(self.syncs, self.source_offset).map(|offset| (offset, PositionSource::AllSyncs)),
            by_mirror_maker.map(|offset| (offset, PositionSource::Translation)),
            by_checkpoint.map(|checkpoint| (checkpoint.downstream, PositionSource::Checkpoint)),
        ];
        candidates.into_iter().flatten().max_by_key(|(offset, _)| *offset)
    }
}

/// Returns the target offset of the nearest sync at or before `commit`, plus one if the commit is after that sync. It
/// adds no more, because the records in between may not have been copied.
fn translate_with_all_syncs(syncs: Option<&PartitionSyncs>, commit: Option<Offset>) -> Option<Offset> {
    let commit = commit?;
    let pair = syncs?.pair_before_upstream(commit)?;
    Some(pair.downstream.plus(i64::from(pair.upstream < commit)))
}

/// Clamps `at` to the offsets of `log`, and adds a note if that changes it.
fn clamp_to_log(log: Option<&MirrorLogFacts>, at: Offset, notes: &mut Vec<PositionNote>) -> Offset {
    match log {
        Some(log) if at > log.log_end_offset => {
            notes.push(PositionNote::BeyondEnd);
            log.log_end_offset
        }
        Some(log) if at < log.log_start_offset => {
            notes.push(PositionNote::BeforeStart);
            log.log_start_offset
        }
        _ => at,
    }
}
