//! Converts between the facts of a recording and the events and state of the dashboard. A *recording* is a file of
//! timed observations that `:record` writes, so that the dashboard can replay an incident later.

use std::sync::Arc;

use crate::dashboard::event::Event;
use crate::dashboard::state::logs::Logs;
use crate::dashboard::state::world::World;
use crate::engine::JobEvent;
use crate::present::facts::{LogDirOverview, PartitionOverview};
use crate::present::recording::{Fact, Recorded};
use crate::present::volumes::VolumesFacts;

impl Recorded {
    pub(crate) fn into_event(self) -> Event {
        match self.fact {
            Fact::Broker(broker) => Event::BrokerOpened(broker),
            Fact::Listed(dirs) => Event::LogDirsListed(dirs),
            Fact::Boot(report) => Event::StartupSampled(report),
            Fact::PastBoots(history) => Event::PastStartups(history),
            Fact::Volumes(facts) => Event::VolumesMeasured(Ok(Arc::from(facts))),
            Fact::Found { log_dir, dir_name, finding } => {
                Event::WorkReported(JobEvent::Finding { log_dir, dir_name, finding: *finding })
            }
            Fact::Verified(verified) => Event::Verified(verified),
            Fact::Cluster(facts) => Event::ClusterSampled(facts),
            Fact::HiddenTopics(hidden) => Event::HiddenTopics(hidden),
            Fact::ClusterLost { cause } => Event::ClusterLost { cause, at: self.at },
        }
    }
}

impl Fact {
    /// Returns the fact to record for an event; `None` for keys, ticks and krescue's own actions.
    pub(crate) fn of_event(event: &Event) -> Option<Self> {
        Some(match event {
            Event::BrokerOpened(broker) => Self::Broker(broker.clone()),
            Event::LogDirsListed(dirs) => Self::Listed(dirs.clone()),
            Event::StartupSampled(report) => Self::Boot(report.clone()),
            Event::PastStartups(history) => Self::PastBoots(history.clone()),
            Event::VolumesMeasured(Ok(facts)) => Self::of_volumes(facts)?,
            Event::WorkReported(JobEvent::Finding { log_dir, dir_name, finding }) => {
                Self::Found { log_dir: log_dir.clone(), dir_name: dir_name.clone(), finding: Box::new(finding.clone()) }
            }
            Event::Verified(verified) => Self::Verified(*verified),
            Event::ClusterSampled(facts) => Self::Cluster(facts.clone()),
            Event::HiddenTopics(hidden) => Self::HiddenTopics(hidden.clone()),
            Event::ClusterLost { cause, .. } => Self::ClusterLost { cause: cause.clone() },
            _ => return None,
        })
    }

    /// Returns `None` while the measurement is incomplete, so that only its final result is recorded.
    fn of_volumes(facts: &VolumesFacts) -> Option<Self> {
        facts.report.is_whole().then(|| Self::Volumes(Box::new(facts.clone())))
    }
}

/// Returns the facts that the dashboard has already, so that a recording can begin in the middle of a session.
pub(crate) fn known_facts(world: &World) -> Vec<Fact> {
    let hidden = &world.cluster.hidden_topics;
    let facts = [
        world.broker.clone().map(|broker| Fact::Broker(Box::new(broker))),
        world.listed_at.map(|_| Fact::Listed(log_dir_listing(&world.logs))),
        world.startup.as_ref().map(|startup| Fact::Boot(Box::new(startup.report_with_all_events()))),
        world.past_startups.clone().map(|history| Fact::PastBoots(Box::new(history))),
        world.volumes.as_deref().and_then(Fact::of_volumes),
        (!hidden.is_empty()).then(|| Fact::HiddenTopics(hidden.clone())),
        world.cluster.facts.clone().map(|facts| Fact::Cluster(Box::new(facts))),
    ];
    facts.into_iter().flatten().collect()
}

fn log_dir_listing(logs: &Logs) -> Vec<LogDirOverview> {
    let dirs = logs.dirs.iter().enumerate();
    dirs.map(|(index, dir)| LogDirOverview {
        path: dir.path.clone(),
        stop: dir.stop_state,
        why: dir.stop_evidence.clone(),
        findings: dir.findings.clone(),
        partitions: logs
            .rows()
            .filter(|row| row.dir == index)
            .map(|row| PartitionOverview {
                dir_name: row.dir_name.clone(),
                segments: row.segments.unwrap_or(0),
                bytes: row.bytes.unwrap_or(0),
                startup_reads: row.startup_read_bytes,
                findings: row.findings.clone(),
            })
            .collect(),
    })
    .collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::plan::{TruncationCause, TruncationForecast};
    use crate::present::recording::Header;
    use crate::present::recording::KINDS;
    use crate::present::replicas::facts::ClusterFacts;
    use crate::present::replicas::facts::ReplicaForecast;
    use crate::terms::Timestamp;
    use crate::terms::{Offset, TopicPartition};

    #[test]
    fn a_line_says_what_it_said() {
        let header = Header::new("kafka-07", Timestamp(5));
        let line = serde_json::to_string(&header).unwrap();
        assert_eq!(Header::parse(&line), Ok(header));
        let recorded = Recorded { at: Timestamp(7), fact: Fact::Listed(Vec::new()) };
        let line = serde_json::to_string(&recorded).unwrap();
        assert_eq!(line, r#"{"at":7,"listed":[]}"#);
        assert_eq!(Recorded::parse(&line), Ok(Some(recorded)));
    }

    #[test]
    fn what_is_seen_of_a_cluster_is_read_as_it_was_written() {
        let partition = TopicPartition::new("orders", 7);
        let forecast = ReplicaForecast {
            forecast: TruncationForecast {
                log_end: Offset(9),
                cut_to: Offset(7),
                records: 2,
                acknowledged: 0,
                epoch: None,
                cause: Some(TruncationCause::LeaderEndsBefore),
            },
            is_recovered: true,
        };
        let facts = ClusterFacts {
            at: Timestamp(6),
            took_ms: 1,
            requests: 9,
            found_by: "--bootstrap".to_owned(),
            is_from_demo: false,
            is_partial: false,
            node_id: Some(3),
            brokers: vec![(1, None), (2, Some("it does not answer".to_owned()))],
            rows: Vec::new(),
            forecasts: BTreeMap::from([(partition, forecast)]),
            quorum: None,
            volumes: Vec::new(),
            features: BTreeMap::new(),
        };
        for fact in [Fact::Cluster(Box::new(facts)), Fact::ClusterLost { cause: "refused".to_owned() }] {
            let recorded = Recorded { at: Timestamp(7), fact };
            let line = serde_json::to_string(&recorded).unwrap();
            assert_eq!(Recorded::parse(&line), Ok(Some(recorded)), "{line}");
        }
    }

    #[test]
    fn each_kind_is_known_and_what_is_none_is_left_out() {
        for kind in KINDS {
            let line = format!(r#"{{"at":7,"{kind}":7}}"#);
            assert!(Recorded::parse(&line).is_err(), "{line}");
        }
        assert_eq!(Recorded::parse(r#"{"at":1,"metrics":{"x":[1]}}"#), Ok(None));
        // Layout 1 knew no cluster, and its looks had fewer fields.
        let old = r#"{"recording":1,"krescue":"0.1.0","host":"h","at":1}"#;
        assert!(Header::parse(old).is_ok());
        for line in [r#"{"at":1}"#, r#"{"metrics":1}"#, r#"{"at":1,"a":1,"b":2}"#, "7"] {
            assert!(Recorded::parse(line).is_err(), "{line}");
        }
    }

    #[test]
    fn what_is_no_recording_is_said_to_be_none() {
        assert!(Header::parse("[2026-11-30 07:51:11,146] INFO x (y)").unwrap_err().contains("no recording"));
        let later = r#"{"recording":9,"krescue":"7.0.0","host":"h","at":1}"#;
        assert!(Header::parse(later).unwrap_err().contains("krescue 7.0.0"));
    }

    #[test]
    fn keys_are_no_facts() {
        assert_eq!(Fact::of_event(&Event::Tick(Timestamp(1))), None);
    }
}
