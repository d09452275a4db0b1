//! Ranks the replicas of a partition, and finds what each one truncates if the best becomes leader.
//!
//! The best log is the one whose last record has the highest leader epoch, and among those the longest. A longer log
//! that ends in an older epoch holds records that were never committed.

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};

use super::FollowerLog;
use crate::log::{EpochStart, LeaderEpochs};
use crate::terms::{LeaderEpoch, Offset, Order};

/// A replica in a ranking.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RankedReplica {
    pub(crate) broker: i32,
    /// The epoch of its last record; `None` if it has no record, or if the epoch is unknown.
    pub(crate) leader_epoch: Option<LeaderEpoch>,
    pub(crate) log_end_offset: Offset,
    /// The offset to which it truncates under the best replica; `None` if it keeps all records.
    pub(crate) truncates_to: Option<Offset>,
}

impl FollowerLog {
    /// Returns a log of which only the offsets are known.
    pub(crate) fn between(log_start: Offset, log_end: Offset) -> Self {
        Self { log_start, log_end, epochs: LeaderEpochs::default(), high_watermark: None }
    }

    /// Returns the first offset that this log loses as a follower of `leader`, if it loses any.
    pub(crate) fn truncation_under(&self, leader: &Self) -> Option<Offset> {
        let end_in = |log: &Self, epoch| {
            log.epochs.entries().iter().find(|entry| entry.epoch == epoch)?;
            log.epochs.end_offset(epoch, log.log_end)
        };
        let mut own = self.epochs.entries().iter().rev();
        let shared = own.find_map(|entry| Some(end_in(self, entry.epoch)?.min(end_in(leader, entry.epoch)?)));
        let is_comparable = self.epochs.latest().is_some() && leader.epochs.latest().is_some();
        let unshared = if is_comparable { leader.log_start } else { leader.log_end };
        Some(shared.unwrap_or(unshared).max(self.log_start)).filter(|at| *at < self.log_end)
    }
}

/// Returns the replicas, best first. Equal ones keep their order.
pub(crate) fn rank(logs: &[(i32, FollowerLog)]) -> Vec<RankedReplica> {
    // A log without epochs competes by its end alone. Retention may have deleted all of its records.
    let newest = logs.iter().filter_map(|(_, log)| log.epochs.latest()).max();
    let mut sorted: Vec<_> = logs.iter().collect();
    sorted.order_by_key(|(_, log)| {
        let assumed = if log.log_end > Offset::ZERO { newest } else { None };
        Reverse((log.epochs.latest().or(assumed), log.log_end))
    });
    let best = sorted.first().map(|(_, log)| log);
    let ranked = sorted.iter().map(|(broker, log)| RankedReplica {
        broker: *broker,
        leader_epoch: log.epochs.latest(),
        log_end_offset: log.log_end,
        truncates_to: best.and_then(|best| log.truncation_under(best)),
    });
    ranked.collect()
}

/// Finds the leader epochs of a replica that answers only where a given epoch ends.
///
/// The replica has no answer for an epoch after its latest one, which a bisection therefore finds. From there, the end
/// of each earlier epoch is the start of the next.
#[derive(Debug, Clone)]
pub(crate) struct EpochSearch {
    log: FollowerLog,
    stage: Stage,
    /// The epochs so far, newest first.
    found: Vec<EpochStart>,
}

#[derive(Debug, Clone, Copy)]
enum Stage {
    /// Every epoch below `low` has an answer, and none above `high`.
    Latest {
        low: i32,
        high: i32,
    },
    StartOf(i32),
    Done,
}

impl EpochSearch {
    /// `current` is the partition's leader epoch.
    pub(crate) fn new(log: FollowerLog, current: LeaderEpoch) -> Self {
        let stage = if log.log_start < log.log_end && current.0 >= 0 {
            let high = current.0.min(i32::MAX - 1);
            Stage::Latest { low: 0, high }
        } else {
            Stage::Done
        };
        let found = Vec::new();
        Self { log, stage, found }
    }

    /// Returns the epoch to ask about, or `None` when the search is done.
    pub(crate) fn question(&self) -> Option<LeaderEpoch> {
        match self.stage {
            Stage::Latest { low, high } => Some(LeaderEpoch(low.midpoint(high))),
            Stage::StartOf(epoch) => Some(LeaderEpoch(epoch - 1)),
            Stage::Done => None,
        }
    }

    /// Takes the replica's largest epoch at or below the question with its end, or `None` if it has no answer.
    pub(crate) fn answer(&mut self, answer: Option<(LeaderEpoch, Offset)>) {
        self.stage = match (self.stage, answer) {
            (Stage::Latest { low, high }, _) => {
                let asked = low.midpoint(high);
                let (low, high) = answer.map_or((low, asked - 1), |_| (asked + 1, high));
                if low <= high { Stage::Latest { low, high } } else { self.before(high) }
            }
            // Below its first epoch, a replica repeats the question and the start of that epoch.
            (Stage::StartOf(epoch), Some((earlier, start)))
                if earlier.0 < epoch && self.found.last().is_none_or(|entry| start < entry.start_offset) =>
            {
                self.note(epoch, start);
                if start > self.log.log_start { self.before(earlier.0) } else { Stage::Done }
            }
            _ => Stage::Done,
        };
    }

    fn before(&mut self, epoch: i32) -> Stage {
        match epoch {
            1.. => return Stage::StartOf(epoch),
            0 => self.note(0, self.log.log_start),
            _ => {}
        }
        Stage::Done
    }

    fn note(&mut self, epoch: i32, start_offset: Offset) {
        let epoch = LeaderEpoch(epoch);
        self.found.push(EpochStart { epoch, start_offset });
    }

    /// Returns the log with the epochs that have records.
    pub(crate) fn finish(mut self) -> FollowerLog {
        self.log.epochs = LeaderEpochs::new(self.found.into_iter().rev());
        self.log.epochs.truncate_from_end(self.log.log_end);
        self.log
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log(start: i64, end: i64, epochs: &[(i32, i64)]) -> FollowerLog {
        let epochs =
            epochs.iter().map(|(epoch, start)| EpochStart { epoch: LeaderEpoch(*epoch), start_offset: Offset(*start) });
        FollowerLog { epochs: LeaderEpochs::new(epochs), ..FollowerLog::between(Offset(start), Offset(end)) }
    }

    fn ranked(logs: [FollowerLog; 2]) -> Vec<(i32, Option<i64>)> {
        let ranking = rank(&(1..).zip(logs).collect::<Vec<_>>());
        let cut = |replica: &RankedReplica| (replica.broker, replica.truncates_to.map(|at| at.0));
        ranking.iter().map(cut).collect()
    }

    #[test]
    fn the_newest_epoch_beats_the_longest_log() {
        let logs = [log(0, 600, &[(0, 0)]), log(0, 300, &[(0, 0), (1, 100)])];
        assert_eq!(ranked(logs), [(2, None), (1, Some(100))]);
    }

    #[test]
    fn a_log_that_retention_has_emptied_beats_a_stale_one() {
        let logs = [log(0, 300, &[(3, 0)]), log(500, 500, &[])];
        assert_eq!(ranked(logs), [(2, None), (1, None)]);
    }

    #[test]
    fn a_new_replica_comes_last() {
        let logs = [log(0, 0, &[]), log(0, 1, &[(0, 0)])];
        assert_eq!(ranked(logs), [(2, None), (1, None)]);
    }

    proptest::proptest! {
        #[test]
        fn the_search_finds_every_epoch_with_records(
            steps in proptest::collection::vec((1..9_i32, 1..50_i64), 1..8),
            (first, start, is_last_empty) in (0..3_i32, 0..2_i64, proptest::bool::ANY),
        ) {
            let (mut entries, mut epoch, mut end) = (Vec::new(), first, start);
            for (epochs, records) in steps {
                entries.push((epoch, end));
                (epoch, end) = (epoch + epochs, end + records);
            }
            let written = log(start, end, &entries);
            entries.extend(is_last_empty.then_some((epoch, end)));
            let cache = log(start, end, &entries).epochs;
            let mut search = EpochSearch::new(log(start, end, &[]), LeaderEpoch(epoch + 2));
            while let Some(asked) = search.question() {
                let floor = cache.entries().iter().rfind(|entry| entry.epoch <= asked);
                let floor = floor.map_or(asked, |entry| entry.epoch);
                search.answer(cache.end_offset(asked, Offset(end)).map(|at| (floor, at)));
            }
            let found = search.finish();
            proptest::prop_assert_eq!(found.epochs.entries(), written.epochs.entries());
        }
    }
}
