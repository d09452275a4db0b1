//! Ten times the input must not cost much more than ten times the operations. `benches/growth.rs` measures the time.

mod budgets;
mod fastest_step;
mod output;
mod traffic;

use std::fs;
use std::path::Path;

use tempfile::TempDir;
use test_support::BINARY;
use test_support::growth::cases::{self, CHANGES, DAMAGE, INSPECTIONS, MIRROR, PLANS};
use test_support::growth::clusters::Shape;
use test_support::test_host::{isolated, preload};
use test_support::volumes::fast_tempdir;

/// What `counting_libc.rs` counts, and by how much each count may grow. Sorting and searching trees add a
/// logarithm to the comparisons and copies.
const COUNTS: [(&str, u64); 4] = [("comparisons", 16), ("allocations", 13), ("allocated bytes", 13), ("copies", 15)];

/// Runs a command and returns the [`COUNTS`].
fn count(folder: &Path, words: &str) -> [u64; 4] {
    let file = folder.join("counts");
    fs::write(&file, [0; 32]).unwrap();
    let mut command = isolated(cases::command(Path::new(BINARY), folder, words));
    preload(&mut command, "counting_libc.rs").env("COUNT_FILE", &file);
    cases::check_exit(folder, words, command.status().unwrap().code());
    let bytes = fs::read(file).unwrap();
    #[expect(clippy::host_endian_bytes, reason = "the file is the memory of four counters")]
    let counts = [0, 1, 2, 3].map(|index| u64::from_ne_bytes(bytes.as_chunks().0[index]));
    assert!(counts.iter().all(|count| *count > 0), "nothing was counted");
    counts
}

/// Two pairs of clusters, the second with ten times as many of something.
struct Sizes([TempDir; 2]);

impl Sizes {
    fn new(what: &str, small: i32) -> Self {
        Self([small, small * 10].map(|count| {
            let folder = fast_tempdir();
            Shape::of(what, count).write(folder.path());
            folder
        }))
    }

    #[track_caller]
    fn assert_linear(&self, commands: &[&str]) {
        let mut wrong = Vec::new();
        for words in commands {
            let [small, large] = self.0.each_ref().map(|folder| count(folder.path(), words));
            for ((name, factor), (small, large)) in COUNTS.into_iter().zip(small.into_iter().zip(large)) {
                if large > small * factor {
                    wrong.push(format!("{words}: {name} grow from {small} to {large}"));
                }
            }
        }
        assert!(wrong.is_empty(), "{wrong:#?}");
    }
}

#[test]
#[ignore = "slow"]
fn every_command_is_linear_in_segments() {
    Sizes::new("segments", 15).assert_linear(&[&INSPECTIONS[..], &PLANS, &CHANGES].concat());
}

#[test]
#[ignore = "slow"]
fn every_command_is_linear_in_topics() {
    Sizes::new("topics", 10).assert_linear(&[&INSPECTIONS[..], &PLANS, &MIRROR, &CHANGES].concat());
}

#[test]
#[ignore = "slow"]
fn mirror_commands_are_linear_in_groups() {
    Sizes::new("groups", 30).assert_linear(&MIRROR);
}

/// A copy for each segment is cheap, so it takes a long log to show.
#[test]
fn the_recovery_of_a_long_log_is_linear() {
    Sizes::new("segments", 120).assert_linear(&["recover"]);
}

#[test]
#[ignore = "slow"]
fn a_recovery_is_linear_whatever_the_damage() {
    let sizes = Sizes::new("segments", 30);
    for how in DAMAGE {
        for folder in &sizes.0 {
            cases::damage(folder.path(), how);
        }
        sizes.assert_linear(&["recover"]);
    }
}

/// A pass over all partitions for each of them is cheap too.
#[test]
#[ignore = "slow"]
fn cleanup_and_mirror_lag_are_linear_in_thousands_of_topics() {
    Sizes::new("topics", 200).assert_linear(&["cleanup --past-retention --quarantine none", "mirror flows"]);
}

#[test]
fn the_dump_of_an_index_is_linear_in_its_zeroed_entries() {
    let sizes = Sizes([200, 2000].map(|zeroed: usize| {
        let folder = fast_tempdir();
        let mut index = vec![0; zeroed * 8];
        index.extend([0, 0, 0, 1, 0, 0, 0, 100]);
        fs::write(folder.path().join("00000000000000000000.index"), index).unwrap();
        folder
    }));
    sizes.assert_linear(&["dump 00000000000000000000.index"]);
}
