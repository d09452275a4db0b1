//! The list that `cleanup --free` prints for a volume that a running broker serves.

use std::io::{self, Write};

use serde::Serialize;

use super::text::risk_style;
use crate::cli::output::{self, Fold};
use crate::cli::report::JsonReport;
use crate::ops::Context;
use crate::ops::cleanup::way_command;
use crate::plan::Class;
use crate::plan::cleanup::{Remedy, RemedyAction, RemedyList};
use crate::plan::volumes::Fit;
use crate::present::cleanup::live;
use crate::present::text::{bytes, capitalized, plural, sentence};

/// How many rows of one kind are listed without `--verbose`.
const MAX_ROWS: usize = 2;

/// A way to free space while the broker runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct LiveWayLine<'a> {
    what: &'static str,
    text: String,
    topic: Option<&'a str>,
    class: Class,
    allocated: u64,
    within_ms: Option<u64>,
    brokers: &'a [i32],
    best: bool,
    command: Vec<String>,
    #[serde(flatten)]
    fit: Option<FitFields<'a>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct FitFields<'a> {
    level_percent: u64,
    needed_size: u64,
    topics: Vec<FitTopicFields<'a>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct FitTopicFields<'a> {
    topic: &'a str,
    kept_seconds: u64,
    new_seconds: Option<u64>,
}

impl<'a> FitFields<'a> {
    fn of(fit: &'a Fit) -> Self {
        let topics = fit.topics.iter().map(|topic| FitTopicFields {
            topic: &topic.name,
            kept_seconds: topic.before,
            new_seconds: topic.after,
        });
        Self { level_percent: fit.percent, needed_size: fit.needed_size, topics: topics.collect() }
    }
}

fn kind(way: &Remedy) -> &'static str {
    match way.action {
        RemedyAction::Files { .. } | RemedyAction::Backup { .. } => "other_files",
        RemedyAction::Balance(_) | RemedyAction::Move { .. } => "move",
        RemedyAction::Compact { .. } => "compaction",
        RemedyAction::Replica { .. } => "replica",
        RemedyAction::LocalRetention { .. } => "local_retention",
        RemedyAction::Roll { .. } => "roll",
        RemedyAction::CompactionLag { .. } => "compaction_lag",
        RemedyAction::KeepCompacted { .. } => "keep_compacted",
        RemedyAction::Fit(_) => "fit",
        RemedyAction::Retention(_) => "retention",
        RemedyAction::DeleteRecords(_) => "delete_records",
    }
}

pub(crate) fn write_json(out: &mut dyn Write, context: &Context, list: &RemedyList) -> io::Result<()> {
    let mut report = JsonReport::new(out);
    for (at, way) in list.ways.iter().enumerate().filter(|(_, way)| has_command(way)) {
        report.line_of(
            "live_way",
            &LiveWayLine {
                what: kind(way),
                text: live::what(way),
                topic: way.topic(),
                class: live::risk(way).1,
                allocated: way.freed,
                within_ms: way.within_ms,
                brokers: &way.brokers,
                best: list.recommended() == Some(at),
                fit: way.fit().map(FitFields::of),
                command: way_command(context, &list.dir, way).arguments(),
            },
        )?;
    }
    Ok(())
}

fn has_command(way: &Remedy) -> bool {
    way.fit().is_none() || way.request().is_some()
}

fn write_fit(out: &mut dyn Write, fit: &Fit) -> io::Result<()> {
    let mut table = output::Table::without_headings(&[output::Align::Left; 2]).indented(4);
    for topic in &fit.topics {
        table.row(vec![topic.name.clone(), live::fit_topic_text(topic)]);
    }
    table.write(out)?;
    let level = fit.shortened().next().map(|_| format!("The volume then levels off at {}%. ", fit.percent));
    let choice = "Choose the topics with --except-topic and --also-topic.";
    output::paragraph(out, 4, format!("{}{} {choice}", level.unwrap_or_default(), live::needed_size_text(fit)))
}

/// Writes the rows, each with its command. Returns how many are hidden.
pub(crate) fn write_rows(out: &mut dyn Write, context: &Context, list: &RemedyList) -> io::Result<usize> {
    let size = bytes(list.target);
    let dir = list.dir.display();
    let title = if list.ways.is_empty() {
        format!("krescue found no way to free {dir} while the broker is running.")
    } else {
        format!("Ways to free {size} in {dir} while the broker is running, least loss first:")
    };
    for text in &list.warnings {
        output::paragraph(out, 0, output::warning(text))?;
    }
    output::paragraph(out, 0, output::heading(title))?;
    let limit = if output::verbose() { usize::MAX } else { MAX_ROWS };
    let groups = list.ways.chunk_by(|a, b| kind(a) == kind(b));
    let shown: Vec<&Remedy> = groups.flat_map(|group| group.iter().take(limit)).collect();
    for way in &shown {
        let earlier = shown.iter().take_while(|other| !std::ptr::eq(**other, *way));
        let rank = earlier.filter(|other| kind(other) == kind(way)).count();
        Fold::Detail(rank).write(out, |out| {
            let (risk, class) = live::risk(way);
            let what = sentence(&live::what(way));
            let risk = risk_style(class).paint(capitalized(risk));
            writeln!(out)?;
            output::paragraph(out, 2, what)?;
            if let Some(fit) = way.fit() {
                write_fit(out, fit)?;
            }
            if !has_command(way) {
                return Ok(());
            }
            let size = live::frees(way);
            let when = live::when(way);
            let brokers = live::brokers(way);
            let effect = if way.deletes_only_later() {
                "No record here is that old yet".to_owned()
            } else {
                format!("Frees {size} {when}")
            };
            output::paragraph(out, 4, format!("{risk}. {effect}. Affects {brokers}."))?;
            let command = way_command(context, &list.dir, way);
            writeln!(out, "    {}", output::command(command))
        })?;
    }
    Ok(list.ways.len() - shown.len())
}

pub(crate) fn write_text(out: &mut dyn Write, context: &Context, list: &RemedyList) -> io::Result<()> {
    let hidden = write_rows(out, context, list)?;
    if list.ways.iter().map(|way| way.freed).max().is_some_and(|most| most < list.target) {
        writeln!(out, "\n{}", output::warning(format!("No single way frees {}.", bytes(list.target))))?;
    }
    if output::verbose() {
        return writeln!(out, "\n{}", output::heading("If the broker were stopped"));
    }
    let more = match hidden {
        0 => String::new(),
        count => format!("{} and ", plural(count as u64, "more way", "more ways")),
    };
    writeln!(out)?;
    output::paragraph(out, 0, output::dim(format!("Add --verbose to see {more}the plan for a stopped broker.")))
}
