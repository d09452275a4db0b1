//! The kinds of problem that other code decides by. A released [`Problem`] carries its kind as the name of its rule.

use std::path::Path;

use super::Problem;
use crate::log::{Finding, Severity};
use crate::plan::preflight::StartupEffect;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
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
    Outranked,
    /// Any other rule. Its code and its severity say all about it.
    Other,
}

impl ProblemKind {
    const NAMED: [Self; 25] = [
        Self::Log,
        Self::Permissions,
        Self::BatchesUnread,
        Self::TxnIndexesUnread,
        Self::ConfigUnchecked,
        Self::HalfSplit,
        Self::UnfinishedJob,
        Self::UnfinishedCompaction,
        Self::Blocks,
        Self::Refills,
        Self::CleanerCopy,
        Self::NewDisk,
        Self::LastStop,
        Self::Unit,
        Self::Offline,
        Self::Evacuation,
        Self::OldDisk,
        Self::RemovedHead,
        Self::RemovedMiddle,
        Self::CopyBack,
        Self::GapAtEnd,
        Self::LastCopy,
        Self::FirstLeader,
        Self::LeaderUnknown,
        Self::Outranked,
    ];

    /// Returns the `rule` in JSON, which is a contract.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Log => "log",
            Self::Permissions => "permissions",
            Self::BatchesUnread => "batches_unread",
            Self::TxnIndexesUnread => "txn_indexes_unread",
            Self::ConfigUnchecked => "config_unchecked",
            Self::HalfSplit => "half_split",
            Self::UnfinishedJob => "unfinished_job",
            Self::UnfinishedCompaction => "unfinished_compaction",
            Self::Blocks => "blocks",
            Self::Refills => "refills",
            Self::CleanerCopy => "cleaner_copy",
            Self::NewDisk => "new_disk",
            Self::LastStop => "last_stop",
            Self::Unit => "systemd_unit",
            Self::Offline => "offline",
            Self::Evacuation => "evacuation",
            Self::OldDisk => "old_disk",
            Self::RemovedHead => "removed_head",
            Self::RemovedMiddle => "removed_middle",
            Self::CopyBack => "copy_back",
            Self::GapAtEnd => "gap_at_end",
            Self::LastCopy => "last_copy",
            Self::FirstLeader => "first_leader",
            Self::LeaderUnknown => "leader_unknown",
            Self::Outranked => "better_replica",
            Self::Other => "",
        }
    }
}

impl Problem {
    pub(crate) fn kind(&self) -> ProblemKind {
        ProblemKind::NAMED.into_iter().find(|kind| kind.name() == self.rule).unwrap_or(ProblemKind::Other)
    }

    /// Wraps the finding of a scan. Without a log dir, it is about the host.
    pub(crate) fn of_finding(finding: &Finding, log_dir: Option<&Path>) -> Self {
        let at_boot = if finding.severity == Severity::Fatal { StartupEffect::Exits } else { StartupEffect::Nothing };
        Self {
            rule: ProblemKind::Log.name(),
            dir: log_dir.map(Path::to_owned),
            partition: None,
            finding: finding.clone(),
            line: None,
            at_boot,
            fixes: Vec::new(),
        }
    }
}
