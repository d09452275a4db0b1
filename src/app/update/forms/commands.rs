//! The page of shell commands.

use super::{close, push, replace};
use crate::app::state::forms::query::Question;
use crate::app::state::forms::{CommandsPage, OpenForm};
use crate::app::update::overlays::shift;
use crate::app::update::{keys, tasks};
use crate::app::{Action, Effects, State};

/// Shows the commands and copies the first. A line that starts with `#` is a heading.
///
/// Only one is copied at a time, because some of them change the host.
pub(in crate::app::update) fn open_commands(state: &mut State, lines: Vec<String>, effects: &mut Effects) {
    let (mut heading, mut commands) = (None, Vec::new());
    for line in lines {
        if line.starts_with('#') {
            heading = Some(line);
        } else {
            commands.push((heading.take(), line));
        }
    }
    let page = CommandsPage { commands, selected: 0 };
    copy(&page, effects);
    push(state, OpenForm::Commands(page), &mut Effects::default());
}

fn copy(page: &CommandsPage, effects: &mut Effects) {
    if let Some((_, command)) = page.commands.get(page.selected) {
        tasks::ask(Question::Copy(command.clone()), effects);
    }
}

pub(super) fn on_action(state: &mut State, mut page: CommandsPage, action: &Action, effects: &mut Effects) {
    match action {
        Action::Enter | Action::Choose('c') => close(state),
        Action::OpenCommand => keys::open_command(state),
        Action::SaveScreen => keys::save_screen(state, effects),
        Action::Choose('M') => keys::dispatch(state, action.clone(), effects),
        Action::MoveBy(_) | Action::First | Action::Last => {
            shift(&mut page.selected, action, page.commands.len());
            copy(&page, effects);
            replace(state, OpenForm::Commands(page));
        }
        _ => {}
    }
}
