//! Drives one partition's recovery state machine, and performs the reads that it requests.

use std::sync::atomic::{AtomicBool, AtomicU64};

use super::log_damage::{ReadFor, ScannedDamage};
use super::log_scans::{Depth, PlanPool, ScansAhead};
use super::log_target::LogTarget;
use super::log_verify;
use super::plan_spec::Reading;
use super::scan_cache::{PartitionCache, ScanKey};
use crate::disk::WindowBuffer;
use crate::engine::read::dir_facts::read_whole;
use crate::engine::read::log_reader::{LogReader, ReadFailure, Source};
use crate::engine::read::segment_file::SegmentFile;
use crate::engine::{EngineError, JobEvent};
use crate::log::{Finding, FindingCode, OffsetIndexSearch, Replayed, ScanStop, SegmentScan, Severity, may_correct};
use crate::plan::PartitionPlan;
use crate::plan::recovery::{Need, Recovery, ReplayRequest, ScanRequest};
use crate::plan::salvage::{Part, Salvage};
use crate::terms::limits;

/// Plans one partition.
pub(in crate::engine) struct LogDriver<'a> {
    pub(in crate::engine) reader: &'a LogReader<'a>,
    pub(in crate::engine) target: &'a LogTarget,
    pub(in crate::engine) pool: &'a PlanPool,
    /// The index of the partition's volume in the work queue.
    pub(in crate::engine) volume: usize,
    /// How many later segments are queued for other workers; 0 disables read-ahead.
    pub(in crate::engine) ahead: usize,
    pub(in crate::engine) reading: Reading,
    pub(super) cache: &'a PartitionCache,
    /// The salvage whose result `reader` shows in place of the files on disk.
    pub(super) salvaged: Option<&'a Salvage>,
}

impl LogDriver<'_> {
    /// Returns the partition's plan. An unreadable partition gets a plan without steps.
    pub(in crate::engine) fn plan(
        &self,
        damage: &mut ScannedDamage,
        buffer: &mut WindowBuffer,
    ) -> Result<PartitionPlan, EngineError> {
        let dir = self.target.path();
        let unknown = AtomicU64::new(0);
        let wanted = AtomicBool::new(false);
        let counters = self.reader.context.dir(self.target.dir_index);
        let source =
            Source { dir: &dir, counter: counters.map_or(&unknown, |dir| &dir.bytes_done), abandoned: &wanted };
        let mut plan = match self.recover(source, damage, buffer) {
            Ok(plan) => plan,
            Err(failure) => {
                let cause = damage.add_failure(failure, None)?;
                return Ok(damage.give_up(self.target, cause));
            }
        };
        if self.reading == Reading::Everything {
            self.read_the_rest(source, &mut plan, damage, buffer)?;
        } else {
            let source = Source { counter: &unknown, ..source };
            self.check_log_end(source, &plan, damage, buffer)?;
        }
        Ok(plan)
    }

    /// Scans the active segment of a cleanly stopped log if its end differs from the recovery point as one flipped bit would.
    ///
    /// After a clean stop, Kafka takes the log end offset from the last batch's header and checks nothing.
    fn check_log_end(
        &self,
        source: Source<'_>,
        plan: &PartitionPlan,
        damage: &mut ScannedDamage,
        buffer: &mut WindowBuffer,
    ) -> Result<(), EngineError> {
        let inputs = &self.target.inputs;
        let ends = plan.log_end_offset.zip(inputs.recovery_point);
        let is_suspect = inputs.is_clean()
            && inputs.truncation.is_none()
            && ends.is_some_and(|(end, flushed)| end.0.abs_diff(flushed.0).is_power_of_two());
        if !is_suspect {
            return Ok(());
        }
        let Some(&(base, len)) = self.target.segments.last() else {
            return Ok(());
        };
        let request = self.target.scan_of(base, len);
        let mut scans = ScansAhead::new(self, Depth::Batches);
        match scans.scan(std::slice::from_ref(&request), source, buffer) {
            Ok(scan) => damage.add(self.target, &request, &scan, ReadFor::Verification),
            Err(ReadFailure::Cancelled) => return Err(EngineError::Cancelled),
            // Startup does not read these bytes, so the plan stays valid. `verify` reports the error.
            Err(ReadFailure::Unreadable(_) | ReadFailure::BadSector(_)) => {}
        }
        Ok(())
    }

    /// Verifies the segments that startup would not read.
    fn read_the_rest(
        &self,
        source: Source<'_>,
        plan: &mut PartitionPlan,
        damage: &mut ScannedDamage,
        buffer: &mut WindowBuffer,
    ) -> Result<(), EngineError> {
        let mut ahead = ScansAhead::new(self, Depth::Batches);
        let requests = log_verify::requests(self.target, plan);
        let mut rest = requests.as_slice();
        let mut epochs = None;
        while let Some((request, later)) = rest.split_first() {
            match ahead.scan(rest, source, buffer) {
                Ok(scan) => {
                    self.emit_segment(&scan);
                    damage.add(self.target, request, &scan, ReadFor::Verification);
                    // A running broker adds epochs while its active segment is scanned.
                    if epochs.is_none() || later.is_empty() {
                        epochs = log_verify::read_epochs(self.reader, self.target);
                    }
                    damage.has_signs |= log_verify::take_scan(self.reader, self.target, plan, &scan, epochs.as_deref());
                }
                Err(failure) => {
                    let file = &request.log.file;
                    let cause = damage.add_failure(failure, Some(file))?;
                    let finding = Finding::of_error(FindingCode::Unreadable, Severity::Fatal, &cause);
                    plan.findings.push(finding.file(file.clone()));
                }
            }
            rest = later;
        }
        Ok(())
    }

    fn replay(
        &self,
        source: Source<'_>,
        request: &ReplayRequest,
        buffer: &mut WindowBuffer,
    ) -> Result<Replayed, ReadFailure> {
        if self.salvaged.is_some_and(|salvaged| salvaged.rewrite_of(&request.log.file).is_some()) {
            return self.reader.replay(source, request, buffer);
        }
        let replays = &self.cache.replays;
        let start = request.from.offset;
        if let Some(known) = replays.get(start, request) {
            return Ok(known);
        }
        let replayed = match self.replay_by_scan(source, request, buffer)? {
            Some(replayed) => replayed,
            None => self.reader.replay(source, request, buffer)?,
        };
        let bytes = size_of_val(replayed.events.as_slice());
        replays.insert(start, request.clone(), &replayed, bytes);
        Ok(replayed)
    }

    /// Answers the replay of a whole, intact segment with its scan, which is stored for the recovery and for later runs.
    fn replay_by_scan(
        &self,
        source: Source<'_>,
        request: &ReplayRequest,
        buffer: &mut WindowBuffer,
    ) -> Result<Option<Replayed>, ReadFailure> {
        let whole = self.target.scan_of(request.from.offset, request.log.len);
        let is_whole =
            whole.log == request.log && request.from.position.0 == 0 && self.target.inputs.truncation.is_none();
        if !is_whole || self.reading != Reading::AsBoot {
            return Ok(None);
        }
        let is_intact = |scan: &SegmentScan| {
            scan.stop == ScanStop::EndOfFile
                && scan.wrappers == 0
                && !scan.goes_back
                && !scan.signs.has_odd_header
                && request.to.is_none_or(|to| to.offset >= scan.next_offset)
        };
        let scan = self.reader.scan_if_storable(source, &whole, buffer)?;
        let Some(events) = scan.filter(is_intact).and_then(|scan| scan.producers) else {
            return Ok(None);
        };
        // Kafka looks for the end through the index, and fails if that is wrong.
        let search = |from| self.reader.replay(source, &ReplayRequest { from, ..request.clone() }, buffer);
        let fatal = request.to.map(search).transpose()?.and_then(|replay| replay.fatal);
        Ok(Some(Replayed { events, fatal }))
    }

    /// Scans a segment that `reader` shows as `parts`, unless that was done before. Its indexes are not compared.
    pub(super) fn scan_repaired(
        &self,
        source: Source<'_>,
        request: &ScanRequest,
        parts: &[Part],
        buffer: &mut WindowBuffer,
    ) -> Result<SegmentScan, ReadFailure> {
        let key = ScanKey::Repaired {
            parts: parts.iter().map(Part::without_bytes).collect(),
            len: request.log.len,
            limits: request.limits,
        };
        if let Some(known) = self.cache.scans.get(request.base_offset, &key) {
            return Ok(known);
        }
        let scan = self.reader.scan_and_check_index(source, request, buffer)?;
        self.cache.add_scan(key, &scan);
        Ok(scan)
    }

    /// Checks whether a segment ends in acknowledged records that neither a correction nor a running replica restores.
    fn is_tail_beyond_repair(
        &self,
        source: Source<'_>,
        request: &ScanRequest,
        scan: &SegmentScan,
    ) -> Result<bool, ReadFailure> {
        let target = self.target;
        let end = scan.next_offset;
        let mut other_ends = target.inputs.replicas.iter().flat_map(|replicas| &replicas.ends);
        let would_ask = target.protects_acknowledged
            && !target.has_named_repair
            && Some(end) < target.inputs.high_watermark
            && other_ends.all(|(_, other)| *other <= end);
        let has_no_batch = scan.tail.as_ref().is_some_and(|tail| !tail.may_hold_good_batches());
        let follows_legacy = scan.batches > 0 && scan.producer_end != Some(end);
        if !would_ask || !has_no_batch || follows_legacy || request.log.start > 0 || self.reader.is_live {
            return Ok(false);
        }
        if scan.tail.as_ref().is_some_and(|tail| tail.all_zero) {
            return Ok(true);
        }
        let path = source.dir.join(&request.log.file);
        let mut file = SegmentFile::open(self.reader.storage, &path, request.log.len)?.strict();
        let is_lost = !may_correct(&mut file, scan.valid_up_to.0..request.log.len);
        file.check()?;
        Ok(is_lost)
    }

    fn emit_segment(&self, scan: &SegmentScan) {
        // An intact segment is not logged, because a broker can have a million of them.
        if scan.stop != ScanStop::EndOfFile {
            tracing::trace!(
                target: "engine",
                base_offset = scan.base_offset.0, len = scan.file_len, valid_up_to = scan.valid_up_to.0,
                stop = ?scan.stop,
                "A segment scan stopped early"
            );
        }
        self.reader.context.emit(JobEvent::Segment {
            log_dir: self.target.log_dir.clone(),
            dir_name: self.target.dir_name.clone(),
            base_offset: scan.base_offset,
            bytes: scan.file_len,
        });
    }

    fn recover(
        &self,
        source: Source<'_>,
        damage: &mut ScannedDamage,
        buffer: &mut WindowBuffer,
    ) -> Result<PartitionPlan, ReadFailure> {
        let target = self.target;
        let mut ahead = ScansAhead::new(self, Depth::Rebuild);
        // The total has only the scans, which the listing shows in advance.
        let unplanned = Source { counter: &AtomicU64::new(0), ..source };
        let mut recovery = Recovery::new(target.dir_name.clone(), target.entries.clone(), target.inputs.clone())
            .tiered(target.is_tiered)
            .protecting_acknowledged(target.protects_acknowledged)
            .with_proof(target.proof)
            .reading_ahead(self.ahead);
        loop {
            match recovery.next() {
                Need::Read { file } => {
                    let path = source.dir.join(&file);
                    let bytes = match read_whole(self.reader.storage, &path, limits::PRODUCER_SNAPSHOT.bytes()) {
                        Ok(bytes) => Some(bytes),
                        Err(error) if error.is_not_found() => None,
                        Err(error) => return Err(error.into()),
                    };
                    recovery.supply_file(&file, bytes);
                }
                Need::Scan(requests) => {
                    let base = requests.first().map(|request| request.base_offset);
                    let scan = ahead.scan(&requests, source, buffer);
                    let scan = scan.inspect_err(|_| damage.suspect(base))?;
                    damage.has_signs |=
                        self.reading == Reading::Everything && log_verify::is_contradicted(self.reader, target, &scan);
                    self.emit_segment(&scan);
                    if let Some(request) = requests.first() {
                        damage.add(target, request, &scan, ReadFor::Recovery);
                        if self.is_tail_beyond_repair(source, request, &scan)? {
                            recovery.supply_lost_tail(&request.log.file);
                        }
                    }
                    recovery.supply_scan(scan);
                }
                Need::Replay(request) => {
                    let replayed = self.replay(unplanned, &request, buffer)?;
                    recovery.supply_replay(&request, replayed);
                }
                Need::Walk(request) => {
                    let walked = self.reader.walk(unplanned, &request, buffer)?;
                    recovery.supply_walk(&request, walked);
                }
                Need::Cut(request) => {
                    let found = self.reader.cut(unplanned, &request, buffer)?;
                    recovery.supply_cut(&request, found);
                }
                Need::Lookup(request) => {
                    let path = source.dir.join(&request.file);
                    let bytes = read_whole(self.reader.storage, &path, limits::PRODUCER_SNAPSHOT.bytes())?;
                    let len = usize::try_from(request.len).unwrap_or(usize::MAX);
                    let bytes = bytes.get(..len).unwrap_or(&bytes);
                    let index = OffsetIndexSearch::new(bytes, request.base_offset);
                    recovery.supply_lookup(&request, index.lookup(request.offset));
                }
                Need::Split(request) => {
                    let split = self.reader.split(unplanned, &request, buffer)?;
                    recovery.supply_split(&request, split);
                }
                Need::Done => return Ok(recovery.finish_plan()),
            }
        }
    }
}
