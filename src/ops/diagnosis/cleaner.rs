//! Diagnoses a log cleaner that is off, has died or has given up on a partition.
//!
//! These are rules of `super::diagnose` for a running broker. They use its threads, its settings and the cleaner's log.

use std::collections::BTreeSet;
use std::time::UNIX_EPOCH;

use super::RunningFacts;
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::host::config_edits::broker_settings;
use crate::metadata::ConfigSource;
use crate::mirror::GROUPS_TOPIC;
use crate::observe::process::cleaner_thread_count;
use crate::observe::server_log::CleanerLog;
use crate::ops::cluster::transactions::STATE_TOPIC;
use crate::ops::offline::repeated_options;
use crate::ops::retention::EffectiveConfig;
use crate::ops::retention::host_logs::cleaner_log;
use crate::present::text::{topic_list, with_period};
use crate::terms::{CommandLine, TopicPartition};

/// Only this much of the end of each log file is read, unless a cleaner thread is missing.
const RECENT_LOG_BYTES: u64 = 2 << 20;

pub(super) fn diagnose(facts: &RunningFacts<'_>) -> Option<Diagnosis> {
    if let Some(off) = diagnose_disabled(facts) {
        return Some(off);
    }
    let began = facts.started_at.map(|time| time.0);
    let log = facts.log_file.as_ref().map(|path| {
        CleanerLog::read_last(path, began, RECENT_LOG_BYTES, &|partition, at| exists_since(facts, partition, at))
    });
    let CleanerLog { uncleanable, thread_error } = log.unwrap_or_default();
    if thread_error.is_some() || lacks_thread(facts) == Some(true) {
        return Some(diagnose_dead(facts, thread_error.or_else(|| cleaner_log(facts.host).thread_error).as_deref()));
    }

    let first = uncleanable.first()?;
    let names: Vec<_> = uncleanable.iter().map(|failure| failure.partition.to_string()).collect();
    let reason = format!(
        "The log cleaner no longer compacts {}.{}",
        topic_list(names.iter().map(String::as_str)),
        cause_text(first.cause.as_deref())
    );
    let step = format!(
        "When preflight --stop allows it, stop the broker, repair any corrupt batch with `{}`, and start it again.",
        CommandLine::salvage().partition(first.partition.to_string()).with(&repeated_options(facts.context))
    );
    Some(Diagnosis::new("cleaner_gave_up", Harm::Upkeep, reason, step))
}

/// Reports a broker that runs without a log cleaner, although it has partitions of compacted topics.
fn diagnose_disabled(facts: &RunningFacts<'_>) -> Option<Diagnosis> {
    let host = facts.host;
    // The threads are cheaper to count than the settings are to read.
    if facts.pid.and_then(cleaner_thread_count) > Some(0) {
        return None;
    }
    let config = EffectiveConfig::in_effect(host, host.topics_with_log());
    let settings = config.broker_settings_with_prefix("log.cleaner.");
    let (key, value) = [("log.cleaner.enable", "false"), ("log.cleaner.threads", "0")]
        .into_iter()
        .find(|(key, off)| settings.get(key).is_some_and(|value| value.trim().eq_ignore_ascii_case(off)))?;
    let mut topics: BTreeSet<&str> = facts.dirs.partitions.iter().map(|partition| partition.topic.as_str()).collect();
    topics.retain(|topic| {
        [GROUPS_TOPIC, STATE_TOPIC].contains(topic) || config.for_topic(topic).0.cleanup_policy.value.compacts()
    });
    if topics.is_empty() || config.may_be_edited(ConfigSource::Static) {
        return None;
    }
    let reason =
        format!("The log cleaner is off ({key}={value}), so Kafka never compacts {}.", topic_list(topics.into_iter()));
    let step = format!("Remove {key} from the configuration, then restart the broker when preflight --stop allows it.");
    Some(Diagnosis::new("cleaner_off", Harm::Upkeep, reason, step))
}

fn diagnose_dead(facts: &RunningFacts<'_>, cause: Option<&str>) -> Diagnosis {
    let reason = format!("A log cleaner thread has died, so compacted topics can keep growing.{}", cause_text(cause));
    let step = if cause.is_some_and(|cause| cause.contains("OutOfMemoryError")) {
        "Give the JVM more of the memory that it ran out of, then restart the broker when preflight --stop allows it."
            .to_owned()
    } else {
        format!(
            "When preflight --stop allows it, stop the broker, check its files with `{}`, and start it again.",
            CommandLine::preflight().with(&repeated_options(facts.context))
        )
    };
    Diagnosis::new("cleaner_dead", Harm::Upkeep, reason, step)
}

fn cause_text(cause: Option<&str>) -> String {
    cause.map_or_default(|cause| format!(" Cause: {}", with_period(cause)))
}

/// Checks whether the broker has fewer cleaner threads than configured. The log line about a thread's death is soon
/// rotated away, so the threads are counted. The broker is asked for its setting before a shortage is reported.
fn lacks_thread(facts: &RunningFacts<'_>) -> Option<bool> {
    let pid = facts.pid?;
    let id = facts.host.node_id()?;
    let has_fewer = |setting: &dyn Fn(&str) -> Option<String>| {
        let is_off = setting("log.cleaner.enable").is_some_and(|text| text.eq_ignore_ascii_case("false"));
        let configured = setting("log.cleaner.threads").map_or(Some(1), |text| text.parse::<u64>().ok())?;
        Some(!is_off && cleaner_thread_count(pid)? < configured)
    };
    if !has_fewer(&|key| facts.host.candidate.broker.properties.get(key).cloned())? {
        return Some(false);
    }
    let settings = facts.ask_cluster(async |live| broker_settings(&live.client, id).await)?;
    has_fewer(&|key| settings.get(key)?.value.clone())
}

/// Checks whether the dir of `partition` has existed since the Unix time `since_ms`. An older failure no longer counts,
/// because the cleaner forgets a partition that was deleted, moved away or created again.
fn exists_since(facts: &RunningFacts<'_>, partition: &TopicPartition, since_ms: i64) -> bool {
    let created_seconds =
        |dir: std::fs::Metadata| i64::try_from(dir.created().ok()?.duration_since(UNIX_EPOCH).ok()?.as_secs()).ok();
    let dirs = facts.host.log_dirs.iter();
    let mut found = dirs.filter_map(|dir| dir.join(partition.to_string()).metadata().ok());
    found.any(|stat| created_seconds(stat).is_none_or(|seconds| seconds <= since_ms / 1000))
}
