//! `krescue salvage --apply` on one 1 GiB segment, against `cp` and `sync` of the same file. The goal is at most three
//! times as long, in under 128 MiB. The search through garbage must take time in proportion to its size.
//!
//! Also `krescue evacuate --apply` on a healthy log dir, against `cp -a` and `sync`. The goal is at most 1.3 times as long.
//!
//! `cargo bench --bench salvage [-- MIB]`. The folder is `KRESCUE_BENCH_DIR`, else the system's temporary one, and the
//! binary is `KRESCUE_BINARY` if that is set. The bench prints medians. It checks the exit codes but asserts no time.
#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::indexing_slicing,
    reason = "a bench prints, and fails by panicking"
)]

use std::fs::{self, File};
use std::io::{BufWriter, Write as _};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use krescue::terms::Timestamp;
use krescue::testing::format::record::NewRecord;
use krescue::testing::format::record_batch::encode_batch;
use test_support::batch::plain_header;

const ROUNDS: usize = 3;
const SMALL_PARTITIONS: usize = 100;
const SEGMENT: &str = "00000000000000000000.log";
const PEAK_MEMORY: &str = include_str!("peak_memory.py");

/// A name, the damage to a file of this length, whether a donor is given, and the exit code.
type Case = (&'static str, fn(&File, u64), bool, i32);

/// Returns the eight bytes at a position.
type Word = fn(u64) -> u64;

fn main() {
    let mib = std::env::args().find_map(|word| word.parse().ok()).unwrap_or(1024_u64);
    let parent = std::env::var_os("KRESCUE_BENCH_DIR").map_or_else(std::env::temp_dir, PathBuf::from);
    let folder = tempfile::tempdir_in(parent).unwrap();
    let folder = folder.path();
    let intact = folder.join("donor/t-0");
    let end = write_partition(&intact, mib << 20);
    let zeros: fn(&File, u64) = |file, len| file.write_all_at(&[0; 4096], len / 2).unwrap();
    let cases: [Case; 4] = [
        ("one bit", flip_bit, false, 0),
        ("4 KiB of zeros, dropped", zeros, false, 3),
        ("4 KiB of zeros, from a donor", zeros, true, 0),
        ("half of the segment, from a donor", |file, len| fill(file, len / 4..len / 4 * 3, |_| 0), true, 0),
    ];
    println!("{mib} MiB in 16 KiB batches; warm, {ROUNDS} rounds");
    for (name, damage, has_donor, exit) in cases {
        let round = |_| {
            let (copied, file) = damaged_copy(folder, &intact, end);
            damage(&file, file.metadata().unwrap().len());
            file.sync_all().unwrap();
            // krescue refuses to change a segment that is open for writing.
            drop(file);
            let mut words = vec!["--apply", "--yes-to-all"];
            words.extend(if has_donor { &["--from", "donor"][..] } else { &[] });
            let (salvaged, kib) = salvage(folder, &words, exit);
            (salvaged.as_secs_f64() / copied.as_secs_f64(), copied, salvaged, kib >> 10)
        };
        let mut rounds: Vec<_> = (0..ROUNDS).map(round).collect();
        rounds.sort_by(|a, b| a.0.total_cmp(&b.0));
        let (ratio, copied, salvaged, memory) = rounds[ROUNDS / 2];
        println!("{name}: copy {copied:.2?}; salvage {salvaged:.2?}; x {ratio:.2}; {memory} MiB");
    }
    let mut rounds: Vec<_> = (0..ROUNDS).map(|_| evacuation(folder, &intact)).collect();
    rounds.sort_by(|a, b| a.0.total_cmp(&b.0));
    let (ratio, copied, evacuated, memory) = rounds[ROUNDS / 2];
    println!(
        "evacuate, with {SMALL_PARTITIONS} small partitions: cp -a {copied:.2?}; evacuate {evacuated:.2?}; x {ratio:.2}; {memory} MiB"
    );
    let garbage: [(&str, Word); 2] = [
        ("random bytes", |at| (at ^ (at >> 7)).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(31)),
        ("magic bytes", |_| u64::from_be_bytes([2; 8])),
    ];
    for (name, word) in garbage {
        let [small, large] = [mib << 16, mib << 19].map(|len| {
            let (_, file) = damaged_copy(folder, &intact, end);
            file.set_len(len).unwrap();
            fill(&file, 0..len, word);
            drop(file);
            salvage(folder, &[], 3).0
        });
        let ratio = large.as_secs_f64() / small.as_secs_f64();
        println!("search through {name}: {small:.2?}; 8 times as many {large:.2?}; x {ratio:.1}");
    }
}

/// Writes a partition of one segment with its offset index, and returns its log end offset.
fn write_partition(dir: &Path, bytes: u64) -> i64 {
    fs::create_dir_all(dir).unwrap();
    fs::write(dir.join("partition.metadata"), "version: 0\ntopic_id: WJP-YmuvQ7ieid7KZyv-lA").unwrap();
    let mut records = Vec::new();
    for offset_delta in 0..16 {
        let record = NewRecord { offset_delta, value: Some(&[7; 1010]), ..NewRecord::default() };
        record.encode_into(&mut records);
    }
    let mut file = BufWriter::new(File::create(dir.join(SEGMENT)).unwrap());
    let batches = i64::try_from(bytes / (records.len() as u64 + 61)).unwrap();
    let mut index = Vec::new();
    for number in 0..batches {
        let position = number * (i64::try_from(records.len()).unwrap() + 61);
        if number > 0 {
            index.extend([number * 16 + 15, position].map(|field| i32::try_from(field).unwrap().to_be_bytes()));
        }
        let time = Timestamp(1_700_000_000_000 + number);
        let header = plain_header(number * 16, time, 16);
        file.write_all(&encode_batch(&header, &records)).unwrap();
    }
    file.into_inner().unwrap().sync_all().unwrap();
    fs::write(dir.join(SEGMENT).with_extension("index"), index.concat()).unwrap();
    batches * 16
}

/// Makes a new log dir. Returns the time of a durable copy of the segment, and that copy.
fn damaged_copy(folder: &Path, intact: &Path, end: i64) -> (Duration, File) {
    for dir in ["data", "state"] {
        let _ = fs::remove_dir_all(folder.join(dir));
    }
    let dir = folder.join("data/t-0");
    fs::create_dir_all(&dir).unwrap();
    fs::copy(intact.join("partition.metadata"), dir.join("partition.metadata")).unwrap();
    fs::write(folder.join("data/replication-offset-checkpoint"), format!("0\n1\nt 0 {end}\n")).unwrap();
    rustix::fs::syncfs(File::open(folder).unwrap()).unwrap();
    let started = Instant::now();
    let mut copy = Command::new("cp");
    copy.arg("--reflink=never").arg(intact.join(SEGMENT)).arg(&dir);
    assert!(copy.status().unwrap().success());
    let file = File::options().read(true).write(true).open(dir.join(SEGMENT)).unwrap();
    file.sync_all().unwrap();
    (started.elapsed(), file)
}

/// Copies a log dir with `cp -a` and with krescue. Returns the ratio, both times, and the peak memory in MiB.
fn evacuation(folder: &Path, intact: &Path) -> (f64, Duration, Duration, u64) {
    let sync = || rustix::fs::syncfs(File::open(folder).unwrap()).unwrap();
    let clear = || {
        for dir in ["data", "state", "target"] {
            let _ = fs::remove_dir_all(folder.join(dir));
        }
        sync();
    };
    let source = folder.join("source");
    if !source.exists() {
        fs::create_dir_all(source.join("t-0")).unwrap();
        fs::hard_link(intact.join(SEGMENT), source.join("t-0").join(SEGMENT)).unwrap();
        for number in 0..SMALL_PARTITIONS {
            write_partition(&source.join(format!("small-{number}")), 1 << 20);
        }
        let meta = "version=1\nnode.id=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\n";
        fs::write(source.join("meta.properties"), meta).unwrap();
    }
    clear();
    let started = Instant::now();
    let mut copy = Command::new("cp");
    copy.args(["-a", "--reflink=never", "source", "target"]);
    assert!(copy.current_dir(folder).status().unwrap().success());
    sync();
    let copied = started.elapsed();
    clear();
    let words = ["--log-dirs", "source", "evacuate", "source", "--to", "target", "--apply", "--yes-to-all"];
    let (evacuated, kib) = krescue(folder, &words, 0);
    clear();
    (evacuated.as_secs_f64() / copied.as_secs_f64(), copied, evacuated, kib >> 10)
}

fn flip_bit(file: &File, len: u64) {
    let mut byte = [0];
    file.read_exact_at(&mut byte, len / 2 + 100).unwrap();
    file.write_all_at(&[byte[0] ^ 1], len / 2 + 100).unwrap();
}

/// Overwrites a range, rounded up to 1 MiB, with the word that `word` returns for each position.
fn fill(file: &File, range: std::ops::Range<u64>, word: Word) {
    for start in range.step_by(1 << 20) {
        let words = (start..start + (1 << 20)).step_by(8);
        let bytes: Vec<u8> = words.flat_map(|at| word(at).to_be_bytes()).collect();
        file.write_all_at(&bytes, start).unwrap();
    }
}

fn salvage(folder: &Path, words: &[&str], exit: i32) -> (Duration, u64) {
    let command = ["--log-dirs", "data", "salvage", "t-0", "--no-other-copy"];
    krescue(folder, &[&command, words].concat(), exit)
}

/// Returns the time and the peak memory in KiB. Needs `python3`.
fn krescue(folder: &Path, words: &[&str], exit: i32) -> (Duration, u64) {
    let binary = std::env::var_os("KRESCUE_BINARY").unwrap_or_else(|| env!("CARGO_BIN_EXE_krescue").into());
    let mut command = Command::new("python3");
    command.args(["-c", PEAK_MEMORY]).arg(binary).current_dir(folder).stdin(Stdio::null());
    command.args(["--state-dir", "state"]);
    let started = Instant::now();
    let output = command.args(words).output().unwrap();
    let elapsed = started.elapsed();
    assert_eq!(output.status.code(), Some(exit), "{}", String::from_utf8_lossy(&output.stderr));
    (elapsed, String::from_utf8_lossy(&output.stdout).trim().parse().unwrap())
}
