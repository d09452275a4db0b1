//! The header: which broker this is, and the tabs.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};
use ratatui::widgets::Widget as _;

use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::kit::view::canvas::fill;
use crate::dashboard::kit::view::drawn::{Target, clickable};
use crate::dashboard::kit::view::names::cut_middle;
use crate::dashboard::kit::view::{Theme, cells};
use crate::dashboard::panes::controller::pane_title;
use crate::dashboard::state::login::BrokerLogin;
use crate::dashboard::state::{State, Subject};
use crate::dashboard::verdict::host::broker_state;
use crate::plan::version_source::is_guessed;
use crate::present::text;

/// A host name is shortened to this before the parts beside it are dropped.
const HOST_WIDTH: u16 = 24;
/// The same for the name in the broker's login.
const LOGIN_WIDTH: u16 = 18;

/// A part of the title line. On a narrow screen the highest `drop_order` is dropped first, and 0 never.
struct Part {
    span: Span<'static>,
    drop_order: u8,
}

fn part(text: impl Into<String>, style: ratatui::style::Style, drop_order: u8) -> Part {
    let span = Span::styled(text.into(), style);
    Part { span, drop_order }
}

/// Draws the first line: the broker on the left, the mode and the clock on the right.
pub(crate) fn render_title(state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let (left, right) = (identity(state, theme, area.width), mode(state, theme, area.width));
    let line = |parts: &[Part], keep: u8| -> Line<'static> {
        let kept = parts.iter().filter(|part| part.drop_order <= keep);
        let spaced = kept.flat_map(|part| [Span::raw(" "), part.span.clone(), Span::raw(" ")]);
        spaced.collect()
    };
    let fits = |&keep: &u8| cells(line(&left, keep).width() + line(&right, keep).width()) <= area.width;
    let keep = (0..=5).rev().find(fits).unwrap_or(0);
    line(&left, keep).render(area, buf);
    line(&right, keep).right_aligned().render(area, buf);
    if state.session.is_armed() {
        fill(buf, area, 0, theme.armed);
    }
}

fn identity(state: &State, theme: &Theme, width: u16) -> Vec<Part> {
    let host = cut_middle(&state.setup.host, HOST_WIDTH.max(width / 4));
    let mut parts = vec![part("krescue", theme.key.patch(theme.title), 3)];
    let broker = state.shown().broker.as_ref();
    parts.push(match broker.and_then(|broker| broker.node_id) {
        Some(id) => part(format!("{} {id} on {host}", state.shown().logs.node_kind.noun()), theme.title, 1),
        None => part(host, theme.title, 1),
    });
    if let Some(broker) = broker {
        let guess = if is_guessed(&broker.version_source) { " (guess)" } else { "" };
        parts.push(part(format!("Kafka {}{guess}", broker.version), theme.text, 5));
    }
    if let Some((label, urgency)) = broker_state(state) {
        parts.push(part(label, theme.urgency(urgency), 2));
    }
    parts
}

fn mode(state: &State, theme: &Theme, width: u16) -> Vec<Part> {
    let clock = |at| text::clock(at, &state.setup.zone);
    let mut parts = Vec::new();
    if let Some(frozen) = &state.frozen {
        parts.push(part(format!("FROZEN at {}", clock(frozen.since)), theme.warn, 0));
    }
    // A temporary setting on the cluster must be restored, whatever else the screen shows.
    if state.emergency_settings().next().is_some() {
        parts.push(part("EMERGENCY SETTING", theme.warn, 0));
    }
    if let BrokerLogin::InUse(name) = &state.view.dialogs.broker_login {
        parts.push(part(format!("as {}", cut_middle(name, LOGIN_WIDTH.max(width / 5))), theme.warn, 0));
    }
    parts.push(match state.session.forbidden() {
        _ if state.setup.subject == Subject::Recording => part("REPLAY", theme.busy, 0),
        _ if state.session.is_armed() => part("WRITE ENABLED", theme.armed, 0),
        Some(_) => part("READ-ONLY (locked)", theme.text, 0),
        None => part("READ-ONLY", theme.text, 0),
    });
    parts.push(part(clock(state.now), theme.text, 4));
    parts
}

/// Draws the tabs. A narrow screen names only the pane in front.
pub(crate) fn render_tabs(state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let tabs = |names_all: bool| {
        let tab = |pane: PaneId| {
            let (digit, title) = (pane.digit(), pane_title(pane, state));
            if pane == state.view.pane {
                vec![Span::styled(format!(" {digit} {title} "), theme.tab)]
            } else {
                let title = if names_all { format!("{title} ") } else { String::new() };
                let digit = Span::styled(format!(" {digit} "), theme.key);
                vec![digit, Span::styled(title, theme.text)]
            }
        };
        let panes = state.tabs().into_iter();
        panes.map(|pane| (pane, Line::from(tab(pane)))).collect::<Vec<_>>()
    };
    let full_width: usize = tabs(true).iter().map(|(_, tab)| tab.width()).sum();
    let mut x = area.x;
    for (pane, tab) in tabs(cells(full_width) <= area.width) {
        let place = Rect::new(x, area.y, cells(tab.width()), 1).intersection(area);
        clickable(place, Target::Act(Action::ShowPane(pane)));
        tab.render(place, buf);
        x = place.right();
    }
}
