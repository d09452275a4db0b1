//! The volumes of a demo. They are plain directories with a stated capacity, because a mount needs privileges.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use super::tree_usage::tree_usage;
use super::volume::{Volume, VolumeSpace};

pub(super) const FS_TYPE: &str = "simulated";
const BLOCK: u64 = 4096;

static VOLUMES: OnceLock<Vec<SimulatedVolume>> = OnceLock::new();

pub(super) struct SimulatedVolume {
    dir: PathBuf,
    capacity: u64,
    /// No real device has this number.
    pub(super) device: u64,
}

/// Makes this process treat each directory as a volume of that many bytes. The first one that contains a path holds it.
/// A directory with 0 bytes keeps its real volume.
pub(crate) fn simulate_volumes(real_dirs: Vec<(PathBuf, u64)>) {
    let volumes = real_dirs.into_iter().zip(0..).map(|((dir, capacity), index)| SimulatedVolume {
        dir,
        capacity,
        device: u64::MAX / 2 - index,
    });
    VOLUMES.get_or_init(|| volumes.collect());
}

impl SimulatedVolume {
    pub(super) fn of(path: &Path) -> Option<&'static Self> {
        let volumes = VOLUMES.get()?;
        let real = path.canonicalize().ok()?;
        volumes.iter().find(|volume| real.starts_with(&volume.dir)).filter(|volume| volume.capacity > 0)
    }

    pub(super) fn volume(&self) -> Volume {
        Volume {
            device: self.device,
            mount_point: self.dir.clone(),
            fs_type: FS_TYPE.to_owned(),
            source: "demo".to_owned(),
            read_only: false,
            rotational: None,
            options: "rw,noatime".to_owned(),
            device_bytes: None,
        }
    }

    pub(super) fn space(&self) -> VolumeSpace {
        let inner = VOLUMES.get().into_iter().flatten().filter(|volume| volume.capacity > 0);
        let inner = inner.filter(|volume| volume.dir != self.dir && volume.dir.starts_with(&self.dir));
        let elsewhere: u64 = inner.map(|volume| tree_usage(&volume.dir).allocated).sum();
        let free = self.capacity.saturating_sub(tree_usage(&self.dir).allocated.saturating_sub(elsewhere));
        VolumeSpace {
            total: self.capacity,
            free,
            free_root: free,
            free_user: free,
            inodes: None,
            block: BLOCK,
            free_inodes: None,
        }
    }
}
