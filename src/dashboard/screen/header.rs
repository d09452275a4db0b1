//! The header: which broker this is, and the tabs.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Clear, Widget as _};

use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::kit::view::canvas::fill;
use crate::dashboard::kit::view::drawn::{Target, clickable};
use crate::dashboard::kit::view::names::cut_middle;
use crate::dashboard::kit::view::{Theme, cells};
use crate::dashboard::panes::controller::pane_title;
use crate::dashboard::state::login::BrokerLogin;
use crate::dashboard::state::{State, Subject};
use crate::dashboard::verdict::host::broker_state;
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
    let left = identity(state, theme, area.width);
    let right = mode(state, theme, area.width);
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
        let guess = if broker.is_version_guessed { " (guess)" } else { "" };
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
    if let BrokerLogin::InUse(name) = &state.view.broker_login {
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

/// How much the tabs show of the panes that are not in front.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum TabStyle {
    Spaced,
    /// One space separates the tabs, and a title has only its first word.
    Tight,
    KeysOnly,
}

struct Tab {
    pane: PaneId,
    title: &'static str,
    is_in_front: bool,
}

impl Tab {
    fn line(&self, style: TabStyle, theme: &Theme) -> Line<'static> {
        let key = self.pane.digit();
        let title = self.title;
        let first_word = title.split(' ').next().unwrap_or(title);
        if self.is_in_front {
            let title = if style == TabStyle::Tight { first_word } else { title };
            return Line::from(Span::styled(format!(" {key} {title} "), theme.tab));
        }
        let title = match style {
            TabStyle::Spaced => format!("{title} "),
            TabStyle::Tight => first_word.to_owned(),
            TabStyle::KeysOnly => String::new(),
        };
        Line::from(vec![Span::styled(format!(" {key} "), theme.key), Span::styled(title, theme.text)])
    }
}

fn tabs(state: &State) -> Vec<Tab> {
    let tab = |pane| Tab { pane, title: pane_title(pane, state), is_in_front: pane == state.view.pane };
    state.tabs().into_iter().map(tab).collect()
}

/// Draws the tabs. A narrow screen names only the pane in front.
pub(crate) fn render_tabs(state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let tabs = tabs(state);
    let style_within = |width: u16| {
        let fits = |style: &TabStyle| cells(tabs.iter().map(|tab| tab.line(*style, theme).width()).sum()) <= width;
        [TabStyle::Spaced, TabStyle::Tight].into_iter().find(fits)
    };
    // The banner may have put its key at the end of this row. It stays there unless the titles need that space.
    let blank = cells(area.positions().take_while(|at| buf.cell(*at).is_some_and(|cell| cell.symbol() == " ")).count());
    let free = if blank < area.width { blank.saturating_sub(1) } else { blank };
    let style = match (style_within(free), style_within(area.width)) {
        (Some(style), _) => style,
        (None, Some(style)) => {
            Clear.render(area, buf);
            style
        }
        (None, None) => TabStyle::KeysOnly,
    };
    let mut x = area.x;
    for tab in tabs {
        let line = tab.line(style, theme);
        let place = Rect::new(x, area.y, cells(line.width()), 1).intersection(area);
        clickable(place, Target::Act(Action::ShowPane(tab.pane)));
        line.render(place, buf);
        x = place.right();
    }
}
