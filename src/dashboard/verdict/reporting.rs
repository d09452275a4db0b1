//! Reports the verdict outside the header: in full in a dialog, and in the event log when it changes.
//!
//! A verdict whose reason differs only in a number has not changed.

use super::{HostVerdict, VerdictCauseKind};
use crate::check::verdict::{StartupImpact, Urgency, VerdictLabel, partition_or_dir};
use crate::dashboard::effect::Effect;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::state::State;
use crate::dashboard::state::notice::NoticeLevel;
use crate::present::text::finding_sentence;
use crate::terms::Order;

/// The key that opens the whole verdict in every pane. On the overview, `d` does too.
pub(crate) const VERDICT_KEY: char = 'D';

/// Returns the dialog with the whole reason and step, and with the problems of a stopped broker. They come worst first,
/// without the harmless notes.
pub(crate) fn verdict_dialog(state: &State) -> Overlay {
    let verdict = HostVerdict::from_state(state);
    let mut lines = verdict.sentences.clone();
    if !verdict.step_text.is_empty() {
        lines.extend([String::new(), format!("Next: {}", verdict.step_text)]);
    }
    if let (VerdictLabel::Start(_), Some(report)) = (verdict.label_kind, state.world_on_screen().logs.report()) {
        let mut problems: Vec<_> =
            report.problems_and_skipped().filter(|problem| StartupImpact::of(problem) < StartupImpact::Note).collect();
        problems.order_by_key(|problem| StartupImpact::of(problem));
        if !problems.is_empty() {
            lines.extend([String::new(), "# Problems".to_owned()]);
        }
        lines.extend(problems.into_iter().map(|problem| {
            let place = partition_or_dir(problem).map_or_default(|name| format!("{name}: "));
            format!("{place}{}", finding_sentence(problem.finding.first_sentence()))
        }));
    }
    let scope = match verdict.label_kind {
        VerdictLabel::Start(_) => Some("The check reads only what Kafka reads at startup."),
        VerdictLabel::Healthy => Some("This verdict is not based on reading batches."),
        _ => None,
    };
    if let Some(scope) = scope {
        lines.extend([String::new(), format!("{scope} To check all segments, type :verify.")]);
    }
    Overlay::text("Verdict", lines)
}

#[derive(Debug, Default)]
pub(crate) struct VerdictLog {
    last_logged: Option<(VerdictLabel, Option<VerdictCauseKind>)>,
}

impl VerdictLog {
    /// Returns the effect that logs the verdict, if that has changed. It uses the live facts even on a frozen screen.
    pub(crate) fn log_current_verdict(&mut self, state: &mut State) -> Option<Effect> {
        let frozen = state.frozen.take();
        let verdict = HostVerdict::from_state(state);
        state.frozen = frozen;
        self.log_if_changed(&verdict)
    }

    fn log_if_changed(&mut self, verdict: &HostVerdict) -> Option<Effect> {
        let new = (verdict.label_kind, verdict.cause);
        // CHECKING is skipped, so that a check which confirms the verdict logs nothing.
        if verdict.has_label(VerdictLabel::Checking) || self.last_logged.replace(new) == Some(new) {
            return None;
        }
        let needs_attention = matches!(verdict.urgency, Urgency::Danger | Urgency::NeedsAction);
        let level = if needs_attention { NoticeLevel::Warn } else { NoticeLevel::Note };
        // Capitals are for the banner, so that an old verdict is not mistaken for the current one.
        let text = format!("Verdict: {}. {}", verdict.label.to_lowercase(), verdict.brief_reason);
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
            (VerdictLabel::Checking, HealthCause::AwaitsFirstSample, false),
            (VerdictLabel::Degraded, HealthCause::PartitionsUnavailable(WorstPartitions::BelowMinIsr(3)), true),
            (VerdictLabel::Degraded, HealthCause::PartitionsUnavailable(WorstPartitions::BelowMinIsr(4)), false),
            (VerdictLabel::Degraded, HealthCause::PartitionsUnavailable(WorstPartitions::Leaderless(4)), true),
            (VerdictLabel::Checking, HealthCause::AwaitsFirstSample, false),
            (VerdictLabel::Degraded, HealthCause::PartitionsUnavailable(WorstPartitions::Leaderless(1)), false),
            (VerdictLabel::Stopping, HealthCause::Stopping, true),
            (VerdictLabel::Degraded, HealthCause::PartitionsUnavailable(WorstPartitions::Leaderless(1)), true),
        ] {
            let verdict = HostVerdict::new(label, format!("{cause:?}"));
            let verdict = HostVerdict { cause: Some(VerdictCauseKind::of_health(&cause)), ..verdict };
            assert_eq!(log.log_if_changed(&verdict).is_some(), is_logged, "{cause:?}");
        }
    }
}
