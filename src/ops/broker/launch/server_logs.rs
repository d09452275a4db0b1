//! The places in which a broker may have logged.

use std::path::{Path, PathBuf};

use super::Launch;
use super::installation::expand;

/// The names of the server log in Kafka's log4j configuration, and in those of some distributions.
const NAMES: [&str; 2] = ["server.log", "kafka.log"];
/// The file to which `kafka-server-start.sh -daemon` sends the output of the JVM.
pub(crate) const DAEMON_OUTPUT: &str = "kafkaServer.out";
/// The dirs that packages log to.
const PACKAGE_DIRS: [&str; 3] = [
    "/var/log/kafka",
    "/var/log/confluent/kafka",
    "/var/snap/*kafka*/common/var/log/kafka",
];
/// Cloudera Manager puts the host's name into that of the log.
const CLOUDERA_LOG: &str = "/var/log/kafka/kafka-broker-*.log";

impl Launch {
    /// Returns the files that may show why the broker with `config` stopped. They need not exist.
    pub(crate) fn logs_of_last_run(&self, config: Option<&Path>) -> Vec<PathBuf> {
        let mut files = self.server_logs.clone();
        if self.is_in_container() {
            return files;
        }
        let config = config.and_then(|it| std::path::absolute(it).ok());
        let dirs = self.log_dirs_of(Path::new("/"), config.as_deref());
        files.extend(logs_in(&dirs, config.as_deref()));
        files.extend(dirs.iter().map(|dir| dir.join(DAEMON_OUTPUT)));
        files.sort();
        files.dedup();
        files
    }

    /// Adds the server logs that exist in the usual places.
    pub(super) fn add_usual_logs(&mut self, root: &Path) {
        let dirs = self.log_dirs_of(root, Some(&self.config));
        let mut files = logs_in(&dirs, Some(&self.config));
        if is_packaged(root, &self.config) {
            files.extend(expand(root, CLOUDERA_LOG, &mut Vec::new()));
        }
        files.retain(|it| it.is_file() && !self.server_logs.contains(it));
        self.server_logs.extend(files);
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
            for pattern in PACKAGE_DIRS {
                dirs.extend(expand(root, pattern, &mut Vec::new()));
            }
        }
        dirs
    }
}

/// Checks whether a configuration is where packages, roles and cluster managers put one.
fn is_packaged(root: &Path, config: &Path) -> bool {
    let dirs = ["etc", "opt", "usr", "var/snap", "var/run", "run"];
    dirs.iter().any(|it| config.starts_with(root.join(it)))
}

fn logs_in(dirs: &[PathBuf], config: Option<&Path>) -> Vec<PathBuf> {
    let usual = dirs.iter().flat_map(|dir| NAMES.map(|name| dir.join(name)));
    let named = config
        .and_then(Path::parent)
        .map(|it| named_by_log4j(it, dirs));
    usual.chain(named.into_iter().flatten()).collect()
}

/// Returns the file of Kafka's main appender in a `log4j.properties`, for each possible value of `kafka.logs.dir`.
fn named_by_log4j(config_dir: &Path, dirs: &[PathBuf]) -> Vec<PathBuf> {
    let text = std::fs::read_to_string(config_dir.join("log4j.properties")).unwrap_or_default();
    let mut settings = text.lines().filter_map(|line| line.split_once('='));
    let file = settings.rfind(|(key, _)| {
        key.trim()
            .eq_ignore_ascii_case("log4j.appender.kafkaAppender.File")
    });
    let Some(file) = file.map(|(_, value)| value.trim()) else {
        return Vec::new();
    };
    match file.strip_prefix("${kafka.logs.dir}/") {
        Some(name) => dirs.iter().map(|dir| dir.join(name)).collect(),
        None => Vec::from_iter(file.starts_with('/').then(|| PathBuf::from(file))),
    }
}
