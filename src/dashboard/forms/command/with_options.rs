//! Parses the `:` commands that take quoted words and the options of the command line.

use std::path::PathBuf;

use super::arguments::{log, log_dir};
use super::options::Arguments;
use crate::dashboard::action::{Action, Operation};
use crate::dashboard::operation::admin;
use crate::dashboard::query::{Report, ReportKind, Rescue, RescueSubject};
use crate::dashboard::selection;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::partition_dir::PartitionDir;
use crate::plan::salvage::choices::{SalvageChoices, parse_transaction};
use crate::plan::{AdminRequest, ClusterRequest, parse_partition};
use crate::terms::Offset;

/// Returns the options of a command, as [`Arguments::parse`] takes them; `None` if another module parses it.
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

/// Returns the action of a command line, or `None` for any other command.
pub(super) fn parse(line: &str, state: &State) -> Result<Option<Action>, String> {
    let plain = || line.split_whitespace().map(str::to_owned).collect();
    let words: Vec<String> = shlex::split(line).unwrap_or_else(plain);
    let Some((command, words)) = words.split_first() else {
        return Ok(None);
    };
    if let Some(request) = admin::parse_keep(command, words, state) {
        return Ok(Some(Action::Do(Operation::Change(request.into()))));
    }
    if let Some(partition) = admin::replica_to_move(command, words, state) {
        return Ok(Some(Action::Do(Operation::AskMove(partition.to_string()))));
    }
    let Some(options) = options_of(command) else {
        return Ok(None);
    };
    let given = Arguments::parse(command, options, words)?;
    if command == "mouse" && given.names.is_empty() {
        return Ok(Some(Action::ToggleMouse));
    }
    Ok(operation(command, given, state)?.map(Action::Do))
}

fn operation(command: &str, mut given: Arguments<'_>, state: &State) -> Result<Option<Operation>, String> {
    match command {
        "groups" => (given.options).extend(given.names.drain(..).map(|group| ("group", Some(group)))),
        "quarantine" if given.names.is_empty() => given.names.push("ls"),
        _ => {}
    }
    let partition = |words: &[&str]| {
        let logs = &state.world.logs;
        let row = logs.row(log(words, state)?);
        let dir = row.and_then(|row| PartitionDir::of_row(logs, row));
        dir.ok_or_else(|| "This partition no longer exists.".to_owned())
    };
    let report = |kind| Operation::Report(Report::new(kind, given.for_command_line()));
    let names = given.names.as_slice();
    let has_options = !given.options.is_empty();
    Ok(Some(match (command, names) {
        ("records", _) => {
            let (name, place) = names.split_at(names.len().min(1));
            Operation::Records(partition(name)?, place.join(" "))
        }
        ("export", _) => Operation::Export(partition(names)?, offset(given.value("from-offset").unwrap_or("0"))?),
        ("audit", []) => report(ReportKind::Audit),
        ("jobs", []) => report(ReportKind::Jobs),
        ("quarantine", ["ls"]) => report(ReportKind::Quarantine),
        ("quarantine", ["save", topic @ ..]) => {
            let options = given.options.iter().map(|(name, value)| format!("--{name}={}", value.unwrap_or_default()));
            Operation::SaveDeleted(options.chain(topic.iter().map(ToString::to_string)).collect())
        }
        ("preflight", _) if given.has("fix") => return Ok(None),
        ("preflight", []) if given.has("stop") => report(ReportKind::SafeToStop),
        ("preflight", []) if given.has("failed") => report(ReportKind::FailedDir),
        ("explain", [_, ..]) => report(ReportKind::Explanation),
        ("groups", _) if given.has("reset") => {
            let groups = given.values("group").map(str::to_owned);
            Operation::Change(ClusterRequest::ResetGroups(groups.collect()).into())
        }
        ("groups", _) => report(ReportKind::Groups),
        ("transactions", _) => match (given.value("abort"), given.value("start-offset"), names) {
            (None, None, _) => report(ReportKind::Transactions),
            (Some(name), Some(start), []) | (Some(name), None, &[start]) => {
                let abort =
                    AdminRequest::AbortTransaction { partition: parse_partition(name)?, start_offset: offset(start)? };
                Operation::Change(abort.into())
            }
            _ => return Ok(None),
        },
        ("elect", _) if has_options || !names.is_empty() => {
            let partitions: Result<_, _> = names.iter().map(|name| parse_partition(name)).collect();
            let broker = given.value("broker").map(broker_id).transpose()?;
            Operation::Change(ClusterRequest::elect(partitions?, broker).into())
        }
        ("salvage", _) if has_options => rescue(RescueSubject::Partition(partition(names)?), &given)?,
        ("evacuate", []) if !has_options => return Ok(None),
        ("evacuate", [] | [_]) => {
            let dir = match names.first() {
                Some(name) => log_dir(name, state)?,
                None => selection::selected_volume(state).ok_or("Name the log dir to evacuate.")?,
            };
            let targets = given.values("to").map(PathBuf::from).collect();
            rescue(RescueSubject::LogDir(dir, targets), &given)?
        }
        _ => return Ok(None),
    }))
}

fn broker_id(text: &str) -> Result<i32, &'static str> {
    let id = text.parse().ok().filter(|id| *id >= 0);
    id.ok_or("The broker id must be a whole number, 0 or more.")
}

fn offset(text: &str) -> Result<Offset, String> {
    let number = text.replace(',', "").parse().ok().filter(|number| *number >= 0);
    Ok(Offset(number.ok_or("The offset must be a whole number, 0 or more.")?))
}

fn rescue(subject: RescueSubject, given: &Arguments<'_>) -> Result<Operation, String> {
    let transactions = given.values("transaction").map(parse_transaction);
    let transactions: Result<_, _> = transactions.collect();
    let bootstrap = given.value("bootstrap").or(given.value("bootstrap-server"));
    Ok(Operation::Rescue(Rescue {
        subject,
        bootstrap: bootstrap.map(str::to_owned),
        choices: SalvageChoices {
            from: given.value("from").map(PathBuf::from),
            no_other_copy: given.has("no-other-copy"),
            accepts_large_correction: given.has("accept-large-correction"),
            keeps_ambiguous: given.has("keep-ambiguous"),
            drops_ambiguous: given.has("drop-ambiguous"),
            transactions: transactions.map_err(|why| format!("--transaction: {why}."))?,
        },
    }))
}
