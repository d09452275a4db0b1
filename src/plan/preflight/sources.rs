//! Tracks which sources of facts, such as the server log or the other brokers, a check has read.
//!
//! An *all-clear* is a verdict such as SAFE TO START, and each lists the sources that it needs. A source counts as
//! missing until a check records it, so a caller that forgets one gets no all-clear.

use std::collections::BTreeMap;

use super::problem::{Problem, StartupEffect};
use crate::log::FindingCode;

/// Something that a check reads or asks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum CheckSource {
    Batches,
    Configuration,
    Listeners,
    Service,
    KafkaVersion,
    LogDirs,
    FreeSpace,
    Metadata,
    KernelLog,
    ServerLog,
    Leaders,
    Peers,
    Controllers,
    /// What keeps consumers from reading a running broker's partitions.
    Consumers,
}

impl CheckSource {
    fn label(self) -> &'static str {
        match self {
            Self::Batches => "the batches",
            Self::Configuration => "the configuration",
            Self::Listeners => "some keys or logins of the listeners",
            Self::Service => "the broker's service",
            Self::KafkaVersion => "the Kafka version",
            Self::LogDirs => "the log dirs",
            Self::FreeSpace => "the free space",
            Self::Metadata => "the cluster metadata",
            Self::KernelLog => "the kernel log",
            Self::ServerLog => "the server log",
            Self::Leaders => "the leaders",
            Self::Peers => "the other brokers",
            Self::Controllers => "the other controllers",
            Self::Consumers => "some transactions or consumer groups",
        }
    }
}

/// What became of one source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum SourceState {
    /// It was read, or it does not apply to this broker.
    Read,
    /// This user or container never sees it, even on a healthy host. An all-clear is possible, and names it.
    OutOfReach,
    /// It is unreadable or silent, which allows no all-clear. The problem says so.
    Missing(Box<Problem>),
}

impl SourceState {
    /// `text` says what was not checked, and `next` how to check it.
    pub(crate) fn missing(text: impl Into<String>, next: impl Into<String>) -> Self {
        Self::Missing(Box::new(not_checked(text).next(next)))
    }
}

pub(crate) fn not_checked(text: impl Into<String>) -> Problem {
    Problem::new(FindingCode::NotLookedAt, StartupEffect::Nothing, text)
}

/// The state of each source that a check has tried to read.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct CheckSources {
    states: BTreeMap<CheckSource, SourceState>,
    /// How many flushed segments were not compared with their transaction indexes. A healthy broker can have terabytes
    /// of them, so an all-clear is possible, and counts them.
    pub(crate) unread_txn_segments: u64,
}

impl CheckSources {
    pub(crate) fn read(sources: &[CheckSource]) -> Self {
        Self { states: sources.iter().map(|source| (*source, SourceState::Read)).collect(), ..Self::default() }
    }

    pub(crate) fn with(mut self, source: CheckSource, state: SourceState) -> Self {
        self.states.insert(source, state);
        self
    }

    pub(crate) fn missing_problems(&self, needed: &[CheckSource]) -> Vec<Problem> {
        let problem = |source: &CheckSource| match self.states.get(source) {
            Some(SourceState::Read | SourceState::OutOfReach) => None,
            Some(SourceState::Missing(problem)) => Some(Problem::clone(problem)),
            None => Some(not_checked(format!("krescue has not checked {}.", source.label())).next("Check again.")),
        };
        needed.iter().filter_map(problem).collect()
    }

    pub(crate) fn out_of_reach(&self) -> Vec<CheckSource> {
        let hidden = self.states.iter().filter(|(_, state)| **state == SourceState::OutOfReach);
        hidden.map(|(source, _)| *source).collect()
    }
}

/// Returns the statement with which an all-clear names the sources that are out of reach. It has no final period.
pub(crate) fn out_of_reach_text(sources: &[CheckSource]) -> Option<String> {
    if sources.is_empty() {
        return None;
    }
    let labels: Vec<_> = sources.iter().map(|source| source.label()).collect();
    Some(format!("Not checked: {}, which krescue cannot see from here", labels.join(" and ")))
}
