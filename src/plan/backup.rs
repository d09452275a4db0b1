//! Decides whether an offline plan keeps a backup, and so whether it can be undone.
//!
//! The backup is a copy, in the quarantine dir, of the bytes that the plan removes. The *way back* is how the operator
//! can reverse the applied plan: usually by an undo from that backup.

use std::path::Path;

use super::RecoveryPlan;

/// A limit on how many bytes the quarantine can take.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SpaceLimit {
    Volume,
    /// The kubelet evicts a pod that exceeds its `ephemeral-storage` limit, and that deletes the backup.
    EphemeralStorage,
    /// The same holds for the `sizeLimit` of an `emptyDir`.
    EmptyDir,
    /// The files of a tmpfs count against the memory limit of their writer.
    Memory,
}

impl SpaceLimit {
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Volume => "the volume's free space",
            Self::EphemeralStorage => "the pod's ephemeral-storage limit",
            Self::EmptyDir => "the sizeLimit of the emptyDir",
            Self::Memory => "the memory limit",
        }
    }
}

/// The bytes that one limit leaves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct BackupHeadroom {
    pub(crate) limit: SpaceLimit,
    pub(crate) bytes: u64,
    /// Whether the limit and its usage were read. Otherwise `bytes` is only an upper bound.
    pub(crate) is_measured: bool,
}

impl BackupHeadroom {
    pub(crate) fn unknown(limit: SpaceLimit) -> Self {
        Self { limit, bytes: u64::MAX, is_measured: false }
    }
}

/// The bytes that a job and its backup need under one limit, and the bytes that this limit leaves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct BackupFit {
    pub(crate) needed: u64,
    pub(crate) headroom: BackupHeadroom,
}

/// Whether and how an applied plan can be reversed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum WayBack<'a> {
    /// The plan can be undone: every file that it changes is kept in this quarantine, which has room for them.
    Kept(&'a Path),
    /// The backup goes to this quarantine, but it may exceed these limits.
    Unchecked(&'a Path, Vec<SpaceLimit>),
    /// The backup exceeds a limit of this quarantine.
    NoRoom(&'a Path, BackupFit),
    /// The plan is an undo, which is never undone.
    IsUndo,
    /// The plan is an evacuation, which only reads its source.
    SourceStays,
    /// The plan moves partitions and deletes nothing of value, so another move reverses it.
    MoveBack,
    /// The plan cannot be undone.
    None,
}

impl RecoveryPlan {
    /// Decides whether the plan can be undone. `fits` should cover the quarantine's volume and each other limit.
    pub(crate) fn way_back(&self, fits: &[BackupFit]) -> WayBack<'_> {
        if self.undoes.is_some() {
            return WayBack::IsUndo;
        }
        if self.evacuation().is_some() {
            return WayBack::SourceStays;
        }
        // `deletes_kept_data` means that the plan also deletes data that only a backup could bring back.
        if self.has_move() && !self.deletes_kept_data() {
            return WayBack::MoveBack;
        }
        let Some(dir) = &self.quarantine else {
            return WayBack::None;
        };
        if let Some(exceeded) = fits.iter().find(|fit| fit.needed > fit.headroom.bytes) {
            return WayBack::NoRoom(dir, *exceeded);
        }
        let mut unchecked: Vec<_> =
            fits.iter().filter(|fit| !fit.headroom.is_measured).map(|fit| fit.headroom.limit).collect();
        unchecked.dedup();
        if fits.iter().all(|fit| fit.headroom.limit != SpaceLimit::Volume) {
            unchecked.push(SpaceLimit::Volume);
        }
        if unchecked.is_empty() { WayBack::Kept(dir) } else { WayBack::Unchecked(dir, unchecked) }
    }

    /// Returns the quarantine to which a job writes the backup. Only [`Self::way_back`] knows whether it fits.
    pub(crate) fn backup_dir(&self) -> Option<&Path> {
        // No limits are passed, because they do not change the directory.
        match self.way_back(&[]) {
            WayBack::Kept(dir) | WayBack::Unchecked(dir, _) | WayBack::NoRoom(dir, _) => Some(dir),
            WayBack::IsUndo | WayBack::SourceStays | WayBack::MoveBack | WayBack::None => None,
        }
    }

    pub(crate) fn keeps_backup(&self) -> bool {
        self.backup_dir().is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::PlanKind;
    use crate::terms::{KafkaVersion, Timestamp};

    fn cleanup(quarantine: Option<&str>, undoes: Option<&str>) -> RecoveryPlan {
        RecoveryPlan {
            quarantine: quarantine.map(Into::into),
            undoes: undoes.map(str::to_owned),
            ..RecoveryPlan::new(PlanKind::CleanUp, KafkaVersion::NEWEST_KNOWN, Timestamp(0), Vec::new())
        }
    }

    #[test]
    fn a_plan_with_a_quarantine_keeps_a_backup_even_if_it_deletes_no_record() {
        assert_eq!(cleanup(Some("/kept"), None).backup_dir(), Some(Path::new("/kept")));
        assert_eq!(cleanup(None, None).way_back(&[]), WayBack::None);
    }

    #[test]
    fn a_volume_that_was_not_measured_is_named() {
        let plan = cleanup(Some("/kept"), None);
        assert_eq!(plan.way_back(&[]), WayBack::Unchecked(Path::new("/kept"), vec![SpaceLimit::Volume]));
    }

    #[test]
    fn an_undo_keeps_no_backup() {
        assert!(!cleanup(Some("/kept"), Some("hash")).keeps_backup());
    }
}
