//! Draws the form that moves a replica.

use ratatui::layout::Rect;
use ratatui::text::Span;

use super::state::MoveForm;
use crate::dashboard::kit::view::drawn::Target;
use crate::dashboard::kit::view::{CANCEL, CHOOSE, Dialog, KeyHint, Theme, fit, row_mark};
use crate::present::text;

/// The columns of the cursor and of the free space.
const FIXED_WIDTH: usize = 14;

pub(crate) fn dialog(form: &MoveForm, theme: &Theme, screen: Rect) -> Dialog {
    let mut dialog = Dialog::new(format!("Move {} on broker {}", form.partition, form.broker), 80);
    let dir_width = usize::from(dialog.inner_width(screen)).saturating_sub(FIXED_WIDTH);
    let size = |bytes: Option<u64>| bytes.map_or_else(|| "unknown".to_owned(), text::bytes);
    let row = |dir: &str, free: &str| format!("{}{free:>12}", fit(dir, dir_width));
    let body = &mut dialog.body;
    body.labelled(Span::styled("From", theme.title), Span::styled(form.from.clone(), theme.text));
    body.labelled(Span::styled("Size", theme.title), Span::styled(size(form.bytes), theme.text));
    body.blank().text(format!("  {}", row("TO LOG DIR", "FREE")), theme.heading());
    dialog.keep_visible = Some(body.len() + form.selected);
    for (index, target) in form.targets.iter().enumerate() {
        let (mark, style) = row_mark(index == form.selected, theme);
        body.line(vec![mark, Span::styled(row(&target.dir, &size(target.free)), style)]);
        body.clickable(Target::row(index, form.selected));
    }
    if let Some(offset) = form.corrupt_at.map(text::offset) {
        let warning =
            format!("Kafka cannot copy past the corrupt batch at offset {offset}. Salvage the partition first.");
        dialog.pinned.text(warning, theme.danger);
    }
    dialog.keys = vec![CHOOSE, KeyHint::new("Enter", "Review the plan"), CANCEL];
    dialog
}
