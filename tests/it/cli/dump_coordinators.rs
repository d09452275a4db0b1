//! `dump --records` on each kind of record that Kafka's classes write to its coordinators' topics.

use std::fs;

use serde_json::{Map, Value};
use test_support::program::{RunOutput, run};

const GOLDEN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/coordinators");

fn dump(partition: &str, options: &[&str]) -> RunOutput {
    let home = tempfile::tempdir().unwrap();
    let file = format!("{GOLDEN}/{partition}/00000000000000000000.log");
    run(home.path(), &[&["dump", &file, "--records"], options].concat()).exits(0)
}

#[test]
fn json_has_the_fields_that_kafka_encoded_and_keeps_the_bytes() {
    for partition in ["__consumer_offsets-0", "__transaction_state-0"] {
        let mut records = dump(partition, &["--json"]).lines();
        records.retain(|line| line["kind"] == "record");
        let expected = fs::read_to_string(format!("{GOLDEN}/{partition}/fields.jsonl")).unwrap();
        assert_eq!(records.len(), expected.lines().count());
        for (record, line) in records.iter().zip(expected.lines()) {
            for (name, value) in serde_json::from_str::<Map<String, Value>>(line).unwrap() {
                assert_eq!(record[&name], value, "{name} of {record}");
            }
            for names in [["key", "key_hex"], ["value", "value_hex"]] {
                assert!(names.iter().any(|name| record.get(name).is_some()), "{record}");
            }
        }
    }
}

#[test]
fn text_has_bytes_only_for_a_value_that_is_not_decoded() {
    let text = dump("__transaction_state-0", &[]).out;
    assert!(text.contains("partitions [orders-0,orders-7,audit-2]"), "{text}");
    assert!(text.contains("value_hex 0009ff"), "{text}");
    assert_eq!(text.matches("_hex").count(), 1, "{text}");
}
