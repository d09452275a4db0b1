//! The levels at which krescue's own `tracing` events go to its log file and to the dashboard's Log pane.

use tracing_subscriber::filter::{LevelFilter, Targets};

/// Returns the levels of a log file. The engine's event for each partition helps in a bug report.
pub(crate) fn file_levels() -> Targets {
    Targets::new().with_default(LevelFilter::DEBUG).with_target("engine", LevelFilter::TRACE)
}

/// Returns the levels of the Log pane. A line for each poll or request would push findings and the audit out of it.
pub(crate) fn pane_levels() -> Targets {
    Targets::new().with_default(LevelFilter::INFO).with_target("engine", LevelFilter::DEBUG)
}
