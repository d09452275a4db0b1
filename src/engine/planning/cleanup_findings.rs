//! The findings for deleting a partition's oldest segments: effects on mirrors, consumer groups and other replicas.

use crate::format::quantity::counted;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::cleanup::{DeletionCost, MirrorCopy, groups_text};
use crate::plan::{GroupBelow, ReplicaEvidence};
use crate::terms::{CommandLine, Offset, Placeholder, Timestamp};

/// Returns a finding if a mirror may lack some of the offsets from `begin` to `end`.
pub(super) fn mirror_finding(mirror: &MirrorCopy, begin: Offset, end: Offset) -> Option<Finding> {
    let uncopied = mirror.uncopied(begin, end);
    let copied = mirror.copied.map_or_else(
        || "has no confirmed copy of this partition".to_owned(),
        |copied| format!("has a confirmed copy up to offset {copied}"),
    );
    let newest = mirror.last_sync.map_or_else(|| "unknown".to_owned(), Timestamp::utc_text);
    let text = format!(
        "{} to be deleted may exist nowhere else: {} {copied} (latest sync: {newest}).",
        counted(uncopied, "offset"),
        mirror.mirror
    );
    (uncopied > 0).then(|| {
        Finding::new(FindingCode::NotMirrored, Severity::Loss, text)
            .next("Let MirrorMaker 2 catch up first, or free space elsewhere.")
    })
}

/// Returns the finding for a mirror whose progress is unknown.
pub(super) fn unknown_mirror_finding(why: &str) -> Finding {
    let text = format!("It is unknown whether a mirror has the records to be deleted: {why}.");
    Finding::new(FindingCode::NotMirrored, Severity::Loss, text)
        .next(format!("Check with {}, naming both clusters, or free space elsewhere.", CommandLine::mirror_flows()))
}

/// Returns the finding for groups that have not consumed all records to be deleted.
pub(super) fn groups_finding(below: &[GroupBelow], start: Offset) -> Finding {
    let count = match below.len() {
        1 => "1 group has".to_owned(),
        count => format!("{count} groups have"),
    };
    Finding::new(
        FindingCode::GroupsBelowStart,
        Severity::Warning,
        format!(
            "{count} a committed offset below {start}: {}. The unread records will be deleted, \
             and each group resumes according to its auto.offset.reset.",
            groups_text(below)
        ),
    )
    .next("Let the groups catch up first, or reset them to the new log start offset.")
}

/// Returns the finding about the other replicas of a partition whose oldest segments are deleted.
pub(super) fn head_finding(evidence: &ReplicaEvidence, now: Timestamp, cost: DeletionCost) -> Finding {
    let source = evidence.source(now);
    let Some(others) = evidence.others_text() else {
        let severity = if cost == DeletionCost::Records { Severity::Loss } else { Severity::Routine };
        let text = format!("No other replica is in sync {source}. The deleted records exist nowhere else.");
        return Finding::new(FindingCode::LastInSyncCopy, severity, text);
    };
    Finding::new(
        FindingCode::OtherReplicas,
        Severity::Warning,
        format!(
            "In sync {source}: {others}. Once this broker becomes leader, even by automatic \
             preferred leader election, the other replicas adopt its log start offset and delete \
             the same records."
        ),
    )
    .next("To keep their copies, first make another broker the preferred leader.")
}

/// Returns the finding for a partition that is skipped because of an interrupted compaction or split.
pub(super) fn unfinished_finding() -> Finding {
    let text = "No segment is deleted here: an interrupted compaction or split leaves the partition's \
         segments undecided until the next startup.";
    Finding::new(FindingCode::SwapIncomplete, Severity::Warning, text).next(format!(
        "Recover the partition first ({}), then clean up.",
        CommandLine::recover().partition(Placeholder::Omitted)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::EvidenceSource;

    #[test]
    fn deleting_old_segments_affects_other_replicas_or_the_last_copy() {
        let told = |isr: &[i32]| {
            let evidence = ReplicaEvidence {
                broker: Some(1),
                isr: isr.to_vec(),
                leader: Some(2),
                as_of: Timestamp(0),
                source: EvidenceSource::Disk,
                ends: vec![],
            };
            head_finding(&evidence, Timestamp(90_000), DeletionCost::Records)
        };
        let spreads = told(&[1, 2]);
        assert_eq!(spreads.code, FindingCode::OtherReplicas);
        for words in ["1 min 30 s ago", "Once this broker becomes leader", "delete the same"] {
            assert!(spreads.text.contains(words), "{}", spreads.text);
        }
        let alone = told(&[1]);
        assert_eq!((alone.code, alone.severity), (FindingCode::LastInSyncCopy, Severity::Loss));
    }
}
