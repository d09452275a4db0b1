//! Takes the one step of an evacuation that krescue leaves to the operator.

use std::path::Path;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

use super::folder::has_running_job;
use crate::demo::{evacuation_target, keep_only};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long the dashboard gets to show the instruction before the demo follows it.
const READING_TIME: Duration = Duration::from_secs(6);

/// Runs `show`, and removes a log dir from `log.dirs` once it is evacuated.
pub(super) fn with_operator<T>(folder: &Path, show: impl FnOnce() -> T) -> T {
    let (open, closed) = channel::<()>();
    let operator = move || {
        let pause = |time| closed.recv_timeout(time) == Err(RecvTimeoutError::Timeout);
        let target = || {
            let log_dir = evacuation_target(folder)?;
            if has_running_job(folder) { None } else { Some(log_dir) }
        };
        while pause(POLL_INTERVAL) {
            if target().is_some()
                && pause(READING_TIME)
                && let Some(log_dir) = target()
            {
                match keep_only(folder, log_dir) {
                    Ok(()) => {
                        tracing::info!(target: "krescue", "The demo set log.dirs to {log_dir} for you.");
                    }
                    Err(error) => {
                        tracing::warn!(target: "krescue", "The demo cannot edit log.dirs: {error}");
                    }
                }
                return;
            }
        }
    };
    std::thread::scope(|scope| {
        scope.spawn(operator);
        // Dropping the sender ends the thread, also after a panic.
        let _open = open;
        show()
    })
}
