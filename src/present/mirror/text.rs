//! Describes the lag of a mirrored partition and the offset at which a group resumes.

use crate::mirror::{FailoverPosition, PartitionLag, PositionSource};
use crate::present::mirror::loss::purged;
use crate::present::text::{age, bytes, offset, plural, span};
use crate::terms::Timestamp;

/// Describes how far a partition is copied, and when retention deletes the rest.
pub(crate) fn partition(lag: &PartitionLag, now: Timestamp) -> String {
    let remote = lag.remote_topic.as_ref();
    let remote = remote.map(|topic| format!("The copy is {topic}-{}.", lag.partition));
    let progress = match (lag.behind, lag.behind_at_most) {
        (Some(0), Some(max @ 1..)) => format!(
            "The log ends show that everything is copied. The offset syncs do not confirm the last {}.",
            plural(max, "record", "records")
        ),
        (Some(0), _) => "Everything on the source is copied.".to_owned(),
        (Some(behind), _) => {
            let written = lag.newest_written.filter(|at| at.0 >= 0);
            let newest = written.map(|at| format!(" (the newest was written {})", age(at, now)));
            let records = plural(behind, "record is", "records are");
            format!("{records} not copied{}.", newest.unwrap_or_default())
        }
        (None, _) => "The number of records that are not copied is unknown.".to_owned(),
    };
    let purged = Some(purged(lag)).filter(|offsets| *offsets > 0).map(|offsets| {
        let offsets = plural(offsets, "offset", "offsets");
        format!("Retention deleted {offsets} before they were copied.")
    });
    let deadline = lag.retention.first().map(|(at, by)| {
        let when = match span(now, at) {
            None => "now".to_owned(),
            Some(left) => format!("in {left} at the earliest"),
        };
        let assumed = lag.retention.is_assumed().then_some(" (assuming Kafka's default of 7 days)");
        let by = by.label();
        let assumed = assumed.unwrap_or_default();
        format!("Retention by {by} may delete uncopied records {when}{assumed}.")
    });
    let space = lag.retention.bytes.map(|left| {
        let left = bytes(u64::try_from(left).unwrap_or(0));
        format!("{left} more fit within retention.bytes.")
    });
    let parts = [Some(progress), purged, deadline, space, remote];
    parts.into_iter().flatten().collect::<Vec<_>>().join(" ")
}

/// Describes where a group resumes, and what that offset is based on.
pub(crate) fn position(failover: &FailoverPosition) -> String {
    let remote = format!("{}-{}", failover.remote_topic, failover.partition);
    let Some(resume) = failover.position else {
        return format!("No offset in {remote} is known for this group. Reset it by time instead.");
    };
    let basis = match failover.source {
        Some(PositionSource::TargetCommit) => " (its commit on the target)",
        Some(PositionSource::Checkpoint) => " (from a checkpoint)",
        Some(PositionSource::Translation) => " (translated with MirrorMaker 2's offset syncs)",
        Some(PositionSource::AllSyncs) => " (translated with all offset syncs)",
        None => "",
    };
    format!("Resumes {remote} at offset {}{basis}.", offset(resume))
}
