//! Predicts how a follower truncates its log when it starts fetching (`ReplicaFetcherThread`, `AbstractFetcherThread`).
//!
//! Since Kafka 2.7 a follower fetches from its log end offset with its latest epoch. If the logs diverge, the leader
//! responds with the point of divergence. This can take several rounds: if the leader never saw the follower's latest
//! epoch, the follower steps back one epoch at a time.
//!
//! For an election, [`rank_replicas`] orders the replicas of a partition, and [`EpochSearch`] helps to find what each one
//! truncates if the best becomes leader. The best log is the one whose last record has the highest leader epoch, and
//! among those the longest. A longer log that ends in an older epoch holds records that were never committed.

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};

use crate::format::leader_epoch_checkpoint::EpochEntry;
use crate::log::LeaderEpochs;
use crate::terms::{LeaderEpoch, Offset, Order};

/// A follower's log as it is before it fetches.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FollowerLog {
    pub log_start: Offset,
    pub log_end: Offset,
    /// Its leader epochs, without those beyond either end.
    pub epochs: LeaderEpochs,
    /// Its checkpointed high watermark. Without one, Kafka uses the log start offset.
    pub high_watermark: Option<Offset>,
}

impl FollowerLog {
    pub(crate) fn between(log_start: Offset, log_end: Offset) -> Self {
        Self { log_start, log_end, epochs: LeaderEpochs::default(), high_watermark: None }
    }

    /// Returns the first offset that this log loses as a follower of `leader`, if it loses any.
    pub(crate) fn truncation_under(&self, leader: &Self) -> Option<Offset> {
        let end_in = |log: &Self, epoch| {
            log.epochs.entries().iter().find(|entry| entry.epoch == epoch)?;
            log.epochs.end_offset(epoch, log.log_end)
        };
        let mut newest_first = self.epochs.entries().iter().rev();
        let common_end =
            newest_first.find_map(|entry| Some(end_in(self, entry.epoch)?.min(end_in(leader, entry.epoch)?)));
        // Without a common epoch, the logs differ wherever they overlap. Without epochs, only the ends count.
        let both_have_epochs = self.epochs.latest().is_some() && leader.epochs.latest().is_some();
        let cut =
            common_end.unwrap_or(if both_have_epochs { leader.log_start } else { leader.log_end }).max(self.log_start);
        (cut < self.log_end).then_some(cut)
    }
}

/// The leader's current offsets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LeaderOffsets {
    pub log_start: Offset,
    pub log_end: Offset,
}

/// The leader's response for an epoch, as in `OffsetsForLeaderEpoch`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LeaderAnswer {
    /// The leader's largest epoch at or below the requested one, if it knows any.
    pub epoch: Option<LeaderEpoch>,
    /// The end offset of that epoch (exclusive), if known.
    pub end: Option<Offset>,
}

/// The reason why a follower truncates.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum TruncationCause {
    /// The logs diverge at the end of an epoch.
    Diverged,
    /// The leader's log ends before the follower's, and the leader no longer knows the follower's epochs.
    LeaderEndsBefore,
    /// The leader's log starts after the follower's ends. The follower deletes everything and restarts there.
    LeaderStartsBehind,
    /// The follower has no epochs, so it truncates to its own high watermark.
    HighWatermark,
}

/// The predicted truncation of a follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TruncationForecast {
    /// The current log end offset.
    pub log_end: Offset,
    /// The log end offset after the truncation.
    pub cut_to: Offset,
    /// The number of deleted offsets. A compacted log has fewer records.
    pub records: u64,
    /// How many of these offsets are below the checkpointed high watermark, and so were acknowledged. Offsets that
    /// have expired on the leader do not count.
    pub acknowledged: u64,
    /// The last common epoch. `None` if there is none or it was not needed.
    pub epoch: Option<LeaderEpoch>,
    /// The reason for the truncation, or `None` if nothing is truncated.
    pub cause: Option<TruncationCause>,
}

impl TruncationForecast {
    /// Checks whether the follower deletes only records that the leader's retention has deleted already.
    pub(crate) fn is_expired(&self) -> bool {
        self.records > 0 && self.unexpired_records() == 0
    }

    /// Returns the number of deleted offsets that have not expired. A follower that restarts at the leader's log start
    /// offset has such offsets only if its log has diverged.
    pub(crate) fn unexpired_records(&self) -> u64 {
        if self.cause != Some(TruncationCause::LeaderStartsBehind) {
            return self.records;
        }
        u64::try_from(self.log_end.0.saturating_sub(self.cut_to.0)).unwrap_or(0).min(self.records)
    }
}

/// Simulates the follower's search for the truncation point. The caller queries the leader for each epoch.
#[derive(Debug, Clone)]
pub(crate) struct TruncationSearch {
    /// The follower's log before any truncation.
    original: FollowerLog,
    leader: LeaderOffsets,
    /// The follower's log end offset after the truncations so far. `epochs` is truncated to it too.
    end: Offset,
    epochs: LeaderEpochs,
    cause: Option<TruncationCause>,
    last_common_epoch: Option<LeaderEpoch>,
    done: bool,
}

impl TruncationSearch {
    pub(crate) fn new(follower: FollowerLog, leader: LeaderOffsets) -> Self {
        let mut search = Self {
            end: follower.log_end,
            epochs: follower.epochs.clone(),
            original: follower,
            leader,
            cause: None,
            last_common_epoch: None,
            done: false,
        };
        if search.epochs.latest().is_none() {
            let start = search.original.log_start;
            let high_watermark = search.original.high_watermark.unwrap_or(start);
            search.truncate(high_watermark.max(start), TruncationCause::HighWatermark);
            search.done = true;
        }
        search
    }

    /// Returns the next epoch to ask the leader about, or `None` when the search is done.
    pub(crate) fn next_epoch_to_ask(&self) -> Option<LeaderEpoch> {
        (!self.done).then(|| self.epochs.latest()).flatten()
    }

    /// Takes the leader's answer for `next_epoch_to_ask`, and truncates the simulated log as the follower would.
    /// Without a usable answer, or if the follower ends before the leader starts, only the offsets are compared, as
    /// after `OFFSET_OUT_OF_RANGE`.
    pub(crate) fn answer(&mut self, answer: LeaderAnswer) {
        let Some(asked) = self.next_epoch_to_ask() else { return };
        let end_before = self.end;
        match (answer.epoch, answer.end) {
            (Some(epoch), Some(end)) if self.end >= self.leader.log_start => {
                if epoch >= asked && end >= self.end {
                    self.done = true;
                    return;
                }
                self.truncate(self.divergence_offset(epoch, end), TruncationCause::Diverged);
                self.last_common_epoch = Some(epoch);
            }
            _ if self.leader.log_end < self.end => {
                self.truncate(self.leader.log_end, TruncationCause::LeaderEndsBefore);
            }
            _ if self.leader.log_start > self.end => {
                self.end = self.original.log_start;
                self.cause = Some(TruncationCause::LeaderStartsBehind);
                self.done = true;
            }
            _ => self.done = true,
        }
        // Kafka does not check a fetch without an epoch. A round that truncates nothing would repeat forever.
        self.done |= self.end == end_before || self.epochs.latest().is_none();
    }

    /// Returns the truncation that follows from the answers so far.
    pub(crate) fn forecast(&self) -> TruncationForecast {
        let span = |from: Offset, to: Offset| u64::try_from(to.0.saturating_sub(from.0)).unwrap_or(0);
        let high_watermark = self.original.high_watermark.unwrap_or(Offset::ZERO);
        let records = span(self.end, self.original.log_end);
        TruncationForecast {
            log_end: self.original.log_end,
            cut_to: match self.cause {
                Some(TruncationCause::LeaderStartsBehind) => self.leader.log_start,
                _ => self.end,
            },
            records,
            acknowledged: span(self.end.max(self.leader.log_start), high_watermark.min(self.original.log_end)),
            epoch: if records > 0 { self.last_common_epoch } else { None },
            cause: if records > 0 { self.cause } else { None },
        }
    }

    /// Returns the offset at which the log diverges from a leader whose epoch `epoch` ends at `end`.
    fn divergence_offset(&self, epoch: LeaderEpoch, end: Offset) -> Offset {
        let entries = self.epochs.entries();
        let own = entries.iter().rfind(|entry| entry.epoch <= epoch);
        // An epoch below all known ones ends where the first known one starts, and counts as a match.
        let own_epoch = own.map_or(epoch, |entry| entry.epoch);
        let own_end = self.epochs.end_offset(own_epoch, self.end);
        match own_end {
            Some(own_end) if own_epoch == epoch => own_end.min(end).min(self.end),
            Some(own_end) => own_end.min(self.end),
            None => end.min(self.end),
        }
    }

    fn truncate(&mut self, to: Offset, cause: TruncationCause) {
        let to = to.min(self.end).max(self.original.log_start);
        if to < self.end {
            self.end = to;
            self.epochs.truncate_from_end(to);
            self.cause = Some(cause);
        }
    }
}

/// A replica in a ranking.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct RankedReplica {
    pub(crate) broker: i32,
    /// The epoch of its last record; `None` if it has no record, or if the epoch is unknown.
    pub(crate) leader_epoch: Option<LeaderEpoch>,
    pub(crate) log_end_offset: Offset,
    /// The offset to which it truncates under the best replica; `None` if it keeps all records.
    pub(crate) truncates_to: Option<Offset>,
}

/// Returns the replicas, best first. Equal ones keep their order.
pub(crate) fn rank_replicas(logs: &[(i32, FollowerLog)]) -> Vec<RankedReplica> {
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
    stage: SearchStage,
    /// The epochs so far, newest first.
    found: Vec<EpochEntry>,
}

/// The search bisects for the replica's `Latest` epoch. It then finds the `StartOf` each epoch, newest first, by asking
/// where the epoch before it ends.
#[derive(Debug, Clone, Copy)]
enum SearchStage {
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
            SearchStage::Latest { low: 0, high: current.0.min(i32::MAX - 1) }
        } else {
            SearchStage::Done
        };
        Self { log, stage, found: Vec::new() }
    }

    /// Returns the epoch to ask about, or `None` when the search is done.
    pub(crate) fn next_epoch_to_ask(&self) -> Option<LeaderEpoch> {
        match self.stage {
            SearchStage::Latest { low, high } => Some(LeaderEpoch(low.midpoint(high))),
            SearchStage::StartOf(epoch) => Some(LeaderEpoch(epoch - 1)),
            SearchStage::Done => None,
        }
    }

    /// Takes the replica's largest epoch at or below the question with its end, or `None` if it has no answer.
    pub(crate) fn answer(&mut self, answer: Option<(LeaderEpoch, Offset)>) {
        self.stage = match (self.stage, answer) {
            (SearchStage::Latest { low, high }, _) => {
                let asked = low.midpoint(high);
                let (low, high) = answer.map_or((low, asked - 1), |_| (asked + 1, high));
                if low <= high { SearchStage::Latest { low, high } } else { self.seek_start_of(high) }
            }
            // Below its first epoch, a replica repeats the question and the start of that epoch.
            (SearchStage::StartOf(epoch), Some((earlier, start)))
                if earlier.0 < epoch && self.found.last().is_none_or(|entry| start < entry.start_offset) =>
            {
                self.add_found(epoch, start);
                if start > self.log.log_start { self.seek_start_of(earlier.0) } else { SearchStage::Done }
            }
            _ => SearchStage::Done,
        };
    }

    /// Returns the stage that finds the start of `epoch`. Epoch 0 needs no question: it starts where the log does.
    fn seek_start_of(&mut self, epoch: i32) -> SearchStage {
        match epoch {
            1.. => return SearchStage::StartOf(epoch),
            0 => self.add_found(0, self.log.log_start),
            _ => {}
        }
        SearchStage::Done
    }

    fn add_found(&mut self, epoch: i32, start_offset: Offset) {
        let epoch = LeaderEpoch(epoch);
        self.found.push(EpochEntry { epoch, start_offset });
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

    fn epochs(list: &[(i32, i64)]) -> LeaderEpochs {
        LeaderEpochs::new(
            list.iter().map(|(epoch, start)| EpochEntry { epoch: LeaderEpoch(*epoch), start_offset: Offset(*start) }),
        )
    }

    fn follower(end: i64, list: &[(i32, i64)]) -> FollowerLog {
        FollowerLog {
            log_start: Offset(0),
            log_end: Offset(end),
            epochs: epochs(list),
            high_watermark: Some(Offset(70)),
        }
    }

    /// Simulates a leader whose log ends at `end`. Returns the forecast and the requested epochs.
    fn meet(follower: FollowerLog, end: i64, start: i64, list: &[(i32, i64)]) -> (TruncationForecast, Vec<i32>) {
        let leader = epochs(list);
        let log = LeaderOffsets { log_start: Offset(start), log_end: Offset(end) };
        let mut search = TruncationSearch::new(follower, log);
        let mut asked = Vec::new();
        while let Some(epoch) = search.next_epoch_to_ask() {
            asked.push(epoch.0);
            assert!(asked.len() < 100, "{asked:?}");
            let known = leader.entries().iter().rfind(|entry| entry.epoch <= epoch);
            let end = leader.end_offset(epoch, Offset(end));
            search.answer(LeaderAnswer { epoch: end.map(|_| known.map_or(epoch, |entry| entry.epoch)), end });
        }
        (search.forecast(), asked)
    }

    #[test]
    fn a_lagging_follower_does_not_truncate() {
        let (forecast, asked) = meet(follower(80, &[(0, 0), (3, 50)]), 200, 0, &[(0, 0), (3, 50), (4, 90)]);
        assert_eq!((forecast.records, forecast.cause), (0, None));
        assert_eq!(forecast.cut_to, Offset(80));
        assert_eq!(asked, [3]);
    }

    #[test]
    fn unreplicated_records_are_truncated_at_the_epoch_end() {
        let (forecast, _) = meet(follower(100, &[(0, 0), (3, 50)]), 200, 0, &[(0, 0), (3, 50), (4, 90)]);
        assert_eq!((forecast.records, forecast.cut_to), (10, Offset(90)));
        assert_eq!(forecast.cause, Some(TruncationCause::Diverged));
        assert_eq!(forecast.epoch, Some(LeaderEpoch(3)));
        assert_eq!(forecast.acknowledged, 0);
    }

    #[test]
    fn an_epoch_that_the_leader_never_saw_is_searched_back() {
        // Each had led alone in turn: the follower in 5 and 3, the leader in 4 and 6.
        let own = [(0, 0), (3, 40), (5, 60)];
        let (forecast, asked) = meet(follower(100, &own), 90, 0, &[(0, 0), (4, 45), (6, 80)]);
        assert_eq!(asked, [5, 3, 0]);
        assert_eq!((forecast.records, forecast.cut_to), (60, Offset(40)));
        assert_eq!(forecast.acknowledged, 30);
        assert_eq!(forecast.epoch, Some(LeaderEpoch(0)));
    }

    #[test]
    fn an_emptied_leader_truncates_the_follower() {
        let (forecast, _) = meet(follower(100, &[(2, 0)]), 0, 0, &[]);
        assert_eq!((forecast.records, forecast.cut_to), (100, Offset(0)));
        assert_eq!(forecast.cause, Some(TruncationCause::LeaderEndsBefore));
        assert_eq!(forecast.acknowledged, 70);
    }

    #[test]
    fn a_later_leader_log_start_resets_the_follower() {
        let (forecast, _) = meet(follower(100, &[(2, 0)]), 900, 500, &[(2, 500), (3, 600)]);
        assert_eq!((forecast.records, forecast.cut_to), (100, Offset(500)));
        assert_eq!(forecast.cause, Some(TruncationCause::LeaderStartsBehind));
        assert_eq!((forecast.acknowledged, forecast.unexpired_records()), (0, 0));
    }

    #[test]
    fn a_diverged_follower_loses_only_what_follows_the_start_of_the_leader() {
        // The logs diverge at 40, the leader starts at 60, and the follower's high watermark is 70.
        let (forecast, _) = meet(follower(100, &[(0, 0)]), 200, 60, &[(0, 0), (1, 40)]);
        assert_eq!((forecast.records, forecast.unexpired_records(), forecast.acknowledged), (100, 40, 10));
        assert!(!forecast.is_expired());
    }

    #[test]
    fn without_epochs_the_high_watermark_counts() {
        let (forecast, asked) = meet(follower(100, &[]), 900, 0, &[(2, 0)]);
        assert_eq!((forecast.records, forecast.cut_to), (30, Offset(70)));
        assert_eq!(forecast.cause, Some(TruncationCause::HighWatermark));
        assert!(asked.is_empty());
        let (forecast, _) = meet(follower(0, &[]), 900, 0, &[(2, 0)]);
        assert_eq!((forecast.records, forecast.cause), (0, None));
    }

    proptest::proptest! {
        #[test]
        fn it_ends_and_cuts_within_the_log(
            own in proptest::collection::vec((0..30_i32, 0..100_i64), 0..8),
            its in proptest::collection::vec((0..30_i32, 0..100_i64), 0..8),
            (end, leader_end) in (0..100_i64, 0..100_i64),
        ) {
            let mut log = follower(end, &own);
            log.epochs.truncate_from_end(Offset(end));
            let (forecast, _) = meet(log, leader_end, 0, &its);
            proptest::prop_assert!(forecast.cut_to >= Offset(0) && forecast.cut_to <= Offset(end));
            proptest::prop_assert_eq!(forecast.records, u64::try_from(end - forecast.cut_to.0).unwrap());
        }
    }

    fn log(start: i64, end: i64, epochs: &[(i32, i64)]) -> FollowerLog {
        let epochs =
            epochs.iter().map(|(epoch, start)| EpochEntry { epoch: LeaderEpoch(*epoch), start_offset: Offset(*start) });
        FollowerLog { epochs: LeaderEpochs::new(epochs), ..FollowerLog::between(Offset(start), Offset(end)) }
    }

    fn ranked(logs: [FollowerLog; 2]) -> Vec<(i32, Option<i64>)> {
        let ranking = rank_replicas(&(1..).zip(logs).collect::<Vec<_>>());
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
            while let Some(asked) = search.next_epoch_to_ask() {
                let floor = cache.entries().iter().rfind(|entry| entry.epoch <= asked);
                let floor = floor.map_or(asked, |entry| entry.epoch);
                search.answer(cache.end_offset(asked, Offset(end)).map(|at| (floor, at)));
            }
            let found = search.finish();
            proptest::prop_assert_eq!(found.epochs.entries(), written.epochs.entries());
        }
    }
}
