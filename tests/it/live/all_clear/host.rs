//! A healthy host in a cluster of mock brokers, and the ways to take one of its sources away.

use std::borrow::Cow;
use std::fs;
use std::net::TcpListener;
use std::os::fd::OwnedFd;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, SystemTime};

use test_support::fake_broker::FakeBroker;
use test_support::fixture::set_modified;
use test_support::preload::FAILING_LIBC;
use test_support::program::{RunOutput, program, run_output};
use test_support::test_host::preload;

use crate::live::leaders::assign;
use crate::live::scripted::{Scripted, int, list, long, metadata_batch, short, text};

pub(super) const CONFIG: &str = "config/server.properties";
pub(super) const SERVER_LOG: &str = "logs/server.log";
pub(super) const METADATA_LOG: &str = "d1/__cluster_metadata-0/00000000000000000000.log";
pub(super) const WATERMARKS: &str = "d1/replication-offset-checkpoint";

/// One source that krescue cannot use.
#[derive(Debug, Clone)]
pub(super) enum Blindness {
    /// Every call on this file or in this folder fails.
    File(Cow<'static, str>),
    FrozenBroker(i32),
    /// The leader refuses to say where an epoch ends.
    NoEpochs,
    HiddenTopics,
    /// The brokers' addresses belong to another cluster.
    OtherCluster,
    /// The operator names only the log dirs.
    NoConfiguration,
}

pub(super) const fn file(name: &'static str) -> Blindness {
    Blindness::File(Cow::Borrowed(name))
}

pub(super) struct TestHost {
    pub(super) cluster: Scripted,
    pub(super) process: Option<FakeBroker>,
    /// The ports of the controllers that are up.
    pub(super) controllers: Vec<TcpListener>,
    pub(super) options: String,
}

impl TestHost {
    /// Returns broker 1, which has stopped. Its leader has all of its records.
    pub(super) fn stopped() -> Self {
        let cluster = Scripted::start();
        assign(&cluster, &[1, 2, 3]);
        cluster.script().epoch_end = Some(4000);
        for folder in ["bin", "config", "libs", "logs"] {
            fs::create_dir(cluster.tree.path(folder)).unwrap();
        }
        for name in ["bin/kafka-server-start.sh", "libs/kafka_2.13-4.4.0.jar", SERVER_LOG] {
            cluster.tree.write(name, "");
        }
        fs::rename(cluster.tree.path("server.properties"), cluster.tree.path(CONFIG)).unwrap();
        let host = Self { cluster, process: None, controllers: Vec::new(), options: String::new() };
        host.configure(&format!(
            "process.roles=broker\ncontroller.listener.names=CONTROLLER\ncontroller.quorum.voters=9@{}",
            test_support::ports::closing_port()
        ));
        host.log("INFO [KafkaRaftServer nodeId=1] Kafka Server started (kafka.server.KafkaRaftServer)");
        host
    }

    /// Starts the broker's process. Its port accepts connections, and answers nothing.
    pub(super) fn start(&mut self) {
        let port = TcpListener::bind("127.0.0.1:0").unwrap();
        let controller = self.controllers.first().map(|own| format!(",CONTROLLER://{}", own.local_addr().unwrap()));
        self.configure(&format!(
            "listeners=PLAINTEXT://{}{}",
            port.local_addr().unwrap(),
            controller.unwrap_or_default()
        ));
        let log = self.path(SERVER_LOG);
        self.process = Some(FakeBroker::with_open_files(&self.path(CONFIG), OwnedFd::from(port), &[&log]));
        self.keep_metadata_current();
    }

    /// Registers broker `id` on a closed port, with a record at `offset` of the metadata log.
    pub(super) fn stop_peer(&self, id: i32, offset: i64) {
        let endpoint = fields![text("PLAINTEXT"), text("127.0.0.1"), short(1), short(0)];
        let registration = fields![[1, 0, 0], int(id), [7; 16], long(2), list([endpoint]), list([]), [0, 0]];
        self.append(METADATA_LOG, &metadata_batch(offset, &registration));
    }

    /// Stands in for the controller's idle records.
    pub(super) fn keep_metadata_current(&self) {
        set_modified(
            &self.path(METADATA_LOG),
            SystemTime::try_from(jiff::Timestamp::now()).unwrap() + Duration::from_mins(4),
        );
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.cluster.tree.path(name)
    }

    pub(super) fn append(&self, name: &str, bytes: &[u8]) {
        self.cluster.tree.edit(&self.path(name), |contents| contents.extend(bytes));
    }

    /// Sets each of the `settings`, in place of an earlier value.
    pub(super) fn configure(&self, settings: &str) {
        let old = fs::read_to_string(self.path(CONFIG)).unwrap();
        let is_kept = |line: &&str| settings.lines().all(|new| new.split('=').next() != line.split('=').next());
        let lines: Vec<_> = old.lines().filter(is_kept).chain(settings.lines()).collect();
        self.cluster.tree.write(CONFIG, lines.join("\n") + "\n");
    }

    pub(super) fn log(&self, line: &str) {
        let now = jiff::ZonedDateTime::now();
        self.append(SERVER_LOG, format!("{} {line}\n", now.strftime("[%Y-%m-%d %H:%M:%S,%3f]")).as_bytes());
    }

    /// Returns every source of this host.
    pub(super) fn sources(&self) -> Vec<Blindness> {
        let mut names = Vec::new();
        for folder in ["config", "logs", "d1", "d1/t-0", "d1/__cluster_metadata-0"] {
            let entries = fs::read_dir(self.path(folder)).unwrap();
            names.extend(entries.map(|entry| format!("{folder}/{}", entry.unwrap().file_name().display())));
        }
        names.sort();
        let others = [
            file("d1"),
            file("/dev/kmsg"),
            Blindness::FrozenBroker(2),
            Blindness::FrozenBroker(3),
            Blindness::NoEpochs,
            Blindness::HiddenTopics,
            Blindness::OtherCluster,
            Blindness::NoConfiguration,
        ];
        names.into_iter().map(|name| Blindness::File(name.into())).chain(others).collect()
    }

    pub(super) fn run(&self, command: &str) -> RunOutput {
        self.run_as(program(&self.path(".")), &format!("--config {CONFIG} {command}"))
    }

    pub(super) fn run_blind(&self, command: &str, blindness: &Blindness) -> RunOutput {
        let mut program = program(&self.path("."));
        match blindness {
            Blindness::File(name) => {
                preload(&mut program, FAILING_LIBC).env("FAIL_BELOW", self.path(name));
            }
            Blindness::FrozenBroker(id) => {
                self.cluster.script().frozen = Some(*id);
                self.cluster
                    .tree
                    .write("impatient.properties", "request.timeout.ms=500\nsocket.connection.setup.timeout.ms=500\n");
                program.args(["--command-config", "impatient.properties"]);
            }
            Blindness::NoEpochs => self.cluster.script().epoch_end = None,
            Blindness::HiddenTopics => self.cluster.script().may_describe_topics = false,
            Blindness::OtherCluster => self.cluster.script().cluster_id = "AAAAAAAAAAAAAAAAAAAAAg",
            Blindness::NoConfiguration => return self.run_as(program, &format!("--log-dirs d1 {command}")),
        }
        self.run_as(program, &format!("--config {CONFIG} {command}"))
    }

    fn run_as(&self, mut program: Command, line: &str) -> RunOutput {
        let line = format!("--kafka-version 4.4.0 {} {line}", self.options);
        run_output(program.args(line.split_whitespace()).output().unwrap())
    }
}
