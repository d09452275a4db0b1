//! The parts of a command's output about a change to the running cluster, or about a topic's retention config.

use super::{MAX_OFFSET_CHANGES, MAX_RISKS, mirrors_below, notes, offset_changes, unchecked_groups, unchecked_mirrors};
use crate::plan::{KeyChange, LiveAction, LivePlan};
use crate::present::text::{bytes, duration, offset, plural, rate, sentence};

/// Returns what a plan does, as one sentence.
pub(super) fn plan_title(plan: &LivePlan) -> String {
    match &plan.act {
        LiveAction::TopicConfigs { topic, .. } if plan.restores.is_some() => {
            format!("Restore the previous config of topic {topic}.")
        }
        LiveAction::TopicConfigs { topic, .. } => format!("Change the config of topic {topic}."),
        LiveAction::DeleteRecords { partition, before, .. } => {
            format!("Delete the records of {partition} before offset {}.", offset(*before))
        }
        LiveAction::ProducerQuota { client_id, bytes_per_s, .. } => {
            let clients = client_id
                .as_ref()
                .map_or_else(|| "each client without its own quota".to_owned(), |id| format!("client {id}"));
            match bytes_per_s {
                Some(limit) => format!("Limit {clients} to writing {}.", rate(*limit)),
                None => format!("Remove the producer quota of {clients}."),
            }
        }
        LiveAction::MoveReplica { .. }
        | LiveAction::Cordon { .. }
        | LiveAction::AbortTransaction(_)
        | LiveAction::Balance(_)
        | LiveAction::GroupPositions(_) => sentence(&plan.description()),
    }
}

/// Returns the values that a plan changes, with their current and their new value.
pub(crate) fn changed_values(plan: &LivePlan) -> Vec<String> {
    match &plan.act {
        LiveAction::TopicConfigs { changes, .. } => changes.iter().map(config_change).collect(),
        LiveAction::DeleteRecords { before, log_start, .. } => {
            let old = offset(*log_start);
            let new = offset(*before.max(log_start));
            vec![format!("log start offset: {old} → {new}")]
        }
        LiveAction::ProducerQuota { bytes_per_s, before, .. } => {
            let [old, new] = [*before, *bytes_per_s].map(|limit| limit.map_or_else(|| "not set".to_owned(), rate));
            vec![format!("producer_byte_rate: {old} → {new}")]
        }
        LiveAction::MoveReplica { .. }
        | LiveAction::Cordon { .. }
        | LiveAction::AbortTransaction(_)
        | LiveAction::Balance(_)
        | LiveAction::GroupPositions(_) => Vec::new(),
    }
}

/// Describes the change. That of a config leaves out the topic, which the title names.
pub(crate) fn change_text(plan: &LivePlan) -> String {
    let LiveAction::TopicConfigs { changes, .. } = &plan.act else {
        return plan.description();
    };
    let each = changes.iter().map(|change| {
        let key = &change.key;
        let text = |value: Option<&String>, absent: &str| match value {
            Some(value) => readable_value(key, value).unwrap_or_else(|| value.clone()),
            None => absent.to_owned(),
        };
        let inherited = change.in_force.as_ref().map(|(value, _)| value);
        let old = text(change.before.as_ref().or(inherited), "unknown");
        let new = text(change.value.as_ref(), "the broker's default");
        format!("{key}: {old} → {new}")
    });
    each.collect::<Vec<_>>().join(", ")
}

/// Describes the change and its topic, with times and sizes in readable units.
pub(crate) fn readable_description(plan: &LivePlan) -> String {
    match &plan.act {
        LiveAction::TopicConfigs { topic, .. } => format!("topic {topic}, {}", change_text(plan)),
        _ => plan.description(),
    }
}

fn config_change(change: &KeyChange) -> String {
    let key = &change.key;
    let text = |value: &str| value_text(key, value);
    let old = match (&change.before, &change.in_force) {
        (Some(value), _) => text(value),
        (None, Some((value, _))) => format!("{}, inherited", text(value)),
        (None, None) => "unknown".to_owned(),
    };
    let new = change.value.as_deref();
    let new = new.map_or_else(|| "the broker's default".to_owned(), text);
    format!("{key}: {old} → {new}")
}

/// Returns a config's exact value, followed by its readable form if it has one.
pub(crate) fn value_text(key: &str, value: &str) -> String {
    readable_value(key, value).map_or_else(|| value.to_owned(), |readable| format!("{value} ({readable})"))
}

/// Returns the note about the value that applies once the topic's own is removed.
pub(crate) fn inherited_text(key: &str, value: &str) -> String {
    format!("the topic inherits {key}={} from the brokers", value_text(key, value))
}

/// Returns a time or size config in readable units, or `None` if the key has no unit or the number is readable already.
pub(crate) fn readable_value(key: &str, value: &str) -> Option<String> {
    let (name, unit) = key.rsplit_once('.')?;
    let Ok(number) = u64::try_from(value.trim().parse::<i64>().ok()?) else {
        return (name == "retention").then(|| "unlimited".to_owned());
    };
    match unit {
        _ if number == i64::MAX.unsigned_abs() => Some("unlimited".to_owned()),
        "ms" if number > 0 && number.is_multiple_of(86_400_000) => Some(plural(number / 86_400_000, "day", "days")),
        "ms" if number >= 1000 => Some(duration(number / 1000)),
        "bytes" if number >= 1024 => Some(bytes(number)),
        _ => None,
    }
}

/// Returns the risks and the notes of a plan, each with a label. Long lists are cut short.
pub(crate) fn plan_effects(plan: &LivePlan) -> Vec<(&'static str, String)> {
    let mut rows = Vec::new();
    for (label, mut texts, limit) in [
        ("Groups", unchecked_groups(plan), MAX_RISKS),
        ("Mirror", mirrors_below(&plan.mirrors), MAX_RISKS),
        ("Mirror", unchecked_mirrors(&plan.mirrors), usize::MAX),
        ("Offset", offset_changes(plan), MAX_OFFSET_CHANGES),
        ("Move", super::moves(plan), MAX_OFFSET_CHANGES),
        ("Note", notes(plan), usize::MAX),
    ] {
        if texts.len() > limit {
            let more = texts.len() - limit;
            texts.truncate(limit);
            texts.push(format!("and {more} more (--json lists all)"));
        }
        rows.extend(texts.into_iter().map(|text| (label, text)));
    }
    rows
}

/// Returns the command for Kafka's own tools, and how to write its input file if it needs one.
pub(crate) fn kafka_instructions(plan: &LivePlan, options: &str) -> (String, Option<String>) {
    let LiveAction::MoveReplica { partition, broker, to, .. } = &plan.act else {
        return (plan.kafka_command(options), None);
    };
    let input = format!(
        "First write move.json with topic {}, partition {} and its current replicas. In \"log_dirs\", \
         give \"{to}\" for broker {broker} and \"any\" for each other replica.",
        partition.topic, partition.partition
    );
    (LivePlan::kafka_move_command(options), Some(input))
}

/// A topic config that is in effect.
pub(crate) struct TopicConfigValue {
    pub(crate) key: &'static str,
    pub(crate) value: String,
    /// Where the value is set, spelled as in the JSON output.
    pub(crate) source: &'static str,
    /// The same for a table.
    pub(crate) source_label: &'static str,
}

/// Returns in one sentence how much a topic retains.
pub(crate) fn retention_summary(topic: &str, configs: &[TopicConfigValue]) -> String {
    let value = |key: &str| {
        let config = configs.iter().find(|config| config.key == key);
        config.map(|config| config.value.as_str())
    };
    let Some(policy) = value("cleanup.policy") else {
        return format!("The retention of topic {topic} is unknown: no cleanup.policy was reported.");
    };
    if !policy.split(',').any(|word| word.trim() == "delete") {
        return format!("Retention does not apply to topic {topic}: cleanup.policy is \"{policy}\".");
    }
    let limit = |key: &str, kind: &str, unit: &str, scope: &str| match value(key) {
        None => format!("an unknown {kind} limit"),
        Some(value) if value.starts_with('-') => format!("no {kind} limit"),
        Some(value) => {
            let amount = readable_value(key, value).unwrap_or_else(|| format!("{value} {unit}"));
            format!("a {kind} limit of {amount}{scope}")
        }
    };
    format!(
        "Topic {topic} has {} and {}.",
        limit("retention.ms", "time", "ms", ""),
        limit("retention.bytes", "size", "B", " per partition")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn summary(pairs: &[(&'static str, &str)]) -> String {
        let config = |(key, value): &(&'static str, &str)| TopicConfigValue {
            key,
            value: (*value).to_owned(),
            source: "topic",
            source_label: "topic",
        };
        retention_summary("t", &pairs.iter().map(config).collect::<Vec<_>>())
    }

    #[test]
    fn a_missing_limit_is_unknown_and_not_unlimited() {
        assert_eq!(
            summary(&[("cleanup.policy", "compact,delete"), ("retention.ms", "-1")]),
            "Topic t has no time limit and an unknown size limit."
        );
    }

    #[test]
    fn a_compacted_topic_shows_no_limits() {
        let text = summary(&[("cleanup.policy", "compact"), ("retention.ms", "5")]);
        assert!(!text.contains("limit"), "{text}");
    }

    #[test]
    fn only_a_negative_retention_limit_means_unlimited() {
        let unlimited = readable_value("retention.ms", "-1");
        assert_eq!(unlimited.as_deref(), Some("unlimited"));
        // -2 means "the same as retention.ms".
        assert_eq!(readable_value("local.retention.ms", "-2"), None);
        assert_eq!(readable_value("min.insync.replicas", "2000"), None);
    }
}
