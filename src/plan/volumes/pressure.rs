//! How full a volume is, how long it lasts, and what fills it.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::forecast::lasts;
use super::{ExpectedDeletion, Forecast, LoadMeter, ReplicaLoad, SpaceFacts};
use crate::terms::Order;

/// From this usage on, in percent, a volume is nearly full and drawn in red.
pub(crate) const NEARLY_FULL: u64 = 90;
/// A volume that is full within this many seconds is filling.
pub(crate) const SOON_SECONDS: u64 = 86_400;

/// One burst can fill a nearly full volume, so it ranks like one that lasts at most this many seconds.
const NEARLY_FULL_SECONDS: u64 = 900;
/// A flood takes at least one part in this many of the volume.
const MIN_FLOOD_DIVISOR: u64 = 10;

/// Something that takes space on a volume.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Cause {
    Topic(String),
    /// A compacted topic that the log cleaner no longer compacts.
    DeadCleaner(String),
    /// Replicas that are not in sync, and fetch from their leaders.
    CatchUp,
    /// Replicas that are being moved here from another log dir.
    Move,
    /// Kafka's files that belong to no live replica.
    StaleFiles,
    OtherFiles,
}

impl Cause {
    /// Checks whether its writes end by themselves.
    pub(crate) fn is_copy(&self) -> bool {
        matches!(self, Self::CatchUp | Self::Move)
    }
}

/// The part of a volume and of its growth that has one cause.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Share {
    pub(crate) cause: Cause,
    pub(crate) bytes: u64,
    pub(crate) bytes_per_s: u64,
    /// The number of its partition dirs on the volume.
    pub(crate) partitions: u64,
    /// Its growth in the last day and the next hour, beyond what retention deletes.
    surplus: u64,
    /// Whether it was written in the last minute, which for a stopped broker ends with the last write to the volume.
    is_active: bool,
}

impl Share {
    fn new(cause: Cause, bytes: u64, bytes_per_s: u64) -> Self {
        Self { cause, bytes, bytes_per_s, partitions: 0, surplus: 0, is_active: false }
    }
}

/// The state of one volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Pressure {
    /// The log dirs on the volume.
    pub(crate) dirs: Vec<PathBuf>,
    pub(crate) space: SpaceFacts,
    /// The recent writes, before deletions and without moves and catch-ups, which end. If Kafka does not serve the
    /// volume, these are its last writes.
    pub(crate) bytes_per_s: u64,
    /// The seconds until the volume is full, counted from the start of a stopped broker. `None` if it does not fill.
    pub(crate) full_in: Option<u64>,
    /// What is on the volume, fastest first.
    pub(crate) shares: Vec<Share>,
    /// The sum of `retention.bytes` over the replicas here, if the volume is smaller than that.
    pub(crate) excess_limits: Option<u64>,
    /// The bytes that moves and catch-ups are known to write still.
    pub(crate) incoming: u64,
    pub(crate) deletions: Vec<ExpectedDeletion>,
    /// Whether krescue has set a quota, which can pause the producers for minutes.
    pub(crate) is_throttled: bool,
}

impl Pressure {
    /// Sums up the replicas of a volume. `other_rate` is the growth of all other files, or `None` if some replicas are
    /// missing from the list.
    pub(crate) fn of(dirs: Vec<PathBuf>, space: SpaceFacts, replicas: &[ReplicaLoad], other_rate: Option<u64>) -> Self {
        let sum = |part: fn(&ReplicaLoad) -> u64| replicas.iter().map(part).fold(0, u64::saturating_add);
        let mut by_cause = BTreeMap::new();
        let stale = Share::new(Cause::StaleFiles, sum(|it| it.stale_bytes), 0);
        by_cause.insert(&Cause::StaleFiles, stale);
        for replica in replicas {
            let new = || Share::new(replica.cause.clone(), 0, 0);
            let share = by_cause.entry(&replica.cause).or_insert_with(new);
            share.bytes += replica.bytes;
            share.bytes_per_s += replica.bytes_per_s;
            share.partitions += 1;
            share.is_active |= replica.is_active();
            share.surplus = share.surplus.saturating_add(replica.surplus());
        }
        let other = space.used().saturating_sub(sum(|it| it.bytes + it.stale_bytes));
        let other = other_rate.map(|rate| Share::new(Cause::OtherFiles, other, rate));
        let mut shares: Vec<Share> = by_cause.into_values().chain(other).collect();
        shares.retain(|it| it.bytes > 0);
        shares.order_by_key(|it| Reverse((it.bytes_per_s, it.bytes)));
        let lasting = shares.iter().filter(|it| !it.cause.is_copy());
        let limits = sum(|it| it.limits.and_then(|limits| limits.bytes).unwrap_or(0));
        let mut pressure = Self {
            dirs,
            space,
            bytes_per_s: lasting.map(|it| it.bytes_per_s).sum(),
            full_in: None,
            shares,
            excess_limits: (limits > space.total).then_some(limits),
            incoming: sum(|it| it.incoming),
            deletions: replicas.iter().flat_map(ReplicaLoad::deletions).collect(),
            is_throttled: false,
        };
        pressure.full_in = pressure.forecast(space.free).full_in;
        pressure
    }

    /// Returns the rate of all writes, and how long `free` bytes last.
    pub(crate) fn forecast(&self, free: u64) -> Forecast {
        let bytes_per_s = self.bytes_per_s + self.copy_rate();
        let without_end = lasts(free, bytes_per_s, self.deletions.clone());
        let full_in = match free.checked_sub(self.incoming) {
            // A slow copy has not written all its bytes by the time that the rest is used up.
            Some(rest) => {
                lasts(rest, self.bytes_per_s, self.deletions.clone()).map(|it| it.max(without_end.unwrap_or(0)))
            }
            None => without_end,
        };
        Forecast { bytes_per_s, full_in }
    }

    /// Checks whether `meter` shows no more than a burst of the known writes, and those do not use up `free` soon.
    pub(crate) fn absorbs(&self, meter: &LoadMeter, free: u64) -> bool {
        meter.is_burst_of(self.bytes_per_s) && !self.forecast(free).is_soon()
    }

    /// Checks whether throttled producers fill the volume. A pause in their writes does not disprove that.
    pub(crate) fn fills_under_quota(&self) -> bool {
        self.is_throttled && self.time_left().is_some()
    }

    /// Returns the bytes per second that moves and catch-ups write.
    pub(crate) fn copy_rate(&self) -> u64 {
        let copies = self.shares.iter().filter(|it| it.cause.is_copy());
        copies.map(|it| it.bytes_per_s).sum()
    }

    pub(crate) fn holds(&self, dir: &Path) -> bool {
        self.dirs.iter().any(|it| it == dir)
    }

    /// Checks whether the volume is nearly full or will be full soon.
    pub(crate) fn is_tight(&self) -> bool {
        self.is_nearly_full() || self.time_left().is_some()
    }

    pub(crate) fn is_nearly_full(&self) -> bool {
        self.space.used_percent() >= NEARLY_FULL
    }

    /// Returns the seconds until the volume is full, if that is soon.
    pub(crate) fn time_left(&self) -> Option<u64> {
        self.full_in.filter(|it| *it <= SOON_SECONDS)
    }

    /// Returns the key that sorts the worst volume first.
    pub(crate) fn rank(&self) -> (u64, Reverse<u64>) {
        let times = self.time_left().into_iter().chain(self.is_nearly_full().then_some(NEARLY_FULL_SECONDS));
        (times.min().unwrap_or(u64::MAX), Reverse(self.space.used_percent()))
    }

    /// Returns what takes the most space.
    pub(crate) fn largest(&self) -> Option<&Share> {
        self.shares.iter().rev().max_by_key(|it| it.bytes)
    }

    /// Returns what grows fastest on a volume that is filling. A copy that will fit does not count, and a flood comes
    /// before busier topics that retention keeps in check.
    pub(crate) fn fastest(&self) -> Option<&Share> {
        self.time_left()?;
        let fits = self.incoming <= self.space.free;
        let is_growing = |it: &&Share| it.bytes_per_s > 0 && !(fits && it.cause.is_copy());
        let first = self.shares.iter().find(is_growing)?;
        let flood = self.flood().map(|it| it.1).filter(is_growing);
        Some(flood.filter(|_| matches!(first.cause, Cause::Topic(_))).unwrap_or(first))
    }

    /// Returns the topics that have filled the volume, fastest first. Each has grown much, and they hold a quarter of the
    /// used space each, or half of it together.
    pub(crate) fn growers(&self) -> Vec<String> {
        let used = self.space.used();
        let large = self.shares.iter().filter(|it| it.bytes > used / MIN_FLOOD_DIVISOR);
        let most = large.clone().map(|it| it.surplus).max().unwrap_or(0);
        let least = (self.space.total / MIN_FLOOD_DIVISOR).max(most / MIN_FLOOD_DIVISOR);
        let grown = large.filter(|it| it.surplus > least);
        let is_joint = grown.clone().map(|it| it.bytes).sum::<u64>() > used / 2;
        let name = |it: &Share| match &it.cause {
            Cause::Topic(name) | Cause::DeadCleaner(name) => Some(name.clone()),
            _ => None,
        };
        grown.filter(|it| is_joint || it.bytes > used / 4).filter_map(name).collect()
    }

    /// Returns the user topic that floods the volume: it has most of the growth, and that is much for this volume.
    ///
    /// The growth of the last day counts, so a flood remains the cause after its producers were slowed.
    pub(crate) fn flood(&self) -> Option<(&str, &Share)> {
        let all = self.shares.iter().map(|it| it.surplus).fold(0, u64::saturating_add);
        let least = (all / 2).max(self.space.total / MIN_FLOOD_DIVISOR);
        let ahead = self.shares.iter().find(|it| it.surplus > least);
        // While the flood pauses, the next hour belongs to small topics, which have not filled the volume.
        let used = self.space.used();
        let is_paused = self.is_nearly_full() && ahead.is_none_or(|it| it.bytes < used / MIN_FLOOD_DIVISOR);
        // A topic whose writes had ended did not fill the volume either, however fast they were.
        let has_ended = self.is_nearly_full() && ahead.is_some_and(|it| !it.is_active);
        let filler = self
            .shares
            .iter()
            .find(|it| (is_paused || has_ended && it.is_active) && it.surplus.min(it.bytes) > used / 2);
        let share = filler.or(ahead)?;
        match &share.cause {
            Cause::Topic(name) if !name.starts_with("__") => Some((name.as_str(), share)),
            _ => None,
        }
    }
}
