//! Stores the results of `krescue verify` as one JSON line for each partition, so that an interrupted run can resume.

use std::collections::HashMap;
use std::fs::File;
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::plan_store::create_dirs;
use crate::disk::{DiskAction, DiskError, files};
use crate::engine::EngineError;
use crate::log::Finding;
use crate::plan::{FileStamp, sha256};
use crate::terms::Order;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct VerifiedLog {
    pub log_dir: PathBuf,
    pub dir_name: String,
    /// The [`verify_stamp`] of its files when they were read.
    pub stamp: String,
    /// The problems found; empty for a healthy partition.
    pub findings: Vec<Finding>,
    /// The total size of its segments in bytes.
    pub bytes: u64,
    pub segments: u64,
}

/// The results of the latest run over some log dirs.
#[derive(Debug)]
pub struct VerifyStore {
    path: PathBuf,
    earlier_results: HashMap<(PathBuf, String), VerifiedLog>,
    file: File,
}

impl VerifyStore {
    /// Opens the results for `log_dirs`. Without `resume`, earlier results are discarded. Lines that do not parse are
    /// skipped, because a killed run can leave a partial line.
    pub fn open(state_dir: &Path, log_dirs: &[PathBuf], resume: bool) -> Result<Self, EngineError> {
        let mut joined_paths = Vec::new();
        for dir in log_dirs {
            joined_paths.extend(dir.as_os_str().as_encoded_bytes());
            joined_paths.push(0);
        }
        let name = sha256(&joined_paths);
        let folder = state_dir.join("verify");
        create_dirs(&folder)?;
        let path = folder.join(format!("{}.jsonl", name.get(..16).unwrap_or(&name)));
        let mut earlier_results = HashMap::new();
        if resume && let Ok(file) = File::open(&path) {
            for line in BufReader::new(file).split(b'\n').map_while(Result::ok) {
                if let Ok(log) = serde_json::from_slice::<VerifiedLog>(&line) {
                    earlier_results.insert((log.log_dir.clone(), log.dir_name.clone()), log);
                }
            }
        }
        let file = if resume { files::open_append(&path) } else { files::create(&path, files::PRIVATE_MODE) };
        let file = file.map_err(DiskError::of(DiskAction::Create, &path))?;
        Ok(Self { path, earlier_results, file })
    }

    /// Returns a partition's stored result if its files still have the same `stamp`.
    pub fn known(&self, log_dir: &Path, dir_name: &str, stamp: &str) -> Option<&VerifiedLog> {
        let log = self.earlier_results.get(&(log_dir.to_owned(), dir_name.to_owned()))?;
        (log.stamp == stamp).then_some(log)
    }

    pub fn add(&mut self, log: &VerifiedLog) -> Result<(), EngineError> {
        // The leading newline terminates a partial line of a killed run.
        let line = serde_json::to_string(log).unwrap_or_default();
        let written = self.file.write_all(format!("\n{line}\n").as_bytes());
        Ok(written.map_err(DiskError::of(DiskAction::Write, &self.path))?)
    }
}

/// Returns a hash of the names, inodes, lengths and modification times of a partition's files.
pub(crate) fn verify_stamp(stamps: &[FileStamp]) -> String {
    let mut sorted: Vec<&FileStamp> = stamps.iter().collect();
    sorted.order_by(|a, b| a.name.cmp(&b.name));
    let lines =
        sorted.into_iter().map(|stamp| format!("{}\0{}\0{}\0{}\n", stamp.name, stamp.inode, stamp.len, stamp.mtime_ns));
    sha256(lines.collect::<String>().as_bytes())
}
