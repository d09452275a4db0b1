//! Shows the projection what krescue would see of a simulated host: file times, time indexes, settings and leaders.

use std::collections::HashMap;
use std::path::PathBuf;

use super::host::{Keys, Partition, Policy, SimulatedVolume, Topic};
use super::log::KIB;
use crate::plan::retention::kept_share::{BatchSample, CleanedPart, CleanedRange, KeptShare};
use crate::plan::volumes::{
    CleanerProgress, FolderSample, Pressure, RecordTimes, ReplicaLoad, ReplicationState, SegmentTimes, SizeLimits,
    SpaceFacts, Trace, UsageCause, VolumeLoad, VolumeSamples,
};
use crate::terms::{Offset, Timestamp};

pub(super) const FILE: &str = "/data/logs/gc.log";

fn time(seconds: f64) -> Timestamp {
    Timestamp((seconds * 1000.0) as i64)
}

pub(super) struct Observer {
    capacity: f64,
    samples: VolumeSamples,
    /// Whether the file that is not Kafka's can be found.
    pub(super) finds_files: bool,
    /// When the broker was started.
    pub(super) started: Option<f64>,
}

impl Observer {
    pub(super) fn new(capacity: f64) -> Self {
        Self { capacity, samples: VolumeSamples::default(), finds_files: true, started: None }
    }

    /// Takes a sample, and projects the volume.
    pub(super) fn inspect(&mut self, host: &SimulatedVolume) -> Pressure {
        let mut replicas = Vec::new();
        let mut logs = HashMap::new();
        for (number, topic) in host.topics.iter().enumerate() {
            for (index, partition) in topic.partitions.iter().enumerate() {
                let path = PathBuf::from(format!("t{number}-{index}"));
                logs.insert(path.clone(), partition);
                replicas.push(replica(path, format!("t{number}"), topic, partition, host.now));
            }
        }
        (replicas[0].stale_bytes, replicas[0].self_freeing) = (host.deleted as u64, host.deleted as u64);
        let free = (self.capacity - host.used()) as u64;
        let space = SpaceFacts { total: self.capacity as u64, free, free_root: free, inodes: None, free_inodes: None };
        let mut load = VolumeLoad { replicas: Some(replicas), ..VolumeLoad::new(Vec::new(), space, time(host.now)) };
        load.broker_started = self.started.map(time);
        let is_found = self.samples.folders().next().is_some() || self.samples.has_unnamed_growth(free);
        let bytes = host.file_bytes as u64;
        let folder =
            FolderSample { dir: "/data/logs".into(), bytes, file: FILE.into(), file_bytes: bytes, created: None };
        self.samples.record(&mut load, (is_found && self.finds_files).then_some(folder).as_slice());
        load.date_by_records(|replica, number| {
            let segments = &logs[&replica.path].segments;
            let at = segments.binary_search_by_key(&number, |segment| segment.number).ok()?;
            let newest = (at + 1 < segments.len()).then(|| time(segments[at].last_record));
            Some(RecordTimes { oldest: time(segments[at].first_record), newest })
        });
        Pressure::assess(&load)
    }
}

fn replica(path: PathBuf, name: String, topic: &Topic, partition: &Partition, now: f64) -> ReplicaLoad {
    let deleting = SizeLimits { deletes: true, ..SizeLimits::NONE };
    let (cause, limits) = match topic.policy {
        _ if topic.is_moved && partition.missing > 0.0 => (UsageCause::Move, SizeLimits::NONE),
        Policy::Time(seconds) => (UsageCause::Topic(name), SizeLimits { ms: Some(seconds as u64 * 1000), ..deleting }),
        Policy::Size(bytes) => (UsageCause::Topic(name), SizeLimits { bytes: Some(bytes as u64), ..deleting }),
        Policy::Compact(_) => (UsageCause::Topic(name), SizeLimits { is_compacted: true, ..SizeLimits::NONE }),
        Policy::DeadCleaner => (UsageCause::DeadCleaner(name), SizeLimits::NONE),
        Policy::ForEver => (UsageCause::Topic(name), deleting),
    };
    let mut left = partition.bytes - partition.missing;
    let mut replica = ReplicaLoad {
        bytes: left as u64,
        incoming: partition.missing as u64,
        limits: Some(limits),
        replication: ReplicationState::InSync,
        begun_at: partition
            .segments
            .front()
            .map(|segment| time(segment.copied.map_or(segment.first_record, |copied| copied.0))),
        cleaner_progress: progress(partition).filter(|_| limits.is_compacted),
        ..ReplicaLoad::new(path, cause)
    };
    let mut written = 0.0_f64;
    for segment in &partition.segments {
        written = written.max(segment.last_record).max(segment.copied.map_or(0.0, |copied| copied.1)).min(now);
        if partition.missing > 0.0 {
            written = now - (left - segment.bytes).max(0.0) / partition.copy_rate;
        }
        if left > 1.0 {
            let bytes = if partition.missing > 0.0 { segment.bytes.min(left) } else { segment.bytes } as u64;
            replica.segments.push(SegmentTimes { base_offset: segment.number, bytes, written_at: time(written) });
        }
        left -= segment.bytes;
    }
    if partition.missing > 0.0 && !topic.is_moved {
        let sizes = [120.0, 60.0, 15.0, 0.0]
            .map(|age| (time(now - age), topic.written(partition, now - 120.0, now - age) as u64));
        (replica.replication, replica.leader_trace) = (ReplicationState::CatchingUp, Some(Trace::from_sizes(&sizes)));
    }
    replica
}

fn progress(partition: &Partition) -> Option<CleanerProgress> {
    let (count, keys) = partition.cleaned?;
    let written = partition.segments.range(..count).map(|segment| segment.written).sum();
    let kept = sampled_share(keys, written, partition.segments[count - 1].written);
    Some(CleanerProgress { first_dirty: Offset(partition.segments[count].number), kept })
}

/// Returns what the samples show of a cleaned part that was `written` bytes, `newest` of them in its last segment.
/// A record has 1 KiB.
pub(super) fn sampled_share(keys: Keys, written: f64, newest: f64) -> KeptShare {
    let sample = |kept: f64| BatchSample { bytes: 32 << 10, records: 32, offsets: (32.0 / kept).round() as u64 };
    let range = |newer: f64, length: f64| {
        let bytes = keys.kept_of_last(newer + length) - keys.kept_of_last(newer);
        let sample = if bytes > KIB { sample(bytes / length) } else { BatchSample::default() };
        CleanedRange { offsets: (length / KIB) as u64, bytes: bytes as u64, sample }
    };
    let half = written / 2.0;
    let older = range(half, half);
    let newer = range(0.0, half);
    KeptShare::from_history(&CleanedPart { older, newer, newest: range(0.0, newest), dirty: sample(1.0) })
}
