//! Writes each change of the verdict to Events. A number that changes in its reason is no change.

use std::mem::{Discriminant, discriminant};

use super::effect::Target;
use super::verdict::{HostVerdict, Label};
use super::{AppEffect, Level, State};
use crate::check::health::{HealthCause, PartitionState};
use crate::check::verdict::{Assessment, StartCause};
use crate::log::FindingCode;
use crate::present::urgency::Urgency;

/// The cause of a verdict, without its numbers and names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CauseKind {
    Start(Discriminant<StartCause>, Option<FindingCode>),
    Health(Discriminant<HealthCause>),
    Diagnosed(&'static str),
    Partitions(Discriminant<HealthCause>, Discriminant<PartitionState>),
}

impl CauseKind {
    pub(super) fn of_start(assessment: &Assessment) -> Self {
        Self::Start(discriminant(&assessment.cause), assessment.problem.as_ref().map(|it| it.finding.code))
    }

    pub(super) fn of_health(cause: &HealthCause) -> Self {
        match cause {
            HealthCause::Diagnosed(found) => Self::Diagnosed(found.code),
            HealthCause::Unavailable(effect) | HealthCause::PeerFault { effect, .. } => {
                Self::Partitions(discriminant(cause), discriminant(effect))
            }
            other => Self::Health(discriminant(other)),
        }
    }
}

/// The verdict that was logged last.
#[derive(Debug, Default)]
pub(crate) struct VerdictLog(Option<(Label, Option<CauseKind>)>);

impl VerdictLog {
    /// Returns the line for the host's verdict, if that has changed. A frozen screen hides no change.
    pub(crate) fn observe(&mut self, state: &mut State) -> Option<AppEffect> {
        let frozen = state.frozen.take();
        let verdict = HostVerdict::of(state);
        state.frozen = frozen;
        self.line(&verdict)
    }

    fn line(&mut self, verdict: &HostVerdict) -> Option<AppEffect> {
        let new = (verdict.kind, verdict.cause);
        // A check that confirms the verdict has changed nothing.
        if verdict.is(Label::Checking) || self.0.replace(new) == Some(new) {
            return None;
        }
        let level = if matches!(verdict.urgency, Urgency::Danger | Urgency::Work) { Level::Warn } else { Level::Note };
        // Capitals are for the banner, so that an old verdict is not mistaken for the current one.
        let text = format!("Verdict: {}. {}", verdict.label.to_lowercase(), verdict.brief);
        Some(AppEffect::Log { target: Target::Krescue, level, text })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_label_or_kind_of_cause_is_logged_and_a_new_number_is_not() {
        let mut log = VerdictLog::default();
        for (label, cause, is_logged) in [
            (Label::Checking, HealthCause::Awaited, false),
            (Label::Degraded, HealthCause::Unavailable(PartitionState::BelowMinIsr(3)), true),
            (Label::Degraded, HealthCause::Unavailable(PartitionState::BelowMinIsr(4)), false),
            (Label::Degraded, HealthCause::Unavailable(PartitionState::Leaderless(4)), true),
            (Label::Checking, HealthCause::Awaited, false),
            (Label::Degraded, HealthCause::Unavailable(PartitionState::Leaderless(1)), false),
            (Label::Stopping, HealthCause::Stopping, true),
            (Label::Degraded, HealthCause::Unavailable(PartitionState::Leaderless(1)), true),
        ] {
            let verdict = HostVerdict::new(label, format!("{cause:?}"));
            let verdict = HostVerdict { cause: Some(CauseKind::of_health(&cause)), ..verdict };
            assert_eq!(log.line(&verdict).is_some(), is_logged, "{cause:?}");
        }
    }
}
