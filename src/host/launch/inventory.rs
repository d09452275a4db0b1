//! Lists the containers and the volumes of this host, and finds their files while no container runs.
//!
//! The *engine* (Docker or Podman) is asked first. If Docker's daemon is down or does not answer, krescue reads
//! Docker's private files instead, which needs root. The layers in Docker's containerd image store are also found from
//! files, because the daemons may be down. The parameter `root` is `/` except in tests, and a `home` is the directory
//! in which an engine keeps one container or volume.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::docker::{DockerContainer, DockerMount};
use super::files::ContainerFiles;
use super::installation::expand_glob;
use crate::engine::lock;
use crate::format::bolt::BoltFile;
use crate::observe::container_engine::{ContainerEngine, docker_data_root};
use crate::observe::{path_under_root, read_small_text, version_of_jar_dir};
use crate::terms::KafkaVersion;

/// How long an engine's list of containers is used. Opening a broker needs it several times.
const MAX_LIST_AGE: Duration = Duration::from_secs(1);

/// The length of the name that an engine generates for a volume.
const GENERATED_NAME_LEN: usize = 64;

/// The largest database of containerd that is read. A snapshot takes about 1 KiB of it.
const MAX_DATABASE_LEN: u64 = 128 << 20;

/// The parts of `volume inspect` that krescue uses.
#[derive(Debug, Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
pub(crate) struct EngineVolume {
    pub(crate) name: String,
    #[serde(rename = "Mountpoint")]
    pub(crate) mount_point: PathBuf,
    options: Option<VolumeOptions>,
    /// Whether the engine deletes it together with its container. Only Podman reports that.
    #[serde(rename = "Anonymous")]
    pub(super) is_anonymous: bool,
}

/// The arguments of `mount` with which the engine mounts a volume for its first container. The aliases are the
/// keys of Docker's `opts.json`.
#[derive(Debug, Clone, Deserialize, Default)]
#[serde(default)]
struct VolumeOptions {
    #[serde(rename = "type", alias = "MountType")]
    kind: String,
    #[serde(rename = "o", alias = "MountOpts")]
    flags: String,
    #[serde(alias = "MountDevice")]
    device: String,
}

impl EngineVolume {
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

    pub(super) fn has_generated_name(&self) -> bool {
        self.name.len() == GENERATED_NAME_LEN && self.name.bytes().all(|byte| byte.is_ascii_hexdigit())
    }
}

/// What an engine has answered, or `None` if it has not.
type EngineAnswer = Option<Vec<DockerContainer>>;

/// Returns the containers of `engine`, or `None` if it does not answer. Either result is reused for `max_age`.
fn containers_of(engine: ContainerEngine, root: &Path, max_age: Duration) -> EngineAnswer {
    static ANSWERS: Mutex<Vec<(ContainerEngine, Instant, EngineAnswer)>> = Mutex::new(Vec::new());
    if !engine.can_be_asked(root) {
        return None;
    }
    let mut answers = lock(&ANSWERS);
    answers.retain(|(answered_by, at, _)| *answered_by != engine || at.elapsed() < max_age);
    if let Some((_, _, answer)) = answers.iter().find(|(answered_by, ..)| *answered_by == engine) {
        return answer.clone();
    }
    // A container that is removed between two questions fails the second one.
    let answer = ask_for_containers(engine, root).or_else(|| ask_for_containers(engine, root));
    answers.push((engine, Instant::now(), answer.clone()));
    answer
}

/// Lists and inspects all containers, and attaches its volume to each mount. Docker does not report whether a volume is
/// anonymous, so one counts as such if it has a generated name that no option of the container asks for.
fn ask_for_containers(engine: ContainerEngine, root: &Path) -> EngineAnswer {
    let ids = engine.run_client(&["ps", "--all", "--quiet", "--no-trunc"])?;
    let mut all: Vec<DockerContainer> = engine.inspect("container", &ids.split_whitespace().collect::<Vec<_>>())?;
    let mounts = all.iter().flat_map(|container| container.mounts.iter().flatten());
    let names: BTreeSet<&str> = mounts.map(|mount| mount.name.as_str()).filter(|name| !name.is_empty()).collect();
    let volumes: Vec<EngineVolume> = engine.inspect("volume", &Vec::from_iter(names))?;
    for container in &mut all {
        container.mark_as_answer_of(engine, root);
        let volume_of = |mount: &DockerMount| {
            let volume = volumes.iter().find(|volume| volume.name == mount.name)?.clone();
            let is_anonymous = match engine {
                ContainerEngine::Docker => {
                    volume.has_generated_name() && !container.host_config.requests_volume(&volume.name)
                }
                ContainerEngine::Podman => volume.is_anonymous,
            };
            Some(EngineVolume { is_anonymous, ..volume })
        };
        let mounts = container.mounts.iter().flatten();
        container.mounts =
            Some(mounts.map(|mount| DockerMount { volume: volume_of(mount), ..mount.clone() }).collect());
    }
    Some(all)
}

/// Returns the containers of both engines, from answers that are at most `max_age` old, or from Docker's files.
fn list_containers(root: &Path, max_age: Duration, notes: &mut Vec<String>) -> Vec<DockerContainer> {
    let docker_answer = containers_of(ContainerEngine::Docker, root, max_age);
    let mut all = docker_answer.unwrap_or_else(|| stored_containers(root, notes));
    all.extend(containers_of(ContainerEngine::Podman, root, max_age).into_iter().flatten());
    all
}

/// Checks whether the host may have containers.
pub(super) fn has_engine(root: &Path) -> bool {
    docker_data_root(root).join("containers").is_dir()
        || ContainerEngine::ALL.iter().any(|engine| engine.can_be_asked(root))
}

/// Checks whether the host has Podman, and its containers are unknown.
pub(crate) fn is_podman_unresponsive() -> bool {
    let engine = ContainerEngine::Podman;
    let root = Path::new("/");
    engine.can_be_asked(root) && containers_of(engine, root, MAX_LIST_AGE).is_none()
}

pub(in crate::host) fn engine_volumes(root: &Path, notes: &mut Vec<String>) -> Vec<EngineVolume> {
    ContainerEngine::ALL.into_iter().flat_map(|engine| volumes_of(engine, root, notes)).collect()
}

pub(super) fn volumes_of(engine: ContainerEngine, root: &Path, notes: &mut Vec<String>) -> Vec<EngineVolume> {
    let ask = || {
        let names = engine.run_client(&["volume", "ls", "--quiet"])?;
        engine.inspect("volume", &names.lines().collect::<Vec<_>>())
    };
    match (engine.can_be_asked(root).then(ask).flatten(), engine) {
        (Some(volumes), _) => volumes,
        (None, ContainerEngine::Docker) => stored_volumes(root, notes),
        (None, ContainerEngine::Podman) => Vec::new(),
    }
}

impl DockerContainer {
    pub(super) fn all(root: &Path, notes: &mut Vec<String>) -> Vec<Self> {
        list_containers(root, MAX_LIST_AGE, notes)
    }

    pub(super) fn of_process(root: &Path, pid: u32) -> Option<Self> {
        let namespace = |process: &str| root.join(format!("proc/{process}/ns/mnt")).read_link().ok();
        let target = namespace(&pid.to_string())?;
        // A process in krescue's own mount namespace is in no container that krescue must look into.
        if namespace("self").as_ref() == Some(&target) {
            return None;
        }
        let has_process =
            |container: &Self| container.pid().and_then(|pid| namespace(&pid.to_string())).as_ref() == Some(&target);
        let find = |max_age| list_containers(root, max_age, &mut Vec::new()).into_iter().find(has_process);
        // The container may have started since the last list.
        find(MAX_LIST_AGE).or_else(|| find(Duration::ZERO))
    }

    /// Returns the container as it is now, or `None` once it is removed. If Podman does not answer, it stays as it was.
    pub(super) fn inspect_again(&self) -> Option<Self> {
        let reply = self.engine.can_be_asked(&self.root).then(|| self.engine.inspect::<Self>("container", &[&self.id]));
        if let Some(mut current) = reply.flatten().and_then(|mut found| found.pop()) {
            current.mark_as_answer_of(self.engine, &self.root);
            current.mounts.clone_from(&self.mounts);
            return Some(current);
        }
        // Only the full list shows whether the container is gone, or the engine does not answer.
        match (containers_of(self.engine, &self.root, Duration::ZERO), self.engine) {
            (Some(all), _) => all.into_iter().find(|other| other.id == self.id),
            (None, ContainerEngine::Docker) => stored_container(&self.root, &self.home),
            (None, ContainerEngine::Podman) => Some(self.clone()),
        }
    }

    pub(super) fn other_containers(&self) -> Vec<Self> {
        let all = Self::all(&self.root, &mut Vec::new()).into_iter();
        all.filter(|other| other.engine == self.engine && other.id != self.id).collect()
    }

    /// Records that the engine gave this description (`is_answer`), and adds the paths that its answer lacks.
    fn mark_as_answer_of(&mut self, engine: ContainerEngine, root: &Path) {
        self.engine = engine;
        self.is_answer = true;
        root.clone_into(&mut self.root);
        if engine == ContainerEngine::Docker {
            self.home = docker_data_root(root).join("containers").join(&self.id);
        }
    }
}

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

fn read_json<T: DeserializeOwned>(file: &Path) -> Option<T> {
    serde_json::from_str(&read_small_text(file).ok()?).ok()
}

fn stored_containers(root: &Path, notes: &mut Vec<String>) -> Vec<DockerContainer> {
    let files = expand_glob(&docker_data_root(root), "/containers/*/config.v2.json", notes).into_iter();
    files.filter_map(|file| stored_container(root, file.parent()?)).collect()
}

fn stored_container(root: &Path, home: &Path) -> Option<DockerContainer> {
    let text = read_small_text(&home.join("config.v2.json")).ok()?;
    let mut container: DockerContainer = serde_json::from_str(&text).ok()?;
    let stored: StoredMounts = serde_json::from_str(&text).ok()?;
    let volumes = docker_data_root(root).join("volumes");
    let mounts = stored.mount_points.into_iter().flatten().map(|(destination, StoredMount { mount, request })| {
        let has_volume = !mount.name.is_empty();
        let volume = has_volume.then(|| EngineVolume {
            is_anonymous: request.source.is_empty(),
            ..stored_volume(&volumes.join(&mount.name))
        });
        DockerMount { destination, volume, ..mount }
    });
    container.mounts = Some(mounts.collect());
    container.host_config = read_json(&home.join("hostconfig.json")).unwrap_or_default();
    home.file_name()?.to_str()?.clone_into(&mut container.id);
    root.clone_into(&mut container.root);
    home.clone_into(&mut container.home);
    Some(container)
}

fn stored_volumes(root: &Path, notes: &mut Vec<String>) -> Vec<EngineVolume> {
    let dirs = expand_glob(&docker_data_root(root), "/volumes/*/_data", notes).into_iter();
    dirs.filter_map(|data| Some(stored_volume(data.parent()?))).collect()
}

fn stored_volume(home: &Path) -> EngineVolume {
    EngineVolume {
        name: home.file_name().unwrap_or_default().to_string_lossy().into_owned(),
        mount_point: home.join("_data"),
        options: read_json(&home.join("opts.json")),
        ..EngineVolume::default()
    }
}

/// Returns the directories that hold the files of container `id`, the writable one first. Only some storage drivers
/// keep them as such.
pub(super) fn stored_layers(root: &Path, driver: &str, id: &str) -> Option<Vec<PathBuf>> {
    let docker = docker_data_root(root);
    if matches!(driver, "overlayfs" | "native") {
        return snapshot_dirs(root, &docker, driver, id);
    }
    let mount = docker.join("image").join(driver).join("layerdb/mounts").join(id);
    let mount_id = read_small_text(&mount.join("mount-id")).ok()?;
    let store = docker.join(driver);
    let mount_id = mount_id.trim();
    match driver {
        "vfs" => Some(vec![store.join("dir").join(mount_id)]),
        "overlay2" => {
            let layer = store.join(mount_id);
            let lower = read_small_text(&layer.join("lower")).unwrap_or_default();
            let lower = lower.trim().split(':').filter(|link| !link.is_empty());
            let lower = lower.map(|link| store.join(link));
            Some(std::iter::once(layer.join("diff")).chain(lower).collect())
        }
        _ => None,
    }
}

/// Returns the Kafka versions of the images and containers that Docker has.
pub(in crate::host) fn image_versions(root: &Path) -> BTreeSet<KafkaVersion> {
    let docker = docker_data_root(root);
    let snapshots =
        containerd_homes(root, &docker).map(|home| (home, "/io.containerd.snapshotter.v1.overlayfs/snapshots/*/fs"));
    let stores = [(docker.clone(), "/overlay2/*/diff"), (docker, "/vfs/dir/*")].into_iter().chain(snapshots);
    let layers = stores.flat_map(|(store, pattern)| expand_glob(&store, pattern, &mut Vec::new()));
    let jars = layers
        .flat_map(|layer| ContainerFiles { mounts: Vec::new(), layers: vec![layer] }.jar_dirs())
        .filter_map(|dir| version_of_jar_dir(&dir));
    jars.map(|jar| jar.version).collect()
}

/// The part of containerd's `config.toml` that krescue uses.
#[derive(Deserialize)]
struct ContainerdConfig {
    root: PathBuf,
}

/// Returns the data directories that the containerd of Docker may have.
fn containerd_homes(root: &Path, docker: &Path) -> [PathBuf; 2] {
    let config = read_small_text(&root.join("etc/containerd/config.toml")).unwrap_or_default();
    let shared =
        toml::from_str::<ContainerdConfig>(&config).map_or_else(|_| "/var/lib/containerd".into(), |config| config.root);
    // Docker starts a containerd of its own if the host runs none.
    [path_under_root(root, &shared), docker.join("containerd/daemon")]
}

/// Works like [`stored_layers`] for a container in containerd's image store.
fn snapshot_dirs(root: &Path, docker: &Path, snapshotter: &str, id: &str) -> Option<Vec<PathBuf>> {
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

/// Reads containerd's Bolt database, and returns the numbers of the container's snapshot and of its ancestors.
///
/// A key is `NAMESPACE/SEQUENCE/NAME`, and Docker's namespace is `moby`. A snapshot's `id` is a varint.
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
