//! Follows the broker's server log in a thread, while its page is open.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::Duration;

use super::message::MessageSender;
use crate::dashboard::event::Event;
use crate::dashboard::panes::kafka_log::state::{LoadedServerLog, ServerLogRead};
use crate::host::Host;
use crate::host::last_run::journal_label;
use crate::observe::container_engine::log_display_name;
use crate::observe::server_log::entries::{LogFollower, LogLocation};
use crate::ops::startup::setup::{MissingLog, find_log};
use crate::present::text::sentence;
use crate::terms::rights;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The time between two searches for a missing log. A broker can have 100,000 files open.
const SEARCH_INTERVAL: Duration = Duration::from_secs(3);

/// Follows the log until this value is dropped.
#[derive(Debug)]
pub(crate) struct KafkaLogWatch {
    hosts: Sender<Arc<Host>>,
}

impl KafkaLogWatch {
    /// Starts the thread, which waits for [`Self::follow`].
    pub(crate) fn start(messages: &MessageSender) -> Self {
        let (hosts, receiver) = channel();
        messages.spawn(move |messages| watch(&receiver, |read| messages.emit(Event::KafkaLog(read))));
        Self { hosts }
    }

    /// Looks for the log of `host`. A broker that has started or stopped may log elsewhere.
    pub(crate) fn follow(&self, host: &Arc<Host>) {
        drop(self.hosts.send(Arc::clone(host)));
    }
}

struct OpenLog {
    location: LogLocation,
    follower: LogFollower,
}

/// Sends the log whenever it has changed. A newer `Host` on the channel makes it search for the log again.
fn watch(hosts: &Receiver<Arc<Host>>, send: impl Fn(ServerLogRead)) {
    let Ok(mut host) = hosts.recv() else {
        return;
    };
    let mut open = None;
    let mut must_search = true;
    loop {
        match read_if_changed(&host, &mut open, must_search) {
            Ok(Some(log)) => send(Ok(Arc::new(log))),
            Ok(None) => {}
            Err(why) => {
                open = None;
                send(Err(why));
            }
        }
        must_search = match hosts.recv_timeout(if open.is_some() { POLL_INTERVAL } else { SEARCH_INTERVAL }) {
            Ok(newer) => {
                host = hosts.try_iter().last().unwrap_or(newer);
                true
            }
            Err(RecvTimeoutError::Timeout) => false,
            Err(RecvTimeoutError::Disconnected) => return,
        };
    }
}

/// Returns the log if it has changed, or why it cannot be shown.
fn read_if_changed(
    host: &Host,
    open: &mut Option<OpenLog>,
    must_search: bool,
) -> Result<Option<LoadedServerLog>, String> {
    open.take_if(|log| log.follower.is_gone());
    let location = match open {
        Some(log) if !must_search => log.location.clone(),
        // A process that has just started or ended has no log open, and the known one is still its log.
        Some(log) => find_log(host).unwrap_or_else(|_| log.location.clone()),
        None => find_log(host).map_err(|missing| missing_text(&missing))?,
    };
    let name = || match &location {
        LogLocation::File(path) => log_display_name(path),
        LogLocation::Journal(unit) => journal_label(unit),
    };
    let unreadable = |error: std::io::Error| {
        let is_denied = error.kind() == std::io::ErrorKind::PermissionDenied;
        let advice = if is_denied { rights::access_advice() } else { "" };
        format!("krescue cannot read {}: {error}. {advice}", name())
    };
    let same_log = open.take().filter(|log| log.location == location);
    let is_new = same_log.is_none();
    let mut follower = match same_log {
        Some(log) => log.follower,
        None => LogFollower::open(&location).map_err(unreadable)?,
    };
    let has_grown = follower.poll().map_err(unreadable)?;
    let is_journal = matches!(location, LogLocation::Journal(_));
    let shown =
        (is_new || has_grown).then(|| LoadedServerLog { source: name(), is_journal, entries: follower.entries() });
    *open = Some(OpenLog { location, follower });
    Ok(shown)
}

fn missing_text(missing: &MissingLog) -> String {
    match missing {
        MissingLog::Simulated => {
            "The simulated broker of this demo has no server log. It logs only its failed startups, as in the demo \
             full-disk."
                .to_owned()
        }
        MissingLog::Hidden(error) => format!(
            "krescue found no server log, because this user cannot list the broker's open files: {error}. {}",
            rights::access_advice()
        ),
        MissingLog::NoOpenFile => {
            "The broker has no log file open, and no systemd unit. It logs to a pipe or a terminal, or has only just \
             started."
                .to_owned()
        }
        MissingLog::NoFile(files) if files.is_empty() => {
            "krescue found no server log, because it does not know where Kafka is installed. Name the broker's \
             configuration with --config FILE."
                .to_owned()
        }
        MissingLog::NoFile(files) => {
            let files: Vec<_> = files.iter().map(|file| file.display().to_string()).collect();
            sentence(&format!("krescue found no server log. It looked for {}", files.join(", ")))
        }
    }
}
