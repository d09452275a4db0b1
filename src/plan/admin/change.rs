//! The one request and the one plan that the route and the front ends know for a change to the running cluster.
//!
//! Plans are stored in two formats, [`LivePlan`] and [`ClusterPlan`]. A [`CombinedPlan`] is found under either.
//!
//! A combined plan makes several changes with one confirmation and one undo: of several topics, partitions or quota
//! levels. A [`PendingLimit`] is a change that waits for a broker, because Kafka takes a topic's settings only while it
//! is running.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::plan::kafka_delete_command;
use super::{AdminRequest, ClusterPlan, ClusterRequest, LiveAction, LivePlan, QuotaChange, RecordsTo, Retained};
use crate::plan::loss::LossAccount;
use crate::plan::retention::WhatIf;
use crate::plan::volumes::VolumeChange;
use crate::plan::{Class, sha256};
use crate::terms::command_line::Builder;
use crate::terms::command_line::grammar::Retention;
use crate::terms::{CommandLine, Offset, TopicPartition, shell};

const RETENTION_KEYS: [&str; 2] = ["retention.ms", "retention.bytes"];
/// A proposed limit is not needed if the topic's own exceeds it by at most one part in this many.
const TOLERANCE_DIVISOR: i64 = 8;

/// The format in which a plan is stored. Each has its own folder in the state dir.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PlanFormat {
    Live,
    Cluster,
}

/// A requested change to the running cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ChangeRequest {
    Live(AdminRequest),
    Cluster(ClusterRequest),
    /// A config change for each of several topics, or a restore for each. All changes reset the same keys.
    /// Or deletions of records in several places: each before an offset, or all up to the same point.
    Topics(Vec<AdminRequest>),
}

impl From<AdminRequest> for ChangeRequest {
    fn from(request: AdminRequest) -> Self {
        Self::Live(request)
    }
}

impl From<ClusterRequest> for ChangeRequest {
    fn from(request: ClusterRequest) -> Self {
        Self::Cluster(request)
    }
}

impl ChangeRequest {
    /// Returns the request that sets these keys and values on each topic.
    pub(crate) fn topic_configs(changes: Vec<(String, Vec<(String, String)>)>) -> Self {
        Self::all(
            changes.into_iter().map(|(topic, set)| AdminRequest::Configs { topic, set, reset: Vec::new() }).collect(),
        )
    }

    /// Returns the request that deletes the records before each offset. Of two offsets for a partition, the lower
    /// counts.
    pub(crate) fn delete_records(mut cuts: Vec<(TopicPartition, Offset)>) -> Self {
        cuts.sort_unstable();
        cuts.dedup_by(|later, first| later.0 == first.0);
        let request = |(partition, before)| AdminRequest::DeleteRecords { partition, to: RecordsTo::Offset(before) };
        Self::all(cuts.into_iter().map(request).collect())
    }

    /// Returns one request for `requests`. Several must be as [`Self::Topics`] describes.
    pub(crate) fn all(requests: Vec<AdminRequest>) -> Self {
        <[AdminRequest; 1]>::try_from(requests).map_or_else(Self::Topics, |[only]| Self::Live(only))
    }

    /// Returns the request that undoes the changes of `parts`, which one plan has made.
    pub(crate) fn restoring(parts: &[LivePlan]) -> Option<Self> {
        let requests: Vec<_> =
            parts.iter().filter(|part| part.can_be_restored()).filter_map(LivePlan::restore_request).collect();
        (!requests.is_empty()).then(|| Self::all(requests))
    }

    pub(crate) fn format(&self) -> PlanFormat {
        match self {
            Self::Live(_) | Self::Topics(_) => PlanFormat::Live,
            Self::Cluster(_) => PlanFormat::Cluster,
        }
    }

    pub(crate) fn command_line(&self) -> CommandLine {
        match self {
            Self::Live(request) => request.command_line(),
            Self::Cluster(request) => request.command_line(),
            Self::Topics(requests) => topics_command(requests),
        }
    }

    /// Returns the arguments of [`Self::command_line`].
    pub(crate) fn arguments(&self) -> Vec<String> {
        self.command_line().arguments()
    }

    /// Checks whether a stored plan does what was requested.
    pub(crate) fn is_met_by(&self, plan: &AdminPlan) -> bool {
        let combines =
            |all: &[AdminRequest]| matches!(&plan.change, AdminChange::Combined(combined) if combined.meets(all));
        match self {
            Self::Live(request @ AdminRequest::DeleteTopicRecords { .. }) => combines(std::slice::from_ref(request)),
            Self::Live(request) => matches!(plan.parts(), [only] if request.is_met_by(only)),
            Self::Topics(requests) => combines(requests),
            Self::Cluster(request) => plan.request() == Some(request),
        }
    }
}

/// The part of a plan that its hash covers.
#[derive(Debug, Clone)]
pub(crate) enum AdminChange {
    Live(Arc<LivePlan>),
    Cluster(Arc<ClusterPlan>),
    Combined(Arc<CombinedPlan>),
}

/// A plan for the running cluster, with its loss account.
#[derive(Debug, Clone)]
pub(crate) struct AdminPlan {
    pub(crate) hash: String,
    pub(crate) change: AdminChange,
    pub(crate) loss: LossAccount,
    /// What each topic keeps whose limits change. It depends on the moment, so the hash does not cover it.
    pub(crate) retained: Vec<Retained>,
    /// The commands without which Strimzi's Topic Operator may revert the change. The hash does not cover them either.
    pub(crate) operator_commands: Vec<String>,
}

impl From<LivePlan> for AdminPlan {
    /// Returns the plan with the losses that it shows by itself.
    fn from(plan: LivePlan) -> Self {
        let loss = LossAccount::of_admin_plan(&plan);
        Self::new(AdminChange::Live(Arc::new(plan)), loss)
    }
}

impl AdminPlan {
    pub(crate) fn new(change: AdminChange, loss: LossAccount) -> Self {
        let hash = match &change {
            AdminChange::Live(plan) => plan.hash(),
            AdminChange::Cluster(plan) => plan.hash(),
            AdminChange::Combined(plan) => plan.hash(),
        };
        Self { hash, change, loss, retained: Vec::new(), operator_commands: Vec::new() }
    }

    pub(crate) fn format(&self) -> PlanFormat {
        match self.change {
            AdminChange::Live(_) => PlanFormat::Live,
            AdminChange::Cluster(_) | AdminChange::Combined(_) => PlanFormat::Cluster,
        }
    }

    /// Returns the plan, if it is a single [`LivePlan`].
    pub(crate) fn live(&self) -> Option<&Arc<LivePlan>> {
        match &self.change {
            AdminChange::Live(plan) => Some(plan),
            AdminChange::Cluster(_) | AdminChange::Combined(_) => None,
        }
    }

    /// Returns the [`LivePlan`]s that the plan consists of.
    pub(crate) fn parts(&self) -> &[LivePlan] {
        match &self.change {
            AdminChange::Live(plan) => std::slice::from_ref(&**plan),
            AdminChange::Cluster(_) => &[],
            AdminChange::Combined(plan) => &plan.parts,
        }
    }

    /// Works like [`Self::parts`], but one deletion of records stands for all of its topic.
    pub(crate) fn part_of_each_topic(&self) -> Vec<&LivePlan> {
        let mut parts = Vec::from_iter(self.parts());
        parts.dedup_by(|a, b| matches!(a.act, LiveAction::DeleteRecords { .. }) && a.topic() == b.topic());
        parts
    }

    /// Returns the request that the plan answers, if its format stores that.
    pub(crate) fn request(&self) -> Option<&ClusterRequest> {
        match &self.change {
            AdminChange::Live(_) | AdminChange::Combined(_) => None,
            AdminChange::Cluster(plan) => Some(&plan.request),
        }
    }

    pub(crate) fn class(&self) -> Class {
        match &self.change {
            AdminChange::Live(plan) => plan.class(),
            AdminChange::Cluster(plan) => plan.class,
            AdminChange::Combined(plan) => plan.class(),
        }
    }

    pub(crate) fn cluster_id(&self) -> Option<&str> {
        match &self.change {
            AdminChange::Live(plan) => plan.cluster_id.as_deref(),
            AdminChange::Cluster(plan) => plan.cluster_id.as_deref(),
            AdminChange::Combined(plan) => plan.parts.first()?.cluster_id.as_deref(),
        }
    }

    pub(crate) fn notes(&self) -> &[String] {
        match &self.change {
            AdminChange::Live(plan) => &plan.notes,
            AdminChange::Cluster(plan) => &plan.notes,
            AdminChange::Combined(plan) => plan.quota().map_or(&[], |part| part.notes.as_slice()),
        }
    }

    /// Checks whether the cluster already is as the plan would leave it.
    pub(crate) fn changes_nothing(&self) -> bool {
        match &self.change {
            AdminChange::Live(plan) => plan.changes_nothing(),
            AdminChange::Cluster(plan) => plan.changes_nothing(),
            AdminChange::Combined(plan) => plan.quotas.is_empty() && plan.parts.iter().all(LivePlan::changes_nothing),
        }
    }
}

/// What is saved with each part, so that all are restored together.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Combination {
    /// The hash of the combined plan.
    pub(crate) plan: String,
    pub(crate) topics: Vec<String>,
    pub(crate) quotas: Vec<QuotaChange>,
}

/// Several changes with one confirmation and one undo.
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

    fn meets(&self, requests: &[AdminRequest]) -> bool {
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
fn topics_command(requests: &[AdminRequest]) -> CommandLine {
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

/// New settings of one topic that have not been sent yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PendingLimit {
    pub(crate) topic: String,
    /// The keys and their values.
    pub(crate) set: Vec<(String, String)>,
    /// Whether krescue has sized it. Another host may have set a lower one by the time that it can be sent.
    pub(crate) is_proposed: bool,
}

impl PendingLimit {
    /// The settings that can wait.
    pub(crate) const KEYS: [&str; 4] = ["retention.ms", "retention.bytes", "segment.ms", "segment.bytes"];

    /// Returns the settings of each topic in `request`.
    pub(crate) fn of(request: &ChangeRequest, is_proposed: bool) -> Vec<Self> {
        let requests = match request {
            ChangeRequest::Live(request) => std::slice::from_ref(request),
            ChangeRequest::Topics(requests) => requests,
            ChangeRequest::Cluster(_) => &[],
        };
        let limit = |request: &AdminRequest| match request {
            AdminRequest::Configs { topic, set, .. } => {
                Some(Self { topic: topic.clone(), set: set.clone(), is_proposed })
            }
            _ => None,
        };
        requests.iter().filter_map(limit).collect()
    }

    /// Returns the one request that sends all `limits`.
    pub(crate) fn request(limits: &[Self]) -> ChangeRequest {
        ChangeRequest::topic_configs(limits.iter().map(|limit| (limit.topic.clone(), limit.set.clone())).collect())
    }

    pub(crate) fn value(&self, key: &str) -> Option<i64> {
        self.set.iter().find(|(own, _)| own == key)?.1.parse().ok()
    }

    pub(crate) fn deletes_records(&self) -> bool {
        RETENTION_KEYS.iter().any(|key| self.value(key).is_some_and(|value| value >= 0))
    }

    /// Checks whether it is for the topic of `other`, and sets no limit that is lower or that `other` lacks.
    pub(crate) fn keeps_as_much_as(&self, other: &Self) -> bool {
        let is_no_lower = |key: &&str| match (self.value(key), other.value(key)) {
            (None | Some(..0), _) => true,
            (Some(own), Some(shown @ 0..)) => own >= shown,
            (Some(_), _) => false,
        };
        self.topic == other.topic && RETENTION_KEYS.iter().all(is_no_lower)
    }

    pub(crate) fn what_if(&self) -> WhatIf {
        WhatIf { retention_ms: self.value("retention.ms"), retention_bytes: self.value("retention.bytes") }
    }

    /// Returns its effect on a volume.
    pub(crate) fn change(&self) -> VolumeChange {
        VolumeChange {
            limits: [(self.topic.clone(), self.what_if())].into(),
            segment_bytes: self.value("segment.bytes").and_then(|bytes| bytes.try_into().ok()),
            skips_delete_delay: self.value("file.delete.delay.ms") == Some(0),
            ..VolumeChange::default()
        }
    }

    /// Checks whether there is nothing left to send, given the `current` value of each key.
    pub(crate) fn is_met(&self, current: impl Fn(&str) -> Option<i64>) -> bool {
        self.set.iter().all(|(key, _)| match (current(key), self.value(key)) {
            (Some(now), Some(wanted)) if self.is_proposed => {
                (0..=wanted.saturating_add(wanted / TOLERANCE_DIVISOR)).contains(&now)
            }
            (Some(now), Some(wanted)) => now == wanted,
            _ => false,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{ClusterAction, LiveLoss, LiveMirrors, QuotaLimit};

    fn quota(before: Option<u64>, restores: Option<String>) -> AdminPlan {
        AdminPlan::from(LivePlan {
            schema: 1,
            cluster_id: None,
            topic_id: None,
            made_anew: false,
            act: LiveAction::ProducerQuota { client_id: None, bytes_per_s: Some(5), before },
            restores,
            loss: LiveLoss::default(),
            groups: Vec::new(),
            groups_unasked: Vec::new(),
            notes: Vec::new(),
            deletes_later: false,
            mirrors: LiveMirrors::default(),
        })
    }

    fn keep_quota(plans: Vec<String>) -> AdminPlan {
        let plan = ClusterPlan {
            cluster_id: None,
            request: ClusterRequest::KeepQuota(None),
            action: ClusterAction::Keep { plans, settings: Vec::new() },
            class: Class::A,
            notes: Vec::new(),
        };
        AdminPlan::new(AdminChange::Cluster(Arc::new(plan)), LossAccount::default())
    }

    #[test]
    fn a_request_is_met_only_by_its_own_plan() {
        let plans = [quota(None, None), keep_quota(Vec::new())];
        let met = |request: ChangeRequest| plans.each_ref().map(|plan| request.is_met_by(plan));
        assert_eq!(met(AdminRequest::Quota { client_id: None, cap: QuotaLimit::Rate(5) }.into()), [true, false]);
        assert_eq!(met(ClusterRequest::KeepQuota(None).into()), [false, true]);
        assert_eq!(met(ClusterRequest::KeepQuota(Some("other".to_owned())).into()), [false, false]);
    }

    #[test]
    fn a_plan_for_the_current_state_changes_nothing_unless_it_is_a_restore() {
        assert!(quota(Some(5), None).changes_nothing());
        assert!(!quota(Some(6), None).changes_nothing());
        assert!(!quota(Some(5), Some("hash".to_owned())).changes_nothing());
        assert!(keep_quota(Vec::new()).changes_nothing());
        assert!(!keep_quota(vec!["hash".to_owned()]).changes_nothing());
    }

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
