//! Decides how much of each partition a question about retention has to read.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

use super::EffectiveConfig;
use crate::engine::{AgeCheck, EndNeed, Frontier, Reading};
use crate::ops::cluster::ReportedLogs;
use crate::plan::retention::{BrokerRules, LogFacts, RetentionLimits, WhatIf};
use crate::plan::{PlanKind, RecoveryPlan, Verdict};
use crate::terms::{Timestamp, TopicPartition};

/// What a reading of the partitions must answer.
#[derive(Clone, Copy)]
pub(crate) enum Extent<'a> {
    /// Every segment gets its verdict and the reason.
    Everything,
    /// The same, but the closed segments of these partitions were read already.
    Since(&'a [&'a LogFacts]),
    /// Only what the next retention pass deletes is needed. Segments that the plan has scanned are not read again.
    NextPass(Option<&'a RecoveryPlan>),
    /// The log ends are needed too, and what other limits would delete from the named topics and partitions.
    Cleanup(&'a [String], WhatIf, EndNeed),
}

impl<'a> Extent<'a> {
    pub(super) fn earlier(self) -> &'a [&'a LogFacts] {
        if let Self::Since(logs) = self { logs } else { &[] }
    }

    fn ages(self) -> AgeCheck {
        match self {
            Self::Cleanup(..) => AgeCheck::Correct,
            Self::NextPass(Some(plan)) if plan.act == PlanKind::Recover => AgeCheck::ReportSuspects,
            Self::NextPass(_) | Self::Everything | Self::Since(_) => AgeCheck::ReportExpired,
        }
    }

    /// Returns the engine's lookup of how far to read.
    pub(super) fn frontiers(
        self,
        config: &'a EffectiveConfig,
        live: Option<&'a ReportedLogs>,
        now: Timestamp,
        skips_batches: bool,
    ) -> impl Fn(&TopicPartition, &str) -> Option<Frontier<'a>> + Sync {
        let mut scanned = HashMap::new();
        if let Self::NextPass(Some(plan)) = self {
            let logs = plan
                .partitions()
                .filter(|log| matches!(log.verdict, Verdict::Nothing | Verdict::Recover | Verdict::Ask(_)));
            scanned.extend(logs.map(|log| match (&log.verdict, log.segments.split_last()) {
                // A decision can keep the records after the damage.
                (Verdict::Ask(_), Some((active, closed))) if active.valid_bytes < Some(active.bytes) => {
                    (&*log.dir_name, closed)
                }
                _ => (&*log.dir_name, log.segments.as_slice()),
            }));
        }
        let rules = BrokerRules { remote_storage: true, ..config.broker_rules() };
        let by_topic = Mutex::new(HashMap::new());
        move |partition, dir_name| {
            let topic = partition.topic.as_str();
            let what_if = match self {
                Self::Everything | Self::Since(_) => return None,
                Self::Cleanup(names, limits, _)
                    if names.is_empty() || names.iter().any(|name| name.starts_with(topic)) =>
                {
                    limits
                }
                _ => WhatIf::default(),
            };
            let mut by_topic = by_topic.lock().unwrap_or_else(PoisonError::into_inner);
            let own: RetentionLimits = *by_topic
                .entry(topic.to_owned())
                .or_insert_with(|| RetentionLimits::of(topic, &config.of(topic).0, rules));
            let stricter = |limit: i64, other: Option<i64>| {
                let limits = other.into_iter().chain([limit]);
                limits.filter(|limit| *limit >= 0 && own.deletes()).min()
            };
            let max_bytes = stricter(own.retention_bytes, what_if.retention_bytes);
            // The size limit waits for a compaction that is due, and that depends on every segment.
            let needs_all = own.policy.compacts() && max_bytes.is_some() && !skips_batches;
            let max_age = stricter(own.retention_ms, what_if.retention_ms);
            let log_start = live.and_then(|live| live.log_starts.get(partition));
            Some(Frontier {
                expired_before: max_age.map(|ms| Timestamp(now.0.saturating_sub(ms))),
                max_bytes: max_bytes.map(i64::unsigned_abs),
                log_start: log_start.copied().unwrap_or_default(),
                end: if let Self::Cleanup(.., end) = self { end } else { EndNeed::Never },
                ages: self.ages(),
                needs_all,
                reading: if skips_batches { Reading::Structure } else { Reading::AsBoot },
                scanned: scanned.get(dir_name).copied().unwrap_or_default(),
            })
        }
    }
}
