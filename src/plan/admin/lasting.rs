//! Tells the changes that an operator must restore from those that may stay.

use super::{ClusterRequest, KeyChange, LiveAction, LivePlan};

/// A size limit up to this is meant to empty a topic, not to stay.
const MAX_PURGE_BYTES: u64 = 1 << 20;

impl LivePlan {
    /// Checks whether the plan only makes Kafka keep records longer. Restoring the old values would delete them.
    pub(crate) fn only_keeps_more(&self) -> bool {
        matches!(&self.act, LiveAction::TopicConfigs { changes, .. } if changes.iter().all(raises_limit))
    }

    /// Checks whether the verdict reminds of this change, unless it was applied as a lasting one.
    pub(crate) fn is_temporary(&self) -> bool {
        self.can_be_restored() && self.keep_request().is_some() && !self.only_keeps_more()
    }

    /// Checks whether the plan limits a topic by size and by no time. That is a lasting fix for a full volume.
    pub(crate) fn limits_size(&self) -> bool {
        let is_limit = |change: &KeyChange| {
            matches!(change.key.as_str(), "retention.bytes" | "local.retention.bytes")
                && change.value.iter().any(|text| text.parse::<u64>().is_ok_and(|bytes| bytes > MAX_PURGE_BYTES))
        };
        matches!(&self.act, LiveAction::TopicConfigs { changes, .. }
            if changes.iter().any(is_limit) && changes.iter().all(|change| is_limit(change) || change.key == "segment.bytes"))
    }

    /// Checks whether the plan sets a limit so low that it is meant to empty the topic.
    pub(crate) fn purges(&self) -> bool {
        const HOUR_MS: u64 = 3_600_000;
        let is_purge = |change: &KeyChange| {
            let limit = change.value.as_ref().and_then(|text| text.parse::<u64>().ok());
            matches!(
                (change.key.as_str(), limit),
                ("retention.ms", Some(..HOUR_MS)) | ("retention.bytes", Some(..=MAX_PURGE_BYTES))
            )
        };
        matches!(&self.act, LiveAction::TopicConfigs { changes, .. } if changes.iter().any(is_purge))
    }

    /// Returns the request that makes this change permanent.
    pub(crate) fn keep_request(&self) -> Option<ClusterRequest> {
        match &self.act {
            LiveAction::TopicConfigs { topic, .. } => Some(ClusterRequest::KeepConfigs(topic.clone())),
            LiveAction::ProducerQuota { client_id, .. } => Some(ClusterRequest::KeepQuota(client_id.clone())),
            _ => None,
        }
    }

    /// Checks whether the plan is known to be for another cluster than `cluster_id`.
    pub(crate) fn is_for_another(&self, cluster_id: Option<&str>) -> bool {
        (self.cluster_id.as_deref().zip(cluster_id)).is_some_and(|(own, other)| own != other)
    }
}

fn raises_limit(change: &KeyChange) -> bool {
    // A negative limit means none.
    let limit = |text: Option<&String>| {
        let number: i64 = text?.trim().parse().ok()?;
        Some(u64::try_from(number).unwrap_or(u64::MAX))
    };
    let old = change.before.as_ref().or(change.in_force.as_ref().map(|active| &active.0));
    matches!(change.key.as_str(), "retention.ms" | "retention.bytes")
        && limit(old).zip(limit(change.value.as_ref())).is_some_and(|(old, new)| new > old)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_known_higher_retention_limit_is_a_raise() {
        for (key, old, new, is_raise) in [
            ("retention.ms", Some("5"), Some("6"), true),
            ("retention.bytes", Some("5"), Some("-1"), true),
            ("retention.ms", Some("-1"), Some("6"), false),
            ("retention.ms", Some("5"), None, false),
            ("retention.ms", None, Some("6"), false),
            ("segment.ms", Some("5"), Some("6"), false),
        ] {
            let change = KeyChange {
                key: key.to_owned(),
                value: new.map(str::to_owned),
                before: None,
                in_force: old.map(|limit: &str| (limit.to_owned(), "default".to_owned())),
            };
            assert_eq!(raises_limit(&change), is_raise, "{change:?}");
        }
    }
}
