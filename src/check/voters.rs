//! Decides whether the controller quorum can spare one of its voters.

use std::collections::BTreeMap;

use crate::observe::cluster::Quorum;

/// What a connection from this host to a voter has shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum VoterAnswer {
    Unreachable,
    /// Its port is open, which is also true of a frozen process.
    Listening,
    /// Its port is open, but a request timed out.
    TimedOut,
}

/// What a controller knows about the voters of its quorum.
#[derive(Debug, Clone, Default)]
pub(crate) struct Voters {
    pub(crate) own_id: i32,
    /// Whether a broker on another node depends on the quorum.
    pub(crate) serves_other_brokers: bool,
    /// The voters that this host's files name. It is empty if they are unknown.
    pub(crate) answers: BTreeMap<i32, VoterAnswer>,
    /// The answer of the active controller, whose list of voters is the newest.
    pub(crate) leader_view: Option<Quorum>,
}

/// What the stop of a controller does to its quorum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum StopEffect {
    /// The quorum does not need this node.
    Harmless,
    /// The quorum has this many `voters`, and needs this one because the others in `down` do not take part.
    EndsQuorum { voters: usize, down: Vec<i32> },
    /// These voters are not known to follow the leader. The list is empty if the voters themselves are unknown.
    Unconfirmed(Vec<i32>),
}

impl Voters {
    /// Returns what stopping this node does. It is harmless if a majority of the voters, without this node, is known to
    /// fetch from the leader, if this node is no voter, or if it is the only node.
    pub(crate) fn stop_effect(&self) -> StopEffect {
        let voter_ids: Vec<i32> = match &self.leader_view {
            Some(quorum) => quorum.voters.iter().map(|voter| voter.id).collect(),
            None => self.answers.keys().copied().collect(),
        };
        if voter_ids.is_empty() {
            return StopEffect::Unconfirmed(voter_ids);
        }
        let is_single_node = voter_ids == [self.own_id] && !self.serves_other_brokers;
        if is_single_node || !voter_ids.contains(&self.own_id) {
            return StopEffect::Harmless;
        }
        let fetching = self.leader_view.as_ref().and_then(Quorum::live_voters);
        let mut confirmed = 0;
        let mut down = Vec::new();
        let mut unconfirmed = Vec::new();
        for id in voter_ids.iter().copied().filter(|id| *id != self.own_id) {
            let fetches = fetching.as_ref().map(|ids| ids.contains(&id));
            match (self.answers.get(&id), fetches) {
                (Some(VoterAnswer::Unreachable), _) | (_, Some(false)) => down.push(id),
                // The leader notices a frozen voter only after some seconds.
                (Some(VoterAnswer::TimedOut), _) | (_, None) => unconfirmed.push(id),
                (_, Some(true)) => confirmed += 1,
            }
        }
        let majority = voter_ids.len() / 2 + 1;
        if confirmed >= majority {
            return StopEffect::Harmless;
        }
        let at_most_with_this_node = voter_ids.len() - down.len();
        if at_most_with_this_node == majority {
            return StopEffect::EndsQuorum { voters: voter_ids.len(), down };
        }
        // With fewer, either the quorum has ended already, or only krescue cannot reach its voters.
        StopEffect::Unconfirmed([unconfirmed, down].concat())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::VoterAnswer::{Listening, TimedOut, Unreachable};
    use super::*;

    /// This node is voter 1, and the leader. `last_fetches` is in seconds, and empty if the leader was not asked.
    fn effect(answers: &[VoterAnswer], last_fetches: &[i64]) -> StopEffect {
        let replica = |(id, at): (i32, &i64)| json!({"id": id, "log_end_offset": 9, "last_fetch": at * 1000});
        let replicas: Vec<_> = (1..).zip(last_fetches).map(replica).collect();
        let view = json!({"leader": 1, "epoch": 1, "high_watermark": 9, "voters": replicas, "observers": []});
        let leader_view = (!last_fetches.is_empty()).then(|| serde_json::from_value(view).unwrap());
        let answers = (1..).zip(answers.iter().copied()).collect();
        Voters { own_id: 1, serves_other_brokers: true, answers, leader_view }.stop_effect()
    }

    #[test]
    fn a_bare_majority_needs_each_of_its_controllers() {
        for (down, all, ends) in [
            (0, 1, true),
            (0, 2, true),
            (0, 3, false),
            (1, 3, true),
            (2, 3, false),
            (1, 4, true),
            (1, 5, false),
            (2, 5, true),
        ] {
            let answers = [vec![Listening; all - down], vec![Unreachable; down]].concat();
            assert_eq!(matches!(effect(&answers, &[]), StopEffect::EndsQuorum { .. }), ends, "{down} of {all}");
        }
    }

    #[test]
    fn a_voter_counts_only_if_it_fetches_and_is_not_silent() {
        assert_eq!(effect(&[Listening; 3], &[60, 60, 59]), StopEffect::Harmless);
        assert_eq!(effect(&[Listening; 3], &[60, 60, 30]), StopEffect::EndsQuorum { voters: 3, down: vec![3] });
        assert_eq!(effect(&[Listening, Listening, TimedOut], &[60, 60, 59]), StopEffect::Unconfirmed(vec![3]));
        assert_eq!(effect(&[Listening; 3], &[]), StopEffect::Unconfirmed(vec![2, 3]));
        assert_eq!(effect(&[], &[]), StopEffect::Unconfirmed(vec![]));
    }

    #[test]
    fn an_observer_and_a_single_node_may_stop() {
        for own_id in [1, 4] {
            let voters = Voters { own_id, answers: [(1, Listening)].into(), ..Voters::default() };
            assert_eq!(voters.stop_effect(), StopEffect::Harmless);
        }
    }
}
