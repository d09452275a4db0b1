//! Evaluates retention for all logs of a host, with totals by topic and optional what-if limits.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::evaluate::plan_retention;
use super::facts::LogFacts;
use super::limits::{BrokerRules, RetentionLimits};
use super::totals::{Amount, RetentionTotals};
use super::verdict::{LogRetention, RetentionReason, RetentionVerdict};
use super::what_if::WhatIf;
use crate::cluster::{ConfigSource, LogConfig, LogConfigValue};
use crate::terms::{Order, Timestamp, TopicPartition};

/// A log with its retention configuration.
#[derive(Debug, Clone, PartialEq)]
pub struct RetainedLog {
    /// The log's on-disk state.
    pub facts: LogFacts,
    /// Its settings, each with its source; shared by the logs of a topic.
    pub config: Arc<LogConfig>,
    /// The limits derived from those settings.
    pub limits: RetentionLimits,
    /// Whether this broker is the leader according to the metadata, if known.
    pub leads: Option<bool>,
    /// The topic's partition and replica counts, if known.
    pub placement: Option<Placement>,
    /// Set if the running broker's cleaner has marked the log as uncleanable.
    pub gave_up: Option<CleanerGaveUp>,
}

/// The entry in the broker's server log that marks a log as uncleanable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CleanerGaveUp {
    /// The time of the entry, as the broker wrote it.
    pub at: String,
    /// The exception, where the log names it.
    pub cause: Option<String>,
}

/// The size of a topic in the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Placement {
    /// The topic's number of partitions.
    pub partitions: u64,
    /// The partition's number of replicas.
    pub replicas: u64,
}

impl RetainedLog {
    /// Returns the setting that gives the time limit.
    pub(crate) fn time_setting(&self) -> &LogConfigValue<i64> {
        self.setting(&self.config.local_retention_ms, &self.config.retention_ms)
    }

    /// Returns the setting that gives the size limit.
    pub(crate) fn size_setting(&self) -> &LogConfigValue<i64> {
        self.setting(&self.config.local_retention_bytes, &self.config.retention_bytes)
    }

    /// A tiered log follows its local limit, unless that is −2 or a what-if value replaces it.
    fn setting<'a>(&self, local: &'a LogConfigValue<i64>, overall: &'a LogConfigValue<i64>) -> &'a LogConfigValue<i64> {
        let is_tiered = self.limits.tiered && self.config.remote_storage_enable.value;
        if is_tiered && local.value != -2 && overall.source != ConfigSource::WhatIf { local } else { overall }
    }

    /// Replaces the limits with what-if values and records them as such in the config.
    pub(crate) fn set_limits(&mut self, overrides: WhatIf) {
        self.limits = self.limits.what_if(overrides);
        let config = Arc::make_mut(&mut self.config);
        if let Some(ms) = overrides.retention_ms {
            config.retention_ms.value = ms;
            config.retention_ms.source = ConfigSource::WhatIf;
        }
        if let Some(bytes) = overrides.retention_bytes {
            config.retention_bytes.value = bytes;
            config.retention_bytes.source = ConfigSource::WhatIf;
        }
    }
}

/// The logs to which what-if values apply.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum WhatIfScope {
    /// Only this partition.
    Partition(TopicPartition),
    /// All partitions of this topic.
    Topic(String),
    /// All logs on this host.
    Host,
}

impl WhatIfScope {
    /// Returns whether `partition` is in the scope.
    pub fn contains(&self, partition: &TopicPartition) -> bool {
        match self {
            Self::Partition(of) => of == partition,
            Self::Topic(topic) => *topic == partition.topic,
            Self::Host => true,
        }
    }
}

/// The logs of a host at one moment.
#[derive(Debug, Clone, PartialEq)]
pub struct HostRetention {
    /// Each log with its configuration.
    pub logs: Vec<RetainedLog>,
    /// The broker-level settings.
    pub broker: BrokerRules,
    /// The time at which retention is evaluated.
    pub now: Timestamp,
    /// Whether the broker is running. If so, its timers remove `.deleted` files; otherwise its next startup does.
    pub is_served: bool,
}

/// A topic's logs on this host.
#[derive(Debug, Clone, PartialEq)]
pub struct TopicRetention {
    pub topic: String,
    /// The indexes of its logs in [`HostRetention::logs`].
    pub logs: Vec<usize>,
    pub totals: RetentionTotals,
    /// The part to be deleted from logs that this broker follows. Their leaders apply retention independently.
    pub followed: Amount,
    /// The blocked segments by reason, largest first.
    pub held_by: Vec<(RetentionReason, Amount)>,
    /// The kept segments by reason, largest first. They explain why retention deletes nothing.
    pub kept_by: Vec<(RetentionReason, Amount)>,
}

impl HostRetention {
    /// Evaluates retention for all logs, using the what-if values for those in `scope`.
    pub fn judge(&self, overrides: WhatIf, scope: &WhatIfScope) -> Vec<LogRetention> {
        self.logs
            .iter()
            .map(|log| {
                let limits =
                    if scope.contains(&log.facts.topic_partition) { log.limits.what_if(overrides) } else { log.limits };
                plan_retention(&log.facts, &limits, self.now)
            })
            .collect()
    }

    /// Returns the totals by topic, largest first. `judged` is the result of [`Self::judge`].
    pub fn topics(&self, judged: &[LogRetention]) -> Vec<TopicRetention> {
        let mut topics: BTreeMap<&str, (TopicRetention, Reasons)> = BTreeMap::new();
        for (number, (log, judged)) in self.logs.iter().zip(judged).enumerate() {
            let name = log.facts.topic_partition.topic.as_str();
            let (topic, reasons) = topics.entry(name).or_insert_with(|| {
                let topic = TopicRetention {
                    topic: name.to_owned(),
                    logs: Vec::new(),
                    totals: RetentionTotals::default(),
                    followed: Amount::default(),
                    held_by: Vec::new(),
                    kept_by: Vec::new(),
                };
                (topic, Reasons::default())
            });
            topic.logs.push(number);
            topic.totals += judged.totals;
            if log.leads == Some(false) {
                topic.followed += judged.totals.delete;
            }
            for (segment, facts) in judged.segments.iter().zip(&log.facts.segments) {
                let of = match segment.verdict {
                    RetentionVerdict::Held => &mut reasons.held,
                    RetentionVerdict::Keep | RetentionVerdict::Compact => &mut reasons.kept,
                    RetentionVerdict::Delete | RetentionVerdict::Leftover => continue,
                };
                of.entry(segment.reason).or_default().add(facts.freed);
            }
        }
        let mut topics: Vec<TopicRetention> = topics
            .into_values()
            .map(|(mut topic, reasons)| {
                topic.held_by = sorted(reasons.held);
                topic.kept_by = sorted(reasons.kept);
                topic
            })
            .collect();
        topics.order_by(|a, b| {
            let bytes = |topic: &TopicRetention| topic.totals.all.bytes;
            bytes(b).cmp(&bytes(a)).then_with(|| a.topic.cmp(&b.topic))
        });
        topics
    }
}

/// Amounts by reason.
#[derive(Debug, Default)]
struct Reasons {
    held: BTreeMap<RetentionReason, Amount>,
    kept: BTreeMap<RetentionReason, Amount>,
}

fn sorted(amounts: BTreeMap<RetentionReason, Amount>) -> Vec<(RetentionReason, Amount)> {
    let mut amounts: Vec<_> = amounts.into_iter().collect();
    amounts.order_by_key(|(_, amount)| std::cmp::Reverse(amount.bytes));
    amounts
}
