//! Sessions over the crashed demo broker, in which payments-1 has a corrupt batch at offset 333.

use std::path::Path;
use std::sync::{Arc, LazyLock};

use super::event_loop::EventLoop;
use super::facts::NOW;
use super::session::{SIZES, Session};
use crate::check::report::ReportStage;
use crate::dashboard::action::PaneId;
use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::dashboard::run::workers::message::{CheckMessage, Message};
use crate::dashboard::state::State;
use crate::dashboard::state::view::PendingAction;
use crate::metadata::LogConfig;
use crate::plan::retention::{BrokerRules, RetentionLimits};
use crate::plan::{HandOver, OnLoss, parse_partition};
use crate::present::offline::request::{RecoverRequest, Request};

/// A session after the check, with the event loop that answers its requests.
pub(super) struct DrivenSession {
    pub(super) session: Session,
    event_loop: EventLoop,
}

impl DrivenSession {
    pub(super) fn crashed() -> Self {
        Self::new(|_| ())
    }

    /// Calls `damage` with each log dir first.
    pub(super) fn new(damage: impl Fn(&Path)) -> Self {
        let mut event_loop = EventLoop::open(|folder| {
            damage(&folder.join("data1"));
            damage(&folder.join("data2"));
        });
        event_loop.run_filtered(
            |state| state.world.logs.report().is_some_and(|report| report.stage == ReportStage::Complete),
            make_repeatable,
        );
        let mut session = Session::new();
        session.state.clone_from(&event_loop.dashboard.state);
        session.state.view.pane = PaneId::Overview;
        Self { session, event_loop }
    }

    /// Reads the facts of the Segments pane. The broker has no configuration, so each topic gets Kafka's default retention.
    pub(super) fn with_segments(mut self) -> Self {
        self.event_loop.dashboard.run_effect(Effect::ReadRetention);
        self.event_loop.run_until(|world| world.retention.is_some());
        let mut facts = self.event_loop.dashboard.state.world.retention.clone().unwrap();
        for log in &mut Arc::make_mut(&mut facts).host.logs {
            log.limits =
                RetentionLimits::of(&log.facts.topic_partition.topic, &LogConfig::default(), BrokerRules::default());
        }
        self.session.event(Event::RetentionRead(Ok(facts)));
        self
    }

    /// Presses keys, and waits for the answers to what they request.
    pub(super) fn press(&mut self, keys: &str) {
        self.session.type_keys(keys);
        let mut effects = self.session.take();
        effects.retain(|effect| {
            matches!(
                effect,
                Effect::Submit(_)
                    | Effect::CancelSubmission
                    | Effect::Plan(_)
                    | Effect::Verify(_)
                    | Effect::ReadBytes { .. }
            )
        });
        self.run(effects, |State { view, .. }| {
            let has_bytes = view
                .partition_detail
                .as_ref()
                .is_none_or(|detail| detail.requested_position.is_none() || detail.bytes.is_some());
            has_bytes && view.dialogs.pending_request.is_none() && view.pending == PendingAction::Nothing
        });
    }

    fn run(&mut self, effects: Vec<Effect>, is_done: impl Fn(&State) -> bool) {
        let state = &mut self.session.state;
        let event_loop = &mut self.event_loop;
        std::mem::swap(state, &mut event_loop.dashboard.state);
        for effect in effects {
            event_loop.dashboard.run_effect(effect);
        }
        event_loop.run_filtered(is_done, make_repeatable);
        std::mem::swap(state, &mut event_loop.dashboard.state);
        // A plan for a given time is never stored. These sessions confirm plans, but apply none.
        if let Some(shown) = &mut state.world.plan {
            shown.why_not_stored = None;
        }
    }

    /// Returns the state with the plan for `partition`, or else for the whole broker.
    fn planned(&mut self, partition: Option<&str>, on_loss: OnLoss) -> State {
        let before = self.session.state.clone();
        let mut recovery = RecoverRequest::default();
        if let Some(name) = partition {
            let partition = parse_partition(name).unwrap();
            if on_loss != OnLoss::Ask {
                recovery.decisions.push((partition.clone(), on_loss));
            }
            recovery.partitions.push(partition);
        }
        let request = Request::Recover(recovery.with_preferred_hand_over(HandOver::Verify));
        self.event_loop.dashboard.start_planning(request);
        self.run(Vec::new(), |state| state.world.plan.is_some());
        std::mem::replace(&mut self.session.state, before)
    }

    /// Returns the line of the screen that contains `text`.
    pub(super) fn line(&mut self, text: &str) -> String {
        let screen = self.session.screen(120, 32);
        let line = screen.lines().find(|line| line.contains(text));
        line.unwrap_or_else(|| panic!("{text}\n{screen}")).to_owned()
    }
}

/// Takes the wall clock out of a message. Rejects what the other panes measure on this machine.
fn make_repeatable(state: &mut State, message: &mut Message) -> bool {
    match message {
        Message::Inspection(_, message) => return make_repeatable(state, message),
        Message::Check(_, CheckMessage::Progress(events)) => {
            for event in events {
                if let (Event::Progress { at, .. }, Some(work)) = (event, &mut state.world.work) {
                    (*at, work.started_at, work.updated_at) = (NOW, NOW, NOW);
                }
            }
        }
        Message::Event(event) => match event {
            Event::BrokerOpened(broker) => broker.at = state.now,
            Event::Planned { at, .. } => *at = state.now,
            Event::PlanFailed(cause) => panic!("{cause}"),
            Event::VolumesMeasured(_)
            | Event::StoredUsage(_)
            | Event::SpaceMeasured { .. }
            | Event::Reclaimable(_)
            | Event::RetentionRead(_)
            | Event::BackupVolume(_)
            | Event::ClusterLost { .. }
            | Event::StoredReplicas(_)
            | Event::WalkEnded(_) => return false,
            _ => {}
        },
        _ => {}
    }
    true
}

/// The newest plan of a session.
#[derive(Clone, Copy)]
pub(super) enum Plan {
    /// Recovers the broker, and leaves payments-1 undecided.
    Broker,
    /// Rebuilds the indexes of orders-1.
    Indexes,
    /// Trims the torn tail of notifications-0.
    Trim,
    /// Truncates payments-1 at its damage.
    LikeKafka,
}

/// Returns a session whose requests get no answer. All of them share one check.
pub(super) fn with_plan(plan: Plan) -> Session {
    static STATES: LazyLock<Vec<State>> = LazyLock::new(|| {
        let mut host = DrivenSession::crashed();
        vec![
            host.planned(None, OnLoss::Ask),
            host.planned(Some("orders-1"), OnLoss::Ask),
            host.planned(Some("notifications-0"), OnLoss::Ask),
            host.planned(Some("payments-1"), OnLoss::LikeKafka),
        ]
    });
    let mut session = Session::new();
    session.state.clone_from(&STATES[plan as usize]);
    session
}

pub(super) fn crashed() -> Session {
    with_plan(Plan::Broker)
}

/// Returns the hash of the newest plan.
pub(super) fn hash(session: &Session) -> String {
    session.state.world.plan.as_ref().unwrap().hash.clone()
}

/// Compares the screen with its snapshot, at each size.
pub(super) fn keep(name: &str, session: &mut Session) {
    for size in SIZES {
        keep_at(name, session, size);
    }
}

pub(super) fn keep_at(name: &str, session: &mut Session, (width, height): (u16, u16)) {
    let mut screen = session.screen(width, height);
    let world = &session.state.world;
    let folder = world.logs.dirs[0].path.parent().unwrap().to_str().unwrap();
    let mut random = vec![(folder, "/var/lib/kafka")];
    random.extend(world.plan.as_ref().map(|plan| (&plan.hash[..8], "7f3a91c2")));
    for (real, shown) in random {
        screen = screen.replace(real, shown);
    }
    insta::with_settings!({snapshot_path => "../snapshots", prepend_module_to_snapshot => false, omit_expression => true}, {
        insta::assert_snapshot!(format!("{name}-{width}x{height}"), screen);
    });
}
