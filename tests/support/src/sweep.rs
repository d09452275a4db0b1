//! Chooses the cases of a sweep: a test that repeats one check for every fault, step or size.
//!
//! `cargo test` runs a slice of each sweep, and `KRESCUE_SEED` selects another one. `KRESCUE_SWEEPS=all` runs every case.

use std::cell::RefCell;
use std::fmt::Arguments;
use std::ops::Range;
use std::process::Command;

use super::namespace::run_again;
use super::random::Random;

thread_local! {
    /// Each test has its own choices, so that sweeps over the same cases complement each other.
    static CHOICES: RefCell<Random> = {
        let test = crc32c::crc32c(std::thread::current().name().unwrap_or_default().as_bytes());
        RefCell::new(Random::new(setting("KRESCUE_SEED").unwrap_or(0) ^ u64::from(test)))
    };
}

/// Checks whether sweeps run all of their cases.
pub fn is_exhaustive() -> bool {
    let value = std::env::var_os("KRESCUE_SWEEPS");
    assert!(value.as_ref().is_none_or(|value| value == "all"), "KRESCUE_SWEEPS must be `all` or unset");
    value.is_some()
}

/// Returns one of every `one_in` consecutive cases, so at least one. `cases` may be endless.
pub fn slice<T>(cases: impl IntoIterator<Item = T>, one_in: usize) -> impl Iterator<Item = T> {
    let mut cases = cases.into_iter();
    let group_len = if is_exhaustive() { 1 } else { one_in };
    std::iter::from_fn(move || {
        let mut group: Vec<T> = cases.by_ref().take(group_len).collect();
        (!group.is_empty()).then(|| group.swap_remove(CHOICES.with_borrow_mut(|random| random.below(group.len()))))
    })
}

/// Scales a count of the whole sweep to a [`slice`] of it.
pub fn share(count: usize, one_in: usize) -> usize {
    if is_exhaustive() { count } else { count / one_in }
}

/// Checks that a sweep has met enough of the cases that it is for, such as faults that end a command.
///
/// Only the whole sweep can fail this check. A slice may miss those cases by chance, so the calling test then runs
/// again with every case.
#[track_caller]
pub fn assert_enough(is_enough: bool, counts: Arguments<'_>) {
    if is_enough {
        return;
    }
    assert!(!is_exhaustive(), "the whole sweep has met too few of its cases: {counts}");
    println!("the slice has met too few of its cases ({counts}), so the whole sweep runs");
    run_again(Command::new(std::env::current_exe().unwrap()).env("KRESCUE_SWEEPS", "all"));
}

/// Returns the seeds of a random sweep, or their [`share`]. `KRESCUE_SEED` sets the first, and `KRESCUE_ROUNDS` their number.
pub fn seeds(all: Range<u64>, one_in: usize) -> Range<u64> {
    let first = setting("KRESCUE_SEED").unwrap_or(all.start);
    first..first + setting("KRESCUE_ROUNDS").unwrap_or(share(all.count(), one_in).max(1) as u64)
}

/// Returns how many cases a property test runs, of `all`.
pub fn cases(all: u32) -> u32 {
    if is_exhaustive() { all } else { all / 5 }
}

/// Returns the number in an environment variable.
pub fn setting(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|text| text.parse().unwrap())
}
