//! The keys of the command line.

use tui_input::{Input, InputRequest};

use super::parse;
use super::state::CommandInput;
use crate::dashboard::action::Action;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::state::State;

pub(crate) fn on_command(state: &mut State, mut line: CommandInput, action: &Action) {
    match action {
        Action::Enter => match parse::parse(line.input.value(), state) {
            Ok(action) => {
                state.view.overlays.pop();
                state.follow_with(action);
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
            suggest(&mut line, state);
        }
        Action::Complete(step) => complete(&mut line, *step, state),
        Action::MoveBy(rows) => {
            // Unlike Tab, this stops at both ends of the list.
            let from = line.picked.map_or(-1, usize::cast_signed);
            let last = line.candidates.len().cast_signed() - 1;
            let step = (from + rows).min(last).max(0);
            line.picked = Some(0);
            complete(&mut line, step, state);
        }
        _ => {}
    }
    if let Some(top) = state.view.top_mut() {
        *top = Overlay::Command(line);
    }
}

fn suggest(line: &mut CommandInput, state: &State) {
    (line.error, line.picked) = (None, None);
    line.candidates = parse::complete(line.input.value(), state);
}

/// Inserts the next completion and a space. After the only completion, the next word is suggested.
fn complete(line: &mut CommandInput, step: isize, state: &State) {
    let len = line.candidates.len().cast_signed();
    let index = match line.picked {
        _ if len == 0 => return,
        Some(index) => index.cast_signed() + step,
        None if step < 0 => len - 1,
        None => 0,
    };
    let index = index.rem_euclid(len).cast_unsigned();
    if let Some(text) = line.candidates.get(index) {
        line.input = Input::new(format!("{text} "));
    }
    (line.error, line.picked) = (None, Some(index));
    if len == 1 {
        suggest(line, state);
    }
}
