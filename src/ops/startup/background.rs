//! Watches the startup of a running broker process until it has caught up, and reports each change.
//!
//! The dashboard runs this on a thread. A broker has *caught up* when it is unfenced and in the ISR of all its
//! partitions. Its *incarnation* id distinguishes this run's registration in the metadata log from an earlier one.
//! The forecast of the first retention pass runs on another thread, which `krescue watch` uses too.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use super::catch_up::CatchUpWatch;
use super::setup::{
    NoLog, PROC, WatchSetup, dirs_to_load, metrics_agents, open_server_log, partitions_to_load, start_watch,
    stray_filter,
};
use crate::host::ports::{client_ports, serving_ports};
use crate::host::{BrokerCandidate, Host, HostAccess};
use crate::observe::server_log::{LogSource, StartupEnd, StartupPhase};
use crate::observe::{
    FirstRetentionPass, IsrCatchUp, LINGER_TIME, LogOrigin, ProcessIdentity, StartupReport, StartupWatch, is_broker,
    is_listening,
};
use crate::ops::clock::now;
use crate::ops::retention::host_logs::read_logs_with_cluster;
use crate::ops::{Context, OpError};
use crate::plan::retention::{WhatIf, WhatIfScope};
use crate::terms::{CommandLine, Order, Timestamp};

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
    ProcessIdentity::read(proc, pid.filter(|pid| is_broker(proc, *pid))?)
}

/// Returns when the process began, unless it has opened its port.
pub(crate) fn launched_at(host: &Host, process: ProcessIdentity) -> Option<Timestamp> {
    let proc = Path::new(PROC);
    let is_up = is_listening(proc, process.pid, &serving_ports(&host.candidate.broker));
    if is_up { None } else { process.began_ms(proc).map(Timestamp) }
}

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
        let mut is_listed = watch.no_log_reason().is_some();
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
            if last.is_none()
                && let Some(end) = &report.end
                && !(*end == StartupEnd::Up && self.is_catching_up(catch_up.as_mut(), incarnation))
            {
                return Ok(());
            }
            if !is_listed {
                is_listed = true;
                let dirs = dirs_to_load(self.context, self.host).ok();
                watch.set_partitions_to_recover(dirs.as_deref().map(partitions_to_load));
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
        watch.stray_filter = stray_filter(self.host);
        Some(watch)
    }

    /// Checks whether a broker that is up still has to catch up after its startup.
    fn is_catching_up(&self, watch: Option<&mut CatchUpWatch>, incarnation: Option<&str>) -> bool {
        let began = self.process.began_ms(Path::new(PROC));
        let is_young = began.is_some_and(|began| now().0 - began < MAX_CATCH_UP_AGE_MS);
        if !is_young {
            return false;
        }
        let progress = watch.and_then(|watch| watch.poll(incarnation));
        // A node that is only a controller never registers as a broker.
        progress.is_some_and(|progress| progress.partitions > 0 && progress.is_behind())
    }

    /// Keeps watching a started broker for late errors in its log, and until all its partitions are in sync.
    fn follow_catch_up(&self, mut watch: StartupWatch, mut last: StartupReport, mut catch_up: Option<CatchUpWatch>) {
        let begin = Instant::now();
        let may_log_late_error = |watch: &StartupWatch| watch.log_may_grow() && begin.elapsed() < LINGER_TIME;
        while last.end == Some(StartupEnd::Up)
            && (last.catch_up.as_ref().is_some_and(IsrCatchUp::is_behind) || may_log_late_error(&watch))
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

/// Checks whether a report differs from the previous one in more than its time. `finished` and `troubles` list only
/// what is new since the last poll, so any entry in `current` is a change, and those in `previous` do not count.
fn has_changed(previous: &StartupReport, current: &StartupReport) -> bool {
    let mut comparable = previous.clone();
    comparable.at = current.at;
    comparable.finished.clear();
    comparable.troubles.clear();
    comparable != *current
}

/// Forecasts what the first retention pass deletes. Kafka runs it 30 seconds after it has loaded the partitions, and
/// deletes all that expired while it was down. A thread does the work, because a broker can have many partitions.
#[derive(Debug)]
pub(crate) struct FirstPassWatch(Arc<OnceLock<FirstRetentionPass>>);

impl FirstPassWatch {
    /// Starts the forecast for `candidate`. It reads file names, sizes, indexes and the metadata log.
    pub(crate) fn start(context: &Context, candidate: &BrokerCandidate) -> Self {
        let forecast = Arc::new(OnceLock::new());
        let watch = Self(Arc::clone(&forecast));
        let context = context.clone();
        let candidate = candidate.clone();
        std::thread::spawn(move || {
            if let Ok(pass) = forecast_first_pass(&context, candidate) {
                tracing::debug!(
                    target: "startup",
                    segments = pass.segments,
                    bytes = pass.bytes,
                    topics = pass.topics.len(),
                    unknown_topics = pass.unknown_topics.len(),
                    "Forecast the first retention pass."
                );
                let _ = forecast.set(pass);
            } else {
                // The error is not logged, because it may quote a broker setting.
                tracing::warn!(
                    target: "startup",
                    "krescue cannot forecast what the first retention pass will delete. Run `{}` to see why.",
                    CommandLine::segments()
                );
            }
        });
        watch
    }

    /// Returns the forecast; `None` until it is ready, or if it failed.
    pub(crate) fn poll(&self) -> Option<FirstRetentionPass> {
        self.0.get().cloned()
    }
}

fn forecast_first_pass(context: &Context, candidate: BrokerCandidate) -> Result<FirstRetentionPass, OpError> {
    let host = Host::open(context, candidate, HostAccess::FILES)?;
    // `None` selects all partitions. The default `WhatIf` below leaves their retention settings as they are.
    let read = read_logs_with_cluster(context, &host, None)?;
    let mut retention = read.host;
    retention.now = context.current_time();
    let passes = retention.judge(WhatIf::default(), &WhatIfScope::Host);
    let mut pass = FirstRetentionPass {
        unknown_topics: read.uncertain_topics.into_keys().collect(),
        ..FirstRetentionPass::default()
    };
    let mut bytes_by_topic: BTreeMap<&str, u64> = BTreeMap::new();
    for (log, log_pass) in retention.logs.iter().zip(&passes) {
        let deleted = log_pass.totals.delete;
        pass.segments += deleted.segments;
        pass.bytes = pass.bytes.saturating_add(deleted.bytes);
        if deleted.segments > 0 {
            *bytes_by_topic.entry(&log.facts.topic_partition.topic).or_default() += deleted.bytes;
        }
    }
    pass.topics = bytes_by_topic.into_iter().map(|(name, bytes)| (name.to_owned(), bytes)).collect();
    pass.topics.order_by_key(|(_, bytes)| std::cmp::Reverse(*bytes));
    Ok(pass)
}
