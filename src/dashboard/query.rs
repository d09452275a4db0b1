//! Background requests that make no plan, such as the reads of the record viewer and `:audit`, and their answers.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use crate::dashboard::state::logs::PartitionDir;
use crate::plan::retention::compacted_size::KeyBytes;
use crate::present::records::{Grain, RecordWindow, WindowAnchor};
use crate::present::service::{ServiceAction, ServiceOrder};
use crate::terms::Offset;

/// A request that belongs to no form, and does not cancel that of a form.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Query {
    /// Reads the records around `anchor` for the viewer. It cancels the previous read.
    Records {
        id: u64,
        partition: PartitionDir,
        anchor: WindowAnchor,
        grain: Grain,
    },
    StopReading,
    /// Reads the keys of a partition, which is named by its log dir and its own dir. It cancels the previous such read.
    Keys {
        id: u64,
        log: (PathBuf, String),
        is_stopped: bool,
    },
    StopKeys,
    /// Reads what the consumer groups have committed.
    Commits(PartitionDir),
    /// Exports the records from an offset on to a file. The result arrives as a notice.
    Export(PartitionDir, Offset, PathBuf),
    Report(ReportCommand),
    /// Asks the terminal to copy this text.
    Copy(String),
    /// Prepares the start or the stop for the dialog with this id.
    OfferService(u64, ServiceAction),
    RunService(ServiceOrder),
    /// Connects as the broker does to its peers, for the rest of the session.
    UseBrokerLogin,
}

#[derive(Debug, Clone)]
pub(crate) enum QueryAnswer {
    /// The window of the read with this id, or `None` if no record matches.
    Records(u64, Result<Option<Arc<RecordWindow>>, String>),
    Commits(PartitionDir, BTreeMap<String, Offset>),
    Report(ReportCommand, Vec<String>),
    /// How far the read of keys with this id has come.
    KeysProgress {
        id: u64,
        percent: u64,
    },
    Keys(u64, Result<KeyBytes, String>),
}

/// A command of the command line that changes no log dir, and whose output the dashboard shows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ReportCommand {
    pub(crate) kind: ReportKind,
    /// The words after `krescue`.
    pub(crate) arguments: Vec<String>,
}

impl ReportCommand {
    /// `arguments` are the words after the name of the command.
    pub(crate) fn new(kind: ReportKind, arguments: impl IntoIterator<Item = String>) -> Self {
        Self { kind, arguments: std::iter::once(kind.command().to_owned()).chain(arguments).collect() }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReportKind {
    Audit,
    Jobs,
    Quarantine,
    SaveDeleted,
    SafeToStop,
    FailedDir,
    Explanation,
    Groups,
    Transactions,
}

impl ReportKind {
    pub(crate) fn command(self) -> &'static str {
        match self {
            Self::Audit => "audit",
            Self::Jobs => "jobs",
            Self::Quarantine | Self::SaveDeleted => "quarantine",
            Self::SafeToStop | Self::FailedDir => "preflight",
            Self::Explanation => "explain",
            Self::Groups => "groups",
            Self::Transactions => "transactions",
        }
    }

    pub(crate) fn title(self) -> &'static str {
        match self {
            Self::Audit => "Audit",
            Self::Jobs => "Jobs",
            Self::Quarantine => "Quarantine",
            Self::SaveDeleted => "Save deleted records",
            Self::SafeToStop => "Is it safe to stop?",
            Self::FailedDir => "A failed log dir",
            Self::Explanation => "Explanation",
            Self::Groups => "Consumer groups",
            Self::Transactions => "Transactions",
        }
    }
}
