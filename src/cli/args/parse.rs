//! Turns the words of a command line into an [`Invocation`].

use std::ffi::OsString;
use std::path::PathBuf;

use clap::error::ErrorKind;
use clap::{ArgMatches, ColorChoice, FromArgMatches as _};

use super::GlobalArgs;
use super::command::{Command, Incomplete};
use super::guesses::with_hint;
use super::invocation::Invocation;
use super::words::{first_value, normalize};
use crate::cli::help;
use crate::terms::TopicPartition;

/// The id of the topics and partitions that narrow a command.
const NAMES: &str = "names";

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
    pub(in crate::cli) fn node_in(words: &[OsString]) -> Option<String> {
        let has_option = words.iter().any(|word| word.as_encoded_bytes().starts_with(b"--node"));
        has_option.then(|| first_value(&help::grammar(), words, "node"))?
    }

    /// Like [`Self::parse`], but also accepts an [`Incomplete`] command.
    pub(in crate::cli) fn parse_leniently(words: &[OsString]) -> Result<Self, clap::Error> {
        Self::parse(words.to_vec()).or_else(|error| match error.kind() {
            ErrorKind::MissingRequiredArgument => Self::parse_incomplete(words).ok_or(error),
            _ => Err(error),
        })
    }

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
            "undo" => Incomplete::Undo,
            "cleanup" if !inner.contains_id(NAMES) => Incomplete::Cleanup(inner.get_one("on").cloned()),
            "truncate" => Incomplete::Truncate(inner.get_one("partition").cloned()?),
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
    let mut parser = help::parser().color(color_for_help(words));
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
