//! Selects the stale files and segments that a cleanup deletes.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Candidates, Choices, CleanupGoal, DeletionCost, FreeableLog, GroupCommits, Marks, Selection, StaleFiles,
    StaleProof, VolumeRemedies,
};
use crate::log::UsageKind;

/// One item that a cleanup deletes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CleanupChoice {
    /// The stale file or directory at this index of the input.
    Leftover(usize),
    /// The oldest segments of one log.
    Segments {
        /// The index of the log in the input.
        log: usize,
        /// The number of segments, including those of cheaper choices for the same log.
        count: usize,
        /// The risk of deleting these segments.
        cost: DeletionCost,
        freed: u64,
    },
}

/// The items that a cleanup deletes, least risky first.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct CleanupPlan {
    /// The items in the order of selection.
    pub choices: Vec<CleanupChoice>,
    pub freed: u64,
    /// The requested bytes that cannot be freed.
    pub missing: u64,
    /// The indexes of the logs whose segments are in tiered storage, whether or not they are selected.
    pub uploaded: BTreeSet<usize>,
}

impl CleanupPlan {
    /// Returns, by log index, the number of oldest segments to delete and their highest cost.
    pub fn segments(&self) -> BTreeMap<usize, (usize, DeletionCost)> {
        let mut by_log: BTreeMap<usize, (usize, DeletionCost)> = BTreeMap::new();
        for choice in &self.choices {
            if let CleanupChoice::Segments { log, count, cost, .. } = choice {
                let of_log = by_log.entry(*log).or_insert((0, *cost));
                *of_log = (of_log.0.max(*count), of_log.1.max(*cost));
            }
        }
        by_log
    }
}

/// Selects items until the request is met, least risky first. Among items of equal risk, the largest stale files and
/// the oldest segments come first.
pub(crate) fn plan_cleanup(request: CleanupGoal, leftovers: &[StaleFiles], logs: &[FreeableLog]) -> CleanupPlan {
    let candidates = Candidates {
        stale: leftovers,
        logs,
        uploaded: &BTreeSet::new(),
        groups: &GroupCommits::default(),
        others: &VolumeRemedies::default(),
    };
    candidates.select_for(request).plan
}

impl Candidates<'_> {
    /// Selects for a goal, with no choices of the operator.
    pub(crate) fn select_for(&self, goal: CleanupGoal) -> Selection {
        let mut candidates = *self;
        let mut marks = Marks::default();
        let target = match goal {
            CleanupGoal::Free(target) => return self.select(target, &Choices::default(), &marks),
            CleanupGoal::PastRetention => {
                candidates.stale = &[];
                u64::MAX
            }
            CleanupGoal::Leftovers => {
                candidates.logs = &[];
                u64::MAX
            }
            CleanupGoal::Strays => {
                let is_stray =
                    |files: &StaleFiles| files.kind == UsageKind::StrayDirs && files.proof == StaleProof::Proved;
                let strays = self.stale.iter().enumerate().filter(|(_, files)| is_stray(files));
                marks.stale = strays.map(|(at, _)| at).collect();
                0
            }
        };
        let mut selection = candidates.select(target, &Choices::default(), &marks);
        selection.plan.missing = 0;
        selection
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::plan::cleanup::{FreeableSegment, MirrorCopy};
    use crate::terms::{Offset, Timestamp, TopicPartition};

    fn log(name: &str, segments: &[(i64, u64, bool)]) -> FreeableLog {
        let segments = segments.iter().zip(0..).map(|((time, freed, past), base)| FreeableSegment {
            base_offset: Offset(base * 10),
            next_offset: Offset(base * 10 + 10),
            bytes: *freed,
            freed: *freed,
            largest_timestamp: Timestamp(*time),
            past_retention: *past,
        });
        FreeableLog {
            log_dir: "/d1".into(),
            dir_name: format!("{name}-0"),
            topic_partition: TopicPartition::new(name, 0),
            log_start_offset: Offset(0),
            log_end_offset: None,
            segments: segments.collect(),
            mirrors: Vec::new(),
            unknown_mirrors: Vec::new(),
            presumed_past: 0,
        }
    }

    fn leftover(kind: UsageKind, allocated: u64, proof: StaleProof) -> StaleFiles {
        StaleFiles {
            log_dir: "/d1".into(),
            dir_name: "t-9.x-delete".to_owned(),
            files: Vec::new(),
            kind,
            removes_dir: true,
            allocated,
            log_bytes: allocated,
            proof,
        }
    }

    #[test]
    fn stale_files_are_chosen_first_and_unconfirmed_ones_never() {
        let leftovers = [
            leftover(UsageKind::DeleteDirs, 10, StaleProof::Proved),
            leftover(UsageKind::DeleteDirs, 30, StaleProof::Proved),
            leftover(UsageKind::FutureDirs, 99, StaleProof::Missing("?".to_owned())),
            leftover(UsageKind::StrayDirs, 50, StaleProof::Proved),
        ];
        let logs = [log("a", &[(1, 5, false)])];
        let choices = |request| plan_cleanup(request, &leftovers, &logs).choices;
        let both = vec![CleanupChoice::Leftover(1), CleanupChoice::Leftover(0)];
        assert_eq!(choices(CleanupGoal::Leftovers), both);
        assert_eq!(choices(CleanupGoal::Strays), [CleanupChoice::Leftover(3)]);
        assert_eq!(choices(CleanupGoal::Free(25)), [CleanupChoice::Leftover(1)]);
        let all = plan_cleanup(CleanupGoal::Free(44), &leftovers, &logs);
        assert_eq!((all.freed, all.missing, all.choices.len()), (45, 0, 3));
        let more = plan_cleanup(CleanupGoal::Free(50), &leftovers, &logs);
        assert_eq!((more.freed, more.missing), (45, 5));
    }

    #[test]
    fn expired_segments_are_chosen_before_the_oldest() {
        let logs = [
            log("a", &[(50, 10, false), (60, 10, false)]),
            log("b", &[(10, 10, true), (20, 10, true), (55, 10, false)]),
            // An old segment after a newer one ranks with the newer one.
            log("c", &[(58, 10, false), (1, 10, false)]),
        ];
        let plan = |bytes| {
            let plan = plan_cleanup(CleanupGoal::Free(bytes), &[], &logs);
            let mut of_logs: Vec<(usize, usize)> = Vec::new();
            for (log, (count, _)) in plan.segments() {
                of_logs.push((log, count));
            }
            (plan.freed, of_logs)
        };
        assert_eq!(plan(5), (10, vec![(1, 1)]));
        assert_eq!(plan(20), (20, vec![(1, 2)]));
        assert_eq!(plan(21), (30, vec![(0, 1), (1, 2)]));
        assert_eq!(plan(50), (50, vec![(0, 1), (1, 3), (2, 1)]));
        assert_eq!(plan(60), (60, vec![(0, 1), (1, 3), (2, 2)]));
        assert_eq!(plan(70), (70, vec![(0, 2), (1, 3), (2, 2)]));
        let costs = plan_cleanup(CleanupGoal::Free(70), &[], &logs).segments();
        assert_eq!(costs[&1], (3, DeletionCost::Records));
    }

    #[test]
    fn deleting_unmirrored_segments_is_data_loss() {
        let past = || log("a", &[(10, 10, true), (20, 10, true), (55, 10, false)]);
        let west =
            |copied: Option<i64>| MirrorCopy { mirror: "west".to_owned(), copied: copied.map(Offset), last_sync: None };
        // Segments of ten offsets each.
        for (copied, count, uncopied) in
            [(Some(29), 2, 0), (Some(19), 2, 0), (Some(18), 1, 1), (Some(9), 1, 10), (Some(8), 0, 11), (None, 0, 20)]
        {
            let log = past().mirrored_by(vec![west(copied)], vec![]);
            let cheap = log.segments.iter().take_while(|of| of.past_retention);
            assert_eq!(cheap.count(), count, "{copied:?}");
            assert_eq!(log.mirrors[0].uncopied(Offset(0), Offset(20)), uncopied);
            let plan = plan_cleanup(CleanupGoal::Free(20), &[], &[log]);
            let (taken, cost) = plan.segments()[&0];
            assert_eq!(taken, 2);
            let want = if count == 2 { DeletionCost::PastRetention } else { DeletionCost::Records };
            assert_eq!(cost, want, "{copied:?}");
        }
        let unknown = past().mirrored_by(vec![west(Some(29))], vec!["?".to_owned()]);
        assert!(!unknown.segments.iter().any(|of| of.past_retention));
        // Offsets that were already deleted do not count as a loss.
        let mut log = past();
        log.log_start_offset = Offset(7);
        let log = log.mirrored_by(vec![west(Some(6))], vec![]);
        assert_eq!(log.mirrors[0].uncopied(Offset(7), Offset(10)), 3);
        assert!(!log.segments[0].past_retention);
    }

    proptest! {
        #[test]
        fn what_is_asked_for_is_freed_and_the_last_choice_was_needed(
            segments in prop::collection::vec(prop::collection::vec((0..50_i64, 1..20_u64, any::<bool>()), 0..6), 0..5),
            wanted in 0..200_u64,
        ) {
            let logs: Vec<FreeableLog> = segments.iter().map(|of| log("t", of)).collect();
            let all: u64 = segments.iter().flatten().map(|(_, freed, _)| freed).sum();
            let plan = plan_cleanup(CleanupGoal::Free(wanted), &[], &logs);
            prop_assert!(plan.freed >= wanted.min(all));
            prop_assert_eq!(plan.missing, wanted.saturating_sub(all));
            // Each choice is a prefix, and without the last segment it would not be enough.
            let counted: u64 = plan.segments().iter().map(|(number, (count, _))| {
                logs[*number].segments[..*count].iter().map(|of| of.freed).sum::<u64>()
            }).sum();
            prop_assert_eq!(counted, plan.freed);
            prop_assert!(plan.freed < wanted + 20);
        }
    }
}
