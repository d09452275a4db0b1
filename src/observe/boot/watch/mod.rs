//! Watches one startup: polls its sources and reports what is new.

mod read_ahead;
mod search;
mod unlogged;

use std::io;
use std::path::Path;
use std::time::Duration;

use crate::observe::metrics::MetricsPoll;
use crate::observe::server_log::StrayFilter;
use crate::observe::server_log::{Boot, BootEnd, BootPhase, BootProblem, Boots, LineTime};
use crate::observe::supervisor::{KernelKill, cpu_quota_of, kernel_kill_of, supervision_of};
use crate::terms::{Order, Timestamp};

use super::attempts::{History, failed_before};
use super::changes::StartupChanges;
use super::dir_reports::dir_reports;
use super::event_source::{EventSource, LogGrowth};
use super::gauges::Gauges;
use super::log_bytes::LogBytes;
use super::log_file::LogSearch;
use super::meter::{BootMeter, Reads};
use super::report::{BootReport, BootSource, SourceReport, WorkReport};
use super::threads::{ProcessIdentity, RecoveryThreads, ThreadReads};
use super::truncated_bytes::cut_bytes;

const PROC: &str = "/proc";
/// The tolerance for clock adjustments since the process started, in ms.
const CLOCK_SLACK_MS: i64 = 5000;

/// How long to keep reading the server log after the broker has started. Kafka logs some losses only then, within a
/// tenth of a second.
pub(crate) const SETTLE: Duration = Duration::from_secs(3);

/// The inputs of a startup watch.
#[derive(Debug)]
pub(crate) struct BootSources {
    /// The broker's process, if it runs on this host.
    pub process: Option<ProcessIdentity>,
    pub told_by: EventSource,
    /// The segments that the startup reads, if the log dirs are visible.
    pub logs: Option<Vec<LogBytes>>,
    /// Whether the server log certainly belongs to the process and the log dirs.
    pub origin: Origin,
    /// The metrics poller, if the broker has an agent.
    pub metrics: Option<MetricsPoll>,
}

/// Whether a server log belongs to the local broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Origin {
    /// The log belongs to the local broker.
    Own,
    /// The log belongs to the local broker if it names the same log dirs.
    Perhaps,
}

/// Watches one startup.
#[derive(Debug)]
pub(crate) struct BootWatch {
    process: Option<ProcessIdentity>,
    /// The start time of the process in Unix ms.
    began_ms: Option<i64>,
    events: EventSource,
    boots: Boots,
    meter: Option<BootMeter>,
    origin: Origin,
    /// Whether the log turned out to be another broker's.
    is_other_broker: bool,
    threads: Counters,
    log_at: Option<Timestamp>,
    growth: LogGrowth,
    metrics: Option<MetricsPoll>,
    gauges: Gauges,
    reported: Reported,
    /// Searches for a better log, unless the operator named one.
    search: Option<LogSearch>,
    signs: unlogged::ProcessSigns,
    pub(crate) strays: Option<StrayFilter>,
}

/// The state of the thread counters.
#[derive(Debug, Default)]
struct Counters {
    at: Option<Timestamp>,
    seen: RecoveryThreads,
    last: Vec<ThreadReads>,
    trouble: Option<String>,
}

/// What was already reported for the startup that started at `began`.
#[derive(Debug, Default)]
struct Reported {
    began: Option<LineTime>,
    finished: usize,
    troubles: usize,
    history: bool,
    changes: StartupChanges,
}

impl BootWatch {
    /// Creates a watch that has not polled yet.
    pub(crate) fn new(sources: BootSources) -> Self {
        let BootSources { process, told_by, logs, origin, metrics } = sources;
        tracing::debug!(
            target: "startup",
            pid = process.map(|process| process.pid),
            events_from = told_by.source().name(),
            partitions = logs.as_ref().map(Vec::len),
            ?origin,
            has_metrics = metrics.is_some(),
            "Watching a startup."
        );
        Self {
            // The start time of this process is irrelevant to a log that may be another broker's.
            began_ms: if origin == Origin::Own {
                process.and_then(|life| life.began_ms(Path::new(PROC)))
            } else {
                None
            },
            process,
            events: told_by,
            boots: Boots::default(),
            meter: meter_of(logs, process),
            origin,
            is_other_broker: false,
            threads: Counters::default(),
            log_at: None,
            growth: LogGrowth::Possible,
            metrics,
            gauges: Gauges::default(),
            reported: Reported::default(),
            search: None,
            signs: unlogged::ProcessSigns::default(),
            strays: None,
        }
    }

    /// Sets the segments that the startup reads, if they became known after the watch was created.
    pub(crate) fn take_logs(&mut self, logs: Option<Vec<LogBytes>>) {
        self.meter = meter_of(logs, self.process);
        self.reported = Reported { changes: std::mem::take(&mut self.reported.changes), ..Reported::default() };
    }

    /// Returns whether the broker's process is known.
    pub(crate) fn has_process(&self) -> bool {
        self.process.is_some()
    }

    /// Returns whether the process is known and still running.
    pub(crate) fn is_running(&self) -> bool {
        self.process.is_some_and(|life| life.is_running(Path::new(PROC)))
    }

    /// Returns whether the server log certainly belongs to the local broker.
    pub(crate) fn is_ours(&self) -> bool {
        self.origin == Origin::Own && !self.is_other_broker
    }

    /// Returns whether the input is not a Kafka server log.
    pub(crate) fn is_foreign(&self) -> bool {
        self.events.is_foreign()
    }

    /// Returns whether the server log may still grow. For a file with a known process, the process must be running.
    /// Otherwise the log must not have ended.
    pub(crate) fn may_grow(&self) -> bool {
        match (self.process, self.events.is_file()) {
            (Some(_), true) => self.is_running(),
            _ => self.growth == LogGrowth::Possible && self.events.no_log().is_none(),
        }
    }

    /// Marks the broker as gone. The next poll reads the rest of its log file and ends the startup.
    pub(crate) fn give_up(&mut self) {
        self.growth = LogGrowth::BrokerGone;
    }

    /// Returns whether a log file is the only source, with no known process.
    pub(crate) fn is_by_file_alone(&self) -> bool {
        self.process.is_none() && self.events.is_file()
    }

    /// Returns the reason why the server log is unavailable, as a clause; `None` if it is available.
    pub(crate) fn no_log(&self) -> Option<&str> {
        self.events.no_log()
    }

    /// Returns the watched startup: the newest in the log, unless it is older than the process.
    pub(crate) fn boot(&self) -> Option<&Boot> {
        self.present(&self.boots)
    }

    fn present<'a>(&self, boots: &'a Boots) -> Option<&'a Boot> {
        let boot = boots.last()?;
        // A process that has not logged yet is not one of the startups in the rotated files.
        if self.process.is_some() && self.events.is_silent() && !self.signs.is_only_source {
            return None;
        }
        // A log of warnings has no first line of a process, but it has the fatal error of an earlier one.
        match (self.began_ms, boot.began.or_else(|| boot.ended_at()), self.events.zone_ms()) {
            (Some(process), Some(began), Some(zone)) => (began.0 - zone >= process - CLOCK_SLACK_MS).then_some(boot),
            _ => Some(boot),
        }
    }

    /// Polls all sources, waiting at most `timeout` for new log lines. Returns `None` until the log shows this
    /// startup.
    ///
    /// # Errors
    ///
    /// Fails if the server log cannot be read.
    pub(crate) fn poll(&mut self, now: Timestamp, timeout: Duration) -> io::Result<Option<BootReport>> {
        let proc = Path::new(PROC);
        // Check the process before reading the log, so that the last lines of a process that has exited are not missed.
        let own = if self.origin == Origin::Own { self.process } else { None };
        let is_running = own.map(|life| life.is_running(proc));
        let before = self.read_threads(is_running);
        self.threads.seen.mark();
        let alive = (is_running != Some(false)).then(|| self.threads.seen.alive());
        if (self.events).take(&mut self.boots, timeout, alive, now)? {
            self.log_at = Some(now);
        }
        if is_running == Some(true) {
            self.add_unlogged();
            self.search_log();
        }
        self.gauges.take(self.metrics.as_ref(), now);
        self.growth = self.events.growth(self.growth, now);
        let gone = is_running == Some(false) || (is_running.is_none() && self.growth != LogGrowth::Possible);
        if gone {
            self.events.finish(&mut self.boots);
        }
        if let Some(strays) = &mut self.strays {
            strays.apply(&mut self.boots);
        }
        let after = self.read_threads(is_running);
        let reads = self.threads.seen.reads();
        if reads.after != self.threads.last {
            self.threads.at = Some(now);
            self.threads.last.clone_from(&reads.after);
        }
        let reads = (before && after).then_some(reads);
        // Moved out so that `self` can be borrowed mutably.
        let boots = std::mem::take(&mut self.boots);
        let report = match self.present(&boots) {
            Some(boot) => Some(self.measure(&boots, boot, reads.as_ref(), gone, now)),
            None => gone.then(|| self.killed(now)),
        };
        self.boots = boots;
        if let Some(report) = &report {
            self.reported.changes.log(report);
        }
        Ok(report)
    }

    fn measure(&mut self, boots: &Boots, boot: &Boot, reads: Option<&Reads>, gone: bool, now: Timestamp) -> BootReport {
        self.check_origin(boot);
        let logged = boot.end.clone();
        let end = logged.or_else(|| gone.then(|| self.end_after_exit(Some(boot))));
        if let Some(meter) = &mut self.meter {
            meter.order(boot);
            meter.measure(boot, reads, now.0);
        }
        self.report(boots, boot, end, now)
    }

    /// Samples the recovery threads. Returns whether their counters are usable.
    fn read_threads(&mut self, is_running: Option<bool>) -> bool {
        let Some(life) = self.process else {
            return false;
        };
        match self.threads.seen.poll(Path::new(PROC), life.pid) {
            Ok(()) => true,
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                let why = "the process belongs to another user: run krescue as the broker's user or as \
                     root";
                self.threads.trouble = Some(why.to_owned());
                false
            }
            // After the process has exited, the last counters are still valid.
            Err(_) => is_running == Some(false),
        }
    }

    /// Returns the outcome of a startup whose process exited without logging an end.
    fn end_after_exit(&self, boot: Option<&Boot>) -> BootEnd {
        match self.events.no_log() {
            None => boot.map_or(BootEnd::Killed, Boot::end_if_gone),
            Some(why) => BootEnd::Died { cause: format!("the process exited, and only its log has the cause: {why}") },
        }
    }

    /// Returns the report for a process that exited before it logged anything.
    fn killed(&self, now: Timestamp) -> BootReport {
        BootReport {
            at: now,
            phase: BootPhase::Ended,
            dirs: Vec::new(),
            works: Vec::new(),
            finished: Vec::new(),
            segments_done: 0,
            progress: None,
            began: self.began_ms.map(Timestamp),
            history: None,
            troubles: Vec::new(),
            refused: 0,
            catch_up: None,
            first_pass: None,
            sources: self.sources(now),
            end: Some(self.end_after_exit(None)),
            bytes_by: None,
            kernel_kill: self.kernel_kill(),
        }
    }

    /// Returns the kernel's out-of-memory kill of the process, if the kernel log is readable and has one.
    fn kernel_kill(&self) -> Option<KernelKill> {
        let life = self.process?;
        kernel_kill_of(Path::new("/"), life.pid, life.began_s())
    }

    fn report(&mut self, boots: &Boots, boot: &Boot, end: Option<BootEnd>, now: Timestamp) -> BootReport {
        if self.reported.began != boot.began {
            self.reported = Reported { began: boot.began, ..Reported::default() };
        }
        let dirs = dir_reports(boot, self.meter.as_ref(), &self.gauges, self.events.source());
        let place = |path: &str| dirs.iter().position(|dir| dir.path == path);
        let works = boot.working.iter().filter_map(|(name, work)| {
            let seen = self.meter.as_ref().and_then(|meter| meter.partition_progress(work, name));
            Some(WorkReport {
                dir: place(&work.dir)?,
                thread: work.lane,
                name: name.clone(),
                base_offset: work.base_offset,
                segments_done: work.segments_done,
                segments: work.segments.or(seen.map(|seen| seen.segments)).or_else(|| self.gauges.segments(boot, work)),
                bytes_done: seen.map_or(0, |seen| seen.bytes_done),
                bytes_total: seen.map(|seen| seen.bytes_total),
            })
        });
        let mut works: Vec<WorkReport> = works.collect();
        works.order_by_key(|work| (work.dir, work.thread));
        let new = boot.finished.get(self.reported.finished..).unwrap_or_default();
        let finished = new.iter().filter_map(|done| {
            let name = match &self.meter {
                Some(meter) if !meter.knows(&done.dir, &done.name) => &done.partition,
                _ => &done.name,
            };
            Some((place(&done.dir)?, name.clone()))
        });
        let by_log = || self.events.to_utc(boot.began?, self.log_at?);
        let began = self.began_ms.map(Timestamp).or_else(by_log);
        let report = BootReport {
            at: now,
            phase: if end.is_some() { BootPhase::Ended } else { boot.phase },
            works,
            finished: finished.collect(),
            segments_done: boot.segments_done,
            progress: self.meter.as_ref().map(BootMeter::progress),
            began,
            history: self.history(boots, boot),
            troubles: self.new_troubles(boot),
            refused: boot.refused,
            catch_up: None,
            first_pass: None,
            sources: self.sources(now),
            bytes_by: self.meter.as_ref().map(|meter| meter.bytes_source(self.events.source())),
            kernel_kill: (end.is_some() && boot.end.is_none()).then(|| self.kernel_kill()).flatten(),
            end,
            dirs,
        };
        (self.reported.finished, self.reported.troubles) = (boot.finished.len(), boot.troubles.len());
        report
    }

    /// Returns the problems since the last poll, with the size of each truncation.
    fn new_troubles(&self, boot: &Boot) -> Vec<BootProblem> {
        let new = boot.troubles.get(self.reported.troubles..);
        let mut new = new.unwrap_or_default().to_vec();
        // After loading, the broker appends again, so file sizes no longer show what was truncated.
        if boot.phase <= BootPhase::Loading
            && let Some(meter) = &self.meter
        {
            let root = self.process.map(|life| life.root(Path::new(PROC)));
            for trouble in &mut new {
                trouble.cut_bytes = cut_bytes(trouble, meter, root.as_deref());
            }
        }
        new
    }

    /// Returns the history on the first call, and `None` afterwards.
    fn history(&mut self, boots: &Boots, boot: &Boot) -> Option<History> {
        if std::mem::replace(&mut self.reported.history, true) {
            return None;
        }
        Some(History {
            failed: failed_before(boots, boot),
            supervision: self.process.map_or_default(|life| supervision_of(Path::new("/"), life.pid)),
        })
    }

    fn sources(&self, now: Timestamp) -> Vec<SourceReport> {
        let threads = self.process.map(|_| SourceReport {
            source: BootSource::Threads,
            at: self.threads.at,
            trouble: self.threads.trouble.clone(),
            turned: 0,
        });
        let metrics = self.metrics.as_ref().map(|_| SourceReport {
            source: BootSource::Metrics,
            at: self.gauges.at,
            trouble: self.gauges.trouble.clone(),
            turned: 0,
        });
        let is_unseen = self.process.is_none();
        let told_by = self.events.reports(self.log_at, is_unseen, now);
        threads.into_iter().chain(told_by).chain(metrics).collect()
    }
}

/// Creates the meter for a startup of `process` that reads `logs`.
fn meter_of(logs: Option<Vec<LogBytes>>, process: Option<ProcessIdentity>) -> Option<BootMeter> {
    let cores = process.and_then(|life| cpu_quota_of(Path::new("/"), life.pid));
    Some(BootMeter::new(logs?).under_quota(cores))
}
