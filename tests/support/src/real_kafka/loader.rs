//! Runs Kafka's own log loading on log dirs, as the reference result.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::kafka::Kafka;

/// What became of one partition dir.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Loaded {
    /// The log is loaded; its files are as Kafka leaves them.
    Yes,
    /// Kafka does not load it; the cause is the exception's.
    Refused(String),
}

/// The log dirs to load, and the settings to load them with.
#[derive(Debug, Clone)]
pub struct Node<'a> {
    pub properties: &'a Path,
    pub topics: &'a Path,
    pub now: i64,
    /// If empty, the log dirs of the settings are used.
    pub log_dirs: Vec<PathBuf>,
}

/// Loads every log with the version's own `LogManager` and does nothing more; returns the outcome by partition dir.
pub fn load(kafka: &Kafka, node: &Node<'_>) -> BTreeMap<PathBuf, Loaded> {
    let mut command = kafka.program("LoadLogs");
    command.arg(node.properties).arg(node.topics).arg(node.now.to_string()).args(&node.log_dirs);
    let output = command.run("loading the logs with Kafka's own LogManager");
    assert!(output.ends_with("DONE\n"), "{output}");
    output
        .lines()
        .filter_map(|line| {
            let words: Vec<_> = line.split('\t').collect();
            match words[..] {
                ["LOADED", path] => Some((path.into(), Loaded::Yes)),
                ["REFUSED", path, cause] => Some((path.into(), Loaded::Refused(cause.to_owned()))),
                _ => None,
            }
        })
        .collect()
}
