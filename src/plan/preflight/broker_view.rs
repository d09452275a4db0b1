//! Words a change of `log.dirs` in the broker's own paths. In a container they differ from those of the host.

use std::path::{Path, PathBuf};

use crate::terms::shell;

/// How the broker sees this host. The default is that of a broker without a container.
#[derive(Debug, Default)]
pub(crate) struct BrokerView {
    /// Each directory of the container, with its place on the host.
    pub(crate) mounts: Vec<(PathBuf, PathBuf)>,
    /// The prefix of the variables from which the container writes its configuration at each start.
    pub(crate) settings_prefix: Option<&'static str>,
}

impl BrokerView {
    /// Returns the innermost mount point that has a path of this host, and the rest of the path.
    fn split<'p>(&self, path: &'p Path) -> Option<(&PathBuf, &'p Path)> {
        let below = self.mounts.iter().filter_map(|(point, host)| Some((point, path.strip_prefix(host).ok()?)));
        below.min_by_key(|(_, rest)| rest.components().count())
    }

    fn inside(&self, path: &Path) -> Option<PathBuf> {
        let (point, rest) = self.split(path)?;
        Some(point.join(rest).components().collect())
    }

    /// Returns the path by which the broker knows a path of this host.
    pub(crate) fn path(&self, path: &Path) -> PathBuf {
        self.inside(path).unwrap_or_else(|| path.to_owned())
    }

    /// Returns a warning, after a space, if one of `log_dirs` is in the container's own layer.
    pub(crate) fn recreation_warning(&self, log_dirs: &[impl AsRef<Path>]) -> &'static str {
        if log_dirs.iter().filter_map(|dir| self.split(dir.as_ref())).any(|(point, _)| point.parent().is_none()) {
            " First copy the log dirs to a volume: removing the container deletes those that are on none."
        } else {
            ""
        }
    }

    /// Returns the instruction that makes the broker use `log_dirs`, and the metadata log in `metadata_dir` if that moved.
    /// `file` is the broker's path of its configuration.
    pub(crate) fn config_change<'a>(
        &self,
        (file, line): (Option<&Path>, Option<usize>),
        log_dirs: impl IntoIterator<Item = &'a Path>,
        metadata_dir: Option<&Path>,
    ) -> String {
        let log_dirs: Vec<&Path> = log_dirs.into_iter().collect();
        let setting = |key: &str, dirs: &[&Path]| {
            let dirs: Vec<_> = dirs.iter().map(|dir| self.path(dir).display().to_string()).collect();
            let variable = |prefix: &str| format!("{prefix}{}", key.to_uppercase().replace('.', "_"));
            format!("{}={}", self.settings_prefix.map_or_else(|| key.to_owned(), variable), dirs.join(","))
        };
        let metadata = metadata_dir.map_or_else(String::new, |dir| setting("metadata.log.dir", &[dir]) + " and ");
        let change = metadata + &setting("log.dirs", &log_dirs);
        let file = file.map_or_else(|| "server.properties".to_owned(), shell::quote);
        let line = line.map_or_else(String::new, |line| format!(" (line {line})"));
        let step = match self.settings_prefix {
            Some(_) => format!(
                "Recreate the container with {change} and keep its volumes.{}",
                self.recreation_warning(&log_dirs)
            ),
            None if self.mounts.is_empty() => {
                return format!("In {file}{line}, set {change} before you start the broker.");
            }
            None => format!("In the broker's own {file}{line}, set {change} before you start the broker."),
        };
        let unseen = log_dirs.iter().filter(|dir| self.inside(dir).is_none());
        unseen.fold(step, |step, dir| format!("{step} Mount {} in the container at the same path.", shell::quote(dir)))
    }
}
