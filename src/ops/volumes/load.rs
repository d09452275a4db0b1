//! Lists the replicas of each volume, and measures how fast they grow.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use crate::disk::{DiskError, EntryKind, FileStat, Listed, RealStorage, Storage, Volume, VolumeSpace, pool_of};
use crate::format::file_name::{DirName, FileKind, HIGH_WATERMARK_CHECKPOINT, PartitionFile};
use crate::format::time_index;
use crate::host::Host;
use crate::log::UsageKind;
use crate::ops::clock;
use crate::plan::volumes::BURST_PERIOD_S;
use crate::plan::volumes::{Cause, LoadMeter, MIN_MEASURED_MS, Pressure, ReplicaLoad, SegmentTimes, SpaceFacts};
use crate::terms::{Order, Timestamp, TopicPartition};

/// The number of intervals. One that holds a retention pass is left out of the volume's rate.
const INTERVALS: u32 = 6;
/// A served replica without a write for this many ms does not grow.
const IDLE_MS: u64 = 10_000;
/// A quota can pause a client for this many ms after one large request.
const THROTTLED_IDLE_MS: u64 = 300_000;
/// Any other replica was growing if it was written this many ms before the last write to its volume.
const STOPPED_IDLE_MS: u64 = 600_000;
/// A segment that was written this many ms after its newest record is a copy of old records.
const CATCH_UP_LAG_MS: i64 = 600_000;
/// Kafka writes its high watermarks this often by default, in ms.
const CHECKPOINT_MS: i64 = 5_000;
/// Slower growth outside the segments is noise from indexes, checkpoints and the metadata log, in bytes per second.
const MIN_OTHER_RATE: u64 = 16 << 10;

/// Where a replica's files are.
pub(super) struct ReplicaDir {
    path: PathBuf,
    mtime_ns: i64,
    /// `None` for a stale dir and for the metadata log.
    pub(super) partition: Option<TopicPartition>,
}

/// A volume with its replicas. `places` and `replicas` have the same order.
pub(super) struct VolumeLoad {
    dirs: Vec<PathBuf>,
    space: SpaceFacts,
    pub(super) is_served: bool,
    pub(super) places: Vec<ReplicaDir>,
    pub(super) replicas: Vec<ReplicaLoad>,
    other_rate: Option<u64>,
    /// The bytes per second to which krescue has limited each producer.
    quota: Option<u64>,
}

/// Returns the size and the free space of the volume of `dir`.
pub(crate) fn space_of(dir: &Path) -> Option<SpaceFacts> {
    let space = VolumeSpace::of(dir).ok()?;
    Some(SpaceFacts {
        total: space.total,
        free: space.free_user,
        free_root: space.free_root,
        inodes: space.inodes,
        free_inodes: space.free_inodes,
    })
}

impl VolumeLoad {
    /// Lists the log dirs, and estimates the rates from the times of the segments.
    pub(super) fn list(host: &Host, now: Timestamp, quota: Option<u64>) -> Vec<Self> {
        let mut by_volume: BTreeMap<String, Vec<PathBuf>> = BTreeMap::new();
        for dir in &host.log_dirs {
            if let Ok(volume) = Volume::of(dir) {
                by_volume.entry(volume.identity()).or_default().push(dir.clone());
            }
        }
        let presence = &host.presence;
        let of = |dirs: Vec<PathBuf>| {
            let mut volume = Self {
                space: space_of(dirs.first()?)?,
                is_served: !presence.is_down() && dirs.iter().any(|it| !presence.is_offline(it)),
                dirs: dirs.clone(),
                places: Vec::new(),
                replicas: Vec::new(),
                other_rate: Some(0),
                quota,
            };
            if dirs.iter().any(|dir| volume.add_dir(host.disk(), dir).is_err()) {
                // The unread part may be the cause, so none is named.
                (volume.places, volume.replicas, volume.other_rate) = (Vec::new(), Vec::new(), None);
            }
            volume.estimate(host.disk(), now);
            Some(volume)
        };
        by_volume.into_values().filter_map(of).collect()
    }

    fn add_dir(&mut self, disk: &dyn Storage, dir: &Path) -> Result<(), DiskError> {
        let device = disk.stat(dir)?.device;
        let is_here = |it: &Listed| {
            it.stat.kind == EntryKind::Dir && (it.stat.device == device || pool_of(&dir.join(&it.name)) == pool_of(dir))
        };
        let entries = disk.list(dir)?;
        let checkpoint = entries.iter().find(|it| !self.is_served && it.name == HIGH_WATERMARK_CHECKPOINT);
        let stop = checkpoint.map(|it| Timestamp(modified(it).0.saturating_add(CHECKPOINT_MS)));
        for entry in entries.into_iter().filter(is_here) {
            let (name, path) = (DirName::parse(&entry.name), dir.join(&entry.name));
            let kind = UsageKind::of_dir(&name);
            let (cause, partition) = match name {
                DirName::Invalid => continue,
                DirName::Normal(it) => (Cause::Topic(it.topic.clone()), Some(it)),
                DirName::Future(it) => (Cause::Move, Some(it)),
                _ => (Cause::StaleFiles, None),
            };
            let files = match disk.list(&path) {
                Err(error) if error.is_not_found() => continue,
                listed => listed?,
            };
            let partition = partition.filter(|_| kind != UsageKind::Metadata);
            let mut replica = replica_of(cause, kind, &files);
            replica.segments.retain(|_| partition.is_some());
            let place = ReplicaDir { path, mtime_ns: entry.stat.mtime_ns, partition };
            if let Some(stop) = stop {
                place.date_before_repairs(disk, &mut replica, stop);
            }
            self.replicas.push(replica);
            self.places.push(place);
        }
        Ok(())
    }

    fn estimate(&mut self, disk: &dyn Storage, now: Timestamp) {
        let (until, idle_ms) = match self.replicas.iter().filter_map(ReplicaLoad::written_at).max() {
            Some(last) if !self.is_served => (last, STOPPED_IDLE_MS),
            _ => (now, self.quota.map_or(IDLE_MS, |_| THROTTLED_IDLE_MS)),
        };
        for (place, replica) in self.places.iter().zip(&mut self.replicas) {
            replica.until = until.max(replica.written_at().unwrap_or(until));
            // Many quiet logs have only an active segment, so those are read only in an emergency.
            if self.is_served && (self.quota.is_some() || replica.segments.len() > 1) {
                place.date_remainder(disk, replica, idle_ms);
            }
            replica.bytes_per_s = replica.recent_rate(idle_ms).unwrap_or(0);
        }
    }

    /// Dates what replicas fetched in their last catch-up by its records, so that only the producers' writes are growth.
    pub(super) fn date_catch_ups(&mut self, disk: &dyn Storage, is_behind: impl Fn(&TopicPartition) -> bool) {
        let all = self.places.iter().zip(&mut self.replicas);
        for (place, replica) in all.filter(|it| it.0.partition.as_ref().is_some_and(&is_behind)) {
            let mut copies = 0;
            // The time index of the active segment is preallocated, so its end says nothing.
            for segment in replica.segments.iter_mut().rev().skip(1) {
                let limit = segment.written_at.0.saturating_sub(CATCH_UP_LAG_MS);
                let Some(at) = place
                    .record_times(disk, segment.base_offset)
                    .map(|it| it.1)
                    .filter(|it| (1..limit).contains(&it.0))
                else {
                    break;
                };
                segment.written_at = at;
                copies += 1;
            }
            if copies > 0 {
                replica.segments.pop();
                replica.begun = None;
                replica.bytes_per_s = replica.recent_rate(u64::MAX).unwrap_or(0).min(replica.bytes_per_s);
            }
        }
    }

    pub(super) fn pressure(&self) -> Pressure {
        Pressure {
            is_throttled: self.quota.is_some(),
            ..Pressure::of(self.dirs.clone(), self.space, &self.replicas, self.other_rate)
        }
    }

    fn tails(&self) -> Vec<Option<u64>> {
        let replicas = self.places.iter().zip(&self.replicas);
        replicas.map(|(place, it)| place.bytes_from(it.segments.last()?.base_offset)).collect()
    }

    /// Takes the rates from the tails at the start and in the middle of a watch. `total` is the rate of the whole volume.
    ///
    /// Only steady writes replace the estimate. A quota makes them come in rare bursts, so it bounds the estimate,
    /// and the watch can only raise that.
    fn set_rates(&mut self, earlier: &[Vec<Option<u64>>], elapsed: Duration, total: u64) {
        let [start, middle] = earlier else { return };
        let ms = u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX).max(1);
        let tails = start.iter().zip(middle).zip(self.tails());
        let halves = tails
            .map(|((start, middle), end)| Some(((*middle)?.checked_sub((*start)?)?, end?.checked_sub((*middle)?)?)));
        let halves: Vec<(u64, u64)> = halves.map(Option::unwrap_or_default).collect();
        let mut by_cause: BTreeMap<Cause, [u64; 3]> = BTreeMap::new();
        for (replica, grown) in self.replicas.iter_mut().zip(&halves) {
            replica.bytes_per_s = replica.bytes_per_s.max((grown.0 + grown.1) / BURST_PERIOD_S);
            let [first, second, estimate] = by_cause.entry(replica.cause.clone()).or_default();
            *first += grown.0;
            *second += grown.1;
            *estimate += replica.bytes_per_s;
        }
        for (replica, grown) in self.replicas.iter_mut().zip(&halves) {
            let [first, second, estimate] = by_cause.get(&replica.cause).copied().unwrap_or_default();
            let quota = self.quota.filter(|_| !replica.cause.is_copy());
            if let Some(quota) = quota.filter(|it| *it < estimate) {
                replica.bytes_per_s = replica.bytes_per_s.saturating_mul(quota) / estimate;
            }
            if first.min(second) > first.max(second) / 4 {
                let least = quota.map_or(0, |_| replica.bytes_per_s);
                replica.bytes_per_s = least.max((grown.0 + grown.1).saturating_mul(1000) / ms);
            }
        }
        // A file system allocates ahead of the writes, so only a clear excess counts.
        let kafka = halves.iter().map(|it| it.0 + it.1).sum::<u64>().saturating_mul(1000) / ms;
        let other = total.saturating_sub(kafka);
        if other > kafka.max(MIN_OTHER_RATE) && !self.places.iter().any(ReplicaDir::is_being_cleaned) {
            self.other_rate = self.other_rate.map(|_| other);
        }
    }
}

impl ReplicaDir {
    /// Returns the current size of the segments from `base_offset` on. The dir is listed only if its entries have changed.
    fn bytes_from(&self, base_offset: i64) -> Option<u64> {
        if RealStorage.stat(&self.path).ok()?.mtime_ns == self.mtime_ns {
            let active = self.path.join(format!("{base_offset:020}.log"));
            return Some(written(&RealStorage.stat(&active).ok()?));
        }
        let files = RealStorage.list(&self.path).ok()?;
        let later = files.iter().filter_map(segment_of).filter(|it| it.base_offset >= base_offset);
        Some(later.map(|it| it.bytes).sum())
    }

    /// Restores the times that a cleanup or a recovery has changed since the broker's `stop`.
    fn date_before_repairs(&self, disk: &dyn Storage, replica: &mut ReplicaLoad, stop: Timestamp) {
        // The stop is only known to within one checkpoint, so it gives no rate for files that were written faster.
        let checkpoint = Timestamp(stop.0 - CHECKPOINT_MS);
        let oldest = replica.begun.or(replica.segments.first().map(|it| it.written_at));
        let latest =
            if oldest.is_some_and(|it| checkpoint.0.saturating_sub(it.0) < CHECKPOINT_MS) { checkpoint } else { stop };
        // Trimming a torn tail is no write of a producer.
        let mut newest = replica.segments.iter_mut().rev().filter(|it| it.bytes > 0);
        if let Some(last) = newest.next()
            && newest.next().is_none_or(|it| it.written_at <= latest)
        {
            last.written_at = last.written_at.min(latest);
        }
        // A recovery deletes the snapshot that showed when the oldest remaining segment began.
        if let [first, _, ..] = *replica.segments.as_slice()
            && first.base_offset > 0
            && stop.0.abs_diff(first.written_at.0) <= STOPPED_IDLE_MS
            && let Some((oldest, newest)) = self.record_times(disk, first.base_offset)
            && oldest < newest
        {
            let begun = first.written_at.0.saturating_sub_unsigned(newest.0.abs_diff(oldest.0));
            replica.begun = replica.begun.max(Some(Timestamp(begun)));
        }
    }

    /// Dates what a cleanup has left by its records. A startup deletes the snapshot that showed when it began, which
    /// would spread its bytes over the whole life of the partition.
    fn date_remainder(&self, disk: &dyn Storage, replica: &mut ReplicaLoad, idle_ms: u64) {
        let Some(first) = replica.recent_remainder(idle_ms) else {
            return;
        };
        let Some((oldest, newest)) = self.record_times(disk, first.base_offset) else {
            return;
        };
        let is_active = replica.segments.len() == 1;
        let newest = if is_active { first.written_at } else { newest };
        let lag = first.written_at.0.saturating_sub(newest.0);
        if (1..newest.0).contains(&oldest.0) && lag <= CATCH_UP_LAG_MS {
            let (begun, rate) = (replica.begun, replica.recent_rate(idle_ms));
            replica.begun = Some(Timestamp(oldest.0.saturating_add(lag)));
            if replica.recent_rate(idle_ms) < rate {
                replica.begun = begun;
            }
        }
    }

    /// Reads the first and the last entry of a time index. The last one of an active segment is empty.
    fn record_times(&self, disk: &dyn Storage, base_offset: i64) -> Option<(Timestamp, Timestamp)> {
        let path = self.path.join(format!("{base_offset:020}.timeindex"));
        let last = disk.stat(&path).ok()?.len.checked_sub(time_index::ENTRY_LEN as u64)?;
        let file = disk.open(&path).ok()?;
        let read = |position| {
            let mut entry = [0; time_index::ENTRY_LEN];
            file.fill(&mut entry, position).ok()?;
            time_index::decode(&entry).next().map(|it| it.timestamp)
        };
        read(0).zip(read(last))
    }

    fn is_being_cleaned(&self) -> bool {
        let names = std::fs::read_dir(&self.path).into_iter().flatten().flatten();
        let mut files = names.map(|it| PartitionFile::parse(&it.file_name().to_string_lossy()));
        files.any(|it| matches!(it, PartitionFile::Cleaned { .. }))
    }
}

/// Watches the served volumes for a few seconds, and replaces the estimated rates.
pub(super) fn watch(volumes: &mut [VolumeLoad]) {
    let begun = Instant::now();
    let served = volumes.iter_mut().filter(|it| it.is_served);
    let mut watched: Vec<_> = served.map(|it| (vec![it.tails()], LoadMeter::default(), it)).collect();
    let pause = Duration::from_millis(MIN_MEASURED_MS.unsigned_abs() + 100) / INTERVALS;
    for round in 0..=INTERVALS {
        std::thread::sleep(if round == 0 { Duration::ZERO } else { pause });
        for (tails, meter, volume) in &mut watched {
            if round == INTERVALS / 2 {
                tails.push(volume.tails());
            }
            if let Some(space) = volume.dirs.first().and_then(|dir| space_of(dir)) {
                meter.note(clock::now(), space.used());
            }
        }
    }
    let elapsed = begun.elapsed();
    for (before, meter, volume) in watched {
        let total = meter.forecast(volume.space.free, Vec::new);
        volume.set_rates(&before, elapsed, total.map_or(0, |it| it.bytes_per_s));
    }
}

/// A preallocated segment is longer than what was written to it.
fn written(stat: &FileStat) -> u64 {
    stat.len.min(stat.allocated)
}

fn modified(file: &Listed) -> Timestamp {
    Timestamp(file.stat.mtime_ns.div_euclid(1_000_000))
}

fn segment_of(file: &Listed) -> Option<SegmentTimes> {
    match PartitionFile::parse(&file.name) {
        PartitionFile::Segment { offset, kind: FileKind::Log } => {
            Some(SegmentTimes { base_offset: offset.0, bytes: written(&file.stat), written_at: modified(file) })
        }
        _ => None,
    }
}

fn replica_of(cause: Cause, kind: UsageKind, files: &[Listed]) -> ReplicaLoad {
    let mut replica = ReplicaLoad::new(cause);
    replica.segments = files.iter().filter_map(segment_of).collect();
    replica.segments.order_by_key(|it| it.base_offset);
    let first = replica.segments.first().copied();
    for file in files {
        let name = PartitionFile::parse(&file.name);
        match kind.of_file(&name) {
            UsageKind::Foreign => {}
            of_file if of_file == kind => replica.bytes += file.stat.allocated,
            _ => replica.stale_bytes += file.stat.allocated,
        }
        // Kafka writes a snapshot when it begins a segment, and `partition.metadata` before the first one.
        let precedes = |first: SegmentTimes| match name {
            PartitionFile::Segment { offset, kind: FileKind::Snapshot } => offset.0 == first.base_offset,
            PartitionFile::PartitionMetadata => true,
            _ => false,
        };
        if first.is_some_and(|it| precedes(it) && modified(file) < it.written_at) {
            replica.begun = replica.begun.max(Some(modified(file)));
        }
    }
    replica
}
