//! The dialog that starts or stops the broker.

use crate::app::state::{Prompt, State, Work};
use crate::app::verdict::{HostVerdict, is_before_serving};
use crate::plan::preflight::Problem;
use crate::present::confirm::Phrase;
use crate::present::service::{ServiceAction, ServiceOffer, ServiceOrder, start_phrase, stop_phrase};

pub(crate) const START_KEY: char = 'B';
pub(crate) const STOP_KEY: char = 'H';

#[derive(Debug, Clone)]
pub(crate) struct ServiceForm {
    /// Tells its answers from those for an earlier dialog.
    pub(crate) id: u64,
    pub(crate) action: ServiceAction,
    pub(crate) offer: Option<ServiceOffer>,
    pub(crate) stop_check: Option<StopCheck>,
    pub(crate) prompt: Option<Prompt>,
    /// Whether write mode was enabled before the dialog opened.
    pub(crate) was_armed: bool,
    pub(crate) scroll: usize,
}

/// The result of `preflight --stop`.
#[derive(Debug, Clone)]
pub(crate) struct StopCheck {
    pub(crate) headline: String,
    pub(crate) problems: Vec<Problem>,
}

#[derive(Debug)]
pub(crate) enum ServiceEvent {
    /// Whether this session can start and stop the broker.
    Available(bool),
    Offered(u64, ServiceOffer),
    StopChecked(u64, StopCheck),
    /// The command has ended with this output or error.
    Ended(ServiceOrder, Result<String, String>),
}

impl State {
    pub(crate) fn can_start_and_stop(&self) -> bool {
        self.view.dialogs.has_service && self.session.forbidden().is_none()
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
        let command = self.offer.as_ref()?.command.clone().filter(|_| self.refusal(state).is_none())?;
        let (action, host) = (self.action, HostVerdict::of(state));
        let risk = state.world.logs.report().and_then(|it| it.start_risk);
        let (verdict, phrase) = match action {
            ServiceAction::Start => (host.label.to_owned(), start_phrase(host.kind, risk)),
            // A harmful startup leaves seconds to stop it, so this does not wait for the check.
            ServiceAction::Stop if is_before_serving(state) => (host.label.to_owned(), Phrase::Yes),
            ServiceAction::Stop => {
                let check = self.stop_check.as_ref()?;
                (check.headline.clone(), stop_phrase(&check.problems))
            }
        };
        Some((ServiceOrder { action, command, verdict }, phrase))
    }
}
