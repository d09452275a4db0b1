//! Opens the retention form (`W`) and handles its keys. The form previews what other limits would delete from its
//! *scope*: a partition, some topics or all topics. Its fields are in the state of the Segments pane.

use super::outcome::RetentionObstacle;
use super::state::{RetentionField, RetentionForm, RetentionFormStatus};
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::effect::Effects;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::route::limits;
use crate::dashboard::kit::is_internal_topic;
use crate::dashboard::panes::segments::state::facts::RetentionFacts;
use crate::dashboard::panes::segments::text::no_facts_text;
use crate::dashboard::panes::volumes::state::MarkedItem;
use crate::dashboard::panes::{segments, volumes};
use crate::dashboard::selection;
use crate::dashboard::state::State;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::view::PendingAction;
use crate::plan::cleanup::BackupChoice;
use crate::plan::parse_partition;
use crate::plan::retention::WhatIfScope;
use crate::plan::volumes::UsageCause;
use crate::terms::TopicPartition;

/// The limit of `form.scroll`, which is the index of the first visible paragraph.
const MAX_SCROLL: usize = 8;

/// Opens the form over the Segments pane. The scope is `topic`, or else the selected partition, whose dir name is
/// `partition`. Without either, it is the marked or the growing topic.
pub(crate) fn open_form(state: &mut State, partition: Option<String>, topic: Option<String>, effects: &mut Effects) {
    segments::update::read_facts(state, effects);
    let facts = state.world_on_screen().retention.clone();
    if facts.is_none() && !state.view.segments.is_reading {
        let text = no_facts_text(state);
        return state.view.show_notice(NoticeLevel::Warn, text, state.now);
    }
    let selected = partition.and_then(|name| partition_named(&name, facts.as_deref()));
    let topic = topic.or_else(|| proposed_topic(state, selected.is_some()));
    let mut partitions = facts.iter().flat_map(|facts| &facts.host.logs).map(|log| &log.facts.topic_partition);
    let partition_of_topic = partitions.find(|partition| Some(&partition.topic) == topic.as_ref());
    let selected = partition_of_topic.cloned().or(selected);
    let scope = match topic {
        Some(topic) => WhatIfScope::Topic(topic),
        None => proposed_scope(state, selected.clone(), facts.as_deref()),
    };
    let log_in_pane = facts.as_ref().and_then(|facts| segments::update::selected_or_first_partition(state, facts));
    let base_partition = selected.or(log_in_pane.map(|log| log.facts.topic_partition.clone()));
    // Kafka's log closes when another pane comes to the front, so Esc cannot return to it.
    let opened_from = if state.view.pane == PaneId::KafkaLog { PaneId::Log } else { state.view.pane };
    let mut form = RetentionForm::new(scope, base_partition, opened_from);
    if let Some(facts) = &facts {
        form.propose_limits(&facts.host);
    }
    state.view.segments.submitted_form = None;
    state.view.pane = PaneId::Segments;
    show_form(state, form);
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
    growing_topic(state)
}

/// Returns the topic that fills the selected or the fullest volume. Returns `None` for a stopped broker with enough
/// space, because only a stopped broker can apply a limit to all topics.
fn growing_topic(state: &State) -> Option<String> {
    let world = state.world_on_screen();
    let selected = selection::selected_log_dir(state);
    let dir = selected.as_deref().or_else(|| volumes::text::fullest_dir(world))?;
    let rows = &world.volumes.as_ref()?.report.rows;
    let (index, row) = rows.iter().enumerate().find(|(_, row)| row.facts.dir == dir)?;
    let pressure = volumes::text::current_pressure(state, row)?;
    let by_rate = pressure.shares.iter().filter_map(|share| match &share.cause {
        UsageCause::Topic(name) => Some(name.as_str()),
        _ => None,
    });
    // The sizes are known before the rates.
    let largest = state.view.volumes.volume_of(index)?.largest_topics.iter().map(|topic| topic.name.as_str());
    let fastest = by_rate.chain(largest).find(|name| !is_internal_topic(name));
    let is_urgent = pressure.is_nearly_full() || pressure.is_soon_full();
    let needs_topic = is_urgent || !world.is_broker_down();
    // A flood is a topic whose write rate has jumped, or that has grown unusually in the last day.
    let growing = pressure.flood().map(|(topic, _)| topic).or(fastest);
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
        && facts.is_some_and(|facts| state.view.segments.selected_partition(facts).is_none());
    match selected {
        Some(partition) if is_running || is_topic_row => WhatIfScope::Topic(partition.topic),
        Some(partition) => WhatIfScope::Partition(partition),
        None => WhatIfScope::Host,
    }
}

/// Handles a key of the form. The arrows and Tab move between the fields, the page keys scroll, `d` shows the settings
/// of the topic, and Enter asks for the plan.
pub(crate) fn on_form_action(state: &mut State, action: &Action, effects: &mut Effects) {
    let facts = state.world_on_screen().retention.clone();
    let host = facts.as_ref().map(|facts| &facts.host);
    let is_stopped = state.world.is_broker_down();
    let view = &mut state.view.segments;
    let open_form = if *action == Action::Back { None } else { view.form.as_mut() };
    let Some(form) = open_form else {
        state.view.overlays.pop();
        return discard_and_return(state);
    };
    let is_page_key = matches!(action, Action::MoveBy(step) if step.abs() > 1);
    if !is_page_key {
        form.status = RetentionFormStatus::Editing;
    }
    let is_taken_by_name_list =
        form.shows_name_list() && host.is_some_and(|host| form.on_name_list_action(action, host));
    match *action {
        _ if is_taken_by_name_list => {}
        Action::Enter => return submit(state, effects),
        Action::MoveBy(step) if is_page_key => {
            form.scroll = form.scroll.saturating_add_signed(step.signum()).min(MAX_SCROLL);
            return;
        }
        Action::MoveBy(_) | Action::Tab(_) => form.move_focus(action, is_stopped),
        Action::Letter('d') => {
            let topic = match &form.scope {
                WhatIfScope::Partition(partition) => partition.topic.clone(),
                WhatIfScope::Topic(topic) => topic.clone(),
                WhatIfScope::Host => return,
            };
            return segments::update::show_topic_settings(state, &topic);
        }
        Action::Edit(request) if is_stopped || form.focus != RetentionField::Backup => form.edit(request, host),
        _ => return,
    }
    form.scroll = 0;
    view.mark_outdated();
}

/// Closes the form and asks for the plan. If no plan is possible, the form stays open and shows why.
fn submit(state: &mut State, effects: &mut Effects) {
    let operation = state.view.segments.form.as_ref().map(|form| form.operation_on_enter(state));
    let limits = state.view.segments.form.as_ref().map_or_default(RetentionForm::pending_limits);
    // Limits that delete nothing now need no cleanup. They become the last step of the *route*, the list of steps to a
    // serving broker, and are set once the broker has started.
    if matches!(operation, Some(Err(RetentionObstacle::DeletesOnlyLater))) {
        discard_and_return(state);
        return limits::add_to_route(state, limits, effects);
    }
    // If the operator confirms the cleanup, these limits can also be set on the topics after the broker's start.
    limits::remember_typed(state, limits);
    let view = &mut state.view.segments;
    match (operation, &mut view.form) {
        (Some(Ok(operation)), Some(form)) => {
            form.status = RetentionFormStatus::Planning;
            // The pane must keep showing the form's whole scope under the plan's dialog, and not just one partition.
            if !matches!(form.scope, WhatIfScope::Partition(_)) {
                view.open_partition = None;
            }
            view.submitted_form = view.form.take();
            view.mark_outdated();
            state.view.dialogs.origin_form = state.view.overlays.pop();
            state.queue_action(Action::Do(operation));
        }
        (_, Some(form)) => form.status = RetentionFormStatus::Refused,
        (_, None) => {}
    }
}

/// Opens the form again with the reason why its plan failed. It does nothing if the plan was not the form's.
pub(crate) fn on_plan_failed(state: &mut State, cause: &str) {
    let is_in_front = state.view.pane == PaneId::Segments && state.view.overlays.is_empty();
    let view = &mut state.view.segments;
    let is_waiting = |form: &mut RetentionForm| is_in_front && form.status == RetentionFormStatus::Planning;
    let Some(mut form) = view.submitted_form.take_if(is_waiting) else { return };
    // The usual cause is a quarantine on the volume that is to be freed.
    if form.backup_choice == BackupChoice::Kept {
        form.focus = RetentionField::Backup;
    }
    form.status = RetentionFormStatus::Failed(cause.to_owned());
    state.view.notice = None;
    show_form(state, form);
}

pub(crate) fn reopen_form(state: &mut State) {
    if let Some(mut form) = state.view.segments.submitted_form.take() {
        form.status = RetentionFormStatus::Editing;
        show_form(state, form);
    }
}

fn show_form(state: &mut State, form: RetentionForm) {
    state.view.segments.form = Some(form);
    state.view.segments.mark_outdated();
    state.view.overlays.push(Overlay::Retention);
}

fn discard(state: &mut State) -> Option<RetentionForm> {
    state.view.segments.mark_outdated();
    state.view.segments.form.take()
}

fn discard_and_return(state: &mut State) {
    if let Some(form) = discard(state) {
        state.view.pane = form.opened_from;
    }
}

/// Forgets a form whose overlay another dialog has removed, and ends the wait for a plan that has arrived.
pub(crate) fn drop_stale_form(state: &mut State) {
    if let Some(form) = &mut state.view.segments.submitted_form
        && state.view.pending != PendingAction::ShowPlan
    {
        form.status = RetentionFormStatus::Editing;
    }

    let mut overlays = state.view.overlays.iter();
    if state.view.segments.form.is_some() && !overlays.any(|overlay| matches!(overlay, Overlay::Retention)) {
        discard(state);
    }
}
