//! A plan that makes several changes with one confirmation and one undo: of several topics, partitions or quota levels.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::plan::kafka_delete_command;
use super::{AdminRequest, LiveAction, LivePlan, QuotaChange, RecordsTo};
use crate::plan::{Class, sha256};
use crate::terms::command_line::Builder;
use crate::terms::command_line::grammar::Retention;
use crate::terms::{CommandLine, Offset, TopicPartition, shell};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CombinedPlan {
    /// The change of each topic, or the one change of a client id's quota. Each is saved like a plan of its own.
    /// Or the deletion of records in each partition.
    pub(crate) parts: Vec<LivePlan>,
    /// The changes of the levels that would override that quota.
    pub(crate) quotas: Vec<QuotaChange>,
    /// The topics of a restore that have nothing to restore, or the partitions of a deletion that have no leader.
    pub(crate) skipped: Vec<String>,
}

/// What is saved with each part, so that all are restored together.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Combination {
    /// The hash of the combined plan.
    pub(crate) plan: String,
    pub(crate) topics: Vec<String>,
    pub(crate) quotas: Vec<QuotaChange>,
}

impl CombinedPlan {
    pub(crate) fn hash(&self) -> String {
        // The plan holds only strings and numbers, so serialization cannot fail.
        sha256(&serde_json::to_vec(self).unwrap_or_default())
    }

    pub(crate) fn class(&self) -> Class {
        self.parts.iter().map(LivePlan::class).max().unwrap_or(Class::A)
    }

    pub(crate) fn topics(&self) -> Vec<String> {
        self.parts.iter().filter_map(LivePlan::topic).map(str::to_owned).collect()
    }

    /// Returns the only part of a plan for quotas.
    pub(crate) fn quota(&self) -> Option<&LivePlan> {
        self.parts.first().filter(|part| part.topic().is_none())
    }

    /// Checks whether the parts delete records from partitions.
    pub(crate) fn deletes_records(&self) -> bool {
        self.parts.first().is_some_and(|part| matches!(part.act, LiveAction::DeleteRecords { .. }))
    }

    /// Returns the first offset that is kept in each partition that loses records.
    pub(crate) fn cuts(&self) -> BTreeMap<TopicPartition, Offset> {
        let cuts = self.parts.iter().filter_map(|part| match &part.act {
            LiveAction::DeleteRecords { partition, before, .. } if !part.changes_nothing() => {
                Some((partition.clone(), *before))
            }
            _ => None,
        });
        cuts.collect()
    }

    pub(super) fn meets(&self, requests: &[AdminRequest]) -> bool {
        if self.deletes_records() {
            let is_planned = |request: &AdminRequest| {
                let is_skipped = request.deletion_parts().is_some_and(|(name, _)| self.skipped.contains(&name));
                is_skipped || self.parts.iter().any(|part| request.is_met_by(part))
            };
            let is_requested = |part| requests.iter().any(|request| request.is_met_by(part));
            return requests.iter().all(is_planned) && self.parts.iter().all(is_requested);
        }
        let is_met = |request: &AdminRequest| {
            matches!(request, AdminRequest::Restore { topic } if self.skipped.contains(topic))
                || self.parts.iter().any(|part| request.is_met_by(part))
        };
        requests.len() == self.parts.len() + self.skipped.len() && requests.iter().all(is_met)
    }

    /// Returns the equivalent commands for Kafka's own tools. `options` are the connection options.
    pub(crate) fn kafka_command(&self, options: &str) -> String {
        if self.deletes_records() {
            return kafka_delete_command(options, &self.cuts());
        }
        let quotas = self.quotas.iter().map(|quota| {
            let change = quota.bytes_per_s.map_or_else(
                || "--delete-config producer_byte_rate".to_owned(),
                |rate| format!("--add-config producer_byte_rate={rate}"),
            );
            format!("kafka-configs.sh {options} --alter {} {change}", quota.level.kafka_options())
        });
        self.parts.iter().map(|part| part.kafka_command(options)).chain(quotas).collect::<Vec<_>>().join(" && ")
    }
}

/// Returns the command for the requests of several topics. A value that not all topics get has its topic in front.
pub(super) fn topics_command(requests: &[AdminRequest]) -> CommandLine {
    if let Some((_, to)) = requests.first().and_then(AdminRequest::deletion_parts) {
        return deletions_command(requests, to);
    }
    let mut line = CommandLine::retention();
    let mut configs = Vec::new();
    for request in requests {
        if let AdminRequest::Configs { topic, .. } | AdminRequest::Restore { topic } = request {
            line = line.topic(shell::name_argument(topic));
        }
        if let AdminRequest::Configs { topic, set, reset } = request {
            configs.push((topic, set, reset));
        }
    }
    let Some(&(_, first, reset)) = configs.first() else {
        return line.restore().build();
    };
    let is_shared = |setting: &&(String, String)| configs.iter().all(|config| config.1.contains(setting));
    line = line.each(first.iter().filter(is_shared), |line, (key, value)| line.set(setting_text(key, value)));
    for (topic, set, _) in &configs {
        for (key, value) in set.iter().filter(|setting| !is_shared(setting)) {
            line = line.set([topic.as_str(), &setting_text(key, value)].join(":"));
        }
    }
    line.each(reset, Builder::<Retention>::reset).build()
}

/// Returns the command for several deletions. Offsets are listed as `TOPIC:PARTITION=OFFSET,PARTITION=OFFSET`.
fn deletions_command(requests: &[AdminRequest], to: RecordsTo) -> CommandLine {
    let line = CommandLine::delete_records();
    if !matches!(to, RecordsTo::Offset(_)) {
        let names = requests.iter().filter_map(AdminRequest::deletion_parts);
        return to.added_to(line.each(names, |line, (name, _)| line.partition(name)));
    }
    let mut topics: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for request in requests {
        if let AdminRequest::DeleteRecords { partition, to: RecordsTo::Offset(before) } = request {
            topics.entry(&partition.topic).or_default().push(format!("{}={}", partition.partition, before.0));
        }
    }
    line.each(topics, |line, (topic, cuts)| line.partition([topic, &cuts.join(",")].join(":"))).build()
}

/// Parses the offsets of one topic, as [`deletions_command`] lists them.
pub(crate) fn parse_cuts(text: &str) -> Option<Vec<(TopicPartition, Offset)>> {
    let (topic, cuts) = text.split_once(':')?;
    let cuts = cuts.split(',').map(|cut| {
        let (number, offset) = cut.split_once('=')?;
        let number: i32 = number.parse().ok()?;
        let offset: i64 = offset.parse().ok()?;
        (!topic.is_empty() && number >= 0 && offset >= 0).then(|| (TopicPartition::new(topic, number), Offset(offset)))
    });
    cuts.collect()
}

/// Returns `KEY=VALUE` in the largest unit that keeps the value exact.
fn setting_text(key: &str, value: &str) -> String {
    let units: &[(u64, &str)] = match key.rsplit('.').next() {
        Some("ms") => &[(86_400_000, "d"), (3_600_000, "h"), (60_000, "m"), (1000, "s")],
        Some("bytes") => &[(1 << 40, "TiB"), (1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB")],
        _ => &[],
    };
    let number = value.parse::<u64>().unwrap_or(0);
    match units.iter().find(|unit| number > 0 && number.is_multiple_of(unit.0)) {
        Some((factor, unit)) => format!("{key}={}{unit}", number / factor),
        None => format!("{key}={value}"),
    }
}
