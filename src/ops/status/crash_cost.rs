//! Estimates the recovery after a crash, with and without the saved scan. It reads no batch.

use std::path::Path;
use std::time::Duration;

use crate::engine::SavedFolders;
use crate::format::file_name::{FileKind, segment_file_name};
use crate::host::Host;
use crate::ops::Context;
use crate::ops::volumes::usage::has_disk_errors;
use crate::plan::preflight::{
    ASSUMED_RATES, DirReads, LogDirFacts, PartitionFacts, StartupFacts, StartupRates, estimate_startup_time,
};
use crate::present::crash_cost::{CrashCost, RecoveryCost, SavedScanCost};
use crate::terms::{KafkaVersion, Timestamp};

/// Kafka loads a recovered partition without the syncs of its own recovery.
const RECOVERED_RATES: StartupRates = StartupRates { per_log: 0.01, ..ASSUMED_RATES };

/// Returns the cost for each log dir that can be read. For a stopped broker, it is that of the next startup.
pub(crate) fn crash_costs(context: &Context, host: &Host, facts: &StartupFacts) -> Vec<CrashCost> {
    let unreadable = host.unreadable_dirs(facts);
    let is_readable =
        |dir: &&LogDirFacts| dir.has_logs && host.log_dirs.contains(&dir.path) && !unreadable.contains(&dir.path);
    let of_dir = |dir: &LogDirFacts| CrashCost {
        kafka_alone: estimate(host, dir, None),
        saved: saved_scan(context, host, dir),
        dir: dir.path.clone(),
    };
    facts.dirs.iter().filter(is_readable).map(of_dir).collect()
}

fn saved_scan(context: &Context, host: &Host, dir: &LogDirFacts) -> Option<SavedScanCost> {
    let saved = SavedFolders::find(&context.settings.state_dir.as_ref()?.value, &dir.path);
    let last_pass = jiff::Timestamp::try_from(saved.last_pass(&dir.path)?).ok()?;
    (!has_disk_errors(&dir.path)).then(|| SavedScanCost {
        rest: estimate(host, dir, Some(&saved)),
        last_pass: Timestamp(last_pass.as_millisecond()),
    })
}

fn estimate(host: &Host, dir: &LogDirFacts, saved: Option<&SavedFolders>) -> RecoveryCost {
    let is_unclean = host.presence.is_running() || !dir.is_clean();
    let logs = dir.logs().filter(|_| is_unclean);
    let reads = DirReads {
        dir: dir.path.clone(),
        logs: logs.map(|log| (log.dir_name.clone(), unscanned_bytes(&dir.path, log, saved))).collect(),
        count: dir.logs().count() as u64,
    };
    let bytes = reads.logs.iter().map(|it| it.1).sum();
    let rates = saved.map_or(ASSUMED_RATES, |_| RECOVERED_RATES);
    let time = estimate_startup_time(&[reads], recovery_threads(host), rates);
    RecoveryCost {
        bytes,
        seconds: Duration::try_from_secs_f64(time.seconds.ceil()).map_or(u64::MAX, |it| it.as_secs()),
    }
}

fn unscanned_bytes(log_dir: &Path, log: &PartitionFacts, saved: Option<&SavedFolders>) -> u64 {
    let rests = log.scanned().into_iter().map(|segment| {
        let name = segment_file_name(segment.base_offset, FileKind::Log);
        let covered = saved.map_or(0, |it| it.covered_bytes(&log_dir.join(&log.dir_name).join(name)));
        segment.bytes.saturating_sub(covered)
    });
    rests.sum()
}

fn recovery_threads(host: &Host) -> usize {
    /// More threads than this shorten no recovery.
    const MAX_THREADS: usize = 256;
    let default = if host.version.version >= KafkaVersion::new(4, 0, 0) { 2 } else { 1 };
    let configured = host.candidate.broker.recovery_threads.as_ref();
    configured.and_then(|it| usize::try_from(it.value).ok()).unwrap_or(default).min(MAX_THREADS)
}
