//! Turns the growth of a volume into decisions: how much to free, from which topic, and how long that lasts.

use crate::plan::volumes::{Cause, Curve, OrdinaryGrowth, Pressure};
use crate::plan::{AdminRequest, QuotaLimit};

/// A cleanup makes room for this many seconds of growth.
const GOAL_SECONDS: u64 = 3600;
/// Room for fewer seconds than this leaves no time to remove the cause.
const SHORT_SECONDS: u64 = 900;
/// A stopped broker is expected to run this many seconds after its cleanup was planned.
const REPAIR_SECONDS: u64 = 300;
/// A size limit leaves one part in this many of the volume free.
const RESERVE_DIVISOR: u64 = 4;
/// Quotas and size limits are multiples of this.
const KIB: u64 = 1024;

/// What producers write to one volume. The default stands for a volume that is not known to grow.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Inflow {
    pub(crate) total: u64,
    pub(crate) free: u64,
    /// The bytes that a startup and its catch-up write before any new record.
    pub(crate) startup: u64,
    pub(crate) bytes_per_second: u64,
    /// The future of the volume if all rates continue. A plan must not assume that they end.
    pub(crate) curve: Curve,
    pub(crate) flood: Option<Flood>,
    /// The size that a partition of the flooding topic can have on the tightest volume of the broker.
    pub(crate) least_share: Option<u64>,
    /// The topics that fill the volume together, internal ones too.
    pub(crate) growers: Vec<String>,
    /// It is known only for a volume that a cleanup frees.
    pub(crate) ordinary: Option<OrdinaryGrowth>,
}

/// The topic that fills a volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Flood {
    pub(crate) topic: String,
    /// Its size on the volume.
    pub(crate) bytes: u64,
    /// The number of its partitions on the volume.
    pub(crate) partitions: u64,
    pub(crate) bytes_per_second: u64,
}

impl Inflow {
    pub(crate) fn of(pressure: &Pressure) -> Self {
        let topics = pressure.shares.iter().filter(|it| it.cause.topic().is_some());
        Self {
            total: pressure.space.used().saturating_add(pressure.space.free),
            free: pressure.space.free,
            startup: 0,
            bytes_per_second: topics.map(|it| it.bytes_per_s).sum(),
            curve: pressure.forecast.sustained.clone(),
            growers: pressure.growers(),
            least_share: None,
            ordinary: None,
            flood: pressure.flood().map(|(topic, share)| Flood {
                topic: topic.to_owned(),
                bytes: share.bytes,
                partitions: share.partitions,
                bytes_per_second: share.bytes_per_s,
            }),
        }
    }

    /// Makes the size limit fit all `volumes`, because it applies to every partition of the topic.
    pub(crate) fn among(mut self, volumes: &[Pressure]) -> Self {
        let cause = self.topic().map(|it| Cause::Topic(it.to_owned()));
        let shares = volumes.iter().filter_map(|volume| {
            let it = volume.shares.iter().find(|it| Some(&it.cause) == cause.as_ref())?;
            Self::of(volume).share(it.bytes, it.partitions)
        });
        self.least_share = shares.min();
        self
    }

    /// Returns the bytes to free so that the volume has room for an hour.
    pub(crate) fn wanted(&self) -> u64 {
        // The leaders go on while the broker is repaired, and no limit shortens what it then has to fetch.
        let backlog = self.startup.saturating_add(self.bytes_per_second.saturating_mul(REPAIR_SECONDS));
        let least = if self.startup > 0 { backlog.saturating_sub(self.free) } else { 0 };
        self.curve.shortage(self.free, self.startup, GOAL_SECONDS).max(least).min(self.total.saturating_sub(self.free))
    }

    /// Returns how much to free if `most` is possible. If even that is short, the hour is one of slowed producers.
    pub(crate) fn wanted_of(&self, most: u64) -> u64 {
        let reserve = (self.total / RESERVE_DIVISOR).saturating_add(self.startup);
        let limit = if self.is_short(most) { reserve.saturating_sub(self.free) } else { most };
        self.wanted().min(most).min(limit)
    }

    /// Returns the seconds until the volume is full once it has gained `freed` bytes, or `None` if it does not fill.
    /// They count as the oldest records, which is the worst case: the topic then grows back to its limits.
    pub(crate) fn lasts(&self, freed: u64) -> Option<u64> {
        let room = self.free.saturating_add(freed).saturating_sub(self.startup);
        self.curve.without_oldest(freed).lasts(room)
    }

    /// Returns the same after `bytes` were freed for good, as by deleting a file that is not Kafka's.
    pub(crate) fn without_files(&self, bytes: u64) -> Self {
        Self { free: self.free.saturating_add(bytes), ..self.clone() }
    }

    /// Returns the seconds of the flood that a partition holds in `bytes`.
    pub(crate) fn seconds_in(&self, bytes: u64) -> Option<u64> {
        let flood = self.flood.as_ref()?;
        bytes.saturating_mul(flood.partitions).checked_div(flood.bytes_per_second)
    }

    /// Checks whether the producers must slow down, because `freed` bytes are soon used up.
    pub(crate) fn is_short(&self, freed: u64) -> bool {
        self.lasts(freed).is_some_and(|it| it < SHORT_SECONDS)
    }

    /// Checks whether the free space lasts less than the hour that a cleanup aims for.
    pub(crate) fn fills_within_goal(&self) -> bool {
        self.lasts(0).is_some_and(|it| it < GOAL_SECONDS)
    }

    /// Returns the topic that floods the volume. While there is one, no step deletes records of another topic.
    pub(crate) fn topic(&self) -> Option<&str> {
        self.flood.as_ref().map(|it| it.topic.as_str())
    }

    /// Returns that topic if it was still being written to.
    pub(crate) fn growing_topic(&self) -> Option<&str> {
        self.topic().filter(|_| self.flood.iter().any(|it| it.bytes_per_second > 0))
    }

    /// Returns the rate at which one client needs an hour for the reserve, or for the free space if that is more.
    pub(crate) fn quota_rate(&self) -> u64 {
        let rate = (self.total / RESERVE_DIVISOR).max(self.free) / GOAL_SECONDS;
        // A quota above the current rate would slow no producer.
        rounded(rate.min(self.bytes_per_second / 4))
    }

    /// Checks whether `quota` is low enough. That does not depend on the growth, which the quota itself lowers.
    pub(crate) fn is_slowed_by(&self, quota: u64) -> bool {
        quota <= (self.total / GOAL_SECONDS).max(KIB)
    }

    /// Checks whether the producers write about as fast as `quota` allows, so that the growth hides their real rate.
    pub(crate) fn is_held_back_by(&self, quota: u64) -> bool {
        self.is_slowed_by(quota) && self.bytes_per_second >= quota / 4
    }

    /// Returns the request for the quota. Kafka has no quota for a topic, so it is the default of all clients.
    pub(crate) fn quota(&self) -> AdminRequest {
        AdminRequest::Quota { client_id: None, cap: QuotaLimit::Rate(self.quota_rate()) }
    }

    /// Returns the `retention.bytes` with which the flooding topic fits for good. A partition exceeds that limit by up
    /// to one segment, of `segment_bytes`.
    pub(crate) fn retention_bytes(&self, segment_bytes: u64) -> Option<u64> {
        let flood = self.flood.as_ref()?;
        let share = self.share(flood.bytes, flood.partitions)?.min(self.least_share.unwrap_or(u64::MAX));
        Some(rounded(share - segment_bytes.min(share / 2)))
    }

    /// Returns the size that each of a topic's `partitions` can have here. Together they now have `bytes`.
    fn share(&self, bytes: u64, partitions: u64) -> Option<u64> {
        let room = self.free.saturating_add(bytes);
        let reserve = (self.total / RESERVE_DIVISOR).min(room / 4 * 3);
        (room - reserve).checked_div(partitions)
    }
}

/// Rounds down to whole KiB, MiB or GiB, by at most a tenth, and to no less than 1 KiB.
fn rounded(bytes: u64) -> u64 {
    let mut units = [KIB * KIB * KIB, KIB * KIB].into_iter();
    let unit = units.find(|it| bytes / it >= 10).unwrap_or(KIB);
    (bytes / unit * unit).max(KIB)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;
    const GIB: u64 = 1 << 30;

    fn flooded() -> Inflow {
        Inflow {
            total: 1000 * GIB,
            free: 50 * GIB,
            startup: 0,
            bytes_per_second: 128 * MIB,
            curve: Curve::steady(128 * MIB),
            growers: Vec::new(),
            least_share: None,
            ordinary: None,
            flood: Some(Flood {
                topic: "bulk".to_owned(),
                bytes: 800 * GIB,
                partitions: 10,
                bytes_per_second: 128 * MIB,
            }),
        }
    }

    #[test]
    fn the_amount_lasts_an_hour_after_the_catch_up() {
        let inflow = Inflow { startup: 60 * GIB, ..flooded() };
        assert_eq!(inflow.wanted(), 460 * GIB);
        assert_eq!(inflow.lasts(460 * GIB), Some(3600));
        assert!(inflow.is_short(100 * GIB) && !inflow.is_short(200 * GIB));
        let idle = Inflow::default();
        assert_eq!((idle.wanted(), idle.is_short(0)), (0, false));
    }

    #[test]
    fn a_quota_slows_the_flood_and_is_not_lowered_by_its_own_effect() {
        assert_eq!(flooded().quota_rate(), 32 * MIB);
        let slowed = Inflow { bytes_per_second: MIB, ..flooded() };
        assert!(slowed.is_slowed_by(32 * MIB) && !slowed.is_slowed_by(GIB));
        assert!(slowed.is_held_back_by(2 * MIB) && !slowed.is_held_back_by(32 * MIB));
    }

    #[test]
    fn a_volume_refills_only_if_it_lasts_less_than_an_hour() {
        let fills = |free, startup| Inflow { free, startup, ..flooded() }.fills_within_goal();
        // An hour at 128 MiB/s takes 450 GiB.
        assert!(fills(449 * GIB, 0));
        assert!(!fills(450 * GIB, 0));
        assert!(fills(450 * GIB, GIB));
        assert!(!Inflow::default().fills_within_goal());
    }

    #[test]
    fn the_size_limit_leaves_a_quarter_free() {
        assert_eq!(flooded().retention_bytes(GIB), Some(59 * GIB));
    }

    #[test]
    fn the_size_limit_fits_the_tightest_volume() {
        use crate::plan::volumes::{ReplicaLoad, SpaceFacts, VolumeLoad};
        let space =
            SpaceFacts { total: 100 * GIB, free: 30 * GIB, free_root: 30 * GIB, inodes: None, free_inodes: None };
        let mut replica = ReplicaLoad::new("bulk-0".into(), Cause::Topic("bulk".to_owned()));
        replica.bytes = 20 * GIB;
        let other = Pressure::of(&VolumeLoad {
            replicas: Some(vec![replica]),
            ..VolumeLoad::new(Vec::new(), space, crate::terms::Timestamp(0))
        });
        assert_eq!(flooded().among(&[other]).retention_bytes(GIB), Some(24 * GIB));
    }
}
