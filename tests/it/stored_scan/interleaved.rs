//! Whatever a broker, `krescue prescan` and a crash do in turn, recovery gives the files of a full scan.
//!
//! `KRESCUE_SEED` selects other histories, and `KRESCUE_ROUNDS` sets their number.

use std::fs;
use std::path::Path;
use std::process::Command;

use test_support::apply::{contents, copy_tree};
use test_support::namespace::{inside, mount, needs_root};
use test_support::random::Random;
use test_support::sweep;
use test_support::tools::can_mount_image;
use test_support::volumes::{fast_temp_root, fast_tempdir};

use super::APPLY;
use super::model::{Change, Partition, Refetch};
use super::node::{Node, run_in};

const CRASHES: usize = 5;
const CHANGES: [Change; 11] = [
    Change::BeginAppend,
    Change::Preallocate,
    Change::Roll,
    Change::Roll,
    Change::Truncate(Refetch::Nothing),
    Change::Truncate(Refetch::OtherBatches),
    Change::Truncate(Refetch::OtherEpoch),
    Change::Truncate(Refetch::SameBatches),
    Change::Truncate(Refetch::SameBatches),
    Change::Compact,
    Change::Recreate,
];

#[test]
fn recovery_from_a_saved_scan_gives_the_files_of_a_full_scan() {
    play_histories(fast_temp_root(), 0);
}

#[test]
#[ignore = "slow"]
fn also_where_a_new_file_reuses_an_inode() {
    if !needs_root() || !inside() || !can_mount_image("mkfs.ext4") {
        return;
    }
    let scratch = fast_tempdir();
    let image = scratch.path().join("image");
    let made = Command::new("mkfs.ext4").args(["-q", "-J", "size=4"]).arg(&image).arg("1G").output().unwrap();
    assert!(made.status.success(), "{made:?}");
    mount(&["-o", "loop", image.to_str().unwrap()], Path::new("/mnt"));
    play_histories(Path::new("/mnt"), 1 << 32);
}

fn play_histories(parent: &Path, salt: u64) {
    let mut hidden_damages = 0;
    for seed in sweep::seeds(1..3, 2) {
        eprintln!("KRESCUE_SEED={seed}");
        let random = &mut Random::new(seed + salt);
        let node = &mut Node::new(parent, random);
        let mut recoveries_that_skipped = 0;
        for crash_number in 0..CRASHES {
            for _ in 0..=random.below(3) {
                work(node, random);
            }
            crash(node, random);
            hidden_damages += node.partitions.iter().filter(|partition| partition.hides_damage()).count();
            if crash_number == CRASHES - 2 && random.below(2) == 0 {
                node.set_index_interval(random.below(8000));
                node.service = None;
            }
            recoveries_that_skipped += usize::from(recover_both_ways(node, random) > 0);
            let _ = fs::remove_file(node.tree.path("d1/.kafka_cleanshutdown"));
            node.partitions.iter_mut().for_each(Partition::restart);
        }
        assert!(recoveries_that_skipped >= CRASHES - 1, "{recoveries_that_skipped}");
    }
    eprintln!("{hidden_damages} damages were hidden before a scanned batch");
    assert!(hidden_damages > 0, "these histories prove too little");
}

fn change_partitions(node: &mut Node, random: &mut Random) {
    for (number, partition) in node.partitions.iter_mut().enumerate() {
        for _ in 0..random.below(4) {
            let change = CHANGES.get(random.below(CHANGES.len() + 6)).copied().unwrap_or(Change::Append);
            eprintln!("t{number}: {change:?}");
            partition.change(change);
        }
    }
}

/// Changes the partitions, perhaps while the service works or is killed, and ends with a pass.
fn work(node: &mut Node, random: &mut Random) {
    if let Some(service) = node.service.as_ref().filter(|_| random.below(2) == 0) {
        eprintln!("the service runs");
        service.thaw();
    }
    change_partitions(node, random);
    if random.below(4) == 0 {
        eprintln!("the service is killed");
        node.service = None;
    }
    eprintln!("pass");
    node.pass();
}

/// Makes changes that no pass sees, and then kills the broker or cuts the power.
fn crash(node: &mut Node, random: &mut Random) {
    change_partitions(node, random);
    if random.below(3) == 0 {
        return eprintln!("kill");
    }
    // Only a snapshot shows this change, so every power cut meets it.
    for partition in node.partitions.iter_mut().skip(random.below(4)).step_by(4) {
        partition.change(Change::Truncate(Refetch::SameBatches));
    }
    eprintln!("power cut");
    node.service = None;
    node.partitions.iter_mut().for_each(Partition::cut_power);
    // The number of records must not change the rest of the history.
    let mut random = Random::new(random.next());
    for record in node.records() {
        node.tree.edit(&record, |bytes| {
            let at = random.below(bytes.len().max(1));
            match random.below(12) {
                0 => bytes.truncate(at),
                1 => bytes[at..].iter_mut().take(1).for_each(|byte| *byte ^= 1),
                2 => bytes[at..].fill(0),
                _ => {}
            }
        });
    }
}

/// Recovers the node and a copy without a state dir. Returns the bytes that the scan of the first skipped.
fn recover_both_ways(node: &Node, random: &mut Random) -> u64 {
    let twin = fast_tempdir();
    for name in ["d1", "topics"] {
        copy_tree(&node.tree.path(name), twin.path());
    }
    let command = format!("{APPLY} --quarantine none --hand-over {}", ["none", "verify", "clean"][random.below(3)]);
    let [(saved, found), (full, expected)] = [node.tree.path(".").as_path(), twin.path()].map(|home| {
        let ran = run_in(home, &command);
        assert!(matches!(ran.exit, 0 | 3) && ran.summary()["job"].is_string(), "{ran:?}");
        (ran, contents(&home.join("d1")))
    });
    let names = found.keys().chain(expected.keys());
    let different: Vec<_> = names.filter(|name| found.get(*name) != expected.get(*name)).collect();
    assert!(different.is_empty(), "{command}: {different:#?}");
    assert_eq!((saved.exit, saved.codes()), (full.exit, full.codes()));
    let summary = saved.summary();
    let mut unused = summary["unused_scans"].as_array().into_iter().flatten();
    // The comparison of repair options reads a damaged partition after the scan.
    let read_later = unused.find(|scan| scan["reason"] == "batches_needed").and_then(|scan| scan["bytes"].as_u64());
    let skipped = summary["skipped_bytes"].as_u64().unwrap_or(0) + read_later.unwrap_or(0);
    eprintln!("{command}: skipped {skipped} bytes");
    skipped
}
