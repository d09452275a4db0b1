//! `mirror lint`: problems in the configuration and the state of MirrorMaker 2.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use super::json::{MirrorLine, SkippedCheckLine};
use super::report::MirrorReport;
use crate::cli::output::{self, Style};
use crate::mirror::lint_with_version;
use crate::ops::{Exit, OpError};
use crate::present::mirror::finding::{FindingLevel, MirrorFinding, read_problems};
use crate::present::text::plural;

pub(super) fn lint(mut report: MirrorReport<'_>) -> Result<Exit, OpError> {
    let known = report.known;
    let mut found = lint_with_version(&known.facts, &known.flows, known.version.is_some());
    known.add_trends(&mut found.lints);
    let mut findings: Vec<_> = found.lints.iter().map(MirrorFinding::of_lint).collect();
    report.begin("mirror lint")?;
    if report.json {
        report.findings(findings)?;
        for skipped in &found.silent {
            report
                .line(&MirrorLine::Silent(SkippedCheckLine { code: skipped.code, missing: skipped.missing.clone() }))?;
        }
        report.findings_and_sources(vec![])?;
        return report.end();
    }
    findings.extend(read_problems(&known.facts));
    let mut skipped: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for check in &found.silent {
        skipped.entry(&check.missing).or_default().push(check.code);
    }
    let checks: BTreeSet<&str> = found.silent.iter().map(|check| check.code).collect();
    headline(&mut report, &findings, checks.len() as u64)?;
    let total = findings.len();
    findings.retain(|finding| output::verbose() || finding.severity != FindingLevel::Routine);
    let hidden = (total - findings.len()) as u64;
    report.findings(findings)?;
    if !skipped.is_empty() {
        report.section("Not read, so these checks were skipped")?;
    }
    for (missing, codes) in skipped {
        let codes = output::dim(format!("[{}]", output::name_some(codes, 3)));
        output::hanging(report.out, "  - ", format!("{missing} {codes}"))?;
    }
    report.print_sources()?;
    if hidden > 0 {
        let notes = plural(hidden, "harmless note is", "harmless notes are");
        writeln!(report.out, "\n{notes} hidden. Use --verbose to see all.")?;
    }
    report.end()
}

fn headline(report: &mut MirrorReport<'_>, findings: &[MirrorFinding], skipped: u64) -> io::Result<()> {
    let count = |level| findings.iter().filter(|finding| finding.severity == level).count() as u64;
    let errors = count(FindingLevel::Error);
    let warnings = count(FindingLevel::Warning);
    let warnings_text = plural(warnings, "warning", "warnings");
    let (style, text) = match (errors, warnings, skipped) {
        (0, 0, 0) => (Style::Good, "No problems found.".to_owned()),
        (0, 0, _) => (Style::Plain, "No problems found by the checks that could run.".to_owned()),
        (0, ..) => (Style::Warning, format!("Found no errors and {warnings_text}.")),
        _ => {
            let errors = plural(errors, "error", "errors");
            (Style::Danger, format!("Found {errors} and {warnings_text}."))
        }
    };
    output::verdict::write(report.out, style, text)?;
    if skipped > 0 {
        let checks = plural(skipped, "check was", "checks were");
        writeln!(report.out, "{checks} skipped because data is missing.")?;
    }
    Ok(())
}
