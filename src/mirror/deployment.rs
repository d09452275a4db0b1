//! The ways to run MirrorMaker 2, and how a setting is changed or a flow is stopped in each of them.

use super::connectors::{CONNECTORS_KEY, Connector};
use super::flow::{ConfigOrigin, Flow, FlowName};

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

/// Returns the name that Strimzi gives to a connector.
pub(super) fn strimzi_name(flow: &FlowName, connector: Connector) -> String {
    format!("{flow}.{}", connector.class())
}

impl Deployment {
    pub(super) fn of(flow: &Flow) -> Self {
        let is_in_connect = match &flow.origin {
            ConfigOrigin::Defaults => return Self::Unknown,
            ConfigOrigin::File(_) => flow.value(CONNECTORS_KEY).is_some(),
            ConfigOrigin::Connectors { topic } => !topic.starts_with("mm2-configs"),
        };
        let name = strimzi_name(&flow.name, Connector::Source);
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

/// Returns the assignment of a connector's `key` and its place, to follow the word "set".
pub(super) fn setting(flow: &Flow, key: &str, value: impl std::fmt::Display) -> String {
    let places = |name: fn(Connector) -> &'static str, joint: &str| {
        if Connector::must_agree_on(key) {
            [Connector::Source, Connector::Checkpoint].map(name).join(joint)
        } else {
            name(Connector::reading(key)).to_owned()
        }
    };
    match Deployment::of(flow) {
        Deployment::Unknown => format!("{key} = {value}"),
        Deployment::Dedicated => format!("{}.{key} = {value}", flow.name),
        Deployment::Connect => {
            format!("{key} = {value} in the config of the {}", places(Connector::class, " and the "))
        }
        Deployment::Strimzi => format!("{key}: {value} in {}.config", places(Connector::strimzi_field, ".config and ")),
    }
}
