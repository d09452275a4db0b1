//! The checklist for a MirrorMaker 2 failover: promoting the target of a flow (`SOURCE->TARGET`) to the active cluster,
//! and failing back to the source. Each step is only text for the operator.
//!
//! It also finds what the two clusters do not share: the principals that can write only on the source, and the topics
//! that only the target has.

use std::collections::{BTreeMap, BTreeSet};

use super::content::InternalTopic;
use super::deployment::Deployment;
use super::facts::{AclFact, Acls, MirrorClusterFacts, MirrorFacts, write_principals};
use super::failover::{FailoverPosition, PositionNote, failover_positions, groups_matching};
use super::filter::FilterResult;
use super::flow::{Flow, FlowConfigOrigin, FlowName, FlowState};
use super::known_flows::known_flows;
use super::lag::{FlowStatus, flow_status};
use crate::format::quantity::{counted, duration_text, short_list};
use crate::terms::{Timestamp, shell};

/// How long a group without members keeps its commits unless `offsets.retention.minutes` says otherwise: 7 days.
const DEFAULT_OFFSETS_RETENTION_MS: i64 = 7 * 24 * 3_600_000;
const MAX_LISTED_GROUPS: usize = 8;
const MAX_LISTED_NAMES: usize = 12;
const MAX_ACL_COMMANDS: usize = 24;

/// The command that applies the offset file of one group.
pub(crate) const RESET_FROM_FILE_COMMAND: &str = "kafka-consumer-groups.sh --bootstrap-server HOST:PORT --group GROUP --reset-offsets --from-file DIR/GROUP.csv --execute";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PromoteStep {
    pub title: &'static str,
    /// The reason for the step and for its position in the list.
    pub why: String,
    /// The relevant facts, one per line.
    pub notes: Vec<String>,
    /// The commands or settings to enter, one per line.
    pub commands: Vec<String>,
}

impl PromoteStep {
    /// Returns a step without commands.
    fn new(title: &'static str, why: impl Into<String>, notes: Vec<String>) -> Self {
        Self { title, why: why.into(), notes, commands: vec![] }
    }
}

/// Returns the steps of a promotion in order. `reset_commands` are the commands that set the groups' offsets.
pub fn promotion_checklist(
    facts: &MirrorFacts,
    flow: &Flow,
    now: Timestamp,
    reset_commands: Vec<String>,
) -> Vec<PromoteStep> {
    let positions = failover_positions(facts, flow);
    let status = flow_status(facts, flow);
    vec![
        stop_step(flow, &status),
        losses_step(flow, &status),
        set_groups_step(&positions, reset_commands),
        subscribe_step(flow, &positions),
        write_access_step(facts, flow, &status),
        expiry_step(facts, flow, &positions, now),
        start_producers_step(flow),
        target_only_step(facts, flow),
        failback_step(facts, flow, &status, &positions),
    ]
}

fn stop_step(flow: &Flow, status: &FlowStatus) -> PromoteStep {
    let workers = match status.worker_count {
        None => "unknown whether a worker is running: the target's groups were not read".to_owned(),
        Some(0) => format!("no worker of {} is a member of {}-mm2", flow.name, flow.name.source),
        Some(count) => {
            format!("{} had {} in {}-mm2 when last seen", flow.name, counted(count, "worker"), flow.name.source)
        }
    };
    let deployment = Deployment::detect(flow);
    let why = if flow.bool_setting("sync.group.offsets.enabled", false) == Some(true) {
        "group sync is on, so it would advance groups on the target again and recreate deleted ones"
    } else {
        "records that it still copies would land after new records from producers"
    };
    // The workers of a Connect cluster have a group of their own.
    let notes = if deployment.is_connect() { vec![] } else { vec![workers] };
    PromoteStep {
        commands: vec![deployment.stop_instruction(&flow.name)],
        ..PromoteStep::new("stop the flow", why, notes)
    }
}

fn losses_step(flow: &Flow, status: &FlowStatus) -> PromoteStep {
    let source = &flow.name.source;
    let (uncopied, unknown_partitions) = status.total_lag_and_unknown_count();
    let compared = status.partitions.len() - unknown_partitions;
    let mut notes = vec![];
    if compared > 0 {
        let records = counted(uncopied, "record");
        notes.push(format!("{records} of {source} not copied ({} compared)", counted(compared, "partition")));
    }
    if unknown_partitions > 0 {
        notes.push(format!("unknown for {}: pass the log dirs of {source}", counted(unknown_partitions, "partition")));
    }
    for lag in &status.partitions {
        if let Some(uncopied @ 1..) = lag.lag_records {
            let first = lag.last_copied.map_or_else(|| "the first".to_owned(), |offset| offset.plus(1).to_string());
            notes.push(format!("{}: {uncopied} records, starting at offset {first}", lag.name()));
        }
    }
    let why = "records that were not copied exist only on the source's disks, so keep those disks";
    PromoteStep::new("check what is lost", why, notes)
}

fn set_groups_step(positions: &[FailoverPosition], reset_commands: Vec<String>) -> PromoteStep {
    let groups = groups_matching(positions, |_| true);
    let no_offset = groups_matching(positions, |failover| failover.resume_offset.is_none());
    let active = groups_matching(positions, |failover| failover.notes.contains(&PositionNote::ActiveOnTarget));
    let mut notes = vec![format!("a resume offset is known for {}", counted(groups.len() - no_offset.len(), "group"))];
    if !no_offset.is_empty() {
        notes.push(format!("no resume offset in some partitions: {}", name_list(&no_offset)));
    }
    if !active.is_empty() {
        notes.push(format!("active on the target, not changed: {}", name_list(&active)));
    }
    let why = "stop all consumers first: Kafka rejects a reset of a group with members";
    PromoteStep { commands: reset_commands, ..PromoteStep::new("set the group offsets", why, notes) }
}

fn subscribe_step(flow: &Flow, positions: &[FailoverPosition]) -> PromoteStep {
    let mut readers: BTreeMap<(&str, &str), BTreeSet<&str>> = BTreeMap::new();
    for position in positions.iter().filter(|position| !position.notes.contains(&PositionNote::NotOnTarget)) {
        readers.entry((&position.topic, &position.remote_topic)).or_default().insert(&position.group);
    }
    let why = if flow.policy.keeps_topic_names() {
        "remote topics have the same names as on the source"
    } else {
        "remote topics have different names; subscribe to both names or to a pattern, so that new records are read too"
    };
    let notes = readers
        .iter()
        .map(|((topic, remote), groups)| format!("topic {topic} is {remote}, read by {}", name_list(groups)));
    PromoteStep::new("start the consumers", why, notes.collect())
}

fn write_access_step(facts: &MirrorFacts, flow: &Flow, status: &FlowStatus) -> PromoteStep {
    let source = &flow.name.source;
    let target = &flow.name.target;
    let acl_command = |who: &str, topic: &str| {
        format!(
            "kafka-acls.sh --bootstrap-server HOST:PORT --add --allow-principal {who} --operation Write --operation Describe {topic}",
            who = shell::quote(who),
            topic = shell::quote_option("--topic", topic)
        )
    };
    let (mut notes, commands) = match compare_write_access(facts, flow) {
        WriteAccess::Unrestricted => (vec![format!("cluster {target} has no authorizer: anyone can write")], vec![]),
        WriteAccess::SourceUnrestricted => (
            vec![format!(
                "cluster {source} has no authorizer, so its producers are unknown; each needs write \
                 access on {target}"
            )],
            vec![acl_command("User:NAME", "TOPIC")],
        ),
        WriteAccess::Unknown(alias) => (
            vec![format!(
                "the ACLs of {alias} are unknown: to check them, run again with --cluster \
                 {alias}=HOST:PORT. The command below grants one producer write access",
                alias = shell::quote_display(&alias)
            )],
            vec![acl_command("User:NAME", "TOPIC")],
        ),
        WriteAccess::Missing(missing) if missing.is_empty() => {
            (vec![format!("everyone who can write on {source} can also write on {target}")], vec![])
        }
        WriteAccess::Missing(missing) => {
            let grants = || missing.iter().flat_map(|(topic, who)| who.iter().map(move |who| (who, topic)));
            let more = grants().count().saturating_sub(MAX_ACL_COMMANDS);
            let mut commands: Vec<String> =
                grants().take(MAX_ACL_COMMANDS).map(|(who, topic)| acl_command(who, topic)).collect();
            if more > 0 {
                commands.push(format!("# and {more} more"));
            }
            let notes = missing.iter().map(|(topic, who)| {
                format!("topic {topic}: {} can write on {source} but not on {target}", name_list(who))
            });
            (notes.collect(), commands)
        }
    };
    notes.extend(target_writer_notes(facts, flow, status));
    let why = "MirrorMaker 2 copies only READ ACLs of topics: no WRITE, and no ACLs on groups, prefixes or *";
    PromoteStep { commands, ..PromoteStep::new("grant producers write access", why, notes) }
}

/// Says when the commits of idle groups expire on the target, counted from their last commit or change of state.
fn expiry_step(facts: &MirrorFacts, flow: &Flow, positions: &[FailoverPosition], now: Timestamp) -> PromoteStep {
    let groups = facts.groups_of(&flow.name.target);
    let configured_ms = facts.live_facts_of(&flow.name.target).and_then(|live| live.offsets_retention_ms);
    let retention_ms = configured_ms.unwrap_or(DEFAULT_OFFSETS_RETENTION_MS);
    let flow_groups = groups_matching(positions, |_| true);
    let mut expiries: Vec<(i64, &str)> = vec![];
    let mut time_unknown: BTreeSet<&str> = BTreeSet::new();
    for (name, group) in groups.iter().flatten() {
        if !flow_groups.contains(name) || group.is_active() || group.commits.is_empty() {
            continue;
        }
        let commits = group.commits.values().flat_map(BTreeMap::values);
        let newest = commits.filter_map(|commit| commit.timestamp).max();
        match newest.max(group.state_timestamp) {
            Some(since) => expiries.push((since.0.saturating_add(retention_ms), name)),
            None => _ = time_unknown.insert(name),
        }
    }
    expiries.sort_unstable();
    let mut notes = vec![];
    if groups.is_none() {
        notes.push(format!(
            "the groups of {} are unknown: pass its log dirs or --cluster {0}=HOST:PORT",
            shell::quote(&flow.name.target)
        ));
    } else if expiries.is_empty() && time_unknown.is_empty() {
        notes.push("no group of this flow has committed offsets on the target".to_owned());
    }
    let duration = |ms: i64| duration_text(u64::try_from(ms / 1000).unwrap_or(0));
    if let Some((at, name)) = expiries.first() {
        let limit = configured_ms.map_or_else(
            || "with offsets.retention.minutes at its default of 7 days".to_owned(),
            |ms| format!("with offsets.retention.minutes={}", ms / 60_000),
        );
        let left_ms = at.saturating_sub(now.0);
        notes.push(if left_ms < 0 {
            format!("{name} was due to expire {} ago, {limit}", duration(-left_ms))
        } else {
            format!("{name} expires first, in {}, {limit}", duration(left_ms))
        });
    }
    for (at, name) in expiries.iter().skip(1).take(MAX_LISTED_GROUPS) {
        let left_ms = at.saturating_sub(now.0);
        notes.push(format!("{name}: in {}", duration(left_ms.max(0))));
    }
    if expiries.len() > MAX_LISTED_GROUPS + 1 {
        let last = expiries.last().map_or(0, |(at, ..)| at.saturating_sub(now.0));
        let more = expiries.len() - MAX_LISTED_GROUPS - 1;
        notes.push(format!("and {more} more groups, the last in {}", duration(last.max(0))));
    }
    if !time_unknown.is_empty() {
        notes.push(format!(
            "commit times unknown (their partitions of __consumer_offsets were not read): {}",
            name_list(&time_unknown)
        ));
    }
    let why = "once the flow is stopped, nothing renews the offsets of groups without members";
    PromoteStep::new("act before offsets expire", why, notes)
}

fn start_producers_step(flow: &Flow) -> PromoteStep {
    let why = if flow.policy.keeps_topic_names() {
        "use the same topic names; stop this flow before the reverse flow starts, or the two copy in an endless loop"
    } else {
        &format!(
            "write to the original topic names, not those that begin with {}{}: the reverse flow never copies those",
            flow.name.source, flow.policy.separator
        )
    };
    PromoteStep::new("start the producers", why, vec![])
}

fn name_list(names: &BTreeSet<impl std::fmt::Display>) -> String {
    short_list(names, MAX_LISTED_NAMES)
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum WriteAccess {
    /// The target has no authorizer.
    Unrestricted,
    /// The ACLs of the cluster with this alias are unknown.
    Unknown(String),
    /// The source has no authorizer, so its writers are unknown.
    SourceUnrestricted,
    /// The principals that can write on the source but not on the target, by topic.
    Missing(BTreeMap<String, BTreeSet<String>>),
}

/// Compares write access for the topics that a flow copies. After a failover, producers use the source's topic names on
/// the target.
fn compare_write_access(facts: &MirrorFacts, flow: &Flow) -> WriteAccess {
    let rules = |alias: &str| facts.live_facts_of(alias)?.acls.as_ref();
    let source = &flow.name.source;
    let target = &flow.name.target;
    let target_rules = match rules(target) {
        Some(Acls::NoAuthorizer) => return WriteAccess::Unrestricted,
        None => return WriteAccess::Unknown(target.clone()),
        Some(Acls::Rules(rules)) => rules,
    };
    let source_rules = match rules(source) {
        Some(Acls::NoAuthorizer) => return WriteAccess::SourceUnrestricted,
        None => return WriteAccess::Unknown(source.clone()),
        Some(Acls::Rules(rules)) => rules,
    };
    let topics = facts.clusters.get(source).map_or_default(MirrorClusterFacts::topic_names);
    let mut missing: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for topic in topics {
        if !flow.copies_topic(topic) || flow.policy.is_heartbeats(topic) {
            continue;
        }
        let target_writers = writers(target_rules, topic);
        let locked_out: BTreeSet<String> =
            writers(source_rules, topic).difference(&target_writers).map(|who| (*who).to_owned()).collect();
        if !locked_out.is_empty() && !target_writers.contains("User:*") {
            missing.insert(topic.to_owned(), locked_out);
        }
    }
    WriteAccess::Missing(missing)
}

/// Describes who can write to the remote topics and to their original names. It uses only the target's ACLs, because
/// the source's are unavailable after a disaster.
fn target_writer_notes(facts: &MirrorFacts, flow: &Flow, status: &FlowStatus) -> Vec<String> {
    let alias = &flow.name.target;
    let Some(Acls::Rules(rules)) = facts.live_facts_of(alias).and_then(|live| live.acls.as_ref()) else {
        return vec![];
    };
    let mut by_writers: BTreeMap<BTreeSet<&str>, BTreeSet<&str>> = BTreeMap::new();
    let lags = status.partitions.iter().filter(|lag| !flow.policy.is_heartbeats(&lag.topic));
    let topics: BTreeSet<&String> = lags.flat_map(|lag| lag.remote_topic.iter().chain([&lag.topic])).collect();
    for topic in topics {
        by_writers.entry(writers(rules, topic)).or_default().insert(topic);
    }
    let notes = by_writers.iter().map(|(who, topics)| {
        if who.is_empty() {
            format!("on {alias}, no ACL grants WRITE on {}", name_list(topics))
        } else {
            format!("on {alias}, only {} can WRITE to {}", name_list(who), name_list(topics))
        }
    });
    notes.collect()
}

/// Returns the principals that may write to a topic. A denial overrides a permission.
fn writers<'a>(rules: &'a [AclFact], topic: &str) -> BTreeSet<&'a str> {
    let denied = write_principals(rules.iter().filter(|rule| !rule.allows), topic);
    let mut allowed = write_principals(rules.iter().filter(|rule| rule.allows), topic);
    allowed.retain(|who| !denied.contains(who) && !denied.contains("User:*"));
    allowed
}

fn target_only_step(facts: &MirrorFacts, flow: &Flow) -> PromoteStep {
    let topics = target_only_topics(facts, flow);
    let source = &flow.name.source;
    let target = &flow.name.target;
    let mut notes = vec![if !facts.clusters.contains_key(target) {
        format!(
            "not checked, because {target} was not read: pass --cluster {target}=HOST:PORT",
            target = shell::quote_display(&target)
        )
    } else if topics.is_empty() {
        format!("none found among the topics that were read from {target}")
    } else {
        topics.join(", ")
    }];
    if flow.policy.keeps_topic_names() && !topics.is_empty() && !facts.clusters.contains_key(source) {
        notes.push(format!(
            "remote topics keep their names, so some of these may be copies: pass the log dirs of {source}"
        ));
    }
    let why = "topics created on the target reach the source only through the reverse flow";
    PromoteStep::new("check topics that only the target has", why, notes)
}

/// Returns the target's topics that are neither internal nor copies of this flow.
fn target_only_topics<'a>(facts: &'a MirrorFacts, flow: &Flow) -> Vec<&'a str> {
    let Some(target) = facts.clusters.get(&flow.name.target) else {
        return vec![];
    };
    let alias = flow.name.source.as_str();
    let positions = target.connect_positions_of(alias);
    let is_copy = |topic: &str| {
        if !flow.policy.keeps_topic_names() {
            return flow.policy.source_alias(topic) == Some(alias);
        }
        // The name shows nothing. A copy has an original on the source, or Connect has a source offset for it.
        let source = facts.clusters.get(alias);
        let is_on_source = source.is_some_and(|cluster| !cluster.partition_numbers(topic).is_empty());
        let mut partitions = target.partition_numbers(topic).into_iter();
        (is_on_source && flow.topic_verdict(topic).is_copied() != Some(false))
            || partitions.any(|partition| positions.get(topic, partition).is_some())
    };
    let mut topics = target.topic_names();
    topics.retain(|topic| !topic.starts_with("__") && InternalTopic::from_name(topic).is_none() && !is_copy(topic));
    topics
}

/// Returns the failback step. It lists the settings that the reverse flow (`TARGET->SOURCE`) still needs in order to
/// copy back what producers write to the target after the failover.
fn failback_step(facts: &MirrorFacts, flow: &Flow, status: &FlowStatus, positions: &[FailoverPosition]) -> PromoteStep {
    let FlowName { source, target } = &flow.name;
    let reverse_name = FlowName::new(target, source);
    let flows = known_flows(facts, Some(flow.version));
    // A flow that is known only from topic names has no settings to rely on.
    let reverse =
        flows.iter().find(|other| other.name == reverse_name && other.config_origin != FlowConfigOrigin::Defaults);
    let is_reverse_active = reverse.is_some_and(|reverse| reverse.state == FlowState::Active);
    let mut notes = vec![match reverse {
        Some(_) if is_reverse_active => format!("{reverse_name} is already ACTIVE"),
        Some(reverse) => format!("{reverse_name} is not set up: it is {}", reverse.state),
        None => format!(
            "the settings of {reverse_name} are unknown (pass --mm2 FILE): keep any topics that it already lists"
        ),
    }];

    // Producers write to the original names of the copied topics, and to the target's own topics.
    let copied = status.partitions.iter().map(|lag| lag.topic.as_str());
    let mut written: BTreeSet<&str> = copied.chain(target_only_topics(facts, flow)).collect();
    let is_alias = |alias: &str| alias == source || flows.iter().any(|flow| flow.name.source == alias);
    written.retain(|topic| {
        let is_remote = !flow.policy.keeps_topic_names() && flow.policy.source_alias(topic).is_some_and(is_alias);
        !is_remote && !flow.policy.is_heartbeats(topic)
    });
    let mut excluded = written.clone();
    excluded.retain(|topic| {
        reverse.is_some_and(|reverse| matches!(reverse.filter_topic(topic), FilterResult::Excluded { .. }))
    });
    if !excluded.is_empty() {
        notes.push(format!("its topics.exclude excludes {}", name_list(&excluded)));
    }
    notes.extend(failback_notes(flow, status, positions));

    let deployment = Deployment::detect(flow);
    let setting_line = |key: &'static str, value: &str| {
        if deployment.is_connect() {
            format!("\"{}\": \"{value}\"", deployment.filter_setting_name(key))
        } else {
            format!("{reverse_name}.{key} = {value}")
        }
    };
    let mut commands = vec![];
    if !is_reverse_active && deployment.is_connect() {
        notes.push(format!(
            "add a source and a checkpoint connector for {reverse_name} to a Connect cluster of {source}, with the \
             settings below"
        ));
    } else if !is_reverse_active {
        commands.push(setting_line("enabled", "true"));
    }
    let reverse_with_topics = reverse.filter(|reverse| is_reverse_active || reverse.setting("topics").is_some());
    commands
        .extend(reverse_topics_setting(reverse_with_topics, &written).map(|topics| setting_line("topics", &topics)));
    if flow.state == FlowState::Active && !deployment.is_connect() {
        commands.push(format!("{}.enabled = false", flow.name));
    }
    if reverse.and_then(|reverse| reverse.bool_setting("sync.group.offsets.enabled", false)) != Some(true) {
        commands.push(setting_line("sync.group.offsets.enabled", "true"));
    }
    let why = format!("records written on {target} in the meantime must reach {source}");
    PromoteStep { commands, ..PromoteStep::new("fail back once the source is up again", why, notes) }
}

/// Returns a `topics` value for a properties file: the list of `reverse` plus `written`. Returns `None` if nothing
/// needs adding.
fn reverse_topics_setting(reverse: Option<&Flow>, written: &BTreeSet<&str>) -> Option<String> {
    let is_not_included = |topic: &str| {
        reverse.is_none_or(|reverse| {
            matches!(reverse.topic_filter.evaluate(topic), FilterResult::NotIncluded | FilterResult::Unknown)
        })
    };
    let added = written.iter().filter(|topic| is_not_included(topic));
    let mut items: Vec<String> = added.map(|topic| topic.replace('.', "[.]")).collect();
    if items.is_empty() {
        return None;
    }
    let existing = reverse.map(|reverse| reverse.setting("topics").unwrap_or(".*"));
    if let Some(existing) = existing.filter(|topics| !topics.is_empty()) {
        items.insert(0, existing.replace('\\', "\\\\"));
    }
    Some(items.join(", "))
}

/// Describes what groups must read on the source after failing back.
fn failback_notes(flow: &Flow, status: &FlowStatus, positions: &[FailoverPosition]) -> Vec<String> {
    let FlowName { source, target } = &flow.name;
    let (uncopied, unknown) = status.total_lag_and_unknown_count();
    let mut notes = vec![];
    if uncopied > 0 {
        notes.push(format!(
            "{} only on {source}: groups find them there after what they have read here",
            counted(uncopied, "record")
        ));
    }
    if unknown > 0 {
        let partitions = counted(unknown, "partition");
        notes.push(format!("unknown for {partitions} what is only on {source}: pass its log dirs"));
    }
    if flow.policy.keeps_topic_names() {
        notes.push(format!(
            "topic names are kept, so the copies return too, after their originals on {source}; \
             group sync moves groups there past the records that were never copied"
        ));
        return notes;
    }
    notes.push(format!(
        "records written here return as {target}{}TOPIC: groups on {source} must subscribe to \
         both names",
        flow.policy.separator
    ));
    notes
        .push(format!("progress on remote topics is not synced back: on {source}, groups resume at their old offsets"));
    notes.extend(replay_notes(source, status, positions));
    notes
}

/// Describes how many offsets each group reads again on `source`: those from its old commit to the last copied one.
fn replay_notes(source: &str, status: &FlowStatus, positions: &[FailoverPosition]) -> Vec<String> {
    let lags = status.partitions.iter();
    let copied: BTreeMap<_, _> = lags.filter_map(|lag| Some(((&lag.topic, lag.partition), lag.last_copied?))).collect();
    let mut replays: BTreeMap<&str, Option<i64>> = BTreeMap::new();
    for position in positions {
        let copied_and_commit = copied.get(&(&position.topic, position.partition)).zip(position.source_commit);
        let replayed = copied_and_commit.map(|(last, commit)| last.plus(1).0.saturating_sub(commit.0).max(0));
        let sum = replays.entry(&position.group).or_insert(Some(0));
        *sum = sum.zip(replayed).map(|(sum, replayed)| sum.saturating_add(replayed));
    }
    let mut counts: Vec<(i64, &str)> =
        replays.iter().filter_map(|(group, count)| Some(((*count)?, *group))).filter(|(count, _)| *count > 0).collect();
    counts.sort_unstable_by_key(|(count, group)| (std::cmp::Reverse(*count), *group));
    let mut notes = vec![];
    for (count, group) in counts.iter().take(MAX_LISTED_GROUPS) {
        notes.push(format!("group {group} replays {} on {source} if it has read all copies", counted(count, "offset")));
    }
    if counts.len() > MAX_LISTED_GROUPS {
        notes.push(format!("and {} more groups, each with fewer", counts.len() - MAX_LISTED_GROUPS));
    }
    let unknown_groups = replays.values().filter(|count| count.is_none()).count();
    if unknown_groups > 0 {
        notes.push(format!("unknown for {} how much is replayed", counted(unknown_groups, "group")));
    }
    notes
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mirror::facts::{LiveFacts, MirrorClusterMetadata, TopicMetadata};
    use crate::terms::KafkaVersion;

    fn rule(principal: &str, topic: &str, operation: &str, allows: bool) -> AclFact {
        AclFact {
            topic: topic.trim_end_matches('^').to_owned(),
            prefixed: topic.ends_with('^'),
            principal: format!("User:{principal}"),
            operation: operation.to_owned(),
            allows,
        }
    }

    fn rights(source: Option<Acls>, target: Option<Acls>) -> WriteAccess {
        let mut facts = MirrorFacts::default();
        for (alias, acls) in [("a", source), ("b", target)] {
            let topics = ["orders", "clicks", "__x"].map(|topic| (topic.to_owned(), TopicMetadata::default()));
            let cluster = MirrorClusterFacts {
                metadata: Some(MirrorClusterMetadata {
                    topics: BTreeMap::from(topics),
                    ..MirrorClusterMetadata::default()
                }),
                live: Some(LiveFacts { acls, ..LiveFacts::default() }),
                ..MirrorClusterFacts::default()
            };
            facts.clusters.insert(alias.to_owned(), cluster);
        }
        let flow = Flow::new(
            FlowName::new("a", "b"),
            FlowState::Active,
            FlowConfigOrigin::Defaults,
            BTreeMap::new(),
            KafkaVersion::new(4, 3, 1),
        );
        compare_write_access(&facts, &flow)
    }

    #[test]
    fn writers_missing_on_the_target_are_listed_by_topic() {
        let source = Acls::Rules(vec![
            rule("alice", "orders", "WRITE", true),
            rule("bob", "ord^", "ALL", true),
            rule("carl", "*", "WRITE", true),
            rule("carl", "clicks", "WRITE", false),
            rule("dora", "orders", "READ", true),
        ]);
        let target = Acls::Rules(vec![
            rule("alice", "orders", "WRITE", true),
            rule("bob", "orders", "WRITE", true),
            rule("bob", "orders", "ALL", false),
        ]);
        let names = |names: &[&str]| names.iter().map(|name| format!("User:{name}")).collect();
        let missing = BTreeMap::from([("orders".to_owned(), names(&["bob", "carl"]))]);
        assert_eq!(rights(Some(source.clone()), Some(target)), WriteAccess::Missing(missing));
        assert_eq!(rights(Some(source.clone()), Some(Acls::NoAuthorizer)), WriteAccess::Unrestricted);
        assert_eq!(rights(Some(source), None), WriteAccess::Unknown("b".to_owned()));
        let none = Some(Acls::Rules(vec![]));
        assert_eq!(rights(None, none.clone()), WriteAccess::Unknown("a".to_owned()));
        assert_eq!(rights(Some(Acls::NoAuthorizer), none), WriteAccess::SourceUnrestricted);
    }
}
