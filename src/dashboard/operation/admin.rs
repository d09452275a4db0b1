//! The actions on the running cluster: their commands, their menu rows, and why one is not available.
//!
//! In the Mirror pane, they set the consumer groups' offsets on the target cluster of a MirrorMaker 2 flow, or restore
//! the previous ones.

use crate::dashboard::action::{MenuItem, Operation, PaneId, RISK_IN_PLAN};
use crate::dashboard::forms::plan::state::TemporaryChange;
use crate::dashboard::panes::cluster_volumes;
use crate::dashboard::panes::mirror::state::MirrorRow;
use crate::dashboard::panes::replicas::state::table::ReplicaPage;
use crate::dashboard::selection;
use crate::dashboard::state::{ScreenSource, State};
use crate::observe::cluster::BrokerVolume;
use crate::plan::retention::WhatIf;
use crate::plan::{
    AdminAction, AdminRequest, Class, QuotaLimit, RecordsTo, parse_partition, parse_rate, parse_size, parse_time,
    parse_topic_setting,
};
use crate::present::admin::restoring;
use crate::present::confirm::class_label;
use crate::present::facts::BackupFacts;
use crate::present::mirror::{FailoverAction, FailoverRequest};
use crate::present::text::{sentence, with_period};
use crate::terms::broker_login::{LOGIN_KEY, LoginOffer, PURPOSE};
use crate::terms::command_line::CommandWord;
use crate::terms::{CommandLine, Offset, Placeholder, TopicPartition, shell};

/// The selection, in the terms of the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
struct AdminSubject {
    topic: Option<String>,
    partition: Option<TopicPartition>,
    /// The broker that holds the selected replica.
    broker: Option<i32>,
    /// Whether that replica is being moved; `None` if that is unknown.
    moves: Option<bool>,
}

/// Returns the topic, partition and broker under the cursor. A command uses them for the names that it omits.
fn subject(state: &State) -> AdminSubject {
    let here = state.shown().broker.as_ref().and_then(|broker| broker.node_id);
    let of_partition = |partition: TopicPartition| AdminSubject {
        topic: Some(partition.topic.clone()),
        partition: Some(partition),
        broker: here,
        moves: None,
    };
    match state.view.pane {
        PaneId::Volumes if let Some(volume) = cluster_volumes::rows::selected(state) => {
            AdminSubject { broker: Some(volume.broker), ..AdminSubject::default() }
        }
        PaneId::Replicas => {
            let facts = state.shown().cluster.facts.as_ref();
            let row = facts.and_then(|facts| {
                let (_, index) = state.view.replicas.cursor(facts)?;
                facts.rows.get(index)
            });
            row.map_or_else(AdminSubject::default, |row| AdminSubject {
                broker: Some(row.broker),
                moves: Some(row.moving.is_some()),
                ..of_partition(row.partition.clone())
            })
        }
        _ if let Some(topic) = selection::selected_topic(state) => {
            AdminSubject { topic: Some(topic), broker: here, ..AdminSubject::default() }
        }
        PaneId::Segments => {
            let facts = state.shown().retention.as_ref();
            let log = facts.and_then(|facts| state.view.segments.selected_log(facts));
            log.map_or_else(AdminSubject::default, |log| of_partition(log.facts.topic_partition.clone()))
        }
        _ => selection::selected_partition(state)
            .and_then(|row| parse_partition(&row.dir_name).ok())
            .map_or_else(|| AdminSubject { broker: here, ..AdminSubject::default() }, of_partition),
    }
}

/// Parses a command for the running cluster. Returns `None` for any other command.
pub(crate) fn parse(name: &str, words: &[&str], state: &State) -> Option<Result<AdminRequest, String>> {
    let subject = subject(state);
    let volumes = state.world.cluster.facts.as_ref().map_or(&[][..], |facts| &facts.volumes);
    Some(match name {
        "retention" => retention(words, subject),
        "delete-records" => delete_records(words, subject),
        "move" => move_replica(words, subject, volumes),
        "quota" => quota(words),
        "cordon" => cordon(words, &subject, volumes),
        _ => return None,
    })
}

/// Parses `:retention keep` and `:quota keep`, which make a temporary change permanent; `None` for other commands.
/// Without a topic's name, it takes the only change or the only plan in effect, and else the selected topic.
pub(crate) fn parse_keep(name: &str, words: &[String], state: &State) -> Option<AdminRequest> {
    let words: Vec<&str> = words.iter().map(String::as_str).filter(|word| *word != "--apply").collect();
    Some(match (name, words.as_slice()) {
        ("retention", ["keep"]) => AdminRequest::KeepConfigs(match &*state.world.changes.all {
            [only] => only.topic().cloned().or(subject(state).topic)?,
            all if let [parts] = state.world.changes.combined.as_slice()
                && parts.len() == all.len() =>
            {
                return AdminRequest::keeping(parts);
            }
            _ => subject(state).topic?,
        }),
        ("retention", [topics @ .., "keep" | "--keep"]) if !topics.is_empty() => {
            AdminRequest::keep_topics(topics.iter().map(|topic| (*topic).to_owned()).collect())
        }
        ("quota", ["keep" | "--keep"]) => AdminRequest::KeepQuota(None),
        ("quota", ["keep", id] | ["--client-id", id, "--keep"]) => AdminRequest::KeepQuota(Some((*id).to_owned())),
        _ => return None,
    })
}

fn retention(words: &[&str], subject: AdminSubject) -> Result<AdminRequest, String> {
    const VERBS: [&str; 4] = ["set", "reset", "restore", "keep"];
    let (topic, words) = match words {
        [verb, ..] if VERBS.contains(verb) => (subject.topic, words),
        [topic, rest @ ..] => (Some((*topic).to_owned()), rest),
        [] => (None, words),
    };
    let topic = topic.ok_or("No topic is selected. Type its name after the command.")?;
    match words {
        ["restore"] => Ok(AdminRequest::Restore { topic }),
        ["set", pairs @ ..] if !pairs.is_empty() => Ok(AdminRequest::Configs {
            topic,
            set: pairs.iter().map(|pair| parse_topic_setting(pair)).collect::<Result<_, _>>()?,
            reset: Vec::new(),
        }),
        ["reset", keys @ ..] if !keys.is_empty() => Ok(AdminRequest::Configs {
            topic,
            set: Vec::new(),
            reset: keys.iter().map(|key| (*key).to_owned()).collect(),
        }),
        _ => Err("Expected set KEY=VALUE.., reset KEY.., restore or keep.".to_owned()),
    }
}

fn delete_records(words: &[&str], subject: AdminSubject) -> Result<AdminRequest, String> {
    const VERBS: [&str; 4] = ["delete-before", "delete-before-time", "free", "consumed"];
    let (name, words) = match words {
        [name, rest @ ..] if !VERBS.contains(name) => ((*name).to_owned(), rest),
        _ => (named(words, &VERBS, subject)?.0.to_string(), words),
    };
    let to = match words {
        ["delete-before", offset] => RecordsTo::Offset(parse_offset(offset)?),
        ["delete-before-time", time] => RecordsTo::Time(parse_time(time)?),
        ["free", size] => RecordsTo::Free(parse_size(size)?),
        ["consumed"] => RecordsTo::Consumed,
        _ => return Err("Expected delete-before N, delete-before-time TIME, free SIZE or consumed.".to_owned()),
    };
    AdminRequest::deletion(&name, to).map_err(|why| sentence(&why))
}

pub(crate) fn parse_offset(text: &str) -> Result<Offset, String> {
    let number = text.replace(',', "").parse().ok().filter(|number| *number >= 0);
    Ok(Offset(number.ok_or("The offset must be a whole number, 0 or more.")?))
}

/// Returns the partition of a `move` command that names no log dir, if the broker of its replica is known.
pub(crate) fn replica_to_move(name: &str, words: &[String], state: &State) -> Option<TopicPartition> {
    if name != "move" || selected_broker(state).is_none() {
        return None;
    }
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let (partition, rest) = named(&words, &["to", "cancel"], subject(state)).ok()?;
    matches!(rest, [] | ["to"]).then_some(partition)
}

/// Returns the broker that holds the selected replica or log dir.
pub(crate) fn selected_broker(state: &State) -> Option<i32> {
    subject(state).broker
}

/// Checks whether the selection belongs to this host's broker, and that broker is stopped.
pub(crate) fn is_stopped_here(state: &State) -> bool {
    let here = state.world.broker.as_ref().and_then(|broker| broker.node_id);
    state.world.is_broker_down() && here == selected_broker(state)
}

fn move_replica(words: &[&str], subject: AdminSubject, volumes: &[BrokerVolume]) -> Result<AdminRequest, String> {
    let broker = subject.broker;
    let (partition, words) = named(words, &["to", "cancel"], subject)?;
    let broker = broker.ok_or("No replica is selected. Select one in the Replicas pane.")?;
    let to = match words {
        ["to", dir] => Some(whole_path(dir, broker, volumes)),
        ["cancel"] => None,
        _ => return Err("Expected to DIR, or cancel.".to_owned()),
    };
    Ok(AdminRequest::Move { partition, broker, to })
}

fn quota(words: &[&str]) -> Result<AdminRequest, String> {
    let (cap, client) = match words {
        ["none", client @ ..] => (QuotaLimit::None, client),
        ["restore", client @ ..] => (QuotaLimit::Restore, client),
        [rate, client @ ..] => (QuotaLimit::Rate(parse_rate(rate)?), client),
        [] => return Err("Expected a rate such as 10MiB, none, restore or keep.".to_owned()),
    };
    let client_id = match client {
        [] => None,
        [client] => Some((*client).to_owned()),
        _ => return Err("Name only one client.".to_owned()),
    };
    Ok(AdminRequest::Quota { client_id, cap })
}

fn cordon(words: &[&str], subject: &AdminSubject, volumes: &[BrokerVolume]) -> Result<AdminRequest, String> {
    let broker = subject.broker.ok_or("No broker is selected. Select one of its replicas or log dirs.")?;
    let (dir, on) = match words {
        [dir] => (*dir, true),
        [dir, "lift"] => (*dir, false),
        _ => return Err("Expected DIR, or DIR lift.".to_owned()),
    };
    Ok(AdminRequest::Cordon { broker, dir: whole_path(dir, broker, volumes), on })
}

/// Returns the broker's only log dir that ends in `name`, as the panes shorten it, or else `name`.
fn whole_path(name: &str, broker: i32, volumes: &[BrokerVolume]) -> String {
    let mut found =
        volumes.iter().filter(|volume| volume.broker == broker && std::path::Path::new(&volume.dir).ends_with(name));
    match (found.next(), found.next()) {
        (Some(volume), None) => volume.dir.clone(),
        _ => name.to_owned(),
    }
}

/// Returns the partition that is named before one of `verbs`, else the selected one.
fn named<'a>(
    words: &'a [&'a str],
    verbs: &[&str],
    subject: AdminSubject,
) -> Result<(TopicPartition, &'a [&'a str]), String> {
    match words {
        [name, rest @ ..] if !verbs.contains(name) => {
            let partition = parse_partition(name);
            Ok((partition.map_err(|_| format!("{name} is not a partition name such as orders-0."))?, rest))
        }
        words => {
            let none = "No partition is selected. Type its name after the command.";
            Ok((subject.partition.ok_or(none)?, words))
        }
    }
}

pub(crate) fn items(state: &State) -> Vec<MenuItem> {
    let mut subject = subject(state);
    if state.view.pane == PaneId::Replicas && state.view.replicas.page() == ReplicaPage::Brokers {
        (subject.topic, subject.partition) = (None, None);
    }
    let mut items = Vec::new();
    let mut add = |letter, act: Operation, text: String, class| {
        items.push(MenuItem { letter, refused: refusal(state, &act), act, text, class });
    };
    if let Some(topic) = &subject.topic {
        if let Some(tried) = previewed_configs(state) {
            let request = AdminRequest::Configs { topic: topic.clone(), set: tried, reset: Vec::new() };
            let text = format!("Set the previewed retention on {topic}");
            add('P', Operation::Change(request), text, RISK_IN_PLAN);
        }
        add('i', Operation::AskRetention(topic.clone()), format!("Change the retention of {topic}"), RISK_IN_PLAN);
        let request = AdminRequest::Restore { topic: topic.clone() };
        let text = format!("Restore the old retention of {topic}");
        add('O', Operation::Change(request), text, RISK_IN_PLAN);
    }
    if let Some(partition) = &subject.partition {
        let line = format!("delete-records {partition} delete-before ");
        let text = format!("Delete the oldest records of {partition}");
        add('z', Operation::AskCommand(line), text, class_label(Some(Class::C)));
        if let Some(broker) = subject.broker {
            // In the other panes, the menu of a partition has this row.
            if state.view.pane == PaneId::Replicas {
                let text = format!("Move {partition} to another log dir of broker {broker}");
                add('m', Operation::AskMove(partition.to_string()), text, class_label(Some(Class::A)));
            }
            let request = AdminRequest::Move { partition: partition.clone(), broker, to: None };
            let text = format!("Cancel the move of {partition} on broker {broker}");
            add('N', Operation::Change(request), text, class_label(Some(Class::A)));
        }
    }
    if let Some(partition) = leaderless(state) {
        let text = format!("Elect the best replica of {partition}");
        add('E', Operation::Change(AdminRequest::Elect(vec![partition])), text, RISK_IN_PLAN);
    }
    if let Some(request) = abort_request(state) {
        let text = "Abort the open transaction, if it hangs".to_owned();
        add('A', Operation::Change(request), text, class_label(Some(Class::C)));
    }
    if subject.topic.is_none()
        && let Some(broker) = subject.broker
    {
        let text = "Limit the producers with a quota".to_owned();
        add('Q', Operation::AskCommand("quota ".to_owned()), text, class_label(Some(Class::A)));
        let text = format!("Cordon a log dir of broker {broker}");
        add('C', Operation::AskCommand("cordon ".to_owned()), text, class_label(Some(Class::A)));
    }
    items
}

/// Returns the partition that is selected in the Replicas pane, if it has no leader.
fn leaderless(state: &State) -> Option<TopicPartition> {
    let view = &state.view.replicas;
    let is_listed = state.view.pane == PaneId::Replicas && view.page() != ReplicaPage::Brokers;
    let row = view.selected(&state.shown().cluster)?;
    (is_listed && row.leader.is_none()).then(|| row.partition.clone())
}

/// Returns the request to abort the oldest open transaction of the partition that the Segments pane shows.
fn abort_request(state: &State) -> Option<AdminRequest> {
    if state.view.pane != PaneId::Segments {
        return None;
    }
    let facts = state.shown().retention.as_ref()?;
    let (_, log) = state.view.segments.open_log(facts)?;
    Some(AdminRequest::AbortTransaction {
        partition: log.facts.topic_partition.clone(),
        start_offset: log.facts.open_transaction?.first_offset,
    })
}

/// Returns the limits that the Segments pane previews, as topic configs.
fn previewed_configs(state: &State) -> Option<Vec<(String, String)>> {
    if state.view.pane != PaneId::Segments {
        return None;
    }
    state.view.segments.valid_limits().map(WhatIf::settings)
}

/// Returns the changes to the running cluster that are in effect, as rows of the undo list. A change cannot be restored
/// here if it is a failover's or another cluster's, or if a newer one has changed the same setting.
pub(crate) fn restorable(state: &State) -> Vec<BackupFacts> {
    let changes = &state.world.changes.all;
    let row = |(index, change): (usize, &TemporaryChange)| {
        let request = change.plan.restore_request();
        let mut newer = changes.iter().skip(index + 1);
        let why_not = if request.is_none() {
            restoring(&change.plan).map(|command| format!("it belongs to a failover. Run {command}"))
        } else if state.world.is_of_another_cluster(change) {
            Some("it was made to another cluster".to_owned())
        } else {
            let parts = state.made_with(&change.plan);
            let is_covered =
                newer.any(|newer| parts.iter().any(|part| part.restore_request() == newer.plan.restore_request()));
            is_covered.then(|| "restore the newer change first".to_owned())
        };
        BackupFacts {
            plan: change.plan.hash(),
            at: change.since,
            who: String::new(),
            partitions: Vec::new(),
            bytes: 0,
            why_not,
        }
    };
    // A plan for several topics has one row.
    let is_last_part = |change: &TemporaryChange| state.made_with(&change.plan).last() == Some(&change.plan);
    changes.iter().enumerate().filter(|(_, change)| is_last_part(change)).map(row).collect()
}

/// Returns the change to the running cluster that a row of the undo list stands for, if any.
pub(crate) fn change_of<'a>(state: &'a State, row: &BackupFacts) -> Option<&'a TemporaryChange> {
    state.world.changes.all.iter().find(|change| change.plan.hash() == row.plan)
}

/// Returns a refusal while another request to the cluster is in progress.
pub(crate) fn busy(state: &State) -> Option<String> {
    let work = state.world.admin_work.as_ref()?;
    Some(format!("Wait for the brokers to answer ({work})."))
}

/// Checks whether the retention form asks for new limits. It works on this host's segments, and needs no broker.
pub(crate) fn has_retention_form(state: &State) -> bool {
    matches!(state.view.pane, PaneId::Segments | PaneId::Volumes)
}

/// Returns why an action on the running cluster is not available now.
pub(super) fn refusal(state: &State, act: &Operation) -> Option<String> {
    let world = &state.world;
    if matches!(act, Operation::AskRetention(_)) && has_retention_form(state) {
        return None;
    }
    if state.setup.subject == ScreenSource::Recording && matches!(act, Operation::Change(request) if !request.is_task())
    {
        return Some("Preview only: a recorded broker cannot be changed.".to_owned());
    }
    if let Some(why) = busy(state) {
        return Some(why);
    }
    if world.cluster.lost.is_some() && state.view.broker_login.offer() == LoginOffer::Connection {
        return Some(format!("The cluster needs a login. To {PURPOSE}, press {LOGIN_KEY} in any pane."));
    }
    if let Some((_, cause)) = &world.cluster.lost {
        return Some(with_period(&format!("No broker answers: {cause}")));
    }
    match act {
        Operation::Change(AdminRequest::Restore { topic }) => {
            let known = world.changes.all.iter().any(|kept| kept.topic() == Some(topic));
            (!known).then(|| format!("krescue has no saved retention of {topic} to restore."))
        }
        Operation::Change(AdminRequest::Move { to: None, .. }) if subject(state).moves == Some(false) => {
            Some("The replica is not being moved.".to_owned())
        }
        _ => None,
    }
}

/// Returns the request for the flow that is active in the Mirror pane.
fn failover_request(state: &State, act: FailoverAction) -> Result<FailoverRequest, String> {
    let Some(Ok(world)) = &state.shown().mirror else {
        return Err("the flows have not been read yet: run :failover first".to_owned());
    };
    let flow = state.view.mirror.active_flow(world)?;
    Ok(FailoverRequest { flow, act })
}

/// Parses the arguments of `:failover`.
pub(crate) fn parse_failover(words: &[&str], state: &State) -> Result<FailoverRequest, String> {
    let act = match words {
        ["set", groups @ ..] => FailoverAction::Set(groups.iter().map(|group| (*group).to_owned()).collect()),
        ["restore"] => FailoverAction::Restore,
        _ => return Err("usage: :failover set [GROUP...] or :failover restore".to_owned()),
    };
    failover_request(state, act)
}

/// Returns the items of the Mirror pane's menu, each with its key.
pub(crate) fn failover_requests(state: &State) -> Vec<(char, FailoverRequest)> {
    let mut acts = vec![];
    if let Some(MirrorRow::Group(group, ..)) = state.view.mirror.selected() {
        acts.push(('s', FailoverAction::Set(vec![group.clone()])));
    }
    acts.extend([('a', FailoverAction::Set(vec![])), ('r', FailoverAction::Restore)]);
    acts.into_iter().filter_map(|(letter, act)| Some((letter, failover_request(state, act).ok()?))).collect()
}

/// Returns why a failover cannot be planned now. It needs the target only, not this host's own cluster.
pub(super) fn failover_refusal(state: &State, request: &FailoverRequest) -> Option<String> {
    let world = &state.world;
    let target = &request.flow.target;
    if let Some(work) = &world.admin_work {
        return Some(format!("{work} is in progress"));
    }
    if !matches!(&world.mirror, Some(Ok(mirror)) if mirror.living.contains(target)) {
        return Some(format!(
            "the address of {target} is unknown: run {}",
            CommandLine::mirror().cluster(CommandWord::pair(target, Placeholder::Address)),
            target = shell::quote_display(&target)
        ));
    }
    let flow = request.flow.to_string();
    let of_flow = |kept: &TemporaryChange| matches!(&kept.plan.act, AdminAction::GroupPositions(positions) if positions.flow == flow);
    (request.act == FailoverAction::Restore && !world.changes.all.iter().any(of_flow))
        .then(|| "no previous offsets are saved on this host".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn subject() -> AdminSubject {
        AdminSubject {
            topic: Some("orders".to_owned()),
            partition: Some(TopicPartition::new("orders", 7)),
            broker: Some(3),
            moves: Some(false),
        }
    }

    #[test]
    fn a_command_defaults_to_the_selection() {
        let set = |words: &[&str]| retention(words, subject()).map(|request| request.command_text());
        let line = "retention orders --set retention.ms=3600000".to_owned();
        assert_eq!(set(&["set", "retention.ms=1h"]), Ok(line));
        let line = "retention clicks --reset retention.ms".to_owned();
        assert_eq!(set(&["clicks", "reset", "retention.ms"]), Ok(line));
        assert_eq!(set(&["restore"]), Ok("retention orders --restore".to_owned()));
        for words in [&["set"][..], &["clicks"], &[], &["set", "retention.ms=soon"]] {
            assert!(set(words).is_err(), "{words:?}");
        }
        let delete = |words: &[&str]| delete_records(words, subject()).map(|request| request.command_text());
        let line = "delete-records orders-7 --free 1073741824".to_owned();
        assert_eq!(delete(&["free", "1GiB"]), Ok(line));
        let line = "delete-records a-b-1 --delete-before 12000".to_owned();
        assert_eq!(delete(&["a-b-1", "delete-before", "12,000"]), Ok(line));
        assert_eq!(delete(&["clicks", "consumed"]), Ok("delete-records clicks --consumed".to_owned()));
        assert!(delete(&["delete-before", "-1"]).is_err());
        let move_it = |words: &[&str]| move_replica(words, subject(), &[]).map(|request| request.command_text());
        assert_eq!(move_it(&["to", "/d2"]), Ok("move orders-7 --to /d2 --broker 3".to_owned()));
        assert_eq!(move_it(&["cancel"]), Ok("move orders-7 --cancel --broker 3".to_owned()));
        assert!(retention(&["set", "a.ms=1"], AdminSubject::default()).is_err());
    }
}
