//! The state of the whole cluster in one line, for commands and recordings.

use super::ids;
use crate::observe::cluster::{HiddenTopics, Quorum};
use crate::present::metadata::features;
use crate::present::replicas::facts::{ClusterFacts, ClusterTotals, ReplicaForecast};
use crate::present::text::{count, duration, plural};

pub(crate) const HIDDEN_TOPICS_REMEDY: &str =
    "Use a login with Describe on the cluster and all topics: --command-config FILE.";

/// Returns the state of a cluster in which ACLs may hide topics, in one line.
pub(crate) fn state_with_hidden(facts: &ClusterFacts, hidden: &HiddenTopics) -> String {
    let mut brokers = plural(facts.brokers.len() as u64, "broker", "brokers");
    let failed = facts.brokers.iter().filter(|(_, error)| error.is_some());
    if let silent @ 1.. = failed.count() as u64 {
        let silent = plural(silent, "does not answer", "do not answer");
        brokers = format!("{brokers} ({silent})");
    }
    let sums = facts.sums();
    let hidden = hidden_text(hidden);
    let has_problems = sums.out_of_sync + sums.under_min_isr + sums.without_leader + sums.only_here > 0;
    let state = (has_problems || hidden.is_none()).then(|| state_text(&sums));
    let truncation = truncation_summary(facts.forecasts.values());
    let parts = [Some(brokers), hidden, state, truncation];
    parts.into_iter().flatten().collect::<Vec<_>>().join("; ")
}

/// Describes the topics that ACLs hide, or returns `None` if there are none.
pub(crate) fn hidden_text(hidden: &HiddenTopics) -> Option<String> {
    hidden_cause(hidden).map(|cause| format!("UNKNOWN: {cause}"))
}

/// Returns [`hidden_text`] without its label.
pub(super) fn hidden_cause(hidden: &HiddenTopics) -> Option<String> {
    let Some(first) = hidden.topics.first() else {
        let text = "ACLs may hide topics from this client";
        return hidden.may_be_more.then(|| text.to_owned());
    };
    let at_least = if hidden.may_be_more { "at least " } else { "" };
    let others = match hidden.topics.len() - 1 {
        0 => String::new(),
        count => format!(" and {}", plural(count as u64, "other topic", "other topics")),
    };
    Some(format!(
        "ACLs hide {at_least}{} ({}{others})",
        plural(hidden.partitions, "partition", "partitions"),
        first.escape_debug()
    ))
}

/// Returns the active controller, the voters that stopped fetching, and how many more may fail.
pub(crate) fn quorum(quorum: &Quorum) -> String {
    let voters: Vec<i32> = quorum.voters.iter().map(|voter| voter.id).collect();
    let mut text = format!("Quorum: controller {} (epoch {}), voters {}.", quorum.leader, quorum.epoch, ids(&voters));
    let (Some(current), Some(may_fail)) = (quorum.current_voters(), quorum.may_fail()) else {
        return text;
    };
    let missing = voters.into_iter().filter(|id| !current.contains(id));
    match missing.collect::<Vec<_>>().as_slice() {
        [] => {}
        [id] => text = format!("{text} Voter {id} is not fetching."),
        several => text = format!("{text} Voters {} are not fetching.", ids(several)),
    }
    match may_fail {
        0 => format!("{text} If one more fails, no controller can be elected."),
        more => format!("{text} {} may fail.", plural(more as u64, "voter", "voters")),
    }
}

pub(crate) fn features_text(facts: &ClusterFacts) -> Option<String> {
    (!facts.features.is_empty()).then(|| format!("Features: {}.", features(&facts.features)))
}

/// Returns what this host's replicas will truncate in total, or `None` if they truncate nothing.
pub(crate) fn truncation_summary<'a>(forecasts: impl Iterator<Item = &'a ReplicaForecast>) -> Option<String> {
    let mut records = 0_u64;
    let mut committed = 0_u64;
    for replica in forecasts {
        records = records.saturating_add(replica.forecast.unexpired_records());
        committed = committed.saturating_add(replica.forecast.acknowledged);
    }
    let loss = match committed {
        0 => "None is known to be committed, but writes with acks=1 among them are lost.".to_owned(),
        some => format!("This is data loss: {} committed.", plural(some, "record was", "records were")),
    };
    (records > 0).then(|| format!("{} {loss}", truncation_text(records)))
}

pub(crate) fn truncation_text(records: u64) -> String {
    let records = plural(records, "record", "records");
    format!("At startup this broker will truncate {records} that its leaders lack.")
}

/// Returns the problems of the cluster's replicas as a phrase.
pub(crate) fn state_text(sums: &ClusterTotals) -> String {
    let partitions = |number| plural(number, "partition", "partitions");
    let mut parts = Vec::new();
    if sums.without_leader > 0 {
        parts.push(format!("{} without a leader", partitions(sums.without_leader)));
    }
    if sums.out_of_sync > 0 {
        let left = sums.in_sync_in.map(|seconds| format!(" (~{} left)", duration(seconds)));
        let replicas = plural(sums.out_of_sync, "replica", "replicas");
        parts.push(format!("{replicas} not in sync{}", left.unwrap_or_default()));
    }
    if sums.under_min_isr > 0 {
        parts.push(format!("{} below min ISR", count(sums.under_min_isr)));
    }
    if sums.only_here > 0 {
        parts.push(format!("{} in sync only on this broker", partitions(sums.only_here)));
    }
    if parts.is_empty() {
        return format!("{}, all in sync", partitions(sums.partitions));
    }
    parts.join(", ")
}
