//! Reads a corrupt batch from the disk once more before the segment is truncated there.
//!
//! Otherwise one bad read caused by a disk, a cable or memory would permanently delete valid batches.

use std::path::Path;

use crate::disk::{DiskAction, DiskError, ReadAt, Storage};
use crate::format::batch::{HEADER_UP_TO_MAGIC, frame};
use crate::format::checksum::{crc32_append, crc32c_append};
use crate::format::{legacy_message, record_batch};
use crate::log::{Finding, FindingCode};
use crate::plan::PartitionPlan;
use crate::terms::FileError;

/// Bytes that are read at once.
const WINDOW: usize = 1 << 20;

/// Checks that the batch at the truncation point is still corrupt. `name` is the file's name in the plan and `path` is
/// its current location. The error is a message with the file and the position.
pub(in crate::engine) fn recheck_corruption(
    storage: &dyn Storage,
    plan: &PartitionPlan,
    name: &str,
    path: &Path,
    position: u64,
) -> Result<(), FileError> {
    let is_of_cut = |finding: &Finding| {
        finding.file.as_deref() == Some(name)
            && finding.position.is_some_and(|at| at.0 == position)
            && is_corruption(finding)
    };
    if !plan.findings.iter().any(is_of_cut) {
        return Ok(());
    }
    let read = |source| DiskError::new(DiskAction::Read, path, source).at(position);
    let is_good = storage.open(path).and_then(|log| valid_batch_at(log.as_ref(), position).map_err(read));
    if is_good.map_err(|error| error.file_error())? {
        return Err(FileError::other(format!(
            "{}: the batch at byte {position} was corrupt when the plan was made but is valid \
             now. The disk, cable or memory may be faulty: check the kernel log, then create a \
             new plan",
            path.display(),
        )));
    }
    Ok(())
}

fn is_corruption(finding: &Finding) -> bool {
    matches!(
        finding.code,
        FindingCode::CrcMismatch
            | FindingCode::TornTail
            | FindingCode::ZeroTail
            | FindingCode::LengthTooSmall
            | FindingCode::LengthPastEnd
    )
}

/// Checks whether a complete batch with a valid checksum starts at `position`. A batch can have up to 2 GiB, so it is
/// read in windows.
fn valid_batch_at(log: &dyn ReadAt, position: u64) -> std::io::Result<bool> {
    let remaining = log.file_len()?.saturating_sub(position);
    let mut header = vec![0; HEADER_UP_TO_MAGIC];
    // Bypass the page cache, which holds the bytes that planning read.
    log.drop_cached(position, HEADER_UP_TO_MAGIC as u64);
    log.fill(&mut header, position)?;
    let Ok(frame) = frame(&header, remaining) else {
        return Ok(false);
    };
    let (crc_offset, checked_from) = if frame.is_legacy() {
        (legacy_message::CRC_OFFSET, legacy_message::CHECKED_FROM)
    } else {
        (record_batch::CRC_OFFSET, record_batch::CHECKED_FROM)
    };
    if frame.size < record_batch::HEADER_LEN as u64 && !frame.is_legacy() {
        return Ok(false);
    }
    log.drop_cached(position, frame.size);
    let mut stored = [0; 4];
    log.fill(&mut stored, position + crc_offset as u64)?;
    let mut window = vec![0; WINDOW];
    let mut at = checked_from as u64;
    let mut crc = 0;
    while at < frame.size {
        let len = usize::try_from(frame.size - at).map_or(WINDOW, |rest| rest.min(WINDOW));
        let window = window.get_mut(..len).unwrap_or_default();
        if log.fill(window, position + at)? < len {
            return Ok(false);
        }
        crc = if frame.is_legacy() { crc32_append(crc, window) } else { crc32c_append(crc, window) };
        at += len as u64;
    }
    Ok(at == frame.size && u32::from_be_bytes(stored) == crc)
}
