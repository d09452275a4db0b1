//! Judges a gap between two segments by what the leader has there.
//!
//! Offsets that are in no segment can be normal, as after a compaction, or can mean that a segment file was deleted. If
//! the leader has records at those offsets, this replica lacks them.

use std::path::Path;

use crate::log::{Finding, OffsetGap, Severity};
use crate::plan::loss::{LossCause, LossEntry, RecordState};
use crate::plan::preflight::{Problem, ProblemKind};

/// What the leader has answered about the offsets of a gap.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum GapOnLeader {
    Unknown,
    Records,
    Nothing,
}

/// A gap in one replica of a replicated partition, with the leader's answer.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ComparedGap<'a> {
    pub(crate) log_dir: &'a Path,
    pub(crate) dir_name: &'a str,
    pub(crate) gap: OffsetGap,
    pub(crate) on_leader: GapOnLeader,
    /// Whether the topic is compacted. The leader may then still have records that this replica has rightly removed.
    pub(crate) is_compacted: bool,
}

impl ComparedGap<'_> {
    /// Returns the problem of the gap, unless the leader has the same gap.
    pub(crate) fn problem(&self) -> Option<Problem> {
        let finding = match self.on_leader {
            GapOnLeader::Nothing => return None,
            GapOnLeader::Unknown => self.gap.finding(),
            GapOnLeader::Records => Finding {
                severity: if self.is_compacted { Severity::Warning } else { Severity::Loss },
                text: format!(
                    "Offsets {} to {} are in no segment, but the leader has records there. Kafka does not fetch them \
                     again. Once this broker leads, consumers skip them.",
                    self.gap.from,
                    self.gap.to.plus(-1)
                ),
                ..self.gap.finding()
            },
        };
        let problem = Problem::from_finding(&finding, Some(self.log_dir)).partition(self.dir_name);
        Some(problem.kind(ProblemKind::RemovedMiddle))
    }

    /// Returns the records that the replica is proved to lack.
    pub(crate) fn loss(&self) -> Option<LossEntry> {
        let range = (Some(self.gap.from), Some(self.gap.to));
        let entry = LossEntry::new(self.dir_name, range, LossCause::AlreadyLost, RecordState::Missing);
        (self.on_leader == GapOnLeader::Records).then_some(LossEntry { on_leader: true, ..entry })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::terms::Offset;

    #[test]
    fn a_gap_is_a_loss_only_if_the_leader_has_records_that_no_cleaner_may_have_removed() {
        let severity = |on_leader, is_compacted| {
            let gap = OffsetGap { after: Offset(0), from: Offset(10), to: Offset(20) };
            let compared = ComparedGap { log_dir: Path::new("/d"), dir_name: "orders-0", gap, on_leader, is_compacted };
            compared.problem().map(|problem| problem.finding.severity)
        };
        assert_eq!(severity(GapOnLeader::Records, false), Some(Severity::Loss));
        assert_eq!(severity(GapOnLeader::Records, true), Some(Severity::Warning));
        assert_eq!(severity(GapOnLeader::Unknown, false), Some(Severity::Warning));
        assert_eq!(severity(GapOnLeader::Nothing, false), None);
    }
}
