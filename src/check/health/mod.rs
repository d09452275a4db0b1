//! The verdict on a broker whose log dirs are in use.

mod all_clear;
mod cause;
pub(crate) mod cluster;
pub(crate) mod controller;
pub(crate) mod diagnosis;
mod facts;
pub(crate) mod progress;
pub(crate) mod quorum;
mod rules;
pub(crate) mod startup;
#[cfg(test)]
mod tests;
mod writes;

pub(crate) use self::all_clear::HEALTH_SOURCES;
pub(crate) use self::cause::{HealthCause, PartitionState, StartupProgress};
use self::controller::NodeKind;
pub(crate) use self::facts::{
    ClusterAnswer, DirSample, EmergencySetting, HealthFacts, MAX_LAUNCH_MS, ProcessPhase, Startup,
};
pub(crate) use self::writes::{Refusals, Replication, Writes};
use super::label::Label;
use crate::check::urgency::Urgency;

/// A verdict and its causes.
#[derive(Debug, Clone, PartialEq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct Health {
    pub(crate) label: Label,
    pub(crate) urgency: Urgency,
    pub(crate) cause: HealthCause,
    pub(crate) writes: Writes,
    /// Whether this broker is in danger or one of its volumes is filling, even if the verdict names another problem.
    pub(crate) needs_attention: bool,
    /// The worst problem that does not follow from the cause.
    pub(crate) also: Option<HealthCause>,
    /// What must be cured before this broker is restarted.
    pub(crate) before_restart: Option<HealthCause>,
    /// How many data losses Kafka reported in this startup, unless they are the cause.
    pub(crate) startup_losses: u64,
    pub(crate) node_kind: NodeKind,
    /// Why the cluster gave no answer.
    pub(crate) unreachable: Option<String>,
    /// Whether the state is unknown for lack of a login that the broker has.
    pub(crate) lacks_login: bool,
}
