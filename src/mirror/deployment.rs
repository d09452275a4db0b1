//! The ways to run MirrorMaker 2 and its three connectors, and how a setting is changed or a flow is stopped in each
//! way. A *flow* copies one source cluster to one target.
//!
//! In a Connect cluster, each connector of a flow has its own configuration, and any of them may be absent.

use std::collections::BTreeMap;

use super::facts::{MirrorClusterFacts, MirrorFacts};
use super::flow::{Flow, FlowConfigOrigin, FlowName};
use super::properties::ConfigValue;

/// The key that krescue adds to a flow from a Connect or Strimzi file. It lists the classes of the flow's connectors.
pub(super) const CONNECTOR_CLASSES_KEY: &str = "connectors";

/// The suffix of the keys that krescue adds for the failed connectors and tasks in that file. Their values are JSON.
pub(super) const FAILURE_KEY_SUFFIX: &str = "reported.failure";

/// The stored configuration of a connector.
type Config = BTreeMap<String, String>;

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
    pub(super) fn detect(flow: &Flow) -> Self {
        let is_in_connect = match &flow.config_origin {
            FlowConfigOrigin::Defaults => return Self::Unknown,
            FlowConfigOrigin::File(_) => flow.setting(CONNECTOR_CLASSES_KEY).is_some(),
            // A dedicated MirrorMaker 2 stores connectors too, in the topic `mm2-configs.ALIAS.internal`.
            FlowConfigOrigin::Connectors { topic } => !topic.starts_with("mm2-configs"),
        };
        let name = strimzi_connector_name(&flow.name, MirrorConnector::Source);
        match (is_in_connect, flow.setting("name") == Some(&name)) {
            (false, _) => Self::Dedicated,
            (true, false) => Self::Connect,
            (true, true) => Self::Strimzi,
        }
    }

    /// Checks whether the connectors are configured one by one.
    pub(super) fn is_connect(self) -> bool {
        matches!(self, Self::Connect | Self::Strimzi)
    }

    /// Returns how users name the filter `key`. In Strimzi, a field of the mirror replaces the connector's key.
    pub(super) fn filter_setting_name(self, key: &'static str) -> &'static str {
        match (self, key) {
            (Self::Strimzi, "topics") => "topicsPattern",
            (Self::Strimzi, "topics.exclude") => "topicsExcludePattern",
            (Self::Strimzi, "groups") => "groupsPattern",
            (Self::Strimzi, "groups.exclude") => "groupsExcludePattern",
            _ => key,
        }
    }

    pub(super) fn restart_instruction(self) -> &'static str {
        match self {
            Self::Dedicated | Self::Unknown => "restart MirrorMaker 2",
            Self::Connect => "restart the connector and its tasks with POST /connectors/NAME/restart?includeTasks=true",
            Self::Strimzi => "restart the pods of the KafkaMirrorMaker2 resource",
        }
    }

    /// Tells the user how to stop `flow`. Pausing is not enough: a paused checkpoint connector keeps syncing groups.
    pub(super) fn stop_instruction(self, flow: &FlowName) -> String {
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

/// Describes how and where to set `key` for `flow`. The text follows the word "set": `a->b.tasks.max = 4`.
pub(super) fn setting_instruction(flow: &Flow, key: &str, value: impl std::fmt::Display) -> String {
    let connectors = |name: fn(MirrorConnector) -> &'static str, separator: &str| {
        if MirrorConnector::must_agree_on(key) {
            [MirrorConnector::Source, MirrorConnector::Checkpoint].map(name).join(separator)
        } else {
            name(MirrorConnector::reader_of(key)).to_owned()
        }
    };
    match Deployment::detect(flow) {
        Deployment::Unknown => format!("{key} = {value}"),
        Deployment::Dedicated => format!("{}.{key} = {value}", flow.name),
        Deployment::Connect => {
            format!("{key} = {value} in the config of the {}", connectors(MirrorConnector::class_name, " and the "))
        }
        Deployment::Strimzi => {
            format!("{key}: {value} in {}.config", connectors(MirrorConnector::strimzi_field, ".config and "))
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum MirrorConnector {
    Source,
    Checkpoint,
    Heartbeat,
}

impl MirrorConnector {
    pub(super) const ALL: [Self; 3] = [Self::Source, Self::Checkpoint, Self::Heartbeat];

    /// Returns the connector's class name without its package.
    pub(super) fn class_name(self) -> &'static str {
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

    pub(super) fn is_class_of(self, config: &Config) -> bool {
        let class = config.get("connector.class");
        class.is_some_and(|class| class.rsplit('.').next() == Some(self.class_name()))
    }

    /// Returns the connector that reads `key`. Keys that several connectors read count as the source connector's.
    pub(super) fn reader_of(key: &str) -> Self {
        const CHECKPOINT_PREFIXES: [&str; 6] = [
            "groups",
            "group.filter.class",
            "emit.checkpoints.",
            "sync.group.offsets.",
            "refresh.groups.",
            "checkpoints.topic.",
        ];
        const HEARTBEAT_PREFIXES: [&str; 2] = ["emit.heartbeats.", "heartbeats.topic."];
        let starts_with_any = |prefixes: &[&str]| prefixes.iter().any(|prefix| key.starts_with(prefix));
        if starts_with_any(&CHECKPOINT_PREFIXES) {
            Self::Checkpoint
        } else if starts_with_any(&HEARTBEAT_PREFIXES) {
            Self::Heartbeat
        } else {
            Self::Source
        }
    }

    /// Returns whether all connectors of a flow need the same value of `key`.
    pub(super) fn must_agree_on(key: &str) -> bool {
        key.starts_with("replication.policy.") || key == "offset-syncs.topic.location"
    }

    /// Returns this connector's own values of the `must_agree_on` keys; `None` unless a Connect or Strimzi file has it.
    /// `flow.config` merges all connectors: the source connector's values are under `KEY`, the others' `CLASS.KEY`.
    fn agreeing_keys_in_file(self, flow: &Flow) -> Option<BTreeMap<String, ConfigValue>> {
        if !flow.setting(CONNECTOR_CLASSES_KEY)?.split(',').any(|class| class == self.class_name()) {
            return None;
        }
        let prefix = if self == Self::Source { String::new() } else { format!("{}.", self.class_name()) };
        let own = flow.config.iter().filter_map(|(key, value)| {
            let key = key.strip_prefix(&prefix).filter(|key| Self::must_agree_on(key))?;
            Some((key.to_owned(), value.clone()))
        });
        Some(own.collect())
    }

    /// Returns the configuration of this connector of `flow`, unless it is absent or has `enabled=false`.
    /// The heartbeat connector ignores `enabled`.
    fn running_config<'a>(self, target: &'a MirrorClusterFacts, flow: &FlowName) -> Option<&'a Config> {
        let mut configs = target.connectors().into_iter().map(|(_, _, config)| config);
        configs.find(|config| {
            let value = |key: &str| config.get(key).map(|value| value.trim());
            let is_of_flow = || {
                value("source.cluster.alias") == Some(&flow.source)
                    && value("target.cluster.alias").is_none_or(|alias| alias == flow.target)
            };
            let is_disabled = || value("enabled").is_some_and(|value| value.eq_ignore_ascii_case("false"));
            self.is_class_of(config) && is_of_flow() && (self == Self::Heartbeat || !is_disabled())
        })
    }

    /// Returns `flow` as this connector alone is configured; `None` if the connector is not known to run.
    pub(super) fn flow_as_configured(self, facts: &MirrorFacts, flow: &Flow) -> Option<Flow> {
        let target = facts.clusters.get(&flow.name.target);
        let running = target.and_then(|target| self.running_config(target, &flow.name));
        let config =
            running.map(|config| config_values(config).collect()).or_else(|| self.agreeing_keys_in_file(flow))?;
        Some(Flow::new(flow.name.clone(), flow.state, flow.config_origin.clone(), config, flow.version))
    }
}

pub(super) fn strimzi_connector_name(flow: &FlowName, connector: MirrorConnector) -> String {
    format!("{flow}.{}", connector.class_name())
}

/// Returns the effective configuration of the flow whose source connector has the configuration `source`. Each key
/// comes from the connector that reads it. A connector that does not run has its `emit.*.enabled` set to false.
pub(super) fn effective_config(
    target: &MirrorClusterFacts,
    flow: &FlowName,
    source: &Config,
) -> BTreeMap<String, ConfigValue> {
    let mut merged: BTreeMap<_, _> = config_values(source).collect();
    for (connector, switch) in [
        (MirrorConnector::Checkpoint, "emit.checkpoints.enabled"),
        (MirrorConnector::Heartbeat, "emit.heartbeats.enabled"),
    ] {
        if let Some(config) = connector.running_config(target, flow) {
            merged.retain(|key, _| MirrorConnector::reader_of(key) != connector);
            merged.extend(config_values(config).filter(|(key, _)| MirrorConnector::reader_of(key) == connector));
        } else {
            merged.insert(switch.to_owned(), without_line("false"));
        }
    }
    merged
}

fn config_values(config: &Config) -> impl Iterator<Item = (String, ConfigValue)> {
    config.iter().map(|(key, text)| (key.clone(), without_line(text)))
}

/// Returns a value that does not come from a file, and so has no line number.
fn without_line(text: &str) -> ConfigValue {
    ConfigValue { value: text.to_owned(), line: None }
}
