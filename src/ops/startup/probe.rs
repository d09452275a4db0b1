//! Samples the progress of a startup for about a second.

use std::path::Path;
use std::time::{Duration, Instant};

use super::logs::loaded_dirs;
use super::setup::{PROC, WatchSetup, open_server_log, start_watch};
use crate::host::ports::{client_ports, serving_ports};
use crate::host::{Host, Presence};
use crate::observe::{BootReport, Origin, PollInterval, ProcessIdentity, is_broker, is_listening};
use crate::ops::clock;
use crate::plan::RecoveryPlan;

/// How long the startup is sampled. Measuring a rate needs most of this time.
const SAMPLE_TIME: Duration = Duration::from_millis(1200);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Whether the broker is starting.
#[derive(Debug)]
pub(crate) enum StartupProbe {
    Starting(Box<BootReport>),
    /// The broker is stopped, or up.
    NotStarting,
    /// A signal has ended the startup, but the process continues its recovery.
    StoppedInRecovery,
    Unknown,
}

impl StartupProbe {
    /// Returns whether the broker is starting; `None` if that is unknown.
    pub(crate) fn is_starting(&self) -> Option<bool> {
        match self {
            Self::Starting(_) => Some(true),
            Self::NotStarting | Self::StoppedInRecovery => Some(false),
            Self::Unknown => None,
        }
    }
}

/// Returns the broker's process while it has not opened a client port, and else what is known without a sample.
pub(crate) fn starting_process(host: &Host) -> Result<ProcessIdentity, StartupProbe> {
    let proc = Path::new(PROC);
    let pid = match &host.presence {
        Presence::Down => return Err(StartupProbe::NotStarting),
        presence => presence.pid().filter(|pid| is_broker(proc, *pid)),
    };
    let process = pid.and_then(|pid| ProcessIdentity::of(proc, pid)).ok_or(StartupProbe::Unknown)?;
    // Do not read the server log of a broker that is up, because it may be long.
    let ports = serving_ports(&host.candidate.broker);
    if !ports.is_empty() && is_listening(proc, process.pid, &ports) {
        return Err(StartupProbe::NotStarting);
    }
    // A dedicated controller loads no partitions, so its startup has no progress.
    if client_ports(&host.candidate.broker).is_empty() {
        return Err(StartupProbe::Unknown);
    }
    Ok(process)
}

/// Samples the startup of the running broker. `plan` provides the names and sizes of its segments. A startup that
/// `is_forbidden` gets one poll, because its rate does not matter.
pub(crate) fn probe_startup(host: &Host, plan: &RecoveryPlan, is_forbidden: bool) -> StartupProbe {
    let process = match starting_process(host) {
        Ok(process) => process,
        Err(known) => return known,
    };
    let ports = client_ports(&host.candidate.broker);
    let Ok(mut watch) = start_watch(WatchSetup {
        process: Some(process),
        log: open_server_log(process),
        origin: Origin::Own,
        dirs: Some(loaded_dirs(plan, &host.launch)),
        ports,
        agents: vec![],
    }) else {
        return StartupProbe::Unknown;
    };
    watch.strays = super::strays::filter(host);
    let begin = Instant::now();
    let mut last: Option<BootReport> = None;
    let mut interval = PollInterval::default();
    while begin.elapsed() < SAMPLE_TIME {
        let timeout = interval.keep(&watch, POLL_INTERVAL);
        let Ok(mut report) = watch.poll(clock::now(), timeout) else {
            return StartupProbe::Unknown;
        };
        if report.as_ref().is_some_and(BootReport::was_stopped_in_recovery) {
            return StartupProbe::StoppedInRecovery;
        }
        if report.as_ref().is_some_and(|report| report.end.is_some()) {
            return StartupProbe::NotStarting;
        }
        if let (Some(new), Some(old)) = (&mut report, &mut last) {
            // The watch reports these only once.
            new.history = new.history.take().or(old.history.take());
            new.troubles.splice(0..0, old.troubles.drain(..));
        }
        last = report.or(last);
        if is_forbidden {
            break;
        }
    }
    last.map_or(StartupProbe::Unknown, |report| StartupProbe::Starting(Box::new(report)))
}

/// Returns the age of the process that holds the log dirs.
pub(crate) fn process_age_ms(host: &Host) -> Option<i64> {
    let proc = Path::new(PROC);
    Some(clock::now().0 - ProcessIdentity::of(proc, host.presence.pid()?)?.began_ms(proc)?)
}
