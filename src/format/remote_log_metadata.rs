//! The records of `__remote_log_metadata`, in which brokers note what they copy to tiered storage and delete from it.
//!
//! ```text
//! frame version (1), type, version (0)     three unsigned varints
//! type 0, a new segment    segment id, start offset i64, end offset i64 (inclusive), broker i32, max timestamp i64,
//!                          event time i64, [epoch i32, start offset i64], size i32, custom bytes, state i8
//! type 1, a state change   segment id, broker i32, event time i64, custom bytes, state i8
//! type 2, a deleted topic  partition, broker i32, event time i64, state i8
//! segment id               partition, id uuid
//! partition                topic string, topic id uuid, number i32
//! ```
//!
//! Strings, bytes and arrays are compact, and every struct ends with tagged fields.

use super::cursor::{Cursor, FormatError};
use super::leader_epoch_checkpoint::EpochEntry;
use crate::terms::{LeaderEpoch, Offset, Order, Uuid};

pub(crate) const REMOTE_METADATA_TOPIC: &str = "__remote_log_metadata";
const NEW_SEGMENT: u32 = 0;
const TOPIC_DELETED: u32 = 2;

/// A partition, named by its topic id and its number.
pub(crate) type PartitionId = (Uuid, i32);

/// The offsets of a segment in tiered storage.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RemoteSegment {
    pub(crate) base_offset: Offset,
    pub(crate) next_offset: Offset,
    /// The leader epochs of its records.
    pub(crate) epochs: Vec<EpochEntry>,
}

/// The state of a segment in tiered storage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RemoteState {
    Copying,
    Copied,
    /// The deletion has started or finished.
    Deleted,
}

/// What one record reports about a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RemoteEvent {
    Added(Uuid, RemoteSegment, RemoteState),
    Changed(Uuid, RemoteState),
    PartitionDeleted,
}

/// Decodes the value of a record.
pub(crate) fn decode(value: &[u8]) -> Result<(PartitionId, RemoteEvent), FormatError> {
    let mut cursor = Cursor::new(value);
    let _frame_version = read_varint_in(&mut cursor, 1..=1)?;
    let kind = read_varint_in(&mut cursor, 0..=2)?;
    let _version = read_varint_in(&mut cursor, 0..=0)?;
    let _topic = cursor.compact_string()?;
    let partition = (cursor.uuid()?, cursor.i32()?);
    cursor.skip_tagged_fields()?;
    if kind == TOPIC_DELETED {
        return Ok((partition, RemoteEvent::PartitionDeleted));
    }
    let id = cursor.uuid()?;
    cursor.skip_tagged_fields()?;
    let event = if kind == NEW_SEGMENT {
        let segment = read_segment(&mut cursor)?;
        RemoteEvent::Added(id, segment, read_state(&mut cursor)?)
    } else {
        let _broker = cursor.i32()?;
        let _time = cursor.i64()?;
        RemoteEvent::Changed(id, read_state(&mut cursor)?)
    };
    cursor.skip_tagged_fields()?;
    cursor.expect_end()?;
    Ok((partition, event))
}

fn read_varint_in(cursor: &mut Cursor<'_>, allowed: std::ops::RangeInclusive<u32>) -> Result<u32, FormatError> {
    let position = cursor.position();
    match cursor.unsigned_varint()? {
        number if allowed.contains(&number) => Ok(number),
        other => Err(FormatError::UnknownVersion { version: other.cast_signed(), position }),
    }
}

fn read_segment(cursor: &mut Cursor<'_>) -> Result<RemoteSegment, FormatError> {
    let base_offset = Offset(cursor.i64()?);
    let last_offset = cursor.i64()?;
    let _broker = cursor.i32()?;
    let _max_timestamp = cursor.i64()?;
    let _time = cursor.i64()?;
    let mut epochs = cursor.compact_array(|cursor| {
        let entry = EpochEntry { epoch: LeaderEpoch(cursor.i32()?), start_offset: Offset(cursor.i64()?) };
        cursor.skip_tagged_fields()?;
        Ok(entry)
    })?;
    epochs.order_by_key(|entry| entry.epoch);
    let _size = cursor.i32()?;
    Ok(RemoteSegment { base_offset, next_offset: Offset(last_offset.saturating_add(1)), epochs })
}

/// Skips the custom metadata, and reads the state after it.
fn read_state(cursor: &mut Cursor<'_>) -> Result<RemoteState, FormatError> {
    cursor.compact_nullable_chunks::<1>()?;
    Ok(match read_varint_in(cursor, 0..=3)? {
        0 => RemoteState::Copying,
        1 => RemoteState::Copied,
        _ => RemoteState::Deleted,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::testing::hex;

    /// The first two records that a Kafka 3.9.1 broker wrote for a partition.
    const STARTED: &str = "01000007636c69636b73c9e9e0fc2cae5d202506e0c1a4c77d490000000000af0bc93d32a3484ba6de9f8aedd40e2600\
        0000000000000000000000000000006300000001000001a2afc8fbed000001a2b0db911e020000000000000000000000000000002850000000";
    const FINISHED: &str = "01010007636c69636b73c9e9e0fc2cae5d202506e0c1a4c77d490000000000af0bc93d32a3484ba6de9f8aedd40e2600\
        00000001000001a2b0db9265000100";

    #[test]
    fn a_copy_is_started_and_finished() {
        let (partition, started) = decode(&hex(STARTED)).unwrap();
        let RemoteEvent::Added(id, segment, RemoteState::Copying) = started else { panic!("{started:?}") };
        assert_eq!((segment.base_offset.0, segment.next_offset.0), (0, 100));
        assert_eq!(segment.epochs.len(), 1);
        let finished = RemoteEvent::Changed(id, RemoteState::Copied);
        assert_eq!(decode(&hex(FINISHED)), Ok((partition, finished)));
    }

    #[test]
    fn a_short_record_or_a_newer_version_is_an_error() {
        let mut record = hex(STARTED);
        for len in 0..record.len() {
            assert!(decode(&record[..len]).is_err(), "{len}");
        }
        record[2] = 1;
        assert!(decode(&record).is_err());
    }
}
