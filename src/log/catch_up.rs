//! Estimates the bytes that a follower writes until it has caught up with its leader.
//!
//! ```text
//! leader              start ├────────────────────────────┤ end
//! follower    ├─────────────┼──────────────┤·············
//!              the leader has    shared       to fetch
//!              deleted these
//! ```
//!
//! A follower fetches nothing below the leader's start, and nothing below its own. Its records below the leader's start
//! do not lower the result, because Kafka deletes them only minutes after it has begun to fetch.

use crate::terms::Offset;

/// The log on the leader's own disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LeaderOnDisk {
    pub(crate) start: Offset,
    pub(crate) end: Offset,
    pub(crate) bytes: u64,
}

/// A segment of the follower, or all of its log if the segments are unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FollowerPart {
    pub(crate) start: Offset,
    pub(crate) bytes: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FollowerEnd {
    Exact(Offset),
    /// The active segment was not read.
    AtLeast(Offset),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct BytesToFetch {
    pub(crate) bytes: u64,
    /// Whether both logs begin at the same offset. Otherwise the result rests on an average size of the records.
    pub(crate) is_exact: bool,
}

/// Returns what a follower has to fetch, whose log consists of `parts` in the order of their offsets. If both logs
/// start at the same offset, that is the difference of their sizes. Otherwise it is estimated from the offsets.
pub(crate) fn bytes_to_fetch(parts: &[FollowerPart], end: FollowerEnd, leader: LeaderOnDisk) -> BytesToFetch {
    let (FollowerEnd::Exact(own_end) | FollowerEnd::AtLeast(own_end)) = end;
    let has_no_bytes = matches!(end, FollowerEnd::AtLeast(_)) && parts.iter().all(|part| part.bytes == 0);
    if leader.start >= leader.end || own_end >= leader.end && !has_no_bytes {
        return BytesToFetch { bytes: 0, is_exact: true };
    }
    let shared = shared_bytes(parts, own_end, leader.start);
    let start = parts.first().map(|part| part.start);
    if start == Some(leader.start) && shared < leader.bytes {
        return BytesToFetch { bytes: leader.bytes - shared, is_exact: true };
    }
    let bytes = match end {
        FollowerEnd::Exact(_) => leader.bytes_from(own_end),
        FollowerEnd::AtLeast(_) => bytes_from_own_start(parts, leader).saturating_sub(shared),
    };
    BytesToFetch { bytes, is_exact: false }
}

/// Returns the size of the parts that have records from `leader_start` on.
fn shared_bytes(parts: &[FollowerPart], end: Offset, leader_start: Offset) -> u64 {
    let last_end = parts.last().map(|part| end.max(part.start.plus(1)));
    let ends = parts.iter().skip(1).map(|part| part.start).chain(last_end);
    parts.iter().zip(ends).filter(|(_, end)| *end > leader_start).map(|(part, _)| part.bytes).sum()
}

/// Returns the leader's bytes from the follower's start on. A record has the leader's average size or the follower's,
/// whichever is larger.
fn bytes_from_own_start(parts: &[FollowerPart], leader: LeaderOnDisk) -> u64 {
    let (Some(first), Some((active, closed))) = (parts.first(), parts.split_last()) else {
        return leader.bytes;
    };
    if first.start > leader.end {
        return leader.bytes;
    }
    let closed_bytes = closed.iter().map(|part| part.bytes).sum();
    let by_own_size =
        estimated_bytes(closed_bytes, distance(first.start, leader.end), distance(first.start, active.start));
    leader.bytes_from(first.start).max(by_own_size).min(leader.bytes)
}

impl LeaderOnDisk {
    fn bytes_from(self, offset: Offset) -> u64 {
        estimated_bytes(self.bytes, distance(offset.max(self.start), self.end), distance(self.start, self.end))
    }
}

fn distance(from: Offset, to: Offset) -> u64 {
    to.0.abs_diff(from.0)
}

/// Returns the size of `records` records, if `sample_records` records have `sample_bytes`.
fn estimated_bytes(sample_bytes: u64, records: u64, sample_records: u64) -> u64 {
    let exact = (u128::from(sample_bytes) * u128::from(records)).checked_div(sample_records.into());
    u64::try_from(exact.unwrap_or(0)).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a leader whose records have 10 bytes.
    fn leader(start: i64, end: i64) -> LeaderOnDisk {
        LeaderOnDisk { start: Offset(start), end: Offset(end), bytes: (end - start).unsigned_abs() * 10 }
    }

    #[test]
    fn a_follower_fetches_what_the_leader_has_beyond_their_shared_segments() {
        let segments = [0, 100, 200].map(|base| FollowerPart { start: Offset(base), bytes: 1000 });
        let fetched =
            |parts, start, end| bytes_to_fetch(parts, FollowerEnd::AtLeast(Offset(300)), leader(start, end)).bytes;
        assert_eq!(fetched(&segments, 0, 300), 0);
        assert_eq!(fetched(&segments, 0, 500), 2000);
        assert_eq!(fetched(&segments, 200, 500), 2000);
        assert_eq!(fetched(&segments, 400, 500), 1000);
        assert_eq!(fetched(&[], 0, 300), 3000);
        // What a cleanup has deleted is not fetched again.
        assert_eq!(fetched(&segments[1..], 0, 500), 2000);
        assert_eq!(fetched(&segments[2..], 0, 500), 2000);
    }

    #[test]
    fn records_that_the_leader_has_deleted_are_not_fetched() {
        let log = [FollowerPart { start: Offset(0), bytes: 3000 }];
        let fetched = |start| bytes_to_fetch(&log, FollowerEnd::Exact(Offset(300)), leader(start, 1000));
        assert_eq!(fetched(0), BytesToFetch { bytes: 7000, is_exact: true });
        assert_eq!(fetched(200), BytesToFetch { bytes: 7000, is_exact: false });
        assert_eq!(fetched(900), BytesToFetch { bytes: 1000, is_exact: false });
    }
}
