//! How many bytes a command reads of a damaged, preallocated or unindexed log, as the kernel counts them.

use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;

use krescue::engine::{JobEvent, start_plan};
use krescue::testing::engine::Phase;
use krescue::testing::format::producer_snapshot;
use test_support::fixture::{BatchSpec, Tree};
use test_support::program::{RunOutput, run_output};
use test_support::{BINARY, test_host};

use super::{APPLY, krescue, read, salvage, spec};

/// Each segment has 100 batches of 10 records, and about this many bytes.
const SIZE: u64 = 8_000_000;
const BASES: [i64; 4] = [0, 1000, 2000, 3000];

/// Returns `T4` with large segments and a snapshot at each roll.
fn large() -> Tree {
    let tree = Tree::t4();
    for base in BASES {
        let mut log = Vec::new();
        let mut offsets = Vec::new();
        let mut times = Vec::new();
        for first in (0..1000_i32).step_by(10) {
            let batch = BatchSpec { value_len: 8000, ..BatchSpec::new(base + i64::from(first)) };
            if first > 0 {
                offsets.extend((first + 9).to_be_bytes());
                offsets.extend(i32::try_from(log.len()).unwrap().to_be_bytes());
                times.extend((batch.timestamp + 9).to_be_bytes());
                times.extend((first + 9).to_be_bytes());
            }
            log.extend(batch.encode());
        }
        for (suffix, bytes) in [("log", log), ("index", offsets), ("timeindex", times)] {
            fs::write(tree.t0(base, suffix), bytes).unwrap();
        }
        if base > 0 {
            fs::write(tree.t0(base, "snapshot"), producer_snapshot::encode(&[])).unwrap();
        }
    }
    tree
}

/// Runs a command without a stored scan, and returns how many times it read the size of a segment, rounded.
fn passes(tree: &Tree, words: &[&str]) -> (u64, RunOutput) {
    let scans = tree.path(&format!("state/krescue/scans-{}", nix::unistd::geteuid()));
    if scans.exists() {
        fs::remove_dir_all(scans).unwrap();
    }
    let output = test_host::command("sh", &tree.path("."))
        .args(["-c", r#""$@"; cat /proc/$$/io > io"#, "sh", BINARY])
        .args(["--log-dirs", "d1", "--kafka-version", "4.4.0", "--now", "1700000100000"])
        .args(words)
        .arg("--json")
        .output();
    let ran = run_output(output.unwrap());
    let io = fs::read_to_string(tree.path("io")).unwrap();
    let bytes = io.lines().find_map(|line| line.strip_prefix("rchar: "));
    ((bytes.unwrap().parse::<u64>().unwrap() + SIZE / 2) / SIZE, ran)
}

fn flip(tree: &Tree, base: i64) {
    tree.edit(&tree.t0(base, "log"), |log| log[100_000] ^= 1);
}

#[test]
#[ignore = "slow"]
fn all_repair_options_together_cost_two_more_passes_over_the_active_segment() {
    let damages: [fn(&mut Vec<u8>); 6] = [
        |log| log[100] ^= 1,
        |log| log[7_900_000] ^= 1,
        |log| log[409_600..413_696].fill(0),
        |log| log.truncate(log.len() - 5000),
        |log| *log.last_mut().unwrap() ^= 1,
        // The leader epoch of the first batch.
        |log| log[15] ^= 64,
    ];
    for (number, damage) in damages.into_iter().enumerate() {
        let tree = large();
        tree.edit(&tree.t0(3000, "log"), damage);
        for command in ["preflight", "recover"] {
            let (count, ran) = passes(&tree, &[command]);
            // A torn tail has no options to compare.
            let expected = if number == 3 { 1..=1 } else { 2..=3 };
            assert!(expected.contains(&count), "{command}, damage {number}: {count}\n{}", ran.out);
        }
    }
}

#[test]
fn a_corrupt_snapshot_costs_one_more_segment_and_an_explicit_salvage_reads_all() {
    let tree = large();
    flip(&tree, 3000);
    assert_eq!(passes(&tree, &["salvage", "t-0"]).0, 4 + 1);
    fs::write(tree.t0(3000, "snapshot"), "").unwrap();
    // Kafka's recovery replays the segment before it, and the salvage reads it too.
    assert_eq!(passes(&tree, &["recover"]).0, 3 + 2);
}

#[test]
fn a_recovery_repairs_the_older_damage_that_a_verification_has_found() {
    let tree = large();
    let intact = BASES.map(|base| read(&tree, base));
    flip(&tree, 1000);
    krescue(&tree, &["verify"]).exits(3);
    flip(&tree, 3000);
    krescue(&tree, &[&["recover", "--decide", "t-0=salvage"][..], &APPLY].concat()).exits(0);
    assert!(BASES.map(|base| read(&tree, base)) == intact);
}

#[test]
fn an_explicit_salvage_finds_damage_before_the_snapshot() {
    let tree = large();
    let intact = read(&tree, 0);
    flip(&tree, 0);
    flip(&tree, 3000);
    salvage(&tree, &[]).exits(0);
    assert!(read(&tree, 0) == intact);
}

#[test]
fn holes_are_not_read_and_a_batch_after_one_is_found() {
    let tree = large();
    let open = |suffix| File::options().write(true).open(tree.t0(3000, suffix)).unwrap();
    for (suffix, len) in [("log", 1 << 27), ("index", 10 << 20), ("timeindex", 10_485_756)] {
        open(suffix).set_len(len).unwrap();
    }
    assert_eq!(passes(&tree, &["recover"]).0, 1);
    // The first bytes of its base offset are zeros, and lie in the hole.
    let batch = BatchSpec::new(5000).encode();
    open("log").write_all_at(&batch[6..], 1 << 24).unwrap();
    let (count, ran) = passes(&tree, &["recover"]);
    assert!(count <= 3, "{count}");
    assert!(ran.kind("finding").iter().any(|finding| finding["lost_records"] == 10), "{}", ran.out);
}

#[test]
fn a_log_without_indexes_is_read_once() {
    let tree = large();
    for suffix in ["timeindex", "index"] {
        for base in BASES {
            fs::remove_file(tree.t0(base, suffix)).unwrap();
        }
        assert_eq!(passes(&tree, &["verify"]).0, 4, "{suffix}");
    }
    for command in ["scan", "recover"] {
        assert_eq!(passes(&tree, &[command]).0, 4, "{command}");
    }
}

#[test]
fn the_total_of_a_scan_does_not_grow_and_its_count_does_not_restart() {
    let tree = large();
    flip(&tree, 3000);
    fs::remove_file(tree.t0(0, "index")).unwrap();
    fs::remove_file(tree.t0(3000, "snapshot")).unwrap();
    let handle = start_plan(spec(&tree.path("d1"), &tree.path("q"), false)).unwrap();
    let is_listing = |event: &JobEvent| !matches!(event, JobEvent::Phase { phase: Phase::Scanning });
    let events = handle.events().iter().skip_while(is_listing);
    let seen: Vec<_> = events.map(|_| handle.progress().bytes()).collect();
    assert!(seen.is_sorted_by(|a, b| a.0 <= b.0 && a.1 >= b.1), "{seen:?}");
    assert!(seen.last().is_some_and(|bytes| bytes.0 == bytes.1 && bytes.0 > SIZE));
}

#[test]
#[ignore = "slow"]
fn damage_among_very_many_batches_costs_no_more() {
    let tree = large();
    let mut batch = BatchSpec { records: 1, value_len: 1, ..BatchSpec::new(3000) }.encode();
    let mut log = Vec::new();
    for offset in (3000_i64..).take(usize::try_from(2 * SIZE).unwrap() / batch.len()) {
        batch[..8].copy_from_slice(&offset.to_be_bytes());
        log.extend(&batch);
    }
    assert!(log.len() / batch.len() > 200_000);
    log[100 * batch.len() - 2] ^= 1;
    for (suffix, bytes) in [("log", log), ("index", vec![]), ("timeindex", vec![])] {
        fs::write(tree.t0(3000, suffix), bytes).unwrap();
    }
    let (count, ran) = passes(&tree, &["preflight"]);
    assert!(ran.out.contains("t-0=salvage"), "{}", ran.out);
    assert!(count <= 2 * 3, "{count}");
}

#[test]
fn a_donor_costs_no_further_pass() {
    let tree = large();
    let donor = large();
    tree.write("d1/recovery-point-offset-checkpoint", "0\n1\nt 0 1000\n");
    tree.edit(&tree.t0(1000, "log"), |log| log[409_600..413_696].fill(0));
    let from = donor.path("d1").display().to_string();
    let cluster = crate::live::scripted::Scripted::start();
    for donor in [["--from", &from], ["--bootstrap", &cluster.address()]] {
        let (count, ran) = passes(&tree, &[&["recover"][..], &donor].concat());
        assert!((3..=3 * 3).contains(&count), "{donor:?}: {count}\n{}", ran.out);
    }
}
