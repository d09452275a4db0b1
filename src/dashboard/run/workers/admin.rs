//! Plans and applies changes to the running cluster through Kafka's admin API, and makes the checklist of a failover,
//! in threads. `candidate` is the broker that the dashboard has open, whose configuration leads to the cluster.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use super::inspect::with_current_time;
use super::message::{MessageSender, error_text};
use crate::dashboard::event::Event;
use crate::dashboard::forms::plan::state::{ActiveChanges, CheckedAdminPlan, RestorableChange};
use crate::dashboard::state::notice::NoticeLevel;
use crate::engine::{AdminStore, Confirmed};
use crate::host::{BrokerCandidate, Host, HostAccess};
use crate::ops::admin::apply::AppliedPlan;
use crate::ops::admin::cluster_admin::{ClusterAdmin, find_plan, store_plan};
use crate::ops::admin::commands::krescue_command;
use crate::ops::admin::freed::{AppliedChange, FreedWatch};
use crate::ops::admin::plan::log_dirs;
use crate::ops::admin::{MoveWait, apply_balance};
use crate::ops::cluster::connection::new_runtime;
use crate::ops::cluster::{LiveClient, live_client};
use crate::ops::mirror::failover::failover_checklist;
use crate::ops::mirror::{failover_client, make_failover_plan};
use crate::ops::{Context, OpError};
use crate::plan::balance::DEFAULT_TOLERANCE;
use crate::plan::{AdminAction, AdminFolder, AdminPlan, AdminRequest, DeletionTimes, MoveLimits};
use crate::present::admin::ResultLine;
use crate::present::admin::freeing::Freeing;
use crate::present::admin::review::nothing_text;
use crate::present::mirror::{ChecklistRequest, FailoverRequest};
use crate::terms::{Timestamp, shell};

const FREED_POLL_PAUSE: Duration = Duration::from_secs(2);
/// The result of a balance until it has ended.
const BALANCE_STARTED_TEXT: &str = "the moves have begun, and the Replicas pane shows them; if you quit krescue, the running ones finish and no other starts";

/// Makes and stores the plan of a request, in a thread.
pub(crate) fn plan_change(
    context: &Arc<Context>,
    candidate: Option<BrokerCandidate>,
    request: AdminRequest,
    messages: &MessageSender,
) {
    let context = Arc::clone(context);
    spawn_planning(messages, move || {
        with_cluster(&context, candidate, async |live| {
            let admin = live.admin(&context);
            store_and_check(admin, admin.plan(&request).await?).await
        })
    });
}

pub(crate) fn plan_balance(
    context: &Arc<Context>,
    candidate: Option<BrokerCandidate>,
    broker: i32,
    throttle: Option<u64>,
    messages: &MessageSender,
) {
    let context = Arc::clone(context);
    spawn_planning(messages, move || {
        with_cluster(&context, candidate, async |live| {
            let limits = MoveLimits { throttle, ..MoveLimits::default() };
            let plan = log_dirs::plan_balance(&live.client, broker, DEFAULT_TOLERANCE, limits).await?;
            store_and_check(live.admin(&context), plan.into()).await
        })
    });
}

/// Makes and stores the plan for the groups on a flow's target, in a thread.
pub(crate) fn plan_failover(context: &Context, request: FailoverRequest, messages: &MessageSender) {
    let context = with_current_time(context);
    spawn_planning(messages, move || {
        let plan = make_failover_plan(&context, &request)?.into();
        let live = client_for(&context, None, &plan)?;
        block_on(store_and_check(live.admin(&context), plan))?
    });
}

fn spawn_planning(messages: &MessageSender, plan: impl FnOnce() -> Result<CheckedAdminPlan, OpError> + Send + 'static) {
    messages.spawn_event(move || match plan() {
        Ok(checked) => Event::ChangePlanned(Arc::new(checked)),
        Err(error) => Event::ChangeNotPlanned(error_line(&error)),
    });
}

/// Stores a plan unless the session is read-only, and checks whether the cluster meets its preconditions.
pub(super) async fn store_and_check(admin: ClusterAdmin<'_>, plan: AdminPlan) -> Result<CheckedAdminPlan, OpError> {
    if let Some(text) = nothing_text(&plan) {
        return Err(plan.notes().iter().fold(OpError::refused(text), OpError::hint));
    }
    store_plan(admin.context, &plan)?;
    // The gate checks the preconditions as if the operator had typed the confirmation, and sends no change. It gets
    // `None`, because no command line has made the plan.
    let refusal = admin.gate(&plan, None).check(Confirmed::Typed).await.err();
    // A task, such as an election or a group reset, is shown as a krescue command. Other plans show Kafka's tools.
    let command = match plan.task() {
        Some(task) => krescue_command(admin.context, &shell::join(task.request.arguments())),
        None => admin.kafka_command(&plan),
    };
    let refusal = refusal.map(|reason| format!("This plan cannot be applied: {}", error_line(&reason)));
    Ok(CheckedAdminPlan { plan, command, refusal })
}

/// Applies the plan with this hash in a thread, then reports the changes in effect.
pub(crate) fn apply_change(
    context: &Arc<Context>,
    candidate: Option<BrokerCandidate>,
    hash: String,
    folder: AdminFolder,
    is_lasting: bool,
    messages: &MessageSender,
) {
    let context = Arc::clone(context);
    messages.spawn(move |messages| {
        let applied = find_plan(&context, folder, &hash)
            .and_then(|plan| apply(&context, candidate.clone(), &plan, is_lasting, messages));
        messages.emit(Event::ChangesListed(active_changes(&context)));
        let result = applied.map_err(|error| error_line(&error)).map(|applied| {
            let done = result_lines(&applied);
            if let Some(change) = applied.change {
                watch_freed_space(context, candidate, hash.clone(), change, done.clone(), messages);
            }
            done
        });
        messages.emit(Event::ChangeEnded { hash, result });
    });
}

/// Sends a plan to the brokers. A change that `is_lasting` is marked as permanent, and not as one to restore later.
fn apply(
    context: &Context,
    candidate: Option<BrokerCandidate>,
    plan: &AdminPlan,
    is_lasting: bool,
    messages: &MessageSender,
) -> Result<AppliedPlan, OpError> {
    let live = client_for(context, candidate, plan)?;
    // A balance can take hours, and must not hold up other changes. So its first progress reports it as ended.
    let mut started = Some(Event::ChangeEnded {
        hash: plan.hash.clone(),
        result: Ok(vec![ResultLine::Done(BALANCE_STARTED_TEXT.to_owned())]),
    });
    let mut on_progress = |_: i64, _: Option<u64>| {
        if let Some(event) = started.take() {
            messages.emit(event);
        }
    };
    let end = match plan.single_change().map(|change| &change.act) {
        Some(AdminAction::Balance(_)) => MoveWait::UntilDone(&mut on_progress),
        _ => MoveWait::LeaveRunning,
    };
    // `None`: no command line has made the plan.
    let mut applied = block_on(live.admin(context).apply(plan, Confirmed::Typed, None, end))??;
    let unfinished = &mut applied.result.unfinished;
    // Only a single change has a result dialog. Any other plan reports unfinished parts as an error, to be noticed.
    if plan.single_change().is_none() && !unfinished.is_empty() {
        return Err(OpError::failed(format!("Not finished: {}", unfinished.join("; "))));
    }
    let store = AdminStore::new(&context.state_dir()?.value);
    if is_lasting && let Err(error) = store.mark_lasting(plan) {
        unfinished.push(format!("the change counts as temporary: {}", error.sentence()));
    }
    Ok(applied)
}

/// Lists what was done and what was not, then the dashboard commands (`:NAME`) that show the effect on clients.
fn result_lines(applied: &AppliedPlan) -> Vec<ResultLine> {
    let left = applied.result.unfinished.iter().map(|left| format!("not finished: {left}"));
    let reports = applied.reports.iter().map(|report| format!("check :{}", report.command_name()));
    applied.result.lines.iter().cloned().chain(left.chain(reports).map(ResultLine::Done)).collect()
}

/// Polls in a thread what a change frees, and finally reports why the other segments remain.
fn watch_freed_space(
    context: Arc<Context>,
    candidate: Option<BrokerCandidate>,
    hash: String,
    change: AppliedChange,
    done: Vec<ResultLine>,
    messages: &MessageSender,
) {
    if change.measurable_scope().is_none() {
        return;
    }
    messages.spawn(move |messages| {
        let local_broker = candidate.clone();
        let followed = with_cluster(&context, candidate, async |live| {
            let plan = Arc::new(change.plan.clone());
            let watch = FreedWatch::begin(&live.client, &change).await?;
            let Some(watch) = watch else { return Ok(()) };
            let mut times = DeletionTimes::default();
            loop {
                let sample = watch.sample(&live.client, &mut times).await;
                let remain_reasons = if sample.is_over() {
                    Some(why_segments_remain(&context, live, &watch, local_broker.clone()).await)
                } else {
                    None
                };
                let is_over = remain_reasons.is_some();
                let freeing = Freeing {
                    hash: hash.clone(),
                    plan: Arc::clone(&plan),
                    apply_results: done.clone(),
                    progress: sample.progress,
                    remain_reasons,
                };
                messages.emit(Event::ChangeFreed(Box::new(freeing), sample.brokers));
                if is_over || messages.is_closed() {
                    return Ok(());
                }
                tokio::time::sleep(FREED_POLL_PAUSE).await;
            }
        });
        if let Err(error) = followed {
            messages.notify(NoticeLevel::Warn, format!("Cannot measure the freed space: {}", error_line(&error)));
        }
    });
}

async fn why_segments_remain(
    context: &Context,
    live: &LiveClient,
    watch: &FreedWatch,
    local_broker: Option<BrokerCandidate>,
) -> Vec<String> {
    let context = with_current_time(context);
    let local = local_broker.and_then(|local_broker| Host::open(&context, local_broker, HostAccess::FILES).ok());
    let stays = watch.why_segments_remain(&context, &live.client, live.local_broker.as_ref(), local.as_ref()).await;
    stays.unwrap_or_else(|error| vec![error.to_string()])
}

/// Reports the temporary changes in effect, from a thread.
pub(crate) fn send_active_changes(context: &Arc<Context>, messages: &MessageSender) {
    let context = Arc::clone(context);
    messages.spawn(move |messages| {
        let dir = context.settings.state_dir.iter();
        let unreadable = dir.flat_map(|dir| AdminStore::new(&dir.value).unreadable_change_warnings());
        for text in unreadable.chain(apply_balance::reminders(&context)) {
            messages.notify(NoticeLevel::Warn, text);
        }
        messages.emit(Event::ChangesListed(active_changes(&context)));
    });
}

/// Reads from the state dir which of krescue's changes to the cluster have not been restored.
pub(crate) fn active_changes(context: &Context) -> ActiveChanges {
    let mut changes = ActiveChanges::default();
    let Some(dir) = &context.settings.state_dir else {
        return changes;
    };
    let store = AdminStore::new(&dir.value);
    let all = store.active_changes();
    changes.multi_topic_plans = store.group_by_plan(&all).into_iter().filter(|parts| parts.len() > 1).collect();
    for active in all {
        let change = RestorableChange { plan: active.plan, since: Timestamp(active.since) };
        if store.is_lasting(&active.hash) {
            changes.lasting.push(change.clone());
        }
        changes.all.push(change);
    }
    changes
}

/// Runs `ask` with a client of the open broker's cluster, and blocks until it ends.
pub(super) fn with_cluster<T>(
    context: &Context,
    candidate: Option<BrokerCandidate>,
    ask: impl AsyncFnOnce(&LiveClient) -> Result<T, OpError>,
) -> Result<T, OpError> {
    block_on(ask(&open_broker_client(context, candidate)?))?
}

fn open_broker_client(context: &Context, candidate: Option<BrokerCandidate>) -> Result<LiveClient, OpError> {
    live_client(context, candidate.ok_or_else(|| OpError::usage("no broker is open")))
}

/// Connects to the cluster that `plan` changes. A failover's `GroupPositions` name their own target cluster.
fn client_for(context: &Context, candidate: Option<BrokerCandidate>, plan: &AdminPlan) -> Result<LiveClient, OpError> {
    match plan.single_change().map(|change| &change.act) {
        Some(AdminAction::GroupPositions(positions)) => failover_client(context, positions),
        _ => open_broker_client(context, candidate),
    }
}

fn block_on<T>(future: impl Future<Output = T>) -> Result<T, OpError> {
    Ok(new_runtime()?.block_on(future))
}

fn error_line(error: &OpError) -> String {
    let text = error.in_one_line();
    error.hints.iter().fold(text, |text, hint| format!("{text} ({hint})"))
}

/// Makes the checklist of a failover in a thread. Without named sources, the log dirs of `broker` are read.
pub(crate) fn make_checklist(
    context: &Context,
    broker: Option<&Host>,
    request: ChecklistRequest,
    messages: &MessageSender,
) {
    let log_dirs: Vec<PathBuf> = broker.map_or_default(|broker| broker.log_dirs.clone());
    let context = with_current_time(context);
    messages.spawn(move |messages| match failover_checklist(&context, &log_dirs, &request.flow, request.files) {
        Ok(checklist) => {
            if let Some(text) = checklist.written {
                messages.notify(NoticeLevel::Note, text);
            }
            messages.emit(Event::FailoverChecklist(request, checklist.lines));
        }
        Err(error) => messages.notify(NoticeLevel::Error, error_text(&error)),
    });
}
