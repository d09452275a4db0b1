//! Measures what an operator waits for on a full disk: the verdict, a small plan on a busy disk, and a large cleanup.
//!
//! `cargo bench --bench full_disk [-- status|busy|cleanup...]`. `KRESCUE_BINARY` names another binary, and `KRESCUE_BENCH_DIR`
//! the folder, else the system's temporary one. It must be on a real disk. `status` needs a running broker of production
//! size, whose `server.properties` is `KRESCUE_BENCH_CONFIG`. Nothing is asserted, because a shared machine may be busy.
#![expect(clippy::unwrap_used, clippy::print_stdout, reason = "a bench prints, and fails by panicking")]

use std::env;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use tempfile::TempDir;
use test_support::growth::cases;
use test_support::growth::clusters::Shape;

const ROUNDS: usize = 5;
/// The MiB that another program has written, and that the kernel has yet to put on the disk.
const DIRTY_MIB: usize = 1500;
const SEGMENTS: i32 = 90_000;
/// A variable that the measured command passes on to its job.
const MARK: &str = "MEASURED_CLEANUP";
const SAMPLE_INTERVAL: Duration = Duration::from_millis(20);

fn main() {
    let words: Vec<String> = env::args().skip(1).filter(|arg| arg != "--bench").collect();
    let is_wanted = |part: &str| words.is_empty() || words.iter().any(|word| word == part);
    let binary = env::var_os("KRESCUE_BINARY").unwrap_or_else(|| env!("CARGO_BIN_EXE_krescue").into());
    let binary = std::path::absolute(binary).unwrap();
    if is_wanted("status") {
        status(&binary);
    }
    if is_wanted("busy") {
        small_plan_on_busy_disk(&binary);
    }
    if is_wanted("cleanup") {
        large_cleanup(&binary);
    }
}

fn status(binary: &Path) {
    let Some(config) = env::var_os("KRESCUE_BENCH_CONFIG") else {
        return println!("status: not measured, because KRESCUE_BENCH_CONFIG is not set");
    };
    // Each run has a new state dir, so that no earlier sample spares it the measuring.
    let run = || {
        let state = tempfile::tempdir().unwrap();
        seconds(Command::new(binary).arg("--config").arg(&config).arg("--state-dir").arg(state.path()).arg("status"))
    };
    let mut times: Vec<f64> = (0..ROUNDS).map(|_| run()).collect();
    times.sort_by(f64::total_cmp);
    println!("status: {times:.2?} s (goal: 2 s)");
}

fn small_plan_on_busy_disk(binary: &Path) {
    const PLAN: &str = "cleanup --past-retention t0 --quarantine none --apply --yes-to-all";
    let [idle, busy] = [(); 2].map(|()| folder_with(&Shape::of("segments", 20)));
    Command::new("sync").status().unwrap();
    let alone = seconds(&mut cases::command(binary, idle.path(), PLAN));
    let mut other = File::create(busy.path().join("other")).unwrap();
    let block = vec![1; 1 << 20];
    for _ in 0..DIRTY_MIB {
        other.write_all(&block).unwrap();
    }
    let beside = seconds(&mut cases::command(binary, busy.path(), PLAN));
    let flush = seconds(&mut Command::new("sync"));
    println!(
        "a small cleanup: {alone:.2} s alone, {beside:.2} s beside {DIRTY_MIB} MiB of dirty pages, {:.1} x. Those then \
         took {flush:.2} s to sync.",
        beside / alone
    );
}

fn large_cleanup(binary: &Path) {
    let folder = folder_with(&Shape { topics: 1, partitions: 90, segments: SEGMENTS / 90 + 1, groups: Vec::new() });
    let mut cleanup =
        cases::command(binary, folder.path(), "cleanup --past-retention --quarantine none --apply --yes-to-all");
    let mut command = cleanup.env(MARK, "1").stdout(Stdio::null()).spawn().unwrap();
    let mut largest = 0;
    let mut together = 0;
    while command.try_wait().unwrap().is_none() {
        largest = marked_kib("status", "VmHWM:").fold(largest, u64::max);
        // A page that the processes share counts once.
        together = marked_kib("smaps_rollup", "Pss:").sum::<u64>().max(together);
        std::thread::sleep(SAMPLE_INTERVAL);
    }
    assert!(command.wait().unwrap().success());
    println!(
        "a cleanup of {SEGMENTS} segments: {} MiB in one process, {} MiB in the command and its job (goal: 256 MiB)",
        largest / 1024,
        together / 1024
    );
}

/// Returns the size after `label` in a `file` of each process that has [`MARK`].
fn marked_kib(file: &str, label: &str) -> impl Iterator<Item = u64> {
    fs::read_dir("/proc").unwrap().flatten().filter_map(move |process| {
        fs::read_to_string(process.path().join("environ")).ok()?.find(MARK)?;
        let sizes = fs::read_to_string(process.path().join(file)).ok()?;
        sizes.split_once(label)?.1.split_whitespace().next()?.parse().ok()
    })
}

fn folder_with(shape: &Shape) -> TempDir {
    let folder =
        tempfile::tempdir_in(env::var_os("KRESCUE_BENCH_DIR").map_or_else(env::temp_dir, PathBuf::from)).unwrap();
    shape.write(folder.path());
    folder
}

fn seconds(command: &mut Command) -> f64 {
    let begin = Instant::now();
    let status = command.stdout(Stdio::null()).status().unwrap();
    assert!(matches!(status.code(), Some(0 | 3)), "{command:?} ended with {status}");
    begin.elapsed().as_secs_f64()
}
