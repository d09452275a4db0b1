//! Samples the running cluster in a thread, while the screen shows it.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedSender;
use tokio::sync::watch;

use super::message::Message;
use crate::cluster::MetadataImage;
use crate::dashboard::event::AppEvent;
use crate::dashboard::panes::replicas::state::stored::StoredReplicas;
use crate::disk::Snapshot;
use crate::host::{Candidate, Host, Identity, topic_settings};
use crate::observe::cluster::{CATCH_UP_PAUSE, HiddenTopics, ReplicaRow};
use crate::ops::clock::now;
use crate::ops::cluster::LiveClient;
use crate::ops::cluster::connection::runtime;
use crate::ops::cluster::sampler::{ClusterSampler, finalized_features};
use crate::ops::{Context, DataOrigin, OpError};
use crate::present::replicas::facts::ClusterFacts;

/// The pause between two samples of a small cluster.
const PAUSE: Duration = Duration::from_secs(3);
/// The pause grows by its own length for each this many replicas, which bounds the CPU time of an idle dashboard.
const REPLICAS_PER_PAUSE: usize = 6_000;
const MAX_PAUSE: Duration = Duration::from_secs(30);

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
        candidate: Option<Candidate>,
        host: Option<&Host>,
        messages: &UnboundedSender<Message>,
    ) -> Self {
        let (demand, demands) = watch::channel(Demand::default());
        let sampler = Sampler {
            context: Arc::clone(context),
            candidate,
            image: host.and_then(|it| it.topics().image.clone()),
            live: None,
            snapshot: host.filter(|it| it.presence.is_down()).map(|it| it.disk().clone()).unwrap_or_default(),
        };
        let messages = messages.clone();
        std::thread::spawn(move || run(sampler, &messages, demands));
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

fn run(mut sampler: Sampler, messages: &UnboundedSender<Message>, mut demands: watch::Receiver<Demand>) {
    let send = |event: AppEvent| messages.send(Message::Event(event)).is_ok();
    let lost = |cause: String| AppEvent::ClusterLost { cause, at: now() };
    // A running broker is asked first: it is expected to answer, and it is still writing its metadata log.
    let is_stopped = sampler.candidate.as_ref().is_some_and(|it| it.pid.is_none());
    let mut stored = StoredExtent::Nothing;
    let runtime = match runtime() {
        Ok(runtime) => runtime,
        Err(error) => {
            send(lost(error.to_string()));
            return;
        }
    };
    runtime.block_on(async {
        // An earlier thread may have reported hidden topics, so the first answer is always sent.
        let (mut reported, mut refreshes) = (None, 0);
        // A closed channel means that the dashboard has ended.
        while let Ok(demand) = demands.wait_for(|it| it.is_watching).await.map(|it| *it) {
            if is_stopped || stored > StoredExtent::Nothing {
                stored.extend(demand, &sampler, messages);
            }
            let is_refresh = std::mem::replace(&mut refreshes, demand.refreshes) != demand.refreshes;
            let answer = sampler.sample(demand, is_refresh).await;
            // Another thread has taken over, with another login.
            if demands.has_changed().is_err() {
                return;
            }
            let (pause, event) = match answer {
                Ok((facts, hidden)) => {
                    stored = StoredExtent::Replaced;
                    // This goes first, so that no frame shows the visible replicas as all in sync.
                    if reported.as_ref() != Some(&hidden) {
                        reported = Some(hidden.clone());
                        send(AppEvent::HiddenTopics(hidden));
                    }
                    (pause_after(&facts.rows), AppEvent::Cluster(Box::new(facts)))
                }
                Err(error) => {
                    stored.extend(demand, &sampler, messages);
                    (PAUSE, lost(error.in_one_line()))
                }
            };
            if !send(event) {
                return;
            }
            let _ = tokio::time::timeout(pause, demands.changed()).await;
        }
    });
}

/// How much of the metadata log was sent to the screen, which shows it until a broker answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum StoredExtent {
    Nothing,
    Broker,
    Cluster,
    /// A sample has replaced it.
    Replaced,
}

impl StoredExtent {
    fn extend(&mut self, demand: Demand, sampler: &Sampler, messages: &UnboundedSender<Message>) {
        let wanted = if demand.is_widened { Self::Cluster } else { Self::Broker };
        if *self < wanted
            && let Some(candidate) = sampler.candidate.clone()
        {
            *self = wanted;
            spawn_stored(sampler, candidate, demand, messages);
        }
    }
}

/// Reads the leaders and ISRs from the metadata log in a thread, so that neither it nor a connection waits for the other.
fn spawn_stored(sampler: &Sampler, candidate: Candidate, demand: Demand, messages: &UnboundedSender<Message>) {
    let (context, messages) = (Arc::clone(&sampler.context), messages.clone());
    let known = sampler.image.clone();
    std::thread::spawn(move || {
        let log_dirs = &candidate.broker.log_dirs.value;
        let read = || topic_settings(&context.settings, &candidate, log_dirs, true);
        if let Some(image) = known.or_else(|| read().ok()?.image) {
            let configured = candidate.broker.node_id.as_ref().map(|id| id.value);
            let node_id = configured.or_else(|| Identity::read(log_dirs).node_id);
            let focus = if demand.is_widened { None } else { node_id };
            let stored = Arc::new(StoredReplicas::concerning(focus, &image, node_id));
            let _ = messages.send(Message::Event(AppEvent::StoredReplicas(stored)));
        }
    });
}

fn pause_after(rows: &[ReplicaRow]) -> Duration {
    let base = if rows.iter().any(ReplicaRow::catches_up) { CATCH_UP_PAUSE } else { PAUSE };
    let factor = u32::try_from(1 + rows.len() / REPLICAS_PER_PAUSE).unwrap_or(u32::MAX);
    base.saturating_mul(factor).min(MAX_PAUSE)
}

/// A sampler with its client, which is created for the first sample.
struct Sampler {
    context: Arc<Context>,
    candidate: Option<Candidate>,
    /// The metadata on disk, if the inspection has read it.
    image: Option<Arc<MetadataImage>>,
    /// What the inspection has read from the log dirs of a stopped broker.
    snapshot: Snapshot,
    live: Option<(LiveClient, ClusterSampler)>,
}

impl Sampler {
    async fn sample(&mut self, demand: Demand, is_refresh: bool) -> Result<(ClusterFacts, HiddenTopics), OpError> {
        let (live, cluster) = if let Some(live) = &mut self.live {
            live
        } else {
            let none = || OpError::usage("no broker was found on this host");
            let live = crate::ops::cluster::connection::live_client_with(
                &self.context,
                self.candidate.clone().ok_or_else(none),
                self.image.clone(),
            )?;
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
        Ok(report.into_facts(found_by, features))
    }
}
