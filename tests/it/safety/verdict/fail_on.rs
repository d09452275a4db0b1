//! `preflight --fail-on` lets a script tell "do not start" from a warning.

use test_support::fixture::{SEGMENT, Tree};
use test_support::lock::hold_lock;
use test_support::program::RunOutput;

use super::known_damage::left;
use super::{crashed_broker, recovered_broker, run_on};

/// Returns the exit codes without the flag, with `loss` and with `warning`. The verdict must not depend on the flag.
#[track_caller]
fn exits(verdict: &str, run: impl Fn(&[&str]) -> RunOutput) -> [i32; 3] {
    let levels: [&[&str]; 3] = [&[], &["--fail-on", "loss"], &["--fail-on", "warning"]];
    levels.map(|level| {
        let ran = run(&[&["preflight", "--json"], level].concat());
        assert_eq!(ran.summary()["verdict"], verdict, "{level:?}");
        assert_eq!(run(&[&["preflight"], level].concat()).exit, ran.exit);
        ran.exit
    })
}

#[test]
#[ignore = "slow"]
fn data_loss_fails_at_every_level() {
    let broker = crashed_broker();
    assert_eq!(exits("do_not_start", |words| broker.run(words)), [3, 3, 3]);
}

#[test]
fn a_startup_failure_fails_at_every_level() {
    let tree = Tree::t4();
    tree.write("d1/t-0/leader-epoch-checkpoint", "0\n1\nx 0\n");
    assert_eq!(exits("do_not_start", |words| run_on(&tree, words)), [3, 3, 3]);
}

#[test]
fn a_warning_passes_at_the_level_loss() {
    let tree = Tree::t4();
    tree.edit(&tree.t0(3000, "log"), |log| log.resize(SEGMENT + 4096, 0));
    assert_eq!(exits("start_with_care", |words| run_on(&tree, words)), [3, 0, 3]);
}

#[test]
fn damage_that_startup_leaves_alone_passes_at_the_level_loss() {
    let tree = left("verify");
    assert_eq!(exits("start_with_care", |words| run_on(&tree, words)), [3, 0, 3]);
}

#[test]
fn a_host_without_problems_passes_at_every_level() {
    let broker = recovered_broker();
    assert_eq!(exits("safe_to_start", |words| broker.run(words)), [0, 0, 0]);
}

#[test]
fn batches_that_were_skipped_on_request_do_not_fail() {
    let tree = Tree::t4();
    run_on(&tree, &["preflight", "--structure", "--fail-on", "loss"]).exits(0);
}

#[test]
fn log_dirs_that_are_in_use_fail() {
    let tree = Tree::t4();
    let _lock = hold_lock(&tree.path("d1"));
    run_on(&tree, &["preflight", "--fail-on", "loss"]).exits(3);
}
