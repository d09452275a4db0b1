//! The state of the *route*, the list of steps to a serving broker, and of the *run* that takes them after one
//! confirmation. An *outline* is the route as it is shown, and the confirmed one is the *consent*. A *spared* topic may
//! lose no records. A *limit* is a new retention setting of a topic. A *check* inspects the broker and names the next
//! step, and it runs again after each step.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::dashboard::forms::plan::state::CheckedAdminPlan;
use crate::dashboard::kit::ConfirmPrompt;
use crate::dashboard::state::advice::PlanFacts;
use crate::plan::{AdminRequest, PendingLimit, RecoveryPlan, RunRecord};
use crate::present::service::ServiceAction;
use crate::route::outline::{Outline, OutlineStep, OutlineTask, StepCost};
use crate::route::run::{Consent, HaltReason, RouteRun};
use crate::terms::Timestamp;

/// The state of the route that is kept while its dialog is closed.
#[derive(Debug, Clone, Default)]
pub(crate) struct RouteState {
    /// The newest outline without the steps that were taken since. It stays during a check.
    pub(crate) outline: Option<Arc<Outline>>,
    pub(crate) spared_topics: BTreeSet<String>,
    /// The steps that the current or the last run has taken.
    pub(crate) taken_steps: Vec<TakenStep>,
    pub(crate) run: Option<ActiveRun>,
    /// How the last run has ended, until the operator has seen that.
    pub(crate) last_run_end: Option<RouteRunEnd>,
    pub(crate) preview: RoutePreview,
    /// The limits that were typed in the retention form, while the plan of their cleanup is being reviewed.
    pub(crate) typed_limits: Option<TypedLimits>,
}

#[derive(Debug, Clone)]
pub(crate) struct TakenStep {
    pub(crate) task: OutlineTask,
    pub(crate) title: String,
    pub(crate) effect: String,
    /// The hash of its plan, while its job is running.
    pub(crate) running_plan: Option<String>,
}

/// The state of the *preview*, which is the outline of a broker that must be stopped first, as in a crash loop.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum RoutePreview {
    /// There is no preview. The outline comes from the automatic check.
    #[default]
    Unused,
    /// It is being worked out. An earlier one may be on screen.
    Pending,
    /// It was made at this time.
    Current(Timestamp),
    /// The files have changed since.
    Outdated,
    Failed(String),
}

/// A confirmed route.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct ActiveRun {
    pub(crate) run: RouteRun,
    /// Whether the run only sets new limits once the broker answers. The operator takes the other steps.
    pub(crate) only_sets_limits: bool,
    pub(crate) phase: RunPhase,
    /// The next decision needs a check of the broker that has ended after this time.
    pub(crate) needs_check_after: Option<Timestamp>,
    pub(crate) check_requested_at: Option<Timestamp>,
    /// The step that the run waits for someone else to take. It is done once the check names another.
    pub(crate) awaited_step: Option<OutlineStep>,
    /// Whether a limit has failed, and was planned again.
    pub(crate) has_retried_limit: bool,
}

#[derive(Debug, Clone, Default)]
pub(crate) enum RunPhase {
    /// The run waits for a new check of the broker.
    #[default]
    Checking,
    /// It waits for Kafka or for the operator.
    Waiting,
    /// It watches the volumes until this time.
    Watching(Timestamp),
    /// The step is being planned, or its command is running.
    Preparing(OutlineStep),
    /// The plan with this hash is being applied.
    Applying(OutlineStep, String),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RouteRunEnd {
    Finished,
    /// The run may not go on without the operator.
    Halted(HaltReason),
    Failed(String),
    /// The operator has stopped the run.
    Stopped,
    /// An earlier dashboard ended before its run had finished.
    Interrupted,
}

/// The limits that the operator has typed in the retention form for a cleanup of a stopped broker's files. With
/// `is_set_after_start`, krescue also sets them on the topics once the broker runs.
#[derive(Debug, Clone)]
pub(crate) struct TypedLimits {
    pub(crate) limits: Vec<PendingLimit>,
    pub(crate) is_set_after_start: bool,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct RouteForm {
    pub(crate) page: RoutePage,
    pub(crate) cursor: usize,
    pub(crate) confirmation: Option<RouteConfirmation>,
    /// The dir name of the partition that was selected when the dialog opened.
    pub(crate) first_partition: Option<String>,
}

#[derive(Debug, Clone, Default)]
pub(crate) enum RoutePage {
    #[default]
    Steps,
    /// The details of the selected step, from this paragraph on.
    Details(usize),
    /// The topics that can be spared, and the selected one.
    Topics(Vec<String>, usize),
}

/// The confirmation, and the outline that it is for. That does not change while the operator types.
#[derive(Debug, Clone)]
pub(crate) struct RouteConfirmation {
    pub(crate) outline: Arc<Outline>,
    pub(crate) prompt: ConfirmPrompt,
    /// Whether write mode was on before. If not, cancelling turns it off again.
    pub(crate) was_write_enabled: bool,
}

/// What the event loop does for a route.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum RouteEffect {
    /// Checks a running broker, unless a check is under way.
    CheckIfIdle,
    /// Checks the broker in place of any check that is under way.
    CheckAgain,
    /// Works out the route of a crash loop.
    Preview,
    /// Makes the plan of the next step, which changes this broker's files.
    PlanOffline(Box<OutlineStep>, Box<Consent>),
    /// Makes the plan of the next step, which changes the running cluster.
    PlanChange { step: Box<OutlineStep>, consent: Box<Consent>, request: AdminRequest },
    /// Runs the command of the service. The text is the verdict for the audit log.
    RunService(ServiceAction, String),
    /// Stores limits in the state dir, to be set once the broker answers.
    StoreLimits(Vec<PendingLimit>),
    /// Drops the stored limits of these topics.
    ForgetLimits(Vec<String>),
    /// Stores that a run is under way, or that it has ended.
    SaveRun(Option<RunRecord>),
    /// Tells `kubectl krescue` not to replace this dashboard once the broker runs, which would lose the confirmed run.
    StayOpen,
}

#[derive(Debug)]
pub(crate) enum RouteEvent {
    /// An earlier dashboard has left this run unfinished.
    UnfinishedRunFound(RunRecord),
    /// The route of a crash loop, or why there is none.
    Previewed(Result<Arc<Outline>, String>),
    /// The plan of a step loses no more than was confirmed, and its preconditions hold.
    OfflinePlanReady { plan: Arc<RecoveryPlan>, facts: Arc<PlanFacts>, cost: StepCost },
    /// The plan of a change to the running cluster loses no more than was confirmed, and its preconditions hold.
    AdminPlanReady { checked: Arc<CheckedAdminPlan>, cost: StepCost },
    /// The plan of a step would change nothing any more.
    StepNotNeeded,
    /// The command of the service has succeeded.
    ServiceRan(ServiceAction),
    /// A step has failed, or goes beyond the consent.
    Ended(RouteRunEnd),
}

impl RouteState {
    /// Returns the outline, unless it was made for other spared topics.
    pub(crate) fn current_outline(&self) -> Option<&Arc<Outline>> {
        self.outline.as_ref().filter(|outline| outline.spared_topics == self.spared_topics)
    }
}

impl RoutePreview {
    pub(crate) fn expire(&mut self) {
        if matches!(self, Self::Current(_) | Self::Failed(_)) {
            *self = Self::Outdated;
        }
    }
}

impl RunPhase {
    pub(crate) fn step_in_progress(&self) -> Option<&OutlineStep> {
        match self {
            Self::Preparing(step) | Self::Applying(step, _) => Some(step),
            Self::Checking | Self::Waiting | Self::Watching(_) => None,
        }
    }
}
