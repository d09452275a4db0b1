//! Runs the scan of the automatic check and the trials of its next step, in a thread. It takes no lock and stores no plan.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use tokio::sync::mpsc::UnboundedSender;

use crate::app::Event;
use crate::app::state::advice::{Advice, StartOutlook};
use crate::dashboard::advice::{Offered, advise, error_text};
use crate::dashboard::clock::now;
use crate::dashboard::inspect::{Message, with_current_time};
use crate::dashboard::work::scan_spec;
use crate::engine::{DraftPlan, EngineError, PlanHandle, start_plan};
use crate::ops::broker::{Inspection, ReadWhileRunning, presence_of};
use crate::ops::offline::prepare::Observer;
use crate::ops::preflight::Ports;
use crate::ops::preflight::start::{Depth, StartCheck};
use crate::ops::{Context, OpError};
use crate::plan::RecoveryPlan;
use crate::plan::preflight::LogDirFacts;
use crate::present::start_verdict::Assessment;

/// How often the thread reports, and looks whether it was cancelled.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long the scan waits for the other brokers. After that it takes the replicas from the metadata log on disk.
const CLUSTER_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the program waits for a cancelled scan when it exits. A read from a failing disk may never return.
const EXIT_TIMEOUT: Duration = Duration::from_secs(1);

/// What the thread reports.
pub(in crate::dashboard) enum ScanMessage {
    Events(Vec<Event>),
    Scanned(Arc<RecoveryPlan>, Arc<StartOutlook>),
    Advised(Arc<Advice>, Option<Box<Offered>>),
    /// The broker started or stopped, so the result is void.
    PresenceChanged,
    Failed(String),
}

/// A handle to the running scan.
pub(super) struct CheckScan {
    is_cancelled: Arc<AtomicBool>,
    /// Disconnects when the thread ends.
    ended: Receiver<()>,
}

impl CheckScan {
    pub(super) fn start(
        id: u64,
        context: &Arc<Context>,
        inspection: &Arc<Inspection>,
        dirs: Option<Vec<LogDirFacts>>,
        messages: &UnboundedSender<Message>,
    ) -> Self {
        let is_cancelled = Arc::new(AtomicBool::new(false));
        let scanner = Scanner {
            id,
            context: Arc::new(with_current_time(context)),
            inspection: Arc::clone(inspection),
            messages: messages.clone(),
            is_cancelled: Arc::clone(&is_cancelled),
        };
        let (alive, ended) = mpsc::channel();
        std::thread::spawn(move || {
            let _alive = alive;
            let result = if scanner.inspection.presence.is_down() {
                scanner.check_stopped(dirs)
            } else {
                scanner.check_running()
            };
            // The dashboard ignores the error of a check that it has cancelled.
            scanner.send(result.unwrap_or_else(|error| ScanMessage::Failed(error_text(&error))));
        });
        Self {
            is_cancelled,
            ended,
        }
    }

    pub(super) fn cancel(&self) {
        self.is_cancelled.store(true, Ordering::Relaxed);
    }

    /// Cancels the scan and lets it remove its temporary files.
    pub(super) fn cancel_and_wait(self) {
        self.cancel();
        let _ = self.ended.recv_timeout(EXIT_TIMEOUT);
    }
}

struct Scanner {
    id: u64,
    context: Arc<Context>,
    inspection: Arc<Inspection>,
    messages: UnboundedSender<Message>,
    is_cancelled: Arc<AtomicBool>,
}

impl Scanner {
    fn check_stopped(&self, dirs: Option<Vec<LogDirFacts>>) -> Result<ScanMessage, OpError> {
        let asked = self.ask_cluster()?;
        let (context, inspection) = (&*self.context, asked.as_ref().unwrap_or(&self.inspection));
        if !inspection.presence.is_down() {
            return Ok(ScanMessage::PresenceChanged);
        }
        let plan = Arc::new(
            self.follow(start_plan(scan_spec(context, inspection))?, true)?
                .plan,
        );
        if !presence_of(&inspection.candidate, &inspection.guarded).is_down() {
            return Ok(ScanMessage::PresenceChanged);
        }
        crate::disk::release_free_memory();
        // It binds no port, because a broker that starts at the same moment would fail on it.
        let check = StartCheck::with_ports(context, inspection, Depth::Batches, Ports::Look, dirs);
        let result = check.result(context, Some(&plan));
        let outlook = StartOutlook {
            assessment: Assessment::of(&result.problems),
            refetched: result.loss.refetched_partitions(),
            loss: result.loss.clone(),
        };
        self.send(ScanMessage::Scanned(Arc::clone(&plan), Arc::new(outlook)));
        let (advice, offered) = advise(context, (&check, &result), Some(plan), &mut Trials(self));
        Ok(ScanMessage::Advised(Arc::new(advice), offered))
    }

    /// Chooses the next step for a running broker with a full volume. It reads no batch.
    fn check_running(&self) -> Result<ScanMessage, OpError> {
        let (context, candidate) = (&*self.context, self.inspection.candidate.clone());
        let mut inspection = Inspection::of(context, candidate, ReadWhileRunning::StructureOnly)?;
        if !inspection.presence.is_running() {
            return Ok(ScanMessage::PresenceChanged);
        }
        inspection.read_metadata(context)?;
        let check =
            StartCheck::with_ports(context, &inspection, Depth::Structure, Ports::Look, None);
        let result = check.result(context, None);
        let (advice, offered) = advise(context, (&check, &result), None, &mut Trials(self));
        Ok(ScanMessage::Advised(Arc::new(advice), offered))
    }

    /// Asks the other brokers which replicas they hold. Returns `None` if they do not answer in time.
    fn ask_cluster(&self) -> Result<Option<Inspection>, EngineError> {
        let (context, candidate) = (Arc::clone(&self.context), self.inspection.candidate.clone());
        let (sender, answer) = mpsc::channel();
        std::thread::spawn(move || {
            if let Ok(mut inspection) =
                Inspection::of(&context, candidate, ReadWhileRunning::StructureOnly)
            {
                if let Some(finding) = inspection.ask_cluster(&context) {
                    tracing::debug!(target: "client", "{}", finding.text);
                }
                let _ = sender.send(inspection);
            }
        });
        let deadline = Instant::now() + CLUSTER_TIMEOUT;
        while !self.is_cancelled.load(Ordering::Relaxed) {
            match answer.recv_timeout(POLL_INTERVAL) {
                Ok(inspection) => return Ok(Some(inspection)),
                Err(RecvTimeoutError::Timeout) if Instant::now() < deadline => {}
                Err(_) => return Ok(None),
            }
        }
        Err(EngineError::Cancelled)
    }

    /// Waits for a scan. If it `is_shown`, forwards its events and counters.
    fn follow(&self, handle: PlanHandle, is_shown: bool) -> Result<DraftPlan, EngineError> {
        loop {
            if self.is_cancelled.load(Ordering::Relaxed) {
                handle.cancel();
            }
            let first = handle.events().recv_timeout(POLL_INTERVAL);
            let has_ended = matches!(first, Err(RecvTimeoutError::Disconnected));
            let events = first.into_iter().chain(handle.events().try_iter());
            let mut events: Vec<Event> = events.map(Event::Work).collect();
            events.push(Event::Progress {
                progress: handle.progress(),
                at: now(),
            });
            if is_shown {
                self.send(ScanMessage::Events(events));
            }
            if has_ended {
                return handle.join();
            }
        }
    }

    fn send(&self, messages: ScanMessage) {
        // Sending fails only after the dashboard has closed.
        let _ = self.messages.send(Message::CheckScan(self.id, messages));
    }
}

/// Waits for the trials of a step. They do not show in the rows, which describe the host as it is.
struct Trials<'a>(&'a Scanner);

impl Observer for Trials<'_> {
    fn follow(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        Ok(self.0.follow(handle, false)?)
    }
}
