//! Measures the dashboard over 10,000 partitions and 100,000 segments, and beside a busy broker.
//!
//! `cargo bench --bench dashboard [-- binary|busy|frames|mirror|records]`; the folder is `KRESCUE_BENCH_DIR`, else the system's temporary
//! one. It prints each figure with its ratio to the target. Nothing is asserted, because a shared machine may be busy.
#![expect(
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a bench prints, and fails by panicking"
)]

mod binary;
mod busy;
mod frames;
mod host;
mod mirror;
mod records;

use std::path::PathBuf;
use std::time::Duration;

/// The target for a frame at the 99th percentile.
const FRAME_TARGET: Duration = Duration::from_millis(5);

fn main() {
    if let Some(folder) = std::env::var_os(busy::BROKER_VARIABLE) {
        return busy::be_broker(folder.as_ref());
    }
    let names: Vec<String> = std::env::args().skip(1).filter(|arg| !arg.starts_with('-')).collect();
    let runs = |part: &str| names.is_empty() || names.iter().any(|name| name == part);
    let parent = std::env::var_os("KRESCUE_BENCH_DIR").map_or_else(std::env::temp_dir, PathBuf::from);
    if runs("binary") || runs("frames") {
        let folder = tempfile::tempdir_in(&parent).unwrap();
        let dirs = host::write(folder.path());
        println!(
            "{} partitions and {} segments on disk after a crash, warm",
            host::PARTITIONS,
            host::PARTITIONS * host::SEGMENTS
        );
        if runs("binary") {
            binary::run(folder.path(), &dirs);
        }
        if runs("frames") {
            frames::run(&dirs);
        }
    }
    if runs("busy") {
        busy::run(tempfile::tempdir_in(&parent).unwrap().path());
    }
    if runs("mirror") {
        mirror::run();
    }
    if runs("records") {
        records::run(tempfile::tempdir_in(&parent).unwrap().path());
    }
}

/// Returns the value that `percent` percent of `times` do not exceed.
fn percentile(times: &[Duration], percent: usize) -> Duration {
    let mut sorted = times.to_vec();
    sorted.sort();
    sorted[(sorted.len() * percent / 100).min(sorted.len() - 1)]
}

fn against(measured: Duration, target: Duration) -> String {
    format!("{measured:.1?} ({:.2} of {target:?})", measured.div_duration_f64(target))
}

/// Formats the median, the 99th percentile against its target, and the maximum of frame times.
fn frame_times(times: &[Duration]) -> String {
    format!(
        "median {:.1?}, p99 {}, max {:.1?}",
        percentile(times, 50),
        against(percentile(times, 99), FRAME_TARGET),
        percentile(times, 100)
    )
}
