//! The checklist for promoting a flow's target to the active cluster, and for failing back.

use std::collections::{BTreeMap, BTreeSet};

use super::deployment::Deployment;
use super::facts::{ClusterFacts, Facts};
use super::failback::{failback_step, target_only_step};
use super::failover::{FailoverPosition, PositionNote, failover_positions};
use super::flow::Flow;
use super::lag::flow_status;
use super::policy::PolicyClass;
use super::write_access::{WriteAccess, rights_on_target, write_rights};
use crate::format::quantity::{counted, duration_text, short_list};
use crate::terms::{Timestamp, shell};

/// How long a group without members keeps its commits unless `offsets.retention.minutes` says otherwise: 7 days.
const RETENTION_MS: i64 = 7 * 24 * 3_600_000;
/// The number of groups that are listed. The rest are counted.
pub(super) const SHOWN_GROUPS: usize = 8;
/// The number of ACL commands that are listed.
const SHOWN_RIGHTS: usize = 24;

/// The command that applies the offset file of one group.
pub(crate) const RESET_FROM_FILE: &str = "kafka-consumer-groups.sh --bootstrap-server HOST:PORT --group GROUP --reset-offsets --from-file DIR/GROUP.csv --execute";

/// One step of the checklist.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PromoteStep {
    /// The action to take.
    pub title: &'static str,
    /// The reason for the step and for its position in the list.
    pub why: String,
    /// The relevant facts, one per line.
    pub facts: Vec<String>,
    /// The commands or settings to enter, one per line.
    pub lines: Vec<String>,
}

/// Returns the steps of a promotion in their order. `set_offsets` are the lines of the step that sets the groups' offsets.
pub fn checklist(facts: &Facts, flow: &Flow, now: Timestamp, set_offsets: Vec<String>) -> Vec<PromoteStep> {
    let positions = failover_positions(facts, flow);
    vec![
        stop(facts, flow),
        losses(facts, flow),
        set_groups(&positions, set_offsets),
        subscribe(flow, &positions),
        rights(facts, flow),
        expiry(facts, flow, &positions, now),
        write(flow),
        target_only_step(facts, flow),
        failback_step(facts, flow, &positions),
    ]
}

fn stop(facts: &Facts, flow: &Flow) -> PromoteStep {
    let status = flow_status(facts, flow);
    let workers = match status.workers {
        None => "unknown whether a worker is running: the target's groups".to_owned() + " were not read",
        Some(0) => format!("no worker of {} is a member of {}-mm2", flow.name, flow.name.source),
        Some(count) => {
            format!("{} had {} in {}-mm2 when last seen", flow.name, counted(count, "worker"), flow.name.source)
        }
    };
    let deployment = Deployment::of(flow);
    let sync = flow.bool("sync.group.offsets.enabled", false) == Some(true);
    PromoteStep {
        title: "stop the flow",
        why: if sync {
            "group sync is on, so it would advance groups on the target again and recreate \
             deleted ones"
                .to_owned()
        } else {
            "records that it still copies would land after new records from producers".to_owned()
        },
        // The workers of a Connect cluster have a group of their own.
        facts: (!deployment.is_connect()).then_some(workers).into_iter().collect(),
        lines: vec![deployment.stop(&flow.name)],
    }
}

fn losses(facts: &Facts, flow: &Flow) -> PromoteStep {
    let status = flow_status(facts, flow);
    let (behind, unknown) = status.behind();
    let known = status.partitions.len() - unknown;
    let mut notes = vec![];
    if known > 0 {
        notes.push(format!(
            "{} of {} not copied ({} compared)",
            counted(behind, "record"),
            flow.name.source,
            counted(known, "partition")
        ));
    }
    if unknown > 0 {
        notes.push(format!("unknown for {}: pass the log dirs of {}", counted(unknown, "partition"), flow.name.source));
    }
    for lag in status.partitions.iter().filter(|lag| lag.behind.is_some_and(|behind| behind > 0)) {
        notes.push(format!(
            "{}-{}: {} records, starting at offset {}",
            lag.topic,
            lag.partition,
            lag.behind.unwrap_or(0),
            lag.copied.map_or_else(|| "the first".to_owned(), |offset| offset.plus(1).to_string())
        ));
    }
    PromoteStep {
        title: "check what is lost",
        why: "records that were not copied exist only on the source's disks, so keep those disks".to_owned(),
        facts: notes,
        lines: vec![],
    }
}

fn set_groups(positions: &[FailoverPosition], set_offsets: Vec<String>) -> PromoteStep {
    let groups: BTreeSet<&str> = positions.iter().map(|failover| failover.group.as_str()).collect();
    let without: BTreeSet<&str> = positions
        .iter()
        .filter(|failover| failover.position.is_none())
        .map(|failover| failover.group.as_str())
        .collect();
    let active: BTreeSet<&str> = positions
        .iter()
        .filter(|failover| failover.notes.contains(&PositionNote::Active))
        .map(|failover| failover.group.as_str())
        .collect();
    let mut notes = vec![format!("a resume offset is known for {}", counted(groups.len() - without.len(), "group"))];
    if !without.is_empty() {
        notes.push(format!("no resume offset in some partitions: {}", list(&without)));
    }
    if !active.is_empty() {
        notes.push(format!("active on the target, not changed: {}", list(&active)));
    }
    PromoteStep {
        title: "set the group offsets",
        why: "stop all consumers first: Kafka rejects a reset of a group with members".to_owned(),
        facts: notes,
        lines: set_offsets,
    }
}

fn subscribe(flow: &Flow, positions: &[FailoverPosition]) -> PromoteStep {
    let mut read: BTreeMap<(&str, &str), BTreeSet<&str>> = BTreeMap::new();
    for position in positions {
        if position.notes.contains(&PositionNote::NotOnTarget) {
            continue;
        }
        read.entry((&position.topic, &position.remote_topic)).or_default().insert(&position.group);
    }
    let renamed = !matches!(flow.policy.class, PolicyClass::Identity { .. });
    PromoteStep {
        title: "start the consumers",
        why: if renamed {
            "remote topics have different names; subscribe to both names or to a pattern, so that \
             new records are read too"
                .to_owned()
        } else {
            "remote topics have the same names as on the source".to_owned()
        },
        facts: read
            .iter()
            .map(|((topic, remote), groups)| format!("topic {topic} is {remote}, read by {}", list(groups)))
            .collect(),
        lines: vec![],
    }
}

fn rights(facts: &Facts, flow: &Flow) -> PromoteStep {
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
            let each = || {
                let topics = missing.iter();
                topics.flat_map(|(topic, who)| who.iter().map(move |who| (who, topic)))
            };
            let more = each().count().saturating_sub(SHOWN_RIGHTS);
            let mut lines: Vec<String> = each().take(SHOWN_RIGHTS).map(|(who, topic)| add(who, topic)).collect();
            if more > 0 {
                lines.push(format!("# and {more} more"));
            }
            let notes = missing.iter().map(|(topic, who)| {
                let who: BTreeSet<&str> = who.iter().map(String::as_str).collect();
                format!("topic {topic}: {} can write on {source} but not on {target}", list(&who))
            });
            (notes.collect(), lines)
        }
    };
    notes.extend(rights_on_target(facts, flow));
    PromoteStep {
        title: "grant producers write access",
        why: "MirrorMaker 2 copies only READ ACLs of topics: no WRITE, and no ACLs on groups, \
             prefixes or *"
            .to_owned(),
        facts: notes,
        lines,
    }
}

fn expiry(facts: &Facts, flow: &Flow, positions: &[FailoverPosition], now: Timestamp) -> PromoteStep {
    let target = facts.clusters.get(&flow.name.target);
    let groups = target.and_then(ClusterFacts::groups);
    let configured_ms = target.and_then(|cluster| cluster.live.as_ref()).and_then(|live| live.offsets_retention_ms);
    let keeps = configured_ms.unwrap_or(RETENTION_MS);
    let names: BTreeSet<&str> = positions.iter().map(|position| position.group.as_str()).collect();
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
            None => {
                time_unknown.insert(name);
            }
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
    PromoteStep {
        title: "act before offsets expire",
        why: "once the flow is stopped, nothing renews the offsets of groups without members".to_owned(),
        facts: notes,
        lines: vec![],
    }
}

fn write(flow: &Flow) -> PromoteStep {
    let renamed = !matches!(flow.policy.class, PolicyClass::Identity { .. });
    PromoteStep {
        title: "start the producers",
        why: if renamed {
            format!(
                "write to the original topic names, not those that begin with {}{}: the reverse \
                 flow never copies those",
                flow.name.source, flow.policy.separator
            )
        } else {
            "use the same topic names; stop this flow before the reverse flow starts, or the two \
             copy in an endless loop"
                .to_owned()
        },
        facts: vec![],
        lines: vec![],
    }
}

/// Lists the first names and counts the rest.
pub(super) fn list(names: &BTreeSet<&str>) -> String {
    const SHOWN: usize = 12;
    short_list(names, SHOWN)
}
