//! The steps about other brokers and clients that krescue cannot take for the operator.

use std::collections::BTreeSet;

use super::{NextStep, StepKind};
use crate::observe::cluster::LagCause;
use crate::terms::{CommandLine, TopicPartition};

/// Something that the operator does about other brokers or clients.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ClusterStep {
    /// Starts brokers that may have the records which these partitions would lose. `give_up` proceeds without them.
    StartOthers {
        brokers: Vec<i32>,
        partitions: Vec<String>,
        give_up: CommandLine,
    },
    /// Starts the other voters first, because this one has lost metadata records.
    StartVoters,
    Quorum(QuorumTask),
    /// Waits until one of the brokers that have those records leads.
    AwaitLeader {
        brokers: Vec<i32>,
        partitions: Vec<String>,
        give_up: CommandLine,
    },
    /// Brings back replicas that may have more than the running ones. `elect` proceeds without them.
    BringBack {
        brokers: BTreeSet<i32>,
        elect: String,
    },
    /// Elects no leader while these running brokers do not answer.
    DelayElection {
        unanswered: Vec<i32>,
    },
    /// Gives the only broker its old id again.
    RestoreBrokerId {
        advice: String,
    },
    RepairLeader {
        leader: i32,
        is_here: bool,
        verify: String,
        salvage: String,
    },
    /// Applies the remedy for a replica's cause. Its broker `may_be_gone` for good.
    CureReplica {
        partition: TopicPartition,
        broker: i32,
        remedy: &'static str,
        may_be_gone: bool,
    },
    CheckStoppedBroker,
    CheckSilentBroker {
        id: i32,
        is_here: bool,
    },
    SampleLonger {
        broker: i32,
    },
    AwaitSync {
        broker: i32,
    },
    AllowHiddenTopics,
    LowerMinIsr {
        topic: String,
    },
    /// Restores a temporary change of several topics once the volumes have room.
    RestoreTopics {
        count: usize,
        restore: CommandLine,
    },
    RestoreSetting {
        setting: String,
        when: RestoreCondition,
        restore: CommandLine,
    },
    /// Keeps a change that was just applied, or restores it later.
    SettleLater {
        keeps: bool,
        command: String,
    },
    /// Runs the reports on clients that lost records may have harmed. Each has its reason.
    CheckClients {
        reasons: Vec<&'static str>,
        commands: Vec<CommandLine>,
    },
    SaveTransaction {
        partition: TopicPartition,
        advice: String,
    },
    /// Resets the groups that have committed beyond a cut. The `busy` ones have members.
    ResetGroups {
        busy: BTreeSet<String>,
        reset: CommandLine,
    },
    /// The same, once the broker is running.
    ResetGroupsLater(CommandLine),
    /// Starts the broker, with this command of its service, while the `consumers` that need a reset stay stopped.
    StartWithoutConsumers {
        consumers: Consumers,
        start: Option<String>,
    },
    /// The reset that follows such a start. Its plan needs the running broker.
    ResetAfterStart(Consumers),
}

/// The consumers whose commits can be beyond the end of a log that has lost records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Consumers {
    OfGroups(BTreeSet<String>),
    /// Not all commits were read, so it is any consumer of these partitions.
    OfPartitions(BTreeSet<String>),
}

/// What the operator of a dedicated controller does about its quorum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum QuorumTask {
    BringBack(Vec<i32>),
    CheckNetwork {
        leader: i32,
    },
    /// Removes the voter whose disk was replaced, and adds it with its new log dir.
    AddAgain(i32),
    AwaitCatchUp(i32),
    AwaitElection,
    LogIn,
    /// The quorum works, but partitions refuse writes.
    BringBackBrokers,
}

/// What must be true before a temporary change is restored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RestoreCondition {
    VolumesHaveSpace,
    ProducersAreTamed,
    SegmentsAreDeleted,
    PlanWasRead,
}

/// Why to look at the replicas.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum ReplicaTask {
    /// The cluster does not use this broker.
    CheckNetwork,
    BringBack,
    /// A follower does not catch up, for this cause if that is known.
    Unstick(Option<LagCause>),
    /// The replicas of this broker, or of a peer, are behind.
    WatchLag {
        is_peer: bool,
        is_shrinking: bool,
    },
    /// Another broker is down, or else one of its log dirs is.
    HelpPeer {
        peer: i32,
        is_down: bool,
    },
}

// No rate of a cause is NaN.
impl Eq for ReplicaTask {}

impl From<ClusterStep> for NextStep {
    fn from(step: ClusterStep) -> Self {
        StepKind::Cluster(Box::new(step)).into()
    }
}
