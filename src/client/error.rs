//! The errors of the client and the error codes of Kafka's protocol.

use std::io;
use std::time::Duration;

use kafka_protocol::ResponseError;

use super::frame::FrameError;

/// A client error. Each `address` is a broker's `HOST:PORT`.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ClientError {
    #[error("cannot connect to {address}")]
    Connect { address: String, source: io::Error },
    /// An established connection was closed or reset.
    #[error("lost the connection to {address}")]
    Broken { address: String, source: io::Error },
    #[error("{address} did not answer {what} within {}", timeout_text(*limit))]
    TimedOut {
        address: String,
        /// The name of the API, or "the connection".
        what: &'static str,
        limit: Duration,
    },
    /// The peer does not use Kafka's framing: the port belongs to another service, or the listener has another security
    /// protocol.
    #[error("{address} did not respond with the Kafka protocol")]
    NotKafka { address: String, source: FrameError },
    /// The request could not be encoded or the response could not be decoded.
    #[error("the {what} response from {address} cannot be read: {cause}")]
    Malformed {
        address: String,
        /// The name of the API.
        what: &'static str,
        cause: String,
    },
    #[error("{address} and krescue have no {what} version in common (broker: {theirs}, krescue: {ours})")]
    Unsupported {
        address: String,
        /// The name of the API.
        what: &'static str,
        /// The broker's versions, `none` if it lacks the API.
        theirs: String,
        ours: String,
    },
    #[error("{what}: {code}{}", message.as_ref().map_or_default(|text| format!(": {text}")))]
    Refused {
        /// The operation and its subject, such as "deleting records of orders-0".
        what: String,
        code: KafkaError,
        message: Option<String>,
    },
    #[error("{mechanism} authentication with {address} failed: {cause}")]
    Login {
        address: String,
        mechanism: String,
        /// The broker's message, or the step that failed. It never contains the password.
        cause: String,
    },
    #[error("the TLS handshake with {address} failed")]
    Tls { address: String, source: io::Error },
    #[error("{key}: {cause}")]
    Config {
        /// The name of the setting, with its line number if known.
        key: String,
        /// The reason. It never contains a secret.
        cause: String,
    },
    #[error("no broker answers: {}", tried.join("; "))]
    NoBroker {
        /// One error message per attempted broker.
        tried: Vec<String>,
    },
    #[error("the broker at {address} belongs to cluster {theirs}, but these log dirs belong to {ours}")]
    OtherCluster { address: String, theirs: String, ours: String },
    /// The broker id is not in the cluster metadata.
    #[error("broker {0} is offline or not part of the cluster")]
    UnknownBroker(i32),
    /// The last connection failed, and the reconnect backoff has not expired.
    #[error("waiting to reconnect to {address}, which failed {} ms ago: {cause}", ago.as_millis())]
    BackingOff { address: String, ago: Duration, cause: String },
    /// The cluster of a demo has no answer: the request was not recorded, or is not simulated.
    #[error("this is a demo: its brokers have no answer to this {what} request")]
    NotRecorded {
        /// The name of the API.
        what: &'static str,
    },
}

/// Formats a timeout, in milliseconds unless it is a whole number of seconds.
fn timeout_text(limit: Duration) -> String {
    if limit.subsec_millis() == 0 { format!("{} s", limit.as_secs()) } else { format!("{} ms", limit.as_millis()) }
}

/// A numbered error of Kafka's protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(transparent)]
pub struct KafkaError(pub i16);

impl KafkaError {
    pub(crate) const UNKNOWN_SERVER_ERROR: Self = Self(-1);
    pub(crate) const OFFSET_OUT_OF_RANGE: Self = Self(1);
    pub(crate) const UNKNOWN_TOPIC_OR_PARTITION: Self = Self(3);
    pub(crate) const LEADER_NOT_AVAILABLE: Self = Self(5);
    /// The node does not lead the partition. A controller that is not the active one answers this too.
    pub(crate) const NOT_LEADER_OR_FOLLOWER: Self = Self(6);
    pub(crate) const TOPIC_AUTHORIZATION_FAILED: Self = Self(29);
    pub(crate) const CLUSTER_AUTHORIZATION_FAILED: Self = Self(31);
    pub(crate) const INVALID_REPLICA_ASSIGNMENT: Self = Self(39);
    pub(crate) const TRANSACTIONAL_ID_AUTHORIZATION_FAILED: Self = Self(53);
    pub(crate) const TRANSACTIONAL_ID_NOT_FOUND: Self = Self(105);
    /// The cluster has no authorizer.
    pub(crate) const SECURITY_DISABLED: Self = Self(54);
    pub(crate) const GROUP_ID_NOT_FOUND: Self = Self(69);
    pub(crate) const ELECTION_NOT_NEEDED: Self = Self(84);

    /// Returns `None` for 0, which means success.
    pub fn from_code(code: i16) -> Option<Self> {
        (code != 0).then_some(Self(code))
    }

    /// Returns `Ok` for 0, and otherwise the error of `code`.
    pub(super) fn check_code(code: i16) -> Result<(), Self> {
        Self::from_code(code).map_or(Ok(()), Err)
    }

    /// Returns the error of the operation `what`, which a broker has answered with this code.
    pub(crate) fn into_refusal(self, what: String) -> ClientError {
        ClientError::Refused { what, code: self, message: None }
    }

    pub(crate) fn is_acl_denial(self) -> bool {
        const GROUP_AUTHORIZATION_FAILED: KafkaError = KafkaError(30);
        matches!(
            self,
            Self::TOPIC_AUTHORIZATION_FAILED
                | GROUP_AUTHORIZATION_FAILED
                | Self::CLUSTER_AUTHORIZATION_FAILED
                | Self::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
        )
    }

    /// Returns whether Kafka's own clients retry after this error.
    pub(crate) fn is_retriable(self) -> bool {
        ResponseError::try_from_code(self.0).is_some_and(|error| error.is_retriable())
    }
}

impl std::fmt::Display for KafkaError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match ResponseError::try_from_code(self.0) {
            // Converts the crate's `NotLeaderOrFollower` to Kafka's `NOT_LEADER_OR_FOLLOWER`.
            Some(error) => {
                for (at, c) in format!("{error:?}").chars().enumerate() {
                    if c.is_uppercase() && at > 0 {
                        write!(f, "_")?;
                    }
                    write!(f, "{}", c.to_ascii_uppercase())?;
                }
                write!(f, " ({})", self.0)
            }
            None => write!(f, "error {}", self.0),
        }
    }
}

impl ClientError {
    /// Returns whether the same request may succeed later or on another broker.
    pub(crate) fn is_retriable(&self) -> bool {
        match self {
            Self::Connect { .. }
            | Self::Broken { .. }
            | Self::TimedOut { .. }
            | Self::UnknownBroker(_)
            | Self::BackingOff { .. } => true,
            Self::Refused { code, .. } => code.is_retriable(),
            _ => false,
        }
    }

    /// Returns whether the request definitely had no effect. After a timeout or a lost response it may have been
    /// applied.
    pub fn had_no_effect(&self) -> bool {
        match self {
            Self::Refused { code, .. } => !code.is_retriable() && *code != KafkaError::UNKNOWN_SERVER_ERROR,
            Self::Unsupported { .. } | Self::NotRecorded { .. } => true,
            _ => false,
        }
    }

    /// Returns the message followed by its causes, separated by colons.
    pub(crate) fn in_one_line(&self) -> String {
        let mut text = self.to_string();
        let mut next = std::error::Error::source(self);
        while let Some(error) = next {
            let cause = error.to_string();
            if !text.ends_with(&cause) {
                text = format!("{text}: {cause}");
            }
            next = error.source();
        }
        text
    }
}
