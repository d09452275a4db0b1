//! Describes the facts of a recording.

use jiff::tz::TimeZone;

use super::{Fact, Header, Recorded};
use crate::check::crash_loop;
use crate::observe::cluster::HiddenTopics;
use crate::plan::preflight::METADATA_LOG_DIR;
use crate::present::replicas;
use crate::present::startup::status;
use crate::present::text::{self, count, plural, sentence};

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
        Some(end) => format!("Result: {}", sentence(&status::ended_by(end, report.kernel_kill.as_ref()))),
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
        Fact::PastBoots(history) => Vec::from_iter(crash_loop::while_down(history)),
        Fact::Volumes(facts) => {
            let rows = facts.report.rows.iter();
            rows.map(|row| {
                let dir = row.facts.dir.display();
                match row.facts.space {
                    Some(space) => format!("{dir} has {} free.", text::bytes(space.free)),
                    None => format!("The free space of {dir} is unknown."),
                }
            })
            .collect()
        }
        Fact::Found { log_dir, dir_name, finding } => {
            let place = log_dir.join(dir_name.as_deref().unwrap_or_default());
            vec![format!("{}: {}", place.display(), finding.text)]
        }
        Fact::Verified(verified) => {
            let partitions = plural(verified.logs, "partition", "partitions");
            vec![format!("Verified {partitions}, {} with findings.", count(verified.bad))]
        }
        Fact::Cluster(facts) => vec![replicas::state_with_hidden(facts, hidden)],
        Fact::ClusterLost { cause } => vec![format!("No broker responds: {cause}")],
        Fact::Boot(_) | Fact::HiddenTopics(_) => vec![],
    }
}
