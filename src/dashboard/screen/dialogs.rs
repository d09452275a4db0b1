//! Draws the open dialog.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;

use super::keymap::Binding;
use crate::dashboard::forms::move_replica;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::{
    command, free_space, help, menu, next_step, plan, recover, retention, route, service, shell_commands, truncate,
    undo,
};
use crate::dashboard::kit::view::canvas::width;
use crate::dashboard::kit::view::drawn::Target;
use crate::dashboard::kit::view::{CHOOSE, CLOSE, Dialog, KeyHint, Theme, row_mark, with_keys};
use crate::dashboard::state::State;
use crate::dashboard::state::work::WorkKind;
use crate::present::facts::BrokerChoice;
use crate::present::text::capitalized;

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
            return free_space::view::render(dialog, state, theme, (screen, tall), buf);
        }
        Overlay::WhatIf => return retention::view::render(state, theme, screen, buf),
        Overlay::Chooser { cursor } => brokers(&state.world.choices, *cursor, theme),
        Overlay::Help { input, scroll } => help::view::dialog(input, *scroll, bindings, state, theme),
        Overlay::Command(line) => command::view::command(line, theme),
        Overlay::Filter { input, .. } => command::view::filter(input, state, theme),
        Overlay::Acts { items, cursor, refused } => {
            menu::view::actions((items, *cursor), refused.as_deref(), state, theme, screen)
        }
        Overlay::Kept { items, cursor, refused } => {
            let mut dialog = undo::view::applied_plans(items, *cursor, state, theme, screen);
            if let Some(why) = refused {
                dialog.pinned.text(why, theme.warn);
            }
            dialog
        }
        Overlay::Plan(dialog) => plan::view::dialog(dialog, state, theme),
        Overlay::Planning => recover::view::planning(state, theme, screen),
        Overlay::Recover(form) => recover::view::dialog(form, state, theme, screen),
        Overlay::Truncate(form) => truncate::view::dialog(form, state, theme),
        Overlay::Move(form) => move_replica::view::dialog(form, theme, screen),
        Overlay::Version(form) => next_step::view::version(form, state, theme),
        Overlay::Service(form) => service::view::dialog(form, state, theme),
        Overlay::Route(form) => route::view::dialog(form, state, theme, screen),
        Overlay::Commands(page) => shell_commands::view::commands(page, theme),
        Overlay::Refused(refused) => next_step::view::refused(refused, theme),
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
        None if state.route_run().is_some() => (
            "The run of the route ends with this dashboard. The next one shows where it stands, and can continue."
                .to_owned(),
            &const { [KeyHint::new("y", "Quit")] },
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

fn brokers(choices: &[BrokerChoice], cursor: usize, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new("Choose a broker", 100);
    let text = "Several brokers were found on this host.";
    dialog.body.text(text, theme.text).blank();
    for (index, choice) in choices.iter().enumerate() {
        let (mark, style) = row_mark(index == cursor, theme);
        let label = Span::styled(choice.label.clone(), theme.title.patch(style));
        dialog.body.hanging(vec![mark], vec![label]).clickable(Target::row(index, cursor));
        let dirs = choice.log_dirs.iter().map(|dir| dir.display().to_string());
        let dirs = dirs.collect::<Vec<_>>().join(", ");
        let facts = format!("Found through {}. Log dirs: {dirs}", choice.source);
        let facts = Span::styled(facts, theme.text);
        dialog.body.hanging(vec![Span::raw("    ")], vec![facts]);
        if index == cursor {
            dialog.keep_visible = Some(dialog.body.len() - 1);
        }
    }
    dialog.keys = vec![CHOOSE, KeyHint::new("Enter", "Open"), KeyHint::new("q", "Quit")];
    dialog
}
