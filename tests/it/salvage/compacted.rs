//! Logs with gaps that this broker's cleaner did not make, and no index entry that confirms them.

use std::fs;

use test_support::fixture::{BatchSpec, Tree};

use super::{krescue, read, salvage};

/// Returns a batch of one record. Leader epoch 3 starts at offset 60.
fn batch(base: i64) -> Vec<u8> {
    let spec = BatchSpec {
        records: 1,
        timestamp: 1_700_000_000_000,
        leader_epoch: if base < 60 { 0 } else { 3 },
        ..BatchSpec::new(base)
    };
    spec.encode()
}

/// Returns a crashed broker with batches at `offsets`, and an active segment at offset 100.
fn follower(offsets: &[i64], has_cleaner_entry: bool) -> Tree {
    let tree = Tree::t4_unflushed();
    fs::remove_dir_all(tree.path("d1/t-0")).unwrap();
    tree.add_partition("d1", "t-0", 0);
    for (base, offsets) in [(0, offsets), (100, &[100])] {
        let bytes: Vec<u8> = offsets.iter().copied().flat_map(batch).collect();
        fs::write(tree.t0(base, "log"), bytes).unwrap();
    }
    let start = offsets.iter().find(|offset| **offset >= 60).map_or(100, |_| 60);
    tree.write("d1/t-0/leader-epoch-checkpoint", format!("0\n2\n0 0\n3 {start}\n"));
    tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 101\n");
    if has_cleaner_entry {
        tree.write("d1/cleaner-offset-checkpoint", "0\n1\nt 0 0\n");
    }
    tree
}

#[test]
fn a_batch_between_two_gaps_is_no_damage_and_the_gaps_are_no_loss() {
    for has_cleaner_entry in [true, false] {
        let tree = follower(&[0, 1, 3], has_cleaner_entry);
        let before = read(&tree, 0);
        assert_eq!(krescue(&tree, &["export", "t-0"]).exits(0).lines()[2]["offset"], 3);
        for command in ["preflight", "verify"] {
            let out = krescue(&tree, &[command]).out;
            let codes = ["segment_missing", "segment_dropped", "base_offset_corrupt"];
            assert!(!codes.iter().any(|code| out.contains(code)), "{out}");
        }
        salvage(&tree, &["--no-other-copy"]).exits(0);
        assert!(read(&tree, 0) == before);
    }
}

#[test]
fn a_corrected_batch_does_not_move_into_the_gap_before_it() {
    for has_cleaner_entry in [true, false] {
        let tree = follower(&[0, 1, 3, 4], has_cleaner_entry);
        let before = read(&tree, 0);
        tree.edit(&tree.t0(0, "log"), |bytes| bytes[2 * batch(0).len() + 90] ^= 1);
        salvage(&tree, &[]).exits(0);
        assert!(read(&tree, 0) == before);
    }
}

#[test]
fn no_header_is_rewritten_while_two_explanations_fit() {
    // Offset 2 became 66, or epoch 3 became 0. Offset 7 became 3, or the batch before it had offset 2.
    for (offsets, bit) in [([0, 1, 2, 70, 71], (2, 64)), ([0, 1, 3, 7, 9], (3, 4))] {
        let tree = follower(&offsets, true);
        tree.edit(&tree.t0(0, "log"), |bytes| {
            bytes[bit.0 * batch(0).len() + 7] ^= bit.1;
        });
        let before = read(&tree, 0);
        salvage(&tree, &["--no-other-copy"]).exits(4);
        assert!(read(&tree, 0) == before);
        let exported = krescue(&tree, &["export", "t-0", "--keep-ambiguous"]);
        assert_eq!(exported.lines().len(), 6);
    }
}
