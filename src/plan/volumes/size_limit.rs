//! Finds the `retention.bytes` with which a flooding topic fits its volume.

use super::brokers::MIN_KEPT_DIVISOR;
use super::source::Source;
use super::trace::whole;
use super::{BrokerSpace, Cause, Change, Horizon, Layout, SizeLimits, move_limit};
use crate::plan::retention::WhatIf;
use crate::plan::retention::segment_size::fitting_segment_bytes;

/// The limit for all brokers counts if it is at most this many times what this broker needs.
pub(super) const MAX_SHARED_FACTOR: u32 = 2;
/// A limit is lowered only by at least one part in this many, so that a little growth asks for no new one.
const MIN_CUT_DIVISOR: u64 = 8;
/// A rescue leaves room for more than a flood writes between two retention checks. It aims for the first of these
/// percentages, and accepts the second.
const RATE_MARGIN_PERCENTS: [u64; 2] = [75, 25];
const KIB: u64 = 1024;

/// A `retention.bytes` for a topic.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct SizeLimit {
    pub(crate) topic: String,
    pub(crate) bytes: u64,
    /// The seconds of records that this keeps, if that is known.
    pub(crate) kept_s: Option<u64>,
    /// A lower `segment.bytes`, because retention deletes no active segment.
    pub(crate) segment_bytes: Option<u64>,
    /// Whether the topic gets `file.delete.delay.ms=0`, because the volume has no room for its deleted segments.
    pub(crate) skips_delete_delay: bool,
    /// Whether it is sized for the volume, and not for an amount that the operator wants now.
    pub(crate) is_lasting: bool,
}

impl SizeLimit {
    pub(crate) fn change(&self) -> Change {
        let limit = WhatIf { retention_ms: None, retention_bytes: i64::try_from(self.bytes).ok() };
        let Self { segment_bytes, skips_delete_delay, .. } = *self;
        Change { limits: [(self.topic.clone(), limit)].into(), segment_bytes, skips_delete_delay, ..Change::default() }
    }

    /// Returns the names and the values of the topic's settings.
    pub(crate) fn settings(&self) -> Vec<(String, String)> {
        let all = [
            ("retention.bytes", Some(self.bytes)),
            ("segment.bytes", self.segment_bytes),
            ("file.delete.delay.ms", self.skips_delete_delay.then_some(0)),
        ];
        all.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?.to_string()))).collect()
    }
}

impl Layout {
    /// Returns the highest limit for `topic` with which `volume` reaches the goal after the best moves. The other
    /// brokers of the topic can hold it too, as far as they report their volumes.
    ///
    /// Returns `None` if the topic has such a limit already, or if Kafka would ignore one.
    pub(crate) fn size_limit(&self, volume: usize, topic: &str) -> Option<SizeLimit> {
        let projection = self.volumes.get(volume)?;
        let is_of_topic = |source: &&Source| source.cause == Cause::Topic(topic.to_owned());
        let sources: Vec<&Source> = projection.sources.iter().filter(is_of_topic).collect();
        let current = sources.first()?.limits;
        // The limit of a tiered topic would delete its remote segments too.
        if !current.deletes || current.is_compacted || current.is_tiered {
            return None;
        }
        let partitions: u64 = sources.iter().map(|source| source.partitions()).sum();
        let of_brokers = self.brokers.iter().filter_map(|broker| broker.segment_bytes(topic, &current));
        let segment_bytes = of_brokers
            .chain(fitting_segment_bytes(
                projection.capacity,
                partitions,
                current.segment_bytes,
                current.min_segment_bytes,
            ))
            .min();
        let segment = segment_bytes.unwrap_or(current.segment_bytes);
        let is_rescue = self.horizon != Horizon::Lasting;
        let free = projection.capacity.saturating_sub(projection.used).saturating_add(projection.returning);
        let lowest_for = |usable: u64| (usable / MIN_KEPT_DIVISOR / partitions.max(1)).max(KIB);
        let mut enough = lowest_for(free.saturating_add(whole(sources.iter().map(|source| source.bytes()).sum())));
        // Kafka deletes a large segment only once the newer ones have reached the limit, and those need free space.
        let smaller = SizeLimits { segment_bytes: segment, ..current };
        let mut highest = u64::MAX;
        if is_rescue && sources.iter().any(|source| source.has_oversized_segment(smaller)) {
            let newer = whole(sources.iter().map(|source| source.most_after_oldest()).fold(0.0, f64::max));
            let room = free.saturating_sub(self.written_until_check(volume)) / partitions.max(1);
            highest = self.rounded(newer.saturating_add(room).max(lowest_for(free)));
            enough = enough.min(highest);
        }

        let (goal, tolerated) = self.limit_goals(volume);
        let mut lowest = SizeLimit {
            topic: topic.to_owned(),
            bytes: enough,
            kept_s: None,
            segment_bytes,
            skips_delete_delay: false,
            is_lasting: true,
        };
        lowest.skips_delete_delay =
            is_rescue && current.cleaner.delete_delay_ms > 0 && self.relief(volume, &lowest.change()).peak > goal;
        let limit = |bytes| SizeLimit { bytes, ..lowest.clone() };
        let peak = |bytes| self.relief(volume, &limit(bytes).change()).peak;
        let mut too_high = self.volumes.iter().map(|volume| volume.capacity).max()?;
        while too_high > enough + enough / 64 {
            let middle = (u128::from(enough) * u128::from(too_high)).isqrt().try_into().ok()?;
            if peak(middle) <= goal {
                enough = middle;
            } else {
                too_high = middle;
            }
        }
        // A little less margin is better than deleting records now.
        let on_all_volumes = self.volumes.iter().flat_map(|volume| &volume.sources).filter(is_of_topic);
        let largest = whole(on_all_volumes.map(Source::largest).fold(0.0, f64::max));
        let mut bytes = self.rounded(enough);
        if bytes < largest && peak(largest) <= tolerated {
            bytes = largest.next_multiple_of(unit_of(largest));
        }
        let fits = |tried| peak(tried) <= tolerated;
        let shared = match self.horizon {
            Horizon::Lasting => self.shared_size_limit(topic, segment, bytes, fits),
            Horizon::Rescue(_) => {
                let written = self.written_until_check(volume) / partitions.max(1);
                let unchecked = written + written / 100 * RATE_MARGIN_PERCENTS[0];
                self.fullest_broker_limit(topic, segment + unchecked).filter(|shared| *shared <= bytes || fits(*shared))
            }
        };
        bytes = shared.unwrap_or(bytes).min(highest);
        if let Some(old) = current.bytes {
            let makes_it_fit = bytes < old && peak(bytes) <= tolerated;
            let changes_more = segment_bytes.is_some() || lowest.skips_delete_delay;
            if old <= bytes + bytes / MIN_CUT_DIVISOR && !changes_more && !makes_it_fit {
                return None;
            }
            bytes = bytes.min(old);
        }
        Some(SizeLimit { kept_s: projection.seconds_in(topic, bytes), ..limit(bytes) })
    }

    /// A lasting limit is a round number. A rescue gives up at most a hundredth for one.
    fn rounded(&self, bytes: u64) -> u64 {
        match self.horizon {
            Horizon::Lasting => rounded_bytes(bytes),
            Horizon::Rescue(_) => (bytes - bytes % unit_of(bytes / 10)).max(KIB),
        }
    }

    /// Returns the peak that a limit aims for, and the highest one that it accepts.
    fn limit_goals(&self, volume: usize) -> (u64, u64) {
        let goal = self.part(volume, self.horizon.goal_percent());
        match self.horizon {
            Horizon::Lasting => (goal, move_limit(self.part(volume, 100))),
            Horizon::Rescue(_) => {
                // It can use another percent if the settings, and so the growth, of all topics are known.
                let mut sources = self.volumes.iter().flat_map(|volume| &volume.sources);
                let is_unknown = |source: &Source| {
                    source.cause.topic().is_some() && !source.limits.deletes && !source.limits.is_compacted
                };
                let goal = if sources.any(is_unknown) { goal } else { goal + self.part(volume, 1) };
                let written = self.written_until_check(volume);
                RATE_MARGIN_PERCENTS.map(|percent| goal.saturating_sub(written / 100 * percent)).into()
            }
        }
    }

    /// Returns the limit that all brokers of `topic` can hold, if each partition exceeds it by `excess` bytes.
    fn fullest_broker_limit(&self, topic: &str, excess: u64) -> Option<u64> {
        let limits =
            self.brokers.iter().filter_map(|broker| broker.size_limit(topic, excess, self.horizon.goal_percent()));
        limits.min().map(|bytes| self.rounded(bytes))
    }

    /// Returns the limit for the fullest broker of `topic`, or `None` if only this one needs a limit.
    ///
    /// `alone` is the limit for this broker by itself, and `fits` says whether it could also hold a higher one.
    fn shared_size_limit(&self, topic: &str, segment: u64, alone: u64, fits: impl Fn(u64) -> bool) -> Option<u64> {
        let reported = |broker: &BrokerSpace| broker.size_limit(topic, segment, self.horizon.goal_percent());
        let mut own = self.brokers.iter().find(|broker| broker.is_own).and_then(reported);
        let mut highest = alone.saturating_mul(MAX_SHARED_FACTOR.into());
        // With one volume, only growth makes a limit lower than the report suggests, and the other brokers have that
        // too. With several, the cause may be that they are uneven.
        if self.volumes.len() == 1 {
            highest = highest.saturating_add(own.unwrap_or(0).saturating_sub(alone));
        } else {
            own = None;
        }
        let near: Vec<u64> = self.brokers.iter().filter_map(reported).filter(|limit| *limit <= highest).collect();
        let shared = near.iter().copied().min()?;
        if shared >= alone && near.len() == 1 {
            return None;
        }
        // The reports show no growth. The fullest broker is taken to grow like this one, with this much less room.
        let less_room = own.map_or(0, |own| own - shared);
        let lowest = self.brokers.iter().filter_map(|broker| broker.lowest_limit(topic)).min()?;
        // Each host tries the same values, so different estimates of the rates rarely give different limits.
        let mut tried = shared;
        loop {
            let here = rounded_bytes(tried).saturating_add(less_room);
            if here <= alone || fits(here) || tried <= KIB {
                return Some(rounded_bytes(tried));
            }
            tried -= tried.div_ceil(MIN_CUT_DIVISOR);
            if tried <= lowest {
                return (lowest <= alone + alone / MIN_CUT_DIVISOR).then(|| rounded_bytes(lowest));
            }
        }
    }
}

/// Rounds down to whole KiB, MiB or GiB, by at most a tenth, and to no less than 1 KiB.
pub(crate) fn rounded_bytes(bytes: u64) -> u64 {
    (bytes - bytes % unit_of(bytes)).max(KIB)
}

fn unit_of(bytes: u64) -> u64 {
    [KIB * KIB * KIB, KIB * KIB].into_iter().find(|unit| bytes / unit >= 10).unwrap_or(KIB)
}
