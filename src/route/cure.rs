//! The kind of step that can settle each kind of finding.

use crate::check::can_accept;
use crate::log::{FindingCode, Severity};
use crate::plan::preflight::{Problem, ProblemKind};

/// The operations that are tried for a finding. Whether one helps in a given state is decided by its trial plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Cure {
    /// krescue sees the wrong files, or not all of them. Until that is fixed, any repair could destroy data.
    Host,
    /// A cleanup or a move.
    FreeSpace,
    /// A repair of the metadata log.
    Metadata,
    /// A recovery, with a decision where one is needed.
    Recover,
    /// An acceptance, if no other broker can bring the records back.
    Accept,
    /// `preflight --fix` if the rule found a safe repair. Otherwise the finding names a step outside krescue.
    FixOrOutside,
    /// The finding describes a plan or a check, or is about a running broker. It never blocks a start.
    None,
}

impl Cure {
    pub(super) fn of(problem: &Problem) -> Self {
        if !problem.fixes.is_empty() {
            return Self::FixOrOutside;
        }
        if can_accept(problem) {
            return Self::Accept;
        }
        Self::of_code(problem.finding.code)
    }

    fn of_code(code: FindingCode) -> Self {
        use FindingCode as Code;
        match code {
            Code::NotMounted
            | Code::ReadOnlyVolume
            | Code::LockHeld
            | Code::LogDir
            | Code::LogDirInSubfolder
            | Code::IdentityMismatch
            | Code::MetaProperties
            | Code::Unreadable
            | Code::ZookeeperClusterId => Self::Host,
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
            Code::EndBelowHighWatermark | Code::SegmentEmptied => Self::Accept,
            Code::IndexCorrupt
            | Code::LeaderEpochsChanged
            | Code::CheckpointMalformed
            | Code::PartitionMetadata
            | Code::Leftover
            | Code::ForeignName
            | Code::DuplicatePartition
            | Code::NoInodes
            | Code::WrongOwner
            | Code::OpenFilesLimit
            | Code::MapCountLimit
            | Code::HeapLimit
            | Code::ControllerAway
            | Code::NotAFile
            | Code::PortInUse
            | Code::SegmentTooLarge
            | Code::SegmentMissing
            | Code::ConfigInvalid
            | Code::MetadataIncompatible
            | Code::ZookeeperAway
            | Code::ZookeeperSession
            | Code::Volume
            | Code::HostAdvice
            | Code::FutureTimestamp
            | Code::NotLookedAt => Self::FixOrOutside,
            Code::DecisionRefused
            | Code::DecisionTaken
            | Code::ReleaseNotCompared
            | Code::TopicConfigUnknown
            | Code::TopicConfigUnused
            | Code::Truncated
            | Code::WholeBatchCut
            | Code::NoEffect
            | Code::LastInSyncCopy
            | Code::OtherReplicas
            | Code::ClusterNotAsked
            | Code::LogStartMoves
            | Code::NotMirrored
            | Code::GroupsBelowStart
            | Code::CleanerGaveUp
            | Code::StopTooSlow
            | Code::ControlledShutdown
            | Code::BelowMinIsr
            | Code::CrashCost
            | Code::BootTime
            | Code::FailedDisk
            | Code::MetadataLost
            | Code::RetentionSuspended
            | Code::FactsMissing
            | Code::ManualStep
            | Code::RetentionUnknown
            | Code::TieredStorage
            | Code::RangeRepaired
            | Code::RangeDropped
            | Code::SalvageEffect
            | Code::SpaceStillMissing
            | Code::HangingTransaction => Self::None,
        }
    }
}

/// Checks whether a problem needs the operator, whatever the plans before it change.
pub(super) fn outlasts_repairs(problem: &Problem) -> bool {
    use FindingCode as Code;
    let codes =
        [Code::ForeignName, Code::ControllerAway, Code::ConfigInvalid, Code::OpenFilesLimit, Code::MapCountLimit];
    problem.fixes.is_empty() && codes.contains(&problem.finding.code)
}

/// Checks whether a replica lacks records before its end. A follower gets those back only by fetching the whole log.
pub(crate) fn needs_refetch(problem: &Problem) -> bool {
    let is_emptied = problem.finding.code == FindingCode::SegmentEmptied && problem.finding.severity == Severity::Loss;
    is_emptied || matches!(problem.kind, ProblemKind::RemovedHead | ProblemKind::RemovedMiddle)
}
