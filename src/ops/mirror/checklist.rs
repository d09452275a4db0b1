//! The checklist of a failover for the dashboard, and the offset files that it names.

use std::path::PathBuf;

use super::csv::write_csv;
use super::failover::Failover;
use super::sources::read_for_dashboard;
use crate::mirror::{FlowName, checklist};
use crate::ops::{Context, OpError};
use crate::present::mirror::failover::OffsetFiles;
use crate::present::mirror::finding::{MirrorFinding, read_problems};
use crate::present::text::{capitalized, finding_sentence, plural, sentence};
use crate::terms::shell;

/// A checklist as the lines of a dialog. A heading starts with `# `.
pub(crate) struct Checklist {
    pub(crate) lines: Vec<String>,
    /// The message about the files that were written.
    pub(crate) written: Option<String>,
}

/// Reads the clusters again, and returns the steps that switch the clients of `flow` to its target.
///
/// # Errors
///
/// A source cannot be read, the flow is gone, or a file cannot be written.
pub(crate) fn failover_checklist(
    context: &Context,
    log_dirs: &[PathBuf],
    flow: &FlowName,
    files: OffsetFiles,
) -> Result<Checklist, OpError> {
    let (sources, known) = read_for_dashboard(context, log_dirs)?;
    let failover = Failover::inspect(context, &sources, &known, flow, &[])?;
    let (written, mut set_offsets) = match (files, failover.target_address()) {
        (OffsetFiles::Write, _) => {
            let (message, commands) = write_files(context, &failover)?;
            (Some(message), commands)
        }
        (OffsetFiles::Skip, Some(_)) => {
            let text = "In the failover plan, press f to set them, or press E to write them to files.";
            (None, vec![text.to_owned()])
        }
        (OffsetFiles::Skip, None) => {
            let text = "Close this list and press E to write them to files for kafka-consumer-groups.sh.";
            (None, vec![text.to_owned()])
        }
    };
    let mut findings = read_problems(&known.facts);
    findings.extend(written.as_ref().and_then(|_| failover.csv_finding()));
    findings.extend(failover.findings());
    set_offsets.extend(findings.iter().map(warning));
    let mut lines: Vec<String> = written.iter().cloned().collect();
    let steps = checklist(&known.facts, failover.flow, context.now, set_offsets);
    for (number, step) in (1..).zip(steps) {
        if !lines.is_empty() {
            lines.push(String::new());
        }
        lines.push(format!("# {number}. {}", capitalized(step.title)));
        lines.push(sentence(&step.why));
        lines.extend(step.facts.iter().map(|fact| format!("- {fact}")));
        lines.extend(step.lines);
    }
    Ok(Checklist { lines, written })
}

/// Writes the files into a new folder of the state dir. Returns a message about them, and the command for each.
fn write_files(context: &Context, failover: &Failover<'_>) -> Result<(String, Vec<String>), OpError> {
    let mut time = context.now.rfc3339();
    time.retain(|letter| letter.is_ascii_alphanumeric());
    let dir = context.state_dir()?.value.join("offsets").join(time);
    let files = write_csv(&dir, &failover.positions)?;
    let count = plural(files.len() as u64, "offset file", "offset files");
    let commands = files
        .iter()
        .map(|(group, file)| failover.reset_command(group, &shell::quote_option("--from-file", file.display())));
    let message = format!("Wrote {count} to {}", dir.display());
    Ok((message, commands.collect()))
}

fn warning(finding: &MirrorFinding) -> String {
    let place = finding.place.as_ref().map(|place| format!(" for {place}"));
    let next = finding.next.as_deref().map_or_default(capitalized);
    let text = finding_sentence(&finding.text);
    format!("Warning{}: {text} {next}", place.unwrap_or_default())
}
