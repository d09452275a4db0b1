//! The output that the `mirror` commands share: the first and last JSON line, the findings and the sources.

use std::io::{self, Write};

use super::args::MirrorArgs;
use super::json::{ClusterLine, MirrorLine, MirrorRunLine, MirrorSummaryLine, SourceLine};
use crate::cli::output::{self, Align, Style, Table, dim, group_by, name_some};
use crate::cli::report::time;
use crate::mirror::ClusterFacts;
use crate::ops::mirror::MirrorSources;
use crate::ops::mirror::sources::MirrorInspection;
use crate::ops::{Context, Exit, OpError};
use crate::present::mirror::finding::{FindingLevel, MirrorFinding, read_problems};
use crate::present::text::{age, capitalized, count, finding_sentence};
use crate::terms::Order;

/// Facts older than this, in ms, are shown with their age even without `--verbose`.
const STALE_MS: i64 = 60_000;
/// The number of similar findings, and of places in one finding, that are listed without `--verbose`.
const MAX_LISTED: usize = 3;

/// The inputs and the output of one `mirror` command.
pub(super) struct MirrorReport<'a> {
    pub(super) context: &'a Context,
    pub(super) sources: &'a MirrorSources,
    pub(super) known: &'a MirrorInspection,
    pub(super) json: bool,
    pub(super) out: &'a mut dyn Write,
    /// The number of errors and warnings.
    problems: u64,
    lines: u64,
}

impl<'a> MirrorReport<'a> {
    pub(super) fn new(
        context: &'a Context,
        args: &'a MirrorArgs,
        known: &'a MirrorInspection,
        out: &'a mut dyn Write,
    ) -> Self {
        Self { context, sources: &args.sources, known, json: args.json, out, problems: 0, lines: 0 }
    }

    /// Prints the first JSON line. Text output has none.
    pub(super) fn begin(&mut self, command: &'static str) -> Result<(), OpError> {
        if !self.json {
            return Ok(());
        }
        let facts = &self.known.facts;
        let clusters = facts.clusters.iter();
        self.line(&MirrorLine::Run(MirrorRunLine {
            schema: 1,
            krescue_version: env!("CARGO_PKG_VERSION"),
            command,
            now: self.context.now.rfc3339(),
            host: self.context.host.clone(),
            mm2: facts.properties.as_ref().map(|properties| properties.file.clone()),
            clusters: clusters.map(|(alias, cluster)| cluster_line(alias, cluster)).collect(),
        }))
    }

    /// Prints one JSON line.
    pub(super) fn line(&mut self, line: &MirrorLine) -> Result<(), OpError> {
        serde_json::to_writer(&mut *self.out, line).map_err(io::Error::from)?;
        self.out.write_all(b"\n")?;
        self.lines += 1;
        Ok(())
    }

    /// Prints an empty line and a heading.
    pub(super) fn section(&mut self, title: impl std::fmt::Display) -> io::Result<()> {
        writeln!(self.out, "\n{}", output::heading(title))
    }

    /// Prints labels with their values.
    pub(super) fn fields(&mut self, fields: Vec<(&str, String)>) -> io::Result<()> {
        let mut table = Table::without_headings(&[Align::Left; 2]).indented(2);
        for (label, value) in fields {
            table.row(vec![label.to_owned(), value]);
        }
        table.write(self.out)
    }

    /// Prints the findings as JSON lines, or as text grouped by severity and flow.
    pub(super) fn findings(&mut self, mut findings: Vec<MirrorFinding>) -> Result<(), OpError> {
        let is_problem = |finding: &&MirrorFinding| finding.severity != FindingLevel::Routine;
        self.problems += findings.iter().filter(is_problem).count() as u64;
        if self.json {
            let mut lines = findings.into_iter().map(MirrorLine::Finding);
            return lines.try_for_each(|line| self.line(&line));
        }
        findings.order_by_key(|finding| finding.severity);
        for ((level, flow), section) in group_by(findings, |finding| (finding.severity, finding.flow.clone())) {
            let (title, style) = match level {
                FindingLevel::Error => ("Errors", Style::Danger),
                FindingLevel::Warning => ("Warnings", Style::Warning),
                FindingLevel::Routine => ("Notes", Style::Plain),
            };
            let flow = flow.map_or_default(|flow| format!(" for {flow}"));
            let title = format!("{title}{flow} ({})", section.len());
            writeln!(self.out, "\n{}", style.paint(title))?;
            for ((code, next), similar) in group_by(section, |finding| (finding.code, finding.next.clone())) {
                self.similar_findings(code, similar)?;
                if let Some(next) = next {
                    output::hanging(self.out, "    Next: ", capitalized(&next))?;
                }
            }
        }
        Ok(())
    }

    /// Prints findings that have the same code and next step. Those with the same text share a line.
    fn similar_findings(&mut self, code: &str, similar: Vec<MirrorFinding>) -> io::Result<()> {
        let mut hidden = 0;
        for (index, (text, same)) in group_by(similar, |finding| finding.text.clone()).iter().enumerate() {
            if index >= MAX_LISTED && !output::verbose() {
                hidden += same.len() as u64;
                continue;
            }
            let places = name_some(same.iter().filter_map(|finding| finding.place.as_ref()), MAX_LISTED);
            let text = if places.is_empty() {
                finding_sentence(text)
            } else {
                format!("{places}: {}", finding_sentence(text))
            };
            output::hanging(self.out, "  - ", format!("{text} {}", dim(format!("[{code}]"))))?;
        }
        if hidden > 0 {
            let text = format!("{} more like this. Show them with --verbose.", count(hidden));
            output::hanging(self.out, "  - ", dim(text))?;
        }
        Ok(())
    }

    /// Prints `findings`, the problems with reading the clusters, and the sources.
    pub(super) fn findings_and_sources(&mut self, mut findings: Vec<MirrorFinding>) -> Result<(), OpError> {
        findings.extend(read_problems(&self.known.facts));
        self.findings(findings)?;
        Ok(self.print_sources()?)
    }

    /// Prints where the facts come from, with `--verbose` or if some of them are old.
    pub(super) fn print_sources(&mut self) -> io::Result<()> {
        let facts = &self.known.facts;
        let now = self.context.now;
        let mut sources = facts.clusters.values().flat_map(|cluster| &cluster.sources);
        let is_stale = sources.any(|source| now.0.saturating_sub(source.read_at.0) > STALE_MS);
        if self.json || !(is_stale || output::verbose()) {
            return Ok(());
        }
        let mut fields = vec![];
        fields.extend(facts.properties.iter().map(|properties| ("configuration", properties.file.clone())));
        for (alias, cluster) in &facts.clusters {
            for source in &cluster.sources {
                let broker = source.node_id.map(|id| format!(" (broker {id})"));
                let text = format!(
                    "{} on {}{}, read {}",
                    source.places.join(", "),
                    source.host,
                    broker.unwrap_or_default(),
                    age(source.read_at, now)
                );
                fields.push((alias.as_str(), text));
            }
        }
        self.section("Read from")?;
        self.fields(fields)
    }

    /// Suggests another `mirror` subcommand on the same sources.
    pub(super) fn suggest(&mut self, text: &str, subcommand: &[&str]) -> io::Result<()> {
        if self.json {
            return Ok(());
        }
        writeln!(self.out)?;
        let command = self.sources.command(self.context, subcommand);
        output::next_command(self.out, text, command)
    }

    /// Prints the last JSON line and returns the exit code.
    pub(super) fn end(mut self) -> Result<Exit, OpError> {
        let exit = if self.problems > 0 { Exit::Findings } else { Exit::Ok };
        if self.json {
            let summary =
                MirrorSummaryLine { exit: exit.code(), findings: self.problems, lines: self.lines, cause: None };
            self.line(&MirrorLine::Summary(summary))?;
        }
        Ok(exit)
    }
}

fn cluster_line(alias: &str, cluster: &ClusterFacts) -> ClusterLine {
    let sources = cluster.sources.iter().map(|source| SourceLine {
        host: source.host.clone(),
        places: source.places.clone(),
        node_id: source.node_id,
        read_at: time(source.read_at),
        live: source.live,
    });
    ClusterLine { alias: alias.to_owned(), cluster_id: cluster.cluster_id.clone(), sources: sources.collect() }
}
