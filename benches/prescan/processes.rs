//! The producer and the service that run while the broker does.

use std::fs;
use std::io::{BufRead as _, BufReader, Lines};
use std::process::{Child, ChildStdout, Command, Stdio};

use serde_json::Value;
use test_support::bench::node::{Node, krescue};
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::kafka::JvmExtras;

/// Kafka's Java producer, which writes to each partition in turn.
pub(crate) struct Producer(Admin);

impl Producer {
    pub(crate) fn start(node: &Node<'_>, broker: &Broker, record_bytes: u64) -> Self {
        let jar = node.kafka.jar_from("PacedProducer", include_str!("PacedProducer.java"));
        let extras = JvmExtras { jars: vec![jar], ..JvmExtras::default() };
        let mut command = node.kafka.java_with("512m", "PacedProducer", &extras);
        command.args([broker.bootstrap(), node.partitions.to_string(), record_bytes.to_string()]);
        Self(Admin::spawn(command))
    }

    /// Sends `bytes` at `rate` bytes per second, and returns each record's latency in milliseconds.
    pub(crate) fn send(&mut self, bytes: u64, rate: u64) -> Vec<f64> {
        let answer = self.0.run(&format!("{bytes} {rate}"));
        let micros = answer.split_whitespace();
        micros.map(|latency| latency.parse::<f64>().unwrap() / 1000.0).collect()
    }
}

/// The kernel's counters for a process.
pub(crate) struct Usage {
    pub(crate) cpu_seconds: f64,
    pub(crate) peak_kib: u64,
    pub(crate) read: u64,
    pub(crate) read_from_disk: u64,
    pub(crate) written: u64,
}

/// A running `krescue prescan`, which is killed when dropped.
pub(crate) struct Service {
    child: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Service {
    pub(crate) fn start(mut program: Command, node: &Node<'_>, interval: &str) -> Self {
        let words = node.words(&format!("prescan --json --interval {interval}"));
        let mut child = program.args(words).stdout(Stdio::piped()).spawn().unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        Self { child, lines }
    }

    /// Starts the measured binary, and lets it catch up.
    pub(crate) fn caught_up(node: &Node<'_>, interval: &str) -> Self {
        let mut service = Self::start(krescue(&[]), node, interval);
        service.catch_up();
        service
    }

    /// Waits for a pass that leaves nothing but the newest metadata records.
    pub(crate) fn catch_up(&mut self) {
        let is_done = |_| self.next_pass()["unscanned_bytes"].as_u64().unwrap() < 1 << 20;
        assert!((0..100).any(is_done), "the service does not catch up");
    }

    pub(crate) fn next_pass(&mut self) -> Value {
        self.passes().next().unwrap()
    }

    /// Returns the coming passes, until the service exits.
    pub(crate) fn passes(&mut self) -> impl Iterator<Item = Value> {
        let lines = self.lines.by_ref();
        let values = lines.map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap());
        values.filter(|line| line["kind"] == "pass")
    }

    /// Kills the service, and returns the bytes that it scanned after the last [`Self::next_pass`].
    pub(crate) fn stop(mut self) -> u64 {
        self.child.kill().unwrap();
        let lines = self.lines.by_ref();
        let values = lines.map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap());
        values.filter_map(|line| line["scanned_bytes"].as_u64()).sum()
    }

    pub(crate) fn usage(&self) -> Usage {
        let number = |file: &str, after: &str, field: usize| -> u64 {
            let text = fs::read_to_string(format!("/proc/{}/{file}", self.child.id())).unwrap();
            let mut fields = text.split_once(after).unwrap().1.split_whitespace();
            fields.nth(field).unwrap().parse().unwrap()
        };
        let ticks = number("stat", ") ", 11) + number("stat", ") ", 12);
        Usage {
            cpu_seconds: ticks as f64 / rustix::param::clock_ticks_per_second() as f64,
            peak_kib: number("status", "VmHWM:", 0),
            read: number("io", "rchar:", 0),
            read_from_disk: number("io", "read_bytes:", 0),
            written: number("io", "wchar:", 0),
        }
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
