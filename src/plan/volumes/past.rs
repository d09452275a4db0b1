//! What was written to a volume in the last day, and how much the volume grew. Both come from the traces that give the
//! projection its rates.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::source::{grown, limits_of};
use super::trace::{DAY, Trace, age, float, whole};
use super::{ReplicaLoad, VolumeFacts, VolumeLoad, WINDOWS_MS, Written};
use crate::log::UsageKind;
use crate::terms::Timestamp;

/// The growth is unknown if deletions that left no trace may amount to more than this share of the segments.
const MAX_DOUBT: f64 = 0.05;

/// The last day of one volume.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Past {
    dirs: Vec<PathBuf>,
    /// The writes by the path of each partition dir.
    written: BTreeMap<PathBuf, Written>,
    /// The time at which `growth` ends. For a stopped broker, that is its last write.
    until: Timestamp,
    /// The growth after deletions. It is `None` if the files do not show it.
    growth: Option<Trace>,
}

impl Past {
    pub(crate) fn of(load: &VolumeLoad) -> Self {
        let until = load.measured_at();
        let replicas = load.replicas().filter(|replica| replica.log_bytes() > 0);
        Self {
            dirs: load.dirs.clone(),
            written: replicas.clone().map(|replica| (replica.path.clone(), replica.written(load.now))).collect(),
            until,
            growth: net_growth(replicas, until),
        }
    }

    pub(crate) fn holds(&self, dir: &Path) -> bool {
        self.dirs.iter().any(|own_dir| own_dir == dir)
    }

    /// Gives each partition in `facts` its writes. A partition that is newer than `all` has none yet.
    pub(crate) fn add_writes(all: &[Self], facts: &mut VolumeFacts) {
        let past = all.iter().find(|past| past.holds(&facts.dir));
        for log in &mut facts.usage.logs {
            if matches!(log.kind, UsageKind::Topics | UsageKind::Internal | UsageKind::FutureDirs) {
                let written = past.and_then(|past| past.written.get(&facts.dir.join(&log.name)));
                log.written = written.copied().unwrap_or_default();
            }
        }
    }

    /// Returns the time from which the growth is known.
    pub(crate) fn known_since(&self) -> Option<Timestamp> {
        let span_ms = whole(self.growth.as_ref()?.span() * 1000.0);
        Some(Timestamp(self.until.0.saturating_sub_unsigned(span_ms)))
    }

    /// Returns the bytes by which the segments have grown since `time`, after deletions.
    pub(crate) fn grown_since(&self, time: Timestamp) -> u64 {
        self.growth.as_ref().map_or(0, |growth| whole(growth.within(age(time, self.until))))
    }
}

impl ReplicaLoad {
    /// Returns the bytes of its segments that were written in each of the windows before `now`.
    pub(super) fn written(&self, now: Timestamp) -> Written {
        let trace = self.full_trace(now, 1.0);
        let [minutes, day] = WINDOWS_MS.map(|window| whole(trace.within(float(window.unsigned_abs()) / 1000.0)));
        Written { minutes, day }
    }
}

/// Adds up the growth of the `replicas` in the day before `until`.
fn net_growth<'a>(replicas: impl Iterator<Item = &'a ReplicaLoad>, until: Timestamp) -> Option<Trace> {
    let mut traces = Vec::new();
    let mut bytes = 0.0;
    let mut doubt = 0.0;
    for replica in replicas {
        let writes = replica.full_trace(until, 1.0);
        let change = DayChange::of(replica, &writes, until);
        traces.push(writes.scaled(change.grown / writes.within(DAY).max(1.0)));
        bytes += float(replica.log_bytes());
        doubt += change.doubt;
    }
    if traces.is_empty() || doubt > MAX_DOUBT * bytes {
        return None;
    }
    let span = traces.iter().map(Trace::span).fold(0.0, f64::max);
    Some(Trace::sum(&traces, span.min(DAY)))
}

/// How the size of one replica has changed in a day.
struct DayChange {
    grown: f64,
    /// The bytes by which `grown` may be wrong.
    doubt: f64,
}

impl DayChange {
    fn of(replica: &ReplicaLoad, writes: &Trace, until: Timestamp) -> Self {
        let limits = limits_of(&[replica], until);
        let span = writes.span();
        let written = writes.within(DAY);
        let unknown = Self { grown: 0.0, doubt: written };
        let may_be_cleaned = limits.is_compacted && replica.segments.len() > 1;
        if replica.is_copying() || may_be_cleaned {
            return unknown;
        }
        if !replica.is_trimmed() {
            return Self { grown: written, doubt: 0.0 };
        }
        // Only a log that reaches back two days shows both the last day and the rate at which retention deletes.
        if span < 2.0 * DAY || replica.is_blocked {
            return unknown;
        }
        let grown = grown(replica, writes, limits, until);
        if limits.bytes.is_some_and(|limit| replica.log_bytes() >= limit) {
            return Self { grown, doubt: 0.0 };
        }
        if limits.ms.is_some_and(|ms| span >= float(ms) / 2000.0) {
            let deleted = writes.rate(span - DAY..span) * DAY;
            return Self { grown, doubt: (deleted - written).max(0.0) };
        }
        unknown
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::volumes::{Cause, RecordTimes, Replication, SegmentTimes, SizeLimits, SpaceFacts};

    const HOUR: i64 = 3_600_000;
    const NOW: Timestamp = Timestamp(10_000 * HOUR);
    const MIB: u64 = 1 << 20;

    fn hours_ago(hours: i64) -> Timestamp {
        Timestamp(NOW.0 - hours * HOUR)
    }

    /// Returns a replica that has got 1 MiB in each of the last `hours`, and keeps its records for that long.
    fn hourly(hours: i64, first_offset: i64) -> ReplicaLoad {
        let segment = |hour| SegmentTimes {
            base_offset: first_offset + hour,
            bytes: MIB,
            written_at: hours_ago(hours - 1 - hour),
        };
        ReplicaLoad {
            segments: (0..hours).map(segment).collect(),
            begun: Some(hours_ago(hours)),
            limits: Some(SizeLimits { ms: Some((hours * HOUR).unsigned_abs()), deletes: true, ..SizeLimits::NONE }),
            ..ReplicaLoad::new("/d/a-0".into(), Cause::Topic("a".to_owned()))
        }
    }

    fn volume(replicas: Vec<ReplicaLoad>) -> VolumeLoad {
        let space = SpaceFacts { total: 1 << 41, free: 1 << 40, free_root: 1 << 40, inodes: None, free_inodes: None };
        VolumeLoad { replicas: Some(replicas), ..VolumeLoad::new(vec!["/d".into()], space, NOW) }
    }

    #[test]
    fn a_log_at_its_time_limit_is_written_but_does_not_grow() {
        let past = Past::of(&volume(vec![hourly(168, 500)]));
        assert_eq!(past.written[Path::new("/d/a-0")], Written { minutes: MIB.div_ceil(6), day: 24 * MIB });
        assert_eq!(past.known_since(), Some(hours_ago(24)));
        assert_eq!(past.grown_since(hours_ago(24)), 0);
    }

    #[test]
    fn a_log_that_has_lost_no_segment_grows_by_its_writes() {
        let past = Past::of(&volume(vec![hourly(10, 0)]));
        assert_eq!(past.known_since(), Some(hours_ago(10)));
        assert_eq!([10, 4].map(|hours| past.grown_since(hours_ago(hours))), [10 * MIB, 4 * MIB]);
    }

    #[test]
    fn a_flood_is_the_only_growth_of_a_log_at_its_limit() {
        let mut replica = hourly(168, 500);
        replica.segments[167].bytes += 50 * MIB;
        assert_eq!(Past::of(&volume(vec![replica])).grown_since(hours_ago(24)), 50 * MIB);
    }

    #[test]
    fn the_growth_is_unknown_if_the_deleted_segments_were_recent() {
        assert_eq!(Past::of(&volume(vec![hourly(6, 500)])).known_since(), None);
        let beside_a_large_log = volume(vec![hourly(6, 500), hourly(168, 500)]);
        assert_eq!(Past::of(&beside_a_large_log).known_since(), Some(hours_ago(24)));
    }

    #[test]
    fn a_log_that_was_written_here_costs_one_index() {
        // The dir is far older than the oldest segment, which would hide what retention deletes.
        let mut load = volume(vec![ReplicaLoad { begun: Some(hours_ago(9_000)), ..hourly(168, 500) }]);
        let read = std::cell::RefCell::new(Vec::new());
        load.date_the_rest(|_, base_offset| {
            read.borrow_mut().push(base_offset);
            Some(RecordTimes { oldest: hours_ago(168), newest: Some(hours_ago(167)) })
        });
        assert_eq!(read.into_inner(), [500]);
        assert_eq!(Past::of(&load).grown_since(hours_ago(24)), 0);
    }

    #[test]
    fn a_copy_that_has_caught_up_and_rolled_is_dated_by_its_records() {
        // A week of records arrived two hours ago. The segment then took new ones for an hour.
        let segments = vec![
            SegmentTimes { base_offset: 500, bytes: 168 * MIB, written_at: hours_ago(1) },
            SegmentTimes { base_offset: 900, bytes: MIB, written_at: NOW },
        ];
        let mut load = volume(vec![ReplicaLoad { segments, begun: Some(hours_ago(2)), ..hourly(168, 500) }]);
        load.date_the_rest(|_, _| Some(RecordTimes { oldest: hours_ago(169), newest: Some(hours_ago(1)) }));
        assert_eq!(Past::of(&load).written[Path::new("/d/a-0")].day, 24 * MIB);
    }

    #[test]
    fn old_records_on_a_full_volume_are_a_flood_only_until_current_ones_follow() {
        let written = |newest: Timestamp| {
            let segments = vec![SegmentTimes { base_offset: 0, bytes: 168 * MIB, written_at: NOW }];
            let replica =
                ReplicaLoad { segments, begun: Some(hours_ago(1)), replication: Replication::InSync, ..hourly(168, 0) };
            let mut load = VolumeLoad { is_served: false, ..volume(vec![ReplicaLoad { bytes: 168 * MIB, ..replica }]) };
            (load.space.free, load.space.free_root) = (MIB, MIB);
            load.date_by_records(|_, _| Some(RecordTimes { oldest: hours_ago(168), newest: Some(newest) }));
            Past::of(&load).written[Path::new("/d/a-0")].day
        };
        assert_eq!([written(hours_ago(100)), written(NOW)], [168 * MIB, 24 * MIB]);
    }

    #[test]
    fn every_restored_log_is_dated_by_its_records_however_small() {
        // Each has 30 days of records in one segment, in a dir that was created an hour ago.
        let replica = |number: u32| ReplicaLoad {
            segments: vec![SegmentTimes { base_offset: 0, bytes: 30 * MIB, written_at: NOW }],
            begun: Some(hours_ago(1)),
            ..ReplicaLoad::new(format!("/d/a-{number}").into(), Cause::Topic("a".to_owned()))
        };
        let mut load = volume((0..100).map(replica).collect());
        load.date_the_rest(|_, _| Some(RecordTimes { oldest: hours_ago(30 * 24), newest: None }));
        let days: Vec<u64> = Past::of(&load).written.values().map(|written| written.day).collect();
        assert_eq!(days, [MIB; 100]);
    }
}
