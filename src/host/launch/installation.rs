//! The places where packages, tarballs, cluster managers and images put a broker's configuration, jars and logs.
//!
//! A *home* is a directory that Kafka is installed in, such as `/opt/kafka`. A `Launch` is what krescue knows about how
//! a broker is started. This file fills in the jars and logs that the broker's process or service does not show.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use super::{Launch, jar_location_text};
use crate::host::candidate::real_path;
use crate::observe::container_engine::refresh_output_copy;
use crate::observe::{USUAL_CONFIGS, jar_dirs_in, path_under_root, read_small_text, version_of_jar_dir};
use crate::terms::rights;

/// The directories that Kafka is unpacked or installed into.
const HOMES: [&str; 18] = [
    "/opt/*kafka*",
    "/opt/*/*kafka*",
    "/opt/confluent*",
    "/opt/*/confluent*",
    "/opt/cloudera/parcels/*/lib/kafka",
    "/usr/local/*kafka*",
    "/usr/local/confluent*",
    "/usr/lib/kafka",
    "/usr/share/kafka",
    "/usr/*/current/kafka-broker",
    "/usr",
    "/srv/*kafka*",
    "/snap/*kafka*/current/opt/kafka",
    "/home/linuxbrew/.linuxbrew/opt/kafka/libexec",
    "/home/*kafka*",
    "/home/*/*kafka*",
    "/root/*kafka*",
    "/kafka*",
];
/// The directories with configurations below a home.
const HOME_CONFIGS: [&str; 4] = ["config", "config/kraft", "etc/kafka", "etc/kafka/kraft"];
/// The directories with configurations that are apart from the jars.
const SYSTEM_CONFIGS: [&str; 9] = [
    "/etc/kafka*",
    "/etc/kafka*/conf",
    "/etc/kafka*/kraft",
    "/etc/controller",
    "/usr/local/etc/kafka",
    "/var/snap/*kafka*/current/etc/kafka",
    "/var/snap/*kafka*/current/etc/kraft",
    "/home/linuxbrew/.linuxbrew/etc/kafka",
    "/mnt/shared/config",
];
/// A configuration in one of these places belongs to the host's installation.
const SYSTEM_PLACES: [&str; 8] = [
    "etc",
    "usr/local/etc",
    "home/linuxbrew/.linuxbrew/etc",
    "var/snap",
    "var/run",
    "run",
    "mnt/shared",
    "tmp/strimzi.properties",
];
/// Confluent's image generates this file. A `server.properties` beside it is a sample.
const CONFLUENT_GENERATED_CONFIG: &str = "/etc/kafka/kafka.properties";
/// Cloudera Manager writes a new directory with a higher number for each startup.
const CLOUDERA_PROCESS_DIRS: &str = "/var/run/cloudera-scm-agent/process/*-KAFKA_BROKER";
/// The words in the name of a broker's configuration, as opposed to a client's or a connector's.
const BROKER_WORDS: [&str; 6] = ["server", "broker", "controller", "kafka", "node", "kraft"];

/// The names of the server log in Kafka's log4j configuration, and in those of some distributions.
const LOG_NAMES: [&str; 2] = ["server.log", "kafka.log"];
/// The files to which `kafka-server-start.sh -daemon` and Bigtop's init script send the output of the JVM.
pub(crate) const DAEMON_OUTPUTS: [&str; 2] = ["kafkaServer.out", "kafka-server.out"];
const LOG4J_CONFIGS: [&str; 3] = ["log4j.properties", "log4j2.yaml", "log4j2.properties"];
const PACKAGE_LOG_DIRS: [&str; 3] =
    ["/var/log/kafka", "/var/log/confluent/kafka", "/var/snap/*kafka*/common/var/log/kafka"];
/// The log directories of a controller that Confluent's Ansible roles or the snap install, possibly beside a broker.
const CONTROLLER_LOG_DIRS: [&str; 2] = ["/var/log/controller", "/var/snap/*kafka*/common/var/log/kraft"];
/// Cloudera Manager puts the host's name into that of the log.
const CLOUDERA_LOG: &str = "/var/log/kafka/kafka-broker-*.log";

/// Returns the existing paths under `root` that match `pattern`, in which `*` stands for any part of a visible name.
/// `notes` gets a sentence for each of Kafka's directories that cannot be entered.
pub(crate) fn expand_glob(root: &Path, pattern: &str, notes: &mut Vec<String>) -> Vec<PathBuf> {
    let mut found = vec![root.to_owned()];
    for part in pattern.split('/').filter(|part| !part.is_empty()) {
        for dir in std::mem::take(&mut found) {
            let matches = if part.contains('*') {
                dir.read_dir().map(|entries| {
                    let names = entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
                    let names = names.filter(|name| !name.starts_with('.') && matches_pattern(part, name));
                    names.map(|name| dir.join(name)).collect::<BTreeSet<_>>()
                })
            } else {
                dir.join(part).metadata().map(|_| [dir.join(part)].into())
            };
            let is_kafka_dir = ["kafka", "cloudera"].iter().any(|name| dir.to_string_lossy().contains(name));
            match matches {
                Ok(paths) => found.extend(paths),
                Err(error) if error.kind() == ErrorKind::PermissionDenied && is_kafka_dir => {
                    let note = format!(
                        "{} cannot be read: {error}. {}, or pass --config.",
                        dir.display(),
                        rights::unless_root("Run krescue as root")
                    );
                    if !notes.contains(&note) {
                        notes.push(note);
                    }
                }
                Err(_) => {}
            }
        }
    }
    found
}

fn matches_pattern(pattern: &str, name: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else {
        return pattern == name;
    };
    name.strip_prefix(start)
        .is_some_and(|name| (0..=name.len()).any(|at| name.get(at..).is_some_and(|tail| matches_pattern(rest, tail))))
}

/// Returns the directories that hold Kafka's jars, including the working directory and those in it.
fn installed_homes(root: &Path, notes: &mut Vec<String>) -> Vec<PathBuf> {
    let mut homes: Vec<PathBuf> = HOMES.iter().flat_map(|pattern| expand_glob(root, pattern, notes)).collect();
    if let Ok(cwd) = std::env::current_dir() {
        let cwd = path_under_root(root, &cwd);
        homes.extend(expand_glob(&cwd, "*kafka*", &mut Vec::new()));
        homes.push(cwd);
    }
    homes.retain(|home| jar_dirs_in(home).iter().any(|dir| has_broker_jar(dir)));
    homes
}

/// Checks whether `dir` has the broker's own jar. Clients and tools bring only Kafka's libraries.
fn has_broker_jar(dir: &Path) -> bool {
    version_of_jar_dir(dir).is_some_and(|found| found.jar.starts_with("kafka_2."))
}

/// Returns the files that may be a broker's configuration, each with its rank if it has one. Of two files with the same
/// log dirs, the one with the lower rank is in use.
pub(in crate::host) fn usual_configs(root: &Path, notes: &mut Vec<String>) -> Vec<(PathBuf, Option<usize>)> {
    let mut ranked = Vec::from_iter(cloudera_config(root, notes));
    for path in [CONFLUENT_GENERATED_CONFIG].iter().chain(&USUAL_CONFIGS) {
        ranked.extend(expand_glob(root, path, notes));
    }
    let mut dirs: Vec<PathBuf> = SYSTEM_CONFIGS.iter().flat_map(|pattern| expand_glob(root, pattern, notes)).collect();
    for home in installed_homes(root, notes) {
        dirs.extend(HOME_CONFIGS.map(|dir| home.join(dir)));
    }
    let others = dirs.iter().flat_map(|dir| expand_glob(dir, "*.properties", notes));
    let others = others.filter(|path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        BROKER_WORDS.iter().any(|word| name.contains(word))
    });
    let ranked = ranked.into_iter().enumerate().map(|(rank, path)| (path, Some(rank)));
    let mut real_paths = BTreeSet::new();
    let all = ranked.chain(others.map(|path| (path, None)));
    all.filter(|(path, _)| path.is_file() && real_paths.insert(real_path(path))).collect()
}

fn cloudera_config(root: &Path, notes: &mut Vec<String>) -> Option<PathBuf> {
    let number = |dir: &PathBuf| dir.file_name()?.to_str()?.split_once('-')?.0.parse::<u64>().ok();
    let newest = expand_glob(root, CLOUDERA_PROCESS_DIRS, notes).into_iter().max_by_key(number)?;
    expand_glob(&newest, "kafka.properties", notes).pop()
}

/// Adds the jars and the log of the installation that the launch's configuration belongs to.
///
/// That is the home above the configuration, if there is one. A configuration in one of the `SYSTEM_PLACES` gets the
/// first installed home instead, but only if all homes have the same Kafka version.
pub(super) fn add_installation(root: &Path, launch: &mut Launch) {
    let config = launch.config.clone();
    launch.unit = launch.unit.take().or_else(|| snap_unit(root, &config));
    for home in config.ancestors().skip(2).take(3) {
        let dirs = jar_dirs_in(home);
        // `home` is one to three levels above the configuration's directory. One level always counts, and more count
        // only for the layouts in `HOME_CONFIGS`.
        let is_home = HOME_CONFIGS.iter().any(|dir| config.parent() == Some(&home.join(dir)))
            || config.parent().and_then(Path::parent) == Some(home);
        if is_home && home != root && dirs.iter().any(|dir| version_of_jar_dir(dir).is_some()) {
            launch.add_jars(dirs, jar_location_text);
            return launch.server_logs.push(home.join("logs/server.log"));
        }
    }
    if launch.jar.is_some() || !SYSTEM_PLACES.iter().any(|place| config.starts_with(root.join(place))) {
        return;
    }
    let homes = installed_homes(root, &mut Vec::new());
    let dirs = homes.iter().flat_map(|home| jar_dirs_in(home));
    let jars: BTreeSet<String> = dirs.filter_map(|dir| Some(version_of_jar_dir(&dir)?.jar)).collect();
    if jars.len() == 1
        && let Some(home) = homes.first()
    {
        launch.add_jars(jar_dirs_in(home), jar_location_text);
        launch.server_logs.push(home.join("logs/server.log"));
    }
}

/// Returns the unit of the snap that has `config`. Its command is `snap run`, which names no file.
pub(super) fn snap_unit(root: &Path, config: &Path) -> Option<String> {
    let snap = config.strip_prefix(root.join("var/snap")).ok()?.iter().next()?;
    let is_controller = config.parent()?.ends_with("kraft");
    let app = if is_controller { "controller" } else { "daemon" };
    let unit = format!("snap.{}.{app}.service", snap.to_str()?);
    let file = root.join("etc/systemd/system").join(&unit);
    file.exists().then_some(unit)
}

impl Launch {
    /// Returns the files that may show why the broker with `config` stopped. They need not exist.
    pub(crate) fn logs_of_last_run(&self, config: Option<&Path>) -> Vec<PathBuf> {
        let mut files = self.server_logs.clone();
        if self.is_in_container() {
            for file in &files {
                // The file may be krescue's copy of `docker logs`, which must first get the newest lines.
                refresh_output_copy(file);
            }
            return files;
        }
        let config = config.and_then(|path| std::path::absolute(path).ok());
        let dirs = self.server_log_dirs(Path::new("/"), config.as_deref());
        files.extend(self.server_logs_in(&dirs, config.as_deref()));
        files.extend(dirs.iter().flat_map(|dir| DAEMON_OUTPUTS.map(|name| dir.join(name))));
        files.sort();
        files.dedup();
        files
    }

    /// Adds the server logs that exist in the usual places.
    pub(super) fn add_usual_logs(&mut self, root: &Path) {
        let dirs = self.server_log_dirs(root, Some(&self.config));
        let mut files = self.server_logs_in(&dirs, Some(&self.config));
        if is_packaged(root, &self.config) {
            files.extend(expand_glob(root, CLOUDERA_LOG, &mut Vec::new()));
        }
        files.retain(|file| file.is_file() && !self.server_logs.contains(file));
        self.server_logs.extend(files);
    }

    /// Returns the files in `dirs` with the usual names, and those that the broker's log4j configuration names.
    fn server_logs_in(&self, dirs: &[PathBuf], config: Option<&Path>) -> Vec<PathBuf> {
        let mut files: Vec<PathBuf> = dirs.iter().flat_map(|dir| LOG_NAMES.map(|name| dir.join(name))).collect();
        let options = self.variables.get("KAFKA_LOG4J_OPTS").into_iter().flat_map(|text| text.split_whitespace());
        let log4j_in_options = options.filter_map(|option| {
            let (key, file) = option.split_once('=')?;
            key.contains(".configuration").then(|| PathBuf::from(file.trim_start_matches("file:")))
        });
        let log4j_beside = config.into_iter().flat_map(|path| LOG4J_CONFIGS.map(|name| path.with_file_name(name)));
        for text in log4j_in_options.chain(log4j_beside).filter_map(|file| read_small_text(&file).ok()) {
            let Some(file) = main_appender_file(&text) else {
                continue;
            };
            match file.split_once("kafka.logs.dir}/") {
                Some((_, name)) => files.extend(dirs.iter().map(|dir| dir.join(name))),
                None => files.extend(file.starts_with('/').then(|| PathBuf::from(file))),
            }
        }
        files
    }

    /// Returns the possible values of `kafka.logs.dir`, the directory of Kafka's own text logs.
    fn server_log_dirs(&self, root: &Path, config: Option<&Path>) -> Vec<PathBuf> {
        let mut dirs: Vec<PathBuf> =
            self.server_logs.iter().filter_map(|log| log.parent()).map(Path::to_owned).collect();
        let Some(config_dir) = config.and_then(Path::parent) else {
            return dirs;
        };
        dirs.push(config_dir.join("logs"));
        // Kafka 3 keeps its KRaft samples in `config/kraft`.
        let config_root = config_dir.ancestors().take(2).find(|dir| dir.ends_with("config") || dir.ends_with("conf"));
        dirs.extend(config_root.and_then(Path::parent).map(|home| home.join("logs")));
        if is_packaged(root, config_dir) {
            let is_snap_controller = config_dir.ends_with("kraft") && config_dir.starts_with(root.join("var/snap"));
            let is_controller = is_snap_controller || config_dir.ends_with("controller");
            let patterns: &[&str] = if is_controller { &CONTROLLER_LOG_DIRS } else { &PACKAGE_LOG_DIRS };
            for pattern in patterns {
                dirs.extend(expand_glob(root, pattern, &mut Vec::new()));
            }
        }
        dirs
    }
}

/// Checks whether a configuration is where packages, roles and cluster managers put one.
fn is_packaged(root: &Path, config: &Path) -> bool {
    let dirs = ["etc", "opt", "usr", "var/snap", "var/run", "run"];
    dirs.iter().any(|dir| config.starts_with(root.join(dir)))
}

/// Returns the file of Kafka's main appender in a configuration of log4j 1 or 2, as properties or YAML.
fn main_appender_file(text: &str) -> Option<&str> {
    let settings = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    let mut is_in_appender = false;
    for (key, value) in settings.filter_map(|line| line.split_once(['=', ':'])) {
        let key = key.trim().to_ascii_lowercase();
        let value = value.trim().trim_matches(['"', '\'']);
        if key == "log4j.appender.kafkaappender.file" || is_in_appender && key.ends_with("filename") {
            return Some(value);
        }
        if key.rsplit(['.', ' ']).next() == Some("name") {
            is_in_appender = value.eq_ignore_ascii_case("KafkaAppender");
        }
    }
    None
}
