//! Compares a scan that checks every CRC with plain 1 MiB reads of the same files, in alternating runs. It then scans
//! one partition of 1,000 segments with one worker and with two.
//!
//! `cargo bench --bench scan [-- BYTES..]`, where the arguments are batch sizes. The folder is `KRESCUE_BENCH_DIR`,
//! else the system's temporary one. It prints the median ratio. Nothing is asserted, because a shared machine may be
//! busy.
#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::indexing_slicing,
    reason = "a bench prints, and fails by panicking"
)]

use std::fs::File;
use std::io::Write as _;
use std::num::NonZeroUsize;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use krescue::engine::{PlanSpec, start_plan};
use krescue::terms::{KafkaVersion, Offset, Timestamp};
use krescue::testing::disk::{ReadOptions, ReadRateLimiter, RealStorage, SegmentBytes, Storage as _, WindowBuffer};
use krescue::testing::format::record_batch::{BatchHeader, encode_batch};
use krescue::testing::log::{Feed, SegmentLimits, SegmentParser as _, SegmentScanner};
use krescue::testing::terms::{ProducerEpoch, ProducerId};
use test_support::batch::plain_header;
use test_support::bench::logs::median;
use test_support::bench::timed;

const SEGMENT: usize = 1 << 30;
const ROUNDS: usize = 9;

fn main() {
    let parent = std::env::var_os("KRESCUE_BENCH_DIR").map_or_else(std::env::temp_dir, PathBuf::from);
    let folder = tempfile::tempdir_in(parent).unwrap();
    println!("two segments of 1 GiB, warm, {ROUNDS} rounds; x = times the plain reads of the same round");
    println!("{:>8} {:>14} {:>20} {:>20}", "batch", "plain 1 MiB", "scan, 1 thread", "scan, 2 threads");
    let wanted: Vec<usize> = std::env::args().filter_map(|size| size.parse().ok()).collect();
    let sizes = [300, 4 << 10, 16 << 10, 1 << 20];
    let is_wanted = |size: &usize| wanted.is_empty() || wanted.contains(size);
    for batch in sizes.into_iter().filter(is_wanted) {
        let files = [0, 1].map(|n| {
            let path = folder.path().join(format!("{n}.log"));
            write_segment(&path, batch, 0..i64::try_from(SEGMENT / batch).unwrap());
            path
        });
        read_plain(&files);
        let mut rounds: Vec<[Duration; 3]> = Vec::new();
        for _ in 0..ROUNDS {
            rounds.push([
                timed(|| read_plain(&files)),
                timed(|| files.iter().for_each(|file| scan(file))),
                timed(|| {
                    std::thread::scope(|scope| {
                        for file in &files {
                            scope.spawn(move || scan(file));
                        }
                    });
                }),
            ]);
        }
        let plain = median(rounds.iter().map(|[plain, ..]| plain.as_secs_f64()));
        let ratio = |n: usize| median(rounds.iter().map(|round| round[n].as_secs_f64() / round[0].as_secs_f64()));
        let seconds = |n: usize| median(rounds.iter().map(|round| round[n].as_secs_f64()));
        println!(
            "{batch:>8} {plain:>12.3} s {:>10.3} s {:>5.2} x {:>10.3} s {:>5.2} x",
            seconds(1),
            ratio(1),
            seconds(2),
            ratio(2)
        );
    }
    one_long_log(&folder.path().join("data"));
}

fn one_long_log(dir: &Path) {
    let partition = dir.join("long-0");
    std::fs::create_dir_all(&partition).unwrap();
    for base in (0..1000).map(|segment| segment * 256) {
        let path = partition.join(format!("{base:020}.log"));
        write_segment(&path, 4 << 10, base..base + 256);
        File::create(path.with_extension("index")).unwrap();
    }
    let [one, two] = [1, 2].map(|threads| {
        median((0..ROUNDS).map(|_| {
            let mut spec = PlanSpec::new(vec![dir.to_owned()], KafkaVersion::NEWEST_KNOWN, Timestamp(0));
            spec.threads = NonZeroUsize::new(threads);
            timed(|| drop(start_plan(spec).unwrap().join().unwrap())).as_secs_f64()
        }))
    });
    println!("one log of 1,000 segments of 1 MiB: 1 thread {one:.3} s, 2 threads {two:.3} s");
}

/// Writes idempotent batches of `size` bytes that nothing can compress, one for each offset.
fn write_segment(path: &Path, size: usize, offsets: Range<i64>) {
    let mut file = std::io::BufWriter::with_capacity(4 << 20, File::create(path).unwrap());
    let mut noise: u64 = 0x9e37_79b9_7f4a_7c15;
    let mut records = vec![0; size - 61];
    for base in offsets {
        for chunk in records.chunks_mut(8) {
            noise ^= noise << 13;
            noise ^= noise >> 7;
            noise ^= noise << 17;
            chunk.copy_from_slice(&noise.to_be_bytes()[..chunk.len()]);
        }
        let header = BatchHeader {
            producer_id: ProducerId(1000 + base % 5),
            producer_epoch: ProducerEpoch(0),
            base_sequence: 0,
            ..plain_header(base, Timestamp(base), 1)
        };
        file.write_all(&encode_batch(&header, &records)).unwrap();
    }
    file.flush().unwrap();
}

fn read_plain(files: &[PathBuf]) {
    let mut buffer = vec![0; 1 << 20];
    for path in files {
        let file = File::open(path).unwrap();
        let mut position = 0;
        loop {
            let read = file.read_at(&mut buffer, position).unwrap();
            if read == 0 {
                break;
            }
            position += read as u64;
            std::hint::black_box(&buffer);
        }
    }
}

fn scan(path: &Path) {
    let file = RealStorage.open(path).unwrap();
    let len = file.file_len().unwrap();
    let pace = ReadRateLimiter::unlimited();
    let counter = AtomicU64::new(0);
    let mut buffer = WindowBuffer::default();
    let manner = ReadOptions { pace: &pace, keeps_cache: false, counter: &counter };
    let mut bytes = SegmentBytes::new(file, path, len, &mut buffer, manner);
    let limits = SegmentLimits { index_interval_bytes: 4096, segment_index_bytes: 10 << 20 };
    let mut scanner = SegmentScanner::new(Offset(0), len, limits);
    let mut needed = 0;
    while let Feed::More { needed: more } = scanner.feed(bytes.window(scanner.position().0, needed).unwrap()) {
        needed = more;
    }
    assert_eq!(scanner.finish().valid_up_to.0, len);
}
