//! The entry point for all changes of the dashboard's state. It passes each event to the pane or the form that handles
//! it, and does no I/O: it returns effects, which the event loop in `run` performs. The *check* is the automatic
//! `krescue preflight`, a *walk* measures the files of all log dirs, and the *gate* compares a confirmed plan with the
//! disk. The *route* lists the steps to a serving broker.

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
/// Thousands of events may arrive between two frames, so rows are sorted by [`State::refresh_tables`] only.
pub fn handle(state: &mut State, event: Event) -> Vec<Effect> {
    let mut effects = Effects::new();
    let was_watching = watches_cluster(state);
    dispatch(state, event, &mut effects);
    while let Some(action) = state.view.queued_action.take() {
        keys::dispatch_action(state, action, &mut effects);
    }
    // These react to the new state, whichever event has caused it.
    records::update::close_if_pane_changed(state, &mut effects);
    kafka_log::update::close_or_unfreeze(state, &mut effects);
    overlays::clean_up_closed_dialogs(state, &mut effects);
    let is_watching = watches_cluster(state);
    if is_watching != was_watching {
        effects.push(Effect::WatchCluster(is_watching));
    }
    effects
}

fn dispatch(state: &mut State, event: Event, effects: &mut Effects) {
    let dialogs = &mut state.view.dialogs;
    match event {
        Event::Action { action, at } => on_key_action(state, action, at, effects),
        Event::Tick(now) => on_tick(state, now, effects),
        Event::BrokersFound(choices) => on_brokers_found(state, choices, effects),
        Event::BrokerOpened(broker) => check::on_broker_opened(state, *broker, effects),
        Event::BrokerUnchanged(at) => {
            if let Some(broker) = &mut state.world.broker {
                broker.at = at;
            }
        }
        Event::LogDirsListed(listing) => on_listed(state, &listing, effects),
        Event::ListFailed(cause) => {
            notify(state, effects, NoticeLevel::Error, &cause);
            state.world.list_error = Some(cause);
        }
        Event::BytesRead { log, view } => on_bytes(state, log, view),
        Event::RetentionRead(read) => segments::update::on_facts_read(state, read, effects),
        Event::VolumesMeasured(read) => {
            volumes::update::on_walk_result(state, read, effects);
            free_space::update::request_offer_if_waiting(state, effects);
        }
        Event::FilesListed { dir, name, files } => volumes::update::on_files_listed(state, dir, name, files),
        Event::FreeOffer(offer) => free_space::update::on_offer(state, offer, effects),
        Event::AppliedPlansListed(items) => undo::show_applied_plans(state, items, effects),
        Event::StartupSampled(report) => startup::on_report(state, *report, effects),
        Event::PastStartups(history) => state.world.past_startups = Some(*history),
        Event::ClusterSampled(facts) => {
            check::on_cluster_sample(state, &facts, effects);
            replicas::update::on_sample(state, *facts);
        }
        Event::HiddenTopics(hidden) => state.world.cluster.hidden_topics = hidden,
        Event::ClusterLost { cause, at } => {
            check::on_cluster_lost(state, &cause, effects);
            replicas::update::on_unreachable(state, cause, at);
        }
        Event::StoredReplicas(stored) => replicas::update::on_disk_facts(state, stored),
        Event::ControllerFound => state.world.logs.node_kind = NodeKind::Controller(None),
        Event::ControllerSampled(sample) => state.world.logs.node_kind = NodeKind::Controller(Some(sample)),
        Event::KafkaLog(read) => kafka_log::update::on_read(state, read),
        Event::MirrorRead(read) => mirror::update::on_read(state, read),
        Event::Notice { level, text } => notify(state, effects, level, &text),
        Event::RecheckDue => check::on_recheck_due(state),
        Event::CheckStarted => check::on_started(state),
        Event::CheckScanStarted(at) => check::on_scan_started(state, at),
        Event::CheckScanned(plan) => check::on_scanned(state, &plan, effects),
        Event::CheckStopped => check::on_stopped(state, effects),
        Event::CheckFailed(cause) => check::on_failed(state, cause, effects),
        Event::CheckReported(report, advice) => check::on_report(state, report, advice, effects),
        Event::Diagnosed(found) => check::on_diagnosed(state, found, effects),
        Event::HostSampled(new) => sample::on_sample(state, new),
        Event::Lifecycle(lifecycle) => state.world.logs.on_lifecycle(lifecycle),
        Event::StartupChecked(check) => state.world.logs.check.startup_check = Some(check),
        Event::WalkBegun => volumes::update::on_walk_begun(state),
        Event::VolumeHistory(past) => volumes::update::on_past_growth(state, past),
        Event::WalkEnded(all) => state.view.volumes.projections.on_walked(&all),
        Event::RowClicked { pane, index, name } => keys::on_row_clicked(state, pane, index, &name, effects),
        Event::HostChanged => {
            state.view.segments.last_read.is_outdated = true;
            volumes::update::start_walk(state, effects);
        }
        Event::SpaceFreed(bytes) => {
            if let Some(work) = &mut state.world.work {
                work.freed_bytes = Some(bytes);
            }
        }
        Event::GateStarted => state.world.logs.check.is_at_gate = true,
        Event::PlanFacts(facts) => dialogs.plan_facts = Some(facts),
        Event::PlanProgress { done, total } => dialogs.request_progress = Some((done, total)),
        Event::PlanRefused(refused) => overlays::on_plan_refused(state, refused, effects),
        Event::AppliedTitles(titles) => dialogs.applied_titles = titles,
        Event::UndoOrder(order) => dialogs.undo_blockers = order,
        Event::ChangePlanned(checked) => plan::update::show_admin_plan(state, &checked, effects),
        Event::ChangeNotPlanned(cause) => plan::update::on_admin_plan_failed(state, &cause, effects),
        Event::ChangeEnded { hash, result } => on_change_ended(state, &hash, result, effects),
        Event::Route(event) => route::run::on_event(state, event, effects),
        Event::ChangeFreed(freeing, brokers) => plan::update::on_freed(state, *freeing, brokers, effects),
        Event::ChangesListed(changes) => plan::update::on_active_changes(state, changes),
        Event::FailoverChecklist(request, lines) => mirror::update::show_checklist(state, &request, lines),
        Event::Service(event) => service::update::on_event(state, event, effects),
        Event::QueryAnswered(answer) => operations::on_query_answer(state, answer),
        Event::CleanupCandidates(candidates) => free_space::update::on_candidates(state, candidates),
        Event::ManualRemedies(offer) => free_space::update::on_manual_remedies(state, *offer),
        Event::FreeSpaceFacts(facts) => free_space::update::on_facts(state, *facts, effects),
        Event::BackupVolume(place) => state.view.segments.backup_volume = Some(place),
        Event::FormAnswered(submission, result) => overlays::on_form_result(state, submission, *result, effects),
        Event::StoredUsage(samples) => volumes::update::on_stored_usage(state, samples),
        Event::SpaceMeasured { at, dirs } => volumes::update::on_space_sample(state, at, &dirs),
        Event::Reclaimable(bytes) => volumes::update::on_reclaimable(state, bytes),
        // The remaining events are those of scans, plans and jobs.
        event => {
            work::on_event(state, event, effects);
            recovery::update::request_selected_bytes(state, effects);
        }
    }
}

/// Handles a key or a typed command. An open dialog gets it first.
fn on_key_action(state: &mut State, action: Action, at: Timestamp, effects: &mut Effects) {
    state.now = at;
    state.session.on_key(at);
    // A key refers to the rows in their current order.
    state.refresh_tables();
    check::dismiss_failures_on_refresh(state, &action);
    expire_notice(state);
    if let Some(action) = overlays::offer_to_top_dialog(state, action, effects) {
        keys::dispatch_action(state, action, effects);
    }
}

fn on_change_ended(state: &mut State, hash: &str, result: Result<Vec<ResultLine>, String>, effects: &mut Effects) {
    let failure = result.as_ref().err().cloned();
    plan::update::on_admin_plan_applied(state, hash, result, effects);
    route::run::on_plan_ended(state, hash, failure.as_deref(), effects);
}

fn on_brokers_found(state: &mut State, choices: Vec<BrokerChoice>, effects: &mut Effects) {
    let has_several = choices.len() > 1;
    state.world.found_brokers = choices;
    if has_several {
        state.view.overlays.push(Overlay::BrokerChooser { cursor: 0 });
    } else {
        effects.push(Effect::OpenBroker(0));
    }
}

fn on_listed(state: &mut State, listing: &[LogDirOverview], effects: &mut Effects) {
    state.world.logs.on_listed(listing);
    state.world.listed_at = Some(state.now);
    state.world.list_error = None;
    sample::apply_to_rows(state);
    volumes::update::walk_if_missing(state, effects);
    segments::update::on_listed(state, effects);
}

/// Shows the bytes that were read for the open partition, unless the operator has moved to another position.
fn on_bytes(state: &mut State, log: LogId, view: BytesView) {
    if let Some(detail) = &mut state.view.partition_detail
        && detail.row_id == log
        && detail.requested_position.as_ref().is_some_and(|(file, at)| *file == view.file && *at == view.position)
    {
        detail.bytes = Some(view);
    }
}

/// Checks whether the cluster must be polled. The verdict depends on it in every pane. A recording has no check.
fn watches_cluster(state: &State) -> bool {
    let world = &state.world;
    shows_cluster(state) || world.is_broker_running() || world.broker.is_some() && world.logs.has_check()
}

/// Advances the clock, runs the periodic work of the panes and forms, and expires write mode and the notice.
fn on_tick(state: &mut State, now: Timestamp, effects: &mut Effects) {
    state.now = now;
    if state.session.expire_write_mode(now) {
        let text = "The session is read-only again after 10 minutes without a key press.";
        notify(state, effects, NoticeLevel::Note, text);
    }
    free_space::update::request_offer_if_waiting(state, effects);
    volumes::update::on_tick(state, now, effects);
    retention::update::drop_stale_form(state);
    check::update_crash_loop(state, effects);
    route::run::advance(state, effects);
    segments::update::on_tick(state, now, effects);
    // While the broker is stopped, the notice with a job's result stays until the next key press.
    let world = &state.world;
    let notice = state.view.notice.as_ref();
    let is_job_result = notice.zip(world.finished_job.as_ref()).is_some_and(|(notice, job)| notice.at == job.at);
    let is_kept = is_job_result && world.is_broker_down();
    if !is_kept {
        expire_notice(state);
    }
}
