//! Real brokers of which the first has its log dirs on a volume of its own, and producers that outlive its crashes.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use serde_json::Value;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::{Broker, ClusterMember, STARTUP_TIMEOUT};
use test_support::real_kafka::compare::{SnapshotOrder, differences};
use test_support::real_kafka::kafka::{JvmExtras, Kafka, run};
use test_support::real_kafka::krescue::{Answer, binary};
use test_support::real_kafka::loader::{self, Loaded};
use test_support::real_kafka::source::now_ms;
use test_support::real_kafka::tree;

use crate::reference_loader::work_folder;

const SETTINGS: [&str; 7] = [
    "broker.session.timeout.ms=4000",
    "broker.heartbeat.interval.ms=500",
    "transaction.state.log.num.partitions=1",
    "log.cleaner.backoff.ms=500",
    "log.segment.delete.delay.ms=1000",
    "leader.imbalance.check.interval.seconds=2",
    "replica.lag.time.max.ms=20000",
];

pub(super) struct Node {
    kafka: Arc<Kafka>,
    pub(super) folder: PathBuf,
    /// The mount point, which has the first broker's `server.properties` and log dirs.
    pub(super) volume: PathBuf,
    mounted_at: SystemTime,
    pub(super) brokers: Vec<Broker>,
    pub(super) ledger: Admin,
}

/// Waits until `condition` holds. It is checked often, so that a kill can follow within a millisecond.
#[track_caller]
pub(super) fn wait_until(mut condition: impl FnMut() -> bool) {
    let began = Instant::now();
    while !condition() {
        assert!(began.elapsed() < 2 * STARTUP_TIMEOUT, "the condition never held");
        std::thread::sleep(Duration::from_micros(300));
    }
}

impl Node {
    pub(super) fn start(name: &str, version: &str, file_system: &str, brokers: u32) -> Self {
        let kafka = Kafka::resolve(version);
        let folder = work_folder(&format!("process-crash-{name}-{version}-{file_system}"));
        let image = folder.join("volume.img");
        let volume = folder.join("volume");
        fs::create_dir(&volume).unwrap();
        fs::File::create(&image).unwrap().set_len(8 << 30).unwrap();
        run(Command::new(format!("mkfs.{file_system}")).arg("-q").arg(&image), "making a volume");
        run(Command::new("mount").arg(&image).arg(&volume), "mounting a volume");
        let mounted_at = SystemTime::now();
        let launch = |seat: ClusterMember| {
            let home = if seat.id == 1 { volume.clone() } else { folder.join(format!("broker-{}", seat.id)) };
            fs::create_dir_all(&home).unwrap();
            let mut broker = Broker::for_member(Arc::clone(&kafka), &home, seat, &SETTINGS);
            broker.has_own_pids = true;
            broker.format(&[]);
            broker.launch();
            broker
        };
        let mut brokers: Vec<_> = ClusterMember::of_cluster(brokers).into_iter().map(launch).collect();
        brokers.iter_mut().for_each(Broker::wait_until_up);
        let jars = vec![kafka.jar_from("Ledger", include_str!("Ledger.java"))];
        let mut command = kafka.java_with("512m", "Ledger", &JvmExtras { jars, ..JvmExtras::default() });
        command.arg(brokers.iter().map(Broker::bootstrap).collect::<Vec<_>>().join(","));
        Self { kafka, folder, volume, mounted_at, brokers, ledger: Admin::spawn(command) }
    }

    /// Returns the dir of a topic's only partition.
    pub(super) fn partition_dir(&self, topic: &str) -> PathBuf {
        let find = || {
            ["data1", "data2"]
                .map(|dir| self.volume.join(dir).join(format!("{topic}-0")))
                .into_iter()
                .find(|dir| dir.exists())
        };
        wait_until(|| find().is_some());
        find().unwrap()
    }

    /// Waits until every producer has written again, and the broker has checkpointed that on a mount of over a minute.
    pub(super) fn await_load(&mut self) {
        self.ledger.run("acknowledged");
        while self.ledger.run("acknowledged") == "0" {
            self.await_checkpoint(SystemTime::now() + Duration::from_secs(1));
        }
        self.await_checkpoint(self.mounted_at + Duration::from_secs(66));
    }

    pub(super) fn await_checkpoint(&self, time: SystemTime) {
        wait_until(|| SystemTime::now() >= time);
        for dir in ["data1", "data2"] {
            let checkpoint = self.volume.join(dir).join("replication-offset-checkpoint");
            // In a log dir without partitions, it stays empty.
            wait_until(|| checkpoint.metadata().is_ok_and(|stat| stat.len() == 0 || stat.modified().unwrap() >= time));
        }
    }

    /// Runs krescue on the broker in `home` with the state dir of this name.
    pub(super) fn krescue_on(&self, home: &Path, state: &str, words: &str) -> Answer {
        Answer::new(&self.command(home, state, words).output().unwrap())
    }

    /// Returns the first `count` passes of `prescan` with the state dir of this name.
    pub(super) fn prescan_passes(&self, state: &str, count: usize) -> Vec<Value> {
        let mut command = self.command(&self.volume, state, "prescan --interval 5s");
        let mut service = command.stdout(Stdio::piped()).spawn().unwrap();
        let lines = BufReader::new(service.stdout.take().unwrap()).lines();
        let passes = lines.take(count).map(|line| serde_json::from_str(&line.unwrap()).unwrap()).collect();
        service.kill().unwrap();
        service.wait().unwrap();
        passes
    }

    fn command(&self, home: &Path, state: &str, words: &str) -> Command {
        let mut command = Command::new(binary());
        command.arg("--config").arg(home.join("server.properties")).arg("--state-dir").arg(self.folder.join(state));
        command.args(["--kafka-version", &self.kafka.version]).args(words.split(' ')).arg("--json");
        command
    }

    pub(super) fn krescue(&self, words: &str) -> Answer {
        self.krescue_on(&self.volume, "state", words)
    }

    /// Copies the first broker's files with their times into `home`.
    pub(super) fn copy_to(&self, home: &Path) {
        let _ = fs::remove_dir_all(home);
        fs::create_dir(home).unwrap();
        for dir in ["data1", "data2"] {
            tree::copy(&self.volume.join(dir), &home.join(dir));
        }
        let settings = fs::read_to_string(self.brokers[0].properties()).unwrap();
        let settings = settings.replace(self.volume.to_str().unwrap(), home.to_str().unwrap());
        fs::write(home.join("server.properties"), settings).unwrap();
    }

    /// Recovers the killed broker, and compares `topics` with Kafka's recovery of a copy. Returns krescue's summary.
    ///
    /// The indexes are left to the ledger's searches. A running broker makes other entries than a recovery does.
    pub(super) fn recover_and_compare(&self, topics: &[&str]) -> Value {
        let copy = self.folder.join("copy");
        self.copy_to(&copy);
        let mut answer = self.krescue("recover --apply --yes-to-all");
        assert_eq!(answer.exit, 0, "{}", answer.tail());
        fs::write(copy.join("topics"), "").unwrap();
        let properties = copy.join("server.properties");
        let configs = copy.join("topics");
        let node = loader::Node { properties: &properties, topics: &configs, now: now_ms(), log_dirs: Vec::new() };
        let loaded = loader::load(&self.kafka, &node);
        for topic in topics {
            let ours = self.partition_dir(topic);
            let theirs = copy.join(ours.strip_prefix(&self.volume).unwrap());
            assert_eq!(loaded[&theirs], Loaded::Yes);
            let read = |dir| tree::read(dir, |name| !matches!(name.rsplit('.').next(), Some("index" | "timeindex")));
            assert_eq!(differences(SnapshotOrder::Free, &read(&theirs), &read(&ours)), [""; 0], "{topic}");
        }
        answer.lines.pop().unwrap()
    }

    /// Mounts the volume again. After a `power_cut`, its unwritten pages are lost.
    pub(super) fn remount(&self, power_cut: bool) {
        let device = self.volume.metadata().unwrap().dev();
        assert_ne!(device, self.folder.metadata().unwrap().dev());
        if power_cut {
            run(Command::new("xfs_io").args(["-x", "-c", "shutdown"]).arg(&self.volume), "cutting the power");
        }
        run(Command::new("umount").arg(&self.volume), "unmounting the volume");
        run(Command::new("mount").arg(self.folder.join("volume.img")).arg(&self.volume), "mounting the volume");
    }

    pub(super) fn remove(self) {
        let Self { folder, volume, brokers, ledger, .. } = self;
        drop(ledger);
        for mut broker in brokers.into_iter().filter(|broker| broker.process_id().is_some()) {
            broker.kill();
        }
        run(Command::new("umount").arg(volume), "unmounting the volume");
        fs::remove_dir_all(folder).unwrap();
    }
}
