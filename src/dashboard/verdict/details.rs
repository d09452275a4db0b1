//! The whole verdict, of which the header shows the beginning.

use super::HostVerdict;
use crate::check::label::Label;
use crate::check::verdict::{Impact, subject};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::state::State;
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
            report.problems_and_skipped().filter(|problem| Impact::of(problem) < Impact::Note).collect();
        problems.order_by_key(|problem| Impact::of(problem));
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
    Overlay::Lines { title: "Verdict".to_owned(), lines, scroll: 0 }
}
