//! The checks of a job that need no lock, so that a plan can be refused before anybody confirms it.

use std::path::{Path, PathBuf};

use super::checks::{Devices, check_log_dirs, check_places, check_volume};
use super::permission::{check_dir_permissions, check_log_permissions};
use super::space::{JobPlaces, check_space};
use super::stamps::check_partition;
use crate::disk::{NamedBy, RealStorage, Storage as _, Volume, map_while_waiting};
use crate::plan::{RecoveryPlan, Step, Verdict};

/// A reason why a job would refuse a plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Obstacle {
    /// The cause and its remedy, in lower case and without a final period.
    pub(crate) text: String,
    pub(crate) shortage: Option<Shortage>,
}

/// The space that a volume lacks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Shortage {
    /// A path on the volume.
    pub(crate) path: PathBuf,
    pub(crate) bytes: u64,
}

impl From<String> for Obstacle {
    fn from(text: String) -> Self {
        Self { text, shortage: None }
    }
}

/// Checks the locations, the mounts, the permissions and the space that `plan` needs. It changes no log dir.
pub(crate) fn check_obstacles(
    state_dir: &Path,
    plan: &RecoveryPlan,
    also_locked: &[PathBuf],
    named_by: NamedBy,
) -> Result<(), Obstacle> {
    check_log_dirs(&RealStorage, plan, named_by)?;
    let (_, quarantine) = check_places(state_dir, plan, also_locked)?;
    let places = JobPlaces { state_dir, quarantine: quarantine.as_deref(), is_started: false };
    if let Some(evacuation) = plan.evacuation() {
        check_space(&RealStorage, plan, places, &Devices::new())?;
        return super::evacuation::check_targets(&RealStorage, evacuation);
    }
    let mut devices = Devices::new();
    for dir in &plan.log_dirs {
        check_volume(dir, Volume::of(&dir.path).ok().as_ref(), &mut Vec::new())?;
        check_dir_permissions(dir)?;
        let logs: Vec<_> =
            dir.partitions.iter().filter(|log| log.verdict.is_applied() && !log.steps.is_empty()).collect();
        let checked = map_while_waiting(&logs, |log| {
            let path = dir.path.join(&log.dir_name);
            let device = RealStorage.stat(&path).ok()?.device;
            let steps: Vec<&Step> = log.steps.iter().collect();
            let permitted = check_log_permissions(&RealStorage, &dir.path, &log.dir_name, &steps);
            // Only the job can tell a partition that changed from one that an interrupted run has partly applied.
            // The trial of a recovery has no stamps to compare.
            let is_unchanged = || {
                log.verdict == Verdict::Recover && log.stamps.is_empty()
                    || check_partition(&RealStorage, &path, &log.stamps).is_ok()
            };
            let refusal = match permitted {
                Err(refusal) if is_unchanged() => Some(refusal),
                _ => None,
            };
            Some((log.dir_name.as_str(), device, refusal))
        });
        for (dir_name, device, refusal) in checked.into_iter().flatten() {
            refusal.map_or(Ok(()), Err)?;
            devices.insert((dir.path.as_path(), dir_name), device);
        }
    }
    check_space(&RealStorage, plan, places, &devices)
}
