//! `status`: the state of one broker, or of many hosts in one table.

pub(crate) mod args;
mod merge;
mod text;

use std::io::Write;

use serde::Serialize;

use self::args::StatusArgs;
use crate::cli::output::write_json_line;
use crate::cli::planning::{CheckProgress, only_candidate_with_notes};
use crate::cli::report::findings::write_next_step;
use crate::cli::report::route::write_route;
use crate::cli::report::{Advice, RunLine};
use crate::engine::Reading;
use crate::host::{Host, HostAccess, find_candidates};
use crate::ops::status::textfile::write_metrics;
use crate::ops::status::{LogEnds, inspect};
use crate::ops::{Context, Exit, OpError};
use crate::present::status::Status;

/// The one line of `status --json`.
#[derive(Serialize)]
struct StatusLine<'a> {
    kind: &'static str,
    #[serde(flatten)]
    run: &'a RunLine,
    #[serde(flatten)]
    status: &'a Status,
    #[serde(flatten)]
    advice: Advice,
}

pub(in crate::cli) fn status(context: &Context, args: &StatusArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    if let Some(input) = &args.merge {
        return merge::merge(input, args.json, out);
    }
    let candidate = only_candidate_with_notes(find_candidates(context)?)?;
    let host = Host::open_in_any_state(context, candidate, HostAccess::STATUS)?;
    let log_ends = if args.json { LogEnds::Read } else { LogEnds::Skip };
    // A timer that only writes the metrics must not start a trial plan.
    let mut progress =
        if args.prometheus.is_none() || args.json { CheckProgress::Route } else { CheckProgress::Verdict };
    let report = inspect(context, &host, log_ends, &mut progress)?;
    if let Some(path) = &args.prometheus {
        write_metrics(context, &host, &report, path)?;
    }
    let run = host.run_line(context, "status", Reading::Structure);
    let next = report.host.next_step();
    if args.json {
        let line =
            StatusLine { kind: "status", run: &run, status: &report.status, advice: Advice::of_report(&report.host) };
        write_json_line(out, &line)?;
    } else {
        text::write_status(out, &host, &report, &run)?;
        write_route(out, &report.host)?;
        write_next_step(out, next)?;
    }
    Ok(report.exit)
}
