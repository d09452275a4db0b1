//! Runs the fuzz checks without a fuzzer, on regression inputs and on files of real logs, both intact and randomly
//! mutated.

use std::path::Path;

use test_support::fuzz::CHECKS;
use test_support::golden_archive::unpack;
use test_support::random::Random;
use test_support::sweep;

use crate::recovery::golden::PACKED;

fn fuzz_dir() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fuzz"))
}

#[test]
fn regression_inputs_pass() {
    for (name, check) in CHECKS {
        let dir = fuzz_dir().join("regressions").join(name);
        let mut inputs: Vec<_> =
            std::fs::read_dir(&dir).into_iter().flatten().map(|entry| entry.unwrap().path()).collect();
        inputs.sort();
        assert!(!inputs.is_empty(), "nothing in {}", dir.display());
        for input in inputs {
            println!("{name}: {}", input.display());
            check(&std::fs::read(input).unwrap());
        }
    }
}

/// `tests/fuzz/run.py` takes the names of the targets from these directories.
#[test]
fn each_regression_dir_has_a_check() {
    for entry in std::fs::read_dir(fuzz_dir().join("regressions")).unwrap() {
        let dir = entry.unwrap().file_name();
        assert!(CHECKS.iter().any(|(name, _)| dir == *name), "{}", dir.display());
    }
}

/// `KRESCUE_SEED` selects other inputs, and `KRESCUE_RUNS` sets their number.
#[test]
fn randomly_mutated_real_files_pass() {
    let seed = sweep::setting("KRESCUE_SEED").unwrap_or(1);
    let runs = sweep::setting("KRESCUE_RUNS").unwrap_or(sweep::share(150, 10) as u64);
    let files = unpack(PACKED);
    let seeds: Vec<&Vec<u8>> = files
        .iter()
        .filter(|(path, bytes)| !path.ends_with('/') && bytes.len() < 20_000)
        .map(|(_, bytes)| bytes)
        .collect();
    let mut random = Random::new(seed);
    for (name, check) in CHECKS {
        for run in 0..runs {
            let mut bytes = seeds[random.below(seeds.len())].clone();
            change(&mut bytes, &mut random);
            let kept = bytes.clone();
            let held = std::panic::catch_unwind(move || check(&bytes));
            if held.is_err() {
                let failed = std::env::temp_dir().join(format!("krescue-fuzz-{name}-{seed}-{run}"));
                std::fs::write(&failed, kept).unwrap();
                panic!("{name}: {} fails", failed.display());
            }
        }
    }
}

/// Takes a window of the input and flips, overwrites, duplicates or drops bytes in it.
fn change(bytes: &mut Vec<u8>, random: &mut Random) {
    let len = bytes.len();
    if len > 0 && random.below(3) == 0 {
        let from = random.below(len);
        bytes.drain(..from);
        bytes.truncate(1 + random.below(300));
    }
    for _ in 0..random.below(6) {
        let at = random.below(bytes.len() + 1);
        let value = u8::try_from(random.below(256)).unwrap();
        match random.below(5) {
            0 => bytes.insert(at, value),
            1 => bytes.truncate(at),
            2 => bytes.extend_from_within(at..),
            3 => bytes.iter_mut().skip(at).take(4).for_each(|byte| *byte = value),
            _ => bytes.iter_mut().skip(at).take(1).for_each(|byte| *byte ^= value),
        }
        bytes.truncate(100_000);
    }
}
