//! Reports the damaged byte ranges (*places*) of one partition: those found now, and those that earlier scans found.
//!
//! A scan is fast and checks what Kafka's loader needs. It also notes every sign that consumers may get something else
//! than was written. Only a log with such a sign is read again, by a thorough *assessment*. A finding names
//! `krescue salvage`, which repairs or drops the places and keeps the rest, as the next step wherever that can help.
//!
//! This only adds and completes findings. It never changes a plan's steps.

use std::collections::{BTreeMap, BTreeSet};

use super::log_target::LogTarget;
use crate::disk::{DiskError, Storage};
use crate::engine::EngineError;
use crate::engine::planning::log_driver::LogDriver;
use crate::engine::planning::log_planner::changed_segments;
use crate::engine::planning::plan_spec::Reading;
use crate::engine::read::log_reader::ReadFailure;
use crate::engine::read::txn_indexes::wrong_txn_index_finding;
use crate::engine::salvage::{AssessedRange, assess_damage, missing_start_finding};
use crate::engine::store::damage_store::{DamageRecord, DamageStore, DamageSubject};
use crate::format::checksum::crc32c_append;
use crate::format::file_name::{DirName, FileKind, PartitionFile, segment_file_name};
use crate::log::{
    Damage, DamageCause, DamagedPlace, Defect, Finding, FindingCode, OffsetGap, SegmentScan, Severity, Surroundings,
};
use crate::plan::recovery::ScanRequest;
use crate::plan::{FileStamp, PartitionPlan, Verdict};
use crate::terms::{CommandLine, FileError, Offset, Position};

/// A later run recognizes a damaged place by the checksum of at most this many bytes.
const MAX_CHECKSUMMED_BYTES: u64 = 16 << 20;

/// What a wrong base offset causes in its segment. `verify --fix` must not rebuild an index from the wrong offset.
const BASE_OFFSET_SYMPTOMS: [FindingCode; 3] =
    [FindingCode::IndexCorrupt, FindingCode::LeaderEpochsChanged, FindingCode::SegmentMissing];

/// Why a segment was scanned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::engine) enum ScanReason {
    /// Startup reads it or deletes it.
    Recovery,
    /// Startup does not read it.
    Verification,
}

/// What the scans of one partition found.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(in crate::engine) struct ScannedDamage {
    read_segments: BTreeMap<Offset, ScanReason>,
    /// Each place comes with the base offset of its segment.
    places: Vec<(Offset, DamagedPlace)>,
    offset_gap_count: u64,
    /// The first segment in which this scan or an earlier one saw a sign of damage.
    first_suspect_base: Option<Offset>,
    /// Whether a scan saw something that only an assessment of the whole log can judge.
    pub(in crate::engine) has_damage_signs: bool,
    /// Whether a scan saw a batch header that consumers or followers reject.
    has_odd_headers: bool,
    /// Whether the assessment found damage, but a running broker changed segments meanwhile.
    pub(in crate::engine) is_outdated: bool,
    /// The text that lists the possible interpretations of each ambiguous place, by its segment and position.
    ambiguity_texts: BTreeMap<(Offset, u64), String>,
    /// The [`Finding::file`] of each finding that reports a bad sector.
    bad_sectors: Vec<Option<String>>,
    /// The error behind a [`Verdict::Unreadable`], which has only its message.
    pub(in crate::engine) read_error: Option<FileError>,
}

impl ScannedDamage {
    /// Starts with the segments in which earlier scans have recorded damage.
    pub(in crate::engine) fn from_earlier_scans(store: Option<&DamageStore>, target: &LogTarget) -> Self {
        let records = store.into_iter().flat_map(|store| store.records(&target.dir_name));
        let files = records.filter_map(|record| target.entry(&record.file.name));
        Self { first_suspect_base: files.filter_map(|file| base_of(&file.stamp.name)).min(), ..Self::default() }
    }

    pub(in crate::engine) fn has_suspect_segment(&self) -> bool {
        self.first_suspect_base.is_some()
    }

    /// Drops the damaged places of these segments, and returns whether there were any.
    pub(in crate::engine) fn remove_places_in(&mut self, segments: &BTreeSet<Offset>) -> bool {
        let count = self.places.len();
        self.places.retain(|(base, _)| !segments.contains(base));
        self.places.len() < count
    }

    pub(in crate::engine) fn mark_suspect(&mut self, base: Option<Offset>) {
        self.first_suspect_base = self.first_suspect_base.into_iter().chain(base).min();
    }

    /// Returns an offset in the first segment that shows a sign of damage.
    pub(in crate::engine) fn first_suspect_offset(&self, plan: &PartitionPlan) -> Option<Offset> {
        let reported = plan.findings.iter().filter(|finding| suggests_damage(finding)).filter_map(segment_of);
        let ends_early = plan.segments.array_windows().filter(|[segment, next]| {
            segment.bytes == 0 || segment.next_offset.is_some_and(|end| end != next.base_offset)
        });
        let gaps = ends_early.map(|[segment, _]| segment.base_offset);
        reported.chain(gaps).chain(self.first_suspect_base).min()
    }

    /// Returns the plan of a partition that cannot be read, and keeps the error for its finding.
    pub(in crate::engine) fn unreadable_plan(&mut self, target: &LogTarget, error: FileError) -> PartitionPlan {
        target.empty_plan(Verdict::Unreadable { cause: self.read_error.insert(error).to_string() })
    }

    /// Adds a failed read and returns its error. `file` is `None` if the partition cannot be planned without it.
    pub(in crate::engine) fn add_failure(
        &mut self,
        failure: ReadFailure,
        file: Option<&str>,
    ) -> Result<FileError, EngineError> {
        if matches!(failure, ReadFailure::BadSector(_)) {
            self.bad_sectors.push(file.map(str::to_owned));
        }
        failure.into_file_error()
    }

    /// Adds a scan. Repeated scans and the pieces of a split segment are ignored.
    pub(in crate::engine) fn add_scan(
        &mut self,
        target: &LogTarget,
        request: &ScanRequest,
        scan: &SegmentScan,
        purpose: ScanReason,
    ) {
        let base = scan.base_offset;
        let Ok(index) = target.segments.binary_search(&(base, request.log.len)) else {
            return;
        };
        if self.read_segments.contains_key(&base) || request.log.file != log_name(base) {
            return;
        }
        self.read_segments.insert(base, purpose);
        self.offset_gap_count += scan.offset_gaps();
        self.has_damage_signs |= scan.is_irregular();
        self.has_odd_headers |= scan.signs.has_odd_header;
        self.mark_suspect((scan.is_irregular() || scan.signs.has_odd_header).then_some(base));
        let places = scan.damaged_places(Surroundings {
            next_base: target.segments.get(index + 1).map(|(base, _)| *base),
            is_gapless: target.is_gapless,
            checkpoints: [target.inputs.recovery_point, target.inputs.high_watermark],
        });
        self.places.extend(places.into_iter().map(|place| (base, place)));
    }

    /// Runs an assessment if a scan saw an odd batch header or, when all segments are read, any sign of damage. It adds
    /// the damaged places and findings that the scans missed. While a broker runs, it drops the results that the
    /// broker's own writes can explain.
    pub(in crate::engine) fn assess_if_suspect(
        &mut self,
        driver: &LogDriver<'_>,
        plan: &mut PartitionPlan,
    ) -> Result<(), EngineError> {
        let reader = driver.reader;
        let target = driver.target;
        let is_served = matches!(target.parsed_name, DirName::Normal(_) | DirName::Future(_));
        if !is_served || target.parsed_name.is_cluster_metadata() || target.has_swap_file() {
            return Ok(());
        }
        let is_thorough = driver.reading == Reading::Everything;
        let missing_start = if is_thorough { missing_start_finding(reader.storage, target) } else { None };
        let mut findings = Vec::from_iter(missing_start);
        // A failing disk is not read twice.
        let is_readable = !plan.findings.iter().any(|finding| finding.code == FindingCode::Unreadable);
        let is_suspect = is_thorough && (self.has_damage_signs || plan_suggests_damage(plan));
        let mut ranges = Vec::new();
        if is_readable && (self.has_odd_headers || is_suspect) {
            let reads_all = is_thorough && target.bases_to_verify.is_none();
            let from = if reads_all { None } else { self.first_suspect_offset(plan) };
            match assess_damage(driver, from)? {
                Ok(assessment) => {
                    findings.extend(assessment.wrong_txn_indexes.into_iter().map(wrong_txn_index_finding));
                    ranges = assessment.ranges;
                }
                Err(cause) => findings.push(Finding::of_error(FindingCode::Unreadable, Severity::Fatal, &cause)),
            }
        }
        if reader.is_broker_running && !(findings.is_empty() && ranges.is_empty()) {
            if !changed_segments(target).is_empty() {
                // Only missing segments can still be trusted. A range without bytes stands for one.
                self.is_outdated = true;
                ranges.retain(|assessed| assessed.range.len == 0);
                findings.retain(|finding| finding.code == FindingCode::SegmentMissing);
            }
            // The broker is appending to the active segment, so damage there counts only if valid batches follow.
            let active = target.active_base();
            ranges.retain(|assessed| Some(assessed.segment) != active || assessed.range.resume_offset.is_some());
            findings.retain(|finding| segment_of(finding) != active);
        }
        let log_start = target.inputs.log_start_or_zero();
        // A range without bytes is a gap between segments. If the log was never compacted (`is_gapless`), the planner
        // reports such a gap by itself.
        for assessed in ranges {
            if assessed.range.len > 0 {
                self.add_range(plan, &assessed);
            } else if !target.is_gapless && assessed.next_offset > log_start {
                findings.push(lost_segment_finding(&assessed));
            }
        }
        let is_reported = |new: &Finding| {
            new.file.is_some() && plan.findings.iter().any(|old| old.file == new.file && old.code == new.code)
        };
        findings.retain(|finding| !is_reported(finding));
        plan.findings.append(&mut findings);
        Ok(())
    }

    /// Records a damaged range that the assessment found. If a scan has already recorded a place that covers its start,
    /// that place is extended instead. Places that start inside the range are removed, so that the damage is reported
    /// once.
    fn add_range(&mut self, plan: &mut PartitionPlan, assessed: &AssessedRange) {
        let range = &assessed.range;
        let file = log_name(assessed.segment);
        let start = range.position;
        let end = range.end();
        let cause = cause_of(assessed);
        let is_epoch_reported = |finding: &Finding| {
            (finding.code, finding.severity) == (FindingCode::LeaderEpochsChanged, Severity::Warning)
                && finding.file.as_ref() == Some(&file)
        };
        if cause == DamageCause::LeaderEpoch && plan.findings.iter().any(is_epoch_reported) {
            return;
        }
        let damage = Damage {
            first_offset: range.first_offset,
            last_offset: Some(assessed.next_offset.plus(-1).max(range.first_offset)),
            resume_offset: range.resume_offset,
            survives_startup: true,
        };
        let in_segment = |base: &Offset| *base == assessed.segment;
        let is_inside = |place: &DamagedPlace| (start + 1..end).contains(&place.position.0);
        let covers = |place: &DamagedPlace| place.position.0 <= start && start < place.position.0 + place.len;
        let covering = self.places.iter_mut().find(|(base, place)| in_segment(base) && covers(place));
        match covering.map(|(_, place)| place) {
            // The scan's place stays as it is if it covers the whole range, or if salvage can restore every byte.
            Some(place) if assessed.is_repairable || place.position.0 + place.len >= end => {
                place.assumes_no_gaps = false;
                return;
            }
            Some(place) => {
                place.len = end - place.position.0;
                place.assumes_no_gaps = false;
                place.damage.resume_offset = range.resume_offset;
                place.damage.last_offset = range.resume_offset.and(damage.last_offset).or(place.damage.last_offset);
            }
            // Zeros after the last batch of a segment cover no offset.
            None if assessed.next_offset <= range.first_offset && range.defect == Defect::Invalid => return,
            None => {
                let place =
                    DamagedPlace { cause, position: Position(start), len: range.len, damage, assumes_no_gaps: false };
                self.places.push((assessed.segment, place));
            }
        }
        self.places.retain(|(base, place)| !(in_segment(base) && is_inside(place)));
        let readings = assessed.doubt().map(|doubt| ((assessed.segment, start), doubt.readings_text()));
        self.ambiguity_texts.extend(readings);
    }
}

fn cause_of(assessed: &AssessedRange) -> DamageCause {
    // With a `doubt`, two interpretations fit an intact batch. Foreign bytes may be from another log.
    match assessed.range.defect {
        _ if assessed.doubt().is_some() => DamageCause::Ambiguous,
        _ if assessed.range.starts_foreign() => DamageCause::Foreign,
        Defect::Epoch(_) => DamageCause::LeaderEpoch,
        Defect::Invalid if assessed.is_repairable => DamageCause::Header,
        Defect::Invalid => DamageCause::Invalid,
        _ => DamageCause::BaseOffset(assessed.stored_offset.unwrap_or(assessed.range.first_offset)),
    }
}

/// Adds the damage of one partition to its findings, and keeps a record of it in `store` for later runs.
pub(in crate::engine) struct DamageReporter<'a> {
    pub(in crate::engine) storage: &'a dyn Storage,
    pub(in crate::engine) target: &'a LogTarget,
    pub(in crate::engine) store: Option<&'a DamageStore>,
    /// Whether a broker is running, so that the missing clean-shutdown marker says nothing about the next startup.
    pub(in crate::engine) is_broker_running: bool,
}

impl DamageReporter<'_> {
    /// Adds the damage to `plan`. An error means that it could not be saved for later runs.
    pub(in crate::engine) fn report_and_save(
        &self,
        plan: &mut PartitionPlan,
        scanned: &ScannedDamage,
    ) -> Result<(), DiskError> {
        // Kafka deletes this directory, so its damage does not matter.
        if matches!(self.target.parsed_name, DirName::Delete(_)) {
            return Ok(());
        }
        let places = add_place_findings(plan, scanned);
        let files = self.record_damaged_files(plan, scanned);
        let mut records = self.store.map_or_default(|store| self.add_saved(plan, store, scanned));
        offer_salvage(self.target, plan, &scanned.bad_sectors);
        let Some(store) = self.store else { return Ok(()) };
        records.extend(files);
        records.extend(places.into_iter().filter_map(|(base, place)| {
            let file = self.stamp(&log_name(base))?.clone();
            let checksum = self.checksum(&file.name, &place)?;
            let subject = DamageSubject::Place { place, checksum };
            Some(DamageRecord { file, subject })
        }));
        store.save(&self.target.log_dir, &self.target.dir_name, records)
    }

    /// Returns records for verification's other findings about files, and marks their damage as surviving startup.
    fn record_damaged_files(&self, plan: &mut PartitionPlan, scanned: &ScannedDamage) -> Vec<DamageRecord> {
        let active = self.target.active_base();
        let mut records = Vec::new();
        for finding in plan.findings.iter_mut().filter(|finding| finding.damage.is_none()) {
            let base = segment_of(finding);
            if base.and_then(|base| scanned.read_segments.get(&base)) != Some(&ScanReason::Verification) {
                continue;
            }
            match finding.offset {
                Some(first_offset) if finding.severity == Severity::Loss && base != active => {
                    finding.damage =
                        Some(Damage { first_offset, last_offset: None, resume_offset: None, survives_startup: true });
                }
                _ if finding.code == FindingCode::IndexCorrupt => {}
                _ => continue,
            }
            let file = finding.file.as_deref().and_then(|name| self.stamp(name));
            // A missing index is recorded with its segment.
            let file = file.or_else(|| self.stamp(&log_name(base?)));
            records.extend(
                file.map(|file| DamageRecord { file: file.clone(), subject: DamageSubject::File(finding.clone()) }),
            );
        }
        records
    }

    /// Adds the damage that earlier scans found in segments that were not read now, and returns its records.
    fn add_saved(&self, plan: &mut PartitionPlan, store: &DamageStore, scanned: &ScannedDamage) -> Vec<DamageRecord> {
        let mut records = Vec::new();
        let mut reported = BTreeSet::new();
        for record in store.records(&self.target.dir_name) {
            let name = &record.file.name;
            let Some((base, current_file)) = base_of(name).zip(self.stamp(name)) else {
                continue;
            };
            if scanned.read_segments.contains_key(&base) || !self.is_still_there(record, current_file) {
                continue;
            }
            let fate = self.predicted_fate(plan, base);
            let finding = match &record.subject {
                DamageSubject::Place { place, .. } => place_finding(place, name, fate, None),
                DamageSubject::File(finding) => finding.clone(),
            };
            if reported.insert((name, finding.position, finding.code)) {
                // Loading the partition finds an invalid transaction index again.
                if !plan.findings.contains(&finding) {
                    plan.findings.push(finding);
                }
                records.push(record.clone());
            }
        }
        records
    }

    /// Checks whether recorded damage still exists. Bytes that cannot be read count as unchanged.
    fn is_still_there(&self, record: &DamageRecord, current_file: &FileStamp) -> bool {
        let (place, checksum) = match &record.subject {
            DamageSubject::Place { place, checksum } => (place, checksum),
            DamageSubject::File(finding) => {
                let is_rebuilt =
                    finding.file.as_ref().is_some_and(|name| *name != current_file.name && self.stamp(name).is_some());
                return record.file == *current_file && !is_rebuilt;
            }
        };
        let log_start = self.target.inputs.log_start_or_zero();
        if place.damage.last_offset.is_some_and(|last| last < log_start) {
            return false;
        }
        // The bytes of an incomplete batch are also the first bytes of the repaired one.
        let has_matching_len = match place.cause {
            DamageCause::Incomplete => current_file.len == record.file.len,
            _ => current_file.len >= place.position.0.saturating_add(place.len),
        };
        let has_same_bytes = || self.checksum(&current_file.name, place).is_none_or(|current| current == *checksum);
        record.file == *current_file || has_matching_len && has_same_bytes()
    }

    /// Predicts from names and checkpoints whether startup reads a segment. It reads each one that has no offset index.
    fn predicted_fate(&self, plan: &PartitionPlan, base: Offset) -> CorruptBatchFate {
        let mut segments = plan.segments.iter();
        let is_unflushed = segments.any(|segment| segment.base_offset == base && segment.scanned);
        let index = self.stamp(&segment_file_name(base, FileKind::Index));
        if index.is_none() || is_unflushed && !self.is_broker_running {
            CorruptBatchFate::Truncated
        } else {
            CorruptBatchFate::Unread
        }
    }

    fn stamp(&self, name: &str) -> Option<&FileStamp> {
        self.target.entry(name).map(|entry| &entry.stamp)
    }

    /// Returns the CRC-32C of a place's bytes; `None` if they cannot be read.
    fn checksum(&self, name: &str, place: &DamagedPlace) -> Option<u32> {
        let file = self.storage.open(&self.target.path().join(name)).ok()?;
        let mut bytes = vec![0; usize::try_from(place.len.min(MAX_CHECKSUMMED_BYTES)).ok()?];
        let read = file.fill(&mut bytes, place.position.0).ok()?;
        Some(crc32c_append(0, bytes.get(..read)?))
    }
}

/// Gives each place that was found now a finding with its offsets, and returns these places.
fn add_place_findings(plan: &mut PartitionPlan, scanned: &ScannedDamage) -> Vec<(Offset, DamagedPlace)> {
    let mut added = Vec::new();
    for &(base, mut place) in &scanned.places {
        // `assumes_no_gaps` marks a place that is damage only if the log was never compacted. A second offset gap
        // suggests that it was.
        if std::mem::take(&mut place.assumes_no_gaps) && scanned.offset_gap_count > 1 {
            continue;
        }
        let file = log_name(base);
        let is_base_offset = matches!(place.cause, DamageCause::BaseOffset(_) | DamageCause::Foreign);
        if is_base_offset {
            plan.findings
                .retain(|finding| !(BASE_OFFSET_SYMPTOMS.contains(&finding.code) && segment_of(finding) == Some(base)));
        }
        let is_here =
            |finding: &Finding| finding.file.as_ref() == Some(&file) && finding.position == Some(place.position);
        let existing = plan.findings.iter_mut().find(|finding| !is_base_offset && is_here(finding));
        let fate = match (scanned.read_segments.get(&base), &existing) {
            (Some(ScanReason::Verification), _) => CorruptBatchFate::Unread,
            // Recovery counts records where it truncates; verification does not.
            (_, Some(existing)) if existing.lost_records.is_some() => CorruptBatchFate::Truncated,
            _ => CorruptBatchFate::NotReached,
        };
        match existing {
            // The bytes here are known to be harmless, such as the zeros at the end of a preallocated segment.
            Some(existing) if existing.severity == Severity::Routine => continue,
            Some(existing) => *existing = place_finding(&place, &file, fate, Some(existing.clone())),
            None => plan.findings.push(place_finding(&place, &file, fate, None)),
        }
        if let Some(readings) = scanned.ambiguity_texts.get(&(base, place.position.0))
            && let Some(finding) = plan.findings.iter_mut().rfind(|finding| is_here(finding))
        {
            finding.text = format!("{} Here, {readings}.", finding.text);
        }
        added.push((base, place));
    }
    added
}

/// Checks whether a finding can mean that batches are damaged. Operators delete the indexes of intact segments.
fn suggests_damage(finding: &Finding) -> bool {
    finding.severity > Severity::Routine
        && !matches!(finding.code, FindingCode::IndexMissing | FindingCode::TimeIndexMissing)
}

pub(in crate::engine) fn unsaved_damage_finding(error: &DiskError) -> Finding {
    let text = format!(
        "The record of this partition's damage could not be updated, so later runs may not show it: {}",
        error.message()
    );
    Finding::new(FindingCode::NotLookedAt, Severity::Warning, text)
        .next(format!("Name a writable directory with --state-dir and run {}.", CommandLine::verify()))
}

fn log_name(base: Offset) -> String {
    segment_file_name(base, FileKind::Log)
}

fn base_of(name: &str) -> Option<Offset> {
    match PartitionFile::parse(name) {
        PartitionFile::Segment { offset, .. } => Some(offset),
        _ => None,
    }
}

fn segment_of(finding: &Finding) -> Option<Offset> {
    base_of(finding.file.as_deref()?)
}

/// Checks whether the findings or the ends of the segments give a reason for an assessment.
fn plan_suggests_damage(plan: &PartitionPlan) -> bool {
    let mut pairs = plan.segments.array_windows();
    plan.findings.iter().any(suggests_damage)
        || pairs.any(|[segment, next]| segment.next_offset.is_some_and(|end| end != next.base_offset))
}

fn lost_segment_finding(assessed: &AssessedRange) -> Finding {
    let gap = OffsetGap { after: assessed.segment, from: assessed.range.first_offset, to: assessed.next_offset };
    let text = format!(
        "Offsets {} to {} are in no segment, and compaction did not remove them. A segment was deleted or \
         truncated. Kafka loads the partition anyway, and consumers skip the gap without an error.",
        gap.from,
        gap.to.plus(-1)
    );
    Finding { text, ..gap.finding() }.next(OffsetGap::NEXT)
}

fn repair_advice() -> String {
    let preflight = CommandLine::preflight();
    format!("Stop the broker and run {preflight}, which names the repair. Until then, move consumers past the damage.")
}

/// What startup does with a corrupt batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum CorruptBatchFate {
    /// Kafka truncates the segment here.
    Truncated,
    /// Kafka does not read the segment.
    Unread,
    /// Kafka truncates the log or fails before it gets here.
    NotReached,
}

/// Returns the finding for a place. `existing` is what recovery or verification has reported there, without offsets.
fn place_finding(place: &DamagedPlace, file: &str, fate: CorruptBatchFate, existing: Option<Finding>) -> Finding {
    let (code, cause) = match place.cause {
        DamageCause::BaseOffset(stored) => return base_offset_finding(place, file, stored),
        DamageCause::Header => {
            let text = "has a corrupt magic or length. Consumers fail here.";
            return unnoticed_damage_finding(FindingCode::CrcMismatch, place, file, text);
        }
        DamageCause::LeaderEpoch => {
            let text = "has a corrupt leader epoch. A new follower stops here.";
            return unnoticed_damage_finding(FindingCode::LeaderEpochsChanged, place, file, text);
        }
        DamageCause::Foreign => {
            let text = "is from another log. Consumers get its records as this partition's.";
            return unnoticed_damage_finding(FindingCode::BaseOffsetCorrupt, place, file, text);
        }
        DamageCause::Ambiguous => {
            let text = "is ambiguous. Consumers may get wrong records or offsets without an error.";
            return unnoticed_damage_finding(FindingCode::BaseOffsetCorrupt, place, file, text);
        }
        DamageCause::Checksum => (FindingCode::CrcMismatch, "checksum mismatch"),
        DamageCause::Invalid => (FindingCode::CrcMismatch, "not a valid batch"),
        DamageCause::Length => (FindingCode::LengthTooSmall, "invalid length"),
        DamageCause::Incomplete => (FindingCode::TornTail, "the file ends inside it"),
    };
    let mut finding = existing.unwrap_or_else(|| {
        let next = match fate {
            CorruptBatchFate::Truncated => {
                format!("Run {} to see what would be lost and choose a repair.", CommandLine::recover())
            }
            CorruptBatchFate::Unread | CorruptBatchFate::NotReached => repair_advice(),
        };
        loss_finding_at(code, place, file).loses(place.len, None).next(next)
    });
    // The corrupt batch held records too, so zero is never the number that is lost.
    finding.lost_records = finding.lost_records.filter(|records| *records > 0);
    let damage = Damage { survives_startup: fate == CorruptBatchFate::Unread, ..place.damage };
    let outcome = match (fate, finding.lost_records) {
        (CorruptBatchFate::Truncated, Some(_)) => {
            " Kafka would truncate the segment here and delete the valid records after it."
        }
        (CorruptBatchFate::Truncated, None) => " Kafka would truncate the segment here.",
        (CorruptBatchFate::Unread, _) => " Kafka does not check this segment at startup, and consumers fail here.",
        (CorruptBatchFate::NotReached, _) => "",
    };
    let resume = match (damage.resume_offset, fate) {
        (Some(offset), CorruptBatchFate::Unread) => format!("They can resume at offset {offset}."),
        (Some(offset), _) => format!("Valid records resume at offset {offset}."),
        (None, CorruptBatchFate::Truncated) => {
            format!("No valid batch was found after it, so new records will start at offset {}.", damage.first_offset)
        }
        (None, _) => "No valid batch was found after it.".to_owned(),
    };
    let offsets = damage.offsets_text();
    finding.text = format!("Corrupt batch at {offsets} ({cause}).{outcome} {resume}");
    finding.damage = Some(damage);
    if fate == CorruptBatchFate::Unread {
        finding.next = repair_advice();
    }
    finding
}

/// Returns the finding for damage that no checksum shows, so that Kafka's startup keeps it.
fn unnoticed_damage_finding(code: FindingCode, place: &DamagedPlace, file: &str, problem: &str) -> Finding {
    let offsets = place.damage.offsets_text();
    Finding {
        text: format!("The data at {offsets} {problem} Kafka does not notice this at startup."),
        damage: Some(place.damage),
        ..loss_finding_at(code, place, file).loses(place.len, None).next(repair_advice())
    }
}

fn base_offset_finding(place: &DamagedPlace, file: &str, stored: Offset) -> Finding {
    let damage = place.damage;
    let outcome = match damage.resume_offset {
        Some(resume) if damage.survives_startup => {
            format!("Consumers can skip or repeat records here without an error. They can resume at offset {resume}.")
        }
        _ => "Kafka may take a wrong log end offset from it.".to_owned(),
    };
    let mut finding = loss_finding_at(FindingCode::BaseOffsetCorrupt, place, file).loses(0, None).next(repair_advice());
    finding.text = format!("The batch at {} has the corrupt base offset {stored}. {outcome}", damage.offsets_text());
    finding.damage = Some(damage);
    finding
}

fn loss_finding_at(code: FindingCode, place: &DamagedPlace, file: &str) -> Finding {
    Finding::new(code, Severity::Loss, "").file(file).at(place.position).offset(place.damage.first_offset)
}

/// Makes `krescue salvage` the suggested next step of each finding that a salvage can repair.
fn offer_salvage(target: &LogTarget, plan: &mut PartitionPlan, bad_sectors: &[Option<String>]) {
    if !matches!(target.parsed_name, DirName::Normal(_)) || plan.findings.iter().any(Finding::refuses_salvage) {
        return;
    }
    let inputs = &target.inputs;
    let checkpointed = inputs.recovery_point.max(inputs.high_watermark);
    let is_repairable = |finding: &&mut Finding| match (finding.code, finding.damage) {
        (FindingCode::BaseOffsetCorrupt, _) => true,
        // An end that was never checkpointed is a torn tail, which recovery trims.
        (_, Some(damage)) => damage.resume_offset.is_some() || checkpointed > Some(damage.first_offset),
        // This is a batch whose leader epoch does not match the epoch checkpoint.
        (FindingCode::LeaderEpochsChanged, None) => {
            finding.severity == Severity::Warning
                && finding.file.as_deref().is_some_and(|name| PartitionFile::parse(name).is_log())
        }
        (FindingCode::Unreadable, None) => bad_sectors.contains(&finding.file),
        _ => false,
    };
    for finding in plan.findings.iter_mut().filter(is_repairable) {
        let salvage = CommandLine::salvage().partition(&target.dir_name);
        finding.next = format!("With the broker stopped, run {salvage} to repair only the damage.");
    }
}
