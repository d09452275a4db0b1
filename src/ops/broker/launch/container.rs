//! Resolves a container's paths from its host, while it runs and after Docker has stopped it.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::path::{Component, Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::containerd::snapshot_dirs;
use super::installation::expand;
use super::{Launch, in_dir};
use crate::disk::mounts_seen_from_here;
use crate::observe::{jar_dirs_in, open_under, read_text};

/// The configurations that the Confluent, Strimzi, Bitnami and Apache images generate when a container starts.
const GENERATED_CONFIGS: [&str; 5] = [
    "/etc/kafka/kafka.properties",
    "/tmp/strimzi.properties",
    "/opt/bitnami/kafka/config/server.properties",
    "/opt/bitnami/kafka/config/kraft/server.properties",
    "/opt/kafka/config/server.properties",
];
const IMAGE_HOMES: [&str; 3] = ["/opt/kafka", "/opt/bitnami/kafka", "/usr"];
/// Linux follows this many symbolic links in one path.
const MAX_LINKS: usize = 40;

/// Where the files of a container are on its host.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(super) struct ContainerFiles {
    /// Each mount point in the container, with its directory on the host.
    mounts: Vec<(PathBuf, PathBuf)>,
    /// The directories that make up the rest, the writable layer first.
    layers: Vec<PathBuf>,
}

impl ContainerFiles {
    /// Reads the mounts of the process at `dir` (`/proc/PID`).
    pub(super) fn of_process(dir: &Path) -> Self {
        Self { mounts: mounts_seen_from_here(dir), layers: vec![dir.join("root")] }
    }

    /// Parses the `SOURCE:DESTINATION[:OPTIONS]` words of a unit's `BindPaths=`. Returns `None` if no path changes.
    pub(super) fn of_bind_paths(words: &[String]) -> Option<Self> {
        let mounts = words.iter().filter_map(|word| {
            let mut parts = word.trim_start_matches('-').split(':');
            let source = parts.next()?;
            Some((parts.next()?.into(), source.into()))
        });
        let mounts: Vec<_> = mounts.collect();
        (!mounts.is_empty()).then(|| Self { mounts, layers: vec![PathBuf::from("/")] })
    }

    /// Returns this host's path of a path in the container. Symbolic links are resolved inside the container.
    pub(super) fn on_host(&self, path: &Path) -> PathBuf {
        let parts = |path: &Path| -> Vec<OsString> {
            let named = path.components().filter(|it| matches!(it, Component::Normal(_) | Component::ParentDir));
            named.rev().map(|it| it.as_os_str().to_owned()).collect()
        };
        let (mut done, mut left, mut links) = (PathBuf::from("/"), parts(path), 0);
        while let Some(part) = left.pop() {
            if part == ".." {
                done.pop();
                continue;
            }
            let next = done.join(part);
            match self.place(&next).read_link() {
                Ok(target) if links < MAX_LINKS && !self.mounts.iter().any(|it| it.0 == next) => {
                    links += 1;
                    if target.is_absolute() {
                        done = PathBuf::from("/");
                    }
                    left.extend(parts(&target));
                }
                _ => done = next,
            }
        }
        self.place(&done).components().collect()
    }

    /// Returns each directory of the container with its place on this host.
    pub(super) fn places(&self) -> Vec<(PathBuf, PathBuf)> {
        let layers = self.layers.iter().map(|it| (PathBuf::from("/"), it.clone()));
        self.mounts.iter().cloned().chain(layers).collect()
    }

    /// Returns where a path without symbolic links is.
    fn place(&self, path: &Path) -> PathBuf {
        let mounts = self.mounts.iter();
        let mounts = mounts.filter_map(|(point, host)| Some((point, host.join(path.strip_prefix(point).ok()?))));
        if let Some((_, found)) = mounts.max_by_key(|(point, _)| point.components().count()) {
            // A single file can be mounted, and its path must not end in a slash.
            return found.components().collect();
        }
        let mut layers = self.layers.iter().map(|layer| open_under(layer, path));
        let top = layers.clone().next().unwrap_or_default();
        layers.find(|it| it.symlink_metadata().is_ok()).unwrap_or(top)
    }
}

/// The parts of Docker's `config.v2.json` that krescue uses.
#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct DockerContainer {
    name: String,
    state: DockerState,
    config: DockerConfig,
    mount_points: Option<BTreeMap<PathBuf, DockerMount>>,
    log_path: PathBuf,
    /// The storage driver.
    driver: String,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct DockerState {
    running: bool,
    pid: u32,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct DockerConfig {
    image: String,
    env: Option<Vec<String>>,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct DockerMount {
    /// The name of a volume, which may have no `Source`.
    name: String,
    source: PathBuf,
}

/// Returns Docker's data directory.
pub(in crate::ops::broker) fn docker_dir(root: &Path) -> PathBuf {
    let configured = read_text(&root.join("etc/docker/daemon.json")).ok().and_then(|text| {
        let settings: serde_json::Value = serde_json::from_str(&text).ok()?;
        Some(PathBuf::from(settings.get("data-root")?.as_str()?))
    });
    open_under(root, &configured.unwrap_or_else(|| "/var/lib/docker".into()))
}

/// Returns the brokers of Docker's stopped containers. Only root can read them.
pub(super) fn stopped_containers(root: &Path, notes: &mut Vec<String>) -> Vec<Launch> {
    let docker = docker_dir(root);
    let files = expand(&docker, "/containers/*/config.v2.json", notes).into_iter();
    files.filter_map(|file| stopped_container(root, &docker, &file)).collect()
}

/// Adds what Docker knows about the container of a running broker.
pub(super) fn add_running_container(root: &Path, launch: &mut Launch) -> Option<()> {
    let inside = launch.as_seen_by_broker(&launch.config);
    let files = launch.container.as_mut()?;
    let namespace = |pid: u32| root.join(format!("proc/{pid}/ns/mnt")).read_link().ok();
    let (ours, docker) = (namespace(launch.pid?)?, docker_dir(root));
    let mut all = expand(&docker, "/containers/*/config.v2.json", &mut Vec::new()).into_iter();
    let (found, file) = all.find_map(|file| {
        let found: DockerContainer = serde_json::from_str(&read_text(&file).ok()?).ok()?;
        (found.state.running && namespace(found.state.pid)? == ours).then_some((found, file))
    })?;
    launch.docker_name = Some(found.name.trim_start_matches('/').to_owned());
    // Docker unmounts the container's root at a stop. The file in the writable layer stays, so the broker is found again.
    let mut layers = layers_of(root, &docker, &found.driver, file.parent()?.file_name()?)?;
    layers.truncate(1);
    let writable = ContainerFiles { mounts: Vec::new(), layers };
    let lasting = writable.on_host(&inside);
    if read_text(&lasting).ok()? == read_text(&launch.config).ok()? {
        launch.config = lasting;
        files.layers.extend(writable.layers);
    }
    Some(())
}

/// Returns the directories that hold a container's files, the writable one first. Only some storage drivers keep them as such.
fn layers_of(root: &Path, docker: &Path, driver: &str, id: &OsStr) -> Option<Vec<PathBuf>> {
    if matches!(driver, "overlayfs" | "native") {
        return snapshot_dirs(root, docker, driver, id.to_str()?);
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

fn stopped_container(root: &Path, docker: &Path, file: &Path) -> Option<Launch> {
    let found: DockerContainer = serde_json::from_str(&read_text(file).ok()?).ok()?;
    let variables = found.config.env.iter().flatten().filter_map(|it| it.split_once('='));
    let variables: BTreeMap<String, String> =
        variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let is_kafka = found.config.image.contains("kafka") || variables.keys().any(|it| it.starts_with("KAFKA_"));
    // After a crash of the host, the file says that the container runs until Docker is started again.
    let is_running = found.state.running && root.join(format!("proc/{}", found.state.pid)).exists();
    if is_running || !is_kafka {
        return None;
    }
    let layers = layers_of(root, docker, &found.driver, file.parent()?.file_name()?)?;
    let mounts = found.mount_points.into_iter().flatten().map(|(point, mount)| {
        let volume = docker.join("volumes").join(&mount.name).join("_data");
        (point, if mount.source.is_absolute() { mount.source } else { volume })
    });
    let files = ContainerFiles { mounts: mounts.collect(), layers };
    // A file in one of the image's layers is a sample.
    let is_own = |path: &PathBuf| path.is_file() && !files.layers.iter().skip(1).any(|it| path.starts_with(it));
    let configs = GENERATED_CONFIGS.map(|it| files.on_host(Path::new(it)));
    let config = configs.into_iter().find(is_own)?;
    let name = found.name.trim_start_matches('/');
    let found_by = format!("container {name}");
    let mut launch = Launch {
        docker_name: Some(name.to_owned()),
        variables,
        server_logs: vec![found.log_path],
        ..Launch::of_config(found_by, &config, None)
    };
    let jar_dirs = IMAGE_HOMES.iter().flat_map(|home| jar_dirs_in(Path::new(home)));
    launch.add_jars(jar_dirs.map(|dir| files.on_host(&dir)), in_dir);
    launch.container = Some(files);
    Some(launch)
}
