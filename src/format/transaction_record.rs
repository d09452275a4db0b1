//! The records of `__transaction_state`.
//!
//! ```text
//! key    version i16 (0), transactional_id string
//! value  version i16 (0, or 1 compact), producer_id i64, producer_epoch i16, timeout_ms i32, state i8,
//!        array? of (topic string, array of partition i32), update_timestamp i64, start_timestamp i64
//! tags   0 previous_producer_id i64, 1 next_producer_id i64, 2 transaction_version i16, 3 next_producer_epoch i16
//! ```
//!
//! A null value removes its key.

use std::collections::BTreeMap;
use std::path::Path;

use crate::format::cursor::{Cursor, FormatError};
use crate::format::file_name::DirName;
use crate::format::group_record::FlexibleReader;
use crate::format::record::NewRecord;
use crate::format::record_batch::{BatchHeader, encode_batch};
use crate::terms::{ProducerId, Timestamp};

/// Kafka's names of the states, by their ids.
const STATES: [&str; 8] = [
    "Empty",
    "Ongoing",
    "PrepareCommit",
    "PrepareAbort",
    "CompleteCommit",
    "CompleteAbort",
    "Dead",
    "PrepareEpochFence",
];

/// Checks whether `dir` is a partition dir of `__transaction_state`.
pub(crate) fn is_transaction_log(dir: &Path) -> bool {
    let name = DirName::parse(&dir.file_name().unwrap_or_default().to_string_lossy());
    name.partition().is_some_and(|partition| partition.topic == "__transaction_state")
}

/// Returns a batch with the offsets of `header` that changes nothing in the log in `dir`. It is usually empty.
///
/// Kafka 3.9.1 never finishes loading a transaction log with a segment that ends in an empty batch. That log gets a
/// tombstone for the empty transactional id, which no producer can have.
pub(crate) fn encode_placeholder(header: &BatchHeader, dir: &Path) -> Vec<u8> {
    if !is_transaction_log(dir) {
        return encode_batch(&BatchHeader { base_timestamp: Timestamp::NONE, records_count: 0, ..*header }, &[]);
    }
    // The key has the version 0, and an id of length 0.
    let tombstone = NewRecord { key: Some(&[0; 4]), offset_delta: header.last_offset_delta, ..NewRecord::default() };
    let mut records = Vec::new();
    tombstone.encode_into(&mut records);
    encode_batch(&BatchHeader { base_timestamp: header.max_timestamp, records_count: 1, ..*header }, &records)
}

/// The state of a transactional id (`TransactionLogValue`).
#[derive(Debug)]
pub(crate) struct TransactionValue<'a> {
    pub(crate) producer_id: i64,
    pub(crate) producer_epoch: i16,
    pub(crate) timeout_ms: i32,
    pub(crate) state: &'static str,
    pub(crate) partitions: Vec<(&'a str, i32)>,
    pub(crate) update_timestamp: Timestamp,
    pub(crate) start_timestamp: Timestamp,
    /// The tagged fields that are present, with their names.
    pub(crate) tagged: Vec<(&'static str, i64)>,
}

impl<'a> TransactionValue<'a> {
    /// Decodes a value; `None` if it is malformed, or has an unknown version or state.
    pub(crate) fn decode(value: &'a [u8]) -> Option<Self> {
        let mut cursor = Cursor::new(value);
        let flexible = cursor.version(1).ok()? == 1;
        let mut reader = FlexibleReader { cursor, flexible };
        Some(Self {
            producer_id: reader.cursor.i64().ok()?,
            producer_epoch: reader.cursor.i16().ok()?,
            timeout_ms: reader.cursor.i32().ok()?,
            state: STATES.get(usize::try_from(reader.cursor.i8().ok()?).ok()?)?,
            partitions: read_partitions(&mut reader).ok()?,
            update_timestamp: Timestamp(reader.cursor.i64().ok()?),
            start_timestamp: Timestamp(reader.cursor.i64().ok()?),
            tagged: if flexible { read_tagged_fields(&mut reader.cursor).ok()? } else { Vec::new() },
        })
    }
}

fn read_partitions<'a>(reader: &mut FlexibleReader<'a>) -> Result<Vec<(&'a str, i32)>, FormatError> {
    let mut partitions = Vec::new();
    for _ in 0..reader.count()? {
        let topic = reader.string()?.unwrap_or_default();
        for _ in 0..reader.count()? {
            partitions.push((topic, reader.cursor.i32()?));
        }
        if reader.flexible {
            reader.cursor.skip_tagged_fields()?;
        }
    }
    Ok(partitions)
}

fn read_tagged_fields(cursor: &mut Cursor<'_>) -> Result<Vec<(&'static str, i64)>, FormatError> {
    let mut fields = BTreeMap::new();
    cursor.tagged_fields(|tag, field| {
        let named = match tag {
            0 => ("previous_producer_id", field.i64()?),
            1 => ("next_producer_id", field.i64()?),
            2 => ("transaction_version", field.i16()?.into()),
            3 => ("next_producer_epoch", field.i16()?.into()),
            _ => return Ok(()),
        };
        fields.insert(tag, named);
        Ok(())
    })?;
    Ok(fields.into_values().collect())
}

/// Returns the transactional id and its producer id. The producer id is `None` for a tombstone, and the result is
/// `None` for a key of another version.
pub fn transactional_id<'a>(
    key: &'a [u8],
    value: Option<&[u8]>,
) -> Result<Option<(&'a str, Option<ProducerId>)>, FormatError> {
    let mut cursor = Cursor::new(key);
    if cursor.i16()? != 0 {
        return Ok(None);
    }
    let id = cursor.string()?;
    let Some(value) = value else {
        return Ok(Some((id, None)));
    };
    let mut cursor = Cursor::new(value);
    let _version = cursor.i16()?;
    Ok(Some((id, Some(ProducerId(cursor.i64()?)))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_producer_has_its_transactional_id() {
        let key = b"\0\0\0\x02ab";
        let value = b"\0\x01\0\0\0\0\0\0\x0f\xa1\0\0";
        let decoded = transactional_id(key, Some(value)).unwrap();
        assert_eq!(decoded, Some(("ab", Some(ProducerId(4001)))));
        assert_eq!(transactional_id(key, None).unwrap(), Some(("ab", None)));
        assert_eq!(transactional_id(b"\0\x01\0\0", None).unwrap(), None);
        assert!(transactional_id(b"\0\0\0\x09ab", None).is_err());
        assert!(transactional_id(key, Some(b"\0\0\0")).is_err());
    }
}
