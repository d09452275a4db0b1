use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;
use crate::format::offset_index::OffsetEntry;
use crate::format::record_batch::encode_batch;
use crate::format::record_batch::tests::case_batch;
use crate::log::{Feed, ProducerState, SegmentParser as _, SegmentScan};
use crate::terms::{LeaderEpoch, ProducerEpoch, ProducerId};

const BASE: i64 = 5000;
const LIMITS: SegmentLimits = SegmentLimits { index_interval_bytes: 4096, segment_index_bytes: 10 << 20 };
const PLAIN: i64 = -1;

/// The files that a broker has written, and the producers that it knew.
#[derive(Default)]
struct Broker {
    log: Vec<u8>,
    offsets: Vec<OffsetEntry>,
    times: Vec<TimeEntry>,
    records: i32,
    newest: Option<TimeEntry>,
    producers: BTreeMap<i64, SnapshotEntry>,
    snapshot: (i32, Vec<SnapshotEntry>),
    leader_knows_no_producer: bool,
}

impl Broker {
    /// Appends a batch of `count` records, after the producer has skipped `skip` sequence numbers.
    fn append(&mut self, id: i64, count: i32, timestamp: i64, skip: i32) -> &mut Self {
        let base_sequence = self.producers.get(&id).map_or(0, |producer| producer.last_sequence + 1) + skip;
        let header = BatchHeader {
            base_offset: Offset(BASE + i64::from(self.records)),
            partition_leader_epoch: LeaderEpoch(3),
            last_offset_delta: count - 1,
            records_count: count,
            max_timestamp: Timestamp(timestamp),
            producer_id: ProducerId(id),
            producer_epoch: ProducerEpoch(0),
            base_sequence,
            ..BatchHeader::decode(&case_batch(0, 0)).unwrap()
        };
        self.records += count;
        let relative_offset = self.records - 1;
        if self.newest.is_none_or(|newest| newest.timestamp.0 < timestamp) {
            self.newest = Some(TimeEntry { timestamp: Timestamp(timestamp), relative_offset });
        }
        let position = i32::try_from(self.log.len()).unwrap();
        if position - self.offsets.last().map_or(0, |entry| entry.position) > LIMITS.index_interval_bytes {
            self.offsets.push(OffsetEntry { relative_offset, position });
            if self.times.last() != self.newest.as_ref() {
                self.times.extend(self.newest);
            }
        }
        self.log.extend(encode_batch(&header, &vec![7; usize::try_from(count).unwrap() * 1000]));
        if id != PLAIN {
            let entry = SnapshotEntry {
                producer_id: ProducerId(id),
                producer_epoch: ProducerEpoch(0),
                last_sequence: base_sequence + count - 1,
                last_offset: Offset(BASE + i64::from(relative_offset)),
                offset_delta: count - 1,
                timestamp: Timestamp(timestamp),
                coordinator_epoch: -1,
                current_txn_first_offset: None,
            };
            self.producers.insert(id, entry);
        }
        self
    }

    /// Lets the producers `ids` write `batches` batches in turns.
    fn write(&mut self, ids: &[i64], batches: usize) -> &mut Self {
        for id in ids.iter().cycle().take(batches) {
            self.append(*id, 8, 1000 + i64::from(self.records), 0);
        }
        self
    }

    fn restart(&mut self) -> &mut Self {
        self.snapshot = (self.records, self.producers.values().copied().collect());
        self
    }

    /// Returns the scan that continues after the shortcut, and the share of the segment that was skipped in percent.
    fn recover(&self) -> Result<(SegmentScan, usize), FullReadReason> {
        let padded = |bytes: Vec<u8>| [bytes, vec![0; 240]].concat();
        let segment = CrashedSegment {
            base_offset: Offset(BASE),
            file_len: self.log.len() as u64,
            data_len: self.log.len() as u64,
            limits: LIMITS,
            offset_index: &padded(offset_index::encode(&self.offsets)),
            time_index: &padded(time_index::encode(&self.times)),
            epochs: &[EpochEntry { epoch: LeaderEpoch(3), start_offset: Offset(0) }],
            first_producers: &[],
            snapshot_offset: Offset(BASE + i64::from(self.snapshot.0)),
            snapshot: &self.snapshot.1,
            doubt_after_snapshot: None,
            high_watermark: Offset(BASE + i64::from(self.records) - 100),
            leader_knows_no_producer: &|| self.leader_knows_no_producer,
        };
        let index = |position: u64| usize::try_from(position).unwrap();
        let mut read = |range: Range<u64>| Some(self.log[index(range.start)..index(range.end)].to_vec());
        let SkippedPrefix { mut scanner, skipped_bytes } = segment.skip_prefix(&mut read)?;
        while scanner.feed(&self.log[index(scanner.position().0)..]) != Feed::Done {}
        Ok((scanner.finish(), index(skipped_bytes) * 100 / self.log.len()))
    }

    /// Compares a scan with what the broker knew.
    fn assert_equals(&self, scan: &SegmentScan) {
        assert_eq!(scan.next_offset, Offset(BASE + i64::from(self.records)));
        let mut state = ProducerState::default();
        state.apply_summary(scan.producers.as_ref().unwrap(), &[]).unwrap();
        let found: BTreeMap<_, _> =
            state.snapshot().into_iter().map(|producer| (producer.producer_id.0, producer)).collect();
        assert_eq!(found, self.producers);
        let mut times = self.times.clone();
        times.extend(self.newest.filter(|newest| self.times.last() != Some(newest)));
        assert!(scan.offset_index == crate::log::RebuiltIndex::Bytes(offset_index::encode(&self.offsets)));
        assert!(scan.time_index == crate::log::RebuiltIndex::Bytes(time_index::encode(&times)));
    }

    /// Returns the share that a correct recovery has skipped.
    fn skipped_percent(&self) -> usize {
        let (scan, percent) = self.recover().unwrap();
        self.assert_equals(&scan);
        percent
    }

    fn refusal(&self) -> FullReadReason {
        self.recover().map(|(_, percent)| percent).unwrap_err()
    }
}

#[test]
fn steady_producers_need_only_the_start_and_the_end() {
    assert!(Broker::default().write(&[1, 2, 3], 2000).skipped_percent() >= 97);
}

#[test]
fn a_producer_that_wrote_one_batch_in_the_middle_is_found() {
    for id in [9, PLAIN] {
        assert!(Broker::default().write(&[1, 2], 1300).write(&[id], 1).write(&[1, 2], 1700).skipped_percent() >= 85);
    }
}

#[test]
fn a_snapshot_stands_for_the_producers_before_it() {
    let mut broker = Broker::default();
    broker.write(&[1, 2, PLAIN], 1000).restart();
    assert!(broker.skipped_percent() >= 95);
    assert!(broker.write(&[2], 1000).skipped_percent() >= 95);
    // Without sequence numbers, everything after the snapshot is read.
    assert!((49..=50).contains(&broker.restart().write(&[3, PLAIN], 2000).skipped_percent()));
}

#[test]
fn plain_producers_are_skipped_only_on_the_word_of_the_leader() {
    let mut broker = Broker::default();
    assert_eq!(broker.write(&[PLAIN], 1000).refusal(), FullReadReason::PlainProducers);
    broker.leader_knows_no_producer = true;
    assert!(broker.skipped_percent() >= 95);
    // The leader may not have the batches after the high watermark.
    assert_eq!(broker.write(&[4], 1).write(&[PLAIN], 11).refusal(), FullReadReason::PlainProducers);
}

#[test]
fn files_that_contradict_each_other_are_read_in_full() {
    let faults: [fn(&mut Broker); 7] = [
        |broker| broker.log[100] ^= 1,
        |broker| broker.log.truncate(broker.log.len() - 30_000),
        |broker| broker.offsets.swap(500, 501),
        |broker| broker.offsets.last_mut().unwrap().position -= 1,
        |broker| broker.times.truncate(400),
        |broker| broker.times.iter_mut().for_each(|entry| entry.timestamp.0 += 1),
        |broker| broker.snapshot.0 = 4003,
    ];
    for (number, fault) in faults.into_iter().enumerate() {
        let mut broker = Broker::default();
        fault(broker.write(&[1, 2], 1000));
        assert_eq!(broker.refusal(), FullReadReason::Mismatch, "fault {number}");
    }
}

#[test]
fn a_time_index_that_needs_a_new_page_may_lack_entries() {
    // 341 entries take 4,092 bytes.
    assert_eq!(Broker::default().write(&[1], 342).refusal(), FullReadReason::Mismatch);
    assert!(Broker::default().write(&[1], 343).skipped_percent() > 80);
}

#[test]
fn a_transaction_before_the_snapshot_needs_every_batch() {
    let mut broker = Broker::default();
    broker.write(&[1], 500).restart().write(&[1], 500).snapshot.1[0].coordinator_epoch = 0;
    assert_eq!(broker.refusal(), FullReadReason::Transactions);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]

    /// In each phase, some of six producers write batches of any size, with timestamps that do not always rise.
    #[test]
    fn whatever_is_skipped_leaves_the_state_that_the_broker_had(
        phases in prop::collection::vec((prop::collection::vec(-1..5_i64, 1..4), 1..900_usize, 0..8_u8), 1..5),
        batches in prop::collection::vec((1..9_i32, 0..30_i64), 7..40),
    ) {
        let mut broker = Broker::default();
        let mut sizes = batches.iter().cycle();
        for (ids, count, event) in phases {
            match event {
                0 => _ = broker.restart(),
                // The leader had forgotten this producer.
                1 => _ = broker.append(ids[0], 1, 1000, 100_000),
                _ => {}
            }
            for (id, (records, delay)) in ids.iter().cycle().take(count).zip(&mut sizes) {
                broker.append(*id, *records, 1000 + i64::from(broker.records) - delay, 0);
            }
        }
        if let Ok((scan, _)) = broker.write(&[0], 300).recover() {
            broker.assert_equals(&scan);
        }
    }
}
