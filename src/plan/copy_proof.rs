//! Checks how many of a stopped replica's records its running leader has too, so that losing them here loses no data.
//!
//! Offsets alone prove nothing: after an unclean election, the leader has other records at the same offsets. Two
//! replicas of one topic id have the same record at an offset if they have the same leader epoch there.
//!
//! The comparison needs no batch, and not the end of the local log, so it holds for a damaged replica too. Offsets
//! that the leader has deleted from the start of its log count as shared, because every follower deletes them as well.

use super::{FollowerLog, LeaderAnswer, LeaderOffsets, TruncationForecast, TruncationSearch};
use crate::log::LeaderEpochs;
use crate::terms::{LeaderEpoch, Offset, Uuid};

/// What the small files of a replica show about the origin of its records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ReplicaHistory {
    pub(crate) topic_id: Option<Uuid>,
    pub(crate) epochs: LeaderEpochs,
    /// Whether it has neither epochs nor bytes in a segment.
    pub(crate) is_empty: bool,
}

/// What the running cluster reports about a partition that another broker leads.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LeaderFacts<'a> {
    pub(crate) leader: i32,
    pub(crate) isr: &'a [i32],
    /// `None` on a release without topic ids.
    pub(crate) topic_id: Option<Uuid>,
    pub(crate) log: LeaderOffsets,
}

/// The comparison of a replica with its leader. The caller asks the leader about each `next_epoch_to_ask`.
#[derive(Debug, Clone)]
pub(crate) struct LeaderComparison {
    pub(crate) leader_log: LeaderOffsets,
    leader: i32,
    /// Whether the topic ids match, and the replica cannot lead before it has caught up.
    will_refetch: bool,
    stage: Stage,
}

#[derive(Debug, Clone)]
enum Stage {
    /// The leader must report the end of this epoch. The second field has all epochs of the replica.
    Asking(LeaderEpoch, LeaderEpochs),
    /// Both logs have the same records below this offset.
    SameUntil(Offset),
    /// The replica has records without epochs, or the leader has no answer for them.
    Incomparable,
}

impl LeaderComparison {
    pub(crate) fn new(broker: i32, local: ReplicaHistory, facts: LeaderFacts<'_>) -> Self {
        // A replica without a topic id matches only if it is empty.
        let is_same_topic =
            (facts.topic_id).is_none_or(|theirs| local.topic_id.map_or(local.is_empty, |ours| ours == theirs));
        // A replica outside the ISR cannot lead while the leader is in the ISR.
        let must_follow_leader = facts.isr.contains(&facts.leader) && !facts.isr.contains(&broker);
        Self {
            leader_log: facts.log,
            leader: facts.leader,
            will_refetch: is_same_topic && must_follow_leader,
            stage: match local.epochs.latest() {
                Some(latest) => Stage::Asking(latest, local.epochs),
                None if local.is_empty => Stage::SameUntil(facts.log.log_end),
                None => Stage::Incomparable,
            },
        }
    }

    /// Returns the epoch whose end the leader must report next, or `None` when the comparison is done.
    pub(crate) fn next_epoch_to_ask(&self) -> Option<LeaderEpoch> {
        match self.stage {
            Stage::Asking(epoch, _) => Some(epoch),
            Stage::SameUntil(_) | Stage::Incomparable => None,
        }
    }

    /// Takes the leader's answer. If the replica never had the epoch that the leader names, the next question is about
    /// the replica's epoch before it. Otherwise the logs match until that epoch ends in either of them.
    pub(crate) fn answer(&mut self, answer: LeaderAnswer) {
        let Stage::Asking(asked, epochs) = &mut self.stage else {
            return;
        };
        let Some((epoch, end)) = answer.epoch.filter(|epoch| *epoch <= *asked).zip(answer.end) else {
            self.stage = Stage::Incomparable;
            return;
        };
        let entries = epochs.entries();
        match entries.iter().rfind(|entry| entry.epoch <= epoch) {
            Some(own) if own.epoch < epoch => *asked = own.epoch,
            _ => {
                let next = entries.iter().find(|entry| entry.epoch > epoch);
                let same_until = next.map_or(end, |entry| entry.start_offset.min(end));
                self.stage = Stage::SameUntil(same_until.min(self.leader_log.log_end));
            }
        }
    }

    fn same_until(&self) -> Option<Offset> {
        match self.stage {
            Stage::SameUntil(offset) => Some(offset),
            Stage::Asking(..) | Stage::Incomparable => None,
        }
    }

    /// Returns the result, or `None` if the logs cannot be compared or this replica might not fetch from that leader.
    pub(crate) fn proof(&self) -> Option<CopyProof> {
        if !self.will_refetch {
            return None;
        }
        Some(CopyProof {
            leader: self.leader,
            same_until: self.same_until()?,
            leader_start: self.leader_log.log_start,
            leader_end: self.leader_log.log_end,
        })
    }

    /// Predicts what the replica truncates if it begins to fetch with `log`, which a plan may have shortened.
    pub(crate) fn forecast(&self, log: FollowerLog) -> TruncationForecast {
        let mut search = TruncationSearch::new(log, self.leader_log);
        // The search simulates the follower's questions to its leader. An answer that its latest epoch ends at
        // `same_until` makes it truncate where this comparison found the logs to diverge.
        search.answer(LeaderAnswer { epoch: search.next_epoch_to_ask(), end: self.same_until() });
        search.forecast()
    }
}

/// How much of a replica its running leader is proved to have. Only a [`LeaderComparison`] makes one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct CopyProof {
    pub(crate) leader: i32,
    same_until: Offset,
    pub(crate) leader_start: Offset,
    leader_end: Offset,
}

impl CopyProof {
    /// Returns the first offset at which the leader has no record, or another one than the replica.
    pub(crate) fn same_until(self) -> Offset {
        self.same_until
    }

    /// Checks whether the leader has the replica's records below `end`.
    pub(crate) fn covers(self, end: Offset) -> bool {
        end <= self.same_until
    }

    /// Checks whether this replica can fetch its lost offsets `log_end..end` again: the leader matches it up to
    /// `log_end`, and reaches `end`.
    ///
    /// A recovery drops the epochs of a lost tail, so only the part that is left can be compared.
    pub(crate) fn can_refetch(self, log_end: Offset, end: Offset) -> bool {
        self.covers(log_end) && end <= self.leader_end
    }
}
