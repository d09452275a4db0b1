//! Finds the files on a volume that are not Kafka's: heap dumps, core files, rotated logs and other large files.
//!
//! [`ContainerDirs`] recognizes the directories of an image, or of a container other than the broker's. A container
//! engine's data can be anywhere, and its records are readable only by root. So the layout counts, and not the path.

use std::collections::HashMap;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

use super::volume::pool_id_of;
use crate::format::file_name::META_PROPERTIES;
use crate::format::other_file::{CRASH_DUMP_HEADER_LEN, OtherFileKind, is_crash_dump_header};
use crate::terms::{Order, Timestamp};

/// Limits on the depth of the search and on the number of entries visited.
const MAX_DEPTH: usize = 4;
const MAX_ENTRIES: usize = 50_000;
/// The smallest file that is worth reporting, in bytes.
pub(crate) const MIN_RECLAIMABLE_BYTES: u64 = 1 << 20;
/// ZooKeeper keeps its snapshots and transaction logs in a directory of this name.
const ZOOKEEPER_DATA: &str = "version-2";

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

/// A regular file outside all partition directories.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OtherFile {
    pub(crate) dir: PathBuf,
    pub(crate) name: String,
    pub(crate) kind: OtherFileKind,
    pub(crate) allocated: u64,
    pub(crate) links: u64,
    pub(crate) uid: u32,
    pub(crate) modified: Timestamp,
}

/// Works like [`other_files`], without the dirs in `excluded` and the files of images and of other containers.
pub(crate) fn deletable_files(
    mount: &Path,
    log_dirs: &[PathBuf],
    excluded: &[PathBuf],
    mut containers: ContainerDirs,
) -> Vec<OtherFile> {
    let mut files = other_files(mount, log_dirs, &mut |dir| {
        let is_excluded = excluded.iter().any(|excluded_dir| excluded_dir == dir);
        !is_excluded && (containers.contains_broker_dir(dir) || !containers.belongs_to_others(dir))
    });
    // A container can also mount a single file.
    files.retain(|file| !containers.belongs_to_others(&file.dir.join(&file.name)));
    files
}

/// Returns the files on the volume mounted at `mount`, largest first. Only rotated logs are returned at any size.
///
/// The search does not go below `log_dirs` or the log dir of any other broker, and `enters` can exclude further dirs.
pub(crate) fn other_files(mount: &Path, log_dirs: &[PathBuf], enters: &mut dyn FnMut(&Path) -> bool) -> Vec<OtherFile> {
    let Ok(device) = std::fs::metadata(mount).map(|metadata| metadata.dev()) else {
        return Vec::new();
    };
    let pool = pool_id_of(mount);
    let mut found = Vec::new();
    let mut dirs = std::collections::VecDeque::from([(mount.to_owned(), 0)]);
    let mut visited_entries = 0;
    while let Some((dir, depth)) = dirs.pop_front() {
        let is_log_dir = log_dirs.contains(&dir) || dir.join(META_PROPERTIES).exists();
        let entries = std::fs::read_dir(&dir).into_iter().flatten().flatten();
        for entry in entries.take(MAX_ENTRIES.saturating_sub(visited_entries)) {
            // A log dir has thousands of partitions, and none of them is entered.
            if is_log_dir && entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                continue;
            }
            visited_entries += 1;
            let (Ok(metadata), Ok(name)) = (entry.metadata(), entry.file_name().into_string()) else {
                continue;
            };
            // The subvolumes of a btrfs or ZFS pool have devices of their own, whose major number is 0.
            let is_in_same_pool = || rustix::fs::major(device) == 0 && pool_id_of(&entry.path()) == pool;
            if metadata.dev() != device && !is_in_same_pool() {
                continue;
            }
            if metadata.is_dir() {
                if depth < MAX_DEPTH && name != ZOOKEEPER_DATA && enters(&entry.path()) {
                    dirs.push_back((entry.path(), depth + 1));
                }
                continue;
            }
            if !metadata.is_file() {
                continue;
            }
            let kind = match OtherFileKind::from_file_name(&name) {
                OtherFileKind::CoreDump if !is_crash_dump(&entry.path()) => OtherFileKind::Unknown,
                kind => kind,
            };
            let allocated = metadata.blocks().saturating_mul(512);
            if allocated >= MIN_RECLAIMABLE_BYTES || kind == OtherFileKind::OldLogs {
                found.push(OtherFile {
                    dir: dir.clone(),
                    name,
                    kind,
                    allocated,
                    links: metadata.nlink(),
                    uid: metadata.uid(),
                    modified: Timestamp(metadata.mtime().saturating_mul(1000)),
                });
            }
        }
    }
    found.order_by(|a, b| (b.allocated, &a.dir, &a.name).cmp(&(a.allocated, &b.dir, &b.name)));
    found
}

/// A program or its data can have a name such as `core` or `core.2026`, so the first bytes decide.
fn is_crash_dump(path: &Path) -> bool {
    let mut header = [0; CRASH_DUMP_HEADER_LEN];
    let read = super::files::open(path).and_then(|file| file.read_exact_at(&mut header, 0));
    read.is_ok() && is_crash_dump_header(&header)
}

/// Distinguishes the broker's directories from those of images and of the other containers on its host.
pub(crate) struct ContainerDirs {
    broker_dirs: Vec<PathBuf>,
    mounted_by_others: Vec<PathBuf>,
    /// The results of `belongs_to_others` so far.
    answers: HashMap<PathBuf, bool>,
}

impl ContainerDirs {
    /// `broker_dirs` are those that the broker writes to, and `mounted` those that any container mounts.
    pub(crate) fn new(broker_dirs: Vec<PathBuf>, mut mounted: Vec<PathBuf>) -> Self {
        // A monitoring agent mounts a whole disk, which does not make the files on it the agent's.
        mounted.retain(|dir| !broker_dirs.iter().any(|broker_dir| broker_dir.starts_with(dir)));
        Self { broker_dirs, mounted_by_others: mounted, answers: HashMap::new() }
    }

    /// Checks whether `dir`, which may also be a file, belongs to an image or to another container.
    pub(crate) fn belongs_to_others(&mut self, dir: &Path) -> bool {
        if let Some(answer) = self.answers.get(dir) {
            return *answer;
        }
        let answer = if self.broker_dirs.iter().any(|broker_dir| broker_dir == dir) {
            false
        } else if is_container_volume(dir) {
            !self.contains_broker_dir(dir)
        } else if self.mounted_by_others.iter().any(|mounted| mounted == dir) || is_container_store(dir) {
            true
        } else {
            dir.parent().is_some_and(|parent| self.belongs_to_others(parent))
        };
        self.answers.insert(dir.to_owned(), answer);
        answer
    }

    /// Checks whether one of the broker's directories is at or below `dir`.
    pub(crate) fn contains_broker_dir(&self, dir: &Path) -> bool {
        self.broker_dirs.iter().any(|broker_dir| broker_dir.starts_with(dir))
    }
}

fn name_of(dir: &Path) -> &str {
    dir.file_name().and_then(|name| name.to_str()).unwrap_or_default()
}

/// Checks for a volume of Docker or Podman, a volume of a pod, or the directory that a provisioner made for a claim.
fn is_container_volume(dir: &Path) -> bool {
    let name = name_of(dir);
    let is_in_pod = dir.parent().is_some_and(|parent| name_of(parent).starts_with("kubernetes.io~"));
    name == "_data" || is_in_pod || name.starts_with("pvc-") || name.contains("-pvc-")
}

fn is_container_store(dir: &Path) -> bool {
    STORE_ENDINGS.iter().any(|end| dir.ends_with(end))
        || STORE_PREFIXES.iter().any(|prefix| name_of(dir).starts_with(prefix))
        || STORE_ENTRIES.iter().any(|entries| entries.iter().all(|name| dir.join(name).is_dir()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_comes_first_and_the_log_dir_is_left_out() {
        let dir = tempfile::tempdir().unwrap();
        let write = |name: &str, len: usize| {
            let path = dir.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(&path, vec![1; len]).unwrap();
            path
        };
        let dump = write("dumps/java_pid7.hprof", 3 << 20);
        let log = write("server.log.1", 2 << 20);
        write("kafka/t-0/java_pid8.hprof", 4 << 20);
        write("small.log.1", 10);
        let log_dirs = [dir.path().join("kafka")];
        let found = deletable_files(dir.path(), &log_dirs, &[], ContainerDirs::new(log_dirs.to_vec(), Vec::new()));
        let large = found.into_iter().filter(|file| file.allocated >= MIN_RECLAIMABLE_BYTES);
        let paths: Vec<PathBuf> = large.map(|file| file.dir.join(file.name)).collect();
        assert_eq!(paths, [dump, log]);
    }
}
