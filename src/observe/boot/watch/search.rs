//! Keeps a watch on the best log of its process, and notices a log of another broker.

use std::path::Path;

use super::{BootWatch, Origin, PROC};
use crate::observe::boot::event_source::EventSource;
use crate::observe::boot::log_file::LogSearch;
use crate::observe::boot::meter::BootMeter;
use crate::observe::boot::open_files::is_listening;
use crate::observe::server_log::{Boot, BootEvent, Boots, LineTime, LogSource, Symptoms, TimedEvent};

impl BootWatch {
    /// Makes the watch switch to a better log when the process opens one. The broker opens `ports` once it is up.
    pub(crate) fn follow_process_log(&mut self, ports: Vec<u16>) {
        self.search = Some(LogSearch::new(ports));
    }

    /// Returns what the log shows about a broker that was up.
    pub(crate) fn symptoms(&mut self) -> Option<&Symptoms> {
        match &mut self.events {
            EventSource::Log(log) => Some(log.symptoms()).filter(|it| it.is_serving),
            EventSource::Signs(_) => None,
        }
    }

    /// Switches to a better log, and ends a startup that the log does not have because it was rotated away.
    pub(super) fn search_log(&mut self) {
        let has_ended = self.boot().is_some_and(|boot| boot.end.is_some());
        let is_logged = self.boot().is_some_and(|boot| boot.began.is_some());
        let search = self.search.as_mut().filter(|it| it.is_due() && !has_ended);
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
        } else if current.is_some() && !is_logged && is_listening(proc, process.pid, &search.ports) {
            let (time, event) = (LineTime::UNKNOWN, BootEvent::Started);
            if self.boot().is_none() {
                self.boots = Boots::default();
            }
            self.boots.take(TimedEvent { time, event });
            self.is_up_unlogged = true;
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
