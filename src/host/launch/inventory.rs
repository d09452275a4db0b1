//! Lists the containers and the volumes of this host. Their engine is asked, and Docker's files stand in if it does not answer.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use super::docker::{DockerContainer, DockerMount};
use super::docker_files;
use super::volume::EngineVolume;
use crate::observe::container_engine::{ContainerEngine, docker_dir};

/// How long an engine's list of containers is used. Opening a broker needs it several times.
const MAX_AGE: Duration = Duration::from_secs(1);

/// What an engine has answered, or `None` if it has not.
type Answer = Option<Vec<DockerContainer>>;

fn containers_of(engine: ContainerEngine, root: &Path, max_age: Duration) -> Answer {
    static ANSWERS: Mutex<Vec<(ContainerEngine, Instant, Answer)>> = Mutex::new(Vec::new());
    if !engine.can_be_asked(root) {
        return None;
    }
    let mut answers = ANSWERS.lock().unwrap_or_else(PoisonError::into_inner);
    answers.retain(|(of, at, _)| *of != engine || at.elapsed() < max_age);
    if let Some((_, _, answer)) = answers.iter().find(|(of, ..)| *of == engine) {
        return answer.clone();
    }
    // A container that is removed between two questions fails the second one.
    let answer = ask_for_containers(engine, root).or_else(|| ask_for_containers(engine, root));
    answers.push((engine, Instant::now(), answer.clone()));
    answer
}

fn ask_for_containers(engine: ContainerEngine, root: &Path) -> Answer {
    let ids = engine.ask(&["ps", "--all", "--quiet", "--no-trunc"])?;
    let mut all: Vec<DockerContainer> = engine.inspect("container", &ids.split_whitespace().collect::<Vec<_>>())?;
    let mounts = all.iter().flat_map(|container| container.mounts.iter().flatten());
    let names: BTreeSet<&str> = mounts.map(|mount| mount.name.as_str()).filter(|name| !name.is_empty()).collect();
    let volumes: Vec<EngineVolume> = engine.inspect("volume", &Vec::from_iter(names))?;
    for container in &mut all {
        container.complete(engine, root);
        let volume_of = |mount: &DockerMount| {
            let volume = volumes.iter().find(|volume| volume.name == mount.name)?.clone();
            let is_anonymous = match engine {
                ContainerEngine::Docker => volume.has_made_up_name() && !container.host_config.names(&volume.name),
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

fn all_within(root: &Path, max_age: Duration, notes: &mut Vec<String>) -> Vec<DockerContainer> {
    let of_docker = containers_of(ContainerEngine::Docker, root, max_age);
    let mut all = of_docker.unwrap_or_else(|| docker_files::containers(root, notes));
    all.extend(containers_of(ContainerEngine::Podman, root, max_age).into_iter().flatten());
    all
}

/// Checks whether the host may have containers.
pub(super) fn has_engine(root: &Path) -> bool {
    docker_dir(root).join("containers").is_dir() || ContainerEngine::ALL.iter().any(|engine| engine.can_be_asked(root))
}

/// Checks whether the host has Podman, and its containers are unknown.
pub(crate) fn is_podman_silent() -> bool {
    let engine = ContainerEngine::Podman;
    let root = Path::new("/");
    engine.can_be_asked(root) && containers_of(engine, root, MAX_AGE).is_none()
}

/// Returns the volumes of all engines.
pub(in crate::host) fn engine_volumes(root: &Path, notes: &mut Vec<String>) -> Vec<EngineVolume> {
    ContainerEngine::ALL.into_iter().flat_map(|engine| volumes_of(engine, root, notes)).collect()
}

pub(super) fn volumes_of(engine: ContainerEngine, root: &Path, notes: &mut Vec<String>) -> Vec<EngineVolume> {
    let ask = || {
        let names = engine.ask(&["volume", "ls", "--quiet"])?;
        engine.inspect("volume", &names.lines().collect::<Vec<_>>())
    };
    match (engine.can_be_asked(root).then(ask).flatten(), engine) {
        (Some(volumes), _) => volumes,
        (None, ContainerEngine::Docker) => docker_files::volumes(root, notes),
        (None, ContainerEngine::Podman) => Vec::new(),
    }
}

impl DockerContainer {
    pub(super) fn all(root: &Path, notes: &mut Vec<String>) -> Vec<Self> {
        all_within(root, MAX_AGE, notes)
    }

    /// Returns the container in which process `pid` runs.
    pub(super) fn of_process(root: &Path, pid: u32) -> Option<Self> {
        let namespace = |process: &str| root.join(format!("proc/{process}/ns/mnt")).read_link().ok();
        let theirs = namespace(&pid.to_string())?;
        if namespace("self").as_ref() == Some(&theirs) {
            return None;
        }
        let has_process =
            |container: &Self| container.pid().and_then(|pid| namespace(&pid.to_string())).as_ref() == Some(&theirs);
        let find = |max_age| all_within(root, max_age, &mut Vec::new()).into_iter().find(has_process);
        // The container may have started since the last list.
        find(MAX_AGE).or_else(|| find(Duration::ZERO))
    }

    /// Returns the container as it is at this moment, or `None` once it is removed.
    pub(super) fn now(&self) -> Option<Self> {
        let asked = self.engine.can_be_asked(&self.root).then(|| self.engine.inspect::<Self>("container", &[&self.id]));
        if let Some(mut current) = asked.flatten().and_then(|mut found| found.pop()) {
            current.complete(self.engine, &self.root);
            current.mounts.clone_from(&self.mounts);
            return Some(current);
        }
        match (containers_of(self.engine, &self.root, Duration::ZERO), self.engine) {
            (Some(all), _) => all.into_iter().find(|other| other.id == self.id),
            (None, ContainerEngine::Docker) => docker_files::container(&self.root, &self.home),
            (None, ContainerEngine::Podman) => Some(self.clone()),
        }
    }

    /// Returns the other containers of its engine.
    pub(super) fn others(&self) -> Vec<Self> {
        let all = Self::all(&self.root, &mut Vec::new()).into_iter();
        all.filter(|other| other.engine == self.engine && other.id != self.id).collect()
    }

    /// Adds what the engine's answer does not say.
    fn complete(&mut self, engine: ContainerEngine, root: &Path) {
        self.engine = engine;
        self.is_answer = true;
        root.clone_into(&mut self.root);
        if engine == ContainerEngine::Docker {
            self.home = docker_dir(root).join("containers").join(&self.id);
        }
    }
}
