//! The form that frees space.
//!
//! ```text
//! ┌ Free space on data1 ─────────────────────────────────────────── No data loss ┐
//! │   Volume   ‹ data1 ›  100% used, 0 B free of 1.75 TiB                        │
//! │ › Amount   50 GiB▏                                                           │
//! │   Backup   ‹ keep a copy ›  Stale files are deleted without a copy.          │
//! │                                                                              │
//! │           FREES  RISK          WHAT               WHERE                      │
//! │   [x]  71.0 GiB  No data loss  deleted partition  old-3.3f0c…-delete         │
//! │   [ ]  46.0 GiB  DATA LOSS     46 oldest segments clicks-3                   │
//! │                                                                              │
//! │ Frees 71.0 GiB. No record is lost.                                           │
//! │ Enter Review the plan  ↑↓ Move  Esc Cancel                                   │
//! └──────────────────────────────────────────────────────────────────────────────┘
//! ```

use crossterm::event::{KeyCode, KeyEvent};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Span;

use crate::app::action::FormKind;
use crate::app::state::free_space::{AfterRead, CANCEL, FreeFocus};
use crate::app::state::{FreeDialog, FreeStage, State, row_of};
use crate::app::{Action, volume_pane};
use crate::plan::Class;
use crate::plan::cleanup::DeletionCost;
use crate::plan::volumes::DirState;
use crate::present::cleanup::offer::{FreeLine, FreeOffer};
use crate::present::cleanup::request::Copies;
use crate::present::confirm::class_word;
use crate::present::facts::Presence;
use crate::present::{cleanup as words, text};
use crate::tui::canvas::{cut_middle, width};
use crate::tui::keymap;
use crate::tui::kit::{Dialog, Prose, field_spans};
use crate::tui::pane::KeyHint;
use crate::tui::theme::Theme;

const MAX_WIDTH: u16 = 116;
/// The rows that a page key moves.
const PAGE: u16 = 10;
/// The rows of the screen that are not used for the lines of the offer.
const OTHER_ROWS: u16 = 19;
/// A name is not shortened below this width. A row that is then too long wraps.
const MIN_NAME_WIDTH: u16 = 12;

/// Returns the action of a key.
pub(super) fn on_key(dialog: &FreeDialog, key: KeyEvent) -> Option<Action> {
    let moves = || keymap::find(&keymap::MOVES, key, PAGE);
    match key.code {
        KeyCode::Esc => Some(Action::Choose(CANCEL)),
        KeyCode::Char('W') => Some(Action::OpenForm(FormKind::Retention)),
        KeyCode::Up | KeyCode::Down | KeyCode::PageUp | KeyCode::PageDown => moves(),
        KeyCode::Enter | KeyCode::Tab | KeyCode::BackTab => keymap::edit(key),
        _ if dialog.fields.focus == FreeFocus::Amount => keymap::edit(key),
        KeyCode::Left => Some(Action::Choose('-')),
        KeyCode::Right => Some(Action::Choose('+')),
        KeyCode::Char(letter) if !matches!(letter, 'g' | 'G') => Some(Action::Choose(letter)),
        _ => moves(),
    }
}

/// Draws the form over `screen`.
pub(super) fn render(
    form: &FreeDialog,
    state: &State,
    theme: &Theme,
    screen: Rect,
    buf: &mut Buffer,
) {
    let mut page = Page {
        dialog: Dialog::new("Free space", MAX_WIDTH),
        form,
        state,
        theme,
    };
    page.fields();
    if let Some(offer) = form.offer() {
        page.lines(screen);
        page.details();
        page.notes(offer);
        page.effect(offer);
    } else if form.stage == FreeStage::Looking || form.error.is_none() {
        let text = match form.next {
            AfterRead::Show => {
                "Looking for stale files and old segments. You can already type the amount."
            }
            AfterRead::Plan => "Looking for stale files and old segments. The plan opens next.",
        };
        page.dialog.body.blank().text(text, theme.busy);
    }
    page.problems();
    let mut dialog = page.dialog;
    let risk = |class| Span::styled(class_word(Some(class)), risk_style(class, theme));
    dialog.badge = form.class().map(risk);
    dialog.border = (form.class() == Some(Class::C)).then_some(theme.danger);
    dialog.keys = key_hints(form.fields.focus);
    dialog.render(theme, screen, buf);
}

fn key_hints(focus: FreeFocus) -> Vec<KeyHint> {
    let mut keys = vec![("Enter", "Review the plan"), ("↑↓", "Move")];
    match focus {
        FreeFocus::Volume | FreeFocus::Backup => keys.push(("←→", "Change")),
        FreeFocus::Amount => keys.push(("Tab", "Next part")),
        FreeFocus::Lines => keys.extend([("Space", "Select"), ("←→", "Segments")]),
        FreeFocus::Note(_) => keys.push(("r", "Update for this amount")),
    }
    keys.push(("Esc", "Cancel"));
    keys.into_iter()
        .map(|(key, label)| KeyHint::new(key, label))
        .collect()
}

fn risk_style(class: Class, theme: &Theme) -> Style {
    match class {
        Class::A => theme.good,
        Class::B => theme.warn,
        Class::C => theme.danger,
    }
}

/// Returns a risk in few enough words for a column.
fn short_risk(class: Class) -> &'static str {
    match class {
        Class::A => "no data loss",
        Class::B => "same as Kafka",
        Class::C => "DATA LOSS",
    }
}

/// The dialog while it is filled.
struct Page<'a> {
    dialog: Dialog,
    form: &'a FreeDialog,
    state: &'a State,
    theme: &'a Theme,
}

impl Page<'_> {
    fn cursor(&self, has_focus: bool) -> Span<'static> {
        let style = self.theme.key.patch(self.theme.title);
        Span::styled(if has_focus { "› " } else { "  " }, style)
    }

    /// Adds a labelled paragraph, and scrolls to it if it has the focus.
    fn entry(&mut self, label: &str, has_focus: bool, body: Vec<Span<'static>>) {
        let style = if has_focus {
            self.theme.title
        } else {
            self.theme.dim
        };
        let prefix = vec![
            self.cursor(has_focus),
            Span::styled(format!("{label:<10}"), style),
        ];
        if has_focus {
            self.dialog.keep_visible = Some(self.dialog.body.len());
        }
        self.dialog.body.hanging(prefix, body);
    }

    fn choice(&self, value: &str, field: FreeFocus) -> Span<'static> {
        let has_focus = self.form.fields.focus == field;
        let style = if has_focus {
            self.theme.selected
        } else {
            self.theme.title
        };
        Span::styled(format!("‹ {value} ›"), style)
    }

    fn fields(&mut self) {
        let (form, theme) = (self.form, self.theme);
        let focus = form.fields.focus;
        self.entry("Volume", focus == FreeFocus::Volume, self.volume());
        let mut amount = field_spans(&form.fields.amount, focus == FreeFocus::Amount, theme);
        if focus == FreeFocus::Amount {
            let hint = "  type to replace it, such as 500k or 1.5 GiB";
            amount.push(Span::styled(hint, theme.dim));
        }
        self.entry("Amount", focus == FreeFocus::Amount, amount);
        self.entry("Backup", focus == FreeFocus::Backup, self.backup());
    }

    fn volume(&self) -> Vec<Span<'static>> {
        let (world, dir) = (&self.state.world, &self.form.dir);
        let row = world
            .volumes
            .as_ref()
            .and_then(|it| row_of(&it.report, dir));
        let name = match row {
            Some(row) => volume_pane::volume_label(world, row),
            None if dir.as_os_str().is_empty() => "not known yet".to_owned(),
            None => volume_pane::label(world, dir),
        };
        let usage = row.and_then(|row| row.facts.space).map(|space| {
            let (free, total) = (text::bytes(space.free), text::bytes(space.total));
            Span::raw(format!(
                "  {}% used, {free} free of {total}",
                space.used_percent()
            ))
        });
        let name = self.choice(&name, FreeFocus::Volume);
        std::iter::once(name).chain(usage).collect()
    }

    fn backup(&self) -> Vec<Span<'static>> {
        let (form, theme) = (self.form, self.theme);
        let quarantine = form.fields.candidates.as_ref().map(|it| &it.quarantine);
        let (text, style) = match (form.copies, form.offer()) {
            (Copies::None, _) => ("Deleted files are gone for good.", theme.danger),
            (Copies::Kept, None) => ("", theme.text),
            _ if form.class() == Some(Class::A) => {
                ("Stale files are deleted without a copy.", theme.text)
            }
            _ if quarantine.is_some_and(Option::is_none) => {
                ("Not possible: there is no quarantine.", theme.warn)
            }
            (Copies::Kept, Some(offer)) if offer.copies_here => (
                "Not possible: the quarantine is on this volume.",
                theme.warn,
            ),
            (Copies::Kept, Some(_)) => {
                ("Segments are saved, so that you can undo this.", theme.text)
            }
        };
        let value = match form.copies {
            Copies::Kept if form.class() == Some(Class::A) => "not needed",
            Copies::Kept => "keep a copy",
            Copies::None => "keep no copy",
        };
        let value = self.choice(value, FreeFocus::Backup);
        vec![value, Span::styled(format!("  {text}"), style)]
    }

    /// Adds the lines around the cursor as a table.
    fn lines(&mut self, screen: Rect) {
        let (form, theme) = (self.form, self.theme);
        self.dialog.body.blank();
        if form.lines.is_empty() {
            let text = "  There is nothing on this volume that krescue can delete.";
            self.dialog.body.text(text, theme.warn);
            return;
        }
        let rows = usize::from(screen.height.saturating_sub(OTHER_ROWS).clamp(5, 14));
        let first = (form.cursor + 1).saturating_sub(rows);
        let header = format!("{:>14}  {:<13}  {:<18}  WHERE", "FREES", "RISK", "WHAT");
        self.dialog.body.text(header, theme.heading());
        let available = self.dialog.inner_width(screen);
        for (index, line) in form.lines.iter().enumerate().skip(first).take(rows) {
            let has_focus = form.fields.focus == FreeFocus::Lines && index == form.cursor;
            let row = self.row(line, has_focus, available);
            self.dialog.body.line(row);
        }
        let after = form.lines.get(first + rows..).unwrap_or_default();
        if !after.is_empty() {
            let selected = after.iter().filter(|line| line.marked > 0).count();
            let text = format!("      ↓ {} more, {selected} of them selected", after.len());
            self.dialog.body.text(text, theme.text);
        }
    }

    fn row(&self, line: &FreeLine, has_focus: bool, available: u16) -> Vec<Span<'static>> {
        let theme = self.theme;
        let (check, bytes, style) = match line.marked {
            0 => ("[ ]", line.whole(), theme.text),
            _ => ("[x]", line.freed(), theme.title),
        };
        let class = line.cost.class();
        let mut spans = vec![
            self.cursor(has_focus),
            Span::styled(check, if has_focus { theme.selected } else { theme.key }),
            Span::styled(format!("{:>9}  ", text::bytes(bytes)), style),
            Span::styled(
                format!("{:<15}", short_risk(class)),
                risk_style(class, theme),
            ),
            Span::raw(format!("{:<18}  ", words::contents(line))),
        ];
        let used = spans.iter().map(|it| width(&it.content)).sum::<u16>();
        let name_width = available.saturating_sub(used).max(MIN_NAME_WIDTH);
        let name = cut_middle(&words::short_dir(&line.dir_name), name_width);
        spans.push(Span::styled(name, style));
        spans
    }

    /// Adds what deleting the line under the cursor does.
    fn details(&mut self) {
        let (form, theme) = (self.form, self.theme);
        let line = form.lines.get(form.cursor);
        let Some(line) = line.filter(|_| form.fields.focus == FreeFocus::Lines) else {
            return;
        };
        let loses_records = line.cost == DeletionCost::Records && line.marked > 0;
        let style = if loses_records {
            theme.danger
        } else {
            theme.text
        };
        let loses = format!("{}: {}", line.dir_name, words::loses(line));
        let mut facts = vec![("Loses", loses, style)];
        if let Some(groups) = words::groups(line) {
            let replicas = line.elsewhere.as_deref();
            let replicas = replicas.unwrap_or("unknown, because this host has no metadata");
            facts.push(("Replicas", replicas.to_owned(), theme.text));
            facts.push(("Consumers", groups, theme.text));
        }
        facts.push(("After", words::startup_effect(line), theme.text));
        for (label, text, style) in facts {
            self.dialog.keep_visible = Some(self.dialog.body.len());
            self.entry(label, false, vec![Span::styled(text, style)]);
        }
    }

    fn notes(&mut self, offer: &FreeOffer) {
        self.dialog.body.blank();
        for (index, note) in words::notes(offer).into_iter().enumerate() {
            let has_focus = self.form.fields.focus == FreeFocus::Note(index);
            self.entry(note.label, has_focus, vec![Span::raw(note.text)]);
            if let Some(command) = note.command {
                if has_focus {
                    self.dialog.keep_visible = Some(self.dialog.body.len());
                }
                self.entry("", false, vec![Span::styled(command, self.theme.key)]);
            }
        }
    }

    /// Pins what the selection frees and loses.
    fn effect(&mut self, offer: &FreeOffer) {
        let (form, theme) = (self.form, self.theme);
        let pinned: &mut Prose = &mut self.dialog.pinned;
        let Some(class) = form.class() else {
            if form.error.is_none() && !form.lines.is_empty() {
                pinned.text("Type an amount to see what would be deleted.", theme.title);
            }
            return;
        };
        let freed = form.freed();
        let loss = match class {
            Class::A => "No record is deleted.".to_owned(),
            Class::B => "Only records past retention are deleted.".to_owned(),
            Class::C => format!("{} of valid records are lost.", text::bytes(form.lost())),
        };
        let mut spans = vec![
            Span::styled(format!("Frees {}. ", text::bytes(freed)), theme.title),
            Span::styled(loss, risk_style(class, theme)),
        ];
        if freed < offer.target {
            let short = text::bytes(offer.target - freed);
            spans.push(Span::styled(
                format!(" That is {short} less than the amount."),
                theme.warn,
            ));
        }
        pinned.line(spans);
        if let Some(missing) = words::still_missing(offer, freed) {
            pinned.text(format!("{missing}."), theme.warn);
        }
    }

    /// Pins why the selection cannot be planned or applied.
    fn problems(&mut self) {
        let pinned = &mut self.dialog.pinned;
        if let Some(error) = &self.form.error {
            pinned.text(error.clone(), self.theme.warn);
        }
        let world = &self.state.world;
        let row = world
            .volumes
            .as_ref()
            .and_then(|it| row_of(&it.report, &self.form.dir));
        let full = world.logs.advice().and_then(|it| it.full_dir.as_ref());
        // krescue can clean up an offline log dir of a running broker, and retention cannot.
        let is_offline = row.is_some_and(|it| it.state == DirState::Offline)
            || full.is_some_and(|it| it.path == self.form.dir && !it.is_served);
        if matches!(world.presence(), Some(Presence::Running { .. })) && !is_offline {
            let text = "The broker is running, so krescue does not delete its files. Press W to lower a \
                        topic's retention, and the broker deletes the old segments itself. Or stop the \
                        broker and apply this selection then.";
            pinned.text(text, self.theme.warn);
        } else if self.form.backup_frees_nothing() {
            let text = "A copy on the same volume frees nothing. Set Backup to \"keep no copy\", or \
                        start krescue with KRESCUE_QUARANTINE=DIR on another volume.";
            pinned.text(text, self.theme.warn);
        }
    }
}
