//! The next step, as the commands print it and the dashboard gives it a key. `present` has its words.

mod cluster;
mod host;
mod space;

pub(crate) use self::cluster::{ClusterStep, Consumers, QuorumTask, ReplicaTask, RestoreCondition};
pub(crate) use self::host::{HostStep, StartupTask};
pub(crate) use self::space::{CleanupObstacle, RestartCause, SpaceStep};
use crate::log::FindingCode;
use crate::plan::ChangeRequest;
use crate::terms::GlobalOptions;
use crate::terms::command_line::Subcommand;

/// What the operator does next.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NextStep {
    pub(crate) kind: StepKind,
    /// The code of the finding or the error that the step is about.
    pub(crate) code: Option<String>,
    /// The options that name this broker in the commands that the step mentions.
    pub(crate) options: GlobalOptions,
    /// Whether this host's node is a dedicated controller, which the step must not call a broker.
    pub(crate) is_for_controller: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum StepKind {
    /// A request that has passed the gate.
    Plan {
        /// What it does, as a command in lower case: `recover the broker`.
        action: String,
        /// The arguments after `krescue`, without `--apply`.
        arguments: Vec<String>,
        /// The request, if it changes the running cluster.
        change: Option<Box<ChangeRequest>>,
        is_lasting: bool,
    },
    /// Something that the operator does about this broker's files or configuration.
    Host(Box<HostStep>),
    /// Something that the operator does about a volume.
    Space(Box<SpaceStep>),
    /// Something that the operator does about other brokers or clients.
    Cluster(Box<ClusterStep>),
    /// Nothing is left but to start the broker, with this command if its service is known.
    Start(Option<String>),
    /// Keeps a supervisor from starting the broker again, with this command of the service.
    EndCrashLoop(Option<String>),
    /// Ends a forbidden startup, with the command of the service or else by killing the process.
    StopNow {
        command: Option<String>,
        pid: Option<u32>,
    },
    /// A stop, with this command of the service, and then the offline recovery.
    RecoverOffline(Option<String>),
    FollowStartup,
    /// Something to do about a process that does not serve.
    Attend(StartupTask),
    SeeReplicas(ReplicaTask),
    /// Finds out why the state of the replicas is unknown.
    SeeWhyUnknown,
    /// Runs this command again with the login that the broker uses for its peers.
    LogIn(Subcommand),
    /// Frees a volume for which no step was planned yet. Kafka runs no retention in a log dir that it no longer serves.
    FreeSpace {
        is_served: bool,
    },
    RepairDisk {
        is_offline: bool,
    },
    /// Restores or keeps a temporary change.
    SettleSetting,
    SeeLosses,
    SeeDamage,
    /// Runs the check again, after the operator has removed a cause if there is one.
    CheckAgain {
        has_cause: bool,
    },
    /// The broker is healthy, and a stop would take this many partitions offline.
    Healthy {
        only_here: u64,
    },
    Nothing,
}

impl From<StepKind> for NextStep {
    fn from(kind: StepKind) -> Self {
        let stops = matches!(kind, StepKind::EndCrashLoop(_) | StepKind::StopNow { .. } | StepKind::RecoverOffline(_));
        Self {
            kind,
            code: stops.then(|| "stop_broker".to_owned()),
            options: GlobalOptions::NONE,
            is_for_controller: false,
        }
    }
}

impl NextStep {
    /// The code of the step that brings other nodes back first.
    pub(crate) const OTHER_REPLICAS: &str = "other_replicas";

    /// The code of the steps about commits that are beyond a cut.
    pub(crate) const BEYOND_CUT: &str = "commit_beyond_cut";

    pub(crate) const NOTHING: Self =
        Self { kind: StepKind::Nothing, code: None, options: GlobalOptions::NONE, is_for_controller: false };

    /// Returns the step that applies a plan for the files of this broker.
    pub(crate) fn plan(action: String, arguments: Vec<String>) -> Self {
        StepKind::Plan { action, arguments, change: None, is_lasting: false }.into()
    }

    pub(crate) fn with_code(self, code: &str) -> Self {
        Self { code: Some(code.to_owned()), ..self }
    }

    /// Returns the step with the code of a finding.
    pub(crate) fn about(self, code: FindingCode) -> Self {
        Self { code: Some(code.name()), ..self }
    }

    pub(crate) fn with_options(self, options: GlobalOptions) -> Self {
        Self { options, ..self }
    }

    /// Returns the request of a step that changes the running cluster.
    pub(crate) fn change(&self) -> Option<&ChangeRequest> {
        match &self.kind {
            StepKind::Plan { change, .. } => change.as_deref(),
            _ => None,
        }
    }

    /// Returns the arguments of the step's command, if it is a plan.
    pub(crate) fn arguments(&self) -> Option<&[String]> {
        match &self.kind {
            StepKind::Plan { arguments, .. } => Some(arguments),
            _ => None,
        }
    }

    pub(crate) fn on_host(&self) -> Option<&HostStep> {
        if let StepKind::Host(step) = &self.kind { Some(step) } else { None }
    }

    pub(crate) fn on_volume(&self) -> Option<&SpaceStep> {
        if let StepKind::Space(step) = &self.kind { Some(step) } else { None }
    }

    pub(crate) fn on_cluster(&self) -> Option<&ClusterStep> {
        if let StepKind::Cluster(step) = &self.kind { Some(step) } else { None }
    }

    pub(crate) fn has_code(&self, code: &str) -> bool {
        self.code.as_deref() == Some(code)
    }

    /// Checks whether the step stops a startup, or a supervisor's restarts. It comes before any other step.
    pub(crate) fn is_stop(&self) -> bool {
        matches!(self.kind, StepKind::EndCrashLoop(_) | StepKind::StopNow { .. } | StepKind::RecoverOffline(_))
    }

    /// Checks whether a plan depends on the Kafka version, which the operator must name.
    pub(crate) fn asks_for_version(&self) -> bool {
        matches!(self.on_host(), Some(HostStep::NameVersion { .. }))
    }
}
