//! Standard error, with the same color and `--ascii` options as standard output.

use std::fmt::Display;
use std::io::{self, Write};

use super::ascii::AsciiWriter;
use super::escape::TextWriter;
use super::options::{Colored, options};
use super::status_line::Shared;
use super::style::warning;

/// Returns standard error. Styles are removed if only standard output gets color.
pub(crate) fn stderr() -> Box<dyn Write> {
    let options = options();
    let shared: Box<dyn Write> = Box::new(Shared(io::stderr()));
    let stream: Box<dyn Write> = match options.color {
        Colored::Stdout => Box::new(anstream::StripStream::new(shared)),
        Colored::Neither | Colored::Both => shared,
    };
    if options.ascii { Box::new(TextWriter(AsciiWriter(stream))) } else { Box::new(TextWriter(stream)) }
}

/// Writes `warning: ` and `text` to standard error. A failure to write is ignored.
pub(crate) fn warn(text: impl Display) {
    let _ = writeln!(stderr(), "{} {text}", warning("warning:"));
}
