//! The full reason for the verdict on one segment, in sentences.

use crate::plan::retention::{
    HostRetention, LogRetention, RetainedLog, RetentionReason, RetentionVerdict, SegmentRetention, StaleSegment,
    StaleSegmentKind, TimeSource,
};
use crate::present::retention::fate::Fate;
use crate::present::retention::{backlog, day, margin, optional_offset, policy, roll_time, span, suffix};
use crate::present::text;
use crate::terms::Timestamp;

/// Explains the verdict on segment `index`.
pub(crate) fn explain_segment(host: &HostRetention, log: &RetainedLog, judged: &LogRetention, index: usize) -> String {
    let Some((segment, facts)) = judged.segments.get(index).zip(log.facts.segments.get(index)) else {
        return String::new();
    };
    let mut sentences = vec![match (segment.verdict, segment.reason) {
        (verdict, RetentionReason::RetentionUnknown) => unknown(verdict),
        (RetentionVerdict::Delete, _) => deleted(host, log, segment),
        (RetentionVerdict::Held, _) => blocked(log, segment, index),
        (RetentionVerdict::Compact, _) => compacted(log, judged),
        _ => kept(log, judged, segment, host.now),
    }];
    if Fate::of(judged, index) == Fate::Soon && segment.reason != RetentionReason::Time {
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

fn unknown(verdict: RetentionVerdict) -> String {
    let guess = match verdict {
        RetentionVerdict::Held => " Under the assumed settings, this segment has expired.",
        _ => "",
    };
    format!(
        "The retention settings of this topic are unknown, so Kafka may delete this segment.{guess} Start krescue with \
         --config FILE or --topic-config FILE to supply them."
    )
}

fn deleted(host: &HostRetention, log: &RetainedLog, segment: &SegmentRetention) -> String {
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

fn blocked(log: &RetainedLog, segment: &SegmentRetention, index: usize) -> String {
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

fn compacted(log: &RetainedLog, judged: &LogRetention) -> String {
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

fn kept(log: &RetainedLog, judged: &LogRetention, segment: &SegmentRetention, now: Timestamp) -> String {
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
        other => format!("This segment is kept by {}.", crate::present::retention::reason(other)),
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
