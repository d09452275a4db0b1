//! Verifies the segments that startup does not read: below the recovery point, or after a clean shutdown.
//!
//! Damage there produces findings but no steps, because Kafka leaves those segments unchanged.

use std::collections::{BTreeMap, BTreeSet};

use super::log_target::LogTarget;
use crate::engine::read::dir_facts::read_whole;
use crate::engine::read::log_reader::SegmentReader;
use crate::engine::read::segment_file::read_epoch_checkpoint;
use crate::engine::retention::{WrongAge, read_index};
use crate::format::file_name::{FileKind, LEADER_EPOCH_CHECKPOINT, segment_file_name};
use crate::format::leader_epoch_checkpoint::EpochEntry;
use crate::format::zeros::len_before_zeros;
use crate::format::{offset_index, time_index, txn_index};
use crate::log::{Finding, FindingCode, ProducerEvent, ScanStop, SegmentScan, Severity, is_stray_dir};
use crate::plan::recovery::ScanRequest;
use crate::plan::retention::TimeSource;
use crate::plan::{PartitionPlan, SegmentSummary};
use crate::terms::{CommandLine, Offset, Position, Timestamp, lead_in, limits};

const NEXT: &str = "Restore the segment from a backup, if you have one.";

/// Returns scan requests for the segments that recovery did not read.
pub(in crate::engine) fn requests(target: &LogTarget, plan: &PartitionPlan) -> Vec<ScanRequest> {
    let scanned = plan.segments.iter().filter(|segment| segment.scanned);
    let scanned: BTreeSet<Offset> = scanned.map(|segment| segment.base_offset).collect();
    let unread = target.verified_segments().filter(|(base, _)| !scanned.contains(base));
    unread.map(|&(base, len)| target.scan_of(base, len)).collect()
}

/// Adds a verification scan's summary and findings to the plan. Returns whether the time index or the transaction index
/// contradicts the batches. The caller then reads the log again to look for damage that no checksum shows.
pub(in crate::engine) fn take_scan(
    reader: &SegmentReader<'_>,
    target: &LogTarget,
    plan: &mut PartitionPlan,
    scan: &SegmentScan,
    epochs: Option<&[EpochEntry]>,
) -> bool {
    let summary = SegmentSummary::of_scan(scan);
    match plan.segments.binary_search_by_key(&scan.base_offset, |segment| segment.base_offset) {
        Ok(known) => {
            if let Some(known) = plan.segments.get_mut(known) {
                *known = summary;
            }
        }
        Err(place) => plan.segments.insert(place, summary),
    }
    plan.findings.extend(log_finding(scan));
    let mut last_time = None;
    let mut of_indexes: Vec<_> = index_findings(reader, target, scan, &mut last_time).collect();
    if let Some(finding) = age_finding(target, scan, last_time)
        && of_indexes.iter().all(|other| other.file != finding.file)
    {
        of_indexes.push(finding);
    }
    of_indexes.retain(|new| !plan.findings.iter().any(|known| known.code == new.code && known.file == new.file));
    plan.findings.append(&mut of_indexes);
    plan.findings.extend(epochs.and_then(|known| epoch_finding(known, target, scan)));
    // Kafka ends the time index with the largest timestamp when it closes a segment.
    let is_closed = target.active_base() != Some(scan.base_offset);
    let largest = scan.largest_timestamp.map(|(timestamp, _)| timestamp);
    (is_closed || target.inputs.is_clean()) && target.has(scan.base_offset, FileKind::TimeIndex) && last_time != largest
        || !lists_aborts(reader, target, scan)
}

/// Returns the finding for an intact segment that Kafka takes for older than it is. `last_time` ends its time index.
fn age_finding(target: &LogTarget, scan: &SegmentScan, last_time: Option<Timestamp>) -> Option<Finding> {
    // Kafka neither closes a stray log at shutdown nor runs retention on it. Snapshots limit the metadata log.
    if is_stray_dir(&target.dir_name) || target.parsed.is_cluster_metadata() {
        return None;
    }
    let base = scan.base_offset;
    let next = target.segments.get(target.segments.partition_point(|(other, _)| *other <= base));
    if !target.is_flushed(next.map(|(next, _)| *next)) || scan.stop != ScanStop::EndOfFile {
        return None;
    }
    let (newest, _) = scan.largest_timestamp?;
    let wrong = if let Some(indexed) = last_time.filter(|time| time.0 >= 0) {
        WrongAge::of(indexed, TimeSource::TimeIndex, newest)
    } else {
        let mtime_ns = target.entry(&segment_file_name(base, FileKind::Log))?.stamp.mtime_ns;
        WrongAge::of(Timestamp(mtime_ns.div_euclid(1_000_000)), TimeSource::FileTime, newest)
    };
    Some(wrong?.finding(base, Severity::Warning))
}

/// Checks whether a recovered segment that lacks an index disagrees with the leader epochs or with the snapshot after it.
pub(in crate::engine) fn is_contradicted(reader: &SegmentReader<'_>, target: &LogTarget, scan: &SegmentScan) -> bool {
    let base = scan.base_offset;
    if target.has(base, FileKind::Index) && target.has(base, FileKind::TimeIndex) {
        return false;
    }
    let Some(events) = &scan.producers else {
        return true;
    };
    let runs = events.iter().filter_map(|event| match event {
        ProducerEvent::Data(run) => Some((run.producer_id, (run.last_offset, run.last_sequence))),
        _ => None,
    });
    let ends: BTreeMap<_, _> = runs.collect();
    let snapshot = target.snapshot(reader.storage, scan.next_offset);
    let mut producers = snapshot.iter().flatten().filter(|producer| producer.last_offset >= base);
    producers.any(|producer| ends.get(&producer.producer_id) != Some(&(producer.last_offset, producer.last_sequence)))
        || read_epoch_checkpoint(reader.storage, &target.path(), limits::INDEX)
            .is_some_and(|epochs| epoch_finding(&epochs, target, scan).is_some())
}

/// Checks whether the `.txnindex` has exactly one entry for each ABORT marker.
fn lists_aborts(reader: &SegmentReader<'_>, target: &LogTarget, scan: &SegmentScan) -> bool {
    let mut bytes = Vec::new();
    if target.has(scan.base_offset, FileKind::TxnIndex) {
        let path = target.file_path(scan.base_offset, FileKind::TxnIndex);
        bytes = read_whole(reader.storage, &path, limits::PRODUCER_SNAPSHOT.bytes()).unwrap_or_default();
    }
    let entries = txn_index::decode(&bytes);
    scan.signs.aborts.as_ref().is_some_and(|aborts| {
        aborts.len() == bytes.len() / txn_index::ENTRY_LEN
            && entries.zip(aborts).all(|(entry, abort)| {
                (entry.producer_id, entry.last_offset) == (abort.producer_id, abort.offset)
                    && (Some(entry.first_offset) == abort.first || entry.first_offset < scan.base_offset)
            })
    })
}

/// Returns the finding for a segment that does not scan to its end.
fn log_finding(scan: &SegmentScan) -> Option<Finding> {
    let (code, what) = match &scan.stop {
        ScanStop::EndOfFile => return None,
        ScanStop::Torn => (FindingCode::TornTail, "The last batch is incomplete".to_owned()),
        ScanStop::LengthTooSmall { size: 0 } => (FindingCode::ZeroTail, "Zeros follow the last batch".to_owned()),
        ScanStop::LengthTooSmall { size } => {
            (FindingCode::LengthTooSmall, format!("A batch has the invalid length {size}"))
        }
        ScanStop::BatchTooShort { size } => {
            (FindingCode::LengthTooSmall, format!("A batch of {size} bytes is shorter than its header"))
        }
        ScanStop::CrcMismatch { stored, computed } => {
            (FindingCode::CrcMismatch, format!("Corrupt batch (stored CRC {stored:08x}, computed {computed:08x})"))
        }
        ScanStop::ControlInvalid { cause } => {
            (FindingCode::ControlRecordInvalid, format!("A control record is invalid ({cause})"))
        }
        ScanStop::OffsetOverflow { last_offset } => (
            FindingCode::OffsetOverflow,
            format!("A batch ends at offset {last_offset}, out of range for this segment"),
        ),
        ScanStop::OffsetsGoBack { last_offset } => {
            (FindingCode::OffsetsGoBack, format!("Offsets go backward to {last_offset}"))
        }
        ScanStop::Fatal { cause } => (FindingCode::Refused, cause.clone()),
    };
    let tail = scan.tail.clone().unwrap_or_default();
    let bad = tail.bytes.saturating_sub(tail.good_bytes);
    Some(
        Finding::new(code, Severity::Loss, format!("{what}. Kafka does not check this segment at startup."))
            .file(segment_file_name(scan.base_offset, FileKind::Log))
            .at(scan.valid_up_to)
            .offset(scan.next_offset)
            .loses(bad, None)
            .next(NEXT),
    )
}

/// Compares the batches' leader epochs with the checkpoint, which followers use to find where their logs diverge.
fn epoch_finding(known: &[EpochEntry], target: &LogTarget, scan: &SegmentScan) -> Option<Finding> {
    let log_start = target.inputs.log_start_or_zero();
    let later = scan.signs.before_epochs.iter().skip(1).copied();
    let mut runs = scan.epochs.iter().zip(later.chain([scan.next_offset]));
    let (differs, _) = runs.find(|(start, end)| {
        // Kafka drops the epochs below the log start offset at once, and a crash can lose that offset's checkpoint.
        let first = known.first().filter(|entry| start.epoch <= entry.epoch);
        let from = first.map_or(log_start, |entry| entry.start_offset.max(log_start));
        let from = from.max(start.start_offset);
        let at = known.partition_point(|entry| entry.start_offset <= from);
        let entry = at.checked_sub(1).and_then(|at| known.get(at));
        *end > from && start.epoch.0 >= 0 && entry.map(|entry| entry.epoch) != Some(start.epoch)
    })?;
    let text = format!(
        "The batch at offset {} has leader epoch {}, which does not match \
         {LEADER_EPOCH_CHECKPOINT}. A follower may truncate at the wrong offset.",
        differs.start_offset, differs.epoch
    );
    Some(
        Finding::new(FindingCode::LeaderEpochsChanged, Severity::Warning, text)
            .file(segment_file_name(scan.base_offset, FileKind::Log))
            .offset(differs.start_offset)
            .next(format!(
                "Kafka does not repair this below the recovery point. Check the batch with {}.",
                CommandLine::dump()
            )),
    )
}

/// Checks that each index is consistent with the segment. It need not equal a rebuilt one: a running broker considers
/// an entry for each append, and a rebuild for each batch.
fn index_findings(
    reader: &SegmentReader<'_>,
    target: &LogTarget,
    scan: &SegmentScan,
    last_time: &mut Option<Timestamp>,
) -> impl Iterator<Item = Finding> {
    // A crash leaves the active segment's indexes at full size, with zeros after the last entry.
    let is_active = target.active_base() == Some(scan.base_offset);
    [FileKind::Index, FileKind::TimeIndex].into_iter().filter_map(move |kind| {
        let name = segment_file_name(scan.base_offset, kind);
        let path = target.path().join(&name);
        // After a clean shutdown, Kafka takes trailing zeros for entries.
        let read = if is_active && !target.inputs.is_clean() {
            read_index(reader.storage, &path)
        } else {
            read_whole(reader.storage, &path, limits::INDEX.bytes())
        };
        let mut cause = None;
        let problem = match read {
            Ok(bytes) if kind == FileKind::Index => {
                let bytes = entries(&bytes, is_active, offset_index::ENTRY_LEN);
                offset_index_problem(bytes, scan).or_else(|| {
                    let fault = scan.index_fault.as_ref()?;
                    let at = (fault.entry * offset_index::ENTRY_LEN) as u64;
                    Some((at, fault.text.clone()))
                })
            }
            Ok(bytes) => {
                *last_time = time_index::decode(&bytes).next_back().map(|entry| entry.timestamp);
                time_index_problem(entries(&bytes, is_active, time_index::ENTRY_LEN), scan)
            }
            Err(error) if error.is_not_found() => return None,
            Err(error) => {
                cause = Some(error.file_error().after(lead_in::INDEX));
                Some((0, error.message()))
            }
        };
        let (position, text) = problem?;
        let text = format!("{}{text}. Kafka does not check it at startup.", lead_in::INDEX);
        let next = format!(
            "Stop the broker and run {} to rebuild it. Kafka also rebuilds a missing index at startup.",
            CommandLine::verify().fix()
        );
        let finding = Finding::new(FindingCode::IndexCorrupt, Severity::Warning, text).caused_by(cause.as_ref());
        Some(finding.file(name).at(Position(position)).next(next))
    })
}

/// Returns an index's bytes, without the trailing zeros if the segment is active.
fn entries(bytes: &[u8], is_active: bool, entry_len: usize) -> &[u8] {
    if !is_active {
        return bytes;
    }
    let used = len_before_zeros(bytes);
    bytes.get(..used.next_multiple_of(entry_len).min(bytes.len())).unwrap_or(bytes)
}

fn offset_index_problem(bytes: &[u8], scan: &SegmentScan) -> Option<(u64, String)> {
    let mut before: Option<offset_index::OffsetEntry> = None;
    for (number, entry) in offset_index::decode(bytes).enumerate() {
        let rises = before
            .is_none_or(|before| entry.relative_offset > before.relative_offset && entry.position > before.position);
        let inside = u64::try_from(entry.position).is_ok_and(|at| at < scan.file_len);
        if !rises || !inside || entry.relative_offset < 0 {
            let at = (number * offset_index::ENTRY_LEN) as u64;
            let text = format!(
                "entry {number} of the offset index (offset {} at byte {}) is invalid",
                scan.base_offset.plus(i64::from(entry.relative_offset)),
                entry.position
            );
            return Some((at, text));
        }
        before = Some(entry);
    }
    odd_length(bytes, offset_index::ENTRY_LEN)
}

fn time_index_problem(bytes: &[u8], scan: &SegmentScan) -> Option<(u64, String)> {
    let mut before: Option<time_index::TimeEntry> = None;
    for (number, entry) in time_index::decode(bytes).enumerate() {
        let rises = before
            .is_none_or(|before| entry.relative_offset >= before.relative_offset && entry.timestamp > before.timestamp);
        let last = scan.next_offset.0.wrapping_sub(scan.base_offset.0);
        let largest = scan.largest_timestamp.map(|(timestamp, _)| timestamp);
        let is_known = largest.is_none_or(|largest| entry.timestamp <= largest);
        let inside = i64::from(entry.relative_offset) < last && is_known || scan.stop != ScanStop::EndOfFile;
        if !rises || !inside || entry.relative_offset < 0 {
            let at = (number * time_index::ENTRY_LEN) as u64;
            let text = format!(
                "entry {number} of the time index (offset {} at timestamp {}) is invalid",
                scan.base_offset.plus(i64::from(entry.relative_offset)),
                entry.timestamp
            );
            return Some((at, text));
        }
        before = Some(entry);
    }
    odd_length(bytes, time_index::ENTRY_LEN)
}

fn odd_length(bytes: &[u8], entry_len: usize) -> Option<(u64, String)> {
    let rest = bytes.len() % entry_len;
    (rest != 0).then(|| {
        let at = (bytes.len() - rest) as u64;
        (at, format!("the index ends with a partial entry of {rest} bytes"))
    })
}
