//! The large demo: the embedded broker with added partitions of any total size, some of them damaged.

use std::fs::{self};
use std::io::Write as _;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use super::template::Template;
use super::tree::{DemoError, DemoTree, write_crashed};
use crate::disk::{VolumeSpace, files};
use crate::format::file_name::{
    FileKind, HIGH_WATERMARK_CHECKPOINT, LEADER_EPOCH_CHECKPOINT, PARTITION_METADATA, segment_file_name,
};
use crate::format::leader_epoch_checkpoint::{self, EpochEntry};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::format::{offset_index, producer_snapshot, time_index};
use crate::log::SegmentLimits;
use crate::terms::{LeaderEpoch, Offset, TopicPartition};

/// The topics whose batches are repeated. They cover every codec and both timestamp types.
pub(super) const TOPICS: [&str; 6] = ["clicks", "metrics", "audit", "invoices", "telemetry", "notifications"];
/// The number of partitions added to each topic.
pub(super) const PARTITIONS: u64 = 8;
/// The number of the first new partition.
pub(super) const FIRST: i32 = 10;
/// The approximate number of segments per partition.
const SEGMENTS: u64 = 4;
const MIN_SEGMENT: u64 = 64 << 10;
const MAX_SEGMENT: u64 = 64 << 20;
/// The size of the preallocated indexes of an active segment.
const LIMITS: SegmentLimits = SegmentLimits { index_interval_bytes: 4096, segment_index_bytes: 10 << 20 };

/// The parameters of the large demo.
#[derive(Debug, Clone, Copy)]
pub struct LargeSpec<'a> {
    /// The approximate total size of the added records, in bytes.
    pub size: u64,
    /// A flag that another thread sets to cancel the writing.
    pub cancel: &'a AtomicBool,
}

/// The damage that an added partition receives.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Damage {
    None,
    /// The last batch is incomplete.
    Torn,
    /// Zeros follow the last batch.
    Zeros,
    /// One bit of a batch in the middle of the second segment is flipped.
    Flipped,
}

impl Damage {
    /// Assigns damage to partitions deterministically.
    fn of(number: u64) -> Self {
        match number % 12 {
            3 => Self::Torn,
            6 => Self::Zeros,
            9 => Self::Flipped,
            _ => Self::None,
        }
    }
}

/// Unpacks the broker into `folder` and adds partitions. `on_progress` receives the bytes written and the total.
///
/// # Errors
///
/// Fails on an I/O error, on too little free space, or when it is canceled.
pub fn write_large(
    folder: &Path,
    spec: LargeSpec<'_>,
    on_progress: &mut dyn FnMut(u64, u64),
) -> Result<DemoTree, DemoError> {
    let free = VolumeSpace::of(folder).map_err(crate::disk::UnpackError::from)?.free;
    // Leave space for the indexes of the new segments and for the files that a recovery writes.
    let needed = spec.size + spec.size / 20 + (64 << 20);
    if free < needed {
        return Err(DemoError::NoSpace { path: folder.to_owned(), needed, free });
    }
    let tree = write_crashed(folder)?;
    let all = TOPICS.len() as u64 * PARTITIONS;
    let each = spec.size / all;
    let segment = (each / SEGMENTS).clamp(MIN_SEGMENT, MAX_SEGMENT);
    let mut writer = Writer { spec, on_progress, written: 0, ends: vec![Vec::new(); tree.log_dirs.len()] };
    let mut number = 0;
    for topic in TOPICS {
        let source = read_topic(&tree, topic)?;
        let len = usize::try_from(segment).unwrap_or(usize::MAX);
        let mut template =
            Template::new(&source.records, len, LIMITS).ok_or(DemoError::Missing("batch that can be repeated"))?;
        for partition in (FIRST..).take(usize::try_from(PARTITIONS).unwrap_or(0)) {
            let at = usize::try_from(number).unwrap_or(0) % tree.log_dirs.len().max(1);
            let Some(dir) = tree.log_dirs.get(at) else {
                continue;
            };
            let name = TopicPartition::new(topic, partition);
            let dir = dir.join(name.to_string());
            let end = writer.partition(&dir, &source, &mut template, each, Damage::of(number))?;
            if let Some(ends) = writer.ends.get_mut(at) {
                ends.push((name, end));
            }
            number += 1;
        }
    }
    add_high_watermarks(&tree, &writer.ends)?;
    Ok(tree)
}

/// A topic of the embedded broker.
struct Source {
    records: Vec<u8>,
    metadata: Vec<u8>,
}

/// Returns the directory of partition 0 of `topic`.
pub(super) fn find_partition(tree: &DemoTree, topic: &str) -> Result<PathBuf, DemoError> {
    tree.log_dirs
        .iter()
        .map(|dir| dir.join(format!("{topic}-0")))
        .find(|dir| dir.is_dir())
        .ok_or(DemoError::Missing("topic to repeat"))
}

fn read_topic(tree: &DemoTree, topic: &str) -> Result<Source, DemoError> {
    let dir = find_partition(tree, topic)?;
    let mut logs: Vec<PathBuf> = fs::read_dir(&dir)
        .map_err(DemoError::at(&dir))?
        .filter_map(|entry| Some(entry.ok()?.path()))
        .filter(|path| path.extension().is_some_and(|suffix| suffix == "log"))
        .collect();
    logs.sort();
    let mut records = Vec::new();
    for path in logs {
        // The last batch may be torn. Everything from the first invalid batch on is ignored.
        records.extend(fs::read(&path).map_err(DemoError::at(&path))?);
    }
    let path = dir.join(PARTITION_METADATA);
    let metadata = fs::read(&path).map_err(DemoError::at(&path))?;
    Ok(Source { records, metadata })
}

struct Writer<'a> {
    spec: LargeSpec<'a>,
    on_progress: &'a mut dyn FnMut(u64, u64),
    written: u64,
    /// The high watermarks to write, by log dir.
    ends: Vec<Vec<(TopicPartition, Offset)>>,
}

impl Writer<'_> {
    /// Writes a partition of `size` bytes and returns its high watermark.
    fn partition(
        &mut self,
        dir: &Path,
        source: &Source,
        template: &mut Template,
        size: u64,
        damage: Damage,
    ) -> Result<Offset, DemoError> {
        files::create_dir(dir, 0o777).map_err(DemoError::at(dir))?;
        write(&dir.join(PARTITION_METADATA), &source.metadata)?;
        let epochs = leader_epoch_checkpoint::encode(&[EpochEntry { epoch: LeaderEpoch(0), start_offset: Offset(0) }]);
        write(&dir.join(LEADER_EPOCH_CHECKPOINT), &epochs)?;
        let mut base = Offset(0);
        let mut left = usize::try_from(size).unwrap_or(usize::MAX);
        let mut segment = 0;
        loop {
            if self.spec.cancel.load(Ordering::Relaxed) {
                return Err(DemoError::Cancelled);
            }
            let (len, offsets) = template.up_to(left);
            if len == 0 {
                break;
            }
            let last = left - len < template.bytes().len() / 8;
            template.move_to(base);
            let here = match damage {
                Damage::Flipped if segment == 1 => damage,
                Damage::Torn | Damage::Zeros if last => damage,
                _ => Damage::None,
            };
            write_segment(dir, template, base, len, last, here)?;
            if base.0 > 0 {
                let path = dir.join(segment_file_name(base, FileKind::Snapshot));
                write(&path, &producer_snapshot::encode(&[]))?;
            }
            // The broker never acknowledged a batch that it did not finish writing.
            base = base.plus(match here {
                Damage::Torn => template.up_to(len - 1).1,
                _ => offsets,
            });
            left -= len;
            segment += 1;
            self.written += len as u64;
            (self.on_progress)(self.written, self.spec.size);
            if last {
                break;
            }
        }
        Ok(base)
    }
}

/// Writes one segment with its indexes. The active segment's indexes are preallocated, as a broker leaves them.
fn write_segment(
    dir: &Path,
    template: &Template,
    base: Offset,
    len: usize,
    last: bool,
    damage: Damage,
) -> Result<(), DemoError> {
    let path = dir.join(segment_file_name(base, FileKind::Log));
    let file = files::create(&path, files::SHARED).map_err(DemoError::at(&path))?;
    let bytes = template.bytes().get(..len).unwrap_or_default();
    let damaged = || -> std::io::Result<()> {
        (&file).write_all(bytes)?;
        match damage {
            Damage::None => Ok(()),
            Damage::Torn => file.set_len((len as u64).saturating_sub(23)),
            Damage::Zeros => file.set_len(len as u64 + 8192),
            Damage::Flipped => {
                let at = template.middle(len) + 70;
                let byte = bytes.get(at).copied().unwrap_or(0) ^ 0x10;
                file.write_all_at(&[byte], at as u64)
            }
        }
    };
    damaged().map_err(DemoError::at(&path))?;
    let offsets: Vec<u8> = offset_index::decode(&template.offset_index)
        .filter(|entry| usize::try_from(entry.position).is_ok_and(|at| at < len))
        .fold(Vec::new(), |mut out, entry| {
            entry.encode_into(&mut out);
            out
        });
    let index = dir.join(segment_file_name(base, FileKind::Index));
    let times = dir.join(segment_file_name(base, FileKind::TimeIndex));
    if !last {
        write(&index, &offsets)?;
        return write(&times, &template.time_index);
    }
    let size = u64::from(LIMITS.segment_index_bytes.unsigned_abs());
    write_sparse(&index, &offsets, size)?;
    let newest = offset_index::decode(&offsets).last().map_or(0, |entry| entry.relative_offset);
    let entries: Vec<u8> = time_index::decode(&template.time_index)
        .filter(|entry| entry.relative_offset <= newest)
        .fold(Vec::new(), |mut out, entry| {
            entry.encode_into(&mut out);
            out
        });
    write_sparse(&times, &entries, size / 12 * 12)
}

fn write(path: &Path, bytes: &[u8]) -> Result<(), DemoError> {
    files::write(path, bytes).map_err(DemoError::at(path))
}

fn write_sparse(path: &Path, bytes: &[u8], len: u64) -> Result<(), DemoError> {
    write(path, bytes)?;
    files::edit(path).and_then(|file| file.set_len(len)).map_err(DemoError::at(path))
}

/// Adds the new partitions to the high watermark checkpoints. They get no recovery point, so recovery reads them in
/// full.
fn add_high_watermarks(tree: &DemoTree, ends: &[Vec<(TopicPartition, Offset)>]) -> Result<(), DemoError> {
    for (dir, ends) in tree.log_dirs.iter().zip(ends) {
        let path = dir.join(HIGH_WATERMARK_CHECKPOINT);
        let bytes = fs::read(&path).unwrap_or_default();
        let known = OffsetCheckpoint::parse(&bytes).unwrap_or_default();
        let checkpoint = OffsetCheckpoint::new([known.entries(), ends].concat());
        write(&path, &checkpoint.encode())?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn damage_is_spread_the_same_way_each_time() {
        let damaged = (0..48).filter(|n| Damage::of(*n) != Damage::None).count();
        assert_eq!(damaged, 12);
    }

    #[test]
    fn cancellation_stops_the_writing() {
        let folder = tempfile::tempdir().unwrap();
        let spec = LargeSpec { size: 4 << 20, cancel: &AtomicBool::new(true) };
        let error = write_large(folder.path(), spec, &mut |_, _| {}).unwrap_err();
        assert!(matches!(error, DemoError::Cancelled), "{error}");
    }
}
