//! What the state says about the route and its run.

use super::State;
use super::lifecycle::Phase;
use crate::check::health::startup::Hazard;
use crate::dashboard::forms::route::state::{ActiveRun, RouteView};
use crate::plan::LiveAction;
use crate::present::facts::Presence;

impl State {
    pub(crate) fn route(&self) -> &RouteView {
        &self.view.route
    }

    /// Returns the run that takes the steps in the operator's place.
    pub(crate) fn route_run(&self) -> Option<&ActiveRun> {
        self.route().run.as_ref().filter(|active| !active.is_for_limits)
    }

    /// Checks whether krescue has set a quota for all producers, and has not lifted it.
    pub(crate) fn has_temporary_quota(&self) -> bool {
        let mut changes = self.world.changes.all.iter().filter(|change| !self.world.is_of_another_cluster(change));
        changes.any(|change| {
            matches!(change.plan.act, LiveAction::ProducerQuota { client_id: None, bytes_per_s: Some(_), .. })
        })
    }

    /// Checks whether the check may replace its results. It does not under a dialog that rests on them.
    pub(crate) fn allows_recheck(&self) -> bool {
        self.view.overlays.is_empty() || self.route_run().is_some()
    }

    /// Returns why the current startup must not go on.
    pub(crate) fn startup_hazard(&self) -> Option<&Hazard> {
        let world = &self.world;
        let logs = &self.world.logs;
        if !matches!(world.presence(), Some(Presence::Running { .. })) {
            return None;
        }
        let check = logs.startup_check()?;
        if let Some(boot) = world.booting() {
            return if logs.is_after_own_stop(boot.seen) { check.hazard_at(&boot.report) } else { None };
        }
        let Phase::Launching(at) = logs.lifecycle()?.phase else { return None };
        let has_begun = world.boot.as_ref().is_some_and(|boot| boot.seen >= at);
        if !has_begun && logs.is_after_own_stop(at) { check.hazards.first() } else { None }
    }

    /// Checks whether the route begins with a stop. No check lasts until then, so a preview stands for it.
    pub(crate) fn must_stop(&self) -> bool {
        self.world.logs.crash_loop().is_some() || self.startup_hazard().is_some()
    }
}
