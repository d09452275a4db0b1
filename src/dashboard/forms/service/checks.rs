//! Decides whether a start or a stop is possible, and what confirms it.

use super::state::ServiceForm;
use crate::check::label::Label;
use crate::dashboard::state::State;
use crate::dashboard::state::work::Work;
use crate::dashboard::verdict::HostVerdict;
use crate::dashboard::verdict::host::is_before_serving;
use crate::present::confirm::Phrase;
use crate::present::service::{ServiceAction, ServiceOrder, start_phrase, stop_phrase};

impl State {
    pub(crate) fn can_start_and_stop(&self) -> bool {
        self.view.has_service && self.session.forbidden().is_none()
    }
}

impl ServiceForm {
    pub(crate) fn refusal(&self, state: &State) -> Option<String> {
        // A plan that is at the gate has neither a job nor a lock yet.
        let has_job = state.world.logs.is_at_gate() || state.world.running().is_some_and(Work::is_apply);
        if has_job && self.action == ServiceAction::Start {
            return Some("A job is changing the log dirs. Wait for its end.".to_owned());
        }
        self.offer.as_ref()?.refusal.clone().or_else(|| state.session.refusal())
    }

    /// Returns the order and what confirms it now, or `None` while it is refused or being prepared.
    pub(crate) fn order(&self, state: &State) -> Option<(ServiceOrder, Phrase)> {
        let command = self.offer.as_ref()?.command.clone()?;
        if self.refusal(state).is_some() {
            return None;
        }
        let action = self.action;
        let host = HostVerdict::of(state);
        let risk = state.world.logs.report().and_then(|report| report.start_risk);
        let (verdict, phrase) = match action {
            // A verdict that stays on screen during a recheck allows nothing.
            ServiceAction::Start if state.world.logs.held_verdict().is_some() && !host.is(Label::DO_NOT_START) => {
                (Label::Checking.text().to_owned(), start_phrase(Label::Checking, risk))
            }
            ServiceAction::Start => (host.label.to_owned(), start_phrase(host.kind, risk)),
            // A harmful startup leaves seconds to stop it, so this does not wait for the check.
            ServiceAction::Stop if is_before_serving(state) => (host.label.to_owned(), Phrase::Yes),
            ServiceAction::Stop => {
                let check = self.stop_check.as_ref()?;
                (check.headline(), stop_phrase(check.verdict))
            }
        };
        Some((ServiceOrder { action, command, verdict }, phrase))
    }
}
