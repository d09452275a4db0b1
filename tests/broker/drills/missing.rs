//! A broker lacks records, and Kafka loads its files without an error.

use std::fs;

use test_support::real_kafka::tree;

use super::copies::{krescue, shut_down, start};
use super::faults::Scene;
use super::intact::segments;
use super::judge::Unavoidable;

// Someone frees space with `rm` on the preferred leader of orders-1.
drill!(removed_oldest_segments, Three, Loss, [dashboard_4_4_0], |scene| {
    scene.cluster.start();
    shut_down(scene, 2);
    remove_oldest_segments(scene, "orders-1");

    // Without the metadata log, only the controller can name the other brokers.
    let metadata = scene.cluster.node(2).metadata_log();
    let aside = scene.cluster.folder.join("metadata");
    fs::rename(&metadata, &aside).unwrap();
    let answer = krescue(&mut scene.cluster, &["preflight"]);
    let found = answer.lines.iter().find(|line| line["code"] == "segment_missing");
    assert_eq!(found.unwrap()["severity"], "loss");
    fs::rename(aside, metadata).unwrap();
});

/// Removes two segments of a `partition` that the stopped broker 2 will lead again.
pub(super) fn remove_oldest_segments(scene: &mut Scene, partition: &str) {
    let dir = scene.cluster.node(2).partition_dir(partition).unwrap();
    for segment in &segments(&dir)[..2] {
        for extension in ["log", "index", "timeindex"] {
            fs::remove_file(segment.with_extension(extension)).unwrap();
        }
    }
    scene.faults.push(format!("node 2: two segments of {partition} are removed"));
    scene.rebalances_leaders = true;
}

// The whole host of broker 2 goes back to before its last run, so only the cluster knows of that run.
drill!(restored_snapshot, Three, Gap, [], |scene| {
    scene.cluster.start();
    shut_down(scene, 2);
    let host = scene.cluster.node(2).folder.clone();
    let snapshot = scene.cluster.folder.join("snapshot");
    tree::copy(&host, &snapshot);
    start(scene, 2);
    scene.cluster.wait_until_healthy().unwrap();
    scene.write("orders audit");
    scene.cluster.client().run("commit shipping 100 with-epoch orders audit");
    scene.cluster.client().run("stop");
    shut_down(scene, 2);
    fs::remove_dir_all(&host).unwrap();
    fs::rename(snapshot, host).unwrap();
    scene.faults.push("node 2: restored from a snapshot".to_owned());

    // A recovery removes the marker with the broker epoch, or leaves an empty one.
    for more in [&[][..], &["--hand-over", "clean"]] {
        krescue(&mut scene.cluster, &[&["recover", "--apply", "--yes-to-all"], more].concat());
        let lines = krescue(&mut scene.cluster, &["preflight"]).lines;
        assert_eq!(lines.last().unwrap()["verdict"], "do_not_start", "{lines:?}");
    }
});

// Whichever broker the controller fences last leads. If that is broker 2, its empty logs empty the others.
drill!(@tests removed_dirs_while_all_are_down, Three, Loss, [commands_4_4_0, commands_3_9_1], |scene| {
    scene.cluster.start();
    scene.write("orders");
    scene.kill(&[1, 2, 3, 4]);
    scene.remove_dirs(2, "orders");
    scene.rebalances_leaders = true;
    scene.unavoidable = Unavoidable::Nothing;
});

// A follower never fills a gap, so consumers skip these records whenever broker 2 leads.
drill!(emptied_segments, Three, Loss, [], |scene| {
    scene.crash();
    scene.empty_inner_segments(3, "orders");
    scene.rebalances_leaders = true;
    scene.unavoidable = Unavoidable::Nothing;
});
