//! Keeps a watch on the best log of its process, and notices a log of another broker.

use std::path::Path;

use super::{BootWatch, Origin, PROC};
use crate::observe::boot::event_source::EventSource;
use crate::observe::boot::log_file::LogSearch;
use crate::observe::boot::meter::BootMeter;
use crate::observe::server_log::{Boot, BootEnd, BootPhase, Boots, LogSource, Symptoms};

impl BootWatch {
    /// Makes the watch switch to a better log when the process opens one.
    pub(crate) fn follow_process_log(&mut self) {
        self.search = Some(LogSearch::new());
    }

    /// Returns what the log shows about a broker that was up.
    pub(crate) fn symptoms(&mut self) -> Option<&Symptoms> {
        // Such lines show neither a step of a startup nor a failure, so a startup would be a guess.
        let is_routine = self.boot().is_some_and(|boot| {
            boot.phase == BootPhase::Starting
                && boot.incarnation.is_none()
                && boot.refused == 0
                && boot.end_if_gone() == BootEnd::Killed
        });
        match &mut self.events {
            EventSource::Log(log) => Some(log.symptoms()).filter(|symptoms| symptoms.is_serving || is_routine),
            EventSource::Signs(_) => None,
        }
    }

    /// Switches to a better log.
    pub(super) fn search_log(&mut self) {
        let has_ended = self.boot().is_some_and(|boot| boot.end.is_some());
        let search = self.search.as_mut().filter(|search| search.is_due() && !has_ended);
        let Some((search, process)) = search.zip(self.process) else {
            return;
        };
        let proc = Path::new(PROC);
        let current = match &self.events {
            EventSource::Log(log) => log.path(),
            EventSource::Signs(_) => None,
        };
        let better = search.search(proc, process.pid);
        let better = better.filter(|path| Some(path.as_path()) != current);
        if let Some(log) = better.and_then(|path| LogSource::file(&path).ok()) {
            self.events = EventSource::Log(Box::new(log));
            self.boots = Boots::default();
        }
    }

    /// Drops the process and the files if the server log names an unknown log dir: it is then another broker's log.
    pub(super) fn check_origin(&mut self, boot: &Boot) {
        if self.origin == Origin::Own || boot.dirs.is_empty() {
            return;
        }
        self.origin = Origin::Own;
        let is_ours = |path: &str| {
            let mut seen = self.meter.iter().flat_map(BootMeter::seen);
            seen.any(|(known, _)| known == path)
        };
        if !boot.dirs.iter().all(|dir| is_ours(&dir.path)) {
            (self.meter, self.process) = (None, None);
            self.is_other_broker = true;
            tracing::info!(
                target: "startup",
                "The server log names log dirs that this broker does not have, so krescue follows only the log."
            );
        }
    }
}
