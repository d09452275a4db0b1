//! The checklist for a MirrorMaker 2 failover: promoting the target of a flow (`SOURCE->TARGET`) to the active cluster,
//! and failing back to the source. Each step is only text for the operator.
//!
//! It also finds what the two clusters do not share: the principals that can write only on the source, and the topics
//! that only the target has.

use std::collections::{BTreeMap, BTreeSet};

use super::content::InternalTopic;
use super::deployment::Deployment;
use super::facts::{AclFact, Acls, MirrorClusterFacts, MirrorFacts, write_principals};
use super::failover::{FailoverPosition, PositionNote, failover_positions, groups_with};
use super::filter::FilterResult;
use super::flow::{Flow, FlowConfigOrigin, FlowName, FlowState};
use super::known_flows::known_flows;
use super::lag::{FlowStatus, flow_status};
use crate::format::quantity::{counted, duration_text, short_list};
use crate::terms::{Timestamp, shell};

/// How long a group without members keeps its commits unless `offsets.retention.minutes` says otherwise: 7 days.
const RETENTION_MS: i64 = 7 * 24 * 3_600_000;
/// The number of groups that are listed. The rest are counted.
const SHOWN_GROUPS: usize = 8;
/// The number of ACL commands that are listed.
const SHOWN_RIGHTS: usize = 24;

/// The command that applies the offset file of one group.
pub(crate) const RESET_FROM_FILE: &str = "kafka-consumer-groups.sh --bootstrap-server HOST:PORT --group GROUP --reset-offsets --from-file DIR/GROUP.csv --execute";

/// One step of the checklist.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PromoteStep {
    pub title: &'static str,
    /// The reason for the step and for its position in the list.
    pub why: String,
    /// The relevant facts, one per line.
    pub facts: Vec<String>,
    /// The commands or settings to enter, one per line.
    pub lines: Vec<String>,
}

impl PromoteStep {
    /// Returns a step without commands.
    fn new(title: &'static str, why: impl Into<String>, facts: Vec<String>) -> Self {
        Self { title, why: why.into(), facts, lines: vec![] }
    }
}

/// Returns the steps of a promotion in their order. `set_offsets` are the lines of the step that sets the groups' offsets.
pub fn checklist(facts: &MirrorFacts, flow: &Flow, now: Timestamp, set_offsets: Vec<String>) -> Vec<PromoteStep> {
    let positions = failover_positions(facts, flow);
    let status = flow_status(facts, flow);
    vec![
        stop_step(flow, &status),
        losses_step(flow, &status),
        set_groups_step(&positions, set_offsets),
        subscribe_step(flow, &positions),
        write_access_step(facts, flow, &status),
        expiry_step(facts, flow, &positions, now),
        start_producers_step(flow),
        target_only_step(facts, flow),
        failback_step(facts, flow, &status, &positions),
    ]
}

fn stop_step(flow: &Flow, status: &FlowStatus) -> PromoteStep {
    let workers = match status.workers {
        None => "unknown whether a worker is running: the target's groups were not read".to_owned(),
        Some(0) => format!("no worker of {} is a member of {}-mm2", flow.name, flow.name.source),
        Some(count) => {
            format!("{} had {} in {}-mm2 when last seen", flow.name, counted(count, "worker"), flow.name.source)
        }
    };
    let deployment = Deployment::of(flow);
    let why = if flow.bool("sync.group.offsets.enabled", false) == Some(true) {
        "group sync is on, so it would advance groups on the target again and recreate deleted ones"
    } else {
        "records that it still copies would land after new records from producers"
    };
    // The workers of a Connect cluster have a group of their own.
    let notes = if deployment.is_connect() { vec![] } else { vec![workers] };
    PromoteStep { lines: vec![deployment.stop(&flow.name)], ..PromoteStep::new("stop the flow", why, notes) }
}

fn losses_step(flow: &Flow, status: &FlowStatus) -> PromoteStep {
    let source = &flow.name.source;
    let (behind, unknown) = status.behind();
    let known = status.partitions.len() - unknown;
    let mut notes = vec![];
    if known > 0 {
        let records = counted(behind, "record");
        notes.push(format!("{records} of {source} not copied ({} compared)", counted(known, "partition")));
    }
    if unknown > 0 {
        notes.push(format!("unknown for {}: pass the log dirs of {source}", counted(unknown, "partition")));
    }
    for lag in &status.partitions {
        if let Some(behind @ 1..) = lag.behind {
            let first = lag.copied.map_or_else(|| "the first".to_owned(), |offset| offset.plus(1).to_string());
            notes.push(format!("{}: {behind} records, starting at offset {first}", lag.name()));
        }
    }
    let why = "records that were not copied exist only on the source's disks, so keep those disks";
    PromoteStep::new("check what is lost", why, notes)
}

fn set_groups_step(positions: &[FailoverPosition], set_offsets: Vec<String>) -> PromoteStep {
    let groups = groups_with(positions, |_| true);
    let without = groups_with(positions, |failover| failover.position.is_none());
    let active = groups_with(positions, |failover| failover.notes.contains(&PositionNote::Active));
    let mut notes = vec![format!("a resume offset is known for {}", counted(groups.len() - without.len(), "group"))];
    if !without.is_empty() {
        notes.push(format!("no resume offset in some partitions: {}", list(&without)));
    }
    if !active.is_empty() {
        notes.push(format!("active on the target, not changed: {}", list(&active)));
    }
    let why = "stop all consumers first: Kafka rejects a reset of a group with members";
    PromoteStep { lines: set_offsets, ..PromoteStep::new("set the group offsets", why, notes) }
}

fn subscribe_step(flow: &Flow, positions: &[FailoverPosition]) -> PromoteStep {
    let mut read: BTreeMap<(&str, &str), BTreeSet<&str>> = BTreeMap::new();
    for position in positions {
        if position.notes.contains(&PositionNote::NotOnTarget) {
            continue;
        }
        read.entry((&position.topic, &position.remote_topic)).or_default().insert(&position.group);
    }
    let why = if flow.policy.keeps_names() {
        "remote topics have the same names as on the source"
    } else {
        "remote topics have different names; subscribe to both names or to a pattern, so that new records are read too"
    };
    let notes =
        read.iter().map(|((topic, remote), groups)| format!("topic {topic} is {remote}, read by {}", list(groups)));
    PromoteStep::new("start the consumers", why, notes.collect())
}

fn write_access_step(facts: &MirrorFacts, flow: &Flow, status: &FlowStatus) -> PromoteStep {
    let source = &flow.name.source;
    let target = &flow.name.target;
    let add = |who: &str, topic: &str| {
        format!(
            "kafka-acls.sh --bootstrap-server HOST:PORT --add --allow-principal {who} --operation Write --operation Describe {topic}",
            who = shell::quote(who),
            topic = shell::quote_option("--topic", topic)
        )
    };
    let (mut notes, lines) = match write_rights(facts, flow) {
        WriteAccess::Unrestricted => (vec![format!("cluster {target} has no authorizer: anyone can write")], vec![]),
        WriteAccess::SourceUnrestricted => (
            vec![format!(
                "cluster {source} has no authorizer, so its producers are unknown; each needs write \
                 access on {target}"
            )],
            vec![add("User:NAME", "TOPIC")],
        ),
        WriteAccess::Unknown(alias) => (
            vec![format!(
                "the ACLs of {alias} are unknown: to check them, run again with --cluster \
                 {alias}=HOST:PORT. The command below grants one producer write access",
                alias = shell::quote_display(&alias)
            )],
            vec![add("User:NAME", "TOPIC")],
        ),
        WriteAccess::Missing(missing) if missing.is_empty() => {
            (vec![format!("everyone who can write on {source} can also write on {target}")], vec![])
        }
        WriteAccess::Missing(missing) => {
            let each = || missing.iter().flat_map(|(topic, who)| who.iter().map(move |who| (who, topic)));
            let more = each().count().saturating_sub(SHOWN_RIGHTS);
            let mut lines: Vec<String> = each().take(SHOWN_RIGHTS).map(|(who, topic)| add(who, topic)).collect();
            if more > 0 {
                lines.push(format!("# and {more} more"));
            }
            let notes = missing
                .iter()
                .map(|(topic, who)| format!("topic {topic}: {} can write on {source} but not on {target}", list(who)));
            (notes.collect(), lines)
        }
    };
    notes.extend(rights_on_target(facts, flow, status));
    let why = "MirrorMaker 2 copies only READ ACLs of topics: no WRITE, and no ACLs on groups, prefixes or *";
    PromoteStep { lines, ..PromoteStep::new("grant producers write access", why, notes) }
}

/// Says when the commits of idle groups expire on the target, counted from their last commit or change of state.
fn expiry_step(facts: &MirrorFacts, flow: &Flow, positions: &[FailoverPosition], now: Timestamp) -> PromoteStep {
    let groups = facts.groups_of(&flow.name.target);
    let configured_ms = facts.live(&flow.name.target).and_then(|live| live.offsets_retention_ms);
    let keeps = configured_ms.unwrap_or(RETENTION_MS);
    let names = groups_with(positions, |_| true);
    let mut due: Vec<(i64, &str)> = vec![];
    let mut time_unknown: BTreeSet<&str> = BTreeSet::new();
    for (name, group) in groups.iter().flatten() {
        if !names.contains(name) || group.is_active() || group.commits.is_empty() {
            continue;
        }
        let commits = group.commits.values().flat_map(BTreeMap::values);
        let newest = commits.filter_map(|commit| commit.timestamp).max();
        match newest.max(group.state_timestamp) {
            Some(since) => due.push((since.0.saturating_add(keeps), name)),
            None => _ = time_unknown.insert(name),
        }
    }
    due.sort_unstable();
    let mut notes = vec![];
    if groups.is_none() {
        notes.push(format!(
            "the groups of {} are unknown: pass its log dirs or --cluster {0}=HOST:PORT",
            shell::quote(&flow.name.target)
        ));
    } else if due.is_empty() && time_unknown.is_empty() {
        notes.push("no group of this flow has committed offsets on the target".to_owned());
    }
    let span = |ms: i64| duration_text(u64::try_from(ms / 1000).unwrap_or(0));
    if let Some((at, name)) = due.first() {
        let limit = configured_ms.map_or_else(
            || "with offsets.retention.minutes at its default of 7 days".to_owned(),
            |ms| format!("with offsets.retention.minutes={}", ms / 60_000),
        );
        let left = at.saturating_sub(now.0);
        notes.push(if left < 0 {
            format!("{name} was due to expire {} ago, {limit}", span(-left))
        } else {
            format!("{name} expires first, in {}, {limit}", span(left))
        });
    }
    for (at, name) in due.iter().skip(1).take(SHOWN_GROUPS) {
        let left = at.saturating_sub(now.0);
        notes.push(format!("{name}: in {}", span(left.max(0))));
    }
    if due.len() > SHOWN_GROUPS + 1 {
        let last = due.last().map_or(0, |(at, ..)| at.saturating_sub(now.0));
        let more = due.len() - SHOWN_GROUPS - 1;
        notes.push(format!("and {more} more groups, the last in {}", span(last.max(0))));
    }
    if !time_unknown.is_empty() {
        notes.push(format!(
            "commit times unknown (their partitions of __consumer_offsets were not read): {}",
            list(&time_unknown)
        ));
    }
    let why = "once the flow is stopped, nothing renews the offsets of groups without members";
    PromoteStep::new("act before offsets expire", why, notes)
}

fn start_producers_step(flow: &Flow) -> PromoteStep {
    let why = if flow.policy.keeps_names() {
        "use the same topic names; stop this flow before the reverse flow starts, or the two copy in an endless loop"
    } else {
        &format!(
            "write to the original topic names, not those that begin with {}{}: the reverse flow never copies those",
            flow.name.source, flow.policy.separator
        )
    };
    PromoteStep::new("start the producers", why, vec![])
}

fn list(names: &BTreeSet<impl std::fmt::Display>) -> String {
    const SHOWN: usize = 12;
    short_list(names, SHOWN)
}

/// The comparison of write access on the source and the target.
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
fn write_rights(facts: &MirrorFacts, flow: &Flow) -> WriteAccess {
    let rules = |alias: &str| facts.live(alias)?.acls.as_ref();
    let source = &flow.name.source;
    let target = &flow.name.target;
    let there = match rules(target) {
        Some(Acls::NoAuthorizer) => return WriteAccess::Unrestricted,
        None => return WriteAccess::Unknown(target.clone()),
        Some(Acls::Rules(rules)) => rules,
    };
    let here = match rules(source) {
        Some(Acls::NoAuthorizer) => return WriteAccess::SourceUnrestricted,
        None => return WriteAccess::Unknown(source.clone()),
        Some(Acls::Rules(rules)) => rules,
    };
    let topics = facts.clusters.get(source).map_or_default(MirrorClusterFacts::topics);
    let mut missing: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for topic in topics {
        if !flow.copies(topic) || flow.policy.is_heartbeats(topic) {
            continue;
        }
        let may = writers(there, topic);
        let lacks: BTreeSet<String> = writers(here, topic).difference(&may).map(|who| (*who).to_owned()).collect();
        if !lacks.is_empty() && !may.contains("User:*") {
            missing.insert(topic.to_owned(), lacks);
        }
    }
    WriteAccess::Missing(missing)
}

/// Describes who can write to the remote topics and to their original names. It uses only the target's ACLs, because
/// the source's are unavailable after a disaster.
fn rights_on_target(facts: &MirrorFacts, flow: &Flow, status: &FlowStatus) -> Vec<String> {
    let alias = &flow.name.target;
    let Some(Acls::Rules(rules)) = facts.live(alias).and_then(|live| live.acls.as_ref()) else {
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
            format!("on {alias}, no ACL grants WRITE on {}", list(topics))
        } else {
            format!("on {alias}, only {} can WRITE to {}", list(who), list(topics))
        }
    });
    notes.collect()
}

/// Returns who may write to a topic.
fn writers<'a>(rules: &'a [AclFact], topic: &str) -> BTreeSet<&'a str> {
    let denied = write_principals(rules.iter().filter(|rule| !rule.allows), topic);
    let mut allowed = write_principals(rules.iter().filter(|rule| rule.allows), topic);
    allowed.retain(|who| !denied.contains(who) && !denied.contains("User:*"));
    allowed
}

fn target_only_step(facts: &MirrorFacts, flow: &Flow) -> PromoteStep {
    let own = own_topics(facts, flow);
    let source = &flow.name.source;
    let target = &flow.name.target;
    let mut notes = vec![if !facts.clusters.contains_key(target) {
        format!(
            "not checked, because {target} was not read: pass --cluster {target}=HOST:PORT",
            target = shell::quote_display(&target)
        )
    } else if own.is_empty() {
        format!("none found among the topics that were read from {target}")
    } else {
        own.join(", ")
    }];
    if flow.policy.keeps_names() && !own.is_empty() && !facts.clusters.contains_key(source) {
        notes.push(format!(
            "remote topics keep their names, so some of these may be copies: pass the log dirs of {source}"
        ));
    }
    let why = "topics created on the target reach the source only through the reverse flow";
    PromoteStep::new("check topics that only the target has", why, notes)
}

/// Returns the target's topics that are neither internal nor copies of this flow.
fn own_topics<'a>(facts: &'a MirrorFacts, flow: &Flow) -> Vec<&'a str> {
    let Some(target) = facts.clusters.get(&flow.name.target) else {
        return vec![];
    };
    let alias = flow.name.source.as_str();
    let positions = target.positions_of(alias);
    let is_copy = |topic: &str| {
        if !flow.policy.keeps_names() {
            return flow.policy.source(topic) == Some(alias);
        }
        let source = facts.clusters.get(alias);
        let is_there = source.is_some_and(|cluster| !cluster.partitions(topic).is_empty());
        let mut partitions = target.partitions(topic).into_iter();
        (is_there && flow.topic(topic).is_copied() != Some(false))
            || partitions.any(|partition| positions.get(topic, partition).is_some())
    };
    let mut topics = target.topics();
    topics.retain(|topic| !topic.starts_with("__") && InternalTopic::of(topic).is_none() && !is_copy(topic));
    topics
}

/// Returns the failback step. It lists the settings that the reverse flow (`TARGET->SOURCE`) still needs in order to
/// copy back what producers write to the target after the failover.
fn failback_step(facts: &MirrorFacts, flow: &Flow, status: &FlowStatus, positions: &[FailoverPosition]) -> PromoteStep {
    let FlowName { source, target } = &flow.name;
    let name = FlowName::new(target, source);
    let flows = known_flows(facts, Some(flow.version));
    // A flow that is known only from topic names has no settings to rely on.
    let reverse = flows.iter().find(|other| other.name == name && other.origin != FlowConfigOrigin::Defaults);
    let runs = reverse.is_some_and(|reverse| reverse.state == FlowState::Active);
    let mut notes = vec![match reverse {
        Some(_) if runs => format!("{name} is already ACTIVE"),
        Some(reverse) => format!("{name} is not set up: it is {}", reverse.state),
        None => format!("the settings of {name} are unknown (pass --mm2 FILE): keep any topics that it already lists"),
    }];

    // Producers write to the original names of the copied topics, and to the target's own topics.
    let copied = status.partitions.iter().map(|lag| lag.topic.as_str());
    let mut written: BTreeSet<&str> = copied.chain(own_topics(facts, flow)).collect();
    let is_alias = |alias: &str| alias == source || flows.iter().any(|flow| flow.name.source == alias);
    written.retain(|topic| {
        let is_remote = !flow.policy.keeps_names() && flow.policy.source(topic).is_some_and(is_alias);
        !is_remote && !flow.policy.is_heartbeats(topic)
    });
    let mut excluded = written.clone();
    excluded.retain(|topic| {
        reverse.is_some_and(|reverse| matches!(reverse.filter_topic(topic), FilterResult::Excluded { .. }))
    });
    if !excluded.is_empty() {
        notes.push(format!("its topics.exclude excludes {}", list(&excluded)));
    }
    notes.extend(failback_notes(flow, status, positions));

    let deployment = Deployment::of(flow);
    let set = |key: &'static str, value: &str| {
        if deployment.is_connect() {
            format!("\"{}\": \"{value}\"", deployment.filter(key))
        } else {
            format!("{name}.{key} = {value}")
        }
    };
    let mut lines = vec![];
    match (deployment.is_connect(), runs) {
        (false, false) => lines.push(set("enabled", "true")),
        (true, false) => notes.push(format!(
            "add a source and a checkpoint connector for {name} to a Connect cluster of {source}, with the settings below"
        )),
        (_, true) => {}
    }
    let filtered = reverse.filter(|reverse| runs || reverse.value("topics").is_some());
    lines.extend(topics_value(filtered, &written).map(|topics| set("topics", &topics)));
    if flow.state == FlowState::Active && !deployment.is_connect() {
        lines.push(format!("{}.enabled = false", flow.name));
    }
    if reverse.and_then(|reverse| reverse.bool("sync.group.offsets.enabled", false)) != Some(true) {
        lines.push(set("sync.group.offsets.enabled", "true"));
    }
    let why = format!("records written on {target} in the meantime must reach {source}");
    PromoteStep { lines, ..PromoteStep::new("fail back once the source is up again", why, notes) }
}

/// Returns a `topics` value for a properties file: the list of `reverse` plus `written`. Returns `None` if nothing
/// needs adding.
fn topics_value(reverse: Option<&Flow>, written: &BTreeSet<&str>) -> Option<String> {
    let lacks = |topic: &str| {
        reverse.is_none_or(|reverse| {
            matches!(reverse.topics.takes(topic), FilterResult::NotIncluded | FilterResult::Unknown)
        })
    };
    let added = written.iter().filter(|topic| lacks(topic));
    let mut items: Vec<String> = added.map(|topic| topic.replace('.', "[.]")).collect();
    if items.is_empty() {
        return None;
    }
    let kept = reverse.map(|reverse| reverse.value("topics").unwrap_or(".*"));
    if let Some(kept) = kept.filter(|topics| !topics.is_empty()) {
        items.insert(0, kept.replace('\\', "\\\\"));
    }
    Some(items.join(", "))
}

/// Describes what groups must read on the source after failing back: the records that were never copied, the returning
/// records under their new topic names, and how many offsets each group reads a second time.
fn failback_notes(flow: &Flow, status: &FlowStatus, positions: &[FailoverPosition]) -> Vec<String> {
    let FlowName { source, target } = &flow.name;
    let (behind, unknown) = status.behind();
    let mut notes = vec![];
    if behind > 0 {
        notes.push(format!(
            "{} only on {source}: groups find them there after what they have read here",
            counted(behind, "record")
        ));
    }
    if unknown > 0 {
        notes
            .push(format!("unknown for {} what is only on {source}: pass its log dirs", counted(unknown, "partition")));
    }
    if flow.policy.keeps_names() {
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
    let lags = status.partitions.iter();
    let copied: BTreeMap<_, _> = lags.filter_map(|lag| Some(((&lag.topic, lag.partition), lag.copied?))).collect();
    let mut again: BTreeMap<&str, Option<i64>> = BTreeMap::new();
    for position in positions {
        let ends = copied.get(&(&position.topic, position.partition)).zip(position.upstream);
        let more = ends.map(|(last, commit)| last.plus(1).0.saturating_sub(commit.0).max(0));
        let sum = again.entry(&position.group).or_insert(Some(0));
        *sum = sum.zip(more).map(|(sum, more)| sum.saturating_add(more));
    }
    let mut known: Vec<(i64, &str)> =
        again.iter().filter_map(|(group, count)| Some(((*count)?, *group))).filter(|(count, _)| *count > 0).collect();
    known.sort_unstable_by_key(|(count, group)| (std::cmp::Reverse(*count), *group));
    for (count, group) in known.iter().take(SHOWN_GROUPS) {
        notes.push(format!("group {group} replays {} on {source} if it has read all copies", counted(count, "offset")));
    }
    if known.len() > SHOWN_GROUPS {
        notes.push(format!("and {} more groups, each with fewer", known.len() - SHOWN_GROUPS));
    }
    let unsure = again.values().filter(|count| count.is_none()).count();
    if unsure > 0 {
        notes.push(format!("unknown for {} how much is replayed", counted(unsure, "group")));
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
        write_rights(&facts, &flow)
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
