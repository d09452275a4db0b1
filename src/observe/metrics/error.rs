//! The ways in which a request to a metrics agent fails.

use std::time::Duration;

use super::agent::MetricsAgent;
use crate::client::ClientError;
use crate::client::http::HttpError;

/// A failed request to a metrics agent.
#[derive(Debug, thiserror::Error)]
pub(in crate::observe) enum MetricsError {
    #[error("did not respond within {} s", .0.as_secs())]
    Timeout(Duration),
    #[error(transparent)]
    Http(#[from] HttpError),
    #[error("returned HTTP status {0}")]
    Status(u16),
    #[error("not a Jolokia response: {0}")]
    NotJolokia(serde_json::Error),
    #[error("Jolokia returned {}", jolokia_failure(*.status, .message))]
    Jolokia { status: Option<u64>, message: String },
}

impl MetricsError {
    /// Describes the failure for the user, as a clause that includes the agent's URL where it helps.
    pub(super) fn describe(&self, agent: &MetricsAgent) -> String {
        match self {
            Self::Http(HttpError::Connect(ClientError::Connect { source, .. })) => format!("{agent}: {source}"),
            Self::Http(error) => format!("{agent}: {error}"),
            Self::NotJolokia(_) | Self::Jolokia { .. } => self.to_string(),
            _ => format!("{agent} {self}"),
        }
    }

    /// Describes the failure for krescue's log. The URL and the server's own text are left out, because they may
    /// contain credentials.
    pub(super) fn redacted(&self) -> String {
        match self {
            Self::Http(HttpError::Connect(ClientError::Connect { source, .. }) | HttpError::Lost(source)) => {
                format!("the connection failed ({})", source.kind())
            }
            Self::Http(error) => error.to_string(),
            Self::NotJolokia(_) => "the response is not JSON".to_owned(),
            Self::Jolokia { status, .. } => {
                format!("Jolokia returned {}", jolokia_failure(*status, ""))
            }
            _ => format!("the agent {self}"),
        }
    }
}

fn jolokia_failure(status: Option<u64>, message: &str) -> String {
    let status = status.map_or_else(|| "no status".to_owned(), |code| format!("status {code}"));
    format!("{status} {message}").trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_text_for_the_user_has_the_url_or_the_server_s_message() {
        let agent = MetricsAgent::parse_url("http://host:1/m?token=secret").unwrap();
        for error in [
            MetricsError::Timeout(Duration::from_secs(15)),
            MetricsError::Http(HttpError::Connect(ClientError::Connect {
                address: "secret:1".to_owned(),
                source: std::io::Error::other("cannot resolve secret"),
            })),
            MetricsError::Status(401),
            MetricsError::Jolokia { status: Some(403), message: "secret".to_owned() },
        ] {
            assert!(error.describe(&agent).contains("secret"), "{error}");
            assert!(!error.redacted().contains("secret"), "{error}");
        }
    }
}
