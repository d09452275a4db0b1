//! A copy of a small crashed node, which is broker and only controller.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::{Broker, ClusterMember, STARTUP_TIMEOUT};
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::process::Process;
use test_support::real_kafka::tree;

use crate::reference_loader::work_folder;

/// The topics that a snapshot covers, and those that are only in the metadata log after the newest snapshot.
const OLD_TOPICS: [&str; 3] = ["old-a", "old-b", "old-c"];
const NEW_TOPICS: [&str; 3] = ["new-a", "new-b", "new-c"];
/// The records in each topic's only partition.
const RECORDS: u32 = 20;

/// These keep the metadata log free of idle records, and the wait for the crashed broker's session short.
const SETTINGS: [&str; 6] = [
    "metadata.max.idle.interval.ms=0",
    "broker.heartbeat.interval.ms=200",
    "broker.session.timeout.ms=2000",
    "server.max.startup.time.ms=120000",
    "num.io.threads=2",
    "num.network.threads=1",
];
const SEGMENT_PER_BATCH: &str = "metadata.log.segment.ms=1";

/// A starting broker that logs nothing for this long hangs, as it does on a gap at the end of its metadata log.
const MAX_SILENCE: Duration = Duration::from_mins(1);

/// The first words of the verdict of `preflight`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Safe,
    WithCare,
    DoNotStart,
    /// The command ended with an error.
    Missing,
}

pub(super) struct Node {
    kafka: Arc<Kafka>,
    source: PathBuf,
    pub(super) folder: PathBuf,
    pub(super) seat: ClusterMember,
    /// Kafka's admin client, which serves all cases: each broker has the same port.
    admin: Option<Admin>,
}

impl Node {
    pub(super) fn new(version: &str, group: &str) -> Self {
        let kafka = Kafka::resolve(version);
        Self {
            source: source(&kafka),
            folder: work_folder(&format!("startup-{group}-{version}")),
            seat: ClusterMember::of_cluster(1).remove(0),
            admin: None,
            kafka,
        }
    }

    /// Replaces the node's files by those of the crashed node.
    pub(super) fn reset(&self) {
        self.remove();
        fs::create_dir(&self.folder).unwrap();
        for dir in ["data1", "data2"] {
            tree::copy(&self.source.join(dir), &self.folder.join(dir));
        }
        Broker::for_member(Arc::clone(&self.kafka), &self.folder, self.seat.clone(), &SETTINGS);
    }

    pub(super) fn remove(&self) {
        fs::remove_dir_all(&self.folder).unwrap();
    }

    pub(super) fn path(&self, relative: &str) -> PathBuf {
        self.folder.join(relative)
    }

    /// Returns the dirs of the topics' partitions, in the order of their names.
    pub(super) fn partitions(&self) -> Vec<PathBuf> {
        let find = |topic: &str| {
            let places = ["data1", "data2"].map(|dir| self.path(&format!("{dir}/{topic}-0")));
            places.into_iter().find(|place| place.exists()).unwrap()
        };
        NEW_TOPICS.into_iter().chain(OLD_TOPICS).map(find).collect()
    }

    /// Returns the verdict and the whole output.
    pub(super) fn preflight(&self) -> (Verdict, String) {
        let output = Command::new(env!("CARGO_BIN_EXE_krescue"))
            .arg("--config")
            .arg(self.path("server.properties"))
            .arg("--state-dir")
            .arg(self.path("state"))
            .args(["--kafka-version", &self.kafka.version, "preflight"])
            .stdin(Stdio::null())
            .output()
            .unwrap();
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        let says = |words: &str| text.lines().any(|line| line.starts_with(words));
        let verdict = match output.status.code() {
            Some(0) if says("SAFE TO START") => Verdict::Safe,
            Some(3) if says("DO NOT START") => Verdict::DoNotStart,
            Some(3) if says("START WITH CARE") => Verdict::WithCare,
            _ => Verdict::Missing,
        };
        (verdict, text)
    }

    /// Starts the broker and asks it for each topic. Returns why it failed or what it lost.
    pub(super) fn start_and_read(&mut self) -> Result<(), String> {
        let mut command = self.kafka.attached("256m", "kafka.Kafka");
        command.arg(self.path("server.properties")).current_dir(&self.folder);
        let mut process = Process::spawn(&mut command, &self.path("server.log"));
        let outcome = wait_for_start(&mut process).and_then(|()| self.read_topics(&process));
        process.stop(Signal::SIGKILL);
        outcome
    }

    fn read_topics(&mut self, process: &Process) -> Result<(), String> {
        // The client would take a minute to give up on a partition without a leader.
        let signs = ["-stray", "Stopping serving logs in dir", "Error while reading meta.properties"];
        if let Some(line) = first_line_with(&process.output(), &signs) {
            return Err(format!("started, but: {line}"));
        }
        let bootstrap = format!("127.0.0.1:{}", self.seat.ports().0);
        let admin = self.admin.get_or_insert_with(|| Admin::start(&self.kafka, &bootstrap));
        for topic in NEW_TOPICS.into_iter().chain(OLD_TOPICS) {
            for (end, expected) in [("earliest", 0), ("latest", RECORDS)] {
                let offset = admin.try_run(&format!("offsets {topic} {end}"));
                if offset != Ok(expected.to_string()) {
                    return Err(format!("started, but the {end} offset of {topic} is {offset:?}"));
                }
            }
        }
        Ok(())
    }
}

/// Waits until the broker has started. Returns its error if it gives up or hangs.
fn wait_for_start(process: &mut Process) -> Result<(), String> {
    let fatal = ["Exiting Kafka due to fatal", "Encountered fatal fault", "Fatal error during"];
    let deadline = Instant::now() + STARTUP_TIMEOUT;
    let mut logged = 0;
    let mut last_output = Instant::now();
    loop {
        let has_ended = process.has_ended();
        let output = process.output();
        if has_ended || first_line_with(&output, &fatal).is_some() {
            let errors = output.find("] ERROR ").map_or(output.as_str(), |at| &output[at..]);
            let cause = first_line_with(errors, &["Exception:", "Error:"]);
            return Err(cause.unwrap_or_else(|| errors.chars().take(200).collect()));
        }
        if output.contains("Kafka Server started") {
            return Ok(());
        }
        if output.len() > logged {
            (logged, last_output) = (output.len(), Instant::now());
        }
        if last_output.elapsed() > MAX_SILENCE || Instant::now() > deadline {
            let last = output.lines().next_back().unwrap_or_default();
            return Err(format!("hangs after: {last}"));
        }
        std::thread::sleep(Duration::from_millis(100));
    }
}

fn first_line_with(text: &str, words: &[&str]) -> Option<String> {
    let line = text.lines().find(|line| words.iter().any(|word| line.contains(word)))?;
    Some(line.chars().take(300).collect())
}

/// Returns the folder of the crashed node of this release, which is made once for all tests.
fn source(kafka: &Arc<Kafka>) -> PathBuf {
    static SOURCES: Mutex<BTreeMap<String, Arc<OnceLock<PathBuf>>>> = Mutex::new(BTreeMap::new());
    let place = {
        let mut sources = SOURCES.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(sources.entry(kafka.version.clone()).or_default())
    };
    let make = || {
        let folder = work_folder(&format!("startup-source-{}", kafka.version));
        make_source(kafka, &folder);
        folder
    };
    place.get_or_init(make).clone()
}

/// Runs a broker that writes a snapshot after every batch, then one that writes none and is killed.
fn make_source(kafka: &Arc<Kafka>, folder: &Path) {
    let quiet = [SETTINGS[0], SEGMENT_PER_BATCH];
    let snapshots = [&quiet[..], &["metadata.log.max.record.bytes.between.snapshots=1"]].concat();
    let mut broker = Broker::create(Arc::clone(kafka), folder, &snapshots);
    broker.start();
    let mut admin = Admin::start(kafka, &broker.bootstrap());
    let mut fill = |topics: [&str; 3]| {
        for topic in topics {
            admin.run(&format!("create {topic} 1"));
            admin.run(&format!("produce {topic} 0 {RECORDS} 100"));
        }
    };
    fill(OLD_TOPICS);
    broker.stop();
    let mut broker = Broker::for_member(Arc::clone(kafka), folder, broker.seat.clone(), &quiet);
    broker.start();
    fill(NEW_TOPICS);
    broker.kill();
}
