//! A slice of a sweep is spread over all of it, and an exhaustive run has every case.

use std::process::Command;

use test_support::namespace::{is_alone, run_again};
use test_support::sweep;

#[test]
fn a_slice_has_one_case_of_each_group() {
    if !is_alone() {
        return run_again(Command::new(std::env::current_exe().unwrap()).env_remove("KRESCUE_SWEEPS"));
    }
    assert!(sweep::slice(0..31, 10).map(|case| case / 10).eq(0..4));
}

#[test]
fn an_exhaustive_run_has_every_case() {
    if !is_alone() {
        return run_again(Command::new(std::env::current_exe().unwrap()).env("KRESCUE_SWEEPS", "all"));
    }
    assert!(sweep::slice(0..31, 10).eq(0..31));
    assert_eq!(sweep::share(31, 10), 31);
}

#[test]
fn a_slice_that_misses_the_rare_cases_is_followed_by_the_whole_sweep() {
    let rare = sweep::slice(0..100, 100).filter(|case| case % 50 == 0).count();
    sweep::assert_enough(rare == 2, format_args!("{rare}"));
}

#[test]
fn a_sweep_without_the_rare_cases_fails() {
    if is_alone() {
        return sweep::assert_enough(false, format_args!("none"));
    }
    let failure = std::panic::catch_unwind(|| sweep::assert_enough(false, format_args!("none"))).unwrap_err();
    let message = failure.downcast_ref::<String>().unwrap();
    assert!(message.contains("the whole sweep has met too few of its cases: none"), "{message}");
}
