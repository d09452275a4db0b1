//! The headlines, labels and table cells of the `mirror` commands.

use std::collections::BTreeSet;

use super::loss::{Loss, purged};
use crate::mirror::rate::{FlowRate, LagTrend};
use crate::mirror::{
    FailoverPosition, Flow, FlowState, FlowStatus, PartitionLag, Translation, TranslationReason, VersionSource,
};
use crate::present::text::{age, count, duration, offset, plural, span};
use crate::terms::{KafkaVersion, Offset, Timestamp};

/// The text for a number that could not be determined.
pub(crate) const UNKNOWN: &str = "unknown";

/// Returns what a flow does, to follow its name in a sentence.
pub(crate) fn flow_state(state: FlowState) -> &'static str {
    match state {
        FlowState::Active => "copies records",
        FlowState::HeartbeatOnly => "writes heartbeats but copies no records",
        FlowState::Off => "is disabled",
        FlowState::Invalid => "does not start, because enabled is neither true nor false",
    }
}

/// Returns the version and how it is known. The `Display` text of [`VersionSource`] is a JSON value and not meant for people.
pub(crate) fn version_text(version: KafkaVersion, source: VersionSource) -> String {
    match source {
        VersionSource::Given => format!("{version} (as given)"),
        VersionSource::Status => format!("{version} (reported by the connectors)"),
        VersionSource::StatusWithout => "unknown: releases up to 4.0 report none. Pass --mm2-version.".to_owned(),
        VersionSource::Assumed => "unknown. Pass --mm2-version.".to_owned(),
    }
}

/// Returns one sentence with the state and the lag of a flow.
pub(crate) fn flow_headline(flow: &Flow, status: &FlowStatus) -> String {
    let name = &flow.name;
    if flow.state != FlowState::Active {
        return format!("{name} {}.", flow_state(flow.state));
    }
    let lag = match Loss::of_flow(status) {
        Loss::Exactly(0) => "has no lag".to_owned(),
        Loss::Exactly(lag) => format!("is {} behind", records(lag)),
        Loss::AtLeast(lag) => format!("is at least {} behind", records(lag)),
        Loss::Unknown => "its lag is unknown".to_owned(),
    };
    if status.has_failed() {
        return format!("{name} has a FAILED task, and {lag}.");
    }
    format!("{name} is enabled, and {lag}.")
}

/// Describes the trend and the rates of a lagging flow.
pub(crate) fn rate_text(rate: &FlowRate) -> String {
    let gap = rate.written_per_min.abs_diff(rate.copied_per_min);
    let trend = match rate.trend() {
        LagTrend::Stalled => "Copying has stalled".to_owned(),
        LagTrend::Growing => format!("The lag grows by {}/s", records(gap.div_ceil(60))),
        LagTrend::Steady => "The lag does not shrink".to_owned(),
        LagTrend::Shrinking => {
            format!("The lag will be gone in about {}", duration(rate.lag.saturating_mul(60).div_ceil(gap.max(1))))
        }
    };
    format!(
        "{trend}. In {}, producers write {}/s and the mirror copies {}/s.",
        plural(rate.partitions, "lagging partition", "lagging partitions"),
        records(rate.written_per_min.div_ceil(60)),
        count(rate.copied_per_min.div_ceil(60))
    )
}

/// Returns one sentence with the records that a failover loses.
pub(crate) fn failover_headline(flow: &Flow, status: &FlowStatus) -> String {
    let source = &flow.name.source;
    let target = &flow.name.target;
    let lost = match Loss::of_flow(status) {
        Loss::Exactly(0) => {
            return format!("Every record that is still on {source} has been copied to {target}.");
        }
        Loss::Exactly(lost) => records(lost),
        Loss::AtLeast(lost) => format!("at least {}", records(lost)),
        Loss::Unknown => "an unknown number of records".to_owned(),
    };
    format!("A failover to {target} loses {lost} not copied from {source}.")
}

/// Returns a sentence about the offsets that retention deleted before they were copied, if there are any.
pub(crate) fn purged_text(flow: &Flow, status: &FlowStatus) -> Option<String> {
    let lags = status.partitions.iter();
    let total = lags.map(purged).fold(0, u64::saturating_add);
    (total > 0).then(|| {
        format!(
            "Retention on {} already deleted {} that had not been copied.",
            flow.name.source,
            plural(total, "offset", "offsets")
        )
    })
}

/// Returns a sentence with the number of groups that have a resume offset in each of their partitions.
pub(crate) fn groups_headline(positions: &[FailoverPosition]) -> String {
    let groups = |keep: fn(&&FailoverPosition) -> bool| {
        let names: BTreeSet<&str> = positions.iter().filter(keep).map(|position| position.group.as_str()).collect();
        names.len() as u64
    };
    match (groups(|_| true), groups(|position| position.position.is_none())) {
        (0, _) => "No committed offsets or checkpoints were found for this flow.".to_owned(),
        (all, 0) => format!("All resume offsets are known for {}.", plural(all, "group", "groups")),
        (all, incomplete) => {
            format!("Some resume offsets are missing for {} of {}.", count(incomplete), plural(all, "group", "groups"))
        }
    }
}

/// Returns when retention deletes the first record of a partition that is not copied. It is empty if that is unknown.
pub(crate) fn retention_deadline(lag: &PartitionLag, now: Timestamp) -> String {
    if purged(lag) > 0 {
        return format!("{} already deleted", plural(purged(lag), "offset", "offsets"));
    }
    let no_deadline = || match lag.behind {
        Some(0) => "all copied".to_owned(),
        _ => "no limit applies, or it was not read".to_owned(),
    };
    lag.retention.first().map_or_else(no_deadline, |(at, by)| {
        let when = span(now, at).map_or_else(|| "now".to_owned(), |left| format!("in {left}"));
        let assumed = if lag.retention.is_assumed() { ", 7 days assumed" } else { "" };
        format!("{when} (by {}{assumed})", by.label())
    })
}

/// Explains how a translated offset was found, or why there is none.
pub(crate) fn translation_reason(translation: &Translation) -> String {
    match (translation.why, &translation.checkpoint) {
        (TranslationReason::Exact, _) => "An offset sync matches the commit exactly.".to_owned(),
        (TranslationReason::BehindSync(pair), _) => format!(
            "Resumes right after the nearest earlier offset sync ({} → {}).",
            offset(pair.upstream),
            offset(pair.downstream)
        ),
        (TranslationReason::CheckpointStays, Some(checkpoint)) => format!(
            "The checkpoint for offset {} is kept, because no offset sync gives a later one.",
            offset(checkpoint.upstream)
        ),
        (TranslationReason::CheckpointStays, None) => "The existing checkpoint is kept.".to_owned(),
        (TranslationReason::TooOld, _) => "The commit is older than every remaining offset sync.".to_owned(),
        (TranslationReason::NoSync, _) => "The partition has no offset sync.".to_owned(),
        (TranslationReason::SyncsUnknown, _) => "The offset syncs topic was not read.".to_owned(),
        (TranslationReason::NotEmitted, _) => "The flow writes no checkpoints.".to_owned(),
        (TranslationReason::TakenOver, _) => {
            "The partition has no offset sync, so releases up to 3.2 copy the offset untranslated.".to_owned()
        }
    }
}

/// Explains why the REPLAYED column can be unknown.
pub(crate) const REPLAYED_UNKNOWN: &str =
    "REPLAYED is unknown if the commit on the source, the resume offset or an earlier offset sync is missing.";

/// Returns the maximum number of records that a group reads twice.
pub(crate) fn replayed(records: Option<u64>) -> String {
    match records {
        Some(0) => "0".to_owned(),
        Some(records) => format!("≤ {}", count(records)),
        None => UNKNOWN.to_owned(),
    }
}

pub(crate) fn count_or_unknown(number: Option<u64>) -> String {
    number.map_or_else(|| UNKNOWN.to_owned(), count)
}

pub(crate) fn offset_or_unknown(at: Option<Offset>) -> String {
    at.map_or_else(|| UNKNOWN.to_owned(), offset)
}

pub(crate) fn age_or_unknown(at: Option<Timestamp>, now: Timestamp) -> String {
    at.filter(|at| at.0 >= 0).map_or_else(|| UNKNOWN.to_owned(), |at| age(at, now))
}

/// Returns the labels and ages of the newest offset sync, checkpoint and heartbeat.
pub(crate) fn last_activity(status: &FlowStatus, now: Timestamp) -> [(&'static str, String); 3] {
    let last = |at: Option<Timestamp>| match at {
        Some(_) => age_or_unknown(at, now),
        None => format!("{UNKNOWN} (none found in the topics that were read)"),
    };
    [
        ("Last offset sync", last(status.last_sync)),
        ("Last checkpoint", last(status.last_checkpoint)),
        ("Last heartbeat", last(status.heartbeat)),
    ]
}

fn records(number: u64) -> String {
    plural(number, "record", "records")
}
