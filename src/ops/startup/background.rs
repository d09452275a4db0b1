//! Watches the startup of a running broker process until it has caught up, and reports each change.
//!
//! The dashboard runs this on a thread. A broker has *caught up* when it is unfenced and in the ISR of all its
//! partitions. Its *incarnation* id distinguishes this run's registration in the metadata log from an earlier one.

use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use super::catch_up::CatchUpWatch;
use super::first_pass::FirstPassWatch;
use super::setup::{
    NoLog, PROC, WatchSetup, dirs_to_load, metrics_agents, open_server_log, start_watch, startup_logs, stray_filter,
};
use crate::host::Host;
use crate::host::ports::{client_ports, serving_ports};
use crate::observe::server_log::{LogSource, StartupEnd, StartupPhase};
use crate::observe::{
    CatchUp, LogOrigin, ProcessIdentity, SETTLE, StartupReport, StartupWatch, is_broker, is_listening,
};
use crate::ops::Context;
use crate::ops::clock::now;
use crate::terms::Timestamp;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The number of retries before the broker is assumed to have no log file.
const LOG_RETRIES: u32 = 4;
/// The number of retries for a node without a client port, whose startup only a log can show.
const MAX_LOG_RETRIES: u32 = 240;
/// The time between two polls of a broker that is catching up.
const CATCH_UP_INTERVAL: Duration = Duration::from_secs(2);
/// Out-of-sync replicas count as part of the startup while the process is younger than this, in ms.
const MAX_CATCH_UP_AGE_MS: i64 = 24 * 3_600_000;

/// Returns the process with this id if it is a broker. A krescue job holds the same locks, but is not one.
pub(crate) fn broker_process(pid: Option<u32>) -> Option<ProcessIdentity> {
    let proc = Path::new(PROC);
    ProcessIdentity::of(proc, pid.filter(|pid| is_broker(proc, *pid))?)
}

/// Returns when the process began, unless it has opened its port.
pub(crate) fn launched_at(host: &Host, process: ProcessIdentity) -> Option<Timestamp> {
    let proc = Path::new(PROC);
    let is_up = is_listening(proc, process.pid, &serving_ports(&host.candidate.broker));
    if is_up { None } else { process.began_ms(proc).map(Timestamp) }
}

/// A watch of one broker process.
pub(crate) struct BackgroundWatch<'a> {
    pub(crate) context: &'a Context,
    pub(crate) host: &'a Host,
    pub(crate) process: ProcessIdentity,
    /// Ends the watch when it is set.
    pub(crate) stop: &'a AtomicBool,
    /// Receives each report that differs from the previous one.
    pub(crate) emit: &'a dyn Fn(&StartupReport),
}

impl BackgroundWatch<'_> {
    /// Blocks until the startup has ended. Emits nothing for a broker that is already up and in sync.
    pub(crate) fn run(&self) -> io::Result<()> {
        let mut catch_up = CatchUpWatch::find(self.host);
        let Some(mut watch) = self.start(catch_up.as_mut()) else {
            return Ok(());
        };
        // The sizes of the partitions give the progress its total. With a server log, they are listed only once the
        // broker turns out to be starting. Without one, `start` has listed them.
        let mut is_listed = watch.no_log().is_some();
        let mut last: Option<StartupReport> = None;
        let first_pass = FirstPassWatch::start(self.context, &self.host.candidate);
        while !self.is_stopped() {
            let timeout = watch.wait_for_poll(POLL_INTERVAL);
            let Some(mut report) = watch.poll(now(), timeout)? else {
                continue;
            };
            let incarnation = watch.startup().and_then(|startup| startup.incarnation.clone());
            let incarnation = incarnation.as_deref();
            // A startup that ended before the first poll is not shown, unless the broker is still catching up.
            if let (None, Some(end)) = (&last, &report.end)
                && !(*end == StartupEnd::Up && self.is_catching_up(catch_up.as_mut(), incarnation))
            {
                return Ok(());
            }
            if !is_listed {
                is_listed = true;
                let dirs = dirs_to_load(self.context, self.host).ok();
                watch.take_logs(dirs.as_deref().map(startup_logs));
                continue;
            }
            let has_ended = report.end.is_some();
            report.first_pass = first_pass.poll();
            if report.phase > StartupPhase::Loading {
                report.catch_up = catch_up.as_mut().and_then(|catch_up| catch_up.poll(incarnation));
            }
            if last.as_ref().is_none_or(|last| has_changed(last, &report)) {
                (self.emit)(&report);
                last = Some(report);
            }
            if has_ended {
                break;
            }
        }
        if let Some(last) = last {
            self.follow_catch_up(watch, last, catch_up);
        }
        Ok(())
    }

    fn is_stopped(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    /// Sets up the watch. Returns `None` if the process has exited or cannot be watched, or if a broker without a
    /// server log is already up and in sync.
    fn start(&self, catch_up: Option<&mut CatchUpWatch>) -> Option<StartupWatch> {
        let log = self.wait_for_log()?;
        let ports = client_ports(&self.host.candidate.broker);
        let mut dirs = None;
        if log.is_err() && !ports.is_empty() {
            let is_up = is_listening(Path::new(PROC), self.process.pid, &ports);
            if is_up && !self.is_catching_up(catch_up, None) {
                return None;
            }
            dirs = Some(dirs_to_load(self.context, self.host).ok()?);
        }
        let agents = metrics_agents(self.process);
        let setup = WatchSetup { process: Some(self.process), log, origin: LogOrigin::Own, dirs, ports, agents };
        let mut watch = start_watch(setup).ok()?;
        watch.follow_process_log();
        watch.strays = stray_filter(self.host);
        Some(watch)
    }

    /// Checks whether a broker that is up still has to catch up after its startup.
    fn is_catching_up(&self, watch: Option<&mut CatchUpWatch>, incarnation: Option<&str>) -> bool {
        let began = self.process.began_ms(Path::new(PROC));
        let is_young = began.is_some_and(|began| now().0 - began < MAX_CATCH_UP_AGE_MS);
        if !is_young {
            return false;
        }
        let seen = watch.and_then(|watch| watch.poll(incarnation));
        // A node that is only a controller never registers as a broker.
        seen.is_some_and(|seen| seen.partitions > 0 && seen.is_behind())
    }

    /// Keeps watching a started broker for late errors in its log, and until all its partitions are in sync.
    fn follow_catch_up(&self, mut watch: StartupWatch, mut last: StartupReport, mut catch_up: Option<CatchUpWatch>) {
        let begin = Instant::now();
        while last.end == Some(StartupEnd::Up)
            && (last.catch_up.as_ref().is_some_and(CatchUp::is_behind)
                || (watch.may_grow() && begin.elapsed() < SETTLE))
            && watch.is_running()
            && !self.is_stopped()
        {
            std::thread::sleep(CATCH_UP_INTERVAL);
            let Ok(Some(mut report)) = watch.poll(now(), Duration::ZERO) else {
                return;
            };
            let incarnation = watch.startup().and_then(|startup| startup.incarnation.as_deref());
            report.catch_up = catch_up.as_mut().and_then(|catch_up| catch_up.poll(incarnation));
            report.first_pass.clone_from(&last.first_pass);
            if has_changed(&last, &report) {
                (self.emit)(&report);
            }
            last = report;
        }
    }

    /// Waits briefly for a new process to open its log. Returns `None` if the process has exited.
    fn wait_for_log(&self) -> Option<Result<LogSource, NoLog>> {
        // Without a client port, as on a controller, only a log shows the startup.
        let needs_log = client_ports(&self.host.candidate.broker).is_empty();
        let max_retries = if needs_log { MAX_LOG_RETRIES } else { LOG_RETRIES };
        let mut retries = 0;
        while !self.is_stopped() && self.process.is_running(Path::new(PROC)) {
            match open_server_log(self.process) {
                Err(NoLog::NoFile) if retries < max_retries => retries += 1,
                log => return Some(log),
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        None
    }
}

/// Checks whether a report differs from the previous one in more than its time.
fn has_changed(before: &StartupReport, now: &StartupReport) -> bool {
    let mut same = before.clone();
    same.at = now.at;
    same.finished.clear();
    same.troubles.clear();
    same != *now
}
