//! Encodes a *record*, which here is the file with the stored scan of one segment and not a Kafka record. The file only
//! grows, and every prefix of whole frames is valid.
//!
//! ```text
//! file        "KRSCAN", u16 version, a head frame, checkpoint frames
//! frame       u32 length, payload, u32 CRC-32C of this payload and all before it
//! head        the conditions of the scan as text, a zero byte, the segment's path
//! checkpoint  64 bits each: device, inode, length, mtime, ctime, ns of scanning, skipped bytes, evidence length;
//!             the evidence; an increment of the scanner's state, or nothing if only the file's version is new;
//!             u32 position, and its complement
//! evidence    u32 CRC-32C of the mount's identity, the last batch's header, i64 offset and i64 mtime of each snapshot,
//!             i64 high watermark; or nothing if the checkpoint holds only for its version of the file
//! ```
//!
//! A *stored scan* is the scanner's state after the valid batches of a segment, from which a later run continues. Its
//! *conditions* are what must still be the same for that, such as the index settings. A *checkpoint* here is a saved
//! position of the scan, and not one of Kafka's checkpoint files. A segment's *version* is its device, inode, length
//! and times. An *increment* is what the scanner's state has gained since the checkpoint before.

use std::ffi::OsStr;
use std::fs::File;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use crate::disk::FileVersion;
use crate::format::checksum::crc32c_append;
use crate::format::cursor::Cursor;
use crate::format::record_batch::HEADER_LEN;
use crate::log::SegmentScanner;
use crate::terms::Offset;

const MAGIC: &[u8; 8] = b"KRSCAN\x00\x02";
/// The largest file. It has room for two full indexes of the default size and the most events that a scan keeps.
pub(super) const MAX_RECORD_BYTES: u64 = 40 << 20;

/// The facts that show whether a segment which has grown still begins with the scanned batches.
#[derive(Debug, Clone)]
pub(super) struct PrefixEvidence {
    /// The checksum of the mount's identity, which changes with a reboot or a new mount.
    pub(super) mount: u32,
    pub(super) last_header: [u8; HEADER_LEN],
    /// The offsets and modification times of the producer snapshots in the segment, from before it was read.
    pub(super) snapshots: Vec<(Offset, i64)>,
    /// The high watermark from before the segment was read. It is 0 in a record that lacks it.
    pub(super) high_watermark: Offset,
}

impl PrefixEvidence {
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let mut cursor = Cursor::new(bytes);
        let mount = cursor.u32().ok()?;
        let last_header = cursor.array().ok()?;
        let numbers: Vec<i64> = std::iter::from_fn(|| cursor.i64().ok()).collect();
        let (snapshots, rest) = numbers.as_chunks::<2>();
        Some(Self {
            mount,
            last_header,
            snapshots: snapshots.iter().map(|&[offset, time]| (Offset(offset), time)).collect(),
            high_watermark: Offset(rest.first().copied().unwrap_or(0)),
        })
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let mut bytes = [self.mount.to_be_bytes().as_slice(), &self.last_header].concat();
        let numbers = self.snapshots.iter().flat_map(|(offset, time)| [offset.0, *time]);
        bytes.extend(numbers.chain([self.high_watermark.0]).flat_map(i64::to_be_bytes));
        bytes
    }
}

/// A point from which a scan can continue.
#[derive(Debug, Clone, Copy)]
pub(super) struct ScanCheckpoint<'a> {
    /// The version of the segment for which this checkpoint and all before it hold.
    pub(super) version: FileVersion,
    pub(super) position: u64,
    /// Its share of the time that the whole scan took.
    pub(super) nanos: u64,
    /// The skipped bytes at the segment's start, which `krescue prescan` had already checked while the broker ran.
    pub(super) prescanned_bytes: u64,
    pub(super) evidence: &'a [u8],
    pub(super) increment: &'a [u8],
}

impl<'a> ScanCheckpoint<'a> {
    fn decode(payload: &'a [u8]) -> Option<Self> {
        let (payload, position) = payload.split_last_chunk::<8>()?;
        let mut cursor = Cursor::new(payload);
        let mut next_u64 = || cursor.array().ok().map(u64::from_be_bytes);
        let version = FileVersion {
            device: next_u64()?,
            inode: next_u64()?,
            len: next_u64()?,
            mtime_ns: next_u64()?.cast_signed(),
            changed_ns: next_u64()?.cast_signed(),
        };
        let nanos = next_u64()?;
        let prescanned_bytes = next_u64()?;
        let evidence_len = next_u64()?;
        Some(Self {
            version,
            position: decode_position(*position)?,
            nanos,
            prescanned_bytes,
            evidence: cursor.bytes(usize::try_from(evidence_len).ok()?).ok()?,
            increment: cursor.rest(),
        })
    }

    fn encode(&self) -> Vec<u8> {
        let numbers = [
            self.version.device,
            self.version.inode,
            self.version.len,
            self.version.mtime_ns.cast_unsigned(),
            self.version.changed_ns.cast_unsigned(),
            self.nanos,
            self.prescanned_bytes,
            self.evidence.len() as u64,
        ];
        let position = u32::try_from(self.position).unwrap_or(u32::MAX);
        [
            numbers.map(u64::to_be_bytes).as_flattened(),
            self.evidence,
            self.increment,
            [position, !position].map(u32::to_be_bytes).as_flattened(),
        ]
        .concat()
    }
}

fn decode_position(bytes: [u8; 8]) -> Option<u64> {
    let mut cursor = Cursor::new(&bytes);
    let position = cursor.u32().ok()?;
    (cursor.u32().ok()? == !position).then_some(position.into())
}

/// Checks whether a file is a record of a format that this release cannot read.
pub(super) fn has_other_format(file: &File) -> bool {
    let mut start = [0; MAGIC.len()];
    file.read_exact_at(&mut start, 0).is_ok() && start != *MAGIC && start.starts_with(b"KRSCAN")
}

/// Reads the last checkpoint's position in the segment from the end of a record. Only its complement is verified and no
/// checksum, so it is an estimate.
pub(super) fn last_position(file: &File) -> Option<u64> {
    let mut bytes = [0; 8];
    // The position and its complement are followed only by the frame's CRC.
    let at = file.metadata().ok()?.len().checked_sub(bytes.len() as u64 + 4)?;
    file.read_exact_at(&mut bytes, at).ok()?;
    decode_position(bytes)
}

/// The end of the valid frames, where the next one is appended.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct RecordEnd {
    pub(super) len: u64,
    crc: u32,
}

impl RecordEnd {
    /// Returns the first bytes of a file, and moves past them.
    pub(super) fn encode_head(&mut self, conditions: &str, segment: &Path) -> Vec<u8> {
        self.len += MAGIC.len() as u64;
        let payload = [conditions.as_bytes(), segment.as_os_str().as_bytes()].join(&0);
        [MAGIC.as_slice(), &self.frame(&payload)].concat()
    }

    /// Returns the bytes of the next checkpoint, and moves past them.
    pub(super) fn encode_checkpoint(&mut self, checkpoint: &ScanCheckpoint<'_>) -> Vec<u8> {
        self.frame(&checkpoint.encode())
    }

    fn frame(&mut self, payload: &[u8]) -> Vec<u8> {
        *self = self.after_frame(payload);
        let len = u32::try_from(payload.len()).unwrap_or(u32::MAX);
        [len.to_be_bytes().as_slice(), payload, &self.crc.to_be_bytes()].concat()
    }

    fn after_frame(self, payload: &[u8]) -> Self {
        Self { len: self.len + payload.len() as u64 + 8, crc: crc32c_append(self.crc, payload) }
    }

    fn next_payload<'a>(&mut self, cursor: &mut Cursor<'a>) -> Option<&'a [u8]> {
        let len = usize::try_from(cursor.u32().ok()?).ok()?;
        let payload = cursor.bytes(len).ok()?;
        let next = self.after_frame(payload);
        if cursor.u32().ok()? != next.crc {
            return None;
        }
        *self = next;
        Some(payload)
    }
}

/// The valid frames of a record file.
#[derive(Debug)]
pub(super) struct ScanRecord<'a> {
    pub(super) conditions: &'a [u8],
    pub(super) segment: &'a Path,
    pub(super) checkpoints: Vec<ScanCheckpoint<'a>>,
    pub(super) end: RecordEnd,
}

impl<'a> ScanRecord<'a> {
    /// Decodes the frames before the first that is incomplete or corrupt.
    pub(super) fn decode(bytes: &'a [u8]) -> Option<Self> {
        let mut cursor = Cursor::new(bytes.strip_prefix(MAGIC)?);
        let mut end = RecordEnd { len: MAGIC.len() as u64, crc: 0 };
        let mut head = end.next_payload(&mut cursor)?.splitn(2, |byte| *byte == 0);
        let payloads = std::iter::from_fn(|| end.next_payload(&mut cursor));
        let checkpoints = payloads.map(ScanCheckpoint::decode).collect::<Option<_>>()?;
        Some(Self { conditions: head.next()?, segment: Path::new(OsStr::from_bytes(head.next()?)), checkpoints, end })
    }

    /// Moves a new scanner to the last checkpoint.
    pub(super) fn resume(&self, scanner: SegmentScanner) -> Option<SegmentScanner> {
        let increments = self.checkpoints.iter().map(|checkpoint| checkpoint.increment);
        let scanner = scanner.resume_from(increments.filter(|increment| !increment.is_empty()))?;
        (scanner.resumable_position()? == self.checkpoints.last()?.position).then_some(scanner)
    }

    /// Returns how far this version of the segment was scanned; `None` if the record is of another.
    pub(super) fn position_in(&self, version: FileVersion) -> Option<u64> {
        let last = self.checkpoints.last()?;
        (last.version == version).then_some(last.position)
    }
}

/// Reads a whole file, unless it is too large to be a record.
pub(super) fn read_record(file: &File) -> Option<Vec<u8>> {
    let stat = file.metadata().ok().filter(|stat| stat.len() <= MAX_RECORD_BYTES)?;
    let mut bytes = vec![0; usize::try_from(stat.len()).ok()?];
    file.read_exact_at(&mut bytes, 0).ok()?;
    Some(bytes)
}
