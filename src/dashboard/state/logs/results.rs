//! Copies the results of scans, plans, jobs and Kafka's startup to the rows. A *row* is the state of one partition dir,
//! and a *job* is the process that applies a plan. *Lasting* damage is damage that Kafka's startup leaves in place.
//!
//! The rows describe the host as it is on disk, so a plan that is not applied shows none of its own changes. A scan of
//! some partitions changes only their rows, and each row keeps its old result until the new one is complete.

use std::collections::HashSet;
use std::sync::Arc;

use super::row::{DirRow, LogId, PartitionRow, StartupRow};
use super::{Logs, PendingRow, ScanResults, VerifyScope};
use crate::engine::{JobEvent, LogState};
use crate::log::{Finding, Severity};
use crate::observe::StartupReport;
use crate::plan::preflight::METADATA_LOG_DIR;
use crate::plan::{PartitionPlan, PlanKind, RecoveryPlan, Verdict};
use crate::present::confirm::PlanSummary;
use crate::present::facts::LogDirOverview;
use crate::present::offline::effect::shortens;
use crate::present::partition_text::chosen_repair;
use crate::terms::Timestamp;

impl Logs {
    /// Records what the next scan verifies; `None` if it reads what Kafka checks at startup.
    pub(crate) fn on_scan_requested(&mut self, verify_scope: Option<VerifyScope>, is_read_only: bool) {
        self.results.requested_verify = verify_scope;
        self.results.is_read_only = is_read_only;
    }

    /// Marks the rows that a new scan covers as pending.
    pub(crate) fn on_scan_started(&mut self) {
        let verify_scope = self.results.requested_verify.take();
        self.begin_scan(verify_scope.as_ref());
    }

    pub(super) fn begin_scan(&mut self, verify_scope: Option<&VerifyScope>) {
        self.results.reads_everything = verify_scope.is_some();
        self.results.covered_rows = match verify_scope {
            None | Some(VerifyScope::All) => None,
            Some(VerifyScope::Partitions(dirs)) => {
                Some(dirs.iter().filter_map(|dir| self.row_id(self.dir_index(&dir.log_dir)?, &dir.name)).collect())
            }
            // This verify reads only the segments that a recovery skipped, so it replaces no row's results.
            Some(VerifyScope::Skipped) => Some(HashSet::new()),
        };
        self.results.pending.clear();
        for row in &mut self.rows {
            if self.results.covers(row.id) {
                let previous_state = row.state.replace(LogState::Waiting);
                self.results.pending.insert(row.id, PendingRow { previous_state, findings: Vec::new() });
                row.startup = None;
                reset_progress(row);
            }
        }
    }

    pub(crate) fn clear_scan_request(&mut self) {
        self.results.requested_verify = None;
    }

    /// Restores the rows that a scan did not finish. Those that a startup has taken over keep its progress.
    pub(crate) fn restore_unscanned_rows(&mut self) {
        for (id, pending) in std::mem::take(&mut self.results.pending) {
            if let Some(row) = self.row_mut(id).filter(|row| row.startup.is_none()) {
                row.state = pending.previous_state;
            }
        }
    }

    /// Takes a row's new state. The end of its scan replaces its findings. A scan ends as `Planned`, or as `Left` if
    /// the partition stays unchanged.
    pub(super) fn on_row_state(&mut self, id: LogId, state: LogState, verdict: Option<&Verdict>) {
        if !self.results.covers(id) {
            return;
        }
        let is_complete = matches!(state, LogState::Planned | LogState::Left);
        let finished_scan = if is_complete { self.results.pending.remove(&id) } else { None };
        let keeps_damage = self.results.is_read_only && !self.results.reads_everything;
        let Some(row) = self.row_mut(id) else { return };
        if state == LogState::Scanning && row.state != Some(LogState::Scanning) {
            reset_progress(row);
        }
        row.state = Some(state);
        if let Some(verdict) = verdict {
            row.verdict = Some(verdict.clone());
        }
        if let Some(PendingRow { findings, .. }) = finished_scan {
            let had_problems = row.findings.iter().any(is_problem);
            row.is_shortened = findings.iter().any(truncates);
            let old_findings = std::mem::replace(&mut row.findings, findings);
            if keeps_damage {
                keep_lasting_damage(row, old_findings);
            }
            self.check.on_row_scanned(id, had_problems);
        }
    }

    pub(super) fn on_finding(&mut self, id: LogId, finding: &Finding) {
        if !self.results.covers(id) {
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
            row.is_shortened |= truncates(finding);
            row.findings.push(finding.clone());
        }
    }

    /// Checks whether `event` repeats what the preflight rules have reported about a log dir.
    pub(crate) fn repeats_rule_finding(&self, event: &JobEvent) -> bool {
        let JobEvent::Finding { log_dir, dir_name: None, finding } = event else {
            return false;
        };
        self.dirs.iter().any(|dir| dir.path == *log_dir && has_equivalent(&dir.findings, finding))
    }

    pub(crate) fn covers_all_rows(&self) -> bool {
        self.results.covered_rows.is_none()
    }

    /// Takes what a plan that is not applied shows about the host. Only a recovery plan shows what startup would do.
    pub(crate) fn on_unapplied_plan(&mut self, plan: &Arc<RecoveryPlan>) {
        if !is_recovery(plan) {
            return;
        }
        // A damaged partition still needs a decision until the plan with the chosen repair is applied.
        self.copy_plan_to_rows(plan, |row, log| {
            chosen_repair(log).is_none() || !row.verdict.as_ref().is_some_and(Verdict::is_unresolved)
        });
        if self.startup_summary.is_some() {
            let planned = self.rows().filter_map(|row| self.partition_plan(row));
            self.startup_summary = Some(PlanSummary::of_partitions(planned));
        }
    }

    /// Takes a recovery plan of all partitions. While a broker is running, it says nothing about the next startup.
    pub(crate) fn on_full_scan(&mut self, plan: &Arc<RecoveryPlan>, at: Timestamp, is_down: bool) {
        self.on_unapplied_plan(plan);
        if is_recovery(plan) {
            self.copy_plan_to_dirs(plan);
            self.scanned_at = Some(at);
            self.startup_summary = is_down.then(|| PlanSummary::of(plan));
            self.check.on_full_scan(is_down);
        }
    }

    /// Marks the rows that a job changes as pending.
    pub(crate) fn on_job_started(&mut self, plan: &Arc<RecoveryPlan>) {
        // The old copy is dropped first, so that the new one does not contain it.
        self.results.before_job = None;
        self.results.before_job = Some(Box::new(self.clone()));
        // These plans do not predict a startup, so the job may report only into the rows that no scan has judged.
        if matches!(plan.act, PlanKind::Mend | PlanKind::Metadata(_) | PlanKind::CleanUp) {
            let unscanned = self.rows().filter(|row| row.verdict.is_none());
            self.results.covered_rows = Some(unscanned.map(|row| row.id).collect());
            return;
        }
        let ids = self.copy_plan_to_rows(plan, |_, _| true);
        for row in self.rows.iter_mut().filter(|row| ids.contains(&row.id) && is_changed_by_job(row)) {
            row.state = Some(LogState::Waiting);
        }
        self.results.covered_rows = Some(ids);
        self.startup_summary = None;
    }

    /// Marks the rows that the newest plan changes as pending, for a job whose own plan the session does not have.
    pub(crate) fn on_unknown_job_started(&mut self) {
        self.results.covered_rows = None;
        self.startup_summary = None;
        for row in self.rows.iter_mut().filter(|row| is_changed_by_job(row)) {
            row.state = Some(LogState::Waiting);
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
        let changed = self.rows.iter().filter(|row| is_changed_by_job(row) && self.results.covers(row.id));
        let changed: Vec<LogId> = changed.map(|row| row.id).collect();
        self.check.on_disk_changed(changed);
    }

    /// Replaces the lasting damage of the scanned rows with what a new listing has read from the state dir.
    pub(super) fn refresh_damage(&mut self, listing: &[LogDirOverview]) {
        self.check.on_listed();
        if self.results.is_read_only {
            return;
        }
        for dir in listing {
            for log in &dir.partitions {
                if let Some(row) = self.find_or_add_row(&dir.path, &log.dir_name)
                    && row.state.is_some()
                {
                    row.findings.retain(|finding| !finding.survives_startup());
                    let recorded = log.findings.iter().filter(|finding| finding.survives_startup());
                    row.findings.extend(recorded.cloned());
                }
            }
        }
    }

    pub(crate) fn partition_plan(&self, row: &PartitionRow) -> Option<&PartitionPlan> {
        let (dir, index) = row.plan_index?;
        let plan = self.results.plans.get(&row.id)?;
        plan.log_dirs.get(dir)?.partitions.get(index)
    }

    /// Copies the selected partitions of a plan to the rows that `accepts` them, and returns these rows.
    fn copy_plan_to_rows(
        &mut self,
        plan: &Arc<RecoveryPlan>,
        accepts: impl Fn(&PartitionRow, &PartitionPlan) -> bool,
    ) -> HashSet<LogId> {
        let mut ids = HashSet::new();
        let keeps_damage = self.results.is_read_only;
        for (dir_index, dir) in plan.log_dirs.iter().enumerate() {
            for (index, log) in dir.partitions.iter().enumerate() {
                let row = self.find_or_add_row(&dir.path, &log.dir_name);
                let Some(row) = row.filter(|row| is_covered_by_plan(log) && accepts(row, log)) else {
                    continue;
                };
                row.plan_index = Some((dir_index, index));
                let old_findings = std::mem::take(&mut row.findings);
                copy_plan_to_row(row, log);
                if keeps_damage {
                    keep_lasting_damage(row, old_findings);
                }
                let id = row.id;
                self.results.plans.insert(id, Arc::clone(plan));
                // `true` drops the cached verdict on the host, whether or not this row has problems.
                self.check.on_row_scanned(id, true);
                ids.insert(id);
            }
        }
        ids
    }

    /// Copies the log dirs of a full plan. A scan does not run the preflight rules, so their findings stay.
    fn copy_plan_to_dirs(&mut self, plan: &RecoveryPlan) {
        self.check.invalidate();
        for planned in &plan.log_dirs {
            let Some(dir) = self.dirs.iter_mut().find(|dir| dir.path == planned.path) else {
                continue;
            };
            dir.stop_state = Some(planned.stop);
            dir.findings.retain(|finding| is_problem(finding) && !planned.findings.contains(finding));
            let new = planned.findings.iter().filter(|finding| !has_equivalent(&dir.findings, finding));
            let new: Vec<Finding> = new.cloned().collect();
            dir.findings.splice(..0, new);
        }
    }

    /// Resets the progress of all partitions, because the broker loads them now.
    pub(crate) fn on_startup_begun(&mut self) {
        self.on_scan_started();
        self.read_rates.restart();
        for row in &mut self.rows {
            row.startup = Some(StartupRow { bytes: row.startup_read_bytes, ..StartupRow::default() });
        }
    }

    /// Marks all partitions outside offline log dirs as loaded, because Kafka does not report each one that it loads.
    /// Returns whether a row has changed.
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

    /// Forgets the progress of a startup that failed. A row keeps its `startup` only if Kafka reported damage in it.
    pub(crate) fn on_startup_aborted(&mut self) {
        for row in &mut self.rows {
            row.state = None;
            reset_progress(row);
            row.startup.take_if(|startup| startup.worst_severity.is_none());
        }
    }
}

impl ScanResults {
    fn covers(&self, id: LogId) -> bool {
        self.covered_rows.as_ref().is_none_or(|ids| ids.contains(&id))
    }
}

fn copy_plan_to_row(row: &mut PartitionRow, log: &PartitionPlan) {
    row.state = Some(LogState::Planned);
    row.verdict = Some(log.verdict.clone());
    row.findings.clone_from(&log.findings);
    row.is_shortened = shortens(log);
    // A plan that did not list the segments does not know their sizes.
    if !log.segments.is_empty() {
        row.segments = Some(log.segments.len() as u64);
        row.bytes = Some(log.segments.iter().map(|segment| segment.bytes).sum());
        row.startup_read_bytes = Some(log.scan_bytes);
        row.segments_read = log.segments.iter().filter(|segment| segment.scanned).count() as u64;
    }
}

/// Keeps the damage that a verify found where startup does not read. A read-only session cannot record it in the state
/// dir, so a later scan does not report it again.
fn keep_lasting_damage(row: &mut PartitionRow, mut old_findings: Vec<Finding>) {
    old_findings.retain(|old| old.survives_startup() && row.findings.iter().all(|new| new.damage != old.damage));
    row.findings.extend(old_findings);
}

fn reset_progress(row: &mut PartitionRow) {
    row.segments_read = 0;
    row.bytes_read = 0;
}

fn is_changed_by_job(row: &PartitionRow) -> bool {
    row.verdict.as_ref().is_some_and(Verdict::is_applied)
}

/// Checks whether `findings` has one about the same file with the same severity. The texts are not compared, because
/// the preflight rules and a scan describe one problem in different words.
fn has_equivalent(findings: &[Finding], finding: &Finding) -> bool {
    let is_same = |other: &Finding| (&other.file, other.severity) == (&finding.file, finding.severity);
    is_problem(finding) && finding.file.is_some() && findings.iter().any(is_same)
}

pub(super) fn is_problem(finding: &Finding) -> bool {
    finding.severity > Severity::Routine
}

fn is_recovery(plan: &RecoveryPlan) -> bool {
    plan.act == PlanKind::Recover && plan.undoes.is_none()
}

/// Checks whether a plan has a result for a partition. A partition that it skipped without listing its segments keeps
/// its earlier result. The exception is the metadata log, which every plan skips.
fn is_covered_by_plan(log: &PartitionPlan) -> bool {
    !matches!(log.verdict, Verdict::Skipped { .. }) || !log.segments.is_empty() || log.dir_name == METADATA_LOG_DIR
}

/// Checks whether a finding shows that startup removes bytes, before the plan's steps are known.
fn truncates(finding: &Finding) -> bool {
    finding.lost_bytes > 0 && !finding.survives_startup()
}
