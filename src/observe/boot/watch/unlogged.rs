//! Adds what the process shows to a server log that lacks it, because of its level or a rotation.

use std::path::Path;
use std::time::{Duration, Instant};

use super::{BootWatch, PROC};
use crate::observe::boot::open_files::is_listening;
use crate::observe::server_log::{BootEvent, BootPhase, Boots, LineTime, TimedEvent};

const INTERVAL: Duration = Duration::from_secs(1);

/// What the process showed when it was last asked.
#[derive(Debug, Default)]
pub(super) struct ProcessSigns {
    /// The ports that the broker opens once it is up.
    ports: Vec<u16>,
    last: Option<(Instant, Option<BootEvent>)>,
    /// Whether only the process shows that there is a startup.
    pub(super) is_only_source: bool,
}

impl BootWatch {
    /// Lets the broker count as up once it has opened one of `ports`.
    pub(crate) fn watch_ports(&mut self, ports: Vec<u16>) {
        self.signs.ports = ports;
    }

    /// Takes the recovery threads as the beginning of the loading, and an open client port as the end of the startup.
    pub(super) fn add_unlogged(&mut self) {
        let phase = self.boot().map(|boot| boot.phase);
        let is_due = self.signs.last.as_ref().is_none_or(|(at, _)| at.elapsed() >= INTERVAL);
        let is_wanted = self.no_log().is_none() && !self.signs.ports.is_empty() && phase != Some(BootPhase::Ended);
        if !is_due || !is_wanted {
            return;
        }
        let Some(process) = self.process else {
            return;
        };
        let seen = if self.threads.seen.alive() > 0 {
            (phase < Some(BootPhase::Loading)).then_some(BootEvent::LoadingLogs)
        } else {
            is_listening(Path::new(PROC), process.pid, &self.signs.ports).then_some(BootEvent::Started)
        };
        // The log gets one interval to report a change itself, or an error such as that of a second listener.
        let is_settled =
            self.signs.last.replace((Instant::now(), seen.clone())).is_none_or(|(_, before)| before == seen);
        if is_settled && let Some(event) = seen {
            if phase.is_none() {
                (self.boots, self.signs.is_only_source) = (Boots::default(), true);
            }
            self.boots.take(TimedEvent { time: LineTime::UNKNOWN, event });
        }
    }
}
