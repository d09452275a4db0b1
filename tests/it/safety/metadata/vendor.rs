//! The metadata of Confluent Server. These logs follow its published output: no real node has written them.

use std::fs;

use test_support::apply::contents;
use test_support::metadata_log::{PAYLOAD, batch, feature, segment, topic};

use super::node::Node;

const FEATURE: &str = "confluent.metadata.version";

/// Returns an only voter whose log has these records and no others.
fn node_with(records: &[Vec<u8>], release: Option<&'static str>) -> Node {
    let mut node = Node::only_voter();
    node.release = release;
    node.remove_all_partitions();
    node.log.remove_where(|_, _| true);
    node.log.write("leader-epoch-checkpoint", "0\n1\n1 0\n");
    let batches = (0..).zip(records).flat_map(|(offset, record)| batch(offset, 1, record));
    node.log.write(&segment(0), batches.collect::<Vec<_>>());
    let _ = fs::remove_file(node.path("data1/bootstrap.checkpoint"));
    node
}

/// Returns logs with the vendor's feature, alone and with records that Apache Kafka does not know.
fn healthy_logs() -> [Vec<Vec<u8>>; 4] {
    let with = |more: &[u8]| vec![feature(FEATURE, 121), more.to_vec()];
    // The last has the record type 10000.
    [with(&topic("t", 0)), with(&topic("t", 9)), with(&feature("confluent.other", 3)), with(&[1, 0x90, 0x4e, 0, 0])]
}

#[test]
fn a_healthy_node_is_not_checked_and_can_be_backed_up() {
    for release in [Some("7.9.1-ce"), Some("3.9.1"), None] {
        for records in healthy_logs() {
            let node = node_with(&records, release);
            let ran = node.preflight();
            assert_eq!(ran.summary()["verdict"], "start_with_care", "{release:?}: {}", ran.out);
            let findings = ran.kind("finding").into_iter().filter(|finding| finding["rule"] == "metadata_log");
            assert_eq!(
                findings.map(|finding| finding["code"].clone()).collect::<Vec<_>>(),
                ["not_looked_at"],
                "{}",
                ran.out
            );
            let check = node.run(&["metadata", "check"]).out;
            assert!(check.starts_with("NOT CHECKED") && !check.contains("krescue metadata"), "{check}");
            assert!(!node.run(&["status"]).out.contains("DO NOT START"));

            node.run(&["metadata", "backup", "--to", "backups"]).exits(0);
            assert_eq!(fs::read_dir(node.path("backups")).unwrap().count(), 1);
        }
    }
}

#[test]
fn its_log_is_never_repaired() {
    let records = [feature(FEATURE, 121), feature("confluent.other", 3), topic("t", 0)];
    let faults: [fn(&Node); 3] = [
        |_| {},
        |node| node.log.write("quorum-state", "{"),
        |node| node.log.flip(&segment(0), batch(0, 1, &feature(FEATURE, 121)).len() + PAYLOAD, 1),
    ];
    for (number, fault) in faults.into_iter().enumerate() {
        let node = node_with(&records, Some("7.9.1-ce"));
        fault(&node);
        let ran = node.preflight();
        assert_eq!(ran.summary()["verdict"] == "do_not_start", number > 0, "{}", ran.out);
        assert!(!ran.out.contains("metadata repair") && !ran.out.contains("metadata rebuild"), "{}", ran.out);
        let before = contents(&node.path("data1"));
        for repair in ["repair", "rebuild", "quorum"] {
            let ran = node.run(&["metadata", repair, "--apply", "--yes-to-all"]).exits(4);
            assert!(ran.err.contains("Confluent Server"), "{repair}: {}", ran.err);
        }
        assert!(contents(&node.path("data1")) == before);
    }
}
