//! Reads what Docker stores about its containers. Only root can read it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::Deserialize;

use super::containerd::snapshot_dirs;
use super::installation::expand;
use crate::observe::{ContainerName, open_under, read_text};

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
    /// The storage driver.
    driver: String,
    /// `/`, except in tests.
    #[serde(skip)]
    root: PathBuf,
    /// The directory of `config.v2.json`, which is named after the container's id.
    #[serde(skip)]
    home: PathBuf,
}

#[derive(Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct DockerState {
    running: bool,
    pid: u32,
}

#[derive(Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct DockerConfig {
    image: String,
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

impl DockerContainer {
    /// Reads every container.
    pub(super) fn all(root: &Path, notes: &mut Vec<String>) -> Vec<Self> {
        let files = expand(&docker_dir(root), "/containers/*/config.v2.json", notes).into_iter();
        let read = |file: PathBuf| {
            let found: Self = serde_json::from_str(&read_text(&file).ok()?).ok()?;
            Some(Self { root: root.to_owned(), home: file.parent()?.to_owned(), ..found })
        };
        files.filter_map(read).collect()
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
