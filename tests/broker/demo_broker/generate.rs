//! Generates `demo-data/broker.tar.zst`:
//! `cargo test --test broker generates_the_demo_broker -- --ignored --nocapture`.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant, UNIX_EPOCH};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use serde_json::json;
use test_support::fixture::partition_dir;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::batches::batches;
use test_support::real_kafka::broker::{Broker, ClusterMember, STARTUP_TIMEOUT};
use test_support::real_kafka::kafka::{Kafka, run};
use test_support::real_kafka::pack::pack;
use test_support::real_kafka::source::now_ms;
use test_support::real_kafka::{isolation, tree};

use super::answers::{LOG_DIRS, Recorder};
use crate::demo::hurt;
use crate::reference_loader::work_folder;

pub(super) const VERSION: &str = "4.4.0";
const SETTINGS: [&str; 5] = [
    "min.insync.replicas=2",
    "offsets.topic.num.partitions=2",
    "offsets.topic.replication.factor=3",
    "transaction.state.log.num.partitions=2",
    "transaction.state.log.replication.factor=3",
];
/// Settings that only steer the generation. The demo's `server.properties` leaves them out.
pub(super) const GENERATOR_SETTINGS: [&str; 5] = [
    // No retention check runs, and only a clean shutdown writes the recovery points.
    "log.initial.task.delay.ms=3600000",
    // The `.deleted` files of the log cleaner are still there at the kill.
    "log.segment.delete.delay.ms=3600000",
    "log.cleaner.backoff.ms=3000",
    "broker.session.timeout.ms=18000",
    "auto.leader.rebalance.enable=false",
];
/// Each topic with the replicas of its partitions, its segment size in KiB, and its other settings.
pub(super) const TOPICS: [(&str, &str, u32, &str); 10] = [
    ("orders", "1,2,3/2,3,1/3,1,2", 32, "index.interval.bytes=2048"),
    ("payments", "2,3,1/1,2,3", 32, "retention.ms=2592000000"),
    ("clicks", "1,3,2/2,1,3/1,2,3", 24, "retention.ms=432000000"),
    ("metrics", "2,1,3", 24, "retention.ms=259200000"),
    ("audit", "1,2,3", 8, "message.timestamp.type=LogAppendTime"),
    ("users", "2,3,1", 24, "cleanup.policy=compact"),
    ("sessions", "1,3,2", 16, "cleanup.policy=compact"),
    ("invoices", "2,1,3", 1024, "retention.ms=2592000000"),
    ("telemetry", "3,1,2", 24, "retention.ms=345600000"),
    ("notifications", "1,2,3", 32, "retention.ms=432000000"),
];
const SAMPLES: u32 = 80;
const SAMPLE_INTERVAL: Duration = Duration::from_secs(3);

struct Cluster {
    brokers: Vec<Broker>,
    admin: Admin,
    traffic: Admin,
}

#[test]
#[ignore = "writes demo-data/broker.tar.zst; needs GNU tar and zstd"]
fn generates_the_demo_broker() {
    let Some(kafka) = isolated_kafka() else {
        return;
    };
    let folder = work_folder("demo-broker");
    let mut cluster = Cluster::start(&kafka, &folder);
    cluster.write_old_records();
    cluster.restart_broker_3();
    cluster.write_recent_records();
    let killed_at = cluster.kill_broker_3();
    let (recorded_at, answers) = cluster.record_answers();

    let demo = folder.join("demo");
    let times = (killed_at, recorded_at);
    copy_broker(&cluster.brokers[2], &demo, times);
    fs::write(demo.join("answers.jsonl"), answers).unwrap();
    drop(cluster);
    hurt(&demo);
    assert!(pack_demo(&demo, "broker") < 1_300_000);
    fs::remove_dir_all(&folder).unwrap();
}

/// Copies a killed broker into the new folder `demo`.
pub(super) fn copy_broker(killed: &Broker, demo: &Path, (killed_at, recorded_at): (i64, i64)) {
    fs::create_dir(demo).unwrap();
    for dir in ["data1", "data2"] {
        tree::copy(&killed.folder().join(dir), &demo.join(dir));
        backdate_segments(&demo.join(dir));
    }
    fs::write(demo.join("server.properties"), demo_properties(killed)).unwrap();
    let about = format!(
        "# Times are in milliseconds since 1970. The demo's clock starts at recorded.at.\n\
         kafka.version={VERSION}\nkilled.at={killed_at}\nrecorded.at={recorded_at}\n"
    );
    fs::write(demo.join("about.properties"), about).unwrap();
}

/// Packs the folder `demo` as `demo-data/NAME.tar.zst`, and returns the size of the archive.
pub(super) fn pack_demo(demo: &Path, name: &str) -> u64 {
    let mut names = vec!["about.properties", "answers.jsonl", "server.properties", "data1", "data2"];
    names.retain(|name| demo.join(name).exists());
    pack(demo, &names, &format!("demo-data/{name}.tar.zst"))
}

/// Returns Kafka inside the test's own namespaces. Outside, it runs the calling test there and returns `None`.
pub(super) fn isolated_kafka() -> Option<Arc<Kafka>> {
    let kafka = Kafka::resolve(VERSION);
    if isolation::is_inside() {
        return Some(kafka);
    }
    let mut command = isolation::test_command(std::thread::current().name().unwrap());
    let output = run(command.arg("--ignored"), "the generator");
    assert!(String::from_utf8_lossy(&output.stdout).contains("1 passed"));
    None
}

/// Returns `answers.jsonl` with the lines of `recorders`.
pub(super) fn answers_file(brokers: &[Broker], recorders: [Recorder; 2]) -> String {
    let brokers = brokers.iter();
    let addresses: BTreeMap<_, _> = brokers.map(|broker| (broker.bootstrap(), broker.seat.id)).collect();
    let header = json!({ "brokers": addresses });
    let [one, two] = recorders.map(|recorder| recorder.lines);
    format!("{header}\n{one}{two}")
}

impl Cluster {
    fn start(kafka: &Arc<Kafka>, folder: &Path) -> Self {
        let settings = [SETTINGS, GENERATOR_SETTINGS].concat();
        let brokers = ClusterMember::of_cluster(3).into_iter().map(|seat| {
            let folder = folder.join(format!("node{}", seat.id));
            fs::create_dir(&folder).unwrap();
            let broker = Broker::for_member(Arc::clone(kafka), &folder, seat, &settings);
            broker.format(&[]);
            broker
        });
        let mut brokers: Vec<_> = brokers.collect();
        brokers.iter_mut().for_each(Broker::launch);
        brokers.iter_mut().for_each(Broker::wait_until_up);
        let bootstrap = format!("{},{}", brokers[0].bootstrap(), brokers[1].bootstrap());
        let mut admin = Admin::start(kafka, &bootstrap);
        for (topic, replicas, kib, setting) in TOPICS {
            let segment = format!("{}={}", kafka.segment_key(), kib * 1024);
            admin.run(&format!("create {topic} {replicas} {segment} {setting}"));
        }
        Self { brokers, admin, traffic: Admin::start_class(kafka, "DemoTraffic", &bootstrap) }
    }

    fn write_old_records(&mut self) {
        self.traffic.run("history 168 60");
        for _ in 0..8 {
            self.traffic.run("transactions sessions 1");
        }
        self.traffic.run("delete-records telemetry 250");
        self.admin.run("commit billing notifications 0 300");
        self.traffic.run("close");
    }

    /// A clean shutdown writes the recovery points, so later segments are the ones that Kafka recovers.
    fn restart_broker_3(&mut self) {
        self.wait_for_isr("1,2,3");
        self.brokers[2].stop();
        self.brokers[2].start();
        self.wait_for_isr("1,2,3");
        for partition in ["orders 2", "telemetry 0"] {
            self.admin.run(&format!("elect {partition}"));
        }
    }

    fn write_recent_records(&mut self) {
        self.traffic.run("history 60 0");
        for _ in 0..8 {
            self.traffic.run("transactions sessions 1");
        }
        self.admin.run("commit billing notifications 0 1200");
        self.admin.run("commit search notifications 0 900");
        // The page that is zeroed later must not be the first one of the active segment.
        let orders = partition_dir(self.brokers[2].folder(), "orders-2");
        let active_size = || fs::metadata(segments(&orders).pop().unwrap()).unwrap().len();
        for round in 0.. {
            self.traffic.run("transactions orders 3");
            if round >= 3 && (9_000..24_000).contains(&active_size()) {
                break;
            }
        }
        self.traffic.run("open-transactions orders 3");
        self.traffic.run("open-transactions sessions 1");
        self.traffic.run("acks-one telemetry 1");
        self.traffic.run("write");
        self.wait_for_isr("1,2,3");
    }

    /// Kills broker 3 while it holds records that the others have not fetched. Returns the time of the kill.
    fn kill_broker_3(&mut self) -> i64 {
        self.traffic.run("write");
        self.signal_others(Signal::SIGSTOP);
        // The fetches that are already waiting are answered with the first batch.
        self.traffic.run("acks-one telemetry 3");
        self.traffic.run("acks-one telemetry 37");
        self.traffic.run("write-async");
        self.brokers[2].kill();
        let killed_at = now_ms();
        self.signal_others(Signal::SIGCONT);
        self.wait_for_isr("1,2");
        killed_at
    }

    /// Samples brokers 1 and 2 while they take writes. Returns the time of the first sample and the recording.
    fn record_answers(&mut self) -> (i64, String) {
        for _ in 0..8 {
            self.traffic.run("write");
        }
        let first = now_ms();
        let mut recorders = [0, 1].map(|index| Recorder::connect(&self.brokers[index], first));
        let mut at = first;
        for _ in 0..SAMPLES {
            let started = Instant::now();
            for recorder in &mut recorders {
                recorder.sample(at);
            }
            self.traffic.run("write");
            std::thread::sleep(SAMPLE_INTERVAL.saturating_sub(started.elapsed()));
            at = now_ms();
        }
        (first, answers_file(&self.brokers, recorders))
    }

    fn signal_others(&self, signal: Signal) {
        for broker in &self.brokers[..2] {
            let id = i32::try_from(broker.process_id().unwrap()).unwrap();
            killpg(Pid::from_raw(id), signal).unwrap();
        }
    }

    fn wait_for_isr(&mut self, isr: &str) {
        let deadline = Instant::now() + STARTUP_TIMEOUT;
        let topics = TOPICS.map(|(topic, replicas, ..)| (topic, replicas.split('/').count()));
        let internal = [("__consumer_offsets", 2), ("__transaction_state", 2)];
        for (topic, partitions) in topics.into_iter().chain(internal) {
            for partition in 0..partitions {
                loop {
                    let state = self.admin.try_run(&format!("state {topic} {partition}"));
                    if (state.as_ref()).is_ok_and(|text| text.split(' ').nth(1) == Some(isr)) {
                        break;
                    }
                    assert!(Instant::now() < deadline, "{topic}-{partition}: {state:?}");
                    std::thread::sleep(Duration::from_millis(200));
                }
            }
        }
    }
}

/// Returns the settings of each topic as a line for Kafka's log loader.
pub(super) fn topic_overrides(kafka: &Kafka) -> String {
    let key = kafka.segment_key();
    let line = |(topic, _, kib, setting)| format!("{topic} {key}={} {setting}\n", kib * 1024);
    TOPICS.map(line).concat()
}

/// Returns the broker's settings with each key once, without the generator's own.
fn demo_properties(broker: &Broker) -> String {
    let text = fs::read_to_string(broker.properties()).unwrap();
    let lines = text.lines().filter(|line| !GENERATOR_SETTINGS.contains(line));
    let mut values: BTreeMap<_, _> = lines.filter_map(|line| line.split_once('=')).collect();
    let log_dirs = LOG_DIRS.join(",");
    values.insert("log.dirs", &log_dirs);
    values.iter().fold(String::new(), |mut text, (key, value)| {
        writeln!(text, "{key}={value}").unwrap();
        text
    })
}

/// Sets the modification time of each segment to its newest record, as if the backdated records had been written then.
fn backdate_segments(log_dir: &Path) {
    let entries = fs::read_dir(log_dir).unwrap();
    let dirs = entries.map(|entry| entry.unwrap().path());
    for log in dirs.filter(|path| path.is_dir()).flat_map(|dir| segments(&dir)) {
        let bytes = fs::read(&log).unwrap();
        let max_timestamps = batches(&bytes).into_iter().filter_map(|batch| {
            let field = bytes[batch.position + 35..].first_chunk().unwrap();
            u64::try_from(i64::from_be_bytes(*field)).ok()
        });
        if let Some(newest) = max_timestamps.max() {
            for extension in ["log", "index", "timeindex"] {
                let file = log.with_extension(extension);
                if file.exists() {
                    tree::set_modified(&file, UNIX_EPOCH + Duration::from_millis(newest));
                }
            }
        }
    }
}

/// Returns the `.log` files of a partition, oldest first.
pub(super) fn segments(partition: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(partition).unwrap();
    let mut logs: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
    logs.retain(|path| path.extension().is_some_and(|suffix| suffix == "log"));
    logs.sort();
    logs
}
