//! Measures the idle dashboard against 60 scripted brokers with 50,000 partitions, 500 of them on this host.
//!
//! `cargo bench --bench cluster [-- few|many]`: this host's partitions belong to 5 topics, or to all 500.
//! `KRESCUE_BINARY` names another binary to measure. Nothing is asserted; `tests/it/growth/traffic.rs` does that.
#![expect(
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a bench prints, and fails by panicking"
)]

use std::time::{Duration, Instant};

use portable_pty::CommandBuilder;
use test_support::bench::peak_memory_kib;
use test_support::growth::wide_cluster::{Layout, METADATA, WideCluster};
use test_support::lock;
use test_support::terminal::Terminal;

/// Long enough to include the requests that the dashboard repeats once a minute, twice.
const IDLE: Duration = Duration::from_secs(130);
const MEMORY_TARGET_MIB: u64 = 128;
const SAMPLE_TARGET_KB: usize = 1_000;

fn main() {
    let names: Vec<String> = std::env::args().skip(1).filter(|arg| !arg.starts_with('-')).collect();
    for (name, topics_here) in [("few", 5), ("many", 500)] {
        if names.is_empty() || names.iter().any(|wanted| wanted == name) {
            println!("500 partitions of {topics_here} topics here, idle for {IDLE:?} on the overview");
            measure(Layout { brokers: 60, peers: 59, topics: 500, topics_here, partitions_here: 500 / topics_here });
        }
    }
}

fn measure(layout: Layout) {
    let folder = tempfile::tempdir().unwrap();
    let cluster = WideCluster::start(layout, folder.path());
    let _lock = lock::hold_lock(&folder.path().join("data"));
    let binary = std::env::var_os("KRESCUE_BINARY").unwrap_or_else(|| env!("CARGO_BIN_EXE_krescue").into());
    let mut command = CommandBuilder::new(std::fs::canonicalize(binary).unwrap());
    command.args(["--config", "server.properties", "--state-dir", "state", "--kafka-version", "4.4.0"]);
    command.cwd(folder.path());
    command.env("HOME", folder.path());
    let mut terminal = Terminal::open(command, (200, 50));
    let start = Instant::now();
    while let Some(left) = IDLE.checked_sub(start.elapsed())
        && let Ok(output) = terminal.output.recv_timeout(left)
    {
        terminal.screen.process(&output);
    }
    terminal.see("all in sync");
    let peak = peak_memory_kib(terminal.child.process_id().unwrap()) >> 10;
    println!("  peak memory: {peak} MiB (target {MEMORY_TARGET_MIB} MiB)");
    let mut sizes: Vec<_> = cluster.sample_sizes().iter().map(|bytes| bytes / 1000).collect();
    sizes.sort_unstable();
    let samples = sizes.len();
    let total = sizes.iter().sum::<usize>();
    let median = sizes[samples / 2];
    let mean = total / samples;
    let largest = sizes[samples - 1];
    println!(
        "  {samples} samples: median {median} kB (target {SAMPLE_TARGET_KB} kB), mean {mean} kB, largest {largest} kB"
    );
    let whole =
        cluster.script().exchanges.iter().filter(|exchange| exchange.api == METADATA && exchange.is_for_all).count();
    println!("  requests for the metadata of all topics: {whole}");
    terminal.type_keys("q");
    terminal.end();
}
