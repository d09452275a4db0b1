//! Sends `tracing` events to `--log-file` and, with `-v`, to standard error.

use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::Arc;

use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{Layer as _, fmt};

use super::escape::EventWriter;
use super::options::options;
use super::status_line::Shared;
use crate::disk::files;
use crate::ops::{ErrorCode, OpError, diagnostics};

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
    let to_file = file.map(open).transpose()?.map(|file| {
        let layer = fmt::layer().with_ansi(false).log_internal_errors(false);
        let file = Arc::new(file);
        layer.with_writer(move || EventWriter(Arc::clone(&file))).with_filter(diagnostics::file_levels())
    });
    let to_stderr = stderr_level.map(|level| {
        let layer = fmt::layer().with_ansi(false).log_internal_errors(false);
        layer.with_writer(|| EventWriter(Shared(io::stderr()))).with_filter(level)
    });
    let subscriber = tracing_subscriber::registry().with(to_file).with(to_stderr);
    // A process has one subscriber, so this one must also feed the Log pane.
    if console == Console::Dashboard {
        let subscriber = subscriber.with(tui_logger::TuiTracingSubscriberLayer.with_filter(diagnostics::pane_levels()));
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
fn open(path: &Path) -> Result<File, OpError> {
    files::append_output(path).map_err(|error| {
        OpError::failed(format!("cannot open the log file {}", path.display()))
            .code(ErrorCode::FileUnwritable)
            .because(&error)
            .hint("Give --log-file a path in a directory that you can write to.")
    })
}
