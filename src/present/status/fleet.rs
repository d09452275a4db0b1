//! One host's row in the table of `status --merge`, which combines the `status --json` lines of many hosts.

use serde::Deserialize;

use crate::check::verdict::{Urgency, VerdictLabel};
use crate::plan::version_source::is_stored_guess;
use crate::plan::{DownHost, HostVote, ReplicaEnd};
use crate::present::findings::printable;
use crate::present::text::{UNKNOWN, bytes, count, plural};
use crate::terms::{CommandLine, KafkaVersion};

/// The fields of a status line that the table needs. A line from another version of krescue may lack some.
#[derive(Debug, Deserialize)]
pub(crate) struct FleetHost {
    #[serde(rename = "host")]
    pub(crate) name: Option<String>,
    pub(crate) cluster_id: Option<String>,
    node_id: Option<i64>,
    kafka_version: Option<String>,
    version_source: Option<String>,
    /// `running`, `down` or `unknown`.
    broker: Option<String>,
    scan_bytes: Option<u64>,
    undecided_asks: Option<u64>,
    #[serde(default)]
    preflight: Counts,
    /// The log dirs that the host's user could not read. Its counts are incomplete if there are any.
    #[serde(default)]
    unreadable: Vec<String>,
    situation: Option<String>,
    /// The verdict on a stopped broker.
    verdict: Option<String>,
    /// The verdict on a broker whose log dirs are in use.
    health: Option<String>,
    healthy: Option<bool>,
    health_text: Option<String>,
    #[serde(default)]
    exit: u64,
    ends: Option<Vec<ReplicaEnd>>,
    vote: Option<HostVote>,
    /// The JSON object as it was read.
    #[serde(skip)]
    pub(crate) line: String,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Counts {
    fatal: u64,
    loss: u64,
    warning: u64,
}

impl FleetHost {
    pub(crate) fn parse(line: String) -> Result<Self, serde_json::Error> {
        let host: Self = serde_json::from_str(&line)?;
        Ok(Self { line, ..host })
    }

    /// Checks whether the host's `status` exited with a code other than 0, or its disk is filling. An older krescue
    /// on that host exits with 0 for a filling disk.
    pub(crate) fn needs_attention(&self) -> bool {
        self.exit != 0 || matches!(self.label(), VerdictLabel::DiskFilling | VerdictLabel::DiskFull)
    }

    fn label(&self) -> VerdictLabel {
        if self.healthy == Some(true) {
            return VerdictLabel::Healthy;
        }
        self.health
            .as_ref()
            .or(self.verdict.as_ref())
            .map_or(VerdictLabel::Unknown, |name| VerdictLabel::from_json_name(name))
    }

    /// Checks whether the broker's process exists, and its verdict is anything but HEALTHY.
    pub(crate) fn is_running_unhealthy(&self) -> bool {
        self.health.is_some() && self.label() != VerdictLabel::Healthy
    }

    /// Returns the reason for the verdict of a running broker, or else the state of the host.
    fn situation(&self) -> Option<String> {
        let reason = self.health_text.as_ref().and_then(|text| text.split_once(':'));
        reason.map(|(_, reason)| reason.trim().to_owned()).or_else(|| self.situation.clone())
    }

    pub(crate) fn is_down(&self) -> bool {
        self.broker.as_deref() == Some("down")
    }

    /// Returns the host's Kafka release, unless krescue has only guessed it.
    pub(crate) fn release(&self) -> Option<KafkaVersion> {
        if self.version_source.as_deref().is_some_and(is_stored_guess) {
            return None;
        }
        self.kafka_version.as_ref()?.parse().ok()
    }

    /// Returns a sort key that is greater for a worse host. Partitions where a startup would delete valid records
    /// (`undecided_asks`) count most, then a failing startup. Among equals, the host that scans more is worse.
    pub(crate) fn urgency(&self) -> [u64; 10] {
        let counts = &self.preflight;
        // A damaged partition that awaits the choice of a repair does not matter while the broker is running.
        let is_running = self.broker.as_deref() == Some("running");
        [
            if is_running { 0 } else { self.undecided_asks.unwrap_or(0) },
            counts.fatal,
            counts.loss,
            u64::from(!self.unreadable.is_empty()),
            u64::from(self.label().urgency() == Urgency::Danger),
            u64::from(self.needs_attention()),
            self.exit,
            u64::from(self.is_running_unhealthy()),
            counts.warning,
            self.scan_bytes.unwrap_or(0),
        ]
    }

    /// Takes the log end offsets of the host's replicas and its state in the controller quorum (`vote`), to compare
    /// them with other hosts'. Only a stopped broker has them.
    pub(crate) fn take_ends(&mut self) -> Option<DownHost> {
        let node_id = i32::try_from(self.node_id?).ok()?;
        Some(DownHost {
            host: self.name.clone().unwrap_or_else(|| UNKNOWN.to_owned()),
            node_id,
            ends: self.ends.take()?,
            vote: self.vote.take(),
        })
    }

    /// Returns the host, broker id, state, verdict, the three counts, the bytes to scan and the situation.
    pub(crate) fn cells(&self) -> Vec<String> {
        let counts = &self.preflight;
        // With an unreadable log dir, a count of 0 is shown as unknown.
        let count_cell = |number: u64| (number > 0 || self.unreadable.is_empty()).then(|| count(number));
        let cells = [
            self.name.clone(),
            self.node_id.map(|id| id.to_string()),
            self.broker.clone(),
            Some(self.label().text().to_owned()),
            count_cell(counts.fatal),
            count_cell(counts.loss),
            count_cell(counts.warning),
            self.scan_bytes.map(bytes),
            self.situation(),
        ];
        let text = |cell: Option<String>| printable(cell.as_deref().unwrap_or(UNKNOWN));
        cells.into_iter().map(text).collect()
    }
}

pub(crate) fn headline(hosts: &[FleetHost]) -> String {
    let all = plural(hosts.len() as u64, "host", "hosts");
    let unwell = hosts.iter().filter(|host| host.is_running_unhealthy()).count() as u64;
    match hosts.iter().filter(|host| host.needs_attention()).count() as u64 {
        0 if unwell > 0 => format!("{} of {all} did not report a healthy broker.", count(unwell)),
        0 => format!("{all} reported no local problems. The records were not checked for damage."),
        some => format!("{} of {all} reported problems.", count(some)),
    }
}

/// Says that a host gave no status. `reason` is its first message, or empty.
pub(crate) fn no_status_text(host: &str, reason: &str) -> String {
    match reason.trim_end_matches('.') {
        "" => format!("Host {host} gave no status."),
        reason => format!("Host {host} gave no status: {reason}."),
    }
}

/// Says that some lines of the input look like errors of unknown hosts.
pub(crate) fn error_lines_text(lines: &[usize]) -> Option<String> {
    Some(format!(
        "Hosts may be missing: the input has {} with an error or incomplete JSON (the first is line {}).",
        plural(lines.len() as u64, "line", "lines"),
        lines.first()?
    ))
}

/// Says that some lines of the input were neither a status nor an error.
pub(crate) fn other_lines_text(lines: &[usize]) -> Option<String> {
    Some(format!(
        "Skipped {} that {} did not print (the first is line {}).",
        plural(lines.len() as u64, "line", "lines"),
        CommandLine::status().json(),
        lines.first()?
    ))
}
