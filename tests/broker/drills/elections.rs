//! Elections after the last in-sync replica is lost for good.

use std::fs;
use std::process::Command;

use test_support::real_kafka::krescue::Answer;

use super::cluster::Shape;
use super::faults::Scene;
use super::harness::{Drill, Harm};
use super::intact::{HIGH_WATERMARKS, segments};
use super::judge::Check;
use super::operator::{Operator, binary};

/// The size of a transaction marker's batch, and the position and the bit that mark it as one.
const MARKER_BYTES: usize = 78;
const ATTRIBUTES: usize = 22;
const CONTROL: u8 = 0x20;

// Broker 2 has the best logs and is running, but advertises a closed port. It could still follow a worse leader.
// No consumer can read that cluster, so there is no run without krescue.
drill!(@tests unreachable_replica, Three, Outage, [commands_4_4_0, commands_3_9_1], |scene| {
    scene.shrink_isr_to_broker_3();
    start_without_broker_3(scene, &["advertised.listeners=PLAINTEXT://127.0.0.1:9192"]);
    scene.on_advice(&["no_leader"], |scene| {
        let refused = elect(scene, &["--apply", "--yes-to-all"]);
        assert_eq!(refused.exit, 4, "{}", refused.text);
        let named = elect(scene, &["orders-0", "--broker", "1"]);
        assert_eq!(named.lines[0]["elections"][0]["unanswered"][0], 2, "{}", named.text);
        scene.cluster.node(2).stop(nix::sys::signal::Signal::SIGTERM);
    });
});

drill!(cut_transaction, Three, Outage, [], |scene| {
    let first = lose_abort_marker(scene);
    let plan = elect(scene, &["payments-0,payments-1"]);
    let entries = &plan.lines.last().unwrap()["loss_account"]["entries"];
    let open = [0, 1].map(|index| entries[index]["open_transaction"].as_i64());
    assert_eq!(open, [Some(first), None], "{}", plan.text);
});

/// Without an abort, the producer's next commit makes the aborted records visible.
#[test]
fn unclean_election_changes_the_cut_transaction() {
    let drill = Drill { module: module_path!(), shape: Shape::Three, harm: Harm::Outage, fault: cut_transaction };
    let name = "unclean_election_changes_the_cut_transaction";
    drill.run(name, Operator::Unclean, "3.9.1", |report| {
        assert_eq!(report.judgement.failures.checks(), [Check::NothingIsInvented]);
    });
}

/// Leaves the last marker of `payments-0` only on the lost broker. Returns the first offset of its transaction.
fn lose_abort_marker(scene: &mut Scene) -> i64 {
    scene.cluster.start();
    // The second transaction is aborted, and has five records in each partition.
    scene.cluster.client().run("write 2 0 payments");
    let marker = scene.cluster.ledger().ends()["payments-0"];
    scene.cluster.wait_until("the marker is replicated", |cluster| {
        (cluster.brokers()).all(|node| node.checkpoint(HIGH_WATERMARKS, "payments-0") > Some(marker))
    });
    // A coordinator starts the next transaction only after it has recorded the end of the last one.
    scene.cluster.client().run("write 1 0 payments-2");
    scene.kill(&[1, 2]);
    scene.cluster.wait_until_fenced();
    scene.kill(&[3]);
    for id in [1, 2] {
        let dir = scene.cluster.node(id).partition_dir("payments-0").unwrap();
        let segment = segments(&dir).pop().unwrap();
        let mut bytes = fs::read(&segment).unwrap();
        let batch = bytes.split_off(bytes.len() - MARKER_BYTES);
        assert!(batch.starts_with(&marker.to_be_bytes()) && batch[ATTRIBUTES] & CONTROL != 0);
        fs::write(segment, bytes).unwrap();
    }
    start_without_broker_3(scene, &[]);
    marker - 5
}

/// Starts broker 1, and broker 2 with `overrides`.
fn start_without_broker_3(scene: &mut Scene, overrides: &[&str]) {
    let cluster = &mut scene.cluster;
    cluster.node(3).is_gone = true;
    cluster.node(1).launch(&[]);
    cluster.node(2).launch(overrides);
    for id in [1, 2] {
        cluster.node(id).wait_until_up().unwrap();
    }
    cluster.wait_until_fenced();
}

/// Runs `elect` on the host of broker 1.
fn elect(scene: &mut Scene, arguments: &[&str]) -> Answer {
    let node = scene.cluster.node(1);
    let mut command = Command::new(binary());
    command.arg("--config").arg(node.config());
    command.arg("--state-dir").arg(node.folder.join("state"));
    command.args(["elect", "--json"]).args(arguments);
    Answer::new(&command.output().unwrap())
}
