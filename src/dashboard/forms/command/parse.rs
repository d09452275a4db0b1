//! Parses and completes the `:` commands, such as `:truncate orders-1 100`, into the actions that keys also produce.
//!
//! Some take quoted words and the options of the command line. As there, the order of names and options is free.

use std::path::PathBuf;

use super::help::{self, COMMANDS, CommandHelp, help_of};
use crate::dashboard::action::{Action, FormKind, Operation, OperationTarget, PaneId};
use crate::dashboard::kit::{Sort, SortKey, column_named, names_containing};
use crate::dashboard::operation::{self, admin};
use crate::dashboard::panes::mirror::state::MirrorColumn;
use crate::dashboard::panes::recovery::state::column::RecoveryColumn;
use crate::dashboard::panes::replicas::state::table::ReplicaColumn;
use crate::dashboard::query::{ReportCommand, ReportKind};
use crate::dashboard::selection::{self, find_partition};
use crate::dashboard::state::State;
use crate::dashboard::state::logs::row::{DirRow, LogId};
use crate::dashboard::state::logs::{NOT_A_PARTITION, PartitionDir};
use crate::plan::cleanup::{BackupChoice, CleanupGoal, CleanupRequest};
use crate::plan::salvage::{SalvageChoices, parse_transaction};
use crate::plan::{AdminRequest, HandOver, OnLoss, TruncationTarget, parse_partition};
use crate::present::cleanup::parse_target;
use crate::present::offline::request::{EvacuationRequest, Request};
use crate::terms::{LeaderEpoch, Offset};

const TRUNCATION_TARGETS: [&str; 5] = ["delete-from", "to-offset", "to-high-watermark", "to-last-stable", "to-epoch"];

pub(crate) fn parse(line: &str, state: &State) -> Result<Action, String> {
    let line = line.trim();
    let (name, rest) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
    let rest = rest.trim();
    if name == "filter" {
        return Ok(Action::SetFilter(rest.to_owned()));
    }
    if let Some(action) = parse_with_options(line, state)? {
        return Ok(action);
    }
    let words = rest.split_whitespace().filter(|word| !is_apply_flag(word));
    let words: Vec<&str> = words.map(help::without_dashes).collect();
    parse_plain(name, rest, &words, state).map_err(|why| {
        let option = words.iter().find(|word| word.starts_with("--") && help_of(name).is_some());
        option.map_or(why, |word| unknown_option(name, word))
    })
}

/// Returns the action of a command that takes plain words. `rest` is the text after its name, and `words` are the parts
/// of that. A name that is no command jumps to the matching topic or partition.
fn parse_plain(name: &str, rest: &str, words: &[&str], state: &State) -> Result<Action, String> {
    let action = match (name, words) {
        ("", []) => Action::Nothing,
        ("overview", []) => Action::ShowPane(PaneId::Overview),
        ("recovery", []) => Action::ShowPane(PaneId::Recovery),
        ("segments", []) => Action::ShowPane(PaneId::Segments),
        ("what-if", []) => Action::OpenWhatIf,
        ("settings", []) => Action::OpenTopicSettings,
        ("freed", []) => Action::ShowFreedSpace,
        ("volumes", []) => Action::ShowPane(PaneId::Volumes),
        ("volumes", ["cluster"]) => Action::ToggleClusterVolumes,
        ("free", []) => Action::OpenFreeSpace { target: None, dir: None },
        ("free", [size]) => Action::OpenFreeSpace { target: Some(parse_target(size)?), dir: None },
        ("free", [size, dir]) => {
            Action::OpenFreeSpace { target: Some(parse_target(size)?), dir: Some(log_dir(dir, state)?) }
        }
        ("cleanup", ["stale-files"]) => Action::Do(Operation::clean_up(CleanupGoal::Leftovers)),
        ("cleanup", ["strays"]) => Action::Do(Operation::clean_up(CleanupGoal::Strays)),
        ("cleanup", ["past-retention", topics @ ..]) => {
            let topics = topics.iter().map(|topic| (*topic).to_owned()).collect();
            Action::Do(Operation::clean_up(CleanupGoal::PastRetention(topics)))
        }
        ("shorten", []) => shorten_action(state, BackupChoice::Kept)?,
        ("shorten", ["no-copies"]) => shorten_action(state, BackupChoice::None)?,
        ("replicas", []) => Action::ShowPane(PaneId::Replicas),
        ("mirror", []) => Action::ShowPane(PaneId::Mirror),
        ("failover", []) => Action::PreviewFailover,
        ("failover", words) => Action::Do(Operation::Failover(admin::parse_failover(words, state)?)),
        ("log", []) => Action::ShowPane(PaneId::Log),
        ("scan", []) => Action::Do(Operation::Scan),
        ("verify", []) => Action::Do(Operation::Verify(OperationTarget::All)),
        ("verify", ["marked"]) => Action::Do(Operation::Verify(OperationTarget::Marked)),
        ("verify", ["skipped"]) => Action::Do(Operation::VerifySkipped),
        ("verify", [name]) => Action::Do(Operation::Verify(dir_or_partition(name, state)?)),
        ("preflight", []) => Action::Do(Operation::Preflight),
        ("recover", []) => Action::Do(Operation::Recover(OperationTarget::All)),
        ("recover", ["marked"]) => Action::Do(Operation::Recover(OperationTarget::Marked)),
        ("recover", [name]) => Action::Do(Operation::Recover(dir_or_partition(name, state)?)),
        ("fix", []) | ("preflight", ["fix"]) => Action::Do(Operation::plan(Request::Fix)),
        ("metadata", []) => Action::Do(Operation::plan(Request::metadata_repair())),
        ("accept-loss", []) => Action::OpenForm(FormKind::AcceptLoss),
        ("evacuate", []) => Action::OpenForm(FormKind::Evacuate),
        ("elect", []) => Action::OpenForm(FormKind::ElectAll),
        ("plan", []) => Action::Do(Operation::ShowPlan),
        ("hand-over", [word]) => Action::SetHandOver(parse_hand_over(word)?),
        ("balance", []) => Action::Do(Operation::Balance),
        ("salvage", words) => repair_action(words, OnLoss::Salvage, state)?,
        ("like-kafka", words) => repair_action(words, OnLoss::LikeKafka, state)?,
        ("set-aside", words) => repair_action(words, OnLoss::SetAside, state)?,
        ("cut-here", words) => repair_action(words, OnLoss::CutHere, state)?,
        // `:keep` decides to leave the damage in place, whereas `:leave` only postpones the decision.
        ("keep", words) => repair_action(words, OnLoss::Leave, state)?,
        ("truncate", []) => Action::OpenForm(FormKind::Truncate),
        ("truncate", [name]) => Action::Do(Operation::AskTruncateOffset(partition_id(&[*name], state)?)),
        ("retention", []) => Action::OpenForm(FormKind::Retention),
        ("truncate", [name, to @ ..]) => {
            Action::Do(Operation::Truncate(partition_id(&[*name], state)?, parse_truncation_target(to)?))
        }
        ("undo", []) => Action::Do(Operation::ListAppliedPlans),
        ("undo", [hash]) => Action::Do(Operation::plan(Request::Undo(parse_plan_hash(hash)?))),
        ("leave", words) => Action::Do(Operation::Postpone(partition_id(words, state)?)),
        ("stop", []) => Action::Do(Operation::StopWork),
        ("write", []) => Action::Do(Operation::EnableWrites),
        ("no-write", []) => Action::Do(Operation::DisableWrites),
        ("read-only", []) => Action::Do(Operation::LockReadOnly),
        ("sort", [column]) => parse_sort(state, column, None)?,
        ("sort", [column, order @ ("asc" | "desc")]) => parse_sort(state, column, Some(*order == "desc"))?,
        ("refresh", []) => Action::Refresh,
        ("freeze", []) => Action::ToggleFreeze,
        ("save", []) => Action::SaveScreen,
        ("record", []) => Action::ToggleRecording(None),
        ("record", _) => Action::ToggleRecording(Some(rest.into())),
        ("commands", []) => Action::OpenShellCommands,
        ("actions", []) => Action::OpenMenu,
        ("help", []) => Action::OpenHelp,
        ("quit", []) => Action::Quit,
        (name, words) if let Some(request) = admin::parse_command(name, words, state).transpose()? => {
            Action::Do(Operation::ChangeCluster(request))
        }
        (name, []) if find_partition(name, state).is_some() || is_topic(name, state) => Action::JumpTo(name.to_owned()),
        (name, _) if let Some(help) = help_of(name) => return Err(help.usage()),
        (name, []) => jump_to_match(name, state)?,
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

/// Returns the topics that contain `part`, or else the partitions. Tables write `*` for a prefix that topics share.
fn matching_names<'a>(part: &str, state: &'a State) -> Vec<&'a str> {
    let part = part.trim_start_matches('*');
    let found = names_containing(part, topics(state));
    if found.is_empty() {
        names_containing(part, state.world.logs.rows().map(|row| row.dir_name.as_str()))
    } else {
        found
    }
}

/// Goes to the only topic or partition whose name contains `part`.
fn jump_to_match(part: &str, state: &State) -> Result<Action, String> {
    match matching_names(part, state).as_slice() {
        [] => Err(format!("There is no command, topic or partition named {part}.")),
        [only] => Ok(Action::JumpTo((*only).to_owned())),
        several => Err(format!("{} names contain {part}. Press Tab to choose one.", several.len())),
    }
}

/// Returns the completions of `line`, as whole lines.
pub fn complete(line: &str, state: &State) -> Vec<String> {
    const MAX_COMPLETIONS: usize = 200;
    let partitions = || state.world.logs.rows().map(|row| row.dir_name.as_str());
    let lines = |command: &str, words: Vec<&str>| -> Vec<String> {
        words.into_iter().take(MAX_COMPLETIONS).map(|word| format!("{command} {word}")).collect()
    };
    let by_prefix = |command: &str, words: &mut dyn Iterator<Item = &str>, part: &str| {
        lines(command, words.filter(|word| word.starts_with(part)).collect())
    };
    let by_substring = |command: &str, names: &mut dyn Iterator<Item = &str>, part: &str| {
        lines(command, names_containing(part, names))
    };
    let Some((command, part)) = line.split_once(' ') else {
        let commands = COMMANDS.iter().map(|command| command.name).filter(|name| name.starts_with(line));
        // An empty line lists only the commands.
        let jumps = if line.is_empty() { Vec::new() } else { matching_names(line, state) };
        return commands.chain(jumps).take(MAX_COMPLETIONS).map(str::to_owned).collect();
    };
    let mut dirs = state.world.logs.dirs.iter().map(|dir| dir.label.as_str());
    match command {
        "recover" | "verify" => {
            let words = if command == "verify" { &["marked", "skipped"][..] } else { &["marked"] };
            let mut targets = dirs.chain(words.iter().copied());
            [by_prefix(command, &mut targets, part), by_substring(command, &mut partitions(), part)].concat()
        }
        "salvage" | "like-kafka" | "set-aside" | "cut-here" | "keep" | "leave" => {
            let undecided = state.world.logs.rows().filter(|row| row.open_decision().is_some());
            by_substring(command, &mut undecided.map(|row| row.dir_name.as_str()), part)
        }
        "records" | "export" | "delete-records" | "move" | "elect" => by_substring(command, &mut partitions(), part),
        "retention" | "transactions" => by_substring(command, &mut topics(state), part),
        "evacuate" => by_prefix(command, &mut dirs, part),
        "preflight" => by_prefix(command, &mut ["--stop", "--fix"].into_iter(), part),
        "truncate" => match part.split_once(' ') {
            None => by_substring(command, &mut partitions(), part),
            Some((name, to)) => by_prefix(&format!("{command} {name}"), &mut TRUNCATION_TARGETS.into_iter(), to),
        },
        "cleanup" => match part.split_once(' ') {
            None => by_prefix(command, &mut ["stale-files", "strays", "past-retention"].into_iter(), part),
            Some(("past-retention", topic)) => by_substring("cleanup past-retention", &mut topics(state), topic),
            Some(_) => Vec::new(),
        },
        "free" => match part.split_once(' ') {
            None => Vec::new(),
            Some((size, dir)) => by_prefix(&format!("{command} {size}"), &mut dirs, dir),
        },
        "failover" => by_prefix(command, &mut ["set", "restore"].into_iter(), part),
        "hand-over" => by_prefix(command, &mut ["none", "verify", "clean"].into_iter(), part),
        "sort" => by_prefix(command, &mut sort_columns(state).iter().map(String::as_str), part),
        _ => Vec::new(),
    }
}

/// Returns the action that deletes by the previewed limits while the broker is stopped.
fn shorten_action(state: &State, backup: BackupChoice) -> Result<Action, String> {
    let goal = operation::rules::previewed_cleanup(state);
    let goal = goal.ok_or("No retention limits are previewed. Press W to enter some.")?;
    Ok(Action::Do(Operation::CleanUp(Box::new(CleanupRequest { backup, ..CleanupRequest::new(goal) }))))
}

/// Returns the column names that `:sort` accepts in the pane in front.
fn sort_columns(state: &State) -> Vec<String> {
    let view = &state.view;
    match view.pane {
        PaneId::Volumes => view.volumes.columns().iter().copied().map(SortKey::command_name).collect(),
        PaneId::Replicas => ReplicaColumn::ALL.map(SortKey::command_name).to_vec(),
        PaneId::Mirror => view.mirror.page.columns().iter().copied().map(SortKey::command_name).collect(),
        _ => RecoveryColumn::ALL.map(SortKey::command_name).to_vec(),
    }
}

/// Returns the action that sorts the table of the pane in front by the column with this title.
pub(crate) fn sort_by_title(state: &State, title: &str) -> Option<Action> {
    let is_volume_open = state.view.volumes.open_dir.is_some();
    // These columns have another name in `:sort` than in the table.
    let name = match (state.view.pane, title) {
        (PaneId::Volumes, "LOG DIR") => "name",
        (PaneId::Volumes, "OTHER") => "foreign",
        (PaneId::Volumes, "SIZE") if is_volume_open => "length",
        (PaneId::Volumes, _) if is_volume_open && title.ends_with("DISK") => "bytes",
        (PaneId::Volumes, _) if title.ends_with("WRITE") => "written",
        _ => title,
    };
    let hyphenated = || parse_sort(state, &name.replace(' ', "-"), None);
    parse_sort(state, name, None).or_else(|_| hyphenated()).ok()
}

/// Parses `:sort`. Without `descending`, the column is sorted in its natural direction.
fn parse_sort(state: &State, name: &str, descending: Option<bool>) -> Result<Action, String> {
    let view = &state.view;
    let action = match view.pane {
        PaneId::Volumes => {
            column_named(view.volumes.columns(), name).map(|column| Action::SortVolumes(sort_by(column, descending)))
        }
        PaneId::Segments => return Err("Press < or > to sort this table, and o to reverse it.".to_owned()),
        PaneId::Replicas => ReplicaColumn::parse(name).map(|column| Action::SortReplicas(sort_by(column, descending))),
        PaneId::Mirror => {
            MirrorColumn::parse(&view.mirror.page, name).map(|column| Action::SortMirror(sort_by(column, descending)))
        }
        _ => RecoveryColumn::parse(name).map(|column| Action::SortPartitions(sort_by(column, descending))),
    };
    action
        .ok_or_else(|| format!("There is no column named {name}. The columns are: {}", sort_columns(state).join(", ")))
}

fn sort_by<C: SortKey>(column: C, descending: Option<bool>) -> Sort<C> {
    if descending.is_some_and(|descending| descending != column.descends()) {
        Sort::by(column).reversed()
    } else {
        Sort::by(column)
    }
}

fn repair_action(words: &[&str], on_loss: OnLoss, state: &State) -> Result<Action, String> {
    Ok(Action::Do(Operation::Repair(partition_id(words, state)?, on_loss)))
}

/// The words after a command's name.
#[derive(Debug, Default, PartialEq, Eq)]
struct Arguments<'a> {
    names: Vec<&'a str>,
    /// Each option without its dashes, and its value if it takes one.
    options: Vec<(&'a str, Option<&'a str>)>,
}

impl<'a> Arguments<'a> {
    /// `allowed` lists the options of `command`, separated by spaces. One that takes a value ends in `=`.
    fn parse(command: &str, allowed: &str, words: &'a [String]) -> Result<Self, String> {
        let mut parsed = Self::default();
        let mut words = words.iter().map(String::as_str);
        while let Some(word) = words.next() {
            let (name, value) = match word.strip_prefix("--") {
                Some(rest) => rest.split_once('=').map_or((rest, None), |(name, value)| (name, Some(value))),
                None => (word, None),
            };
            let option = allowed.split_whitespace().find(|option| option.trim_end_matches('=') == name);
            match option {
                Some(option) if option.ends_with('=') => {
                    let value = value.or_else(|| words.next().filter(|next_word| !next_word.starts_with("--")));
                    let value = value.ok_or_else(|| format!("Type a value after --{name}."))?;
                    parsed.options.push((name, Some(value)));
                }
                Some(_) if value.is_none() => parsed.options.push((name, None)),
                _ if is_apply_flag(word) => {}
                _ if word == "--" => parsed.names.extend(words.by_ref()),
                _ if word.starts_with("--") => return Err(unknown_option(command, word)),
                _ => parsed.names.push(word),
            }
        }
        Ok(parsed)
    }

    fn has(&self, option: &str) -> bool {
        self.options.iter().any(|&(name, _)| name == option)
    }

    fn values(&self, option: &str) -> impl Iterator<Item = &'a str> {
        let occurrences = self.options.iter().filter(move |&&(name, _)| name == option);
        occurrences.filter_map(|&(_, value)| value)
    }

    fn value(&self, option: &str) -> Option<&'a str> {
        self.values(option).last()
    }

    fn for_command_line(&self) -> impl Iterator<Item = String> {
        let options = self.options.iter().map(|(name, value)| match value {
            Some(value) => format!("--{name}={value}"),
            None => format!("--{name}"),
        });
        let end_of_options = self.names.iter().any(|name| name.starts_with('-')).then_some("--");
        let names = end_of_options.into_iter().chain(self.names.iter().copied());
        options.chain(names.map(str::to_owned))
    }
}

/// Returns the options of a command, as [`Arguments::parse`] takes them; `None` if it takes plain words.
fn options_of(command: &str) -> Option<&'static str> {
    Some(match command {
        "records" | "jobs" | "explain" | "mouse" => "",
        "quarantine" => "quarantine= rate=",
        "elect" => "broker=",
        "export" => "from-offset=",
        "audit" => "plan=",
        "preflight" => "stop grace= failed= fix",
        "groups" => "group= reset",
        "transactions" => "abort= start-offset=",
        "salvage" => {
            "from= bootstrap= bootstrap-server= no-other-copy transaction= keep-ambiguous drop-ambiguous accept-large-correction"
        }
        "evacuate" => "from= bootstrap= bootstrap-server= no-other-copy to=",
        _ => return None,
    })
}

/// Returns the action of a command that takes quoted words or options; `None` for any other command.
fn parse_with_options(line: &str, state: &State) -> Result<Option<Action>, String> {
    let plain = || line.split_whitespace().map(str::to_owned).collect();
    let words: Vec<String> = shlex::split(line).unwrap_or_else(plain);
    let Some((command, words)) = words.split_first() else { return Ok(None) };
    // `:retention keep` and `:quota keep` make a temporary change permanent. They are unrelated to `:keep`.
    if let Some(request) = admin::parse_keep(command, words, state) {
        return Ok(Some(Action::Do(Operation::ChangeCluster(request))));
    }
    if let Some(partition) = admin::move_without_target(command, words, state) {
        return Ok(Some(Action::Do(Operation::AskMoveTarget(partition.to_string()))));
    }
    let Some(options) = options_of(command) else { return Ok(None) };
    let args = Arguments::parse(command, options, words)?;
    if command == "mouse" && args.names.is_empty() {
        return Ok(Some(Action::ToggleMouse));
    }
    Ok(operation_with_options(command, args, state)?.map(Action::Do))
}

/// Returns the operation of a command with options; `None` leaves the command to the parser of plain words.
fn operation_with_options(command: &str, mut args: Arguments<'_>, state: &State) -> Result<Option<Operation>, String> {
    // A group may be named without `--group`, and `:quarantine` alone lists the backups.
    match command {
        "groups" => (args.options).extend(args.names.drain(..).map(|group| ("group", Some(group)))),
        "quarantine" if args.names.is_empty() => args.names.push("ls"),
        _ => {}
    }
    let partition = |words: &[&str]| {
        let logs = &state.world.logs;
        let row = logs.row(partition_id(words, state)?);
        let dir = row.and_then(|row| PartitionDir::of_row(logs, row));
        dir.ok_or_else(|| "This partition no longer exists.".to_owned())
    };
    let report = |kind| Operation::Report(ReportCommand::new(kind, args.for_command_line()));
    let names = args.names.as_slice();
    let has_options = !args.options.is_empty();
    Ok(Some(match (command, names) {
        ("records", _) => {
            let (name, offset_or_time) = names.split_at(names.len().min(1));
            Operation::ShowRecords(partition(name)?, offset_or_time.join(" "))
        }
        ("export", _) => {
            Operation::Export(partition(names)?, admin::parse_offset(args.value("from-offset").unwrap_or("0"))?)
        }
        ("audit", []) => report(ReportKind::Audit),
        ("jobs", []) => report(ReportKind::Jobs),
        ("quarantine", ["ls"]) => report(ReportKind::Quarantine),
        ("quarantine", ["save", topic @ ..]) => {
            let options = args.options.iter().map(|(name, value)| format!("--{name}={}", value.unwrap_or_default()));
            Operation::SaveDeleted(options.chain(topic.iter().map(ToString::to_string)).collect())
        }
        ("preflight", _) if args.has("fix") => return Ok(None),
        ("preflight", []) if args.has("stop") => report(ReportKind::SafeToStop),
        ("preflight", []) if args.has("failed") => report(ReportKind::FailedDir),
        ("explain", [_, ..]) => report(ReportKind::Explanation),
        ("groups", _) if args.has("reset") => {
            let groups = args.values("group").map(str::to_owned);
            Operation::ChangeCluster(AdminRequest::ResetGroups(groups.collect()))
        }
        ("groups", _) => report(ReportKind::Groups),
        ("transactions", _) => match (args.value("abort"), args.value("start-offset"), names) {
            (None, None, _) => report(ReportKind::Transactions),
            (Some(name), Some(start), []) | (Some(name), None, &[start]) => {
                let partition = parse_partition(name)?;
                let start_offset = admin::parse_offset(start)?;
                Operation::ChangeCluster(AdminRequest::AbortTransaction { partition, start_offset })
            }
            _ => return Ok(None),
        },
        ("elect", _) if has_options || !names.is_empty() => {
            let partitions: Result<_, _> = names.iter().map(|name| parse_partition(name)).collect();
            let broker = args.value("broker").map(parse_broker_id).transpose()?;
            Operation::ChangeCluster(AdminRequest::elect(partitions?, broker))
        }
        ("salvage", _) if has_options => {
            let partition = partition(names)?.partition().ok_or(NOT_A_PARTITION)?;
            plan_with_options(Request::Salvage(partition, salvage_choices(&args)?), &args)
        }
        ("evacuate", []) if !has_options => return Ok(None),
        ("evacuate", [] | [_]) => {
            let dir = match names.first() {
                Some(name) => log_dir(name, state)?,
                None => selection::selected_log_dir(state).ok_or("Name the log dir to evacuate.")?,
            };
            let targets = args.values("to").map(PathBuf::from).collect();
            let from = args.value("from").map(PathBuf::from);
            let evacuation = EvacuationRequest { source: dir, targets, from, no_other_copy: args.has("no-other-copy") };
            plan_with_options(Request::Evacuate(evacuation), &args)
        }
        _ => return Ok(None),
    }))
}

fn parse_broker_id(text: &str) -> Result<i32, &'static str> {
    let id = text.parse().ok().filter(|id| *id >= 0);
    id.ok_or("The broker id must be a whole number, 0 or more.")
}

fn plan_with_options(request: Request, args: &Arguments<'_>) -> Operation {
    let bootstrap = args.value("bootstrap").or(args.value("bootstrap-server"));
    Operation::PlanWithOptions { request: Box::new(request), bootstrap: bootstrap.map(str::to_owned) }
}

fn salvage_choices(args: &Arguments<'_>) -> Result<SalvageChoices, String> {
    let transactions: Result<_, _> = args.values("transaction").map(parse_transaction).collect();
    Ok(SalvageChoices {
        from: args.value("from").map(PathBuf::from),
        no_other_copy: args.has("no-other-copy"),
        accepts_large_correction: args.has("accept-large-correction"),
        keeps_ambiguous: args.has("keep-ambiguous"),
        drops_ambiguous: args.has("drop-ambiguous"),
        transactions: transactions.map_err(|why| format!("--transaction: {why}."))?,
    })
}

/// Returns the log dir of this label or path.
fn log_dir(name: &str, state: &State) -> Result<PathBuf, String> {
    let dir = match dir_or_partition(name, state) {
        Ok(OperationTarget::Dir(index)) => state.world.logs.dirs.get(index),
        _ => None,
    };
    dir.map(|dir| dir.path.clone()).ok_or_else(|| format!("There is no log dir named {name}."))
}

/// Parses the new end of a partition. The `to-` is optional, and a number alone is an offset.
pub(crate) fn parse_truncation_target(words: &[&str]) -> Result<TruncationTarget, String> {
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

fn parse_plan_hash(word: &str) -> Result<String, String> {
    let is_hash = word.len() >= 8 && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_hash
        .then(|| word.to_ascii_lowercase())
        .ok_or_else(|| format!("{word} is not a plan hash of at least 8 hex digits."))
}

fn parse_hand_over(word: &str) -> Result<HandOver, String> {
    match word {
        "none" => Ok(HandOver::None),
        "verify" => Ok(HandOver::Verify),
        "clean" => Ok(HandOver::Clean),
        _ => Err(format!("{word} is not none, verify or clean.")),
    }
}

fn dir_or_partition(name: &str, state: &State) -> Result<OperationTarget, String> {
    let dirs = &state.world.logs.dirs;
    let is_named = |dir: &DirRow| dir.label == name || dir.path.ends_with(name);
    if let Some(dir) = dirs.iter().position(is_named)
        && dirs.iter().filter(|dir| is_named(dir)).count() == 1
    {
        return Ok(OperationTarget::Dir(dir));
    }
    find_partition(name, state)
        .map(OperationTarget::Partition)
        .ok_or_else(|| format!("There is no log dir or partition named {name}."))
}

/// Returns the partition that `words` names, or the selected one if there is no word.
fn partition_id(words: &[&str], state: &State) -> Result<LogId, String> {
    match words {
        [] => selection::selected_partition(state)
            .or_else(|| if state.view.pane == PaneId::Overview { state.selected_partition_row() } else { None })
            .map(|row| row.id)
            .ok_or_else(|| "No partition is selected. Type its name after the command.".to_owned()),
        [name] => find_partition(name, state).ok_or_else(|| format!("There is no partition named {name}.")),
        _ => Err("Name only one partition.".to_owned()),
    }
}

/// Checks for a flag that is ignored here, because every plan can be applied after its confirmation.
fn is_apply_flag(word: &str) -> bool {
    matches!(word, "--apply" | "--execute")
}

fn unknown_option(command: &str, option: &str) -> String {
    let usage = help_of(command).map_or_default(CommandHelp::usage);
    format!("In the dashboard, {command} does not take {option}. {usage}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<String, String> {
        let words = shlex::split(line).unwrap();
        let parsed = Arguments::parse("salvage", "from= no-other-copy", &words)?;
        Ok(parsed.for_command_line().collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn the_order_and_the_spelling_of_options_are_free() {
        for line in [
            "t-0 --from /a=b --no-other-copy",
            "--from=/a=b t-0 --no-other-copy --apply",
            "from /a=b no-other-copy -- t-0",
        ] {
            assert_eq!(parsed(line).unwrap(), "--from=/a=b --no-other-copy t-0");
        }
    }

    #[test]
    fn an_option_is_never_taken_for_a_name_or_a_value_and_no_name_for_an_option() {
        for (line, named) in [
            ("t-0 --yes-to-all", "take --yes-to-all"),
            ("t-0 --no-other-copy=false", "take --no-other-copy=false"),
            ("t-0 --from --no-other-copy", "after --from"),
            ("t-0 --from", "after --from"),
        ] {
            assert!(parsed(line).unwrap_err().contains(named), "{line}");
        }
        assert_eq!(parsed("-- --apply").unwrap(), "-- --apply");
    }
}
