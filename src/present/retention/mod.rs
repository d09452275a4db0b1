//! The text about retention, for the Segments pane and the commands `segments` and `retention`. A *verdict* is
//! krescue's prediction for one segment, such as DELETE or BLOCKED. It has a short cause, and a full explanation in
//! sentences. The summary says what Kafka's next retention check deletes.
//!
//! A `Held` segment is BLOCKED. `held_by` is the base offset of an older segment that Kafka must delete first.
//! `over_ms` and `over_bytes` say how far a segment is past a limit, and are negative before it. The uncompacted
//! (dirty) part `is_dense` if one segment may exceed the cleaner's key map. A host `is_served` while its broker runs.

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
    budget_text, high_watermark_text, limit_rows, limits_text, limits_with_ignored, policy_text, setting_origin,
    setting_row, sources_text,
};

pub(crate) fn verdict_label(verdict: RetentionVerdict) -> &'static str {
    match verdict {
        RetentionVerdict::Delete => "DELETE",
        RetentionVerdict::Keep => "KEEP",
        RetentionVerdict::Held => "BLOCKED",
        RetentionVerdict::Compact => "COMPACT",
        RetentionVerdict::Leftover => "STALE",
    }
}

/// Returns a reason as a short phrase that can follow "by".
pub(crate) fn reason_text(reason: RetentionReason) -> &'static str {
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
pub(crate) fn verdict_with_cause(log: &RetainedLog, verdicts: &LogRetention, index: usize, now: Timestamp) -> String {
    let Some(segment) = verdicts.segments.get(index) else {
        return UNKNOWN.to_owned();
    };
    let label = verdict_label(segment.verdict);
    let cause = cause_text(log, verdicts, index, now);
    match (segment.verdict, segment.reason) {
        (_, RetentionReason::RetentionUnknown) => format!("UNKNOWN: {cause}"),
        (RetentionVerdict::Held, _) => format!("{label} {cause}{}", blocker_details(log, segment, index)),
        _ => format!("{label}: {cause}"),
    }
}

/// Returns the cause of a segment's verdict in a few words.
pub(crate) fn cause_text(log: &RetainedLog, verdicts: &LogRetention, index: usize, now: Timestamp) -> String {
    use RetentionReason as Reason;
    use RetentionVerdict::{Compact, Delete, Held};
    let Some(segment) = verdicts.segments.get(index) else {
        return UNKNOWN.to_owned();
    };
    let time = span_text(segment.over_ms);
    let size = abs_size(segment.over_bytes);
    match (segment.verdict, segment.reason) {
        (_, Reason::RetentionUnknown) => "retention is not known".to_owned(),
        (Held, other) => format!("by {}", reason_text(other)),
        (Delete, Reason::LogStart) => "before the log start offset".to_owned(),
        (Delete, Reason::Time) => format!("{time} past retention.ms"),
        // `also` is a second rule that would delete the segment too.
        (Delete, Reason::Size) if segment.also.is_some() => "past both limits".to_owned(),
        (Delete, Reason::Size) => "exceeds retention.bytes".to_owned(),
        (Compact, _) => match verdicts.dirty {
            Some(dirty) if dirty.is_passed_over => "skipped by the log cleaner".to_owned(),
            Some(dirty) if dirty.is_due => format!("due, dirty ratio {:.2}", dirty.ratio),
            Some(dirty) => format!("not due, dirty ratio {:.2}", dirty.ratio),
            None => reason_text(segment.reason).to_owned(),
        },
        (_, Reason::Active) => match verdicts.active_rolls_at {
            Some(at) if at > now => format!("rolls {}", roll_time(verdicts, at, now)),
            Some(_) => "rolls at the next append".to_owned(),
            None => "takes new records".to_owned(),
        },
        (_, Reason::Time | Reason::Size) if segment.held_by.is_some() => {
            format!("waits for segment {}", offset_or_unknown(segment.held_by))
        }
        (_, Reason::Time) => format!("expires in {time}"),
        (_, Reason::Size) => format!("expires after {size} more"),
        (_, Reason::Policy) => format!("cleanup.policy={}", policy_text(log.limits.policy)),
        (_, Reason::Compacted) => "already compacted".to_owned(),
        (_, other) => reason_text(other).to_owned(),
    }
}

/// Returns the details of what blocks a segment, in parentheses.
fn blocker_details(log: &RetainedLog, segment: &SegmentRetention, index: usize) -> String {
    let facts = &log.facts;
    let details = match (segment.reason, segment.held_by) {
        (RetentionReason::HighWatermark, _) => Some(format!(
            "{}, segment end {}",
            offset_or_unknown(facts.high_watermark.offset()),
            offset_or_unknown(facts.next_offset(index)),
        )),
        (RetentionReason::FutureTimestamp | RetentionReason::OlderSegment, Some(base)) => {
            Some(format!("segment {}", text::offset(base)))
        }
        (RetentionReason::FutureTimestamp, None) => {
            facts.segments.get(index).map(|facts| utc_minute(facts.largest_timestamp))
        }
        (RetentionReason::CleanerOff, _) => Some("log.cleaner.enable=false".to_owned()),
        (RetentionReason::CleanerGaveUp, _) => log.gave_up.as_ref().map(|failure| failure.at.clone()),
        (RetentionReason::OpenTransaction, _) => facts
            .open_transaction
            .map(|open| format!("producer {}, since offset {}", open.producer_id.0, text::offset(open.first_offset))),
        _ => None,
    };
    details.map_or_default(|text| format!(" ({text})"))
}

/// Returns when the active segment rolls: `in 3 h`, or a range if `segment.jitter.ms` is set.
pub(crate) fn roll_time(verdicts: &LogRetention, at: Timestamp, now: Timestamp) -> String {
    let left = |at: Timestamp| span_text(Some(at.0.saturating_sub(now.0).max(0)));
    match verdicts.active_rolls_from.filter(|from| *from < at) {
        Some(from) => format!("in {} to {}", left(from), left(at)),
        None => format!("in {}", left(at)),
    }
}

/// Returns what a stale segment file is, why it exists and when Kafka removes it.
pub(crate) fn stale_file_text(
    log: &RetainedLog,
    file: &StaleSegment,
    now: Timestamp,
    is_broker_running: bool,
) -> String {
    let explanation = explain_stale_file(log, file, now, is_broker_running);
    format!("{}: {explanation}", verdict_label(RetentionVerdict::Leftover))
}

pub(crate) fn suffix(kind: StaleSegmentKind) -> &'static str {
    reason_text(kind.reason())
}

/// Returns the compaction backlog of a partition and what stalls the log cleaner, or `None` if it is not compacted.
pub(crate) fn backlog_text(log: &RetainedLog, verdicts: &LogRetention) -> Option<String> {
    let dirty = verdicts.dirty?;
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
pub(crate) fn kept_reason_text(topic: &TopicRetention) -> String {
    let amount_text = |verb: &str, (cause, amount): &(RetentionReason, SegmentAmount)| {
        format!("{} {verb} by {}", bytes(amount.bytes), reason_text(*cause))
    };
    let blocked: Vec<String> = topic.held_by.iter().map(|blocker| amount_text("blocked", blocker)).collect();
    match topic.kept_by.first() {
        _ if !blocked.is_empty() => blocked.join(", "),
        Some((RetentionReason::Active, amount)) => format!("{} in active segments", bytes(amount.bytes)),
        Some(kept) => amount_text("kept", kept),
        None => "-".to_owned(),
    }
}

/// Returns the largest timestamp of a segment. A `*` marks a time that comes from the file, not from a record.
pub(crate) fn largest_timestamp_text(segment: &SegmentFacts) -> String {
    let mark = if segment.time_source == TimeSource::FileTime { "*" } else { "" };
    format!("{}{mark}", utc_minute(segment.largest_timestamp))
}

pub(crate) fn utc_minute(at: Timestamp) -> String {
    let full = text::date_time(at, &jiff::tz::TimeZone::UTC);
    match full.rsplit_once(':') {
        Some((minute, _)) => minute.to_owned(),
        None => full,
    }
}

pub(crate) fn offset_or_unknown(offset: Option<Offset>) -> String {
    offset.map_or_else(|| UNKNOWN.to_owned(), text::offset)
}

/// Returns milliseconds as a duration without a sign.
pub(crate) fn span_text(ms: Option<i64>) -> String {
    ms.map_or_else(|| UNKNOWN.to_owned(), |ms| text::duration(ms.unsigned_abs() / 1000))
}

fn abs_size(bytes: Option<i64>) -> String {
    bytes.map_or_else(|| UNKNOWN.to_owned(), |bytes| text::bytes(bytes.unsigned_abs()))
}

pub(crate) fn explain_segment(
    host: &HostRetention,
    log: &RetainedLog,
    verdicts: &LogRetention,
    index: usize,
) -> String {
    let Some((segment, facts)) = verdicts.segments.get(index).zip(log.facts.segments.get(index)) else {
        return String::new();
    };
    let mut sentences = vec![match (segment.verdict, segment.reason) {
        (verdict, RetentionReason::RetentionUnknown) => explain_unknown(verdict),
        (RetentionVerdict::Delete, _) => explain_deleted(host, log, segment),
        (RetentionVerdict::Held, _) => explain_blocked(log, segment, index),
        (RetentionVerdict::Compact, _) => explain_compacted(log, verdicts),
        _ => explain_kept(log, verdicts, segment, host.now),
    }];
    if SegmentFate::of(verdicts, index) == SegmentFate::Soon && segment.reason != RetentionReason::Time {
        sentences.push("The segment expires within 24 hours.".to_owned());
    }
    if facts.time_source == TimeSource::FileTime {
        sentences.push("No record has a timestamp, so Kafka uses the time of the file (*).".to_owned());
    }
    // The pane draws the dirty part, so the backlog needs a sentence only if the cleaner has trouble with it.
    let is_stalled =
        log.gave_up.is_some() || verdicts.dirty.is_some_and(|dirty| dirty.is_dense || dirty.is_passed_over);
    if segment.verdict != RetentionVerdict::Delete && is_stalled {
        sentences.extend(backlog_text(log, verdicts));
    }
    sentences.join(" ")
}

fn explain_unknown(verdict: RetentionVerdict) -> String {
    // A segment is held if only the assumed settings would delete it.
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
            format!("Its newest record is {} older than retention.ms allows.", span_text(segment.over_ms))
        }
        RetentionReason::Size => {
            format!("Without it, the partition is still {} larger than retention.bytes.", abs_size(segment.over_bytes))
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
    let older = offset_or_unknown(segment.held_by);
    match segment.reason {
        RetentionReason::HighWatermark => match facts.high_watermark.offset() {
            Some(offset) => format!(
                "Kafka keeps this segment until the high watermark ({}) reaches the end of the segment ({}). The high \
                 watermark advances when all in-sync replicas have the records.",
                text::offset(offset),
                offset_or_unknown(facts.next_offset(index)),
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
            facts.segments.get(index).map_or_default(|facts| utc_minute(facts.largest_timestamp)),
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
            let owner = facts.open_transaction.map_or_default(|open| {
                format!(" of producer {} (since offset {})", open.producer_id.0, text::offset(open.first_offset))
            });
            format!("Kafka cannot compact this segment until the open transaction{owner} is committed or aborted.")
        }
        _ => format!(
            "This segment has expired, but Kafka deletes the oldest segments first, and it keeps segment {older}."
        ),
    }
}

fn explain_compacted(log: &RetainedLog, verdicts: &LogRetention) -> String {
    let threshold = log.limits.min_cleanable_dirty_ratio;
    match verdicts.dirty {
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

fn explain_kept(log: &RetainedLog, verdicts: &LogRetention, segment: &SegmentRetention, now: Timestamp) -> String {
    match segment.reason {
        _ if segment.held_by.is_some() => format!(
            "This segment has not expired. It also waits for segment {}, because Kafka deletes the oldest segments first.",
            offset_or_unknown(segment.held_by)
        ),
        RetentionReason::Active => {
            let roll = match verdicts.active_rolls_at {
                Some(at) if at > now => format!(" It rolls {}, or when it is full.", roll_time(verdicts, at, now)),
                Some(_) => " It is older than segment.ms, so it rolls at the next append.".to_owned(),
                None => String::new(),
            };
            format!("This is the active segment, which takes new records.{roll}")
        }
        RetentionReason::Time => format!(
            "Kafka keeps this segment for another {}, until its newest record is older than retention.ms.",
            span_text(segment.over_ms)
        ),
        RetentionReason::Size => format!(
            "Kafka keeps this segment until the partition has grown by {} (retention.bytes).",
            abs_size(segment.over_bytes)
        ),
        RetentionReason::Policy => {
            format!("Retention limits do not apply, because cleanup.policy is {}.", policy_text(log.limits.policy))
        }
        RetentionReason::Compacted => "The log cleaner has already compacted this segment.".to_owned(),
        RetentionReason::CompactionLag => "This segment is too new to be compacted (min.compaction.lag.ms).".to_owned(),
        RetentionReason::Unlimited => {
            "Kafka keeps this segment forever: the topic has no time limit and no size limit.".to_owned()
        }
        other => format!("This segment is kept by {}.", reason_text(other)),
    }
}

pub(crate) fn explain_stale_file(
    log: &RetainedLog,
    file: &StaleSegment,
    now: Timestamp,
    is_broker_running: bool,
) -> String {
    let age_ms = now.0.saturating_sub(file.changed_at.0).max(0);
    let left_ms = log.config.file_delete_delay_ms.value.saturating_sub(age_ms);
    let removal = match (file.kind, is_broker_running) {
        (StaleSegmentKind::Deleted, true) if left_ms >= 0 => {
            &format!("Kafka removes it in {} (file.delete.delay.ms).", span_text(Some(left_ms)))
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
    format!("This {} file is {} old. {removal}", suffix(file.kind), span_text(Some(age_ms)))
}

/// The totals over the partitions that were inspected.
#[derive(Debug, Default)]
pub(crate) struct RetentionSummary {
    pub(crate) totals: RetentionTotals,
    pub(crate) unknown_partitions: u64,
}

impl RetentionSummary {
    pub(crate) fn of(host: &HostRetention, verdicts: &[LogRetention]) -> Self {
        let mut summary = Self::default();
        for (log, verdicts) in host.logs.iter().zip(verdicts) {
            summary.totals += verdicts.totals;
            summary.unknown_partitions += u64::from(!log.limits.evidence.are_limits_known());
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
        let unknown = plural(self.unknown_partitions, "partition", "partitions");
        let mut lines = vec![match (delete.segments, self.unknown_partitions) {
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
