//! Derives the status of a partition's row, such as "Needs decision" or "To trim", and the records that it loses.

use std::cmp::Reverse;

use super::row::{PartitionRow, StartupDamage};
use crate::dashboard::kit::is_minor_partition;
use crate::engine::LogState;
use crate::log::{Finding, Severity};
use crate::plan::{OnLoss, Verdict};

/// The state of a partition, most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RowStatus {
    NeedsDecision,
    CannotLoad,
    Unreadable,
    /// A startup deleted records or failed to load the partition.
    Lost,
    /// Records are corrupt or missing, and startup does not repair that.
    Damaged,
    Postponed,
    InProgress,
    ToTrim,
    /// A plan that is not applied yet changes the partition.
    ToChange,
    Trimmed,
    Changed,
    Warning,
    Ok,
    Waiting,
    NotScanned,
    Skipped,
    MetadataLog,
}

impl RowStatus {
    /// Checks whether the operator must deal with the partition.
    pub(crate) fn is_problem(self) -> bool {
        self <= Self::Postponed
    }
}

/// What Kafka or a plan removes from the `.log` files of a partition. Indexes never count.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) struct RowLoss {
    /// The records; `None` if they could not be counted.
    pub(crate) records: Option<u64>,
    pub(crate) bytes: u64,
}

impl PartitionRow {
    /// Returns the status that the table shows. The metadata log has its own, unless something happens to it.
    pub(crate) fn status(&self) -> RowStatus {
        let status = self.startup_status().unwrap_or_else(|| self.scan_status());
        if self.is_metadata_log() && !status.is_problem() && status != RowStatus::Trimmed {
            RowStatus::MetadataLog
        } else {
            status
        }
    }

    /// Returns the state during and after a startup, which makes the results of earlier scans obsolete.
    fn startup_status(&self) -> Option<RowStatus> {
        let startup = self.startup.as_ref()?;
        Some(match (startup.damage, self.state) {
            (Some(StartupDamage::Truncated) | None, Some(LogState::Scanning)) => RowStatus::InProgress,
            (Some(StartupDamage::Truncated), _) => RowStatus::Trimmed,
            (Some(_), _) => RowStatus::Lost,
            (None, Some(LogState::Waiting)) => RowStatus::Waiting,
            (None, _) if self.has_lasting_damage() => RowStatus::Damaged,
            (None, Some(LogState::Done)) => RowStatus::Ok,
            (None, _) => RowStatus::NotScanned,
        })
    }

    /// Checks whether the partition has damage that Kafka's startup leaves in place.
    fn has_lasting_damage(&self) -> bool {
        self.findings.iter().any(Finding::survives_startup)
    }

    /// Returns the status by the newest scan or job: by its progress first, then by its plan, then by its findings.
    /// `Verdict::Ask` means that Kafka would delete valid records, so the operator must choose a repair.
    fn scan_status(&self) -> RowStatus {
        let by_findings = |otherwise| match self.severity() {
            _ if self.has_lasting_damage() => RowStatus::Damaged,
            Some(Severity::Fatal | Severity::Loss) => RowStatus::Damaged,
            Some(Severity::Warning) => RowStatus::Warning,
            Some(Severity::Routine) | None => otherwise,
        };
        match (self.state, &self.verdict) {
            (None, _) => by_findings(RowStatus::NotScanned),
            (Some(LogState::Waiting), _) => RowStatus::Waiting,
            (Some(LogState::Scanning | LogState::Applying), _) => RowStatus::InProgress,
            (Some(LogState::Done), Some(Verdict::Recover)) if self.is_shortened => RowStatus::Trimmed,
            (Some(LogState::Done), Some(Verdict::Recover | Verdict::Nothing) | None) => RowStatus::Ok,
            (Some(LogState::Done), Some(_)) => RowStatus::Changed,
            (_, Some(Verdict::Ask(ask))) if ask.accepted => RowStatus::ToChange,
            (_, Some(Verdict::Ask(_))) if self.is_postponed => RowStatus::Postponed,
            (_, Some(Verdict::Ask(_))) => RowStatus::NeedsDecision,
            (_, Some(Verdict::Refused { .. })) => RowStatus::CannotLoad,
            (_, Some(Verdict::Unreadable { .. })) => RowStatus::Unreadable,
            (_, Some(Verdict::Recover)) if self.is_shortened && !self.has_lasting_damage() => RowStatus::ToTrim,
            (_, Some(Verdict::Recover | Verdict::Nothing) | None) => by_findings(RowStatus::Ok),
            // While the broker is running, a scan reads a partition but plans nothing for it.
            (_, Some(Verdict::Skipped { .. })) if self.segments_read > 0 => by_findings(RowStatus::Ok),
            (_, Some(Verdict::Skipped { .. })) => by_findings(RowStatus::Skipped),
            (_, Some(_)) => RowStatus::ToChange,
        }
    }

    pub(crate) fn is_empty_or_internal(&self) -> bool {
        is_minor_partition(&self.dir_name, self.bytes)
    }

    /// Checks whether the partition is empty or internal, and has no scan result yet.
    pub(crate) fn is_unscanned_minor(&self) -> bool {
        self.is_empty_or_internal()
            && matches!(self.status(), RowStatus::Waiting | RowStatus::NotScanned | RowStatus::Skipped)
    }

    /// Returns the key of the default order: by state, then the largest loss first.
    pub(crate) fn urgency_key(&self) -> (RowStatus, Reverse<RowLoss>) {
        let status = self.status();
        // Rows in progress stay in place while their findings arrive.
        let loss = match status {
            RowStatus::InProgress | RowStatus::Waiting => RowLoss::default(),
            _ => self.loss(),
        };
        (status, Reverse(loss))
    }

    pub(crate) fn status_label(&self) -> &'static str {
        match self.status() {
            RowStatus::NeedsDecision => "Needs decision",
            RowStatus::CannotLoad => "Cannot load",
            RowStatus::Unreadable => "Unreadable",
            RowStatus::Lost => match self.startup.as_ref().and_then(|startup| startup.damage) {
                Some(StartupDamage::Stray) => "Stray",
                Some(StartupDamage::Failed) => "Failed to load",
                Some(StartupDamage::Recreated) => "Recreated empty",
                _ => "Lost records",
            },
            RowStatus::Damaged => "Damaged",
            RowStatus::Postponed => "Postponed",
            RowStatus::InProgress if self.startup.is_some() => "Recovering",
            RowStatus::InProgress if self.state == Some(LogState::Applying) => "Applying",
            RowStatus::InProgress => "Scanning",
            RowStatus::ToTrim => "To trim",
            RowStatus::Trimmed => "Trimmed",
            status @ (RowStatus::ToChange | RowStatus::Changed) => self.change_label(status),
            RowStatus::Warning => "Warning",
            RowStatus::Ok => "OK",
            RowStatus::Waiting => "Waiting",
            RowStatus::NotScanned => "Not scanned",
            RowStatus::Skipped => "Skipped",
            RowStatus::MetadataLog => "Metadata log",
        }
    }

    /// Returns the label of the change that its plan makes, or has made.
    fn change_label(&self, status: RowStatus) -> &'static str {
        let [planned, applied] = match &self.verdict {
            Some(Verdict::Ask(ask)) => match ask.decided {
                OnLoss::Leave => ["To keep as is", "Kept as is"],
                OnLoss::SetAside => ["To quarantine", "Quarantined"],
                _ => ["To truncate", "Truncated"],
            },
            Some(Verdict::Truncate(_)) => ["To truncate", "Truncated"],
            Some(Verdict::Delete(_)) => ["To clean up", "Cleaned up"],
            Some(Verdict::Salvage(_)) => ["To salvage", "Salvaged"],
            Some(Verdict::Move(_)) => ["To move", "Moved"],
            Some(Verdict::TakeBack) => ["To restore", "Restored"],
            _ => ["To repair", "Repaired"],
        };
        if status == RowStatus::Changed { applied } else { planned }
    }

    /// Returns what its plan removes, or else what Kafka's next startup would. It is zero once a startup has begun.
    pub(crate) fn loss(&self) -> RowLoss {
        let (records, bytes) = match &self.verdict {
            _ if self.startup.is_some() => (Some(0), 0),
            Some(Verdict::Ask(ask)) => (ask.lost_records, ask.lost_bytes),
            Some(Verdict::Truncate(cut)) => (cut.lost_records, cut.lost_bytes),
            Some(Verdict::Salvage(salvage)) => (Some(salvage.lost_records()), salvage.lost_bytes()),
            Some(Verdict::Delete(deletion)) => (deletion.lost_offsets, deletion.lost_bytes),
            _ => {
                let removed = self.findings.iter().filter(|finding| !finding.survives_startup());
                let bytes = removed.map(|finding| finding.lost_bytes).fold(0, u64::saturating_add);
                (Some(0), bytes)
            }
        };
        RowLoss { records, bytes }
    }

    /// Returns how many records the corrupt batch at the trimmed end had, by its header. More may follow it.
    pub(crate) fn corrupt_records(&self) -> Option<u64> {
        let mut damages = self.findings.iter().filter_map(|finding| finding.damage);
        let damage = damages.find(|damage| !damage.survives_startup && damage.resume_offset.is_none())?;
        let delta = damage.last_offset?.0.checked_sub(damage.first_offset.0)?;
        u64::try_from(delta).ok()?.checked_add(1)
    }

    /// Returns the bytes that the running scan or startup reads of this partition; `None` if that is unknown.
    pub(crate) fn bytes_to_read(&self, reads_everything: bool) -> Option<u64> {
        let planned = match &self.startup {
            Some(startup) => startup.bytes,
            None if reads_everything => self.bytes,
            None => self.startup_read_bytes,
        };
        // A scan that finds damage also reads the segments after it.
        match planned? {
            planned if self.bytes_read > planned => self.bytes.max(Some(self.bytes_read)),
            planned => Some(planned),
        }
    }
}
