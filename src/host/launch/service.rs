//! Finds the service that starts and stops a broker: a systemd unit, a supervisord program, a container or a pod.
//!
//! krescue may run as root and passes the service's name to its manager, so the name must come from that manager's own
//! files. The cgroup of a process is not enough: it may be that of cron, of supervisord, or of a unit that the broker's
//! user has named.

use std::path::{Path, PathBuf};

use super::docker::DockerContainer;
use super::installation::{expand_glob, snap_unit};
use super::{Launch, LaunchCertainty, Launches};
use crate::host::candidate::real_path;
use crate::host::pod::Pod;
use crate::observe::container_engine::ContainerEngine;
use crate::observe::process::read_nul_separated;
use crate::observe::server_log::LastRun;
use crate::observe::{ContainerUnit, SupervisedProgram, is_protected};

const SUPERVISORD_FILES: [&str; 5] = [
    "/etc/supervisord.conf",
    "/etc/supervisor/supervisord.conf",
    "/etc/supervisor/conf.d/*.conf",
    "/etc/supervisord.d/*.conf",
    "/etc/supervisord.d/*.ini",
];

/// A broker as its service manager knows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum BrokerService {
    Systemd(String),
    Supervisord(SupervisedProgram),
    Container(ContainerEngine, String),
    Pod(&'static Pod),
}

impl BrokerService {
    /// Checks that the manager cannot take the name for an option or a pattern.
    fn has_plain_name(&self) -> bool {
        let (Self::Systemd(name) | Self::Container(_, name) | Self::Supervisord(SupervisedProgram { name, .. })) = self
        else {
            return true;
        };
        name.starts_with(char::is_alphanumeric)
            && !name.ends_with(':')
            && name.chars().all(|character| character.is_alphanumeric() || "-_.:@\\".contains(character))
    }
}

/// Sets the service of a broker that is or was in a container, and adds the output that only its engine has.
pub(super) fn add_container_service(launch: &mut Launch, root: &Path) {
    let without_log_file = launch.docker_container.as_ref().filter(|container| container.log_file().is_none());
    launch.server_logs.extend(without_log_file.and_then(DockerContainer::output_file));
    launch.service = launch.pod.map(BrokerService::Pod);
    // `last_container` is the remembered name of a container that has been removed since.
    let Some(names) =
        launch.docker_container.as_ref().map(DockerContainer::name_and_image).or_else(|| launch.last_container.clone())
    else {
        return;
    };
    // Use the container's unit only if it can act on the container as it is now, because systemd ignores the stop
    // of an inactive unit and the start of an active one. Otherwise Docker or Podman is the service.
    let is_running = launch.docker_container.as_ref().is_some_and(|container| container.pid().is_some());
    launch.container_unit = ContainerUnit::find(root, &names).filter(|unit| match unit.is_active {
        Some(true) => is_running || !unit.outlasts_container,
        Some(false) => !is_running,
        None => true,
    });
    let unit = launch.container_unit.as_ref().map(|unit| BrokerService::Systemd(unit.name.clone()));
    let container =
        launch.docker_container.as_ref().map(|container| BrokerService::Container(container.engine, names.name));
    launch.service = unit.or(container).filter(BrokerService::has_plain_name);
}

impl Launches {
    /// Sets the service of `launch`. `found_in_unit` is the unit in which the broker was found, if any.
    pub(super) fn add_service(&self, launch: &mut Launch, found_in_unit: Option<&str>) {
        add_container_service(launch, &self.root);
        if launch.docker_container.is_none() && launch.service.is_none() {
            launch.service = self.host_service(launch, found_in_unit).filter(BrokerService::has_plain_name);
        }
        // A broker that logs only to its console has no other server log.
        if let Some(BrokerService::Supervisord(program)) = &launch.service
            && !launch.server_logs.iter().any(|log| log.is_file())
        {
            launch.server_logs.splice(0..0, console_log(program));
        }
    }

    /// Returns the service of a broker outside a container: the unit or the supervisord program that starts the same
    /// configuration. Among several such units, only `found_in_unit` counts.
    fn host_service(&self, launch: &Launch, found_in_unit: Option<&str>) -> Option<BrokerService> {
        let config = real_path(&launch.config);
        let unit_launches = self.found.iter().filter(|other| other.pid.is_none() && other.unit.is_some());
        let units: Vec<&Launch> = unit_launches.filter(|other| real_path(&other.config) == config).collect();
        let found_in = units.iter().find(|other| other.unit.as_deref() == found_in_unit);
        let unit = if units.len() == 1 { units.first() } else { found_in };
        // Prefer a supervisord program if there is no unit, or only a disabled one that a package has installed.
        if unit.is_none_or(|unit| unit.certainty == LaunchCertainty::Packaged)
            && let Some(program) = self.program_of(&config)
        {
            return Some(BrokerService::Supervisord(program));
        }
        // A unit whose configuration is unknown counts only if the broker was found in it.
        let without_config = self.units_without_config.iter().find(|name| Some(name.as_str()) == found_in_unit);
        let name = without_config.cloned().or_else(|| unit?.unit.clone());
        name.or_else(|| snap_unit(&self.root, &config)).map(BrokerService::Systemd)
    }

    fn program_of(&self, config: &Path) -> Option<SupervisedProgram> {
        let mut programs = protected_programs(&self.root);
        programs.retain(|program| program.configs.iter().any(|path| real_path(path) == config));
        programs.dedup();
        if programs.len() == 1 { programs.pop() } else { None }
    }
}

/// Returns the supervisord programs from the files that no other user can change. Returns none if others can change
/// a `supervisord.conf`.
fn protected_programs(root: &Path) -> Vec<SupervisedProgram> {
    let files = SUPERVISORD_FILES.iter().flat_map(|pattern| expand_glob(root, pattern, &mut Vec::new()));
    let (files, unprotected): (Vec<_>, Vec<_>) = files.partition(|file| is_protected(file));
    // supervisorctl loads the code that its main configuration names.
    if unprotected.iter().any(|file| file.ends_with("supervisord.conf") && file.exists()) {
        return Vec::new();
    }
    SupervisedProgram::all_in(&files)
}

/// Returns the file with the output of `program`, if Kafka has logged to it.
fn console_log(program: &SupervisedProgram) -> Option<PathBuf> {
    let file = program.output_file.as_ref().filter(|file| file.is_file())?;
    LastRun::read(file).ok()?.map(|_| file.clone())
}

pub(super) fn console_log_of_process(pid: u32) -> Option<PathBuf> {
    let environment = read_nul_separated(Path::new(&format!("/proc/{pid}/environ")));
    let name = environment.iter().find_map(|variable| variable.strip_prefix("SUPERVISOR_PROCESS_NAME="))?;
    let mut programs = protected_programs(Path::new("/"));
    programs.retain(|program| program.name.rsplit(':').next() == Some(name));
    programs.dedup();
    match programs.as_slice() {
        [only] => console_log(only),
        _ => None,
    }
}
