//! Parses the command line, sets up output and logging, and dispatches to a command.
//!
//! A bare `undo`, `cleanup` or `truncate PARTITION` lists what the command can do on this broker. Such a command line
//! is still a usage error. The list goes to standard error, and no plan is stored.

use std::ffi::OsString;
use std::io::{self, IsTerminal as _, Write};

use super::args::GlobalArgs;
use super::args::command::{Command, Incomplete, Invocation};
use super::command::metadata::{MetadataArgs, MetadataCommand};
use super::command::{
    accept_loss, audit, balance, cleanup, completions, cordon, dashboard, delete_records, demo, dump, elect, evacuate,
    explain, export, groups, job, jobs, man, metadata, mirror, move_replica, preflight, prescan, quarantine, quota,
    recover, replay, replicas, rescue_pod, retention, salvage, scan, segments, status, stop, transactions, truncate,
    undo, verify, volumes, watch,
};
use super::context::choose_login;
use super::help;
use super::output::{self, AsciiWriter, IgnoreBrokenPipe, TextWriter, status_line};
use super::report::JsonReport;
use crate::host::encoding::hidden_settings;
use crate::host::names::{check_partition_paths, select_on_host};
use crate::host::topics::topic_config_problems;
use crate::host::{SearchResult, choose_node};
use crate::log::Finding;
use crate::ops::mirror::sources::halted_connectors;
use crate::ops::{Context, ErrorCode, Exit, OpError};
use crate::settings::SettingFlags;
use crate::terms::CommandLine;
use crate::terms::command_line::Subcommand;
use crate::terms::printable::{is_unprintable, printable};

/// Parses `words` (the program's name first), runs the command and prints any error. The result converts
/// into an [`ExitCode`](std::process::ExitCode).
pub fn run(words: impl IntoIterator<Item = OsString>) -> Exit {
    let words: Vec<OsString> = words.into_iter().collect();
    if let Some(pod) = crate::host::pod::Pod::of_session() {
        pod.enter();
    }
    // This must happen before any thread starts.
    crate::client::linking::use_built_in_lookups();
    if let Some(path) = crate::settings::jvm_properties().get("-Djava.security.krb5.conf") {
        crate::client::use_kerberos_config(path.as_ref());
    }
    crate::observe::container_engine::allow_engine_clients();
    choose_node(Invocation::node_in(&words));
    let mut invocation = match Invocation::parse_leniently(&words) {
        Ok(invocation) => invocation,
        Err(error) => {
            // clap reports `--help` and `--version` as errors with exit code 0.
            print_usage_error(&error, &words);
            return if error.exit_code() == 0 { Exit::Ok } else { Exit::Usage };
        }
    };
    let options = invocation.output_options();
    output::configure(options);
    crate::terms::rights::set_root(nix::unistd::geteuid().is_root());
    let stdout = IgnoreBrokenPipe::new(io::BufWriter::new(status_line::stdout()));
    // Output is cut to one page, except for the audit log and an incomplete command, whose choices go to standard
    // error.
    let is_whole = matches!(invocation.command, Some(Command::Audit(_) | Command::Incomplete(_)));
    let stdout = output::FoldingWriter::new(stdout, !(is_whole || output::verbose() || invocation.prints_data()));
    let mut out: Box<dyn Write> = if options.ascii && !invocation.prints_data() {
        Box::new(TextWriter(AsciiWriter(stdout)))
    } else if invocation.is_for_programs() {
        Box::new(stdout)
    } else {
        Box::new(TextWriter(stdout))
    };
    let heartbeat = invocation.heartbeat().map(status_line::start);
    let result = execute(&mut invocation, &words, &mut out);
    drop(heartbeat);
    let exit = result.unwrap_or_else(|error| {
        if invocation.ends_in_summary() {
            let _ = JsonReport::new(&mut out).end_with_error(&error);
        }
        let _ = out.flush();
        let _ = error.write(&mut output::stderr());
        error.exit
    });
    tracing::debug!(target: "krescue", code = exit.code(), "Exiting");
    if crate::disk::has_stuck_call() {
        let _ = out.flush();
        output::warn("krescue is done, but the kernel may keep its process until the disk answers.");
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

fn execute(invocation: &mut Invocation, words: &[OsString], out: &mut dyn Write) -> Result<Exit, OpError> {
    let log_file = invocation.global.log_file.as_deref();
    output::start_logging(log_file, invocation.console())?;
    if invocation.console() == output::Console::Text {
        crate::disk::report_hangs_to(output::warn);
    }
    // The job that applies a plan logs to the same file. It needs the absolute path, because it runs in another dir.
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
    choose_login(&invocation.global, invocation.console(), words)?;
    let unreported = check_options(invocation)?;
    let is_terminal = io::stdout().is_terminal();
    let exit = narrow(invocation).and_then(|()| match &invocation.command {
        Some(command) => dispatch(command, &invocation.global, out),
        None => without_command(&invocation.global, out).map_err(suggest_demo),
    });
    let exit = exit.inspect_err(|_| unreported.iter().for_each(warn))?;
    let ended = if invocation.prints_data() { out.flush() } else { output::verdict::finish(out) };
    // A terminal refuses the rest only after it has hung up, which is no failure of the command.
    ended.or_else(|error| if is_terminal { Ok(()) } else { Err(error) })?;
    Ok(exit)
}

/// Adds the topics and partitions among the plain arguments to the command's own selection.
fn narrow(invocation: &mut Invocation) -> Result<(), OpError> {
    let (names, selected) = match &mut invocation.command {
        Some(Command::Scan(args)) => (&args.names, &mut args.partition),
        Some(Command::Verify(args)) => (&args.names, &mut args.partition),
        Some(Command::Segments(args)) => (&args.names, &mut args.partition),
        Some(Command::Recover(args)) => (&args.names, &mut args.partition),
        Some(Command::Cleanup(args)) if !args.names.is_empty() => {
            let only = args.past_retention.as_mut().ok_or_else(|| {
                OpError::usage("only cleanup --past-retention can be narrowed to a topic or partition")
                    .hint("With --free, --from-topic TOPIC names the topic that may lose valid records.")
            })?;
            only.extend_from_slice(&args.names);
            return Ok(());
        }
        _ => return Ok(()),
    };
    if names.is_empty() {
        return Ok(());
    }
    select_on_host(&Context::read(&invocation.global, SettingFlags::default())?, names, selected)
}

/// Checks the options that all commands share. Returns a warning to print if the command fails.
fn check_options(invocation: &Invocation) -> Result<Option<Finding>, OpError> {
    let Invocation { global, command, .. } = invocation;
    if matches!(command, Some(Command::Explain(_) | Command::Json | Command::Options)) {
        return Ok(None);
    }
    // A wrong `--node` fails here, or a command that also works without a broker would ignore it. A job is exempt,
    // because it has its log dirs already.
    if global.node.is_some() && !matches!(command, Some(Command::Job(_))) {
        SearchResult::to_check(&Context::read(global, SettingFlags::default())?)?;
    }
    warn_of_unused_topic_config(invocation);
    if let Some(now) = global.now.filter(|now| (1..1_000_000_000).contains(&now.0)) {
        output::warn(format!("--now {} is a number of milliseconds, which means {}.", now.0, now.rfc3339()));
    }
    if !invocation.partition_paths.is_empty() {
        let context = Context::read(global, SettingFlags::default())?;
        check_partition_paths(&context, &invocation.partition_paths)?;
    }
    if global.record.is_some() && !matches!(command, None | Some(Command::Watch(_))) {
        return Err(OpError::usage(format!(
            "--record works only with the dashboard and with `{}`",
            CommandLine::watch()
        )));
    }
    Ok(warn_of_hidden_settings(invocation))
}

/// Returns whether a command needs no warning about the files with settings, because it lists them among its findings.
fn lists_setting_findings(args: &Invocation) -> bool {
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
fn warn_of_unused_topic_config(args: &Invocation) {
    if lists_setting_findings(args) {
        return;
    }
    // The command itself reports settings that cannot be read.
    let Ok(context) = Context::read(&args.global, SettingFlags::default()) else {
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
fn warn_of_hidden_settings(args: &Invocation) -> Option<Finding> {
    let mm2 = match &args.command {
        Some(Command::Mirror(mirror)) => mirror.sources.mm2.as_deref(),
        _ => None,
    };
    mm2.into_iter().flat_map(halted_connectors).for_each(output::warn);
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

/// Opens the dashboard, or prints the status if there is no terminal.
fn without_command(global: &GlobalArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let context = Context::read(global, SettingFlags::default())?;
    if dashboard::has_terminal() {
        return dashboard::show_host(context, global.record.clone());
    }
    status::status(&context, &status::StatusArgs::default(), out)
}

fn suggest_demo(error: OpError) -> OpError {
    if error.code == ErrorCode::BrokerNotFound {
        error.hint(format!("To try krescue on sample data, run: {}", CommandLine::demo()))
    } else {
        error
    }
}

fn print_topic(name: &str, out: &mut dyn Write) -> Result<Exit, OpError> {
    out.write_all(help::topic(name).unwrap_or_default().to_string().as_bytes())?;
    Ok(Exit::Ok)
}

fn dispatch(command: &Command, global: &GlobalArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let with_rate = |rate, quarantine| {
        let flags = SettingFlags { quarantine, rate, ..SettingFlags::default() };
        Context::read(global, flags)
    };
    let with_quarantine = |quarantine| with_rate(None, quarantine);
    let plain = || with_quarantine(None);
    match command {
        Command::Scan(args) => scan::scan(&with_rate(args.rate, None)?, args, out),
        Command::Recover(args) => recover::recover(&with_quarantine(args.quarantine.clone())?, args, out),
        Command::Salvage(args) => salvage::salvage(&with_quarantine(args.quarantine.clone())?, args, out),
        Command::Truncate(args) => truncate::truncate(&with_quarantine(args.quarantine.clone())?, args, out),
        Command::Verify(args) => verify::verify(&with_rate(args.rate, args.quarantine.clone())?, args, out),
        Command::Preflight(args) => preflight::preflight(&with_quarantine(args.quarantine.clone())?, args, out),
        Command::Prescan(args) => prescan::prescan(&with_rate(args.rate, None)?, args, out),
        Command::Undo(args) => undo::undo(&plain()?, args, out),
        Command::Metadata(args) => metadata::metadata(&with_quarantine(args.quarantine())?, args, out),
        Command::Segments(args) => segments::segments(&with_rate(args.rate, None)?, args, out),
        Command::Dump(args) => {
            let depth = if args.records { dump::DumpDepth::Records } else { dump::DumpDepth::Batches };
            dump::dump(&args.file, depth, args.json, out)
        }
        Command::Export(args) => export::export(&with_rate(args.rate, None)?, args),
        Command::RescuePod(args) => rescue_pod::rescue_pod(args, global, out),
        Command::Status(args) => status::status(&plain()?, args, out),
        Command::Cleanup(args) => cleanup::cleanup(&with_quarantine(args.quarantine.clone())?, args, out),
        Command::Volumes(args) => volumes::volumes(&plain()?, args, out),
        Command::Replicas(args) => replicas::replicas(&plain()?, args, out),
        Command::Watch(args) => watch::watch(&plain()?, args, global.record.as_deref(), out),
        Command::Replay(args) => replay::replay(args, global, out),
        Command::Retention(args) => retention::retention(&plain()?, args, out),
        Command::DeleteRecords(args) => delete_records::delete_records(&plain()?, args, out),
        Command::Quota(args) => quota::quota(&plain()?, args, out),
        Command::Move(args) => move_replica::move_replica(&plain()?, args, out),
        Command::Balance(args) => balance::balance(&plain()?, args, out),
        Command::Transactions(args) => transactions::transactions(&plain()?, args, out),
        Command::Cordon(args) => cordon::cordon(&plain()?, args, out),
        Command::Quarantine(action) => quarantine::quarantine(action, global, out),
        Command::Mirror(args) => mirror::mirror(&plain()?, args, out),
        Command::Audit(args) => audit::audit(&plain()?, args, out),
        Command::Jobs(args) => jobs::jobs(&plain()?, args, out),
        Command::Stop(args) => stop::stop(&plain()?, args, out),
        Command::Job(args) => job::job(&plain()?, args),
        Command::Completions(args) => completions::completions(args, help::documented(), out),
        Command::Man => man::man(help::documented(), out),
        Command::AcceptLoss(args) => accept_loss::accept_loss(&with_quarantine(args.quarantine.clone())?, args, out),
        Command::Evacuate(args) => evacuate::evacuate(&with_quarantine(args.quarantine.clone())?, args, out),
        Command::Elect(args) => elect::elect(&plain()?, args, out),
        Command::Groups(args) => groups::groups(&plain()?, args, out),
        Command::Explain(args) => explain::explain(&args.code, args.json, out),
        Command::Json => print_topic("json", out),
        Command::Options => print_topic("options", out),
        Command::Incomplete(incomplete) => Ok(list_choices(incomplete, global)),
        Command::Demo(args) => demo::demo(args, global),
    }
}

/// Lists what an incomplete command can do on this broker, and returns the exit code of a usage error.
fn list_choices(incomplete: &Incomplete, global: &GlobalArgs) -> Exit {
    let (subcommand, choice) = match incomplete {
        Incomplete::Undo => (Subcommand::Undo, "the plan to undo"),
        Incomplete::Cleanup(_) => (Subcommand::Cleanup, "what to delete"),
        Incomplete::Truncate(_) => (Subcommand::Truncate, "where to truncate"),
    };
    let err = &mut output::stderr();
    let _ = writeln!(err, "Choose {choice}.\n");
    let listed = Context::read(global, SettingFlags::default()).and_then(|context| match incomplete {
        Incomplete::Undo => quarantine::quarantine_ls(&context, &quarantine::LsArgs { json: false }, err).map(drop),
        Incomplete::Cleanup(on) => cleanup::list_cleanups(&context, on.as_deref(), err),
        Incomplete::Truncate(partition) => truncate::list_truncations(&context, partition, err),
    });
    if let Err(error) = listed {
        let _ = error.write(err);
    }
    let _ = writeln!(err, "\nAll options: {}", CommandLine::from(subcommand).help());
    Exit::Usage
}
