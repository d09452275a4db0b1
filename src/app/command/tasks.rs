//! The commands for which [`Action`](crate::app::Action) has no variant. Their line is carried as text until they run.

use std::path::PathBuf;

use super::{help, log, log_dir};
use crate::app::operation;
use crate::app::state::State;
use crate::app::state::forms::PartitionDir;
use crate::app::state::forms::query::{Report, Rescue, RescueSubject};
use crate::plan::{AdminRequest, ClusterRequest, parse_partition};
use crate::terms::{Offset, shell};

#[derive(Debug, Clone)]
pub(crate) enum Task {
    /// Opens the viewer, at an offset or a time if the text is not empty.
    Records(PartitionDir, String),
    Export(PartitionDir),
    Report(Report),
    Rescue(Rescue),
    Cluster(ClusterRequest),
    Admin(AdminRequest),
    Mouse,
}

/// Returns the task of a command line, or `None` for any other command.
pub(crate) fn parse_task(line: &str, state: &State) -> Option<Result<Task, String>> {
    let plain = || line.split_whitespace().map(str::to_owned).collect();
    let words: Vec<String> = shlex::split(line).unwrap_or_else(plain);
    let words: Vec<&str> = words.iter().map(|it| help::without_dashes(it)).collect();
    let (name, words) = words.split_first()?;
    let partition = |words: &[&str]| {
        let logs = &state.world.logs;
        let row = logs.row(log(words, state)?);
        let dir = row.and_then(|row| PartitionDir::of_row(logs, row));
        dir.ok_or_else(|| "This partition no longer exists.".to_owned())
    };
    let report = |title, command: &[&str], names: Vec<String>| {
        let command = command.iter().map(|it| (*it).to_owned());
        let arguments = command.chain(names).collect();
        Ok(Task::Report(Report { title, arguments }))
    };
    let owned = |words: &[&str]| words.iter().map(|it| (*it).to_owned()).collect::<Vec<_>>();
    let is_name = |word: &&str| !word.starts_with('-');
    Some(match (*name, words) {
        ("records", _) => {
            let (name, place) = words.split_at(words.len().min(1));
            partition(name).map(|it| Task::Records(it, place.join(" ")))
        }
        ("export", _) => partition(words).map(Task::Export),
        ("audit", []) => report("Audit", &["audit"], vec![]),
        ("jobs", []) => report("Jobs", &["jobs"], vec![]),
        ("quarantine", [] | ["ls"]) => report("Quarantine", &["quarantine", "ls"], vec![]),
        ("preflight", ["stop"]) => report("Is it safe to stop?", &["preflight", "--stop"], vec![]),
        ("explain", [code]) if is_name(code) => report("Explanation", &["explain"], owned(words)),
        ("groups", ["reset", groups @ ..]) => {
            Ok(Task::Cluster(ClusterRequest::ResetGroups(owned(groups))))
        }
        ("groups", groups) if groups.iter().all(is_name) => {
            let options = groups.iter().flat_map(|it| shell::option("--group", it));
            report("Consumer groups", &["groups"], options.collect())
        }
        ("transactions", ["abort", name, offset] | ["abort", name, "start-offset", offset]) => {
            abort(name, offset)
        }
        ("transactions", ["abort", ..]) => return None,
        ("transactions", topics) if topics.iter().all(is_name) => {
            report("Transactions", &["transactions"], owned(topics))
        }
        ("elect", [_, ..]) => {
            let partitions: Result<_, _> = words.iter().map(|it| parse_partition(it)).collect();
            partitions.map(|it| Task::Cluster(ClusterRequest::Elect(it)))
        }
        ("salvage", _) if words.iter().any(is_option) => {
            let (name, options) = before_options(words);
            partition(name).and_then(|it| rescue(RescueSubject::Partition(it), options))
        }
        ("evacuate", [_, ..]) => {
            let (dir, options) = match before_options(words) {
                ([], options) => {
                    let selected = operation::selected_volume(state);
                    (
                        selected.ok_or_else(|| "Name the log dir to evacuate.".to_owned()),
                        options,
                    )
                }
                ([name], options) => (log_dir(name, state), options),
                _ => return None,
            };
            dir.and_then(|it| rescue(RescueSubject::LogDir(it, Vec::new()), options))
        }
        ("mouse", []) => Ok(Task::Mouse),
        _ => return None,
    })
}

fn is_option(word: &&str) -> bool {
    matches!(*word, "from" | "to" | "bootstrap" | "no-other-copy")
}

fn before_options<'a>(words: &'a [&'a str]) -> (&'a [&'a str], &'a [&'a str]) {
    words.split_at(words.iter().position(is_option).unwrap_or(words.len()))
}

fn abort(name: &str, offset: &str) -> Result<Task, String> {
    let number = offset.replace(',', "").parse().ok().filter(|it| *it >= 0);
    Ok(Task::Admin(AdminRequest::AbortTransaction {
        partition: parse_partition(name)?,
        start_offset: Offset(number.ok_or("The offset must be a whole number, 0 or more.")?),
    }))
}

fn rescue(subject: RescueSubject, mut options: &[&str]) -> Result<Task, String> {
    let mut rescue = Rescue {
        subject,
        from: None,
        bootstrap: None,
        no_other_copy: false,
    };
    loop {
        options = match (options, &mut rescue.subject) {
            ([], _) => return Ok(Task::Rescue(rescue)),
            (["no-other-copy", rest @ ..], _) => {
                rescue.no_other_copy = true;
                rest
            }
            (["from", dir, rest @ ..], _) => {
                rescue.from = Some(PathBuf::from(dir));
                rest
            }
            (["bootstrap", address, rest @ ..], _) => {
                rescue.bootstrap = Some((*address).to_owned());
                rest
            }
            (["to", dir, rest @ ..], RescueSubject::LogDir(_, targets)) => {
                targets.push(PathBuf::from(dir));
                rest
            }
            ([option], _) if is_option(option) => {
                return Err(format!("Type a value after --{option}."));
            }
            ([word, ..], _) => return Err(format!("This command does not take {word}.")),
        };
    }
}
