//! Reads what a running node shows about its controllers. While its metadata log grows, that takes one listing.

use std::time::Duration;

use tokio::time::error::Elapsed;

use super::{client, last_write};
use crate::check::health::diagnosis::Diagnosis;
use crate::check::health::quorum::{ControllerAnswer, MAX_SILENCE_SECONDS, QuorumFacts};
use crate::host::Host;
use crate::host::ports::{Ports, controllers};
use crate::observe::cluster::Quorum;
use crate::ops::clock;
use crate::ops::startup::catch_up::metadata_dir;
use crate::plan::preflight::ControllerFacts;
use crate::present::replication::{quorum_at_risk, quorum_lost};

const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

pub(crate) fn diagnose(host: &Host) -> Option<Diagnosis> {
    let silence = || Some(clock::now().seconds_since(last_write(&metadata_dir(host)?)?));
    // A broker that is migrating has a metadata log too.
    let topics = Some(host.topics()).filter(|it| !it.is_zookeeper && silence() >= Some(MAX_SILENCE_SECONDS))?;
    let state = topics.node.as_ref().and_then(|it| it.quorum.as_ref()?.as_ref().ok());
    let reached = facts_of(controllers(&host.candidate.broker, Ports::Try));
    let facts = QuorumFacts {
        is_leaderless: state.is_some_and(|it| it.leader_id < 0),
        answer: match ask_controller(host) {
            Some(Ok(_)) => ControllerAnswer::Answered,
            Some(Err(_)) => ControllerAnswer::TimedOut,
            None => ControllerAnswer::Unknown,
        },
        // A leader may have been elected in the meantime.
        silent_seconds: silence()?,
        ..reached
    };
    facts.is_lost().then(|| quorum_lost(&facts))
}

/// Warns if this node is a voter that the quorum cannot spare, because others are down.
pub(crate) fn before_stop(host: &Host) -> Option<Diagnosis> {
    let all = controllers(&host.candidate.broker, Ports::Try);
    let own = all.iter().find(|it| it.is_self).filter(|_| all.len() > 1)?;
    // The bootstrap servers need not be the voters.
    let are_voters = own.key == "controller.quorum.voters";
    // Only the active controller knows of a frozen voter. A closed port shows a dead one sooner, and without a login.
    let by_ports = are_voters.then(|| facts_of(all)).filter(QuorumFacts::needs_all_others);
    let facts = by_ports.or_else(|| QuorumFacts::of_answer(&ask_controller(host)?.ok()?, host.node_id()?))?;
    facts.needs_all_others().then(|| quorum_at_risk(&facts))
}

fn facts_of(all: Vec<ControllerFacts>) -> QuorumFacts {
    QuorumFacts {
        controllers: all.len(),
        unreachable: all.into_iter().filter(|it| it.refused.is_some()).map(|it| it.address).collect(),
        ..QuorumFacts::default()
    }
}

/// Returns `None` if the broker itself gives no answer, or refuses the request.
fn ask_controller(host: &Host) -> Option<Result<Quorum, Elapsed>> {
    let live = client(host)?;
    live.run(async {
        tokio::time::timeout(ANSWER_TIMEOUT, live.client.metadata(Some(&[]))).await.ok()?.ok()?;
        tokio::time::timeout(ANSWER_TIMEOUT, live.client.quorum()).await.map(Result::ok).transpose()
    })
}
