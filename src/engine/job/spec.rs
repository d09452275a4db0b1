//! The id and the parameters of a *job*, the separate process that applies a stored plan.

use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::engine::StoredPlan;
use crate::terms::Timestamp;

/// A job's id, which is the name of its folder in `STATE/jobs`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct JobId(pub(in crate::engine) String);

impl fmt::Display for JobId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The error for a job id that is not 1 to 64 ASCII letters, digits and hyphens.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("\"{0}\" is not a job id")]
pub struct ParseJobIdError(String);

impl FromStr for JobId {
    type Err = ParseJobIdError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
        if text.is_empty() || text.len() > 64 || !text.bytes().all(is_allowed) {
            return Err(ParseJobIdError(text.to_owned()));
        }
        Ok(Self(text.to_owned()))
    }
}

/// How an apply was confirmed. The audit log records it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Confirmed {
    /// The operator typed the confirmation at a prompt.
    Typed,
    /// The operator passed `--yes HASH`.
    ByHash,
    /// The operator passed `--yes-to-all`.
    YesToAll,
}

/// The user and session that perform an action.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Who {
    /// The user that the process runs as.
    pub user: String,
    /// The terminal device, such as `/dev/pts/3`, if there is one.
    pub terminal: Option<String>,
    /// The user who called sudo (`SUDO_USER`).
    pub sudo_user: Option<String>,
    /// Client and server of the SSH session (`SSH_CONNECTION`).
    pub ssh_connection: Option<String>,
    /// The host name; empty if unknown.
    pub host: String,
}

impl Who {
    /// Returns a value with only the user name set.
    pub fn named(user: &str) -> Self {
        Self { user: user.to_owned(), ..Self::default() }
    }
}

impl fmt::Display for Who {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.user)?;
        if let Some(sudo) = &self.sudo_user {
            write!(f, " (sudo {sudo})")?;
        }
        if let Some(terminal) = &self.terminal {
            write!(f, " on {terminal}")?;
        }
        Ok(())
    }
}

/// The parameters for applying a stored plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct JobSpec {
    /// The plan's full hash.
    pub plan: String,
    /// Further configured log dirs to lock. The job is refused if another process holds any of them. The plan's own log
    /// dirs need not be listed.
    pub also_locked: Vec<PathBuf>,
    /// The start time, for the audit log.
    pub started_at: Timestamp,
    /// The user who started the job, for the audit log.
    pub who: Who,
    /// How the plan was confirmed, for the audit log.
    pub confirmed: Confirmed,
    /// The number of worker threads; `None` adapts it to the cores and the disks.
    pub threads: Option<usize>,
    /// The hash of the plan that this plan undoes, if it is an undo.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undoes: Option<String>,
}

impl JobSpec {
    /// Returns the parameters for applying `stored`, locking only the plan's own log dirs.
    pub fn of(stored: &StoredPlan, started_at: Timestamp, who: Who, confirmed: Confirmed) -> Self {
        Self {
            plan: stored.hash.clone(),
            also_locked: Vec::new(),
            started_at,
            who,
            confirmed,
            threads: None,
            undoes: stored.plan.undoes.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_cannot_leave_its_folder() {
        assert!("20261130T101500-7f3a91c2".parse::<JobId>().is_ok());
        for text in ["", "..", "a/b", "a b", &"x".repeat(65)] {
            assert!(text.parse::<JobId>().is_err());
        }
    }
}
