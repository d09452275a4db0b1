//! The typed confirmation of a change.

use tui_input::Input;

use crate::present::confirm::Phrase;
use crate::terms::Timestamp;

/// A new prompt ignores keys for this many milliseconds, because keys typed ahead were not meant for it.
pub(crate) const PROMPT_GUARD_MS: i64 = 500;

/// The confirmation of a plan.
#[derive(Debug, Clone)]
pub(crate) struct Prompt {
    /// What the user must type to confirm the plan.
    pub phrase: Phrase,
    /// What the user has typed so far.
    pub input: Input,
    /// The time when the prompt appeared.
    pub opened: Timestamp,
    /// Whether Enter was pressed on a wrong phrase.
    pub wrong: bool,
}

impl Prompt {
    pub(crate) fn new(phrase: Phrase, opened: Timestamp) -> Self {
        Self { phrase, input: Input::default(), opened, wrong: false }
    }

    /// Checks whether a key at `at` was typed ahead.
    pub(crate) fn is_deaf(&self, at: Timestamp) -> bool {
        at.0.saturating_sub(self.opened.0) < PROMPT_GUARD_MS
    }
}
