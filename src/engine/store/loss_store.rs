//! Stores the data losses that krescue has found in Kafka's server log, so that it can still report them after the log
//! files are rotated away.
//!
//! Each broker has one file, `STATE/losses/logged-KEY.json`. The key is a checksum of its log dirs.

use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::admin_store::{read, write};
use super::route_store::key_of;
use crate::engine::EngineError;

#[derive(Debug)]
pub(crate) struct LossStore {
    dir: PathBuf,
    name: String,
}

impl LossStore {
    pub(crate) fn new(state_dir: &Path, log_dirs: &[PathBuf]) -> Self {
        Self { dir: state_dir.join("losses"), name: format!("logged-{}", key_of(log_dirs)) }
    }

    pub(crate) fn read<T: DeserializeOwned>(&self) -> Result<Vec<T>, EngineError> {
        let path = self.dir.join(format!("{}.json", self.name));
        if path.exists() { read(&path) } else { Ok(Vec::new()) }
    }

    pub(crate) fn replace(&self, losses: &[impl Serialize]) -> Result<(), EngineError> {
        write(&self.dir, &self.name, &losses)
    }
}
