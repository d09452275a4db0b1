//! Finds intact batches for a salvage, which repairs the damaged byte ranges of a partition. Each range is copied from
//! the first donor that provably has it.
//!
//! A *donor* is another copy of the log: a running replica, or a partition dir, which a `DirDonor` reads. It must have
//! the same topic id, and its batches must fit the valid ones around the range.

use std::path::{Path, PathBuf};

use super::spec::{Donor, DonorError, SalvageSpec};
use crate::disk::{DiskError, Storage};
use crate::engine::planning::log_target::LogTarget;
use crate::engine::read::log_reader::SegmentReader;
use crate::engine::read::replica_ends::read_topic_id;
use crate::engine::read::segment_file::{SegmentFile, read_segment_context};
use crate::format::file_name::{FileKind, PartitionFile, segment_file_name};
use crate::format::record_batch::{BatchHeader, UncheckedBatch};
use crate::log::{BatchWalk, DamagedRange, SegmentContext, SegmentPart, SegmentSource as _};
use crate::plan::StepContent;
use crate::plan::salvage::{DonorBatch, DonorCheck, Neighbor, SalvageRefusal};
use crate::terms::{Offset, Uuid};

const MAX_BYTES_PER_READ: u64 = 4 << 20;

pub(super) struct CopiedBatches {
    pub(super) donor: String,
    /// The copied bytes, in chunks of whole batches.
    pub(super) contents: Vec<StepContent>,
    /// Whether a damaged local batch still had the checksum of the donor's batch, which proves that they were the same.
    pub(super) is_proven: bool,
    /// The bytes of the range that remain after the copy, if they are a partial write at the end of the log; else 0.
    pub(super) tail: u64,
}

/// A damaged range with its surroundings.
#[derive(Clone, Copy)]
pub(super) struct RangeToCopy<'a> {
    pub(super) segment: &'a SegmentContext,
    pub(super) range: &'a DamagedRange,
    /// The valid batches before and after it.
    pub(super) neighbors: [Option<Neighbor>; 2],
    /// Whether the partition has no other replica. A donor, such as a backup, then cannot have diverged from this log.
    pub(super) is_only_copy: bool,
}

/// The donors of one partition. They are opened when the first range needs them.
pub(super) struct Donors<'a> {
    reader: &'a SegmentReader<'a>,
    target: &'a LogTarget,
    spec: &'a SalvageSpec,
    connected: Option<Vec<Box<dyn Donor + 'a>>>,
    /// Why a donor was not used, if the salvage continues without it.
    pub(super) notes: Vec<String>,
}

impl<'a> Donors<'a> {
    pub(super) fn new(reader: &'a SegmentReader<'a>, target: &'a LogTarget, spec: &'a SalvageSpec) -> Self {
        Self { reader, target, spec, connected: None, notes: Vec::new() }
    }

    /// Returns the base offset of the batch that holds `offset`, according to the first donor that has one.
    pub(super) fn batch_start(&self, offset: Offset) -> Option<Offset> {
        self.connect(&mut Vec::new()).into_iter().find_map(|mut donor| {
            let header = BatchHeader::decode(&donor.read(offset, 1).ok()?)?;
            Some(header.base_offset).filter(|start| *start <= offset)
        })
    }

    /// Returns the batches of a range; `None` if no donor supplies them. An unavailable donor is not asked again.
    pub(super) fn copy(
        &mut self,
        request: RangeToCopy<'_>,
        local: &mut SegmentFile,
    ) -> Result<Option<CopiedBatches>, SalvageRefusal> {
        let mut errors = Vec::new();
        let mut donors = self.connected.take().unwrap_or_else(|| self.connect(&mut errors));
        let mut copied = None;
        donors.retain_mut(|donor| {
            if copied.is_some() {
                return true;
            }
            let result = self.copy_from(donor.as_mut(), request, local);
            let is_available = !matches!(result, Err(DonorError::Unavailable(_)));
            match result {
                Ok(found) => copied = Some(found),
                Err(error) => errors.push((donor.name(), error)),
            }
            is_available
        });
        self.connected = Some(donors);
        if copied.is_some() {
            return Ok(copied);
        }
        for (name, error) in errors {
            let text = match error {
                DonorError::Unavailable(why) => format!("{name} could not be asked: {why}"),
                DonorError::Differs(why) => {
                    let cause = format!("{name} is not provably the same log: {why}");
                    // Only `krescue salvage` (`is_standalone`) refuses. A recovery uses the cluster for other checks
                    // too, so the operator did not ask for a donor.
                    if self.spec.is_standalone {
                        let next = "Name another copy, or leave out --from and --bootstrap to repair without one.";
                        return Err(SalvageRefusal::new(cause, next));
                    }
                    cause
                }
            };
            if !self.notes.contains(&text) {
                self.notes.push(text);
            }
        }
        Ok(None)
    }

    /// Opens the dir given with `--from`, or else the running replicas. A donor without this replica's topic id is left
    /// out, and its reason is added to `errors`.
    fn connect(&self, errors: &mut Vec<(String, DonorError)>) -> Vec<Box<dyn Donor + 'a>> {
        let storage = self.reader.storage;
        let mut donors: Vec<Box<dyn Donor + 'a>> = Vec::new();
        if let Some(dir) = &self.spec.from {
            let partition_dir = dir.join(self.target.inputs.topic_partition.to_string());
            let is_log_dir = read_topic_id(storage, dir).is_none() && storage.stat(&partition_dir).is_ok();
            let dir = if is_log_dir { &partition_dir } else { dir };
            match DirDonor::open(storage, dir) {
                Ok(donor) => donors.push(Box::new(donor)),
                Err(error) => errors.push((dir.display().to_string(), DonorError::Differs(error.message()))),
            }
        } else if let Some(connect) = &self.spec.live_donors {
            match connect(&self.target.inputs.topic_partition) {
                Ok(live) => donors = live,
                Err(error) => errors.push(("the cluster".to_owned(), error)),
            }
        }
        let ours = read_topic_id(storage, &self.target.path());
        donors.retain(|donor| {
            let why = match (ours, donor.topic_id()) {
                (Some(ours), Some(theirs)) if ours == theirs => return true,
                (Some(ours), Some(theirs)) => format!("its topic id is {theirs}, and this replica's is {ours}"),
                (Some(_), None) => "its topic id is unknown".to_owned(),
                (None, _) => "this replica has no valid partition.metadata".to_owned(),
            };
            errors.push((donor.name(), DonorError::Differs(why)));
            false
        });
        donors
    }

    /// Reads a range from one donor. The read starts at the valid batch before the range, so that `DonorCheck` can
    /// compare the neighbors too. Only the batches inside the range are kept.
    fn copy_from(
        &self,
        donor: &mut dyn Donor,
        request: RangeToCopy<'_>,
        local: &mut SegmentFile,
    ) -> Result<CopiedBatches, DonorError> {
        let check = DonorCheck::new(request.segment, request.range, request.neighbors, request.is_only_copy);
        // If this log has lost every byte, a `--from` dir is copied to its end. From a running replica, the copy stops
        // at this log's recovery point or high watermark, because Kafka replicates the rest after startup.
        let mut check = if self.spec.from.is_some() { check.until_donors_end() } else { check };
        let first = request.range.first_offset;
        let log_start = self.target.inputs.log_start_or_zero();
        let [before, _] = request.neighbors;
        let mut offset = before.map_or(first, |neighbor| neighbor.header.base_offset);
        let mut contents = Vec::new();
        let mut is_done = false;
        while !is_done && check.bytes_needed_from(offset) > 0 && !self.reader.context.is_cancelled() {
            let bytes = match donor.read(offset, check.bytes_needed_from(offset).min(MAX_BYTES_PER_READ)) {
                // Retention may have deleted the batch before the range.
                Err(_) if offset < first => {
                    offset = first;
                    continue;
                }
                // A broker serves the batch that spans its log start offset only from that offset.
                Err(_) if offset < log_start => {
                    offset = log_start;
                    continue;
                }
                read => read?,
            };
            let requested_offset = offset;
            let mut rest = bytes.as_slice();
            let mut inside_range = Vec::new();
            while !is_done && let Ok((batch, after)) = UncheckedBatch::split_first(rest) {
                let base = batch.header().base_offset;
                let corrupt = |_| DonorError::Differs(format!("its batch at offset {base} is corrupt"));
                let batch = batch.check_crc().map_err(corrupt)?;
                match check.check_batch(local, batch).map_err(DonorError::Differs)? {
                    DonorBatch::Before => {}
                    DonorBatch::Inside => inside_range.extend_from_slice(batch.bytes()),
                    DonorBatch::After => is_done = true,
                }
                offset = offset.max(batch.header().next_offset());
                rest = after;
            }
            // A read that makes no progress has reached the end of the donor's log.
            is_done |= offset == requested_offset;
            if !inside_range.is_empty() {
                contents.push(self.reader.plan_contents.keep_bytes(inside_range));
            }
        }
        Ok(CopiedBatches {
            is_proven: check.finish().map_err(DonorError::Differs)?,
            tail: check.torn_tail_bytes(),
            donor: donor.name(),
            contents,
        })
    }
}

/// Reads another copy of a log from a partition dir.
struct DirDonor<'a> {
    storage: &'a dyn Storage,
    dir: PathBuf,
    /// The base offset and length of each segment, in order.
    segments: Vec<(Offset, u64)>,
    /// The last batch that was read. Without it, each read of a segment that has no index would start at its beginning.
    last_read: Option<BatchPlace>,
}

#[derive(Clone, Copy)]
struct BatchPlace {
    segment: Offset,
    base_offset: Offset,
    position: u64,
}

impl<'a> DirDonor<'a> {
    fn open(storage: &'a dyn Storage, dir: &Path) -> Result<Self, DiskError> {
        let listed = storage.list(dir)?.into_iter();
        let segments = listed
            .filter_map(|file| Some((PartitionFile::parse(&file.name).offset_of_kind(FileKind::Log)?, file.stat.len)));
        Ok(Self { storage, dir: dir.to_owned(), segments: segments.collect(), last_read: None })
    }

    /// Reads from the segment with the index `at`. The donor's own damage is skipped, so the result then lacks batches.
    fn read_segment(&mut self, at: usize, offset: Offset, min_bytes: u64) -> Result<Vec<u8>, DiskError> {
        let segments = self.segments.get(at..).unwrap_or_default();
        let segment = read_segment_context(self.storage, &self.dir, segments, &SegmentContext::default());
        let path = self.dir.join(segment_file_name(segment.base_offset, FileKind::Log));
        let mut file = SegmentFile::open(self.storage, &path, segment.len)?;
        let mut walk = BatchWalk::new(&segment);
        let is_before = |relative: i32| segment.base_offset.plus(i64::from(relative)) <= offset;
        let entries = segment.index.iter().take_while(|entry| is_before(entry.relative_offset));
        let indexed = entries.last().map(|entry| u64::from(entry.position.unsigned_abs()));
        let last = self.last_read.filter(|last| last.segment == segment.base_offset && last.base_offset <= offset);
        walk.seek(indexed.max(last.map(|last| last.position)).unwrap_or(0));
        let mut bytes = Vec::new();
        while (bytes.len() as u64) < min_bytes.max(1) {
            match walk.next(&mut file) {
                Some(SegmentPart::Batch { position, header }) if header.last_offset() >= offset => {
                    bytes.extend_from_slice(file.read(position, header.size()));
                    self.last_read =
                        Some(BatchPlace { segment: segment.base_offset, base_offset: header.base_offset, position });
                }
                Some(_) => {}
                None => break,
            }
        }
        file.check_reads()?;
        Ok(bytes)
    }
}

impl Donor for DirDonor<'_> {
    fn name(&self) -> String {
        self.dir.display().to_string()
    }

    fn topic_id(&self) -> Option<Uuid> {
        read_topic_id(self.storage, &self.dir)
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
    use std::sync::{Arc, Mutex};

    use super::*;
    use crate::disk::RealStorage;
    use crate::engine::{PlanSpec, plan_here};
    use crate::plan::OnLoss;
    use crate::terms::TopicPartition;

    /// A donor that records each request.
    struct Recorded {
        dir: DirDonor<'static>,
        requests: Arc<Mutex<Vec<(Offset, u64)>>>,
    }

    impl Donor for Recorded {
        fn name(&self) -> String {
            self.dir.name()
        }

        fn topic_id(&self) -> Option<Uuid> {
            self.dir.topic_id()
        }

        fn read(&mut self, offset: Offset, bytes: u64) -> Result<Vec<u8>, DonorError> {
            self.requests.lock().unwrap().push((offset, bytes));
            self.dir.read(offset, bytes)
        }
    }

    #[test]
    fn a_live_donor_is_asked_once_for_the_range_and_its_two_neighbors() {
        let folders = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let [ours, theirs] = folders.each_ref().map(|folder| crate::demo::write_crashed(folder.path()).unwrap());
        let name = "payments-1/00000000000000000000.log";
        let mut bytes = std::fs::read(ours.log_dirs[0].join(name)).unwrap();
        let batches = crate::log::walk::valid_batches(&bytes, Offset(0));
        let at = |position: u64| usize::try_from(position).unwrap();
        let before = BatchHeader::decode(&bytes[at(batches[2].start)..]).unwrap();
        bytes[at(batches[3].start)..at(batches[4].end)].fill(0);
        std::fs::write(ours.log_dirs[0].join(name), bytes).unwrap();
        // Without a recovery point, the recovery reads that segment.
        let points = ours.log_dirs[0].join("recovery-point-offset-checkpoint");
        std::fs::write(points, "0\n0\n").unwrap();

        let requests = Arc::new(Mutex::new(Vec::new()));
        let shared = Arc::clone(&requests);
        let dir = theirs.log_dirs[0].join("payments-1");
        let mut spec = PlanSpec::new(ours.log_dirs, ours.kafka_version, ours.now);
        spec.decisions.by_partition.insert(TopicPartition::new("payments", 1), OnLoss::Salvage);
        spec.salvage.live_donors = Some(Arc::new(move |_: &TopicPartition| {
            let donor: Box<dyn Donor> =
                Box::new(Recorded { dir: DirDonor::open(&RealStorage, &dir).unwrap(), requests: Arc::clone(&shared) });
            Ok(vec![donor])
        }));
        let plan = plan_here(&RealStorage, &spec).unwrap().plan;
        let salvage = plan.partitions().find_map(|log| log.verdict.salvage()).unwrap();
        assert_eq!(salvage.lost_records(), 0);
        // Later requests are for the demo's own flipped bit, in segment 282.
        let mut requests = requests.lock().unwrap().clone();
        requests.retain(|(offset, _)| offset.0 < 282);
        assert_eq!(requests, [(before.base_offset, batches[5].end - batches[2].start)]);
    }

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
