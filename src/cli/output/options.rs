//! How text is shown in this process.

use std::os::fd::AsFd;
use std::sync::OnceLock;

/// How text is shown in this process.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(in crate::cli) struct Options {
    /// How often `-v` was given.
    pub(in crate::cli) verbosity: u8,
    /// The streams that get color.
    pub(in crate::cli) color: Colored,
    /// Whether krescue's own symbols are replaced with ASCII.
    pub(in crate::cli) ascii: bool,
    /// The width of standard output in columns, if it is a terminal.
    pub(in crate::cli) columns: Option<usize>,
}

/// The streams that get color.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(in crate::cli) enum Colored {
    #[default]
    Neither,
    Stdout,
    Both,
}

static OPTIONS: OnceLock<Options> = OnceLock::new();

/// Sets the options for the rest of the process. Only the first call has an effect.
pub(in crate::cli) fn configure(options: Options) {
    let _ = OPTIONS.set(options);
}

pub(super) fn options() -> Options {
    OPTIONS.get().copied().unwrap_or_default()
}

/// Returns whether `--verbose` was given: text then includes where facts came from, and harmless notes.
pub(crate) fn verbose() -> bool {
    options().verbosity > 0
}

/// Returns whether standard output gets color, by `--color`, `NO_COLOR` and the terminal.
pub(crate) fn has_color() -> bool {
    options().color != Colored::Neither
}

/// Returns the width of a stream in columns, or `None` if it is not a terminal or reports no size.
pub(crate) fn terminal_columns(stream: impl AsFd) -> Option<usize> {
    let size = rustix::termios::tcgetwinsize(stream).ok()?;
    (size.ws_col > 0).then_some(usize::from(size.ws_col))
}
