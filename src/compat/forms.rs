//! The released requests and replies of the forms.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;

use crate::dashboard::event::AppEvent;
use crate::dashboard::forms::submission::{CleanupSelection, FormResult, Submission};
use crate::dashboard::query::Question;
use crate::dashboard::query::Rescue;
use crate::dashboard::state::advice::{PlanFacts, Refused, RepairChoices};
use crate::dashboard::state::logs::partition_dir::PartitionDir;
use crate::plan::loss::Holders;
use crate::plan::{ChangeRequest, HandOver, OnLoss, RecoveryPlan, TruncationTarget, Verdict};
use crate::present::offline::compare::{OPTIONS, compare, damaged};
use crate::terms::{KafkaVersion, Order as _};

/// A request for the facts that a form shows. It changes nothing in a log dir, and it cancels the previous request.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub enum FormRequest {
    /// Only cancels the previous request.
    Cancel,
    /// Plans each repair option of damaged partitions.
    Repairs {
        /// The damaged partitions.
        partitions: Vec<PartitionDir>,
        /// The state in which the recovery leaves the log dirs.
        hand_over: HandOver,
    },
    /// Plans the recovery of the whole host. Partitions that did not change since the newest plan are not read again.
    Recovery {
        /// The repair that was chosen for each damaged partition.
        decisions: Vec<(PartitionDir, OnLoss)>,
        /// The state in which the recovery leaves the log dirs.
        hand_over: HandOver,
    },
    /// Previews a truncation.
    Truncation {
        /// The partition to truncate.
        partition: PartitionDir,
        /// Where the partition ends after the truncation.
        target: TruncationTarget,
    },
    /// Plans a next step that was offered. The arguments of its command identify it.
    Step(Vec<String>),
    /// Plans the acceptance of the losses that have already happened.
    AcceptLoss,
    /// Plans the evacuation of this log dir to the log dirs on other disks.
    Evacuate(PathBuf),
    /// Plans a cleanup with rows that are neither stale files nor old segments.
    Cleanup(CleanupSelection),
    /// Plans the balance of a running broker with a throttle. The plan arrives like any other for the running cluster.
    Balance {
        /// The id of the broker.
        broker: i32,
        /// The throttle in bytes per second, if any.
        throttle: Option<u64>,
    },
    /// Makes the checklist of a failover. The answer is a [`FormReply::Checklist`].
    Checklist(crate::present::mirror::failover::ChecklistRequest),
    /// Plans an election.
    Cluster(ClusterChange),
    /// Applies the confirmed election with this hash. The result arrives like any other for the running cluster.
    ApplyCluster(String),
    /// Makes all later checks and plans for this Kafka version. It has no answer.
    UseVersion(KafkaVersion),
    /// Plans a salvage or an evacuation with options.
    Rescue(Rescue),
    /// Reads records or a report.
    Query(Query),
}

/// The facts that were read for the dialogs.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum FormReply {
    /// A request has a result.
    Answer(FormRequest, FormAnswer),
    /// The title of each applied plan, by hash.
    AppliedTitles(HashMap<String, String>),
    /// The facts of the plan that the next event brings.
    PlanFacts(Arc<PlanFacts>),
    /// The plan of an [`Effect::Plan`](crate::compat::app::Effect::Plan) is still being made.
    Planning {
        /// The bytes read so far.
        done: u64,
        /// The bytes to read.
        total: u64,
    },
    /// The requested plan could not be made, but another request leads on.
    Refused(Refused),
    /// A plan for the running cluster was checked. The plan itself follows.
    Admin(AdminCheck),
    /// The checklist that answers this request, line by line.
    Checklist(crate::present::mirror::failover::ChecklistRequest, Vec<String>),
    /// The plan of an election was made.
    Cluster(Arc<ClusterReview>),
    /// The results of the brokers, for the [`Event::Freed`](crate::compat::app::Event::Freed) that follows.
    Freed(BrokerResults),
    /// A [`FormRequest::Query`] has an answer.
    Query(QueryAnswer),
}

/// The result of a [`FormRequest`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum FormAnswer {
    /// The request is still reading.
    Progress {
        /// The bytes read so far.
        done: u64,
        /// The bytes to read.
        total: u64,
    },
    /// A plan of the damaged partitions for each option that was tried.
    Repairs(Vec<(OnLoss, RecoveryPlan)>),
    /// The options of the damaged partitions, compared already.
    Choices(RepairChoices),
    /// The plan that was asked for.
    Recovery {
        /// The plan.
        plan: Arc<RecoveryPlan>,
        /// The hash of `plan`.
        hash: String,
        /// Why it was not stored and cannot be applied.
        unstored: Option<String>,
    },
    /// The plan of a truncation. It is not stored.
    Truncation(Box<RecoveryPlan>),
    /// The plan of a truncation with its loss account. It is not stored.
    Preview(Box<RecoveryPlan>, Arc<PlanFacts>),
    /// The request failed for this reason.
    Failed(String),
}

/// A requested change that no released request can hold, such as an election.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterChange(pub(crate) ChangeRequest);

/// The content of a released event that no program can make.
#[derive(Debug, Clone)]
pub struct AdminCheck(());

/// The content of a released event that no program can make.
#[derive(Debug, Clone)]
pub struct ClusterReview(());

/// The content of a released event that no program can make.
#[derive(Debug, Clone)]
pub struct BrokerResults(());

/// A request that belongs to no form, and does not cancel that of a form.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Query(pub(crate) Question);

/// The answer to a [`Query`].
#[derive(Debug, Clone)]
pub struct QueryAnswer(());

impl FormRequest {
    pub(super) fn of(submission: Submission) -> Self {
        match submission {
            Submission::Repairs { partitions, hand_over } => Self::Repairs { partitions, hand_over },
            Submission::Recovery { decisions, hand_over } => Self::Recovery { decisions, hand_over },
            Submission::Truncation { partition, target } => Self::Truncation { partition, target },
            Submission::Step(arguments) => Self::Step(arguments),
            Submission::AcceptLoss => Self::AcceptLoss,
            Submission::Evacuate(dir) => Self::Evacuate(dir),
            Submission::Cleanup(selection) => Self::Cleanup(selection),
            Submission::Rescue(rescue) => Self::Rescue(rescue),
        }
    }

    /// Returns `None` for a request that no form waits for.
    fn into_submission(self) -> Option<Submission> {
        Some(match self {
            Self::Repairs { partitions, hand_over } => Submission::Repairs { partitions, hand_over },
            Self::Recovery { decisions, hand_over } => Submission::Recovery { decisions, hand_over },
            Self::Truncation { partition, target } => Submission::Truncation { partition, target },
            Self::Step(arguments) => Submission::Step(arguments),
            Self::AcceptLoss => Submission::AcceptLoss,
            Self::Evacuate(dir) => Submission::Evacuate(dir),
            Self::Cleanup(selection) => Submission::Cleanup(selection),
            Self::Rescue(rescue) => Submission::Rescue(rescue),
            Self::Cancel
            | Self::Balance { .. }
            | Self::Checklist(_)
            | Self::Cluster(_)
            | Self::ApplyCluster(_)
            | Self::UseVersion(_)
            | Self::Query(_) => return None,
        })
    }
}

impl FormReply {
    /// Returns `None` for a reply that means nothing. `scan` is the plan that the repair options are compared with.
    pub(super) fn into_event(self, scan: Option<&RecoveryPlan>) -> Option<AppEvent> {
        Some(match self {
            Self::Answer(request, answer) => {
                AppEvent::FormAnswered(request.into_submission()?, Box::new(answer.into_result(scan)?))
            }
            Self::AppliedTitles(titles) => AppEvent::AppliedTitles(titles),
            Self::Planning { done, total } => AppEvent::PlanProgress { done, total },
            Self::Checklist(request, lines) => AppEvent::Checklist(request, lines),
            // No program can make their content.
            Self::PlanFacts(_)
            | Self::Refused(_)
            | Self::Admin(_)
            | Self::Cluster(_)
            | Self::Freed(_)
            | Self::Query(_) => return None,
        })
    }
}

impl FormAnswer {
    fn into_result(self, scan: Option<&RecoveryPlan>) -> Option<FormResult> {
        Some(match self {
            Self::Progress { done, total } => FormResult::Progress { done, total },
            Self::Repairs(mut tried) => {
                let scan = scan?;
                add_scan_as_trial(&mut tried, scan);
                FormResult::Choices(RepairChoices(compare(&damaged(scan), &tried, &|_| Holders::default())))
            }
            Self::Choices(choices) => FormResult::Choices(choices),
            Self::Recovery { plan, hash, unstored } => FormResult::Planned { plan, hash, unstored },
            Self::Truncation(plan) => {
                let facts = Arc::new(PlanFacts::of_plan("", &plan));
                FormResult::Preview(plan, facts)
            }
            Self::Preview(plan, facts) => FormResult::Preview(plan, facts),
            Self::Failed(cause) => FormResult::Failed(cause),
        })
    }
}

/// Adds the options that [`FormAnswer::Repairs`] may leave out, because the scan itself shows their result.
fn add_scan_as_trial(tried: &mut Vec<(OnLoss, RecoveryPlan)>, scan: &RecoveryPlan) {
    for option in [OnLoss::SetAside, OnLoss::LikeKafka] {
        if tried.iter().any(|(it, _)| *it == option) {
            continue;
        }
        let mut plan = scan.clone();
        for log in plan.log_dirs.iter_mut().flat_map(|dir| &mut dir.partitions) {
            if let Verdict::Ask(ask) = &mut log.verdict
                && (option == OnLoss::LikeKafka || ask.no_set_aside.is_none())
            {
                (ask.accepted, ask.decided) = (true, option);
            }
        }
        tried.push((option, plan));
    }
    tried.order_by_key(|(option, _)| OPTIONS.iter().position(|it| it == option));
}
