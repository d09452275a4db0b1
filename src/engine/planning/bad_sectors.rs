//! Handles bad sectors during planning. It reports the indexes and snapshots that have one, and plans the salvage (the
//! repair of damaged batches) of a partition that was copied from a failing disk. Such a copy has zeros, called gaps,
//! where the disk could not be read.

use super::log_damage::ScannedDamage;
use super::log_driver::LogDriver;
use super::log_target::LogTarget;
use super::scan_cache::ScanCache;
use crate::disk::{DiskError, Storage, WindowBuffer};
use crate::engine::EngineError;
use crate::engine::read::gaps::{WithGaps, read_through};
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
        && finding.failure() == Some(IoFailure::BAD_SECTOR)
}

/// Reads the indexes and snapshots of a partition, and gives each one with a bad sector a finding.
pub(in crate::engine) fn check_indexes(storage: &dyn Storage, target: &LogTarget, plan: &mut PartitionPlan) {
    let names = target.entries.iter().map(|file| &file.stamp.name);
    for name in names.filter(|name| is_rebuildable(name)) {
        let path = target.path().join(name);
        let Some(error) = read_through(storage, &path).err().filter(DiskError::is_bad_sector) else {
            continue;
        };
        let error = error.file_error();
        plan.findings.retain(|finding| {
            let is_same = finding.file.as_ref().map_or(finding.text == error.message, |file| file == name);
            !is_same || !matches!(finding.code, FindingCode::Unreadable | FindingCode::IndexCorrupt)
        });
        let partition = &target.dir_name;
        let next =
            format!("With the broker stopped, run {} to rebuild it.", CommandLine::verify().fix().partition(partition));
        let finding = Finding::of_error(FindingCode::Unreadable, Severity::Fatal, &error);
        plan.findings.push(finding.file(name).next(next));
    }
}

/// Plans a salvage. In a copy from a failing disk, the ranges that could not be read count as bad sectors.
pub(in crate::engine) fn salvage_with_gaps(
    driver: &LogDriver<'_>,
    spec: &SalvageSpec,
    damage: &mut ScannedDamage,
    buffer: &mut WindowBuffer,
) -> Result<PartitionPlan, EngineError> {
    let target = driver.target;
    if !spec.is_standalone {
        return plan_salvage(driver, spec, damage, buffer);
    }
    let mut spec = spec.clone();
    // `--from` may name a whole log dir as the source of intact batches. Use its copy of this partition, if it has one.
    if let Some(log_dir) = spec.from.take_if(|dir| dir.join(META_PROPERTIES).exists()) {
        spec.from = Some(log_dir.join(&target.dir_name)).filter(|dir| dir.is_dir());
    }
    let files: Vec<_> = target.entries.iter().map(|file| file.stamp.clone()).collect();
    let storage = match WithGaps::of(driver.reader.storage, &target.path(), &files) {
        Ok(Some(storage)) => storage,
        Ok(None) => return plan_salvage(driver, &spec, damage, buffer),
        Err(error) => return Ok(damage.give_up(target, error.file_error())),
    };
    let reader = SegmentReader { storage: &storage, scans: None, ..*driver.reader };
    // Start with an empty cache and suspect the whole log, because earlier scans read the gaps as zeros.
    let cache = ScanCache::default().of(target);
    damage.suspect(target.segments.first().map(|(base, _)| *base));
    let driver = LogDriver { reader: &reader, ahead: 0, cache: &cache, ..*driver };
    plan_salvage(&driver, &spec, damage, buffer)
}
