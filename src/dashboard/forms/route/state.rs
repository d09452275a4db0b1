//! The state of the *route*, the list of steps to a serving broker, and of the *run* that takes them after one
//! confirmation. An *outline* is the route as it is shown, and the confirmed one is the *consent*. A *spared* topic may
//! lose no records. A *limit* is a new retention setting of a topic.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::dashboard::forms::plan::state::CheckedChange;
use crate::dashboard::kit::Prompt;
use crate::dashboard::state::advice::PlanFacts;
use crate::plan::{AdminRequest, PendingLimit, RecoveryPlan, RunRecord};
use crate::present::service::ServiceAction;
use crate::route::outline::{Outline, OutlineStep, OutlineTask, StepCost};
use crate::route::run::{Consent, Halt, Run};
use crate::terms::Timestamp;

/// The state of the route that is kept while its dialog is closed.
#[derive(Debug, Clone, Default)]
pub(crate) struct RouteView {
    /// The newest outline without the steps that were taken since. It stays during a check.
    pub(crate) outline: Option<Arc<Outline>>,
    pub(crate) spared: BTreeSet<String>,
    /// The steps that the current or the last run has taken.
    pub(crate) taken: Vec<TakenStep>,
    pub(crate) run: Option<ActiveRun>,
    pub(crate) end: Option<RouteRunEnd>,
    pub(crate) preview: RoutePreview,
    /// The limits that were typed in the retention form, while the plan of their cleanup is being reviewed.
    pub(crate) wanted: Option<WantedLimits>,
}

#[derive(Debug, Clone)]
pub(crate) struct TakenStep {
    pub(crate) task: OutlineTask,
    pub(crate) title: String,
    pub(crate) effect: String,
    /// The hash of its plan, while its job is running.
    pub(crate) running_plan: Option<String>,
}

/// The state of the outline while the broker must be stopped first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum RoutePreview {
    /// The outline is that of a check.
    #[default]
    Unused,
    /// It is being worked out. An earlier one may be on screen.
    Awaited,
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
    pub(crate) run: Run,
    /// Whether only the limits that wait for the broker were confirmed. The operator takes the other steps.
    pub(crate) is_for_limits: bool,
    pub(crate) phase: RunPhase,
    /// Only a check that has ended after this time counts.
    pub(crate) since: Option<Timestamp>,
    /// When a running broker was last asked to be checked.
    pub(crate) asked_at: Option<Timestamp>,
    /// The step that the run waits for someone else to take. It is done once the check names another.
    pub(crate) awaited: Option<OutlineStep>,
    /// Whether a limit has failed, and was planned again.
    pub(crate) has_retried_limit: bool,
}

#[derive(Debug, Clone, Default)]
pub(crate) enum RunPhase {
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
    Halted(Halt),
    Failed(String),
    Stopped,
    /// An earlier dashboard ended before its run had finished.
    Interrupted,
}

/// The limits that the retention form has used for a cleanup. If `is_sent`, the topics get them after the start too.
#[derive(Debug, Clone)]
pub(crate) struct WantedLimits {
    pub(crate) limits: Vec<PendingLimit>,
    pub(crate) is_sent: bool,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct RouteForm {
    pub(crate) page: RoutePage,
    pub(crate) cursor: usize,
    pub(crate) question: Option<RouteConfirmation>,
    /// The dir name of the partition that was selected when the dialog opened.
    pub(crate) first: Option<String>,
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
    pub(crate) prompt: Prompt,
    /// Whether write mode was enabled before.
    pub(crate) was_armed: bool,
}

/// What the event loop does for a route.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum RouteTask {
    /// Checks a running broker, unless a check is under way.
    CheckIfIdle,
    /// Checks the broker in place of any check that is under way.
    CheckAgain,
    /// Works out the route of a crash loop.
    Preview,
    /// Makes the plan of the next step, which changes this broker's files.
    PlanOffline(Box<OutlineStep>, Box<Consent>),
    PlanChange {
        step: Box<OutlineStep>,
        consent: Box<Consent>,
        request: AdminRequest,
    },
    /// Runs the command of the service. The text is the verdict for the audit log.
    Service(ServiceAction, String),
    KeepLimits(Vec<PendingLimit>),
    ForgetLimits(Vec<String>),
    /// Stores that a run is under way, or that it has ended.
    Save(Option<RunRecord>),
    /// Keeps `kubectl krescue` from replacing this dashboard, which has a confirmation now.
    StayOpen,
}

#[derive(Debug)]
pub(crate) enum RouteEvent {
    /// An earlier dashboard has left this run unfinished.
    Found(RunRecord),
    /// The route of a crash loop, or why there is none.
    Previewed(Result<Arc<Outline>, String>),
    /// The plan of a step loses no more than was confirmed, and its preconditions hold.
    OfflineReady { plan: Arc<RecoveryPlan>, facts: Arc<PlanFacts>, cost: StepCost },
    /// The same holds for a change to the running cluster.
    ChangeReady { checked: Arc<CheckedChange>, cost: StepCost },
    /// The plan of a step would change nothing any more.
    Needless,
    /// The command of the service has succeeded.
    ServiceRan(ServiceAction),
    /// A step has failed, or goes beyond the consent.
    Ended(RouteRunEnd),
}

impl RouteView {
    /// Returns the outline, unless it was made for other spared topics.
    pub(crate) fn current(&self) -> Option<&Arc<Outline>> {
        self.outline.as_ref().filter(|outline| outline.spared == self.spared)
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
    pub(crate) fn step(&self) -> Option<&OutlineStep> {
        match self {
            Self::Preparing(step) | Self::Applying(step, _) => Some(step),
            Self::Checking | Self::Waiting | Self::Watching(_) => None,
        }
    }
}
