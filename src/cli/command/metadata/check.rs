//! `metadata check`: the state of the metadata log, what startup would do, and the recommended repair.

use std::io::Write;
use std::path::Path;

use serde_json::json;

use crate::cli::output::write_json_line;
use crate::cli::output::{self, Align, Style, Table};
use crate::cli::report::findings::{layout, worst_style, write_findings, write_next, write_provenance, write_verdict};
use crate::cli::report::{JsonReport, Report as _};
use crate::engine::Reading;
use crate::host::HostAccess;
use crate::ops::check::exit_of;
use crate::ops::metadata::{better_backup, inspect, interrupted_repair, read_node};
use crate::ops::{Context, Exit, OpError};
use crate::plan::metadata::{Advice, LocalNode, advise};
use crate::plan::preflight::{METADATA_LOG_DIR, MetadataStartup, metadata_log_problems};
use crate::present::findings::Occasion;
use crate::present::metadata_check::{advice_step, headline, rows};
use crate::present::text::sentence;

pub(super) fn check(context: &Context, json: bool, out: &mut dyn Write) -> Result<Exit, OpError> {
    let host = inspect(context)?.with_access(HostAccess::NODE_CHECK);
    let node = read_node(&host)?;
    let problems = metadata_log_problems(&node.startup, &node.log);
    let interrupted = interrupted_repair(context, &node);
    let is_checked = node.diagnosis.obstacle.is_none() && interrupted.is_none();
    let advice = if is_checked { advise(&node) } else { Advice::None };
    let found = better_backup(context, &node, advice);
    let backup = found.as_ref().ok().and_then(Option::as_deref);
    let advice = backup.map_or(advice, |_| Advice::Rebuild);
    let is_fine = advice == Advice::None && node.diagnosis.startup == MetadataStartup::Starts;
    let exit = if is_fine { exit_of(&problems) } else { Exit::Findings };
    let headline = headline(&node, advice, exit == Exit::Ok);
    let run = host.run_line(context, "metadata check", Reading::Everything);
    if json {
        JsonReport::new(out).run(&run)?;
        write_json_line(out, &log_line(&node, advice, backup, interrupted.is_some()))?;
        let mut report = JsonReport::new(out);
        problems.iter().try_for_each(|problem| report.problem(problem))?;
        report.end_with_headline(exit, headline)?;
        return Ok(exit);
    }
    let style = match worst_style(&problems) {
        Style::Good if exit != Exit::Ok => Style::Warning,
        style => style,
    };
    write_verdict(out, style, headline)?;
    writeln!(out)?;
    let mut table = Table::without_headings(&[Align::Left; 2]).indented(2);
    for (label, value) in rows(&node) {
        table.row(vec![label.to_owned(), value]);
    }
    table.write(out)?;
    write_findings(out, &problems, Occasion::Startup, layout())?;
    write_provenance(out, &run)?;
    for (text, command) in interrupted.unwrap_or_default() {
        writeln!(out)?;
        output::next_command(out, text, command)?;
    }
    if let Err(error) = &found {
        output::paragraph(out, 0, output::warning(sentence(&error.message)))?;
    }
    if let Some((text, command)) = advice_step(&node, advice, backup) {
        write_next(out, context, text, command)?;
    }
    Ok(exit)
}

fn log_line(node: &LocalNode, advice: Advice, backup: Option<&Path>, is_interrupted: bool) -> serde_json::Value {
    let log = node.inspection();
    let segments = log.iter().flat_map(|log| &log.segments);
    let segments = segments
        .map(|segment| json!({"file": segment.name, "base_offset": segment.base_offset, "bytes": segment.bytes}));
    let snapshots = log.iter().flat_map(|log| &log.snapshots);
    let snapshots =
        snapshots.map(|snapshot| json!({"file": snapshot.name, "end_offset": snapshot.end_offset, "epoch": snapshot.epoch, "bytes": snapshot.bytes}));
    let end = node.diagnosis.has_records.then_some(node.records.end);
    json!({
        "kind": "metadata_log",
        "dir": node.home().map(|home| home.path.join(METADATA_LOG_DIR).display().to_string()),
        "role": node.diagnosis.role,
        "voters": node.voters(),
        "epoch": end.map(|end| end.epoch),
        "end_offset": end.map(|end| end.offset),
        "segments": segments.collect::<Vec<_>>(),
        "snapshots": snapshots.collect::<Vec<_>>(),
        "strays": node.stray_count(),
        "startup": node.diagnosis.startup,
        "interrupted": is_interrupted,
        "repair": advice,
        "command": advice_step(node, advice, backup).map(|(_, command)| command.to_string()),
    })
}
