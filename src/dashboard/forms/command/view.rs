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

pub(crate) fn command_dialog(line: &CommandInput, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new("Command", 0);
    dialog.placement = DialogPlacement::Bottom;
    for (index, candidate) in line.completions.iter().enumerate() {
        let (mark, style) = row_mark(line.selected == Some(index), theme);
        let name = Span::styled(format!("{candidate:NAME_WIDTH$}"), theme.title.patch(style));
        match help_of(candidate) {
            Some(help) => {
                dialog.body.hanging(vec![mark, name, Span::raw(" ")], vec![Span::styled(help.description, theme.text)])
            }
            None => dialog.body.hanging(vec![mark], vec![name]),
        }
        .clickable(ClickTarget::RowFromCursor(index.cast_signed() - line.selected.map_or(-1, usize::cast_signed)));
    }
    dialog.keep_visible = line.selected;
    let name = line.input.value().split_whitespace().next();
    if let Some(error) = &line.error {
        dialog.pinned.text(error, theme.warn);
    } else if let Some(help) = name.and_then(help_of).filter(|help| !help.arguments.is_empty()) {
        dialog.pinned.text(help.usage(), theme.text);
    }
    dialog.pinned.hanging(vec![Span::styled(":", theme.key)], input_spans(&line.input, theme));
    dialog.keys = vec![KeyHint::new("Tab", "Complete"), KeyHint::new("Enter", "Run"), CANCEL];
    dialog
}

pub(crate) fn filter_dialog(input: &Input, state: &State, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new(format!("Filter {}", state.view.pane.title()), 0);
    dialog.placement = DialogPlacement::Bottom;
    dialog.badge = Some(Span::raw("Regular expression, ! inverts"));
    dialog.pinned.hanging(vec![Span::styled("/", theme.key)], input_spans(input, theme));
    if let Some(error) = common::active_filter(state).error() {
        dialog.pinned.text(error, theme.warn);
    }
    dialog.keys = vec![KeyHint::new("Enter", "Keep the filter"), CANCEL];
    dialog
}
