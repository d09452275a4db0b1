//! Compares a producer's latency with and without the service, in alternating turns on one broker.
//!
//! The interval is short, so that each turn has passes. The share of the time in which the disk syncs is the same at any
//! interval: it is the producer's rate divided by the disk's.

use std::fs::{self, File};
use std::path::Path;
use std::process::Command;

use test_support::bench::logs::median;
use test_support::bench::node::Node;
use test_support::bench::slow_disk::SlowDisk;
use test_support::real_kafka::kafka::run;
use test_support::real_kafka::process::Process;

use crate::processes::{Producer, Service};
use crate::{MB, RECOVERY_THREADS};

const PRODUCER_RATE: u64 = 20 * MB;
const TURN_BYTES: u64 = 10 * PRODUCER_RATE;
const INTERVAL: &str = "4s";

pub(crate) fn compare(folder: &Path, rounds: u64, record_bytes: u64, is_saturated: bool) {
    // On a volume of its own, a pass syncs only the broker's writes. Nothing here is throttled.
    let disk = SlowDisk::mount(folder, 16 << 30, u64::MAX);
    let device = fs::read_link(format!("/sys/dev/block/{}", disk.device)).unwrap();
    let device = Path::new("/dev").join(device.file_name().unwrap());
    run(Command::new("losetup").arg("--direct-io=on").arg(device), "bypassing the image's page cache");
    let (node, broker) = Node::start(folder, 200, RECOVERY_THREADS);
    let mut producer = Producer::start(&node, &broker, record_bytes);
    // Both JVMs compile their hot code.
    producer.send(TURN_BYTES, 2 * PRODUCER_RATE);
    let mut turns = [Vec::new(), Vec::new()];
    // The order is without, with, with, without, so that a drift favors neither.
    for is_on in (0..2 * rounds).map(|turn| matches!(turn % 4, 1 | 2)) {
        rustix::fs::syncfs(File::open(folder).unwrap()).unwrap();
        let service = is_on.then(|| Service::caught_up(&node, INTERVAL));
        let _writer = is_saturated.then(|| saturate(folder));
        let latencies = producer.send(TURN_BYTES, PRODUCER_RATE);
        let label = service.map_or("without".to_owned(), |service| format!("with, {} MB scanned", service.stop() / MB));
        println!("    p99 {:.2} ms {label}", permille(&latencies, 990));
        turns[usize::from(is_on)].push(latencies);
    }
    for (label, rank) in [("p50", 500), ("p99", 990), ("p99.9", 999)] {
        let [without, with] = turns.each_ref().map(|arm| median(arm.iter().map(|turn| permille(turn, rank))));
        let [all_without, all_with] = turns.each_ref().map(|arm| permille(&arm.concat(), rank));
        println!(
            "  {label} of the median turn: {without:.2} ms without, {with:.2} ms with, {:+.0} %; of all records: {all_without:.2} ms, {all_with:.2} ms",
            100.0 * (with / without - 1.0)
        );
    }
    println!("  goal: at most +10 % at p99");
}

fn permille(values: &[f64], rank: usize) -> f64 {
    let mut values = values.to_vec();
    values.sort_by(f64::total_cmp);
    values[values.len() * rank / 1000]
}

/// Starts a writer that takes all of the disk's spare bandwidth.
fn saturate(folder: &Path) -> Process {
    let script = "while dd if=/dev/zero of=ballast bs=16M count=64 oflag=direct conv=notrunc; do :; done";
    let mut shell = Command::new("sh");
    Process::spawn(shell.args(["-c", script]).current_dir(folder), &folder.join("dd.log"))
}
