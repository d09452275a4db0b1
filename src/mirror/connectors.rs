//! The three connectors of a flow. In a Connect cluster each has its own configuration, and any of them may be absent.

use std::collections::BTreeMap;

use super::facts::{ClusterFacts, Facts};
use super::flow::{Flow, FlowName};
use super::properties::ConfigValue;

/// The key under which a flow from a Connect or Strimzi file lists the classes of its connectors.
pub(super) const CONNECTORS_KEY: &str = "connectors";

/// The end of the keys under which such a flow has the status of each failed connector or task, as JSON.
pub(super) const FAILURE_KEY: &str = "reported.failure";

/// The stored configuration of a connector.
type Config = BTreeMap<String, String>;

/// One of MirrorMaker 2's connectors.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Connector {
    Source,
    Checkpoint,
    Heartbeat,
}

impl Connector {
    pub(super) const ALL: [Self; 3] = [Self::Source, Self::Checkpoint, Self::Heartbeat];

    /// Returns the connector's class name without its package.
    pub(super) fn class(self) -> &'static str {
        match self {
            Self::Source => "MirrorSourceConnector",
            Self::Checkpoint => "MirrorCheckpointConnector",
            Self::Heartbeat => "MirrorHeartbeatConnector",
        }
    }

    /// Returns the connector's field in a mirror of Strimzi's `KafkaMirrorMaker2`.
    pub(super) fn strimzi_field(self) -> &'static str {
        match self {
            Self::Source => "sourceConnector",
            Self::Checkpoint => "checkpointConnector",
            Self::Heartbeat => "heartbeatConnector",
        }
    }

    /// Returns whether `config` configures a connector of this class.
    pub(super) fn is_class_of(self, config: &Config) -> bool {
        let class = config.get("connector.class");
        class.is_some_and(|class| class.rsplit('.').next() == Some(self.class()))
    }

    /// Returns the connector that reads `key`. Keys that several connectors read count as the source connector's.
    pub(super) fn reading(key: &str) -> Self {
        const CHECKPOINT: [&str; 6] = [
            "groups",
            "group.filter.class",
            "emit.checkpoints.",
            "sync.group.offsets.",
            "refresh.groups.",
            "checkpoints.topic.",
        ];
        const HEARTBEAT: [&str; 2] = ["emit.heartbeats.", "heartbeats.topic."];
        let is_among = |prefixes: &[&str]| prefixes.iter().any(|prefix| key.starts_with(prefix));
        if is_among(&CHECKPOINT) {
            Self::Checkpoint
        } else if is_among(&HEARTBEAT) {
            Self::Heartbeat
        } else {
            Self::Source
        }
    }

    /// Returns whether all connectors of a flow need the same value of `key`.
    pub(super) fn must_agree_on(key: &str) -> bool {
        key.starts_with("replication.policy.") || key == "offset-syncs.topic.location"
    }

    /// Returns the keys of this connector that must agree, from a flow of a Connect or Strimzi file.
    fn in_file(self, flow: &Flow) -> Option<BTreeMap<String, ConfigValue>> {
        flow.value(CONNECTORS_KEY)?.split(',').find(|class| *class == self.class())?;
        let prefix = if self == Self::Source { String::new() } else { format!("{}.", self.class()) };
        let own = flow.config.iter().filter_map(|(key, value)| {
            let key = key.strip_prefix(&prefix).filter(|key| Self::must_agree_on(key))?;
            Some((key.to_owned(), value.clone()))
        });
        Some(own.collect())
    }

    /// Returns the configuration of this connector of `flow`, unless it is absent or has `enabled=false`.
    /// The heartbeat connector ignores `enabled`.
    fn running<'a>(self, target: &'a ClusterFacts, flow: &FlowName) -> Option<&'a Config> {
        let mut configs = target.connectors().into_iter().map(|(_, _, config)| config);
        configs.find(|config| {
            let value = |key: &str| config.get(key).map(|value| value.trim());
            self.is_class_of(config)
                && value("source.cluster.alias") == Some(&flow.source)
                && value("target.cluster.alias").is_none_or(|alias| alias == flow.target)
                && (self == Self::Heartbeat
                    || !value("enabled").is_some_and(|value| value.eq_ignore_ascii_case("false")))
        })
    }

    /// Returns `flow` as this connector alone is configured; `None` if the connector is not known to run.
    pub(super) fn view(self, facts: &Facts, flow: &Flow) -> Option<Flow> {
        let target = facts.clusters.get(&flow.name.target);
        let running = target.and_then(|target| self.running(target, &flow.name));
        let config = running.map(|config| values(config).collect()).or_else(|| self.in_file(flow))?;
        Some(Flow::new(flow.name.clone(), flow.state, flow.origin.clone(), config, flow.version))
    }
}

/// Returns the effective configuration of the flow whose source connector has the configuration `source`.
///
/// Each key comes from the connector that reads it. A connector that does not run has its `emit.*.enabled` set to false.
pub(super) fn effective_config(
    target: &ClusterFacts,
    flow: &FlowName,
    source: &Config,
) -> BTreeMap<String, ConfigValue> {
    let mut merged: BTreeMap<_, _> = values(source).collect();
    for (connector, switch) in
        [(Connector::Checkpoint, "emit.checkpoints.enabled"), (Connector::Heartbeat, "emit.heartbeats.enabled")]
    {
        if let Some(config) = connector.running(target, flow) {
            merged.retain(|key, _| Connector::reading(key) != connector);
            merged.extend(values(config).filter(|(key, _)| Connector::reading(key) == connector));
        } else {
            merged.insert(switch.to_owned(), value("false"));
        }
    }
    merged
}

fn values(config: &Config) -> impl Iterator<Item = (String, ConfigValue)> {
    config.iter().map(|(key, text)| (key.clone(), value(text)))
}

fn value(text: &str) -> ConfigValue {
    ConfigValue { value: text.to_owned(), line: None }
}
