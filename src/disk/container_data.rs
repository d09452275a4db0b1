//! Tells which directories belong to an image, or to a container other than the broker's.
//!
//! An engine's data can be anywhere, and its records are readable only by root. So the layout counts, and not the path.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

/// A directory that has all entries of one of these lists is the store of Docker, Podman, CRI-O or the kubelet.
const STORE_ENTRIES: [&[&str]; 7] = [
    &["containers", "image"],
    &["containers", "volumes"],
    &["overlay2"],
    &["overlay-layers"],
    &["vfs-layers"],
    &["libpod"],
    &["pods", "plugins"],
];
/// The usual paths of such stores end like this. One that is a mount point may show none of those entries.
const STORE_ENDINGS: [&str; 7] =
    ["lib/docker", "lib/containerd", "containers/storage", "kubelet/pods", "log/pods", "lib/lxc", "lib/lxd"];
/// The names of containerd's plug-in dirs, and of the dirs that hold a pod's volumes, start like this.
const STORE_PREFIXES: [&str; 2] = ["io.containerd.", "kubernetes.io~"];

/// The directories of a broker, and those of the containers beside it.
pub(crate) struct ContainerData {
    own: Vec<PathBuf>,
    mounted_by_others: Vec<PathBuf>,
    answers: HashMap<PathBuf, bool>,
}

impl ContainerData {
    /// `own` are the directories that the broker writes to, and `mounted` those that any container mounts.
    pub(crate) fn new(own: Vec<PathBuf>, mut mounted: Vec<PathBuf>) -> Self {
        // A monitoring agent mounts a whole disk, which does not make the files on it the agent's.
        mounted.retain(|dir| !own.iter().any(|own_dir| own_dir.starts_with(dir)));
        Self { own, mounted_by_others: mounted, answers: HashMap::new() }
    }

    /// Checks whether `dir`, which may also be a file, belongs to an image or to another container.
    pub(crate) fn is_foreign(&mut self, dir: &Path) -> bool {
        if let Some(known) = self.answers.get(dir) {
            return *known;
        }
        let answer = if self.own.iter().any(|own_dir| own_dir == dir) {
            false
        } else if is_volume(dir) {
            !self.leads_to_own(dir)
        } else if self.mounted_by_others.iter().any(|mounted| mounted == dir) || is_store(dir) {
            true
        } else {
            dir.parent().is_some_and(|parent| self.is_foreign(parent))
        };
        self.answers.insert(dir.to_owned(), answer);
        answer
    }

    /// Checks whether one of the broker's directories is at or below `dir`.
    pub(crate) fn leads_to_own(&self, dir: &Path) -> bool {
        self.own.iter().any(|own_dir| own_dir.starts_with(dir))
    }
}

fn name_of(dir: &Path) -> &str {
    dir.file_name().and_then(|name| name.to_str()).unwrap_or_default()
}

/// Checks for a volume of Docker or Podman, a volume of a pod, or the directory that a provisioner made for a claim.
fn is_volume(dir: &Path) -> bool {
    let name = name_of(dir);
    let is_in_pod = dir.parent().is_some_and(|parent| name_of(parent).starts_with("kubernetes.io~"));
    name == "_data" || is_in_pod || name.starts_with("pvc-") || name.contains("-pvc-")
}

fn is_store(dir: &Path) -> bool {
    STORE_ENDINGS.iter().any(|end| dir.ends_with(end))
        || STORE_PREFIXES.iter().any(|prefix| name_of(dir).starts_with(prefix))
        || STORE_ENTRIES.iter().any(|entries| entries.iter().all(|name| dir.join(name).is_dir()))
}
