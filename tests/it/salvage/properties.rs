//! Whatever the damage, a salvage invents no record, and gives up a valid batch only by a decision.

use krescue::engine::{JobOutcome, PlanStore};
use krescue::testing::engine::plan_here;
use proptest::prelude::*;
use test_support::apply::apply;
use test_support::faults::{Fault, FaultyStorage};
use test_support::fixture::{BATCH, SEGMENT, Tree, segment};
use test_support::sweep;

use super::{read, spec};

#[derive(Debug, Clone)]
enum Damage {
    Bit(usize),
    Bytes(usize, Vec<u8>),
}

fn damage() -> impl Strategy<Value = Damage> {
    // Short junk can leave a batch with a valid checksum and another plausible header, which no rule can expose.
    let junk = prop::collection::vec(any::<u8>(), 30..3000);
    let header_bit = (0..100_usize, 0..21 * 8_usize);
    prop_oneof![
        (0..SEGMENT * 8).prop_map(Damage::Bit),
        header_bit.prop_map(|(batch, bit)| Damage::Bit(batch * BATCH * 8 + bit)),
        (0..SEGMENT, junk).prop_map(|(at, bytes)| Damage::Bytes(at, bytes)),
        (0..SEGMENT, 30..9000_usize).prop_map(|(at, len)| Damage::Bytes(at, vec![0; len])),
    ]
}

fn split(mut log: &[u8]) -> Vec<&[u8]> {
    let mut batches = Vec::new();
    while !log.is_empty() {
        let length = u32::from_be_bytes(log[8..12].try_into().unwrap());
        let (batch, rest) = log.split_at(length as usize + 12);
        batches.push(batch);
        log = rest;
    }
    batches
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: sweep::cases(150),
        rng_seed: prop::test_runner::RngSeed::Fixed(1),
        ..ProptestConfig::default()
    })]

    #[test]
    fn the_result_is_the_original_minus_the_reported_offsets(all in prop::collection::vec(damage(), 1..5)) {
        let tree = Tree::t4();
        let original = segment(1000);
        tree.edit(&tree.t0(1000, "log"), |bytes| {
            for damage in all {
                match damage {
                    Damage::Bit(bit) => bytes[bit / 8] ^= 1 << (bit % 8),
                    Damage::Bytes(at, new) => bytes.iter_mut().skip(at).zip(new).for_each(|(old, byte)| *old = byte),
                }
            }
        });
        let damaged = read(&tree, 1000);
        let storage = FaultyStorage::new(|_| Fault::None);
        let mut spec = spec(&tree.path("d1"), &tree.path("quarantine"), true);
        let mut made = plan_here(&storage, &spec).unwrap();
        let is_ambiguous = format!("{made:?}").contains("--drop-ambiguous");
        if is_ambiguous {
            spec.salvage.drops_ambiguous = true;
            made = plan_here(&storage, &spec).unwrap();
        }
        let is_changed: Vec<bool> = original.chunks(BATCH).zip(damaged.chunks(BATCH)).map(|(old, now)| old != now).collect();
        let plan = PlanStore::new(&tree.path("state")).save(made).unwrap();
        prop_assert_eq!(apply(&storage, &tree.path("state"), &plan), JobOutcome::Done);
        let salvage = plan.plan.log_dirs[0].partitions[0].verdict.salvage();
        let lost = salvage.map_or_default(krescue::testing::plan::salvage::Salvage::lost_offsets);

        let mut expected = Vec::new();
        for (at, (base, old)) in (1000..).step_by(10).zip(original.chunks(BATCH)).enumerate() {
            let is_lost = lost.iter().any(|[first, last]| first.0 <= base && base + 9 <= last.0);
            // The index has every fourth batch. Nothing ties fewer than that to the log if damage is on both sides.
            let is_enclosed = is_changed[at.saturating_sub(4)..at].contains(&true)
                && is_changed[at..is_changed.len().min(at + 5)].contains(&true);
            prop_assert!(!is_lost || is_changed[at] || is_ambiguous && is_enclosed, "the valid batch {} is lost", base);
            expected.extend((!is_lost).then_some(old));
        }
        let result = read(&tree, 1000);
        let mut found = split(&result);
        found.retain(|batch| batch.len() > 61);
        prop_assert!(found == expected, "lost {:?}", lost);
    }
}
