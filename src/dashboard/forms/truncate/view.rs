//! The truncation form.
//!
//! ```text
//! ┌ Truncate a partition ──────────────────────────────────────────────────────┐
//! │   Partition  orders-1                                                      │
//! │              Holds offsets 0 to 264. The high watermark is 265.            │
//! │ › Offset     100▏                                                          │
//! │                                                                            │
//! │ Deletes    165 records of orders-1 (offsets 100 to 264, 64.3 KiB).         │
//! └────────────────────────────────────────────────────────────────────────────┘
//! ```

use ratatui::text::Span;

use super::state::{TruncateEffect, TruncateField, TruncateForm};
use crate::dashboard::action::Action;
use crate::dashboard::kit::Field;
use crate::dashboard::kit::view::drawn::Target;
use crate::dashboard::kit::view::{
    CANCEL, CHOICE_KEYS, Dialog, KeyHint, Prose, Theme, add_choice, add_labelled, cells, field_spans, row_mark,
};
use crate::dashboard::state::State;
use crate::present::text;

const LABEL_WIDTH: usize = 11;

pub(crate) fn dialog(form: &TruncateForm, state: &State, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new("Truncate a partition", 88);
    // The arrow keys move between the fields.
    dialog.keep_visible = Some(0);
    let body = &mut dialog.body;
    let is_choosing = form.focus == TruncateField::Partition;
    add_field(body, "Partition", &form.partition, is_choosing, theme);
    if is_choosing {
        add_choice(body, &form.choice, cells(2 + LABEL_WIDTH), theme);
    } else {
        add_note(body, vec![Span::styled(range_text(form, state), theme.text)]);
    }
    add_field(body, "Offset", &form.offset, !is_choosing, theme);
    let help = "The first offset to delete. Or type high-watermark, last-stable or epoch N.";
    add_note(body, vec![Span::styled(help, theme.dim)]);
    match &form.effect {
        TruncateEffect::Incomplete => {}
        TruncateEffect::Invalid(why) => _ = dialog.pinned.text(why, theme.danger),
        TruncateEffect::Reading => _ = dialog.pinned.text("Counting the records…", theme.busy),
        TruncateEffect::Ready(_) if is_choosing => {}
        TruncateEffect::Ready(lines) => {
            for line in lines {
                add_labelled(&mut dialog.pinned, line, theme);
            }
        }
    }
    dialog.keys = if is_choosing {
        CHOICE_KEYS.to_vec()
    } else {
        let review = KeyHint::new("Enter", "Review the plan");
        vec![review, KeyHint::new("↑↓", "Move"), CANCEL]
    };
    dialog
}

fn add_field(body: &mut Prose, name: &str, field: &Field, has_focus: bool, theme: &Theme) {
    let (mark, _) = row_mark(has_focus, theme);
    let label = Span::styled(format!("{name:LABEL_WIDTH$}"), theme.title);
    body.hanging(vec![mark, label], field_spans(field, has_focus, theme));
    if !has_focus {
        body.clickable(Target::Act(Action::Complete(1)));
    }
}

fn add_note(body: &mut Prose, note: Vec<Span<'static>>) {
    body.hanging(vec![Span::raw(" ".repeat(2 + LABEL_WIDTH))], note);
}

fn range_text(form: &TruncateForm, state: &State) -> String {
    let Some(range) = form.range(state) else {
        return "Its offsets are not scanned yet.".to_owned();
    };
    if range.ends_at_damage {
        let first = text::offset(range.start);
        let damage = text::offset(range.end);
        return format!("Offsets from {first}, with damage at {damage}.");
    }
    if range.start >= range.end {
        return "The partition is empty.".to_owned();
    }
    let first = text::offset(range.start);
    let last = text::offset(range.end.plus(-1));
    let high_watermark = range
        .high_watermark
        .map_or_else(String::new, |offset| format!(" Checkpointed high watermark: {}.", text::offset(offset)));
    format!("Offsets {first} to {last}.{high_watermark}")
}
