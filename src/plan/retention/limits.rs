//! The effective retention and compaction limits of a log, and which of them are known.
//!
//! A limit that is only assumed deletes nothing. Every command that predicts or applies retention gets its verdicts
//! from [`super::plan_retention`], so they all follow this rule.
//!
//! A [`WhatIf`] replaces limits with hypothetical ones from the command line.

use std::fmt;

use super::kept_share::KeptShare;
use super::surprise::LateWrite;
use crate::format::argument::parse_duration_ms;
use crate::format::quantity::parse_size;
use crate::metadata::{CleanupPolicy, LogConfig};
use crate::plan::volumes::CleanerChange;
use crate::terms::Offset;

/// The broker-level settings that affect retention.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[expect(clippy::struct_excessive_bools, reason = "Kafka's own settings")]
pub struct BrokerRules {
    /// `log.cleaner.enable`: without it logs with `compact` in their policy are never touched.
    pub cleaner_enabled: bool,
    /// The broker's `remote.log.storage.system.enable`.
    pub remote_storage: bool,
    /// The broker's `log.retention.check.interval.ms`.
    pub check_interval_ms: i64,
    /// Keys that a cleaner thread's map holds at once.
    pub cleaner_map_keys: i64,
}

impl Default for BrokerRules {
    fn default() -> Self {
        Self {
            cleaner_enabled: true,
            remote_storage: false,
            check_interval_ms: 300_000,
            cleaner_map_keys: cleaner_map_keys(128 << 20, 1, 0.9),
        }
    }
}

/// The limits of one log.
#[derive(Debug, Clone, Copy, PartialEq)]
#[expect(clippy::struct_excessive_bools, reason = "Kafka's own settings")]
pub struct RetentionLimits {
    /// How long a segment is kept after its newest record, in ms. A negative value is unlimited.
    pub retention_ms: i64,
    /// The size limit of the log in bytes. A negative value is unlimited.
    pub retention_bytes: i64,
    pub policy: CleanupPolicy,
    /// Whether segments must be uploaded to remote storage before local deletion. The limits are then the local ones.
    pub tiered: bool,
    pub cleaner_enabled: bool,
    /// Whether the cleaner has marked this log as uncleanable, which lasts until the broker restarts.
    pub cleaner_gave_up: bool,
    /// Keys that the cleaner's map holds at once.
    pub cleaner_map_keys: i64,
    /// The time after a segment's first record at which Kafka rolls it, in ms, before jitter.
    pub segment_ms: i64,
    /// The maximum roll jitter, in ms.
    pub segment_jitter_ms: i64,
    /// The minimum age of a record before compaction, in ms.
    pub min_compaction_lag_ms: i64,
    /// The maximum time for which a record stays ineligible for compaction, in ms.
    pub max_compaction_lag_ms: i64,
    /// The share of dirty bytes above which a log is compacted, from 0 to 1.
    pub min_cleanable_dirty_ratio: f64,
    /// Which of these values are known, and which are only assumed.
    pub evidence: RetentionEvidence,
}

impl RetentionLimits {
    /// Returns the limits of a log of `topic`.
    pub fn of(topic: &str, config: &LogConfig, broker: BrokerRules) -> Self {
        let policy = config.cleanup_policy.value;
        let tiered = broker.remote_storage
            && config.remote_storage_enable.value
            && !config.remote_log_copy_disable.value
            && !policy.compacts()
            && !is_internal(topic);
        // A local limit of −2 means that the overall limit applies.
        let local = |local: i64, overall: i64| if tiered && local != -2 { local } else { overall };
        let max_lag_ms = if policy.compacts() { config.max_compaction_lag_ms.value } else { i64::MAX };
        Self {
            retention_ms: local(config.local_retention_ms.value, config.retention_ms.value),
            retention_bytes: local(config.local_retention_bytes.value, config.retention_bytes.value),
            policy,
            tiered,
            cleaner_enabled: broker.cleaner_enabled,
            cleaner_gave_up: false,
            cleaner_map_keys: broker.cleaner_map_keys,
            segment_ms: config.segment_ms.value.min(max_lag_ms),
            segment_jitter_ms: config.segment_jitter_ms.value,
            min_compaction_lag_ms: config.min_compaction_lag_ms.value,
            max_compaction_lag_ms: config.max_compaction_lag_ms.value,
            min_cleanable_dirty_ratio: config.min_cleanable_dirty_ratio.value,
            evidence: RetentionEvidence::COMPLETE,
        }
    }

    /// Returns the limits with other values, as a topic's override would set them.
    #[must_use]
    pub(crate) fn what_if(mut self, overrides: WhatIf) -> Self {
        self.retention_ms = overrides.retention_ms.unwrap_or(self.retention_ms);
        self.retention_bytes = overrides.retention_bytes.unwrap_or(self.retention_bytes);
        self.evidence.time_known |= overrides.retention_ms.is_some();
        self.evidence.size_known |= overrides.retention_bytes.is_some();
        self
    }

    /// Returns the limits as if every assumed value were right.
    pub(crate) fn as_assumed(self) -> Self {
        let evidence =
            RetentionEvidence { uploaded_until: self.evidence.uploaded_until, ..RetentionEvidence::COMPLETE };
        Self { evidence, ..self }
    }

    /// Returns the limits with every unknown one turned off.
    pub(super) fn only_known(self) -> Self {
        let or_unlimited = |applies: bool, limit: i64| if applies { limit } else { -1 };
        Self {
            retention_ms: or_unlimited(self.evidence.time_applies(), self.retention_ms),
            retention_bytes: or_unlimited(self.evidence.size_applies(), self.retention_bytes),
            ..self.as_assumed()
        }
    }

    /// Checks whether the topic has or may have segments in tiered storage.
    pub(crate) fn may_be_tiered(&self) -> bool {
        self.tiered || self.evidence.may_have_remote_data
    }

    /// Returns whether the size and time limits apply.
    pub fn deletes(&self) -> bool {
        // `KeepAll` is an empty `cleanup.policy`. Kafka still applies the local limits of a tiered log then.
        self.policy.deletes() || (self.tiered && self.policy == CleanupPolicy::KeepAll)
    }

    /// Returns whether Kafka applies retention to this log at all. The cleaner does that for logs with `compact`, and
    /// it may be disabled or have marked them as uncleanable.
    pub(crate) fn gets_retention_pass(&self) -> bool {
        (self.cleaner_enabled && !self.cleaner_gave_up) || !self.policy.compacts()
    }

    /// Returns how much earlier than `segment.ms` a segment can roll, in ms. `LogConfig.randomSegmentJitter` draws a
    /// value below both settings.
    pub(crate) fn max_jitter_ms(&self) -> i64 {
        self.segment_jitter_ms.min(self.segment_ms).max(0)
    }
}

/// Returns how many keys the map of one cleaner thread holds.
///
/// The `threads` share `buffer` bytes, and `load` is the load factor. A slot of `SkimpyOffsetMap` has 16 bytes of hash
/// and 8 of offset.
pub(crate) fn cleaner_map_keys(buffer: i64, threads: i64, load: f64) -> i64 {
    const SLOT: i64 = 24;
    let slots = (buffer / threads.max(1)).min(i64::from(i32::MAX)) / SLOT;
    #[expect(
        clippy::cast_precision_loss,
        clippy::cast_possible_truncation,
        reason = "Kafka multiplies as doubles and truncates"
    )]
    let keys = (slots as f64 * load) as i64;
    keys
}

/// Returns whether this is one of Kafka's internal topics, which are never tiered and never deleted to free space.
pub(crate) fn is_internal(topic: &str) -> bool {
    matches!(
        topic,
        "__consumer_offsets"
            | "__transaction_state"
            | "__share_group_state"
            | "__remote_log_metadata"
            | "__cluster_metadata"
    )
}

/// What is known about the retention settings of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct RetentionEvidence {
    /// Whether the time limit is the one that the broker uses.
    pub time_known: bool,
    /// Whether the size limit is the one that the broker uses. An assumed "no limit" counts as known, because it
    /// deletes nothing.
    pub size_known: bool,
    pub policy: PolicyEvidence,
    /// Whether `min.compaction.lag.ms` is the one that the broker uses.
    pub(crate) compaction_lag_known: bool,
    /// Whether the topic has or may have segments in tiered storage. Raising its log start offset deletes those too.
    pub may_have_remote_data: bool,
    /// Whether the topic's overrides were fetched from other brokers while this one was down.
    pub from_other_brokers: bool,
    /// The local records below this offset are in tiered storage. `None` if that is unknown or the log is not tiered.
    pub uploaded_until: Option<Offset>,
    /// The write whose records were oldest when they arrived, if they had almost no retention left.
    pub(crate) late_write: Option<LateWrite>,
    /// Whether a log cleaner thread of the running broker has died.
    pub(crate) cleaner_died: bool,
    /// The share of the records that has survived earlier compactions, if that was sampled.
    pub(crate) kept_share: Option<KeptShare>,
    /// The bytes that the log's volume lacks for the `.cleaned` copies that compacting this topic may write.
    pub(crate) missing_for_copy: u64,
    /// The same shortfall with `file.delete.delay.ms=0`, under which Kafka frees the replaced segments at once.
    pub(crate) missing_without_delay: u64,
    /// The settings that the topic needs, if it or the cleaner's copy is going to fill the log's volume.
    pub(crate) cleaner_change: Option<CleanerChange>,
}

impl RetentionEvidence {
    /// The evidence for a topic without tiered storage whose settings were all read.
    pub(crate) const COMPLETE: Self = Self {
        time_known: true,
        size_known: true,
        policy: PolicyEvidence::Known,
        compaction_lag_known: true,
        may_have_remote_data: false,
        from_other_brokers: false,
        uploaded_until: None,
        late_write: None,
        cleaner_died: false,
        kept_share: None,
        missing_for_copy: 0,
        missing_without_delay: 0,
        cleaner_change: None,
    };

    /// Checks whether the time limit may delete segments.
    pub(crate) fn time_applies(self) -> bool {
        self.time_known && self.policy != PolicyEvidence::Unknown
    }

    /// Checks whether the size limit may delete segments.
    pub(crate) fn size_applies(self) -> bool {
        self.size_known && self.policy != PolicyEvidence::Unknown
    }

    pub(crate) fn are_limits_known(self) -> bool {
        self.time_applies() && self.size_applies()
    }
}

/// How the cleanup policy of a log is known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum PolicyEvidence {
    /// The settings were read.
    Known,
    /// No setting gives the policy, but the cleaner checkpoint shows that the topic was never compacted.
    NeverCompacted,
    /// The topic may be compacted, or its settings are unusable.
    Unknown,
}

/// Retention limits to evaluate in place of the effective ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct WhatIf {
    /// The value for `retention.ms`. −1 is unlimited.
    pub retention_ms: Option<i64>,
    /// The value for `retention.bytes`. −1 is unlimited.
    pub retention_bytes: Option<i64>,
}

impl WhatIf {
    /// Returns whether no limit is overridden.
    pub fn is_empty(self) -> bool {
        self == Self::default()
    }

    /// Returns the names and the values of the topic's settings.
    pub(crate) fn settings(self) -> Vec<(String, String)> {
        let all = [("retention.ms", self.retention_ms), ("retention.bytes", self.retention_bytes)];
        all.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?.to_string()))).collect()
    }

    /// Parses `retention.ms=3d,retention.bytes=20GiB`. −1 is unlimited.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut overrides = Self::default();
        for part in text.split(',') {
            let (key, value) = part
                .split_once('=')
                .ok_or_else(|| format!("\"{part}\" is not of the form KEY=VALUE, such as retention.ms=3d"))?;
            match key.trim() {
                "retention.ms" => overrides.retention_ms = Some(parse_retention_ms(value)?),
                "retention.bytes" => overrides.retention_bytes = Some(parse_retention_bytes(value)?),
                other => return Err(format!("\"{other}\" is neither retention.ms nor retention.bytes")),
            }
        }
        Ok(overrides)
    }
}

impl fmt::Display for WhatIf {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts: Vec<String> = self.settings().iter().map(|(key, value)| format!("{key}={value}")).collect();
        f.write_str(&parts.join(","))
    }
}

/// Parses a `retention.ms`: milliseconds, or a duration with units, such as `1h30m`. −1 is unlimited.
pub(crate) fn parse_retention_ms(text: &str) -> Result<i64, String> {
    let text = text.trim();
    match text.parse() {
        Ok(ms) if ms >= -1 => Ok(ms),
        _ => parse_duration_ms(text).map_err(|cause| format!("\"{text}\": {cause}")),
    }
}

/// Parses a `retention.bytes`: a size with an optional unit. −1 is unlimited.
pub(crate) fn parse_retention_bytes(text: &str) -> Result<i64, String> {
    let text = text.trim();
    if text == "-1" {
        return Ok(-1);
    }
    i64::try_from(parse_size(text)?).map_err(|_| format!("\"{text}\" is too large"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tiered_topic_is_judged_by_its_local_limits_where_it_has_any() {
        let broker = BrokerRules { remote_storage: true, ..BrokerRules::default() };
        let mut config = LogConfig::default();
        config.remote_storage_enable.value = true;
        config.retention_bytes.value = 900;
        config.local_retention_ms.value = 3_600_000;
        let of = |topic: &str, config: &LogConfig, broker| {
            let limits = RetentionLimits::of(topic, config, broker);
            (limits.tiered, limits.retention_ms, limits.retention_bytes)
        };
        // −2 is "as retention.bytes".
        assert_eq!(of("t", &config, broker), (true, 3_600_000, 900));
        config.local_retention_bytes.value = 90;
        assert_eq!(of("t", &config, broker), (true, 3_600_000, 90));
        let plain = (false, 604_800_000, 900);
        assert_eq!(of("t", &config, BrokerRules::default()), plain);
        assert_eq!(of("__consumer_offsets", &config, broker), plain);
        let mut without = config;
        without.remote_log_copy_disable.value = true;
        assert_eq!(of("t", &without, broker), plain);
        let mut without = config;
        without.remote_storage_enable.value = false;
        assert_eq!(of("t", &without, broker), plain);
        config.cleanup_policy.value = CleanupPolicy::Compact;
        assert_eq!(of("t", &config, broker), plain);
    }

    #[test]
    fn the_cleaner_map_size_matches_real_brokers() {
        // "offset map can fit only 5033164", by the defaults.
        assert_eq!(BrokerRules::default().cleaner_map_keys, 5_033_164);
        assert_eq!(cleaner_map_keys(128 << 20, 2, 0.9), 2_516_581);
        assert_eq!(cleaner_map_keys(i64::MAX, 1, 0.9), 80_530_636);
        assert_eq!(cleaner_map_keys(0, 0, 0.9), 0);
    }

    #[test]
    fn other_limits_are_read_with_units() {
        let overrides = WhatIf::parse("retention.ms=3d,retention.bytes=20GiB").unwrap();
        assert_eq!(overrides.retention_ms, Some(259_200_000));
        assert_eq!(overrides.retention_bytes, Some(20 << 30));
        assert_eq!(WhatIf::parse(&overrides.to_string()), Ok(overrides));
        let overrides = WhatIf::parse("retention.ms=-1").unwrap();
        assert_eq!((overrides.retention_ms, overrides.retention_bytes), (Some(-1), None));
        for text in ["", "retention.ms", "retention.ms=x", "log.retention.ms=1", "retention.bytes=-2"] {
            assert!(WhatIf::parse(text).is_err(), "{text}");
        }
    }
}
