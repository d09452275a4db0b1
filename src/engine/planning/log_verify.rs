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

const RESTORE_FROM_BACKUP: &str = "Restore the segment from a backup, if you have one.";

/// Returns scan requests for the segments that the recovery in `plan` did not read.
pub(in crate::engine) fn unscanned_segment_requests(target: &LogTarget, plan: &PartitionPlan) -> Vec<ScanRequest> {
    let scanned = plan.segments.iter().filter(|segment| segment.scanned);
    let scanned: BTreeSet<Offset> = scanned.map(|segment| segment.base_offset).collect();
    let unread = target.segments_to_verify().filter(|(base, _)| !scanned.contains(base));
    unread.map(|&(base, len)| target.scan_request(base, len)).collect()
}

/// Adds a verification scan's summary and findings to the plan. Returns whether the time index or the transaction index
/// contradicts the batches. The caller then reads the log again to look for damage that no checksum shows.
pub(in crate::engine) fn add_scan_to_plan(
    reader: &SegmentReader<'_>,
    target: &LogTarget,
    plan: &mut PartitionPlan,
    scan: &SegmentScan,
    epochs: Option<&[EpochEntry]>,
) -> bool {
    let summary = SegmentSummary::of_scan(scan);
    match plan.segments.binary_search_by_key(&scan.base_offset, |segment| segment.base_offset) {
        Ok(at) => {
            if let Some(segment) = plan.segments.get_mut(at) {
                *segment = summary;
            }
        }
        Err(at) => plan.segments.insert(at, summary),
    }
    plan.findings.extend(early_stop_finding(scan));
    let mut last_time = None;
    let mut findings: Vec<_> = index_findings(reader, target, scan, &mut last_time).collect();
    if let Some(finding) = age_finding(target, scan, last_time)
        && findings.iter().all(|other| other.file != finding.file)
    {
        findings.push(finding);
    }
    findings.retain(|new| !plan.findings.iter().any(|old| old.code == new.code && old.file == new.file));
    plan.findings.append(&mut findings);
    plan.findings.extend(epochs.and_then(|checkpoint| epoch_finding(checkpoint, target, scan)));
    // Kafka ends the time index with the largest timestamp when it closes a segment.
    let is_closed = target.active_base() != Some(scan.base_offset) || target.inputs.is_clean();
    let largest = scan.largest_timestamp.map(|(timestamp, _)| timestamp);
    let has_wrong_last_time =
        is_closed && target.has_file(scan.base_offset, FileKind::TimeIndex) && last_time != largest;
    has_wrong_last_time || !txn_index_matches(reader, target, scan)
}

/// Returns the finding for an intact segment that Kafka takes for older than it is. `last_time` ends its time index.
fn age_finding(target: &LogTarget, scan: &SegmentScan, last_time: Option<Timestamp>) -> Option<Finding> {
    // Kafka neither closes a stray log at shutdown nor runs retention on it. Snapshots limit the metadata log.
    if is_stray_dir(&target.dir_name) || target.parsed_name.is_cluster_metadata() {
        return None;
    }
    let base = scan.base_offset;
    let next = target.segments.get(target.segments.partition_point(|(other, _)| *other <= base));
    if !target.is_flushed(next.map(|(next, _)| *next)) || scan.stop != ScanStop::EndOfFile {
        return None;
    }
    let (newest, _) = scan.largest_timestamp?;
    let wrong = if let Some(indexed) = last_time.filter(|time| time.0 >= 0) {
        WrongAge::detect(indexed, TimeSource::TimeIndex, newest)
    } else {
        let mtime_ns = target.entry(&segment_file_name(base, FileKind::Log))?.stamp.mtime_ns;
        WrongAge::detect(Timestamp(mtime_ns.div_euclid(1_000_000)), TimeSource::FileTime, newest)
    };
    Some(wrong?.finding(base, Severity::Warning))
}

/// Checks whether a recovered segment disagrees with the leader epochs or the producer snapshot after it. The caller
/// then looks for damage that no checksum shows. A segment that has both its indexes is not compared.
pub(in crate::engine) fn contradicts_epochs_or_snapshot(
    reader: &SegmentReader<'_>,
    target: &LogTarget,
    scan: &SegmentScan,
) -> bool {
    let base = scan.base_offset;
    if target.has_file(base, FileKind::Index) && target.has_file(base, FileKind::TimeIndex) {
        return false;
    }
    // The scan had too many producer events to keep, so a disagreement cannot be ruled out.
    let Some(events) = &scan.producers else {
        return true;
    };
    let runs = events.iter().filter_map(|event| match event {
        ProducerEvent::Data(run) => Some((run.producer_id, (run.last_offset, run.last_sequence))),
        _ => None,
    });
    let ends: BTreeMap<_, _> = runs.collect();
    let snapshot = target.read_snapshot(reader.storage, scan.next_offset);
    let mut producers = snapshot.iter().flatten().filter(|producer| producer.last_offset >= base);
    producers.any(|producer| ends.get(&producer.producer_id) != Some(&(producer.last_offset, producer.last_sequence)))
        || read_epoch_checkpoint(reader.storage, &target.path(), limits::INDEX)
            .is_some_and(|epochs| epoch_finding(&epochs, target, scan).is_some())
}

/// Checks whether the `.txnindex` has exactly one entry for each ABORT marker, and returns `false` if the markers are
/// unknown. The first offset of a transaction that began in an earlier segment cannot be checked.
fn txn_index_matches(reader: &SegmentReader<'_>, target: &LogTarget, scan: &SegmentScan) -> bool {
    let mut bytes = Vec::new();
    if target.has_file(scan.base_offset, FileKind::TxnIndex) {
        let path = target.file_path(scan.base_offset, FileKind::TxnIndex);
        bytes = read_whole(reader.storage, &path, limits::PRODUCER_SNAPSHOT.bytes()).unwrap_or_default();
    }
    let entries = txn_index::decode(&bytes);
    scan.signs.aborts.as_ref().is_some_and(|aborts| {
        aborts.len() == bytes.len() / txn_index::ENTRY_LEN
            && entries.zip(aborts).all(|(entry, abort)| {
                (entry.producer_id, entry.last_offset) == (abort.producer_id, abort.offset)
                    && (Some(entry.first_offset) == abort.first_offset || entry.first_offset < scan.base_offset)
            })
    })
}

fn early_stop_finding(scan: &SegmentScan) -> Option<Finding> {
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
    let corrupt_bytes = tail.bytes.saturating_sub(tail.good_bytes);
    let text = format!("{what}. Kafka does not check this segment at startup.");
    let finding = Finding::new(code, Severity::Loss, text).file(segment_file_name(scan.base_offset, FileKind::Log));
    Some(finding.at(scan.valid_up_to).offset(scan.next_offset).loses(corrupt_bytes, None).next(RESTORE_FROM_BACKUP))
}

/// Compares the batches' leader epochs with the checkpoint, which followers use to find where their logs diverge.
fn epoch_finding(checkpoint: &[EpochEntry], target: &LogTarget, scan: &SegmentScan) -> Option<Finding> {
    let log_start = target.inputs.log_start_or_zero();
    // A run is the batches of one epoch: the entry for its start, and the offset after its last batch.
    let run_ends = scan.signs.before_epochs.iter().skip(1).copied().chain([scan.next_offset]);
    let mut runs = scan.epochs.iter().zip(run_ends);
    let (mismatch, _) = runs.find(|(start, end)| {
        // The checkpoint must give the run's epoch for `from`, the run's first offset that is still in the log. Kafka
        // drops the epochs below the log start offset at once, but a crash can lose the new log start offset. So the
        // checkpoint's first entry also counts as the start of the log, unless the run has a later epoch.
        let first = checkpoint.first().filter(|entry| start.epoch <= entry.epoch);
        let from = first.map_or(log_start, |entry| entry.start_offset.max(log_start));
        let from = from.max(start.start_offset);
        let at = checkpoint.partition_point(|entry| entry.start_offset <= from);
        let entry = at.checked_sub(1).and_then(|at| checkpoint.get(at));
        *end > from && start.epoch.0 >= 0 && entry.map(|entry| entry.epoch) != Some(start.epoch)
    })?;
    let text = format!(
        "The batch at offset {} has leader epoch {}, which does not match \
         {LEADER_EPOCH_CHECKPOINT}. A follower may truncate at the wrong offset.",
        mismatch.start_offset, mismatch.epoch
    );
    let dump = CommandLine::dump();
    let next = format!("Kafka does not repair this below the recovery point. Check the batch with {dump}.");
    let finding = Finding::new(FindingCode::LeaderEpochsChanged, Severity::Warning, text);
    Some(finding.file(segment_file_name(scan.base_offset, FileKind::Log)).offset(mismatch.start_offset).next(next))
}

/// Checks that each index is consistent with the segment. It need not equal a rebuilt one: a running broker considers
/// an entry for each append, and a rebuild for each batch. The time index's last timestamp is put in `last_time`.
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
        // `read_index` skips the preallocated zeros. After a clean shutdown, Kafka takes them for entries.
        let read = if is_active && !target.inputs.is_clean() {
            read_index(reader.storage, &path)
        } else {
            read_whole(reader.storage, &path, limits::INDEX.bytes())
        };
        let mut cause = None;
        let problem = match read {
            Ok(bytes) if kind == FileKind::Index => {
                offset_index_problem(used_bytes(&bytes, is_active, offset_index::ENTRY_LEN), scan)
            }
            Ok(bytes) => {
                *last_time = time_index::decode(&bytes).next_back().map(|entry| entry.timestamp);
                time_index_problem(used_bytes(&bytes, is_active, time_index::ENTRY_LEN), scan)
            }
            Err(error) if error.is_not_found() => return None,
            Err(error) => {
                cause = Some(error.to_file_error().after(lead_in::INDEX));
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
fn used_bytes(bytes: &[u8], is_active: bool, entry_len: usize) -> &[u8] {
    if !is_active {
        return bytes;
    }
    let used = len_before_zeros(bytes);
    bytes.get(..used.next_multiple_of(entry_len).min(bytes.len())).unwrap_or(bytes)
}

/// The position in an index file at which it is wrong, and a clause that says how.
type IndexProblem = (u64, String);

fn offset_index_problem(bytes: &[u8], scan: &SegmentScan) -> Option<IndexProblem> {
    let mut last: Option<offset_index::OffsetEntry> = None;
    for (number, entry) in offset_index::decode(bytes).enumerate() {
        let rises =
            last.is_none_or(|last| entry.relative_offset > last.relative_offset && entry.position > last.position);
        let is_in_segment = u64::try_from(entry.position).is_ok_and(|at| at < scan.file_len);
        if !rises || !is_in_segment || entry.relative_offset < 0 {
            let at = (number * offset_index::ENTRY_LEN) as u64;
            let text = format!(
                "entry {number} of the offset index (offset {} at byte {}) is invalid",
                scan.base_offset.plus(i64::from(entry.relative_offset)),
                entry.position
            );
            return Some((at, text));
        }
        last = Some(entry);
    }
    partial_entry_problem(bytes, offset_index::ENTRY_LEN).or_else(|| {
        // The scan has compared the entries with the batches.
        let fault = scan.index_fault.as_ref()?;
        Some(((fault.entry * offset_index::ENTRY_LEN) as u64, fault.text.clone()))
    })
}

fn time_index_problem(bytes: &[u8], scan: &SegmentScan) -> Option<IndexProblem> {
    let mut last: Option<time_index::TimeEntry> = None;
    for (number, entry) in time_index::decode(bytes).enumerate() {
        let rises =
            last.is_none_or(|last| entry.relative_offset >= last.relative_offset && entry.timestamp > last.timestamp);
        let relative_end = scan.next_offset.0.wrapping_sub(scan.base_offset.0);
        let is_too_new = scan.largest_timestamp.is_some_and(|(largest, _)| entry.timestamp > largest);
        // A scan that stopped early does not know where the segment ends.
        let is_in_segment =
            scan.stop != ScanStop::EndOfFile || i64::from(entry.relative_offset) < relative_end && !is_too_new;
        if !rises || !is_in_segment || entry.relative_offset < 0 {
            let at = (number * time_index::ENTRY_LEN) as u64;
            let text = format!(
                "entry {number} of the time index (offset {} at timestamp {}) is invalid",
                scan.base_offset.plus(i64::from(entry.relative_offset)),
                entry.timestamp
            );
            return Some((at, text));
        }
        last = Some(entry);
    }
    partial_entry_problem(bytes, time_index::ENTRY_LEN)
}

fn partial_entry_problem(bytes: &[u8], entry_len: usize) -> Option<IndexProblem> {
    let rest = bytes.len() % entry_len;
    (rest != 0).then(|| ((bytes.len() - rest) as u64, format!("the index ends with a partial entry of {rest} bytes")))
}
