//! Reads another copy of a log from a partition dir.

use std::path::{Path, PathBuf};

use super::spec::{Donor, DonorError};
use crate::disk::{DiskError, Storage};
use crate::engine::read::dir_facts::read_whole;
use crate::engine::read::segment_file::{SegmentFile, segment_context};
use crate::format::file_name::{FileKind, PARTITION_METADATA, PartitionFile, segment_file_name};
use crate::format::partition_metadata::PartitionMetadata;
use crate::log::{BatchWalk, Found, SegmentContext, SegmentSource as _};
use crate::terms::{Offset, Uuid, limits};

/// Returns the topic id of a partition dir, if it has a valid one.
pub(super) fn topic_id(storage: &dyn Storage, dir: &Path) -> Option<Uuid> {
    let bytes = read_whole(storage, &dir.join(PARTITION_METADATA), limits::SMALL_FILE.bytes()).ok()?;
    Some(PartitionMetadata::parse(&bytes).ok()?.topic_id)
}

pub(super) struct DirDonor<'a> {
    storage: &'a dyn Storage,
    dir: PathBuf,
    /// The base offset and length of each segment, in order.
    segments: Vec<(Offset, u64)>,
    /// The last batch that was read. Without it, each read of a segment that has no index would start at its beginning.
    last: Option<BatchPlace>,
}

#[derive(Clone, Copy)]
struct BatchPlace {
    segment: Offset,
    base_offset: Offset,
    position: u64,
}

impl<'a> DirDonor<'a> {
    pub(super) fn open(storage: &'a dyn Storage, dir: &Path) -> Result<Self, DiskError> {
        let listed = storage.list(dir)?.into_iter();
        let segments = listed.filter_map(|entry| match PartitionFile::parse(&entry.name) {
            PartitionFile::Segment { offset, kind: FileKind::Log } => Some((offset, entry.stat.len)),
            _ => None,
        });
        Ok(Self { storage, dir: dir.to_owned(), segments: segments.collect(), last: None })
    }

    /// Reads from the segment with the index `at`. The donor's own damage is skipped, so the result then lacks batches.
    fn read_segment(&mut self, at: usize, offset: Offset, wanted: u64) -> Result<Vec<u8>, DiskError> {
        let segment = segment_context(
            self.storage,
            &self.dir,
            self.segments.get(at..).unwrap_or_default(),
            &SegmentContext::default(),
        );
        let path = self.dir.join(segment_file_name(segment.base_offset, FileKind::Log));
        let mut file = SegmentFile::open(self.storage, &path, segment.len)?;
        let mut walk = BatchWalk::new(&segment);
        let is_before = |relative: i32| segment.base_offset.plus(i64::from(relative)) <= offset;
        let entries = segment.index.iter().take_while(|entry| is_before(entry.relative_offset));
        let indexed = entries.last().map(|entry| u64::from(entry.position.unsigned_abs()));
        let last = self.last.filter(|last| last.segment == segment.base_offset && last.base_offset <= offset);
        walk.seek(indexed.max(last.map(|last| last.position)).unwrap_or(0));
        let mut bytes = Vec::new();
        while (bytes.len() as u64) < wanted.max(1) {
            match walk.next(&mut file) {
                Some(Found::Batch { position, header }) if header.last_offset() >= offset => {
                    bytes.extend_from_slice(file.read(position, header.size()));
                    self.last =
                        Some(BatchPlace { segment: segment.base_offset, base_offset: header.base_offset, position });
                }
                Some(_) => {}
                None => break,
            }
        }
        file.check()?;
        Ok(bytes)
    }
}

impl Donor for DirDonor<'_> {
    fn name(&self) -> String {
        self.dir.display().to_string()
    }

    fn topic_id(&self) -> Option<Uuid> {
        topic_id(self.storage, &self.dir)
    }

    fn read(&mut self, offset: Offset, bytes: u64) -> Result<Vec<u8>, DonorError> {
        let first = self.segments.partition_point(|(base, _)| *base <= offset);
        for at in first.saturating_sub(1)..self.segments.len() {
            let found = self.read_segment(at, offset, bytes);
            let found = found.map_err(|error| DonorError::Differs(error.message()))?;
            if !found.is_empty() {
                return Ok(found);
            }
        }
        Ok(Vec::new())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::RealStorage;
    use crate::format::record_batch::BatchHeader;

    #[test]
    fn a_donor_without_an_index_is_read_in_any_order() {
        let folder = tempfile::tempdir().unwrap();
        let demo = crate::demo::write_crashed(folder.path()).unwrap();
        let dir = demo.log_dirs[0].join("payments-1");
        std::fs::remove_file(dir.join("00000000000000000000.index")).unwrap();
        let bytes = std::fs::read(dir.join("00000000000000000000.log")).unwrap();
        let batches = crate::log::walk::valid_batches(&bytes, Offset(0));
        let mut donor = DirDonor::open(&RealStorage, &dir).unwrap();
        for number in [3, 4, 4, 9, 1] {
            let [start, end] =
                [batches[number].start, batches[number].end].map(|position| usize::try_from(position).unwrap());
            let offset = BatchHeader::decode(&bytes[start..]).unwrap().base_offset;
            assert_eq!(donor.read(offset, 1).unwrap(), bytes[start..end]);
        }
    }
}
