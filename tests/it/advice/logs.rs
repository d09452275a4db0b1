//! Reads the partitions of a broker without any of krescue's code.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use super::broker::{Broker, HIGH_WATERMARKS, LOG_DIRS, LOG_STARTS, METADATA, RECOVERY_POINTS};

const HEADER: usize = 61;
const MARKER_SIZE: usize = 78;
/// The attribute of a transaction marker.
const CONTROL: u8 = 0x20;

/// A batch whose checksum matches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Batch {
    pub(super) first: i64,
    pub(super) last: i64,
    pub(super) records: u64,
    content: Content,
}

impl Batch {
    pub(super) fn is_marker(&self) -> bool {
        matches!(self.content, Content::Marker { .. })
    }
}

/// What tells two batches at the same offsets apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Content {
    Checksum(u32),
    /// A transaction marker that is written again has another timestamp, but the same producer and outcome.
    Marker {
        producer: u32,
        outcome: u32,
    },
}

/// Returns the batch at the start of `bytes` and its size.
fn parse(bytes: &[u8]) -> Option<(Batch, usize)> {
    let int = |at: usize| u32::from_be_bytes(bytes[at..at + 4].try_into().unwrap());
    if bytes.len() < HEADER || bytes[16] != 2 {
        return None;
    }
    let size = 12 + int(8) as usize;
    let crc = crc32c::crc32c(bytes.get(21..size).filter(|_| size >= HEADER)?);
    let first = i64::from_be_bytes(bytes[..8].try_into().unwrap());
    let batch = Batch {
        first,
        last: first.saturating_add(int(23).into()),
        records: int(57).into(),
        content: match (bytes[22] & CONTROL, size) {
            (CONTROL, MARKER_SIZE) => Content::Marker { producer: int(47), outcome: int(66) },
            _ => Content::Checksum(crc),
        },
    };
    (crc == int(17)).then_some((batch, size))
}

#[derive(Debug, Clone)]
pub(super) struct Segment {
    pub(super) path: PathBuf,
    pub(super) base: i64,
    /// The valid batches, each with the range of its bytes.
    pub(super) batches: Vec<(Batch, std::ops::Range<usize>)>,
    /// The end of the batches that follow each other from the start of the file.
    valid_len: usize,
    pub(super) len: usize,
    has_index: bool,
}

impl Segment {
    pub(super) fn read(path: PathBuf) -> Self {
        let bytes = fs::read(&path).unwrap();
        let mut batches = Vec::new();
        let mut at = 0;
        let mut valid_len = 0;
        while at < bytes.len() {
            let Some((batch, size)) = parse(&bytes[at..]) else {
                at += 1;
                continue;
            };
            batches.push((batch, at..at + size));
            if valid_len == at {
                valid_len += size;
            }
            at += size;
        }
        Self {
            base: path.file_stem().unwrap().to_str().unwrap().parse().unwrap(),
            has_index: path.with_extension("index").exists(),
            len: bytes.len(),
            path,
            batches,
            valid_len,
        }
    }

    /// Returns the bytes of the batch with this number.
    pub(super) fn bytes_of(&self, number: usize) -> std::ops::Range<usize> {
        self.batches[number].1.clone()
    }

    /// Returns the end of the last valid batch. Preallocated zeros can follow it.
    pub(super) fn used_len(&self) -> usize {
        self.batches.last().map_or(0, |(_, bytes)| bytes.end)
    }
}

#[derive(Debug, Clone)]
pub(super) struct Log {
    pub(super) segments: Vec<Segment>,
    /// The checkpointed offsets; 0 if the checkpoint has none or is malformed.
    pub(super) high_watermark: i64,
    pub(super) recovery_point: i64,
    pub(super) start: i64,
    is_clean: bool,
}

impl Log {
    pub(super) fn read(dir: &Path) -> Self {
        let files = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
        let files = files.filter(|path| path.extension().is_some_and(|extension| extension == "log"));
        let files = files.collect::<BTreeSet<_>>();
        Self {
            segments: files.into_iter().map(Segment::read).collect(),
            high_watermark: checkpointed(dir, HIGH_WATERMARKS).unwrap_or(0),
            recovery_point: checkpointed(dir, RECOVERY_POINTS).unwrap_or(0),
            start: checkpointed(dir, LOG_STARTS).unwrap_or(0),
            is_clean: dir.with_file_name(".kafka_cleanshutdown").exists(),
        }
    }

    /// Returns every valid batch, also those after damage.
    pub(super) fn on_disk(&self) -> BTreeSet<Batch> {
        let batches = self.segments.iter().flat_map(|segment| &segment.batches);
        batches.map(|(batch, _)| *batch).collect()
    }

    /// Checks whether startup after a crash reads the segment with this number.
    pub(super) fn is_unflushed(&self, number: usize) -> bool {
        let next = self.segments.get(number + 1);
        !self.is_clean && next.is_none_or(|segment| segment.base > self.recovery_point)
    }

    /// Returns the valid batches that Kafka's startup leaves.
    ///
    /// Kafka truncates a segment at its first invalid batch if the segment is unflushed or has no index. In the first case
    /// it also deletes the later segments, unless rebuilding the index has truncated the segment before.
    pub(super) fn after_startup(&self) -> BTreeSet<Batch> {
        let mut left = BTreeSet::new();
        for (number, segment) in self.segments.iter().enumerate() {
            let is_unflushed = self.is_unflushed(number);
            let end = if is_unflushed || !segment.has_index { segment.valid_len } else { segment.len };
            let kept = segment.batches.iter().filter(|(_, bytes)| bytes.end <= end);
            left.extend(kept.map(|(batch, _)| *batch));
            if is_unflushed && segment.has_index && end < segment.len {
                break;
            }
        }
        left
    }
}

fn checkpointed(partition: &Path, file: &str) -> Option<i64> {
    let text = fs::read_to_string(partition.with_file_name(file)).ok()?;
    let lines: Vec<&str> = text.lines().collect();
    let ["0", count, entries @ ..] = lines.as_slice() else {
        return None;
    };
    let entries = entries.iter().map(|line| {
        let (name, offset) = line.rsplit_once(' ')?;
        Some((name.replace(' ', "-"), offset.parse::<i64>().ok()?))
    });
    let entries: BTreeMap<_, _> = entries.collect::<Option<_>>()?;
    let offset = entries.get(partition.file_name()?.to_str()?)?;
    (count.parse() == Ok(entries.len())).then_some(*offset)
}

/// The partitions of a broker by name, without the metadata log.
pub(super) type Logs = BTreeMap<String, Log>;

pub(super) fn read_logs(broker: &Broker) -> Logs {
    let dirs = LOG_DIRS.map(|dir| fs::read_dir(broker.path(dir)).unwrap());
    let dirs = dirs.into_iter().flatten().map(|entry| entry.unwrap().path());
    let logs = dirs.filter(|path| path.is_dir()).filter_map(|dir| {
        let name = dir.file_name()?.to_str()?;
        name.rsplit_once('-')?.1.parse::<u32>().ok()?;
        (name != METADATA).then(|| (name.to_owned(), Log::read(&dir)))
    });
    logs.collect()
}
