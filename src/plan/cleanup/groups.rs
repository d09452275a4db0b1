//! The committed offsets of consumer groups, as read from this broker's `__consumer_offsets`.
//!
//! A cleanup uses them to name the groups that have not yet read the segments that it would delete.

use std::collections::{BTreeMap, BTreeSet};

use crate::format::quantity::short_list;
use crate::plan::GroupBelow;
use crate::terms::{Offset, TopicPartition};

/// Commits of consumer groups, and of which partitions of `__consumer_offsets` they are known.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct GroupCommits {
    /// The next offset that each group reads, by partition.
    pub committed: BTreeMap<TopicPartition, BTreeMap<String, Offset>>,
    /// Partitions of `__consumer_offsets` that were read.
    pub read: BTreeSet<i32>,
    /// The partition count of `__consumer_offsets`, if the metadata has it. It is 0 if the cluster is known not to
    /// have that topic, so that no group has ever committed.
    pub partitions: Option<i32>,
    /// One message fragment for each reason why commits could not be read.
    pub unread: Vec<String>,
    /// Whether the commits were skipped because no segment will be deleted.
    pub is_unasked: bool,
}

impl GroupCommits {
    /// Returns the groups whose committed offset is below `start`, or `None` if no partition of `__consumer_offsets`
    /// was read.
    pub fn below(&self, partition: &TopicPartition, start: Offset) -> Option<Vec<GroupBelow>> {
        if self.read.is_empty() && !self.has_no_groups() {
            return None;
        }
        let commits = self.committed.get(partition).into_iter().flatten();
        let below = commits.filter(|(_, committed)| **committed < start);
        let group_below = |(group, committed): (&String, &Offset)| GroupBelow {
            group: group.clone(),
            partition: partition.clone(),
            committed: *committed,
        };
        Some(below.map(group_below).collect())
    }

    fn has_no_groups(&self) -> bool {
        self.partitions == Some(0) && self.read.is_empty()
    }

    /// Returns the empty value for a cleanup that deletes no segments and so needs no commits.
    pub(crate) fn skipped() -> Self {
        Self { is_unasked: true, ..Self::default() }
    }

    /// Describes which groups' commits are unknown. Returns `None` if all are known or if the commits were skipped.
    pub(crate) fn gaps_text(&self) -> Option<String> {
        if self.is_unasked || self.has_no_groups() {
            return None;
        }
        let missing: Vec<i32> =
            (0..self.partitions.unwrap_or(0)).filter(|number| !self.read.contains(number)).collect();
        let why = self.unread.join("; ");
        let gap = match (self.read.is_empty(), self.partitions) {
            (true, _) if why.is_empty() => "no partition of __consumer_offsets is on this broker".to_owned(),
            (true, _) => "no partition of __consumer_offsets was read".to_owned(),
            (false, None) => format!(
                "only partitions {} of __consumer_offsets are on this broker, and the total is unknown",
                ranges(&self.read.iter().copied().collect::<Vec<_>>())
            ),
            (false, Some(_)) if missing.is_empty() && why.is_empty() => return None,
            (false, Some(_)) if missing.is_empty() => "__consumer_offsets was not read in full".to_owned(),
            (false, Some(_)) => format!("partitions {} of __consumer_offsets are not on this broker", ranges(&missing)),
        };
        let why = if why.is_empty() { String::new() } else { format!(" ({why})") };
        Some(format!(
            "{gap}{why}, so groups coordinated by other brokers may also have offsets below the new log start"
        ))
    }
}

/// Formats ascending numbers as ranges: `0-2, 7`.
fn ranges(numbers: &[i32]) -> String {
    let runs = numbers.chunk_by(|a, b| a + 1 == *b);
    let parts = runs.filter_map(|run| match run {
        [] => None,
        [one] => Some(one.to_string()),
        [first, .., last] => Some(format!("{first}-{last}")),
    });
    parts.collect::<Vec<_>>().join(", ")
}

/// Formats a short list of groups: `billing (at 120), audit (at 4) and 2 more`.
pub(crate) fn groups_text(groups: &[GroupBelow]) -> String {
    const MAX_LISTED: usize = 6;
    short_list(groups.iter().map(|below| format!("{} (at {})", below.group, below.committed)), MAX_LISTED)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn commits(read: &[i32], partitions: Option<i32>) -> GroupCommits {
        let orders = BTreeMap::from([("audit".to_owned(), Offset(7)), ("billing".to_owned(), Offset(20))]);
        GroupCommits {
            committed: BTreeMap::from([(TopicPartition::new("orders", 0), orders)]),
            read: read.iter().copied().collect(),
            partitions,
            unread: vec![],
            is_unasked: false,
        }
    }

    #[test]
    fn groups_at_the_new_start_lose_nothing() {
        let here = commits(&[0], Some(1));
        let orders = TopicPartition::new("orders", 0);
        let names = |start| {
            let below = here.below(&orders, Offset(start)).unwrap();
            below.into_iter().map(|of| of.group).collect::<Vec<_>>()
        };
        assert!(names(7).is_empty());
        assert_eq!(names(20), ["audit"]);
        assert_eq!(names(21), ["audit", "billing"]);
        let other = here.below(&TopicPartition::new("other", 0), Offset(9));
        assert_eq!(other, Some(vec![]));
        assert_eq!(commits(&[], Some(1)).below(&orders, Offset(99)), None);
    }

    #[test]
    fn a_cluster_without_groups_has_no_unknown_group() {
        let none = GroupCommits { partitions: Some(0), ..GroupCommits::default() };
        assert_eq!(none.gaps_text(), None);
        assert_eq!(none.below(&TopicPartition::new("orders", 0), Offset(9)), Some(Vec::new()));
        assert!(GroupCommits::default().gaps_text().is_some());
    }

    #[test]
    fn partitions_that_are_not_here_are_named() {
        assert_eq!(commits(&[0, 1], Some(2)).gaps_text(), None);
        let gaps = |read: &[i32], all| commits(read, all).gaps_text().unwrap();
        assert!(gaps(&[1, 4], Some(8)).starts_with("partitions 0, 2-3, 5-7 of"));
        assert!(gaps(&[1, 2], None).starts_with("only partitions 1-2 of"));
        assert!(gaps(&[], Some(8)).starts_with("no partition of"));
        assert_eq!(GroupCommits::skipped().gaps_text(), None);
    }
}
