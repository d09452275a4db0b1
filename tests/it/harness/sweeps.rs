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
