//! The text about changes to the running cluster, for the command line and the dashboard. The class of a change is its
//! risk: A loses no data, C deletes valid records, and B is in between, as for a quota on all clients.
//!
//! It describes a plan, its risks and its result, a topic's retention config, and the levels of producer quotas.
//! A plan's `restores` is set if it reverses an earlier plan. A changed key has the topic's own old value in `before`,
//! and the value that was in effect, which may be inherited, in `in_force`. `unasked` and `unread` say why a check
//! failed.

pub(crate) mod freeing;
pub(crate) mod review;

use std::collections::BTreeSet;

use jiff::tz::TimeZone;

use super::account;
use super::balance::{move_text, rate_limit_notes};
use crate::plan::loss::LossAccount;
use crate::plan::{
    AdminAction, AdminChange, AdminMirrors, BrokerResult, Class, KeyChange, ProducerQuotas, QuotaChange, QuotaEnforcer,
    QuotaLevel,
};
use crate::present::admin::freeing::Freeing;
use crate::present::text::{age, bytes, date_time, duration, offset, plural, rate, sentence, topic_list};
use crate::terms::{CommandLine, Timestamp};

pub(crate) use freeing::{next_check_text, wait_text};

/// What a restore of topic settings cannot do.
pub(crate) const NOT_RESTORED: &str = "Records that Kafka has deleted do not come back.";

pub(super) const LOSES_RECORDS: &str = "Class C: valid records are lost.";

/// The command line lists this many groups or mirrored partitions and counts the rest.
const MAX_RISKS: usize = 8;
/// The command line lists this many offset changes or moves and counts the rest.
const MAX_CHANGES: usize = 24;

fn not_checked_texts(reasons: &[String]) -> Vec<String> {
    reasons.iter().map(|why| format!("Not checked: {why}")).collect()
}

/// Lists the mirrors that may not have copied the deleted records.
fn mirror_risks(mirrors: &AdminMirrors) -> Vec<String> {
    [lagging_mirrors(mirrors), not_checked_texts(&mirrors.unread)].concat()
}

/// Describes each MirrorMaker 2 target that may not have copied the records yet which the plan deletes.
fn lagging_mirrors(mirrors: &AdminMirrors) -> Vec<String> {
    let texts = mirrors.below.iter().map(|lagging| {
        let partition = &lagging.partition;
        let copied = lagging.copied.map_or_else(
            || format!("is not known to have any of {partition}"),
            |copied| format!("has {partition} up to offset {}", offset(copied)),
        );
        let last_sync = lagging.last_sync.map(|at| format!("{} UTC", date_time(at, &TimeZone::UTC)));
        format!(
            "cluster {} {copied}, so it may miss {} (last offset sync: {})",
            lagging.mirror,
            plural(lagging.uncopied, "offset", "offsets"),
            last_sync.as_deref().unwrap_or("unknown")
        )
    });
    texts.collect()
}

/// Lists the committed offsets that a failover sets.
fn offset_changes(plan: &AdminChange) -> Vec<String> {
    let AdminAction::GroupPositions(positions) = &plan.act else {
        return Vec::new();
    };
    let changes = positions.changes.iter().map(|change| {
        let before = change.before.as_ref().map_or_else(|| "none".to_owned(), |commit| offset(commit.offset));
        let after = offset(change.to.offset);
        format!("{} in {}: {before} -> {after}", change.group, change.partition)
    });
    changes.collect()
}

pub(crate) fn move_texts(plan: &AdminChange) -> Vec<String> {
    let AdminAction::Balance(planned) = &plan.act else {
        return Vec::new();
    };
    planned.moves.iter().map(|each| move_text(&each.partition, each.bytes, &each.from, &each.to)).collect()
}

/// Returns what else the operator should know before applying a plan.
pub(crate) fn notes(plan: &AdminChange) -> Vec<String> {
    [warnings(plan), deletion_notes(plan)].concat()
}

/// Explains how much and how soon Kafka frees.
fn deletion_notes(plan: &AdminChange) -> Vec<String> {
    let whole_segments = (plan.loss.bytes > Some(0))
        .then_some("Each replica frees at most this size, because Kafka deletes whole segments only.");
    let is_delayed = matches!(&plan.act, AdminAction::TopicConfigs { changes, .. }
        if !plan.deletes_nothing_now() && changes.iter().all(|change| change.key != "file.delete.delay.ms"));
    let delay = is_delayed.then_some(
        "Kafka removes the files 60 s after its retention check or compaction, by default. To skip the wait, also \
         set file.delete.delay.ms=0.",
    );
    whole_segments.into_iter().chain(delay).map(str::to_owned).collect()
}

fn warnings(plan: &AdminChange) -> Vec<String> {
    let recreated = plan
        .made_anew
        .then_some("The topic was deleted and created again. The saved values belong to the earlier topic.");
    let action_warning = match &plan.act {
        AdminAction::ProducerQuota { client_id: None, bytes_per_s: Some(_), .. } => Some(
            "It slows the producers of every topic, on each broker separately. --client-id limits one client only.",
        ),
        AdminAction::ProducerQuota { .. } => Some(
            "The quota applies to each broker separately. The Kafka protocol does not report how much each client writes.",
        ),
        AdminAction::GroupPositions(_) => {
            Some("Stop MirrorMaker 2 first, or its offset sync moves the groups forward again.")
        }
        _ => None,
    };
    let is_restore = plan.restores.is_some() && plan.topic().is_some();
    let fixed_texts = [is_restore.then_some(NOT_RESTORED), recreated, action_warning];
    let fixed_texts = fixed_texts.into_iter().flatten().map(str::to_owned);
    let rate_limit = match &plan.act {
        AdminAction::Balance(planned) => rate_limit_notes(planned),
        _ => Vec::new(),
    };
    plan.notes.iter().cloned().chain(fixed_texts).chain(rate_limit).collect()
}

/// Returns the command that shows which segments the new limits of `plan` delete.
pub(crate) fn what_if_command(plan: &AdminChange) -> Option<CommandLine> {
    let AdminAction::TopicConfigs { topic, changes } = &plan.act else {
        return None;
    };
    let limits: Vec<String> = changes
        .iter()
        .filter(|change| matches!(change.key.as_str(), "retention.ms" | "retention.bytes"))
        .filter_map(|change| Some(format!("{}={}", change.key, change.value.as_ref()?)))
        .collect();
    (!limits.is_empty())
        .then(|| CommandLine::segments().partition(format!("{topic}-0")).what_if(limits.join(",")).build())
}

/// Returns the label of a risk that its class does not describe.
fn risk_label(plan: &AdminChange) -> Option<&'static str> {
    match (plan.class(), &plan.act) {
        (Class::B, AdminAction::ProducerQuota { .. }) => Some("Affects all clients"),
        (Class::B, AdminAction::GroupPositions(_)) => Some("Overwrites offsets"),
        (Class::B, _) => Some("Kafka will delete data"),
        _ => None,
    }
}

/// Returns the command that plans to restore the values that `plan` has replaced, if its kind has one.
pub(crate) fn restore_command(plan: &AdminChange) -> Option<CommandLine> {
    match &plan.act {
        AdminAction::GroupPositions(positions) => {
            Some(CommandLine::mirror_failover().flow(&positions.flow).restore().cluster(&positions.target).build())
        }
        _ => Some(plan.restore_request()?.command_line()),
    }
}

/// Returns the restore command, but only if `plan` has saved the values that it replaced.
pub(crate) fn restore_command_if_saved(plan: &AdminChange) -> Option<CommandLine> {
    if plan.can_be_restored() { restore_command(plan) } else { None }
}

/// Names the brokers that confirm a change when krescue reads it back, and those that do not.
pub(crate) fn read_back_texts(confirming: &[i32], others: &[i32]) -> Vec<String> {
    let brokers = |ids: &[i32]| super::leaders::brokers_text(BTreeSet::from_iter(ids.iter().copied()));
    let confirming = (!confirming.is_empty()).then(|| format!("in effect, read back from {}", brokers(confirming)));
    let others = (!others.is_empty()).then(|| format!("NOT read back from {}", brokers(others)));
    confirming.into_iter().chain(others).collect()
}

/// The kind of a line in the result of an applied plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OutcomeKind {
    Change,
    Done,
    /// The freed space, or the time until it is freed.
    Freed,
    Remains,
    /// The command that restores the old values.
    Restore,
}

/// One phrase that the apply of a plan has reported, such as which brokers confirm the change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ResultLine {
    Done(String),
    NextCheck(String),
}

impl ResultLine {
    pub(crate) fn text(&self) -> &str {
        let (Self::Done(text) | Self::NextCheck(text)) = self;
        text
    }
}

/// Returns the labelled lines of an applied plan's result. `loss` lists the records that it deletes. `freeing` is set
/// while krescue follows the deletion of segments, and has the space that each broker has freed so far.
pub(crate) fn result_lines(
    (plan, loss): (&AdminChange, &LossAccount),
    done: &[ResultLine],
    freeing: Option<(&Freeing, &[BrokerResult])>,
    now: Timestamp,
) -> Vec<(OutcomeKind, &'static str, String)> {
    let mut lines = vec![
        (OutcomeKind::Change, "Changed", plan.description()),
        (OutcomeKind::Change, "Records", account::result_text(loss)),
    ];
    lines.extend(
        account::offline_replica_lines(loss).into_iter().map(|line| (OutcomeKind::Remains, line.label, line.text)),
    );
    // With `freeing`, the "Waiting" line below counts down to the retention check, so drop the fixed `NextCheck` line.
    let is_current = |line: &&ResultLine| freeing.is_none() || !matches!(line, ResultLine::NextCheck(_));
    lines.extend(done.iter().filter(is_current).map(|line| (OutcomeKind::Done, "Done", line.text().to_owned())));
    if let Some((freeing, brokers)) = freeing {
        if freeing.remain_reasons.is_none() {
            let text = wait_text(&freeing.progress, plan.act.cleaner_wait_ms().is_some(), now);
            lines.push((OutcomeKind::Freed, "Waiting", text));
        }
        let freed = brokers.iter().map(freeing::broker_line);
        lines.extend(freed.map(|text| (OutcomeKind::Freed, "Freed", text)));
        lines.extend(
            freeing.remain_reasons.iter().flatten().map(|text| (OutcomeKind::Remains, "Remains", text.clone())),
        );
    }
    if let Some(restore) = restore_command_if_saved(plan) {
        lines.push((OutcomeKind::Restore, "Restore", restore.apply().to_string()));
    }
    lines
}

/// Returns the reminder of a temporary change that is still in effect.
pub(crate) fn reminder_text(plan: &AdminChange, since: Timestamp, now: Timestamp) -> String {
    // A size limit protects the disk, so the reminder suggests keeping it.
    let (verb, command) = match plan.keep_request() {
        Some(keep) if plan.limits_size() => ("keep it", Some(keep.command_line())),
        _ => ("restore", restore_command(plan)),
    };
    let advice = command.map_or_default(|command| format!(" To {verb}: {}", command.apply()));
    format!("Temporary change, set {}: {}.{advice}", age(since, now), readable_description(plan))
}

fn plan_title(plan: &AdminChange) -> String {
    match &plan.act {
        AdminAction::TopicConfigs { topic, .. } if plan.restores.is_some() => {
            format!("Restore the previous config of topic {topic}.")
        }
        AdminAction::TopicConfigs { topic, .. } => format!("Change the config of topic {topic}."),
        AdminAction::DeleteRecords { partition, before, .. } => {
            format!("Delete the records of {partition} before offset {}.", offset(*before))
        }
        AdminAction::ProducerQuota { client_id, bytes_per_s, .. } => {
            let clients = client_id
                .as_ref()
                .map_or_else(|| "each client without its own quota".to_owned(), |id| format!("client {id}"));
            match bytes_per_s {
                Some(limit) => format!("Limit {clients} to writing {}.", rate(*limit)),
                None => format!("Remove the producer quota of {clients}."),
            }
        }
        _ => sentence(&plan.description()),
    }
}

/// Returns the values that a plan changes, with their current and their new value.
pub(crate) fn changed_values(plan: &AdminChange) -> Vec<String> {
    match &plan.act {
        AdminAction::TopicConfigs { changes, .. } => changes.iter().map(key_change_text).collect(),
        AdminAction::DeleteRecords { before, log_start, .. } => {
            vec![format!("log start offset: {} → {}", offset(*log_start), offset(*before.max(log_start)))]
        }
        AdminAction::ProducerQuota { bytes_per_s, before, .. } => {
            vec![format!("producer_byte_rate: {} → {}", quota_text(*before), quota_text(*bytes_per_s))]
        }
        _ => Vec::new(),
    }
}

/// Describes the change as `KEY: OLD → NEW` for a topic config, without the topic, because the title names that.
pub(crate) fn change_text(plan: &AdminChange) -> String {
    let AdminAction::TopicConfigs { changes, .. } = &plan.act else {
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
pub(crate) fn readable_description(plan: &AdminChange) -> String {
    match &plan.act {
        AdminAction::TopicConfigs { topic, .. } => format!("topic {topic}, {}", change_text(plan)),
        _ => plan.description(),
    }
}

fn key_change_text(change: &KeyChange) -> String {
    let key = &change.key;
    let text = |value: &str| value_text(key, value);
    let old = match (&change.before, &change.in_force) {
        (Some(value), _) => text(value),
        (None, Some((value, _))) => format!("{}, inherited", text(value)),
        (None, None) => "unknown".to_owned(),
    };
    let new = change.value.as_deref().map_or_else(|| "the broker's default".to_owned(), text);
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
fn readable_value(key: &str, value: &str) -> Option<String> {
    const DAY_MS: u64 = 86_400_000;
    let (name, unit) = key.rsplit_once('.')?;
    let Ok(number) = u64::try_from(value.trim().parse::<i64>().ok()?) else {
        // A negative value means "unlimited" only for `retention.ms` and `retention.bytes`.
        return (name == "retention").then(|| "unlimited".to_owned());
    };
    match unit {
        _ if number == i64::MAX.unsigned_abs() => Some("unlimited".to_owned()),
        "ms" if number > 0 && number.is_multiple_of(DAY_MS) => Some(plural(number / DAY_MS, "day", "days")),
        "ms" if number >= 1000 => Some(duration(number / 1000)),
        "bytes" if number >= 1024 => Some(bytes(number)),
        _ => None,
    }
}

/// Returns the risks and the notes of a plan, each with a label. Long lists are cut short.
fn risks_and_notes(plan: &AdminChange) -> Vec<(&'static str, String)> {
    let mut rows = Vec::new();
    for (label, mut texts, limit) in [
        ("Groups", not_checked_texts(&plan.groups_unasked), MAX_RISKS),
        ("Mirror", lagging_mirrors(&plan.mirrors), MAX_RISKS),
        ("Mirror", not_checked_texts(&plan.mirrors.unread), usize::MAX),
        ("Offset", offset_changes(plan), MAX_CHANGES),
        ("Move", move_texts(plan), MAX_CHANGES),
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
pub(crate) fn kafka_instructions(plan: &AdminChange, options: &str) -> (String, Option<String>) {
    let AdminAction::MoveReplica { partition, broker, to, .. } = &plan.act else {
        return (plan.kafka_command(options), None);
    };
    let input = format!(
        "First write move.json with topic {}, partition {} and its current replicas. In \"log_dirs\", \
         give \"{to}\" for broker {broker} and \"any\" for each other replica.",
        partition.topic, partition.partition
    );
    (AdminChange::kafka_move_command(options), Some(input))
}

pub(crate) struct TopicConfigValue {
    pub(crate) key: &'static str,
    pub(crate) value: String,
    /// Where the value is set, spelled as in the JSON output.
    pub(crate) source: &'static str,
    /// Where the value is set, spelled for a table.
    pub(crate) source_label: &'static str,
}

/// Returns in one sentence how much a topic retains.
pub(crate) fn retention_summary(topic: &str, configs: &[TopicConfigValue]) -> String {
    let value = |key: &str| configs.iter().find(|config| config.key == key).map(|config| config.value.as_str());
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

pub(crate) fn quota_text(bytes_per_s: Option<u64>) -> String {
    bytes_per_s.map_or_else(|| "not set".to_owned(), rate)
}

fn quota_level_text(level: &QuotaLevel) -> String {
    let parts = level.entity().into_iter().map(|(kind, name)| match name {
        Some(name) => format!("{kind} {}", name.escape_debug()),
        None => format!("the default {kind}"),
    });
    parts.collect::<Vec<_>>().join(" with ")
}

fn quota_change_text(change: &QuotaChange) -> String {
    let [old, new] = [change.before, change.bytes_per_s].map(quota_text);
    format!("the quota of {}: {old} → {new}", quota_level_text(&change.level))
}

pub(crate) fn quota_change_note(change: &QuotaChange) -> String {
    let shared = if change.level.is_shared() { " All clients of one user share that rate." } else { "" };
    format!("A user quota overrides a client id's, so the plan also changes {}.{shared}", quota_change_text(change))
}

/// Names the quotas that give some of these producers another rate than `limit`, the highest first.
pub(crate) fn other_quotas_text(
    quotas: &ProducerQuotas,
    client_id: Option<&str>,
    limit: Option<u64>,
) -> Option<String> {
    let others = quotas.effective_quotas(client_id).into_iter().filter(|(_, other)| Some(*other) != limit);
    let others: BTreeSet<_> = others.map(|(level, other)| (other, level)).collect();
    let names: Vec<_> =
        others.iter().rev().map(|(other, level)| format!("{} ({})", quota_level_text(level), rate(*other))).collect();
    let verb = if limit.is_some() { "overrides it for" } else { "still limits" };
    (!names.is_empty()).then(|| format!("another quota {verb} {}", topic_list(names.iter().map(String::as_str))))
}

/// Says that a quota may have no effect, unless Kafka itself is known to enforce it.
pub(crate) fn quota_doubt_text(enforcer: &QuotaEnforcer) -> Option<String> {
    match enforcer {
        QuotaEnforcer::Kafka => None,
        QuotaEnforcer::Plugin { broker, class } => {
            Some(format!("broker {broker} has the quota plug-in {}, which may ignore it", class.escape_debug()))
        }
        QuotaEnforcer::Unknown => Some("it is unknown whether a quota plug-in of the brokers ignores it".to_owned()),
    }
}

/// Returns the result of a change to a producer quota. `quotas` are those afterwards, if they could be read.
pub(crate) fn quota_result_text(
    quotas: Option<&ProducerQuotas>,
    enforcer: &QuotaEnforcer,
    client_id: Option<&str>,
    limit: Option<u64>,
) -> String {
    let others = match quotas {
        Some(quotas) => other_quotas_text(quotas, client_id, limit),
        None => Some("it is unknown whether another quota applies".to_owned()),
    };
    let enforcer_doubt = if limit.is_some() { quota_doubt_text(enforcer) } else { None };
    let doubts: Vec<String> = enforcer_doubt.into_iter().chain(others).collect();
    match limit {
        Some(_) if doubts.is_empty() => "the brokers now enforce the quota".to_owned(),
        Some(_) => format!("the quota is set, but {}", doubts.join(", and ")),
        None if doubts.is_empty() => "the quota is removed".to_owned(),
        None => format!("the quota is removed, but {}", doubts.join(", and ")),
    }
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
