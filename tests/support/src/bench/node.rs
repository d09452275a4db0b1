//! A real broker with one topic, and the timed steps that bring it back after a crash.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::logs::log_dir;
use super::slow_disk::SlowDisk;
use crate::real_kafka::broker::{Broker, STARTUP_TIMEOUT};
use crate::real_kafka::kafka::{Kafka, run, target};
use crate::real_kafka::krescue::{Answer, binary};
use crate::real_kafka::process::Process;

const VERSION: &str = "4.4.0";

/// Runs `bench` in an empty folder, which is kept only after a failure.
pub fn in_folder(name: &str, bench: impl FnOnce(&Path)) {
    let folder = target().join("kafka/bench").join(name);
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).unwrap();
    bench(&folder);
    fs::remove_dir_all(folder).unwrap();
}

pub struct Node<'a> {
    pub folder: &'a Path,
    pub kafka: Arc<Kafka>,
    pub partitions: usize,
    /// Whether the files leave the page cache before each step.
    pub cold: bool,
    pub disk: Option<&'a SlowDisk>,
}

impl<'a> Node<'a> {
    /// Starts a broker with `threads` recovery threads, and creates the topic `bench`.
    pub fn start(folder: &'a Path, partitions: usize, threads: u32) -> (Self, Broker) {
        let kafka = Kafka::resolve(VERSION);
        let threads = format!("num.recovery.threads.per.data.dir={threads}");
        let dirs = format!("log.dirs={}", log_dir(folder).display());
        let mut broker = Broker::create(kafka.clone(), folder, &["log.retention.ms=-1", &threads, &dirs]);
        broker.start();
        let mut create = kafka.java("256m", "org.apache.kafka.tools.TopicCommand");
        create.args(["--bootstrap-server", &broker.bootstrap()]);
        create.args(["--create", "--topic", "bench", "--partitions"]);
        run(create.arg(partitions.to_string()), "creating the topic");
        // The broker creates the dirs after it has answered. At startup it treats a dir without its metadata as a stray.
        let asked = Instant::now();
        let is_made = |dir: &&PathBuf| dir.join("partition.metadata").exists();
        while partition_dirs(folder).iter().filter(is_made).count() < partitions {
            assert!(asked.elapsed() < STARTUP_TIMEOUT, "the broker does not make its partitions");
            std::thread::sleep(Duration::from_millis(100));
        }
        let node = Self { folder, kafka, partitions, cold: false, disk: None };
        (node, broker)
    }

    /// Returns the time of `preflight`, its next step, `preflight` again and Kafka's loading.
    pub fn follow_steps(&self) -> Duration {
        let preflight = || self.step("preflight", &self.words("preflight --json"));
        let (mut total, mut summary) = preflight();
        if let Ok(mut next) = serde_json::from_value::<Vec<String>>(summary["next_command"].take()) {
            next.extend(["--apply", "--yes-to-all", "--json"].map(str::to_owned));
            total += self.step(&summary["next_text"].to_string(), &next).0;
            let (took, last) = preflight();
            (total, summary) = (total + took, last);
        }
        assert!(summary["next_command"].is_null() && summary["verdict"] != "do_not_start", "{summary}");
        let loading = self.load();
        println!("    Kafka's loading: {loading:.2?}");
        total + loading
    }

    pub fn words(&self, command: &str) -> Vec<String> {
        let [config, state] = ["server.properties", "state"].map(|name| self.folder.join(name).display().to_string());
        let options = ["--config", &config, "--state-dir", &state, "--kafka-version", VERSION];
        options.into_iter().chain(command.split(' ')).map(str::to_owned).collect()
    }

    /// Runs krescue, and returns its time and its summary.
    pub fn step(&self, label: &str, words: &[String]) -> (Duration, Value) {
        let mut command = self.prepare(krescue(words));
        let start = Instant::now();
        let output = command.output().unwrap();
        let took = start.elapsed();
        let mut answer = Answer::new(&output);
        assert!(matches!(answer.exit, 0 | 3), "{}", answer.text);
        println!("    {label}: {took:.2?}");
        (took, answer.lines.pop().unwrap())
    }

    /// Starts the broker without the tests' fast-start JVM flags, and returns the time that it reports for loading.
    pub fn load(&self) -> Duration {
        let test = self.kafka.java("1g", "BootAndHalt");
        let mut command = Command::new(test.get_program());
        command.args(test.get_args().filter(|arg| !arg.to_string_lossy().starts_with("-XX:")));
        command.arg(self.folder.join("server.properties"));
        let mut process = Process::spawn(&mut self.prepare(command), &self.folder.join("boot.log"));
        process.wait(Duration::from_hours(1));
        let output = process.output();
        let loaded = output.split_once(&format!("Loaded {} logs in ", self.partitions));
        let (_, rest) = loaded.unwrap_or_else(|| panic!("{output}"));
        Duration::from_millis(rest.split_once("ms").unwrap().0.trim().parse().unwrap())
    }

    /// Gives the next command the cache and the disk of this host.
    fn prepare(&self, command: Command) -> Command {
        if self.cold {
            rustix::fs::syncfs(File::open(self.folder).unwrap()).unwrap();
            evict(self.folder);
        }
        match &self.disk {
            Some(disk) => disk.throttled(&command),
            None => command,
        }
    }
}

/// Removes the files below `path` from the page cache. Kafka's jars stay there, so that loading them is not measured.
fn evict(path: &Path) {
    if path.is_dir() {
        for entry in fs::read_dir(path).unwrap() {
            evict(&entry.unwrap().path());
        }
    } else if let Ok(file) = File::open(path) {
        rustix::fs::fadvise(file, 0, None, rustix::fs::Advice::DontNeed).unwrap();
    }
}

pub fn partition_dirs(folder: &Path) -> Vec<PathBuf> {
    fs::read_dir(log_dir(folder))
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.file_name().unwrap().to_string_lossy().starts_with("bench-"))
        .collect()
}

pub fn krescue(words: &[String]) -> Command {
    let mut command = Command::new(binary());
    command.args(words);
    command
}
