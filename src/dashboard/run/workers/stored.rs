//! Follows this host's metadata log in a thread, so that neither it nor a connection waits for the other.
//!
//! The screen shows its leaders and ISRs until a broker answers. A dedicated controller is sampled in the same thread.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};

use tokio::sync::mpsc::UnboundedSender;

use super::message::Message;
use super::pause::pause_after;
use crate::check::cluster_facts::ClusterFacts;
use crate::cluster::MetadataImage;
use crate::dashboard::event::Event;
use crate::dashboard::panes::replicas::state::stored::StoredReplicas;
use crate::host::ports::is_dedicated_controller;
use crate::host::{Candidate, Host, HostAccess, Identity};
use crate::ops::Context;
use crate::ops::metadata::follower::MetadataFollower;
use crate::ops::quorum::{ControllerSampler, MetadataView};

/// Requests come after each pause between two samples of a small cluster, and may be early by this much.
const SLACK: Duration = Duration::from_secs(1);

/// The handle of the thread. The first request starts it, and it ends when the handle is dropped.
pub(super) struct StoredWatch {
    requests: Sender<bool>,
    unstarted: Option<Reader>,
}

impl StoredWatch {
    /// `known` is the metadata that the inspection has read.
    pub(super) fn new(
        context: Arc<Context>,
        candidate: Candidate,
        known: Option<Arc<MetadataImage>>,
        messages: UnboundedSender<Message>,
    ) -> Self {
        let (requests, receiver) = channel();
        Self { requests, unstarted: Some(Reader { context, candidate, known, messages, requests: receiver }) }
    }

    /// Asks for what has changed. A widened view also needs the partitions of the other brokers.
    pub(super) fn request(&mut self, is_widened: bool) {
        let _ = self.requests.send(is_widened);
        if let Some(reader) = self.unstarted.take() {
            std::thread::spawn(move || reader.run());
        }
    }
}

struct Reader {
    context: Arc<Context>,
    candidate: Candidate,
    known: Option<Arc<MetadataImage>>,
    messages: UnboundedSender<Message>,
    requests: Receiver<bool>,
}

impl Reader {
    fn run(mut self) {
        let is_controller = is_dedicated_controller(&self.candidate.broker);
        let node_id = self.candidate.node_id(&Identity::read(&self.candidate.broker.log_dirs.value));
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
                due = Instant::now() + pause_after(&facts.rows).saturating_sub(SLACK);
                self.send(Event::StoredReplicas(Arc::new(StoredReplicas { facts })));
            }
            if let Some(sampler) = &mut sampler {
                let voters = follower.as_ref().map_or_default(MetadataFollower::voters);
                self.send(Event::ControllerSampled(Arc::new(sampler.sample(MetadataView { image, voters }))));
            }
        }
    }

    fn controller_sampler(&self) -> Option<ControllerSampler> {
        let host = Host::open_in_any_state(&self.context, self.candidate.clone(), HostAccess::POLL).ok()?;
        Some(ControllerSampler::of(&host))
    }

    fn send(&self, event: Event) {
        // Sending fails only after the dashboard has closed.
        let _ = self.messages.send(Message::Event(event));
    }
}
