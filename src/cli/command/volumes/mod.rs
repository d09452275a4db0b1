//! `volumes`: the state, usage and growth of each log dir and of its volume.

pub(crate) mod args;
mod cluster;
mod json;
mod text;

use std::io::Write;
use std::ops::ControlFlow;

use self::args::VolumesArgs;
use self::cluster::cluster_volumes;
use self::json::VolumeLine;
use self::text::write_volumes;
use crate::cli::output;
use crate::cli::report::findings::write_next_step;
use crate::cli::report::{Advice, JsonReport, Report, Summary, TextReport};
use crate::engine::Reading;
use crate::host::{Host, HostAccess, has_problems};
use crate::log::Finding;
use crate::ops::check::{Depth, check};
use crate::ops::listing::metadata_lines;
use crate::ops::offline::planning_options;
use crate::ops::offline::prepare::Unobserved;
use crate::ops::volumes::pressure::{Examine, read_pressures_and_past};
use crate::ops::volumes::usage;
use crate::ops::volumes::walk::Walk;
use crate::ops::{Context, Exit, OpError};
use crate::plan::volumes::{Past, VolumeRow};
use crate::route;

pub(in crate::cli) fn volumes(context: &Context, args: &VolumesArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    if context.bootstrap.is_some() {
        return cluster_volumes(context, args, out);
    }
    // Which dirs are cordoned is a dynamic setting.
    let host = Host::find(context, HostAccess::METADATA)?;
    let (volumes, log_problem) = usage::inspect_volumes_and_log(&host, args.log.as_deref());
    if let Some(problem) = log_problem {
        output::warn(problem);
    }
    let mut walk = Walk::new(context, volumes);
    walk.run(host.disk(), |_| ControlFlow::Continue(()));
    let (pressures, past) = read_pressures_and_past(context, &host, Examine::UntilDecided);
    for facts in &mut walk.facts {
        Past::add_writes(&past, facts);
    }
    let report = walk.report(u64::from(args.full_at));
    let is_stopped = host.presence.is_down();
    let run = host.run_line(context, "volumes", Reading::Structure);
    let findings: Vec<(&VolumeRow, Vec<Finding>)> = report.rows.iter().map(|row| (row, report.findings(row))).collect();
    let has_problems = has_problems(findings.iter().flat_map(|(_, findings)| findings));
    let exit = if has_problems { Exit::Findings } else { Exit::Ok };
    let next = if pressures.iter().any(route::is_at_risk) || report.rows.iter().any(VolumeRow::is_exhausted) {
        check(&host, Depth::Structure, &mut Unobserved)?.report.next
    } else {
        None
    };
    if args.json {
        let mut json = JsonReport::new(out);
        json.run(&run)?;
        for (row, found) in &findings {
            let pressure = pressures.iter().find(|pressure| pressure.holds(&row.facts.dir));
            json.line_of("volume", &VolumeLine::of(row, pressure, report.full_at, is_stopped))?;
            for finding in found {
                json.finding(Some(&row.facts.dir), None, finding)?;
            }
        }
        json.end(&Summary { exit, advice: next.map_or_default(|step| Advice::of(&step, None)), ..Summary::empty() })?;
        return Ok(exit);
    }
    TextReport::new(out).run(&run)?;
    for line in metadata_lines(&host) {
        output::detail(out, format!("Metadata: {line}"))?;
    }
    write_volumes(out, &findings, &pressures, is_stopped)?;
    let tidy_up = || Some(route::tidy_up(&report, is_stopped)?.with_options(planning_options(context)));
    if let Some(next) = next.or_else(tidy_up) {
        write_next_step(out, &next)?;
    }
    Ok(exit)
}
