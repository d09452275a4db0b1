//! Adds records to the metadata log of a demo.

use std::fs;
use std::io::Write as _;

use super::large::find_partition;
use super::tree::{DemoError, DemoTree};
use crate::disk::files;
use crate::format::file_name::{FileKind, segment_file_name};
use crate::format::record::NewRecord;
use crate::format::record_batch::{Attributes, BatchHeader, UncheckedBatch, encode_batch};
use crate::terms::Offset;

/// Appends one batch with a record for each of `values`. The segment keeps its modification time.
pub(super) fn append_batch(tree: &DemoTree, values: &[Vec<u8>]) -> Result<(), DemoError> {
    let mut records = Vec::new();
    let mut count = 0;
    for value in values {
        let record = NewRecord { offset_delta: count, value: Some(value.as_slice()), ..NewRecord::default() };
        record.encode_into(&mut records);
        count += 1;
    }
    let dir = find_partition(tree, "__cluster_metadata")?;
    let path = dir.join(segment_file_name(Offset(0), FileKind::Log));
    let last =
        last_header(&fs::read(&path).map_err(DemoError::at(&path))?).ok_or(DemoError::Missing("metadata record"))?;
    let header = BatchHeader {
        base_offset: (last.base_offset).plus(i64::from(last.last_offset_delta) + 1),
        attributes: Attributes::default(),
        last_offset_delta: count - 1,
        base_timestamp: last.max_timestamp,
        records_count: count,
        ..last
    };
    let file = files::append(&path);
    file.and_then(|mut file| {
        let written = file.metadata()?.modified()?;
        file.write_all(&encode_batch(&header, &records))?;
        file.set_modified(written)
    })
    .map_err(DemoError::at(&path))
}

fn last_header(mut log: &[u8]) -> Option<BatchHeader> {
    let mut last = None;
    while let Ok((batch, rest)) = UncheckedBatch::split_first(log) {
        (last, log) = (Some(*batch.header()), rest);
    }
    last
}
