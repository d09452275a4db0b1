//! `preflight` against real startups of a broker whose controller is another node: the controller is unreachable, the
//! heap is too small, or a disk fails. Each repair follows krescue's own advice.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::Arc;

use serde_json::Value;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::{Broker, ClusterMember, STARTUP_TIMEOUT};
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::process::Process;
use test_support::real_kafka::trio::RunOutput;

use crate::cluster_recovery::batches;
use crate::reference_loader::work_folder;

#[test]
fn an_unreachable_controller_is_named_4_4_0() {
    let mut nodes = Nodes::format("4.4.0", "controller");
    nodes.has_no_controller();
    nodes.controller.start();
    drop(nodes.comes_up());
    nodes.remove();
}

#[test]
fn too_little_heap_is_named_with_a_size_that_works_4_4_0() {
    let mut nodes = Nodes::format("4.4.0", "heap");
    nodes.controller.start();
    nodes.has_too_little_heap();
    drop(nodes.comes_up());
    nodes.remove();
}

#[test]
fn a_dead_disk_is_named_and_replaced_4_4_0() {
    let mut nodes = Nodes::format("4.4.0", "disk");
    nodes.controller.start();
    nodes.loses_a_disk();
    nodes.remove();
}

struct Nodes {
    kafka: Arc<Kafka>,
    folder: PathBuf,
    /// Broker 1, and the only controller.
    controller: Broker,
    /// Broker 2, on krescue's host.
    broker: Broker,
    /// The value of the broker's `-Xmx`.
    heap: String,
}

impl Nodes {
    fn format(version: &str, name: &str) -> Self {
        let kafka = Kafka::resolve(version);
        let folder = work_folder(&format!("preflight-cluster-{name}-{version}"));
        let [first, second] = <[ClusterMember; 2]>::try_from(ClusterMember::of_cluster(2)).unwrap();
        let voters = format!("controller.quorum.voters=1@127.0.0.1:{}", first.ports().1);
        let listeners = format!("listeners=PLAINTEXT://127.0.0.1:{}", second.ports().0);
        let node = |seat: ClusterMember, settings: &[&str]| {
            let folder = folder.join(format!("node{}", seat.id));
            fs::create_dir_all(&folder).unwrap();
            let node = Broker::for_member(Arc::clone(&kafka), &folder, seat, settings);
            node.format(&[]);
            node
        };
        Self {
            controller: node(first, &[&voters]),
            broker: node(second, &[&voters, &listeners, "process.roles=broker"]),
            heap: "512m".to_owned(),
            kafka,
            folder,
        }
    }

    fn remove(self) {
        let folder = self.folder.clone();
        drop(self);
        fs::remove_dir_all(folder).unwrap();
    }

    fn has_no_controller(&self) {
        self.set("initial.broker.registration.timeout.ms=2000");
        self.dies("controllers", "no controller could be reached");
        self.set("initial.broker.registration.timeout.ms=300000");
    }

    fn has_too_little_heap(&mut self) {
        self.set("log.cleaner.dedupe.buffer.size=134217728");
        "128m".clone_into(&mut self.heap);
        let found = self.dies("heap", "raise the heap");
        let advice = text_after(&[found], "next", "-Xmx");
        advice.split(' ').next().unwrap().clone_into(&mut self.heap);
    }

    fn loses_a_disk(&self) {
        let process = self.comes_up();
        let mut admin = Admin::start(&self.kafka, &self.controller.bootstrap());
        admin.run("create replicated-0 1,2/1,2/1,2/1,2");
        for partition in 0..4 {
            admin.run(&format!("produce replicated-0 {partition} 50 100"));
        }
        self.is_in_sync();
        drop(process);

        let [left, dead] = ["data1", "data2"].map(|dir| self.broker.folder().join(dir));
        let lost = crate::hand_over::partition_dirs(&dead).len();
        assert!(lost > 0);
        // The mount point remains.
        fs::remove_dir_all(&dead).unwrap();
        fs::create_dir(&dead).unwrap();
        let told = self.krescue(&["preflight", "--failed", dead.to_str().unwrap()]);
        let count = format!("The disk held {lost} partitions, 0 without");
        assert!(told.out.contains(&count), "{}", told.out);
        self.set(&format!("log.dirs={}", text_after(&told.lines, "next", ": log.dirs=")));
        let process = self.comes_up();
        self.is_in_sync();
        drop(process);

        self.set(&format!("log.dirs={},{}", left.display(), dead.display()));
        let mut format = self.kafka.program("kafka.tools.StorageTool");
        format.args(text_after(&told.lines, "text", "kafka-storage.sh ").split(' '));
        format.run("formatting the new disk");
        let _process = self.comes_up();
        admin.run("create replicated-1 1,2");
        admin.run("produce replicated-1 0 50 100");
        self.is_in_sync();
        assert!(dead.join("replicated-1-0").is_dir());
    }

    /// Waits until the broker has the same batches as the other one.
    fn is_in_sync(&self) {
        self.krescue(&["replicas", "--wait-in-sync", "3m"]).exits(0);
        assert_eq!(batches(self.broker.folder()), batches(self.controller.folder()));
    }

    /// Checks that `rule` predicts the failed startup, and that `watch` then gives the `remedy`. Returns the finding.
    fn dies(&self, rule: &str, remedy: &str) -> Value {
        let mut fatal = self.fatal();
        assert_eq!(fatal.len(), 1, "{fatal:#?}");
        assert_eq!(fatal[0]["rule"], rule);
        let mut process = self.boot();
        assert_eq!(process.wait(STARTUP_TIMEOUT).code(), Some(1));
        let told = self.krescue(&["watch", "--log", "boot.log"]).exits(1);
        assert!(told.out.contains(remedy), "{}", told.out);
        fatal.remove(0)
    }

    fn comes_up(&self) -> Process {
        let fatal = self.fatal();
        assert!(fatal.is_empty(), "{fatal:#?}");
        let mut process = self.boot();
        process.wait_for("Kafka Server started", STARTUP_TIMEOUT);
        process
    }

    fn fatal(&self) -> Vec<Value> {
        let mut lines = self.krescue(&["preflight"]).lines;
        lines.retain(|line| line["severity"] == "fatal");
        lines
    }

    fn boot(&self) -> Process {
        let mut command = self.kafka.attached(&self.heap, "kafka.Kafka");
        command.arg(self.broker.properties());
        Process::spawn(&mut command, &self.folder.join("boot.log"))
    }

    /// Appends a line to the broker's configuration. The last value of a key wins.
    fn set(&self, line: &str) {
        let settings = fs::read_to_string(self.broker.properties()).unwrap();
        fs::write(self.broker.properties(), format!("{settings}{line}\n")).unwrap();
    }

    fn krescue(&self, words: &[&str]) -> RunOutput {
        let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
        command
            .env("KAFKA_HEAP_OPTS", format!("-Xmx{}", self.heap))
            .current_dir(&self.folder)
            .args(["--state-dir", "state", "--kafka-version", &self.kafka.version, "--config"])
            .arg(self.broker.properties())
            .args(words)
            .arg("--json")
            .stdin(Stdio::null());
        RunOutput::of(command.output().unwrap())
    }
}

/// Returns the text after `words` in the `field` of one of `lines`.
fn text_after(lines: &[Value], field: &str, words: &str) -> String {
    let found = lines.iter().find_map(|line| line[field].as_str()?.split_once(words));
    found.unwrap_or_else(|| panic!("no {words} in {lines:#?}")).1.to_owned()
}
