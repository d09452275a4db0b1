//! The stable codes of errors, and the code of each error from the lower layers.

use std::fmt;

use super::Exit;
use crate::client::ClientError;
use crate::engine::EngineError;
use crate::settings::SettingsError;

/// Defines [`ErrorCode`] from one list, so that `ALL` and `name` cannot miss a variant.
macro_rules! error_codes {
    ($($(#[$doc:meta])* $variant:ident = $name:literal,)*) => {
        /// The cause of an error. `krescue explain CODE` describes each one. The names are stable.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
        #[non_exhaustive]
        pub enum ErrorCode {
            $($(#[$doc])* $variant,)*
        }

        impl ErrorCode {
            /// Every error code, in the order of declaration.
#[cfg(feature = "testing")]
            pub const ALL: &'static [Self] = &[$(Self::$variant,)*];

            /// Returns the name that is printed in text and JSON, such as `broker_running`.
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }
        }
    };
}

error_codes! {
    /// The operation failed, and no more specific code applies. Exit code 1.
    Failed = "failed",
    /// The command line or a settings file is wrong, and no more specific code applies. Exit code 2.
    Usage = "usage",
    /// A safety check refused the change, and no more specific code applies. Exit code 4.
    Precondition = "precondition",
    /// The operation stopped partway. Exit code 5.
    Interrupted = "interrupted",
    /// A settings file or one of its values is invalid.
    BadSetting = "bad_setting",
    /// An input file cannot be opened or read.
    FileUnreadable = "file_unreadable",
    /// An input file does not have the expected format.
    FileInvalid = "file_invalid",
    /// An output file cannot be written.
    FileUnwritable = "file_unwritable",
    /// The path for one of krescue's own files is inside a log dir.
    InsideLogDir = "inside_log_dir",
    /// No broker was found on this host, or its id or listener is unknown.
    BrokerNotFound = "broker_not_found",
    /// Several brokers were found on this host.
    BrokerAmbiguous = "broker_ambiguous",
    /// A log dir does not exist or cannot be read.
    LogDirMissing = "log_dir_missing",
    /// A path is not a log dir of this broker, or the list of log dirs is invalid.
    LogDirInvalid = "log_dir_invalid",
    /// The named topic, partition or replica does not exist.
    PartitionNotFound = "partition_not_found",
    /// The change needs a stopped broker.
    BrokerRunning = "broker_running",
    /// krescue cannot tell whether the broker is running.
    BrokerStateUnknown = "broker_state_unknown",
    /// The broker's Kafka version is unknown.
    VersionUnknown = "version_unknown",
    /// krescue or the operation does not support this Kafka version.
    VersionUnsupported = "version_unsupported",
    /// The session or the host's policy forbids the change.
    ReadOnly = "read_only",
    /// The command needs a terminal.
    NoTerminal = "no_terminal",
    /// The plan was not confirmed.
    NotConfirmed = "not_confirmed",
    /// The state dir is unset, full or not writable.
    StateDirUnusable = "state_dir_unusable",
    /// A file in the state dir or the quarantine is damaged.
    StateDamaged = "state_damaged",
    /// A volume is too full, or the requested space cannot be freed.
    NotEnoughSpace = "not_enough_space",
    /// The hash does not identify exactly one stored plan.
    PlanNotFound = "plan_not_found",
    /// The plan was made by another command, with other options or for other log dirs.
    PlanMismatch = "plan_mismatch",
    /// The files or the cluster changed after the plan was made.
    PlanStale = "plan_stale",
    /// The change cannot be undone.
    CannotUndo = "cannot_undo",
    /// No job has the given id.
    JobNotFound = "job_not_found",
    /// No broker answers.
    ClusterUnreachable = "cluster_unreachable",
    /// The cluster is not the expected one, or its identity cannot be confirmed.
    ClusterMismatch = "cluster_mismatch",
    /// The listener does not speak the expected protocol.
    ProtocolMismatch = "protocol_mismatch",
    /// SASL authentication failed.
    LoginFailed = "login_failed",
    /// The TLS handshake failed.
    TlsFailed = "tls_failed",
    /// A broker answered a request with an error.
    RequestRejected = "request_rejected",
    /// The MirrorMaker 2 inputs are missing, or lack the named flow or cluster.
    MirrorInput = "mirror_input",
    /// The inputs of a metadata repair contradict each other, or have records that krescue does not know.
    MetadataConflict = "metadata_conflict",
    /// The inputs of a metadata repair lack nodes, partitions or records.
    MetadataIncomplete = "metadata_incomplete",
    /// A change to the metadata log could make the quorum lose committed records.
    QuorumUnsafe = "quorum_unsafe",
    /// krescue has a bug.
    Internal = "internal",
}

impl ErrorCode {
    /// Returns the code of an error that ends with `exit` and has no more specific cause.
    pub(crate) fn general(exit: Exit) -> Self {
        match exit {
            Exit::Usage => Self::Usage,
            Exit::Refused => Self::Precondition,
            Exit::Stopped => Self::Interrupted,
            Exit::Ok | Exit::Findings | Exit::Failed => Self::Failed,
        }
    }
}

impl fmt::Display for ErrorCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl From<&SettingsError> for ErrorCode {
    fn from(error: &SettingsError) -> Self {
        match error {
            SettingsError::Read { .. } => Self::FileUnreadable,
            SettingsError::Properties { .. }
            | SettingsError::Value { .. }
            | SettingsError::UnknownKey { .. }
            | SettingsError::TopicConfig { .. } => Self::BadSetting,
            SettingsError::NoLogDir { .. }
            | SettingsError::LogDirMissing { .. }
            | SettingsError::LogDirDangling { .. }
            | SettingsError::LogDirUnreadable { .. } => Self::LogDirMissing,
            SettingsError::LogDirNoDirectory { .. }
            | SettingsError::LogDirIsPartition { .. }
            | SettingsError::LogDirInSubfolder { .. }
            | SettingsError::LogDirTwice { .. }
            | SettingsError::LogDirNested { .. } => Self::LogDirInvalid,
            SettingsError::StateInLogDir { .. } => Self::InsideLogDir,
            SettingsError::Policy { .. } => Self::ReadOnly,
            SettingsError::NoStateDir => Self::StateDirUnusable,
        }
    }
}

impl From<&EngineError> for ErrorCode {
    fn from(error: &EngineError) -> Self {
        match error {
            EngineError::Disk(_) => Self::Failed,
            EngineError::Cancelled => Self::Interrupted,
            EngineError::WorkerDied { .. } => Self::Internal,
            EngineError::ReadOnly { .. } => Self::ReadOnly,
            EngineError::BadPlanHash { .. } | EngineError::NoSuchPlan { .. } | EngineError::AmbiguousPlan { .. } => {
                Self::PlanNotFound
            }
            EngineError::StateDamaged { .. } => Self::StateDamaged,
            EngineError::CannotUndo { .. } => Self::CannotUndo,
            EngineError::Refused { .. } => Self::Precondition,
            EngineError::NoSuchJob { .. } => Self::JobNotFound,
            EngineError::StateInsideLogDir { .. } => Self::InsideLogDir,
        }
    }
}

impl From<&ClientError> for ErrorCode {
    fn from(error: &ClientError) -> Self {
        match error {
            ClientError::Connect { .. }
            | ClientError::Broken { .. }
            | ClientError::TimedOut { .. }
            | ClientError::NoBroker { .. }
            | ClientError::UnknownBroker(_)
            | ClientError::BackingOff { .. } => Self::ClusterUnreachable,
            ClientError::NotKafka { .. } | ClientError::Malformed { .. } | ClientError::Unsupported { .. } => {
                Self::ProtocolMismatch
            }
            ClientError::Refused { .. } => Self::RequestRejected,
            ClientError::Login { .. } => Self::LoginFailed,
            ClientError::Tls { .. } => Self::TlsFailed,
            ClientError::Config { .. } => Self::BadSetting,
            ClientError::OtherCluster { .. } => Self::ClusterMismatch,
            ClientError::NotRecorded { .. } => Self::Failed,
        }
    }
}
