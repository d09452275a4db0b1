//! The space budget of one volume: what is free, what the broker's startup and repairs need, and how fast it fills.
//!
//! A cleanup asks it how many bytes to free, and a move of partitions how many it may add. A *catch-up* is what the
//! followers must fetch from their leaders after the startup. A *limit* is a lower retention setting that ends a flood.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::plan::preflight::{SpaceNeed, freed_threshold};
use crate::plan::volumes::{Curve, OrdinaryGrowth, Pressure, SpaceFacts, move_limit};
use crate::terms::TopicPartition;

/// A cleanup that loses nothing makes room for this many seconds of growth, and a move leaves its destination that room.
const GOAL_SECONDS: u64 = 3600;
/// The moves of a stopped broker make room for this many seconds. Each byte more keeps it down for longer.
const MOVE_GOAL_SECONDS: u64 = 2 * GOAL_SECONDS;
/// A smaller reserve for root is not worth releasing: ext4 keeps up to 16 MiB whatever `tune2fs` says.
pub(crate) const MIN_ROOT_RESERVE: u64 = 32 << 20;
/// Room for fewer seconds than this leaves no time to remove the cause.
pub(crate) const MIN_RUN_SECONDS: u64 = 900;
/// The seconds that the operator or the dashboard is expected to take to act on advice.
const REACTION_SECONDS: u64 = 30;
/// A stopped broker is expected to run this many seconds after its cleanup was planned.
const REPAIR_SECONDS: u64 = 300;
/// A cleanup that deletes valid records assumes this shorter repair time, so that it deletes fewer of them for what the
/// leaders receive meanwhile. The check before the start shows whether the repair took longer.
const SHORT_REPAIR_SECONDS: u64 = 120;
/// A move leaves its destination at most one part in this many of the volume for new records.
const GROWTH_RESERVE_DIVISOR: u64 = 4;
/// As far as it loses nothing, a cleanup frees one part in this many of the volume beyond what the broker needs.
const HEADROOM_DIVISOR: u64 = 20;
/// An action is worth suggesting to the operator if it frees one part in this many of the volume.
const WORTHWHILE_DIVISOR: u64 = 100;

/// The budget of one volume. The default stands for a volume of which nothing is known.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct VolumeBudget {
    pub(crate) dirs: Vec<PathBuf>,
    /// The size without the blocks that are reserved for root.
    pub(crate) total: u64,
    /// The bytes that the broker's user can write.
    pub(crate) free: u64,
    /// The bytes that only root can write.
    pub(crate) reserved: u64,
    /// The bytes that a startup and its catch-up write before any new record. It is 0 while the broker runs.
    pub(crate) startup_bytes: u64,
    /// The part of that which each topic's followers fetch.
    pub(crate) catch_ups: BTreeMap<String, u64>,
    /// The part of the catch-up that may be records which the leaders have deleted.
    pub(crate) doubtful_catch_up: Option<DoubtfulCatchUp>,
    /// How many more bytes must be free before krescue can repair the stopped broker's files, as by a recovery.
    pub(crate) repair_shortfall: u64,
    /// How many more bytes the startup and the log cleaner's first pass need together. No record is deleted for them.
    pub(crate) cleaner_shortfall: u64,
    /// The bytes that moves and catch-ups are known to write still.
    pub(crate) incoming: u64,
    /// The rate at which the producers write to the volume.
    pub(crate) bytes_per_second: u64,
    /// The bytes that will be written and deleted over time, at the producers' current rates. Its `peak_need` is the
    /// most space that some seconds need, and its `shortage` is what must be deleted to last that long.
    pub(crate) curve: Curve,
    pub(crate) flood: Option<Flood>,
    /// The topics that fill the volume together, internal ones too.
    pub(crate) growing_topics: Vec<String>,
    /// The growth of all topics together, as opposed to a flood. It is known only for a volume that a cleanup frees.
    pub(crate) ordinary_growth: Option<OrdinaryGrowth>,
    /// The measurements and the forecast of the volume, from which these figures were computed.
    pub(crate) pressure: Option<Pressure>,
}

/// Bytes that leaders still count for their logs, but will remove at their next retention check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DoubtfulCatchUp {
    pub(crate) bytes: u64,
    /// The partition with the most of them.
    pub(crate) partition: TopicPartition,
}

/// The topic that fills a volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Flood {
    pub(crate) topic: String,
    pub(crate) has_ended: bool,
}

impl VolumeBudget {
    /// Returns the budget of a volume of which only the size and the free bytes are known.
    pub(crate) fn of_size(total: u64, free: u64) -> Self {
        Self { total, free, ..Self::default() }
    }

    pub(crate) fn of_space(space: SpaceFacts) -> Self {
        Self { reserved: space.reserved(), ..Self::of_size(space.used().saturating_add(space.free), space.free) }
    }

    /// Returns the budget of a measured volume, without any bytes for a startup.
    pub(crate) fn of_pressure(pressure: &Pressure) -> Self {
        let topics = pressure.shares.iter().filter(|share| share.cause.topic().is_some());
        Self {
            dirs: pressure.dirs.clone(),
            incoming: pressure.incoming,
            bytes_per_second: topics.map(|share| share.bytes_per_s).sum(),
            curve: pressure.forecast.sustained.clone(),
            growing_topics: pressure.doubled_topics(),
            flood: pressure
                .flooding_topic()
                .map(|topic| Flood { topic: topic.to_owned(), has_ended: !pressure.projection.is_flooded_by(topic) }),
            pressure: Some(pressure.clone()),
            ..Self::of_space(pressure.space)
        }
    }

    /// Returns the budget of a stopped broker's volume. `needs` says for each volume what the startup will write.
    pub(crate) fn before_start(pressure: &Pressure, needs: &[SpaceNeed]) -> Self {
        let budget = Self::of_pressure(pressure);
        match needs.iter().find(|need| need.dirs.iter().any(|dir| pressure.has_dir(dir))) {
            Some(need) => Self {
                startup_bytes: need.needed(),
                catch_ups: need.catch_up_by_topic.clone(),
                free: need.free,
                ..budget
            },
            None => budget,
        }
    }

    pub(crate) fn has_dir(&self, dir: &Path) -> bool {
        self.dirs.iter().any(|own| own == dir)
    }

    pub(crate) fn used(&self) -> u64 {
        self.total.saturating_sub(self.free)
    }

    /// Returns the fewest bytes that a cleanup must free, which is 0 if the repairs can run, and the broker can start
    /// and take writes for `MIN_RUN_SECONDS`. Otherwise it adds room for what the leaders receive during the repairs.
    ///
    /// New records count only up to `headroom`, because faster producers must be slowed instead. Even without
    /// producers, the broker needs some space for its metadata log.
    pub(crate) fn required_bytes(&self) -> u64 {
        let shortfall = |growth: u64| {
            self.startup_bytes.saturating_add(growth).max(self.idle_broker_bytes()).saturating_sub(self.free)
        };
        if self.repair_shortfall == 0 && shortfall(self.curve.peak_need(MIN_RUN_SECONDS).min(self.headroom())) == 0 {
            return 0;
        }
        // Count all writes, and not only the net growth: the cleanup takes away the segments that retention would have
        // freed next. Add the backlog that the followers will fetch, so that no second cleanup is needed.
        let rate = self.peak_bytes_per_second();
        let writes = rate.saturating_mul(MIN_RUN_SECONDS).max(self.curve.peak_need(MIN_RUN_SECONDS));
        let backlog = rate.saturating_mul(SHORT_REPAIR_SECONDS);
        // A repair frees what it has replaced, so the two needs do not add up.
        shortfall(writes.min(self.headroom()) + backlog.min(self.headroom())).max(self.repair_shortfall)
    }

    /// Returns the bytes to free so that the broker can start, get a limit, and run until that limit frees space.
    pub(crate) fn required_until_limit(&self) -> u64 {
        let seconds = self.limit_seconds() + SHORT_REPAIR_SECONDS;
        self.startup_bytes
            .saturating_add(self.peak_bytes_per_second().saturating_mul(seconds))
            .saturating_sub(self.free)
    }

    /// Returns `startup_bytes`. In a flood, the other topics' catch-up counts alone: a limit deletes the flood's.
    pub(crate) fn lasting_startup_bytes(&self) -> u64 {
        let Some(flood) = self.growing_topic() else { return self.startup_bytes };
        self.catch_ups.iter().filter(|(topic, _)| *topic != flood).map(|(_, bytes)| bytes).sum()
    }

    /// Returns the producers' rate, taking for each topic the higher of its current and its long-term rate.
    fn peak_bytes_per_second(&self) -> u64 {
        self.pressure
            .as_ref()
            .map_or(self.bytes_per_second, |pressure| pressure.projection.topic_rates().values().sum())
    }

    /// Returns the seconds from the advice to set a limit until that has freed space.
    pub(crate) fn limit_seconds(&self) -> u64 {
        self.retention_delay_s() + REACTION_SECONDS
    }

    /// Returns the seconds until the limit that was set last should have freed space, or `None` if that time is over.
    pub(crate) fn limit_due_in(&self) -> Option<u64> {
        let age = self.pressure.as_ref()?.limit_age?;
        (age < self.retention_delay_s()).then(|| self.retention_delay_s() - age)
    }

    /// Checks whether the free space is enough for a broker to which no producer writes.
    pub(crate) fn fits_idle_broker(&self) -> bool {
        self.free >= self.idle_broker_bytes()
    }

    /// Returns the free bytes that a broker without producers needs. That is more than a failed startup frees by itself
    /// (`freed_threshold`), but at most 1% of the volume.
    fn idle_broker_bytes(&self) -> u64 {
        freed_threshold(self.total).min(self.worthwhile_bytes())
    }

    /// Returns the longest time from reaching a limit to the removal of a file, in seconds.
    pub(crate) fn retention_delay_s(&self) -> u64 {
        self.pressure.as_ref().map_or(0, |pressure| pressure.projection.delay_s())
    }

    /// Returns the bytes of partitions that may be moved here, so that the volume stays below the usage that moves may
    /// cause (`move_limit`) while it catches up and grows for an hour.
    pub(crate) fn move_room(&self) -> u64 {
        // Cap the room that is kept for growth, because faster producers get a retention limit anyway.
        let growth = self.curve.peak_need(GOAL_SECONDS).min(self.total / GROWTH_RESERVE_DIVISOR).max(self.incoming);
        move_limit(self.total).saturating_sub(self.used().saturating_add(self.startup_bytes).saturating_add(growth))
    }

    /// Returns the bytes for new records that a cleanup should free beyond what is missing.
    pub(crate) fn headroom(&self) -> u64 {
        self.total / HEADROOM_DIVISOR
    }

    /// Returns the fewest bytes that an action must free to be worth suggesting.
    pub(crate) fn worthwhile_bytes(&self) -> u64 {
        self.total / WORTHWHILE_DIVISOR
    }

    /// Returns the bytes to free so that the volume has room for an hour.
    pub(crate) fn goal_bytes(&self) -> u64 {
        // The leaders grow while the broker is repaired, and no limit shortens what it then has to fetch.
        let backlog = self.startup_bytes.saturating_add(self.bytes_per_second.saturating_mul(REPAIR_SECONDS));
        let backlog_shortfall = if self.startup_bytes > 0 { backlog.saturating_sub(self.free) } else { 0 };
        self.curve.shortage(self.free, self.startup_bytes, GOAL_SECONDS).max(backlog_shortfall).min(self.used())
    }

    /// Returns the bytes to move so that the broker starts and runs for two hours. It can then move more while it runs.
    pub(crate) fn goal_bytes_of_moves(&self) -> u64 {
        self.curve.shortage(self.free, self.startup_bytes, MOVE_GOAL_SECONDS).max(self.goal_bytes()).min(self.used())
    }

    /// Returns the usage in percent once `bytes` were added.
    pub(crate) fn percent_with(&self, bytes: u64) -> u64 {
        self.used().saturating_add(bytes).div_ceil((self.total / 100).max(1))
    }

    /// Returns the seconds until the volume is full once it has gained `freed` bytes, or `None` if it does not fill.
    /// They count as the oldest records, which is the worst case: the topic then grows back to its limits.
    pub(crate) fn seconds_until_full(&self, freed: u64) -> Option<u64> {
        let room = self.free.saturating_add(freed).saturating_sub(self.startup_bytes);
        self.curve.without_oldest(freed).seconds_until_full(room)
    }

    /// Returns the budget after `bytes` were freed for good, as by deleting a file that is not Kafka's.
    pub(crate) fn without_files(&self, bytes: u64) -> Self {
        Self { free: self.free.saturating_add(bytes), ..self.clone() }
    }

    /// Checks whether the producers must slow down, because `freed` bytes are used up before a new limit acts.
    pub(crate) fn fills_before_limit(&self, freed: u64) -> bool {
        self.seconds_until_full(freed).is_some_and(|seconds| seconds < self.limit_seconds())
    }

    /// Checks whether the free space lasts less than the hour that a cleanup aims for.
    pub(crate) fn fills_within_goal(&self) -> bool {
        self.seconds_until_full(0).is_some_and(|seconds| seconds < GOAL_SECONDS)
    }

    /// Returns the topic that floods the volume. While there is one, no step deletes records of another topic.
    pub(crate) fn flood_topic(&self) -> Option<&str> {
        self.flood.as_ref().map(|flood| flood.topic.as_str())
    }

    /// Returns the topic that floods the volume, unless the flood has ended.
    pub(crate) fn growing_topic(&self) -> Option<&str> {
        self.flood.as_ref().filter(|flood| !flood.has_ended).map(|flood| flood.topic.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;
    const GIB: u64 = 1 << 30;

    fn flooded() -> VolumeBudget {
        VolumeBudget {
            total: 1000 * GIB,
            free: 50 * GIB,
            bytes_per_second: 128 * MIB,
            curve: Curve::steady(128 * MIB),
            flood: Some(Flood { topic: "bulk".to_owned(), has_ended: false }),
            ..VolumeBudget::default()
        }
    }

    #[test]
    fn the_amount_lasts_an_hour_after_the_catch_up() {
        let budget = VolumeBudget { startup_bytes: 60 * GIB, ..flooded() };
        assert_eq!(budget.goal_bytes(), 460 * GIB);
        assert_eq!(budget.seconds_until_full(460 * GIB), Some(3600));
        assert!(budget.fills_before_limit(13 * GIB) && !budget.fills_before_limit(14 * GIB));
        let idle = VolumeBudget::default();
        assert_eq!((idle.goal_bytes(), idle.fills_before_limit(0)), (0, false));
    }

    #[test]
    fn a_volume_refills_only_if_it_lasts_less_than_an_hour() {
        let fills = |free, startup_bytes| VolumeBudget { free, startup_bytes, ..flooded() }.fills_within_goal();
        // An hour at 128 MiB/s takes 450 GiB.
        assert!(fills(449 * GIB, 0));
        assert!(!fills(450 * GIB, 0));
        assert!(fills(450 * GIB, GIB));
        assert!(!VolumeBudget::default().fills_within_goal());
    }

    #[test]
    fn a_move_leaves_its_destination_at_85_percent_after_the_catch_up_and_an_hour() {
        let idle = VolumeBudget::of_size(1000 * GIB, 400 * GIB);
        assert_eq!(idle.move_room(), 250 * GIB);
        assert_eq!(VolumeBudget { startup_bytes: 50 * GIB, ..idle.clone() }.move_room(), 200 * GIB);
        assert_eq!(VolumeBudget { incoming: 70 * GIB, ..idle.clone() }.move_room(), 180 * GIB);
        // An hour at 64 MiB/s takes 225 GiB.
        assert_eq!(VolumeBudget { curve: Curve::steady(64 * MIB), ..idle }.move_room(), 25 * GIB);
        // A flood reserves a quarter of the volume at most.
        assert_eq!(VolumeBudget { free: 900 * GIB, ..flooded() }.move_room(), 500 * GIB);
        assert_eq!(VolumeBudget::of_size(1000 * GIB, 100 * GIB).move_room(), 0);
    }

    #[test]
    fn an_idle_broker_needs_more_to_run_than_to_start() {
        let budget = VolumeBudget { startup_bytes: 100 << 10, ..VolumeBudget::of_size(100 * GIB, MIB) };
        assert_eq!(budget.required_bytes(), 63 * MIB);
    }
}
