//! The steps that keep the producers from filling the volume of a stopped broker again.

use super::{Advisor, Proposal, Situation};
use crate::ops::admin::flood::{is_slowed, limit_topic, slow_producers};
use crate::ops::cleanup::{inflow_on, space_needs};
use crate::plan::preflight::ProblemKind;

use crate::check::step::{NextStep, StepKind};
use crate::plan::cleanup::Inflow;
use crate::present::cleanup::lasting::producers;

impl Advisor<'_> {
    /// Returns the step that sets a quota through the other brokers.
    pub(super) fn quota_step(&self, inflow: &Inflow) -> Option<Proposal> {
        let (context, cluster) = (&self.context, self.host.cluster()?);
        let found = cluster.ask_again(context, |client| async move { slow_producers(context, &client, inflow).await });
        found?.map(Proposal::from)
    }

    /// Returns the step that limits the flooding topic on the other brokers, so that this one has less to fetch.
    pub(super) fn limit_step(&self, inflow: &Inflow) -> Option<Proposal> {
        let (context, cluster) = (&self.context, self.host.cluster()?);
        let found = cluster.ask_again(context, |client| async move { limit_topic(context, &client, inflow).await });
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
        if let Some(quota) = self.quota_step(inflow) {
            return quota;
        }
        let has_quota = self.host.cluster().and_then(|cluster| {
            cluster.ask_again(&self.context, |client| async move { is_slowed(&client, inflow).await })
        });
        let stop = format!("Stop {} first.", producers(inflow));
        match &start.shown.kind {
            _ if has_quota == Some(true) => start,
            StepKind::Start(command) => {
                let end = command.as_ref().map_or_else(|| ".".to_owned(), |it| format!(": {it}"));
                NextStep::outside(Some(NextStep::STOP_PRODUCERS), format!("{stop} Then start the broker{end}")).into()
            }
            StepKind::Outside(text) => NextStep::outside(start.shown.code.as_deref(), format!("{stop} {text}")).into(),
            _ => start,
        }
    }
}
