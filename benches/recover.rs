//! Compares krescue with a real broker's log loading on the same log dirs, in alternating runs.
//!
//! `cargo bench --bench recover [-- NAME.. ROUNDS SIZE]`, such as `-- throttled fast 1 1024MiB`. `SIZE` replaces the
//! unflushed bytes of each host. Below 1 GiB, no step is a recovery. `KRESCUE_BINARY` names another binary. The benchmark needs
//! root, what the broker tests need, and 9 GiB below the target folder.
//!
//! The broker's time comes from its line `Loaded N logs in T ms`, and krescue's is the wall-clock time of its commands.
//! Before each run the recovery points, the producer snapshots and the state dir are removed, so both read every batch.
//!
//! A cgroup throttles a loop device, whose counters give the bytes read. For a cold cache, the files' contents are
//! evicted before each step.
#![expect(clippy::unwrap_used, clippy::panic, clippy::print_stdout, reason = "a bench prints, and fails by panicking")]

use std::fs::File;
use std::path::Path;
use std::time::Duration;

use test_support::bench::logs::{RECOVER, fill, forget, median};
use test_support::bench::node::{Node, in_folder, krescue, partition_dirs};
use test_support::bench::slow_disk::SlowDisk;
use test_support::real_kafka::kafka::run;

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

impl Shape {
    fn bytes(self) -> usize {
        self.partitions * self.segments * self.segment_bytes
    }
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
    Shape { name: "fast-cold", cold: true, ..FAST },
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
    let mut shapes = Vec::new();
    let mut rounds = ROUNDS;
    let mut mib = None;
    for word in std::env::args().skip(1).filter(|arg| arg != "--bench") {
        if let Some(shape) = SHAPES.iter().find(|shape| shape.name == word) {
            shapes.push(*shape);
        } else if let Some(Ok(size)) = word.strip_suffix("MiB").map(str::parse::<usize>) {
            mib = Some(size);
        } else if let Ok(number @ 1..) = word.parse::<usize>() {
            rounds = number;
        } else {
            panic!(
                "{word} is no number of rounds, no size such as 1024MiB, and none of {:?}",
                SHAPES.map(|shape| shape.name)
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
        in_folder(shape.name, |folder| {
            let size = 2 * shape.bytes() + (2 << 30);
            let disk = shape.rate.map(|rate| SlowDisk::mount(folder, size, rate));
            CrashedBroker::create(shape, folder, disk.as_ref()).compare(rounds);
        });
    }
}

/// A crashed broker.
struct CrashedBroker<'a> {
    shape: Shape,
    node: Node<'a>,
}

impl<'a> CrashedBroker<'a> {
    fn create(shape: Shape, folder: &'a Path, disk: Option<&'a SlowDisk>) -> Self {
        let (mut node, mut broker) = Node::start(folder, shape.partitions, shape.threads);
        (node.cold, node.disk) = (shape.cold, disk);
        broker.kill();
        for dir in partition_dirs(folder) {
            fill(&dir, shape.segments, shape.segment_bytes, shape.batch_bytes);
        }
        run(&mut krescue(&node.words(RECOVER)), "making the indexes");
        Self { shape, node }
    }

    fn compare(&self, rounds: usize) {
        let Shape { name, partitions, goal, .. } = self.shape;
        println!("{name}: {} MiB in {partitions} partitions", self.shape.bytes() >> 20);
        let round = |_| {
            let ours = self.measure("with krescue", Self::with_krescue);
            (ours, self.measure("Kafka alone", |host| host.node.load()))
        };
        let rounds: Vec<_> = (0..rounds).map(round).collect();
        let ratio = median(rounds.iter().map(|(ours, theirs)| theirs / ours));
        println!(
            "{name}: with krescue {:.2} s, Kafka alone {:.2} s: {ratio:.2} x as fast, {:.2} x the time (goal: {:.2} x the time)",
            median(rounds.iter().map(|round| round.0)),
            median(rounds.iter().map(|round| round.1)),
            1.0 / ratio,
            1.0 / goal
        );
    }

    /// Restores the state after the crash, and returns the seconds that `way` takes from there.
    #[expect(clippy::cast_precision_loss, reason = "a ratio")]
    fn measure(&self, label: &str, way: fn(&Self) -> Duration) -> f64 {
        let dirs = partition_dirs(self.node.folder);
        for dir in dirs.iter().filter(|_| self.shape.follows_steps) {
            // Kafka preallocates the indexes of an active segment.
            for (suffix, len) in [("index", 10_485_760), ("timeindex", 10_485_756)] {
                let index = File::options().write(true).open(dir.join(format!("{:020}.{suffix}", 0)));
                index.unwrap().set_len(len).unwrap();
            }
        }
        forget(self.node.folder, &dirs, false);
        let read = || self.node.disk.map(SlowDisk::bytes_read);
        let before = read();
        let took = way(self);
        let after = read();
        let passes = after.zip(before).map(|(after, before)| (after - before) as f64 / self.shape.bytes() as f64);
        let passes = passes.map(|passes| format!(", {passes:.3} passes"));
        println!("  {label}: {took:.2?}{}", passes.unwrap_or_default());
        took.as_secs_f64()
    }

    fn with_krescue(&self) -> Duration {
        if self.shape.follows_steps {
            return self.node.follow_steps();
        }
        let words = self.node.words(&format!("{RECOVER} --json"));
        self.node.step("recover", &words).0
    }
}
