//! Turns successive samples of the cluster into one row for each replica, with its lag, its rates, the time until it is
//! in sync, and the causes of its lag. A *sample* is one poll of all brokers, and a *track* is one replica's history.
//!
//! A replica's lag in time comes from the history of the leader's log end offset.

use std::collections::{BTreeMap, VecDeque};

use super::changes::ClusterChanges;
use super::estimator::{BacklogMeter, BurstEstimator};
use super::row::{InSyncEstimate, LagCause, ReplicaRow};
use super::sample::{ClusterSample, ReplicaSample, throttle_list_has_replica};
use crate::log::catch_up::{FollowerEnd, FollowerPart, LeaderOnDisk, bytes_to_fetch};
use crate::terms::{Offset, Timestamp, TopicPartition};

const RATE_WINDOW_MS: i64 = 15_000;
/// How long something must last before it is called a cause, in ms: longer than `replica.lag.time.max.ms / 2`, after
/// which a leader checks its ISR again.
const MIN_CAUSE_DURATION_MS: i64 = 20_000;

/// The number of points kept for one log. Beyond it, every second point is dropped, so old history is coarse.
const MAX_HISTORY_POINTS: usize = 96;

/// Keeps the samples of each replica for the window of the rates.
#[derive(Debug, Default)]
pub struct ReplicaMeter {
    tracks: BTreeMap<(TopicPartition, i32), Track>,
    // Estimates from the summed lag of a broker's replicas, because they share its fetchers and its throttle.
    backlogs: BacklogMeter,
    changes: ClusterChanges,
}

/// The recent samples of one replica.
#[derive(Debug, Default)]
struct Track {
    log_ends: VecDeque<(Timestamp, Offset)>,
    sizes: VecDeque<(Timestamp, u64)>,
    /// Its log end offsets beyond the window of the rates.
    history: EndHistory,
    /// A throttled follower fetches in *bursts* with pauses between them. These measure them in records and in bytes.
    record_bursts: BurstEstimator,
    byte_bursts: BurstEstimator,
    dir_move: DirMoveMeter,
    /// The time since which its log end offset has not moved.
    stalled_since: Option<Timestamp>,
    no_lag_since: Option<Timestamp>,
}

impl ReplicaMeter {
    /// Creates a meter that watches `broker`. Its samples may leave out the partitions that do not concern that broker.
    pub(crate) fn focused_on(broker: Option<i32>) -> Self {
        let mut meter = Self::default();
        meter.changes.focused_broker = broker;
        meter
    }

    /// Takes a sample and returns a row for each replica, in the order of partitions and then of replicas.
    pub fn add_sample(&mut self, sample: &ClusterSample) -> Vec<ReplicaRow> {
        self.changes.log_changes(sample);
        let partitions = sample.metadata.partitions.iter();
        let keys: Vec<_> = partitions
            .flat_map(|(partition, state)| state.replicas.iter().map(move |broker| (partition.clone(), *broker)))
            .collect();
        // The tracks of replicas that are no longer assigned are dropped.
        let mut tracks = BTreeMap::new();
        for key in &keys {
            let mut track = self.tracks.remove(key).unwrap_or_default();
            track.note(sample.replicas.get(key).unwrap_or(&ReplicaSample::default()), sample.at);
            tracks.insert(key.clone(), track);
        }
        self.tracks = tracks;
        let mut rows: Vec<_> = keys.iter().filter_map(|key| self.build_row(sample, key)).collect();
        let leader_rates: Vec<_> = rows.iter().map(|row| self.leader_bytes_per_s(row)).collect();
        for (row, leader_rate) in rows.iter_mut().zip(leader_rates) {
            let key = (row.partition.clone(), row.broker);
            if let Some(track) = self.tracks.get_mut(&key) {
                track.no_lag_since = (row.lag_records == Some(0)).then(|| track.no_lag_since.unwrap_or(sample.at));
                row.causes = lag_causes(row, track, sample);
                row.in_sync_in = in_sync_in(row, track, leader_rate);
            }
        }
        self.backlogs.update_estimates(sample.at, &mut rows, self.changes.focused_broker);
        rows
    }

    fn leader_bytes_per_s(&self, row: &ReplicaRow) -> Option<f64> {
        let key = (row.partition.clone(), row.leader?);
        rate_per_s(&self.tracks.get(&key)?.sizes, saturating_i64)
    }

    /// Builds the row of a replica, still without its causes and its estimate.
    fn build_row(&self, sample: &ClusterSample, key: &(TopicPartition, i32)) -> Option<ReplicaRow> {
        let (partition, broker) = key;
        let state = sample.metadata.partitions.get(partition)?;
        let no_answer = ReplicaSample::default();
        let replica = sample.replicas.get(key).unwrap_or(&no_answer);
        let leader_key = state.leader.map(|leader| (partition.clone(), leader));
        let leader = leader_key.as_ref().and_then(|key| sample.replicas.get(key));
        let track = self.tracks.get(key);
        let leader_track = leader_key.as_ref().and_then(|key| self.tracks.get(key));
        let is_leader = state.leader == Some(*broker);
        let lag_to = |leader_end: Option<(Offset, Timestamp)>| {
            let ((leader_end, _), (own_end, _)) = leader_end.zip(replica.log_end)?;
            Some(u64::try_from(leader_end.0.saturating_sub(own_end.0)).unwrap_or(0))
        };
        // The leader is asked before and after its followers. Its two answers give the least and the most lag.
        let (lag_records, lag_records_most) = if is_leader {
            let zero = replica.log_end.map(|_| 0);
            (zero, zero)
        } else {
            let later_end = leader.and_then(|leader| leader.log_end_after_followers.or(leader.log_end));
            (lag_to(leader.and_then(|leader| leader.log_end)), lag_to(later_end))
        };
        let (lag_bytes, lag_bytes_exact) = lag_bytes(replica, leader, lag_records);
        let leader_records_per_s = leader_track.and_then(|track| rate_per_s(&track.log_ends, |end| end.0));
        let (lag_ms, lag_ms_exact) =
            lag_ms(leader_track.map(|track| &track.history), replica.log_end, lag_records, leader_records_per_s);
        let min_isr = sample.configs.min_isr.get(&partition.topic);
        let min_isr = min_isr.and_then(|minimum| usize::try_from(*minimum).ok());
        Some(ReplicaRow {
            partition: partition.clone(),
            broker: *broker,
            leader: state.leader,
            leader_epoch: state.leader_epoch,
            replicas: state.replicas.clone(),
            isr: state.isr.clone(),
            eligible: state.elr.clone(),
            min_isr: min_isr.map(|minimum| minimum.min(state.replicas.len())),
            offline: state.offline_replicas.contains(broker),
            log_end: replica.log_end.map(|(end, _)| end),
            log_end_at: replica.log_end.map(|(_, at)| at),
            log_start: replica.log_start,
            bytes: replica.bytes,
            dir: replica.dir.clone(),
            moving: replica.dir_move.clone(),
            moved_in_s: track.and_then(|track| track.dir_move.seconds_left()),
            lag_records,
            lag_records_most,
            lag_bytes,
            lag_bytes_exact,
            lag_ms,
            lag_ms_exact,
            records_per_s: track.and_then(|track| rate_per_s(&track.log_ends, |end| end.0)),
            bytes_per_s: track.and_then(|track| rate_per_s(&track.sizes, saturating_i64)),
            leader_records_per_s,
            in_sync_in: InSyncEstimate::Unknown,
            causes: Vec::new(),
        })
    }
}

impl Track {
    fn note(&mut self, replica: &ReplicaSample, at: Timestamp) {
        if let Some((end, at)) = replica.log_end {
            let last = self.log_ends.back().copied();
            // A rate across a truncation has no meaning.
            if last.is_some_and(|(_, last)| last > end) {
                self.log_ends.clear();
                self.sizes.clear();
            }
            if self.stalled_since.is_none() || last.is_none_or(|(_, last)| last != end) {
                self.stalled_since = Some(at);
            }
            self.record_bursts.add_sample(at, u64::try_from(end.0).unwrap_or(0));
            push_to_window(&mut self.log_ends, at, end);
            self.history.note(at, end);
        } else {
            // The time that a broker was down is no stall of its fetcher.
            self.stalled_since = None;
        }
        if let Some(bytes) = replica.bytes {
            // Retention has deleted segments in between.
            if self.sizes.back().is_some_and(|(_, last)| *last > bytes) {
                self.sizes.clear();
            }
            self.byte_bursts.add_sample(at, bytes);
            push_to_window(&mut self.sizes, at, bytes);
        }
        match &replica.dir_move {
            Some((_, left)) => self.dir_move.add_sample(at, *left),
            None => self.dir_move = DirMoveMeter::default(),
        }
    }
}

/// Keeps the offsets that a move to another log dir has left, for each sample.
#[derive(Debug, Default)]
pub(crate) struct DirMoveMeter {
    left: VecDeque<(Timestamp, i64)>,
}

impl DirMoveMeter {
    pub(crate) fn add_sample(&mut self, at: Timestamp, left: i64) {
        push_to_window(&mut self.left, at, left);
    }

    /// Returns the seconds until nothing is left; `None` before the second sample, or while the move makes no progress.
    pub(crate) fn seconds_left(&self) -> Option<u64> {
        let (_, left) = self.left.back()?;
        seconds_at_rate(u64::try_from(*left).ok()?, -rate_per_s(&self.left, |left| left)?)
    }
}

fn saturating_i64(bytes: u64) -> i64 {
    i64::try_from(bytes).unwrap_or(i64::MAX)
}

fn push_to_window<T>(values: &mut VecDeque<(Timestamp, T)>, at: Timestamp, value: T) {
    values.push_back((at, value));
    while values.len() > 2 && values.front().is_some_and(|(first, _)| at.0 - first.0 > RATE_WINDOW_MS) {
        values.pop_front();
    }
}

/// Returns the change a second over the window; `None` before the second sample.
#[expect(clippy::cast_precision_loss, reason = "a rate is shown with two digits")]
fn rate_per_s<T: Copy>(values: &VecDeque<(Timestamp, T)>, number: impl Fn(T) -> i64) -> Option<f64> {
    let (begin, first) = values.front()?;
    let (end, last) = values.back()?;
    let ms = end.0.saturating_sub(begin.0);
    let change = number(*last).saturating_sub(number(*first));
    (ms > 0).then(|| change as f64 * 1000.0 / ms as f64)
}

/// Returns the bytes that a replica has to fetch, and whether that figure is exact.
fn lag_bytes(replica: &ReplicaSample, leader: Option<&ReplicaSample>, lag_records: Option<u64>) -> (Option<u64>, bool) {
    if leader.is_some() && lag_records == Some(0) {
        return (Some(0), true);
    }
    let leader =
        leader.and_then(|log| Some(LeaderOnDisk { start: log.log_start?, end: log.log_end?.0, bytes: log.bytes? }));
    let (Some(leader), Some((end, _))) = (leader, replica.log_end) else {
        return (None, false);
    };
    let log = replica.log_start.zip(replica.bytes).map(|(start, bytes)| FollowerPart { start, bytes });
    let lag = bytes_to_fetch(log.as_slice(), FollowerEnd::Exact(end), leader);
    (Some(lag.bytes), lag.is_exact)
}

/// Estimates when a replica joins the ISR: from its fetch bursts if it has any, else from its fetch rate minus the
/// leader's append rate. `row.causes` must be set already.
fn in_sync_in(row: &ReplicaRow, track: &Track, leader_bytes_per_s: Option<f64>) -> InSyncEstimate {
    if row.is_in_sync() {
        return InSyncEstimate::Now;
    }
    if row.offline || row.leader.is_none() {
        return InSyncEstimate::Unknown;
    }
    let (Some(lag), Some(fetch_rate), Some(append_rate)) =
        (row.lag_records, row.records_per_s, row.leader_records_per_s)
    else {
        return InSyncEstimate::Unknown;
    };
    if lag == 0 {
        // `NotTakenIn`: it has had no lag for a while, but the leader does not add it to the ISR.
        let is_kept_out = row.causes.iter().any(|cause| matches!(cause, LagCause::NotTakenIn { .. }));
        return if is_kept_out { InSyncEstimate::Never } else { InSyncEstimate::Seconds(0) };
    }
    // A throttle counts bytes, but only records are exact if the two logs start at different offsets.
    let exact_lag_bytes = if row.lag_bytes_exact { row.lag_bytes } else { None };
    if let Some(at) = row.log_end_at {
        let by_bursts = match exact_lag_bytes.zip(leader_bytes_per_s) {
            Some((bytes, bytes_per_s)) => track.byte_bursts.estimate_catch_up(bytes, bytes_per_s, at),
            None => track.record_bursts.estimate_catch_up(lag, append_rate, at),
        };
        if let Some(estimate) = by_bursts {
            return estimate;
        }
    }
    // After a pause, the rate counts from the end of the pause.
    let since = track.record_bursts.continuous_since();
    let fetch_rate = since.and_then(|since| rate_since(&track.log_ends, since)).unwrap_or(fetch_rate);
    seconds_at_rate(lag, fetch_rate - append_rate).map_or(InSyncEstimate::Never, InSyncEstimate::Seconds)
}

/// Returns the change a second over the part of the window after `since`.
fn rate_since(values: &VecDeque<(Timestamp, Offset)>, since: Timestamp) -> Option<f64> {
    let newer = values.iter().filter(|(at, _)| *at >= since);
    rate_per_s(&newer.copied().collect(), |end: Offset| end.0)
}

/// Returns how long `left` takes at `per_second`; `None` if it never ends.
#[expect(
    clippy::cast_precision_loss,
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "saturates; it is an estimate"
)]
pub(super) fn seconds_at_rate(left: u64, per_second: f64) -> Option<u64> {
    (per_second > 0.0).then(|| (left as f64 / per_second).ceil() as u64)
}

/// Returns why a replica lags or is out of sync, the most important cause first. A stall, and a replica that has no lag
/// but stays outside the ISR, count only after `MIN_CAUSE_DURATION_MS`.
fn lag_causes(row: &ReplicaRow, track: &Track, sample: &ClusterSample) -> Vec<LagCause> {
    let mut causes = Vec::new();
    if row.leader.is_none() {
        causes.push(LagCause::NoLeader);
    }
    causes.extend(unavailability_cause(row, sample));
    let is_leader_silent = row.leader.is_some_and(|leader| {
        leader != row.broker && sample.brokers.get(&leader).is_some_and(|broker| broker.failure.is_some())
    });
    if is_leader_silent {
        causes.push(LagCause::LeaderSilent);
    }
    if row.is_leader() || (row.is_in_sync() && row.lag_records == Some(0)) {
        return causes;
    }
    // An unclean election could choose this replica if the only in-sync one fails.
    let may_be_elected = !row.is_in_sync() && row.isr.len() <= 1;
    if may_be_elected && sample.configs.unclean_election_topics.contains(&row.partition.topic) {
        causes.push(LagCause::UncleanElection);
    }
    if let Some(records) = records_past_leader(row, sample) {
        causes.push(LagCause::AheadOfLeader { records });
    }
    if !row.is_in_sync()
        && let Some(rate) = throttle_rate(row, sample)
    {
        causes.push(LagCause::Throttled { rate });
    }
    let seconds_if_lasting = |since: Option<Timestamp>| {
        let ms = sample.at.0.saturating_sub(since?.0);
        (ms >= MIN_CAUSE_DURATION_MS).then(|| u64::try_from(ms / 1000).unwrap_or(0))
    };
    let has_answered_with_lag = row.lag_records > Some(0) && row.log_end_at >= Some(sample.at);
    if has_answered_with_lag && let Some(seconds) = seconds_if_lasting(track.stalled_since) {
        causes.push(LagCause::StandsStill { seconds });
    } else if row.is_catching_up()
        && let (Some(takes), Some(appends)) = (row.records_per_s, row.leader_records_per_s)
        && takes > 0.0
        && takes <= appends
    {
        causes.push(LagCause::SlowerThanLeader { takes, appends });
    }
    let is_ready_for_isr = !row.is_in_sync() && !row.offline && row.lag_records == Some(0);
    if is_ready_for_isr && let Some(seconds) = seconds_if_lasting(track.no_lag_since) {
        causes.push(LagCause::NotTakenIn { seconds });
    }
    causes
}

/// Returns why the replica's own broker does not serve it, if that is so.
fn unavailability_cause(row: &ReplicaRow, sample: &ClusterSample) -> Option<LagCause> {
    if !sample.metadata.is_online(row.broker) {
        return Some(LagCause::BrokerGone);
    }
    let broker = sample.brokers.get(&row.broker);
    if let Some(failure) = broker.and_then(|broker| broker.failure.clone()) {
        return Some(LagCause::NoAnswer { failure });
    }
    if row.offline {
        let dirs = broker.and_then(|broker| broker.log_dirs.as_ref());
        let mut offline_dirs = dirs.into_iter().flatten().filter(|dir| dir.error.is_some());
        let dir = match (offline_dirs.next(), offline_dirs.next()) {
            (Some(only), None) => Some(only.path.clone()),
            _ => None,
        };
        return Some(LagCause::DirOffline { dir });
    }
    if row.log_end.is_some() {
        return None;
    }
    let error = sample.replicas.get(&(row.partition.clone(), row.broker))?.error?;
    Some(LagCause::Refused { error })
}

/// Returns how many records of a follower are past its leader's log end, by the leader's later answer.
fn records_past_leader(row: &ReplicaRow, sample: &ClusterSample) -> Option<u64> {
    let leader = sample.replicas.get(&(row.partition.clone(), row.leader?))?;
    let (end, _) = leader.log_end_after_followers.or(leader.log_end)?;
    let more = row.log_end?.0.checked_sub(end.0)?;
    u64::try_from(more).ok().filter(|more| *more > 0)
}

/// Returns the lower of the throttles on the follower and on its leader, in bytes per second.
fn throttle_rate(row: &ReplicaRow, sample: &ClusterSample) -> Option<u64> {
    let (leaders, followers) = sample.configs.throttled_replica_lists.get(&row.partition.topic)?;
    let is_listed = |list: &str, broker| throttle_list_has_replica(list, row.partition.partition, broker);
    let rates_of = |broker: i32| sample.configs.broker_throttles.get(&broker).copied().unwrap_or_default();
    let follower = is_listed(followers, row.broker).then(|| rates_of(row.broker).follower);
    let leader = row.leader.filter(|leader| is_listed(leaders, *leader)).map(|leader| rates_of(leader).leader);
    // A list without a rate throttles nothing.
    follower.into_iter().chain(leader).flatten().min()
}

/// The log end offsets of one log since the first sample.
#[derive(Debug, Clone, Default)]
struct EndHistory {
    points: VecDeque<(Timestamp, Offset)>,
}

impl EndHistory {
    /// Adds a log end offset. A truncation restarts the history.
    fn note(&mut self, at: Timestamp, end: Offset) {
        if self.points.back().is_some_and(|(_, last)| *last > end) {
            self.points.clear();
        }
        // While nothing is appended, only the first and the last point matter.
        if self.points.iter().nth_back(1).is_some_and(|(_, second_last)| *second_last == end) {
            self.points.pop_back();
        }
        self.points.push_back((at, end));
        if self.points.len() > MAX_HISTORY_POINTS {
            // Keep every second point, and the newest.
            let mut number = 0;
            let count = self.points.len();
            self.points.retain(|_| {
                number += 1;
                number % 2 == 1 || number == count
            });
        }
    }

    /// Returns when the log ended at `end`, interpolated between two samples. It is `None` if the log was already
    /// longer at the first sample, or has never been that long.
    fn ended_at(&self, end: Offset) -> Option<Timestamp> {
        let next_index = self.points.partition_point(|(_, offset)| *offset <= end);
        let (earlier_at, earlier_end) = self.points.get(next_index.checked_sub(1)?)?;
        let (later_at, later_end) = self.points.get(next_index)?;
        let appended = i128::from(later_end.0 - earlier_end.0).max(1);
        let elapsed_ms = i128::from(later_at.0 - earlier_at.0) * i128::from(end.0 - earlier_end.0) / appended;
        Some(Timestamp(earlier_at.0 + i64::try_from(elapsed_ms).unwrap_or(0)))
    }
}

/// Returns the lag in ms, and whether it was observed rather than estimated from the current rate.
fn lag_ms(
    leader_history: Option<&EndHistory>,
    log_end: Option<(Offset, Timestamp)>,
    lag_records: Option<u64>,
    leader_records_per_s: Option<f64>,
) -> (Option<u64>, bool) {
    let (Some((end, at)), Some(lag_records)) = (log_end, lag_records) else {
        return (None, false);
    };
    if lag_records == 0 {
        return (Some(0), true);
    }
    if let Some(ended) = leader_history.and_then(|history| history.ended_at(end)) {
        let ms = at.0.saturating_sub(ended.0);
        return (Some(u64::try_from(ms).unwrap_or(0)), true);
    }
    #[expect(
        clippy::cast_precision_loss,
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "saturates; it is an estimate"
    )]
    let at_rate = |rate: f64| (lag_records as f64 * 1000.0 / rate) as u64;
    (leader_records_per_s.filter(|rate| *rate > 0.0).map(at_rate), false)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::cluster::BrokerNode;
    use crate::client::{Address, ClusterMetadata, KafkaError, PartitionMetadata};
    use crate::observe::cluster::ReplicationConfigs;
    use crate::observe::cluster::sample::{BrokerSample, Throttle};
    use crate::terms::LeaderEpoch;

    /// A sample at second `s`: broker 1 leads with log end offset `leader`, and broker 2 follows with `follower`.
    fn sample_at(s: i64, leader: i64, follower: i64, isr: &[i32]) -> ClusterSample {
        let at = Timestamp(s * 1000);
        let partition = TopicPartition::new("orders", 7);
        let node = |id| BrokerNode { id, address: Address::parse("h:1").unwrap(), rack: None };
        let replica = |end: i64| ReplicaSample {
            log_end: Some((Offset(end), at)),
            log_end_after_followers: Some((Offset(end), at)),
            log_start: Some(Offset(0)),
            bytes: Some(u64::try_from(end).unwrap() * 100),
            ..ReplicaSample::default()
        };
        let known = PartitionMetadata {
            leader: Some(1),
            leader_epoch: Some(LeaderEpoch(3)),
            replicas: vec![1, 2],
            isr: isr.to_vec(),
            ..PartitionMetadata::default()
        };
        ClusterSample {
            metadata: ClusterMetadata {
                brokers: vec![node(1), node(2)],
                partitions: BTreeMap::from([(partition.clone(), known)]),
                ..ClusterMetadata::default()
            },
            brokers: BTreeMap::from([(1, BrokerSample::default()), (2, BrokerSample::default())]),
            replicas: BTreeMap::from([((partition.clone(), 1), replica(leader)), ((partition, 2), replica(follower))]),
            configs: ReplicationConfigs {
                min_isr: BTreeMap::from([("orders".to_owned(), 2)]),
                ..ReplicationConfigs::default()
            },
            ..ClusterSample::new(at)
        }
    }

    fn follower(meter: &mut ReplicaMeter, sample: &ClusterSample) -> ReplicaRow {
        meter.add_sample(sample).into_iter().find(|row| row.broker == 2).unwrap()
    }

    #[test]
    fn a_follower_that_catches_up_has_an_estimate() {
        let mut meter = ReplicaMeter::default();
        let first = follower(&mut meter, &sample_at(0, 1000, 100, &[1]));
        assert_eq!((first.lag_records, first.lag_bytes), (Some(900), Some(90_000)));
        assert!(first.lag_bytes_exact && first.is_catching_up());
        assert_eq!(first.in_sync_in, InSyncEstimate::Unknown, "one sample_at has no rate");
        let second = follower(&mut meter, &sample_at(10, 1100, 400, &[1]));
        // It fetches 30 records a second, the leader appends 10, and the lag is 700.
        assert_eq!(second.in_sync_in, InSyncEstimate::Seconds(35));
        assert_eq!(second.bytes_per_s, Some(3000.0));
        assert_eq!(second.is_under_min_isr(), Some(true));
        assert!(second.causes.is_empty(), "{:?}", second.causes);
    }

    #[test]
    fn a_follower_slower_than_its_leader_never_catches_up() {
        let mut meter = ReplicaMeter::default();
        meter.add_sample(&sample_at(0, 1000, 100, &[1]));
        let row = follower(&mut meter, &sample_at(10, 2000, 200, &[1]));
        assert_eq!(row.in_sync_in, InSyncEstimate::Never);
        assert_eq!(row.causes, [LagCause::SlowerThanLeader { takes: 10.0, appends: 100.0 }]);
    }

    /// Returns broker 2's rows of two partitions at second `s`. Both leaders end at 1,000 + 10 `s`.
    fn two_followers(meter: &mut ReplicaMeter, s: i64, ends: [i64; 2]) -> Vec<ReplicaRow> {
        let [mut sample, other] = ends.map(|end| sample_at(s, 1000 + 10 * s, end, &[1]));
        let name = TopicPartition::new("orders", 8);
        sample.metadata.partitions.extend(other.metadata.partitions.into_values().map(|known| (name.clone(), known)));
        sample
            .replicas
            .extend(other.replicas.into_iter().map(|((_, broker), replica)| ((name.clone(), broker), replica)));
        meter.add_sample(&sample).into_iter().filter(|row| row.broker == 2).collect()
    }

    /// Returns the estimates after ten seconds in which two followers got from offset 100 to `ends`.
    fn estimates_of_two(ends: [i64; 2]) -> Vec<(InSyncEstimate, usize)> {
        let mut meter = ReplicaMeter::default();
        two_followers(&mut meter, 0, [100, 100]);
        two_followers(&mut meter, 10, ends).iter().map(|row| (row.in_sync_in, row.causes.len())).collect()
    }

    #[test]
    fn a_follower_that_waits_for_its_turn_ends_with_the_backlog_of_its_broker() {
        // The backlog falls from 1,800 to 1,500 records.
        assert_eq!(estimates_of_two([550, 150]), [(InSyncEstimate::Seconds(16), 0), (InSyncEstimate::Seconds(50), 0)]);
    }

    #[test]
    fn a_growing_backlog_leaves_each_follower_its_own_estimate() {
        assert_eq!(estimates_of_two([210, 110]), [(InSyncEstimate::Seconds(890), 0), (InSyncEstimate::Never, 1)]);
    }

    #[test]
    fn a_stalled_follower_does_not_end_with_the_backlog() {
        let mut meter = ReplicaMeter::default();
        two_followers(&mut meter, 0, [100, 100]);
        let rows = two_followers(&mut meter, 20, [1000, 100]);
        assert_eq!(InSyncEstimate::worst_of(&rows), InSyncEstimate::Never);
        assert_eq!(rows[1].causes, [LagCause::StandsStill { seconds: 20 }]);
    }

    #[test]
    fn a_stalled_follower_is_reported_after_a_delay() {
        let mut meter = ReplicaMeter::default();
        meter.add_sample(&sample_at(0, 1000, 100, &[1]));
        let row = follower(&mut meter, &sample_at(10, 1000, 100, &[1]));
        assert_eq!((row.in_sync_in, row.causes), (InSyncEstimate::Never, vec![]));
        let row = follower(&mut meter, &sample_at(20, 1000, 100, &[1]));
        assert_eq!(row.causes, [LagCause::StandsStill { seconds: 20 }]);
    }

    #[test]
    fn the_time_that_a_broker_was_down_is_no_stall() {
        let mut meter = ReplicaMeter::default();
        let mut down = sample_at(10, 500, 100, &[1]);
        down.replicas.retain(|(_, broker), _| *broker == 1);
        meter.add_sample(&sample_at(0, 100, 100, &[1, 2]));
        meter.add_sample(&down);
        assert_eq!(follower(&mut meter, &sample_at(60, 1000, 100, &[1])).causes, []);
    }

    #[test]
    fn a_follower_without_lag_outside_the_isr_is_reported() {
        let mut meter = ReplicaMeter::default();
        let row = follower(&mut meter, &sample_at(0, 100, 100, &[1]));
        assert_eq!(row.in_sync_in, InSyncEstimate::Unknown);
        let row = follower(&mut meter, &sample_at(10, 100, 100, &[1]));
        assert_eq!((row.in_sync_in, row.causes), (InSyncEstimate::Seconds(0), vec![]));
        let row = follower(&mut meter, &sample_at(30, 100, 100, &[1]));
        assert_eq!(row.in_sync_in, InSyncEstimate::Never);
        assert_eq!(row.causes, [LagCause::NotTakenIn { seconds: 30 }]);
    }

    #[test]
    fn a_truncation_resets_the_rates() {
        let mut meter = ReplicaMeter::default();
        meter.add_sample(&sample_at(0, 1000, 900, &[1]));
        let row = follower(&mut meter, &sample_at(5, 800, 900, &[1]));
        assert_eq!(row.causes, [LagCause::AheadOfLeader { records: 100 }]);
        let row = follower(&mut meter, &sample_at(10, 800, 800, &[1]));
        assert_eq!(row.records_per_s, None);
        assert_eq!(row.lag_records, Some(0));
    }

    #[test]
    fn only_a_follower_outside_the_isr_whose_lag_is_known_catches_up() {
        let catches_up = |sample: &_| follower(&mut ReplicaMeter::default(), sample).is_catching_up();
        assert!(!catches_up(&sample_at(0, 1000, 900, &[1, 2])));
        let mut sample = sample_at(0, 1000, 900, &[1]);
        assert!(catches_up(&sample));
        sample.replicas.retain(|(_, broker), _| *broker == 1);
        assert!(!catches_up(&sample));
    }

    #[test]
    fn unknown_is_not_zero() {
        let mut sample = sample_at(0, 1000, 900, &[1, 2]);
        sample.replicas.retain(|(_, broker), _| *broker == 1);
        let failure = "it did not answer".to_owned();
        sample.brokers.get_mut(&2).unwrap().failure = Some(failure.clone());
        let row = follower(&mut ReplicaMeter::default(), &sample);
        assert_eq!((row.log_end, row.lag_records, row.lag_bytes), (None, None, None));
        assert_eq!(row.causes, [LagCause::NoAnswer { failure }]);
        sample.replicas.clear();
        let rows = ReplicaMeter::default().add_sample(&sample);
        assert!(rows.iter().all(|row| row.lag_records.is_none()));
    }

    #[test]
    fn a_throttle_counts_where_its_list_names_the_replica() {
        let mut sample = sample_at(0, 1000, 900, &[1]);
        let lists = |followers: &str| (String::new(), followers.to_owned());
        let throttle = Throttle { follower: Some(1000), leader: None };
        sample.configs.broker_throttles.insert(2, throttle);
        for (list, expected) in [("7:2", true), ("0:2,7:2", true), ("*", true), ("7:1", false), ("17:2", false)] {
            sample.configs.throttled_replica_lists.insert("orders".to_owned(), lists(list));
            let row = follower(&mut ReplicaMeter::default(), &sample);
            let causes = if expected { vec![LagCause::Throttled { rate: 1000 }] } else { vec![] };
            assert_eq!(row.causes, causes, "{list}");
        }
    }

    #[test]
    fn byte_lag_is_estimated_if_the_start_offsets_differ() {
        let mut sample = sample_at(0, 1000, 900, &[1]);
        for ((_, broker), replica) in &mut sample.replicas {
            if *broker == 2 {
                replica.log_start = Some(Offset(500));
            }
        }
        let row = follower(&mut ReplicaMeter::default(), &sample);
        assert_eq!((row.lag_bytes, row.lag_bytes_exact), (Some(10_000), false));
    }

    /// Returns the causes for a lagging follower after `change` has modified the sample.
    fn causes_after(change: impl FnOnce(&mut ClusterSample)) -> Vec<LagCause> {
        let mut sample = sample_at(0, 1000, 900, &[1]);
        change(&mut sample);
        follower(&mut ReplicaMeter::default(), &sample).causes
    }

    fn partition(sample: &mut ClusterSample) -> &mut PartitionMetadata {
        sample.metadata.partitions.values_mut().next().unwrap()
    }

    fn following(sample: &mut ClusterSample) -> &mut ReplicaSample {
        sample.replicas.values_mut().next_back().unwrap()
    }

    #[test]
    fn a_leader_that_is_missing_or_silent_is_a_cause() {
        let causes = causes_after(|sample| partition(sample).leader = None);
        assert_eq!(causes, [LagCause::NoLeader]);
        let causes = causes_after(|sample| {
            sample.brokers.get_mut(&1).unwrap().failure = Some("silent".to_owned());
        });
        assert_eq!(causes, [LagCause::LeaderSilent]);
    }

    #[test]
    fn an_offline_dir_or_an_error_code_is_a_cause() {
        let causes = causes_after(|sample| partition(sample).offline_replicas = vec![2]);
        assert_eq!(causes, [LagCause::DirOffline { dir: None }]);
        let error = KafkaError::UNKNOWN_TOPIC_OR_PARTITION;
        let causes = causes_after(|sample| {
            following(sample).log_end = None;
            following(sample).error = Some(error);
        });
        assert_eq!(causes, [LagCause::Refused { error }]);
    }

    #[test]
    fn an_unclean_election_is_a_risk_only_with_one_in_sync_replica() {
        for (isr, expected) in [(vec![1], vec![LagCause::UncleanElection]), (vec![1, 3], vec![])] {
            let causes = causes_after(|sample| {
                sample.configs.unclean_election_topics.insert("orders".to_owned());
                partition(sample).isr = isr;
            });
            assert_eq!(causes, expected);
        }
    }

    #[test]
    fn each_move_has_its_own_estimate_from_the_second_sample() {
        let mut meter = ReplicaMeter::default();
        let samples = [(0, Some(900)), (2, Some(700)), (4, None), (6, Some(100))];
        let expected = samples.map(|(second, left)| {
            let mut sample = sample_at(second, 1000, 1000, &[1, 2]);
            following(&mut sample).dir_move = left.map(|left| ("/d2".into(), left));
            follower(&mut meter, &sample).moved_in_s
        });
        assert_eq!(expected, [None, Some(7), None, None]);
    }

    fn history(points: &[(i64, i64)]) -> EndHistory {
        let mut history = EndHistory::default();
        for (at, end) in points {
            history.note(Timestamp(*at), Offset(*end));
        }
        history
    }

    #[test]
    fn time_lag_starts_when_the_leader_passed_the_offset() {
        let leader = history(&[(0, 100), (5_000, 600), (10_000, 600), (15_000, 1600)]);
        let of = |end: i64, at: i64| {
            let own = Some((Offset(end), Timestamp(at)));
            let lag = u64::try_from(1600 - end).unwrap();
            lag_ms(Some(&leader), own, Some(lag), Some(200.0))
        };
        assert_eq!(of(1600, 15_500), (Some(0), true));
        assert_eq!(of(350, 15_500), (Some(13_000), true));
        // The leader was idle for a while: the lag starts when it appended again.
        assert_eq!(of(600, 15_500), (Some(5_500), true));
        // The offset predates the first sample, so the lag comes from the leader's current rate.
        assert_eq!(of(0, 15_500), (Some(8_000), false));
    }

    #[test]
    fn time_lag_is_unknown_without_history_or_rate() {
        let own = Some((Offset(5), Timestamp(0)));
        for appends in [None, Some(0.0)] {
            assert_eq!(lag_ms(None, own, Some(3), appends), (None, false));
        }
        assert_eq!(lag_ms(None, None, None, Some(1.0)), (None, false));
    }

    #[test]
    fn the_history_is_bounded_and_a_truncation_clears_it() {
        let points: Vec<_> = (0..100_000).map(|s| (s * 1000, s * 10)).collect();
        let long = history(&points);
        assert!(long.points.len() <= MAX_HISTORY_POINTS);
        let ended = long.ended_at(Offset(400_000)).unwrap();
        assert!((ended.0 - 40_000_000).abs() < 10_000, "{ended:?}");
        let cut = history(&[(0, 100), (1_000, 200), (2_000, 50), (3_000, 90)]);
        assert_eq!(cut.ended_at(Offset(100)), None);
        assert_eq!(cut.ended_at(Offset(50)), Some(Timestamp(2_000)));
    }
}
