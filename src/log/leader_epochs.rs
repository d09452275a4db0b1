//! The leader-epoch cache of one log (`LeaderEpochFileCache`).

use crate::format::leader_epoch_checkpoint::{self, EpochEntry};
use crate::terms::{LeaderEpoch, Offset};

/// Leader epochs and their start offsets in ascending order. It also tracks whether Kafka would have rewritten the
/// checkpoint.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct LeaderEpochs {
    entries: Vec<EpochEntry>,
    is_rewritten: bool,
}

impl LeaderEpochs {
    /// Builds the cache from a checkpoint's entries. They are assigned in order, so a later entry can remove earlier
    /// ones.
    pub(crate) fn new(entries: impl IntoIterator<Item = EpochEntry>) -> Self {
        let mut cache = Self::default();
        for entry in entries {
            cache.assign(entry);
        }
        cache.is_rewritten = false;
        cache
    }

    pub(crate) fn to_checkpoint(&self) -> Vec<u8> {
        leader_epoch_checkpoint::encode(&self.entries)
    }

    /// Returns the entries, ascending by epoch.
    pub(crate) fn entries(&self) -> &[EpochEntry] {
        &self.entries
    }

    /// Checks whether Kafka would have rewritten the file since loading it, even with identical entries.
    pub(crate) fn is_rewritten(&self) -> bool {
        self.is_rewritten
    }

    pub(crate) fn latest(&self) -> Option<LeaderEpoch> {
        self.entries.last().map(|entry| entry.epoch)
    }

    /// Adds the epoch of a recovered batch if it is higher than all known epochs.
    pub(crate) fn on_recovered_batch(&mut self, entry: EpochEntry) {
        if entry.epoch.0 >= 0 && self.latest().is_none_or(|latest| entry.epoch > latest) {
            self.assign(entry);
        }
    }

    /// Appends an epoch as Kafka does. It first drops the entries whose epoch or start offset is not lower.
    fn assign(&mut self, entry: EpochEntry) {
        let last = self.entries.last();
        if last.is_some_and(|last| last.epoch == entry.epoch && entry.start_offset >= last.start_offset) {
            return;
        }
        let last_kept =
            self.entries.iter().rposition(|old| old.epoch < entry.epoch && old.start_offset < entry.start_offset);
        self.entries.truncate(last_kept.map_or(0, |at| at + 1));
        self.entries.push(entry);
        self.is_rewritten = true;
    }

    /// Drops epochs that start at `end` or later (`truncateFromEnd`).
    pub(crate) fn truncate_from_end(&mut self, end: Offset) {
        while self.entries.pop_if(|entry| entry.start_offset >= end).is_some() {
            self.is_rewritten = true;
        }
    }

    /// Drops epochs that end before `start`; the one that holds it then starts there (`truncateFromStart`).
    pub(crate) fn truncate_from_start(&mut self, start: Offset) {
        let dropped = self.entries.iter().take_while(|entry| entry.start_offset <= start).count();
        let Some(last) = self.entries.drain(..dropped).next_back() else {
            return;
        };
        self.entries.insert(0, EpochEntry { epoch: last.epoch, start_offset: start });
        self.is_rewritten = true;
    }

    /// Returns the exclusive end offset of `epoch` in a log that ends at `log_end` (`endOffsetFor`). An unknown epoch
    /// ends where the next higher one starts. Returns `None` if `epoch` is higher than all known epochs.
    pub(crate) fn end_offset(&self, epoch: LeaderEpoch, log_end: Offset) -> Option<Offset> {
        if self.latest() == Some(epoch) {
            return Some(log_end);
        }
        self.entries.iter().find(|entry| entry.epoch > epoch).map(|entry| entry.start_offset)
    }

    /// Removes all entries (`clearAndFlush`).
    pub(crate) fn clear(&mut self) {
        self.entries.clear();
        self.is_rewritten = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cache(entries: &[(i32, i64)]) -> LeaderEpochs {
        LeaderEpochs::new(entries.iter().map(|(epoch, start)| start_of(*epoch, *start)))
    }

    fn start_of(epoch: i32, start: i64) -> EpochEntry {
        EpochEntry { epoch: LeaderEpoch(epoch), start_offset: Offset(start) }
    }

    fn entries(cache: &LeaderEpochs) -> Vec<(i32, i64)> {
        cache.entries().iter().map(|e| (e.epoch.0, e.start_offset.0)).collect()
    }

    #[test]
    fn a_stale_future_entry_suppresses_the_real_epochs_and_is_cut() {
        let mut epochs = cache(&[(1, 0), (9, 3)]);
        for (epoch, start) in [(1, 0), (2, 1), (4, 2)] {
            epochs.on_recovered_batch(start_of(epoch, start));
        }
        epochs.truncate_from_end(Offset(3));
        assert_eq!(entries(&epochs), [(1, 0)]);
        assert!(epochs.is_rewritten());
    }

    #[test]
    fn a_higher_epoch_removes_entries_that_start_at_or_after_it() {
        let mut epochs = cache(&[(1, 0), (4, 166)]);
        epochs.on_recovered_batch(start_of(99, 144));
        assert_eq!(entries(&epochs), [(1, 0), (99, 144)]);
    }

    #[test]
    fn an_epoch_ends_where_the_next_higher_one_starts() {
        let epochs = cache(&[(2, 5), (4, 10), (7, 20)]);
        let end = |epoch| epochs.end_offset(LeaderEpoch(epoch), Offset(30));
        assert_eq!([1, 2, 3, 4, 6, 7].map(end), [5, 10, 10, 20, 20, 30].map(|end| Some(Offset(end))));
        assert_eq!(end(8), None);
        assert_eq!(cache(&[]).end_offset(LeaderEpoch(0), Offset(30)), None);
    }

    #[test]
    fn the_epoch_that_holds_the_start_moves_there() {
        let mut epochs = cache(&[(0, 0), (3, 10), (5, 20)]);
        epochs.truncate_from_start(Offset(12));
        assert_eq!(entries(&epochs), [(3, 12), (5, 20)]);
        let mut untouched = cache(&[(3, 10)]);
        untouched.truncate_from_start(Offset(9));
        assert!(!untouched.is_rewritten());
    }
}
