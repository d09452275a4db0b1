//! A parsed command line, and what it means for output.

use std::ffi::OsString;
use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};

use clap::error::ErrorKind;
use clap::{ArgMatches, ColorChoice, FromArgMatches as _, Parser};

use super::command::{Command, Incomplete};
use super::guesses::with_hint;
use super::shared::{DRY_RUN, NAMES};
use super::{GlobalArgs, OutputArgs};
use crate::cli::help;
use crate::cli::output::{Colored, Console, Heartbeat, Options, terminal_columns};
use crate::settings::{Flags, SYSTEM_FILE, Settings};
use crate::terms::TopicPartition;

/// Diagnose and recover a Kafka broker's storage, on the broker's host
#[derive(Debug, Parser)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
#[command(name = "krescue", version, max_term_width = 100)]
pub(in crate::cli) struct Invocation {
    #[command(flatten)]
    pub(in crate::cli) global: GlobalArgs,
    #[command(flatten)]
    pub(in crate::cli) output: OutputArgs,
    /// Without a command, the dashboard opens.
    #[command(subcommand)]
    pub(in crate::cli) command: Option<Command>,
    /// The command's name, or an empty string if none was given.
    #[arg(skip)]
    pub(in crate::cli) name: String,
    /// The partitions that were named by the path of their dir.
    #[arg(skip)]
    pub(in crate::cli) partition_paths: Vec<PathBuf>,
    /// The topics and partitions that narrow the command.
    #[arg(skip)]
    pub(in crate::cli) names: Vec<String>,
    #[arg(skip)]
    pub(in crate::cli) is_dry_run: bool,
    #[arg(skip)]
    json: bool,
}

impl Invocation {
    /// Parses the command line, whose first word is the program's name.
    pub(in crate::cli) fn parse(words: impl IntoIterator<Item = OsString>) -> Result<Self, clap::Error> {
        let words: Vec<OsString> = words.into_iter().flat_map(split_positional_alias).collect();
        let mut grammar = help::grammar();
        let words = super::words::normalize(&grammar, words)?;
        let matches = grammar.try_get_matches_from_mut(&words).or_else(|_| parse_with_help(&words))?;
        let names = matches.subcommand().and_then(|(_, it)| it.try_get_many::<String>(NAMES).ok()?);
        Ok(Self {
            name: matches.subcommand_name().unwrap_or_default().to_owned(),
            partition_paths: partition_paths(&matches),
            names: names.into_iter().flatten().cloned().collect(),
            is_dry_run: has_flag(&matches, DRY_RUN),
            json: has_flag(&matches, "json"),
            ..Self::from_arg_matches(&matches)?
        })
    }

    /// Like [`Self::parse`], but also accepts an [`Incomplete`] command.
    pub(in crate::cli) fn parse_leniently(words: &[OsString]) -> Result<Self, clap::Error> {
        Self::parse(words.to_vec()).or_else(|error| match error.kind() {
            ErrorKind::MissingRequiredArgument => Self::parse_incomplete(words).ok_or(error),
            _ => Err(error),
        })
    }

    fn parse_incomplete(words: &[OsString]) -> Option<Self> {
        let optional = |group| move |command: clap::Command| command.mut_group(group, |it| it.required(false));
        let parser = help::grammar()
            .mut_subcommand("undo", |undo| undo.mut_arg("plan", |it| it.required(false)))
            .mut_subcommand("cleanup", optional("goal"))
            .mut_subcommand("truncate", optional("TargetArgs"));
        let words = super::words::normalize(&parser, words.to_vec()).ok()?;
        let matches = parser.try_get_matches_from(words).ok()?;
        let (name, inner) = matches.subcommand()?;
        let incomplete = match name {
            "undo" => Incomplete::Undo,
            "cleanup" if !inner.contains_id(NAMES) => Incomplete::Cleanup(inner.get_one("on").cloned()),
            "truncate" => Incomplete::Truncate(inner.get_one("partition").cloned()?),
            _ => return None,
        };
        Some(Self {
            global: GlobalArgs::from_arg_matches(&matches).ok()?,
            output: OutputArgs::from_arg_matches(&matches).ok()?,
            command: Some(Command::Incomplete(incomplete)),
            name: name.to_owned(),
            partition_paths: partition_paths(&matches),
            names: Vec::new(),
            is_dry_run: false,
            json: false,
        })
    }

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
        if cfg!(feature = "tui") && has_dashboard && io::stdout().is_terminal() {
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
        let color = match self.output.color {
            // Text that is built for people also ends up in JSON strings.
            _ if self.json => Colored::Neither,
            ColorChoice::Always => Colored::Both,
            ColorChoice::Never => Colored::Neither,
            ColorChoice::Auto if no_color || !is_terminal => Colored::Neither,
            ColorChoice::Auto if io::stderr().is_terminal() => Colored::Both,
            ColorChoice::Auto => Colored::Stdout,
        };
        Options {
            verbosity: self.output.verbose,
            color,
            ascii: self.global.ascii || (is_terminal && terminal_needs_ascii()),
            columns: terminal_columns(io::stdout()),
        }
    }
}

/// Parses a command line that asks for help or is wrong, with the parser that has the texts for both.
fn parse_with_help(words: &[OsString]) -> Result<ArgMatches, clap::Error> {
    let mut parser = help::parser().color(color_for_help(words));
    if words.iter().any(|it| it == "-h") {
        parser = help::with_short_overview(parser);
    }
    parser.try_get_matches_from_mut(words).map_err(|error| with_hint(error, &parser, words))
}

/// Splits `--topic=orders` into two words, because such an alias takes no value of its own.
fn split_positional_alias(word: OsString) -> Vec<OsString> {
    match word.to_str().and_then(|text| text.split_once('=')) {
        Some((option, value)) if is_positional_alias(option) && !value.starts_with('-') => {
            vec![option.into(), value.into()]
        }
        _ => vec![word],
    }
}

fn is_positional_alias(option: &str) -> bool {
    let name = option.strip_prefix("--");
    help::POSITIONAL_ALIASES.iter().any(|(_, alias)| name == Some(*alias))
}

/// Finds `--color` before parsing, because clap prints help and usage errors instead of returning the options.
fn color_for_help(words: &[OsString]) -> ColorChoice {
    let mut words = words.iter().filter_map(|word| word.to_str());
    let value = words.find_map(|word| word.strip_prefix("--color"));
    let value = value.and_then(|rest| rest.strip_prefix('=').or_else(|| words.next()));
    value.and_then(|value| value.parse().ok()).unwrap_or_default()
}

/// Returns the values of all partition arguments that contain a directory.
fn partition_paths(matches: &ArgMatches) -> Vec<PathBuf> {
    let ids = matches.ids().map(clap::Id::as_str);
    let ids = ids.filter(|id| {
        matches!(*id, NAMES | "past_retention" | "decide")
            || matches!(matches.try_get_many::<TopicPartition>(id), Ok(Some(_)))
    });
    let values = ids.filter_map(|id| matches.get_raw(id)).flatten();
    let paths = values.map(|value| {
        // A decision has the form PARTITION=HOW.
        let decision = value.to_str().and_then(|text| text.rsplit_once('='));
        let decision = decision.filter(|(_, how)| !how.contains('/'));
        decision.map_or_else(|| PathBuf::from(value), |(path, _)| PathBuf::from(path))
    });
    let mut paths: Vec<_> = paths.filter(|path| path.components().count() > 1).collect();
    if let Some((_, inner)) = matches.subcommand() {
        paths.extend(partition_paths(inner));
    }
    paths
}

fn has_flag(matches: &ArgMatches, id: &str) -> bool {
    matches!(matches.try_get_one::<bool>(id), Ok(Some(true)))
        || matches.subcommand().is_some_and(|(_, inner)| has_flag(inner, id))
}

/// Returns the `ascii` setting, which follows the locale by default. The command reports settings that are invalid.
fn terminal_needs_ascii() -> bool {
    Settings::read(Path::new(SYSTEM_FILE), std::env::vars_os(), &Flags::default())
        .is_ok_and(|settings| settings.ascii.value)
}
