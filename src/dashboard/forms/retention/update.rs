//! Opens the retention form and handles its keys.

use super::outcome::RetentionObstacle;
use super::state::{FormRow, FormStatus, RetentionForm};
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::effect::Effects;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::route::limits;
use crate::dashboard::kit::is_internal;
use crate::dashboard::panes::segments::state::facts::RetentionFacts;
use crate::dashboard::panes::segments::text::no_facts;
use crate::dashboard::panes::volumes::state::MarkedItem;
use crate::dashboard::panes::{segments, volumes};
use crate::dashboard::selection;
use crate::dashboard::state::State;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::view::Pending;
use crate::plan::cleanup::BackupChoice;
use crate::plan::parse_partition;
use crate::plan::retention::WhatIfScope;
use crate::plan::volumes::UsageCause;
use crate::terms::TopicPartition;

/// The index of the form's last paragraph, at most.
const MAX_SCROLL: usize = 8;

/// Opens the form over the segment map. `partition` is the dir name of the selected partition.
///
/// A selected `topic` comes before it. Without either, the form opens on the marked or the growing topic.
pub(crate) fn open_form(state: &mut State, partition: Option<String>, topic: Option<String>, effects: &mut Effects) {
    segments::update::read(state, effects);
    let facts = state.shown().retention.clone();
    if facts.is_none() && !state.view.segments.is_reading {
        let text = no_facts(state);
        return state.view.tell(NoticeLevel::Warn, text, state.now);
    }
    let selected = partition.and_then(|name| partition_named(&name, facts.as_deref()));
    let topic = topic.or_else(|| proposed_topic(state, selected.is_some()));
    let mut partitions = facts.iter().flat_map(|facts| &facts.host.logs).map(|log| &log.facts.topic_partition);
    let of_topic = partitions.find(|partition| Some(&partition.topic) == topic.as_ref());
    let selected = of_topic.cloned().or(selected);
    let scope = match topic {
        Some(topic) => WhatIfScope::Topic(topic),
        None => proposed_scope(state, selected.clone(), facts.as_deref()),
    };
    let of_map = facts.as_ref().and_then(|facts| segments::update::selected_or_first(state, facts));
    let anchor = selected.or(of_map.map(|log| log.facts.topic_partition.clone()));
    // Kafka's log closes when another pane comes to the front, so Esc cannot return to it.
    let opened_from = if state.view.pane == PaneId::KafkaLog { PaneId::Log } else { state.view.pane };
    let mut form = RetentionForm::new(scope, anchor, opened_from);
    if let Some(facts) = &facts {
        form.propose(&facts.host);
    }
    state.view.segments.submitted = None;
    state.view.pane = PaneId::Segments;
    show(state, form);
}

/// Returns the topic to open the form on: a marked or selected one, or else the one that fills the volume fastest. In
/// the Volumes pane a mark wins over the cursor, because marking a row moves the cursor off it.
fn proposed_topic(state: &State, has_selection: bool) -> Option<String> {
    let view = &state.view.volumes;
    let marks = view.marks_in(|_| true);
    let marked = marks.iter().find_map(MarkedItem::topic);
    let chosen = match state.view.pane {
        PaneId::Volumes => marked.or(view.selected_topic()),
        _ if has_selection => None,
        _ => marked,
    };
    if chosen.is_some() || has_selection {
        return chosen.map(str::to_owned);
    }
    let world = state.shown();
    let selected = selection::selected_volume(state);
    let dir = selected.as_deref().or_else(|| volumes::text::fullest_dir(world))?;
    let rows = &world.volumes.as_ref()?.report.rows;
    let (index, row) = rows.iter().enumerate().find(|row| row.1.facts.dir == dir)?;
    let pressure = volumes::text::pressure(state, row)?;
    let fastest = pressure.shares.iter().filter_map(|share| match &share.cause {
        UsageCause::Topic(name) => Some(name.as_str()),
        _ => None,
    });
    // The sizes are known before the rates.
    let largest = view.volume_of(index)?.largest.iter().map(|topic| topic.name.as_str());
    let fastest = fastest.chain(largest).find(|name| !is_internal(name));
    // Only a stopped broker can apply a limit to all topics. Its verdict blames a topic only if the space lasts under an hour.
    let is_urgent = pressure.is_nearly_full() || pressure.is_soon_full();
    let needs_topic = is_urgent || !world.is_broker_down();
    let growing = pressure.flood().map(|flood| flood.0).or(fastest);
    if needs_topic { growing.map(str::to_owned) } else { None }
}

fn partition_named(dir_name: &str, facts: Option<&RetentionFacts>) -> Option<TopicPartition> {
    let mut logs = facts.iter().flat_map(|facts| &facts.host.logs);
    match logs.find(|log| log.facts.dir_name == dir_name) {
        Some(log) => Some(log.facts.topic_partition.clone()),
        None => parse_partition(dir_name).ok(),
    }
}

/// Proposes the selected row. A running broker can change only a whole topic, so then it proposes the row's topic.
fn proposed_scope(state: &State, selected: Option<TopicPartition>, facts: Option<&RetentionFacts>) -> WhatIfScope {
    let is_running = state.world.is_broker_running();
    let is_topic_row = state.view.pane == PaneId::Segments
        && facts.is_some_and(|facts| state.view.segments.selected_log(facts).is_none());
    match selected {
        Some(partition) if is_running || is_topic_row => WhatIfScope::Topic(partition.topic),
        Some(partition) => WhatIfScope::Partition(partition),
        None => WhatIfScope::Host,
    }
}

/// Handles every action while the form is open.
pub(crate) fn on_form_action(state: &mut State, action: &Action, effects: &mut Effects) {
    let facts = state.shown().retention.clone();
    let host = facts.as_ref().map(|facts| &facts.host);
    let is_stopped = state.world.is_broker_down();
    let view = &mut state.view.segments;
    let open_form = if *action == Action::Back { None } else { view.form.as_mut() };
    let Some(form) = open_form else {
        state.view.overlays.pop();
        return discard_and_return(state);
    };
    if !matches!(action, Action::MoveBy(step) if step.abs() > 1) {
        form.status = FormStatus::Editing;
    }
    let has_chosen = form.is_choosing() && host.is_some_and(|host| form.choose(action, host));
    match *action {
        _ if has_chosen => {}
        Action::Enter => return submit(state, effects),
        Action::MoveBy(step) if step.abs() > 1 => {
            form.scroll = form.scroll.saturating_add_signed(step.signum()).min(MAX_SCROLL);
            return;
        }
        Action::MoveBy(_) | Action::Complete(_) => form.step_focus(action, is_stopped),
        Action::Choose('d') => {
            let topic = match &form.scope {
                WhatIfScope::Partition(partition) => partition.topic.clone(),
                WhatIfScope::Topic(topic) => topic.clone(),
                WhatIfScope::Host => return,
            };
            return segments::update::show_settings(state, &topic);
        }
        Action::Edit(request) if is_stopped || form.focus != FormRow::Backup => form.edit(request, host),
        _ => return,
    }
    form.scroll = 0;
    view.touch();
}

/// Closes the form and asks for the plan. If no plan is possible, the form stays open and shows why.
fn submit(state: &mut State, effects: &mut Effects) {
    let route = state.view.segments.form.as_ref().map(|form| form.route(state));
    let limits = state.view.segments.form.as_ref().map_or_default(RetentionForm::pending_limits);
    if matches!(route, Some(Err(RetentionObstacle::OnlyLater))) {
        discard_and_return(state);
        return limits::add_to_route(state, limits, effects);
    }
    limits::on_requested(state, limits);
    let view = &mut state.view.segments;
    match (route, &mut view.form) {
        (Some(Ok(act)), Some(form)) => {
            form.status = FormStatus::Planning;
            // The map behind the plan stays the one that the form showed.
            if !matches!(form.scope, WhatIfScope::Partition(_)) {
                view.open = None;
            }
            view.submitted = view.form.take();
            view.touch();
            state.view.dialogs.origin = state.view.overlays.pop();
            state.follow_with(Action::Do(act));
        }
        (_, Some(form)) => form.status = FormStatus::Refused,
        (_, None) => {}
    }
}

/// Opens the form again with the reason why its plan failed. It does nothing if the plan was not the form's.
pub(crate) fn on_plan_failed(state: &mut State, cause: &str) {
    let is_in_front = state.view.pane == PaneId::Segments && state.view.overlays.is_empty();
    let view = &mut state.view.segments;
    let is_waiting = |form: &mut RetentionForm| is_in_front && form.status == FormStatus::Planning;
    let Some(mut form) = view.submitted.take_if(is_waiting) else {
        return;
    };
    // The usual cause is a quarantine on the volume that is to be freed.
    if form.copies == BackupChoice::Kept {
        form.focus = FormRow::Backup;
    }
    form.status = FormStatus::Failed(cause.to_owned());
    state.view.notice = None;
    show(state, form);
}

/// Opens the submitted form again, with its values.
pub(crate) fn reopen_form(state: &mut State) {
    if let Some(mut form) = state.view.segments.submitted.take() {
        form.status = FormStatus::Editing;
        show(state, form);
    }
}

fn show(state: &mut State, form: RetentionForm) {
    state.view.segments.form = Some(form);
    state.view.segments.touch();
    state.view.overlays.push(Overlay::WhatIf);
}

/// Forgets the form and its limits.
fn discard(state: &mut State) -> Option<RetentionForm> {
    state.view.segments.touch();
    state.view.segments.form.take()
}

/// Forgets the form, and returns to the pane from which it was opened.
fn discard_and_return(state: &mut State) {
    if let Some(form) = discard(state) {
        state.view.pane = form.opened_from;
    }
}

/// Forgets a form whose overlay another dialog has removed, and ends the wait for a plan that has arrived.
pub(crate) fn drop_stale_form(state: &mut State) {
    if let Some(form) = &mut state.view.segments.submitted
        && state.view.pending != Pending::ShowPlan
    {
        form.status = FormStatus::Editing;
    }

    let mut overlays = state.view.overlays.iter();
    if state.view.segments.form.is_some() && !overlays.any(|overlay| matches!(overlay, Overlay::WhatIf)) {
        discard(state);
    }
}
