//! Lists the files in which a stopped broker may have logged.

use std::path::{Path, PathBuf};

use crate::ops::broker::Inspection;

/// The names of the server log in Kafka's log4j configuration, and in those of some distributions.
const NAMES: [&str; 2] = ["server.log", "kafka.log"];
/// The file to which `kafka-server-start.sh -daemon` sends the output of the JVM.
pub(super) const OUTPUT: &str = "kafkaServer.out";
/// The dirs that packages log to.
const PACKAGE_DIRS: [&str; 2] = ["/var/log/kafka", "/var/log/confluent/kafka"];
/// The dirs under which packages and roles put a configuration.
const PACKAGE_ROOTS: [&str; 3] = ["/etc", "/opt", "/usr"];

/// Returns the possible server logs of a broker. They need not exist.
pub(super) fn server_logs(inspection: &Inspection) -> Vec<PathBuf> {
    let mut files = inspection.launch.server_logs.clone();
    if inspection.launch.is_in_container() {
        return files;
    }
    let dirs = files.iter().filter_map(|file| file.parent());
    let mut dirs: Vec<PathBuf> = dirs.map(Path::to_owned).collect();
    let config = inspection.candidate.broker.path.as_deref();
    let config = config.and_then(|it| std::path::absolute(it).ok());
    if let Some(config_dir) = config.as_deref().and_then(Path::parent) {
        dirs.push(config_dir.join("logs"));
        // Kafka 3 keeps its KRaft samples in `config/kraft`.
        let mut above = config_dir.ancestors().take(2);
        let home = above.find(|dir| dir.ends_with("config") || dir.ends_with("conf"));
        dirs.extend(home.and_then(Path::parent).map(|home| home.join("logs")));
        if PACKAGE_ROOTS
            .iter()
            .any(|root| config_dir.starts_with(root))
        {
            dirs.extend(PACKAGE_DIRS.map(PathBuf::from));
        }
        files.extend(named_by_log4j(config_dir, &dirs));
    }
    for dir in &dirs {
        files.extend(NAMES.iter().chain(&[OUTPUT]).map(|name| dir.join(name)));
    }
    files.sort();
    files.dedup();
    files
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
