//! The commands for which [`Action`](crate::dashboard::action::Action) has no variant. Their line is carried as text until they run.

use std::path::PathBuf;

use super::arguments::{log, log_dir};
use super::options::Arguments;
use crate::dashboard::query::{Report, Rescue, RescueSubject};
use crate::dashboard::state::State;
use crate::dashboard::state::logs::partition_dir::PartitionDir;
use crate::dashboard::{operation, selection};
use crate::plan::salvage::choices::{SalvageChoices, parse_transaction};
use crate::plan::{AdminRequest, ClusterRequest, parse_partition};
use crate::terms::Offset;
use crate::terms::TopicPartition;

#[derive(Debug, Clone)]
pub(crate) enum Task {
    /// Opens the viewer, at an offset or a time if the text is not empty.
    Records(PartitionDir, String),
    Export(PartitionDir, Offset),
    Report(Report),
    /// Runs `quarantine save` with these arguments.
    Save(Vec<String>),
    Rescue(Rescue),
    Cluster(ClusterRequest),
    Admin(AdminRequest),
    /// Opens the form that moves the replica of this broker.
    Move(TopicPartition, i32),
    Mouse,
}

/// Returns the options of a command, as [`Arguments::parse`] takes them; `None` if the command is never a task.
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

/// Returns the task of a command line, or `None` for any other command.
pub(crate) fn parse_task(line: &str, state: &State) -> Option<Result<Task, String>> {
    let plain = || line.split_whitespace().map(str::to_owned).collect();
    let words: Vec<String> = shlex::split(line).unwrap_or_else(plain);
    let (command, words) = words.split_first()?;
    if let Some(request) = operation::admin::parse_keep(command, words, state) {
        return Some(Ok(Task::Cluster(request)));
    }
    if let Some((partition, broker)) = operation::admin::replica_to_move(command, words, state) {
        return Some(Ok(Task::Move(partition, broker)));
    }
    let arguments = Arguments::parse(command, options_of(command)?, words);
    arguments.and_then(|it| task(command, it, state)).transpose()
}

fn task(command: &str, mut given: Arguments<'_>, state: &State) -> Result<Option<Task>, String> {
    match command {
        "groups" => (given.options).extend(given.names.drain(..).map(|it| ("group", Some(it)))),
        "quarantine" if given.names.is_empty() => given.names.push("ls"),
        _ => {}
    }
    let partition = |words: &[&str]| {
        let logs = &state.world.logs;
        let row = logs.row(log(words, state)?);
        let dir = row.and_then(|row| PartitionDir::of_row(logs, row));
        dir.ok_or_else(|| "This partition no longer exists.".to_owned())
    };
    let report = |title| {
        let arguments = [command.to_owned()].into_iter().chain(given.for_command_line()).collect();
        Task::Report(Report { title, arguments })
    };
    let (names, has_options) = (given.names.as_slice(), !given.options.is_empty());
    Ok(Some(match (command, names) {
        ("records", _) => {
            let (name, place) = names.split_at(names.len().min(1));
            Task::Records(partition(name)?, place.join(" "))
        }
        ("export", _) => Task::Export(partition(names)?, offset(given.value("from-offset").unwrap_or("0"))?),
        ("audit", []) => report("Audit"),
        ("jobs", []) => report("Jobs"),
        ("quarantine", ["ls"]) => report("Quarantine"),
        ("quarantine", ["save", topic @ ..]) => {
            let options = given.options.iter().map(|(name, value)| format!("--{name}={}", value.unwrap_or_default()));
            Task::Save(options.chain(topic.iter().map(ToString::to_string)).collect())
        }
        ("preflight", _) if given.has("fix") => return Ok(None),
        ("preflight", []) if given.has("stop") => report("Is it safe to stop?"),
        ("preflight", []) if given.has("failed") => report("A failed log dir"),
        ("explain", [_, ..]) => report("Explanation"),
        ("groups", _) if given.has("reset") => {
            let groups = given.values("group").map(str::to_owned);
            Task::Cluster(ClusterRequest::ResetGroups(groups.collect()))
        }
        ("groups", _) => report("Consumer groups"),
        ("transactions", _) => match (given.value("abort"), given.value("start-offset"), names) {
            (None, None, _) => report("Transactions"),
            (Some(name), Some(start), []) | (Some(name), None, &[start]) => {
                Task::Admin(AdminRequest::AbortTransaction {
                    partition: parse_partition(name)?,
                    start_offset: offset(start)?,
                })
            }
            _ => return Ok(None),
        },
        ("elect", _) if has_options || !names.is_empty() => {
            let partitions: Result<_, _> = names.iter().map(|it| parse_partition(it)).collect();
            let broker = given.value("broker").map(broker_id).transpose()?;
            Task::Cluster(ClusterRequest::elect(partitions?, broker))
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
        ("mouse", []) => Task::Mouse,
        _ => return Ok(None),
    }))
}

fn broker_id(text: &str) -> Result<i32, &'static str> {
    let id = text.parse().ok().filter(|it| *it >= 0);
    id.ok_or("The broker id must be a whole number, 0 or more.")
}

fn offset(text: &str) -> Result<Offset, String> {
    let number = text.replace(',', "").parse().ok().filter(|it| *it >= 0);
    Ok(Offset(number.ok_or("The offset must be a whole number, 0 or more.")?))
}

fn rescue(subject: RescueSubject, given: &Arguments<'_>) -> Result<Task, String> {
    let transactions = given.values("transaction").map(parse_transaction);
    let transactions: Result<_, _> = transactions.collect();
    let bootstrap = given.value("bootstrap").or(given.value("bootstrap-server"));
    Ok(Task::Rescue(Rescue {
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
