//! Damages with known offsets, for [`Broker::sole`].
//!
//! `plain-0` has segments at 0, 47, 77, 95, 130, 155 and 179. Its recovery point is 130 and its high watermark is 184.

use std::fs;
use std::ops::Range;
use std::path::Path;

use test_support::fixture::edit;

use super::broker::{Broker, LOG_STARTS, METADATA, delete_segment, resize};
use super::logs::Segment;

pub(super) const PLAIN: &str = "plain-0";

/// Returns a segment of a partition.
pub(super) fn segment(broker: &Broker, partition: &str, base: i64) -> Segment {
    Segment::read(broker.file(partition, base, "log"))
}

/// Changes the second batch of a segment of [`PLAIN`].
pub(super) fn edit_batch(broker: &Broker, base: i64, change: impl FnOnce(&mut [u8])) {
    let segment = segment(broker, PLAIN, base);
    edit(&segment.path, |bytes| {
        change(&mut bytes[segment.bytes_of(1)]);
    });
}

/// Flips a bit in a segment that startup reads, with valid records after it.
pub(super) fn flip_bit(broker: &Broker) {
    edit_batch(broker, 155, |batch| batch[70] ^= 1);
}

/// Flips a bit in a segment that startup does not read.
pub(super) fn flip_flushed_bit(broker: &Broker) {
    edit_batch(broker, 47, |batch| batch[70] ^= 1);
}

/// Loses the last segment of [`PLAIN`], and with it the acknowledged offsets from 179.
pub(super) fn lose_tail(broker: &Broker) {
    delete_segment(&broker.file(PLAIN, 179, "log"));
}

pub(super) fn empty_segment(broker: &Broker) {
    resize(&broker.file(PLAIN, 47, "log"), 0);
}

pub(super) fn lose_partition(broker: &Broker) {
    fs::remove_dir_all(broker.partition(PLAIN)).unwrap();
}

/// Appends the start of a batch, which is above the high watermark.
pub(super) fn tear_tail(broker: &Broker) {
    let last = segment(broker, PLAIN, 179);
    append_batch_at(broker, 184);
    resize(&last.path, last.len + 70);
}

pub(super) fn append_zeros(broker: &Broker) {
    let last = segment(broker, PLAIN, 179);
    resize(&last.path, last.len + 500);
}

/// Leaves the files as a clean shutdown does.
pub(super) fn stop_cleanly(broker: &Broker) {
    broker.run("recover --hand-over clean --apply --yes-to-all").exits(0);
}

pub(super) fn start_beyond_end(broker: &Broker) {
    broker.write(&format!("data1/{LOG_STARTS}"), "0\n1\nplain 0 5000\n");
}

pub(super) fn damage_metadata(broker: &Broker) {
    edit(&broker.file(METADATA, 0, "log"), |bytes| bytes[30_000] ^= 1);
}

/// Gives the batch in `range` of a segment a new checksum after `change`.
pub(super) fn reseal(log: &Path, range: Range<usize>, change: impl FnOnce(&mut [u8])) {
    edit(log, |bytes| {
        let batch = &mut bytes[range];
        change(batch);
        let crc = crc32c::crc32c(&batch[21..]);
        batch[17..21].copy_from_slice(&crc.to_be_bytes());
    });
}

/// Appends a copy of the last batch of [`PLAIN`] at another base offset.
pub(super) fn append_batch_at(broker: &Broker, base: i64) {
    let last = segment(broker, PLAIN, 179);
    edit(&last.path, |bytes| {
        let mut batch = bytes[last.bytes_of(last.batches.len() - 1)].to_vec();
        batch[..8].copy_from_slice(&base.to_be_bytes());
        bytes.extend(batch);
    });
}
