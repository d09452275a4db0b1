//! Finds the mirrors that copy a cluster's topics, and how far each has copied them, so that a plan can warn before it
//! deletes records that are not copied yet. A *mirror* is the target cluster of a MirrorMaker 2 flow.
//!
//! The progress comes from the *offset syncs*, which pair a record's offsets on both clusters and are normally stored
//! on the source. With `offset-syncs.topic.location=target` (KIP-716), the source has no record of how far it is
//! copied. The only trace of such a [`HiddenMirror`] is the worker of the reverse flow, which runs at least for
//! heartbeats.

use std::collections::BTreeSet;

use super::content::{ByPartition, InternalTopic};
use super::facts::{MirrorClusterFacts, MissingPartition};
use super::filter::FilterResult;
use super::flow::{Flow, FlowState, SyncsLocation};
use super::known_flows::{NEWEST_KNOWN, OwnTopic, flows_of_connectors, own_topic, version_of};
use super::policy::ReplicationPolicy;
use crate::terms::{Offset, Timestamp, TopicPartition};

/// The progress of one mirror.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CopiedTo {
    /// The target's alias, from the name of the offset syncs topic.
    pub mirror: String,
    /// The last offset of each partition that is certainly copied. More may be, because not every record has a sync.
    pub partitions: ByPartition<Offset>,
    /// When its newest sync was written.
    pub last_sync: Option<Timestamp>,
}

impl CopiedTo {
    /// Returns the last offset of `partition` that is certainly copied. The result is `Some(None)` if only other
    /// partitions of the topic have syncs, and `None` if the topic has none.
    #[expect(clippy::option_option, reason = "the topic or only the partition can lack syncs")]
    pub(crate) fn copied(&self, partition: &TopicPartition) -> Option<Option<Offset>> {
        let topic = self.partitions.get(&partition.topic)?;
        Some(topic.get(&partition.partition).copied())
    }
}

/// Returns whether [`copied_to`] needs the content of `topic`.
pub(crate) fn records_copy_progress(topic: &str) -> bool {
    matches!(InternalTopic::of(topic), Some(InternalTopic::OffsetSyncs | InternalTopic::Configs))
}

/// Returns the mirrors that store their offset syncs on this cluster. See [`hidden_mirrors`] for the others.
pub(crate) fn copied_to(facts: &MirrorClusterFacts) -> Vec<CopiedTo> {
    let mut all = vec![];
    for name in facts.topics() {
        let mirror = alias(name);
        if let Some(syncs) = facts.offset_syncs(name)
            && !is_a_source(facts, mirror)
        {
            let mut partitions = ByPartition::new();
            for (topic, of_topic) in &syncs.partitions {
                let last = of_topic.iter().map(|(partition, syncs)| (*partition, syncs.last.upstream));
                partitions.insert(topic.clone(), last.collect());
            }
            all.push(CopiedTo { mirror: mirror.to_owned(), partitions, last_sync: syncs.newest() });
        }
    }
    all
}

/// Returns the offset syncs topics that exist but were not read, so that their mirrors' progress is unknown. Syncs
/// about another cluster's topics are excluded.
pub(crate) fn unread_syncs(facts: &MirrorClusterFacts) -> Vec<MissingPartition> {
    let mut missing = facts.missing();
    missing.retain(|absent| {
        InternalTopic::of(&absent.topic) == Some(InternalTopic::OffsetSyncs)
            && absent.partition == 0
            && !is_a_source(facts, alias(&absent.topic))
    });
    missing
}

/// Returns the alias in the name of an offset syncs topic, with any separator.
fn alias(name: &str) -> &str {
    let rest = name.strip_prefix("mm2-offset-syncs").unwrap_or(name);
    let rest = rest.strip_suffix("internal").unwrap_or(rest);
    rest.trim_matches(|character: char| !character.is_alphanumeric())
}

/// Returns whether a flow from `alias` stores its syncs on this cluster, its target. Those syncs describe the other
/// cluster's topics.
fn is_a_source(facts: &MirrorClusterFacts, alias: &str) -> bool {
    facts.connectors().iter().any(|(_, _, config)| {
        let value = |key: &str| config.get(key).map(|text| text.trim());
        value("source.cluster.alias") == Some(alias)
            && value("offset-syncs.topic.location").is_some_and(|place| place.eq_ignore_ascii_case("target"))
    })
}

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
        let comes_from_there = back.policy.keeps_names()
            && back.state == FlowState::Active
            && back.filter_topic(topic) == FilterResult::Yes;
        !comes_from_there && may_copy(&back.policy, topic, &self.mirror)
    }
}

fn may_copy(policy: &ReplicationPolicy, topic: &str, target: &str) -> bool {
    // Under the identity policy, every topic appears to come from the source.
    is_data(policy, topic) && (policy.keeps_names() || !policy.is_cycle(topic, target))
}

fn is_data(policy: &ReplicationPolicy, topic: &str) -> bool {
    !policy.is_internal(topic) && !policy.is_heartbeats(topic)
}

fn default_policy() -> ReplicationPolicy {
    ReplicationPolicy::default_of(NEWEST_KNOWN)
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
/// [`records_copy_progress`] selects.
pub(crate) fn hidden_mirrors(facts: &MirrorClusterFacts) -> Vec<HiddenMirror> {
    let mut with_syncs: BTreeSet<String> = copied_to(facts).into_iter().map(|copied| copied.mirror).collect();
    for missing in unread_syncs(facts) {
        with_syncs.extend(own_topic(&missing.topic).map(|(alias, _)| alias.to_owned()));
    }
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
            let why = MirrorEvidence::ConfigsUnknown(topic.to_owned());
            hidden.push(HiddenMirror { mirror: alias.to_owned(), why, back: None });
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
    use crate::format::mirror_record::OffsetSync;
    use crate::mirror::content::Folded;
    use crate::mirror::facts::{MirrorClusterMetadata, TopicMetadata};
    use crate::mirror::syncs::SyncsFacts;
    use crate::mirror::{InternalRecord, InternalTopicContent, MirrorLogFacts, Thinning};

    fn log(topic: InternalTopic, folded: Folded) -> MirrorLogFacts {
        let mut content = InternalTopicContent::new(topic, Thinning::default());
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

    fn syncs(pairs: &[(&str, i32, i64)]) -> Folded {
        let mut syncs = SyncsFacts::new(Thinning::default());
        for ((topic, partition, upstream), at) in pairs.iter().zip(0..) {
            let sync =
                OffsetSync { topic, partition: *partition, upstream: Offset(*upstream), downstream: Offset(*upstream) };
            let record = InternalRecord { offset: Offset(at), timestamp: Timestamp(1000 + at), key: &[], value: None };
            syncs.push(topic, *partition, Some(sync), &record);
        }
        Folded::OffsetSyncs(syncs)
    }

    #[test]
    fn the_last_sync_of_each_partition_is_copied_for_certain() {
        let mut facts = MirrorClusterFacts::default();
        let pairs = [("orders", 0, 7), ("orders", 0, 19), ("clicks", 2, 3)];
        facts.put("mm2-offset-syncs.west.internal", 0, log(InternalTopic::OffsetSyncs, syncs(&pairs)));
        let all = copied_to(&facts);
        assert_eq!(all.len(), 1);
        assert_eq!(all[0].mirror, "west");
        assert_eq!(all[0].last_sync, Some(Timestamp(1002)));
        for (topic, partition, copied) in [
            ("orders", 0, Some(Some(Offset(19)))),
            ("orders", 1, Some(None)),
            ("clicks", 2, Some(Some(Offset(3)))),
            ("never", 0, None),
        ] {
            let of = TopicPartition::new(topic, partition);
            assert_eq!(all[0].copied(&of), copied, "{of}");
        }
    }

    #[test]
    fn syncs_of_another_clusters_topics_say_nothing_of_this_one() {
        let mut facts = MirrorClusterFacts::default();
        facts.put("mm2-offset-syncs.east.internal", 0, log(InternalTopic::OffsetSyncs, syncs(&[("orders", 0, 7)])));
        let config = BTreeMap::from([
            ("source.cluster.alias".to_owned(), "east".to_owned()),
            ("offset-syncs.topic.location".to_owned(), "Target ".to_owned()),
        ]);
        let connectors = BTreeMap::from([("MirrorSourceConnector".to_owned(), config)]);
        assert_eq!(copied_to(&facts).len(), 1);
        facts.put("mm2-configs.east.internal", 0, log(InternalTopic::Configs, Folded::Configs(connectors)));
        assert_eq!(copied_to(&facts), []);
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
        assert_eq!(unread_syncs(&facts)[0].brokers, [2, 3]);
        facts.put(name, 0, log(InternalTopic::OffsetSyncs, syncs(&[])));
        assert_eq!(unread_syncs(&facts), []);
    }

    #[test]
    fn the_alias_is_found_whatever_the_separator() {
        for name in [
            "mm2-offset-syncs.us-west.internal",
            "mm2-offset-syncs_us-west_internal",
            "mm2-offset-syncs__us-west__internal",
        ] {
            assert_eq!(alias(name), "us-west", "{name}");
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
        let folded = log(InternalTopic::Configs, Folded::Configs(connectors));
        facts.put(&format!("mm2-configs.{source}.internal"), 0, folded);
    }

    fn put_syncs(facts: &mut MirrorClusterFacts, alias: &str) {
        let empty = Folded::OffsetSyncs(SyncsFacts::new(Thinning::default()));
        let folded = log(InternalTopic::OffsetSyncs, empty);
        facts.put(&format!("mm2-offset-syncs.{alias}.internal"), 0, folded);
    }

    fn evidence(facts: &MirrorClusterFacts) -> Vec<(String, MirrorEvidence)> {
        let hidden = hidden_mirrors(facts).into_iter();
        hidden.map(|hidden| (hidden.mirror, hidden.why)).collect()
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
