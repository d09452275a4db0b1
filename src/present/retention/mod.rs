//! The text about retention, for the Segments pane and the commands `segments` and `retention`. A *verdict* is
//! krescue's prediction for one segment, such as DELETE or BLOCKED, and `judged` has those of one partition.
//!
//! The verdict on a segment has a short cause, and a full reason in sentences. The summary says what Kafka's next
//! retention check deletes.

pub(crate) mod advice;
pub(crate) mod fate;
pub(crate) mod settings;

use std::fmt::Write as _;

use self::fate::SegmentFate;
use crate::plan::retention::{
    HostRetention, LogRetention, RetainedLog, RetentionReason, RetentionTotals, RetentionVerdict, SegmentAmount,
    SegmentFacts, SegmentRetention, StaleSegment, StaleSegmentKind, TimeSource, TopicRetention, WhatIf,
};
use crate::present::text::{self, UNKNOWN, bytes, plural};
use crate::terms::{Offset, Timestamp};

pub(crate) use settings::{
    budget, high_watermark_text, limit_rows, limits, marked_limits_label, policy, setting, setting_origin, sources,
};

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
        (RetentionVerdict::Held, _) => format!("{word} {cause}{}", blocker_details(log, segment, index)),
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
fn blocker_details(log: &RetainedLog, segment: &SegmentRetention, index: usize) -> String {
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
    reason(kind.reason())
}

/// Returns the compaction backlog of a partition and what stalls the log cleaner, or `None` if it is not compacted.
pub(crate) fn backlog(log: &RetainedLog, judged: &LogRetention) -> Option<String> {
    let dirty = judged.dirty?;
    let mut message = format!(
        "The compaction backlog is {} of {}, with up to {} keys.",
        bytes(dirty.dirty_bytes),
        bytes(log.facts.bytes()),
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
    let part = |verb: &str, (cause, amount): &(RetentionReason, SegmentAmount)| {
        format!("{} {verb} by {}", bytes(amount.bytes), reason(*cause))
    };
    let blocked: Vec<String> = topic.held_by.iter().map(|blocker| part("blocked", blocker)).collect();
    match topic.kept_by.first() {
        _ if !blocked.is_empty() => blocked.join(", "),
        Some((RetentionReason::Active, amount)) => format!("{} in active segments", bytes(amount.bytes)),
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

pub(crate) fn optional_offset(offset: Option<Offset>) -> String {
    offset.map_or_else(|| UNKNOWN.to_owned(), text::offset)
}

/// Returns milliseconds as a duration without a sign.
pub(crate) fn span(ms: Option<i64>) -> String {
    ms.map_or_else(|| UNKNOWN.to_owned(), |ms| text::duration(ms.unsigned_abs() / 1000))
}

/// Returns bytes as a size without a sign.
fn margin(bytes: Option<i64>) -> String {
    bytes.map_or_else(|| UNKNOWN.to_owned(), |bytes| text::bytes(bytes.unsigned_abs()))
}

/// Explains the verdict on segment `index`.
pub(crate) fn explain_segment(host: &HostRetention, log: &RetainedLog, judged: &LogRetention, index: usize) -> String {
    let Some((segment, facts)) = judged.segments.get(index).zip(log.facts.segments.get(index)) else {
        return String::new();
    };
    let mut sentences = vec![match (segment.verdict, segment.reason) {
        (verdict, RetentionReason::RetentionUnknown) => explain_unknown(verdict),
        (RetentionVerdict::Delete, _) => explain_deleted(host, log, segment),
        (RetentionVerdict::Held, _) => explain_blocked(log, segment, index),
        (RetentionVerdict::Compact, _) => explain_compacted(log, judged),
        _ => explain_kept(log, judged, segment, host.now),
    }];
    if SegmentFate::of(judged, index) == SegmentFate::Soon && segment.reason != RetentionReason::Time {
        sentences.push("The segment expires within 24 hours.".to_owned());
    }
    if facts.time_source == TimeSource::FileTime {
        let note = "No record has a timestamp, so Kafka uses the time of the file (*).";
        sentences.push(note.to_owned());
    }
    // The pane draws the dirty part, so the backlog needs a sentence only if the cleaner has trouble with it.
    let is_stalled = log.gave_up.is_some() || judged.dirty.is_some_and(|dirty| dirty.is_dense || dirty.is_passed_over);
    if segment.verdict != RetentionVerdict::Delete && is_stalled {
        sentences.extend(backlog(log, judged));
    }
    sentences.join(" ")
}

fn explain_unknown(verdict: RetentionVerdict) -> String {
    let has_expired = verdict == RetentionVerdict::Held;
    let guess = if has_expired { " Under the assumed settings, this segment has expired." } else { "" };
    format!(
        "The retention settings of this topic are unknown, so Kafka may delete this segment.{guess} Start krescue with \
         --config FILE or --topic-config FILE to supply them."
    )
}

fn explain_deleted(host: &HostRetention, log: &RetainedLog, segment: &SegmentRetention) -> String {
    let cause = |reason| match reason {
        RetentionReason::Time => {
            format!("Its newest record is {} older than retention.ms allows.", span(segment.over_ms))
        }
        RetentionReason::Size => {
            format!("Without it, the partition is still {} larger than retention.bytes.", margin(segment.over_bytes))
        }
        _ => format!("All its records are before the log start offset, {}.", text::offset(log.facts.log_start_offset)),
    };
    let when =
        if host.is_served { "at its next retention check" } else { "at its first retention check after startup" };
    let causes: Vec<_> = [segment.reason].into_iter().chain(segment.also).map(cause).collect();
    format!("Kafka deletes this segment {when}. {}", causes.join(" "))
}

fn explain_blocked(log: &RetainedLog, segment: &SegmentRetention, index: usize) -> String {
    let facts = &log.facts;
    let older = optional_offset(segment.held_by);
    match segment.reason {
        RetentionReason::HighWatermark => match facts.high_watermark.offset() {
            Some(offset) => format!(
                "Kafka keeps this segment until the high watermark ({}) reaches the end of the segment ({}). The high \
                 watermark advances when all in-sync replicas have the records.",
                text::offset(offset),
                optional_offset(facts.next_offset(index)),
            ),
            None => "The high watermark is unknown, so krescue cannot predict when Kafka removes this segment.".to_owned(),
        },
        RetentionReason::FutureTimestamp if segment.held_by.is_some() => format!(
            "This segment has expired, but Kafka deletes the oldest segments first, and segment {older} has a timestamp in \
             the future. A size limit (retention.bytes) deletes both."
        ),
        RetentionReason::FutureTimestamp => format!(
            "This segment has a timestamp in the future ({} UTC). Until then, retention.ms deletes neither it nor any later \
             segment. A size limit (retention.bytes) still does.",
            facts.segments.get(index).map_or_default(|facts| day(facts.largest_timestamp)),
        ),
        RetentionReason::NotUploaded if log.limits.evidence.uploaded_until.is_some() => {
            "This segment has expired locally, but Kafka keeps it until it has uploaded it to tiered storage.".to_owned()
        }
        RetentionReason::NotUploaded => {
            "This segment has expired locally, but Kafka keeps it until it is in tiered storage. The files do not show whether \
             it was uploaded."
                .to_owned()
        }
        RetentionReason::CleanerOff => {
            "The log cleaner is disabled (log.cleaner.enable=false), so Kafka neither compacts nor deletes this segment."
                .to_owned()
        }
        RetentionReason::CleanerGaveUp => {
            "Kafka neither compacts nor deletes this segment, because the log cleaner failed.".to_owned()
        }
        RetentionReason::OpenTransaction => {
            let open = facts.open_transaction.map(|open| {
                let first = text::offset(open.first_offset);
                format!(" of producer {} (since offset {first})", open.producer_id.0)
            });
            format!(
                "Kafka cannot compact this segment until the open transaction{} is committed or aborted.",
                open.unwrap_or_default()
            )
        }
        _ => format!(
            "This segment has expired, but Kafka deletes the oldest segments first, and it keeps segment {older}."
        ),
    }
}

fn explain_compacted(log: &RetainedLog, judged: &LogRetention) -> String {
    let threshold = log.limits.min_cleanable_dirty_ratio;
    match judged.dirty {
        Some(dirty) if !dirty.is_due => format!(
            "The log cleaner compacts this segment when the dirty ratio ({:.2}) exceeds {threshold:.2}.",
            dirty.ratio
        ),
        Some(dirty) => format!(
            "This segment is due for compaction. The dirty ratio is {:.2}, and the threshold is {threshold:.2}.",
            dirty.ratio
        ),
        None => "The log cleaner will compact this segment.".to_owned(),
    }
}

fn explain_kept(log: &RetainedLog, judged: &LogRetention, segment: &SegmentRetention, now: Timestamp) -> String {
    match segment.reason {
        _ if segment.held_by.is_some() => format!(
            "This segment has not expired. It also waits for segment {}, because Kafka deletes the oldest segments first.",
            optional_offset(segment.held_by)
        ),
        RetentionReason::Active => {
            let roll = match judged.active_rolls_at {
                Some(at) if at > now => format!(" It rolls {}, or when it is full.", roll_time(judged, at, now)),
                Some(_) => " It is older than segment.ms, so it rolls at the next append.".to_owned(),
                None => String::new(),
            };
            format!("This is the active segment, which takes new records.{roll}")
        }
        RetentionReason::Time => format!(
            "Kafka keeps this segment for another {}, until its newest record is older than retention.ms.",
            span(segment.over_ms)
        ),
        RetentionReason::Size => format!(
            "Kafka keeps this segment until the partition has grown by {} (retention.bytes).",
            margin(segment.over_bytes)
        ),
        RetentionReason::Policy => {
            format!("Retention limits do not apply, because cleanup.policy is {}.", policy(log.limits.policy))
        }
        RetentionReason::Compacted => "The log cleaner has already compacted this segment.".to_owned(),
        RetentionReason::CompactionLag => "This segment is too new to be compacted (min.compaction.lag.ms).".to_owned(),
        RetentionReason::Unlimited => {
            "Kafka keeps this segment forever: the topic has no time limit and no size limit.".to_owned()
        }
        other => format!("This segment is kept by {}.", reason(other)),
    }
}

/// Explains why a stale segment file exists and when Kafka removes it.
pub(crate) fn explain_stale_file(
    log: &RetainedLog,
    file: &StaleSegment,
    now: Timestamp,
    is_broker_running: bool,
) -> String {
    let age = now.0.saturating_sub(file.changed_at.0).max(0);
    let left = log.config.file_delete_delay_ms.value.saturating_sub(age);
    let rest = match (file.kind, is_broker_running) {
        (StaleSegmentKind::Deleted, true) if left >= 0 => {
            &format!("Kafka removes it in {} (file.delete.delay.ms).", span(Some(left)))
        }
        (StaleSegmentKind::Deleted, true) => {
            "Its removal is overdue, because the broker was stopped in between. Kafka removes it at the next startup."
        }
        (StaleSegmentKind::Deleted, false) => {
            "The broker stopped before removing it. Kafka removes it at the next startup."
        }
        (StaleSegmentKind::Cleaned, true) => {
            "A compaction is writing it or was interrupted. Kafka removes it at the next startup."
        }
        (StaleSegmentKind::Cleaned, false) => "A compaction was interrupted. Kafka removes it at the next startup.",
        (StaleSegmentKind::Swap, _) => "At the next startup, it replaces the segments that it was made from.",
    };
    format!("This {} file is {} old. {rest}", suffix(file.kind), span(Some(age)))
}

/// The totals over the partitions that were inspected.
#[derive(Debug, Default)]
pub(crate) struct RetentionSummary {
    pub(crate) totals: RetentionTotals,
    /// The number of partitions with a retention setting that is unknown.
    pub(crate) unknown: u64,
}

impl RetentionSummary {
    pub(crate) fn of(host: &HostRetention, judged: &[LogRetention]) -> Self {
        let mut summary = Self::default();
        for (log, judged) in host.logs.iter().zip(judged) {
            summary.totals += judged.totals;
            summary.unknown += u64::from(!log.limits.evidence.is_sufficient());
        }
        summary
    }

    /// Returns the answer, a sentence a line. `what_if` has the limits that replace the configured ones.
    pub(crate) fn headline(&self, what_if: WhatIf) -> String {
        let amount = |amount: SegmentAmount| {
            let segments = plural(amount.segments, "segment", "segments");
            format!("{segments} ({} with indexes)", bytes(amount.bytes))
        };
        let delete = self.totals.delete;
        let next_day = self.totals.next_day;
        let verb = if what_if.is_empty() { "will" } else { "would" };
        let check = format!("Kafka's next retention check {verb} delete");
        let unknown = plural(self.unknown, "partition", "partitions");
        let mut lines = vec![match (delete.segments, self.unknown) {
            (0, 0) => format!("{check} nothing."),
            (_, 0) => format!("{check} {}.", amount(delete)),
            (0, _) => format!("The retention of {unknown} is unknown, so Kafka may delete segments."),
            _ => format!("{check} at least {}.\nThe retention of {unknown} is unknown.", amount(delete)),
        }];
        if next_day.segments > 0 {
            lines.push(format!("Within 24 hours, Kafka {verb} also delete {}.", amount(next_day)));
        }
        if !what_if.is_empty() {
            lines.push(format!("This is a preview with {what_if}. No setting was changed."));
        }
        lines.join("\n")
    }
}
