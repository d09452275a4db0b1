//! Decides how much of a local replica is in tiered storage, and so can be deleted locally without loss.
//!
//! Equal offsets do not prove equal records: after an unclean election, a replica and the remote copy can differ.
//! Records are the same only if their offsets and their leader epochs are.

use std::collections::BTreeMap;

use crate::format::leader_epoch_checkpoint::EpochEntry;
use crate::format::remote_log_metadata::{RemoteEvent, RemoteSegment, RemoteState};
use crate::terms::{LeaderEpoch, Offset, Uuid};

/// What identifies the records of a local replica.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Lineage {
    pub(crate) topic_id: Uuid,
    /// The entries of its leader epoch checkpoint, in ascending order.
    pub(crate) epochs: Vec<EpochEntry>,
}

impl Lineage {
    /// Returns the start and the exclusive end of `epoch`. The latest epoch has no end.
    fn offsets_of(&self, epoch: LeaderEpoch) -> Option<(Offset, Offset)> {
        let at = self.epochs.binary_search_by_key(&epoch, |entry| entry.epoch).ok()?;
        let end = self.epochs.get(at + 1).map_or(Offset(i64::MAX), |next| next.start_offset);
        Some((self.epochs.get(at)?.start_offset, end))
    }

    /// Checks whether `segment` has this replica's records, from offset `from` on.
    fn matches(&self, segment: &RemoteSegment, from: Offset) -> bool {
        let first = segment.epochs.first();
        if first.is_none_or(|first| first.start_offset > from.max(segment.base_offset)) {
            return false;
        }
        let ends = segment.epochs.iter().skip(1).map(|entry| entry.start_offset);
        let mut parts = segment.epochs.iter().zip(ends.chain([segment.next_offset]));
        parts.all(|(entry, end)| {
            let start = entry.start_offset.max(from);
            let local = self.offsets_of(entry.epoch);
            start >= end || local.is_some_and(|(first, next)| first <= start && end <= next)
        })
    }

    /// Returns the offset up to which this replica equals its leader, whose `epoch` ends at `end`.
    pub(crate) fn shared_with_leader(&self, epoch: LeaderEpoch, end: Offset) -> Option<Offset> {
        self.offsets_of(epoch).map(|(_, own_end)| own_end.min(end))
    }
}

/// The segments of one partition that are in tiered storage, or on their way there.
#[derive(Debug, Default)]
pub(crate) struct RemoteLog {
    segments: BTreeMap<Uuid, (RemoteSegment, RemoteState)>,
}

impl RemoteLog {
    /// Applies the next record. Unless it `is_committed`, it may still be truncated, so it proves no copy.
    ///
    /// Segments that end at or before `local_start` are not kept.
    pub(crate) fn apply(&mut self, event: RemoteEvent, is_committed: bool, local_start: Offset) {
        match event {
            RemoteEvent::PartitionDeleted => self.segments.clear(),
            RemoteEvent::Added(id, _, RemoteState::Deleted) | RemoteEvent::Changed(id, RemoteState::Deleted) => {
                self.segments.remove(&id);
            }
            RemoteEvent::Added(id, segment, state) if is_committed && segment.next_offset > local_start => {
                self.segments.entry(id).or_insert((segment, state));
            }
            RemoteEvent::Changed(id, RemoteState::Copied) if is_committed => {
                if let Some((_, state)) = self.segments.get_mut(&id) {
                    *state = RemoteState::Copied;
                }
            }
            RemoteEvent::Added(..) | RemoteEvent::Changed(..) => {}
        }
    }

    /// Returns the first offset from `from` on whose record is not in tiered storage.
    pub(crate) fn uploaded_until(&self, local: &Lineage, from: Offset) -> Offset {
        let copied = self.segments.values().filter_map(|(segment, state)| {
            let counts = *state == RemoteState::Copied && local.matches(segment, from);
            counts.then_some((segment.base_offset, segment.next_offset))
        });
        let mut ranges: Vec<_> = copied.collect();
        ranges.sort_unstable();
        let mut until = from;
        for (base, next) in ranges {
            if base > until {
                break;
            }
            until = until.max(next);
        }
        until
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn epochs(entries: &[(i32, i64)]) -> Vec<EpochEntry> {
        let entry =
            |(epoch, start): &(i32, i64)| EpochEntry { epoch: LeaderEpoch(*epoch), start_offset: Offset(*start) };
        entries.iter().map(entry).collect()
    }

    fn local(entries: &[(i32, i64)]) -> Lineage {
        Lineage { topic_id: Uuid::ZERO, epochs: epochs(entries) }
    }

    /// Returns a log with three copied segments of 100 offsets. Epoch 1 starts at offset 150.
    fn remote() -> RemoteLog {
        let mut log = RemoteLog::default();
        let all = [&[(0, 0)][..], &[(0, 100), (1, 150)], &[(1, 200)]];
        for (number, entries) in (0_u8..).zip(all) {
            let segment = RemoteSegment {
                base_offset: Offset(i64::from(number) * 100),
                next_offset: Offset(i64::from(number) * 100 + 100),
                epochs: epochs(entries),
            };
            let id = Uuid([number; 16]);
            for event in
                [RemoteEvent::Added(id, segment, RemoteState::Copying), RemoteEvent::Changed(id, RemoteState::Copied)]
            {
                log.apply(event, true, Offset::ZERO);
            }
        }
        log
    }

    #[test]
    fn only_segments_with_the_same_epochs_count() {
        for (entries, from, until) in [
            (&[(0, 0), (1, 150)][..], 0, 300),
            (&[(1, 170)], 170, 300),
            (&[(0, 0)], 0, 100),
            (&[(0, 0), (1, 160)], 0, 100),
            (&[(0, 0), (1, 150), (2, 250)], 0, 200),
            (&[], 0, 0),
        ] {
            let found = remote().uploaded_until(&local(entries), Offset(from));
            assert_eq!(found, Offset(until), "{entries:?}");
        }
    }

    #[test]
    fn a_deletion_counts_even_if_it_is_not_committed() {
        let ours = local(&[(0, 0), (1, 150)]);
        let mut log = remote();
        let deleted = RemoteEvent::Changed(Uuid([1; 16]), RemoteState::Deleted);
        log.apply(deleted, false, Offset::ZERO);
        assert_eq!(log.uploaded_until(&ours, Offset::ZERO), Offset(100));
        log.apply(RemoteEvent::PartitionDeleted, false, Offset::ZERO);
        assert_eq!(log.uploaded_until(&ours, Offset::ZERO), Offset::ZERO);
    }

    #[test]
    fn a_replica_equals_its_leader_until_either_leaves_their_common_epoch() {
        let ours = local(&[(0, 0), (2, 150)]);
        let shared = |epoch, end| ours.shared_with_leader(LeaderEpoch(epoch), Offset(end));
        assert_eq!(shared(2, 400), Some(Offset(400)));
        assert_eq!(shared(0, 400), Some(Offset(150)));
        assert_eq!(shared(0, 90), Some(Offset(90)));
        assert_eq!(shared(1, 400), None);
    }
}
