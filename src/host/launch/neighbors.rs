//! Separates the directories of a broker from those of the containers beside it.

use std::path::{Path, PathBuf};

use super::Launch;
use super::docker::{DockerContainer, Storage};
use super::inventory::volumes_of;
use crate::disk::{ContainerData, dirs_mounted_by_containers};

/// An anonymous volume that no container uses, taken as the place of one of the broker's log dirs.
#[derive(Debug)]
pub(crate) struct LeftVolume {
    pub(crate) name: String,
    /// Its directory, and the log dir that would be in it.
    pub(crate) dir: PathBuf,
    pub(crate) log_dir: PathBuf,
    /// Where a container would mount it.
    pub(crate) mount_point: PathBuf,
}

impl Launch {
    /// Returns the volumes that an earlier container may have had for one of `log_dirs`.
    pub(crate) fn left_volumes(&self, log_dirs: &[PathBuf]) -> Vec<LeftVolume> {
        let Some(container) = &self.docker else { return Vec::new() };
        let others = container.others();
        let mut volumes = volumes_of(container.engine, &container.root, &mut Vec::new());
        volumes.retain(|volume| {
            volume.has_made_up_name() && !others.iter().chain([container]).any(|user| user.has_volume(&volume.name))
        });
        let mut found = Vec::new();
        for inside in log_dirs.iter().map(|dir| self.as_seen_by_broker(dir)) {
            let mount_point = match container.storage_of(&inside) {
                Storage::Volume { mount_point, .. } => mount_point,
                Storage::Layer | Storage::Memory | Storage::HostDir => inside.clone(),
            };
            let below = inside.strip_prefix(&mount_point).unwrap_or(Path::new(""));
            found.extend(volumes.iter().map(|volume| LeftVolume {
                name: volume.name.clone(),
                dir: volume.dir().to_owned(),
                log_dir: volume.dir().join(below).components().collect(),
                mount_point: mount_point.clone(),
            }));
        }
        found
    }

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
        // Only its engine knows the mounts of a stopped container.
        for container in DockerContainer::all(Path::new("/"), &mut Vec::new()) {
            mounted.extend(container.mounts().into_iter().map(|(_, on_host)| on_host));
        }
        ContainerData::new(own, mounted)
    }
}
