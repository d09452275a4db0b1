//! Reports the verdict outside the header: in full on request, and in Events when it changes.
//!
//! A verdict whose reason differs only in a number has not changed.

use super::{HostVerdict, VerdictCauseKind};
use crate::check::verdict::{Label, StartupImpact, Urgency, subject};
use crate::dashboard::effect::Effect;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::state::State;
use crate::dashboard::state::notice::NoticeLevel;
use crate::present::text::finding_sentence;
use crate::terms::Order;

/// The key that opens the whole verdict in every pane. On the overview, `d` does too.
pub(crate) const VERDICT_KEY: char = 'D';

/// Returns the dialog with the whole reason and step, and with the problems of a stopped broker.
pub(crate) fn details(state: &State) -> Overlay {
    let verdict = HostVerdict::of(state);
    let mut lines = verdict.sentences.clone();
    if !verdict.step.is_empty() {
        lines.extend([String::new(), format!("Next: {}", verdict.step)]);
    }
    if let (Label::Start(_), Some(report)) = (verdict.kind, state.shown().logs.report()) {
        let mut problems: Vec<_> =
            report.problems_and_skipped().filter(|problem| StartupImpact::of(problem) < StartupImpact::Note).collect();
        problems.order_by_key(|problem| StartupImpact::of(problem));
        if !problems.is_empty() {
            lines.extend([String::new(), "# Problems".to_owned()]);
        }
        lines.extend(problems.into_iter().map(|problem| {
            let place = subject(problem).map_or_default(|name| format!("{name}: "));
            format!("{place}{}", finding_sentence(problem.finding.statement()))
        }));
    }
    let scope = match verdict.kind {
        Label::Start(_) => Some("The check reads only what Kafka reads at startup."),
        Label::Healthy => Some("This verdict is not based on reading batches."),
        _ => None,
    };
    if let Some(scope) = scope {
        lines.extend([String::new(), format!("{scope} To check all segments, type :verify.")]);
    }
    Overlay::lines("Verdict", lines)
}

/// The verdict that was logged last.
#[derive(Debug, Default)]
pub(crate) struct VerdictLog(Option<(Label, Option<VerdictCauseKind>)>);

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
        let level = if matches!(verdict.urgency, Urgency::Danger | Urgency::Work) {
            NoticeLevel::Warn
        } else {
            NoticeLevel::Note
        };
        // Capitals are for the banner, so that an old verdict is not mistaken for the current one.
        let text = format!("Verdict: {}. {}", verdict.label.to_lowercase(), verdict.brief);
        Some(Effect::log(level, text))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::health::{HealthCause, WorstPartitions};

    #[test]
    fn a_new_label_or_kind_of_cause_is_logged_and_a_new_number_is_not() {
        let mut log = VerdictLog::default();
        for (label, cause, is_logged) in [
            (Label::Checking, HealthCause::Awaited, false),
            (Label::Degraded, HealthCause::Unavailable(WorstPartitions::BelowMinIsr(3)), true),
            (Label::Degraded, HealthCause::Unavailable(WorstPartitions::BelowMinIsr(4)), false),
            (Label::Degraded, HealthCause::Unavailable(WorstPartitions::Leaderless(4)), true),
            (Label::Checking, HealthCause::Awaited, false),
            (Label::Degraded, HealthCause::Unavailable(WorstPartitions::Leaderless(1)), false),
            (Label::Stopping, HealthCause::Stopping, true),
            (Label::Degraded, HealthCause::Unavailable(WorstPartitions::Leaderless(1)), true),
        ] {
            let verdict = HostVerdict::new(label, format!("{cause:?}"));
            let verdict = HostVerdict { cause: Some(VerdictCauseKind::of_health(&cause)), ..verdict };
            assert_eq!(log.line(&verdict).is_some(), is_logged, "{cause:?}");
        }
    }
}
