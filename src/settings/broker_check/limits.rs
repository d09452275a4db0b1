//! Checks the limits of `server.properties` that are not in the definition of a key: those between two keys, and those
//! that a component of Kafka checks when it starts. An `Option<()>` result only lets `?` skip an unknown value.

use super::CheckedConfig;
use super::roles::NodeRole;
use super::value::{is_host, split_list};
use crate::format::java;

/// Pairs of keys of which the first must not be greater than the second.
const AT_MOST: [(&str, &str); 6] = [
    ("replica.fetch.wait.max.ms", "replica.socket.timeout.ms"),
    ("replica.fetch.wait.max.ms", "replica.lag.time.max.ms"),
    ("group.streams.num.standby.replicas", "group.streams.max.standby.replicas"),
    ("group.streams.num.warmup.replicas", "group.streams.max.warmup.replicas"),
    ("group.streams.min.task.offset.interval.ms", "group.streams.task.offset.interval.ms"),
    ("offsets.commit.required.acks", "offsets.topic.replication.factor"),
];

/// Settings `group.TYPE.NAME` that must be between `group.TYPE.min.NAME` and `group.TYPE.max.NAME`.
const GROUP_SETTINGS: [&str; 6] = [
    "heartbeat.interval.ms",
    "session.timeout.ms",
    "assignment.interval.ms",
    "record.lock.duration.ms",
    "delivery.count.limit",
    "partition.max.record.locks",
];

/// Keys with a minimum that their definition does not have.
const MINIMUMS: [(&str, i64); 4] =
    [("log.roll.ms", 1), ("log.roll.jitter.ms", 0), ("log.cleaner.threads", 1), ("offsets.commit.required.acks", -1)];

/// Minimums for a node with the broker role. With a smaller value it fails or never registers with the controller.
const BROKER_MINIMUMS: [(&str, i64); 3] =
    [("log.flush.interval.ms", 0), ("initial.broker.registration.timeout.ms", 1), ("server.max.startup.time.ms", 1)];

pub(super) fn check(config: &mut CheckedConfig) {
    for (key, min) in MINIMUMS {
        check_at_least(config, key, min);
    }
    for (lower, upper) in AT_MOST {
        check_at_most(config, lower, upper);
    }
    check_groups(config);
    check_retention(config);
    check_cleaner_buffer(config);
    check_sockets(config);
    check_connection_overrides(config);
    check_codecs_and_level(config);
    let role = NodeRole::from_config(config);
    if role.is_some_and(|role| role != NodeRole::ZooKeeperBroker) {
        check_at_most(config, "metadata.log.segment.min.bytes", "metadata.log.segment.bytes");
    }
    if role.is_some_and(NodeRole::is_broker) {
        for (key, min) in BROKER_MINIMUMS {
            check_at_least(config, key, min);
        }
        if !config.is_set("log.flush.interval.ms") {
            check_at_least(config, "log.flush.scheduler.interval.ms", 0);
        }
        check_at_most(config, "log.cleaner.min.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms");
        if config.is_enabled("remote.log.storage.system.enable") {
            check_tiered_storage(config);
        }
    }
}

fn check_at_least(config: &mut CheckedConfig, key: &str, min: i64) {
    if config.number(key).is_some_and(|number| number < min) {
        config.reject_expecting(key, &format!("at least {min}"));
    }
}

fn check_at_most(config: &mut CheckedConfig, lower: &str, upper: &str) -> Option<()> {
    if config.number(lower)? > config.number(upper)? {
        reject_conflict(config, lower, "must not be greater than", upper);
    }
    Some(())
}

fn check_less_than(config: &mut CheckedConfig, lower: &str, upper: &str) -> Option<()> {
    if config.number(lower)? >= config.number(upper)? {
        reject_conflict(config, lower, "must be less than", upper);
    }
    Some(())
}

/// Rejects `first` if it is set, and else `second`.
fn reject_conflict(config: &mut CheckedConfig, first: &str, relation: &str, second: &str) {
    let text = format!("{} {relation} {}.", config.describe(first), config.describe(second));
    let key = if config.is_set(first) { first } else { second };
    config.reject(key, text, "Change one of the two.");
}

fn check_groups(config: &mut CheckedConfig) {
    for group in ["group.consumer", "group.share", "group.streams"] {
        for name in GROUP_SETTINGS {
            let key = format!("{group}.{name}");
            check_at_most(config, &format!("{group}.min.{name}"), &key);
            check_at_most(config, &key, &format!("{group}.max.{name}"));
        }
        if config.release.is_at_least(4, 0) {
            let heartbeat = format!("{group}.heartbeat.interval.ms");
            check_less_than(config, &heartbeat, &format!("{group}.session.timeout.ms"));
        }
    }
    check_at_most(config, "group.share.max.size", "group.share.max.share.sessions");
    let key = "share.coordinator.snapshot.update.records.per.snapshot";
    if config.number(key).is_some_and(|records| records > 500) {
        config.reject_expecting(key, "at most 500");
    }
    let key = "group.share.assignors";
    if config.release.keys().contains_key(key) && config.list(key).is_some_and(|all| all.len() != 1) {
        config.reject_expecting(key, "exactly one assignor");
    }
    let key = "group.coordinator.rebalance.protocols";
    if config.list(key).is_some_and(|protocols| !protocols.iter().any(|protocol| protocol == "classic")) {
        config.reject_expecting(key, "a list that includes classic");
    }
}

/// Returns the key that sets the retention time, and that time in milliseconds.
fn retention_time(config: &CheckedConfig) -> Option<(&'static str, i64)> {
    let finer_units = [("log.retention.ms", 1), ("log.retention.minutes", 60_000)];
    let configured = finer_units.into_iter().find(|(key, _)| config.is_set(key));
    let (key, unit) = configured.unwrap_or(("log.retention.hours", 3_600_000));
    Some((key, config.number(key)?.saturating_mul(unit)))
}

fn check_retention(config: &mut CheckedConfig) {
    if let Some((key, 0)) = retention_time(config) {
        config.reject_expecting(key, "at least 1, or -1 for no limit");
    }
}

fn check_cleaner_buffer(config: &mut CheckedConfig) -> Option<()> {
    let buffer = "log.cleaner.dedupe.buffer.size";
    let threads = "log.cleaner.threads";
    if config.number(buffer)?.checked_div(config.number(threads)?)? <= 1 << 20 {
        reject_conflict(config, buffer, "must be more than 1 MiB for each of", threads);
    }
    Some(())
}

fn check_sockets(config: &mut CheckedConfig) {
    if config.number("queued.max.request.bytes").is_some_and(|bytes| bytes > 0) {
        check_at_most(config, "socket.request.max.bytes", "queued.max.request.bytes");
    }
    if config.number("connections.max.idle.ms").is_some_and(|idle| idle >= 0) {
        check_less_than(config, "connection.failed.authentication.delay.ms", "connections.max.idle.ms");
    }
    for key in ["socket.receive.buffer.bytes", "socket.send.buffer.bytes"] {
        if config.number(key).is_some_and(|bytes| bytes == 0 || bytes < -1) {
            config.reject_expecting(key, "at least 1, or -1 for the default of the system");
        }
    }
}

fn check_connection_overrides(config: &mut CheckedConfig) -> Option<()> {
    let key = "max.connections.per.ip.overrides";
    let text = config.value(key)?;
    let is_valid = |entry: &str| {
        let (host, count) = entry.rsplit_once(':').unwrap_or_default();
        is_host(host.trim()) && java::parse_i32(count.trim()).is_some()
    };
    if !split_list(text.trim_end_matches([',', ' ', '\t'])).into_iter().all(is_valid) {
        config.reject_expecting(key, "a comma-separated list of HOST:COUNT");
    } else if text.is_empty() {
        check_at_least(config, "max.connections.per.ip", 1);
    }
    Some(())
}

/// Checks the keys whose values select a variant that the definition does not list.
fn check_codecs_and_level(config: &mut CheckedConfig) {
    for key in ["offsets.topic.compression.codec", "share.coordinator.state.topic.compression.codec"] {
        if config.number(key).is_some_and(|id| !(0..=4).contains(&id)) {
            config.reject_expecting(key, "a number from 0 to 4");
        }
    }
    let level = config.value("metrics.recording.level").map(|level| level.to_uppercase());
    if level.is_some_and(|level| !["INFO", "DEBUG", "TRACE"].contains(&level.as_str())) {
        config.reject_expecting("metrics.recording.level", "one of INFO, DEBUG, TRACE");
    }
}

fn check_tiered_storage(config: &mut CheckedConfig) {
    if !config.is_set("remote.log.storage.manager.class.name") {
        config.reject_missing("remote.log.storage.manager.class.name", "Tiered storage needs it.");
    }
    let bytes = config.number("log.retention.bytes").map(|bytes| ("log.retention.bytes", bytes));
    let totals = [("log.local.retention.ms", retention_time(config)), ("log.local.retention.bytes", bytes)];
    for (local_key, total) in totals {
        // A retention of -1 means no limit.
        if let (Some(local), Some((total_key, total))) = (config.number(local_key), total)
            && total >= 0
            && (local == -1 || local > total)
        {
            reject_conflict(config, local_key, "must not keep more than", total_key);
        }
    }
}
