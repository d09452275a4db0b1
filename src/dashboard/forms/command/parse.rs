//! Parses and completes the `:` commands.

use std::path::PathBuf;

use super::arguments::{TRUNCATION_TARGETS, hand_over, log, log_dir, plan_hash, target, truncation_target};
use super::help::{COMMANDS, help_of};
use super::with_options;
use super::{help, options};
use crate::dashboard::action::{Action, FormKind, Operation, PaneId, Target};
use crate::dashboard::kit::{Direction, column_named, matching};
use crate::dashboard::operation;
use crate::dashboard::panes::mirror::columns::MirrorColumn;
use crate::dashboard::panes::mirror::state::MirrorSort;
use crate::dashboard::panes::recovery::state::column::LogColumn;
use crate::dashboard::panes::replicas::state::column::ReplicaColumn;
use crate::dashboard::panes::volumes::state::sort::VolumeColumn;
use crate::dashboard::selection::find_log;
use crate::dashboard::state::State;
use crate::plan::OnLoss;
use crate::present::cleanup::parse_target;
use crate::present::cleanup::request::{CleanupAsk, Copies};

/// Returns the action of a command, or an error message.
pub(crate) fn parse(line: &str, state: &State) -> Result<Action, String> {
    let line = line.trim();
    let (name, rest) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
    let rest = rest.trim();
    if name == "filter" {
        return Ok(Action::SetFilter(rest.to_owned()));
    }
    if let Some(action) = with_options::parse(line, state)? {
        return Ok(action);
    }
    let words = rest.split_whitespace().filter(|word| !options::is_implied(word));
    let words: Vec<&str> = words.map(help::without_dashes).collect();
    action(name, rest, &words, state).map_err(|why| {
        let option = words.iter().find(|word| word.starts_with("--") && help_of(name).is_some());
        option.map_or(why, |word| options::unknown_option(name, word))
    })
}

/// `rest` is the text after the command's name, and `words` are its parts.
fn action(name: &str, rest: &str, words: &[&str], state: &State) -> Result<Action, String> {
    let action = match (name, words) {
        ("", []) => Action::Nothing,
        ("overview", []) => Action::ShowPane(PaneId::Overview),
        ("recovery", []) => Action::ShowPane(PaneId::Recovery),
        ("segments", []) => Action::ShowPane(PaneId::Segments),
        ("what-if", []) => Action::OpenWhatIf,
        ("settings", []) => Action::OpenSettings,
        ("freed", []) => Action::ShowFreed,
        ("volumes", []) => Action::ShowPane(PaneId::Volumes),
        ("volumes", ["cluster"]) => Action::ClusterVolumes,
        ("free", []) => free(None, None),
        ("free", [size]) => free(Some(parse_target(size)?), None),
        ("free", [size, dir]) => free(Some(parse_target(size)?), Some(log_dir(dir, state)?)),
        ("cleanup", ["stale-files"]) => Action::Do(Operation::CleanUp(CleanupAsk::Leftovers)),
        ("cleanup", ["strays"]) => Action::Do(Operation::CleanUp(CleanupAsk::Strays)),
        ("cleanup", ["past-retention", topics @ ..]) => {
            let topics = topics.iter().map(|topic| (*topic).to_owned()).collect();
            Action::Do(Operation::CleanUp(CleanupAsk::PastRetention(topics)))
        }
        ("shorten", []) => shorten(state, Copies::Kept)?,
        ("shorten", ["no-copies"]) => shorten(state, Copies::None)?,
        ("replicas", []) => Action::ShowPane(PaneId::Replicas),
        ("mirror", []) => Action::ShowPane(PaneId::Mirror),
        ("failover", []) => Action::Failover,
        ("failover", words) => Action::Do(Operation::Failover(operation::failover::parse(words, state)?)),
        ("log", []) => Action::ShowPane(PaneId::Log),
        ("scan", []) => Action::Do(Operation::Scan),
        ("verify", []) => Action::Do(Operation::Verify(Target::All)),
        ("verify", ["marked"]) => Action::Do(Operation::Verify(Target::Marked)),
        ("verify", ["skipped"]) => Action::Do(Operation::VerifySkipped),
        ("verify", [of]) => Action::Do(Operation::Verify(target(of, state)?)),
        ("preflight", []) => Action::Do(Operation::Preflight),
        ("recover", []) => Action::Do(Operation::Recover(Target::All)),
        ("recover", ["marked"]) => Action::Do(Operation::Recover(Target::Marked)),
        ("recover", [of]) => Action::Do(Operation::Recover(target(of, state)?)),
        ("fix", []) | ("preflight", ["fix"]) => Action::Do(Operation::Mend),
        ("metadata", []) => Action::Do(Operation::RepairMetadata),
        ("accept-loss", []) => Action::OpenForm(FormKind::AcceptLoss),
        ("evacuate", []) => Action::OpenForm(FormKind::Evacuate),
        ("elect", []) => Action::OpenForm(FormKind::ElectAll),
        ("plan", []) => Action::Do(Operation::ShowPlan),
        ("hand-over", [word]) => Action::SetHandOver(hand_over(word)?),
        ("balance", []) => Action::Do(Operation::Balance),
        ("salvage", words) => decide(words, OnLoss::Salvage, state)?,
        ("like-kafka", words) => decide(words, OnLoss::LikeKafka, state)?,
        ("set-aside", words) => decide(words, OnLoss::SetAside, state)?,
        ("cut-here", words) => decide(words, OnLoss::CutHere, state)?,
        ("keep", words) => decide(words, OnLoss::Leave, state)?,
        ("truncate", []) => Action::OpenForm(FormKind::Truncate),
        ("truncate", [name]) => Action::Do(Operation::AskTruncate(log(&[*name], state)?)),
        ("retention", []) => Action::OpenForm(FormKind::Retention),
        ("truncate", [name, to @ ..]) => {
            let id = log(&[*name], state)?;
            Action::Do(Operation::Truncate(id, truncation_target(to)?))
        }
        ("undo", []) => Action::Do(Operation::ListKept),
        ("undo", [hash]) => Action::Do(Operation::Undo(plan_hash(hash)?)),
        ("leave", words) => Action::Do(Operation::Leave(log(words, state)?)),
        ("stop", []) => Action::Do(Operation::Stop),
        ("write", []) => Action::Do(Operation::Arm),
        ("no-write", []) => Action::Do(Operation::Disarm),
        ("read-only", []) => Action::Do(Operation::ReadOnly),
        ("sort", [column]) => sort(state, column, None)?,
        ("sort", [column, "asc"]) => sort(state, column, Some(false))?,
        ("sort", [column, "desc"]) => sort(state, column, Some(true))?,
        ("refresh", []) => Action::Refresh,
        ("freeze", []) => Action::Freeze,
        ("save", []) => Action::SaveScreen,
        ("record", []) => Action::Record(None),
        ("record", _) => Action::Record(Some(rest.into())),
        ("commands", []) => Action::OpenLines,
        ("actions", []) => Action::OpenActs,
        ("help", []) => Action::OpenHelp,
        ("quit", []) => Action::Quit,
        (name, words) if let Some(request) = operation::admin::parse(name, words, state).transpose()? => {
            Action::Do(Operation::Change(request.into()))
        }
        (name, []) if find_log(name, state).is_some() || is_topic(name, state) => Action::JumpTo(name.to_owned()),
        (name, _) if let Some(help) = help_of(name) => return Err(help.usage()),
        (name, []) => jump_to_part(name, state)?,
        (name, _) => return Err(format!("There is no command named {name}.")),
    };
    Ok(action)
}

fn topics(state: &State) -> impl Iterator<Item = &str> {
    state.world.logs.topics().iter().map(String::as_str)
}

fn is_topic(name: &str, state: &State) -> bool {
    topics(state).any(|topic| topic == name)
}

/// Returns the topics that contain `part`, or else the partitions. Tables write `*` for the prefix that the topics share.
fn places<'a>(part: &str, state: &'a State) -> Vec<&'a str> {
    let part = part.trim_start_matches('*');
    let found = matching(part, topics(state));
    if found.is_empty() { matching(part, state.world.logs.rows().map(|row| row.dir_name.as_str())) } else { found }
}

/// Goes to the only topic or partition whose name contains `part`.
fn jump_to_part(part: &str, state: &State) -> Result<Action, String> {
    match places(part, state).as_slice() {
        [] => Err(format!("There is no command, topic or partition named {part}.")),
        [only] => Ok(Action::JumpTo((*only).to_owned())),
        several => Err(format!("{} names contain {part}. Press Tab to choose one.", several.len())),
    }
}

/// Returns the completions of `line`, as whole lines.
pub fn complete(line: &str, state: &State) -> Vec<String> {
    const MAX_COMPLETIONS: usize = 200;
    let logs = || state.world.logs.rows().map(|row| row.dir_name.as_str());
    let lines = |command: &str, words: Vec<&str>| -> Vec<String> {
        words.into_iter().take(MAX_COMPLETIONS).map(|word| format!("{command} {word}")).collect()
    };
    let with = |command: &str, words: &mut dyn Iterator<Item = &str>, part: &str| {
        lines(command, words.filter(|word| word.starts_with(part)).collect())
    };
    let with_names =
        |command: &str, names: &mut dyn Iterator<Item = &str>, part: &str| lines(command, matching(part, names));
    let Some((command, part)) = line.split_once(' ') else {
        let commands = COMMANDS.iter().map(|command| command.name).filter(|name| name.starts_with(line));
        // An empty line lists only the commands.
        let jumps = if line.is_empty() { Vec::new() } else { places(line, state) };
        return commands.chain(jumps).take(MAX_COMPLETIONS).map(str::to_owned).collect();
    };
    let mut dirs = state.world.logs.dirs.iter().map(|dir| dir.label.as_str());
    match command {
        "recover" | "verify" => {
            let words = if command == "verify" { &["marked", "skipped"][..] } else { &["marked"] };
            let mut targets = dirs.chain(words.iter().copied());
            [with(command, &mut targets, part), with_names(command, &mut logs(), part)].concat()
        }
        "salvage" | "like-kafka" | "set-aside" | "cut-here" | "keep" | "leave" => {
            let asks = state.world.logs.rows();
            let asks = asks.filter(|row| row.open_ask().is_some());
            with_names(command, &mut asks.map(|row| row.dir_name.as_str()), part)
        }
        "records" | "export" | "delete-records" | "move" | "elect" => with_names(command, &mut logs(), part),
        "retention" | "transactions" => with_names(command, &mut topics(state), part),
        "evacuate" => with(command, &mut dirs, part),
        "preflight" => with(command, &mut ["--stop", "--fix"].into_iter(), part),
        "truncate" => match part.split_once(' ') {
            None => with_names(command, &mut logs(), part),
            Some((name, to)) => {
                let command = format!("{command} {name}");
                with(&command, &mut TRUNCATION_TARGETS.into_iter(), to)
            }
        },
        "cleanup" => match part.split_once(' ') {
            None => with(command, &mut ["stale-files", "strays", "past-retention"].into_iter(), part),
            Some((ask @ "past-retention", topic)) => with_names(&format!("{command} {ask}"), &mut topics(state), topic),
            Some(_) => Vec::new(),
        },
        "free" => match part.split_once(' ') {
            None => Vec::new(),
            Some((size, dir)) => with(&format!("{command} {size}"), &mut dirs, dir),
        },
        "failover" => with(command, &mut ["set", "restore"].into_iter(), part),
        "hand-over" => with(command, &mut ["none", "verify", "clean"].into_iter(), part),
        "sort" => {
            let columns = sort_columns(state);
            with(command, &mut columns.iter().map(String::as_str), part)
        }
        _ => Vec::new(),
    }
}

/// Returns the action that deletes by the previewed limits while the broker is stopped.
fn shorten(state: &State, copies: Copies) -> Result<Action, String> {
    let tried = operation::rules::tried(state, copies);
    let tried = tried.ok_or("No retention limits are previewed. Press W to enter some.")?;
    Ok(Action::Do(Operation::CleanUp(CleanupAsk::Shorten(tried))))
}

fn free(target: Option<u64>, dir: Option<PathBuf>) -> Action {
    Action::FreeSpace { target, dir }
}

/// Returns a column's heading as one word of a command.
fn column_name(column: VolumeColumn) -> String {
    column.title().to_ascii_lowercase().replace(' ', "-")
}

/// Returns the column names that `:sort` accepts in the pane in front.
fn sort_columns(state: &State) -> Vec<String> {
    let view = &state.view;
    match view.pane {
        PaneId::Volumes => view.volumes.columns().iter().copied().map(column_name).collect(),
        PaneId::Replicas => ReplicaColumn::ALL.map(|column| column.title().to_ascii_lowercase()).to_vec(),
        PaneId::Mirror => view.mirror.page.columns().iter().copied().map(MirrorColumn::command_name).collect(),
        _ => LogColumn::ALL.map(|column| column.title().to_ascii_lowercase()).to_vec(),
    }
}

/// Returns the action that sorts the table of the pane in front by the column with this title.
pub(crate) fn sort_by_title(state: &State, title: &str) -> Option<Action> {
    let is_of_files = state.view.volumes.open.is_some();
    let name = match (state.view.pane, title) {
        (PaneId::Volumes, "LOG DIR") => "name",
        (PaneId::Volumes, "OTHER") => "foreign",
        (PaneId::Volumes, "SIZE") if is_of_files => "length",
        (PaneId::Volumes, _) if is_of_files && title.ends_with("DISK") => "bytes",
        (PaneId::Volumes, _) if title.ends_with("WRITE") => "written",
        _ => title,
    };
    let hyphenated = || sort(state, &name.replace(' ', "-"), None);
    sort(state, name, None).or_else(|_| hyphenated()).ok()
}

/// Parses `:sort`. Without `descending`, the column is sorted in its natural direction.
fn sort(state: &State, name: &str, descending: Option<bool>) -> Result<Action, String> {
    let unknown = |name: &str| {
        let names = sort_columns(state).join(", ");
        format!("There is no column named {name}. The columns are: {names}")
    };
    let direction = |descends_by_default: bool| match descending {
        Some(wanted) if wanted != descends_by_default => Direction::Turned,
        _ => Direction::Natural,
    };
    match state.view.pane {
        PaneId::Volumes => {
            let columns = state.view.volumes.columns().iter().copied();
            let column = column_named(columns, name, column_name).ok_or_else(|| unknown(name))?;
            let direction = direction(column.descends());
            Ok(Action::SortVolumes { column, direction })
        }
        PaneId::Segments => Err("Press < or > to sort this table, and o to reverse it.".to_owned()),
        PaneId::Replicas => {
            let column = ReplicaColumn::parse(name).ok_or_else(|| unknown(name))?;
            let direction = direction(column.descends());
            Ok(Action::SortReplicas { column, direction })
        }
        PaneId::Mirror => {
            let column = MirrorColumn::parse(&state.view.mirror.page, name).ok_or_else(|| unknown(name))?;
            let direction = direction(column.descends());
            Ok(Action::SortMirror(MirrorSort { column, direction }))
        }
        _ => {
            let column = LogColumn::parse(name).ok_or_else(|| unknown(name))?;
            let direction = direction(column.descends());
            Ok(Action::SortBy { column, direction })
        }
    }
}

fn decide(words: &[&str], on_loss: OnLoss, state: &State) -> Result<Action, String> {
    Ok(Action::Do(Operation::Decide(log(words, state)?, on_loss)))
}
