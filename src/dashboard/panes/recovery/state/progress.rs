//! Converts the progress of krescue's scans and jobs, and of a Kafka startup, into one `Meter` for the Recovery pane.

use super::Digest;
use crate::dashboard::state::logs::row::{DirRow, PartitionRow};
use crate::dashboard::state::startup::WatchedStartup;
use crate::dashboard::state::work::{RunningWork, WorkKind, seconds};
use crate::dashboard::state::world::World;
use crate::engine::{LogState, Phase};
use crate::observe::{DirReport, RecoveryProgress};

/// What is working through the partitions now.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Activity<'a> {
    Scan(&'a RunningWork),
    Apply(&'a RunningWork),
    Startup(&'a WatchedStartup),
}

/// An amount that is done, out of a total.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Fraction {
    pub(crate) done: u64,
    pub(crate) total: u64,
}

impl Fraction {
    /// Returns `None` if the total is unknown or zero.
    fn of(done: u64, total: Option<u64>) -> Option<Self> {
        let total = total.filter(|&total| total > 0)?;
        let done = done.min(total);
        Some(Self { done, total })
    }
}

/// The progress of the host, of a log dir or of a partition. Unknown values are `None`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Meter {
    pub(crate) bytes: Option<Fraction>,
    /// Partitions; for a single partition, segments.
    pub(crate) items: Option<Fraction>,
    /// Bytes per second.
    pub(crate) rate: Option<u64>,
    pub(crate) seconds_left: Option<u64>,
}

impl Meter {
    /// Returns what a progress bar shows: bytes if they are known, else items.
    pub(crate) fn fraction(&self) -> Option<Fraction> {
        self.bytes.or(self.items)
    }

    fn of_startup(progress: Option<RecoveryProgress>, items: Option<Fraction>) -> Self {
        // The estimate is about bytes, and a clean startup reads none.
        let left = progress
            .filter(|progress| progress.bytes_total > 0)
            .and_then(|progress| u64::try_from(progress.left?.likely_ms).ok());
        Self {
            bytes: progress.and_then(|progress| Fraction::of(progress.bytes_done, Some(progress.bytes_total))),
            items,
            rate: progress.and_then(|progress| progress.bytes_per_s),
            seconds_left: left.map(|ms| ms.div_ceil(1000)),
        }
        .settled()
    }

    /// Drops the rate and the time left of something that has finished.
    fn settled(mut self) -> Self {
        if self.fraction().is_some_and(|fraction| fraction.done == fraction.total) {
            (self.rate, self.seconds_left) = (None, None);
        }
        self
    }
}

impl<'a> Activity<'a> {
    pub(crate) fn of(world: &'a World) -> Option<Self> {
        let work = world.running().map(|work| match work.kind {
            WorkKind::Scan | WorkKind::Verify => Self::Scan(work),
            WorkKind::Apply { .. } => Self::Apply(work),
        });
        world.is_starting().map(Self::Startup).or(work)
    }

    /// Returns the progress of the whole host.
    pub(crate) fn total(self) -> Meter {
        match self {
            Self::Startup(startup) => {
                let (done, total) = startup.report.logs();
                Meter::of_startup(startup.report.progress, Fraction::of(done, Some(total)))
            }
            Self::Scan(work) | Self::Apply(work) => {
                let (done, total) = work.progress.logs();
                let (read, to_read) = work.progress.bytes();
                let is_scan = matches!(self, Self::Scan(_));
                Meter {
                    bytes: Fraction::of(read, is_scan.then_some(to_read)),
                    items: Fraction::of(done, Some(total)),
                    rate: if is_scan { work.rate() } else { None },
                    seconds_left: work.left(),
                }
                .settled()
            }
        }
    }

    /// Returns the progress of one log dir; `None` if this activity does not report it.
    pub(crate) fn dir(self, row: &DirRow) -> Option<Meter> {
        match self {
            Self::Startup(startup) => {
                if !startup.has_logs_to_load() {
                    return None;
                }
                let dir: &DirReport = startup.dir(row)?;
                // After a clean shutdown Kafka opens the segments without reading them.
                let progress = if dir.unclean == Some(false) { None } else { dir.progress };
                let items = Fraction::of(dir.logs_done, dir.logs_total);
                Some(Meter::of_startup(progress, items))
            }
            Self::Scan(work) | Self::Apply(work) => {
                let mut dirs = work.progress.dirs.iter().enumerate();
                let (index, dir) = dirs.find(|(_, dir)| dir.log_dir == row.path)?;
                let is_reading = !work.is_apply() && work.progress.phase != Phase::Listing;
                let meter = Meter {
                    bytes: Fraction::of(dir.bytes_done, is_reading.then_some(dir.bytes_total)),
                    items: Fraction::of(dir.logs_done, Some(dir.logs_total)),
                    rate: if is_reading { work.dir_rate(index) } else { None },
                    seconds_left: if is_reading { work.dir_left(index) } else { None },
                };
                Some(meter.settled())
            }
        }
    }
}

/// Returns the progress of a partition that is being read.
pub(crate) fn of_partition(world: &World, row: &PartitionRow) -> Option<Meter> {
    if row.state != Some(LogState::Scanning) {
        return None;
    }
    let is_verify = world.running().map(|work| &work.kind) == Some(&WorkKind::Verify);
    let bytes = Fraction::of(row.bytes_read, row.bytes_to_read(is_verify));
    let segments = row.startup.as_ref().map_or(row.segments, |startup| startup.segments);
    let rate = world.logs.rates.of_partition(row.id);
    let left = bytes.zip(rate);
    let left = left.and_then(|(bytes, rate)| seconds(bytes.total - bytes.done, rate));
    // The estimate of the log dir has more samples, and no partition ends after its log dir.
    let of_dir = || Activity::of(world)?.dir(world.logs.dir_of(row)?)?.seconds_left;
    Some(Meter {
        bytes,
        items: Fraction::of(row.segments_read, segments),
        rate,
        seconds_left: left.map(|left| left.min(of_dir().unwrap_or(left))),
    })
}

/// Returns the partition in progress that will finish last. Until all have a rate, that is the one with the most bytes left.
pub(crate) fn slowest<'a>(world: &'a World, digest: &Digest) -> Option<(&'a PartitionRow, Meter)> {
    let rows = digest.in_progress.iter().filter_map(|&id| {
        let row = world.logs.row(id)?;
        Some((row, of_partition(world, row)?))
    });
    let has_times = rows.clone().all(|(_, meter)| meter.seconds_left.is_some());
    rows.rev().max_by_key(|(_, meter)| {
        let bytes_left = meter.bytes.map(|bytes| bytes.total - bytes.done);
        let seconds_left = if has_times { meter.seconds_left } else { None };
        (seconds_left, bytes_left)
    })
}
