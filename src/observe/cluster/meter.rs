//! Turns successive samples of the cluster into one row for each replica, with its lag, its rates, the time until it is
//! in sync, and the causes of its lag. A *sample* is one poll of all brokers, and a *track* is one replica's history.
//!
//! A replica's lag in time comes from the history of the leader's log end offset.

use std::collections::{BTreeMap, VecDeque};

use super::changes::ClusterChanges;
use super::estimator::{BacklogMeter, BurstEstimator};
use super::row::{InSyncIn, LagCause, ReplicaRow};
use super::sample::{ClusterSample, ReplicaSample, lists_replica};
use crate::log::catch_up::{FollowerEnd, FollowerPart, LeaderOnDisk, bytes_to_fetch};
use crate::terms::{Offset, Timestamp, TopicPartition};

/// The window of the rates in milliseconds.
const WINDOW_MS: i64 = 15_000;
/// How long something must last before it is called a cause, in ms: longer than `replica.lag.time.max.ms / 2`, after
/// which a leader checks its ISR again.
const LASTING_MS: i64 = 20_000;

/// The number of points kept for one log. Beyond it, every second point is dropped, so old history is coarse.
const MAX_HISTORY_POINTS: usize = 96;

/// Keeps the samples of each replica for the window of the rates.
#[derive(Debug, Default)]
pub struct ReplicaMeter {
    tracks: BTreeMap<(TopicPartition, i32), Track>,
    backlogs: BacklogMeter,
    changes: ClusterChanges,
}

#[derive(Debug, Default)]
struct Track {
    ends: VecDeque<(Timestamp, Offset)>,
    bytes: VecDeque<(Timestamp, u64)>,
    /// Its log end offsets beyond the window of the rates.
    history: EndHistory,
    /// The fetch bursts, measured in records and in bytes.
    record_bursts: BurstEstimator,
    byte_bursts: BurstEstimator,
    moving: MoveMeter,
    /// The time since which its log end offset has not moved.
    stalled_since: Option<Timestamp>,
    /// The time since which it has had no lag.
    no_lag_since: Option<Timestamp>,
}

impl ReplicaMeter {
    /// Creates a meter whose samples always have the partitions that concern `broker`, and at times the others.
    pub(crate) fn of_broker(broker: Option<i32>) -> Self {
        let mut meter = Self::default();
        meter.changes.focus = broker;
        meter
    }

    /// Takes a sample and returns a row for each replica, in the order of partitions and then of replicas.
    pub fn take(&mut self, sample: &ClusterSample) -> Vec<ReplicaRow> {
        self.changes.log(sample);
        let replicas = sample.metadata.partitions.iter();
        let keys = replicas
            .flat_map(|(partition, known)| known.replicas.iter().map(move |broker| (partition.clone(), *broker)));
        let keys: Vec<_> = keys.collect();
        let mut tracks = BTreeMap::new();
        for key in &keys {
            let mut track = self.tracks.remove(key).unwrap_or_default();
            track.note(sample.replicas.get(key).unwrap_or(&ReplicaSample::default()), sample.at);
            tracks.insert(key.clone(), track);
        }
        self.tracks = tracks;
        let mut rows: Vec<_> = keys.iter().filter_map(|key| self.row(sample, key)).collect();
        let appended: Vec<_> = rows.iter().map(|row| self.appended_bytes(row)).collect();
        for (row, appended) in rows.iter_mut().zip(appended) {
            let key = (row.partition.clone(), row.broker);
            if let Some(track) = self.tracks.get_mut(&key) {
                track.no_lag_since = (row.lag_records == Some(0)).then(|| track.no_lag_since.unwrap_or(sample.at));
                row.causes = causes(row, track, sample);
                row.in_sync_in = in_sync_in(row, track, appended);
            }
        }
        self.backlogs.estimate(sample.at, &mut rows, self.changes.focus);
        rows
    }

    /// Returns the bytes a second that the leader of a row's partition appends; `None` before the second sample.
    fn appended_bytes(&self, row: &ReplicaRow) -> Option<f64> {
        let key = (row.partition.clone(), row.leader?);
        rate(&self.tracks.get(&key)?.bytes, i64_of)
    }

    fn row(&self, sample: &ClusterSample, key: &(TopicPartition, i32)) -> Option<ReplicaRow> {
        let (partition, broker) = key;
        let known = sample.metadata.partitions.get(partition)?;
        let none = ReplicaSample::default();
        let replica = sample.replicas.get(key).unwrap_or(&none);
        let leader_key = known.leader.map(|leader| (partition.clone(), leader));
        let leader = leader_key.as_ref().and_then(|key| sample.replicas.get(key));
        let track = self.tracks.get(key);
        let leader_track = leader_key.as_ref().and_then(|key| self.tracks.get(key));
        let is_leader = known.leader == Some(*broker);
        let lag_of = |end: Option<(Offset, Timestamp)>| {
            let ahead = end?.0.0.saturating_sub(replica.log_end?.0.0);
            Some(u64::try_from(ahead).unwrap_or(0))
        };
        let (lag_records, lag_records_most) = if is_leader {
            let zero = replica.log_end.map(|_| 0);
            (zero, zero)
        } else {
            let after = leader.and_then(|leader| leader.log_end_after.or(leader.log_end));
            (lag_of(leader.and_then(|leader| leader.log_end)), lag_of(after))
        };
        let (lag_bytes, lag_bytes_exact) = lag_bytes(replica, leader, lag_records);
        let leader_records_per_s = leader_track.and_then(|track| rate(&track.ends, |end| end.0));
        let (lag_ms, lag_ms_exact) =
            lag_ms(leader_track.map(|track| &track.history), replica.log_end, lag_records, leader_records_per_s);
        let min_isr = sample.configs.min_isr.get(&partition.topic);
        let min_isr = min_isr.and_then(|minimum| usize::try_from(*minimum).ok());
        Some(ReplicaRow {
            partition: partition.clone(),
            broker: *broker,
            leader: known.leader,
            leader_epoch: known.leader_epoch,
            replicas: known.replicas.clone(),
            isr: known.isr.clone(),
            eligible: known.eligible.clone(),
            min_isr: min_isr.map(|minimum| minimum.min(known.replicas.len())),
            offline: known.offline.contains(broker),
            log_end: replica.log_end.map(|(end, _)| end),
            log_end_at: replica.log_end.map(|(_, at)| at),
            log_start: replica.log_start,
            bytes: replica.bytes,
            dir: replica.dir.clone(),
            moving: replica.moving.clone(),
            moved_in_s: track.and_then(|track| track.moving.moved_in()),
            lag_records,
            lag_records_most,
            lag_bytes,
            lag_bytes_exact,
            lag_ms,
            lag_ms_exact,
            records_per_s: track.and_then(|track| rate(&track.ends, |end| end.0)),
            bytes_per_s: track.and_then(|track| rate(&track.bytes, i64_of)),
            leader_records_per_s,
            in_sync_in: InSyncIn::Unknown,
            causes: Vec::new(),
        })
    }
}

impl Track {
    fn note(&mut self, replica: &ReplicaSample, at: Timestamp) {
        if let Some((end, at)) = replica.log_end {
            let last = self.ends.back().copied();
            // A rate across a truncation has no meaning.
            if last.is_some_and(|(_, last)| last > end) {
                self.ends.clear();
                self.bytes.clear();
            }
            if self.stalled_since.is_none() || last.is_none_or(|(_, last)| last != end) {
                self.stalled_since = Some(at);
            }
            self.record_bursts.note(at, u64::try_from(end.0).unwrap_or(0));
            push(&mut self.ends, at, end);
            self.history.note(at, end);
        } else {
            // The time that a broker was down is no stall of its fetcher.
            self.stalled_since = None;
        }
        if let Some(bytes) = replica.bytes {
            // Retention has deleted segments in between.
            if self.bytes.back().is_some_and(|(_, last)| *last > bytes) {
                self.bytes.clear();
            }
            self.byte_bursts.note(at, bytes);
            push(&mut self.bytes, at, bytes);
        }
        match &replica.moving {
            Some((_, left)) => self.moving.note(at, *left),
            None => self.moving = MoveMeter::default(),
        }
    }
}

/// Keeps the offsets that a move to another log dir has left, for each sample.
#[derive(Debug, Default)]
pub(crate) struct MoveMeter {
    left: VecDeque<(Timestamp, i64)>,
}

impl MoveMeter {
    pub(crate) fn note(&mut self, at: Timestamp, left: i64) {
        push(&mut self.left, at, left);
    }

    /// Returns the seconds until nothing is left; `None` before the second sample, or while the move makes no progress.
    pub(crate) fn moved_in(&self) -> Option<u64> {
        let (_, left) = self.left.back()?;
        seconds(u64::try_from(*left).ok()?, -rate(&self.left, |left| left)?)
    }
}

fn i64_of(bytes: u64) -> i64 {
    i64::try_from(bytes).unwrap_or(i64::MAX)
}

fn push<T>(values: &mut VecDeque<(Timestamp, T)>, at: Timestamp, value: T) {
    values.push_back((at, value));
    while values.len() > 2 && values.front().is_some_and(|(first, _)| at.0 - first.0 > WINDOW_MS) {
        values.pop_front();
    }
}

/// Returns the change a second over the window; `None` before the second sample.
#[expect(clippy::cast_precision_loss, reason = "a rate is shown with two digits")]
fn rate<T: Copy>(values: &VecDeque<(Timestamp, T)>, number: impl Fn(T) -> i64) -> Option<f64> {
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
fn in_sync_in(row: &ReplicaRow, track: &Track, appended_bytes: Option<f64>) -> InSyncIn {
    if row.is_in_sync() {
        return InSyncIn::Now;
    }
    let stuck = row.offline || row.leader.is_none();
    let (Some(lag), false) = (row.lag_records, stuck) else {
        return InSyncIn::Unknown;
    };
    let Some((takes, appends)) = row.records_per_s.zip(row.leader_records_per_s) else {
        return InSyncIn::Unknown;
    };
    if lag == 0 {
        let lasts = row.causes.iter().any(|cause| matches!(cause, LagCause::NotTakenIn { .. }));
        return if lasts { InSyncIn::Never } else { InSyncIn::Seconds(0) };
    }
    // A throttle counts bytes, but only records are exact if the two logs start at different offsets.
    let bytes = if row.lag_bytes_exact { row.lag_bytes } else { None };
    let by_bytes = bytes.zip(appended_bytes);
    if let Some(at) = row.log_end_at {
        let bursts = match by_bytes {
            Some((left, appended)) => track.byte_bursts.ends_in(left, appended, at),
            None => track.record_bursts.ends_in(lag, appends, at),
        };
        if let Some(estimate) = bursts {
            return estimate;
        }
    }
    // After a pause, the rate counts from the end of the pause.
    let since = track.record_bursts.continuous_since();
    let takes = since.and_then(|since| rate_since(&track.ends, since)).unwrap_or(takes);
    seconds(lag, takes - appends).map_or(InSyncIn::Never, InSyncIn::Seconds)
}

/// Returns the change a second over the part of the window after `since`.
fn rate_since(values: &VecDeque<(Timestamp, Offset)>, since: Timestamp) -> Option<f64> {
    let newer = values.iter().filter(|(at, _)| *at >= since);
    rate(&newer.copied().collect(), |end: Offset| end.0)
}

/// Returns how long `left` takes at `per_second`; `None` if it never ends.
#[expect(
    clippy::cast_precision_loss,
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "saturates; it is an estimate"
)]
pub(super) fn seconds(left: u64, per_second: f64) -> Option<u64> {
    (per_second > 0.0).then(|| (left as f64 / per_second).ceil() as u64)
}

/// Returns why a replica lags or is out of sync, the most important cause first. A stall, and a replica that has no lag
/// but stays outside the ISR, count only after `LASTING_MS`.
fn causes(row: &ReplicaRow, track: &Track, sample: &ClusterSample) -> Vec<LagCause> {
    let mut causes = Vec::new();
    if row.leader.is_none() {
        causes.push(LagCause::NoLeader);
    }
    let is_listed = sample.metadata.is_online(row.broker);
    let itself = sample.brokers.get(&row.broker);
    if !is_listed {
        causes.push(LagCause::BrokerGone);
    } else if let Some(failure) = itself.and_then(|broker| broker.failure.clone()) {
        causes.push(LagCause::NoAnswer { failure });
    } else if row.offline {
        let dirs = itself.and_then(|broker| broker.log_dirs.as_ref());
        let mut gone = dirs.into_iter().flatten().filter(|dir| dir.error.is_some());
        let dir = match (gone.next(), gone.next()) {
            (Some(only), None) => Some(only.path.clone()),
            _ => None,
        };
        causes.push(LagCause::DirOffline { dir });
    } else if row.log_end.is_none()
        && let Some(error) = sample.replicas.get(&(row.partition.clone(), row.broker)).and_then(|replica| replica.error)
    {
        causes.push(LagCause::Refused { error });
    }
    let leader_silent = row.leader.is_some_and(|leader| {
        leader != row.broker && sample.brokers.get(&leader).is_some_and(|broker| broker.failure.is_some())
    });
    if leader_silent {
        causes.push(LagCause::LeaderSilent);
    }
    if row.is_leader() || (row.is_in_sync() && row.lag_records == Some(0)) {
        return causes;
    }
    let is_exposed = !row.is_in_sync() && row.isr.len() <= 1;
    if is_exposed && sample.configs.unclean.contains(&row.partition.topic) {
        causes.push(LagCause::UncleanElection);
    }
    if let Some(records) = ahead(row, sample) {
        causes.push(LagCause::AheadOfLeader { records });
    }
    if !row.is_in_sync()
        && let Some(rate) = throttle(row, sample)
    {
        causes.push(LagCause::Throttled { rate });
    }
    let since = |since: Option<Timestamp>| {
        let ms = sample.at.0.saturating_sub(since?.0);
        (ms >= LASTING_MS).then(|| u64::try_from(ms / 1000).unwrap_or(0))
    };
    let lags = row.lag_records.is_some_and(|lag| lag > 0);
    if lags
        && row.log_end_at >= Some(sample.at)
        && let Some(seconds) = since(track.stalled_since)
    {
        causes.push(LagCause::StandsStill { seconds });
    } else if let (true, false, Some(takes), Some(appends)) =
        (lags, row.is_in_sync(), row.records_per_s, row.leader_records_per_s)
        && takes > 0.0
        && takes <= appends
    {
        causes.push(LagCause::SlowerThanLeader { takes, appends });
    }
    if !row.is_in_sync()
        && !row.offline
        && row.lag_records == Some(0)
        && let Some(seconds) = since(track.no_lag_since)
    {
        causes.push(LagCause::NotTakenIn { seconds });
    }
    causes
}

/// Returns how many records of a follower are past its leader's log end, by the leader's later answer.
fn ahead(row: &ReplicaRow, sample: &ClusterSample) -> Option<u64> {
    let leader = sample.replicas.get(&(row.partition.clone(), row.leader?))?;
    let (end, _) = leader.log_end_after.or(leader.log_end)?;
    let more = row.log_end?.0.checked_sub(end.0)?;
    u64::try_from(more).ok().filter(|more| *more > 0)
}

/// Returns the throttle of a replica, if one is set for it on either side.
fn throttle(row: &ReplicaRow, sample: &ClusterSample) -> Option<u64> {
    let (leaders, followers) = sample.configs.throttled.get(&row.partition.topic)?;
    let named = |list: &str, broker| lists_replica(list, row.partition.partition, broker);
    let of = |broker: i32| sample.configs.throttles.get(&broker).copied().unwrap_or_default();
    let follower = named(followers, row.broker).then(|| of(row.broker).follower);
    let leader = row.leader.filter(|leader| named(leaders, *leader)).map(|leader| of(leader).leader);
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
        let last = self.points.len();
        if let Some(before) = last.checked_sub(2).and_then(|place| self.points.get(place))
            && before.1 == end
        {
            self.points.pop_back();
        }
        self.points.push_back((at, end));
        if self.points.len() > MAX_HISTORY_POINTS {
            let mut place = 0;
            let newest = self.points.len() - 1;
            self.points.retain(|_| {
                place += 1;
                place % 2 == 1 || place > newest
            });
        }
    }

    /// Returns when the log ended at `end`, interpolated between two samples. It is `None` if the log was already
    /// longer at the first sample, or has never been that long.
    fn ended_at(&self, end: Offset) -> Option<Timestamp> {
        let after = self.points.partition_point(|(_, of)| *of <= end);
        let (from, first) = self.points.get(after.checked_sub(1)?)?;
        let (to, last) = self.points.get(after)?;
        let span = i128::from(last.0 - first.0).max(1);
        let share = i128::from(to.0 - from.0) * i128::from(end.0 - first.0) / span;
        Some(Timestamp(from.0 + i64::try_from(share).unwrap_or(0)))
    }
}

/// Returns the lag in ms, and whether it was observed rather than estimated. `own` is the replica's log end offset with
/// the time of that answer, `lag` is in records, and `appends` is the leader's current rate in records per second.
fn lag_ms(
    leader: Option<&EndHistory>,
    own: Option<(Offset, Timestamp)>,
    lag: Option<u64>,
    appends: Option<f64>,
) -> (Option<u64>, bool) {
    let (Some((end, at)), Some(lag)) = (own, lag) else {
        return (None, false);
    };
    if lag == 0 {
        return (Some(0), true);
    }
    if let Some(ended) = leader.and_then(|leader| leader.ended_at(end)) {
        let ms = at.0.saturating_sub(ended.0);
        return (Some(u64::try_from(ms).unwrap_or(0)), true);
    }
    #[expect(
        clippy::cast_precision_loss,
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "saturates; it is an estimate"
    )]
    let by_rate = |appends: f64| (lag as f64 * 1000.0 / appends) as u64;
    let appends = appends.filter(|appends| *appends > 0.0);
    (appends.map(by_rate), false)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::cluster::BrokerNode;
    use crate::client::{Address, ClusterMetadata, KafkaError, PartitionMetadata};
    use crate::observe::cluster::Configs;
    use crate::observe::cluster::sample::{BrokerSample, Throttle};
    use crate::terms::LeaderEpoch;

    /// A sample at second `s`: broker 1 leads with log end offset `leader`, and broker 2 follows with `follower`.
    fn sample_at(s: i64, leader: i64, follower: i64, isr: &[i32]) -> ClusterSample {
        let at = Timestamp(s * 1000);
        let partition = TopicPartition::new("orders", 7);
        let node = |id| BrokerNode { id, address: Address::parse("h:1").unwrap(), rack: None };
        let replica = |end: i64| ReplicaSample {
            log_end: Some((Offset(end), at)),
            log_end_after: Some((Offset(end), at)),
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
            configs: Configs { min_isr: BTreeMap::from([("orders".to_owned(), 2)]), ..Configs::default() },
            ..ClusterSample::new(at)
        }
    }

    fn follower(meter: &mut ReplicaMeter, sample: &ClusterSample) -> ReplicaRow {
        meter.take(sample).into_iter().find(|row| row.broker == 2).unwrap()
    }

    #[test]
    fn a_follower_that_catches_up_has_an_estimate() {
        let mut meter = ReplicaMeter::default();
        let first = follower(&mut meter, &sample_at(0, 1000, 100, &[1]));
        assert_eq!((first.lag_records, first.lag_bytes), (Some(900), Some(90_000)));
        assert!(first.lag_bytes_exact && first.catches_up());
        assert_eq!(first.in_sync_in, InSyncIn::Unknown, "one sample_at has no rate");
        let second = follower(&mut meter, &sample_at(10, 1100, 400, &[1]));
        // It fetches 30 records a second, the leader appends 10, and the lag is 700.
        assert_eq!(second.in_sync_in, InSyncIn::Seconds(35));
        assert_eq!(second.bytes_per_s, Some(3000.0));
        assert_eq!(second.is_under_min_isr(), Some(true));
        assert!(second.causes.is_empty(), "{:?}", second.causes);
    }

    #[test]
    fn a_follower_slower_than_its_leader_never_catches_up() {
        let mut meter = ReplicaMeter::default();
        meter.take(&sample_at(0, 1000, 100, &[1]));
        let row = follower(&mut meter, &sample_at(10, 2000, 200, &[1]));
        assert_eq!(row.in_sync_in, InSyncIn::Never);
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
        meter.take(&sample).into_iter().filter(|row| row.broker == 2).collect()
    }

    /// Returns the estimates after ten seconds in which two followers got from offset 100 to `ends`.
    fn estimates_of_two(ends: [i64; 2]) -> Vec<(InSyncIn, usize)> {
        let mut meter = ReplicaMeter::default();
        two_followers(&mut meter, 0, [100, 100]);
        two_followers(&mut meter, 10, ends).iter().map(|row| (row.in_sync_in, row.causes.len())).collect()
    }

    #[test]
    fn a_follower_that_waits_for_its_turn_ends_with_the_backlog_of_its_broker() {
        // The backlog falls from 1,800 to 1,500 records.
        assert_eq!(estimates_of_two([550, 150]), [(InSyncIn::Seconds(16), 0), (InSyncIn::Seconds(50), 0)]);
    }

    #[test]
    fn a_growing_backlog_leaves_each_follower_its_own_estimate() {
        assert_eq!(estimates_of_two([210, 110]), [(InSyncIn::Seconds(890), 0), (InSyncIn::Never, 1)]);
    }

    #[test]
    fn a_stalled_follower_does_not_end_with_the_backlog() {
        let mut meter = ReplicaMeter::default();
        two_followers(&mut meter, 0, [100, 100]);
        let rows = two_followers(&mut meter, 20, [1000, 100]);
        assert_eq!(InSyncIn::of_all(&rows), InSyncIn::Never);
        assert_eq!(rows[1].causes, [LagCause::StandsStill { seconds: 20 }]);
    }

    #[test]
    fn a_stalled_follower_is_reported_after_a_delay() {
        let mut meter = ReplicaMeter::default();
        meter.take(&sample_at(0, 1000, 100, &[1]));
        let row = follower(&mut meter, &sample_at(10, 1000, 100, &[1]));
        assert_eq!((row.in_sync_in, row.causes), (InSyncIn::Never, vec![]));
        let row = follower(&mut meter, &sample_at(20, 1000, 100, &[1]));
        assert_eq!(row.causes, [LagCause::StandsStill { seconds: 20 }]);
    }

    #[test]
    fn the_time_that_a_broker_was_down_is_no_stall() {
        let mut meter = ReplicaMeter::default();
        let mut down = sample_at(10, 500, 100, &[1]);
        down.replicas.retain(|(_, broker), _| *broker == 1);
        meter.take(&sample_at(0, 100, 100, &[1, 2]));
        meter.take(&down);
        assert_eq!(follower(&mut meter, &sample_at(60, 1000, 100, &[1])).causes, []);
    }

    #[test]
    fn a_follower_without_lag_outside_the_isr_is_reported() {
        let mut meter = ReplicaMeter::default();
        let row = follower(&mut meter, &sample_at(0, 100, 100, &[1]));
        assert_eq!(row.in_sync_in, InSyncIn::Unknown);
        let row = follower(&mut meter, &sample_at(10, 100, 100, &[1]));
        assert_eq!((row.in_sync_in, row.causes), (InSyncIn::Seconds(0), vec![]));
        let row = follower(&mut meter, &sample_at(30, 100, 100, &[1]));
        assert_eq!(row.in_sync_in, InSyncIn::Never);
        assert_eq!(row.causes, [LagCause::NotTakenIn { seconds: 30 }]);
    }

    #[test]
    fn a_truncation_resets_the_rates() {
        let mut meter = ReplicaMeter::default();
        meter.take(&sample_at(0, 1000, 900, &[1]));
        let row = follower(&mut meter, &sample_at(5, 800, 900, &[1]));
        assert_eq!(row.causes, [LagCause::AheadOfLeader { records: 100 }]);
        let row = follower(&mut meter, &sample_at(10, 800, 800, &[1]));
        assert_eq!(row.records_per_s, None);
        assert_eq!(row.lag_records, Some(0));
    }

    #[test]
    fn only_a_follower_outside_the_isr_whose_lag_is_known_catches_up() {
        let catches_up = |sample: &_| follower(&mut ReplicaMeter::default(), sample).catches_up();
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
        let rows = ReplicaMeter::default().take(&sample);
        assert!(rows.iter().all(|row| row.lag_records.is_none()));
    }

    #[test]
    fn a_throttle_counts_where_its_list_names_the_replica() {
        let mut sample = sample_at(0, 1000, 900, &[1]);
        let lists = |followers: &str| (String::new(), followers.to_owned());
        let throttle = Throttle { follower: Some(1000), leader: None };
        sample.configs.throttles.insert(2, throttle);
        for (list, expected) in [("7:2", true), ("0:2,7:2", true), ("*", true), ("7:1", false), ("17:2", false)] {
            sample.configs.throttled.insert("orders".to_owned(), lists(list));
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
        let causes = causes_after(|sample| partition(sample).offline = vec![2]);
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
                sample.configs.unclean.insert("orders".to_owned());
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
            following(&mut sample).moving = left.map(|left| ("/d2".into(), left));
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
