//! The time, bytes, opens and listings of each command on a crashed node of 2,000 partitions, with a cold cache.
//!
//! `cargo bench --bench node [-- PARTITIONS]` needs root and `strace`. `KRESCUE_BINARY` names another binary, and
//! `KRESCUE_BENCH_DIR` the folder, else the system's temporary one. Each partition has 30 segments. One has 16.5 GiB,
//! one 59 MiB, and the commits 256 MiB. The others hold one record in each segment, so that the node fits in 2 GiB.
//! Each command runs once for its time, and once more under `strace` for its counts. Nothing is asserted.
#![expect(clippy::unwrap_used, clippy::print_stdout, reason = "a bench prints, and fails by panicking")]

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;
use std::{env, fs};

use portable_pty::CommandBuilder;
use test_support::growth::cases;
use test_support::growth::clusters::Shape;
use test_support::growth::node::Node;
use test_support::growth::reads::{Reads, shows_verdict, sum};
use test_support::terminal::Terminal;

const MIB: u64 = 1 << 20;

fn main() {
    let partitions = env::args().find_map(|arg| arg.parse().ok()).unwrap_or(2_000);
    let binary = env::var_os("KRESCUE_BINARY").unwrap_or_else(|| env!("CARGO_BIN_EXE_krescue").into());
    let binary = std::path::absolute(binary).unwrap();
    let parent = env::var_os("KRESCUE_BENCH_DIR").map_or_else(env::temp_dir, PathBuf::from);
    let temp = tempfile::tempdir_in(parent).unwrap();
    let folder = temp.path();
    let shape = Shape { partitions: 10, segments: 30, ..Shape::of("topics", partitions / 10) };
    let node = Node::write(folder, &shape);
    node.add_records("t0-0", &[&[2 * MIB; 29][..], &[MIB]].concat());
    node.add_records("t0-1", &[&[1024 * MIB; 16][..], &[512 * MIB]].concat());
    node.add_commits(256 * MIB);

    let mut find = Command::new("find");
    find.args(["primary", "-printf", "%p %s %T@\n"]);
    let find = cold_seconds(&mut find, folder);
    println!("find: {find:.2} s. Goals: 2.5 x find for preflight and cleanup, 1.3 x preflight for the dashboard.");
    let krescue = || {
        let mut command = Command::new(&binary);
        command.args(cases::GLOBAL.split(' '));
        command
    };
    let measure = |words: &str| {
        let seconds = cold_seconds(krescue().args(words.split(' ')), folder);
        forget_scans(folder);
        let counts = counts_text(&Reads::of(Reads::tracer(&binary, folder), words).0);
        println!("{words}: {seconds:.2} s, {:.2} x find; {counts}", seconds / find);
        seconds
    };
    let preflight = measure("preflight");
    forget_scans(folder);
    drop_caches();
    let seconds = verdict_seconds(&krescue(), folder);
    forget_scans(folder);
    verdict_seconds(&Reads::tracer(&binary, folder), folder);
    let counts = counts_text(&Reads::collect(folder));
    println!("the dashboard's verdict: {seconds:.2} s, {:.2} x preflight; {counts}", seconds / preflight);
    measure("truncate t0-0 --to-offset 147");
    measure("cleanup --free 10M --on primary/data1 --quarantine none");
    println!("With one bad page at the end of the largest partition:");
    node.damage("t0-1");
    measure("preflight");
    measure("status");
}

fn counts_text(reads: &Reads) -> String {
    format!(
        "{} KiB read, {} opens ({} of time indexes), {} listings",
        sum(&reads.bytes, "", "") >> 10,
        sum(&reads.opens, "", ""),
        sum(&reads.opens, "", ".timeindex"),
        sum(&reads.listings, "", "")
    )
}

/// Deletes the stored scans and plans, if there are any. The record of damage stays, because the last `status` measures it.
fn forget_scans(folder: &Path) {
    for name in [&format!("scans-{}", nix::unistd::geteuid()), "plans"] {
        let _ = fs::remove_dir_all(folder.join("state").join(name));
    }
}

fn drop_caches() {
    nix::unistd::sync();
    fs::write("/proc/sys/vm/drop_caches", "3").unwrap();
}

fn cold_seconds(command: &mut Command, folder: &Path) -> f64 {
    forget_scans(folder);
    drop_caches();
    let started = Instant::now();
    let output = command.current_dir(folder).stdout(Stdio::null()).output().unwrap();
    assert!(matches!(output.status.code(), Some(0 | 3)), "{output:?}");
    started.elapsed().as_secs_f64()
}

fn verdict_seconds(command: &Command, folder: &Path) -> f64 {
    let mut in_terminal = CommandBuilder::new(command.get_program());
    in_terminal.args(command.get_args());
    in_terminal.cwd(folder);
    let started = Instant::now();
    let mut terminal = Terminal::open(in_terminal, (200, 50));
    terminal.wait_for("verdict", shows_verdict);
    let seconds = started.elapsed().as_secs_f64();
    terminal.type_keys("q");
    assert!(terminal.end());
    seconds
}
