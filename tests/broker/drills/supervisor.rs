//! Runs a node's process, and restarts it after each exit until a limit is reached, as systemd does.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use nix::sys::signal::Signal;
use test_support::real_kafka::process::Process;

use super::node::POLL_INTERVAL;

const RESTART_PAUSE: Duration = Duration::from_secs(3);

#[derive(Debug)]
pub(super) struct Service {
    pub(super) process: Process,
    pub(super) restarts: usize,
}

#[derive(Debug)]
pub(super) struct Supervisor {
    service: Arc<Mutex<Service>>,
    limit: usize,
    /// Dropping it ends the thread.
    enabled: Sender<()>,
    thread: JoinHandle<()>,
}

impl Supervisor {
    /// Starts `command`, and restarts it at most `limit` times.
    pub(super) fn start(mut command: Command, log: PathBuf, limit: usize, keeps_log: bool) -> Self {
        let spawn = if keeps_log { Process::spawn_appending } else { rotate_and_spawn };
        let process = spawn(&mut command, &log);
        let service = Arc::new(Mutex::new(Service { process, restarts: 0 }));
        let (enabled, switch) = channel();
        let watched = Arc::clone(&service);
        let thread = thread::spawn(move || {
            let is_enabled_after = |time| switch.recv_timeout(time) == Err(RecvTimeoutError::Timeout);
            let mut restarts = 0;
            while restarts < limit && is_enabled_after(POLL_INTERVAL) {
                let has_ended = watched.lock().unwrap().process.has_ended();
                if has_ended && is_enabled_after(RESTART_PAUSE) {
                    restarts += 1;
                    let mut service = watched.lock().unwrap();
                    *service = Service { process: spawn(&mut command, &log), restarts };
                }
            }
        });
        Self { service, limit, enabled, thread }
    }

    pub(super) fn service(&self) -> MutexGuard<'_, Service> {
        self.service.lock().unwrap()
    }

    /// Checks whether the process has ever exited.
    pub(super) fn has_failed(&self) -> bool {
        let mut service = self.service();
        service.restarts > 0 || service.process.has_ended()
    }

    /// Checks whether the process runs, or will be restarted.
    pub(super) fn is_active(&self) -> bool {
        let mut service = self.service();
        service.restarts < self.limit || !service.process.has_ended()
    }

    pub(super) fn stop(self, signal: Signal) {
        drop(self.enabled);
        self.thread.join().unwrap();
        self.service.lock().unwrap().process.stop(signal);
    }
}

fn rotate_and_spawn(command: &mut Command, log: &Path) -> Process {
    if log.exists() {
        let rotated = (1..u32::MAX).map(|number| log.with_extension(format!("log.{number}")));
        fs::rename(log, { rotated }.find(|path| !path.exists()).unwrap()).unwrap();
    }
    Process::spawn(command, log)
}
