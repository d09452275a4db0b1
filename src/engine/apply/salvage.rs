//! Writes the repaired copy of a segment, and checks it before it replaces the damaged one.
//!
//! This is the writing half of a salvage, which repairs or drops damaged batches. The plan describes the new segment as
//! a `Rewrite`: ranges kept from the old file, zeros, and new bytes. `apply::partition` calls `copy_part`.

use std::path::Path;

use super::failure::ApplyFailure;
use super::partition::ApplyShared;
use crate::disk::{CopyRange, DiskAction, DiskError, Ownership, Storage};
use crate::engine::backup::quarantine::with_suffix;
use crate::engine::planning::log_target::TEMP_SUFFIX;
use crate::engine::read::gaps::pages;
use crate::engine::read::patched::{PatchedStorage, positioned};
use crate::engine::read::segment_file::SegmentFile;
use crate::format::checksum::crc32c;
use crate::format::zeros::are_zeros;
use crate::log::{SegmentSource as _, valid_at};
use crate::plan::PartitionPlan;
use crate::plan::salvage::{Rewrite, RewritePart, SalvagedRange};

/// The new segment is this much younger than the old one. Retention can depend on its age, and a resumed job or an undo
/// must be able to tell two files of equal length apart.
const LATER_NS: i64 = 1_000_000_000;

/// Returns the new contents of `file`, if the plan salvages it.
fn rewrite_of<'a>(plan: &'a PartitionPlan, file: &str) -> Option<&'a Rewrite> {
    plan.verdict.salvage()?.rewrite_of(file)
}

/// Returns the modification time that `file` has once the plan has salvaged it.
pub(super) fn repaired_mtime(plan: &PartitionPlan, file: &str) -> Option<i64> {
    rewrite_of(plan, file)?;
    let at = plan.stamps.binary_search_by(|stamp| stamp.name.as_str().cmp(file));
    Some(plan.stamps.get(at.ok()?)?.mtime_ns.saturating_add(LATER_NS))
}

/// Fills the empty file `temp` with a part of the file `source` at `path`, or of its repaired form.
pub(super) fn copy_part(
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
    // A segment that was lost has no stamp.
    let old = repaired_mtime(plan, &rewrite.file).map(|_| storage.stat(path)).transpose()?;
    if let Some(old) = &old {
        recheck_damage(storage, plan, rewrite, path, old.len)?;
    }
    for (to, part) in positioned(&rewrite.parts).take_while(|(at, _)| *at < len) {
        if shared.context.is_cancelled() {
            return Err(ApplyFailure::Stopped);
        }
        let piece = |from| CopyRange { from, len: part.size().min(len - to), to };
        match part {
            RewritePart::Kept { position, .. } => storage.copy_into(path, piece(*position), temp)?,
            RewritePart::Zeros { .. } => storage.set_len(temp, to + piece(0).len)?,
            RewritePart::New(content) => {
                let bytes = shared.stored.content(content)?;
                let owner = Ownership::of(temp).map_err(DiskError::of(DiskAction::Stat, temp))?;
                let source = with_suffix(path, &format!(".part{TEMP_SUFFIX}"));
                let copied = (storage.write_file(&source, &bytes, &owner))
                    .and_then(|()| storage.copy_into(&source, piece(0), temp));
                let removed = storage.remove(&source);
                copied.and(removed)?;
            }
        }
    }
    check_batches(storage, temp, rewrite.valid_len, path)?;
    Ok(old.map_or(Ok(()), |old| storage.set_mtime(temp, old.mtime_ns.saturating_add(LATER_NS)))?)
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
    let checked = |range: &SalvagedRange| range.len.min(SalvagedRange::CHECKED_BYTES);
    let disk = storage.open(path)?;
    for range in ranges.clone() {
        disk.drop_cached(range.position, checked(range));
    }
    for position in rewrite.unreadable.iter().flat_map(pages) {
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
    let patched = has_bad_sectors.then(|| (path.to_owned(), RewritePart::keeping(0..len, &rewrite.unreadable)));
    let readable = PatchedStorage { inner: storage, files: patched.into_iter().collect(), contents: None };
    let mut file = SegmentFile::open(&readable, path, len)?.strict();
    for range in ranges {
        let checksum = crc32c(file.read(range.position, checked(range)));
        file.check()?;
        if checksum != range.checksum {
            return Err(unstable(path, range.position));
        }
    }
    Ok(())
}

fn check_batches(storage: &dyn Storage, temp: &Path, len: u64, path: &Path) -> Result<(), ApplyFailure> {
    let mut file = SegmentFile::open(storage, temp, len)?.strict();
    let mut position = 0;
    while let Some(header) = valid_at(&mut file, position, len) {
        position += header.size();
    }
    file.check()?;
    if position < len {
        return Err(unstable(path, position));
    }
    Ok(())
}

fn unstable(path: &Path, position: u64) -> ApplyFailure {
    ApplyFailure::Damaged(format!(
        "{} reads differently near byte {position} than when the plan was made. The disk, cable or memory may be \
         faulty: check the kernel log, then create a new plan",
        path.display()
    ))
}
