//! The repairs without a donor, the refusals, and the commands that offer a salvage.

use std::fs;

use krescue::demo::{DemoTree, write_crashed};
use krescue::testing::demo::write_broker;
use serde_json::json;
use test_support::apply::contents;
use test_support::fixture::{BATCH, BatchSpec, Tree, indexes, segment};
use test_support::program::{RunOutput, run};

use super::{APPLY, damaged, krescue, ranges, read, salvage};

fn on_demo(home: &std::path::Path, broker: &DemoTree, words: &[&str]) -> RunOutput {
    let version = broker.kafka_version.to_string();
    let global = ["--config", broker.config.to_str().unwrap(), "--kafka-version", &version];
    run(home, &[&global[..], words].concat())
}

#[test]
#[ignore = "slow"]
fn the_crashed_demo_loses_no_record_where_kafka_would_lose_205() {
    let home = tempfile::tempdir().unwrap();
    let broker = write_crashed(home.path()).unwrap();
    let ran = |words: &[&str]| on_demo(home.path(), &broker, words);
    for (command, offer) in [
        ("verify", "--decide payments-1=salvage"),
        ("preflight", "--decide payments-1=salvage"),
        ("recover", "--decide payments-1=salvage"),
    ] {
        let offered = ran(&[command]).exits(3);
        assert!(offered.out.contains(offer), "{command}: {}", offered.out);
        assert!(!offered.out.contains("salvage orders-2"), "a torn tail is left to recover");
    }
    let shown = ran(&["salvage", "payments-1", "--json"]).exits(3);
    assert_eq!(ranges(&shown, "corrections"), json!([[{"field": "bit", "byte": 30350, "bit": 4}]]));
    let summary = shown.summary();
    assert_eq!((&summary["class"], &summary["lost_records"]), (&json!("A"), &json!(0)));
    let hash = summary["plan"].as_str().unwrap();
    ran(&["salvage", "orders-2", "--apply", "--yes", hash]).exits(2);
    ran(&["salvage", "payments-1", "--apply", "--yes", hash]).exits(0);
    ran(&["salvage", "payments-1"]).exits(0);
    let recovered = ran(&["recover", "--json", "--apply", "--yes-to-all"]).exits(0);
    let partitions = recovered.kind("partition");
    let payments = partitions.iter().find(|partition| partition["dir_name"] == "payments-1").unwrap();
    assert_eq!(payments["log_end_offset"], 540);
}

#[test]
#[ignore = "slow"]
fn a_recovery_with_a_salvage_makes_the_demo_safe_to_start() {
    let home = tempfile::tempdir().unwrap();
    let broker = write_broker(home.path()).unwrap();
    let ran = |words: &[&str]| on_demo(home.path(), &broker, words);
    ran(&["verify"]).exits(3);
    let words = ["recover", "--decide", "payments-1=salvage", "--json"];
    let recovered = ran(&[&words[..], &APPLY[..]].concat()).exits(0);
    assert_eq!(ranges(&recovered, "repair"), json!(["correct"]));
    assert_eq!(recovered.summary()["lost_records"], 0);
    assert_eq!(ran(&["preflight", "--json"]).summary()["verdict"], "safe_to_start");
}

#[test]
fn each_header_field_is_corrected_below_the_recovery_point() {
    let tree = Tree::t4();
    let before = contents(&tree.path("d1"));
    tree.edit(&tree.t0(1000, "log"), |bytes| {
        for (batch, byte) in [(9, 6), (20, 10), (30, 15), (40, 16)] {
            bytes[BATCH * batch + byte] ^= 4;
        }
    });
    let ran = salvage(&tree, &[]).exits(0);
    let fields: Vec<_> = ran.kind("range").iter().map(|range| range["corrections"][0]["field"].clone()).collect();
    assert_eq!(fields, ["base_offset", "length", "leader_epoch", "magic"]);
    assert!(contents(&tree.path("d1")) == before);
}

#[test]
fn an_epoch_that_a_startup_took_from_a_corrupt_header_leaves_the_checkpoint() {
    let tree = Tree::t4();
    tree.edit(&tree.t0(1000, "log"), |bytes| bytes[BATCH * 9 + 15] ^= 64);
    tree.write("d1/t-0/leader-epoch-checkpoint", "0\n2\n0 0\n64 1090\n");
    salvage(&tree, &[]).exits(0);
    assert!(read(&tree, 1000) == segment(1000));
    assert_eq!(fs::read_to_string(tree.path("d1/t-0/leader-epoch-checkpoint")).unwrap(), "0\n1\n0 0\n");
}

#[test]
fn records_are_dropped_only_if_no_other_replica_has_them() {
    let tree = Tree::t4();
    tree.edit(&tree.t0(1000, "log"), |bytes| bytes[8192..12_288].fill(0));
    let before = contents(&tree.path("d1"));
    let refused = salvage(&tree, &[]).exits(4);
    assert!(refused.err.contains("1070 to 1109") && refused.err.contains("--no-other-copy"), "{}", refused.err);
    assert!(contents(&tree.path("d1")) == before);

    let dropped = salvage(&tree, &["--no-other-copy"]).exits(3);
    assert_eq!(ranges(&dropped, "lost_offsets"), json!([[[1070, 1109]]]));
    assert_eq!(dropped.summary()["class"], "C");
    let old = segment(1000);
    let new = read(&tree, 1000);
    let (kept, rest) = new.split_at(7 * BATCH);
    assert!(kept == &old[..7 * BATCH] && rest[61..] == old[11 * BATCH..]);
    assert_eq!(rest[..12], [&1109_i64.to_be_bytes()[..], &[0, 0, 0, 49]].concat());
    assert_eq!(rest[35..43], old[6 * BATCH + 35..6 * BATCH + 43], "the previous largest timestamp");
    assert_ne!(fs::read(tree.t0(1000, "index")).unwrap(), indexes(1000).0);
    assert!(!krescue(&tree, &["verify"]).codes().iter().any(|code| code.contains("corrupt") || code.contains("crc")));
    assert!(krescue(&tree, &["audit"]).out.contains(r#""lost_offsets":[[1070,1109]]"#));

    let summary = dropped.summary();
    krescue(&tree, &[&["undo", summary["plan"].as_str().unwrap()][..], &APPLY[..]].concat()).exits(0);
    assert!(contents(&tree.path("d1")) == before);
}

#[test]
fn a_replicated_partition_names_the_brokers_that_may_have_the_records() {
    let home = tempfile::tempdir().unwrap();
    let broker = write_broker(home.path()).unwrap();
    let dir = broker.log_dirs.iter().map(|dir| dir.join("payments-1")).find(|dir| dir.exists());
    let log = dir.unwrap().join("00000000000000001531.log");
    let mut bytes = fs::read(&log).unwrap();
    bytes[4096..8192].fill(0);
    fs::write(log, bytes).unwrap();
    let refused = on_demo(home.path(), &broker, &["salvage", "payments-1", "--apply", "--yes-to-all"]).exits(4);
    for text in ["Brokers 1 and 2", "krescue truncate payments-1 --delete-from"] {
        assert!(refused.err.contains(text), "{}", refused.err);
    }
}

#[test]
fn a_lost_end_keeps_the_log_end_offset_and_a_torn_tail_stays() {
    let tree = Tree::t4();
    tree.edit(&tree.t0(3000, "log"), |bytes| bytes[BATCH * 98..].fill(0));
    tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 3980\n");
    assert_eq!(ranges(&salvage(&tree, &["--no-other-copy"]).exits(0), "repair"), json!([]));
    tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 3990\n");
    let ran = salvage(&tree, &["--no-other-copy"]).exits(3);
    assert_eq!(ranges(&ran, "lost_offsets"), json!([[[3980, 3989]]]));
    let recovery = krescue(&tree, &["recover"]);
    assert_eq!(recovery.kind("partition")[0]["log_end_offset"], 3990);
}

#[test]
fn a_bit_in_a_large_batch_needs_its_own_confirmation() {
    let tree = Tree::t4();
    let large = BatchSpec { value_len: 110_000, ..BatchSpec::new(1000) }.encode();
    let original = [&large[..], &segment(1000)[BATCH..]].concat();
    fs::write(tree.t0(1000, "log"), &original).unwrap();
    tree.edit(&tree.t0(1000, "log"), |bytes| bytes[1_000_000] ^= 2);
    assert!(salvage(&tree, &[]).exits(4).err.contains("--accept-large-correction"));
    salvage(&tree, &["--accept-large-correction"]).exits(0);
    assert!(read(&tree, 1000) == original);
}

#[test]
fn a_recovery_keeps_the_decision_open_if_the_salvage_is_refused() {
    let tree = damaged();
    let before = contents(&tree.path("d1/t-0"));
    let ran = krescue(&tree, &[&["recover", "--decide", "t-0=salvage"][..], &APPLY[..]].concat()).exits(3);
    assert_eq!(ran.kind("partition")[0]["verdict"], "ask");
    assert!(ran.finding("decision_refused")["next"].as_str().unwrap().contains("--no-other-copy"));
    assert!(contents(&tree.path("d1/t-0")) == before);
}

#[test]
fn old_formats_the_metadata_log_and_bad_options_are_refused() {
    let tree = Tree::t4();
    krescue(&tree, &["salvage", "__cluster_metadata-0"]).exits(4);
    krescue(&tree, &["salvage", "other-0"]).exits(2);
    krescue(&tree, &["salvage", "t-0", "--from", "missing"]).exits(2);
    krescue(&tree, &["salvage", "t-0", "--from", "d1/t-0"]).exits(2);
    krescue(&tree, &["salvage", "t-0", "--transaction=5=commit", "--transaction=5=abort"]).exits(2);
    // Magic 0, no attributes, a null key and a null value.
    let body = [0, 0, 255, 255, 255, 255, 255, 255, 255, 255];
    let crc = crc32fast::hash(&body).to_be_bytes();
    let message = [&[0; 11][..], &[14], &crc, &body].concat();
    fs::write(tree.t0(0, "log"), message).unwrap();
    assert!(salvage(&tree, &[]).exits(4).err.contains("0.11"));
}
