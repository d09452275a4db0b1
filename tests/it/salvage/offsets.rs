//! Offsets that are missing or contradict each other although no checksum fails.

use std::fs;

use serde_json::json;
use test_support::apply::contents;
use test_support::fixture::{BATCH, Tree, segment};

use super::{krescue, ranges, read, salvage};

fn remove_segment(tree: &Tree, base: i64) {
    for suffix in ["log", "index", "timeindex"] {
        fs::remove_file(tree.t0(base, suffix)).unwrap();
    }
}

#[test]
fn a_segment_that_ends_early_or_is_deleted_is_a_loss() {
    let truncated = Tree::t4();
    let deleted = Tree::t4();
    truncated.edit(&truncated.t0(1000, "log"), |bytes| bytes.truncate(40 * BATCH));
    remove_segment(&deleted, 1000);
    for (tree, first) in [(truncated, 1400), (deleted, 1000)] {
        let ran = salvage(&tree, &["--no-other-copy"]).exits(3);
        assert_eq!(ranges(&ran, "lost_offsets"), json!([[[first, 1999]]]));
        let again = salvage(&tree, &["--no-other-copy"]).exits(0);
        assert_eq!(ranges(&again, "repair"), json!([]));
    }
}

#[test]
fn the_only_copy_does_not_give_out_checkpointed_offsets_again() {
    let tree = Tree::t4();
    tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 4000\n");
    tree.edit(&tree.t0(3000, "log"), |bytes| bytes.truncate(90 * BATCH));
    let ran = salvage(&tree, &["--no-other-copy"]).exits(3);
    assert_eq!(ranges(&ran, "lost_offsets"), json!([[[3900, 3999]]]));
    assert_eq!(read(&tree, 3000)[90 * BATCH..][..8], 3999_i64.to_be_bytes());
}

#[test]
fn intact_batches_are_not_dropped_for_neighbors_that_agree_on_a_wrong_offset() {
    let tree = Tree::t4();
    let mut bytes = segment(1000);
    for (batch, offset) in [(10, 1300_i64), (11, 1310)] {
        bytes[batch * BATCH..][..8].copy_from_slice(&offset.to_be_bytes());
    }
    fs::write(tree.t0(1000, "log"), bytes).unwrap();
    let before = contents(&tree.path("d1"));
    let ran = salvage(&tree, &["--no-other-copy"]).exits(4);
    assert!(ran.err.contains("overlap"), "{}", ran.err);
    assert!(contents(&tree.path("d1")) == before);
}

#[test]
fn export_reports_a_deleted_segment_after_a_salvaged_gap() {
    let tree = Tree::t4();
    tree.edit(&tree.t0(0, "log"), |bytes| bytes[8192..12_288].fill(0));
    salvage(&tree, &["--no-other-copy"]).exits(3);
    krescue(&tree, &["export", "t-0"]).exits(0);
    remove_segment(&tree, 2000);
    krescue(&tree, &["export", "t-0"]).exits(3);
}

#[test]
fn records_that_are_gone_are_never_a_success() {
    for (bases, has_checkpoints) in [
        (&[0][..], true),
        (&[3000], true),
        (&[3000], false),
        (&[0, 1000, 2000, 3000], true),
        (&[0, 1000, 2000, 3000], false),
    ] {
        let tree = Tree::t4_unflushed();
        for base in bases {
            fs::remove_file(tree.t0(*base, "log")).unwrap();
        }
        if !has_checkpoints {
            tree.write("d1/replication-offset-checkpoint", "0\n0\n");
        }
        krescue(&tree, &["export", "t-0"]).exits(3);
        krescue(&tree, &["salvage", "t-0"]).exits(3);
        salvage(&tree, &[]).exits(3).finding("segment_missing");
    }
}
