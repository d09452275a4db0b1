//! Separates the directories of a broker from those of the containers beside it.

use std::path::{Path, PathBuf};

use super::Launch;
use super::docker::DockerContainer;
use crate::disk::{ContainerData, dirs_mounted_by_containers};

impl Launch {
    /// Returns whose directories are on the volume at `mount_point`. The paths in `log_dirs` must have no links.
    pub(crate) fn container_data(&self, mount_point: &Path, log_dirs: &[PathBuf]) -> ContainerData {
        let mut own = log_dirs.to_vec();
        own.extend(self.server_logs.iter().filter_map(|file| file.parent()?.canonicalize().ok()));
        if let Some(files) = &self.container {
            own.extend(files.mounts.iter().map(|(_, on_host)| on_host.clone()));
            // The other layers are those of the image.
            own.extend(files.layers.first().cloned());
        }
        let mut mounted = dirs_mounted_by_containers(mount_point);
        // Only Docker's records show the mounts of a stopped container.
        for container in DockerContainer::all(Path::new("/"), &mut Vec::new()) {
            mounted.extend(container.mounts().into_iter().map(|(_, on_host)| on_host));
        }
        ContainerData::new(own, mounted)
    }
}
