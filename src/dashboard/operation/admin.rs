//! The operations on the running cluster. This file parses their `:` commands, makes their rows in the menu and in the
//! undo list, and says why one is not available.
//!
//! A *failover* sets the consumer groups' offsets on the target cluster of a MirrorMaker 2 flow, or restores them.

use crate::dashboard::action::{MenuItem, Operation, PaneId, RISK_IN_PLAN};
use crate::dashboard::forms::plan::state::RestorableChange;
use crate::dashboard::panes::cluster_volumes;
use crate::dashboard::panes::mirror::state::MirrorRowKey;
use crate::dashboard::panes::replicas::state::table::ReplicaPage;
use crate::dashboard::selection;
use crate::dashboard::state::{ScreenSource, State};
use crate::observe::cluster::BrokerVolume;
use crate::plan::retention::WhatIf;
use crate::plan::{
    AdminAction, AdminRequest, Class, QuotaLimit, RecordsTo, parse_partition, parse_rate, parse_size, parse_time,
    parse_topic_setting,
};
use crate::present::admin::restore_command;
use crate::present::confirm::class_label;
use crate::present::facts::BackupFacts;
use crate::present::mirror::{FailoverAction, FailoverRequest};
use crate::present::text::{sentence, with_period};
use crate::terms::broker_login::{LOGIN_KEY, LoginOffer, PURPOSE};
use crate::terms::command_line::CommandWord;
use crate::terms::{CommandLine, Offset, Placeholder, TopicPartition, shell};

/// The topic, partition and broker under the cursor. A command uses them for the names that it omits.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
struct AdminSubject {
    topic: Option<String>,
    partition: Option<TopicPartition>,
    /// The broker that holds the selected replica.
    broker: Option<i32>,
    /// Whether that replica is being moved; `None` if that is unknown.
    is_moving: Option<bool>,
}

fn selected_subject(state: &State) -> AdminSubject {
    let own_broker = state.world_on_screen().broker.as_ref().and_then(|broker| broker.node_id);
    let of_partition = |partition: TopicPartition| AdminSubject {
        topic: Some(partition.topic.clone()),
        partition: Some(partition),
        broker: own_broker,
        is_moving: None,
    };
    match state.view.pane {
        PaneId::Volumes if let Some(volume) = cluster_volumes::rows::selected_dir(state) => {
            AdminSubject { broker: Some(volume.broker), ..AdminSubject::default() }
        }
        PaneId::Replicas => {
            let facts = state.world_on_screen().cluster.facts.as_ref();
            let row = facts.and_then(|facts| {
                let (_, index) = state.view.replicas.cursor_row_and_index(facts)?;
                facts.rows.get(index)
            });
            row.map_or_else(AdminSubject::default, |row| AdminSubject {
                broker: Some(row.broker),
                is_moving: Some(row.moving.is_some()),
                ..of_partition(row.partition.clone())
            })
        }
        _ if let Some(topic) = selection::selected_topic(state) => {
            AdminSubject { topic: Some(topic), broker: own_broker, ..AdminSubject::default() }
        }
        PaneId::Segments => {
            let facts = state.world_on_screen().retention.as_ref();
            let log = facts.and_then(|facts| state.view.segments.selected_partition(facts));
            log.map_or_else(AdminSubject::default, |log| of_partition(log.facts.topic_partition.clone()))
        }
        _ => selection::selected_partition(state)
            .and_then(|row| parse_partition(&row.dir_name).ok())
            .map_or_else(|| AdminSubject { broker: own_broker, ..AdminSubject::default() }, of_partition),
    }
}

/// Parses a command for the running cluster. Returns `None` for any other command.
pub(crate) fn parse_command(name: &str, words: &[&str], state: &State) -> Option<Result<AdminRequest, String>> {
    let subject = selected_subject(state);
    let volumes = state.world.cluster.facts.as_ref().map_or(&[][..], |facts| &facts.volumes);
    Some(match name {
        "retention" => parse_retention(words, subject),
        "delete-records" => parse_delete_records(words, subject),
        "move" => parse_move(words, subject, volumes),
        "quota" => parse_quota(words),
        "cordon" => parse_cordon(words, &subject, volumes),
        _ => return None,
    })
}

/// Parses `:retention keep` and `:quota keep`, which make a temporary change permanent; `None` for other commands.
pub(crate) fn parse_keep(name: &str, words: &[String], state: &State) -> Option<AdminRequest> {
    let words: Vec<&str> = words.iter().map(String::as_str).filter(|word| *word != "--apply").collect();
    Some(match (name, words.as_slice()) {
        ("retention", ["keep"]) => keep_without_topic(state)?,
        ("retention", [topics @ .., "keep" | "--keep"]) if !topics.is_empty() => {
            AdminRequest::keep_topics(topics.iter().map(|topic| (*topic).to_owned()).collect())
        }
        ("quota", ["keep" | "--keep"]) => AdminRequest::KeepQuota(None),
        ("quota", ["keep", id] | ["--client-id", id, "--keep"]) => AdminRequest::KeepQuota(Some((*id).to_owned())),
        _ => return None,
    })
}

/// Returns the request of a bare `:retention keep`. If only one change or one plan for several topics is in effect, the
/// request makes that permanent. Otherwise it is for the selected topic.
fn keep_without_topic(state: &State) -> Option<AdminRequest> {
    let changes = &state.world.active_changes;
    let topic_of_only_change = match (changes.all.as_slice(), changes.multi_topic_plans.as_slice()) {
        ([only], _) => only.topic().cloned(),
        (all, [parts]) if parts.len() == all.len() => return AdminRequest::keeping(parts),
        _ => None,
    };
    topic_of_only_change.or(selected_subject(state).topic).map(AdminRequest::KeepConfigs)
}

fn parse_retention(words: &[&str], subject: AdminSubject) -> Result<AdminRequest, String> {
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

fn parse_delete_records(words: &[&str], subject: AdminSubject) -> Result<AdminRequest, String> {
    const VERBS: [&str; 4] = ["delete-before", "delete-before-time", "free", "consumed"];
    let (name, words) = match words {
        [name, rest @ ..] if !VERBS.contains(name) => ((*name).to_owned(), rest),
        _ => (split_off_partition(words, &VERBS, subject)?.0.to_string(), words),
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
pub(crate) fn move_without_target(name: &str, words: &[String], state: &State) -> Option<TopicPartition> {
    if name != "move" || selected_broker(state).is_none() {
        return None;
    }
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let (partition, rest) = split_off_partition(&words, &["to", "cancel"], selected_subject(state)).ok()?;
    matches!(rest, [] | ["to"]).then_some(partition)
}

pub(crate) fn selected_broker(state: &State) -> Option<i32> {
    selected_subject(state).broker
}

/// Checks whether the selection belongs to this host's broker, and that broker is stopped.
pub(crate) fn is_own_broker_stopped(state: &State) -> bool {
    let own_broker = state.world.broker.as_ref().and_then(|broker| broker.node_id);
    state.world.is_broker_down() && own_broker == selected_broker(state)
}

fn parse_move(words: &[&str], subject: AdminSubject, volumes: &[BrokerVolume]) -> Result<AdminRequest, String> {
    let broker = subject.broker;
    let (partition, words) = split_off_partition(words, &["to", "cancel"], subject)?;
    let broker = broker.ok_or("No replica is selected. Select one in the Replicas pane.")?;
    let to = match words {
        ["to", dir] => Some(full_log_dir(dir, broker, volumes)),
        ["cancel"] => None,
        _ => return Err("Expected to DIR, or cancel.".to_owned()),
    };
    Ok(AdminRequest::Move { partition, broker, to })
}

fn parse_quota(words: &[&str]) -> Result<AdminRequest, String> {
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

fn parse_cordon(words: &[&str], subject: &AdminSubject, volumes: &[BrokerVolume]) -> Result<AdminRequest, String> {
    let broker = subject.broker.ok_or("No broker is selected. Select one of its replicas or log dirs.")?;
    let (dir, on) = match words {
        [dir] => (*dir, true),
        [dir, "lift"] => (*dir, false),
        _ => return Err("Expected DIR, or DIR lift.".to_owned()),
    };
    Ok(AdminRequest::Cordon { broker, dir: full_log_dir(dir, broker, volumes), on })
}

/// Returns the broker's only log dir that ends in `name`, as the panes shorten it, or else `name`.
fn full_log_dir(name: &str, broker: i32, volumes: &[BrokerVolume]) -> String {
    let mut matches =
        volumes.iter().filter(|volume| volume.broker == broker && std::path::Path::new(&volume.dir).ends_with(name));
    match (matches.next(), matches.next()) {
        (Some(volume), None) => volume.dir.clone(),
        _ => name.to_owned(),
    }
}

/// Returns the partition that is named before one of `verbs`, or else the selected one, and the remaining words.
fn split_off_partition<'a>(
    words: &'a [&'a str],
    verbs: &[&str],
    subject: AdminSubject,
) -> Result<(TopicPartition, &'a [&'a str]), String> {
    match words {
        [name, rest @ ..] if !verbs.contains(name) => {
            let partition = parse_partition(name);
            Ok((partition.map_err(|_| format!("{name} is not a partition name such as orders-0."))?, rest))
        }
        words => Ok((subject.partition.ok_or("No partition is selected. Type its name after the command.")?, words)),
    }
}

/// Returns the menu rows for the selected topic, partition or broker.
pub(crate) fn menu_items(state: &State) -> Vec<MenuItem> {
    let mut subject = selected_subject(state);
    if state.view.pane == PaneId::Replicas && state.view.replicas.page() == ReplicaPage::Brokers {
        subject = AdminSubject { topic: None, partition: None, ..subject };
    }
    let mut items = Vec::new();
    let mut add = |letter, operation: Operation, text: String, risk| {
        items.push(MenuItem { letter, refusal: refusal(state, &operation), operation, text, risk });
    };
    if let Some(topic) = &subject.topic {
        if let Some(set) = previewed_configs(state) {
            let request = AdminRequest::Configs { topic: topic.clone(), set, reset: Vec::new() };
            let text = format!("Set the previewed retention on {topic}");
            add('P', Operation::ChangeCluster(request), text, RISK_IN_PLAN);
        }
        add('i', Operation::AskRetention(topic.clone()), format!("Change the retention of {topic}"), RISK_IN_PLAN);
        let request = AdminRequest::Restore { topic: topic.clone() };
        add('O', Operation::ChangeCluster(request), format!("Restore the old retention of {topic}"), RISK_IN_PLAN);
    }
    if let Some(partition) = &subject.partition {
        let line = format!("delete-records {partition} delete-before ");
        let text = format!("Delete the oldest records of {partition}");
        add('z', Operation::PrefillCommand(line), text, class_label(Some(Class::C)));
        if let Some(broker) = subject.broker {
            // In the other panes, the menu of a partition has this row.
            if state.view.pane == PaneId::Replicas {
                let text = format!("Move {partition} to another log dir of broker {broker}");
                add('m', Operation::AskMoveTarget(partition.to_string()), text, class_label(Some(Class::A)));
            }
            let request = AdminRequest::Move { partition: partition.clone(), broker, to: None };
            let text = format!("Cancel the move of {partition} on broker {broker}");
            add('N', Operation::ChangeCluster(request), text, class_label(Some(Class::A)));
        }
    }
    if let Some(partition) = selected_leaderless_partition(state) {
        let text = format!("Elect the best replica of {partition}");
        add('E', Operation::ChangeCluster(AdminRequest::Elect(vec![partition])), text, RISK_IN_PLAN);
    }
    if let Some(request) = abort_request(state) {
        let text = "Abort the open transaction, if it hangs".to_owned();
        add('A', Operation::ChangeCluster(request), text, class_label(Some(Class::C)));
    }
    if subject.topic.is_none()
        && let Some(broker) = subject.broker
    {
        let text = "Limit the producers with a quota".to_owned();
        add('Q', Operation::PrefillCommand("quota ".to_owned()), text, class_label(Some(Class::A)));
        let text = format!("Cordon a log dir of broker {broker}");
        add('C', Operation::PrefillCommand("cordon ".to_owned()), text, class_label(Some(Class::A)));
    }
    items
}

fn selected_leaderless_partition(state: &State) -> Option<TopicPartition> {
    let view = &state.view.replicas;
    let is_partition_row = state.view.pane == PaneId::Replicas && view.page() != ReplicaPage::Brokers;
    let row = view.selected_replica(&state.world_on_screen().cluster)?;
    (is_partition_row && row.leader.is_none()).then(|| row.partition.clone())
}

/// Returns the request to abort the oldest open transaction of the partition that the Segments pane shows.
fn abort_request(state: &State) -> Option<AdminRequest> {
    if state.view.pane != PaneId::Segments {
        return None;
    }
    let facts = state.world_on_screen().retention.as_ref()?;
    let (_, log) = state.view.segments.find_open_partition(facts)?;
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
pub(crate) fn undo_rows(state: &State) -> Vec<BackupFacts> {
    let changes = &state.world.active_changes.all;
    let row = |(index, change): (usize, &RestorableChange)| {
        let request = change.plan.restore_request();
        let mut newer = changes.iter().skip(index + 1);
        let undo_refusal = if request.is_none() {
            restore_command(&change.plan).map(|command| format!("it belongs to a failover. Run {command}"))
        } else if state.world.is_of_another_cluster(change) {
            Some("it was made to another cluster".to_owned())
        } else {
            let parts = state.changes_made_with(&change.plan);
            let is_overridden =
                newer.any(|newer| parts.iter().any(|part| part.restore_request() == newer.plan.restore_request()));
            is_overridden.then(|| "restore the newer change first".to_owned())
        };
        BackupFacts {
            plan: change.plan.hash(),
            at: change.since,
            who: String::new(),
            partitions: Vec::new(),
            bytes: 0,
            undo_refusal,
        }
    };
    // A plan for several topics has one row.
    let is_last_part = |change: &RestorableChange| state.changes_made_with(&change.plan).last() == Some(&change.plan);
    changes.iter().enumerate().filter(|(_, change)| is_last_part(change)).map(row).collect()
}

/// Returns the change to the running cluster that a row of the undo list stands for, if any.
pub(crate) fn change_of_undo_row<'a>(state: &'a State, row: &BackupFacts) -> Option<&'a RestorableChange> {
    state.world.active_changes.all.iter().find(|change| change.plan.hash() == row.plan)
}

pub(crate) fn busy_refusal(state: &State) -> Option<String> {
    let work = state.world.pending_admin_request.as_ref()?;
    Some(format!("Wait for the brokers to answer ({work})."))
}

/// Checks whether new limits are typed in the retention form, which needs no broker, and not as a `:` command.
pub(crate) fn uses_retention_form(state: &State) -> bool {
    matches!(state.view.pane, PaneId::Segments | PaneId::Volumes)
}

/// Returns why an action on the running cluster is not available now.
pub(super) fn refusal(state: &State, operation: &Operation) -> Option<String> {
    let world = &state.world;
    if matches!(operation, Operation::AskRetention(_)) && uses_retention_form(state) {
        return None;
    }
    // A task changes no setting and has no undo. It is an election, a group reset or a `keep`, for example.
    let is_change = matches!(operation, Operation::ChangeCluster(request) if !request.is_task());
    if is_change && state.setup.source == ScreenSource::Recording {
        return Some("Preview only: a recorded broker cannot be changed.".to_owned());
    }
    if let Some(why) = busy_refusal(state) {
        return Some(why);
    }
    // `LoginOffer::Connection` means that the session could connect with the broker's own credentials.
    if world.cluster.unreachable_since.is_some() && state.view.broker_login.offer() == LoginOffer::Connection {
        return Some(format!("The cluster needs a login. To {PURPOSE}, press {LOGIN_KEY} in any pane."));
    }
    if let Some((_, cause)) = &world.cluster.unreachable_since {
        return Some(with_period(&format!("No broker answers: {cause}")));
    }
    match operation {
        Operation::ChangeCluster(AdminRequest::Restore { topic }) => {
            let is_saved = world.active_changes.all.iter().any(|change| change.topic() == Some(topic));
            (!is_saved).then(|| format!("krescue has no saved retention of {topic} to restore."))
        }
        Operation::ChangeCluster(AdminRequest::Move { to: None, .. })
            if selected_subject(state).is_moving == Some(false) =>
        {
            Some("The replica is not being moved.".to_owned())
        }
        _ => None,
    }
}

fn failover_request(state: &State, action: FailoverAction) -> Result<FailoverRequest, String> {
    let Some(Ok(mirror)) = &state.world_on_screen().mirror else {
        return Err("the flows have not been read yet: run :failover first".to_owned());
    };
    let flow = state.view.mirror.failover_flow(mirror)?;
    Ok(FailoverRequest { flow, action })
}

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
    let mut actions = vec![];
    if let Some(MirrorRowKey::Group(group, ..)) = state.view.mirror.selected_key() {
        actions.push(('s', FailoverAction::Set(vec![group.clone()])));
    }
    actions.extend([('a', FailoverAction::Set(vec![])), ('r', FailoverAction::Restore)]);
    actions.into_iter().filter_map(|(letter, act)| Some((letter, failover_request(state, act).ok()?))).collect()
}

/// Returns why a failover cannot be planned now. It needs the target only, not this host's own cluster.
pub(super) fn failover_refusal(state: &State, request: &FailoverRequest) -> Option<String> {
    let world = &state.world;
    let target = &request.flow.target;
    if let Some(work) = &world.pending_admin_request {
        return Some(format!("{work} is in progress"));
    }
    if !matches!(&world.mirror, Some(Ok(mirror)) if mirror.running_clusters.contains(target)) {
        return Some(format!(
            "the address of {target} is unknown: run {}",
            CommandLine::mirror().cluster(CommandWord::pair(target, Placeholder::Address)),
            target = shell::quote_display(&target)
        ));
    }
    let flow = request.flow.to_string();
    let is_of_flow = |action: &AdminAction| matches!(action, AdminAction::GroupPositions(saved) if saved.flow == flow);
    let has_saved_offsets = || world.active_changes.all.iter().any(|change| is_of_flow(&change.plan.act));
    (request.action == FailoverAction::Restore && !has_saved_offsets())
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
            is_moving: Some(false),
        }
    }

    #[test]
    fn a_command_defaults_to_the_selection() {
        let set = |words: &[&str]| parse_retention(words, subject()).map(|request| request.command_text());
        let line = "retention orders --set retention.ms=3600000".to_owned();
        assert_eq!(set(&["set", "retention.ms=1h"]), Ok(line));
        let line = "retention clicks --reset retention.ms".to_owned();
        assert_eq!(set(&["clicks", "reset", "retention.ms"]), Ok(line));
        assert_eq!(set(&["restore"]), Ok("retention orders --restore".to_owned()));
        for words in [&["set"][..], &["clicks"], &[], &["set", "retention.ms=soon"]] {
            assert!(set(words).is_err(), "{words:?}");
        }
        let delete = |words: &[&str]| parse_delete_records(words, subject()).map(|request| request.command_text());
        let line = "delete-records orders-7 --free 1073741824".to_owned();
        assert_eq!(delete(&["free", "1GiB"]), Ok(line));
        let line = "delete-records a-b-1 --delete-before 12000".to_owned();
        assert_eq!(delete(&["a-b-1", "delete-before", "12,000"]), Ok(line));
        assert_eq!(delete(&["clicks", "consumed"]), Ok("delete-records clicks --consumed".to_owned()));
        assert!(delete(&["delete-before", "-1"]).is_err());
        let move_it = |words: &[&str]| parse_move(words, subject(), &[]).map(|request| request.command_text());
        assert_eq!(move_it(&["to", "/d2"]), Ok("move orders-7 --to /d2 --broker 3".to_owned()));
        assert_eq!(move_it(&["cancel"]), Ok("move orders-7 --cancel --broker 3".to_owned()));
        assert!(parse_retention(&["set", "a.ms=1"], AdminSubject::default()).is_err());
    }
}
