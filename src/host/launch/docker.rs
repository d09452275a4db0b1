//! Reads what Docker stores about its containers. Only root can read it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde::Deserialize;

use super::containerd::{containerd_homes, snapshot_dirs};
use super::files::ContainerFiles;
use super::installation::expand;
use super::network::NetworkSettings;
use crate::host::pod::command::has_start_script;
use crate::observe::server_log::ContainerExit;
use crate::observe::{ContainerName, open_under, read_text, version_of_jar_dir};
use crate::terms::{KafkaVersion, Timestamp};

const PROJECT_LABEL: &str = "com.docker.compose.project";

/// The parts of Docker's `config.v2.json` that krescue uses.
#[derive(Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct DockerContainer {
    name: String,
    state: DockerState,
    config: DockerConfig,
    mount_points: Option<BTreeMap<PathBuf, DockerMount>>,
    pub(super) log_path: PathBuf,
    /// The program and the arguments of its first process.
    path: String,
    args: Option<Vec<String>>,
    /// How often Docker has restarted it since an operator last started it.
    restart_count: u64,
    pub(super) network_settings: NetworkSettings,
    /// The storage driver.
    driver: String,
    /// `/`, except in tests.
    #[serde(skip)]
    pub(super) root: PathBuf,
    /// The directory of `config.v2.json`, which is named after the container's id.
    #[serde(skip)]
    pub(super) home: PathBuf,
}

#[derive(Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
#[expect(clippy::struct_excessive_bools, reason = "Docker's format")]
struct DockerState {
    running: bool,
    restarting: bool,
    pid: u32,
    exit_code: i64,
    started_at: String,
    finished_at: String,
}

#[derive(Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct DockerConfig {
    image: String,
    hostname: String,
    user: String,
    env: Option<Vec<String>>,
    labels: Option<BTreeMap<String, String>>,
    stop_timeout: Option<i64>,
}

#[derive(Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct DockerMount {
    r#type: String,
    /// The name of a volume, which may have no `Source`.
    name: String,
    source: PathBuf,
    spec: MountRequest,
}

#[derive(Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct MountRequest {
    /// Docker deletes a volume together with its container only if this is empty.
    source: String,
}

/// The parts of Docker's `hostconfig.json` that krescue uses.
#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct HostConfig {
    auto_remove: bool,
    group_add: Option<Vec<String>>,
    tmpfs: Option<BTreeMap<PathBuf, String>>,
}

/// What holds a directory of a container.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Storage {
    /// The container's writable layer.
    Layer,
    Memory,
    Volume {
        name: String,
        is_anonymous: bool,
        mount_point: PathBuf,
    },
    HostDir,
}

/// Returns Docker's data directory.
pub(in crate::host) fn docker_dir(root: &Path) -> PathBuf {
    let configured = read_text(&root.join("etc/docker/daemon.json")).ok().and_then(|text| {
        let settings: serde_json::Value = serde_json::from_str(&text).ok()?;
        Some(PathBuf::from(settings.get("data-root")?.as_str()?))
    });
    open_under(root, &configured.unwrap_or_else(|| "/var/lib/docker".into()))
}

/// Returns the Kafka versions of the images and containers that Docker has.
pub(in crate::host) fn image_versions(root: &Path) -> BTreeSet<KafkaVersion> {
    let docker = docker_dir(root);
    let snapshots =
        containerd_homes(root, &docker).map(|it| (it, "/io.containerd.snapshotter.v1.overlayfs/snapshots/*/fs"));
    let stores = [(docker.clone(), "/overlay2/*/diff"), (docker, "/vfs/dir/*")].into_iter().chain(snapshots);
    let layers = stores.flat_map(|(store, pattern)| expand(&store, pattern, &mut Vec::new()));
    let jars = layers
        .flat_map(|it| ContainerFiles::new(Vec::new(), vec![it]).jar_dirs())
        .filter_map(|it| version_of_jar_dir(&it));
    jars.map(|it| it.version).collect()
}

impl DockerContainer {
    /// Reads every container.
    pub(super) fn all(root: &Path, notes: &mut Vec<String>) -> Vec<Self> {
        let files = expand(&docker_dir(root), "/containers/*/config.v2.json", notes).into_iter();
        files.filter_map(|file| Self::read(root, file.parent()?)).collect()
    }

    fn read(root: &Path, home: &Path) -> Option<Self> {
        let found: Self = serde_json::from_str(&read_text(&home.join("config.v2.json")).ok()?).ok()?;
        Some(Self { root: root.to_owned(), home: home.to_owned(), ..found })
    }

    /// Reads the container again. Returns `None` once it is removed.
    pub(super) fn now(&self) -> Option<Self> {
        Self::read(&self.root, &self.home)
    }

    /// Returns the container in which process `pid` runs.
    pub(super) fn of_process(root: &Path, pid: u32) -> Option<Self> {
        let namespace = |pid: u32| root.join(format!("proc/{pid}/ns/mnt")).read_link().ok();
        let ours = namespace(pid)?;
        Self::all(root, &mut Vec::new()).into_iter().find(|it| it.pid().and_then(namespace).as_ref() == Some(&ours))
    }

    pub(super) fn command(&self) -> Vec<String> {
        [&self.path].into_iter().chain(self.args.iter().flatten()).cloned().collect()
    }

    pub(super) fn host_name(&self) -> &str {
        &self.config.hostname
    }

    /// Returns its `--user`, and the groups of `--group-add`.
    pub(super) fn user(&self) -> (&str, Vec<String>) {
        (&self.config.user, self.host_config().group_add.unwrap_or_default())
    }

    /// Checks whether Docker waits to restart it, or it runs the script that starts the broker. An operator may also run
    /// a shell in it, to keep the broker down.
    pub(super) fn is_starting(&self) -> bool {
        match self.pid() {
            Some(_) => self.restart_count > 0 || has_start_script(&self.command()),
            // The file does not change while Docker is down.
            None => self.state.restarting && self.root.join("run/docker.sock").exists(),
        }
    }

    /// Returns how it last ended. A new start overwrites the exit code, and only repeated restarts then show a failure.
    pub(super) fn last_exit(&self) -> Option<ContainerExit> {
        let time = |text: &str| Some(Timestamp(text.parse::<jiff::Timestamp>().ok()?.as_millisecond()));
        let at = time(&self.state.finished_at)?;
        let started_at = time(&self.state.started_at).filter(|it| *it <= at);
        let status = started_at.map(|_| self.state.exit_code);
        (status.is_some() || self.restart_count > 1).then_some(ContainerExit { started_at, at, status })
    }

    /// Reads the other containers, as they are now.
    pub(super) fn others(&self) -> Vec<Self> {
        Self::all(&self.root, &mut Vec::new()).into_iter().filter(|it| it.home != self.home).collect()
    }

    pub(super) fn name(&self) -> &str {
        self.name.trim_start_matches('/')
    }

    pub(super) fn names(&self) -> ContainerName {
        let paths = ["working_dir", "config_files"].map(|it| self.label(&format!("{PROJECT_LABEL}.{it}")));
        let project_paths = paths.into_iter().flatten().flat_map(|it| it.split(',')).map(PathBuf::from).collect();
        ContainerName { name: self.name().to_owned(), image: self.config.image.clone(), project_paths }
    }

    /// Returns the name of its Compose project.
    pub(super) fn project(&self) -> Option<&str> {
        self.label(PROJECT_LABEL)
    }

    fn label(&self, key: &str) -> Option<&str> {
        self.config.labels.as_ref()?.get(key).map(String::as_str)
    }

    /// Returns the id of its first process, if it is running.
    pub(super) fn pid(&self) -> Option<u32> {
        // After a crash of the host, the file says that the container runs until Docker is started again.
        Some(self.state.pid).filter(|pid| self.state.running && self.root.join(format!("proc/{pid}")).exists())
    }

    pub(super) fn variables(&self) -> BTreeMap<String, String> {
        let variables = self.config.env.iter().flatten().filter_map(|it| it.split_once('='));
        variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    pub(super) fn is_kafka(&self) -> bool {
        self.config.image.contains("kafka") || self.variables().keys().any(|it| it.starts_with("KAFKA_"))
    }

    /// Returns its `--stop-timeout`.
    pub(super) fn stop_seconds(&self) -> Option<u64> {
        self.config.stop_timeout.map(|it| u64::try_from(it).unwrap_or(u64::MAX))
    }

    /// Checks whether it was started with `--rm`.
    pub(super) fn is_removed_at_exit(&self) -> bool {
        self.host_config().auto_remove
    }

    fn host_config(&self) -> HostConfig {
        let text = read_text(&self.home.join("hostconfig.json"));
        text.ok().and_then(|it| serde_json::from_str(&it).ok()).unwrap_or_default()
    }

    /// Returns each mount point with its directory on the host.
    pub(super) fn mounts(&self) -> Vec<(PathBuf, PathBuf)> {
        let volumes = docker_dir(&self.root).join("volumes");
        let on_host = |it: &DockerMount| {
            if it.source.is_absolute() { it.source.clone() } else { volumes.join(&it.name).join("_data") }
        };
        self.mount_points.iter().flatten().map(|(point, mount)| (point.clone(), on_host(mount))).collect()
    }

    pub(super) fn has_volume(&self, name: &str) -> bool {
        self.mount_points.iter().flatten().any(|(_, mount)| mount.name == name)
    }

    /// Returns what holds `dir`, which is a path in the container.
    pub(super) fn storage_of(&self, dir: &Path) -> Storage {
        let mounts = self.mount_points.iter().flatten().map(|(point, mount)| {
            let (name, is_anonymous) = (mount.name.clone(), mount.spec.source.is_empty());
            let storage = match mount.r#type.as_str() {
                "tmpfs" => Storage::Memory,
                _ if name.is_empty() => Storage::HostDir,
                _ if self.is_tmpfs_volume(&name) => Storage::Memory,
                _ => Storage::Volume { name, is_anonymous, mount_point: point.clone() },
            };
            (point.clone(), storage)
        });
        // Of two at the same place, the later one counts: `--tmpfs` replaces a volume of the image.
        let memory = self.host_config().tmpfs.unwrap_or_default().into_keys().map(|it| (it, Storage::Memory));
        let all = [("/dev/shm".into(), Storage::Memory)].into_iter().chain(mounts).chain(memory);
        let deepest = all.filter(|it| dir.starts_with(&it.0)).max_by_key(|it| it.0.components().count());
        deepest.map_or(Storage::Layer, |it| it.1)
    }

    /// Checks for a volume that was created with `-o type=tmpfs`. Docker unmounts it when its last container stops.
    fn is_tmpfs_volume(&self, name: &str) -> bool {
        let text = read_text(&docker_dir(&self.root).join("volumes").join(name).join("opts.json"));
        let options = text.ok().and_then(|it| serde_json::from_str::<serde_json::Value>(&it).ok());
        options.is_some_and(|it| matches!(it.get("MountType").and_then(|it| it.as_str()), Some("tmpfs" | "ramfs")))
    }

    /// Returns the directories that hold its files, the writable one first. Only some storage drivers keep them as such.
    pub(super) fn layers(&self) -> Option<Vec<PathBuf>> {
        let (docker, driver, id) = (docker_dir(&self.root), self.driver.as_str(), self.home.file_name()?);
        if matches!(driver, "overlayfs" | "native") {
            return snapshot_dirs(&self.root, &docker, driver, id.to_str()?);
        }
        let mount = docker.join("image").join(driver).join("layerdb/mounts").join(id);
        let mount_id = read_text(&mount.join("mount-id")).ok()?;
        let (store, mount_id) = (docker.join(driver), mount_id.trim());
        match driver {
            "vfs" => Some(vec![store.join("dir").join(mount_id)]),
            "overlay2" => {
                let layer = store.join(mount_id);
                let lower = read_text(&layer.join("lower")).unwrap_or_default();
                let lower = lower.trim().split(':').filter(|it| !it.is_empty());
                let lower = lower.map(|it| store.join(it));
                Some(std::iter::once(layer.join("diff")).chain(lower).collect())
            }
            _ => None,
        }
    }
}
