//! Finds MirrorMaker 2's flows (`SOURCE->TARGET`) and its release in what krescue has read. A flow's configuration
//! comes from the properties file, else from Connect's config topic, else from the release's defaults.

use std::collections::{BTreeMap, BTreeSet};

use super::deployment::{MirrorConnector, effective_config};
use super::facts::{MirrorClusterFacts, MirrorFacts};
use super::flow::{Flow, FlowConfigOrigin, FlowName, FlowState, flows_of_file};
use crate::terms::{KafkaVersion, Order};

/// The release that is assumed without evidence: the newest whose MirrorMaker 2 was compared with krescue.
pub(super) const NEWEST_KNOWN: KafkaVersion = KafkaVersion::new(4, 3, 1);
/// The release that is assumed if the connector statuses have no version.
const WITHOUT_VERSION: KafkaVersion = KafkaVersion::new(3, 9, 1);

/// The origin of the MirrorMaker 2 version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum VersionSource {
    /// The user gave the version.
    Given,
    /// The connector statuses report it.
    Status,
    /// The connector statuses have no version, as in releases up to 4.0.
    StatusWithout,
    /// There is no evidence, so the newest known release is assumed.
    Assumed,
}

impl VersionSource {
    /// Checks whether the version is a fact. Otherwise it only selects the rules that krescue computes with.
    pub(crate) fn is_known(self) -> bool {
        matches!(self, Self::Given | Self::Status)
    }
}

// These texts are the values of the JSON field `mm2_version_source`, so they must not change.
impl std::fmt::Display for VersionSource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Given => "given",
            Self::Status => "told by the connectors' states",
            Self::StatusWithout => "the connectors' states tell none, as up to 4.0",
            Self::Assumed => "assumed",
        })
    }
}

/// Returns the release of the MirrorMaker 2 that writes to a target.
pub(crate) fn version_of(
    target: Option<&MirrorClusterFacts>,
    given: Option<KafkaVersion>,
) -> (KafkaVersion, VersionSource) {
    if let Some(given) = given {
        return (given, VersionSource::Given);
    }
    let statuses = target.map_or_else(Vec::new, |target| target.statuses(|_| true));
    let newest = statuses.iter().filter(|status| status.version.is_some()).max_by_key(|status| status.timestamp);
    let reported = newest.and_then(|status| status.version.as_ref()?.parse().ok());
    match reported {
        Some(version) => (version, VersionSource::Status),
        None if statuses.is_empty() => (NEWEST_KNOWN, VersionSource::Assumed),
        None => (WITHOUT_VERSION, VersionSource::StatusWithout),
    }
}

/// Returns the flows. With a properties file, these are all pairs of its clusters. Otherwise they are the flows whose
/// connectors, syncs or checkpoints were found.
pub fn known_flows(facts: &MirrorFacts, given: Option<KafkaVersion>) -> Vec<Flow> {
    if let Some(file) = &facts.properties {
        let aliases = file.aliases();
        let mut flows = vec![];
        for target in &aliases {
            let (version, _) = version_of(facts.clusters.get(target), given);
            let here = flows_of_file(file, version);
            flows.extend(here.into_iter().filter(|flow| flow.name.target == *target));
        }
        flows.order_by(|a, b| a.name.cmp(&b.name));
        return flows;
    }
    let mut flows: BTreeMap<FlowName, Flow> = BTreeMap::new();
    for cluster in facts.clusters.values() {
        let (version, _) = version_of(Some(cluster), given);
        for flow in flows_of_connectors(cluster, version) {
            flows.entry(flow.name.clone()).or_insert(flow);
        }
    }
    for (alias, cluster) in &facts.clusters {
        for name in seen_flows(alias, cluster) {
            flows.entry(name.clone()).or_insert_with(|| {
                let (version, _) = version_of(facts.clusters.get(&name.target), given);
                Flow::new(name, FlowState::Active, FlowConfigOrigin::Defaults, BTreeMap::new(), version)
            });
        }
    }
    flows.into_values().collect()
}

/// Returns the flows whose connector configurations are stored on `target`.
pub(crate) fn flows_of_connectors(target: &MirrorClusterFacts, version: KafkaVersion) -> Vec<Flow> {
    let mut flows: Vec<Flow> = vec![];
    for (topic, _, config) in &target.connectors() {
        if !MirrorConnector::Source.is_class_of(config) {
            continue;
        }
        let ends = ["source.cluster.alias", "target.cluster.alias"].map(|key| config.get(key));
        let [Some(source_alias), Some(target_alias)] = ends else {
            continue;
        };
        let name = FlowName::new(source_alias, target_alias);
        let merged = effective_config(target, &name, config);
        let origin = FlowConfigOrigin::Connectors { topic: (*topic).to_owned() };
        let mut flow = Flow::new(name, FlowState::Active, origin, merged, version);
        flow.state = flow.running_state(true);
        flows.push(flow);
    }
    flows
}

/// Returns the flows that the names of a cluster's topics imply.
fn seen_flows(alias: &str, cluster: &MirrorClusterFacts) -> BTreeSet<FlowName> {
    let mut flows = BTreeSet::new();
    let mut syncs_topics = BTreeMap::new();
    for topic in cluster.topics() {
        let Some((other, kind)) = own_topic(topic) else {
            continue;
        };
        // Assume that offset syncs are on the source. The loop below handles syncs stored on the target.
        let flow = match kind {
            OwnTopic::Checkpoints | OwnTopic::Configs => FlowName::new(other, alias),
            OwnTopic::OffsetSyncs => {
                syncs_topics.entry(other).or_insert(topic);
                FlowName::new(alias, other)
            }
        };
        flows.insert(flow);
    }
    for (other, topic) in syncs_topics {
        // If both directions seem to exist and the syncs name topics that this cluster lacks, the syncs belong to the
        // incoming flow.
        let Some(syncs) = cluster.offset_syncs(topic) else { continue };
        let has_incoming = flows.contains(&FlowName::new(other, alias));
        if has_incoming && !syncs.partitions.keys().all(|synced| cluster.logs.contains_key(synced)) {
            flows.remove(&FlowName::new(alias, other));
        }
    }
    flows
}

/// A kind of MirrorMaker 2 internal topic that has an alias in its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum OwnTopic {
    OffsetSyncs,
    Checkpoints,
    Configs,
}

/// Returns the alias and the kind of an internal topic's name, with any separator.
pub(super) fn own_topic(topic: &str) -> Option<(&str, OwnTopic)> {
    let between = |start: &str, end: &str| {
        let rest = topic.strip_prefix(start)?.strip_suffix(end)?;
        let separator = rest.chars().next().filter(|character| !character.is_alphanumeric())?;
        let alias = rest.strip_prefix(separator)?.strip_suffix(separator)?;
        (!alias.is_empty()).then_some(alias)
    };
    if let Some(alias) = between("mm2-offset-syncs", "internal") {
        return Some((alias, OwnTopic::OffsetSyncs));
    }
    if let Some(alias) = between("mm2-configs", "internal") {
        return Some((alias, OwnTopic::Configs));
    }
    let rest = topic.strip_suffix("internal")?;
    let separator = rest.chars().next_back().filter(|character| !character.is_alphanumeric())?;
    let rest = rest.strip_suffix(separator)?.strip_suffix("checkpoints")?;
    let alias = rest.strip_suffix(separator)?;
    (!alias.is_empty()).then_some((alias, OwnTopic::Checkpoints))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn internal_topic_names_give_the_other_alias() {
        for (topic, expected) in [
            ("mm2-offset-syncs.secondary.internal", Some(("secondary", OwnTopic::OffsetSyncs))),
            ("mm2-offset-syncs_us-west_internal", Some(("us-west", OwnTopic::OffsetSyncs))),
            ("primary.checkpoints.internal", Some(("primary", OwnTopic::Checkpoints))),
            ("mm2-configs.primary.internal", Some(("primary", OwnTopic::Configs))),
            ("xcheckpoints.internal", None),
            (".checkpoints.internal", None),
            ("mm2stuff.internal", None),
            ("orders", None),
        ] {
            assert_eq!(own_topic(topic), expected, "{topic}");
        }
    }
}
