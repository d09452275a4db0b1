//! No checksum covers a batch's base offset, so a flipped bit there has to be found from the neighbors.

use std::fs;

use krescue::engine::{PlanSpec, Reading, start_plan};
use krescue::log::{Finding, FindingCode, Severity};
use krescue::terms::{KafkaVersion, Offset, Position, Timestamp};
use serde_json::json;
use test_support::fixture::{BATCH, BatchSpec, Tree, aborted_transaction};
use test_support::program::run;

use super::{damage, first_line, recovered_broker, run_on};

/// Returns a crashed log with these segments, each given by its batches' base offsets. The first one names the segment.
fn log_of(segments: &[&[i64]], recovery_point: i64) -> Tree {
    let tree = Tree::t4();
    fs::remove_dir_all(tree.path("d1/t-0")).unwrap();
    tree.add_partition("d1", "t-0", 0);
    for bases in segments {
        let batches = bases.iter().map(|base| BatchSpec::new(*base).encode());
        fs::write(tree.t0(bases[0], "log"), batches.collect::<Vec<_>>().concat()).unwrap();
        for kind in ["index", "timeindex"] {
            fs::write(tree.t0(bases[0], kind), "").unwrap();
        }
    }
    // Kafka moves the start of the first epoch when it deletes segments.
    let epochs = format!("0\n1\n0 {}\n", segments[0][0]);
    tree.write("d1/t-0/leader-epoch-checkpoint", epochs);
    for name in ["recovery-point", "replication"] {
        let checkpoint = format!("0\n1\nt 0 {recovery_point}\n");
        tree.write(&format!("d1/{name}-offset-checkpoint"), checkpoint);
    }
    tree
}

fn flip(tree: &Tree, segment: i64, batch: usize, bit: usize) {
    tree.edit(&tree.t0(segment, "log"), |bytes| {
        bytes[batch * BATCH + 7 - bit / 8] ^= 1 << (bit % 8);
    });
}

/// Returns the findings of `verify`, without the harmless notes.
fn verify(tree: &Tree) -> Vec<Finding> {
    let version = KafkaVersion::new(4, 4, 0);
    let now = Timestamp(1_700_000_400_000);
    let mut spec = PlanSpec::new(vec![tree.path("d1")], version, now);
    (spec.reading, spec.verify) = (Reading::Everything, true);
    let plan = start_plan(spec).unwrap().join().unwrap().plan;
    let mut findings = plan.partitions().next().unwrap().findings.clone();
    findings.retain(|finding| finding.severity > Severity::Routine);
    findings
}

/// Flips each bit of the first, a middle and the last batch of a segment, and expects exactly that batch to be blamed.
fn each_flip_is_found(segment: i64, recovery_point: i64) {
    let segments: [&[i64]; 3] = [&[60, 70, 80], &[90, 100, 110], &[120, 130, 140]];
    let tree = log_of(&segments, recovery_point);
    assert_eq!(verify(&tree), []);
    for (batch, first) in [(0, segment), (1, segment + 10), (2, segment + 20)] {
        for bit in 0..64 {
            flip(&tree, segment, batch, bit);
            let all = verify(&tree);
            let found: Vec<_> = all
                .iter()
                .filter(|finding| finding.code == FindingCode::BaseOffsetCorrupt)
                .map(|finding| (finding.position, finding.damage.unwrap()))
                .map(|(at, damage)| (at, damage.first_offset, damage.last_offset))
                .collect();
            let at = Some(Position((batch * BATCH) as u64));
            let expected = (at, Offset(first), Some(Offset(first + 9)));
            assert_eq!(found, [expected], "batch {batch}, bit {bit}: {all:#?}");
            flip(&tree, segment, batch, bit);
        }
    }
}

#[test]
#[ignore = "slow"]
fn any_flipped_bit_below_the_recovery_point_is_found() {
    each_flip_is_found(90, 120);
}

#[test]
#[ignore = "slow"]
fn any_flipped_bit_in_a_closed_segment_that_startup_reads_is_found() {
    each_flip_is_found(90, 60);
}

#[test]
#[ignore = "slow"]
fn any_flipped_bit_in_the_active_segment_is_found() {
    each_flip_is_found(120, 120);
}

#[test]
fn preflight_and_scan_find_it_where_they_read_the_batch() {
    let tree = log_of(&[&[80, 90, 100]], 80);
    flip(&tree, 80, 1, 10);
    for command in ["preflight", "scan", "verify"] {
        let ran = run_on(&tree, &[command, "--json"]).exits(3);
        let text = ran.finding("base_offset_corrupt")["text"].to_string();
        assert!(text.contains("base offset 1114"), "{text}");
        assert_eq!(damage(&ran), [json!([90, 99, 100])], "{command}");
    }
}

#[test]
fn a_wrong_log_end_offset_forbids_a_start() {
    let tree = log_of(&[&[80, 90, 100]], 80);
    flip(&tree, 80, 2, 10);
    let ran = run_on(&tree, &["preflight"]).exits(3);
    assert!(first_line(&ran).starts_with("DO NOT START"), "{}", ran.out);
}

#[test]
fn preflight_finds_a_wrong_log_end_offset_after_a_clean_stop() {
    let tree = log_of(&[&[80, 90, 100]], 110);
    tree.write("d1/.kafka_cleanshutdown", "");
    run_on(&tree, &["preflight"]).exits(0);
    flip(&tree, 80, 2, 10);
    let ran = run_on(&tree, &["preflight", "--json"]).exits(3);
    assert_eq!(damage(&ran), [json!([100, 109, 110])]);
    assert_eq!(ran.summary()["verdict"], "do_not_start");
}

#[test]
fn the_index_is_not_blamed_for_a_wrong_base_offset() {
    let tree = Tree::t4();
    // The fifth batch has the first index entry.
    flip(&tree, 1000, 4, 0);
    let codes: Vec<FindingCode> = verify(&tree).iter().map(|finding| finding.code).collect();
    assert_eq!(codes, [FindingCode::BaseOffsetCorrupt]);
}

#[test]
fn real_gaps_are_no_damage_even_if_the_topic_settings_are_unknown() {
    // The gap before the last batch looks like one flipped bit.
    let tree = log_of(&[&[0, 26, 90], &[100, 110, 120 + 128]], 100);
    assert_eq!(verify(&tree), []);
}

#[test]
fn a_single_gap_that_the_high_watermark_confirms_is_no_damage() {
    let tree = log_of(&[&[100, 110, 120 + 128]], 100);
    tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 258\n");
    assert_eq!(verify(&tree), []);
}

#[test]
fn a_flip_between_real_gaps_is_found() {
    let tree = log_of(&[&[0, 26, 90], &[100]], 100);
    flip(&tree, 0, 1, 8);
    let ran = run_on(&tree, &["verify", "--json"]).exits(3);
    assert_eq!(ran.finding("base_offset_corrupt")["position"], BATCH);
}

#[test]
fn the_high_watermark_exposes_a_flip_at_the_end_of_a_compacted_log() {
    let tree = log_of(&[&[0, 26, 90], &[100, 110]], 120);
    tree.write("d1/cleaner-offset-checkpoint", "0\n1\nt 0 100\n");
    flip(&tree, 100, 1, 12);
    let ran = run_on(&tree, &["verify", "--json"]).exits(3);
    assert_eq!(damage(&ran), [json!([110, 119, 120])]);
}

#[test]
fn transaction_markers_are_no_damage() {
    let tree = log_of(&[&[0]], 0);
    tree.edit(&tree.t0(0, "log"), |bytes| {
        bytes.extend(aborted_transaction(10));
        bytes.extend(BatchSpec::new(12).encode());
    });
    assert_eq!(verify(&tree), []);
}

#[test]
fn compacted_and_transactional_logs_of_a_real_broker_are_no_damage_without_any_settings() {
    let broker = recovered_broker();
    let home = broker.home();
    fs::remove_dir_all(home.join("data1/__cluster_metadata-0")).unwrap();
    for dir in ["data1", "data2"] {
        fs::write(home.join(dir).join("cleaner-offset-checkpoint"), "0\n0\n").unwrap();
    }
    let ran = run(home, &["--log-dirs", "data1,data2", "verify", "--json"]);
    assert_eq!(ran.kind("verified").len(), 19, "{ran:?}");
    assert!(!ran.codes().contains(&"base_offset_corrupt".to_owned()));
}

/// Returns `T4` after records were deleted up to offset 505. Kafka then moves the first epoch's start there.
fn with_log_start() -> Tree {
    let tree = Tree::t4();
    tree.write("d1/log-start-offset-checkpoint", "0\n1\nt 0 505\n");
    tree.write("d1/t-0/leader-epoch-checkpoint", "0\n1\n0 505\n");
    tree
}

#[test]
fn batches_below_the_log_start_offset_need_no_leader_epoch() {
    let tree = with_log_start();
    tree.write("d1/.kafka_cleanshutdown", "");
    assert_eq!(verify(&tree), []);
}

#[test]
fn a_crash_before_the_log_start_offset_was_checkpointed_is_no_epoch_problem() {
    let tree = with_log_start();
    tree.write("d1/log-start-offset-checkpoint", "0\n0\n");
    assert_eq!(verify(&tree), []);
}

#[test]
fn a_wrong_leader_epoch_after_the_log_start_offset_is_still_found() {
    let tree = with_log_start();
    tree.edit(&tree.t0(0, "log"), |bytes| bytes[70 * BATCH + 15] ^= 64);
    let found: Vec<_> = verify(&tree).iter().map(|finding| (finding.code, finding.offset)).collect();
    assert_eq!(found, [(FindingCode::LeaderEpochsChanged, Some(Offset(700)))]);
}
