//! The connection to one broker, with the reconnect backoff after a failure.

use std::time::{Duration, Instant};

use super::address::Address;
use super::connection::Connection;
use super::repeat::Effect;

/// The initial and the maximum delay: the defaults of `reconnect.backoff.ms` and `reconnect.backoff.max.ms`.
const BACK_OFF: Duration = Duration::from_millis(50);
const MAX_BACK_OFF: Duration = Duration::from_secs(1);

/// The connection state of one broker.
#[derive(Default)]
pub(super) struct Node {
    pub(super) connection: Option<Connection>,
    failure: Option<Failure>,
}

struct Failure {
    address: Address,
    at: Instant,
    wait: Duration,
    cause: String,
}

impl Node {
    /// Drops a connection that cannot carry a request with this `effect` to `address`. That is not a failure.
    pub(super) fn drop_if_stale(&mut self, address: &Address, effect: Effect) {
        let reason = self.connection.as_ref().and_then(|connection| {
            let has_moved = connection.address() != address;
            has_moved.then_some("the broker has a new address").or_else(|| connection.why_stale(effect))
        });
        if let Some(reason) = reason {
            tracing::debug!(broker = %address, reason, "reconnecting");
            self.connection = None;
        }
    }

    /// Returns the age and the cause of the last failure while the backoff lasts.
    pub(super) fn backing_off(&self, address: &Address, now: Instant) -> Option<(Duration, String)> {
        let failure = self.failure.as_ref()?;
        let ago = now.saturating_duration_since(failure.at);
        // A broker with a new address is tried immediately.
        (failure.address == *address && ago < failure.wait).then(|| (ago, failure.cause.clone()))
    }

    pub(super) fn backoff_end(&self) -> Option<Instant> {
        self.failure.as_ref().map(|failure| failure.at + failure.wait)
    }

    /// Checks whether the last attempt to reach the broker has failed.
    pub(super) fn has_failed(&self) -> bool {
        self.failure.is_some()
    }

    /// Records a failure and doubles the backoff.
    pub(super) fn failed(&mut self, address: &Address, now: Instant, cause: String) {
        self.connection = None;
        // A broker that stays down is polled repeatedly, so only a new cause is a warning.
        if self.failure.as_ref().is_some_and(|last| last.cause == cause) {
            tracing::debug!(broker = %address, error = %cause, "connection failed again");
        } else {
            tracing::warn!("A broker is unavailable: {cause}");
        }
        let last = self.failure.as_ref().map(|failure| failure.wait * 2);
        self.failure = Some(Failure {
            address: address.clone(),
            at: now,
            wait: last.map_or(BACK_OFF, |wait| wait.min(MAX_BACK_OFF)),
            cause,
        });
    }

    /// Resets the backoff.
    pub(super) fn succeeded(&mut self) {
        if let Some(failure) = self.failure.take() {
            tracing::info!("The broker at {} answers again.", failure.address);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_failure_doubles_the_wait_up_to_a_second() {
        let address = Address::parse("a:1").unwrap();
        let other = Address::parse("b:1").unwrap();
        let mut node = Node::default();
        let begin = Instant::now();
        assert!(node.backing_off(&address, begin).is_none());
        for wait in [50, 100, 200, 400, 800, 1000, 1000] {
            node.failed(&address, begin, "no".to_owned());
            let at = |ms| begin + Duration::from_millis(ms);
            assert!(node.backing_off(&address, at(wait - 1)).is_some(), "{wait}");
            assert!(node.backing_off(&address, at(wait)).is_none(), "{wait}");
            assert!(node.backing_off(&other, begin).is_none());
        }
        node.succeeded();
        assert!(node.backing_off(&address, begin).is_none());
    }
}
