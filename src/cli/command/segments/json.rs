//! Builds the JSON lines of `krescue segments`. A segment's *verdict* is what Kafka's retention does with it.

use serde::Serialize;

use super::explanation::{CompactionReport, Explanation};
use crate::cli::report::lossy_path;
use crate::metadata::SettingsTable;
use crate::plan::retention::compacted_size::IgnoredLimits;
use crate::plan::retention::{
    FactSources, HighWatermark, HostRetention, LogRetention, RetainedLog, RetentionReason, RetentionTotals,
    RetentionVerdict, StaleSegment, StaleSegmentKind, TimeSource,
};
use crate::present::retention;
use crate::terms::{Offset, Timestamp};

/// What retention does with a partition. The lines of its segments follow.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[expect(clippy::struct_excessive_bools, reason = "fields of a JSON line")]
pub(crate) struct RetentionLine<'a> {
    pub(crate) dir: String,
    pub(crate) dir_name: &'a str,
    pub(crate) topic: &'a str,
    pub(crate) partition: i32,
    pub(crate) cleanup_policy: &'static str,
    /// This and `retention_bytes` are the limits in effect, or -1 for none. The `_source` fields say where each is set.
    pub(crate) retention_ms: i64,
    pub(crate) retention_ms_source: String,
    pub(crate) retention_bytes: i64,
    pub(crate) retention_bytes_source: String,
    /// `false` if krescue could only assume one of the limits. An assumed limit deletes nothing.
    pub(crate) retention_known: bool,
    /// Lists `retention.ms` or `retention.bytes` if Kafka ignores that limit, because the policy lacks `delete`.
    pub(crate) ignored_limits: Vec<&'static str>,
    /// Whether the topic has or may have segments in tiered storage.
    pub(crate) tiered: bool,
    /// The local records below this offset are in tiered storage.
    pub(crate) uploaded_until: Option<i64>,
    pub(crate) log_start_offset: i64,
    /// The log start offset after the next retention check.
    pub(crate) log_start_offset_after: i64,
    pub(crate) log_end_offset: Option<i64>,
    pub(crate) high_watermark: Option<i64>,
    /// The leading `broker`, a `checkpoint`, or `sole_in_sync`: the log end offset of the only replica in the ISR.
    pub(crate) high_watermark_source: Option<&'static str>,
    /// This host's `broker`, or a `checkpoint`.
    pub(crate) log_start_offset_source: &'static str,
    /// This host's `broker`, `other_brokers` while it is down, `zookeeper`, or `files` such as the metadata log.
    pub(crate) settings_source: &'static str,
    /// When krescue asked the brokers, if it did.
    pub(crate) asked_at: Option<String>,
    /// The base offset of the empty segment that Kafka creates because all segments expired.
    pub(crate) rolls_at: Option<i64>,
    /// The latest time at which the active segment rolls.
    pub(crate) active_rolls_at: Option<String>,
    /// The earliest time of that roll, if `segment.jitter.ms` is set.
    pub(crate) active_rolls_from: Option<String>,
    /// With `dirty_bytes` and `clean_bytes`, the figures from which the cleaner decides whether the partition is due.
    pub(crate) dirty_ratio: Option<f64>,
    pub(crate) dirty_bytes: Option<u64>,
    pub(crate) clean_bytes: Option<u64>,
    /// The number of offsets in the dirty part, an upper bound on its keys.
    pub(crate) dirty_offsets: Option<u64>,
    /// The most keys that fit into the cleaner's map in one run.
    pub(crate) cleaner_map_keys: i64,
    /// Whether one dirty segment spans more offsets than `cleaner_map_keys`.
    pub(crate) dense: Option<bool>,
    /// Whether the cleaner skipped the partition although it was due, and compacted others much later.
    pub(crate) passed_over: Option<bool>,
    /// When and why the running broker's cleaner marked the partition as uncleanable.
    pub(crate) cleaner_gave_up: Option<String>,
    /// The first offset of the earliest open transaction.
    pub(crate) open_transaction: Option<i64>,
    /// Whether this broker is the leader, according to the metadata.
    pub(crate) leads: Option<bool>,
    /// Why Kafka deletes or keeps segments that you might not expect it to.
    pub(crate) explanation: Option<Explanation>,
    /// [Why the partition is large](compaction.md). It is `null` unless the partition is known to be compacted.
    pub(crate) compaction: Option<CompactionReport>,
    #[serde(flatten)]
    pub(crate) totals: TotalsLine,
}

/// Sums, in segments and in bytes on the volume.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct TotalsLine {
    /// The number of segments, which use the disk space `allocated`. Each `_segments` field has such a `_bytes` field.
    pub(crate) segments: u64,
    pub(crate) allocated: u64,
    /// The segments that the next retention check deletes.
    pub(crate) delete_segments: u64,
    pub(crate) delete_bytes: u64,
    /// The segments that `retention.ms` deletes within the next 24 hours.
    pub(crate) next_day_segments: u64,
    pub(crate) next_day_bytes: u64,
    /// The segments that are due for deletion or compaction, but blocked.
    pub(crate) held_segments: u64,
    pub(crate) held_bytes: u64,
    pub(crate) keep_segments: u64,
    pub(crate) keep_bytes: u64,
    /// The segments that the log cleaner's next run compacts.
    pub(crate) compact_segments: u64,
    pub(crate) compact_bytes: u64,
}

impl From<RetentionTotals> for TotalsLine {
    fn from(totals: RetentionTotals) -> Self {
        Self {
            segments: totals.all.segments,
            allocated: totals.all.bytes,
            delete_segments: totals.delete.segments,
            delete_bytes: totals.delete.bytes,
            next_day_segments: totals.next_day.segments,
            next_day_bytes: totals.next_day.bytes,
            held_segments: totals.held.segments,
            held_bytes: totals.held.bytes,
            keep_segments: totals.keep.segments,
            keep_bytes: totals.keep.bytes,
            compact_segments: totals.compact.segments,
            compact_bytes: totals.compact.bytes,
        }
    }
}

/// A setting of a topic. If you name partitions, krescue prints all settings of their topics.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct SettingLine<'a> {
    pub(crate) topic: &'a str,
    pub(crate) key: String,
    /// The value in effect.
    pub(crate) value: String,
    /// Where the value is set: `topic`, `dynamic broker`, `dynamic default`, `server.properties` or `default`.
    pub(crate) source: String,
    /// The name of the setting there, such as `log.retention.hours`.
    pub(crate) source_key: String,
    /// The values that it overrides, highest precedence first.
    pub(crate) behind: Vec<OverriddenLine>,
}

/// A value that another one overrides.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct OverriddenLine {
    pub(crate) value: String,
    pub(crate) source: String,
    pub(crate) source_key: String,
}

pub(crate) fn setting_lines<'a>(table: &SettingsTable, topic: &'a str) -> Vec<SettingLine<'a>> {
    let lines = table.topic_settings(topic).into_iter().map(|setting| SettingLine {
        topic,
        key: setting.name,
        value: setting.effective.value,
        source: setting.effective.source.to_string(),
        source_key: setting.effective.key,
        behind: setting
            .overridden
            .into_iter()
            .map(|lower| OverriddenLine { value: lower.value, source: lower.source.to_string(), source_key: lower.key })
            .collect(),
    });
    lines.collect()
}

/// What retention does with a segment or a stale file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct JudgedLine<'a> {
    pub(crate) dir: String,
    pub(crate) dir_name: &'a str,
    pub(crate) topic: &'a str,
    pub(crate) partition: i32,
    pub(crate) base_offset: Option<i64>,
    pub(crate) next_offset: Option<i64>,
    /// The length of its `.log` file.
    pub(crate) bytes: u64,
    /// The disk space of the `.log` file.
    pub(crate) allocated: u64,
    /// The disk space of all its files.
    pub(crate) freed: u64,
    /// The timestamp that retention uses.
    pub(crate) largest_timestamp: Option<String>,
    /// The source of that timestamp: `time_index`, `batches` or `file_time`.
    pub(crate) timestamp_source: Option<&'static str>,
    pub(crate) verdict: RetentionVerdict,
    pub(crate) reason: RetentionReason,
    /// A second rule that would delete it too.
    pub(crate) also: Option<RetentionReason>,
    /// How far it is past `retention.ms`. The number is negative if it has not expired.
    pub(crate) over_ms: Option<i64>,
    /// How far the partition exceeds `retention.bytes` without it. The number is negative if it does not.
    pub(crate) over_bytes: Option<i64>,
    /// When the verdict will change just because time passes.
    pub(crate) changes_at: Option<String>,
    /// The base offset of the older segment that blocks it.
    pub(crate) held_by: Option<i64>,
    /// When Kafka renamed a stale file.
    pub(crate) renamed_at: Option<String>,
    /// When the running broker deletes a stale file; `null` if the next startup does.
    pub(crate) unlinked_at: Option<String>,
    /// Why a stale file exists, and when Kafka deletes it.
    pub(crate) text: Option<String>,
}

pub(crate) fn log_line<'a>(
    log: &'a RetainedLog,
    verdicts: &LogRetention,
    sources: &FactSources,
    explanation: Option<Explanation>,
    compaction: Option<CompactionReport>,
) -> RetentionLine<'a> {
    let facts = &log.facts;
    let has_reported_start = sources.log_starts.contains(&facts.topic_partition);
    let number = |offset: Option<Offset>| offset.map(|offset| offset.0);
    RetentionLine {
        dir: lossy_path(&facts.log_dir),
        dir_name: &facts.dir_name,
        topic: &facts.topic_partition.topic,
        partition: facts.topic_partition.partition,
        cleanup_policy: match retention::policy_text(log.limits.policy) {
            // The text for people puts an empty policy in quotes.
            "\"\"" => "",
            other => other,
        },
        retention_ms: log.limits.retention_ms,
        retention_ms_source: log.time_setting().source.to_string(),
        retention_bytes: log.limits.retention_bytes,
        retention_bytes_source: log.size_setting().source.to_string(),
        retention_known: log.limits.evidence.are_limits_known(),
        ignored_limits: IgnoredLimits::of(log).names(),
        tiered: log.limits.may_be_tiered(),
        uploaded_until: number(log.limits.evidence.uploaded_until),
        log_start_offset: facts.log_start_offset.0,
        log_start_offset_after: verdicts.log_start_offset.0,
        log_end_offset: number(facts.log_end_offset),
        high_watermark: number(facts.high_watermark.offset()),
        high_watermark_source: match facts.high_watermark {
            HighWatermark::SoleInSync(_) => Some("sole_in_sync"),
            HighWatermark::Reported(_) => Some("broker"),
            HighWatermark::Checkpoint(_) => Some("checkpoint"),
            HighWatermark::Unknown => None,
        },
        log_start_offset_source: if has_reported_start { "broker" } else { "checkpoint" },
        settings_source: if log.limits.evidence.from_other_brokers {
            "other_brokers"
        } else if sources.settings.contains(&facts.topic_partition.topic) {
            "broker"
        } else if sources.from_zookeeper && sources.metadata.is_some() {
            "zookeeper"
        } else {
            "files"
        },
        asked_at: sources.asked.map(Timestamp::rfc3339),
        rolls_at: number(verdicts.rolls_at),
        active_rolls_at: verdicts.active_rolls_at.map(Timestamp::rfc3339),
        active_rolls_from: verdicts.active_rolls_from.map(Timestamp::rfc3339),
        dirty_ratio: verdicts.dirty.map(|dirty| dirty.ratio),
        dirty_bytes: verdicts.dirty.map(|dirty| dirty.dirty_bytes),
        clean_bytes: verdicts.dirty.map(|dirty| dirty.clean_bytes),
        dirty_offsets: verdicts.dirty.map(|dirty| dirty.dirty_offsets),
        cleaner_map_keys: log.limits.cleaner_map_keys,
        dense: verdicts.dirty.map(|dirty| dirty.is_dense),
        passed_over: verdicts.dirty.map(|dirty| dirty.is_passed_over),
        cleaner_gave_up: log.gave_up.as_ref().map(|gave_up| {
            let cause = gave_up.cause.as_deref().unwrap_or("no cause is logged");
            format!("{}: {cause}", gave_up.at)
        }),
        open_transaction: facts.open_transaction.map(|open| open.first_offset.0),
        leads: log.leads,
        explanation,
        compaction,
        totals: verdicts.totals.into(),
    }
}

/// Returns the lines of a partition's segments, then of its stale files.
pub(crate) fn segment_lines<'a>(
    host: &HostRetention,
    log: &'a RetainedLog,
    verdicts: &'a LogRetention,
) -> impl Iterator<Item = JudgedLine<'a>> {
    let facts = &log.facts;
    let now = host.now;
    let is_served = host.is_served;
    let segments = facts.segments.iter().zip(&verdicts.segments).enumerate();
    let segments = segments.map(move |(index, (segment, retention))| JudgedLine {
        dir: lossy_path(&facts.log_dir),
        dir_name: &facts.dir_name,
        topic: &facts.topic_partition.topic,
        partition: facts.topic_partition.partition,
        base_offset: Some(segment.base_offset.0),
        next_offset: facts.next_offset(index).map(|offset| offset.0),
        bytes: segment.bytes,
        allocated: segment.allocated,
        freed: segment.freed,
        largest_timestamp: Some(segment.largest_timestamp.rfc3339()),
        timestamp_source: Some(match segment.time_source {
            TimeSource::TimeIndex => "time_index",
            TimeSource::Batches => "batches",
            TimeSource::FileTime => "file_time",
        }),
        verdict: retention.verdict,
        reason: retention.reason,
        also: retention.also,
        over_ms: retention.over_ms,
        over_bytes: retention.over_bytes,
        changes_at: retention.changes_at.map(Timestamp::rfc3339),
        held_by: retention.held_by.map(|offset| offset.0),
        renamed_at: None,
        unlinked_at: None,
        text: None,
    });
    segments.chain(facts.leftovers.iter().map(move |file| stale_file_line(log, file, now, is_served)))
}

fn stale_file_line<'a>(log: &'a RetainedLog, file: &StaleSegment, now: Timestamp, is_served: bool) -> JudgedLine<'a> {
    let facts = &log.facts;
    let delay = log.config.file_delete_delay_ms.value;
    let unlinks_at = Timestamp(file.changed_at.0.saturating_add(delay));
    // Only a running broker has a timer that deletes a `.deleted` file, `file.delete.delay.ms` after the rename.
    let has_timer = file.kind == StaleSegmentKind::Deleted && is_served && unlinks_at >= now;
    JudgedLine {
        dir: lossy_path(&facts.log_dir),
        dir_name: &facts.dir_name,
        topic: &facts.topic_partition.topic,
        partition: facts.topic_partition.partition,
        base_offset: file.base_offset.map(|offset| offset.0),
        next_offset: None,
        bytes: file.bytes,
        allocated: file.allocated,
        freed: file.allocated,
        largest_timestamp: None,
        timestamp_source: None,
        verdict: RetentionVerdict::Leftover,
        reason: file.kind.reason(),
        also: None,
        over_ms: None,
        over_bytes: None,
        changes_at: None,
        held_by: None,
        renamed_at: Some(file.changed_at.rfc3339()),
        unlinked_at: has_timer.then(|| unlinks_at.rfc3339()),
        text: Some(retention::stale_file_text(log, file, now, is_served)),
    }
}
