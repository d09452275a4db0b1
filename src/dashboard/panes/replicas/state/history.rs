//! Keeps the lag of each replica and each broker over the last minutes. A *sample* is one poll of the cluster.

use std::collections::{BTreeMap, HashMap, VecDeque};

use super::ReplicaKey;
use crate::observe::cluster::{InSyncEstimate, ReplicaRow};
use crate::present::replicas::facts::ClusterFacts;
use crate::terms::{Offset, Timestamp};

/// The number of points that are kept. A lagging replica takes four bytes for each.
const MAX_POINTS: usize = 128;
/// Samples that follow each other more closely than this add no point.
const MIN_STEP_MS: i64 = 2_500;
/// An estimate that a broker never catches up must last this long to count, because followers pause between bursts.
const ALARM_DELAY_MS: i64 = 20_000;

/// The lag in records over time, oldest first. Samples with an unknown lag are left out.
pub(crate) type LagPoints = Vec<(Timestamp, u64)>;

/// The evidence for a lag, strongest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) enum LagSource {
    /// The replica and its leader both reported their log end offsets.
    #[default]
    Answer,
    /// The leader's log end offset is compared with this host's log on disk.
    Disk,
    /// The leader's log end offset is compared with the replica's last answer.
    LastAnswer,
}

/// The newest values of one replica's lag.
#[derive(Debug, Clone, Default, PartialEq)]
struct LagSeries {
    len: usize,
    /// The `len` values, or none if all of them are zero.
    values: VecDeque<u32>,
}

impl LagSeries {
    const UNKNOWN: u32 = u32::MAX;

    fn push(&mut self, records: Option<u64>) {
        let clamp = |records: u64| u32::try_from(records).unwrap_or(u32::MAX).min(Self::UNKNOWN - 1);
        let value = records.map_or(Self::UNKNOWN, clamp);
        let kept_len = self.len.min(MAX_POINTS - 1);
        self.len = kept_len + 1;
        if self.values.len() == MAX_POINTS {
            self.values.pop_front();
        }
        if value == 0 && self.values.iter().all(|&earlier| earlier == 0) {
            self.values = VecDeque::new();
        } else {
            self.values.reserve_exact(MAX_POINTS - self.values.len());
            self.values.resize(kept_len, 0);
            self.values.push_back(value);
        }
    }

    fn points(&self, times: &VecDeque<Timestamp>) -> LagPoints {
        let times = times.iter().skip(times.len().saturating_sub(self.len));
        let values = self.values.iter().copied().chain(std::iter::repeat(0));
        let known = times.zip(values).filter(|(_, records)| *records != Self::UNKNOWN);
        known.map(|(at, records)| (*at, u64::from(records))).collect()
    }
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ReplicaTrack {
    key: ReplicaKey,
    last_log_end: Option<Offset>,
    series: LagSeries,
    pub(crate) lag: Option<Lag>,
}

#[derive(Debug, Clone, Default, PartialEq)]
struct BrokerTrack {
    points: VecDeque<(Timestamp, u64)>,
    lag: Lag,
    eta: Option<InSyncEstimate>,
    never_since: Option<Timestamp>,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct LagHistory {
    times: VecDeque<Timestamp>,
    /// The lag of the worst replica at each of `times`.
    peaks: VecDeque<u64>,
    /// One track for each row of the newest sample, in the same order.
    tracks: Vec<ReplicaTrack>,
    brokers: BTreeMap<i32, BrokerTrack>,
}

impl LagHistory {
    /// Adds a sample. Adding the same one again changes nothing, and one older than the last point resets the history.
    pub(super) fn add_sample(&mut self, facts: &ClusterFacts) {
        if self.times.back().is_some_and(|last| facts.at < *last) {
            *self = Self::default();
        }
        self.align_tracks(&facts.rows);
        let is_due = |last: &Timestamp| facts.at.0.saturating_sub(last.0) >= MIN_STEP_MS;
        let adds_point = self.times.back().is_none_or(is_due);
        if adds_point {
            push_bounded(&mut self.times, facts.at);
        }
        let mut totals: BTreeMap<i32, (Lag, Vec<&ReplicaRow>)> = BTreeMap::new();
        let mut tracks = self.tracks.iter_mut();
        for replicas in facts.rows.chunk_by(|a, b| a.partition == b.partition) {
            let leader = replicas.iter().find(|row| row.is_leader());
            for (row, track) in replicas.iter().zip(&mut tracks) {
                track.update(facts, row, leader);
                if adds_point {
                    track.series.push(track.lag.map(|lag| lag.records));
                }
                let (total, rows) = totals.entry(row.broker).or_default();
                total.add(Lag::or_unknown(track.lag));
                rows.push(row);
            }
        }
        if adds_point {
            let lags = self.tracks.iter().filter_map(|track| Some(track.lag?.records));
            push_bounded(&mut self.peaks, lags.max().unwrap_or(0));
        }
        self.brokers.retain(|id, _| totals.contains_key(id));
        for (id, (lag, rows)) in totals {
            let broker = self.brokers.entry(id).or_default();
            broker.update(facts.at, lag, &rows);
            if adds_point && lag.is_known() {
                push_bounded(&mut broker.points, (facts.at, lag.records));
            }
        }
    }

    /// Gives each row its track, in case partitions were added, deleted or reassigned.
    fn align_tracks(&mut self, rows: &[ReplicaRow]) {
        let is_same =
            |(row, track): (&ReplicaRow, &ReplicaTrack)| row.broker == track.key.1 && row.partition == track.key.0;
        if rows.len() == self.tracks.len() && rows.iter().zip(&self.tracks).all(is_same) {
            return;
        }
        let mut old: HashMap<_, _> = self.tracks.drain(..).map(|track| (track.key.clone(), track)).collect();
        let track = |row: &ReplicaRow| {
            let key = (row.partition.clone(), row.broker);
            old.remove(&key).unwrap_or(ReplicaTrack {
                key,
                last_log_end: None,
                series: LagSeries::default(),
                lag: None,
            })
        };
        self.tracks = rows.iter().map(track).collect();
    }

    /// Returns the track of the row at `index` in the newest sample.
    pub(crate) fn track(&self, index: usize) -> Option<&ReplicaTrack> {
        self.tracks.get(index)
    }

    /// Returns the highest point of any replica. The trends of all replicas share this scale.
    pub(crate) fn replica_peak(&self) -> u64 {
        self.peaks.iter().copied().max().unwrap_or(0)
    }

    pub(crate) fn replica_points(&self, index: usize) -> LagPoints {
        self.track(index).map_or_default(|track| track.series.points(&self.times))
    }

    pub(crate) fn broker_points(&self, id: i32) -> LagPoints {
        self.brokers.get(&id).map_or_default(|broker| broker.points.iter().copied().collect())
    }

    /// Returns the total lag of a broker and the time until all its replicas are in sync.
    pub(crate) fn broker_lag_and_eta(&self, id: i32) -> (Lag, InSyncEstimate) {
        let broker = self.brokers.get(&id);
        let eta = broker.and_then(|broker| broker.eta).unwrap_or(InSyncEstimate::Now);
        (broker.map_or_default(|broker| broker.lag), eta)
    }
}

fn push_bounded<T>(values: &mut VecDeque<T>, value: T) {
    if values.len() == MAX_POINTS {
        values.pop_front();
    }
    values.push_back(value);
}

impl ReplicaTrack {
    fn update(&mut self, facts: &ClusterFacts, row: &ReplicaRow, leader: Option<&ReplicaRow>) {
        self.last_log_end = row.log_end.or(self.last_log_end);
        let measured = row.lag_records.map(|records| Lag {
            records,
            bytes: row.lag_bytes,
            has_exact_bytes: row.has_exact_lag_bytes(),
            ..Lag::default()
        });
        self.lag = measured.or_else(|| match facts.forecast(row) {
            // This host's replica will truncate at startup, and fetch again from there.
            Some(truncation) => infer_lag(leader?, truncation.forecast.cut_to, LagSource::Disk),
            None => infer_lag(leader?, self.last_log_end?, LagSource::LastAnswer),
        });
    }
}

/// Returns the lag of a replica that gave no answer and whose log ends at `end`.
fn infer_lag(leader: &ReplicaRow, end: Offset, source: LagSource) -> Option<Lag> {
    let leader_end = leader.log_end?;
    let records_after = |offset: Offset| u64::try_from(leader_end.0.checked_sub(offset.0)?).ok();
    // Records that the leader has already deleted are not fetched.
    let records = records_after(leader.log_start.map_or(end, |start| start.max(end)))?;
    let estimated_bytes = || {
        let scaled = u128::from(leader.bytes?) * u128::from(records);
        u64::try_from(scaled.checked_div(records_after(leader.log_start?)?.into())?).ok()
    };
    let bytes = if records == 0 { Some(0) } else { estimated_bytes() };
    Some(Lag { records, bytes, has_exact_bytes: false, source, unknown_replicas: 0 })
}

impl BrokerTrack {
    fn update(&mut self, at: Timestamp, lag: Lag, rows: &[&ReplicaRow]) {
        self.lag = lag;
        let eta = InSyncEstimate::worst_of(rows.iter().copied());
        self.never_since = (eta == InSyncEstimate::Never).then(|| self.never_since.unwrap_or(at));
        let is_recent = self.never_since.is_some_and(|since| at.0.saturating_sub(since.0) < ALARM_DELAY_MS);
        let has_stalled_replica = || rows.iter().any(|row| !row.is_in_sync() && row.is_stalled());
        let is_unconfirmed = is_recent && !has_stalled_replica();
        self.eta = Some(if is_unconfirmed { InSyncEstimate::Unknown } else { eta });
    }
}

/// How far a replica is behind its leader, or the sum of that for all replicas of a broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Lag {
    pub(crate) records: u64,
    /// The bytes of `records`, or `None` if the size of some is unknown.
    pub(crate) bytes: Option<u64>,
    /// Whether `bytes` is a difference of sizes. Otherwise it comes from the leader's average record size.
    pub(crate) has_exact_bytes: bool,
    /// The weakest evidence in the sum.
    pub(crate) source: LagSource,
    /// The number of replicas that the sum leaves out.
    pub(crate) unknown_replicas: u64,
}

impl Default for Lag {
    fn default() -> Self {
        Self { records: 0, bytes: Some(0), has_exact_bytes: true, source: LagSource::Answer, unknown_replicas: 0 }
    }
}

impl Lag {
    pub(crate) fn or_unknown(lag: Option<Self>) -> Self {
        lag.unwrap_or(Self { unknown_replicas: 1, ..Self::default() })
    }

    fn add(&mut self, lag: Self) {
        self.unknown_replicas += lag.unknown_replicas;
        self.records = self.records.saturating_add(lag.records);
        self.bytes = self.bytes.zip(lag.bytes).map(|(a, b)| a.saturating_add(b));
        self.has_exact_bytes &= lag.has_exact_bytes;
        self.source = self.source.max(lag.source);
    }

    /// Returns whether the sum says anything. A partial sum of zero does not.
    pub(crate) fn is_known(&self) -> bool {
        self.unknown_replicas == 0 || self.records > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_series_is_bounded_and_takes_no_memory_without_lag() {
        let mut series = LagSeries::default();
        for _ in 0..1000 {
            series.push(Some(0));
        }
        assert_eq!((series.len, series.values.capacity()), (128, 0));
        for lag in 1..1000 {
            series.push(Some(lag));
        }
        assert_eq!((series.values.len(), series.values.capacity()), (128, 128));
        for _ in 0..128 {
            series.push(Some(0));
        }
        assert_eq!(series.values.capacity(), 0);
    }

    #[test]
    fn an_unknown_lag_is_a_gap_and_not_a_zero() {
        let mut series = LagSeries::default();
        for lag in [Some(0), None, Some(7)] {
            series.push(lag);
        }
        let times = [1, 2, 3, 4].map(Timestamp).into();
        assert_eq!(series.points(&times), [(Timestamp(2), 0), (Timestamp(4), 7)]);
    }
}
