//! The building blocks of text output: styles, tables, bars and wrapped paragraphs.
//!
//! Commands write to a `&mut dyn Write`. How their text looks depends on [`Options`], which [`run`](crate::cli::run)
//! sets once for the process. Until then (in unit tests, for example) text is plain: no color and no wrapping.

mod ascii;
mod bar;
mod escape;
mod fold;
mod logging;
mod paragraph;
mod pipe;
mod repeats;
pub(super) mod status_line;
mod stderr;
mod style;
mod table;
pub(super) mod verdict;

use std::io;
use std::os::fd::AsFd;
use std::sync::OnceLock;

pub(super) use ascii::AsciiWriter;
pub(crate) use bar::{bar, usage_bar};
pub(super) use escape::TextWriter;
pub(crate) use escape::lines;
pub(super) use fold::Page;
pub(crate) use fold::{Fold, flush_keeping};
pub(super) use logging::{Console, start_logging};
pub(crate) use paragraph::{hanging, next, next_command, paragraph, width};
pub(super) use pipe::IgnoreBrokenPipe;
pub(crate) use repeats::{group_by, name_some};
pub(super) use status_line::Heartbeat;
pub(crate) use stderr::{stderr, warn};
pub(crate) use style::{Style, command, danger, dim, good, heading, warning};
pub(crate) use table::{Align, Table};

/// How text is shown in this process.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Options {
    /// How often `-v` was given.
    pub(super) verbosity: u8,
    /// The streams that get color.
    pub(super) color: Colored,
    /// Whether krescue's own symbols are replaced with ASCII.
    pub(super) ascii: bool,
    /// The width of standard output in columns, if it is a terminal.
    pub(super) columns: Option<usize>,
}

/// The streams that get color.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Colored {
    #[default]
    Neither,
    Stdout,
    Both,
}

static OPTIONS: OnceLock<Options> = OnceLock::new();

/// Sets the options for the rest of the process. Only the first call has an effect.
pub(super) fn configure(options: Options) {
    let _ = OPTIONS.set(options);
}

fn options() -> Options {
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

/// Writes a dimmed paragraph, but only with `--verbose`.
pub(crate) fn detail(out: &mut dyn io::Write, text: impl std::fmt::Display) -> io::Result<()> {
    if verbose() {
        paragraph(out, 0, dim(text))?;
    }
    Ok(())
}
