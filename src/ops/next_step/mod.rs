//! Turns the first step of a route into a plan. A step in krescue is a request whose trial plan has passed the gate.

mod by_hand;
mod cleanup;
pub(crate) mod cost;
mod driver;
mod failing_disk;
mod faster;
pub(crate) mod limit_loss;
mod move_copies;
pub(crate) mod moves;
mod outline;
mod recovery;
mod refetch;
mod refusal;
mod repairs;
mod salvage;
mod served;
pub(crate) mod unattended;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(crate) use self::driver::broker_of;
use self::driver::{Failure, Prepared};
use self::outline::{Preview, Tried};
pub(crate) use self::repairs::drop_covered_advice;
use super::offline::gate::{self, Refusal};
use super::offline::lists;
use super::offline::prepare::{Observer, Planner, Purpose};
use super::offline::request::Request;
use super::state_dir::with_spare_dir;
use super::{Context, ErrorCode, OpError};
use crate::check::outline::Outline;
use crate::check::step::{HostStep, NextStep};
use crate::disk::release_free_memory;
use crate::engine::{DraftPlan, EarlierScan, PlanHandle};
use crate::host::Host;
use crate::plan::RecoveryPlan;
use crate::present::offline::has_work;
use crate::present::offline::options::PartitionRepairs;
use crate::route::amount::Size;
use crate::route::{Planned, Repair};
use crate::settings::{Quarantine, Source, Sourced};

/// A next step, and what a front end needs to open it.
#[derive(Debug, Clone)]
pub(crate) struct Proposal {
    pub(crate) shown: NextStep,
    /// Set if the step is a plan.
    pub(crate) step: Option<Step>,
    pub(crate) planned: Planned,
    /// The route that it begins, if the caller has asked for that.
    pub(crate) outline: Option<Arc<Outline>>,
}

/// What a caller that wants the whole route tells the advisor.
#[derive(Debug, Clone, Default)]
pub(crate) struct OutlineRequest {
    pub(crate) spared: BTreeSet<String>,
    pub(crate) keeps_unknown_files: bool,
    /// The bytes that the next startup reads.
    pub(crate) startup_bytes: u64,
}

/// A request, with the options that it needs.
#[derive(Debug, Clone)]
pub(crate) struct Step {
    pub(crate) context: Context,
    pub(crate) request: Request,
}

impl From<NextStep> for Proposal {
    fn from(shown: NextStep) -> Self {
        Self { shown, step: None, planned: Planned::Nothing, outline: None }
    }
}

impl Proposal {
    /// Returns the step that an error names, which is outside krescue.
    pub(crate) fn outside(error: &OpError) -> Self {
        let cause = error.to_string();
        let hints = error.hints.clone();
        let step = if error.code == ErrorCode::VersionUnknown {
            HostStep::NameVersion { cause, hints }
        } else {
            HostStep::RemoveRefusal { cause, hints }
        };
        NextStep::from(step).with_code(error.code.name()).into()
    }
}

impl Step {
    /// Returns the same step without a backup, unless it has none.
    fn without_backup(&self) -> Option<Self> {
        let current = self.context.settings.quarantine.as_ref();
        if !self.request.takes_quarantine() || current.is_some_and(|quarantine| quarantine.value == Quarantine::None) {
            return None;
        }
        let mut step = self.clone();
        let source = Source::Flag { name: "--quarantine" };
        step.context.settings.quarantine = Some(Sourced::new(Quarantine::None, source));
        Some(step)
    }

    /// Returns the same step with a state dir that works, and the words that end its action.
    fn with_spare_state_dir(&self) -> Option<(Self, String)> {
        let (context, kept) = with_spare_dir(&self.context)?;
        lists::save(&context, &self.request.listed());
        Some((Self { context, request: self.request.clone() }, format!(", with {kept}")))
    }

    fn propose(self, action: &str, code: Option<String>) -> Proposal {
        let quarantine = self.context.settings.quarantine.as_ref();
        let has_no_backup = self.request.takes_quarantine()
            && quarantine.is_some_and(|quarantine| quarantine.value == Quarantine::None);
        let action = format!("{action}{}", if has_no_backup { ", without a backup" } else { "" });
        let shown = NextStep { code, ..NextStep::plan(action, self.request.arguments(&self.context)) };
        Proposal { step: Some(self), ..shown.into() }
    }
}

/// Tries requests on one broker.
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct Advisor<'a> {
    context: Context,
    host: &'a Host,
    /// The newest scan of the broker. Trial plans read again only what it does not cover.
    scan: Option<Arc<RecoveryPlan>>,
    observer: ScansOnly<'a>,
    /// Whether a check may write to the state dir.
    saves_lists: bool,
    /// The options that the last search for a repair compared.
    pub(crate) repairs: Vec<PartitionRepairs>,
    /// Whether each trial leaves a `preview`.
    is_outlining: bool,
    preview: Option<Preview>,
    /// The repairs that were tried before their turn. It is `None` for one that would do nothing.
    tried: BTreeMap<Repair, Option<Tried>>,
}

/// Shows the progress of a trial, and nothing else of it.
struct ScansOnly<'a>(&'a mut dyn Observer);

impl Observer for ScansOnly<'_> {
    fn follow(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        self.0.follow(handle)
    }
}

impl<'a> Advisor<'a> {
    pub(crate) fn new(
        context: &Context,
        host: &'a Host,
        scan: Option<Arc<RecoveryPlan>>,
        observer: &'a mut dyn Observer,
    ) -> Self {
        let mut state_dir = context.settings.state_dir.iter();
        let saves_lists = context.forbidden().is_none()
            && state_dir.all(|dir| !host.log_dirs.iter().any(|log_dir| dir.value.starts_with(log_dir)));
        let mut context = context.clone();
        // The step is another command, which does not inherit `--read-only`.
        if gate::is_read_only_by_flag(&context) {
            context.settings.policy.read_only = None;
        }
        Self {
            context,
            host,
            scan,
            observer: ScansOnly(observer),
            saves_lists,
            repairs: Vec::new(),
            is_outlining: false,
            preview: None,
            tried: BTreeMap::new(),
        }
    }

    fn step(&self, request: Request) -> Step {
        if self.saves_lists {
            lists::save(&self.context, &request.listed());
        }
        Step { context: self.context.clone(), request }
    }

    /// Returns the plan of a step if it passes the gate, or `None` if the plan changes nothing.
    fn trial(&mut self, step: &Step) -> Result<Option<RecoveryPlan>, Refusal> {
        release_free_memory();
        self.preview = None;
        let earlier = self
            .scan
            .clone()
            .map(|plan| EarlierScan { plan, is_for_gate: matches!(step.request, Request::Recover(_)) });
        let mut planner = Planner {
            context: &step.context,
            host: self.host,
            purpose: Purpose::Trial,
            earlier,
            observer: &mut self.observer,
        };
        let Some(draft) = planner.plan(&step.request)?.filter(|draft| has_work(&draft.made.plan)) else {
            return Ok(None);
        };
        if self.is_outlining {
            self.preview = Some(Preview::of_offline(self, &step.context, &draft.made.plan));
        }
        gate::check_plan(&step.context, self.host, &draft.made.plan, false)?;
        Ok(Some(draft.made.plan))
    }

    /// Proposes `request` if it works, and else the step that removes its obstacle. Returns `None` if it does nothing.
    pub(crate) fn propose(&mut self, request: Request, action: &str, code: Option<String>) -> Option<Proposal> {
        let step = self.step(request);
        self.propose_step(step, action, code)
    }

    fn propose_step(&mut self, step: Step, action: &str, code: Option<String>) -> Option<Proposal> {
        match self.try_step(step, action, code) {
            Ok(proposal) => Some(proposal),
            Err(failure) => self.after_failure(failure),
        }
    }

    /// Returns `step` if it passes the gate, or a variant of it that does.
    fn try_step(&mut self, step: Step, action: &str, code: Option<String>) -> Prepared {
        match self.trial(&step) {
            Ok(Some(_)) => Ok(step.propose(action, code)),
            Ok(None) => Err(Failure::Unavailable),
            Err(refusal) => self.around(&step, action, &refusal),
        }
    }

    /// Returns the step that removes the obstacle of a plan which the operator has asked for.
    fn after_failure(&mut self, failure: Failure) -> Option<Proposal> {
        match failure {
            Failure::LacksSpace(shortage, refusal) => {
                self.make_room(&shortage.path, shortage.bytes, Size::WithHeadroom).or(Some((*refusal).into()))
            }
            Failure::Blocked(step) => Some((*step).into()),
            Failure::Unavailable | Failure::FreesTooLittle(_) => None,
        }
    }
}
