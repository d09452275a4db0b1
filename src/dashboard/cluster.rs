//! Samples the running cluster in a thread, while the screen shows it.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedSender;
use tokio::sync::watch;

use crate::app::AppEvent;
use crate::app::state::StoredReplicas;
use crate::cluster::MetadataImage;
use crate::host::{Candidate, Host, Identity, topic_settings};
use crate::observe::cluster::{CATCH_UP_PAUSE, HiddenTopics, ReplicaRow};
use crate::ops::cluster::LiveClient;
use crate::ops::cluster::connection::runtime;
use crate::ops::cluster::sampler::{ClusterSampler, ReplicaScope, SampleMode, finalized_features};
use crate::ops::{Context, DataOrigin, OpError};
use crate::present::replicas::facts::ClusterFacts;

use super::clock::now;
use super::inspect::Message;

/// The pause between two samples of a small cluster.
const PAUSE: Duration = Duration::from_secs(3);
/// The pause grows by its own length for each this many replicas, which bounds the CPU time of an idle dashboard.
const REPLICAS_PER_PAUSE: usize = 6_000;
const MAX_PAUSE: Duration = Duration::from_secs(30);

/// What the screen wants from the sampling thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
struct Demand {
    is_watching: bool,
    /// The number of requests for an immediate sample.
    refreshes: u64,
}

/// The handle of the sampling thread. The thread ends when it is dropped.
#[derive(Debug)]
pub(super) struct ClusterWatch {
    demand: watch::Sender<Demand>,
}

impl ClusterWatch {
    /// Starts the thread. It sends no request before [`ClusterWatch::set`].
    pub(super) fn start(
        context: &Arc<Context>,
        candidate: Option<Candidate>,
        host: Option<&Host>,
        messages: &UnboundedSender<Message>,
    ) -> Self {
        let (demand, demands) = watch::channel(Demand::default());
        let mut sampler = Sampler {
            context: Arc::clone(context),
            candidate,
            image: host.and_then(|it| it.topics().image.clone()),
            live: None,
            cluster: ClusterSampler::new(ReplicaScope::default(), SampleMode::Monitor),
        };
        if let Some(stopped) = host.filter(|it| it.presence.is_down()) {
            sampler.cluster.snapshot = stopped.disk().clone();
        }
        let messages = messages.clone();
        std::thread::spawn(move || run(sampler, &messages, demands));
        Self { demand }
    }

    /// Starts or pauses the sampling.
    pub(super) fn set(&self, is_watching: bool) {
        self.demand.send_if_modified(|demand| std::mem::replace(&mut demand.is_watching, is_watching) != is_watching);
    }

    /// Requests a sample now, with a new truncation forecast.
    pub(super) fn at_once(&self) {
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
    let mut for_later = sampler.candidate.clone();
    if let Some(stopped) = for_later.take_if(|candidate| candidate.pid.is_none()) {
        spawn_stored(&sampler, stopped, messages);
    }
    let runtime = match runtime() {
        Ok(runtime) => runtime,
        Err(error) => {
            send(lost(error.to_string()));
            return;
        }
    };
    runtime.block_on(async {
        let (mut reported, mut refreshes) = (HiddenTopics::default(), 0);
        // A closed channel means that the dashboard has ended.
        while let Ok(demand) = demands.wait_for(|it| it.is_watching).await.map(|it| *it) {
            if std::mem::replace(&mut refreshes, demand.refreshes) != demand.refreshes {
                sampler.cluster.expire_forecast();
            }
            let (pause, event) = match sampler.sample().await {
                Ok((facts, hidden)) => {
                    for_later = None;
                    // This goes first, so that no frame shows the visible replicas as all in sync.
                    if hidden != reported {
                        reported = hidden.clone();
                        send(AppEvent::HiddenTopics(hidden));
                    }
                    (pause_after(&facts.rows), AppEvent::Cluster(Box::new(facts)))
                }
                Err(error) => {
                    if let Some(candidate) = for_later.take() {
                        spawn_stored(&sampler, candidate, messages);
                    }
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

/// Reads the leaders and ISRs from the metadata log in a thread, so that neither it nor a connection waits for the other.
fn spawn_stored(sampler: &Sampler, candidate: Candidate, messages: &UnboundedSender<Message>) {
    let (context, messages) = (Arc::clone(&sampler.context), messages.clone());
    let known = sampler.image.clone();
    std::thread::spawn(move || {
        let log_dirs = &candidate.broker.log_dirs.value;
        let read = || topic_settings(&context.settings, &candidate, log_dirs, true);
        if let Some(image) = known.or_else(|| read().ok()?.image) {
            let configured = candidate.broker.node_id.as_ref().map(|id| id.value);
            let node_id = configured.or_else(|| Identity::read(log_dirs).node_id);
            let stored = Arc::new(StoredReplicas::new(&image, node_id));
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
    live: Option<LiveClient>,
    cluster: ClusterSampler,
}

impl Sampler {
    async fn sample(&mut self) -> Result<(ClusterFacts, HiddenTopics), OpError> {
        let live = if let Some(live) = &self.live {
            live
        } else {
            let none = || OpError::usage("no broker was found on this host");
            let live = crate::ops::cluster::connection::live_client_with(
                &self.context,
                self.candidate.clone().ok_or_else(none),
                self.image.clone(),
            )?;
            &*self.live.insert(live)
        };
        let report = self.cluster.sample(&live.client, live.host.as_ref()).await?;
        let features = finalized_features(&live.client, &report.sample).await;
        let found_by = match self.context.whose {
            DataOrigin::Demo => ClusterFacts::FROM_DEMO.to_owned(),
            DataOrigin::Broker => live.found_by.clone(),
        };
        Ok(report.into_facts(found_by, features))
    }
}
