//! The error that an operator sees: what failed, why, what to do next, and the exit code.
//!
//! Each error has a stable code, including those from the lower layers.

use std::error::Error;
use std::process::ExitCode;
use std::{fmt, io};

use crate::client::ClientError;
use crate::engine::EngineError;
use crate::format::text::TextError;
use crate::settings::{SettingSource, SettingsError};
use crate::terms::{CommandLine, rights, shell};

/// The exit code of the process. Scripts rely on these numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[repr(u8)]
pub enum Exit {
    /// An inspection found no problem, or an apply finished every selected partition.
    Ok = 0,
    /// The command failed, for example on an I/O error.
    Failed = 1,
    /// The command line or a settings file is wrong.
    Usage = 2,
    /// An inspection found problems or a plan has steps, or an apply left some partitions unchanged.
    Findings = 3,
    /// The command was refused before it changed anything.
    Refused = 4,
    /// The command was stopped partway. Running it again resumes it.
    Stopped = 5,
}

impl Exit {
    /// Returns the number, from 0 to 5.
    pub fn code(self) -> u8 {
        self as u8
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit.code())
    }
}

/// An error for the operator, with its causes, the next steps and the exit code.
#[derive(Debug)]
pub struct OpError {
    pub exit: Exit,
    pub code: ErrorCode,
    /// What failed, in lower case and without a final period.
    pub message: String,
    /// The chain of causes, outermost first.
    pub causes: Vec<String>,
    /// The next steps, one sentence or command each.
    pub hints: Vec<String>,
}

impl OpError {
    /// Returns the message with its causes, without hints.
    pub(crate) fn in_one_line(&self) -> String {
        let parts = std::iter::once(&self.message).chain(&self.causes);
        parts.map(String::as_str).collect::<Vec<_>>().join(": ")
    }

    /// Returns an error that ends with `exit`.
    pub fn new(exit: Exit, message: impl Into<String>) -> Self {
        Self { exit, code: ErrorCode::general(exit), message: message.into(), causes: Vec::new(), hints: Vec::new() }
    }

    pub(crate) fn of_error(exit: Exit, error: &dyn Error) -> Self {
        error.source().into_iter().fold(Self::new(exit, error.to_string()), Self::because)
    }

    /// Returns an error of the command line or a settings file.
    pub fn usage(message: impl Into<String>) -> Self {
        Self::new(Exit::Usage, message)
    }

    /// Returns a refusal, which promises that nothing was changed.
    pub(crate) fn refused(message: impl Into<String>) -> Self {
        Self::new(Exit::Refused, message)
    }

    pub(crate) fn failed(message: impl Into<String>) -> Self {
        Self::new(Exit::Failed, message)
    }

    /// Replaces the general code with a specific one.
    #[must_use]
    pub fn code(mut self, code: ErrorCode) -> Self {
        self.code = code;
        self
    }

    /// Adds `error` and its chain of sources to the causes.
    #[must_use]
    pub(crate) fn because(mut self, error: &dyn Error) -> Self {
        let mut next = Some(error);
        while let Some(error) = next {
            let text = error.to_string();
            // Some errors already include the text of their source.
            if !self.causes.last().is_some_and(|last| last.ends_with(&text)) {
                self.causes.push(text);
            }
            next = error.source();
        }
        self
    }

    /// Adds a next step. An empty one is ignored.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<String>) -> Self {
        let hint = hint.into();
        if !hint.is_empty() {
            self.hints.push(hint);
        }
        self
    }
}

impl fmt::Display for OpError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.in_one_line())
    }
}

impl Error for OpError {}

impl From<io::Error> for OpError {
    /// Converts a failure to write the output. Errors on files are converted where the path is known.
    fn from(error: io::Error) -> Self {
        Self::failed("cannot write the report").because(&error)
    }
}

impl From<SettingsError> for OpError {
    fn from(error: SettingsError) -> Self {
        let exit = match &error {
            SettingsError::Read { source, .. } if is_unusable_text(source) => Exit::Usage,
            SettingsError::Read { .. }
            | SettingsError::LogDirMissing { .. }
            | SettingsError::LogDirDangling { .. }
            | SettingsError::LogDirUnreadable { .. } => Exit::Failed,
            SettingsError::Policy { .. } => Exit::Refused,
            _ => Exit::Usage,
        };
        let hint = subfolder_advice(&error).unwrap_or_else(|| settings_hint(&error).to_owned());
        Self::of_error(exit, &error).code(ErrorCode::from(&error)).hint(hint)
    }
}

/// Returns what to do if `error` is about a directory that has the log dir inside it.
pub(crate) fn subfolder_advice(error: &SettingsError) -> Option<String> {
    let SettingsError::LogDirInSubfolder { inside, origin, .. } = error else {
        return None;
    };
    let list = super::dir_list(inside);
    Some(match origin {
        SettingSource::Flag { name } => format!("Use {name} {} instead.", shell::quote(&list)),
        origin => format!("Name {list} instead ({origin})."),
    })
}

/// Returns whether a file was read, but is too large or is not text.
fn is_unusable_text(error: &io::Error) -> bool {
    matches!(error.get_ref(), Some(inner) if inner.is::<TextError>())
}

/// Returns the next step for an invalid setting.
fn settings_hint(error: &SettingsError) -> &'static str {
    match error {
        SettingsError::Read { source, .. } if is_unusable_text(source) => "Check that this is the right file.",
        SettingsError::Read { .. } => "Check the path and its permissions, or choose another file.",
        SettingsError::Properties { .. } => "Correct that line. Kafka cannot parse it either.",
        SettingsError::Value { value, .. } if value.starts_with("${") => {
            "Give krescue the provider's file or variable, or pass a copy of the configuration with the actual value."
        }
        SettingsError::Value { .. } => {
            "Correct the value. If it is a broker setting, Kafka will not start with it either."
        }
        SettingsError::UnknownKey { .. } => {
            "Correct or remove the key. The valid keys are listed in assets/default-settings.properties."
        }
        SettingsError::NoLogDir { .. } => "Give the log dirs with --log-dirs DIR1,DIR2.",
        SettingsError::LogDirMissing { path, .. } if path.to_string_lossy().contains("${") => {
            "krescue got no value from the config provider in this path. Export its variable, or pass --log-dirs DIR1,DIR2."
        }
        SettingsError::LogDirMissing { .. } => "Check the path, and that its volume is mounted.",
        SettingsError::LogDirDangling { .. } => "Check that the link's target exists and that its volume is mounted.",
        SettingsError::LogDirNoDirectory { .. } => "Use the directory that contains the partition directories.",
        SettingsError::LogDirUnreadable { .. } => rights::access_advice(),
        SettingsError::LogDirIsPartition { .. } => "Use its parent directory, which is the log dir.",
        SettingsError::LogDirInSubfolder { .. } => "Use the subdirectory that is the log dir.",
        SettingsError::LogDirTwice { .. } => "List the log dir only once. Kafka will not start with a duplicate.",
        SettingsError::LogDirNested { .. } => {
            "Use only one of the two. Kafka would treat the inner directory as a partition."
        }
        SettingsError::StateInLogDir { .. } => {
            "Choose a directory outside the log dirs. Kafka will not start if a log dir contains an unknown directory."
        }
        SettingsError::Policy { .. } => "Remove the option, because the host's policy sets this value.",
        SettingsError::NoStateDir => "Choose a state dir with --state-dir DIR.",
        SettingsError::TopicConfig { .. } => {
            "Write each line as TOPIC KEY=VALUE[,KEY=VALUE], or use the output of `kafka-configs.sh --describe` or `kafka-topics.sh --describe`."
        }
    }
}

impl From<EngineError> for OpError {
    fn from(error: EngineError) -> Self {
        let (exit, hint) = match &error {
            EngineError::Cancelled => (Exit::Stopped, ""),
            EngineError::BadPlanHash { .. } | EngineError::AmbiguousPlan { .. } => (
                Exit::Usage,
                "Give at least 8 hex digits of the hash that was printed with the plan, and more if several plans match.",
            ),
            EngineError::NoSuchPlan { .. } => {
                (Exit::Refused, "Check the hash, and use the same --state-dir as when the plan was made.")
            }
            EngineError::CannotUndo { .. } => (
                Exit::Refused,
                &*format!("Nothing was changed. List the plans that can be undone: {}", CommandLine::quarantine_list()),
            ),
            EngineError::Refused { .. } => (Exit::Refused, "Nothing was changed."),
            EngineError::NoSuchJob { .. } => {
                (Exit::Failed, &*format!("List the jobs and their ids: {}", CommandLine::jobs()))
            }
            EngineError::StateInsideLogDir { .. } => (Exit::Usage, "Choose a --state-dir outside the log dirs."),
            EngineError::StateDamaged { .. } => (
                Exit::Failed,
                "Make a new plan by running the command without --apply. Changes that were already applied stay in place.",
            ),
            EngineError::WorkerDied { .. } => (
                Exit::Failed,
                "This is a bug in krescue. Run the command again with --log-file FILE and report it with that file.",
            ),
            _ => (Exit::Failed, ""),
        };
        Self::of_error(exit, &error).code(ErrorCode::from(&error)).hint(hint)
    }
}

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
