//! Finds the service that starts and stops a broker: a systemd unit, a supervisord program, a container or a pod.
//!
//! krescue may run as root and passes the service's name to its manager, so the name must come from that manager's own
//! files. The cgroup of a process is not enough: it may be that of cron, of supervisord, or of a unit that the broker's
//! user has named.
//!
//! A `Launch` is one way in which a broker is started, and `Launches` has all that were found on this host.

use std::path::{Path, PathBuf};

use super::docker::DockerContainer;
use super::installation::{expand, snap_unit};
use super::{Launch, Launches, Standing};
use crate::host::candidate::real_path;
use crate::host::pod::Pod;
use crate::observe::container_engine::ContainerEngine;
use crate::observe::process::words_in;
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
    launch.server_logs.extend(
        launch.docker.as_ref().filter(|container| container.log_file().is_none()).and_then(DockerContainer::output),
    );
    launch.service = launch.pod.map(BrokerService::Pod);
    let Some(names) = launch.docker.as_ref().map(DockerContainer::names).or_else(|| launch.last_container.clone())
    else {
        return;
    };
    // Use the container's unit only if it can act on the container as it is now, because systemd ignores the stop
    // of an inactive unit and the start of an active one. Otherwise Docker or Podman is the service.
    let is_running = launch.docker.as_ref().is_some_and(|container| container.pid().is_some());
    launch.container_unit = ContainerUnit::of(root, &names).filter(|unit| match unit.is_active {
        Some(true) => is_running || !unit.outlasts_container,
        Some(false) => !is_running,
        None => true,
    });
    let unit = launch.container_unit.as_ref().map(|unit| BrokerService::Systemd(unit.name.clone()));
    let container = launch.docker.as_ref().map(|container| BrokerService::Container(container.engine, names.name));
    launch.service = unit.or(container).filter(BrokerService::has_plain_name);
}

impl Launches {
    /// Sets the service of `launch`. `seen_unit` is the unit in which the broker was found.
    pub(super) fn add_service(&self, launch: &mut Launch, seen_unit: Option<&str>) {
        add_container_service(launch, &self.root);
        if launch.docker.is_none() && launch.service.is_none() {
            launch.service = self.on_host(launch, seen_unit).filter(BrokerService::has_plain_name);
        }
        // A broker that logs only to its console has no other server log.
        if let Some(BrokerService::Supervisord(program)) = &launch.service
            && !launch.server_logs.iter().any(|log| log.is_file())
        {
            launch.server_logs.splice(0..0, console_log(program));
        }
    }

    /// Returns the service of a broker outside a container: the unit or the supervisord program that starts the same
    /// configuration. Among several such units, only `seen_unit` counts.
    fn on_host(&self, launch: &Launch, seen_unit: Option<&str>) -> Option<BrokerService> {
        let config = real_path(&launch.config);
        let defined = self.found.iter().filter(|other| other.pid.is_none() && other.unit.is_some());
        let ours: Vec<&Launch> = defined.filter(|other| real_path(&other.config) == config).collect();
        let seen = ours.iter().find(|other| other.unit.as_deref() == seen_unit);
        let unit = if ours.len() == 1 { ours.first() } else { seen };
        // Prefer a supervisord program if there is no unit, or only a disabled one that a package has installed.
        if unit.is_none_or(|unit| unit.standing == Standing::Packaged)
            && let Some(program) = self.program_of(&config)
        {
            return Some(BrokerService::Supervisord(program));
        }
        // `unclear_units` start a broker with an unknown configuration. One counts if the broker was found in it.
        let unclear = self.unclear_units.iter().find(|name| Some(name.as_str()) == seen_unit);
        let name = unclear.cloned().or_else(|| unit?.unit.clone());
        name.or_else(|| snap_unit(&self.root, &config)).map(BrokerService::Systemd)
    }

    fn program_of(&self, config: &Path) -> Option<SupervisedProgram> {
        let mut programs = programs(&self.root);
        programs.retain(|program| program.configs.iter().any(|path| real_path(path) == config));
        programs.dedup();
        if programs.len() == 1 { programs.pop() } else { None }
    }
}

/// Returns the supervisord programs from the files that no other user can change. Returns none if others can change
/// a `supervisord.conf`.
fn programs(root: &Path) -> Vec<SupervisedProgram> {
    let files = SUPERVISORD_FILES.iter().flat_map(|pattern| expand(root, pattern, &mut Vec::new()));
    let (files, open): (Vec<_>, Vec<_>) = files.partition(|file| is_protected(file));
    // supervisorctl loads the code that its main configuration names.
    if open.iter().any(|file| file.ends_with("supervisord.conf") && file.exists()) {
        return Vec::new();
    }
    SupervisedProgram::all_in(&files)
}

/// Returns the file with the output of `program`, if Kafka has logged to it.
fn console_log(program: &SupervisedProgram) -> Option<PathBuf> {
    let file = program.output.as_ref()?;
    if !file.is_file() {
        return None;
    }
    LastRun::read(file).ok()?.map(|_| file.clone())
}

/// Returns the `console_log` of the process `pid`, if supervisord has started it.
pub(super) fn console_log_of_process(pid: u32) -> Option<PathBuf> {
    let environment = words_in(Path::new(&format!("/proc/{pid}/environ")));
    let name = environment.iter().find_map(|variable| variable.strip_prefix("SUPERVISOR_PROCESS_NAME="))?;
    let mut programs = programs(Path::new("/"));
    programs.retain(|program| program.name.rsplit(':').next() == Some(name));
    programs.dedup();
    match programs.as_slice() {
        [only] => console_log(only),
        _ => None,
    }
}
