//! The runbook for a damaged or lost metadata log.

use std::fs;

use super::runbook::Runbook;
use crate::metadata::node::Node;

#[test]
fn the_controller_will_not_start_or_all_topics_are_gone() {
    let node = Node::new();
    let log = node.path("data1/__cluster_metadata-0");
    let mut book = Runbook::open("metadata-lost", node.root());
    book.export("KRESCUE_CONFIG", "server.properties");
    book.export("KRESCUE_KAFKA_VERSION", "4.4.0");

    book.replace("/var/backups/krescue", "backups");
    let saved = book.json("metadata backup --to").exits(0).kind("metadata_backup");
    book.replace("/tmp/metadata.backup", saved[0]["file"].as_str().unwrap());

    fs::write(log.join("quorum-state"), "").unwrap();
    let check = book.json("metadata check").exits(3);
    assert_eq!(check.kind("metadata_log")[0]["startup"], "exits");
    book.json("metadata repair").exits(3);
    book.text("metadata repair --apply").exits(0);

    let other = Node::new().into_second_broker();
    book.replace("/tmp/copy", other.path("data1").to_str().unwrap());
    fs::remove_dir_all(&log).unwrap();
    book.text("--from").exits(0);

    fs::remove_dir_all(&log).unwrap();
    book.json("--verify").exits(0);
    book.json("rebuild --backup").exits(3);
    book.text("rebuild --backup").exits(0);

    fs::remove_dir_all(&log).unwrap();
    fs::remove_dir_all(node.path("backups")).unwrap();
    node.make_stray("data1/orders-0");
    book.json("metadata rebuild").exits(3);
    book.text("metadata rebuild --apply").exits(0);
    assert!(node.path("data1/orders-0").exists());
    let ready = book.json("preflight").exits(3);
    assert_eq!(ready.summary()["verdict"], "start_with_care");
    let warnings = ready.kind("finding").into_iter().filter(|finding| finding["severity"] != "routine");
    assert_eq!(warnings.map(|warning| warning["code"].clone()).collect::<Vec<_>>(), ["retention_suspended"]);
    assert_eq!(book.json("metadata show").kind("metadata_partition").len(), 33);

    book.text("metadata export").exits(0);
    assert!(fs::read_to_string(node.path("node-2.json")).unwrap().contains("metadata_facts"));
    for needs_three_nodes in ["rebuild --facts", "quorum --facts"] {
        book.leave_to_broker_tests(needs_three_nodes);
    }
    book.finish();
}
