//! Computes where each group resumes on MirrorMaker 2's target cluster after the source is lost, and how much it
//! replays. A *sync* pairs a record's offsets on both clusters, and a *checkpoint* is a commit that was translated with
//! one.

use std::collections::{BTreeMap, BTreeSet};

use super::content::GroupFacts;
use super::deployment::MirrorConnector;
use super::facts::{MirrorClusterFacts, MirrorFacts, MirrorLogFacts};
use super::filter::FilterResult;
use super::flow::Flow;
use super::syncs::PartitionSyncs;
use super::translate::{is_consumer_group, known_checkpoint, partition_syncs, read_again};
use crate::terms::{Offset, Timestamp};

/// The origin of a resume offset.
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
    Active,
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
            Self::Active => "has active members on the target: not changed",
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
    /// The topic by its name on the source.
    pub topic: String,
    /// The topic by its name on the target.
    pub remote_topic: String,
    pub partition: i32,
    /// The group's newest commit on the source that is known.
    pub upstream: Option<Offset>,
    pub committed_at: Option<Timestamp>,
    /// The group's commit on the target.
    pub target_commit: Option<Offset>,
    /// The target offset in the checkpoint.
    pub checkpoint: Option<Offset>,
    /// The resume offset; `None` if it is unknown.
    pub position: Option<Offset>,
    pub source: Option<PositionSource>,
    /// The maximum number of offsets replayed; `None` if it is unknown.
    pub read_again: Option<u64>,
    pub notes: Vec<PositionNote>,
}

impl FailoverPosition {
    /// Returns whether the offset can be committed: it is known, and the group has no members on the target.
    pub fn can_be_set(&self) -> bool {
        self.position.is_some() && !self.notes.contains(&PositionNote::Active)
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
    let mut places: BTreeSet<(String, String, i32)> = BTreeSet::new();
    for (&name, group) in groups.source.iter().flatten() {
        if !is_consumer_group(group) || flow.filter_group(name).known() == Some(false) {
            continue;
        }
        for (topic, partitions) in &group.commits {
            if flow.filter_topic(topic).known() != Some(false) {
                places.extend(partitions.keys().map(|partition| (name.to_owned(), topic.clone(), *partition)));
            }
        }
    }
    // The checkpoint connector names topics by its own replication policy, which may differ from the source connector's.
    let checkpointer = MirrorConnector::Checkpoint.view(facts, flow);
    let checkpointer = checkpointer.filter(|view| view.checkpoints_topic() == flow.checkpoints_topic());
    let checkpointer = checkpointer.as_ref().unwrap_or(flow);
    let checkpoints = target.and_then(|target| target.checkpoints(&flow.checkpoints_topic()));
    for (name, topics) in checkpoints.into_iter().flatten() {
        for (remote, partitions) in topics {
            let upstream = [checkpointer, flow].into_iter().find_map(|view| {
                let is_from_source = view.policy.source(remote) == Some(flow.name.source.as_str());
                if is_from_source { view.policy.upstream(remote) } else { None }
            });
            let Some(topic) = upstream else { continue };
            places.extend(partitions.keys().map(|partition| (name.clone(), topic.to_owned(), *partition)));
        }
    }
    places
        .into_iter()
        .filter_map(|(group, topic, partition)| position(facts, flow, checkpointer, &groups, &group, &topic, partition))
        .map(|position| require_partition(target, position))
        .collect()
}

/// Returns the groups that have a position for which `is_wanted` holds.
pub(crate) fn groups_with(positions: &[FailoverPosition], is_wanted: fn(&FailoverPosition) -> bool) -> BTreeSet<&str> {
    positions.iter().filter(|position| is_wanted(position)).map(|position| position.group.as_str()).collect()
}

/// Removes the offset from a position whose partition does not exist on the target. Kafka rejects a whole reset that
/// names such a partition.
fn require_partition(target: Option<&MirrorClusterFacts>, mut failover: FailoverPosition) -> FailoverPosition {
    if target.and_then(|target| target.has_partition(&failover.remote_topic, failover.partition)) == Some(false) {
        (failover.position, failover.source, failover.read_again) = (None, None, None);
        failover.notes.push(PositionNote::NotOnTarget);
    }
    failover
}

/// The groups on both clusters of a flow; `None` if they are unknown.
struct ClusterGroups<'a> {
    source: Option<BTreeMap<&'a str, &'a GroupFacts>>,
    target: Option<BTreeMap<&'a str, &'a GroupFacts>>,
}

/// Chooses where `group` resumes in one partition. The candidates are its checkpoint and the translations of its source
/// commit, and the highest wins because it replays the least. The group's own commit on the target is kept if the group
/// is active there, or if nothing shows that the commit would skip records.
fn position(
    facts: &MirrorFacts,
    flow: &Flow,
    checkpointer: &Flow,
    groups: &ClusterGroups<'_>,
    group: &str,
    topic: &str,
    partition: i32,
) -> Option<FailoverPosition> {
    let remote_topic = flow.checkpoint_topic_name(topic)?;
    let commit_of = |group: &GroupFacts, topic: &str| {
        let commit = group.commits.get(topic)?.get(&partition)?;
        Some((commit.offset, commit.timestamp))
    };
    let upstream = groups.source.as_ref().and_then(|groups| commit_of(groups.get(group)?, topic));
    let target_group = groups.target.as_ref().and_then(|groups| groups.get(group));
    let there = target_group.and_then(|group| commit_of(group, &remote_topic));
    let target_commit = there.map(|(offset, _)| offset);
    let checkpoint = [checkpointer, flow]
        .into_iter()
        .find_map(|view| known_checkpoint(facts, flow, (group, &view.checkpoint_topic_name(topic)?, partition)));
    let syncs = partition_syncs(facts, flow, topic, partition).flatten();
    let mut notes = vec![];
    if target_group.is_some_and(|group| group.is_active()) {
        notes.push(PositionNote::Active);
    }
    if checkpoint.is_none() && [flow.filter_group(group), flow.filter_topic(topic)].contains(&FilterResult::Unknown) {
        notes.push(PositionNote::FilterUnknown);
    }
    let known = upstream.map(|(commit, _)| commit);
    let newest = known.or(checkpoint.map(|checkpoint| checkpoint.upstream));
    // A checkpoint past the group's last commit predates a rewind.
    let stale = checkpoint.zip(upstream).is_some_and(|(checkpoint, (commit, _))| checkpoint.upstream > commit);
    let mut candidates: Vec<(Offset, PositionSource)> = vec![];
    // `trusted` is the group's commit on the target, unless a reset of the target has made it meaningless.
    let mut trusted = target_commit;
    if let Some(reset) = syncs.and_then(PartitionSyncs::last_reset) {
        // The target was truncated or recreated, so use only the syncs since then. MirrorMaker 2 keeps translating with
        // the old syncs, so even a newer checkpoint may skip records.
        notes.push(PositionNote::TargetReset);
        let at = by_all_syncs(syncs, newest).unwrap_or(Offset::ZERO);
        candidates.push((at, PositionSource::AllSyncs));
        let was_read_since = there.is_some_and(|(commit, when)| {
            when > Some(reset.timestamp) && checkpoint.is_none_or(|checkpoint| commit > checkpoint.downstream)
        });
        if !was_read_since && !notes.contains(&PositionNote::Active) {
            trusted = None;
        }
    } else {
        let fresh = known.and_then(|commit| syncs?.store.translate(commit).downstream());
        candidates.extend(fresh.map(|at| (at, PositionSource::Translation)));
        candidates.extend(by_all_syncs(syncs, known).map(|at| (at, PositionSource::AllSyncs)));
        if !stale && let Some(checkpoint) = checkpoint {
            candidates.push((checkpoint.downstream, PositionSource::Checkpoint));
        }
    }
    let rewound = stale || checkpoint.is_some_and(|checkpoint| checkpoint.highest_upstream > checkpoint.upstream);
    // Among equal offsets, the source that `PositionSource` lists first wins.
    let best = candidates.into_iter().max_by(|a, b| a.0.cmp(&b.0).then(b.1.cmp(&a.1)));
    let chosen = match (trusted, best) {
        (Some(commit), _) if notes.contains(&PositionNote::Active) => Some((commit, PositionSource::TargetCommit)),
        // The target commit is ahead of what the group is known to have read on the source, so it would skip records.
        (Some(commit), Some(best)) if commit > best.0 && (rewound || upstream.is_some()) => {
            notes.push(if rewound { PositionNote::Rewound } else { PositionNote::TargetAhead });
            Some(best)
        }
        (Some(commit), Some(best)) if commit < best.0 => Some(best),
        // The group was rewound to before every sync, so its target commit would skip records.
        (Some(_), None) if stale => {
            notes.push(PositionNote::Rewound);
            None
        }
        (Some(commit), _) => Some((commit, PositionSource::TargetCommit)),
        (None, best) => best,
    };
    let target = facts.clusters.get(&flow.name.target);
    let log = target.and_then(|target| target.log(&remote_topic, partition));
    let at = chosen.map(|(at, _)| within(log, at, &mut notes));
    Some(FailoverPosition {
        group: group.to_owned(),
        topic: topic.to_owned(),
        partition,
        upstream: newest,
        committed_at: upstream.and_then(|(_, at)| at),
        target_commit,
        checkpoint: checkpoint.map(|checkpoint| checkpoint.downstream),
        position: at,
        source: chosen.map(|(_, source)| source),
        read_again: known.zip(at).and_then(|(commit, at)| read_again(syncs, commit, at)),
        notes,
        remote_topic,
    })
}

/// Translates a commit with all retained syncs: to the nearest earlier sync's offset, plus one if the commit is later.
fn by_all_syncs(syncs: Option<&PartitionSyncs>, commit: Option<Offset>) -> Option<Offset> {
    let commit = commit?;
    let pair = syncs?.best_pair(commit)?;
    Some(pair.downstream.plus(i64::from(pair.upstream < commit)))
}

/// Clamps `at` to the offsets of `log`, and adds a note if that changes it.
fn within(log: Option<&MirrorLogFacts>, at: Offset, notes: &mut Vec<PositionNote>) -> Offset {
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
