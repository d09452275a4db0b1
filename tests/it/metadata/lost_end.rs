//! The only voter's log looks intact, but the broker's files show that it once was longer.

use std::fs;
use std::time::{Duration, UNIX_EPOCH};

use krescue::terms::Timestamp;
use krescue::testing::format::record::NewRecord;
use krescue::testing::format::record_batch::{BatchHeader, encode_batch};
use krescue::testing::terms::ProducerId;
use serde_json::Value;
use test_support::batch::plain_header;
use test_support::fixture::set_modified;
use test_support::metadata_damage::names;

use super::node::{Node, config};

/// The time of the records that `Node::append` writes.
const LOG_TIME_MS: u64 = 1_798_263_900_000;
const AT_THE_CRASH: i64 = 300;
const A_MINUTE_LATER: i64 = 60_000;

fn image(node: &Node) -> Value {
    node.metadata(&["show"]).kind("metadata_image").remove(0)
}

/// Returns a node whose log ends at [`LOG_TIME_MS`] and has allocated the producer ids below 10,000.
fn node() -> Node {
    let node = Node::new();
    let producer_ids = [&[1, 15, 0, 0, 0, 0, 1][..], &[0; 8], &10_000_i64.to_be_bytes(), &[0]].concat();
    node.append(&[producer_ids]);
    node
}

fn write_later(node: &Node, file: &str, bytes: &[u8], lead_ms: i64) {
    fs::write(node.path(file), bytes).unwrap();
    set_modified(&node.path(file), UNIX_EPOCH + Duration::from_millis(LOG_TIME_MS.strict_add_signed(lead_ms)));
}

/// Appends a batch of one record to the partition `name`.
fn add_batch(node: &Node, name: &str, producer_id: i64, record: &NewRecord<'_>, lead_ms: i64) {
    let dir = ["data1", "data2"].map(|dir| format!("{dir}/{name}")).into_iter().find(|dir| node.path(dir).exists());
    let dir = dir.unwrap();
    let ends = node.run(&["status"]).kind("status").remove(0)["ends"].take();
    let is_it = |end: &&Value| format!("{}-{}", end["topic"].as_str().unwrap(), end["partition"]) == name;
    let offset = ends.as_array().unwrap().iter().find(is_it).unwrap()["log_end_offset"].as_i64().unwrap();
    let mut records = Vec::new();
    record.encode_into(&mut records);
    let header = BatchHeader { producer_id: ProducerId(producer_id), ..plain_header(offset, Timestamp(1), 1) };
    let last = names(&node.path(&dir)).into_iter().rfind(|name| name.split('.').next_back() == Some("log")).unwrap();
    let file = format!("{dir}/{last}");
    let bytes = [fs::read(node.path(&file)).unwrap(), encode_batch(&header, &records)].concat();
    write_later(node, &file, &bytes, lead_ms);
}

fn add_snapshot(node: &Node, producer_id: i64, lead_ms: i64) {
    let body = [&1_i32.to_be_bytes()[..], &producer_id.to_be_bytes(), &[0; 30], &[0xff; 8]].concat();
    let bytes = [&[0, 1][..], &crc32c::crc32c(&body).to_be_bytes(), &body].concat();
    write_later(node, "data1/orders-0/00000000000000900000.snapshot", &bytes, lead_ms);
}

/// Checks that the next step is a repair, and that nothing is left to repair after it.
#[track_caller]
fn repair(node: &Node) {
    let ran = node.run(&["preflight"]);
    assert_eq!(ran.finding("metadata_damaged")["severity"], "loss");
    let summary = ran.summary();
    assert_eq!([&summary["verdict"], &summary["next_code"]], ["do_not_start", "metadata_damaged"]);
    assert!(summary["next_command"].to_string().contains(r#""metadata","repair""#), "{summary}");
    node.metadata(&["backup", "--to", "backups"]).exits(4);
    node.apply(&["repair"]);
    let after = node.check();
    assert_eq!([&after["repair"], &after["startup"]], ["none", "starts"]);
}

#[test]
fn a_producer_id_that_was_never_allocated_is_skipped() {
    type Witness<'a> = &'a dyn Fn(&Node);
    let key = [&[0, 0, 0, 1][..], b"t"].concat();
    let value = [&[0, 0][..], &10_000_i64.to_be_bytes(), &[0; 27]].concat();
    let state = NewRecord { key: Some(&key), value: Some(&value), ..NewRecord::default() };
    let witnesses: [(i64, Witness<'_>); 4] = [
        (10_000, &|node| add_batch(node, "orders-0", 10_000, &NewRecord::default(), AT_THE_CRASH)),
        (10_000, &|node| add_batch(node, "__transaction_state-0", -1, &state, AT_THE_CRASH)),
        (10_999, &|node| add_snapshot(node, 10_999, AT_THE_CRASH)),
        (5_000_000_000, &|node| add_snapshot(node, 5_000_000_000, A_MINUTE_LATER)),
    ];
    for (id, add) in witnesses {
        let node = node();
        add(&node);
        repair(&node);
        assert!(image(&node)["next_producer_id"].as_i64() > Some(id + 1_000_000));
    }
}

#[test]
fn an_allocated_id_or_that_of_another_cluster_shows_no_loss() {
    for (id, lead_ms) in [(9_999, A_MINUTE_LATER), (45_000, AT_THE_CRASH), (10_000, -AT_THE_CRASH)] {
        let node = node();
        add_snapshot(&node, id, lead_ms);
        add_batch(&node, "orders-0", id, &NewRecord::default(), lead_ms);
        assert_eq!(node.check()["repair"], "none", "{id}");
    }
}

#[test]
fn a_newer_leader_epoch_is_passed() {
    let node = node();
    fs::write(node.path("data1/orders-0/leader-epoch-checkpoint"), "0\n1\n77 0\n").unwrap();
    repair(&node);
    let partitions = node.metadata(&["show"]).kind("metadata_partition");
    let orders =
        partitions.iter().find(|partition| partition["topic"] == "orders" && partition["partition"] == 0).unwrap();
    assert!(orders["leader_epoch"].as_i64() > Some(77));
}

#[test]
fn a_broker_epoch_after_the_end_is_passed() {
    let node = node();
    let end = node.check()["end_offset"].as_i64().unwrap();
    let mark = |epoch: i64| {
        let marker = format!(r#"{{"version":0,"brokerEpoch":{epoch}}}"#);
        fs::write(node.path("data2/.kafka_cleanshutdown"), marker).unwrap();
    };
    mark(end - 1);
    assert_eq!(node.check()["repair"], "none");
    mark(end);
    assert_eq!(node.check()["repair"], "merge");
    mark(50_000_000);
    repair(&node);
    assert!(node.check()["end_offset"].as_i64() > Some(50_000_000));
}

#[test]
fn zeros_in_place_of_the_end_are_a_loss_if_a_file_shows_it() {
    let node = node();
    node.log.edit(&node.log.segments().pop().unwrap(), |bytes| bytes.extend([0; 4096]));
    add_snapshot(&node, 10_000, A_MINUTE_LATER);
    assert_eq!(node.check()["startup"], "loses_metadata");
    assert_eq!(node.run(&["preflight"]).summary()["next_code"], "metadata_damaged");
}

#[test]
fn a_backup_that_has_the_lost_end_is_restored() {
    let node = node();
    let last = node.log.segments().pop().unwrap();
    let before = fs::read(node.log.0.join(&last)).unwrap();
    node.append(&[config(2, "orders", "segment.ms", Some("7777777"))]);
    node.metadata(&["backup", "--to", "backups"]).exits(0);
    node.log.write(&last, &before);
    add_snapshot(&node, 10_000, A_MINUTE_LATER);
    assert_eq!(node.check()["repair"], "rebuild");
    node.apply(&["rebuild"]);
    assert_eq!(node.configs("orders")["segment.ms"], "7777777");
}
