//! Measures the recovery after a crash with and without `prescan`, and what that service costs a real broker.
//!
//! `cargo bench --bench prescan [-- NAME.. ROUNDS RECORD_SIZE]`, such as `-- cost 1 4100B`. `KRESCUE_BINARY` names another
//! binary, and `KRESCUE_OLDER_BINARY` the one that ran before an upgrade.
//! The benchmark needs root, what the broker tests need, and 9 GiB below the target folder.
//!
//! | Name | Figures | A round |
//! |---|---|---|
//! | `without` | Bytes read and time until the logs are loaded, if `prescan` has not run | Two crashes, and Kafka's own recovery |
//! | `crash` | Bytes read and time until the logs are loaded | Two crashes, and Kafka's own recovery |
//! | `cases` | Bytes read after a torn tail, many transactions, a late mount and an upgrade | One crash of each kind |
//! | `cost` | The service's CPU time, memory, disk reads and state | One pass, after 3 GB of writes |
//! | `pinned` | The same with the files locked in the page cache, for a host that evicts idle pages early | The same |
//! | `latency`, `saturated` | The producer's latency | 10 s with the service and 10 s without |
//!
//! The Java producer writes batches of 16 KB. `cost` writes 50 MB/s to 2,000 partitions of one segment each, and
//! measures one pass at the default interval. `latency` writes 20 MB/s to 200 partitions, in five turns of 10 s with
//! the service and five without. A pass runs every 4 s. In `saturated`, `dd` also writes to the volume as fast as it
//! can.
#![expect(
    clippy::unwrap_used,
    clippy::panic,
    clippy::print_stdout,
    clippy::indexing_slicing,
    clippy::cast_precision_loss,
    reason = "a bench prints ratios, and fails by panicking"
)]

mod cases;
mod latency;
mod processes;

use std::collections::HashMap;
use std::fs::{self, Metadata};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use test_support::bench::logs::forget;
use test_support::bench::node::{self, Node, in_folder, partition_dirs};
use test_support::bench::slow_disk::SlowDisk;

use processes::{Producer, Service};

const NAMES: [&str; 7] = ["without", "crash", "cases", "cost", "pinned", "latency", "saturated"];
const MB: u64 = 1_000_000;
/// Kafka's default from 4.0 on.
const RECOVERY_THREADS: u32 = 2;

fn main() {
    let mut names = Vec::new();
    let mut rounds = None;
    let mut record_bytes = 16_000;
    for word in std::env::args().skip(1).filter(|arg| arg != "--bench") {
        if let Some(name) = NAMES.iter().find(|name| **name == word) {
            names.push(*name);
        } else if let Some(Ok(size @ 1..)) = word.strip_suffix('B').map(str::parse::<u64>) {
            record_bytes = size;
        } else if let Ok(number @ 1..) = word.parse::<u64>() {
            rounds = Some(number);
        } else {
            panic!("{word} is no number of rounds, no size such as 4100B, and none of {NAMES:?}");
        }
    }
    if names.is_empty() {
        names.extend(NAMES);
    }
    for name in names {
        println!("{name}: one record of {record_bytes} B in each batch");
        in_folder(name, |folder| match name {
            "crash" | "without" => crash(folder, rounds.unwrap_or(1), record_bytes, name == "crash"),
            "cases" => cases::compare(folder, rounds.unwrap_or(1), record_bytes),
            "cost" | "pinned" => cost(folder, rounds.unwrap_or(1), record_bytes, name == "pinned"),
            _ => latency::compare(folder, rounds.unwrap_or(5), record_bytes, name == "saturated"),
        });
    }
}

/// Kills a broker with 2 GB in its active segments. With `prescan`, 2 % of them are newer than its last pass.
fn crash(folder: &Path, rounds: u64, record_bytes: u64, has_prescan: bool) {
    let (read_rate, goal) = if has_prescan { (30 * MB, 20) } else { (50 * MB, 15) };
    let disk = SlowDisk::mount(folder, 6 << 30, read_rate);
    let (mut node, mut broker) = Node::start(folder, 20, RECOVERY_THREADS);
    (node.cold, node.disk) = (true, Some(&disk));
    // Without a saved scan, the proof needs a volume that was mounted over a minute before the crash.
    Producer::start(&node, &broker, record_bytes).send(1920 * MB, if has_prescan { 200 * MB } else { 30 * MB });
    let mut kill = || {
        if broker.process_id().is_none() {
            broker.start();
        }
        if has_prescan {
            drop(Service::caught_up(&node, "1s"));
        }
        let unscanned = log_bytes(folder) / 49;
        Producer::start(&node, &broker, record_bytes).send(unscanned, 5 * MB);
        broker.kill();
    };
    let measure = |way: &dyn Fn() -> Duration| {
        let before = disk.bytes_read();
        let took = way();
        let after = disk.bytes_read();
        (took, after - before)
    };
    let recover = node.words("recover --apply --yes-to-all --json");
    for _ in 0..rounds {
        kill();
        let steps = measure(&|| node.follow_steps());
        kill();
        let direct = measure(&|| node.step("recover", &recover).0 + node.load());
        forget(folder, &partition_dirs(folder), false);
        let (kafka_took, kafka_read) = measure(&|| node.load());
        println!("  Kafka alone: {kafka_took:.2?}, {} MB read", kafka_read / MB);
        for (label, (took, read)) in [("recover", direct), ("next steps", steps)] {
            println!(
                "  {label} and loading: {took:.2?}, {:.1} x as fast (goal: {goal} x); {} MB read, {:.2} % (goal: 5 %)",
                kafka_took.div_duration_f64(took),
                read / MB,
                percent(read, kafka_read)
            );
        }
    }
}

/// Runs the service at its default interval, while 2,000 partitions take 50 MB/s.
fn cost(folder: &Path, rounds: u64, record_bytes: u64, is_pinned: bool) {
    let (node, broker) = Node::start(folder, 2000, RECOVERY_THREADS);
    let mut producer = Producer::start(&node, &broker, record_bytes);
    producer.send(200 * MB, 50 * MB);
    let mut service = Service::caught_up(&node, "60s");
    let state = folder.join("state");
    let state_bytes = || total(&state, Metadata::len);
    std::thread::scope(|scope| {
        scope.spawn(|| producer.send(rounds * 60 * 50 * MB, 50 * MB));
        let (_measuring, ended) = channel();
        if is_pinned {
            scope.spawn(move || pin_files(folder, &ended));
        }
        for _ in 0..rounds {
            let start = Instant::now();
            let before = service.usage();
            let stored = state_bytes();
            let scanned = service.next_pass()["scanned_bytes"].as_u64().unwrap();
            let took = start.elapsed();
            let after = service.usage();
            let cpu = after.cpu_seconds - before.cpu_seconds;
            println!(
                "  {} MB scanned after {took:.1?}: {cpu:.2} s of CPU, {:.2} % of a core (goal: 5 %); peak {} MiB (goal: 128 MiB)",
                scanned / MB,
                100.0 * cpu / 60.0,
                after.peak_kib >> 10
            );
            println!(
                "    read {} MB, {} B of them from the disk (goal: 0); wrote {} B, and the state grew by {} B",
                (after.read - before.read) / MB,
                after.read_from_disk - before.read_from_disk,
                after.written - before.written,
                state_bytes().saturating_sub(stored)
            );
        }
    });
    let unflushed = log_bytes(folder);
    println!(
        "  state: {:.3} % of {} MB, and {:.3} % in whole blocks (goal: 0.5 %)",
        percent(state_bytes(), unflushed),
        unflushed / MB,
        percent(total(&state, |stat| 512 * stat.blocks()), unflushed)
    );
}

/// Keeps krescue and the files below `folder` in the page cache, except the sparse indexes, until the channel is closed.
#[expect(unsafe_code, reason = "only a mapping can be locked")]
fn pin_files(folder: &Path, ended: &Receiver<()>) {
    let mut paths = files(folder);
    paths.retain(|path| !path.to_string_lossy().ends_with("index"));
    paths.push(node::krescue(&[]).get_program().into());
    let mut maps = HashMap::new();
    loop {
        for (path, file) in paths.iter().filter_map(|path| Some((path, fs::File::open(path).ok()?))) {
            // SAFETY: nothing reads through the mapping.
            let map = unsafe { memmap2::Mmap::map(&file) }.unwrap();
            if !map.is_empty() {
                map.lock().unwrap();
                // Unmapping the older mapping unlocks its pages, but the kernel locks them again before any eviction.
                maps.insert(path, map);
            }
        }
        if ended.recv_timeout(Duration::from_secs(3)) != Err(RecvTimeoutError::Timeout) {
            return;
        }
    }
}

fn percent(part: u64, whole: u64) -> f64 {
    100.0 * part as f64 / whole as f64
}

/// Returns the size of the topic. No segment rolls, so all of it is unflushed.
fn log_bytes(folder: &Path) -> u64 {
    let dirs = partition_dirs(folder).into_iter();
    dirs.map(|dir| dir.join(format!("{:020}.log", 0)).metadata().unwrap().len()).sum()
}

/// Adds up the `size` of the files below `path`.
fn total(path: &Path, size: fn(&Metadata) -> u64) -> u64 {
    files(path).iter().map(|file| size(&file.metadata().unwrap())).sum()
}

fn files(path: &Path) -> Vec<PathBuf> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flat_map(|entry| files(&entry.unwrap().path())).collect(),
        Err(_) => vec![path.to_owned()],
    }
}
