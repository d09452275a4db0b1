//! A cluster of three combined brokers and controllers, with Kafka's own clients.

use std::fs;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::sync::Arc;

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use serde_json::Value;

use super::admin::Admin;
use super::broker::{Broker, ClusterMember};
use super::kafka::Kafka;
use super::secured::{PASSWORD, SCRAM, Secured};
use crate::BINARY;

/// Short timeouts detect a dead broker or a lagging follower soon, but tolerate a healthy one on a busy machine.
const SETTINGS: [&str; 9] = [
    "broker.session.timeout.ms=9000",
    "broker.heartbeat.interval.ms=500",
    "replica.lag.time.max.ms=9000",
    "log.segment.bytes=1048576",
    "log.retention.check.interval.ms=2000",
    "log.cleaner.backoff.ms=1000",
    "offsets.topic.num.partitions=1",
    // Small fetches keep a follower from catching up before a throttle takes effect.
    "replica.fetch.max.bytes=65536",
    "num.recovery.threads.per.data.dir=2",
];

/// The security protocol of a connection to the cluster.
#[derive(Debug, Clone, Copy)]
pub enum Security {
    Plain,
    /// `SASL_SSL` with SCRAM-SHA-512.
    Scram,
    /// TLS with a certificate on either side.
    Mutual,
}

pub const SECURITY_MODES: [Security; 3] = [Security::Plain, Security::Scram, Security::Mutual];

/// Three running brokers with the ids 1, 2 and 3.
#[derive(Debug)]
pub struct Trio {
    pub kafka: Arc<Kafka>,
    pub brokers: Vec<Broker>,
    pub admin: Admin,
    pub secured: Secured,
    /// The security protocol that [`Trio::krescue`] uses.
    pub way: Security,
    home: std::path::PathBuf,
}

/// The output and the exit code of a krescue run.
#[derive(Debug)]
pub struct RunOutput {
    pub exit: i32,
    pub lines: Vec<Value>,
    pub out: String,
    pub err: String,
}

impl Trio {
    /// Formats and starts three brokers in `folder`.
    pub fn start(version: &str, folder: &Path) -> Self {
        let kafka = Kafka::resolve(version);
        let secured = Secured::new(&kafka, folder, 3);
        let brokers = ClusterMember::of_cluster(3).into_iter().map(|seat| {
            let folder = folder.join(format!("node{}", seat.id));
            fs::create_dir_all(&folder).unwrap();
            let listeners = secured.settings(&seat);
            let settings = [&SETTINGS[..], &[&listeners]].concat();
            let broker = Broker::for_member(Arc::clone(&kafka), &folder, seat, &settings);
            broker.format(&Secured::users().each_ref().map(String::as_str));
            broker
        });
        let mut brokers: Vec<_> = brokers.collect();
        brokers.iter_mut().for_each(Broker::launch);
        brokers.iter_mut().for_each(Broker::wait_until_up);
        let bootstrap: Vec<_> = brokers.iter().map(Broker::bootstrap).collect();
        let admin = Admin::start(&kafka, &bootstrap.join(","));
        let home = folder.join("home");
        fs::create_dir_all(&home).unwrap();
        Self { kafka, brokers, admin, secured, way: Security::Plain, home }
    }

    /// Returns the broker `id`.
    pub fn broker(&mut self, id: usize) -> &mut Broker {
        &mut self.brokers[id - 1]
    }

    /// Returns the bootstrap servers.
    pub fn bootstrap(&self) -> String {
        let all: Vec<_> = self.brokers.iter().map(Broker::bootstrap).collect();
        all.join(",")
    }

    /// Sends a signal to a broker.
    pub fn signal(&self, id: usize, signal: Signal) {
        let id = self.brokers[id - 1].process_id().unwrap();
        killpg(Pid::from_raw(i32::try_from(id).unwrap()), signal).unwrap();
    }

    /// Runs krescue over the cluster's bootstrap list.
    pub fn krescue(&self, words: &[&str]) -> RunOutput {
        RunOutput::of(self.command_by(self.way, words).output().unwrap())
    }

    /// Returns krescue with `words`, the listeners of `way` and its security.
    pub fn command_by(&self, way: Security, words: &[&str]) -> Command {
        let list = |ports: &[u16]| {
            let all: Vec<_> = ports.iter().map(|port| format!("127.0.0.1:{port}")).collect();
            all.join(",")
        };
        let bootstrap = match way {
            Security::Plain => self.bootstrap(),
            Security::Scram => list(&self.secured.sasl),
            Security::Mutual => list(&self.secured.mutual),
        };
        self.secured_command(way, &[&["--bootstrap", &bootstrap], words].concat())
    }

    /// Returns krescue with `words` and the security of `way`; no listener is named.
    pub fn secured_command(&self, way: Security, words: &[&str]) -> Command {
        let config = match way {
            Security::Plain => return self.command(words),
            Security::Scram => self.secured.login("SCRAM-SHA-512", SCRAM, PASSWORD),
            Security::Mutual => self.secured.identity(),
        };
        let file = self.home.join(format!("{way:?}.properties"));
        fs::write(&file, config).unwrap();
        self.command(&[&["--command-config", file.to_str().unwrap()], words].concat())
    }

    /// Returns krescue with `words` alone.
    pub fn command(&self, words: &[&str]) -> Command {
        let mut command = Command::new(BINARY);
        command.env("XDG_STATE_HOME", self.home.join("state")).current_dir(&self.home).args(words).stdin(Stdio::null());
        command
    }

    /// Returns the reported state of a partition's replicas, by broker.
    #[track_caller]
    pub fn replica(&self, topic: &str, partition: i64, broker: i64) -> Value {
        let told = self.krescue(&["replicas", topic, "--json"]);
        told.replica(partition, broker)
    }
}

impl RunOutput {
    /// Parses the output of a finished run.
    pub fn of(output: Output) -> Self {
        let out = String::from_utf8(output.stdout).unwrap();
        Self {
            exit: output.status.code().unwrap_or(-1),
            err: String::from_utf8(output.stderr).unwrap(),
            ..Self::read(&out)
        }
    }

    /// Parses the output of a run that has no exit code yet.
    pub fn read(out: &str) -> Self {
        let lines = out.lines().filter_map(|line| serde_json::from_str(line).ok());
        Self { exit: 0, lines: lines.collect(), err: String::new(), out: out.to_owned() }
    }

    /// Fails unless the exit is `exit`.
    #[track_caller]
    pub fn exits(self, exit: i32) -> Self {
        assert_eq!(self.exit, exit, "{}\n{}", self.out, self.err);
        self
    }

    /// Returns the line of a replica of one topic among several.
    #[track_caller]
    pub fn of_topic(&self, topic: &str, partition: i64, broker: i64) -> Value {
        let of_topic = Self {
            lines: self.lines.iter().filter(|line| line["topic"] == topic).cloned().collect(),
            exit: self.exit,
            out: self.out.clone(),
            err: self.err.clone(),
        };
        of_topic.replica(partition, broker)
    }

    /// Returns the line of a replica.
    #[track_caller]
    pub fn replica(&self, partition: i64, broker: i64) -> Value {
        let wanted =
            |line: &&Value| line["kind"] == "replica" && line["partition"] == partition && line["broker"] == broker;
        let found = self.lines.iter().find(wanted);
        found.unwrap_or_else(|| panic!("no replica {partition} {broker}: {self:?}")).clone()
    }
}

/// Reads the end offset of a broker's `orders-0` from its batch headers. That is faster than starting a JVM.
pub fn end_of_files(folder: &Path) -> i64 {
    let dirs = ["data1", "data2"].map(|dir| fs::read_dir(folder.join(dir).join("orders-0")));
    let paths = dirs.into_iter().flatten().flatten().map(|entry| entry.unwrap().path());
    let last = paths.filter(|path| path.extension().is_some_and(|suffix| suffix == "log")).max().unwrap();
    let mut end = last.file_stem().unwrap().to_str().unwrap().parse().unwrap();
    let bytes = fs::read(last).unwrap();
    let mut position = 0;
    while let Some(header) = bytes.get(position..position + 27) {
        let int = |at: usize| u32::from_be_bytes(*header[at..].first_chunk().unwrap());
        end = i64::from_be_bytes(*header.first_chunk().unwrap()) + i64::from(int(23)) + 1;
        position += 12 + int(8) as usize;
    }
    end
}
