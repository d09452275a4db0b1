//! The progress of a change that frees space on running brokers, such as a lower `retention.ms`.
//!
//! The text says what each broker has freed, and when the brokers' next retention check frees the rest.

use std::sync::Arc;

use jiff::tz::TimeZone;

use crate::plan::{AdminChange, BrokerResult, FreeingProgress, NothingFreed};
use crate::present::text::{bytes, clock, duration, plural};
use crate::present::volumes::bytes_or_unknown;
use crate::terms::Timestamp;

const NEXT_CHECK: &str = "each broker's next retention check";

/// A change that makes Kafka delete segments. It is followed until they are deleted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Freeing {
    /// The hash of the plan that made the change.
    pub hash: String,
    pub plan: Arc<AdminChange>,
    pub(crate) apply_results: Vec<super::ResultLine>,
    pub progress: FreeingProgress,
    /// Why the other segments remain; `None` until the deletion has finished.
    pub remain_reasons: Option<Vec<String>>,
}

impl Freeing {
    pub(crate) fn frees_topic(&self, topic: &str) -> bool {
        self.plan.shrunk_logs().is_some_and(|(freed_topic, _)| freed_topic == topic)
    }
}

/// Returns why a broker has freed nothing, or when it will free more.
pub(crate) fn broker_remark(result: &BrokerResult) -> Option<String> {
    if let Some(pending) = result.pending {
        let when =
            pending.until.map_or_else(|| "later".to_owned(), |at| format!("at {} UTC", clock(at, &TimeZone::UTC)));
        let size = bytes(pending.bytes);
        return Some(format!("{size} will be freed {when} (file.delete.delay.ms)"));
    }
    let reason = match result.reason? {
        NothingFreed::BrokerDown => "the broker is down, and deletes only after it has started",
        NothingFreed::DirOffline => "its log dir is offline, and Kafka runs no retention there",
        NothingFreed::NoReplica => "the broker has no replica of this data",
        NothingFreed::NoAnswer => "the broker did not report the size before or after the change",
        NothingFreed::CheckPending => "its retention check has not run yet",
        NothingFreed::Refilled => "new records took more space than was deleted",
        NothingFreed::NoWholeSegment => "no whole segment is past the limit",
    };
    Some(reason.to_owned())
}

pub(crate) fn broker_line(result: &BrokerResult) -> String {
    let records = result.records.filter(|count| *count > 0);
    let records = records.map_or_default(|count| format!(", {} deleted", plural(count, "record", "records")));
    let remark = broker_remark(result).map_or_default(|remark| format!("; {remark}"));
    format!("broker {}: {}{records}{remark}", result.broker, bytes_or_unknown(result.freed))
}

/// Returns the dashboard's message about what the brokers have freed, and what is still to come.
pub(crate) fn freed_summary(freeing: &Freeing, brokers: &[BrokerResult], now: Timestamp) -> String {
    let so_far = &freeing.progress;
    let freed = brokers.iter().map(|result| format!("{} on broker {}", bytes_or_unknown(result.freed), result.broker));
    let freed = freed.collect::<Vec<_>>().join(", ");
    let expected = so_far.promised.map_or_default(|promised| format!(" (expected at most {} each)", bytes(promised)));
    let pending = brokers.iter().filter(|result| result.pending.is_some());
    let slowest = pending.max_by_key(|result| result.pending.map(|pending| pending.until));
    let status = match slowest {
        Some(result) if let Some(remark) = broker_remark(result) => format!("On broker {}, {remark}", result.broker),
        _ if freeing.remain_reasons.is_some() => "Deletion has finished".to_owned(),
        _ => format!("Waiting: {}", wait_text(so_far, freeing.plan.act.cleaner_wait_ms().is_some(), now)),
    };
    format!("Freed from {}: {freed}{expected}. {status}. Type :freed for details.", freeing.plan.object_name())
}

/// Returns when the brokers apply a changed retention config.
pub(crate) fn next_check_text(every_ms: Option<u64>) -> String {
    let when = every_ms
        .map_or_else(|| "at an unknown time".to_owned(), |ms| format!("within {}", duration(ms.div_ceil(1000))));
    format!("{NEXT_CHECK} runs {when} (log.retention.check.interval.ms)")
}

/// Returns the longest time until every broker, or else its log cleaner, has applied a change.
pub(crate) fn wait_text(so_far: &FreeingProgress, waits_for_cleaner: bool, now: Timestamp) -> String {
    let Some(wait_ms) = so_far.every_ms else {
        return format!("{NEXT_CHECK} runs at an unknown time");
    };
    let elapsed = u64::try_from(now.0.saturating_sub(so_far.since.0)).unwrap_or(0);
    let left = (elapsed < wait_ms).then(|| duration((wait_ms - elapsed).div_ceil(1000)));
    match left {
        Some(left) if waits_for_cleaner => format!("the log cleaner begins within {left}"),
        Some(left) => format!("{NEXT_CHECK} runs within {left}"),
        None if waits_for_cleaner => "the closed segments are due for the log cleaner".to_owned(),
        None => "every broker has checked retention since the change".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_names_the_interval() {
        let line = "each broker's next retention check runs within 5 min (log.retention.check.interval.ms)";
        assert_eq!(next_check_text(Some(300_000)), line);
    }
}
