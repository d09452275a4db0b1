//! Measures how the CPU time and the peak memory of each command grow with ten times the segments, partitions, topics or
//! consumer groups.
//!
//! `cargo bench --bench growth [-- WORD...]`. Words select the shapes, such as `segments`. `KRESCUE_BINARY` names another binary,
//! `KRESCUE_BENCH_SIZE` the larger size (20,000), and `KRESCUE_BENCH_DIR` the folder, else the system's temporary one. A
//! command that changes nothing runs `KRESCUE_BENCH_ROUNDS` times (3), and its lowest time counts. Nothing is asserted,
//! because a shared machine may be busy: a row that misses a goal is marked.
#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::cast_precision_loss,
    reason = "a bench prints, and fails by panicking"
)]

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike as _;
use tempfile::TempDir;
use test_support::growth::cases::{self, CHANGES, DAMAGE, INSPECTIONS, MIRROR, PLANS};
use test_support::growth::clusters::Shape;

const SHAPES: [&str; 4] = ["segments", "partitions", "topics", "groups"];
/// The goal for ten times the input.
const MAX_GROWTH: f64 = 13.0;
/// The goal in seconds for a plan at the larger size.
const MAX_PLAN_SECONDS: f64 = 3.0;

/// CPU seconds, user and system, and the peak resident size in MiB.
type Cost = (f64, f64);

fn main() {
    let words: Vec<String> = env::args().skip(1).filter(|arg| arg != "--bench").collect();
    if let [flag, folder, words] = words.as_slice()
        && flag == "--run"
    {
        return run(Path::new(folder), words);
    }
    let large = setting("KRESCUE_BENCH_SIZE", 20_000);
    let parent = env::var_os("KRESCUE_BENCH_DIR").map_or_else(env::temp_dir, PathBuf::from);
    for shape in SHAPES {
        if !words.is_empty() && !words.iter().any(|word| word == shape) {
            continue;
        }
        let folders = [large / 10, large].map(|count| {
            let folder = tempfile::tempdir_in(&parent).unwrap();
            Shape::of(shape, count).write(folder.path());
            folder
        });
        println!("{} and {large} {shape}: CPU seconds, growth; peak MiB, growth", large / 10);
        for words in [&INSPECTIONS[..], &PLANS, &MIRROR].concat() {
            row(&folders, words, "", setting("KRESCUE_BENCH_ROUNDS", 3));
        }
        for words in CHANGES {
            row(&folders, words, "", 1);
        }
        if shape == "segments" {
            damaged_rows(&parent, large);
        }
    }
}

fn setting(name: &str, default: i32) -> i32 {
    env::var(name).map_or(default, |value| value.parse().unwrap())
}

fn damaged_rows(parent: &Path, large: i32) {
    let folders = [large / 10, large].map(|count| {
        let folder = tempfile::tempdir_in(parent).unwrap();
        Shape::of("segments", count).write(folder.path());
        folder
    });
    for how in DAMAGE {
        for folder in &folders {
            cases::damage(folder.path(), how);
        }
        row(&folders, "recover", &format!(" ({how})"), setting("KRESCUE_BENCH_ROUNDS", 3));
    }
}

fn row(folders: &[TempDir; 2], words: &str, note: &str, rounds: i32) {
    let mut costs = [(f64::MAX, f64::MAX); 2];
    for _ in 0..rounds {
        for (folder, lowest) in folders.iter().zip(&mut costs) {
            // An undo needs the state dir of the change before it.
            if !CHANGES.contains(&words) {
                let _ = std::fs::remove_dir_all(folder.path().join("state"));
            }
            let (seconds, memory) = measure(folder.path(), words);
            *lowest = (lowest.0.min(seconds), lowest.1.min(memory));
        }
    }
    let [small, large] = costs;
    let time = large.0 / small.0;
    let memory = large.1 / small.1;
    let is_plan = PLANS.contains(&words) || words == "preflight";
    let is_missed = time.max(memory) > MAX_GROWTH || is_plan && large.0 > MAX_PLAN_SECONDS;
    println!(
        "{:6.2} {:6.2} {time:5.1} x  {:5.0} {:5.0} {memory:5.1} x  {words}{note}{}",
        small.0,
        large.0,
        small.1,
        large.1,
        if is_missed { "  MISSED" } else { "" }
    );
}

/// Measures in a process of its own, because the kernel reports only the peak of all children so far.
fn measure(folder: &Path, words: &str) -> Cost {
    let mut bench = Command::new(env::current_exe().unwrap());
    let output = bench.arg("--run").arg(folder).arg(words).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

/// Runs one command and prints its [`Cost`].
fn run(folder: &Path, words: &str) {
    let binary = env::var_os("KRESCUE_BINARY").unwrap_or_else(|| env!("CARGO_BIN_EXE_krescue").into());
    let binary = std::path::absolute(binary).unwrap();
    // A job's process can outlive the command, and counts only once it has been waited for.
    nix::sys::prctl::set_child_subreaper(true).unwrap();
    let status = cases::command(&binary, folder, words).status().unwrap();
    while nix::sys::wait::wait().is_ok() {}
    cases::check_exit(folder, words, status.code());
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN).unwrap();
    let micros = (usage.user_time() + usage.system_time()).num_microseconds();
    println!("[{}, {}]", micros as f64 / 1e6, usage.max_rss() as f64 / 1024.0);
}
