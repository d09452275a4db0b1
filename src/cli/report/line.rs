//! The JSON lines that several commands print, about this host and about the running cluster.
//!
//! Scripts rely on the field names, which are documented in `docs/json.md`. An unknown value is `null`.

use std::path::Path;

use serde::Serialize;

use crate::check::health::Writes;
use crate::check::health::diagnosis::Diagnosis;
use crate::check::report::HostReport;
use crate::check::verdict::{Label, StartVerdict};
use crate::engine::Phase;
use crate::log::{Correction, Damage, FindingCode, Severity};
use crate::ops::next_step::Proposal;
use crate::plan::loss::LossAccount;
use crate::plan::preflight::{ProblemKind, StartupEffect};
use crate::plan::salvage::{RangeRepair, RestoredMarker, SalvagedRange};
use crate::plan::saved_scan::SavedScanUse;
use crate::plan::{
    AdminAction, AdminChange, AdminPlan, AdminPlanKind, AdminTask, AdminTaskAction, Class, GroupBelow, HandOver,
    LogDirPlan, MirrorBelow, NothingFreed, OnLoss, PartitionPlan, QuotaChange, Retained, StopState,
};
use crate::present::admin::review::action_text;
use crate::present::broker_verdict::{health_headline, start_headline};
use crate::present::leaders;
use crate::present::next_step::{DiagnosisFields, NextFields};
use crate::present::route::RouteFields;
use crate::present::startup::last_stop::LastStop;
use crate::route::next_step::NextStep;
use crate::terms::{Offset, Timestamp};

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
    pub(crate) damage: Option<Damage>,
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
    pub(crate) phase: Phase,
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
    pub(crate) totals: Option<PlanTotals>,
    #[serde(flatten)]
    pub(crate) advice: &'a SummaryAdvice,
}

/// The part of a summary that says where the broker stands and what to do next.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub(crate) struct SummaryAdvice {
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

impl SummaryAdvice {
    pub(crate) fn of(next: &NextStep, loss: Option<&LossAccount>) -> Self {
        Self { loss_account: loss.cloned(), next: next.fields(), ..Self::default() }
    }

    pub(crate) fn of_report(report: &HostReport, next: &Proposal) -> Self {
        Self {
            last_stop: report.last_stop.clone().map(Box::new),
            health: report.health.as_ref().map(|health| health.label.name()),
            healthy: report.health.as_ref().map(|health| health.label == Label::Healthy),
            writes: report.writes().map(Writes::name),
            health_text: report.health.as_ref().map(health_headline),
            diagnoses: report.diagnoses.iter().map(Diagnosis::fields).collect(),
            saved_scan: report.saved_scan.clone(),
            route: next.outline.as_deref().and_then(RouteFields::of).map(Box::new),
            ..Self::of(&next.shown, Some(&report.loss))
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
pub(crate) struct PlanTotals {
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

/// A problem that Kafka logged during the startup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct StartupFindingLine<'a> {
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

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct RangeLine<'a> {
    dir: String,
    partition: &'a str,
    file: &'a str,
    position: u64,
    bytes: u64,
    first_offset: Option<Offset>,
    last_offset: Option<Offset>,
    /// `copy`, `correct` or `drop`.
    repair: &'static str,
    donor: Option<&'a str>,
    corrections: &'a [Correction],
    markers: &'a [RestoredMarker],
    /// The first and the last offset of each run.
    lost_offsets: Vec<[Offset; 2]>,
}

/// Returns a line for each range that the plan of a partition repairs.
pub(in crate::cli) fn range_lines<'a>(dir: &LogDirPlan, log: &'a PartitionPlan) -> Vec<RangeLine<'a>> {
    let Some(salvage) = log.verdict.salvage() else {
        return Vec::new();
    };
    let line = |range: &'a SalvagedRange| {
        let mut line = RangeLine {
            dir: path(&dir.path),
            partition: &log.dir_name,
            file: &range.file,
            position: range.position,
            bytes: range.len,
            first_offset: range.offsets.map(|[first, _]| first),
            last_offset: range.offsets.map(|[_, last]| last),
            repair: "drop",
            donor: None,
            corrections: &[],
            markers: &[],
            lost_offsets: range.lost(salvage.log_start),
        };
        match &range.repair {
            RangeRepair::Copy { donor, .. } => {
                (line.repair, line.donor) = ("copy", Some(donor.as_str()));
            }
            RangeRepair::Correct { corrections } => {
                (line.repair, line.corrections) = ("correct", corrections.as_slice());
            }
            RangeRepair::Drop { markers } => line.markers = markers,
        }
        line
    };
    salvage.ranges.iter().map(line).collect()
}

/// The progress of a move to another log dir.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct MovingLine {
    /// Offsets that are left to copy.
    pub(crate) moving_left: i64,
    /// `null` before the second sample, and while the copy is not catching up.
    pub(crate) moved_in_s: Option<u64>,
    pub(crate) text: String,
}

/// A plan for the running cluster. Its fields depend on its kind.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub(crate) enum AdminPlanLine<'a> {
    Single(AdminChangeLine<'a>),
    Task(AdminTaskLine<'a>),
    /// A quota that changes on further levels.
    Quota {
        #[serde(flatten)]
        line: AdminChangeLine<'a>,
        levels: &'a [QuotaChange],
    },
    Topics {
        plan: &'a str,
        class: Class,
        cluster_id: Option<&'a str>,
        act: &'static str,
        topics: Vec<AdminChangeLine<'a>>,
        skipped: &'a [String],
        text: String,
        notes: &'a [String],
        kafka_line: String,
    },
}

impl<'a> AdminPlanLine<'a> {
    /// `options` connect Kafka's own tools.
    pub(crate) fn of(plan: &'a AdminPlan, options: &str) -> Self {
        let kafka_line = plan.kafka_command(options);
        let line = |part: &'a AdminChange, command: String| AdminChangeLine {
            retained: plan.retained.iter().find(|retained| part.topic() == Some(retained.topic.as_str())),
            ..AdminChangeLine::of(&plan.hash, part, command)
        };
        match &plan.kind {
            AdminPlanKind::Single(change) => Self::Single(line(change, kafka_line)),
            AdminPlanKind::Quota { change, levels } => Self::Quota { line: line(change, kafka_line), levels },
            AdminPlanKind::Topics { parts, skipped } | AdminPlanKind::Deletions { parts, skipped } => Self::Topics {
                plan: &plan.hash,
                class: plan.class(),
                cluster_id: plan.cluster_id(),
                act: "topics",
                topics: parts.iter().map(|part| line(part, part.kafka_command(options))).collect(),
                skipped,
                text: action_text(plan),
                notes: plan.notes(),
                kafka_line,
            },
            AdminPlanKind::Task(task) => Self::Task(AdminTaskLine::of(&plan.hash, task, kafka_line)),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[expect(clippy::struct_excessive_bools, reason = "unrelated facts")]
pub(crate) struct AdminChangeLine<'a> {
    pub(crate) plan: &'a str,
    pub(crate) class: Class,
    pub(crate) cluster_id: Option<&'a str>,
    #[serde(flatten)]
    pub(crate) act: &'a AdminAction,
    /// The id of the affected topic; `null` if there is none or the brokers do not report it.
    pub(crate) topic_id: Option<&'a str>,
    /// Whether the topic was deleted and created again since the change that this plan restores.
    pub(crate) made_anew: bool,
    /// The hash of the plan that this one restores.
    pub(crate) restores: Option<&'a str>,
    pub(crate) text: String,
    /// The most that each replica loses; `null` if unknown.
    pub(crate) lost_bytes: Option<u64>,
    pub(crate) lost_records: Option<u64>,
    pub(crate) groups: &'a [GroupBelow],
    /// Why some consumer groups could not be checked.
    pub(crate) groups_unasked: &'a [String],
    pub(crate) notes: &'a [String],
    pub(crate) mirrors: &'a [MirrorBelow],
    /// Why some mirrors could not be checked.
    pub(crate) mirrors_unread: &'a [String],
    /// Whether the old values are saved, so that `--restore` can set them again.
    pub(crate) can_be_restored: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) retained: Option<&'a Retained>,
    /// The equivalent command for Kafka's own tools.
    pub(crate) kafka_line: String,
}

impl<'a> AdminChangeLine<'a> {
    pub(crate) fn of(hash: &'a str, plan: &'a AdminChange, kafka_line: String) -> Self {
        Self {
            plan: hash,
            retained: None,
            class: plan.class(),
            cluster_id: plan.cluster_id.as_deref(),
            act: &plan.act,
            topic_id: plan.topic_id.as_deref(),
            made_anew: plan.made_anew,
            restores: plan.restores.as_deref(),
            text: plan.description(),
            lost_bytes: plan.loss.bytes,
            lost_records: plan.loss.records,
            groups: &plan.groups,
            groups_unasked: &plan.groups_unasked,
            notes: &plan.notes,
            mirrors: &plan.mirrors.below,
            mirrors_unread: &plan.mirrors.unread,
            can_be_restored: plan.can_be_restored(),
            kafka_line,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct AdminTaskLine<'a> {
    plan: &'a str,
    class: Class,
    cluster_id: Option<&'a str>,
    #[serde(flatten)]
    action: &'a AdminTaskAction,
    text: String,
    notes: &'a [String],
    kafka_line: String,
}

impl<'a> AdminTaskLine<'a> {
    pub(crate) fn of(hash: &'a str, plan: &'a AdminTask, kafka_line: String) -> Self {
        Self {
            plan: hash,
            class: plan.class,
            cluster_id: plan.cluster_id.as_deref(),
            action: &plan.action,
            text: leaders::action_text(plan),
            notes: &plan.notes,
            kafka_line,
        }
    }
}

/// The space that a broker has freed in a topic since a change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct FreedLine {
    pub(crate) topic: String,
    pub(crate) broker: i32,
    /// The size of the broker's segments just before the change.
    pub(crate) before_bytes: u64,
    /// The size now; `null` if the broker does not answer.
    pub(crate) bytes: Option<u64>,
    /// The part of the difference whose files are gone. Data that was appended since the change reduces it.
    pub(crate) freed_bytes: Option<u64>,
    /// The most that the plan expected; `null` if it had no estimate.
    pub(crate) promised_bytes: Option<u64>,
    /// How far the log start offsets have advanced in total.
    pub(crate) freed_records: u64,
    /// The part of the difference that waits for `file.delete.delay.ms`, and until when.
    pub(crate) pending_bytes: u64,
    pub(crate) pending_until: Option<String>,
    /// Why nothing is freed or pending.
    pub(crate) reason: Option<NothingFreed>,
}

/// The last line of a change to the running cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct AdminSummaryLine {
    pub(crate) plan: String,
    pub(crate) class: Class,
    pub(crate) exit: u8,
    /// The stable code of the error, if the apply failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) error_code: Option<&'static str>,
    pub(crate) cause: Option<String>,
    #[serde(flatten)]
    pub(crate) advice: SummaryAdvice,
}

/// Returns a time as RFC 3339; `None` for Kafka's "none".
pub(crate) fn time(time: Timestamp) -> Option<String> {
    (time != Timestamp::NONE).then(|| time.rfc3339())
}

/// Returns a path as text; bytes that are not UTF-8 become U+FFFD.
pub(crate) fn path(path: &Path) -> String {
    path.display().to_string()
}
