//! The state of the `:` command line: the typed command, its completions and its error.

use tui_input::Input;

#[derive(Debug, Clone, Default)]
pub(crate) struct CommandInput {
    pub input: Input,
    /// The completions, as whole lines.
    pub completions: Vec<String>,
    /// The completion that Tab inserted last.
    pub selected: Option<usize>,
    pub error: Option<String>,
}
