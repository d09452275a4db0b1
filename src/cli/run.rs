//! Parses the command line, sets up output and logging, and dispatches to a command.

use std::ffi::OsString;
use std::io::{self, Write};

use super::args::{
    AddedCommand, Args, CleanupChoiceArgs, Command, GlobalArgs, Invocation, MetadataArgs,
    MetadataCommand, QuarantineCommand, ReassignmentArgs, RecoverDonorArgs, ReferenceCommand,
    StatusArgs, WatchArgs,
};
use super::cluster_run::run_cluster_request;
use super::command;
use super::command::DumpDepth;
use super::help;
use super::output::{self, AsciiWriter, IgnoreBrokenPipe, TextWriter};
use super::report::JsonReport;
use crate::log::Finding;
use crate::ops::broker::encoding::hidden_settings;
use crate::ops::broker::partition_paths::check_partition_paths;
use crate::ops::broker::topic_file::topic_config_problems;
use crate::ops::mirror::input_files::halted_connectors;
use crate::ops::{Context, Exit, OpError};
use crate::plan::ClusterRequest;
use crate::settings::Flags;
use crate::terms::printable::{is_unprintable, printable};

/// Parses `words` (the program's name first), runs the command and prints any error. Returns the exit code.
pub fn run(words: impl IntoIterator<Item = OsString>) -> Exit {
    let words: Vec<OsString> = words.into_iter().collect();
    let invocation = match Invocation::parse_leniently(&words) {
        Ok(invocation) => invocation,
        Err(error) => {
            // clap reports `--help` and `--version` as errors with exit code 0.
            print_usage_error(&error, &words);
            return if error.exit_code() == 0 {
                Exit::Ok
            } else {
                Exit::Usage
            };
        }
    };
    // This must happen before any thread starts.
    if let Some(path) = crate::settings::jvm_properties().get("-Djava.security.krb5.conf") {
        crate::client::use_kerberos_config(path.as_ref());
    }
    let options = invocation.output_options();
    output::configure(options);
    let stdout = IgnoreBrokenPipe::new(io::BufWriter::new(io::stdout().lock()));
    let mut out: Box<dyn Write> = if options.ascii && !invocation.prints_data() {
        Box::new(TextWriter(AsciiWriter(stdout)))
    } else if invocation.is_for_programs() {
        Box::new(stdout)
    } else {
        Box::new(TextWriter(stdout))
    };
    let ends_in_summary = match &invocation.added {
        Some(AddedCommand::AcceptLoss(args)) => args.json,
        Some(AddedCommand::Evacuate(args)) => args.json,
        Some(AddedCommand::Elect(args)) => args.json,
        Some(AddedCommand::Groups(args)) => args.json,
        None => invocation.args.command.as_ref().is_some_and(prints_lines),
    };
    let exit = execute(invocation, &mut out).unwrap_or_else(|error| {
        if ends_in_summary {
            let _ = JsonReport::new(&mut out).end_with_error(&error);
        }
        let _ = out.flush();
        let _ = error.write(&mut output::stderr());
        error.exit
    });
    tracing::debug!(target: "krescue", code = exit.code(), "Exiting");
    if crate::disk::has_stuck_call() {
        let _ = out.flush();
        output::warn(
            "krescue is done, but the kernel may keep its process until the disk answers.",
        );
    }
    exit
}

/// Prints clap's help or error. clap repeats arguments as they are, so those with control characters are escaped.
fn print_usage_error(error: &clap::Error, words: &[OsString]) {
    let words = words.iter().map(|word| word.to_string_lossy());
    if !error.use_stderr() || !words.clone().any(|word| word.contains(is_unprintable)) {
        let _ = error.print();
        return;
    }
    let escaped = words.map(|word| OsString::from(printable(&word).as_ref()));
    let _ = match Invocation::parse(escaped) {
        Err(error) => error.print(),
        Ok(_) => writeln!(output::stderr(), "{}", error.render()),
    };
}

fn execute(invocation: Invocation, out: &mut dyn Write) -> Result<Exit, OpError> {
    let log_file = invocation.output.log_file.as_deref();
    output::start_logging(log_file, invocation.console())?;
    if invocation.console() == output::Console::Text {
        crate::disk::report_hangs_to(output::warn);
    }
    // A job runs in another working directory.
    if let Some(path) = log_file.and_then(|path| std::path::absolute(path).ok()) {
        crate::engine::set_job_log_file(path);
    }
    // Only the command's name is logged, because an argument can hold a secret.
    tracing::debug!(
        target: "krescue",
        version = env!("CARGO_PKG_VERSION"),
        command = invocation.name,
        pid = std::process::id(),
        "Starting"
    );
    let exit = match invocation.reference {
        Some(ReferenceCommand::Explain { code, json }) => {
            command::explain(code.as_deref(), json, out)?
        }
        Some(ReferenceCommand::Json | ReferenceCommand::Options) => {
            out.write_all(
                help::topic(&invocation.name)
                    .unwrap_or_default()
                    .to_string()
                    .as_bytes(),
            )?;
            Exit::Ok
        }
        None => {
            warn_of_unused_topic_config(&invocation.args);
            if let Some(now) = invocation
                .args
                .global
                .now
                .filter(|now| (1..1_000_000_000).contains(&now.0))
            {
                output::warn(format!(
                    "--now {} is a number of milliseconds, which means {}.",
                    now.0,
                    now.rfc3339()
                ));
            }
            if !invocation.partition_paths.is_empty() {
                let context = Context::read(&invocation.args.global, Flags::default())?;
                check_partition_paths(&context, &invocation.partition_paths)?;
            }
            if let Some(incomplete) = &invocation.incomplete {
                return Ok(command::list_choices(incomplete, &invocation.args.global));
            }
            let unreported = warn_of_hidden_settings(&invocation.args);
            let exit = match invocation.added {
                Some(added) => dispatch_added(added, &invocation.args.global, out),
                None => dispatch(
                    invocation.args,
                    (
                        &invocation.cleanup,
                        &invocation.recover,
                        &invocation.replicas,
                    ),
                    invocation.story,
                    out,
                ),
            };
            exit.inspect_err(|_| unreported.iter().for_each(warn))?
        }
    };
    out.flush()?;
    Ok(exit)
}

/// Returns whether a command prints JSON lines that must end with a `summary`, even after an error.
fn prints_lines(command: &Command) -> bool {
    match command {
        Command::Scan(args) => args.json,
        Command::Recover(args) => args.json,
        Command::Watch(args) => args.json,
        Command::Truncate(args) => args.json,
        Command::Salvage(args) => args.json,
        Command::Undo(args) => args.json,
        Command::Metadata(args) => args.json,
        Command::Mirror(args) => args.json,
        Command::Volumes(args) => args.json,
        Command::Replicas(args) => args.json,
        Command::Cleanup(args) => args.json,
        Command::Segments(args) => args.json,
        Command::Preflight(args) => args.json,
        Command::Verify(args) => args.json,
        Command::Retention(args) => args.json,
        Command::DeleteRecords(args) => args.json,
        Command::Quota(args) => args.json,
        Command::Cordon(args) => args.json,
        Command::Move(args) => args.json,
        Command::Balance(args) => args.json,
        Command::Transactions(args) => args.json,
        _ => false,
    }
}

fn watch(args: &WatchArgs, global: &GlobalArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let context = Context::read(global, Flags::default())?;
    command::watch(&context, args, global.record.as_deref(), out)
}

/// Returns whether a command needs no warning about the files with settings, because it lists them among its findings.
fn lists_setting_findings(args: &Args) -> bool {
    matches!(
        args.command,
        Some(
            Command::Scan(_)
                | Command::Recover(_)
                | Command::Truncate(_)
                | Command::Salvage(_)
                | Command::Cleanup(_)
                | Command::Segments(_)
                | Command::Metadata(MetadataArgs {
                    command: MetadataCommand::Repair { .. } | MetadataCommand::Rebuild(_) | MetadataCommand::Quorum(_),
                    ..
                })
                // These two run on data of their own.
                | Command::Demo(_)
                | Command::Job(_)
        )
    )
}

/// Warns on standard error about unused lines of `--topic-config`, unless the command lists them among its findings.
fn warn_of_unused_topic_config(args: &Args) {
    if lists_setting_findings(args) {
        return;
    }
    // The command itself reports settings that cannot be read.
    let Ok(context) = Context::read(&args.global, Flags::default()) else {
        return;
    };
    for finding in topic_config_problems(&context) {
        warn(&finding);
    }
}

/// Warns about properties files whose encoding hides settings.
///
/// Most commands list the warning about `--config` among their findings. It is then returned, for the case that the
/// command fails before that.
fn warn_of_hidden_settings(args: &Args) -> Option<Finding> {
    let mm2 = match &args.command {
        Some(Command::Mirror(mirror)) => mirror.sources.mm2.as_deref(),
        _ => None,
    };
    mm2.into_iter()
        .flat_map(halted_connectors)
        .for_each(output::warn);
    let others = [args.global.command_config.as_deref(), mm2];
    for finding in others.into_iter().flatten().filter_map(hidden_settings) {
        warn(&finding);
    }
    let finding = hidden_settings(args.global.config.as_deref()?)?;
    if lists_setting_findings(args) || matches!(args.command, Some(Command::Preflight(_))) {
        return Some(finding);
    }
    warn(&finding);
    None
}

fn warn(finding: &Finding) {
    output::warn(format!("{}. {}", finding.text, finding.next).trim_end());
}

fn dispatch_added(
    command: AddedCommand,
    global: &GlobalArgs,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    let context = |quarantine| {
        let flags = Flags {
            quarantine,
            ..Flags::default()
        };
        Context::read(global, flags)
    };
    match command {
        AddedCommand::AcceptLoss(args) => {
            command::accept_loss(&context(args.quarantine.clone())?, &args, out)
        }
        AddedCommand::Evacuate(args) => {
            command::evacuate(&context(args.quarantine.clone())?, &args, out)
        }
        AddedCommand::Elect(args) => {
            let request = ClusterRequest::elect(args.partitions, args.broker);
            run_cluster_request(&context(None)?, &request, (&args.answers, args.json), out)
        }
        AddedCommand::Groups(args) => command::groups(&context(None)?, &args, out),
    }
}

fn dispatch(
    args: Args,
    (choices, donor, reassignment): (&CleanupChoiceArgs, &RecoverDonorArgs, &ReassignmentArgs),
    #[cfg_attr(not(feature = "tui"), expect(unused_variables))] story: Option<super::args::Story>,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    let global = &args.global;
    let context = |flags| Context::read(global, flags);
    let plain = || context(Flags::default());
    let with_rate = |rate, quarantine| {
        context(Flags {
            quarantine,
            rate,
            ..Flags::default()
        })
    };
    let with_quarantine = |quarantine| with_rate(None, quarantine);
    if global.record.is_some() && !matches!(args.command, None | Some(Command::Watch(_))) {
        return Err(OpError::usage(
            "--record works only with the dashboard and with `krescue watch`",
        ));
    }
    match args.command {
        Some(Command::Scan(args)) => command::scan(&with_rate(args.rate, None)?, &args, out),
        Some(Command::Recover(args)) => {
            let context = with_quarantine(args.quarantine.clone())?;
            command::recover(&context, (&args, donor), out)
        }
        Some(Command::Salvage(args)) => {
            command::salvage(&with_quarantine(args.quarantine.clone())?, &args, out)
        }
        Some(Command::Truncate(args)) => {
            command::truncate(&with_quarantine(args.quarantine.clone())?, &args, out)
        }
        Some(Command::Verify(args)) => {
            command::verify(&with_rate(args.rate, args.quarantine.clone())?, &args, out)
        }
        Some(Command::Preflight(args)) => {
            command::preflight(&with_quarantine(args.quarantine.clone())?, &args, out)
        }
        Some(Command::Undo(args)) => command::undo(&plain()?, &args, out),
        Some(Command::Metadata(args)) => {
            command::metadata(&with_quarantine(args.quarantine())?, &args, out)
        }
        Some(Command::Segments(args)) => command::segments(&plain()?, &args, out),
        Some(Command::Dump(args)) => {
            let depth = if args.records {
                DumpDepth::Records
            } else {
                DumpDepth::Batches
            };
            command::dump(&args.file, depth, args.json, out)
        }
        Some(Command::Export(args)) => command::export(&args, global),
        Some(Command::RescuePod(args)) => command::rescue_pod(&args, global, out),
        Some(Command::Status(args)) => command::status(&plain()?, &args, out),
        Some(Command::Cleanup(args)) => command::cleanup(
            &with_quarantine(args.quarantine.clone())?,
            (&args, choices),
            out,
        ),
        Some(Command::Volumes(args)) => command::volumes(&plain()?, &args, out),
        Some(Command::Replicas(args)) => command::replicas(&plain()?, (&args, reassignment), out),
        Some(Command::Watch(args)) => watch(&args, global, out),
        Some(Command::Replay(args)) => command::replay(&args, global, out),
        Some(Command::Retention(args)) => command::retention(&plain()?, &args, out),
        Some(Command::DeleteRecords(args)) => command::delete_records(&plain()?, &args, out),
        Some(Command::Quota(args)) => command::quota(&plain()?, &args, out),
        Some(Command::Move(args)) => command::move_replica(&plain()?, &args, out),
        Some(Command::Balance(args)) => command::balance(&plain()?, &args, out),
        Some(Command::Transactions(args)) => command::transactions(&plain()?, &args, out),
        Some(Command::Cordon(args)) => command::cordon(&plain()?, &args, out),
        Some(Command::Quarantine(args)) => {
            let context = context(Flags::default())?;
            match args.command {
                QuarantineCommand::Ls(args) => command::quarantine_ls(&context, &args, out),
                QuarantineCommand::Purge(args) => command::quarantine_purge(&context, &args, out),
            }
        }
        Some(Command::Mirror(args)) => command::mirror(&plain()?, &args, out),
        Some(Command::Audit(args)) => command::audit(&plain()?, &args, out),
        Some(Command::Jobs(args)) => command::jobs(&plain()?, &args, out),
        Some(Command::Stop(args)) => command::stop(&plain()?, &args, out),
        Some(Command::Job(args)) => command::job(&plain()?, &args),
        Some(Command::Completions(args)) => command::completions(&args, out),
        Some(Command::Man) => command::man(out),
        #[cfg(feature = "tui")]
        Some(Command::Demo(args)) => command::demo(&args, story, global),
        #[cfg(feature = "tui")]
        None if command::has_terminal() => {
            command::dashboard(context(Flags::default())?, global.record.clone(), None)
        }
        #[cfg(not(feature = "tui"))]
        Some(Command::Demo(_)) => Err(OpError::usage(
            "the demo needs the dashboard, which this build leaves out",
        )
        .hint("Build krescue with the default features, which include \"tui\".")),
        // Without a terminal there is no dashboard, so print the status.
        None => command::status(&plain()?, &StatusArgs::default(), out),
    }
}
