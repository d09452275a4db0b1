//! The format of a recording: timestamped observations as JSON lines, which can be replayed on any host.
//!
//! ```text
//! {"recording":1,"krescue":"0.1.0","host":"kafka-07","at":1796047351000}
//! {"at":1796047351020,"broker":{…}}
//! {"at":1796047351044,"listed":[…]}
//! {"at":1796047351310,"boot":{…}}
//! {"at":1796047354310,"cluster":{…}}
//! ```
//!
//! A recording has no key presses, commands or file contents. Times are Unix ms. A missing field has its default value,
//! and an unknown kind of fact is skipped and counted. Plans, retention and MirrorMaker 2 are not recorded.

use std::collections::BTreeMap;
use std::path::PathBuf;

use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};

use crate::check::crash_loop;
use crate::log::Finding;
use crate::observe::cluster::HiddenTopics;
use crate::observe::{StartupHistory, StartupReport};
use crate::plan::preflight::METADATA_LOG_DIR;
use crate::present::facts::{BrokerFacts, LogDirOverview};
use crate::present::replicas;
use crate::present::replicas::facts::ClusterFacts;
use crate::present::startup::progress;
use crate::present::text::{self, count, plural, sentence};
use crate::present::volumes::VolumesFacts;
use crate::terms::Timestamp;

/// Version 1 differs only in having no facts about a cluster.
const FORMAT_VERSION: u32 = 2;
const OLDEST_VERSION: u32 = 1;

/// The first line of a recording.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    recording: u32,
    /// The release of krescue that recorded.
    pub krescue: String,
    pub host: String,
    pub at: Timestamp,
}

impl Header {
    /// Returns the first line of a recording of `host`.
    pub fn new(host: &str, at: Timestamp) -> Self {
        Self { recording: FORMAT_VERSION, krescue: env!("CARGO_PKG_VERSION").to_owned(), host: host.to_owned(), at }
    }

    /// Parses the first line, unless its format version is not supported.
    pub fn parse(line: &str) -> Result<Self, String> {
        let header: Self = serde_json::from_str(line).map_err(|_| "the file has no recording header".to_owned())?;
        if (OLDEST_VERSION..=FORMAT_VERSION).contains(&header.recording) {
            return Ok(header);
        }
        Err(format!(
            "the recording has format version {}, but this krescue reads versions {OLDEST_VERSION} to \
             {FORMAT_VERSION}. Replay it with krescue {}",
            header.recording, header.krescue
        ))
    }
}

/// An observation about the broker, its host or its cluster.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Fact {
    /// The broker's identity, version and state.
    Broker(#[serde(deserialize_with = "BrokerFacts::read_recorded")] Box<BrokerFacts>),
    /// The log dirs, as listed from file names, sizes and checkpoints.
    Listed(Vec<LogDirOverview>),
    Boot(Box<StartupReport>),
    /// The earlier startups of a broker that is down.
    PastBoots(Box<StartupHistory>),
    /// A complete measurement of the volumes.
    Volumes(Box<VolumesFacts>),
    /// A finding of a scan or a verify.
    Found {
        log_dir: PathBuf,
        /// The partition directory, if the finding is about one.
        dir_name: Option<String>,
        finding: Box<Finding>,
    },
    Verified(Verified),
    /// A sample of the running cluster.
    Cluster(#[serde(deserialize_with = "ClusterFacts::read_recorded")] Box<ClusterFacts>),
    /// No broker of the cluster responded.
    ClusterLost {
        /// The error of the last request.
        cause: String,
    },
    /// The topics that ACLs hide from the following samples of the cluster.
    HiddenTopics(HiddenTopics),
}

/// The JSON keys of the variants of [`Fact`].
pub(crate) const KINDS: [&str; 10] = [
    "broker",
    "listed",
    "boot",
    "past_boots",
    "volumes",
    "found",
    "verified",
    "cluster",
    "cluster_lost",
    "hidden_topics",
];

/// A line of a recording after the header.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Recorded {
    pub at: Timestamp,
    /// The observation, stored under the key of its kind.
    #[serde(flatten)]
    pub fact: Fact,
}

impl Recorded {
    /// Parses a line after the header. Returns `None` for a kind of fact that only a newer krescue knows.
    pub fn parse(line: &str) -> Result<Option<Self>, String> {
        let message = match serde_json::from_str(line) {
            Ok(recorded) => return Ok(Some(recorded)),
            Err(error) => error.to_string(),
        };
        match serde_json::from_str::<UnknownFactLine>(line) {
            Ok(other) if other.kind.len() == 1 && !KINDS.iter().any(|kind| other.kind.contains_key(*kind)) => Ok(None),
            _ => Err(message),
        }
    }
}

#[derive(Debug, Deserialize)]
struct UnknownFactLine {
    #[serde(rename = "at")]
    _at: Timestamp,
    #[serde(flatten)]
    kind: BTreeMap<String, serde_json::Value>,
}

/// The totals of a verification.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Verified {
    /// The number of partitions that were read.
    pub logs: u64,
    /// The total size of those partitions, in bytes.
    pub bytes: u64,
    /// The partitions in which a problem was found.
    pub bad: u64,
}

/// Returns the host, the start and the length of a recording, and how its last startup ended.
pub(crate) fn headline(header: &Header, facts: &[Recorded], zone: &TimeZone) -> Vec<String> {
    let ms = facts.last().map_or(0, |last| last.at.0.saturating_sub(header.at.0));
    let mut lines = vec![format!(
        "Recording of {}, started {}, {} long.",
        header.host,
        text::date_time(header.at, zone),
        text::duration(u64::try_from(ms).unwrap_or(0) / 1000)
    )];
    let last_startup = facts.iter().rev().find_map(|recorded| match &recorded.fact {
        Fact::Boot(report) => Some(report),
        _ => None,
    });
    lines.extend(last_startup.map(|report| match &report.end {
        Some(end) => format!("Result: {}", sentence(&progress::end_text_with_kill(end, report.kernel_kill.as_ref()))),
        None => "The recording ends before the startup does.".to_owned(),
    }));
    lines
}

/// Returns the lines that describe a fact. A startup report and a list of hidden topics have none here.
pub(crate) fn describe(fact: &Fact, hidden: &HiddenTopics) -> Vec<String> {
    match fact {
        Fact::Broker(broker) => vec![match broker.node_id {
            Some(id) => format!("Broker {id}, Kafka {}.", broker.version),
            None => format!("Broker with an unknown id, Kafka {}.", broker.version),
        }],
        Fact::Listed(dirs) => {
            let logs = dirs.iter().flat_map(|dir| &dir.partitions);
            let partitions = logs.filter(|log| log.dir_name != METADATA_LOG_DIR).count() as u64;
            let partitions = plural(partitions, "partition", "partitions");
            vec![format!("{partitions} in {}.", plural(dirs.len() as u64, "log dir", "log dirs"))]
        }
        Fact::PastBoots(history) => Vec::from_iter(crash_loop::labeled_loop_while_down(history)),
        Fact::Volumes(facts) => {
            let lines = facts.report.rows.iter().map(|row| {
                let dir = row.facts.dir.display();
                match row.facts.space {
                    Some(space) => format!("{dir} has {} free.", text::bytes(space.free)),
                    None => format!("The free space of {dir} is unknown."),
                }
            });
            lines.collect()
        }
        Fact::Found { log_dir, dir_name, finding } => {
            let place = log_dir.join(dir_name.as_deref().unwrap_or_default());
            vec![format!("{}: {}", place.display(), finding.text)]
        }
        Fact::Verified(verified) => {
            let partitions = plural(verified.logs, "partition", "partitions");
            vec![format!("Verified {partitions}, {} with findings.", count(verified.bad))]
        }
        Fact::Cluster(facts) => vec![replicas::cluster_state_text(facts, hidden)],
        Fact::ClusterLost { cause } => vec![format!("No broker responds: {cause}")],
        Fact::Boot(_) | Fact::HiddenTopics(_) => vec![],
    }
}
