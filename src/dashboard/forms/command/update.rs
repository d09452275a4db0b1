//! Handles the keys of the `:` command line: typing, completion with Tab or the arrows, and Enter to run the command.

use tui_input::{Input, InputRequest};

use super::parse;
use super::state::CommandInput;
use crate::dashboard::action::Action;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::state::State;

pub(crate) fn on_command_line_action(state: &mut State, mut line: CommandInput, action: &Action) {
    match action {
        Action::Enter => match parse::parse(line.input.value(), state) {
            Ok(action) => {
                state.view.overlays.pop();
                state.queue_action(action);
                return;
            }
            Err(error) => line.error = Some(error),
        },
        Action::Edit(InputRequest::DeletePrevChar) if line.input.value().is_empty() => {
            state.view.overlays.pop();
            return;
        }
        Action::Edit(request) => {
            line.input.handle(*request);
            list_completions(&mut line, state);
        }
        Action::Tab(step) => complete(&mut line, *step, state),
        Action::MoveBy(rows) => {
            // Unlike Tab, this stops at both ends of the list.
            let from = line.selected.map_or(-1, usize::cast_signed);
            let last = line.completions.len().cast_signed() - 1;
            let index = (from + rows).min(last).max(0);
            // `complete` counts from the selected completion.
            line.selected = Some(0);
            complete(&mut line, index, state);
        }
        _ => {}
    }
    if let Some(top) = state.view.top_overlay_mut() {
        *top = Overlay::CommandLine(line);
    }
}

fn list_completions(line: &mut CommandInput, state: &State) {
    line.error = None;
    line.selected = None;
    line.completions = parse::complete(line.input.value(), state);
}

/// Inserts the completion `step` places after the selected one. After the only completion, the next word is suggested.
fn complete(line: &mut CommandInput, step: isize, state: &State) {
    let len = line.completions.len().cast_signed();
    let index = match line.selected {
        _ if len == 0 => return,
        Some(index) => index.cast_signed() + step,
        None if step < 0 => len - 1,
        None => 0,
    };
    let index = index.rem_euclid(len).cast_unsigned();
    if let Some(text) = line.completions.get(index) {
        line.input = Input::new(format!("{text} "));
    }
    line.error = None;
    line.selected = Some(index);
    if len == 1 {
        list_completions(line, state);
    }
}
