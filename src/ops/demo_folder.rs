//! Recognizes the folder of a demo, which holds a sample broker's files and the recorded answers of its cluster.
//!
//! A *marker* file identifies the folder. Its files name addresses on `127.0.0.1`, which on a broker host may be
//! production. So every process that works on such a folder stays off the network: the demo, its jobs, and commands in
//! another terminal. A process with the demo's state dir also changes no file outside the folder.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use crate::client::network;
use crate::client::recorded::{self, RecordedCluster};
use crate::demo::{ANSWERS, DemoMarker, MARKER, VERSION_KEY};
use crate::disk::{confine_changes, first_contact};
use crate::ops::{Context, DataOrigin, OpError, clock};
use crate::settings::{SettingSource, Sourced};

/// The reason that every attempt to connect reports.
const REASON: &str = "a demo never opens a network connection";

/// The file in the demo's folder that lists the changes to its recorded cluster.
const CHANGES: &str = "changes.txt";

pub(crate) fn disable_network() {
    network::disable(REASON);
}

/// Disables the network for this process if one of `paths` is inside the folder of a demo, and simulates its volumes.
pub(crate) fn disable_network_inside(paths: impl IntoIterator<Item: AsRef<Path>>) {
    for folder in paths.into_iter().filter_map(|path| folder_of(path.as_ref())) {
        crate::demo::marker::simulate(&folder);
        let marker = folder.join(MARKER);
        network::disable(&format!("{REASON} ({} marks one)", marker.display()));
    }
}

/// Confines the changes of this process to the folder of a demo, if `state_dir` is inside one.
pub(crate) fn confine_by_state_dir(state_dir: &Path) {
    if let Some(folder) = folder_of(state_dir) {
        confine_changes(&folder);
    }
}

impl Context {
    /// Takes the clock, the host name and the recorded cluster of a demo, if the broker's files are in its folder.
    pub(crate) fn enter_demo(&mut self) -> Result<(), OpError> {
        let log_dirs = self.settings.log_dirs.iter().flat_map(|dirs| &dirs.value);
        let config = self.settings.config.iter().map(|config| &config.value);
        let Some((folder, marker)) = enter(log_dirs.chain(config))? else {
            return Ok(());
        };
        self.whose = DataOrigin::Demo;
        if let Some(host) = marker.host {
            self.host = host;
        }
        if let Some(version) = marker.kafka_version {
            let source = SettingSource::File { path: MARKER.into(), key: VERSION_KEY.to_owned(), line: 2 };
            self.settings.kafka_version.get_or_insert(Sourced::new(version, source));
        }
        self.now = self.current_time();
        super::simulation::attach(self, &folder);
        Ok(())
    }
}

/// Switches this process to the clock and the recorded cluster of a demo, if all `broker_paths` are inside its folder.
///
/// One path outside is enough to keep the wall clock: a real broker is never judged by the time or the cluster of a demo.
fn enter<'a>(broker_paths: impl IntoIterator<Item = &'a PathBuf>) -> Result<Option<(PathBuf, DemoMarker)>, OpError> {
    let mut folders = broker_paths.into_iter().map(|path| folder_of(path));
    let Some(Some(folder)) = folders.next() else {
        return Ok(None);
    };
    if folders.any(|other| other.as_ref() != Some(&folder)) {
        return Ok(None);
    }
    let Some((marker, offset_ms)) = DemoMarker::read(&folder) else {
        return Ok(None);
    };
    clock::shift(offset_ms.unwrap_or(0));
    let answers = folder.join(ANSWERS);
    if recorded::installed().is_none() && answers.exists() {
        let failed = || OpError::failed(format!("cannot read {}", answers.display()));
        let text = fs::read_to_string(&answers).map_err(|error| failed().because(&error))?;
        let cluster = RecordedCluster::parse(&text, clock::now, folder.join(CHANGES));
        cluster.map_err(|error| failed().because(&error))?.install();
    }
    Ok(Some((folder, marker)))
}

fn folder_of(path: &Path) -> Option<PathBuf> {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    first_contact(&path, |path| {
        // The state dir may not exist yet.
        let real = path.ancestors().find_map(|ancestor| ancestor.canonicalize().ok())?;
        let folder = real.ancestors().find(|folder| is_marked(folder));
        folder.map(Path::to_owned)
    })?
}

/// Only the owner of a folder can mark it. A marker that another user leaves in `/tmp` has no effect.
pub(crate) fn is_marked(folder: &Path) -> bool {
    let owner = |path: &Path| fs::symlink_metadata(path).ok().map(|file| file.uid());
    owner(&folder.join(MARKER)).is_some_and(|uid| Some(uid) == owner(folder))
}
