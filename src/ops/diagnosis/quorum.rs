//! Reads what a running node shows about its controllers. While its metadata log grows, that takes one listing.

use std::time::Duration;

use super::{client, last_write};
use crate::check::health::controller::NoLeaderView;
use crate::check::health::diagnosis::Diagnosis;
use crate::check::health::quorum::{ControllerAnswer, MAX_SILENCE_SECONDS, QuorumFacts};
use crate::host::Host;
use crate::host::ports::{Ports, controllers, is_dedicated_controller, voter_addresses};
use crate::observe::cluster::Quorum;
use crate::ops::quorum::VoterClients;
use crate::ops::startup::catch_up::metadata_dir;
use crate::ops::{DataOrigin, clock};
use crate::plan::preflight::{ControllerFacts, SourceState};
use crate::present::replication::quorum_lost;
use crate::terms::rights;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns the seconds since the metadata log was last written, if that is longer than a working quorum allows.
pub(super) fn silent_seconds(host: &Host) -> Option<u64> {
    // A broker that is migrating has a metadata log too.
    if host.topics().is_zookeeper {
        return None;
    }
    let seconds = clock::now().seconds_since(last_write(&metadata_dir(host)?)?);
    (seconds >= MAX_SILENCE_SECONDS).then_some(seconds)
}

pub(crate) fn diagnose(host: &Host) -> Option<Diagnosis> {
    silent_seconds(host)?;
    let state = host.topics().node.as_ref().and_then(|node| node.quorum.as_ref()?.as_ref().ok());
    let voters: Vec<_> = host.reach_voters().into_iter().map(|(_, voter)| voter).collect();
    let reached = facts_of(if voters.is_empty() { controllers(&host.candidate.broker, Ports::Try) } else { voters });
    let facts = QuorumFacts {
        is_leaderless: state.is_some_and(|state| state.leader_id < 0),
        answer: match ask_controller(host) {
            Some(Ok(_)) => ControllerAnswer::Answered,
            Some(Err(_)) => ControllerAnswer::TimedOut,
            None => ControllerAnswer::Unknown,
        },
        // A leader may have been elected in the meantime.
        silent_seconds: silent_seconds(host)?,
        ..reached
    };
    facts.is_lost().then(|| quorum_lost(&facts))
}

/// A growing metadata log shows a working quorum. Beside a silent one, `quorum-state` must be readable.
pub(super) fn state_file(host: &Host) -> SourceState {
    let state = host.topics().node.as_ref().and_then(|node| node.quorum.as_ref());
    match state {
        Some(Err(cause)) if silent_seconds(host).is_some() => SourceState::missing(
            format!("It is unknown whether the controller quorum has a leader: {cause}."),
            rights::access_advice(),
        ),
        _ => SourceState::Read,
    }
}

/// Returns the age of a running node's metadata, unless the node is known to have the newest records.
pub(crate) fn outdated_seconds(host: &Host) -> Option<u64> {
    if !host.presence.is_running() || host.context().whose == DataOrigin::Demo {
        return None;
    }
    let seconds = silent_seconds(host)?;
    let end = host.current_topics().image.as_ref()?.next_offset;
    // A quorum without idle records is silent until something changes.
    let is_current = matches!(ask_controller(host), Some(Ok(quorum)) if quorum.high_watermark <= end);
    (!is_current).then_some(seconds)
}

fn facts_of(all: Vec<ControllerFacts>) -> QuorumFacts {
    QuorumFacts {
        controllers: all.len(),
        unreachable: all
            .into_iter()
            .filter(|controller| controller.refused.is_some())
            .map(|controller| controller.address)
            .collect(),
        ..QuorumFacts::default()
    }
}

/// No active controller has answered, although the node that was asked works.
pub(crate) struct NoActiveController;

/// Returns `None` if it is unknown whether there is an active controller.
fn ask_controller(host: &Host) -> Option<Result<Quorum, NoActiveController>> {
    if !is_dedicated_controller(&host.candidate.broker) {
        return ask_through_broker(host);
    }
    let voters = voter_addresses(&host.candidate.broker, &host.current_topics().voters);
    match VoterClients::new(host.context(), &host.candidate).ask(&voters).leader_view {
        Ok(quorum) => Some(Ok(quorum)),
        Err(NoLeaderView::NoLeader) => Some(Err(NoActiveController)),
        Err(NoLeaderView::NeedsLogin | NoLeaderView::Failed(_)) => None,
    }
}

/// Returns `None` if the broker itself gives no answer, or refuses the request.
pub(crate) fn ask_through_broker(host: &Host) -> Option<Result<Quorum, NoActiveController>> {
    let live = client(host)?;
    live.run(async {
        tokio::time::timeout(ANSWER_TIMEOUT, live.client.metadata(Some(&[]))).await.ok()?.ok()?;
        let answer = tokio::time::timeout(ANSWER_TIMEOUT, live.client.quorum()).await;
        answer.map(Result::ok).map_err(|_| NoActiveController).transpose()
    })
}
