//! The text about the levels of producer quotas.

use crate::plan::{ProducerQuotas, QuotaChange, QuotaEnforcer, QuotaLevel};
use crate::present::text::{rate, topic_list};

fn level_text(level: &QuotaLevel) -> String {
    let parts = level.entity().into_iter().map(|(kind, name)| match name {
        Some(name) => format!("{kind} {}", name.escape_debug()),
        None => format!("the default {kind}"),
    });
    parts.collect::<Vec<_>>().join(" with ")
}

pub(super) fn change_text(change: &QuotaChange) -> String {
    let [old, new] = [change.before, change.bytes_per_s].map(|limit| limit.map_or_else(|| "not set".to_owned(), rate));
    format!("the quota of {}: {old} → {new}", level_text(&change.level))
}

pub(crate) fn change_note(change: &QuotaChange) -> String {
    let shared = if change.level.is_shared() { " All clients of one user share that rate." } else { "" };
    format!("A user quota overrides a client id's, so the plan also changes {}.{shared}", change_text(change))
}

/// Names the quotas that give some of these producers another rate than `limit`, the highest first.
pub(crate) fn others_text(quotas: &ProducerQuotas, client_id: Option<&str>, limit: Option<u64>) -> Option<String> {
    let others = quotas.applying(client_id).into_iter().filter(|quota| Some(quota.1) != limit);
    let others: std::collections::BTreeSet<_> = others.map(|(level, other)| (other, level)).collect();
    let names: Vec<_> =
        others.iter().rev().map(|quota| format!("{} ({})", level_text(quota.1), rate(quota.0))).collect();
    let verb = if limit.is_some() { "overrides it for" } else { "still limits" };
    (!names.is_empty()).then(|| format!("another quota {verb} {}", topic_list(names.iter().map(String::as_str))))
}

/// Says that a quota may have no effect, unless Kafka itself is known to enforce it.
pub(crate) fn doubt_text(enforcer: &QuotaEnforcer) -> Option<String> {
    match enforcer {
        QuotaEnforcer::Kafka => None,
        QuotaEnforcer::Plugin { broker, class } => {
            Some(format!("broker {broker} has the quota plug-in {}, which may ignore it", class.escape_debug()))
        }
        QuotaEnforcer::Unknown => Some("it is unknown whether a quota plug-in of the brokers ignores it".to_owned()),
    }
}

/// Returns the result of a change. `quotas` are those afterwards, if they could be read.
pub(crate) fn result_text(
    quotas: Option<&ProducerQuotas>,
    enforcer: &QuotaEnforcer,
    client_id: Option<&str>,
    limit: Option<u64>,
) -> String {
    let others = match quotas {
        Some(quotas) => others_text(quotas, client_id, limit),
        None => Some("it is unknown whether another quota applies".to_owned()),
    };
    let doubts: Vec<String> = limit.and(doubt_text(enforcer)).into_iter().chain(others).collect();
    match (limit, doubts.is_empty()) {
        (Some(_), true) => "the brokers now enforce the quota".to_owned(),
        (Some(_), false) => format!("the quota is set, but {}", doubts.join(", and ")),
        (None, true) => "the quota is removed".to_owned(),
        (None, false) => format!("the quota is removed, but {}", doubts.join(", and ")),
    }
}
