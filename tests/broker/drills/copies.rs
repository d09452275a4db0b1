//! An operator frees space on a stopped follower, whose leader has a smaller log.

use std::fs;
use std::process::{Command, Stdio};

use nix::sys::signal::Signal;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::krescue::Answer;

use super::cluster::Cluster;
use super::faults::Scene;
use super::judge::Unavoidable;
use super::operator::{binary, options};

// After an unclean election, broker 1 has other records at the offsets of broker 2, and more of them.
drill!(diverged_follower, Three, Loss, [], |scene| {
    scene.cluster.start();
    scene.cluster.client().run("create refunds 2,1");
    scene.cluster.client().run("write 4 0 refunds");
    shut_down(scene, 1);
    scene.cluster.client().run("write 150 0 refunds");
    shut_down(scene, 2);
    start(scene, 1);
    let cluster = &mut scene.cluster;
    admin(cluster).run("elect-unclean refunds 0");
    let acknowledged = |cluster: &mut Cluster| cluster.client().run("acknowledged").parse::<u32>().unwrap();
    let before = acknowledged(cluster);
    cluster.client().run("stop");
    cluster.client().run("load 16 refunds");
    cluster.wait_until("the leader has more offsets", |cluster| acknowledged(cluster) > before + 750);
    cluster.client().run("stop");
    let bytes = size(cluster, 2, "refunds-0");
    assert!(size(cluster, 1, "refunds-0") < bytes);

    drop_replicas(cluster, "refunds-0");
    assert_eq!(size(cluster, 2, "refunds-0"), bytes);
    let shown = krescue(cluster, &["truncate", "refunds-0", "--to-offset", "20"]);
    let entry = &shown.lines.last().unwrap()["loss_account"]["entries"][0];
    assert_eq!(entry["other_copies"], "none", "{entry}");
    scene.unavoidable = Unavoidable::Overwritten;
});

// Broker 2 is an eligible leader replica on Kafka 4.x. It is emptied, and returns while the leader is down.
drill!(emptied_eligible_replica, Three, Nothing, [], |scene| {
    scene.cluster.start();
    let mut admin = admin(&mut scene.cluster);
    admin.run("set topic profiles min.insync.replicas 2");
    admin.run("set topic profiles min.compaction.lag.ms 3600000");
    admin.run("set topic profiles min.cleanable.dirty.ratio 0.01");
    shut_down(scene, 3);
    scene.write("profiles");
    shut_down(scene, 2);
    admin.run("set topic profiles min.compaction.lag.ms 0");
    drop(admin);
    let cluster = &mut scene.cluster;
    cluster.wait_until("the leader has compacted its log", |cluster| {
        size(cluster, 1, "profiles-0") + 4096 < size(cluster, 2, "profiles-0")
    });
    drop_replicas(cluster, "profiles-0");
    assert_eq!(size(cluster, 2, "profiles-0"), 0);
    cluster.client().run("stop");
    cluster.node(1).stop(Signal::SIGTERM);
    start(scene, 2);
});

pub(super) fn shut_down(scene: &mut Scene, id: u32) {
    scene.cluster.node(id).stop(Signal::SIGTERM);
    scene.cluster.wait_until_fenced();
    scene.faults.push(format!("node {id}: SIGTERM"));
}

pub(super) fn start(scene: &mut Scene, id: u32) {
    let node = scene.cluster.node(id);
    node.launch(&[]);
    node.wait_until_up().unwrap();
}

fn admin(cluster: &mut Cluster) -> Admin {
    let address = cluster.node(1).address();
    Admin::start(&cluster.kafka, &address)
}

/// Returns the bytes in the segments of a replica. The cleaner may delete one at any time.
fn size(cluster: &mut Cluster, id: u32, partition: &str) -> u64 {
    let files = fs::read_dir(cluster.node(id).partition_dir(partition).unwrap()).unwrap();
    let files = files.map(|entry| entry.unwrap().path());
    let segments = files.filter(|path| path.extension().is_some_and(|extension| extension == "log"));
    segments.filter_map(|path| Some(path.metadata().ok()?.len())).sum()
}

/// Frees all that krescue calls lossless on the volume of broker 2's `partition`.
fn drop_replicas(cluster: &mut Cluster, partition: &str) {
    let dir = cluster.node(2).partition_dir(partition).unwrap();
    let line = "cleanup --free 1GiB --also replicas --lossless --quarantine none --apply --yes-to-all --on";
    let words = line.split(' ').chain(dir.parent().unwrap().to_str());
    krescue(cluster, &words.collect::<Vec<_>>());
}

/// Runs krescue on the host of broker 2.
pub(super) fn krescue(cluster: &mut Cluster, words: &[&str]) -> Answer {
    krescue_on(cluster, 2, words)
}

pub(super) fn krescue_on(cluster: &mut Cluster, id: u32, words: &[&str]) -> Answer {
    let mut command = Command::new(binary());
    command.args(options(cluster, id)).args(words).arg("--json");
    let answer = Answer::new(&command.stdin(Stdio::null()).output().unwrap());
    assert!(matches!(answer.exit, 0 | 3), "{}", answer.text);
    eprintln!("$ krescue {}\n{}", words.join(" "), answer.lines.last().unwrap());
    answer
}
