//! A bare `cleanup`: lists what each kind of cleanup would free.

use std::io::Write;
use std::path::{Path, PathBuf};

use super::live_ways::write_rows;
use crate::cli::incomplete::{stopped_broker, try_plan, when_running, write_command};
use crate::cli::output::paragraph;
use crate::disk::VolumeSpace;
use crate::engine::CleanupDraft;
use crate::host::{Host, HostAccess};
use crate::ops::cleanup::{CleanupInspection, is_served, live_ways};
use crate::ops::offline::prepare::Observer;
use crate::ops::offline::request::Request;
use crate::ops::volumes::pressure::pressures;
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::cleanup::Choices;
use crate::present::cleanup::request::{CleanupAsk, CleanupRequest, Copies};
use crate::present::text::{bytes, sentence};
use crate::terms::CommandLine;

/// What a trial plan of a cleanup found.
#[derive(Default)]
struct Freeable {
    bytes: u64,
    has_unknown_retention: bool,
}

impl Observer for Freeable {
    fn on_cleanup(&mut self, read: &CleanupInspection, made: &CleanupDraft) -> Result<(), OpError> {
        self.bytes = made.chosen.freed;
        self.has_unknown_retention = read.has_unknown_retention;
        Ok(())
    }
}

pub(in crate::cli) fn list_cleanups(context: &Context, on: Option<&Path>, err: &mut dyn Write) -> Result<(), OpError> {
    let host = match stopped_broker(context) {
        Ok(host) => host,
        Err(error) if error.code == ErrorCode::BrokerRunning && list_live_ways(context, on, err)? => {
            return Ok(());
        }
        Err(error) => {
            return Err(when_running(
                error,
                format!(
                    "For a log dir that the broker has taken offline, use {}.",
                    CommandLine::cleanup().while_running()
                ),
            ));
        }
    };
    let mut choices = vec![
        ("Stale files", CleanupAsk::Leftovers, on),
        ("Past retention", CleanupAsk::PastRetention(Vec::new()), on),
        ("Stray partitions", CleanupAsk::Strays, on),
    ];
    let dirs = match on {
        Some(dir) => vec![dir],
        None => host.log_dirs.iter().map(PathBuf::as_path).collect(),
    };
    let volumes = dirs.into_iter().filter_map(|dir| Some((dir, VolumeSpace::of(dir).ok()?)));
    if let Some((dir, space)) = volumes.min_by_key(|(_, space)| space.free) {
        let ask = CleanupAsk::Free((space.total / 10).next_multiple_of(1 << 20));
        choices.push(("Up to a tenth of the volume, without loss", ask, Some(dir)));
    }
    for (label, ask, on) in choices {
        // Its plan lists the other ways too, so it helps even if it frees nothing.
        let has_list = matches!(ask, CleanupAsk::Free(_));
        let attempt = |copies| {
            let request = Request::Cleanup {
                request: CleanupRequest { ask: ask.clone(), on: on.map(Path::to_owned), copies },
                choices: Choices { is_lossless: has_list, ..Choices::default() },
                beside_broker: false,
            };
            let mut found = Freeable::default();
            try_plan(context, &host, &request, &mut found).map(|_| (request, found))
        };
        // A backup on the same volume would free nothing, and is refused.
        let (request, found) = match attempt(Copies::Kept).or_else(|_| attempt(Copies::None)) {
            Ok(tried) => tried,
            Err(error) => {
                paragraph(err, 0, format!("{label}: {}", sentence(&error.in_one_line())))?;
                continue;
            }
        };
        let amount = match found.bytes {
            0 if found.has_unknown_retention => "nothing, as far as retention is known".to_owned(),
            0 => "nothing".to_owned(),
            freed => bytes(freed),
        };
        paragraph(err, 0, format!("{label}: frees {amount}."))?;
        if found.bytes > 0 || found.has_unknown_retention || has_list {
            write_command(err, context, request.subcommand())?;
        }
    }
    Ok(paragraph(err, 0, "Each command only shows a plan.")?)
}

/// Lists the ways to free the volume of `on`, or the fullest one. Returns `false` if the broker does not serve it.
fn list_live_ways(context: &Context, on: Option<&Path>, err: &mut dyn Write) -> Result<bool, OpError> {
    let host = Host::find(context, HostAccess::FILES)?;
    let volumes = pressures(context, &host);
    let fullest = volumes.first().and_then(|volume| volume.dirs.first()).map(PathBuf::as_path);
    let Some(dir) = on.or(fullest).filter(|dir| is_served(&host, dir)) else {
        return Ok(false);
    };
    write_rows(err, context, &live_ways(context, &host, dir, None)?)?;
    writeln!(err, "\nEach command only shows a plan.")?;
    Ok(true)
}
