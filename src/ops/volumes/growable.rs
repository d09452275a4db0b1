//! Decides whether a file system is smaller than its device.

use crate::disk::ext_bytes;
use crate::plan::volumes::{VolumeReport, VolumeRow};

/// `resize2fs` leaves out a last block group that is too small for its own tables, so less than this gains nothing.
const MIN_GROWTH_BYTES: u64 = 16 << 20;

/// Returns the bytes by which the file system of `row` can grow, if it is certain that it can.
pub(crate) fn growable(row: &VolumeRow) -> Option<u64> {
    let facts = &row.facts;
    let source = facts.source.as_ref();
    match source.and_then(|source| ext_bytes(source.as_ref(), &facts.dir)) {
        Some(bytes) => {
            let beyond = facts.device_bytes?.checked_sub(bytes)?;
            (beyond >= MIN_GROWTH_BYTES).then_some(beyond)
        }
        None => VolumeReport::growable(row),
    }
}
