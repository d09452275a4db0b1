//! What the threads send to the event loop. An *inspection* opens the broker and lists its log dirs, and the *check* is
//! the automatic `krescue preflight`. Both are numbered, so that late messages of an earlier one can be ignored.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedSender;

use super::advice::Offered;
use super::host_watch::{Modified, RuleDigest};
use crate::check::health::facts::ClusterBasis;
use crate::check::report::HostReport;
use crate::dashboard::event::Event;
use crate::dashboard::state::advice::BrokerAdvice;
use crate::dashboard::state::notice::NoticeLevel;
use crate::engine::JobId;
use crate::host::{BrokerCandidate, Host};
use crate::ops::check::Bans;
use crate::plan::RecoveryPlan;
use crate::present::facts::LogDirOverview;

/// What a thread reports to the event loop.
pub(crate) enum Message {
    Event(Event),
    /// A message from the inspection with this number.
    Inspection(u64, Box<Message>),
    /// The inspection has reported everything.
    InspectionEnded,
    /// The name in the broker's login if that login applies, or why it cannot be used.
    BrokerLogin(Result<Option<String>, String>),
    Inspected(Arc<Host>),
    /// The inspection began with this configuration and these files.
    Began(Box<BrokerCandidate>, Modified),
    /// The log dirs were listed, unless none can be used. The check can follow.
    Listed(Arc<Host>, Vec<LogDirOverview>),
    /// The rules ran again, in this time. There is no result unless the broker is stopped.
    RulesPolled(Option<Box<RuleDigest>>, Duration),
    /// A message from the check with this number.
    Check(u64, CheckMessage),
    /// A plan was refused. This is the request that removes the cause, if any, which the event loop keeps for `R`.
    Offered(Option<Box<Offered>>),
    /// The broker was inspected for a requested scan, or that failed.
    ReadyToScan(Result<Arc<Host>, String>),
    /// A poll's result: whether the broker runs (`None` before the first inspection), and its files' mtimes if it read
    /// them.
    Presence(Option<crate::host::HostBrokerState>, Option<Modified>),
    /// A job is running on these log dirs.
    JobRuns(JobId),
}

pub(crate) enum CheckMessage {
    Progress(Vec<Event>),
    /// A summary of the preflight rules' results, to compare later runs with, and the number of files that a run lists.
    Digest(Box<RuleDigest>, usize),
    Report(Reported),
    /// The other brokers have answered, after the check had stopped waiting for them.
    LateAnswer(Arc<Host>),
    /// The broker started or stopped, so the result is void.
    BrokerStateChanged,
    Failed(String),
}

/// A partial or complete report, with what the forms need to open its step. `advice` is that step for the screen, and
/// `offered` is the request that plans it. `bans` says why the scan of the partitions (`plan`) forbids a start.
pub(crate) struct Reported {
    pub(crate) report: Arc<HostReport>,
    pub(crate) advice: Option<Arc<BrokerAdvice>>,
    pub(crate) offered: Option<Box<Offered>>,
    pub(crate) plan: Option<Arc<RecoveryPlan>>,
    pub(crate) bans: Option<Bans>,
    /// A summary of the leaders and ISRs that the check used, to notice a later change. It is `None` without an answer.
    pub(crate) basis: Option<ClusterBasis>,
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

    /// Runs `work` in a thread of its own.
    pub(crate) fn spawn(&self, work: impl FnOnce(&Self) + Send + 'static) {
        let messages = self.clone();
        std::thread::spawn(move || work(&messages));
    }

    /// Makes an event in a thread of its own, and sends it.
    pub(crate) fn spawn_event(&self, make: impl FnOnce() -> Event + Send + 'static) {
        self.spawn(move |messages| messages.emit(make()));
    }
}
