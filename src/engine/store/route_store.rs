//! Stores what a route must remember between runs. A *route* is the list of steps that brings a broker back to normal,
//! such as a cleanup, a recovery and the start. It leaves a record while it is unfinished, and *limits*: retention and
//! segment settings for topics that can be sent only once a broker runs.
//!
//! | File | Lifetime |
//! |---|---|
//! | `STATE/routes/limits.json` | each limit, until it is sent or dropped |
//! | `STATE/routes/run-KEY.json` | from a route's confirmation to its end. The key is a checksum of the log dirs. |

use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::admin_store::{read_json, remove, write_json};
use crate::engine::EngineError;
use crate::plan::{PendingLimit, RunRecord};

const DIR: &str = "routes";
const LIMITS: &str = "limits.json";

#[derive(Serialize, Deserialize)]
struct SavedLimit {
    cluster_id: Option<String>,
    #[serde(flatten)]
    limit: PendingLimit,
}

#[derive(Debug, Clone)]
pub(crate) struct RouteStore {
    dir: PathBuf,
}

impl RouteStore {
    pub(crate) fn new(state_dir: &Path) -> Self {
        Self { dir: state_dir.join(DIR) }
    }

    pub(crate) fn exists_in(state_dir: &Path) -> bool {
        state_dir.join(DIR).exists()
    }

    /// Returns the limits that wait for a broker of this cluster.
    pub(crate) fn limits(&self, cluster_id: Option<&str>) -> Result<Vec<PendingLimit>, EngineError> {
        let saved = self.saved_limits()?.into_iter();
        Ok(saved.filter(|saved| saved.cluster_id.as_deref() == cluster_id).map(|saved| saved.limit).collect())
    }

    /// Saves `limits` in place of any earlier ones for their topics.
    pub(crate) fn save_limits(&self, cluster_id: Option<&str>, limits: &[PendingLimit]) -> Result<(), EngineError> {
        let mut all_limits = self.saved_limits()?;
        all_limits.retain(|saved| !limits.iter().any(|limit| saved.is_for(cluster_id, &limit.topic)));
        let saved =
            |limit: &PendingLimit| SavedLimit { cluster_id: cluster_id.map(str::to_owned), limit: limit.clone() };
        all_limits.extend(limits.iter().map(saved));
        write_json(&self.dir.join(LIMITS), &all_limits)
    }

    /// Forgets the limit of `topic`. Returns whether it had one.
    pub(crate) fn drop_limit(&self, cluster_id: Option<&str>, topic: &str) -> Result<bool, EngineError> {
        let mut all_limits = self.saved_limits()?;
        let had_limit = all_limits.extract_if(.., |saved| saved.is_for(cluster_id, topic)).count() > 0;
        if had_limit {
            write_json(&self.dir.join(LIMITS), &all_limits)?;
        }
        Ok(had_limit)
    }

    /// Returns the record of an unfinished run. It only informs, so one that cannot be read counts as none.
    pub(crate) fn unfinished_run(&self, log_dirs: &[PathBuf]) -> Option<RunRecord> {
        read_json(&self.run_file(log_dirs)).ok()
    }

    pub(crate) fn save_run(&self, log_dirs: &[PathBuf], record: &RunRecord) -> Result<(), EngineError> {
        write_json(&self.run_file(log_dirs), record)
    }

    pub(crate) fn end_run(&self, log_dirs: &[PathBuf]) -> Result<(), EngineError> {
        remove(&self.run_file(log_dirs))
    }

    fn saved_limits(&self) -> Result<Vec<SavedLimit>, EngineError> {
        let path = self.dir.join(LIMITS);
        if path.exists() { read_json(&path) } else { Ok(Vec::new()) }
    }

    fn run_file(&self, log_dirs: &[PathBuf]) -> PathBuf {
        self.dir.join(format!("run-{}.json", log_dirs_key(log_dirs)))
    }
}

impl SavedLimit {
    fn is_for(&self, cluster_id: Option<&str>, topic: &str) -> bool {
        self.cluster_id.as_deref() == cluster_id && self.limit.topic == topic
    }
}

/// Returns the part of a file name that tells the brokers of one state dir apart.
pub(super) fn log_dirs_key(log_dirs: &[PathBuf]) -> String {
    let key = log_dirs.iter().fold(0, |sum, dir| crc32c::crc32c_append(sum, dir.as_os_str().as_bytes()));
    format!("{key:08x}")
}
