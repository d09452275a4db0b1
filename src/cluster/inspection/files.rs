//! Sorts the files of a metadata log by kind and offset.

use std::collections::BTreeSet;

use crate::format::file_name::{FileKind, PartitionFile};
use crate::terms::{LeaderEpoch, Offset, Order};

/// The `.log` file of a segment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SegmentFile {
    pub(crate) name: String,
    pub(crate) base_offset: Offset,
    pub(crate) bytes: u64,
    pub(crate) has_index: bool,
}

/// A metadata snapshot, `OFFSET-EPOCH.checkpoint`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SnapshotFile {
    pub(crate) name: String,
    /// The first offset that the snapshot does not hold.
    pub(crate) end_offset: Offset,
    pub(crate) epoch: LeaderEpoch,
    pub(crate) bytes: u64,
}

/// The files of a metadata log, each kind in offset order.
#[derive(Debug, Default)]
pub(super) struct Files {
    pub(super) segments: Vec<SegmentFile>,
    pub(super) snapshots: Vec<SnapshotFile>,
    /// Indexes and producer snapshots.
    pub(super) companions: Vec<(Offset, FileKind, String)>,
}

impl Files {
    pub(super) fn sort(names_and_sizes: &[(String, u64)]) -> Self {
        let mut files = Self::default();
        for (name, bytes) in names_and_sizes.iter().cloned() {
            match PartitionFile::parse(&name) {
                PartitionFile::Segment { offset, kind: FileKind::Log } => {
                    files.segments.push(SegmentFile { name, base_offset: offset, bytes, has_index: false });
                }
                PartitionFile::Segment { offset, kind } => {
                    files.companions.push((offset, kind, name));
                }
                PartitionFile::MetadataSnapshot { end_offset, epoch } => {
                    files.snapshots.push(SnapshotFile { name, end_offset, epoch, bytes });
                }
                _ => {}
            }
        }
        files.segments.order_by_key(|segment| segment.base_offset);
        files.snapshots.order_by_key(|snapshot| (snapshot.end_offset, snapshot.epoch));
        files.companions.sort();
        let indexes = files.companions.iter().filter(|(_, kind, _)| *kind == FileKind::Index);
        let with_index: BTreeSet<Offset> = indexes.map(|(offset, ..)| *offset).collect();
        for segment in &mut files.segments {
            segment.has_index = with_index.contains(&segment.base_offset);
        }
        files
    }

    /// Returns the file that best shows that the log once went beyond `end_offset`.
    ///
    /// Kafka writes a producer snapshot at the log end offset when it rolls a segment or stops
    /// cleanly, and deletes it when it truncates. An index without a segment shows that the segment
    /// was removed.
    pub(super) fn beyond(&self, end_offset: Offset) -> Option<(String, Offset)> {
        let has_segment = |offset| self.segments.iter().any(|segment| segment.base_offset == offset);
        let found = self.companions.iter().rfind(|(offset, kind, _)| match kind {
            FileKind::Snapshot => *offset > end_offset,
            _ => *offset >= end_offset && !has_segment(*offset),
        });
        found.map(|(offset, _, name)| (name.clone(), *offset))
    }
}
