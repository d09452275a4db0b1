//! Stores the data losses that krescue has found in Kafka's server log, so that it can still report them after the log
//! files are rotated away.
//!
//! Each broker has one file, `STATE/losses/logged-KEY.json`. The key is a checksum of its log dirs.

use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::admin_store::{read_json, write_json};
use super::route_store::log_dirs_key;
use crate::engine::EngineError;

#[derive(Debug)]
pub(crate) struct LossStore {
    path: PathBuf,
}

impl LossStore {
    pub(crate) fn new(state_dir: &Path, log_dirs: &[PathBuf]) -> Self {
        Self { path: state_dir.join(format!("losses/logged-{}.json", log_dirs_key(log_dirs))) }
    }

    pub(crate) fn read<T: DeserializeOwned>(&self) -> Result<Vec<T>, EngineError> {
        if self.path.exists() { read_json(&self.path) } else { Ok(Vec::new()) }
    }

    pub(crate) fn replace(&self, losses: &[impl Serialize]) -> Result<(), EngineError> {
        write_json(&self.path, &losses)
    }
}
