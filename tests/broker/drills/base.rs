//! The files that every drill starts from. They are made once for each release and shape, and cached.
//!
//! | Topic | Replicas | Content |
//! |---|---|---|
//! | `orders` | All brokers | Plain records |
//! | `audit` | One, or all in a quorum of three | Plain records |
//! | `payments` | All brokers | Transactions, a third of them aborted |
//! | `profiles` | All brokers | Compacted |
//! | `archive` | All brokers | Compressed, older than Kafka's default retention, and kept for ever |
//! | `sessions` | One | Only on a single node: its oldest segments have expired |
//! | `bulk` | All brokers | Empty, with large segments, to fill a volume |
//!
//! The group `billing` has read half of `orders`, `audit` and `payments`, and `shipping` all of them.

use std::fs::{self, File};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use nix::sys::signal::Signal;
use test_support::real_kafka::kafka::{Kafka, target};
use test_support::real_kafka::tree;

use super::cluster::{CLIENT, Cluster, Shape};

/// Producer state expires after a day, so older files would behave differently.
const MAX_AGE: Duration = Duration::from_hours(12);

/// Returns a stopped cluster in the new `folder`. A single node was killed, and three brokers were shut down.
pub(super) fn restore(kafka: &Arc<Kafka>, shape: Shape, folder: &Path) -> Cluster {
    let bases = target().join("kafka/drills/bases");
    fs::create_dir_all(&bases).unwrap();
    let base = bases.join(format!("{shape:?}-{}", kafka.version));
    let lock = File::create(bases.join("lock")).unwrap();
    lock.lock().unwrap();
    let sources = [CLIENT, include_str!("base.rs"), include_str!("node.rs")].concat();
    let stamp = base.join(format!("made-{:08x}", crc32c::crc32c(sources.as_bytes())));
    let age = fs::metadata(&stamp).ok().and_then(|stat| stat.modified().ok()?.elapsed().ok());
    if age.is_none_or(|age| age > MAX_AGE) {
        let _ = fs::remove_dir_all(&base);
        make(Cluster::at(kafka, shape, &base));
        File::create(stamp).unwrap();
    }
    tree::copy(&base, folder);
    Cluster::at(kafka, shape, folder)
}

fn make(mut cluster: Cluster) {
    for node in &cluster.nodes {
        node.format();
    }
    let shape = cluster.shape;
    if shape == Shape::Quorum {
        // The last node has no controller to ask for a controlled shutdown.
        cluster.start_with(&["controlled.shutdown.enable=false"]);
    } else {
        cluster.start();
    }
    let brokers = cluster.brokers().count();
    let assign = |partitions: usize, replicas: usize| {
        let replicas_of = |first: usize| {
            let ids = (first..first + replicas).map(|slot| (slot % brokers + 1).to_string());
            ids.collect::<Vec<_>>().join(",")
        };
        (0..partitions).map(replicas_of).collect::<Vec<_>>().join("/")
    };
    let small = format!("{}=16384", cluster.kafka.segment_key());
    let kept = format!("{small} retention.ms=-1");
    let client = cluster.client();
    for (topic, partitions, replicas, settings) in [
        ("orders", 3, brokers, kept.as_str()),
        if shape == Shape::Quorum { ("audit", 3, brokers, &kept) } else { ("audit", 9, 1, &kept) },
        ("payments", 3, brokers, &kept),
        ("profiles", 2, brokers, &format!("{small} cleanup.policy=compact")),
        ("archive", 1, brokers, &kept),
        ("bulk", 2, brokers, "segment.bytes=1048576 retention.ms=-1"),
    ] {
        let replicas = assign(partitions, replicas);
        client.run(&format!("create {topic} {replicas} {settings}"));
    }
    if shape == Shape::One {
        client.run(&format!("create sessions 1 {small} retention.ms=172800000"));
        client.run("write 30 3 sessions");
        client.run("write 10 0 sessions");
    }
    client.run("write 50 0 orders audit payments profiles");
    client.run("write 20 30 archive");
    client.run("commit billing 50 with-epoch orders audit payments");
    client.run("commit shipping 100 with-epoch orders audit payments");
    client.run("stop");
    cluster.wait_until("the cleaner has run", |cluster| {
        let brokers: Vec<_> = cluster.brokers().collect();
        brokers.iter().all(|node| {
            let cleaned = |partition| node.checkpoint("cleaner-offset-checkpoint", partition);
            cleaned("profiles-0") > Some(0) && cleaned("profiles-1") > Some(0)
        })
    });
    cluster.wait_for_high_watermarks();
    for node in cluster.nodes.iter_mut().rev() {
        node.stop(match shape {
            Shape::One => Signal::SIGKILL,
            Shape::Three | Shape::Quorum => Signal::SIGTERM,
        });
    }
}
