//! The text about the space that each broker has freed.

use jiff::tz::TimeZone;

use super::freeing::Freeing;
use super::wait_text;
use crate::plan::{BrokerResult, NothingFreed};
use crate::present::text::{bytes, clock, plural};
use crate::present::volumes::known;
use crate::terms::Timestamp;

/// Returns why a broker has freed nothing, or when it will free more.
pub(crate) fn remark(result: &BrokerResult) -> Option<String> {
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

/// Describes the result of one broker.
pub(crate) fn line(result: &BrokerResult) -> String {
    let records = result.records.filter(|count| *count > 0);
    let records = records.map(|count| format!(", {} deleted", plural(count, "record", "records")));
    let remark = remark(result).map(|remark| format!("; {remark}"));
    format!(
        "broker {}: {}{}{}",
        result.broker,
        known(result.freed),
        records.unwrap_or_default(),
        remark.unwrap_or_default()
    )
}

/// Summarizes the results of all brokers.
pub(crate) fn summary(freeing: &Freeing, brokers: &[BrokerResult], now: Timestamp) -> String {
    let so_far = &freeing.so_far;
    let freed = brokers.iter();
    let freed = freed.map(|of| format!("{} on broker {}", known(of.freed), of.broker));
    let freed = freed.collect::<Vec<_>>().join(", ");
    let expected =
        so_far.promised.map_or_else(String::new, |promised| format!(" (expected at most {} each)", bytes(promised)));
    let pending = brokers.iter().filter(|result| result.pending.is_some());
    let last = pending.max_by_key(|result| result.pending.map(|pending| pending.until));
    let status = match (last.and_then(|result| Some((result.broker, remark(result)?))), &freeing.stays) {
        (Some((broker, remark)), _) => format!("On broker {broker}, {remark}"),
        (None, Some(_)) => "Deletion has finished".to_owned(),
        (None, None) => {
            let wait = wait_text(so_far, freeing.plan.act.cleaner_wait_ms().is_some(), now);
            format!("Waiting: {wait}")
        }
    };
    let object = freeing.plan.object();
    format!("Freed from {object}: {freed}{expected}. {status}. Type :freed for details.")
}
