//! The forms that lead to a plan, and the facts that they ask for.

pub(crate) mod admin;
pub(crate) mod query;
pub(crate) mod recover;
pub(crate) mod review;
pub(crate) mod service;
pub(crate) mod truncate;
pub(crate) mod version;

use std::collections::{BTreeSet, HashMap};
use std::path::PathBuf;
use std::sync::Arc;

use crate::check::step::NextStep;
use crate::plan::cleanup::RowName;
use crate::plan::{BrokerResult, HandOver, LivePlan, OnLoss, RecoveryPlan, TruncationTarget};
use crate::present::cleanup::request::CleanupRequest;

use self::admin::CheckedPlan;
pub use self::query::Rescue;
use self::recover::RecoverForm;
use self::review::Review;
use self::truncate::TruncateForm;
use self::version::VersionForm;
use super::advice::{PlanFacts, Refused, RepairChoices};
use super::viewer::Viewer;
use super::{LogRow, Logs, Overlay, ShownPlan, TemporaryChange};

/// A form that is open.
#[derive(Debug, Clone)]
pub struct Form(pub(crate) OpenForm);

#[derive(Debug, Clone)]
pub(crate) enum OpenForm {
    /// A plan was requested and is not ready yet.
    Planning,
    Recover(RecoverForm),
    Truncate(TruncateForm),
    Version(VersionForm),
    /// No plan could be made, but another request leads on.
    Refused(Refused),
    Commands(CommandsPage),
    Service(Box<service::ServiceForm>),
}

/// Shell commands, of which the selected one is copied.
#[derive(Debug, Clone)]
pub(crate) struct CommandsPage {
    /// Each command, and the heading above it.
    pub(crate) commands: Vec<(Option<String>, String)>,
    pub(crate) selected: usize,
}

/// The state that the action dialogs share.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct DialogsView {
    /// The content of the open plan dialog. Only one is open at a time.
    pub(crate) review: Option<Review>,
    /// The request that the open form waits for. The reply to any other is ignored.
    pub(crate) request: Option<Submission>,
    /// How many bytes that request has read, and how many it will read.
    pub(crate) progress: Option<(u64, u64)>,
    /// The hash of the plan that answers a [`Submission`], and that request. Cancelling discards the plan.
    pub(crate) chosen_plan: Option<(String, Submission)>,
    /// The facts of the newest plan.
    pub(crate) facts: Option<Arc<PlanFacts>>,
    /// The titles of applied plans, by hash.
    pub(crate) applied_titles: HashMap<String, String>,
    /// The plans for the running cluster that this session has made, by hash.
    pub(crate) checked_plans: HashMap<String, Arc<CheckedPlan>>,
    /// Whether the open plan for the running cluster will be applied as a lasting change.
    pub(crate) is_lasting: bool,
    /// The changes in effect that are meant to stay.
    pub(crate) lasting: Vec<TemporaryChange>,
    /// The changes in effect of each plan for several topics.
    pub(crate) combined: Vec<Vec<LivePlan>>,
    /// What the applied changes have freed, by hash.
    pub(crate) broker_results: HashMap<String, Vec<BrokerResult>>,
    /// The form that led to the open plan, to which Esc returns.
    pub(crate) origin: Option<Overlay>,
    pub(crate) viewer: Option<Viewer>,
    /// The id of the viewer's newest read.
    pub(crate) last_read: u64,
    /// Whether the mouse is left to the terminal.
    pub(crate) is_mouse_off: bool,
    /// The reports that the losses of the applied plans call for, until they are opened.
    pub(crate) due_reports: BTreeSet<&'static str>,
    /// Whether krescue may run the commands of the broker's service.
    pub(crate) has_service: bool,
    /// The id of the newest dialog that starts or stops the broker.
    pub(crate) last_service_form: u64,
    /// What a demo says once a job has ended.
    pub(crate) hint_after_job: Option<String>,
}

impl DialogsView {
    /// Returns the request of a form that the plan `hash` answers.
    pub(crate) fn request_of(&self, hash: &str) -> Option<&Submission> {
        let (chosen, request) = self.chosen_plan.as_ref()?;
        (chosen == hash).then_some(request)
    }

    pub(crate) fn facts_of(&self, shown: &ShownPlan) -> Arc<PlanFacts> {
        let known = self.facts.clone().filter(|it| it.hash == shown.hash);
        known.unwrap_or_else(|| Arc::new(PlanFacts::of_plan(&shown.hash, &shown.plan)))
    }

    /// Returns the step that leads on from the gate's refusal of the plan `hash`.
    pub(crate) fn step_after(&self, hash: &str) -> Option<&NextStep> {
        let facts = self.facts.as_ref().filter(|it| it.hash == hash)?;
        facts.refusal()?.step.as_ref()
    }
}

/// A partition dir in a log dir.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionDir {
    /// The log dir that contains the partition dir.
    pub log_dir: PathBuf,
    /// The name of the partition dir.
    pub name: String,
}

impl PartitionDir {
    pub(crate) fn of_row(logs: &Logs, row: &LogRow) -> Option<Self> {
        Some(Self { log_dir: logs.dir_of(row)?.path.clone(), name: row.dir_name.clone() })
    }
}

/// What is selected in the form that frees space.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CleanupSelection {
    pub(crate) request: CleanupRequest,
    pub(crate) rows: Vec<RowName>,
}

/// What a form asks to have worked out. That changes nothing in a log dir.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Submission {
    /// Plans each repair option of damaged partitions.
    Repairs { partitions: Vec<PartitionDir>, hand_over: HandOver },
    /// Plans the recovery of the whole host. Partitions that did not change since the newest plan are not read again.
    Recovery { decisions: Vec<(PartitionDir, OnLoss)>, hand_over: HandOver },
    /// Previews a truncation.
    Truncation { partition: PartitionDir, target: TruncationTarget },
    /// Plans a next step that was offered. The arguments of its command identify it.
    Step(Vec<String>),
    /// Plans the acceptance of the losses that have already happened.
    AcceptLoss,
    /// Plans the evacuation of this log dir to the log dirs on other disks.
    Evacuate(PathBuf),
    /// Plans a cleanup with rows that are neither stale files nor old segments.
    Cleanup(CleanupSelection),
    /// Plans a salvage or an evacuation with options.
    Rescue(Rescue),
}

/// The result of a [`Submission`].
#[derive(Debug, Clone)]
pub(crate) enum FormResult {
    /// The bytes that were read so far, and those to read.
    Progress {
        done: u64,
        total: u64,
    },
    /// The compared options of the damaged partitions.
    Choices(RepairChoices),
    Planned {
        plan: Arc<RecoveryPlan>,
        hash: String,
        /// Why the plan was not stored and cannot be applied.
        unstored: Option<String>,
    },
    /// The plan of a truncation with its loss account. It is not stored.
    Preview(Box<RecoveryPlan>, Arc<PlanFacts>),
    Failed(String),
}

#[doc(hidden)]
pub use crate::compat::app::forms::*;
