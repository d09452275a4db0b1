//! Reads the valid batches of a damaged snapshot or log, past any invalid bytes.

use super::segments::NO_OP_RECORD;
use super::snapshot::FOOTER_BATCH_BYTES;
use super::walk::{Item, walk};
use super::{BadKind, SegmentFile, SnapshotFile};
use crate::format::control_record::ControlType;
use crate::format::metadata_record::{MetadataRecord, Voter, decode_snapshot_header, decode_voters};
use crate::format::record::{Records, plain_records};
use crate::format::record_batch::Batch;
use crate::terms::{LeaderEpoch, Offset, Timestamp, limits};

/// The records of one or more valid batches.
#[derive(Debug, Default)]
pub(super) struct Contents {
    /// The values of the data records, without no-ops. A record that cannot be parsed has an empty value.
    pub(super) values: Vec<Vec<u8>>,
    pub(super) voters: Option<Vec<Voter>>,
    /// The time of the last batch.
    pub(super) time: Option<Timestamp>,
    has_footer: bool,
}

impl Contents {
    fn add(&mut self, batch: &Batch<'_>) {
        let header = batch.header();
        self.time = Some(header.max_timestamp);
        let Ok(plain) = plain_records(header, batch.payload(), limits::METADATA_BATCH.len()) else {
            return self.values.push(Vec::new());
        };
        for record in Records::new(header, &plain) {
            let Ok(record) = record else {
                return self.values.push(Vec::new());
            };
            let value = record.value.unwrap_or_default();
            if header.attributes.is_control() {
                match record.key.map(ControlType::decode_key) {
                    Some(Ok(ControlType::KRaftVoters)) => self.voters = decode_voters(value).ok(),
                    Some(Ok(ControlType::SnapshotFooter)) => self.has_footer = true,
                    _ => {}
                }
            } else if !MetadataRecord::decode_type(value).is_ok_and(|kind| kind.key == NO_OP_RECORD) {
                self.values.push(value.to_vec());
            }
        }
    }
}

/// Returns the readable records of a snapshot, and whether they are all of its records.
pub(super) fn read_snapshot<E>(
    file: &SnapshotFile,
    read: &mut impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
) -> Result<(Contents, bool), E> {
    let mut contents = Contents::default();
    let mut has_loss = false;
    let read = |position, count| read(&file.name, position, count);
    walk(file.bytes, read, |position, item| match item {
        Item::Batch(batch) => contents.add(batch),
        Item::Bad(_) if contents.has_footer => {}
        Item::Bad(bad) if bad.batch_bytes == Some(FOOTER_BATCH_BYTES) && position + bad.len == file.bytes => {
            contents.has_footer = true;
        }
        Item::Bad(_) => has_loss = true,
    })?;
    let is_whole = contents.has_footer && !has_loss;
    Ok((contents, is_whole))
}

/// Returns the time of the last record in a snapshot that Kafka took. One that a repair wrote gives `None`: it has
/// the same time in its header and in its batches.
pub(super) fn snapshot_time<E>(
    file: &SnapshotFile,
    read: &mut impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
) -> Result<Option<Timestamp>, E> {
    const HEAD_BYTES: u64 = 4096;
    let mut time = None;
    let read = |position, count| read(&file.name, position, count);
    walk(file.bytes.min(HEAD_BYTES), read, |position, item| {
        if let (0, Item::Batch(batch)) = (position, item) {
            time = Records::new(batch.header(), batch.payload())
                .next()
                .and_then(|record| decode_snapshot_header(record.ok()?.value?).ok())
                .map(|header| header.last_contained_log_timestamp)
                .filter(|timestamp| *timestamp != batch.header().max_timestamp);
        }
    })?;
    Ok(time)
}

/// A valid batch of the log, with the no-ops that directly follow it.
#[derive(Debug)]
pub(super) struct Fragment {
    pub(super) epoch: LeaderEpoch,
    pub(super) offset: Offset,
    /// The offset after the batch itself.
    pub(super) batch_end: Offset,
    /// The offset after the no-ops.
    pub(super) next_offset: Offset,
    pub(super) contents: Contents,
}

/// The valid batches of some segments, in file order.
#[derive(Debug)]
pub(super) struct Fragments {
    pub(super) all: Vec<Fragment>,
    /// What is wrong with the bytes after the last valid batch, unless they are only a no-op.
    pub(super) bad_tail: Option<BadKind>,
    pub(super) timestamp: Timestamp,
}

impl Fragments {
    pub(super) fn read<E>(
        segments: &[SegmentFile],
        read: &mut impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
    ) -> Result<Self, E> {
        let mut this = Self { all: Vec::new(), bad_tail: None, timestamp: Timestamp::NONE };
        for segment in segments {
            // The checksum does not cover a base offset, so one is believed only if the next batch continues it.
            let mut expected = Some(segment.base_offset);
            let mut claimed = segment.base_offset;
            let read = |position, count| read(&segment.name, position, count);
            walk(segment.bytes, read, |_, item| match (item, expected) {
                (Item::Batch(batch), _) => {
                    let header = batch.header();
                    let offset =
                        if header.base_offset == claimed { claimed } else { expected.unwrap_or(header.base_offset) };
                    let end = offset.plus(i64::from(header.last_offset_delta) + 1);
                    let mut contents = Contents::default();
                    contents.add(batch);
                    this.push(header.partition_leader_epoch, offset, end, contents);
                    (this.bad_tail, this.timestamp) = (None, header.max_timestamp);
                    (expected, claimed) = (Some(end), header.next_offset());
                }
                (Item::Bad(bad), Some(offset)) if bad.is_no_op() => {
                    let epoch = this.all.last().map_or(LeaderEpoch(0), |last| last.epoch);
                    if bad.kind != BadKind::Incomplete {
                        this.push(epoch, offset, offset.plus(1), Contents::default());
                    }
                    expected = None;
                }
                (Item::Bad(bad), _) => (this.bad_tail, expected) = (Some(bad.kind), None),
            })?;
        }
        Ok(this)
    }

    fn push(&mut self, epoch: LeaderEpoch, offset: Offset, end: Offset, contents: Contents) {
        let is_idle = contents.values.is_empty() && contents.voters.is_none();
        match self.all.last_mut() {
            Some(last) if is_idle && last.epoch == epoch && last.next_offset == offset => {
                last.next_offset = end;
            }
            _ => self.all.push(Fragment { epoch, offset, batch_end: end, next_offset: end, contents }),
        }
    }
}
