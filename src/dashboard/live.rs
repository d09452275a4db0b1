//! Plans and applies changes to the running cluster, in threads.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedSender;

use crate::app::state::TemporaryChange;
use crate::app::state::forms::{AdminCheck, BrokerResults};
use crate::app::{AppEvent, Event, Level};
use crate::engine::{Confirmed, LiveStore};
use crate::host::HostAccess;
use crate::host::{Candidate, Host};
use crate::ops::admin::account::AdminPlan;
use crate::ops::admin::apply::FROM_DASHBOARD;
use crate::ops::admin::freed::{AppliedChange, FreedWatch};
use crate::ops::admin::gate::Gate;
use crate::ops::admin::plan::plan_request;
use crate::ops::admin::workflow::{find_live_plan, kafka_equivalent, store_live_plan};
use crate::ops::admin::{LiveApply, MoveEnd, balance, throttle};
use crate::ops::cluster::connection::runtime;
use crate::ops::cluster::{LiveClient, live_client};
use crate::ops::mirror::{failover_client, make_failover_plan};
use crate::ops::{Context, OpError};
use crate::plan::balance::DEFAULT_TOLERANCE;
use crate::plan::{AdminRequest, DeletionTimes, LiveAction, LivePlan, Pace};
use crate::present::admin::freeing::Freeing;
use crate::present::mirror::failover::FailoverRequest;
use crate::terms::Timestamp;

use super::inspect::{Message, spawn_event, with_current_time};

/// The time between two polls of the freed space.
const PAUSE: Duration = Duration::from_secs(2);
/// The result of a balance until it has ended.
const BALANCING: &str = "the moves have begun, and the Replicas pane shows them; if you quit krescue, the running ones finish and no other starts";

/// Makes and stores the plan of a request, in a thread.
pub(super) fn plan_live(
    context: &Arc<Context>,
    candidate: Option<Candidate>,
    request: AdminRequest,
    messages: &UnboundedSender<Message>,
) {
    let (context, listener) = (Arc::clone(context), messages.clone());
    spawn_event(messages, move || {
        let made = with_cluster(&context, candidate, async |live| {
            let made = plan_request(&context, &live.client, &request).await?;
            planned(&context, live, made, &listener).await
        });
        made.unwrap_or_else(|error| Event::LivePlanFailed(one_line(&error)))
    });
}

/// Makes and stores the plan of a balance with a throttle, in a thread.
pub(super) fn plan_balance(
    context: &Arc<Context>,
    candidate: Option<Candidate>,
    (broker, throttle): (i32, Option<u64>),
    messages: &UnboundedSender<Message>,
) {
    let (context, listener) = (Arc::clone(context), messages.clone());
    spawn_event(messages, move || {
        let made = with_cluster(&context, candidate, async |live| {
            let pace = Pace { throttle, ..Pace::default() };
            let plan = balance::plan(&live.client, broker, DEFAULT_TOLERANCE, pace).await?;
            planned(&context, live, plan.into(), &listener).await
        });
        made.unwrap_or_else(|error| Event::LivePlanFailed(one_line(&error)))
    });
}

/// Makes and stores the plan for the groups on a flow's target, in a thread.
pub(super) fn plan_failover(context: &Context, request: FailoverRequest, messages: &UnboundedSender<Message>) {
    let (context, listener) = (with_current_time(context), messages.clone());
    spawn_event(messages, move || {
        make_failover_plan(&context, &request)
            .and_then(|plan| {
                let live = client_for(&context, None, &plan)?;
                block_on(planned(&context, &live, plan.into(), &listener))?
            })
            .unwrap_or_else(|error| Event::LivePlanFailed(one_line(&error)))
    });
}

/// Stores a plan unless the session is read-only, reports its account and the gate's answer, and returns the event that
/// shows it.
async fn planned(
    context: &Context,
    live: &LiveClient,
    made: AdminPlan,
    messages: &UnboundedSender<Message>,
) -> Result<Event, OpError> {
    let hash = store_live_plan(context, &made)?;
    let AdminPlan { plan, loss } = made;
    let gate = Gate { context, client: &live.client, plan: &plan, words: None };
    let refusal = gate.check(Confirmed::Typed).await.err();
    let check = AppEvent::AdminChecked(AdminCheck {
        hash: hash.clone(),
        loss,
        refusal: refusal.map(|it| format!("This plan cannot be applied: {}", one_line(&it))),
    });
    let _ = messages.send(Message::of(check));
    Ok(Event::LivePlanned { line: kafka_equivalent(context, &live.client, &plan), plan: Arc::new(plan), hash })
}

/// Applies the plan with this hash in a thread, then reports the temporary changes in effect.
pub(super) fn apply_live(
    context: &Arc<Context>,
    candidate: Option<Candidate>,
    (hash, is_lasting): (String, bool),
    messages: &UnboundedSender<Message>,
) {
    let context = Arc::clone(context);
    let listener = messages.clone();
    spawn_event(messages, move || {
        let asked = candidate.clone();
        let result = find_live_plan(&context, &hash).and_then(|(hash, plan)| {
            let live = &client_for(&context, asked, &plan)?;
            let apply = LiveApply {
                context: &context,
                client: &live.client,
                hash: &hash,
                plan: &plan,
                confirmed: Confirmed::Typed,
                words: FROM_DASHBOARD,
                line: &kafka_equivalent(&context, &live.client, &plan),
            };
            // A balance can take hours, and must not hold up other changes meanwhile.
            let mut started = Some(Event::LiveEnded { hash: hash.clone(), result: Ok(vec![BALANCING.to_owned()]) });
            let mut on_progress = |_: i64, _: Option<u64>| {
                if let Some(event) = started.take() {
                    let _ = listener.send(Message::of(event));
                }
            };
            let end = match plan.act {
                LiveAction::Balance(_) => MoveEnd::Follow(&mut on_progress),
                _ => MoveEnd::LeaveRunning,
            };
            let mut done = block_on(apply.run(end))??;
            let store = LiveStore::new(&context.state_dir()?.value);
            if is_lasting && let Err(error) = store.mark_lasting(&hash) {
                done.left.push(format!("the change counts as temporary: {}", error.sentence()));
            }
            let left = done.left.iter().map(|left| format!("not finished: {left}"));
            let lines: Vec<String> = done.lines.iter().cloned().chain(left).collect();
            Ok(Change { hash, applied: AppliedChange::of(&plan, &done), done: lines })
        });
        let kept = Message::of(Event::InForce(kept_changes(&context, &listener)));
        let _ = listener.send(kept);
        let result = result.map(|change| {
            let lines = change.done.clone();
            follow_freed(&context, candidate, change, &listener);
            lines
        });
        Event::LiveEnded { hash, result: result.map_err(|error| one_line(&error)) }
    });
}

/// A change that was made just now.
struct Change {
    hash: String,
    applied: AppliedChange,
    done: Vec<String>,
}

/// Polls in a thread what a change frees, and finally reports why the other segments remain.
fn follow_freed(
    context: &Arc<Context>,
    candidate: Option<Candidate>,
    change: Change,
    messages: &UnboundedSender<Message>,
) {
    if change.applied.measurable().is_none() {
        return;
    }
    let (context, messages) = (Arc::clone(context), messages.clone());
    std::thread::spawn(move || {
        let own = candidate.clone();
        let followed = with_cluster(&context, candidate, async |live| {
            let plan = Arc::new(change.applied.plan.clone());
            let watch = FreedWatch::begin(&live.client, &change.applied).await?;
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
                let results =
                    AppEvent::BrokersFreed(BrokerResults { hash: change.hash.clone(), brokers: sample.brokers });
                let _ = messages.send(Message::of(results));
                let reported = Event::Freed(Box::new(Freeing {
                    hash: change.hash.clone(),
                    plan: Arc::clone(&plan),
                    done: change.done.clone(),
                    so_far: sample.so_far,
                    stays,
                }));
                // The receiver is dropped when the dashboard ends.
                if messages.send(Message::of(reported)).is_err() || is_over {
                    return Ok(());
                }
                tokio::time::sleep(PAUSE).await;
            }
        });
        if let Err(error) = followed {
            let text = format!("Cannot measure the freed space: {}", one_line(&error));
            let level = Level::Warn;
            let _ = messages.send(Message::of(Event::Notice { level, text }));
        }
    });
}

/// Returns why segments remain, according to the brokers.
async fn why_segments_remain(
    context: &Context,
    live: &LiveClient,
    watch: &FreedWatch,
    own: Option<Candidate>,
) -> Vec<String> {
    let context = with_current_time(context);
    let local = own.and_then(|own| Host::open(&context, own, HostAccess::FILES).ok());
    let stays = watch.why_segments_remain(&context, &live.client, live.host.as_ref(), local.as_ref()).await;
    stays.unwrap_or_else(|error| vec![error.to_string()])
}

/// Reports the temporary changes in effect, from a thread.
pub(super) fn list_in_force(context: &Arc<Context>, messages: &UnboundedSender<Message>) {
    let (context, notices) = (Arc::clone(context), messages.clone());
    spawn_event(messages, move || {
        let dir = context.settings.state_dir.iter();
        let unreadable = dir.flat_map(|dir| LiveStore::new(&dir.value).unreadable());
        for text in unreadable.chain(throttle::reminders(&context)) {
            let level = Level::Warn;
            let _ = notices.send(Message::of(Event::Notice { level, text }));
        }
        Event::InForce(kept_changes(&context, &notices))
    });
}

/// Returns the changes in effect, after it has reported which of them are meant to stay.
pub(super) fn kept_changes(context: &Context, messages: &UnboundedSender<Message>) -> Vec<TemporaryChange> {
    let Some(dir) = &context.settings.state_dir else {
        return Vec::new();
    };
    let store = LiveStore::new(&dir.value);
    let kept = store.active_changes();
    let lasting = kept.iter().filter(|it| store.is_lasting(&it.hash));
    let lasting = AppEvent::Lasting(lasting.map(|it| it.plan.clone()).collect());
    let _ = messages.send(Message::of(lasting));
    kept.into_iter().map(|kept| TemporaryChange { plan: kept.plan, since: Timestamp(kept.since) }).collect()
}

/// Runs `ask` with a client of the cluster, of the broker that is open.
pub(super) fn with_cluster<T>(
    context: &Context,
    candidate: Option<Candidate>,
    ask: impl AsyncFnOnce(&LiveClient) -> Result<T, OpError>,
) -> Result<T, OpError> {
    block_on(ask(&own_client(context, candidate)?))?
}

fn own_client(context: &Context, candidate: Option<Candidate>) -> Result<LiveClient, OpError> {
    let none = || OpError::usage("no broker is open");
    live_client(context, candidate.ok_or_else(none))
}

/// Returns a client of the cluster that a plan changes.
fn client_for(context: &Context, candidate: Option<Candidate>, plan: &LivePlan) -> Result<LiveClient, OpError> {
    match &plan.act {
        LiveAction::GroupPositions(positions) => failover_client(context, positions),
        _ => own_client(context, candidate),
    }
}

fn block_on<T>(future: impl Future<Output = T>) -> Result<T, OpError> {
    Ok(runtime()?.block_on(future))
}

/// Returns an error with its causes and hints in one line.
pub(super) fn one_line(error: &OpError) -> String {
    let text = error.in_one_line();
    error.hints.iter().fold(text, |text, hint| format!("{text} ({hint})"))
}
