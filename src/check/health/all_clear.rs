//! Decides whether a running broker in which no rule has found a problem is HEALTHY.

use super::cluster::Membership;
use super::controller::{ControllerSample, QuorumCause};
use super::{ClusterAnswer, HealthCause, HealthFacts};
use crate::plan::preflight::{CheckSource, CheckSources, not_checked};
use crate::plan::volumes::DirState;
use crate::terms::rights;

/// What HEALTHY needs besides the state of the replicas. Replicas can be in sync while no consumer gets their records,
/// so the inventory of the disk must have been compared with what consumers get.
pub(crate) const HEALTH_SOURCES: &[CheckSource] = &[
    CheckSource::Metadata,
    CheckSource::Controllers,
    CheckSource::ServerLog,
    CheckSource::KernelLog,
    CheckSource::Consumers,
];

/// Only this function says HEALTHY. That needs a current and complete answer from the cluster, or on a dedicated
/// controller from the quorum's leader. A node on this host also needs all that [`host_gap`] asks for.
pub(super) fn without_problems(facts: &HealthFacts<'_>) -> HealthCause {
    if facts.node_kind.is_controller() {
        let cause = facts.node_kind.sample().map_or(QuorumCause::Awaited, ControllerSample::cause);
        return match (&cause, host_gap(facts)) {
            (QuorumCause::InSync { .. }, Some(gap @ HealthCause::NotChecked(_))) => gap,
            (QuorumCause::InSync { .. }, Some(_)) => HealthCause::Quorum(QuorumCause::Awaited),
            _ => HealthCause::Quorum(cause),
        };
    }
    let answer = match facts.cluster {
        ClusterAnswer::Awaited => return HealthCause::Awaited,
        ClusterAnswer::Unreachable(_) => return HealthCause::Unreachable,
        ClusterAnswer::Current(answer) => answer,
    };
    if let Some(peer) = answer.silent_peer {
        return HealthCause::UnconfirmedIsr(peer);
    }
    if facts.has_hidden_topics {
        return HealthCause::HiddenTopics;
    }
    let partitions = answer.sums.partitions;
    if facts.is_remote {
        return HealthCause::InSync { partitions, only_here: None, out_of_reach: Vec::new() };
    }
    if answer.membership != Membership::Active {
        return HealthCause::NotListed;
    }
    if let Some(gap) = host_gap(facts) {
        return gap;
    }
    let out_of_reach = facts.sources.as_ref().map_or_default(CheckSources::out_of_reach);
    HealthCause::InSync { partitions, only_here: Some(answer.sums.only_here), out_of_reach }
}

/// Returns what is missing of the state of each log dir, the projection of the volumes and the [`HEALTH_SOURCES`].
fn host_gap(facts: &HealthFacts<'_>) -> Option<HealthCause> {
    if let Some(dir) = facts.dirs.iter().find(|dir| dir.state == DirState::Unknown || dir.free.is_none()) {
        let unread = not_checked(format!("The state of the log dir {} could not be read.", dir.name));
        return Some(HealthCause::NotChecked(Box::new(unread.next(rights::access_advice()))));
    }
    if facts.is_projecting {
        return Some(HealthCause::Projecting);
    }
    let Some(sources) = &facts.sources else {
        return Some(HealthCause::Awaited);
    };
    let missing = sources.missing(HEALTH_SOURCES).into_iter().next()?;
    Some(HealthCause::NotChecked(Box::new(missing)))
}
