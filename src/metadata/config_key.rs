//! Maps each topic config key to its broker synonyms and its default.
//!
//! A topic key can have several broker keys. Among those set on one level, the first takes precedence. Only the first
//! can be set dynamically (`DynamicLogConfig.ReconfigurableConfigs`).

/// The unit of a broker key, relative to the unit of the topic key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum ConfigUnit {
    Same,
    /// Minutes, where the topic's key counts milliseconds.
    Minutes,
    /// Hours, where the topic's key counts milliseconds.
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
    pub topic: &'static str,
    /// The broker keys, in order of precedence.
    pub broker: &'static [(&'static str, ConfigUnit)],
    /// Kafka's default, as a topic's value.
    pub default: &'static str,
}

use ConfigUnit::{Hours, Minutes, Same};

impl ConfigKey {
    pub(crate) const INDEX_INTERVAL_BYTES: Self =
        Self { topic: "index.interval.bytes", broker: &[("log.index.interval.bytes", Same)], default: "4096" };
    pub(crate) const SEGMENT_INDEX_BYTES: Self =
        Self { topic: "segment.index.bytes", broker: &[("log.index.size.max.bytes", Same)], default: "10485760" };
    pub(crate) const SEGMENT_BYTES: Self =
        Self { topic: "segment.bytes", broker: &[("log.segment.bytes", Same)], default: "1073741824" };
    /// `internal.segment.bytes` (Kafka 4.1 and later), which overrides `segment.bytes` if set.
    pub(crate) const INTERNAL_SEGMENT_BYTES: Self = Self { topic: "internal.segment.bytes", broker: &[], default: "" };
    pub(crate) const PREALLOCATE: Self =
        Self { topic: "preallocate", broker: &[("log.preallocate", Same)], default: "false" };
    pub(crate) const SEGMENT_MS: Self =
        Self { topic: "segment.ms", broker: &[("log.roll.ms", Same), ("log.roll.hours", Hours)], default: "604800000" };
    pub(crate) const SEGMENT_JITTER_MS: Self = Self {
        topic: "segment.jitter.ms",
        broker: &[("log.roll.jitter.ms", Same), ("log.roll.jitter.hours", Hours)],
        default: "0",
    };
    pub(crate) const RETENTION_MS: Self = Self {
        topic: "retention.ms",
        broker: &[("log.retention.ms", Same), ("log.retention.minutes", Minutes), ("log.retention.hours", Hours)],
        default: "604800000",
    };
    pub(crate) const RETENTION_BYTES: Self =
        Self { topic: "retention.bytes", broker: &[("log.retention.bytes", Same)], default: "-1" };
    pub(crate) const LOCAL_RETENTION_MS: Self =
        Self { topic: "local.retention.ms", broker: &[("log.local.retention.ms", Same)], default: "-2" };
    pub(crate) const LOCAL_RETENTION_BYTES: Self =
        Self { topic: "local.retention.bytes", broker: &[("log.local.retention.bytes", Same)], default: "-2" };
    pub(crate) const FILE_DELETE_DELAY_MS: Self =
        Self { topic: "file.delete.delay.ms", broker: &[("log.segment.delete.delay.ms", Same)], default: "60000" };
    pub(crate) const CLEANUP_POLICY: Self =
        Self { topic: "cleanup.policy", broker: &[("log.cleanup.policy", Same)], default: "delete" };
    pub(crate) const MIN_INSYNC_REPLICAS: Self =
        Self { topic: "min.insync.replicas", broker: &[("min.insync.replicas", Same)], default: "1" };
    pub(crate) const DELETE_RETENTION_MS: Self = Self {
        topic: "delete.retention.ms",
        broker: &[("log.cleaner.delete.retention.ms", Same)],
        default: "86400000",
    };
    pub(crate) const MIN_COMPACTION_LAG_MS: Self =
        Self { topic: "min.compaction.lag.ms", broker: &[("log.cleaner.min.compaction.lag.ms", Same)], default: "0" };
    pub(crate) const MAX_COMPACTION_LAG_MS: Self = Self {
        topic: "max.compaction.lag.ms",
        broker: &[("log.cleaner.max.compaction.lag.ms", Same)],
        default: "9223372036854775807",
    };
    pub(crate) const MIN_CLEANABLE_DIRTY_RATIO: Self = Self {
        topic: "min.cleanable.dirty.ratio",
        broker: &[("log.cleaner.min.cleanable.ratio", Same)],
        default: "0.5",
    };
    pub(crate) const REMOTE_STORAGE_ENABLE: Self =
        Self { topic: "remote.storage.enable", broker: &[], default: "false" };
    pub(crate) const REMOTE_LOG_COPY_DISABLE: Self =
        Self { topic: "remote.log.copy.disable", broker: &[], default: "false" };
    /// The topic setting `max.message.bytes`. The default is 12 bytes more than 1 MiB.
    pub(crate) const MAX_MESSAGE_BYTES: Self =
        Self { topic: "max.message.bytes", broker: &[("message.max.bytes", Same)], default: "1048588" };
    /// Topic settings that krescue shows, but that do not decide what Kafka keeps. The default is empty if it differs between
    /// releases since 3.7.
    pub(crate) const OTHERS: &'static [Self] = &[
        Self { topic: "compression.type", broker: &[("compression.type", Same)], default: "producer" },
        Self {
            topic: "flush.messages",
            broker: &[("log.flush.interval.messages", Same)],
            default: "9223372036854775807",
        },
        Self { topic: "flush.ms", broker: &[("log.flush.interval.ms", Same)], default: "9223372036854775807" },
        Self::MAX_MESSAGE_BYTES,
        Self {
            topic: "message.timestamp.type",
            broker: &[("log.message.timestamp.type", Same)],
            default: "CreateTime",
        },
        Self {
            topic: "message.timestamp.before.max.ms",
            broker: &[("log.message.timestamp.before.max.ms", Same)],
            default: "9223372036854775807",
        },
        Self {
            topic: "message.timestamp.after.max.ms",
            broker: &[("log.message.timestamp.after.max.ms", Same)],
            default: "",
        },
        Self {
            topic: "unclean.leader.election.enable",
            broker: &[("unclean.leader.election.enable", Same)],
            default: "false",
        },
    ];
    /// The settings that krescue bases decisions on.
    pub(crate) const ALL: [Self; 20] = [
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
