//! Classifies the files and directories of a log dir by name, and sums their disk usage.

use serde::{Deserialize, Serialize};

use crate::format::file_name::{DirName, PartitionFile};

/// A category of disk usage in a log dir.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum UsageKind {
    /// Partitions of user topics.
    Topics,
    /// Partitions of internal topics: `__consumer_offsets`, `__transaction_state`, and others that start with `__`.
    Internal,
    /// The KRaft metadata log, `__cluster_metadata-0`.
    Metadata,
    /// `-delete` directories: deleted partitions. Kafka removes them after a delay, also after a restart.
    DeleteDirs,
    /// `-stray` directories: partitions that the metadata did not list. Kafka never removes them.
    StrayDirs,
    /// `-future` directories: replicas that are being moved here from another log dir.
    FutureDirs,
    /// `.deleted` files. Kafka removes them after a delay and at startup.
    DeletedFiles,
    /// `.cleaned` files of an interrupted compaction.
    CleanedFiles,
    /// `.swap` files of a compaction or a split that the next startup completes. A cleanup never deletes them.
    SwapFiles,
    /// Indexes without a matching `.log` file. Kafka removes them at startup.
    OrphanIndexes,
    /// The tiered storage cache, `remote-log-index-cache`.
    IndexCache,
    /// The log dir's own files: checkpoints, `meta.properties`, lock and marker.
    Own,
    /// Files and dirs that are not Kafka's.
    Foreign,
}

impl UsageKind {
    /// All kinds, in the order in which they are shown.
    pub const ALL: [Self; 13] = [
        Self::Topics,
        Self::DeleteDirs,
        Self::StrayDirs,
        Self::FutureDirs,
        Self::DeletedFiles,
        Self::CleanedFiles,
        Self::SwapFiles,
        Self::OrphanIndexes,
        Self::Internal,
        Self::Metadata,
        Self::IndexCache,
        Self::Own,
        Self::Foreign,
    ];

    pub(crate) fn of_dir(name: &DirName) -> Self {
        match name {
            name if name.is_cluster_metadata() => Self::Metadata,
            DirName::Normal(partition) if partition.topic.starts_with("__") => Self::Internal,
            DirName::Normal(_) => Self::Topics,
            DirName::Delete(_) => Self::DeleteDirs,
            DirName::Stray(_) => Self::StrayDirs,
            DirName::Future(_) => Self::FutureDirs,
            DirName::RemoteLogIndexCache => Self::IndexCache,
            DirName::Invalid => Self::Foreign,
        }
    }

    /// Returns the category of a file in a directory of this category. In a directory that is deleted as a whole, all
    /// files have the directory's category.
    #[must_use]
    pub(crate) fn of_file(self, file: &PartitionFile) -> Self {
        match (self, file) {
            (Self::DeleteDirs | Self::StrayDirs | Self::FutureDirs | Self::IndexCache | Self::Foreign, _) => self,
            (_, PartitionFile::Deleted) => Self::DeletedFiles,
            (_, PartitionFile::Cleaned { .. }) => Self::CleanedFiles,
            (_, PartitionFile::Swap { .. }) => Self::SwapFiles,
            (_, PartitionFile::Other | PartitionFile::BadNumber) => Self::Foreign,
            _ => self,
        }
    }

    /// Checks whether the files remain from an operation that has ended or that the next startup ends.
    pub(crate) fn is_leftover(self) -> bool {
        matches!(
            self,
            Self::DeleteDirs
                | Self::StrayDirs
                | Self::FutureDirs
                | Self::DeletedFiles
                | Self::CleanedFiles
                | Self::SwapFiles
                | Self::OrphanIndexes
        )
    }

    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Topics => "topics",
            Self::Internal => "__*",
            Self::Metadata => "__cluster_metadata",
            Self::DeleteDirs => "-delete",
            Self::StrayDirs => "-stray",
            Self::FutureDirs => "-future",
            Self::DeletedFiles => ".deleted",
            Self::CleanedFiles => ".cleaned",
            Self::SwapFiles => ".swap",
            Self::OrphanIndexes => "orphan indexes",
            Self::IndexCache => "index cache",
            Self::Own => "checkpoints",
            Self::Foreign => "not Kafka",
        }
    }
}

/// The disk usage of a set of files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Usage {
    pub files: u64,
    /// The sum of their lengths, in bytes.
    pub len: u64,
    /// The bytes allocated on the volume. This is less than `len` for sparse files.
    pub allocated: u64,
}

impl Usage {
    /// Adds `other`, saturating at the maximum.
    pub fn add(&mut self, other: Self) {
        self.files = self.files.saturating_add(other.files);
        self.len = self.len.saturating_add(other.len);
        self.allocated = self.allocated.saturating_add(other.allocated);
    }
}

/// The disk usage for each `UsageKind`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct UsageByKind([Usage; UsageKind::ALL.len()]);

impl UsageByKind {
    pub fn add(&mut self, kind: UsageKind, usage: Usage) {
        if let Some(slot) = self.0.get_mut(kind as usize) {
            slot.add(usage);
        }
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        for (slot, usage) in self.0.iter_mut().zip(other.0) {
            slot.add(usage);
        }
    }

    pub fn of(&self, kind: UsageKind) -> Usage {
        self.0.get(kind as usize).copied().unwrap_or_default()
    }

    /// Returns the non-empty categories in display order.
    pub(crate) fn kinds(&self) -> impl Iterator<Item = (UsageKind, Usage)> + '_ {
        let all = UsageKind::ALL.into_iter().map(|kind| (kind, self.of(kind)));
        all.filter(|(_, usage)| *usage != Usage::default())
    }

    /// Returns the total of the categories that match `wanted`.
    pub fn sum(&self, wanted: impl Fn(UsageKind) -> bool) -> Usage {
        let mut sum = Usage::default();
        for (kind, usage) in self.kinds() {
            if wanted(kind) {
                sum.add(usage);
            }
        }
        sum
    }

    /// Returns the total of all Kafka files.
    pub fn kafka(&self) -> Usage {
        self.sum(|kind| kind != UsageKind::Foreign)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_determine_the_usage_category() {
        let id = "3f0c1e9ad2b64c1c8a7be6f1a2b3c4d5";
        for (dir, file, want) in [
            ("t-0", "00000000000000000000.log", UsageKind::Topics),
            ("t-0", "leader-epoch-checkpoint", UsageKind::Topics),
            ("t-0", "00000000000000000000.log.deleted", UsageKind::DeletedFiles),
            ("t-0", "00000000000000000000.log.swap", UsageKind::SwapFiles),
            ("t-0", "00000000000000000000.index.cleaned", UsageKind::CleanedFiles),
            ("t-0", "java_pid7.hprof", UsageKind::Foreign),
            ("__consumer_offsets-3", "00000000000000000000.log", UsageKind::Internal),
            ("__cluster_metadata-0", "quorum-state", UsageKind::Metadata),
            (&format!("t-0.{id}-delete"), "x.log.deleted", UsageKind::DeleteDirs),
            (&format!("t-0.{id}-stray"), "00000000000000000000.log", UsageKind::StrayDirs),
            (&format!("t-0.{id}-future"), "00000000000000000000.log", UsageKind::FutureDirs),
            ("remote-log-index-cache", "a.index", UsageKind::IndexCache),
            ("lost+found", "#12", UsageKind::Foreign),
        ] {
            let dir = UsageKind::of_dir(&DirName::parse(dir));
            assert_eq!(dir.of_file(&PartitionFile::parse(file)), want, "{file}");
        }
    }

    #[test]
    fn each_category_is_counted_separately() {
        let mut usage = UsageByKind::default();
        for (files, kind) in (1..).zip(UsageKind::ALL) {
            usage.add(kind, Usage { files, len: 1, allocated: 4096 });
        }
        for (files, kind) in (1..).zip(UsageKind::ALL) {
            assert_eq!(usage.of(kind).files, files);
        }
        assert_eq!(usage.kafka().len, 12);
    }
}
