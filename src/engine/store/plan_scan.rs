//! Checks that the scan behind a stored plan still holds. A plan's stamps miss a write that keeps the modification time.
//!
//! The change times of the scanned segments are kept beside the plan, because a stored plan must keep its hash.

use std::collections::HashSet;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::damage_store::{DamageRecord, DamageStore, DamageSubject};
use super::live_store;
use super::plan_store::{CONTENTS, PlanStore, StoredPlan};
use crate::disk::{FileVersion, Storage};
use crate::engine::EngineError;
use crate::format::file_name::{FileKind, segment_file_name};
use crate::plan::{PartitionPlan, PlanKind, RecoveryPlan};

const SCANNED: &str = "scanned";

/// Change times, in nanoseconds.
#[derive(Serialize, Deserialize)]
struct ChangeTimes {
    /// That of the plan's own contents. It differs on a host that was restored from an archive, as all others do.
    contents: Option<i64>,
    segments: Vec<(PathBuf, i64)>,
}

impl PlanStore {
    /// Stores the change times of the segments that a plan has scanned. `listed` has the listings from before the scan.
    pub(crate) fn save_change_times(&self, stored: &StoredPlan, listed: &dyn Storage) -> Result<(), EngineError> {
        let mut segments = Vec::new();
        for (log_dir, log) in recovered(&stored.plan) {
            let names: HashSet<_> = scanned(log).map(|(name, _)| name).collect();
            if names.is_empty() {
                continue;
            }
            let dir = log_dir.join(&log.dir_name);
            // The job refuses a partition that cannot be listed.
            let files = listed.list(&dir).into_iter().flatten();
            let files = files.filter(|file| names.contains(&file.name));
            segments.extend(files.map(|file| (dir.join(&file.name), file.stat.changed_ns)));
        }
        if segments.is_empty() {
            return Ok(());
        }
        let folder = self.plans.join(&stored.hash);
        let contents = change_time(&folder.join(CONTENTS));
        live_store::write(&folder, SCANNED, &ChangeTimes { contents, segments })
    }

    fn changed_segment(&self, hash: &str) -> Option<PathBuf> {
        let folder = self.plans.join(hash);
        let bytes = std::fs::read(folder.join(format!("{SCANNED}.json"))).ok()?;
        let times: ChangeTimes = serde_json::from_slice(&bytes).ok()?;
        if times.contents != change_time(&folder.join(CONTENTS)) {
            return None;
        }
        let mut segments = times.segments.into_iter();
        segments.find_map(|(path, then)| (change_time(&path) != Some(then)).then_some(path))
    }
}

/// Fails if a segment that the plan has scanned was changed, or was found damaged, since.
///
/// The change times do not count for a resumed job: its own steps, and the remedy for its failure, set them too.
pub(in crate::engine) fn check_scan(state_dir: &Path, stored: &StoredPlan, is_resumed: bool) -> Result<(), String> {
    let stale = |path: &Path, how: &str| format!("{} {how} since the plan was made", path.display());
    let damage = DamageStore::open(state_dir, false);
    for (log_dir, log) in recovered(&stored.plan) {
        let mut records = damage.records_in(log_dir, &log.dir_name).iter();
        if let Some(record) = records.find(|record| contradicts(record, log)) {
            let path = log_dir.join(&log.dir_name).join(&record.file.name);
            return Err(stale(&path, "was found damaged"));
        }
    }
    if !is_resumed && let Some(path) = PlanStore::new(state_dir).changed_segment(&stored.hash) {
        return Err(stale(&path, "or its attributes changed"));
    }
    Ok(())
}

/// Checks whether a record is about bytes that the plan takes for valid. A salvage repairs the recorded damage.
fn contradicts(record: &DamageRecord, log: &PartitionPlan) -> bool {
    let DamageSubject::Place { place, .. } = &record.subject else {
        return false;
    };
    let name = &record.file.name;
    let position = place.position.0;
    let mut findings = log.findings.iter().filter(|finding| finding.file.as_ref() == Some(name));
    log.verdict.salvage().is_none()
        && log.stamps.contains(&record.file)
        && scanned(log).any(|(file, valid)| file == *name && position < valid)
        && !findings.any(|finding| finding.position.is_some_and(|at| at.0 <= position))
}

/// Returns the partitions that a plan recovers in Kafka's place, each with its log dir.
fn recovered(plan: &RecoveryPlan) -> impl Iterator<Item = (&Path, &PartitionPlan)> {
    let recovers = matches!(plan.act, PlanKind::Recover | PlanKind::Truncate) && plan.undoes.is_none();
    let dirs = plan.log_dirs.iter().filter(move |_| recovers);
    dirs.flat_map(|dir| dir.partitions.iter().map(move |log| (dir.path.as_path(), log)))
        .filter(|(_, log)| log.verdict.reaches_end())
}

/// Returns the name and the valid bytes of each segment in which the scan found any.
fn scanned(log: &PartitionPlan) -> impl Iterator<Item = (String, u64)> {
    log.segments.iter().filter_map(|segment| {
        let valid = segment.valid_bytes.filter(|bytes| segment.scanned && *bytes > 0)?;
        Some((segment_file_name(segment.base_offset, FileKind::Log), valid))
    })
}

fn change_time(path: &Path) -> Option<i64> {
    FileVersion::of(path).map(|version| version.changed_ns)
}
