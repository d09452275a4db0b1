//! A text field of a form.

use tui_input::{Input, InputRequest};

/// A line of text that may start with a proposed value. Typing replaces the proposal, and moving the cursor adopts it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Field {
    input: Input,
    is_proposed: bool,
}

impl Field {
    pub(crate) fn proposed(value: impl Into<String>) -> Self {
        let input = Input::new(value.into());
        Self { is_proposed: !input.value().is_empty(), input }
    }

    pub(crate) fn value(&self) -> &str {
        self.input.value()
    }

    /// Returns the position of the cursor in characters.
    pub(crate) fn cursor(&self) -> usize {
        self.input.cursor()
    }

    pub(crate) fn is_proposed(&self) -> bool {
        self.is_proposed
    }

    /// Checks whether the field holds text of the operator.
    pub(crate) fn is_typed(&self) -> bool {
        !self.is_proposed && !self.value().is_empty()
    }

    /// Applies an editing key.
    pub(crate) fn edit(&mut self, request: InputRequest) {
        let replaces = matches!(
            request,
            InputRequest::InsertChar(_) | InputRequest::DeletePrevChar | InputRequest::DeleteNextChar
        );
        if std::mem::take(&mut self.is_proposed) && replaces {
            self.input.reset();
        }
        self.input.handle(request);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typing_replaces_a_proposed_value() {
        let mut field = Field::proposed("10 MiB");
        field.edit(InputRequest::InsertChar('5'));
        field.edit(InputRequest::InsertChar('0'));
        assert_eq!(field.value(), "50");
    }

    #[test]
    fn moving_the_cursor_adopts_a_proposed_value() {
        let mut field = Field::proposed("10");
        field.edit(InputRequest::GoToPrevChar);
        field.edit(InputRequest::InsertChar('5'));
        assert_eq!(field.value(), "150");
    }
}
