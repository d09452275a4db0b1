//! The *loss account* lists the records that are already lost, or that a plan or Kafka's next startup will delete. Each
//! entry is an offset range of one partition. The account also names the checks that could not be made.
//!
//! Verdicts, plans, confirmations, results and audit entries are all written from it. The JSON names are stable, and
//! the account is stored beside its plan.

mod accepted;
mod claim;
mod of_admin;
mod of_plan;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::PartitionPlan;
use super::cleanup::GroupCommits;
use crate::format::file_name::DirName;
use crate::terms::{Offset, Order, ProducerId, TopicPartition};

pub(crate) use self::accepted::{ACCEPTED_LOSSES, AcceptedKind, AcceptedLoss, AcceptedLosses, edited_at};
pub(crate) use self::claim::{LossClaim, LossEvidence};
pub(crate) use self::of_admin::DeletedHead;
pub(crate) use self::of_plan::{
    LossOutlook, ReplicaHolders, has_lost_tail, plan_explains_short_log, signs_of_lost_writes,
};

/// The records that are already lost, or that a plan or the next startup will delete.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct LossAccount {
    pub(crate) entries: Vec<LossEntry>,
    /// What krescue could not check. If the list is not empty, more records may be lost than the entries show.
    pub(crate) unchecked: BTreeSet<Unchecked>,
    /// The topics from which Kafka will delete sooner than before.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) lower_limits: Vec<LowerLimit>,
}

/// A range of one partition that is lost for one cause.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a JSON field")]
pub(crate) struct LossEntry {
    /// The partition. A name such as `orders-*` stands for the whole topic.
    pub(crate) partition: String,
    /// The first lost offset, or `None` if the offsets are unknown.
    pub(crate) first_offset: Option<Offset>,
    /// The last lost offset (inclusive). It is also `None` if the range reaches the end of the log.
    pub(crate) last_offset: Option<Offset>,
    /// A transaction marker counts as a record.
    #[serde(flatten)]
    pub(crate) count: Count,
    pub(crate) cause: LossCause,
    pub(crate) state: RecordState,
    /// How many of the records are intact on disk, if they were counted.
    pub(crate) valid_records: Option<u64>,
    /// The size of the range on one broker; 0 if it is unknown or not on disk.
    pub(crate) bytes: u64,
    pub(crate) other_copies: OtherCopies,
    pub(crate) groups: Vec<AffectedGroup>,
    /// Whether all commits are known, so that `groups` is complete. krescue may have read only the newest commits.
    pub(crate) groups_complete: bool,
    /// Whether the operator has accepted this loss with `accept-loss`.
    pub(crate) accepted: bool,
    /// Whether every replica deletes the records, as after a change to the running cluster.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) on_all_replicas: bool,
    /// Whether the leader has records of the range, which Kafka does not fetch again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) on_leader: bool,
    /// The replicas that free no space, although the others delete the records.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) offline_replicas: Vec<OfflineReplica>,
    /// The first offset of a transaction before these records whose marker may be among them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) open_transaction: Option<Offset>,
    /// The oldest open transaction that loses its first records with this range.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) split_transaction: Option<SplitTransaction>,
}

/// An open transaction that begins before a new log start offset. If it commits, consumers read only the rest of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct SplitTransaction {
    pub(crate) first_offset: Offset,
    /// The producer, or `None` if the leader has reported only its last stable offset.
    pub(crate) producer_id: Option<ProducerId>,
}

/// A replica that Kafka does not serve, and so deletes no segment of.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct OfflineReplica {
    pub(crate) broker: i32,
    /// Whether the broker is running. If it is, the replica's log dir is offline.
    pub(crate) broker_running: bool,
    /// The log dirs that the broker reports as offline.
    pub(crate) log_dirs: Vec<String>,
}

/// A number of records, and how certain it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(into = "CountFields", from = "CountFields")]
pub(crate) enum Count {
    Exact(u64),
    AtLeast(u64),
    AtMost(u64),
    Unknown,
}

#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct CountFields {
    /// The number of records, including transaction markers. `count` says how certain it is.
    records: Option<u64>,
    count: Certainty,
}

#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
enum Certainty {
    Exact,
    AtLeast,
    AtMost,
    Unknown,
}

impl From<Count> for CountFields {
    fn from(count: Count) -> Self {
        let certainty = match count {
            Count::Exact(_) => Certainty::Exact,
            Count::AtLeast(_) => Certainty::AtLeast,
            Count::AtMost(_) => Certainty::AtMost,
            Count::Unknown => Certainty::Unknown,
        };
        Self { records: count.value(), count: certainty }
    }
}

impl From<CountFields> for Count {
    fn from(fields: CountFields) -> Self {
        match (fields.count, fields.records) {
            (Certainty::Exact, Some(records)) => Self::Exact(records),
            (Certainty::AtLeast, Some(records)) => Self::AtLeast(records),
            (Certainty::AtMost, Some(records)) => Self::AtMost(records),
            (Certainty::Unknown, _) | (_, None) => Self::Unknown,
        }
    }
}

impl Count {
    pub(crate) fn value(self) -> Option<u64> {
        match self {
            Self::Exact(records) | Self::AtLeast(records) | Self::AtMost(records) => Some(records),
            Self::Unknown => None,
        }
    }

    fn at_least(records: u64) -> Self {
        if records == 0 { Self::Unknown } else { Self::AtLeast(records) }
    }

    pub(crate) fn total<'a>(entries: impl IntoIterator<Item = &'a LossEntry>) -> Self {
        let mut min_total = 0_u64;
        let mut max_total = Some(0_u64);
        for entry in entries {
            let (low, high) = match entry.count {
                Self::Exact(records) => (records, Some(records)),
                Self::AtLeast(records) => (records, None),
                Self::AtMost(records) => (0, Some(records)),
                Self::Unknown => (0, None),
            };
            min_total = min_total.saturating_add(low);
            max_total = max_total.zip(high).map(|(sum, more)| sum.saturating_add(more));
        }
        match max_total {
            Some(max) if max == min_total => Self::Exact(max),
            Some(max) => Self::AtMost(max),
            None => Self::at_least(min_total),
        }
    }
}

/// Why records are lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum LossCause {
    /// The plan deletes them.
    Plan,
    /// Kafka deletes them while it loads the partition at its next startup.
    StartupRecovery,
    /// They were lost before krescue ran.
    AlreadyLost,
    /// The replica truncates to its leader after the next startup.
    StartupTruncation,
    /// Other replicas delete them as a result of the plan. The entry repeats a `plan` entry, so do not add the two up.
    OtherBrokers,
    /// The first retention pass after the next startup deletes them.
    StartupRetention,
}

/// The condition of the records before they are lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum RecordState {
    /// Some or all of them are intact.
    Valid,
    /// Their bytes are corrupt.
    Damaged,
    /// Their batch was not written to its end.
    Incomplete,
    /// Their bytes are not on disk.
    Missing,
    /// They are past retention.
    Expired,
    /// They are this broker's whole copy of a partition.
    Replica,
    /// They belong to an open transaction, so no `read_committed` consumer has seen them.
    Uncommitted,
}

/// Whether another broker keeps the records. A replica that will delete them too is not a copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum OtherCopies {
    Proved,
    None,
    Unknown,
}

/// A consumer group that notices a loss.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct AffectedGroup {
    pub(crate) group: String,
    /// The next offset that the group reads.
    pub(crate) committed: Offset,
    pub(crate) effect: GroupEffect,
}

/// What a group notices of a loss.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum GroupEffect {
    /// The group had not read all of the records.
    Unread,
    /// The group's commit is after the new log end offset, so it can skip new records.
    BeyondEnd,
}

/// A kind of loss that an account could not check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum Unchecked {
    /// Some batches that startup reads were not read.
    Batches,
    /// Segments below the recovery point were not read. Startup skips them too, but consumers do not.
    FlushedBatches,
    /// After a crash, a partition without a checkpointed high watermark does not show whether its end is lost.
    LogEnds,
    /// The host lost writes, so any partition can lack its newest records without a trace in its files.
    LostWrites,
    /// The leaders could not be asked where this broker's replicas will truncate.
    Leader,
    /// The retention of some partitions is unknown.
    Retention,
    /// What a topic's new config deletes could not be predicted.
    Config,
    /// A new limit also deletes from partitions that this host lacks, and whose leaders could not be asked.
    OtherPartitions,
    /// The offsets are estimated from the average size of a record.
    RecordSizes,
    /// A new leader did not report its open transactions.
    Transactions,
    /// The open transactions of a partition that loses its oldest records are unknown.
    SplitTransactions,
}

impl LossEntry {
    /// Returns an entry for `first..end` of which nothing else is known yet.
    pub(crate) fn new(
        partition: &str,
        (first_offset, end): (Option<Offset>, Option<Offset>),
        cause: LossCause,
        state: RecordState,
    ) -> Self {
        let offsets = first_offset.zip(end).map(|(first_offset, end)| offset_count(first_offset, end));
        Self {
            partition: partition.to_owned(),
            first_offset,
            last_offset: end.map(|end| end.plus(-1)),
            // Compaction makes the records fewer than the offsets.
            count: offsets.map_or(Count::Unknown, Count::AtMost),
            cause,
            state,
            valid_records: None,
            bytes: 0,
            other_copies: OtherCopies::Unknown,
            groups: Vec::new(),
            groups_complete: false,
            accepted: false,
            on_all_replicas: false,
            on_leader: false,
            offline_replicas: Vec::new(),
            open_transaction: None,
            split_transaction: None,
        }
    }

    /// Works like [`Self::new`] for records that a plan deletes from every replica.
    pub(crate) fn of_all_replicas(
        partition: &str,
        range: (Option<Offset>, Option<Offset>),
        state: RecordState,
    ) -> Self {
        let entry = Self::new(partition, range, LossCause::Plan, state);
        Self { other_copies: OtherCopies::None, on_all_replicas: true, ..entry }
    }

    pub(crate) fn topic_partition(&self) -> Option<TopicPartition> {
        DirName::parse(&self.partition).partition().cloned()
    }

    pub(crate) fn is_missing_or_damaged(&self) -> bool {
        matches!(self.state, RecordState::Missing | RecordState::Damaged)
    }

    /// Checks whether the cluster may lose records that Kafka was meant to keep.
    pub(crate) fn is_data_loss(&self) -> bool {
        self.state != RecordState::Expired
            && self.other_copies != OtherCopies::Proved
            && self.cause != LossCause::OtherBrokers
    }

    /// Checks whether this entry already reports the loss of `other`, which is of the same partition.
    fn includes(&self, other: &Self) -> bool {
        // Records that are past retention are no data loss, so their entry must not hide one.
        let hides_data_loss = self.state == RecordState::Expired && other.state != RecordState::Expired;
        let hides_other_brokers = other.cause == LossCause::OtherBrokers && self.cause != other.cause;
        let starts_inside = self.first_offset.is_some() && self.first_offset <= other.first_offset;
        let ends_inside = self.last_offset.is_none_or(|last| other.last_offset.is_some_and(|theirs| theirs <= last));
        starts_inside && ends_inside && !hides_data_loss && !hides_other_brokers
    }

    /// Names the groups of `commits` that notice this loss. `new_end` is the log end offset after the loss, if it is
    /// lower.
    fn add_affected_groups(&mut self, commits: &GroupCommits, new_end: Option<Offset>) {
        let offsets = self.topic_partition().and_then(|partition| commits.committed.get(&partition));
        let affected = offsets.into_iter().flatten().filter_map(|(group, &committed)| {
            let is_beyond_end = new_end.is_some_and(|end| committed > end);
            let has_unread = self.last_offset.is_none_or(|last| committed <= last);
            let effect = if is_beyond_end { GroupEffect::BeyondEnd } else { GroupEffect::Unread };
            (is_beyond_end || has_unread).then(|| AffectedGroup { group: group.clone(), committed, effect })
        });
        self.groups = affected.collect();
    }
}

impl LossAccount {
    /// Returns the partitions that are damaged or truncated at startup, but whose records the cluster still has.
    pub(crate) fn refetched_partitions(&self) -> BTreeSet<String> {
        let cut = self.of_cause(LossCause::StartupRecovery).chain(self.of_cause(LossCause::AlreadyLost));
        let mut names: BTreeSet<_> = cut.map(|entry| entry.partition.clone()).collect();
        for lost in self.entries.iter().filter(|entry| entry.is_data_loss()) {
            names.remove(&lost.partition);
        }
        names
    }

    /// Checks whether nothing is lost and everything was checked. Only then is it true that no record is lost.
    pub(crate) fn proves_no_loss(&self) -> bool {
        LossEvidence::of_account(self).claim() == LossClaim::NoLoss
    }

    /// Checks whether the only effect is that the log cleaner removes sooner what it would remove anyway.
    pub(crate) fn only_compacts_sooner(&self) -> bool {
        let is_compaction = |limit: &LowerLimit| limit.start == DeletionStart::NextCompaction;
        let has_other_loss = !self.entries.is_empty() || !self.unchecked.is_empty();
        !has_other_loss && !self.lower_limits.is_empty() && self.lower_limits.iter().all(is_compaction)
    }

    pub(crate) fn of_cause(&self, cause: LossCause) -> impl Iterator<Item = &LossEntry> + Clone {
        self.entries.iter().filter(move |entry| entry.cause == cause)
    }

    /// Returns the data losses that the operator has not accepted.
    pub(crate) fn unaccepted(&self) -> impl Iterator<Item = &LossEntry> {
        self.entries.iter().filter(|entry| entry.is_data_loss() && !entry.accepted)
    }

    pub(crate) fn deleted_by_plan(&self) -> impl Iterator<Item = &LossEntry> + Clone {
        self.of_cause(LossCause::Plan).filter(|entry| entry.is_data_loss())
    }

    /// Adds the entries that are not inside a range that is listed already, and sorts the account.
    pub(crate) fn merge(&mut self, more: impl IntoIterator<Item = LossEntry>) {
        self.entries.order_by(|a, b| a.partition.cmp(&b.partition));
        let is_listed = |new: &LossEntry| {
            let from = (self.entries).partition_point(|listed| listed.partition < new.partition);
            let later = self.entries.iter().skip(from);
            later.take_while(|listed| listed.partition == new.partition).any(|listed| listed.includes(new))
        };
        let more: Vec<_> = more.into_iter().filter(|entry| !is_listed(entry)).collect();
        self.entries.extend(more);
        self.entries
            .order_by(|a, b| (a.cause, &a.partition, a.first_offset).cmp(&(b.cause, &b.partition, b.first_offset)));
    }

    /// Names the consumer groups that each loss affects: those that had not read the records, and those whose commit
    /// will be after the log's end. `end_of` returns the log end offset that a partition will have.
    pub(crate) fn add_affected_groups(
        &mut self,
        commits: &GroupCommits,
        is_complete: bool,
        end_of: impl Fn(&str) -> Option<Offset>,
    ) {
        for entry in &mut self.entries {
            entry.groups_complete = is_complete || entry.other_copies == OtherCopies::Proved;
            if entry.other_copies == OtherCopies::Proved {
                continue;
            }
            let is_tail = entry.last_offset.is_none()
                || end_of(&entry.partition).is_some_and(|end| Some(end) <= entry.first_offset);
            let new_end = match entry.cause {
                // Consumers read from the leader, so `end_of` returns the leader's log end offset for this cause.
                LossCause::StartupTruncation => end_of(&entry.partition),
                // The log ends where the loss begins, except that a salvage drops batches and keeps the end offset.
                LossCause::Plan if is_tail => entry.first_offset.max(end_of(&entry.partition)),
                _ if is_tail => entry.first_offset,
                _ => None,
            };
            entry.add_affected_groups(commits, new_end);
        }
    }

    /// Names the groups that notice an election. A diverged replica loses offsets below the leader's end too.
    pub(crate) fn add_groups_after_election(
        &mut self,
        commits: &GroupCommits,
        leader_end: impl Fn(&str) -> Option<Offset>,
    ) {
        for entry in &mut self.entries {
            // `unread` has the reasons why some commits could not be read.
            entry.groups_complete = commits.unread.is_empty();
            entry.add_affected_groups(commits, leader_end(&entry.partition));
        }
    }

    /// Adds the entries that come from a comparison with the leaders. Each replaces what the files alone show of the
    /// same loss: an entry with the same partition, cause, state and known last offset.
    pub(crate) fn merge_compared(&mut self, compared: Vec<LossEntry>) {
        let key = |entry: &LossEntry| (entry.cause, entry.state, entry.last_offset);
        self.entries.retain(|old| {
            old.last_offset.is_none()
                || !compared.iter().any(|new| key(new) == key(old) && new.partition == old.partition)
        });
        self.merge(compared);
    }
}

/// Checks whether every offset of a log holds a record, as far as the settings and the scanned segments show.
pub(crate) fn is_dense(log: &PartitionPlan) -> bool {
    let mut segments = log.segments.iter();
    !log.config.compact
        && segments.all(|segment| {
            segment.next_offset.is_none_or(|end| offset_count(segment.base_offset, end) == segment.records)
        })
}

pub(crate) fn offset_count(first: Offset, end: Offset) -> u64 {
    u64::try_from(end.0.saturating_sub(first.0)).unwrap_or(0)
}

/// When Kafka begins to delete from a topic whose limit is lowered, and who has not read it to its end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct LowerLimit {
    pub(crate) topic: String,
    #[serde(flatten)]
    pub(crate) start: DeletionStart,
    /// The longest time between two retention checks of a broker, if all report it.
    pub(crate) check_interval_ms: Option<u64>,
    /// The group with the most unread records comes first.
    pub(crate) groups_behind: Vec<GroupLag>,
    /// Whether all commits and all log end offsets are known.
    pub(crate) groups_complete: bool,
}

/// The earliest moment at which Kafka deletes by the new limits, soonest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "begins", rename_all = "snake_case")]
pub(crate) enum DeletionStart {
    /// Some records are past a limit already, so the next retention check deletes them.
    NextCheck,
    /// The topic becomes compacted, or is compacted sooner. The log cleaner has no schedule.
    NextCompaction,
    /// A leader did not report the age or the size of a partition, or a broker did not report a limit.
    Unknown,
    /// The first record expires `after_ms` after planning, or once the largest partition grows by `after_bytes`.
    Later { after_ms: Option<u64>, after_bytes: Option<u64> },
}

/// A consumer group that has not read a topic to its end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct GroupLag {
    pub(crate) group: String,
    /// The unread offsets in all partitions.
    pub(crate) lag: u64,
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn entry(first: i64, end: Option<i64>, count: Count) -> LossEntry {
        let range = (Some(Offset(first)), end.map(Offset));
        LossEntry { count, ..LossEntry::new("orders-0", range, LossCause::Plan, RecordState::Valid) }
    }

    #[test]
    fn a_total_is_only_as_certain_as_its_parts() {
        use Count::{AtLeast, AtMost, Exact, Unknown};
        for (parts, total) in [
            (vec![], Exact(0)),
            (vec![Exact(2), Exact(3)], Exact(5)),
            (vec![Exact(2), AtMost(3)], AtMost(5)),
            (vec![Exact(2), AtLeast(3)], AtLeast(5)),
            (vec![AtLeast(2), AtMost(3)], AtLeast(2)),
            (vec![Exact(2), Unknown], AtLeast(2)),
            (vec![AtMost(2), Unknown], Unknown),
        ] {
            let entries: Vec<_> = parts.iter().map(|part| entry(0, None, *part)).collect();
            assert_eq!(Count::total(&entries), total, "{parts:?}");
        }
    }

    #[test]
    fn a_group_is_affected_if_it_had_not_read_the_records_or_is_past_the_new_end() {
        let groups = [("early", 5), ("inside", 15), ("late", 20)];
        let groups = groups.map(|(name, at)| (name.to_owned(), Offset(at)));
        let commits = GroupCommits {
            committed: [(TopicPartition::new("orders", 0), BTreeMap::from(groups))].into(),
            ..GroupCommits::default()
        };
        let effects = |log_end| {
            let mut account = LossAccount::default();
            account.merge([entry(10, Some(20), Count::Exact(10))]);
            account.add_affected_groups(&commits, true, |_| Some(Offset(log_end)));
            let groups = account.entries[0].groups.iter();
            groups.map(|group| group.effect).collect::<Vec<_>>()
        };
        let unread = GroupEffect::Unread;
        let beyond = GroupEffect::BeyondEnd;
        assert_eq!(effects(30), [unread, unread]);
        assert_eq!(effects(10), [unread, beyond, beyond]);
    }

    #[test]
    fn a_range_inside_a_listed_one_is_not_counted_twice() {
        let mut account = LossAccount::default();
        account.merge([entry(10, None, Count::Unknown)]);
        account.merge([entry(20, Some(30), Count::AtMost(10)), entry(0, Some(5), Count::AtMost(5))]);
        let firsts: Vec<_> = account.entries.iter().map(|entry| entry.first_offset).collect();
        assert_eq!(firsts, [Some(Offset(0)), Some(Offset(10))]);
    }

    #[test]
    fn retention_hides_no_loss_in_either_order() {
        let lost = entry(20, Some(30), Count::Exact(10));
        let mut expired = entry(0, Some(50), Count::AtMost(50));
        expired.state = RecordState::Expired;
        for order in [[&lost, &expired], [&expired, &lost]] {
            let mut account = LossAccount::default();
            for entry in order {
                account.merge([entry.clone()]);
            }
            assert!(account.entries.contains(&lost));
        }
    }

    #[test]
    fn an_account_is_stored_whole() {
        let mut account = LossAccount::default();
        account.merge([entry(0, Some(5), Count::Exact(5)), entry(9, None, Count::Unknown)]);
        account.unchecked.insert(Unchecked::LostWrites);
        let json = serde_json::to_value(&account).unwrap();
        assert_eq!(json["entries"][0]["count"], "exact");
        assert_eq!(json["entries"][0]["records"], 5);
        assert!(json["entries"][1]["records"].is_null());
        assert_eq!(serde_json::from_value::<LossAccount>(json).unwrap(), account);
    }
}
