//! Finds a broker whose configuration is unknown, by the `meta.properties` of its log dirs.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use crate::demo::MARKER;
use crate::disk::read_mounts;
use crate::format::file_name::META_PROPERTIES;
use crate::host::Candidate;
use crate::host::identity::read_meta;
use crate::host::launch::{Launches, engine_volumes, expand};
use crate::settings::{BrokerConfig, Source, Sourced};

/// The places on the root file system that are searched like a volume.
const DATA_DIRS: [&str; 12] = [
    "/var/lib/*kafka*",
    "/var/local/*kafka*",
    "/var/*kafka*",
    "/var/lib/containers/storage/volumes/*/_data",
    "/bitnami/kafka",
    "/*kafka*",
    "/data*",
    "/srv/*kafka*",
    "/mnt/*kafka*",
    "/opt/*kafka*/*data*",
    "/tmp/kafka-logs*",
    "/tmp/kraft-*-logs",
];
/// The file systems that are searched. A network file system can block for minutes.
const FILE_SYSTEMS: [&str; 8] = ["ext2", "ext3", "ext4", "xfs", "btrfs", "zfs", "f2fs", "tmpfs"];
/// The mounts that hold the system and no log dir of their own.
const SYSTEM_MOUNTS: [&str; 11] =
    ["/", "/boot", "/dev", "/etc", "/home", "/proc", "/run", "/sys", "/tmp", "/usr", "/var"];
/// How far below a volume's root a log dir is looked for, as in `VOLUME/kafka/data/kafka-log0`.
const MAX_DEPTH: usize = 3;
/// The most directory entries that are read on one volume, which keeps the search short.
const MAX_ENTRIES: usize = 2000;

/// Returns one broker for each node that has log dirs on this host's volumes. If one log dir is a copy of another, each is a
/// broker of its own, so that the operator chooses.
pub(super) fn by_log_dirs(launches: &Launches, notes: &mut Vec<String>) -> Vec<Candidate> {
    let root = launches.root.as_path();
    let mut starts = launches.unconfigured_volumes();
    starts.extend(DATA_DIRS.iter().flat_map(|pattern| expand(root, pattern, notes)));
    starts.extend(engine_volumes(root, notes).iter().map(|volume| volume.dir().to_owned()));
    let volumes = read_mounts().into_iter().filter(|mount| FILE_SYSTEMS.contains(&mount.fs_type.as_str()));
    starts.extend(volumes.map(|mount| mount.mount_point).filter(|point| is_data_volume(root, point)));
    let mut seen = BTreeSet::new();
    let mut by_identity: BTreeMap<_, Vec<PathBuf>> = BTreeMap::new();
    for dir in starts.iter().flat_map(|start| log_dirs_below(start, notes)) {
        if let (Some(meta), Ok(found)) = (read_meta(&dir), dir.metadata())
            && meta.node_id.is_some()
            && seen.insert((found.dev(), found.ino()))
        {
            by_identity.entry((meta.cluster_id, meta.node_id)).or_default().push(dir);
        }
    }
    let brokers = by_identity.into_values().flat_map(|dirs| {
        if have_a_partition_twice(&dirs) { dirs.into_iter().map(|dir| vec![dir]).collect() } else { vec![dirs] }
    });
    let candidate = |dirs| {
        let how = format!("a search for {META_PROPERTIES}");
        let dirs = Sourced::new(dirs, Source::Detected { how: how.clone() });
        Candidate::new(how, BrokerConfig::of_log_dirs(dirs))
    };
    brokers.map(candidate).collect()
}

fn is_data_volume(root: &Path, point: &Path) -> bool {
    let is_hidden = point.iter().any(|part| part.as_encoded_bytes().starts_with(b"."));
    let is_system = SYSTEM_MOUNTS.iter().any(|mount| point == Path::new(mount))
        || ["/dev", "/proc", "/run", "/sys", "/tmp"].iter().any(|dir| point.starts_with(dir));
    point.starts_with(root) && !is_hidden && !is_system
}

fn log_dirs_below(start: &Path, notes: &mut Vec<String>) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut queue = VecDeque::from([(start.to_owned(), 0)]);
    let mut entries_left = MAX_ENTRIES;
    while let Some((dir, depth)) = queue.pop_front() {
        // The state dir holds backups, and a demo's folder holds a broker that never ran here.
        if dir.ends_with("krescue") || dir.join(MARKER).exists() {
            continue;
        }
        if !expand(&dir, META_PROPERTIES, notes).is_empty() {
            found.push(dir);
        } else if depth < MAX_DEPTH {
            for entry in dir.read_dir().into_iter().flatten().flatten().take(entries_left) {
                entries_left = entries_left.saturating_sub(1);
                let is_hidden = entry.file_name().as_encoded_bytes().starts_with(b".");
                if !is_hidden && entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                    queue.push_back((entry.path(), depth + 1));
                }
            }
        }
    }
    found.sort();
    found
}

fn have_a_partition_twice(log_dirs: &[PathBuf]) -> bool {
    let mut names = BTreeSet::new();
    let entries = log_dirs.iter().flat_map(|dir| dir.read_dir().into_iter().flatten().flatten());
    let mut dirs =
        entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()) && entry.file_name() != "lost+found");
    dirs.any(|dir| !names.insert(dir.file_name()))
}
