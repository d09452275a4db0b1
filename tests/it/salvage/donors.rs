//! Repairs from a copy of the partition, and copies that are not provably the same log.

use std::fs;

use serde_json::json;
use test_support::apply::contents;
use test_support::fixture::{BATCH, BatchSpec, Tree, file_name, segment};

use super::{APPLY, krescue, ranges, read, salvage};

/// Returns `T4` with zeros in batches 7 to 10 of its second segment, and an intact copy in `d2`.
fn with_donor() -> Tree {
    let tree = Tree::t4();
    tree.add_partition("d2", "t-0", 4);
    tree.edit(&tree.t0(1000, "log"), |bytes| bytes[8192..12_288].fill(0));
    tree
}

fn replace_donor_batch(tree: &Tree, number: usize, change: impl FnOnce(&mut BatchSpec)) {
    let mut spec = BatchSpec::new(1000 + i64::try_from(number).unwrap() * 10);
    change(&mut spec);
    tree.edit(&tree.path("d2/t-0").join(file_name(1000, "log")), |bytes| {
        bytes.splice(number * BATCH..(number + 1) * BATCH, spec.encode());
    });
}

#[track_caller]
fn assert_refused(tree: &Tree, why: &str) {
    let before = contents(&tree.path("d1"));
    let ran = salvage(tree, &["--from", "d2/t-0", "--no-other-copy"]).exits(4);
    assert!(ran.err.contains(why), "{}", ran.err);
    assert!(contents(&tree.path("d1")) == before);
}

#[test]
fn a_donor_with_other_segments_restores_the_original_bytes() {
    let tree = with_donor();
    tree.edit(&tree.t0(2000, "log"), |bytes| bytes.fill(0));
    let whole = [0, 1000, 2000, 3000].map(segment).concat();
    for entry in fs::read_dir(tree.path("d2/t-0")).unwrap() {
        let path = entry.unwrap().path();
        if !path.ends_with("partition.metadata") {
            fs::remove_file(path).unwrap();
        }
    }
    tree.write(&format!("d2/t-0/{}", file_name(0, "log")), &whole[..109 * BATCH]);
    tree.write(&format!("d2/t-0/{}", file_name(1090, "log")), &whole[109 * BATCH..]);
    let donor = tree.fingerprint("d2");
    let ran = salvage(&tree, &["--from", "d2"]).exits(0);
    assert_eq!(ranges(&ran, "repair"), json!(["copy", "copy"]));
    assert!(read(&tree, 1000) == segment(1000) && read(&tree, 2000) == segment(2000));
    assert_eq!(tree.fingerprint("d2"), donor);
}

#[test]
fn a_donor_of_another_topic_is_refused() {
    let tree = with_donor();
    tree.write("d2/t-0/partition.metadata", "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAg");
    assert_refused(&tree, "topic id");
}

#[test]
fn a_donor_with_another_neighbor_is_refused() {
    for neighbor in [6, 11] {
        let tree = with_donor();
        replace_donor_batch(&tree, neighbor, |batch| batch.timestamp += 1);
        assert_refused(&tree, "differs from the valid one");
    }
}

#[test]
fn a_donor_without_either_neighbor_is_refused() {
    let tree = with_donor();
    fs::remove_dir_all(tree.path("d2/t-0")).unwrap();
    tree.add_partition("d2", "t-0", 0);
    tree.write(&format!("d2/t-0/{}", file_name(1070, "log")), &segment(1000)[7 * BATCH..11 * BATCH]);
    assert_refused(&tree, "neither");
}

#[test]
fn a_donor_whose_batches_have_another_length_is_refused() {
    for (len, why) in [(99, "of valid batches"), (101, "longer")] {
        let tree = with_donor();
        replace_donor_batch(&tree, 9, |batch| batch.value_len = len);
        assert_refused(&tree, why);
    }
}

#[test]
fn a_donor_that_is_corrupt_there_too_is_refused() {
    let tree = with_donor();
    tree.edit(&tree.path("d2/t-0").join(file_name(1000, "log")), |bytes| {
        bytes[9 * BATCH + 99] ^= 1;
    });
    assert_refused(&tree, "of valid batches");
}

#[test]
fn a_donor_that_diverged_is_refused() {
    let tree = with_donor();
    tree.edit(&tree.path("d2/t-0").join(file_name(1000, "log")), |bytes| {
        (9..100).for_each(|batch| bytes[batch * BATCH + 15] = 1);
    });
    assert_refused(&tree, "leader epoch 1");
}

#[test]
fn a_donor_whose_batch_contradicts_a_surviving_header_is_refused() {
    let tree = with_donor();
    tree.edit(&tree.path("d2/t-0").join(file_name(1000, "log")), |bytes| {
        let batch = &mut bytes[7 * BATCH..8 * BATCH];
        // The header stays as it is here, and the records differ.
        batch[200] ^= 1;
        let crc = crc32c::crc32c(&batch[21..]);
        batch[17..21].copy_from_slice(&crc.to_be_bytes());
    });
    assert_refused(&tree, "compaction");
}

#[test]
fn a_donor_refills_a_truncated_segment() {
    for len in [0, 40 * BATCH, 40 * BATCH + 30, 40 * BATCH + 500] {
        let tree = with_donor();
        fs::write(tree.t0(1000, "log"), &segment(1000)[..len]).unwrap();
        let ran = salvage(&tree, &["--from", "d2"]).exits(0);
        assert_eq!(ranges(&ran, "repair"), json!(["copy"]), "{len}");
        assert!(read(&tree, 1000) == segment(1000), "{len}");
    }
}

#[test]
fn a_donor_with_damage_of_its_own_refills_nothing() {
    for (batch, why) in [(70, "lacks some"), (99, "no valid batch at offset 1990")] {
        let tree = with_donor();
        fs::write(tree.t0(1000, "log"), &segment(1000)[..40 * BATCH]).unwrap();
        tree.edit(&tree.path("d2/t-0").join(file_name(1000, "log")), |bytes| {
            bytes[batch * BATCH + 99] ^= 1;
        });
        assert_refused(&tree, why);
    }
}

#[test]
fn a_torn_tail_after_the_damage_stays_and_does_not_disprove_the_donor() {
    for tail in [vec![0xee; 100], vec![0; 5 * BATCH]] {
        let tree = with_donor();
        fs::write(tree.t0(1000, "log"), segment(1000)).unwrap();
        tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 4000\n");
        tree.edit(&tree.t0(3000, "log"), |bytes| {
            bytes[99 * BATCH + 100..].fill(0);
            bytes.extend(&tail);
        });
        salvage(&tree, &["--from", "d2"]).exits(0);
        assert!(read(&tree, 3000) == [segment(3000), tail].concat());
    }
}

#[test]
fn a_donor_refills_a_short_tail_of_a_replica() {
    let tree = Tree::t4();
    tree.add_partition("d2", "t-0", 4);
    tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 4000\n");
    tree.edit(&tree.t0(3000, "log"), |bytes| bytes.truncate(90 * BATCH));
    let ran = salvage(&tree, &["--from", "d2"]).exits(0);
    assert_eq!(ranges(&ran, "repair"), json!(["copy"]));
    assert!(read(&tree, 3000) == segment(3000));
}

#[test]
fn a_recovery_takes_a_log_dir_or_a_partition_dir_as_its_donor() {
    for (from, exit) in [("d2", 0), ("d2/t-0", 0), ("d1", 2), ("d1/t-0", 2), ("none", 2)] {
        let tree = with_donor();
        let words = ["recover", "--decide", "t-0=salvage", "--from", from];
        krescue(&tree, &[&words[..], &APPLY].concat()).exits(exit);
        assert_eq!(read(&tree, 1000) == segment(1000), exit == 0, "{from}");
    }
}
