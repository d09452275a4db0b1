//! Parses the command line, sets up output and logging, and dispatches to a command.
//!
//! A bare `undo`, `cleanup` or `truncate PARTITION` lists what the command can do on this broker. Such a command line
//! is still a usage error. The list goes to standard error, and no plan is stored.

use std::ffi::OsString;
use std::io::{self, IsTerminal as _, Write};

use super::args::GlobalArgs;
use super::args::command::{Command, IncompleteCommand, Invocation};
use super::command::metadata::{MetadataArgs, MetadataCommand};
use super::command::{
    accept_loss, audit, balance, cleanup, completions, cordon, dashboard, delete_records, demo, dump, elect, evacuate,
    explain, export, groups, job, jobs, man, metadata, mirror, move_replica, preflight, prescan, quarantine, quota,
    recover, replay, replicas, rescue_pod, retention, salvage, scan, segments, status, stop, transactions, truncate,
    undo, verify, volumes, watch,
};
use super::context::choose_login;
use super::help;
use super::output::{self, AsciiWriter, EscapingWriter, IgnoreBrokenPipe, status_line};
use super::report::JsonReport;
use crate::host::encoding::encoding_warning;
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
    set_up_process();
    choose_node(Invocation::node_option_in(&words));
    let mut invocation = match Invocation::parse_allowing_incomplete(&words) {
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
    let mut out = open_stdout(&invocation, options.ascii);
    let heartbeat = invocation.heartbeat_mode().map(status_line::start_heartbeat);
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

/// Makes the process-wide settings. This must happen before any thread starts.
fn set_up_process() {
    if let Some(pod) = crate::host::pod::Pod::current() {
        pod.prepare_process();
    }
    // The static binary must not load the modules of `nsswitch.conf`. One of another glibc would crash it.
    crate::client::linking::use_built_in_lookups();
    if let Some(path) = crate::settings::tool_jvm_properties().get("-Djava.security.krb5.conf") {
        crate::client::use_kerberos_config(path.as_ref());
    }
    // Only the binary may run the clients of container engines. A program that uses the library runs none.
    crate::observe::container_engine::allow_engine_clients();
}

/// Returns standard output. In text for people, control characters are escaped, and a long report is *folded*: the
/// parts that the command has marked as optional are left out until it fits one page.
fn open_stdout(invocation: &Invocation, is_ascii: bool) -> Box<dyn Write> {
    let stdout = IgnoreBrokenPipe::new(io::BufWriter::new(status_line::stdout()));
    // The choices of an incomplete command go to standard error, where nothing would remove the marks for folding.
    let is_never_folded = matches!(invocation.command, Some(Command::Audit(_) | Command::Incomplete(_)));
    let folds = !(is_never_folded || output::verbose() || invocation.prints_verbatim_data());
    let stdout = output::FoldingWriter::new(stdout, folds);
    if is_ascii && !invocation.prints_verbatim_data() {
        Box::new(EscapingWriter(AsciiWriter(stdout)))
    } else if invocation.prints_machine_format() {
        Box::new(stdout)
    } else {
        Box::new(EscapingWriter(stdout))
    }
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

/// Starts logging, checks the shared options, runs the command and flushes its output.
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
    let warning_on_failure = check_options(invocation)?;
    let is_terminal = io::stdout().is_terminal();
    let exit = select_named_partitions(invocation).and_then(|()| match &invocation.command {
        Some(command) => dispatch(command, &invocation.global, out),
        None => run_without_command(&invocation.global, out).map_err(suggest_demo),
    });
    let exit = exit.inspect_err(|_| warning_on_failure.iter().for_each(warn_of_finding))?;
    // A report ends by repeating its verdict if that has scrolled off the screen.
    let flushed = if invocation.prints_verbatim_data() { out.flush() } else { output::verdict::flush_and_repeat(out) };
    // A terminal refuses the rest only after it has hung up, which is no failure of the command.
    flushed.or_else(|error| if is_terminal { Ok(()) } else { Err(error) })?;
    Ok(exit)
}

/// Adds the topics and partitions among the positional arguments to those that the command's options select.
fn select_named_partitions(invocation: &mut Invocation) -> Result<(), OpError> {
    let (names, selected) = match &mut invocation.command {
        Some(Command::Scan(args)) => (&args.names, &mut args.partition),
        Some(Command::Verify(args)) => (&args.names, &mut args.partition),
        Some(Command::Segments(args)) => (&args.names, &mut args.partition),
        Some(Command::Recover(args)) => (&args.names, &mut args.partition),
        Some(Command::Cleanup(args)) if !args.names.is_empty() => {
            let selected = args.past_retention.as_mut().ok_or_else(|| {
                OpError::usage("only cleanup --past-retention can be narrowed to a topic or partition")
                    .hint("With --free, --from-topic TOPIC names the topic that may lose valid records.")
            })?;
            selected.extend_from_slice(&args.names);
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
        SearchResult::find_leniently(&Context::read(global, SettingFlags::default())?)?;
    }
    warn_of_unused_topic_config(invocation);
    // The parser takes a number this small as milliseconds, which is probably not what the operator meant.
    if let Some(now) = global.now.filter(|now| (1..1_000_000_000).contains(&now.0)) {
        output::warn(format!("--now {} is a number of milliseconds, which means {}.", now.0, now.rfc3339()));
    }
    if !invocation.partition_paths.is_empty() {
        let context = Context::read(global, SettingFlags::default())?;
        check_partition_paths(&context, &invocation.partition_paths)?;
    }
    if global.record.is_some() && !matches!(command, None | Some(Command::Watch(_))) {
        let watch = CommandLine::watch();
        return Err(OpError::usage(format!("--record works only with the dashboard and with `{watch}`")));
    }
    Ok(warn_of_hidden_settings(invocation))
}

/// Returns whether a command needs no warning about the files with settings, because it lists them among its findings.
fn lists_setting_findings(invocation: &Invocation) -> bool {
    matches!(
        invocation.command,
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
fn warn_of_unused_topic_config(invocation: &Invocation) {
    if lists_setting_findings(invocation) {
        return;
    }
    // The command itself reports settings that cannot be read.
    if let Ok(context) = Context::read(&invocation.global, SettingFlags::default()) {
        topic_config_problems(&context).iter().for_each(warn_of_finding);
    }
}

/// Warns about properties files whose encoding hides settings, and about connectors in `--mm2` that are not running.
///
/// Most commands list the warning about `--config` among their findings. For those it is returned instead, to be
/// printed only if the command fails.
fn warn_of_hidden_settings(invocation: &Invocation) -> Option<Finding> {
    let mm2_file = match &invocation.command {
        Some(Command::Mirror(mirror)) => mirror.sources.mm2.as_deref(),
        _ => None,
    };
    mm2_file.into_iter().flat_map(halted_connectors).for_each(output::warn);
    let other_files = [invocation.global.command_config.as_deref(), mm2_file];
    for finding in other_files.into_iter().flatten().filter_map(encoding_warning) {
        warn_of_finding(&finding);
    }
    let finding = encoding_warning(invocation.global.config.as_deref()?)?;
    if lists_setting_findings(invocation) || matches!(invocation.command, Some(Command::Preflight(_))) {
        return Some(finding);
    }
    warn_of_finding(&finding);
    None
}

fn warn_of_finding(finding: &Finding) {
    output::warn(format!("{}. {}", finding.text, finding.next).trim_end());
}

/// Opens the dashboard, or prints the status if there is no terminal.
fn run_without_command(global: &GlobalArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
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

fn print_help_topic(name: &str, out: &mut dyn Write) -> Result<Exit, OpError> {
    out.write_all(help::topic_text(name).unwrap_or_default().to_string().as_bytes())?;
    Ok(Exit::Ok)
}

fn dispatch(command: &Command, global: &GlobalArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let with_flags =
        |rate, quarantine| Context::read(global, SettingFlags { quarantine, rate, ..SettingFlags::default() });
    let with_rate = |rate| with_flags(rate, None);
    let with_quarantine = |quarantine| with_flags(None, quarantine);
    let context = || with_flags(None, None);
    match command {
        Command::Scan(args) => scan::scan(&with_rate(args.rate)?, args, out),
        Command::Recover(args) => recover::recover(&with_quarantine(args.quarantine.clone())?, args, out),
        Command::Salvage(args) => salvage::salvage(&with_quarantine(args.quarantine.clone())?, args, out),
        Command::Truncate(args) => truncate::truncate(&with_quarantine(args.quarantine.clone())?, args, out),
        Command::Verify(args) => verify::verify(&with_flags(args.rate, args.quarantine.clone())?, args, out),
        Command::Preflight(args) => preflight::preflight(&with_quarantine(args.quarantine.clone())?, args, out),
        Command::Prescan(args) => prescan::prescan(&with_rate(args.rate)?, args, out),
        Command::Undo(args) => undo::undo(&context()?, args, out),
        Command::Metadata(args) => metadata::metadata(&with_quarantine(args.quarantine())?, args, out),
        Command::Segments(args) => segments::segments(&with_rate(args.rate)?, args, out),
        Command::Dump(args) => {
            let depth = if args.records { dump::DumpDepth::Records } else { dump::DumpDepth::Batches };
            dump::dump(&args.file, depth, args.json, out)
        }
        Command::Export(args) => export::export(&with_rate(args.rate)?, args),
        Command::RescuePod(args) => rescue_pod::rescue_pod(args, global, out),
        Command::Status(args) => status::status(&context()?, args, out),
        Command::Cleanup(args) => cleanup::cleanup(&with_quarantine(args.quarantine.clone())?, args, out),
        Command::Volumes(args) => volumes::volumes(&context()?, args, out),
        Command::Replicas(args) => replicas::replicas(&context()?, args, out),
        Command::Watch(args) => watch::watch(&context()?, args, global.record.as_deref(), out),
        Command::Replay(args) => replay::replay(args, global, out),
        Command::Retention(args) => retention::retention(&context()?, args, out),
        Command::DeleteRecords(args) => delete_records::delete_records(&context()?, args, out),
        Command::Quota(args) => quota::quota(&context()?, args, out),
        Command::Move(args) => move_replica::move_replica(&context()?, args, out),
        Command::Balance(args) => balance::balance(&context()?, args, out),
        Command::Transactions(args) => transactions::transactions(&context()?, args, out),
        Command::Cordon(args) => cordon::cordon(&context()?, args, out),
        Command::Quarantine(action) => quarantine::quarantine(action, global, out),
        Command::Mirror(args) => mirror::mirror(&context()?, args, out),
        Command::Audit(args) => audit::audit(&context()?, args, out),
        Command::Jobs(args) => jobs::jobs(&context()?, args, out),
        Command::Stop(args) => stop::stop(&context()?, args, out),
        Command::Job(args) => job::job(&context()?, args),
        Command::Completions(args) => completions::completions(args, help::grammar_with_help(), out),
        Command::Man => man::man(help::grammar_with_help(), out),
        Command::AcceptLoss(args) => accept_loss::accept_loss(&with_quarantine(args.quarantine.clone())?, args, out),
        Command::Evacuate(args) => evacuate::evacuate(&with_quarantine(args.quarantine.clone())?, args, out),
        Command::Elect(args) => elect::elect(&context()?, args, out),
        Command::Groups(args) => groups::groups(&context()?, args, out),
        Command::Explain(args) => explain::explain(&args.code, args.json, out),
        Command::Json => print_help_topic("json", out),
        Command::Options => print_help_topic("options", out),
        Command::Incomplete(incomplete) => Ok(list_choices(incomplete, global)),
        Command::Demo(args) => demo::demo(args, global),
    }
}

/// Lists what an incomplete command can do on this broker, and returns the exit code of a usage error.
fn list_choices(incomplete: &IncompleteCommand, global: &GlobalArgs) -> Exit {
    let (subcommand, choice) = match incomplete {
        IncompleteCommand::Undo => (Subcommand::Undo, "the plan to undo"),
        IncompleteCommand::Cleanup(_) => (Subcommand::Cleanup, "what to delete"),
        IncompleteCommand::Truncate(_) => (Subcommand::Truncate, "where to truncate"),
    };
    let err = &mut output::stderr();
    let _ = writeln!(err, "Choose {choice}.\n");
    let listed = Context::read(global, SettingFlags::default()).and_then(|context| match incomplete {
        IncompleteCommand::Undo => {
            quarantine::quarantine_ls(&context, &quarantine::LsArgs { json: false }, err).map(drop)
        }
        IncompleteCommand::Cleanup(log_dir) => cleanup::list_cleanups(&context, log_dir.as_deref(), err),
        IncompleteCommand::Truncate(partition) => truncate::list_truncations(&context, partition, err),
    });
    if let Err(error) = listed {
        let _ = error.write(err);
    }
    let _ = writeln!(err, "\nAll options: {}", CommandLine::from(subcommand).help());
    Exit::Usage
}
