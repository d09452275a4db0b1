//! The page of shell commands.

use super::state::CommandsPage;
use crate::dashboard::action::Action;
use crate::dashboard::effect::Effects;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::stack::{close, push, replace, shift};
use crate::dashboard::query::Question;
use crate::dashboard::state::State;
use crate::dashboard::update::common;

/// Shows the commands and copies the first. A line that starts with `#` is a heading.
///
/// Only one is copied at a time, because some of them change the host.
pub(crate) fn open_commands(state: &mut State, lines: Vec<String>, effects: &mut Effects) {
    let mut heading = None;
    let mut commands = Vec::new();
    for line in lines {
        if line.starts_with('#') {
            heading = Some(line);
        } else {
            commands.push((heading.take(), line));
        }
    }
    let page = CommandsPage { commands, selected: 0 };
    copy(&page, effects);
    push(state, Overlay::Commands(page), &mut Effects::default());
}

fn copy(page: &CommandsPage, effects: &mut Effects) {
    if let Some((_, command)) = page.commands.get(page.selected) {
        common::ask(Question::Copy(command.clone()), effects);
    }
}

pub(crate) fn on_action(state: &mut State, mut page: CommandsPage, action: &Action, effects: &mut Effects) {
    match action {
        Action::Enter | Action::Choose('c') => close(state),
        Action::OpenCommand => common::open_command(state),
        Action::SaveScreen => common::save_screen(state, effects),
        Action::Choose('M') => state.follow_with(Action::ToggleMouse),
        Action::MoveBy(_) | Action::First | Action::Last => {
            shift(&mut page.selected, action, page.commands.len());
            copy(&page, effects);
            replace(state, Overlay::Commands(page));
        }
        _ => {}
    }
}
