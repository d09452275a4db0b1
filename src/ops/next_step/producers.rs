//! The steps that keep the producers from filling the volume of a stopped broker again.
//!
//! If other brokers answer, the step before the cleanup sets `retention.bytes` on the flooding topic. It sets a quota
//! instead if the volume would be full before Kafka's retention frees anything. It sets neither if files that are not
//! Kafka's filled the volume, or if the cleanup moves the flood to a volume with room. For a day after the cleanup,
//! `status` proposes a `retention.bytes` for the flooding topic.

use std::collections::BTreeMap;

use super::{Advisor, Proposal, Situation};
use crate::client::Client;
use crate::ops::Context;
use crate::ops::admin::facts::{retention_check_interval, topic_values};
use crate::ops::admin::flood::{is_slowed, limit_topic, make_it_fit, slow_producers};
use crate::ops::cleanup::{inflow_on, space_needs};
use crate::plan::preflight::ProblemKind;

use crate::check::step::{NextStep, StepKind};
use crate::plan::cleanup::Inflow;
use crate::present::cleanup::lasting::producers;

/// What the running cluster can do about the producers that fill a volume.
enum Restraint {
    Step(Box<NextStep>),
    /// A quota or a size limit already keeps them from filling it soon.
    InEffect,
    Unavailable,
}

/// Chooses one remedy for a volume that gains `gain` bytes: the topic's size limit, or a quota if that comes too late.
async fn restraint(context: &Context, client: &Client, inflow: &Inflow, gain: u64) -> Restraint {
    if is_slowed(client, inflow).await {
        return Restraint::InEffect;
    }
    let values = match inflow.growing_topic() {
        Some(topic) => topic_values(client, topic).await.unwrap_or_default(),
        None => BTreeMap::new(),
    };
    let value = |key: &str| values.get(key)?.value.as_deref();
    let number = |key: &str| value(key)?.parse::<u64>().ok();
    // The space of a limit comes back after the next retention check and the delay of the deletion.
    let delays = [retention_check_interval(client).await, number("file.delete.delay.ms")];
    let delay_ms = delays.into_iter().flatten().fold(0, u64::saturating_add);
    let is_late = inflow.lasts(gain).is_some_and(|seconds| seconds < delay_ms / 1000)
        || delays.contains(&None) && inflow.is_short(gain);
    if is_late && let Some(quota) = slow_producers(context, client, inflow).await {
        return Restraint::Step(quota.into());
    }
    if inflow.growing_topic().is_some()
        && let Some(limit) = limit_topic(context, client, inflow).await
    {
        return Restraint::Step(limit.into());
    }
    if !is_late && value("cleanup.policy") == Some("delete") && number("retention.bytes").is_some() {
        return Restraint::InEffect;
    }
    if !is_late
        && inflow.is_short(gain)
        && let Some(quota) = slow_producers(context, client, inflow).await
    {
        return Restraint::Step(quota.into());
    }
    Restraint::Unavailable
}

impl Advisor<'_> {
    /// Asks the other brokers. Returns `None` if none answers.
    fn restraint(&self, inflow: &Inflow, gain: u64) -> Option<Restraint> {
        let (context, cluster) = (&self.context, self.host.cluster()?);
        cluster.ask_again(context, |client| async move { restraint(context, &client, inflow, gain).await })
    }

    /// Returns the step that limits the producers through the other brokers, before a cleanup that gains `gain` bytes.
    ///
    /// `gain` is `None` if no cleanup is enough. One that `loses` no record and lasts needs no such step.
    pub(super) fn cause_first(&self, inflow: &Inflow, gain: Option<u64>, loses: bool) -> Option<Proposal> {
        let (context, cluster) = (&self.context, self.host.cluster()?);
        if gain.is_none() && loses {
            // Only a limit leaves this broker less to fetch.
            let limit = cluster.ask_again(context, |client| async move { limit_topic(context, &client, inflow).await });
            if let Some(limit) = limit? {
                return Some(limit.into());
            }
        }
        let gain = gain.unwrap_or(0);
        if !loses && !inflow.is_short(gain) {
            return None;
        }
        match self.restraint(inflow, gain)? {
            Restraint::Step(step) => Some((*step).into()),
            Restraint::InEffect | Restraint::Unavailable => None,
        }
    }

    /// Returns the step that ends ordinary growth through the other brokers.
    pub(super) fn fit_first(&self, inflow: &Inflow) -> Option<Proposal> {
        let (context, fit) = (&self.context, inflow.ordinary.as_ref()?.fit.as_ref()?);
        let found =
            self.host.cluster()?.ask_again(context, |client| async move { make_it_fit(context, &client, fit).await });
        found?.map(Proposal::from)
    }

    /// Puts the producers before `start`, the last step of a stopped broker, if they would soon fill a volume.
    pub(super) fn producers_first(&self, found: Situation<'_>, start: Proposal) -> Proposal {
        let dir = found.of_kind(ProblemKind::Refills).and_then(|it| it.dir.as_deref());
        let Some(dir) = dir.filter(|_| found.of_kind(ProblemKind::BatchesUnread).is_none()) else {
            return start;
        };
        let needs = space_needs(self.host, found.facts);
        let inflow = &inflow_on(&self.context, self.host, &needs, dir);
        if !inflow.is_short(0) {
            return start;
        }
        // No producer is slowed for space that something else has taken.
        if inflow.topic().is_none() && inflow.growers.is_empty() && self.host.cluster().is_some() {
            return start;
        }
        match self.restraint(inflow, 0) {
            Some(Restraint::Step(step)) => return (*step).into(),
            Some(Restraint::InEffect) => return start,
            Some(Restraint::Unavailable) | None => {}
        }
        let stop = format!("Stop {} first.", producers(inflow));
        match &start.shown.kind {
            StepKind::Start(command) => {
                let end = command.as_ref().map_or_else(|| ".".to_owned(), |it| format!(": {it}"));
                NextStep::outside(Some(NextStep::STOP_PRODUCERS), format!("{stop} Then start the broker{end}")).into()
            }
            StepKind::Outside(text) => NextStep::outside(start.shown.code.as_deref(), format!("{stop} {text}")).into(),
            _ => start,
        }
    }
}
