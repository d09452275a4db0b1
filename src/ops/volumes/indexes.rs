//! Reads from a segment's indexes when its records were written. No batch is read.

use std::cell::OnceCell;
use std::collections::HashMap;
use std::path::{Path, PathBuf};

use crate::disk::{MAX_WAITING, RealStorage, Storage, map_while_waiting};
use crate::format::file_name::{FileKind, segment_file_name};
use crate::format::{offset_index, time_index};
use crate::plan::volumes::{RecordTimes, ReplicaLoad, SegmentTimes, VolumeLoad};
use crate::terms::{Offset, Timestamp};

/// The growth within a segment is read for this many replicas of a volume, from this size of the segment on.
const MAX_REPLICAS: usize = 32;
const MIN_SEGMENT_BYTES: u64 = 256 << 10;
/// The records show when a segment was written if the newest is at most this many ms from the time of the file.
const MAX_LAG_MS: u64 = 30_000;

/// Opens an index with entries of `LEN` bytes. Returns their number, and the function that reads one.
fn open<const LEN: usize>(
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

/// Returns the last of `count` entries that `holds`, which all before it must too.
fn last_where(count: u64, holds: impl Fn(u64) -> bool) -> Option<u64> {
    let mut low = 0;
    let mut high = count;
    while low < high {
        let middle = u64::midpoint(low, high);
        (low, high) = if holds(middle) { (middle + 1, high) } else { (low, middle) };
    }
    low.checked_sub(1)
}

/// Reads the first and the last entry of a time index.
fn record_times(dir: &Path, base_offset: i64) -> Option<RecordTimes> {
    let (count, read) = open::<{ time_index::ENTRY_LEN }>(dir, base_offset, FileKind::TimeIndex)?;
    let time = |number| {
        time_index::decode(&read(number)?).next().map(|entry| entry.timestamp).filter(|timestamp| timestamp.0 > 0)
    };
    Some(RecordTimes { oldest: time(0)?, newest: time(count.checked_sub(1)?) })
}

/// Searches a preallocated time index for its last entry.
fn newest_time(replica: &ReplicaLoad, base_offset: i64) -> Option<Timestamp> {
    let (count, read) = open::<{ time_index::ENTRY_LEN }>(&replica.path, base_offset, FileKind::TimeIndex)?;
    let last = read(last_where(count, |number| read(number).is_some())?)?;
    time_index::decode(&last).next().map(|entry| entry.timestamp).filter(|at| at.0 > 0)
}

/// Dates the busiest replicas.
pub(super) fn date_by_records(load: &mut VolumeLoad) {
    let replicas: Vec<_> = load.datable().map(ends_of).collect();
    with_read_ahead(&replicas, |read| load.date_by_records(read));
}

/// Dates the other replicas that were written in the last day.
pub(super) fn date_the_rest(load: &mut VolumeLoad) {
    let first_only = |(dir, [first, _]): Ends| (dir, [first, None]);
    let replicas: Vec<_> = load.undated().map(ends_of).map(first_only).collect();
    with_read_ahead(&replicas, |read| load.date_the_rest(read));
}

/// A partition dir, with the base offsets of its first and its last closed segment.
type Ends = (PathBuf, [Option<i64>; 2]);

fn ends_of(replica: &mut ReplicaLoad) -> Ends {
    let mut closed = replica.segments.iter().map(|segment| segment.base_offset);
    (replica.path.clone(), [closed.next(), closed.nth_back(1)])
}

/// Gives `date` a reader of time indexes that reads the ends of many `replicas` at once.
fn with_read_ahead(replicas: &[Ends], date: impl FnOnce(&dyn Fn(&ReplicaLoad, i64) -> Option<RecordTimes>)) {
    let places: HashMap<_, _> = replicas.iter().enumerate().map(|(at, (dir, _))| (dir.as_os_str(), at)).collect();
    let groups: Vec<_> = replicas.chunks(MAX_WAITING).map(|group| (group, OnceCell::new())).collect();
    let read_ahead = |dir: &Path, base_offset| {
        let at = places.get(dir.as_os_str())?;
        let (group, times) = groups.get(at / MAX_WAITING)?;
        let read =
            || map_while_waiting(group, |(dir, ends)| ends.map(|end| end.map(|base| (base, record_times(dir, base)))));
        times
            .get_or_init(read)
            .get(at % MAX_WAITING)?
            .iter()
            .flatten()
            .find(|dated| dated.0 == base_offset)
            .map(|dated| dated.1)
    };
    date(&|replica, base| {
        let mut times = read_ahead(&replica.path, base).unwrap_or_else(|| record_times(&replica.path, base))?;
        if times.newest.is_none() && replica.begins_with_old_records(times.oldest) {
            times.newest = newest_time(replica, base).filter(|newest| *newest > times.oldest);
        }
        Some(times)
    });
}

/// Dates the active segments that the broker has fetched since it `started`.
pub(super) fn date_fetched_ends(load: &mut VolumeLoad, started: Timestamp) {
    let now = load.now;
    for replica in load.datable().take(MAX_REPLICAS) {
        replica.date_fetched_end(started, now, newest_time);
    }
}

/// Adds how the newest segments grew before they were first sampled. Their files show only the average.
pub(super) fn add_earlier_samples(load: &mut VolumeLoad) {
    let mut replicas = load.busiest();
    replicas.truncate(MAX_REPLICAS);
    let found = map_while_waiting(&replicas, |replica| {
        replica.earlier_samples(|segment| indexed_sizes(replica, segment).unwrap_or_default())
    });
    for (replica, earlier) in replicas.into_iter().zip(found) {
        replica.samples.splice(..0, earlier);
    }
}

/// Returns earlier sizes of a segment, newest first and ever further apart.
fn indexed_sizes(replica: &ReplicaLoad, segment: SegmentTimes) -> Option<Vec<(Timestamp, u64)>> {
    if segment.bytes < MIN_SEGMENT_BYTES {
        return None;
    }
    let (times, read_time) =
        open::<{ time_index::ENTRY_LEN }>(&replica.path, segment.base_offset, FileKind::TimeIndex)?;
    let (mut offsets, read_offset) =
        open::<{ offset_index::ENTRY_LEN }>(&replica.path, segment.base_offset, FileKind::Index)?;
    let time = |number| time_index::decode(&read_time(number)?).next();
    let offset = |number| offset_index::decode(&read_offset(number)?).next();
    let last = last_where(times, |number| time(number).is_some())?;
    time(last).filter(|entry| entry.timestamp.0.abs_diff(segment.written_at.0) <= MAX_LAG_MS)?;
    let distances = std::iter::successors(Some(1_u64), |distance| Some(distance + distance.div_ceil(2)));
    let sizes = distances.map_while(|distance| {
        let entry = time(last.checked_sub(distance)?)?;
        let found = last_where(offsets, |number| {
            offset(number).is_some_and(|indexed| indexed.relative_offset <= entry.relative_offset)
        })?;
        offsets = found + 1;
        // The batch of that time ends where the next entry begins, to within one interval of the index.
        Some((entry.timestamp, u64::try_from(offset(found + 1)?.position).ok()?))
    });
    Some(sizes.collect())
}
