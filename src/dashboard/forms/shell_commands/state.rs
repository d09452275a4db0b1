//! The commands on the page.

/// Shell commands, of which the selected one is copied.
#[derive(Debug, Clone)]
pub(crate) struct CommandsPage {
    /// Each command, and the heading above it.
    pub(crate) commands: Vec<(Option<String>, String)>,
    pub(crate) selected: usize,
}
