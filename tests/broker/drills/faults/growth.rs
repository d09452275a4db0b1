//! Volumes that fill without a flood, because retention keeps more than they can hold.

use std::time::Instant;

use nix::sys::signal::Signal;

use super::Scene;
use crate::drills::intact::segments;
use crate::drills::judge::Unavoidable;
use crate::drills::moments::space::Usage;
use crate::drills::moments::truth::{Cause, Truth};

const SIZE: u64 = 64 << 20;
/// The topics that fill the volume in about 220 s, fastest first, with their bytes per second and their `retention.ms`.
pub(in crate::drills) const GROWING: [(&str, u64, u64); 3] =
    [("bulk1", 80_000, 360_000), ("bulk2", 75_000, 420_000), ("bulk3", 70_000, 480_000)];
/// A compacted topic that is as large as each of those when the operator comes.
pub(in crate::drills) const COMPACTED: &str = "accounts";
/// The cleaner must not replace the segments while the drill sets their times.
const UNCLEANED: &str = "min.cleanable.dirty.ratio=1";

impl Scene {
    /// Puts both log dirs of the victim on a volume that fills within minutes.
    pub(in crate::drills) fn use_tight_volume(&mut self) {
        self.use_roomy_volume("metadata");
        let disks = self.cluster.node(self.victim).disks();
        self.mount_aged(self.victim, &disks, SIZE);
    }

    pub(in crate::drills) fn usage(&self) -> Usage {
        Usage::of(&self.volumes[&self.victim].mount_point).unwrap()
    }

    /// Starts the only broker, and lets [`GROWING`] fill a third of its volume.
    ///
    /// No bystander is written: they are kept for ever, so the volume would never level off.
    pub(in crate::drills) fn grow_evenly(&mut self) {
        self.start_idle();
        let client = self.cluster.client();
        client.run(&format!("create {COMPACTED} 1 cleanup.policy=compact segment.bytes=1048576 {UNCLEANED}"));
        client.run(&format!("history {COMPACTED} 10 10000000"));
        for (topic, _, retention) in GROWING {
            client.run(&format!("create {topic} 1 segment.bytes=1048576 retention.ms={retention}"));
        }
        self.date_by_records(&[&format!("{COMPACTED}-0")]);
        self.cluster.watch_health();
        self.record(self.victim, Cause::FullDisk, "the retention of three topics keeps more than the volume holds");
        self.cluster.declare(Truth::GROWING);
        self.goals.growing_since = Some(Instant::now());
        for (topic, rate, _) in GROWING {
            self.start_producer(topic, rate);
        }
        self.unavoidable = Unavoidable::OldestOfFlood;
        let disks = self.cluster.node(self.victim).disks();
        self.cluster.wait_until("a third of the volume is used", |_| Usage::of(&disks).unwrap().percent() > 33);
    }

    /// Fills the volume of the only broker with a topic that has Kafka's default of 1 GiB segments, and leaves it dead.
    pub(in crate::drills) fn fill_with_active_segments(&mut self) {
        const TOPIC: &str = "bulk1";
        self.cluster.declare(Truth::CHANGING);
        self.record(self.victim, Cause::FullDisk, &format!("the active segments of {TOPIC} filled the volume"));
        self.allow_stops(&[self.victim]);
        self.cluster.client().run(&format!("create {TOPIC} 1/1/1/1"));
        self.cluster.client().run(&format!("load 50000 {TOPIC}"));
        let node = self.cluster.node(self.victim);
        node.wait_for("Stopping serving logs in dir").unwrap();
        node.stop(Signal::SIGKILL);
        self.cluster.client().run("stop");
        for (partition, offsets) in
            self.cluster.intact().offsets.into_iter().filter(|partition| partition.0.starts_with(TOPIC))
        {
            assert_eq!(segments(&self.cluster.node(self.victim).partition_dir(&partition).unwrap()).len(), 1);
            self.goals.end_offsets.push((partition, offsets.last().unwrap() + 1));
        }
        assert_eq!(self.goals.end_offsets.len(), 4);
        self.unavoidable = Unavoidable::OldestOfFlood;
        self.cluster.declare(Truth::FULL_DISK_STOPPED);
    }
}
