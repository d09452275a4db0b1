//! Findings: problems in a partition or a log dir, each with a location, a severity and a next step.

use serde::{Deserialize, Deserializer, Serialize};

use crate::terms::{FileError, IoFailure, Offset, Position};

/// The start of the text of each finding that refuses a salvage.
const SALVAGE_REFUSED: &str = "Salvage is not possible: ";

/// The severity of a finding, in ascending order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Severity {
    /// Normal after a crash or on a running broker. Startup repairs it without data loss.
    Routine,
    /// Worth knowing: a regenerable file is wrong, or a torn batch that was never acknowledged will be trimmed.
    Warning,
    /// Records are lost, or startup would delete them.
    Loss,
    /// Kafka cannot load this partition or the whole log dir.
    Fatal,
}

/// The kind of a finding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum FindingCode {
    /// The last batch declares more bytes than the file has, or fewer than 18 bytes follow the last batch.
    TornTail,
    /// Zeros follow the last batch, as after a power failure with delayed allocation.
    ZeroTail,
    /// Zeros up to `segment.bytes` follow the last batch of a preallocated segment.
    PreallocatedTail,
    /// A batch's checksum does not match its bytes.
    CrcMismatch,
    /// A batch's length field is below the minimum batch size.
    LengthTooSmall,
    /// A batch declares a length past the end of the file, although valid batches follow it.
    LengthPastEnd,
    /// A control record does not parse.
    ControlRecordInvalid,
    /// Offsets go backward at an index entry, so Kafka empties the segment.
    OffsetsGoBack,
    /// An offset is out of range for its segment, so Kafka splits the segment or fails.
    OffsetOverflow,
    /// Kafka would delete this whole later segment.
    SegmentDropped,
    /// Kafka would delete all segments, because the log start offset is past the log end offset.
    LogStartBeyondEnd,
    /// The recovered log end offset is below the checkpointed high watermark: this replica lost acknowledged records.
    EndBelowHighWatermark,
    /// An index differs from the log and is rebuilt.
    IndexRebuilt,
    /// An index that startup does not check is inconsistent with its segment.
    IndexCorrupt,
    /// An offset index is missing, so Kafka scans the whole segment.
    IndexMissing,
    /// A time index is missing; below the recovery point it is created empty.
    TimeIndexMissing,
    /// A transaction index contradicts its segment.
    TxnIndexCorrupt,
    /// An index has no segment.
    IndexOrphaned,
    /// A producer snapshot does not decode.
    SnapshotCorrupt,
    /// Producer snapshots are rewritten or deleted.
    SnapshotRebuilt,
    /// The leader epoch checkpoint changes, or does not match the batches.
    LeaderEpochsChanged,
    /// A checkpoint of the log dir or the partition is malformed.
    CheckpointMalformed,
    /// `partition.metadata` is missing, empty or malformed.
    PartitionMetadata,
    /// A `.swap` file that would replace its original segments is not valid to its end.
    SwapIncomplete,
    /// A deletion, a compaction or a split left a stale file.
    Leftover,
    /// Kafka does not accept this file or directory name here.
    ForeignName,
    /// The same partition is in two log dirs.
    DuplicatePartition,
    /// A file or directory could not be read.
    Unreadable,
    /// Kafka cannot load the partition.
    Refused,
    /// The chosen repair is not possible, because Kafka's startup would not preserve its result.
    DecisionRefused,
    /// A repair was chosen. The finding describes its consequences.
    DecisionTaken,
    /// krescue's recovery has not been tested against this Kafka release.
    ReleaseNotCompared,
    /// Topic overrides are unknown, so defaults were used.
    TopicConfigUnknown,
    /// The log dir lacks the clean-shutdown marker.
    UncleanStop,
    /// The log dir as a whole has a problem.
    LogDir,
    /// A truncation removes the end of this log.
    Truncated,
    /// The truncation target is inside a batch, so the whole batch is deleted.
    WholeBatchCut,
    /// The truncation target is at or past the log end offset.
    NoEffect,
    /// No other replica is in sync.
    LastInSyncCopy,
    /// Other replicas are in sync and may be affected.
    OtherReplicas,
    /// The running cluster could not be queried, although its address was given or found in the metadata.
    ClusterNotAsked,
    /// The oldest segments will be deleted, which raises the log start offset.
    LogStartMoves,
    /// A mirror is not known to have copied the records to be deleted.
    NotMirrored,
    /// Consumer groups have not consumed all records to be deleted.
    GroupsBelowStart,
    /// A volume is full or filling up, or its reported space is misleading.
    Volume,
    /// A volume has fewer free inodes than startup needs.
    NoInodes,
    /// A volume has less free space than startup needs.
    NoSpace,
    /// The broker's user cannot read or change a file or directory.
    WrongOwner,
    /// The open files limit is lower than startup needs.
    OpenFilesLimit,
    /// The memory map limit is lower than the indexes need.
    MapCountLimit,
    /// The broker's heap is too small for what it loads.
    HeapLimit,
    /// A controller cannot be reached.
    ControllerAway,
    /// A name that Kafka opens as a file is not a regular file.
    NotAFile,
    /// `meta.properties` is missing, empty or malformed.
    MetaProperties,
    /// The ids of log dirs contradict each other or the configuration.
    IdentityMismatch,
    /// A volume that should be mounted is not.
    NotMounted,
    /// A volume is mounted read-only.
    ReadOnlyVolume,
    /// Another process holds a log dir's lock.
    LockHeld,
    /// A port of the broker cannot be bound.
    PortInUse,
    /// The metadata log is missing or in the wrong place, or its quorum state cannot be read.
    MetadataLog,
    /// The cluster does not assign this partition to this broker.
    StrayPartition,
    /// A segment is larger than Kafka can open.
    SegmentTooLarge,
    /// A segment in the middle of a log was emptied.
    SegmentEmptied,
    /// The log cleaner marked a partition as uncleanable, or crashed.
    CleanerGaveUp,
    /// A segment is missing from the middle of a log.
    SegmentMissing,
    /// A check was skipped, for example because it would have taken too long.
    NotLookedAt,
    /// A host setting may cause problems later.
    HostAdvice,
    /// A shutdown takes longer than the service manager waits before it kills the broker.
    StopTooSlow,
    /// Describes the effect of `controlled.shutdown.*` in this release.
    ControlledShutdown,
    /// Stopping the broker leaves a partition below `min.insync.replicas`.
    BelowMinIsr,
    /// Estimates the recovery cost if the broker crashed now.
    CrashCost,
    /// Estimates the startup time.
    BootTime,
    /// Describes the partitions that were on a failed log dir.
    FailedDisk,
    /// A timestamp is in the future.
    FutureTimestamp,
    /// Kafka rejects a setting in the broker's configuration.
    ConfigInvalid,
    /// A segment, a snapshot or a small file of the KRaft metadata log is damaged.
    MetadataDamaged,
    /// The metadata log is intact, but this Kafka release or configuration cannot load it.
    MetadataIncompatible,
    /// A repair of the metadata log cannot restore some metadata.
    MetadataLost,
    /// A repair of the metadata log turns retention off for topics whose settings may be lost.
    RetentionSuspended,
    /// A repair of the metadata log lacks the facts of some nodes or partitions.
    FactsMissing,
    /// A repair of the metadata log needs steps on other nodes or in the configuration.
    ManualStep,
    /// The base offset of a batch, which no checksum covers, does not fit the batches around it.
    BaseOffsetCorrupt,
    /// The named directory is not a log dir, but one of its subdirectories is.
    LogDirInSubfolder,
    /// The retention settings of a topic are unknown.
    RetentionUnknown,
    /// A topic keeps segments in tiered storage, or may do so.
    TieredStorage,
    /// A line of the `--topic-config` file matches no topic or has no effect.
    TopicConfigUnused,
    /// A salvage repairs a damaged range without losing a record.
    RangeRepaired,
    /// A salvage drops a damaged range, and its records are lost.
    RangeDropped,
    /// Describes what consumers, producers or other replicas notice after a salvage.
    SalvageEffect,
    /// A cleanup frees less space than Kafka needs to start.
    SpaceStillMissing,
    /// A transaction has been open for longer than the broker allows.
    HangingTransaction,
    /// ZooKeeper cannot be reached, or serves no session.
    ZookeeperAway,
    /// ZooKeeper has no cluster id, or not that of the log dirs.
    ZookeeperClusterId,
    /// ZooKeeper still has a session with the id of a stopped broker.
    ZookeeperSession,
}

/// One problem or observation about a partition or a log dir.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Finding {
    /// The kind of finding.
    pub code: FindingCode,
    /// The severity.
    pub severity: Severity,
    /// The file name within its directory, if the finding is about one file.
    pub file: Option<String>,
    /// The byte position in that file.
    pub position: Option<Position>,
    /// The first affected offset.
    pub offset: Option<Offset>,
    /// The bytes of the log that are lost or would be.
    pub lost_bytes: u64,
    /// The valid records that are lost or would be; `None` if they cannot be counted.
    pub lost_records: Option<u64>,
    /// The message: what was found and what Kafka does about it.
    pub text: String,
    /// The next step for the operator; empty if none is needed.
    pub next: String,
    /// The offsets that a corrupt batch covered; `None` for any other finding.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub damage: Option<super::Damage>,
    #[serde(skip)]
    pub(crate) cause: Option<Box<FindingCause>>,
}

/// The cause of a finding as a value, so that no code has to parse its text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum FindingCause {
    File(FileError),
    /// Why a salvage is refused, in lower case and without a final period.
    SalvageRefused(String),
}

/// The stored form of a [`Finding`] in a plan, a job or a recording. The cause is parsed from the text afterward.
#[derive(Deserialize)]
#[serde(remote = "Finding")]
struct StoredFinding {
    code: FindingCode,
    severity: Severity,
    file: Option<String>,
    position: Option<Position>,
    offset: Option<Offset>,
    lost_bytes: u64,
    lost_records: Option<u64>,
    text: String,
    next: String,
    #[serde(default)]
    damage: Option<super::Damage>,
    #[serde(skip)]
    cause: Option<Box<FindingCause>>,
}

impl<'de> Deserialize<'de> for Finding {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        use FindingCode::{DecisionRefused, IndexCorrupt, LogDir, MetaProperties, NotLookedAt, Unreadable};
        let finding = StoredFinding::deserialize(deserializer)?;
        let cause = match finding.code {
            // The text of any other finding can start with a file's name.
            Unreadable | LogDir | MetaProperties | NotLookedAt | IndexCorrupt => {
                FileError::of_stored(&finding.text).map(FindingCause::File)
            }
            DecisionRefused => {
                let cause = finding.text.strip_prefix(SALVAGE_REFUSED);
                cause.map(|cause| FindingCause::SalvageRefused(cause.trim_end_matches('.').to_owned()))
            }
            _ => None,
        };
        Ok(Self { cause: cause.map(Box::new), ..finding })
    }
}

impl Finding {
    /// Creates a finding whose text is the message of `error`.
    pub(crate) fn of_error(code: FindingCode, severity: Severity, error: &FileError) -> Self {
        Self::new(code, severity, &error.message).caused_by(Some(error))
    }

    /// Sets the error that the text starts with.
    pub(crate) fn caused_by(self, error: Option<&FileError>) -> Self {
        let error = error.filter(|error| error.failure.is_some());
        Self { cause: error.cloned().map(FindingCause::File).map(Box::new), ..self }
    }

    /// Returns the file operation that has failed, if the finding reports one.
    pub(crate) fn file_error(&self) -> Option<&FileError> {
        if let FindingCause::File(error) = self.cause.as_deref()? { Some(error) } else { None }
    }

    pub(crate) fn io_failure(&self) -> Option<IoFailure> {
        self.file_error()?.failure
    }

    pub(crate) fn of_salvage_refusal(cause: &str) -> Self {
        let finding = Self::new(FindingCode::DecisionRefused, Severity::Warning, format!("{SALVAGE_REFUSED}{cause}."));
        let cause = FindingCause::SalvageRefused(cause.trim_end_matches('.').to_owned());
        Self { cause: Some(Box::new(cause)), ..finding }
    }

    /// Returns why a salvage is refused, or `None` if this finding is about something else.
    pub(crate) fn salvage_refusal(&self) -> Option<&str> {
        if let FindingCause::SalvageRefused(cause) = self.cause.as_deref()? { Some(cause) } else { None }
    }

    pub(crate) fn refuses_salvage(&self) -> bool {
        self.salvage_refusal().is_some()
    }

    /// Returns the first sentence of the text, which says what is wrong without the consequences.
    pub(crate) fn first_sentence(&self) -> &str {
        self.text.find(". ").and_then(|period| self.text.get(..=period)).unwrap_or(&self.text)
    }

    /// Creates a finding without a location, a loss or a next step.
    pub fn new(code: FindingCode, severity: Severity, text: impl Into<String>) -> Self {
        Self {
            code,
            severity,
            file: None,
            position: None,
            offset: None,
            lost_bytes: 0,
            lost_records: Some(0),
            text: text.into(),
            next: String::new(),
            damage: None,
            cause: None,
        }
    }

    /// Checks whether this is damage that Kafka's startup leaves in place.
    pub(crate) fn survives_startup(&self) -> bool {
        self.damage.is_some_and(|damage| damage.survives_startup)
    }

    /// Sets the file name.
    #[must_use]
    pub fn file(mut self, file: impl Into<String>) -> Self {
        self.file = Some(file.into());
        self
    }

    /// Sets the byte position.
    #[must_use]
    pub fn at(mut self, position: Position) -> Self {
        self.position = Some(position);
        self
    }

    /// Sets the first affected offset.
    #[must_use]
    pub fn offset(mut self, offset: Offset) -> Self {
        self.offset = Some(offset);
        self
    }

    /// Sets the lost bytes, and the lost records if they can be counted.
    #[must_use]
    pub fn loses(mut self, bytes: u64, records: Option<u64>) -> Self {
        self.lost_bytes = bytes;
        self.lost_records = records;
        self
    }

    /// Sets the next step.
    #[must_use]
    pub fn next(mut self, next: impl Into<String>) -> Self {
        self.next = next.into();
        self
    }

    /// Checks whether this is a routine note without an offset, which cannot be about any record.
    pub(crate) fn is_routine_note(&self) -> bool {
        self.severity == Severity::Routine && self.offset.is_none()
    }

    /// Checks whether Kafka's recovery removes the bytes of this finding.
    pub(crate) fn removes_bytes(&self) -> bool {
        use FindingCode as Code;
        let is_removed_by_startup = matches!(
            self.code,
            Code::TornTail
                | Code::ZeroTail
                | Code::CrcMismatch
                | Code::LengthTooSmall
                | Code::LengthPastEnd
                | Code::ControlRecordInvalid
                | Code::OffsetsGoBack
                | Code::OffsetOverflow
                | Code::SegmentDropped
                | Code::LogStartBeyondEnd
                | Code::SwapIncomplete
        );
        is_removed_by_startup && self.lost_bytes > 0 && !self.survives_startup()
    }

    /// Returns the finding of a loss that an operator has accepted: a note, which no longer forbids the start.
    pub(crate) fn with_loss_accepted(&self) -> Self {
        let text = format!("{} An operator has accepted this loss.", self.text);
        Self { severity: Severity::Routine, text, next: String::new(), ..self.clone() }
    }
}

impl FindingCode {
    /// Returns the code as JSON spells it.
    pub(crate) fn name(self) -> String {
        serde_json::to_string(&self).unwrap_or_default().trim_matches('"').to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const REFUSAL: &str = "Salvage is not possible: no lost offset is left for the marker of the transaction of \
                           producer 7 from offset 40.";
    const CAUSE: &str = "no lost offset is left for the marker of the transaction of producer 7 from offset 40";

    fn stored(code: FindingCode, text: &str) -> Finding {
        serde_json::from_value(serde_json::to_value(Finding::new(code, Severity::Warning, text)).unwrap()).unwrap()
    }

    #[test]
    fn a_stored_refusal_is_read_and_written_unchanged() {
        let refusal = stored(FindingCode::DecisionRefused, REFUSAL);
        assert_eq!(refusal.salvage_refusal(), Some(CAUSE));
        assert_eq!(Finding::of_salvage_refusal(CAUSE), refusal);
        assert!(!stored(FindingCode::DecisionTaken, REFUSAL).refuses_salvage());
        assert!(!stored(FindingCode::DecisionRefused, CAUSE).refuses_salvage());
    }

    #[test]
    fn a_stored_error_is_read_unless_the_text_can_start_with_a_name() {
        let message = "cannot open /d/t-0: Permission denied (os error 13)";
        let denied = FileError { message: message.to_owned(), failure: Some(IoFailure::DENIED) };
        for error in [&denied, &FileError::other("cannot open /d/t-0: not a regular file")] {
            let finding = Finding::of_error(FindingCode::Unreadable, Severity::Warning, error);
            assert_eq!(stored(FindingCode::Unreadable, &error.message), finding);
        }
        assert_eq!(stored(FindingCode::LogDir, &format!("{message}. Kafka will exit.")).file_error(), Some(&denied));
        assert_eq!(stored(FindingCode::ForeignName, message).io_failure(), None);
    }
}
