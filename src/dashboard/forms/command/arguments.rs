//! Parses the arguments that several `:` commands take.

use std::path::PathBuf;

use crate::dashboard::action::{PaneId, Target};
use crate::dashboard::selection;
use crate::dashboard::selection::find_log;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::row::{DirRow, LogId};
use crate::plan::{HandOver, TruncationTarget};
use crate::terms::{LeaderEpoch, Offset};

/// Returns the log dir of this label or path.
pub(super) fn log_dir(name: &str, state: &State) -> Result<PathBuf, String> {
    match target(name, state) {
        Ok(Target::Dir(dir)) => state.world.logs.dirs.get(dir).map(|dir| dir.path.clone()),
        _ => None,
    }
    .ok_or_else(|| format!("There is no log dir named {name}."))
}

/// The words that start a truncation target.
pub(super) const TRUNCATION_TARGETS: [&str; 5] =
    ["delete-from", "to-offset", "to-high-watermark", "to-last-stable", "to-epoch"];

/// Parses the new end of a partition. The `to-` is optional, and a number alone is an offset.
pub(crate) fn truncation_target(words: &[&str]) -> Result<TruncationTarget, String> {
    let invalid = |text: &str| format!("{text} is not a whole number of 0 or more.");
    let offset = |text: &str| match text.replace([',', '_'], "").parse() {
        Ok(value) if value >= 0 => Ok(TruncationTarget::Offset(Offset(value))),
        _ => Err(invalid(text)),
    };
    let (first, rest) = words.split_first().unwrap_or((&"", &[]));
    match (first.trim_start_matches("to-"), rest) {
        ("high-watermark", []) => Ok(TruncationTarget::HighWatermark),
        ("last-stable", []) => Ok(TruncationTarget::LastStable),
        ("delete-from" | "offset", [text]) => offset(text),
        ("epoch", [text]) => match text.parse() {
            Ok(value) if value >= 0 => Ok(TruncationTarget::Epoch(LeaderEpoch(value))),
            _ => Err(invalid(text)),
        },
        (_, []) if !first.starts_with(char::is_alphabetic) => offset(first),
        _ => Err("Expected an offset, high-watermark, last-stable or epoch N.".to_owned()),
    }
}

pub(super) fn plan_hash(word: &str) -> Result<String, String> {
    let is_hash = word.len() >= 8 && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_hash
        .then(|| word.to_ascii_lowercase())
        .ok_or_else(|| format!("{word} is not a plan hash of at least 8 hex digits."))
}

pub(super) fn hand_over(word: &str) -> Result<HandOver, String> {
    match word {
        "none" => Ok(HandOver::None),
        "verify" => Ok(HandOver::Verify),
        "clean" => Ok(HandOver::Clean),
        _ => Err(format!("{word} is not none, verify or clean.")),
    }
}

pub(super) fn target(name: &str, state: &State) -> Result<Target, String> {
    let dirs = &state.world.logs.dirs;
    let is_named = |dir: &DirRow| dir.label == name || dir.path.ends_with(name);
    if let Some(dir) = dirs.iter().position(is_named)
        && dirs.iter().filter(|dir| is_named(dir)).count() == 1
    {
        return Ok(Target::Dir(dir));
    }
    find_log(name, state).map(Target::Log).ok_or_else(|| format!("There is no log dir or partition named {name}."))
}

pub(super) fn log(words: &[&str], state: &State) -> Result<LogId, String> {
    match words {
        [] => selection::selected_partition(state)
            .or_else(|| if state.view.pane == PaneId::Overview { state.selected_log() } else { None })
            .map(|row| row.id)
            .ok_or_else(|| "No partition is selected. Type its name after the command.".to_owned()),
        [name] => find_log(name, state).ok_or_else(|| format!("There is no partition named {name}.")),
        _ => Err("Name only one partition.".to_owned()),
    }
}
