//! The flows of a MirrorMaker 2 configuration: their state, their filters and their topic names. A *flow* copies one
//! source cluster to one target, and is written `SOURCE->TARGET`.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::filter::{FilterResult, NameFilter};
use super::policy::{PolicyClass, ReplicationPolicy};
use super::properties::{ConfigValue, MirrorProperties};
use crate::terms::KafkaVersion;

const DEFAULT_POLICY: &str = "DefaultReplicationPolicy";
const IDENTITY_POLICY: &str = "IdentityReplicationPolicy";
const DEFAULT_GROUPS_EXCLUDE: &str = "console-consumer-.*, connect-.*, __.*";

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct FlowName {
    /// The alias of the cluster that is copied.
    pub source: String,
    /// The alias of the cluster that it is copied to.
    pub target: String,
}

impl FlowName {
    pub fn new(source: impl Into<String>, target: impl Into<String>) -> Self {
        Self { source: source.into(), target: target.into() }
    }

    /// Parses `SOURCE->TARGET`. Returns `None` if the arrow is missing or either name is empty.
    pub fn parse(text: &str) -> Option<Self> {
        let (source, target) = text.split_once("->")?;
        (!source.is_empty() && !target.is_empty()).then(|| Self::new(source, target))
    }
}

impl fmt::Display for FlowName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}->{}", self.source, self.target)
    }
}

/// Whether a flow runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum FlowState {
    /// Records are copied.
    Active,
    /// A worker runs and writes heartbeats; no record is copied.
    HeartbeatOnly,
    /// Nothing runs.
    Off,
    /// `enabled` is neither true nor false: the connector does not start.
    Invalid,
}

impl fmt::Display for FlowState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Active => "ACTIVE",
            Self::HeartbeatOnly => "HEARTBEAT-ONLY",
            Self::Off => "OFF",
            Self::Invalid => "INVALID",
        })
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FlowConfigOrigin {
    /// A properties file.
    File(String),
    /// Connect's config topic on the target, which holds the configuration in effect.
    Connectors { topic: String },
    /// No configuration was found, so the release's defaults apply.
    Defaults,
}

/// The cluster that stores a flow's offset syncs, which pair a record's offsets on the source and on the target.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SyncsLocation {
    /// On the source, and lost with it.
    Source,
    /// On the target (KIP-716).
    Target,
}

#[derive(Debug, Clone)]
pub struct Flow {
    pub name: FlowName,
    pub state: FlowState,
    pub config_origin: FlowConfigOrigin,
    /// The Kafka release whose defaults and rules apply.
    pub version: KafkaVersion,
    /// The connectors' settings.
    pub config: BTreeMap<String, ConfigValue>,
    /// Which topics are copied, by their names on the source.
    pub topic_filter: NameFilter,
    /// Which groups get checkpoints, which are their commits translated to the target.
    pub group_filter: NameFilter,
    pub policy: ReplicationPolicy,
    pub syncs_location: SyncsLocation,
}

/// Why a topic of the source is copied or not.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TopicVerdict {
    Copied,
    /// It is a heartbeats topic, which is copied regardless of the filter.
    CopiedAsHeartbeats,
    /// It is one of Kafka's or MirrorMaker 2's own.
    Internal,
    /// It came from the target.
    Cycle,
    /// No item of `topics` matches.
    NotIncluded,
    /// An item of `topics.exclude` matches.
    Excluded {
        item: Option<String>,
    },
    /// A pattern, a filter class or a policy cannot be evaluated.
    Unknown,
}

impl TopicVerdict {
    /// Returns whether the topic is copied; `None` if it is unknown.
    pub fn is_copied(&self) -> Option<bool> {
        match self {
            Self::Copied | Self::CopiedAsHeartbeats => Some(true),
            Self::Unknown => None,
            _ => Some(false),
        }
    }
}

impl fmt::Display for TopicVerdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Copied => f.write_str("copied"),
            Self::CopiedAsHeartbeats => f.write_str("copied: heartbeats always are"),
            Self::Internal => f.write_str("internal name"),
            Self::Cycle => f.write_str("came from the target"),
            Self::NotIncluded => f.write_str("no item of topics matches"),
            Self::Excluded { item: Some(item) } => write!(f, "topics.exclude: {item}"),
            Self::Excluded { item: None } => f.write_str("topics.exclude"),
            Self::Unknown => f.write_str("unknown"),
        }
    }
}

impl Flow {
    pub fn new(
        name: FlowName,
        state: FlowState,
        config_origin: FlowConfigOrigin,
        config: BTreeMap<String, ConfigValue>,
        version: KafkaVersion,
    ) -> Self {
        let value = |key: &str| config.get(key).map(|setting| setting.value.as_str());
        // Releases before 4.0 also read the deprecated `.blacklist` key.
        let exclusion = |key: &str, blacklist: &str, default: &str| {
            let blacklist = if version < KafkaVersion::new(4, 0, 0) { value(blacklist) } else { None };
            value(key).or(blacklist).unwrap_or(default).to_owned()
        };
        let topic_filter = NameFilter::parse(
            value("topics").unwrap_or(".*"),
            &exclusion("topics.exclude", "topics.blacklist", default_topics_exclude(version)),
        );
        let group_filter = NameFilter::parse(
            value("groups").unwrap_or(".*"),
            &exclusion("groups.exclude", "groups.blacklist", DEFAULT_GROUPS_EXCLUDE),
        );
        let policy = read_policy(&name, &config, version);
        let location = value("offset-syncs.topic.location").unwrap_or_default();
        let syncs_location =
            if location.trim().eq_ignore_ascii_case("target") { SyncsLocation::Target } else { SyncsLocation::Source };
        Self { name, state, config_origin, version, config, topic_filter, group_filter, policy, syncs_location }
    }

    /// Returns a setting of the connectors, without the spaces around it.
    pub fn setting(&self, key: &str) -> Option<&str> {
        self.config.get(key).map(|setting| setting.value.trim())
    }

    /// Returns a boolean as the connectors read it: `None` where it is neither true nor false.
    pub(crate) fn bool_setting(&self, key: &str, default: bool) -> Option<bool> {
        match self.setting(key) {
            None => Some(default),
            Some(value) if value.eq_ignore_ascii_case("true") => Some(true),
            Some(value) if value.eq_ignore_ascii_case("false") => Some(false),
            Some(_) => None,
        }
    }

    /// Returns the state that the setting `enabled` gives a flow whose connectors run.
    pub(super) fn state_if_running(&self, is_enabled_by_default: bool) -> FlowState {
        match self.bool_setting("enabled", is_enabled_by_default) {
            Some(true) => FlowState::Active,
            Some(false) => FlowState::HeartbeatOnly,
            None => FlowState::Invalid,
        }
    }

    pub(super) fn emits_checkpoints(&self) -> bool {
        self.bool_setting("emit.checkpoints.enabled", true) != Some(false)
    }

    pub(super) fn emits_heartbeats(&self) -> bool {
        self.bool_setting("emit.heartbeats.enabled", true) != Some(false)
    }

    /// Returns a numeric setting; `None` if its value is not a number.
    pub fn number_setting(&self, key: &str, default: i64) -> Option<i64> {
        self.setting(key).map_or(Some(default), |value| value.parse().ok())
    }

    /// Returns whether the worker on the target supports exactly-once, according to `file`.
    pub(super) fn has_exactly_once(&self, file: &MirrorProperties) -> bool {
        let support = file.value(&format!("{}.exactly.once.source.support", self.name.target));
        support.is_some_and(|value| value.eq_ignore_ascii_case("enabled") || value.eq_ignore_ascii_case("preparing"))
    }

    /// Returns whether the filter class in `key` is Kafka's default.
    fn is_default_filter(&self, key: &str, class: &str) -> bool {
        self.setting(key).is_none_or(|value| value.rsplit('.').next() == Some(class))
    }

    pub(crate) fn filter_topic(&self, topic: &str) -> FilterResult {
        if !self.is_default_filter("topic.filter.class", "DefaultTopicFilter") {
            return FilterResult::Unknown;
        }
        self.topic_filter.evaluate(topic)
    }

    pub(crate) fn filter_group(&self, group: &str) -> FilterResult {
        if !self.is_default_filter("group.filter.class", "DefaultGroupFilter") {
            return FilterResult::Unknown;
        }
        self.group_filter.evaluate(group)
    }

    /// Returns whether a topic of the source is copied, and by which rule.
    pub fn topic_verdict(&self, topic: &str) -> TopicVerdict {
        if matches!(self.policy.class, PolicyClass::Custom(_)) {
            return TopicVerdict::Unknown;
        }
        let filter_result = self.filter_topic(topic);
        // Heartbeats are always copied. Kafka 4.0 added a setting to turn that off.
        let bypasses_filter = self.policy.is_heartbeats(topic)
            && (self.version < KafkaVersion::new(4, 0, 0)
                || self.bool_setting("heartbeats.replication.enabled", true) == Some(true));
        if filter_result != FilterResult::Included && !bypasses_filter {
            return match filter_result {
                FilterResult::NotIncluded => TopicVerdict::NotIncluded,
                FilterResult::Excluded { item } => TopicVerdict::Excluded { item },
                _ => TopicVerdict::Unknown,
            };
        }
        if self.policy.is_internal(topic) {
            TopicVerdict::Internal
        } else if self.policy.is_cycle(topic, &self.name.target) {
            TopicVerdict::Cycle
        } else if filter_result == FilterResult::Included {
            TopicVerdict::Copied
        } else {
            TopicVerdict::CopiedAsHeartbeats
        }
    }

    /// Returns whether the flow is known to copy `topic`.
    pub(super) fn copies_topic(&self, topic: &str) -> bool {
        self.topic_verdict(topic).is_copied() == Some(true)
    }

    /// Returns the name of `topic` on the target, if the flow is known to copy it.
    pub(super) fn remote_topic_if_copied(&self, topic: &str) -> Option<String> {
        if self.copies_topic(topic) { self.remote_topic(topic) } else { None }
    }

    /// Returns the name of a topic of the source on the target; `None` where the policy is not known.
    pub fn remote_topic(&self, topic: &str) -> Option<String> {
        self.policy.remote_topic(&self.name.source, topic)
    }

    /// Returns the name that checkpoints have for a topic of the source.
    pub(crate) fn checkpoint_topic_name(&self, topic: &str) -> Option<String> {
        let FlowName { source, target } = &self.name;
        self.policy.checkpoint_topic_name(source, target, topic)
    }

    /// Returns the alias of the cluster that stores the offset syncs, and the name of their topic.
    pub fn syncs_alias_and_topic(&self) -> (&str, String) {
        let FlowName { source, target } = &self.name;
        match self.syncs_location {
            SyncsLocation::Source => (source, self.policy.offset_syncs_topic(target)),
            SyncsLocation::Target => (target, self.policy.offset_syncs_topic(source)),
        }
    }

    /// Returns the name of the checkpoints topic, which is on the target.
    pub fn checkpoints_topic(&self) -> String {
        self.policy.checkpoints_topic(&self.name.source)
    }
}

/// Returns the default of `topics.exclude` (KIP-1074).
pub(crate) fn default_topics_exclude(version: KafkaVersion) -> &'static str {
    if version >= KafkaVersion::new(4, 0, 0) {
        "mm2.*\\.internal, .*\\.replica, __.*"
    } else {
        ".*[\\-\\.]internal, .*\\.replica, __.*"
    }
}

fn read_policy(name: &FlowName, config: &BTreeMap<String, ConfigValue>, version: KafkaVersion) -> ReplicationPolicy {
    // The policy is configured from raw strings: nothing is trimmed.
    let raw = |key: &str| config.get(key).map(|setting| setting.value.as_str());
    let class = raw("replication.policy.class").map_or(DEFAULT_POLICY, str::trim);
    let separator = raw("replication.policy.separator").unwrap_or(".").to_owned();
    // Since Kafka 3.1, the names of internal topics use the separator too, unless this setting turns that off.
    let enabled = raw("replication.policy.internal.topic.separator.enabled");
    let is_turned_off = enabled.is_some_and(|value| value.trim().eq_ignore_ascii_case("false"));
    let internal_separator =
        if is_turned_off || version < KafkaVersion::new(3, 1, 0) { ".".to_owned() } else { separator.clone() };
    ReplicationPolicy {
        class: match class.rsplit('.').next().unwrap_or_default() {
            DEFAULT_POLICY => PolicyClass::Default,
            IDENTITY_POLICY => PolicyClass::Identity { source: Some(name.source.clone()) },
            _ => PolicyClass::Custom(class.to_owned()),
        },
        separator,
        internal_separator,
        version,
    }
}

/// Returns every ordered pair of a file's clusters with its configuration and state.
pub fn flows_of_file(file: &MirrorProperties, version: KafkaVersion) -> Vec<Flow> {
    let aliases = file.cluster_aliases();
    let mut flows = vec![];
    for source in &aliases {
        for target in aliases.iter().filter(|target| *target != source) {
            let config = file.connector_config(source, target);
            let origin = FlowConfigOrigin::File(file.file.clone());
            let mut flow = Flow::new(FlowName::new(source, target), FlowState::Off, origin, config, version);
            flow.state = state_in_file(file, &flow);
            flows.push(flow);
        }
    }
    flows
}

/// Derives the state in two steps. A pair of clusters gets a worker if it is enabled or emits heartbeats. The worker's
/// connectors then read `enabled` again, by their own rules.
fn state_in_file(file: &MirrorProperties, flow: &Flow) -> FlowState {
    let key = |name: &str| format!("{}.{name}", flow.name);
    let is_enabled = file.is_true_untrimmed(&key("enabled")) == Some(true);
    let emits_heartbeats = file
        .is_true_untrimmed(&key("emit.heartbeats.enabled"))
        .or_else(|| file.is_true_untrimmed("emit.heartbeats.enabled"))
        .unwrap_or(true);
    if !is_enabled && !emits_heartbeats {
        return FlowState::Off;
    }
    let is_enabled_by_default = false;
    flow.state_if_running(is_enabled_by_default)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::properties::Properties;

    const NEW: KafkaVersion = KafkaVersion::new(4, 3, 1);
    const OLD: KafkaVersion = KafkaVersion::new(3, 9, 1);

    fn flows(text: &str, version: KafkaVersion) -> Vec<Flow> {
        let properties = Properties::parse(text.as_bytes()).unwrap();
        flows_of_file(&MirrorProperties::new("mm2.properties", &properties, text.as_bytes()), version)
    }

    fn states(text: &str) -> Vec<(String, FlowState)> {
        flows(text, NEW)
            .iter()
            .map(|flow| (flow.name.to_string(), flow.state))
            .filter(|(_, state)| *state != FlowState::Off)
            .collect()
    }

    fn count(text: &str, wanted: FlowState) -> usize {
        let states = states(text);
        states.iter().filter(|(_, state)| *state == wanted).count()
    }

    #[test]
    fn heartbeats_keep_a_worker_for_every_pair() {
        let abc = "clusters = a, b, c\n";
        assert_eq!(count(abc, FlowState::HeartbeatOnly), 6);
        assert_eq!(count(abc, FlowState::Active), 0);
        assert!(states(&format!("{abc}emit.heartbeats.enabled=false")).is_empty());
        let six = "clusters=a,b,c,d,e,f\nemit.heartbeats.enabled=false\na->b.enabled=true\na->c.enabled=true\n\
                   a->d.enabled=true\na->e.enabled=false\na->f.enabled=false";
        assert_eq!(states(six).len(), 3);
        let four = format!("{abc}a->b.emit.heartbeats.enabled=false\na->c.emit.heartbeats.enabled=false");
        assert_eq!(states(&four).len(), 4);
    }

    #[test]
    fn activation_and_connector_read_true_differently() {
        let trailing = "clusters=a,b\na->b.enabled=true \n";
        assert_eq!(states(trailing)[0], ("a->b".to_owned(), FlowState::Active));
        let quiet = format!("{trailing}emit.heartbeats.enabled=false");
        assert!(states(&quiet).is_empty());
        let split = "clusters=a,b\na -> b.enabled = true";
        assert_eq!(count(split, FlowState::HeartbeatOnly), 2);
        assert_eq!(count("clusters=a,b,c\nenabled=true", FlowState::Active), 6);
        assert_eq!(count("clusters=a,b\na->b.enabled=yes", FlowState::Invalid), 1);
    }

    #[test]
    fn the_default_exclusion_is_that_of_the_release() {
        let text = "clusters=primary,secondary\nprimary->secondary.enabled=true\n";
        let verdicts = |version, topic: &str| flows(text, version)[0].topic_verdict(topic);
        for (topic, old, new) in [
            ("orders.replica", false, false),
            ("app-internal", false, true),
            ("app.internal", false, true),
            ("mm2stuff.internal", false, false),
            ("secondary.t", false, false),
            ("a.secondary.t", false, false),
            ("primary.t", true, true),
            ("orders.heartbeats", true, true),
            ("__consumer_offsets", false, false),
            ("heartbeats", true, true),
            ("sensor-suhu", true, true),
        ] {
            assert_eq!(verdicts(OLD, topic).is_copied(), Some(old), "{topic} 3.9");
            assert_eq!(verdicts(NEW, topic).is_copied(), Some(new), "{topic} 4.3");
        }
        let none = format!("{text}primary->secondary.topics=");
        assert_eq!(flows(&none, NEW)[0].topic_verdict("t"), TopicVerdict::NotIncluded);
        assert_eq!(flows(&none, NEW)[0].topic_verdict("heartbeats"), TopicVerdict::CopiedAsHeartbeats);
    }

    #[test]
    fn identity_sees_no_cycle() {
        let text = "clusters=primary,secondary\nprimary->secondary.enabled=true\n\
                    replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy";
        let flow = &flows(text, NEW)[0];
        assert_eq!(flow.topic_verdict("secondary.t"), TopicVerdict::Copied);
        assert_eq!(flow.topic_verdict("source.secondary.heartbeats"), TopicVerdict::Cycle);
        let other = text.replace("org.apache.kafka.connect.mirror.Identity", "com.example.My");
        assert_eq!(flows(&other, NEW)[0].topic_verdict("t"), TopicVerdict::Unknown);
    }

    #[test]
    fn the_syncs_location_follows_the_setting() {
        let text = "clusters=primary,secondary\nprimary->secondary.enabled=true\n";
        assert_eq!(
            flows(text, NEW)[0].syncs_alias_and_topic(),
            ("primary", "mm2-offset-syncs.secondary.internal".to_owned())
        );
        let text = format!("{text}offset-syncs.topic.location = target");
        assert_eq!(
            flows(&text, NEW)[0].syncs_alias_and_topic(),
            ("secondary", "mm2-offset-syncs.primary.internal".to_owned())
        );
    }
}
