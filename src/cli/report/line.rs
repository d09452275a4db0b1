//! The JSON lines that several commands print. Scripts rely on the field names, and an unknown value is `null`.

use std::path::Path;

use serde::Serialize;

use crate::check::health::diagnosis::Diagnosis;
use crate::check::report::HostReport;
use crate::check::step::NextStep;
use crate::check::verdict::StartVerdict;
use crate::log::{FindingCode, Severity};
use crate::plan::loss::LossAccount;
use crate::plan::preflight::{ProblemKind, StartupEffect};
use crate::plan::saved_scan::SavedScanUse;
use crate::plan::{Class, GroupBelow, HandOver, OnLoss, StopState};
use crate::present::diagnosis::DiagnosisFields;
use crate::present::health::health_headline;
use crate::present::next_step::NextFields;
use crate::present::route::RouteFields;
use crate::present::start_verdict::start_headline;
use crate::present::startup::last_stop::LastStop;
use crate::terms::Timestamp;

/// The broker that a command inspects, and the settings that it uses.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct RunLine {
    pub(crate) schema: u32,
    pub(crate) krescue_version: &'static str,
    pub(crate) command: &'static str,
    pub(crate) kafka_version: String,
    pub(crate) version_source: String,
    /// The current time, in RFC 3339 format.
    pub(crate) now: String,
    pub(crate) host: String,
    pub(crate) node_id: Option<i32>,
    pub(crate) cluster_id: Option<String>,
    /// The broker's `server.properties`.
    pub(crate) config: Option<String>,
    pub(crate) found_by: String,
    pub(crate) log_dirs: Vec<String>,
    /// `running`, `down` or `unknown`.
    pub(crate) broker: &'static str,
    pub(crate) pid: Option<u32>,
    /// The unit that would start the broker.
    pub(crate) unit: Option<String>,
    /// The source of the topic settings; empty if they were not needed.
    pub(crate) topic_settings: String,
    /// `everything`, `as_boot` or `structure`.
    pub(crate) reading: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct LogDirLine {
    pub(crate) dir: String,
    pub(crate) state: StopState,
    pub(crate) hand_over: HandOver,
    pub(crate) removes_marker: bool,
    pub(crate) logs: u64,
    pub(crate) segments: u64,
    pub(crate) bytes: u64,
    /// The bytes that Kafka scans at startup.
    pub(crate) scan_bytes: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct PartitionLine<'a> {
    pub(crate) dir: String,
    pub(crate) dir_name: &'a str,
    pub(crate) topic: Option<&'a str>,
    pub(crate) partition: Option<i32>,
    pub(crate) verdict: &'static str,
    pub(crate) cause: Option<String>,
    /// The chosen repair; `null` if the decision is open or none is needed.
    pub(crate) decided: Option<OnLoss>,
    /// The other in-sync brokers of a partition that needs a decision; `null` if they are unknown.
    pub(crate) in_sync_elsewhere: Option<Vec<i32>>,
    /// The time at which `in_sync_elsewhere` was observed, in RFC 3339.
    pub(crate) in_sync_as_of: Option<String>,
    /// Whether the partition reached its planned state; `null` without `--apply`.
    pub(crate) applied: Option<bool>,
    /// The value after the plan is applied.
    pub(crate) log_start_offset: Option<i64>,
    /// The value after the plan is applied (exclusive).
    pub(crate) log_end_offset: Option<i64>,
    pub(crate) recovery_point: Option<i64>,
    pub(crate) high_watermark: Option<i64>,
    pub(crate) segments: u64,
    pub(crate) bytes: u64,
    pub(crate) scan_bytes: u64,
    /// The bytes of valid batches that are deleted. While a decision is open, what Kafka would delete.
    pub(crate) lost_bytes: u64,
    pub(crate) lost_records: Option<u64>,
    pub(crate) lost_segments: u64,
    pub(crate) steps: u64,
    /// Bytes that a deletion or a move frees on the volume.
    pub(crate) freed_bytes: u64,
    /// The destination of a move; `null` in any other plan.
    pub(crate) to_dir: Option<String>,
    pub(crate) copied_bytes: u64,
    /// The consumer groups whose committed offsets are below the new log start offset, according to this host's
    /// `__consumer_offsets`; `null` if that is unknown or the plan deletes no segments.
    pub(crate) groups: Option<&'a [GroupBelow]>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct SegmentLine<'a> {
    pub(crate) dir: String,
    pub(crate) topic: Option<&'a str>,
    pub(crate) partition: Option<i32>,
    pub(crate) dir_name: &'a str,
    pub(crate) base_offset: i64,
    /// Exclusive.
    pub(crate) next_offset: Option<i64>,
    pub(crate) bytes: u64,
    /// Bytes on the volume.
    pub(crate) allocated: Option<u64>,
    /// The bytes up to the end of the last valid batch.
    pub(crate) valid_bytes: Option<u64>,
    pub(crate) batches: Option<u64>,
    pub(crate) records: Option<u64>,
    /// The segment's largest timestamp, in RFC 3339 format.
    pub(crate) largest_timestamp: Option<String>,
    /// Whether Kafka scans the whole segment at startup.
    pub(crate) scanned: bool,
    /// The retention verdict; `null` if retention was not evaluated.
    pub(crate) verdict: Option<&'static str>,
    pub(crate) reason: Option<&'static str>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct FindingLine<'a> {
    pub(crate) code: FindingCode,
    pub(crate) severity: Severity,
    pub(crate) dir: Option<String>,
    /// The partition dir's name; `null` for the log dir itself.
    pub(crate) partition: Option<&'a str>,
    pub(crate) file: Option<&'a str>,
    pub(crate) position: Option<u64>,
    pub(crate) offset: Option<i64>,
    pub(crate) lost_bytes: u64,
    pub(crate) lost_records: Option<u64>,
    pub(crate) text: &'a str,
    pub(crate) next: &'a str,
    /// The offsets that a corrupt batch covered; absent from any other finding.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) damage: Option<crate::log::Damage>,
}

/// A finding of `preflight`, with its rule.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct ProblemLine<'a> {
    #[serde(flatten)]
    pub(crate) finding: FindingLine<'a>,
    pub(crate) rule: ProblemKind,
    /// What this Kafka version does about the problem at startup.
    pub(crate) at_boot: StartupEffect,
    /// The file's line, from 1.
    pub(crate) line: Option<usize>,
    /// Whether `preflight --fix` repairs the problem.
    pub(crate) fix: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct StepLine<'a> {
    pub(crate) dir: String,
    /// The partition directory; `null` for a top-level entry of the log dir.
    pub(crate) partition: Option<&'a str>,
    pub(crate) file: &'a str,
    pub(crate) action: &'static str,
    /// The length before, where the file exists.
    pub(crate) from: Option<u64>,
    /// The length after the step, if the file still exists.
    pub(crate) to: Option<u64>,
    pub(crate) new_name: Option<&'a str>,
    /// Whether the removed bytes are saved in the quarantine.
    pub(crate) quarantine: bool,
    pub(crate) reason: &'a str,
}

/// The progress of a scan or a job.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct ProgressLine {
    pub(crate) job: Option<String>,
    pub(crate) phase: crate::engine::Phase,
    pub(crate) bytes_done: u64,
    pub(crate) bytes_total: u64,
    pub(crate) logs_done: u64,
    pub(crate) logs_total: u64,
    pub(crate) steps_done: u64,
    pub(crate) steps_total: u64,
    pub(crate) bytes_per_s: Option<u64>,
    /// RFC 3339.
    pub(crate) end_time: Option<String>,
}

/// The end of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct SummaryLine<'a> {
    pub(crate) plan: Option<&'a str>,
    /// Whether `--yes HASH` can name it.
    pub(crate) stored: bool,
    pub(crate) class: Option<Class>,
    pub(crate) exit: u8,
    pub(crate) job: Option<&'a str>,
    /// The growth of the free space during the job of a cleanup.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) measured_freed_bytes: Option<u64>,
    pub(crate) cause: Option<&'a str>,
    /// The stable code of the error in `cause`; absent without an error.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) error_code: Option<&'static str>,
    /// Absent where nothing was planned.
    #[serde(flatten)]
    pub(crate) totals: Option<Totals>,
    #[serde(flatten)]
    pub(crate) advice: &'a Advice,
}

/// The part of a summary that says where the broker stands and what to do next.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub(crate) struct Advice {
    /// Whether the broker can be started; `preflight` and `verify` set it.
    #[serde(skip_serializing_if = "Option::is_none")]
    verdict: Option<StartVerdict>,
    /// The verdict as a sentence; `preflight --stop` and `--failed` set it too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) verdict_text: Option<String>,
    /// A sentence for each check that the verdict lacks.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    not_checked: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    loss_account: Option<LossAccount>,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_stop: Option<Box<LastStop>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    health: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    health_text: Option<String>,
    /// Whether the verdict is HEALTHY. `health` has one value for that and for UNKNOWN.
    #[serde(skip_serializing_if = "Option::is_none")]
    healthy: Option<bool>,
    /// Whether producers can write. `health` has one value for DEGRADED and for WRITES FAIL.
    #[serde(skip_serializing_if = "Option::is_none")]
    writes: Option<&'static str>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    diagnoses: Vec<DiagnosisFields>,
    #[serde(flatten)]
    pub(crate) saved_scan: SavedScanUse,
    #[serde(flatten)]
    next: NextFields,
    #[serde(skip_serializing_if = "Option::is_none")]
    route: Option<Box<RouteFields>>,
}

impl Advice {
    pub(crate) fn of(next: &NextStep, loss: Option<&LossAccount>) -> Self {
        Self { loss_account: loss.cloned(), next: next.fields(), ..Self::default() }
    }

    pub(crate) fn of_report(report: &HostReport) -> Self {
        Self {
            last_stop: report.last_stop.clone().map(Box::new),
            health: report.health.as_ref().map(|health| health.label.name()),
            healthy: report.health.as_ref().map(|health| health.label == crate::check::label::Label::Healthy),
            writes: report.writes().map(crate::check::health::Writes::name),
            health_text: report.health.as_ref().map(health_headline),
            diagnoses: report.diagnoses.iter().map(Diagnosis::fields).collect(),
            saved_scan: report.saved_scan.clone(),
            route: report.outline.as_deref().and_then(RouteFields::of).map(Box::new),
            ..Self::of(report.next_step(), Some(&report.loss))
        }
    }

    pub(crate) fn set_verdict(&mut self, report: &HostReport) {
        self.verdict = Some(report.assessment.verdict);
        self.verdict_text = Some(start_headline(report));
        self.not_checked = report.skipped.iter().map(|skipped| skipped.finding.text.clone()).collect();
    }
}

/// The totals of a plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Totals {
    pub(crate) logs: u64,
    pub(crate) bytes: u64,
    pub(crate) scan_bytes: u64,
    pub(crate) steps: u64,
    pub(crate) findings: u64,
    pub(crate) changed: u64,
    pub(crate) ask: u64,
    pub(crate) refused: u64,
    pub(crate) unreadable: u64,
    pub(crate) skipped: u64,
    pub(crate) cut_bytes: u64,
    pub(crate) lost_bytes: u64,
    pub(crate) lost_records: Option<u64>,
    pub(crate) quarantine_bytes: u64,
    /// The bytes that deletions and moves free on their volumes.
    pub(crate) freed_bytes: u64,
}

/// Returns a time as RFC 3339; `None` for Kafka's "none".
pub(crate) fn time(time: Timestamp) -> Option<String> {
    (time != Timestamp::NONE).then(|| time.rfc3339())
}

/// Returns a path as text; bytes that are not UTF-8 become U+FFFD.
pub(crate) fn path(path: &Path) -> String {
    path.display().to_string()
}

/// A problem that Kafka logged during the startup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct BootFindingLine<'a> {
    pub(crate) code: &'static str,
    pub(crate) severity: Severity,
    pub(crate) dir: Option<&'a str>,
    pub(crate) partition: Option<&'a str>,
    /// The base offset of the truncated segment. It is absent if nothing was truncated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) base_offset: Option<i64>,
    /// The bytes truncated from a segment; `null` if that is unknown or nothing was truncated.
    pub(crate) lost_bytes: Option<u64>,
    pub(crate) text: &'a str,
    pub(crate) next: &'a str,
}
