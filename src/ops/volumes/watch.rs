//! Samples the volumes of a running broker, and finds the other files that grow on them.
//!
//! A segment's indexes show when its records were written, which gives earlier samples too. No batch is read.
//!
//! `pressure` calls this to measure write rates. A *flood* is a burst of writes that threatens to fill a volume. To
//! *date* a replica is to correct the times of its segments by its records' timestamps, because a copied or fetched
//! file looks newer than its data. A volume is *soon full* if it fills within an hour, but `SOON_SECONDS` is a day.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant, UNIX_EPOCH};

use super::load::ListedVolume;
use crate::disk::{MAX_PARALLEL_READS, RealStorage, Storage, Volume, map_parallel_reads, other_files};
use crate::engine::lock;
use crate::format::file_name::{FileKind, segment_file_name};
use crate::format::{offset_index, time_index};
use crate::ops::clock;
use crate::plan::volumes::{
    FolderSample, Pressure, RecordTimes, ReplicaLoad, SOON_SECONDS, SegmentTimes, VolumeLoad, VolumeSamples,
};
use crate::terms::{Offset, Timestamp};

const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);
/// The time between the first two samples. They decide whether more are needed.
const FIRST_INTERVAL: Duration = Duration::from_millis(400);
/// The first two samples show a flood if their growth would fill the volume within this many seconds.
const FLOOD_SECONDS: u64 = 3600;
/// Writes that would fill a volume within this many seconds are watched until they raise the alarm or end.
const URGENT_SECONDS: u64 = 600;
const MAX_SAMPLING_TIME: Duration = Duration::from_secs(35);
/// A file is being written if it changed in the last this many ms.
pub(super) const WRITING_MS: i64 = 60_000;
/// A search for growing files can cost 50,000 `stat` calls, so the next one waits this many times as long as it took.
const PAUSE_PER_SEARCH: u32 = 100;
/// The search reports this many folders, and each is measured by this many of its entries.
const MAX_FOLDERS: usize = 8;
const MAX_FOLDER_ENTRIES: usize = 10_000;

/// The samples that this process has taken of each volume, by its log dirs. They are global, so that all threads of the
/// dashboard, each with its own `Host`, share one history.
static SAMPLE_HISTORY: Mutex<BTreeMap<Vec<PathBuf>, Arc<Mutex<VolumeHistory>>>> = Mutex::new(BTreeMap::new());

/// The indexes are read for earlier samples in this many replicas of a volume, and only in segments of at least
/// `MIN_SEGMENT_BYTES`.
const MAX_INDEXED_REPLICAS: usize = 32;
const MIN_SEGMENT_BYTES: u64 = 256 << 10;
/// The records show when a segment was written if the newest is at most this many ms from the time of the file.
const MAX_LAG_MS: u64 = 30_000;

/// When the volumes of a running broker are sampled, and for how long.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum VolumeSampling {
    /// Only if a volume may fill, judging by its segments' times or by files that are not Kafka's, or if an emergency
    /// quota is in effect. Without a recent sample, that takes 0.4 seconds, or 3 if the first samples contradict the
    /// segments' times. A flood of other files is watched for longer, because only samples show how long it lasts.
    IfTight,
    /// Once, by a caller that comes back for more or must not wait.
    Once,
    /// For 3 seconds, and then while writes that have just begun may be a flood.
    UntilDecided,
}

#[derive(Default)]
struct VolumeHistory {
    samples: VolumeSamples,
    /// The earliest time for the next search for growing files that are not Kafka's.
    next_search: Option<Instant>,
}

/// Checks whether this process has sampled the volume before.
pub(super) fn has_history(load: &VolumeLoad) -> bool {
    lock(&SAMPLE_HISTORY).contains_key(&load.dirs)
}

/// Checks whether the newest writes would fill the volume within `URGENT_SECONDS`, but have not lasted long enough for
/// the forecast to call it soon full.
fn is_undecided(pressure: &Pressure) -> bool {
    !pressure.is_soon_full() && pressure.projection.lasts_under_new_writes().is_some_and(|left| left < URGENT_SECONDS)
}

/// Samples the volumes that the broker writes to (`is_served`) until `examine` is satisfied for all of them, or for
/// `MAX_SAMPLING_TIME`. Each volume also gets the earlier samples of this process.
pub(super) fn sample_volumes(volumes: &mut [ListedVolume], examine: VolumeSampling) {
    let begun = Instant::now();
    let mut first_samples = Vec::new();
    for round in 0.. {
        let mut is_done = true;
        let served = volumes.iter_mut().filter(|volume| volume.load.is_served && volume.load.replicas.is_some());
        for (index, volume) in served.enumerate() {
            let is_current = sample(volume);
            if round == 0 {
                first_samples.push(FirstSample::of(&volume.load));
            }
            let first = first_samples.get(index);
            is_done &= match examine {
                // The samples show the current rates. Only an undecided flood of other files needs more of them.
                VolumeSampling::IfTight if is_current => {
                    let is_flooded = first.is_some_and(|first| first.has_other_growth(&volume.load, URGENT_SECONDS));
                    !(is_flooded && is_undecided(&Pressure::assess(&volume.load)))
                }
                // The rates need more samples, unless the second one confirms the forecast from the segments' times.
                VolumeSampling::IfTight => {
                    round == 1 && first.is_some_and(|first| first.confirms_file_times(&volume.load))
                }
                VolumeSampling::Once => true,
                VolumeSampling::UntilDecided => is_current && !is_undecided(&Pressure::assess(&volume.load)),
            };
        }
        if is_done || begun.elapsed() > MAX_SAMPLING_TIME {
            return;
        }
        std::thread::sleep(if round == 0 { FIRST_INTERVAL } else { SAMPLE_INTERVAL });
    }
}

/// The sizes in the first sample of a volume.
struct FirstSample {
    at: Instant,
    log_bytes: u64,
    other_bytes: u64,
}

impl FirstSample {
    fn of(load: &VolumeLoad) -> Self {
        let log_bytes = load.replicas().map(ReplicaLoad::log_bytes).sum();
        Self { at: Instant::now(), log_bytes, other_bytes: load.other_bytes() }
    }

    /// Checks whether `bytes` since this sample are a rate that uses up the free space of `load` within `seconds`.
    fn fills_within(&self, load: &VolumeLoad, bytes: u64, seconds: u64) -> bool {
        u128::from(bytes) * u128::from(seconds) * 1000 > u128::from(load.space.free) * self.at.elapsed().as_millis()
    }

    /// Checks whether other files than Kafka's have since grown at a rate that fills the volume within `seconds`.
    fn has_other_growth(&self, load: &VolumeLoad, seconds: u64) -> bool {
        self.fills_within(load, load.other_bytes().saturating_sub(self.other_bytes), seconds)
    }

    /// Checks whether the growth until the sample `load` agrees with the forecast from the segments' times. If that is
    /// "soon full", the growth must fill the volume within a day. Otherwise the growth must not be a flood.
    fn confirms_file_times(&self, load: &VolumeLoad) -> bool {
        // Only samples show what a quota lets through, and which other file grows.
        if load.quota.is_some() || self.has_other_growth(load, SOON_SECONDS) {
            return false;
        }
        let written = Self::of(load).log_bytes.saturating_sub(self.log_bytes);
        if is_soon_full_by_records(load) {
            self.fills_within(load, written, SOON_SECONDS)
        } else {
            !self.fills_within(load, written, FLOOD_SECONDS)
        }
    }
}

/// Checks whether the volume is soon full even after dating its replicas. Copied files alone look like a flood.
fn is_soon_full_by_records(load: &VolumeLoad) -> bool {
    if !Pressure::assess(load).is_soon_full() {
        return false;
    }
    let mut dated = load.clone();
    date_by_records(&mut dated);
    Pressure::assess(&dated).is_soon_full()
}

/// Takes one sample, and searches for growing files if neither the partitions nor the known folders explain the
/// volume's growth. Returns whether the samples now show the current rates.
fn sample(volume: &mut ListedVolume) -> bool {
    let history = Arc::clone(lock(&SAMPLE_HISTORY).entry(volume.load.dirs.clone()).or_default());
    let mut history = lock(&history);
    let mut dirs: BTreeSet<PathBuf> = history.samples.folders().map(Path::to_owned).collect();
    if history.samples.has_unnamed_growth(volume.load.space.free)
        && history.next_search.is_none_or(|at| at <= Instant::now())
    {
        let begun = Instant::now();
        dirs.extend(written_folders(&volume.load.dirs));
        history.next_search = Some(begun + begun.elapsed() * PAUSE_PER_SEARCH);
    }
    let now = clock::now();
    volume.refresh(now);
    let folders: Vec<FolderSample> = dirs.into_iter().filter_map(|dir| folder_sample(dir, now)).collect();
    history.samples.record(&mut volume.load, &folders);
    history.samples.is_current(now)
}

/// Returns the folders of the largest files that are being written on the volume of `log_dirs`.
fn written_folders(log_dirs: &[PathBuf]) -> Vec<PathBuf> {
    let Some(Ok(volume)) = log_dirs.first().map(|dir| Volume::of(dir)) else {
        return Vec::new();
    };
    let real: Vec<PathBuf> = log_dirs.iter().filter_map(|dir| dir.canonicalize().ok()).collect();
    let since = clock::now().0 - WRITING_MS;
    let written =
        other_files(&volume.mount_point, &real, &mut |_| true).into_iter().filter(|file| file.modified.0 >= since);
    written.map(|file| file.dir).take(MAX_FOLDERS).collect()
}

/// Measures the files of a folder together, so that a rotation is no growth. Returns `None` if none is being written.
fn folder_sample(dir: PathBuf, now: Timestamp) -> Option<FolderSample> {
    let entries = std::fs::read_dir(&dir).ok()?.flatten().take(MAX_FOLDER_ENTRIES);
    let files =
        entries.filter_map(|entry| Some((entry.path(), entry.metadata().ok().filter(std::fs::Metadata::is_file)?)));
    let files: Vec<_> = files.collect();
    let size = |metadata: &std::fs::Metadata| metadata.len().min(metadata.blocks().saturating_mul(512));
    let written = files.iter().filter(|(_, metadata)| metadata.mtime().saturating_mul(1000) >= now.0 - WRITING_MS);
    let (file, metadata) = written.max_by_key(|(_, metadata)| size(metadata))?;
    let created =
        metadata.created().ok().and_then(|at| i64::try_from(at.duration_since(UNIX_EPOCH).ok()?.as_millis()).ok());
    Some(FolderSample {
        dir,
        bytes: files.iter().map(|(_, metadata)| size(metadata)).sum(),
        file: file.clone(),
        file_bytes: size(metadata),
        created: created.map(Timestamp),
    })
}

/// Opens an index with entries of `LEN` bytes. Returns their number, and the function that reads one.
fn open_index<const LEN: usize>(
    dir: &Path,
    base_offset: i64,
    kind: FileKind,
) -> Option<(u64, impl Fn(u64) -> Option<[u8; LEN]> + use<LEN>)> {
    let path = dir.join(segment_file_name(Offset(base_offset), kind));
    let file = RealStorage.open(&path).ok()?;
    let count = file.opened_len().ok()? / LEN as u64;
    let read = move |number: u64| {
        let mut entry = [0; LEN];
        file.fill(&mut entry, number * LEN as u64).ok()?;
        // The rest of a preallocated index is empty.
        (entry != [0; LEN]).then_some(entry)
    };
    Some((count, read))
}

/// Returns the last of `count` entries for which `holds` is true, by binary search. It must be true for all before it.
fn last_where(count: u64, holds: impl Fn(u64) -> bool) -> Option<u64> {
    let mut low = 0;
    let mut high = count;
    while low < high {
        let middle = u64::midpoint(low, high);
        if holds(middle) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    low.checked_sub(1)
}

/// Reads the first and the last entry of a time index.
fn record_times(dir: &Path, base_offset: i64) -> Option<RecordTimes> {
    let (count, read) = open_index::<{ time_index::ENTRY_LEN }>(dir, base_offset, FileKind::TimeIndex)?;
    let time = |number| {
        time_index::decode(&read(number)?).next().map(|entry| entry.timestamp).filter(|timestamp| timestamp.0 > 0)
    };
    Some(RecordTimes { oldest: time(0)?, newest: time(count.checked_sub(1)?) })
}

/// Searches a preallocated time index for its last entry.
fn newest_time(replica: &ReplicaLoad, base_offset: i64) -> Option<Timestamp> {
    let (count, read) = open_index::<{ time_index::ENTRY_LEN }>(&replica.path, base_offset, FileKind::TimeIndex)?;
    let last = read(last_where(count, |number| read(number).is_some())?)?;
    time_index::decode(&last).next().map(|entry| entry.timestamp).filter(|at| at.0 > 0)
}

/// Corrects the segment times of the busiest replicas by the record timestamps in their time indexes.
pub(super) fn date_by_records(load: &mut VolumeLoad) {
    let replicas: Vec<_> = load.replicas_to_date().map(end_segments).collect();
    with_read_ahead(&replicas, |read| load.date_by_records(read));
}

/// Dates the replicas that `date_by_records` has left out, if they were written in the last day.
pub(super) fn date_remaining_replicas(load: &mut VolumeLoad) {
    let first_only = |(dir, [first, _]): EndSegments| (dir, [first, None]);
    let replicas: Vec<_> = load.undated_replicas().map(end_segments).map(first_only).collect();
    with_read_ahead(&replicas, |read| load.date_small_replicas(read));
}

/// A partition dir, with the base offsets of its first segment and of its last closed one, which is second to last.
type EndSegments = (PathBuf, [Option<i64>; 2]);

fn end_segments(replica: &mut ReplicaLoad) -> EndSegments {
    let mut closed = replica.segments.iter().map(|segment| segment.base_offset);
    (replica.path.clone(), [closed.next(), closed.nth_back(1)])
}

/// Calls `date` with a function that returns the record times of a segment. The first call for a replica reads the time
/// indexes of its whole group of `MAX_PARALLEL_READS` replicas in parallel, so that the waits for the disk overlap.
fn with_read_ahead(replicas: &[EndSegments], date: impl FnOnce(&dyn Fn(&ReplicaLoad, i64) -> Option<RecordTimes>)) {
    let index_by_dir: HashMap<_, _> = replicas.iter().enumerate().map(|(at, (dir, _))| (dir.as_os_str(), at)).collect();
    let groups: Vec<_> = replicas.chunks(MAX_PARALLEL_READS).map(|group| (group, OnceCell::new())).collect();
    let read_ahead = |dir: &Path, base_offset| {
        let at = index_by_dir.get(dir.as_os_str())?;
        let (group, times) = groups.get(at / MAX_PARALLEL_READS)?;
        let read =
            || map_parallel_reads(group, |(dir, ends)| ends.map(|end| end.map(|base| (base, record_times(dir, base)))));
        let ends = times.get_or_init(read).get(at % MAX_PARALLEL_READS)?;
        ends.iter().flatten().find(|(base, _)| *base == base_offset).map(|(_, times)| *times)
    };
    date(&|replica, base| {
        let mut times = read_ahead(&replica.path, base).unwrap_or_else(|| record_times(&replica.path, base))?;
        // An active segment's preallocated index has an empty last entry. If it looks copied, search for the real one.
        if times.newest.is_none() && replica.begins_with_old_records(times.oldest) {
            times.newest = newest_time(replica, base).filter(|newest| *newest > times.oldest);
        }
        Some(times)
    });
}

/// Dates the active segments that the broker has fetched since it `started`.
pub(super) fn date_fetched_ends(load: &mut VolumeLoad, started: Timestamp) {
    let now = load.now;
    for replica in load.replicas_to_date().take(MAX_INDEXED_REPLICAS) {
        replica.date_fetched_end(started, now, newest_time);
    }
}

/// Adds how the newest segments grew before they were first sampled. Their files show only the average.
pub(super) fn add_earlier_samples(load: &mut VolumeLoad) {
    let mut replicas = load.busiest();
    replicas.truncate(MAX_INDEXED_REPLICAS);
    let found = map_parallel_reads(&replicas, |replica| {
        replica.earlier_samples(|segment| indexed_sizes(replica, segment).unwrap_or_default())
    });
    for (replica, earlier) in replicas.into_iter().zip(found) {
        replica.samples.splice(..0, earlier);
    }
}

/// Returns earlier sizes of a segment, newest first and ever further apart.
///
/// The time index maps a time to an offset, and the offset index maps that to a size. Returns `None` for a small
/// segment, and if the records' timestamps are not the times of writing.
fn indexed_sizes(replica: &ReplicaLoad, segment: SegmentTimes) -> Option<Vec<(Timestamp, u64)>> {
    if segment.bytes < MIN_SEGMENT_BYTES {
        return None;
    }
    let (time_count, read_time) =
        open_index::<{ time_index::ENTRY_LEN }>(&replica.path, segment.base_offset, FileKind::TimeIndex)?;
    let (mut offset_count, read_offset) =
        open_index::<{ offset_index::ENTRY_LEN }>(&replica.path, segment.base_offset, FileKind::Index)?;
    let time = |number| time_index::decode(&read_time(number)?).next();
    let offset = |number| offset_index::decode(&read_offset(number)?).next();
    let last = last_where(time_count, |number| time(number).is_some())?;
    if time(last)?.timestamp.0.abs_diff(segment.written_at.0) > MAX_LAG_MS {
        return None;
    }
    let distances = std::iter::successors(Some(1_u64), |distance| Some(distance + distance.div_ceil(2)));
    let sizes = distances.map_while(|distance| {
        let entry = time(last.checked_sub(distance)?)?;
        let found = last_where(offset_count, |number| {
            offset(number).is_some_and(|indexed| indexed.relative_offset <= entry.relative_offset)
        })?;
        offset_count = found + 1;
        // The batch of that time ends where the next entry begins, to within one interval of the index.
        Some((entry.timestamp, u64::try_from(offset(found + 1)?.position).ok()?))
    });
    Some(sizes.collect())
}
