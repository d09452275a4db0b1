//! A cluster of two brokers whose housekeeping runs every few seconds. Node 1 is also the controller.

use std::collections::BTreeMap;
use std::fs;
use std::mem::MaybeUninit;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use nix::sys::wait::{WaitPidFlag, waitpid};
use nix::unistd::Pid;
use rustix::fs::inotify::{self, CreateFlags, WatchFlags};
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::STARTUP_TIMEOUT;
use test_support::real_kafka::kafka::{JvmExtras, Kafka};

use crate::drills::cluster::{Cluster, Shape};
use crate::drills::node::{Node, Role};

const SETTINGS: &str = "\
broker.session.timeout.ms=12000
log.cleaner.backoff.ms=500
log.flush.offset.checkpoint.interval.ms=5000
log.flush.start.offset.checkpoint.interval.ms=5000
metadata.log.max.record.bytes.between.snapshots=32768
metadata.log.segment.ms=15000
log.roll.ms=20000
offsets.topic.replication.factor=2
share.coordinator.state.topic.min.isr=1
share.coordinator.state.topic.num.partitions=1
share.coordinator.state.topic.replication.factor=2
transaction.state.log.replication.factor=2
";

pub(super) fn churn_jar(kafka: &Kafka) -> PathBuf {
    kafka.jar_from("Churn", include_str!("Churn.java"))
}

/// Writes the configs of the stopped cluster in `folder`.
pub(super) fn configure(kafka: &Arc<Kafka>, folder: &Path) -> Cluster {
    let mut cluster = Cluster::at(kafka, Shape::One, folder);
    cluster.nodes.push(Node::configure(kafka, folder.join("node2"), (2, Role::Broker), &[1], 2));
    for node in &cluster.nodes {
        let text = fs::read_to_string(node.config()).unwrap() + SETTINGS;
        let mut lines: BTreeMap<_, _> = text.split_inclusive('\n').map(|line| (line.split('=').next(), line)).collect();
        if node.id == 1 {
            // This node forgets the earlier policies of its topics.
            lines.insert(None, "metadata.max.retention.ms=90000\n");
        }
        fs::write(node.config(), lines.into_values().collect::<String>()).unwrap();
    }
    cluster
}

/// Starts the cluster and its clients, and returns when each kind of work has been done. The work continues until the
/// result is dropped.
pub(super) fn age(cluster: &mut Cluster, seed: u64) -> Admin {
    cluster.start_with(&[]);
    let kafka = Arc::clone(&cluster.kafka);
    let small = format!("{}=16384", kafka.segment_key());
    for topic in ["orders 1,2/2,1", "payments 2,1", "profiles 1,2 cleanup.policy=compact"] {
        cluster.client().run(&format!("create {topic} {small}"));
    }
    let extras = JvmExtras { jars: vec![churn_jar(&kafka)], ..JvmExtras::default() };
    let mut command = kafka.java_with("256m", "Churn", &extras);
    command.arg(cluster.node(1).address()).arg(seed.to_string());
    command.arg(kafka.segment_key()).arg(kafka.is_4().to_string());
    let mut churn = Admin::spawn(command);
    churn.wait_for("idle", "");
    cluster.wait_until("the cleaner has run", |cluster| {
        cluster.brokers().all(|node| node.checkpoint("cleaner-offset-checkpoint", "switched-0") > Some(0))
    });
    churn.run("switch");
    churn
}

/// Freezes `node` as soon as a name that ends in `suffix` appears in its log dirs.
pub(super) fn freeze_at(node: &Node, suffix: &str) {
    let watch = inotify::init(CreateFlags::CLOEXEC).unwrap();
    let flags = WatchFlags::CREATE | WatchFlags::MOVED_TO | WatchFlags::ONLYDIR;
    for dir in node.log_dirs() {
        inotify::add_watch(&watch, &dir, flags).unwrap();
        for entry in fs::read_dir(dir).unwrap() {
            // It fails for a file, and for a dir that Kafka has just renamed.
            let _ = inotify::add_watch(&watch, entry.unwrap().path(), flags);
        }
    }
    let mut buffer = [MaybeUninit::uninit(); 4096];
    let mut events = inotify::Reader::new(&watch, &mut buffer);
    let begin = std::time::Instant::now();
    loop {
        assert!(begin.elapsed() < STARTUP_TIMEOUT && node.is_running(), "no {suffix}: {}", node.errors());
        let mut ready = [rustix::event::PollFd::new(&watch, rustix::event::PollFlags::IN)];
        let second = rustix::event::Timespec { tv_sec: 1, tv_nsec: 0 };
        if events.is_buffer_empty() && rustix::event::poll(&mut ready, Some(&second)).unwrap() == 0 {
            continue;
        }
        let event = events.next().unwrap();
        if event.file_name().is_some_and(|name| name.to_bytes().ends_with(suffix.as_bytes())) {
            return freeze(node);
        }
    }
}

/// Returns when every thread of `node` has stopped.
pub(super) fn freeze(node: &Node) {
    node.freeze();
    let pid = Pid::from_raw(node.process_id().unwrap().cast_signed());
    waitpid(pid, Some(WaitPidFlag::WUNTRACED)).unwrap();
}
