//! Maps each topic config key to its broker synonyms and its default.
//!
//! A topic key can have several broker keys. Among those set on one level, the first takes precedence. Only the first
//! can be set dynamically (`DynamicLogConfig.ReconfigurableConfigs`).

/// The unit of a broker key, relative to the unit of the topic key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum ConfigUnit {
    Same,
    Minutes,
    Hours,
}

impl ConfigUnit {
    /// Returns the factor that converts a broker value to the topic key's unit.
    pub(crate) fn factor(self) -> i64 {
        match self {
            Self::Same => 1,
            Self::Minutes => 60_000,
            Self::Hours => 3_600_000,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ConfigKey {
    /// The topic-level config key, such as `retention.ms`.
    pub topic_key: &'static str,
    /// The broker keys, in order of precedence.
    pub broker_keys: &'static [(&'static str, ConfigUnit)],
    /// Kafka's default, as a topic's value.
    pub default: &'static str,
}

use ConfigUnit::{Hours, Minutes, Same};

impl ConfigKey {
    const fn new(
        topic_key: &'static str,
        broker_keys: &'static [(&'static str, ConfigUnit)],
        default: &'static str,
    ) -> Self {
        Self { topic_key, broker_keys, default }
    }

    pub(crate) const INDEX_INTERVAL_BYTES: Self =
        Self::new("index.interval.bytes", &[("log.index.interval.bytes", Same)], "4096");
    pub(crate) const SEGMENT_INDEX_BYTES: Self =
        Self::new("segment.index.bytes", &[("log.index.size.max.bytes", Same)], "10485760");
    pub(crate) const SEGMENT_BYTES: Self = Self::new("segment.bytes", &[("log.segment.bytes", Same)], "1073741824");
    /// `internal.segment.bytes` (Kafka 4.1 and later), which overrides `segment.bytes` if set.
    pub(crate) const INTERNAL_SEGMENT_BYTES: Self = Self::new("internal.segment.bytes", &[], "");
    pub(crate) const PREALLOCATE: Self = Self::new("preallocate", &[("log.preallocate", Same)], "false");
    pub(crate) const SEGMENT_MS: Self =
        Self::new("segment.ms", &[("log.roll.ms", Same), ("log.roll.hours", Hours)], "604800000");
    pub(crate) const SEGMENT_JITTER_MS: Self =
        Self::new("segment.jitter.ms", &[("log.roll.jitter.ms", Same), ("log.roll.jitter.hours", Hours)], "0");
    pub(crate) const RETENTION_MS: Self = Self::new(
        "retention.ms",
        &[("log.retention.ms", Same), ("log.retention.minutes", Minutes), ("log.retention.hours", Hours)],
        "604800000",
    );
    pub(crate) const RETENTION_BYTES: Self = Self::new("retention.bytes", &[("log.retention.bytes", Same)], "-1");
    pub(crate) const LOCAL_RETENTION_MS: Self =
        Self::new("local.retention.ms", &[("log.local.retention.ms", Same)], "-2");
    pub(crate) const LOCAL_RETENTION_BYTES: Self =
        Self::new("local.retention.bytes", &[("log.local.retention.bytes", Same)], "-2");
    pub(crate) const FILE_DELETE_DELAY_MS: Self =
        Self::new("file.delete.delay.ms", &[("log.segment.delete.delay.ms", Same)], "60000");
    pub(crate) const CLEANUP_POLICY: Self = Self::new("cleanup.policy", &[("log.cleanup.policy", Same)], "delete");
    pub(crate) const MIN_INSYNC_REPLICAS: Self =
        Self::new("min.insync.replicas", &[("min.insync.replicas", Same)], "1");
    pub(crate) const DELETE_RETENTION_MS: Self =
        Self::new("delete.retention.ms", &[("log.cleaner.delete.retention.ms", Same)], "86400000");
    pub(crate) const MIN_COMPACTION_LAG_MS: Self =
        Self::new("min.compaction.lag.ms", &[("log.cleaner.min.compaction.lag.ms", Same)], "0");
    pub(crate) const MAX_COMPACTION_LAG_MS: Self =
        Self::new("max.compaction.lag.ms", &[("log.cleaner.max.compaction.lag.ms", Same)], "9223372036854775807");
    pub(crate) const MIN_CLEANABLE_DIRTY_RATIO: Self =
        Self::new("min.cleanable.dirty.ratio", &[("log.cleaner.min.cleanable.ratio", Same)], "0.5");
    pub(crate) const REMOTE_STORAGE_ENABLE: Self = Self::new("remote.storage.enable", &[], "false");
    pub(crate) const REMOTE_LOG_COPY_DISABLE: Self = Self::new("remote.log.copy.disable", &[], "false");
    /// The topic setting `max.message.bytes`. The default is 12 bytes more than 1 MiB.
    pub(crate) const MAX_MESSAGE_BYTES: Self =
        Self::new("max.message.bytes", &[("message.max.bytes", Same)], "1048588");
    /// Topic settings that krescue shows, but that do not decide what Kafka keeps. The default is empty if it differs
    /// between releases since 3.7.
    pub(crate) const DISPLAY_ONLY: &'static [Self] = &[
        Self::new("compression.type", &[("compression.type", Same)], "producer"),
        Self::new("flush.messages", &[("log.flush.interval.messages", Same)], "9223372036854775807"),
        Self::new("flush.ms", &[("log.flush.interval.ms", Same)], "9223372036854775807"),
        Self::MAX_MESSAGE_BYTES,
        Self::new("message.timestamp.type", &[("log.message.timestamp.type", Same)], "CreateTime"),
        Self::new(
            "message.timestamp.before.max.ms",
            &[("log.message.timestamp.before.max.ms", Same)],
            "9223372036854775807",
        ),
        Self::new("message.timestamp.after.max.ms", &[("log.message.timestamp.after.max.ms", Same)], ""),
        Self::new("unclean.leader.election.enable", &[("unclean.leader.election.enable", Same)], "false"),
    ];
    pub(crate) const USED_FOR_DECISIONS: [Self; 20] = [
        Self::INDEX_INTERVAL_BYTES,
        Self::SEGMENT_INDEX_BYTES,
        Self::SEGMENT_BYTES,
        Self::INTERNAL_SEGMENT_BYTES,
        Self::PREALLOCATE,
        Self::SEGMENT_MS,
        Self::SEGMENT_JITTER_MS,
        Self::RETENTION_MS,
        Self::RETENTION_BYTES,
        Self::LOCAL_RETENTION_MS,
        Self::LOCAL_RETENTION_BYTES,
        Self::FILE_DELETE_DELAY_MS,
        Self::CLEANUP_POLICY,
        Self::MIN_INSYNC_REPLICAS,
        Self::DELETE_RETENTION_MS,
        Self::MIN_COMPACTION_LAG_MS,
        Self::MAX_COMPACTION_LAG_MS,
        Self::MIN_CLEANABLE_DIRTY_RATIO,
        Self::REMOTE_STORAGE_ENABLE,
        Self::REMOTE_LOG_COPY_DISABLE,
    ];
}
