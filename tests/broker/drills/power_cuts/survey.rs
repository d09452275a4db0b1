//! Finds what a power cut has left of the unflushed segments, without krescue's code.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use test_support::real_kafka::batches::{Batch, batches};

use crate::drills::intact::{
    HIGH_WATERMARKS, add_valid_batches, base_offset, checkpoint, entries, segments, unflushed,
};

#[derive(Debug, Default)]
pub(super) struct Survey {
    /// The number of partitions that end in a part of a batch, below their checkpointed high watermark.
    pub(super) half_written: usize,
    /// The number of partitions that end in other invalid bytes, such as zeros.
    pub(super) other_tails: usize,
    /// The partitions that have valid records after their damage.
    pub(super) at_stake: BTreeSet<String>,
}

impl Survey {
    pub(super) fn of(log_dir: &Path) -> Self {
        let mut survey = Self::default();
        for dir in partition_dirs(log_dir) {
            let (end, rest) = split_at_damage(&dir);
            let mut valid = BTreeSet::new();
            add_valid_batches(&rest, &mut valid);
            if !valid.is_empty() {
                survey.at_stake.insert(dir.file_name().unwrap().to_str().unwrap().to_owned());
            } else if rest.starts_with(&end.to_be_bytes()) && checkpoint(&dir, HIGH_WATERMARKS) > Some(end) {
                survey.half_written += 1;
            } else if !rest.is_empty() {
                survey.other_tails += 1;
            }
        }
        survey
    }
}

/// Returns the offset after the valid start of a partition, and all bytes from there on.
fn split_at_damage(dir: &Path) -> (i64, Vec<u8>) {
    let mut end = 0;
    let mut rest = Vec::new();
    for segment in unflushed(dir, segments(dir)) {
        let bytes = fs::read(&segment).unwrap();
        let mut position = 0;
        if rest.is_empty() {
            let is_valid = |header: &Batch| {
                let batch = &bytes[header.position..][..header.length];
                batch[17..21] == crc32c::crc32c(&batch[21..]).to_be_bytes()
            };
            let last = batches(&bytes).into_iter().take_while(is_valid).last();
            (end, position) =
                last.map_or((base_offset(&segment), 0), |batch| (batch.last_offset + 1, batch.position + batch.length));
        }
        rest.extend_from_slice(&bytes[position..]);
    }
    (end, rest)
}

/// Returns the segments that Kafka would recover, with their sizes.
pub(super) fn unflushed_segments(log_dir: &Path) -> impl Iterator<Item = (PathBuf, u64)> {
    let files = partition_dirs(log_dir).flat_map(|dir| unflushed(&dir, segments(&dir)));
    files.map(|file| (file.clone(), file.metadata().unwrap().len()))
}

fn partition_dirs(log_dir: &Path) -> impl Iterator<Item = PathBuf> {
    entries(log_dir).into_iter().filter(|path| path.is_dir() && !path.ends_with("__cluster_metadata-0"))
}
