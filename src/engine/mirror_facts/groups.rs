//! Reads consumer group commits from the local `__consumer_offsets` partitions.

use std::path::PathBuf;

use super::batches::segments_in;
use super::read::{FactsRequest, read_facts};
use crate::disk::{LogDirListing, Storage, SubDir};
use crate::format::file_name::DirName;
use crate::mirror::GROUPS_TOPIC;
use crate::plan::cleanup::GroupCommits;
use crate::terms::TopicPartition;

/// [`CommitReach::Recent`] reads the whole topic up to this size, and half as much of a larger one.
const MAX_RECENT_BYTES: u64 = 64 << 20;
const MAX_CHEAP_BYTES: u64 = 4 << 20;

/// How much of `__consumer_offsets` is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CommitReach {
    All,
    /// Of a large topic, only the end of each partition is read. It has the groups that were consuming.
    Recent,
    /// The same, but so little is read that every check can afford it.
    Newest,
}

impl CommitReach {
    /// Returns how many bytes to read at the end of each partition, or `None` for all.
    pub(crate) fn tail_bytes(self, storage: &dyn Storage, log_dirs: &[PathBuf]) -> Option<u64> {
        let limit = match self {
            Self::All => return None,
            Self::Recent => MAX_RECENT_BYTES,
            Self::Newest => MAX_CHEAP_BYTES,
        };
        let (partitions, bytes) = topic_size(storage, log_dirs)?;
        (bytes > limit).then(|| limit / 2 / partitions)
    }

    /// Checks whether the commits are so few that even a check or a lossless plan may name the groups.
    pub(crate) fn is_cheap(storage: &dyn Storage, log_dirs: &[PathBuf]) -> bool {
        topic_size(storage, log_dirs).is_some_and(|(_, bytes)| bytes <= MAX_CHEAP_BYTES)
    }
}

/// Returns the number and the bytes of the local partitions of `__consumer_offsets`.
fn topic_size(storage: &dyn Storage, log_dirs: &[PathBuf]) -> Option<(u64, u64)> {
    let mut partitions = 0;
    let mut bytes = 0_u64;
    for dir in log_dirs {
        for sub in LogDirListing::read(storage, dir).ok()?.sub_dirs().filter(has_groups) {
            let segments = segments_in(storage, &dir.join(sub.name)).unwrap_or_default();
            bytes = segments.iter().fold(bytes, |sum, (.., len)| sum.saturating_add(*len));
            partitions += 1;
        }
    }
    Some((partitions, bytes))
}

fn has_groups(sub: &SubDir) -> bool {
    matches!(&sub.parsed, DirName::Normal(partition) if partition.topic == GROUPS_TOPIC)
}

/// Reads the commits of all groups stored in these log dirs. `partitions` is the partition count of
/// `__consumer_offsets`, if known. The result lists what could not be read. With `tail`, it reads about that many
/// bytes at the end of each partition.
pub(crate) fn read_commits(
    storage: &dyn Storage,
    request: FactsRequest<'_>,
    partitions: Option<i32>,
    tail: Option<u64>,
) -> GroupCommits {
    let mut commits = GroupCommits { partitions, ..GroupCommits::default() };
    let facts = match read_facts(storage, request, &has_groups, tail) {
        Ok(facts) => facts,
        Err(error) => {
            commits.unread.push(error.message());
            return commits;
        }
    };
    let read = facts.logs.get(GROUPS_TOPIC).into_iter().flatten();
    commits.read = read.map(|(number, _)| *number).collect();
    let of_logs = facts.findings.iter().filter(|of| of.place.contains(GROUPS_TOPIC));
    commits.unread = of_logs.map(|of| format!("{}: {}", of.place, of.text)).collect();
    commits.unread.extend(tail.map(|_| "only its newest commits were read".to_owned()));
    for (group, known) in facts.groups().unwrap_or_default() {
        for (topic, partitions) in &known.commits {
            for (number, commit) in partitions {
                let partition = TopicPartition::new(topic, *number);
                let of_partition = commits.committed.entry(partition).or_default();
                of_partition.insert(group.to_owned(), commit.offset);
            }
        }
    }
    commits
}
