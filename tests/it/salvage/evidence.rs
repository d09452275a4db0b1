//! Batches with a valid checksum that the other files do not confirm. `tests/judge` has the random cases.

use std::fs;

use serde_json::json;
use test_support::apply::contents;
use test_support::fixture::{BATCH, BatchSpec, Tree, segment};

use super::{krescue, ranges, read, salvage};

/// Returns `T4` with a sector of another log in its second segment. Two of its batches are whole, and their offsets fit.
fn with_foreign_sector() -> Tree {
    let tree = Tree::t4();
    let batch = |base| {
        let mut spec = BatchSpec::new(base);
        spec.timestamp += 77_777;
        spec.encode()
    };
    let theirs: Vec<u8> = (1000..2000).step_by(10).flat_map(batch).collect();
    tree.edit(&tree.t0(1000, "log"), |bytes| {
        bytes[8192..12_288].copy_from_slice(&theirs[8292..12_388]);
    });
    tree
}

#[test]
fn a_sector_that_the_indexes_contradict_is_dropped() {
    let tree = with_foreign_sector();
    let ran = salvage(&tree, &["--no-other-copy"]).exits(3);
    assert_eq!(ranges(&ran, "lost_offsets")[0][0][0], 1070);
    assert!(read(&tree, 1000).ends_with(&segment(1000)[11 * BATCH..]));
    assert!(read(&tree, 1000).len() < 97 * BATCH);
}

#[test]
fn a_sector_that_no_file_describes_needs_a_donor_or_a_decision() {
    for choice in [&["--from", "d2"][..], &["--drop-ambiguous", "--no-other-copy"]] {
        let tree = with_foreign_sector();
        tree.add_partition("d2", "t-0", 4);
        // The first entry ties the batches before the sector to this log.
        tree.edit(&tree.t0(1000, "index"), |bytes| bytes.truncate(8));
        fs::remove_file(tree.t0(1000, "timeindex")).unwrap();
        let before = contents(&tree.path("d1"));
        let ran = salvage(&tree, &["--no-other-copy"]).exits(4);
        assert!(ran.err.contains("offsets 1080 to 1099"), "{}", ran.err);
        assert!(ran.err.contains("--drop-ambiguous"), "{}", ran.err);
        assert!(contents(&tree.path("d1")) == before);
        let exported = krescue(&tree, &["export", "t-0"]).exits(3);
        assert_eq!(exported.lines().len(), 4000 - 40);

        let has_donor = choice[0] == "--from";
        salvage(&tree, choice).exits(if has_donor { 0 } else { 3 });
        assert_eq!(read(&tree, 1000) == segment(1000), has_donor);
    }
}

#[test]
fn batches_at_the_base_offset_of_their_segment_need_no_decision() {
    let tree = Tree::t4();
    tree.edit(&tree.t0(1000, "log"), |bytes| bytes[3 * BATCH..][..100].fill(0));
    assert_eq!(krescue(&tree, &["export", "t-0"]).exits(3).lines().len(), 3990);
    let ran = salvage(&tree, &["--no-other-copy"]).exits(3);
    assert_eq!(ranges(&ran, "lost_offsets"), json!([[[1030, 1039]]]));
}

#[test]
fn a_batch_whose_base_offset_cannot_be_corrected_needs_a_decision() {
    for wiped in [49, 51] {
        let tree = Tree::t4();
        tree.edit(&tree.t0(1000, "log"), |bytes| {
            bytes[50 * BATCH..][..8].copy_from_slice(&7_i64.to_be_bytes());
            bytes[wiped * BATCH..][..BATCH].fill(0);
        });
        let ran = salvage(&tree, &["--no-other-copy"]).exits(4);
        assert!(ran.err.contains("base offset 7 "), "{}", ran.err);
        let exported = krescue(&tree, &["export", "t-0", "--keep-ambiguous"]).exits(3);
        assert_eq!(exported.lines().len(), 3990);
        salvage(&tree, &["--no-other-copy", "--drop-ambiguous"]).exits(3);
    }
}

#[test]
fn the_next_step_keeps_ambiguous_batches_and_export_prints_them_on_request() {
    let home = tempfile::tempdir().unwrap();
    let broker = krescue::demo::write_crashed(home.path()).unwrap();
    let global = ["--config", broker.config.to_str().unwrap(), "--kafka-version", "4.4.0"];
    let run = |words: &[&[&str]]| test_support::program::run(home.path(), &words.concat());
    let path = home.path().join("data2/orders-0/00000000000000000198.log");
    let mut bytes = fs::read(&path).unwrap();
    let mut starts = vec![0];
    for number in 0..3 {
        let at = starts[number];
        starts.push(at + 12 + u32::from_be_bytes(bytes[at + 8..at + 12].try_into().unwrap()) as usize);
    }
    // No index is left to tie the batch between two wiped headers to this log.
    let island = bytes[starts[2]..starts[3]].to_vec();
    for at in [starts[1], starts[3]] {
        bytes[at..at + 61].fill(0);
    }
    fs::write(&path, bytes).unwrap();
    for index in ["index", "timeindex"] {
        fs::remove_file(path.with_extension(index)).unwrap();
    }
    let offset = i64::from_be_bytes(island[..8].try_into().unwrap());
    let is_exported = |options: &[&str]| {
        let lines = run(&[&global, &["export", "orders-0", "--isolation-level=read_uncommitted"], options]).lines();
        lines.iter().any(|line| line["offset"] == offset)
    };
    assert!(!is_exported(&[]) && is_exported(&["--keep-ambiguous"]));

    let checked = run(&[&global, &["preflight", "--json"]]).summary();
    let next = checked["next_command"].as_array().unwrap();
    let next: Vec<_> = next.iter().map(|word| word.as_str().unwrap()).collect();
    assert!(next.ends_with(&["orders-0", "--keep-ambiguous"]), "{next:?}");
    run(&[&next, &super::APPLY]).exits(3);
    assert!(is_exported(&[]));
}

#[test]
fn verify_reports_a_magic_that_only_consumers_reject_and_salvage_corrects_it() {
    let tree = Tree::t4();
    tree.edit(&tree.t0(1000, "log"), |bytes| bytes[5 * BATCH + 16] = 10);
    let finding = krescue(&tree, &["verify"]).exits(3).finding("crc_mismatch");
    assert_eq!(finding["offset"], 1050);
    assert_eq!(ranges(&salvage(&tree, &[]).exits(0), "repair"), json!(["correct"]));
    krescue(&tree, &["verify"]).exits(0);
}

#[test]
fn verify_names_a_log_dir_that_it_cannot_read() {
    let tree = Tree::t4();
    let words = ["--log-dirs", "d1,gone", "--kafka-version", "4.4.0", "verify", "--json"];
    let ran = test_support::program::run(&tree.path("."), &words).exits(3);
    assert!(ran.finding("log_dir").to_string().contains("gone"));
}

#[test]
fn valid_messages_of_an_old_format_after_a_damaged_one_are_exported_and_kept() {
    let message = |offset: i64| {
        let body = [&[1, 0][..], &[0; 8], &[255; 4], &[0, 0, 0, 3], b"old"].concat();
        let size = i32::try_from(body.len() + 4).unwrap();
        [&offset.to_be_bytes()[..], &size.to_be_bytes(), &crc32fast::hash(&body).to_be_bytes(), &body].concat()
    };
    for damaged in [0..1, 5..7] {
        let tree = Tree::t4();
        let mut bytes: Vec<u8> = (0..1000).flat_map(message).collect();
        let size = message(0).len();
        bytes[damaged.start * size..damaged.end * size].fill(0xee);
        fs::write(tree.t0(0, "log"), &bytes).unwrap();
        let exported = krescue(&tree, &["export", "t-0"]).exits(3);
        assert_eq!(exported.lines().len(), 4000 - damaged.len());
        salvage(&tree, &["--no-other-copy"]).exits(4);
        assert!(read(&tree, 0) == bytes);
    }
}

#[test]
fn a_log_start_offset_between_two_epochs_is_no_alarm() {
    let tree = Tree::t4();
    fs::remove_dir_all(tree.path("d1/t-0")).unwrap();
    tree.add_partition("d1", "t-0", 0);
    let mut later = BatchSpec::new(40).encode();
    later[15] = 2;
    fs::write(tree.t0(0, "log"), [BatchSpec::new(0).encode(), later].concat()).unwrap();
    for index in ["index", "timeindex"] {
        fs::write(tree.t0(0, index), "").unwrap();
    }
    tree.write("d1/t-0/leader-epoch-checkpoint", "0\n1\n2 30\n");
    for (file, offset) in [("log-start", 30), ("recovery-point", 50), ("replication", 50), ("cleaner", 50)] {
        tree.write(&format!("d1/{file}-offset-checkpoint"), format!("0\n1\nt 0 {offset}\n"));
    }
    tree.write("d1/.kafka_cleanshutdown", "");
    krescue(&tree, &["verify"]).exits(0);
}
