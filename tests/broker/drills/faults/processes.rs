//! Load, kills and startups that die.

use std::fs;

use nix::sys::signal::Signal;

use super::Scene;
use crate::drills::cluster::Shape;
use crate::drills::moments::truth::Cause;

impl Scene {
    /// Writes a seeded number of batches to each partition of `topics`, and waits for the checkpoints.
    pub(in crate::drills) fn write(&mut self, topics: &str) {
        let rounds = self.random.between(32, 44);
        let client = self.cluster.client();
        client.run(&format!("write {rounds} 0 {topics}"));
        self.cluster.wait_for_high_watermarks();
    }

    /// Writes to `topics`, and returns while the producers go on.
    pub(in crate::drills) fn load(&mut self, topics: &str) {
        self.write(topics);
        let more = self.random.between(100, 400);
        let client = self.cluster.client();
        let before: usize = client.run("acknowledged").parse().unwrap();
        client.run(&format!("load 200 {topics}"));
        self.cluster.wait_until("the load is running", |cluster| {
            let acknowledged = cluster.client().run("acknowledged");
            acknowledged.parse::<usize>().unwrap() >= before + more
        });
    }

    /// Kills the nodes at the same moment, and the producers with them.
    pub(in crate::drills) fn kill(&mut self, ids: &[u32]) {
        self.stop_at_once(ids);
        for id in ids {
            self.record(*id, Cause::Kill, "SIGKILL");
        }
    }

    pub(super) fn stop_at_once(&mut self, ids: &[u32]) {
        for id in ids {
            self.cluster.node(*id).freeze();
        }
        for id in ids {
            self.cluster.node(*id).stop(Signal::SIGKILL);
        }
        self.cluster.client().run("stop");
    }

    /// Leaves the victim crashed, with segments above its recovery points. A single node begins in this state.
    pub(in crate::drills) fn crash(&mut self) {
        if self.cluster.shape == Shape::Three {
            self.cluster.start();
            self.write("orders audit");
            self.stop_at_once(&[self.victim]);
        }
    }

    /// Kills the three brokers one after another, with writes between, so that broker 3 is the last in-sync replica.
    pub(in crate::drills) fn shrink_isr_to_broker_3(&mut self) {
        self.cluster.start();
        for id in [1, 2] {
            self.kill(&[id]);
            self.cluster.wait_until_fenced();
            let rounds = self.random.between(10, 20);
            let client = self.cluster.client();
            client.run(&format!("write {rounds} 0 orders"));
        }
        assert_eq!(self.cluster.client().run("isr orders-0"), "3");
        self.kill(&[3]);
    }

    /// Starts the victim with a heap that the log cleaner's default buffer does not fit into.
    pub(in crate::drills) fn start_with_small_heap(&mut self) {
        let heap = *self.random.pick(&["80m", "96m", "112m"]);
        let node = self.cluster.node(self.victim);
        let config = fs::read_to_string(node.config()).unwrap();
        let lines = config.split_inclusive('\n');
        let lines = lines.filter(|line| !line.starts_with("log.cleaner.dedupe.buffer.size"));
        fs::write(node.config(), lines.collect::<String>()).unwrap();
        node.heap = heap;
        node.launch(&[]);
        let error = node.wait_until_up().unwrap_err();
        assert!(error.contains("OutOfMemoryError"), "{error}");
        self.record(self.victim, Cause::SmallHeap, &format!("a startup died with -Xmx{heap}"));
        self.on_advice(&["heap_limit"], |scene| {
            scene.cluster.node(scene.victim).heap = "384m";
        });
    }
}
