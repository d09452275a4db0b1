//! Finds MirrorMaker 2's flows (`SOURCE->TARGET`) and its release in what krescue has read. A flow's configuration
//! comes from the properties file, else from Connect's config topic, else from the release's defaults.

use std::collections::{BTreeMap, BTreeSet};

use super::deployment::{MirrorConnector, effective_config};
use super::facts::{MirrorClusterFacts, MirrorFacts};
use super::flow::{Flow, FlowConfigOrigin, FlowName, FlowState, flows_of_file};
use crate::terms::{KafkaVersion, Order};

/// The release that is assumed without evidence: the newest whose MirrorMaker 2 was compared with krescue.
pub(super) const NEWEST_KNOWN_VERSION: KafkaVersion = KafkaVersion::new(4, 3, 1);
/// The release that is assumed if the connector statuses have no version.
const ASSUMED_IF_UNREPORTED: KafkaVersion = KafkaVersion::new(3, 9, 1);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum VersionSource {
    /// The user gave the version.
    Given,
    ConnectorStatus,
    /// The connector statuses have no version, as in releases up to 4.0.
    StatusWithoutVersion,
    /// There is no evidence, so the newest known release is assumed.
    Assumed,
}

impl VersionSource {
    /// Checks whether the version is a fact. Otherwise it only selects the rules that krescue computes with.
    pub(crate) fn is_known(self) -> bool {
        matches!(self, Self::Given | Self::ConnectorStatus)
    }
}

// These texts are the values of the JSON field `mm2_version_source`, so they must not change.
impl std::fmt::Display for VersionSource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Given => "given",
            Self::ConnectorStatus => "told by the connectors' states",
            Self::StatusWithoutVersion => "the connectors' states tell none, as up to 4.0",
            Self::Assumed => "assumed",
        })
    }
}

/// Returns the release of the MirrorMaker 2 that writes to `target`, and how it is known.
pub(crate) fn mirror_maker_version(
    target: Option<&MirrorClusterFacts>,
    given_version: Option<KafkaVersion>,
) -> (KafkaVersion, VersionSource) {
    if let Some(version) = given_version {
        return (version, VersionSource::Given);
    }
    let statuses = target.map_or_else(Vec::new, |target| target.connector_statuses(|_| true));
    let newest = statuses.iter().filter(|status| status.version.is_some()).max_by_key(|status| status.timestamp);
    let reported = newest.and_then(|status| status.version.as_ref()?.parse().ok());
    match reported {
        Some(version) => (version, VersionSource::ConnectorStatus),
        None if statuses.is_empty() => (NEWEST_KNOWN_VERSION, VersionSource::Assumed),
        None => (ASSUMED_IF_UNREPORTED, VersionSource::StatusWithoutVersion),
    }
}

/// Returns the flows. With a properties file, these are all pairs of its clusters. Otherwise they are the flows whose
/// connectors, syncs or checkpoints were found.
pub fn known_flows(facts: &MirrorFacts, given_version: Option<KafkaVersion>) -> Vec<Flow> {
    if let Some(file) = &facts.properties {
        let aliases = file.cluster_aliases();
        let mut flows = vec![];
        for target in &aliases {
            let (version, _) = mirror_maker_version(facts.clusters.get(target), given_version);
            let all_pairs = flows_of_file(file, version);
            flows.extend(all_pairs.into_iter().filter(|flow| flow.name.target == *target));
        }
        flows.order_by(|a, b| a.name.cmp(&b.name));
        return flows;
    }
    let mut flows: BTreeMap<FlowName, Flow> = BTreeMap::new();
    for cluster in facts.clusters.values() {
        let (version, _) = mirror_maker_version(Some(cluster), given_version);
        for flow in flows_of_connectors(cluster, version) {
            flows.entry(flow.name.clone()).or_insert(flow);
        }
    }
    for (alias, cluster) in &facts.clusters {
        for name in flows_from_topic_names(alias, cluster) {
            flows.entry(name.clone()).or_insert_with(|| {
                let (version, _) = mirror_maker_version(facts.clusters.get(&name.target), given_version);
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
        let aliases = ["source.cluster.alias", "target.cluster.alias"].map(|key| config.get(key));
        let [Some(source_alias), Some(target_alias)] = aliases else {
            continue;
        };
        let name = FlowName::new(source_alias, target_alias);
        let merged = effective_config(target, &name, config);
        let origin = FlowConfigOrigin::Connectors { topic: (*topic).to_owned() };
        let mut flow = Flow::new(name, FlowState::Active, origin, merged, version);
        let is_enabled_by_default = true;
        flow.state = flow.state_if_running(is_enabled_by_default);
        flows.push(flow);
    }
    flows
}

/// Returns the flows that the internal topics of the cluster `alias` imply.
fn flows_from_topic_names(alias: &str, cluster: &MirrorClusterFacts) -> BTreeSet<FlowName> {
    let mut flows = BTreeSet::new();
    let mut syncs_topics = BTreeMap::new();
    for topic in cluster.topic_names() {
        let Some((other_alias, kind)) = parse_aliased_topic(topic) else {
            continue;
        };
        // Assume that offset syncs are on the source. The loop below handles syncs stored on the target.
        let flow = match kind {
            AliasedTopicKind::Checkpoints | AliasedTopicKind::Configs => FlowName::new(other_alias, alias),
            AliasedTopicKind::OffsetSyncs => {
                syncs_topics.entry(other_alias).or_insert(topic);
                FlowName::new(alias, other_alias)
            }
        };
        flows.insert(flow);
    }
    for (other_alias, topic) in syncs_topics {
        // If both directions seem to exist and the syncs name topics that this cluster lacks, the syncs belong to the
        // incoming flow.
        let Some(syncs) = cluster.offset_syncs(topic) else { continue };
        let has_incoming = flows.contains(&FlowName::new(other_alias, alias));
        if has_incoming && !syncs.partitions.keys().all(|synced| cluster.logs.contains_key(synced)) {
            flows.remove(&FlowName::new(alias, other_alias));
        }
    }
    flows
}

/// A kind of MirrorMaker 2 internal topic that has an alias in its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AliasedTopicKind {
    OffsetSyncs,
    Checkpoints,
    Configs,
}

/// Returns the alias and the kind of an internal topic's name, with any separator.
pub(super) fn parse_aliased_topic(topic: &str) -> Option<(&str, AliasedTopicKind)> {
    let alias_between = |start: &str, end: &str| {
        let rest = topic.strip_prefix(start)?.strip_suffix(end)?;
        let separator = rest.chars().next().filter(|character| !character.is_alphanumeric())?;
        let alias = rest.strip_prefix(separator)?.strip_suffix(separator)?;
        (!alias.is_empty()).then_some(alias)
    };
    if let Some(alias) = alias_between("mm2-offset-syncs", "internal") {
        return Some((alias, AliasedTopicKind::OffsetSyncs));
    }
    if let Some(alias) = alias_between("mm2-configs", "internal") {
        return Some((alias, AliasedTopicKind::Configs));
    }
    let rest = topic.strip_suffix("internal")?;
    let separator = rest.chars().next_back().filter(|character| !character.is_alphanumeric())?;
    let rest = rest.strip_suffix(separator)?.strip_suffix("checkpoints")?;
    let alias = rest.strip_suffix(separator)?;
    (!alias.is_empty()).then_some((alias, AliasedTopicKind::Checkpoints))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn internal_topic_names_give_the_other_alias() {
        for (topic, expected) in [
            ("mm2-offset-syncs.secondary.internal", Some(("secondary", AliasedTopicKind::OffsetSyncs))),
            ("mm2-offset-syncs_us-west_internal", Some(("us-west", AliasedTopicKind::OffsetSyncs))),
            ("primary.checkpoints.internal", Some(("primary", AliasedTopicKind::Checkpoints))),
            ("mm2-configs.primary.internal", Some(("primary", AliasedTopicKind::Configs))),
            ("xcheckpoints.internal", None),
            (".checkpoints.internal", None),
            ("mm2stuff.internal", None),
            ("orders", None),
        ] {
            assert_eq!(parse_aliased_topic(topic), expected, "{topic}");
        }
    }
}
