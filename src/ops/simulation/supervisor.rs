//! A supervisor that keeps starting the simulated broker on a full volume, and the server log of those startups.

use std::io;
use std::path::{Path, PathBuf};

use super::replica::append;
use crate::host::last_run::DEMO_LOG;
use crate::terms::Timestamp;

/// The ms from one failure to the next.
const TURN_MS: i64 = 15_000;
/// The ms that a startup lasts.
const STARTUP_MS: i64 = 2_000;
const EARLIER_FAILURES: i64 = 4;

const FIRST_LINE: &str = "INFO Registered `kafka:type=kafka.Log4jController` MBean \
    (org.apache.kafka.server.logger.Log4jControllerRegistration)";
const FAILURE: &str = "ERROR Encountered fatal fault: Error starting LogManager \
    (org.apache.kafka.server.fault.ProcessTerminatingFaultHandler)\njava.io.IOException: No space left on device";
const SIGNAL: &str =
    "INFO Terminating process due to signal SIGTERM (org.apache.kafka.common.utils.internals.LoggingSignalHandler)";

pub(super) struct Supervisor {
    log: PathBuf,
    failed_at: Timestamp,
}

impl Supervisor {
    /// Returns a supervisor whose last startups have failed, the newest one `now`.
    pub(super) fn in_loop(folder: &Path, now: Timestamp) -> io::Result<Self> {
        let mut supervisor = Self { log: folder.join(DEMO_LOG), failed_at: now };
        for turns in (0..EARLIER_FAILURES).rev() {
            supervisor.log_failure(Timestamp(now.0 - turns * TURN_MS))?;
        }
        Ok(supervisor)
    }

    pub(super) fn is_due(&self, now: Timestamp) -> bool {
        now.0 - self.failed_at.0 >= TURN_MS
    }

    pub(super) fn log_failure(&mut self, at: Timestamp) -> io::Result<()> {
        self.failed_at = at;
        self.log_startup(Timestamp(at.0 - STARTUP_MS), at, FAILURE)
    }

    /// Ends the loop with a startup that gets the signal at once.
    pub(super) fn stop(self, now: Timestamp) -> io::Result<()> {
        self.log_startup(now, now, SIGNAL)
    }

    fn log_startup(&self, began: Timestamp, ended: Timestamp, last_line: &str) -> io::Result<()> {
        let text = format!("[{}] {FIRST_LINE}\n[{}] {last_line}\n", line_time(began)?, line_time(ended)?);
        append(&self.log, text.as_bytes(), ended)
    }
}

fn line_time(at: Timestamp) -> io::Result<String> {
    let time = jiff::Timestamp::from_millisecond(at.0).map_err(io::Error::other)?;
    Ok(time.strftime("%F %T,%3f").to_string())
}
