//! Evidence about a partition's other replicas, and the safety checks and advice that depend on it.
//!
//! A finding (a problem that an inspection reports) is first worded as if the partition had no other replica. This
//! module adds the advice that needs one, such as to refetch the partition from its leader.

use serde::{Deserialize, Serialize};

use crate::format::file_name::PartitionFile;
use crate::format::quantity::duration_text;
use crate::log::{Finding, FindingCode, Severity};
use crate::terms::{CommandLine, Offset, Timestamp};

/// The reason to refuse a change to a replica without [`ReplicaEvidence`].
pub(super) const UNKNOWN_ISR: &str = "this may be the last copy: the ISR is unknown, because neither a metadata log nor \
     ZooKeeper was read (name a running broker with --bootstrap HOST:PORT, or server.properties with --config FILE)";

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EvidenceSource {
    /// This host's metadata log, as of the time when the broker stopped.
    #[default]
    Disk,
    /// The other brokers, queried while this one is down.
    Cluster,
    /// ZooKeeper. While no broker runs, it has the state that the last controller wrote.
    #[serde(rename = "zookeeper")]
    ZooKeeper,
}

/// What is known about a partition's leader and ISR.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaEvidence {
    /// This broker's id; `None` if it is not known.
    pub broker: Option<i32>,
    pub isr: Vec<i32>,
    pub leader: Option<i32>,
    /// The time of the last metadata record, or of the cluster's response.
    pub as_of: Timestamp,
    #[serde(default)]
    pub source: EvidenceSource,
    /// The log end offset that each responding broker reported, by broker id. This is a list of pairs because a tagged
    /// JSON value cannot have numeric keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ends: Vec<(i32, Offset)>,
}

impl ReplicaEvidence {
    pub(crate) fn other_in_sync(&self) -> impl Iterator<Item = i32> + '_ {
        self.isr.iter().copied().filter(|id| self.broker != Some(*id))
    }

    /// Describes the source and the age of the evidence.
    pub fn source(&self, now: Timestamp) -> String {
        let age = now.0.saturating_sub(self.as_of.0).max(0) / 1000;
        let source = match self.source {
            EvidenceSource::Disk => "this host's metadata",
            EvidenceSource::Cluster => "the running cluster",
            EvidenceSource::ZooKeeper => "ZooKeeper",
        };
        format!("according to {source} ({} ago)", duration_text(age.unsigned_abs()))
    }

    /// Formats the other in-sync brokers, with their log end offsets if known. Returns `None` if there are none.
    pub(crate) fn others_text(&self) -> Option<String> {
        let describe = |id: i32| match self.ends.iter().find(|(broker, _)| *broker == id) {
            Some((_, end)) => format!("{id} (log end offset {end})"),
            None => id.to_string(),
        };
        let others: Vec<String> = self.other_in_sync().map(describe).collect();
        match others.as_slice() {
            [] => None,
            [one] => Some(format!("broker {one}")),
            _ => Some(format!("brokers {}", others.join(", "))),
        }
    }

    /// Returns the reason why the replica cannot be moved to the quarantine and refetched, if there is one.
    ///
    /// The controller can elect any member of the ISR. If this broker is a member and all brokers go down, it may lead
    /// with an empty log, and the other replicas are then emptied too. A broker that is down cannot join the ISR.
    pub fn forbids_set_aside(&self, now: Timestamp) -> Option<String> {
        let Some(broker) = self.broker else {
            return Some("the id of this broker is unknown".to_owned());
        };
        let source = self.source(now);
        if self.other_in_sync().next().is_none() {
            return Some(format!("this may be the last copy: no other replica is in sync {source}"));
        }
        if self.isr.contains(&broker) {
            let advice = match self.source {
                EvidenceSource::Disk => ". Check the running cluster with --bootstrap HOST:PORT",
                EvidenceSource::Cluster | EvidenceSource::ZooKeeper => "",
            };
            return Some(format!(
                "this broker is in the ISR {source}, so it could become leader with an empty log{advice}"
            ));
        }
        (self.source != EvidenceSource::Disk && self.leader.is_none())
            .then(|| format!("the partition has no leader {source}"))
    }

    /// Describes which other brokers are in sync, and how old that evidence is.
    pub(crate) fn in_sync_text(&self, now: Timestamp) -> String {
        let others = self.others_text().map(|text| format!("{text}; their data was not verified"));
        let others = others.as_deref().unwrap_or("no other broker");
        format!("in sync {}: {others}", self.source(now))
    }

    /// Returns the finding that describes the other replicas of a truncated one.
    pub fn finding(&self, now: Timestamp) -> Finding {
        let source = self.source(now);
        let Some(others) = self.others_text() else {
            let text = format!("No other replica is in sync {source}. The truncated records exist nowhere else.");
            return Finding::new(FindingCode::LastInSyncCopy, Severity::Loss, text)
                .next("Keep the quarantine until the partition is healthy again.");
        };
        let leader = self.leader.map_or_else(|| "none".to_owned(), |id| id.to_string());
        let text = format!(
            "In sync {source}: {others}. Leader: {leader}. If this broker becomes leader before it catches up, the \
             other replicas are truncated too."
        );
        Finding::new(FindingCode::OtherReplicas, Severity::Warning, text)
    }
}

/// Returns how another replica helps with a finding, as a clause.
fn replica_advice(finding: &Finding) -> Option<String> {
    use FindingCode as Code;
    // The repair options of a recovery say whether the leader can replace damaged records.
    if finding.severity == Severity::Routine || finding.damage.is_some() || finding.removes_bytes() {
        return None;
    }
    let is_segment = finding.file.as_deref().is_some_and(|name| PartitionFile::parse(name).is_log());
    Some(match finding.code {
        Code::Refused if finding.severity == Severity::Fatal => {
            format!("{} shows whether Kafka can refetch it from the leader", CommandLine::recover())
        }
        Code::SegmentMissing | Code::SegmentEmptied | Code::SegmentDropped => {
            "compare this replica with the other replicas before this broker becomes leader".to_owned()
        }
        Code::SegmentTooLarge | Code::NotAFile if is_segment => {
            "you can copy the partition directory from another replica while that broker is stopped".to_owned()
        }
        Code::DuplicatePartition => "compare both copies with the other replicas".to_owned(),
        Code::OffsetsGoBack | Code::OffsetOverflow | Code::LeaderEpochsChanged | Code::IndexCorrupt
            if is_segment && !finding.next.is_empty() =>
        {
            "compare this replica with the other replicas, and refetch it if it differs".to_owned()
        }
        _ => return None,
    })
}

/// Adds to `finding` the advice that needs another replica, unless the partition has none.
///
/// `others` returns the other brokers that hold the partition, or `None` if they are unknown.
pub(crate) fn advise_other_replicas(finding: &mut Finding, others: impl FnOnce() -> Option<Vec<i32>>) {
    let Some(help) = replica_advice(finding) else { return };
    let condition = match others().as_deref() {
        Some([]) => return,
        Some(_) => "The partition is replicated, so",
        None => "If the partition is replicated,",
    };
    let next = format!("{} {condition} {help}.", finding.next);
    next.trim_start().clone_into(&mut finding.next);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn others_are_named_with_the_ends_of_their_logs() {
        let mut evidence = ReplicaEvidence {
            broker: Some(1),
            isr: vec![3, 1, 2],
            leader: Some(2),
            as_of: Timestamp(0),
            source: EvidenceSource::Cluster,
            ends: vec![(1, Offset(9)), (2, Offset(700))],
        };
        let text = evidence.others_text().unwrap();
        assert_eq!(text, "brokers 3, 2 (log end offset 700)");
        evidence.isr = vec![1];
        assert_eq!(evidence.others_text(), None);
    }
}
