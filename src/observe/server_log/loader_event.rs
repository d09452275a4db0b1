//! The events in the lines of Kafka's `LogLoader`.

use super::entities::RemovedSegment;
use super::event::BootEvent;
use crate::terms::Offset;

/// Returns the event in a message about the partition `log` in the log dir `dir`.
pub(super) fn loader(log: &str, dir: &str, text: &str) -> Option<BootEvent> {
    let log = log.to_owned();
    let dir = dir.to_owned();
    if let Some(rest) = text.strip_prefix("Recovering unflushed segment ") {
        let (base, rest) = rest.split_once(". ").unwrap_or((rest, ""));
        let count = rest.split(' ').next()?;
        // Before 3.3 there is no count, and from 4.0 on it is always a bare 0.
        let of = match count.split_once('/') {
            Some((done, total)) => Some((done.parse().ok()?, total.parse().ok()?)),
            None => None,
        };
        return Some(BootEvent::SegmentBegun { log, dir, base_offset: Offset(base.parse().ok()?), of });
    }
    if let Some(rest) = text.strip_prefix("Corruption found in segment ") {
        let (base, offset) = rest.split_once(", truncating to offset ")?;
        return Some(BootEvent::Cut {
            log,
            dir,
            base_offset: Offset(base.parse().ok()?),
            offset: Offset(offset.trim().parse().ok()?),
        });
    }
    if let Some(rest) = text.strip_prefix("Found invalid offset during recovery.") {
        let (_, base) = rest.rsplit_once(" starting offset ")?;
        return Some(BootEvent::EmptyTried { log, dir, base_offset: Offset(base.trim().parse().ok()?) });
    }
    if let Some(rest) = text.strip_prefix("Deleting segments as part of log recovery: ") {
        let segments = rest.split("LogSegment(").filter_map(removed).collect();
        return Some(BootEvent::SegmentsDeleted { log, dir, segments });
    }
    let rest = text.strip_prefix("Deleting all segments because logEndOffset (")?;
    let (end, rest) = rest.split_once(") is smaller than logStartOffset ")?;
    let start = rest.split(". ").next()?.trim_matches(['(', ')']);
    Some(BootEvent::AllDeleted {
        log,
        dir,
        log_end_offset: Offset(end.parse().ok()?),
        log_start_offset: Offset(start.parse().ok()?),
    })
}

/// Reads "baseOffset=B, size=S, ...".
fn removed(text: &str) -> Option<RemovedSegment> {
    let field = |name: &str| {
        let (_, rest) = text.split_once(name)?;
        rest.split([',', ')']).next()
    };
    Some(RemovedSegment {
        base_offset: Offset(field("baseOffset=")?.parse().ok()?),
        bytes: field("size=")?.parse().ok()?,
    })
}
