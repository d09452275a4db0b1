//! Performs the I/O that `update` asks for, mostly by starting a thread whose result returns as an event.
//!
//! The *gate* checks a confirmed plan against the disk before its job starts. The *broker's login* is the credentials
//! that the broker uses for its peers, which the session can use too. `candidates` are the brokers found on this host.

use std::path::PathBuf;
use std::sync::Arc;

use super::Dashboard;
use super::workers::admin::{
    apply_change, make_checklist, plan_balance, plan_change, plan_failover, send_active_changes,
};
use super::workers::bytes::read_bytes;
use super::workers::cluster::ClusterWatch;
use super::workers::inspect::{InspectionPurpose, OpenedBroker, with_current_time};
use super::workers::kafka_log::KafkaLogWatch;
use super::workers::log_view;
use super::workers::message::{Message, error_text};
use super::workers::planning::{SpaceToFree, offer_cleanup};
use super::workers::retention::read_retention;
use super::workers::undo::send_backups;
use super::workers::volumes::{list_files, read_volumes, spawn_space_measurement};
use super::workers::work::{RunningGate, WatchedJob, job_work_kind};
use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::route::state::RouteEffect;
use crate::dashboard::kit::view::canvas::to_text;
use crate::dashboard::query::Query;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::session::BrokerLogin;
use crate::disk::files;
use crate::engine::Confirmed;
use crate::host::connection::{broker_login_name, login_offer, uses_broker_login};
use crate::host::ports::is_dedicated_controller;
use crate::ops::clock::now;
use crate::ops::mirror::read_mirror;
use crate::ops::offline;
use crate::ops::recording::Recorder;
use crate::present::recording::Fact;
use crate::present::text::sentence;
use crate::settings::{broker_login, broker_login_ban};
use crate::terms::broker_login::LoginOffer;

const NO_OPEN_BROKER: &str = "no broker is open";

impl Effect {
    /// Checks whether the effect prepares a change. The session then switches to another state dir if its own is full
    /// or read-only.
    fn leads_to_change(&self) -> bool {
        matches!(
            self,
            Self::Plan(_)
                | Self::Submit(_)
                | Self::PlanChange(_)
                | Self::Route(
                    RouteEffect::StoreLimits(_) | RouteEffect::SaveRun(Some(_)) | RouteEffect::PlanOffline(..)
                )
                | Self::PlanBalance { .. }
                | Self::PlanFailover(_)
                | Self::Query(Query::PrepareService(..))
        )
    }
}

impl Dashboard {
    /// Runs one effect. Its result returns as a message or as an event.
    pub(super) fn run_effect(&mut self, effect: Effect) {
        if self.replay.is_some() && !affects_only_screen(&effect) {
            return;
        }
        if effect.leads_to_change() {
            self.leave_unusable_state_dir();
        }
        let context = &self.context;
        let messages = &self.messages;
        let candidate = || self.chosen_candidate().cloned();
        match effect {
            Effect::OpenBroker(index) => {
                self.chosen_index = index;
                if self.candidates.get(index).is_some_and(|node| is_dedicated_controller(&node.broker)) {
                    self.apply_event(Event::ControllerFound);
                }
                self.show_unfinished_run();
                self.find_broker_login();
                self.start_inspection(InspectionPurpose::First);
                send_active_changes(&self.context, &self.messages);
            }
            Effect::ListLogDirs => {
                let has_ended = self.job.take_if(|job| !job.is_running()).is_some();
                self.start_inspection(if has_ended { InspectionPurpose::AfterJob } else { InspectionPurpose::Again });
            }
            Effect::ReadRetention => self.read_retention(),
            Effect::ReadVolumes => self.read_volumes(),
            Effect::MeasureFreeSpace => spawn_space_measurement(context, self.state.world.volumes.as_deref(), messages),
            Effect::ListFiles { dir, name } => list_files(self.state.world.volumes.as_deref(), dir, name, messages),
            Effect::OfferCleanup { dir, target } => self.offer_cleanup(dir, target),
            Effect::Plan(request) => self.request_plan(request),
            Effect::Verify(scope) => self.request_verify(scope),
            Effect::Preflight => self.request_check(),
            Effect::ListAppliedPlans => send_backups(&self.context, &self.messages),
            Effect::CancelPlan => self.cancel_plan(),
            Effect::Apply { plan_hash } => self.apply_plan(plan_hash),
            Effect::StopJob { .. } => {
                let stopped = self.job.as_ref().map(WatchedJob::stop);
                if let Some(Err(error)) = stopped {
                    self.notify(NoticeLevel::Error, error.sentence());
                }
            }
            Effect::ReadBytes { log, file, position } => {
                self.messages.spawn_event(move || Event::BytesRead { log, view: read_bytes(file, position) });
            }
            Effect::WatchCluster(is_watching) => self.watch_cluster(is_watching),
            Effect::PollCluster => {
                if let Some(cluster) = &self.cluster {
                    cluster.sample_now();
                }
            }
            Effect::PlanBalance { broker, throttle } => plan_balance(context, candidate(), broker, throttle, messages),
            Effect::PlanChange(request) => plan_change(context, candidate(), request, messages),
            Effect::PlanFailover(request) => plan_failover(context, request, messages),
            Effect::ApplyChange { hash, folder, is_lasting } => {
                apply_change(context, candidate(), hash, folder, is_lasting, messages);
            }
            Effect::MakeChecklist(request) => make_checklist(context, self.host.as_deref(), request, messages),
            Effect::UseKafkaVersion(version) => self.use_kafka_version(version),
            Effect::Query(query) => self.answer_query(query),
            Effect::ReadMirror => self.read_mirror(),
            Effect::Submit(submission) => self.submit_form(submission),
            Effect::CancelSubmission => self.form_worker = None,
            Effect::Route(task) => self.run_route_task(task),
            Effect::FollowKafkaLog(is_open) => {
                self.kafka_log = is_open.then(|| KafkaLogWatch::start(&self.messages));
                self.find_kafka_log();
            }
            Effect::SaveScreen => self.save_screen(),
            Effect::ToggleRecording { file, initial_facts } => self.toggle_recording(file, initial_facts),
            Effect::DiscardTypeAhead => self.flags.discards_input = true,
            Effect::Log { source: target, level, text } => log_view::log(target, level, &text),
            Effect::Quit => self.flags.quit = true,
        }
    }

    /// Has the open page of Kafka's log look for the log of the broker as it was last inspected.
    pub(super) fn find_kafka_log(&self) {
        if let (Some(watch), Some(host)) = (&self.kafka_log, &self.host) {
            watch.follow(host);
        }
    }

    pub(super) fn watch_cluster(&mut self, is_watching: bool) {
        let candidate = self.chosen_candidate().cloned();
        let start = || ClusterWatch::start(&self.context, candidate, self.host.as_deref(), &self.messages);
        self.cluster.get_or_insert_with(start).set_watching(is_watching);
    }

    /// Reads the MirrorMaker 2 sources that were named, or else this broker's log dirs, in a thread.
    fn read_mirror(&self) {
        let dirs = self.host.as_ref().map(|host| host.log_dirs.clone());
        let context = with_current_time(&self.context);
        self.messages.spawn_event(move || {
            let read = read_mirror(&context, dirs.as_deref().unwrap_or_default());
            let read = read.map_err(|error| error.in_one_line());
            Event::MirrorRead(read.map(Arc::new))
        });
    }

    pub(super) fn notify(&mut self, level: NoticeLevel, text: String) {
        self.apply_event(Event::Notice { level, text });
    }

    /// Returns the open broker for a thread. With `shares_snapshot`, the thread may reuse what was read from the disk.
    pub(super) fn opened_broker(&self, shares_snapshot: bool) -> Option<OpenedBroker> {
        Some(OpenedBroker { host: self.host.clone()?, shares_snapshot })
    }

    fn read_retention(&mut self) {
        // Only the first read reuses what the inspection has read. A later one must see the disk again.
        let Some(host) = self.opened_broker(self.state.world.retention.is_none()) else {
            return self.apply_event(Event::RetentionRead(Err(NO_OPEN_BROKER.to_owned())));
        };
        let world = &self.state.world;
        // The earlier facts can be reused only while samples of the running broker keep them current.
        let earlier = if world.logs.sample.is_some() { world.retention.clone() } else { None };
        read_retention(&self.context, host, earlier, &self.messages);
    }

    fn read_volumes(&mut self) {
        let Some(host) = self.opened_broker(self.state.world.volumes.is_none()) else {
            return self.apply_event(Event::VolumesMeasured(Err(NO_OPEN_BROKER.to_owned())));
        };
        read_volumes(&self.context, host, &self.log_dir_failures, &self.messages);
    }

    fn offer_cleanup(&mut self, dir: PathBuf, target: u64) {
        let Some(host) = self.opened_broker(self.is_snapshot_current()) else {
            return self.apply_event(Event::FreeOffer(Err(NO_OPEN_BROKER.to_owned())));
        };
        let top = self.state.view.top_overlay();
        let is_from_operator =
            matches!(top, Some(Overlay::FreeSpace(form)) if form.is_amount_given && form.target_bytes.is_some());
        offer_cleanup(&self.context, host, dir, SpaceToFree { bytes: target, is_from_operator }, &self.messages);
    }

    /// Asks the gate and starts the job, in a thread: the gate reads the disk and waits for other brokers.
    fn apply_plan(&mut self, hash: String) {
        let shown = self.state.world.plan.as_ref().filter(|shown| shown.hash == hash);
        // Only the plan on screen is applied, and only while no other gate is running.
        let (Some(shown), Some(host), None) = (shown, self.host.clone(), &self.gate) else {
            return self.apply_event(Event::ApplyFailed("A newer plan replaced this one.".to_owned()));
        };
        let context = Arc::clone(&self.context);
        let plan = Arc::clone(&shown.plan);
        let plan_hash = hash.clone();
        self.abandon_inspection();
        self.stop_check();
        let thread = std::thread::spawn(move || {
            // `false`: this is no `--yes-to-all`, because the operator has confirmed the plan.
            let token = offline::gate::pass(&context, &host, (&plan, &plan_hash), false);
            offline::start_job(&context, token.map_err(|refusal| refusal.error)?, Confirmed::Typed)
        });
        self.gate = Some(RunningGate { hash, thread });
        self.apply_event(Event::GateStarted);
    }

    /// Waits for the gate, and follows the job that it has started.
    pub(super) fn finish_gate(&mut self) {
        let Some(RunningGate { hash, thread }) = self.gate.take() else {
            return;
        };
        match thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)) {
            Ok(job) => {
                let kind = job_work_kind(job.id(), &hash);
                self.job = Some(WatchedJob::new(job));
                self.apply_event(Event::WorkStarted { kind, at: now() });
            }
            Err(error) => {
                self.apply_event(Event::ApplyFailed(error_text(&error)));
                // The gate passed this plan before, so the host has changed, and the next step may have too.
                self.start_inspection(InspectionPurpose::Again);
            }
        }
    }

    /// Begins a recording with the `first_facts`, which the screen already has, or ends the recording that runs.
    pub(super) fn toggle_recording(&mut self, file: Option<PathBuf>, first_facts: Vec<Fact>) {
        if let Some(recorder) = self.recorder.take() {
            let text = format!("Saved the recording {}.", recorder.path().display());
            return self.notify(NoticeLevel::Note, text);
        }
        let Some(file) = file.or_else(|| self.new_state_file("recordings", "jsonl")) else {
            let text = "Cannot record: no state dir is writable. Name a file with :record FILE.";
            return self.notify(NoticeLevel::Warn, text.to_owned());
        };
        match Recorder::create(&file, &self.context.host_name, now(), &self.configured_log_dirs()) {
            Ok(recorder) => {
                let text = format!("Recording to {}. Type :record to stop.", recorder.path().display());
                self.recorder = Some(recorder);
                for fact in first_facts {
                    self.record_fact(fact);
                }
                self.notify(NoticeLevel::Note, text);
            }
            Err(error) => self.notify(NoticeLevel::Warn, error.to_string()),
        }
    }

    pub(super) fn record_event(&mut self, event: &Event) {
        if self.recorder.is_some()
            && let Some(fact) = Fact::of_event(event)
        {
            self.record_fact(fact);
        }
    }

    fn record_fact(&mut self, fact: Fact) {
        let written = self.recorder.as_mut().map(|recorder| recorder.record(now(), fact));
        if let Some(Err(error)) = written {
            self.recorder = None;
            self.notify(NoticeLevel::Error, format!("The recording stopped: {error}"));
        }
    }

    fn save_screen(&mut self) {
        let Some(path) = self.new_state_file("screens", "txt") else {
            return self.notify(NoticeLevel::Warn, "Cannot save the screen: no state dir is writable.".to_owned());
        };
        let name = path.display();
        match files::write(&path, to_text(&self.last_frame)) {
            Ok(()) => self.notify(NoticeLevel::Note, format!("Saved the screen as {name}.")),
            Err(error) => self.notify(NoticeLevel::Warn, format!("Cannot save the screen as {name}: {error}")),
        }
    }

    /// Returns a new file's name in the state dir; never one in a log dir.
    fn new_state_file(&self, folder: &str, extension: &str) -> Option<PathBuf> {
        let dir = self.context.settings.state_dir.as_ref()?.value.join(folder);
        files::create_dir_all(&dir, 0o777).ok()?;
        let time: String = now().rfc3339().chars().filter(char::is_ascii_alphanumeric).collect();
        Some(dir.join(format!("{time}.{extension}")))
    }

    /// Finds out whether the opened broker's login would help this session, and reads it if the session asked for it.
    fn find_broker_login(&mut self) {
        let Some(node) = self.chosen_candidate() else {
            return;
        };
        self.state.view.broker_login = BrokerLogin::Unused(login_offer(&self.context, node));
        if uses_broker_login(&self.context) {
            self.read_broker_login();
        }
    }

    /// Switches to the broker's login because the operator has asked for it, or says why that is not possible.
    pub(super) fn use_broker_login(&mut self) {
        let refusal = match &self.state.view.broker_login {
            BrokerLogin::Unused(LoginOffer::Connection | LoginOffer::Permissions) => return self.read_broker_login(),
            BrokerLogin::InUse(name) => format!("This session uses the broker's login already, as {name}."),
            BrokerLogin::Unused(LoginOffer::Nothing) if uses_broker_login(&self.context) => {
                return self.read_broker_login();
            }
            BrokerLogin::Unused(LoginOffer::Nothing) => match (broker_login_ban(), &self.context.command_config) {
                (Some(ban), _) => sentence(&ban),
                (None, Some(file)) => format!("This session uses the login in {}.", file.display()),
                (None, None) => "This broker is not known to need a login for its peers.".to_owned(),
            },
        };
        self.notify(NoticeLevel::Warn, refusal);
    }

    /// Reads the login in a thread, because opening a key store takes time.
    fn read_broker_login(&self) {
        let Some(node) = self.chosen_candidate().cloned() else {
            return;
        };
        let context = Arc::clone(&self.context);
        self.messages.spawn(move |messages| {
            let identity = broker_login_name(&context, &node).map_err(|error| error_text(&error));
            messages.send(Message::BrokerLogin(identity));
        });
    }

    pub(super) fn on_broker_login(&mut self, identity: Result<Option<String>, String>) {
        let name = match identity {
            Ok(Some(name)) => name,
            Ok(None) => return,
            Err(text) => return self.notify(NoticeLevel::Error, text),
        };
        self.notify(NoticeLevel::Note, format!("This session connects with the broker's login, as {name}."));
        self.state.view.broker_login = BrokerLogin::InUse(name);
        // If the session has not asked for the login yet, `request` switches the whole process to it.
        if uses_broker_login(&self.context) {
            return;
        }
        broker_login::request();
        // Everything that has asked the cluster without a login asks again. A `due` of `None` means at once.
        if let Some(anonymous) = self.cluster.take() {
            let is_watching = anonymous.is_watching();
            drop(anonymous);
            self.watch_cluster(is_watching);
        }
        self.polls.diagnosis.due = None;
        self.stop_check();
        self.start_inspection(InspectionPurpose::Again);
        self.apply_event(Event::HostChanged);
    }
}

/// Checks whether an effect concerns only the screen, so that it also works in a replay.
fn affects_only_screen(effect: &Effect) -> bool {
    matches!(
        effect,
        Effect::Query(Query::CopyToClipboard(_))
            | Effect::SaveScreen
            | Effect::DiscardTypeAhead
            | Effect::Log { .. }
            | Effect::Quit
    )
}
