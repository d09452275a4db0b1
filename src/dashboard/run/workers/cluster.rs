//! Samples the cluster's leaders, ISRs and replica sizes in a thread, while the screen needs them.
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
use crate::observe::cluster::{CATCH_UP_SAMPLE_PAUSE, HiddenTopics, ReplicaRow};
use crate::ops::clock::now;
use crate::ops::cluster::LiveClient;
use crate::ops::cluster::connection::{live_client_with_image, new_runtime};
use crate::ops::cluster::sampler::{ClusterSampler, finalized_features};
use crate::ops::metadata::follower::MetadataFollower;
use crate::ops::quorum::{ControllerSampler, MetadataView};
use crate::ops::{Context, DataOrigin, ErrorCode, OpError};

/// The pause between two samples of a small cluster.
const SAMPLE_PAUSE: Duration = Duration::from_secs(3);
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
    includes_other_brokers: bool,
    refresh_count: u64,
}

/// The handle of the sampling thread. The thread ends when it is dropped.
#[derive(Debug)]
pub(crate) struct ClusterWatch {
    demand: watch::Sender<Demand>,
}

impl ClusterWatch {
    /// Starts the thread. It sends no request before [`ClusterWatch::set_watching`].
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
        messages.spawn(move |messages| sample_until_closed(sampler, messages, demands));
        Self { demand }
    }

    pub(crate) fn set_watching(&self, is_watching: bool) {
        self.demand.send_if_modified(|demand| std::mem::replace(&mut demand.is_watching, is_watching) != is_watching);
    }

    pub(crate) fn is_watching(&self) -> bool {
        self.demand.borrow().is_watching
    }

    /// Adds the rest of the cluster to the samples, or leaves it out again.
    pub(crate) fn include_other_brokers(&self, is_wide: bool) {
        self.demand
            .send_if_modified(|demand| std::mem::replace(&mut demand.includes_other_brokers, is_wide) != is_wide);
    }

    /// Requests a sample now, with new metadata and a new truncation forecast.
    pub(crate) fn sample_now(&self) {
        self.demand.send_modify(|demand| demand.refresh_count += 1);
    }
}

/// The thread notices the closed channel only while it waits for a demand.
impl Drop for ClusterWatch {
    fn drop(&mut self) {
        self.set_watching(false);
    }
}

/// Samples the cluster until the dashboard ends. The metadata log on disk stands in for a stopped broker or
/// a failed request, until the brokers first answer.
fn sample_until_closed(mut sampler: Sampler, messages: &MessageSender, mut demands: watch::Receiver<Demand>) {
    let lost = |cause: String| Event::ClusterLost { cause, at: now() };
    // A running broker is asked first: it is expected to answer, and it is still writing its metadata log.
    let is_stopped = sampler.candidate.as_ref().is_some_and(|candidate| candidate.pid.is_none());
    let is_controller = sampler.candidate.as_ref().is_some_and(|candidate| is_dedicated_controller(&candidate.broker));
    let mut metadata_log = sampler.candidate.clone().map(|candidate| {
        MetadataLogWatch::new(Arc::clone(&sampler.context), candidate, sampler.image.clone(), messages.clone())
    });
    let mut needs_metadata_log = is_stopped || is_controller;
    let runtime = match new_runtime() {
        Ok(runtime) => runtime,
        Err(error) => return messages.emit(lost(error.to_string())),
    };
    runtime.block_on(async {
        // An earlier thread may have reported hidden topics, so the first answer is always sent.
        let mut sent_hidden = None;
        let mut refresh_count = 0;
        // A closed channel means that the dashboard has ended.
        while let Ok(demand) = demands.wait_for(|demand| demand.is_watching).await.map(|demand| *demand) {
            if needs_metadata_log && let Some(metadata_log) = &mut metadata_log {
                metadata_log.request(demand.includes_other_brokers);
            }
            let is_refresh = std::mem::replace(&mut refresh_count, demand.refresh_count) != demand.refresh_count;
            let answer = sampler.sample(demand, is_refresh).await;
            // Another thread has taken over with another login, or the dashboard has closed.
            if demands.has_changed().is_err() || messages.is_closed() {
                return;
            }
            let pause = match answer {
                Ok((facts, hidden)) => {
                    // The screen keeps the last answer of the brokers from now on.
                    metadata_log.take_if(|_| !is_controller);
                    // This goes first, so that no frame shows the visible replicas as all in sync.
                    if sent_hidden.as_ref() != Some(&hidden) {
                        sent_hidden = Some(hidden.clone());
                        messages.emit(Event::HiddenTopics(hidden));
                    }
                    let pause = pause_after(&facts.rows);
                    messages.emit(Event::ClusterSampled(Box::new(facts)));
                    pause
                }
                // A controller has no listener for clients, and its verdict needs no broker.
                Err(error) if is_controller && error.code == ErrorCode::BrokerNotFound => SAMPLE_PAUSE,
                Err(error) => {
                    if !needs_metadata_log && let Some(metadata_log) = &mut metadata_log {
                        metadata_log.request(demand.includes_other_brokers);
                    }
                    needs_metadata_log = true;
                    messages.emit(lost(error.in_one_line()));
                    SAMPLE_PAUSE
                }
            };
            let _ = tokio::time::timeout(pause, demands.changed()).await;
        }
    });
}

/// A sampler with its client, which is created for the first sample.
struct Sampler {
    context: Arc<Context>,
    candidate: Option<BrokerCandidate>,
    /// The metadata on disk, if it was read when the broker was opened.
    image: Option<Arc<MetadataImage>>,
    /// What was read from the log dirs of a stopped broker when it was opened.
    snapshot: CachedStorage,
    live: Option<(LiveClient, ClusterSampler)>,
}

impl Sampler {
    async fn sample(&mut self, demand: Demand, is_refresh: bool) -> Result<(ClusterFacts, HiddenTopics), OpError> {
        let (live, cluster) = if let Some(live) = &mut self.live {
            live
        } else {
            let no_broker = || OpError::usage("no broker was found on this host");
            let live = live_client_with_image(
                &self.context,
                self.candidate.clone().ok_or_else(no_broker),
                self.image.clone(),
            )?;
            let mut cluster = ClusterSampler::monitor_of_broker(live.node_id);
            cluster.cached_disk = std::mem::take(&mut self.snapshot);
            self.live.insert((live, cluster))
        };
        cluster.set_widened(demand.includes_other_brokers);
        if is_refresh {
            cluster.force_full_refresh();
        }
        let report = cluster.sample(&live.client, live.local_broker.as_ref()).await?;
        let features = finalized_features(&live.client, &report.sample).await;
        let found_by = match self.context.data_origin {
            DataOrigin::Demo => ClusterFacts::FROM_DEMO.to_owned(),
            DataOrigin::Broker => live.bootstrap_source.clone(),
        };
        let (facts, hidden) = report.into_facts(found_by, features);
        Ok((ClusterFacts { is_from_demo: self.context.data_origin == DataOrigin::Demo, ..facts }, hidden))
    }
}

/// The handle of the thread that follows the metadata log. The first request starts the thread, and it ends when the
/// handle is dropped.
struct MetadataLogWatch {
    /// Each request says whether it covers the partitions of all brokers.
    requests: Sender<bool>,
    unstarted: Option<MetadataLogReader>,
}

impl MetadataLogWatch {
    /// `image` is the metadata that was read when the broker was opened.
    fn new(
        context: Arc<Context>,
        candidate: BrokerCandidate,
        image: Option<Arc<MetadataImage>>,
        messages: MessageSender,
    ) -> Self {
        let (sender, requests) = channel();
        let reader = MetadataLogReader { context, candidate, inspected_image: image, messages, requests };
        Self { requests: sender, unstarted: Some(reader) }
    }

    /// Asks for what has changed. If the request `is_wide`, that includes the partitions of the other brokers.
    fn request(&mut self, is_wide: bool) {
        let _ = self.requests.send(is_wide);
        if let Some(reader) = self.unstarted.take() {
            std::thread::spawn(move || reader.run());
        }
    }
}

struct MetadataLogReader {
    context: Arc<Context>,
    candidate: BrokerCandidate,
    inspected_image: Option<Arc<MetadataImage>>,
    messages: MessageSender,
    requests: Receiver<bool>,
}

impl MetadataLogReader {
    /// Reads the new records of the metadata log at each request, and sends its replicas if they have changed.
    fn run(mut self) {
        let is_controller = is_dedicated_controller(&self.candidate.broker);
        let node_id = self.candidate.node_id(&BrokerIdentity::read(&self.candidate.broker.log_dirs.value));
        let node_id = if is_controller { None } else { node_id };
        let mut sampler = if is_controller { self.controller_sampler() } else { None };
        let mut follower = None;
        // The image from when a stopped broker was opened stays valid until the log changes.
        if self.inspected_image.is_some() && self.candidate.pid.is_none() && !is_controller {
            follower = self.candidate.metadata_log().map(MetadataFollower::from_now);
        }
        let mut includes_all_brokers = is_controller;
        let mut is_outdated = true;
        let mut due = Instant::now();
        while let Ok(first) = self.requests.recv() {
            let is_wide = self.requests.try_iter().fold(first, |any, next| any || next);
            if is_wide && !includes_all_brokers {
                includes_all_brokers = true;
                is_outdated = true;
                due = Instant::now();
            }
            if follower.is_none() {
                follower = self.candidate.metadata_log().map(MetadataFollower::new);
            }
            if follower.as_mut().is_some_and(MetadataFollower::advance) {
                is_outdated = true;
                self.inspected_image = None;
            }
            let image = follower.as_ref().and_then(MetadataFollower::image).or(self.inspected_image.as_deref());
            if is_outdated
                && due <= Instant::now()
                && let Some(image) = image
            {
                let facts = ClusterFacts::of_image(image, if includes_all_brokers { None } else { node_id }, node_id);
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
        Some(ControllerSampler::new(&host))
    }
}

/// Returns the pause until the next sample. It is shorter while replicas catch up, and longer for a large cluster.
fn pause_after(rows: &[ReplicaRow]) -> Duration {
    let base = if rows.iter().any(ReplicaRow::is_catching_up) { CATCH_UP_SAMPLE_PAUSE } else { SAMPLE_PAUSE };
    let factor = u32::try_from(1 + rows.len() / REPLICAS_PER_PAUSE).unwrap_or(u32::MAX);
    base.saturating_mul(factor).min(MAX_PAUSE)
}
