//! Writes the data of `demo dying-disk`, and takes the one step of an evacuation that krescue leaves to the operator.

use std::path::Path;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

use super::failed;
use super::folder::has_running_job;
use crate::demo::{DemoTree, FullVolume, evacuation_target, keep_only, write_dying_disk};
use crate::ops::OpError;
use crate::terms::rights;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long the dashboard gets to show the instruction before the demo follows it.
const READING_TIME: Duration = Duration::from_secs(6);

pub(super) fn write(folder: &Path) -> Result<(DemoTree, FullVolume), OpError> {
    write_dying_disk(folder).map_err(failed)?.map_err(|error| {
        OpError::refused("cannot mount the read-only volume of this demo").because(&error).hint(rights::by_user(
            "Run it as root, or on a host that allows user namespaces.",
            "Run it on a host that allows mounts.",
        ))
    })
}

/// Runs `show`, and removes a log dir from `log.dirs` once it is evacuated.
pub(super) fn with_operator<T>(folder: &Path, show: impl FnOnce() -> T) -> T {
    let (open, closed) = channel::<()>();
    let operator = move || {
        let pause = |time| closed.recv_timeout(time) == Err(RecvTimeoutError::Timeout);
        let target = || evacuation_target(folder).filter(|_| !has_running_job(folder));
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
