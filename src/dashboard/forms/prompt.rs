//! Handles the keys of a confirmation, which is `y` or a typed phrase. The default is No, and Esc is always No.

use tui_input::InputRequest;

use crate::dashboard::action::Action;
use crate::dashboard::kit::ConfirmPrompt;
use crate::present::confirm::Phrase;

pub(super) enum PromptAnswer {
    Yes,
    No,
    Typing,
}

/// Handles a key of a confirmation that has only one right answer. `typed` is the text to compare with the phrase.
pub(super) fn on_key(prompt: &mut ConfirmPrompt, typed: &str, action: &Action) -> PromptAnswer {
    match (&prompt.phrase, action) {
        (Phrase::Yes, Action::Edit(InputRequest::InsertChar('y' | 'Y'))) => PromptAnswer::Yes,
        (_, Action::Back) | (Phrase::Yes, Action::Edit(_) | Action::Enter) => PromptAnswer::No,
        (phrase, Action::Enter) if phrase.accepts(typed) => PromptAnswer::Yes,
        _ => edit_phrase(prompt, action),
    }
}

/// Handles a key that neither confirms nor cancels: it edits the typed phrase, and Enter marks that as wrong.
pub(super) fn edit_phrase(prompt: &mut ConfirmPrompt, action: &Action) -> PromptAnswer {
    match (&prompt.phrase, action) {
        (Phrase::Exactly(_), Action::Enter) => prompt.was_phrase_wrong = true,
        (Phrase::Exactly(_), Action::Edit(request)) => {
            prompt.was_phrase_wrong = false;
            prompt.input.handle(*request);
        }
        _ => {}
    }
    PromptAnswer::Typing
}
