//! The keys of a confirmation. The default is No, and Esc is always No.

use tui_input::InputRequest;

use crate::dashboard::action::Action;
use crate::dashboard::kit::Prompt;
use crate::present::confirm::Phrase;

pub(super) enum PromptAnswer {
    Yes,
    No,
    Typing,
}

/// Takes a key of a confirmation that has only one right answer. `typed` is the text to compare with the phrase.
pub(super) fn answer(prompt: &mut Prompt, typed: &str, action: &Action) -> PromptAnswer {
    match (&prompt.phrase, action) {
        (Phrase::Yes, Action::Edit(InputRequest::InsertChar('y' | 'Y'))) => PromptAnswer::Yes,
        (_, Action::Back) | (Phrase::Yes, Action::Edit(_) | Action::Enter) => PromptAnswer::No,
        (phrase, Action::Enter) if phrase.accepts(typed) => PromptAnswer::Yes,
        _ => edit(prompt, action),
    }
}

/// Takes a key that neither confirms nor cancels.
pub(super) fn edit(prompt: &mut Prompt, action: &Action) -> PromptAnswer {
    match (&prompt.phrase, action) {
        (Phrase::Exactly(_), Action::Enter) => prompt.wrong = true,
        (Phrase::Exactly(_), Action::Edit(request)) => {
            prompt.wrong = false;
            prompt.input.handle(*request);
        }
        _ => {}
    }
    PromptAnswer::Typing
}
