//! What the operator types: a text field of a form, a part of a name, or the confirmation of a change.
//!
//! Every form and the command line choose a topic or a partition by a part of its name in the same way.

use std::sync::Arc;

use tui_input::{Input, InputRequest};

use super::cursor;
use super::rows::{is_internal_topic, natural_cmp};
use crate::present::confirm::Phrase;
use crate::terms::{Order, Timestamp};

/// A new prompt ignores keys for this many milliseconds, because keys typed ahead were not meant for it.
pub(crate) const PROMPT_GUARD_MS: i64 = 500;

/// A line of text that may start with a proposed value. Typing replaces the proposal, and moving the cursor adopts it.
#[derive(Debug, Clone, Default)]
pub(crate) struct TextField {
    pub(super) input: Input,
    is_proposed: bool,
}

impl TextField {
    pub(crate) fn proposed(value: impl Into<String>) -> Self {
        let input = Input::new(value.into());
        Self { is_proposed: !input.value().is_empty(), input }
    }

    pub(crate) fn value(&self) -> &str {
        self.input.value()
    }

    pub(crate) fn is_proposed(&self) -> bool {
        self.is_proposed
    }

    /// Checks whether the field holds text that the operator has typed or adopted.
    pub(crate) fn is_typed(&self) -> bool {
        !self.is_proposed && !self.value().is_empty()
    }

    pub(crate) fn edit(&mut self, request: InputRequest) {
        let replaces_proposal = matches!(
            request,
            InputRequest::InsertChar(_) | InputRequest::DeletePrevChar | InputRequest::DeleteNextChar
        );
        if std::mem::take(&mut self.is_proposed) && replaces_proposal {
            self.input.reset();
        }
        self.input.handle(request);
    }
}

/// Returns the names that contain `typed`, in any case. The exact name comes first, then those that start with it.
/// Kafka's own topics come last.
pub(crate) fn names_containing<'a>(typed: &str, names: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let part = typed.to_lowercase();
    let mut names: Vec<&str> = names.filter(|name| name.to_lowercase().contains(&part)).collect();
    let rank = |name: &str| (name != typed, !name.starts_with(typed), is_internal_topic(name));
    names.order_by(|a, b| rank(a).cmp(&rank(b)).then_with(|| natural_cmp(a, b)));
    names.dedup();
    names
}

/// The list below a field that takes a name.
#[derive(Debug, Clone, Default)]
pub(crate) struct NameChoice {
    pub(crate) matches: Arc<[String]>,
    /// The index of the name that Tab and Enter take.
    pub(crate) selected: usize,
}

impl NameChoice {
    pub(crate) fn new<'a>(typed: &str, names: impl Iterator<Item = &'a str>) -> Self {
        Self { matches: names_containing(typed, names).into_iter().map(str::to_owned).collect(), selected: 0 }
    }

    pub(crate) fn selected_name(&self) -> Option<&str> {
        self.matches.get(self.selected).map(String::as_str)
    }

    /// Moves the selection. Returns `false` for a step down from the last name, because the next field is below it.
    pub(crate) fn move_by(&mut self, rows: isize) -> bool {
        if rows == 1 && self.selected + 1 >= self.matches.len() {
            return false;
        }
        self.selected = cursor::moved(self.selected, rows, self.matches.len());
        true
    }
}

/// The field in which the operator types a phrase to confirm a plan.
#[derive(Debug, Clone)]
pub(crate) struct ConfirmPrompt {
    pub phrase: Phrase,
    pub input: Input,
    pub opened_at: Timestamp,
    pub was_phrase_wrong: bool,
}

impl ConfirmPrompt {
    pub(crate) fn new(phrase: Phrase, opened_at: Timestamp) -> Self {
        Self { phrase, input: Input::default(), opened_at, was_phrase_wrong: false }
    }

    /// Checks whether a key at `at` came so soon after the prompt opened that it must have been typed ahead.
    pub(crate) fn ignores_key_at(&self, at: Timestamp) -> bool {
        at.0.saturating_sub(self.opened_at.0) < PROMPT_GUARD_MS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typing_replaces_a_proposed_value() {
        let mut field = TextField::proposed("10 MiB");
        field.edit(InputRequest::InsertChar('5'));
        field.edit(InputRequest::InsertChar('0'));
        assert_eq!(field.value(), "50");
    }

    #[test]
    fn moving_the_cursor_adopts_a_proposed_value() {
        let mut field = TextField::proposed("10");
        field.edit(InputRequest::GoToPrevChar);
        field.edit(InputRequest::InsertChar('5'));
        assert_eq!(field.value(), "150");
    }

    #[test]
    fn any_part_finds_a_name_and_the_likeliest_comes_first() {
        let names = ["__orders", "eu.Orders", "orders-10", "orders-9", "orders", "clicks", "orders"];
        assert_eq!(
            names_containing("orders", names.into_iter()),
            ["orders", "orders-9", "orders-10", "eu.Orders", "__orders"]
        );
    }
}
