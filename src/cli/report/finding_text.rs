//! The text form of one finding.

use std::io::{self, Write};

use crate::cli::output::{self, Style, dim, hanging};
use crate::log::{Finding, FindingCode, Severity};
use crate::present::recovery::severity_label;
use crate::present::text::{count, finding_sentence};

/// Prints a finding with its severity, file, code and next step.
pub(super) fn write_finding(out: &mut dyn Write, indent: usize, finding: &Finding) -> io::Result<()> {
    let place = finding.file.as_ref().map(|file| match finding.position {
        Some(position) => format!("{file}, byte {}", count(position.0)),
        None => file.clone(),
    });
    write_at(out, indent, finding, place)
}

pub(super) fn write_at(out: &mut dyn Write, indent: usize, finding: &Finding, place: Option<String>) -> io::Result<()> {
    let (style, label) = match finding.severity {
        _ if finding.code == FindingCode::RangeRepaired => (Style::Good, "Repair"),
        _ if finding.code == FindingCode::SalvageEffect => (Style::Plain, "Effect"),
        Severity::Routine => (Style::Plain, "Note"),
        Severity::Warning => (Style::Warning, severity_label(Severity::Warning)),
        severe => (Style::Danger, severity_label(severe)),
    };
    let code = dim(format!("[{}]", finding.code.name()));
    let mut lines = vec![format!("{} {code}", finding_sentence(&finding.text))];
    lines.extend(place.map(|place| format!("In {place}")));
    if !finding.next.is_empty() {
        lines.push(format!("Fix: {}", finding.next));
    }
    hanging(out, format!("{:indent$}{} ", "", style.paint(format!("{label}:"))), output::lines(lines))
}
