//! Finds out whether other nodes are stopped. Only a refused connection shows that: a firewall or a network
//! policy makes a healthy controller time out.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use crate::client::{Address, network};
use crate::cluster::MetadataImage;
use crate::host::metadata::controllers::other_controllers;
use crate::ops::{ErrorCode, OpError};
use crate::plan::metadata::LocalNode;
use crate::terms::CommandLine;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// What a connection to a controller showed.
enum Answer {
    Running,
    Stopped,
    /// The text says what happened instead of an answer.
    Silent(String),
}

/// The state of the other controllers.
pub(super) struct Controllers {
    /// The address of one that is running.
    pub(super) running: Option<String>,
    /// Each one that did not answer, with the cause.
    silent: Vec<String>,
}

impl Controllers {
    pub(super) fn ask(node: &LocalNode) -> Self {
        let addresses = other_controllers(node);
        let answers = ask_all(&addresses);
        let mut this = Self { running: None, silent: Vec::new() };
        for (address, answer) in addresses.into_iter().zip(answers) {
            match answer {
                Answer::Running => this.running = this.running.or(Some(address)),
                Answer::Silent(cause) => this.silent.push(format!("{address} ({cause})")),
                Answer::Stopped => {}
            }
        }
        this
    }

    /// Refuses unless all are stopped. Returns the silent ones if the operator says that they are.
    pub(super) fn require_stopped(self, assume_stopped: bool) -> Result<Vec<String>, OpError> {
        let refused = |text: String| OpError::refused(text).code(ErrorCode::QuorumUnsafe);
        if let Some(address) = self.running {
            return Err(refused(format!(
                "the controller at {address} is running, so a new log would compete with its log"
            ))
            .hint(format!("If the quorum has a leader, fetch its log instead: {}", CommandLine::metadata_repair()))
            .hint("Otherwise stop all nodes first."));
        }
        if self.silent.is_empty() || assume_stopped {
            return Ok(self.silent);
        }
        Err(refused(format!("these controllers did not answer, so they may be running: {}", self.silent.join(", ")))
            .hint("A firewall or a network policy can hide a healthy quorum, and this repair could then replace its metadata.")
            .hint("Check on each of their hosts that Kafka is stopped. Then make the plan again with --assume-stopped."))
    }
}

/// Returns those of the brokers `ids` whose registered listeners all refuse a connection.
pub(crate) fn stopped_brokers(image: &MetadataImage, ids: &BTreeSet<i32>) -> BTreeSet<i32> {
    let mut owners = Vec::new();
    let mut addresses = Vec::new();
    for (id, broker) in image.brokers().filter(|(id, _)| ids.contains(id)) {
        for endpoint in &broker.endpoints {
            owners.push(id);
            addresses.push(Address { host: endpoint.host.clone(), port: endpoint.port }.to_string());
        }
    }
    let mut stopped: BTreeSet<i32> = owners.iter().copied().collect();
    for (id, answer) in owners.iter().zip(ask_all(&addresses)) {
        if !matches!(answer, Answer::Stopped) {
            stopped.remove(id);
        }
    }
    stopped
}

fn ask_all(addresses: &[String]) -> Vec<Answer> {
    std::thread::scope(|scope| {
        let asking: Vec<_> = addresses.iter().map(|address| scope.spawn(|| ask(address))).collect();
        let joined = asking.into_iter().map(std::thread::ScopedJoinHandle::join);
        joined.map(|result| result.unwrap_or_else(|panic| std::panic::resume_unwind(panic))).collect()
    })
}

fn ask(text: &str) -> Answer {
    // No process listens on port 0. With an unspecified host, it is Kafka's placeholder for an unknown address.
    if text.parse().is_ok_and(|address: SocketAddr| address.port() == 0 && !address.ip().is_unspecified()) {
        return Answer::Stopped;
    }
    let Ok(address) = Address::parse(text) else {
        return Answer::Silent("not an address".to_owned());
    };
    let mut answer = None;
    for socket in network::resolve(&address.host, address.port) {
        let Err(error) = network::connect_blocking(&socket.ip().to_string(), socket.port(), CONNECT_TIMEOUT) else {
            return Answer::Running;
        };
        match error.kind() {
            ErrorKind::ConnectionRefused => answer = answer.or(Some(Answer::Stopped)),
            // On a host without IPv6, `localhost` may still resolve to `::1`.
            kind if kind != ErrorKind::TimedOut && socket.is_ipv6() && socket.ip().is_loopback() => {}
            _ => answer = Some(silent(&error)),
        }
    }
    answer.unwrap_or_else(|| Answer::Silent("its name has no usable address".to_owned()))
}

fn silent(error: &io::Error) -> Answer {
    Answer::Silent(match error.kind() {
        ErrorKind::TimedOut => "the connection timed out".to_owned(),
        kind => kind.to_string(),
    })
}
