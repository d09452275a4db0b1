//! The dashboard's state of one log dir and of one partition dir, from which the Recovery pane draws its rows. A
//! partition *needs a decision* if Kafka's recovery would delete valid records, so that the operator must choose a
//! repair.

use std::path::PathBuf;

use crate::engine::LogState;
use crate::log::{Finding, Severity};
use crate::plan::preflight::METADATA_LOG_DIR;
use crate::plan::{OnLoss, StopState, Verdict};

/// What a watched Kafka startup reads of one partition, and what it has done to that partition.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct StartupRow {
    /// The segments that Kafka reads; `None` if that is unknown.
    pub segments: Option<u64>,
    /// The bytes that Kafka reads; `None` if that is unknown.
    pub bytes: Option<u64>,
    /// What the most severe event did to the partition.
    pub(crate) damage: Option<StartupDamage>,
    pub worst_severity: Option<Severity>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StartupDamage {
    Truncated,
    SegmentEmptied,
    SegmentsDeleted,
    Stray,
    Failed,
    Recreated,
}

impl StartupDamage {
    /// Returns the word by which the table's filter finds such a partition.
    fn keyword(self) -> &'static str {
        match self {
            Self::Truncated => "cut",
            Self::SegmentEmptied => "EMPTIED",
            Self::SegmentsDeleted => "LOST",
            Self::Stray => "STRAY",
            Self::Failed => "FAILED",
            Self::Recreated => "RE-CREATED",
        }
    }
}

impl StartupRow {
    /// Notes a problem that Kafka has logged for this partition during startup. Only the most severe one is kept.
    pub(crate) fn record_event(&mut self, severity: Severity, code: &str) {
        let damage = match code {
            "cut" => StartupDamage::Truncated,
            "segment_emptied" => StartupDamage::SegmentEmptied,
            "segments_deleted" | "all_deleted" => StartupDamage::SegmentsDeleted,
            "stray" => StartupDamage::Stray,
            "log_failed" => StartupDamage::Failed,
            "recreated_empty" => StartupDamage::Recreated,
            _ => return,
        };
        if self.worst_severity.is_none_or(|worst| severity >= worst) {
            self.damage = Some(damage);
            self.worst_severity = Some(severity);
        }
    }
}

/// Identifies a partition dir for the whole session, wherever its row moves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct LogId(pub u32);

#[derive(Debug, Clone, PartialEq, Default)]
pub struct DirRow {
    pub path: PathBuf,
    /// The shortest part of its path that tells it apart from the other log dirs.
    pub label: String,
    /// How its broker stopped; `None` if that is unknown.
    pub stop_state: Option<StopState>,
    pub stop_evidence: String,
    /// The findings about the log dir itself, and those of preflight.
    pub findings: Vec<Finding>,
}

impl DirRow {
    /// Checks whether `path`, as the broker sees it, is this log dir. A container's log dir appears under `/proc`.
    pub(crate) fn is_reported_as(&self, path: &str) -> bool {
        self.path.as_os_str() == path
            || (self.path.starts_with("/proc") && self.path.ends_with(path.trim_start_matches('/')))
    }
}

#[derive(Debug, Clone, PartialEq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct PartitionRow {
    pub id: LogId,
    /// The index of its log dir in [`Logs::dirs`](super::Logs::dirs).
    pub dir: usize,
    /// The name of the partition dir, such as `orders-0`.
    pub dir_name: String,
    /// The number of `.log` files, if they were counted.
    pub segments: Option<u64>,
    /// The size of the `.log` files.
    pub bytes: Option<u64>,
    /// The bytes of them that Kafka reads at startup.
    pub startup_read_bytes: Option<u64>,
    /// Its state in the newest scan, job or startup; `None` before the first.
    pub state: Option<LogState>,
    /// This and `bytes_read` count what the running scan has read.
    pub segments_read: u64,
    pub bytes_read: u64,
    /// What its newest plan does with it. `Verdict::Ask` means that it needs a decision, until that is `accepted`.
    pub verdict: Option<Verdict>,
    pub findings: Vec<Finding>,
    /// The index of its log dir in the newest plan, and its own index in that log dir.
    pub plan_index: Option<(usize, usize)>,
    /// Whether its plan, or else Kafka's startup, truncates or deletes a segment.
    pub is_shortened: bool,
    /// Whether the operator chose to postpone the decision.
    pub is_postponed: bool,
    pub startup: Option<StartupRow>,
    /// Whether the newest listing has it. The id of a dir that is gone is not reused.
    pub is_listed: bool,
}

impl PartitionRow {
    /// Checks whether this is the KRaft metadata log, which preflight checks and a scan skips.
    pub(crate) fn is_metadata_log(&self) -> bool {
        self.dir_name == METADATA_LOG_DIR
    }

    /// Returns the word for its state by which the table's filter finds it. The screen shows a plainer label.
    pub(crate) fn filter_keyword(&self) -> &'static str {
        if let Some(damage) = self.startup.as_ref().and_then(|startup| startup.damage) {
            return damage.keyword();
        }
        match (self.state, &self.verdict) {
            (None, _) => "not read",
            (Some(LogState::Waiting), _) => "waiting",
            (Some(LogState::Scanning), _) => "scanning",
            (Some(LogState::Applying), _) => "applying",
            (Some(LogState::Done), Some(Verdict::Recover)) if self.is_shortened => "cut",
            (Some(LogState::Done), Some(Verdict::Ask(ask))) if ask.accepted => match ask.decided {
                OnLoss::Leave => "kept",
                OnLoss::SetAside => "aside",
                _ => "cut",
            },
            (Some(LogState::Done), Some(Verdict::Truncate(_))) => "truncated",
            (Some(LogState::Done), Some(Verdict::Delete(_))) => "deleted",
            (Some(LogState::Done), _) => "done",
            (Some(_), Some(verdict)) => self.planned_keyword(verdict),
            (Some(LogState::Left), None) => "left",
            (Some(LogState::Planned), None) => "read",
        }
    }

    /// Returns the filter's word for a verdict that is not applied yet.
    fn planned_keyword(&self, verdict: &Verdict) -> &'static str {
        match verdict {
            Verdict::Nothing => "no change",
            Verdict::Recover if self.is_shortened => "would cut",
            Verdict::Recover => "rebuild",
            Verdict::Mend => "mend",
            Verdict::TakeBack => "take back",
            Verdict::Truncate(_) => "truncate",
            Verdict::Delete(_) => "delete",
            Verdict::Move(_) => "move",
            Verdict::Salvage(_) => "salvage",
            Verdict::Ask(ask) if ask.accepted => match ask.decided {
                OnLoss::Leave => "would keep",
                OnLoss::SetAside => "set aside",
                _ => "would cut",
            },
            Verdict::Ask(_) if self.is_postponed => "ASK: left",
            Verdict::Ask(_) => "ASK",
            Verdict::Refused { .. } => "REFUSED",
            Verdict::Unreadable { .. } => "UNREADABLE",
            Verdict::Skipped { .. } => "skipped",
        }
    }

    pub(crate) fn worst_finding(&self) -> Option<&Finding> {
        self.findings.iter().reduce(|worst, finding| if finding.severity > worst.severity { finding } else { worst })
    }

    pub(crate) fn severity(&self) -> Option<Severity> {
        self.worst_finding().map(|finding| finding.severity)
    }

    pub(crate) fn open_decision(&self) -> Option<&crate::plan::LossDecision> {
        match &self.verdict {
            Some(Verdict::Ask(ask)) if !ask.accepted && self.state != Some(LogState::Done) => Some(ask),
            _ => None,
        }
    }
}
