//! The text about retention, for the Segments pane and the commands `segments` and `retention`.

pub(crate) mod advice;
pub(crate) mod compaction;
mod explain;
pub(crate) mod fate;
pub(crate) mod limit_text;
mod settings;
pub(crate) mod summary;

pub(crate) use explain::{explain_segment, explain_stale_file};
pub(crate) use settings::{
    budget, high_watermark_text, limit_rows, limits, marked_limits_label, policy, setting, setting_origin, source,
    sources,
};

use std::fmt::Write as _;

use crate::plan::retention::{
    Amount, LogRetention, RetainedLog, RetentionReason, RetentionVerdict, SegmentFacts, SegmentRetention, StaleSegment,
    StaleSegmentKind, TimeSource, TopicRetention,
};
use crate::present::text;
use crate::terms::{Offset, Timestamp};

const UNKNOWN: &str = "unknown";

/// Returns a verdict as one word in capitals.
pub(crate) fn verdict(verdict: RetentionVerdict) -> &'static str {
    match verdict {
        RetentionVerdict::Delete => "DELETE",
        RetentionVerdict::Keep => "KEEP",
        RetentionVerdict::Held => "BLOCKED",
        RetentionVerdict::Compact => "COMPACT",
        RetentionVerdict::Leftover => "STALE",
    }
}

/// Returns a reason as a short phrase that can follow "by".
pub(crate) fn reason(reason: RetentionReason) -> &'static str {
    match reason {
        RetentionReason::LogStart => "the log start offset",
        RetentionReason::Size => "retention.bytes",
        RetentionReason::Time => "retention.ms",
        RetentionReason::Active => "being the active segment",
        RetentionReason::HighWatermark => "the high watermark",
        RetentionReason::FutureTimestamp => "a future timestamp",
        RetentionReason::OlderSegment => "an older segment",
        RetentionReason::Policy => "cleanup.policy",
        RetentionReason::Unlimited => "unlimited retention",
        RetentionReason::NotUploaded => "an unconfirmed upload",
        RetentionReason::CleanerOff => "a disabled log cleaner",
        RetentionReason::CleanerGaveUp => "a log cleaner error",
        RetentionReason::DirtyRatio => "pending compaction",
        RetentionReason::Compacted => "compaction",
        RetentionReason::CompactionLag => "min.compaction.lag.ms",
        RetentionReason::OpenTransaction => "an open transaction",
        RetentionReason::Deleted => ".deleted",
        RetentionReason::Cleaned => ".cleaned",
        RetentionReason::Swap => ".swap",
        RetentionReason::RetentionUnknown => "unknown retention settings",
    }
}

/// Returns the verdict on a segment with its cause: `DELETE: 1 d 4 h past retention.ms`.
pub(crate) fn segment(log: &RetainedLog, judged: &LogRetention, index: usize, now: Timestamp) -> String {
    let Some(segment) = judged.segments.get(index) else {
        return UNKNOWN.to_owned();
    };
    let word = verdict(segment.verdict);
    let cause = cause(log, judged, index, now);
    match (segment.verdict, segment.reason) {
        (_, RetentionReason::RetentionUnknown) => format!("UNKNOWN: {cause}"),
        (RetentionVerdict::Held, _) => {
            format!("{word} {cause}{}", blocker_details(log, segment, index))
        }
        _ => format!("{word}: {cause}"),
    }
}

/// Returns the cause of a segment's verdict in a few words.
pub(crate) fn cause(log: &RetainedLog, judged: &LogRetention, index: usize, now: Timestamp) -> String {
    use RetentionReason as Reason;
    use RetentionVerdict::{Compact, Delete, Held};
    let Some(segment) = judged.segments.get(index) else {
        return UNKNOWN.to_owned();
    };
    let time = span(segment.over_ms);
    let size = margin(segment.over_bytes);
    match (segment.verdict, segment.reason) {
        (_, Reason::RetentionUnknown) => "retention is not known".to_owned(),
        (Held, other) => format!("by {}", reason(other)),
        (Delete, Reason::LogStart) => "before the log start offset".to_owned(),
        (Delete, Reason::Time) => format!("{time} past retention.ms"),
        (Delete, Reason::Size) if segment.also.is_some() => "past both limits".to_owned(),
        (Delete, Reason::Size) => "exceeds retention.bytes".to_owned(),
        (Compact, _) => match judged.dirty {
            Some(dirty) if dirty.is_passed_over => "skipped by the log cleaner".to_owned(),
            Some(dirty) if dirty.is_due => format!("due, dirty ratio {:.2}", dirty.ratio),
            Some(dirty) => format!("not due, dirty ratio {:.2}", dirty.ratio),
            None => reason(segment.reason).to_owned(),
        },
        (_, Reason::Active) => match judged.active_rolls_at {
            Some(at) if at > now => format!("rolls {}", roll_time(judged, at, now)),
            Some(_) => "rolls at the next append".to_owned(),
            None => "takes new records".to_owned(),
        },
        (_, Reason::Time | Reason::Size) if segment.held_by.is_some() => {
            format!("waits for segment {}", optional_offset(segment.held_by))
        }
        (_, Reason::Time) => format!("expires in {time}"),
        (_, Reason::Size) => format!("expires after {size} more"),
        (_, Reason::Policy) => format!("cleanup.policy={}", policy(log.limits.policy)),
        (_, Reason::Compacted) => "already compacted".to_owned(),
        (_, other) => reason(other).to_owned(),
    }
}

/// Returns the details of what blocks a segment, in parentheses.
pub(crate) fn blocker_details(log: &RetainedLog, segment: &SegmentRetention, index: usize) -> String {
    let facts = &log.facts;
    let details = match (segment.reason, segment.held_by) {
        (RetentionReason::HighWatermark, _) => Some(format!(
            "{}, segment end {}",
            optional_offset(facts.high_watermark.offset()),
            optional_offset(facts.next_offset(index)),
        )),
        (RetentionReason::FutureTimestamp | RetentionReason::OlderSegment, Some(base)) => {
            Some(format!("segment {}", text::offset(base)))
        }
        (RetentionReason::FutureTimestamp, None) => facts.segments.get(index).map(|facts| day(facts.largest_timestamp)),
        (RetentionReason::CleanerOff, _) => Some("log.cleaner.enable=false".to_owned()),
        (RetentionReason::CleanerGaveUp, _) => log.gave_up.as_ref().map(|failure| failure.at.clone()),
        (RetentionReason::OpenTransaction, _) => facts.open_transaction.map(|open| {
            let first = text::offset(open.first_offset);
            format!("producer {}, since offset {first}", open.producer_id.0)
        }),
        _ => None,
    };
    details.map_or_default(|text| format!(" ({text})"))
}

/// Returns when the active segment rolls: `in 3 h`, or a range if `segment.jitter.ms` is set.
pub(crate) fn roll_time(judged: &LogRetention, at: Timestamp, now: Timestamp) -> String {
    let left = |at: Timestamp| span(Some(at.0.saturating_sub(now.0).max(0)));
    match judged.active_rolls_from.filter(|from| *from < at) {
        Some(from) => format!("in {} to {}", left(from), left(at)),
        None => format!("in {}", left(at)),
    }
}

/// Returns what a stale segment file is, why it exists and when Kafka removes it.
pub(crate) fn leftover(log: &RetainedLog, of: &StaleSegment, now: Timestamp, is_served: bool) -> String {
    let explanation = explain_stale_file(log, of, now, is_served);
    format!("{}: {explanation}", verdict(RetentionVerdict::Leftover))
}

/// Returns the suffix of a stale segment file.
pub(crate) fn suffix(kind: StaleSegmentKind) -> &'static str {
    reason(match kind {
        StaleSegmentKind::Deleted => RetentionReason::Deleted,
        StaleSegmentKind::Cleaned => RetentionReason::Cleaned,
        StaleSegmentKind::Swap => RetentionReason::Swap,
    })
}

/// Returns the compaction backlog of a partition and what stalls the log cleaner, or `None` if it is not compacted.
pub(crate) fn backlog(log: &RetainedLog, judged: &LogRetention) -> Option<String> {
    let dirty = judged.dirty?;
    let mut message = format!(
        "The compaction backlog is {} of {}, with up to {} keys.",
        text::bytes(dirty.dirty_bytes),
        text::bytes(log.facts.bytes()),
        text::count(dirty.dirty_offsets),
    );
    if let Some(failure) = &log.gave_up {
        let cause = failure.cause.as_deref().unwrap_or("no cause was logged");
        let _ = write!(
            message,
            " The log cleaner marked the partition as uncleanable at {} ({cause}). It tries again after a restart of the broker.",
            failure.at
        );
    } else if dirty.is_passed_over {
        message.push_str(
            " The log cleaner compacted other partitions more than an hour after this one was due, so it may have given up on \
             this one. Search log-cleaner.log for \"as uncleanable\".",
        );
    }
    if dirty.is_dense {
        let _ = write!(
            message,
            " A segment may hold more keys than the cleaner's map ({}), so one run may not finish it. Raise \
             log.cleaner.dedupe.buffer.size.",
            text::count(log.limits.cleaner_map_keys.unsigned_abs())
        );
    }
    Some(message)
}

/// Returns why a topic's segments stay: what blocks them, else the reason that keeps the most bytes.
pub(crate) fn why(topic: &TopicRetention) -> String {
    let part = |verb: &str, (cause, amount): &(RetentionReason, Amount)| {
        format!("{} {verb} by {}", text::bytes(amount.bytes), reason(*cause))
    };
    let blocked: Vec<String> = topic.held_by.iter().map(|blocker| part("blocked", blocker)).collect();
    match topic.kept_by.first() {
        _ if !blocked.is_empty() => blocked.join(", "),
        Some((RetentionReason::Active, amount)) => {
            format!("{} in active segments", text::bytes(amount.bytes))
        }
        Some(kept) => part("kept", kept),
        None => "-".to_owned(),
    }
}

/// Returns the largest timestamp of a segment. A `*` marks a time that comes from the file, not from a record.
pub(crate) fn largest(segment: &SegmentFacts) -> String {
    let is_file_time = segment.time_source == TimeSource::FileTime;
    let mark = if is_file_time { "*" } else { "" };
    format!("{}{mark}", day(segment.largest_timestamp))
}

/// Returns a time in UTC to the minute.
pub(crate) fn day(at: Timestamp) -> String {
    let full = text::date_time(at, &jiff::tz::TimeZone::UTC);
    match full.rsplit_once(':') {
        Some((minute, _)) => minute.to_owned(),
        None => full,
    }
}

/// Returns an offset, or "unknown".
pub(crate) fn optional_offset(offset: Option<Offset>) -> String {
    offset.map_or_else(|| UNKNOWN.to_owned(), text::offset)
}

/// Returns milliseconds as a duration without a sign.
pub(crate) fn span(ms: Option<i64>) -> String {
    ms.map_or_else(|| UNKNOWN.to_owned(), |ms| text::duration(ms.unsigned_abs() / 1000))
}

/// Returns bytes as a size without a sign.
pub(crate) fn margin(bytes: Option<i64>) -> String {
    bytes.map_or_else(|| UNKNOWN.to_owned(), |bytes| text::bytes(bytes.unsigned_abs()))
}
