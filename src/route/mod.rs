//! Chooses the way back: the steps from a broker's present state to one that serves, on volumes that last 12 hours.
//!
//! [`choose`] is a pure function that runs these stages in order, and each adds the steps that it needs. A *flood* is a
//! topic whose writes are filling a volume, and a *limit* is a lower retention setting.
//!
//! | Stage | Steps | Module |
//! |---|---|---|
//! | 1. Stop the damage | End a crash loop. | `stopped` |
//! | 2. Make the files usable | Fix owners and small files, or evacuate a failing disk. | `stopped` |
//! | 3. Free space | Lossless remedies first, then as few records as possible. | `free_space` |
//! | 4. Repair | The metadata, then the partitions. | `repairs` |
//! | 5. Start | Limit a flood, start, and reset commits that are beyond the log end. | `relief`, `stopped` |
//! | 6. Keep it running | Delete files, move replicas, limit a flood, and slow producers. | `relief`, `producers` |
//!
//! A running broker (`running`) needs only the last stage, unless it has taken a log dir offline. If its route is
//! empty, its next step is *capacity advice*, which makes the volumes fit for good and is never a part of a route.
//!
//! The *driver*, `ops::next_step`, makes the real plan of the first step. If the plan does nothing or is refused, that
//! becomes one of the [`RouteAttempts`], and `choose` runs again. A route also ends where it needs a fact that is
//! costly to read. The driver then reads the fact and asks again. It previews the later steps in the same way.
//!
//! A step has three forms. [`choose`] gives a [`RouteStep`]. The driver turns that into a [`NextStep`], which has the
//! command of its plan if it needs one. An [`outline::OutlineStep`] has the words and the cost that the operator sees.
//!
//! A confirmed outline is a [`run::Consent`]. A [`run`] checks the broker again after each step, and takes the first
//! step of the new route as long as that is within the consent.
//!
//! `tests/projection` tests single routes in `steps.rs`, and whole simulated incidents in `routes.rs`.

mod facts;
pub(crate) mod free_space;
mod listed;
pub(crate) mod next_step;
pub(crate) mod outline;
mod problems;
mod producers;
mod relief;
mod repairs;
pub(crate) mod run;
mod running;
mod step;
mod stopped;

use self::next_step::NextStep;
use crate::check::report::{BrokerState, HostReport};
use crate::plan::cleanup::VolumeGoal;

pub(crate) use self::facts::{
    AttemptOutcome, BrokerControl, CleanupOptions, ClusterState, RouteAttempt, RouteAttempts, RouteChoices, RouteFacts,
    ShortVolume, SpaceContext, UnreadFact,
};
pub(crate) use self::free_space::VolumeCleanup;
pub(crate) use self::listed::{best_for_amount, best_for_volume, optional_tidy_step, step_after_list};
pub(crate) use self::problems::needs_refetch;
pub(crate) use self::relief::ahead::{hints, usage_after_steps};
pub(crate) use self::relief::is_at_risk;
pub(crate) use self::repairs::RouteRepair;
pub(crate) use self::running::{StepPurpose, health_step, urgent_health_step};
pub(crate) use self::step::{ClusterChange, FilesQuestion, Route, RouteStep, compaction_seconds, copy_seconds};
pub(crate) use self::stopped::{is_first_step_known_before_scan, step_to_end_crash_loop};

/// Returns the route of a stopped, starting or running broker.
pub(crate) fn choose(facts: RouteFacts<'_>) -> Route {
    match facts.report.broker {
        BrokerState::Starting | BrokerState::Running => running::route(facts),
        BrokerState::Stopped | BrokerState::Unknown => Route::build(|steps| stopped::add_steps(facts, steps)),
    }
}

/// Returns the first step if that is a stop or the step of the broker's health, which need no trial plan.
pub(crate) fn first_step_without_plan(report: &HostReport, broker: &BrokerControl) -> Option<NextStep> {
    step_to_end_crash_loop(report, broker).or_else(|| report.health.as_ref().map(health_step))
}

/// Returns only the stage that makes room, for a plan that the operator has asked for and that lacks space.
pub(crate) fn choose_free_space(space: SpaceContext<'_>, goal: VolumeGoal, size: free_space::CleanupSize) -> Route {
    Route::build(|steps| free_space::add_steps(space, &[goal], size, steps))
}
