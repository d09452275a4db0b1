//! Prints the output of `--json`, one object on each line. Scripts depend on these fields, and `docs/json.md` lists
//! them.

use std::io::{self, Write};
use std::path::Path;

use serde::Serialize;

use super::line::{
    AdminPlanLine, AdminSummaryLine, FindingLine, FreedLine, LogDirLine, MovingLine, PartitionLine, PlanTotals,
    ProblemLine, ProgressLine, RangeLine, RunLine, SegmentLine, StartupFindingLine, StepLine, SummaryAdvice,
    SummaryLine, lossy_path, range_lines, rfc3339_or_none,
};
use super::parts::{Report, RunSummary};
use crate::cli::output::write_json_line;
use crate::disk::{RealStorage, Storage as _};
use crate::engine::audit::action_name_and_lengths;
use crate::log::{Finding, Severity};
use crate::ops::next_step::Proposal;
use crate::ops::{ErrorCode, Exit, OpError};
use crate::plan::preflight::Problem;
use crate::plan::{DirRepair, LogDirPlan, PartitionPlan, Quarantine, RecoveryPlan, Step, StepAction, Verdict};
use crate::present::confirm::PlanSummary;
use crate::present::offline::{PartitionPlanState, known_start_and_end};
use crate::present::partition_text::chosen_repair;
use crate::present::status::segment_bytes;
use crate::terms::Offset;

/// One line of JSON output. Its `kind` field is the name of the variant, unless that is renamed.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum JsonLine<'a> {
    /// The first line of a run.
    Run(&'a RunLine),
    LogDir(LogDirLine),
    Partition(Box<PartitionLine<'a>>),
    Segment(SegmentLine<'a>),
    Finding(FindingLine<'a>),
    Step(StepLine<'a>),
    /// A damaged range and its repair.
    Range(Box<RangeLine<'a>>),
    Progress(ProgressLine),
    /// The last line of a run.
    Summary(SummaryLine<'a>),
    /// A problem that `preflight` found.
    #[serde(rename = "finding")]
    Problem(Box<ProblemLine<'a>>),
    /// A problem during a startup.
    #[serde(rename = "finding")]
    StartupFinding(StartupFindingLine<'a>),
    /// The progress of a move that the running broker performs.
    #[serde(rename = "progress")]
    Moving(MovingLine),
    /// A plan for the running cluster.
    #[serde(rename = "live_plan")]
    AdminPlan(Box<AdminPlanLine<'a>>),
    /// What a broker has freed since a change of retention.
    Freed(FreedLine),
    /// The last line of a change to the running cluster.
    #[serde(rename = "summary")]
    AdminSummary(Box<AdminSummaryLine>),
}

/// What is printed for each partition of a plan, after its findings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PartitionContents {
    Segments,
    Steps,
    /// The steps that are about to run. The partition's own line follows the job.
    StepsToApply,
}

pub(crate) struct JsonReport<'a> {
    out: &'a mut dyn Write,
}

impl<'a> JsonReport<'a> {
    pub(crate) fn new(out: &'a mut dyn Write) -> Self {
        Self { out }
    }

    /// Prints one line. A progress line is flushed, because the reader is waiting for it.
    pub(crate) fn write_line(&mut self, line: &JsonLine<'_>) -> io::Result<()> {
        write_json_line(self.out, line)?;
        match line {
            JsonLine::Progress(_) => self.out.flush(),
            _ => Ok(()),
        }
    }

    /// Prints a line that only one command has: its `kind`, and then its `fields`.
    pub(crate) fn write_line_of_kind<T: Serialize>(&mut self, kind: &str, fields: &T) -> io::Result<()> {
        #[derive(Serialize)]
        struct Tagged<'a, T> {
            kind: &'a str,
            #[serde(flatten)]
            fields: &'a T,
        }
        write_json_line(self.out, &Tagged { kind, fields })
    }

    pub(crate) fn write_plan(&mut self, plan: &RecoveryPlan, contents: PartitionContents) -> io::Result<()> {
        for dir in &plan.log_dirs {
            self.write_log_dir(dir)?;
            for finding in &dir.findings {
                self.finding(Some(&dir.path), None, finding)?;
            }
            for repair in &dir.mends {
                self.write_repair(dir, repair)?;
            }
            for log in &dir.partitions {
                if contents != PartitionContents::StepsToApply {
                    self.write_partition(dir, log, PartitionPlanState::Planned)?;
                }
                for finding in &log.findings {
                    self.finding(Some(&dir.path), Some(&log.dir_name), finding)?;
                }
                for line in range_lines(dir, log) {
                    self.write_line(&JsonLine::Range(Box::new(line)))?;
                }
                if contents == PartitionContents::Segments {
                    self.write_segments(dir, log)?;
                } else if contents == PartitionContents::Steps || log.verdict.is_applied() {
                    log.steps.iter().try_for_each(|step| self.write_step(dir, log, step))?;
                }
            }
        }
        Ok(())
    }

    fn write_log_dir(&mut self, dir: &LogDirPlan) -> io::Result<()> {
        self.write_line(&JsonLine::LogDir(LogDirLine {
            dir: lossy_path(&dir.path),
            state: dir.stop,
            hand_over: dir.hand_over,
            removes_marker: dir.removes_marker,
            logs: dir.partitions.len() as u64,
            segments: dir.partitions.iter().map(|log| log.segments.len() as u64).sum(),
            bytes: dir.partitions.iter().map(segment_bytes).sum(),
            scan_bytes: dir.partitions.iter().map(|log| log.scan_bytes).sum(),
        }))
    }

    /// Prints a partition. `state` says whether its plan is only shown, or how far a job got with it.
    pub(crate) fn write_partition(
        &mut self,
        dir: &LogDirPlan,
        log: &PartitionPlan,
        state: PartitionPlanState,
    ) -> io::Result<()> {
        // `Ask` means that Kafka would delete valid records, and that the operator has yet to choose a repair.
        let (lost_bytes, lost_records, lost_segments) = match &log.verdict {
            Verdict::Ask(ask) => (ask.lost_bytes, ask.lost_records, ask.lost_segments),
            Verdict::Truncate(cut) => (cut.lost_bytes, cut.lost_records, cut.lost_segments),
            Verdict::Delete(deletion) => (deletion.lost_bytes, deletion.lost_offsets, deletion.deleted_segments),
            Verdict::Salvage(salvage) => (salvage.lost_bytes(), Some(salvage.lost_records()), 0),
            _ => (0, Some(0), 0),
        };
        let replicas = match &log.verdict {
            Verdict::Ask(ask) => ask.replicas.as_deref(),
            _ => None,
        };
        let number = |offset: Option<Offset>| offset.map(|offset| offset.0);
        let [log_start, log_end] = known_start_and_end(log, state);
        let is_left_unchanged = state != PartitionPlanState::Planned && !log.verdict.is_applied();
        let (topic, partition) = topic_partition(log);
        self.write_line(&JsonLine::Partition(Box::new(PartitionLine {
            dir: lossy_path(&dir.path),
            dir_name: &log.dir_name,
            topic,
            partition,
            verdict: verdict_name(&log.verdict),
            cause: why_unchanged(&log.verdict),
            decided: chosen_repair(log),
            in_sync_elsewhere: replicas.map(|replicas| replicas.other_in_sync().collect()),
            in_sync_as_of: replicas.map(|replicas| replicas.as_of.rfc3339()),
            applied: match state {
                PartitionPlanState::Planned => None,
                PartitionPlanState::Finished => Some(true),
                PartitionPlanState::Unfinished => Some(false),
            },
            log_start_offset: number(log_start),
            log_end_offset: number(log_end),
            recovery_point: number(log.recovery_point),
            high_watermark: number(log.high_watermark),
            segments: log.segments.len() as u64,
            bytes: segment_bytes(log),
            scan_bytes: log.scan_bytes,
            lost_bytes,
            lost_records,
            lost_segments,
            steps: if is_left_unchanged { 0 } else { log.steps.len() as u64 },
            freed_bytes: match &log.verdict {
                Verdict::Delete(deletion) => deletion.freed,
                Verdict::Move(relocation) => relocation.freed,
                _ => 0,
            },
            to_dir: log.verdict.relocation().map(|relocation| lossy_path(&relocation.to)),
            copied_bytes: log.verdict.relocation().map_or(0, |relocation| relocation.copied_bytes),
            groups: match &log.verdict {
                Verdict::Delete(deletion) => deletion.groups.as_deref(),
                _ => None,
            },
        })))
    }

    fn write_segments(&mut self, dir: &LogDirPlan, log: &PartitionPlan) -> io::Result<()> {
        let (topic, partition) = topic_partition(log);
        for segment in &log.segments {
            let file = dir.path.join(&log.dir_name).join(format!("{:020}.log", segment.base_offset.0));
            let was_read = segment.valid_bytes.is_some();
            self.write_line(&JsonLine::Segment(SegmentLine {
                dir: lossy_path(&dir.path),
                topic,
                partition,
                dir_name: &log.dir_name,
                base_offset: segment.base_offset.0,
                next_offset: segment.next_offset.map(|offset| offset.0),
                bytes: segment.bytes,
                allocated: RealStorage.stat(&file).ok().map(|stat| stat.allocated),
                valid_bytes: segment.valid_bytes,
                batches: (was_read && segment.skipped_bytes() == 0).then_some(segment.batches),
                records: was_read.then_some(segment.records),
                largest_timestamp: segment.largest_timestamp.and_then(rfc3339_or_none),
                scanned: segment.scanned,
                verdict: None,
                reason: None,
            }))?;
        }
        Ok(())
    }

    /// Prints a repair of the log dir itself, such as a rewritten checkpoint file, as a `step` line without a
    /// partition.
    fn write_repair(&mut self, dir: &LogDirPlan, repair: &DirRepair) -> io::Result<()> {
        let (action, from, to, new_name) = match repair {
            DirRepair::Write { text, replaces, .. } => ("write", *replaces, Some(text.len() as u64), None),
            DirRepair::SetOwner { .. } => ("set_owner", None, None, None),
            DirRepair::RemoveDir { .. } => ("remove_dir", None, None, None),
            DirRepair::CreateDir { .. } => ("create_dir", None, None, None),
            DirRepair::RenameDir { to, .. } => ("rename_dir", None, None, Some(to.as_str())),
        };
        self.write_line(&JsonLine::Step(StepLine {
            dir: lossy_path(&dir.path),
            partition: None,
            file: repair.name(),
            action,
            from,
            to,
            new_name,
            quarantine: matches!(repair, DirRepair::Write { .. }),
            reason: repair.reason(),
        }))
    }

    fn write_step(&mut self, dir: &LogDirPlan, log: &PartitionPlan, step: &Step) -> io::Result<()> {
        let (action, from, to) = action_name_and_lengths(&step.action);
        let new_name = match &step.action {
            StepAction::Rename { to } => Some(to.as_str()),
            StepAction::CopyOut { to, .. } | StepAction::MoveDir { to, .. } => to.to_str(),
            _ => None,
        };
        self.write_line(&JsonLine::Step(StepLine {
            dir: lossy_path(&dir.path),
            partition: Some(&log.dir_name),
            file: &step.file,
            action,
            from,
            to,
            new_name,
            quarantine: step.quarantine == Quarantine::Keep,
            reason: &step.reason,
        }))
    }

    /// Prints a finding about the whole broker, in the short form that `watch` uses.
    pub(crate) fn write_broker_finding(
        &mut self,
        code: &'static str,
        severity: Severity,
        text: &str,
        next: &str,
    ) -> io::Result<()> {
        let line = StartupFindingLine {
            code,
            severity,
            dir: None,
            partition: None,
            base_offset: None,
            lost_bytes: None,
            text,
            next,
        };
        self.write_line(&JsonLine::StartupFinding(line))
    }

    pub(crate) fn end_with_plan(&mut self, plan: &RecoveryPlan, summary: &RunSummary) -> io::Result<()> {
        let line = SummaryLine { totals: Some(totals(plan)), class: plan.class(), ..summary_line(summary) };
        self.write_line(&JsonLine::Summary(line))
    }

    /// Prints the summary of a check whose answer is the sentence `text`, and not a verdict on starting the broker.
    pub(crate) fn end_with_headline(&mut self, exit: Exit, text: &str) -> io::Result<()> {
        let mut summary = RunSummary { exit, ..RunSummary::empty() };
        summary.advice.verdict_text = Some(text.to_owned());
        self.end_without_plan(&summary)
    }

    pub(crate) fn end_without_plan(&mut self, summary: &RunSummary) -> io::Result<()> {
        self.write_line(&JsonLine::Summary(summary_line(summary)))
    }

    pub(crate) fn end_with_error(&mut self, error: &OpError) -> io::Result<()> {
        let mut summary = RunSummary::empty();
        if error.exit == Exit::Refused {
            summary.advice = SummaryAdvice::from_step(&Proposal::from_error(error).next_step, None);
        }
        self.end_with_refusal(error, None, summary)
    }

    /// Like [`Self::end_with_error`], with the plan that was refused and the rest of its `summary`.
    pub(in crate::cli) fn end_with_refusal(
        &mut self,
        error: &OpError,
        plan: Option<&RecoveryPlan>,
        summary: RunSummary,
    ) -> io::Result<()> {
        let summary = RunSummary { exit: error.exit, cause: Some(error.to_string()), ..summary };
        self.write_line(&JsonLine::Summary(SummaryLine {
            error_code: Some(error.code.name()),
            totals: plan.map(totals),
            class: plan.and_then(RecoveryPlan::class),
            ..summary_line(&summary)
        }))
    }
}

impl Report for JsonReport<'_> {
    fn run(&mut self, run: &RunLine) -> io::Result<()> {
        self.write_line(&JsonLine::Run(run))
    }

    fn finding(&mut self, dir: Option<&Path>, partition: Option<&str>, finding: &Finding) -> io::Result<()> {
        self.write_line(&JsonLine::Finding(finding_line(dir, partition, finding)))
    }

    fn problem(&mut self, problem: &Problem) -> io::Result<()> {
        let finding = finding_line(problem.dir.as_deref(), problem.partition.as_deref(), &problem.finding);
        self.write_line(&JsonLine::Problem(Box::new(ProblemLine {
            finding,
            rule: problem.kind,
            at_startup: problem.at_startup,
            line: problem.line,
            fix: !problem.fixes.is_empty(),
        })))
    }
}

fn finding_line<'a>(dir: Option<&Path>, partition: Option<&'a str>, finding: &'a Finding) -> FindingLine<'a> {
    FindingLine {
        code: finding.code,
        severity: finding.severity,
        dir: dir.map(lossy_path),
        partition,
        file: finding.file.as_deref(),
        position: finding.position.map(|position| position.0),
        offset: finding.offset.map(|offset| offset.0),
        lost_bytes: finding.lost_bytes,
        lost_records: finding.lost_records,
        text: &finding.text,
        next: &finding.next,
        damage: finding.damage,
    }
}

fn summary_line(summary: &RunSummary) -> SummaryLine<'_> {
    SummaryLine {
        plan: summary.plan_hash.as_deref(),
        stored: summary.is_stored,
        class: None,
        exit: summary.exit.code(),
        job: summary.job_id.as_deref(),
        measured_freed_bytes: summary.freed_bytes,
        cause: summary.cause.as_deref(),
        error_code: summary.cause.is_some().then(|| ErrorCode::general(summary.exit).name()),
        totals: None,
        advice: &summary.advice,
    }
}

fn totals(plan: &RecoveryPlan) -> PlanTotals {
    let summary = PlanSummary::of(plan);
    let skipped = plan.partitions().filter(|log| matches!(log.verdict, Verdict::Skipped { .. })).count();
    let applied = plan.partitions().filter(|log| log.verdict.is_applied());
    let dir_findings: usize = plan.log_dirs.iter().map(|dir| dir.findings.len()).sum();
    let partition_findings: usize = plan.partitions().map(|log| log.findings.len()).sum();
    PlanTotals {
        logs: plan.partitions().count() as u64,
        bytes: plan.partitions().map(segment_bytes).sum(),
        scan_bytes: summary.startup_reads,
        steps: applied.map(|log| log.steps.len() as u64).sum(),
        findings: (dir_findings + partition_findings) as u64,
        changed: summary.changed_partitions,
        ask: summary.undecided_partitions,
        refused: summary.refused_partitions,
        unreadable: summary.unreadable_partitions,
        skipped: skipped as u64,
        cut_bytes: summary.cut_bytes,
        lost_bytes: summary.lost_bytes,
        lost_records: summary.lost_records,
        quarantine_bytes: summary.quarantine_bytes,
        freed_bytes: summary.freed_bytes,
    }
}

fn topic_partition(log: &PartitionPlan) -> (Option<&str>, Option<i32>) {
    let named = log.topic_partition.as_ref();
    (named.map(|tp| tp.topic.as_str()), named.map(|tp| tp.partition))
}

fn verdict_name(verdict: &Verdict) -> &'static str {
    match verdict {
        Verdict::Nothing => "nothing",
        Verdict::Recover => "recover",
        Verdict::Mend => "mend",
        Verdict::TakeBack => "take_back",
        Verdict::Truncate(_) => "truncate",
        Verdict::Delete(_) => "delete",
        Verdict::Move(_) => "move",
        Verdict::Salvage(_) => "salvage",
        Verdict::Ask(_) => "ask",
        Verdict::Refused { .. } => "refused",
        Verdict::Unreadable { .. } => "unreadable",
        Verdict::Skipped { .. } => "skipped",
    }
}

fn why_unchanged(verdict: &Verdict) -> Option<String> {
    match verdict {
        Verdict::Ask(ask) if !ask.accepted => Some("Kafka would delete valid records".to_owned()),
        Verdict::Refused { cause } | Verdict::Unreadable { cause } => Some(cause.clone()),
        Verdict::Skipped { why } => Some(why.clone()),
        _ => None,
    }
}
