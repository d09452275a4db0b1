//! What the route from a request to a job has worked out: loss accounts, the gate's answers and next steps.

use std::path::PathBuf;

use crate::check::step::StepKind;
use crate::plan::RecoveryPlan;
use crate::plan::loss::{Holders, LossAccount, Outlook, Unchecked};
use crate::present::offline::options::PartitionRepairs;
use crate::terms::Timestamp;

/// The content of a released event that no program can make.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StartOutlook(());

/// The next step for the whole broker.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent of each other")]
pub struct Advice {
    pub(crate) step: StepKind,
    /// What the key of the step opens.
    pub(crate) offer: Option<Offer>,
    /// The options of each damaged partition.
    pub(crate) repairs: Vec<PartitionRepairs>,
    /// Whether the step is a recovery, which takes its decisions from `repairs`.
    pub(crate) is_recovery: bool,
    pub(crate) full_dir: Option<FullDir>,
    /// Whether the step is to decide about files that are not Kafka's.
    pub(crate) asks_about_files: bool,
    pub(crate) at: Timestamp,
}

/// A log dir that has less free space than startup needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FullDir {
    pub(crate) path: PathBuf,
    /// Whether a running broker still serves it. Kafka runs no retention in a log dir that it has taken offline.
    pub(crate) is_served: bool,
}

/// A next step that the dashboard can open.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Offer {
    /// A request that has passed the gate. Its arguments identify it.
    Plan { action: String, arguments: Vec<String> },
    /// A change to the running cluster that has passed the gate.
    Cluster { action: String, request: crate::plan::ClusterRequest },
    /// A move, a limit or a quota on the running cluster.
    Admin { action: String, request: crate::plan::AdminRequest },
    /// The question for the broker's Kafka version.
    Version,
}

impl Offer {
    /// Returns what it does, as a command in lower case.
    pub(crate) fn action(&self) -> &str {
        match self {
            Self::Plan { action, .. } | Self::Cluster { action, .. } | Self::Admin { action, .. } => action,
            Self::Version => "enter the broker's Kafka version",
        }
    }
}

/// Why a plan cannot be made or applied, and the way on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Refused {
    /// The cause in full sentences, with the next step if that is outside krescue.
    pub(crate) cause: String,
    pub(crate) offer: Option<Offer>,
}

impl Refused {
    pub(crate) fn text(&self) -> String {
        match &self.offer {
            Some(offer) => format!("{} Press R to {}.", self.cause, offer.action()),
            None => self.cause.clone(),
        }
    }
}

/// What is known about a plan beside the plan itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlanFacts {
    pub(crate) hash: String,
    pub(crate) loss: LossAccount,
    /// The gate's answer; `None` if the gate was not asked.
    pub(crate) gate: Option<Result<(), Refused>>,
    /// The arguments after `krescue` that make the plan, if its request is known.
    pub(crate) arguments: Option<Vec<String>>,
}

impl PlanFacts {
    /// Returns the facts of a plan that the gate was not asked about.
    pub(crate) fn of_loss(hash: &str, loss: LossAccount) -> Self {
        Self { hash: hash.to_owned(), loss, gate: None, arguments: None }
    }

    /// Returns what a plan shows by itself. Another program's event loop may send nothing else.
    pub(crate) fn of_plan(hash: &str, plan: &RecoveryPlan) -> Self {
        let mut loss = LossAccount::of_plan(plan, Outlook::AfterPlan, &|_| Holders::default());
        loss.unchecked.extend([Unchecked::Leader, Unchecked::Retention]);
        Self::of_loss(hash, loss)
    }

    pub(crate) fn refusal(&self) -> Option<&Refused> {
        self.gate.as_ref()?.as_ref().err()
    }
}

/// The repair options of the damaged partitions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RepairChoices(pub(crate) Vec<PartitionRepairs>);
