//! Finds the producer quota that applies to a client, so that krescue can tell whether a new quota would take effect.
//!
//! A *level* is whom a quota is set for: a user, a client id or both, each by name or as the default. Kafka takes the
//! most specific level that has a quota, even if a less specific one is lower.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::AdminAction;
use crate::format::metadata_record::QuotaEntity;

const USER: &str = "user";
const CLIENT_ID: &str = "client-id";

/// Whom a quota is for. The keys are `user`, `client-id` or both. Each value is a name, or `None` for the default.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct QuotaLevel(BTreeMap<String, Option<String>>);

impl QuotaLevel {
    fn new<'a>(parts: impl IntoIterator<Item = (&'a str, Option<&'a str>)>) -> Self {
        Self(parts.into_iter().map(|(kind, name)| (kind.to_owned(), name.map(str::to_owned))).collect())
    }

    pub(crate) fn of_client(client_id: Option<&str>) -> Self {
        Self::new([(CLIENT_ID, client_id)])
    }

    /// Returns the level in the form of the admin protocol, with the user before the client id.
    pub(crate) fn entity(&self) -> QuotaEntity {
        self.0.clone().into_iter().rev().collect()
    }

    /// Checks whether all clients of a user draw on one rate.
    pub(crate) fn is_shared(&self) -> bool {
        !self.0.contains_key(CLIENT_ID)
    }

    fn name(&self, kind: &str) -> Option<&str> {
        self.0.get(kind)?.as_deref()
    }

    /// Returns the command with which Kafka's own tools set or remove the quota of this level.
    pub(super) fn kafka_command(&self, options: &str, bytes_per_s: Option<u64>) -> String {
        let parts = self.entity().into_iter().map(|(kind, name)| {
            let name = name.map(|name| crate::terms::shell::quote_option("--entity-name", name));
            let kind = if kind == USER { "users" } else { "clients" };
            format!("--entity-type {kind} {}", name.as_deref().unwrap_or("--entity-default"))
        });
        let change = match bytes_per_s {
            Some(rate) => format!("--add-config producer_byte_rate={rate}"),
            None => "--delete-config producer_byte_rate".to_owned(),
        };
        format!("kafka-configs.sh {options} --alter {} {change}", parts.collect::<Vec<_>>().join(" "))
    }
}

/// The change of one level. `None` means that the level has no quota.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct QuotaChange {
    pub(crate) level: QuotaLevel,
    pub(crate) bytes_per_s: Option<u64>,
    pub(crate) before: Option<u64>,
}

/// The setting that names a broker's quota plug-in.
pub(crate) const QUOTA_PLUGIN: &str = "client.quota.callback.class";

/// What decides the rate of a client. A plug-in receives Kafka's quotas, and is free to ignore them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum QuotaEnforcer {
    Kafka,
    Plugin {
        broker: i32,
        class: String,
    },
    /// No broker has reported its settings.
    Unknown,
}

/// All producer quotas of a cluster, in bytes per second on each broker.
#[derive(Debug, Clone)]
pub(crate) struct ProducerQuotas(BTreeMap<QuotaLevel, u64>);

impl ProducerQuotas {
    pub(crate) fn new(all: impl IntoIterator<Item = (QuotaEntity, u64)>) -> Self {
        Self(all.into_iter().map(|(entity, rate)| (QuotaLevel(entity.into_iter().collect()), rate)).collect())
    }

    pub(crate) fn get(&self, level: &QuotaLevel) -> Option<u64> {
        self.0.get(level).copied()
    }

    pub(crate) fn set(&mut self, level: QuotaLevel, rate: Option<u64>) {
        match rate {
            Some(rate) => self.0.insert(level, rate),
            None => self.0.remove(&level),
        };
    }

    /// Makes the change of `act`, and those of the `others` levels.
    pub(crate) fn apply(&mut self, act: &AdminAction, others: &[QuotaChange]) {
        if let AdminAction::ProducerQuota { client_id, bytes_per_s, .. } = act {
            self.set(QuotaLevel::of_client(client_id.as_deref()), *bytes_per_s);
        }
        for change in others {
            self.set(change.level.clone(), change.bytes_per_s);
        }
    }

    /// Returns the quota that applies to a producer, in the order of Kafka's `ClientQuotaManager`. `None` stands for a
    /// user or client id that has no quota of its own.
    pub(crate) fn effective_quota(&self, user: Option<&str>, client_id: Option<&str>) -> Option<(&QuotaLevel, u64)> {
        let users = [Some((USER, user)), Some((USER, None)), None];
        let clients = [Some((CLIENT_ID, client_id)), Some((CLIENT_ID, None)), None];
        let mut levels =
            users.into_iter().flat_map(|user| clients.map(|client| QuotaLevel::new(user.into_iter().chain(client))));
        levels.find_map(|level| self.0.get_key_value(&level)).map(|(level, rate)| (level, *rate))
    }

    /// Returns every quota that applies to some producer with `client_id`. With `None`, any client id counts.
    pub(crate) fn effective_quotas(&self, client_id: Option<&str>) -> Vec<(&QuotaLevel, u64)> {
        let quotas = self.0.iter().map(|(level, rate)| (level, *rate));
        let winner_at =
            |level: &QuotaLevel| self.effective_quota(level.name(USER), client_id.or(level.name(CLIENT_ID)));
        quotas.filter(|&(level, rate)| winner_at(level) == Some((level, rate))).collect()
    }

    /// Returns the highest rate at which any producer may write, or `None` if some have no limit.
    pub(crate) fn ceiling(&self) -> Option<u64> {
        self.effective_quota(None, None)?;
        self.effective_quotas(None).into_iter().map(|(_, rate)| rate).max()
    }

    /// Checks whether setting a low default quota would slow every producer. That is so if the default is missing or
    /// high, and all other quotas in effect are low.
    ///
    /// Kafka does not report who writes, so a producer with a high quota of its own may be the one that floods.
    pub(crate) fn lacks_only_a_default(&self, is_low: impl Fn(u64) -> bool) -> bool {
        let default = self.effective_quota(None, None);
        default.is_none_or(|(_, rate)| !is_low(rate))
            && self
                .effective_quotas(None)
                .into_iter()
                .all(|(level, rate)| Some((level, rate)) == default || is_low(rate))
    }

    /// Returns the level that must be set too for `client_id` to be limited to `rate`. Kafka prefers a default quota
    /// for users to any quota for a client id alone, so a higher one would override the new quota.
    pub(crate) fn level_to_lower(&self, client_id: Option<&str>, rate: u64) -> Option<QuotaLevel> {
        let (level, current_rate) = self.effective_quota(None, client_id)?;
        if !level.0.contains_key(USER) || current_rate <= rate {
            return None;
        }
        // Lowering the default itself would slow the other clients too.
        Some(client_id.map_or_else(|| level.clone(), |id| QuotaLevel::new([(USER, None), (CLIENT_ID, Some(id))])))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_default_is_due_only_if_it_reaches_every_fast_producer() {
        for (levels, is_due) in [
            (vec![], true),
            (vec![(CLIENT_ID, None, 1)], false),
            (vec![(CLIENT_ID, None, 1), (USER, None, 9)], true),
            (vec![(CLIENT_ID, Some("c"), 9), (USER, None, 9)], true),
            (vec![(USER, None, 1)], false),
            (vec![(USER, Some("u"), 9)], false),
            (vec![(USER, Some("u"), 1)], true),
        ] {
            let quotas =
                ProducerQuotas(levels.iter().map(|level| (QuotaLevel::new([(level.0, level.1)]), level.2)).collect());
            assert_eq!(quotas.lacks_only_a_default(|rate| rate < 5), is_due, "{levels:?}");
        }
    }

    #[test]
    fn the_eight_levels_win_in_the_order_of_kafkas_manual() {
        let user = (USER, Some("u"));
        let client = (CLIENT_ID, Some("c"));
        let users = (USER, None);
        let clients = (CLIENT_ID, None);
        let order = [
            vec![user, client],
            vec![user, clients],
            vec![user],
            vec![users, client],
            vec![users, clients],
            vec![users],
            vec![client],
            vec![clients],
        ]
        .map(QuotaLevel::new);
        let mut quotas = ProducerQuotas(order.iter().cloned().zip(1..).collect());
        for ((level, rate), ceiling) in order.into_iter().zip(1..).zip([5, 5, 5, 5, 5, 6, 8, 8]) {
            assert_eq!(quotas.effective_quota(Some("u"), Some("c")), Some((&level, rate)));
            assert_eq!(quotas.ceiling(), Some(ceiling));
            quotas.set(level, None);
        }
        assert_eq!(quotas.ceiling(), None);
    }
}
