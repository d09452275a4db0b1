//! The pod in which `kubectl krescue` runs krescue, in an ephemeral container.
//!
//! A pod has no right to read itself, so the plugin keeps copies of its JSON and of the broker's output in a directory.

pub(crate) mod command;
mod limits;
pub(crate) mod spec;

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use serde_json::Value;

use self::spec::{BrokerPod, items, mount_path, text};
use crate::disk::{VolumeSpace, files};
use crate::engine::RouteStore;
use crate::observe::server_log::{ContainerExit, last_output_time};
use crate::settings::input::{provide_input, read_input};
use crate::settings::{is_writable, own_variable};
use crate::terms::limits::PROPERTIES_FILE;
use crate::terms::{CommandLine, Timestamp, shell};

/// The image of a held container. It is not a valid name, so the kubelet can neither pull nor start it.
const HELD_IMAGE: &str = "HELD-BY-KRESCUE";
/// The file that exists from the moment at which the kubelet has seen the hold until the release begins.
const HELD_FILE: &str = "held";

/// All containers of a pod have this folder.
const SHARED_DIR: &str = "/dev/shm/krescue";

/// The variables by which the plugin passes on its options for `kubectl`.
const CLUSTER_OPTIONS: [(&str, &str); 3] =
    [("--context", "KRESCUE_POD_CONTEXT"), ("--kubeconfig", "KRESCUE_POD_KUBECONFIG"), ("--as", "KRESCUE_POD_AS")];

/// A `--command-config` file of the workstation. Messages and printed commands use its name there.
#[derive(Debug, PartialEq, Eq)]
struct ClientConfigCopy {
    name: String,
    copy: PathBuf,
}

/// What the plugin has set up.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Pod {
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
    pub(crate) fn of_session() -> Option<&'static Self> {
        static POD: LazyLock<Option<Pod>> = LazyLock::new(|| {
            let variable = |name| own_variable(name).filter(|text| !text.is_empty());
            let option = |(option, name): (&str, _)| Some([option.to_owned(), variable(name)?]);
            let client_config = variable("KRESCUE_POD_CONFIG_NAME").zip(variable("KRESCUE_POD_CONFIG_COPY"));
            Some(Pod {
                dir: variable("KRESCUE_POD_DIR")?.into(),
                container: variable("KRESCUE_POD_CONTAINER")?,
                own_container: variable("KRESCUE_POD_SELF")?,
                cluster_options: CLUSTER_OPTIONS.into_iter().filter_map(option).flatten().collect(),
                client_config: client_config.map(|(name, copy)| ClientConfigCopy { name, copy: copy.into() }),
            })
        });
        POD.as_ref()
    }

    /// Asks the pod's JSON as it is now.
    pub(crate) fn read<T>(&self, ask: impl FnOnce(&BrokerPod<'_>) -> Option<T>) -> Option<T> {
        let json = spec::read(&mut File::open(self.dir.join("pod.json")).ok()?, "the pod").ok()?;
        ask(&BrokerPod::of(&json, Some(&self.container)).ok()?)
    }

    /// Makes each printed command one for the workstation, and lets the plugin's copies stand for their originals.
    pub(crate) fn enter(&self) {
        CommandLine::set_program(shell::join(self.plugin_command("--")));
        if let Some(ClientConfigCopy { name, copy }) = &self.client_config {
            match read_input(copy, PROPERTIES_FILE.len()) {
                Ok(bytes) => provide_input(Path::new(name), bytes),
                Err(error) => tracing::debug!(target: "process", %error, "Cannot read the copy of --command-config."),
            }
        }
        let log = self.server_log();
        let written = last_output_time(&log).and_then(|time| jiff::Timestamp::from_millisecond(time.0).ok());
        if let Some(time) = written.and_then(|time| time.try_into().ok())
            && let Err(error) = files::edit(&log).and_then(|file| file.set_modified(time))
        {
            tracing::debug!(target: "process", %error, "Cannot set the time of the log's copy.");
        }
    }

    pub(super) fn server_log(&self) -> PathBuf {
        self.dir.join("server.log")
    }

    /// Returns the options of `kubectl` that select the pod's namespace, the cluster and the user.
    pub(crate) fn kubectl_options(&self) -> Vec<String> {
        let namespace = self.read(|pod| pod.namespace.map(str::to_owned));
        let namespace = namespace.into_iter().flat_map(|name| ["-n".to_owned(), name]);
        namespace.chain(self.cluster_options.iter().cloned()).collect()
    }

    /// Returns the call of the plugin for this broker, with `last` at its end.
    pub(crate) fn plugin_command(&self, last: &str) -> Vec<String> {
        let selection = self.read(|pod| {
            let has_others = items(pod.json, "/spec/containers").len() > 1;
            let mut words = vec![pod.name.to_owned()];
            if has_others {
                words.extend(["-c", &self.container].map(str::to_owned));
            }
            Some(words)
        });
        let program = ["kubectl", "krescue"].map(str::to_owned).into();
        let selection = selection.unwrap_or_else(|| vec!["POD".to_owned()]);
        // A hold opens the dashboard. A command after `--` has this option itself, if it needs the cluster.
        let login = match &self.client_config {
            Some(config) if last == "--hold" => vec!["--command-config".to_owned(), config.name.clone()],
            _ => Vec::new(),
        };
        [program, selection, self.kubectl_options(), login, vec![last.to_owned()]].concat()
    }

    /// Checks whether the kubelet is known to be unable to start the broker.
    pub(crate) fn is_held(&self) -> bool {
        let is_down =
            |pod: &BrokerPod<'_>| Some(pod.image == HELD_IMAGE && pod.status()?.pointer("/state/running").is_none());
        self.dir.join(HELD_FILE).exists() && self.read(is_down) == Some(true)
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
        self.read(|pod| pod.json.pointer("/spec/terminationGracePeriodSeconds")?.as_u64())
    }

    /// Returns the user and the groups that the pod sets for the broker, with the primary group first.
    pub(super) fn run_as(&self) -> Option<(u32, Vec<u32>)> {
        self.read(|pod| {
            let id = |value: &Value| u32::try_from(value.as_u64()?).ok();
            let setting = |name: &str| {
                let of_pod = pod.json.pointer(&format!("/spec/securityContext/{name}"));
                id(pod.container.pointer(&format!("/securityContext/{name}")).or(of_pod)?)
            };
            let mut gids = vec![setting("runAsGroup").unwrap_or(0)];
            gids.extend(setting("fsGroup"));
            gids.extend(items(pod.json, "/spec/securityContext/supplementalGroups").iter().filter_map(id));
            Some((setting("runAsUser")?, gids))
        })
    }

    /// Returns how the broker's container last ended.
    pub(super) fn last_exit(&self) -> Option<ContainerExit> {
        self.read(|pod| {
            let status = pod.status()?;
            let ended = status.pointer("/state/terminated").or(status.pointer("/lastState/terminated"))?;
            let time = |field| Some(Timestamp(text(ended, field)?.parse::<jiff::Timestamp>().ok()?.as_millisecond()));
            let status = Some(ended.get("exitCode")?.as_i64()?);
            Some(ContainerExit { started_at: time("/startedAt"), at: time("/finishedAt")?, status })
        })
    }

    fn own_container<'a>(&self, pod: &BrokerPod<'a>) -> Option<&'a Value> {
        items(pod.json, "/spec/ephemeralContainers")
            .iter()
            .find(|container| text(container, "/name") == Some(&self.own_container))
    }

    /// Returns the volume mounts of krescue's container.
    pub(crate) fn own_mounts<'a>(&self, pod: &BrokerPod<'a>) -> &'a [Value] {
        self.own_container(pod).map_or(&[], |container| items(container, "/volumeMounts"))
    }

    /// Returns each mount point of the broker with its place in krescue's container, which can mount only whole volumes.
    pub(super) fn mounts(&self, pod: &BrokerPod<'_>) -> Vec<(PathBuf, PathBuf)> {
        let here = |theirs: &Value| {
            let same_volume = self.own_mounts(pod).iter().filter(|mount| mount.get("name") == theirs.get("name"));
            let ours = same_volume.map(mount_path).min_by_key(|path| *path != mount_path(theirs))?;
            let below = match text(theirs, "/subPathExpr") {
                Some(template) => pod.expand(template)?,
                None => text(theirs, "/subPath").unwrap_or_default().to_owned(),
            };
            Some((mount_path(theirs).to_owned(), ours.join(below).components().collect()))
        };
        items(pod.container, "/volumeMounts").iter().filter_map(here).collect()
    }

    /// Returns a state dir that ends with the pod at the latest.
    pub(crate) fn temporary_state_dir(&self) -> PathBuf {
        // A container that sees the broker's process ends with it. It stores no backups, so the pod's shared memory is enough.
        let has_target = self.read(|pod| self.own_container(pod)?.get("targetContainerName").map(drop)).is_some();
        let shared = PathBuf::from(SHARED_DIR);
        if has_target && is_writable(&shared) { shared } else { self.dir.join("state") }
    }

    /// Returns the folder for what a route leaves for later. The dashboard after a hold or a release runs in another
    /// container, which cannot see a `state_dir` in this one.
    pub(crate) fn route_dir<'a>(&self, state_dir: &'a Path) -> &'a Path {
        let shared = Path::new(SHARED_DIR);
        let is_private = state_dir.starts_with(&self.dir) && is_writable(shared);
        if is_private || RouteStore::is_in(shared) { shared } else { state_dir }
    }

    /// Tells the plugin to leave this dashboard open once the broker runs. A new one would lack its confirmation.
    pub(crate) fn keep_dashboard(&self) -> io::Result<()> {
        files::write(&self.dir.join(format!("stay.{}", std::process::id())), "")
    }

    /// Returns a state dir on a volume, if one has space for it outside the `log_dirs`.
    pub(crate) fn lasting_state_dir(&self, log_dirs: &[PathBuf]) -> Option<PathBuf> {
        /// With less free space, the journal of a job could fill the volume.
        const MIN_FREE_BYTES: u64 = 32 << 20;
        let has_place = |root: &&Path| {
            log_dirs.iter().any(|dir| dir.starts_with(root))
                && !log_dirs.iter().any(|dir| root.starts_with(dir))
                && VolumeSpace::of(root).is_ok_and(|space| space.free_user >= MIN_FREE_BYTES)
        };
        self.read(|pod| {
            let roots = self.own_mounts(pod).iter().map(mount_path).filter(has_place);
            roots.map(|root| root.join("krescue")).filter(|dir| is_writable(dir)).min_by_key(|dir| !dir.exists())
        })
    }
}
