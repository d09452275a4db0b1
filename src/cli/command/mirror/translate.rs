//! `mirror translate`: the offsets on the target that correspond to a group's commits on the source.

use std::io;

use super::args::TranslateArgs;
use super::json::{MirrorLine, TranslationLine};
use super::report::MirrorReport;
use crate::cli::output::{self, Align, Table, dim};
use crate::mirror::{Flow, Translation, TranslationReason};
use crate::ops::mirror::translate as ops;
use crate::ops::{Exit, OpError};
use crate::present::mirror::summary::{self, UNKNOWN};
use crate::present::text::{count, offset, plural};
use crate::terms::CommandLine;

pub(super) fn translate(mut report: MirrorReport<'_>, args: &TranslateArgs) -> Result<Exit, OpError> {
    let result = ops::translate(report.known, args.flow.as_ref(), args.group.as_deref())?;
    report.begin("mirror translate")?;
    let mut findings = vec![];
    let mut first_flow = None;
    for translated in result.flows {
        if report.json {
            for translation in &translated.translations {
                let line = TranslationLine::new(translated.flow.name.to_string(), translation);
                report.line(&MirrorLine::Translation(line))?;
            }
            report.findings(translated.findings)?;
            continue;
        }
        findings.extend(translated.findings);
        if !translated.translations.is_empty() {
            if first_flow.is_some() {
                writeln!(report.out)?;
            }
            first_flow.get_or_insert(translated.flow);
            table(&mut report, translated.flow, &translated.translations)?;
        }
    }
    if !report.json && first_flow.is_none() {
        writeln!(report.out, "{}", output::warning("No offsets were translated."))?;
    }
    findings.extend(result.group_findings);
    report.findings_and_sources(findings)?;
    if let Some(flow) = first_flow {
        let name = flow.name.to_string();
        let mut subcommand = vec!["failover", name.as_str()];
        subcommand.extend(args.group.iter().flat_map(|group| ["--group", group.as_str()]));
        report.suggest("See the best resume offsets for a failover:", &subcommand)?;
    }
    report.end()
}

fn table(report: &mut MirrorReport<'_>, flow: &Flow, all: &[Translation]) -> io::Result<()> {
    let translated = all.iter().filter(|translation| translation.downstream.is_some()).count();
    let headline = format!(
        "Translated {} of {} from {} to {}.",
        count(translated as u64),
        plural(all.len() as u64, "committed offset", "committed offsets"),
        flow.name.source,
        flow.name.target
    );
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
    for translation in all {
        table.row(vec![
            translation.group.clone(),
            format!("{}-{}", translation.topic, translation.partition),
            offset(translation.upstream),
            translation.remote_topic.as_deref().unwrap_or(UNKNOWN).to_owned(),
            translation.downstream.map_or_else(|| "none".to_owned(), offset),
            summary::replayed(translation.read_again),
        ]);
        if output::verbose() || translation.downstream.is_none() || translation.why == TranslationReason::TakenOver {
            table.under(format!("  {}", summary::translation_reason(translation)));
        }
    }
    table.write(report.out)?;
    let failover = format!(
        "Where RESUME AT is none, {} may still find an offset. Otherwise, reset the group on the target by time.",
        CommandLine::mirror_failover()
    );
    let legend = [
        Some("REPLAYED is how many records the group reads a second time."),
        all.iter().any(|translation| translation.read_again.is_none()).then_some(summary::REPLAYED_UNKNOWN),
        (translated > 0).then_some(
            "Clients that ask MirrorMaker 2 (RemoteClusterUtils) get the translated offsets once it writes its next checkpoint.",
        ),
        (translated < all.len()).then_some(&failover),
    ];
    legend.into_iter().flatten().try_for_each(|line| output::paragraph(report.out, 2, dim(line)))
}
