//! Reads MirrorMaker 2's offset syncs, each of which pairs a record's offsets on the source (upstream) and on the
//! target (downstream). For each partition, it keeps some syncs, and the anomalies between consecutive ones.
//!
//! [`SyncStore`] is a port of MirrorMaker 2's `OffsetSyncStore`: the syncs that it retains for a partition, and how it
//! translates a commit. The store has 64 slots. Slot 0 is the newest sync and slot 63 the oldest usable one. In
//! between, syncs are thinned out so that slot k is about 2^k offsets older than slot 0. A sync with a lower upstream
//! offset than the newest clears the store.

use std::collections::BTreeMap;

use foldhash::HashMap;
use serde::{Deserialize, Serialize};

use super::content::InternalRecord;
use crate::format::mirror_record::OffsetSync;
use crate::terms::{KafkaVersion, Offset, Timestamp};

/// The syncs kept per partition in addition to the store. At this limit, every second one is dropped.
const MAX_HISTORY: usize = 2048;
/// The number of recent anomalies kept per partition.
const MAX_EVENTS: usize = 16;

/// The slots of a [`SyncStore`] (`OffsetSyncStore.SYNCS_PER_PARTITION`).
const SLOTS: usize = 64;

/// The syncs in one offset syncs topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SyncsFacts {
    pub thinning: SyncThinning,
    /// What is known of each partition of the source.
    #[serde(serialize_with = "serialize_in_name_order")]
    pub partitions: ByTopic,
}

/// A hash map, because each of millions of syncs looks up its topic.
type ByTopic = HashMap<String, BTreeMap<i32, PartitionSyncs>>;

/// Sorts the topics, so that the output is deterministic.
fn serialize_in_name_order<S: serde::Serializer>(topics: &ByTopic, serializer: S) -> Result<S::Ok, S::Error> {
    topics.iter().collect::<BTreeMap<_, _>>().serialize(serializer)
}

/// The syncs of one partition of the source.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionSyncs {
    /// The store as MirrorMaker 2 would have it after reading the topic.
    pub store: SyncStore,
    /// The syncs since the last rewind or reset, in order. There are more than the store keeps.
    pub history: Vec<SyncPair>,
    pub last: SyncPair,
    pub last_timestamp: Timestamp,
    /// The anomalies, in order.
    pub events: Vec<SyncEvent>,
}

/// An anomaly between two consecutive syncs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SyncEvent {
    pub kind: SyncEventKind,
    /// The earlier of the two syncs.
    pub before: SyncPair,
    /// The sync that shows it.
    pub after: SyncPair,
    /// The offset of the `after` sync in the offset syncs topic.
    pub offset: Offset,
    pub timestamp: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SyncEventKind {
    /// The source offset decreased: a task restarted and copied records again, or the source was recreated.
    UpstreamRewind,
    /// The target offset decreased while the source offset grew: the target was truncated or recreated.
    DownstreamReset,
    /// More offsets were skipped on the source than were written to the target: compaction, markers or lost records.
    Gap,
    /// More was written to the target than the source had: copied again, or by another producer.
    Excess,
}

impl SyncsFacts {
    pub fn new(thinning: SyncThinning) -> Self {
        Self { thinning, partitions: HashMap::default() }
    }

    /// Adds the next sync of a partition. A tombstone (`None`) removes the partition.
    pub fn push(&mut self, topic: &str, partition: i32, sync: Option<OffsetSync<'_>>, record: &InternalRecord<'_>) {
        let Some(sync) = sync else {
            if let Some(partitions) = self.partitions.get_mut(topic) {
                partitions.remove(&partition);
            }
            return;
        };
        let pair = SyncPair { upstream: sync.upstream, downstream: sync.downstream };
        if let Some(existing) = self.partitions.get_mut(topic).and_then(|partitions| partitions.get_mut(&partition)) {
            return existing.push(pair, record);
        }
        let mut first = PartitionSyncs {
            store: SyncStore::new(self.thinning),
            history: vec![],
            last: pair,
            last_timestamp: record.timestamp,
            events: vec![],
        };
        first.push(pair, record);
        let partitions = self.partitions.entry(topic.to_owned()).or_default();
        partitions.insert(partition, first);
    }

    pub fn get(&self, topic: &str, partition: i32) -> Option<&PartitionSyncs> {
        self.partitions.get(topic)?.get(&partition)
    }

    pub fn newest_timestamp(&self) -> Option<Timestamp> {
        let all = self.partitions.values().flat_map(BTreeMap::values);
        all.map(|syncs| syncs.last_timestamp).max()
    }
}

impl PartitionSyncs {
    fn push(&mut self, pair: SyncPair, record: &InternalRecord<'_>) {
        // Use `last` instead of the end of the history, which is rarely in the CPU cache because partitions alternate.
        let before = self.last;
        self.store.push(pair);
        self.last = pair;
        self.last_timestamp = record.timestamp;
        if !self.history.is_empty()
            && let Some(kind) = anomaly_between(before, pair)
        {
            self.add_event(SyncEvent { kind, before, after: pair, offset: record.offset, timestamp: record.timestamp });
        }
        if self.history.len() >= MAX_HISTORY {
            let mut keep = false;
            self.history.retain(|_| {
                keep = !keep;
                keep
            });
        }
        self.history.push(pair);
    }

    /// Records an anomaly. After an offset has gone back, the earlier syncs are no longer valid.
    fn add_event(&mut self, event: SyncEvent) {
        if self.events.len() == MAX_EVENTS {
            // Failover positions depend on the last reset, however old it is.
            let is_oldest_the_last_reset = self.last_target_reset() == self.events.first();
            self.events.remove(usize::from(is_oldest_the_last_reset));
        }
        self.events.push(event);
        if matches!(event.kind, SyncEventKind::UpstreamRewind | SyncEventKind::DownstreamReset) {
            self.history.clear();
        }
    }

    /// Returns the last truncation or recreation of the target. Its earlier offsets now refer to other records.
    pub(crate) fn last_target_reset(&self) -> Option<&SyncEvent> {
        self.events.iter().rfind(|event| event.after.downstream < event.before.downstream)
    }

    /// Returns the last sync at or before `commit` in the history, which has more syncs than MirrorMaker 2 keeps.
    pub fn pair_before_upstream(&self, commit: Offset) -> Option<SyncPair> {
        let at = self.history.partition_point(|pair| pair.upstream <= commit);
        self.history.get(at.checked_sub(1)?).copied()
    }

    /// Returns the last sync at or before `position` on the target.
    pub(crate) fn pair_before_downstream(&self, position: Offset) -> Option<SyncPair> {
        let at = self.history.partition_point(|pair| pair.downstream <= position);
        self.history.get(at.checked_sub(1)?).copied()
    }
}

fn anomaly_between(before: SyncPair, after: SyncPair) -> Option<SyncEventKind> {
    let source_advance = after.upstream.0.wrapping_sub(before.upstream.0);
    let target_advance = after.downstream.0.wrapping_sub(before.downstream.0);
    if source_advance < 0 {
        Some(SyncEventKind::UpstreamRewind)
    } else if target_advance < 0 {
        Some(SyncEventKind::DownstreamReset)
    } else if target_advance > source_advance {
        Some(SyncEventKind::Excess)
    } else if target_advance == 1 && source_advance > 1 {
        Some(SyncEventKind::Gap)
    } else {
        None
    }
}

/// An offset sync: the offsets of one record on the source and on the target.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SyncPair {
    /// The record's offset on the source.
    pub upstream: Offset,
    /// The record's offset on the target.
    pub downstream: Offset,
}

impl SyncPair {
    pub const fn new(upstream: i64, downstream: i64) -> Self {
        Self { upstream: Offset(upstream), downstream: Offset(downstream) }
    }
}

/// The algorithm by which a release thins out syncs and translates commits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SyncThinning {
    /// Up to 3.4.0: only the newest sync is kept, and commits are extrapolated from it.
    Latest,
    /// 3.4.1 to 3.5.1: a slot can only take the sync that its neighbour evicts.
    Neighbour,
    /// From 3.5.2 on (KAFKA-15202): a slot takes the best sync that any earlier slot evicts.
    #[default]
    Cursor,
}

impl SyncThinning {
    pub fn for_version(version: KafkaVersion) -> Self {
        if version < KafkaVersion::new(3, 4, 1) {
            Self::Latest
        } else if version < KafkaVersion::new(3, 5, 2) {
            Self::Neighbour
        } else {
            Self::Cursor
        }
    }
}

/// A sync in a slot. Slots that hold the same sync have the same `id`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Slot {
    id: u64,
    pair: SyncPair,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum SyncTranslation {
    /// There is no sync of the partition.
    NoSync,
    /// Every retained sync is newer than the commit (Kafka's −1), so no checkpoint is emitted.
    TooOld { oldest: SyncPair },
    /// The commit is at or after the sync `pair`, which translates it to `downstream`.
    FromSync { downstream: Offset, pair: SyncPair },
}

impl SyncTranslation {
    /// Returns the offset on the target, if MirrorMaker 2 would write a checkpoint with it.
    pub(crate) fn downstream(self) -> Option<Offset> {
        match self {
            Self::FromSync { downstream, .. } if downstream.0 >= 0 => Some(downstream),
            _ => None,
        }
    }
}

/// The retained syncs of one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SyncStore {
    thinning: SyncThinning,
    next_sync_id: u64,
    /// Empty, or [`SLOTS`] of them.
    slots: Vec<Slot>,
}

impl SyncStore {
    pub fn new(thinning: SyncThinning) -> Self {
        Self { thinning, next_sync_id: 0, slots: vec![] }
    }

    /// Adds the next sync, as MirrorMaker 2 does while it runs and while it reads the topic at startup.
    pub fn push(&mut self, pair: SyncPair) {
        let newest = Slot { id: self.next_sync_id, pair };
        self.next_sync_id += 1;
        let rewound = self.slots.first().is_none_or(|first| pair.upstream < first.pair.upstream);
        if rewound || self.thinning == SyncThinning::Latest {
            self.slots.clear();
            self.slots.resize(SLOTS, newest);
            return;
        }
        if let Ok(slots) = <&mut [Slot; SLOTS]>::try_from(self.slots.as_mut_slice()) {
            insert_newest(slots, newest, self.thinning);
        }
    }

    /// Translates a commit.
    ///
    /// A commit at a sync becomes the sync's downstream offset. A later commit becomes that offset plus one and no
    /// more, because the records in between may not have been copied. Releases up to 3.4.0 extrapolate from the newest
    /// sync instead.
    pub(crate) fn translate(&self, commit: Offset) -> SyncTranslation {
        let Some(oldest) = self.slots.last() else {
            return SyncTranslation::NoSync;
        };
        let found = self.slots.iter().find(|slot| slot.pair.upstream <= commit);
        let pair = found.unwrap_or(oldest).pair;
        if pair.upstream > commit {
            return SyncTranslation::TooOld { oldest: pair };
        }
        let ahead = commit.0.saturating_sub(pair.upstream.0);
        let step = if self.thinning == SyncThinning::Latest { ahead } else { ahead.min(1) };
        SyncTranslation::FromSync { downstream: Offset(pair.downstream.0.saturating_add(step)), pair }
    }

    /// Returns the retained syncs, newest first.
    #[cfg(test)]
    pub(crate) fn pairs(&self) -> impl Iterator<Item = SyncPair> {
        let mut last = None;
        self.slots.iter().filter_map(move |slot| (last.replace(slot.id) != Some(slot.id)).then_some(slot.pair))
    }
}

/// Puts the newest sync into slot 0, and shifts the displaced syncs by Kafka's rules. Neighboring slots must hold syncs
/// that are near enough to translate well, and far enough apart to be worth a slot each. The first loop chooses the new
/// sync of each slot that is no longer near enough, and the second loop moves them.
fn insert_newest(slots: &mut [Slot; SLOTS], newest: Slot, thinning: SyncThinning) {
    // The slot that each slot's new sync comes from, or `None` for the newest. It is always an earlier slot, so the
    // moves run backwards.
    let mut origins = [None::<u8>; SLOTS];
    // The lowest slots hold the previous sync, which is now too old for them. They all get the newest.
    let previous_newest = slots[0];
    let outdated = slots
        .iter()
        .enumerate()
        .skip(1)
        .take_while(|(k, slot)| slot.id == previous_newest.id && !is_near(newest, previous_newest, k - 1, *k))
        .count();
    let mut changed_slots = outdated + 1;
    let mut newer = newest;
    let mut candidate = None;
    let mut cursor = outdated;
    for (k, (current, origin)) in slots.iter().zip(&mut origins).enumerate().skip(outdated + 1) {
        // This slot and all later ones keep their syncs.
        if is_near(newer, *current, k - 1, k) {
            break;
        }
        let older = slots.get(k + 1);
        let fits = |sync: Slot| is_near(newer, sync, k - 1, k) && older.is_none_or(|older| is_far(sync, *older, k));
        if thinning == SyncThinning::Neighbour {
            cursor = k - 1;
        }
        // Look among the earlier slots for a displaced sync that fits slot `k`. One is useless if it is too close to
        // `newer`, the new sync of slot `k - 1`, or if the next slot holds it too. If none fits, `candidate` stays.
        while let Some(&[sync, next]) = slots.get(cursor..cursor + 2) {
            let is_far_enough = is_far(newer, sync, k - 1);
            let is_useless = !is_far_enough || next.id == sync.id;
            let is_chosen = is_far_enough && fits(sync);
            if is_chosen {
                candidate = u8::try_from(cursor).ok();
            }
            if is_chosen || is_useless {
                cursor += 1;
            }
            if !is_useless || cursor >= k {
                break;
            }
        }
        *origin = candidate;
        newer = sync_in_slot(slots, candidate).unwrap_or(newest);
        changed_slots = k + 1;
    }
    for (k, origin) in origins.iter().enumerate().take(changed_slots).skip(outdated + 1).rev() {
        let moved = sync_in_slot(slots, *origin).unwrap_or(newest);
        if let Some(slot) = slots.get_mut(k) {
            *slot = moved;
        }
    }
    slots.get_mut(..=outdated).unwrap_or_default().fill(newest);
}

fn sync_in_slot(slots: &[Slot; SLOTS], number: Option<u8>) -> Option<Slot> {
    slots.get(usize::from(number?)).copied()
}

/// Returns whether `older` is recent enough for its slot. As in Kafka, a negative bound means an overflow.
fn is_near(newer: Slot, older: Slot, newer_slot: usize, older_slot: usize) -> bool {
    let bound = older.pair.upstream.0.wrapping_add(power_of_two(older_slot)).wrapping_sub(power_of_two(newer_slot));
    newer.id == older.id || bound < 0 || newer.pair.upstream.0 <= bound
}

/// Returns whether `older` is old enough to be worth a slot after that of `newer`.
fn is_far(newer: Slot, older: Slot, newer_slot: usize) -> bool {
    let bound = older.pair.upstream.0.wrapping_add(power_of_two(newer_slot.saturating_sub(2)));
    newer.id == older.id || (bound >= 0 && newer.pair.upstream.0 >= bound)
}

fn power_of_two(exponent: usize) -> i64 {
    1_i64.wrapping_shl(u32::try_from(exponent).unwrap_or(0))
}

/// The JSON form of a store. Each sync is its upstream offset, its downstream offset and the number of its slots.
#[derive(Serialize, Deserialize)]
struct PackedStore {
    thinning: SyncThinning,
    slots: Vec<(i64, i64, usize)>,
}

impl Serialize for SyncStore {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let runs = self.slots.chunk_by(|a, b| a.id == b.id);
        let slots =
            runs.filter_map(|run| run.first().map(|slot| (slot.pair.upstream.0, slot.pair.downstream.0, run.len())));
        PackedStore { thinning: self.thinning, slots: slots.collect() }.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for SyncStore {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let packed = PackedStore::deserialize(deserializer)?;
        let mut slots = vec![];
        let mut next_sync_id = 0;
        for (upstream, downstream, count) in packed.slots {
            let slot = Slot { id: next_sync_id, pair: SyncPair::new(upstream, downstream) };
            slots.extend(std::iter::repeat_n(slot, count.min(SLOTS)));
            next_sync_id += 1;
        }
        if !slots.is_empty() && slots.len() != SLOTS {
            return Err(serde::de::Error::custom("a sync store has 64 slots or none"));
        }
        Ok(Self { thinning: packed.thinning, next_sync_id, slots })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn events(pairs: &[(i64, i64)]) -> (Vec<SyncEventKind>, PartitionSyncs) {
        let mut syncs = SyncsFacts::new(SyncThinning::Cursor);
        for (offset, (upstream, downstream)) in (0..).zip(pairs) {
            let record = InternalRecord { offset: Offset(offset), timestamp: Timestamp(offset), key: &[], value: None };
            let sync =
                OffsetSync { topic: "t", partition: 0, upstream: Offset(*upstream), downstream: Offset(*downstream) };
            syncs.push("t", 0, Some(sync), &record);
        }
        let known = syncs.get("t", 0).unwrap().clone();
        let kinds = known.events.iter().map(|event| event.kind).collect();
        (kinds, known)
    }

    #[test]
    fn consecutive_syncs_reveal_anomalies() {
        use SyncEventKind::{DownstreamReset, Excess, Gap, UpstreamRewind};
        for (pairs, kinds) in [
            (vec![(0, 0), (101, 101)], vec![]),
            (vec![(250, 250), (251, 281)], vec![Excess]),
            (vec![(9, 9), (35, 10)], vec![Gap]),
            (vec![(9, 9), (0, 10)], vec![UpstreamRewind]),
            (vec![(9, 9), (10, 0)], vec![DownstreamReset]),
            (vec![(100, 50), (200, 150), (300, 260)], vec![Excess]),
            (vec![(300, 260), (250, 265), (350, 365)], vec![UpstreamRewind]),
        ] {
            assert_eq!(events(&pairs).0, kinds, "{pairs:?}");
        }
    }

    #[test]
    fn history_knows_more_than_the_store_and_ends_at_a_reset() {
        let (_, syncs) = events(&[(0, 0), (6, 5), (10, 8), (15, 12)]);
        assert_eq!(syncs.pair_before_upstream(Offset(7)), Some(SyncPair::new(6, 5)));
        assert_eq!(syncs.pair_before_downstream(Offset(11)), Some(SyncPair::new(10, 8)));
        let (_, syncs) = events(&[(100, 200), (150, 251), (200, 10)]);
        assert_eq!(syncs.pair_before_upstream(Offset(199)), None);
        assert_eq!(syncs.pair_before_upstream(Offset(200)), Some(SyncPair::new(200, 10)));
    }

    #[test]
    fn history_is_bounded() {
        let pairs: Vec<_> = (0..10_000).map(|n| (n * 10, n * 10)).collect();
        let (_, syncs) = events(&pairs);
        assert!(syncs.history.len() <= MAX_HISTORY);
        assert_eq!(syncs.history.last(), Some(&SyncPair::new(99_990, 99_990)));
        assert_eq!(syncs.history.first(), Some(&SyncPair::new(0, 0)));
        assert!(syncs.history.is_sorted_by_key(|pair| pair.upstream));
    }

    fn store(thinning: SyncThinning, pairs: &[(i64, i64)]) -> SyncStore {
        let mut store = SyncStore::new(thinning);
        for (upstream, downstream) in pairs {
            store.push(SyncPair::new(*upstream, *downstream));
        }
        store
    }

    fn same(offsets: impl IntoIterator<Item = i64>) -> Vec<(i64, i64)> {
        offsets.into_iter().map(|offset| (offset, offset)).collect()
    }

    /// What Kafka's `translateDownstream` returns: −1 for a commit before every sync; −2 stands for none.
    fn answers(store: &SyncStore, commits: &[i64]) -> Vec<i64> {
        let answer = |commit: &i64| match store.translate(Offset(*commit)) {
            SyncTranslation::NoSync => -2,
            SyncTranslation::TooOld { .. } => -1,
            SyncTranslation::FromSync { downstream, .. } => downstream.0,
        };
        commits.iter().map(answer).collect()
    }

    fn kept(store: &SyncStore) -> Vec<i64> {
        store.pairs().map(|pair| pair.upstream.0).collect()
    }

    #[test]
    fn live_pairs_translate_as_kafkas_do() {
        let live = |pairs: &[(i64, i64)], commits: &[i64]| answers(&store(SyncThinning::Cursor, pairs), commits);
        let pairs = same([0, 3, 7]);
        assert_eq!(live(&pairs, &[0, 1, 2, 3, 4, 6, 7, 8, 100]), [0, 1, 1, 3, 4, 4, 7, 8, 8]);
        let mut pairs = vec![(100, 200), (150, 251)];
        assert_eq!(live(&pairs, &[5, 100, 149, 150, 151]), [-1, 200, 201, 251, 252]);
        pairs.push((200, 10));
        // Older syncs survive a recreated target.
        assert_eq!(live(&pairs, &[100, 200, 201]), [200, 10, 11]);
        pairs.push((20, 20));
        assert_eq!(live(&pairs, &[19, 20, 200]), [-1, 20, 21]);
        let mut pairs = same([100, 200, 300]);
        pairs.push((50, 400));
        assert_eq!(live(&pairs, &[49, 50, 60, 250]), [-1, 400, 401, 401]);
        let pairs = same([0, 101, 202]);
        assert_eq!(
            live(&pairs, &[0, 1, 50, 100, 101, 102, 150, 202, 203, 230, 300]),
            [0, 1, 1, 1, 101, 102, 102, 202, 203, 203, 203]
        );
        let mut pairs = vec![(0, 0), (6, 5), (10, 8), (15, 12)];
        assert_eq!(live(&pairs, &[6, 10, 14, 17]), [1, 8, 9, 13]);
        pairs.push((16, 13));
        assert_eq!(live(&pairs, &[17]), [14]);
        let mut pairs = same((0..=18).step_by(2).chain([62]).chain((64..=78).step_by(2)));
        assert_eq!(live(&pairs, &[250]), [79]);
        pairs.push((314, 314));
        assert_eq!(live(&pairs, &[250, 316]), [1, 315]);
        let pairs = [(0, 0), (101, 101), (202, 202), (250, 250), (251, 281), (285, 315)];
        assert_eq!(live(&pairs, &[251, 260, 285, 300, 101, 230, 340]), [281, 282, 315, 316, 1, 203, 316]);
    }

    #[test]
    fn old_syncs_thin_out_as_kafkas_do() {
        let pairs = [(11, 4), (12, 5), (13, 6), (14, 7), (15, 8), (16, 9), (17, 10)];
        let thinned = store(SyncThinning::Cursor, &pairs);
        assert_eq!(kept(&thinned), [17, 16, 15, 11]);
        assert_eq!(answers(&thinned, &[12, 13, 16, 18]), [5, 5, 9, 11]);
        let pairs = same([0, 100, 200, 400]);
        let cursor = store(SyncThinning::Cursor, &pairs);
        assert_eq!(kept(&cursor), [400, 200, 0]);
        assert_eq!(answers(&cursor, &[399]), [201]);
        let neighbour = store(SyncThinning::Neighbour, &pairs);
        assert_eq!(kept(&neighbour), [400, 0]);
        assert_eq!(answers(&neighbour, &[399]), [1]);
        let spaced = store(SyncThinning::Cursor, &same((0..=100).map(|n| n * 101)));
        assert_eq!(kept(&spaced), [10100, 9999, 9898, 9696, 8888, 8080, 6464, 0]);
        assert_eq!(answers(&spaced, &[50, 5000, 9000, 10099, 10100]), [1, 1, 8889, 10000, 10100]);
        let spaced = store(SyncThinning::Cursor, &same((0..=1000).map(|n| n * 10)));
        assert_eq!(kept(&spaced), [10000, 9990, 9960, 9900, 9840, 9600, 9120, 8640, 7680, 3840, 0]);
        let warm = store(SyncThinning::Cursor, &same([175, 275, 375, 475]));
        assert_eq!(answers(&warm, &[250, 370, 400]), [176, 176, 376]);
    }

    #[test]
    fn a_cold_load_and_old_releases_know_the_last_pair_alone() {
        // The state after compaction, and what 3.4.1 to 3.7.0 kept when they loaded the topic.
        let cold = store(SyncThinning::Cursor, &[(7, 7)]);
        assert_eq!(answers(&cold, &[2, 6, 7, 8]), [-1, -1, 7, 8]);
        let latest = |pairs: &[(i64, i64)], commit| answers(&store(SyncThinning::Latest, pairs), &[commit]);
        assert_eq!(latest(&[(0, 0), (3, 3)], 6), [6]);
        assert_eq!(latest(&[(0, 0), (3, 3), (7, 7)], 6), [-1]);
        assert_eq!(latest(&[], 100), [-2]);
        assert_eq!(latest(&[(7, 7)], 100), [100]);
    }

    #[test]
    fn releases_have_their_store() {
        for (version, thinning) in [
            (KafkaVersion::new(3, 4, 0), SyncThinning::Latest),
            (KafkaVersion::new(3, 4, 1), SyncThinning::Neighbour),
            (KafkaVersion::new(3, 5, 1), SyncThinning::Neighbour),
            (KafkaVersion::new(3, 5, 2), SyncThinning::Cursor),
            (KafkaVersion::new(4, 3, 1), SyncThinning::Cursor),
        ] {
            assert_eq!(SyncThinning::for_version(version), thinning, "{version}");
        }
    }

    proptest! {
        #[test]
        fn the_newest_and_the_first_since_a_rewind_stay(
            offsets in prop::collection::vec(0..100_000_i64, 1..300),
        ) {
            let store = store(SyncThinning::Cursor, &same(offsets.iter().copied()));
            let pairs: Vec<i64> = kept(&store);
            let start = (0..offsets.len())
                .rev()
                .find(|at| *at == 0 || offsets[*at] < offsets[at - 1])
                .unwrap();
            prop_assert_eq!(pairs.first(), offsets.last());
            prop_assert_eq!(pairs.last(), Some(&offsets[start]));
            prop_assert!(pairs.is_sorted_by(|a, b| a >= b));
        }

        #[test]
        fn a_later_commit_is_never_translated_to_an_earlier_place(
            gaps in prop::collection::vec((1..500_i64, 1..500_i64), 1..200),
            commits in prop::collection::vec(0..60_000_i64, 2),
        ) {
            let mut at = (0, 0);
            let pairs: Vec<_> = gaps
                .iter()
                .map(|(u, d)| {
                    at = (at.0 + u, at.1 + d);
                    at
                })
                .collect();
            let store = store(SyncThinning::Cursor, &pairs);
            let mut commits = commits;
            commits.sort_unstable();
            let places = answers(&store, &commits);
            prop_assert!(places[0] <= places[1]);
        }

        #[test]
        fn a_store_is_the_same_after_json(offsets in prop::collection::vec(0..5_000_i64, 0..100)) {
            let one = store(SyncThinning::Cursor, &same(offsets.iter().copied()));
            let text = serde_json::to_string(&one).unwrap();
            let mut two: SyncStore = serde_json::from_str(&text).unwrap();
            let mut one = one;
            for offset in [4_000, 4_001, 6_000] {
                one.push(SyncPair::new(offset, offset));
                two.push(SyncPair::new(offset, offset));
            }
            prop_assert_eq!(one.pairs().collect::<Vec<_>>(), two.pairs().collect::<Vec<_>>());
        }
    }
}
