//! Removes records from a batch.
//!
//! The new batch keeps its base offset, last offset, leader epoch, producer and base sequence, as with Kafka's cleaner.

use std::path::Path;

use crate::format::compression::{Compression, compress};
use crate::format::record::{Record, RecordError, Records, plain_records};
use crate::format::record_batch::{Batch, BatchHeader, TimestampType, encode_batch};
use crate::format::transaction_record::encode_placeholder;
use crate::terms::{Timestamp, limits};

/// Calls `visit` with each record of `batch` and its uncompressed bytes. The first record has the number `first`.
#[inline]
pub(crate) fn for_each_record(
    batch: &Batch<'_>,
    first: u32,
    mut visit: impl FnMut(u32, &Record<'_>, &[u8]),
) -> Result<(), RecordError> {
    let plain = plain_records(batch.header(), batch.payload(), limits::WHOLE_BATCH.len())?;
    let mut records = Records::new(batch.header(), &plain);
    let mut start = 0;
    let mut number = first;
    while let Some(record) = records.next() {
        let end = records.position();
        visit(number, &record?, plain.get(start..end).unwrap_or_default());
        start = end;
        number += 1;
    }
    Ok(())
}

/// Returns `batch` without the records whose numbers are `removed`. At least one record must stay.
pub(crate) fn without_records(
    batch: &Batch<'_>,
    first: u32,
    is_removed: impl Fn(u32) -> bool,
) -> Result<Vec<u8>, RecordError> {
    let mut header = BatchHeader { records_count: 0, ..*batch.header() };
    let mut newest = Timestamp::NONE;
    let mut plain = Vec::new();
    for_each_record(batch, first, |number, record, bytes| {
        if !is_removed(number) {
            plain.extend_from_slice(bytes);
            header.records_count += 1;
            newest = newest.max(record.timestamp);
        }
    })?;
    if header.attributes.timestamp_type() == TimestampType::CreateTime {
        header.max_timestamp = newest;
    }
    let codec = header.attributes.compression().map_err(RecordError::UnknownCodec)?;
    if let Some(packed) = compress(codec, &plain) {
        return Ok(encode_batch(&header, &packed));
    }
    header.attributes = header.attributes.with_compression(Compression::None);
    Ok(encode_batch(&header, &plain))
}

/// Returns the batch that takes the place of the one with this header, in the log in `dir`.
pub(crate) fn without_all_records(header: &BatchHeader, dir: &Path) -> Vec<u8> {
    let attributes = header.attributes.with_compression(Compression::None).without_delete_horizon();
    encode_placeholder(&BatchHeader { attributes, ..*header }, dir)
}
