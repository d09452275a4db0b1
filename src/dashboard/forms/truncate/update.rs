//! The keys of the truncation form.

use tui_input::InputRequest;

use super::state::{TruncateEffect, TruncateField, TruncateForm};
use crate::dashboard::action::{Action, Operation, Target};
use crate::dashboard::effect::Effects;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::stack::{cancel_request, close, explain, leave, open, replace, request};
use crate::dashboard::forms::submission::{FormResult, Submission};
use crate::dashboard::kit::Field;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::partition_dir::PartitionDir;
use crate::dashboard::verdict::wording::sentence;
use crate::dashboard::{operation, selection};
use crate::present::facts::Presence;
use crate::present::offline::brief::truncation_preview;

/// Opens the truncation form. `partition` is a dir name or its start. The offset is that of the selected segment or record.
pub(crate) fn open_truncate(state: &mut State, partition: Option<String>, effects: &mut Effects) {
    if let Some(why) = operation::rules::refusal(state, &Operation::Recover(Target::All)) {
        let mut lines = vec![why];
        if matches!(state.world.presence(), Some(Presence::Running { .. })) {
            let whole = partition.as_deref().filter(|name| !name.ends_with('-'));
            lines.extend(alternatives(whole.unwrap_or("PARTITION")));
        }
        return explain(state, "Cannot truncate now", lines);
    }
    let mut form =
        TruncateForm { partition: Field::proposed(partition.unwrap_or_default()), ..TruncateForm::default() };
    form.find_partition(state);
    if form.log.is_some() {
        form.focus = TruncateField::Offset;
    }
    let selected = selection::selected_partition(state).map(|row| row.id);
    if selected == form.log
        && let Some(offset) = selection::selected_offset(state)
    {
        // The oldest segment can begin before the log start offset.
        let offset = form.range(state).map_or(offset, |range| offset.max(range.start));
        form.offset = Field::proposed(offset.to_string());
        check(state, &mut form, effects);
    }
    open(state, Overlay::Truncate(form));
}

/// Returns what can be done while the broker is running.
fn alternatives(partition: &str) -> [String; 6] {
    [
        "The Kafka protocol cannot remove the newest records of a partition.".to_owned(),
        String::new(),
        "# What you can do".to_owned(),
        "To remove the newest records, stop the broker and press T again.".to_owned(),
        format!("To remove the oldest records, type :delete-records {partition} delete-before N"),
        "To make Kafka delete old segments, press W and shorten the retention.".to_owned(),
    ]
}

pub(crate) fn on_action(state: &mut State, mut form: TruncateForm, action: &Action, effects: &mut Effects) {
    let goes_on = match *action {
        Action::Enter | Action::Complete(_) => true,
        Action::MoveBy(rows) if form.focus == TruncateField::Partition => !form.choice.move_by(rows),
        _ => false,
    };
    match (form.focus, action) {
        (TruncateField::Partition, Action::Edit(edit)) => {
            // A number continues a proposed topic, and does not replace it.
            if form.log.is_none() && form.partition.is_proposed() && matches!(edit, InputRequest::InsertChar('0'..='9'))
            {
                form.partition.edit(InputRequest::GoToEnd);
            }
            form.partition.edit(*edit);
            form.find_partition(state);
            check(state, &mut form, effects);
        }
        (TruncateField::Partition, _) if goes_on => {
            if let Some(name) = form.choice.name() {
                form.partition = Field::proposed(name);
                form.focus = TruncateField::Offset;
                form.find_partition(state);
                check(state, &mut form, effects);
            }
        }
        (TruncateField::Offset, Action::Edit(edit)) => {
            let before = form.offset.value().to_owned();
            form.offset.edit(*edit);
            if form.offset.value() != before {
                check(state, &mut form, effects);
            }
        }
        (TruncateField::Offset, Action::Complete(_) | Action::MoveBy(..0)) => {
            form.focus = TruncateField::Partition;
        }
        (TruncateField::Offset, Action::Enter) => match (form.log, form.target(state)) {
            _ if matches!(form.effect, TruncateEffect::Invalid(_)) => {}
            (Some(log), Ok(Some(target))) => {
                close(state);
                cancel_request(state, effects);
                if form.effect == TruncateEffect::Reading {
                    form.effect = TruncateEffect::Incomplete;
                }
                leave(state, Overlay::Truncate(form));
                return state.follow_with(Action::Do(Operation::Truncate(log, target)));
            }
            (_, Err(why)) => form.effect = TruncateEffect::Invalid(why),
            (_, Ok(_)) => {
                form.effect = TruncateEffect::Invalid("Type the first offset to delete.".to_owned());
            }
        },
        _ => {}
    }
    replace(state, Overlay::Truncate(form));
}

/// Checks the fields, and requests the preview if they are valid.
fn check(state: &mut State, form: &mut TruncateForm, effects: &mut Effects) {
    let logs = &state.world.logs;
    let partition = form.log.and_then(|log| PartitionDir::of_row(logs, logs.row(log)?));
    form.effect = match (partition, form.target(state)) {
        (Some(partition), Ok(Some(target))) => {
            request(state, Submission::Truncation { partition, target }, effects);
            TruncateEffect::Reading
        }
        (_, result) => {
            cancel_request(state, effects);
            result.map_or_else(TruncateEffect::Invalid, |_| TruncateEffect::Incomplete)
        }
    };
}

pub(crate) fn on_answer(state: &mut State, mut form: TruncateForm, answer: FormResult) {
    let preview = match answer {
        FormResult::Preview(plan, facts) => truncation_preview(&plan, &facts.loss),
        FormResult::Failed(cause) => Err(sentence(&cause)),
        _ => return,
    };
    form.effect = preview.map_or_else(TruncateEffect::Invalid, TruncateEffect::Ready);
    replace(state, Overlay::Truncate(form));
}
