//! `krescue salvage` on synthetic logs and on the demo data. `tests/broker/salvaging` has the real brokers.

mod commands;
mod compacted;
mod cost;
mod donors;
mod evidence;
mod lost_log;
mod offsets;
mod properties;
mod sectors;
mod stale_indexes;
mod transactions;

use std::fs;
use std::path::Path;

use krescue::engine::PlanSpec;
use krescue::plan::{HandOver, OnLoss};
use krescue::terms::{KafkaVersion, Timestamp};
use serde_json::Value;
use test_support::fixture::{BATCH, SEGMENT, Tree};
use test_support::program::{RunOutput, run};

const NOW: Timestamp = Timestamp(1_700_000_100_000);
const APPLY: [&str; 2] = ["--apply", "--yes-to-all"];

/// Runs a command with `--json` on the log dir `d1`.
fn krescue(tree: &Tree, words: &[&str]) -> RunOutput {
    let global = ["--log-dirs", "d1", "--kafka-version", "4.4.0", "--now", "1700000100000"];
    run(&tree.path("."), &[&global[..], words, &["--json"]].concat())
}

/// Salvages `t-0` and applies the plan.
fn salvage(tree: &Tree, options: &[&str]) -> RunOutput {
    krescue(tree, &[&["salvage", "t-0"][..], options, &APPLY[..]].concat())
}

/// Returns one field of each damaged range.
fn ranges(ran: &RunOutput, field: &str) -> Value {
    ran.kind("range").iter().map(|range| range[field].clone()).collect()
}

fn read(tree: &Tree, base: i64) -> Vec<u8> {
    fs::read(tree.t0(base, "log")).unwrap()
}

/// Returns the spec of a salvage that may drop records, followed by a recovery unless it is `standalone`.
pub(crate) fn spec(log_dir: &Path, quarantine: &Path, is_standalone: bool) -> PlanSpec {
    let mut spec = PlanSpec::new(vec![log_dir.to_owned()], KafkaVersion::NEWEST_KNOWN, NOW);
    spec.hand_over = if is_standalone { HandOver::None } else { HandOver::Clean };
    spec.decisions.others = OnLoss::Salvage;
    spec.quarantine = Some(quarantine.to_owned());
    spec.salvage.is_standalone = is_standalone;
    spec.salvage.no_other_copy = true;
    spec
}

/// Returns a log of two segments: one has a flipped bit, and the other has zeros and a torn tail.
pub(crate) fn damaged() -> Tree {
    let tree = Tree::t4_unflushed();
    for (base, suffix) in
        [2000, 3000].into_iter().flat_map(|base| ["log", "index", "timeindex"].map(|suffix| (base, suffix)))
    {
        fs::remove_file(tree.t0(base, suffix)).unwrap();
    }
    tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 1990\n");
    tree.edit(&tree.t0(0, "log"), |bytes| bytes[BATCH * 50 + 300] ^= 1);
    tree.edit(&tree.t0(1000, "log"), |bytes| {
        bytes[8192..12_288].fill(0);
        bytes.truncate(SEGMENT - 100);
    });
    tree
}
