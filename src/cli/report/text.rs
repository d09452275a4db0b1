//! The text form of a report.

use std::io::{self, Write};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use super::finding_text::{write_at, write_finding};
use super::line::RunLine;
use super::parts::{Parts, Report, Summary};
use super::plan::write_log_dirs;
use crate::cli::output::Fold;
use crate::cli::output::{self, detail, paragraph};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::preflight::Problem;
use crate::plan::{LogDirPlan, PartitionPlan, RecoveryPlan};
use crate::present::offline::PartitionState;

pub(crate) struct TextReport<'a> {
    out: &'a mut dyn Write,
}

impl<'a> TextReport<'a> {
    pub(crate) fn new(out: &'a mut dyn Write) -> Self {
        Self { out }
    }
}

impl Report for TextReport<'_> {
    fn run(&mut self, run: &RunLine) -> io::Result<()> {
        let broker = run.node_id.map_or_else(|| "unknown id".to_owned(), |id| id.to_string());
        let process = run.pid.map_or_default(|pid| format!(" (process {pid})"));
        detail(self.out, format!("Broker: {broker} on {}, state {}{process}", run.host, run.broker))?;
        detail(self.out, format!("Kafka version: {} ({})", run.kafka_version, run.version_source))?;
        let config = match &run.config {
            Some(path) => format!("{path} ({})", run.found_by),
            None => format!("none, the log dirs are from {}", run.found_by),
        };
        detail(self.out, format!("Configuration: {config}"))?;
        if !run.topic_settings.is_empty() {
            detail(self.out, format!("Topic settings: {}", run.topic_settings))?;
        }
        Ok(())
    }

    fn log_dirs(
        &mut self,
        plan: &RecoveryPlan,
        parts: Parts,
        _: &dyn Fn(&LogDirPlan, &PartitionPlan) -> PartitionState,
    ) -> io::Result<()> {
        // After an apply, the command prints its result in place of the partitions.
        if parts == Parts::Partitions {
            return Ok(());
        }
        write_log_dirs(self.out, plan)
    }

    fn finding(&mut self, _: Option<&Path>, log: Option<&PartitionPlan>, finding: &Finding) -> io::Result<()> {
        static HAS_WARNED: AtomicBool = AtomicBool::new(false);
        let is_noise =
            finding.code == FindingCode::UncleanStop || finding.severity == Severity::Routine && log.is_some();
        if is_noise && !output::verbose() {
            return Ok(());
        }
        // A mistake in the given settings can make the whole answer wrong, so the first one is never left out.
        let is_mistake = finding.severity > Severity::Routine
            && matches!(
                finding.code,
                FindingCode::TopicConfigUnused | FindingCode::TopicConfigUnknown | FindingCode::ConfigInvalid
            );
        if is_mistake && !HAS_WARNED.swap(true, Ordering::Relaxed) {
            return write_finding(self.out, 0, finding);
        }
        let rank = if finding.severity == Severity::Routine { 8 } else { 1 };
        Fold::Item(rank).write(self.out, |out| write_finding(out, 0, finding))
    }

    fn problem(&mut self, problem: &Problem) -> io::Result<()> {
        let finding = &problem.finding;
        let mut path = problem.dir.clone().unwrap_or_default();
        path.extend(problem.partition.as_deref());
        path.extend(finding.file.as_deref().filter(|file| *file != "."));
        let place = match problem.line {
            _ if path.as_os_str().is_empty() => None,
            Some(line) => Some(format!("{}, line {line}", path.display())),
            None => Some(path.display().to_string()),
        };
        write_at(self.out, 0, finding, place)
    }

    fn note(&mut self, text: &str) -> io::Result<()> {
        paragraph(self.out, 0, text)
    }

    fn summary(&mut self, _: &RecoveryPlan, _: &Summary) -> io::Result<()> {
        // Text starts with its answer, so it has no closing line.
        Ok(())
    }
}
