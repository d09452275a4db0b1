//! Decides what a stop and a start of a broker's container take with them.

use std::path::PathBuf;

use super::Launch;
use super::docker::{DockerContainer, Storage};
use crate::host::Candidate;
use crate::observe::ContainerUnit;
use crate::observe::container_engine::ContainerEngine;

/// What a stop and a start do to a container, beyond restarting the broker.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct Removal {
    pub(crate) engine: ContainerEngine,
    pub(crate) container: String,
    pub(crate) image: String,
    pub(crate) is_running: bool,
    /// Whether the container was started with `--rm`.
    pub(crate) is_automatic: bool,
    /// The unit that runs the container.
    pub(crate) unit: Option<String>,
    /// Whether that unit also removes any container that would keep a volume.
    pub(crate) prunes: bool,
    /// The log dirs that the broker would no longer have.
    pub(crate) dirs: Vec<RemovedDir>,
    /// The other running containers that the unit stops.
    pub(crate) neighbors: Vec<String>,
}

/// A log dir that does not outlast its container.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RemovedDir {
    pub(crate) on_host: PathBuf,
    pub(crate) inside: PathBuf,
    pub(crate) storage: Storage,
    /// Whether its files are deleted. Otherwise its volume stays, but the next container does not mount it.
    pub(crate) is_deleted: bool,
}

impl Launch {
    /// Returns `None` unless the broker is in a container of Docker or Podman.
    pub(crate) fn removal(&self, candidate: &Candidate) -> Option<Removal> {
        let container = self.docker.as_ref()?;
        let unit = self.container_unit.as_ref();
        let is_automatic = container.is_removed_at_exit();
        let is_replaced = is_automatic || unit.is_some_and(ContainerUnit::removes_container);
        let prunes = unit.is_some_and(ContainerUnit::prunes_containers);
        let others = std::cell::LazyCell::new(|| container.others());
        let is_neighbor = |other: &DockerContainer| {
            unit.is_some_and(|unit| unit.runs_project) && other.project() == container.project()
        };
        let removed = |on_host: &PathBuf| {
            let inside = self.as_seen_by_broker(on_host);
            let storage = container.storage_of(&inside);
            let (is_lost, is_deleted) = match &storage {
                Storage::HostDir => (false, false),
                Storage::Memory => (container.pid().is_some(), true),
                Storage::Layer => (is_replaced, true),
                Storage::Volume { name, is_anonymous, .. } => {
                    let is_asked = is_automatic && *is_anonymous
                        || unit.is_some_and(|unit| unit.removes_volume(name, *is_anonymous));
                    // Docker deletes no volume that another container has.
                    let keeps = |other: &DockerContainer| other.has_volume(name) && !is_neighbor(other) && !prunes;
                    let is_deleted = is_replaced && is_asked && !others.iter().any(keeps);
                    let is_left = is_replaced && *is_anonymous && !unit.is_some_and(|unit| unit.mounts(name));
                    (is_deleted || is_left, is_deleted)
                }
            };
            is_lost.then(|| RemovedDir { on_host: on_host.clone(), inside, storage, is_deleted })
        };
        let broker = &candidate.broker;
        let configured =
            if candidate.has_configured_log_dirs() { &broker.log_dirs.value } else { &candidate.replaced_log_dirs };
        let metadata_dir = broker.metadata_log_dir.iter().map(|dir| &dir.value).filter(|dir| !configured.contains(dir));
        let project = unit.filter(|unit| unit.runs_project).into_iter().flat_map(|_| others.iter());
        Some(Removal {
            engine: container.engine,
            container: container.name().to_owned(),
            image: container.names().image,
            is_running: container.pid().is_some(),
            is_automatic,
            prunes,
            unit: unit.map(|unit| unit.name.clone()),
            dirs: configured.iter().chain(metadata_dir).filter_map(removed).collect(),
            neighbors: project
                .filter(|other| is_neighbor(other) && other.pid().is_some())
                .map(|other| other.name().into())
                .collect(),
        })
    }

    /// Returns the seconds after which the unit of the broker's container has Docker kill it, and the unit's name.
    pub(crate) fn container_stop_seconds(&self) -> Option<(u64, &str)> {
        let unit = self.container_unit.as_ref()?;
        Some((unit.stop_seconds(self.docker.as_ref()?.stop_seconds())?, &unit.name))
    }
}
