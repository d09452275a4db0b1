//! `prescan`: keeps checking a running broker's new batches, so that a recovery after a crash need not read them. This
//! file prints a line for each pass, and a warning for each new problem.

use std::io::Write;
use std::time::Duration;

use clap::Args as ClapArgs;

use crate::cli::output::warn;
use crate::cli::planning::only_candidate_with_warnings;
use crate::cli::report::JsonReport;
use crate::cli::signals::StopSignal;
use crate::format::argument::parse_duration_ms;
use crate::host::find_candidates;
use crate::ops::prescan::run_prescan;
use crate::ops::service::unattended::without_controllers;
use crate::ops::{Context, Exit, OpError};
use crate::present::prescan::PassReport;
use crate::settings::{parse_rate, state_dir_warning};

pub(super) const HELP: &str = "\
== prescan
Runs until it is stopped. Each pass checks the newly written batches, syncs the
volumes, and saves the scan in the state dir. After a crash, preflight and
recover read only the rest. Needs Linux 5.8 or later, but no root.

Examples:
  krescue prescan
  krescue prescan --interval 30s --rate 20MiB/s --json

Exit codes:
  0  Stopped by SIGINT or SIGTERM
  1  krescue failed
  2  Usage error, or no broker was found
  4  Refused: an unusable state dir, a read-only session or an old kernel
";

#[derive(Debug, ClapArgs)]
pub(in crate::cli) struct PrescanArgs {
    /// The time from one pass to the next
    #[arg(long, value_name = "DURATION", default_value = "60s", value_parser = parse_interval)]
    pub(in crate::cli) interval: Duration,
    /// The limit for reads that miss the page cache [default: 50MiB/s]
    #[arg(long, value_name = "RATE", value_parser = parse_rate)]
    pub(in crate::cli) rate: Option<u64>,
    /// Print JSON lines
    #[arg(long)]
    pub(in crate::cli) json: bool,
}

/// Parses a number of seconds, or a duration with units.
fn parse_interval(text: &str) -> Result<Duration, String> {
    let seconds = text.trim().parse::<i32>();
    match seconds.map(|seconds| i64::from(seconds) * 1000).or_else(|_| parse_duration_ms(text))? {
        ..=0 => Err("the interval must be greater than 0".to_owned()),
        ms => Ok(Duration::from_millis(ms.unsigned_abs())),
    }
}

pub(in crate::cli) fn prescan(context: &Context, args: &PrescanArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let stop = StopSignal::catch_signals();
    // Choose the host's only broker if its other nodes are dedicated controllers, which have no partitions.
    let context = &without_controllers(context);
    let candidate = only_candidate_with_warnings(find_candidates(context)?)?;
    if let Some(warning) = state_dir_warning(&context.state_dir()?.value) {
        warn(warning);
    }
    let mut previous_problems = Vec::new();
    let mut print_pass = |pass: PassReport| {
        for problem in pass.problems.iter().filter(|problem| !previous_problems.contains(*problem)) {
            warn(&problem.text);
        }
        let written = if args.json {
            JsonReport::new(out).write_line_of_kind("pass", &pass)
        } else {
            writeln!(out, "{}", pass.text())
        };
        // The scans matter more than their log, whose volume may be full.
        let _ = written.and_then(|()| out.flush());
        previous_problems = pass.problems;
    };
    run_prescan(context, candidate, args.interval, stop.flag(), &mut print_pass)?;
    Ok(Exit::Ok)
}
