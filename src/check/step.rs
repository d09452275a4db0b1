//! The next step. The commands print it, and the dashboard gives it a key.

use crate::plan::ChangeRequest;

/// What the operator does next.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NextStep {
    pub(crate) kind: StepKind,
    /// The code of the finding or the error that the step is about.
    pub(crate) code: Option<String>,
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
    },
    /// Something that krescue cannot do, in full sentences.
    Outside(String),
    /// Nothing is left but to start the broker, with this command if its service is known.
    Start(Option<String>),
    /// Something that needs no key and no command, as it follows `Next:`.
    Plain(String),
    /// Ends a forbidden startup, with the command of the service or else by killing the process.
    StopNow {
        command: Option<String>,
        pid: Option<u32>,
    },
    /// A stop, with this command of the service, and then the offline recovery.
    RecoverOffline(Option<String>),
    /// A plan depends on the Kafka version, which is unknown.
    NameVersion,
    FollowStartup,
    /// Why to look at the replicas, and what to do then.
    SeeReplicas {
        purpose: String,
        then: String,
    },
    /// Finds out why the state of the replicas is unknown.
    SeeWhyUnknown,
    /// Frees a volume. Kafka runs no retention in a log dir that it no longer serves.
    FreeSpace {
        is_served: bool,
    },
    RepairDisk {
        is_offline: bool,
    },
    RestoreSetting,
    SeeLosses,
    SeeDamage,
    /// Runs the check again, after the operator has removed a cause if there is one.
    CheckAgain {
        has_cause: bool,
    },
    /// There is nothing to do.
    Nothing,
}

impl From<StepKind> for NextStep {
    fn from(kind: StepKind) -> Self {
        Self { kind, code: None }
    }
}

impl NextStep {
    /// The code of the step that asks whether files that are not Kafka's are still needed.
    pub(crate) const OTHER_FILES: &str = "other_files";

    /// The code of the step that waits until Kafka has moved or deleted segments.
    pub(crate) const FREEING_SPACE: &str = "freeing_space";

    /// The code of the step that restarts a broker, because it has taken a log dir offline.
    pub(crate) const DIR_OFFLINE: &str = "dir_offline";
    /// The code of the step that brings other nodes back first.
    pub(crate) const OTHER_REPLICAS: &str = "other_replicas";

    /// The code of the step that stops the producers and then starts the broker.
    pub(crate) const STOP_PRODUCERS: &str = "stop_producers";

    /// The code of the step that stops a startup, or a supervisor's restarts. It comes before any other step.
    pub(crate) const STOP_BROKER: &str = "stop_broker";

    pub(crate) const NOTHING: Self = Self { kind: StepKind::Nothing, code: None };

    pub(crate) fn stop(kind: StepKind) -> Self {
        Self { kind, code: Some(Self::STOP_BROKER.to_owned()) }
    }

    /// Returns what the step does, as a command in lower case, if it opens a plan or a question.
    pub(crate) fn action(&self) -> Option<&str> {
        match &self.kind {
            StepKind::Plan { action, .. } => Some(action),
            StepKind::NameVersion => Some("enter the broker's Kafka version"),
            _ => None,
        }
    }

    /// Returns the request of a step that changes the running cluster.
    pub(crate) fn change(&self) -> Option<&ChangeRequest> {
        match &self.kind {
            StepKind::Plan { change, .. } => change.as_deref(),
            _ => None,
        }
    }

    pub(crate) fn has_code(&self, code: &str) -> bool {
        self.code.as_deref() == Some(code)
    }

    pub(crate) fn is_stop(&self) -> bool {
        self.has_code(Self::STOP_BROKER)
    }

    pub(crate) fn outside(code: Option<&str>, text: impl Into<String>) -> Self {
        Self { kind: StepKind::Outside(text.into()), code: code.map(str::to_owned) }
    }

    /// Returns the arguments of the step's command, if it is a plan.
    pub(crate) fn arguments(&self) -> Option<&[String]> {
        match &self.kind {
            StepKind::Plan { arguments, .. } => Some(arguments),
            _ => None,
        }
    }
}
