//! Recognizes the folder of a demo. Its files name `127.0.0.1:9092`, which on a broker host is production, so every
//! process that works on such a folder stays off the network: the demo, its jobs, and commands run in another terminal.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use crate::client::network;

/// The file that marks the folder of a demo.
const MARKER: &str = ".krescue-demo";
/// The reason that every attempt to connect reports.
const REASON: &str = "a demo never opens a network connection";

/// Disables the network for this process because it shows a demo.
#[cfg(feature = "tui")]
pub(in crate::cli) fn disable_network() {
    network::disable(REASON);
}

/// Marks `folder` as the folder of a demo.
#[cfg(feature = "tui")]
pub(in crate::cli) fn mark(folder: &Path) -> std::io::Result<()> {
    let text = "krescue opens no network connection while it works on files in this folder.\n";
    fs::write(folder.join(MARKER), text)
}

/// Disables the network for this process if one of `paths` is inside the folder of a demo.
pub(in crate::cli) fn disable_network_inside(paths: impl IntoIterator<Item: AsRef<Path>>) {
    for path in paths {
        let path = path.as_ref();
        let real = path.canonicalize().or_else(|_| std::path::absolute(path));
        let real = real.unwrap_or_else(|_| path.to_owned());
        if let Some(folder) = real.ancestors().find(|folder| is_marked(folder)) {
            let marker = folder.join(MARKER);
            network::disable(&format!("{REASON} ({} marks one)", marker.display()));
        }
    }
}

/// Only the owner of a folder can mark it. A marker that another user leaves in `/tmp` has no effect.
fn is_marked(folder: &Path) -> bool {
    let owner = |path: &Path| fs::symlink_metadata(path).ok().map(|file| file.uid());
    owner(&folder.join(MARKER)).is_some_and(|uid| Some(uid) == owner(folder))
}
