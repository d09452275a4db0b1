//! The typed command and its completions.

use tui_input::Input;

#[derive(Debug, Clone, Default)]
pub(crate) struct CommandInput {
    pub input: Input,
    /// The completions, as whole lines.
    pub candidates: Vec<String>,
    /// The completion that Tab inserted last.
    pub picked: Option<usize>,
    pub error: Option<String>,
}
