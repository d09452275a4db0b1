//! Finds the cluster ids that KRaft nodes have logged at startup. They are evidence if `meta.properties` is lost.
//!
//! ```text
//! [BrokerLifecycleManager id=1] Incarnation INCARNATION of broker 1 in cluster CLUSTER is now STARTING.
//! [QuorumController id=1] Creating new QuorumController with clusterId CLUSTER (org.apache.kafka...)
//! ```

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use super::files::read_log_end;
use super::journal::read_journal_end;
use crate::terms::limits;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LoggedClusterId {
    pub(crate) node_id: i32,
    pub(crate) cluster_id: String,
    /// The id of the broker's process. A controller logs none.
    pub(crate) incarnation: Option<String>,
}

impl LoggedClusterId {
    /// Searches the end of the log at `path` and of its rotated files, and its start, where a long run has its startup.
    pub(crate) fn in_file(path: &Path) -> Vec<Self> {
        if !path.is_file() {
            return Vec::new();
        }
        let (mut texts, _) = read_log_end(path, limits::ROTATED_LOGS.bytes()).unwrap_or_default();
        let mut start = Vec::new();
        if File::open(path).and_then(|file| file.take(limits::LAST_RUN.bytes()).read_to_end(&mut start)).is_ok() {
            texts.push(start);
        }
        texts.iter().flat_map(|text| Self::in_text(text)).collect()
    }

    pub(crate) fn in_journal(unit: &str) -> Vec<Self> {
        Self::in_text(&read_journal_end(unit).unwrap_or_default())
    }

    fn in_text(text: &[u8]) -> Vec<Self> {
        let text = String::from_utf8_lossy(text);
        text.lines().filter_map(|line| Self::parse_broker(line).or_else(|| Self::parse_controller(line))).collect()
    }

    fn parse_broker(line: &str) -> Option<Self> {
        let (_, rest) = line.split_once("] Incarnation ")?;
        let (incarnation, rest) = rest.split_once(" of broker ")?;
        let (node, rest) = rest.split_once(" in cluster ")?;
        Some(Self {
            node_id: node.parse().ok()?,
            cluster_id: leading_id(rest)?,
            incarnation: Some(incarnation.to_owned()),
        })
    }

    fn parse_controller(line: &str) -> Option<Self> {
        let (before, rest) = line.split_once("] Creating new QuorumController with clusterId ")?;
        let node = before.rsplit(['=', ' ']).next()?;
        Some(Self { node_id: node.parse().ok()?, cluster_id: leading_id(rest)?, incarnation: None })
    }
}

/// Returns the id at the start of `text`. An id at the very end is rejected, because the line may be cut short.
fn leading_id(text: &str) -> Option<String> {
    let (word, _) = text.split_once([' ', '"'])?;
    let id = word.trim_end_matches(['.', ',']);
    let is_plain = id.chars().all(|c| c.is_ascii_alphanumeric() || "-_=".contains(c));
    (is_plain && !id.is_empty()).then(|| id.to_owned())
}
