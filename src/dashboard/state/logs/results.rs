//! Decides which rows a scan, a plan, a job or Kafka's startup may change. A *row* is the state of one partition dir.
//!
//! The rows describe the host as it is on disk, so a plan that is not applied shows none of its own changes. A scan of
//! some partitions changes only their rows, and each row keeps its old result until the new one is complete.

use std::collections::HashSet;
use std::sync::Arc;

use super::row::{DirRow, LogId, PartitionRow, StartupRow};
use super::{Logs, PendingRow, Results, VerifyScope};
use crate::engine::{JobEvent, LogState};
use crate::log::{Finding, Severity};
use crate::observe::StartupReport;
use crate::plan::preflight::METADATA_LOG_DIR;
use crate::plan::{PartitionPlan, PlanKind, RecoveryPlan, Verdict};
use crate::present::confirm::PlanSummary;
use crate::present::facts::LogDirOverview;
use crate::present::offline::effect::shortens;
use crate::present::partition_text::decision;
use crate::terms::Timestamp;

impl Logs {
    /// Records what the next scan verifies; `None` if it reads what Kafka checks at startup.
    pub(crate) fn on_requested(&mut self, verified: Option<VerifyScope>, is_read_only: bool) {
        self.results.requested = verified;
        self.results.is_read_only = is_read_only;
    }

    /// Marks the rows that a new scan covers as pending.
    pub(crate) fn on_scan_started(&mut self) {
        let verified = self.results.requested.take();
        self.begin_scan(verified.as_ref());
    }

    pub(super) fn begin_scan(&mut self, verified: Option<&VerifyScope>) {
        self.results.reads_everything = verified.is_some();
        self.results.reach = match verified {
            None | Some(VerifyScope::All) => None,
            Some(VerifyScope::Partitions(dirs)) => {
                Some(dirs.iter().filter_map(|dir| self.id(self.dir_at(&dir.log_dir)?, &dir.name)).collect())
            }
            Some(VerifyScope::Skipped) => Some(HashSet::new()),
        };
        self.results.pending.clear();
        for row in &mut self.rows {
            if self.results.reaches(row.id) {
                let state = row.state.replace(LogState::Waiting);
                self.results.pending.insert(row.id, PendingRow { state, findings: Vec::new() });
                row.startup = None;
                (row.segments_read, row.bytes_read) = (0, 0);
            }
        }
    }

    /// Forgets what the last requested scan was for.
    pub(crate) fn on_request_ended(&mut self) {
        self.results.requested = None;
    }

    /// Restores the rows that a scan did not finish. Those that a startup has taken over keep its progress.
    pub(crate) fn restore_unfinished(&mut self) {
        for (id, pending) in std::mem::take(&mut self.results.pending) {
            if let Some(row) = self.row_mut(id).filter(|row| row.startup.is_none()) {
                row.state = pending.state;
            }
        }
    }

    /// Takes a row's new state. The end of its scan replaces its findings.
    pub(super) fn on_state(&mut self, id: LogId, state: LogState, verdict: Option<&Verdict>) {
        if !self.results.reaches(id) {
            return;
        }
        let is_complete = matches!(state, LogState::Planned | LogState::Left);
        let complete = is_complete.then(|| self.results.pending.remove(&id));
        let keeps_damage = self.results.is_read_only && !self.results.reads_everything;
        let Some(row) = self.row_mut(id) else { return };
        if state == LogState::Scanning && row.state != Some(LogState::Scanning) {
            (row.segments_read, row.bytes_read) = (0, 0);
        }
        row.state = Some(state);
        if let Some(verdict) = verdict {
            row.verdict = Some(verdict.clone());
        }
        if let Some(PendingRow { findings, .. }) = complete.flatten() {
            let had_problems = row.findings.iter().any(is_problem);
            row.cuts = findings.iter().any(truncates);
            let before = std::mem::replace(&mut row.findings, findings);
            if keeps_damage {
                keep_damage(row, before);
            }
            self.check.on_row_scanned(id, had_problems);
        }
    }

    pub(super) fn on_finding(&mut self, id: LogId, finding: &Finding) {
        if !self.results.reaches(id) {
            return;
        }
        if is_problem(finding) {
            self.check.invalidate();
        }
        if let Some(pending) = self.results.pending.get_mut(&id) {
            pending.findings.push(finding.clone());
        }
        if let Some(row) = self.row_mut(id)
            && !row.findings.contains(finding)
        {
            row.cuts |= truncates(finding);
            row.findings.push(finding.clone());
        }
    }

    /// Checks whether `event` repeats what the preflight rules have reported about a log dir.
    pub(crate) fn is_repeated(&self, event: &JobEvent) -> bool {
        let JobEvent::Finding { log_dir, dir_name: None, finding } = event else {
            return false;
        };
        self.dirs.iter().any(|dir| dir.path == *log_dir && is_reported(&dir.findings, finding))
    }

    /// Checks whether the running scan or job covers every partition.
    pub(crate) fn reaches_all(&self) -> bool {
        self.results.reach.is_none()
    }

    /// Takes what a plan that is not applied shows about the host. Only a recovery plan shows what startup would do.
    pub(crate) fn on_preview(&mut self, plan: &Arc<RecoveryPlan>) {
        if !is_recovery(plan) {
            return;
        }
        // A damaged partition still needs a decision until the plan with the chosen repair is applied.
        self.take_rows(plan, |row, log| {
            !(decision(log).is_some() && row.verdict.as_ref().is_some_and(Verdict::is_unresolved))
        });
        if self.startup_summary.is_some() {
            let planned = self.rows().filter_map(|row| self.planned(row));
            self.startup_summary = Some(PlanSummary::of_partitions(planned));
        }
    }

    /// Takes a recovery plan of all partitions. While a broker is running, it says nothing about the next startup.
    pub(crate) fn on_full_scan(&mut self, plan: &Arc<RecoveryPlan>, at: Timestamp, is_down: bool) {
        self.on_preview(plan);
        if is_recovery(plan) {
            self.take_dirs(plan);
            self.scanned_at = Some(at);
            self.startup_summary = is_down.then(|| PlanSummary::of(plan));
            self.check.on_full_scan(is_down);
        }
    }

    /// Marks the rows that a job changes as pending.
    pub(crate) fn on_job_started(&mut self, plan: &Arc<RecoveryPlan>) {
        self.results.before_job = None;
        self.results.before_job = Some(Box::new(self.clone()));
        // A repair or a cleanup says nothing about what startup does to a partition that was scanned.
        if matches!(plan.act, PlanKind::Mend | PlanKind::Metadata(_) | PlanKind::CleanUp) {
            let unscanned = self.rows().filter(|row| row.verdict.is_none());
            self.results.reach = Some(unscanned.map(|row| row.id).collect());
            return;
        }
        let ids = self.take_rows(plan, |_, _| true);
        for row in self.rows.iter_mut().filter(|row| ids.contains(&row.id)) {
            if row.verdict.as_ref().is_some_and(Verdict::is_applied) {
                row.state = Some(LogState::Waiting);
            }
        }
        self.results.reach = Some(ids);
        self.startup_summary = None;
    }

    /// Marks the partitions of the newest plan as pending.
    pub(crate) fn on_apply_started(&mut self) {
        self.results.reach = None;
        self.startup_summary = None;
        for row in &mut self.rows {
            if row.verdict.as_ref().is_some_and(Verdict::is_applied) {
                row.state = Some(LogState::Waiting);
            }
        }
    }

    /// Ends a job. One that was refused changed nothing on disk, so the rows are restored.
    pub(crate) fn on_job_ended(&mut self, was_refused: bool) {
        let before = self.results.before_job.take();
        if was_refused {
            if let Some(before) = before {
                *self = *before;
            }
            return;
        }
        let changed = self.rows.iter().filter(|row| {
            let is_applied = row.verdict.as_ref().is_some_and(Verdict::is_applied);
            is_applied && self.results.reaches(row.id)
        });
        let changed: Vec<LogId> = changed.map(|row| row.id).collect();
        self.check.on_disk_changed(changed);
    }

    /// Replaces the damage that startup leaves in place with what a new listing has from the state dir.
    pub(super) fn refresh_damage(&mut self, listing: &[LogDirOverview]) {
        self.check.on_listed();
        if self.results.is_read_only {
            return;
        }
        for dir in listing {
            for log in &dir.partitions {
                if let Some(row) = self.find_or_add(&dir.path, &log.dir_name)
                    && row.state.is_some()
                {
                    row.findings.retain(|finding| !finding.survives_startup());
                    let known = log.findings.iter().filter(|finding| finding.survives_startup());
                    row.findings.extend(known.cloned());
                }
            }
        }
    }

    /// Returns the newest plan of a row.
    pub(crate) fn planned(&self, row: &PartitionRow) -> Option<&PartitionPlan> {
        let (dir, index) = row.plan?;
        let plan = self.results.plans.get(&row.id)?;
        plan.log_dirs.get(dir)?.partitions.get(index)
    }

    /// Copies the selected partitions of a plan to the rows that `accepts` them, and returns these rows.
    fn take_rows(
        &mut self,
        plan: &Arc<RecoveryPlan>,
        accepts: impl Fn(&PartitionRow, &PartitionPlan) -> bool,
    ) -> HashSet<LogId> {
        let mut ids = HashSet::new();
        let keeps_damage = self.results.is_read_only;
        for (dir_index, dir) in plan.log_dirs.iter().enumerate() {
            for (index, log) in dir.partitions.iter().enumerate() {
                let row = self.find_or_add(&dir.path, &log.dir_name);
                let Some(row) = row.filter(|row| is_selected(log) && accepts(row, log)) else {
                    continue;
                };
                row.plan = Some((dir_index, index));
                let before = std::mem::take(&mut row.findings);
                take_partition(row, log);
                if keeps_damage {
                    keep_damage(row, before);
                }
                let id = row.id;
                self.results.plans.insert(id, Arc::clone(plan));
                self.check.on_row_scanned(id, true);
                ids.insert(id);
            }
        }
        ids
    }

    /// Copies the log dirs of a full plan. A scan does not run the preflight rules, so their findings stay.
    fn take_dirs(&mut self, plan: &RecoveryPlan) {
        self.check.invalidate();
        for planned in &plan.log_dirs {
            let Some(dir) = self.dirs.iter_mut().find(|dir| dir.path == planned.path) else {
                continue;
            };
            dir.stop = Some(planned.stop);
            dir.findings.retain(|finding| is_problem(finding) && !planned.findings.contains(finding));
            let new = planned.findings.iter().filter(|finding| !is_reported(&dir.findings, finding));
            let new: Vec<Finding> = new.cloned().collect();
            dir.findings.splice(..0, new);
        }
    }

    /// Resets the progress of all partitions, because the broker loads them now.
    pub(crate) fn on_startup_begun(&mut self) {
        self.on_scan_started();
        self.rates.restart();
        for row in &mut self.rows {
            row.startup = Some(StartupRow { bytes: row.startup_reads, ..StartupRow::default() });
        }
    }

    /// Ends the loading phase. Kafka does not report every partition that it loads, so the rest are done too.
    pub(crate) fn on_logs_loaded(&mut self, report: &StartupReport) -> bool {
        let is_offline = |row: &DirRow| report.dirs.iter().any(|dir| dir.offline && row.is_reported_as(&dir.path));
        let offline: Vec<bool> = self.dirs.iter().map(is_offline).collect();
        let mut has_changed = false;
        for row in self.rows.iter_mut().filter(|row| row.startup.is_some()) {
            let state = (offline.get(row.dir) != Some(&true)).then_some(LogState::Done);
            has_changed |= std::mem::replace(&mut row.state, state) != state;
        }
        has_changed
    }

    /// Forgets the progress of a startup that failed, and keeps its losses.
    pub(crate) fn on_startup_aborted(&mut self) {
        for row in &mut self.rows {
            row.state = None;
            (row.segments_read, row.bytes_read) = (0, 0);
            row.startup.take_if(|startup| startup.worst.is_none());
        }
    }
}

impl Results {
    fn reaches(&self, id: LogId) -> bool {
        self.reach.as_ref().is_none_or(|ids| ids.contains(&id))
    }
}

fn take_partition(row: &mut PartitionRow, log: &PartitionPlan) {
    row.state = Some(LogState::Planned);
    row.verdict = Some(log.verdict.clone());
    row.findings.clone_from(&log.findings);
    row.cuts = shortens(log);
    // A plan that did not list the segments does not know their sizes.
    if !log.segments.is_empty() {
        row.segments = Some(log.segments.len() as u64);
        row.bytes = Some(log.segments.iter().map(|segment| segment.bytes).sum());
        row.startup_reads = Some(log.scan_bytes);
        row.segments_read = log.segments.iter().filter(|segment| segment.scanned).count() as u64;
    }
}

/// Keeps the damage that a verify found where startup does not read. A read-only session cannot record it in the state
/// dir, so a later scan does not report it again.
fn keep_damage(row: &mut PartitionRow, mut before: Vec<Finding>) {
    before.retain(|old| old.survives_startup() && row.findings.iter().all(|new| new.damage != old.damage));
    row.findings.extend(before);
}

/// Checks whether `known` has a finding about the same file with the same severity. The texts are not compared, because
/// the preflight rules and a scan describe one problem in different words.
fn is_reported(known: &[Finding], finding: &Finding) -> bool {
    let is_same = |other: &Finding| (&other.file, other.severity) == (&finding.file, finding.severity);
    is_problem(finding) && finding.file.is_some() && known.iter().any(is_same)
}

pub(super) fn is_problem(finding: &Finding) -> bool {
    finding.severity > Severity::Routine
}

fn is_recovery(plan: &RecoveryPlan) -> bool {
    plan.act == PlanKind::Recover && plan.undoes.is_none()
}

/// Checks whether a plan covers a partition. Every plan skips the metadata log, so that entry is never stale.
fn is_selected(log: &PartitionPlan) -> bool {
    !matches!(log.verdict, Verdict::Skipped { .. }) || !log.segments.is_empty() || log.dir_name == METADATA_LOG_DIR
}

/// Checks whether a finding shows that startup removes bytes, before the plan's steps are known.
fn truncates(finding: &Finding) -> bool {
    finding.lost_bytes > 0 && !finding.survives_startup()
}
