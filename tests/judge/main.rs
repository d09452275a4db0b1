//! Damages the logs of real brokers by a seed, and judges what `verify`, `export` and `salvage` make of them.
//!
//! The judge knows each log before its damage, and reads logs with code of its own. `KRESCUE_ROUNDS` is the number of
//! damages, and `KRESCUE_SEED` the first seed.

mod checks;
mod corpus;
mod damage;
mod intact;
mod kills;
mod log;
mod product;
mod traces;

use std::collections::BTreeMap;

use test_support::random::Random;
use test_support::sweep;

use self::corpus::{Partition, corpus};
use self::damage::{Damage, damaged};
use self::intact::Intact;
use self::product::{Choices, Node, Salvaged};

/// The damages of the whole sweep. `.ci/full judge` runs 2,000.
const ROUNDS: u64 = 120;
const MAX_REFUSED_PERCENT: u64 = 15;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    NothingLost,
    LossReported,
    /// Salvage asked for a donor or a decision, and was right once it had the decision.
    Refused,
    /// The damaged files are those of a healthy log.
    NoTrace,
    Wrong,
}

/// Runs the three commands on one damaged partition. Returns what they got wrong.
fn try_case(partition: &Partition, damages: &[Damage], has_donor: bool) -> (Outcome, Vec<String>) {
    let files = damaged(partition, damages);
    let node = Node::new(partition, &files, damages.iter().find_map(Damage::bad_sector));
    let mut wrong = checks::verify(partition, &files, &node);
    let intact = Intact::new(partition, &files, damages);
    let exported = node.export(&[]);
    wrong.extend(checks::export(partition, &exported));
    wrong.extend(intact.check_export(&node, &exported));
    let mut choices = Choices { has_donor, ..Choices::default() };
    let mut is_refused = false;
    let lost = loop {
        match node.salvage(&choices) {
            Salvaged::Done(lost) => break lost,
            Salvaged::Failed(why) => return (Outcome::Wrong, vec![why]),
            Salvaged::Refused(transactions, why) => {
                is_refused = true;
                if !choices.answer(partition, &transactions) {
                    wrong.push(format!("salvage has no way on: {why}"));
                    return (Outcome::Wrong, wrong);
                }
            }
        }
    };
    let is_index_damaged = damages.iter().any(|damage| !damage.is_in_segment());
    wrong.extend(checks::salvage(partition, &node, &lost, is_index_damaged));
    wrong.extend(intact.check_salvage(&node.files(), choices.drops_ambiguous));
    let outcome = match () {
        () if !wrong.is_empty() => Outcome::Wrong,
        () if is_refused => Outcome::Refused,
        () if lost.is_empty() => Outcome::NothingLost,
        () => Outcome::LossReported,
    };
    (outcome, wrong)
}

fn judge(seed: u64) -> (Outcome, String) {
    let mut random = Random::new(seed);
    let partition = &corpus()[random.below(corpus().len())];
    let has_donor = random.below(5) == 0;
    let all = damage::choose(partition, &mut random);
    let is_follower = partition.is_compacted() && random.below(4) == 0;
    let follower = is_follower.then(|| partition.as_follower(Some(0)));
    let partition = follower.as_ref().unwrap_or(partition);
    let (mut outcome, mut wrong) = try_case(partition, &all, has_donor);
    // Only the damage without a trace is excused. The rest of a pair must come out right by itself.
    let mut visible = all.clone();
    visible.retain(|damage| traces::leaves_trace(partition, damage, &all));
    if outcome == Outcome::Wrong && visible.len() < all.len() {
        (outcome, wrong) = try_case(partition, &visible, has_donor);
        outcome = outcome.max(Outcome::NoTrace);
    }
    wrong.truncate(3);
    let version = partition.version;
    let name = &partition.name;
    let text = format!("KRESCUE_SEED={seed} {version} {name}, donor {has_donor}, follower {is_follower}, {all:?}");
    (outcome, [vec![text], wrong].concat().join("\n    "))
}

#[test]
fn no_record_is_invented_no_outcome_changes_and_each_loss_is_reported() {
    let seeds = sweep::seeds(1..1 + ROUNDS, 5);
    let rounds = seeds.end - seeds.start;
    let mut counts = BTreeMap::<Outcome, u64>::new();
    for seed in seeds {
        let (outcome, text) = judge(seed);
        *counts.entry(outcome).or_default() += 1;
        if outcome >= Outcome::Refused {
            println!("{outcome:?}: {text}");
        }
    }
    println!("{rounds} damages: {counts:?}");
    assert_eq!(counts.get(&Outcome::Wrong), None);
    let refused = counts.get(&Outcome::Refused).unwrap_or(&0);
    assert!(rounds < ROUNDS || refused * 100 < rounds * MAX_REFUSED_PERCENT);
}

/// A wrong base offset among the batches before other damage, and foreign files that almost fit.
#[test]
fn one_coincidence_does_not_decide_whose_batches_a_segment_has() {
    assert_right(&[222, 1563, 521_564, 521_212, 521_875, 530_517]);
}

#[test]
fn epochs_timestamps_and_a_late_start_reveal_a_foreign_start_of_a_segment() {
    assert_right(&[
        541_674, 541_693, 541_784, 541_989, 1_017_821, 1_027_318, 1_029_244, 1_040_635, 1_022_950, 1_034_846, 1_058_687,
    ]);
}

#[test]
fn batches_beside_a_foreign_sector_or_before_a_wrong_base_offset_stay() {
    assert_right(&[540_615, 541_703, 541_740, 541_851, 1_000_996, 1_025_633, 1_055_506, 1_067_313]);
}

#[test]
fn values_and_foreign_batches_that_fit_by_chance_are_not_accepted() {
    assert_right(&[1_000_578, 1_054_828, 1_003_857, 1_026_946, 1_058_857, 1_066_653, 720_618, 721_701, 831_321]);
}

#[test]
fn a_donor_replaces_all_of_a_longer_foreign_file() {
    assert_right(&[611_363, 611_366, 611_599]);
}

#[test]
fn a_zeroed_base_offset_hides_no_loss_in_a_compacted_log() {
    assert_right(&[830_457]);
}

fn assert_right(seeds: &[u64]) {
    let results = seeds.iter().map(|seed| judge(*seed));
    let wrong: Vec<_> = results.filter(|result| result.0 > Outcome::Refused).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_healthy_log_gets_no_alarm_and_has_no_trace() {
    for partition in sweep::slice(corpus(), 4) {
        let what = format!("{} {}", partition.version, partition.name);
        assert_eq!(traces::of(partition, &partition.files), [""; 0], "{what}");
        // Broker 2 was killed. Beside a clean-shutdown marker, its preallocated indexes would be a real fault.
        let killed = Partition { is_clean: false, ..partition.clone() };
        for (owner, files) in [(partition, &partition.files), (&killed, &partition.replica)] {
            let node = Node::new(owner, files, None);
            assert_eq!(node.verify(), [], "{what}");
            assert!(matches!(node.salvage(&Choices::default()), Salvaged::Done(lost) if lost.is_empty()));
            assert!(node.files() == *files, "{what}");
        }
        let exported = Node::new(partition, &partition.files, None).export(&[]);
        assert_eq!(exported.skipped, [], "{what}");
        assert_eq!(checks::export(partition, &exported), [""; 0], "{what}");
    }
}

/// Without a checkpoint, the follower was copied after its topic had stopped being compacted.
#[test]
fn gaps_that_a_follower_copied_are_no_damage() {
    for leader in corpus().iter().filter(|partition| partition.is_compacted()) {
        let bases = log::of_kind(&leader.files, "log").into_iter().map(|segment| Some(segment.0));
        for cleaned in sweep::slice(bases.take(4).chain([None]), 5) {
            let follower = leader.as_follower(cleaned);
            let what = format!("{} {} {cleaned:?}", leader.version, leader.name);
            let node = Node::new(&follower, &follower.files, None);
            assert_eq!(node.verify(), [], "{what}");
            assert_eq!(node.export(&[]).skipped, [], "{what}");
            let result = try_case(&follower, &[], false);
            assert_eq!(result, (Outcome::NothingLost, vec![]), "{what}");
        }
    }
}

#[test]
fn a_flipped_bit_is_corrected_in_the_only_batch_that_the_indexes_name() {
    let mut tried = 0;
    for partition in corpus().iter().filter(|partition| partition.version == "4.4.0") {
        let indexes = log::of_kind(&partition.files, "index");
        let Some((base, index)) = indexes.iter().rfind(|index| index.1.len() >= 16) else {
            continue;
        };
        let position = usize::try_from(log::number(index, 4, 4)).unwrap();
        let damages = [
            Damage::Flip(log::name(*base, "log"), position + 62, 1),
            Damage::Cut(log::name(*base, "index"), 8),
            Damage::Cut(log::name(*base, "timeindex"), 12),
        ];
        let result = try_case(partition, &damages, false);
        assert_eq!(result, (Outcome::NothingLost, vec![]), "{}", partition.name);
        tried += 1;
    }
    assert!(tried >= 10, "{tried}");
}

/// Each broker stamps its own delete horizon on a batch with a tombstone.
#[test]
fn a_replica_with_other_delete_horizons_is_a_donor() {
    let mut tried = 0;
    for partition in corpus().iter().filter(|partition| partition.version == "4.4.0") {
        let theirs = log::read(&partition.replica).unwrap();
        let pairs = partition.batches.iter().zip(&theirs).enumerate();
        let restamped = pairs.filter(|(_, (a, b))| a.bytes != b.bytes && a.records() == b.records());
        for (number, _) in restamped.take(2) {
            for batch in &partition.batches[number.saturating_sub(1)..=number + 1] {
                let file = log::name(batch.segment, "log");
                let position = batch.position;
                for (at, len) in [(position, batch.bytes.len()), (position + 61, 9)] {
                    let zeros = [Damage::Zeros(file.clone(), at, len)];
                    let result = try_case(partition, &zeros, true);
                    assert_eq!(result, (Outcome::NothingLost, vec![]), "{} {zeros:?}", partition.name);
                    tried += 1;
                }
            }
        }
    }
    assert!(tried >= 20, "{tried}");
}
