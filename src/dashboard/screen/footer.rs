//! Draws the footer: a notice or a hint, and the keys of the pane in front.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use ratatui::widgets::Widget as _;

use super::mentions::first_mentioned_key;
use crate::dashboard::action::PaneId;
use crate::dashboard::kit::view::drawn::ClickTarget;
use crate::dashboard::kit::view::{KeyHint, NEXT_STEP, Prose, Theme, highlight_keys, key_lines, mark_keys_clickable};
use crate::dashboard::state::{ScreenSource, State};
use crate::dashboard::verdict::HostVerdict;
use crate::observe::server_log::StartupEnd;

/// The keys that follow those of the pane as far as they fit, most useful first.
const GLOBAL_HINTS: [KeyHint; 8] = [
    KeyHint::new("R", "Recover"),
    KeyHint::new("U", "Undo"),
    KeyHint::new("T", "Truncate"),
    KeyHint::new("W", "Retention"),
    KeyHint::new("F", "Free space"),
    KeyHint::new("x", "Actions"),
    KeyHint::new("/", "Filter"),
    KeyHint::new(":", "Command"),
];
const FINAL_HINTS: [KeyHint; 2] = [KeyHint::new("?", "Help"), KeyHint::new("q", "Quit")];

/// Returns the text above the keys: the newest notice, and a suggestion of what to try.
pub(crate) fn notice_and_hint(state: &State, theme: &Theme) -> Prose {
    let mut text = Prose::default();
    let view = &state.view;
    let is_pane_in_front = view.overlays.is_empty() && view.record_viewer.is_none();
    // `hint` describes the host as it was when the dashboard opened, so a finished job replaces it.
    let hint = match state.world.finished_job {
        None if view.notice.is_some() => None,
        None => view.hint.as_ref(),
        Some(_) => view.hint_after_job.as_ref(),
    };
    let make_clickable = |text: &mut Prose, sentence: &str| {
        if let Some(key) = first_mentioned_key(sentence) {
            text.clickable(ClickTarget::Key(key));
        }
    };
    if let Some(notice) = &view.notice {
        make_clickable(text.text(&notice.text, theme.notice_level(notice.level)), &notice.text);
    }
    if is_pane_in_front && let Some(hint) = hint {
        let mark = Span::styled("▸ ", theme.marked);
        make_clickable(text.hanging(vec![mark], highlight_keys(hint, theme)), hint);
    }
    text
}

/// Draws one line of key hints, which ends with `FINAL_HINTS`. The hints before those are dropped from the end until
/// the line fits. An open dialog shows its own keys instead.
pub(crate) fn render_keys(state: &State, pane_hints: &[KeyHint], theme: &Theme, area: Rect, buf: &mut Buffer) {
    if !state.view.overlays.is_empty() {
        return;
    }
    // While the operator types in the record viewer, the global keys are text.
    let is_typing = state.view.record_viewer.as_ref().is_some_and(|viewer| viewer.input.is_some());
    let lines = if is_typing {
        key_lines(pane_hints, area.width, theme)
    } else {
        let optional = optional_hints(state, pane_hints);
        let lines_with = |optional_count: usize| {
            let hints: Vec<_> = optional.iter().take(optional_count).chain(&FINAL_HINTS).copied().collect();
            key_lines(&hints, area.width, theme)
        };
        (0..=optional.len()).rev().map(lines_with).find(|lines| lines.len() == 1).unwrap_or_default()
    };
    if let Some(line) = lines.into_iter().next() {
        mark_keys_clickable(&line, area);
        line.render(area, buf);
    }
    if !is_typing && state.session.is_write_enabled() {
        buf.set_style(area, theme.armed);
    }
}

/// Returns the pane's hints and the global ones that apply now, most useful first.
fn optional_hints(state: &State, pane_hints: &[KeyHint]) -> Vec<KeyHint> {
    let is_new = |hint: &KeyHint| pane_hints.iter().all(|other| other.key != hint.key);
    let mut hints = pane_hints.to_vec();
    hints.extend(GLOBAL_HINTS.into_iter().filter(is_new));
    if state.can_start_and_stop() {
        // While the next step is a repair, the key that starts or stops the broker goes after the repair keys.
        let position = match hints.iter().rposition(|hint| matches!(hint.key, "T" | "W" | "F")) {
            Some(last_repair) if HostVerdict::from_state(state).step_key == Some('R') => {
                pane_hints.len().max(last_repair + 1)
            }
            _ => pane_hints.len(),
        };
        let last_stop = state.world_on_screen().logs.report().and_then(|report| report.last_stop.as_ref());
        let is_stopped = state.world.is_broker_down() && last_stop.is_none_or(|stop| !stop.series.is_restarting);
        hints.insert(position, if is_stopped { KeyHint::new("B", "Start") } else { KeyHint::new("H", "Stop") });
    }
    if has_logged_failure(state) && state.view.pane != PaneId::KafkaLog {
        hints.insert(0, KeyHint::new("8", "Kafka's error"));
    }
    hints.retain(|hint| is_key_useful(state, hint.key));
    // If the recommended step is a plan other than a recovery, R is labelled "Next step" instead of "Recover".
    if state
        .world_on_screen()
        .logs
        .advice()
        .is_some_and(|advice| advice.step_to_open().is_some() && !advice.is_recovery)
    {
        for hint in hints.iter_mut().filter(|hint| hint.key == NEXT_STEP.key) {
            *hint = NEXT_STEP;
        }
    }
    hints
}

/// Checks whether the footer should show `key`. A hidden key still works, and then explains why it does not apply.
fn is_key_useful(state: &State, key: &str) -> bool {
    let world = &state.world;
    let pane = state.view.pane;
    let is_real_host = state.setup.source == ScreenSource::Host;
    let has_local_broker = is_real_host && world.broker.is_some();
    let is_stopped = has_local_broker && world.is_broker_down();
    let advice = world.logs.advice();
    match key {
        "R" => {
            let may_need_recovery = is_stopped && advice.is_none_or(|advice| !advice.repairs.is_empty());
            let has_step_to_open = is_real_host && advice.is_some_and(|advice| advice.step_to_open().is_some());
            may_need_recovery || has_step_to_open || HostVerdict::from_state(state).step_key == Some('R')
        }
        "T" | "W" if world.logs.node_kind.is_controller() => false,
        "T" => is_stopped,
        "U" => {
            let has_backup = world.finished_job.as_ref().is_some_and(|job| job.quarantine.is_some());
            is_stopped && has_backup || is_real_host && !world.active_changes.all.is_empty()
        }
        "V" | "W" | "F" => has_local_broker,
        "x" => is_real_host,
        "/" => pane != PaneId::Log || state.view.record_viewer.is_some(),
        _ => true,
    }
}

/// Checks whether the broker's last run or startup has ended with an error that still matters. A recording has no
/// check, and no server log to show.
fn has_logged_failure(state: &State) -> bool {
    let world = state.world_on_screen();
    let last_stop = world.logs.last_stop();
    if !world.logs.has_check() || last_stop.is_some_and(|stop| stop.is_cause_gone) {
        return false;
    }
    let is_out_of_service = world.is_broker_down() || world.logs.crash_loop().is_some();
    let has_died =
        world.startup.as_ref().is_some_and(|startup| matches!(startup.report.end, Some(StartupEnd::Died { .. })));
    has_died || is_out_of_service && last_stop.is_some_and(|stop| stop.is_error)
}
