//! Describes segments that are missing from a log. Kafka does not notice them, and consumers skip their records.

use serde::{Deserialize, Serialize};

use crate::format::file_name::{FileKind, segment_file_name};
use crate::terms::Offset;

use super::{Finding, FindingCode, Severity};

/// A range of offsets between two segments that neither contains.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct OffsetGap {
    /// The base offset of the segment before the gap. It equals `from` if the gap is at the start of the log.
    pub after: Offset,
    /// The first offset that is missing.
    pub from: Offset,
    /// The end of the gap (exclusive), which is the base offset of the next segment.
    pub to: Offset,
}

/// The result of a search for gaps.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct GapSearch {
    /// The gaps, in order.
    pub gaps: Vec<OffsetGap>,
    /// The number of closed segments that were not checked, because no index entry is near their end or the search was
    /// cancelled.
    pub unread: u64,
}

impl GapSearch {
    /// Describes the segments that were not checked; `None` if there are none.
    pub(crate) fn unread_text(&self) -> Option<String> {
        let segments = match self.unread {
            0 => return None,
            1 => "the end of 1 segment was".to_owned(),
            more => format!("the ends of {more} segments were"),
        };
        Some(format!(
            "{segments} not read because no index entry is near, so it is unknown whether later \
             segments are missing"
        ))
    }

    /// Returns a finding for each gap, and one for the unchecked segments.
    pub fn findings(&self) -> Vec<Finding> {
        let gaps = self.gaps.iter().map(|gap| gap.finding());
        let note = |text| Finding::new(FindingCode::NotLookedAt, Severity::Routine, text).next(Self::NEXT);
        gaps.chain(self.unread_text().map(note)).collect()
    }

    /// The next step for the operator if segments were not checked.
    pub(crate) const NEXT: &str = "Run krescue verify to read the whole partition.";
}

impl OffsetGap {
    pub(crate) const NEXT: &str =
        "Other replicas may have these records. Compare their offsets before this broker becomes leader.";

    /// Returns the gap as a finding. It is only a warning, because startup causes no further loss.
    pub fn finding(self) -> Finding {
        Finding::new(FindingCode::SegmentMissing, Severity::Warning, self.message())
            .file(segment_file_name(self.after, FileKind::Log))
            .offset(self.from)
    }

    pub(crate) fn message(self) -> String {
        if self.after == self.from {
            return format!(
                "Offsets {} to {} are in no segment. {:020}.log is missing, but an index of it is not, so Kafka did not \
                 delete it. Consumers start after the gap.",
                self.from,
                self.to.plus(-1),
                self.from.0
            );
        }
        format!(
            "Offsets {} to {} are in no segment. A segment is missing after {:020}.log, or the \
             partition was once compacted. Kafka loads it anyway, and consumers skip the gap \
             without an error.",
            self.from,
            self.to.plus(-1),
            self.after.0
        )
    }
}

/// Returns the indexes of the closed segments that may be followed by a gap: those with less than two thirds of a
/// neighbor's bytes per offset. `segments` has the base offsets and sizes in order, with the active segment last.
///
/// With fewer than three closed segments, all of them are returned.
pub(crate) fn segments_before_gaps(segments: &[(Offset, u64)]) -> Vec<usize> {
    let bytes_and_span = |[(base, bytes), (next, _)]: &[(Offset, u64); 2]| {
        (u128::from(*bytes), u128::try_from(next.0.saturating_sub(base.0)).unwrap_or(0))
    };
    let closed: Vec<(u128, u128)> = segments.array_windows().map(bytes_and_span).collect();
    // A missing segment makes the one before it seem to span more offsets. Two thirds allow for varying record sizes.
    let suspects = closed.iter().enumerate().filter(|&(number, &(bytes, span))| {
        let is_denser = |&(other_bytes, other_span): &(u128, u128)| bytes * other_span < other_bytes * span / 3 * 2;
        let previous = number.checked_sub(1).and_then(|number| closed.get(number));
        closed.len() < 3 || previous.is_some_and(is_denser) || closed.get(number + 1).is_some_and(is_denser)
    });
    suspects.map(|(number, _)| number).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn suspects(segments: &[(i64, u64)]) -> Vec<usize> {
        let segments: Vec<(Offset, u64)> = segments.iter().map(|(base, bytes)| (Offset(*base), *bytes)).collect();
        segments_before_gaps(&segments)
    }

    #[test]
    fn a_segment_with_too_many_offsets_for_its_size_is_a_suspect() {
        let whole = [(0, 100), (10, 101), (20, 99), (30, 100), (40, 3)];
        assert!(suspects(&whole).is_empty());
        for (gone, want) in [(1, vec![0]), (2, vec![1]), (3, vec![2])] {
            let mut left = whole.to_vec();
            left.push((41, 1));
            left.remove(gone);
            assert_eq!(suspects(&left)[..1], want[..], "{gone}");
        }
        // Nothing to compare with.
        assert_eq!(suspects(&[(0, 100), (20, 100)]), [0]);
        assert_eq!(suspects(&[(0, 1), (5, 1), (6, 1)]), [0, 1]);
        assert!(suspects(&[(0, 100)]).is_empty() && suspects(&[]).is_empty());
    }

    #[test]
    fn unchecked_segments_are_reported() {
        let mut search = GapSearch::default();
        assert_eq!(search.findings(), []);
        search.unread = 2;
        let [finding] = search.findings().try_into().unwrap();
        assert!(finding.text.starts_with("the ends of 2 segments were not read"));
        assert_eq!(finding.severity, Severity::Routine);
    }

    #[test]
    fn offsets_of_any_size_do_not_overflow() {
        let most = [(0, u64::MAX), (i64::MAX - 1, u64::MAX), (i64::MAX, u64::MAX), (i64::MAX, 0)];
        assert!(!suspects(&most).is_empty());
    }
}
