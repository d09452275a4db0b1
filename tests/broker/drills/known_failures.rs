//! The drills that krescue does not pass yet. Each must fail exactly as listed, so a fixed one cannot stay here.

use std::process::Command;

use super::judge::Check::{self, Ends, LossIsAnnounced, VerdictIsTrue};
use crate::support::kafka::run;

struct KnownFailure {
    /// A drill, or one of its runs.
    drill: &'static str,
    /// The checks that fail, in the order of [`Check`].
    checks: &'static [Check],
    reason: &'static str,
}

/// The checks that a drill fails only in some runs, because they depend on a race in Kafka.
const RACES: [(&str, &[Check]); 2] = [
    // `preflight` of the complete replica announces the truncation only if the short one has become leader by then.
    (
        "outages::all_without_power::",
        &[VerdictIsTrue, LossIsAnnounced],
    ),
    // Kafka 3.9 can leave a sole replica on the new disk without a leader, and krescue names no step for that.
    ("disks::replaced_replicated::commands_3_9_1", &[Ends]),
];

const KNOWN_FAILURES: &[KnownFailure] = &[KnownFailure {
    drill: "outages::no_replica_in_sync::commands_3_9_1",
    checks: &[Ends],
    reason: "it failed before krescue could elect a leader, and has not run since",
}];

impl KnownFailure {
    fn covers(&self, test: &str) -> bool {
        let rest = test.strip_prefix(self.drill);
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with("::"))
    }
}

/// Fails unless the checks that `failed` in `test` are those on the list.
pub(super) fn compare(test: &str, failed: &[Check]) {
    let races = |check: &Check| {
        RACES
            .iter()
            .any(|(drill, checks)| test.starts_with(drill) && checks.contains(check))
    };
    let failed: Vec<Check> = failed.iter().copied().filter(|it| !races(it)).collect();
    match KNOWN_FAILURES.iter().find(|known| known.covers(test)) {
        None => assert!(failed.is_empty(), "these checks failed: {failed:?}"),
        Some(known) => assert_eq!(
            failed, known.checks,
            "the drill no longer fails as known_failures.rs says ({})",
            known.reason
        ),
    }
}

#[test]
fn each_known_failure_is_a_drill() {
    let mut list = Command::new(std::env::current_exe().unwrap());
    let listed = run(list.args(["--list", "drills::"]), "listing the drills").stdout;
    let listed = String::from_utf8(listed).unwrap();
    let tests = listed.lines();
    let tests: Vec<_> = tests
        .filter_map(|line| line.strip_prefix("drills::")?.strip_suffix(": test"))
        .collect();
    for known in KNOWN_FAILURES {
        let exists = tests.iter().any(|test| known.covers(test));
        assert!(exists, "there is no drill {}", known.drill);
    }
}
