//! Estimates how many bytes and seconds the recovery after a crash takes, for the metrics and the dashboard.
//!
//! One estimate is for Kafka alone. The other is for krescue with the *saved scan*: the record of the bytes that
//! `krescue prescan` has checked already, which a recovery need not read again. No batch is read here.

use std::path::Path;
use std::time::Duration;

use crate::engine::PrescanFolders;
use crate::format::file_name::{FileKind, segment_file_name};
use crate::host::Host;
use crate::host::disk_errors::has_disk_errors;
use crate::ops::Context;
use crate::plan::preflight::{ASSUMED_RATES, DirReads, LogDirFacts, StartupFacts, StartupRates, estimate_startup_time};
use crate::present::prescan::{CrashCost, RecoveryCost, SavedScanCost};
use crate::terms::{KafkaVersion, Offset, Timestamp};

/// The rates after a recovery by krescue. Each partition then loads faster, because Kafka need not sync it.
const RECOVERED_RATES: StartupRates = StartupRates { seconds_per_log: 0.01, ..ASSUMED_RATES };

/// Returns the cost for each log dir that can be read. For a stopped broker, it is that of the next startup.
pub(crate) fn crash_costs(context: &Context, host: &Host, facts: &StartupFacts) -> Vec<CrashCost> {
    let unreadable = host.unreadable_dirs(facts);
    let is_readable =
        |dir: &&LogDirFacts| dir.has_logs && host.log_dirs.contains(&dir.path) && !unreadable.contains(&dir.path);
    let of_dir = |dir: &LogDirFacts| {
        if !host.broker_state.is_running() && dir.is_clean() {
            return crash_cost(context, host, &dir.path, &[]);
        }
        let logs = dir.logs().map(|log| Unflushed {
            dir_name: &log.dir_name,
            segments: log.segments_to_scan().iter().map(|segment| (segment.base_offset, segment.bytes)).collect(),
        });
        crash_cost(context, host, &dir.path, &logs.collect::<Vec<_>>())
    };
    facts.dirs.iter().filter(is_readable).map(of_dir).collect()
}

/// Returns the cost for a log dir of a running broker, unless a partition could not be listed.
pub(crate) fn sampled_crash_cost(host: &Host, dir: &crate::plan::sample::LogDirSample) -> Option<CrashCost> {
    let logs = dir.partitions.iter().filter(|log| log.partition.is_some()).map(|log| Unflushed {
        dir_name: &log.usage.name,
        segments: log.unflushed_segments().map(|segment| (segment.base_offset, segment.bytes)).collect(),
    });
    let is_readable = dir.partitions.iter().all(|log| log.usage.error.is_none());
    is_readable.then(|| crash_cost(host.context(), host, &dir.path, &logs.collect::<Vec<_>>()))
}

/// The segments of one partition that Kafka would recover, with their sizes.
struct Unflushed<'a> {
    dir_name: &'a str,
    segments: Vec<(Offset, u64)>,
}

fn crash_cost(context: &Context, host: &Host, dir: &Path, logs: &[Unflushed<'_>]) -> CrashCost {
    CrashCost {
        kafka_alone: estimate(host, dir, logs, None),
        saved_scan: saved_scan_cost(context, host, dir, logs),
        dir: dir.to_owned(),
    }
}

/// Returns the cost with the saved scan, or `None` if there is none. Disk errors make a saved scan worthless.
fn saved_scan_cost(context: &Context, host: &Host, dir: &Path, logs: &[Unflushed<'_>]) -> Option<SavedScanCost> {
    let saved = PrescanFolders::find(context.state_path()?, dir);
    let last_pass = jiff::Timestamp::try_from(saved.last_pass(dir)?).ok()?;
    (!has_disk_errors(dir)).then(|| SavedScanCost {
        remaining: estimate(host, dir, logs, Some(&saved)),
        last_pass: Timestamp(last_pass.as_millisecond()),
    })
}

fn estimate(host: &Host, dir: &Path, logs: &[Unflushed<'_>], saved: Option<&PrescanFolders>) -> RecoveryCost {
    let reads = DirReads {
        dir: dir.to_owned(),
        logs: logs.iter().map(|log| (log.dir_name.to_owned(), unscanned_bytes(dir, log, saved))).collect(),
    };
    let bytes = reads.bytes();
    let rates = if saved.is_some() { RECOVERED_RATES } else { ASSUMED_RATES };
    let time = estimate_startup_time(&[reads], recovery_threads(host), rates);
    RecoveryCost {
        bytes,
        seconds: Duration::try_from_secs_f64(time.seconds.ceil()).map_or(u64::MAX, |duration| duration.as_secs()),
    }
}

fn unscanned_bytes(log_dir: &Path, log: &Unflushed<'_>, saved: Option<&PrescanFolders>) -> u64 {
    let unscanned = log.segments.iter().map(|(base_offset, bytes)| {
        let path = || log_dir.join(log.dir_name).join(segment_file_name(*base_offset, FileKind::Log));
        bytes.saturating_sub(saved.map_or(0, |saved| saved.covered_bytes(&path())))
    });
    unscanned.sum()
}

fn recovery_threads(host: &Host) -> usize {
    /// More threads than this shorten no recovery.
    const MAX_THREADS: usize = 256;
    let default = if host.version.version >= KafkaVersion::new(4, 0, 0) { 2 } else { 1 };
    let configured = host.candidate.broker.recovery_threads.as_ref();
    configured.and_then(|threads| usize::try_from(threads.value).ok()).unwrap_or(default).min(MAX_THREADS)
}
