//! Draws the page of shell commands.

use super::state::CommandsPage;
use crate::dashboard::action::Action;
use crate::dashboard::kit::view::drawn::Target;
use crate::dashboard::kit::view::{Anchor, BACK, Dialog, KeyHint, Theme, row_mark};

pub(crate) fn commands(page: &CommandsPage, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new("", 0);
    dialog.anchor = Anchor::Bare;
    for (index, (heading, command)) in page.commands.iter().enumerate() {
        if let Some(heading) = heading {
            dialog.body.text(heading, theme.dim);
        }
        let (_, style) = row_mark(index == page.selected, theme);
        if index == page.selected {
            dialog.keep_visible = Some(dialog.body.len());
        }
        let step = index.cast_signed() - page.selected.cast_signed();
        dialog.body.text(command, style).clickable(Target::Act(Action::MoveBy(step)));
    }
    let text = "The highlighted command is on the clipboard, if the terminal allows that.";
    dialog.pinned.text(text, theme.text);
    dialog.keys.extend((page.commands.len() > 1).then_some(KeyHint::new("↑↓", "Copy another")));
    dialog.keys.extend([KeyHint::new("M", "Mouse off or on"), BACK]);
    dialog
}
