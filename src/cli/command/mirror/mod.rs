//! The `mirror` commands, which inspect MirrorMaker 2 and fail consumer groups over to its target cluster. A *flow* is
//! the replication from one cluster to another, such as `primary->secondary`.
//!
//! - `flows` shows the state, topics and lag of each flow.
//! - `lint` finds problems in the configuration and the state of MirrorMaker 2.
//! - `translate` finds the offsets on the target that correspond to a group's commits on the source.
//! - `failover` shows the records that a failover loses, and where each group resumes on the target. With `--set` or
//!   `--restore`, it shows and applies a plan that changes offsets on the running target.
//! - `promote` prints the checklist for switching clients to a flow's target, and back.

pub(crate) mod args;
pub(in crate::cli) mod report;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::path::PathBuf;

use self::args::{FailoverArgs, MirrorArgs, MirrorCommand, PromoteArgs, TranslateArgs};
use self::report::{
    FlowLine, MirrorReport, MirroredPartitionLine, MirroredTopicLine, PositionLine, PromoteStepLine, SkippedCheckLine,
    TranslationLine,
};
use crate::cli::admin_run::AdminRun;
use crate::cli::command::dashboard;
use crate::cli::output::{self, Align, Style, Table, abridged_list, dim};
use crate::mirror::rate::FlowRate;
use crate::mirror::{
    FailoverPosition, Flow, FlowConfigOrigin, FlowName, FlowState, FlowStatus, PartitionLag, PromoteStep,
    RESET_FROM_FILE_COMMAND, Translation, TranslationReason, flow_status, lint_with_version, promotion_checklist,
};
use crate::ops::mirror::MirrorSources;
use crate::ops::mirror::failover::{Failover, write_csv};
use crate::ops::mirror::left_out::{unknown_groups_finding, unknown_topics_finding};
use crate::ops::mirror::plan::{NOTHING_TO_SET, plan_matches};
use crate::ops::mirror::sources::{self, FactsObject};
use crate::ops::mirror::translate as ops;
use crate::ops::{Context, Exit, OpError};
use crate::plan::AdminFolder;
use crate::present::mirror::{
    self, FailoverAction, FailoverLoss, FindingLevel, MirrorFinding, UNKNOWN, age_or_unknown, count_or_unknown,
    offset_or_unknown, purged_offsets, read_problems,
};
use crate::present::text::{capitalized, count, offset, plural, sentence};
use crate::terms::{CommandLine, Offset, shell};

const REPLAYED_LEGEND: &str = "REPLAYED is how many records the group reads a second time.";
const REPLAYED_UNKNOWN: &str =
    "REPLAYED is unknown if the commit on the source, the resume offset or an earlier offset sync is missing.";

pub(in crate::cli) fn mirror(context: &Context, args: &MirrorArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let sources = MirrorSources::from(args.sources.clone());
    if args.command.is_none() && !args.json && dashboard::has_terminal() {
        return dashboard::show_mirror(context.clone(), sources);
    }
    let mut inspection = sources::read_sources(context, &sources)?;
    // Only `lint` reads the copied records, which are far more data than all other facts together.
    if matches!(args.command, Some(MirrorCommand::Lint)) {
        inspection.inspect_copies(context);
    }
    let report = MirrorReport::new(context, &sources, &inspection, args.json, out);
    match &args.command {
        None => flows(report, false),
        Some(MirrorCommand::Flows(args)) => flows(report, args.partitions),
        Some(MirrorCommand::Translate(args)) => translate(report, args),
        Some(MirrorCommand::Failover(args)) => failover(report, args),
        Some(MirrorCommand::Lint) => lint(report),
        Some(MirrorCommand::Promote(args)) => promote(report, args),
        Some(MirrorCommand::Facts) => {
            output::write_json_line(out, &FactsObject::new(inspection.facts))?;
            Ok(Exit::Ok)
        }
    }
}

/// Runs `mirror flows`. Without `all_partitions`, the text lists only partitions that need attention.
fn flows(mut report: MirrorReport<'_>, all_partitions: bool) -> Result<Exit, OpError> {
    let inspection = report.inspection;
    let statuses: Vec<_> = inspection.flows.iter().map(|flow| (flow, flow_status(&inspection.facts, flow))).collect();
    let rates = inspection.measure_rates();
    let rate_of = |flow: &Flow| rates.iter().find(|(other, _)| other.name == flow.name).map(|(_, rate)| *rate);
    report.begin("mirror flows")?;
    if report.json {
        for (flow, status) in &statuses {
            write_flow_json(&mut report, flow, status, rate_of(flow))?;
        }
    } else {
        for (flow, status) in &statuses {
            write_flow_headline(&mut report, flow, status)?;
            if let Some(trend) = rate_of(flow).map(|rate| rate.to_lint(flow, mirror::rate_text(&rate))) {
                output::paragraph(report.out, 2, format!("{} {}", trend.text, trend.next_step))?;
            }
        }
        if statuses.is_empty() {
            writeln!(report.out, "No MirrorMaker 2 flows were found.")?;
            output::next_advice(
                report.out,
                "Pass the configuration with --mm2 FILE, and both clusters with --cluster.",
            )?;
        }
        for (flow, status) in statuses.iter().filter(|(flow, _)| flow.state == FlowState::Active) {
            report.section(&flow.name)?;
            let fields = flow_fields(&report, flow, status);
            output::write_field_table(report.out, fields)?;
            write_partition_lags(&mut report, status, all_partitions)?;
        }
    }
    let findings = statuses.iter().filter_map(|(flow, status)| unknown_topics_finding(flow, status));
    report.findings_and_sources(findings.collect())?;
    if !statuses.is_empty() {
        report.suggest("Check the configuration for problems:", &["lint"])?;
    }
    report.end()
}

fn write_flow_headline(report: &mut MirrorReport<'_>, flow: &Flow, status: &FlowStatus) -> io::Result<()> {
    let style = match flow.state {
        FlowState::Invalid => Style::Danger,
        FlowState::Off | FlowState::HeartbeatOnly => Style::Plain,
        FlowState::Active if status.has_failed() => Style::Danger,
        FlowState::Active if FailoverLoss::of_flow(status) == FailoverLoss::Exactly(0) => Style::Good,
        FlowState::Active => Style::Warning,
    };
    output::verdict::write(report.out, style, mirror::flow_headline(flow, status))?;
    if let Some(text) = mirror::purged_text(flow, status) {
        output::paragraph(report.out, 2, output::danger(text))?;
    }
    Ok(())
}

/// Returns the labelled facts of an active flow. Without `--verbose`, its version and settings appear only if assumed.
fn flow_fields(report: &MirrorReport<'_>, flow: &Flow, status: &FlowStatus) -> Vec<(&'static str, String)> {
    let topics = plural(status.copied_topic_count() as u64, "topic", "topics");
    let partitions = plural(status.partitions.len() as u64, "partition", "partitions");
    let mut fields = vec![("Copies", format!("{topics} with {partitions}"))];
    for (label, is_copied) in [("Does not copy", Some(false)), ("May not copy", None)] {
        let topics = status.topic_verdicts.iter().filter(|(_, topic)| topic.is_copied() == is_copied);
        let topics = abridged_list(topics.map(|(topic, why)| format!("{topic} ({why})")), 5);
        if !topics.is_empty() {
            fields.push((label, topics));
        }
    }
    let state = status.worst_task_status().map_or(UNKNOWN, |task| task.state.as_str());
    let max = flow.number_setting("tasks.max", 1).map(|max| format!(" (tasks.max={max})"));
    let caveat = if state == "RUNNING" { ". May be stale: a killed worker leaves it unchanged." } else { "" };
    fields.push(("Last task state", format!("{state}{}{caveat}", max.unwrap_or_default())));
    for task in status.task_statuses.iter().filter(|task| task.state == "FAILED") {
        let number = task.task.map_or_default(|number| format!(" task {number}"));
        let cause = task.cause.as_deref().unwrap_or("no cause was reported");
        fields.push(("Failed", format!("{}{number}: {cause}", task.connector)));
    }
    fields.extend(mirror::last_activity(status, report.context.now));
    if output::verbose() && !status.hops_by_cluster.is_empty() {
        let hops = status.hops_by_cluster.iter();
        let hops = hops.map(|(alias, count)| format!("{alias} ({})", plural(u64::from(*count), "hop", "hops")));
        fields.push(("Heartbeats from", hops.collect::<Vec<_>>().join(", ")));
    }
    let source = report.inspection.version_source(flow);
    if output::verbose() || !source.is_known() {
        fields.push(("Version", mirror::version_text(flow.version, source)));
    }
    let settings = match &flow.config_origin {
        FlowConfigOrigin::Defaults => "unknown, so defaults are assumed. Pass --mm2 FILE.".to_owned(),
        FlowConfigOrigin::File(file) => file.clone(),
        FlowConfigOrigin::Connectors { topic } => format!("{topic} on {}", flow.name.target),
    };
    if output::verbose() || matches!(flow.config_origin, FlowConfigOrigin::Defaults) {
        fields.push(("Settings", settings));
    }
    fields
}

/// Writes the partitions that lag or whose uncopied records retention has deleted, or all partitions.
fn write_partition_lags(report: &mut MirrorReport<'_>, status: &FlowStatus, all_partitions: bool) -> io::Result<()> {
    let now = report.context.now;
    let is_shown = |lag: &&PartitionLag| all_partitions || lag.lag_records != Some(0) || purged_offsets(lag) > 0;
    let lags: Vec<&PartitionLag> = status.partitions.iter().filter(is_shown).collect();
    if lags.is_empty() {
        return Ok(());
    }
    let mut table = Table::new(&[
        ("PARTITION", Align::Left),
        ("LAG", Align::Right),
        ("NEWEST COPIED RECORD", Align::Right),
        ("UNCOPIED RECORDS EXPIRE", Align::Left),
    ])
    .indented(2);
    for lag in &lags {
        table.row(vec![
            lag.name(),
            count_or_unknown(lag.lag_records),
            age_or_unknown(lag.newest_target_timestamp, now),
            mirror::retention_deadline(lag, now),
        ]);
    }
    table.write_section(report.out)?;
    if all_partitions || output::verbose() {
        write_offset_ranges(report, &lags)?;
    }
    Ok(())
}

fn write_offset_ranges(report: &mut MirrorReport<'_>, lags: &[&PartitionLag]) -> io::Result<()> {
    let range = |ends: Option<(Offset, Offset)>| {
        ends.map_or_else(|| UNKNOWN.to_owned(), |(start, end)| format!("{}..{}", offset(start), offset(end)))
    };
    let mut table = Table::new(&[
        ("PARTITION", Align::Left),
        ("OFFSETS", Align::Right),
        ("COPIED TO", Align::Right),
        ("HEADROOM", Align::Right),
        ("TARGET TOPIC", Align::Left),
        ("TARGET OFFSETS", Align::Right),
    ])
    .indented(2);
    for lag in lags {
        table.row(vec![
            lag.name(),
            range(lag.source_range),
            offset_or_unknown(lag.last_copied),
            offset_or_unknown(lag.headroom_offsets.map(Offset)),
            lag.remote_topic.as_deref().unwrap_or(UNKNOWN).to_owned(),
            range(lag.target_range),
        ]);
    }
    table.write_section(report.out)?;
    let legend = "HEADROOM is how many offsets retention can delete before an uncopied one.";
    output::paragraph(report.out, 2, dim(legend))
}

fn write_flow_json(
    report: &mut MirrorReport<'_>,
    flow: &Flow,
    status: &FlowStatus,
    rate: Option<FlowRate>,
) -> io::Result<()> {
    report.line("flow", &FlowLine::new(flow, status, rate, report.inspection.version_source(flow)))?;
    if flow.state != FlowState::Active {
        return Ok(());
    }
    for (topic, verdict) in &status.topic_verdicts {
        let line = MirroredTopicLine {
            flow: flow.name.to_string(),
            topic: topic.clone(),
            remote_topic: flow.remote_topic(topic),
            copied: verdict.is_copied(),
            why: verdict.to_string(),
        };
        report.line("mirrored_topic", &line)?;
    }
    for lag in &status.partitions {
        report.line("mirrored_partition", &MirroredPartitionLine::new(flow.name.to_string(), lag))?;
    }
    Ok(())
}

/// Runs `mirror lint`. `linted.skipped` has the checks that were skipped because data is missing.
fn lint(mut report: MirrorReport<'_>) -> Result<Exit, OpError> {
    let inspection = report.inspection;
    let mut linted = lint_with_version(&inspection.facts, &inspection.flows, inspection.version.is_some());
    inspection.add_trends(&mut linted.lints);
    let mut findings: Vec<_> = linted.lints.iter().map(MirrorFinding::of_lint).collect();
    report.begin("mirror lint")?;
    if report.json {
        report.findings(findings)?;
        for check in &linted.skipped {
            report.line("silent", &SkippedCheckLine { code: check.code, missing: check.missing_fact.clone() })?;
        }
        report.findings_and_sources(vec![])?;
        return report.end();
    }
    findings.extend(read_problems(&inspection.facts));
    let mut skipped_by_cause: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for check in &linted.skipped {
        skipped_by_cause.entry(&check.missing_fact).or_default().push(check.code);
    }
    let skipped_checks: BTreeSet<&str> = linted.skipped.iter().map(|check| check.code).collect();
    write_lint_headline(&mut report, &findings, skipped_checks.len() as u64)?;
    let total = findings.len();
    findings.retain(|finding| output::verbose() || finding.severity != FindingLevel::Routine);
    let hidden = (total - findings.len()) as u64;
    report.findings(findings)?;
    if !skipped_by_cause.is_empty() {
        report.section("Not read, so these checks were skipped")?;
    }
    for (missing, codes) in skipped_by_cause {
        let codes = dim(format!("[{}]", abridged_list(codes, 3)));
        output::hanging_paragraph(report.out, "  - ", format!("{missing} {codes}"))?;
    }
    report.print_sources()?;
    if hidden > 0 {
        let notes = plural(hidden, "harmless note is", "harmless notes are");
        writeln!(report.out, "\n{notes} hidden. Use --verbose to see all.")?;
    }
    report.end()
}

fn write_lint_headline(report: &mut MirrorReport<'_>, findings: &[MirrorFinding], skipped: u64) -> io::Result<()> {
    let count = |level| findings.iter().filter(|finding| finding.severity == level).count() as u64;
    let errors = count(FindingLevel::Error);
    let warnings = count(FindingLevel::Warning);
    let warnings_text = plural(warnings, "warning", "warnings");
    let (style, text) = match (errors, warnings, skipped) {
        (0, 0, 0) => (Style::Good, "No problems found.".to_owned()),
        (0, 0, _) => (Style::Plain, "No problems found by the checks that could run.".to_owned()),
        (0, ..) => (Style::Warning, format!("Found no errors and {warnings_text}.")),
        _ => (Style::Danger, format!("Found {} and {warnings_text}.", plural(errors, "error", "errors"))),
    };
    output::verdict::write(report.out, style, text)?;
    if skipped > 0 {
        let checks = plural(skipped, "check was", "checks were");
        writeln!(report.out, "{checks} skipped because data is missing.")?;
    }
    Ok(())
}

fn translate(mut report: MirrorReport<'_>, args: &TranslateArgs) -> Result<Exit, OpError> {
    let result = ops::translate(report.inspection, args.flow.as_ref(), args.group.as_deref())?;
    report.begin("mirror translate")?;
    let mut findings = vec![];
    let mut first_translated_flow = None;
    for translated in result.flows {
        if report.json {
            for translation in &translated.translations {
                report.line("translation", &TranslationLine::new(translated.flow.name.to_string(), translation))?;
            }
            report.findings(translated.findings)?;
            continue;
        }
        findings.extend(translated.findings);
        if !translated.translations.is_empty() {
            if first_translated_flow.is_some() {
                writeln!(report.out)?;
            }
            first_translated_flow.get_or_insert(translated.flow);
            write_translations(&mut report, translated.flow, &translated.translations)?;
        }
    }
    if !report.json && first_translated_flow.is_none() {
        writeln!(report.out, "{}", output::warning("No offsets were translated."))?;
    }
    findings.extend(result.group_findings);
    report.findings_and_sources(findings)?;
    if let Some(flow) = first_translated_flow {
        let name = flow.name.to_string();
        let subcommand = failover_arguments(&name, args.group.as_slice());
        report.suggest("See the best resume offsets for a failover:", &subcommand)?;
    }
    report.end()
}

fn failover_arguments<'a>(flow: &'a str, groups: &'a [String]) -> Vec<&'a str> {
    ["failover", flow].into_iter().chain(groups.iter().flat_map(|group| ["--group", group])).collect()
}

fn write_translations(report: &mut MirrorReport<'_>, flow: &Flow, translations: &[Translation]) -> io::Result<()> {
    let translated_count = translations.iter().filter(|translation| translation.target_offset.is_some()).count();
    let FlowName { source, target } = &flow.name;
    let commits = plural(translations.len() as u64, "committed offset", "committed offsets");
    let headline = format!("Translated {} of {commits} from {source} to {target}.", count(translated_count as u64));
    writeln!(report.out, "{}\n", output::heading(headline))?;
    let mut table = Table::new(&[
        ("GROUP", Align::Left),
        ("PARTITION", Align::Left),
        ("COMMITTED", Align::Right),
        ("TARGET TOPIC", Align::Left),
        ("RESUME AT", Align::Right),
        ("REPLAYED", Align::Right),
    ])
    .indented(2);
    for translation in translations {
        table.row(vec![
            translation.group.clone(),
            format!("{}-{}", translation.topic, translation.partition),
            offset(translation.source_commit),
            translation.remote_topic.as_deref().unwrap_or(UNKNOWN).to_owned(),
            translation.target_offset.map_or_else(|| "none".to_owned(), offset),
            mirror::replayed_text(translation.max_replayed),
        ]);
        if output::verbose()
            || translation.target_offset.is_none()
            || translation.reason == TranslationReason::WrittenUntranslated
        {
            table.line_under_row(format!("  {}", mirror::translation_reason(translation)));
        }
    }
    table.write(report.out)?;
    let failover_hint = format!(
        "Where RESUME AT is none, {} may still find an offset. Otherwise, reset the group on the target by time.",
        CommandLine::mirror_failover()
    );
    let legend = [
        Some(REPLAYED_LEGEND),
        translations.iter().any(|translation| translation.max_replayed.is_none()).then_some(REPLAYED_UNKNOWN),
        (translated_count > 0).then_some(
            "Clients that ask MirrorMaker 2 (RemoteClusterUtils) get the translated offsets once it writes its next checkpoint.",
        ),
        (translated_count < translations.len()).then_some(&failover_hint),
    ];
    legend.into_iter().flatten().try_for_each(|line| output::paragraph(report.out, 2, dim(line)))
}

/// Runs `mirror failover`. `--restore` and `--yes HASH` skip the report and go straight to the plan.
fn failover(mut report: MirrorReport<'_>, args: &FailoverArgs) -> Result<Exit, OpError> {
    let failover = Failover::inspect(report.context, report.sources, report.inspection, &args.flow, &args.group)?;
    if args.answers.stored_plan_hash().is_some() || args.restore {
        return Ok(set_offsets(&mut report, &failover, args)?.unwrap_or(Exit::Ok));
    }
    report.begin("mirror failover")?;
    if report.json {
        write_failover_json(&mut report, &failover)?;
    } else {
        write_failover_headline(&mut report, &failover)?;
        write_uncopied(&mut report, &failover)?;
        write_resume_offsets(&mut report, &failover)?;
    }
    let mut findings = vec![];
    let mut csv_files = BTreeMap::new();
    if let Some(dir) = &args.csv {
        csv_files = write_csv(dir, &failover.positions)?;
        findings.extend(failover.csv_finding());
    }
    findings.extend(failover.findings());
    report.findings_and_sources(findings)?;
    if !report.json && !csv_files.is_empty() {
        write_reset_commands(&mut report, &failover, &csv_files)?;
    }
    if args.set || args.answers.apply {
        if !report.json {
            writeln!(report.out)?;
        }
        if let Some(exit) = set_offsets(&mut report, &failover, args)? {
            return Ok(exit);
        }
    } else if args.csv.is_none() && failover.positions.iter().any(FailoverPosition::can_be_set) {
        suggest_after_failover(&mut report, &failover, args)?;
    }
    report.end()
}

fn write_failover_headline(report: &mut MirrorReport<'_>, failover: &Failover<'_>) -> io::Result<()> {
    let flow = failover.flow;
    let status = &failover.status;
    let style = match FailoverLoss::of_flow(status) {
        FailoverLoss::Exactly(0) => Style::Good,
        FailoverLoss::Unknown => Style::Warning,
        FailoverLoss::Exactly(_) | FailoverLoss::AtLeast(_) => Style::Danger,
    };
    output::verdict::write(report.out, style, mirror::failover_headline(flow, status))?;
    let source = &flow.name.source;
    if !report.inspection.facts.clusters.contains_key(source) {
        let text = format!("To count them, add its log dirs: --cluster {}=DIR[,DIR]", shell::quote(source));
        output::paragraph(report.out, 0, text)?;
    }
    if let Some(text) = mirror::purged_text(flow, status) {
        output::paragraph(report.out, 0, output::danger(text))?;
    }
    output::paragraph(report.out, 0, mirror::groups_headline(&failover.positions))
}

/// Prints when the flow last did something, and the partitions that have uncopied records.
fn write_uncopied(report: &mut MirrorReport<'_>, failover: &Failover<'_>) -> io::Result<()> {
    let flow = failover.flow;
    let status = &failover.status;
    let now = report.context.now;
    let lags = status.partitions.iter();
    let data_lags = lags.clone().filter(|lag| !flow.policy.is_heartbeats(&lag.topic));
    let newest = data_lags.filter_map(|lag| lag.newest_target_timestamp).max();
    let mut fields = vec![("Newest copied record", age_or_unknown(newest, now))];
    fields.extend(mirror::last_activity(status, now));
    report.section("Replication")?;
    output::write_field_table(report.out, fields)?;
    let mut table = Table::new(&[
        ("PARTITION", Align::Left),
        ("NOT COPIED", Align::Right),
        ("NEWEST ON TARGET", Align::Right),
        ("NEWEST ON SOURCE", Align::Right),
    ])
    .indented(2);
    for lag in lags.filter(|lag| lag.lag_records != Some(0)) {
        table.row(vec![
            lag.name(),
            count_or_unknown(lag.lag_records),
            age_or_unknown(lag.newest_target_timestamp, now),
            age_or_unknown(lag.newest_source_timestamp, now),
        ]);
    }
    table.write_section(report.out)
}

fn write_resume_offsets(report: &mut MirrorReport<'_>, failover: &Failover<'_>) -> io::Result<()> {
    if failover.positions.is_empty() {
        return Ok(());
    }
    let mut columns = vec![
        ("GROUP", Align::Left),
        ("PARTITION", Align::Left),
        ("RESUME AT", Align::Right),
        ("REPLAYED", Align::Right),
        ("SOURCE OFFSET", Align::Right),
    ];
    if output::verbose() {
        columns.push(("BASED ON", Align::Left));
    }
    let mut table = Table::new(&columns).indented(2);
    for position in &failover.positions {
        let mut cells = vec![
            position.group.clone(),
            format!("{}-{}", position.remote_topic, position.partition),
            position.resume_offset.map_or_else(|| output::warning("none").to_string(), offset),
            mirror::replayed_text(position.max_replayed),
            offset_or_unknown(position.source_commit),
        ];
        if output::verbose() {
            cells.push(position.resume_offset_source.map_or_default(|source| source.to_string()));
        }
        table.row(cells);
        for note in &position.notes {
            table.line_under_row(format!("  {}", output::warning(sentence(&note.to_string()))));
        }
    }
    report.section(format!("Resume offsets on {}", failover.flow.name.target))?;
    table.write(report.out)?;
    output::paragraph(report.out, 2, dim(REPLAYED_LEGEND))?;
    if failover.positions.iter().any(|position| position.max_replayed.is_none()) {
        output::paragraph(report.out, 2, dim(REPLAYED_UNKNOWN))?;
    }
    Ok(())
}

fn write_reset_commands(
    report: &mut MirrorReport<'_>,
    failover: &Failover<'_>,
    csv_files: &BTreeMap<&str, PathBuf>,
) -> io::Result<()> {
    let written = plural(csv_files.len() as u64, "CSV file", "CSV files");
    writeln!(report.out, "\nWrote {written}.")?;
    output::next_advice(report.out, "Stop MirrorMaker 2 and the groups' consumers, then set the offsets:")?;
    for (group, file) in csv_files {
        let from_file = shell::quote_option("--from-file", file.display());
        writeln!(report.out, "      {}", output::command(failover.reset_command(group, &from_file)))?;
    }
    Ok(())
}

fn suggest_after_failover(
    report: &mut MirrorReport<'_>,
    failover: &Failover<'_>,
    args: &FailoverArgs,
) -> io::Result<()> {
    let flow = args.flow.to_string();
    let mut subcommand = failover_arguments(&flow, &args.group);
    let text = if failover.target_address().is_some() {
        subcommand.push("--set");
        "Stop MirrorMaker 2 and the groups' consumers, then plan to set the offsets:"
    } else {
        subcommand.extend(["--csv", "offsets"]);
        "Write the offsets to files for kafka-consumer-groups.sh:"
    };
    report.suggest(text, &subcommand)
}

fn write_failover_json(report: &mut MirrorReport<'_>, failover: &Failover<'_>) -> io::Result<()> {
    let flow = failover.flow;
    report.line("flow", &FlowLine::new(flow, &failover.status, None, report.inspection.version_source(flow)))?;
    for lag in &failover.status.partitions {
        report.line("mirrored_partition", &MirroredPartitionLine::new(flow.name.to_string(), lag))?;
    }
    for position in &failover.positions {
        report.line("position", &PositionLine::new(flow.name.to_string(), position))?;
    }
    Ok(())
}

/// Shows the plan to set or restore the groups' offsets on the target, and applies it if it is confirmed.
/// Returns `None` if there is nothing to change.
fn set_offsets(
    report: &mut MirrorReport<'_>,
    failover: &Failover<'_>,
    args: &FailoverArgs,
) -> Result<Option<Exit>, OpError> {
    let target = failover.connect()?;
    let flow = args.flow.to_string();
    let mut subcommand = failover_arguments(&flow, &args.group);
    subcommand.push(if args.restore { "--restore" } else { "--set" });
    let json = report.json;
    let arguments = report.sources.subcommand_arguments(&subcommand);
    let mut run = AdminRun::new(report.context, &target, arguments, &args.answers, json, &mut *report.out);
    let request = if args.restore {
        Some(FailoverAction::Restore)
    } else {
        args.set.then(|| FailoverAction::Set(args.group.clone()))
    };
    let stored_exit = run.apply_stored(AdminFolder::Changes, |plan| {
        plan.single_change().is_some_and(|change| plan_matches(change, failover.flow, request.as_ref(), &args.group))
    })?;
    if stored_exit.is_some() {
        return Ok(stored_exit);
    }
    let plan = if args.restore { failover.plan_restore()? } else { failover.plan_set()? };
    let Some(plan) = plan else {
        if !json {
            writeln!(run.out, "{}", sentence(NOTHING_TO_SET))?;
        }
        return Ok(None);
    };
    run.show_or_apply(&plan.into()).map(Some)
}

fn promote(mut report: MirrorReport<'_>, args: &PromoteArgs) -> Result<Exit, OpError> {
    let context = report.context;
    let inspection = report.inspection;
    let flow = inspection.flow(&args.flow)?;
    let name = flow.name.to_string();
    let csv_command = report.sources.command(context, &["failover", &name, "--csv", "DIR"]);
    let offset_commands = vec![csv_command, RESET_FROM_FILE_COMMAND.to_owned()];
    let steps = promotion_checklist(&inspection.facts, flow, context.now, offset_commands);
    report.begin("mirror promote")?;
    if !report.json {
        let FlowName { source, target } = &flow.name;
        let text = format!("Follow these steps in order to switch clients from {source} to {target}.");
        output::paragraph(report.out, 0, output::heading(text))?;
        writeln!(report.out, "This command only lists them and changes nothing.")?;
    }
    for (number, step) in (1..).zip(steps) {
        if report.json {
            let PromoteStep { title, why, notes: facts, commands: lines } = step;
            report.line("promote_step", &PromoteStepLine { flow: name.clone(), number, title, why, facts, lines })?;
        } else {
            write_promote_step(&mut report, number, &step)?;
        }
    }
    let findings =
        [unknown_topics_finding(flow, &flow_status(&inspection.facts, flow)), unknown_groups_finding(inspection, flow)];
    report.findings_and_sources(findings.into_iter().flatten().collect())?;
    report.end()
}

fn write_promote_step(report: &mut MirrorReport<'_>, number: u32, step: &PromoteStep) -> io::Result<()> {
    report.section(format!("{number}. {}", capitalized(step.title)))?;
    output::paragraph(report.out, 3, sentence(&step.why))?;
    for fact in &step.notes {
        output::hanging_paragraph(report.out, "   - ", fact)?;
    }
    for line in &step.commands {
        writeln!(report.out, "       {}", output::command(line))?;
    }
    Ok(())
}
