//! Decides whether a running broker in which no rule has found a problem is HEALTHY.

use super::cluster::Membership;
use super::{ClusterAnswer, HealthCause, HealthFacts};
use crate::plan::preflight::{CheckSource, not_checked};
use crate::plan::volumes::DirState;
use crate::terms::rights;

/// What HEALTHY needs from the files of this host.
pub(crate) const HEALTH_SOURCES: &[CheckSource] =
    &[CheckSource::Metadata, CheckSource::Controllers, CheckSource::ServerLog, CheckSource::KernelLog];

/// Only this function says HEALTHY. That needs a current and complete answer from the cluster. For a broker on this
/// host, it also needs the state of each log dir, the [`HEALTH_SOURCES`] and the projection of the volumes.
pub(super) fn without_problems(facts: &HealthFacts<'_>) -> HealthCause {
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
    if let Some(dir) = facts.dirs.iter().find(|dir| dir.state == DirState::Unknown || dir.free.is_none()) {
        let unread = not_checked(format!("The state of the log dir {} could not be read.", dir.name));
        return HealthCause::NotChecked(Box::new(unread.next(rights::access_advice())));
    }
    if facts.is_projecting {
        return HealthCause::Projecting;
    }
    let Some(sources) = &facts.sources else {
        return HealthCause::Awaited;
    };
    if let Some(missing) = sources.missing(HEALTH_SOURCES).into_iter().next() {
        return HealthCause::NotChecked(Box::new(missing));
    }
    HealthCause::InSync { partitions, only_here: Some(answer.sums.only_here), out_of_reach: sources.out_of_reach() }
}
