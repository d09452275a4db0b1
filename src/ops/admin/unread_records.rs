//! Finds the consumer groups and the MirrorMaker 2 flows (*mirrors*) that have not read what a plan deletes.
//!
//! The operator sees them before confirming the plan. A *cut* is a partition's new log start offset. Whatever could not
//! be asked, for example because ACLs hide it, is returned as a phrase, so that it does not count as "all have read".

use std::collections::{BTreeMap, BTreeSet};

use super::loss::DeletedRanges;
use crate::client::{Client, ClientError, ClusterMetadata, CommittedOffset, ListedGroup};
use crate::context::clock;
use crate::mirror::{
    MirrorClusterFacts, MirrorProgress, hidden_mirrors, may_be_mirrored, mirror_progress, unread_syncs_topics,
};
use crate::observe::mirror::read_copy_progress;
use crate::plan::cleanup::GroupCommits;
use crate::plan::{AdminMirrors, GroupBelow, MirrorBelow};
use crate::terms::{Offset, TopicPartition};

/// The most groups that are checked on one broker.
const MAX_GROUPS: usize = 1000;
/// The topic of committed offsets. The leader of a group's partition in it is the group's coordinator.
const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// The protocol type of a share group, which keeps its position in another topic and commits no offsets.
const SHARE_PROTOCOL: &str = "share";

/// The groups whose committed offsets are below the new log start offsets.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct GroupsBelow {
    pub(crate) below: Vec<GroupBelow>,
    /// Why some groups could not be checked, one phrase each.
    pub(crate) unchecked: Vec<String>,
}

/// Returns the groups with a committed offset below a new log start offset. `cuts` is `None` if those are unknown.
/// It asks for the commits unless the caller has `fetched_commits`.
pub(crate) async fn groups_behind_cuts(
    client: &Client,
    cuts: Option<&DeletedRanges>,
    fetched_commits: Option<GroupCommits>,
) -> Result<GroupsBelow, ClientError> {
    let mut found = GroupsBelow::default();
    let Some(cuts) = cuts else {
        let text = "it is unknown which records will be deleted, and so which groups have not read them";
        found.unchecked.push(text.to_owned());
        return Ok(found);
    };
    let losing = cuts.iter().filter(|(_, (start, cut))| cut > start);
    let partitions: Vec<TopicPartition> = losing.map(|(partition, _)| partition.clone()).collect();
    if partitions.is_empty() {
        return Ok(found);
    }
    let commits = match fetched_commits {
        Some(commits) => commits,
        None => group_commits(client, &partitions).await?,
    };
    for (partition, groups) in commits.committed {
        let cut = cuts.get(&partition).filter(|(start, cut)| cut > start).map(|(_, cut)| *cut);
        let below = groups.into_iter().filter(|(_, at)| Some(*at) < cut);
        found.below.extend(below.map(|(group, committed)| GroupBelow {
            group,
            partition: partition.clone(),
            committed,
        }));
    }
    found.below.sort();
    found.unchecked = commits.unread;
    Ok(found)
}

/// Returns what the groups of all brokers have committed in `partitions`. They are all known if `unread` is empty.
pub(crate) async fn group_commits(client: &Client, partitions: &[TopicPartition]) -> Result<GroupCommits, ClientError> {
    let mut listed = all_commits(client, Some(partitions), &[]).await?;
    listed.why_incomplete.append(&mut listed.share_groups);
    let mut found = GroupCommits::default();
    for (group, commits) in listed.groups {
        for commit in commits {
            let groups = found.committed.entry(commit.partition).or_default();
            groups.insert(group.id.clone(), commit.offset);
        }
    }
    if listed.why_incomplete.is_empty() {
        found.read = listed.offsets_partitions.into_iter().collect();
        found.partitions = i32::try_from(found.read.len()).ok();
    }
    found.unread = listed.why_incomplete;
    Ok(found)
}

/// The consumer groups that read some topics, and how far.
pub(super) struct Readers {
    pub(super) commits: GroupCommits,
    /// The groups that have a commit in each topic, or whose members may subscribe to it.
    of_topic: BTreeMap<String, BTreeSet<String>>,
}

impl Readers {
    /// Asks about all partitions in `metadata`, because a commit in any of them makes a group a reader of the topic.
    pub(super) async fn ask(client: &Client, metadata: &ClusterMetadata) -> Result<Self, ClientError> {
        let commits = group_commits(client, &metadata.partitions.keys().cloned().collect::<Vec<_>>()).await?;
        let mut of_topic: BTreeMap<String, BTreeSet<String>> =
            metadata.partitions.keys().map(|partition| (partition.topic.clone(), BTreeSet::new())).collect();
        for (partition, groups) in &commits.committed {
            of_topic.entry(partition.topic.clone()).or_default().extend(groups.keys().cloned());
        }
        // A group may have just begun to read, or may keep its offsets outside of Kafka.
        let subscriptions = if commits.unread.is_empty() { client.subscriptions().await? } else { BTreeMap::new() };
        for (group, topics) in subscriptions {
            for (topic, readers) in &mut of_topic {
                if topics.as_ref().is_none_or(|topics| topics.contains(topic)) {
                    readers.insert(group.clone());
                }
            }
        }
        Ok(Self { commits, of_topic })
    }

    /// Returns the offset before which every group has read `partition`, or a phrase that says why it is unknown.
    pub(super) fn consumed_until(&self, partition: &TopicPartition, high_watermark: Offset) -> Result<Offset, String> {
        if let Some(why) = self.commits.unread.first() {
            return Err(format!("not all consumer groups are known: {why}"));
        }
        let mut offsets = Vec::new();
        for group in self.of_topic.get(&partition.topic).into_iter().flatten() {
            match self.commits.committed.get(partition).and_then(|groups| groups.get(group)) {
                None => return Err(format!("group {group} may read the topic and has no commit in the partition")),
                // The commit is of records that were truncated, so it says nothing about those that are there now.
                Some(offset) if *offset > high_watermark => {
                    return Err(format!("the commit of group {group} is after the end of the log"));
                }
                Some(offset) => offsets.push(*offset),
            }
        }
        offsets.into_iter().min().ok_or_else(|| "no consumer group has committed an offset in the topic".to_owned())
    }
}

/// The groups of all brokers.
#[derive(Debug, Default)]
pub(crate) struct ListedCommits {
    pub(crate) groups: Vec<(ListedGroup, Vec<CommittedOffset>)>,
    /// Why some groups are missing, one phrase each.
    pub(crate) why_incomplete: Vec<String>,
    /// A phrase for each share group, whose position is unknown.
    pub(crate) share_groups: Vec<String>,
    offsets_partitions: Vec<i32>,
}

/// Returns the commits of the `named` groups in `partitions`. No names mean all groups, and `None` all partitions.
pub(crate) async fn all_commits(
    client: &Client,
    partitions: Option<&[TopicPartition]>,
    named: &[String],
) -> Result<ListedCommits, ClientError> {
    let metadata = client.metadata(Some(&[OFFSETS_TOPIC.to_owned()])).await?;
    let mut found = ListedCommits {
        offsets_partitions: metadata.partitions.keys().map(|partition| partition.partition).collect(),
        ..ListedCommits::default()
    };
    let leaderless = metadata.partitions.iter().filter(|(_, state)| state.leader.is_none());
    found
        .why_incomplete
        .extend(leaderless.map(|(of, _)| format!("{of} has no leader: groups that commit to it are unknown")));
    let mut listing = client.all_groups().await;
    found.why_incomplete.extend(listing.why_incomplete);
    // A request for all commits of a group silently leaves out the topics that the client may not describe.
    if partitions.is_none() && !client.sees_all_topics().await? {
        let text =
            "ACLs may hide topics and the commits in them: this client needs Describe on the cluster and on all topics";
        found.why_incomplete.push(text.to_owned());
    }
    found.why_incomplete.extend(listing.failures.iter().map(|(_, error)| error.in_one_line()));
    listing.groups.retain(|(_, group)| named.is_empty() || named.contains(&group.id));
    for groups in listing.groups.chunk_by(|a, b| a.0 == b.0) {
        if let Some((broker, _)) = groups.get(MAX_GROUPS) {
            let more = groups.len() - MAX_GROUPS;
            found.why_incomplete.push(format!("broker {broker} has {more} more groups that were not checked"));
        }
        for (broker, group) in groups.iter().take(MAX_GROUPS) {
            if group.protocol_type == SHARE_PROTOCOL {
                found.share_groups.push(format!(
                    "the position of share group {} is unknown (kafka-share-groups.sh shows and resets it)",
                    group.id
                ));
                continue;
            }
            match client.committed_offsets(*broker, &group.id, partitions).await {
                Ok(commits) => found.groups.push((group.clone(), commits)),
                Err(error) => found.why_incomplete.push(error.in_one_line()),
            }
        }
    }
    Ok(found)
}

/// Returns the mirrors that are not known to have copied everything that `cuts` delete from `topic`.
///
/// This includes mirrors that keep their offset syncs on another cluster. `cuts` is `None` if the deleted range is
/// unknown.
pub(crate) async fn mirrors_behind_cuts(
    client: &Client,
    topic: &str,
    cuts: Option<&DeletedRanges>,
) -> Result<AdminMirrors, ClientError> {
    if cuts.is_some_and(|cuts| cuts.values().all(|(start, cut)| cut <= start)) {
        return Ok(AdminMirrors::default());
    }
    Ok(Mirrors::read(client, may_be_mirrored(topic)).await?.behind_cuts(topic, cuts))
}

pub(super) struct Mirrors {
    facts: MirrorClusterFacts,
    progress: Vec<MirrorProgress>,
    /// Whether ACLs may hide MirrorMaker 2's own topics.
    may_be_hidden: bool,
}

impl Mirrors {
    /// Reads how far the mirrors have copied. It checks the ACLs only if a topic in question `may_be_mirrored`.
    pub(super) async fn read(client: &Client, may_be_mirrored: bool) -> Result<Self, ClientError> {
        let facts = read_copy_progress(client, clock::now()).await?;
        let may_be_hidden = may_be_mirrored && !client.sees_all_topics().await?;
        Ok(Self { progress: mirror_progress(&facts), facts, may_be_hidden })
    }

    /// Works like [`mirrors_behind_cuts`].
    pub(super) fn behind_cuts(&self, topic: &str, cuts: Option<&DeletedRanges>) -> AdminMirrors {
        let mirrors = self.progress.iter().filter(|mirror| mirror.last_copied.contains_key(topic));
        let mut unread = unreadable_mirrors(&self.facts, topic);
        if may_be_mirrored(topic) && self.may_be_hidden {
            let text = "ACLs may hide MirrorMaker 2's topics: this client may not describe every topic";
            unread.push(text.to_owned());
        }
        let Some(cuts) = cuts else {
            unread.extend(mirrors.map(|mirror| {
                let mirror = &mirror.target_alias;
                format!(
                    "the mirror to {mirror} copies {topic}, but it is unknown which records will be deleted and \
                     whether they were copied"
                )
            }));
            return AdminMirrors { below: Vec::new(), unread };
        };
        let mut below = Vec::new();
        for mirror in mirrors {
            for (partition, (start, cut)) in cuts {
                let copied = mirror.last_copied_offset(partition).flatten();
                let first = copied.map_or(*start, |copied| copied.plus(1).max(*start));
                let uncopied = u64::try_from(cut.0 - first.0).unwrap_or(0);
                if uncopied > 0 {
                    below.push(MirrorBelow {
                        mirror: mirror.target_alias.clone(),
                        partition: partition.clone(),
                        copied,
                        uncopied,
                        last_sync: mirror.last_sync_at,
                    });
                }
            }
        }
        below.sort();
        AdminMirrors { below, unread }
    }
}

/// Describes the mirrors that may copy `topic` but whose offset syncs are unreadable or on another cluster.
fn unreadable_mirrors(facts: &MirrorClusterFacts, topic: &str) -> Vec<String> {
    if !may_be_mirrored(topic) {
        return Vec::new();
    }
    let missing = unread_syncs_topics(facts).into_iter();
    let missing =
        missing.map(|partition| format!("no leader of {}-{} responded", partition.topic, partition.partition));
    let findings = facts.findings.iter().map(|finding| format!("{}: {}", finding.place, finding.text));
    let hidden = hidden_mirrors(facts).into_iter();
    let hidden = hidden
        .filter(|mirror| mirror.may_copy(topic))
        .map(|hidden| format!("unknown whether {} has all of these records: {hidden}", hidden.target_alias));
    findings.chain(missing).chain(hidden).collect()
}
