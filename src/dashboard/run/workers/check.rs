//! Runs the *check*, the dashboard's automatic `krescue preflight`, in a thread and sends its reports. The check runs
//! the preflight rules, scans the partitions, and chooses a next step. It takes no lock and stores no plan.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use super::host_watch::RuleDigest;
use super::message::{CheckMessage, CheckUpdate, Message, MessageSender, OpenableStep, error_text};
use super::planning::WorkerHandle;
use crate::check::health::facts::ClusterCounts;
use crate::dashboard::event::Event;
use crate::dashboard::state::advice::BrokerAdvice;
use crate::engine::{DraftPlan, EngineError, PlanHandle};
use crate::host::{Host, HostAccess, NetworkAccess, broker_state_of};
use crate::log::Finding;
use crate::ops::check::{CheckDepth, CheckObserver, CheckedHost, check};
use crate::ops::clock::now;
use crate::ops::offline::prepare::Observer;
use crate::ops::{Context, OpError};
use crate::plan::preflight::StartupFacts;
use crate::present::offline::request::Request;
use crate::route::run::Consent;

/// How often the thread reports its progress, and looks whether it was cancelled.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long the check waits for the other brokers. If they answer later, it begins again.
const CLUSTER_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the program waits for a cancelled check when it exits. A read from a failing disk may never return.
const EXIT_TIMEOUT: Duration = Duration::from_secs(1);

/// The handle of the thread. Dropping it cancels the check.
pub(crate) struct RunningCheck {
    task: WorkerHandle,
    /// Disconnects when the thread ends.
    ended: Receiver<()>,
}

impl RunningCheck {
    /// Cancels the check and lets it remove its temporary files.
    pub(crate) fn cancel_and_wait(self) {
        drop(self.task);
        let _ = self.ended.recv_timeout(EXIT_TIMEOUT);
    }
}

#[derive(Clone)]
pub(crate) struct CheckWorker {
    pub(crate) id: u64,
    pub(crate) context: Arc<Context>,
    pub(crate) host: Arc<Host>,
    /// What the check may read of a stopped broker.
    pub(crate) access: HostAccess,
    /// The damage that a verify has found in each partition, and that a read-only session could not record.
    pub(crate) unrecorded_damage: HashMap<String, Vec<Finding>>,
    /// The topics from which no proposed step may delete records.
    pub(crate) spared_topics: BTreeSet<String>,
    /// What the operator has confirmed, while krescue takes a series of steps by itself.
    pub(crate) consent: Option<Consent>,
    pub(crate) messages: MessageSender,
    pub(crate) is_cancelled: Arc<AtomicBool>,
}

impl CheckWorker {
    pub(crate) fn start(mut self) -> RunningCheck {
        let task = WorkerHandle(Arc::clone(&self.is_cancelled));
        let (alive, ended) = mpsc::channel();
        std::thread::spawn(move || {
            let _alive = alive;
            // The dashboard ignores the error of a check that it has cancelled.
            if let Err(error) = self.run() {
                self.send(CheckMessage::Failed(error_text(&error)));
            }
        });
        RunningCheck { task, ended }
    }

    fn run(&mut self) -> Result<(), OpError> {
        let opened = Arc::clone(&self.host);
        // The host caches its startup facts only while someone holds them, so `_facts` saves the check a second read.
        let (host, _facts) = if opened.broker_state.is_running() {
            // The files of a running broker have changed since it was opened.
            let mut current = opened.with_context(&self.context, HostAccess::METADATA).refreshed();
            current.broker_state = broker_state_of(&current.candidate, &current.guarded_dirs);
            if !current.broker_state.is_running() {
                self.send(CheckMessage::BrokerStateChanged);
                return Ok(());
            }
            (current, None)
        } else if opened.has_cluster_answer() {
            (opened.with_context(&self.context, self.access).with_cluster_answer_of(&opened), None)
        } else {
            let (host, facts) = self.wait_for_cluster(&opened);
            (host, Some(facts))
        };
        self.host = Arc::new(host.clone());
        let checked = check(&host, CheckDepth::Batches, self)?;
        self.on_partial(&checked)
    }

    /// Runs the rules while the other brokers are asked. Returns the host with their answer, or without it if they are
    /// late, and the facts that were read in the meantime. For a stopped broker it also sends a digest of the rules'
    /// results, with which the dashboard compares later runs, and the number of files that a run lists.
    fn wait_for_cluster(&self, opened: &Host) -> (Host, Arc<StartupFacts>) {
        let deadline = Instant::now() + CLUSTER_TIMEOUT;
        let answer = self.ask_cluster(opened.with_context(&self.context, self.access));
        let offline_host = opened.with_context(&self.context, HostAccess::DASHBOARD.limited_to(NetworkAccess::Offline));
        let facts = offline_host.startup_facts();
        if opened.broker_state.is_down() {
            let files =
                facts.dirs.iter().flat_map(|dir| &dir.partitions).map(|partition| partition.entries.len()).sum();
            self.send(CheckMessage::RulesRan(Box::new(RuleDigest::of(&offline_host)), files));
        }
        let answered_host = answer.recv_timeout(deadline.saturating_duration_since(Instant::now()));
        let host =
            answered_host.unwrap_or_else(|_| offline_host.with_access(self.access.limited_to(NetworkAccess::Offline)));
        (host, facts)
    }

    /// Lets `host` ask the other brokers which replicas they hold, in a thread.
    fn ask_cluster(&self, host: Host) -> Receiver<Host> {
        // Without a buffer, an answer is either taken or returned to its sender.
        let (sender, answer) = mpsc::sync_channel(0);
        let worker = self.clone();
        std::thread::spawn(move || {
            if let Some(finding) = host.cluster_error() {
                tracing::debug!(target: "client", "{}", finding.text);
            }
            if let Err(late) = sender.send(host)
                && late.0.has_cluster_answer()
            {
                worker.send(CheckMessage::LateAnswer(Arc::new(late.0)));
            }
        });
        answer
    }

    /// Waits for a scan. If it `is_shown`, forwards its events and counters.
    fn wait_for_scan(&self, handle: PlanHandle, is_shown: bool) -> Result<DraftPlan, OpError> {
        loop {
            if self.is_cancelled.load(Ordering::Relaxed) {
                handle.cancel();
            }
            let first = handle.events().recv_timeout(POLL_INTERVAL);
            let has_ended = matches!(first, Err(RecvTimeoutError::Disconnected));
            if is_shown {
                let events = first.into_iter().chain(handle.events().try_iter());
                let mut events: Vec<Event> = events.map(Event::WorkReported).collect();
                events.push(Event::Progress { progress: handle.progress(), at: now() });
                self.send(CheckMessage::Progress(events));
            }
            if has_ended {
                return Ok(handle.join()?);
            }
        }
    }

    fn send(&self, message: CheckMessage) {
        self.messages.send(Message::Check(self.id, message));
    }
}

/// The plans that are tried to choose a next step do not show in the rows, which describe the host as it is.
impl Observer for CheckWorker {
    fn follow(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        self.wait_for_scan(handle, false)
    }
}

impl CheckObserver for CheckWorker {
    /// Waits for the scan of the partitions and adds the `unrecorded_damage`. It fails if the broker has started.
    fn scan(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        if !self.host.broker_state.is_down() {
            return self.follow(handle);
        }
        let mut draft = self.wait_for_scan(handle, true)?;
        if !broker_state_of(&self.host.candidate, &self.host.guarded_dirs).is_down() {
            self.send(CheckMessage::BrokerStateChanged);
            return Err(EngineError::Cancelled.into());
        }
        for log in draft.plan.log_dirs.iter_mut().flat_map(|dir| &mut dir.partitions) {
            let mut unrecorded = self.unrecorded_damage.remove(&log.dir_name).unwrap_or_default();
            unrecorded.retain(|old| log.findings.iter().all(|new| new.damage != old.damage));
            log.findings.extend(unrecorded);
        }
        crate::disk::release_free_memory();
        Ok(draft)
    }

    /// Asks for the *outline*, which lists all recommended steps and not only the next one.
    fn wants_outline(&self) -> Option<BTreeSet<String>> {
        Some(self.spared_topics.clone())
    }

    fn keeps_unknown_files(&self) -> bool {
        self.consent.as_ref().is_some_and(Consent::keeps_unknown_files)
    }

    fn is_interactive(&self) -> bool {
        true
    }

    fn on_partial(&mut self, checked: &CheckedHost) -> Result<(), OpError> {
        if self.is_cancelled.load(Ordering::Relaxed) {
            return Err(EngineError::Cancelled.into());
        }
        let next = checked.proposal.as_ref();
        self.send(CheckMessage::Report(CheckUpdate {
            report: Arc::new(checked.report.clone()),
            advice: advice_of(checked).map(Arc::new),
            openable_step: next.and_then(|next| OpenableStep::of(&next.next_step, next.command.clone())),
            scan: checked.scan.clone(),
            start_bans: checked.start_bans.clone(),
            cluster_basis: cluster_basis(&self.host),
        }));
        Ok(())
    }
}

/// Returns the next step that a check recommends, if it has chosen one yet.
fn advice_of(checked: &CheckedHost) -> Option<BrokerAdvice> {
    let proposal = checked.proposal.as_ref()?;
    let step = proposal.next_step.clone();
    let request = proposal.command.as_ref();
    let opens_plan = request.is_some() && step.action().is_some();
    Some(BrokerAdvice {
        can_open: opens_plan || step.admin_request().is_some() || step.asks_for_version(),
        step,
        outline: proposal.outline.clone(),
        first_step_purpose: proposal.purpose,
        repairs: checked.repair_options.clone(),
        is_recovery: request.is_some_and(|step| matches!(step.request, Request::Recover(_))),
        at: now(),
    })
}

/// Summarizes the leaders and ISRs that this check has used, so that a later change can trigger a new check.
fn cluster_basis(host: &Host) -> Option<ClusterCounts> {
    let id = host.node_id()?;
    if !host.has_cluster_answer() {
        return None;
    }
    let metadata = &host.cluster()?.metadata;
    let local = metadata.partitions.values().filter(|partition| partition.replicas.contains(&id));
    let leaders_and_isrs = local.map(|partition| (partition.leader, partition.isr.as_slice()));
    Some(ClusterCounts::count(id, metadata.brokers.len(), leaders_and_isrs))
}
