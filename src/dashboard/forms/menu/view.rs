//! Draws the menu.

use ratatui::layout::Rect;
use ratatui::text::Span;

use super::items;
use crate::dashboard::action::{Action, MenuItem};
use crate::dashboard::kit::view::drawn::Target;
use crate::dashboard::kit::view::{CHOOSE, CLOSE, Dialog, KeyHint, Theme, fit, row_mark};
use crate::dashboard::state::State;
use crate::plan::Class;
use crate::present::confirm::class_word;

pub(crate) fn actions(
    (items, cursor): (&[MenuItem], usize),
    refused: Option<&str>,
    state: &State,
    theme: &Theme,
    screen: Rect,
) -> Dialog {
    let mut dialog = Dialog::new(format!("Actions for {}", items::subject(state)), 96);
    if items.is_empty() {
        dialog.body.text(refused.unwrap_or("This row has no actions."), theme.text);
        dialog.keys = vec![CLOSE];
        return dialog;
    }
    let risks = items.iter().map(|item| item.class.len());
    let risk_width = risks.fold("RISK".len(), usize::max);
    let text_width = usize::from(dialog.inner_width(screen)).saturating_sub(9 + risk_width);
    let heading = format!("  KEY  {}  RISK", fit("ACTION", text_width));
    dialog.body.text(heading, theme.heading());
    for (index, item) in items.iter().enumerate() {
        let (mark, style) = row_mark(index == cursor, theme);
        let is_loss = item.class == class_word(Some(Class::C));
        let risk_style = if is_loss { theme.danger } else { theme.text };
        let styled = |text: String, own| Span::styled(text, if index == cursor { style } else { own });
        dialog
            .body
            .line(vec![
                mark,
                styled(format!("{:<5}", item.letter), theme.key.patch(theme.title)),
                styled(fit(&item.text, text_width) + "  ", theme.text),
                styled(fit(item.class, risk_width), risk_style),
            ])
            .clickable(Target::Act(Action::Choose(item.letter)));
    }
    dialog.keep_visible = Some(cursor + 1);
    if let Some(item) = items.get(cursor) {
        if item.text.chars().count() > text_width {
            dialog.pinned.text(&item.text, theme.text);
        }
        if let Some(why) = refused.or(item.refused.as_deref()) {
            dialog.pinned.text(why, theme.warn);
        }
    }
    dialog.keys = vec![CHOOSE, KeyHint::new("Enter", "Start"), CLOSE];
    dialog
}
