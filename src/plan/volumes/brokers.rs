//! The space of each broker as the cluster reports it, and the retention limits of a topic that fit on all its brokers.
//!
//! A topic's limit applies to every broker, and krescue may run on several of them during one incident. All hosts get
//! the same reports from the cluster, so a limit that is derived from those is the same on each host.

use std::collections::BTreeMap;

use super::GOAL_PERCENT;
use super::rate::float;
use crate::plan::retention::host::fitting_segment_bytes;

/// Files that are not Kafka's count for at most one part in this many of a volume, so that they cannot push a topic's
/// limit far down.
const OTHER_FILES_DIVISOR: u64 = 10;
/// Two log dirs may share a volume if their free bytes differ by less than one part in this many of its size.
const SAME_VOLUME_DIVISOR: u64 = 200;
/// A proposed limit leaves a topic at least one part in this many of its own bytes plus the free space.
pub(crate) const MIN_KEPT_DIVISOR: u64 = 4;

/// A log dir, as its broker reports it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ReportedDir {
    pub(crate) total: u64,
    pub(crate) free: u64,
    /// The topic and the size of each replica.
    pub(crate) replicas: Vec<(String, u64)>,
}

/// The replicas of one topic on a broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
struct TopicSpace {
    bytes: u64,
    partitions: u64,
}

/// All volumes of a broker together, because moves can even them out.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct BrokerSpace {
    pub(super) is_own: bool,
    capacity: u64,
    /// The bytes of all replicas, and those of the other files as far as they count.
    used: u64,
    topics: BTreeMap<String, TopicSpace>,
}

impl BrokerSpace {
    pub(crate) fn from_reports(dirs: &[ReportedDir]) -> Self {
        let mut space = Self::default();
        // Each volume, with the bytes of the replicas on it.
        let mut volumes: Vec<(&ReportedDir, u64)> = Vec::new();
        for dir in dirs {
            for (topic, bytes) in &dir.replicas {
                let topic_space = space.topics.entry(topic.clone()).or_default();
                topic_space.bytes = topic_space.bytes.saturating_add(*bytes);
                topic_space.partitions += 1;
            }
            let bytes = dir.replicas.iter().map(|(_, bytes)| *bytes).fold(0, u64::saturating_add);
            let mut earlier = volumes.iter_mut();
            match earlier.find(|(other, other_bytes)| dir.may_share_volume(other, other_bytes.saturating_add(bytes))) {
                Some((_, replica_bytes)) => *replica_bytes = replica_bytes.saturating_add(bytes),
                None => volumes.push((dir, bytes)),
            }
        }
        for (dir, replica_bytes) in volumes {
            let other_files = dir.used().saturating_sub(replica_bytes).min(dir.total / OTHER_FILES_DIVISOR);
            space.capacity = space.capacity.saturating_add(dir.total);
            space.used = space.used.saturating_add(replica_bytes).saturating_add(other_files);
        }
        space
    }

    pub(crate) fn with_own(self, is_own: bool) -> Self {
        Self { is_own, ..self }
    }

    /// Returns the `segment.bytes` that `topic` needs here, or `None` if `current` is small enough.
    pub(super) fn segment_bytes(&self, topic: &str, current: &super::SizeLimits) -> Option<u64> {
        let partitions = self.topics.get(topic)?.partitions;
        fitting_segment_bytes(self.capacity, partitions, current.segment_bytes, current.min_segment_bytes)
    }

    /// Returns the `retention.bytes` that fills the broker to `percent`, or `None` if it has no replica of `topic`.
    pub(super) fn size_limit(&self, topic: &str, segment_bytes: u64, percent: u64) -> Option<u64> {
        let TopicSpace { bytes, partitions } = *self.topics.get(topic)?;
        let others = self.used.saturating_sub(bytes);
        // A partition exceeds its limit by up to one segment.
        let fitting = (self.bytes_at(percent).saturating_sub(others) / partitions).saturating_sub(segment_bytes);
        Some(fitting.max(self.lowest_limit(topic)?))
    }

    /// Returns the lowest `retention.bytes` to propose. Below it, `topic` would lose records because other topics grew.
    pub(super) fn lowest_limit(&self, topic: &str) -> Option<u64> {
        let TopicSpace { bytes, partitions } = *self.topics.get(topic)?;
        Some(self.capacity.saturating_sub(self.used.saturating_sub(bytes)) / MIN_KEPT_DIVISOR / partitions)
    }

    /// Returns the share of their retention with which `topics` fill this broker to `GOAL_PERCENT`. Each comes with its
    /// final size divided by its present one. Returns `None` if the broker has none of them.
    pub(super) fn kept_share<'a>(&self, topics: impl Iterator<Item = (&'a str, f64)>) -> Option<f64> {
        let mut present_bytes = 0_u64;
        let mut final_bytes = 0.0;
        for (topic, growth_factor) in topics {
            let bytes = self.topics.get(topic).map_or(0, |space| space.bytes);
            present_bytes = present_bytes.saturating_add(bytes);
            final_bytes += float(bytes) * growth_factor;
        }
        let room = self.bytes_at(GOAL_PERCENT).saturating_sub(self.used.saturating_sub(present_bytes));
        (present_bytes > 0).then(|| float(room) / final_bytes)
    }

    fn bytes_at(&self, percent: u64) -> u64 {
        self.capacity / 100 * percent
    }
}

impl ReportedDir {
    fn used(&self) -> u64 {
        self.total.saturating_sub(self.free)
    }

    /// Kafka does not say which log dirs share a volume. Those that do report the same space, and the `replica_bytes`
    /// of both fit in its used part.
    fn may_share_volume(&self, other: &Self, replica_bytes: u64) -> bool {
        let margin = self.total / SAME_VOLUME_DIVISOR;
        self.total == other.total && self.free.abs_diff(other.free) <= margin && replica_bytes <= self.used() + margin
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GIB: u64 = 1 << 30;

    fn dir(free: u64, replicas: &[(&str, u64)]) -> ReportedDir {
        let replicas = replicas.iter().map(|(topic, size)| ((*topic).to_owned(), size * GIB)).collect();
        ReportedDir { total: 100 * GIB, free: free * GIB, replicas }
    }

    #[test]
    fn log_dirs_on_one_volume_count_once_and_equal_disks_twice() {
        let shared = BrokerSpace::from_reports(&[dir(10, &[("a", 45)]), dir(10, &[("a", 45)])]);
        assert_eq!((shared.capacity, shared.used), (100 * GIB, 90 * GIB));
        let apart = BrokerSpace::from_reports(&[dir(10, &[("a", 90)]), dir(10, &[("a", 90)])]);
        assert_eq!((apart.capacity, apart.used), (200 * GIB, 180 * GIB));
    }

    #[test]
    fn a_size_limit_leaves_room_for_the_other_topics_and_a_segment() {
        let space = BrokerSpace::from_reports(&[dir(10, &[("clicks", 30), ("clicks", 30), ("orders", 30)])]);
        assert_eq!(space.size_limit("clicks", GIB, 80).map(|bytes| bytes.div_ceil(GIB)), Some(24));
        assert_eq!(space.size_limit("audit", GIB, 80), None);
    }

    #[test]
    fn no_topic_pays_for_a_large_file_on_another_broker() {
        let space = BrokerSpace::from_reports(&[dir(5, &[("clicks", 35)])]);
        assert_eq!(space.size_limit("clicks", 0, 80).map(|bytes| bytes.div_ceil(GIB)), Some(70));
    }
}
