//! Answers a guessed command or option with the one that does what was meant.

use std::ffi::OsString;
use std::path::Path;

use clap::error::{ContextKind, ContextValue, ErrorKind};

use crate::format::argument::parse_partition;
use crate::terms::shell;

/// The guessed words, and the hint for them.
const COMMANDS: [(&str, &str); 10] = [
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
const OPTIONS: [(&str, &str); 5] = [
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
pub(super) fn with_hint(mut error: clap::Error, root: &clap::Command, words: &[OsString]) -> clap::Error {
    let (context, known): (_, &[(&str, &str)]) = match error.kind() {
        ErrorKind::InvalidSubcommand => (ContextKind::InvalidSubcommand, &COMMANDS),
        ErrorKind::UnknownArgument => (ContextKind::InvalidArg, &OPTIONS),
        ErrorKind::ValueValidation => (ContextKind::InvalidValue, &[]),
        _ => return error,
    };
    let Some(word) = error.get(context).map(ToString::to_string) else {
        return error;
    };
    let applies = match context {
        ContextKind::InvalidSubcommand => {
            words.iter().take_while(|earlier| **earlier != *word).all(|earlier| root.find_subcommand(earlier).is_none())
        }
        ContextKind::InvalidValue => {
            error.get(ContextKind::InvalidArg).is_some_and(|arg| arg.to_string().contains("TOPIC[-N]"))
        }
        _ => true,
    };
    let guessed = known.iter().find(|(guesses, _)| guesses.split(' ').any(|guess| guess == word));
    if applies && let Some(hint) = guessed.map(|(_, hint)| (*hint).to_owned()).or_else(|| path_hint(&word)) {
        error.remove(ContextKind::SuggestedSubcommand);
        error.remove(ContextKind::SuggestedArg);
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![hint.into()]));
    }
    error
}

fn path_hint(word: &str) -> Option<String> {
    let path = Some(Path::new(word)).filter(|path| word.contains('/') || path.exists())?;
    let is_config =
        path.extension().is_some_and(|extension| extension == "properties") && !path.ends_with("meta.properties");
    let start = if is_config {
        "to open the broker of this file: krescue --config"
    } else if path.is_file() {
        "to decode this file: krescue dump"
    } else if parse_partition(word).is_ok() && !path.join("meta.properties").exists() {
        "to check this partition: krescue verify"
    } else {
        "to open this log dir: krescue --log-dirs"
    };
    Some(format!("{start} {}", shell::quote_path(path)))
}
