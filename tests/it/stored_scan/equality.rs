//! A plan from a stored scan, or from any part of one, is the plan of a full scan.

use std::fs;

use test_support::apply::contents;
use test_support::random::Random;
use test_support::sweep;

use super::model::{next_offset, random_batch};
use super::{APPLY, MIB, TracedSegment, edit, len_of};

/// Returns a segment with producers, transactions, leader epochs, gaps and unordered timestamps.
fn random_segment(random: &mut Random) -> Vec<u8> {
    let mut log = Vec::new();
    let mut next = 3000;
    let mut epoch = 0_i32;
    while (log.len() as u64) < 10 * MIB {
        epoch += i32::from(random.below(100) == 0);
        next += i64::from(random.below(200) == 0);
        let batch = random_batch(random, next, epoch, 3000);
        next = next_offset(&batch);
        log.extend(batch);
    }
    log
}

#[test]
fn the_hash_the_findings_and_the_files_are_those_of_a_full_scan() {
    let mut partial_scans = 0;
    for seed in sweep::slice(0..8, 8) {
        let (Some(host), Some(twin)) = (TracedSegment::new(), TracedSegment::new()) else {
            return;
        };
        let mut random = Random::new(seed);
        let mut log = random_segment(&mut random);
        let at = log.len() - 1 - random.below(200_000);
        match seed % 4 {
            0 => {}
            1 => log.truncate(at),
            2 => log[at] ^= 1,
            _ => log[at..].fill(0),
        }
        fs::write(&host.segment, &log).unwrap();
        fs::write(&twin.segment, &log).unwrap();
        let plan = || {
            let (bytes, ran) = host.run("recover --like-kafka");
            let hash = ran.summary()["plan"].as_str().unwrap().to_owned();
            (bytes, (hash, ran.kind("finding")))
        };
        let (all, full) = plan();
        for round in 0..4 {
            let record = host.records().pop().unwrap();
            let at = random.below(usize::try_from(len_of(&record)).unwrap());
            match round {
                0 | 1 => edit(&record).set_len(at as u64).unwrap(),
                2 => host.tree.edit(&record, |bytes| bytes[at] ^= 1),
                _ => {}
            }
            let (bytes, resumed) = plan();
            assert_eq!(resumed, full, "seed {seed}, round {round}");
            assert!(round < 3 || bytes < MIB, "seed {seed}: {bytes}");
            partial_scans += usize::from((MIB..all).contains(&bytes));
        }
        let [stored, fresh] = [&host, &twin].map(|host| {
            host.run(&format!("{APPLY} --like-kafka")).1.exits(0);
            contents(&host.tree.path("d1"))
        });
        assert!(stored == fresh, "seed {seed}");
    }
    sweep::assert_enough(partial_scans >= sweep::share(8, 8), format_args!("{partial_scans}"));
}
