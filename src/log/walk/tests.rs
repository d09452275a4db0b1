use proptest::prelude::*;

use super::*;
use crate::format::leader_epoch_checkpoint::EpochEntry;
use crate::format::record::NewRecord;
use crate::format::record_batch::{Attributes, encode_batch};
use crate::terms::{ProducerEpoch, ProducerId, Timestamp};

fn batch(base: i64, epoch: i32, values: &[&[u8]]) -> Vec<u8> {
    let mut records = Vec::new();
    for (offset_delta, value) in (0..).zip(values) {
        let record = NewRecord { offset_delta, value: Some(value), ..NewRecord::default() };
        record.encode_into(&mut records);
    }
    let count = i32::try_from(values.len()).unwrap();
    let header = BatchHeader {
        base_offset: Offset(base),
        batch_length: 0,
        partition_leader_epoch: LeaderEpoch(epoch),
        magic: 2,
        crc: 0,
        attributes: Attributes(0),
        last_offset_delta: count - 1,
        base_timestamp: Timestamp(1000),
        max_timestamp: Timestamp(1000),
        producer_id: ProducerId(-1),
        producer_epoch: ProducerEpoch(-1),
        base_sequence: -1,
        records_count: count,
    };
    encode_batch(&header, &records)
}

/// Returns eight batches of 128 bytes with three offsets each, `step` offsets apart. Epoch 2 starts with the fifth.
fn log(step: i64) -> Vec<u8> {
    let values: [&[u8]; 3] = [&[1; 15], &[2; 15], &[3; 16]];
    let batches = (0..8).map(|at| batch(at * step, if at < 4 { 0 } else { 2 }, &values));
    batches.flatten().collect()
}

fn context(bytes: &[u8], step: i64, epochs: &[(i32, i64)]) -> SegmentContext {
    let entry = |&(epoch, start): &(i32, i64)| EpochEntry { epoch: LeaderEpoch(epoch), start_offset: Offset(start) };
    SegmentContext {
        len: bytes.len() as u64,
        epochs: epochs.iter().map(entry).collect(),
        is_gapless: step == 3,
        checkpoints: [None, Some(Offset(7 * step + 3))],
        ..SegmentContext::default()
    }
}

fn damage(mut bytes: &[u8], segment: &SegmentContext) -> Vec<DamagedRange> {
    let mut walk = BatchWalk::new(segment);
    let parts = std::iter::from_fn(|| walk.next(&mut bytes));
    let ranges = parts.filter_map(|found| match found {
        SegmentPart::Damaged(range) => Some(range),
        _ => None,
    });
    ranges.collect()
}

#[test]
fn every_single_bit_is_found_and_corrected() {
    let original = log(3);
    let segment = context(&original, 3, &[(0, 0), (2, 12)]);
    assert_eq!(damage(&original, &segment), []);
    // The lowest bit of the last batch's epoch gives the next epoch, which the checkpoint could lack.
    for bit in (0..original.len() * 8).filter(|bit| *bit != (7 * 128 + 15) * 8) {
        let mut bytes = original.clone();
        bytes[bit / 8] ^= 1 << (bit % 8);
        let start = bit / 8 / 128 * 128;
        let ranges = damage(&bytes, &segment);
        let places: Vec<_> = ranges.iter().map(|range| (range.position, range.len)).collect();
        assert_eq!(places, [(start as u64, 128)], "bit {bit}");
        let corrected = correct(&mut bytes.as_slice(), &segment, &ranges[0]);
        let corrected = corrected.unwrap_or_else(|| panic!("bit {bit}"));
        assert_eq!(corrected.bytes, original[start..start + 128], "bit {bit}");
        assert_eq!(corrected.corrections.len(), 1);
    }
}

#[test]
fn gaps_of_a_compacted_log_are_not_damage_but_an_overlap_is() {
    let mut bytes = log(10);
    let segment = context(&bytes, 10, &[(0, 0), (2, 40)]);
    assert_eq!(damage(&bytes, &segment), []);
    bytes[2 * 128 + 6] ^= 4;
    let ranges = damage(&bytes, &segment);
    assert_eq!((ranges.len(), ranges[0].position, ranges[0].len), (1, 256, 128));
    assert_eq!(correct(&mut bytes.as_slice(), &segment, &ranges[0]), None);
}

#[test]
fn a_checkpoint_that_a_startup_spoiled_does_not_condemn_valid_batches() {
    let mut bytes = log(3);
    for epochs in [&[(0, 0)][..], &[(0, 0), (64, 3)], &[]] {
        assert_eq!(damage(&bytes, &context(&bytes, 3, epochs)), []);
    }
    bytes[128 + 15] ^= 64;
    let ranges = damage(&bytes, &context(&bytes, 3, &[(0, 0), (64, 3)]));
    let found: Vec<_> = ranges.iter().map(|range| (range.len, range.defect)).collect();
    assert_eq!(found, [(128, Defect::Epoch(LeaderEpoch(0)))]);
}

#[test]
fn batches_inside_a_value_are_not_taken_for_the_log() {
    let inner = [batch(1, 0, &[b"forged"]), batch(2, 0, &[b"forged"])].concat();
    let outer = batch(1, 0, &[&inner, b"x"]);
    let first = batch(0, 0, &[b"a"]);
    let last = batch(3, 0, &[b"b"]);
    let mut bytes = [first.as_slice(), &outer, &last].concat();
    bytes[first.len()..first.len() + 40].fill(0);
    let end = (first.len() + outer.len()) as u64;
    let len = bytes.len() as u64;
    let expected = [0..first.len() as u64, end..len];
    assert_eq!(valid_batches(&bytes, Offset(0)), expected);
}

#[test]
fn a_value_whose_length_is_wiped_gives_way_to_the_batches_that_it_overlaps() {
    let outer = batch(1, 0, &[&batch(50, 0, &[b"forged"])]);
    let first = batch(0, 0, &[b"a"]);
    let last = batch(2, 0, &[b"b"]);
    let mut bytes = [first.as_slice(), &outer, &last].concat();
    bytes[first.len()..first.len() + 70].fill(0);
    let found = valid_batches(&bytes, Offset(0));
    assert_eq!(found.len(), 2);
    assert_eq!(found[1].start, (first.len() + outer.len()) as u64);
}

#[test]
fn the_search_gives_up_on_endless_false_headers() {
    let mut header = batch(5, 0, &[b"a"]);
    header[8..12].copy_from_slice(&(256_i32 << 10).to_be_bytes());
    let bytes = header.repeat(8000);
    let ranges = damage(&bytes, &context(&bytes, 3, &[]));
    assert!(ranges.len() == 1 && ranges[0].gave_up, "{ranges:?}");
}

proptest! {
    #[test]
    fn overwritten_bytes_condemn_only_the_batches_that_they_touch(
        start in 0_usize..1024,
        junk in prop::collection::vec(any::<u8>(), 22..300),
    ) {
        let original = log(3);
        let mut bytes = original.clone();
        bytes.iter_mut().skip(start).zip(junk).for_each(|(to, byte)| *to = byte);
        let ranges = damage(&bytes, &context(&bytes, 3, &[(0, 0), (2, 12)]));
        for (at, (ours, theirs)) in (0..).zip(bytes.chunks(128).zip(original.chunks(128))) {
            let range = ranges.iter().find(|range| (range.position..range.end()).contains(&(at * 128)));
            // This log has no index, so a batch next to the damage can be ambiguous. That needs a decision.
            let is_open = ours == theirs && range.is_some_and(|range| range.doubt.is_some());
            prop_assert_eq!(range.is_some() && !is_open, ours != theirs, "batch {}", at);
        }
    }
}

#[test]
fn a_successor_that_the_segment_cannot_hold_confirms_no_gap() {
    let mut bytes = log(3);
    bytes[128 + 7] ^= 8;
    bytes[2 * 128 + 6] ^= 8;
    let mut segment = context(&bytes, 3, &[(0, 0), (2, 12)]);
    segment.next_base = Some(Offset(24));
    let ranges = damage(&bytes, &segment);
    let places: Vec<_> = ranges.iter().map(|range| (range.position, range.len)).collect();
    assert_eq!(places, [(128, 256)]);
}

#[test]
fn an_overlap_that_one_bit_of_either_batch_explains_condemns_neither_alone() {
    // 342 can be 278 with one more bit, and 288 can be 352 with one less.
    let batches = [264, 342, 288, 358].map(|base| batch(base, 0, &[b"a"]));
    let bytes = batches.concat();
    let segment = context(&bytes, 100, &[]);
    let ranges = damage(&bytes, &segment);
    let size = batches[0].len() as u64;
    let found: Vec<_> = ranges.iter().map(|range| (range.position, range.len, range.defect)).collect();
    assert_eq!(found, [(size, 2 * size, Defect::Overlap)]);
    assert_eq!(correct(&mut bytes.as_slice(), &segment, &ranges[0]), None);
}
