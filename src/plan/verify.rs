//! Checks across the scanned segments of a log: offset gaps, overlaps, and future timestamps that block retention.

use std::path::PathBuf;

use super::{PartitionPlan, SegmentSummary};
use crate::format::file_name::{FileKind, segment_file_name};
use crate::log::{Finding, FindingCode, Severity};
use crate::terms::{CommandLine, Timestamp};

/// How far a timestamp may be in the future, in ms.
const MAX_FUTURE_MS: i64 = 3_600_000;

/// An index file to rebuild.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct WrongIndex {
    pub log_dir: PathBuf,
    pub dir_name: String,
    /// The name of the `.index`, `.timeindex` or `.txnindex`.
    pub file: String,
}

/// Returns the gaps, overlaps and future timestamps of a fully scanned log.
pub(crate) fn verify_segments(log: &PartitionPlan, now: Timestamp) -> Vec<Finding> {
    let mut findings = Vec::new();
    for [segment, next] in log.segments.array_windows() {
        // A damaged segment already has its own finding.
        let is_whole = segment.valid_bytes == Some(segment.bytes) && segment.bytes > 0;
        if !is_whole {
            continue;
        }
        let Some(end) = segment.next_offset else { continue };
        // A wrong base offset explains the gap or overlap, and has its own finding.
        let is_explained = log.findings.iter().any(|finding| {
            finding.code == FindingCode::BaseOffsetCorrupt
                && finding.damage.and_then(|damage| damage.resume_offset) == Some(next.base_offset)
        });
        if is_explained {
            continue;
        }
        let file = segment_file_name(next.base_offset, FileKind::Log);
        if end > next.base_offset {
            let text = format!(
                "The previous segment ends at offset {end}, after this segment's base offset. \
                 Kafka serves the overlapping records twice."
            );
            let advice = format!("Check both segments for duplicate records with {}.", CommandLine::dump());
            let finding = Finding::new(FindingCode::OffsetsGoBack, Severity::Loss, text);
            findings.push(finding.file(file).offset(next.base_offset).next(advice));
        } else if end < next.base_offset && !log.config.compact {
            let text = format!(
                "Offsets {end} to {} are missing between this segment and the previous one.",
                next.base_offset.plus(-1)
            );
            let advice = "A segment was deleted or truncated. Restore it from a backup, if you have one.";
            let finding = Finding::new(FindingCode::SegmentDropped, Severity::Loss, text);
            findings.push(finding.file(file).offset(end).loses(0, None).next(advice));
        }
    }
    findings.extend(log.segments.iter().filter_map(|segment| future_timestamp(segment, now)));
    findings
}

fn future_timestamp(segment: &SegmentSummary, now: Timestamp) -> Option<Finding> {
    let largest = segment.largest_timestamp?;
    if largest.0 <= now.0.saturating_add(MAX_FUTURE_MS) {
        return None;
    }
    let text = format!(
        "The segment's largest timestamp is in the future ({}). Time-based retention \
         keeps it and all later segments until then.",
        largest.utc_text()
    );
    let file = segment_file_name(segment.base_offset, FileKind::Log);
    let next = "Check the producers' clocks. Set message.timestamp.after.max.ms to reject such records.";
    Some(Finding::new(FindingCode::FutureTimestamp, Severity::Warning, text).file(file).next(next))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{RecoveryConfig, Verdict};
    use crate::terms::Offset;

    fn log(segments: &[(i64, i64)], compact: bool) -> PartitionPlan {
        let segments = segments.iter().map(|(base, next)| SegmentSummary {
            next_offset: Some(Offset(*next)),
            valid_bytes: Some(100),
            largest_timestamp: Some(Timestamp(1000)),
            ..SegmentSummary::unread(Offset(*base), 100)
        });
        PartitionPlan {
            segments: segments.collect(),
            config: RecoveryConfig { compact, ..RecoveryConfig::default() },
            ..PartitionPlan::of("t-0".to_owned(), None, Verdict::Nothing)
        }
    }

    fn codes(log: &PartitionPlan, now: i64) -> Vec<FindingCode> {
        let findings = verify_segments(log, Timestamp(now));
        findings.iter().map(|finding| finding.code).collect()
    }

    #[test]
    fn gaps_and_overlaps_are_reported_except_compaction_gaps() {
        assert_eq!(codes(&log(&[(0, 10), (10, 20)], false), 1000), []);
        assert_eq!(codes(&log(&[(0, 10), (12, 20)], false), 1000), [FindingCode::SegmentDropped]);
        assert_eq!(codes(&log(&[(0, 10), (12, 20)], true), 1000), []);
        assert_eq!(codes(&log(&[(0, 13), (12, 20)], true), 1000), [FindingCode::OffsetsGoBack]);
    }

    #[test]
    fn a_future_timestamp_is_reported() {
        assert_eq!(codes(&log(&[(0, 10)], false), -4_000_000), [FindingCode::FutureTimestamp]);
    }
}
