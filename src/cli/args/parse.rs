//! Turns the words of a command line into an [`Invocation`].
//!
//! A command or option that an operator may guess, such as `fsck` or `--force`, gets a hint that names the real one.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{ArgMatches, ColorChoice, FromArgMatches as _};

use super::GlobalArgs;
use super::command::{Command, IncompleteCommand, Invocation};
use super::words::{first_option_value, normalize};
use crate::cli::help;
use crate::format::argument::parse_partition;
use crate::terms::{TopicPartition, shell};

/// The id of the topics and partitions that narrow a command.
const NAMES_ID: &str = "names";

impl Invocation {
    /// Parses the command line, whose first word is the program's name.
    pub(in crate::cli) fn parse(words: impl IntoIterator<Item = OsString>) -> Result<Self, clap::Error> {
        let words: Vec<OsString> = words.into_iter().flat_map(split_positional_alias).collect();
        let mut grammar = help::grammar();
        let words = normalize(&grammar, words)?;
        let matches = grammar.try_get_matches_from_mut(&words).or_else(|_| parse_with_help(&words))?;
        Ok(Self {
            name: matches.subcommand_name().unwrap_or_default().to_owned(),
            partition_paths: partition_paths(&matches),
            json: has_flag(&matches, "json"),
            ..Self::from_arg_matches(&matches)?
        })
    }

    /// Returns the value of `--node`. Parsing needs it already, because it looks up the short names of log dirs.
    pub(in crate::cli) fn node_option_in(words: &[OsString]) -> Option<String> {
        let has_option = words.iter().any(|word| word.as_encoded_bytes().starts_with(b"--node"));
        if has_option { first_option_value(&help::grammar(), words, "node") } else { None }
    }

    pub(in crate::cli) fn parse_allowing_incomplete(words: &[OsString]) -> Result<Self, clap::Error> {
        Self::parse(words.to_vec()).or_else(|error| match error.kind() {
            ErrorKind::MissingRequiredArgument => Self::parse_incomplete(words).ok_or(error),
            _ => Err(error),
        })
    }

    /// Parses `undo`, `cleanup` or `truncate` without the argument that says what to change, so that the command can
    /// list the choices instead of a usage error.
    fn parse_incomplete(words: &[OsString]) -> Option<Self> {
        let optional = |group| move |command: clap::Command| command.mut_group(group, |group| group.required(false));
        let parser = help::grammar()
            .mut_subcommand("undo", |undo| undo.mut_arg("plan", |arg| arg.required(false)))
            .mut_subcommand("cleanup", optional("goal"))
            .mut_subcommand("truncate", optional("TargetArgs"));
        let words = normalize(&parser, words.to_vec()).ok()?;
        let matches = parser.try_get_matches_from(words).ok()?;
        let (name, inner) = matches.subcommand()?;
        let incomplete = match name {
            "undo" => IncompleteCommand::Undo,
            "cleanup" if !inner.contains_id(NAMES_ID) => IncompleteCommand::Cleanup(inner.get_one("on").cloned()),
            "truncate" => IncompleteCommand::Truncate(inner.get_one("partition").cloned()?),
            _ => return None,
        };
        Some(Self {
            global: GlobalArgs::from_arg_matches(&matches).ok()?,
            command: Some(Command::Incomplete(incomplete)),
            name: name.to_owned(),
            partition_paths: partition_paths(&matches),
            json: false,
        })
    }
}

/// Rewrites a command line as the parser does first.
#[cfg(feature = "testing")]
pub fn normalized(words: Vec<OsString>) -> Result<Vec<OsString>, clap::Error> {
    static PARSER: std::sync::LazyLock<clap::Command> = std::sync::LazyLock::new(help::grammar);
    normalize(&PARSER, words)
}

/// Parses a command line that asks for help or is wrong, with the parser that has the texts for both.
fn parse_with_help(words: &[OsString]) -> Result<ArgMatches, clap::Error> {
    let mut parser = help::parser_for_help().color(color_for_help(words));
    if words.iter().any(|word| word == "-h") {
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

/// Returns the partitions that were named by a path with a parent directory, so that the path can be checked later.
fn partition_paths(matches: &ArgMatches) -> Vec<PathBuf> {
    let ids = matches.ids().map(clap::Id::as_str).filter(|id| {
        matches!(*id, NAMES_ID | "past_retention" | "decide")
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

/// The commands that an operator may guess, separated by spaces, and the hint for them.
const GUESSED_COMMANDS: [(&str, &str); 10] = [
    (
        "check fsck doctor diagnose",
        "krescue preflight checks whether the broker may start; krescue verify checks every batch",
    ),
    (
        "repair fix rescue",
        "krescue preflight names the repair that is needed; krescue recover plans the one after a crash",
    ),
    ("lag isr urp", "krescue replicas shows the lag of replicas, and krescue groups that of consumers"),
    ("health info describe", "krescue status shows the state of the broker"),
    ("df du disk disks space usage", "krescue volumes shows what fills the disks"),
    ("free clean prune purge delete", "krescue cleanup lists the ways to free space"),
    ("ls list topics partitions", "krescue segments lists the topics of this broker"),
    ("rollback revert restore", "krescue undo lists the plans that can be undone"),
    ("start restart", "krescue preflight checks whether the broker may start; krescue watch follows its startup"),
    ("dashboard tui ui top", "krescue without a command opens the dashboard"),
];
/// The options that an operator may guess, and the hint for them.
const GUESSED_OPTIONS: [(&str, &str); 5] = [
    (
        "--delete-from --delete-after --delete-before --delete-before-time",
        "truncate --delete-from deletes the newest records, and delete-records --delete-before the oldest",
    ),
    ("-o --output --format", "for JSON, add --json after the command"),
    ("-y -f --force", "a plan is applied with --apply; scripts confirm it with --yes-to-all"),
    ("-t --topic --topics", "a command that can be narrowed takes the topic without an option: krescue scan orders"),
    ("--dry-run", "a command that has a plan takes --dry-run after its name: krescue recover --dry-run"),
];

/// Replaces clap's suggestions, which go by spelling, if the meaning of the wrong word is known.
fn with_hint(mut error: clap::Error, root: &clap::Command, words: &[OsString]) -> clap::Error {
    let (word_kind, hints): (_, &[(&str, &str)]) = match error.kind() {
        ErrorKind::InvalidSubcommand => (ContextKind::InvalidSubcommand, &GUESSED_COMMANDS),
        ErrorKind::UnknownArgument => (ContextKind::InvalidArg, &GUESSED_OPTIONS),
        ErrorKind::ValueValidation => (ContextKind::InvalidValue, &[]),
        _ => return error,
    };
    let Some(word) = error.get(word_kind).map(ToString::to_string) else {
        return error;
    };
    // A guessed command gets a hint only before any real one, and a value only in the place of a topic or partition.
    let hint_fits = match word_kind {
        ContextKind::InvalidSubcommand => {
            words.iter().take_while(|earlier| **earlier != *word).all(|earlier| root.find_subcommand(earlier).is_none())
        }
        ContextKind::InvalidValue => {
            error.get(ContextKind::InvalidArg).is_some_and(|arg| arg.to_string().contains("TOPIC[-N]"))
        }
        _ => true,
    };
    let guessed = hints.iter().find(|(guesses, _)| guesses.split(' ').any(|guess| guess == word));
    if hint_fits && let Some(hint) = guessed.map(|(_, hint)| (*hint).to_owned()).or_else(|| path_hint(&word)) {
        error.remove(ContextKind::SuggestedSubcommand);
        error.remove(ContextKind::SuggestedArg);
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![hint.into()]));
    }
    error
}

/// Returns the command that fits a path which was typed in the wrong place, such as `krescue dump` for a file.
fn path_hint(word: &str) -> Option<String> {
    let path = Some(Path::new(word)).filter(|path| word.contains('/') || path.exists())?;
    let is_config =
        path.extension().is_some_and(|extension| extension == "properties") && !path.ends_with("meta.properties");
    let hint = if is_config {
        "to open the broker of this file: krescue --config"
    } else if path.is_file() {
        "to decode this file: krescue dump"
    } else if parse_partition(word).is_ok() && !path.join("meta.properties").exists() {
        "to check this partition: krescue verify"
    } else {
        "to open this log dir: krescue --log-dirs"
    };
    Some(format!("{hint} {}", shell::quote_path(path)))
}
