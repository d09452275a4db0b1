//! Chooses the way back: the steps from a broker's present state to one that serves, on volumes that last 12 hours.
//!
//! [`choose`] is a pure function. It goes through a fixed table of stages, and each stage adds the steps that it needs:
//!
//! | Stage | Steps | Module |
//! |---|---|---|
//! | 1. Stop the damage | End a crash loop. | `stopped` |
//! | 2. Make the files usable | Fix owners and small files, or evacuate a failing disk. | `stopped` |
//! | 3. Free space | Lossless remedies first. Records are deleted only as far as the 12 hours require, or the time until a flood's limit acts. | `free_space` |
//! | 4. Repair | The metadata, then the partitions. | `repairs` |
//! | 5. Start | Limit a flood if the cluster answers, start, and reset the groups that have committed beyond a cut. | `relief`, `stopped` |
//! | 6. Keep it running | Files, moves and a flood's limit. A quota bridges the time until they act. | `relief`, `producers` |
//!
//! A running broker (`running`) needs only the last stage, unless it has taken a log dir offline. The step of a worse
//! problem goes before that.
//!
//! What makes the volumes fit for good is *capacity advice*. It is the next step of a running broker whose route is
//! empty, and never a part of a route.
//!
//! The stages ask each volume's `VolumeBudget` three things. `missing` is what the repairs, the startup, the catch-up
//! and 15 minutes of writes lack. `is_short` says that the free space is gone before a new limit acts. `move_room` is
//! what moves may add. A volume is *tight* if it is 90% full or will be full within a day, which raises the alarm.
//!
//! The driver in `ops::next_step` makes the real plan of the first step. If the plan does nothing or is refused, that
//! becomes one of the [`RouteAttempts`], and `choose` runs again. A route also ends where it needs a fact that is costly to
//! read. The driver then reads the fact and asks again. It previews the later steps in the same way, for the outline.
//!
//! A step has three forms. [`choose`] gives a [`RouteStep`]. The driver turns that into a [`NextStep`], which has the
//! command of its plan if it needs one. An [`outline::OutlineStep`] has the words and the cost that the operator confirms.
//!
//! A confirmed outline is a [`run::Consent`]. A [`run`] checks the broker again after each step, and takes the first step of
//! the new route as long as that is within the consent.
//!
//! `tests/projection` tests single routes in `steps.rs`, and follows the advice through simulated incidents in `routes.rs`.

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
    AttemptOutcome, BrokerControl, Cleanups, ClusterState, RouteAttempt, RouteAttempts, RouteChoices, RouteFacts,
    ShortVolume, SpaceOptions, Unread,
};
pub(crate) use self::free_space::VolumeCleanup;
pub(crate) use self::listed::{after_list, best_for_amount, best_for_volume, tidy_up};
pub(crate) use self::problems::needs_refetch;
pub(crate) use self::relief::ahead::{headings, hints};
pub(crate) use self::relief::is_at_risk;
pub(crate) use self::repairs::RouteRepair;
pub(crate) use self::running::{Planned, health_first, health_step};
pub(crate) use self::step::{ClusterChange, FilesQuestion, Route, RouteStep, compaction_seconds, copy_seconds};
pub(crate) use self::stopped::{end_crash_loop, is_certain_before_scan};

/// Returns the route of a stopped, starting or running broker.
pub(crate) fn choose(facts: RouteFacts<'_>) -> Route {
    match facts.report.broker {
        BrokerState::Starting | BrokerState::Running => running::route(facts),
        BrokerState::Stopped | BrokerState::Unknown => Route::build(|steps| stopped::add_steps(facts, steps)),
    }
}

/// Returns the first step if that is a stop or the step of the broker's health, which need no trial plan.
pub(crate) fn without_plans(report: &HostReport, broker: &BrokerControl) -> Option<NextStep> {
    end_crash_loop(report, broker).or_else(|| report.health.as_ref().map(health_step))
}

/// Returns only the stage that makes room, for a plan that the operator has asked for and that lacks space.
pub(crate) fn choose_free_space(space: SpaceOptions<'_>, goal: VolumeGoal, size: free_space::Size) -> Route {
    Route::build(|steps| free_space::add_steps(space, &[goal], size, steps))
}
