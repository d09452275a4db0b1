//! The text about a partition's retention settings, and about where its settings and offsets were read. A *level* is a
//! place that can set a value: the topic, a dynamic broker config, `server.properties` or Kafka's default.

use std::fmt::Write as _;

use crate::metadata::{CleanupPolicy, ConfigSource, EffectiveSetting, SourcedValue};
use crate::plan::retention::compacted_size::IgnoredLimits;
use crate::plan::retention::{FactSources, HighWatermark, PolicyEvidence, RetainedLog, RetentionLimits, TopicBudget};
use crate::present::text::{self, UNKNOWN};
use crate::terms::Timestamp;

pub(crate) fn policy_text(policy: CleanupPolicy) -> &'static str {
    match policy {
        CleanupPolicy::Delete => "delete",
        CleanupPolicy::Compact => "compact",
        CleanupPolicy::CompactDelete => "compact,delete",
        CleanupPolicy::KeepAll => "\"\"",
    }
}

/// Returns the retention limits and the cleanup policy of a partition, each with the level that set it.
pub(crate) fn limits_text(log: &RetainedLog) -> String {
    let rows = limit_rows(log).map(|(key, value)| format!("{key} {value}"));
    let tiered = if log.limits.tiered { ". The topic is tiered, so these are its local limits." } else { "" };
    format!("{}{tiered}", rows.join(", "))
}

/// Returns the parts of `limits_text` as keys and values.
pub(crate) fn limit_rows(log: &RetainedLog) -> [(&'static str, String); 3] {
    let limits = &log.limits;
    let evidence = limits.evidence;
    let ignored = IgnoredLimits::of(log);
    let row = |is_known: bool, value: &str, source: ConfigSource, is_ignored: bool| match (is_known, is_ignored) {
        (false, _) => UNKNOWN.to_owned(),
        (true, false) => format!("{value} ({source})"),
        (true, true) => format!("{value} ({source}, ignored)"),
    };
    let time = time_limit_text(limits.retention_ms);
    let size = u64::try_from(limits.retention_bytes).map_or_else(|_| "unlimited".to_owned(), text::bytes);
    // `time_applies` and `size_applies` mean that both the limit and the cleanup policy are known.
    let is_policy_known = evidence.policy != PolicyEvidence::Unknown;
    [
        ("retention.ms", row(evidence.time_applies(), &time, log.time_setting().source, ignored.time)),
        ("retention.bytes", row(evidence.size_applies(), &size, log.size_setting().source, ignored.size)),
        ("cleanup.policy", row(is_policy_known, policy_text(limits.policy), log.config.cleanup_policy.source, false)),
    ]
}

/// Returns the limits of a partition for a table cell: `7 days, 700 MiB` or `compact`.
fn limits_label(limits: &RetentionLimits) -> String {
    if !limits.evidence.are_limits_known() {
        return UNKNOWN.to_owned();
    }
    let is_limited = |limit: i64| limits.deletes() && limit >= 0;
    let parts = [
        limits.policy.compacts().then(|| "compact".to_owned()),
        is_limited(limits.retention_ms).then(|| time_limit_text(limits.retention_ms)),
        is_limited(limits.retention_bytes).then(|| text::bytes(limits.retention_bytes.unsigned_abs())),
    ];
    let parts: Vec<String> = parts.into_iter().flatten().collect();
    if parts.is_empty() { "unlimited".to_owned() } else { parts.join(", ") }
}

/// Returns [`limits_label`] for `limits`, with the topic's own limits that Kafka ignores: `compact (1 day ignored)`.
pub(crate) fn limits_with_ignored(log: &RetainedLog, limits: &RetentionLimits) -> String {
    let ignored = IgnoredLimits::set_on_topic(log);
    let values = [
        ignored.time.then(|| time_limit_text(log.limits.retention_ms)),
        ignored.size.then(|| text::bytes(log.limits.retention_bytes.unsigned_abs())),
    ];
    let values: Vec<String> = values.into_iter().flatten().collect();
    let label = limits_label(limits);
    if values.is_empty() { label } else { format!("{label} ({} ignored)", values.join(" and ")) }
}

/// Returns the high watermark with its source, because a checkpoint can differ from the value that Kafka will use.
pub(crate) fn high_watermark_text(high_watermark: HighWatermark) -> String {
    let (offset, kind) = match high_watermark {
        HighWatermark::Reported(offset) => (offset, "from the leader"),
        HighWatermark::SoleInSync(offset) => (offset, "expected"),
        HighWatermark::Checkpoint(offset) => (offset, "checkpointed"),
        HighWatermark::Unknown => return UNKNOWN.to_owned(),
    };
    format!("{} ({kind})", text::offset(offset))
}

/// Returns the source and the age of a partition's high watermark, log start offset and settings.
pub(crate) fn sources_text(log: &RetainedLog, sources: &FactSources, now: Timestamp) -> String {
    let facts = &log.facts;
    let dated = |source: &str, at: Option<Timestamp>| match at {
        Some(at) => format!("{source}, {}", text::age(at, now)),
        None => source.to_owned(),
    };
    let checkpoint = |at: Option<Timestamp>| match at {
        Some(_) => dated("checkpointed", at),
        None => "no checkpoint file".to_owned(),
    };
    let checkpoint_times = sources.checkpoints.get(&facts.log_dir).copied().unwrap_or_default();
    let high_watermark = match facts.high_watermark {
        HighWatermark::Reported(_) => dated("from the leader", sources.asked),
        HighWatermark::SoleInSync(_) => "expected, because this is the only in-sync replica".to_owned(),
        HighWatermark::Checkpoint(_) => checkpoint(checkpoint_times.high_watermarks),
        HighWatermark::Unknown => "no source has it".to_owned(),
    };
    let log_start = if sources.log_starts.contains(&facts.topic_partition) {
        dated("from the broker", sources.asked)
    } else {
        checkpoint(checkpoint_times.log_starts)
    };
    let settings = if log.limits.evidence.from_other_brokers {
        dated("other brokers", sources.asked)
    } else if sources.settings.contains(&facts.topic_partition.topic) {
        dated("the broker", sources.asked)
    } else if sources.metadata.is_some() && sources.from_zookeeper {
        dated("ZooKeeper", sources.metadata)
    } else if sources.metadata.is_some() {
        dated("the metadata log", sources.metadata)
    } else {
        "files".to_owned()
    };
    let mut message = format!(
        "High watermark {} ({high_watermark}). Log start offset {} ({log_start}). Settings from {settings}.",
        super::offset_or_unknown(facts.high_watermark.offset()),
        text::offset(facts.log_start_offset),
    );
    if let Some(cause) = &sources.silence {
        let _ = write!(message, " Could not ask the brokers: {cause}");
    }
    message
}

/// Returns the disk space that a partition's size limit allows for the whole topic, or `None` without such a limit.
pub(crate) fn budget_text(log: &RetainedLog) -> Option<String> {
    if !log.limits.evidence.size_applies() {
        return None;
    }
    let budget = TopicBudget::of(log)?;
    Some(format!(
        "{} x {} x RF {} = {}. The peak is {}, plus up to {} in .deleted files.",
        text::bytes(budget.limit),
        text::plural(budget.partitions, "partition", "partitions"),
        budget.replicas,
        text::bytes(budget.nominal_bytes()),
        text::bytes(budget.peak_bytes()),
        text::bytes(budget.pending_delete_bytes()),
    ))
}

/// Returns a setting with its value, the level and the key that set it, and the values that it overrides.
pub(crate) fn setting_row(setting: &EffectiveSetting) -> String {
    format!("{:<32} {:<20} {}", setting.name, setting.effective.value, setting_origin(setting))
}

/// Returns the level and the key that set a value, and the values that it overrides.
pub(crate) fn setting_origin(setting: &EffectiveSetting) -> String {
    let level = |value: &SourcedValue| {
        if value.key == setting.name { value.source.to_string() } else { format!("{} {}", value.source, value.key) }
    };
    let mut line = level(&setting.effective);
    for (index, value) in setting.overridden.iter().enumerate() {
        let separator = if index == 0 { ", overrides" } else { " and" };
        let _ = write!(line, "{separator} {} ({})", value.value, level(value));
    }
    line
}

/// Formats a retention time exactly, so that parsing it gives the same value.
pub(crate) fn time_limit_text(ms: i64) -> String {
    let units = [
        (86_400_000, "day", "days"),
        (3_600_000, "hour", "hours"),
        (60_000, "minute", "minutes"),
        (1000, "second", "seconds"),
    ];
    let Ok(ms) = u64::try_from(ms) else {
        return "unlimited".to_owned();
    };
    match units.into_iter().find(|&(unit, ..)| ms > 0 && ms.is_multiple_of(unit)) {
        Some((unit, one, many)) => text::plural(ms / unit, one, many).replace(',', ""),
        None => format!("{ms} ms"),
    }
}

/// Formats a retention size exactly, so that parsing it gives the same value.
pub(crate) fn size_limit_text(bytes: i64) -> String {
    let units = [
        (1 << 40, "TiB"),
        (1 << 30, "GiB"),
        (1_000_000_000, "GB"),
        (1 << 20, "MiB"),
        (1_000_000, "MB"),
        (1 << 10, "KiB"),
    ];
    match units.into_iter().find(|&(unit, _)| bytes > 0 && bytes % unit == 0) {
        Some((unit, name)) => format!("{} {name}", bytes / unit),
        None if bytes < 0 => "unlimited".to_owned(),
        None => format!("{bytes} B"),
    }
}
