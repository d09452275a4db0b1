//! Finds a broker's log dirs and the volumes that outlive its pod.
//!
//! The *rescue pod* mounts those volumes in place of the broker's pod, which is deleted. What the broker's pod does not
//! state comes from the known users, log dirs and version tags of the common Kafka images.

use std::path::{Path, PathBuf};

use serde::Serialize;
use serde_json::{Map, Value, json};

use super::{RunAs, SCRATCH};
use crate::host::pod::spec::{
    BrokerPod, CONFLUENT_TYPE_LABEL, ImageSetting, PodValue, STRIMZI_CLUSTER_LABEL, is_persistent, items_at,
    mount_path, text_at,
};
use crate::observe::version_of_jar_name;
use crate::ops::{ErrorCode, OpError};
use crate::terms::{KafkaVersion, shell};

const LOG_DIRS: ImageSetting =
    ImageSetting { key: "log.dirs", variables: &["KAFKA_LOG_DIRS", "KAFKA_CFG_LOG_DIRS", "KAFKA_CFG_LOG_DIR"] };
const METADATA_DIR: ImageSetting =
    ImageSetting { key: "metadata.log.dir", variables: &["KAFKA_METADATA_LOG_DIR", "KAFKA_CFG_METADATA_LOG_DIR"] };
/// The dirs from which the images take a `server.properties`.
const CONFIG_DIRS: [&str; 5] =
    ["/bitnami/kafka/config", "/etc/kafka", "/mnt/shared/config", "/opt/bitnami/kafka/config", "/opt/kafka/config"];
/// The volume that the images of Confluent and Apache declare.
const IMAGE_VOLUME: &str = "/var/lib/kafka/data";

/// The name of the folder in which Strimzi mounts the config map that it generates for each node.
const STRIMZI_CONFIG_DIR: &str = "custom-config";

/// What the rescue pod mounts, and where it finds and keeps its files.
pub(super) struct RescueStorage {
    /// The broker's claims and host paths.
    pub(super) volumes: Vec<Value>,
    /// Their mounts, at the same paths as in the broker's container.
    pub(super) mounts: Vec<Value>,
    pub(super) log_dirs: Option<Vec<PathBuf>>,
    /// A state dir on a volume, outside the log dirs.
    lasting_state_dir: Option<PathBuf>,
    /// Why the broker may have data in other dirs.
    pub(super) log_dirs_caveat: Option<&'static str>,
}

impl RescueStorage {
    /// Finds the volumes to mount, the log dirs, and a place for the state dir. `given` replaces the log dirs that the
    /// pod implies.
    pub(super) fn of(pod: &BrokerPod<'_>, vendor: Option<Vendor>, given: Option<&[PathBuf]>) -> Result<Self, OpError> {
        let log_dirs_setting = LOG_DIRS.value_in_pod(pod);
        let metadata_setting = METADATA_DIR.value_in_pod(pod);
        let log_dirs = find_log_dirs(pod, vendor, given, &log_dirs_setting)?;
        let known_dirs = log_dirs.as_deref().unwrap_or_default();
        let metadata_dir = dirs_of(&metadata_setting);
        let data_dirs = [known_dirs, metadata_dir.as_deref().unwrap_or_default()].concat();
        if let Some(dir) = data_dirs.iter().find(|dir| !outlives_pod(pod, dir)) {
            let text = format!("the metadata log dir {} is not on a persistent volume", dir.display());
            return Err(refusal(text));
        }
        let data_mounts: Vec<&Value> = data_dirs.iter().filter_map(|dir| innermost_mount(pod, dir)).collect();
        if given.is_none() && matches!(vendor, Some(Vendor::Confluent | Vendor::Apache)) {
            let mut mounted = data_dirs.iter().zip(&data_mounts);
            mounted.try_for_each(|(dir, mount)| check_image_volume(pod, dir, mount))?;
        }
        let mut volumes = Vec::new();
        let mut mounts = Vec::new();
        for mount in items_at(pod.container, "/volumeMounts") {
            let is_needed = |volume: &&Value| is_claim(volume) || data_mounts.contains(&mount);
            if let Some(volume) = pod.volume_of(mount).filter(is_needed) {
                mounts.push(rescue_mount(pod, mount)?);
                if !volumes.contains(volume) {
                    volumes.push(volume.clone());
                }
            }
        }
        if mounts.is_empty() {
            return Err(refusal(format!("the broker in {} mounts no persistent volume claim", pod.name)));
        }
        // Kafka does not start with an unknown directory in a log dir, and a mount may itself be one.
        let other_mounts = if log_dirs.is_some() { mounts.as_slice() } else { &[] };
        let writable = other_mounts.iter().filter(|mount| mount.get("readOnly") != Some(&Value::Bool(true)));
        let lasting_state_dir = (data_mounts.iter().copied())
            .chain(writable)
            .map(|mount| mount_path(mount).join("krescue"))
            .find(|state| !data_dirs.iter().any(|dir| state.starts_with(dir)));
        let are_dirs_certain = given.is_some() || vendor == Some(Vendor::Strimzi);
        let log_dirs_caveat =
            if are_dirs_certain { None } else { why_dirs_may_differ(pod, &log_dirs_setting, &metadata_setting) };
        Ok(Self { volumes, mounts, log_dirs, lasting_state_dir, log_dirs_caveat })
    }

    pub(super) fn state_dir(&self) -> PathBuf {
        let lasting = self.lasting_state_dir.clone();
        lasting.unwrap_or_else(|| Path::new(SCRATCH).join("state"))
    }

    /// Returns whether a volume exists only on the broker's node.
    pub(super) fn is_on_node(&self) -> bool {
        !self.volumes.iter().all(is_claim)
    }

    pub(super) fn warnings(&self) -> Vec<String> {
        if self.log_dirs.is_none() {
            let paths = self.mounts.iter().map(|mount| mount_path(mount).display().to_string());
            return vec![format!(
                "The log dirs are unknown. Look up log.dirs in the broker's configuration, and run this \
                 again with --log-dirs. Deleting the broker's pod deletes any log dir outside {}.",
                paths.collect::<Vec<_>>().join(", ")
            )];
        }
        let temporary_state = self.lasting_state_dir.is_none().then(|| {
            format!(
                "The volumes have no place outside the log dirs, so the state dir is {}. Its backups for \
                 undo are deleted with the rescue pod.",
                self.state_dir().display()
            )
        });
        let uncertain_dirs = self.log_dirs_caveat.map(|doubt| {
            format!(
                "{doubt} Look up log.dirs and metadata.log.dir in the broker's configuration before you delete its pod, \
                 and run this again with --log-dirs."
            )
        });
        uncertain_dirs.into_iter().chain(temporary_state).collect()
    }
}

/// Returns the `given` log dirs, or else those of the pod's `setting`, or else the vendor's default.
///
/// A configured log dir that would be deleted with the pod is an error. If it is only the image's default, the guess is
/// probably wrong, so the result is `None`.
fn find_log_dirs(
    pod: &BrokerPod<'_>,
    vendor: Option<Vendor>,
    given: Option<&[PathBuf]>,
    setting: &PodValue,
) -> Result<Option<Vec<PathBuf>>, OpError> {
    // Strimzi's log dirs cannot be configured. Another vendor's may be, in a file that is not part of the pod.
    let is_strimzi = vendor == Some(Vendor::Strimzi);
    let configured = given.map(<[_]>::to_vec).or_else(|| dirs_of(setting));
    let is_certain = configured.is_some() || is_strimzi;
    let dirs = match (configured, vendor) {
        (Some(dirs), _) => dirs,
        (None, Some(vendor)) if *setting == PodValue::Unset || is_strimzi => vendor.default_log_dirs(pod),
        (None, _) => Vec::new(),
    };
    match dirs.iter().find(|dir| !outlives_pod(pod, dir)) {
        Some(dir) if is_certain => Err(refusal(format!("the log dir {} is not on a persistent volume", dir.display()))),
        None if !dirs.is_empty() => Ok(Some(dirs)),
        _ => Ok(None),
    }
}

/// Returns the mount that has `dir`. Paths are compared, and a longer prefix is greater.
fn innermost_mount<'a>(pod: &'a BrokerPod<'_>, dir: &Path) -> Option<&'a Value> {
    let around = items_at(pod.container, "/volumeMounts").iter().filter(|mount| dir.starts_with(mount_path(mount)));
    around.max_by_key(|mount| mount_path(mount))
}

fn outlives_pod(pod: &BrokerPod<'_>, dir: &Path) -> bool {
    innermost_mount(pod, dir).and_then(|mount| pod.volume_of(mount)).is_some_and(is_persistent)
}

fn is_claim(volume: &Value) -> bool {
    volume.get("persistentVolumeClaim").is_some()
}

fn refusal(message: String) -> OpError {
    OpError::refused(message)
        .hint("Do not delete this pod: its data may be deleted with it.")
        .hint("If the log dirs are elsewhere, such as on a hostPath volume, name them with --log-dirs.")
}

/// Refuses a dir that the image's own volume hides from the `mount` above it. That volume is deleted with the pod.
fn check_image_volume(pod: &BrokerPod<'_>, dir: &Path, mount: &Value) -> Result<(), OpError> {
    if !dir.starts_with(IMAGE_VOLUME) || mount_path(mount).starts_with(IMAGE_VOLUME) {
        return Ok(());
    }
    let namespace = pod.namespace.map(|namespace| format!(" -n {}", shell::quote(namespace)));
    Err(OpError::refused(format!(
        "{} may be on the image's own volume {IMAGE_VOLUME}, and not on the volume at {}",
        dir.display(),
        mount_path(mount).display()
    ))
    .hint("Do not delete this pod: its data may be deleted with it.")
    .hint(format!(
        "See which device has the data: kubectl exec{} {} -- df {IMAGE_VOLUME}",
        namespace.unwrap_or_default(),
        shell::quote(pod.name)
    ))
    .hint("If it is the claim's, name the log dirs with --log-dirs."))
}

fn dirs_of(setting: &PodValue) -> Option<Vec<PathBuf>> {
    let (PodValue::Value(list) | PodValue::MaybeOverridden(list)) = setting else {
        return None;
    };
    let dirs = list.split(',').map(str::trim).filter(|dir| !dir.is_empty());
    Some(dirs.map(PathBuf::from).collect())
}

/// Returns why the dirs that the pod shows may not be those of the broker.
fn why_dirs_may_differ(pod: &BrokerPod<'_>, log_dirs: &PodValue, metadata_dir: &PodValue) -> Option<&'static str> {
    match (log_dirs, metadata_dir) {
        (PodValue::MaybeOverridden(_), _) => Some("The pod's command may change the log dirs."),
        (_, PodValue::Hidden) => Some("The pod sets metadata.log.dir to a value that it does not show."),
        (PodValue::Unset, _) if !items_at(pod.container, "/envFrom").is_empty() => {
            Some("The log dirs are the image's default, but a variable from envFrom may replace it.")
        }
        (PodValue::Unset, _) if mounts_config(pod) => {
            Some("The log dirs are the image's default, but a mounted configuration file may replace it.")
        }
        _ => None,
    }
}

/// Checks whether the pod gets its `server.properties` from outside. An `emptyDir` holds one that a chart generates.
fn mounts_config(pod: &BrokerPod<'_>) -> bool {
    items_at(pod.container, "/volumeMounts").iter().any(|mount| {
        let path = mount_path(mount);
        let volume = pod.volume_of(mount);
        (path.ends_with("server.properties") || CONFIG_DIRS.iter().any(|dir| path == Path::new(dir)))
            && volume.is_none_or(|volume| volume.get("emptyDir").is_none())
    })
}

/// Copies a mount. A `subPathExpr` is resolved, because the rescue pod has another name and other variables.
fn rescue_mount(pod: &BrokerPod<'_>, mount: &Value) -> Result<Value, OpError> {
    let mut copy = Map::new();
    for key in ["name", "mountPath", "subPath", "readOnly"] {
        copy.extend(mount.get(key).map(|value| (key.to_owned(), value.clone())));
    }
    if let Some(template) = text_at(mount, "/subPathExpr") {
        let path = pod.expand_variables(template).ok_or_else(|| {
            OpError::usage(format!("the subPathExpr {template} depends on a value outside the pod"))
                .code(ErrorCode::FileInvalid)
                .hint("Replace it in the input with a subPath that has the value.")
        })?;
        copy.insert("subPath".to_owned(), path.into());
    }
    Ok(copy.into())
}

/// The broker's configuration, in a config map that outlives its pod.
pub(super) struct MountedConfig {
    pub(super) volume: Value,
    pub(super) mount: Value,
    pub(super) file: PathBuf,
}

/// The maker of a broker's image.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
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
        if pod.label(STRIMZI_CLUSTER_LABEL).is_some() || image.contains("strimzi/kafka") {
            Some(Self::Strimzi)
        } else if image.contains("bitnami") || pod.variable("BITNAMI_DEBUG").is_some() {
            Some(Self::Bitnami)
        } else if image.contains("cp-kafka") || image.contains("cp-server") {
            Some(Self::Confluent)
        } else if image.contains("apache/kafka") {
            Some(Self::Apache)
        } else {
            pod.label(CONFLUENT_TYPE_LABEL).map(|_| Self::Confluent)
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
    fn default_log_dirs(self, pod: &BrokerPod<'_>) -> Vec<PathBuf> {
        // Each of these mounts a data volume under a name that starts with `data`.
        let data_mounts = items_at(pod.container, "/volumeMounts").iter().filter_map(|mount| {
            let number = text_at(mount, "/name")?.strip_prefix("data")?.trim_start_matches('-');
            let is_data = number.bytes().all(|byte| byte.is_ascii_digit());
            if is_data { text_at(mount, "/mountPath").map(Path::new) } else { None }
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
            Self::Confluent if pod.label(CONFLUENT_TYPE_LABEL).is_some() => below("logs"),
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
        let (name, path) = items_at(pod.container, "/volumeMounts").iter().find_map(|mount| {
            let path = Path::new(text_at(mount, "/mountPath")?);
            path.ends_with(STRIMZI_CONFIG_DIR).then_some((mount.get("name")?, path))
        })?;
        let mut volumes = items_at(pod.json, "/spec/volumes").iter();
        let volume = volumes.find(|volume| volume.get("name") == Some(name) && volume.get("configMap").is_some())?;
        Some(MountedConfig {
            volume: volume.clone(),
            mount: json!({ "name": name, "mountPath": path, "readOnly": true }),
            file: path.join("server.config"),
        })
    }

    /// Returns the Kafka version from Strimzi's annotation or the image's tag.
    pub(super) fn kafka_version(self, pod: &BrokerPod<'_>) -> Option<KafkaVersion> {
        let name_and_tag = pod.image.split('@').next()?.rsplit('/').next()?;
        let tag = name_and_tag.split_once(':').map(|(_, tag)| tag);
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
        // The parser of jar names knows which Kafka version each Confluent release has.
        let suffix = if self == Self::Confluent { "-ccs" } else { "" };
        let jar = format!("kafka_2.13-{}{suffix}.jar", numbers.join("."));
        Some(version_of_jar_name(&jar)?.version)
    }
}
