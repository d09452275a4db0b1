//! A compaction on a volume without a free byte is killed before each of its changes.
//!
//! After each kill, either Kafka loads the whole log, or Kafka cannot start on the log dir and `preflight` names the
//! command that finishes the job.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use test_support::namespace::mount_tmpfs;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::checkpoint::{LOG_START, RECOVERY_POINT};
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::loader::{self, Loaded, Node};
use test_support::real_kafka::tree;

use super::client::{Client, differences};
use super::rules::Original;
use super::seeded::{self, Stop, copy_node, partition_dir};
use super::tool::Tool;
use super::{assert_none, isolated};
use crate::full_disk::fill;

/// The first has only a large active segment, and the second has several small segments.
const PARTITIONS: [&str; 2] = ["log0-0", "log1-0"];
const STARTED: &str = "Kafka Server started";

#[test]
fn after_a_clean_stop_3_9_1() {
    run("3.9.1", Stop::Clean);
}

#[test]
fn after_a_crash_4_4_0() {
    run("4.4.0", Stop::Crash);
}

fn run(version: &str, stop: Stop) {
    isolated("full-volume", version, |kafka, folder, seed| {
        let source = folder.join("source");
        let mut client = Client::start(kafka, folder, seed, PARTITIONS.len());
        let mut broker = seeded::start_node(kafka, &source, &mut client);
        client.run(&format!("set {}=16000 log1", kafka.segment_key()));
        client.run("write 30 old");
        seeded::stop_node(&mut broker, &mut client, stop);
        let mut client = Client::start(kafka, folder, seed, PARTITIONS.len());
        let originals = seeded::originals(&source, &mut client);
        assert!(originals[PARTITIONS[1]].log.segments.len() > 1);
        let mut read = |broker: &mut Broker| {
            broker.start();
            client.run(&format!("connect {}", broker.bootstrap()));
            client.run("await-leaders");
            let reading = client.read();
            broker.kill();
            reading
        };
        let expected = read(&mut copy_node(kafka, &source, &folder.join("untouched")));

        let host = folder.join("host");
        mount_tmpfs(&host.join("volume"), "size=16m");
        let mut sweep = Sweep { kafka, source, host, client: Client::start(kafka, folder, seed, 0), blocked: 0 };
        for partition in PARTITIONS {
            let mut broker = sweep.kill_everywhere(partition, &originals[partition]);
            assert_none(&differences(&expected, &read(&mut broker)), &format!("after the compaction of {partition}"));
        }
        assert!(sweep.blocked > 0, "no survivors were ever only on the other volume");
    });
}

struct Sweep<'a> {
    kafka: &'a Arc<Kafka>,
    source: PathBuf,
    /// Holds the full volume, and the state dir beside it.
    host: PathBuf,
    client: Client,
    /// The number of kills after which Kafka must not start.
    blocked: usize,
}

impl Sweep<'_> {
    /// Returns the broker after the first job that was not killed.
    fn kill_everywhere(&mut self, partition: &str, original: &Original) -> Broker {
        let volume = self.host.join("volume");
        let node = volume.join("node");
        let tool = Tool { node: &node, version: &self.kafka.version, state: self.host.join("state") };
        let mut change = 0;
        loop {
            change += 1;
            for dir in [&node, &tool.state].into_iter().filter(|dir| dir.exists()) {
                fs::remove_dir_all(dir).unwrap();
            }
            let mut broker = copy_node(self.kafka, &self.source, &node);
            let dir = partition_dir(&node, partition);
            let command = tool.select(partition);
            fill(&volume);
            let job = tool.apply_until(&command, &self.host, change);
            if job.was_killed {
                let is_whole = self.loaded_faults(&dir, original, false).is_empty();
                eprintln!("killed at change {change}, whole: {is_whole}, {}", job.changes[change - 1]);
                if !is_whole {
                    self.blocked += 1;
                    assert_eq!(tool.preflight()["verdict"], "do_not_start");
                    assert_cannot_start(&mut broker, &volume, dir.parent().unwrap());
                    Tool::follow(&tool.preflight());
                    assert_none(&self.loaded_faults(&dir, original, false), "after the next step");
                }
                tool.repeat(&command);
            }
            assert_none(&self.loaded_faults(&dir, original, true), &format!("after a kill at change {change}"));
            fs::remove_file(volume.join("filler")).unwrap();
            let summary = tool.preflight();
            assert_ne!(summary["verdict"], "do_not_start", "{summary}");
            if !job.was_killed {
                return broker;
            }
        }
    }

    /// Lets Kafka load a copy of the partition in `dir`, and returns the rules that the result breaks.
    fn loaded_faults(&mut self, dir: &Path, original: &Original, is_finished: bool) -> Vec<String> {
        if !dir.exists() {
            return vec!["the partition dir is gone".to_owned()];
        }
        let log_dir = self.source.with_file_name("loaded");
        if log_dir.exists() {
            fs::remove_dir_all(&log_dir).unwrap();
        }
        fs::create_dir(&log_dir).unwrap();
        let copy = log_dir.join(dir.file_name().unwrap());
        tree::copy(dir, &copy);
        for name in [RECOVERY_POINT, LOG_START, ".kafka_cleanshutdown"] {
            if dir.with_file_name(name).exists() {
                tree::copy_file(&dir.with_file_name(name), &log_dir.join(name));
            }
        }
        let topics = self.source.join("topics");
        fs::write(&topics, "log0 cleanup.policy=compact\nlog1 cleanup.policy=compact\n").unwrap();
        let properties = self.source.join("server.properties");
        let node = Node { properties: &properties, topics: &topics, now: seeded::now(), log_dirs: vec![log_dir] };
        if let Loaded::Refused(cause) = &loader::load(self.kafka, &node)[&copy] {
            return vec![format!("Kafka cannot load the log: {cause}")];
        }
        let (_, log) = self.client.dump(&[copy]).pop_first().unwrap();
        let mut faults = original.violations(&log);
        if is_finished {
            faults.extend(original.too_little_removed(&log));
        }
        faults
    }
}

/// Checks that Kafka does not use `log_dir`, even after the volume got more space. The volume is then filled again.
fn assert_cannot_start(broker: &mut Broker, volume: &Path, log_dir: &Path) {
    fs::remove_file(volume.join("filler")).unwrap();
    broker.launch();
    broker.wait_for_failure(&[STARTED, "Encountered fatal fault", "Exiting Kafka"]);
    let output = broker.output();
    let is_offline = output.contains(&format!("Stopping serving logs in dir {}", log_dir.display()));
    assert!(!output.contains(STARTED) || is_offline, "Kafka started on an incomplete log\n{output}");
    fill(volume);
}
