//! Says when Kafka begins to delete by a lower limit, and which consumer groups are behind.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::format::quantity::short_list;
use crate::plan::loss::{DeletionStart, LossAccount, LowerLimit};
use crate::present::loss::MAX_NAMES;
use crate::present::plan_line::{PlanLine, Tone, line};
use crate::present::text::{bytes, duration, plural};
use crate::terms::Order;

const COMPACTS_SOONER: &str = "The log cleaner removes overwritten records sooner. Each key keeps its newest value.";

/// Says what an applied plan will delete, if no record is past its limits yet.
pub(super) fn result_text(account: &LossAccount) -> &'static str {
    if account.only_compacts_sooner() { COMPACTS_SOONER } else { "Kafka deletes records once they pass the new limit." }
}

/// Of several topics, the lines name the one that Kafka deletes from first.
pub(super) fn lines(account: &LossAccount) -> Vec<PlanLine> {
    let limits = &account.lower_limits;
    let Some(first) = limits.iter().min_by_key(|limit| limit.start) else {
        return Vec::new();
    };
    if account.only_compacts_sooner() {
        return std::iter::once(line("Removes", Tone::Plain, COMPACTS_SOONER)).chain(groups_line(account)).collect();
    }
    let is_common = limits.iter().all(|limit| limit.start == first.start);
    let topic = if is_common { String::new() } else { format!(" from {}", first.topic) };
    let when = line("When", Tone::Warn, format!("Kafka can delete{topic} {}.", start_text(first)));
    std::iter::once(when).chain(groups_line(account)).collect()
}

fn start_text(limit: &LowerLimit) -> String {
    let time = |ms: u64| duration(ms.div_ceil(1000));
    match limit.start {
        DeletionStart::NextCheck => match limit.check_interval_ms {
            Some(ms) => format!("at its next check, within {}", time(ms)),
            None => "at its next retention check".to_owned(),
        },
        DeletionStart::NextCompaction => "the older values of each key at any time".to_owned(),
        DeletionStart::Unknown => "at any retention check: it is unknown when the limit is reached".to_owned(),
        DeletionStart::Later { after_ms, after_bytes } => {
            let by_time = after_ms.map(|ms| format!("in {}, when the oldest record expires", time(ms)));
            let by_size = after_bytes.map(|size| format!("once a partition has grown by {}", bytes(size)));
            by_time.into_iter().chain(by_size).collect::<Vec<_>>().join(", or ")
        }
    }
}

/// Leaves out the groups that the account names for the records that are past the limit already.
fn groups_line(account: &LossAccount) -> Option<PlanLine> {
    let mut lags: BTreeMap<&str, u64> = BTreeMap::new();
    for behind in account.lower_limits.iter().flat_map(|limit| &limit.groups_behind) {
        let lag = lags.entry(&behind.group).or_default();
        *lag = lag.saturating_add(behind.lag);
    }
    for named in account.entries.iter().flat_map(|entry| &entry.groups) {
        lags.remove(named.group.as_str());
    }
    let is_complete = account.lower_limits.iter().all(|limit| limit.groups_complete);
    if lags.is_empty() {
        let text = if is_complete { "No consumer group is behind." } else { "It is unknown which groups are behind." };
        return account.entries.is_empty().then(|| line("Lag", Tone::Plain, text));
    }
    let mut lags = Vec::from_iter(lags);
    lags.order_by_key(|(_, lag)| Reverse(*lag));
    let groups = lags.iter().map(|(group, lag)| format!("{group} ({})", plural(*lag, "record", "records")));
    let others = if is_complete { "" } else { " Other groups are unknown." };
    Some(line("Lag", Tone::Warn, format!("Behind: {}.{others}", short_list(groups, MAX_NAMES))))
}
