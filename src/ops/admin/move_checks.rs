//! Decides who moves a replica to another log dir: a running broker does it itself, and krescue does it for a stopped one.

use crate::host::{Host, HostAccess, HostBrokerState, find_candidates, only_candidate};
use crate::ops::{Context, ErrorCode, OpError};
use crate::terms::{CommandLine, GlobalOptions, Placeholder, TopicPartition};

/// Inspects this host's broker. Returns `None` if there is no single one, or if it is unreadable and `--bootstrap` is set.
pub(crate) fn inspect_local_broker(context: &Context) -> Result<Option<Host>, OpError> {
    let Ok(candidate) = find_candidates(context).and_then(only_candidate) else {
        return Ok(None);
    };
    match Host::open(context, candidate, HostAccess::FILES) {
        Ok(host) => Ok(Some(host)),
        Err(_) if context.bootstrap.is_some() => Ok(None),
        Err(error) => Err(error),
    }
}

/// Returns the refusal for a partition in a log dir that the running broker has taken offline.
pub(crate) fn offline_refusal(broker: &Host, partition: &TopicPartition) -> Option<OpError> {
    let mut dirs = broker.offline_dirs();
    let dir = dirs.find(|dir| dir.join(partition.to_string()).is_dir())?.display();
    let message = format!("cannot move {partition}: it is in {dir}, which the running broker has taken offline");
    let refusal = OpError::refused(message).code(ErrorCode::BrokerRunning);
    Some(refusal.hint("Stop the broker, and run this command again. krescue then moves the files itself."))
}

/// Returns the refusal for a broker that may be running but has no known listener, or `None` if the broker is down.
pub(crate) fn no_listener_refusal(
    broker_state: &HostBrokerState,
    partition: &TopicPartition,
    to: &str,
) -> Option<OpError> {
    let state = match broker_state {
        HostBrokerState::Running { evidence, .. } => format!("the broker is running ({evidence})"),
        HostBrokerState::Unknown { reason } => format!("the broker may be running ({reason})"),
        HostBrokerState::Down => return None,
    };
    let message = format!("cannot move {partition}: {state}, and krescue cannot connect to it");
    let options = GlobalOptions::default().bootstrap(Placeholder::Address);
    let command = CommandLine::move_replica().partition(partition).to(to).with(&options);
    let refusal = OpError::refused(message)
        .code(ErrorCode::BrokerRunning)
        .hint(format!("Let the broker move the replica: {command}"))
        .hint("Or stop the broker, disable its automatic restart, and run this command again.");
    Some(refusal)
}
