//! Runs the dialog that starts or stops the broker: it decides whether that is allowed, asks for the confirmation, and
//! reports the result. The *verdict* is the headline about this broker, such as DO NOT START. The worse it is, the more
//! the operator must type to confirm.

use super::state::{ServiceEvent, ServiceForm};
use crate::check::verdict::VerdictLabel;
use crate::dashboard::action::Action;
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::prompt::{self, PromptAnswer};
use crate::dashboard::forms::stack::{self, close_form, current_form, push_form, show_explanation, store_form};
use crate::dashboard::kit::ConfirmPrompt;
use crate::dashboard::query::Query;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::work::RunningWork;
use crate::dashboard::state::{ScreenSource, State};
use crate::dashboard::update::common::{self, notify};
use crate::dashboard::verdict::HostVerdict;
use crate::dashboard::verdict::host::is_before_serving;
use crate::present::confirm::Phrase;
use crate::present::service::{ConfirmedServiceAction, ServiceAction, start_phrase, stop_phrase};

impl ServiceForm {
    pub(crate) fn refusal(&self, state: &State) -> Option<String> {
        // A confirmed plan that is still being checked against the disk has neither a job nor a lock yet.
        let has_job = state.world.logs.check.is_at_gate || state.world.running_work().is_some_and(RunningWork::is_job);
        if has_job && self.action == ServiceAction::Start {
            return Some("A job is changing the log dirs. Wait for its end.".to_owned());
        }
        self.offer.as_ref()?.refusal.clone().or_else(|| state.session.write_refusal())
    }

    /// Returns the command to run and the phrase that confirms it, or `None` while it is refused or being prepared. The
    /// phrase depends on the current verdict.
    pub(crate) fn command_and_phrase(&self, state: &State) -> Option<(ConfirmedServiceAction, Phrase)> {
        let command = self.offer.as_ref()?.command.clone()?;
        if self.refusal(state).is_some() {
            return None;
        }
        let action = self.action;
        let host_verdict = HostVerdict::from_state(state);
        let risk = state.world.logs.report().and_then(|report| report.start_risk);
        let is_rechecking = state.world.logs.held_verdict().is_some();
        let (verdict, phrase) = match action {
            // During a recheck the verdict on screen is old, so it must not make the confirmation easier.
            ServiceAction::Start if is_rechecking && !host_verdict.has_label(VerdictLabel::DO_NOT_START) => {
                (VerdictLabel::Checking.text().to_owned(), start_phrase(VerdictLabel::Checking, risk))
            }
            ServiceAction::Start => (host_verdict.label.to_owned(), start_phrase(host_verdict.label_kind, risk)),
            // The operator has only seconds to stop a startup that deletes data, so `stop_check` is not awaited.
            ServiceAction::Stop if is_before_serving(state) => (host_verdict.label.to_owned(), Phrase::Yes),
            ServiceAction::Stop => {
                let check = self.stop_check.as_ref()?;
                (check.headline(), stop_phrase(check.verdict))
            }
        };
        Some((ConfirmedServiceAction { action, command, verdict }, phrase))
    }
}

pub(crate) fn open_service(state: &mut State, action: ServiceAction, effects: &mut Effects) {
    if state.setup.source == ScreenSource::Recording {
        return show_explanation(state, action.title(), vec!["A recording has no broker to start or stop.".to_owned()]);
    }
    // The confirmation depends on the verdict as it is now, so a frozen screen is resumed.
    if state.frozen.is_some() {
        common::toggle_freeze(state);
    }
    state.view.dialogs.last_service_form_id += 1;
    let id = state.view.dialogs.last_service_form_id;
    let was_write_enabled = state.session.is_write_enabled();
    let form = ServiceForm { id, action, offer: None, stop_check: None, prompt: None, was_write_enabled, scroll: 0 };
    push_form(state, Overlay::Service(Box::new(form)), effects);
    effects.push(Effect::Query(Query::PrepareService(id, action)));
}

/// Handles a key of the dialog. `w` opens the confirmation, as Enter does in write mode. Later keys are typed into it.
pub(crate) fn on_action(state: &mut State, mut form: ServiceForm, action: &Action, effects: &mut Effects) {
    match (form.prompt.as_mut(), action) {
        (_, Action::Back) => return cancel(state, &form),
        (_, Action::MoveBy(_)) => stack::move_cursor(&mut form.scroll, action, usize::MAX),
        (None, Action::Letter('w')) => open_prompt(state, &mut form, effects),
        (None, Action::Enter | Action::Letter('y')) if state.session.is_write_enabled() => {
            open_prompt(state, &mut form, effects);
        }
        (Some(prompt), _) if !prompt.ignores_key_at(state.now) => {
            let phrase = prompt.phrase.clone();
            let typed = prompt.input.value().to_owned();
            match prompt::on_key(prompt, &typed, action) {
                PromptAnswer::Yes => return confirm(state, form, &phrase, effects),
                PromptAnswer::No => return cancel(state, &form),
                PromptAnswer::Typing => {}
            }
        }
        _ => {}
    }
    store_form(state, Overlay::Service(Box::new(form)));
}

/// Enables write mode and opens the confirmation, if the command is ready and allowed.
fn open_prompt(state: &mut State, form: &mut ServiceForm, effects: &mut Effects) {
    form.prompt = None;
    if let Some((_, phrase)) = form.command_and_phrase(state)
        && state.session.enable_writes(state.now).is_ok()
    {
        form.prompt = Some(ConfirmPrompt::new(phrase, state.now));
        effects.push(Effect::DiscardTypeAhead);
    }
}

fn cancel(state: &mut State, form: &ServiceForm) {
    if !form.was_write_enabled {
        state.session.disable_writes();
    }
    close_form(state);
}

/// Runs the command, or asks again if the verdict has changed so that `typed_phrase` is not enough.
fn confirm(state: &mut State, mut form: ServiceForm, typed_phrase: &Phrase, effects: &mut Effects) {
    let order = if state.session.is_write_enabled() { form.command_and_phrase(state) } else { None };
    let confirmed = order.filter(|(_, needed)| needed == typed_phrase || *needed == Phrase::Yes);
    let Some((order, _)) = confirmed else {
        open_prompt(state, &mut form, effects);
        return store_form(state, Overlay::Service(Box::new(form)));
    };
    state.session.disable_writes();
    close_form(state);
    notify(state, effects, NoticeLevel::Note, &format!("Running {}", order.command));
    effects.push(Effect::Query(Query::RunService(order)));
}

pub(crate) fn on_event(state: &mut State, event: ServiceEvent, effects: &mut Effects) {
    match (event, current_form(state)) {
        (ServiceEvent::Prepared(id, offer), Some(Overlay::Service(form))) if form.id == id => form.offer = Some(offer),
        (ServiceEvent::StopChecked(id, check), Some(Overlay::Service(form))) if form.id == id => {
            form.stop_check = Some(check);
        }
        (ServiceEvent::Available(is_available), _) => state.view.can_control_service = is_available,
        (ServiceEvent::Ended(order, result), _) => on_ended(state, &order, result, effects),
        _ => {}
    }
}

/// Reports the output or the error of the command, and has the broker checked again. A stop resets the detection of
/// crash loops. An error is shown in a dialog instead of the footer, unless another dialog is open.
fn on_ended(state: &mut State, order: &ConfirmedServiceAction, result: Result<String, String>, effects: &mut Effects) {
    // The polls notice a broker that starts. A check before that would only compete with it for the disk.
    let has_started = order.action == ServiceAction::Start && result.is_ok();
    if order.action == ServiceAction::Stop && result.is_ok() {
        state.world.logs.loop_watch.on_own_stop(state.now);
    }
    if !has_started && state.world.running_work().is_none() {
        effects.push(Effect::ListLogDirs);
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
                show_explanation(state, order.action.title(), vec![cause]);
            }
        }
    }
}
