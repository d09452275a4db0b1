//! A volume of Docker or Podman, and where its files are while no container runs.

use std::path::{Path, PathBuf};

use serde::Deserialize;

/// The length of the name that an engine makes up for a volume.
const MADE_UP_NAME_LEN: usize = 64;

/// The parts of `volume inspect` that krescue uses.
#[derive(Debug, Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
pub(crate) struct EngineVolume {
    pub(crate) name: String,
    #[serde(rename = "Mountpoint")]
    pub(crate) mount_point: PathBuf,
    pub(super) options: Option<VolumeOptions>,
    /// Whether the engine deletes it together with its container. Only Podman reports that.
    #[serde(rename = "Anonymous")]
    pub(super) is_anonymous: bool,
}

/// The arguments of `mount` with which the engine mounts a volume for its first container.
#[derive(Debug, Clone, Deserialize, Default)]
#[serde(default)]
pub(super) struct VolumeOptions {
    #[serde(rename = "type")]
    pub(super) kind: String,
    #[serde(rename = "o")]
    pub(super) flags: String,
    pub(super) device: String,
}

impl EngineVolume {
    /// Returns the directory with its files.
    pub(crate) fn dir(&self) -> &Path {
        self.bound_dir().unwrap_or(&self.mount_point)
    }

    /// Returns the directory of a volume with `o=bind`. Its mount point is empty while no container runs.
    pub(super) fn bound_dir(&self) -> Option<&Path> {
        let options = self.options.as_ref()?;
        let is_bind = options.flags.split(',').any(|flag| matches!(flag, "bind" | "rbind"));
        let dir = Path::new(&options.device);
        (is_bind && dir.is_absolute()).then_some(dir)
    }

    pub(super) fn is_in_memory(&self) -> bool {
        self.options.as_ref().is_some_and(|options| matches!(options.kind.as_str(), "tmpfs" | "ramfs"))
    }

    /// Checks whether its files are on a disk or a share that is mounted only while a container runs.
    pub(super) fn needs_mount(&self) -> bool {
        let has_device = self.options.as_ref().is_some_and(|options| !options.device.is_empty());
        has_device && self.bound_dir().is_none() && !self.is_in_memory()
    }

    pub(super) fn has_made_up_name(&self) -> bool {
        self.name.len() == MADE_UP_NAME_LEN && self.name.bytes().all(|byte| byte.is_ascii_hexdigit())
    }
}
