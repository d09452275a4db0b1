//! The kinds of problem that other code decides by.

use std::path::Path;

use serde::Serialize;

use super::Problem;
use crate::log::{Finding, Severity};
use crate::plan::preflight::StartupEffect;

/// The rule that found a problem. The JSON names are stable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ProblemKind {
    /// A finding of a scan.
    Log,
    /// Files that krescue's user may not read.
    Permissions,
    /// No batch was read.
    BatchesUnread,
    /// A transaction index was deleted, and those of this partition were not all checked.
    TxnIndexesUnread,
    /// The configuration could not be checked.
    ConfigUnchecked,
    /// An interrupted job has left a segment half split.
    HalfSplit,
    /// Only its own command can finish an interrupted job.
    UnfinishedJob,
    /// An interrupted compaction has left the records of a segment in the state dir.
    UnfinishedCompaction,
    /// A volume lacks free blocks.
    Blocks,
    /// The producers would soon fill a volume.
    Refills,
    /// The log cleaner would fill a volume right after the start.
    CleanerCopy,
    /// A log dir was replaced or removed, and other brokers have its partitions.
    NewDisk,
    /// The cause of the last failure may remain.
    LastStop,
    /// The unit needs a change before the start. The next check sees whether it was made.
    #[serde(rename = "systemd_unit")]
    Unit,
    /// The running broker has taken a log dir offline.
    Offline,
    /// An evacuated log dir is still in use, or a copy waits for its salvage.
    Evacuation,
    /// A log dir is older than the broker's last run.
    OldDisk,
    /// The oldest segments of a replica are missing, and the other replicas would delete them too.
    RemovedHead,
    /// A replica has a gap between two segments that another replica may not have.
    RemovedMiddle,
    /// Saved segments belong back in their partition.
    CopyBack,
    /// The log end offset is after a gap, with no record between.
    GapAtEnd,
    /// Only this replica has acknowledged records, and it truncates them to follow the leader.
    LastCopy,
    /// This broker becomes leader before the other replicas can be compared.
    FirstLeader,
    /// It is unknown who becomes leader.
    LeaderUnknown,
    /// This broker would become leader, although a running replica is better.
    #[serde(rename = "better_replica")]
    Outranked,
    /// Any other rule, with its name for JSON. The code and the severity say all about the problem.
    #[serde(untagged)]
    Other(&'static str),
}

impl ProblemKind {
    /// Returns the kind as JSON spells it.
    pub(crate) fn name(self) -> String {
        serde_json::to_string(&self).unwrap_or_default().trim_matches('"').to_owned()
    }
}

impl Problem {
    /// Wraps the finding of a scan. Without a log dir, it is about the host.
    pub(crate) fn of_finding(finding: &Finding, log_dir: Option<&Path>) -> Self {
        let at_boot = if finding.severity == Severity::Fatal { StartupEffect::Exits } else { StartupEffect::Nothing };
        let problem = Self::new(finding.code, at_boot, "");
        Self { kind: ProblemKind::Log, dir: log_dir.map(Path::to_owned), finding: finding.clone(), ..problem }
    }
}

#[cfg(test)]
mod tests {
    use super::ProblemKind::{Other, Outranked, TxnIndexesUnread, Unit};

    #[test]
    fn a_kind_is_spelled_as_its_rule() {
        let names = [TxnIndexesUnread, Unit, Outranked, Other("stop"), Other("")].map(super::ProblemKind::name);
        assert_eq!(names, ["txn_indexes_unread", "systemd_unit", "better_replica", "stop", ""]);
    }
}
