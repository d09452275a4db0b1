//! A change of state that a watcher writes to krescue's log.

/// A full sentence for the operator, with its level.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ChangeNotice {
    Info(String),
    Warning(String),
}

/// Logs a [`ChangeNotice`]. This is a macro because `tracing` needs the target at compile time.
macro_rules! log_notice {
    ($target:literal, $notice:expr) => {
        match $notice {
            $crate::observe::notice::ChangeNotice::Info(text) => tracing::info!(target: $target, "{text}"),
            $crate::observe::notice::ChangeNotice::Warning(text) => tracing::warn!(target: $target, "{text}"),
        }
    };
}
pub(super) use log_notice;
