//! A stale index makes no intact record count as lost.

use std::fs;

use serde_json::json;
use test_support::fixture::{BATCH, BatchSpec, Tree, indexes};
use test_support::random::Random;
use test_support::sweep;

use super::{APPLY, krescue, ranges, read, salvage};

#[track_caller]
fn assert_nothing_lost(tree: &Tree, records: usize, what: &str) {
    let before = [1000, 3000].map(|base| read(tree, base));
    let exported = krescue(tree, &["export", "t-0"]);
    assert_eq!((exported.exit, exported.lines().len()), (0, records), "{what}: {}", exported.err);
    let verified = krescue(tree, &["verify"]);
    for finding in verified.kind("finding") {
        // Kafka can refuse to load a partition because of the index.
        let is_about_index = finding["code"] == "index_corrupt" || finding["code"] == "refused";
        assert!(
            (is_about_index || finding["severity"] == "routine") && finding["lost_records"] == 0,
            "{what}: {finding}"
        );
    }
    let entries = verified.summary()["loss_account"]["entries"].clone();
    assert_eq!(entries, json!([]), "{what}");
    assert_eq!(ranges(&salvage(tree, &["--no-other-copy"]), "lost_offsets"), json!([]), "{what}");
    krescue(tree, &[&["verify", "--fix"][..], &APPLY].concat());
    krescue(tree, &["verify"]).exits(0);
    assert!([1000, 3000].map(|base| read(tree, base)) == before, "{what}");
}

/// Replaces an index with that of other batches at the same offsets, as from before a follower's truncation.
fn make_stale(tree: &Tree, base: i64, suffix: &str) {
    if suffix == "timeindex" {
        return fs::write(tree.t0(base, suffix), indexes(base - 5000).1).unwrap();
    }
    tree.edit(&tree.t0(base, suffix), |bytes| bytes.chunks_mut(8).for_each(|entry| entry[7] ^= 0x55));
}

#[test]
fn indexes_from_before_a_cleaning_lose_no_record() {
    for seed in sweep::seeds(1..41, 13) {
        let mut random = Random::new(seed);
        let tree = Tree::t4();
        let one_in = [2, 5, 20][random.below(3)];
        let kept: Vec<i64> =
            (1000..2000).step_by(10).filter(|base| *base == 1500 || random.below(one_in) == 0).collect();
        let cleaned: Vec<u8> = kept.iter().flat_map(|base| BatchSpec::new(*base).encode()).collect();
        fs::write(tree.t0(1000, "log"), cleaned).unwrap();
        tree.write("d1/cleaner-offset-checkpoint", "0\n1\nt 0 3000\n");
        if let Some(silent) = ["index", "timeindex"].get(random.below(3)) {
            fs::write(tree.t0(1000, silent), []).unwrap();
        }
        assert_nothing_lost(&tree, 3000 + 10 * kept.len(), &format!("seed {seed}"));
    }
}

#[test]
#[ignore = "slow"]
fn indexes_from_before_a_truncation_lose_no_record() {
    for (base, is_clean) in [(1000, false), (3000, false), (3000, true)] {
        for suffixes in [&["timeindex"][..], &["index"], &["index", "timeindex"]] {
            let tree = Tree::t4();
            if is_clean {
                krescue(&tree, &[&["recover", "--hand-over", "clean"][..], &APPLY].concat()).exits(0);
            }
            for suffix in suffixes {
                make_stale(&tree, base, suffix);
            }
            assert_nothing_lost(&tree, 4000, &format!("{base} {suffixes:?}, clean: {is_clean}"));
        }
    }
}

#[test]
fn beside_stale_indexes_a_damaged_batch_costs_only_its_own_records() {
    let tree = Tree::t4();
    for suffix in ["index", "timeindex"] {
        make_stale(&tree, 1000, suffix);
    }
    tree.edit(&tree.t0(1000, "log"), |bytes| bytes[50 * BATCH..][..BATCH].fill(0));
    assert_eq!(krescue(&tree, &["export", "t-0"]).exits(3).lines().len(), 3990);
    assert_eq!(ranges(&salvage(&tree, &["--no-other-copy"]), "lost_offsets"), json!([[[1500, 1509]]]));
}
