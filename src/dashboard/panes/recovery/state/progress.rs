//! Converts the progress of krescue's scans and jobs, and of a Kafka startup, into the Recovery pane's `ProgressMeter`.
//! A *job* applies a plan, and its meter counts only partitions.

use super::HostDigest;
use crate::dashboard::state::logs::row::{DirRow, PartitionRow};
use crate::dashboard::state::startup::WatchedStartup;
use crate::dashboard::state::work::{RunningWork, WorkKind, seconds_at_rate};
use crate::dashboard::state::world::World;
use crate::engine::{LogState, Phase};
use crate::observe::{DirReport, RecoveryProgress};

/// What is working through the partitions now.
#[derive(Debug, Clone, Copy)]
pub(crate) enum PartitionActivity<'a> {
    Scan(&'a RunningWork),
    Job(&'a RunningWork),
    Startup(&'a WatchedStartup),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Fraction {
    pub(crate) done: u64,
    pub(crate) total: u64,
}

impl Fraction {
    /// Returns `None` if the total is unknown or zero.
    fn new(done: u64, total: Option<u64>) -> Option<Self> {
        let total = total.filter(|&total| total > 0)?;
        let done = done.min(total);
        Some(Self { done, total })
    }
}

/// The progress of the host, of a log dir or of a partition. Unknown values are `None`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct ProgressMeter {
    pub(crate) bytes: Option<Fraction>,
    /// Partitions; for a single partition, segments.
    pub(crate) items: Option<Fraction>,
    pub(crate) bytes_per_s: Option<u64>,
    pub(crate) seconds_left: Option<u64>,
}

impl ProgressMeter {
    /// Returns what a progress bar shows: bytes if they are known, else items.
    pub(crate) fn fraction(&self) -> Option<Fraction> {
        self.bytes.or(self.items)
    }

    fn from_startup(progress: Option<RecoveryProgress>, items: Option<Fraction>) -> Self {
        // The estimate is about bytes, and a clean startup reads none.
        let ms_left = progress
            .filter(|progress| progress.bytes_total > 0)
            .and_then(|progress| u64::try_from(progress.left?.likely_ms).ok());
        Self {
            bytes: progress.and_then(|progress| Fraction::new(progress.bytes_done, Some(progress.bytes_total))),
            items,
            bytes_per_s: progress.and_then(|progress| progress.bytes_per_s),
            seconds_left: ms_left.map(|ms| ms.div_ceil(1000)),
        }
        .without_rate_if_done()
    }

    fn without_rate_if_done(mut self) -> Self {
        if self.fraction().is_some_and(|fraction| fraction.done == fraction.total) {
            self.bytes_per_s = None;
            self.seconds_left = None;
        }
        self
    }
}

impl<'a> PartitionActivity<'a> {
    /// Returns the activity in progress. A startup takes precedence over a scan or a job.
    pub(crate) fn current(world: &'a World) -> Option<Self> {
        let work = world.running_work().map(|work| match work.kind {
            WorkKind::Scan | WorkKind::Verify => Self::Scan(work),
            WorkKind::Apply { .. } => Self::Job(work),
        });
        world.startup_in_progress().map(Self::Startup).or(work)
    }

    pub(crate) fn host_meter(self) -> ProgressMeter {
        match self {
            Self::Startup(startup) => {
                let (done, total) = startup.report.partitions_done_and_total();
                ProgressMeter::from_startup(startup.report.progress, Fraction::new(done, Some(total)))
            }
            Self::Scan(work) | Self::Job(work) => {
                let (done, total) = work.progress.logs();
                let (read, to_read) = work.progress.bytes();
                let is_scan = matches!(self, Self::Scan(_));
                ProgressMeter {
                    bytes: Fraction::new(read, is_scan.then_some(to_read)),
                    items: Fraction::new(done, Some(total)),
                    bytes_per_s: if is_scan { work.rate() } else { None },
                    seconds_left: work.seconds_left(),
                }
                .without_rate_if_done()
            }
        }
    }

    /// Returns the progress of one log dir; `None` if this activity does not report it.
    pub(crate) fn dir_meter(self, row: &DirRow) -> Option<ProgressMeter> {
        match self {
            Self::Startup(startup) => {
                if !startup.has_logs_to_load() {
                    return None;
                }
                let dir: &DirReport = startup.dir_report(row)?;
                // After a clean shutdown Kafka opens the segments without reading them.
                let progress = if dir.unclean == Some(false) { None } else { dir.progress };
                let items = Fraction::new(dir.logs_done, dir.logs_total);
                Some(ProgressMeter::from_startup(progress, items))
            }
            Self::Scan(work) | Self::Job(work) => {
                let mut dirs = work.progress.dirs.iter().enumerate();
                let (index, dir) = dirs.find(|(_, dir)| dir.log_dir == row.path)?;
                let is_reading = !work.is_job() && work.progress.phase != Phase::Listing;
                let meter = ProgressMeter {
                    bytes: Fraction::new(dir.bytes_done, is_reading.then_some(dir.bytes_total)),
                    items: Fraction::new(dir.logs_done, Some(dir.logs_total)),
                    bytes_per_s: if is_reading { work.dir_rate(index) } else { None },
                    seconds_left: if is_reading { work.dir_seconds_left(index) } else { None },
                };
                Some(meter.without_rate_if_done())
            }
        }
    }
}

/// Returns the progress of a partition; `None` unless its batches are being read now.
pub(crate) fn partition_meter(world: &World, row: &PartitionRow) -> Option<ProgressMeter> {
    if row.state != Some(LogState::Scanning) {
        return None;
    }
    let is_verify = world.running_work().map(|work| &work.kind) == Some(&WorkKind::Verify);
    let bytes = Fraction::new(row.bytes_read, row.bytes_to_read(is_verify));
    let segments = row.startup.as_ref().map_or(row.segments, |startup| startup.segments);
    let bytes_per_s = world.logs.read_rates.partition_rate(row.id);
    let own_estimate =
        bytes.zip(bytes_per_s).and_then(|(bytes, bytes_per_s)| seconds_at_rate(bytes.total - bytes.done, bytes_per_s));
    // The estimate of the log dir has more samples, and no partition ends after its log dir.
    let dir_estimate = || PartitionActivity::current(world)?.dir_meter(world.logs.dir_of(row)?)?.seconds_left;
    Some(ProgressMeter {
        bytes,
        items: Fraction::new(row.segments_read, segments),
        bytes_per_s,
        seconds_left: own_estimate.map(|own| own.min(dir_estimate().unwrap_or(own))),
    })
}

/// Returns the partition in progress that will finish last. Until all have a rate, the most bytes left decide.
pub(crate) fn slowest_partition<'a>(
    world: &'a World,
    digest: &HostDigest,
) -> Option<(&'a PartitionRow, ProgressMeter)> {
    let rows = digest.in_progress.iter().filter_map(|&id| {
        let row = world.logs.row(id)?;
        Some((row, partition_meter(world, row)?))
    });
    let has_times = rows.clone().all(|(_, meter)| meter.seconds_left.is_some());
    rows.rev().max_by_key(|(_, meter)| {
        let bytes_left = meter.bytes.map(|bytes| bytes.total - bytes.done);
        let seconds_left = if has_times { meter.seconds_left } else { None };
        (seconds_left, bytes_left)
    })
}
