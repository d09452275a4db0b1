//! Builds the `Launch` (how a broker is started) for a container of Docker or Podman (the *engine*), or for a pod.
//!
//! To *enter* a container means that krescue translates paths and host names as the broker sees them, for the rest of
//! this process. `Pod::current()` is set only if `kubectl krescue` runs this process inside the broker's pod.

use std::cmp::Reverse;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock};

use nix::unistd::{Gid, getegid, geteuid, getgroups};

use super::docker::{ContainerStorage, DockerContainer};
use super::files::ContainerFiles;
use super::image::{IdleContainer, setting_of_variable};
use super::inventory::{has_engine, volumes_of};
use super::service::console_log_of_process;
use super::{Launch, LaunchCertainty, Launches};
use crate::client::{Address, network};
use crate::disk::{ContainerDirs, dirs_mounted_by_containers, refuse_links_below};
use crate::host::BrokerCandidate;
use crate::host::pod::Pod;
use crate::observe::container_engine::ContainerEngine;
use crate::observe::{read_small_text, server_log_of};
use crate::plan::preflight::{ClusterIdTrace, StartupUser};
use crate::settings::BrokerConfig;
use crate::terms::Order;

/// The server logs in the images, for a logging driver of Docker that keeps no file.
const IMAGE_LOGS: [&str; 3] =
    ["/opt/kafka/logs/server.log", "/opt/bitnami/kafka/logs/server.log", "/var/log/kafka/server.log"];

// The fields of a line of `/etc/passwd` or `/etc/group`.
const NAME_FIELD: usize = 0;
const ID_FIELD: usize = 2;
/// The primary group of a user, or the members of a group.
const GROUP_FIELD: usize = 3;

/// The files of the container whose broker this process talks to.
static ENTERED_CONTAINER: RwLock<Option<ContainerFiles>> = RwLock::new(None);

/// An anonymous volume that no container uses. A removed container may have left one of the broker's log dirs in it.
#[derive(Debug)]
pub(crate) struct OrphanedVolume {
    pub(crate) name: String,
    /// The volume's directory on this host. `log_dir` is where the log dir would be below it.
    pub(crate) dir: PathBuf,
    pub(crate) log_dir: PathBuf,
    /// Where a container would mount it.
    pub(crate) mount_point: PathBuf,
}

/// Returns a launch that translates the paths of the entered container. Kafka's responses name log dirs by their
/// paths inside the container.
pub(crate) fn entered_container() -> Launch {
    let files = ENTERED_CONTAINER.read().unwrap_or_else(PoisonError::into_inner).clone();
    Launch { container_files: files, ..Launch::default() }
}

/// Makes this process use the names and paths of the container of `candidate`. Returns whether it has one.
pub(crate) fn enter_container_of(candidate: &BrokerCandidate) -> bool {
    let launch = Launches::container_of(candidate).unwrap_or_default();
    launch.enter_container(candidate);
    launch.is_in_container()
}

/// Returns the server log that process `pid` has open, or else the output that its engine or supervisor keeps.
pub(crate) fn server_log_of_process(pid: u32) -> io::Result<Option<PathBuf>> {
    let engine_output = || DockerContainer::of_process(Path::new("/"), pid)?.output_file();
    let output = || Pod::current().map(Pod::server_log).or_else(engine_output).filter(|file| file.is_file());
    Ok(server_log_of(Path::new("/proc"), pid)?.or_else(output).or_else(|| console_log_of_process(pid)))
}

impl Launches {
    /// Adds the containers in which no broker process is visible.
    pub(super) fn add_idle_containers(&mut self) {
        let mut idle = DockerContainer::all(&self.root, &mut self.notes);
        let has_broker =
            |id: &str| self.found.iter().flat_map(|launch| &launch.docker_container).any(|busy| busy.id == id);
        idle.retain(|container| container.is_kafka() && !has_broker(&container.id));
        // Put starting containers first, then the most recently stopped, because an older one may have the same volume.
        idle.order_by_cached_key(|container| Reverse((container.is_starting(), container.state.finished_at())));
        let pod = if self.found.is_empty() { Pod::current() } else { None };
        for launch in idle.into_iter().map(idle_container_launch).chain(pod.and_then(idle_pod_launch)) {
            // An empty path means an unknown configuration. A settings prefix (`KAFKA_`) still shows a broker.
            if !launch.config.as_os_str().is_empty() {
                self.found.push(launch);
            } else if launch.pod.is_some() || launch.settings_prefix().is_some() {
                self.containers_without_config.push(launch);
            }
        }
    }

    /// Returns the launch of the container that has the log dirs of `candidate`, however that was found.
    ///
    /// A container whose configuration is unknown counts only if it is the only one that mounts one of the log dirs.
    pub(in crate::host) fn container_of(candidate: &BrokerCandidate) -> Option<Launch> {
        let root = Path::new("/");
        if Pod::current().is_none() && !has_engine(root) {
            return None;
        }
        let mut launches = Self::find_running(root);
        launches.add_idle_containers();
        let dirs = candidate.real_log_dirs();
        let has_dirs = |launch: &Launch| {
            let other = launch.read_candidate(BrokerConfig::read_leniently);
            other.is_ok_and(|other| !other.real_log_dirs().is_disjoint(&dirs))
        };
        let mounts_dirs = |launch: &Launch| {
            launch.container_files.as_ref().is_some_and(|files| dirs.iter().any(|dir| files.is_in_mount(dir)))
        };
        let mut configured = launches.found.into_iter().filter(|launch| launch.pod.is_some() || has_dirs(launch));
        let mut unconfigured = launches.containers_without_config.into_iter().filter(mounts_dirs);
        let only_unconfigured = || {
            let first = unconfigured.next()?;
            unconfigured.next().is_none().then_some(first)
        };
        configured.next().or_else(only_unconfigured).filter(Launch::is_in_container)
    }

    pub(in crate::host) fn container_name(&self, pid: u32) -> Option<&str> {
        Some(self.found.iter().find(|launch| launch.pid == Some(pid))?.docker_container.as_ref()?.name())
    }

    /// Returns the volumes of the containers whose configuration is unknown.
    pub(in crate::host) fn unconfigured_volumes(&self) -> Vec<PathBuf> {
        let mounts = self
            .containers_without_config
            .iter()
            .flat_map(|launch| &launch.container_files)
            .flat_map(|files| &files.mounts);
        mounts.map(|(_, on_host)| on_host.clone()).collect()
    }
}

/// Returns the launch of a container in which no broker is running. The search for brokers accepts it only if a log dir
/// has a `meta.properties`, or if it may be in use.
fn idle_container_launch(container: DockerContainer) -> Launch {
    let files = ContainerFiles { mounts: container.mounts(), layers: container.layers().unwrap_or_default() };
    let server_logs = match container.log_file() {
        Some(file) => vec![file.to_owned()],
        None => IMAGE_LOGS.iter().map(|log| files.on_host(Path::new(log))).filter(|log| log.is_file()).collect(),
    };
    let idle = IdleContainer {
        writable_layer: files.layers.first().cloned(),
        files,
        command: container.command(),
        variables: container.variables(),
        derived_path: container.home.join("variables"),
    };
    let launch = idle.into_launch(format!("container {}", container.name()));
    // A broker has variables such as `KAFKA_LOG_DIRS`. Other containers of a Kafka image run its tools.
    let is_broker = launch.settings_prefix().is_some();
    // A log dir on a volume that is not mounted looks as if it had never been used.
    let may_be_in_use = container.is_starting() || container.volumes().any(|(_, volume)| volume.needs_mount());
    let certainty = if is_broker && may_be_in_use { LaunchCertainty::Intended } else { LaunchCertainty::Possible };
    Launch { certainty, server_logs, docker_container: Some(container), ..launch }
}

/// Returns the launch of the broker in `pod`. It uses krescue's own files and variables, because `kubectl krescue`
/// gives krescue's container the broker's image and variables.
fn idle_pod_launch(pod: &'static Pod) -> Option<Launch> {
    let variables =
        std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let launch = pod.with_spec(|spec| {
        let idle = IdleContainer {
            files: ContainerFiles { mounts: pod.mounts(spec), layers: vec!["/".into()] },
            writable_layer: None,
            command: spec.command(),
            variables: variables.collect(),
            derived_path: pod.dir.join("variables"),
        };
        Some(idle.into_launch(format!("pod {}", spec.name)))
    })?;
    Some(Launch { certainty: LaunchCertainty::Intended, server_logs: vec![pod.server_log()], pod: Some(pod), ..launch })
}

impl Launch {
    /// Attaches the pod or the engine's container to the launch of a running broker, and replaces its paths with ones
    /// that still exist after the container stops. `None` only means that there was no more to add.
    pub(super) fn attach_container(&mut self, root: &Path) -> Option<()> {
        self.pod = Pod::current();
        self.server_logs.extend(self.pod.map(Pod::server_log));
        let config_inside = self.as_seen_by_broker(&self.config);
        let files = self.container_files.as_mut()?;
        let container = self.docker_container.insert(DockerContainer::of_process(root, self.pid?)?);
        self.server_logs.extend(container.log_file().filter(|file| file.is_file()).map(Path::to_owned));
        // The engine unmounts a volume with `o=bind` at a stop, so its files are named by their own directory.
        for (point, dir) in container.volumes().filter_map(|(point, volume)| Some((point, volume.bound_dir()?))) {
            files.mounts.retain(|(other, _)| other != point);
            files.mounts.push((point.to_owned(), dir.to_owned()));
            self.config = files.on_host(&config_inside);
        }
        // Docker unmounts the container's root at a stop. The file in the writable layer stays, and can be read then.
        let mut layers = container.layers()?;
        layers.truncate(1);
        let writable = ContainerFiles { mounts: Vec::new(), layers };
        let lasting_config = writable.on_host(&config_inside);
        if read_small_text(&lasting_config).ok()? == read_small_text(&self.config).ok()? {
            self.config = lasting_config;
            files.layers.extend(writable.layers);
        }
        Some(())
    }

    /// Makes this process use the container's network and paths, and refuse the symlinks in its volumes.
    pub(super) fn enter_container(&self, candidate: &BrokerCandidate) {
        let route = |container: DockerContainer| -> network::ContainerRouter {
            Arc::new(move |host, port| container.network_path_to(host, port))
        };
        network::set_router(self.docker_container.clone().map(route));
        ENTERED_CONTAINER.write().unwrap_or_else(PoisonError::into_inner).clone_from(&self.container_files);
        self.distrust_links(&candidate.broker);
    }

    /// Keeps root from following the links in the volumes that have the log dirs of `broker`.
    pub(super) fn distrust_links(&self, broker: &BrokerConfig) {
        let files = if self.pod.is_none() { self.container_files.as_ref() } else { None };
        let places = files.map_or_default(ContainerFiles::dir_mappings);
        let is_volume = |dir: &Path| {
            dir.ends_with("_data") && dir.ancestors().nth(2).is_some_and(|ancestor| ancestor.ends_with("volumes"))
        };
        for dir in broker.log_and_metadata_dirs().flat_map(|dir| dir.ancestors()) {
            // A volume outlasts its container.
            if places.iter().any(|(_, on_host)| on_host == dir) || is_volume(dir) {
                refuse_links_below(dir);
            }
        }
    }

    /// Checks whether krescue reaches `address` over the same network as the broker. Only then does a failed connection
    /// show that the broker would fail too.
    pub(crate) fn shares_route_to(&self, address: &Address) -> bool {
        let shares_network = self.pod.is_some()
            || self.docker_container.as_ref().is_some_and(|container| container.is_on_network("host"));
        !self.is_in_container() || shares_network || network::is_routed_to_container(address)
    }

    /// Returns the name and the mount point of each volume that the engine mounts only while it is in use.
    pub(crate) fn volumes_to_mount(&self) -> impl Iterator<Item = (&str, &Path)> {
        let volumes = self.docker_container.iter().flat_map(DockerContainer::volumes).map(|(_, volume)| volume);
        volumes.filter(|volume| volume.needs_mount()).map(|volume| (volume.name.as_str(), volume.mount_point.as_path()))
    }

    /// Returns the words of a command that keeps `volume` mounted for a day, without starting the broker.
    pub(crate) fn mount_command(&self, volume: &str) -> Option<(ContainerEngine, Vec<String>)> {
        let container = self.docker_container.as_ref()?;
        let program = container.engine.program();
        let mount = format!("{volume}:/volume");
        let image = container.name_and_image().image;
        let words = [program, "run", "-d", "--rm", "-v", &mount, "--entrypoint", "sleep", &image, "86400"];
        Some((container.engine, words.map(str::to_owned).into()))
    }

    pub(crate) fn variable_for_setting(&self, key: &str) -> Option<&String> {
        let prefix = self.settings_prefix()?;
        self.variables.keys().find(|name| setting_of_variable(name, prefix).is_some_and(|named_key| named_key == key))
    }

    /// Returns the cluster ids with which the usual images format their log dirs.
    pub(crate) fn cluster_id_variables(&self) -> Vec<ClusterIdTrace> {
        if !self.is_in_container() {
            return Vec::new();
        }
        let trace = |name: &str| {
            let cluster_id = self.variables.get(name).filter(|id| !id.is_empty())?.clone();
            Some(ClusterIdTrace { cluster_id, incarnation: None, source: format!("the container's {name}") })
        };
        ["CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID"].into_iter().filter_map(trace).collect()
    }

    /// Returns the container's user, unless that is root: a start script that begins as root may change to any other.
    pub(crate) fn container_user(&self) -> Option<StartupUser> {
        let (uid, gids) = match self.pod.map(Pod::user_and_groups) {
            Some(Some((uid, gids))) if uid != geteuid().as_raw() => (uid, gids),
            // `kubectl krescue` gives krescue the broker's image and security context, and so also its groups.
            Some(_) => {
                (geteuid().as_raw(), [getegid()].into_iter().chain(getgroups().ok()?).map(Gid::as_raw).collect())
            }
            None => self.docker_user()?,
        };
        let source = "the user of the container".to_owned();
        (uid != 0).then(|| StartupUser { uid, gids, name: uid.to_string(), source })
    }

    /// Returns the uid and the gids of a Docker or Podman container, the primary group first. Names are looked up in
    /// the container's own `/etc/passwd` and `/etc/group`.
    fn docker_user(&self) -> Option<(u32, Vec<u32>)> {
        let (option, added_groups) = self.docker_container.as_ref()?.user_and_groups();
        let (user, group) = option.split_once(':').map_or((option, None), |(user, group)| (user, Some(group)));
        let [users, groups] = ["/etc/passwd", "/etc/group"]
            .map(|file| read_small_text(&self.on_host(Path::new(file))).unwrap_or_default());
        let user_line = account_line(&users, user);
        let user_name = user_line.and_then(|line| field(line, NAME_FIELD));
        let primary = group.or_else(|| field(user_line?, GROUP_FIELD)).unwrap_or("0");
        let has_user = |members: &str| members.split(',').any(|member| Some(member) == user_name);
        let memberships = groups.lines().filter(|line| field(line, GROUP_FIELD).is_some_and(has_user));
        let listed = memberships.filter_map(|line| field(line, ID_FIELD));
        let names = [primary].into_iter().chain(listed).chain(added_groups.iter().map(String::as_str));
        Some((account_id(&users, user)?, names.filter_map(|name| account_id(&groups, name)).collect()))
    }

    /// Returns the unused anonymous volumes, which a removed container may have had for one of `log_dirs`.
    pub(crate) fn orphaned_volumes(&self, log_dirs: &[PathBuf]) -> Vec<OrphanedVolume> {
        let Some(container) = &self.docker_container else { return Vec::new() };
        let others = container.other_containers();
        let mut volumes = volumes_of(container.engine, &container.root, &mut Vec::new());
        volumes.retain(|volume| {
            volume.has_generated_name() && !others.iter().chain([container]).any(|user| user.has_volume(&volume.name))
        });
        let mut found = Vec::new();
        for inside in log_dirs.iter().map(|dir| self.as_seen_by_broker(dir)) {
            let mount_point = match container.storage_of(&inside) {
                ContainerStorage::Volume { mount_point, .. } => mount_point,
                ContainerStorage::Layer | ContainerStorage::Memory | ContainerStorage::HostDir => inside.clone(),
            };
            let below = inside.strip_prefix(&mount_point).unwrap_or(Path::new(""));
            found.extend(volumes.iter().map(|volume| OrphanedVolume {
                name: volume.name.clone(),
                dir: volume.dir().to_owned(),
                log_dir: volume.dir().join(below).components().collect(),
                mount_point: mount_point.clone(),
            }));
        }
        found
    }

    /// Separates the broker's directories on the volume at `mount_point` from those of other containers. The paths in
    /// `log_dirs` must have no links.
    pub(crate) fn container_data(&self, mount_point: &Path, log_dirs: &[PathBuf]) -> ContainerDirs {
        let mut own = log_dirs.to_vec();
        own.extend(self.server_logs.iter().filter_map(|file| file.parent()?.canonicalize().ok()));
        if let Some(files) = &self.container_files {
            own.extend(files.mounts.iter().map(|(_, on_host)| on_host.clone()));
            // The other layers are those of the image.
            own.extend(files.layers.first().cloned());
        }
        let mut mounted = dirs_mounted_by_containers(mount_point);
        // Only its engine knows the mounts of a stopped container.
        for container in DockerContainer::all(Path::new("/"), &mut Vec::new()) {
            mounted.extend(container.mounts().into_iter().map(|(_, on_host)| on_host));
        }
        ContainerDirs::new(own, mounted)
    }
}

/// Returns the line of `/etc/passwd` or `/etc/group` with this name or id.
fn account_line<'a>(table: &'a str, name: &str) -> Option<&'a str> {
    table.lines().find(|line| [field(line, NAME_FIELD), field(line, ID_FIELD)].contains(&Some(name)))
}

fn account_id(table: &str, name: &str) -> Option<u32> {
    name.parse().ok().or_else(|| field(account_line(table, name)?, ID_FIELD)?.parse().ok())
}

fn field(line: &str, index: usize) -> Option<&str> {
    line.split(':').nth(index)
}
