//! Reads when empty groups last committed and lost their last member. Only the records of `__consumer_offsets` have
//! these times.

use std::collections::{BTreeMap, BTreeSet};

use super::contents::read_content;
use crate::client::{Client, ClusterMetadata};
use crate::format::group_record::partition_of_group;
use crate::mirror::{ClusterFacts, Folded, GROUPS_TOPIC, GroupFacts, InternalTopic, Thinning};
use crate::terms::TopicPartition;

/// A partition with more offsets is skipped. Reading only its end would not do, because a group's last commit may be
/// the oldest record.
const MAX_OFFSETS: i64 = 2_000_000;

/// Reads the times for the groups that have checkpoints on the cluster, because their commits expire unless they are
/// renewed.
///
/// If a partition is unreadable or too long, the times of its groups stay unknown. Brokers have no API for them.
pub(super) async fn read_commit_times(client: &Client, described: &ClusterMetadata, facts: &mut ClusterFacts) {
    let count = described.partitions.keys().filter(|partition| partition.topic == GROUPS_TOPIC).count();
    let count = i32::try_from(count).unwrap_or(0);
    let wanted: BTreeSet<i32> =
        idle_groups(facts).into_iter().filter_map(|group| partition_of_group(&group, count)).collect();
    for number in wanted {
        let partition = TopicPartition::new(GROUPS_TOPIC, number);
        let leader = described.partitions.get(&partition).and_then(|known| known.leader);
        let (Some(leader), Some(log)) = (leader, facts.log(GROUPS_TOPIC, number)) else {
            continue;
        };
        let start = log.log_start_offset;
        let end = log.log_end_offset;
        if end.0.saturating_sub(start.0) > MAX_OFFSETS {
            tracing::debug!(target: "mirror", %partition, "Skipped the commit times because the partition is too long.");
            continue;
        }
        let topic = InternalTopic::Groups;
        let thinning = Thinning::default();
        let read = read_content(client, topic, thinning, leader, &partition, start..end).await;
        if read.error.is_some() {
            continue;
        }
        if let (Folded::Groups(stored), Some(groups)) = (read.content.folded, &mut facts.live_groups) {
            take_times(groups, &stored);
        }
    }
}

/// Returns the groups that have a checkpoint here, commits and no member.
fn idle_groups(facts: &ClusterFacts) -> BTreeSet<String> {
    let groups = facts.live_groups.as_ref();
    let is_idle = |name: &String| {
        let group = groups.and_then(|groups| groups.get(name));
        group.is_some_and(|group| !group.is_active() && !group.commits.is_empty())
    };
    let topics = facts.topics().into_iter();
    let named = topics.filter_map(|topic| facts.checkpoints(topic));
    named.flat_map(BTreeMap::keys).filter(|name| is_idle(name)).cloned().collect()
}

/// Adds the times to the groups that the coordinators reported. A commit that has changed in between gets no time.
fn take_times(groups: &mut BTreeMap<String, GroupFacts>, stored: &BTreeMap<String, GroupFacts>) {
    for (name, from) in stored {
        let Some(group) = groups.get_mut(name).filter(|group| !group.is_active()) else {
            continue;
        };
        group.state_timestamp = from.state_timestamp;
        for (topic, partitions) in &mut group.commits {
            for (partition, commit) in partitions {
                let same = from
                    .commits
                    .get(topic)
                    .and_then(|partitions| partitions.get(partition))
                    .filter(|stored_commit| stored_commit.offset == commit.offset);
                commit.timestamp = same.and_then(|stored_commit| stored_commit.timestamp);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mirror::CommitFact;
    use crate::terms::{Offset, Timestamp};

    fn group(offset: i64, timestamp: Option<i64>, members: &[&str]) -> GroupFacts {
        let commit = CommitFact {
            offset: Offset(offset),
            leader_epoch: None,
            metadata: String::new(),
            timestamp: timestamp.map(Timestamp),
            record_offset: Offset(0),
        };
        GroupFacts {
            members: members.iter().map(|member| (*member).to_owned()).collect(),
            state_timestamp: timestamp.map(Timestamp),
            commits: BTreeMap::from([("t".to_owned(), BTreeMap::from([(0, commit)]))]),
            ..GroupFacts::default()
        }
    }

    #[test]
    fn times_are_those_of_the_same_commit_of_an_idle_group() {
        let mut groups = BTreeMap::from([
            ("same".to_owned(), group(7, None, &[])),
            ("moved".to_owned(), group(8, None, &[])),
            ("busy".to_owned(), group(7, None, &["a"])),
        ]);
        let stored = ["same", "moved", "busy", "gone"].map(|name| (name.to_owned(), group(7, Some(1000), &[])));
        take_times(&mut groups, &BTreeMap::from(stored));
        let time = |name: &str| {
            let group: &GroupFacts = &groups[name];
            (group.state_timestamp, group.commits["t"][&0].timestamp)
        };
        let at = Some(Timestamp(1000));
        assert_eq!(time("same"), (at, at));
        assert_eq!(time("moved"), (at, None));
        assert_eq!(time("busy"), (None, None));
        assert!(!groups.contains_key("gone"));
    }
}
