//! Sends krescue's `tracing` events to the Log pane while the dashboard has the terminal.

use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};

use tracing_subscriber::Layer as _;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;

use crate::dashboard::effect::LogLineSource;
use crate::dashboard::state::notice::NoticeLevel;
use crate::engine::read_audit;
use crate::ops::log_levels::pane_levels;
use crate::present::audit::audit_sentence;

macro_rules! log_to {
    ($target:literal, $level:expr, $text:expr) => {
        match $level {
            NoticeLevel::Note => tracing::info!(target: $target, "{}", $text),
            NoticeLevel::Warn => tracing::warn!(target: $target, "{}", $text),
            NoticeLevel::Error => tracing::error!(target: $target, "{}", $text),
        }
    };
}

/// Sends all events of this process to the Log pane, unless another subscriber is installed.
pub(crate) fn capture_tracing() {
    let pane = tui_logger::TuiTracingSubscriberLayer.with_filter(pane_levels());
    let registry = tracing_subscriber::registry().with(pane);
    if registry.try_init().is_ok() {
        // `init_logger` would start a thread that wakes 100 times a second. The event loop calls `flush` instead.
        tui_logger::set_default_level(tui_logger::LevelFilter::Debug);
        tui_logger::set_hot_buffer_depth(MAX_UNFLUSHED);
    }
}

/// The most events that are kept between two calls of [`flush`]. The pane holds no more either.
const MAX_UNFLUSHED: usize = 10_000;

/// Hands the new events to the Log pane.
pub(crate) fn flush() {
    tui_logger::move_events();
}

pub(crate) fn log(target: LogLineSource, level: NoticeLevel, text: &str) {
    // The macros want the target at compile time.
    match target {
        LogLineSource::Krescue => log_to!("krescue", level, text),
        LogLineSource::Finding => log_to!("finding", level, text),
        LogLineSource::Job => log_to!("job", level, text),
        LogLineSource::Audit => log_to!("audit", level, text),
    }
}

/// How many of the newest audit entries are logged at once.
const MAX_AUDIT_ENTRIES: usize = 500;
/// How many audit entries were logged so far. Like the Log pane, it exists once in a process.
static AUDIT_LOGGED: AtomicUsize = AtomicUsize::new(0);

/// Logs the audit entries that were added since the last call.
pub(super) fn log_audit(state_dir: &Path) {
    let entries = match read_audit(state_dir) {
        Ok(text) => text.entries,
        Err(error) => return log(LogLineSource::Audit, NoticeLevel::Warn, &error.sentence()),
    };
    let logged = AUDIT_LOGGED.swap(entries.len(), Ordering::Relaxed);
    // Rotation removes the oldest entries.
    let logged = if logged > entries.len() { 0 } else { logged };
    let from = logged.max(entries.len().saturating_sub(MAX_AUDIT_ENTRIES));
    for entry in entries.iter().skip(from) {
        log(LogLineSource::Audit, NoticeLevel::Note, &audit_sentence(entry));
    }
}
