//! Handles bad sectors during planning. It reports the indexes and snapshots that have one, and plans the salvage (the
//! repair of damaged batches) of a partition that was copied from a failing disk. Such a copy has zeros, called gaps,
//! where the disk could not be read.

use super::log_damage::ScannedDamage;
use super::log_driver::LogDriver;
use super::log_target::LogTarget;
use super::scan_cache::ScanCache;
use crate::disk::{DiskError, Storage, WindowBuffer};
use crate::engine::EngineError;
use crate::engine::read::gaps::{StorageWithGaps, check_all_readable};
use crate::engine::read::log_reader::SegmentReader;
use crate::engine::salvage::plan_salvage;
use crate::engine::salvage::spec::SalvageSpec;
use crate::format::file_name::{FileKind, META_PROPERTIES, PartitionFile};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::PartitionPlan;
use crate::terms::{CommandLine, IoFailure};

/// Checks whether Kafka or krescue can rebuild a file from the segments.
fn is_rebuildable(name: &str) -> bool {
    matches!(PartitionFile::parse(name), PartitionFile::Segment { kind, .. } if kind != FileKind::Log)
}

/// Checks whether a finding is about a bad sector in an index or a snapshot.
pub(crate) fn is_unreadable_index(finding: &Finding) -> bool {
    finding.code == FindingCode::Unreadable
        && finding.file.as_deref().is_some_and(is_rebuildable)
        && finding.io_failure() == Some(IoFailure::BAD_SECTOR)
}

/// Reads the indexes and snapshots of a partition, and gives each one with a bad sector a finding.
pub(in crate::engine) fn report_unreadable_indexes(
    storage: &dyn Storage,
    target: &LogTarget,
    plan: &mut PartitionPlan,
) {
    let names = target.entries.iter().map(|file| &file.stamp.name);
    for name in names.filter(|name| is_rebuildable(name)) {
        let path = target.path().join(name);
        let Some(error) = check_all_readable(storage, &path).err().filter(DiskError::is_bad_sector) else {
            continue;
        };
        let error = error.to_file_error();
        // The new finding replaces those that the same bad sector has caused. One that names no file is recognized by
        // its error message.
        plan.findings.retain(|finding| {
            let is_about_file = finding.file.as_ref().map_or(finding.text == error.message, |file| file == name);
            !is_about_file || !matches!(finding.code, FindingCode::Unreadable | FindingCode::IndexCorrupt)
        });
        let partition = &target.dir_name;
        let next =
            format!("With the broker stopped, run {} to rebuild it.", CommandLine::verify().fix().partition(partition));
        let finding = Finding::of_error(FindingCode::Unreadable, Severity::Fatal, &error);
        plan.findings.push(finding.file(name).next(next));
    }
}

/// Plans a salvage. `krescue salvage` treats the gaps of a copy from a failing disk as bad sectors, so that it does not
/// take their zeros for data. `damage` collects what the scans find.
pub(in crate::engine) fn plan_salvage_with_gaps(
    driver: &LogDriver<'_>,
    spec: &SalvageSpec,
    damage: &mut ScannedDamage,
    buffer: &mut WindowBuffer,
) -> Result<PartitionPlan, EngineError> {
    let target = driver.target;
    // `is_standalone` means `krescue salvage`. Any other salvage is part of a recovery, and reads the files as is.
    if !spec.is_standalone {
        return plan_salvage(driver, spec, damage, buffer);
    }
    let mut spec = spec.clone();
    // `--from` may name a whole log dir as the source of intact batches. Use its copy of this partition, if it has one.
    if let Some(log_dir) = spec.from.take_if(|dir| dir.join(META_PROPERTIES).exists()) {
        spec.from = Some(log_dir.join(&target.dir_name)).filter(|dir| dir.is_dir());
    }
    let files: Vec<_> = target.entries.iter().map(|file| file.stamp.clone()).collect();
    let storage = match StorageWithGaps::for_partition(driver.reader.storage, &target.path(), &files) {
        Ok(Some(storage)) => storage,
        // No segment has gaps that still wait for a salvage.
        Ok(None) => return plan_salvage(driver, &spec, damage, buffer),
        Err(error) => return Ok(damage.unreadable_plan(target, error.to_file_error())),
    };
    let reader = SegmentReader { storage: &storage, stored_scans: None, ..*driver.reader };
    // Earlier scans, stored or cached, read the gaps as zeros. So none is used, and the log is suspect from its first
    // segment on. Other workers would see the zeros too, so nothing is read ahead (`scans_ahead`).
    let cache = ScanCache::default().for_partition(target);
    damage.mark_suspect(target.segments.first().map(|(base, _)| *base));
    let driver = LogDriver { reader: &reader, scans_ahead: 0, cache: &cache, ..*driver };
    plan_salvage(&driver, &spec, damage, buffer)
}
