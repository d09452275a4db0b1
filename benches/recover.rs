//! Compares krescue with a real broker's log loading on the same log dirs, in alternating runs.
//!
//! `cargo bench --bench recover [-- NAME.. ROUNDS SIZE]`, such as `-- throttled fast 1 1024MiB`. `SIZE` replaces the
//! unflushed bytes of each host. Below 1 GiB, no step is a recovery. `KRESCUE` names another binary. The benchmark needs
//! root, what the broker tests need, and 9 GiB below the target folder.
//!
//! The broker's time comes from its line `Loaded N logs in T ms`, and krescue's is the wall-clock time of its commands.
//! Before each run the recovery points, the producer snapshots and the state dir are removed, so both read every batch.
#![expect(
    clippy::unwrap_used,
    clippy::panic,
    clippy::print_stdout,
    clippy::indexing_slicing,
    reason = "a bench prints, and fails by panicking"
)]

#[path = "recover/logs.rs"]
mod logs;
#[path = "recover/slow_disk.rs"]
mod slow_disk;
#[expect(dead_code, unused_imports, reason = "the broker tests use the rest")]
#[path = "../tests/broker/support/mod.rs"]
mod support;

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use logs::{RECOVER, fill, forget, log_dir, median};
use serde_json::Value;
use slow_disk::SlowDisk;
use std::sync::Arc;
use support::broker::{Broker, STARTUP_TIMEOUT};
use support::kafka::{Kafka, run, target};
use support::krescue::Answer;
use support::process::Process;

const VERSION: &str = "4.4.0";
/// The default number of runs of each program.
const ROUNDS: usize = 3;

/// The contents of the log dirs and the settings of a comparison.
#[derive(Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
struct Shape {
    name: &'static str,
    partitions: usize,
    segments: usize,
    segment_bytes: usize,
    batch_bytes: usize,
    /// The broker's recovery threads for its only log dir. Two are the default from Kafka 4.0 on.
    threads: u32,
    /// Whether the files leave the page cache before each step.
    cold: bool,
    /// The disk's limit in bytes per second.
    rate: Option<u64>,
    /// Whether krescue's side is every next step and then Kafka's loading. Otherwise it is `recover` alone.
    follows_steps: bool,
    /// How many times faster krescue is meant to be.
    goal: f64,
}

const FAST: Shape = Shape {
    name: "fast",
    partitions: 200,
    segments: 1,
    segment_bytes: 20 << 20,
    batch_bytes: 16 << 10,
    threads: 2,
    cold: false,
    rate: None,
    follows_steps: true,
    goal: 2.0,
};

const SHAPES: [Shape; 5] = [
    Shape {
        name: "throttled",
        partitions: 20,
        segment_bytes: 128 << 20,
        cold: true,
        rate: Some(50_000_000),
        goal: 1.0 / 1.1,
        ..FAST
    },
    FAST,
    Shape {
        name: "fast-cold",
        cold: true,
        ..FAST
    },
    Shape {
        name: "large",
        partitions: 1,
        segments: 4,
        segment_bytes: 1 << 30,
        threads: 1,
        follows_steps: false,
        goal: 4.0,
        ..FAST
    },
    Shape {
        name: "small",
        partitions: 2000,
        segment_bytes: 2 << 10,
        batch_bytes: 512,
        threads: 1,
        follows_steps: false,
        goal: 20.0,
        ..FAST
    },
];

fn main() {
    let (mut shapes, mut rounds, mut mib) = (Vec::new(), ROUNDS, None);
    for word in std::env::args().skip(1).filter(|it| it != "--bench") {
        if let Some(shape) = SHAPES.iter().find(|it| it.name == word) {
            shapes.push(*shape);
        } else if let Some(Ok(size)) = word.strip_suffix("MiB").map(str::parse::<usize>) {
            mib = Some(size);
        } else if let Ok(number @ 1..) = word.parse::<usize>() {
            rounds = number;
        } else {
            panic!(
                "{word} is no number of rounds, no size such as 1024MiB, and none of {:?}",
                SHAPES.map(|it| it.name)
            );
        }
    }
    if shapes.is_empty() {
        shapes.extend(SHAPES);
    }
    for mut shape in shapes {
        if let Some(mib) = mib {
            shape.segment_bytes = (mib << 20) / (shape.partitions * shape.segments);
        }
        let folder = target().join("kafka/bench").join(shape.name);
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).unwrap();
        Host::create(shape, &folder).compare(rounds);
        fs::remove_dir_all(folder).unwrap();
    }
}

/// A crashed broker.
struct Host<'a> {
    shape: Shape,
    folder: &'a Path,
    kafka: Arc<Kafka>,
    bytes: usize,
    disk: Option<SlowDisk>,
}

impl<'a> Host<'a> {
    fn create(shape: Shape, folder: &'a Path) -> Self {
        let bytes = shape.partitions * shape.segments * shape.segment_bytes;
        let disk = shape
            .rate
            .map(|rate| SlowDisk::mount(folder, 2 * bytes + (2 << 30), rate));
        let kafka = Kafka::resolve(VERSION);
        let threads = format!("num.recovery.threads.per.data.dir={}", shape.threads);
        let dirs = format!("log.dirs={}", log_dir(folder).display());
        let mut broker = Broker::create(
            kafka.clone(),
            folder,
            &["log.retention.ms=-1", &threads, &dirs],
        );
        broker.start();
        let mut create = kafka.java("256m", "org.apache.kafka.tools.TopicCommand");
        create.args(["--bootstrap-server", &broker.bootstrap()]);
        create.args(["--create", "--topic", "bench", "--partitions"]);
        run(
            create.arg(shape.partitions.to_string()),
            "creating the topic",
        );
        // The broker creates the dirs after it has answered. At startup it treats a dir without its metadata as a stray.
        let asked = Instant::now();
        let is_made = |dir: &&PathBuf| dir.join("partition.metadata").exists();
        while partition_dirs(folder).iter().filter(is_made).count() < shape.partitions {
            assert!(
                asked.elapsed() < STARTUP_TIMEOUT,
                "the broker does not make its partitions"
            );
            std::thread::sleep(Duration::from_millis(100));
        }
        broker.kill();
        for dir in partition_dirs(folder) {
            fill(&dir, shape.segments, shape.segment_bytes, shape.batch_bytes);
        }
        let host = Self {
            shape,
            folder,
            kafka,
            bytes,
            disk,
        };
        run(&mut krescue(&host.words(RECOVER)), "making the indexes");
        host
    }

    fn compare(&self, rounds: usize) {
        let Shape {
            name,
            partitions,
            goal,
            ..
        } = self.shape;
        println!(
            "{name}: {} MiB in {partitions} partitions",
            self.bytes >> 20
        );
        let round = |_| {
            let ours = self.measure("with krescue", Self::with_krescue);
            (ours, self.measure("Kafka alone", Self::load))
        };
        let rounds: Vec<_> = (0..rounds).map(round).collect();
        let ratio = median(rounds.iter().map(|(ours, theirs)| theirs / ours));
        println!(
            "{name}: with krescue {:.2} s, Kafka alone {:.2} s: {ratio:.2} x as fast, {:.2} x the time (goal: {:.2} x the time)",
            median(rounds.iter().map(|it| it.0)),
            median(rounds.iter().map(|it| it.1)),
            1.0 / ratio,
            1.0 / goal
        );
    }

    /// Restores the state after the crash, and returns the seconds that `way` takes from there.
    #[expect(clippy::cast_precision_loss, reason = "a ratio")]
    fn measure(&self, label: &str, way: fn(&Self) -> Duration) -> f64 {
        let dirs = partition_dirs(self.folder);
        for dir in dirs.iter().filter(|_| self.shape.follows_steps) {
            // Kafka preallocates the indexes of an active segment.
            for (suffix, len) in [("index", 10_485_760), ("timeindex", 10_485_756)] {
                let index = File::options()
                    .write(true)
                    .open(dir.join(format!("{:020}.{suffix}", 0)));
                index.unwrap().set_len(len).unwrap();
            }
        }
        forget(self.folder, &dirs, false);
        let read = || self.disk.as_ref().map(SlowDisk::bytes_read);
        let (before, took, after) = (read(), way(self), read());
        let passes = after
            .zip(before)
            .map(|(after, before)| (after - before) as f64 / self.bytes as f64);
        let passes = passes.map(|it| format!(", {it:.3} passes"));
        println!("  {label}: {took:.2?}{}", passes.unwrap_or_default());
        took.as_secs_f64()
    }

    fn with_krescue(&self) -> Duration {
        if !self.shape.follows_steps {
            return self
                .step("recover", &self.words(&format!("{RECOVER} --json")))
                .0;
        }
        let preflight = || self.step("preflight", &self.words("preflight --json"));
        let (mut total, mut summary) = preflight();
        if let Ok(mut next) = serde_json::from_value::<Vec<String>>(summary["next_command"].take())
        {
            next.extend(["--apply", "--yes-to-all", "--json"].map(str::to_owned));
            total += self.step(&summary["next_text"].to_string(), &next).0;
            let (took, last) = preflight();
            (total, summary) = (total + took, last);
        }
        assert!(
            summary["next_command"].is_null() && summary["verdict"] != "do_not_start",
            "{summary}"
        );
        let loading = self.load();
        println!("    Kafka's loading: {loading:.2?}");
        total + loading
    }

    fn words(&self, command: &str) -> Vec<String> {
        let [config, state] =
            ["server.properties", "state"].map(|it| self.folder.join(it).display().to_string());
        let options = [
            "--config",
            &config,
            "--state-dir",
            &state,
            "--kafka-version",
            VERSION,
        ];
        options
            .into_iter()
            .chain(command.split(' '))
            .map(str::to_owned)
            .collect()
    }

    /// Runs krescue, and returns its time and its summary.
    fn step(&self, label: &str, words: &[String]) -> (Duration, Value) {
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
    fn load(&self) -> Duration {
        let test = self.kafka.java("1g", "BootAndHalt");
        let mut command = Command::new(test.get_program());
        command.args(
            test.get_args()
                .filter(|it| !it.to_string_lossy().starts_with("-XX:")),
        );
        command.arg(self.folder.join("server.properties"));
        let mut process = Process::spawn(&mut self.prepare(command), &self.folder.join("boot.log"));
        process.wait(Duration::from_hours(1));
        let output = process.output();
        let loaded = output.split_once(&format!("Loaded {} logs in ", self.shape.partitions));
        let (_, rest) = loaded.unwrap_or_else(|| panic!("{output}"));
        Duration::from_millis(rest.split_once("ms").unwrap().0.trim().parse().unwrap())
    }

    /// Gives the next command the cache and the disk of this host.
    fn prepare(&self, command: Command) -> Command {
        if self.shape.cold {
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

fn partition_dirs(folder: &Path) -> Vec<PathBuf> {
    fs::read_dir(log_dir(folder))
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| {
            path.file_name()
                .unwrap()
                .to_string_lossy()
                .starts_with("bench-")
        })
        .collect()
}

fn krescue(words: &[String]) -> Command {
    let binary =
        std::env::var_os("KRESCUE").unwrap_or_else(|| env!("CARGO_BIN_EXE_krescue").into());
    let mut command = Command::new(binary);
    command.args(words);
    command
}
