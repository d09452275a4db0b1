//! Picks from a report the problems that each step is about, and knows the kind of step that resolves each finding.
//!
//! The stages of a route (the steps back to a broker that serves) call these queries. To *accept* a loss is to confirm
//! that records are gone, so that their loss no longer forbids the start.

use super::next_step::NextStep;
use crate::check::health::diagnosis::Diagnosis;
use crate::check::is_loss_to_accept;
use crate::check::report::HostReport;
use crate::check::verdict::StartupImpact;
use crate::format::file_name::{FileKind, PartitionFile};
use crate::log::{FindingCode as Code, Severity};
use crate::plan::loss::Unchecked;
use crate::plan::preflight::{Problem, ProblemKind};

impl HostReport {
    pub(crate) fn serious_problems(&self) -> impl Iterator<Item = &Problem> + Clone {
        self.problems.iter().filter(|problem| problem.finding.severity > Severity::Routine)
    }

    /// Returns the diagnoses to list. The verdict's own diagnosis is left out if `next` already shows its step.
    pub(crate) fn other_diagnoses(&self, next: &NextStep) -> impl Iterator<Item = &Diagnosis> {
        let in_verdict = self.health.as_ref().and_then(|health| health.cause.diagnosis());
        let already_shown = in_verdict.filter(|diagnosis| diagnosis.step().kind == next.kind);
        self.diagnoses.iter().filter(move |diagnosis| Some(*diagnosis) != already_shown)
    }

    /// Returns the problems that forbid the start, worst first.
    pub(crate) fn blocking_problems(&self) -> impl Iterator<Item = &Problem> {
        let with_impact = |impact| self.problems.iter().filter(move |problem| StartupImpact::of(problem) == impact);
        with_impact(StartupImpact::Fatal).chain(with_impact(StartupImpact::DataLoss))
    }

    pub(crate) fn problem_of_kind(&self, kind: ProblemKind) -> Option<&Problem> {
        self.problems_and_skipped().find(|problem| problem.kind == kind)
    }

    /// Returns the problem of a volume that is too full for the start.
    pub(crate) fn lack_of_space(&self) -> Option<&Problem> {
        self.serious_problems().find(|problem| RepairKind::for_problem(problem) == RepairKind::FreeSpace)
    }

    pub(crate) fn lack_of_inodes(&self) -> Option<&Problem> {
        self.blocking_problems().find(|problem| problem.finding.code == Code::NoInodes)
    }

    /// Returns the problem of an evacuated log dir that is still in use. One with a partition is about a copy instead.
    pub(crate) fn evacuation(&self) -> Option<&Problem> {
        self.problems.iter().find(|problem| problem.kind == ProblemKind::Evacuation && problem.partition.is_none())
    }

    pub(crate) fn read_only_volume(&self) -> Option<&Problem> {
        self.problems.iter().find(|problem| problem.finding.code == Code::ReadOnlyVolume)
    }

    pub(crate) fn unreadable_files(&self) -> impl Iterator<Item = &Problem> {
        self.blocking_problems()
            .filter(|problem| RepairKind::for_problem(problem) == RepairKind::WrongFiles && is_unreadable_file(problem))
    }

    /// Returns a problem that `preflight --fix` repairs.
    pub(crate) fn fixable_problem(&self) -> Option<&Problem> {
        self.serious_problems().find(|problem| !problem.fixes.is_empty())
    }

    pub(crate) fn damaged_metadata(&self) -> Option<&Problem> {
        self.blocking_problems().find(|problem| RepairKind::for_problem(problem) == RepairKind::Metadata)
    }

    /// Returns the closed segments that have lost all their records, even if that loss was accepted.
    pub(crate) fn emptied_segments(&self) -> impl Iterator<Item = &Problem> {
        self.problems.iter().filter(|problem| problem.finding.code == Code::SegmentEmptied)
    }

    /// Returns the problem of a metadata log that is empty or has lost records. Other damage names its file.
    pub(super) fn emptied_metadata(&self) -> Option<&Problem> {
        let codes = [Code::MetadataLog, Code::MetadataDamaged];
        self.serious_problems().find(|problem| codes.contains(&problem.finding.code) && problem.finding.file.is_none())
    }

    /// Returns the indexes that no recovery repairs, and by which Kafka would delete records or expose aborted ones.
    pub(crate) fn harmful_indexes(&self) -> impl Iterator<Item = &Problem> {
        // Rebuilding only the known transaction indexes would hide that others may be missing too.
        let knows_all_transactions = self.problem_of_kind(ProblemKind::TxnIndexesUnread).is_none();
        let indexes = self.serious_problems().filter(|problem| problem.finding.code == Code::IndexCorrupt);
        indexes.filter(move |problem| match PartitionFile::parse(problem.finding.file.as_deref().unwrap_or_default()) {
            PartitionFile::Segment { kind: FileKind::TimeIndex, .. } => true,
            PartitionFile::Segment { kind: FileKind::TxnIndex, .. } => knows_all_transactions,
            // A wrong offset index can wait, unless Kafka looks for the log end by it.
            PartitionFile::Segment { kind: FileKind::Index, .. } => problem.finding.severity >= Severity::Loss,
            _ => false,
        })
    }

    pub(crate) fn gap_at_end(&self) -> Option<&Problem> {
        self.blocking_problems().find(|problem| problem.kind == ProblemKind::GapAtEnd)
    }

    /// Returns the worst problem that a recovery resolves. Among warnings, that is damage that Kafka would refetch.
    pub(crate) fn worst_to_recover(&self) -> Option<&Problem> {
        let problems =
            self.serious_problems().filter(|problem| RepairKind::for_problem(problem) == RepairKind::Recover);
        problems.max_by_key(|Problem { finding, .. }| {
            (finding.severity, finding.severity == Severity::Warning && finding.damage.is_some())
        })
    }

    /// Returns the problem that the next leader is unknown, but only if this host may have lost writes and could lead.
    pub(super) fn unsafe_first_start(&self) -> Option<&Problem> {
        if !self.loss.unchecked.contains(&Unchecked::LostWrites) {
            return None;
        }
        self.problem_of_kind(ProblemKind::LeaderUnknown)
    }

    /// Returns the problem of a replica that lacks records, if its finding says what to try.
    pub(super) fn lack_of_records(&self) -> Option<&Problem> {
        // Its oldest segments are missing, it has a gap between two segments, or its log dir is from an older run.
        let kinds = [ProblemKind::RemovedHead, ProblemKind::RemovedMiddle, ProblemKind::OldDisk];
        self.problems.iter().find(|problem| kinds.contains(&problem.kind) && !problem.finding.next.is_empty())
    }

    pub(super) fn has_unread_batches(&self) -> bool {
        self.problem_of_kind(ProblemKind::BatchesUnread).is_some()
    }
}

pub(super) fn is_unreadable_file(problem: &Problem) -> bool {
    problem.finding.code == Code::Unreadable && problem.partition.is_some()
}

/// The kind of repair that is tried for a finding. Only making its plan shows whether it helps in a given state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RepairKind {
    /// krescue sees the wrong files, or not all of them. Until that is fixed, any repair could destroy data.
    WrongFiles,
    FreeSpace,
    Metadata,
    /// A recovery, with a decision where one is needed.
    Recover,
    /// An acceptance, if no other broker can bring the records back.
    AcceptLoss,
    /// `preflight --fix` if the rule found a safe repair. Otherwise the finding names a step outside krescue, or needs
    /// none.
    FixOrOutside,
}

impl RepairKind {
    pub(super) fn for_problem(problem: &Problem) -> Self {
        if !problem.fixes.is_empty() {
            return Self::FixOrOutside;
        }
        if is_loss_to_accept(problem) {
            return Self::AcceptLoss;
        }
        match problem.finding.code {
            Code::NotMounted
            | Code::ReadOnlyVolume
            | Code::LockHeld
            | Code::LogDir
            | Code::LogDirInSubfolder
            | Code::IdentityMismatch
            | Code::MetaProperties
            | Code::Unreadable
            | Code::ZookeeperClusterId => Self::WrongFiles,
            Code::NoSpace => Self::FreeSpace,
            Code::MetadataLog | Code::MetadataDamaged | Code::StrayPartition => Self::Metadata,
            Code::TornTail
            | Code::ZeroTail
            | Code::PreallocatedTail
            | Code::CrcMismatch
            | Code::LengthTooSmall
            | Code::LengthPastEnd
            | Code::ControlRecordInvalid
            | Code::OffsetsGoBack
            | Code::OffsetOverflow
            | Code::SegmentDropped
            | Code::LogStartBeyondEnd
            | Code::BaseOffsetCorrupt
            | Code::IndexRebuilt
            | Code::IndexMissing
            | Code::TimeIndexMissing
            | Code::TxnIndexCorrupt
            | Code::IndexOrphaned
            | Code::SnapshotCorrupt
            | Code::SnapshotRebuilt
            | Code::SwapIncomplete
            | Code::Refused
            | Code::UncleanStop => Self::Recover,
            Code::EndBelowHighWatermark | Code::SegmentEmptied => Self::AcceptLoss,
            _ => Self::FixOrOutside,
        }
    }
}

/// Checks whether a problem remains after all of krescue's repairs, so that only the operator can fix it.
pub(super) fn outlasts_repairs(problem: &Problem) -> bool {
    let codes =
        [Code::ForeignName, Code::ControllerAway, Code::ConfigInvalid, Code::OpenFilesLimit, Code::MapCountLimit];
    problem.fixes.is_empty() && codes.contains(&problem.finding.code)
}

/// Checks whether a replica lacks records before its end. A follower gets those back only by fetching the whole log.
pub(crate) fn needs_refetch(problem: &Problem) -> bool {
    let is_emptied = problem.finding.code == Code::SegmentEmptied && problem.finding.severity == Severity::Loss;
    is_emptied || matches!(problem.kind, ProblemKind::RemovedHead | ProblemKind::RemovedMiddle)
}
