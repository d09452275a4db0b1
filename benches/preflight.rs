//! `krescue preflight` on an undamaged node with a 256 MiB metadata log, warm, against plain reads
//! of the same files. The goal is under 2 s.
//!
//! `cargo bench --bench preflight [-- MIB]`. The folder is `KRESCUE_BENCH_DIR`, else the system's
//! temporary one. The bench prints medians. It checks the verdict but asserts no time.
#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::indexing_slicing,
    reason = "a bench prints, and fails by panicking"
)]

use std::fs;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use krescue::terms::{LeaderEpoch, Timestamp};
use krescue::testing::format::record::NewRecord;
use krescue::testing::format::record_batch::{BatchHeader, encode_batch};
use test_support::batch::plain_header;
use test_support::bench::timed;
use test_support::metadata_log::compact;

const ROUNDS: usize = 5;
const SEGMENT_BYTES: usize = 64 << 20;
const TOPICS: u32 = 1_000;
const PARTITIONS_PER_TOPIC: u32 = 10;
/// The partitions are on another broker, so that this node needs no partition dirs.
const BROKER: [u8; 4] = 2_i32.to_be_bytes();

/// Returns the record values of the batch with this number.
type Workload = fn(u32) -> Vec<Vec<u8>>;

fn main() {
    let mib = std::env::args().find_map(|word| word.parse().ok()).unwrap_or(256_usize);
    let parent = std::env::var_os("KRESCUE_BENCH_DIR").map_or_else(std::env::temp_dir, PathBuf::from);
    let workloads: [(&str, Workload); 2] = [
        ("no-ops, one in each batch", |_| vec![vec![1, 20, 0, 0]]),
        ("leader changes, 100 in each batch", leader_changes),
    ];
    println!("{mib} MiB without a snapshot, so that every record is replayed; warm, {ROUNDS} rounds");
    for (name, workload) in workloads {
        let folder = tempfile::tempdir_in(&parent).unwrap();
        let log = write_node(folder.path());
        write_log(&log, mib << 20, workload);
        let (mut plain, mut checked): (Vec<_>, Vec<_>) =
            (0..ROUNDS).map(|_| (timed(|| read_all(&log)), timed(|| preflight(folder.path())))).unzip();
        plain.sort();
        checked.sort();
        let plain = plain[ROUNDS / 2];
        let checked = checked[ROUNDS / 2];
        let ratio = checked.as_secs_f64() / plain.as_secs_f64();
        println!("{name}: plain reads {plain:.1?}; preflight {checked:.1?}; x {ratio:.1}");
    }
}

/// Writes the configuration and the log dir, and returns the directory of the metadata log.
fn write_node(folder: &Path) -> PathBuf {
    let log = folder.join("data/__cluster_metadata-0");
    fs::create_dir_all(&log).unwrap();
    let config = format!(
        "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@127.0.0.1:0\n\
         listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0\ncontroller.listener.names=CONTROLLER\n\
         log.dirs={}\n",
        folder.join("data").display()
    );
    fs::write(folder.join("server.properties"), config).unwrap();
    let meta = "version=1\nnode.id=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\ndirectory.id=J8aAPcfLQt2bqs1JT_rMgQ\n";
    fs::write(folder.join("data/meta.properties"), meta).unwrap();
    log
}

fn write_log(dir: &Path, bytes: usize, workload: Workload) {
    let version = [&[1, 12, 0][..], &compact("metadata.version"), &[0, 21, 0]].concat();
    let setup = std::iter::once(vec![version]).chain((0..TOPICS).map(new_topic));
    let mut segment = Vec::new();
    let mut base_offset = 0;
    let mut offset = 0;
    let mut written = 0;
    for values in setup.chain((0..).map(workload)) {
        segment.extend(batch(offset, &values));
        offset += i64::try_from(values.len()).unwrap();
        if segment.len() >= SEGMENT_BYTES.min(bytes - written) {
            fs::write(dir.join(format!("{base_offset:020}.log")), &segment).unwrap();
            fs::write(dir.join(format!("{base_offset:020}.index")), []).unwrap();
            written += segment.len();
            base_offset = offset;
            segment.clear();
        }
        if written >= bytes {
            break;
        }
    }
}

fn topic_id(topic: u32) -> [u8; 16] {
    (u128::from(topic) + 1_000).to_be_bytes()
}

/// Returns a `TopicRecord` and its `PartitionRecord`s.
fn new_topic(topic: u32) -> Vec<Vec<u8>> {
    let id = topic_id(topic);
    let brokers = [&[2][..], &BROKER].concat();
    let partition = |index: u32| {
        [&[1, 3, 0][..], &index.to_be_bytes(), &id, &brokers, &brokers, &[1, 1], &BROKER, &[0; 9]].concat()
    };
    let mut values = vec![[&[1, 2, 0][..], &compact(&format!("topic-{topic}")), &id, &[0]].concat()];
    values.extend((0..PARTITIONS_PER_TOPIC).map(partition));
    values
}

/// Returns `PartitionChangeRecord`s that set the leader, which is tagged field 1.
fn leader_changes(number: u32) -> Vec<Vec<u8>> {
    let change = |index: u32| {
        let id = topic_id(index / PARTITIONS_PER_TOPIC % TOPICS);
        let partition = (index % PARTITIONS_PER_TOPIC).to_be_bytes();
        [&[1, 5, 0][..], &partition, &id, &[1, 1, 4], &BROKER].concat()
    };
    (number * 100..(number + 1) * 100).map(change).collect()
}

fn batch(offset: i64, values: &[Vec<u8>]) -> Vec<u8> {
    let mut records = Vec::new();
    for (value, offset_delta) in values.iter().zip(0..) {
        NewRecord { offset_delta, value: Some(value), ..NewRecord::default() }.encode_into(&mut records);
    }
    let count = i32::try_from(values.len()).unwrap();
    let timestamp = Timestamp(1_700_000_000_000 + offset);
    let header = BatchHeader { partition_leader_epoch: LeaderEpoch(1), ..plain_header(offset, timestamp, count) };
    encode_batch(&header, &records)
}

fn read_all(dir: &Path) {
    let mut buffer = vec![0; 1 << 20];
    for entry in fs::read_dir(dir).unwrap() {
        let mut file = fs::File::open(entry.unwrap().path()).unwrap();
        while file.read(&mut buffer).unwrap() > 0 {}
    }
}

fn preflight(folder: &Path) {
    let _ = fs::remove_dir_all(folder.join("state"));
    let output = Command::new(env!("CARGO_BIN_EXE_krescue"))
        .current_dir(folder)
        .args(["--config", "server.properties", "--state-dir", "state", "--kafka-version", "4.4.0", "preflight"])
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.starts_with("SAFE TO START"), "{text}{}", String::from_utf8_lossy(&output.stderr));
}
