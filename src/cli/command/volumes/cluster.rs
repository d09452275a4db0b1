//! `volumes --bootstrap`: the log dirs of every broker of a cluster.

use std::io::{self, Write};

use super::args::VolumesArgs;
use crate::cli::output::{self, Align, Style, Table};
use crate::cli::report::{BootFindingLine, JsonReport, Line, Summary};
use crate::log::Severity;
use crate::ops::volumes::cluster::ClusterVolumes;
use crate::ops::{Context, Exit, OpError};
use crate::present::volumes::{CAVEAT, cells, cluster_headline, is_nearly_full};
use crate::terms::CommandLine;

/// The width of a usage bar. It is short so that the table fits 80 columns.
const BAR_CELLS: usize = 10;

/// Asks every broker and prints its log dirs, the fullest first.
pub(super) fn cluster_volumes(context: &Context, args: &VolumesArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let cluster = ClusterVolumes::read(context)?;
    let has_problems = cluster.dirs.iter().any(|dir| dir.needs_attention(args.full_at));
    let exit = if has_problems || !cluster.unanswered.is_empty() { Exit::Findings } else { Exit::Ok };
    if args.json {
        let mut json = JsonReport::new(out);
        for line in cluster.dirs {
            json.line_of("broker_volume", &line)?;
        }
        for (broker, cause) in &cluster.unanswered {
            json.line(&Line::BootFinding(BootFindingLine {
                base_offset: None,
                code: "cluster_not_asked",
                severity: Severity::Warning,
                dir: None,
                partition: None,
                lost_bytes: None,
                text: &format!("the log dirs of broker {broker} are unknown: {cause}"),
                next: &CommandLine::replicas().to_string(),
            }))?;
        }
        json.end(&Summary { exit, ..Summary::empty() })?;
        return Ok(exit);
    }
    write_text(out, &cluster, args.full_at, exit)?;
    Ok(exit)
}

fn write_text(out: &mut dyn Write, cluster: &ClusterVolumes, full_at: u8, exit: Exit) -> io::Result<()> {
    let is_fine = exit == Exit::Ok && !cluster.dirs.iter().any(is_nearly_full);
    let style = if is_fine { Style::Good } else { Style::Warning };
    let answer = cluster_headline(&cluster.dirs, cluster.unanswered.len(), full_at);
    output::verdict::write(out, style, answer)?;
    writeln!(out)?;
    let mut table = Table::new(&[
        ("BROKER", Align::Right),
        ("LOG DIR", Align::Left),
        ("STATE", Align::Left),
        ("USED", Align::Left),
        ("FREE", Align::Right),
        ("SIZE", Align::Right),
        ("KAFKA", Align::Right),
        ("REPLICAS", Align::Right),
    ]);
    for volume in &cluster.dirs {
        let [broker, dir, state, size, free, mut used, kafka, replicas] = cells(volume);
        let style =
            if volume.needs_attention(full_at) || is_nearly_full(volume) { Style::Danger } else { Style::Plain };
        if let Some(percent) = volume.used_percent {
            used = format!("{} {used:>4}", style.paint(output::bar(percent, 100, BAR_CELLS)));
        }
        let state = style.paint(state).to_string();
        table.row(vec![broker, dir, state, used, free, size, kafka, replicas]);
    }
    table.write(out)?;
    writeln!(out)?;
    output::paragraph(out, 0, output::dim(CAVEAT))?;
    for (broker, cause) in &cluster.unanswered {
        let code = output::dim("[cluster_not_asked]");
        let text = format!("Broker {broker} did not answer: {cause} {code}");
        output::hanging(out, format!("{} ", output::warning("Warning:")), text)?;
    }
    if !is_fine {
        output::next_command(
            out,
            "On the host of an affected broker, find the cause:",
            CommandLine::volumes().to_string(),
        )?;
    }
    Ok(())
}
