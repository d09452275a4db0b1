//! Reports the damaged places of one partition with their offsets: those found now, and those that earlier scans found.
//!
//! This only adds and completes findings. It never changes a plan's steps.

mod assessed;
mod message;
mod offer;

use std::collections::{BTreeMap, BTreeSet};

use self::message::Fate;
use self::offer::offer_salvage;
use super::log_target::LogTarget;
use crate::disk::{DiskError, Storage};
use crate::engine::EngineError;
use crate::engine::read::log_reader::ReadFailure;
use crate::engine::store::damage_store::{DamageRecord, DamageStore, DamageSubject};
use crate::format::checksum::crc32c_append;
use crate::format::file_name::{DirName, FileKind, PartitionFile, segment_file_name};
use crate::log::{Damage, DamageCause, DamagedPlace, Finding, FindingCode, SegmentScan, Severity, Surroundings};
use crate::plan::recovery::ScanRequest;
use crate::plan::{FileStamp, PartitionPlan, Verdict};
use crate::terms::{CommandLine, FileError, Offset};

/// How many bytes of a damaged place identify it.
const MAX_CHECKSUMMED: u64 = 16 << 20;

/// What a wrong base offset causes in its segment. `verify --fix` must not rebuild an index from the wrong offset.
const BASE_OFFSET_SYMPTOMS: [FindingCode; 3] =
    [FindingCode::IndexCorrupt, FindingCode::LeaderEpochsChanged, FindingCode::SegmentMissing];

/// Why a segment was read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::engine) enum ReadFor {
    /// Startup reads it or deletes it.
    Recovery,
    /// Startup does not read it.
    Verification,
}

/// What the scans of one partition found.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(in crate::engine) struct ScannedDamage {
    read: BTreeMap<Offset, ReadFor>,
    places: Vec<(Offset, DamagedPlace)>,
    gaps: u64,
    /// The first segment in which this scan or an earlier one saw a sign of damage.
    suspect: Option<Offset>,
    /// Whether a scan saw something that only an assessment of the whole log can judge.
    pub(in crate::engine) has_signs: bool,
    /// Whether that is a header which consumers or followers reject.
    has_odd_headers: bool,
    /// Whether the assessment found damage, but a running broker changed segments meanwhile.
    pub(super) is_outdated: bool,
    /// The readings of each ambiguous place, by its segment and position.
    readings: BTreeMap<(Offset, u64), String>,
    /// The [`Finding::file`] of each finding that reports a bad sector.
    bad_sectors: Vec<Option<String>>,
    /// The error behind a [`Verdict::Unreadable`], which has only its message.
    pub(super) unreadable: Option<FileError>,
}

impl ScannedDamage {
    /// Starts with the segments in which earlier scans have recorded damage.
    pub(super) fn after(store: Option<&DamageStore>, target: &LogTarget) -> Self {
        let records = store.into_iter().flat_map(|store| store.records(&target.dir_name));
        let files = records.filter_map(|record| target.entry(&record.file.name));
        Self { suspect: files.filter_map(|file| base_of(&file.stamp.name)).min(), ..Self::default() }
    }

    /// Checks whether a scan has seen a sign of damage.
    pub(super) fn is_suspect(&self) -> bool {
        self.suspect.is_some()
    }

    /// Forgets the damaged places of these segments. Returns whether there were any.
    pub(super) fn forget(&mut self, segments: &BTreeSet<Offset>) -> bool {
        let count = self.places.len();
        self.places.retain(|(base, _)| !segments.contains(base));
        self.places.len() < count
    }

    /// Notes a sign of damage in the segment with this base offset.
    pub(super) fn suspect(&mut self, base: Option<Offset>) {
        self.suspect = self.suspect.into_iter().chain(base).min();
    }

    /// Returns an offset in the first segment that shows a sign of damage.
    pub(super) fn first_suspect(&self, plan: &PartitionPlan) -> Option<Offset> {
        let reported = plan.findings.iter().filter(|finding| is_sign(finding)).filter_map(segment_of);
        let pairs = plan.segments.iter().zip(plan.segments.iter().skip(1));
        let ends_early = pairs.filter(|(segment, next)| {
            segment.bytes == 0 || segment.next_offset.is_some_and(|end| end != next.base_offset)
        });
        let gaps = ends_early.map(|(segment, _)| segment.base_offset);
        reported.chain(gaps).chain(self.suspect).min()
    }

    /// Returns the plan of a partition that cannot be read, and keeps the error for its finding.
    pub(super) fn give_up(&mut self, target: &LogTarget, error: FileError) -> PartitionPlan {
        target.untouched(Verdict::Unreadable { cause: self.unreadable.insert(error).to_string() })
    }

    /// Adds a failed read and returns its error. `file` is `None` if the partition cannot be planned without it.
    pub(in crate::engine) fn add_failure(
        &mut self,
        failure: ReadFailure,
        file: Option<&str>,
    ) -> Result<FileError, EngineError> {
        match failure {
            ReadFailure::Cancelled => Err(EngineError::Cancelled),
            ReadFailure::Unreadable(cause) => Ok(cause),
            ReadFailure::BadSector(cause) => {
                self.bad_sectors.push(file.map(str::to_owned));
                Ok(cause)
            }
        }
    }

    /// Adds a scan. Repeated scans and the pieces of a split segment are ignored.
    pub(in crate::engine) fn add(
        &mut self,
        target: &LogTarget,
        request: &ScanRequest,
        scan: &SegmentScan,
        purpose: ReadFor,
    ) {
        let base = scan.base_offset;
        let Ok(index) = target.segments.binary_search(&(base, request.log.len)) else {
            return;
        };
        if self.read.contains_key(&base) || request.log.file != log_name(base) {
            return;
        }
        self.read.insert(base, purpose);
        self.gaps += scan.offset_gaps();
        self.has_signs |= scan.is_irregular();
        self.has_odd_headers |= scan.signs.has_odd_header;
        self.suspect((scan.is_irregular() || scan.signs.has_odd_header).then_some(base));
        let places = scan.damaged_places(Surroundings {
            next_base: target.segments.get(index + 1).map(|(base, _)| *base),
            is_gapless: target.is_gapless,
            checkpoints: [target.inputs.recovery_point, target.inputs.high_watermark],
        });
        self.places.extend(places.into_iter().map(|place| (base, place)));
    }
}

/// Completes the findings of one partition.
pub(in crate::engine) struct DamageReport<'a> {
    pub(in crate::engine) storage: &'a dyn Storage,
    pub(in crate::engine) target: &'a LogTarget,
    pub(in crate::engine) store: Option<&'a DamageStore>,
    /// Whether a broker is running, so that the missing clean-shutdown marker says nothing about the next startup.
    pub(in crate::engine) is_live: bool,
}

impl DamageReport<'_> {
    /// Adds the damage to `plan`. An error means that it could not be saved for later runs.
    pub(in crate::engine) fn add_to(&self, plan: &mut PartitionPlan, scanned: &ScannedDamage) -> Result<(), DiskError> {
        if matches!(self.target.parsed, DirName::Delete(_)) {
            return Ok(());
        }
        let places = add_places(plan, scanned);
        let files = self.damaged_files(plan, scanned);
        let known = self.store.map(|store| (store, self.add_known(plan, store, scanned)));
        offer_salvage(self.target, plan, &scanned.bad_sectors);
        let Some((store, mut records)) = known else {
            return Ok(());
        };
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
    fn damaged_files(&self, plan: &mut PartitionPlan, scanned: &ScannedDamage) -> Vec<DamageRecord> {
        let active = self.target.segments.last().map(|(base, _)| *base);
        let mut records = Vec::new();
        for finding in plan.findings.iter_mut().filter(|finding| finding.damage.is_none()) {
            let base = segment_of(finding);
            if base.and_then(|base| scanned.read.get(&base)) != Some(&ReadFor::Verification) {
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
    fn add_known(&self, plan: &mut PartitionPlan, store: &DamageStore, scanned: &ScannedDamage) -> Vec<DamageRecord> {
        let mut records = Vec::new();
        let mut seen = BTreeSet::new();
        for record in store.records(&self.target.dir_name) {
            let name = &record.file.name;
            let Some((base, now)) = base_of(name).zip(self.stamp(name)) else {
                continue;
            };
            if scanned.read.contains_key(&base) || !self.is_still_there(record, now) {
                continue;
            }
            let fate = self.predicted_fate(plan, base);
            let finding = match &record.subject {
                DamageSubject::Place { place, .. } => message::finding(place, name, fate, None),
                DamageSubject::File(finding) => finding.clone(),
            };
            if seen.insert((name, finding.position, finding.code)) {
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
    fn is_still_there(&self, record: &DamageRecord, now: &FileStamp) -> bool {
        let (place, checksum) = match &record.subject {
            DamageSubject::Place { place, checksum } => (place, checksum),
            DamageSubject::File(finding) => {
                let is_rebuilt =
                    finding.file.as_ref().is_some_and(|name| *name != now.name && self.stamp(name).is_some());
                return record.file == *now && !is_rebuilt;
            }
        };
        let log_start = self.target.inputs.log_start_or_zero();
        if place.damage.last_offset.is_some_and(|last| last < log_start) {
            return false;
        }
        // The bytes of an incomplete batch are also the first bytes of the repaired one.
        let fits = match place.cause {
            DamageCause::Incomplete => now.len == record.file.len,
            _ => now.len >= place.position.0.saturating_add(place.len),
        };
        let is_same = || {
            let current = self.checksum(&now.name, place);
            current.is_none_or(|current| current == *checksum)
        };
        record.file == *now || fits && is_same()
    }

    /// Predicts from names and checkpoints whether startup reads a segment. It reads each one that has no offset index.
    fn predicted_fate(&self, plan: &PartitionPlan, base: Offset) -> Fate {
        let mut segments = plan.segments.iter();
        let is_unflushed = segments.any(|segment| segment.base_offset == base && segment.scanned);
        let index = self.stamp(&segment_file_name(base, FileKind::Index));
        if index.is_none() || is_unflushed && !self.is_live { Fate::Truncated } else { Fate::Unread }
    }

    fn stamp(&self, name: &str) -> Option<&FileStamp> {
        self.target.entry(name).map(|entry| &entry.stamp)
    }

    /// Returns the CRC-32C of a place's bytes; `None` if they cannot be read.
    fn checksum(&self, name: &str, place: &DamagedPlace) -> Option<u32> {
        let file = self.storage.open(&self.target.path().join(name)).ok()?;
        let mut bytes = vec![0; usize::try_from(place.len.min(MAX_CHECKSUMMED)).ok()?];
        let read = file.fill(&mut bytes, place.position.0).ok()?;
        Some(crc32c_append(0, bytes.get(..read)?))
    }
}

/// Gives each place that was found now a finding with its offsets, and returns these places.
fn add_places(plan: &mut PartitionPlan, scanned: &ScannedDamage) -> Vec<(Offset, DamagedPlace)> {
    let mut added = Vec::new();
    for &(base, mut place) in &scanned.places {
        if std::mem::take(&mut place.assumes_no_gaps) && scanned.gaps > 1 {
            continue;
        }
        let file = log_name(base);
        let is_base_offset = matches!(place.cause, DamageCause::BaseOffset(_) | DamageCause::Foreign);
        if is_base_offset {
            plan.findings
                .retain(|finding| !(BASE_OFFSET_SYMPTOMS.contains(&finding.code) && segment_of(finding) == Some(base)));
        }
        let known = plan.findings.iter_mut().find(|finding| {
            !is_base_offset && finding.file.as_ref() == Some(&file) && finding.position == Some(place.position)
        });
        let fate = match (scanned.read.get(&base), &known) {
            (Some(ReadFor::Verification), _) => Fate::Unread,
            // Recovery counts records where it truncates; verification does not.
            (_, Some(known)) if known.lost_records.is_some() => Fate::Truncated,
            _ => Fate::NotReached,
        };
        match known {
            Some(known) if known.severity == Severity::Routine => continue,
            Some(known) => *known = message::finding(&place, &file, fate, Some(known.clone())),
            None => plan.findings.push(message::finding(&place, &file, fate, None)),
        }
        if let Some(readings) = scanned.readings.get(&(base, place.position.0)) {
            let mut findings = plan.findings.iter_mut();
            let finding = findings
                .rfind(|finding| finding.file.as_ref() == Some(&file) && finding.position == Some(place.position));
            if let Some(finding) = finding {
                finding.text = format!("{} Here, {readings}.", finding.text);
            }
        }
        added.push((base, place));
    }
    added
}

/// Checks whether a finding can mean that batches are damaged. Operators delete the indexes of intact segments.
fn is_sign(finding: &Finding) -> bool {
    finding.severity > Severity::Routine
        && !matches!(finding.code, FindingCode::IndexMissing | FindingCode::TimeIndexMissing)
}

pub(super) fn not_recorded_finding(error: &DiskError) -> Finding {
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

/// Returns the base offset in the name of a segment or of one of its indexes.
fn base_of(name: &str) -> Option<Offset> {
    match PartitionFile::parse(name) {
        PartitionFile::Segment { offset, .. } => Some(offset),
        _ => None,
    }
}

fn segment_of(finding: &Finding) -> Option<Offset> {
    base_of(finding.file.as_deref()?)
}
