//! The broker's pod, as krescue sees it from the ephemeral container that `kubectl krescue` (the *plugin*) adds to it.
//!
//! A pod has no right to read itself, so the plugin keeps copies of its JSON and of the broker's output in a directory.
//! To keep the broker down, the plugin *holds* its container by setting an invalid image. A *release* restores the
//! image.
//!
//! *Headroom* is the space that the pod's limits leave for new files, such as backups. No file system shows these
//! limits: the kubelet enforces them later.

pub(crate) mod spec;

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use serde_json::Value;

use self::spec::{BrokerPod, items_at, mount_path, text_at};
use crate::disk::{VolumeSpace, files, tree_usage};
use crate::engine::RouteStore;
use crate::observe::server_log::{ContainerExit, last_output_time};
use crate::plan::{BackupHeadroom, SpaceLimit};
use crate::settings::input::{read_input, set_input_in_memory};
use crate::settings::{can_create_files_in, own_env_variable};
use crate::terms::limits::PROPERTIES_FILE;
use crate::terms::{CommandLine, Timestamp, shell};

/// The image of a held container. It is not a valid name, so the kubelet can neither pull nor start it.
const HELD_IMAGE: &str = "HELD-BY-KRESCUE";
/// The file that exists from the moment at which the kubelet has seen the hold until the release begins.
const HELD_FILE: &str = "held";

/// All containers of a pod have this folder.
const POD_SHARED_DIR: &str = "/dev/shm/krescue";

/// The variables by which the plugin passes on its options for `kubectl`.
const CLUSTER_OPTIONS: [(&str, &str); 3] =
    [("--context", "KRESCUE_POD_CONTEXT"), ("--kubeconfig", "KRESCUE_POD_KUBECONFIG"), ("--as", "KRESCUE_POD_AS")];

const SHARED_MEMORY: &str = "/dev/shm";
/// A pod's limit divided by this stays free, for the containers' output and for krescue's own memory.
const MARGIN_DIVISOR: u64 = 10;

/// A `--command-config` file of the workstation. Messages and printed commands use its name there.
#[derive(Debug, PartialEq, Eq)]
struct ClientConfigCopy {
    name: String,
    copy: PathBuf,
}

/// What the plugin has set up.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Pod {
    /// The directory with the plugin's copies.
    pub(super) dir: PathBuf,
    /// The names of the broker's container, and of krescue's.
    container: String,
    own_container: String,
    /// The options of `kubectl` that select the cluster and the user, each followed by its value.
    cluster_options: Vec<String>,
    client_config: Option<ClientConfigCopy>,
}

impl Pod {
    /// Returns `None` unless the plugin has started this process.
    pub(crate) fn current() -> Option<&'static Self> {
        static POD: LazyLock<Option<Pod>> = LazyLock::new(|| {
            let non_empty = |name| own_env_variable(name).filter(|text| !text.is_empty());
            let option = |(option, name): (&str, _)| Some([option.to_owned(), non_empty(name)?]);
            let client_config = non_empty("KRESCUE_POD_CONFIG_NAME").zip(non_empty("KRESCUE_POD_CONFIG_COPY"));
            Some(Pod {
                dir: non_empty("KRESCUE_POD_DIR")?.into(),
                container: non_empty("KRESCUE_POD_CONTAINER")?,
                own_container: non_empty("KRESCUE_POD_SELF")?,
                cluster_options: CLUSTER_OPTIONS.into_iter().filter_map(option).flatten().collect(),
                client_config: client_config.map(|(name, copy)| ClientConfigCopy { name, copy: copy.into() }),
            })
        });
        POD.as_ref()
    }

    /// Parses the plugin's current copy of the pod's JSON, and passes it to `ask`.
    pub(crate) fn with_spec<T>(&self, ask: impl FnOnce(&BrokerPod<'_>) -> Option<T>) -> Option<T> {
        let json = spec::read_pod_json(&mut File::open(self.dir.join("pod.json")).ok()?, "the pod").ok()?;
        ask(&BrokerPod::from_json(&json, Some(&self.container)).ok()?)
    }

    /// Prepares this process for the pod. Printed commands begin with `kubectl krescue POD --`, so that they work on
    /// the operator's workstation. The name in `--command-config` leads to the plugin's copy of that file, and the copy
    /// of the server log gets the time of its last line as its mtime.
    pub(crate) fn prepare_process(&self) {
        CommandLine::set_program(shell::join(self.plugin_command("--")));
        if let Some(ClientConfigCopy { name, copy }) = &self.client_config {
            match read_input(copy, PROPERTIES_FILE.len()) {
                Ok(bytes) => set_input_in_memory(Path::new(name), bytes),
                Err(error) => tracing::debug!(target: "process", %error, "Cannot read the copy of --command-config."),
            }
        }
        let log = self.server_log();
        let written = last_output_time(&log).and_then(|time| jiff::Timestamp::from_millisecond(time.0).ok());
        if let Some(time) = written.and_then(|time| time.try_into().ok())
            && let Err(error) = files::open_read_write(&log).and_then(|file| file.set_modified(time))
        {
            tracing::debug!(target: "process", %error, "Cannot set the time of the log's copy.");
        }
    }

    pub(super) fn server_log(&self) -> PathBuf {
        self.dir.join("server.log")
    }

    /// Returns the options of `kubectl` that select the pod's namespace, the cluster and the user.
    pub(crate) fn kubectl_options(&self) -> Vec<String> {
        let namespace = self.with_spec(|pod| pod.namespace.map(str::to_owned));
        let namespace = namespace.into_iter().flat_map(|name| ["-n".to_owned(), name]);
        namespace.chain(self.cluster_options.iter().cloned()).collect()
    }

    /// Returns the call of the plugin for this broker, with `final_option` at its end.
    pub(crate) fn plugin_command(&self, final_option: &str) -> Vec<String> {
        let selection = self.with_spec(|pod| {
            let has_other_containers = items_at(pod.json, "/spec/containers").len() > 1;
            let mut words = vec![pod.name.to_owned()];
            if has_other_containers {
                words.extend(["-c", &self.container].map(str::to_owned));
            }
            Some(words)
        });
        let program = ["kubectl", "krescue"].map(str::to_owned).into();
        let selection = selection.unwrap_or_else(|| vec!["POD".to_owned()]);
        // Only `--hold` gets `--command-config`, for the dashboard that it opens. A command after `--` adds its own.
        let login = match &self.client_config {
            Some(config) if final_option == "--hold" => vec!["--command-config".to_owned(), config.name.clone()],
            _ => Vec::new(),
        };
        [program, selection, self.kubectl_options(), login, vec![final_option.to_owned()]].concat()
    }

    /// Checks whether the kubelet is known to be unable to start the broker.
    pub(crate) fn is_held(&self) -> bool {
        let is_down = |pod: &BrokerPod<'_>| {
            Some(pod.image == HELD_IMAGE && pod.container_status()?.pointer("/state/running").is_none())
        };
        self.dir.join(HELD_FILE).exists() && self.with_spec(is_down) == Some(true)
    }

    pub(crate) fn set_held(&self, is_held: bool) -> io::Result<()> {
        let file = self.dir.join(HELD_FILE);
        match (is_held, file.exists()) {
            (true, false) => files::write(&file, ""),
            (false, true) => files::remove_file(&file),
            _ => Ok(()),
        }
    }

    /// Returns the time after which the kubelet kills a broker that is shutting down.
    pub(crate) fn grace_seconds(&self) -> Option<u64> {
        self.with_spec(|pod| pod.json.pointer("/spec/terminationGracePeriodSeconds")?.as_u64())
    }

    /// Returns the user and the groups that the pod sets for the broker, with the primary group first.
    pub(super) fn user_and_groups(&self) -> Option<(u32, Vec<u32>)> {
        self.with_spec(|pod| {
            let id = |value: &Value| u32::try_from(value.as_u64()?).ok();
            let setting = |name: &str| {
                let pod_wide = pod.json.pointer(&format!("/spec/securityContext/{name}"));
                id(pod.container.pointer(&format!("/securityContext/{name}")).or(pod_wide)?)
            };
            let mut gids = vec![setting("runAsGroup").unwrap_or(0)];
            gids.extend(setting("fsGroup"));
            gids.extend(items_at(pod.json, "/spec/securityContext/supplementalGroups").iter().filter_map(id));
            Some((setting("runAsUser")?, gids))
        })
    }

    pub(super) fn last_exit(&self) -> Option<ContainerExit> {
        self.with_spec(|pod| {
            let status = pod.container_status()?;
            let ended = status.pointer("/state/terminated").or(status.pointer("/lastState/terminated"))?;
            let time =
                |field| Some(Timestamp(text_at(ended, field)?.parse::<jiff::Timestamp>().ok()?.as_millisecond()));
            let status = Some(ended.get("exitCode")?.as_i64()?);
            Some(ContainerExit { started_at: time("/startedAt"), ended_at: time("/finishedAt")?, status })
        })
    }

    fn own_container<'a>(&self, pod: &BrokerPod<'a>) -> Option<&'a Value> {
        items_at(pod.json, "/spec/ephemeralContainers")
            .iter()
            .find(|container| text_at(container, "/name") == Some(&self.own_container))
    }

    /// Returns the volume mounts of krescue's container.
    pub(crate) fn own_mounts<'a>(&self, pod: &BrokerPod<'a>) -> &'a [Value] {
        self.own_container(pod).map_or(&[], |container| items_at(container, "/volumeMounts"))
    }

    /// Returns each mount point of the broker with its place in krescue's container, which can mount only whole volumes.
    pub(super) fn mounts(&self, pod: &BrokerPod<'_>) -> Vec<(PathBuf, PathBuf)> {
        let local_mount = |broker_mount: &Value| {
            let same_volume = self.own_mounts(pod).iter().filter(|mount| mount.get("name") == broker_mount.get("name"));
            let own_point = same_volume.map(mount_path).min_by_key(|path| *path != mount_path(broker_mount))?;
            let sub_path = match text_at(broker_mount, "/subPathExpr") {
                Some(template) => pod.expand_variables(template)?,
                None => text_at(broker_mount, "/subPath").unwrap_or_default().to_owned(),
            };
            Some((mount_path(broker_mount).to_owned(), own_point.join(sub_path).components().collect()))
        };
        items_at(pod.container, "/volumeMounts").iter().filter_map(local_mount).collect()
    }

    /// Returns a state dir that ends with the pod at the latest.
    pub(crate) fn temporary_state_dir(&self) -> PathBuf {
        // If krescue's container shares the broker's processes (`targetContainerName`), it ends when the broker does.
        // Its state then goes to the pod's shared memory, which outlasts it and is large enough without backups.
        let has_target = self.with_spec(|pod| self.own_container(pod)?.get("targetContainerName").map(drop)).is_some();
        let shared = PathBuf::from(POD_SHARED_DIR);
        if has_target && can_create_files_in(&shared) { shared } else { self.dir.join("state") }
    }

    /// Returns the folder that stores the pending steps of a *route*, the list of steps back to a serving broker. The
    /// dashboard after a hold or a release runs in another container, which cannot see a `state_dir` in this one.
    pub(crate) fn route_dir<'a>(&self, state_dir: &'a Path) -> &'a Path {
        let shared = Path::new(POD_SHARED_DIR);
        let is_private = state_dir.starts_with(&self.dir) && can_create_files_in(shared);
        if is_private || RouteStore::exists_in(shared) { shared } else { state_dir }
    }

    /// Asks the plugin to leave this dashboard open once the broker runs. A new dashboard would not know what the
    /// operator has confirmed.
    pub(crate) fn keep_dashboard_open(&self) -> io::Result<()> {
        files::write(&self.dir.join(format!("stay.{}", std::process::id())), "")
    }

    /// Returns a state dir on a volume, if one has space for it outside the `log_dirs`.
    pub(crate) fn lasting_state_dir(&self, log_dirs: &[PathBuf]) -> Option<PathBuf> {
        /// With less free space, the journal of a job could fill the volume.
        const MIN_FREE_BYTES: u64 = 32 << 20;
        let is_suitable = |root: &&Path| {
            log_dirs.iter().any(|dir| dir.starts_with(root))
                && !log_dirs.iter().any(|dir| root.starts_with(dir))
                && VolumeSpace::of(root).is_ok_and(|space| space.free_user >= MIN_FREE_BYTES)
        };
        self.with_spec(|pod| {
            let roots = self.own_mounts(pod).iter().map(mount_path).filter(is_suitable);
            roots
                .map(|root| root.join("krescue"))
                .filter(|dir| can_create_files_in(dir))
                .min_by_key(|dir| !dir.exists())
        })
    }

    /// Returns what each limit leaves for files in `dir`. `state_dir` may count against the same limits. Neither path
    /// may contain a symbolic link.
    pub(crate) fn headroom(&self, dir: &Path, state_dir: Option<&Path>) -> Vec<BackupHeadroom> {
        let measured = self.with_spec(|pod| {
            // Without krescue's container, it is unknown which volume holds `dir`.
            let mounts = items_at(self.own_container(pod)?, "/volumeMounts");
            let storage = PodStorage { pod, mounts };
            let own_dirs: Vec<&Path> =
                [dir, &self.dir, Path::new(SHARED_MEMORY)].into_iter().chain(state_dir).collect();
            let pod_wide = storage.limit_for_dir(dir).and_then(|limit| storage.pod_headroom(limit, &own_dirs));
            Some(storage.empty_dir_headroom(dir).into_iter().chain(pod_wide).collect())
        });
        measured.unwrap_or_else(|| {
            [SpaceLimit::EphemeralStorage, SpaceLimit::EmptyDir, SpaceLimit::Memory].map(BackupHeadroom::unknown).into()
        })
    }
}

/// A pod with the volume mounts of krescue's container.
struct PodStorage<'a> {
    pod: &'a BrokerPod<'a>,
    mounts: &'a [Value],
}

impl PodStorage<'_> {
    fn mount_of(&self, dir: &Path) -> Option<&Value> {
        self.mounts.iter().filter(|mount| dir.starts_with(mount_path(mount))).max_by_key(|mount| mount_path(mount))
    }

    /// Returns the limit of the pod that files in `dir` count against. Files on a persistent volume count against none.
    fn limit_for_dir(&self, dir: &Path) -> Option<SpaceLimit> {
        match self.mount_of(dir) {
            Some(mount) => limit_of_volume(self.pod.volume_of(mount)?),
            None if dir.starts_with(SHARED_MEMORY) => Some(SpaceLimit::Memory),
            None => Some(SpaceLimit::EphemeralStorage),
        }
    }

    fn empty_dir_headroom(&self, dir: &Path) -> Option<BackupHeadroom> {
        let mount = self.mount_of(dir)?;
        match parse_quantity(self.pod.volume_of(mount)?.pointer("/emptyDir/sizeLimit")?) {
            // The kubelet takes 0 for no limit.
            Some(0) => None,
            Some(bytes) => Some(remaining_headroom(SpaceLimit::EmptyDir, bytes, &[mount_path(mount)].into())),
            None => Some(BackupHeadroom::unknown(SpaceLimit::EmptyDir)),
        }
    }

    /// Returns what is left of a pod-wide `limit` after a safety margin and the files that krescue can see. Returns
    /// `None` if the pod has no such limit.
    fn pod_headroom(&self, limit: SpaceLimit, own_dirs: &[&Path]) -> Option<BackupHeadroom> {
        let parts = self.limit_parts(limit);
        if parts.is_empty() {
            return None;
        }
        let Some(bytes) = parts.into_iter().try_fold(0_u64, |sum, part| sum.checked_add(parse_quantity(part)?)) else {
            return Some(BackupHeadroom::unknown(limit));
        };
        let dirs = self.mounts.iter().map(mount_path).chain(own_dirs.iter().copied());
        let counted = dirs.filter(|dir| self.limit_for_dir(dir) == Some(limit)).collect();
        let mut headroom = remaining_headroom(limit, bytes - bytes / MARGIN_DIVISOR, &counted);
        headroom.is_measured &= !self.has_hidden_usage(limit);
        Some(headroom)
    }

    /// Returns the quantities that add up to a limit of the pod.
    fn limit_parts(&self, limit: SpaceLimit) -> Vec<&Value> {
        let json = self.pod.json;
        let resource = if limit == SpaceLimit::Memory { "memory" } else { "ephemeral-storage" };
        let pointer = format!("/resources/limits/{resource}");
        if let Some(pod_wide) = json.pointer(&format!("/spec{pointer}")) {
            return vec![pod_wide];
        }
        let is_sidecar = |container: &&Value| text_at(container, "/restartPolicy") == Some("Always");
        let init_containers = items_at(json, "/spec/initContainers").iter();
        let containers = items_at(json, "/spec/containers").iter().chain(init_containers.clone().filter(is_sidecar));
        let parts: Vec<_> = containers.map(|container| container.pointer(&pointer)).collect();
        if limit == SpaceLimit::Memory && parts.contains(&None) {
            // One container without a memory limit leaves the pod without one.
            return Vec::new();
        }
        if parts.iter().all(Option::is_none) {
            // The limit of an init container holds for the pod even after that container has ended.
            let init_limits = init_containers.filter_map(|container| container.pointer(&pointer));
            return Vec::from_iter(init_limits.max_by_key(|part| parse_quantity(part)));
        }
        parts.into_iter().flatten().collect()
    }

    /// Checks whether another container, or a volume that krescue cannot see, uses a part of `limit`.
    fn has_hidden_usage(&self, limit: SpaceLimit) -> bool {
        let json = self.pod.json;
        let mut statuses =
            items_at(json, "/status/containerStatuses").iter().chain(items_at(json, "/status/initContainerStatuses"));
        let is_mounted = |volume: &Value| self.mounts.iter().any(|mount| mount.get("name") == volume.get("name"));
        let is_hidden = |volume: &Value| limit_of_volume(volume) == Some(limit) && !is_mounted(volume);
        statuses.any(|status| status.pointer("/state/running").is_some())
            || items_at(json, "/spec/volumes").iter().any(is_hidden)
    }
}

fn limit_of_volume(volume: &Value) -> Option<SpaceLimit> {
    let is_in_memory = text_at(volume.get("emptyDir")?, "/medium") == Some("Memory");
    Some(if is_in_memory { SpaceLimit::Memory } else { SpaceLimit::EphemeralStorage })
}

/// Returns what the files in `dirs` leave of a limit of `bytes`. A dir inside another one is counted only once.
fn remaining_headroom(limit: SpaceLimit, bytes: u64, dirs: &BTreeSet<&Path>) -> BackupHeadroom {
    let mut headroom = BackupHeadroom { limit, bytes, is_measured: true };
    for dir in dirs {
        let is_in_other_dir = dir.ancestors().skip(1).any(|parent| dirs.contains(parent));
        if is_in_other_dir || matches!(dir.try_exists(), Ok(false)) {
            continue;
        }
        let usage = tree_usage(dir);
        headroom.bytes = headroom.bytes.saturating_sub(usage.allocated);
        headroom.is_measured &= !usage.is_partial;
    }
    headroom
}

/// Parses a quantity of the API server: a whole number with a suffix, such as `8Mi`, `2G`, `12e6` or `1500m`.
fn parse_quantity(value: &Value) -> Option<u64> {
    let text = value.as_str()?;
    let (digits, suffix) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    let number: u64 = digits.parse().ok()?;
    if suffix == "m" {
        return Some(number / 1000);
    }
    let power = |base: u64, units: [&str; 7]| {
        let (exponent, _) = (0..).zip(units).find(|(_, unit)| *unit == suffix)?;
        base.checked_pow(exponent)
    };
    let factor = power(1024, ["", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"])
        .or_else(|| power(1000, ["", "k", "M", "G", "T", "P", "E"]))
        .or_else(|| 10_u64.checked_pow(suffix.strip_prefix(['e', 'E'])?.parse().ok()?))?;
    number.checked_mul(factor)
}
