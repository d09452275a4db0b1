//! Notices that a log dir of a demo was evacuated, and removes it from the configuration.

use std::fs;
use std::path::Path;

use super::tree::{DemoError, point_to};
use crate::format::file_name::DirName;

/// Returns the log dir to which the other one was evacuated: it has each of that one's partitions.
pub(crate) fn evacuation_target(folder: &Path) -> Option<&'static str> {
    let is_copied = |from: &str, to: &str| {
        let names = fs::read_dir(folder.join(from)).into_iter().flatten().flatten().map(|entry| entry.file_name());
        let mut partitions =
            names.filter(|name| matches!(DirName::parse(&name.to_string_lossy()), DirName::Normal(_))).peekable();
        partitions.peek().is_some() && partitions.all(|name| folder.join(to).join(name).is_dir())
    };
    [("data2", "data1"), ("data1", "data2")].into_iter().find(|(from, to)| is_copied(from, to)).map(|(_, to)| to)
}

/// Leaves only `log_dir` in `log.dirs`.
pub(crate) fn keep_only(folder: &Path, log_dir: &str) -> Result<(), DemoError> {
    point_to(&folder.join("server.properties"), &[folder.join(log_dir)])
}
