//! A parsed command line, and what it means for output.

use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};

use clap::{ColorChoice, Parser};

use super::GlobalArgs;
use super::command::Command;
use crate::cli::output::{Colored, Console, Heartbeat, Options, terminal_columns};
use crate::settings::{Flags, SYSTEM_FILE, Settings};

/// Diagnose and recover a Kafka broker's storage, on the broker's host
#[derive(Debug, Parser)]
#[command(name = "krescue", version, max_term_width = 100)]
pub(in crate::cli) struct Invocation {
    #[command(flatten)]
    pub(in crate::cli) global: GlobalArgs,
    /// Without a command, the dashboard opens.
    #[command(subcommand)]
    pub(in crate::cli) command: Option<Command>,
    /// The command's name, or an empty string if none was given.
    #[arg(skip)]
    pub(in crate::cli) name: String,
    /// The partitions that were named by the path of their dir.
    #[arg(skip)]
    pub(in crate::cli) partition_paths: Vec<PathBuf>,
    #[arg(skip)]
    pub(super) json: bool,
}

impl Invocation {
    /// Returns whether standard output carries data that `--ascii` must not change.
    pub(in crate::cli) fn prints_data(&self) -> bool {
        self.json
            || matches!(
                self.command,
                Some(Command::Dump(_) | Command::RescuePod(_) | Command::Completions(_) | Command::Man)
            )
    }

    /// Returns whether standard output has a format of its own, with its own escapes.
    pub(in crate::cli) fn is_for_programs(&self) -> bool {
        self.json || matches!(self.command, Some(Command::Completions(_) | Command::Man))
    }

    /// Returns whether the command prints JSON lines that must end with a `summary`, even after an error.
    pub(in crate::cli) fn ends_in_summary(&self) -> bool {
        self.json
            && !matches!(
                self.command,
                Some(
                    Command::Audit(_)
                        | Command::Dump(_)
                        | Command::Explain(_)
                        | Command::Export(_)
                        | Command::Jobs(_)
                        | Command::Quarantine(_)
                        | Command::Replay(_)
                        | Command::RescuePod(_)
                        | Command::Status(_)
                        | Command::Stop(_)
                )
            )
    }

    /// Returns for how long the command shows that it is working while it prints nothing else.
    pub(in crate::cli) fn heartbeat(&self) -> Option<Heartbeat> {
        match &self.command {
            _ if self.console() == Console::Dashboard => None,
            // These wait for input or for time to pass, or have no reader.
            Some(
                Command::Demo(_) | Command::Job(_) | Command::Prescan(_) | Command::Replay(_) | Command::RescuePod(_),
            ) => None,
            Some(Command::Balance(args)) if args.as_guard => None,
            // Its JSON report goes to standard error, and its records bypass the status line.
            Some(Command::Export(_)) if self.json || io::stdout().is_terminal() => None,
            Some(Command::Watch(_)) => Some(Heartbeat::UntilOutput),
            _ => Some(Heartbeat::Always),
        }
    }

    /// Returns whether the command opens the dashboard.
    pub(in crate::cli) fn console(&self) -> Console {
        let has_dashboard = match &self.command {
            None | Some(Command::Demo(_) | Command::Replay(_)) => true,
            Some(Command::Mirror(mirror)) => mirror.command.is_none(),
            Some(_) => false,
        };
        if has_dashboard && io::stdout().is_terminal() {
            Console::Dashboard
        } else {
            Console::Text
        }
    }

    /// Decides how text is shown, from the options, the environment and the terminal.
    pub(in crate::cli) fn output_options(&self) -> Options {
        let is_terminal = io::stdout().is_terminal();
        let no_color = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty())
            || std::env::var_os("TERM").is_some_and(|term| term == "dumb");
        let color = match self.global.color {
            // Text that is built for people also ends up in JSON strings.
            _ if self.json => Colored::Neither,
            ColorChoice::Always => Colored::Both,
            ColorChoice::Never => Colored::Neither,
            ColorChoice::Auto if no_color || !is_terminal => Colored::Neither,
            ColorChoice::Auto if io::stderr().is_terminal() => Colored::Both,
            ColorChoice::Auto => Colored::Stdout,
        };
        Options {
            verbosity: self.global.verbose,
            color,
            ascii: self.global.ascii || (is_terminal && terminal_needs_ascii()),
            columns: terminal_columns(io::stdout()),
        }
    }
}

/// Returns the `ascii` setting, which follows the locale by default. The command reports settings that are invalid.
fn terminal_needs_ascii() -> bool {
    Settings::read(Path::new(SYSTEM_FILE), std::env::vars_os(), &Flags::default())
        .is_ok_and(|settings| settings.ascii.value)
}
