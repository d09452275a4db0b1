//! The state of the sources that several verdicts need.

use std::io::ErrorKind;
use std::path::PathBuf;

use super::Host;
use super::topics::MetadataDamage;
use crate::context::DataOrigin;
use crate::disk::is_answering_dir;
use crate::plan::preflight::SourceState;
use crate::terms::{CommandLine, rights};

impl Host {
    pub(crate) fn configuration_state(&self) -> SourceState {
        if self.candidate.broker.path.is_some() {
            return SourceState::Read;
        }
        SourceState::missing("The broker's configuration was not checked.", "Name server.properties with --config.")
    }

    /// Returns whether the whole metadata log could be read, even while the broker is running.
    pub(crate) fn metadata_log_state(&self) -> SourceState {
        let topics = self.current_topics();
        let is_found = topics.node.is_some() || self.candidate.broker.process_roles.is_none();
        if topics.is_zookeeper || is_found && topics.damage != Some(MetadataDamage::PartLost) {
            return SourceState::Read;
        }
        // Kafka lets only its own user read a snapshot.
        let next = if nix::unistd::geteuid().is_root() || self.user_denials().is_broker_user {
            format!("Run {} to see which part.", CommandLine::metadata_check())
        } else {
            rights::access_advice().to_owned()
        };
        SourceState::missing("A part of the metadata log could not be read.", next)
    }

    /// Returns the log dirs on whose devices the kernel has reported I/O errors.
    pub(crate) fn failing_dirs(&self) -> Vec<PathBuf> {
        if self.context().whose == DataOrigin::Demo {
            return Vec::new();
        }
        let metadata_dir = self.candidate.broker.metadata_log_dir.iter().map(|dir| &dir.value);
        let dirs = self.log_dirs.iter().chain(metadata_dir.filter(|dir| is_answering_dir(dir)));
        dirs.filter(|dir| self.disk_errors().of(dir).is_some()).cloned().collect()
    }

    /// Most hosts show the kernel log only to root, and a container does not have it.
    pub(crate) fn kernel_log_state(&self) -> SourceState {
        if self.context().whose == DataOrigin::Demo {
            return SourceState::Read;
        }
        let Some(error) = &self.disk_errors().unread else {
            return SourceState::Read;
        };
        match error.kind() {
            ErrorKind::PermissionDenied | ErrorKind::NotFound => SourceState::OutOfReach,
            _ => SourceState::missing(
                format!("Disk errors were not checked, because krescue cannot read the kernel log: {error}."),
                "Look for I/O errors in the output of dmesg.",
            ),
        }
    }
}
