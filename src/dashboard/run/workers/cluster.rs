//! Samples the cluster in a thread, while the screen shows it.
//!
//! A second thread follows this host's metadata log, so that neither the log nor a connection waits for the other. The
//! screen shows its leaders and ISRs until a broker answers. A dedicated controller is sampled in that thread too.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};

use tokio::sync::watch;

use super::message::MessageSender;
use crate::check::cluster_facts::ClusterFacts;
use crate::dashboard::event::Event;
use crate::disk::CachedStorage;
use crate::host::ports::is_dedicated_controller;
use crate::host::{BrokerCandidate, BrokerIdentity, Host, HostAccess};
use crate::metadata::MetadataImage;
use crate::observe::cluster::{CATCH_UP_PAUSE, HiddenTopics, ReplicaRow};
use crate::ops::clock::now;
use crate::ops::cluster::LiveClient;
use crate::ops::cluster::connection::{live_client_with, runtime};
use crate::ops::cluster::sampler::{ClusterSampler, finalized_features};
use crate::ops::metadata::follower::MetadataFollower;
use crate::ops::quorum::{ControllerSampler, MetadataView};
use crate::ops::{Context, DataOrigin, ErrorCode, OpError};

/// The pause between two samples of a small cluster.
const PAUSE: Duration = Duration::from_secs(3);
/// The pause grows by 100% for every this many replicas, which bounds the CPU time of an idle dashboard.
const REPLICAS_PER_PAUSE: usize = 6_000;
const MAX_PAUSE: Duration = Duration::from_secs(30);

/// A request for the metadata log is answered even if it comes this much before its pause has ended.
const REQUEST_SLACK: Duration = Duration::from_secs(1);

/// What the screen wants from the sampling thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
struct Demand {
    is_watching: bool,
    /// Whether a view shows the partitions that this host's broker does not have.
    is_widened: bool,
    /// The number of requests for an immediate sample.
    refreshes: u64,
}

/// The handle of the sampling thread. The thread ends when it is dropped.
#[derive(Debug)]
pub(crate) struct ClusterWatch {
    demand: watch::Sender<Demand>,
}

impl ClusterWatch {
    /// Starts the thread. It sends no request before [`ClusterWatch::set`].
    pub(crate) fn start(
        context: &Arc<Context>,
        candidate: Option<BrokerCandidate>,
        host: Option<&Host>,
        messages: &MessageSender,
    ) -> Self {
        let (demand, demands) = watch::channel(Demand::default());
        let sampler = Sampler {
            context: Arc::clone(context),
            candidate,
            image: host.and_then(|host| host.topics().image.clone()),
            live: None,
            snapshot: host.filter(|host| host.broker_state.is_down()).map_or_default(|host| host.disk().clone()),
        };
        messages.spawn(move |messages| run(sampler, messages, demands));
        Self { demand }
    }

    /// Starts or pauses the sampling.
    pub(crate) fn set(&self, is_watching: bool) {
        self.demand.send_if_modified(|demand| std::mem::replace(&mut demand.is_watching, is_watching) != is_watching);
    }

    pub(crate) fn is_watching(&self) -> bool {
        self.demand.borrow().is_watching
    }

    /// Adds the rest of the cluster to the samples, or leaves it out again.
    pub(crate) fn widen(&self, is_widened: bool) {
        self.demand.send_if_modified(|demand| std::mem::replace(&mut demand.is_widened, is_widened) != is_widened);
    }

    /// Requests a sample now, with new metadata and a new truncation forecast.
    pub(crate) fn at_once(&self) {
        self.demand.send_modify(|demand| demand.refreshes += 1);
    }
}

/// The thread notices the closed channel only while it waits for a demand.
impl Drop for ClusterWatch {
    fn drop(&mut self) {
        self.set(false);
    }
}

/// Samples the cluster until the dashboard ends. The metadata log on disk (`stored`) stands in for a stopped broker or
/// a failed request, until the brokers first answer.
fn run(mut sampler: Sampler, messages: &MessageSender, mut demands: watch::Receiver<Demand>) {
    let lost = |cause: String| Event::ClusterLost { cause, at: now() };
    // A running broker is asked first: it is expected to answer, and it is still writing its metadata log.
    let is_stopped = sampler.candidate.as_ref().is_some_and(|candidate| candidate.pid.is_none());
    let is_controller = sampler.candidate.as_ref().is_some_and(|candidate| is_dedicated_controller(&candidate.broker));
    let mut stored = sampler.candidate.clone().map(|candidate| {
        StoredWatch::new(Arc::clone(&sampler.context), candidate, sampler.image.clone(), messages.clone())
    });
    let mut is_stored_wanted = is_stopped || is_controller;
    let runtime = match runtime() {
        Ok(runtime) => runtime,
        Err(error) => return messages.emit(lost(error.to_string())),
    };
    runtime.block_on(async {
        // An earlier thread may have reported hidden topics, so the first answer is always sent.
        let mut reported = None;
        let mut refreshes = 0;
        // A closed channel means that the dashboard has ended.
        while let Ok(demand) = demands.wait_for(|demand| demand.is_watching).await.map(|demand| *demand) {
            if is_stored_wanted && let Some(stored) = &mut stored {
                stored.request(demand.is_widened);
            }
            let is_refresh = std::mem::replace(&mut refreshes, demand.refreshes) != demand.refreshes;
            let answer = sampler.sample(demand, is_refresh).await;
            // Another thread has taken over with another login, or the dashboard has closed.
            if demands.has_changed().is_err() || messages.is_closed() {
                return;
            }
            let (pause, event) = match answer {
                Ok((facts, hidden)) => {
                    // The screen keeps the last answer of the brokers from now on.
                    stored.take_if(|_| !is_controller);
                    // This goes first, so that no frame shows the visible replicas as all in sync.
                    if reported.as_ref() != Some(&hidden) {
                        reported = Some(hidden.clone());
                        messages.emit(Event::HiddenTopics(hidden));
                    }
                    (pause_after(&facts.rows), Some(Event::Cluster(Box::new(facts))))
                }
                // A controller has no listener for clients, and its verdict needs no broker.
                Err(error) if is_controller && error.code == ErrorCode::BrokerNotFound => (PAUSE, None),
                Err(error) => {
                    if !is_stored_wanted && let Some(stored) = &mut stored {
                        stored.request(demand.is_widened);
                    }
                    is_stored_wanted = true;
                    (PAUSE, Some(lost(error.in_one_line())))
                }
            };
            if let Some(event) = event {
                messages.emit(event);
            }
            let _ = tokio::time::timeout(pause, demands.changed()).await;
        }
    });
}

/// A sampler with its client, which is created for the first sample.
struct Sampler {
    context: Arc<Context>,
    candidate: Option<BrokerCandidate>,
    /// The metadata on disk, if the inspection has read it.
    image: Option<Arc<MetadataImage>>,
    /// What the inspection has read from the log dirs of a stopped broker.
    snapshot: CachedStorage,
    live: Option<(LiveClient, ClusterSampler)>,
}

impl Sampler {
    async fn sample(&mut self, demand: Demand, is_refresh: bool) -> Result<(ClusterFacts, HiddenTopics), OpError> {
        let (live, cluster) = if let Some(live) = &mut self.live {
            live
        } else {
            let none = || OpError::usage("no broker was found on this host");
            let live = live_client_with(&self.context, self.candidate.clone().ok_or_else(none), self.image.clone())?;
            let mut cluster = ClusterSampler::of_broker(live.node_id);
            cluster.snapshot = std::mem::take(&mut self.snapshot);
            self.live.insert((live, cluster))
        };
        cluster.widen(demand.is_widened);
        if is_refresh {
            cluster.expire();
        }
        let report = cluster.sample(&live.client, live.host.as_ref()).await?;
        let features = finalized_features(&live.client, &report.sample).await;
        let found_by = match self.context.whose {
            DataOrigin::Demo => ClusterFacts::FROM_DEMO.to_owned(),
            DataOrigin::Broker => live.found_by.clone(),
        };
        let (facts, hidden) = report.into_facts(found_by, features);
        Ok((ClusterFacts { is_from_demo: self.context.whose == DataOrigin::Demo, ..facts }, hidden))
    }
}

/// The handle of the thread that follows the metadata log. The first request starts the thread, and it ends when the
/// handle is dropped.
struct StoredWatch {
    requests: Sender<bool>,
    unstarted: Option<StoredReader>,
}

impl StoredWatch {
    /// `known` is the metadata that the inspection has read.
    fn new(
        context: Arc<Context>,
        candidate: BrokerCandidate,
        known: Option<Arc<MetadataImage>>,
        messages: MessageSender,
    ) -> Self {
        let (requests, receiver) = channel();
        Self { requests, unstarted: Some(StoredReader { context, candidate, known, messages, requests: receiver }) }
    }

    /// Asks for what has changed. A widened view also needs the partitions of the other brokers.
    fn request(&mut self, is_widened: bool) {
        let _ = self.requests.send(is_widened);
        if let Some(reader) = self.unstarted.take() {
            std::thread::spawn(move || reader.run());
        }
    }
}

struct StoredReader {
    context: Arc<Context>,
    candidate: BrokerCandidate,
    known: Option<Arc<MetadataImage>>,
    messages: MessageSender,
    requests: Receiver<bool>,
}

impl StoredReader {
    /// Reads the new records of the metadata log at each request, and sends its replicas if they have changed.
    fn run(mut self) {
        let is_controller = is_dedicated_controller(&self.candidate.broker);
        let node_id = self.candidate.node_id(&BrokerIdentity::read(&self.candidate.broker.log_dirs.value));
        let node_id = if is_controller { None } else { node_id };
        let mut sampler = if is_controller { self.controller_sampler() } else { None };
        let mut follower = None;
        // What the inspection has read of a stopped broker holds until the log changes.
        if self.known.is_some() && self.candidate.pid.is_none() && !is_controller {
            follower = self.candidate.metadata_log().map(MetadataFollower::from_now);
        }
        let mut is_whole = is_controller;
        let mut is_outdated = true;
        let mut due = Instant::now();
        while let Ok(first) = self.requests.recv() {
            let is_widened = self.requests.try_iter().fold(first, |any, next| any || next);
            if is_widened && !is_whole {
                is_whole = true;
                is_outdated = true;
                due = Instant::now();
            }
            if follower.is_none() {
                follower = self.candidate.metadata_log().map(MetadataFollower::new);
            }
            if follower.as_mut().is_some_and(MetadataFollower::advance) {
                is_outdated = true;
                self.known = None;
            }
            let image = follower.as_ref().and_then(MetadataFollower::image).or(self.known.as_deref());
            if is_outdated
                && due <= Instant::now()
                && let Some(image) = image
            {
                let facts = ClusterFacts::of_image(image, if is_whole { None } else { node_id }, node_id);
                is_outdated = false;
                due = Instant::now() + pause_after(&facts.rows).saturating_sub(REQUEST_SLACK);
                self.messages.emit(Event::StoredReplicas(Arc::new(facts)));
            }
            if let Some(sampler) = &mut sampler {
                let voters = follower.as_ref().map_or_default(MetadataFollower::voters);
                self.messages.emit(Event::ControllerSampled(Arc::new(sampler.sample(MetadataView { image, voters }))));
            }
        }
    }

    fn controller_sampler(&self) -> Option<ControllerSampler> {
        let host = Host::open_in_any_state(&self.context, self.candidate.clone(), HostAccess::POLL).ok()?;
        Some(ControllerSampler::of(&host))
    }
}

fn pause_after(rows: &[ReplicaRow]) -> Duration {
    let base = if rows.iter().any(ReplicaRow::catches_up) { CATCH_UP_PAUSE } else { PAUSE };
    let factor = u32::try_from(1 + rows.len() / REPLICAS_PER_PAUSE).unwrap_or(u32::MAX);
    base.saturating_mul(factor).min(MAX_PAUSE)
}
