//! `watch`: prints the progress of a broker's startup every second, and how it ended.

pub(crate) mod args;
mod json;
mod text;

use std::io::Write;
use std::path::Path;

use self::args::WatchArgs;
use crate::cli::report::startup::StartupText;
use crate::ops::startup::follow::{Update, WatchRequest, follow_startup};
use crate::ops::{Context, Exit, OpError};

pub(in crate::cli) fn watch(
    context: &Context,
    args: &WatchArgs,
    record: Option<&Path>,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    let request = WatchRequest {
        log: args.log.as_deref(),
        metrics: args.metrics.as_deref(),
        record,
        until_in_sync: args.until_in_sync,
    };
    let mut text = StartupText::new();
    let mut json = json::StartupJson::default();
    let (outcome, exit) = follow_startup(context, request, &mut |update: Update<'_>| {
        if matches!(update, Update::UnknownLayout) {
            crate::cli::output::warn(
                "The input so far fits no layout of a Kafka server log: no line has a timestamp and a log level. \
                 krescue keeps reading, in case this is the output of a start script.",
            );
        }
        if args.json {
            json.update(out, update)?;
        } else {
            text.update(out, update)?;
        }
        Ok(out.flush()?)
    })?;
    if args.json {
        json::outcome(out, &outcome, exit)?;
    } else {
        text::outcome(out, &outcome, exit)?;
    }
    out.flush()?;
    Ok(exit)
}
