//! Draws the header: which broker this is, the verdict with the next step, and the tabs.
//!
//! The verdict and the next step are together called the *banner*. It must fit into a few rows.
//!
//! ```text
//!  DO NOT START  Log dir data1 is full.                  D More problems
//! Next: press R to free 1.13 MiB in data1 without losing a record.
//! ```

use crossterm::event::KeyCode;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Clear, Widget as _};

use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::kit::view::canvas::style_row;
use crate::dashboard::kit::view::drawn::{ClickTarget, mark_clickable};
use crate::dashboard::kit::view::names::cut_middle;
use crate::dashboard::kit::view::{Prose, Theme, cells, highlight_keys};
use crate::dashboard::panes::controller::pane_title;
use crate::dashboard::state::session::BrokerLogin;
use crate::dashboard::state::{ScreenSource, State};
use crate::dashboard::verdict::HostVerdict;
use crate::dashboard::verdict::host::broker_state_label;
use crate::dashboard::verdict::reporting::VERDICT_KEY;
use crate::dashboard::verdict::wording::with_dir_labels;
use crate::present::text;

/// A host name is shortened to this before the parts beside it are dropped.
const HOST_WIDTH: u16 = 24;
const LOGIN_WIDTH: u16 = 18;

/// The banner has 3 rows of 78 columns on an 80-column screen. A narrower screen gets more rows for the same text.
const BANNER_ROWS: u16 = 3;
const BANNER_COLUMNS: u16 = 78;

/// A part of the title line. On a narrow screen the highest `drop_order` is dropped first, and 0 never.
struct TitlePart {
    span: Span<'static>,
    drop_order: u8,
}

const MAX_DROP_ORDER: u8 = 5;

fn part(text: impl Into<String>, style: ratatui::style::Style, drop_order: u8) -> TitlePart {
    TitlePart { span: Span::styled(text.into(), style), drop_order }
}

/// Draws the first line: the broker on the left, the mode and the clock on the right.
pub(crate) fn render_title(state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let left = broker_parts(state, theme, area.width);
    let right = mode_parts(state, theme, area.width);
    let line = |parts: &[TitlePart], max_order: u8| -> Line<'static> {
        let kept = parts.iter().filter(|part| part.drop_order <= max_order);
        let spaced = kept.flat_map(|part| [Span::raw(" "), part.span.clone(), Span::raw(" ")]);
        spaced.collect()
    };
    let fits = |&max_order: &u8| cells(line(&left, max_order).width() + line(&right, max_order).width()) <= area.width;
    let max_order = (0..=MAX_DROP_ORDER).rev().find(fits).unwrap_or(0);
    line(&left, max_order).render(area, buf);
    line(&right, max_order).right_aligned().render(area, buf);
    if state.session.is_write_enabled() {
        style_row(buf, area, 0, theme.armed);
    }
}

fn broker_parts(state: &State, theme: &Theme, width: u16) -> Vec<TitlePart> {
    let host = cut_middle(&state.setup.host_name, HOST_WIDTH.max(width / 4));
    let mut parts = vec![part("krescue", theme.key.patch(theme.title), 3)];
    let broker = state.world_on_screen().broker.as_ref();
    parts.push(match broker.and_then(|broker| broker.node_id) {
        Some(id) => part(format!("{} {id} on {host}", state.world_on_screen().logs.node_kind.noun()), theme.title, 1),
        None => part(host, theme.title, 1),
    });
    if let Some(broker) = broker {
        let guess = if broker.is_version_guessed { " (guess)" } else { "" };
        parts.push(part(format!("Kafka {}{guess}", broker.version), theme.text, 5));
    }
    if let Some((label, urgency)) = broker_state_label(state) {
        parts.push(part(label, theme.urgency(urgency), 2));
    }
    parts
}

fn mode_parts(state: &State, theme: &Theme, width: u16) -> Vec<TitlePart> {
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
    parts.push(if state.setup.source == ScreenSource::Recording {
        part("REPLAY", theme.busy, 0)
    } else if state.session.is_write_enabled() {
        part("WRITE ENABLED", theme.armed, 0)
    } else {
        part(if state.session.read_only_reason().is_some() { "READ-ONLY (locked)" } else { "READ-ONLY" }, theme.text, 0)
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

/// Draws the tabs. A narrow screen names only the pane in front.
pub(crate) fn render_tabs(state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let tab = |pane| Tab { pane, title: pane_title(pane, state), is_in_front: pane == state.view.pane };
    let tabs: Vec<Tab> = state.tabs().into_iter().map(tab).collect();
    let style_within = |width: u16| {
        let fits = |style: &TabStyle| cells(tabs.iter().map(|tab| tab.line(*style, theme).width()).sum()) <= width;
        [TabStyle::Spaced, TabStyle::Tight].into_iter().find(fits)
    };
    // The banner may have put "D More" at the end of this row. It stays there unless the titles need that space.
    let blank = cells(area.positions().take_while(|at| buf.cell(*at).is_some_and(|cell| cell.symbol() == " ")).count());
    let width_before_hint = if blank < area.width { blank.saturating_sub(1) } else { blank };
    let style = match (style_within(width_before_hint), style_within(area.width)) {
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
        mark_clickable(place, ClickTarget::Action(Action::ShowPane(tab.pane)));
        line.render(place, buf);
        x = place.right();
    }
}

/// Returns the rows that the header keeps for the banner. They do not depend on its text, so the panes never move.
pub(crate) fn banner_rows(width: u16) -> u16 {
    BANNER_ROWS.max(BANNER_ROWS * BANNER_COLUMNS / width.max(1))
}

/// The verdict and the next step, fitted into the rows of the header.
pub(crate) struct Banner {
    reason: Prose,
    step: Prose,
    /// The "D More" hint, if the banner leaves something out.
    more_hint: Option<Line<'static>>,
}

impl Banner {
    /// Lays out the banner for a screen whose text covers `screen`. A narrower screen gives it more rows.
    pub(crate) fn new(state: &State, theme: &Theme, screen: Rect) -> Self {
        let width = screen.width.max(1);
        let rows = banner_rows(width);
        let shorten = |text: &str| with_short_names(&with_dir_labels(state.world_on_screen(), text), width);
        let mut verdict = HostVerdict::from_state(state);
        // A step with the key R only opens a plan. Other steps may hold a command, which needs whole paths and names.
        if verdict.step_key == Some('R') {
            verdict.step_text = shorten(&verdict.step_text);
        }
        let mut step = fit_step(&verdict.step_text, verdict.step_key, theme, width, rows - 1);
        if !verdict.step_remark.is_empty() {
            let with_remark =
                step_prose(&format!("{} {}", verdict.step_text, verdict.step_remark), verdict.step_key, theme);
            if with_remark.height(width) == step.height(width) {
                step = with_remark;
            }
        }

        let reason_rows = rows.saturating_sub(step.height(width)).max(1);
        let badge = Span::styled(format!(" {} ", verdict.label), Theme::badge(theme.urgency(verdict.urgency)));
        let reason = |text: &str| {
            let mut prose = Prose::default();
            prose.line(vec![badge.clone(), Span::styled(format!(" {text}"), theme.title)]);
            prose
        };
        let fitted_reason = fit_reason(&shorten(&verdict.brief_reason), reason_rows, |text| reason(text).height(width));
        let label = if verdict.has_more_problems {
            Span::styled(" More problems", theme.danger)
        } else {
            Span::styled(" More", theme.text)
        };
        let key = Span::styled(VERDICT_KEY.to_string(), theme.key.patch(theme.title));
        let omits_something = verdict.has_more_problems || fitted_reason != verdict.full_reason();
        Self { reason: reason(&fitted_reason), step, more_hint: omits_something.then(|| Line::from(vec![key, label])) }
    }

    /// Leaves only the verdict, because the keys of the step do not work in a dialog.
    pub(crate) fn without_keys(self) -> Self {
        Self { step: Prose::default(), more_hint: None, ..self }
    }

    pub(crate) fn height(&self, width: u16) -> u16 {
        self.reason.height(width) + self.step.height(width)
    }

    /// Draws the text and returns the area below it.
    pub(crate) fn render(&self, area: Rect, buf: &mut Buffer) -> Rect {
        let rest = self.reason.render(area, buf);
        self.step.render(rest, buf)
    }

    /// Draws the "D More" hint at the right end of the first row with room: that of the reason, the step or the tabs.
    pub(crate) fn render_more_hint(&self, area: Rect, buf: &mut Buffer) {
        let Some(more) = &self.more_hint else { return };
        let width = cells(more.width() + 2).min(area.width);
        let height = self.height(area.width);
        let ends = [self.reason.height(area.width), height, height + 1];
        let places = ends.map(|end| Rect::new(area.right() - width, area.y + end - 1, width, 1).intersection(area));
        let is_blank = |place: &Rect| place.positions().all(|at| buf.cell(at).is_some_and(|cell| cell.symbol() == " "));
        if let Some(place) = places.into_iter().find(is_blank) {
            mark_clickable(place, ClickTarget::Key(KeyCode::Char(VERDICT_KEY)));
            more.clone().right_aligned().render(place, buf);
        }
    }
}

/// Returns the beginnings of `text` that end before a `separator`, longest first.
fn prefixes_before<'a>(text: &'a str, separator: &'a str) -> impl Iterator<Item = &'a str> {
    text.rmatch_indices(separator).filter_map(move |(at, _)| text.get(..at))
}

/// Formats `text` as the `Next:` line. A click on it presses `key`, or else shows the whole verdict.
fn step_prose(text: &str, key: Option<char>, theme: &Theme) -> Prose {
    let mut prose = Prose::default();
    prose.hanging(vec![Span::styled("Next: ", theme.title)], highlight_keys(text, theme));
    prose.clickable(ClickTarget::Key(KeyCode::Char(key.unwrap_or(VERDICT_KEY))));
    prose
}

/// Returns the `Next:` text in at most `rows` rows. A longer one ends at a sentence or a clause and points to the key
/// that shows the rest. It is never cut elsewhere, because half a command could do harm.
fn fit_step(text: &str, key: Option<char>, theme: &Theme, width: u16, rows: u16) -> Prose {
    if text.is_empty() {
        return Prose::default();
    }
    let step = |text: &str| step_prose(text, key, theme);
    let opens_plan = key == Some('R');
    let mut beginnings: Vec<_> = prefixes_before(text, ". ").chain(prefixes_before(text, ": ").last()).collect();
    // A clause about what the step deletes may be dropped too, because the plan that R opens repeats it.
    if opens_plan {
        beginnings.extend(prefixes_before(text, ", which ").chain(prefixes_before(text, ", beyond which ")));
    }
    let shortened = beginnings.into_iter().map(|part| step(&format!("{part}. Press {VERDICT_KEY} for the rest.")));
    // The plan that the key opens repeats a remark in brackets.
    let without_remark = if opens_plan && text.ends_with(").") { prefixes_before(text, " (").next() } else { None };
    let fitting = std::iter::once(step(text))
        .chain(without_remark.map(|part| step(&format!("{part}."))))
        .chain(shortened)
        .find(|prose| prose.height(width) <= rows);
    fitting.unwrap_or_else(|| step(&format!("press {VERDICT_KEY} to read the step.")))
}

/// Returns the sentences that fit into `rows`. If they leave a row empty, the next sentence begins there.
fn fit_reason(text: &str, rows: u16, height: impl Fn(&str) -> u16) -> String {
    if height(text) <= rows {
        return text.to_owned();
    }
    let mut sentences = prefixes_before(text, ". ").map(|beginning| format!("{beginning}."));
    let mut words = prefixes_before(text, " ").map(|beginning| format!("{beginning} …"));
    sentences
        .find(|candidate| height(candidate) == rows)
        .or_else(|| words.find(|candidate| height(candidate) <= rows))
        .unwrap_or_default()
}

/// Shortens each name to two fifths of a row of `width` cells, and each path to three fifths.
fn with_short_names(text: &str, width: u16) -> String {
    let shorten = |word: &str| {
        let (name, end) = word.split_at(word.trim_end_matches([' ', '.', ',', ':']).len());
        let fifths = if name.contains('/') { 3 } else { 2 };
        format!("{}{end}", cut_middle(name, width.max(BANNER_COLUMNS).div_ceil(5) * fifths))
    };
    text.split_inclusive(' ').map(shorten).collect()
}
