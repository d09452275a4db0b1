//! Finds what krescue's user may not read.

use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use crate::check::denied::Denials;
use crate::disk::unless_hung;
use crate::format::file_name::META_PROPERTIES;
use crate::host::{Candidate, Host};
use crate::log::FindingCode;
use crate::plan::preflight::{LogDirFacts, METADATA_LOG_DIR, Problem, SmallFile, StartupFacts};
use crate::terms::{FileError, IoFailure};

impl Candidate {
    /// Returns whether krescue runs as the owner of the broker's `meta.properties`. Kafka then meets the same errors.
    pub(crate) fn runs_as_broker_user(&self) -> bool {
        let user = nix::unistd::geteuid().as_raw();
        let mut dirs = self.broker.log_dirs.value.iter();
        dirs.any(|dir| {
            unless_hung(dir, |dir| fs::metadata(dir.join(META_PROPERTIES)).ok().map(|file| file.uid()))
                == Some(Some(user))
        })
    }

    /// Returns the log dirs that krescue may not list although the broker may be using them.
    pub(crate) fn denied_log_dirs(&self) -> impl Iterator<Item = &PathBuf> {
        self.broker.log_dirs.value.iter().filter(|dir| {
            fs::read_dir(dir).is_err_and(|error| error.kind() == ErrorKind::PermissionDenied)
                && !self.runs_as_broker_user()
        })
    }
}

impl Host {
    /// Returns the log dirs in which this user may not read the dir itself, a partition dir or a small file.
    pub(crate) fn unreadable_dirs(&self, facts: &StartupFacts) -> Vec<PathBuf> {
        let is_denied = |dir| read_errors(dir).any(|error| error.failure == Some(IoFailure::DENIED));
        let dirs = facts.dirs.iter();
        let dirs = dirs.filter(|&dir| is_denied(dir) && !self.candidate.runs_as_broker_user());
        dirs.map(|dir| dir.path.clone()).collect()
    }

    /// Returns whether krescue's own permissions can explain an error, without a look at the partitions.
    pub(crate) fn user_denials(&self) -> Denials {
        Denials { is_broker_user: self.candidate.runs_as_broker_user(), ..Denials::default() }
    }

    /// Returns what krescue may not read of the places that `problems` are about.
    pub(crate) fn denials(&self, problems: &[Problem]) -> Denials {
        let mut denials = self.user_denials();
        add_denials(
            &mut denials,
            problems.iter().filter_map(|problem| problem.dir.as_deref().zip(problem.partition.as_deref())),
        );
        if !denials.is_broker_user && problems.iter().any(|problem| problem.finding.code == FindingCode::StrayPartition)
        {
            let own = self.candidate.broker.metadata_log_dir.iter().map(|dir| &dir.value);
            denials.metadata_log =
                own.chain(&self.log_dirs).find_map(|dir| listing_denied(&dir.join(METADATA_LOG_DIR)));
        }
        denials
    }
}

/// Adds to `denials` the dirs that krescue may not list, among the `partitions` that have findings.
pub(crate) fn add_denials<'a>(denials: &mut Denials, partitions: impl Iterator<Item = (&'a Path, &'a str)>) {
    if denials.is_broker_user {
        return;
    }
    let paths: BTreeSet<_> = partitions.map(|(dir, name)| dir.join(name)).collect();
    denials.partitions.extend(paths.into_iter().filter_map(|path| Some((path.clone(), listing_denied(&path)?))));
}

fn read_errors(dir: &LogDirFacts) -> impl Iterator<Item = &FileError> {
    let checkpoints = dir.checkpoints.iter().map(|checkpoint| &checkpoint.file);
    let files = checkpoints.chain([&dir.meta]).filter_map(SmallFile::error);
    let partitions = dir.partitions.iter().filter_map(|log| log.unreadable.as_ref());
    dir.state.error().into_iter().chain(files).chain(partitions)
}

fn listing_denied(dir: &Path) -> Option<String> {
    let error = crate::disk::check_container_links(dir)
        .and_then(|()| fs::read_dir(dir))
        .err()
        .filter(|error| error.kind() == ErrorKind::PermissionDenied)?;
    Some(format!("cannot list {}: {error}", dir.display()))
}
