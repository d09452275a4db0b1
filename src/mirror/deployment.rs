//! The ways to run MirrorMaker 2 and its three connectors, and how a setting is changed or a flow is stopped in each
//! way.
//!
//! In a Connect cluster, each connector of a flow has its own configuration, and any of them may be absent.

use std::collections::BTreeMap;

use super::facts::{MirrorClusterFacts, MirrorFacts};
use super::flow::{Flow, FlowConfigOrigin, FlowName};
use super::properties::ConfigValue;

/// The key under which a flow from a Connect or Strimzi file lists the classes of its connectors.
pub(super) const CONNECTORS_KEY: &str = "connectors";

/// The end of the keys under which such a flow has the status of each failed connector or task, as JSON.
pub(super) const FAILURE_KEY: &str = "reported.failure";

/// The stored configuration of a connector.
type Config = BTreeMap<String, String>;

/// The way in which a flow runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Deployment {
    /// `connect-mirror-maker.sh` runs it from one properties file.
    Dedicated,
    /// A Kafka Connect cluster runs its connectors.
    Connect,
    /// Strimzi runs its connectors from a `KafkaMirrorMaker2` resource.
    Strimzi,
    /// No configuration was found.
    Unknown,
}

impl Deployment {
    pub(super) fn of(flow: &Flow) -> Self {
        let is_in_connect = match &flow.origin {
            FlowConfigOrigin::Defaults => return Self::Unknown,
            FlowConfigOrigin::File(_) => flow.value(CONNECTORS_KEY).is_some(),
            FlowConfigOrigin::Connectors { topic } => !topic.starts_with("mm2-configs"),
        };
        let name = strimzi_name(&flow.name, MirrorConnector::Source);
        match (is_in_connect, flow.value("name") == Some(&name)) {
            (false, _) => Self::Dedicated,
            (true, false) => Self::Connect,
            (true, true) => Self::Strimzi,
        }
    }

    /// Checks whether the connectors are configured one by one.
    pub(super) fn is_connect(self) -> bool {
        matches!(self, Self::Connect | Self::Strimzi)
    }

    /// Returns the name of a filter. In Strimzi, a field of the mirror replaces the connector's key.
    pub(super) fn filter(self, key: &'static str) -> &'static str {
        match (self, key) {
            (Self::Strimzi, "topics") => "topicsPattern",
            (Self::Strimzi, "topics.exclude") => "topicsExcludePattern",
            (Self::Strimzi, "groups") => "groupsPattern",
            (Self::Strimzi, "groups.exclude") => "groupsExcludePattern",
            _ => key,
        }
    }

    /// Returns the instruction that restarts a connector with its tasks.
    pub(super) fn restart(self) -> &'static str {
        match self {
            Self::Dedicated | Self::Unknown => "restart MirrorMaker 2",
            Self::Connect => "restart the connector and its tasks with POST /connectors/NAME/restart?includeTasks=true",
            Self::Strimzi => "restart the pods of the KafkaMirrorMaker2 resource",
        }
    }

    /// Returns the instruction that stops a flow. A paused checkpoint connector would go on syncing groups.
    pub(super) fn stop(self, flow: &FlowName) -> String {
        match self {
            Self::Dedicated | Self::Unknown => {
                format!("set {flow}.enabled = false and restart MirrorMaker 2, or stop its processes")
            }
            Self::Connect => {
                "stop the source and checkpoint connectors with PUT /connectors/NAME/stop, or delete them \
                 before Kafka 3.5"
                    .to_owned()
            }
            Self::Strimzi => {
                "set state: stopped in sourceConnector and checkpointConnector of the KafkaMirrorMaker2 resource"
                    .to_owned()
            }
        }
    }
}

/// Says how and where to set `key` in this deployment, to follow the word "set": `a->b.tasks.max = 4`.
pub(super) fn setting(flow: &Flow, key: &str, value: impl std::fmt::Display) -> String {
    let places = |name: fn(MirrorConnector) -> &'static str, joint: &str| {
        if MirrorConnector::must_agree_on(key) {
            [MirrorConnector::Source, MirrorConnector::Checkpoint].map(name).join(joint)
        } else {
            name(MirrorConnector::reading(key)).to_owned()
        }
    };
    match Deployment::of(flow) {
        Deployment::Unknown => format!("{key} = {value}"),
        Deployment::Dedicated => format!("{}.{key} = {value}", flow.name),
        Deployment::Connect => {
            format!("{key} = {value} in the config of the {}", places(MirrorConnector::class, " and the "))
        }
        Deployment::Strimzi => {
            format!("{key}: {value} in {}.config", places(MirrorConnector::strimzi_field, ".config and "))
        }
    }
}

/// One of MirrorMaker 2's connectors.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum MirrorConnector {
    Source,
    Checkpoint,
    Heartbeat,
}

impl MirrorConnector {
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
    fn running<'a>(self, target: &'a MirrorClusterFacts, flow: &FlowName) -> Option<&'a Config> {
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
    pub(super) fn view(self, facts: &MirrorFacts, flow: &Flow) -> Option<Flow> {
        let target = facts.clusters.get(&flow.name.target);
        let running = target.and_then(|target| self.running(target, &flow.name));
        let config = running.map(|config| values(config).collect()).or_else(|| self.in_file(flow))?;
        Some(Flow::new(flow.name.clone(), flow.state, flow.origin.clone(), config, flow.version))
    }
}

/// Returns the name that Strimzi gives to a connector.
pub(super) fn strimzi_name(flow: &FlowName, connector: MirrorConnector) -> String {
    format!("{flow}.{}", connector.class())
}

/// Returns the effective configuration of the flow whose source connector has the configuration `source`.
///
/// Each key comes from the connector that reads it. A connector that does not run has its `emit.*.enabled` set to false.
pub(super) fn effective_config(
    target: &MirrorClusterFacts,
    flow: &FlowName,
    source: &Config,
) -> BTreeMap<String, ConfigValue> {
    let mut merged: BTreeMap<_, _> = values(source).collect();
    for (connector, switch) in [
        (MirrorConnector::Checkpoint, "emit.checkpoints.enabled"),
        (MirrorConnector::Heartbeat, "emit.heartbeats.enabled"),
    ] {
        if let Some(config) = connector.running(target, flow) {
            merged.retain(|key, _| MirrorConnector::reading(key) != connector);
            merged.extend(values(config).filter(|(key, _)| MirrorConnector::reading(key) == connector));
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
