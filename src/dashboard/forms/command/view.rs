//! The `:` command line and the `/` filter line.

use ratatui::text::Span;
use tui_input::Input;

use super::help::help_of;
use super::state::CommandInput;
use crate::dashboard::kit::view::drawn::ClickTarget;
use crate::dashboard::kit::view::{CANCEL, Dialog, DialogPlacement, KeyHint, Theme, input_spans, row_mark};
use crate::dashboard::state::State;
use crate::dashboard::update::common;

const NAME_WIDTH: usize = 16;

pub(crate) fn command(line: &CommandInput, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new("Command", 0);
    dialog.anchor = DialogPlacement::Bottom;
    for (index, candidate) in line.candidates.iter().enumerate() {
        let (mark, style) = row_mark(line.picked == Some(index), theme);
        let name = Span::styled(format!("{candidate:NAME_WIDTH$}"), theme.title.patch(style));
        match help_of(candidate) {
            Some(help) => {
                let does = Span::styled(help.does, theme.text);
                dialog.body.hanging(vec![mark, name, Span::raw(" ")], vec![does])
            }
            None => dialog.body.hanging(vec![mark], vec![name]),
        }
        .clickable(ClickTarget::Row(index.cast_signed() - line.picked.map_or(-1, usize::cast_signed)));
    }
    dialog.keep_visible = line.picked;
    let name = line.input.value().split_whitespace().next();
    if let Some(error) = &line.error {
        dialog.pinned.text(error, theme.warn);
    } else if let Some(help) = name.and_then(help_of).filter(|help| !help.arguments.is_empty()) {
        dialog.pinned.text(help.usage(), theme.text);
    }
    let colon = Span::styled(":", theme.key);
    dialog.pinned.hanging(vec![colon], input_spans(&line.input, theme));
    dialog.keys = vec![KeyHint::new("Tab", "Complete"), KeyHint::new("Enter", "Run"), CANCEL];
    dialog
}

pub(crate) fn filter(input: &Input, state: &State, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new(format!("Filter {}", state.view.pane.title()), 0);
    dialog.anchor = DialogPlacement::Bottom;
    dialog.badge = Some(Span::raw("Regular expression, ! inverts"));
    let slash = Span::styled("/", theme.key);
    dialog.pinned.hanging(vec![slash], input_spans(input, theme));
    if let Some(error) = common::filter(state).error() {
        dialog.pinned.text(error, theme.warn);
    }
    dialog.keys = vec![KeyHint::new("Enter", "Keep the filter"), CANCEL];
    dialog
}
