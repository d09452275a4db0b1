//! Counts the bytes that krescue and Kafka read after a crash, in the cases that could cost the saved scan.
//!
//! A real broker makes the node and loads it. The batches are generated, because a producer needs hours for as many
//! transactions.

use std::fs::{self, File, Metadata};
use std::io::{BufWriter, Write as _};
use std::ops::Range;
use std::path::Path;
use std::process::Command;

use krescue::terms::Timestamp;
use krescue::testing::format::record::NewRecord;
use krescue::testing::format::record_batch::{Attributes, BatchHeader, HEADER_LEN, MAGIC, encode_batch};
use test_support::bench::logs::{RECOVER, fill, forget, log_dir};
use test_support::bench::node::{Node, krescue, partition_dirs};
use test_support::bench::slow_disk::SlowDisk;
use test_support::real_kafka::checkpoint;
use test_support::real_kafka::kafka::run;
use test_support::real_kafka::random::Random;
use test_support::real_kafka::source::now_ms;

use crate::processes::Service;
use crate::{MB, RECOVERY_THREADS, log_bytes, percent, total};

const PARTITIONS: usize = 2;
const PARTITION_BYTES: u64 = 200 * MB;
/// Kafka Streams commits every 100 ms, and so this often in six hours.
const TRANSACTIONS: i32 = 216_000;
const OLDER_BINARY: &str = "KRESCUE_OLDER_BINARY";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Case {
    Plain,
    TornTail,
    Transactions,
    EmptyMountPoint,
    MissingLogDir,
    Upgrade,
}

const CASES: [(Case, &str); 6] = [
    (Case::Plain, "a plain crash"),
    (Case::TornTail, "half a batch below the high watermark"),
    (Case::Transactions, "216,000 transactions of 1,000 B in a segment"),
    (Case::EmptyMountPoint, "the service starts on an empty mount point"),
    (Case::MissingLogDir, "the service starts without its log dir"),
    (Case::Upgrade, "an older binary saved the scan"),
];

pub(crate) fn compare(folder: &Path, rounds: u64, record_bytes: u64) {
    let disk = SlowDisk::mount(folder, 4 << 30, u64::MAX);
    let (mut node, mut broker) = Node::start(folder, PARTITIONS, RECOVERY_THREADS);
    broker.kill();
    node.cold = true;
    for (case, label) in (0..rounds).flat_map(|_| CASES) {
        println!("  {label}");
        let scanner = match (case, std::env::var_os(OLDER_BINARY)) {
            (Case::Upgrade, Some(older)) => Command::new(older),
            (Case::Upgrade, None) => {
                println!("    NOT MEASURED: set {OLDER_BINARY} to the binary of an older release");
                continue;
            }
            _ => krescue(&[]),
        };
        let state = crash(&node, case, scanner, record_bytes);
        start_before_mount(&node, case);

        let start = disk.bytes_read();
        node.step("recover", &node.words("recover --apply --yes-to-all --json"));
        let recovered = disk.bytes_read();
        node.load();
        let loaded = disk.bytes_read();
        forget(folder, &partition_dirs(folder), false);
        node.load();
        let alone = disk.bytes_read() - loaded;
        println!(
            "    {:.2} % of the {} MB that Kafka alone reads (goal: 5 %): krescue {:.2} %, Kafka {:.2} %; state: {state:.3} % of the data",
            percent(loaded - start, alone),
            alone / MB,
            percent(recovered - start, alone),
            percent(loaded - recovered, alone)
        );
    }
}

/// Writes new partitions, of which `scanner` scans 98 %. Returns the size of its state, in percent of the scanned data.
fn crash(node: &Node<'_>, case: Case, scanner: Command, record_bytes: u64) -> f64 {
    let folder = node.folder;
    let dirs = partition_dirs(node.folder);
    let is_transactional = case == Case::Transactions;
    let (records, size) = if is_transactional {
        (TRANSACTIONS, 1000)
    } else {
        (i32::try_from(PARTITION_BYTES / record_bytes).unwrap(), usize::try_from(record_bytes).unwrap())
    };
    let value = Random::new(1).bytes(size);
    let covered = records - records / 50;
    for dir in &dirs {
        fill(dir, 0, 0, HEADER_LEN);
    }
    append(folder, 0..covered, &value, is_transactional);
    forget(folder, &dirs, false);
    run(&mut krescue(&node.words(RECOVER)), "making the indexes");
    forget(folder, &dirs, false);
    for dir in &dirs {
        // Kafka preallocates the indexes of an active segment.
        for (suffix, len) in [("index", 10_485_760), ("timeindex", 10_485_756)] {
            open(dir, suffix).set_len(len).unwrap();
        }
    }
    Service::start(scanner, node, "1s").catch_up();
    let state = percent(total(&folder.join("state"), Metadata::len), log_bytes(folder));
    append(folder, covered..records, &value, is_transactional);
    if case == Case::TornTail {
        for log in dirs.iter().map(|dir| open(dir, "log")) {
            log.set_len(log.metadata().unwrap().len() - record_bytes / 2).unwrap();
        }
    }
    state
}

/// Lets the service make two passes while the log dir is hidden, if `case` asks for that.
fn start_before_mount(node: &Node<'_>, case: Case) {
    let make_passes = || {
        if Service::start(krescue(&[]), node, "1s").passes().nth(1).is_none() {
            println!("    the service has exited");
        }
    };
    let dir = log_dir(node.folder);
    if case == Case::EmptyMountPoint {
        let on_other_volume = tempfile::tempdir_in(node.folder.parent().unwrap()).unwrap();
        run(Command::new("mount").arg("--bind").arg(on_other_volume.path()).arg(&dir), "hiding the log dir");
        make_passes();
        run(Command::new("umount").arg(&dir), "showing the log dir");
    } else if case == Case::MissingLogDir {
        let hidden = dir.with_extension("hidden");
        fs::rename(&dir, &hidden).unwrap();
        make_passes();
        fs::rename(&hidden, &dir).unwrap();
    }
}

/// Appends one producer's records to each partition, and checkpoints the high watermarks. One transaction in 100 aborts.
fn append(folder: &Path, sequences: Range<i32>, value: &[u8], is_transactional: bool) {
    const TRANSACTIONAL: Attributes = Attributes(0x10);
    const MARKER: Attributes = Attributes(0x30);
    let encode = |key: &[u8], value: &[u8]| {
        let mut bytes = Vec::new();
        NewRecord { key: Some(key), value: Some(value), ..NewRecord::default() }.encode_into(&mut bytes);
        bytes
    };
    let data = encode(b"key", value);
    let abort = encode(&[0; 4], &[0; 6]);
    let commit = encode(&[0, 0, 0, 1], &[0; 6]);
    let mut logs: Vec<_> = partition_dirs(folder).iter().map(|dir| BufWriter::new(open(dir, "log"))).collect();
    let mut header = BatchHeader::decode(&[0; HEADER_LEN]).unwrap();
    (header.magic, header.records_count) = (MAGIC, 1);
    header.base_offset.0 = i64::from(sequences.start) * if is_transactional { 2 } else { 1 };
    let an_hour_ago = now_ms() - 3_600_000;
    let mut write = |attributes, sequence, record: &[u8]| {
        let time = Timestamp(an_hour_ago + header.base_offset.0);
        (header.base_timestamp, header.max_timestamp) = (time, time);
        (header.attributes, header.base_sequence) = (attributes, sequence);
        let batch = encode_batch(&header, record);
        for log in &mut logs {
            log.write_all(&batch).unwrap();
        }
        header.base_offset.0 += 1;
    };
    for sequence in sequences {
        if is_transactional {
            write(TRANSACTIONAL, sequence, &data);
            write(MARKER, -1, if sequence % 100 == 99 { &abort } else { &commit });
        } else {
            write(Attributes(0), sequence, &data);
        }
    }
    for log in &mut logs {
        log.flush().unwrap();
    }
    let ends = (0..).take(PARTITIONS).map(|number| (("bench".to_owned(), number), header.base_offset.0));
    checkpoint::write(&log_dir(folder).join(checkpoint::HIGH_WATERMARK), &ends.collect());
}

/// Opens a file of the only segment in `dir`.
fn open(dir: &Path, suffix: &str) -> File {
    File::options().create(true).append(true).open(dir.join(format!("{:020}.{suffix}", 0))).unwrap()
}
