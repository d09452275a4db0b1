//! Handles the keys of the Segments pane.

use super::state::facts::{HostKey, RetentionFacts, key as log_key, segment_keys};
use super::{keys, text};
use crate::dashboard::action::Action;
use crate::dashboard::effect::Effects;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::kit::{FOLD_KEY, cursor};
use crate::dashboard::state::State;
use crate::plan::retention::RetainedLog;
use crate::present::retention;

/// Handles an action while the pane is in front and no dialog is open. Returns `false` to leave it to the shared keys.
pub(crate) fn on_action(state: &mut State, action: &Action, effects: &mut Effects) -> bool {
    match action {
        // `:orders-2` opens that partition in this pane.
        Action::JumpTo(name) => {
            let facts = state.shown().retention.iter();
            let mut logs = facts.flat_map(|facts| &facts.host.logs);
            let key = logs.find(|log| log.facts.dir_name == *name).map(log_key);
            key.map(|key| state.view.segments.open(key)).is_some()
        }
        Action::Choose('K') => {
            keys::start(state, effects);
            true
        }
        Action::Choose(FOLD_KEY) => {
            state.view.segments.toggle_fold();
            true
        }
        Action::Back => keys::cancel_open(state, effects),
        Action::Choose('d') => {
            open_settings(state);
            true
        }
        Action::Choose(key @ ('C' | 'f')) => {
            let Some((name, found)) = text::selected(state) else {
                return false;
            };
            let mut steps = found.iter().flat_map(|advice| &advice.steps);
            let operation = if *key == 'f' { steps.find_map(|step| text::operation_of(state, step)) } else { None };
            match operation {
                Some(operation) => state.follow_with(Action::Do(operation)),
                None => state.view.overlays.push(Overlay::Lines {
                    title: format!("Retention of {name}"),
                    lines: text::details(found),
                    scroll: 0,
                }),
            }
            true
        }
        _ => false,
    }
}

/// Moves the cursor by `rows`.
pub(crate) fn move_by(state: &mut State, rows: isize) {
    let Some(facts) = state.shown().retention.clone() else {
        return;
    };
    let view = &mut state.view.segments;
    if let Some((_, log)) = view.open_log(&facts) {
        let index = cursor::moved(view.segment_cursor(log).unwrap_or(0), rows, segment_keys(log).count());
        view.selected = segment_keys(log).nth(index);
    } else {
        let row = cursor::moved_row(view.rows(), view.host_cursor(&facts), rows);
        view.host_selected = row.and_then(|row| view.key_of(&facts, row));
    }
}

/// Opens the selected partition, or lists the partitions of the selected topic.
pub(crate) fn enter(state: &mut State) {
    let Some(facts) = state.shown().retention.clone() else {
        return;
    };
    let view = &mut state.view.segments;
    if view.open_log(&facts).is_some() {
        return;
    }
    match view.host_selected.clone() {
        Some(HostKey::Log(key)) => view.open(key),
        Some(HostKey::Topic(topic)) => {
            view.unfolded = Some(topic);
            view.touch();
        }
        None => {}
    }
}

/// Closes the partition, else drops the filter, else closes the topic. Returns `false` if there is nothing to close.
pub(crate) fn back(state: &mut State) -> bool {
    let facts = state.shown().retention.clone();
    let view = &mut state.view.segments;
    if let Some((open, facts)) = view.open.take().zip(facts) {
        view.select(&facts, HostKey::Log(open));
    } else if !view.filter.clear() && view.unfolded.take().is_none() {
        return false;
    }
    view.touch();
    true
}

/// Shows the settings of the selected topic.
pub(crate) fn open_settings(state: &mut State) {
    let facts = state.shown().retention.as_ref();
    if let Some(topic) = facts.and_then(|facts| state.view.segments.topic(facts)) {
        show_settings(state, &topic);
    }
}

/// Shows every setting of a topic, and the sources of the facts.
pub(crate) fn show_settings(state: &mut State, topic: &str) {
    let Some(facts) = state.shown().retention.clone() else {
        return;
    };
    let mut lines = vec![format!("Source: {}", facts.settings_source)];
    let log = state.view.segments.selected_log(&facts);
    let log = log.filter(|log| log.facts.topic_partition.topic == topic);
    lines.extend(log.map(|log| retention::sources(log, &facts.sources, state.now)));
    lines.push(String::new());
    lines.extend(facts.settings.of(topic).iter().map(retention::setting));
    state.view.overlays.push(Overlay::Lines { title: format!("Settings of {topic}"), lines, scroll: 0 });
}

/// Returns the dir name of the selected partition, or of the first partition of the selected topic.
pub(crate) fn selected_partition(state: &State) -> Option<String> {
    let log = selected_or_first(state, state.shown().retention.as_ref()?)?;
    Some(log.facts.dir_name.clone())
}

pub(crate) fn selected_or_first<'a>(state: &State, facts: &'a RetentionFacts) -> Option<&'a RetainedLog> {
    let view = &state.view.segments;
    view.selected_log(facts).or_else(|| {
        let topic = view.topic(facts)?;
        let mut logs = facts.host.logs.iter();
        logs.find(|log| log.facts.topic_partition.topic == topic)
    })
}
