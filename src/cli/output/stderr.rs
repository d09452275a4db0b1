//! Prints warnings, errors and `tracing` events.
//!
//! Standard error has the same color and `--ascii` options as standard output. An error says what failed, why, and what
//! to do next. Events go to `--log-file` and, with `-v`, to standard error.

use std::fmt::Display;
use std::fs::File;
use std::io::{self, Write};
use std::path::Path;
use std::sync::Arc;

use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{Layer as _, fmt};

use super::escape::{EscapingWriter, EventWriter};
use super::status_line::ScreenWriter;
use super::style::{ColoredStreams, options, warning};
use super::writers::AsciiWriter;
use crate::disk::files;
use crate::ops::{ErrorCode, Exit, OpError, log_levels};
use crate::terms::CommandLine;

/// Returns standard error. Styles are removed if only standard output gets color.
pub(crate) fn stderr() -> Box<dyn Write> {
    let options = options();
    let shared: Box<dyn Write> = Box::new(ScreenWriter(io::stderr()));
    let stream: Box<dyn Write> = match options.color {
        ColoredStreams::Stdout => Box::new(anstream::StripStream::new(shared)),
        ColoredStreams::Neither | ColoredStreams::Both => shared,
    };
    if options.ascii { Box::new(EscapingWriter(AsciiWriter(stream))) } else { Box::new(EscapingWriter(stream)) }
}

/// Writes a line for people to standard error. A failure to write is ignored.
pub(crate) fn note(text: impl Display) {
    let _ = writeln!(stderr(), "{text}");
}

/// Writes `warning: ` and `text` to standard error. A failure to write is ignored.
pub(crate) fn warn(text: impl Display) {
    let _ = writeln!(stderr(), "{} {text}", warning("warning:"));
}

impl OpError {
    /// Writes the message, each cause and each next step on a line of its own.
    pub fn write(&self, to: &mut dyn Write) -> io::Result<()> {
        let kind = match self.exit {
            Exit::Refused => "refused",
            Exit::Stopped => "stopped",
            _ => "error",
        };
        writeln!(to, "krescue: {kind} [{}]: {}", self.code, self.message)?;
        for cause in &self.causes {
            writeln!(to, "  cause: {cause}")?;
        }
        for hint in &self.hints {
            writeln!(to, "  next: {hint}")?;
        }
        writeln!(to, "  help: {}", CommandLine::explain().code(self.code.to_string()))
    }
}

/// What the terminal is used for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::cli) enum Console {
    /// A command prints text, so events may go to standard error.
    Text,
    /// The dashboard draws on it, so events go to the Log pane instead.
    Dashboard,
}

/// Installs the subscriber of this process, if a log file or `-v` asks for one.
pub(in crate::cli) fn start_logging(file: Option<&Path>, console: Console) -> Result<(), OpError> {
    let stderr_level = match (console, options().verbosity) {
        (Console::Dashboard, _) | (_, 0) => None,
        (_, 1) => Some(LevelFilter::INFO),
        _ => Some(LevelFilter::DEBUG),
    };
    if file.is_none() && stderr_level.is_none() {
        return Ok(());
    }
    // Each event is one appending write, so a job process can share the file. On a full disk, events are dropped.
    let to_file = file.map(open_log_file).transpose()?.map(|file| {
        let layer = fmt::layer().with_ansi(false).log_internal_errors(false);
        let file = Arc::new(file);
        layer.with_writer(move || EventWriter(Arc::clone(&file))).with_filter(log_levels::file_levels())
    });
    let to_stderr = stderr_level.map(|level| {
        let layer = fmt::layer().with_ansi(false).log_internal_errors(false);
        layer.with_writer(|| EventWriter(ScreenWriter(io::stderr()))).with_filter(level)
    });
    let subscriber = tracing_subscriber::registry().with(to_file).with(to_stderr);
    // A process has one subscriber, so this one must also feed the Log pane.
    if console == Console::Dashboard {
        let subscriber = subscriber.with(tui_logger::TuiTracingSubscriberLayer.with_filter(log_levels::pane_levels()));
        if subscriber.try_init().is_ok() {
            let _ = tui_logger::init_logger(tui_logger::LevelFilter::Debug);
        }
        return Ok(());
    }
    // A program that embeds krescue may have installed its own subscriber.
    let _ = subscriber.try_init();
    Ok(())
}

/// Opens the log file for appending. Only its owner can read a new one, because events name topics, hosts and paths.
fn open_log_file(path: &Path) -> Result<File, OpError> {
    files::append_to_log_file(path).map_err(|error| {
        OpError::failed(format!("cannot open the log file {}", path.display()))
            .code(ErrorCode::FileUnwritable)
            .because(&error)
            .hint("Give --log-file a path in a directory that you can write to.")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, thiserror::Error)]
    #[error("outer")]
    struct Outer(#[source] io::Error);

    #[test]
    fn an_error_says_what_why_and_what_next() {
        let source = Outer(io::Error::other("inner"));
        let error = OpError::refused("the lock of /d1 is held").because(&source).hint("Stop the broker first.");
        let mut text = Vec::new();
        error.write(&mut text).unwrap();
        assert_eq!(
            String::from_utf8(text).unwrap(),
            "krescue: refused [precondition]: the lock of /d1 is held\n  cause: outer\n  cause: inner\n  next: Stop the broker first.\n  help: krescue explain precondition\n"
        );
        assert_eq!(error.exit.code(), 4);
    }
}
