//! Inspects a partition from file names and sizes only, without reading any batch.

use std::collections::BTreeSet;

use super::log_target::LogTarget;
use crate::format::file_name::{DirName, FileKind, PARTITION_METADATA, PartitionFile, segment_file_name};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::cleanup::{guarded_segment, unfinished_compaction};
use crate::plan::{EntryKind, PartitionPlan, SegmentSummary, Verdict};
use crate::terms::Offset;

/// Returns a plan with the segment list and the findings, but without steps.
pub(in crate::engine) fn plan_structure(target: &LogTarget) -> PartitionPlan {
    let why = "not scanned yet".to_owned();
    let mut plan = target.untouched(Verdict::Skipped { why });
    let segments = &target.segments;
    let first_read = first_read(target, segments);
    plan.segments = segments
        .iter()
        .map(|(base_offset, bytes)| SegmentSummary {
            scanned: first_read.is_some_and(|first| *base_offset >= first),
            ..SegmentSummary::unread(*base_offset, *bytes)
        })
        .collect();
    plan.scan_bytes = target.scan_estimate;
    plan.findings = findings(target, segments);
    plan
}

/// Returns the plan of a partition whose compaction is unfinished, if it is one. One of its segments may be half
/// overwritten, so its batches and indexes say nothing about damage, and no repair may touch them.
pub(super) fn plan_guarded(target: &LogTarget) -> Option<PartitionPlan> {
    let guard = target.entries.iter().find(|entry| guarded_segment(&entry.stamp.name).is_some())?;
    Some(PartitionPlan {
        verdict: Verdict::Refused { cause: "its compaction is unfinished".to_owned() },
        findings: vec![unfinished_compaction(&guard.stamp.name)],
        ..plan_structure(target)
    })
}

/// Returns the base offset of the first segment that startup scans.
fn first_read(target: &LogTarget, segments: &[(Offset, u64)]) -> Option<Offset> {
    if target.inputs.is_clean() || matches!(target.parsed, DirName::Delete(_)) {
        return None;
    }
    let point = target.inputs.recovery_point_or_zero();
    let at_point = segments.iter().rfind(|(base, _)| *base <= point);
    at_point.or(segments.first()).map(|(base, _)| *base)
}

fn findings(target: &LogTarget, segments: &[(Offset, u64)]) -> Vec<Finding> {
    let names: BTreeSet<&str> = target.entries.iter().map(|entry| entry.stamp.name.as_str()).collect();
    let bases: BTreeSet<Offset> = segments.iter().map(|(base, _)| *base).collect();
    let mut findings = Vec::new();
    for entry in target.entries.iter().filter(|entry| entry.kind == EntryKind::File) {
        let name = entry.stamp.name.as_str();
        findings.extend(match PartitionFile::parse(name) {
            PartitionFile::Deleted | PartitionFile::Cleaned { .. } | PartitionFile::Swap { .. } => Some(
                Finding::new(
                    FindingCode::Leftover,
                    Severity::Routine,
                    "Stale file from a deletion, compaction or split. Kafka will complete or \
                     delete it at startup.",
                )
                .file(name),
            ),
            PartitionFile::Segment { offset, kind } if kind.is_index() && !bases.contains(&offset) => Some(
                Finding::new(
                    FindingCode::IndexOrphaned,
                    Severity::Routine,
                    "This index has no segment. Kafka will delete it at startup.",
                )
                .file(name),
            ),
            PartitionFile::BadNumber => Some(
                Finding::new(
                    FindingCode::Refused,
                    Severity::Fatal,
                    "The broker will not start: the file name has no offset where Kafka expects \
                     one.",
                )
                .file(name)
                .next("Move the file out of the partition directory."),
            ),
            _ => None,
        });
    }
    for (base, _) in segments {
        for (kind, code, text) in [
            (
                FileKind::Index,
                FindingCode::IndexMissing,
                "The offset index is missing. Kafka will scan the whole segment at startup.",
            ),
            (
                FileKind::TimeIndex,
                FindingCode::TimeIndexMissing,
                "The time index is missing. Below the recovery point, Kafka will create an empty \
                 one.",
            ),
        ] {
            let name = segment_file_name(*base, kind);
            if !names.contains(name.as_str()) {
                findings.push(Finding::new(code, Severity::Warning, text).file(name));
            }
        }
    }
    findings.extend(metadata_finding(target));
    findings
}

const WRITE_TOPIC_ID: &str =
    "Write the file with the topic id from another partition of the topic, or from kafka-topics.sh --describe.";

/// Checks `partition.metadata`. An empty file prevents startup, and a missing one makes the partition a stray.
fn metadata_finding(target: &LogTarget) -> Option<Finding> {
    if matches!(target.parsed, DirName::Delete(_) | DirName::Stray(_)) {
        return None;
    }
    let stamp = target.entries.iter().map(|entry| &entry.stamp).find(|stamp| stamp.name == PARTITION_METADATA);
    let finding =
        |severity, text: &str| Finding::new(FindingCode::PartitionMetadata, severity, text).file(PARTITION_METADATA);
    match stamp {
        Some(stamp) if stamp.len == 0 => Some(
            finding(Severity::Fatal, "The broker will not start: partition.metadata is empty.").next(WRITE_TOPIC_ID),
        ),
        Some(_) => None,
        None => Some(
            finding(
                Severity::Warning,
                "partition.metadata is missing. A KRaft broker will treat the partition as a \
                 stray and create an empty one.",
            )
            .next(WRITE_TOPIC_ID),
        ),
    }
}
