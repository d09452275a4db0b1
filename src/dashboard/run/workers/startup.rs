//! Watches the broker's startup and shutdown in threads, and sends their progress to the dashboard.

use std::cell::Cell;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use super::message::MessageSender;
use crate::dashboard::event::Event;
use crate::dashboard::state::lifecycle::{Lifecycle, LifecyclePhase};
use crate::dashboard::state::notice::NoticeLevel;
use crate::host::Host;
use crate::observe::server_log::{StartupEnd, is_hang};
use crate::observe::{ProcessIdentity, StartupReport};
use crate::ops::check::{StartBans, StartupChecker};
use crate::ops::clock::now;
use crate::ops::startup::background::{BackgroundWatch, broker_process, launched_at};
use crate::ops::startup::probe::ShutdownWatch;
use crate::ops::{Context, simulation};

/// The time between two checks of whether the shutdown has begun.
const SHUTDOWN_INTERVAL: Duration = Duration::from_millis(400);

/// Watches the startup and the shutdown of one broker process, until this value is dropped.
#[derive(Debug)]
pub(crate) struct StartupObserver {
    process: ProcessIdentity,
    flags: Arc<WatchFlags>,
}

/// What the observer and its two threads tell each other.
#[derive(Debug, Default)]
struct WatchFlags {
    stop: AtomicBool,
    startup_ended: AtomicBool,
    startup_failed: AtomicBool,
}

impl StartupObserver {
    /// Starts to watch the broker's process; `None` if there is none. `bans` are the reasons why the last scan of the
    /// stopped broker forbade a start. The new startup is checked against them.
    pub(crate) fn start(
        context: &Arc<Context>,
        host: &Arc<Host>,
        bans: Option<StartBans>,
        messages: &MessageSender,
    ) -> Option<Self> {
        if simulation::is_active() && host.broker_state.is_running() {
            let messages = messages.clone();
            simulation::watch_startup(move |startup| messages.emit(Event::StartupSampled(Box::new(startup))));
        }
        let process = broker_process(host.broker_state.pid())?;
        let flags = Arc::new(WatchFlags::default());
        let observer = Self { process, flags: Arc::clone(&flags) };
        let context = Arc::clone(context);
        let host = Arc::clone(host);
        watch_lifecycle(process, Arc::clone(&host), Arc::clone(&flags), messages);
        messages.spawn(move |messages| {
            let checks = messages.clone();
            // The checker looks for reasons to stop the startup. Dropping it at the startup's end stops it.
            let checker = Cell::new(launched_at(&host, process).map(|_| {
                StartupChecker::start(&context, &host, bans, move |check| checks.emit(Event::StartupChecked(check)))
            }));
            let watch = BackgroundWatch {
                context: &context,
                host: &host.uncached(),
                process,
                stop: &flags.stop,
                emit: &|report: &StartupReport| {
                    if report.end.is_some() {
                        checker.set(None);
                    }
                    // After a fatal error, Kafka shuts down for seconds without a signal.
                    let is_fatal = matches!(&report.end, Some(StartupEnd::Died { cause }) if !is_hang(cause));
                    flags.startup_failed.store(is_fatal, Ordering::Relaxed);
                    messages.emit(Event::StartupSampled(Box::new(report.clone())));
                },
            };
            if let Err(error) = watch.run() {
                messages.notify(NoticeLevel::Warn, format!("Cannot read the broker's server log: {error}"));
            }
            flags.startup_ended.store(true, Ordering::Relaxed);
        });
        Some(observer)
    }

    pub(crate) fn is_watching_process(&self, pid: Option<u32>) -> bool {
        pid.and_then(|pid| ProcessIdentity::read(Path::new("/proc"), pid)) == Some(self.process)
    }
}

/// Reports the phase of `process`: launching until its startup has ended, then running, and finally shutting down.
fn watch_lifecycle(process: ProcessIdentity, host: Arc<Host>, flags: Arc<WatchFlags>, messages: &MessageSender) {
    messages.spawn(move |messages| {
        let launched_at = launched_at(&host, process);
        let mut watch = ShutdownWatch::new(process);
        let mut last = None;
        while !flags.stop.load(Ordering::Relaxed) {
            let is_stopping = watch.poll() || flags.startup_failed.load(Ordering::Relaxed);
            let phase = match (is_stopping, last, launched_at) {
                (true, Some(LifecyclePhase::Stopping(since)), _) => LifecyclePhase::Stopping(since),
                (true, ..) => LifecyclePhase::Stopping(now()),
                (false, _, Some(at)) if !flags.startup_ended.load(Ordering::Relaxed) => LifecyclePhase::Launching(at),
                (false, ..) => LifecyclePhase::Running,
            };
            if last.replace(phase) != Some(phase) {
                messages.emit(Event::Lifecycle(Lifecycle { pid: Some(process.pid), phase }));
            }
            std::thread::sleep(SHUTDOWN_INTERVAL);
        }
    });
}

impl Drop for StartupObserver {
    fn drop(&mut self) {
        self.flags.stop.store(true, Ordering::Relaxed);
    }
}
