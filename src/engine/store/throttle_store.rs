//! Stores the throttle that a balance has set on a broker, so that it can be removed whatever happens to the balance.
//!
//! | File | Lifetime |
//! |---|---|
//! | `STATE/live/throttles/KEY.json` | from just before the throttle is set until it is removed |
//! | `STATE/live/throttles/KEY.lock` | locked while a balance of that broker runs |

use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::live_store::{names, read, remove, write};
use super::plan_store::create_dirs;
use crate::disk::{DiskAction, DiskError, files};
use crate::engine::EngineError;
use crate::plan::{LivePlan, sha256};

/// A throttle that may be set on a broker.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct SavedThrottle {
    pub(crate) plan: LivePlan,
    pub(crate) broker: i32,
    pub(crate) bytes_per_s: u64,
    /// The broker's own dynamic value from before.
    pub(crate) before: Option<String>,
}

/// The exclusive right to balance one broker and to change its throttle. It ends with the process.
#[derive(Debug)]
pub(crate) struct BalanceLock {
    dir: PathBuf,
    key: String,
    _file: File,
}

fn dir_of(state_dir: &Path) -> PathBuf {
    state_dir.join("live").join("throttles")
}

/// Returns the throttles that were not removed yet.
pub(crate) fn saved_throttles(state_dir: &Path) -> Vec<Result<SavedThrottle, EngineError>> {
    let dir = dir_of(state_dir);
    let keys = names(&dir).into_iter();
    keys.map(|key| read(&dir.join(format!("{key}.json")))).collect()
}

impl BalanceLock {
    /// Takes the lock, or returns `None` if a balance of the broker is running.
    pub(crate) fn take(state_dir: &Path, cluster_id: Option<&str>, broker: i32) -> Result<Option<Self>, EngineError> {
        let dir = dir_of(state_dir);
        create_dirs(&dir)?;
        // A cluster id comes from the network, and may not be a file name.
        let cluster = sha256(cluster_id.unwrap_or_default().as_bytes());
        let key = format!("{cluster:.16}-{broker}");
        let path = dir.join(format!("{key}.lock"));
        let file = files::append(&path);
        let file = file.map_err(DiskError::of(DiskAction::Create, &path))?;
        match file.try_lock() {
            Ok(()) => Ok(Some(Self { dir, key, _file: file })),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(DiskError::new(DiskAction::Lock, &path, error).into()),
        }
    }

    pub(crate) fn saved(&self) -> Result<Option<SavedThrottle>, EngineError> {
        match read(&self.path()) {
            Err(EngineError::Disk(error)) if error.is_not_found() => Ok(None),
            other => other.map(Some),
        }
    }

    pub(crate) fn save(&self, throttle: &SavedThrottle) -> Result<(), EngineError> {
        write(&self.dir, &self.key, throttle)
    }

    pub(crate) fn forget(&self) -> Result<(), EngineError> {
        remove(&self.path())
    }

    fn path(&self) -> PathBuf {
        self.dir.join(format!("{}.json", self.key))
    }
}
