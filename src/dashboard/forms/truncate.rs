//! `T` opens the form that truncates a partition.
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
use tui_input::InputRequest;

use crate::dashboard::action::{Action, Operation};
use crate::dashboard::effect::Effects;
use crate::dashboard::forms::command;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::stack::{
    cancel_request, close_form, open_form_alone, remember_origin, send_request, show_explanation, store_form,
};
use crate::dashboard::forms::submission::{FormResult, Submission};
use crate::dashboard::kit::view::drawn::ClickTarget;
use crate::dashboard::kit::view::{
    CANCEL, CHOICE_KEYS, Dialog, KeyHint, Prose, Theme, add_name_choices, add_plan_line, cells, field_spans, row_mark,
};
use crate::dashboard::kit::{NameChoice, TextField};
use crate::dashboard::state::State;
use crate::dashboard::state::logs::row::LogId;
use crate::dashboard::state::logs::{NOT_A_PARTITION, PartitionDir};
use crate::dashboard::verdict::wording::sentence;
use crate::dashboard::{operation, selection};
use crate::plan::{TruncationTarget, Verdict};
use crate::present::offline::request::Request;
use crate::present::offline::review::truncation_preview;
use crate::present::plan_line::PlanLine;
use crate::present::text;
use crate::terms::Offset;

const LABEL_WIDTH: usize = 11;

#[derive(Debug, Clone, Default)]
pub(crate) struct TruncateForm {
    pub(crate) partition: TextField,
    pub(crate) offset: TextField,
    pub(crate) focus: TruncateField,
    /// The partition that the first field names.
    partition_id: Option<LogId>,
    matching_names: NameChoice,
    preview: TruncatePreview,
}

impl TruncateForm {
    fn resolve_partition(&mut self, state: &State) {
        let typed = self.partition.value().trim();
        self.partition_id = selection::find_partition(typed, state);
        let partitions = state.world.logs.rows().filter(|row| !row.is_metadata_log());
        self.matching_names = NameChoice::new(typed, partitions.map(|row| row.dir_name.as_str()));
    }

    /// Returns the offsets of the partition, if a scan has read it.
    fn offset_range(&self, state: &State) -> Option<OffsetRange> {
        let log = state.world.logs.partition_plan(state.world.logs.row(self.partition_id?)?)?;
        Some(OffsetRange {
            start: log.log_start_offset?,
            end: log.log_end_offset?,
            high_watermark: log.high_watermark,
            ends_at_damage: matches!(log.verdict, Verdict::Ask(_)),
        })
    }

    /// Checks the fields. Returns `Ok(None)` while one of them is incomplete.
    fn typed_target(&self, state: &State) -> Result<Option<TruncationTarget>, String> {
        let name = self.partition.value().trim();
        if self.partition_id.is_none() && self.matching_names.matches.is_empty() {
            return Err(format!("This broker has no partition named {name}."));
        }
        let words: Vec<_> = self.offset.value().split_whitespace().collect();
        if self.partition_id.is_none() || words.is_empty() {
            return Ok(None);
        }
        let target = command::parse::parse_truncation_target(&words)?;
        let (TruncationTarget::Offset(offset), Some(range)) = (target, self.offset_range(state)) else {
            return Ok(Some(target));
        };
        if offset < range.start {
            let start = text::offset(range.start);
            return Err(format!("The offset must be at least {start}, the log start offset."));
        }
        if offset >= range.end {
            let end = text::offset(range.end);
            if range.ends_at_damage {
                return Err(format!(
                    "{name} is damaged at offset {end}. To truncate there or later, repair it first: press Esc, then R."
                ));
            }
            return Err(format!("Nothing would be deleted. The offset must be below {end}, the log end offset."));
        }
        Ok(Some(target))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum TruncateField {
    #[default]
    Partition,
    Offset,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
enum TruncatePreview {
    /// A field is still empty.
    #[default]
    Incomplete,
    Invalid(String),
    /// The partition is being read.
    Reading,
    Ready(Vec<PlanLine>),
}

/// The offsets of a partition, as Kafka finds them at startup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct OffsetRange {
    start: Offset,
    end: Offset,
    high_watermark: Option<Offset>,
    /// Whether `end` is where Kafka would truncate at damage, so that the files have later records.
    ends_at_damage: bool,
}

/// Opens the form. `partition` is a dir name or its start. The offset is that of the selected segment or record.
pub(crate) fn open_truncate(state: &mut State, partition: Option<String>, effects: &mut Effects) {
    if let Some(why) = operation::rules::offline_refusal(state) {
        let mut lines = vec![why];
        if state.world.is_broker_running() {
            let full_name = partition.as_deref().filter(|name| !name.ends_with('-'));
            lines.extend(running_broker_help(full_name.unwrap_or("PARTITION")));
        }
        return show_explanation(state, "Cannot truncate now", lines);
    }
    let mut form =
        TruncateForm { partition: TextField::proposed(partition.unwrap_or_default()), ..TruncateForm::default() };
    form.resolve_partition(state);
    if form.partition_id.is_some() {
        form.focus = TruncateField::Offset;
    }
    let selected = selection::selected_partition(state).map(|row| row.id);
    if selected == form.partition_id
        && let Some(offset) = selection::selected_offset(state)
    {
        // The oldest segment can begin before the log start offset.
        let offset = form.offset_range(state).map_or(offset, |range| offset.max(range.start));
        form.offset = TextField::proposed(offset.to_string());
        update_preview(state, &mut form, effects);
    }
    open_form_alone(state, Overlay::Truncate(form));
}

fn running_broker_help(partition: &str) -> [String; 6] {
    [
        "The Kafka protocol cannot remove the newest records of a partition.".to_owned(),
        String::new(),
        "# What you can do".to_owned(),
        "To remove the newest records, stop the broker and press T again.".to_owned(),
        format!("To remove the oldest records, type :delete-records {partition} delete-before N"),
        "To make Kafka delete old segments, press W and shorten the retention.".to_owned(),
    ]
}

/// Handles a key. Typing updates the preview, and Enter goes from the partition to the offset, and then to the plan.
pub(crate) fn on_action(state: &mut State, mut form: TruncateForm, action: &Action, effects: &mut Effects) {
    let leaves_field = match *action {
        Action::Enter | Action::Tab(_) => true,
        Action::MoveBy(rows) if form.focus == TruncateField::Partition => !form.matching_names.move_by(rows),
        _ => false,
    };
    let is_valid = !matches!(form.preview, TruncatePreview::Invalid(_));
    match (form.focus, action) {
        (TruncateField::Partition, Action::Edit(edit)) => {
            // A digit completes a prefilled topic such as `orders-`, and does not replace it.
            let is_prefilled_topic = form.partition_id.is_none() && form.partition.is_proposed();
            if is_prefilled_topic && matches!(edit, InputRequest::InsertChar('0'..='9')) {
                form.partition.edit(InputRequest::GoToEnd);
            }
            form.partition.edit(*edit);
            form.resolve_partition(state);
            update_preview(state, &mut form, effects);
        }
        (TruncateField::Partition, _) if leaves_field => {
            if let Some(name) = form.matching_names.selected_name() {
                form.partition = TextField::proposed(name);
                form.focus = TruncateField::Offset;
                form.resolve_partition(state);
                update_preview(state, &mut form, effects);
            }
        }
        (TruncateField::Offset, Action::Edit(edit)) => {
            let old_value = form.offset.value().to_owned();
            form.offset.edit(*edit);
            if form.offset.value() != old_value {
                update_preview(state, &mut form, effects);
            }
        }
        (TruncateField::Offset, Action::Tab(_) | Action::MoveBy(..0)) => form.focus = TruncateField::Partition,
        (TruncateField::Offset, Action::Enter) if is_valid => match (form.partition_id, form.typed_target(state)) {
            (Some(log), Ok(Some(target))) => {
                close_form(state);
                cancel_request(state, effects);
                if form.preview == TruncatePreview::Reading {
                    form.preview = TruncatePreview::Incomplete;
                }
                remember_origin(state, Overlay::Truncate(form));
                return state.queue_action(Action::Do(Operation::Truncate(log, target)));
            }
            (_, Err(why)) => form.preview = TruncatePreview::Invalid(why),
            (_, Ok(_)) => form.preview = TruncatePreview::Invalid("Type the first offset to delete.".to_owned()),
        },
        _ => {}
    }
    store_form(state, Overlay::Truncate(form));
}

/// Checks the fields, and requests the preview if they are valid.
fn update_preview(state: &mut State, form: &mut TruncateForm, effects: &mut Effects) {
    match typed_request(state, form) {
        Ok(Some(truncation)) => {
            send_request(state, Submission::Preview(truncation), effects);
            form.preview = TruncatePreview::Reading;
        }
        result => {
            cancel_request(state, effects);
            form.preview = result.map_or_else(TruncatePreview::Invalid, |_| TruncatePreview::Incomplete);
        }
    }
}

/// Returns the truncation that the fields describe; `None` while one of them is not filled in.
fn typed_request(state: &State, form: &TruncateForm) -> Result<Option<Request>, String> {
    let logs = &state.world.logs;
    let dir = form.partition_id.and_then(|log| PartitionDir::of_row(logs, logs.row(log)?));
    let (Some(dir), Some(target)) = (dir, form.typed_target(state)?) else {
        return Ok(None);
    };
    let partition = dir.partition().ok_or(NOT_A_PARTITION)?;
    Ok(Some(Request::Truncate { partition, target, hand_over: None }))
}

pub(crate) fn on_preview(state: &mut State, mut form: TruncateForm, answer: FormResult) {
    let preview = match answer {
        FormResult::Preview(plan, facts) => truncation_preview(&plan, &facts.loss),
        FormResult::Failed(cause) => Err(sentence(&cause)),
        _ => return,
    };
    form.preview = preview.map_or_else(TruncatePreview::Invalid, TruncatePreview::Ready);
    store_form(state, Overlay::Truncate(form));
}

pub(crate) fn dialog(form: &TruncateForm, state: &State, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new("Truncate a partition", 88);
    // The arrow keys move between the fields.
    dialog.keep_visible = Some(0);
    let body = &mut dialog.body;
    let is_on_partition = form.focus == TruncateField::Partition;
    add_field(body, "Partition", &form.partition, is_on_partition, theme);
    if is_on_partition {
        add_name_choices(body, &form.matching_names, cells(2 + LABEL_WIDTH), theme);
    } else {
        add_note(body, Span::styled(range_text(form, state), theme.text));
    }
    add_field(body, "Offset", &form.offset, !is_on_partition, theme);
    let help = "The first offset to delete. Or type high-watermark, last-stable or epoch N.";
    add_note(body, Span::styled(help, theme.dim));
    match &form.preview {
        TruncatePreview::Incomplete => {}
        TruncatePreview::Invalid(why) => _ = dialog.pinned.text(why, theme.danger),
        TruncatePreview::Reading => _ = dialog.pinned.text("Counting the records…", theme.busy),
        TruncatePreview::Ready(_) if is_on_partition => {}
        TruncatePreview::Ready(lines) => {
            for line in lines {
                add_plan_line(&mut dialog.pinned, line, theme);
            }
        }
    }
    dialog.keys = if is_on_partition {
        CHOICE_KEYS.to_vec()
    } else {
        vec![KeyHint::new("Enter", "Review the plan"), KeyHint::new("↑↓", "Move"), CANCEL]
    };
    dialog
}

fn add_field(body: &mut Prose, name: &str, field: &TextField, has_focus: bool, theme: &Theme) {
    let (mark, _) = row_mark(has_focus, theme);
    let label = Span::styled(format!("{name:LABEL_WIDTH$}"), theme.title);
    body.hanging(vec![mark, label], field_spans(field, has_focus, theme));
    if !has_focus {
        body.clickable(ClickTarget::Action(Action::Tab(1)));
    }
}

fn add_note(body: &mut Prose, note: Span<'static>) {
    body.hanging(vec![Span::raw(" ".repeat(2 + LABEL_WIDTH))], vec![note]);
}

fn range_text(form: &TruncateForm, state: &State) -> String {
    let Some(range) = form.offset_range(state) else {
        return "Its offsets are not scanned yet.".to_owned();
    };
    let first = text::offset(range.start);
    if range.ends_at_damage {
        return format!("Offsets from {first}, with damage at {}.", text::offset(range.end));
    }
    if range.start >= range.end {
        return "The partition is empty.".to_owned();
    }
    let last = text::offset(range.end.plus(-1));
    let high_watermark = range
        .high_watermark
        .map_or_else(String::new, |offset| format!(" Checkpointed high watermark: {}.", text::offset(offset)));
    format!("Offsets {first} to {last}.{high_watermark}")
}
