//! Finds the records that are still intact on some disk, without krescue's code.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

pub(super) const HIGH_WATERMARKS: &str = "replication-offset-checkpoint";
const SECTOR: usize = 4096;
const HEADER: usize = 61;

/// What the disks hold of each partition.
#[derive(Debug, Clone, Default)]
pub(super) struct Intact {
    /// The offsets that are in a batch with a valid checksum.
    pub(super) offsets: BTreeMap<String, BTreeSet<i64>>,
    /// The highest checkpointed high watermark.
    pub(super) high_watermarks: BTreeMap<String, i64>,
}

impl Intact {
    /// Reads every segment in `log_dirs`. A file that a running broker deletes meanwhile is left out.
    pub(super) fn survey(log_dirs: impl Iterator<Item = PathBuf>) -> Self {
        let mut intact = Self::default();
        for dir in log_dirs.flat_map(|dir| entries(&dir)) {
            // A stray partition is named `orders-0.ID-stray`.
            let name = dir.file_name().unwrap().to_str().unwrap();
            let partition = name.split('.').next().unwrap();
            if let Some(offset) = checkpoint(&dir, HIGH_WATERMARKS) {
                let highest = intact.high_watermarks.entry(partition.to_owned()).or_default();
                *highest = offset.max(*highest);
            }
            for segment in segments(&dir) {
                let bytes = fs::read(&segment).unwrap_or_else(|_| readable_sectors(&segment));
                let offsets = intact.offsets.entry(partition.to_owned()).or_default();
                add_valid_batches(&bytes, offsets);
            }
        }
        intact
    }

    pub(super) fn contains(&self, partition: &str, offset: i64) -> bool {
        self.offsets.get(partition).is_some_and(|offsets| offsets.contains(&offset))
    }

    /// Checks whether no later batch and no checkpoint shows that `offset` has existed.
    pub(super) fn has_no_trace_of(&self, partition: &str, offset: i64) -> bool {
        let last = self.offsets.get(partition).and_then(BTreeSet::last);
        let high_watermark = self.high_watermarks.get(partition);
        last.is_none_or(|last| *last < offset) && high_watermark.is_none_or(|watermark| *watermark <= offset)
    }
}

/// Returns the entry of the partition in `dir` in the checkpoint file `name` beside it.
pub(super) fn checkpoint(dir: &Path, name: &str) -> Option<i64> {
    let (topic, number) = dir.file_name()?.to_str()?.rsplit_once('-')?;
    let key = format!("{topic} {number} ");
    let text = fs::read_to_string(dir.with_file_name(name)).ok()?;
    let offset = text.lines().find_map(|line| line.strip_prefix(&key))?;
    offset.parse().ok()
}

/// Returns the `.log` files of a partition dir, oldest first.
pub(super) fn segments(dir: &Path) -> Vec<PathBuf> {
    let mut files = entries(dir);
    files.retain(|path| path.extension().is_some_and(|extension| extension == "log"));
    files
}

/// Returns those `files` of the partition in `dir` that a startup reads after a crash.
pub(super) fn unflushed(dir: &Path, mut files: Vec<PathBuf>) -> Vec<PathBuf> {
    let point = checkpoint(dir, "recovery-point-offset-checkpoint").unwrap_or(0);
    let below = files.partition_point(|file| base_offset(file) <= point);
    files.split_off(below.saturating_sub(1))
}

pub(super) fn base_offset(segment: &Path) -> i64 {
    let stem = segment.file_stem().unwrap();
    stem.to_str().unwrap().parse().unwrap()
}

pub(super) fn entries(dir: &Path) -> Vec<PathBuf> {
    let listed = fs::read_dir(dir).into_iter().flatten().flatten();
    let mut paths: Vec<_> = listed.map(|entry| entry.path()).collect();
    paths.sort();
    paths
}

/// Tries every position, so that the batches after a damaged one are found too.
pub(super) fn add_valid_batches(bytes: &[u8], offsets: &mut BTreeSet<i64>) {
    let mut position = 0;
    while let Some(header) = bytes.get(position..position + HEADER) {
        let int = |at: usize| u32::from_be_bytes(*header[at..].first_chunk().unwrap());
        let end = position + 12 + int(8) as usize;
        let checked = bytes.get(position + 21..end).filter(|_| header[16] == 2);
        if checked.is_some_and(|covered| covered.len() >= HEADER - 21 && crc32c::crc32c(covered) == int(17)) {
            let base = i64::from_be_bytes(*header.first_chunk().unwrap());
            offsets.extend(base..=base.saturating_add(int(23).into()));
            position = end;
        } else {
            position += 1;
        }
    }
}

/// Reads a file past the page cache, which fails many sectors at once. A bad sector reads as zeros.
fn readable_sectors(path: &Path) -> Vec<u8> {
    let direct = rustix::fs::OFlags::DIRECT.bits().cast_signed();
    let Ok(file) = File::options().read(true).custom_flags(direct).open(path) else {
        return Vec::new();
    };
    let mut buffer = vec![0; 2 * SECTOR];
    let aligned = buffer.as_ptr().align_offset(SECTOR);
    let sector = &mut buffer[aligned..aligned + SECTOR];
    let mut bytes = Vec::new();
    for position in (0..file.metadata().unwrap().len()).step_by(SECTOR) {
        match file.read_at(sector, position) {
            Ok(length) => bytes.extend(&sector[..length]),
            Err(_) => bytes.extend([0; SECTOR]),
        }
    }
    bytes
}
