//! Writes the repaired copy of a segment, and checks it before it replaces the damaged one.
//!
//! This is the writing half of a salvage, which repairs or drops damaged batches. The plan describes the new segment as
//! a `Rewrite`: ranges kept from the old file, zeros, and new bytes.

use std::path::Path;

use super::partition::ApplyShared;
use super::{ApplyFailure, stop_if_requested};
use crate::disk::{CopyRange, DiskAction, DiskError, Ownership, Storage};
use crate::engine::backup::quarantine::with_suffix;
use crate::engine::planning::log_target::TEMP_SUFFIX;
use crate::engine::read::gaps::page_starts;
use crate::engine::read::patched::{PatchedStorage, parts_with_positions};
use crate::engine::read::segment_file::SegmentFile;
use crate::format::checksum::crc32c;
use crate::format::zeros::are_zeros;
use crate::log::{SegmentSource as _, valid_header_at};
use crate::plan::PartitionPlan;
use crate::plan::salvage::{Rewrite, RewritePart, SalvagedRange};

/// The new segment is this much younger than the old one. Retention can depend on its age, and a resumed job or an undo
/// must be able to tell two files of equal length apart.
const MTIME_SHIFT_NS: i64 = 1_000_000_000;

/// Returns the new contents of `file`, if the plan salvages it.
fn rewrite_of<'a>(plan: &'a PartitionPlan, file: &str) -> Option<&'a Rewrite> {
    plan.verdict.salvage()?.rewrite_of(file)
}

/// Returns the modification time that `file` has once the plan has salvaged it.
pub(super) fn repaired_mtime(plan: &PartitionPlan, file: &str) -> Option<i64> {
    rewrite_of(plan, file)?;
    let at = plan.stamps.binary_search_by(|stamp| stamp.name.as_str().cmp(file));
    Some(plan.stamps.get(at.ok()?)?.mtime_ns.saturating_add(MTIME_SHIFT_NS))
}

/// Fills the empty file `temp` with `len` bytes from position `start` of the segment at `path`, whose name in the plan
/// is `source`. If the plan salvages that segment, `temp` gets its repaired form instead.
pub(super) fn write_segment_part(
    shared: &ApplyShared<'_>,
    plan: &PartitionPlan,
    source: &str,
    path: &Path,
    temp: &Path,
    start: u64,
    len: u64,
) -> Result<(), ApplyFailure> {
    match rewrite_of(plan, source) {
        Some(rewrite) => write_repaired(shared, plan, rewrite, path, temp, len),
        None => Ok(shared.storage.copy_range(path, start, len, temp)?),
    }
}

/// Assembles the first `len` bytes of the repaired segment in `temp`. Before that it confirms that the damage is still
/// the same, and afterward it verifies every checksum.
fn write_repaired(
    shared: &ApplyShared<'_>,
    plan: &PartitionPlan,
    rewrite: &Rewrite,
    path: &Path,
    temp: &Path,
    len: u64,
) -> Result<(), ApplyFailure> {
    let storage = shared.storage;
    // The plan may rebuild a segment whose file is lost.
    let has_old_file = repaired_mtime(plan, &rewrite.file).is_some();
    let old = if has_old_file { Some(storage.stat(path)?) } else { None };
    if let Some(old) = &old {
        recheck_damage(storage, plan, rewrite, path, old.len)?;
    }
    for (to, part) in parts_with_positions(&rewrite.parts).take_while(|(at, _)| *at < len) {
        stop_if_requested(shared.context)?;
        let part_len = part.size().min(len - to);
        let range_from = |from| CopyRange { from, len: part_len, to };
        match part {
            RewritePart::Kept { position, .. } => storage.copy_into(path, range_from(*position), temp)?,
            RewritePart::Zeros { .. } => storage.set_len(temp, to + part_len)?,
            RewritePart::New(content) => {
                // A storage can write into the middle of a file only by copying, so the bytes go through a second file.
                let bytes = shared.stored.content(content)?;
                let owner = Ownership::of(temp).map_err(DiskError::of(DiskAction::Stat, temp))?;
                let source = with_suffix(path, &format!(".part{TEMP_SUFFIX}"));
                let copied = (storage.write_file(&source, &bytes, &owner))
                    .and_then(|()| storage.copy_into(&source, range_from(0), temp));
                let removed = storage.remove(&source);
                copied.and(removed)?;
            }
        }
    }
    verify_batches(storage, temp, rewrite.valid_len, path)?;
    if let Some(old) = old {
        storage.set_mtime(temp, old.mtime_ns.saturating_add(MTIME_SHIFT_NS))?;
    }
    Ok(())
}

/// Reads the damaged bytes from the disk once more. Otherwise one bad read during planning could drop valid batches.
fn recheck_damage(
    storage: &dyn Storage,
    plan: &PartitionPlan,
    rewrite: &Rewrite,
    path: &Path,
    len: u64,
) -> Result<(), ApplyFailure> {
    let ranges = plan.verdict.salvage().into_iter().flat_map(|salvage| &salvage.ranges);
    let ranges = ranges.filter(|range| range.file == rewrite.file);
    let checked_len = |range: &SalvagedRange| range.len.min(SalvagedRange::CHECKED_BYTES);
    let disk = storage.open(path)?;
    for range in ranges.clone() {
        disk.drop_cached(range.position, checked_len(range));
    }
    for position in rewrite.unreadable.iter().flat_map(page_starts) {
        let mut page = [0; 4096];
        // The plan has taken these bytes for zeros, which is what a copy from a failing disk has there.
        if disk.read_at(&mut page, position).is_ok() && !are_zeros(&page) {
            return Err(ApplyFailure::Damaged(format!(
                "{} could not be read at byte {position} when the plan was made, but can be now. Check the cable and \
                 the kernel log, then create a new plan",
                path.display()
            )));
        }
    }
    // The bad sectors read as zeros.
    let has_bad_sectors = !rewrite.unreadable.is_empty();
    let patched = has_bad_sectors.then(|| (path.to_owned(), RewritePart::keeping_range(0..len, &rewrite.unreadable)));
    let readable =
        PatchedStorage { inner: storage, parts_by_file: patched.into_iter().collect(), content_lookup: None };
    let mut file = SegmentFile::open(&readable, path, len)?.failing_at_bad_sectors();
    for range in ranges {
        let checksum = crc32c(file.read(range.position, checked_len(range)));
        file.check_reads()?;
        if checksum != range.checksum {
            return Err(reads_differently_error(path, range.position));
        }
    }
    Ok(())
}

/// Checks that the first `len` bytes of `temp` are valid batches. The error names the original at `path`.
fn verify_batches(storage: &dyn Storage, temp: &Path, len: u64, path: &Path) -> Result<(), ApplyFailure> {
    let mut file = SegmentFile::open(storage, temp, len)?.failing_at_bad_sectors();
    let mut position = 0;
    while let Some(header) = valid_header_at(&mut file, position, len) {
        position += header.size();
    }
    file.check_reads()?;
    if position < len {
        return Err(reads_differently_error(path, position));
    }
    Ok(())
}

fn reads_differently_error(path: &Path, position: u64) -> ApplyFailure {
    ApplyFailure::Damaged(format!(
        "{} reads differently near byte {position} than when the plan was made. The disk, cable or memory may be \
         faulty: check the kernel log, then create a new plan",
        path.display()
    ))
}
