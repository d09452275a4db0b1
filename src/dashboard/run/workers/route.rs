//! Plans one step of a *run*, in which krescue takes all steps to a serving broker after one confirmation. Each step is
//! planned again when its turn comes. The run halts if the plan would lose more than was confirmed (the *consent*).

use std::sync::Arc;

use super::admin::{store_and_check, with_cluster};
use super::advice::error_text;
use super::inspect::Opened;
use crate::dashboard::forms::route::state::{RouteEvent, RouteRunEnd};
use crate::dashboard::state::advice::PlanFacts;
use crate::disk::pool_of;
use crate::engine::EarlierScan;
use crate::host::{Host, HostAccess};
use crate::ops::next_step::cost;
use crate::ops::offline::prepare::{self, OfflinePlanner, PlanPurpose, Unobserved};
use crate::ops::offline::{PreparedPlan, gate};
use crate::ops::preflight::stop::check_shutdown;
use crate::ops::service::control;
use crate::ops::{Context, OpError};
use crate::plan::cleanup::{CleanupRequest, RowName};
use crate::plan::{AdminRequest, PendingLimit, RecoveryPlan};
use crate::present::confirm::Phrase;
use crate::present::offline::has_work;
use crate::present::offline::request::Request;
use crate::present::service::{ServiceAction, ServiceOrder, stop_phrase};
use crate::route::outline::{OutlineStep, OutlineTask};
use crate::route::run::{Consent, Excess, Halt};

/// Plans a step that changes this broker's files.
pub(crate) struct StepPlanner {
    pub(crate) context: Context,
    pub(crate) request: Request,
    pub(crate) opened: Opened,
    pub(crate) scan: Option<Arc<RecoveryPlan>>,
    pub(crate) step: OutlineStep,
    pub(crate) consent: Consent,
}

impl StepPlanner {
    pub(crate) fn run(&self) -> RouteEvent {
        let planned = self.plan(&self.request);
        // The cleanup now exceeds the consent. Deleting only the confirmed segments may still be enough for the start.
        let has_grown = matches!(planned, Ok(RouteEvent::Ended(RouteRunEnd::Halted(Halt::Beyond(_)))));
        if has_grown
            && let Some(request) = self.as_shown()
            && let Ok(ready @ RouteEvent::OfflineReady { .. }) = self.plan(&request)
        {
            return ready;
        }
        planned.unwrap_or_else(|error| failed(&error))
    }

    /// Returns this step's cleanup, restricted to its first volume and to the valid segments that the operator
    /// confirmed.
    fn as_shown(&self) -> Option<Request> {
        let Request::Cleanup(request) = &self.request else { return None };
        let pool = pool_of(request.on.as_deref()?);
        let mut choices = request.choices.clone();
        (choices.is_lossless, choices.volumes) = (true, Vec::new());
        for (dir, count) in self.consent.segments().iter().filter(|(dir, _)| pool_of(dir) == pool) {
            choices.rows.push(RowName::Segments(dir.file_name()?.to_string_lossy().into_owned(), *count));
        }
        choices.rows.iter().find(|row| matches!(row, RowName::Segments(..)))?;
        let request = Request::Cleanup(CleanupRequest { choices, ..request.clone() });
        (self.step.task == OutlineTask::Cleanup).then_some(request)
    }

    /// Makes and stores the plan, unless it has nothing to do, exceeds the consent or fails its preconditions.
    fn plan(&self, request: &Request) -> Result<RouteEvent, OpError> {
        let context = &self.context;
        let host = &self.opened.for_plan(context, HostAccess::FILES)?.with_access(prepare::access_of(request));
        let earlier = self.scan.clone().map(|plan| EarlierScan { plan, is_for_gate: false });
        let mut planner =
            OfflinePlanner { context, host, purpose: PlanPurpose::Review, earlier, observer: &mut Unobserved };
        let Some(draft) = planner.plan(request)?.filter(|draft| has_work(&draft.made.plan)) else {
            return Ok(RouteEvent::Needless);
        };
        let cost = cost::of_offline(host, &draft.made.plan);
        if let Some(excess) = self.consent.excess(&self.step, &cost) {
            return Ok(halted(excess));
        }
        gate::check_plan(context, host, &draft.made.plan, false).map_err(|refusal| refusal.error)?;
        let prepared = draft.store(context, host)?;
        let PreparedPlan::Stored(stored) = prepared.kept else {
            return Err(OpError::refused("the plan cannot be stored").hint("Use a --state-dir that has free space."));
        };
        let facts = Arc::new(PlanFacts::of_loss(&stored.hash, prepared.loss));
        Ok(RouteEvent::OfflineReady { plan: Arc::new(stored.plan), facts, cost })
    }
}

/// Plans a step that changes the running cluster.
pub(crate) fn plan_change(
    context: &Context,
    host: &Host,
    request: &AdminRequest,
    step: &OutlineStep,
    consent: &Consent,
) -> RouteEvent {
    let limits = PendingLimit::of(request, true);
    let mut recounted = None;
    if limits.iter().any(PendingLimit::deletes_records) {
        let host = host.at(context, HostAccess::DASHBOARD).refreshed();
        recounted = Some(cost::recount_limits(context, &host, limits, &consent.log_ends()));
    }
    let planned = with_cluster(context, Some(host.candidate.clone()), async |live| {
        let admin = live.admin(context);
        let plan = admin.plan(request).await?;
        if plan.changes_nothing() {
            return Ok(RouteEvent::Needless);
        }
        let cost = recounted.unwrap_or_else(|| cost::of_admin(&plan, request));
        if let Some(excess) = consent.excess(step, &cost) {
            return Ok(halted(excess));
        }
        Ok(match store_and_check(admin, plan).await? {
            checked if checked.refusal.is_none() => RouteEvent::ChangeReady { checked: Arc::new(checked), cost },
            checked => RouteEvent::Ended(RouteRunEnd::Failed(checked.refusal.unwrap_or_default())),
        })
    });
    planned.unwrap_or_else(|error| failed(&error))
}

/// Starts or stops the broker. One that `is_serving` is stopped only if that is safe enough to need no typed phrase.
pub(crate) fn run_service(
    context: &Context,
    host: &Host,
    action: ServiceAction,
    mut verdict: String,
    is_serving: bool,
) -> RouteEvent {
    let mut run = || {
        if action == ServiceAction::Stop && is_serving {
            let check = check_shutdown(context, &host.reopen(HostAccess::METADATA)?, None);
            verdict = check.headline();
            if stop_phrase(check.verdict) != Phrase::Yes {
                return Err(OpError::refused(&verdict).hint("Press R to stop it all the same."));
            }
        }
        let command = control::command(host, action).ok_or_else(|| OpError::refused("the broker has no service"))?;
        let order = ServiceOrder { action, command, verdict: format!("{verdict}, as a step of a route") };
        control::run(context, host, &order)
    };
    run().map_or_else(|error| failed(&error), |_| RouteEvent::ServiceRan(action))
}

fn halted(excess: Excess) -> RouteEvent {
    RouteEvent::Ended(RouteRunEnd::Halted(Halt::Beyond(excess)))
}

fn failed(error: &OpError) -> RouteEvent {
    RouteEvent::Ended(RouteRunEnd::Failed(error_text(error)))
}
