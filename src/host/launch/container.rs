//! Builds the `Launch` of a broker in a Docker or Podman container, or in a Kubernetes pod.
//!
//! A *launch* is how a broker is started: its configuration, variables, jars and server log. The *engine* is Docker or
//! Podman, and a *candidate* is a broker's configuration as krescue found it. To *enter* a container means that krescue
//! translates paths and host names as the broker sees them, for the rest of this process.

use std::cmp::Reverse;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock};

use nix::unistd::{Gid, getegid, geteuid, getgroups};

use super::docker::{ContainerStorage, DockerContainer};
use super::files::ContainerFiles;
use super::image::{IdleContainer, key_of};
use super::inventory::{has_engine, volumes_of};
use super::service::console_log_of_process;
use super::{Launch, Launches, Standing};
use crate::client::{Address, network};
use crate::disk::{ContainerData, dirs_mounted_by_containers, refuse_links_below};
use crate::host::BrokerCandidate;
use crate::host::pod::Pod;
use crate::observe::container_engine::ContainerEngine;
use crate::observe::{read_text, server_log_of};
use crate::plan::preflight::{ClusterIdTrace, StartupUser};
use crate::settings::BrokerConfig;
use crate::terms::Order;

/// The server logs in the images, for a logging driver of Docker that keeps no file.
const IMAGE_LOGS: [&str; 3] =
    ["/opt/kafka/logs/server.log", "/opt/bitnami/kafka/logs/server.log", "/var/log/kafka/server.log"];

/// The files of the container whose broker this process talks to.
static ENTERED: RwLock<Option<ContainerFiles>> = RwLock::new(None);

/// An anonymous volume that no container uses. A removed container may have left one of the broker's log dirs in it.
#[derive(Debug)]
pub(crate) struct LeftVolume {
    pub(crate) name: String,
    /// The volume's directory on this host. `log_dir` is where the log dir would be below it.
    pub(crate) dir: PathBuf,
    pub(crate) log_dir: PathBuf,
    /// Where a container would mount it.
    pub(crate) mount_point: PathBuf,
}

/// Returns a launch that translates the paths of the container in `ENTERED`. Kafka's responses name log dirs by their
/// paths inside the container.
pub(crate) fn entered() -> Launch {
    Launch { container: ENTERED.read().unwrap_or_else(PoisonError::into_inner).clone(), ..Launch::default() }
}

/// Makes this process use the names and paths of the container of `candidate`. Returns whether it has one.
pub(crate) fn enter_container_of(candidate: &BrokerCandidate) -> bool {
    let launch = Launches::container_of(candidate).unwrap_or_default();
    launch.enter(candidate);
    launch.is_in_container()
}

/// Returns the server log that process `pid` has open, or else the file in which its engine or supervisor keeps its output.
pub(crate) fn log_of_process(pid: u32) -> io::Result<Option<PathBuf>> {
    let of_docker = || DockerContainer::of_process(Path::new("/"), pid)?.output();
    let output = || Pod::of_session().map(Pod::server_log).or_else(of_docker).filter(|file| file.is_file());
    Ok(server_log_of(Path::new("/proc"), pid)?.or_else(output).or_else(|| console_log_of_process(pid)))
}

impl Launches {
    /// Adds the containers in which no broker process is visible.
    pub(super) fn add_idle_containers(&mut self) {
        let mut docker = DockerContainer::all(&self.root, &mut self.notes);
        docker.retain(|container| {
            container.is_kafka()
                && self.found.iter().flat_map(|launch| &launch.docker).all(|busy| busy.id != container.id)
        });
        // Put starting containers first, then the most recently stopped, because an older one may have the same volume.
        docker.order_by_cached_key(|container| Reverse((container.is_starting(), container.state.finished_at())));
        let pod = if self.found.is_empty() { Pod::of_session() } else { None };
        for launch in docker.into_iter().map(of_docker).chain(pod.and_then(of_pod)) {
            if !launch.config.as_os_str().is_empty() {
                self.found.push(launch);
            } else if launch.pod.is_some() || launch.settings_prefix().is_some() {
                self.unconfigured.push(launch);
            }
        }
    }

    /// Returns the launch of the container that has the log dirs of `candidate`, however that was found.
    ///
    /// A container whose configuration is unknown counts only if it is the only one that mounts one of the log dirs.
    pub(in crate::host) fn container_of(candidate: &BrokerCandidate) -> Option<Launch> {
        let root = Path::new("/");
        if Pod::of_session().is_none() && !has_engine(root) {
            return None;
        }
        let mut launches = Self::of_processes(root);
        launches.add_idle_containers();
        let dirs = candidate.real_log_dirs();
        let has_dirs = |launch: &Launch| {
            let other = launch.candidate(BrokerConfig::read_leniently_in);
            other.is_ok_and(|other| !other.real_log_dirs().is_disjoint(&dirs))
        };
        let mounts_dirs = |launch: &Launch| {
            launch.container.as_ref().is_some_and(|files| dirs.iter().any(|dir| files.is_mounted(dir)))
        };
        let mut configured = launches.found.into_iter().filter(|launch| launch.pod.is_some() || has_dirs(launch));
        let mut others = launches.unconfigured.into_iter().filter(mounts_dirs);
        let only_other = || {
            let first = others.next()?;
            others.next().is_none().then_some(first)
        };
        configured.next().or_else(only_other).filter(Launch::is_in_container)
    }

    pub(in crate::host) fn container_name(&self, pid: u32) -> Option<&str> {
        Some(self.found.iter().find(|launch| launch.pid == Some(pid))?.docker.as_ref()?.name())
    }

    /// Returns the volumes of the containers whose configuration is unknown.
    pub(in crate::host) fn unconfigured_volumes(&self) -> Vec<PathBuf> {
        let mounts = self.unconfigured.iter().flat_map(|launch| &launch.container).flat_map(|files| &files.mounts);
        mounts.map(|(_, on_host)| on_host.clone()).collect()
    }
}

/// Returns the launch of a container in which no broker is running. The search for brokers normally accepts it only if
/// a log dir has a `meta.properties` (`Standing::Possible`). A broker that is starting, or whose volumes are not
/// mounted, is accepted anyway (`Standing::Intended`).
fn of_docker(found: DockerContainer) -> Launch {
    let files = ContainerFiles::new(found.mounts(), found.layers().unwrap_or_default());
    let server_logs = match found.log_file() {
        Some(file) => vec![file.to_owned()],
        None => IMAGE_LOGS.iter().map(|log| files.on_host(Path::new(log))).filter(|log| log.is_file()).collect(),
    };
    let idle = IdleContainer {
        written: files.layers.first().cloned(),
        files,
        command: found.command(),
        variables: found.variables(),
        derived_path: found.home.join("variables"),
    };
    let launch = idle.launch(format!("container {}", found.name()));
    // Other containers of a Kafka image run its tools.
    let is_broker = launch.settings_prefix().is_some();
    // A log dir on a volume that is not mounted looks as if it had never been used.
    let may_be_in_use = found.is_starting() || found.volumes().any(|(_, volume)| volume.needs_mount());
    let standing = if is_broker && may_be_in_use { Standing::Intended } else { Standing::Possible };
    Launch { standing, server_logs, docker: Some(found), ..launch }
}

/// Returns the launch of the broker in `pod`. It uses krescue's own files and variables, because `kubectl krescue`
/// gives krescue's container the broker's image and variables.
fn of_pod(pod: &'static Pod) -> Option<Launch> {
    let variables =
        std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let launch = pod.read(|spec| {
        let idle = IdleContainer {
            files: ContainerFiles::new(pod.mounts(spec), vec!["/".into()]),
            written: None,
            command: spec.command(),
            variables: variables.collect(),
            derived_path: pod.dir.join("variables"),
        };
        Some(idle.launch(format!("pod {}", spec.name)))
    })?;
    Some(Launch { standing: Standing::Intended, server_logs: vec![pod.server_log()], pod: Some(pod), ..launch })
}

impl Launch {
    /// Attaches the pod or the engine's container to the launch of a running broker, and replaces its paths with ones
    /// that still exist after the container stops. `None` only means that there was no more to add.
    pub(super) fn add_engine(&mut self, root: &Path) -> Option<()> {
        self.pod = Pod::of_session();
        self.server_logs.extend(self.pod.map(Pod::server_log));
        let inside = self.as_seen_by_broker(&self.config);
        let files = self.container.as_mut()?;
        let found = self.docker.insert(DockerContainer::of_process(root, self.pid?)?);
        self.server_logs.extend(found.log_file().filter(|file| file.is_file()).map(Path::to_owned));
        // The engine unmounts a volume with `o=bind` at a stop, so its files are named by their own directory.
        for (point, dir) in found.volumes().filter_map(|(point, volume)| Some((point, volume.bound_dir()?))) {
            files.mounts.retain(|(other, _)| other != point);
            files.mounts.push((point.to_owned(), dir.to_owned()));
            self.config = files.on_host(&inside);
        }
        // Docker unmounts the container's root at a stop. The file in the writable layer stays, so the broker is found again.
        let mut layers = found.layers()?;
        layers.truncate(1);
        let writable = ContainerFiles::new(Vec::new(), layers);
        let lasting = writable.on_host(&inside);
        if read_text(&lasting).ok()? == read_text(&self.config).ok()? {
            self.config = lasting;
            files.layers.extend(writable.layers);
        }
        Some(())
    }

    /// Makes this process use the container's network and paths, and refuse the symlinks in its volumes.
    pub(super) fn enter(&self, candidate: &BrokerCandidate) {
        let route =
            |container: DockerContainer| -> network::Router { Arc::new(move |host, port| container.route(host, port)) };
        network::set_router(self.docker.clone().map(route));
        ENTERED.write().unwrap_or_else(PoisonError::into_inner).clone_from(&self.container);
        self.distrust_links(&candidate.broker);
    }

    /// Keeps root from following the links in the volumes that have the log dirs of `broker`.
    pub(super) fn distrust_links(&self, broker: &BrokerConfig) {
        let files = if self.pod.is_none() { self.container.as_ref() } else { None };
        let places = files.map_or_default(ContainerFiles::places);
        let is_volume = |dir: &Path| {
            dir.ends_with("_data") && dir.ancestors().nth(2).is_some_and(|ancestor| ancestor.ends_with("volumes"))
        };
        for dir in broker.all_dirs().flat_map(|dir| dir.ancestors()) {
            // A volume outlasts its container.
            if places.iter().any(|place| place.1 == dir) || is_volume(dir) {
                refuse_links_below(dir);
            }
        }
    }

    /// Checks whether krescue reaches `address` over the same network as the broker. Only then does a failed connection
    /// show that the broker would fail too.
    pub(crate) fn reaches_alike(&self, address: &Address) -> bool {
        let shares_network =
            self.pod.is_some() || self.docker.as_ref().is_some_and(|container| container.is_on("host"));
        !self.is_in_container() || shares_network || network::is_routed(address)
    }

    /// Returns the names and the mount points of the container's volumes that its engine mounts only while they are in use.
    pub(crate) fn volumes_to_mount(&self) -> impl Iterator<Item = (&str, &Path)> {
        let volumes = self.docker.iter().flat_map(DockerContainer::volumes).map(|(_, volume)| volume);
        volumes.filter(|volume| volume.needs_mount()).map(|volume| (volume.name.as_str(), volume.mount_point.as_path()))
    }

    /// Returns the words of a command that keeps `volume` mounted, without starting the broker.
    pub(crate) fn mount_command(&self, volume: &str) -> Option<(ContainerEngine, Vec<String>)> {
        let container = self.docker.as_ref()?;
        let program = container.engine.program();
        let mount = format!("{volume}:/volume");
        let image = container.names().image;
        let words = [program, "run", "-d", "--rm", "-v", &mount, "--entrypoint", "sleep", &image, "86400"];
        Some((container.engine, words.map(str::to_owned).into()))
    }

    /// Returns the container's variable that sets `key`.
    pub(crate) fn variable_of(&self, key: &str) -> Option<&String> {
        let prefix = self.settings_prefix()?;
        self.variables.keys().find(|name| key_of(name, prefix).is_some_and(|named_key| named_key == key))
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

    /// Returns the user of the container. A start script that begins as root may change to any other.
    pub(crate) fn container_user(&self) -> Option<StartupUser> {
        let (uid, gids) = match self.pod {
            Some(pod)
                if let Some((uid, gids)) = pod.run_as()
                    && uid != geteuid().as_raw() =>
            {
                (uid, gids)
            }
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
        let (given, added) = self.docker.as_ref()?.user();
        let (user, group) = given.split_once(':').map_or((given, None), |(user, group)| (user, Some(group)));
        let [users, groups] =
            ["/etc/passwd", "/etc/group"].map(|file| read_text(&self.on_host(Path::new(file))).unwrap_or_default());
        let id = |table: &str, name: &str| name.parse().ok().or_else(|| field(account(table, name)?, 2)?.parse().ok());
        let own = account(&users, user);
        let primary = group.or_else(|| field(own?, 3)).unwrap_or("0");
        let is_member = |line: &&str| {
            field(line, 3).is_some_and(|list| {
                list.split(',').any(|member| Some(member) == own.and_then(|user_line| field(user_line, 0)))
            })
        };
        let listed = groups.lines().filter(is_member).filter_map(|line| field(line, 2));
        let names = [primary].into_iter().chain(listed).chain(added.iter().map(String::as_str));
        Some((id(&users, user)?, names.filter_map(|name| id(&groups, name)).collect()))
    }

    /// Returns the unused anonymous volumes, which a removed container may have had for one of `log_dirs`.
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
                ContainerStorage::Volume { mount_point, .. } => mount_point,
                ContainerStorage::Layer | ContainerStorage::Memory | ContainerStorage::HostDir => inside.clone(),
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

    /// Separates the broker's directories on the volume at `mount_point` from those of other containers. The paths in
    /// `log_dirs` must have no links.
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

/// Returns the line of `/etc/passwd` or `/etc/group` with this name or id.
fn account<'a>(table: &'a str, name: &str) -> Option<&'a str> {
    table.lines().find(|line| [field(line, 0), field(line, 2)].contains(&Some(name)))
}

fn field(line: &str, index: usize) -> Option<&str> {
    line.split(':').nth(index)
}
