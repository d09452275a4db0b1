//! `krescue metadata rebuild --apply` on a node with 10,000 partitions, warm. The goal is under 10 s and 256 MiB.
//!
//! `cargo bench --bench metadata [-- PARTITIONS]`. The folder is `KRESCUE_BENCH_DIR`, else the system's temporary one.
//! `KRESCUE_BINARY` names another binary. The bench needs `python3`. It checks the result but asserts no time.
#![expect(clippy::unwrap_used, clippy::print_stdout, reason = "a bench prints, and fails by panicking")]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

use krescue::terms::{LeaderEpoch, Timestamp};
use krescue::testing::format::record::NewRecord;
use krescue::testing::format::record_batch::{BatchHeader, encode_batch};
use test_support::batch::plain_header;

const ROUNDS: usize = 3;
const PARTITIONS_PER_TOPIC: usize = 10;
const BATCHES: i64 = 20;
const TARGET: [&str; 6] = ["--config", "server.properties", "--state-dir", "state", "--kafka-version", "4.4.0"];
const PEAK_MEMORY: &str = include_str!("peak_memory.py");

fn main() {
    let partitions = std::env::args().find_map(|word| word.parse().ok());
    let partitions = partitions.unwrap_or(10_000_usize);
    let parent = std::env::var_os("KRESCUE_BENCH_DIR").map_or_else(std::env::temp_dir, PathBuf::from);
    let binary = std::env::var_os("KRESCUE_BINARY").unwrap_or_else(|| env!("CARGO_BIN_EXE_krescue").into());
    let folder = tempfile::tempdir_in(parent).unwrap();
    let folder = folder.path();
    write_node(folder, partitions);
    for _ in 0..ROUNDS {
        let mut rebuild = Command::new("python3");
        rebuild.args(["-c", PEAK_MEMORY]).arg(&binary).args(TARGET);
        rebuild.args(["metadata", "rebuild", "--apply", "--yes-to-all"]);
        let started = Instant::now();
        let kib: u64 = output_of(&mut rebuild, folder).trim().parse().unwrap();
        println!("{partitions} partitions: {:.1?}, {} MiB", started.elapsed(), kib / 1024);

        let mut show = Command::new(&binary);
        let image = output_of(show.args(TARGET).args(["metadata", "show", "--json"]), folder);
        assert_eq!(image.matches("\"metadata_partition\"").count(), partitions);
        for dir in ["data/__cluster_metadata-0", "state"] {
            fs::remove_dir_all(folder.join(dir)).unwrap();
        }
    }
}

fn output_of(command: &mut Command, folder: &Path) -> String {
    let output = command.current_dir(folder).stdin(Stdio::null()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Writes a node that has lost its metadata log.
fn write_node(folder: &Path, partitions: usize) {
    let data = folder.join("data");
    fs::create_dir(&data).unwrap();
    let config = format!(
        "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@127.0.0.1:0\n\
         listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0\ncontroller.listener.names=CONTROLLER\n\
         log.dirs={}\n",
        data.display()
    );
    fs::write(folder.join("server.properties"), config).unwrap();
    let meta = "version=1\nnode.id=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\ndirectory.id=J8aAPcfLQt2bqs1JT_rMgQ\n";
    fs::write(data.join("meta.properties"), meta).unwrap();
    let segment: Vec<u8> = (0..BATCHES).flat_map(batch).collect();
    for number in 0..partitions {
        let topic = number / PARTITIONS_PER_TOPIC;
        let dir = data.join(format!("topic{topic}-{}", number % PARTITIONS_PER_TOPIC));
        fs::create_dir(&dir).unwrap();
        let id = format!("version: 0\ntopic_id: topic{topic:016}A");
        for (name, bytes) in [
            ("00000000000000000000.log", segment.as_slice()),
            ("00000000000000000000.index", b""),
            ("00000000000000000000.timeindex", b""),
            ("leader-epoch-checkpoint", b"0\n1\n1 0\n"),
            ("partition.metadata", id.as_bytes()),
        ] {
            fs::write(dir.join(name), bytes).unwrap();
        }
    }
}

fn batch(offset: i64) -> Vec<u8> {
    let mut records = Vec::new();
    NewRecord { value: Some(&[0; 100]), ..NewRecord::default() }.encode_into(&mut records);
    let timestamp = Timestamp(1_700_000_000_000 + offset);
    let header = BatchHeader { partition_leader_epoch: LeaderEpoch(1), ..plain_header(offset, timestamp, 1) };
    encode_batch(&header, &records)
}
