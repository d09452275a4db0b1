//! The only voter's log has lost the end in which it allocated producer ids, and looks intact.

use test_support::real_kafka::tree;

use super::cluster::{COMBINED, Cluster, Quorum};

pub(super) fn new_producer(version: &str) {
    let mut cluster = Cluster::fill(version, Quorum::Static, &[COMBINED]);
    cluster.case("only voter", "end lost with a block of producer ids", |cluster| {
        // The copy has the restart, so that only the producer id of the next write shows the loss.
        cluster.start(&[1]);
        cluster.count_records();
        let shorter = cluster.path("shorter");
        tree::copy(&cluster.log(1).0, &shorter);
        cluster.ask("more");
        cluster.count_records();
        cluster.kill(&[1]);
        assert_eq!(cluster.advice(1), "none");
        cluster.log(1).lose();
        tree::copy(&shorter, &cluster.log(1).0);

        let checked = cluster.krescue(1, 3, &["preflight"]);
        let summary = checked.lines.last().unwrap();
        assert_eq!([&summary["verdict"], &summary["next_code"]], ["do_not_start", "metadata_damaged"]);
        assert!(checked.text.contains("producer id 1000,"), "{}", checked.text);
        assert_eq!(cluster.advice(1), "merge");
        cluster.apply(1, &["repair"]);
        assert_eq!(cluster.advice(1), "none");

        // With id 1000 again, Kafka rejects these records, or drops them as duplicates.
        let count = |answer: String| answer.split_once(':').unwrap().0.parse::<u32>().unwrap();
        cluster.start(&[1]);
        let before = count(cluster.ask("read orders"));
        cluster.ask("more");
        assert_eq!((before, count(cluster.ask("read orders"))), (120, 150));
        cluster.count_records();
        cluster.prove(&[1]);
        "merge".to_owned()
    });
    cluster.finish();
}
