//! Cuts the power of a single broker again and again, under transactions and with `krescue prescan` running.
//!
//! After each cut, Kafka recovers one copy of the ext4 volume by itself. The command of `krescue-recover.service` recovers
//! another, on which the next round continues. The state dir is on the volume, so it is cut too, and its reads count.
//!
//! `KRESCUE_ROUNDS` is the number of cuts, 20 by default. A failure keeps the volume of its cut as `cut.img`.

mod survey;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::{Broker, STARTUP_TIMEOUT};
use test_support::real_kafka::isolation;
use test_support::real_kafka::kafka::{JvmExtras, Kafka, run};
use test_support::real_kafka::krescue::{Answer, binary};
use test_support::real_kafka::process::Process;
use test_support::real_kafka::random::Random;

use super::faults::Volume;
use super::intact::{HIGH_WATERMARKS, checkpoint};
use crate::broker_operations::eventually;
use crate::recovery_equivalence::number;
use crate::reference_loader::work_folder;
use survey::{Survey, unflushed_segments};

const VERSION: &str = "4.4.0";
/// With less data, the reads that every startup needs would be most of the limit.
const MIN_UNFLUSHED: u64 = 200 << 20;
const SETTINGS: [&str; 6] = [
    "transaction.state.log.num.partitions=1",
    "transaction.max.timeout.ms=86400000",
    "replica.high.watermark.checkpoint.interval.ms=300",
    "log.flush.offset.checkpoint.interval.ms=1000",
    "broker.session.timeout.ms=3000",
    "broker.heartbeat.interval.ms=200",
];

#[test]
fn each_recovery_is_fast_and_kafka_serves_the_same_4_4_0() {
    let kafka = Kafka::resolve(VERSION);
    if !isolation::is_inside() {
        return isolation::run_current_test();
    }
    let mut host = PowerCutBroker::create(&kafka);
    let first = number("KRESCUE_SEED", 1);
    let half_written: usize = (first..first + number("KRESCUE_ROUNDS", 20)).map(|seed| host.round(seed)).sum();
    eprintln!("{half_written} half-written batches below the high watermark in all");
    assert!(half_written > 0);
    host.broker.kill();
    host.volume.unmount();
    fs::remove_dir_all(&host.folder).unwrap();
}

/// Returns the arguments that the packaged unit gives krescue.
fn unit_arguments() -> String {
    let unit = fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/packaging/krescue-recover.service")).unwrap();
    unit.lines().find_map(|line| line.strip_prefix("ExecStart=/usr/bin/env krescue ")).unwrap().to_owned()
}

/// Shows a reboot to the programs in this mount namespace, where the returned file covers the kernel's boot id.
fn write_new_boot_id(folder: &Path) -> PathBuf {
    let file = folder.join("boot-id");
    fs::write(&file, fs::read("/proc/sys/kernel/random/uuid").unwrap()).unwrap();
    file
}

struct PowerCutBroker {
    folder: PathBuf,
    log_dir: PathBuf,
    volume: Volume,
    broker: Broker,
    client: Admin,
}

impl PowerCutBroker {
    fn create(kafka: &Arc<Kafka>) -> Self {
        let folder = work_folder("power-cuts");
        let mut bind = Command::new("mount");
        bind.arg("--bind").arg(write_new_boot_id(&folder));
        run(bind.arg("/proc/sys/kernel/random/boot_id"), "setting a boot id");
        let mount_point = folder.join("volume");
        let log_dir = folder.join("volume/data");
        fs::create_dir(&mount_point).unwrap();
        // The service saves no scan on a volume with few free inodes.
        let volume = Volume::format_with_inodes(folder.join("volume.img"), &mount_point, 2 << 30, 32_768);
        volume.mount();
        let log_dirs = format!("log.dirs={}", log_dir.display());
        let mut broker = Broker::create(Arc::clone(kafka), &folder, &[&SETTINGS[..], &[&log_dirs]].concat());
        broker.start();
        let jar = kafka.jar_from("CutClient", include_str!("CutClient.java"));
        let mut java = kafka.java_with("512m", "CutClient", &JvmExtras { jars: vec![jar], ..JvmExtras::default() });
        java.arg(broker.bootstrap());
        let mut client = Admin::spawn(java);
        client.run("create");
        Self { folder, log_dir, volume, broker, client }
    }

    /// Checks one cut, and returns the number of its half-written batches.
    fn round(&mut self, seed: u64) -> usize {
        let scanned = self.kill_under_load(seed);
        self.write_back(&scanned, &mut Random::new(seed));
        let cut = self.folder.join("cut.img");
        self.volume.save_written(&cut);
        write_new_boot_id(&self.folder);

        self.volume.restore(&cut);
        let survey = Survey::of(&self.log_dir);
        let unflushed = self.unflushed_bytes();
        let files = unflushed_segments(&self.log_dir);
        let unscanned = files.map(|(path, size)| size - scanned.get(&path).unwrap_or(&0)).sum();
        let by_kafka_alone = self.start_broker();
        assert!(by_kafka_alone >= unflushed, "only {by_kafka_alone} B of {unflushed} B were counted");
        let expected = self.served();
        self.broker.kill();

        self.volume.restore(&cut);
        let before = self.volume.bytes_read();
        let answer = Answer::new(&self.krescue(&unit_arguments()).output().unwrap());
        let by_krescue = self.volume.bytes_read() - before;
        fs::write(self.folder.join("recover.log"), &answer.text).unwrap();
        let marker = fs::read(self.log_dir.join(".kafka_cleanshutdown")).ok();
        let by_kafka = self.start_broker();
        let served = self.served();

        let share = |bytes: u64| format!("{}.{:02}%", bytes * 100 / unflushed, bytes * 10_000 / unflushed % 100);
        eprintln!(
            "seed {seed}: {} MiB unflushed, {} unscanned; read {} (krescue {}, Kafka {}); exit {}; {} open transactions; {survey:?}",
            unflushed >> 20,
            share(unscanned),
            share(by_krescue + by_kafka),
            share(by_krescue),
            share(by_kafka),
            answer.exit,
            expected.iter().filter(|fact| fact.contains("open since")).count(),
        );
        let files = format!("the files are in {}", self.folder.display());
        // krescue keeps the valid records after the damage of these partitions, and Kafka alone deletes them.
        let is_compared = |fact: &&String| {
            let subject = fact.split(':').next().unwrap();
            !survey.at_stake.contains(subject) && (survey.at_stake.is_empty() || !subject.starts_with("total"))
        };
        let different: Vec<_> = expected.symmetric_difference(&served).filter(is_compared).collect();
        assert!(different.is_empty(), "Kafka alone and after krescue: {different:#?}\n{files}");
        let end_of = |facts: &BTreeSet<String>, partition: &str| -> i64 {
            let start = format!("{partition}: read_uncommitted ends at ");
            let fact = facts.iter().find_map(|fact| fact.strip_prefix(&start)).unwrap();
            fact.split(',').next().unwrap().parse().unwrap()
        };
        for partition in &survey.at_stake {
            assert!(end_of(&served, partition) > end_of(&expected, partition), "{partition} was truncated; {files}");
        }
        assert!(matches!(answer.exit, 0 | 3), "{}", answer.tail());
        assert_eq!(marker, Some(Vec::new()), "the clean shutdown marker; {files}");
        if survey.at_stake.is_empty() {
            assert!((by_krescue + by_kafka) * 20 <= unflushed, "more than 5% was read; {files}");
        }
        survey.half_written
    }

    /// Kills the broker and the service between two passes, and returns the sizes of the segments at the last one.
    fn kill_under_load(&mut self, seed: u64) -> BTreeMap<PathBuf, u64> {
        let mut service = Process::spawn(&mut self.krescue("prescan --interval 1s"), &self.folder.join("prescan.log"));
        self.client.run(&format!("connect {seed}"));
        self.write(2 << 20);
        while self.unflushed_bytes() < MIN_UNFLUSHED {
            self.write(MIN_UNFLUSHED / 10);
        }
        let full_passes = |service: &Process| service.output().matches(r#""unscanned_bytes":0"#).count();
        let before = full_passes(&service);
        eventually(|| full_passes(&service), |passes| *passes >= before + 2);
        // This stands for the rest of a long interval.
        kill(Pid::from_raw(service.id().cast_signed()), Signal::SIGSTOP).unwrap();
        let scanned = unflushed_segments(&self.log_dir).collect();

        // About two thirds of this reach the disk.
        self.write(self.unflushed_bytes() * 3 / 100);
        let ends = self.client.run("ends");
        self.client.run("trickle");
        for (partition, end) in ends.split(' ').map(|pair| pair.split_once('=').unwrap()) {
            let dir = self.log_dir.join(partition);
            let end = end.parse().unwrap();
            eventually(|| checkpoint(&dir, HIGH_WATERMARKS), |watermark| *watermark > Some(end));
        }
        self.broker.kill();
        service.stop(Signal::SIGKILL);
        self.client.run("disconnect");
        scanned
    }

    fn write(&mut self, bytes: u64) {
        self.client.run(&format!("write {bytes}"));
        self.client.wait_for("ending-transactions", "0");
    }

    /// Lets the kernel write none, the first or all of each segment's dirty pages, and then commit its journal.
    fn write_back(&self, synced: &BTreeMap<PathBuf, u64>, random: &mut Random) {
        for (segment, size) in unflushed_segments(&self.log_dir) {
            // A coordinator that goes back to the middle of an old commit can never finish it.
            let is_coordinator = segment.parent().unwrap().ends_with("__transaction_state-0");
            let percent = *random.pick::<u64>(if is_coordinator { &[0, 100] } else { &[0, 50, 70, 80, 90, 100] });
            let from = synced.get(&segment).unwrap_or(&0);
            let length = (size - from) * percent / 100;
            if length > 0 {
                let mut sync = Command::new("xfs_io");
                // The first command starts the writes, and the second waits for them.
                for flag in ["-w", "-a"] {
                    sync.args(["-c", &format!("sync_range {flag} {from} {length}")]);
                }
                run(sync.arg(segment), "writing back pages, which needs xfsprogs,");
            }
        }
        File::open(&self.log_dir).unwrap().sync_all().unwrap();
    }

    /// Starts the broker on a cold cache, and returns the bytes that it read until its logs were loaded.
    fn start_broker(&mut self) -> u64 {
        self.volume.unmount();
        self.volume.mount();
        let before = self.volume.bytes_read();
        self.broker.launch();
        self.broker.wait_for("Loaded 7 logs in", STARTUP_TIMEOUT);
        let read = self.volume.bytes_read() - before;
        self.broker.wait_until_up();
        read
    }

    /// Returns the offsets, the checksums of the records and the producers, as clients see them.
    fn served(&mut self) -> BTreeSet<String> {
        self.client.run("served").split(';').map(str::to_owned).collect()
    }

    fn unflushed_bytes(&self) -> u64 {
        unflushed_segments(&self.log_dir).map(|(_, size)| size).sum()
    }

    fn krescue(&self, words: &str) -> Command {
        let mut command = Command::new(binary());
        command.arg("--config").arg(self.broker.properties()).args(["--kafka-version", VERSION]);
        command.arg("--state-dir").arg(self.log_dir.with_file_name("state"));
        command.args(words.split(' ')).arg("--json").stdin(Stdio::null());
        command
    }
}
