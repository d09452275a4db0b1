//! Finds the mirrors that copy a cluster's topics, and how far each has copied them, so that a plan can warn before it
//! deletes records that are not copied yet. A *mirror* is the target cluster of a MirrorMaker 2 flow.
//!
//! The progress comes from the *offset syncs*, which pair a record's offsets on both clusters and are normally stored
//! on the source. With `offset-syncs.topic.location=target` (KIP-716), the source has no record of how far it is
//! copied. The only trace of such a [`HiddenMirror`] is the worker of the reverse flow, which runs at least for
//! heartbeats.

use std::collections::BTreeSet;

use super::content::{ByPartition, InternalTopic};
use super::facts::{MirrorClusterFacts, UnreadInternalPartition};
use super::filter::FilterResult;
use super::flow::{Flow, FlowState, SyncsLocation};
use super::known_flows::{
    AliasedTopicKind, NEWEST_KNOWN_VERSION, flows_of_connectors, mirror_maker_version, parse_aliased_topic,
};
use super::policy::ReplicationPolicy;
use crate::terms::{Offset, Timestamp, TopicPartition};

/// How far one mirror has copied the topics of this cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MirrorProgress {
    /// The target's alias, from the name of the offset syncs topic.
    pub target_alias: String,
    /// The last offset of each partition that is certainly copied. More may be, because not every record has a sync.
    pub last_copied: ByPartition<Offset>,
    pub last_sync_at: Option<Timestamp>,
}

impl MirrorProgress {
    /// Returns the last offset of `partition` that is certainly copied. The result is `Some(None)` if only other
    /// partitions of the topic have syncs, and `None` if the topic has none.
    #[expect(clippy::option_option, reason = "the topic or only the partition can lack syncs")]
    pub(crate) fn last_copied_offset(&self, partition: &TopicPartition) -> Option<Option<Offset>> {
        let topic = self.last_copied.get(&partition.topic)?;
        Some(topic.get(&partition.partition).copied())
    }
}

/// Returns whether `topic` must be read to find the mirrors and their progress.
pub(crate) fn is_progress_topic(topic: &str) -> bool {
    matches!(InternalTopic::from_name(topic), Some(InternalTopic::OffsetSyncs | InternalTopic::Configs))
}

/// Returns the mirrors that store their offset syncs on this cluster. See [`hidden_mirrors`] for the others.
pub(crate) fn mirror_progress(facts: &MirrorClusterFacts) -> Vec<MirrorProgress> {
    let mut mirrors = vec![];
    for name in facts.topic_names() {
        let mirror = syncs_topic_alias(name);
        if let Some(syncs) = facts.offset_syncs(name)
            && !stores_incoming_syncs(facts, mirror)
        {
            let mut last_copied = ByPartition::new();
            for (topic, of_topic) in &syncs.partitions {
                let last = of_topic.iter().map(|(partition, syncs)| (*partition, syncs.last.upstream));
                last_copied.insert(topic.clone(), last.collect());
            }
            mirrors.push(MirrorProgress {
                target_alias: mirror.to_owned(),
                last_copied,
                last_sync_at: syncs.newest_timestamp(),
            });
        }
    }
    mirrors
}

/// Returns the offset syncs topics that exist but were not read, so that their mirrors' progress is unknown. Syncs
/// about another cluster's topics are excluded.
pub(crate) fn unread_syncs_topics(facts: &MirrorClusterFacts) -> Vec<UnreadInternalPartition> {
    let mut missing = facts.unread_internal_partitions();
    missing.retain(|absent| {
        InternalTopic::from_name(&absent.topic) == Some(InternalTopic::OffsetSyncs)
            && absent.partition == 0
            && !stores_incoming_syncs(facts, syncs_topic_alias(&absent.topic))
    });
    missing
}

/// Returns the cluster alias in the name of an offset syncs topic, with any separator.
fn syncs_topic_alias(name: &str) -> &str {
    let rest = name.strip_prefix("mm2-offset-syncs").unwrap_or(name);
    let rest = rest.strip_suffix("internal").unwrap_or(rest);
    rest.trim_matches(|character: char| !character.is_alphanumeric())
}

/// Returns whether a flow from `alias` stores its syncs on this cluster, its target. Those syncs describe the other
/// cluster's topics.
fn stores_incoming_syncs(facts: &MirrorClusterFacts, alias: &str) -> bool {
    facts.connectors().iter().any(|(_, _, config)| {
        let value = |key: &str| config.get(key).map(|text| text.trim());
        value("source.cluster.alias") == Some(alias)
            && value("offset-syncs.topic.location").is_some_and(|place| place.eq_ignore_ascii_case("target"))
    })
}

/// A possible mirror whose offset syncs are not on this cluster.
#[derive(Debug, Clone)]
pub(crate) struct HiddenMirror {
    pub target_alias: String,
    pub evidence: MirrorEvidence,
    /// The flow from the other cluster to this one, if it is known.
    incoming_flow: Option<Flow>,
}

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
        let mirror = &self.target_alias;
        match &self.evidence {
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
        let Some(incoming) = &self.incoming_flow else {
            return policy_allows_copy(
                &ReplicationPolicy::default_for_version(NEWEST_KNOWN_VERSION),
                topic,
                &self.target_alias,
            );
        };
        // Under the identity policy, an incoming topic cannot also go out: it would be copied in an endless loop.
        let comes_from_there = incoming.policy.keeps_topic_names()
            && incoming.state == FlowState::Active
            && incoming.filter_topic(topic) == FilterResult::Included;
        !comes_from_there && policy_allows_copy(&incoming.policy, topic, &self.target_alias)
    }
}

fn policy_allows_copy(policy: &ReplicationPolicy, topic: &str, target: &str) -> bool {
    // Under the identity policy, every topic appears to come from the source.
    is_user_data(policy, topic) && (policy.keeps_topic_names() || !policy.is_cycle(topic, target))
}

fn is_user_data(policy: &ReplicationPolicy, topic: &str) -> bool {
    !policy.is_internal(topic) && !policy.is_heartbeats(topic)
}

/// Returns whether any flow could copy `topic` under the default policy.
pub(crate) fn may_be_mirrored(topic: &str) -> bool {
    is_user_data(&ReplicationPolicy::default_for_version(NEWEST_KNOWN_VERSION), topic)
}

/// Returns whether the topic's name indicates a MirrorMaker 2 that may copy from this cluster.
pub(crate) fn indicates_mirror(topic: &str) -> bool {
    let kind = parse_aliased_topic(topic).map(|(_, kind)| kind);
    matches!(kind, Some(AliasedTopicKind::OffsetSyncs | AliasedTopicKind::Configs))
}

/// Returns the possible mirrors that have no offset syncs on this cluster. It uses the topics that
/// [`is_progress_topic`] selects.
pub(crate) fn hidden_mirrors(facts: &MirrorClusterFacts) -> Vec<HiddenMirror> {
    let mut mirrors_with_syncs: BTreeSet<String> =
        mirror_progress(facts).into_iter().map(|copied| copied.target_alias).collect();
    for missing in unread_syncs_topics(facts) {
        mirrors_with_syncs.extend(parse_aliased_topic(&missing.topic).map(|(alias, _)| alias.to_owned()));
    }
    let (version, _) = mirror_maker_version(Some(facts), None);
    let incoming_flows = flows_of_connectors(facts, version);
    let brings_data = |flow: &Flow| flow.state != FlowState::HeartbeatOnly;
    let only_heartbeats = mirrors_with_syncs.is_empty() && !incoming_flows.iter().any(brings_data);
    let mut hidden = vec![];
    for topic in facts.topic_names() {
        let Some((alias, AliasedTopicKind::Configs)) = parse_aliased_topic(topic) else {
            continue;
        };
        let comes_from_alias = |flow: &Flow| flow.name.source == alias;
        if !mirrors_with_syncs.contains(alias) && !incoming_flows.iter().any(comes_from_alias) {
            let evidence = MirrorEvidence::ConfigsUnknown(topic.to_owned());
            hidden.push(HiddenMirror { target_alias: alias.to_owned(), evidence, incoming_flow: None });
        }
    }
    for flow in incoming_flows {
        let target_alias = flow.name.source.clone();
        if mirrors_with_syncs.contains(&target_alias) {
            continue;
        }
        let evidence = match flow.syncs_location {
            SyncsLocation::Target => MirrorEvidence::SyncsOnTarget,
            SyncsLocation::Source if only_heartbeats => MirrorEvidence::HeartbeatsOnly,
            SyncsLocation::Source => continue,
        };
        hidden.push(HiddenMirror { target_alias, evidence, incoming_flow: Some(flow) });
    }
    hidden
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::format::mirror_record::OffsetSync;
    use crate::mirror::content::FoldedRecords;
    use crate::mirror::facts::{MirrorClusterMetadata, TopicMetadata};
    use crate::mirror::syncs::SyncsFacts;
    use crate::mirror::{InternalRecord, InternalTopicContent, MirrorLogFacts, SyncThinning};

    fn log(topic: InternalTopic, folded: FoldedRecords) -> MirrorLogFacts {
        let mut content = InternalTopicContent::new(topic, SyncThinning::default());
        content.folded = folded;
        MirrorLogFacts {
            host: String::new(),
            dir: String::new(),
            leader_epoch: None,
            log_start_offset: Offset(0),
            log_end_offset: Offset(9),
            newest_timestamp: None,
            content: Some(content),
        }
    }

    fn syncs(pairs: &[(&str, i32, i64)]) -> FoldedRecords {
        let mut syncs = SyncsFacts::new(SyncThinning::default());
        for ((topic, partition, upstream), at) in pairs.iter().zip(0..) {
            let sync =
                OffsetSync { topic, partition: *partition, upstream: Offset(*upstream), downstream: Offset(*upstream) };
            let record = InternalRecord { offset: Offset(at), timestamp: Timestamp(1000 + at), key: &[], value: None };
            syncs.push(topic, *partition, Some(sync), &record);
        }
        FoldedRecords::OffsetSyncs(syncs)
    }

    #[test]
    fn the_last_sync_of_each_partition_is_copied_for_certain() {
        let mut facts = MirrorClusterFacts::default();
        let pairs = [("orders", 0, 7), ("orders", 0, 19), ("clicks", 2, 3)];
        facts.add_replica("mm2-offset-syncs.west.internal", 0, log(InternalTopic::OffsetSyncs, syncs(&pairs)));
        let all = mirror_progress(&facts);
        assert_eq!(all.len(), 1);
        assert_eq!(all[0].target_alias, "west");
        assert_eq!(all[0].last_sync_at, Some(Timestamp(1002)));
        for (topic, partition, copied) in [
            ("orders", 0, Some(Some(Offset(19)))),
            ("orders", 1, Some(None)),
            ("clicks", 2, Some(Some(Offset(3)))),
            ("never", 0, None),
        ] {
            let of = TopicPartition::new(topic, partition);
            assert_eq!(all[0].last_copied_offset(&of), copied, "{of}");
        }
    }

    #[test]
    fn syncs_of_another_clusters_topics_say_nothing_of_this_one() {
        let mut facts = MirrorClusterFacts::default();
        facts.add_replica(
            "mm2-offset-syncs.east.internal",
            0,
            log(InternalTopic::OffsetSyncs, syncs(&[("orders", 0, 7)])),
        );
        let config = BTreeMap::from([
            ("source.cluster.alias".to_owned(), "east".to_owned()),
            ("offset-syncs.topic.location".to_owned(), "Target ".to_owned()),
        ]);
        let connectors = BTreeMap::from([("MirrorSourceConnector".to_owned(), config)]);
        assert_eq!(mirror_progress(&facts).len(), 1);
        facts.add_replica(
            "mm2-configs.east.internal",
            0,
            log(InternalTopic::Configs, FoldedRecords::Configs(connectors)),
        );
        assert_eq!(mirror_progress(&facts), []);
    }

    #[test]
    fn unread_syncs_on_another_broker_are_reported() {
        let mut facts = MirrorClusterFacts::default();
        let topic = TopicMetadata { replicas: BTreeMap::from([(0, vec![2, 3])]), ..TopicMetadata::default() };
        let name = "mm2-offset-syncs.west.internal";
        facts.metadata = Some(MirrorClusterMetadata {
            topics: BTreeMap::from([(name.to_owned(), topic)]),
            ..MirrorClusterMetadata::default()
        });
        assert_eq!(unread_syncs_topics(&facts)[0].brokers, [2, 3]);
        facts.add_replica(name, 0, log(InternalTopic::OffsetSyncs, syncs(&[])));
        assert_eq!(unread_syncs_topics(&facts), []);
    }

    #[test]
    fn the_alias_is_found_whatever_the_separator() {
        for name in [
            "mm2-offset-syncs.us-west.internal",
            "mm2-offset-syncs_us-west_internal",
            "mm2-offset-syncs__us-west__internal",
        ] {
            assert_eq!(syncs_topic_alias(name), "us-west", "{name}");
        }
    }

    fn put_flow(facts: &mut MirrorClusterFacts, source: &str, keys: &[(&str, &str)]) {
        let own = [
            ("connector.class", "org.apache.kafka.connect.mirror.MirrorSourceConnector"),
            ("source.cluster.alias", source),
            ("target.cluster.alias", "here"),
        ];
        let config = own.iter().chain(keys);
        let config = config.map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
        let connectors = BTreeMap::from([("MirrorSourceConnector".to_owned(), config.collect())]);
        let folded = log(InternalTopic::Configs, FoldedRecords::Configs(connectors));
        facts.add_replica(&format!("mm2-configs.{source}.internal"), 0, folded);
    }

    fn put_syncs(facts: &mut MirrorClusterFacts, alias: &str) {
        let empty = FoldedRecords::OffsetSyncs(SyncsFacts::new(SyncThinning::default()));
        let folded = log(InternalTopic::OffsetSyncs, empty);
        facts.add_replica(&format!("mm2-offset-syncs.{alias}.internal"), 0, folded);
    }

    fn evidence(facts: &MirrorClusterFacts) -> Vec<(String, MirrorEvidence)> {
        let hidden = hidden_mirrors(facts).into_iter();
        hidden.map(|hidden| (hidden.target_alias, hidden.evidence)).collect()
    }

    const OFF: (&str, &str) = ("enabled", "false");
    const ON: (&str, &str) = ("enabled", "true");
    const ON_TARGET: (&str, &str) = ("offset-syncs.topic.location", "target");

    #[test]
    fn a_mirror_with_syncs_on_the_target_is_detected() {
        let mut facts = MirrorClusterFacts::default();
        put_flow(&mut facts, "west", &[OFF, ON_TARGET]);
        let on_target = [("west".to_owned(), MirrorEvidence::SyncsOnTarget)];
        assert_eq!(evidence(&facts), on_target);
        // If only the outgoing flow sets the location, the evidence is the absence of any syncs here.
        let mut facts = MirrorClusterFacts::default();
        put_flow(&mut facts, "west", &[OFF]);
        let heartbeats = [("west".to_owned(), MirrorEvidence::HeartbeatsOnly)];
        assert_eq!(evidence(&facts), heartbeats);
        // Both directions store their syncs on their target, so the syncs here describe the other cluster's topics.
        let mut facts = MirrorClusterFacts::default();
        put_flow(&mut facts, "west", &[ON, ON_TARGET]);
        put_syncs(&mut facts, "west");
        assert_eq!(evidence(&facts), on_target);
    }

    #[test]
    fn syncs_here_and_a_target_with_defaults_hide_nothing() {
        let mut source = MirrorClusterFacts::default();
        put_flow(&mut source, "west", &[OFF]);
        put_flow(&mut source, "north", &[OFF]);
        put_syncs(&mut source, "west");
        assert_eq!(evidence(&source), []);
        let mut target = MirrorClusterFacts::default();
        put_flow(&mut target, "east", &[ON]);
        put_flow(&mut target, "north", &[OFF]);
        assert_eq!(evidence(&target), []);
        assert_eq!(evidence(&MirrorClusterFacts::default()), []);
    }

    #[test]
    fn unread_configs_are_reported() {
        let mut facts = MirrorClusterFacts::default();
        let name = "mm2-configs.west.internal";
        let topic = TopicMetadata { replicas: BTreeMap::from([(0, vec![2])]), ..TopicMetadata::default() };
        facts.metadata = Some(MirrorClusterMetadata {
            topics: BTreeMap::from([(name.to_owned(), topic)]),
            ..MirrorClusterMetadata::default()
        });
        let unknown = [("west".to_owned(), MirrorEvidence::ConfigsUnknown(name.to_owned()))];
        assert_eq!(evidence(&facts), unknown);
        put_syncs(&mut facts, "west");
        assert_eq!(evidence(&facts), []);
    }

    #[test]
    fn incoming_topics_are_not_copied_back() {
        let mut facts = MirrorClusterFacts::default();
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
            let mut facts = MirrorClusterFacts::default();
            let keys = [state, ON_TARGET, identity, ("topics", topics)];
            put_flow(&mut facts, "west", &keys);
            let hidden = &hidden_mirrors(&facts)[0];
            assert_eq!(hidden.may_copy("orders"), may, "{state:?} {topics}");
        }
    }
}
