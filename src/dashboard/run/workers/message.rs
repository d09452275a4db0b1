//! What the threads send to the event loop. An `Event` is passed to the screen's state. The other messages carry what
//! only the loop keeps, such as the opened broker (`Host`).
//!
//! An *inspection* opens the broker and lists its log dirs, and the *check* is the automatic `krescue preflight` after
//! it. Both are numbered, so that late messages of an earlier one can be ignored.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedSender;

use super::host_watch::{HostFingerprint, RuleDigest};
use crate::check::health::facts::ClusterCounts;
use crate::check::report::HostReport;
use crate::dashboard::event::Event;
use crate::dashboard::state::advice::BrokerAdvice;
use crate::dashboard::state::notice::NoticeLevel;
use crate::engine::JobId;
use crate::host::{BrokerCandidate, Host};
use crate::ops::OpError;
use crate::ops::check::StartBans;
use crate::ops::next_step::StepCommand;
use crate::plan::RecoveryPlan;
use crate::present::facts::LogDirOverview;
use crate::present::text::sentence;
use crate::route::next_step::NextStep;

pub(crate) enum Message {
    Event(Event),
    /// A message from the inspection with this number.
    Inspection(u64, Box<Message>),
    InspectionEnded,
    /// The user name in the credentials that the broker uses for its peers, if it has any, or why they cannot be used.
    BrokerLogin(Result<Option<String>, String>),
    Inspected(Arc<Host>),
    /// The inspection began with this configuration of the broker, and this state of its files.
    InspectionBegan(Box<BrokerCandidate>, HostFingerprint),
    /// The log dirs were listed, so the check can follow. The list is empty if no log dir can be used.
    Listed(Arc<Host>, Vec<LogDirOverview>),
    /// The preflight rules ran again, and took this long. There is no result unless the broker is stopped.
    RulesPolled(Option<Box<RuleDigest>>, Duration),
    /// A message from the check with this number.
    Check(u64, CheckMessage),
    /// A plan was refused. The request, if there is one, removes the cause: a cleanup if space is short, for example.
    StepAfterRefusal(Option<Box<OpenableStep>>),
    /// The broker was inspected for a requested scan, or that failed.
    ReadyToScan(Result<Arc<Host>, String>),
    /// Whether the broker runs (`None` before the first inspection), and the state of its files if the poll read them.
    BrokerPolled(Option<crate::host::HostBrokerState>, Option<HostFingerprint>),
    /// A job, the process that applies a plan, is running on the broker's log dirs.
    JobRunning(JobId),
}

pub(crate) enum CheckMessage {
    /// The events and counters of the scan of the partitions.
    Progress(Vec<Event>),
    /// A summary of the preflight rules' results, to compare later runs with, and the number of files that a run lists.
    RulesRan(Box<RuleDigest>, usize),
    Report(CheckUpdate),
    /// The other brokers have answered, after the check had stopped waiting for them.
    LateAnswer(Arc<Host>),
    /// The broker started or stopped, so the result is void.
    BrokerStateChanged,
    Failed(String),
}

/// A partial or complete report of the check, with the next step that it recommends.
pub(crate) struct CheckUpdate {
    pub(crate) report: Arc<HostReport>,
    /// The next step as the screen shows it.
    pub(crate) advice: Option<Arc<BrokerAdvice>>,
    pub(crate) openable_step: Option<Box<OpenableStep>>,
    /// The result of the scan of the partitions, which has the form of a recovery plan.
    pub(crate) scan: Option<Arc<RecoveryPlan>>,
    /// The partitions in which that scan found damage that forbids a start of the broker.
    pub(crate) start_bans: Option<StartBans>,
    /// A summary of the leaders and ISRs that the check used, to notice a later change. It is `None` without an answer.
    pub(crate) cluster_basis: Option<ClusterCounts>,
}

/// The request that plans a next step when the operator presses `R`. The screen keeps only the `arguments` of the
/// step's command, and the event loop finds this request again by them.
#[derive(Debug, Clone)]
pub(crate) struct OpenableStep {
    pub(crate) arguments: Vec<String>,
    pub(crate) request_step: StepCommand,
}

impl OpenableStep {
    /// Pairs the step on screen with its request. A `request_step` that is no plan has none.
    pub(crate) fn of(on_screen: &NextStep, request_step: Option<StepCommand>) -> Option<Box<Self>> {
        let request_step = request_step?;
        let arguments = on_screen
            .arguments()
            .map_or_else(|| request_step.request.arguments(&request_step.context), <[String]>::to_vec);
        Some(Box::new(Self { arguments, request_step }))
    }
}

/// The way from a thread to the event loop. What is sent after the dashboard has closed is dropped.
#[derive(Clone)]
pub(crate) struct MessageSender(pub(crate) UnboundedSender<Message>);

impl MessageSender {
    pub(crate) fn send(&self, message: Message) {
        let _ = self.0.send(message);
    }

    pub(crate) fn emit(&self, event: Event) {
        self.send(Message::Event(event));
    }

    pub(crate) fn notify(&self, level: NoticeLevel, text: String) {
        self.emit(Event::Notice { level, text });
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.0.is_closed()
    }

    pub(crate) fn spawn(&self, work: impl FnOnce(&Self) + Send + 'static) {
        let messages = self.clone();
        std::thread::spawn(move || work(&messages));
    }

    pub(crate) fn spawn_event(&self, make: impl FnOnce() -> Event + Send + 'static) {
        self.spawn(move |messages| messages.emit(make()));
    }
}

/// Returns an error with its hints, in full sentences.
pub(crate) fn error_text(error: &OpError) -> String {
    let cause = std::iter::once(sentence(&error.to_string()));
    cause.chain(error.hints.iter().cloned()).collect::<Vec<_>>().join(" ")
}
