//! Finds out which of the sources that SAFE TO START needs a check has read.

use std::collections::BTreeSet;

use crate::check::CheckFacts;
use crate::client::KafkaError;
use crate::engine::Reading;
use crate::format::file_name::DirName;
use crate::host::{Host, Presence, VersionBasis};
use crate::ops::DataOrigin;
use crate::ops::metadata::stopped_brokers;
use crate::ops::preflight::config::LISTENER_OUT_OF_REACH;
use crate::plan::loss::Unchecked;
use crate::plan::preflight::{
    CheckSource, CheckSources, DirState, LogDirFacts, Problem, ProblemKind, SourceState, StartupFacts, not_checked,
};
use crate::present::leaders::brokers;
use crate::terms::broker_login::{LoginOffer, general_step};
use crate::terms::{CommandLine, TopicPartition, rights};

/// `facts` has the results of the rules, of the scan and of the comparison with the cluster.
pub(super) fn start_sources(host: &Host, reading: Reading, facts: &CheckFacts) -> CheckSources {
    let startup = host.startup();
    // A source whose own rule has reported it as unchecked needs no second entry.
    let is_reported = |kind| facts.by_rules.iter().chain(&facts.compared).any(|problem| problem.kind == kind);
    let configuration =
        if is_reported(ProblemKind::ConfigUnchecked) { SourceState::Read } else { host.configuration_state() };
    let listeners = if is_reported(LISTENER_OUT_OF_REACH) { SourceState::OutOfReach } else { SourceState::Read };
    let needs_leaders = reading != Reading::Structure
        && host.context().whose != DataOrigin::Demo
        && facts.loss.unchecked.contains(&Unchecked::Leader)
        && !is_reported(ProblemKind::LeaderUnknown);
    let version = version_check(host).map_or(SourceState::Read, |problem| SourceState::Missing(Box::new(problem)));
    CheckSources::default()
        .with(CheckSource::Batches, batches(host, reading))
        .with(CheckSource::Configuration, configuration)
        .with(CheckSource::Listeners, listeners)
        .with(CheckSource::Service, service(host))
        .with(CheckSource::KafkaVersion, version)
        .with(CheckSource::FreeSpace, free_space(&startup))
        .with(CheckSource::KernelLog, host.kernel_log_state())
        .with(CheckSource::Leaders, if needs_leaders { leaders(host, &startup) } else { SourceState::Read })
}

fn batches(host: &Host, reading: Reading) -> SourceState {
    if reading != Reading::Structure {
        return SourceState::Read;
    }
    let preflight = CommandLine::preflight();
    let next = match host.presence {
        Presence::Down => format!("Run {preflight} without --structure or --fix."),
        _ => format!("Run {preflight} while the broker is stopped."),
    };
    let unread = not_checked("Batches were not read, so it is unknown whether Kafka would truncate a partition.");
    SourceState::Missing(Box::new(Problem { kind: ProblemKind::BatchesUnread, ..unread.next(next) }))
}

fn service(host: &Host) -> SourceState {
    let Some(service) = &host.launch.unclear_service else {
        return SourceState::Read;
    };
    SourceState::missing(
        format!("It is unknown whether {service} starts the broker with these log dirs."),
        "Read its start script, and name the log dirs with --config and --log-dirs.",
    )
}

/// Returns a skipped check if the Kafka version is unknown, or is one that krescue was not tested with.
pub(crate) fn version_check(host: &Host) -> Option<Problem> {
    let version = host.version.version;
    if let Some(last) = &host.last_release {
        let text =
            format!("The broker's jars were not found. The checks assume Kafka {version}, because {}.", last.evidence);
        return Some(not_checked(text).next("If another version will start, name it with --kafka-version."));
    }
    if host.version.basis == VersionBasis::Assumed {
        let text = format!("The Kafka version is unknown. The checks assume {version}.");
        return Some(not_checked(text).next("Name the version with --kafka-version."));
    }
    if version.is_compared() {
        return None;
    }
    Some(not_checked(format!("krescue was not tested against Kafka {version}.")))
}

fn free_space(startup: &StartupFacts) -> SourceState {
    let Some(dir) = startup.dirs.iter().find(|dir| dir.state == DirState::Listed && dir.volume.is_none()) else {
        return SourceState::Read;
    };
    SourceState::missing(
        format!("The free space of {} could not be read.", dir.path.display()),
        rights::access_advice(),
    )
}

/// A follower deletes the records that its leader lacks, so each running leader must have been compared with it.
fn leaders(host: &Host, startup: &StartupFacts) -> SourceState {
    let logs = startup.dirs.iter().flat_map(LogDirFacts::logs);
    let partitions = logs.filter_map(|log| match &log.parsed {
        DirName::Normal(partition) => Some(partition),
        _ => None,
    });
    let partitions: Vec<_> = partitions.collect();
    if let Some(topic) = hidden_topic(host, &partitions) {
        return SourceState::missing(
            format!("The cluster does not describe topic {topic} to krescue, so its leaders were not asked."),
            match host.login_offer() {
                LoginOffer::Nothing => {
                    "Pass --command-config FILE with a login that has the Describe permission on all topics.".to_owned()
                }
                LoginOffer::Permissions | LoginOffer::Connection => general_step(),
            },
        );
    }
    let silent = silent_brokers(host, &partitions);
    if silent.is_empty() {
        return SourceState::Read;
    }
    let next = if host.has_cluster_answer() {
        format!("Run {} to see the state of the leaders, then check again.", CommandLine::replicas())
    } else if host.login_offer() == LoginOffer::Connection {
        general_step()
    } else {
        "Name a running broker with --bootstrap HOST:PORT, and add --command-config FILE if it needs a login."
            .to_owned()
    };
    let text = format!(
        "There is no answer from {}, so it is unknown what this broker would truncate to follow its leaders.",
        brokers(silent)
    );
    SourceState::missing(text, next)
}

/// Returns the brokers that may lead one of `partitions`, and were not compared with this broker.
fn silent_brokers(host: &Host, partitions: &[&TopicPartition]) -> BTreeSet<i32> {
    if let Some(cluster) = host.cluster() {
        let uncompared = partitions.iter().filter(|partition| !cluster.comparisons.contains_key(**partition));
        let leaders = uncompared.filter_map(|partition| cluster.metadata.partitions.get(*partition)?.leader);
        return leaders.filter(|leader| Some(*leader) != host.node_id()).collect();
    }
    let holders = host.holders();
    let others: BTreeSet<i32> = partitions.iter().filter_map(|partition| holders(partition).others).flatten().collect();
    let Some(image) = &host.topics().image else {
        return others;
    };
    // A stopped broker leads nothing. ZooKeeper has no registration of one.
    let stopped = stopped_brokers(image, &others);
    others.into_iter().filter(|id| image.broker(*id).is_some() && !stopped.contains(id)).collect()
}

/// Returns a topic of `partitions` that the cluster does not list, although it is not known to be deleted.
fn hidden_topic(host: &Host, partitions: &[&TopicPartition]) -> Option<String> {
    let cluster = host.cluster()?;
    let unlisted = partitions.iter().filter(|partition| !cluster.metadata.partitions.contains_key(**partition));
    let unlisted: BTreeSet<_> = unlisted.map(|partition| partition.topic.clone()).collect();
    let first = unlisted.first()?.clone();
    let names = Vec::from_iter(unlisted);
    let answer = cluster.ask_again(|client| async move { client.metadata(Some(&names)).await });
    let Some(Ok(answer)) = answer else {
        return Some(first);
    };
    let (topic, _) = answer.refused.into_iter().find(|(_, error)| *error != KafkaError::UNKNOWN_TOPIC_OR_PARTITION)?;
    Some(topic)
}
