//! Chooses the owner and mode of whatever krescue creates in a log dir.

use std::path::Path;

use nix::unistd::{Gid, getegid, geteuid, getgroups};
use serde::{Deserialize, Serialize};

use super::error::{DiskAction, DiskError};
use super::ownership::Ownership;
use crate::format::file_name::{
    HIGH_WATERMARK_CHECKPOINT, LOG_START_CHECKPOINT, META_PROPERTIES, RECOVERY_POINT_CHECKPOINT,
};

/// Checks whether this process can give one of its files to the group `gid`.
pub(crate) fn may_give_to_group(gid: u32) -> bool {
    let group = Gid::from_raw(gid);
    geteuid().is_root() || group == getegid() || getgroups().is_ok_and(|groups| groups.contains(&group))
}

/// The ids of the user that the broker runs as.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BrokerUser {
    pub(crate) uid: u32,
    /// `None` if the user has no known login group.
    pub(crate) gid: Option<u32>,
}

/// The owner of new files. Without a known user, the files of each log dir show it.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct NewOwner(Option<BrokerUser>);

impl NewOwner {
    /// Only root can give a file to another user, so any other process ignores `user`.
    pub(crate) fn of(user: Option<BrokerUser>) -> Self {
        Self(if geteuid().is_root() { user } else { None })
    }

    /// Returns the owner and mode with which `path` is written. An existing file keeps its own.
    pub(crate) fn of_file(self, log_dir: &Path, path: &Path) -> Result<Ownership, DiskError> {
        Ownership::of(path).or_else(|_| {
            let owner = self.of_new_file(log_dir)?;
            // Where root has taken over the top of a log dir, a partition dir still shows the broker's user.
            let parent = if owner.uid == 0 { path.parent().and_then(|dir| Ownership::of(dir).ok()) } else { None };
            let (uid, gid) = parent
                .filter(|parent| parent.uid != 0)
                .map_or((owner.uid, owner.gid), |parent| (parent.uid, parent.gid));
            Ok(Ownership { uid, gid, ..owner })
        })
    }

    /// Returns the owner and mode of a new file. They are those of `meta.properties`, which show how the broker creates
    /// files, unless another user has formatted the dir.
    pub(crate) fn of_new_file(self, log_dir: &Path) -> Result<Ownership, DiskError> {
        let dir = Ownership::of(log_dir).map_err(DiskError::of(DiskAction::Stat, log_dir))?;
        let file = |name| Ownership::of(&log_dir.join(name)).ok();
        let model = match file(META_PROPERTIES) {
            // A broker can write to a dir of root's through its group. Its checkpoints then show its user.
            meta if dir.uid == 0 && meta.as_ref().is_none_or(|meta| meta.uid == 0) => {
                let checkpoints = [RECOVERY_POINT_CHECKPOINT, HIGH_WATERMARK_CHECKPOINT, LOG_START_CHECKPOINT];
                checkpoints.into_iter().filter_map(file).find(|checkpoint| checkpoint.uid != 0).or(meta)
            }
            meta => meta.filter(|meta| meta.uid == dir.uid || dir.uid == 0),
        };
        let owner = match model {
            Some(file) => {
                // Some images give the log dir to root's group, of which their user is no member.
                let gid = if may_give_to_group(dir.gid) { dir.gid } else { file.gid };
                Ownership { uid: file.uid, gid, mode: file.mode & 0o666 | 0o600, ..dir }
            }
            None => Ownership { mode: 0o644, ..dir },
        };
        Ok(match self.0 {
            Some(user) if user.uid != owner.uid => {
                Ownership { uid: user.uid, gid: user.gid.unwrap_or(owner.gid), ..owner }
            }
            _ => owner,
        })
    }

    /// Returns the owner and mode of a new directory.
    pub(crate) fn of_new_dir(self, log_dir: &Path) -> Result<Ownership, DiskError> {
        let Ownership { uid, gid, .. } = self.of_new_file(log_dir)?;
        Ok(Ownership { uid, gid, ..Ownership::of_dir(log_dir)? })
    }
}
