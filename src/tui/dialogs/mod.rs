//! The dialogs: which action each key asks for, and how each dialog is drawn.

mod command;
mod free_space;
mod future;
mod help;
mod keys;
mod lists;
mod next_step;
mod plan;
mod recover;
mod retention;
mod service;
mod truncate;

pub(super) use keys::on_key;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Span;
use tui_input::Input;

use crate::app::plan_text::PlanLine;
use crate::app::state::forms::OpenForm;
use crate::app::state::{Overlay, State, WorkKind};
use crate::present::text::capitalized;

use super::canvas::{cut_middle, width};
use super::chrome::header::with_keys;
use super::keymap::Binding;
use super::kit::{Dialog, Prose, cells};
use super::pane::KeyHint;
use super::theme::Theme;

const CANCEL: KeyHint = KeyHint::new("Esc", "Cancel");
const BACK: KeyHint = KeyHint::new("Esc", "Back");
const CLOSE: KeyHint = KeyHint::new("Esc", "Close");
const CHOOSE: KeyHint = KeyHint::new("↑↓", "Choose");

/// Draws a dialog over the panes in `screen`. A loss that does not fit there also gets the verdict's lines, in `tall`.
pub(super) fn render(
    overlay: &Overlay,
    state: &State,
    theme: &Theme,
    bindings: &[&Binding],
    (screen, tall): (Rect, Rect),
    buf: &mut Buffer,
) {
    if is_covered(overlay, state) {
        return;
    }
    let dialog = match overlay {
        Overlay::FreeSpace(dialog) => {
            return free_space::render(dialog, state, theme, (screen, tall), buf);
        }
        Overlay::WhatIf => return retention::render(state, theme, screen, buf),
        Overlay::Chooser { cursor } => lists::brokers(&state.world.choices, *cursor, theme),
        Overlay::Help { input, scroll } => help::dialog(input, *scroll, bindings, state, theme),
        Overlay::Command(line) => command::command(line, theme),
        Overlay::Filter { input, .. } => command::filter(input, state, theme),
        Overlay::Acts { items, cursor, refused } => {
            lists::actions((items, *cursor), refused.as_deref(), state, theme, screen)
        }
        Overlay::Kept { items, cursor, refused } => {
            let mut dialog = lists::applied_plans(items, *cursor, state, theme, screen);
            if let Some(why) = refused {
                dialog.pinned.text(why, theme.warn);
            }
            dialog
        }
        Overlay::Plan(dialog) => plan::offline(dialog, state, theme),
        Overlay::Live(dialog) => plan::live(dialog, state, theme),
        Overlay::Form(form) => match &form.0 {
            OpenForm::Planning => recover::planning(state, theme, screen),
            OpenForm::Recover(form) => recover::dialog(form, state, theme, screen),
            OpenForm::Truncate(form) => truncate::dialog(form, state, theme),
            OpenForm::Version(form) => next_step::version(form, state, theme),
            OpenForm::Service(form) => service::dialog(form, state, theme),
            OpenForm::Commands(page) => command::commands(page, theme),
            OpenForm::Refused(refused) => next_step::refused(refused, theme),
        },
        Overlay::Quit => quit(state, theme),
        Overlay::Lines { title, lines, scroll } => viewer(title, lines, *scroll, theme),
    };
    if dialog.fits(theme, screen) {
        dialog.render(theme, screen, buf);
    } else {
        dialog.render(theme, tall, buf);
    }
}

/// Checks whether a later dialog takes the place of this one. The command line leaves the dialog below it visible.
fn is_covered(overlay: &Overlay, state: &State) -> bool {
    let later = state.view.overlays.iter().rev();
    let mut later = later.take_while(|other| !std::ptr::eq(*other, overlay));
    later.any(|other| !matches!(other, Overlay::Command(_)))
}

fn quit(state: &State, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new("Quit krescue?", 72);
    let (text, keys): (_, &[_]) = match state.world.busy().map(|work| &work.kind) {
        Some(WorkKind::Apply { job, .. }) => (
            format!(
                "Job {job} is applying a plan. It can continue without the dashboard, and krescue shows it again at \
                 the next start."
            ),
            &const {
                [KeyHint::new("y", "Leave it running and quit"), KeyHint::new("t", "Stop it after this step and quit")]
            },
        ),
        Some(_) => (
            "A scan is running. It changes nothing, but its results are lost if you quit.".to_owned(),
            &const { [KeyHint::new("y", "End the scan and quit")] },
        ),
        None => ("The work has finished.".to_owned(), &const { [KeyHint::new("q", "Quit")] }),
    };
    dialog.body.text(text, theme.text);
    dialog.keys = [keys, &[KeyHint::new("Esc", "Stay")]].concat();
    dialog
}

fn viewer(title: &str, lines: &[String], scroll: usize, theme: &Theme) -> Dialog {
    let longest = lines.iter().map(|line| width(line)).max().unwrap_or(0);
    let mut dialog = Dialog::new(capitalized(title), longest.saturating_add(4).clamp(60, 120));
    for line in lines {
        match line.strip_prefix("# ") {
            Some(heading) => dialog.body.text(heading, theme.title),
            None => dialog.body.line(with_keys(line, theme)),
        };
    }
    dialog.scroll = scroll;
    dialog.keys = vec![KeyHint::new("s", "Save the screen"), CLOSE];
    dialog
}

fn add_labelled(body: &mut Prose, line: &PlanLine, theme: &Theme) {
    add_aligned(body, line, 0, theme);
}

/// Adds a line whose label is padded to at least `label_width` characters.
fn add_aligned(body: &mut Prose, line: &PlanLine, label_width: usize, theme: &Theme) {
    let label = Span::styled(format!("{:label_width$}", line.label), theme.title);
    body.labelled(label, Span::styled(line.text.clone(), theme.tone(line.tone)));
}

/// Returns the typed text with a cursor in it.
fn input_spans(input: &Input, theme: &Theme) -> Vec<Span<'static>> {
    let chars = || input.value().chars();
    let before: String = chars().take(input.cursor()).collect();
    let after: String = chars().skip(input.cursor()).collect();
    vec![Span::styled(before, theme.title), Span::styled("▏", theme.key), Span::styled(after, theme.title)]
}

/// Returns the mark in front of a row, and the style of the row.
fn row_mark(is_selected: bool, theme: &Theme) -> (Span<'static>, Style) {
    if is_selected { (Span::styled("› ", theme.key), theme.selected) } else { (Span::raw("  "), theme.text) }
}

/// Pads or shortens `text` to `columns` cells.
fn fit(text: &str, columns: usize) -> String {
    let text = cut_middle(text, cells(columns));
    let padding = columns.saturating_sub(usize::from(width(&text)));
    text + &" ".repeat(padding)
}
