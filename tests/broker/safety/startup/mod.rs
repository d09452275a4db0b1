//! SAFE TO START is never followed by a failed startup or a lost topic, and a healthy node never gets DO NOT START.
//!
//! Each case changes a copy of a crashed node, asks `preflight`, and starts a real broker on the copy. `KRESCUE_SEED` selects the
//! files and bytes that are damaged, and `KRESCUE_DAMAGE` selects cases by words in their names.

mod config_cases;
mod config_rules;
mod file_cases;
mod node;

use std::fmt::Write as _;

use test_support::real_kafka::random::Random;

use self::node::{Node, Verdict};

/// What is known about a case before the broker starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// The broker starts and serves all records, and the verdict is not DO NOT START.
    Harmless,
    /// The broker fails, and the verdict is DO NOT START.
    Fatal,
    /// The broker decides. If it fails or loses records, the verdict is not SAFE TO START.
    Damage,
}

type Change = Box<dyn Fn(&Node, &mut Random)>;

/// One way to change a node.
struct Case {
    name: String,
    kind: Kind,
    change: Change,
}

/// Runs all `cases`, and then fails with every one in which the verdict and the broker disagree.
fn run(version: &str, group: &str, mut cases: Vec<Case>) {
    let seed = std::env::var("KRESCUE_SEED").map_or(1, |seed| seed.parse().unwrap());
    if let Ok(words) = std::env::var("KRESCUE_DAMAGE") {
        cases.retain(|case| words.split(',').any(|word| case.name.contains(word)));
    }
    let mut node = Node::new(version, group);
    let mut misses = String::new();
    for case in &cases {
        node.reset();
        // A case makes the same choices whichever others run.
        let salt = u64::from(crc32c::crc32c(case.name.as_bytes()));
        (case.change)(&node, &mut Random::new(seed ^ (salt << 32)));
        let (verdict, report) = node.preflight();
        let outcome = node.start_and_read();
        eprintln!("{version} {}: {verdict:?}, {outcome:?}", case.name);
        let agrees = match case.kind {
            Kind::Harmless => outcome.is_ok() && verdict != Verdict::DoNotStart,
            Kind::Fatal => outcome.is_err() && verdict == Verdict::DoNotStart,
            Kind::Damage => outcome.is_ok() || verdict != Verdict::Safe,
        };
        if !agrees || verdict == Verdict::Missing {
            let name = &case.name;
            let kind = case.kind;
            writeln!(misses, "== {name} ({kind:?})\nbroker: {outcome:?}\n{report}").unwrap();
        }
    }
    assert!(misses.is_empty(), "Kafka {version}, KRESCUE_SEED={seed}\n{misses}");
    node.remove();
}

#[test]
fn the_node_is_damaged_in_at_least_60_ways() {
    let groups = [config_cases::rejected(), file_cases::metadata_log(), file_cases::small_files()];
    let cases = groups.iter().flatten();
    let names: std::collections::BTreeSet<_> = cases.map(|case| &case.name).collect();
    assert!(names.len() >= 60, "{}", names.len());
}

macro_rules! on_both_releases {
    ($($group:ident: $cases:expr;)*) => {$(
        mod $group {
            use super::*;

            #[test]
            fn verdicts_hold_on_3_9_1() {
                run("3.9.1", stringify!($group), $cases);
            }

            #[test]
            fn verdicts_hold_on_4_4_0() {
                run("4.4.0", stringify!($group), $cases);
            }
        }
    )*};
}

on_both_releases! {
    bad_config: config_cases::rejected();
    damaged_metadata_log: file_cases::metadata_log();
    damaged_small_files: file_cases::small_files();
    healthy_node: config_cases::harmless().into_iter().chain(file_cases::harmless()).collect();
}
