//! Finds mirrors that may copy a cluster's topics but store their offset syncs elsewhere.
//!
//! With `offset-syncs.topic.location=target` (KIP-716), the source has no record of how far it is copied. The only
//! trace on it is the worker of the reverse flow, which runs at least for heartbeats.

use std::collections::BTreeSet;

use super::copied::{copied_to, unread_syncs};
use super::facts::ClusterFacts;
use super::filter::FilterResult;
use super::flow::{Flow, FlowState, SyncsLocation};
use super::known_flows::{OwnTopic, flows_of_connectors, own_topic, version_of};
use super::policy::{PolicyClass, ReplicationPolicy};

/// A possible mirror whose offset syncs are not on this cluster.
#[derive(Debug, Clone)]
pub(crate) struct HiddenMirror {
    /// The other cluster's alias.
    pub mirror: String,
    pub why: MirrorEvidence,
    /// The flow from the other cluster to this one, if it is known.
    back: Option<Flow>,
}

/// The evidence for a possible mirror.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum MirrorEvidence {
    /// The incoming flow stores its syncs on its target, so an outgoing flow may do the same.
    SyncsOnTarget,
    /// Only heartbeats come in, and no mirror stores syncs here. Any data flows outward.
    HeartbeatsOnly,
    /// The incoming flow's configuration is unknown. The value is its config topic.
    ConfigsUnknown(String),
}

impl std::fmt::Display for HiddenMirror {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mirror = &self.mirror;
        match &self.why {
            MirrorEvidence::SyncsOnTarget => write!(
                f,
                "the flow from {mirror} has offset-syncs.topic.location=target, so a flow to \
                 {mirror} would store its offset syncs there"
            ),
            MirrorEvidence::HeartbeatsOnly => write!(
                f,
                "MirrorMaker 2 copies only heartbeats from {mirror} and this cluster has no \
                 offset syncs, so a flow to {mirror} would store them there"
            ),
            MirrorEvidence::ConfigsUnknown(topic) => write!(
                f,
                "topic {topic} indicates MirrorMaker 2 but was not read, and this cluster has no offset \
                 syncs for {mirror}, so a flow to {mirror} may store them there"
            ),
        }
    }
}

impl HiddenMirror {
    /// Returns whether a flow to the mirror could copy `topic`. Internal topics and topics that came from there are
    /// excluded.
    pub(crate) fn may_copy(&self, topic: &str) -> bool {
        let Some(back) = &self.back else {
            return may_copy(&default_policy(), topic, &self.mirror);
        };
        // Under the identity policy, an incoming topic cannot also go out: it would be copied in an endless loop.
        let comes_from_there = matches!(back.policy.class, PolicyClass::Identity { .. })
            && back.state == FlowState::Active
            && back.filter_topic(topic) == FilterResult::Yes;
        !comes_from_there && may_copy(&back.policy, topic, &self.mirror)
    }
}

fn may_copy(policy: &ReplicationPolicy, topic: &str, target: &str) -> bool {
    // Under the identity policy, every topic appears to come from the source.
    let is_identity = matches!(policy.class, PolicyClass::Identity { .. });
    is_data(policy, topic) && (is_identity || !policy.is_cycle(topic, target))
}

fn is_data(policy: &ReplicationPolicy, topic: &str) -> bool {
    !policy.is_internal(topic) && !policy.is_heartbeats(topic)
}

fn default_policy() -> ReplicationPolicy {
    ReplicationPolicy::default_of(version_of(None, None).0)
}

/// Returns whether any flow could copy `topic` under the default policy.
pub(crate) fn may_be_mirrored(topic: &str) -> bool {
    is_data(&default_policy(), topic)
}

/// Returns whether the topic's name indicates a MirrorMaker 2 that may copy from this cluster.
pub(crate) fn shows_a_mirror(topic: &str) -> bool {
    let kind = own_topic(topic).map(|(_, kind)| kind);
    matches!(kind, Some(OwnTopic::OffsetSyncs | OwnTopic::Configs))
}

/// Returns the possible mirrors that have no offset syncs on this cluster. It uses the topics that
/// [`super::records_copy_progress`] selects.
pub(crate) fn hidden_mirrors(facts: &ClusterFacts) -> Vec<HiddenMirror> {
    let with_syncs: BTreeSet<String> = copied_to(facts)
        .into_iter()
        .map(|copied| copied.mirror)
        .chain(unread_syncs(facts).into_iter().filter_map(|missing| {
            let (alias, _) = own_topic(&missing.topic)?;
            Some(alias.to_owned())
        }))
        .collect();
    let (version, _) = version_of(Some(facts), None);
    let back = flows_of_connectors(facts, version);
    let brings_data = |flow: &Flow| flow.state != FlowState::HeartbeatOnly;
    let only_heartbeats = with_syncs.is_empty() && !back.iter().any(brings_data);
    let mut hidden = vec![];
    for topic in facts.topics() {
        let Some((alias, OwnTopic::Configs)) = own_topic(topic) else {
            continue;
        };
        let is_known = |flow: &Flow| flow.name.source == alias;
        if !with_syncs.contains(alias) && !back.iter().any(is_known) {
            hidden.push(HiddenMirror {
                mirror: alias.to_owned(),
                why: MirrorEvidence::ConfigsUnknown(topic.to_owned()),
                back: None,
            });
        }
    }
    for flow in back {
        let mirror = flow.name.source.clone();
        let why = match flow.syncs_location {
            _ if with_syncs.contains(&mirror) => continue,
            SyncsLocation::Target => MirrorEvidence::SyncsOnTarget,
            SyncsLocation::Source if only_heartbeats => MirrorEvidence::HeartbeatsOnly,
            SyncsLocation::Source => continue,
        };
        hidden.push(HiddenMirror { mirror, why, back: Some(flow) });
    }
    hidden
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::mirror::content::{Folded, InternalTopic};
    use crate::mirror::facts::{ClusterMetadata, TopicMetadata};
    use crate::mirror::{Content, LogFacts, SyncsFacts, Thinning};
    use crate::terms::Offset;

    fn log(topic: InternalTopic, folded: Folded) -> LogFacts {
        let mut content = Content::new(topic, Thinning::default());
        content.folded = folded;
        LogFacts {
            host: String::new(),
            dir: String::new(),
            leader_epoch: None,
            log_start_offset: Offset(0),
            log_end_offset: Offset(9),
            newest_timestamp: None,
            content: Some(content),
        }
    }

    fn put_flow(facts: &mut ClusterFacts, source: &str, keys: &[(&str, &str)]) {
        let own = [
            ("connector.class", "org.apache.kafka.connect.mirror.MirrorSourceConnector"),
            ("source.cluster.alias", source),
            ("target.cluster.alias", "here"),
        ];
        let config = own.iter().chain(keys);
        let config = config.map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
        let connectors = BTreeMap::from([("MirrorSourceConnector".to_owned(), config.collect())]);
        let folded = log(InternalTopic::Configs, Folded::Configs(connectors));
        facts.put(&format!("mm2-configs.{source}.internal"), 0, folded);
    }

    fn put_syncs(facts: &mut ClusterFacts, alias: &str) {
        let empty = Folded::OffsetSyncs(SyncsFacts::new(Thinning::default()));
        let folded = log(InternalTopic::OffsetSyncs, empty);
        facts.put(&format!("mm2-offset-syncs.{alias}.internal"), 0, folded);
    }

    fn evidence(facts: &ClusterFacts) -> Vec<(String, MirrorEvidence)> {
        let hidden = hidden_mirrors(facts).into_iter();
        hidden.map(|hidden| (hidden.mirror, hidden.why)).collect()
    }

    const OFF: (&str, &str) = ("enabled", "false");
    const ON: (&str, &str) = ("enabled", "true");
    const ON_TARGET: (&str, &str) = ("offset-syncs.topic.location", "target");

    #[test]
    fn a_mirror_with_syncs_on_the_target_is_detected() {
        let mut facts = ClusterFacts::default();
        put_flow(&mut facts, "west", &[OFF, ON_TARGET]);
        let on_target = [("west".to_owned(), MirrorEvidence::SyncsOnTarget)];
        assert_eq!(evidence(&facts), on_target);
        // If only the outgoing flow sets the location, the evidence is the absence of any syncs here.
        let mut facts = ClusterFacts::default();
        put_flow(&mut facts, "west", &[OFF]);
        let heartbeats = [("west".to_owned(), MirrorEvidence::HeartbeatsOnly)];
        assert_eq!(evidence(&facts), heartbeats);
        // Both directions store their syncs on their target, so the syncs here describe the other cluster's topics.
        let mut facts = ClusterFacts::default();
        put_flow(&mut facts, "west", &[ON, ON_TARGET]);
        put_syncs(&mut facts, "west");
        assert_eq!(evidence(&facts), on_target);
    }

    #[test]
    fn syncs_here_and_a_target_with_defaults_hide_nothing() {
        let mut source = ClusterFacts::default();
        put_flow(&mut source, "west", &[OFF]);
        put_flow(&mut source, "north", &[OFF]);
        put_syncs(&mut source, "west");
        assert_eq!(evidence(&source), []);
        let mut target = ClusterFacts::default();
        put_flow(&mut target, "east", &[ON]);
        put_flow(&mut target, "north", &[OFF]);
        assert_eq!(evidence(&target), []);
        assert_eq!(evidence(&ClusterFacts::default()), []);
    }

    #[test]
    fn unread_configs_are_reported() {
        let mut facts = ClusterFacts::default();
        let name = "mm2-configs.west.internal";
        let topic = TopicMetadata { replicas: BTreeMap::from([(0, vec![2])]), ..TopicMetadata::default() };
        facts.metadata =
            Some(ClusterMetadata { topics: BTreeMap::from([(name.to_owned(), topic)]), ..ClusterMetadata::default() });
        let unknown = [("west".to_owned(), MirrorEvidence::ConfigsUnknown(name.to_owned()))];
        assert_eq!(evidence(&facts), unknown);
        put_syncs(&mut facts, "west");
        assert_eq!(evidence(&facts), []);
    }

    #[test]
    fn incoming_topics_are_not_copied_back() {
        let mut facts = ClusterFacts::default();
        put_flow(&mut facts, "west", &[ON, ON_TARGET]);
        let hidden = &hidden_mirrors(&facts)[0];
        for (topic, may) in [
            ("orders", true),
            ("orders.west", true),
            ("west.orders", false),
            ("mm2-configs.west.internal", false),
            ("__consumer_offsets", false),
            ("heartbeats", false),
        ] {
            assert_eq!(hidden.may_copy(topic), may, "{topic}");
            assert!(!may || may_be_mirrored(topic), "{topic}");
        }
        let identity = ("replication.policy.class", "org.apache.kafka.connect.mirror.IdentityReplicationPolicy");
        for (state, topics, may) in [(ON, ".*", false), (ON, "x", true), (OFF, ".*", true)] {
            let mut facts = ClusterFacts::default();
            let keys = [state, ON_TARGET, identity, ("topics", topics)];
            put_flow(&mut facts, "west", &keys);
            let hidden = &hidden_mirrors(&facts)[0];
            assert_eq!(hidden.may_copy("orders"), may, "{state:?} {topics}");
        }
    }
}
