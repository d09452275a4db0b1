//! A broker that was found on this host or named on the command line.
//!
//! It is a *candidate* because the search may find several. A command picks one and opens it as a `Host`.

use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use super::launch::Launches;
use super::ports::is_dedicated_controller;
use crate::context::dir_list;
use crate::disk::{is_answering_dir, unless_hung};
use crate::format::file_name::META_PROPERTIES;
use crate::observe::JarVersion;
use crate::plan::preflight::METADATA_LOG_DIR;
use crate::settings::{BrokerConfig, canonical_path};

/// A broker's configuration and how it was found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BrokerCandidate {
    /// How the broker was found: `process 812`, `unit kafka.service`, `--config`, `--log-dirs`, or a default path.
    pub found_by: String,
    /// The broker's configuration. Its `log_dirs` are the ones to use, after any `--log-dirs`.
    pub broker: BrokerConfig,
    /// The configured log dirs if `--log-dirs` replaced them. Otherwise empty.
    pub replaced_log_dirs: Vec<PathBuf>,
    /// The id of the broker's process, if it is running.
    pub pid: Option<u32>,
    /// The systemd unit that starts the broker.
    pub unit: Option<String>,
    /// The Kafka version in the name of a jar, and where that jar was found.
    pub jar: Option<(JarVersion, String)>,
}

impl BrokerCandidate {
    /// Returns the node id from the configuration, or else from the `identity` of the log dirs.
    pub(crate) fn node_id(&self, identity: &super::BrokerIdentity) -> Option<i32> {
        self.broker.node_id().or(identity.node_id)
    }

    pub(crate) fn new(found_by: impl Into<String>, broker: BrokerConfig) -> Self {
        Self { found_by: found_by.into(), broker, replaced_log_dirs: Vec::new(), pid: None, unit: None, jar: None }
    }

    /// Checks whether the log dirs are the configured ones, not replaced by `--log-dirs`.
    pub(crate) fn has_configured_log_dirs(&self) -> bool {
        self.replaced_log_dirs.is_empty()
    }

    /// Returns the log dirs that must not be in use while `log_dirs` are changed.
    ///
    /// If one of `log_dirs` is a configured log dir, all configured log dirs are included, because a broker that uses
    /// one uses all. Copies of log dirs do not pull in the originals.
    pub(crate) fn guarded_dirs(&self, log_dirs: &[PathBuf]) -> Vec<PathBuf> {
        let mut guarded = log_dirs.to_vec();
        let changed = real_paths(log_dirs);
        let is_changed = |dir: &PathBuf| changed.contains(&real_path(dir));
        if self.replaced_log_dirs.iter().any(is_changed) {
            let others = self.replaced_log_dirs.iter().filter(|dir| !is_changed(dir));
            guarded.extend(others.cloned());
        }
        // A broker may hold the lock of a dir that this user cannot open.
        guarded.extend(self.denied_log_dirs().cloned());
        guarded
    }

    /// Returns the `metadata.log.dir` of a dedicated controller, if it is usable and not in `log.dirs`. It holds all the
    /// data of such a node, so it counts as a log dir.
    pub(super) fn separate_controller_dir(&self) -> Option<PathBuf> {
        if !is_dedicated_controller(&self.broker) || !self.has_configured_log_dirs() {
            return None;
        }
        let dir = self.broker.metadata_dir()?;
        let is_separate = !self.real_log_dirs().contains(&real_path(dir));
        (is_separate && is_answering_dir(dir)).then(|| dir.clone())
    }

    /// Returns the name of the node's container, if Docker or Podman runs it.
    pub(crate) fn container_name(&self) -> Option<String> {
        Some(Launches::container_of(self)?.engine_container()?.1.to_owned())
    }

    /// Returns a label for a list of brokers: the node id and the configuration, or else the log dirs.
    pub(crate) fn label(&self) -> String {
        let node = self.broker.node_id().map_or_else(|| "unknown broker".to_owned(), |id| format!("broker {id}"));
        match &self.broker.path {
            Some(path) => format!("{node}, {}", path.display()),
            None => self.log_dirs_text(),
        }
    }

    pub(crate) fn log_dirs_text(&self) -> String {
        dir_list(&self.broker.log_dirs.value)
    }

    /// Returns the log dirs with symbolic links resolved.
    pub(crate) fn real_log_dirs(&self) -> BTreeSet<PathBuf> {
        real_paths(&self.broker.log_dirs.value)
    }

    /// Checks whether one of the log dirs has a `meta.properties`, or cannot be inspected.
    pub(crate) fn has_used_log_dir(&self) -> bool {
        self.broker.log_and_metadata_dirs().any(|dir| dir.join("meta.properties").try_exists().unwrap_or(true))
    }

    /// Returns whether krescue runs as the owner of the broker's `meta.properties`. Kafka then meets the same errors.
    pub(super) fn runs_as_broker_user(&self) -> bool {
        let user = nix::unistd::geteuid().as_raw();
        let meta_owner = |dir: &Path| fs::metadata(dir.join(META_PROPERTIES)).ok().map(|file| file.uid());
        self.broker.log_dirs.value.iter().any(|dir| unless_hung(dir, meta_owner).flatten() == Some(user))
    }

    /// Returns the log dirs that krescue may not list although the broker may be using them.
    pub(crate) fn denied_log_dirs(&self) -> impl Iterator<Item = &PathBuf> {
        self.broker.log_dirs.value.iter().filter(|dir| {
            fs::read_dir(dir).is_err_and(|error| error.kind() == ErrorKind::PermissionDenied)
                && !self.runs_as_broker_user()
        })
    }

    /// Returns the directory of the node's metadata log, if its disk answers.
    pub(crate) fn metadata_log(&self) -> Option<PathBuf> {
        self.metadata_log_among(&self.broker.log_dirs.value)
    }

    /// Returns the metadata log in the metadata log dir, or else in one of `log_dirs`.
    pub(super) fn metadata_log_among(&self, log_dirs: &[PathBuf]) -> Option<PathBuf> {
        let configured = if self.has_configured_log_dirs() { self.broker.metadata_dir() } else { None };
        configured.into_iter().chain(log_dirs).map(|dir| dir.join(METADATA_LOG_DIR)).find(|dir| is_answering_dir(dir))
    }
}

pub(crate) fn real_paths(paths: &[PathBuf]) -> BTreeSet<PathBuf> {
    paths.iter().map(|path| real_path(path)).collect()
}

/// Resolves symbolic links. A path that does not exist is returned unchanged.
pub(crate) fn real_path(path: &Path) -> PathBuf {
    let real = unless_hung(path, |path| canonical_path(path).ok());
    real.flatten().unwrap_or_else(|| path.to_owned())
}
