//! Draws the footer: a notice or a hint, and the keys of the pane in front.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use ratatui::widgets::Widget as _;

use super::mentions::first_key;
use crate::dashboard::action::PaneId;
use crate::dashboard::kit::view::drawn::ClickTarget;
use crate::dashboard::kit::view::{KeyHint, NEXT_STEP, Prose, Theme, clickable_keys, key_lines, with_keys};
use crate::dashboard::state::{ScreenSource, State};
use crate::dashboard::verdict::HostVerdict;
use crate::observe::server_log::StartupEnd;

/// The keys that follow those of the pane as far as they fit, most useful first.
const GLOBAL: [KeyHint; 8] = [
    KeyHint::new("R", "Recover"),
    KeyHint::new("U", "Undo"),
    KeyHint::new("T", "Truncate"),
    KeyHint::new("W", "Retention"),
    KeyHint::new("F", "Free space"),
    KeyHint::new("x", "Actions"),
    KeyHint::new("/", "Filter"),
    KeyHint::new(":", "Command"),
];
/// The keys that end every footer.
const ALWAYS: [KeyHint; 2] = [KeyHint::new("?", "Help"), KeyHint::new("q", "Quit")];

/// Returns the text above the keys: the newest notice, and the hint.
pub(crate) fn message(state: &State, theme: &Theme) -> Prose {
    let mut text = Prose::default();
    let view = &state.view;
    let is_pane_in_front = view.overlays.is_empty() && view.viewer.is_none();
    // `hint` describes the host as it was when the dashboard opened, so a finished job replaces it.
    let hint = match state.world.ended {
        None if view.notice.is_some() => None,
        None => view.hint.as_ref(),
        Some(_) => view.hint_after_job.as_ref(),
    };
    let clickable = |text: &mut Prose, shown: &str| {
        if let Some(key) = first_key(shown) {
            text.clickable(ClickTarget::Key(key));
        }
    };
    if let Some(notice) = &view.notice {
        clickable(text.text(&notice.text, theme.level(notice.level)), &notice.text);
    }
    if is_pane_in_front && let Some(hint) = hint {
        let mark = Span::styled("▸ ", theme.marked);
        clickable(text.hanging(vec![mark], with_keys(hint, theme)), hint);
    }
    text
}

/// Draws one line of key hints: the pane's own, then the global ones that apply now, then `ALWAYS`. Hints before
/// `ALWAYS` are dropped from the end until the line fits. An open dialog shows its own keys instead.
pub(crate) fn render_keys(state: &State, of_pane: &[KeyHint], theme: &Theme, area: Rect, buf: &mut Buffer) {
    if !state.view.overlays.is_empty() {
        return;
    }
    let viewer = state.view.viewer.as_ref();
    if viewer.is_some_and(|viewer| viewer.input.is_some()) {
        for line in key_lines(of_pane, area.width, theme).into_iter().take(1) {
            clickable_keys(&line, area);
            line.render(area, buf);
        }
        return;
    }
    let is_new = |hint: &KeyHint| of_pane.iter().all(|other| other.key != hint.key);
    let mut optional = of_pane.to_vec();
    optional.extend(GLOBAL.into_iter().filter(is_new));
    if state.can_start_and_stop() {
        let last_stop = state.shown().logs.report().and_then(|report| report.last_stop.as_ref());
        // While the next step is a repair, the key that starts or stops the broker goes after the repair keys.
        let after_repairs = optional.iter().rposition(|hint| matches!(hint.key, "T" | "W" | "F")).map(|at| at + 1);
        let place = match after_repairs {
            Some(place) if HostVerdict::of(state).key == Some('R') => place.max(of_pane.len()),
            _ => of_pane.len(),
        };
        let is_stopped = state.world.is_broker_down() && last_stop.is_none_or(|stop| !stop.series.is_restarting);
        optional.insert(place, if is_stopped { KeyHint::new("B", "Start") } else { KeyHint::new("H", "Stop") });
    }
    if has_logged_failure(state) && state.view.pane != PaneId::KafkaLog {
        optional.insert(0, KeyHint::new("8", "Kafka's error"));
    }
    optional.retain(|hint| can_apply(state, hint.key));
    let advice = state.shown().logs.advice();
    // If the recommended step is a plan other than a recovery, R is labelled "Next step" instead of "Recover".
    if advice.is_some_and(|advice| advice.opens().is_some() && !advice.is_recovery) {
        for hint in optional.iter_mut().filter(|hint| hint.key == NEXT_STEP.key) {
            *hint = NEXT_STEP;
        }
    }
    let layout = |count: usize| {
        let hints: Vec<_> = optional.iter().take(count).chain(&ALWAYS).copied().collect();
        key_lines(&hints, area.width, theme)
    };
    let mut layouts = (0..=optional.len()).rev().map(layout);
    if let Some(line) = layouts.find(|lines| lines.len() == 1).and_then(|mut lines| lines.pop()) {
        clickable_keys(&line, area);
        line.render(area, buf);
    }
    if state.session.is_armed() {
        buf.set_style(area, theme.armed);
    }
}

/// Checks whether the footer should show `key`. A hidden key still works, and then explains why it does not apply.
fn can_apply(state: &State, key: &str) -> bool {
    let world = &state.world;
    let pane = state.view.pane;
    let is_live = state.setup.subject == ScreenSource::Host;
    let is_host = is_live && world.broker.is_some();
    let is_stopped = is_host && world.is_broker_down();
    let advice = world.logs.advice();
    match key {
        "R" => {
            is_stopped && advice.is_none_or(|advice| !advice.repairs.is_empty())
                || is_live && advice.is_some_and(|advice| advice.opens().is_some())
                || HostVerdict::of(state).key == Some('R')
        }
        "T" | "W" if world.logs.node_kind.is_controller() => false,
        "T" => is_stopped,
        "U" => {
            let has_backup = world.ended.as_ref().is_some_and(|job| job.quarantine.is_some());
            is_stopped && has_backup || is_live && !world.changes.all.is_empty()
        }
        "V" | "W" | "F" => is_host,
        "x" => is_live,
        "/" => pane != PaneId::Log || state.view.viewer.is_some(),
        _ => true,
    }
}

/// Checks whether the broker's last run or startup has ended with an error that still matters.
fn has_logged_failure(state: &State) -> bool {
    let world = state.shown();
    let last_stop = world.logs.last_stop();
    if !world.logs.has_check() || last_stop.is_some_and(|stop| stop.is_cause_gone) {
        return false;
    }
    let is_down = world.is_broker_down();
    let has_died =
        world.startup.as_ref().is_some_and(|startup| matches!(startup.report.end, Some(StartupEnd::Died { .. })));
    has_died || (is_down || world.logs.crash_loop().is_some()) && last_stop.is_some_and(|stop| stop.is_error)
}
