//! Resolves a container's paths from its host, while it runs and after Docker has stopped it.

use std::ffi::OsString;
use std::path::{Component, Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::docker::DockerContainer;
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

/// Returns the brokers of Docker's stopped containers. Only root can read them.
pub(super) fn stopped_containers(root: &Path, notes: &mut Vec<String>) -> Vec<Launch> {
    let containers = DockerContainer::all(root, notes).into_iter();
    containers.filter_map(stopped_container).collect()
}

/// Adds what Docker knows about the container of a running broker.
pub(super) fn add_running_container(root: &Path, launch: &mut Launch) -> Option<()> {
    let inside = launch.as_seen_by_broker(&launch.config);
    let files = launch.container.as_mut()?;
    let namespace = |pid: u32| root.join(format!("proc/{pid}/ns/mnt")).read_link().ok();
    let ours = namespace(launch.pid?)?;
    let mut all = DockerContainer::all(root, &mut Vec::new()).into_iter();
    let found = launch.docker.insert(all.find(|it| it.pid().and_then(namespace).as_ref() == Some(&ours))?);
    // Docker unmounts the container's root at a stop. The file in the writable layer stays, so the broker is found again.
    let mut layers = found.layers()?;
    layers.truncate(1);
    let writable = ContainerFiles { mounts: Vec::new(), layers };
    let lasting = writable.on_host(&inside);
    if read_text(&lasting).ok()? == read_text(&launch.config).ok()? {
        launch.config = lasting;
        files.layers.extend(writable.layers);
    }
    Some(())
}

fn stopped_container(found: DockerContainer) -> Option<Launch> {
    if found.pid().is_some() || !found.is_kafka() {
        return None;
    }
    let files = ContainerFiles { mounts: found.mounts(), layers: found.layers()? };
    // A file in one of the image's layers is a sample.
    let is_own = |path: &PathBuf| path.is_file() && !files.layers.iter().skip(1).any(|it| path.starts_with(it));
    let configs = GENERATED_CONFIGS.map(|it| files.on_host(Path::new(it)));
    let config = configs.into_iter().find(is_own)?;
    let found_by = format!("container {}", found.name());
    let mut launch = Launch {
        variables: found.variables(),
        server_logs: vec![found.log_path.clone()],
        docker: Some(found),
        ..Launch::of_config(found_by, &config, None)
    };
    let jar_dirs = IMAGE_HOMES.iter().flat_map(|home| jar_dirs_in(Path::new(home)));
    launch.add_jars(jar_dirs.map(|dir| files.on_host(&dir)), in_dir);
    launch.container = Some(files);
    Some(launch)
}
