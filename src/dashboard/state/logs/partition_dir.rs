//! Names a partition by its place on disk.

use std::path::PathBuf;

use super::Logs;
use super::row::LogRow;
use crate::present::offline::options::PartitionRepairs;

/// A partition dir in a log dir.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionDir {
    pub log_dir: PathBuf,
    pub name: String,
}

impl PartitionDir {
    pub(crate) fn of_row(logs: &Logs, row: &LogRow) -> Option<Self> {
        Some(Self { log_dir: logs.dir_of(row)?.path.clone(), name: row.dir_name.clone() })
    }
}

impl PartitionDir {
    pub(crate) fn of(repairs: &PartitionRepairs) -> Self {
        Self { log_dir: repairs.log_dir.clone(), name: repairs.dir_name.clone() }
    }
}
