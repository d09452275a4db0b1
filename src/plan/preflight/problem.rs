//! A *problem* is what a preflight rule reports before the broker is started, such as a malformed checkpoint. It holds
//! a finding (the message and its severity), the rule's kind, the effect on Kafka's startup, and any safe fix.

use std::path::{Path, PathBuf};

use serde::Serialize;

use super::facts::StartupFacts;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::{DirRepair, Step};
use crate::terms::FileError;

/// The effect of a problem on Kafka's startup.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum StartupEffect {
    /// Startup is not affected.
    Nothing,
    TakesLonger,
    /// The broker starts and fails later.
    FailsLater,
    /// The broker reports a successful start, but its log cleaner has crashed.
    CleanerDies,
    /// The broker reports a successful start, but serves only some partitions.
    ServesSome,
    /// A log is renamed `-stray` and a new, empty one takes its place.
    MarksStray,
    /// The log dir goes offline, and the broker continues without it.
    DirOffline,
    /// The process exits before or while it loads the logs.
    Exits,
    // Kafka 4 meets an I/O error during recovery, and truncates the segments that it was recovering.
    EmptiesSegments,
}

impl StartupEffect {
    pub(crate) fn severity(self) -> Severity {
        match self {
            Self::Nothing => Severity::Routine,
            Self::TakesLonger | Self::FailsLater => Severity::Warning,
            Self::MarksStray => Severity::Loss,
            Self::CleanerDies | Self::ServesSome | Self::DirOffline | Self::Exits | Self::EmptiesSegments => {
                Severity::Fatal
            }
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Fix {
    /// A change to a top-level entry of the log dir.
    Dir(DirRepair),
    /// A step in the partition dir of the problem.
    Log(Step),
}

/// The rule that found a problem.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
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
    /// Any other rule, by its name. The code and the severity say all about the problem.
    #[serde(untagged)]
    Other(&'static str),
}

impl ProblemKind {
    /// Returns the kind as JSON spells it.
    pub(crate) fn name(self) -> String {
        serde_json::to_string(&self).unwrap_or_default().trim_matches('"').to_owned()
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Problem {
    pub kind: ProblemKind,
    /// The log dir; `None` for the host.
    pub dir: Option<PathBuf>,
    /// The partition dir's name; `None` for the log dir itself.
    pub partition: Option<String>,
    pub finding: Finding,
    /// The 1-based line number in the file.
    pub line: Option<usize>,
    pub at_startup: StartupEffect,
    /// The changes that repair it. Empty if no automatic repair is safe.
    pub fixes: Vec<Fix>,
}

impl Problem {
    /// Returns a host-level problem with the default severity of `at_startup`. Its kind is set later.
    pub(crate) fn new(code: FindingCode, at_startup: StartupEffect, text: impl Into<String>) -> Self {
        Self {
            kind: ProblemKind::Other(""),
            dir: None,
            partition: None,
            finding: Finding::new(code, at_startup.severity(), text),
            line: None,
            at_startup,
            fixes: Vec::new(),
        }
    }

    /// Returns a warning about something that does not affect the startup.
    pub(crate) fn warning(code: FindingCode, text: impl Into<String>) -> Self {
        Self::new(code, StartupEffect::Nothing, text).severity(Severity::Warning)
    }

    /// Checks whether the metadata log has lost records, and no other voter is known to make up for that.
    pub(crate) fn is_metadata_loss(&self) -> bool {
        let is_of_metadata = matches!(self.finding.code, FindingCode::MetadataLog | FindingCode::MetadataDamaged);
        is_of_metadata && self.finding.severity >= Severity::Loss
    }

    pub(crate) fn is_lack_of_space(&self) -> bool {
        self.finding.code == FindingCode::NoSpace && self.finding.severity > Severity::Routine
    }

    /// Sets the error that the text starts with.
    pub(super) fn caused_by(self, error: Option<&FileError>) -> Self {
        Self { finding: self.finding.caused_by(error), ..self }
    }

    #[must_use]
    pub(crate) fn kind(self, kind: ProblemKind) -> Self {
        Self { kind, ..self }
    }

    #[must_use]
    pub(crate) fn dir(mut self, dir: &Path) -> Self {
        self.dir = Some(dir.to_owned());
        self
    }

    #[must_use]
    pub(crate) fn partition(mut self, name: &str) -> Self {
        self.partition = Some(name.to_owned());
        self
    }

    #[must_use]
    pub(crate) fn file(mut self, name: impl Into<String>) -> Self {
        self.finding = self.finding.file(name);
        self
    }

    #[must_use]
    pub(crate) fn line(mut self, line: Option<usize>) -> Self {
        self.line = line;
        self
    }

    #[must_use]
    pub(crate) fn severity(mut self, severity: Severity) -> Self {
        self.finding.severity = severity;
        self
    }

    /// Sets the number of log bytes that are lost. The record count stays unknown.
    #[must_use]
    pub(crate) fn loses(mut self, bytes: u64) -> Self {
        self.finding = self.finding.loses(bytes, None);
        self
    }

    /// Sets the text that tells the operator what to do next.
    #[must_use]
    pub(crate) fn next(mut self, next: impl Into<String>) -> Self {
        self.finding = self.finding.next(next);
        self
    }

    #[must_use]
    pub(crate) fn fix(mut self, fixes: impl IntoIterator<Item = Fix>) -> Self {
        self.fixes.extend(fixes);
        self
    }

    /// Wraps the finding of a scan. Without a log dir, it is about the host.
    pub(crate) fn from_finding(finding: &Finding, log_dir: Option<&Path>) -> Self {
        let at_startup =
            if finding.severity == Severity::Fatal { StartupEffect::Exits } else { StartupEffect::Nothing };
        let problem = Self::new(finding.code, at_startup, "");
        Self { kind: ProblemKind::Log, dir: log_dir.map(Path::to_owned), finding: finding.clone(), ..problem }
    }
}

/// Returns the effect of a failure of `dir`: Kafka exits, or continues without the dir.
pub(super) fn dir_failure_effect(facts: &StartupFacts, dir: &Path) -> StartupEffect {
    if facts.exits_on_failure_of(dir) { StartupEffect::Exits } else { StartupEffect::DirOffline }
}

/// Returns the problem of a file that Kafka cannot read, which makes its log dir `dir` fail.
pub(super) fn unreadable_problem(facts: &StartupFacts, dir: &Path, error: &FileError) -> Problem {
    let at_startup = dir_failure_effect(facts, dir);
    let text = format!("{error}. {}.", effect_text(at_startup));
    Problem::new(FindingCode::Unreadable, at_startup, text).caused_by(Some(error)).dir(dir)
}

pub(super) fn effect_text(at_startup: StartupEffect) -> &'static str {
    match at_startup {
        StartupEffect::DirOffline => "Kafka will take this log dir offline and start without it",
        StartupEffect::Exits => "Kafka will exit at startup",
        StartupEffect::EmptiesSegments => "Kafka will empty the segments that it recovers, without logging why",
        StartupEffect::MarksStray => "Kafka will rename the directory to -stray and create an empty partition",
        StartupEffect::ServesSome => "Kafka will report a successful start but serve only some partitions",
        StartupEffect::CleanerDies => "Kafka will start, but its log cleaner crashes and nothing is compacted",
        StartupEffect::FailsLater => "Kafka will start and fail later",
        StartupEffect::TakesLonger => "Kafka will take longer to start",
        StartupEffect::Nothing => "Kafka's startup is not affected",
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
