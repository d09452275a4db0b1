//! Reports a volume that still has less free space than Kafka needs to start.

use std::path::PathBuf;

use super::inspection::device_of;
use crate::disk::RealStorage;
use crate::engine::{CleanupDraft, volume_facts};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::{LogDirPlan, RecoveryPlan, Verdict};
use crate::present::text::bytes;
use crate::terms::shell;

/// The space on one volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct StartupSpace {
    /// The first log dir on the volume.
    pub(crate) dir: PathBuf,
    /// The bytes that startup needs for all log dirs on the volume.
    pub(crate) needed: u64,
    /// The bytes that are free now, or `None` if the volume cannot be queried.
    free: Option<u64>,
    /// The bytes that the plan frees on the volume.
    freed: u64,
}

impl StartupSpace {
    /// Measures the volumes of the log dirs `on`, and adds up what `plan` frees on each.
    pub(crate) fn measure(plan: &RecoveryPlan, on: &[PathBuf]) -> Vec<Self> {
        let mut devices = Vec::new();
        let mut volumes = Vec::new();
        for dir in on {
            let device = device_of(dir);
            if devices.contains(&device) {
                continue;
            }
            devices.push(device);
            let dirs = plan.log_dirs.iter();
            let dirs: Vec<_> = dirs.filter(|of| device_of(&of.path) == device).collect();
            // A log dir that cannot be listed fails the cleanup itself.
            let needs = |of: &&LogDirPlan| CleanupDraft::startup_bytes(&RealStorage, &of.path).ok();
            let facts = volume_facts(std::slice::from_ref(dir));
            volumes.push(Self {
                dir: dir.clone(),
                needed: dirs.iter().filter_map(needs).sum(),
                free: facts.iter().find_map(|of| of.space).map(|space| space.free),
                freed: dirs.iter().map(|of| freed_in(of)).sum(),
            });
        }
        volumes
    }

    /// Returns the bytes that will still be missing after the plan is applied.
    pub(crate) fn missing_after_plan(&self) -> Option<u64> {
        Some(
            self.needed
                .saturating_sub(self.free?.saturating_add(self.freed)),
        )
    }

    /// Returns a warning if the plan frees too little. Its command has the global `options`, each after a space.
    pub(crate) fn warning_for_plan(&self, options: &str) -> Option<Finding> {
        self.warning(self.missing_after_plan()?, "After this cleanup", options)
    }

    /// Returns a warning if too little space is free now.
    pub(crate) fn warning_now(&self, options: &str) -> Option<Finding> {
        self.warning(
            self.needed.saturating_sub(self.free?),
            "Do not start the broker yet:",
            options,
        )
    }

    fn warning(&self, missing: u64, lead: &str, options: &str) -> Option<Finding> {
        let text = format!(
            "{lead} the volume of {} is still {} short. Kafka needs about {} of free space to start.",
            self.dir.display(),
            bytes(missing),
            bytes(self.needed)
        );
        let next = format!(
            "Enlarge the volume, or free more: krescue{options} cleanup --free {missing} --on {}",
            shell::quote(&self.dir)
        );
        (missing > 0).then(|| {
            Finding::new(FindingCode::SpaceStillMissing, Severity::Warning, text).next(next)
        })
    }
}

fn freed_in(dir: &LogDirPlan) -> u64 {
    let freed = dir.partitions.iter().map(|log| match &log.verdict {
        Verdict::Delete(deletion) => deletion.freed,
        _ => 0,
    });
    freed.sum()
}
