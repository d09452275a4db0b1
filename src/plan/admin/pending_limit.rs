//! A *pending limit* is a topic's new retention or segment settings, chosen while the broker is down. Kafka takes a
//! topic's settings only while it is running, so krescue stores them and sends them later.

use serde::{Deserialize, Serialize};

use super::AdminRequest;
use crate::plan::retention::WhatIf;
use crate::plan::volumes::VolumeChange;

const RETENTION_KEYS: [&str; 2] = ["retention.ms", "retention.bytes"];
/// A proposed limit is not needed if the topic's own exceeds it by at most one part in this many.
const TOLERANCE_DIVISOR: i64 = 8;

/// New settings of one topic that have not been sent yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PendingLimit {
    pub(crate) topic: String,
    /// The keys and their values.
    pub(crate) set: Vec<(String, String)>,
    /// Whether krescue, and not the operator, chose the values. See `is_met` for the difference.
    pub(crate) is_proposed: bool,
}

impl PendingLimit {
    /// The settings that the operator can choose while the broker is down.
    pub(crate) const KEYS: [&str; 4] = ["retention.ms", "retention.bytes", "segment.ms", "segment.bytes"];

    pub(crate) fn from_request(request: &AdminRequest, is_proposed: bool) -> Vec<Self> {
        let limit = |request: &AdminRequest| match request {
            AdminRequest::Configs { topic, set, .. } => {
                Some(Self { topic: topic.clone(), set: set.clone(), is_proposed })
            }
            _ => None,
        };
        request.parts().iter().filter_map(limit).collect()
    }

    pub(crate) fn request(limits: &[Self]) -> AdminRequest {
        AdminRequest::topic_configs(limits.iter().map(|limit| (limit.topic.clone(), limit.set.clone())).collect())
    }

    pub(crate) fn value(&self, key: &str) -> Option<i64> {
        self.set.iter().find(|(own, _)| own == key)?.1.parse().ok()
    }

    pub(crate) fn deletes_records(&self) -> bool {
        RETENTION_KEYS.iter().any(|key| self.value(key).is_some_and(|value| value >= 0))
    }

    /// Checks whether this deletes no more than `other`: the topic is the same, and no retention limit is lower or new.
    pub(crate) fn keeps_as_much_as(&self, other: &Self) -> bool {
        let is_no_lower = |key: &&str| match (self.value(key), other.value(key)) {
            (None | Some(..0), _) => true,
            (Some(own), Some(others @ 0..)) => own >= others,
            (Some(_), _) => false,
        };
        self.topic == other.topic && RETENTION_KEYS.iter().all(is_no_lower)
    }

    /// Returns the retention limits as overrides for a simulated retention check.
    pub(crate) fn what_if(&self) -> WhatIf {
        WhatIf { retention_ms: self.value("retention.ms"), retention_bytes: self.value("retention.bytes") }
    }

    /// Returns these settings as an input for the forecast of a volume's usage.
    pub(crate) fn volume_change(&self) -> VolumeChange {
        VolumeChange {
            limits: [(self.topic.clone(), self.what_if())].into(),
            segment_bytes: self.value("segment.bytes").and_then(|bytes| bytes.try_into().ok()),
            skips_delete_delay: self.value("file.delete.delay.ms") == Some(0),
            ..VolumeChange::default()
        }
    }

    /// Checks whether there is nothing left to send, given the `current` value of each key. A limit that krescue
    /// proposed is also met by a lower or slightly higher one. The operator's own must match exactly.
    pub(crate) fn is_met(&self, current: impl Fn(&str) -> Option<i64>) -> bool {
        self.set.iter().all(|(key, _)| match (current(key), self.value(key)) {
            (Some(now), Some(limit)) if self.is_proposed => {
                (0..=limit.saturating_add(limit / TOLERANCE_DIVISOR)).contains(&now)
            }
            (Some(now), Some(limit)) => now == limit,
            _ => false,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proposed_limit_never_raises_one_that_another_host_has_set() {
        let set = vec![("retention.bytes".to_owned(), "800".to_owned())];
        let proposed = PendingLimit { topic: "clicks".to_owned(), set, is_proposed: true };
        let typed = PendingLimit { is_proposed: false, ..proposed.clone() };
        for (current, meets_proposed, meets_typed) in
            [(-1, false, false), (500, true, false), (800, true, true), (900, true, false), (901, false, false)]
        {
            assert_eq!(proposed.is_met(|_| Some(current)), meets_proposed, "{current}");
            assert_eq!(typed.is_met(|_| Some(current)), meets_typed, "{current}");
        }
        assert!(!proposed.is_met(|_| None));
    }
}
