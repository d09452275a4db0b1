//! The entry point for all changes of the dashboard's state. It passes each event to the pane or the form that handles
//! it, and does no I/O: it returns effects, which the event loop in `run` performs.

mod check;
pub(crate) mod common;
mod keys;
mod operations;
mod overlays;
pub(crate) mod sample;
mod startup;
mod work;

use self::common::{expire_notice, notify, shows_cluster};
use crate::check::health::controller::NodeKind;
use crate::dashboard::action::Action;
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::event::Event;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::{free_space, plan, retention, route, service, undo};
use crate::dashboard::panes::recovery::state::detail::BytesView;
use crate::dashboard::panes::{kafka_log, mirror, records, recovery, replicas, segments, volumes};
use crate::dashboard::state::State;
use crate::dashboard::state::logs::row::LogId;
use crate::dashboard::state::notice::NoticeLevel;
use crate::present::admin::ResultLine;
use crate::present::facts::{BrokerChoice, LogDirOverview};
use crate::terms::Timestamp;

/// Applies one event to the state, and returns the effects that the event loop must run.
///
/// Thousands of events may arrive between two frames, so rows are sorted by [`State::refresh`] and not here.
pub fn handle(state: &mut State, event: Event) -> Vec<Effect> {
    let mut effects = Effects::new();
    let was_watching = watches_cluster(state);
    dispatch(state, event, &mut effects);
    while let Some(action) = state.view.follow_up.take() {
        keys::dispatch(state, action, &mut effects);
    }
    records::update::after_event(state, &mut effects);
    kafka_log::update::after_event(state, &mut effects);
    overlays::after_event(state, &mut effects);
    let is_watching = watches_cluster(state);
    if is_watching != was_watching {
        effects.push(Effect::WatchCluster(is_watching));
    }
    effects
}

fn dispatch(state: &mut State, event: Event, effects: &mut Effects) {
    let dialogs = &mut state.view.dialogs;
    match event {
        Event::Action { action, at } => on_action(state, action, at, effects),
        Event::Tick(now) => on_tick(state, now, effects),
        Event::Found(choices) => on_found(state, choices, effects),
        Event::Opened(broker) => check::on_opened(state, *broker, effects),
        Event::Present(at) => {
            if let Some(broker) = &mut state.world.broker {
                broker.at = at;
            }
        }
        Event::Listed(listing) => on_listed(state, &listing, effects),
        Event::ListFailed(cause) => {
            notify(state, effects, NoticeLevel::Error, &cause);
            state.world.list_error = Some(cause);
        }
        Event::Bytes { log, view } => on_bytes(state, log, view),
        Event::Retention(read) => segments::update::on_read(state, read, effects),
        Event::Volumes(read) => {
            volumes::update::on_read(state, read, effects);
            free_space::update::start_if_waiting(state, effects);
        }
        Event::Files { dir, name, files } => volumes::update::on_files(state, dir, name, files),
        Event::FreeOffer(offer) => free_space::update::on_offer(state, offer, effects),
        Event::Kept(items) => undo::show_applied_plans(state, items, effects),
        Event::Boot(report) => startup::on_report(state, *report, effects),
        Event::PastBoots(history) => state.world.past_startups = Some(*history),
        Event::Cluster(facts) => {
            check::on_cluster_sample(state, &facts, effects);
            replicas::update::on_sample(state, *facts);
        }
        Event::HiddenTopics(hidden) => state.world.cluster.hidden = hidden,
        Event::ClusterLost { cause, at } => {
            check::on_cluster_lost(state, &cause, effects);
            replicas::update::on_lost(state, cause, at);
        }
        Event::StoredReplicas(stored) => replicas::update::on_stored(state, stored),
        Event::ControllerFound => state.world.logs.node_kind = NodeKind::Controller(None),
        Event::ControllerSampled(sample) => state.world.logs.node_kind = NodeKind::Controller(Some(sample)),
        Event::KafkaLog(read) => kafka_log::update::on_read(state, read),
        Event::Mirror(read) => mirror::update::on_read(state, read),
        Event::Notice { level, text } => notify(state, effects, level, &text),
        Event::RecheckDue => check::on_recheck_due(state),
        Event::CheckStarted => check::on_started(state),
        Event::CheckScanStarted(at) => check::on_scan_started(state, at),
        Event::CheckScanned(plan) => check::on_scanned(state, &plan, effects),
        Event::CheckStopped => check::on_stopped(state, effects),
        Event::CheckFailed(cause) => check::on_failed(state, cause, effects),
        Event::Report(report, advice) => check::on_report(state, report, advice, effects),
        Event::Diagnosed(found) => check::on_diagnosed(state, found, effects),
        Event::Sampled(new) => sample::on_sample(state, new),
        Event::Lifecycle(seen) => state.world.logs.on_lifecycle(seen),
        Event::StartupChecked(check) => state.world.logs.check.startup = Some(check),
        Event::ProjectionBegun => volumes::update::on_walk_begun(state),
        Event::VolumesPast(past) => volumes::update::on_past(state, past),
        Event::Pressures(all) => state.view.volumes.loads.on_walked(&all),
        Event::RowClicked { pane, index, name } => keys::on_row_clicked(state, pane, index, &name, effects),
        Event::HostChanged => {
            state.view.segments.last_read.is_outdated = true;
            volumes::update::read(state, effects);
        }
        Event::SpaceFreed(bytes) => {
            if let Some(work) = &mut state.world.work {
                work.freed = Some(bytes);
            }
        }
        Event::GateStarted => state.world.logs.check.is_at_gate = true,
        Event::PlanFacts(facts) => dialogs.facts = Some(facts),
        Event::PlanProgress { done, total } => dialogs.progress = Some((done, total)),
        Event::PlanRefused(refused) => overlays::on_refused(state, refused, effects),
        Event::AppliedTitles(titles) => dialogs.applied_titles = titles,
        Event::UndoOrder(order) => dialogs.undo_first = order,
        Event::ChangePlanned(checked) => plan::update::show_admin_plan(state, &checked, effects),
        Event::ChangeNotPlanned(cause) => plan::update::on_plan_failed(state, &cause, effects),
        Event::ChangeEnded { hash, result } => on_change_ended(state, &hash, result, effects),
        Event::Route(event) => route::run::on_event(state, event, effects),
        Event::ChangeFreed(freeing, brokers) => plan::update::on_freed(state, *freeing, brokers, effects),
        Event::ChangesListed(changes) => plan::update::on_active_changes(state, changes),
        Event::Checklist(request, lines) => mirror::update::show_checklist(state, &request, lines),
        Event::Service(event) => service::update::on_service(state, event, effects),
        Event::Answered(answer) => operations::on_answer(state, answer),
        Event::CleanupCandidates(candidates) => free_space::update::on_candidates(state, candidates),
        Event::ManualRemedies(offer) => free_space::update::on_manual_remedies(state, *offer),
        Event::FreeFacts(facts) => free_space::update::on_facts(state, *facts, effects),
        Event::BackupPlace(place) => state.view.segments.backup_place = Some(place),
        Event::FormAnswered(submission, result) => overlays::on_form_result(state, submission, *result, effects),
        Event::StoredUsage(samples) => volumes::update::on_stored_usage(state, samples),
        Event::SpaceMeasured { at, dirs } => volumes::update::on_space(state, at, &dirs),
        Event::Reclaimable(bytes) => volumes::update::on_reclaimable(state, bytes),
        event => {
            work::on_event(state, event, effects);
            recovery::update::read_bytes(state, effects);
        }
    }
}

fn on_action(state: &mut State, action: Action, at: Timestamp, effects: &mut Effects) {
    state.now = at;
    state.session.on_key(at);
    // A key refers to the rows in their current order.
    state.refresh();
    check::on_action(state, &action);
    expire_notice(state);
    if let Some(action) = overlays::on_action(state, action, effects) {
        keys::dispatch(state, action, effects);
    }
}

fn on_change_ended(state: &mut State, hash: &str, result: Result<Vec<ResultLine>, String>, effects: &mut Effects) {
    let failure = result.as_ref().err().cloned();
    plan::update::on_applied(state, hash, result, effects);
    route::run::on_applied(state, hash, failure.as_deref(), effects);
}

fn on_found(state: &mut State, choices: Vec<BrokerChoice>, effects: &mut Effects) {
    let several = choices.len() > 1;
    state.world.choices = choices;
    if several {
        state.view.overlays.push(Overlay::Chooser { cursor: 0 });
    } else {
        effects.push(Effect::OpenBroker(0));
    }
}

fn on_listed(state: &mut State, listing: &[LogDirOverview], effects: &mut Effects) {
    state.world.logs.on_listed(listing);
    state.world.listed = Some(state.now);
    state.world.list_error = None;
    sample::join_rows(state);
    volumes::update::read_if_missing(state, effects);
    segments::update::on_listed(state, effects);
}

fn on_bytes(state: &mut State, log: LogId, view: BytesView) {
    if let Some(detail) = &mut state.view.detail
        && detail.log == log
        && detail.asked.as_ref().is_some_and(|(file, at)| *file == view.file && *at == view.position)
    {
        detail.bytes = Some(view);
    }
}

/// Checks whether the cluster must be polled. The verdict depends on it in every pane.
fn watches_cluster(state: &State) -> bool {
    let world = &state.world;
    shows_cluster(state) || world.is_broker_running() || world.broker.is_some() && world.logs.has_check()
}

/// Advances the clock, and expires write mode and the notice.
fn on_tick(state: &mut State, now: Timestamp, effects: &mut Effects) {
    state.now = now;
    if state.session.on_tick(now) {
        let text = "The session is read-only again after 10 minutes without a key press.";
        notify(state, effects, NoticeLevel::Note, text);
    }
    free_space::update::start_if_waiting(state, effects);
    volumes::update::on_tick(state, now, effects);
    retention::update::drop_stale_form(state);
    check::follow_crash_loop(state, effects);
    route::run::advance(state, effects);
    segments::update::on_tick(state, now, effects);
    // While the broker is stopped, the notice with a job's result stays until the next key press.
    let world = &state.world;
    let notice = state.view.notice.as_ref();
    let is_result = notice.zip(world.ended.as_ref()).is_some_and(|(notice, job)| notice.at == job.at);
    if !is_result || !world.is_broker_down() {
        expire_notice(state);
    }
}
