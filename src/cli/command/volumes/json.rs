//! The JSON line of `volumes`.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::log::UsageKind;
use crate::ops::volumes::growable::growable;
use crate::plan::volumes::{Cause, DirProblem, DirState, Forecast, GrowthSource, Pressure, VolumeRow};
use crate::present::pressure::{cause_fields, outlook_name};
use crate::terms::Timestamp;

/// A log dir and its volume; all sizes in bytes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct VolumeLine {
    pub(crate) dir: String,
    pub(crate) state: DirState,
    /// When the broker took the log dir offline, in RFC 3339.
    pub(crate) since: Option<String>,
    /// The first error that took it offline.
    pub(crate) cause: Option<String>,
    pub(crate) mount: Option<String>,
    pub(crate) source: Option<String>,
    pub(crate) fs: Option<String>,
    /// The first log dir on the same volume: total and free are the same.
    pub(crate) shares_with: Option<String>,
    pub(crate) total: Option<u64>,
    /// The space that a process without root privileges can use.
    pub(crate) free: Option<u64>,
    pub(crate) free_root: Option<u64>,
    pub(crate) used_percent: Option<u64>,
    pub(crate) inodes: Option<u64>,
    pub(crate) free_inodes: Option<u64>,
    /// The disk space of Kafka's files in this log dir.
    pub(crate) kafka: Option<u64>,
    pub(crate) kafka_logical: Option<u64>,
    /// The part of `kafka` that the file system has reserved after the ends of segments.
    preallocated: Option<u64>,
    /// The used space on the volume that does not belong to Kafka's files.
    pub(crate) foreign: Option<u64>,
    /// The disk space of the files in this log dir that are not Kafka's.
    pub(crate) foreign_in_dir: Option<u64>,
    /// The disk space by kind of file.
    pub(crate) kinds: BTreeMap<UsageKind, u64>,
    pub(crate) leftovers: u64,
    /// The length of the index files minus their disk space.
    pub(crate) sparse_indexes: u64,
    /// The bytes of `.log` files that have no disk block.
    pub(crate) holes: u64,
    /// The disk space of deleted files that a process keeps open.
    pub(crate) held: u64,
    pub(crate) dirs: u64,
    pub(crate) segments: u64,
    pub(crate) imbalance_percent: Option<i64>,
    /// The current write rate in bytes per second, before deletions.
    pub(crate) rate_now: Option<u64>,
    /// The seconds until the volume is full at that rate, allowing for retention.
    pub(crate) full_in_s: Option<u64>,
    /// The growth in bytes per second.
    pub(crate) rate_10m: Option<i64>,
    pub(crate) rate_24h: Option<i64>,
    /// `samples` (net) or `segments` (written, deletions not counted).
    pub(crate) rate_10m_source: Option<GrowthSource>,
    pub(crate) rate_24h_source: Option<GrowthSource>,
    /// The seconds until the volume is full; 0 if it is full now.
    pub(crate) full_in_10m_s: Option<u64>,
    pub(crate) full_in_24h_s: Option<u64>,
    /// Whether Kafka places the next new replica here.
    pub(crate) takes_next: bool,
    /// By how much the file system can grow on its device.
    pub(crate) growable: Option<u64>,
    /// What grows fastest on a volume that is filling, or else takes the most of one that is nearly full.
    pub(crate) filled_by: Option<&'static str>,
    pub(crate) filled_by_topic: Option<String>,
    filled_by_path: Option<String>,
    /// The sum of `retention.bytes` over the volume's replicas, if it exceeds `total`.
    pub(crate) excess_limits: Option<u64>,
    projection: Option<ProjectionFields>,
}

/// Where the volume is heading while Kafka serves it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct ProjectionFields {
    outlook: &'static str,
    full_in_seconds: Option<u64>,
    level_bytes: Option<u64>,
    level_percent: Option<u64>,
    level_in_seconds: Option<u64>,
    /// How far the outlook reaches, and the used bytes by then.
    horizon_seconds: u64,
    horizon_bytes: u64,
}

impl ProjectionFields {
    fn of(forecast: &Forecast) -> Self {
        let (level_bytes, level_in_seconds) = forecast.outlook.level().unzip();
        Self {
            outlook: outlook_name(forecast.outlook),
            full_in_seconds: forecast.outlook.full_in(),
            level_bytes,
            level_percent: level_bytes.map(|bytes| forecast.percent(bytes)),
            level_in_seconds,
            horizon_seconds: forecast.view_s,
            horizon_bytes: forecast.final_usage(),
        }
    }
}

impl VolumeLine {
    pub(crate) fn of(row: &VolumeRow, pressure: Option<&Pressure>, full_at: u64, is_stopped: bool) -> Self {
        let served = pressure.filter(|pressure| pressure.is_served);
        let tight = pressure.filter(|pressure| pressure.is_tight());
        let share = tight.and_then(|pressure| pressure.fastest().or_else(|| pressure.largest()));
        let (filled_by, topic) = share.map(|share| cause_fields(&share.cause)).unzip();
        let facts = &row.facts;
        let space = facts.space;
        let kafka = row.kinds.kafka();
        let is_counted = facts.usage.is_whole && !row.has_unreadable_parts();
        let rates = row.growth.map(|growth| growth.map(|growth| growth.bytes_per_s));
        let sources = row.growth.map(|growth| growth.map(|growth| growth.source));
        Self {
            dir: facts.dir.display().to_string(),
            state: row.state,
            since: facts.problems.iter().find_map(|problem| match problem {
                DirProblem::Offline { since, .. } => since.map(Timestamp::rfc3339),
                _ => None,
            }),
            cause: facts.problems.iter().find_map(|problem| match problem {
                DirProblem::Offline { cause, .. } => cause.clone(),
                _ => None,
            }),
            mount: facts.mount_point.as_ref().map(|path| path.display().to_string()),
            source: facts.source.clone(),
            fs: facts.fs_type.clone(),
            shares_with: row.shares_with.as_ref().map(|path| path.display().to_string()),
            total: space.map(|space| space.total),
            free: space.map(|space| space.free),
            free_root: space.map(|space| space.free_root),
            used_percent: space.map(|space| space.used_percent()),
            inodes: space.and_then(|space| space.inodes),
            free_inodes: space.and_then(|space| space.free_inodes),
            kafka: is_counted.then_some(kafka.allocated),
            kafka_logical: is_counted.then_some(kafka.len),
            preallocated: is_counted.then(|| facts.preallocated(|_| true)),
            foreign: row.foreign,
            foreign_in_dir: is_counted.then(|| row.kinds.of(UsageKind::Foreign).allocated),
            kinds: row.kinds.kinds().map(|(kind, usage)| (kind, usage.allocated)).collect(),
            leftovers: row.leftovers().allocated,
            sparse_indexes: row.sparse_indexes(),
            holes: row.holes(),
            held: row.held(),
            dirs: facts.usage.logs.len() as u64,
            segments: facts.usage.logs.iter().map(|log| log.segments).sum(),
            imbalance_percent: row.imbalance,
            rate_now: (pressure.is_some() && !is_stopped).then(|| served.map_or(0, Pressure::bytes_per_s)),
            full_in_s: served.and_then(|pressure| pressure.forecast.proved.lasts(pressure.space.free_below(full_at))),
            projection: served.map(|pressure| ProjectionFields::of(&pressure.forecast)),
            rate_10m: rates[0],
            rate_24h: rates[1],
            rate_10m_source: sources[0],
            rate_24h_source: sources[1],
            full_in_10m_s: row.full_in[0],
            full_in_24h_s: row.full_in[1],
            takes_next: row.takes_next,
            growable: growable(row),
            filled_by,
            filled_by_topic: topic.flatten(),
            filled_by_path: share.and_then(|share| {
                if let Cause::File(path) = &share.cause { Some(path.display().to_string()) } else { None }
            }),
            excess_limits: pressure.and_then(|pressure| pressure.excess_limits),
        }
    }
}
