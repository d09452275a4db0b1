//! Prints the text around a plan for a stopped broker: the headline before it, and the next command or the job's result
//! after it. `PlanRun` decides which parts are printed. The table of nodes of `metadata quorum` is here too.

use std::io::{self, Write};

use serde_json::json;

use super::apply::JobResult;
use crate::cli::output::{
    self, Align, Style, Table, abridged_list, heading, next_advice, next_command, paragraph, verdict, warning,
    write_json_line,
};
use crate::cli::report::findings::write_next_step;
use crate::cli::report::{PartitionPlanState, write_plan_lines};
use crate::host::Host;
use crate::log::FindingCode;
use crate::ops::deleted::endangers_deleted_topic;
use crate::ops::next_step::move_text;
use crate::ops::offline::backups::measure_backup_fit;
use crate::ops::offline::{apply_command, move_back_command, repeated_options, undo_command};
use crate::ops::{Context, Exit, OpError, service};
use crate::plan::RecoveryPlan;
use crate::plan::loss::LossAccount;
use crate::plan::metadata::NodeFacts;
use crate::present::account;
use crate::present::command_line::short_hash;
use crate::present::offline::repair_options::start_warning;
use crate::present::offline::request::Request;
use crate::present::offline::{effect, has_work};
use crate::present::partition_text::{MAX_NAMES, partition_count};
use crate::present::review::PlanReview;
use crate::present::service::ServiceAction;
use crate::present::text::{self, with_period};
use crate::route::next_step::NextStep;
use crate::terms::CommandLine;

/// A plan, and what is needed to suggest commands for it.
pub(super) struct PlanText<'a> {
    pub(super) context: &'a Context,
    pub(super) host: &'a Host,
    pub(super) plan: &'a RecoveryPlan,
    pub(super) hash: &'a str,
    pub(super) loss: &'a LossAccount,
    pub(super) request: &'a Request,
    pub(super) out: &'a mut dyn Write,
}

impl PlanText<'_> {
    /// Prints what the plan does and what it leaves unresolved.
    pub(super) fn write_headline(&mut self, is_preview: bool) -> io::Result<()> {
        // Warn of what Kafka's startup would delete in partitions for which no repair was chosen yet.
        if let Some(text) = start_warning(self.plan, &self.host.holders_lookup()) {
            verdict::write(self.out, Style::Danger, text)?;
        }
        let title = heading(effect::headline(self.plan, self.hash));
        if is_preview && has_work(self.plan) {
            verdict::write_styled(self.out, Style::Heading, format!("{title} Nothing has been changed yet."))?;
        } else {
            verdict::write_styled(self.out, Style::Heading, title)?;
        }
        if let Some(text) = account::plan_warning(self.loss) {
            verdict::write(self.out, Style::Danger, text)?;
        }
        self.write_unresolved()?;
        if is_preview && self.plan.needs_kafka_version() && !self.host.is_version_certain_for(self.plan) {
            let version = self.plan.kafka_version;
            let text = format!("The Kafka version is unknown, so this assumes {version}. Set it with --kafka-version.");
            paragraph(self.out, 0, warning(text))?;
        }
        Ok(())
    }

    /// Prints the broker, the loss, the effect, the risk and the backup.
    pub(super) fn write_review(&mut self) -> io::Result<()> {
        if !has_work(self.plan) {
            return Ok(());
        }
        let broker = self.host.node_id().map_or_else(|| "the broker".to_owned(), |id| format!("broker {id}"));
        let version = if self.plan.needs_kafka_version() {
            format!(" (Kafka {})", self.plan.kafka_version)
        } else {
            String::new()
        };
        let hash = short_hash(self.hash);
        let host_name = &self.context.host_name;
        let backup = measure_backup_fit(self.context, self.plan);
        let copy = move_text::copy_time_sentence(self.plan);
        let mut review = PlanReview::of_offline(self.plan, self.hash, self.loss)
            .with_backup_fits(&backup)
            .with_copy_text(copy.as_deref());
        if endangers_deleted_topic(self.context, self.host, self.request) {
            review.note_deleted_topic();
        }
        writeln!(self.out)?;
        paragraph(self.out, 0, heading(format!("Plan {hash} for {broker} on {host_name}{version}")))?;
        write_plan_lines(self.out, &review.rows(output::verbose()))
    }

    /// Prints the command that applies the plan, followed by a `better` step that loses less, if there is one.
    pub(super) fn write_how_to_apply(&mut self, better: Option<&NextStep>) -> io::Result<()> {
        writeln!(self.out)?;
        let command = apply_command(self.context, self.request, self.plan, self.hash);
        let Some(better) = better else {
            return next_command(self.out, "Apply this plan:", command);
        };
        paragraph(self.out, 0, "To apply this plan although it loses more:")?;
        writeln!(self.out, "      {command}")?;
        write_next_step(self.out, better)
    }

    pub(super) fn write_preview_notice(&mut self) -> io::Result<()> {
        writeln!(self.out)?;
        paragraph(self.out, 0, "This plan is only a preview. It was not stored and cannot be applied.")
    }

    /// Prints the precondition that the plan fails, and what to do. If `step` has no command and the same code as
    /// `error`, it would only repeat the error, so the error's first hint is printed instead.
    pub(super) fn write_refusal(&mut self, error: &OpError, step: &NextStep) -> io::Result<()> {
        writeln!(self.out)?;
        let text = with_period(&format!("This plan cannot be applied, because {error}"));
        verdict::write(self.out, Style::Warning, text)?;
        if step.arguments().is_some() || step.code.as_deref() != Some(error.code.name()) {
            return write_next_step(self.out, step);
        }
        error.hints.first().map_or(Ok(()), |hint| next_advice(self.out, hint))
    }

    /// Prints what the job did, how to undo it and what to do next.
    pub(super) fn write_result(&mut self, applied: &JobResult) -> io::Result<()> {
        if applied.exit == Exit::Refused && !applied.has_begun {
            return Ok(());
        }
        writeln!(self.out)?;
        let unfinished = self.unfinished_partitions(applied);
        let is_done = matches!(applied.exit, Exit::Ok | Exit::Findings) && unfinished.is_empty();
        if is_done {
            verdict::write(self.out, Style::Good, effect::result_text(self.plan, applied.freed_bytes))?;
            // An undo prints no summary of lost records. Nor does an evacuation, which copies partitions off a failing
            // disk: the salvage that follows it reports what could not be read.
            if self.plan.undoes.is_none() && self.plan.evacuation().is_none() {
                paragraph(self.out, 0, account::offline_result_text(self.plan, self.loss))?;
            }
            if let Some(text) = effect::new_log_end_text(self.plan) {
                paragraph(self.out, 0, text)?;
            }
        } else {
            let text = format!("Plan {} was not applied completely.", short_hash(self.hash));
            verdict::write(self.out, Style::Danger, text)?;
        }
        if !unfinished.is_empty() {
            let count = partition_count(unfinished.len());
            let names = abridged_list(&unfinished, MAX_NAMES);
            paragraph(self.out, 0, format!("The job did not finish {count}: {names}."))?;
        }
        output::verbose_paragraph(self.out, format!("Job: {}", applied.job_id))?;
        self.write_unresolved()?;
        if let Some(command) = self.reverse_command(applied) {
            let when = if self.plan.is_outside_only() { ", once the broker is stopped" } else { "" };
            writeln!(self.out, "To undo{when}: {}", output::command(command))?;
        }
        // A missing repair decision or a change to the configuration has a next step of its own.
        let lacks_decisions = || start_warning(self.plan, &self.host.holders_lookup()).is_some();
        if !is_done || lacks_decisions() || self.plan.config_change().is_some() {
            return Ok(());
        }
        self.write_step_after_job()
    }

    fn write_unresolved(&mut self) -> io::Result<()> {
        effect::unresolved_sentences(self.plan).iter().try_for_each(|line| paragraph(self.out, 0, warning(line)))
    }

    /// Returns the partitions that the plan changes and the job did not finish.
    fn unfinished_partitions(&self, applied: &JobResult) -> Vec<String> {
        let unfinished = self.plan.log_dirs.iter().flat_map(|dir| {
            let changed = dir.partitions.iter().filter(|log| log.is_changed());
            changed.filter(move |log| applied.partition_state(dir, log) == PartitionPlanState::Unfinished)
        });
        unfinished.map(|log| log.dir_name.clone()).collect()
    }

    /// Returns the command that reverses the job: `undo` if the plan keeps a backup, or else the opposite move.
    fn reverse_command(&self, applied: &JobResult) -> Option<String> {
        if self.plan.keeps_backup() && applied.has_begun {
            return Some(undo_command(self.context, self.hash));
        }
        if applied.exit == Exit::Ok { move_back_command(self.context, self.plan) } else { None }
    }

    /// Prints what to do after a successful job. Usually that is to run `preflight` and then start the broker.
    fn write_step_after_job(&mut self) -> io::Result<()> {
        writeln!(self.out)?;
        // An "outside only" plan changes no file of Kafka, so the broker may have kept running.
        if self.plan.is_outside_only() {
            let status = CommandLine::status().with(&repeated_options(self.context)).to_string();
            return next_command(self.out, "Check the broker:", status);
        }
        // The plan has changed a log dir that the running broker has taken offline.
        if self.plan.beside_broker {
            return next_advice(self.out, "Restart the broker. Kafka brings an offline log dir back only at startup.");
        }
        let findings = self.plan.partitions().flat_map(|log| &log.findings);
        for step in findings.filter(|finding| finding.code == FindingCode::ManualStep) {
            paragraph(self.out, 0, warning(format!("{} {}", step.text, step.next).trim_end()))?;
            writeln!(self.out)?;
        }
        // In `krescue-recover.service`, systemd starts the broker by itself.
        if service::is_unattended() {
            return Ok(());
        }
        let preflight = CommandLine::preflight().with(&repeated_options(self.context)).to_string();
        next_command(self.out, "Check that it is safe to start the broker:", preflight)?;
        if let Some(start) = service::command_line(self.host, ServiceAction::Start) {
            writeln!(self.out, "Then start it:")?;
            writeln!(self.out, "      {}", output::command(start))?;
        }
        Ok(())
    }
}

/// Prints where the metadata log of each node ends. `nodes` are sorted with the newest log first.
pub(super) fn write_metadata_nodes(out: &mut dyn Write, nodes: &[&NodeFacts], json: bool) -> io::Result<()> {
    if json {
        return nodes.iter().enumerate().try_for_each(|(rank, node)| {
            let line = json!({
                "kind": "metadata_node",
                "node_id": node.node_id,
                "host": node.host,
                "roles": node.roles,
                "epoch": node.log.end.epoch,
                "end_offset": node.log.end.offset,
                "intact": node.log.is_intact,
                "newest": rank == 0,
            });
            write_json_line(out, &line)
        });
    }
    if let Some(newest) = nodes.first() {
        let answer = format!("Node {} on {} has the newest metadata log.", newest.node_id, newest.host);
        paragraph(out, 0, heading(answer))?;
    }
    let mut table = Table::new(&[
        ("Node", Align::Right),
        ("Host", Align::Left),
        ("Roles", Align::Left),
        ("Epoch", Align::Right),
        ("End offset", Align::Right),
        ("Log", Align::Left),
    ])
    .indented(2);
    for node in nodes {
        table.row(vec![
            node.node_id.to_string(),
            node.host.clone(),
            node.roles.join(","),
            node.log.end.epoch.to_string(),
            text::offset(node.log.end.offset),
            if node.log.is_intact { "intact" } else { "damaged or lost" }.to_owned(),
        ]);
    }
    table.write(out)?;
    writeln!(out)
}
