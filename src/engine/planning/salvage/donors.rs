//! Copies a damaged range from the first donor that provably has it.

use super::dir_donor::{DirDonor, topic_id};
use super::spec::{Donor, DonorError, SalvageSpec};
use crate::engine::planning::log_target::LogTarget;
use crate::engine::read::log_reader::LogReader;
use crate::engine::read::segment_file::SegmentFile;
use crate::format::record_batch::{BatchHeader, UncheckedBatch};
use crate::log::{DamagedRange, SegmentContext};
use crate::plan::Content;
use crate::plan::salvage::{DonorBatch, DonorCheck, Neighbor, Refusal};
use crate::terms::Offset;

/// The most bytes that a donor is asked for at once.
const MAX_READ: u64 = 4 << 20;

/// The batches that replace a range.
pub(super) struct Copied {
    pub(super) donor: String,
    /// Each has whole batches.
    pub(super) contents: Vec<Content>,
    pub(super) is_proven: bool,
    /// The length of the torn tail that follows them.
    pub(super) tail: u64,
}

/// A damaged range with its surroundings.
#[derive(Clone, Copy)]
pub(super) struct Wanted<'a> {
    pub(super) segment: &'a SegmentContext,
    pub(super) range: &'a DamagedRange,
    /// The valid batches before and after it.
    pub(super) neighbors: [Option<Neighbor>; 2],
    pub(super) is_only_copy: bool,
}

/// The donors of one partition. They are opened when the first range needs them.
pub(super) struct Donors<'a> {
    reader: &'a LogReader<'a>,
    target: &'a LogTarget,
    spec: &'a SalvageSpec,
    open: Option<Vec<Box<dyn Donor + 'a>>>,
    /// Why a donor was not used, if the salvage continues without it.
    pub(super) notes: Vec<String>,
}

impl<'a> Donors<'a> {
    pub(super) fn new(reader: &'a LogReader<'a>, target: &'a LogTarget, spec: &'a SalvageSpec) -> Self {
        Self { reader, target, spec, open: None, notes: Vec::new() }
    }

    pub(super) fn are_given(&self) -> bool {
        self.spec.from.is_some() || self.spec.live_donors.is_some()
    }

    /// Returns the base offset of the batch that holds `offset`, according to the first donor that has one.
    pub(super) fn batch_start(&self, offset: Offset) -> Option<Offset> {
        self.connect(&mut Vec::new()).into_iter().find_map(|mut donor| {
            let header = BatchHeader::decode(&donor.read(offset, 1).ok()?)?;
            Some(header.base_offset).filter(|start| *start <= offset)
        })
    }

    /// Returns the batches of a range; `None` if no donor can be asked.
    pub(super) fn copy(&mut self, wanted: Wanted<'_>, local: &mut SegmentFile) -> Result<Option<Copied>, Refusal> {
        let mut errors = Vec::new();
        let mut donors = self.open.take().unwrap_or_else(|| self.connect(&mut errors));
        let mut copied = None;
        donors.retain_mut(|donor| {
            if copied.is_some() {
                return true;
            }
            let result = self.copy_from(donor.as_mut(), wanted, local);
            let is_available = !matches!(result, Err(DonorError::Unavailable(_)));
            match result {
                Ok(found) => copied = Some(found),
                Err(error) => errors.push((donor.name(), error)),
            }
            is_available
        });
        self.open = Some(donors);
        if copied.is_some() {
            return Ok(copied);
        }
        for (name, error) in errors {
            let text = match error {
                DonorError::Unavailable(why) => format!("{name} could not be asked: {why}"),
                DonorError::Differs(why) => {
                    let cause = format!("{name} is not provably the same log: {why}");
                    // A recovery uses the cluster for other checks too, so the operator did not ask for a donor.
                    if self.spec.is_standalone {
                        let next = "Name another copy, or leave out --from and --bootstrap to repair without one.";
                        return Err(Refusal::new(cause, next));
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

    fn connect(&self, errors: &mut Vec<(String, DonorError)>) -> Vec<Box<dyn Donor + 'a>> {
        let storage = self.reader.storage;
        let mut donors: Vec<Box<dyn Donor + 'a>> = Vec::new();
        if let Some(dir) = &self.spec.from {
            let inside = dir.join(self.target.inputs.topic_partition.to_string());
            let is_log_dir = topic_id(storage, dir).is_none() && storage.stat(&inside).is_ok();
            let dir = if is_log_dir { &inside } else { dir };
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
        let ours = topic_id(storage, &self.target.path());
        donors.retain(|donor| {
            let why = match (ours, donor.topic_id()) {
                (Some(ours), Some(theirs)) if ours == theirs => return true,
                (Some(ours), Some(theirs)) => {
                    format!("its topic id is {theirs}, and this replica's is {ours}")
                }
                (Some(_), None) => "its topic id is unknown".to_owned(),
                (None, _) => "this replica has no valid partition.metadata".to_owned(),
            };
            errors.push((donor.name(), DonorError::Differs(why)));
            false
        });
        donors
    }

    fn copy_from(
        &self,
        donor: &mut dyn Donor,
        wanted: Wanted<'_>,
        local: &mut SegmentFile,
    ) -> Result<Copied, DonorError> {
        let check = DonorCheck::new(wanted.segment, wanted.range, wanted.neighbors, wanted.is_only_copy);
        // A running replica supplies the rest through replication.
        let mut check = if self.spec.from.is_some() { check.until_donors_end() } else { check };
        let first = wanted.range.first_offset;
        let log_start = self.target.inputs.log_start_or_zero();
        let [before, _] = wanted.neighbors;
        let mut offset = before.map_or(first, |neighbor| neighbor.header.base_offset);
        let mut contents = Vec::new();
        let mut is_done = false;
        while !is_done && check.wanted_bytes(offset) > 0 && !self.reader.context.is_cancelled() {
            let bytes = match donor.read(offset, check.wanted_bytes(offset).min(MAX_READ)) {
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
            let asked = offset;
            let mut rest = bytes.as_slice();
            let mut taken = Vec::new();
            while !is_done && let Ok((batch, after)) = UncheckedBatch::split_first(rest) {
                let base = batch.header().base_offset;
                let corrupt = |_| DonorError::Differs(format!("its batch at offset {base} is corrupt"));
                let batch = batch.check_crc().map_err(corrupt)?;
                match check.on_batch(local, batch).map_err(DonorError::Differs)? {
                    DonorBatch::Before => {}
                    DonorBatch::Inside => taken.extend_from_slice(batch.bytes()),
                    DonorBatch::After => is_done = true,
                }
                (offset, rest) = (offset.max(batch.header().next_offset()), after);
            }
            is_done |= offset == asked;
            if !taken.is_empty() {
                contents.push(self.reader.contents.keep_bytes(taken));
            }
        }
        Ok(Copied {
            is_proven: check.finish().map_err(DonorError::Differs)?,
            tail: check.tail(),
            donor: donor.name(),
            contents,
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use super::*;
    use crate::disk::RealStorage;
    use crate::engine::{PlanSpec, plan_here};
    use crate::plan::OnLoss;
    use crate::terms::{TopicPartition, Uuid};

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
}
