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
use super::{Check, Derived, HeldVerdict, Logs, Rules, VerdictSource};
use crate::check::health::diagnosis::Diagnosis;
use crate::check::health::startup::StartupCheck;
use crate::check::judge::{DiskDamage, PartitionFindings, partition_problems};
use crate::check::report::{HostReport, Stage};
use crate::check::verdict::{Label, StartVerdict};
use crate::dashboard::state::advice::BrokerAdvice;
use crate::dashboard::state::lifecycle::{Lifecycle, LifecyclePhase};
use crate::dashboard::verdict::{CheckStage, HostVerdict, StartText, stopped};
use crate::plan::loss::{Count, LossCause};
use crate::plan::preflight::{Problem, ProblemKind};
use crate::plan::{RecoveryPlan, Verdict};
use crate::present::startup::last_stop::LastStop;
use crate::terms::Timestamp;

impl HeldVerdict {
    /// Checks whether this earlier verdict stays on screen although a new, incomplete `report` has arrived. It stays
    /// while both agree on DO NOT START, and while only the pending scan could lift an earlier DO NOT START.
    fn outlasts(&self, report: &HostReport) -> bool {
        let forbids = report.verdict() == Some(StartVerdict::DoNotStart);
        let is_kept = if self.verdict.is(Label::DO_NOT_START) {
            forbids || self.needs_scan && report.stage == Stage::Rules
        } else {
            !forbids
        };
        report.stage != Stage::Complete && is_kept
    }
}

impl Check {
    pub(super) fn invalidate(&mut self) {
        self.cache.0.take();
    }

    pub(super) fn on_listed(&mut self) {
        if self.rules == Rules::Outdated {
            self.rules = Rules::FromListing;
        }
        self.invalidate();
    }

    /// Notes that a row has new results. The cached verdict is dropped only if the row `has_problems`.
    pub(super) fn on_row_scanned(&mut self, id: LogId, has_problems: bool) {
        self.outdated.remove(&id);
        if has_problems {
            self.invalidate();
        }
    }

    pub(super) fn on_full_scan(&mut self, is_down: bool) {
        if is_down && self.stage != CheckStage::Scanning {
            self.stage = CheckStage::Done;
        }
        self.invalidate();
    }

    /// Discards the results of the rules and of the `changed` rows. A new check follows.
    pub(super) fn on_disk_changed(&mut self, changed: Vec<LogId>) {
        self.outdated.extend(changed);
        (self.rules, self.held) = (Rules::Outdated, None);
        self.prepare();
        self.invalidate();
    }

    fn prepare(&mut self) {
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
    /// Checks whether the running scan is that of the automatic check.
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
            Rules::Known(problems) => Some(problems),
            Rules::FromListing | Rules::Outdated => None,
        }
    }

    /// Checks whether the check has yet to choose its next step.
    pub(crate) fn awaits_step(&self) -> bool {
        self.has_check() && self.advice().is_none()
    }

    /// Returns the report and the text that explains its verdict; `None` until there is a verdict.
    pub(crate) fn judged(&self) -> Option<(&HostReport, &StartText)> {
        let derived = self.derived();
        self.report().or(derived.of_rows.as_ref()).zip(derived.text.as_ref())
    }

    /// Returns the verdict on starting the broker, as `preflight` gives it.
    pub(crate) fn start_verdict(&self) -> Option<StartVerdict> {
        self.judged()?.0.verdict()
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

    /// Makes the verdict wait for the reports of the check.
    pub(crate) fn expect_reports(&mut self) {
        self.check.source = VerdictSource::Report(None);
    }

    /// Checks whether a check sends its reports.
    pub(crate) fn has_check(&self) -> bool {
        matches!(self.check.source, VerdictSource::Report(_))
    }

    pub(crate) fn on_report(&mut self, report: Arc<HostReport>, advice: Option<Arc<BrokerAdvice>>) {
        let check = &mut self.check;
        check.held.take_if(|held| advice.is_some() || !held.outlasts(&report));
        check.last_stop.clone_from(&report.last_stop);
        check.recovered_dirs.clone_from(&report.recovered_dirs);
        (check.source, check.advice) = (VerdictSource::Report(Some(report)), advice);
        check.invalidate();
    }

    /// Keeps the `verdict` of a complete report on screen while the check is repeated.
    pub(crate) fn hold_verdict(&mut self, verdict: HostVerdict) {
        if let Some(report) = self.report().filter(|report| report.stage == Stage::Complete) {
            let needs_scan = report.assessment.problem.as_ref().is_some_and(|problem| problem.kind == ProblemKind::Log);
            self.check.held = Some(HeldVerdict { verdict, needs_scan });
        }
    }

    /// Returns the earlier verdict, until the running check has a step or another verdict.
    pub(crate) fn held_verdict(&self) -> Option<&HostVerdict> {
        let held = self.check.held.as_ref()?;
        self.awaits_verdict().then_some(&held.verdict)
    }

    /// Returns what a start of the broker would lose, once the check knows it.
    pub(crate) fn start_loss(&self) -> Option<&crate::plan::loss::LossAccount> {
        Some(&self.report().filter(|report| report.stage > Stage::Rules && self.is_checked())?.loss)
    }

    /// Checks whether the leader is proved to have every record that Kafka's recovery would delete from `row`.
    pub(crate) fn is_refetched(&self, row: &PartitionRow) -> bool {
        matches!(row.status(), RowStatus::NeedsDecision | RowStatus::Postponed | RowStatus::ToTrim)
            && self.derived().refetched.contains(&row.dir_name)
    }

    /// Returns the damaged records that the scans of the rows have found.
    pub(crate) fn damage_in_rows(&self) -> Option<&DiskDamage> {
        self.derived().damage.as_ref()
    }

    /// Checks whether the clean shutdown marker of `dir` is krescue's.
    pub(crate) fn has_own_marker(&self, dir: &Path) -> bool {
        self.check.recovered_dirs.iter().any(|recovered| recovered == dir)
    }

    /// Returns why the stopped broker stopped.
    pub(crate) fn last_stop(&self) -> Option<&LastStop> {
        self.check.last_stop.as_ref()
    }

    /// Returns the newest check of the current process's startup.
    pub(crate) fn startup_check(&self) -> Option<&StartupCheck> {
        let pid = self.check.lifecycle?.pid;
        self.check.startup.as_ref().filter(|check| check.pid == pid)
    }

    pub(crate) fn diagnoses(&self) -> &[Diagnosis] {
        self.check.diagnosed.as_ref().map_or(&[], |run| &run.diagnoses)
    }

    pub(crate) fn on_lifecycle(&mut self, seen: Lifecycle) {
        let known = &mut self.check.lifecycle;
        // A stopping broker that has closed its ports looks like a starting one, so ignore `Launching` for a known pid.
        let is_known = known.is_some_and(|known| known.pid == seen.pid);
        if !(is_known && matches!(seen.phase, LifecyclePhase::Launching(_))) {
            *known = Some(seen);
        }
    }

    /// Checks whether `at` is before the end of the last watched startup.
    pub(crate) fn is_before_startup(&self, at: Timestamp) -> bool {
        self.check.up_at.is_some_and(|up_at| at < up_at)
    }

    /// Returns when the partitions were read, if the verdict rests on that.
    pub(crate) fn checked_at(&self) -> Option<Timestamp> {
        if self.is_checked() { self.check.checked_at } else { None }
    }

    pub(crate) fn on_check_started(&mut self) {
        self.check.prepare();
        self.check.invalidate();
    }

    pub(crate) fn on_rules(&mut self, problems: Arc<[Problem]>) {
        self.check.rules = Rules::Known(problems);
        self.check.invalidate();
    }

    pub(crate) fn on_check_scan_started(&mut self, is_read_only: bool) {
        self.results.is_read_only = is_read_only;
        self.check.prepare();
        self.begin_scan(None);
        self.set_stage(CheckStage::Scanning);
    }

    pub(crate) fn on_check_scanned(&mut self, plan: &Arc<RecoveryPlan>, at: Timestamp) {
        self.set_stage(CheckStage::Done);
        self.check.checked_at = Some(at);
        self.on_full_scan(plan, at, true);
    }

    pub(crate) fn on_check_failed(&mut self, cause: String) {
        self.set_stage(CheckStage::Failed(cause));
    }

    /// Ends the scan of the automatic check, if it is running.
    pub(crate) fn stop_check(&mut self) {
        if self.is_check_scanning() {
            self.set_stage(CheckStage::Stopped);
            self.restore_unfinished();
        }
    }

    /// Marks all results as outdated, because the broker started or stopped.
    pub(crate) fn on_broker_state_changed(&mut self) {
        let scanned = self.rows.iter().filter(|row| row.state.is_some());
        let scanned: Vec<LogId> = scanned.map(|row| row.id).collect();
        self.check.on_disk_changed(scanned);
        self.check.last_stop = None;
        self.check.recovered_dirs.clear();
        self.check.diagnosed = None;
        self.startup_summary = None;
    }

    fn set_stage(&mut self, stage: CheckStage) {
        self.check.stage = stage;
        self.check.invalidate();
    }

    fn derived(&self) -> &Derived {
        self.check.cache.0.get_or_init(|| {
            let of_rows = (!self.has_check()).then(|| stopped::recorded_report(self));
            let report = self.report().or(of_rows.as_ref()).filter(|report| report.verdict().is_some());
            Derived {
                text: report.map(|report| StartText::of(self, report)),
                damage: DiskDamage::of(&self.row_problems(&[])),
                refetched: self.report().map_or_default(|report| report.loss.refetched_partitions()),
                of_rows,
            }
        })
    }

    /// Checks whether the disk has changed since the log dirs were listed.
    pub(crate) fn is_listing_outdated(&self) -> bool {
        self.check.rules == Rules::Outdated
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
        let dir = problem.dir.as_deref().and_then(|dir| self.dir_at(dir));
        let id = dir.zip(problem.partition.as_deref()).and_then(|(dir, name)| self.id(dir, name));
        problem.finding.survives_startup() || id.is_none_or(|id| !self.check.outdated.contains(&id))
    }

    /// Returns the loss to show for `row`. An undecided partition takes its numbers from the loss account, so that the
    /// row agrees with the verdict. The records are unknown until the account has counted them.
    pub(crate) fn loss_of(&self, row: &PartitionRow) -> RowLoss {
        let own = row.loss();
        let is_open = matches!(row.status(), RowStatus::NeedsDecision | RowStatus::Postponed);
        if !matches!(row.verdict, Some(Verdict::Ask(_))) || own.bytes == 0 && !is_open {
            return own;
        }
        let entries = self.report().map_or_default(|report| report.loss.entries.as_slice());
        let key = (LossCause::StartupRecovery, &row.dir_name);
        let rest = entries.iter().skip(entries.partition_point(|entry| (entry.cause, &entry.partition) < key));
        let cuts = rest.take_while(|entry| (entry.cause, &entry.partition) == key);
        match Count::total(cuts.clone()).number() {
            records @ (None | Some(1..)) if is_open => RowLoss { records, bytes: cuts.map(|entry| entry.bytes).sum() },
            _ if !self.has_check() || is_open && !self.awaits_verdict() => own,
            // The row counts only valid records, so its number would differ from the account's.
            _ => {
                let cuts = row.findings.iter().filter(|finding| finding.is_cut());
                RowLoss { records: None, bytes: own.bytes.max(cuts.map(|finding| finding.lost_bytes).sum()) }
            }
        }
    }

    /// Returns what Kafka would cut from `rows`, or the records without a proved copy if the verdict counts any.
    pub(crate) fn at_risk(&self, rows: &[LogId]) -> Option<RowLoss> {
        let losses = rows.iter().filter_map(|id| Some(self.loss_of(self.row(*id)?)));
        let sum = losses.reduce(|sum, loss| RowLoss {
            records: (sum.records.zip(loss.records)).map(|(a, b)| a.saturating_add(b)),
            bytes: sum.bytes.saturating_add(loss.bytes),
        })?;
        let cuts = self.report().into_iter().flat_map(|report| report.loss.of_cause(LossCause::StartupRecovery));
        let lost = Count::total(cuts.filter(|entry| entry.is_data_loss())).number();
        Some(RowLoss { records: lost.filter(|records| *records > 0).or(sum.records), ..sum })
    }
}
