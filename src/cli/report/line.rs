//! The JSON lines that several commands print, about this host and about the running cluster.
//!
//! Scripts rely on the field names, and the doc comments become `docs/json.md`. An unknown value is `null`. In all
//! lines, `plan` is a plan's hash and `class` its risk, from A (no data loss) to C (data loss). `logs` counts
//! partitions, `scan_bytes` is what Kafka scans at startup, and `kafka_line` makes the same change with Kafka's tools.

use std::path::Path;

use serde::Serialize;

use crate::check::health::WriteStatus;
use crate::check::health::diagnosis::Diagnosis;
use crate::check::report::HostReport;
use crate::check::verdict::{StartVerdict, VerdictLabel};
use crate::engine::{Phase, Progress};
use crate::log::{Correction, Damage, FindingCode, Severity};
use crate::ops::next_step::Proposal;
use crate::plan::loss::LossAccount;
use crate::plan::preflight::{ProblemKind, StartupEffect};
use crate::plan::salvage::{RangeRepair, RestoredMarker, SalvagedRange};
use crate::plan::saved_scan::SavedScanUse;
use crate::plan::{
    AdminAction, AdminChange, AdminPlan, AdminPlanKind, AdminTaskAction, Class, GroupBelow, HandOver, LogDirPlan,
    MirrorBelow, NothingFreed, OnLoss, PartitionPlan, QuotaChange, Retained, StopState,
};
use crate::present::admin::review::action_text;
use crate::present::broker_verdict::{health_headline, start_headline};
use crate::present::leaders;
use crate::present::next_step::{DiagnosisFields, NextFields};
use crate::present::route::RouteFields;
use crate::present::startup::last_stop::LastStop;
use crate::route::next_step::NextStep;
use crate::terms::{Offset, Timestamp};

/// The broker that the command inspects, and how krescue found it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct RunLine {
    /// The version of this JSON format.
    pub(crate) schema: u32,
    pub(crate) krescue_version: &'static str,
    pub(crate) command: &'static str,
    /// The Kafka release that krescue assumes. `version_source` says where that number comes from.
    pub(crate) kafka_version: String,
    pub(crate) version_source: String,
    /// The time that krescue uses to evaluate retention and producer expiry.
    pub(crate) now: String,
    pub(crate) host: String,
    pub(crate) node_id: Option<i32>,
    pub(crate) cluster_id: Option<String>,
    /// The broker's `server.properties`.
    pub(crate) config: Option<String>,
    /// How krescue found the broker, such as `--log-dirs`.
    pub(crate) found_by: String,
    pub(crate) log_dirs: Vec<String>,
    /// Whether the broker is `running`, `down` or `unknown`. `pid` is its process id.
    pub(crate) broker: &'static str,
    pub(crate) pid: Option<u32>,
    /// The systemd unit that would start the broker.
    pub(crate) unit: Option<String>,
    /// Where krescue read the topic settings. It is empty if the command needed none.
    pub(crate) topic_settings: String,
    /// Which batches are read: `everything`, `as_boot` (those that Kafka reads at startup) or `structure` (none).
    pub(crate) reading: &'static str,
}

/// A log dir, with the totals of its partitions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct LogDirLine {
    pub(crate) dir: String,
    pub(crate) state: StopState,
    /// What krescue writes after the recovery.
    pub(crate) hand_over: HandOver,
    /// Whether the plan removes the existing clean-shutdown marker.
    pub(crate) removes_marker: bool,
    pub(crate) logs: u64,
    pub(crate) segments: u64,
    pub(crate) bytes: u64,
    pub(crate) scan_bytes: u64,
}

/// A partition, and what the plan does with it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct PartitionLine<'a> {
    pub(crate) dir: String,
    pub(crate) dir_name: &'a str,
    pub(crate) topic: Option<&'a str>,
    pub(crate) partition: Option<i32>,
    /// What the plan does with the partition, as [a code](scripting.md#verdicts-of-partitions).
    pub(crate) verdict: &'static str,
    /// Why the partition stays unchanged.
    pub(crate) cause: Option<String>,
    /// The repair that you chose, or `null` if you chose none.
    pub(crate) decided: Option<OnLoss>,
    /// For the verdict `ask`: the other brokers in the ISR, at the time `in_sync_as_of`.
    pub(crate) in_sync_elsewhere: Option<Vec<i32>>,
    pub(crate) in_sync_as_of: Option<String>,
    /// Whether the plan was applied to this partition. It is `null` without `--apply`.
    pub(crate) applied: Option<bool>,
    /// The offset after the plan. It is `null` if the partition needs a decision, or the apply left it unchanged.
    pub(crate) log_start_offset: Option<i64>,
    /// The offset after the plan, or `null` like `log_start_offset`.
    pub(crate) log_end_offset: Option<i64>,
    /// This and `high_watermark` are the values in the log dir's checkpoint files.
    pub(crate) recovery_point: Option<i64>,
    pub(crate) high_watermark: Option<i64>,
    pub(crate) segments: u64,
    pub(crate) bytes: u64,
    pub(crate) scan_bytes: u64,
    /// The valid data that the plan deletes. While a decision is open, all `lost_` fields show what Kafka would delete.
    pub(crate) lost_bytes: u64,
    pub(crate) lost_records: Option<u64>,
    pub(crate) lost_segments: u64,
    /// The number of file operations. While a decision is open, a plan counts Kafka's, and an apply reports 0.
    pub(crate) steps: u64,
    /// The space that a deletion or a move frees on the volume.
    pub(crate) freed_bytes: u64,
    /// For a move: the destination of the `copied_bytes`. `dir` is then the source.
    pub(crate) to_dir: Option<String>,
    pub(crate) copied_bytes: u64,
    /// For a deletion: the commits on this host that are below the new log start offset, if they are known.
    pub(crate) groups: Option<&'a [GroupBelow]>,
}

/// A segment of a partition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct SegmentLine<'a> {
    pub(crate) dir: String,
    pub(crate) topic: Option<&'a str>,
    pub(crate) partition: Option<i32>,
    pub(crate) dir_name: &'a str,
    pub(crate) base_offset: i64,
    pub(crate) next_offset: Option<i64>,
    /// The length of its `.log` file.
    pub(crate) bytes: u64,
    /// The disk space of its `.log` file.
    pub(crate) allocated: Option<u64>,
    /// The position at which its last valid batch ends.
    pub(crate) valid_bytes: Option<u64>,
    /// The number of valid batches, or `null` if krescue has [skipped some](process-crash.md).
    pub(crate) batches: Option<u64>,
    pub(crate) records: Option<u64>,
    pub(crate) largest_timestamp: Option<String>,
    /// Whether Kafka reads the whole segment at startup.
    pub(crate) scanned: bool,
    /// Always `null`, like `reason`. Only the command `segments` sets them.
    pub(crate) verdict: Option<&'static str>,
    pub(crate) reason: Option<&'static str>,
}

/// One thing that a check has noticed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct FindingLine<'a> {
    /// The type of the finding. `krescue explain CODE` describes it.
    pub(crate) code: FindingCode,
    pub(crate) severity: Severity,
    pub(crate) dir: Option<String>,
    /// The name of the partition, or `null` for a finding about the log dir itself.
    pub(crate) partition: Option<&'a str>,
    pub(crate) file: Option<&'a str>,
    pub(crate) position: Option<u64>,
    pub(crate) offset: Option<i64>,
    pub(crate) lost_bytes: u64,
    pub(crate) lost_records: Option<u64>,
    pub(crate) text: &'a str,
    pub(crate) next: &'a str,
    /// The offsets of a corrupt batch. It is absent from any other finding.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) damage: Option<Damage>,
}

/// A finding of `preflight`, with the rule that found it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct ProblemLine<'a> {
    #[serde(flatten)]
    pub(crate) finding: FindingLine<'a>,
    pub(crate) rule: ProblemKind,
    /// What this Kafka version does about the problem at startup.
    #[serde(rename = "at_boot")]
    pub(crate) at_startup: StartupEffect,
    /// The line of the file, counted from 1.
    pub(crate) line: Option<usize>,
    /// Whether `preflight --fix` repairs the problem.
    pub(crate) fix: bool,
}

/// One operation on one file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct StepLine<'a> {
    pub(crate) dir: String,
    /// The partition directory, or `null` for a file at the top of the log dir.
    pub(crate) partition: Option<&'a str>,
    pub(crate) file: &'a str,
    /// The operation, as [a code](scripting.md#actions-of-steps).
    pub(crate) action: &'static str,
    /// The length of the file before the step, if it exists.
    pub(crate) from: Option<u64>,
    /// The length of the file after the step, if it still exists.
    pub(crate) to: Option<u64>,
    /// The new name. For `copy_out` and `move_dir`, it is the path of the destination.
    pub(crate) new_name: Option<&'a str>,
    /// Whether the removed bytes are saved in the quarantine.
    pub(crate) quarantine: bool,
    /// Why the step is needed.
    pub(crate) reason: &'a str,
}

/// The progress of a job, or of a command's first scan that takes more than 2 seconds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct ProgressLine {
    /// The id of the job, if one is running.
    pub(crate) job: Option<String>,
    pub(crate) phase: Phase,
    pub(crate) bytes_done: u64,
    pub(crate) bytes_total: u64,
    pub(crate) logs_done: u64,
    pub(crate) logs_total: u64,
    pub(crate) steps_done: u64,
    pub(crate) steps_total: u64,
    pub(crate) bytes_per_s: Option<u64>,
    /// The expected time of the end.
    pub(crate) end_time: Option<String>,
}

impl ProgressLine {
    /// Returns the counters, without a job, a rate or an end time.
    pub(crate) fn of(progress: &Progress) -> Self {
        let (bytes_done, bytes_total) = progress.bytes();
        let (logs_done, logs_total) = progress.logs();
        Self {
            job: None,
            phase: progress.phase,
            bytes_done,
            bytes_total,
            logs_done,
            logs_total,
            steps_done: progress.steps_done,
            steps_total: progress.steps_total,
            bytes_per_s: None,
            end_time: None,
        }
    }
}

/// The last line of a run, even after an error. If the command made a plan, the line also has its totals.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct SummaryLine<'a> {
    pub(crate) plan: Option<&'a str>,
    /// Whether the plan was saved, so that `--yes HASH` can apply it.
    pub(crate) stored: bool,
    pub(crate) class: Option<Class>,
    pub(crate) exit: u8,
    /// The id of the job that applied the plan.
    pub(crate) job: Option<&'a str>,
    /// After a cleanup was applied: by how much the free space really grew.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) measured_freed_bytes: Option<u64>,
    /// The message of a failure or a refusal.
    pub(crate) cause: Option<&'a str>,
    /// A stable code for the error in `cause`.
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
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct SummaryAdvice {
    /// Whether the broker can be started. `preflight`, `verify` and the `status` of a stopped broker set it.
    #[serde(skip_serializing_if = "Option::is_none")]
    verdict: Option<StartVerdict>,
    /// The verdict as a sentence. `preflight --stop` and `preflight --failed` set it too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) verdict_text: Option<String>,
    /// One sentence for each check that was skipped.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    not_checked: Vec<String>,
    /// After a check, the records that are lost if the broker starts now. After a plan, those lost if you apply it.
    #[serde(skip_serializing_if = "Option::is_none")]
    loss_account: Option<LossAccount>,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_stop: Option<Box<LastStop>>,
    /// The state of a running broker, as [a code](scripting.md#a-running-broker). `health_text` is a sentence.
    #[serde(skip_serializing_if = "Option::is_none")]
    health: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    health_text: Option<String>,
    /// `true` only for the verdict HEALTHY. Use it for alerts, because `health` is `running` for UNKNOWN too.
    #[serde(skip_serializing_if = "Option::is_none")]
    healthy: Option<bool>,
    /// Whether [producers can write](scripting.md#a-running-broker): `accepted`, `refused` or `unknown`.
    #[serde(skip_serializing_if = "Option::is_none")]
    writes: Option<&'static str>,
    /// The [problems of a running broker](preflight.md#a-running-broker).
    #[serde(skip_serializing_if = "Vec::is_empty")]
    diagnoses: Vec<DiagnosisFields>,
    #[serde(flatten)]
    pub(crate) saved_scan: SavedScanUse,
    #[serde(flatten)]
    next: NextFields,
    /// [All steps](scripting.md#the-route) that bring the broker back to normal.
    #[serde(skip_serializing_if = "Option::is_none")]
    route: Option<Box<RouteFields>>,
}

impl SummaryAdvice {
    pub(crate) fn from_step(next: &NextStep, loss: Option<&LossAccount>) -> Self {
        Self { loss_account: loss.cloned(), next: next.fields(), ..Self::default() }
    }

    pub(crate) fn from_report(report: &HostReport, next: &Proposal) -> Self {
        Self {
            last_stop: report.last_stop.clone().map(Box::new),
            health: report.health.as_ref().map(|health| health.label.json_name()),
            healthy: report.health.as_ref().map(|health| health.label == VerdictLabel::Healthy),
            writes: report.writes().map(WriteStatus::name),
            health_text: report.health.as_ref().map(health_headline),
            diagnoses: report.diagnoses.iter().map(Diagnosis::fields).collect(),
            saved_scan: report.saved_scan.clone(),
            route: next.outline.as_deref().and_then(RouteFields::of).map(Box::new),
            ..Self::from_step(&next.next_step, Some(&report.loss))
        }
    }

    pub(crate) fn set_verdict(&mut self, report: &HostReport) {
        self.verdict = Some(report.assessment.verdict);
        self.verdict_text = Some(start_headline(report));
        self.not_checked = report.skipped_checks.iter().map(|skipped| skipped.finding.text.clone()).collect();
    }
}

/// The totals of a plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct PlanTotals {
    pub(crate) logs: u64,
    pub(crate) bytes: u64,
    pub(crate) scan_bytes: u64,
    /// The number of file operations.
    pub(crate) steps: u64,
    pub(crate) findings: u64,
    /// How many partitions the plan changes. `ask`, `refused`, `unreadable` and `skipped` count the others by verdict.
    pub(crate) changed: u64,
    pub(crate) ask: u64,
    pub(crate) refused: u64,
    pub(crate) unreadable: u64,
    pub(crate) skipped: u64,
    /// All bytes that the plan removes from `.log` files, valid or not.
    pub(crate) cut_bytes: u64,
    /// The valid data that the plan deletes.
    pub(crate) lost_bytes: u64,
    pub(crate) lost_records: Option<u64>,
    /// The size of the backup.
    pub(crate) quarantine_bytes: u64,
    /// The space that the plan is expected to free.
    pub(crate) freed_bytes: u64,
}

/// A problem during a startup. `volumes`, `balance`, `transactions` and `groups` print findings of this form too.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct StartupFindingLine<'a> {
    /// The type of the finding. [Three codes](scripting.md#findings) are special.
    pub(crate) code: &'static str,
    pub(crate) severity: Severity,
    pub(crate) dir: Option<&'a str>,
    pub(crate) partition: Option<&'a str>,
    /// The base offset of the segment that Kafka has truncated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) base_offset: Option<i64>,
    /// The bytes that Kafka has truncated from a segment, if they are known.
    pub(crate) lost_bytes: Option<u64>,
    pub(crate) text: &'a str,
    pub(crate) next: &'a str,
}

/// A damaged range of a segment, and how a salvage repairs it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct RangeLine<'a> {
    dir: String,
    partition: &'a str,
    file: &'a str,
    position: u64,
    bytes: u64,
    /// The first offset that the range held. Like `last_offset`, it is `null` for garbage between consecutive offsets.
    first_offset: Option<Offset>,
    last_offset: Option<Offset>,
    /// `copy` (take the batches from another copy), `correct` (repair the batch in place) or `drop` (remove the bytes).
    repair: &'static str,
    /// For `copy`: the replica or directory that supplies the batches.
    donor: Option<&'a str>,
    /// For `correct`: the changes.
    corrections: &'a [Correction],
    /// For `drop`: the transaction markers that krescue writes again.
    markers: &'a [RestoredMarker],
    /// The offsets that are lost, as pairs of a first and a last offset.
    lost_offsets: Vec<[Offset; 2]>,
}

pub(in crate::cli) fn range_lines<'a>(dir: &LogDirPlan, log: &'a PartitionPlan) -> Vec<RangeLine<'a>> {
    let Some(salvage) = log.verdict.salvage() else {
        return Vec::new();
    };
    let line = |range: &'a SalvagedRange| {
        let mut line = RangeLine {
            dir: lossy_path(&dir.path),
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
            lost_offsets: range.lost_runs(salvage.log_start),
        };
        match &range.repair {
            RangeRepair::Copy { donor, .. } => {
                line.repair = "copy";
                line.donor = Some(donor.as_str());
            }
            RangeRepair::Correct { corrections } => {
                line.repair = "correct";
                line.corrections = corrections.as_slice();
            }
            RangeRepair::Drop { markers } => line.markers = markers,
        }
        line
    };
    salvage.ranges.iter().map(line).collect()
}

/// The progress of a move to another log dir.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct MovingLine {
    /// The offsets that are left to copy.
    pub(crate) moving_left: i64,
    /// The seconds until the end. It is `null` before the second sample, and while the copy is not catching up.
    pub(crate) moved_in_s: Option<u64>,
    pub(crate) text: String,
}

/// A plan for the running cluster. `act` is the type of the change, and decides which other fields there are.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(untagged)]
pub(crate) enum AdminPlanLine<'a> {
    Single(AdminChangeLine<'a>),
    Task(AdminTaskLine<'a>),
    /// A `producer_quota` that must also change the `levels` of user quotas that would override it.
    Quota {
        #[serde(flatten)]
        line: AdminChangeLine<'a>,
        levels: &'a [QuotaChange],
    },
    /// The `act` `topics` changes the settings of several topics, or deletes records in several partitions.
    Topics {
        plan: &'a str,
        class: Class,
        cluster_id: Option<&'a str>,
        act: &'static str,
        /// A `topic_configs` plan for each topic, or a `delete_records` plan for each partition.
        topics: Vec<AdminChangeLine<'a>>,
        /// The topics that have nothing to restore, or the partitions that have no leader.
        skipped: &'a [String],
        text: String,
        notes: &'a [String],
        kafka_line: String,
    },
}

impl<'a> AdminPlanLine<'a> {
    /// Builds the line of `plan`. `options` are the connection options for the same change with Kafka's own tools.
    pub(crate) fn of(plan: &'a AdminPlan, options: &str) -> Self {
        let kafka_line = plan.kafka_command(options);
        let line = |part, command| AdminChangeLine::new(plan, part, command);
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
            AdminPlanKind::Task(task) => Self::Task(AdminTaskLine {
                plan: &plan.hash,
                class: task.class,
                cluster_id: task.cluster_id.as_deref(),
                action: &task.action,
                text: leaders::action_text(task),
                notes: &task.notes,
                kafka_line,
            }),
        }
    }
}

/// A change to one topic, partition, broker or quota, or to the offsets of groups after a failover.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[expect(clippy::struct_excessive_bools, reason = "unrelated facts")]
pub(crate) struct AdminChangeLine<'a> {
    pub(crate) plan: &'a str,
    pub(crate) class: Class,
    pub(crate) cluster_id: Option<&'a str>,
    #[serde(flatten)]
    pub(crate) act: &'a AdminAction,
    /// The id of the affected topic, if there is one and the brokers report it.
    pub(crate) topic_id: Option<&'a str>,
    /// For a restore: whether the topic was deleted and created again since the plan that it reverses.
    pub(crate) made_anew: bool,
    /// For a restore: the hash of the plan that it reverses.
    pub(crate) restores: Option<&'a str>,
    pub(crate) text: String,
    /// The most that each replica loses. `lost_records` has the same limit in records.
    pub(crate) lost_bytes: Option<u64>,
    pub(crate) lost_records: Option<u64>,
    /// The consumer groups that have not read those records.
    pub(crate) groups: &'a [GroupBelow],
    /// Why some consumer groups could not be checked.
    pub(crate) groups_unasked: &'a [String],
    pub(crate) notes: &'a [String],
    /// The MirrorMaker 2 targets that may not have copied those records.
    pub(crate) mirrors: &'a [MirrorBelow],
    /// Why some mirrors could not be checked.
    pub(crate) mirrors_unread: &'a [String],
    /// Whether the old values are saved, so that `--restore` can set them again.
    pub(crate) can_be_restored: bool,
    /// For a new plan that changes a retention limit: what the topic keeps.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) retained: Option<&'a Retained>,
    pub(crate) kafka_line: String,
}

impl<'a> AdminChangeLine<'a> {
    fn new(plan: &'a AdminPlan, change: &'a AdminChange, kafka_line: String) -> Self {
        Self {
            plan: &plan.hash,
            retained: plan.retained.iter().find(|retained| change.topic() == Some(retained.topic.as_str())),
            class: change.class(),
            cluster_id: change.cluster_id.as_deref(),
            act: &change.act,
            topic_id: change.topic_id.as_deref(),
            made_anew: change.made_anew,
            restores: change.restores.as_deref(),
            text: change.description(),
            lost_bytes: change.loss.bytes,
            lost_records: change.loss.records,
            groups: &change.groups,
            groups_unasked: &change.groups_unasked,
            notes: &change.notes,
            mirrors: &change.mirrors.below,
            mirrors_unread: &change.mirrors.unread,
            can_be_restored: change.can_be_restored(),
            kafka_line,
        }
    }
}

/// An election, a reset of groups, a cancellation of reassignments, or a decision to keep changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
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

/// What one broker has freed in a topic since a change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct FreedLine {
    pub(crate) topic: String,
    pub(crate) broker: i32,
    /// The size of the topic on this broker before the change, or 0 if krescue did not measure it.
    pub(crate) before_bytes: u64,
    /// The size now, or `null` if the broker does not answer.
    pub(crate) bytes: Option<u64>,
    /// The space that is free again. Data that was appended since the change reduces it.
    pub(crate) freed_bytes: Option<u64>,
    /// The most that the plan expected to free.
    pub(crate) promised_bytes: Option<u64>,
    /// By how many offsets the log start offsets have advanced.
    pub(crate) freed_records: u64,
    /// The deleted segments that wait for `file.delete.delay.ms`. Kafka will remove them at `pending_until`.
    pub(crate) pending_bytes: u64,
    pub(crate) pending_until: Option<String>,
    /// Why nothing was deleted. `krescue explain retention` describes the reasons.
    pub(crate) reason: Option<NothingFreed>,
}

/// The last line of a change to the running cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct AdminSummaryLine {
    pub(crate) plan: String,
    pub(crate) class: Class,
    pub(crate) exit: u8,
    /// A stable code for the error in `cause`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) error_code: Option<&'static str>,
    pub(crate) cause: Option<String>,
    #[serde(flatten)]
    pub(crate) advice: SummaryAdvice,
}

/// Returns a time as RFC 3339; `None` for Kafka's "none".
pub(crate) fn rfc3339_or_none(time: Timestamp) -> Option<String> {
    (time != Timestamp::NONE).then(|| time.rfc3339())
}

/// Returns a path as text; bytes that are not UTF-8 become U+FFFD.
pub(crate) fn lossy_path(path: &Path) -> String {
    path.display().to_string()
}
