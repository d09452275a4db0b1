//! The texts of the Recovery pane. This file has what they share: a paragraph with a label, the urgency that colors a
//! text, and the short labels of a partition's worst finding and loss.

pub(crate) mod explain;
pub(crate) mod host;

use crate::check::verdict::Urgency;
use crate::dashboard::state::logs::Logs;
use crate::dashboard::state::logs::row::{PartitionRow, StartupDamage};
use crate::dashboard::state::logs::status::{RowLoss, RowStatus};
use crate::dashboard::state::startup::WatchedStartup;
use crate::dashboard::state::world::World;
use crate::log::{Finding, Severity};
use crate::present::recovery::{finding_label, finding_text};
use crate::present::text::{self, capitalized};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LabelledNote {
    pub(crate) label: &'static str,
    pub(crate) text: String,
    /// `None` for neutral text.
    pub(crate) urgency: Option<Urgency>,
}

impl LabelledNote {
    pub(crate) fn new(label: &'static str, text: impl Into<String>) -> Self {
        Self { label, text: text.into(), urgency: None }
    }

    pub(crate) fn plain(text: impl Into<String>) -> Self {
        Self::new("", text)
    }

    pub(crate) fn with_urgency(mut self, urgency: impl Into<Option<Urgency>>) -> Self {
        self.urgency = urgency.into();
        self
    }
}

pub(crate) fn severity_urgency(severity: Severity) -> Option<Urgency> {
    match severity {
        Severity::Routine => None,
        Severity::Warning => Some(Urgency::NeedsAction),
        Severity::Loss | Severity::Fatal => Some(Urgency::Danger),
    }
}

pub(crate) fn status_urgency(status: RowStatus) -> Option<Urgency> {
    match status {
        RowStatus::Postponed
        | RowStatus::ToTrim
        | RowStatus::ToChange
        | RowStatus::Trimmed
        | RowStatus::Changed
        | RowStatus::Warning => Some(Urgency::NeedsAction),
        _ if status.is_problem() => Some(Urgency::Danger),
        RowStatus::InProgress => Some(Urgency::InProgress),
        RowStatus::Ok => Some(Urgency::Fine),
        _ => None,
    }
}

/// Returns the urgency of what a partition loses. Records that Kafka refetches are no loss.
pub(crate) fn loss_urgency(logs: &Logs, row: &PartitionRow) -> Option<Urgency> {
    if logs.is_refetched(row) { Some(Urgency::NeedsAction) } else { status_urgency(row.status()) }
}

/// Returns a label for the worst finding of a partition that always fits a table cell.
pub(crate) fn row_finding_label(row: &PartitionRow) -> String {
    row_label(row, |row_finding| capitalized(&finding_text(row_finding)))
}

/// Returns [`row_finding_label`] without the place of the finding, such as its offset.
pub(crate) fn short_row_finding_label(row: &PartitionRow) -> String {
    row_label(row, finding_label)
}

/// Names what a startup did to the partition, or else its worst finding. A startup makes most older findings obsolete.
/// `row.startup` is set if the row describes a Kafka startup, which does not repair what is `Damaged`.
fn row_label(row: &PartitionRow, describe: fn(&Finding) -> String) -> String {
    let status = row.status();
    match row.startup.as_ref().and_then(|startup| startup.damage) {
        _ if status == RowStatus::MetadataLog => "Not part of a scan".to_owned(),
        Some(StartupDamage::Truncated) => "Truncated by Kafka".to_owned(),
        Some(StartupDamage::SegmentEmptied) => "Segment emptied".to_owned(),
        Some(StartupDamage::SegmentsDeleted) => "Segments deleted".to_owned(),
        _ if status == RowStatus::Waiting || row.startup.is_some() && status != RowStatus::Damaged => String::new(),
        _ => row.worst_finding().map_or_default(describe),
    }
}

/// Returns a loss in records, or in bytes if no valid records were counted; `None` if nothing is lost.
pub(crate) fn loss_label(loss: RowLoss) -> Option<String> {
    match (loss.records, loss.bytes) {
        (Some(records @ 1..), _) => Some(text::plural(records, "record", "records")),
        (_, 0) => None,
        (_, bytes) => Some(text::bytes(bytes)),
    }
}

/// Returns the Kafka startup that the rows describe: one in progress, or one that no scan has followed.
pub(crate) fn current_startup(world: &World) -> Option<&WatchedStartup> {
    let startup = world.startup.as_ref()?;
    let work = world.work.as_ref();
    let is_replaced = work.is_some_and(|work| work.started_at > startup.first_seen_at);
    (startup.is_in_progress() || !is_replaced).then_some(startup)
}

fn elapsed_text(ms: i64) -> String {
    match u64::try_from(ms).unwrap_or(0) {
        0..100 => "under 0.1 s".to_owned(),
        ms @ 100..10_000 => format!("{}.{} s", ms / 1000, ms % 1000 / 100),
        ms => text::duration(ms / 1000),
    }
}

#[cfg(test)]
mod tests {
    use crate::plan::{Quarantine, Step, StepAction};
    use crate::present::recovery::step_text;
    use crate::present::text::sentence;

    #[test]
    fn a_sentence_keeps_the_spelling_of_names() {
        assert_eq!(sentence("the disk is full"), "The disk is full.");
        assert_eq!(sentence("krescue stops."), "krescue stops.");
        assert_eq!(sentence("orders-1 is empty"), "orders-1 is empty.");
        assert_eq!(sentence("日本"), "日本.");
        assert_eq!(sentence(""), "");
    }

    #[test]
    fn trimming_an_index_is_not_shown_as_lost_bytes() {
        let trim = |file: &str| Step {
            file: file.to_owned(),
            action: StepAction::SetLen { from: 10 << 20, to: 192 },
            quarantine: Quarantine::Regenerable,
            after_sync: false,
            reason: String::new(),
        };
        assert_eq!(step_text(&trim("0.timeindex")), "trim 0.timeindex to 192 B");
        assert_eq!(step_text(&trim("0.log")), "truncate 0.log at byte 192 (−9.99 MiB)");
    }
}
