//! Plans and applies changes to the running cluster, and makes the checklist of a failover, in threads.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use super::advice::error_text;
use super::inspect::with_current_time;
use super::message::MessageSender;
use crate::dashboard::event::Event;
use crate::dashboard::forms::plan::state::{ActiveChanges, CheckedChange, TemporaryChange};
use crate::dashboard::state::notice::NoticeLevel;
use crate::engine::{AdminStore, Confirmed};
use crate::host::{BrokerCandidate, Host, HostAccess};
use crate::ops::admin::apply::AppliedPlan;
use crate::ops::admin::cluster_admin::{ClusterAdmin, find_plan, store_plan};
use crate::ops::admin::commands::krescue_command;
use crate::ops::admin::freed::{AppliedChange, FreedWatch};
use crate::ops::admin::plan::log_dirs;
use crate::ops::admin::{MoveEnd, apply_balance};
use crate::ops::cluster::connection::runtime;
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

/// The time between two polls of the freed space.
const FREED_POLL_PAUSE: Duration = Duration::from_secs(2);
/// The result of a balance until it has ended.
const BALANCING: &str = "the moves have begun, and the Replicas pane shows them; if you quit krescue, the running ones finish and no other starts";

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

/// Makes and stores the plan of a balance with a throttle, in a thread.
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

fn spawn_planning(messages: &MessageSender, plan: impl FnOnce() -> Result<CheckedChange, OpError> + Send + 'static) {
    messages.spawn_event(move || match plan() {
        Ok(checked) => Event::ChangePlanned(Arc::new(checked)),
        Err(error) => Event::ChangeNotPlanned(one_line(&error)),
    });
}

/// Stores a plan unless the session is read-only, and checks whether the cluster meets its preconditions.
pub(super) async fn store_and_check(admin: ClusterAdmin<'_>, plan: AdminPlan) -> Result<CheckedChange, OpError> {
    if let Some(text) = nothing_text(&plan) {
        return Err(plan.notes().iter().fold(OpError::refused(text), OpError::hint));
    }
    store_plan(admin.context, &plan)?;
    let refusal = admin.gate(&plan, None).check(Confirmed::Typed).await.err();
    let command = match plan.task() {
        Some(task) => krescue_command(admin.context, &shell::join(task.request.arguments())),
        None => admin.kafka_command(&plan),
    };
    let refusal = refusal.map(|reason| format!("This plan cannot be applied: {}", one_line(&reason)));
    Ok(CheckedChange { plan, command, refusal })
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
        let result = applied.map_err(|error| one_line(&error)).map(|applied| {
            let done = result_lines(&applied);
            if let Some(change) = applied.change {
                follow_freed(context, candidate, hash.clone(), change, done.clone(), messages);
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
    // A balance can take hours, and must not hold up other changes meanwhile.
    let mut started =
        Some(Event::ChangeEnded { hash: plan.hash.clone(), result: Ok(vec![ResultLine::Done(BALANCING.to_owned())]) });
    let mut on_progress = |_: i64, _: Option<u64>| {
        if let Some(event) = started.take() {
            messages.emit(event);
        }
    };
    let end = match plan.single_change().map(|change| &change.act) {
        Some(AdminAction::Balance(_)) => MoveEnd::Follow(&mut on_progress),
        _ => MoveEnd::LeaveRunning,
    };
    let mut applied = block_on(live.admin(context).apply(plan, Confirmed::Typed, None, end))??;
    let left = &mut applied.result.left;
    // Only a single change has a result dialog. Any other plan reports unfinished parts as an error, to be noticed.
    if plan.single_change().is_none() && !left.is_empty() {
        return Err(OpError::failed(format!("Not finished: {}", left.join("; "))));
    }
    let store = AdminStore::new(&context.state_dir()?.value);
    if is_lasting && let Err(error) = store.mark_lasting(plan) {
        left.push(format!("the change counts as temporary: {}", error.sentence()));
    }
    Ok(applied)
}

fn result_lines(applied: &AppliedPlan) -> Vec<ResultLine> {
    let left = applied.result.left.iter().map(|left| format!("not finished: {left}"));
    let reports = applied.reports.iter().map(|report| format!("check :{}", report.command()));
    applied.result.lines.iter().cloned().chain(left.chain(reports).map(ResultLine::Done)).collect()
}

/// Polls in a thread what a change frees, and finally reports why the other segments remain.
fn follow_freed(
    context: Arc<Context>,
    candidate: Option<BrokerCandidate>,
    hash: String,
    change: AppliedChange,
    done: Vec<ResultLine>,
    messages: &MessageSender,
) {
    if change.measurable().is_none() {
        return;
    }
    messages.spawn(move |messages| {
        let own = candidate.clone();
        let followed = with_cluster(&context, candidate, async |live| {
            let plan = Arc::new(change.plan.clone());
            let watch = FreedWatch::begin(&live.client, &change).await?;
            let Some(watch) = watch else { return Ok(()) };
            let mut times = DeletionTimes::default();
            loop {
                let sample = watch.sample(&live.client, &mut times).await;
                let stays = if sample.is_over() {
                    Some(why_segments_remain(&context, live, &watch, own.clone()).await)
                } else {
                    None
                };
                let is_over = stays.is_some();
                let freeing = Freeing {
                    hash: hash.clone(),
                    plan: Arc::clone(&plan),
                    done: done.clone(),
                    so_far: sample.so_far,
                    stays,
                };
                messages.emit(Event::ChangeFreed(Box::new(freeing), sample.brokers));
                if is_over || messages.is_closed() {
                    return Ok(());
                }
                tokio::time::sleep(FREED_POLL_PAUSE).await;
            }
        });
        if let Err(error) = followed {
            messages.notify(NoticeLevel::Warn, format!("Cannot measure the freed space: {}", one_line(&error)));
        }
    });
}

/// Returns why segments remain, according to the brokers.
async fn why_segments_remain(
    context: &Context,
    live: &LiveClient,
    watch: &FreedWatch,
    own: Option<BrokerCandidate>,
) -> Vec<String> {
    let context = with_current_time(context);
    let local = own.and_then(|own| Host::open(&context, own, HostAccess::FILES).ok());
    let stays = watch.why_segments_remain(&context, &live.client, live.host.as_ref(), local.as_ref()).await;
    stays.unwrap_or_else(|error| vec![error.to_string()])
}

/// Reports the temporary changes in effect, from a thread.
pub(crate) fn send_active_changes(context: &Arc<Context>, messages: &MessageSender) {
    let context = Arc::clone(context);
    messages.spawn(move |messages| {
        let dir = context.settings.state_dir.iter();
        let unreadable = dir.flat_map(|dir| AdminStore::new(&dir.value).unreadable());
        for text in unreadable.chain(apply_balance::reminders(&context)) {
            messages.notify(NoticeLevel::Warn, text);
        }
        messages.emit(Event::ChangesListed(active_changes(&context)));
    });
}

pub(crate) fn active_changes(context: &Context) -> ActiveChanges {
    let mut changes = ActiveChanges::default();
    let Some(dir) = &context.settings.state_dir else {
        return changes;
    };
    let store = AdminStore::new(&dir.value);
    let all = store.active_changes();
    changes.combined = store.by_plan(&all).into_iter().filter(|parts| parts.len() > 1).collect();
    for active in all {
        let change = TemporaryChange { plan: active.plan, since: Timestamp(active.since) };
        if store.is_lasting(&active.hash) {
            changes.lasting.push(change.clone());
        }
        changes.all.push(change);
    }
    changes
}

/// Runs `ask` with a client of the cluster, of the broker that is open.
pub(super) fn with_cluster<T>(
    context: &Context,
    candidate: Option<BrokerCandidate>,
    ask: impl AsyncFnOnce(&LiveClient) -> Result<T, OpError>,
) -> Result<T, OpError> {
    block_on(ask(&own_client(context, candidate)?))?
}

fn own_client(context: &Context, candidate: Option<BrokerCandidate>) -> Result<LiveClient, OpError> {
    let none = || OpError::usage("no broker is open");
    live_client(context, candidate.ok_or_else(none))
}

/// Returns a client of the cluster that a plan changes.
fn client_for(context: &Context, candidate: Option<BrokerCandidate>, plan: &AdminPlan) -> Result<LiveClient, OpError> {
    match plan.single_change().map(|change| &change.act) {
        Some(AdminAction::GroupPositions(positions)) => failover_client(context, positions),
        _ => own_client(context, candidate),
    }
}

fn block_on<T>(future: impl Future<Output = T>) -> Result<T, OpError> {
    Ok(runtime()?.block_on(future))
}

fn one_line(error: &OpError) -> String {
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
            messages.emit(Event::Checklist(request, checklist.lines));
        }
        Err(error) => messages.notify(NoticeLevel::Error, error_text(&error)),
    });
}
