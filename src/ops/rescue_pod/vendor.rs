//! The users, log dirs and version tags of the common Kafka images.

use std::path::{Path, PathBuf};

use serde::Serialize;
use serde_json::{Value, json};

use super::RunAs;
use crate::host::pod::spec::{BrokerPod, CONFLUENT_TYPE, STRIMZI_CLUSTER, items, text};
use crate::observe::version_of_jar_name;
use crate::terms::KafkaVersion;

/// The name of the folder in which Strimzi mounts the config map that it generates for each node.
const STRIMZI_CONFIG_DIR: &str = "custom-config";

/// The broker's configuration, in a config map that outlives its pod.
pub(super) struct MountedConfig {
    pub(super) volume: Value,
    pub(super) mount: Value,
    pub(super) file: PathBuf,
}

/// The maker of a broker's image.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Vendor {
    Strimzi,
    Bitnami,
    Confluent,
    Apache,
}

impl Vendor {
    /// Recognizes the vendor by the pod's labels and variables too, because a mirror may rename the image.
    pub(super) fn of(pod: &BrokerPod<'_>) -> Option<Self> {
        let image = pod.image;
        if pod.label(STRIMZI_CLUSTER).is_some() || image.contains("strimzi/kafka") {
            Some(Self::Strimzi)
        } else if image.contains("bitnami") || pod.variable("BITNAMI_DEBUG").is_some() {
            Some(Self::Bitnami)
        } else if image.contains("cp-kafka") || image.contains("cp-server") {
            Some(Self::Confluent)
        } else if image.contains("apache/kafka") {
            Some(Self::Apache)
        } else {
            pod.label(CONFLUENT_TYPE).map(|_| Self::Confluent)
        }
    }

    /// Returns the user of the image, which applies if the pod sets none.
    pub(super) fn image_user(self) -> RunAs {
        let (user, group) = match self {
            Self::Strimzi | Self::Bitnami => (1001, 0),
            Self::Confluent | Self::Apache => (1000, 1000),
        };
        RunAs { user, group: Some(group) }
    }

    /// Returns the log dirs that the vendor uses unless they are configured.
    pub(super) fn default_log_dirs(self, pod: &BrokerPod<'_>) -> Vec<PathBuf> {
        // Each of these mounts a data volume under a name that starts with `data`.
        let data_mounts = items(pod.container, "/volumeMounts").iter().filter_map(|mount| {
            let number = text(mount, "/name")?.strip_prefix("data")?.trim_start_matches('-');
            let is_data = number.bytes().all(|byte| byte.is_ascii_digit());
            if is_data { text(mount, "/mountPath").map(Path::new) } else { None }
        });
        let below = |name: &str| -> Vec<PathBuf> { data_mounts.map(|mount| mount.join(name)).collect() };
        match self {
            Self::Strimzi => {
                let node_id = pod.name.rsplit('-').next().unwrap_or_default();
                below(&format!("kafka-log{node_id}"))
            }
            Self::Bitnami => {
                let dirs = below("data");
                // The chart mounts its volume above the log dir. Other manifests may mount the log dir itself.
                let is_chart = pod.label("app.kubernetes.io/managed-by") == Some("Helm");
                if is_chart && dirs.len() == 1 { dirs } else { vec!["/bitnami/kafka/data".into()] }
            }
            Self::Confluent if pod.label(CONFLUENT_TYPE).is_some() => below("logs"),
            Self::Confluent => vec!["/var/lib/kafka/data".into()],
            // Its default is under /tmp, so a pod with a volume configures the log dirs somewhere.
            Self::Apache => Vec::new(),
        }
    }

    /// Returns the configuration, if the vendor mounts it complete. The others assemble it when the container starts.
    pub(super) fn config(self, pod: &BrokerPod<'_>) -> Option<MountedConfig> {
        if self != Self::Strimzi {
            return None;
        }
        let mut mounts = items(pod.container, "/volumeMounts").iter();
        let dir = mounts.find_map(|mount| {
            let path = Path::new(text(mount, "/mountPath")?);
            path.ends_with(STRIMZI_CONFIG_DIR).then_some((mount.get("name")?, path))
        });
        let (name, path) = dir?;
        let mut volumes = items(pod.json, "/spec/volumes").iter();
        let volume = volumes.find(|volume| volume.get("name") == Some(name) && volume.get("configMap").is_some())?;
        Some(MountedConfig {
            volume: volume.clone(),
            mount: json!({ "name": name, "mountPath": path, "readOnly": true }),
            file: path.join("server.config"),
        })
    }

    /// Returns the Kafka version from Strimzi's annotation or the image's tag.
    pub(super) fn kafka_version(self, pod: &BrokerPod<'_>) -> Option<KafkaVersion> {
        let named = pod.image.split('@').next()?.rsplit('/').next()?;
        let tag = named.split_once(':').map(|(_, tag)| tag);
        let version = match self {
            Self::Strimzi => {
                let of_tag = || Some(tag?.split_once("kafka-")?.1);
                pod.annotation("strimzi.io/kafka-version").or_else(of_tag)?
            }
            _ => tag?,
        };
        // A tag may go on with a build or an architecture, as in 3.9.0-debian-12-r1 or 7.9.1.arm64.
        let numbers: Vec<&str> = version.split(['.', '-']).take(3).collect();
        if numbers.len() < 3 || numbers.iter().any(|number| number.parse::<u16>().is_err()) {
            return None;
        }
        let suffix = if self == Self::Confluent { "-ccs" } else { "" };
        let jar = format!("kafka_2.13-{}{suffix}.jar", numbers.join("."));
        Some(version_of_jar_name(&jar)?.version)
    }
}
