//! Plans one step of a *run*, in which krescue takes all steps to a serving broker after one confirmation. Each step is
//! planned again when its turn comes. The run halts if the plan would lose more than was confirmed (the *consent*). A
//! step changes the broker's files, changes the running cluster (an *admin* step), or starts or stops the broker.

use std::sync::Arc;

use super::admin::{store_and_check, with_cluster};
use super::inspect::OpenedBroker;
use super::message::error_text;
use crate::dashboard::forms::route::state::{RouteEvent, RouteRunEnd};
use crate::dashboard::state::advice::PlanFacts;
use crate::disk::pool_id_of;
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
use crate::present::service::{ConfirmedServiceAction, ServiceAction, stop_phrase};
use crate::route::outline::{OutlineStep, OutlineTask};
use crate::route::run::{Consent, ConsentExcess, HaltReason};

/// Plans a step that changes this broker's files.
pub(crate) struct StepPlanner {
    pub(crate) context: Context,
    pub(crate) request: Request,
    pub(crate) broker: OpenedBroker,
    /// The scan of the automatic preflight, which the plan reuses.
    pub(crate) scan: Option<Arc<RecoveryPlan>>,
    pub(crate) step: OutlineStep,
    pub(crate) consent: Consent,
}

impl StepPlanner {
    pub(crate) fn run(&self) -> RouteEvent {
        let planned = self.plan(&self.request);
        // The cleanup now exceeds the consent. Deleting only the confirmed segments may still be enough for the start.
        let exceeds_consent =
            matches!(planned, Ok(RouteEvent::Ended(RouteRunEnd::Halted(HaltReason::BeyondConsent(_)))));
        if exceeds_consent
            && let Some(request) = self.confirmed_cleanup()
            && let Ok(ready @ RouteEvent::OfflinePlanReady { .. }) = self.plan(&request)
        {
            return ready;
        }
        planned.unwrap_or_else(|error| failed(&error))
    }

    /// Returns this step's cleanup, restricted to its first volume and to the valid segments that the operator
    /// confirmed. These are named as rows, and `is_lossless` keeps the cleanup from selecting any others.
    fn confirmed_cleanup(&self) -> Option<Request> {
        let Request::Cleanup(request) = &self.request else { return None };
        let volume = pool_id_of(request.volume_dir.as_deref()?);
        let mut choices = request.choices.clone();
        choices.is_lossless = true;
        choices.volumes = Vec::new();
        for (dir, count) in self.consent.confirmed_segments().iter().filter(|(dir, _)| pool_id_of(dir) == volume) {
            choices.rows.push(RowName::Segments(dir.file_name()?.to_string_lossy().into_owned(), *count));
        }
        let has_segments = choices.rows.iter().any(|row| matches!(row, RowName::Segments(..)));
        let is_cleanup_step = self.step.task == OutlineTask::Cleanup;
        (has_segments && is_cleanup_step).then(|| Request::Cleanup(CleanupRequest { choices, ..request.clone() }))
    }

    /// Makes and stores the plan, unless it has nothing to do, exceeds the consent or fails its preconditions.
    fn plan(&self, request: &Request) -> Result<RouteEvent, OpError> {
        let context = &self.context;
        let host = &self.broker.host_for_plan(context, HostAccess::FILES)?.with_access(prepare::access_of(request));
        // A plan that is made only for the gate lists no files again, and so could not be applied.
        let earlier_scan = self.scan.clone().map(|plan| EarlierScan { plan, is_for_gate: false });
        let mut planner =
            OfflinePlanner { context, host, purpose: PlanPurpose::Review, earlier_scan, observer: &mut Unobserved };
        let Some(draft) = planner.plan(request)?.filter(|draft| has_work(&draft.draft.plan)) else {
            return Ok(RouteEvent::StepNotNeeded);
        };
        let cost = cost::of_offline_plan(host, &draft.draft.plan);
        if let Some(excess) = self.consent.excess_of_plan(&self.step, &cost) {
            return Ok(halted(excess));
        }
        // The gate checks the preconditions. `false` is for `--yes-to-all`, which the dashboard never uses.
        gate::check_plan(context, host, &draft.draft.plan, false).map_err(|refusal| refusal.error)?;
        let prepared = draft.store(context, host)?;
        let PreparedPlan::Stored(stored) = prepared.prepared else {
            return Err(OpError::refused("the plan cannot be stored").hint("Use a --state-dir that has free space."));
        };
        let facts = Arc::new(PlanFacts::of_loss(&stored.hash, prepared.loss));
        Ok(RouteEvent::OfflinePlanReady { plan: Arc::new(stored.plan), facts, cost })
    }
}

pub(crate) fn plan_admin_step(
    context: &Context,
    host: &Host,
    request: &AdminRequest,
    step: &OutlineStep,
    consent: &Consent,
) -> RouteEvent {
    // The partitions have grown since the consent, so what a retention limit deletes is counted again. `true` marks the
    // limits as proposed by krescue.
    let limits = PendingLimit::from_request(request, true);
    let mut recounted = None;
    if limits.iter().any(PendingLimit::deletes_records) {
        let host = host.with_context(context, HostAccess::DASHBOARD).refreshed();
        recounted = Some(cost::recount_limits(context, &host, limits, &consent.log_ends()));
    }
    let planned = with_cluster(context, Some(host.candidate.clone()), async |live| {
        let admin = live.admin(context);
        let plan = admin.plan(request).await?;
        if plan.changes_nothing() {
            return Ok(RouteEvent::StepNotNeeded);
        }
        let cost = recounted.unwrap_or_else(|| cost::of_admin_plan(&plan, request));
        if let Some(excess) = consent.excess_of_plan(step, &cost) {
            return Ok(halted(excess));
        }
        let checked = store_and_check(admin, plan).await?;
        if let Some(refusal) = checked.refusal {
            return Ok(RouteEvent::Ended(RouteRunEnd::Failed(refusal)));
        }
        Ok(RouteEvent::AdminPlanReady { checked: Arc::new(checked), cost })
    });
    planned.unwrap_or_else(|error| failed(&error))
}

/// Starts or stops the broker. One that `is_serving` is not stopped if the operator would have to type `stop anyway` to
/// confirm that. `verdict` is the dashboard's verdict on the broker that was on screen.
pub(crate) fn run_service_step(
    context: &Context,
    host: &Host,
    action: ServiceAction,
    mut verdict: String,
    is_serving: bool,
) -> RouteEvent {
    let mut run = || {
        if action == ServiceAction::Stop && is_serving {
            // `None` keeps the stop timeout of the broker's unit.
            let check = check_shutdown(context, &host.reopen(HostAccess::METADATA)?, None);
            verdict = check.headline();
            if stop_phrase(check.verdict) != Phrase::Yes {
                return Err(OpError::refused(&verdict).hint("Press R to stop it all the same."));
            }
        }
        let command = control::command(host, action).ok_or_else(|| OpError::refused("the broker has no service"))?;
        let order = ConfirmedServiceAction { action, command, verdict: format!("{verdict}, as a step of a route") };
        control::run(context, host, &order)
    };
    run().map_or_else(|error| failed(&error), |_| RouteEvent::ServiceRan(action))
}

fn halted(excess: ConsentExcess) -> RouteEvent {
    RouteEvent::Ended(RouteRunEnd::Halted(HaltReason::BeyondConsent(excess)))
}

fn failed(error: &OpError) -> RouteEvent {
    RouteEvent::Ended(RouteRunEnd::Failed(error_text(error)))
}
