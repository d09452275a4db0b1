//! Builds the plan of `krescue preflight --fix`. A *problem* is something that would disrupt Kafka's startup, such as a
//! malformed checkpoint. Some problems carry a safe *fix*, and this module collects those by log dir and partition.

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::facts::{DirListing, EntryFacts, LogDirFacts, PartitionFacts, StartupFacts};
use super::problem::{Fix, Problem};
use crate::format::file_name::{CLEAN_SHUTDOWN_MARKER, DirName, META_PROPERTIES};
use crate::plan::loss::ACCEPTED_LOSSES;
use crate::plan::preflight::checkpoints::CHECKPOINTS;
use crate::plan::{
    DirRepair, FileStamp, LogDirPlan, PartitionPlan, PlanKind, RecoveryPlan, SegmentSummary, Step, StopState, Verdict,
};
use crate::terms::Order;

/// The parts of a fix plan that do not come from the problems. `version_source` says how the Kafka version was found.
#[derive(Debug, Clone)]
pub(crate) struct FixInputs {
    pub version_source: String,
    pub is_version_guessed: bool,
    /// The directory in which replaced files are saved.
    pub quarantine: Option<PathBuf>,
}

impl FixInputs {
    pub(crate) fn into_plan(self, kind: PlanKind, facts: &StartupFacts, log_dirs: Vec<LogDirPlan>) -> RecoveryPlan {
        RecoveryPlan {
            version_source: self.version_source,
            is_version_guessed: self.is_version_guessed,
            quarantine: self.quarantine,
            ..RecoveryPlan::new(kind, facts.version, facts.now, log_dirs)
        }
    }
}

/// Plans all fixes of `problems` in the readable dirs of `log.dirs` (`has_logs`). `Mend` is the kind of such a plan.
pub(crate) fn plan_fixes(facts: &StartupFacts, problems: &[Problem], inputs: FixInputs) -> RecoveryPlan {
    let dirs = facts.dirs.iter().filter(|dir| dir.has_logs && dir.listing == DirListing::Listed);
    inputs.into_plan(PlanKind::Mend, facts, dirs.map(|dir| dir_plan(dir, problems)).collect())
}

pub(crate) fn dir_plan(dir: &LogDirFacts, problems: &[Problem]) -> LogDirPlan {
    let mut repairs: Vec<DirRepair> = Vec::new();
    let mut steps: BTreeMap<&str, Vec<Step>> = BTreeMap::new();
    let in_dir = problems.iter().filter(|problem| problem.dir.as_deref() == Some(&dir.path));
    for problem in in_dir {
        for fix in &problem.fixes {
            match (fix, &problem.partition) {
                (Fix::Dir(repair), _) => repairs.push(repair.clone()),
                (Fix::Log(step), Some(name)) => steps.entry(name).or_default().push(step.clone()),
                (Fix::Log(_), None) => {}
            }
        }
    }
    // Write contents first, then set owners on the files that exist by then, and change names last.
    repairs.order_by_key(|repair| match repair {
        DirRepair::Write { .. } => 0,
        DirRepair::SetOwner { .. } => 1,
        DirRepair::RemoveDir { .. } | DirRepair::CreateDir { .. } | DirRepair::RenameDir { .. } => 2,
    });
    let partitions =
        dir.partitions.iter().filter(|log| !matches!(log.parsed_name, DirName::Invalid | DirName::RemoteLogIndexCache));
    LogDirPlan {
        stop: if dir.is_clean() { StopState::Clean } else { StopState::Unclean },
        partitions: partitions.map(|log| partition_plan(log, steps.remove(log.dir_name.as_str()))).collect(),
        stamps: dir.entries.iter().filter(|entry| is_stamped(&entry.name)).map(stamp).collect(),
        mends: repairs,
        ..LogDirPlan::empty(dir.path.clone())
    }
}

/// Checks whether a change to this top-level file must make the plan stale.
fn is_stamped(name: &str) -> bool {
    [ACCEPTED_LOSSES, CLEAN_SHUTDOWN_MARKER, META_PROPERTIES].contains(&name) || CHECKPOINTS.contains(&name)
}

/// Returns the stamp by which an apply detects that `entry` has changed.
pub(crate) fn stamp(entry: &EntryFacts) -> FileStamp {
    FileStamp { name: entry.name.clone(), inode: entry.inode, len: entry.len, mtime_ns: entry.mtime_ns }
}

fn partition_plan(log: &PartitionFacts, steps: Option<Vec<Step>>) -> PartitionPlan {
    let mut steps = steps.unwrap_or_default();
    // Owners are set last, when all files exist.
    steps.order_by_key(|step| matches!(step.action, crate::plan::StepAction::SetOwner { .. }));
    let is_repaired = !steps.is_empty();
    let verdict = if is_repaired { Verdict::Mend } else { Verdict::Skipped { why: "nothing to repair".to_owned() } };
    let partition = log.parsed_name.partition().cloned();
    let segments = log.segments().into_iter();
    PartitionPlan {
        steps,
        segments: segments.map(|segment| SegmentSummary::unread(segment.base_offset, segment.bytes)).collect(),
        stamps: if is_repaired { log.entries.iter().map(stamp).collect() } else { Vec::new() },
        ..PartitionPlan::of(log.dir_name.clone(), partition, verdict)
    }
}
