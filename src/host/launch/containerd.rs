//! Finds a container's layers in Docker's containerd image store. It reads files, because the daemons may be down.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::Deserialize;

use crate::format::bolt::BoltFile;
use crate::observe::{open_under, read_text};

/// A snapshot takes about 1 KiB of the database.
const MAX_DATABASE_LEN: u64 = 128 << 20;

/// The part of containerd's `config.toml` that krescue uses.
#[derive(Deserialize)]
struct ContainerdConfig {
    root: PathBuf,
}

/// Returns the data directories that the containerd of Docker may have.
pub(super) fn containerd_homes(root: &Path, docker: &Path) -> [PathBuf; 2] {
    let config = read_text(&root.join("etc/containerd/config.toml")).unwrap_or_default();
    let shared =
        toml::from_str::<ContainerdConfig>(&config).map_or_else(|_| "/var/lib/containerd".into(), |config| config.root);
    // Docker starts a containerd of its own if the host runs none.
    [open_under(root, &shared), docker.join("containerd/daemon")]
}

/// Returns the directories that hold the files of container `id`, the writable one first.
pub(super) fn snapshot_dirs(root: &Path, docker: &Path, snapshotter: &str, id: &str) -> Option<Vec<PathBuf>> {
    containerd_homes(root, docker).iter().find_map(|home| {
        let store = home.join(format!("io.containerd.snapshotter.v1.{snapshotter}"));
        let file = store.join("metadata.db");
        file.metadata().ok().filter(|stat| stat.is_file() && stat.len() <= MAX_DATABASE_LEN)?;
        let numbers = snapshot_numbers(&std::fs::read(file).ok()?, id)?;
        let dirs = numbers.iter().map(|number| store.join(format!("snapshots/{number}")));
        Some(match snapshotter {
            // Each snapshot is a whole copy.
            "native" => dirs.take(1).collect(),
            _ => dirs.map(|dir| dir.join("fs")).collect(),
        })
    })
}

/// Returns the number of the container's snapshot, and those of its ancestors. A key is `NAMESPACE/SEQUENCE/NAME`.
fn snapshot_numbers(database: &[u8], id: &str) -> Option<Vec<u64>> {
    let file = BoltFile::open(database)?;
    let bucket = file.get(file.get(file.root, "v1")?, "snapshots")?;
    let mut snapshots: BTreeMap<&[u8], &[u8]> = file.entries(bucket)?.into_iter().collect();
    let suffix = format!("/{id}");
    let named = snapshots.keys().copied().filter(|key| key.ends_with(suffix.as_bytes()));
    let mut next = Some(named.max_by_key(|key| key.starts_with(b"moby"))?);
    let mut numbers = Vec::new();
    while let Some(key) = next {
        let snapshot = snapshots.remove(key)?;
        let varint = file.get(snapshot, "id")?.iter().rev();
        numbers.push(varint.fold(0, |sum: u64, byte| (sum << 7) | u64::from(byte & 0x7f)));
        next = file.get(snapshot, "parent").filter(|parent| !parent.is_empty());
    }
    Some(numbers)
}
