//! Checks the partitions that were named by the path of their dir.

use std::path::{Path, PathBuf};

use super::{find_candidates, only_candidate};
use crate::context::{Context, ErrorCode, OpError};
use crate::terms::shell;

/// Refuses a path outside the broker's log dirs.
///
/// Commands find a partition by its name. Without this check, the path of a backup would select the broker's own data.
pub(crate) fn check_partition_paths(context: &Context, paths: &[PathBuf]) -> Result<(), OpError> {
    // The command reports a broker that is not found, if it needs one.
    let Ok(candidate) = find_candidates(context).and_then(only_candidate) else {
        return Ok(());
    };
    let real = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let mut log_dirs: Vec<PathBuf> = candidate.broker.log_dirs.value;
    log_dirs.extend(candidate.broker.metadata_log_dir.map(|dir| dir.value));
    let log_dirs: Vec<PathBuf> = log_dirs.iter().map(|dir| real(dir)).collect();
    for path in paths {
        let Some(parent) = path.parent().filter(|parent| !parent.as_os_str().is_empty()) else {
            continue;
        };
        let error = |cause: &str| OpError::usage(format!("{} {cause}", path.display())).code(ErrorCode::LogDirInvalid);
        if !log_dirs.contains(&real(parent)) {
            let parent = shell::quote(parent);
            return Err(error("is not in a log dir of this broker")
                .hint(format!("To work on that copy, add --log-dirs {parent}"))
                .hint("To work on the broker's own partition, give its name without a path."));
        }
        if matches!(path.try_exists(), Ok(false)) {
            return Err(error("does not exist")
                .hint("Give the partition's name without a path, and krescue finds its log dir."));
        }
    }
    Ok(())
}
