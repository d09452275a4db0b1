//! A bare `undo`, `cleanup` or `truncate PARTITION`: lists what the command can do on this broker.
//!
//! Such a command line is still a usage error. The list goes to standard error, and no plan is stored.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use super::quarantine::quarantine_ls;
use crate::cli::args::{GlobalArgs, Incomplete, LsArgs};
use crate::cli::output::{self, paragraph};
use crate::cli::report::live_ways::write_rows;
use crate::disk::VolumeSpace;
use crate::engine::CleanupDraft;
use crate::host::Host;
use crate::host::HostAccess;
use crate::ops::cleanup::{CleanupInspection, is_served, live_ways};
use crate::ops::offline::gate::check_stopped;
use crate::ops::offline::planning_options;
use crate::ops::offline::prepare::{Observer, Planner, Purpose, Unobserved};
use crate::ops::offline::request::Request;
use crate::ops::volumes::pressure::pressures;
use crate::ops::{Context, ErrorCode, Exit, OpError};
use crate::plan::cleanup::Choices;
use crate::plan::{RecoveryPlan, TruncationTarget, Verdict};
use crate::present::cleanup::request::{CleanupAsk, CleanupRequest, Copies};
use crate::present::text::{bytes, offset, plural, sentence};
use crate::settings::Flags;
use crate::terms::command_line::Subcommand;
use crate::terms::{CommandLine, Placeholder, TopicPartition};

pub(in crate::cli) fn list_choices(incomplete: &Incomplete, global: &GlobalArgs) -> Exit {
    let (subcommand, choice) = match incomplete {
        Incomplete::Undo => (Subcommand::Undo, "the plan to undo"),
        Incomplete::Cleanup(_) => (Subcommand::Cleanup, "what to delete"),
        Incomplete::Truncate(_) => (Subcommand::Truncate, "where to truncate"),
    };
    let err = &mut output::stderr();
    let _ = writeln!(err, "Choose {choice}.\n");
    let listed = Context::read(global, Flags::default()).and_then(|context| match incomplete {
        Incomplete::Undo => quarantine_ls(&context, &LsArgs { json: false }, err).map(drop),
        Incomplete::Cleanup(on) => list_cleanups(&context, on.as_deref(), err),
        Incomplete::Truncate(partition) => list_truncations(&context, partition, err),
    });
    if let Err(error) = listed {
        let _ = error.write(err);
    }
    let _ = writeln!(err, "\nAll options: {}", CommandLine::from(subcommand).help());
    Exit::Usage
}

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

fn list_cleanups(context: &Context, on: Option<&Path>, err: &mut dyn Write) -> Result<(), OpError> {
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
    let dirs = host.log_dirs.iter().map(PathBuf::as_path);
    let dirs = dirs.filter(|_| on.is_none()).chain(on);
    let volumes = dirs.filter_map(|dir| Some((dir, VolumeSpace::of(dir).ok()?)));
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
    let fullest = volumes.first().and_then(|it| it.dirs.first()).map(PathBuf::as_path);
    let Some(dir) = on.or(fullest).filter(|dir| is_served(&host, dir)) else {
        return Ok(false);
    };
    write_rows(err, context, &live_ways(context, &host, dir, None)?)?;
    writeln!(err, "\nEach command only shows a plan.")?;
    Ok(true)
}

fn list_truncations(context: &Context, partition: &TopicPartition, err: &mut dyn Write) -> Result<(), OpError> {
    let host = stopped_broker(context).map_err(|error| {
        when_running(
            error,
            format!("To delete the oldest records on a running cluster, use {}.", CommandLine::delete_records()),
        )
    })?;
    let mut range = None;
    for target in [TruncationTarget::HighWatermark, TruncationTarget::LastStable] {
        let request = Request::Truncate { partition: partition.clone(), target, hand_over: None };
        let plan = try_plan(context, &host, &request, &mut Unobserved)?;
        let mut logs = plan.iter().flat_map(RecoveryPlan::partitions);
        let Some(log) = logs.find(|it| it.topic_partition.as_ref() == Some(partition)) else {
            continue;
        };
        let (effect, end) = match &log.verdict {
            Verdict::Truncate(cut) => {
                let lost = cut.lost_records.map(|it| plural(it, "record", "records"));
                let lost = lost.unwrap_or_else(|| bytes(cut.lost_bytes));
                let effect = format!("offset {}, which deletes {lost}", offset(cut.offset));
                (effect, Some(cut.end_before))
            }
            Verdict::Nothing | Verdict::Recover => ("this deletes no record".to_owned(), log.log_end_offset),
            _ => {
                let effect = format!("the partition needs a repair first, which {} names", CommandLine::preflight());
                (effect, None)
            }
        };
        range = range.or(log.log_start_offset.zip(end));
        paragraph(err, 0, format!("At {}: {effect}.", target.label()))?;
        if matches!(log.verdict, Verdict::Truncate(_)) {
            write_command(err, context, request.subcommand())?;
        }
    }
    let range = range.map_or_else(String::new, |(start, end)| {
        let (start, end) = (offset(start), offset(end));
        format!(" between the log start offset {start} and the log end offset {end}")
    });
    let truncate = || CommandLine::truncate().partition(partition);
    paragraph(err, 0, format!("At an offset{range}:"))?;
    write_command(err, context, truncate().delete_from(Placeholder::Number).build())?;
    paragraph(err, 0, "At the end of a leader epoch:")?;
    write_command(err, context, truncate().to_epoch(Placeholder::Epoch).build())?;
    Ok(paragraph(err, 0, "Each command only shows a plan.")?)
}

/// Inspects the broker as the complete command does, and refuses unless it is stopped.
fn stopped_broker(context: &Context) -> Result<Host, OpError> {
    let host = Host::find(context, HostAccess::PLAN_WITH_METADATA)?;
    check_stopped(&host)?;
    Ok(host)
}

/// Adds `alternative` to the refusal for a running broker.
fn when_running(error: OpError, alternative: String) -> OpError {
    if error.code == ErrorCode::BrokerRunning { error.hint(alternative) } else { error }
}

fn try_plan(
    context: &Context,
    host: &Host,
    request: &Request,
    observer: &mut dyn Observer,
) -> Result<Option<RecoveryPlan>, OpError> {
    // A trial passes the checks of an apply, which refuse `--now`. This list is only a preview for that time.
    let context = &Context { now_given: false, ..context.clone() };
    let mut planner = Planner { context, host, purpose: Purpose::Trial, earlier: None, observer };
    Ok(planner.plan(request)?.map(|draft| draft.made.plan))
}

/// Writes a command with the global options of this run.
fn write_command(err: &mut dyn Write, context: &Context, command: CommandLine) -> io::Result<()> {
    let line = command.with(&planning_options(context));
    writeln!(err, "  {}", output::command(line))
}
