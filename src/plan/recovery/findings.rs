//! Builds the *findings* of the simulated log recovery. Each is a message about one anomaly in a partition's files,
//! with what Kafka would do at startup, its severity, and the operator's next step.

use super::state::name_of;
use crate::format::batch::HEADER_UP_TO_MAGIC;
use crate::format::file_name::FileKind;
use crate::format::quantity::{counted, size_text};
use crate::log::{Finding, FindingCode, ScanStop, SegmentScan, Severity, SplitPiece, TailReport};
use crate::plan::RecoveryConfig;
use crate::terms::{CommandLine, Offset, Position};

/// Returns the advice for a finding at which the operator can choose among repairs.
pub(super) fn list_repairs_advice() -> String {
    format!("Run {} to list the repairs, each with its command.", CommandLine::recover())
}

/// Returns the finding for zeros after the last valid batch of a cleanly stopped log (KAFKA-21000), or `None` for any
/// other tail. Kafka does not trim the zeros while the clean shutdown marker exists.
pub(super) fn zeros_under_marker(scan: &SegmentScan, file: &str) -> Option<Finding> {
    let tail = scan.tail.as_ref().filter(|tail| tail.all_zero)?;
    let text = format!(
        "The shutdown was clean, but the last valid batch is followed by {} of zeros at offset {} (preallocate, \
         KAFKA-21000).",
        size_text(tail.bytes),
        scan.next_offset
    );
    let command = CommandLine::recover().distrust_marker().build().apply();
    let next = format!("Run {command} to check the log dir as after a crash and trim the zeros. No record is lost.");
    Some(Finding::new(FindingCode::ZeroTail, Severity::Warning, text).file(file).at(scan.valid_up_to).next(next))
}

/// Returns the finding for a segment that is truncated after its last valid batch.
pub(super) fn truncated_tail(scan: &SegmentScan, file: &str, config: &RecoveryConfig) -> Finding {
    let bytes = scan.file_len.saturating_sub(scan.valid_up_to.0);
    let tail = scan.tail.clone().unwrap_or_default();
    let has_valid_after = tail.good_batches > 0;
    let is_preallocated = tail.all_zero && scan.file_len == u64::try_from(config.segment_bytes).unwrap_or(0);
    // A few zeros may be just the start of a batch's header.
    let in_header = bytes <= HEADER_UP_TO_MAGIC as u64;
    let is_zero_tail = tail.all_zero && !in_header;
    let (code, what) = match &scan.stop {
        _ if is_preallocated => (FindingCode::PreallocatedTail, "Preallocated zeros follow the last batch".to_string()),
        _ if is_zero_tail => (FindingCode::ZeroTail, "Zeros follow the last batch, as after a power loss".to_string()),
        ScanStop::Torn if has_valid_after => {
            (FindingCode::LengthPastEnd, "A batch is longer than the rest of the file".to_owned())
        }
        ScanStop::Torn if in_header => (FindingCode::TornTail, "The last batch has an incomplete header".into()),
        ScanStop::Torn => (FindingCode::TornTail, "The last batch is incomplete".to_string()),
        ScanStop::LengthTooSmall { size } => {
            (FindingCode::LengthTooSmall, format!("A batch has length {size}, below the minimum of 14 bytes"))
        }
        ScanStop::BatchTooShort { size } => {
            (FindingCode::LengthTooSmall, format!("A batch of {size} bytes is shorter than its header"))
        }
        ScanStop::CrcMismatch { stored, computed } => {
            (FindingCode::CrcMismatch, format!("Corrupt batch (stored CRC {stored:#010x}, computed {computed:#010x})"))
        }
        ScanStop::ControlInvalid { cause } => {
            (FindingCode::ControlRecordInvalid, format!("A control record is invalid ({cause})"))
        }
        ScanStop::OffsetsGoBack { last_offset } => {
            (FindingCode::OffsetsGoBack, format!("Offsets go backward at a batch that ends at offset {last_offset}"))
        }
        ScanStop::OffsetOverflow { last_offset } => (
            FindingCode::OffsetOverflow,
            format!("A batch ends at offset {last_offset}, out of range for this segment"),
        ),
        ScanStop::EndOfFile | ScanStop::Fatal { .. } => {
            (FindingCode::TornTail, "Extra data follows the last valid batch".to_string())
        }
    };
    let severity = match code {
        FindingCode::PreallocatedTail => Severity::Routine,
        FindingCode::TornTail | FindingCode::ZeroTail => Severity::Warning,
        _ => Severity::Loss,
    };
    let text = format!("{what}. Kafka would truncate {} here{}.", size_text(bytes), valid_records_clause(&tail));
    let mut finding = Finding::new(code, severity, text).file(file).at(scan.valid_up_to).offset(scan.next_offset);
    if severity != Severity::Routine {
        finding = finding.loses(bytes, tail.countable_records());
    }
    if tail.may_hold_good_batches() { finding.next(list_repairs_advice()) } else { finding }
}

/// Says which valid records follow the damage. `resync` is the position and offset at which they begin.
fn valid_records_clause(tail: &TailReport) -> String {
    match (tail.resync, tail.may_hold_good_batches()) {
        (Some((position, offset)), _) => format!(
            ", including {} ({}) from offset {offset} at byte {position}",
            counted(tail.good_records, "valid record"),
            size_text(tail.good_bytes)
        ),
        (None, true) => ", possibly including valid records".to_owned(),
        (None, false) => String::new(),
    }
}

/// Returns the finding for a last segment whose end Kafka cannot find, so that it appends at the segment's base offset.
pub(super) fn end_not_found(target: Offset, base: Offset, len: u64, file: &str) -> Finding {
    let text = format!(
        "Offsets go backward, so Kafka cannot find offset {target} of the last index entry and takes {base} as the log \
         end offset. Consumers lose {}, which stays in the file.",
        size_text(len)
    );
    Finding::new(FindingCode::OffsetsGoBack, Severity::Loss, text)
        .file(file)
        .offset(base)
        .loses(len, None)
        .next(list_repairs_advice())
}

/// Returns the finding for the offset `index` of an intact last segment, by which Kafka cannot find the log end.
pub(super) fn stale_last_entry(index: &str, fails_startup: bool) -> Finding {
    let (severity, effect) = if fails_startup {
        (Severity::Fatal, "fail to load the partition")
    } else {
        (Severity::Loss, "take the segment for empty, and give its offsets to new records")
    };
    let text = format!(
        "The last entry of the offset index leads to no batch. The records are intact, but Kafka would {effect}."
    );
    Finding::new(FindingCode::IndexCorrupt, severity, text)
        .file(index)
        .next(format!("Rebuild the index with {}.", CommandLine::verify().fix()))
}

/// Returns the finding for a cleanly closed last segment of `len` bytes whose batches `end` before that.
pub(super) fn untrimmed_tail(file: &str, end: Position, len: u64) -> Finding {
    let text = format!(
        "The file has {} of extra data after the last batch. After a clean shutdown, Kafka appends after that data, and \
         consumers cannot read the new records.",
        size_text(len - end.0)
    );
    Finding::new(FindingCode::TornTail, Severity::Loss, text)
        .file(file)
        .at(end)
        .next(format!("Trim it with {}.", CommandLine::recover().distrust_marker()))
}

/// Returns the finding for an `index` of the last segment that still has entries for lost records.
pub(super) fn index_beyond_end(index: &str, end: Offset) -> Finding {
    let text = format!(
        "The log ends at offset {end}, but this index has later entries. Kafka would keep them, and then refuse writes \
         or miss new records in a search by time."
    );
    Finding::new(FindingCode::IndexCorrupt, Severity::Loss, text)
        .file(index)
        .next(format!("Rebuild the index with {}.", CommandLine::verify().fix()))
}

/// Returns the bytes of a segment's valid batches, and their records if all could be counted.
fn valid_contents(scan: &SegmentScan) -> (u64, Option<u64>) {
    let tail = scan.tail.clone().unwrap_or_default();
    (scan.valid_up_to.0 + tail.good_bytes, tail.countable_records().map(|records| scan.records + records))
}

/// Returns the finding for a segment that is deleted because the earlier one at `truncated_base` is truncated.
pub(super) fn segment_dropped(scan: Option<&SegmentScan>, base: Offset, len: u64, truncated_base: Offset) -> Finding {
    let (bytes, records) = scan.map_or((len, (len == 0).then_some(0)), valid_contents);
    let count =
        records.map_or_else(|| "an unknown number of records".to_owned(), |records| counted(records, "valid record"));
    let severity = if bytes > 0 { Severity::Loss } else { Severity::Warning };
    let text = format!(
        "Kafka would delete this whole segment with {count} ({}) because segment {truncated_base} is truncated.",
        size_text(bytes)
    );
    Finding::new(FindingCode::SegmentDropped, severity, text)
        .file(name_of(base, FileKind::Log))
        .offset(base)
        .loses(bytes, records)
        .next(list_repairs_advice())
}

pub(super) fn offsets_go_back(scan: &SegmentScan, file: &str) -> Finding {
    let (bytes, records) = valid_contents(scan);
    let text = format!(
        "Offsets go backward at an index entry. Kafka would empty the whole segment and delete {} of valid batches.",
        size_text(bytes)
    );
    Finding::new(FindingCode::OffsetsGoBack, Severity::Loss, text)
        .file(file)
        .at(scan.valid_up_to)
        .offset(scan.base_offset)
        .loses(bytes, records)
        .next(list_repairs_advice())
}

/// Returns the finding for a segment that is split into new segments, its `pieces`.
pub(super) fn split(file: &str, pieces: &[SplitPiece]) -> Finding {
    let bases: Vec<String> = pieces.iter().map(|piece| piece.base_offset.to_string()).collect();
    let text = format!(
        "The offsets of this segment span more than 2^31. Kafka will split it into {} segments with base offsets {}.",
        pieces.len(),
        bases.join(" and ")
    );
    Finding::new(FindingCode::OffsetOverflow, Severity::Warning, text).file(file)
}

/// Returns the finding for a segment that is split while it is opened, and that no piece replaces.
pub(super) fn original_kept_after_split(file: &str) -> Finding {
    let text = "None of the split segments starts at this base offset. Below the recovery point, Kafka keeps the \
        original next to them, with incomplete indexes.";
    Finding::new(FindingCode::OffsetOverflow, Severity::Warning, text).file(file).next("Check for duplicate records.")
}

/// Returns the finding for a segment that one of the new segments of a split overwrites.
pub(super) fn replaced_by_piece(file: &str, base: Offset, len: u64) -> Finding {
    let text = format!(
        "Splitting another segment creates one with the same base offset. Kafka would overwrite this segment ({}).",
        size_text(len)
    );
    Finding::new(FindingCode::OffsetOverflow, Severity::Loss, text)
        .file(file)
        .offset(base)
        .loses(len, None)
        .next(list_repairs_advice())
}

pub(super) fn later_segments_kept(base: Offset, end: Offset, next: Offset) -> Finding {
    let text = format!(
        "Only segment {base} is truncated, at offset {end}. The segments from offset {next} onward are kept, and Kafka \
         loads them unchanged. Consumers skip from {end} to {next}. This replica will not fetch the missing records as \
         a follower and cannot serve them as a leader."
    );
    Finding::new(FindingCode::DecisionTaken, Severity::Warning, text).offset(end)
}

pub(super) fn log_start_beyond_end(end: Offset, start: Offset, bytes: u64) -> Finding {
    let text = format!(
        "Kafka would delete all segments ({}): the log end offset {end} is below the checkpointed log start offset \
         {start}.",
        size_text(bytes)
    );
    Finding::new(FindingCode::LogStartBeyondEnd, Severity::Loss, text)
        .offset(end)
        .loses(bytes, None)
        .next("Check log-start-offset-checkpoint in the log dir before you start the broker.")
}

/// Returns the finding for a log that ends below the high watermark, when `leader` is proven to have the rest.
pub(super) fn refetched_from(leader: i32, end: Offset, high_watermark: Offset) -> Finding {
    let text = format!(
        "The log end offset {end} is below the checkpointed high watermark {high_watermark}. Kafka will refetch the \
         missing records from the leader, broker {leader}."
    );
    Finding::new(FindingCode::EndBelowHighWatermark, Severity::Routine, text).offset(end)
}

pub(super) fn end_below_high_watermark(end: Offset, high_watermark: Offset) -> Finding {
    let text = format!(
        "After startup, this replica lacks acknowledged records: it ends at {end}, below the high watermark \
         {high_watermark}. That checkpoint is some seconds older than the last write."
    );
    Finding::new(FindingCode::EndBelowHighWatermark, Severity::Loss, text).offset(end).loses(0, None)
}

/// Returns the note that a transaction is open at the new end of the log. It is no warning, because the leader may have
/// the marker. `LossAccount` knows whether it does, and warns if needed.
pub(super) fn transaction_open_at_end(first: Offset) -> Finding {
    let text = format!("The transaction from offset {first} is open at the new end of the log.");
    Finding::new(FindingCode::HangingTransaction, Severity::Routine, text).offset(first)
}
