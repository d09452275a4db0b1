//! Decides whether the broker can be started or stopped, asks for the confirmation, and reports the result.

use super::state::{ServiceEvent, ServiceForm};
use crate::check::verdict::Label;
use crate::dashboard::action::Action;
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::prompt::{self, PromptAnswer};
use crate::dashboard::forms::stack::{self, close, current, explain, push, replace};
use crate::dashboard::kit::Prompt;
use crate::dashboard::query::Query;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::work::RunningWork;
use crate::dashboard::state::{ScreenSource, State};
use crate::dashboard::update::common::{self, notify};
use crate::dashboard::verdict::HostVerdict;
use crate::dashboard::verdict::host::is_before_serving;
use crate::present::confirm::Phrase;
use crate::present::service::{ServiceAction, ServiceOrder, start_phrase, stop_phrase};

impl ServiceForm {
    pub(crate) fn refusal(&self, state: &State) -> Option<String> {
        // A confirmed plan that is still being checked against the disk has neither a job nor a lock yet.
        let has_job = state.world.logs.check.is_at_gate || state.world.running().is_some_and(RunningWork::is_apply);
        if has_job && self.action == ServiceAction::Start {
            return Some("A job is changing the log dirs. Wait for its end.".to_owned());
        }
        self.offer.as_ref()?.refusal.clone().or_else(|| state.session.refusal())
    }

    /// Returns the command to run and the phrase that confirms it, or `None` while it is refused or being prepared. The
    /// phrase depends on the current verdict.
    pub(crate) fn order(&self, state: &State) -> Option<(ServiceOrder, Phrase)> {
        let command = self.offer.as_ref()?.command.clone()?;
        if self.refusal(state).is_some() {
            return None;
        }
        let action = self.action;
        let host = HostVerdict::of(state);
        let risk = state.world.logs.report().and_then(|report| report.start_risk);
        let (verdict, phrase) = match action {
            // During a recheck the verdict on screen is old, so it must not make the confirmation easier.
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

pub(crate) fn open_service(state: &mut State, action: ServiceAction, effects: &mut Effects) {
    if state.setup.subject == ScreenSource::Recording {
        return explain(state, action.title(), vec!["A recording has no broker to start or stop.".to_owned()]);
    }
    // The confirmation depends on the verdict as it is now.
    if state.frozen.is_some() {
        common::freeze(state);
    }
    state.view.dialogs.last_service_form += 1;
    let id = state.view.dialogs.last_service_form;
    let was_armed = state.session.is_armed();
    let form = ServiceForm { id, action, offer: None, stop_check: None, prompt: None, was_armed, scroll: 0 };
    push(state, Overlay::Service(Box::new(form)), effects);
    effects.push(Effect::Ask(Query::OfferService(id, action)));
}

pub(crate) fn on_action(state: &mut State, mut form: ServiceForm, action: &Action, effects: &mut Effects) {
    match (form.prompt.as_mut(), action) {
        (_, Action::Back) => return cancel(state, &form),
        (_, Action::MoveBy(_)) => stack::shift(&mut form.scroll, action, usize::MAX),
        (None, Action::Choose('w')) => ask(state, &mut form, effects),
        (None, Action::Enter | Action::Choose('y')) if state.session.is_armed() => {
            ask(state, &mut form, effects);
        }
        (Some(prompt), _) if !prompt.is_deaf(state.now) => {
            let phrase = prompt.phrase.clone();
            let typed = prompt.input.value().to_owned();
            match prompt::answer(prompt, &typed, action) {
                PromptAnswer::Yes => return confirm(state, form, &phrase, effects),
                PromptAnswer::No => return cancel(state, &form),
                PromptAnswer::Typing => {}
            }
        }
        _ => {}
    }
    replace(state, Overlay::Service(Box::new(form)));
}

fn ask(state: &mut State, form: &mut ServiceForm, effects: &mut Effects) {
    form.prompt = None;
    if let Some((_, phrase)) = form.order(state)
        && state.session.arm(state.now).is_ok()
    {
        form.prompt = Some(Prompt::new(phrase, state.now));
        effects.push(Effect::DrainInput);
    }
}

fn cancel(state: &mut State, form: &ServiceForm) {
    if !form.was_armed {
        state.session.disarm();
    }
    close(state);
}

/// Runs the command, or asks again if the verdict has changed so that `given` is not enough.
fn confirm(state: &mut State, mut form: ServiceForm, given: &Phrase, effects: &mut Effects) {
    let order = if state.session.is_armed() { form.order(state) } else { None };
    let confirmed = order.filter(|(_, needed)| needed == given || *needed == Phrase::Yes);
    let Some((order, _)) = confirmed else {
        ask(state, &mut form, effects);
        return replace(state, Overlay::Service(Box::new(form)));
    };
    state.session.disarm();
    close(state);
    notify(state, effects, NoticeLevel::Note, &format!("Running {}", order.command));
    effects.push(Effect::Ask(Query::RunService(order)));
}

pub(crate) fn on_service(state: &mut State, event: ServiceEvent, effects: &mut Effects) {
    match (event, current(state)) {
        (ServiceEvent::Offered(id, offer), Some(Overlay::Service(form))) if form.id == id => {
            form.offer = Some(offer);
        }
        (ServiceEvent::StopChecked(id, check), Some(Overlay::Service(form))) if form.id == id => {
            form.stop_check = Some(check);
        }
        (ServiceEvent::Available(is_available), _) => state.view.has_service = is_available,
        (ServiceEvent::Ended(order, result), _) => on_ended(state, &order, result, effects),
        _ => {}
    }
}

fn on_ended(state: &mut State, order: &ServiceOrder, result: Result<String, String>, effects: &mut Effects) {
    // The polls notice a broker that starts. A check before that would only compete with it for the disk.
    let has_started = order.action == ServiceAction::Start && result.is_ok();
    if order.action == ServiceAction::Stop && result.is_ok() {
        state.world.logs.loop_watch.on_own_stop(state.now);
    }
    if !has_started && state.world.running().is_none() {
        effects.push(Effect::List);
    }
    match result {
        Ok(output) => {
            let text = format!("Ran {}. {output}", order.command);
            notify(state, effects, NoticeLevel::Note, text.trim_end());
        }
        Err(cause) => {
            notify(state, effects, NoticeLevel::Error, &cause);
            if state.view.overlays.is_empty() {
                state.view.notice = None;
                explain(state, order.action.title(), vec![cause]);
            }
        }
    }
}
