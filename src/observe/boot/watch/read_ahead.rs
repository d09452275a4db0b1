//! Reads the beginning of a piped log before anything is reported about it.

use std::io;
use std::time::Instant;

use super::{BootWatch, EventSource, SETTLE};
use crate::observe::server_log::Boot;
use crate::terms::Timestamp;

impl BootWatch {
    /// Reads a pipe until it ends or `is_enough`, for at most [`SETTLE`]. The next poll reports what was read.
    ///
    /// The end of a pipe arrives a moment after its data. Until then, a finished excerpt looks like a growing log.
    pub(crate) fn read_ahead(&mut self, now: Timestamp, is_enough: fn(&Boot) -> bool) -> io::Result<()> {
        let EventSource::Log(log) = &mut self.events else {
            return Ok(());
        };
        let begin = Instant::now();
        while let Some(left) = SETTLE.checked_sub(begin.elapsed())
            && !(log.is_file() || log.is_foreign() || log.is_over(now.0))
            && !self.boots.last().is_some_and(is_enough)
        {
            if log.take(&mut self.boots, left)? {
                self.log_at = Some(now);
            }
        }
        Ok(())
    }
}
