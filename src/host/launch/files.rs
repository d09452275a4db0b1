//! Resolves a container's paths from outside. Its files are untrusted, so no link may lead out of it.
//!
//! The paths are mapped through the container's mounts and its *layers*, the stacked directories of its root file
//! system. This also works while the container is stopped.

use std::ffi::OsString;
use std::path::{Component, Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::disk::mounts_seen_from_here;
use crate::observe::{jar_dirs_in, path_under_root};

/// The directories that the common images install Kafka in.
const IMAGE_HOMES: [&str; 3] = ["/opt/kafka", "/opt/bitnami/kafka", "/usr"];
/// Linux follows this many symbolic links in one path.
const MAX_LINKS: usize = 40;
/// The root for paths that cannot be resolved. Nothing can exist below it.
const NOWHERE: &str = "/dev/null";

/// Where the files of a container are on its host.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(super) struct ContainerFiles {
    /// Each mount point in the container, with its directory on the host.
    pub(super) mounts: Vec<(PathBuf, PathBuf)>,
    /// The directories that make up the rest, the writable layer first.
    pub(super) layers: Vec<PathBuf>,
}

impl ContainerFiles {
    /// Returns the directories that may hold Kafka's jars. A layer that adds a plug-in has none of Kafka's own.
    pub(super) fn jar_dirs(&self) -> Vec<PathBuf> {
        let dirs =
            IMAGE_HOMES.iter().flat_map(|home| jar_dirs_in(Path::new(home))).filter_map(|dir| self.resolve(&dir));
        dirs.flat_map(|dir| self.host_copies(&dir)).filter(|copy| !copy.is_symlink()).collect()
    }

    /// Checks whether a path of this host is in one of the container's mounts, other than its root.
    pub(super) fn is_in_mount(&self, path: &Path) -> bool {
        self.mounts.iter().any(|(point, host)| point.parent().is_some() && path.starts_with(host))
    }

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
        self.resolve(path).map_or_else(
            || path_under_root(Path::new(NOWHERE), path),
            |resolved| self.locate_resolved(&resolved).components().collect(),
        )
    }

    /// Resolves `..` and symbolic links as the container would: an absolute link starts again at the container's root.
    /// Returns `None` after `MAX_LINKS` links.
    fn resolve(&self, path: &Path) -> Option<PathBuf> {
        let reversed_parts = |path: &Path| -> Vec<OsString> {
            let significant =
                path.components().filter(|component| matches!(component, Component::Normal(_) | Component::ParentDir));
            significant.rev().map(|component| component.as_os_str().to_owned()).collect()
        };
        let mut resolved = PathBuf::from("/");
        let mut remaining = reversed_parts(path);
        let mut links = 0;
        while let Some(part) = remaining.pop() {
            if part == ".." {
                resolved.pop();
                continue;
            }
            let next = resolved.join(part);
            match self.locate_resolved(&next).read_link() {
                // A mount point is not followed: a link there is one of the host, which the container does not see.
                Ok(target) if !self.mounts.iter().any(|(point, _)| *point == next) => {
                    links += 1;
                    if links > MAX_LINKS {
                        return None;
                    }
                    if target.is_absolute() {
                        resolved = PathBuf::from("/");
                    }
                    remaining.extend(reversed_parts(&target));
                }
                _ => resolved = next,
            }
        }
        Some(resolved)
    }

    /// Returns each directory of the container with its place on this host.
    pub(super) fn dir_mappings(&self) -> Vec<(PathBuf, PathBuf)> {
        let layers = self.layers.iter().map(|layer| (PathBuf::from("/"), layer.clone()));
        self.mounts.iter().cloned().chain(layers).collect()
    }

    /// Returns this host's path of a resolved container path. A file that does not exist is placed in the top layer.
    fn locate_resolved(&self, path: &Path) -> PathBuf {
        let in_top_layer = || path_under_root(self.layers.first().map_or(Path::new(NOWHERE), PathBuf::as_path), path);
        self.host_copies(path).into_iter().next().unwrap_or_else(in_top_layer)
    }

    /// Returns the place of a path without symbolic links in its mount, or else in each layer that has it.
    fn host_copies(&self, path: &Path) -> Vec<PathBuf> {
        let mounts = self.mounts.iter();
        let mounts = mounts.filter_map(|(point, host)| Some((point, host.join(path.strip_prefix(point).ok()?))));
        if let Some((_, found)) = mounts.max_by_key(|(point, _)| point.components().count()) {
            // A single file can be mounted, and its path must not end in a slash.
            return vec![found.components().collect()];
        }
        // A lower layer can have a link where a higher one has a directory.
        let has_path = |layer: &&PathBuf| {
            let mut dirs = path.ancestors().skip(1).filter(|dir| dir.parent().is_some());
            path_under_root(layer, path).symlink_metadata().is_ok()
                && !dirs.any(|dir| path_under_root(layer, dir).is_symlink())
        };
        self.layers.iter().filter(has_path).map(|layer| path_under_root(layer, path)).collect()
    }
}
