//! Repeats a request to the token endpoint, by the rules of Kafka's login handler.

use std::time::{Duration, Instant};

use crate::client::error::ClientError;
use crate::client::keys::Keys;

/// The reason why one attempt failed.
pub(super) enum Failure {
    Temporary(String),
    Permanent(String),
}

impl Failure {
    /// Classifies an HTTP status. Kafka retries every status that it does not know to be permanent.
    pub(super) fn of_status(status: u16, cause: String) -> Self {
        match status {
            400..=407 | 409..=415 | 501 | 505 => Self::Permanent(cause),
            _ => Self::Temporary(cause),
        }
    }
}

pub(super) struct Retry {
    /// The first pause. Each further one is twice as long.
    backoff: Duration,
    /// The time after which no attempt starts. Despite the setting's name, it does not limit a single pause.
    window: Duration,
}

impl Retry {
    pub(super) fn read(keys: Keys<'_>) -> Result<Self, ClientError> {
        let millis = |key, default: u32| {
            let number = keys.text(key).map_or(Ok(default), str::parse);
            let number = number.map_err(|_| keys.unexpected(key, "a number of milliseconds"));
            number.map(|number| Duration::from_millis(number.into()))
        };
        Ok(Self {
            backoff: millis("sasl.login.retry.backoff.ms", 100)?,
            window: millis("sasl.login.retry.backoff.max.ms", 10_000)?,
        })
    }

    /// Returns the first success of `attempt`, or the cause of its last failure.
    pub(super) async fn run<T, F>(&self, attempt: impl Fn() -> F) -> Result<T, String>
    where
        F: Future<Output = Result<T, Failure>>,
    {
        let started = Instant::now();
        let mut backoff = self.backoff;
        let mut count = 1;
        loop {
            let cause = match attempt().await {
                Ok(value) => return Ok(value),
                Err(Failure::Permanent(cause)) => return Err(cause),
                Err(Failure::Temporary(cause)) => cause,
            };
            let pause = backoff.min(self.window.saturating_sub(started.elapsed()));
            if pause.is_zero() {
                return Err(match count {
                    1 => cause,
                    _ => format!("{cause} (tried {count} times)"),
                });
            }
            tracing::debug!(cause, ?pause, "retrying the token request");
            tokio::time::sleep(pause).await;
            (backoff, count) = (backoff.saturating_mul(2), count + 1);
        }
    }
}
