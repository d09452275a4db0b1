//! The progress of a simulated startup. The logs are so small that it is stretched to a time in which it can be watched.

use std::time::{Duration, Instant};

use crate::host::launch::Launch;
use crate::observe::server_log::{BootEnd, BootEvent, BootPhase, BootProblem, LineTime, RemovedSegment};
use crate::observe::{BootProgress, BootReport, DirReport, LoadedDir, LogBytes, TimeEstimate, WorkReport};
use crate::ops::clock;
use crate::ops::startup::logs::loaded_dirs;
use crate::plan::RecoveryPlan;
use crate::terms::{Offset, Timestamp};

/// How long a startup takes after a clean shutdown.
const CLEAN_TIME: Duration = Duration::from_secs(5);

pub(super) struct Startup {
    dirs: Vec<LoadedDir>,
    losses: Vec<BootProblem>,
    began: Instant,
    began_at: Timestamp,
    total_ms: u64,
}

impl Startup {
    pub(super) fn new(recovery: &RecoveryPlan, launch: &Launch, recovery_time: Duration) -> Self {
        let dirs = loaded_dirs(recovery, launch);
        let time = if dirs.iter().all(|dir| dir.is_clean) { CLEAN_TIME } else { recovery_time };
        Self {
            dirs,
            losses: losses(recovery),
            began: Instant::now(),
            began_at: clock::now(),
            total_ms: millis(time).max(1),
        }
    }

    /// Returns the state now. Each log dir loads one partition after the other, at a constant rate.
    pub(super) fn report(&self) -> BootReport {
        let ms = millis(self.began.elapsed()).min(self.total_ms);
        let is_up = ms == self.total_ms;
        let mut dirs = Vec::new();
        let mut works = Vec::new();
        let mut finished = Vec::new();
        let mut segments_done = 0;
        for (index, dir) in self.dirs.iter().enumerate() {
            // A log that needs no recovery takes its turn too.
            let cost = |log: &LogBytes| log.bytes().max(1);
            let mut budget = dir.logs.iter().map(cost).sum::<u64>() * ms / self.total_ms;
            let mut logs_done = 0;
            for log in &dir.logs {
                let Some(rest) = budget.checked_sub(cost(log)) else {
                    works.extend((log.bytes() > 0).then(|| work(index, log, budget)));
                    break;
                };
                (budget, logs_done) = (rest, logs_done + 1);
                segments_done += log.segments.len() as u64;
                finished.push((index, log.name.clone()));
            }
            dirs.push(DirReport {
                path: dir.path.clone(),
                unclean: Some(!dir.is_clean),
                offline: false,
                logs_done,
                logs_total: Some(dir.logs.len() as u64),
                logs_by: None,
                failed: 0,
                progress: self.progress(dir.logs.iter(), ms),
            });
        }
        BootReport {
            at: clock::now(),
            phase: if is_up { BootPhase::Ended } else { BootPhase::Loading },
            dirs,
            works,
            finished,
            segments_done,
            progress: self.progress(self.dirs.iter().flat_map(|dir| &dir.logs), ms),
            bytes_by: None,
            began: Some(self.began_at),
            history: None,
            troubles: if is_up { self.losses.clone() } else { Vec::new() },
            refused: 0,
            catch_up: None,
            first_pass: None,
            sources: Vec::new(),
            end: is_up.then_some(BootEnd::Up),
            kernel_kill: None,
        }
    }

    fn progress<'a>(&self, logs: impl Iterator<Item = &'a LogBytes>, ms: u64) -> Option<BootProgress> {
        let bytes_total = logs.map(LogBytes::bytes).sum::<u64>();
        let left = (self.total_ms - ms).cast_signed();
        (bytes_total > 0).then_some(BootProgress {
            bytes_done: bytes_total * ms / self.total_ms,
            bytes_total,
            bytes_per_s: Some(bytes_total * 1000 / self.total_ms),
            left: Some(TimeEstimate { least_ms: left, likely_ms: left, most_ms: left }),
            on_processor: false,
        })
    }
}

/// Returns what Kafka logs about the segments that its recovery deletes.
fn losses(recovery: &RecoveryPlan) -> Vec<BootProblem> {
    let logs = recovery.log_dirs.iter().flat_map(|dir| dir.partitions.iter().map(move |log| (dir, log)));
    let losses = logs.filter_map(|(dir, log)| {
        let (last, _) = log.final_segment()?;
        let deleted = log.segments.iter().filter(|segment| segment.base_offset > last);
        let segments: Vec<_> =
            deleted.map(|segment| RemovedSegment { base_offset: segment.base_offset, bytes: segment.bytes }).collect();
        segments.first()?;
        let event =
            BootEvent::SegmentsDeleted { log: log.dir_name.clone(), dir: dir.path.display().to_string(), segments };
        Some(BootProblem { time: LineTime(clock::now().0), event, cause: None, cut_bytes: None })
    });
    losses.collect()
}

fn work(dir: usize, log: &LogBytes, bytes_done: u64) -> WorkReport {
    let bases = log.segments.iter().map(|segment| segment.base_offset);
    let begun = (0..).zip(bases).take_while(|(_, base)| log.before(*base) <= bytes_done);
    let (segments_done, base_offset) = begun.last().unwrap_or((0, Offset::ZERO));
    WorkReport {
        dir,
        thread: dir,
        name: log.name.clone(),
        base_offset,
        segments_done,
        segments: Some(log.segments.len() as u64),
        bytes_done,
        bytes_total: Some(log.bytes()),
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
