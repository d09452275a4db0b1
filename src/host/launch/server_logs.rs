//! The places in which a broker may have logged.

use std::path::{Path, PathBuf};

use super::Launch;
use super::installation::expand;
use crate::observe::container_engine::refresh_output;
use crate::observe::read_text;

/// The names of the server log in Kafka's log4j configuration, and in those of some distributions.
const NAMES: [&str; 2] = ["server.log", "kafka.log"];
/// The files to which `kafka-server-start.sh -daemon` and Bigtop's init script send the output of the JVM.
pub(crate) const DAEMON_OUTPUTS: [&str; 2] = ["kafkaServer.out", "kafka-server.out"];
const LOG4J: [&str; 3] = ["log4j.properties", "log4j2.yaml", "log4j2.properties"];
/// The dirs that packages log to.
const PACKAGE_DIRS: [&str; 3] =
    ["/var/log/kafka", "/var/log/confluent/kafka", "/var/snap/*kafka*/common/var/log/kafka"];
/// The same for a controller that Confluent's Ansible roles or the snap install, possibly on the host of a broker.
const CONTROLLER_DIRS: [&str; 2] = ["/var/log/controller", "/var/snap/*kafka*/common/var/log/kraft"];
/// Cloudera Manager puts the host's name into that of the log.
const CLOUDERA_LOG: &str = "/var/log/kafka/kafka-broker-*.log";

impl Launch {
    /// Returns the files that may show why the broker with `config` stopped. They need not exist.
    pub(crate) fn logs_of_last_run(&self, config: Option<&Path>) -> Vec<PathBuf> {
        let mut files = self.server_logs.clone();
        if self.is_in_container() {
            for file in &files {
                refresh_output(file);
            }
            return files;
        }
        let config = config.and_then(|path| std::path::absolute(path).ok());
        let dirs = self.log_dirs_of(Path::new("/"), config.as_deref());
        files.extend(self.logs_in(&dirs, config.as_deref()));
        files.extend(dirs.iter().flat_map(|dir| DAEMON_OUTPUTS.map(|name| dir.join(name))));
        files.sort();
        files.dedup();
        files
    }

    /// Adds the server logs that exist in the usual places.
    pub(super) fn add_usual_logs(&mut self, root: &Path) {
        let dirs = self.log_dirs_of(root, Some(&self.config));
        let mut files = self.logs_in(&dirs, Some(&self.config));
        if is_packaged(root, &self.config) {
            files.extend(expand(root, CLOUDERA_LOG, &mut Vec::new()));
        }
        files.retain(|file| file.is_file() && !self.server_logs.contains(file));
        self.server_logs.extend(files);
    }

    /// Returns the files in `dirs` with the usual names, and those that the broker's log4j configuration names.
    fn logs_in(&self, dirs: &[PathBuf], config: Option<&Path>) -> Vec<PathBuf> {
        let usual = dirs.iter().flat_map(|dir| NAMES.map(|name| dir.join(name)));
        let mut files: Vec<PathBuf> = usual.collect();
        let options = self.variables.get("KAFKA_LOG4J_OPTS");
        let options = options.into_iter().flat_map(|text| text.split_whitespace());
        let named = options.filter_map(|option| option.split_once('='));
        let named = named.filter(|(key, _)| key.contains(".configuration"));
        let named = named.map(|(_, file)| PathBuf::from(file.trim_start_matches("file:")));
        let beside = config.into_iter().flat_map(|path| LOG4J.map(|name| path.with_file_name(name)));
        for text in named.chain(beside).filter_map(|file| read_text(&file).ok()) {
            let Some(file) = main_file(&text) else {
                continue;
            };
            match file.split_once("kafka.logs.dir}/") {
                Some((_, name)) => files.extend(dirs.iter().map(|dir| dir.join(name))),
                None => files.extend(file.starts_with('/').then(|| PathBuf::from(file))),
            }
        }
        files
    }

    /// Returns the possible values of `kafka.logs.dir`.
    fn log_dirs_of(&self, root: &Path, config: Option<&Path>) -> Vec<PathBuf> {
        let known = self.server_logs.iter().filter_map(|file| file.parent());
        let mut dirs: Vec<PathBuf> = known.map(Path::to_owned).collect();
        let Some(config_dir) = config.and_then(Path::parent) else {
            return dirs;
        };
        dirs.push(config_dir.join("logs"));
        // Kafka 3 keeps its KRaft samples in `config/kraft`.
        let mut above = config_dir.ancestors().take(2);
        let home = above.find(|dir| dir.ends_with("config") || dir.ends_with("conf"));
        dirs.extend(home.and_then(Path::parent).map(|home| home.join("logs")));
        if is_packaged(root, config_dir) {
            let is_controller = config_dir.ends_with("controller")
                || config_dir.ends_with("kraft") && config_dir.starts_with(root.join("var/snap"));
            let patterns: &[&str] = if is_controller { &CONTROLLER_DIRS } else { &PACKAGE_DIRS };
            for pattern in patterns {
                dirs.extend(expand(root, pattern, &mut Vec::new()));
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
fn main_file(text: &str) -> Option<&str> {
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
