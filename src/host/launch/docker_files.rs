//! Reads Docker's private files, for a daemon that is down or does not answer. Only root can read them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::containerd::{containerd_homes, snapshot_dirs};
use super::docker::{DockerContainer, DockerMount};
use super::files::ContainerFiles;
use super::installation::expand;
use super::volume::{EngineVolume, VolumeOptions};
use crate::observe::container_engine::docker_dir;
use crate::observe::{read_text, version_of_jar_dir};
use crate::terms::KafkaVersion;

/// The part of `config.v2.json` that differs from the engine's answer.
#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct StoredMounts {
    mount_points: Option<BTreeMap<PathBuf, StoredMount>>,
}

#[derive(Deserialize)]
struct StoredMount {
    #[serde(flatten)]
    mount: DockerMount,
    #[serde(rename = "Spec", default)]
    request: MountRequest,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct MountRequest {
    /// It is empty for an anonymous volume.
    source: String,
}

/// A volume's `opts.json`.
#[derive(Deserialize, Default)]
#[serde(default)]
struct StoredOptions {
    #[serde(rename = "MountType")]
    kind: String,
    #[serde(rename = "MountOpts")]
    flags: String,
    #[serde(rename = "MountDevice")]
    device: String,
}

fn read_json<T: DeserializeOwned>(file: &Path) -> Option<T> {
    serde_json::from_str(&read_text(file).ok()?).ok()
}

pub(super) fn containers(root: &Path, notes: &mut Vec<String>) -> Vec<DockerContainer> {
    let files = expand(&docker_dir(root), "/containers/*/config.v2.json", notes).into_iter();
    files.filter_map(|file| container(root, file.parent()?)).collect()
}

/// Reads the container whose directory is `home`.
pub(super) fn container(root: &Path, home: &Path) -> Option<DockerContainer> {
    let text = read_text(&home.join("config.v2.json")).ok()?;
    let mut found: DockerContainer = serde_json::from_str(&text).ok()?;
    let stored: StoredMounts = serde_json::from_str(&text).ok()?;
    let volumes = docker_dir(root).join("volumes");
    let mounts = stored.mount_points.into_iter().flatten().map(|(destination, StoredMount { mount, request })| {
        let has_volume = !mount.name.is_empty();
        let volume = has_volume
            .then(|| EngineVolume { is_anonymous: request.source.is_empty(), ..volume(&volumes.join(&mount.name)) });
        DockerMount { destination, volume, ..mount }
    });
    found.mounts = Some(mounts.collect());
    found.host_config = read_json(&home.join("hostconfig.json")).unwrap_or_default();
    home.file_name()?.to_str()?.clone_into(&mut found.id);
    root.clone_into(&mut found.root);
    home.clone_into(&mut found.home);
    Some(found)
}

pub(super) fn volumes(root: &Path, notes: &mut Vec<String>) -> Vec<EngineVolume> {
    let dirs = expand(&docker_dir(root), "/volumes/*/_data", notes).into_iter();
    dirs.filter_map(|data| Some(volume(data.parent()?))).collect()
}

fn volume(home: &Path) -> EngineVolume {
    let StoredOptions { kind, flags, device } = read_json(&home.join("opts.json")).unwrap_or_default();
    EngineVolume {
        name: home.file_name().unwrap_or_default().to_string_lossy().into_owned(),
        mount_point: home.join("_data"),
        options: Some(VolumeOptions { kind, flags, device }),
        ..EngineVolume::default()
    }
}

/// Returns the directories that hold the files of the container `id`, the writable one first. Only some storage drivers keep
/// them as such.
pub(super) fn layers(root: &Path, driver: &str, id: &str) -> Option<Vec<PathBuf>> {
    let docker = docker_dir(root);
    if matches!(driver, "overlayfs" | "native") {
        return snapshot_dirs(root, &docker, driver, id);
    }
    let mount = docker.join("image").join(driver).join("layerdb/mounts").join(id);
    let mount_id = read_text(&mount.join("mount-id")).ok()?;
    let store = docker.join(driver);
    let mount_id = mount_id.trim();
    match driver {
        "vfs" => Some(vec![store.join("dir").join(mount_id)]),
        "overlay2" => {
            let layer = store.join(mount_id);
            let lower = read_text(&layer.join("lower")).unwrap_or_default();
            let lower = lower.trim().split(':').filter(|link| !link.is_empty());
            let lower = lower.map(|link| store.join(link));
            Some(std::iter::once(layer.join("diff")).chain(lower).collect())
        }
        _ => None,
    }
}

/// Returns the Kafka versions of the images and containers that Docker has.
pub(in crate::host) fn image_versions(root: &Path) -> BTreeSet<KafkaVersion> {
    let docker = docker_dir(root);
    let snapshots =
        containerd_homes(root, &docker).map(|home| (home, "/io.containerd.snapshotter.v1.overlayfs/snapshots/*/fs"));
    let stores = [(docker.clone(), "/overlay2/*/diff"), (docker, "/vfs/dir/*")].into_iter().chain(snapshots);
    let layers = stores.flat_map(|(store, pattern)| expand(&store, pattern, &mut Vec::new()));
    let jars = layers
        .flat_map(|layer| ContainerFiles::new(Vec::new(), vec![layer]).jar_dirs())
        .filter_map(|dir| version_of_jar_dir(&dir));
    jars.map(|jar| jar.version).collect()
}
