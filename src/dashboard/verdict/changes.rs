//! Writes each change of the verdict to Events. A number that changes in its reason is no change.

use super::{CauseKind, HostVerdict};
use crate::check::label::Label;
use crate::dashboard::effect::{Effect, Target};
use crate::dashboard::state::State;
use crate::dashboard::state::notice::Level;
use crate::present::urgency::Urgency;

/// The verdict that was logged last.
#[derive(Debug, Default)]
pub(crate) struct VerdictLog(Option<(Label, Option<CauseKind>)>);

impl VerdictLog {
    /// Returns the line for the host's verdict, if that has changed. A frozen screen hides no change.
    pub(crate) fn observe(&mut self, state: &mut State) -> Option<Effect> {
        let frozen = state.frozen.take();
        let verdict = HostVerdict::of(state);
        state.frozen = frozen;
        self.line(&verdict)
    }

    fn line(&mut self, verdict: &HostVerdict) -> Option<Effect> {
        let new = (verdict.kind, verdict.cause);
        // A check that confirms the verdict has changed nothing.
        if verdict.is(Label::Checking) || self.0.replace(new) == Some(new) {
            return None;
        }
        let level = if matches!(verdict.urgency, Urgency::Danger | Urgency::Work) { Level::Warn } else { Level::Note };
        // Capitals are for the banner, so that an old verdict is not mistaken for the current one.
        let text = format!("Verdict: {}. {}", verdict.label.to_lowercase(), verdict.brief);
        Some(Effect::Log { target: Target::Krescue, level, text })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::health::{HealthCause, PartitionState};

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
