//! Finds the principals that can write on the source but not yet on the target.

use std::collections::{BTreeMap, BTreeSet};

use super::facts::{AclFact, Acls, ClusterFacts, Facts};
use super::flow::Flow;
use super::lag::flow_status;
use super::promote::list;

/// The comparison of write access on the source and the target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum WriteAccess {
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
pub(super) fn write_rights(facts: &Facts, flow: &Flow) -> WriteAccess {
    let rules = |alias: &str| {
        let live = facts.clusters.get(alias)?.live.as_ref()?;
        live.acls.as_ref()
    };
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
    let topics = facts.clusters.get(source).map_or_default(ClusterFacts::topics);
    let mut missing: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for topic in topics {
        if flow.topic(topic).is_copied() != Some(true) || flow.policy.is_heartbeats(topic) {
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
pub(super) fn rights_on_target(facts: &Facts, flow: &Flow) -> Vec<String> {
    let alias = &flow.name.target;
    let live = facts.clusters.get(alias).and_then(|cluster| cluster.live.as_ref());
    let Some(Acls::Rules(rules)) = live.and_then(|live| live.acls.as_ref()) else {
        return vec![];
    };
    let lags = flow_status(facts, flow).partitions;
    let topics: BTreeSet<&str> = lags
        .iter()
        .filter(|lag| !flow.policy.is_heartbeats(&lag.topic))
        .flat_map(|lag| lag.remote_topic.iter().chain([&lag.topic]))
        .map(String::as_str)
        .collect();
    let mut by_writers: BTreeMap<BTreeSet<&str>, BTreeSet<&str>> = BTreeMap::new();
    for topic in topics {
        by_writers.entry(writers(rules, topic)).or_default().insert(topic);
    }
    by_writers
        .iter()
        .map(|(who, topics)| {
            let topics = list(topics);
            if who.is_empty() {
                format!("on {alias}, no ACL grants WRITE on {topics}")
            } else {
                format!("on {alias}, only {} can WRITE to {topics}", list(who))
            }
        })
        .collect()
}

/// Returns who may write to a topic.
fn writers<'a>(rules: &'a [AclFact], topic: &str) -> BTreeSet<&'a str> {
    let who = |allows: bool| -> BTreeSet<&str> {
        let rules = rules.iter().filter(|rule| rule.allows == allows);
        rules.filter(|rule| rule.applies_to(topic) && rule.covers_write()).map(|rule| rule.principal.as_str()).collect()
    };
    let denied = who(false);
    let mut allowed = who(true);
    allowed.retain(|who| !denied.contains(who) && !denied.contains("User:*"));
    allowed
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mirror::facts::{ClusterMetadata, LiveFacts, TopicMetadata};
    use crate::mirror::{ConfigOrigin, FlowName, FlowState};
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
        let mut facts = Facts::default();
        for (alias, acls) in [("a", source), ("b", target)] {
            let topics = ["orders", "clicks", "__x"].map(|topic| (topic.to_owned(), TopicMetadata::default()));
            let cluster = ClusterFacts {
                metadata: Some(ClusterMetadata { topics: BTreeMap::from(topics), ..ClusterMetadata::default() }),
                live: Some(LiveFacts { acls, ..LiveFacts::default() }),
                ..ClusterFacts::default()
            };
            facts.clusters.insert(alias.to_owned(), cluster);
        }
        let flow = Flow::new(
            FlowName::new("a", "b"),
            FlowState::Active,
            ConfigOrigin::Defaults,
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
