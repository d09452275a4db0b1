//! Background requests that make no plan, such as the reads of the record viewer and `:audit`, and their answers.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use crate::dashboard::state::logs::PartitionDir;
use crate::plan::retention::compacted_size::KeyBytes;
use crate::present::records::{RecordWindow, WindowAnchor, WindowRowKind};
use crate::present::service::{ConfirmedServiceAction, ServiceAction};
use crate::terms::Offset;

/// A request that belongs to no form, and does not cancel that of a form. Its answer repeats the `id`, so that a late
/// answer to an earlier request can be ignored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Query {
    /// Reads the records around `anchor` for the viewer. It cancels the previous read.
    Records { id: u64, partition: PartitionDir, anchor: WindowAnchor, grain: WindowRowKind },
    /// Cancels the read of records.
    CancelRecords,
    /// Reads the record keys of a partition to estimate its size after compaction. `partition` is its log dir and its
    /// dir name. It cancels the previous such read.
    RecordKeys { id: u64, partition: (PathBuf, String), is_broker_down: bool },
    /// Cancels the read of keys.
    CancelRecordKeys,
    /// Reads the offsets that the consumer groups have committed for a partition.
    GroupCommits(PartitionDir),
    /// Exports the records from an offset on to a file. The result arrives as a notice.
    Export(PartitionDir, Offset, PathBuf),
    /// Runs a command whose output is shown as text.
    Report(ReportCommand),
    /// Asks the terminal to copy this text.
    CopyToClipboard(String),
    /// Prepares the start or the stop for the dialog with this id.
    PrepareService(u64, ServiceAction),
    /// Runs the confirmed command that starts or stops the broker.
    RunService(ConfirmedServiceAction),
    /// Connects as the broker does to its peers, for the rest of the session.
    UseBrokerLogin,
}

#[derive(Debug, Clone)]
pub(crate) enum QueryAnswer {
    /// The window of the read with this id, or `None` if no record matches.
    Records(u64, Result<Option<Arc<RecordWindow>>, String>),
    /// The committed offset of each consumer group.
    GroupCommits(PartitionDir, BTreeMap<String, Offset>),
    /// The lines that the command has printed.
    Report(ReportCommand, Vec<String>),
    /// How far the read of keys with this id has come.
    RecordKeysProgress { id: u64, percent: u64 },
    /// The result of the read of keys with this id.
    RecordKeys(u64, Result<KeyBytes, String>),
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
        Self { kind, arguments: std::iter::once(kind.subcommand().to_owned()).chain(arguments).collect() }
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
    pub(crate) fn subcommand(self) -> &'static str {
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
