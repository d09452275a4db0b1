//! Which retention settings of a log are known, and the verdicts when some are not.
//!
//! A limit that is only assumed deletes nothing. Every command that predicts or applies retention gets its verdicts from
//! [`super::plan_retention`], so they all follow this rule.

use super::facts::LogFacts;
use super::kept_share::KeptShare;
use super::surprise::LateWrite;
use super::totals::RetentionTotals;
use super::verdict::{LogRetention, RetentionReason, RetentionVerdict, SegmentRetention};
use crate::plan::volumes::CleanerChange;
use crate::terms::Offset;

/// What is known about the retention settings of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct RetentionEvidence {
    /// Whether the time limit is the one that the broker uses.
    pub time_known: bool,
    /// Whether the size limit is the one that the broker uses. An assumed "no limit" counts as known, because it deletes
    /// nothing.
    pub size_known: bool,
    /// How `cleanup.policy` is known.
    pub policy: PolicyEvidence,
    /// Whether `min.compaction.lag.ms` is the one that the broker uses.
    pub(crate) compaction_lag_known: bool,
    /// Whether the topic has or may have segments in tiered storage. Raising its log start offset deletes those too.
    pub may_have_remote_data: bool,
    /// Whether the topic's overrides were fetched from other brokers while this one was down.
    pub from_other_brokers: bool,
    /// The local records below this offset are in tiered storage. `None` if that is unknown or the log is not tiered.
    pub uploaded_until: Option<Offset>,
    /// The write whose records were oldest when they arrived, if they had almost no retention left.
    pub(crate) late_write: Option<LateWrite>,
    /// Whether a log cleaner thread of the running broker has died.
    pub(crate) cleaner_died: bool,
    /// What the log cleaner has kept of the cleaned part, if that was sampled.
    pub(crate) kept: Option<KeptShare>,
    /// The bytes that the log's volume is known to lack for the largest copy that the cleaner may make of the topic.
    pub(crate) missing_for_copy: u64,
    /// The same with `file.delete.delay.ms=0`.
    pub(crate) missing_without_delay: u64,
    /// The settings that the topic needs, if it or the cleaner's copy is going to fill the log's volume.
    pub(crate) cleaner_change: Option<CleanerChange>,
}

/// How the cleanup policy of a log is known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum PolicyEvidence {
    /// The settings were read.
    Known,
    /// No setting gives the policy, but the cleaner checkpoint shows that the topic was never compacted.
    NeverCompacted,
    /// The topic may be compacted, or its settings are unusable.
    Unknown,
}

impl RetentionEvidence {
    /// The evidence for a topic without tiered storage whose settings were all read.
    pub(crate) const COMPLETE: Self = Self {
        time_known: true,
        size_known: true,
        policy: PolicyEvidence::Known,
        compaction_lag_known: true,
        may_have_remote_data: false,
        from_other_brokers: false,
        uploaded_until: None,
        late_write: None,
        cleaner_died: false,
        kept: None,
        missing_for_copy: 0,
        missing_without_delay: 0,
        cleaner_change: None,
    };

    /// Checks whether the time limit may delete segments.
    pub(crate) fn time_applies(self) -> bool {
        self.time_known && self.policy != PolicyEvidence::Unknown
    }

    /// Checks whether the size limit may delete segments.
    pub(crate) fn size_applies(self) -> bool {
        self.size_known && self.policy != PolicyEvidence::Unknown
    }

    /// Checks whether both limits are known.
    pub(crate) fn is_sufficient(self) -> bool {
        self.time_applies() && self.size_applies()
    }
}

/// Combines the verdicts under the known limits with those under the assumed ones. A segment that only an assumed limit
/// would delete is held.
pub(super) fn hold_unproven(log: &LogFacts, mut known: LogRetention, assumed: &LogRetention) -> LogRetention {
    use RetentionReason::{RetentionUnknown, Size, Time, Unlimited};
    use RetentionVerdict::{Delete, Held, Keep};
    let mut totals = RetentionTotals { next_day: known.totals.next_day, ..RetentionTotals::default() };
    let pairs = known.segments.iter_mut().zip(&assumed.segments);
    for ((segment, assumed), facts) in pairs.zip(&log.segments) {
        let (verdict, reason, held_by) = match (segment.verdict, assumed.verdict, segment.reason) {
            (Delete | Held, ..) => (segment.verdict, segment.reason, segment.held_by),
            (_, Delete, _) => (Held, RetentionUnknown, None),
            (_, Held, _) => (Held, assumed.reason, assumed.held_by),
            (Keep, _, Time | Size | Unlimited) => (Keep, RetentionUnknown, None),
            (verdict, _, reason) => (verdict, reason, None),
        };
        *segment = SegmentRetention { verdict, reason, held_by, ..*segment };
        totals.add(verdict, facts.freed);
    }
    LogRetention { totals, ..known }
}
