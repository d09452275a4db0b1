//! Holds the newest report of the *check*, which is the dashboard's automatic `krescue preflight`. The check runs the
//! preflight *rules*, which read no batches, then scans the partitions, and then chooses a next step (the *advice*).
//!
//! A *row* is the state of one partition dir. A replayed recording has no report, so one is made from its rows. The
//! report's *loss account* lists the records that Kafka's startup would delete, and whether a leader has a copy.

use std::path::Path;
use std::sync::Arc;

use super::results::is_problem;
use super::row::{LogId, PartitionRow};
use super::status::{RowLoss, RowStatus};
use super::{CheckState, HeldVerdict, Logs, RuleResults, VerdictParts, VerdictSource};
use crate::check::health::diagnosis::Diagnosis;
use crate::check::health::startup::StartupCheck;
use crate::check::judge::{DiskDamage, PartitionFindings, partition_problems};
use crate::check::report::{HostReport, ReportStage};
use crate::check::verdict::{StartVerdict, VerdictLabel};
use crate::dashboard::state::advice::BrokerAdvice;
use crate::dashboard::state::lifecycle::{Lifecycle, LifecyclePhase};
use crate::dashboard::verdict::{CheckStage, HostVerdict, StartExplanation, stopped};
use crate::plan::loss::{Count, LossCause};
use crate::plan::preflight::{Problem, ProblemKind};
use crate::plan::{RecoveryPlan, Verdict};
use crate::present::startup::last_stop::LastStop;
use crate::terms::Timestamp;

impl HeldVerdict {
    /// Checks whether this earlier verdict stays on screen although a new, incomplete `report` has arrived. DO NOT
    /// START stays if the report agrees, or if only the pending scan could lift it. Any other verdict stays unless the
    /// report says DO NOT START.
    fn outlasts(&self, report: &HostReport) -> bool {
        let forbids_start = report.verdict() == Some(StartVerdict::DoNotStart);
        let awaits_scan = self.needs_scan && report.stage == ReportStage::RulesOnly;
        let is_kept = if self.verdict.has_label(VerdictLabel::DO_NOT_START) {
            forbids_start || awaits_scan
        } else {
            !forbids_start
        };
        report.stage != ReportStage::Complete && is_kept
    }
}

impl CheckState {
    /// Drops the cached parts of the verdict. Every change of the facts behind them must call this.
    pub(super) fn invalidate(&mut self) {
        self.cache.0.take();
    }

    /// Notes a new listing of the log dirs, whose findings stand in for the rules until those have run again.
    pub(super) fn on_listed(&mut self) {
        if self.rules == RuleResults::Outdated {
            self.rules = RuleResults::FromListing;
        }
        self.invalidate();
    }

    /// Notes that a row has new results. The cached verdict is dropped only if the row `has_problems`.
    pub(super) fn on_row_scanned(&mut self, id: LogId, has_problems: bool) {
        self.outdated_rows.remove(&id);
        if has_problems {
            self.invalidate();
        }
    }

    /// Notes a scan of all partitions. On a stopped broker it completes the check, unless the check's own scan still
    /// runs.
    pub(super) fn on_full_scan(&mut self, is_down: bool) {
        if is_down && self.stage != CheckStage::Scanning {
            self.stage = CheckStage::Done;
        }
        self.invalidate();
    }

    /// Discards the results of the rules and of the `changed` rows. A new check follows.
    pub(super) fn on_disk_changed(&mut self, changed: Vec<LogId>) {
        self.outdated_rows.extend(changed);
        self.rules = RuleResults::Outdated;
        self.held_verdict = None;
        self.begin_again();
        self.invalidate();
    }

    /// Forgets the report and the advice for a new check. A check that is still scanning keeps them.
    fn begin_again(&mut self) {
        if self.stage != CheckStage::Scanning {
            if let VerdictSource::Report(report) = &mut self.source {
                *report = None;
            }
            self.advice = None;
            self.stage = CheckStage::Preparing;
        }
    }
}

impl Logs {
    pub(crate) fn is_check_scanning(&self) -> bool {
        self.check.stage == CheckStage::Scanning
    }

    /// Checks whether the preflight rules and a scan have covered the host since its last change.
    pub(crate) fn is_checked(&self) -> bool {
        self.rule_problems().is_some() && self.startup_summary.is_some() && self.check.stage == CheckStage::Done
    }

    /// Checks whether the check has yet to give its verdict or its next step.
    pub(crate) fn awaits_verdict(&self) -> bool {
        match self.check.stage {
            CheckStage::Preparing | CheckStage::Scanning => true,
            CheckStage::Done => self.awaits_step(),
            CheckStage::Stopped | CheckStage::Failed(_) => false,
        }
    }

    /// Returns what the preflight rules found, if they have run since the last change.
    pub(crate) fn rule_problems(&self) -> Option<&[Problem]> {
        match &self.check.rules {
            RuleResults::Known(problems) => Some(problems),
            RuleResults::FromListing | RuleResults::Outdated => None,
        }
    }

    pub(crate) fn awaits_step(&self) -> bool {
        self.has_check() && self.advice().is_none()
    }

    /// Returns the report and the text that explains its verdict; `None` until there is a verdict.
    pub(crate) fn report_and_text(&self) -> Option<(&HostReport, &StartExplanation)> {
        let parts = self.verdict_parts();
        let report = self.report().or(parts.recording_report.as_ref())?;
        Some((report, parts.text.as_ref()?))
    }

    /// Returns the verdict on starting the broker, as `preflight` gives it.
    pub(crate) fn start_verdict(&self) -> Option<StartVerdict> {
        let (report, _) = self.report_and_text()?;
        report.verdict()
    }

    /// Returns the next step that the check recommends, with what the `R` key needs to open it.
    pub(crate) fn advice(&self) -> Option<&Arc<BrokerAdvice>> {
        self.check.advice.as_ref()
    }

    /// Returns the newest report, unless the host may have changed since.
    pub(crate) fn report(&self) -> Option<&HostReport> {
        match &self.check.source {
            VerdictSource::Report(report) => report.as_deref(),
            VerdictSource::Rows => None,
        }
    }

    /// Checks whether the next step is to wait until Kafka has moved or deleted segments.
    pub(crate) fn is_kafka_freeing_space(&self) -> bool {
        self.advice().is_some_and(|advice| advice.step.kind.awaits_space())
    }

    /// Makes the verdict rest on the reports of the check, and not on the rows as in a recording.
    pub(crate) fn expect_reports(&mut self) {
        self.check.source = VerdictSource::Report(None);
    }

    /// Checks whether this session runs the check. A replayed recording does not.
    pub(crate) fn has_check(&self) -> bool {
        matches!(self.check.source, VerdictSource::Report(_))
    }

    pub(crate) fn on_report(&mut self, report: Arc<HostReport>, advice: Option<Arc<BrokerAdvice>>) {
        let check = &mut self.check;
        check.held_verdict.take_if(|held| advice.is_some() || !held.outlasts(&report));
        check.last_stop.clone_from(&report.last_stop);
        check.recovered_dirs.clone_from(&report.recovered_dirs);
        check.source = VerdictSource::Report(Some(report));
        check.advice = advice;
        check.invalidate();
    }

    /// Keeps the `verdict` of a complete report on screen while the check is repeated.
    pub(crate) fn hold_verdict(&mut self, verdict: HostVerdict) {
        if let Some(report) = self.report().filter(|report| report.stage == ReportStage::Complete) {
            let needs_scan =
                report.assessment.main_problem.as_ref().is_some_and(|problem| problem.kind == ProblemKind::Log);
            self.check.held_verdict = Some(HeldVerdict { verdict, needs_scan });
        }
    }

    /// Returns the earlier verdict while the repeated check has yet to give its own verdict and next step.
    pub(crate) fn held_verdict(&self) -> Option<&HostVerdict> {
        let held = self.check.held_verdict.as_ref()?;
        self.awaits_verdict().then_some(&held.verdict)
    }

    /// Returns what a start of the broker would lose, once the check knows it.
    pub(crate) fn loss_at_startup(&self) -> Option<&crate::plan::loss::LossAccount> {
        let report = self.report()?;
        (report.stage > ReportStage::RulesOnly && self.is_checked()).then_some(&report.loss)
    }

    /// Checks whether the leader is proved to have every record that Kafka's recovery would delete from `row`.
    pub(crate) fn is_refetched(&self, row: &PartitionRow) -> bool {
        matches!(row.status(), RowStatus::NeedsDecision | RowStatus::Postponed | RowStatus::ToTrim)
            && self.verdict_parts().refetched_partitions.contains(&row.dir_name)
    }

    pub(crate) fn damage_in_rows(&self) -> Option<&DiskDamage> {
        self.verdict_parts().damage.as_ref()
    }

    /// Checks whether the clean shutdown marker of `dir` is krescue's.
    pub(crate) fn has_own_marker(&self, dir: &Path) -> bool {
        self.check.recovered_dirs.iter().any(|recovered| recovered == dir)
    }

    pub(crate) fn last_stop(&self) -> Option<&LastStop> {
        self.check.last_stop.as_ref()
    }

    /// Returns the newest check of the current process's startup.
    pub(crate) fn startup_check(&self) -> Option<&StartupCheck> {
        let pid = self.check.lifecycle?.pid;
        self.check.startup_check.as_ref().filter(|check| check.pid == pid)
    }

    pub(crate) fn diagnoses(&self) -> &[Diagnosis] {
        self.check.diagnosis_run.as_ref().map_or(&[], |run| &run.diagnoses)
    }

    pub(crate) fn on_lifecycle(&mut self, new: Lifecycle) {
        // A stopping broker that has closed its ports looks like a starting one, so ignore `Launching` for a known pid.
        let is_same_process = self.check.lifecycle.is_some_and(|old| old.pid == new.pid);
        if !(is_same_process && matches!(new.phase, LifecyclePhase::Launching(_))) {
            self.check.lifecycle = Some(new);
        }
    }

    /// Checks whether `at` is before the end of the last watched startup.
    pub(crate) fn is_before_broker_up(&self, at: Timestamp) -> bool {
        self.check.broker_up_at.is_some_and(|up_at| at < up_at)
    }

    /// Returns when the check's scan ended, or `None` if the check is incomplete or outdated.
    pub(crate) fn checked_at(&self) -> Option<Timestamp> {
        if self.is_checked() { self.check.checked_at } else { None }
    }

    pub(crate) fn on_check_started(&mut self) {
        self.check.begin_again();
        self.check.invalidate();
    }

    pub(crate) fn set_rule_problems(&mut self, problems: Arc<[Problem]>) {
        self.check.rules = RuleResults::Known(problems);
        self.check.invalidate();
    }

    pub(crate) fn on_check_scan_started(&mut self, is_read_only: bool) {
        self.results.is_read_only = is_read_only;
        self.check.begin_again();
        self.begin_scan(None);
        self.set_check_stage(CheckStage::Scanning);
    }

    pub(crate) fn on_check_scanned(&mut self, plan: &Arc<RecoveryPlan>, at: Timestamp) {
        self.set_check_stage(CheckStage::Done);
        self.check.checked_at = Some(at);
        // `true` says that the broker is down, so the plan predicts its next startup.
        self.on_full_scan(plan, at, true);
    }

    pub(crate) fn on_check_failed(&mut self, cause: String) {
        self.set_check_stage(CheckStage::Failed(cause));
    }

    pub(crate) fn stop_check(&mut self) {
        if self.is_check_scanning() {
            self.set_check_stage(CheckStage::Stopped);
            self.restore_unscanned_rows();
        }
    }

    /// Marks all results as outdated, because the broker started or stopped.
    pub(crate) fn on_broker_state_changed(&mut self) {
        let scanned = self.rows.iter().filter(|row| row.state.is_some());
        let scanned: Vec<LogId> = scanned.map(|row| row.id).collect();
        self.check.on_disk_changed(scanned);
        self.check.last_stop = None;
        self.check.recovered_dirs.clear();
        self.check.diagnosis_run = None;
        self.startup_summary = None;
    }

    fn set_check_stage(&mut self, stage: CheckStage) {
        self.check.stage = stage;
        self.check.invalidate();
    }

    fn verdict_parts(&self) -> &VerdictParts {
        self.check.cache.0.get_or_init(|| {
            let recorded = (!self.has_check()).then(|| stopped::recorded_report(self));
            let report = self.report().or(recorded.as_ref()).filter(|report| report.verdict().is_some());
            VerdictParts {
                text: report.map(|report| StartExplanation::from_report(self, report)),
                damage: DiskDamage::find(&self.row_problems(&[])),
                refetched_partitions: self.report().map_or_default(|report| report.loss.refetched_partitions()),
                recording_report: recorded,
            }
        })
    }

    pub(crate) fn is_listing_outdated(&self) -> bool {
        self.check.rules == RuleResults::Outdated
    }

    /// Returns the problems of the rows that still hold, and that the preflight rules have not `reported`.
    pub(crate) fn row_problems(&self, reported: &[Problem]) -> Vec<Problem> {
        let rows = self.rows().filter(|row| row.findings.iter().any(is_problem));
        let mut problems = partition_problems(rows.filter_map(|row| self.findings_of(row)), reported);
        problems.retain(|problem| self.is_current(problem));
        problems
    }

    fn findings_of<'a>(&'a self, row: &'a PartitionRow) -> Option<PartitionFindings<'a>> {
        Some(PartitionFindings { log_dir: &self.dir_of(row)?.path, dir_name: &row.dir_name, findings: &row.findings })
    }

    /// Checks whether a problem still holds. If its partition has changed since the scan, only damage that Kafka's
    /// startup leaves in place does.
    fn is_current(&self, problem: &Problem) -> bool {
        let dir = problem.dir.as_deref().and_then(|dir| self.dir_index(dir));
        let id = dir.zip(problem.partition.as_deref()).and_then(|(dir, name)| self.row_id(dir, name));
        problem.finding.survives_startup() || id.is_none_or(|id| !self.check.outdated_rows.contains(&id))
    }

    /// Returns the loss to show for `row`. If Kafka would delete valid records (`Verdict::Ask`) and the operator has
    /// not decided, the numbers come from the loss account, so that the row agrees with the verdict. The row's own
    /// numbers apply if no count is to come from the check. Otherwise the number of records is unknown.
    pub(crate) fn loss_of(&self, row: &PartitionRow) -> RowLoss {
        let row_loss = row.loss();
        let is_undecided = matches!(row.status(), RowStatus::NeedsDecision | RowStatus::Postponed);
        let loses_nothing = row_loss.bytes == 0 && !is_undecided;
        if !matches!(row.verdict, Some(Verdict::Ask(_))) || loses_nothing {
            return row_loss;
        }
        // The account is sorted by cause and partition.
        let account = self.report().map_or_default(|report| report.loss.entries.as_slice());
        let key = (LossCause::StartupRecovery, &row.dir_name);
        let first = account.partition_point(|entry| (entry.cause, &entry.partition) < key);
        let entries = account.iter().skip(first).take_while(|entry| (entry.cause, &entry.partition) == key);
        let records = Count::total(entries.clone()).value();
        if is_undecided && records != Some(0) {
            return RowLoss { records, bytes: entries.map(|entry| entry.bytes).sum() };
        }
        let has_nothing_to_await = !self.has_check() || is_undecided && !self.awaits_verdict();
        if has_nothing_to_await {
            return row_loss;
        }
        // The row counts only valid records, so its number would differ from the account's.
        let cuts = row.findings.iter().filter(|finding| finding.removes_bytes());
        RowLoss { records: None, bytes: row_loss.bytes.max(cuts.map(|finding| finding.lost_bytes).sum()) }
    }

    /// Returns what Kafka would truncate from `rows`. If the loss account has truncated records without a proved copy,
    /// their total on the whole broker replaces the number of records.
    pub(crate) fn loss_at_risk(&self, rows: &[LogId]) -> Option<RowLoss> {
        let losses = rows.iter().filter_map(|id| Some(self.loss_of(self.row(*id)?)));
        let sum = losses.reduce(|sum, loss| RowLoss {
            records: sum.records.zip(loss.records).map(|(a, b)| a.saturating_add(b)),
            bytes: sum.bytes.saturating_add(loss.bytes),
        })?;
        let cuts = self.report().into_iter().flat_map(|report| report.loss.of_cause(LossCause::StartupRecovery));
        let lost = Count::total(cuts.filter(|entry| entry.is_data_loss())).value();
        Some(RowLoss { records: lost.filter(|records| *records > 0).or(sum.records), ..sum })
    }
}
