//! A corrupt batch is reported with the offsets that it covered and the offset where consumers can resume.

use serde_json::json;
use test_support::fixture::{BATCH, Tree};

use super::{corrupt, crashed_broker, damage, run_on};

#[test]
fn every_command_gives_the_offsets_in_json() {
    let tree = Tree::t4_unflushed();
    corrupt(&tree, 1500);
    for command in ["scan", "verify", "recover", "preflight"] {
        let ran = run_on(&tree, &[command, "--json"]).exits(3);
        assert_eq!(damage(&ran), [json!([1500, 1509, 1510])], "{command}");
    }
}

#[test]
#[ignore = "slow"]
fn every_command_gives_the_offsets_in_text_and_never_zero_records() {
    let broker = crashed_broker();
    for command in ["scan", "verify", "recover", "preflight"] {
        let out = broker.run(&[command]).exits(3).out;
        for text in ["offsets 333 to 334", "resume at offset 335", "batch at offset 247 ("] {
            assert!(out.contains(text), "{command}: {text}\n{out}");
        }
        assert!(!out.contains(" 0 records"), "{command}\n{out}");
    }
}

#[test]
fn after_the_last_batch_of_a_closed_segment_consumers_resume_in_the_next() {
    let tree = Tree::t4();
    corrupt(&tree, 1990);
    let ran = run_on(&tree, &["verify", "--json"]).exits(3);
    assert_eq!(damage(&ran), [json!([1990, 1999, 2000])]);
}

#[test]
fn the_last_batch_of_the_log_has_a_range_but_nowhere_to_resume() {
    let tree = Tree::t4();
    corrupt(&tree, 3990);
    let ran = run_on(&tree, &["scan", "--json"]).exits(3);
    assert_eq!(damage(&ran), [json!([3990, 3999, null])]);
    assert_eq!(ran.finding("crc_mismatch")["lost_records"], json!(null));
}

#[test]
fn a_corrupt_header_is_not_trusted_for_the_last_offset() {
    let tree = Tree::t4();
    // Byte 26 of a batch is the low byte of its last offset delta.
    tree.edit(&tree.t0(3000, "log"), |bytes| bytes[99 * BATCH + 26] ^= 64);
    let ran = run_on(&tree, &["scan", "--json"]).exits(3);
    assert_eq!(damage(&ran), [json!([3990, null, null])]);
}

#[test]
fn each_corrupt_range_of_a_segment_is_reported() {
    let tree = Tree::t4();
    for offset in [1100, 1110, 1700] {
        corrupt(&tree, offset);
    }
    let ran = run_on(&tree, &["verify", "--json"]).exits(3);
    let expected = [json!([1100, 1119, 1120]), json!([1700, 1709, 1710])];
    assert_eq!(damage(&ran), expected);
}

#[test]
fn a_corrupt_length_has_its_offsets_too() {
    let tree = Tree::t4();
    tree.edit(&tree.t0(1000, "log"), |bytes| bytes[5 * BATCH + 8] ^= 64);
    let ran = run_on(&tree, &["verify", "--json"]).exits(3);
    assert_eq!(damage(&ran), [json!([1050, 1059, 1060])]);
}

#[test]
fn a_torn_tail_is_damage_only_below_the_high_watermark() {
    let tree = Tree::t4();
    tree.edit(&tree.t0(3000, "log"), |bytes| {
        bytes.truncate(BATCH * 99 + 500);
    });
    let ran = run_on(&tree, &["scan", "--json"]).exits(3);
    assert_eq!(ran.finding("torn_tail")["damage"]["first_offset"], 3990);
    tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 3990\n");
    let ran = run_on(&tree, &["scan", "--json"]).exits(3);
    assert_eq!(ran.finding("torn_tail").get("damage"), None);
}

#[test]
fn the_verdict_names_records_that_are_lost_already_beside_those_that_kafka_would_delete() {
    let tree = Tree::t4_unflushed();
    corrupt(&tree, 1500);
    tree.add_partition("d1", "short-0", 1);
    let high_watermarks = "0\n2\nt 0 4000\nshort 0 1060\n";
    tree.write("d1/replication-offset-checkpoint", high_watermarks);
    let out = run_on(&tree, &["preflight"]).exits(3).out;
    let verdict = out.lines().next().unwrap();
    for text in ["Kafka would delete 2,500 records", "This broker has lost at least 60 records of short-0."] {
        assert!(verdict.contains(text), "{out}");
    }
}
