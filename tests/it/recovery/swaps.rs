//! A compaction that was interrupted with any subset of its `.swap` files, and an apply that is interrupted at any
//! step.

use krescue::plan::OnLoss;
use krescue::testing::plan::RecoveryInputs;
use test_support::memory_dir::MemoryDir;
use test_support::memory_t4::{bytes_of, inputs, t4, wrong_prefixes};

const KINDS: [&str; 4] = ["log", "index", "timeindex", "txnindex"];

/// T4 with a `.swap` of its third segment for each kind whose bit is set.
fn with_swaps(kinds: usize) -> MemoryDir {
    let mut dir = t4();
    for (bit, kind) in KINDS.into_iter().enumerate() {
        if kinds >> bit & 1 == 0 {
            continue;
        }
        let name = format!("{:020}.{kind}", 2000);
        let bytes = match kind {
            "txnindex" => Vec::new(),
            _ => bytes_of(&mut dir, &name).clone(),
        };
        dir.files.insert(name + ".swap", Some(bytes));
    }
    dir
}

#[test]
fn startup_after_any_step_with_any_set_of_swaps_reaches_the_planned_state() {
    let mut wrong = Vec::new();
    for kinds in 1..1 << KINDS.len() {
        // With the first recovery point Kafka recovers the segment. With the second it does not.
        for recovery_point in [2000, 3000] {
            let dir = with_swaps(kinds);
            let inputs = RecoveryInputs { on_loss: OnLoss::LikeKafka, ..inputs(recovery_point) };
            let plan = dir.plan(&inputs);
            assert!(plan.verdict.is_applied(), "{:?}", plan.verdict);
            let prefixes = wrong_prefixes(&dir, &inputs, &plan).into_iter();
            wrong.extend(prefixes.map(|what| format!("{kinds:04b} from {recovery_point}: {what}")));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
