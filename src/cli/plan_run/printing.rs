//! Prints the parts of a plan run, as text or as JSON lines.

use std::io::{self, Write};

use super::text::PlanText;
use super::{PlanRun, Shown};
use crate::check::step::NextStep;
use crate::cli::output;
use crate::cli::report::{
    Detail, JsonReport, Line, PartitionState, Parts, ProgressLine, Report, with_report, write_plan,
};
use crate::engine::Reading;
use crate::host::Host;
use crate::log::Severity;
use crate::observe::UnitCommands;
use crate::ops::OpError;
use crate::ops::offline::repeated_options;
use crate::ops::offline::request::Request;
use crate::ops::service::is_unattended;
use crate::plan::saved_scan::SavedScanUse;
use crate::plan::{LogDirPlan, PartitionPlan, PlanKind, RecoveryPlan};
use crate::present::offline::decision::start_warning;
use crate::present::offline::has_work;
use crate::present::prescan::{skipped_text, unused_text};
use crate::settings::state_dir_warning;
use crate::terms::CommandLine;

impl PlanRun<'_> {
    /// Prints the `run` line for a plan that exists already.
    pub(in crate::cli) fn print_run(&mut self, host: &Host, plan: &RecoveryPlan) -> Result<(), OpError> {
        let mut run = host.run_line(self.context, self.request.command(), Reading::AsBoot);
        run.kafka_version = plan.kafka_version.to_string();
        run.version_source.clone_from(&plan.version_source);
        run.now = plan.now.rfc3339();
        self.with_report(|report| Ok(report.run(&run)?))
    }

    #[expect(clippy::redundant_closure_for_method_calls, reason = "the method is not generic over the lifetime")]
    pub(super) fn print_plan(&mut self, shown: Shown<'_>) -> Result<(), OpError> {
        let Shown { host, plan, .. } = shown;
        // These two start with their own answer.
        let has_answer = matches!(self.request, Request::Cleanup { .. })
            || matches!(self.request, Request::Balance { .. }) && self.answers.stored().is_none();
        if !self.json && !has_answer {
            let is_preview = !self.answers.apply;
            self.with_text(shown, |text| text.headline(is_preview))?;
        }
        let parts = if self.answers.apply && self.json { Parts::Steps } else { Parts::All(Detail::Steps) };
        let mut findings = host.findings();
        // The notes about the version and the topic settings do not affect an undo, a move or a metadata repair.
        if !self.json && (plan.undoes.is_some() || matches!(plan.act, PlanKind::Move | PlanKind::Metadata(_))) {
            findings.retain(|(_, finding)| finding.severity > Severity::Routine);
        }
        self.with_report(|report| {
            for (dir, finding) in findings {
                report.finding(dir.as_deref(), None, &finding)?;
            }
            Ok(write_plan(report, plan, parts, &|_, _| PartitionState::Planned)?)
        })?;
        if !self.json {
            self.with_text(shown, |text| text.review())?;
        }
        // The comparison of repair options reads more, so the figures follow it.
        if !matches!(self.request, Request::Recover(_)) || start_warning(plan, &host.holders()).is_none() {
            self.print_skipped(&host.plan_ledger.measured(plan))?;
        }
        let unit = host.candidate.unit.as_ref();
        if let Some(unit) = unit
            && has_work(plan)
            && !plan.beside_broker
            && !is_unattended()
        {
            let hold = UnitCommands::of(unit).hold;
            self.note(&format!("Warning: systemd could start the broker during the apply. Prevent that: {hold}"))?;
        }
        let state_dir = self.context.settings.state_dir.as_ref();
        if let Some(warning) = state_dir.and_then(|dir| state_dir_warning(&dir.value)) {
            self.note(&format!("warning: {warning}"))?;
        }
        Ok(())
    }

    /// Says how much the saved scan spared, and offers a full scan. JSON has the number in its summary.
    pub(in crate::cli) fn print_skipped(&mut self, used: &SavedScanUse) -> Result<(), OpError> {
        if self.json {
            return Ok(());
        }
        if let Some(text) = unused_text(used) {
            writeln!(self.out)?;
            output::paragraph(self.out, 0, text.as_str())?;
        }
        if let Some(text) = skipped_text(used, "run:") {
            writeln!(self.out)?;
            output::paragraph(self.out, 0, text.as_str())?;
            let scan = CommandLine::scan().with(&repeated_options(self.context)).to_string();
            writeln!(self.out, "  {}", output::command(scan))?;
        }
        Ok(())
    }

    /// Prints the final state of each partition as JSON. Text has [`PlanText::result`] instead.
    pub(super) fn print_partitions(
        &mut self,
        plan: &RecoveryPlan,
        reached: impl Fn(&LogDirPlan, &PartitionPlan) -> PartitionState,
    ) -> Result<(), OpError> {
        self.with_report(|report| Ok(write_plan(report, plan, Parts::Partitions, &reached)?))
    }

    /// Lets `write` print text for people. With `--json` it goes to standard error, where a failure is ignored.
    pub(super) fn with_text(
        &mut self,
        shown: Shown<'_>,
        write: impl FnOnce(&mut PlanText<'_>) -> io::Result<()>,
    ) -> Result<(), OpError> {
        let mut buffer = output::TextWriter(Vec::new());
        write(&mut PlanText {
            context: self.context,
            request: &self.request,
            host: shown.host,
            plan: shown.plan,
            hash: shown.hash,
            loss: shown.loss,
            out: &mut buffer,
        })?;
        if self.json {
            let _ = output::stderr().write_all(buffer.0.trim_ascii_start());
            return Ok(());
        }
        Ok(self.out.write_all(&buffer.0)?)
    }

    pub(in crate::cli) fn note(&mut self, text: &str) -> Result<(), OpError> {
        self.with_report(|report| Ok(report.note(text)?))
    }

    /// Names the way that loses less, for a plan that does not end with it as the next step.
    pub(super) fn note_better_step(&mut self) -> Result<(), OpError> {
        let better = self.better_step.take().unwrap_or(NextStep::NOTHING);
        let Some(text) = better.text() else {
            return Ok(());
        };
        let text = format!("Another way loses less. {text}");
        let command = better.command();
        self.note(&output::lines(["", &text].into_iter().chain(command.as_deref())))
    }

    pub(in crate::cli) fn progress_line(&mut self, line: ProgressLine) -> Result<(), OpError> {
        if self.json {
            JsonReport::new(self.out).line(&Line::Progress(line))?;
        }
        Ok(())
    }

    pub(in crate::cli) fn with_report(
        &mut self,
        f: impl FnOnce(&mut dyn Report) -> Result<(), OpError>,
    ) -> Result<(), OpError> {
        with_report(self.json, self.out, f)
    }
}
