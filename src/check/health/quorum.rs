//! Decides whether a node has lost the controller quorum.

/// The active controller writes a record every 500 ms, and an election takes a few seconds.
pub(crate) const MAX_SILENCE_SECONDS: u64 = 10;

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

    /// A silent log alone proves nothing, because `metadata.max.idle.interval.ms` can turn the idle records off.
    pub(crate) fn is_lost(&self) -> bool {
        self.silent_seconds >= MAX_SILENCE_SECONDS
            && match self.answer {
                ControllerAnswer::Answered => false,
                ControllerAnswer::TimedOut => true,
                ControllerAnswer::Unknown => self.is_leaderless || self.lacks_majority(),
            }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::present::replication::quorum_lost;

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
