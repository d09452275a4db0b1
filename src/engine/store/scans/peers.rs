//! Shares findings of damage between the stored scans of root and those of the broker's user.
//!
//! Root deletes the other's records. That user cannot delete root's, and leaves an empty note for root instead.
//! A false note costs only a scan.

use std::path::Path;

use nix::unistd::geteuid;

use super::folder::{SUFFIX, ScanFolder};
use crate::disk::FileVersion;

fn note_name(version: FileVersion) -> String {
    format!("{}-{}-{}.doubt{SUFFIX}", version.device, version.inode, version.changed_ns)
}

/// Notes that a full read has found this version of a segment irregular.
pub(super) fn note_doubt(state_dir: &Path, version: FileVersion) -> Option<()> {
    let folder = (!geteuid().is_root()).then(|| ScanFolder::create(state_dir))??;
    let name = note_name(version);
    folder.remove(&name);
    folder.dir.create(&name).ok().map(drop)
}

/// Returns when another user last found this version of a segment irregular, in nanoseconds since 1970.
pub(super) fn doubted_at(peers: &[ScanFolder], version: FileVersion) -> Option<i64> {
    let note = |peer: &ScanFolder| FileVersion::of_open(&peer.dir.read(&note_name(version)).ok()?);
    peers.iter().filter_map(note).map(|note| note.mtime_ns).max()
}
