//! What a node knows about the controller quorum and its metadata log, and whether it has lost the quorum.

use std::path::PathBuf;
use std::sync::Arc;

use serde::Serialize;

use super::WriteRefusals;
use crate::observe::cluster::Quorum;
use crate::terms::{LeaderEpoch, Offset, Order, Timestamp};

/// The active controller writes a record every 500 ms, and an election takes a few seconds.
pub(crate) const MAX_SILENCE_SECONDS: u64 = 10;

/// The roles of this host's node, as far as they decide which facts its verdict needs.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) enum NodeKind {
    /// The node has partitions. It may be a controller too.
    #[default]
    Broker,
    /// The node is only a controller. It has a sample once the first one has been taken.
    Controller(Option<Arc<ControllerSample>>),
}

impl NodeKind {
    pub(crate) fn is_controller(&self) -> bool {
        matches!(self, Self::Controller(_))
    }

    pub(crate) fn controller_sample(&self) -> Option<&ControllerSample> {
        match self {
            Self::Broker => None,
            Self::Controller(sample) => sample.as_deref(),
        }
    }

    pub(crate) fn noun(&self) -> &'static str {
        if self.is_controller() { "controller" } else { "broker" }
    }
}

/// What a dedicated controller knew about its quorum at one time.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ControllerSample {
    pub(crate) at: Timestamp,
    pub(crate) own_id: Option<i32>,
    /// The answer of the active controller. Only that one knows how far each node has fetched.
    pub(crate) leader_view: Result<Quorum, NoLeaderView>,
    /// The voters that this host's files name.
    pub(crate) voters: Vec<KnownVoter>,
    /// The leader in `quorum-state`, which a node keeps for some time after it has lost that leader.
    pub(crate) stored_leader: Option<(i32, LeaderEpoch)>,
    pub(crate) log: Option<MetadataLogSample>,
}

/// Why the answer of the active controller is missing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum NoLeaderView {
    NeedsLogin,
    /// A controller answers that it does not lead, and each of the others does so too or is not there.
    NoLeader,
    Failed(String),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct KnownVoter {
    pub(crate) id: i32,
    pub(crate) address: String,
    /// Whether it accepts no connection from this node. That is tried only if the leader gives no answer.
    pub(crate) is_unreachable: bool,
}

/// The files and the content of this node's `__cluster_metadata-0`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MetadataLogSample {
    pub(crate) dir: PathBuf,
    pub(crate) log_end_offset: Offset,
    /// The time of the newest record, by the clock of the leader that wrote it.
    pub(crate) last_record_at: Option<Timestamp>,
    pub(crate) segments: FileTotal,
    pub(crate) snapshots: FileTotal,
    /// The end offset of the newest snapshot.
    pub(crate) snapshot_offset: Option<Offset>,
    pub(crate) brokers: u64,
    pub(crate) fenced_brokers: Vec<i32>,
    pub(crate) topics: u64,
    pub(crate) partitions: u64,
    pub(crate) refusals: WriteRefusals,
}

/// The number of files, and their size.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct FileTotal {
    pub(crate) files: u64,
    pub(crate) bytes: u64,
}

/// A node that replicates the metadata log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct QuorumMember {
    pub(crate) id: i32,
    pub(crate) role: MemberRole,
    pub(crate) state: MemberState,
    /// The address of a voter.
    pub(crate) address: Option<String>,
    /// How many records of the leader's log it lacked at its last fetch.
    pub(crate) lag_records: Option<u64>,
    /// The time since its last fetch, by the leader's clock.
    pub(crate) last_fetch_age_ms: Option<u64>,
}

/// The part that a node plays in the quorum.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum MemberRole {
    Leader,
    Voter,
    /// It replicates the log without a vote: a broker, or a controller that has not been added to the quorum.
    Observer,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum MemberState {
    InSync,
    CatchingUp,
    NotFetching,
    Unreachable,
    Unknown,
}

/// What the quorum means for the verdict on a dedicated controller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum QuorumCause {
    /// The first sample has not been taken yet.
    AwaitsFirstSample,
    /// The leader gave no answer, and no voter is known to be down.
    Unknown(NoLeaderView),
    /// The leader gets no fetch from this node.
    NotFollowing { leader: i32 },
    /// These voters do not take part, so only `may_fail` more may fail. That is `None` if too few are left already.
    VotersDown { ids: Vec<i32>, may_fail: Option<usize> },
    /// These voters accept no connection. The leader was not asked about them.
    VotersUnreachable(Vec<i32>),
    /// A voter fetches only as an observer. A dynamic quorum does not take a new log dir for the old one.
    DiskReplaced(i32),
    /// This node or a voter fetches, but lags.
    CatchingUp { id: i32, lag_records: Option<u64> },
    /// Every voter is in sync. `role` is that of this node.
    InSync { leader: i32, voters: usize, role: MemberRole },
}

impl QuorumCause {
    pub(crate) fn is_problem(&self) -> bool {
        !matches!(self, Self::AwaitsFirstSample | Self::Unknown(_) | Self::InSync { .. })
    }
}

impl ControllerSample {
    /// Returns the metadata log, unless the cluster may have changed without it.
    pub(super) fn current_log(&self) -> Option<&MetadataLogSample> {
        let log = self.log.as_ref()?;
        let is_recent = log.last_record_at.is_some_and(|at| self.at.seconds_since(at) < MAX_SILENCE_SECONDS);
        (is_recent || matches!(self.quorum_cause(), QuorumCause::InSync { .. })).then_some(log)
    }

    /// Returns the voters and then the observers, each by id.
    pub(crate) fn members(&self) -> Vec<QuorumMember> {
        let Ok(quorum) = &self.leader_view else {
            return self.voters.iter().map(unconfirmed_member).collect();
        };
        let leader = quorum.voters.iter().find(|voter| voter.id == quorum.leader);
        let voters = quorum.voters.iter().map(|voter| (voter, MemberRole::Voter));
        let observers = quorum.observers.iter().map(|observer| (observer, MemberRole::Observer));
        let mut members = Vec::new();
        for (replica, role) in voters.chain(observers) {
            let is_voter = role == MemberRole::Voter;
            let configured = self.voters.iter().find(|voter| is_voter && voter.id == replica.id);
            let state = if !quorum.is_recent(replica.last_fetch) {
                MemberState::NotFetching
            } else if quorum.is_recent(replica.last_caught_up) {
                MemberState::InSync
            } else {
                MemberState::CatchingUp
            };
            // The leader reports -1 for a node that has not fetched since the election.
            let has_fetched = replica.log_end_offset.0 >= 0;
            let lag = leader.map(|leader| leader.log_end_offset.0.saturating_sub(replica.log_end_offset.0));
            members.push(QuorumMember {
                id: replica.id,
                role: if is_voter && replica.id == quorum.leader { MemberRole::Leader } else { role },
                state,
                address: configured.map(|voter| voter.address.clone()),
                lag_records: if has_fetched { lag.and_then(|lag| u64::try_from(lag).ok()) } else { None },
                last_fetch_age_ms: replica.last_fetch.and_then(|at| quorum.age_ms(at)),
            });
        }
        members.order_by_key(|member| (member.role == MemberRole::Observer, member.id));
        members
    }

    pub(crate) fn quorum_cause(&self) -> QuorumCause {
        match &self.leader_view {
            Ok(quorum) => self.cause_by_leader(quorum),
            Err(why) => {
                let unreachable = self.voters.iter().filter(|voter| voter.is_unreachable);
                let ids: Vec<i32> = unreachable.map(|voter| voter.id).collect();
                if ids.is_empty() { QuorumCause::Unknown(why.clone()) } else { QuorumCause::VotersUnreachable(ids) }
            }
        }
    }

    /// Judges the quorum by the leader's answer, worst first: this node does not fetch, a voter's disk was replaced
    /// (its id fetches as an observer while the voter is silent), voters are down, or this node or a voter lags.
    fn cause_by_leader(&self, quorum: &Quorum) -> QuorumCause {
        let members = self.members();
        let is_voter = |member: &&QuorumMember| member.role != MemberRole::Observer;
        let fetching = || members.iter().filter(|member| member.state != MemberState::NotFetching);
        let Some(own) = fetching().find(|member| Some(member.id) == self.own_id) else {
            return QuorumCause::NotFollowing { leader: quorum.leader };
        };
        let down = members.iter().filter(is_voter).filter(|member| member.state == MemberState::NotFetching);
        let down: Vec<i32> = down.map(|member| member.id).collect();
        if let Some(replaced) = fetching().find(|member| down.contains(&member.id)) {
            return QuorumCause::DiskReplaced(replaced.id);
        }
        let voters = quorum.voters.len();
        if !down.is_empty() {
            let may_fail = (voters - down.len()).checked_sub(voters / 2 + 1);
            return QuorumCause::VotersDown { ids: down, may_fail };
        }
        let mut own_and_voters = [own].into_iter().chain(members.iter().filter(is_voter));
        match own_and_voters.find(|member| member.state == MemberState::CatchingUp) {
            Some(behind) => QuorumCause::CatchingUp { id: behind.id, lag_records: behind.lag_records },
            None => QuorumCause::InSync { leader: quorum.leader, voters, role: own.role },
        }
    }
}

fn unconfirmed_member(voter: &KnownVoter) -> QuorumMember {
    QuorumMember {
        id: voter.id,
        role: MemberRole::Voter,
        state: if voter.is_unreachable { MemberState::Unreachable } else { MemberState::Unknown },
        address: Some(voter.address.clone()),
        lag_records: None,
        last_fetch_age_ms: None,
    }
}

/// What a running node shows about its controllers.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct QuorumFacts {
    /// The time since its metadata log was last written.
    pub(crate) silent_seconds: u64,
    /// Whether its `quorum-state` names no leader.
    pub(crate) is_leaderless: bool,
    /// The number of voters, which may include this node.
    pub(crate) controllers: usize,
    /// The addresses of those that accept no connection.
    pub(crate) unreachable: Vec<String>,
    pub(crate) answer: ControllerAnswer,
}

/// What became of a request that the broker forwards to the active controller.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum ControllerAnswer {
    /// The broker itself gave no answer, or refused the request.
    #[default]
    Unknown,
    Answered,
    /// The broker answers other requests, but not this one. Or no controller answers as the leader.
    TimedOut,
}

impl QuorumFacts {
    pub(crate) fn lacks_majority(&self) -> bool {
        self.controllers > 0 && self.unreachable.len() * 2 >= self.controllers
    }

    /// Checks whether the quorum is lost. A silent metadata log alone does not prove that, because
    /// `metadata.max.idle.interval.ms` can turn the idle records off.
    pub(crate) fn is_lost(&self) -> bool {
        let has_second_sign = match self.answer {
            ControllerAnswer::Answered => false,
            ControllerAnswer::TimedOut => true,
            ControllerAnswer::Unknown => self.is_leaderless || self.lacks_majority(),
        };
        self.silent_seconds >= MAX_SILENCE_SECONDS && has_second_sign
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::present::replication::quorum_lost;

    /// The leader's clock, in seconds.
    const NOW: i64 = 1_000;

    /// A node with its id, its log end offset, and the seconds since its last fetch and since it was caught up.
    pub(crate) type Fetcher = (i32, i64, i64, i64);
    pub(crate) const LEADER: Fetcher = (1, 500, 0, 0);

    /// Returns the sample of controller `node` in a quorum that controller 1 leads.
    pub(crate) fn sample(node: i32, voters: &[Fetcher], observers: &[Fetcher]) -> ControllerSample {
        let replica = |&(id, end, fetched, caught_up): &Fetcher| {
            json!({
                "id": id,
                "log_end_offset": end,
                "last_fetch": (end >= 0).then_some((NOW - fetched) * 1000),
                "last_caught_up": (end >= 0).then_some((NOW - caught_up) * 1000),
            })
        };
        let list = |all: &[Fetcher]| all.iter().map(replica).collect::<Vec<Value>>();
        let view = json!({
            "leader": 1, "epoch": 7, "high_watermark": 499, "voters": list(voters), "observers": list(observers),
        });
        let known = |&(id, ..): &Fetcher| KnownVoter { id, address: format!("ctl-{id}:9093"), is_unreachable: false };
        ControllerSample {
            at: Timestamp(NOW * 1000),
            own_id: Some(node),
            leader_view: Ok(serde_json::from_value(view).unwrap()),
            voters: voters.iter().map(known).collect(),
            stored_leader: Some((1, LeaderEpoch(7))),
            log: None,
        }
    }

    #[test]
    fn the_leaders_answer_decides_the_cause() {
        let in_sync = |id| (id, 499, 0, 1);
        let dead = |id| (id, 300, 60, 60);
        let never = |id| (id, -1, 0, 0);
        let healthy = |role| QuorumCause::InSync { leader: 1, voters: 3, role };
        let down = |ids: &[i32], may_fail| QuorumCause::VotersDown { ids: ids.to_vec(), may_fail };
        for (node, others, observers, cause) in [
            (1, vec![in_sync(2), in_sync(3)], vec![], healthy(MemberRole::Leader)),
            // A stopped broker stays an observer for some minutes, and is no fault of the quorum.
            (2, vec![in_sync(2), in_sync(3)], vec![dead(4)], healthy(MemberRole::Voter)),
            (9, vec![in_sync(2), in_sync(3)], vec![in_sync(9)], healthy(MemberRole::Observer)),
            (9, vec![in_sync(2), in_sync(3)], vec![], QuorumCause::NotFollowing { leader: 1 }),
            (2, vec![dead(2), in_sync(3)], vec![], QuorumCause::NotFollowing { leader: 1 }),
            (2, vec![in_sync(2), dead(3)], vec![], down(&[3], Some(0))),
            (1, vec![in_sync(2), in_sync(3), in_sync(4), never(5)], vec![], down(&[5], Some(1))),
            (1, vec![never(2), dead(3)], vec![], down(&[2, 3], None)),
            (1, vec![in_sync(2), dead(3)], vec![in_sync(3)], QuorumCause::DiskReplaced(3)),
            (3, vec![in_sync(2), dead(3)], vec![in_sync(3)], QuorumCause::DiskReplaced(3)),
            (1, vec![in_sync(2), (3, 100, 0, 90)], vec![], QuorumCause::CatchingUp { id: 3, lag_records: Some(400) }),
        ] {
            let voters = [vec![LEADER], others].concat();
            assert_eq!(sample(node, &voters, &observers).quorum_cause(), cause, "{node} {voters:?} {observers:?}");
        }
    }

    #[test]
    fn a_voter_that_has_not_fetched_since_the_election_has_no_lag() {
        let members = sample(1, &[(3, -1, 0, 0), LEADER, (2, 480, 2, 2)], &[]).members();
        let figures: Vec<_> =
            members.iter().map(|member| (member.id, member.lag_records, member.last_fetch_age_ms)).collect();
        assert_eq!(figures, [(1, Some(0), Some(0)), (2, Some(20), Some(2_000)), (3, None, None)]);
    }

    #[test]
    fn open_ports_prove_nothing_but_a_closed_one_does() {
        let mut sample = sample(1, &[LEADER, (2, 500, 0, 0), (3, 500, 0, 0)], &[]);
        sample.leader_view = Err(NoLeaderView::NeedsLogin);
        assert_eq!(sample.quorum_cause(), QuorumCause::Unknown(NoLeaderView::NeedsLogin));
        sample.voters[2].is_unreachable = true;
        assert_eq!(sample.quorum_cause(), QuorumCause::VotersUnreachable(vec![3]));
    }

    fn with_down(down: usize, controllers: usize) -> QuorumFacts {
        QuorumFacts { controllers, unreachable: vec!["c:9093".to_owned(); down], ..QuorumFacts::default() }
    }

    #[test]
    fn a_minority_that_is_down_is_not_named_as_the_cause() {
        for (down, is_named) in [(1, false), (2, true)] {
            assert_eq!(quorum_lost(&with_down(down, 3)).reason.contains("cannot be reached"), is_named);
        }
    }

    #[test]
    fn a_lost_quorum_needs_a_silent_log_and_a_second_sign() {
        use ControllerAnswer::{Answered, TimedOut, Unknown};
        for (silent_seconds, is_leaderless, down, answer, is_lost) in [
            (600, false, 2, Unknown, true),
            (600, true, 0, Unknown, true),
            // Frozen controllers still accept connections.
            (600, false, 0, TimedOut, true),
            (600, false, 1, Unknown, false),
            (600, false, 3, Answered, false),
            // An election is under way, or only krescue cannot reach the controllers.
            (3, true, 1, TimedOut, false),
            (0, false, 3, Unknown, false),
        ] {
            let unreachable = vec![String::new(); down];
            let facts = QuorumFacts { silent_seconds, is_leaderless, controllers: 3, unreachable, answer };
            assert_eq!(facts.is_lost(), is_lost, "{facts:?}");
        }
    }
}
