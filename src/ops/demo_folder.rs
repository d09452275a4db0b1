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
use crate::demo::{DEMO_MARKER_FILE, DemoMarker, MARKER_VERSION_KEY, RECORDED_ANSWERS_FILE};
use crate::disk::{confine_changes, run_with_timeout};
use crate::ops::{Context, DataOrigin, OpError, clock};
use crate::settings::{SettingSource, Sourced};

const NO_NETWORK_REASON: &str = "a demo never opens a network connection";

/// The file in the demo's folder that lists the changes to its recorded cluster.
const CHANGES_FILE: &str = "changes.txt";

pub(crate) fn disable_network() {
    network::disable(NO_NETWORK_REASON);
}

/// Disables the network for this process if one of `paths` is inside the folder of a demo, and simulates its volumes.
pub(crate) fn disable_network_inside(paths: impl IntoIterator<Item: AsRef<Path>>) {
    for folder in paths.into_iter().filter_map(|path| folder_of(path.as_ref())) {
        crate::demo::marker::simulate_demo_volumes(&folder);
        let marker = folder.join(DEMO_MARKER_FILE);
        network::disable(&format!("{NO_NETWORK_REASON} ({} marks one)", marker.display()));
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
        let config = self.settings.config_file.iter().map(|config| &config.value);
        let Some((folder, marker)) = switch_to_demo(log_dirs.chain(config))? else {
            return Ok(());
        };
        self.data_origin = DataOrigin::Demo;
        if let Some(host) = marker.host {
            self.host_name = host;
        }
        if let Some(version) = marker.kafka_version {
            let source =
                SettingSource::File { path: DEMO_MARKER_FILE.into(), key: MARKER_VERSION_KEY.to_owned(), line: 2 };
            self.settings.kafka_version.get_or_insert(Sourced::new(version, source));
        }
        self.now = self.current_time();
        super::simulation::attach(self, &folder);
        Ok(())
    }
}

/// Switches this process to a demo's clock and recorded cluster, if all the broker's `paths` are in its folder.
///
/// One path outside is enough to prevent that, so that a real broker is never judged by a demo's time or cluster.
fn switch_to_demo(paths: impl Iterator<Item: AsRef<Path>>) -> Result<Option<(PathBuf, DemoMarker)>, OpError> {
    let mut folders = paths.map(|path| folder_of(path.as_ref()));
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
    let answers = folder.join(RECORDED_ANSWERS_FILE);
    if recorded::installed_recording().is_none() && answers.exists() {
        let failed = || OpError::failed(format!("cannot read {}", answers.display()));
        let text = fs::read_to_string(&answers).map_err(|error| failed().because(&error))?;
        let cluster = RecordedCluster::parse(&text, clock::now, folder.join(CHANGES_FILE));
        cluster.map_err(|error| failed().because(&error))?.install();
    }
    Ok(Some((folder, marker)))
}

/// Returns the demo's folder that `path` is in. It gives up if the disk hangs.
fn folder_of(path: &Path) -> Option<PathBuf> {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    run_with_timeout(&path, |path| {
        // The state dir may not exist yet.
        let real = path.ancestors().find_map(|ancestor| ancestor.canonicalize().ok())?;
        let folder = real.ancestors().find(|folder| is_marked(folder));
        folder.map(Path::to_owned)
    })?
}

/// Checks whether the owner of `folder` has put a marker in it. One that another user leaves in `/tmp` has no effect.
pub(crate) fn is_marked(folder: &Path) -> bool {
    let owner = |path: &Path| fs::symlink_metadata(path).ok().map(|file| file.uid());
    owner(&folder.join(DEMO_MARKER_FILE)).is_some_and(|uid| Some(uid) == owner(folder))
}
