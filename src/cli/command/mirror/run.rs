//! Reads the sources and runs a `mirror` subcommand.

use std::io::Write;

use super::args::{MirrorArgs, MirrorCommand};
use super::report::MirrorReport;
use super::{failover, flows, lint, promote, translate};
use crate::cli::command::dashboard;
use crate::ops::mirror::sources::{self, FactsObject};
use crate::ops::{Context, Exit, OpError};

pub(in crate::cli) fn mirror(context: &Context, args: &MirrorArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    if args.command.is_none() && !args.json && dashboard::has_terminal() {
        return dashboard::show_mirror(context.clone(), args.sources.clone());
    }
    let mut known = sources::read(context, &args.sources)?;
    if matches!(args.command, Some(MirrorCommand::Lint)) {
        known.inspect_copies(context);
    }
    let report = MirrorReport::new(context, args, &known, out);
    match &args.command {
        None => flows::flows(report, false),
        Some(MirrorCommand::Flows(args)) => flows::flows(report, args.partitions),
        Some(MirrorCommand::Translate(args)) => translate::translate(report, args),
        Some(MirrorCommand::Failover(args)) => failover::failover(report, args),
        Some(MirrorCommand::Lint) => lint::lint(report),
        Some(MirrorCommand::Promote(args)) => promote::promote(report, args),
        Some(MirrorCommand::Facts) => {
            serde_json::to_writer(&mut *out, &FactsObject::new(known.facts)).map_err(std::io::Error::from)?;
            writeln!(out)?;
            Ok(Exit::Ok)
        }
    }
}
