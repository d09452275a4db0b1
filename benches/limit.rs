//! Compares krescue with the machine's limit: `recover` with the fastest plain read of the same files, and the commands
//! that inspect 10,000 partitions with `find`. The dashboard's verdict is compared with `preflight`.
//!
//! `cargo bench --bench limit [-- warm|cold|inspect|segments]`. `cold` drops the page cache, which needs root. `KRESCUE_BINARY` names
//! another binary, and `KRESCUE_BENCH_DIR` the folder, else the system's temporary one. With `KRESCUE_BENCH_KEEP`, the
//! files stay for a profiler. The two sides run in turns, and each row is the turn with the median ratio. Nothing is
//! asserted, because a shared machine may be busy.
//!
//! With a warm cache, the checksums add 36 % to the time of the reads, and the apply waits for its syncs. The
//! inspections also open each partition's small files, which `find` does not. `cleanup` also searches the rest of the
//! volume, and checks that a deletion would free space.
#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::indexing_slicing,
    reason = "a bench prints, and fails by panicking"
)]

use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;
use std::{env, thread};

use portable_pty::CommandBuilder;
use tempfile::TempDir;
use test_support::bench::logs;
use test_support::growth::cases;
use test_support::growth::clusters::Shape;
use test_support::terminal::Terminal;

const TURNS: usize = 5;
const PARTITIONS: i32 = 10_000;
const PEAK_MEMORY: &str = include_str!("peak_memory.py");
/// Each command, and its goal as a multiple of the time of `find`.
const INSPECTIONS: [(&str, f64); 3] =
    [("status", 1.5), ("preflight", 2.5), ("cleanup --free 900G --on primary/data1 --quarantine none", 2.5)];

fn main() {
    let names: Vec<String> = env::args().skip(1).filter(|arg| arg != "--bench").collect();
    let runs = |part: &str| names.is_empty() || names.iter().any(|name| name == part);
    if runs("warm") || runs("cold") {
        let folder = new_folder();
        let dirs = write_log_dir(folder.path());
        for (cache, goal) in [("warm", 1.25), ("cold", 1.15)] {
            if runs(cache) {
                recover(folder.path(), &dirs, cache, goal);
            }
        }
    }
    if runs("inspect") {
        inspect();
    }
    if runs("segments") {
        plan_on_many_segments();
    }
}

fn new_folder() -> TempDir {
    let parent = env::var_os("KRESCUE_BENCH_DIR").map_or_else(env::temp_dir, PathBuf::from);
    let mut folder = tempfile::tempdir_in(parent).unwrap();
    folder.disable_cleanup(env::var_os("KRESCUE_BENCH_KEEP").is_some());
    folder
}

fn binary() -> PathBuf {
    let binary = env::var_os("KRESCUE_BINARY").unwrap_or_else(|| env!("CARGO_BIN_EXE_krescue").into());
    std::path::absolute(binary).unwrap()
}

fn timed(work: impl FnOnce()) -> f64 {
    let started = Instant::now();
    work();
    started.elapsed().as_secs_f64()
}

/// Prints one row. `turn` returns the seconds of the reference and of krescue. The first turn only warms up.
fn row(what: &str, reference: &str, goal: f64, mut turn: impl FnMut() -> (f64, f64)) -> f64 {
    turn();
    let mut turns: Vec<_> = (0..TURNS).map(|_| turn()).collect();
    let ratio = |(theirs, ours): (f64, f64)| ours / theirs;
    turns.sort_by(|a, b| ratio(*a).total_cmp(&ratio(*b)));
    let (theirs, ours) = turns[TURNS / 2];
    println!(
        "{what}: {ours:.3} s; {reference} {theirs:.3} s; x {:.2} ({:.2} to {:.2}); goal {goal}",
        ours / theirs,
        ratio(turns[0]),
        ratio(turns[TURNS - 1])
    );
    logs::median(turns.iter().map(|turn| turn.1))
}

/// Writes 200 partitions of 20 MiB, and returns their dirs.
fn write_log_dir(folder: &Path) -> Vec<PathBuf> {
    let log_dir = logs::log_dir(folder);
    let dirs = (0..200).map(|number| log_dir.join(format!("bench-{number}")));
    let dirs: Vec<PathBuf> = dirs.collect();
    for dir in &dirs {
        fs::create_dir_all(dir).unwrap();
        let id = "version: 0\ntopic_id: WJP-YmuvQ7ieid7KZyv-lA";
        fs::write(dir.join("partition.metadata"), id).unwrap();
        logs::fill(dir, 1, 20 << 20, 16 << 10);
    }
    let meta = "version=1\nnode.id=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\n";
    fs::write(log_dir.join("meta.properties"), meta).unwrap();
    dirs
}

fn recover(folder: &Path, dirs: &[PathBuf], cache: &str, goal: f64) {
    let reset = || logs::forget(folder, dirs, cache == "cold");
    let cores = thread::available_parallelism().unwrap().get();
    let read = |threads| {
        reset();
        timed(|| read_all(dirs, threads))
    };
    let counts = [1, cores, cores * 4, cores * 16].map(|threads| (read(threads), threads));
    let fastest = counts.into_iter().min_by(|a, b| a.0.total_cmp(&b.0));
    let threads = fastest.unwrap().1;
    let mut command = Command::new(binary());
    command.args("--log-dirs data1 --state-dir state --kafka-version 4.4.0".split(' '));
    command.args(logs::RECOVER.split(' ')).current_dir(folder);
    let what = format!("recover, {cache}");
    let reference = format!("{threads} readers");
    row(&what, &reference, goal, || {
        let plain = read(threads);
        reset();
        let ours = timed(|| {
            let output = command.output().unwrap();
            assert!(output.status.success(), "{output:?}");
        });
        (plain, ours)
    });
}

fn read_all(dirs: &[PathBuf], threads: usize) {
    let next = AtomicUsize::new(0);
    let reader = || {
        let mut buffer = vec![0; 256 << 10];
        while let Some(dir) = dirs.get(next.fetch_add(1, Ordering::Relaxed)) {
            let mut file = File::open(dir.join(format!("{:020}.log", 0))).unwrap();
            while file.read(&mut buffer).unwrap() > 0 {}
        }
    };
    thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(reader);
        }
    });
}

fn inspect() {
    let [small, large] = [PARTITIONS / 10, PARTITIONS].map(|count| {
        let folder = new_folder();
        Shape::of("partitions", count).write(folder.path());
        folder
    });
    nix::unistd::sync();
    let small = small.path();
    let large = large.path();
    let mut find = Command::new("find");
    find.args(["primary", "-printf", "%p %s %T@\n"]);
    find.current_dir(large).stdout(Stdio::null());
    for (words, goal) in INSPECTIONS {
        let seconds = row(words, "find", goal, || {
            let plain = timed(|| assert!(find.status().unwrap().success()));
            (plain, run(large, words))
        });
        let growth = seconds / logs::median((0..TURNS).map(|_| run(small, words)));
        let memory = peak_mib(large, words);
        println!("  {memory} MiB (goal 256); x {growth:.1} the time of a tenth (goal 12)");
    }
    row("the dashboard's verdict", "preflight", 1.0, || (run(large, "preflight"), verdict(large)));
}

/// Prints the peak memory of a cleanup plan that deletes a few of 200,000 segments, and of one that deletes them all.
fn plan_on_many_segments() {
    let folder = new_folder();
    Shape { partitions: 100, segments: 100, ..Shape::of("topics", 20) }.write(folder.path());
    for size in ["100M", "900G"] {
        let words = format!("cleanup --free {size} --on primary/data1 --quarantine none");
        println!("{words}: {} MiB (goal 300)", peak_mib(folder.path(), &words));
    }
}

/// Deletes what earlier turns have stored. The state dir is missing before the first.
fn forget_state(folder: &Path) {
    let _ = fs::remove_dir_all(folder.join("state"));
}

fn run(folder: &Path, words: &str) -> f64 {
    forget_state(folder);
    let mut command = cases::command(&binary(), folder, words);
    timed(|| cases::check_exit(folder, words, command.status().unwrap().code()))
}

/// Needs `python3`.
fn peak_mib(folder: &Path, words: &str) -> u64 {
    forget_state(folder);
    let krescue = cases::command(&binary(), folder, words);
    let mut command = Command::new("python3");
    command.args(["-c", PEAK_MEMORY]).arg(binary());
    let output = command.args(krescue.get_args()).current_dir(folder).output();
    let kib = String::from_utf8(output.unwrap().stdout).unwrap();
    kib.trim().parse::<u64>().unwrap() >> 10
}

/// Returns the seconds until the dashboard shows its final verdict.
fn verdict(folder: &Path) -> f64 {
    forget_state(folder);
    let mut command = CommandBuilder::new(binary());
    command.args(cases::GLOBAL.split(' '));
    command.cwd(folder);
    let started = Instant::now();
    let mut terminal = Terminal::open(command, (200, 50));
    terminal.wait_for("verdict", |screen| {
        let verdicts = ["SAFE TO START", "START WITH CARE", "DO NOT START"];
        verdicts.iter().any(|verdict| screen.contains(verdict)) && !screen.contains("Still checking")
    });
    let seconds = started.elapsed().as_secs_f64();
    terminal.type_keys("q");
    assert!(terminal.end());
    seconds
}
